/* event.h - queue an event for a function and see what became of it. A failed event is tried again, and every event is accounted
 * for to its end.
 *
 * Accepted means accounted for: every accepted event ends in exactly one of succeeded, delivered (a destination or
 * dead-letter queue took it) or dropped (with a reason, a metric and a journal line). */
#ifndef LAMBDAINVOKE_EVENT_H
#define LAMBDAINVOKE_EVENT_H

#include <lambdainvoke/invoke.h>

#ifdef __cplusplus
extern "C" {
#endif

enum { LI_EVENT_WAITING = 1, LI_EVENT_RUNNING = 2, LI_EVENT_SUCCEEDED = 3, LI_EVENT_DELIVERED = 4, LI_EVENT_DROPPED = 5 };

enum {
    LI_CONDITION_NONE = 0,
    LI_CONDITION_SUCCESS = 1,             /* "Success" */
    LI_CONDITION_RETRIES_EXHAUSTED = 2,   /* "RetriesExhausted" */
    LI_CONDITION_EVENT_AGE_EXCEEDED = 3,  /* "EventAgeExceeded" */
    LI_CONDITION_ZERO_CONCURRENCY = 4     /* "ZeroReservedConcurrency" */
};

/* Why an event was dropped: constant, value, and its word in journal and records. Values are append-only (REL-2). */
#define LI_DROP_MAP(X)                                                          \
    X(LI_DROP_NONE, 0, "none")                                                  \
    X(LI_DROP_RETRIES_EXHAUSTED, 1, "retries-exhausted-without-destination")    \
    X(LI_DROP_EVENT_AGE, 2, "event-age-without-destination")                    \
    X(LI_DROP_DESTINATION_FAILED, 3, "destination-failed")                      \
    X(LI_DROP_PURGED, 4, "queue-purged-by-caller")                              \
    X(LI_DROP_FUNCTION_DELETED, 5, "function-deleted")                          \
    X(LI_DROP_UNREADABLE, 6, "unreadable-record")                               \
    X(LI_DROP_ZERO_CONCURRENCY, 7, "zero-concurrency-without-destination")      \
    X(LI_DROP_RECURSION, 8, "recursion-without-destination")                    \
    X(LI_DROP_POISON, 9, "poison-without-destination")                          \
    X(LI_DROP_ENGINE_FREED, 10, "engine-freed")                                 \
    X(LI_DROP_CANCELLED, 11, "cancelled")                                       \
    X(LI_DROP_REPLACED, 12, "replaced")
#define LI_DROP_ENUM(name, value, text) name = value,
enum { LI_DROP_MAP(LI_DROP_ENUM) LI_DROP_END_ };
#undef LI_DROP_ENUM
LI_API const char *li_drop_name(int32_t reason);
LI_API const char *li_condition_name(int32_t condition); /* as in the record; "" for none */

/* Called once: LI_OK, the event is in the queue and id is its request id; or why not. Any thread; may call the engine. */
typedef void (*li_event_accepted)(void *user, li_status status, const li_id *id);

/* One event of a batch. */
typedef struct li_event_request {
    size_t size;
    li_slice name;                    /* any form of INV-120 */
    li_slice payload;                 /* {NULL, 0}: the empty event {} */
    const li_invoke_options *options; /* qualifier, trace, not_before_ms, flags; NULL: none */
} li_event_request;
#define LI_EVENT_REQUEST_INIT { sizeof(li_event_request), { NULL, 0 }, { NULL, 0 }, NULL }
LI_API li_status li_event_request_init(li_event_request *request, size_t size);

/* Put an event into the queue of a function.
 *   payload, options  borrowed for the call (type is ignored)
 *   on_accepted       may be NULL; called once if the call returned LI_OK
 * Errors: as li_invoke up to LI_E_JSON; LI_E_TOO_LARGE over limits.async_request_bytes; LI_E_FULL the queue is full (counted);
 *         LI_E_NOMEM, LI_E_NOSPC, LI_E_IO; LI_E_CLOSED. Nothing is queued then.
 *         Through on_accepted also LI_E_UNKNOWN: it may be in the queue, whole, or not at all (REL-19).
 *
 * Two kinds of key prevent duplicates among the events of one function and qualifier. A duplicate is not queued, whatever its payload, and the
 * call succeeds with the first event's ID. A durable queue remembers both kinds across a restart.
 *   idempotency_key  is taken for async.idempotency_ms (a setting) after the first event was accepted, even if that event has ended
 *   unique_key       is taken as long as the first event waits or runs, and is free as soon as it has ended
 * With a key: LI_E_BUSY the first event is being accepted just now (with a unique key, li_invoke_event waits for that, except inside
 * on_accepted); LI_E_FULL limits.idempotency_keys; LI_E_NOTSUP a durable or shared queue lacks LI_QUEUE_UNIQUE_KEYS.
 *
 * A handler's send under the unique key of its own event is no duplicate. The new event takes over the key, and starts when its sender has
 * ended for good. The sender keeps its retries, and what it sends under the key after that is a duplicate of the new event. The sender is the
 * event whose handler runs on the calling thread, or which that thread has last got from li_next. On any other thread, set options.sender.
 * LI_E_NOTSUP the queue lacks the method replace, take_id or get.
 *
 * With the flag LI_INVOKE_REPLACE and a unique_key, the newer event wins. If the first event waits, it keeps its ID, gets the new
 * payload and time, and begins its attempts anew; the call counts as a duplicate. If the first event runs, the new one is queued as its
 * successor, takes over the key, and does not start before that attempt has ended. The first event is then not retried, but dropped with
 * LI_DROP_REPLACED, also if its process dies. It still fails for good if that was its last attempt. With the
 * flag: LI_E_INVALID there is no unique_key, the batch has other events, or the function is durable; LI_E_NOTSUP the queue cannot replace.
 *
 * Threads: any, also inside a handler. Concurrency is not looked at (INV-201). Spec: REL-18. */
LI_API li_status li_event_submit(li_engine *engine, const char *name, size_t name_len, const char *payload,
                                 size_t payload_len, const li_invoke_options *options, li_event_accepted on_accepted,
                                 void *user, li_error *err);

/* Put n events into their queues at once; all are checked first and all or none are queued. ids (may be NULL) gets n request ids.
 * on_accepted is called once for the batch, with the first id. With a shared queue, ids are filled in before the queue has looked at the
 * keys, so the entry of a duplicate may name no event. Errors: as li_event_submit; err->subject names the one. */
LI_API li_status li_event_submit_batch(li_engine *engine, const li_event_request *requests, size_t n, li_id *ids,
                                       li_event_accepted on_accepted, void *user, li_error *err);

/* Put an event into the queue of a function, and wait until it is accepted.
 *   payload, options  borrowed for the call (type is ignored)      id  out, may be NULL: the request id
 * Errors: as li_event_submit; LI_E_UNKNOWN it may or may not be in the queue. */
LI_API li_status li_invoke_event(li_engine *engine, const char *name, size_t name_len, const char *payload,
                                 size_t payload_len, const li_invoke_options *options, li_id *id, li_error *err);

/* Queue n events, all or none, and wait until they are accepted. A durable queue stores them in one transaction.
 *   requests  borrowed for the call
 *   ids       out, may be NULL: as for li_event_submit_batch, but the first entry always names an event
 *   n_queued  out, may be NULL: how many of the events are new; the others were duplicates
 * Errors: as li_invoke_event. Threads: any, also inside a handler. */
LI_API li_status li_invoke_events(li_engine *engine, const li_event_request *requests, size_t n, li_id *ids, size_t *n_queued,
                                  li_error *err);

#define LI_UNLIMITED INT64_MAX /* for max_retries and max_age_s */

/* An event invoke config: how the events of a function and qualifier are retried, and where their results go. -1 and {NULL, 0} mean "not set".
 * The defaults below are those of the settings async.*, which a stored engine and a job queue change (engine.h, jobs.h).
 *
 * An event fails for good when it reaches either limit, so raise both for long retries. The Lambda API and templates accept only Lambda's
 * ranges, which are 0 to 2 retries and 60 to 21600 seconds. */
typedef struct li_event_config {
    size_t size;
    li_slice on_success;       /* an ARN or a registered destination; in an update, "" removes it */
    li_slice on_failure;
    int64_t max_age_s;         /* 1 or more, counted from when the event was first due (default: 21600) */
    int64_t max_retries;       /* 0 or more (default: 2). From 1,966,303 on, it acts as LI_UNLIMITED */
    int64_t backoff_ms;        /* the wait before the first retry, which doubles with each further one. 0: Lambda's waits of 1, 2, 3 …
                                * minutes (default: 0) */
    int64_t backoff_max_ms;    /* the longest wait; it needs backoff_ms (default, or 0: no cap) */
    int64_t jitter_percent;    /* 0 to 100: each wait is shortened by a random part of up to this size (default: 0) */
} li_event_config;
#define LI_EVENT_CONFIG_INIT { sizeof(li_event_config), { NULL, 0 }, { NULL, 0 }, -1, -1, -1, -1, -1 }
LI_API li_status li_event_config_init(li_event_config *config, size_t size);

/* A stored config, as get and each give it; texts are in the struct. */
typedef struct li_event_config_info {
    size_t size;
    char function_arn[320];    /* with the qualifier; $LATEST when none */
    char on_success[520];
    char on_failure[520];
    int64_t max_age_s;         /* -1: not set */
    int64_t max_retries;       /* -1: not set */
    uint64_t modified_ms;
    int64_t backoff_ms;        /* these three are 0 if not set */
    int64_t backoff_max_ms;
    int64_t jitter_percent;
} li_event_config_info;

/* put replaces the whole config of (function, qualifier), update merges, get reads, remove ends it. It is read at each
 * attempt (INV-213) and looked up by the qualifier that the caller of the event used (INV-214).
 * What these calls set is kept, so a program declares its config with li_function_configure.
 *   name       any form of INV-120; qualifier may be (NULL, 0)
 *   info       out, may be NULL
 * Errors: LI_E_VALIDATION ranges, ARN; LI_E_INVALID nothing set, self as destination, unknown or wrong destination (detail);
 *         LI_E_NOT_FOUND function (put) or config (get, update, remove); LI_E_NOMEM. Nothing has changed then.
 * Threads: any. Spec: INV-213, 214, 233, 234, 250..254. */
LI_API li_status li_event_config_put(li_engine *engine, const char *name, size_t name_len, const char *qualifier,
                                     size_t qualifier_len, const li_event_config *config, li_event_config_info *info,
                                     li_error *err);
LI_API li_status li_event_config_update(li_engine *engine, const char *name, size_t name_len, const char *qualifier,
                                        size_t qualifier_len, const li_event_config *config, li_event_config_info *info,
                                        li_error *err);
LI_API li_status li_event_config_get(li_engine *engine, const char *name, size_t name_len, const char *qualifier,
                                     size_t qualifier_len, li_event_config_info *info, li_error *err);
LI_API li_status li_event_config_remove(li_engine *engine, const char *name, size_t name_len, const char *qualifier,
                                        size_t qualifier_len, li_error *err);
/* All configs of one function in order of qualifier. Errors: LI_E_NOT_FOUND function. each() may call the engine. */
LI_API li_status li_event_config_each(li_engine *engine, const char *name, size_t name_len,
                                      void (*each)(void *user, const li_event_config_info *info), void *user,
                                      li_error *err);

enum { LI_OUTCOME_ATTEMPTS = 8 }; /* attempts kept of one event: the first ones */

typedef struct li_attempt {
    uint64_t start_ms;         /* Unix milliseconds of the engine */
    uint64_t end_ms;           /* 0: still runs */
    uint32_t status_code;      /* 200, 429, 404, 500 */
    int32_t function_error;    /* LI_FUNCTION_ERROR_* */
} li_attempt;

/* How far an event is, and how it got there. Times are relative to accepted_ms by subtraction. */
typedef struct li_outcome {
    size_t size;
    int32_t state;             /* LI_EVENT_* */
    int32_t condition;         /* LI_CONDITION_*; none while it waits or runs */
    int32_t drop_reason;       /* LI_DROP_* */
    uint32_t starts;           /* attempts handed to the function */
    uint32_t throttles;        /* times it found no concurrency */
    uint32_t n_attempts;       /* entries of attempts */
    li_attempt attempts[LI_OUTCOME_ATTEMPTS];
    uint64_t accepted_ms;
    uint64_t ended_ms;         /* 0: not yet */
    const char *record;        /* the record JSON, if one was made (a destination, or setting outcomes.records 1) */
    size_t record_len;         /* owned by the outcome: li_outcome_fini */
} li_outcome;
#define LI_OUTCOME_INIT                                                                             \
    { sizeof(li_outcome), 0, 0, 0, 0u, 0u, 0u, { { 0u, 0u, 0u, 0 } }, 0u, 0u, NULL, 0 }
LI_API li_status li_outcome_init(li_outcome *outcome, size_t size);
LI_API void li_outcome_fini(li_outcome *outcome);

/* What has become of an event. The engine remembers the newest outcomes.events (setting) accepted ones. In the next process it knows
 * those that wait in a durable queue, and of those that had ended when the engine was freed the newest 1024, if its store has submit.
 * With PostgreSQL on a real clock, it queries the database about an event that may be with another process. The attempts made there are not
 * listed, starts is a lower bound, and ended_ms is the time of the call. If such an event has not ended, li_engine_fd is readable again in 100 ms.
 * Errors: LI_E_NOT_FOUND unknown or forgotten; LI_E_NOMEM. Threads: any. */
LI_API li_status li_event_outcome(li_engine *engine, const li_id *id, li_outcome *outcome);

/* How many events there are in each state. accepted == pending + leased + succeeded + delivered + dropped, at any instant in driven
 * mode and whenever the engine is idle in threaded mode (REL-1). */
typedef struct li_event_counts {
    size_t size;
    uint64_t accepted;
    uint64_t pending;
    uint64_t leased;
    uint64_t succeeded;
    uint64_t delivered;
    uint64_t dropped;
} li_event_counts;
#define LI_EVENT_COUNTS_INIT { sizeof(li_event_counts), 0u, 0u, 0u, 0u, 0u, 0u }
LI_API li_status li_event_counts_init(li_event_counts *counts, size_t size);
LI_API li_status li_event_count(li_engine *engine, li_event_counts *counts);

#ifdef __cplusplus
}
#endif
#endif
