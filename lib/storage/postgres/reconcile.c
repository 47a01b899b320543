/* reconcile.c - compares this host's leases with the table's after a gap. The keeper calls it after each heartbeat.
 *
 * A failover can lose the end of a lease, so that a row stays leased to a host that has forgotten it. Such rows are
 * freed. A host can also lose a lease whose handler still runs. That handler is asked to stop, unless its row is gone,
 * because then nobody else will run the event. */
#include "storage/postgres/postgres.h"

enum { KEYS, LEASES, IDS, SLOTS, LOST_TAKES, N_ARRAYS };
enum { PAUSE_FACTOR = 4 }; /* a comparison reads the whole table, so the next one waits so many times its duration */

static void add_events(lii_buf *arrays, const lii_pg_event *first)
{
    for (const lii_pg_event *e = first; e; e = e->next) {
        lii_pg_array_add_number(&arrays[KEYS], e->key);
        lii_pg_array_add_number(&arrays[LEASES], e->lease);
        lii_pg_array_add(&arrays[IDS], e->header.id.bytes, sizeof e->header.id.bytes);
        lii_pg_array_add_number(&arrays[SLOTS], e->change ? 0 : e->slot);
    }
}

/* A lease is held until its end is committed. The rows of a take that is under way are left alone. */
static li_status write_calls_locked(const lii_pg *q, lii_buf *arrays, lii_pg_call calls[2])
{
    uint64_t first_lease = (uint64_t)q->locked.id << LII_PG_HOST_SHIFT;

    for (size_t i = 0; i < q->locked.n_lanes; i++)
        add_events(arrays, q->locked.lanes[i].leases);
    add_events(arrays, q->locked.changed_first);
    add_events(arrays, q->locked.writing);
    add_events(arrays, q->locked.again);
    for (size_t i = 0; i < q->locked.n_lost_takes; i++)
        lii_pg_array_add_number(&arrays[LOST_TAKES], q->locked.lost_takes[i]);
    for (size_t i = 0; i < N_ARRAYS; i++)
        if (arrays[i].status != LI_OK)
            return arrays[i].status;

    lii_pg_call_init(&calls[0], LII_PG_FREE_STRANDED);
    lii_pg_add_number(&calls[0], first_lease);
    lii_pg_add_number(&calls[0], first_lease + q->locked.n_ended_takes);
    lii_pg_add_array(&calls[0], &arrays[KEYS]);
    lii_pg_add_array(&calls[0], &arrays[LEASES]);
    lii_pg_add_array(&calls[0], &arrays[LOST_TAKES]);

    lii_pg_call_init(&calls[1], LII_PG_SUPERSEDED);
    for (size_t i = KEYS; i <= SLOTS; i++)
        lii_pg_add_array(&calls[1], &arrays[i]);
    lii_pg_add_number(&calls[1], q->locked.id);
    return LI_OK;
}

static void mark_superseded(lii_pg *q, const PGresult *result)
{
    int is_news = 0;

    pthread_mutex_lock(&q->lock);
    for (int i = 0; i < PQntuples(result); i++) {
        lii_pg_event *e = q->locked.slots[lii_pg_number(result, i, 0)].event;

        if (!e || e->lease != lii_pg_number(result, i, 1) || e->is_superseded)
            continue;
        e->is_superseded = 1;
        is_news = 1;
    }
    pthread_mutex_unlock(&q->lock);
    if (is_news)
        lii_pg_note(q, LI_QUEUE_NOTE_WARNING, NULL, NULL,
                    "running events have lost their leases and will run again, so their handlers are asked to stop");
}

/* The next poll finds the freed rows. */
static li_status compare_leases(lii_pg *q)
{
    PGresult *results[2] = { NULL, NULL };
    lii_buf arrays[N_ARRAYS];
    lii_pg_call calls[2];
    li_status status;

    for (size_t i = 0; i < N_ARRAYS; i++)
        lii_buf_init(&arrays[i], &q->allocator);
    lii_pg_arrays_begin(arrays, "nnunn");
    pthread_mutex_lock(&q->lock);
    status = q->locked.id != 0 ? write_calls_locked(q, arrays, calls) : LI_E_BUSY;
    pthread_mutex_unlock(&q->lock);
    if (status == LI_OK)
        status = lii_pg_ask(q, &q->keep, calls, 2, results, NULL);
    if (status == LI_OK)
        mark_superseded(q, results[1]);
    if (status == LI_OK && PQntuples(results[0]) > 0)
        lii_pg_note(q, LI_QUEUE_NOTE_WARNING, NULL, NULL,
                    "the database has lost the results of some events, as after a failover, so they will run again");
    lii_pg_clear(results, 2);
    for (size_t i = 0; i < N_ARRAYS; i++)
        lii_buf_fini(&arrays[i]);
    return status;
}

void lii_pg_reconcile(lii_pg *q)
{
    uint64_t began_ms = lii_pg_clock_ms();
    uint64_t ended_ms;
    int has_taken;

    if (began_ms < q->keeping.reconcile_ms || !atomic_exchange(&q->has_gap, 0))
        return;
    pthread_mutex_lock(&q->lock);
    has_taken = q->locked.next_lease > 0;
    pthread_mutex_unlock(&q->lock);
    if (has_taken && compare_leases(q) != LI_OK)
        atomic_store(&q->has_gap, 1);
    ended_ms = lii_pg_clock_ms();
    q->keeping.reconcile_ms = ended_ms + PAUSE_FACTOR * (ended_ms - began_ms);
}
