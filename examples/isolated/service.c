/* service.c - a job service whose function "risky" runs in child processes. A job that crashes, hangs or exceeds its
 * memory fails alone, and the other jobs go on. It needs Linux.
 *
 *     isolated jobs.db '"good"' '"crash"' '"hang"' '"leak"'
 *
 * The first argument is a SQLite file or a PostgreSQL URI, and each further one is queued as a job. The service runs
 * until SIGTERM or Ctrl-C. */
#include <lambdainvoke/lambdainvoke.h>
#include <lambdainvoke/postgres.h>
#include <lambdainvoke/process.h>
#include <lambdainvoke/sqlite.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "risky.h"

enum { WORKERS = 8 };

/* Each child is this program again. It has the handler, but neither the queue nor the function's settings. */
static int run_child(const char *function)
{
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    li_error err = LI_ERROR_INIT;
    li_engine *engine = NULL;
    int status = 1;

    options.logger = li_worker_logger();
    if (li_engine_new(&engine, &options, &err) == LI_OK &&
        li_function_add(engine, function, risky, NULL, &err) == LI_OK)
        status = li_worker_main(engine, function, LI_Z);
    else
        fprintf(stderr, "%s\n", err.text);
    li_engine_free(engine);
    return status;
}

static li_status add_isolated_function(li_engine *jobs, const li_executor *children, li_error *err)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;
    li_status status;

    spec.name = li_z("risky");
    spec.executor = children;
    spec.timeout_ms = 5000; /* a hung job holds a worker for this long */
    spec.memory_mb = 256;   /* of each child */
    status = li_function_register(jobs, &spec, NULL, err);
    if (status != LI_OK)
        return status;
    return li_function_set_option(jobs, "risky", LI_OPTION_RETRIES, 2, NULL, err);
}

int main(int argc, char **argv)
{
    /* After a deployment, argv[0] may name another version. The library appends the function's name. */
    const char *const command[] = { "/proc/self/exe", "--child", NULL };
    li_error err = LI_ERROR_INIT;
    li_processes *processes = NULL;
    li_executor children = { NULL, NULL };
    li_engine *jobs = NULL;
    const li_part *storage;
    li_status status;

    if (argc == 3 && strcmp(argv[1], "--child") == 0)
        return run_child(argv[2]);
    if (argc < 2) {
        fprintf(stderr, "usage: %s FILE|postgresql://URI [PAYLOAD...]\n", argv[0]);
        return 2;
    }

    storage = strstr(argv[1], "://") ? li_part_postgres() : li_part_sqlite();
    status = li_processes_new(&processes, &err);
    if (status == LI_OK)
        status = li_workers_new(processes, command, &children, &err);
    if (status == LI_OK)
        status = li_jobs_open(&jobs, storage, argv[1], li_logger_stderr(), NULL, &err);
    if (status == LI_OK)
        status = add_isolated_function(jobs, &children, &err);
    for (int i = 2; i < argc && status == LI_OK; i++)
        status = li_invoke_event(jobs, "risky", LI_Z, argv[i], LI_Z, NULL, NULL, &err);
    if (status == LI_OK)
        status = li_engine_serve(jobs, WORKERS, 0, &err);

    if (status != LI_OK)
        fprintf(stderr, "%s\n", err.text);
    if (status == LI_E_TIMEOUT)
        _Exit(1); /* the children end with this process, and their jobs run again */
    li_engine_free(jobs);
    li_workers_free(&children);
    li_processes_free(processes);
    return status != LI_OK;
}
