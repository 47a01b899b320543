/* bench_retry.c - the processor time of a retry through the engine (P6). A backlog of jobs that each fail once is compared
 * with one whose jobs succeed at once. The engine has the defaults of a job queue, and a virtual clock. */
#include "bench.h"

#include <unistd.h>

#include <lambdainvoke/lambdainvoke.h>
#include <lambdainvoke/sqlite.h>

enum { JOBS = 200000, BATCH = 250 };

typedef struct backlog {
    const char *path;    /* NULL: in memory */
    uint32_t n_failures; /* of each job */
    size_t n_done;
} backlog;

static li_error err = LI_ERROR_INIT;

static void must(li_status status)
{
    if (status == LI_OK)
        return;
    fprintf(stderr, "bench_retry: %s: %s\n", li_strerror(status), err.text);
    exit(1);
}

static int32_t run_job(li_invocation *invocation, void *environment, void *user)
{
    backlog *b = user;

    (void)environment;
    if (li_invocation_get_attempt(invocation) <= b->n_failures)
        return LI_FAILED;
    b->n_done++;
    return LI_DONE;
}

static void remove_queue(const char *path)
{
    static const char *const suffixes[] = { "", "-wal", "-shm", "-lock" };
    char name[600];

    for (size_t i = 0; i < sizeof suffixes / sizeof suffixes[0]; i++) {
        snprintf(name, sizeof name, "%s%s", path, suffixes[i]);
        unlink(name);
    }
}

static void run_backlog(void *user, size_t n)
{
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    li_event_request batch[BATCH];
    backlog *b = user;
    li_engine *engine;

    b->n_done = 0;
    must(li_clock_virtual_new(NULL, NULL, &options.clock));
    must(li_jobs_open(&engine, b->path ? li_part_sqlite() : NULL, b->path, NULL, &options, &err));
    must(li_jobs_register(engine, "job", run_job, b, &err));
    for (size_t i = 0; i < BATCH; i++)
        batch[i] = (li_event_request){ sizeof batch[i], li_z("job"), li_z("{\"order\":1}"), NULL };
    for (size_t i = 0; i < n; i += BATCH)
        must(li_invoke_events(engine, batch, BATCH, NULL, NULL, &err));
    must(li_clock_advance(options.clock, LI_HOUR_NS, NULL));
    must(b->n_done == n ? LI_OK : LI_E_STATE);
    must(li_engine_free(engine));
    li_clock_free(options.clock);
    if (b->path)
        remove_queue(b->path);
}

static void compare(const char *title, const char *path)
{
    backlog plain = { path, 0, 0 };
    backlog retried = { path, 1, 0 };
    bench_case cases[] = { { .run = run_backlog, .arg = &plain, .n = JOBS },
                           { .run = run_backlog, .arg = &retried, .n = JOBS } };
    int rounds = bench_run_rounds(cases, 2, bench_rounds_or(3));
    char baseline[64], ours[64];

    snprintf(baseline, sizeof baseline, "a job without a retry %.1f us", bench_median(&cases[0], rounds) / 1000);
    snprintf(ours, sizeof ours, "%.1f us", bench_median(&cases[1], rounds) / 1000);
    bench_plain_row("P6", title, ours, baseline, bench_ratio(&cases[1], &cases[0], rounds));
}

int main(void)
{
    const char *parent = getenv("BENCH_DIR");
    char folder[400], path[500];

    snprintf(folder, sizeof folder, "%s/li-retry-XXXXXX", parent ? parent : "/tmp");
    must(mkdtemp(folder) ? LI_OK : LI_E_IO);
    snprintf(path, sizeof path, "%s/jobs.db", folder);
    compare("a job with one retry, in memory", NULL);
    compare("a job with one retry, in SQLite", path);
    return rmdir(folder) != 0;
}
