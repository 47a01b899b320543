/* reconcile.c - compares this host's leases with the table's after a gap. The keeper calls it after each heartbeat.
 *
 * A failover can lose the end of a lease, so that a row stays leased to a host that has forgotten it. Such rows are
 * freed. A host can also lose a lease whose handler still runs. That handler is asked to stop, unless its row is gone
 * without a successor, because then nobody else will do the work. */
#include <stdio.h>

#include "storage/postgres/postgres.h"

enum { KEYS, LEASES, IDS, SLOTS, LOST_TAKES, N_ARRAYS };
enum { PAUSE_FACTOR = 4 };  /* the next comparison waits so many times the duration of the last */
enum { MAX_DOUBLINGS = 8 }; /* of the backoff, which begins at one heartbeat period */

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
static li_status add_arguments_locked(const lii_pg *q, lii_buf *arrays, lii_pg_call *call, li_error *err)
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
            return lii_no_memory(err, "the list of leases");

    if (call->sql != LII_PG_FREE_STRANDED) {
        for (size_t i = KEYS; i <= SLOTS; i++)
            lii_pg_add_array(call, &arrays[i]);
        lii_pg_add_number(call, q->locked.id);
        return LI_OK;
    }
    lii_pg_add_number(call, first_lease);
    lii_pg_add_number(call, first_lease + q->locked.n_ended_takes);
    lii_pg_add_array(call, &arrays[KEYS]);
    lii_pg_add_array(call, &arrays[LEASES]);
    lii_pg_add_array(call, &arrays[LOST_TAKES]);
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
        lii_pg_note(
            q, LI_QUEUE_NOTE_WARNING, NULL, NULL,
            "running events have lost their leases and will run again or were replaced, so their handlers are asked to stop");
}

/* Runs LII_PG_SUPERSEDED or LII_PG_FREE_STRANDED. The next poll finds the freed rows. */
static li_status compare_leases(lii_pg *q, int sql, li_error *err)
{
    PGresult *result = NULL;
    lii_buf arrays[N_ARRAYS];
    lii_pg_call call;
    li_status status;

    for (size_t i = 0; i < N_ARRAYS; i++)
        lii_buf_init(&arrays[i], &q->allocator);
    lii_pg_arrays_begin(arrays, "nnunn");
    lii_pg_call_init(&call, sql);
    pthread_mutex_lock(&q->lock);
    status = q->locked.id != 0 ? add_arguments_locked(q, arrays, &call, err) : LI_E_BUSY;
    pthread_mutex_unlock(&q->lock);
    if (status == LI_OK)
        status = lii_pg_ask_keep(q, &call, &result, err);
    if (status == LI_OK && sql != LII_PG_FREE_STRANDED)
        mark_superseded(q, result);
    else if (status == LI_OK && PQntuples(result) > 0)
        lii_pg_note(q, LI_QUEUE_NOTE_WARNING, NULL, NULL,
                    "the database has lost the results of some events, as after a failover, so they will run again");
    PQclear(result);
    for (size_t i = 0; i < N_ARRAYS; i++)
        lii_buf_fini(&arrays[i]);
    return status;
}

/* Only the first failure of a series is logged. */
static void back_off(lii_pg *q, lii_pg_comparison *comparison, const li_error *err)
{
    char text[400];

    snprintf(text, sizeof text, "the comparison of leases with the database failed, and will be retried: %.300s",
             err->text);
    if (comparison->n_failures == 0)
        lii_pg_warn(q, lii_slice(text, LI_Z));
    comparison->next_ms += (q->ttl_ms / LII_PG_BEATS) << comparison->n_failures;
    if (comparison->n_failures < MAX_DOUBLINGS)
        comparison->n_failures++;
}

static void compare_if_due(lii_pg *q, int sql, lii_pg_comparison *comparison)
{
    uint64_t began_ms = lii_pg_clock_ms();
    li_error err = LI_ERROR_INIT;
    uint64_t ended_ms;
    li_status status;

    if (!comparison->is_needed || began_ms < comparison->next_ms || !q->keep.conn)
        return;
    status = compare_leases(q, sql, &err);
    if (status == LI_E_BUSY) /* this host must register again first */
        return;
    ended_ms = lii_pg_clock_ms();
    comparison->next_ms = ended_ms + PAUSE_FACTOR * (ended_ms - began_ms);
    if (status != LI_OK) {
        back_off(q, comparison, &err);
        return;
    }
    comparison->is_needed = 0;
    comparison->n_failures = 0;
}

/* The search for stranded rows reads the whole table and may time out, so superseded handlers do not depend on it. An
 * outage must not add to the backoff. */
void lii_pg_reconcile(lii_pg *q)
{
    int has_gap = atomic_exchange(&q->has_gap, 0);
    int has_taken, is_down;

    pthread_mutex_lock(&q->lock);
    has_taken = q->locked.next_lease > 0;
    is_down = q->locked.trouble[0] != '\0';
    pthread_mutex_unlock(&q->lock);
    if (has_gap && has_taken) {
        q->keeping.superseded.is_needed = 1;
        q->keeping.stranded.is_needed = 1;
    }
    if (is_down)
        return;
    compare_if_due(q, LII_PG_SUPERSEDED, &q->keeping.superseded);
    compare_if_due(q, LII_PG_FREE_STRANDED, &q->keeping.stranded);
}
