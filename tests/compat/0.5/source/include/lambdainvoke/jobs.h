/* jobs.h - open a job queue with one call. The guide job-queue.md teaches it.
 *
 * A job queue is an ordinary engine whose defaults suit background jobs instead of imitating Lambda. A job is an event,
 * and a kind of job is a function. The call changes these settings of lambdainvoke-limits(7), and li_config_set can
 * change them again. They belong to the process and are not stored.
 *
 *     async.retries          24            25 attempts in about 10 days
 *     async.backoff_ms       5000          the first wait, which then doubles
 *     async.backoff_max_ms   86400000      up to one day
 *     async.jitter_percent   20
 *     async.max_age_s        LI_UNLIMITED  no job expires
 *     async.throttle_wake    2             a job starts as soon as its limit allows it
 *     recursion.limit        0             a job may queue its own successor
 *     failed.events          1000000       failed jobs are stored, up to failed.bytes
 *     schedule.missed_once   1             a missed schedule runs once
 *     limits.timeout_max_ms  86400000      a timeout may be up to one day */
#ifndef LAMBDAINVOKE_JOBS_H
#define LAMBDAINVOKE_JOBS_H

#include <lambdainvoke/function.h>
#include <lambdainvoke/part.h>

#ifdef __cplusplus
extern "C" {
#endif

#define LI_JOBS_TIMEOUT_MS 3600000u /* the timeout of li_jobs_register: one hour */

/* Open or create a job queue. It runs nothing until you start it or drive it.
 *   engine   out: owned by the caller, li_engine_free
 *   part     li_part_sqlite() or li_part_postgres(). NULL: the jobs are in memory, or in the queue and store of options
 *   where    for SQLite a path, or a URI that begins with "sqlite:"; for PostgreSQL a URI; NULL without a part
 *   logger   gets the warnings, for example li_logger_stderr(); borrowed for the engine's life. NULL: that of options
 *   options  as for li_engine_new, for example with a virtual clock; may be NULL
 * Errors: LI_E_INVALID where does not suit the part, or both part and options give a storage; those of li_part_open and
 *         li_engine_new. Nothing is open then, and the backends of options have been freed as by li_engine_new.
 * Threads: any. Since 0.5. */
LI_API li_status li_jobs_open(li_engine **engine, const li_part *part, const char *where, const li_logger *logger,
                              const li_engine_options *options, li_error *err);

/* Register the handler of a kind of job, with the timeout LI_JOBS_TIMEOUT_MS. Call it at each start. For other settings,
 * call li_function_register instead, and set timeout_ms, whose default is Lambda's three seconds.
 *   name  1 to 64 characters of a-z, A-Z, 0-9, - and _
 *   user  passed to the handler
 * Errors: those of li_function_register. Threads: any. Since 0.5. */
LI_API li_status li_jobs_register(li_engine *engine, const char *name, li_handler handler, void *user, li_error *err);

#ifdef __cplusplus
}
#endif
#endif
