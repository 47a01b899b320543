/* durable.h - write functions that remember their steps, sleep for up to a year without running, and go on after a crash.
 *
 * Call li_durable_add once for the engine. A function is durable
 * when it is registered with the flag LI_FUNCTION_DURABLE; its attributes may have a DurableConfig, as the Lambda API has it.
 *
 * An execution is one run of such a function from its start to its end, over many invocations, its turns. In each the handler runs from
 * its top again; what it did before is known and not done again. Between turns nothing of it is in a thread or an environment. With
 * a store and a queue that outlive the process, executions do so as well; engines that share both in a PostgreSQL database share the
 * executions, and each turn runs on any of them. */
#ifndef LAMBDAINVOKE_DURABLE_H
#define LAMBDAINVOKE_DURABLE_H

#include <lambdainvoke/function.h>
#include <lambdainvoke/invocation.h>
#include <lambdainvoke/retry.h>

#ifdef __cplusplus
extern "C" {
#endif

/* Let an engine run durable functions: once, before its first step or start. Executions of its store go on from then on.
 * Errors: LI_E_MISMATCH the part is of another version than the library; LI_E_NOMEM; those of the store. Threads: any. Since 0.2. */
LI_API li_status li_durable_add(li_engine *engine, li_error *err);

/* ---- inside a handler
 *
 * Each of these returns LI_DONE when what it stands for has been done, in this turn or an earlier one. LI_PENDING: it has not, and the
 * handler returns LI_PENDING as soon as it can do nothing else; it runs again when something has changed. LI_FAILED: it failed for good;
 * a handler that returns LI_FAILED then ends the execution with that error.
 *
 * What is known is found by the order of the calls: a handler has to make the same ones in each turn, whatever the time or chance. One that
 * does not is told so by a failure.
 *
 * Results are text or any bytes; they live until the turn ends. result may be NULL. Threads: the handler's. */
typedef struct li_durable li_durable;

/* The execution that this invocation is a turn of; NULL: the function is not durable. All that follow fail for NULL. Since 0.2. */
LI_API li_durable *li_durable_of(li_invocation *invocation);

/* What a step or a child does: LI_DONE, with the result that li_durable_give was given; or LI_FAILED, after li_durable_fail. */
typedef int32_t (*li_durable_work)(li_durable *durable, void *user);

/* Inside such a work: its result, or why it fails. Both are copied, and the last one counts. Errors: LI_E_NOMEM. Since 0.2. */
LI_API li_status li_durable_give(li_durable *durable, const char *data, size_t len);
LI_API li_status li_durable_fail(li_durable *durable, const char *error_type, const char *message);

/* Which attempt of a step this is: 1 for the first. Since 0.2. */
LI_API uint32_t li_durable_get_attempt(const li_durable *durable);

/* Do something once. Its result is kept when this returns: a crash before that runs it again. Since 0.2. */
LI_API int32_t li_durable_step(li_durable *durable, const char *name, li_durable_work work, void *user, li_slice *result);

/* Try failed steps again, from here to the end of the turn: policy is asked as for a failed event, with LI_FAULT_FUNCTION, and the waits
 * between attempts are rounded up to seconds. Both are borrowed for the turn; policy NULL: a step has one attempt. Since 0.2. */
LI_API void li_durable_set_retry(li_durable *durable, const li_retry_policy *policy, const li_retry_limits *limits);

/* Wait, 1 second to 366 days; rounded up to seconds. Since 0.2. */
LI_API int32_t li_durable_wait(li_durable *durable, const char *name, uint64_t duration_ns);

/* Wait for somebody to answer (li_durable_answer, or the Lambda API). */
typedef struct li_durable_callback_options {
    size_t size;
    uint64_t timeout_s;          /* 0: none */
    uint64_t heartbeat_s;        /* without a heartbeat for so long it fails; 0: none */
    void (*created)(void *user, const char *callback_id); /* called in each turn that finds it unanswered, the first included; may be NULL */
    void *user;
} li_durable_callback_options;
#define LI_DURABLE_CALLBACK_OPTIONS_INIT { sizeof(li_durable_callback_options), 0u, 0u, NULL, NULL }
LI_API li_status li_durable_callback_options_init(li_durable_callback_options *options, size_t size);

/* The first turn makes the callback, and the execution sleeps until it is answered or its time is over. Since 0.2. */
LI_API int32_t li_durable_callback(li_durable *durable, const char *name, const li_durable_callback_options *options, li_slice *result);

/* Invoke another function, NAME or NAME:QUALIFIER, which may be durable, and sleep until it has answered. payload: JSON; {NULL, 0} is {}.
 * Since 0.2. */
LI_API int32_t li_durable_invoke(li_durable *durable, const char *name, const char *function, li_slice payload, li_slice *result);

/* Whose work an invocation is: the TenantId of the chained invoke that it comes from, "" for nobody's. Functions in processes of their own have
 * it as Lambda-Runtime-Aws-Tenant-Id. Environments are shared by all tenants. Returns its length. Threads: any. Spec: DUR-83. Since 0.2. */
enum { LI_DURABLE_TENANT_SIZE = 257 };
LI_API size_t li_durable_get_tenant(const li_invocation *invocation, char tenant[LI_DURABLE_TENANT_SIZE]);

/* Do several things under one name: work uses the child as a handler uses its execution, and returns as one. When it has ended, its result
 * alone is remembered. Branches are children: call for each, and return LI_PENDING if one of them did. Since 0.2. */
LI_API int32_t li_durable_child(li_durable *durable, const char *name, li_durable_work work, void *user, li_slice *result);

/* ---- outside */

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
/* The service's word for a status, "" for another number. Threads: any; pure. Since 0.2. */
LI_API const char *li_durable_status_name(int32_t status);

enum { LI_DURABLE_ARN_SIZE = 400 };

/* An execution, for the time of a callback. */
typedef struct li_durable_info {
    size_t size;
    li_slice arn;                /* ends in NUL, as function, version and name */
    li_slice name;
    li_slice function;
    li_slice version;            /* "$LATEST" or digits */
    li_slice input;              /* {NULL, 0} in a list, as result and error */
    li_slice result;             /* of one that succeeded */
    li_slice error;              /* {"ErrorType":…,"ErrorMessage":…} */
    uint64_t start_ms;           /* Unix milliseconds of the engine */
    uint64_t end_ms;             /* 0: it goes on */
    uint64_t timeout_s;
    uint64_t retention_days;
    int32_t status;              /* LI_DURABLE_* */
    uint32_t flags;              /* LI_DURABLE_TIMEOUT_RUNS: the pause does not move its end */
    uint64_t expires_ms;         /* when its time is over, pauses counted; 0: it has ended, or this is a list */
    uint64_t pause_ms;           /* when the pause was asked for; 0: it is not paused, or this is a list */
    li_slice pause_reason;
    li_slice trace;              /* X-Amzn-Trace-Id that it was started with; {NULL, 0}: none, or this is a list */
} li_durable_info;
typedef void (*li_durable_told)(void *user, const li_durable_info *info);

typedef struct li_durable_options {
    size_t size;
    li_slice qualifier;          /* version, alias or "$LATEST"; {NULL, 0}: $LATEST */
    li_slice name;               /* 1 to 64 of [a-zA-Z0-9-_]: a second start by it finds the first; {NULL, 0}: none */
    li_slice trace;              /* X-Amzn-Trace-Id */
    li_durable_told ended;       /* called once when the execution has ended, from any thread, perhaps at once; may be NULL */
    void *user;
    uint64_t patience_ms;        /* after so long ended is called though it goes on, with LI_DURABLE_RUNNING and an error; 0: never */
    li_slice tenant;             /* whose work it is, at most 256 bytes: li_durable_get_tenant; {NULL, 0}: nobody's */
    li_slice client_context;     /* JSON that each turn has: li_invocation_get_client_context; {NULL, 0}: none */
} li_durable_options;
#define LI_DURABLE_OPTIONS_INIT { sizeof(li_durable_options), { NULL, 0 }, { NULL, 0 }, { NULL, 0 }, NULL, NULL, 0, { NULL, 0 }, { NULL, 0 } }
LI_API li_status li_durable_options_init(li_durable_options *options, size_t size);

/* Start an execution. It is accepted when this returns, as an event is.
 *   name, payload  as for li_invoke_event      arn  out, may be NULL
 * Errors: as li_invoke_event; LI_E_VALIDATION the execution's name; LI_E_CONFLICT there is one by that name with another payload or version
 *         (arn is its); LI_E_INVALID the function is not durable. Nothing has started then, and ended is not called.
 * Threads: any. Spec: DUR-3 to 7. Since 0.2. */
LI_API li_status li_durable_start(li_engine *engine, const char *name, size_t name_len, const char *payload, size_t payload_len,
                                  const li_durable_options *options, char arn[LI_DURABLE_ARN_SIZE], li_error *err);

/* Look at one, by its ARN. Errors: LI_E_NOT_FOUND; those of the store. Threads: any. Since 0.2. */
LI_API li_status li_durable_get(li_engine *engine, const char *arn, size_t arn_len, li_durable_told told, void *user, li_error *err);

/* All executions, or those of a function, newest first. Threads: any. Since 0.2. */
LI_API li_status li_durable_each(li_engine *engine, const char *function, size_t function_len, int32_t is_oldest_first,
                                 li_durable_told told, void *user, li_error *err);

/* End one now. error: as li_durable_info has it, or {NULL, 0}. One that has ended stays as it is.
 * Errors: LI_E_NOT_FOUND; LI_E_JSON. Threads: any. Spec: DUR-94. Since 0.2. */
LI_API li_status li_durable_stop(li_engine *engine, const char *arn, size_t arn_len, li_slice error, li_error *err);

/* What goes with a pause, or with its end. */
enum { LI_DURABLE_TIMEOUT_RUNS = 1 };
typedef struct li_durable_pause_options {
    size_t size;
    li_slice reason;             /* for the history, 1024 bytes at most; {NULL, 0}: none */
    li_slice client_token;       /* the same again within 15 minutes changes nothing, and is no error; {NULL, 0}: none */
    uint32_t flags;              /* LI_DURABLE_TIMEOUT_RUNS: the execution's time goes on in a pause; else its end moves, to 366 days after its start at most */
    uint32_t reserved;           /* 0 */
} li_durable_pause_options;
#define LI_DURABLE_PAUSE_OPTIONS_INIT { sizeof(li_durable_pause_options), { NULL, 0 }, { NULL, 0 }, 0, 0 }
LI_API li_status li_durable_pause_options_init(li_durable_pause_options *options, size_t size);

/* Begin no more turns of an execution; what it waits for goes on. A turn that runs ends with its next checkpoint, whose updates are kept.
 *   options  may be NULL
 * Errors: LI_E_NOT_FOUND; LI_E_STATE it is paused, or has ended; LI_E_VALIDATION a text is too long; those of the store.
 * Threads: any. Spec: DUR-95. Since 0.2. */
LI_API li_status li_durable_pause(li_engine *engine, const char *arn, size_t arn_len, const li_durable_pause_options *options, li_error *err);

/* End a pause. A turn begins if one was cut off, or something has changed meanwhile.
 *   options  may be NULL; it has no flags
 * Errors: as li_durable_pause; LI_E_STATE it is not paused. Threads: any. Spec: DUR-95. Since 0.2. */
LI_API li_status li_durable_resume(li_engine *engine, const char *arn, size_t arn_len, const li_durable_pause_options *options, li_error *err);

/* Forget one that has ended, before its retention is over. Errors: LI_E_NOT_FOUND; LI_E_STATE it has not ended, or its end is being
 * delivered; those of the store. Threads: any. Spec: DUR-96. Since 0.2. */
LI_API li_status li_durable_remove(li_engine *engine, const char *arn, size_t arn_len, li_error *err);

/* What executions of all functions have done since the engine began, and how many there are. Each sample goes to the engine's sink as well,
 * by its name of CloudWatch: DurableExecutionStarted, …Succeeded, …Failed, …TimedOut, …Stopped, …Duration, …Operations and
 * …StorageWrittenBytes. */
typedef struct li_durable_metrics {
    size_t size;
    uint64_t started;
    uint64_t succeeded;
    uint64_t failed;
    uint64_t timed_out;
    uint64_t stopped;
    uint64_t duration_ms;        /* of those that ended, without pauses */
    uint64_t operations;
    uint64_t written_bytes;
    uint64_t running;            /* gauge: ApproximateRunningDurableExecutions. 0 until the engine's first step has read its store */
    uint64_t paused;             /* gauge */
} li_durable_metrics;
#define LI_DURABLE_METRICS_INIT { sizeof(li_durable_metrics), 0, 0, 0, 0, 0, 0, 0, 0, 0, 0 }
LI_API li_status li_durable_metrics_init(li_durable_metrics *metrics, size_t size);
/* Errors: LI_E_MISUSE li_durable_add was not called. Threads: any. Spec: DUR-115. Since 0.2. */
LI_API li_status li_durable_metrics_get(li_engine *engine, li_durable_metrics *metrics);

/* ---- jobs: many executions of a function are stopped (DUR-97) */

#define LI_DURABLE_JOB_STATUS_MAP(X)                     \
    X(LI_DURABLE_JOB_IN_PROGRESS, 1, "IN_PROGRESS")      \
    X(LI_DURABLE_JOB_CANCELLING, 2, "CANCELLING")        \
    X(LI_DURABLE_JOB_CANCELLED, 3, "CANCELLED")          \
    X(LI_DURABLE_JOB_COMPLETED, 4, "COMPLETED")          \
    X(LI_DURABLE_JOB_FAILED, 5, "FAILED")                \
    X(LI_DURABLE_JOB_TIMED_OUT, 6, "TIMED_OUT")
enum { LI_DURABLE_JOB_STATUS_MAP(LI_DURABLE_ENUM) LI_DURABLE_JOB_STATUS_END_ };
/* The service's word for a job's status, "" for another number. Threads: any; pure. Since 0.2. */
LI_API const char *li_durable_job_status_name(int32_t status);

/* Which executions a job stops. DRY_RUN: it only counts them. */
enum { LI_DURABLE_JOB_RUNNING = 1, LI_DURABLE_JOB_PAUSED = 2, LI_DURABLE_JOB_DRY_RUN = 4 };

/* A job, as it is asked for and as it is told. Texts that are told live as long as the callback. */
typedef struct li_durable_job {
    size_t size;
    li_slice function;
    li_slice version;            /* "$LATEST" or digits; {NULL, 0}: all */
    li_slice reason;             /* 1024 bytes at most */
    uint64_t started_before_ms;  /* 0: now */
    li_slice id;                 /* this and all but flags is told, and ignored when a job is asked for */
    uint64_t start_ms;
    uint64_t end_ms;             /* 0: it goes on */
    uint64_t n_found;            /* executions that it was to stop */
    uint64_t n_stopped;
    uint32_t flags;              /* LI_DURABLE_JOB_RUNNING | … */
    int32_t status;              /* LI_DURABLE_JOB_IN_PROGRESS, … */
} li_durable_job;
#define LI_DURABLE_JOB_INIT { sizeof(li_durable_job), { NULL, 0 }, { NULL, 0 }, { NULL, 0 }, 0, { NULL, 0 }, 0, 0, 0, 0, LI_DURABLE_JOB_RUNNING, 0 }
LI_API li_status li_durable_job_init(li_durable_job *job, size_t size);
typedef void (*li_durable_job_told)(void *user, const li_durable_job *job);

/* Begin a job: the executions are found now, and stopped by the next steps of the engine. It is remembered for 90 days after its end.
 *   told  called once, before this returns; may be NULL
 * Errors: LI_E_NOT_FOUND there is no such function or version; LI_E_INVALID it is not durable, the version is an alias, there is no status in
 *         flags, started_before_ms is more than 15 minutes from now; LI_E_VALIDATION the reason is too long; LI_E_CONFLICT another job runs for
 *         these executions; LI_E_FULL five jobs run; those of the store.
 * Threads: any. Spec: DUR-97. Since 0.2. */
LI_API li_status li_durable_stop_all(li_engine *engine, const li_durable_job *wanted, li_durable_job_told told, void *user, li_error *err);

/* All jobs, or those of a function, by its name alone, newest first. Threads: any. Since 0.2. */
LI_API li_status li_durable_job_each(li_engine *engine, const char *function, size_t function_len, li_durable_job_told told, void *user,
                                     li_error *err);

/* Cancel a job: what it has stopped stays stopped. told as above.
 * Errors: LI_E_NOT_FOUND; LI_E_STATE it has ended by itself; those of the store. Threads: any. Since 0.2. */
LI_API li_status li_durable_job_cancel(li_engine *engine, const char *job_id, size_t job_id_len, li_durable_job_told told, void *user,
                                       li_error *err);

/* Answer a callback, or say that its answer will come.
 *   data  the result, any text; or the error, as li_durable_info has it
 * Errors: LI_E_STATE it is over; LI_E_INVALID there is no such callback; LI_E_JSON. Threads: any. Spec: DUR-71 to 75. Since 0.2. */
enum { LI_DURABLE_SUCCEED = 1, LI_DURABLE_FAIL = 2, LI_DURABLE_HEARTBEAT = 3 };
LI_API li_status li_durable_answer(li_engine *engine, const char *callback_id, size_t callback_id_len, int32_t what, const char *data,
                                   size_t len, li_error *err);

/* What has happened, as the service words it. */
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
/* The service's word for a kind of events, "" for another number. Threads: any; pure. Since 0.2. */
LI_API const char *li_durable_event_name(int32_t kind);

/* One line of an execution's history, for the time of a callback. Texts that an event does not have are {NULL, 0}, numbers 0. */
typedef struct li_durable_event {
    size_t size;
    uint64_t time_ms;            /* Unix milliseconds of the engine */
    uint64_t start_ms;           /* of an invocation that has completed; when a pause or its end was asked for */
    uint64_t seconds;            /* a wait's duration, a time-out, or how long a failed step waits for its next attempt */
    uint64_t heartbeat_s;
    li_slice id;                 /* of the operation: this and the next three */
    li_slice name;
    li_slice sub_type;
    li_slice parent_id;
    li_slice payload;            /* input or result; why it was paused or resumed */
    li_slice error;              /* as li_durable_info has it */
    li_slice target;             /* a callback's id, an invoked function, the request id of an invocation */
    li_slice arn;                /* of the execution that was invoked */
    li_slice version;            /* of the function that was invoked */
    li_slice tenant;
    li_slice trace;              /* of a start, and of an invoked function that was given one of its own */
    li_slice client_context;     /* likewise: JSON */
    uint32_t number;             /* 1, 2, 3 */
    int32_t kind;                /* LI_DURABLE_* */
    uint32_t attempt;            /* of a step that has ended */
    uint32_t flags;              /* of a pause: LI_DURABLE_TIMEOUT_RUNS, perhaps with others */
} li_durable_event;

/* Read the history of an execution, oldest first. each() returning non-zero ends the walk; it must not call the engine.
 * Errors: as li_durable_get. Threads: any. Spec: DUR-100 to 107. Since 0.2. */
LI_API li_status li_durable_history(li_engine *engine, const char *arn, size_t arn_len,
                                    int32_t (*each)(void *user, const li_durable_event *event), void *user, li_error *err);

/* Try a history on the function of today, so that new code does not break executions that sleep: it has to make the same calls again.
 * Nothing is stored, no step runs, nobody is waited for or invoked. What a handler does by the time of day is found at another time. How long
 * it waits and how often it tries a step may change: what is known is not asked again.
 *   name     as for li_invoke; its handler is in C
 *   history  the answer of GetDurableExecutionHistory with its data, from an engine or from AWS; all pages, the oldest event first
 * Errors: LI_E_MISMATCH the function does something else; err has the first difference:
 *         event 14: StepStarted "charge" expected, got "reserve"
 *         LI_E_JSON; LI_E_INVALID it is no history, or has no data, or the function is not durable; LI_E_NOTSUP it runs in a process of its
 *         own: li_durable_replay_program; those of li_invoke.
 * Threads: any. Since 0.2. */
LI_API li_status li_durable_replay(li_engine *engine, const char *name, size_t name_len, const char *history, size_t history_len,
                                   li_error *err);

/* The same for a function that runs in a program of its own, with an SDK of AWS. The caller runs that once, apart from the engine.
 *   event   what the function gets: a turn that knows all of the history. What is open there stays so
 *   answer  out: {"Calls":[[ID, TYPE, NAME],…],"Status":"SUCCEEDED"}, which lives until li_durable_replay_program returns. Each operation that
 *           the function has asked for, in this order and with the id of the SDK: ["c81e…", "STEP", "charge"], with the id of the child that
 *           it is in and its sub-type, either of them null for none; what event does not have must not run. Status is that of the function's answer
 * run: anything but LI_OK ends the replay with that, and with err. Errors: as li_durable_replay. Threads: any. Since 0.2. */
typedef li_status (*li_durable_program)(void *user, li_slice event, li_slice *answer, li_error *err);
LI_API li_status li_durable_replay_program(li_engine *engine, const char *name, size_t name_len, const char *history, size_t history_len,
                                           li_durable_program run, void *user, li_error *err);

/* For front ends: what the SDKs of AWS ask while a function runs. json is an answer of the API, for the time of the call.
 *   updates  the JSON array of CheckpointDurableExecution; {NULL, 0}: none     client_token  may be {NULL, 0}
 *   marker   {NULL, 0}: from the beginning
 * Errors: LI_E_INVALID with the words of the service in err; LI_E_JSON; those of the store: nothing has changed then.
 * Threads: any. Spec: DUR-40 to 54, DUR-93. Since 0.2. */
LI_API li_status li_durable_checkpoint(li_engine *engine, const char *arn, size_t arn_len, li_slice token, li_slice client_token,
                                       li_slice updates, void (*told)(void *user, const char *json, size_t len), void *user,
                                       li_error *err);
LI_API li_status li_durable_state(li_engine *engine, const char *arn, size_t arn_len, li_slice token, li_slice marker, size_t max_items,
                                  void (*told)(void *user, const char *json, size_t len), void *user, li_error *err);

#ifdef __cplusplus
}
#endif
#endif
