/* message_receive.c - receives, shows, purges and moves the messages of shared local queues. The caller's thread runs
 * the statements. */
#include <unistd.h>

#include "storage/postgres/message.h"

enum {
    RECEIVE_MOST = 1000,
    FROM_START_MS = 250, /* a busy queue is searched from its start this often */
    PAGE_ROWS = 2000,    /* of a purge or a move, in one transaction */
    PASSES_MOST = 20     /* over a queue whose rows other transactions have locked */
};

/* The statements of a receive's transaction. The SQL functions do not return how many messages they delete, and
 * changing them needs a new version of the schema. So the expired messages are counted by the server's statistics before and after. The
 * exhausted ones move to the queue EXHAUSTED, which the last statement empties, so no other transaction sees them. */
enum { AT_BEFORE, AT_RECEIVE, AT_AFTER, AT_EXHAUSTED, CALLS_MOST };
#define EXHAUSTED "(exhausted)" /* no queue can have this name */

/* Each of the n calls has a result, which the caller clears. */
static li_status ask_all(lii_pg *q, lii_pg_link *link, int options, const lii_pg_call *given, size_t n,
                         PGresult **given_results)
{
    PGresult *results[2 + CALLS_MOST];
    lii_pg_call calls[2 + CALLS_MOST];
    li_status status;

    lii_pg_call_init(&calls[0], options);
    lii_pg_call_init(&calls[1], LII_PG_NO_SORT);
    memcpy(&calls[2], given, n * sizeof *given);
    pthread_mutex_lock(&link->lock);
    status = lii_pg_ask(q, link, calls, 2 + n, results, NULL);
    pthread_mutex_unlock(&link->lock);
    memcpy(given_results, &results[2], n * sizeof(PGresult *));
    lii_pg_clear(results, 2);
    return status;
}

/* A connection that was idle during a restart of the database fails once. All statements here can be repeated. A
 * repeated receive leaves the messages of the first in flight until their visibility timeout. A statement that timed
 * out is not repeated. */
static li_status ask_twice(lii_pg *q, lii_pg_link *link, int options, const lii_pg_call *calls, size_t n,
                           PGresult **results)
{
    uint64_t began_ms = lii_pg_clock_ms();
    li_status status = ask_all(q, link, options, calls, n, results);

    if (status == LI_E_UNKNOWN && lii_pg_clock_ms() - began_ms < LII_PG_ANSWER_MS / 2)
        status = ask_all(q, link, options, calls, n, results);
    if (status == LI_E_UNKNOWN)
        return LI_E_IO;
    return status;
}

li_status lii_pg_message_ask(lii_pg *q, lii_pg_link *link, int options, const lii_pg_call *call, PGresult **result)
{
    return ask_twice(q, link, options, call, 1, result);
}

uint32_t lii_pg_host_number(lii_pg *q)
{
    uint32_t id;

    pthread_mutex_lock(&q->lock);
    id = q->locked.id;
    pthread_mutex_unlock(&q->lock);
    return id;
}

/* ---- receiving and peeking */

static li_status show_all(lii_pg *q, const lii_cluster_queue *queue, const PGresult *result, lii_cluster_each each,
                          void *user)
{
    li_status status = LI_OK;
    lii_buf row;
    int i;

    lii_buf_init(&row, &q->allocator);
    for (i = 0; status == LI_OK && i < PQntuples(result); i++) {
        lii_cluster_message m = { .sequence = lii_pg_number(result, i, 1),
                                  .receive_count = lii_pg_number(result, i, 2),
                                  .first_received_ms = lii_pg_number(result, i, 3),
                                  .is_in_flight = !PQgetisnull(result, i, 0) };

        if (m.is_in_flight)
            memcpy(&m.receipt, lii_pg_bytes(result, i, 0).ptr, sizeof m.receipt);
        if (m.first_received_ms > 0)
            m.first_received_ms = lii_pg_from_db(q, m.first_received_ms);
        lii_pg_message_row(q, result, i, 4, queue->is_fifo, &row);
        m.row = lii_piece(row.data, row.len);
        status = row.status == LI_OK ? each(user, &m) : row.status;
    }
    lii_buf_fini(&row);
    return status;
}

/* A FIFO queue without a dead-letter queue deletes the messages that were received too often, to unblock their group. */
static int deletes_exhausted(const lii_cluster_queue *queue, const lii_cluster_receive *how)
{
    return queue->is_fifo && how->max_receive_count > 0 && !how->dead_letter;
}

/* If the dead-letter queue is full, messages stay and are received again. */
static void add_redrive(lii_pg *q, lii_pg_call *call, const lii_cluster_queue *queue, const lii_cluster_receive *how)
{
    lii_pg_local *dead = how->dead_letter && how->max_receive_count > 0 ? lii_pg_local_use(q, how->dead_letter) : NULL;
    int is_on;

    if (how->dead_letter)
        is_on = dead && lii_pg_local_room(q, dead, how->dead_letter, 0, 0) > 0;
    else
        is_on = deletes_exhausted(queue, how);
    lii_pg_add_number(call, is_on ? how->max_receive_count : UINT64_MAX);
    lii_pg_add_name(call, dead ? how->dead_letter->name : EXHAUSTED);
    if (!dead && !deletes_exhausted(queue, how))
        lii_pg_make_null(call, call->n - 1);
    lii_pg_add_bytes(call, how->arn.ptr, how->arn.len);
}

static uint64_t search_from(lii_pg_messages *all, lii_pg_local *local)
{
    uint64_t now_ms = lii_pg_clock_ms();
    uint64_t from_ms;

    pthread_mutex_lock(&all->lock);
    from_ms = now_ms - local->from_start_ms < FROM_START_MS ? local->from_ms : 0;
    if (from_ms == 0)
        local->from_start_ms = now_ms;
    pthread_mutex_unlock(&all->lock);
    return from_ms;
}

/* While a standard queue has a backlog, the next search begins where this one found its first message. The time when
 * that was sent is not after the time when it became ready, apart from the allowance for other clocks. */
static void note_received(lii_pg_messages *all, lii_pg_local *local, const PGresult *result, int has_backlog)
{
    pthread_mutex_lock(&all->lock);
    local->from_ms = has_backlog ? lii_pg_visible_at(lii_pg_number(result, 0, 5), 0) : 0;
    all->locked.n_received += (uint64_t)PQntuples(result);
    pthread_mutex_unlock(&all->lock);
}

/* Replaces the result of LII_PG_RECEIVE_FIFO with the messages. */
static li_status read_received(lii_pg *q, const lii_cluster_queue *queue, PGresult **result)
{
    PGresult *found = *result;
    lii_pg_call call;
    li_status status;
    int i;

    lii_pg_call_init(&call, LII_PG_RECEIVED);
    lii_pg_add_name(&call, queue->name);
    for (i = 0; i < 3; i++)
        lii_pg_add_bytes(&call, lii_pg_bytes(found, 0, i).ptr, lii_pg_bytes(found, 0, i).len);
    status = lii_pg_message_ask(q, &q->messages->work, LII_PG_OPTIONS, &call, result);
    PQclear(found);
    return status;
}

static void report_lost(lii_cluster_lost lost, void *owner, const char *name, uint64_t n)
{
    if (lost && n > 0)
        lost(owner, name, n);
}

/* Runs the receive, and reports the messages that it has deleted.
 *
 * A receive from a standard queue does not wait for the disk: if a failover loses it, the messages are only delivered
 * again. In a FIFO queue they would also overtake each other. */
static li_status run_receive(lii_pg *q, const lii_cluster_queue *queue, const lii_cluster_receive *how,
                             const lii_pg_call *receive, PGresult **result)
{
    size_t n = deletes_exhausted(queue, how) ? CALLS_MOST : AT_EXHAUSTED;
    PGresult *results[CALLS_MOST];
    lii_pg_call calls[CALLS_MOST];
    li_status status;

    lii_pg_call_init(&calls[AT_BEFORE], LII_PG_NET_DELETIONS);
    calls[AT_RECEIVE] = *receive;
    lii_pg_call_init(&calls[AT_AFTER], LII_PG_NET_DELETIONS);
    lii_pg_call_init(&calls[AT_EXHAUSTED], LII_PG_DROP_EXHAUSTED);
    lii_pg_add_name(&calls[AT_EXHAUSTED], EXHAUSTED);
    status = ask_twice(q, &q->messages->work, queue->is_fifo ? LII_PG_OPTIONS : LII_PG_QUICKLY, calls, n, results);
    if (status == LI_OK)
        report_lost(queue->expired, queue->owner, queue->name,
                    lii_pg_number(results[AT_AFTER], 0, 0) - lii_pg_number(results[AT_BEFORE], 0, 0));
    if (status == LI_OK && n > AT_EXHAUSTED)
        report_lost(queue->exhausted, queue->owner, queue->name, lii_pg_number(results[AT_EXHAUSTED], 0, 0));
    *result = results[AT_RECEIVE];
    results[AT_RECEIVE] = NULL;
    lii_pg_clear(results, n);
    return status;
}

li_status lii_pg_message_receive(void *self, const lii_cluster_queue *queue, const lii_cluster_receive *how,
                                 lii_cluster_each each, void *user)
{
    lii_pg *q = self;
    lii_pg_local *local = lii_pg_local_use(q, queue);
    size_t max = how->max < RECEIVE_MOST ? how->max : RECEIVE_MOST;
    uint64_t now_ms = lii_pg_message_now(q);
    uint32_t host = how->is_held ? lii_pg_host_number(q) : 0;
    PGresult *result;
    lii_pg_call call;
    li_status status;

    if (!local || max == 0)
        return local ? LI_OK : LI_E_NOMEM;
    /* it was considered dead and has no new number yet, so its death would not release the messages */
    if (how->is_held && host == 0)
        return LI_OK;
    lii_pg_call_init(&call, queue->is_fifo ? LII_PG_RECEIVE_FIFO : LII_PG_RECEIVE);
    lii_pg_add_name(&call, queue->name);
    lii_pg_add_number(&call, max);
    lii_pg_add_number(&call, now_ms);
    lii_pg_add_number(&call, lii_pg_visible_at(now_ms, how->timeout_ms));
    lii_pg_add_number(&call, lii_pg_visible_at(now_ms, 0));
    lii_pg_add_number(&call, host);
    lii_pg_add_number(&call, lii_pg_expired_before(now_ms, queue->retention_ms));
    add_redrive(q, &call, queue, how);
    lii_pg_add_number(&call, search_from(q->messages, local));
    status = run_receive(q, queue, how, &call, &result);
    if (status == LI_OK && queue->is_fifo && PQntuples(result) > 0)
        status = read_received(q, queue, &result);
    if (status == LI_OK) {
        note_received(q->messages, local, result, !queue->is_fifo && (size_t)PQntuples(result) == max);
        status = show_all(q, queue, result, each, user);
    }
    PQclear(result);
    return status;
}

li_status lii_pg_message_peek(void *self, const lii_cluster_queue *queue, size_t skip, size_t max,
                              lii_cluster_each each, void *user)
{
    lii_pg *q = self;
    uint64_t now_ms = lii_pg_message_now(q);
    PGresult *result;
    lii_pg_call call;
    li_status status;

    lii_pg_call_init(&call, LII_PG_PEEK);
    lii_pg_add_name(&call, queue->name);
    lii_pg_add_number(&call, now_ms);
    lii_pg_add_number(&call, lii_pg_expired_before(now_ms, queue->retention_ms));
    lii_pg_add_number(&call, skip);
    lii_pg_add_number(&call, max);
    status = lii_pg_message_ask(q, &q->messages->watch, LII_PG_OPTIONS, &call, &result);
    if (status == LI_OK)
        status = show_all(q, queue, result, each, user);
    PQclear(result);
    return status;
}

/* ---- purging and moving, in pages, so that no transaction holds the lock of a FIFO queue for long */

typedef struct pass {
    const char *name;
    PGresult *last; /* the result of the previous page; NULL before the first */
    uint64_t n_found, n_removed;
    int is_over;
} pass;

/* The caller adds the other arguments to calls[1]. */
static void begin_page(const pass *p, int sql, const char *target, uint64_t n_rows, lii_pg_call calls[2])
{
    li_slice group = p->last ? lii_pg_bytes(p->last, 0, 2) : LII_S("");

    lii_pg_call_init(&calls[0], LII_PG_LOCK_QUEUE);
    lii_pg_add_name(&calls[0], p->name);
    lii_pg_add_name(&calls[0], target);
    lii_pg_call_init(&calls[1], sql);
    lii_pg_add_name(&calls[1], p->name);
    lii_pg_add_bytes(&calls[1], group.ptr, group.len);
    lii_pg_add_number(&calls[1], p->last ? lii_pg_number(p->last, 0, 3) : 0);
    lii_pg_add_number(&calls[1], n_rows);
}

static li_status run_page(lii_pg *q, pass *p, uint64_t n_rows, const lii_pg_call calls[2])
{
    PGresult *results[2];
    li_status status = ask_twice(q, &q->messages->watch, LII_PG_OPTIONS, calls, 2, results);
    PGresult *result = results[1];
    int has_rows = status == LI_OK && PQntuples(result) > 0;

    p->n_found += has_rows ? lii_pg_number(result, 0, 0) : 0;
    p->n_removed += has_rows ? lii_pg_number(result, 0, 1) : 0;
    p->is_over = !has_rows || lii_pg_number(result, 0, 0) < n_rows;
    PQclear(results[0]);
    PQclear(p->last);
    p->last = result;
    return status;
}

/* A row that another transaction is changing is skipped, and is deleted by the next pass. *n_deleted is also
 * set after an error. */
static li_status delete_older(lii_pg *q, const char *name, uint64_t before_ms, uint64_t *n_deleted)
{
    li_status status = LI_OK;
    lii_pg_call calls[2];
    int i;

    *n_deleted = 0;
    for (i = 0; i < PASSES_MOST; i++) {
        pass p = { .name = name };

        while (!p.is_over) {
            begin_page(&p, LII_PG_PURGE, "", PAGE_ROWS, calls);
            lii_pg_add_number(&calls[1], before_ms);
            status = run_page(q, &p, PAGE_ROWS, calls);
        }
        PQclear(p.last);
        *n_deleted += p.n_removed;
        if (status != LI_OK || p.n_removed == p.n_found)
            return status;
        usleep(1000u * (unsigned)(i + 1));
    }
    return LI_E_BUSY;
}

li_status lii_pg_delete_expired(lii_pg *q, const lii_pg_local *local, uint64_t before_ms)
{
    uint64_t n_deleted;
    li_status status = delete_older(q, local->name, before_ms, &n_deleted);

    report_lost(local->expired, local->owner, local->name, n_deleted);
    return status;
}

li_status lii_pg_delete_ids(lii_pg *q, const char *name, uint64_t before_ms)
{
    PGresult *result;
    lii_pg_call call;
    li_status status;

    lii_pg_call_init(&call, LII_PG_PURGE_IDS);
    lii_pg_add_name(&call, name);
    lii_pg_add_number(&call, before_ms);
    status = lii_pg_message_ask(q, &q->messages->watch, LII_PG_OPTIONS, &call, &result);
    PQclear(result);
    return status;
}

li_status lii_pg_message_purge(void *self, const lii_cluster_queue *queue, int with_deduplication_ids)
{
    lii_pg *q = self;
    uint64_t n_deleted;
    li_status status = delete_older(q, queue->name, lii_pg_message_now(q) + LII_PG_SKEW_MS, &n_deleted);

    if (status == LI_OK && with_deduplication_ids && queue->is_fifo)
        return lii_pg_delete_ids(q, queue->name, UINT64_MAX);
    return status;
}

static li_status last_key(lii_pg *q, const char *name, uint64_t *key)
{
    PGresult *result;
    lii_pg_call call;
    li_status status;

    lii_pg_call_init(&call, LII_PG_LAST_MESSAGE);
    lii_pg_add_name(&call, name);
    status = lii_pg_message_ask(q, &q->messages->watch, LII_PG_OPTIONS, &call, &result);
    *key = status == LI_OK ? lii_pg_number(result, 0, 0) : 0;
    PQclear(result);
    return status;
}

/* Messages that fail again meanwhile have higher keys, and stay. */
li_status lii_pg_message_move(void *self, const lii_cluster_queue *from, const lii_cluster_queue *to, li_slice source,
                              uint64_t *n_moved)
{
    lii_pg *q = self;
    lii_pg_local *origin = lii_pg_local_use(q, from);
    lii_pg_local *target = lii_pg_local_use(q, to);
    uint64_t last = 0;
    uint64_t now_ms = lii_pg_message_now(q);
    uint64_t n_rows, n_before;
    li_status status = origin && target ? LI_OK : LI_E_NOMEM;
    pass p = { .name = from->name };
    lii_pg_call calls[2];

    if (status == LI_OK && from->retention_ms > 0)
        status = lii_pg_delete_expired(q, origin, lii_pg_expired_before(now_ms, from->retention_ms));
    if (status == LI_OK)
        status = last_key(q, from->name, &last);
    while (status == LI_OK && last > 0 && !p.is_over) {
        n_rows = lii_pg_local_room(q, target, to, 0, 0);
        n_rows = n_rows < PAGE_ROWS ? n_rows : PAGE_ROWS;
        n_before = p.n_removed;
        begin_page(&p, LII_PG_MOVE, to->name, n_rows, calls);
        lii_pg_add_number(&calls[1], last);
        lii_pg_add_bytes(&calls[1], source.ptr, source.len);
        lii_pg_add_name(&calls[1], to->name);
        lii_pg_add_number(&calls[1], now_ms);
        lii_pg_add_number(&calls[1], lii_pg_visible_at(now_ms, 0));
        status = n_rows > 0 ? run_page(q, &p, n_rows, calls) : LI_E_FULL;
        lii_pg_local_room(q, target, to, 0, p.n_removed - n_before);
    }
    PQclear(p.last);
    *n_moved = p.n_removed;
    return status;
}
