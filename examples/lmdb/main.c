/* main.c - a job queue on the LMDB backends. Jobs that one run sends are still there for the next run.
 *
 *     lmdb FOLDER send JSON    queues a job
 *     lmdb FOLDER work         runs the jobs that are due, and exits */
#include <stdio.h>
#include <string.h>

#include "backends.h"

enum { MAX_BYTES = 256 << 20 };

static int32_t print_job(li_invocation *invocation, void *environment, void *user)
{
    size_t len;
    const char *payload = li_invocation_get_payload(invocation, &len);

    (void)environment;
    (void)user;
    printf("job %.*s\n", (int)len, payload);
    return LI_DONE;
}

static li_status open_engine(const char *folder, li_engine **engine, li_error *err)
{
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    char path[4096];
    li_status status;

    snprintf(path, sizeof path, "%s/queue", folder);
    status = lmdb_queue_new(path, MAX_BYTES, &options.queue);
    if (status != LI_OK)
        return status;
    snprintf(path, sizeof path, "%s/store", folder);
    status = lmdb_store_new(path, MAX_BYTES, &options.store);
    if (status != LI_OK) {
        options.queue.ops->free(options.queue.self);
        return status;
    }
    return li_jobs_open(engine, NULL, NULL, li_logger_stderr(), &options, err);
}

int main(int argc, char **argv)
{
    int is_send = argc == 4 && strcmp(argv[2], "send") == 0;
    int is_work = argc == 3 && strcmp(argv[2], "work") == 0;
    li_error err = LI_ERROR_INIT;
    li_engine *engine = NULL;
    li_status status;

    if (!is_send && !is_work) {
        fprintf(stderr, "usage: lmdb FOLDER send JSON\n       lmdb FOLDER work\n");
        return 2;
    }
    status = open_engine(argv[1], &engine, &err);
    if (status == LI_OK)
        status = li_jobs_register(engine, "print", print_job, NULL, &err);
    if (status == LI_OK && is_send)
        status = li_invoke_event(engine, "print", LI_Z, argv[3], LI_Z, NULL, NULL, &err);
    if (status == LI_OK && is_work)
        status = li_engine_run_until_idle(engine, NULL);
    if (status != LI_OK)
        fprintf(stderr, "%s\n", err.text[0] ? err.text : li_strerror(status));
    li_engine_free(engine);
    return status == LI_OK ? 0 : 1;
}
