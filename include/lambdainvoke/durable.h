/* durable.h - write durable functions, which checkpoint their steps, suspend for up to a year, and resume after a
 * crash.
 *
 * Call li_durable_add once for the engine. A function is durable if it is registered with the flag LI_FUNCTION_DURABLE.
 * Its attributes may contain a DurableConfig, in the form of the Lambda API.
 *
 * A durable execution is one run of such a function from start to end, and may span many invocations. Each invocation
 * runs the handler from the beginning, and operations that have already completed return their recorded results.
 * Between invocations, an execution occupies no thread and no execution environment. Executions survive a restart if
 * the engine's store and queue are persistent. Engines that share a PostgreSQL database also share their executions,
 * and any of them may run the next invocation. */
#ifndef LAMBDAINVOKE_DURABLE_H
#define LAMBDAINVOKE_DURABLE_H

#include <lambdainvoke/function.h>
#include <lambdainvoke/invocation.h>
#include <lambdainvoke/retry.h>

#ifdef __cplusplus
extern "C" {
#endif

/* Enable durable functions for an engine. Call it once, before the engine's first step or li_engine_start. Stored
 * executions then resume.
 * Errors: LI_E_INVALID engine is NULL; LI_E_NOMEM; errors of the store. Threads: any. */
LI_API li_status li_durable_add(li_engine *engine, li_error *err);

/* ---- inside a handler
 *
 * The operations below return LI_DONE if they have completed, in this invocation or an earlier one. They return
 * LI_PENDING if they have not. The handler then returns LI_PENDING once it has nothing else to do, and is invoked again
 * when an operation completes. They return LI_FAILED after a permanent failure. If the handler then returns LI_FAILED,
 * the execution ends with that error.
 *
 * Operations are identified by the order of the calls. A handler must therefore be deterministic: it makes the same
 * calls in every invocation, regardless of the time or of random numbers. A call that differs from the history fails.
 *
 * A result may contain any bytes, and is valid until the invocation ends. result may be NULL. Threads: the
 * handler's. */
typedef struct li_durable li_durable;

/* Get the durable context of an invocation, or NULL if the function is not durable. The functions below fail for
 * NULL. */
LI_API li_durable *li_durable_of(li_invocation *invocation);

/* The body of a step or a child context. It calls li_durable_give and returns LI_DONE, or calls li_durable_fail and
 * returns LI_FAILED. */
typedef int32_t (*li_durable_work)(li_durable *durable, void *user);

/* Set the result or the error of a step or child context. Both are copied, and the last call takes precedence. Errors:
 * LI_E_NOMEM. */
LI_API li_status li_durable_give(li_durable *durable, const char *data, size_t len);
LI_API li_status li_durable_fail(li_durable *durable, const char *error_type, const char *message);

/* Get the error of the operation that has last returned LI_FAILED, in the form of li_durable_info.error. It is valid until
 * the next operation, and may be empty after a timeout. */
LI_API const char *li_durable_get_error(const li_durable *durable, size_t *len);

/* Get the number of the current attempt of a step, starting at 1. */
LI_API uint32_t li_durable_get_attempt(const li_durable *durable);

/* Run a step and checkpoint its result. The result is stored when this returns. After a crash before that, the step
 * runs again. After a failed checkpoint, it runs again when the store works. */
LI_API int32_t li_durable_step(li_durable *durable, const char *name, li_durable_work work, void *user,
                               li_slice *result);

/* Set the retry strategy for the following steps of this invocation. The policy is called as for a failed event, with
 * LI_FAULT_FUNCTION, and its delays are rounded up to seconds. Both arguments are borrowed until the invocation ends.
 * If policy is NULL, steps are not retried. */
LI_API void li_durable_set_retry(li_durable *durable, const li_retry_policy *policy, const li_retry_limits *limits);

/* Suspend the execution for 1 second to 366 days. The duration is rounded up to seconds. */
LI_API int32_t li_durable_wait(li_durable *durable, const char *name, uint64_t duration_ns);

/* The options of a callback, which an outside system completes with li_durable_answer or through the Lambda API. */
typedef struct li_durable_callback_options {
    size_t size;
    uint64_t timeout_s;   /* TimeoutSeconds; 0: no timeout */
    uint64_t heartbeat_s; /* HeartbeatTimeoutSeconds; 0: no timeout */
    /* called in every invocation in which the callback is open; may be NULL */
    void (*created)(void *user, const char *callback_id);
    void *user;
} li_durable_callback_options;
#define LI_DURABLE_CALLBACK_OPTIONS_INIT { sizeof(li_durable_callback_options), 0u, 0u, NULL, NULL }
LI_API li_status li_durable_callback_options_init(li_durable_callback_options *options, size_t size);

/* Create a callback, and suspend the execution until the callback is completed or times out. */
LI_API int32_t li_durable_callback(li_durable *durable, const char *name, const li_durable_callback_options *options,
                                   li_slice *result);

/* Invoke another function (a chained invoke), and suspend the execution until it has responded. function is NAME or
 * NAME:QUALIFIER, and may be durable too. payload is JSON, and {NULL, 0} means {}. */
LI_API int32_t li_durable_invoke(li_durable *durable, const char *name, const char *function, li_slice payload,
                                 li_slice *result);

/* Get the TenantId of the chained invoke that caused an invocation, or "" if it has none, and return its length. A
 * runtime process receives it as Lambda-Runtime-Aws-Tenant-Id. Tenants share execution environments unless the function
 * has LI_FUNCTION_PER_TENANT.
 * Threads: any. Spec: DUR-83. */
enum { LI_DURABLE_TENANT_SIZE = 257 };
LI_API size_t li_durable_get_tenant(const li_invocation *invocation, char tenant[LI_DURABLE_TENANT_SIZE]);

/* Run several operations in a child context. work uses the child context and returns in the same way as a handler. Once
 * the child has completed, only its result is replayed. For parallel branches, call this once for each, and return
 * LI_PENDING if any of the calls did. */
LI_API int32_t li_durable_child(li_durable *durable, const char *name, li_durable_work work, void *user,
                                li_slice *result);

/* ---- managing executions */

#define LI_DURABLE_STATUS_MAP(X)                  \
    X(LI_DURABLE_RUNNING, 1, "RUNNING")           \
    X(LI_DURABLE_SUCCEEDED, 2, "SUCCEEDED")       \
    X(LI_DURABLE_FAILED, 3, "FAILED")             \
    X(LI_DURABLE_TIMED_OUT, 4, "TIMED_OUT")       \
    X(LI_DURABLE_STOPPED, 5, "STOPPED")           \
    X(LI_DURABLE_PAUSING, 6, "PAUSING")           \
    X(LI_DURABLE_PAUSED, 7, "PAUSED")
#define LI_DURABLE_ENUM(name, value, text) name = (value),
enum { LI_DURABLE_STATUS_MAP(LI_DURABLE_ENUM) LI_DURABLE_STATUS_END_ };
/* Get AWS's name of a status, or "" for an unknown value. Threads: any; pure. */
LI_API const char *li_durable_status_name(int32_t status);

enum { LI_DURABLE_ARN_SIZE = 400 };

/* A description of an execution. It is valid only during the callback that receives it. */
typedef struct li_durable_info {
    size_t size;
    li_slice arn; /* DurableExecutionArn. It ends in NUL, as do name, function and version */
    li_slice name;
    li_slice function;
    li_slice version;  /* "$LATEST" or digits */
    li_slice input;    /* InputPayload. Lists leave out input, result and error */
    li_slice result;   /* Result, if the execution succeeded */
    li_slice error;    /* {"ErrorType":…,"ErrorMessage":…} */
    uint64_t start_ms; /* StartTimestamp, in Unix milliseconds of the engine's clock */
    uint64_t end_ms;   /* EndTimestamp; 0: the execution has not ended */
    uint64_t timeout_s;
    uint64_t retention_days;
    int32_t status;      /* LI_DURABLE_* */
    uint32_t flags;      /* LI_DURABLE_TIMEOUT_RUNS: the timeout continues during the pause */
    uint64_t expires_ms; /* when the execution times out, allowing for pauses; 0 after its end, and in lists */
    uint64_t pause_ms;   /* when the pause was requested; 0 if it is not paused, and in lists */
    li_slice pause_reason;
    li_slice trace; /* the X-Amzn-Trace-Id of the start; empty if it had none, and in lists */
} li_durable_info;
typedef void (*li_durable_told)(void *user, const li_durable_info *info);

typedef struct li_durable_options {
    size_t size;
    li_slice qualifier; /* version, alias or "$LATEST"; {NULL, 0}: $LATEST */
    li_slice name;      /* DurableExecutionName, 1 to 64 of [a-zA-Z0-9-_], which makes the start idempotent; optional */
    li_slice trace;     /* X-Amzn-Trace-Id */
    li_durable_told ended; /* called once when the execution ends, from any thread and possibly at once; may be NULL */
    void *user;
    /* if the execution runs longer, ended is called with LI_DURABLE_RUNNING and an error; 0: no limit */
    uint64_t patience_ms;
    li_slice tenant;         /* TenantId, at most 256 bytes, for li_durable_get_tenant; optional */
    li_slice client_context; /* ClientContext, JSON that every invocation receives; optional */
} li_durable_options;
#define LI_DURABLE_OPTIONS_INIT { sizeof(li_durable_options), { NULL, 0 }, { NULL, 0 }, { NULL, 0 }, NULL, NULL, 0, { NULL, 0 }, { NULL, 0 } }
LI_API li_status li_durable_options_init(li_durable_options *options, size_t size);

/* Start an execution. When this returns, the execution has been accepted in the same way as an asynchronous event.
 *   name, payload  as for li_invoke_event
 *   arn            receives the ARN of the execution; may be NULL
 * Errors: those of li_invoke_event; LI_E_VALIDATION the execution name is invalid; LI_E_CONFLICT an execution of that
 *         name exists with another payload or version, and arn receives its ARN; LI_E_INVALID the function is not
 *         durable. After an error, nothing has started and ended is not called.
 * Threads: any. Spec: DUR-3 to 7. */
LI_API li_status li_durable_start(li_engine *engine, const char *name, size_t name_len, const char *payload,
                                  size_t payload_len, const li_durable_options *options, char arn[LI_DURABLE_ARN_SIZE],
                                  li_error *err);

/* Describe the execution with this ARN (GetDurableExecution). Errors: LI_E_NOT_FOUND; errors of the store. Threads:
 * any. */
LI_API li_status li_durable_get(li_engine *engine, const char *arn, size_t arn_len, li_durable_told told, void *user,
                                li_error *err);

/* List all executions, or those of one function. The newest comes first, unless is_oldest_first is set. Threads:
 * any. */
LI_API li_status li_durable_each(li_engine *engine, const char *function, size_t function_len, int32_t is_oldest_first,
                                 li_durable_told told, void *user, li_error *err);

/* Stop an execution (StopDurableExecution). error has the form of li_durable_info.error, and may be empty. An execution
 * that has ended is not changed.
 * Errors: LI_E_NOT_FOUND; LI_E_JSON. Threads: any. Spec: DUR-94. */
LI_API li_status li_durable_stop(li_engine *engine, const char *arn, size_t arn_len, li_slice error, li_error *err);

/* The options for pausing and resuming an execution. */
enum { LI_DURABLE_TIMEOUT_RUNS = 1 };
typedef struct li_durable_pause_options {
    size_t size;
    li_slice reason;       /* recorded in the history, at most 1024 bytes; optional */
    li_slice client_token; /* ClientToken: repeating the call within 15 minutes succeeds and has no effect; optional */
    /* LI_DURABLE_TIMEOUT_RUNS: the timeout continues; otherwise the pause extends it, to at most 366 days in all */
    uint32_t flags;
    uint32_t reserved; /* 0 */
} li_durable_pause_options;
#define LI_DURABLE_PAUSE_OPTIONS_INIT { sizeof(li_durable_pause_options), { NULL, 0 }, { NULL, 0 }, 0, 0 }
LI_API li_status li_durable_pause_options_init(li_durable_pause_options *options, size_t size);

/* Pause an execution (PauseDurableExecution). Its function is not invoked, but its timers and callbacks continue. A
 * running invocation ends at its next checkpoint, whose updates are stored.
 *   options  may be NULL
 * Errors: LI_E_NOT_FOUND; LI_E_STATE the execution is already paused or has ended; LI_E_VALIDATION a text is too long;
 *         errors of the store.
 * Threads: any. Spec: DUR-95. */
LI_API li_status li_durable_pause(li_engine *engine, const char *arn, size_t arn_len,
                                  const li_durable_pause_options *options, li_error *err);

/* Resume a paused execution. The function is invoked again if the pause interrupted an invocation, or if an operation
 * completed during it.
 *   options  may be NULL; its flags must be 0
 * Errors: those of li_durable_pause; LI_E_STATE the execution is not paused. Threads: any. Spec: DUR-95. */
LI_API li_status li_durable_resume(li_engine *engine, const char *arn, size_t arn_len,
                                   const li_durable_pause_options *options, li_error *err);

/* Delete an execution that has ended, before its retention period is over.
 * Errors: LI_E_NOT_FOUND; LI_E_STATE the execution has not ended, or its result is still being delivered; errors of the
 *         store. Threads: any. Spec: DUR-96. */
LI_API li_status li_durable_remove(li_engine *engine, const char *arn, size_t arn_len, li_error *err);

/* The metrics of all executions since the engine was created. The engine's metrics sink also receives each sample under
 * its CloudWatch name: DurableExecutionStarted, …Succeeded, …Failed, …TimedOut, …Stopped, …Duration, …Operations and
 * …StorageWrittenBytes. */
typedef struct li_durable_metrics {
    size_t size;
    uint64_t started;
    uint64_t succeeded;
    uint64_t failed;
    uint64_t timed_out;
    uint64_t stopped;
    uint64_t duration_ms; /* the total duration of ended executions, excluding pauses */
    uint64_t operations;
    uint64_t written_bytes;
    /* gauge: ApproximateRunningDurableExecutions; 0 until the engine's first step has read the store */
    uint64_t running;
    uint64_t paused; /* gauge */
} li_durable_metrics;
#define LI_DURABLE_METRICS_INIT { sizeof(li_durable_metrics), 0, 0, 0, 0, 0, 0, 0, 0, 0, 0 }
LI_API li_status li_durable_metrics_init(li_durable_metrics *metrics, size_t size);
/* Read the metrics. Errors: LI_E_MISUSE li_durable_add was not called. Threads: any. Spec: DUR-115. */
LI_API li_status li_durable_metrics_get(li_engine *engine, li_durable_metrics *metrics);

/* ---- jobs, which stop many executions of a function (DUR-97) */

#define LI_DURABLE_JOB_STATUS_MAP(X)                     \
    X(LI_DURABLE_JOB_IN_PROGRESS, 1, "IN_PROGRESS")      \
    X(LI_DURABLE_JOB_CANCELLING, 2, "CANCELLING")        \
    X(LI_DURABLE_JOB_CANCELLED, 3, "CANCELLED")          \
    X(LI_DURABLE_JOB_COMPLETED, 4, "COMPLETED")          \
    X(LI_DURABLE_JOB_FAILED, 5, "FAILED")                \
    X(LI_DURABLE_JOB_TIMED_OUT, 6, "TIMED_OUT")
enum { LI_DURABLE_JOB_STATUS_MAP(LI_DURABLE_ENUM) LI_DURABLE_JOB_STATUS_END_ };
/* Get AWS's name of a job status, or "" for an unknown value. Threads: any; pure. */
LI_API const char *li_durable_job_status_name(int32_t status);

/* The flags select which executions a job stops. With DRY_RUN, the job only counts them. */
enum { LI_DURABLE_JOB_RUNNING = 1, LI_DURABLE_JOB_PAUSED = 2, LI_DURABLE_JOB_DRY_RUN = 4 };

/* A job, as requested or as described. The texts of a description are valid only during the callback. */
typedef struct li_durable_job {
    size_t size;
    li_slice function;
    li_slice version;           /* "$LATEST" or digits; {NULL, 0}: all */
    li_slice reason;            /* 1024 bytes at most */
    uint64_t started_before_ms; /* 0: now */
    li_slice id;                /* output only, like the following members except flags */
    uint64_t start_ms;
    uint64_t end_ms;  /* 0: the job has not ended */
    uint64_t n_found; /* the number of executions that the job selected */
    uint64_t n_stopped;
    uint32_t flags; /* LI_DURABLE_JOB_RUNNING | … */
    int32_t status; /* LI_DURABLE_JOB_IN_PROGRESS, … */
} li_durable_job;
#define LI_DURABLE_JOB_INIT { sizeof(li_durable_job), { NULL, 0 }, { NULL, 0 }, { NULL, 0 }, 0, { NULL, 0 }, 0, 0, 0, 0, LI_DURABLE_JOB_RUNNING, 0 }
LI_API li_status li_durable_job_init(li_durable_job *job, size_t size);
typedef void (*li_durable_job_told)(void *user, const li_durable_job *job);

/* Start a job (StopDurableExecutionsByFunction). The executions are selected now, and stopped during the engine's next
 * steps. The job is listed for 90 days after it ends.
 *   told  called once with the job, before this returns; may be NULL
 * Errors: LI_E_NOT_FOUND the function or version does not exist; LI_E_INVALID the function is not durable, the version
 *         is an alias, flags selects no status, or started_before_ms is more than 15 minutes in the future;
 *         LI_E_VALIDATION the reason is too long; LI_E_CONFLICT another job is running for these executions; LI_E_FULL
 *         five jobs are already running; errors of the store.
 * Threads: any. Spec: DUR-97. */
LI_API li_status li_durable_stop_all(li_engine *engine, const li_durable_job *wanted, li_durable_job_told told,
                                     void *user, li_error *err);

/* List all jobs, or those of one function, newest first. function is a plain name. Threads: any. */
LI_API li_status li_durable_job_each(li_engine *engine, const char *function, size_t function_len,
                                     li_durable_job_told told, void *user, li_error *err);

/* Cancel a job. The executions that it has already stopped remain stopped. told is called as by li_durable_stop_all.
 * Errors: LI_E_NOT_FOUND; LI_E_STATE the job has already finished; errors of the store. Threads: any. */
LI_API li_status li_durable_job_cancel(li_engine *engine, const char *job_id, size_t job_id_len,
                                       li_durable_job_told told, void *user, li_error *err);

/* Complete a callback with a success or a failure, or send a heartbeat for it.
 *   data  the result, which may be any text; or the error, in the form of li_durable_info.error
 * Errors: LI_E_STATE the callback is already closed; LI_E_INVALID the callback does not exist; LI_E_JSON. Threads: any.
 *         Spec: DUR-71 to 75. */
enum { LI_DURABLE_SUCCEED = 1, LI_DURABLE_FAIL = 2, LI_DURABLE_HEARTBEAT = 3 };
LI_API li_status li_durable_answer(li_engine *engine, const char *callback_id, size_t callback_id_len, int32_t what,
                                   const char *data, size_t len, li_error *err);

/* The types of history events, with AWS's names. */
#define LI_DURABLE_EVENT_MAP(X)                                \
    X(LI_DURABLE_EXECUTION_STARTED, 1, "ExecutionStarted")     \
    X(LI_DURABLE_EXECUTION_SUCCEEDED, 2, "ExecutionSucceeded") \
    X(LI_DURABLE_EXECUTION_FAILED, 3, "ExecutionFailed")       \
    X(LI_DURABLE_EXECUTION_TIMED_OUT, 4, "ExecutionTimedOut")  \
    X(LI_DURABLE_EXECUTION_STOPPED, 5, "ExecutionStopped")     \
    X(LI_DURABLE_INVOCATION_COMPLETED, 6, "InvocationCompleted") \
    X(LI_DURABLE_STEP_STARTED, 7, "StepStarted")               \
    X(LI_DURABLE_STEP_SUCCEEDED, 8, "StepSucceeded")           \
    X(LI_DURABLE_STEP_FAILED, 9, "StepFailed")                 \
    X(LI_DURABLE_WAIT_STARTED, 10, "WaitStarted")              \
    X(LI_DURABLE_WAIT_SUCCEEDED, 11, "WaitSucceeded")          \
    X(LI_DURABLE_WAIT_CANCELLED, 12, "WaitCancelled")          \
    X(LI_DURABLE_CALLBACK_STARTED, 13, "CallbackStarted")      \
    X(LI_DURABLE_CALLBACK_SUCCEEDED, 14, "CallbackSucceeded")  \
    X(LI_DURABLE_CALLBACK_FAILED, 15, "CallbackFailed")        \
    X(LI_DURABLE_CALLBACK_TIMED_OUT, 16, "CallbackTimedOut")   \
    X(LI_DURABLE_INVOKE_STARTED, 17, "ChainedInvokeStarted")   \
    X(LI_DURABLE_INVOKE_SUCCEEDED, 18, "ChainedInvokeSucceeded") \
    X(LI_DURABLE_INVOKE_FAILED, 19, "ChainedInvokeFailed")     \
    X(LI_DURABLE_INVOKE_TIMED_OUT, 20, "ChainedInvokeTimedOut") \
    X(LI_DURABLE_INVOKE_STOPPED, 21, "ChainedInvokeStopped")   \
    X(LI_DURABLE_CONTEXT_STARTED, 22, "ContextStarted")        \
    X(LI_DURABLE_CONTEXT_SUCCEEDED, 23, "ContextSucceeded")    \
    X(LI_DURABLE_CONTEXT_FAILED, 24, "ContextFailed")          \
    X(LI_DURABLE_EXECUTION_PAUSED, 25, "ExecutionPaused")      \
    X(LI_DURABLE_EXECUTION_RESUMED, 26, "ExecutionResumed")
enum { LI_DURABLE_EVENT_MAP(LI_DURABLE_ENUM) LI_DURABLE_EVENT_END_ };
#undef LI_DURABLE_ENUM
/* Get AWS's name of an event type, or "" for an unknown value. Threads: any; pure. */
LI_API const char *li_durable_event_name(int32_t kind);

/* One event of an execution's history. It is valid only during the callback. Members that do not apply are empty or
 * 0. */
typedef struct li_durable_event {
    size_t size;
    uint64_t time_ms;  /* EventTimestamp, in Unix milliseconds of the engine's clock */
    uint64_t start_ms; /* when a completed invocation started, or when a pause or resume was requested */
    uint64_t seconds;  /* the duration of a wait, a timeout, or the delay before a step is retried */
    uint64_t heartbeat_s;
    li_slice id; /* the operation's Id; the next three members describe the operation too */
    li_slice name;
    li_slice sub_type;
    li_slice parent_id;
    li_slice payload; /* the input or result, or the reason for a pause or resume */
    li_slice error;   /* in the form of li_durable_info.error */
    li_slice target;  /* a callback ID, the invoked function, or the request ID of an invocation */
    li_slice arn;     /* the ARN of the execution that a chained invoke started */
    li_slice version; /* the version that a chained invoke ran */
    li_slice tenant;
    li_slice trace;          /* the trace header of the start, or of a chained invoke that has its own */
    li_slice client_context; /* the client context of the same events, JSON */
    uint32_t number;         /* EventId, starting at 1 */
    int32_t kind;            /* LI_DURABLE_* */
    uint32_t attempt;        /* the attempt of a step that has ended */
    uint32_t flags;          /* for a pause: LI_DURABLE_TIMEOUT_RUNS; other bits may be set */
} li_durable_event;

/* Read the history of an execution, oldest event first (GetDurableExecutionHistory). each returns non-zero to stop, and
 * must not call the engine.
 * Errors: those of li_durable_get. Threads: any. Spec: DUR-100 to 107. */
LI_API li_status li_durable_history(li_engine *engine, const char *arn, size_t arn_len,
                                    int32_t (*each)(void *user, const li_durable_event *event), void *user,
                                    li_error *err);

/* Replay a history against the current code of a function, to check that the code is safe for suspended executions. The
 * check passes if the handler makes the same calls in the same order. No step runs, no function is invoked, and nothing
 * is stored. The handler sees the current time, not the original one. Wait durations and retry strategies may differ,
 * because completed operations are not evaluated again.
 *   name     as for li_invoke; the handler must be in C
 *   history  the response of GetDurableExecutionHistory with IncludeExecutionData, from an engine or from AWS, with all
 *            pages and the oldest event first
 * Errors: LI_E_MISMATCH the function makes other calls, and err has the first difference, such as: event 14:
 *         StepStarted "charge" expected, got "reserve"; LI_E_JSON; LI_E_INVALID the text is not a history, the history
 *         has no data, or the function is not durable; LI_E_NOTSUP the function runs in a process, so use
 *         li_durable_replay_program; those of li_invoke.
 * Threads: any. */
LI_API li_status li_durable_replay(li_engine *engine, const char *name, size_t name_len, const char *history,
                                   size_t history_len, li_error *err);

/* Replay a history against a function that uses one of AWS's durable SDKs. The callback runs the function once, outside
 * the engine.
 *   event   the function's input, which contains the whole history. Open operations remain open
 *   answer  receives {"Calls":[[ID, TYPE, NAME],…],"Status":"SUCCEEDED"}, which must stay valid until
 *           li_durable_replay_program returns. Calls lists the operations that the function requested, in order and
 *           with the SDK's IDs, such as ["c81e…", "STEP", "charge"]. The ID of the parent context and the subtype
 *           follow, or null. Operations that are not in the event must not run. Status is that of the function's
 *           response
 * If run returns an error, the replay ends with that status and err. Errors: those of li_durable_replay. Threads:
 * any. */
typedef li_status (*li_durable_program)(void *user, li_slice event, li_slice *answer, li_error *err);
LI_API li_status li_durable_replay_program(li_engine *engine, const char *name, size_t name_len, const char *history,
                                           size_t history_len, li_durable_program run, void *user, li_error *err);

/* CheckpointDurableExecution and GetDurableExecutionState, which AWS's SDKs call while a function runs. They are for
 * programs that serve the Lambda API. told receives the JSON response, which is valid only during the callback.
 *   updates       the JSON array Updates; may be empty
 *   client_token  may be empty
 *   marker        empty for the first page
 * Errors: LI_E_INVALID with AWS's message in err; LI_E_JSON; errors of the store, after which nothing has changed.
 * Threads: any. Spec: DUR-40 to 54, DUR-93. */
LI_API li_status li_durable_checkpoint(li_engine *engine, const char *arn, size_t arn_len, li_slice token,
                                       li_slice client_token, li_slice updates,
                                       void (*told)(void *user, const char *json, size_t len), void *user,
                                       li_error *err);
LI_API li_status li_durable_state(li_engine *engine, const char *arn, size_t arn_len, li_slice token, li_slice marker,
                                  size_t max_items, void (*told)(void *user, const char *json, size_t len), void *user,
                                  li_error *err);

#ifdef __cplusplus
}
#endif
#endif
