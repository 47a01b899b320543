/* local_index.c - keeps the list, the heaps, the message groups and the receipt table of a local queue consistent (see local_state.h).
 * The other local_*.c files call it with the queue's lock held. The engine calls it to restore stored rows. */
#include "backend/queue/local_state.h"

#include <string.h>

#include "base/invariant.h"
#include "base/slice.h"

typedef lii_local_message message;

message *lii_local_message_of(lii_heap_node *node)
{
    return (message *)(void *)((char *)node - offsetof(message, node));
}

/* ---- invariants. Long lists are not walked, so that builds with assertions can run the tests with large queues. */

enum { MESSAGES_WALKED = 32 };

static void check_group_locked(const lii_local_group *g)
{
    const message *m;
    size_t n_in_flight = 0;

    for (m = g->first; m; m = m->group_next) {
        LII_ASSERT(m->group == g);
        LII_ASSERT(m->group_next ? m->group_next->group_prev == m : g->last == m);
        if (m->state == LII_LOCAL_IN_FLIGHT)
            n_in_flight++;
    }
    LII_ASSERT(n_in_flight == g->n_in_flight);
}

static int belongs_in_heap(const message *m)
{
    if (!m->is_attached)
        return 0;
    if (m->state != LII_LOCAL_VISIBLE || !m->group)
        return 1;
    return m == m->group->first && m->group->n_in_flight == 0;
}

static void check_messages_locked(const li_local_queue *q)
{
    uint64_t n_attached[LII_LOCAL_STATES] = { 0 };
    uint64_t count = 0;
    uint64_t bytes = 0;
    size_t n_groups = 0;
    const message *m;

    for (m = q->locked.first; m; m = m->next) {
        LII_ASSERT(m->next ? m->next->prev == m : q->locked.last == m);
        LII_ASSERT((m->node.place != 0) == belongs_in_heap(m));
        count++;
        bytes += m->row.len;
        if (m->is_attached)
            n_attached[m->state]++;
        if (m->group && m == m->group->first) {
            check_group_locked(m->group);
            n_groups++;
        }
    }
    LII_ASSERT(count == q->locked.count);
    LII_ASSERT(bytes == q->locked.bytes);
    LII_ASSERT(n_groups == q->locked.groups.count);
    LII_ASSERT(memcmp(n_attached, q->locked.n_attached, sizeof n_attached) == 0);
}

static void check_queue_locked(const li_local_queue *q)
{
    LII_ASSERT(q->locked.hidden.count == q->locked.n_attached[LII_LOCAL_DELAYED] + q->locked.n_attached[LII_LOCAL_IN_FLIGHT]);
    LII_ASSERT(q->locked.hidden.count + q->locked.n_attached[LII_LOCAL_VISIBLE] <= q->locked.count);
    LII_ASSERT(q->locked.receipts.count <= q->locked.count);
    LII_ASSERT(q->locked.n_pins > 0 || !q->locked.retired);
    if (q->is_fifo)
        LII_ASSERT(q->locked.ready.count <= q->locked.groups.count);
    else
        LII_ASSERT(q->locked.ready.count == q->locked.n_attached[LII_LOCAL_VISIBLE]);
    if (q->locked.count <= MESSAGES_WALKED)
        check_messages_locked(q);
}

/* A shared queue has its messages in the database, and only copies of received ones here. */
static int is_checked(const li_local_queue *q)
{
    return LII_ASSERTIONS && !q->host.cluster.ops;
}

/* ---- message groups */

static li_status find_group_locked(li_local_queue *q, const message *m, lii_local_group **group)
{
    li_slice id = lii_local_system_attribute(&m->shown, LII_S(LII_GROUP_ID));
    lii_local_group *g = lii_table_get(&q->locked.groups, id.ptr, id.len);

    if (!g) {
        g = lii_zalloc(q->host.allocator, sizeof *g + id.len);
        if (!g)
            return LI_E_NOMEM;
        g->id_len = id.len;
        memcpy(g->id, id.ptr, id.len);
        if (lii_table_put(&q->locked.groups, g->id, g->id_len, g, NULL) != LI_OK) {
            lii_free(q->host.allocator, g);
            return LI_E_NOMEM;
        }
    }
    *group = g;
    return LI_OK;
}

/* The first message of a group is ready if it is visible and no message of the group is in flight (ESM-91, ESM-264). */
static void update_group_locked(li_local_queue *q, const lii_local_group *g)
{
    message *first = g->first;

    if (!lii_local_is_visible(first))
        return;
    if (g->n_in_flight > 0)
        lii_heap_remove(&q->locked.ready, &first->node);
    else if (first->node.place == 0)
        lii_heap_set(&q->locked.ready, &first->node, first->sequence, 0);
}

static void leave_group_locked(li_local_queue *q, const message *m)
{
    lii_local_group *g = m->group;

    *(m->group_prev ? &m->group_prev->group_next : &g->first) = m->group_next;
    *(m->group_next ? &m->group_next->group_prev : &g->last) = m->group_prev;
    g->n_in_flight -= m->state == LII_LOCAL_IN_FLIGHT;
    if (g->first)
        update_group_locked(q, g);
    else
        lii_free(q->host.allocator, lii_table_remove(&q->locked.groups, g->id, g->id_len));
}

/* ---- adding and removing */

static li_status allocate_locked(li_local_queue *q, const message *m, lii_local_group **group)
{
    *group = NULL;
    if (lii_heap_reserve(&q->locked.ready, (size_t)q->locked.count + 1 - q->locked.ready.count) != LI_OK)
        return LI_E_NOMEM;
    return q->is_fifo ? find_group_locked(q, m, group) : LI_OK;
}

li_status lii_local_reserve_locked(li_local_queue *q, const message *m, lii_local_group **group)
{
    if (q->is_deleted)
        return LI_E_NOT_FOUND;
    if (q->locked.count >= q->locked.max_messages || !lii_local_is_within_limit(q, q->locked.bytes + m->row.len))
        return LI_E_FULL;
    return allocate_locked(q, m, group);
}

void lii_local_add_locked(li_local_queue *q, message *m, lii_local_group *g, uint64_t sequence)
{
    LII_ASSERT(!m->is_attached);
    m->sequence = sequence;
    m->next = NULL;
    m->prev = q->locked.last;
    *(m->prev ? &m->prev->next : &q->locked.first) = m;
    q->locked.last = m;
    q->locked.count++;
    q->locked.bytes += m->row.len;
    if (m->shown.sent_ms < q->locked.oldest_ms) {
        q->locked.oldest_ms = m->shown.sent_ms;
        if (q->locked.retention_ms > 0)
            q->expiry_ms = q->locked.oldest_ms + q->locked.retention_ms;
    }
    m->group = g;
    if (!g)
        return;
    lii_local_message_number(m);
    m->group_next = NULL;
    m->group_prev = g->last;
    *(m->group_prev ? &m->group_prev->group_next : &g->first) = m;
    g->last = m;
}

void lii_local_forget_receipt_locked(li_local_queue *q, message *m)
{
    if (m->has_receipt)
        lii_table_remove(&q->locked.receipts, (const char *)m->shown.receipt.bytes, sizeof m->shown.receipt.bytes);
    m->has_receipt = 0;
}

void lii_local_remove_locked(li_local_queue *q, message *m)
{
    LII_ASSERT(q->locked.count > 0);
    lii_local_forget_receipt_locked(q, m);
    lii_local_detach_locked(q, m);
    *(m->prev ? &m->prev->next : &q->locked.first) = m->next;
    *(m->next ? &m->next->prev : &q->locked.last) = m->prev;
    q->locked.count--;
    q->locked.bytes -= m->row.len;
    q->locked.peeked = NULL;
    if (m->group)
        leave_group_locked(q, m);
    if (is_checked(q))
        check_queue_locked(q);
}

void lii_local_discard_locked(li_local_queue *q, message *m, lii_local_rows *rows)
{
    if (rows)
        lii_local_rows_remove(rows, q->name, m);
    lii_local_remove_locked(q, m);
    if (q->locked.n_pins == 0) {
        lii_local_message_free(q->host.allocator, m);
        return;
    }
    m->next = q->locked.retired;
    q->locked.retired = m;
}

void lii_local_queue_pin(li_local_queue *q, int is_pinned)
{
    message *m;

    pthread_mutex_lock(&q->lock);
    LII_ASSERT(is_pinned || q->locked.n_pins > 0);
    q->locked.n_pins = is_pinned ? q->locked.n_pins + 1 : q->locked.n_pins - 1;
    while (q->locked.n_pins == 0 && (m = q->locked.retired) != NULL) {
        q->locked.retired = m->next;
        lii_local_message_free(q->host.allocator, m);
    }
    pthread_mutex_unlock(&q->lock);
}

/* ---- states */

void lii_local_detach_locked(li_local_queue *q, message *m)
{
    if (!m->is_attached)
        return;
    LII_ASSERT(q->locked.n_attached[m->state] > 0);
    m->is_attached = 0;
    q->locked.n_attached[m->state]--;
    lii_heap_remove(m->state == LII_LOCAL_VISIBLE ? &q->locked.ready : &q->locked.hidden, &m->node);
}

li_status lii_local_set_state_locked(li_local_queue *q, message *m, int state, uint64_t visible_ms)
{
    int is_in_hidden = m->is_attached && m->state != LII_LOCAL_VISIBLE;

    if (state != LII_LOCAL_VISIBLE && !is_in_hidden && lii_heap_reserve(&q->locked.hidden, 1) != LI_OK)
        return LI_E_NOMEM;
    lii_local_detach_locked(q, m);
    if (m->group) {
        m->group->n_in_flight -= m->state == LII_LOCAL_IN_FLIGHT;
        m->group->n_in_flight += state == LII_LOCAL_IN_FLIGHT;
    }
    m->state = (uint8_t)state;
    m->visible_ms = visible_ms;
    m->is_attached = 1;
    q->locked.n_attached[state]++;
    if (state != LII_LOCAL_VISIBLE)
        lii_heap_set(&q->locked.hidden, &m->node, visible_ms, m->sequence);
    else if (!m->group)
        lii_heap_set(&q->locked.ready, &m->node, m->sequence, 0);
    if (m->group)
        update_group_locked(q, m->group);
    if (is_checked(q))
        check_queue_locked(q);
    return LI_OK;
}

void lii_local_show_due_locked(li_local_queue *q, uint64_t now_ms)
{
    while (q->locked.hidden.count > 0 && lii_heap_first(&q->locked.hidden)->due <= now_ms)
        lii_local_set_state_locked(q, lii_local_message_of(lii_heap_first(&q->locked.hidden)->node), LII_LOCAL_VISIBLE, now_ms);
}

/* Dead letters keep their time, so the list is not in the order of age and must be searched. A long queue is therefore searched less often,
 * and its messages expire up to a millisecond late for each hundred that it has. */
void lii_local_expire(li_local_queue *q, uint64_t now_ms)
{
    uint64_t retention_ms, next_ms;
    uint64_t n_expired = 0;
    lii_local_rows rows;
    message *m, *next;

    if (now_ms < atomic_load_explicit(&q->expiry_ms, memory_order_relaxed))
        return;
    lii_local_rows_begin(&rows, &q->host);
    pthread_mutex_lock(&q->lock);
    retention_ms = q->locked.retention_ms;
    q->locked.oldest_ms = UINT64_MAX;
    for (m = q->locked.first; m; m = next) {
        next = m->next;
        if (retention_ms > 0 && m->is_attached && m->shown.sent_ms + retention_ms <= now_ms) {
            lii_local_discard_locked(q, m, &rows);
            n_expired++;
        } else if (m->shown.sent_ms < q->locked.oldest_ms) {
            q->locked.oldest_ms = m->shown.sent_ms;
        }
    }
    next_ms = now_ms + q->locked.count / 100;
    if (retention_ms == 0 || q->locked.count == 0)
        next_ms = UINT64_MAX;
    else if (q->locked.oldest_ms + retention_ms > next_ms)
        next_ms = q->locked.oldest_ms + retention_ms;
    q->expiry_ms = next_ms;
    q->n_expired += n_expired;
    pthread_mutex_unlock(&q->lock);
    lii_local_rows_write(&rows, NULL, NULL);         /* if this fails, they expire again after a restart */
    if (n_expired > 0 && q->host.expired)
        q->host.expired(q->host.owner, q->name, n_expired);
}

/* ---- restoring: no other thread knows the engine yet */

static li_status restore_message(li_local_queue *q, uint64_t sequence, li_slice row)
{
    lii_local_group *group;
    message *m;
    li_status status = lii_local_message_read(q->host.allocator, row, q->is_fifo, &m);

    if (status != LI_OK)
        return status;
    if (allocate_locked(q, m, &group) != LI_OK) {
        lii_free(q->host.allocator, m);
        return LI_E_NOMEM;
    }
    lii_local_add_locked(q, m, group, sequence);
    return lii_local_set_state_locked(q, m, LII_LOCAL_VISIBLE, 0);
}

li_status lii_local_queue_restore(li_local_queue *q, li_slice key, li_slice value)
{
    char kind;
    uint64_t now_ms = lii_local_now(q), sequence = lii_local_key_read(key, &kind);
    message *m = q->locked.last;

    if (q->host.cluster.ops)             /* the store has not made this row a shared message yet, and will try again */
        return LI_OK;
    if (sequence > q->locked.sequence)
        q->locked.sequence = sequence;
    if (kind == LII_ROW_MESSAGE)
        return restore_message(q, sequence, value);
    if (kind == LII_ROW_DEDUP)
        return lii_local_dedup_restore(q, sequence, value);
    if (!m || m->sequence != sequence)   /* the message was purged while a receive wrote this row */
        return LI_OK;
    lii_local_state_read(value, now_ms, m);
    if (m->visible_ms <= now_ms)
        return LI_OK;
    return lii_local_set_state_locked(q, m, m->shown.receive_count > 0 ? LII_LOCAL_IN_FLIGHT : LII_LOCAL_DELAYED, m->visible_ms);
}
