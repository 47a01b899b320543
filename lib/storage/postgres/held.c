/* held.c - puts that wait for another session's transaction. One that has called submit() locks the name of its lane if
 * that is new, and its unique key once that is judged. All writes of a process share one series of commits, so a commit
 * waits only briefly for such a lock.
 *
 * After a lock timeout, commit.c hands the batch to this file, which bisects it until the blocked put is alone. That
 * put is then held: its caller has no result yet, but a flush does not wait for it. The keeper's thread retries the
 * held puts in turn, by making each a request again. They are committed and answered like all other requests.
 * A later put with the order key of a held one counts as blocked too. */
#include <string.h>

#include "base/list.h"
#include "storage/postgres/postgres.h"

enum {
    FIRST_WAIT_MS = 20,   /* long enough for the commit of another process that sends the same key */
    RETRY_WAIT_MS = 1,    /* the shortest lock timeout, because 0 means none */
    LAST_WAIT_MS = 500,   /* for all puts together, when the engine is freed */
    ROUND_MS = 100,       /* between two tries of one put, unless ... */
    RETRY_SHARE = 10,     /* ... a pause would be shorter than so many times the try before it */
    PAUSE_MOST_MS = 1000, /* a try also lasts long if a table is locked, which says nothing about the next */
    WARNING_MS = 10000
};

uint64_t lii_pg_lock_timeout_locked(const lii_pg *q, const lii_pg_batch *b)
{
    uint64_t now_ms;

    if (!q->locked.held.is_enabled)
        return 0;
    if (q->locked.held.closed_ms == 0)
        return b->requests && b->requests->max_together ? RETRY_WAIT_MS : FIRST_WAIT_MS;
    now_ms = lii_pg_clock_ms();
    if (now_ms >= q->locked.held.closed_ms + LAST_WAIT_MS)
        return RETRY_WAIT_MS;
    return q->locked.held.closed_ms + LAST_WAIT_MS - now_ms;
}

/* The requests return to the front of the list in their order, and will be taken in two halves. */
static void bisect_locked(lii_pg *q, lii_pg_batch *b)
{
    lii_pg_request *last = b->requests;

    while (last->next)
        last = last->next;
    for (lii_pg_request *r = b->requests; r; r = r->next)
        r->max_together = (b->n_requests + 1) / 2;
    last->next = q->locked.first;
    if (!q->locked.first)
        q->locked.last = last;
    q->locked.first = b->requests;
    b->requests = NULL;
    b->n_requests = 0;
}

static void plan_retry_locked(lii_pg *q, uint64_t pause_ms)
{
    q->locked.held.retried = NULL;
    q->locked.held.retry_ms = lii_pg_clock_ms() + pause_ms;
    lii_pg_keeper_wake_locked(q);
}

static void hold_locked(lii_pg *q, lii_pg_request *r, uint64_t took_ms)
{
    LII_LIST_ADD(q->locked.held.first, q->locked.held.last, r);
    if (r == q->locked.held.retried) {
        uint64_t share_ms = ROUND_MS / q->locked.held.n;
        uint64_t least_ms = RETRY_SHARE * took_ms < PAUSE_MOST_MS ? RETRY_SHARE * took_ms : PAUSE_MOST_MS;

        plan_retry_locked(q, share_ms > least_ms ? share_ms : least_ms);
        return;
    }
    r->max_together = 1;
    r->held_ms = lii_pg_clock_ms();
    q->locked.held.n++;
    if (q->locked.held.n == 1)
        plan_retry_locked(q, ROUND_MS);
}

li_status lii_pg_blocked(lii_pg *q, lii_pg_batch *b, uint64_t took_ms)
{
    li_status status = LI_OK;

    pthread_mutex_lock(&q->lock);
    /* A put waits for a key without a time limit, but not for a table. */
    if (q->locked.obstacle[0] && lii_pg_clock_ms() - q->keeping.obstacle_ms > LII_PG_LOCKED_MS) {
        status = LI_E_IO;
    } else if (b->n_requests > 1) {
        bisect_locked(q, b);
    } else if (q->locked.held.closed_ms == 0) {
        hold_locked(q, b->requests, took_ms);
        b->requests = NULL;
    } else {
        status = LI_E_CLOSED;
    }
    pthread_mutex_unlock(&q->lock);
    if (status == LI_E_CLOSED)
        lii_pg_note(q, LI_QUEUE_NOTE_WARNING, NULL, NULL,
                    "a send was not stored, because it was still waiting for another session's transaction when the "
                    "engine was freed");
    return status;
}

/* A transaction that has ended may have held more puts, so the next one is retried without a pause. */
void lii_pg_held_settled_locked(lii_pg *q, const lii_pg_request *r)
{
    if (r != q->locked.held.retried)
        return;
    q->locked.held.n--;
    if (q->locked.held.n == 0)
        q->locked.held.has_warned = 0;
    plan_retry_locked(q, 0);
}

uint64_t lii_pg_held_due_locked(const lii_pg *q)
{
    if (!q->locked.held.first || q->locked.held.retried)
        return UINT64_MAX;
    return q->locked.held.retry_ms;
}

static lii_pg_request *ask_again_locked(lii_pg *q)
{
    lii_pg_request *r = q->locked.held.first;

    q->locked.held.first = r->next;
    if (!r->next)
        q->locked.held.last = NULL;
    lii_pg_ask_locked(q, r);
    return r;
}

void lii_pg_held_retry(lii_pg *q)
{
    uint64_t now_ms = lii_pg_clock_ms();
    int must_warn;

    pthread_mutex_lock(&q->lock);
    if (now_ms < lii_pg_held_due_locked(q)) {
        pthread_mutex_unlock(&q->lock);
        return;
    }
    q->locked.held.retried = ask_again_locked(q);
    must_warn = !q->locked.held.has_warned && now_ms > q->locked.held.retried->held_ms + WARNING_MS;
    if (q->keeping.obstacle_ms != 0) /* stall.c names the real cause */
        must_warn = 0;
    if (must_warn)
        q->locked.held.has_warned = 1;
    pthread_mutex_unlock(&q->lock);
    q->sharing->needs_flush(q->host->engine);
    if (must_warn)
        lii_pg_note(q, LI_QUEUE_NOTE_WARNING, NULL, NULL,
                    "a send has waited for 10 seconds for another session's transaction, which has submitted the same "
                    "key or the first event of the function, or has locked the key's row; "
                    "commit or roll back that transaction");
}

void lii_pg_holding_begin(lii_pg *q)
{
    pthread_mutex_lock(&q->lock);
    q->locked.held.is_enabled = 1;
    q->locked.held.closed_ms = 0;
    pthread_mutex_unlock(&q->lock);
}

/* The retries have rotated the held puts, and newer ones may wait for a commit. All puts return to their first order. */
static void ask_in_order_locked(lii_pg *q)
{
    lii_pg_request *r = q->locked.held.first;
    lii_pg_request **link = &q->locked.first;

    q->locked.held.first = r->next;
    if (!r->next)
        q->locked.held.last = NULL;
    while (*link && (*link)->number < r->number)
        link = &(*link)->next;
    if (!*link) {
        lii_pg_ask_locked(q, r);
        return;
    }
    r->next = *link;
    *link = r;
    q->locked.asked++;
}

void lii_pg_holding_end(lii_pg *q)
{
    pthread_mutex_lock(&q->lock);
    q->locked.held.closed_ms = lii_pg_clock_ms();
    while (q->locked.held.first)
        ask_in_order_locked(q);
    q->locked.held.retried = NULL;
    q->locked.held.n = 0;
    pthread_mutex_unlock(&q->lock);
}

static int puts_event(const lii_pg_request *r, const li_id *id)
{
    for (size_t i = 0; i < r->n; i++)
        if (memcmp(&r->events[i].header.id, id, sizeof *id) == 0)
            return 1;
    return 0;
}

int lii_pg_is_held(lii_pg *q, const li_id *id)
{
    int is_held;

    pthread_mutex_lock(&q->lock);
    is_held = q->locked.held.retried && puts_event(q->locked.held.retried, id);
    for (const lii_pg_request *r = q->locked.held.first; r && !is_held; r = r->next)
        is_held = puts_event(r, id);
    pthread_mutex_unlock(&q->lock);
    return is_held;
}
