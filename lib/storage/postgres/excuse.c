/* excuse.c - keeps events from counting as crashes if their process has not crashed. A take adds a lost start to each
 * row of a dead host that has is_entered, and three lost starts fail an event.
 *
 * A process that was asked to end clears that mark in its rows. The keeper's thread does it, so that a drain does not
 * wait for the database. A process that was declared dead and comes back clears the mark too, or takes the lost start
 * back if another host has counted it already. Both statements skip locked rows, or they could deadlock with a commit. */
#include <string.h>

#include "storage/postgres/postgres.h"

enum { EXCUSE_ARRAYS = 3 };

static void begin_excuse(lii_pg *q, lii_buf arrays[EXCUSE_ARRAYS], const char *types)
{
    for (int i = 0; i < EXCUSE_ARRAYS; i++)
        lii_buf_init(&arrays[i], &q->allocator);
    lii_pg_arrays_begin(arrays, types);
}

/* The caller holds the link's lock. It frees the arrays. */
static li_status send_excuse(lii_pg *q, lii_pg_link *link, int sql, lii_buf arrays[EXCUSE_ARRAYS], size_t n_events)
{
    PGresult *results[2] = { NULL };
    li_status status = LI_OK;
    lii_pg_call calls[2];

    lii_pg_call_init(&calls[0], LII_PG_QUICKLY);
    lii_pg_call_init(&calls[1], sql);
    for (int i = 0; i < EXCUSE_ARRAYS; i++) {
        lii_pg_add_array(&calls[1], &arrays[i]);
        if (arrays[i].status != LI_OK)
            status = arrays[i].status;
    }
    if (status == LI_OK && n_events > 0)
        status = lii_pg_ask(q, link, calls, 2, results, NULL);
    lii_pg_clear(results, 2);
    for (int i = 0; i < EXCUSE_ARRAYS; i++)
        lii_buf_fini(&arrays[i]);
    return status;
}

/* ---- the process was asked to end */

static void interrupt_leases_locked(lii_pg *q)
{
    for (uint32_t i = 1; i < q->locked.n_slots; i++) {
        lii_pg_event *e = q->locked.slots[i].event;

        if (!e)
            continue;
        e->is_marked = 0;
        e->is_interrupted = 1;
    }
}

/* A handler that fails later counts its start again, because queue_delay writes the whole count. */
static li_status store_interruptions(lii_pg *q, lii_pg_link *link)
{
    lii_buf arrays[EXCUSE_ARRAYS];
    size_t n = 0;

    begin_excuse(q, arrays, "nnn");
    pthread_mutex_lock(&q->lock);
    for (uint32_t i = 1; i < q->locked.n_slots; i++) {
        const lii_pg_event *e = q->locked.slots[i].event;

        if (!e || !e->is_interrupted)
            continue;
        lii_pg_array_add_number(&arrays[0], e->key);
        lii_pg_array_add_number(&arrays[1], e->lease);
        lii_pg_array_add_number(&arrays[2], e->header.starts);
        n++;
    }
    pthread_mutex_unlock(&q->lock);
    return send_excuse(q, link, LII_PG_INTERRUPT, arrays, n);
}

/* The process may exit next, so this waits for the database, but only briefly. */
void lii_pg_interrupt(void *self)
{
    enum { PATIENCE_MS = 1000 };
    lii_pg *q = self;

    pthread_mutex_lock(&q->lock);
    interrupt_leases_locked(q);
    pthread_mutex_unlock(&q->lock);
    pthread_mutex_lock(&q->starts.lock);
    q->starts.answer_ms = PATIENCE_MS;
    store_interruptions(q, &q->starts);
    q->starts.answer_ms = LII_PG_ANSWER_MS;
    pthread_mutex_unlock(&q->starts.lock);
}

void lii_pg_interrupt_soon(void *self)
{
    lii_pg *q = self;

    pthread_mutex_lock(&q->lock);
    interrupt_leases_locked(q);
    atomic_store(&q->owes_interruptions, 1);
    lii_pg_keeper_wake_locked(q);
    pthread_mutex_unlock(&q->lock);
}

/* During an outage, the statement waits for the next successful heartbeat. */
void lii_pg_store_interruptions(lii_pg *q)
{
    if (q->locked.trouble[0] != '\0') /* only this thread writes it */
        return;
    if (atomic_exchange(&q->owes_interruptions, 0) && store_interruptions(q, &q->keep) != LI_OK)
        atomic_store(&q->owes_interruptions, 1);
}

/* ---- the process was declared dead, and has come back */

typedef struct absent_lease {
    uint64_t key;
    uint64_t lease;
    li_id id;
} absent_lease;

/* If memory runs out, the event keeps its lost start. */
static void note_absent_lease_locked(lii_pg *q, lii_pg_event *e)
{
    const absent_lease absent = { e->key, e->lease, e->header.id };

    if (e->was_absent || !(e->is_started || e->is_marked))
        return;
    e->was_absent = 1;
    lii_buf_add(&q->locked.absent_leases, &absent, sizeof absent);
}

/* After a pause, a handler may finish before the keeper has learned what the other hosts have decided. */
void lii_pg_note_lease_end_locked(lii_pg *q, lii_pg_event *e)
{
    if (atomic_load(&q->has_keeper) && lii_pg_clock_ms() - q->locked.alive_ms > q->ttl_ms / 2)
        note_absent_lease_locked(q, e);
}

void lii_pg_note_presence_locked(lii_pg *q, uint64_t asked_ms)
{
    if (lii_pg_clock_ms() - asked_ms <= q->ttl_ms / 2) /* or the pause may have come after this heartbeat */
        lii_buf_clear(&q->locked.absent_leases);
}

void lii_pg_excuse_absence(lii_pg *q)
{
    lii_buf *noted = &q->locked.absent_leases;
    lii_buf arrays[EXCUSE_ARRAYS];
    absent_lease absent;
    size_t n = 0;

    begin_excuse(q, arrays, "nnu");
    pthread_mutex_lock(&q->lock);
    for (uint32_t i = 1; i < q->locked.n_slots; i++)
        if (q->locked.slots[i].event)
            note_absent_lease_locked(q, q->locked.slots[i].event);
    for (size_t at = 0; at < noted->len; at += sizeof absent) {
        memcpy(&absent, noted->data + at, sizeof absent);
        lii_pg_array_add_number(&arrays[0], absent.key);
        lii_pg_array_add_number(&arrays[1], absent.lease);
        lii_pg_array_add(&arrays[2], absent.id.bytes, sizeof absent.id.bytes);
        n++;
    }
    lii_buf_clear(noted);
    pthread_mutex_unlock(&q->lock);
    send_excuse(q, &q->keep, LII_PG_EXCUSE, arrays, n);
}
