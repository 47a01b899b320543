/* row_locks.c - keeps a row that another session has locked from holding up all commits. commit.c calls it.
 *
 * After a lock timeout, each commit first asks which rows of its ends and delays are locked. Those changes are postponed
 * to the next commit, and the rest is written. Only the committer's thread retries them without other traffic, so an
 * engine without workers postpones nothing. */
#include <string.h>

#include "base/tail.h"
#include "storage/postgres/postgres.h"

/* The result has the positions of the locked changes in their list, from 1 and in order. */
static void postpone_locked(lii_pg *q, lii_pg_batch *b, const PGresult *result)
{
    lii_pg_event **link = &b->changes;
    int row = 0;

    for (uint64_t position = 1; *link && row < PQntuples(result); position++) {
        lii_pg_event *e = *link;

        if (position != lii_pg_number(result, row, 0)) {
            link = &e->next;
            continue;
        }
        *link = e->next;
        e->next = q->locked.again;
        q->locked.again = e;
        row++;
    }
    q->locked.writing = b->changes;
}

static void read_locked_rows(lii_pg *q, lii_pg_batch *b, const PGresult *result)
{
    li_error err = LI_ERROR_INIT;

    if (PQntuples(result) == 0) {
        q->batch.suspects_row_locks = b->has_postponed;
        return;
    }
    b->has_postponed = 1;
    lii_fail(&err, LI_E_IO, LI_DETAIL_NONE, NULL, 0, "%s: %s", q->place, PQgetvalue(result, 0, 1));
    pthread_mutex_lock(&q->lock);
    postpone_locked(q, b, result);
    lii_pg_note_work_locked(q, LII_PG_A_CHANGE, LI_E_IO, &err);
    pthread_mutex_unlock(&q->lock);
}

/* If the question fails, the commit tries all changes, and reports its own error. */
void lii_pg_postpone_locked_rows(lii_pg *q, lii_pg_batch *b)
{
    enum { AT_OPTIONS, AT_TIMEOUT, AT_ROWS, N_CALLS };
    PGresult *results[N_CALLS] = { NULL };
    lii_pg_call calls[N_CALLS];
    int will_retry = atomic_load(&q->is_threaded) || q->is_closing;
    lii_buf keys;

    if (!q->batch.suspects_row_locks || !b->changes || b->lock_timeout_ms == 0 || !will_retry)
        return;
    lii_buf_init(&keys, &q->allocator);
    lii_pg_array_begin(&keys, LII_PG_INT8);
    for (const lii_pg_event *e = b->changes; e; e = e->next)
        lii_pg_array_add_number(&keys, e->key);
    lii_pg_call_init(&calls[AT_OPTIONS], LII_PG_QUICKLY);
    lii_pg_call_init(&calls[AT_TIMEOUT], LII_PG_LOCK_TIMEOUT);
    lii_pg_add_number(&calls[AT_TIMEOUT], LII_PG_AGAIN_MS);
    lii_pg_call_init(&calls[AT_ROWS], LII_PG_LOCKED_ROWS);
    lii_pg_add_array(&calls[AT_ROWS], &keys);
    if (keys.status == LI_OK && lii_pg_ask(q, &q->commit, calls, N_CALLS, results, NULL) == LI_OK)
        read_locked_rows(q, b, results[AT_ROWS]);
    lii_pg_clear(results, N_CALLS);
    lii_buf_fini(&keys);
}

static int has_postponed_end(const lii_pg *q, const li_queue_event *put)
{
    li_slice key = lii_tail_seek(put->tail, put->header.tail_len, LI_TAIL_UNIQUE_KEY);

    if (key.len == 0)
        return 0;
    for (const lii_pg_event *e = q->locked.again; e;
         e = e->next) { /* only the thread with the turn changes this list */
        li_slice other = lii_tail_seek(e->data + e->header.payload_len, e->header.tail_len, LI_TAIL_UNIQUE_KEY);

        if (e->change == LII_PG_DELAYED || e->header.lane != put->header.lane)
            continue;
        if (other.len == key.len && memcmp(other.ptr, key.ptr, key.len) == 0)
            return 1;
    }
    return 0;
}

/* Such a put must wait, or it would count as a duplicate of an event that has already finished. */
int lii_pg_reuses_postponed_key(const lii_pg *q, const lii_pg_batch *b)
{
    if (!b->has_postponed)
        return 0;
    for (lii_pg_request *r = lii_pg_next_of(b->requests, LII_PG_A_PUT); r; r = lii_pg_next_of(r->next, LII_PG_A_PUT))
        for (size_t i = 0; i < r->n; i++)
            if (has_postponed_end(q, &r->events[i]))
                return 1;
    return 0;
}
