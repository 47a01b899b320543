/* local_receive.c - receives and deletes the messages of a local queue, and changes their visibility.
 * Programs and event source mappings call it. */
#include "backend/queue/local_state.h"

#include <string.h>

#include "base/options.h"

enum { TOGETHER = 64 };
enum { SHORTEST_MESSAGE = offsetof(li_local_message, body) }; /* a caller's struct must at least hold the receipt */

typedef lii_local_message message;

static uint64_t later(uint64_t now_ms, uint64_t by_ms)
{
    return by_ms > UINT64_MAX - now_ms ? UINT64_MAX : now_ms + by_ms;
}

/* The slot of the table at which the search for a receipt begins. */
static const lii_table_slot *slot_locked(const li_local_queue *q, const li_id *receipt)
{
    return &q->locked.receipts.slots[lii_hash(receipt->bytes, sizeof receipt->bytes) & (q->locked.receipts.cap - 1)];
}

/* receive_locked has reserved the slot. */
static void remember_locked(li_local_queue *q, message *m)
{
    if (m)
        m->has_receipt = lii_table_put(&q->locked.receipts, (const char *)m->shown.receipt.bytes, sizeof m->shown.receipt.bytes, m, NULL) == LI_OK;
}

/* Put a message in flight with a new receipt. The caller remembers the receipt later, so that its slot can be prefetched meanwhile. */
static li_status receive_locked(li_local_queue *q, message *m, uint64_t now_ms, uint64_t timeout_ms)
{
    if (lii_table_reserve(&q->locked.receipts, 2) != LI_OK ||
        lii_local_set_state_locked(q, m, LII_LOCAL_IN_FLIGHT, later(now_ms, timeout_ms)) != LI_OK)
        return LI_E_NOMEM;
    lii_local_forget_receipt_locked(q, m);
    q->host.new_id(q->host.owner, &m->shown.receipt);
    __builtin_prefetch(slot_locked(q, &m->shown.receipt));
    m->shown.receive_count++;
    m->is_uncounted = 0;
    if (m->shown.first_received_ms == 0)
        m->shown.first_received_ms = now_ms;
    return LI_OK;
}

/* Store a message's state so that a restart finds it visible from latest_ms on. In this process, it keeps its visibility timeout. */
static void store_state_locked(const li_local_queue *q, message *m, uint64_t now_ms, uint64_t latest_ms, lii_local_rows *rows)
{
    uint64_t visible_ms = m->visible_ms;

    if (visible_ms > latest_ms)
        m->visible_ms = latest_ms;
    lii_local_rows_state(rows, q->name, m, now_ms);
    m->visible_ms = visible_ms;
}

/* The latest time until which a restart may find a message hidden. */
static uint64_t stored_limit_ms(const li_local_queue *q, int is_held, uint64_t now_ms)
{
    return is_held ? later(now_ms, q->visibility_timeout_ms) : UINT64_MAX;
}

/* The size of the caller's li_local_message. That struct never grows, so a larger or impossible size is uninitialized memory. */
static size_t size_of(const li_local_message *given)
{
    size_t size = given->size;

    return size >= SHORTEST_MESSAGE && size < sizeof *given && size % sizeof size == 0 ? size : sizeof *given;
}

static void show(const message *m, int64_t offset_ms, li_local_message *messages, size_t i)
{
    li_local_message shown = lii_local_shown(m, offset_ms);
    size_t size = size_of(messages);
    char *out = (char *)messages + i * size;

    memcpy(out, &shown, size);
    memcpy(out, &size, sizeof size);
}

/* With a max of 0, this only moves the first messages to the dead-letter queue if they have used up their receives. */
static size_t receive_own(li_local_queue *queue, const lii_local_loan *loan, li_local_message *messages)
{
    int64_t offset_ms = lii_local_offset(queue);
    uint64_t now_ms = lii_local_now(queue);
    li_local_queue *dead_letter;
    message *moved = NULL, *last = NULL, *next = NULL;
    lii_local_rows rows;
    size_t max = loan->max;
    size_t n_moved = 0;
    size_t n = 0;

    if (*queue->host.mark == 0)
        return 0;
    lii_local_expire(queue, now_ms);
    lii_local_rows_begin(&rows, &queue->host);
    pthread_mutex_lock(&queue->lock);
    lii_local_show_due_locked(queue, now_ms);
    if (queue->locked.first_dedup)
        lii_local_dedup_expire_locked(queue, now_ms, &rows);
    while ((n < max || max == 0) && (next || queue->locked.ready.count > 0)) {
        message *m = next ? next : lii_local_message_of(lii_heap_first(&queue->locked.ready)->node);

        /* As in SQS, a receive takes as many messages of one group as it can, which leaves the other groups to other consumers. */
        next = m->group_next && lii_local_is_visible(m->group_next) ? m->group_next : NULL;
        if (lii_local_receive_limit_locked(queue) > 0 && m->shown.receive_count - m->earlier_receives >= queue->locked.max_receive_count &&
            lii_local_redrive_locked(queue, m, &rows, &moved)) {
            n_moved++;
            continue;
        }
        if (max == 0 || receive_locked(queue, m, now_ms, loan->timeout_ms) != LI_OK)
            break;
        remember_locked(queue, last);
        last = m;
        store_state_locked(queue, m, now_ms, stored_limit_ms(queue, loan->is_held, now_ms), &rows);
        show(m, offset_ms, messages, n++);
    }
    remember_locked(queue, last);
    dead_letter = queue->locked.dead_letter;
    pthread_mutex_unlock(&queue->lock);
    lii_local_rows_write(&rows, NULL, NULL);         /* if this fails, a restart finds the messages as they were */
    if (moved)
        lii_local_written(dead_letter, moved, 1);
    if (moved && queue->host.dead_letter)
        queue->host.dead_letter(queue->host.owner, n_moved);
    if (!dead_letter && n_moved > 0 && queue->host.exhausted)
        queue->host.exhausted(queue->host.owner, queue->name, n_moved);
    return n;
}

static li_status receive_shared(li_local_queue *queue, lii_local_loan *loan, li_local_message *messages)
{
    li_status status = *queue->host.mark == 0 ? LI_E_FORKED : lii_shared_receive(queue, loan->timeout_ms, loan->max, loan->is_held, &loan->copies);
    const message *m;

    for (m = loan->copies; m; m = m->written)
        show(m, lii_local_offset(queue), messages, loan->n++);
    return status;
}

li_status lii_local_queue_borrow(li_local_queue *queue, lii_local_loan *loan, li_local_message *messages)
{
    if (queue->host.cluster.ops)
        return receive_shared(queue, loan, messages);
    lii_local_queue_pin(queue, 1);
    loan->n = receive_own(queue, loan, messages);
    return LI_OK;
}

void lii_local_queue_return(li_local_queue *queue, const lii_local_loan *loan)
{
    if (queue->host.cluster.ops)
        lii_shared_free(queue, loan->copies);
    else
        lii_local_queue_pin(queue, 0);
}

size_t li_local_queue_receive(li_local_queue *queue, uint64_t visibility_timeout_ms, size_t max, li_local_message *messages)
{
    lii_local_loan loan = { .timeout_ms = visibility_timeout_ms ? visibility_timeout_ms : queue->visibility_timeout_ms, .max = max };

    if (!queue->host.cluster.ops)
        return receive_own(queue, &loan, messages);
    if (receive_shared(queue, &loan, messages) == LI_OK)
        lii_shared_keep(queue, loan.copies);
    return loan.n;
}

static message *find_locked(const li_local_queue *q, const li_id *receipt)
{
    return lii_table_get(&q->locked.receipts, (const char *)receipt->bytes, sizeof receipt->bytes);
}

/* Find the attached messages of up to TOGETHER receipts, and return their number. The prefetches overlap the cache misses of a large queue. */
static size_t find_all_locked(const li_local_queue *q, const li_id *receipts, size_t n, message *found[TOGETHER])
{
    size_t i, k = 0;

    for (i = 0; n == TOGETHER && q->locked.receipts.count > 0 && i < n; i++)
        __builtin_prefetch(slot_locked(q, &receipts[i]));
    for (i = 0; n == TOGETHER && q->locked.receipts.count > 0 && i < n; i++)
        __builtin_prefetch(slot_locked(q, &receipts[i])->key);
    for (i = 0; i < n; i++) {
        found[i] = find_locked(q, &receipts[i]);
        __builtin_prefetch(found[i]);
    }
    for (i = 0; i < n; i++)
        if (found[i] && found[i]->is_attached)
            found[k++] = found[i];
    return k;
}

li_status lii_local_queue_settle(li_local_queue *queue, const li_id *receipts, size_t n, lii_local_change change, uint64_t hide_ms,
                                 size_t *n_found)
{
    int is_deletion = change == LII_LOCAL_DELETE;
    uint64_t now_ms = lii_local_now(queue);
    li_status status = LI_OK, written;
    message *gone = NULL, *found[TOGETHER];
    size_t i, at, k, n_valid = 0;
    lii_local_rows rows;
    int is_shown = 0;

    if (*queue->host.mark == 0)
        return LI_E_FORKED;
    if (queue->host.cluster.ops)
        return lii_shared_settle(queue, is_deletion ? LII_CLUSTER_DELETE : LII_CLUSTER_HIDE, receipts, n, hide_ms, n_found);
    lii_local_rows_begin(&rows, &queue->host);
    pthread_mutex_lock(&queue->lock);
    for (at = 0; at < n; at += TOGETHER) {
        k = find_all_locked(queue, receipts + at, n - at < TOGETHER ? n - at : TOGETHER, found);
        for (i = 0; i < k; i++) {
            message *m = found[i];

            if (!m->is_attached)       /* its receipt was passed twice */
                continue;
            n_valid++;
            if (is_deletion) {
                lii_local_rows_remove(&rows, queue->name, m);
                lii_local_detach_locked(queue, m);
                m->written = gone;
                gone = m;
                continue;
            }
            is_shown |= hide_ms == 0 || later(now_ms, hide_ms) < m->visible_ms;
            if (lii_local_set_state_locked(queue, m, hide_ms ? LII_LOCAL_IN_FLIGHT : LII_LOCAL_VISIBLE, later(now_ms, hide_ms)) != LI_OK)
                status = LI_E_NOMEM;
            store_state_locked(queue, m, now_ms, stored_limit_ms(queue, change == LII_LOCAL_HOLD, now_ms), &rows);
        }
    }
    pthread_mutex_unlock(&queue->lock);
    status = status == LI_OK && n_valid < n ? LI_E_NOT_FOUND : status;
    written = lii_local_rows_write(&rows, NULL, NULL);
    if (gone)
        lii_local_written(queue, gone, written != LI_OK);
    if (is_shown)
        lii_local_notify(queue);
    if (n_found)
        *n_found = n_valid;
    return written != LI_OK && is_deletion ? written : status;
}

void lii_local_queue_uncount(li_local_queue *queue, const li_id *receipts, size_t n)
{
    uint64_t now_ms = lii_local_now(queue);
    lii_local_rows rows;
    size_t i;

    if (queue->host.cluster.ops) {
        lii_shared_settle(queue, LII_CLUSTER_UNCOUNT, receipts, n, 0, NULL);
        return;
    }
    lii_local_rows_begin(&rows, &queue->host);
    pthread_mutex_lock(&queue->lock);
    for (i = 0; i < n; i++) {
        message *m = find_locked(queue, &receipts[i]);

        if (!m || !m->is_attached || m->is_uncounted || m->shown.receive_count == m->earlier_receives)
            continue;
        m->is_uncounted = 1;
        if (--m->shown.receive_count == 0)
            m->shown.first_received_ms = 0;
        store_state_locked(queue, m, now_ms, now_ms, &rows);
    }
    pthread_mutex_unlock(&queue->lock);
    lii_local_rows_write(&rows, NULL, NULL);         /* if this fails, the receive counts after a restart, as after a crash */
}

li_status li_local_queue_delete(li_local_queue *queue, const li_id *receipt)
{
    return lii_local_queue_settle(queue, receipt, 1, LII_LOCAL_DELETE, 0, NULL);
}

li_status li_local_queue_change_visibility(li_local_queue *queue, const li_id *receipt, uint64_t timeout_ms)
{
    return lii_local_queue_settle(queue, receipt, 1, LII_LOCAL_HIDE, timeout_ms, NULL);
}
