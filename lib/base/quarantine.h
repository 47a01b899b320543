/* quarantine.h - how the engine reaches the events that this library's queues have set aside as damaged. A queue fills
 * in lii_sharing.quarantine when it opens, and engine/event/quarantine.c calls it. */
#ifndef LII_BASE_QUARANTINE_H
#define LII_BASE_QUARANTINE_H

#include <lambdainvoke/queue.h>

/* Of a row that is not intact, the lane and the ID may be wrong or empty, and the rest of the event is not valid. */
typedef struct lii_quarantined {
    uint64_t row;   /* from 1 */
    uint64_t at_ms; /* when it was set aside, in steady time */
    li_slice lane;
    li_queue_event event;
    int is_intact; /* its checksum is right */
} lii_quarantined;

/* It must not call the queue or the store. */
typedef void (*lii_quarantined_visitor)(void *user, const lii_quarantined *row);

typedef struct lii_quarantine {
    li_status (*count)(void *self, uint64_t *n); /* NULL: the queue has no quarantine */
    /* Visits up to max rows whose numbers are above `after`, in order. */
    li_status (*list)(void *self, uint64_t after, size_t max, lii_quarantined_visitor each, void *user);
    li_status (*remove)(void *self, const uint64_t *rows, size_t n);
    void *self;
} lii_quarantine;

/* What the event of a row is. */
typedef enum { LII_QUARANTINED_JOB, LII_QUARANTINED_RECORD, LII_QUARANTINED_EXECUTION } lii_quarantined_kind;

#endif
