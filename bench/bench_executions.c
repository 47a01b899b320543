/* bench_executions.c - what durable executions cost: a checkpoint over HTTP beside another durable write, and steps of
 * handlers in C beside events. */
#include <lambdainvoke/durable.h>
#include <lambdainvoke/lambdainvoke.h>
#include <sys/stat.h>

#include "loader.h"

static void check(li_status status, const char *what)
{
    if (status == LI_OK)
        return;
    fprintf(stderr, "bench_executions: %s: %s\n", what, li_strerror(status));
    exit(1);
}

/* ---- a checkpoint over HTTP, of a host that keeps all on disk. The function is this program again, called bootstrap:
 * it hands its event over in a file, and stays in its turn while the checkpoints are made here */

enum { CHECKPOINTS = 40 };

static char folder[80], token[200], path[2 * LI_DURABLE_ARN_SIZE];
static pid_t host;
static loader api = { .status = 200, .is_any_length = 1, .n = 1 };

/* One request, and its answer's body. */
static const char *ask(loader *l, const char *head, const char *body)
{
    loader_connection *c = &l->connections[0];

    l->request_len = (size_t)snprintf(l->request, sizeof l->request,
                                      "%s HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Type: application/json\r\n"
                                      "Content-Length: %zu\r\n\r\n%s",
                                      head, strlen(body), body);
    loader_send(l, c);
    while (!loader_receive(l, c)) {
    }
    return strstr(c->data, "\r\n\r\n") + 4;
}

static void take_text(const char *json, const char *name, char *out, size_t size)
{
    const char *at = strstr(json, name);

    if (!at)
        loader_fail(json);
    at += strlen(name);
    snprintf(out, size, "%.*s", (int)strcspn(at, "\""), at);
}

static void run_checkpoints(void *arg, size_t n)
{
    static unsigned id;
    char body[600], head[sizeof path + 40];

    (void)arg;
    snprintf(head, sizeof head, "POST %s/checkpoint", path);
    for (; n > 0; n--) {
        snprintf(
            body, sizeof body,
            "{\"CheckpointToken\":\"%s\",\"Updates\":[{\"Id\":\"%u\",\"Type\":\"STEP\",\"Action\":\"SUCCEED\",\"Payload\":\"42\"}]}",
            token, ++id);
        take_text(ask(&api, head, body), "\"CheckpointToken\":\"", token, sizeof token);
    }
}

static void run_configs(void *arg, size_t n)
{
    static unsigned id;
    char body[60];

    (void)arg;
    for (; n > 0; n--) {
        snprintf(body, sizeof body, "{\"MaximumRetryAttempts\":%u}", ++id % 3);
        ask(&api, "PUT /2019-09-25/functions/function/event-invoke-config", body);
    }
}

static void write_file(const char *name, const char *text)
{
    FILE *file = fopen(name, "w");

    if (!file || fputs(text, file) < 0 || fclose(file) != 0)
        loader_fail(name);
}

static void take_turn(const char *event_file)
{
    const char *runtime = getenv("AWS_LAMBDA_RUNTIME_API"), *port = runtime ? strrchr(runtime, ':') : NULL;
    char name[200];

    api.port = (uint16_t)(port ? atoi(port + 1) : 0);
    loader_connect(&api, &api.connections[0]);
    snprintf(name, sizeof name, "%s.new", event_file);
    write_file(name, ask(&api, "GET /2018-06-01/runtime/invocation/next", ""));
    if (rename(name, event_file) != 0)
        loader_fail(event_file);
    for (;;)
        pause();
}

static void begin_turn(const char *event_file)
{
    char arn[LI_DURABLE_ARN_SIZE], event[4000] = "", *at;
    const char *c;
    FILE *file = NULL;
    int tries;

    api.status = 202;
    ask(&api,
        "POST /2015-03-31/functions/function/invocations?Qualifier=$LATEST HTTP/1.1\r\nX-Amz-Invocation-Type: Event\r\nX-Rest:",
        "1");
    api.status = 200;
    for (tries = 0; !file && tries < 50000; tries++) {
        usleep(100);
        file = fopen(event_file, "r");
    }
    if (!file || fread(event, 1, sizeof event - 1, file) == 0)
        loader_fail("the function has no turn");
    fclose(file);
    take_text(event, "\"CheckpointToken\":\"", token, sizeof token);
    take_text(event, "\"DurableExecutionArn\":\"", arn, sizeof arn);
    at = path + sprintf(path, "/2025-12-01/durable-executions/");
    for (c = arn; *c; c++)
        at += strchr("/:$", *c) ? sprintf(at, "%%%02X", (unsigned)*c) : sprintf(at, "%c", *c);
}

static void end_host(void)
{
    char command[100];

    loader_stop(&host);
    snprintf(command, sizeof command, "rm -r '%s'", folder);
    if (folder[0] && system(command) != 0)
        perror(folder);
}

static void checkpoint_row(void)
{
    static const char format[] =
        "{\"Transform\":\"AWS::Serverless-2016-10-31\",\"Resources\":{\"Function\":{\"Type\":\"AWS::Serverless::Function\","
        "\"Properties\":{\"FunctionName\":\"function\",\"Timeout\":900,\"Runtime\":\"provided.al2023\",\"Handler\":\"none\","
        "\"CodeUri\":\"code/\",\"DurableConfig\":{\"ExecutionTimeout\":3600},"
        "\"Environment\":{\"Variables\":{\"EVENT_FILE\":\"%s\"}}}}}}\n";
    static const char what[] = "a checkpoint over HTTP, on disk";
    bench_case cases[] = {
        { .name = "a checkpoint", .run = run_checkpoints, .n = CHECKPOINTS, .clock = BENCH_WALL },
        { .name = "PutFunctionEventInvokeConfig", .run = run_configs, .n = CHECKPOINTS, .clock = BENCH_WALL }
    };
    char program[320], port_file[100], template[100], data[100], event_file[100], name[100], self[300] = "", text[800];
    const char *const argv[] = { program,  "--listen", "127.0.0.1:0", "--port-file", port_file,
                                 "--data", data,       "--template",  template,      NULL };
    const char *base = getenv("BENCH_DIR");
    char *absolute = realpath(base ? base : ".", NULL);
    int rounds;

    if (readlink("/proc/self/exe", self, sizeof self - 1) <= 0)
        loader_fail("/proc/self/exe");
    snprintf(program, sizeof program, "%.*s/../lambdainvoked", (int)(strrchr(self, '/') - self), self);
    if (access(program, X_OK) != 0) {
        bench_absent("DE1", what, "lambdainvoked is left out");
        return;
    }
    snprintf(folder, sizeof folder, "%.60s/executions.XXXXXX", absolute ? absolute : "");
    free(absolute);
    if (!mkdtemp(folder))
        loader_fail(folder);
    atexit(end_host);
    snprintf(port_file, sizeof port_file, "%s/port", folder);
    snprintf(data, sizeof data, "%s/data", folder);
    snprintf(template, sizeof template, "%s/template.json", folder);
    snprintf(event_file, sizeof event_file, "%s/event", folder);
    snprintf(text, sizeof text, format, event_file);
    write_file(template, text);
    snprintf(name, sizeof name, "%s/code", folder);
    if (mkdir(name, 0700) != 0)
        loader_fail(name);
    snprintf(name, sizeof name, "%s/code/bootstrap", folder);
    if (symlink(self, name) != 0)
        loader_fail(name);
    api.port = loader_start(argv, port_file, &host);
    if (api.port == 0)
        loader_fail("lambdainvoked does not start");
    loader_connect(&api, &api.connections[0]);
    alarm(300);
    begin_turn(event_file);
    rounds = bench_run(cases, 2);
    alarm(0);
    bench_compare_row("DE1", what, &cases[0], &cases[1], rounds, 1.3);
}

/* ---- steps in C, on a driven engine in memory */

enum { STEPS = 3000, SOME = 100, EVENTS = 1000 };

static li_engine *engine;
static double early_ns, late_ns; /* of a step, in the last execution */

static int32_t work(li_durable *step, void *user)
{
    (void)user;
    return li_durable_give(step, "42", 2) == LI_OK ? LI_DONE : LI_FAILED;
}

static int32_t take_steps(li_invocation *invocation, void *environment, void *user)
{
    li_durable *d = li_durable_of(invocation);
    uint64_t begin = 0;
    int32_t r = LI_DONE;
    int i;

    (void)environment, (void)user;
    for (i = 0; i < STEPS && r == LI_DONE; i++) {
        if (i == 10 || i == STEPS - SOME)
            begin = bench_read_ns(CLOCK_THREAD_CPUTIME_ID);
        r = li_durable_step(d, "step", work, NULL, NULL);
        if (i == 10 + SOME - 1)
            early_ns = (double)(bench_read_ns(CLOCK_THREAD_CPUTIME_ID) - begin) / SOME;
    }
    late_ns = (double)(bench_read_ns(CLOCK_THREAD_CPUTIME_ID) - begin) / SOME;
    li_invocation_respond(invocation, "1", 1);
    return r;
}

static int32_t answer(li_invocation *invocation, void *environment, void *user)
{
    (void)environment, (void)user;
    li_invocation_respond(invocation, "42", 2);
    return LI_DONE;
}

static void run_execution(void *arg, size_t n)
{
    char arn[LI_DURABLE_ARN_SIZE];

    (void)arg, (void)n;
    check(li_durable_start(engine, "steps", LI_Z, "1", 1, NULL, arn, NULL), "an execution");
    li_engine_run_until_idle(engine, NULL);
    check(li_durable_remove(engine, arn, LI_Z, NULL), "an execution that has ended");
}

static void run_events(void *arg, size_t n)
{
    (void)arg;
    for (; n > 0; n--) {
        check(li_invoke_event(engine, "event", LI_Z, "1", 1, NULL, NULL, NULL), "an event");
        li_engine_run_until_idle(engine, NULL);
    }
}

static void step_rows(void)
{
    bench_case cases[] = { { .name = "a step", .run = run_execution, .n = STEPS },
                           { .name = "an event", .run = run_events, .n = EVENTS } };
    bench_case early = { .name = "the 10th" }, late = { .name = "the 3,000th" };
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;
    int r, rounds = bench_rounds();

    check(li_clock_virtual_new(NULL, NULL, &options.clock), "a clock");
    check(li_engine_new(&engine, &options, NULL), "an engine");
    check(li_durable_add(engine, NULL), "executions");
    spec.name = li_z("event");
    spec.handler = answer;
    check(li_function_register(engine, &spec, NULL, NULL), "a function");
    spec.name = li_z("steps");
    spec.handler = take_steps;
    spec.flags = LI_FUNCTION_DURABLE;
    check(li_function_register(engine, &spec, NULL, NULL), "a durable function");
    for (r = -1; r < rounds; r++) {
        double ours = bench_once(&cases[0]), theirs = bench_once(&cases[1]);

        if (r < 0)
            continue;
        cases[0].ns[r] = ours;
        cases[1].ns[r] = theirs;
        early.ns[r] = early_ns;
        late.ns[r] = late_ns;
    }
    bench_compare_row("DE5", "the 3,000th step of an execution in C", &late, &early, rounds, 1.2);
    bench_compare_row("DE6", "a step in C, in memory, driven", &cases[0], &cases[1], rounds, 2);
    li_engine_free(engine);
    li_clock_free(options.clock);
}

int main(void)
{
    if (getenv("EVENT_FILE"))
        take_turn(getenv("EVENT_FILE"));
    checkpoint_row();
    step_rows();
    return 0;
}
