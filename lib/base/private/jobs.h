/* jobs.h - the private exports of `lambdainvoke jobs` and of the other tools that work on a storage. */
#ifndef LII_BASE_PRIVATE_JOBS_H
#define LII_BASE_PRIVATE_JOBS_H

#include <lambdainvoke/engine.h>
#include <lambdainvoke/queue.h>
#include <lambdainvoke/store.h>

/* The control socket of a queue in FILE is FILE-control. control/request.c describes its requests. */
#define LII_CONTROL_SUFFIX "-control"
enum { LII_CONTROL_MAX_REQUEST = 4096 };

/* Serve it until the engine is freed. file is absolute, and the engine has locked it. Errors: see li_sqlite_control_listen. */
LI_API li_status li_private_control_listen(li_engine *engine, const char *file, li_error *err);
/* Carry out a request, and replace the buffer's content with one line of JSON, also for a request that fails.
 * Errors: LI_E_NOMEM, and the request may have taken effect. */
struct lii_buf;
LI_API li_status li_private_control_call(li_engine *engine, const char *request, size_t len, struct lii_buf *response);

/* li_jobs_retry_all in steps, for a queue that is reached through such requests (control/retry.c). */
typedef struct lii_retry_run lii_retry_run;
typedef struct lii_retry_client {
    /* Sets the response only on success. It must live until the next call. */
    li_status (*send)(void *sender, li_slice request, li_slice *response, li_error *err);
    void *sender;
    const li_allocator *allocator;
} lii_retry_client;
/* Collects these jobs. Without IDs, it collects the failed jobs of the function, or of all if that is NULL. Free *run also after an error. */
LI_API li_status li_private_retry_begin(const lii_retry_client *client, const char *function, const li_id *ids,
                                        size_t n_ids, lii_retry_run **run, li_error *err);
LI_API size_t li_private_retry_count(const lii_retry_run *run); /* the number of collected jobs */
/* is_last_in_key: the job has an order key, and has been queued behind the other jobs with that key. */
struct li_retried_job;
typedef void (*lii_retry_visitor)(void *user, const struct li_retried_job *job, int is_last_in_key);
/* Retries the next batch. Repeat it until it sets *is_done or fails. */
LI_API li_status li_private_retry_step(lii_retry_run *run, lii_retry_visitor each, void *user, int *is_done,
                                       li_error *err);
LI_API void li_private_retry_free(lii_retry_run *run);

/* liblambdainvoke-sqlite: as li_sqlite_open, for a short time. A process that opens the file meanwhile waits for it. */
LI_API li_status li_private_sqlite_visit(const char *path, li_queue *queue, li_store *store, li_error *err);
/* liblambdainvoke-postgres: as li_part_open, but it neither creates nor upgrades the tables. */
LI_API li_status li_private_postgres_visit(const char *uri, li_queue *queue, li_store *store, li_error *err);

/* Call visit with each row of these tables, whose names are separated by commas. The database is not changed, and its
 * schema is not upgraded. *schema receives the schema's version, or 0 if there are no tables that can be read. */
typedef li_status (*li_private_row_visitor)(void *user, const char *table, const char *key, const char *value);
LI_API li_status li_private_postgres_peek(const char *uri, const char *tables, li_private_row_visitor visit, void *user,
                                          uint32_t *schema, li_error *err);

#endif
