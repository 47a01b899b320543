/* bench_stored.c - what it costs that a source event or a stream's record is stored before its call returns. The baseline
 * is a send to the same SQLite file, with the default settings. Nothing runs, so each call is one row and its commit.
 *
 * BENCH_ROUNDS rounds, BENCH_DIR is where the file goes. */
#include <pthread.h>
#include <string.h>
#include <unistd.h>

#include <lambdainvoke/lambdainvoke.h>
#include <lambdainvoke/sqlite.h>

#include "bench.h"

enum { THREADS_MOST = 16, CALLS_PER_THREAD = 300 };

static li_engine *engine;
static li_local_stream *clicks;
static li_error err = LI_ERROR_INIT;
static const char upload[] = "{\"bucket\":\"uploads\",\"key\":\"cat.jpg\"}";

static void must(li_status status, const char *what)
{
    if (status == LI_OK)
        return;
    fprintf(stderr, "bench_stored: %s: %s %s\n", what, li_strerror(status), err.text);
    exit(1);
}

static li_status send_event(void)
{
    return li_invoke_event(engine, "job", LI_Z, upload, LI_Z, NULL, NULL, NULL);
}

static li_status report_upload(void)
{
    return li_trigger_occur(engine, "s3", LI_Z, upload, LI_Z, NULL, NULL);
}

static li_status put_record(void)
{
    return li_local_stream_put(clicks, "key", LI_Z, upload, strlen(upload), NULL);
}

typedef struct load {
    const char *name;
    li_status (*call)(void);
} load;

static void *make_calls(void *user)
{
    const load *l = user;

    for (int i = 0; i < CALLS_PER_THREAD; i++)
        must(l->call(), l->name);
    return NULL;
}

static void run_threads(void *user, size_t n_calls)
{
    size_t n_threads = n_calls / CALLS_PER_THREAD;
    pthread_t threads[THREADS_MOST];

    for (size_t i = 0; i < n_threads; i++)
        must(pthread_create(&threads[i], NULL, make_calls, user) == 0 ? LI_OK : LI_E_NOMEM, "a thread");
    for (size_t i = 0; i < n_threads; i++)
        pthread_join(threads[i], NULL);
}

static void measure(size_t n_threads)
{
    enum { N_LOADS = 3 };
    static load loads[N_LOADS] = { { "send", send_event }, { "occur", report_upload }, { "put", put_record } };
    bench_case cases[N_LOADS];
    int rounds;

    for (size_t i = 0; i < N_LOADS; i++)
        cases[i] = (bench_case){
            .run = run_threads, .arg = &loads[i], .n = n_threads * CALLS_PER_THREAD, .clock = BENCH_WALL
        };
    rounds = bench_run(cases, N_LOADS);
    for (size_t i = 1; i < N_LOADS; i++) {
        char what[80], ours[40], against[40];

        snprintf(what, sizeof what, "time of a stored %s, %zu at once", loads[i].name, n_threads);
        snprintf(ours, sizeof ours, "%.1f us", bench_median(&cases[i], rounds) / 1e3);
        snprintf(against, sizeof against, "a stored send %.1f us", bench_median(&cases[0], rounds) / 1e3);
        bench_plain_row("", what, ours, against, bench_ratio(&cases[i], &cases[0], rounds));
    }
}

static int32_t do_nothing(li_invocation *invocation, void *environment, void *user)
{
    (void)invocation;
    (void)environment;
    (void)user;
    return LI_DONE;
}

int main(void)
{
    li_local_stream_options stream = LI_LOCAL_STREAM_OPTIONS_INIT;
    const char *parent = getenv("BENCH_DIR");
    char folder[300], path[340];

    snprintf(folder, sizeof folder, "%.250s/bench-stored-XXXXXX", parent ? parent : ".");
    must(mkdtemp(folder) ? LI_OK : LI_E_IO, folder);
    snprintf(path, sizeof path, "%s/jobs.db", folder);
    stream.name = li_z("clicks");
    must(li_jobs_open(&engine, li_part_sqlite(), path, NULL, NULL, &err), path);
    must(li_function_add(engine, "job", do_nothing, NULL, &err), "the function");
    must(li_function_on_upload(engine, "job", "uploads", &err), "the trigger");
    must(li_local_stream_new(engine, &stream, &clicks, &err), "the stream");
    measure(1);
    measure(THREADS_MOST);
    li_engine_free(engine);
    unlink(path);
    snprintf(path, sizeof path, "%s/jobs.db-lock", folder);
    unlink(path);
    rmdir(folder);
    return 0;
}
