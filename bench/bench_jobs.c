/* bench_jobs.c - whether a million events that wait for next week slow down today's events of the same function.
 *
 * Each queue is opened twice, for two engines with two workers on the real clock. One engine gets BENCH_WAITING delayed
 * events (default: 1,000,000), and then both do the same work in turns. Rows: J1 submits and runs events; J2 does so
 * with unique keys; J3 reads the metrics, and finds, lists and cancels one of today's events; J6 lists a page from
 * the middle of the delayed events, of which the second engine then has a thousand, and gets one of them. */
#include "queues.h"

#include <stdatomic.h>
#include <string.h>

#include <lambdainvoke/postgres.h>
#include <lambdainvoke/sqlite.h>

enum { BATCH = 100, IN_FLIGHT = 2000, WORKERS = 2, KEY_SIZE = 24, PAGE = 20, LOOKS = 20 };

#define HOUR_MS UINT64_C(3600000)
#define WEEK_MS (UINT64_C(168) * HOUR_MS)

typedef struct queue_kind {
    const char *name;
    size_t n_today;   /* events of one round */
    size_t key_every; /* one of this many delayed events has a unique key */
} queue_kind;

typedef struct jobs {
    li_engine *engine;
    size_t n_submitted;
    atomic_size_t n_accepted;
    atomic_size_t n_run;
    char middle[LI_JOBS_CURSOR_SIZE];
} jobs;

static const char payload[] =
    "{\"url\":\"https://example.com/hooks/orders\",\"type\":\"order.shipped\",\"order\":\"o-000000000001\",\"try\":true}";
static size_t n_waiting = 1000000;

static int32_t run_job(li_invocation *invocation, void *environment, void *user)
{
    jobs *j = user;

    (void)invocation;
    (void)environment;
    atomic_fetch_add(&j->n_run, 1);
    return LI_DONE;
}

static void count_batch(void *user, li_status status, const li_id *id)
{
    jobs *j = user;

    (void)id;
    check(status, "a batch is not stored");
    atomic_fetch_add(&j->n_accepted, BATCH);
}

/* uri NULL: the queue is in memory. */
static void open_jobs(jobs *j, const char *uri)
{
    const li_part *parts[] = { li_part_sqlite(), li_part_postgres() };
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    li_function_spec function = LI_FUNCTION_SPEC_INIT;

    if (uri)
        check(li_part_open(parts, 2, uri, LI_Z, NULL, &options.queue, &options.store, &err), "the queue does not open");
    check(li_engine_new(&j->engine, &options, &err), "the engine is not created");
    function.name = li_z("send");
    function.handler = run_job;
    function.user = j;
    check(li_function_create(j->engine, &function, NULL, &err), "the function is not created");
    check(li_engine_start(j->engine, WORKERS, &err), "the workers do not start");
}

static void close_jobs(jobs *j)
{
    check(li_engine_stop(j->engine, 60000, NULL, NULL), "the engine does not stop");
    check(li_engine_free(j->engine), "the engine is not freed");
}

static void wait_for(atomic_size_t *count, size_t wanted)
{
    uint64_t deadline = bench_now_ns() + 120 * LI_SECOND_NS;

    while (atomic_load(count) < wanted) {
        if (bench_now_ns() > deadline)
            check(LI_E_TIMEOUT, "events are missing after two minutes");
        usleep(50);
    }
}

/* key_every 0: no event has a key. Delayed events are due a tenth of a second apart, so that a million fill a day. */
static void submit(jobs *j, size_t n, uint64_t delay_ms, size_t key_every)
{
    size_t end = j->n_submitted + n;
    li_event_request requests[BATCH];
    li_invoke_options options[BATCH];
    char keys[BATCH][KEY_SIZE];

    while (j->n_submitted < end) {
        for (size_t i = 0; i < BATCH; i++) {
            size_t number = j->n_submitted++;

            options[i] = (li_invoke_options)LI_INVOKE_OPTIONS_INIT;
            options[i].delay_ms = delay_ms ? delay_ms + number * 100 : 0;
            if (key_every && number % key_every == 0) {
                snprintf(keys[i], KEY_SIZE, "%zu", number);
                options[i].unique_key = li_z(keys[i]);
            }
            requests[i] = (li_event_request){ sizeof requests[i], li_z("send"), li_z(payload), &options[i] };
        }
        check(li_event_submit_batch(j->engine, requests, BATCH, NULL, count_batch, j, &err), "a batch is refused");
        if (j->n_submitted > IN_FLIGHT)
            wait_for(&j->n_accepted, j->n_submitted - IN_FLIGHT);
    }
    wait_for(&j->n_accepted, end);
}

static void submit_and_run(jobs *j, size_t n, size_t key_every)
{
    size_t goal = atomic_load(&j->n_run) + n;

    submit(j, n, 0, key_every);
    wait_for(&j->n_run, goal);
}

static void run_plain(void *j, size_t n)
{
    submit_and_run(j, n, 0);
}

static void run_unique(void *j, size_t n)
{
    submit_and_run(j, n, 1);
}

static void keep_info(void *user, const li_event_info *info)
{
    (void)user;
    bench_keep(info);
}

/* Does what a dashboard does with events that are due in an hour. */
static void look_after(void *user, size_t n)
{
    li_invoke_options options = LI_INVOKE_OPTIONS_INIT;
    li_event_info info = LI_EVENT_INFO_INIT;
    li_metrics metrics = LI_METRICS_INIT;
    li_engine *engine = ((jobs *)user)->engine;
    li_id ids[LOOKS];

    options.delay_ms = HOUR_MS;
    for (size_t i = 0; i < n; i++)
        check(li_invoke_event(engine, "send", LI_Z, payload, LI_Z, &options, &ids[i], &err), "an event is refused");
    for (size_t i = 0; i < n; i++) {
        check(li_metrics_get(engine, "send", LI_Z, &metrics), "the metrics are missing");
        check(li_event_get(engine, &ids[i], &info, &err), "an event is not found");
        check(li_event_each(engine, "send", LI_Z, NULL, 0, 0, PAGE, keep_info, NULL, &err), "events are not listed");
        check(li_event_cancel(engine, &ids[i], &err), "an event is not cancelled");
    }
}

static void keep_id(void *id, const li_job *job)
{
    *(li_id *)id = job->id;
}

static void find_middle(jobs *j, size_t n_delayed)
{
    li_id last;

    for (size_t i = 0; i < n_delayed / 2; i += BATCH)
        check(li_jobs_list(j->engine, "send", LI_JOB_SCHEDULED, j->middle, BATCH, keep_id, &last, &err), "no page");
}

static void read_page(void *user, size_t n)
{
    const jobs *j = user;

    for (size_t i = 0; i < n; i++) {
        char cursor[LI_JOBS_CURSOR_SIZE];
        li_id last;

        memcpy(cursor, j->middle, sizeof cursor);
        check(li_jobs_list(j->engine, "send", LI_JOB_SCHEDULED, cursor, BATCH, keep_id, &last, &err), "no page");
        check(li_job_get(j->engine, &last, keep_id, &last, &err), "a job is not found");
    }
}

/* Measures the two engines in turns, and prints the row. target 0: the row has none. */
static void compare(const char *id, const char *what, const queue_kind *kind, bench_case work, jobs both[2],
                    double target)
{
    bench_case cases[2] = { work, work };
    char title[160];
    char ours[48];
    char theirs[96];
    int rounds;

    cases[0].arg = &both[0];
    cases[1].arg = &both[1];
    cases[0].clock = BENCH_WALL;
    cases[1].clock = BENCH_WALL;
    rounds = bench_run_rounds(cases, 2, bench_rounds_or(7));
    snprintf(title, sizeof title, "%s %s, %zu wait for next week", what, kind->name, n_waiting);
    bench_format_time(ours, sizeof ours, "", bench_median(&cases[0], rounds));
    bench_format_time(theirs, sizeof theirs, work.run == read_page ? "1000 wait" : "none wait",
                      bench_median(&cases[1], rounds));
    if (target > 0)
        bench_row(id, title, ours, theirs, bench_ratio(&cases[0], &cases[1], rounds), target);
    else
        bench_plain_row(id, title, ours, theirs, bench_ratio(&cases[0], &cases[1], rounds));
}

static void measure(const queue_kind *kind, const char *full_uri, const char *empty_uri)
{
    li_metrics metrics = LI_METRICS_INIT;
    jobs both[2] = { 0 };

    open_jobs(&both[0], full_uri);
    open_jobs(&both[1], empty_uri);
    submit(&both[0], n_waiting, WEEK_MS, kind->key_every);
    check(li_metrics_get(both[0].engine, "send", LI_Z, &metrics), "the metrics are missing");
    if (atomic_load(&both[0].n_run) > 0 || metrics.pending < n_waiting / 10 * 8) /* PostgreSQL's count is an estimate */
        check(LI_E_STATE, "the delayed events do not wait");
    compare("J1", "an event", kind, (bench_case){ .run = run_plain, .n = kind->n_today }, both, 1.25);
    compare("J2", "an event with a unique key", kind, (bench_case){ .run = run_unique, .n = kind->n_today }, both, 0);
    compare("J3", "metrics, get, list and cancel", kind, (bench_case){ .run = look_after, .n = LOOKS }, both, 0);
    submit(&both[1], 1000, WEEK_MS, kind->key_every);
    find_middle(&both[0], n_waiting);
    find_middle(&both[1], 1000);
    compare("J6", "a page of 100 jobs", kind, (bench_case){ .run = read_page, .n = LOOKS }, both, 1.25);
    close_jobs(&both[0]);
    close_jobs(&both[1]);
}

static void measure_sqlite(void)
{
    static const queue_kind kind = { "in SQLite", 20000, 1 };
    char full[240];
    char empty[240];

    snprintf(full, sizeof full, "sqlite:%s/full.db", folder);
    snprintf(empty, sizeof empty, "sqlite:%s/empty.db", folder);
    measure(&kind, full, empty);
}

/* Only a tenth of the delayed events have keys, because PostgreSQL inserts such events one by one. */
static void measure_postgres(void)
{
    static const queue_kind kind = { "in PostgreSQL", 2000, 10 };
    char full[600];
    char empty[600];

    if (!start_postgres("J1", "an event in PostgreSQL"))
        return;
    snprintf(full, sizeof full, "%s", pg_uri(&server, "&schema=next_week"));
    snprintf(empty, sizeof empty, "%s", pg_uri(&server, "&schema=today"));
    measure(&kind, full, empty);
}

int main(void)
{
    static const queue_kind memory = { "in memory", 100000, 1 };
    const char *waiting = getenv("BENCH_WAITING");

    if (waiting)
        n_waiting = (size_t)strtoull(waiting, NULL, 10) / BATCH * BATCH;
    create_folder("bench_jobs");
    measure(&memory, NULL, NULL);
    measure_sqlite();
    measure_postgres();
    clean_up();
    return 0;
}
