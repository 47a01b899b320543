/* local_shared.c - a local queue in a cluster. Its messages are rows that all servers share (base/cluster.h), so the
 * queue only has its settings, its listeners, and copies of the messages that it has returned. The other local_*.c
 * files pass their calls on to this one. */
#include "backend/queue/local_state.h"

#include <stdio.h>
#include <string.h>

#include "base/alloc.h"
#include "base/slice.h"

enum { COPIES_MOST = 10000 };

typedef lii_local_message message;

static lii_cluster_queue cluster_queue(li_local_queue *q)
{
    lii_cluster_queue c = { .name = q->name,
                            .is_fifo = q->is_fifo,
                            .expired = q->host.expired,
                            .exhausted = q->host.exhausted,
                            .owner = q->host.owner };

    if (q->host.max_bytes)
        c.max_bytes = (uint64_t)atomic_load_explicit(q->host.max_bytes, memory_order_relaxed);
    else
        c.max_bytes = UINT64_MAX;
    pthread_mutex_lock(&q->lock);
    c.max_messages = q->is_deleted ? 0 : q->locked.max_messages;
    c.retention_ms = q->locked.retention_ms;
    pthread_mutex_unlock(&q->lock);
    return c;
}

/* ---- sends and changes */

/* A change with copies of all that it points to. */
typedef struct shared_change {
    lii_cluster_change change; /* first */
    li_local_queue *queue;
    message *message;
    li_destination_done sent;
    lii_local_settled settled;
    void *user;
    li_id receipts[]; /* or the deduplication ID */
} shared_change;

static shared_change *change_new(li_local_queue *q, int kind, const void *data, size_t len)
{
    shared_change *c = lii_zalloc(q->host.allocator, sizeof *c + len);

    if (!c)
        return NULL;
    c->change.queue = cluster_queue(q);
    c->change.kind = kind;
    c->queue = q;
    if (len > 0)
        memcpy(c->receipts, data, len);
    return c;
}

static shared_change *shared_of(lii_cluster_change *change)
{
    return (shared_change *)(void *)change;
}

static void change_free(shared_change *c)
{
    const li_allocator *allocator = c->queue->host.allocator;

    lii_free(allocator, c->message);
    lii_free(allocator, c);
}

/* The consumers of this server are woken at once. The others find out by themselves. Frees c, and returns the result
 * for the caller. */
static li_status change_end(shared_change *c, li_status status)
{
    const lii_cluster_change was = c->change;
    li_local_queue *q = c->queue;
    int may_free_messages = was.kind == LII_CLUSTER_SEND || was.kind == LII_CLUSTER_HIDE;
    int may_free_group = was.kind == LII_CLUSTER_DELETE && q->is_fifo;

    change_free(c);
    if (status == LI_OK && (may_free_messages || may_free_group))
        lii_local_notify(q);
    if (status == LI_OK && was.n_found < was.n_receipts)
        return LI_E_NOT_FOUND;
    return status;
}

static void change_done(lii_cluster_change *change, li_status status)
{
    shared_change *c = shared_of(change);
    li_destination_done sent = c->sent;
    lii_local_settled settled = c->settled;
    size_t n_found = change->n_found;
    void *user = c->user;

    status = change_end(c, status);
    if (sent) /* last, because the engine may be freed then */
        sent(user, status);
    else
        settled(user, status, n_found);
}

static void submit_later(shared_change *c, void *user)
{
    const lii_local_host *host = &c->queue->host;
    li_status status;

    c->change.done = change_done;
    c->user = user;
    status = host->cluster.ops->submit(host->cluster.self, &c->change);
    if (status == LI_OK)
        host->submitted(host->owner);
    else
        change_done(&c->change, status);
}

li_status lii_shared_send_new(li_local_queue *q, const li_local_send *send, lii_cluster_change **change)
{
    li_slice id = q->is_fifo ? send->deduplication_id : lii_piece(NULL, 0);
    shared_change *c = change_new(q, LII_CLUSTER_SEND, id.ptr, id.len);

    if (!c)
        return LI_E_NOMEM;
    c->message = lii_local_message_new(&q->host, send->body, send->attributes, send->n_attributes);
    if (!c->message) {
        change_free(c);
        return LI_E_NOMEM;
    }
    if (q->is_deleted) {
        change_free(c);
        return LI_E_NOT_FOUND;
    }
    c->change.row = c->message->row;
    c->change.id = c->message->shown.id;
    c->change.group = lii_local_system_attribute(&c->message->shown, LII_S(LII_GROUP_ID));
    c->change.deduplication_id = lii_piece((const char *)c->receipts, id.len);
    if (send->delay_ms == LI_LOCAL_QUEUE_DELAY)
        c->change.delay_ms = q->delay_ms;
    else
        c->change.delay_ms = send->delay_ms;
    *change = &c->change;
    return LI_OK;
}

li_status lii_shared_send_later(li_local_queue *q, const li_local_send *send, li_destination_done done, void *user)
{
    lii_cluster_change *change;
    li_status status = lii_shared_send_new(q, send, &change);

    if (status != LI_OK)
        return status;
    shared_of(change)->sent = done;
    submit_later(shared_of(change), user);
    return LI_OK;
}

li_status lii_shared_send_all(lii_cluster_change *first, li_local_send *sends, size_t *n_sent)
{
    const lii_cluster *cluster = &shared_of(first)->queue->host.cluster;
    li_status status = cluster->ops->submit(cluster->self, first);
    lii_cluster_change *change = first, *next;

    *n_sent = status == LI_OK ? first->n_sent : 0;
    for (size_t i = 0; change; i++, change = next) {
        shared_change *c = shared_of(change);

        next = change->next;
        if (i < *n_sent) {
            sends[i].id = change->id;
            sends[i].sequence = change->sequence;
            sends[i].is_duplicate = memcmp(&change->id, &c->message->shown.id, sizeof change->id) != 0;
        }
        if (change != first)
            change_free(c);
    }
    return change_end(shared_of(first), status);
}

static shared_change *settling_new(li_local_queue *q, int kind, const li_id *receipts, size_t n, uint64_t hide_ms)
{
    shared_change *c = change_new(q, kind, receipts, n * sizeof *receipts);

    if (c) {
        c->change.receipts = c->receipts;
        c->change.n_receipts = n;
        c->change.delay_ms = hide_ms;
    }
    return c;
}

li_status lii_shared_settle(li_local_queue *q, int kind, const li_id *receipts, size_t n, uint64_t hide_ms,
                            size_t *n_found)
{
    shared_change *c = settling_new(q, kind, receipts, n, hide_ms);
    li_status status;
    message *copy;
    size_t i;

    if (n_found)
        *n_found = 0;
    if (!c)
        return LI_E_NOMEM;
    status = q->host.cluster.ops->submit(q->host.cluster.self, &c->change);
    if (n_found)
        *n_found = c->change.n_found;
    pthread_mutex_lock(&q->lock);
    if (status == LI_OK && kind == LII_CLUSTER_DELETE && c->change.n_found == n) {
        for (i = 0; i < n; i++) {
            copy = lii_table_get(&q->locked.receipts, (const char *)c->receipts[i].bytes, sizeof(li_id));
            if (copy)
                lii_local_discard_locked(q, copy, NULL);
        }
    }
    pthread_mutex_unlock(&q->lock);
    return change_end(c, status);
}

void lii_shared_settle_later(li_local_queue *q, const li_id *receipts, size_t n, int is_deletion, uint64_t hide_ms,
                             lii_local_settled done, void *user)
{
    shared_change *c = settling_new(q, is_deletion ? LII_CLUSTER_DELETE : LII_CLUSTER_HIDE, receipts, n, hide_ms);

    if (!c) {
        done(user, LI_E_NOMEM, 0);
        return;
    }
    c->change.is_held = 1;
    c->settled = done;
    submit_later(c, user);
}

void lii_shared_flush(li_local_queue *q)
{
    q->host.cluster.ops->flush(q->host.cluster.self);
}

/* ---- copies of messages */

typedef struct copying {
    li_local_queue *queue;
    message *first, **end; /* linked by `written` */
    int is_peek;
} copying;

static li_status copy_message(void *user, const lii_cluster_message *found)
{
    copying *c = user;
    message *m;
    li_status status = lii_local_message_read(c->queue->host.allocator, found->row, c->queue->is_fifo, &m);

    if (status != LI_OK)
        return status;
    m->sequence = found->sequence;
    m->state = found->is_in_flight ? LII_LOCAL_IN_FLIGHT : LII_LOCAL_VISIBLE;
    m->shown.receive_count = found->receive_count;
    m->shown.first_received_ms = found->first_received_ms;
    if (!c->is_peek)
        m->shown.receipt = found->receipt;
    if (c->queue->is_fifo)
        lii_local_message_number(m);
    *c->end = m;
    c->end = &m->written;
    return LI_OK;
}

void lii_shared_free(li_local_queue *q, message *list)
{
    message *next;

    for (; list; list = next) {
        next = list->written;
        lii_free(q->host.allocator, list);
    }
}

/* Another server may delete a message, so a copy that is not deleted here is freed when it becomes one too many. The
 * copies are in the queue's list of messages, but detached. */
void lii_shared_keep(li_local_queue *q, message *list)
{
    pthread_mutex_lock(&q->lock);
    for (; list; list = list->written) {
        lii_local_add_locked(q, list, NULL, list->sequence);
        list->has_receipt = lii_table_put(&q->locked.receipts, (const char *)list->shown.receipt.bytes, sizeof(li_id),
                                          list, NULL) == LI_OK;
    }
    while (q->locked.count > COPIES_MOST)
        lii_local_discard_locked(q, q->locked.first, NULL);
    pthread_mutex_unlock(&q->lock);
}

/* ---- reading */

static li_slice shared_arn(const li_local_queue *q, char *arn, size_t size)
{
    return lii_piece(arn, (size_t)snprintf(arn, size, "%s%s", q->host.arn, q->name));
}

li_status lii_shared_receive(li_local_queue *q, uint64_t timeout_ms, size_t max, int is_held, message **list)
{
    lii_cluster_receive how = { .max = max, .timeout_ms = timeout_ms, .is_held = is_held };
    lii_cluster_queue queue = cluster_queue(q);
    lii_cluster_queue dead_letter;
    char arn[sizeof q->host.arn + LII_LOCAL_NAME];
    copying c = { q, NULL, &c.first, 0 };
    li_local_queue *dead;
    li_status status;

    pthread_mutex_lock(&q->lock);
    dead = q->locked.dead_letter;
    how.max_receive_count = lii_local_receive_limit_locked(q);
    pthread_mutex_unlock(&q->lock);
    if (dead) {
        dead_letter = cluster_queue(dead);
        how.dead_letter = &dead_letter;
    }
    how.arn = shared_arn(q, arn, sizeof arn);
    status = q->host.cluster.ops->receive(q->host.cluster.self, &queue, &how, copy_message, &c);
    *list = c.first;
    if (c.first)
        return LI_OK;
    return status;
}

li_status lii_shared_peek(li_local_queue *q, size_t skip, size_t max, message **list)
{
    lii_cluster_queue queue = cluster_queue(q);
    copying c = { q, NULL, &c.first, 1 };
    li_status status = q->host.cluster.ops->peek(q->host.cluster.self, &queue, skip, max, copy_message, &c);

    *list = c.first;
    return status;
}

/* If the database cannot be reached, this reports one message: the queue may hold messages, so it must not seem
 * empty. */
lii_cluster_counts lii_shared_count(li_local_queue *q)
{
    lii_cluster_queue queue = cluster_queue(q);
    lii_cluster_counts counts = { .all = 1 };

    q->host.cluster.ops->count(q->host.cluster.self, &queue, &counts);
    return counts;
}

static void shared_ready(void *queue)
{
    lii_local_notify(queue);
}

uint64_t lii_shared_next_ms(li_local_queue *q, int is_waiting)
{
    const lii_cluster *cluster = &q->host.cluster;
    lii_cluster_queue queue = cluster_queue(q);

    if (is_waiting)
        return cluster->ops->watch(cluster->self, &queue, shared_ready, q);
    return cluster->ops->next_visible_ms(cluster->self, &queue);
}

/* ---- purging and moving */

li_status lii_shared_purge(li_local_queue *q, int with_deduplication_ids)
{
    lii_cluster_queue queue = cluster_queue(q);

    return q->host.cluster.ops->purge(q->host.cluster.self, &queue, with_deduplication_ids);
}

li_status lii_shared_move(li_local_queue *from, li_local_queue *to, int is_selective, uint64_t *n_moved)
{
    lii_cluster_queue source = cluster_queue(from);
    lii_cluster_queue target = cluster_queue(to);
    char arn[sizeof to->host.arn + LII_LOCAL_NAME];
    li_status status = LI_E_NOT_FOUND;

    if (!to->is_deleted)
        status = from->host.cluster.ops->move(from->host.cluster.self, &source, &target,
                                              is_selective ? shared_arn(to, arn, sizeof arn) : LII_S(""), n_moved);
    if (*n_moved > 0)
        lii_local_notify(to);
    return status;
}
