/* runtime.h - the private exports for the processes of runtimes: their limit, their logs and their shutdown. */
#ifndef LII_BASE_PRIVATE_RUNTIME_H
#define LII_BASE_PRIVATE_RUNTIME_H

#include <lambdainvoke/function.h>
#include <lambdainvoke/invocation.h>
#include <lambdainvoke/log.h>

/* Limits the execution environments of the executor with this self to max processes, which must not be 0. Call it once,
 * before any function of the executor runs. capacity reads from the attributes of a function on Managed Instances how
 * many environments share a process. It is called under the engine's lock.
 * Errors: LI_E_CONFLICT there is a limit already; LI_E_NOMEM. */
LI_API li_status li_private_limit_processes(li_engine *engine, const void *executor, uint32_t max,
                                            uint32_t (*capacity)(const char *attributes, size_t len));

/* Where the output of an execution environment is logged. It is a copy, so it may outlive the environment. */
typedef struct li_private_log_stream {
    int32_t level; /* the ApplicationLogLevel; 0 with the text format */
    char function[75];
    char group[513];
    char name[136];
} li_private_log_stream;

/* Describe the log stream of the environment that is being initialized. Errors: LI_E_NOMEM. */
LI_API li_status li_private_log_stream_read(li_init *init, li_private_log_stream *stream);
/* Log output that belongs to no invocation, to the logger and to the engine's history. Either may be NULL. */
LI_API void li_private_log_stream_write(const li_private_log_stream *stream, const li_logger *logger, li_engine *engine,
                                        const char *request_id, li_slice text);

/* As li_invocation_each_variable, for the execution environment that is being initialized. */
LI_API void li_private_init_each_variable(li_init *init, li_variable_visitor each, void *user);

struct li_runtime;
struct li_runtimes;

/* Call on_idle with 1 when the runtime and all its extensions wait for an event and there is none, and with 0 before
 * they get the next invocation. It is not called for a shutdown. It runs under the lock of the runtimes, so it must not
 * call the library. Call this inside the start callback, and not for Managed Instances. */
LI_API void li_private_runtime_watch_idle(struct li_runtime *runtime, void (*on_idle)(void *user, int is_idle),
                                          void *user);
/* Log what processes print after their stop callback, which is otherwise discarded because they may outlive the engine.
 * logger must outlive all runtimes. engine gets the output in its history, so call this again with NULL before you free
 * it. */
LI_API void li_private_runtimes_log_shutdown(struct li_runtimes *runtimes, const li_logger *logger, li_engine *engine);
/* Returns 1 if the execution environment has ended, and the process that was started for it has not exited yet. */
LI_API int li_private_runtime_is_stopping(struct li_runtime *runtime);

#endif
