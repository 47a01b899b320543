/* bench_tenants.c - what tenants and order keys cost a job queue with eight workers and default settings.
 *
 *     bench_tenants [WORD ...]    runs only the rows whose ID and title have all these words, as in: J8 SQLite "5 ms"
 *
 * J8 compares the throughput with and without tenants, and J9 the memory and the time for each tenant at two sizes. J10
 * compares the throughput with and without order keys. J11 is the wait of a quiet tenant beside an import. Each round has
 * a new queue. BENCH_SHRINK=N divides the numbers of jobs, tenants and keys by N, for a quick look. */
#include "queues.h"

#include <malloc.h>
#include <pthread.h>
#include <stdatomic.h>
#include <string.h>

#include <lambdainvoke/postgres.h>
#include <lambdainvoke/sqlite.h>

enum {
    WORKERS = 8,
    JOBS = 100000,
    JOB_US = 5000,
    TIMED_SLOW_JOBS = 4000, /* all jobs of 5 ms would take a minute */
    BATCH = 1000,
    NAME_SIZE = 32,
    TITLE_SIZE = 200,
    IMPORT = 1000000,
    QUIET_EVERY_US = 10000,
    QUIET_AFTER_IMPORT = 500,
    QUIET_MAX = 100000
};

/* The jobs go to the tenants, or to the order keys, in turn. */
typedef struct workload {
    size_t n_tenants; /* 0: the jobs have none */
    size_t n_keys;    /* the same for order keys */
    int has_limits;   /* webhook@* has a limit of 2, and a rate that no tenant reaches */
    unsigned job_us;
    size_t n_jobs;
} workload;

typedef struct cost {
    double send_ns; /* for each job */
    double run_ns;
    double bytes; /* the growth of the heap */
} cost;

static char **words;
static size_t shrink = 1;
static unsigned job_us;
static atomic_size_t n_run;

static size_t shrunk(size_t n)
{
    return (n + shrink - 1) / shrink;
}

static const char *storage_name(int is_postgres)
{
    return is_postgres ? "PostgreSQL" : "SQLite";
}

static int is_chosen(const char *id, const char *title)
{
    for (char **word = words; *word; word++)
        if (strcmp(*word, id) != 0 && !strstr(title, *word))
            return 0;
    return 1;
}

static int32_t run_job(li_invocation *invocation, void *environment, void *user)
{
    (void)invocation;
    (void)environment;
    (void)user;
    if (job_us > 0)
        usleep(job_us);
    atomic_fetch_add(&n_run, 1);
    return LI_DONE;
}

static void wait_for(atomic_size_t *count, size_t wanted)
{
    uint64_t deadline_ns = bench_now_ns() + 300 * LI_SECOND_NS;

    while (atomic_load(count) < wanted) {
        if (bench_now_ns() > deadline_ns)
            check(LI_E_TIMEOUT, "jobs are missing after five minutes");
        usleep(200);
    }
}

static void send_batch(li_engine *engine, const workload *work, size_t first, size_t n)
{
    static li_event_request requests[BATCH];
    static li_invoke_options options[BATCH];
    static char tenants[BATCH][NAME_SIZE];
    static char keys[BATCH][NAME_SIZE];

    for (size_t i = 0; i < n; i++) {
        options[i] = (li_invoke_options)LI_INVOKE_OPTIONS_INIT;
        if (work->n_tenants > 0) {
            snprintf(tenants[i], NAME_SIZE, "tenant-%zu", (first + i) % work->n_tenants);
            options[i].tenant = li_z(tenants[i]);
        }
        if (work->n_keys > 0) {
            snprintf(keys[i], NAME_SIZE, "order-%zu", (first + i) % work->n_keys);
            options[i].order_key = li_z(keys[i]);
        }
        requests[i] = (li_event_request){ sizeof requests[i], li_z("webhook"), li_z("{}"), &options[i] };
    }
    check(li_invoke_events(engine, requests, n, NULL, NULL, &err), "the jobs are refused");
}

static void send_jobs(li_engine *engine, const workload *work)
{
    for (size_t first = 0; first < work->n_jobs; first += BATCH)
        send_batch(engine, work, first, work->n_jobs - first < BATCH ? work->n_jobs - first : BATCH);
}

/* ---- J8 to J10 */

static double heap_bytes(void)
{
    return (double)(mallinfo2().uordblks + mallinfo2().hblkhd);
}

static void limit_tenants(li_engine *engine, const workload *work)
{
    size_t jobs_each = work->n_jobs / work->n_tenants + 1;

    check(li_function_set_option(engine, "webhook@*", LI_OPTION_CONCURRENCY, 2, NULL, &err), "the limit is refused");
    check(li_jobs_set_rate_limit(engine, "webhook@*", jobs_each > 10 ? (int64_t)jobs_each : 10, 1000, &err),
          "the rate is refused");
}

/* The workers start when all jobs are due. */
static cost run_round(const workload *work, int is_postgres)
{
    size_t n_timed = work->job_us > 0 && work->n_jobs > TIMED_SLOW_JOBS ? TIMED_SLOW_JOBS : work->n_jobs;
    li_engine *engine = open_new_queue(is_postgres);
    double bytes_before;
    double bytes_sent;
    uint64_t began_ns;
    cost spent;

    job_us = work->job_us;
    atomic_store(&n_run, 0);
    check(li_function_add(engine, "webhook", run_job, NULL, &err), "the function is not added");
    if (work->has_limits)
        limit_tenants(engine, work);
    bytes_before = heap_bytes();
    began_ns = bench_now_ns();
    send_jobs(engine, work);
    spent.send_ns = (double)(bench_now_ns() - began_ns) / (double)work->n_jobs;
    bytes_sent = heap_bytes();

    began_ns = bench_now_ns();
    check(li_engine_start(engine, WORKERS, &err), "the workers do not start");
    wait_for(&n_run, n_timed);
    spent.run_ns = (double)(bench_now_ns() - began_ns) / (double)n_timed;
    spent.bytes = (heap_bytes() > bytes_sent ? heap_bytes() : bytes_sent) - bytes_before;
    close_queue(engine);
    return spent;
}

static workload without_features(const workload *work)
{
    return (workload){ .job_us = work->job_us, .n_jobs = work->n_jobs };
}

static void compare_throughput(const char *id, const char *title, const workload *work, int is_postgres, double target)
{
    const workload plain = without_features(work);
    int rounds = bench_rounds_or(3);
    bench_case without = { 0 };
    bench_case with = { 0 };
    char baseline[48];
    char ours[48];

    if (!is_chosen(id, title))
        return;
    for (int round = 0; round < rounds; round++) {
        without.ns[round] = run_round(&plain, is_postgres).run_ns;
        with.ns[round] = run_round(work, is_postgres).run_ns;
    }
    snprintf(baseline, sizeof baseline, "without %.0f/s", 1e9 / bench_median(&without, rounds));
    snprintf(ours, sizeof ours, "%.0f/s", 1e9 / bench_median(&with, rounds));
    bench_row(id, title, ours, baseline, bench_ratio(&without, &with, rounds), -target);
}

static const char *describe_limits(int has_limits)
{
    return has_limits ? "with a limit and a rate" : "without limits";
}

static const char *describe_jobs(unsigned us)
{
    return us > 0 ? "jobs of 5 ms" : "empty jobs";
}

static void measure_tenants(int is_postgres, size_t n_tenants, int has_limits, unsigned us)
{
    const workload work = { shrunk(n_tenants), 0, has_limits, us, shrunk(JOBS) };
    char title[TITLE_SIZE];

    snprintf(title, sizeof title, "%s: %zu tenants %s, %s", storage_name(is_postgres), work.n_tenants,
             describe_limits(has_limits), describe_jobs(us));
    compare_throughput("J8", title, &work, is_postgres, 0.8);
}

static void measure_order(int is_postgres, unsigned us)
{
    const workload work = { 0, shrunk(10000), 0, us, shrunk(JOBS) };
    char title[TITLE_SIZE];

    snprintf(title, sizeof title, "%s: %zu jobs under %zu order keys, %s", storage_name(is_postgres), work.n_jobs,
             work.n_keys, describe_jobs(us));
    compare_throughput("J10", title, &work, is_postgres, 0.6);
}

typedef struct tenant_cost {
    double ns;    /* to send and run its one empty job */
    double bytes; /* beyond those of that job without a tenant */
} tenant_cost;

static tenant_cost measure_cost(int is_postgres, size_t n_tenants, int has_limits)
{
    const workload work = { n_tenants, 0, has_limits, 0, n_tenants };
    const workload plain = without_features(&work);
    int rounds = bench_rounds_or(3);
    double bytes[BENCH_MAX_ROUNDS];
    double ns[BENCH_MAX_ROUNDS];

    for (int round = 0; round < rounds; round++) {
        cost without = run_round(&plain, is_postgres);
        cost with = run_round(&work, is_postgres);

        ns[round] = with.send_ns + with.run_ns;
        bytes[round] = (with.bytes - without.bytes) / (double)n_tenants;
    }
    return (tenant_cost){ bench_middle(ns, rounds), bench_middle(bytes, rounds) };
}

/* The target leaves a margin for the processor's caches, and for tables that double their size. */
static void print_growth(const char *title, const char *what, const char *unit, double of_few, double of_many)
{
    char row[TITLE_SIZE + 32];
    char baseline[64];
    char ours[48];

    snprintf(row, sizeof row, "%s, %s for each", title, what);
    snprintf(baseline, sizeof baseline, "%zu tenants %.1f %s", shrunk(1000), of_few, unit);
    snprintf(ours, sizeof ours, "%.1f %s", of_many, unit);
    bench_row("J9", row, ours, baseline, of_many / of_few, 1.5);
}

static void measure_growth(int is_postgres, int has_limits)
{
    char title[TITLE_SIZE];
    tenant_cost few;
    tenant_cost many;

    snprintf(title, sizeof title, "%s: %zu tenants %s", storage_name(is_postgres), shrunk(100000),
             describe_limits(has_limits));
    if (!is_chosen("J9", title))
        return;
    few = measure_cost(is_postgres, shrunk(1000), has_limits);
    many = measure_cost(is_postgres, shrunk(100000), has_limits);
    print_growth(title, "memory", "KB", few.bytes / 1024, many.bytes / 1024);
    print_growth(title, "time", "us", few.ns / 1000, many.ns / 1000);
}

/* ---- J11 */

static struct {
    li_engine *engine;
    atomic_int is_imported;
    atomic_size_t n_started;
    double ns[QUIET_MAX]; /* when each job's send began, and after its start how long it has waited */
} quiet;

/* The payload of a quiet job is its number. */
static int32_t run_beside_import(li_invocation *invocation, void *environment, void *user)
{
    size_t len = 0;
    const char *payload = li_invocation_get_payload(invocation, &len);
    char digits[NAME_SIZE];

    if (strcmp(li_invocation_get_tenant(invocation), "quiet") == 0) {
        double *ns;

        snprintf(digits, sizeof digits, "%.*s", (int)len, payload);
        ns = &quiet.ns[strtoul(digits, NULL, 10)];
        *ns = (double)bench_now_ns() - *ns;
        atomic_fetch_add(&quiet.n_started, 1);
    }
    return run_job(invocation, environment, user);
}

static void *import_jobs(void *work)
{
    send_jobs(quiet.engine, work);
    atomic_store(&quiet.is_imported, 1);
    return NULL;
}

static void send_quiet_job(size_t number)
{
    char digits[NAME_SIZE];

    snprintf(digits, sizeof digits, "%zu", number);
    quiet.ns[number] = (double)bench_now_ns();
    check(li_invoke_event(quiet.engine, "webhook@quiet", LI_Z, digits, LI_Z, NULL, NULL, &err), "a job is refused");
    usleep(QUIET_EVERY_US);
}

static void print_waits(const char *title, const char *when, double *ns, size_t n)
{
    const double allowed_ns = JOB_US * 1e3 + 50e6;
    char row[TITLE_SIZE + 64];
    char ours[64];
    double most_ns;

    qsort(ns, n, sizeof *ns, bench_compare);
    most_ns = ns[(n * 99 + 99) / 100 - 1];
    snprintf(row, sizeof row, "%s, %s", title, when);
    snprintf(ours, sizeof ours, "99 %% within %.1f ms, median %.1f ms", most_ns / 1e6, ns[n / 2] / 1e6);
    bench_row("J11", row, ours, "one job and 50 ms", most_ns / allowed_ns, 1);
}

/* A wait lasts from the beginning of the send to the start of the handler. */
static void measure_quiet_tenant(int is_postgres)
{
    workload import = { .n_tenants = 1, .n_jobs = shrunk(IMPORT) };
    char title[TITLE_SIZE];
    size_t n_during = 0;
    pthread_t importer;

    snprintf(title, sizeof title, "%s: a quiet tenant's wait beside an import of %zu jobs of 5 ms",
             storage_name(is_postgres), import.n_jobs);
    if (!is_chosen("J11", title))
        return;
    job_us = JOB_US;
    quiet.engine = open_new_queue(is_postgres);
    atomic_store(&quiet.is_imported, 0);
    atomic_store(&quiet.n_started, 0);
    check(li_function_add(quiet.engine, "webhook", run_beside_import, NULL, &err), "the function is not added");
    check(li_engine_start(quiet.engine, WORKERS, &err), "the workers do not start");
    check(pthread_create(&importer, NULL, import_jobs, &import) == 0 ? LI_OK : LI_E_NOMEM, "the import does not start");
    do
        send_quiet_job(n_during++);
    while (!atomic_load(&quiet.is_imported) && n_during < QUIET_MAX - QUIET_AFTER_IMPORT);
    pthread_join(importer, NULL);
    for (size_t i = 0; i < QUIET_AFTER_IMPORT; i++)
        send_quiet_job(n_during + i);
    wait_for(&quiet.n_started, n_during + QUIET_AFTER_IMPORT);
    close_queue(quiet.engine);
    print_waits(title, "while it is sent", quiet.ns, n_during);
    print_waits(title, "while it runs", quiet.ns + n_during, QUIET_AFTER_IMPORT);
}

static void measure_all(int is_postgres)
{
    static const unsigned durations_us[] = { JOB_US, 0 };

    for (size_t i = 0; i < 2; i++)
        for (int has_limits = 0; has_limits <= 1; has_limits++) {
            measure_tenants(is_postgres, 1000, has_limits, durations_us[i]);
            measure_tenants(is_postgres, 100000, has_limits, durations_us[i]);
        }
    for (int has_limits = 0; has_limits <= 1; has_limits++)
        measure_growth(is_postgres, has_limits);
    for (size_t i = 0; i < 2; i++)
        measure_order(is_postgres, durations_us[i]);
    measure_quiet_tenant(is_postgres);
}

int main(int argc, char **argv)
{
    const char *divisor = getenv("BENCH_SHRINK");

    (void)argc;
    words = argv + 1;
    if (divisor)
        shrink = strtoul(divisor, NULL, 10);
    if (shrink < 1 || shrink > 100) {
        fprintf(stderr, "BENCH_SHRINK must be between 1 and 100, but is %s\n", divisor);
        return 2;
    }
    create_folder("bench_tenants");
    measure_all(0);
    if (start_postgres("J8", "tenants and order keys in PostgreSQL"))
        measure_all(1);
    clean_up();
    return 0;
}
