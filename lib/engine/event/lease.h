/* lease.h - an event that was taken from the queue: its state, and the ways in which its lease ends. event.h describes
 * the folder. */
#ifndef LII_ENGINE_EVENT_LEASE_H
#define LII_ENGINE_EVENT_LEASE_H

#include "base/invariant.h"
#include "engine/event/lane.h"

enum { LII_LOST_STARTS = 3,          /* an event whose process died so often in a row is poison */
       LII_LOST_TURNS = 100 };       /* the same for a durable execution, which goes on where it was (DUR-111) */
enum { LII_MANY_FAILURES = 224 };    /* from this many function_failures on, retry.c counts them in system_failures too */
enum { LII_FAILED_FOR_GOOD = 255 };  /* function_failures of an event that has no attempt left, only its end */

/* ---- lease.c */

/* What a leased event needs. Where several states apply, the later one in this list takes precedence. */
typedef enum lii_lease_state {
    LII_LEASE_READY,             /* it needs an attempt */
    LII_LEASE_SUSPECT,           /* the same, but a process has died while it ran */
    LII_LEASE_EXECUTION,         /* it is a durable execution, which needs its next invocation */
    LII_LEASE_EXHAUSTED,         /* its last attempt has failed, and only its end is left (postponed.c) */
    LII_LEASE_POISON,            /* too many processes have died while it ran */
    LII_LEASE_PREDECESSOR,       /* it had a successor in a shared queue when it was taken */
    LII_LEASE_REPLACED,
    LII_LEASE_CANCELLED,
    LII_LEASE_RESOLVED           /* its outcome is stored, and only its record is still to be sent */
} lii_lease_state;

/* What the holder of a lease can do, besides giving it back. */
typedef enum lii_lease_move { LII_MOVE_START, LII_MOVE_FAIL, LII_MOVE_DROP, LII_MOVE_DELIVER } lii_lease_move;

/* The state as far as the queue stores it, which is never REPLACED or CANCELLED. It needs no lock. */
static inline lii_lease_state lii_lease_stored_state(const li_lease *lease)
{
    if (lease->outcome != 0)
        return LII_LEASE_RESOLVED;
    if (lease->header->function_failures == LII_TURNS)
        return lease->lost_starts >= LII_LOST_TURNS ? LII_LEASE_POISON : LII_LEASE_EXECUTION;
    if (lease->lost_starts >= LII_LOST_STARTS)
        return LII_LEASE_POISON;
    if (lease->header->function_failures == LII_FAILED_FOR_GOOD)
        return LII_LEASE_EXHAUSTED;
    return lease->lost_starts > 0 ? LII_LEASE_SUSPECT : LII_LEASE_READY;
}

lii_lease_state lii_lease_state_of(const lii_lane *lane, const li_lease *lease);
int lii_lease_allows(const li_lease *lease, lii_lease_move move); /* each move asserts this */
/* LI_DROP_CANCELLED or LI_DROP_REPLACED if nobody wants the event any more, and otherwise LI_DROP_NONE. */
int32_t lii_event_withdrawal(li_engine *engine, const li_event_header *header);
/* The entrance for a worker that has taken an event. It ends an event that needs no attempt, and then returns 1. */
int lii_lease_end_if_over(lii_lane *lane, const li_lease *lease);
/* Like lii_queue_take_id, but an event that has its outcome gives LI_E_STATE, as a running one does. */
li_status lii_lease_waiting(const lii_lane_ref *in, const li_id *id, li_lease *lease);
li_status lii_lease_drop(lii_lane *lane, const li_lease *lease, int32_t drop_reason); /* returns the status of the queue's ack */
void lii_lease_give_back(lii_lane *lane, const li_lease *lease);                      /* unchanged */
/* Offers up to max waiting events to remove(), whenever they are due, except for those that have their outcome. It returns LI_OK if it
 * has ended the lease, and LI_E_STATE to keep the event. Any other status ends the sweep, after the lease has been ended. */
li_status lii_lane_sweep(const lii_lane_ref *in, uint64_t max, li_status (*remove)(lii_lane *lane, const li_lease *lease),
                         uint64_t *n_removed);

/* ---- cancel.c */

li_status lii_cancels_restore(li_engine *engine, li_error *err);    /* reads the stored requests, when the engine opens */
li_status lii_cancel_follow(void *engine, const li_store_change *row);
void lii_cancels_free(li_engine *engine);
#define LII_CANCELLED_TABLE "shared-cancelled"

/* ---- unsettled.c: the end of a lease */

/* It has no pointer into the lease, whose bytes may be gone after LI_E_UNKNOWN. */
typedef struct lii_lease_end {
    lii_lane *lane;              /* NULL: the lease is that of a record (undelivered.c) */
    uint64_t token;
    li_event_header header;      /* as delay is to store it */
    int is_removal;              /* ack, and not delay */
    /* Called when a repeated call has ended the lease (LI_OK), or has found it lost (LI_E_NOT_FOUND). May be NULL. */
    void (*done)(const struct lii_lease_end *end, li_status status);
    struct {                     /* outcome.c: what it reports then */
        int32_t state, condition, drop_reason, status_code;
        int is_kept;             /* the event is among the failed ones in the store */
    } outcome;
} lii_lease_end;

/* Whether ack or delay need not be repeated after this status. */
static inline int lii_lease_has_ended(li_status status)
{
    return status == LI_OK || status == LI_E_NOT_FOUND;
}

li_status lii_unsettled_init(li_engine *engine);
/* Calls ack or delay, and returns its status. Unless the lease has ended, the call is repeated later, and the lane is woken then. */
li_status lii_lease_settle(li_engine *engine, const lii_lease_end *end);
void lii_unsettled_add(li_engine *engine, const lii_lease_end *end, li_status status); /* the caller's own call has failed so */
int lii_unsettled_blocks_locked(const li_engine *engine);       /* there are too many, so no lane takes events */
/* For a shutdown: repeats the calls at least once, and for some seconds if deadline_ns (of lii_os_now_ns) allows it. */
void lii_unsettled_flush(li_engine *engine, uint64_t deadline_ns);
void lii_unsettled_end_thread(li_engine *engine);               /* before the engine is freed */
void lii_unsettled_free(li_engine *engine);

#endif
