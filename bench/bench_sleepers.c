/* bench_sleepers.c - many durable executions: a year of them, those that only sleep, those that checkpoint at once, and
 * what all that costs a function which is not durable. */
#include <signal.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <lambdainvoke/durable.h>
#include <lambdainvoke/lambdainvoke.h>
#include <lambdainvoke/sqlite.h>

#include "bench.h"

enum { MONTHS = 12, MONTH_S = 30 * 86400 };

static li_engine *engine;
static li_clock *virtual_clock;
static uint64_t n_sleepers = 100000;
static _Thread_local size_t n_answers; /* of handlers on this thread */

static void check(li_status status, const char *what)
{
    if (status == LI_OK)
        return;
    fprintf(stderr, "bench_sleepers: %s: %s\n", what, li_strerror(status));
    exit(1);
}

static int32_t answer(li_invocation *invocation, void *environment, void *user)
{
    (void)environment, (void)user;
    n_answers++;
    li_invocation_respond(invocation, "42", 2);
    return LI_DONE;
}

static int32_t sleep_for_a_year(li_invocation *invocation, void *environment, void *user)
{
    li_durable *d = li_durable_of(invocation);
    int32_t r = LI_DONE;
    int i;

    for (i = 0; i < MONTHS && r == LI_DONE; i++)
        r = li_durable_wait(d, "month", MONTH_S * LI_SECOND_NS);
    return r == LI_DONE ? answer(invocation, environment, user) : r;
}

static void add(const char *name, li_handler handler, uint32_t flags)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;

    spec.name = li_z(name);
    spec.handler = handler;
    spec.flags = flags;
    spec.timeout_ms = 900000; /* on a slow disk, too */
    check(li_function_register(engine, &spec, NULL, NULL), name);
}

/* path NULL: in memory. */
static void open_engine(const char *path, int with_durable)
{
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    li_sqlite_options file = LI_SQLITE_OPTIONS_INIT;

    options.clock = virtual_clock;
    file.path = li_z(path);
    if (path)
        check(li_sqlite_open(&file, &options.queue, &options.store, NULL), path);
    check(li_engine_new(&engine, &options, NULL), "an engine");
    add("event", answer, 0);
    if (!with_durable)
        return;
    check(li_durable_add(engine, NULL), "executions");
    add("year", sleep_for_a_year, LI_FUNCTION_DURABLE);
}

static void start_execution(void)
{
    check(li_durable_start(engine, "year", LI_Z, "1", 1, NULL, NULL, NULL), "an execution");
}

static void start_event(uint64_t delay_s)
{
    li_invoke_options options = LI_INVOKE_OPTIONS_INIT;

    options.delay_ms = delay_s * 1000;
    check(li_invoke_event(engine, "event", LI_Z, "1", 1, &options, NULL, NULL), "an event");
}

/* ---- a folder for files, which goes with the program, however it ends */

static char folder[200];

static void end_by_signal(int number)
{
    (void)number;
    execl("/bin/rm", "rm", "-rf", folder, (char *)NULL);
    _exit(1);
}

/* 0: there is no such place. */
static int make_folder(const char *base)
{
    snprintf(folder, sizeof folder, "%.180s/sleepers.XXXXXX", base);
    if (!mkdtemp(folder))
        return 0;
    signal(SIGINT, end_by_signal);
    signal(SIGTERM, end_by_signal);
    signal(SIGHUP, end_by_signal);
    return 1;
}

static void remove_folder(void)
{
    char command[220];

    signal(SIGINT, SIG_DFL);
    signal(SIGTERM, SIG_DFL);
    signal(SIGHUP, SIG_DFL);
    snprintf(command, sizeof command, "rm -r '%s'", folder);
    if (system(command) != 0)
        perror(folder);
}

/* ---- a year, on the virtual clock */

static void pass_a_year(void *with_executions, size_t n)
{
    size_t i;

    n_answers = 0;
    open_engine(NULL, 1);
    for (i = 0; i < n; i++)
        if (!with_executions)
            start_event((1 + i % MONTHS) * MONTH_S);
        else if (i % MONTHS == 0)
            start_execution();
    check(li_clock_advance(virtual_clock, (MONTHS + 1) * MONTH_S * LI_SECOND_NS, NULL), "a year");
    check(n_answers == (with_executions ? n / MONTHS : n) ? LI_OK : LI_E_STATE, "what was due has not run");
    check(li_engine_free(engine), "the end");
}

static void year_row(void)
{
    bench_case cases[] = { { .name = "a wait", .run = pass_a_year, .arg = &engine, .n = 10000 * MONTHS },
                           { .name = "an event with a due time", .run = pass_a_year, .n = 10000 * MONTHS } };

    bench_compare_row("DE7", "a year for 10,000 executions with 12 waits each", &cases[0], &cases[1],
                      bench_run_rounds(cases, 2, bench_rounds_or(3)), 2);
}

/* ---- a function that is not durable, in an engine with and without executions */

/* Without and with executions, two of each, made in this order and then in the other: where an engine lies in memory is
 * worth some percent. */
static li_engine *engines[2][2];

static void call(void *which, size_t n)
{
    li_invoke_result result = LI_INVOKE_RESULT_INIT;
    li_engine **both = which;
    size_t i;

    for (i = 0; i < n; i++)
        check(li_invoke(both[i < n / 2], "event", 5, "1", 1, NULL, &result, NULL), "a call");
    li_invoke_result_fini(&result);
}

static void send(void *which, size_t n)
{
    li_engine **both = which;
    size_t i;

    for (i = 0; i < n; i++) {
        check(li_invoke_event(both[i < n / 2], "event", 5, "1", 1, NULL, NULL, NULL), "an event");
        li_engine_run_until_idle(both[i < n / 2], NULL);
    }
}

static void plain_rows(void)
{
    bench_case calls[] = { { .name = "", .run = call, .arg = engines[1], .n = 200000 },
                           { .name = "without executions", .run = call, .arg = engines[0], .n = 200000 } };
    bench_case events[] = { { .name = "", .run = send, .arg = engines[1], .n = 20000 },
                            { .name = "without executions", .run = send, .arg = engines[0], .n = 20000 } };
    int i, rounds = bench_rounds_or(25);

    for (i = 0; i < 4; i++) {
        open_engine(NULL, i == 1 || i == 2);
        engines[i == 1 || i == 2][i / 2] = engine;
    }
    bench_compare_row("DE9", "a call of a function that is not durable", &calls[0], &calls[1],
                      bench_run_rounds(calls, 2, rounds), 1.01);
    bench_compare_row("DE9", "an event for it", &events[0], &events[1], bench_run_rounds(events, 2, rounds), 1.01);
    for (i = 0; i < 4; i++)
        check(li_engine_free(engines[i / 2][i % 2]), "the end");
}

/* ---- checkpoints at once, on disk: one sync for many */

enum { AT_ONCE = 64, STEPS = 40 };

static atomic_int n_ready, n_running, may_go;

static int32_t work(li_durable *step, void *user)
{
    (void)user;
    return li_durable_give(step, "42", 2) == LI_OK ? LI_DONE : LI_FAILED;
}

/* The first waits for the last: their starts are no part of the figure. */
static int32_t take_steps(li_invocation *invocation, void *environment, void *user)
{
    li_durable *d = li_durable_of(invocation);
    int32_t r = LI_DONE;
    int i;

    atomic_fetch_add(&n_ready, 1);
    while (!atomic_load(&may_go))
        usleep(100);
    for (i = 0; i < STEPS && r == LI_DONE; i++)
        r = li_durable_step(d, "step", work, NULL, NULL);
    atomic_fetch_sub(&n_running, 1);
    return r == LI_DONE ? answer(invocation, environment, user) : r;
}

/* Nanoseconds of a step, when so many executions take theirs. */
static double checkpoint(int n)
{
    uint64_t begin_ns;
    int i;

    atomic_store(&may_go, 0);
    atomic_store(&n_ready, 0);
    atomic_store(&n_running, n);
    for (i = 0; i < n; i++)
        check(li_durable_start(engine, "steps", LI_Z, "1", 1, NULL, NULL, NULL), "an execution");
    while (atomic_load(&n_ready) < n)
        usleep(100);
    begin_ns = bench_read_ns(CLOCK_MONOTONIC);
    atomic_store(&may_go, 1);
    while (atomic_load(&n_running) > 0)
        usleep(100);
    return (double)(bench_read_ns(CLOCK_MONOTONIC) - begin_ns) / n / STEPS;
}

static void at_once_row(void)
{
    bench_case cases[] = { { .name = "" }, { .name = "one alone" } };
    int r, rounds = bench_rounds_or(9);
    const char *base = getenv("BENCH_DIR");
    char path[220];

    if (!make_folder(base ? base : ".")) {
        perror(folder);
        exit(1);
    }
    snprintf(path, sizeof path, "%s/data.db", folder);
    open_engine(path, 1);
    add("steps", take_steps, LI_FUNCTION_DURABLE);
    check(li_engine_start(engine, AT_ONCE, NULL), "workers");
    for (r = 0; r < rounds; r++) {
        cases[0].ns[r] = checkpoint(AT_ONCE);
        cases[1].ns[r] = checkpoint(1);
    }
    bench_compare_row("DE2", "a checkpoint of 64 executions at once, on disk", &cases[0], &cases[1], rounds, -10);
    check(li_engine_stop(engine, 10000, NULL, NULL), "the workers' end");
    check(li_engine_free(engine), "the end");
    remove_folder();
}

/* ---- those that sleep in a file. Each life is a process of its own, whose memory nobody else had */

typedef struct life {
    double ms, kb;
} life;

static double resident_kb(void)
{
    FILE *file = fopen("/proc/self/status", "re");
    char line[200];
    double kb = 0;

    while (file && fgets(line, sizeof line, file))
        if (sscanf(line, "VmRSS: %lf", &kb) == 1)
            break;
    if (file)
        fclose(file);
    return kb;
}

static void fill(const char *path, int with_executions)
{
    uint64_t i;

    open_engine(path, 1);
    for (i = 0; i < n_sleepers; i++) {
        if (with_executions)
            start_execution();
        else
            start_event(MONTH_S);
        if (i % 1000 == 999)
            li_engine_run_until_idle(engine, NULL);
    }
    li_engine_run_until_idle(engine, NULL);
    check(li_engine_free(engine), "the end");
}

static life live(const char *path)
{
    life l = { (double)bench_read_ns(CLOCK_PROCESS_CPUTIME_ID) / 1e6, resident_kb() };

    open_engine(path, 1);
    li_engine_run_until_idle(engine, NULL);
    l.ms = (double)bench_read_ns(CLOCK_PROCESS_CPUTIME_ID) / 1e6 - l.ms;
    l.kb = resident_kb() - l.kb;
    return l;
}

static life in_a_process(const char *path, int is_first, int with_executions)
{
    life l = { 0, 0 };
    int ends[2], status;
    pid_t child;

    if (pipe(ends) != 0 || (child = fork()) < 0) {
        perror("bench_sleepers");
        exit(1);
    }
    if (child == 0) {
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        check(li_clock_virtual_new(NULL, NULL, &virtual_clock), "a clock");
        if (is_first)
            fill(path, with_executions);
        else
            l = live(path);
        _exit(write(ends[1], &l, sizeof l) == sizeof l ? 0 : 1);
    }
    if (read(ends[0], &l, sizeof l) != sizeof l || waitpid(child, &status, 0) != child || status != 0)
        exit(1);
    close(ends[0]);
    close(ends[1]);
    return l;
}

static void sleeper_rows(void)
{
    bench_case starts[] = { { .name = "" }, { .name = "as many events" } },
               memory[] = { { .name = "" }, { .name = "as many events" } };
    char path[220], what[100], ours[40], theirs[60];
    int r, i, rounds = bench_rounds_or(5);

    if (!make_folder("/dev/shm")) {
        bench_absent("DE8", "executions that sleep", "/dev/shm is missing");
        return;
    }
    for (r = -1; r < rounds; r++)
        for (i = 0; i < 2; i++) {
            life l;

            snprintf(path, sizeof path, "%s/%d.db", folder, i);
            l = in_a_process(path, r < 0, i == 0);
            if (r >= 0) {
                starts[i].ns[r] = l.ms;
                memory[i].ns[r] = l.kb;
            }
        }
    remove_folder();
    snprintf(what, sizeof what, "%llu waiting executions in a file: start", (unsigned long long)n_sleepers);
    snprintf(ours, sizeof ours, "%.0f ms", bench_median(&starts[0], rounds));
    snprintf(theirs, sizeof theirs, "as many waiting events %.0f ms", bench_median(&starts[1], rounds));
    bench_row("DE8", what, ours, theirs, bench_ratio(&starts[0], &starts[1], rounds), 1.3);
    snprintf(ours, sizeof ours, "%.1f MB", bench_median(&memory[0], rounds) / 1024);
    snprintf(theirs, sizeof theirs, "as many waiting events %.1f MB", bench_median(&memory[1], rounds) / 1024);
    bench_row("DE8", "the same: memory", ours, theirs, bench_ratio(&memory[0], &memory[1], rounds), 1.3);
}

int main(void)
{
    if (getenv("BENCH_ROUNDS"))
        n_sleepers = 10000; /* a quick look */
    sleeper_rows();         /* first: what is resident here is in its processes as well */
    at_once_row();          /* on the real clock */
    check(li_clock_virtual_new(NULL, NULL, &virtual_clock), "a clock");
    plain_rows();
    year_row();
    li_clock_free(virtual_clock);
    return 0;
}
