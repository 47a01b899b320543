/* lease.h - an event that was taken from the queue: its state, and the ways in which its lease ends. event.h describes
 * the folder. */
#ifndef LII_ENGINE_EVENT_LEASE_H
#define LII_ENGINE_EVENT_LEASE_H

#include "engine/event/lane.h"

enum { LII_LOST_STARTS = 3,          /* an event whose process died so often in a row is poison */
       LII_LOST_TURNS = 100 };       /* the same for a durable execution, which goes on where it was (DUR-111) */
enum { LII_MANY_FAILURES = 224 };    /* from this many function_failures on, retry.c counts them in system_failures too */
enum { LII_FAILED_FOR_GOOD = 255 };  /* function_failures of an event that has no attempt left, only its end */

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
void lii_unsettled_free(li_engine *engine);

#endif
