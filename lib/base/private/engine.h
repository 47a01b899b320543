/* engine.h - the private exports that read, feed and observe an engine. */
#ifndef LII_BASE_PRIVATE_ENGINE_H
#define LII_BASE_PRIVATE_ENGINE_H

#include <lambdainvoke/event.h>
#include <lambdainvoke/function.h>
#include <lambdainvoke/invocation.h>
#include <lambdainvoke/queue.h>

/* Delete the history's log lines of one log group. Its other entries stay. */
LI_API void li_private_history_delete_logs(li_engine *engine, const char *log_group);

/* Check that Lambda would accept the config's retries and maximum age. The Lambda API and the packages call it before
 * li_event_config_put, which accepts more. Errors: LI_E_VALIDATION. */
LI_API li_status li_private_event_config_check(const li_event_config *config, li_error *err);

/* The engine's queue, borrowed. Its ops are the engine's copy. Errors: LI_E_FORKED; LI_E_MISUSE in a listener. */
LI_API li_status li_private_engine_get_queue(li_engine *engine, li_queue *queue, li_error *err);

/* From now on, each send of an event, a message, a record or a source event to this engine returns the error of refuse.
 * So does a change of its triggers, its mappings or the settings of its functions. Only the first call in a process has an
 * effect. No handler may be running. err may be NULL. refuse may run under a lock, so it must not call the library. */
typedef li_status (*li_private_send_refusal)(const char *what, li_error *err);
LI_API void li_private_sends_refuse(li_engine *engine, li_private_send_refusal refuse);

/* The result of a feeder's poll. */
enum {
    LI_PRIVATE_FEED_MORE, /* it has found events, and there may be more */
    LI_PRIVATE_FEED_EMPTY,
    LI_PRIVATE_FEED_BUSY, /* the source is locked */
    LI_PRIVATE_FEED_FAILED
};

typedef struct li_private_feeder {
    /* Runs on a worker or in a step, one call at a time, and not during a shutdown. Returns LI_PRIVATE_FEED_*. */
    int32_t (*poll)(void *self);
    void (*free)(void *self); /* called by li_engine_free, before the queue is closed */
    void *self;
    const char *path;         /* a write to this file causes a poll; borrowed until free */
    const char *log_path;     /* the same for a file that may be missing */
    uint64_t watched_poll_ms; /* the interval while these are watched, for writes that the system does not report */
    /* Runs like poll, and also during a drain. Returns 1 if a due row waits, or if that cannot be read. It then writes the
     * row's function, or an empty string. */
    int32_t (*find_due)(void *self, char *function, size_t size);
} li_private_feeder;

/* Poll a source of events from now on. An engine must get at most one feeder. Errors: LI_E_NOMEM, and free is not called. */
LI_API li_status li_private_engine_feed(li_engine *engine, const li_private_feeder *feeder);

/* Tell the server's engine that code may come and go. It then logs no warning for a
 * function that cannot run. Call it before the engine runs. */
LI_API void li_private_engine_await_code(li_engine *engine);

/* Give a stored engine Lambda's rules. It still keeps failed events and waiting records. Call it right after
 * li_engine_new. */
LI_API void li_private_engine_imitate_lambda(li_engine *engine);
LI_API int32_t li_private_engine_imitates_lambda(const li_engine *engine); /* whether that was called */
/* Whether stand-ins pass the protections that the engine cannot check, as a JWT without a valid signature does. Otherwise
 * such a route responds with 501. By default only a test has them, which is an engine on a virtual clock. The setting is
 * not stored. Change it right after li_engine_new. */
LI_API int32_t li_private_engine_has_stand_ins(const li_engine *engine);
LI_API void li_private_engine_set_stand_ins(li_engine *engine, int32_t has_stand_ins);
/* Whether the engine deletes work only on request, as a stored engine and a job queue do. */
LI_API int32_t li_private_engine_keeps_work(const li_engine *engine);

/* An invocation that has ended. Its texts live during the callback. */
typedef struct li_private_invocation {
    li_id id;
    const char *function;
    const char *status;   /* "success", "error" or "timeout" */
    uint64_t duration_ns; /* with the init phase */
    uint32_t attempt;     /* of an asynchronous event, from 1 */
    int is_event;
} li_private_invocation;

/* Any thread calls these, and they must not call the engine. */
typedef struct li_private_observer {
    /* Comes before the invocations with this ID begin. kind is that of a trigger or a mapping, or "function-url".
     * n_records is 0 except for a batch. */
    void (*caused)(const li_id *id, const char *kind, const char *source_arn, size_t n_records);
    void (*ended)(const li_private_invocation *invocation);
} li_private_observer;

/* Call it before the engine runs anything. The observer must outlive the engine. */
LI_API void li_private_observer_set(li_engine *engine, const li_private_observer *observer);
/* Calls `caused` of the engine's observer, if it has one. */
LI_API void li_private_observer_note_cause(li_engine *engine, const li_id *id, const char *kind, const char *source_arn,
                                           size_t n_records);

/* In the text of li_engine_check_backends, the callback's own words follow these. The API's health route leaves them out. */
#define LII_CALLBACK_REFUSED "the callback has refused a record"

#endif
