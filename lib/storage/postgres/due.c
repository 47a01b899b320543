/* due.c - estimates when the oldest due event of a lane became due, for the engine's health check and metrics. It needs
 * no query of its own. Each poll (watch.c) says which lanes have due events, and each count (lanes.c) has their earliest
 * due time. */
#include "storage/postgres/postgres.h"

void lii_pg_due_begin_locked(lii_pg *q)
{
    if (!q->locked.is_mid_pass)
        q->locked.n_polls++;
    q->locked.is_mid_pass = 1;
}

void lii_pg_note_due_locked(lii_pg *q, lii_pg_lane *lane, uint64_t now_ms)
{
    int has_stayed_due = lane->due.poll + 1 >= q->locked.n_polls;

    if (!has_stayed_due) /* the events of the last count are gone, or were not due yet */
        lane->due.counted_ms = 0;
    if (!has_stayed_due || lane->due.since_ms == 0)
        lane->due.since_ms = now_ms;
    lane->due.poll = q->locked.n_polls;
}

void lii_pg_due_end_locked(lii_pg *q, int is_mid_pass)
{
    q->locked.is_mid_pass = is_mid_pass;
}

/* A count leaves out the events of dead processes, which still have their leases. */
uint64_t lii_pg_oldest_due(void *self, uint32_t number)
{
    lii_pg *q = self;
    uint64_t now_ms = lii_pg_host_ms(q);
    uint64_t due_ms = UINT64_MAX;
    const lii_pg_lane *lane;
    uint64_t last_pass;

    pthread_mutex_lock(&q->lock);
    last_pass = q->locked.is_mid_pass ? q->locked.n_polls - 1 : q->locked.n_polls;
    lane = &q->locked.lanes[number];
    if (lane->due.since_ms != 0 && lane->due.poll >= last_pass) {
        int is_counted = lane->due.counted_ms != 0 && lane->due.counted_ms <= now_ms;

        due_ms = is_counted ? lane->due.counted_ms : lane->due.since_ms;
    }
    pthread_mutex_unlock(&q->lock);
    return due_ms;
}
