/* bench_template.c - templates: from text to the list of calls, beside libyaml's events of the same bytes, thrown away;
 * what a dry run, a start with 100 functions, a saved line and a watched project cost, beside the same without a
 * template. It also compares a route that has a cached authorizer with an open route. */
#include <dirent.h>
#include <spawn.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <yaml.h>

#include <lambdainvoke/lambdainvoke.h>
#include <lambdainvoke/runtime.h>
#include <lambdainvoke/services.h>
#include <lambdainvoke/stack.h>

#include "loader.h"

enum { MOST = 200, FUNCTIONS = 100 };

static struct text {
    char *bytes;
    size_t len;
} texts[MOST];
static size_t n_texts;
static char folder[64], port_file[100], template[100], code[100], host[400];

/* ---- reading */

static void read_file(const char *path)
{
    FILE *file = fopen(path, "re");
    struct text *t = &texts[n_texts];

    if (!file || n_texts == MOST)
        return;
    t->bytes = malloc(1 << 20);
    t->len = fread(t->bytes, 1, 1 << 20, file);
    fclose(file);
    n_texts += t->len > 0;
}

static void read_folder(const char *path)
{
    DIR *list = opendir(path);
    const struct dirent *each;
    char name[600];

    while (list && (each = readdir(list)) != NULL) {
        snprintf(name, sizeof name, "%s/%s", path, each->d_name);
        if (strstr(name, ".yaml") || strstr(name, ".json") || strstr(name, ".yml"))
            read_file(name);
    }
    if (list)
        closedir(list);
}

static void run_read(void *arg, size_t n)
{
    li_template *read;
    size_t i;

    (void)arg;
    for (; n > 0; n--)
        for (i = 0; i < n_texts; i++) {
            li_template_read(texts[i].bytes, texts[i].len, NULL, &read, NULL);
            li_template_free(read);
        }
}

static void run_events(void *arg, size_t n)
{
    yaml_parser_t parser;
    yaml_event_t event;
    size_t i;
    int is_over;

    (void)arg;
    for (; n > 0; n--)
        for (i = 0; i < n_texts; i++) {
            yaml_parser_initialize(&parser);
            yaml_parser_set_input_string(&parser, (const unsigned char *)texts[i].bytes, texts[i].len);
            for (is_over = 0; !is_over && yaml_parser_parse(&parser, &event);) {
                is_over = event.type == YAML_STREAM_END_EVENT;
                yaml_event_delete(&event);
            }
            yaml_parser_delete(&parser);
        }
}

/* ---- processes */

static void run_process(void *arg, size_t n)
{
    posix_spawn_file_actions_t actions;
    pid_t pid;

    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_addopen(&actions, 1, "/dev/null", O_WRONLY, 0);
    posix_spawn_file_actions_addopen(&actions, 2, "/dev/null", O_WRONLY, 0);
    for (; n > 0; n--)
        if (posix_spawn(&pid, ((char **)arg)[0], &actions, NULL, arg, environ) != 0 || waitpid(pid, NULL, 0) != pid)
            loader_fail("a process does not start");
    posix_spawn_file_actions_destroy(&actions);
}

static void write_template(int n)
{
    FILE *file = fopen(template, "we");
    int i;

    fputs(
        "Transform: AWS::Serverless-2016-10-31\nGlobals: {Function: {CodeUri: src, Handler: app.handler, Runtime: python3.13}}\nResources:\n",
        file);
    for (i = 0; i < n; i++)
        fprintf(file,
                "  F%d: {Type: 'AWS::Serverless::Function', Properties: {Environment: {Variables: {NUMBER: '%d'}}}}\n",
                i, i);
    fclose(file);
}

static void write_code(int turn)
{
    FILE *file = fopen(code, "we");

    fprintf(file, "def handler(event, context): return 'answer %d'\n", turn);
    fclose(file);
}

/* Started until it listens: processor time, which nothing beside it disturbs much. Its end does not count. */
static double start_ns(char **argv)
{
    struct timespec t = { 0, 0 };
    clockid_t clock;
    pid_t pid;

    remove(port_file);
    loader_start((const char *const *)argv, port_file, &pid);
    if (clock_getcpuclockid(pid, &clock) != 0 || clock_gettime(clock, &t) != 0)
        loader_fail("no clock of a process");
    loader_stop(&pid);
    return (double)t.tv_sec * 1e9 + (double)t.tv_nsec;
}

static int32_t start_none(void *user, li_runtime *runtime, li_init *init, void **program)
{
    (void)user, (void)runtime, (void)init, (void)program;
    return LI_FAILED;
}

static void stop_none(void *user, void *program, int32_t reason)
{
    (void)user, (void)program, (void)reason;
}

/* The functions of the template: for programs, with the same runtime and variables. None is called. */
static void run_calls(void *arg, size_t n)
{
    li_runtimes_options programs = LI_RUNTIMES_OPTIONS_INIT;
    li_function_spec f = LI_FUNCTION_SPEC_INIT;
    li_runtimes *runtimes;
    li_engine *engine;
    char name[20], attributes[200];
    int i;

    (void)arg, (void)n;
    programs.start = start_none;
    programs.stop = stop_none;
    li_engine_new(&engine, NULL, NULL);
    li_runtimes_new(engine, &programs, &runtimes, NULL);
    for (i = 0; i < FUNCTIONS; i++) {
        snprintf(name, sizeof name, "F%d", i);
        f.name = li_z(name);
        f.binding = li_z("proc:");
        snprintf(
            attributes, sizeof attributes,
            "{\"Runtime\":\"python3.13\",\"Handler\":\"app.handler\",\"Environment\":{\"Variables\":{\"NUMBER\":\"%d\"}}}",
            i);
        f.attributes = li_z(attributes);
        if (li_function_create(engine, &f, NULL, NULL) != LI_OK)
            loader_fail("a function is not made");
    }
    li_engine_free(engine);
    li_runtimes_free(runtimes);
}

static void measure_start(char **with, char **without)
{
    bench_case calls = { .name = "a start, and 100 by C calls", .run = run_calls, .n = 1 },
               start = { .name = "template" };
    int rounds = bench_rounds(), i;

    for (i = -1; i < rounds; i++) { /* the first one warms up */
        start.ns[i < 0 ? 0 : i] = start_ns(with);
        calls.ns[i < 0 ? 0 : i] = start_ns(without) + bench_once(&calls);
    }
    bench_compare_row("TP", "start with 100 functions, until it listens: processor time", &start, &calls, rounds, 1.5);
}

/* What a process has in memory, in KB, and how often it woke up. */
static void look(pid_t pid, long *memory, long *turns)
{
    char path[60], line[200];
    FILE *file;

    snprintf(path, sizeof path, "/proc/%d/status", (int)pid);
    file = fopen(path, "re");
    while (file && fgets(line, sizeof line, file)) {
        if (strncmp(line, "VmRSS:", 6) == 0)
            *memory = atol(line + 6);
        if (strncmp(line, "voluntary_ctxt_switches:", 24) == 0)
            *turns = atol(line + 24);
    }
    if (file)
        fclose(file);
}

/* Both hosts side by side, a second after their start and after the window. */
static void watch_both(char **with, char **without, time_t window_s, long memory[2], long turns[2])
{
    const struct timespec second = { 1, 0 }, window = { window_s, 0 };
    long first[2] = { 0, 0 };
    pid_t pids[2];
    int i;

    for (i = 0; i < 2; i++) {
        remove(port_file);
        loader_start((const char *const *)(i ? without : with), port_file, &pids[i]);
    }
    nanosleep(&second, NULL);
    for (i = 0; i < 2; i++)
        look(pids[i], &memory[i], &first[i]);
    nanosleep(&window, NULL);
    for (i = 0; i < 2; i++) {
        look(pids[i], &memory[i], &turns[i]);
        turns[i] -= first[i];
        loader_stop(&pids[i]);
    }
}

static void measure_watching(char **with, char **without)
{
    enum { PAIRS = 7 }; /* pages of libraries come and go with the memory of the machine */
    bench_case cases[2];
    char ours[40], theirs[60];
    long memory[2] = { 0, 0 }, turns[2] = { 0, 0 };
    int i;

    watch_both(with, without, 5, memory, turns);
    snprintf(ours, sizeof ours, "%ld", turns[0]);
    snprintf(theirs, sizeof theirs, "without a template %ld", turns[1]);
    bench_row("TP", "100 watched functions, nothing changes: how often it wakes up in 5 s", ours, theirs,
              turns[0] == 0 ? 0 : (double)turns[0] / (double)turns[1], 1.2);
    for (i = 0; i < PAIRS; i++) {
        watch_both(with, without, 0, memory, turns);
        cases[0].ns[i] = (double)memory[0];
        cases[1].ns[i] = (double)memory[1];
    }
    snprintf(ours, sizeof ours, "%.1f MB", bench_median(&cases[0], PAIRS) / 1024);
    snprintf(theirs, sizeof theirs, "without a template %.1f MB", bench_median(&cases[1], PAIRS) / 1024);
    bench_row("TP", "100 watched functions: memory", ours, theirs, bench_ratio(&cases[0], &cases[1], PAIRS), 1.1);
}

/* ---- a saved line, until the new answer */

static int ask(uint16_t port, const char *wanted)
{
    static const char request[] =
        "POST /2015-03-31/functions/F0/invocations HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: close\r\nContent-Length: 2\r\n\r\n{}";
    struct sockaddr_in to = { .sin_family = AF_INET, .sin_port = htons(port), .sin_addr = { htonl(INADDR_LOOPBACK) } };
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    char answer[2000];
    ssize_t len = 0, n;

    if (connect(fd, (struct sockaddr *)&to, sizeof to) != 0 || send(fd, request, sizeof request - 1, MSG_NOSIGNAL) < 0)
        loader_fail("it does not answer");
    while ((n = read(fd, answer + len, sizeof answer - 1 - (size_t)len)) > 0)
        len += n;
    close(fd);
    answer[len] = '\0';
    return strstr(answer, wanted) != NULL;
}

static void measure_save(char **with)
{
    char *const own[] = { "/usr/bin/env", "python3", "-c", "import awslambdaric.bootstrap", NULL };
    bench_case runtime = {
        .name = "python3 with its client", .run = run_process, .arg = (void *)(size_t)own, .n = 1, .clock = BENCH_WALL
    };
    bench_case reload = { .name = "hot reload" };
    int rounds = bench_rounds_or(5), i;
    char wanted[40];
    uint16_t port;
    pid_t pid;

    if (system("python3 -c 'import awslambdaric' 2>/dev/null") != 0) {
        bench_absent("TP", "a saved line of Python, until the new answer", "awslambdaric is missing");
        return;
    }
    remove(port_file);
    port = loader_start((const char *const *)with, port_file, &pid);
    ask(port, "");
    for (i = 0; i < rounds; i++) {
        const struct timespec moment = { 0, 2000000 };
        uint64_t begin;

        runtime.ns[i] = bench_once(&runtime);
        begin = bench_now_ns();
        write_code(i + 1);
        snprintf(wanted, sizeof wanted, "answer %d\"", i + 1);
        while (!ask(port, wanted))
            nanosleep(&moment, NULL);
        reload.ns[i] = (double)(bench_now_ns() - begin);
    }
    loader_stop(&pid);
    bench_compare_row("TP", "hot reload of Python", &reload, &runtime, rounds, 3);
}

/* ---- a route with a cached authorizer, without sockets, which would hide most of the difference */

static li_engine *engine;
static li_api *api;

static int32_t respond(li_invocation *invocation, void *environment, void *response)
{
    (void)environment;
    li_invocation_respond(invocation, response, LI_Z);
    return LI_DONE;
}

static void check_response(void *user, const li_api_response *response)
{
    (void)user;
    if (response->status != 200)
        loader_fail("a route did not respond with 200");
}

static void run_route(void *target, size_t n)
{
    const li_api_header headers[] = { { li_z("Host"), li_z("localhost") },
                                      { li_z("User-Agent"), li_z("curl/8.5.0") },
                                      { li_z("Accept"), li_z("*/*") },
                                      { li_z("Authorization"), li_z("Bearer 0123456789abcdef0123456789abcdef") } };
    li_api_request request = {
        .size = sizeof request, .method = li_z("GET"), .target = li_z(target), .headers = headers, .n_headers = 4
    };

    for (; n > 0; n--) {
        li_api_handle(api, &request, check_response, NULL);
        li_engine_run_until_idle(engine, NULL);
    }
}

static void measure_authorizer(void)
{
    static const char text[] =
        "Transform: AWS::Serverless-2016-10-31\nGlobals:\n  Function: {Runtime: python3.13, Handler: a.b}\n"
        "  Api: {Auth: {Authorizers: {A: {FunctionArn: !GetAtt Check.Arn}}}}\nResources:\n  Check: {Type: 'AWS::Serverless::Function'}\n"
        "  Hello: {Type: 'AWS::Serverless::Function', Properties: {Events: {Open: {Type: Api, Properties: {Path: /a, Method: get}},\n"
        "    Protected: {Type: Api, Properties: {Path: /b, Method: get, Auth: {Authorizer: A}}}}}}\n";
    static char hello
        [] = "{\"statusCode\":200,\"body\":\"hello\"}",
   policy[] =
        "{\"principalId\":\"u1\",\"context\":{\"plan\":\"gold\"},\"policyDocument\":{\"Version\":\"2012-10-17\",\"Statement\":[{\"Action\":"
        "\"execute-api:Invoke\",\"Effect\":\"Allow\",\"Resource\":\"arn:aws:execute-api:*:*:serverlessrestapi/Prod/GET/b\"}]}}";
    static char open[] = "/_aws/execute-api/serverlessrestapi/Prod/a",
                protected[] = "/_aws/execute-api/serverlessrestapi/Prod/b";
    bench_case routes[] = { { .name = "cached authorizer", .run = run_route, .arg = protected, .n = 5000 },
                            { .name = "an open route", .run = run_route, .arg = open, .n = 5000 } };
    li_template *read = NULL;
    li_stack *stack = NULL;

    if (li_engine_new(&engine, NULL, NULL) != LI_OK || li_services_add(engine, NULL) != LI_OK ||
        li_api_new(engine, NULL, &api) != LI_OK ||
        li_handler_register(engine, "Hello", LI_Z, respond, NULL, NULL, hello) != LI_OK ||
        li_handler_register(engine, "Check", LI_Z, respond, NULL, NULL, policy) != LI_OK ||
        li_stack_new(engine, api, NULL, &stack, NULL) != LI_OK ||
        li_template_read(text, sizeof text - 1, NULL, &read, NULL) != LI_OK ||
        li_template_apply(stack, (const li_template *const *)&read, 1, NULL, NULL) != LI_OK)
        loader_fail("the template with an authorizer was not applied");
    bench_compare_row("TP", "a REST route with a cached authorizer, through li_api_handle", &routes[0], &routes[1],
                      bench_run(routes, 2), 1.2);
    li_template_free(read);
    li_api_free(api);
    li_engine_free(engine);
    li_stack_free(stack);
}

int main(int argc, char **argv)
{
    char *help[] = { host, "--help", NULL }, *dry[] = { host, "--template", template, "--dry-run", NULL };
    char *with[] = { host, "--listen", "127.0.0.1:0", "--port-file", port_file, "--template", template, NULL };
    char *without[] = { host, "--listen", "127.0.0.1:0", "--port-file", port_file, NULL };
    bench_case reading[] = { { .name = "calls", .run = run_read, .n = 5 },
                             { .name = "libyaml's events", .run = run_events, .n = 5 } };
    bench_case processes[] = { { .name = "dry run", .run = run_process, .arg = dry, .n = 10, .clock = BENCH_WALL },
                               { .name = "--help", .run = run_process, .arg = help, .n = 10, .clock = BENCH_WALL } };
    const char *slash = strrchr(argv[0], '/'), *own = getenv("TEMPLATES");
    char ours[100], command[100];
    int rounds;

    (void)argc;
    read_folder(own ? own : "tests/data/events"); /* a folder of your own, or the tests' */
    rounds = bench_run(reading, 2);
    snprintf(ours, sizeof ours, "a template from text to API calls, %zu of them", n_texts);
    bench_compare_row("TP", ours, &reading[0], &reading[1], rounds, 4);
    measure_authorizer();
    snprintf(host, sizeof host, "%.*s/../lambdainvoked", (int)(slash ? slash - argv[0] : 1), slash ? argv[0] : ".");
    if (access(host, X_OK) != 0) {
        bench_absent("TP", "a host with a template", "lambdainvoked is left out");
        return 0;
    }
    snprintf(folder, sizeof folder, "/tmp/bench-template-XXXXXX");
    if (!mkdtemp(folder))
        loader_fail("no folder");
    snprintf(port_file, sizeof port_file, "%s/port", folder);
    snprintf(template, sizeof template, "%s/template.yaml", folder);
    snprintf(command, sizeof command, "%s/src", folder);
    mkdir(command, 0700);
    snprintf(code, sizeof code, "%s/src/app.py", folder);
    write_code(0);
    write_template(10);
    rounds = bench_run(processes, 2);
    bench_compare_row("TP", "--dry-run of 10 functions", &processes[0], &processes[1], rounds, 1.75);
    write_template(FUNCTIONS);
    measure_start(with, without);
    measure_watching(with, without);
    measure_save(with);
    snprintf(command, sizeof command, "rm -rf %s", folder);
    return system(command) == 0 ? 0 : 1;
}
