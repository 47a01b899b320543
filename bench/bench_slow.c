/* bench_slow.c - what slow clients of lambdainvoked do to others. A normal one asks for an echo of 1 KB, alone and
 * beside 1,000 connections whose heads come a byte at a time; 199 take streams of 64 KB, with and without one who reads
 * a byte a second of a stream that is long. Both ways take turns. Figures are times from a request to the end of its
 * answer, 99 of 100 of which are shorter. */
#include <sys/resource.h>

#include "loader.h"

enum { SLOW = 1000, STREAMS = 199, ROUND_MS = 400, MAX_TIMES = 1 << 18, PIECES = 4, PIECE = 16384 };

static const char head[] = "POST /2015-03-31/functions/echo/invocations HTTP/1.1\r\nHost: 127.0.0.1\r\nX-Slow: ";

static double times[MAX_TIMES];
static size_t n_times;
static loader client;

static void note(uint64_t since)
{
    if (n_times < MAX_TIMES)
        times[n_times++] = (double)(bench_now_ns() - since) / 1e3;
}

static double p99(void)
{
    if (n_times == 0)
        loader_fail("no answer in a whole round");
    qsort(times, n_times, sizeof times[0], bench_compare);
    return times[n_times * 99 / 100];
}

/* ---- one normal client beside slow heads */

static void ask_for(int ms, int *slow, int n_slow)
{
    uint64_t begin = bench_now_ns(), sent, next = begin;
    loader_connection *c = &client.connections[0];
    int i = 0;

    n_times = 0;
    do {
        sent = bench_now_ns();
        loader_send(&client, c);
        while (!loader_receive(&client, c)) {
        }
        note(sent);
        for (; i < n_slow && bench_now_ns() >= next; i = (i + 1) % n_slow, next += UINT64_C(1000000000) / SLOW)
            if (send(slow[i], "x", 1, MSG_NOSIGNAL | MSG_DONTWAIT) != 1)
                loader_fail("a slow client was cut too early");
    } while (bench_now_ns() - begin < (uint64_t)ms * 1000000);
}

static void connections_row(uint16_t port, int rounds)
{
    double with[BENCH_MAX_ROUNDS], without[BENCH_MAX_ROUNDS], ratios[BENCH_MAX_ROUNDS];
    static loader_connection slow_ones[SLOW];
    static int slow[SLOW];
    char left[48], right[64];
    int r, i;

    client.port = port;
    client.status = 200;
    client.n = 1;
    loader_request(&client, "/2015-03-31/functions/echo/invocations", "");
    loader_connect(&client, &client.connections[0]);
    for (r = -1; r < rounds; r++) {
        ask_for(ROUND_MS, slow, 0);
        without[r < 0 ? 0 : r] = p99();
        for (i = 0; i < SLOW; i++) {
            loader_connect(&client, &slow_ones[i]);
            slow[i] = slow_ones[i].fd;
            if (send(slow[i], head, sizeof head - 1, MSG_NOSIGNAL) < 0)
                loader_fail("a slow client cannot begin");
        }
        ask_for(ROUND_MS, slow, SLOW);
        with[r < 0 ? 0 : r] = p99();
        for (i = 0; i < SLOW; i++)
            close(slow[i]);
        ask_for(50, slow, 0); /* the host sees that they have gone */
    }
    close(client.connections[0].fd);
    for (r = 0; r < rounds; r++)
        ratios[r] = with[r] / without[r];
    snprintf(left, sizeof left, "%.0f us", bench_middle(with, rounds));
    snprintf(right, sizeof right, "without them %.0f us", bench_middle(without, rounds));
    bench_row("", "p99 of a client during 1,000 slow connections", left, right, bench_middle(ratios, rounds), 2);
}

/* ---- streams */

typedef struct stream {
    loader_connection c;
    uint64_t sent;
    char end[5]; /* the last bytes that came */
} stream;

static char request[2 * PIECES * PIECE], long_request[64 * PIECE];

static void make_request(char *out, size_t size, const char *path, int n_pieces, int piece)
{
    size_t len = (size_t)(n_pieces * (piece + 3)) + 12, at;
    int i;

    at = (size_t)snprintf(
        out, size,
        "POST %s HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Type: application/json\r\nContent-Length: %zu\r\n\r\n"
        "{\"pieces\":[",
        path, len);
    for (i = 0; i < n_pieces; i++) {
        out[at++] = '"';
        memset(out + at, 'x', (size_t)piece);
        at += (size_t)piece;
        at += (size_t)snprintf(out + at, size - at, "\"%s", i + 1 < n_pieces ? "," : " ");
    }
    snprintf(out + at, size - at, "]}");
}

static void send_all(int fd, const char *text)
{
    size_t len = strlen(text), at = 0;

    while (at < len) {
        ssize_t n = send(fd, text + at, len - at, MSG_NOSIGNAL);

        if (n <= 0)
            loader_fail("a request was not sent");
        at += (size_t)n;
    }
}

/* 1: the last chunk is there. */
static int take(stream *s)
{
    static char data[65536];
    ssize_t n = recv(s->c.fd, data, sizeof data, MSG_DONTWAIT);
    size_t kept;

    if (n < 0 && (errno == EAGAIN || errno == EINTR))
        return 0;
    if (n <= 0)
        loader_fail("a stream broke off");
    kept = (size_t)n < sizeof s->end ? (size_t)n : sizeof s->end;
    memmove(s->end, s->end + kept, sizeof s->end - kept);
    memcpy(s->end + sizeof s->end - kept, data + (size_t)n - kept, kept);
    return memcmp(s->end, "0\r\n\r\n", 5) == 0;
}

static void take_streams(int epoll, stream *streams, int ms)
{
    uint64_t begin = bench_now_ns();
    struct epoll_event ready[64];
    int i, n, is_over = 0, n_open = STREAMS;

    n_times = 0;
    for (i = 0; i < STREAMS; i++) {
        streams[i].sent = bench_now_ns();
        send_all(streams[i].c.fd, request);
    }
    while (n_open > 0) {
        n = epoll_wait(epoll, ready, 64, 10000);
        if (n == 0)
            loader_fail("streams stand still");
        for (i = 0; i < n; i++) {
            stream *s = ready[i].data.ptr;

            if (!take(s))
                continue;
            note(s->sent);
            memset(s->end, 0, sizeof s->end);
            is_over = bench_now_ns() - begin > (uint64_t)ms * 1000000;
            n_open -= is_over;
            s->sent = bench_now_ns();
            if (!is_over)
                send_all(s->c.fd, request);
        }
    }
}

static void streams_row(uint16_t port, int rounds)
{
    double with[BENCH_MAX_ROUNDS], without[BENCH_MAX_ROUNDS], ratios[BENCH_MAX_ROUNDS];
    static stream streams[STREAMS], slow;
    int epoll = epoll_create1(EPOLL_CLOEXEC), r, i;
    char left[48], right[64], byte;

    client.port = port;
    client.n = 2;
    for (i = 0; i < STREAMS; i++) {
        struct epoll_event event = { .events = EPOLLIN, .data.ptr = &streams[i] };

        loader_connect(&client, &streams[i].c);
        epoll_ctl(epoll, EPOLL_CTL_ADD, streams[i].c.fd, &event);
    }
    for (r = -1; r < rounds; r++) {
        take_streams(epoll, streams, ROUND_MS);
        without[r < 0 ? 0 : r] = p99();
        loader_connect(&client, &slow.c);
        send_all(slow.c.fd, long_request);
        if (recv(slow.c.fd, &byte, 1, 0) != 1) /* one for the second that follows */
            loader_fail("the slow one gets nothing");
        take_streams(epoll, streams, ROUND_MS);
        with[r < 0 ? 0 : r] = p99();
        close(slow.c.fd);
    }
    for (i = 0; i < STREAMS; i++)
        close(streams[i].c.fd);
    close(epoll);
    for (r = 0; r < rounds; r++)
        ratios[r] = with[r] / without[r];
    snprintf(left, sizeof left, "%.1f ms", bench_middle(with, rounds) / 1e3);
    snprintf(right, sizeof right, "without it %.1f ms", bench_middle(without, rounds) / 1e3);
    bench_row("", "p99 of 199 streams of 64 KB while a client reads one byte per second", left, right,
              bench_middle(ratios, rounds), 1.2);
}

/* ---- the host */

static const char *make_url(void)
{
    static const char config[] = "{\"AuthType\":\"NONE\",\"InvokeMode\":\"RESPONSE_STREAM\"}";
    loader_connection *c = &client.connections[0];
    static char path[100];
    const char *at;

    client.status = 201;
    client.n = 1;
    client.request_len = (size_t)snprintf(client.request, sizeof client.request,
                                          "POST /2021-10-31/functions/stream/url HTTP/1.1\r\n"
                                          "Host: 127.0.0.1\r\nContent-Length: %zu\r\n\r\n%s",
                                          sizeof config - 1, config);
    loader_connect(&client, c);
    loader_send(&client, c);
    while (!loader_receive(&client, c)) {
    }
    close(c->fd);
    at = strstr(c->data, "/_aws/lambda-url/");
    if (!at)
        loader_fail("the function has no URL");
    snprintf(path, sizeof path, "%.*s", (int)strcspn(at, "\""), at);
    return path;
}

int main(int argc, char **argv)
{
    char host[300], module[300], port_file[64];
    const char *slash = strrchr(argv[0], '/'), *url;
    const char *const arguments[] = { host,      "--listen",   "127.0.0.1:0", "--port-file",
                                      port_file, "--handlers", module,        NULL };
    struct rlimit files;
    uint16_t port;
    pid_t pid;

    (void)argc;
    snprintf(host, sizeof host, "%.*s/../lambdainvoked", (int)(slash ? slash - argv[0] : 1), slash ? argv[0] : ".");
    snprintf(module, sizeof module, "%.*s/../examples/handlers.so", (int)(slash ? slash - argv[0] : 1),
             slash ? argv[0] : ".");
    snprintf(port_file, sizeof port_file, "/tmp/bench_slow.%d", (int)getpid());
    getrlimit(RLIMIT_NOFILE, &files);
    files.rlim_cur = files.rlim_max;
    setrlimit(RLIMIT_NOFILE, &files);
    if (access(host, X_OK) != 0 || files.rlim_cur < 2 * SLOW) {
        bench_absent("", "slow clients",
                     access(host, X_OK) != 0 ? "lambdainvoked is left out" : "2,000 files cannot be open at once");
        return 0;
    }
    port = loader_start(arguments, port_file, &pid);
    if (!port)
        loader_fail("lambdainvoked does not start");
    client.port = port;
    url = make_url();
    make_request(request, sizeof request, url, PIECES, PIECE);
    make_request(long_request, sizeof long_request, url, 48, PIECE);
    connections_row(port, bench_rounds());
    streams_row(port, bench_rounds());
    loader_stop(&pid);
    unlink(port_file);
    return 0;
}
