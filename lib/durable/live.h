/* live.h - executions of an engine: in memory while something happens to them, and in its store.
 *
 * The registry owns them. One that has a turn, somebody who waits for its end, or no store to rest in is in the table;
 * any other is read again when it is asked for. Its rows:
 *
 *   durable          id -> what a list shows of it, and its first events if they are short
 *   durable-name     FUNCTION/NAME -> id
 *   durable-ID       number of the first -> events, in order (rows.c)
 *   durable-left     how many an engine left that ended in order (clean.c)
 *
 * An execution's event in the queue has its id. The rows are written before the event is put, and the end is written
 * before the event leaves: so after a crash a running execution without an event gets one (recover.c), and one that has
 * ended is only delivered.
 *
 * Hosts that share a store share the executions (base/shared.h). Each adds rows to the same history: who comes too late
 * reads what the others have added, and decides again. Here an execution in memory is as new as its last row; while it
 * has a turn, its checkpoints find out.
 *
 * Locks: one of a live execution, held while it changes and its rows are written; then the registry's, for table and
 * references. The engine is called with neither, except for its store. */
#ifndef LII_DURABLE_LIVE_H
#define LII_DURABLE_LIVE_H

#include <pthread.h>
#include <stdatomic.h>

#include "base/error.h"
#include "base/options.h"
#include "base/shared.h"
#include "durable/execution.h"
#include "durable/now.h"
#include "json/scan.h"
#include "json/write.h"
#include "base/error.h"
#include "engine/extend.h"

typedef struct lii_live lii_live;
typedef struct lii_durables lii_durables;
typedef struct lii_replay lii_replay;
typedef struct lii_job lii_job;

/* A handler's view of its execution, or of one step or child of it. */
struct li_durable {
    lii_live *live;
    li_invocation *invocation; /* of the turn: when the execution has another, this one is over */
    uint32_t n_calls;          /* made here: they name the operations */
    uint32_t n_known;
    uint64_t *known; /* in a root, the types and names of the first calls, which have succeeded */
    const li_retry_policy *policy;
    const li_retry_limits *limits;
    uint32_t attempt;
    char id[65]; /* "" for the whole execution */
    struct li_durable *next;
    lii_buf result, error;
};

typedef struct lii_waiter lii_waiter;

/* What a list shows, and where an execution belongs. */
typedef struct lii_head {
    int32_t status;
    int32_t pause;         /* LII_PAUSING, LII_PAUSED or 0 */
    int32_t awaits_others; /* callbacks or functions: their answers wake it, and a crash may come in between */
    uint64_t start_ms, end_ms, timeout_s, retention_days;
    char function[72], version[24], name[72];
    char parent[128]; /* the callback id of an operation that waits for its end; "": none */
} lii_head;

/* What an execution was before it was read again: somebody may still have texts of it. */
typedef struct lii_stale {
    struct lii_stale *next;
    lii_execution x;
} lii_stale;

/* Executions in memory, in the order in which they came or had their last turn, a ring: expect.c. registry->lock */
typedef struct lii_turn {
    struct lii_turn *next, *before;
    /* what the next turn needs: the operation, where events go, the handler's view. Only to be fetched */
    const void *waits, *memory, *root, *known;
} lii_turn;

struct lii_live {
    lii_durables *registry;
    li_id id;
    uint32_t refs; /* registry->lock */
    uint32_t reserved;
    lii_turn turn;
    pthread_mutex_t lock; /* all that follows; what each turn needs stands first */
    li_status trouble;    /* it could not be read */
    int32_t has_turn;
    int32_t is_foreign;   /* its function speaks as AWS's SDKs do */
    int32_t is_out;       /* its event is, and has a reference */
    int32_t is_beginning; /* written, and whoever began it is about to put its event, or to take its rows back */
    int32_t is_cut;       /* a pause or the explorer has ended the turn, so it may make no more checkpoints */
    int32_t is_lost; /* another host has the turn, as it held this one for dead: nothing of ours is written any more */
    int32_t is_guarded; /* its event was due only to see whether the hosts live that invoke functions for it */
    li_invocation *invocation;
    uint64_t turn_ms;                             /* when the turn began */
    uint64_t token;                               /* of the next checkpoint */
    uint64_t measured_operations, measured_bytes; /* so many are in the metrics */
    li_durable *root;                             /* what the handler of the turn has; kept for the next */
    lii_replay *replay; /* NULL, except for a history that is tried on the function of today */
    lii_waiter *waiters;
    lii_execution x;
    lii_head head;
    lii_stale *stale;
    lii_buf envelope; /* what the function got */
    lii_buf answer;   /* of the last checkpoint, with the token that it had */
    uint64_t answered_token;
    char client_token[72];
    lii_buf trace;       /* text, of the last turn that needs it: functions that are invoked for it go on with it */
    li_durable *overran; /* those of turns that timed out and go on; each has a reference */
};

struct lii_durables {
    li_engine *engine;
    const li_allocator *allocator;
    pthread_mutex_t lock;
    lii_table by_id;
    lii_turn turns;                /* the ring's beginning; lock */
    lii_turn *expected;            /* in it: whose turn is next; lock */
    lii_waiter *gone;              /* waiter.c; lock */
    struct lii_deferred *deferred; /* deferred.c: timers that have not run; lock */
    lii_table calls;               /* chained_invoke.c: functions that were invoked and have not answered; lock */
    lii_table tenants;             /* tenant.c: of invocations that run; lock */
    lii_table unwritten;           /* unwritten.c: executions whose checkpoint has failed; lock */
    atomic_int has_unwritten;      /* that table has ever had an entry */
    uint64_t made_ms;
    pthread_mutex_t starting; /* a named one: looked for and written */
    lii_timer first;          /* recovers what the store has */
    struct {
        pthread_mutex_t lock; /* the innermost */
        li_durable_metrics sums;
        int32_t is_counted; /* running and paused are known: since the store was read */
        uint64_t awaiting;  /* of them, those that others wake */
    } measures;
    pthread_mutex_t jobs_lock;
    lii_job *jobs;          /* those that run; jobs_lock */
    atomic_ullong swept_ms; /* when ended ones were last forgotten */
    int32_t is_recovered;   /* each that runs has its event */
    struct {                /* clean.c: what the engine before has left */
        atomic_int stands;  /* nothing has changed since */
        uint64_t running, paused;
    } left;
    char host[24]; /* our name among those that share the store; "": nobody does */
};

/* Hosts that share the executions know of each other's events within this time. */
enum { LII_YOUNG_MS = 30000 };

/* ---- unwritten.c */
void lii_unwritten_note(lii_durables *r, const li_id *id, size_t size);
li_status lii_unwritten_check(lii_durables *r, const li_id *id); /* LI_OK: the execution may run a step */
void lii_unwritten_forget(lii_durables *r, const li_id *id);
void lii_unwritten_end(lii_durables *r);

/* ---- registry.c */
/* NULL: durable functions are not enabled; call li_durable_add for this engine */
lii_durables *lii_durables_get(li_engine *engine);

/* One by its id, with a reference and locked. NULL: *status says why. */
lii_live *lii_live_open(lii_durables *r, const li_id *id, li_status *status);
/* the same for one that begins; if it has events it had begun */
lii_live *lii_live_new(lii_durables *r, const li_id *id, const lii_head *head);
/* Each that is in memory, which are all when no store was given. each() is called with the lock of its execution. */
li_status lii_lives_each(lii_durables *r, int32_t (*each)(void *user, const li_id *id, const lii_head *head),
                         void *user);
void lii_live_retain(lii_live *live);
void lii_live_take_turn(lii_live *live); /* the same for its turn, which begins */
/* without that reference, and without its event's if it sleeps */
void lii_live_end_turn(lii_live *live, const lii_turn *needs, int sleeps);
void lii_live_close(lii_live *live);   /* unlocked, and without its reference */
void lii_live_release(lii_live *live); /* that was not locked */
li_status lii_live_read_arn(lii_durables *r, li_slice arn, li_id *id, li_error *err);
/* as lii_live_open; err has the words of the service */
lii_live *lii_live_open_arn(lii_durables *r, li_slice arn, li_status *status, li_error *err);
void lii_arn_write(const li_engine *engine, const lii_head *head, const li_id *id, char arn[LI_DURABLE_ARN_SIZE]);
void lii_live_write_arn(const lii_live *live, char arn[LI_DURABLE_ARN_SIZE]);
void lii_live_describe(const lii_live *live, char arn[LI_DURABLE_ARN_SIZE], li_durable_info *info);

/* ---- expect.c: under the registry's lock */
void lii_turn_join_locked(lii_live *live); /* it is new in memory */
void lii_turn_begins_locked(lii_live *live);
void lii_turn_leave_locked(lii_live *live); /* it goes out of memory */
/* which may free it: neighbours in memory together */
void lii_turns_each(lii_durables *r, void (*each)(lii_live *live));
/* the one whose turn is expected, if it has this id; NULL */
lii_live *lii_expected_locked(lii_durables *r, const li_id *id);

/* ---- rows.c */
enum { LII_EVENT_TABLE = 8 + LI_ID_TEXT_SIZE };
li_slice lii_event_table(const li_id *id, char out[LII_EVENT_TABLE]);
void lii_row_suffix(uint32_t n, char key[4]);
/* The row that these events become; len 0: none of them is stored. may_join: the last row may be written again, with
 * them. */
lii_row lii_row_write(const lii_execution *x, const lii_events *events, int may_join, lii_buf *out);
void lii_row_of_head(const lii_execution *x, lii_buf *out); /* the row that the head has, once more */
li_status lii_row_read(lii_execution *x, li_slice row);     /* its events are taken in */

/* ---- store.c */
enum { LII_NAME_KEY = 160 };
size_t lii_name_key(const lii_head *head, char out[LII_NAME_KEY]); /* its length */
li_status lii_live_load(lii_live *live);
/* What other hosts have added. LI_E_CONFLICT: there was something, and it has been taken in. */
li_status lii_live_catch_up(lii_live *live);
/* Events to the store, and then into the execution. An error: nothing has happened. LI_E_CONFLICT: another host was
 * first, and what it wrote has been taken in: decide again. */
li_status lii_live_commit(lii_live *live, lii_events *events, li_error *err);
/* The same for what would be said again after a crash, by time or by the handler: it is written with what comes next,
 * the end of the turn at the latest. Where hosts share the history, at once. */
li_status lii_live_note(lii_live *live, lii_events *events, li_error *err);
li_status lii_live_add(lii_live *live, const li_durable_event *event, li_error *err); /* the same with one */
li_status lii_name_find(lii_durables *r, const lii_head *head, li_id *id);
int lii_head_read(li_slice row, lii_head *head); /* -1: it is damaged */
/* 0: it does not, or is damaged; function lies in the row */
int lii_head_runs(li_slice row, li_slice *function, int32_t *pause, int32_t *awaits_others);
li_status lii_head_version(li_engine *engine, const li_id *id, char version[24]); /* for lii_turns */
li_status lii_heads_each(lii_durables *r, int32_t (*each)(void *user, li_slice id, li_slice row), void *user);
/* Each execution: from the store without the damaged ones, or from memory if no store was given. */
li_status lii_executions_each(lii_durables *r, int32_t (*each)(void *user, const li_id *id, const lii_head *head),
                              void *user);

/* ---- handler.c: roots */
li_status lii_root_open(lii_live *live); /* the turn begins; locked */
void lii_root_close(lii_live *live, li_durable *root);
void lii_root_end(lii_live *live);             /* the turn is over; locked, and before its invocation is forgotten */
void lii_root_left(li_invocation *invocation); /* for lii_turns */

/* ---- outcome.c */
/* How a turn ended. */
typedef struct lii_turn_outcome {
    int32_t status; /* LI_DURABLE_RUNNING: it sleeps, or the turn failed */
    int32_t has_failed;
    li_slice result, error;
} lii_turn_outcome;
void lii_turn_read(const lii_live *live, li_slice answer, int32_t function_error, lii_turn_outcome *outcome,
                   lii_buf *text);
extern char lii_asleep[1];
int32_t lii_durable_sleep(li_invocation *invocation);           /* what a handler in C answers that has to wait */
int lii_is_without_code(const lii_durables *r, li_slice error); /* this host lacks it, and others share the execution */
#define LII_ERROR_FORM "an object whose ErrorType, ErrorMessage and ErrorData are strings, and whose StackTrace is a list of strings"
li_status lii_error_check(li_slice json, li_error *err);  /* LI_E_JSON: it is none */
int lii_error_is_one(lii_json_value error);               /* 1: it has that form; or it is NONE */
li_slice lii_error_read(li_slice document, lii_buf *out); /* a runtime's error document as an error of executions */

/* ---- turns.c */
extern const lii_turns lii_durable_turns;
lii_live *lii_live_of(const li_invocation *invocation, const char **binding, li_status *status); /* as lii_live_open */
li_status lii_live_checkpoint(lii_live *live, lii_update *updates, size_t n, li_error *err);     /* locked */
li_status lii_live_run_timers(lii_live *live, li_error *err); /* those that have come due; locked */
void lii_live_ended(lii_live *live);                          /* tell who waits for it; not locked */
void lii_live_wake(lii_live *live); /* its event is due when it has a reason to run; not locked */

/* ---- pending.c */
/* for lii_turns */
int lii_executions_pending(li_engine *engine, void (*each)(void *user, const char *function, const char *what),
                           void *user);

/* ---- waiter.c */
/* locked; nothing to do without options->ended */
li_status lii_waiter_add(lii_live *live, const li_durable_options *options);
/* taken from it, unlocked. NULL: they go untold */
void lii_waiters_tell(lii_live *live, lii_waiter *waiters, const li_durable_info *info);
void lii_waiters_free(lii_durables *r, lii_waiter *waiters); /* at the engine's end */
/* For lii_turns: a call begins an execution. */
li_status lii_durable_call(li_engine *engine, const char *function, const char *qualifier, li_slice payload,
                           const li_invoke_options *options, li_invoke_done done, void *user, li_error *err);

/* ---- deferred.c and chained_invoke.c */
enum { LII_RETRY_MS = 1000 };
typedef struct lii_deferred {
    lii_timer timer;
    struct lii_deferred *next, **link; /* of those that are set: registry->lock */
    lii_durables *registry;
    li_id id;
} lii_deferred;
/* Calls run after a delay, with a lii_deferred as the timer's user. run ends it with lii_deferred_end. */
void lii_defer(lii_durables *r, const li_id *id, uint64_t delay_ms, void (*run)(lii_timer *timer));
void lii_deferred_end(lii_deferred *deferred);
void lii_deferred_end_all(lii_durables *r);
void lii_calls_end(lii_durables *r);
/* the store or memory fails now, or the engine stops: what was asked is done again later */
int lii_will_pass(li_status status);
void lii_wake_later(lii_durables *r, const li_id *id, uint64_t delay_ms);
/* whether it has ended at another host, for those who wait here */
void lii_look_later(lii_durables *r, const li_id *id, uint64_t age_ms);
/* a chained invoke that waits for that; NULL: none with that number or a higher one */
lii_operation *lii_call_next(const lii_execution *x, uint32_t from);
void lii_take_back_later(lii_live *live); /* with the caller's reference */
/* for one that another host has begun, which may have died at that */
void lii_recover_later(lii_durables *r, const li_id *id);
void lii_calls_later(lii_durables *r, const li_id *id, uint64_t delay_ms); /* its chained invokes are made */
/* its end could not be written where it is waited for: it is said again */
void lii_end_later(lii_durables *r, const li_id *id);

/* What a chained invoke is written with: the version, and of a durable function the execution that it will be.
 * LI_E_INVALID: it is the name of no function that can be invoked from here. is_foreign: the execution speaks as AWS's
 * SDKs do, and may not leave out a durable function's qualifier. */
li_status lii_target_name(lii_durables *r, lii_update *update, char arn[LI_DURABLE_ARN_SIZE], char version[24],
                          int is_foreign, li_error *err);

/* ---- tenant.c */
li_status lii_tenant_keep(lii_durables *r, const li_id *invocation, li_slice tenant); /* nothing to do for nobody */
void lii_tenant_forget(lii_durables *r, const li_id *invocation);
void lii_tenants_end(lii_durables *r);

/* ---- retention.c */
/* One that has ended, not locked. LI_E_STATE: its event is still to go. was_refused: it was never in the queue, as far
 * as we know. */
li_status lii_live_remove(lii_live *live, int was_refused, li_error *err);
int lii_retention_is_over(const lii_head *head, uint64_t now_ms); /* it is as good as forgotten */
void lii_retention_sweep(lii_durables *r); /* forget those whose time has come, if that was not done today */
void lii_retention_removed(void *registry, const char *function); /* for lii_registry_removed */

/* ---- pause.c: both are called with the lock */
/* The turn that runs has made a checkpoint, or there is none: an execution that is pausing is paused. */
li_status lii_pause_reached(lii_live *live, li_error *err);
li_durable_event lii_pause_event(const lii_live *live, uint64_t now_ms);

/* ---- manage.c: end one that runs, and give it back. It was opened, and is locked */
li_status lii_live_stop(lii_live *live, li_slice error, li_error *err);

/* ---- measure.c */
/* so many there were at the start */
void lii_measure_all(lii_durables *r, uint64_t n_running, uint64_t n_paused, uint64_t n_awaiting);
/* Locked, after a commit: what it has added, and what was noted before it. before NULL: the head has not changed. */
void lii_measure_commit(lii_live *live, const lii_head *before);
void lii_measure_loaded(lii_live *live); /* what it has now was measured, in another life or at another host */

/* ---- job.c */
li_status lii_jobs_recover(lii_durables *r); /* those that a restart cut off go on */
void lii_jobs_end(lii_durables *r);

/* ---- clean.c */
void lii_left_read(lii_durables *r); /* at the start, before anything changes */
int lii_left_holds(lii_durables *r); /* 1: there are r->left.running and paused, and each has its event */
/* 1: the change has to be a part of whatever is written */
int lii_left_removal(lii_durables *r, li_store_change *change);
void lii_left_write(lii_durables *r); /* at the end */

/* ---- recover.c */
/* One that runs and has no event gets one. LI_E_BUSY: it has begun just now, perhaps at another host, which puts its
 * event. */
li_status lii_recover_one(lii_durables *r, const li_id *id, int may_be_there);
void lii_recover(lii_timer *timer); /* at the engine's first step: running executions whose event is gone get one */

/* ---- start.c */
/* Write one that begins now: with a reference and locked. NULL: nothing has begun, and *status says why. */
lii_live *lii_live_begin(lii_durables *r, const li_id *id, const char *parent, li_slice function, li_slice version,
                         li_slice name, const li_durable_event *start, li_status *status,
                         li_error *err); /* start: what it is given */
void lii_live_new_id(li_engine *engine, li_id *id);
li_status lii_durable_begin(lii_durables *r, const li_id *id, const char *parent, li_slice name, li_slice payload,
                            const li_durable_options *o, char *arn, li_error *err); /* id NULL: a new one */

li_status lii_event_again(lii_live *live); /* not locked: another event for one that goes on */
/* It was written, and its event was refused: it ends, and its name is free again, unless it has begun nevertheless. Not
 * locked. An error: the disk refuses that, too. */
li_status lii_take_back(lii_live *live);
int lii_was_refused(const lii_execution *x); /* and its rows are still there */

/* ---- replay.c */
int lii_replay_begin(li_invocation *inv); /* 1: this call is a replay, and begins no execution */
/* The function makes a call: *o is what its history has in that place. LI_DONE: it has ended, or is a child. */
int32_t lii_replay_meet(lii_live *live, li_invocation *invocation, const lii_update *call, lii_operation **o);
void lii_replay_free(lii_live *live);

/* ---- record.c */
int lii_has_branches(li_slice sub_type); /* a map or a parallel */
/* The result of one with the record that a large result would have; the result as it is, if it says nothing of its
 * branches. */
li_slice lii_record_add(li_slice result, lii_buf *text);

/* ---- answer.c */
void lii_callback_id(const lii_live *live, li_slice operation, lii_buf *out);
/* An operation that waits for others has its end. LI_E_INVALID: there is none; LI_E_STATE: it had one. */
li_status lii_operation_end(lii_durables *r, li_slice callback_id, int8_t type, int32_t kind, li_slice payload,
                            li_slice error, li_error *err);

/* ---- wire.c: as AWS's SDKs write and read it */
enum { LII_MILLISECONDS, LII_SECONDS };
/* Operations of which the function shall know, up to max; *at is where to begin, and then to go on. */
void lii_operations_write(lii_json_writer *w, const lii_live *live, size_t *at, size_t max, size_t max_bytes, int unit);
/* What is inside a context that has ended is not needed any more, unless it said so (DUR-24). */
int lii_operation_is_hidden(const lii_live *live, const lii_operation *operation);
void lii_news_write(lii_json_writer *w, const lii_live *live);
void lii_envelope_write(lii_live *live);
/* digits of the execution's id, which a token begins with: it has no sign but those of base64 */
enum { LII_TOKEN_ID = 2 * sizeof(li_id) };
void lii_token_write(const lii_live *live, char out[80]);

#endif
