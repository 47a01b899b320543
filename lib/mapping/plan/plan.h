/* plan.h - the state machine that decides what the poller of a mapping does next (ESM-363).
 *
 * The poller reports facts (partitions, records, results, revocations and the time) and asks for one action at a time.
 * An action counts as done once it has been returned, and its failure is reported as another fact. The plan is pure: it
 * reads no clock, takes no lock, allocates nothing and calls nobody. The caller owns the partitions, slots and records,
 * and gets records back when they are finished.
 *
 * A partition is a shard, a Kafka partition or a queue. A slot holds records in order and runs one batch of them at a
 * time.
 *
 * A stream deals the records of a partition out by their key, to as many slots as its parallelization factor says. So
 * order holds within a slot, and a failing batch blocks only its own slot. A partition has passed a record when that
 * record and all earlier ones are finished. The checkpoint is saved before the partition starts its next batch
 * (ESM-104, 364). An ordered queue (RabbitMQ, ActiveMQ) is like a stream with one slot, except that failed messages go
 * back to the broker.
 *
 * Any other queue is "scaled": it gathers messages in its first slot, and moves each batch to a slot of its own
 * (plan_queue.c).
 *
 * A consumer (li_consume) has no slots. Its plan is "keyed": each record is a task, which waits only for earlier
 * records of its key (plan_keys.c). A call has one task, or a batch of them (plan_batches.c), and its first task stands
 * for it in all lists. Its partitions and checkpoints follow the same rules as all others. */
#ifndef LII_MAPPING_PLAN_H
#define LII_MAPPING_PLAN_H

#include "mapping/batch.h"

enum { LII_SLOTS_MOST = 10, LII_PARTS_MOST = 16, LII_KEY_BUCKETS = 8192 };

typedef struct lii_plan_partition lii_plan_partition;
typedef struct lii_plan_task lii_plan_task;

typedef struct lii_plan_record {
    struct lii_plan_record *next;   /* in its partition, or in a list that is handed over */
    struct lii_plan_record *behind; /* the next one in its slot */
    lii_plan_task *task;            /* in a keyed plan */
    uint64_t tumbling_ms;           /* the start of its tumbling window */
    /* when it expires; UINT64_MAX: never (ESM-79, 172); 0: it is undeliverable, and is discarded alone */
    uint64_t until_ms;
    size_t size;         /* in an event */
    uint32_t key;        /* a hash of its partition key */
    int16_t is_finished; /* is 1 from the start if it was filtered out, or only marks a position */
    int16_t is_end;      /* the partition has no more records after it */
} lii_plan_record;

/* The unfinished records of one key. Its first task has this. */
typedef struct lii_plan_key {
    lii_plan_task *next; /* the first task of another key in the same bucket */
    lii_plan_task *last; /* NULL: this task is not the first of a key */
    uint32_t n;
    uint32_t n_finished;  /* since it last got a record */
    uint64_t duration_ns; /* of its recent records; 0: unknown */
} lii_plan_key;

/* An unfinished record of a keyed plan. The caller zeroes it, and sets the first three members. */
struct lii_plan_task {
    const char *key; /* NULL: it has none */
    size_t key_len;
    uint64_t hash; /* of the key */
    lii_plan_record *record;
    lii_plan_partition *partition;
    lii_plan_task *earlier, *later; /* in its partition */
    lii_plan_task *behind;          /* the next one of its key */
    lii_plan_task *child, *next;    /* in a heap. While it is out, next links the caller's lists */
    lii_plan_task *with;            /* while it is out: the next one in its call */
    lii_plan_key of_key;
    uint64_t added_ms;
    uint64_t number;       /* its place in the partition, from 1 */
    uint64_t bytes_before; /* lii_plan_tasks.bytes_added when it was added */
    uint64_t rank;         /* in its heap. While it is out, since when */
    uint32_t attempts;     /* that have failed */
    uint32_t n_unsent;     /* failures of its dead letter */
    uint16_t batch_most;   /* the caller may set it while it is out: a smaller size for its batches; 0: none */
    uint16_t chain;        /* in a batch, it is the same for all tasks of a key */
    uint8_t is_spent;      /* it has no attempts left, so running it means sending its dead letter */
    uint8_t is_overdue;    /* the caller may set it before it is added: it is spent at once, and waits for nothing */
    uint8_t has_failed;    /* in this process, even if that did not count as an attempt */
    uint8_t is_retried;    /* it has failed or snoozed */
    uint8_t is_ready;      /* it is in that heap */
    uint8_t is_out;        /* an action has handed it to the caller */
    uint8_t is_leading;    /* as the first of its call */
};

/* The tasks of a partition. */
typedef struct lii_plan_tasks {
    lii_plan_task *first, *last;
    lii_plan_task *unseen;  /* the first that has not been compared with the keys before it */
    lii_plan_task *ready;   /* a heap, the oldest first */
    lii_plan_task *delayed; /* a heap by time */
    lii_plan_task *failing; /* the oldest that has failed */
    size_t n, n_failing, n_retried, n_spent, n_overdue;
    size_t n_ready;   /* those in that heap, with the later ones of their keys */
    size_t n_offered; /* its share of lii_plan.n_offered */
    uint64_t n_added, bytes_added;
    size_t newest_size;       /* of a record */
    uint64_t newest_finished; /* a number */
    int32_t may_keep_gaps;    /* set by the caller: the source stores them */
} lii_plan_tasks;

/* The first records of a slot, once they have been cut off as a batch. Bisecting a batch makes two parts of one. */
typedef struct lii_plan_part {
    uint32_t n;
    uint32_t attempts; /* throttles do not count (ESM-171) */
} lii_plan_part;

/* lii_plan.is_full */
enum { LII_FULL_UNKNOWN = 0, LII_FULL_NO = 1, LII_FULL_YES = 2 };

/* EARLY: the window's state is too large, and is reset (ESM-194) */
enum { LII_LAST_NONE = 0, LII_LAST_DUE = 1, LII_LAST_EARLY = 2 };

/* JOINS: the batch of another partition */
enum { LII_BATCH_IDLE = 0, LII_BATCH_RUNS = 1, LII_BATCH_DISCARDS = 2, LII_BATCH_JOINS = 3 };

/* Must be zeroed before it is given to the plan. */
typedef struct lii_plan_slot {
    lii_plan_partition *partition;
    struct lii_plan_slot *next; /* in the waiting or the spare list of a scaled queue */
    lii_plan_record *first, *last;
    size_t n;                            /* records */
    size_t n_parted;                     /* records that are in parts */
    lii_cut cut;                         /* the next batch, while there are no parts */
    lii_plan_part parts[LII_PARTS_MOST]; /* a stack: the last one runs next */
    uint32_t n_parts;
    int32_t state;                /* LII_BATCH_* */
    uint32_t refusals;            /* consecutive invocations that the engine refused */
    uint32_t n_discarded;         /* with LII_BATCH_DISCARDS: how many of its first records */
    struct lii_plan_slot *joined; /* the next slot that has records in the same batch, or NULL */
    size_t n_joined;              /* how many records this slot has in that batch */
    int32_t is_mixed;             /* that batch also has records of other partitions */
    int32_t is_unreported;        /* its failure record could not be written, and is retried at not_before_ms */
    uint64_t not_before_ms;
    uint64_t since_ms;    /* the start of its batching window */
    uint64_t tumbling_ms; /* the start of the open tumbling window */
    uint64_t looked_ms;   /* when the source was last asked for late records of that window */
    int32_t has_tumbling; /* a tumbling window is open */
    int32_t last_call;    /* LII_LAST_*: the next batch is the empty one that ends the window */
} lii_plan_slot;

enum { LII_PARTITION_NEW = 0, LII_PARTITION_OPEN = 1, LII_PARTITION_STOPPED = 2 };

/* The caller zeroes it and then sets slots, parents and is_finished. */
struct lii_plan_partition {
    lii_plan_partition *next;
    lii_plan_partition *parents[2];       /* these must be finished before it is read (ESM-106) */
    lii_plan_slot *slots[LII_SLOTS_MOST]; /* options.n_slots of them */
    lii_plan_slot *waiting, *spare;       /* of a scaled queue: batches that wait for a retry, and empty slots */
    lii_plan_record *first, *last;        /* the records after its checkpoint; a scaled queue has none */
    lii_plan_tasks tasks;                 /* of a keyed plan */
    size_t n, bytes;                      /* of these records */
    uint64_t ready_ms;                    /* no fetch before this time; UINT64_MAX: not before lii_plan_ready */
    uint64_t seen_ms;                     /* all records that arrived earlier have been fetched; 0: unknown */
    uint64_t lost_ms;                     /* it was revoked, and must be stopped by then; UINT64_MAX: it was not */
    uint32_t troubles;                    /* consecutive errors of the source */
    uint32_t first_slot;                  /* its slots take turns while n_startable is limited */
    uint32_t n_busy;                      /* slots that are not idle, or tasks that are out */
    uint32_t n_fetches;                   /* of a scaled queue: fetches since its last batch began */
    int32_t state;                        /* LII_PARTITION_* */
    int32_t has_position;                 /* the source has told where it starts */
    int32_t is_passing;                   /* it has passed a record, so a checkpoint is due */
    int32_t is_ended;                     /* its last record has been fetched */
    int32_t is_finished;                  /* and checkpointed, possibly in a previous run */
    int32_t owes_stop;                    /* it was revoked, and its source waits for a STOP in any state */
    int32_t is_removed;                   /* set by the caller for lii_plan_remove */
};

typedef struct lii_plan_options {
    size_t batch_size;
    size_t max_bytes;   /* of an event */
    size_t envelope;    /* bytes of an event without records */
    size_t fetch_max;   /* records that one fetch may ask for */
    size_t ahead;       /* records that a partition may hold after its checkpoint */
    size_t ahead_bytes; /* of all partitions together; beyond it, only those below their even share fetch */
    uint64_t window_ms;
    uint64_t gather_ms;     /* of a keyed plan: how long a task waits for its batch to fill */
    uint64_t tumbling_ms;   /* 0: there are no tumbling windows; otherwise n_slots is 1 */
    uint32_t max_attempts;  /* of a batch; 0: no limit (ESM-170) */
    uint32_t n_slots;       /* 1 to LII_SLOTS_MOST; 1 for a queue */
    uint32_t least_running; /* of a scaled queue: how many batches may run at first */
    uint32_t most_running;  /* batches of all partitions together; 0: no limit */
    int32_t is_bisecting;   /* a batch is bisected after a function error (ESM-176) */
    int32_t is_queue;       /* failed records go back to the source, and are not retried here */
    int32_t is_scaled;      /* a queue whose batches run concurrently */
    int32_t is_fifo; /* a scaled queue with message groups: what was fetched together stays in one slot (ESM-91) */
    /* the batching window starts with its first record, not with the last result (ESM-53) */
    int32_t is_window_of_record;
    int32_t is_mixing;        /* a batch may have records of several partitions (ESM-142); n_slots is 1 then */
    int32_t needs_positions;  /* the first checkpoint waits until all partitions have a position (ESM-105) */
    int32_t has_dead_letters; /* of a keyed plan: a task without attempts has somewhere to go */
    int32_t is_in_order;      /* of a keyed plan: all tasks of a partition have one key */
    int32_t settles_each;   /* of a keyed plan: the source hears of each finished record, so there are no checkpoints */
    int32_t frees_by_fetch; /* and it keeps the memory of a whole fetch while one record is unfinished */
    lii_plan_task **keys;   /* LII_KEY_BUCKETS of the caller's, NULL at first. NULL: the plan is not keyed */
} lii_plan_options;

/* While a circuit breaker is open, only new records run, or first the failed one that has waited longest. */
enum { LII_TRIAL_NONE = 0, LII_TRIAL_NEW = 1, LII_TRIAL_RETRY = 2 };

/* EXCUSED: it uses no attempt. FINAL: it uses all. */
typedef enum lii_plan_failure { LII_FAILURE_COUNTED, LII_FAILURE_EXCUSED, LII_FAILURE_FINAL } lii_plan_failure;

typedef struct lii_plan {
    lii_plan_options options;
    int64_t offset_ms; /* the date minus now_ms, for tumbling windows; the caller sets it */
    lii_plan_partition *first, *last;
    lii_plan_partition *at;       /* the next one in the round robin */
    lii_plan_partition *next_up;  /* the first that n_startable has kept waiting; the round robin resumes there */
    lii_plan_partition *starting; /* where the search for one without a position goes on */
    lii_plan_record *finished; /* records of a scaled queue that are the caller's again; the caller empties the list */
    size_t n_partitions;
    size_t bytes;      /* of all partitions */
    size_t n_starting; /* partitions without a position */
    size_t n_passing;
    uint64_t save_ms; /* no checkpoint before this time, because the store has failed */
    /* scale.c: the limit has been reached since then, less the time that growing has used up; 0: it is not */
    uint64_t busy_since_ms;
    uint64_t full_ms; /* scale.c: when it was last reached */
    uint32_t limit;   /* how many batches may run at present */
    uint32_t n_running;
    uint32_t n_batches;   /* of a scaled queue: those that run, and those that wait for a retry */
    uint32_t n_before;    /* set by the caller: running batches of the mapping that this one replaced (ESM-76) */
    uint32_t n_startable; /* set by the caller: how many more batches it has workers for; UINT32_MAX: any number */
    uint32_t parallel;    /* set by the caller of a keyed plan: how many calls can run at once */
    uint32_t n_unsaved;   /* consecutive errors of the store */
    int32_t is_wanted;    /* set by the caller. 0: running batches end, and then the partitions are stopped (ESM-24) */
    /* set by the caller: nothing is fetched or invoked, and a scaled queue gets its messages back (ESM-211) */
    int32_t is_held;
    int32_t is_shedding;  /* set by the caller: a scaled queue gets back the messages that do not run */
    int32_t lacks_caller; /* set by the poller: in poll mode, nobody would take a batch, so none is invoked */
    int32_t wants_caller; /* that has kept a batch from starting; the poller clears it */
    int32_t is_full;      /* LII_FULL_*: whether the records of all partitions together fill a batch */
    uint64_t average_ns;  /* set by the caller: how long a call takes */
    int32_t may_finish;   /* set by the caller: a keyed partition that is leaving or held first fills its gaps */
    int32_t is_paused;    /* set by the caller: it does not, but still sends its dead letters */
    uint32_t n_calls;     /* set by the caller: how many more calls may run, besides dead letters */
    int32_t trial;        /* set by the caller: LII_TRIAL_* */
    size_t n_overdue;     /* set by the caller: the source has so many overdue records for the next fetches */
    size_t held_most;     /* set by the caller: the tasks that a partition may have */
    int32_t is_hurried;   /* set by the caller: no task waits for its batch to fill */
    size_t n_offered;     /* the tasks that could join a batch, as of each partition's last turn */
} lii_plan;

enum {
    LII_ACTION_WAIT = 0,     /* until at_ms, or until something happens */
    LII_ACTION_START = 1,    /* start the partition at the source */
    LII_ACTION_FETCH = 2,    /* at most n records of the partition; with n 0, only its position */
    LII_ACTION_SAVE = 3,     /* the checkpoint of each partition that is_passing */
    LII_ACTION_INVOKE = 4,   /* the function, with the first n records of the slot */
    LII_ACTION_DISCARD = 5,  /* the first n records of the slot */
    LII_ACTION_STOP = 6,     /* stop the partition at the source */
    LII_ACTION_ADD_SLOT = 7, /* allocate a slot for the partition, and call lii_plan_add_slot */
    LII_ACTION_RUN = 8,      /* n calls or dead letters */
    LII_ACTION_RETURN = 9    /* give the messages of the tasks back to the queue; they are finished */
};

/* Why records are discarded. UNWANTED: a scaled queue gets its messages back, because no batch may start. */
enum { LII_DISCARD_RETRIES = 1, LII_DISCARD_AGE = 2, LII_DISCARD_UNDELIVERABLE = 3, LII_DISCARD_UNWANTED = 4 };

typedef struct lii_action {
    lii_plan_partition *partition;
    lii_plan_slot *slot;  /* INVOKE, DISCARD */
    lii_plan_slot *first; /* INVOKE, DISCARD: all slots that have records in the batch, linked by joined */
    lii_plan_task *tasks; /* RUN, RETURN: a list by next */
    size_t n;
    size_t wanted;     /* FETCH: the number of records for which batches could start now, including n */
    uint64_t at_ms;    /* WAIT; UINT64_MAX: there is no deadline */
    int32_t kind;      /* LII_ACTION_* */
    uint32_t attempts; /* INVOKE: including this one; DISCARD: in total */
    int32_t reason;    /* DISCARD: LII_DISCARD_* */
    int32_t last_call; /* INVOKE: LII_LAST_*; n is 0 then */
    int32_t is_alone;  /* the batch was bisected, so no other partition joins it */
} lii_action;

void lii_plan_begin(lii_plan *plan, const lii_plan_options *options);
/* Fills in the next action and returns its kind. */
int32_t lii_plan_next(lii_plan *plan, uint64_t now_ms, lii_action *action);
uint64_t lii_plan_backoff_ms(uint32_t times); /* 1 s, doubling up to 60 s (ESM-174) */

/* ---- facts about partitions */
void lii_plan_add(lii_plan *plan, lii_plan_partition *partition, uint64_t now_ms);
void lii_plan_add_slot(lii_plan_partition *partition, lii_plan_slot *slot);
/* records is a list by next, or NULL. is_all: the partition has no more until lii_plan_ready. */
void lii_plan_fetched(lii_plan *plan, lii_plan_partition *partition, lii_plan_record *records, int is_all,
                      uint64_t now_ms);
void lii_plan_ready(lii_plan *plan); /* the source has more records */
/* START failed, or with is_started a later action */
void lii_plan_troubled(lii_plan_partition *partition, int is_started, uint64_t now_ms);
/* The partition is revoked. Its checkpoint may be saved until deadline_ms; 0 means that it is lost already
 * (ESM-358). A STOP follows, even if the partition was never started, or was stopped before and still runs a batch. */
void lii_plan_revoked(lii_plan *plan, lii_plan_partition *partition, uint64_t deadline_ms);
int lii_plan_is_over_budget(const lii_plan *plan, const lii_plan_partition *partition);
int lii_plan_waits_for_parent(const lii_plan_partition *partition);
int lii_plan_is_over(const lii_plan_partition *partition); /* it is stopped, and all its slots are idle */
/* Takes out all partitions that have is_removed, and returns them as a list by next. Their records are the caller's
 * again. An unfinished parent must be removed together with its children, because they would no longer wait for it. */
lii_plan_partition *lii_plan_remove(lii_plan *plan);

/* ---- facts about a slot */
/* The first n_done records of the batch succeeded. is_error: the function itself failed. For a queue, the whole batch
 * is finished in any case, and after a failure so are the other records of the slot. */
void lii_plan_answered(lii_plan *plan, lii_plan_slot *slot, size_t n_done, int is_error, uint64_t now_ms);
/* Before lii_plan_answered: the last n records of a stream's batch, which has more, have not started. They become a later
 * batch with attempts of its own. */
void lii_plan_set_aside(lii_plan_slot *slot, size_t n);
/* A record of a stream's running batch has succeeded, as have all before it in the slot, so the checkpoint may pass it. The
 * result must count it, and the caller keeps its memory until then. */
void lii_plan_finished_early(lii_plan *plan, lii_plan_slot *slot, lii_plan_record *record);
/* the function was not invoked, or no failure record written */
void lii_plan_refused(lii_plan *plan, lii_plan_slot *slot, uint64_t now_ms);
void lii_plan_withdrawn(lii_plan *plan, lii_plan_slot *slot); /* its batch did not begin, and may begin again at once */
/* No runtime process was free. The batch is tried again soon, because a process is reserved for it only briefly. */
void lii_plan_postponed(lii_plan *plan, lii_plan_slot *slot, uint64_t now_ms);
/* Instead of invoking the batch of an INVOKE action, make two of it. It must have several records, all of this slot, and
 * the slot must have fewer than LII_PARTS_MOST parts. */
void lii_plan_split(lii_plan *plan, lii_plan_slot *slot);
/* The same for a scaled queue that keeps no order. The second half runs next, and the first gets a slot of its own. */
void lii_plan_scatter(lii_plan *plan, lii_plan_slot *slot);
void lii_plan_discarded(lii_plan *plan, lii_plan_slot *slot);
void lii_plan_early(lii_plan_slot *slot); /* the state of its tumbling window is too large */

/* ---- facts about a task that is out. Those of a call come in its order, and only the first of a key can finish or fail. */
static inline int lii_plan_task_is_first(const lii_plan_task *task)
{
    return !task->key || task->of_key.last;
}
void lii_plan_task_finished(lii_plan *plan, lii_plan_task *task,
                            uint64_t duration_ns);                 /* it has succeeded, or its dead letter has */
void lii_plan_task_withdrawn(lii_plan *plan, lii_plan_task *task); /* it did not begin */
void lii_plan_task_snoozed(lii_plan *plan, lii_plan_task *task, uint64_t wait_ms, uint64_t now_ms);
/* Its attempt or its dead letter has failed. wait_ms is UINT64_MAX for the usual backoff. */
void lii_plan_task_failed(lii_plan *plan, lii_plan_task *task, lii_plan_failure failure, uint64_t wait_ms,
                          uint64_t now_ms);
int lii_plan_task_is_stuck(const lii_plan *plan, const lii_plan_task *task); /* it is spent, and nothing takes it */
/* Forgets the tasks of a partition that are not out, or all before its removal. Returns them as a list by next. */
lii_plan_task *lii_plan_tasks_drop(lii_plan *plan, lii_plan_partition *partition, int is_all);

/* ---- facts for scale.c, to be reported before lii_plan_answered. is_late: the batch had to wait for a thread. */
void lii_scale_succeeded(lii_plan *plan, int is_late, uint64_t now_ms);
void lii_scale_failed(lii_plan *plan);

/* ---- facts about the store */
/* the last record that an is_passing partition has passed */
lii_plan_record *lii_plan_passed(const lii_plan_partition *partition);
/* The checkpoint after passed was saved. Returns the records up to it as a list by next; they are the caller's
 * again. */
lii_plan_record *lii_plan_saved(lii_plan *plan, lii_plan_partition *partition, lii_plan_record *passed);
void lii_plan_unsaved(lii_plan *plan, uint64_t now_ms);

#endif
