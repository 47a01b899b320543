/* extend.h - what triggers and mappings (layer 4) get of the engine beyond its public API: timers, ids, journal lines, and
 * a place for their registries. */
#ifndef LII_ENGINE_EXTEND_H
#define LII_ENGINE_EXTEND_H

#include <stdatomic.h>
#include <string.h>

#include <lambdainvoke/lambdainvoke.h>

#include "base/quarantine.h"
#include "base/buf.h"
#include "base/heap.h"
#include "engine/base/loss.h"
#include "engine/base/outage.h"

li_status lii_engine_check_fork(const li_engine *engine, li_error *err); /* LI_E_FORKED in a child; before any lock */
const li_allocator *lii_engine_allocator(const li_engine *engine);
uint64_t lii_engine_now_ns(const li_engine *engine);                     /* the clock's monotonic reading */
uint64_t lii_engine_ns_of_ms(const li_engine *engine, uint64_t steady_ms); /* a steady time as that reading; saturates */
/* Durations are measured in steady time, and li_engine_now_ms is a date (base/dates.c). These may be called under any lock. */
uint64_t lii_engine_steady_ms(const li_engine *engine);
int64_t lii_engine_offset_ms(const li_engine *engine);                   /* the date minus the steady time; it compares the clocks */
uint64_t lii_engine_date_of(const li_engine *engine, uint64_t steady_ms); /* these two use the last comparison, and keep 0 */
uint64_t lii_engine_steady_of(const li_engine *engine, uint64_t date_ms);
void lii_engine_on_step(li_engine *engine, void (*changed)(li_engine *engine)); /* called without a lock after the offset has changed */
void lii_engine_before_free(li_engine *engine, void (*finish)(li_engine *engine)); /* li_engine_free calls it on the whole, idle engine */
void lii_engine_new_id(li_engine *engine, li_id *id);                    /* from the seeded generator; any thread */
const struct lii_cluster *lii_engine_cluster(const li_engine *engine);   /* base/cluster.h; never NULL */
int lii_engine_is_shared(const li_engine *engine);                       /* other engines may have the same queue and settings */
/* What a schedule or a setting is that this thread makes now. */
typedef enum lii_stage {
    LII_STAGE_DECLARING, /* a declaration */
    LII_STAGE_RUNNING,   /* the engine has run, or this is a handler: it becomes a declaration only if a prune follows */
    LII_STAGE_PRUNED     /* never a declaration, or a second prune would declare what customers have made */
} lii_stage;
lii_stage lii_engine_stage(const li_engine *engine);
void lii_engine_note_prune(li_engine *engine);
const atomic_llong *lii_engine_setting(li_engine *engine, const char *name);   /* for hot paths, instead of li_config_get; the name must exist */
const li_codec *lii_engine_codec(const li_engine *engine);               /* may be NULL */
li_zones *lii_engine_zones(const li_engine *engine);                     /* may be NULL */
/* Gets the timeout of a function, and whether it is bound to "poll:". is_poll may be NULL. LI_E_NOT_FOUND: it cannot be invoked, because it
 * does not exist or has no handler yet. */
li_status lii_function_timeout(li_engine *engine, const char *name, uint64_t *timeout_ms, int *is_poll);
/* Whether the engine shares its queue, and cannot run the function itself. May block. */
int lii_function_is_for_others(li_engine *engine, const char *name);
/* Say for how long the queues that a function reads hide messages; UINT64_MAX: it reads none. From then on it is refused a longer
 * time-out. LI_E_INVALID: it has one already, and nothing has changed. */
li_status lii_function_set_hidden(li_engine *engine, const char *name, uint64_t hidden_ms, li_error *err);
void lii_engine_journal(li_engine *engine, int32_t step, const li_id *id, const char *function, uint32_t attempt,
                        const char *why);  /* function and why must be static or live until the engine is freed */
uint64_t lii_engine_random(li_engine *engine);                           /* from the seeded generator; any thread */
int lii_engine_has_history(const li_engine *engine);                     /* li_history_add would store an entry */

/* A consumer follows the pause and the rate limit of its function (settings/pacing.c). This must live as long as the engine. */
typedef struct lii_pacer {
    atomic_int is_paused;
    void (*wake)(void *user); /* one of the two has changed; no lock is held */
    void *user;
    li_function *function;
} lii_pacer;
li_status lii_pacer_attach(li_engine *engine, const char *name, lii_pacer *pacer, li_error *err);
void lii_pacer_detach(lii_pacer *pacer);
/* How many of max starts the rate limit allows now. If it allows none, *wait_ms gets the time until it does. */
size_t lii_pacer_allows(const lii_pacer *pacer, size_t max, uint64_t *wait_ms);
int lii_pacer_start(const lii_pacer *pacer); /* counts a start, or returns 0 if it has to wait */

/* Whether a mapping may start batches; during a shutdown it may not. is_volatile: its records would be lost when the process exits. */
int lii_engine_starts_work(const li_engine *engine, int is_volatile);
int lii_engine_skips_callbacks(const li_engine *engine); /* it is closed, and the setting close.callbacks is 0 */
/* A caller begins (1) or ceases (-1) to wait for a durable execution. While any caller waits, a shutdown lets durable functions run. */
void lii_engine_await(li_engine *engine, int change);

/* The faults that lambdainvoke/explore.h does not list, because only the library offers them. */
enum {
    LII_EXPLORE_DUPLICATE = 64,
    LII_EXPLORE_OVERLAP = 128,
    LII_EXPLORE_BATCHING = 512,
    LII_EXPLORE_SCATTER = 2048, /* the halves of a batch run at the same time */
    LII_EXPLORE_REPLAY = 1024, /* the invocation of a durable function ends after a checkpoint */
    LII_EXPLORE_STALE_READ = 1 << 13,
    LII_EXPLORE_LATE_DUPLICATE = 1 << 14,
    LII_EXPLORE_TOPIC_DUPLICATE = 1 << 15,
    LII_EXPLORE_PARTIAL_ENTRY = 1 << 16, /* LI_EXPLORE_ENTRY_ERROR where release 0.4 did not inject it */
    LII_EXPLORE_CANCELLED = 1 << 17,     /* a transaction */
    LII_EXPLORE_FUNCTION_ERROR = 1 << 18,
    LII_EXPLORE_HTTP_CRASH = 1 << 19,
    LII_EXPLORE_HTTP_DELAY = 1 << 20,
    LII_EXPLORE_STALE_CHECK = 1 << 21, /* a stale read that counts only if it makes its invocation change something */
    LII_EXPLORE_HTTP_ERROR = 1 << 22,
    LII_EXPLORE_STALE_ALL = 1 << 23, /* a stale read that misses all recent writes */
    LII_EXPLORE_STALE_ALL_CHECK = 1 << 24,
    LII_EXPLORE_STALE_READS = LII_EXPLORE_STALE_READ | LII_EXPLORE_STALE_ALL,
    LII_EXPLORE_STALE_CHECKS = LII_EXPLORE_STALE_CHECK | LII_EXPLORE_STALE_ALL_CHECK,
    LII_EXPLORE_EXTRA = 1 << 30 /* no fault: release 0.4 did not have this point, so its tokens do not count it */
};
/* Flags of a call that delivers a batch, which only an engine that explores accepts. */
enum {
    LII_INVOKE_BATCH = 1 << 17,
    LII_INVOKE_UNORDERED = 1 << 18, /* it may be delivered twice at once */
    LII_INVOKE_TIGHT = 1 << 19,     /* a delay would let its visibility timeout expire */
    LII_INVOKE_WHOLE = 1 << 20,     /* it gets no crash and no error */
    LII_INVOKE_OF_BATCH = LII_INVOKE_BATCH | LII_INVOKE_UNORDERED | LII_INVOKE_TIGHT | LII_INVOKE_WHOLE
};
int lii_engine_explores(const li_engine *engine);
/* Ask the explorer about a delivery, such as "a batch". Returns one of the possible faults, or 0. Only while the engine explores. */
uint32_t lii_explore_delivery(li_engine *engine, const char *function, const char *what, uint32_t possible);
/* li_explore_call, which also takes the faults above. It returns a variant of a fault as that fault. */
uint32_t lii_explore_announce(li_invocation *invocation, const char *what, const char *where, uint32_t possible);
int lii_explore_awaits(li_engine *engine, uint32_t faults); /* the current scenario will still inject one of them */
int lii_explore_has_injected(li_engine *engine);            /* the current scenario has had a fault */
/* A place for the state of lib/explore/, which the engine frees with release. It holds NULL at first. */
void **lii_explore_state(li_engine *engine, void (*release)(void *state));
void lii_explore_note_left_out(li_engine *engine); /* a fault would let a visibility timeout expire. Only while it explores */
void lii_explore_note_expiry(li_engine *engine);   /* a batch has succeeded after its visibility timeout */
void lii_explore_note_dead_letters(li_engine *engine, size_t n); /* events or records in a dead-letter queue or failure destination */
void lii_explore_note_failure(li_engine *engine, const char *function); /* an attempt of an event or a batch has failed */

/* A sample for the metrics sink, by its AWS name; nothing without a sink, or of 0. */
int lii_engine_is_measured(const li_engine *engine);                     /* it has a metrics sink */
void lii_engine_measure(li_engine *engine, const char *metric, const char *function, const char *resource, uint64_t value);
li_slice lii_engine_trace(li_engine *engine); /* of the handler that this thread is in: lives until it answers; empty: in none */

const li_logger *lii_engine_logger(const li_engine *engine);             /* may be NULL */
uint64_t lii_engine_serial(const li_engine *engine);                     /* no other engine of this process ever has it */
int lii_inside_function(const li_engine *engine, const char *function, size_t len); /* this thread is inside its handler of that name */

/* The event of a durable function is not over with its handler's answer: it goes back into the queue, under the same id, until its
 * execution has ended. Who remembers what was done meanwhile is the part lib/durable: it fills this. Called without a lock. */
enum { LII_TURNS = 254 };                /* function_failures of such an event: it has no retries, and no age once it has begun */
/* flags of an event that is submitted alone: such a one, with the id request_id and the limits of its type; of a call: the function runs, and begins no execution */
enum { LII_INVOKE_TURNS = 1 << 16 };
/* A flag of li_event_submit: the event gets request_id as its ID. */
enum { LII_INVOKE_EVENT_WITH_ID = 1 << 21 };
/* An event with a key gets its client_context, which events do not otherwise use, as the tail LI_TAIL_ORIGIN. */
enum { LII_INVOKE_REDRIVE = 1 << 22 };
/* The run of a schedule may have both kinds of key. If its idempotency key is taken, on_accepted gets an ID that is all zero. */
enum { LII_INVOKE_BOTH_KEYS = 1 << 23 };
int lii_engine_is_observed(const li_engine *engine);     /* li_private_observer_set */
typedef struct lii_turns {
    /* Somebody calls a durable function: done is told the end of the execution that begins, or after a quarter of an hour that there is
     * none yet. An error: nothing has begun. */
    li_status (*call)(li_engine *engine, const char *function, const char *qualifier, li_slice payload, const li_invoke_options *options,
                      li_invoke_done done, void *user, li_error *err);
    /* A durable function is about to run, for an event or a call. *payload is what it gets, *context its client's, request_id a text: all may be changed.
     * -1: it runs; else it need not, and this is its answer. */
    int32_t (*begin)(li_invocation *invocation, int is_event, const char **payload, size_t *len, li_slice *context, char *request_id);
    /* Its event was answered. When it is due again; 0: the execution has ended, and answer and function_error say how. */
    uint64_t (*end)(li_invocation *invocation, li_slice *answer, int32_t *function_error);
    void (*over)(li_engine *engine, const li_id *id, int32_t drop_reason);   /* the event is about to leave the queue, however it ended */
    /* Which version an execution runs on, whatever its event was sent to. LI_OK: version has it; else there is none, or it is not known now. */
    li_status (*version)(li_engine *engine, const li_id *id, char version[24]);
    /* Its handler overran, end was called for it, and now it has returned. */
    void (*left)(li_invocation *invocation);
    /* Calls each for the executions that will go on by themselves. Returns 0 if that is not known, because some are only in the store. */
    int (*pending)(li_engine *engine, void (*each)(void *user, const char *function, const char *what), void *user);
    const char *asleep;      /* a handler that answers with this has ended its turn, though it says PENDING: nobody else will answer */
} lii_turns;
void lii_turns_set(li_engine *engine, const lii_turns *turns);
/* How many such events the queue had when it was opened, and what lii_id_number makes of their ids, added up: two sets of random ids with the
 * same sum are the same set. sum may be NULL. */
uint64_t lii_turns_found(const li_engine *engine, uint64_t *sum);
static inline uint64_t lii_id_number(const void *id)
{
    uint64_t words[2];

    memcpy(words, id, sizeof words);
    return (words[0] ^ (words[1] << 31 | words[1] >> 33)) * UINT64_C(0x9E3779B97F4A7C15);
}
int lii_invocation_is_event(const li_invocation *invocation);            /* it is asynchronous */
int lii_invocation_goes_on(const li_invocation *invocation);             /* it timed out, and its handler still has it */
_Atomic(void *) *lii_invocation_turn(li_invocation *invocation);         /* what the part keeps with it, from begin to end; NULL else */
const li_id *lii_invocation_id(const li_invocation *invocation, const char **binding);  /* and what its function is bound to, as li_function_info has it */
li_status lii_event_move(li_engine *engine, const li_id *id, uint64_t due_ms);  /* one that waits. LI_E_STATE: it runs; LI_E_BUSY: the queue is failing; LI_E_NOT_FOUND */
/* All events of a function, in one walk. take is called under the queue's lock. */
void lii_event_ids(li_engine *engine, const char *name, void (*take)(void *user, const li_id *id), void *user);

#define LII_RETRY_BY_POLICY UINT64_MAX /* of a retry_after_ms */
#define LII_RETRY_NEVER (UINT64_MAX - 1)
#define LII_RETRY_SNOOZE (UINT64_MAX - 2)

/* The invocation of a parent process that a child's engine runs (li_worker_main). It applies to the synchronous call with this ID. */
typedef struct lii_parent_call {
    li_id id;
    uint64_t deadline_ns;           /* on the engine's clock. The parent enforces it, so the function's own timeout does not apply */
    uint32_t attempt;
    uint32_t memory_mb;
    int can_retry;                  /* as lii_invocation_can_retry says in the parent */
    atomic_ullong retry_after_ms;   /* out; or LII_RETRY_* */
    atomic_ullong snooze_ms;        /* out, with LII_RETRY_SNOOZE */
} lii_parent_call;
void lii_engine_set_parent_call(li_engine *engine, lii_parent_call *call); /* borrowed; NULL: none */
int lii_invocation_can_retry(li_invocation *invocation);                   /* it accepts a snooze, retry_after and no_retry */
/* li_invocation_exit, whose error message ends with the last output of the process. */
li_status lii_invocation_exit_with(li_invocation *invocation, int32_t status, li_slice output);
#define LII_LAST_OUTPUT "; last output: "

/* A mapping lends its records to an invocation until done is called. A handler can outlast that, so it reaches the loan only under a lock. */
typedef struct lii_loan {
    /* Builds the event on demand. lender outlives all invocations. NULL: the payload is the event. */
    li_status (*write_event)(void *lender, li_invocation *invocation, lii_buf *event);
    void *lender;
    uint32_t attempt;
    int32_t is_of_consumer;  /* it may start during a shutdown, and its handler may set retry_after_ms */
    uint64_t retry_after_ms; /* or LII_RETRY_* */
    uint64_t snooze_ms;      /* with LII_RETRY_SNOOZE */
    int32_t awaits_handler;  /* after a timeout, the lender waits for the end of the handler */
    struct {                 /* the engine's, under its lock */
        li_invocation *invocation;
        struct lii_timer *timer;
    } overrun;
} lii_loan;

/* As li_invoke_begin, with a payload that is not copied. It is not empty, and its buffer is given to the invocation: event has another one,
 * of any size and content, before done is called. When done gets an error, or is not called, event is as it was. event is NULL if the loan
 * has write_event. */
li_status lii_invoke_give(li_engine *engine, const char *name, lii_buf *event, const li_invoke_options *options, lii_loan *loan,
                          li_invoke_done done, void *user);
struct li_relay *lii_invocation_relay(const li_invocation *invocation); /* of li_engine_relay, or NULL */
lii_loan *lii_loan_lock(li_invocation *invocation); /* NULL: it has none, or no longer; it is locked in any case. Hold it only briefly */
void lii_loan_unlock(li_invocation *invocation);

/* The state of lambdainvoke/batch.h, which begins with this. The invocation frees it when the handler has finished. */
typedef struct lii_attachment {
    void (*free)(struct lii_attachment *attachment);
} lii_attachment;
lii_attachment *lii_attachment_get(const li_invocation *invocation); /* NULL: this run has none yet */
void lii_attachment_set(li_invocation *invocation, lii_attachment *attachment);
/* Moves the error document of li_invocation_fail to out, and returns 1; 0 without one. -1: the result stands, or out is NULL. */
int lii_invocation_take_failure(li_invocation *invocation, lii_buf *out);

/* For a loan with awaits_handler, from the call of done on. The loan must stay until is_overrun has returned 0, or it is forgotten.
 * A pending handler may never respond, so it counts as ended 15 minutes after its timeout, which is Lambda's longest timeout. */
int lii_loan_is_overrun(li_engine *engine, lii_loan *loan); /* its handler has timed out, and has not ended */
/* Sets the timer for the handler's end, but for latest_ns at the latest. It may run earlier. Errors: LI_E_NOMEM. */
li_status lii_loan_await_handler(li_engine *engine, lii_loan *loan, struct lii_timer *timer, uint64_t latest_ns);
void lii_loan_forget_handler(li_engine *engine, lii_loan *loan);

/* A destination by its target, retained until it is released; NULL and why: there is none, or no more may be made. */
typedef struct lii_target_entry lii_target_entry;
struct lii_arn;
int lii_engine_owns(const li_engine *engine, const struct lii_arn *arn);  /* it is of the engine's region and account */
lii_target_entry *lii_destination_find(li_engine *engine, const char *target, li_status *status);
int lii_destination_is_local_queue(li_engine *engine, const char *target); /* flushing the engine's queue completes a put */
int lii_destination_exists(li_engine *engine, const char *target, size_t len);
int lii_destination_is_missing(li_engine *engine, const char *target); /* a record for it would fail now. This creates no queue */
void lii_destination_release(li_engine *engine, lii_target_entry *entry);
/* Hand it a record, once: nothing is tried again. LI_OK: done is called, now or later; the record is borrowed until then. */
li_status lii_destination_put(lii_target_entry *entry, const li_record *record, li_destination_done done, void *user);
/* Must follow each lii_destination_put. Records its result for the log and the health check. n_attempts counts the record's attempts, including this one. It is 0 for a
 * message, which is not sent again. */
void lii_destination_note(lii_target_entry *entry, li_status status, uint32_t n_attempts);

/* resolve provides the destinations of a layer above, such as local topics. It is asked for an ARN that has no registered destination. */
typedef li_status (*lii_resolver)(li_engine *engine, const char *target, li_destination *destination);
void lii_destination_resolver_set(li_engine *engine, lii_resolver resolve);
/* Whether a put to this destination waits for a disk or a server outside the engine. */
int lii_destination_is_external(const lii_target_entry *entry);
/* Such a put begins (1) or has ended (-1). Meanwhile a shutdown waits, and the engine cannot be freed. */
void lii_engine_count_delivery(li_engine *engine, int change);

/* A timer of the engine's one heap: run(timer) is called without any lock, by a step or a worker, once for each set, in
 * order of (due, sequence of the set). Zero it, fill run and user, then set. It may be set again from inside run. */
typedef struct lii_timer {
    lii_heap_node node;
    void (*run)(struct lii_timer *timer);
    void *user;
    uint32_t state;     /* the engine's */
    int8_t keeps_lock;  /* 1: run is called under engine.lock and unlocks it, so no thread can act between the expiry and run */
    int8_t is_once;     /* 1: run may free the timer; such a one cannot be cancelled while it runs */
    atomic_short is_passive;   /* 1: it repeats for ever, or waits for someone outside, so li_engine_pending does not count it */
    const char *function;      /* the function of a mapping, for li_engine_pending; NULL for other timers */
    pthread_t runner;   /* the engine's */
    struct lii_urgency *urgency; /* NULL: it waits for a worker */
} lii_timer;

/* If a timer points to one of these, a spare thread runs it while all workers are busy. It must call no handler. */
typedef struct lii_urgency {
    lii_heap_node node;
    lii_timer *timer;
} lii_urgency;

/* Set or move. LI_E_NOMEM: not set; cannot happen for a timer that is set, runs, or has been reserved. */
li_status lii_timer_set(li_engine *engine, lii_timer *timer, uint64_t due_ns);
/* Not set any more, and (unless called from inside run itself) not running: its memory may go. */
void lii_timer_cancel(li_engine *engine, lii_timer *timer);
/* Unsets a timer that has not begun to run, and then returns 1. */
int lii_timer_withdraw(li_engine *engine, lii_timer *timer);
int lii_engine_is_threaded(li_engine *engine);
uint32_t lii_engine_workers(li_engine *engine); /* how many timers can run at once; 1 in a driven engine */

/* The sender of records (event/sender.c). Functions, triggers and mappings send all their records through it. */
typedef enum lii_send_result {
    LII_SEND_TAKEN,     /* by the destination, or with delivery.queued by the engine's queue */
    LII_SEND_RETRY,     /* the owner sends it again after wait_ms */
    LII_SEND_UNQUEUED,  /* the same, because the engine's queue has refused it too. This can go on for days */
    LII_SEND_DISCARDED, /* it gets no more attempts, and the owner reports the loss */
    LII_SEND_ABANDONED  /* the engine is being freed. The owner may only log and free its memory */
} lii_send_result;

/* Why an attempt has not reached the destination. */
typedef enum lii_obstacle {
    LII_OBSTACLE_NONE,
    LII_OBSTACLE_FAULT,
    LII_OBSTACLE_MISSING,
    LII_OBSTACLE_BACKLOG,
    LII_OBSTACLE_CLOSED /* it is a callback, and the engine skips those */
} lii_obstacle;

typedef struct lii_sending lii_sending;

/* The callbacks are called without a lock. */
typedef struct lii_sending_owner {
    void (*done)(lii_sending *sending, lii_send_result result); /* once for each lii_send, perhaps before that returns */
    void (*attempting)(lii_sending *sending);                   /* before each attempt, when obstacle is set; may be NULL */
    int is_queue;   /* its records are in the engine's queue already */
    int is_mapping; /* any error gets three attempts (ESM-205) */
    int is_patient; /* a full backlog of the destination uses up no attempt */
    int is_endless; /* it holds its records until they are taken, so they are never queued or discarded */
} lii_sending_owner;

enum { LII_RECORD_ERROR_SIZE = 784, LII_RECORD_ATTRIBUTES_MAX = 10 };

/* A record on its way. Its owner embeds it, and uses it only between done and the next lii_send. */
struct lii_sending {
    li_record record;      /* the owner fills it in, except for size and error. target must end in a NUL */
    uint32_t n_attempts;   /* that have failed; the owner may set it */
    li_status status;      /* of the last attempt */
    int is_remote; /* the last attempt went to a destination with LII_DESTINATION_REMOTE */
    int is_callback;       /* the last destination that was found has LI_DESTINATION_CALLBACK */
    lii_obstacle obstacle; /* of the last attempt */
    uint64_t wait_ms;
    li_engine *engine;
    /* The other members are the sender's. */
    const lii_sending_owner *owner;
    lii_sending *next, *previous; /* engine.lock */
    int state;                    /* engine.lock */
    li_status response;           /* engine.lock */
    lii_target_entry *entry;      /* while the destination has the record */
    lii_timer timer;
    char error[LII_RECORD_ERROR_SIZE];
};

/* sending must be zeroed. This fails only with LI_E_NOMEM, and lii_sending_fini is allowed then too. */
li_status lii_sending_init(lii_sending *sending, li_engine *engine, const lii_sending_owner *owner);
void lii_sending_fini(lii_sending *sending);
void lii_send(lii_sending *sending);       /* makes one attempt, on this thread */
void lii_send_again(lii_sending *sending); /* makes one after wait_ms, on a timer */
const char *lii_sending_why(const lii_sending *sending); /* describes the last failure */
int lii_sendings_are_too_many(li_engine *engine);        /* more than limits.deliveries */
enum { LII_QUEUED_ATTEMPTS = 25, LII_QUEUED_WAIT_MS = 5000 }; /* of a record in a job queue, and of the default below */
int lii_undelivered_is_default(const li_engine *engine); /* persistent storage, a real clock, and no delivery.* setting */
int lii_undelivered_is_on(const li_engine *engine);      /* by that default, or by the setting delivery.queued */

/* In poll mode, work that could start lists an offer, and waits for a caller (invocation/offer.c). The caller then runs the function
 * of the offer's timer on its own thread, so that function must allow concurrent runs, and its timer must live as long as the engine.
 * Each run must set the offer anew. Zero an offer at first. engine.lock guards its members. */
typedef struct lii_offer {
    struct lii_offer *next, *previous;
    li_function *function;     /* NULL: it is not listed */
    lii_timer *timer;
    uint64_t n_reviews;        /* when it was last pulled; after another review, the engine runs it even without a caller */
} lii_offer;

/* The function of this name if its batches start only for a caller, or else NULL. */
li_function *lii_function_pulled(li_engine *engine, const char *name);
/* Lists the offer, or withdraws it if function is NULL. */
void lii_offer_set(li_engine *engine, lii_offer *offer, li_function *function, lii_timer *timer);
/* Whether this thread runs an offer for a caller who still needs an invocation of this function. */
int lii_poll_has_caller(const li_function *function);

/* The store of settings (store.h): write a change before it is seen. May block: with no lock that a handler or a step may
 * need. is_given: 0 when it is the engine's own in memory, which ends with the engine: what is in memory anyway need not go
 * there. */
int lii_store_is_given(const li_engine *engine);
/* Makes sure that the events submitted so far are stored no later than the next write to the store. May block. Returns 0 if it cannot,
 * because one of them waits for a transaction of another database session. */
int lii_engine_order_writes(li_engine *engine);
li_status lii_queue_check(li_engine *engine, li_error *err);    /* the queue's own part of li_engine_check */
int lii_queue_cannot_write(li_engine *engine);                  /* that has found an I/O error; a deleted file still works */
void lii_engine_flush_queue(li_engine *engine); /* waits until the queue has committed what it was given */
int lii_engine_is_durable(const li_engine *engine);   /* its queue is */
li_status lii_store_get(li_engine *engine, li_slice table, li_slice key,
                        void (*value)(void *user, const char *data, size_t len), void *user);
li_status lii_store_write(li_engine *engine, const li_store_change *changes, size_t n, li_error *err);
li_status lii_store_each(li_engine *engine, li_slice table, int32_t (*each)(void *user, li_slice key, li_slice value),
                         void *user);
/* Whether this thread is applying the changes of other engines (settings/follow.c). Those are in the store already, so lii_store_write does
 * nothing meanwhile, and whatever else all engines share must be left alone. */
int lii_settings_is_applying(const li_engine *engine);
/* For the start of a public function, because an engine that is never stepped has no other occasion: applies the changes of other engines that are
 * known to exist, or with is_forced, asks the store for them. The caller holds no lock. Returns 1 if it has refreshed. engine may be NULL. */
int lii_settings_catch_up(li_engine *engine, int is_forced);
/* Forces that in an engine that only sends, at most every 100 ms. Such an engine does not hear that a trigger has changed. */
void lii_settings_refresh_if_stale(li_engine *engine);
/* li_settings_lock for the library's own changes. It refreshes only an engine that follows by itself. li_settings_unlock ends it. */
li_status lii_settings_hold(li_engine *engine, li_error *err);
int lii_settings_may_lag(const li_engine *engine); /* its store is shared, and lii_settings_hold leaves the refresh to the application */
/* li_settings_watch turns that step off, because the application may hold a lock that its callback takes. This function, for our own tables, does not. */
li_status lii_settings_watch(li_engine *engine, const char *table, li_settings_changed changed, void *user, li_error *err);
/* li_function_describe without that step, for callers that hold a lock. */
li_status lii_function_describe(li_engine *engine, const char *name, size_t name_len, const char *qualifier, size_t qualifier_len,
                                li_function_info *info, li_error *err);
/* The state of an event as this engine alone knows it (LI_EVENT_*), or 0. */
int32_t lii_event_state(li_engine *engine, const li_id *id);
/* Whether the engine has been started, and the application refreshes its settings while it runs. */
int lii_settings_are_live(const li_engine *engine);

/* What a registry keeps in the store lives from the engine's first step or start on, though nobody asks for it: functions, queues
 * and kinds of parts are there by then. The registry takes part by a row in lib/open.c. */
typedef struct lii_stored {
    const char *table;                     /* of the store; NULL: the end of the list */
    li_status (*live)(li_engine *engine);  /* called without a lock when the table has rows; may be NULL. An error: again a second later */
    li_settings_changed follow;            /* applies a row that another engine has changed; its user is the engine */
    li_store_apply follow_together;        /* in place of follow: gets all rows of a refresh, also those of other tables */
    li_status (*store_lost)(li_engine *engine, li_error *err); /* writes the lost rows that it has kept (settings/lost.c); may be NULL */
} lii_stored;
/* While changes are applied: whether this is a lost row that the engine may keep, and whether it keeps that function. */
int lii_settings_is_lost(const li_engine *engine, const li_store_change *change);
int lii_function_is_lost(li_engine *engine, li_slice name);
li_status lii_engine_new(li_engine **engine, const li_engine_options *options, const lii_stored *stored, li_error *err);
void lii_backends_free(const li_engine_options *options); /* those that an engine would have taken */
li_status lii_engine_set_job_defaults(li_engine *engine, li_error *err);
int lii_engine_gives_job_timeout(const li_engine *engine); /* it has those defaults, and its limits still allow LI_JOBS_TIMEOUT_MS */

struct lii_loss;
/* The test kit of an engine (lib/kit). enter precedes each handler and init, and leave follows it. If enter returns 0, the attempt fails
 * without either. */
typedef struct lii_harness {
    int (*enter)(struct lii_harness *harness, li_invocation *invocation, int is_init);
    void (*leave)(struct lii_harness *harness);
    li_status (*check_registration)(struct lii_harness *harness, li_slice function, li_error *err); /* by li_function_register */
    li_status (*find_function)(struct lii_harness *harness, li_slice given, char *physical, size_t size, li_error *err);
    void (*warn)(struct lii_harness *harness, const char *text); /* also in a test that has no logger */
    void (*lose)(struct lii_harness *harness, const struct lii_loss *loss, const char *text); /* by lii_loss_report */
    int has_template;
} lii_harness;
void lii_engine_set_harness(li_engine *engine, lii_harness *harness); /* before anything runs */
lii_harness *lii_engine_harness(const li_engine *engine);             /* NULL: the engine is not a test */
/* Adds a line to the timeline of a test, also in a package. Other engines ignore it. what is "", or LII_NOTE_FAILURE for a line that a shortened report keeps. */
void lii_harness_note_as(li_engine *engine, const char *what, const char *format, ...) __attribute__((format(printf, 3, 4)));
#define lii_harness_note(engine, ...) lii_harness_note_as(engine, "", __VA_ARGS__)
#define LII_NOTE_FAILURE "failure"
#define LII_PENDING_MAPPING "an event source mapping" /* in li_engine_pending */
#define LII_PENDING_EXECUTION "a durable execution" /* in li_engine_pending */
/* The environment variables as NAME NUL VALUE NUL, up to an empty name. A later one takes precedence. NULL: out of memory. */
const char *lii_invocation_variables(li_invocation *invocation);
/* Gives a function the handler of a spec, or the one that is registered under a symbol, and keeps its settings. A published version keeps
 * a handler that it has, except in a test. The spec's release is called as by li_function_register. */
struct li_function_spec;
li_status lii_function_set_handler(li_engine *engine, const char *name, const struct li_function_spec *spec, li_error *err);
li_status lii_function_share_handler(li_engine *engine, const char *name, const char *symbol, li_error *err);

/* Takes the handler from a function in this process only, as if it had been read from the store and not registered. */
void lii_function_unbind(li_engine *engine, const char *name);

/* The settings of a function that li_engine_prune can reset: the LI_OPTION_* of wiring.h, and these. */
enum { LII_OPTION_BACKOFF = LI_OPTION_BACKOFF_MS, /* with its cap, so LI_OPTION_BACKOFF_MAX_MS is no setting of its own */
       LII_OPTION_JITTER = LI_OPTION_JITTER_PERCENT,
       LII_OPTION_VARIABLE,
       LII_OPTION_COUNT };
#define LII_OPTION_BIT(option) (UINT32_C(1) << (option))
/* What this run has given a function other than by short calls (settings/baseline.c). */
typedef struct lii_baseline {
    uint32_t set;        /* LII_OPTION_BIT of each setting that a long call has changed last */
    uint32_t timeout_ms; /* this and the next are those of its registration; 0: this run has not registered it */
    char dead_letter[264];
} lii_baseline;
/* attributes may be NULL, and gets those of the registration. A function that does not exist gives zeros. */
void lii_baseline_get(li_engine *engine, const char *name, lii_baseline *baseline, lii_buf *attributes);
void lii_baseline_unset(li_engine *engine, const char *name, int32_t option); /* the last change was a short call's */
/* Gives one setting of an event invoke config its default, and removes a config that has no other. */
li_status lii_event_config_reset(li_engine *engine, const char *name, int32_t option, li_error *err);

/* One registry a topic, freed with the engine (before functions and queues go) in reverse order of this list. */
enum { LII_REGISTRY_BUSES = 0, LII_REGISTRY_TRIGGERS = 1, LII_REGISTRY_MAPPINGS = 2, LII_REGISTRY_POLICIES = 3,
       LII_REGISTRY_LATER = 4, LII_REGISTRY_STREAMS = 5, LII_REGISTRY_ROLES = 6, LII_REGISTRY_LOCAL_STREAMS = 7,
       LII_REGISTRY_DURABLE = 8, LII_REGISTRY_TOPICS = 9, LII_REGISTRY_POLLS = 10, LII_REGISTRY_FEEDER = 11,
       LII_REGISTRY_VERDICTS = 12, LII_REGISTRY_CONTROL = 13, LII_REGISTRY_NAMES = 14, LII_REGISTRY_COUNT = 15 };

/* The next two take up to LII_FAILED_BATCH failed events (base/format/failed.h). */
typedef struct lii_redrive {
    li_id id;
    li_id new_id;   /* out */
    li_error error; /* out; its status is LI_OK if the event was queued */
} lii_redrive;
/* li_event_redrive for each, in order. With keeps, they also stay among the failed events. After an error, they may be both queued and listed. */
li_status lii_failed_redrive_batch(li_engine *engine, lii_redrive *events, size_t n, int keeps, li_error *err);
li_status lii_failed_remove(li_engine *engine, const li_id *ids, size_t n, li_error *err); /* in one write; an unknown ID is no error */
struct lii_outbox_query;
li_status lii_engine_read_outbox(li_engine *engine, const struct lii_outbox_query *query, li_error *err);
/* The records that wait in the queue for one destination (event/undelivered.c). */
typedef struct lii_waiting_records {
    li_slice target;
    li_slice error;              /* the last one of the record that is due next */
    uint64_t n;
    uint64_t due_ms;             /* the date of the next attempt */
} lii_waiting_records;
typedef void (*lii_waiting_records_visitor)(void *user, const lii_waiting_records *records); /* it must not call the engine */
li_status lii_undelivered_count(li_engine *engine, lii_waiting_records_visitor each, void *user, li_error *err);
li_status lii_undelivered_run_now(li_engine *engine, uint64_t *n, li_error *err); /* adds to *n */
li_status lii_quarantine_count(li_engine *engine, uint64_t *n);
/* Visits up to LII_FAILED_BATCH rows of the quarantine, and restores the intact ones for which choose returns 1 (event/quarantine.c). */
typedef int (*lii_quarantine_chooser)(void *user, const lii_quarantined *row, lii_quarantined_kind kind);
li_status lii_quarantine_page(li_engine *engine, uint64_t after, lii_quarantine_chooser choose, void *user, li_error *err);

/* The first member of LII_REGISTRY_CONTROL, whose thread calls the engine without the application's knowledge. */
typedef struct lii_controller {
    pthread_mutex_t lock; /* held during those calls, so it comes before all locks of the engine */
    int is_closed;        /* the engine is being freed, and gets no more calls */
    void (*abandon)(struct lii_controller *controller);
} lii_controller;

/* The registry of a topic; make(engine) makes it on first use (may return NULL: no memory), free(registry) ends it.
 * Any thread; make may be called twice at once: one result is freed again. */
void *lii_engine_registry(li_engine *engine, int which, void *(*make)(li_engine *engine), void (*free)(void *registry));
/* How many things a registry holds: the gauge of its limit. count takes the registry's own lock; from make. */
void lii_registry_counts(li_engine *engine, int which, uint64_t (*count)(void *registry));
/* What a registry does when a function has been removed: called without a lock. From make. */
void lii_registry_removed(li_engine *engine, int which, void (*removed)(void *registry, const char *function));
/* What the registry of mappings does when a local queue has got another visibility timeout. It is called without a lock. From make. */
void lii_registry_queue_changed(li_engine *engine, void (*changed)(void *mappings, const li_local_queue *queue));
/* What the registry of mappings adds to li_metrics_text, li_engine_check_backends and the first li_engine_drain. All are called without a lock. From make. */
typedef struct lii_mapping_reports {
    li_status (*write_metrics)(void *mappings, int with_idle, lii_buf *text);
    li_status (*check)(void *mappings, li_error *err);
    void (*drain)(void *mappings);
} lii_mapping_reports;
void lii_registry_reports(li_engine *engine, const lii_mapping_reports *reports);
/* What a registry does at the end of li_engine_stop, after which the process may exit without freeing the engine. It is called without
 * a lock, possibly more than once, and while handlers still run if the stop has timed out. From make. */
void lii_registry_stopped(li_engine *engine, int which, void (*stopped)(void *registry));

#endif
