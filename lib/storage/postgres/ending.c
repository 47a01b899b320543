/* ending.c - limits the waits for the database when the engine ends. link.c, dial.c and commit.c ask it.
 *
 * Until the deadline of a shutdown, a slow database has its usual time. After that deadline, and in the li_engine_free
 * that follows a shutdown, each response must come promptly. If the database sends nothing at all, later statements fail
 * at once. The keeper's thread stores no results, so every li_engine_free interrupts it. */
#include "storage/postgres/postgres.h"

enum { LAST_RESPONSE_MS = 750, KEEPER_LAST_RESPONSE_MS = 200 };

void lii_pg_set_deadline(void *self, uint64_t deadline_ns)
{
    lii_pg *q = self;

    atomic_store(&q->ending.deadline_ns, deadline_ns);
    atomic_store(&q->ending.has_shut_down, 1);
}

uint64_t lii_pg_swap_deadline(void *self, uint64_t deadline_ns)
{
    lii_pg *q = self;

    return atomic_exchange(&q->ending.deadline_ns, deadline_ns);
}

void lii_pg_begin_end(lii_pg *q)
{
    if (atomic_load(&q->ending.has_shut_down))
        atomic_store(&q->ending.deadline_ns, lii_os_now_ns());
}

int lii_pg_ends_within(lii_pg *q, uint64_t ms)
{
    uint64_t deadline_ns = atomic_load(&q->ending.deadline_ns);

    return deadline_ns != 0 && lii_os_after_ms(ms) >= deadline_ns;
}

int lii_pg_keeper_is_ending(lii_pg *q)
{
    return lii_pg_is_keeper() && atomic_load(&q->watching.is_stopping);
}

int lii_pg_stops_waiting(lii_pg *q, uint64_t began_ms)
{
    uint64_t waited_ms = lii_pg_clock_ms() - began_ms;

    if (lii_pg_is_keeper())
        return lii_pg_keeper_is_ending(q) && waited_ms >= KEEPER_LAST_RESPONSE_MS;
    if (waited_ms < LAST_RESPONSE_MS || !lii_pg_ends_within(q, 0))
        return 0;
    if (atomic_load(&q->ending.responded_ms) <= began_ms)
        atomic_store(&q->ending.is_silent, 1);
    return 1;
}

int lii_pg_has_stopped_trying(lii_pg *q, const lii_pg_link *link)
{
    if (lii_pg_is_keeper())
        return lii_pg_keeper_is_ending(q) && !link->conn;
    return atomic_load(&q->ending.is_silent) && lii_pg_ends_within(q, 0);
}

void lii_pg_note_sign_of_server(lii_pg *q)
{
    atomic_store(&q->ending.responded_ms, lii_pg_clock_ms());
    atomic_store(&q->ending.is_silent, 0);
}

/* An event that goes back without having run has no result. */
static uint64_t count_results_in(const lii_pg_event *first)
{
    uint64_t n = 0;

    for (const lii_pg_event *e = first; e; e = e->next)
        if (e->change == LII_PG_ENDED || e->is_started)
            n++;
    return n;
}

uint64_t lii_pg_count_unstored(void *self)
{
    lii_pg *q = self;
    uint64_t n;

    pthread_mutex_lock(&q->lock);
    n = count_results_in(q->locked.changed_first);
    n += count_results_in(q->locked.writing);
    n += count_results_in(q->locked.again);
    pthread_mutex_unlock(&q->lock);
    return n;
}
