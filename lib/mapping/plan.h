/* plan.h - pure: what the poller of a mapping does next (ESM-363).
 *
 * Facts go in: lanes, records, answers, revocations, the time. Orders come out, one at a time. An order counts as carried out when it
 * was given; what went wrong with it is a fact like others. Nothing here reads a clock, takes a lock, has memory of its own or calls
 * anybody: lanes and records are structs of the caller, who gets them back when they are finished.
 *
 * The records of a lane (shard, partition) are kept in order, and dealt out to its ways by what orders them: to one way, or to as many
 * as the parallelization factor says. A way has one batch under way at a time, and the next one begins where it ended. So order holds
 * inside a way, and a batch that fails holds up its way alone.
 *
 * A lane has passed a record when that and all before it are finished. What was passed is saved before the next batch of the lane
 * begins (ESM-104, 364), and only then are its records the caller's again. */
#ifndef LII_MAPPING_PLAN_H
#define LII_MAPPING_PLAN_H

#include "mapping/batch.h"

enum { LII_SLOTS_MOST = 10, LII_PARTS_MOST = 16 };

typedef struct lii_plan_record {
    struct lii_plan_record *next;    /* of its lane */
    struct lii_plan_record *behind;  /* of its way */
    uint64_t tumbling_ms;            /* the tumbling window that it is in begins then */
    uint64_t until_ms;               /* then it is given up; UINT64_MAX: never (ESM-79, 172); 0: it is spoiled, and given up by itself */
    size_t size;                     /* in an event */
    uint32_t key;                    /* a hash of what orders it inside the lane */
    int16_t is_finished;             /* 1 from the start: nobody wants it, or it is but a place in the lane */
    int16_t is_end;                  /* behind it the lane has no more */
} lii_plan_record;

/* Records that were cut off as a batch: the first of their way. */
typedef struct lii_plan_part {
    uint32_t n;
    uint32_t attempts;               /* that the function had, or could have had; throttles do not count (ESM-171) */
} lii_plan_part;

enum { LII_LAST_NONE = 0, LII_LAST_DUE = 1, LII_LAST_EARLY = 2 };  /* EARLY: its state is too large, and begins anew (ESM-194) */

enum { LII_SLOT_IDLE = 0, LII_SLOT_RUNS = 1, LII_SLOT_DISCARDS = 2, LII_SLOT_JOINS = 3 };  /* JOINS: the batch of another lane */

typedef struct lii_plan_slot {
    lii_plan_record *first, *last;
    size_t n;                        /* records */
    size_t n_parted;                 /* of them those in parts */
    lii_cut cut;                     /* the next batch, while there are no parts */
    lii_plan_part parts[LII_PARTS_MOST]; /* the last one is next: halves lie on the rest of their batch */
    uint32_t n_parts;
    int32_t state;                   /* LII_SLOT_* */
    uint32_t refusals;               /* in a row */
    uint32_t n_discarded;             /* LII_SLOT_DISCARDS: so many of its first records */
    struct lii_plan_partition *joined;    /* the next lane of the batch that is under way; NULL: this is the last */
    size_t n_joined;                 /* records of this one in it */
    int32_t is_mixed;                /* and others */
    int32_t is_unreported;           /* its report was refused, and waits until not_before_ms */
    uint64_t not_before_ms;
    uint64_t since_ms;               /* its window began */
    uint64_t tumbling_ms;            /* the tumbling window that is open began then */
    uint64_t looked_ms;              /* behind its end, the source was asked whether there is more of it */
    int32_t has_tumbling;            /* there is one */
    int32_t last_call;               /* LII_LAST_*: the next batch is empty, and says that the window ends */
} lii_plan_slot;

enum { LII_PARTITION_NEW = 0, LII_PARTITION_OPEN = 1, LII_PARTITION_STOPPED = 2 };

/* To be filled with zeros, but for ways, and for parents: those that are still to be finished before it (ESM-106). */
typedef struct lii_plan_partition {
    struct lii_plan_partition *next;
    struct lii_plan_partition *parents[2];
    lii_plan_record *first, *last;   /* all that are not saved */
    size_t n, bytes;                 /* of them */
    uint64_t ready_ms;               /* fetch not before; UINT64_MAX: when its source says so */
    uint64_t seen_ms;                /* all records that arrived before have been fetched; 0: not known */
    uint64_t lost_ms;                /* to be stopped by then; UINT64_MAX: it is ours */
    uint32_t troubles;               /* in a row */
    int32_t state;                   /* LII_PARTITION_* */
    int32_t has_position;               /* its place is known: it was fetched once */
    int32_t is_passing;              /* it has passed something that is to be saved */
    int32_t is_ended;                /* its source has no more of it */
    int32_t is_finished;             /* and that is saved; a lane that was so before begins as 1 */
    uint32_t n_slots;                 /* the plan's */
    uint32_t reserved;
    lii_plan_slot *slots;              /* n_slots of them, zeros at first */
} lii_plan_partition;

typedef struct lii_plan_options {
    size_t batch_size;
    size_t max_bytes;                /* of an event */
    size_t envelope;                 /* bytes of an event without records */
    size_t fetch_max;                /* records that a fetch may ask for */
    size_t ahead;                    /* records that a lane may hold: so far it runs ahead of the oldest unfinished one */
    size_t ahead_bytes;
    uint64_t window_ms;
    uint64_t tumbling_ms;            /* 0: there are no tumbling windows; else n_slots is 1 */
    uint32_t max_attempts;           /* of a batch; 0: no limit (ESM-170) */
    uint32_t n_slots;                 /* 1 or more; of a stream LII_SLOTS_MOST at most */
    uint32_t most_running;           /* batches of all lanes; 0: no limit */
    int32_t is_halving;              /* a batch whose function failed is halved (ESM-176) */
    int32_t is_queue;                /* records that fail are the source's again, and it gives none of a group while one of it is out: what
                                        a fetch gives is a batch of its own, and asked for when it can begin; with a window several
                                        fetches are one (ESM-76, 90, 91) */
    int32_t is_ordered;              /* such a queue has one way, and a batch is gathered as a stream's is */
    int32_t is_window_of_record;     /* a window begins with its first record, not with the last answer (ESM-53) */
    int32_t is_mixing;               /* a batch may have records of several lanes (ESM-142); there is one way then */
    int32_t reserved;
    int32_t needs_positions;              /* the first save waits until all lanes know their place: they begin at the latest record (ESM-105) */
} lii_plan_options;

typedef struct lii_plan {
    lii_plan_options options;
    lii_plan_partition *first, *last;
    lii_plan_partition *at;               /* whose turn it is */
    size_t n_partitions;
    size_t n_starting;               /* lanes that are new, or whose place is not known */
    size_t n_passing;
    uint64_t save_ms;                /* not before: the store has failed */
    uint32_t n_running;
    uint32_t n_unsaved;              /* failures of the store in a row */
    int32_t is_wanted;               /* 0: what runs ends, then the lanes are stopped (ESM-24) */
    int32_t is_held;                 /* there is nobody to call: nothing is fetched or begun (ESM-211) */
    int32_t is_full;                 /* what waits in all lanes closes a batch */
    int32_t reserved;
} lii_plan;

enum {
    LII_ACTION_WAIT = 0,      /* until at_ms, or something happens */
    LII_ACTION_START = 1,     /* tell the source of the lane, and where to begin */
    LII_ACTION_FETCH = 2,     /* at most n records of the lane; n 0: only learn its place */
    LII_ACTION_SAVE = 3,      /* how far each lane that is_passing has come */
    LII_ACTION_INVOKE = 4,    /* the function, with the first n records of the way */
    LII_ACTION_DISCARD = 5,    /* the first n records of the way were given up */
    LII_ACTION_STOP = 6       /* tell the source that nobody reads the lane any more */
};

enum { LII_DISCARD_RETRIES = 1, LII_DISCARD_AGE = 2, LII_DISCARD_UNDELIVERABLE = 3 }; /* reason */

typedef struct lii_action {
    lii_plan_partition *partition;
    lii_plan_partition *first;    /* INVOKE, REPORT: the lanes whose records it is about, a list by joined of their way; lane is one of them */
    size_t n;
    size_t wanted;           /* FETCH: records for which batches could begin, n included */
    uint64_t at_ms;          /* WAIT; UINT64_MAX: only something that happens makes more to do */
    int32_t kind;            /* LII_ACTION_* */
    uint32_t slot;
    uint32_t attempts;       /* INVOKE: this one included; REPORT: all there were */
    int32_t reason;          /* REPORT: LII_GIVEN_UP_* */
    int32_t last_call;       /* INVOKE: LII_LAST_*; n is 0 then */
    int32_t is_alone;        /* it is part of a batch that was divided, and no other lane joins */
} lii_action;

void lii_plan_begin(lii_plan *plan, const lii_plan_options *options);
/* The next order, by the time now. It returns its kind. */
int32_t lii_plan_next(lii_plan *plan, uint64_t now_ms, lii_action *action);

/* ---- facts about lanes */
void lii_plan_add(lii_plan *plan, lii_plan_partition *partition, uint64_t now_ms);
/* What a fetch gave: a list by next, NULL for nothing. is_all: the lane has no more at present, until lii_plan_ready. */
void lii_plan_fetched(lii_plan *plan, lii_plan_partition *partition, lii_plan_record *records, int is_all, uint64_t now_ms);
void lii_plan_ready(lii_plan *plan);                                                 /* sources have more */
void lii_plan_troubled(lii_plan_partition *partition, int is_started, uint64_t now_ms);        /* START failed; is_started: FETCH did */
/* The lane is taken away: until deadline_ms may be saved what it has passed; 0: it is lost already (ESM-358). */
void lii_plan_revoked(lii_plan *plan, lii_plan_partition *partition, uint64_t deadline_ms);
/* A lane that is stopped, and of whose batches none is under way: out of the plan. Its records are the caller's: a list by next.
 * Lanes that have parents go all together, unless they are finished: a child would not wait any more. */
int lii_plan_is_over(const lii_plan_partition *partition);
lii_plan_record *lii_plan_remove(lii_plan *plan, lii_plan_partition *partition);

/* ---- facts about a way */
/* n_done of the batch's first records succeeded: all, or those before the first that failed. is_error: the function itself failed. Of a
 * queue all records of the batch are finished then, and if one failed all others of the way, too. */
void lii_plan_answered(lii_plan *plan, lii_plan_partition *partition, uint32_t slot, size_t n_done, int is_error, uint64_t now_ms);
void lii_plan_early(lii_plan *plan, lii_plan_partition *partition);     /* the state of its tumbling window is too large: it ends now */
void lii_plan_refused(lii_plan *plan, lii_plan_partition *partition, uint32_t slot, uint64_t now_ms);    /* the function was not called, or no report written */
void lii_plan_discarded(lii_plan *plan, lii_plan_partition *partition, uint32_t slot, uint64_t now_ms);

/* ---- facts about the store */
/* The last record that the lane has passed; there is one when it is_passing. */
lii_plan_record *lii_plan_passed(const lii_plan_partition *partition);
/* That one was saved: it and those before it are the caller's, a list by next. */
lii_plan_record *lii_plan_saved(lii_plan *plan, lii_plan_partition *partition, lii_plan_record *passed);
void lii_plan_unsaved(lii_plan *plan, uint64_t now_ms);

#endif
