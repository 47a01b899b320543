/* bench_limits.c - what a job queue's limits and rates cost while they are not reached (row J7).
 *
 * Each row opens two queues with eight workers. The functions of one have limits. Both then run the same jobs in turns,
 * and the clock runs from the end of the send to the end of the last job. */
#include "queues.h"

#include <stdatomic.h>
#include <string.h>

#include <lambdainvoke/postgres.h>
#include <lambdainvoke/sqlite.h>

enum { WORKERS = 8, MAX_FUNCTIONS = 400, MAX_JOBS = 20000 };

typedef struct workload {
    const char *name;
    size_t n_functions;
    size_t n_jobs;
    unsigned job_us;
    int64_t limit;      /* 0: none */
    int64_t per_second; /* 0: no rate */
    double target;      /* 0: none */
} workload;

typedef struct queue {
    const workload *work;
    li_engine *engine;
    atomic_size_t n_run;
} queue;

static const workload workloads[] = {
    { "400 functions with a limit of 2, jobs of 5 ms", 400, 2400, 5000, 2, 0, 0.9 },
    { "a limit of 100, jobs of 5 ms", 1, 2400, 5000, 100, 0, 0.9 },
    { "a limit of 100, empty jobs", 1, MAX_JOBS, 0, 100, 0, 0.9 },
    { "a rate of 1,000,000 a second, jobs of 5 ms", 1, 2400, 5000, 0, 1000000, 0 },
};

static char names[MAX_FUNCTIONS][16];

static int32_t run_job(li_invocation *invocation, void *environment, void *user)
{
    queue *q = user;

    (void)invocation;
    (void)environment;
    if (q->work->job_us > 0)
        usleep(q->work->job_us);
    atomic_fetch_add(&q->n_run, 1);
    return LI_DONE;
}

static void set_limits(const queue *q, const char *name)
{
    const workload *work = q->work;

    if (work->limit > 0)
        check(li_function_set_option(q->engine, name, LI_OPTION_CONCURRENCY, work->limit, NULL, &err), "a limit");
    if (work->per_second > 0)
        check(li_jobs_set_rate_limit(q->engine, name, work->per_second, 1000, &err), "a rate");
}

static void open_queue(queue *q, int is_postgres, int has_limits)
{
    q->engine = open_new_queue(is_postgres);
    for (size_t i = 0; i < q->work->n_functions; i++) {
        check(li_function_add(q->engine, names[i], run_job, q, &err), "a function is not added");
        if (has_limits)
            set_limits(q, names[i]);
    }
    check(li_engine_start(q->engine, WORKERS, &err), "the workers do not start");
}

/* Returns the nanoseconds for each job. */
static double run_round(queue *q)
{
    static li_event_request requests[MAX_JOBS];
    size_t n_jobs = q->work->n_jobs;
    uint64_t began_ns;

    for (size_t i = 0; i < n_jobs; i++)
        requests[i] = (li_event_request){ sizeof requests[i], li_z(names[i % q->work->n_functions]), li_z("{}"), NULL };
    atomic_store(&q->n_run, 0);
    check(li_invoke_events(q->engine, requests, n_jobs, NULL, NULL, &err), "the jobs are refused");
    began_ns = bench_now_ns();
    while (atomic_load(&q->n_run) < n_jobs) {
        if (bench_now_ns() > began_ns + 120 * LI_SECOND_NS)
            check(LI_E_TIMEOUT, "jobs are missing after two minutes");
        usleep(200);
    }
    return (double)(bench_now_ns() - began_ns) / (double)n_jobs;
}

static void measure(const workload *work, int is_postgres)
{
    queue queues[2] = { { .work = work }, { .work = work } }; /* the second has the limits */
    bench_case times[2] = { 0 };
    int rounds = bench_rounds_or(5);
    char title[160], plain[48], limited[48];

    for (int i = 0; i < 2; i++) {
        open_queue(&queues[i], is_postgres, i);
        run_round(&queues[i]);
    }
    for (int round = 0; round < rounds; round++)
        for (int i = 0; i < 2; i++)
            times[i].ns[round] = run_round(&queues[i]);
    for (int i = 0; i < 2; i++)
        close_queue(queues[i].engine);
    snprintf(title, sizeof title, "%s: %s", is_postgres ? "PostgreSQL" : "SQLite", work->name);
    snprintf(plain, sizeof plain, "without %.0f/s", 1e9 / bench_median(&times[0], rounds));
    snprintf(limited, sizeof limited, "%.0f/s", 1e9 / bench_median(&times[1], rounds));
    if (work->target > 0)
        bench_row("J7", title, limited, plain, bench_ratio(&times[0], &times[1], rounds), -work->target);
    else
        bench_plain_row("J7", title, limited, plain, bench_ratio(&times[0], &times[1], rounds));
}

static void measure_all(int is_postgres)
{
    for (size_t i = 0; i < sizeof workloads / sizeof *workloads; i++)
        measure(&workloads[i], is_postgres);
}

int main(void)
{
    for (int i = 0; i < MAX_FUNCTIONS; i++)
        snprintf(names[i], sizeof names[i], "hook-%d", i);
    create_folder("bench_limits");
    measure_all(0);
    if (start_postgres("J7", "limits in PostgreSQL"))
        measure_all(1);
    clean_up();
    return 0;
}
