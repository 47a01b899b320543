/* bench_relay.c - an Invoke of 1 KB that a program answers, by the Runtime API: client, host, runtime and back.
 * lambdainvoked is beside AWS's runtime interface emulator (bench.mk) and beside the least host that can do it, on
 * libmicrohttpd, which is this program again, with --least. The runtime is the same for all: this program again, called
 * bootstrap; it echoes. With one caller all of them share one core, as in bench_http.c. */
#include <microhttpd.h>
#include <sched.h>
#include <sys/stat.h>

#include "loader.h"

enum {
    BODY = LOADER_BODY,
    ROUND_MS = 200,
    CALLERS = 8,
    MAX_TIMES = 1 << 16,
    MAX_RUNNING = 4096,
    MAX_CONNECTIONS = 20000
};

static const char path[] = "/2015-03-31/functions/function/invocations";

/* ---- the least host: an Invoke is parked, its payload goes to a parked `next`, the answer to that resumes it. One
 * thread */

typedef struct ask {
    struct MHD_Connection *connection;
    struct ask *next; /* that waits, too */
    struct ask *call; /* whose payload a resumed `next` takes */
    char *body;       /* that came; of a call, later its answer */
    size_t len;
    unsigned id;
    int is_resumed;
} ask;

typedef struct queue {
    ask *first, **end;
} queue;

static queue calls = { NULL, &calls.first }, runtimes = { NULL, &runtimes.first };
static ask *running[MAX_RUNNING];

static enum MHD_Result park(queue *q, ask *a)
{
    MHD_suspend_connection(a->connection);
    a->next = NULL;
    *q->end = a;
    q->end = &a->next;
    return MHD_YES;
}

static ask *take(queue *q)
{
    ask *a = q->first;

    if (a && (q->first = a->next) == NULL)
        q->end = &q->first;
    return a;
}

static enum MHD_Result answer(const ask *to, unsigned status, const ask *with)
{
    struct MHD_Response *response = MHD_create_response_from_buffer(with->len, with->body, MHD_RESPMEM_MUST_COPY);
    enum MHD_Result queued;
    char id[16];

    snprintf(id, sizeof id, "%u", with->id);
    MHD_add_response_header(response, "Content-Type", "application/json");
    MHD_add_response_header(response, "Lambda-Runtime-Aws-Request-Id", id);
    queued = MHD_queue_response(to->connection, status, response);
    MHD_destroy_response(response);
    return queued;
}

static enum MHD_Result hand(const ask *runtime, ask *call)
{
    running[call->id % MAX_RUNNING] = call;
    return answer(runtime, 200, call);
}

static enum MHD_Result invoke(ask *call)
{
    static unsigned ids;
    ask *runtime;

    if (call->is_resumed)
        return answer(call, 200, call);
    call->id = ++ids;
    runtime = take(&runtimes);
    if (!runtime)
        return park(&calls, call);
    MHD_suspend_connection(call->connection);
    runtime->call = call;
    MHD_resume_connection(runtime->connection);
    return MHD_YES;
}

static enum MHD_Result serve(void *user, struct MHD_Connection *connection, const char *url, const char *method,
                             const char *version, const char *data, size_t *size, void **context)
{
    static char ok[] = "{}";
    const ask accepted = { .body = ok, .len = 2 };
    ask *a = *context, *call;
    unsigned id;

    (void)user, (void)method, (void)version;
    if (!a) {
        *context = a = calloc(1, sizeof *a);
        if (a)
            a->connection = connection;
        return a ? MHD_YES : MHD_NO;
    }
    if (*size > 0) {
        char *grown = realloc(a->body, a->len + *size);

        if (!grown)
            return MHD_NO;
        a->body = grown;
        memcpy(a->body + a->len, data, *size);
        a->len += *size;
        *size = 0;
        return MHD_YES;
    }
    if (strcmp(url, path) == 0)
        return invoke(a);
    if (strcmp(url, "/2018-06-01/runtime/invocation/next") == 0) {
        call = a->call ? a->call : take(&calls);
        return call ? hand(a, call) : park(&runtimes, a);
    }
    if (sscanf(url, "/2018-06-01/runtime/invocation/%u/response", &id) != 1 ||
        (call = running[id % MAX_RUNNING]) == NULL || call->id != id)
        return MHD_NO;
    running[id % MAX_RUNNING] = NULL;
    free(call->body);
    call->body = a->body;
    call->len = a->len;
    call->is_resumed = 1;
    a->body = NULL;
    MHD_resume_connection(call->connection);
    return answer(a, 202, &accepted);
}

static void served(void *user, struct MHD_Connection *connection, void **context, enum MHD_RequestTerminationCode why)
{
    ask *a = *context;

    (void)user, (void)connection, (void)why;
    if (a)
        free(a->body);
    free(a);
}

static int serve_least(const char *port_file)
{
    struct MHD_Daemon *daemon =
        MHD_start_daemon(MHD_USE_EPOLL_INTERNAL_THREAD | MHD_ALLOW_SUSPEND_RESUME | MHD_USE_TURBO, 0, NULL, NULL, serve,
                         NULL, MHD_OPTION_NOTIFY_COMPLETED, served, NULL, MHD_OPTION_CONNECTION_LIMIT,
                         (unsigned)MAX_CONNECTIONS, MHD_OPTION_END);
    const union MHD_DaemonInfo *info = daemon ? MHD_get_daemon_info(daemon, MHD_DAEMON_INFO_BIND_PORT) : NULL;
    FILE *file = info ? fopen(port_file, "w") : NULL;

    if (!file)
        return 1;
    fprintf(file, "127.0.0.1:%u\n", info->port);
    fclose(file);
    for (;;)
        pause();
}

/* ---- the runtime: it echoes, on one connection, until that ends */

/* A whole answer: its body, and the event's id where it has one. */
static const char *receive(int fd, char *data, size_t size, size_t *len, char id[64])
{
    const char *end = NULL, *at;
    size_t got = 0, wanted = 0;
    ssize_t n;

    while (!end || got < wanted) {
        n = recv(fd, data + got, size - 1 - got, 0);
        if (n <= 0)
            exit(0);
        got += (size_t)n;
        data[got] = '\0';
        if (end || (end = strstr(data, "\r\n\r\n")) == NULL)
            continue;
        end += 4;
        *len = (size_t)loader_length(data, end - 4);
        wanted = (size_t)(end - data) + *len;
        at = strcasestr(data, "\nlambda-runtime-aws-request-id:");
        if (at && at < end)
            sscanf(at + 31, " %63[^\r]", id);
    }
    return end;
}

static int run_runtime(void)
{
    static const char next[] = "GET /2018-06-01/runtime/invocation/next HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n";
    static char in[8 * BODY], out[8 * BODY];
    const char *api = getenv("AWS_LAMBDA_RUNTIME_API"), *port = api ? strrchr(api, ':') : NULL, *body;
    const loader at = { .port = (uint16_t)(port ? atoi(port + 1) : 0), .n = 1 };
    loader_connection c;
    char id[64] = "";
    size_t len;
    int n;

    loader_connect(&at, &c);
    for (;;) {
        if (send(c.fd, next, sizeof next - 1, MSG_NOSIGNAL) < 0)
            return 0;
        body = receive(c.fd, in, sizeof in, &len, id);
        n = snprintf(out, sizeof out,
                     "POST /2018-06-01/runtime/invocation/%s/response HTTP/1.1\r\nHost: 127.0.0.1\r\n"
                     "Content-Type: application/json\r\nContent-Length: %zu\r\n\r\n%.*s",
                     id, len, (int)len, body);
        if (send(c.fd, out, (size_t)n, MSG_NOSIGNAL) < 0)
            return 0;
        receive(c.fd, in, sizeof in, &len, id);
    }
}

/* ---- hosts */

enum { HOST, LEAST, EMULATOR, HOSTS };

typedef struct server {
    pid_t pid;
    uint16_t port;
    double rate[BENCH_MAX_ROUNDS], p99_us[BENCH_MAX_ROUNDS];
} server;

static char folder[64], port_file[80], bootstrap[80], self[300], host[320], emulator[320];
static server servers[HOSTS];
static pid_t least_runtimes[CALLERS];
static loader client;

static pid_t spawn(const char *const *argv)
{
    posix_spawn_file_actions_t actions;
    pid_t pid = 0;

    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_addopen(&actions, 1, "/dev/null", O_WRONLY, 0);
    posix_spawn_file_actions_addopen(&actions, 2, "/dev/null", O_WRONLY, 0);
    if (posix_spawn(&pid, argv[0], &actions, NULL, (char *const *)(uintptr_t)argv, environ) != 0)
        loader_fail(argv[0]);
    posix_spawn_file_actions_destroy(&actions);
    return pid;
}

static void start_host(void)
{
    char template[80];
    const char *const argv[] = {
        host, "--listen", "127.0.0.1:0", "--port-file", port_file, "--template", template, NULL
    };

    snprintf(template, sizeof template, "%s/template.json", folder);
    servers[HOST].port = loader_start(argv, port_file, &servers[HOST].pid);
}

static void start_least(int n)
{
    const char *const argv[] = { self, "--least", port_file, NULL }, *const runtime[] = { bootstrap, NULL };
    char address[32];
    int i;

    servers[LEAST].port = loader_start(argv, port_file, &servers[LEAST].pid);
    snprintf(address, sizeof address, "127.0.0.1:%u", servers[LEAST].port);
    setenv("AWS_LAMBDA_RUNTIME_API", address, 1);
    for (i = 0; i < n; i++)
        least_runtimes[i] = spawn(runtime);
    unsetenv("AWS_LAMBDA_RUNTIME_API");
}

/* It cannot choose a port itself. */
static void free_ports(char addresses[2][32])
{
    struct sockaddr_in address;
    socklen_t size = sizeof address;
    int fds[2], i;

    for (i = 0; i < 2; i++) {
        memset(&address, 0, sizeof address);
        address.sin_family = AF_INET;
        address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
        fds[i] = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
        if (bind(fds[i], (struct sockaddr *)&address, size) != 0 ||
            getsockname(fds[i], (struct sockaddr *)&address, &size) != 0)
            loader_fail("no port");
        snprintf(addresses[i], 32, "127.0.0.1:%u", ntohs(address.sin_port));
    }
    close(fds[0]);
    close(fds[1]);
}

static void start_emulator(void)
{
    char addresses[2][32];
    const char *const argv[] = { emulator,     "--log-level",
                                 "error",      "--runtime-interface-emulator-address",
                                 addresses[0], "--runtime-api-address",
                                 addresses[1], bootstrap,
                                 NULL };
    struct sockaddr_in address = { .sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
    int fd = -1, tries = 0, failed = 1;

    free_ports(addresses);
    servers[EMULATOR].pid = spawn(argv);
    servers[EMULATOR].port = (uint16_t)atoi(strchr(addresses[0], ':') + 1);
    address.sin_port = htons(servers[EMULATOR].port);
    for (; failed && tries < 1000; tries++) {
        usleep(5000);
        fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
        failed = connect(fd, (struct sockaddr *)&address, sizeof address);
        close(fd);
    }
    if (failed)
        loader_fail("the emulator does not start");
}

static void stop_all(void)
{
    int i;

    for (i = 0; i < HOSTS; i++)
        loader_stop(&servers[i].pid);
    for (i = 0; i < CALLERS; i++)
        loader_stop(&least_runtimes[i]);
}

/* ---- rows */

static void load_one(server *s, int round)
{
    static double times[MAX_TIMES];
    loader_connection *c = &client.connections[0];
    uint64_t begin, sent, now;
    size_t n = 0;

    client.port = s->port;
    loader_request(&client, path, "");
    loader_open(&client, 1);
    alarm(10);
    now = begin = bench_now_ns();
    while (n < MAX_TIMES && now - begin < (uint64_t)ROUND_MS * 1000000) {
        sent = now;
        loader_send(&client, c);
        while (!loader_receive(&client, c)) {
        }
        now = bench_now_ns();
        times[n++] = (double)(now - sent) / 1e3;
    }
    alarm(0);
    loader_close(&client);
    qsort(times, n, sizeof times[0], bench_compare);
    s->p99_us[round] = times[n * 99 / 100];
    s->rate[round] = (double)n * 1e9 / (double)(now - begin);
}

static void load_many(server *s, int round)
{
    uint64_t done, ns;

    client.port = s->port;
    loader_request(&client, path, "");
    loader_open(&client, CALLERS);
    done = loader_run(&client, ROUND_MS, &ns);
    loader_close(&client);
    s->rate[round] = (double)done * 1e9 / (double)ns;
}

static void run_rounds(void (*load)(server *s, int round), int rounds)
{
    int r, i;

    for (r = -1; r < rounds; r++)
        for (i = 0; i < HOSTS; i++)
            if (servers[i].pid > 0)
                load(&servers[i], r < 0 ? 0 : r);
}

static double ratio_of(const double *ours, const double *theirs, int rounds)
{
    double ratios[BENCH_MAX_ROUNDS];
    int r;

    for (r = 0; r < rounds; r++)
        ratios[r] = ours[r] / theirs[r];
    return bench_middle(ratios, rounds);
}

static void one_caller_rows(int rounds)
{
    static const char what[] = "Invoke through the Runtime API, one caller, one core, requests/s";
    const server *ours = &servers[HOST], *least = &servers[LEAST], *theirs = &servers[EMULATOR];
    char left[48], right[64];

    if (theirs->pid <= 0) {
        bench_absent("RT", what, "AWS's emulator: make build/bench/aws-lambda-rie");
        return;
    }
    snprintf(left, sizeof left, "%.0f/s", bench_middle(ours->rate, rounds));
    snprintf(right, sizeof right, "AWS's emulator %.0f/s", bench_middle(theirs->rate, rounds));
    bench_row("RT", what, left, right, ratio_of(ours->rate, theirs->rate, rounds), -2);
    snprintf(left, sizeof left, "%.0f/s", bench_middle(least->rate, rounds));
    bench_control_row("RT", "minimal server, requests/s", left, right, ratio_of(least->rate, theirs->rate, rounds));
    snprintf(left, sizeof left, "%.0f us", bench_middle(ours->p99_us, rounds));
    snprintf(right, sizeof right, "AWS's emulator %.0f us", bench_middle(theirs->p99_us, rounds));
    bench_row("RT", "the same, p99", left, right, ratio_of(ours->p99_us, theirs->p99_us, rounds), 1);
}

static void many_callers_row(int rounds)
{
    char left[48], right[64];

    snprintf(left, sizeof left, "%.0f/s", bench_middle(servers[HOST].rate, rounds));
    snprintf(right, sizeof right, "minimal server %.0f/s", bench_middle(servers[LEAST].rate, rounds));
    bench_row("RT", "the same, 8 callers and 8 runtimes, all cores, requests/s", left, right,
              ratio_of(servers[HOST].rate, servers[LEAST].rate, rounds), -0.8);
}

/* ---- */

static void make_folder(void)
{
    static const char text[] =
        "{\"Resources\":{\"Function\":{\"Type\":\"AWS::Serverless::Function\",\"Properties\":{\"FunctionName\":\"function\","
        "\"Runtime\":\"provided.al2023\",\"Handler\":\"echo\",\"CodeUri\":\"code/\"}}}}\n";
    char name[80];
    FILE *file;

    snprintf(folder, sizeof folder, "/tmp/bench_relay.XXXXXX");
    if (!mkdtemp(folder))
        loader_fail(folder);
    snprintf(port_file, sizeof port_file, "%s/port", folder);
    snprintf(name, sizeof name, "%s/code", folder);
    snprintf(bootstrap, sizeof bootstrap, "%s/code/bootstrap", folder);
    if (mkdir(name, 0700) != 0 || symlink(self, bootstrap) != 0)
        loader_fail(bootstrap);
    snprintf(name, sizeof name, "%s/template.json", folder);
    file = fopen(name, "w");
    if (!file || fputs(text, file) < 0 || fclose(file) != 0)
        loader_fail(name);
}

static void remove_folder(void)
{
    static const char *const names[] = { "code/bootstrap", "code", "template.json", "port", "" };
    char name[80];
    size_t i;

    for (i = 0; i < sizeof names / sizeof names[0]; i++) {
        snprintf(name, sizeof name, "%s/%s", folder, names[i]);
        remove(name);
    }
}

int main(int argc, char **argv)
{
    const char *name = strrchr(argv[0], '/');
    int rounds = bench_rounds();
    cpu_set_t all, one;

    if (strcmp(name ? name + 1 : argv[0], "bootstrap") == 0)
        return run_runtime();
    if (argc == 3 && strcmp(argv[1], "--least") == 0)
        return serve_least(argv[2]);
    if (readlink("/proc/self/exe", self, sizeof self - 1) <= 0)
        loader_fail("/proc/self/exe");
    snprintf(host, sizeof host, "%.*s/../lambdainvoked", (int)(strrchr(self, '/') - self), self);
    snprintf(emulator, sizeof emulator, "%.*s/aws-lambda-rie", (int)(strrchr(self, '/') - self), self);
    if (access(host, X_OK) != 0) {
        bench_absent("RT", "Invoke through the Runtime API", "lambdainvoked is left out");
        return 0;
    }
    make_folder();
    atexit(remove_folder);
    atexit(stop_all);
    client.status = 200;
    sched_getaffinity(0, sizeof all, &all);
    CPU_ZERO(&one);
    CPU_SET(0, &one);
    sched_setaffinity(0, sizeof one, &one); /* who is started from here on has it, too */
    start_host();
    start_least(1);
    if (access(emulator, X_OK) == 0)
        start_emulator();
    run_rounds(load_one, rounds);
    one_caller_rows(rounds);
    stop_all();
    sched_setaffinity(0, sizeof all, &all);
    start_host();
    start_least(CALLERS);
    run_rounds(load_many, rounds);
    many_callers_row(rounds);
    return 0;
}
