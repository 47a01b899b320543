/* history.h - read the recent invocations of an engine, with their events, responses, logs and causes.
 *
 * The history is a sequence of entries in memory. It is off until the setting history.bytes gives it a size, and at
 * that limit the function that uses the most memory loses its oldest entries, which leaves gaps in the sequence. If no function uses more than 1/64 of the limit, the oldest entries of all are deleted. An invocation is an LI_HISTORY_INVOKE entry, one LI_HISTORY_LOG
 * entry for each line of its log, and an LI_HISTORY_RESULT entry. The entries of concurrent invocations are
 * interleaved. An entry is lost if there is no memory for it; the invocation is not affected. */
#ifndef LAMBDAINVOKE_HISTORY_H
#define LAMBDAINVOKE_HISTORY_H

#include <lambdainvoke/status.h>

#ifdef __cplusplus
extern "C" {
#endif

/* The kinds of entries. An entry of the kind CAUSE or STEP belongs to all invocations with its id, and may come before
 * or after them. For an HTTP request, lambdainvoked adds a second CAUSE, whose what is "http-request", whose resource
 * is the method and the path, and whose text is the status. */
enum {
    /* an invocation began. text is its event, and what is the request ID that the handler sees */
    LI_HISTORY_INVOKE = 1,
    LI_HISTORY_LOG = 2,    /* text is a log line. The START, END and REPORT lines are included */
    LI_HISTORY_RESULT = 3, /* an invocation ended. what is "success", "error" or "timeout", and text is the response */
    LI_HISTORY_CAUSE = 4,  /* what is the kind of trigger or mapping, or "destination", and resource is its source */
    LI_HISTORY_STEP = 5, /* what is a step of an asynchronous event as li_step_name spells it, and text is the reason */
    LI_HISTORY_SEND = 6, /* the invocation with parent_trace sent the message text to resource. what is the operation */
    /* text says what would fail on AWS, in the invocation with parent_trace or with id */
    LI_HISTORY_FINDING = 7,
};

/* A member that does not apply to the kind is 0, or "" for a string. */
typedef struct li_history_entry {
    size_t size;
    uint64_t sequence;   /* from 1 */
    uint64_t time_ms;    /* the engine's Unix milliseconds; they never decrease from one entry to the next */
    uint64_t invocation; /* the sequence of the INVOKE entry; 0 for output outside of an invocation */
    uint64_t duration_ns;
    uint64_t init_ns;  /* the duration of the init phase; 0 after a warm start */
    uint64_t full_len; /* the length of text before it was truncated to history.payload_bytes */
    li_slice text;     /* any bytes, without a NUL at the end */
    li_id id;          /* the request ID; all invocations of a durable execution have the same */
    const char *function;
    const char *qualifier; /* as the caller gave it */
    const char *version;
    const char *log_group;
    const char *log_stream;
    const char *trace; /* the X-Amzn-Trace-Id of this invocation. All invocations of one request have the same Root */
    const char *parent_trace; /* the X-Amzn-Trace-Id that came with the event */
    const char *what;
    const char *resource;
    const char *tenant; /* the X-Amz-Tenant-Id of the invocation */
    int32_t kind;       /* LI_HISTORY_* */
    int32_t type;       /* LI_REQUEST_RESPONSE or LI_EVENT */
    uint32_t attempt;   /* of an asynchronous event, from 1 */
    uint32_t reserved;  /* 0 */
} li_history_entry;

/* Call each for the entries whose sequence is greater than after, oldest first, until it returns a value other than 0.
 * Entries that are added meanwhile are left for the next call.
 *   each  borrows the entry for the call. No lock is held, so it may take its time, and it may call the engine
 * Returns: the sequence of the newest entry at the time of the call; 0 if there is none, or if memory runs out before
 *          the first entry is read.
 * Threads: any. */
LI_API uint64_t li_history_each(li_engine *engine, uint64_t after,
                                int32_t (*each)(void *user, const li_history_entry *entry), void *user);

/* Add an entry of the kind LI_HISTORY_CAUSE, LI_HISTORY_SEND or LI_HISTORY_FINDING, for what your own code causes or finds.
 * Nothing happens while the history is off.
 *   entry  copied. Set size and kind; strings may be NULL. The engine sets sequence, time_ms and full_len
 * Errors: LI_E_INVALID another kind, or a wrong size; LI_E_FORKED. Threads: any. */
LI_API li_status li_history_add(li_engine *engine, const li_history_entry *entry);

/* The name of the log stream of the execution environment that is being initialized, for AWS_LAMBDA_LOG_STREAM_NAME. It
 * lives as long as init.
 * Threads: those of init. */
LI_API const char *li_init_get_log_stream(li_init *init);

/* Check a filter pattern in the syntax of CloudWatch Logs: terms, a regular expression, a JSON pattern or a
 * space-delimited pattern.
 * Errors: LI_E_INVALID, with the position of the mistake. Threads: any; pure. Spec: TRG-70. */
LI_API li_status li_log_filter_check(const char *pattern, size_t pattern_len, li_error *err);

/* Returns 1 if a log message matches a filter pattern, and 0 if it does not or the pattern is invalid. An empty pattern
 * matches all messages.
 * Threads: any; pure. Spec: TRG-70. */
LI_API int32_t li_log_filter_matches(const char *pattern, size_t pattern_len, const char *message, size_t message_len);

#ifdef __cplusplus
}
#endif
#endif
