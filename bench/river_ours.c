/* river_ours.c FILE|URI JOBS - our side of bench_river.py. Each sender sends JOBS jobs, and each
 * line of the output has the name of a measurement and its value. With "probe" for JOBS, it is the other process, which
 * sends the jobs whose delay is measured. With a third argument, "callbacks" or "poll", it only runs a backlog of JOBS
 * jobs that take 5 ms each. */
#include "bench.h"

#include <pthread.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include <lambdainvoke/lambdainvoke.h>
#include <lambdainvoke/postgres.h>
#include <lambdainvoke/sqlite.h>

enum { SENDERS = 16, WORKERS = 100, PROBES = 51 };
enum { SLOW_WORKERS = 64, SLOW_US = 5000 };

static li_engine *engine;
static _Thread_local li_error err = LI_ERROR_INIT;
static int n_each;
static atomic_int n_done, n_probes;
static double delays_ms[PROBES];

static void must(li_status status)
{
    if (status == LI_OK)
        return;
    fprintf(stderr, "%s: %s\n", li_strerror(status), err.text);
    exit(1);
}

/* A payload is [SENT_NS,"TEXT"], where only probes have a time. */
static int32_t run_job(li_invocation *invocation, void *environment, void *user)
{
    size_t len;
    uint64_t sent_ns = strtoull(li_invocation_get_payload(invocation, &len) + 1, NULL, 10);

    (void)environment;
    (void)user;
    if (sent_ns != 0)
        delays_ms[n_probes++ % PROBES] = (double)(bench_now_ns() - sent_ns) / 1e6;
    n_done++;
    return LI_DONE;
}

static void send_job(uint64_t sent_ns)
{
    char payload[256];

    snprintf(payload, sizeof payload, "[%llu,\"%0206d\"]", (unsigned long long)sent_ns, 0);
    must(li_invoke_event(engine, "job", LI_Z, payload, LI_Z, NULL, NULL, &err));
}

static void *send_jobs(void *unused)
{
    for (int i = 0; i < n_each; i++)
        send_job(0);
    return unused;
}

static void send_probes(void)
{
    for (int i = 0; i < PROBES; i++) {
        usleep(23000);
        send_job(bench_now_ns());
    }
}

static void await_jobs(int n)
{
    while (n_done < n)
        usleep(1000);
    n_done = 0;
}

static void print_rate(const char *name, int n, uint64_t began_ns)
{
    printf("%s %f\n", name, n * 1e9 / (double)(bench_now_ns() - began_ns));
}

static void print_delay(const char *name)
{
    await_jobs(PROBES);
    printf("%s %f\n", name, bench_middle(delays_ms, PROBES));
}

static void measure_senders(const char *name, int n)
{
    uint64_t began_ns = bench_now_ns();
    pthread_t threads[SENDERS];

    for (int i = 0; i < n; i++)
        must(pthread_create(&threads[i], NULL, send_jobs, NULL) == 0 ? LI_OK : LI_E_NOMEM);
    for (int i = 0; i < n; i++)
        pthread_join(threads[i], NULL);
    print_rate(name, n * n_each, began_ns);
}

static void measure_backlog(void)
{
    uint64_t began_ns = bench_now_ns();

    must(li_function_resume(engine, "job", LI_Z, &err));
    await_jobs((SENDERS + 1) * n_each);
    print_rate("backlog", (SENDERS + 1) * n_each, began_ns);
}

static void measure_remote(const char *program, const char *where)
{
    pid_t pid = fork();
    int status = 1;

    if (pid == 0) {
        execl(program, program, where, "probe", (char *)NULL);
        _exit(127);
    }
    waitpid(pid, &status, 0);
    must(status == 0 ? LI_OK : LI_E_IO);
    print_delay("remote");
}

static void open_queue(const li_part *part, const char *where)
{
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;

    if (part->open_jobs)
        must(part->open_jobs((li_slice){ where, strlen(where) }, NULL, &options.queue, &options.store, &err));
    else
        must(li_part_open(&part, 1, where, LI_Z, NULL, &options.queue, &options.store, &err));
    must(li_engine_new(&engine, &options, &err));
}

/* ---- jobs that take time */

static int32_t run_slow_job(li_invocation *invocation, void *environment, void *user)
{
    usleep(SLOW_US);
    return run_job(invocation, environment, user);
}

static void *poll_slow_jobs(void *unused)
{
    li_invocation *job;

    while (li_next(engine, "job", LI_Z, 1000, &job) == LI_OK)
        if (job && run_slow_job(job, NULL, NULL) == LI_DONE)
            must(li_respond(job, NULL, 0));
    return unused;
}

static void send_backlog(int n)
{
    li_event_request *jobs = calloc((size_t)n, sizeof *jobs);
    char payload[256];

    must(jobs ? LI_OK : LI_E_NOMEM);
    snprintf(payload, sizeof payload, "[0,\"%0206d\"]", 0);
    for (int i = 0; i < n; i++)
        jobs[i] = (li_event_request){ sizeof *jobs, li_z("job"), li_z(payload), NULL };
    must(li_invoke_events(engine, jobs, (size_t)n, NULL, NULL, &err));
    free(jobs);
}

static int measure_slow_jobs(const li_part *part, const char *where, int n, int is_poll)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;
    int n_callers = is_poll ? SLOW_WORKERS : 0;
    pthread_t callers[SLOW_WORKERS];
    uint64_t began_ns;

    spec.name = li_z("job");
    if (is_poll)
        spec.binding = li_z("poll:");
    else
        spec.handler = run_slow_job;
    must(li_jobs_open(&engine, part, where, NULL, NULL, &err));
    must(li_function_register(engine, &spec, NULL, &err));
    send_backlog(n);
    began_ns = bench_now_ns();
    must(li_engine_start(engine, is_poll ? 1 : SLOW_WORKERS, &err));
    for (int i = 0; i < n_callers; i++)
        must(pthread_create(&callers[i], NULL, poll_slow_jobs, NULL) == 0 ? LI_OK : LI_E_NOMEM);
    await_jobs(n);
    print_rate("slow", n, began_ns);
    must(li_engine_stop(engine, 60000, NULL, NULL));
    for (int i = 0; i < n_callers; i++)
        pthread_join(callers[i], NULL);
    return li_engine_free(engine) != LI_OK;
}

int main(int argc, char **argv)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;
    const li_part *part;
    int is_shared;

    if (argc < 3)
        return 2;
    is_shared = strstr(argv[1], "://") != NULL;
    part = is_shared ? li_part_postgres() : li_part_sqlite();
    if (argc > 3)
        return measure_slow_jobs(part, argv[1], atoi(argv[2]), strcmp(argv[3], "poll") == 0);
    open_queue(part, argv[1]);
    if (strcmp(argv[2], "probe") == 0) {
        send_probes();
        return li_engine_free(engine) != LI_OK;
    }
    n_each = atoi(argv[2]);
    spec.name = li_z("job");
    spec.handler = run_job;
    must(li_function_register(engine, &spec, NULL, &err));
    must(li_function_pause(engine, "job", LI_Z, &err));
    must(li_engine_start(engine, WORKERS, &err));
    measure_senders("single", 1);
    measure_senders("senders", SENDERS);
    measure_backlog();
    send_probes();
    print_delay("local");
    if (is_shared)
        measure_remote(argv[0], argv[1]);
    must(li_engine_stop(engine, 60000, NULL, NULL));
    return li_engine_free(engine) != LI_OK;
}
