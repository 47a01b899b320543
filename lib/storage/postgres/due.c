/* due.c - estimates when the oldest due event of a lane became due, for the engine's health check and metrics. It needs
 * no query of its own. Each poll (watch.c) says which lanes have due events, and each count (lanes.c) has their earliest
 * due time. */
#include "storage/postgres/postgres.h"

void lii_pg_note_due_lanes(lii_pg *q, const PGresult *due)
{
    uint64_t now_ms = lii_pg_host_ms(q);
    uint64_t previous_poll;

    pthread_mutex_lock(&q->lock);
    previous_poll = q->locked.n_polls++;
    for (int i = 0; i < PQntuples(due); i++) {
        uint32_t number = lii_pg_number_of_locked(q, lii_pg_number(due, i, 0));
        lii_pg_lane *lane;

        if (number == UINT32_MAX)
            continue;
        lane = &q->locked.lanes[number];
        if (lane->due.poll != previous_poll) /* the events of the last count are gone, or were not due yet */
            lane->due.counted_ms = 0;
        if (lane->due.poll != previous_poll || lane->due.since_ms == 0)
            lane->due.since_ms = now_ms;
        lane->due.poll = q->locked.n_polls;
    }
    pthread_mutex_unlock(&q->lock);
}

/* A count leaves out the events of dead processes, which still have their leases. */
uint64_t lii_pg_oldest_due(void *self, uint32_t number)
{
    lii_pg *q = self;
    uint64_t now_ms = lii_pg_host_ms(q);
    uint64_t due_ms = UINT64_MAX;
    const lii_pg_lane *lane;

    pthread_mutex_lock(&q->lock);
    lane = &q->locked.lanes[number];
    if (lane->due.since_ms != 0 && lane->due.poll == q->locked.n_polls) {
        int is_counted = lane->due.counted_ms != 0 && lane->due.counted_ms <= now_ms;

        due_ms = is_counted ? lane->due.counted_ms : lane->due.since_ms;
    }
    pthread_mutex_unlock(&q->lock);
    return due_ms;
}
