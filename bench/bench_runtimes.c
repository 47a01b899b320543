/* bench_runtimes.c - runtimes of functions that wait for work, and new ones. A `next` that lambdainvoked holds is
 * beside one that the least host of bench_relay.c holds: memory, threads, time of the processor. The first answer of a
 * function in Python or in Node is beside AWS's runtime client for it, run by hand: from exec to its first `next`. */
#include <poll.h>
#include <sys/resource.h>
#include <sys/stat.h>

#include "loader.h"

enum { PARKED = 10000, FIRST_PORT = 12000, LAST_PORT = 32000, MAX_NEW = 16 };

static const char next[] = "GET /2018-06-01/runtime/invocation/next HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n";

static char folder[64], port_file[80], template[80], host[320], relay[320];
static loader client;

/* ---- those that wait */

typedef struct figures {
    double kb; /* resident */
    double threads;
    double cpu_ms; /* of a second in which nothing comes */
} figures;

static double read_status(pid_t pid, const char *what)
{
    char name[64], line[128];
    double value = 0;
    FILE *f;

    snprintf(name, sizeof name, "/proc/%d/status", (int)pid);
    f = fopen(name, "r");
    while (f && fgets(line, sizeof line, f))
        if (strncmp(line, what, strlen(what)) == 0)
            value = atof(line + strlen(what));
    if (f)
        fclose(f);
    return value;
}

/* Once it has taken all that came, which is when it rests. */
static figures look_at(pid_t pid)
{
    uint64_t before, now;
    clockid_t clock;
    figures f;
    int tries = 0;

    if (clock_getcpuclockid(pid, &clock) != 0)
        loader_fail("a server has ended");
    now = bench_read_ns(clock);
    do {
        before = now;
        usleep(100000);
        now = bench_read_ns(clock);
    } while (now - before > 2000000 && ++tries < 100);
    before = now;
    usleep(500000);
    f.cpu_ms = (double)(bench_read_ns(clock) - before) / 5e5;
    f.kb = read_status(pid, "VmRSS:");
    f.threads = read_status(pid, "Threads:");
    return f;
}

/* Ports that are free, below those that connections get. */
static int find_ports(uint16_t *ports, int n)
{
    struct sockaddr_in address = { .sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
    int port, found = 0, fd;

    for (port = FIRST_PORT; port < LAST_PORT && found < n; port++) {
        fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
        address.sin_port = htons((uint16_t)port);
        if (bind(fd, (struct sockaddr *)&address, sizeof address) == 0)
            ports[found++] = (uint16_t)port;
        close(fd);
    }
    return found;
}

static void park(const uint16_t *ports, int *fds, int n)
{
    loader_connection c;
    int i;

    for (i = 0; i < n; i++) {
        client.port = ports[i];
        client.n = 1;
        loader_connect(&client, &c);
        fds[i] = c.fd;
        if (send(c.fd, next, sizeof next - 1, MSG_NOSIGNAL) < 0)
            loader_fail("a runtime cannot ask");
    }
}

/* A host with a port for each of so many runtimes. */
static pid_t start_host(const uint16_t *ports, int n)
{
    static char texts[PARKED][16];
    static const char *argv[2 * PARKED + 16];
    pid_t pid = 0;
    int i, k = 0;

    argv[k++] = host;
    argv[k++] = "--listen";
    argv[k++] = "127.0.0.1:0";
    argv[k++] = "--port-file";
    argv[k++] = port_file;
    argv[k++] = "--programs";
    argv[k++] = "10000";
    for (i = 0; i < n; i++) {
        snprintf(texts[i], sizeof texts[i], "f=%u", ports[i]);
        argv[k++] = "--attach";
        argv[k++] = texts[i];
    }
    argv[k] = NULL;
    if (!loader_start(argv, port_file, &pid))
        loader_fail("lambdainvoked does not start");
    return pid;
}

static void parked_rows(void)
{
    static uint16_t ports[PARKED], same[PARKED];
    static int fds[PARKED];
    const char *const least[] = { relay, "--least", port_file, NULL };
    figures ours, theirs, alone, bare;
    char what[96], left[48], right[64];
    struct rlimit files;
    int n, i;
    pid_t pid;

    getrlimit(RLIMIT_NOFILE, &files);
    files.rlim_cur = files.rlim_max;
    setrlimit(RLIMIT_NOFILE, &files);
    /* a port and a connection for each */
    n = files.rlim_cur > 2 * PARKED + 200 ? PARKED : (int)(files.rlim_cur - 200) / 2;
    n = find_ports(ports, n);
    if (n < PARKED / 10) {
        bench_absent("RT", "parked `next`", "too few files can be open at once");
        return;
    }
    pid = start_host(ports, 1);
    alone = look_at(pid);
    loader_stop(&pid);
    pid = start_host(ports, n);
    park(ports, fds, n);
    ours = look_at(pid);
    loader_stop(&pid);
    for (i = 0; i < n; i++)
        close(fds[i]);
    same[0] = loader_start(least, port_file, &pid);
    for (i = 1; i < n; i++)
        same[i] = same[0];
    bare = look_at(pid);
    park(same, fds, n);
    theirs = look_at(pid);
    loader_stop(&pid);
    for (i = 0; i < n; i++)
        close(fds[i]);
    snprintf(what, sizeof what, "%d idle runtimes, memory each", n);
    snprintf(left, sizeof left, "%.1f KB", (ours.kb - alone.kb) / n);
    snprintf(right, sizeof right, "bare libmicrohttpd %.1f KB", (theirs.kb - bare.kb) / n);
    bench_row("RT", what, left, right, (ours.kb - alone.kb) / (theirs.kb - bare.kb), 1.3);
    snprintf(left, sizeof left, "%.0f", ours.threads);
    snprintf(right, sizeof right, "without them %.0f", alone.threads);
    bench_row("RT", "the same, threads", left, right, ours.threads / alone.threads, 1);
    snprintf(left, sizeof left, "%.1f ms", ours.cpu_ms);
    bench_row("RT", "the same, CPU per second", left, "1 ms", ours.cpu_ms, 1);
}

/* ---- new ones */

typedef struct language {
    const char *name, *runtime;
    const char *client[5]; /* AWS's, as a command for the folder of the code */
} language;

static char node_client[320];

static const language languages[] = {
    { "Python", "python3.13", { "python3", "-m", "awslambdaric", "app.handler", NULL } },
    { "Node", "nodejs22.x", { "node", node_client, "app.handler", NULL } }
};

/* In the first folder of NODE_PATH, or where npm puts what is installed for all. Version 4 has moved its script out of
 * bin/. */
static void find_node_client(void)
{
    const char *given = getenv("NODE_PATH"), *const folders[] = { given ? given : "", "/usr/local/lib/node_modules",
                                                                  "/usr/lib/node_modules" };
    size_t i;

    for (i = 0; i < 6 && access(node_client, R_OK) != 0; i++)
        snprintf(node_client, sizeof node_client, "%.*s/aws-lambda-ric/%sindex.mjs", (int)strcspn(folders[i / 2], ":"),
                 folders[i / 2], i % 2 ? "" : "bin/");
}

/* With no more variables than it needs: Node reads files that some of them name. */
static pid_t run_alone(const language *l, const char *address)
{
    static char path[4096], api[100], handler[] = "_HANDLER=app.handler", root[] = "LAMBDA_TASK_ROOT=.";
    char *const variables[] = { path, api, handler, root, NULL };
    posix_spawn_file_actions_t actions;
    pid_t pid = 0;

    snprintf(path, sizeof path, "PATH=%s", getenv("PATH"));
    snprintf(api, sizeof api, "AWS_LAMBDA_RUNTIME_API=%s", address);
    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_addopen(&actions, 1, "/dev/null", O_WRONLY, 0);
    posix_spawn_file_actions_addopen(&actions, 2, "/dev/null", O_WRONLY, 0);
    if (posix_spawnp(&pid, l->client[0], &actions, NULL, (char *const *)(uintptr_t)l->client, variables) != 0)
        pid = 0;
    posix_spawn_file_actions_destroy(&actions);
    return pid;
}

/* Milliseconds from exec to the first `next`; 0: it does not come. */
static double time_alone(const language *l)
{
    struct sockaddr_in address = { .sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
    socklen_t size = sizeof address;
    struct pollfd waits = { .fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0), .events = POLLIN };
    char text[64], got[16] = "";
    uint64_t begin;
    double ms = 0;
    pid_t pid;
    int fd;

    if (bind(waits.fd, (struct sockaddr *)&address, size) != 0 || listen(waits.fd, 4) != 0 ||
        getsockname(waits.fd, (struct sockaddr *)&address, &size) != 0)
        loader_fail("no port");
    snprintf(text, sizeof text, "127.0.0.1:%u", ntohs(address.sin_port));
    begin = bench_now_ns();
    pid = run_alone(l, text);
    if (pid > 0 && poll(&waits, 1, 10000) == 1 && (fd = accept4(waits.fd, NULL, NULL, SOCK_CLOEXEC)) >= 0) {
        if (recv(fd, got, sizeof got - 1, 0) > 0 && strncmp(got, "GET ", 4) == 0)
            ms = (double)(bench_now_ns() - begin) / 1e6;
        close(fd);
    }
    close(waits.fd);
    loader_stop(&pid);
    return ms;
}

/* Milliseconds to the first answer of a function that nobody has called yet. */
static double time_function(int number)
{
    loader_connection *c = &client.connections[0];
    char path[80];
    uint64_t begin;

    snprintf(path, sizeof path, "/2015-03-31/functions/f%d/invocations", number);
    loader_request(&client, path, "");
    loader_connect(&client, c);
    alarm(20);
    begin = bench_now_ns();
    loader_send(&client, c);
    while (!loader_receive(&client, c)) {
    }
    alarm(0);
    close(c->fd);
    return (double)(bench_now_ns() - begin) / 1e6;
}

static void write_file(const char *name, const char *text)
{
    FILE *file = fopen(name, "w");

    if (!file || fputs(text, file) < 0 || fclose(file) != 0)
        loader_fail(name);
}

/* Functions f0, f1 … in one language. */
static void write_template(const language *l, int n)
{
    static char text[MAX_NEW * 300];
    size_t at = (size_t)snprintf(text, sizeof text, "{\"Resources\":{");
    int i;

    for (i = 0; i < n; i++)
        at += (size_t)snprintf(
            text + at, sizeof text - at,
            "%s\"F%d\":{\"Type\":\"AWS::Serverless::Function\",\"Properties\":{\"FunctionName\":"
            "\"f%d\",\"Runtime\":\"%s\",\"Handler\":\"app.handler\",\"CodeUri\":\"./\",\"Timeout\":20}}",
            i ? "," : "", i, i, l->runtime);
    snprintf(text + at, sizeof text - at, "}}\n");
    write_file(template, text);
}

static void new_row(const language *l, int rounds)
{
    const char *const argv[] = {
        host, "--listen", "127.0.0.1:0", "--port-file", port_file, "--template", template, NULL
    };
    double ours[MAX_NEW], alone[MAX_NEW], ratios[MAX_NEW];
    char what[96], left[48], right[64];
    pid_t pid = 0;
    int r;

    snprintf(what, sizeof what, "cold start in %s", l->name);
    if (time_alone(l) <= 0) { /* its files are warm now */
        bench_absent("RT", what, "AWS's runtime client: make all-deps");
        return;
    }
    write_template(l, rounds);
    client.port = loader_start(argv, port_file, &pid);
    client.n = 1;
    client.status = 200;
    if (!client.port)
        loader_fail("lambdainvoked does not start");
    for (r = 0; r < rounds; r++) {
        alone[r] = time_alone(l);
        ours[r] = time_function(r);
        ratios[r] = ours[r] / alone[r];
    }
    loader_stop(&pid);
    snprintf(left, sizeof left, "%.0f ms", bench_middle(ours, rounds));
    snprintf(right, sizeof right, "its client alone, to its first `next` %.0f ms", bench_middle(alone, rounds));
    bench_row("RT", what, left, right, bench_middle(ratios, rounds), 1.2);
}

/* ---- */

static void remove_folder(void)
{
    char command[100];

    snprintf(command, sizeof command, "rm -rf '%s'", folder);
    if (chdir("/") != 0 || system(command) != 0)
        fprintf(stderr, "%s is left\n", folder);
}

int main(int argc, char **argv)
{
    int rounds = bench_rounds() < MAX_NEW ? bench_rounds() : MAX_NEW;
    char self[300] = "";
    size_t i;

    (void)argc, (void)argv;
    if (readlink("/proc/self/exe", self, sizeof self - 1) <= 0)
        loader_fail("/proc/self/exe");
    *strrchr(self, '/') = '\0';
    snprintf(host, sizeof host, "%s/../lambdainvoked", self);
    snprintf(relay, sizeof relay, "%s/bench_relay", self);
    if (access(host, X_OK) != 0 || access(relay, X_OK) != 0) {
        bench_absent("RT", "runtimes that wait, and new ones", "lambdainvoked or bench_relay is left out");
        return 0;
    }
    snprintf(folder, sizeof folder, "/tmp/bench_runtimes.XXXXXX");
    if (!mkdtemp(folder) || chdir(folder) != 0)
        loader_fail(folder);
    atexit(remove_folder);
    snprintf(port_file, sizeof port_file, "%s/port", folder);
    snprintf(template, sizeof template, "%s/template.json", folder);
    write_file("app.py", "def handler(event, context):\n    return event\n");
    write_file("app.js", "exports.handler = async (event) => event;\n");
    find_node_client();
    parked_rows();
    for (i = 0; i < sizeof languages / sizeof languages[0]; i++)
        new_row(&languages[i], rounds);
    return 0;
}
