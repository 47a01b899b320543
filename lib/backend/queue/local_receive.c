/* local_receive.c - messages of a local queue are received, deleted, hidden for longer, or redriven. */
#include "backend/queue/local_state.h"

#include <string.h>

#include "base/options.h"

enum { TOGETHER = 64 };
enum { SHORTEST_MESSAGE = offsetof(li_local_message, body) }; /* of a caller's struct: without a receipt nothing can be deleted */

typedef lii_local_message message;

static uint64_t later(uint64_t now_ms, uint64_t by_ms)
{
    return by_ms > UINT64_MAX - now_ms ? UINT64_MAX : now_ms + by_ms;
}

/* A message that was received too often moves as it is, with its id and its time, and counts from 0 there. When the
 * dead-letter queue has no room it stays, and is received once more rather than lost. */
static int redrive_locked(li_local_queue *q, message *m, lii_local_rows *rows, message **moved)
{
    li_local_queue *to = q->locked.dead_letter;
    int is_moved;

    if (to == NULL || q->locked.max_receive_count == 0 || m->shown.receive_count < q->locked.max_receive_count)
        return 0;
    pthread_mutex_lock(&to->lock);
    is_moved = lii_local_fits_locked(to, m) && lii_local_room_locked(to) == LI_OK;
    if (is_moved) {
        lii_local_rows_remove(rows, q->name, m);
        lii_local_remove_locked(q, m);
        m->shown.receive_count = 0;
        m->shown.first_received_ms = 0;
        memset(&m->shown.receipt, 0, sizeof m->shown.receipt);
        lii_local_add_locked(to, m);
        lii_local_rows_add(rows, to->name, m);
        m->written = *moved;
        *moved = m;
    }
    pthread_mutex_unlock(&to->lock);
    return is_moved;
}

/* Where a search for the receipt begins. */
static const lii_table_slot *slot_locked(const li_local_queue *q, const li_id *receipt)
{
    return &q->locked.receipts.slots[lii_hash(receipt->bytes, sizeof receipt->bytes) & (q->locked.receipts.cap - 1)];
}

/* There is room for it. */
static void remember_locked(li_local_queue *q, message *m)
{
    if (m)
        m->has_receipt = lii_table_put(&q->locked.receipts, (const char *)m->shown.receipt.bytes, sizeof m->shown.receipt.bytes, m, NULL) == LI_OK;
}

/* Hide it under a new receipt, which is to be remembered: its place in memory comes while the next message is received. LI_E_NOMEM: as before. */
static li_status receive_locked(li_local_queue *q, message *m, uint64_t now_ms, uint64_t timeout_ms)
{
    if (lii_table_reserve(&q->locked.receipts, 2) != LI_OK || lii_local_hide_locked(q, m, later(now_ms, timeout_ms)) != LI_OK)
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

/* The bytes of a message as the caller knows it. Members are never added to it, so that more than ours, or nothing that can be a
 * size, is memory that nobody filled in. */
static size_t size_of(const li_local_message *given)
{
    size_t size = given->size;

    return size >= SHORTEST_MESSAGE && size < sizeof *given && size % sizeof size == 0 ? size : sizeof *given;
}

static void show(const message *m, li_local_message *messages, size_t i)
{
    size_t size = size_of(messages);
    char *out = (char *)messages + i * size;

    memcpy(out, &m->shown, size);
    memcpy(out, &size, sizeof size);
}

size_t li_local_queue_receive(li_local_queue *queue, uint64_t visibility_timeout_ms, size_t max,
                              li_local_message *messages)
{
    uint64_t now_ms = lii_local_now(queue);
    uint64_t timeout_ms = visibility_timeout_ms ? visibility_timeout_ms : queue->visibility_timeout_ms;
    li_local_queue *dead_letter;
    message *moved = NULL, *last = NULL;
    lii_local_rows rows;
    size_t n = 0;

    if (*queue->host.mark == 0)
        return 0;
    lii_local_rows_begin(&rows, &queue->host);
    pthread_mutex_lock(&queue->lock);
    lii_local_show_due_locked(queue, now_ms);
    while (n < max && queue->locked.ready.count > 0) {
        message *m = lii_local_message_of(lii_heap_first(&queue->locked.ready)->node);

        if (redrive_locked(queue, m, &rows, &moved))
            continue;
        if (receive_locked(queue, m, now_ms, timeout_ms) != LI_OK)
            break;
        remember_locked(queue, last);
        last = m;
        lii_local_rows_change(&rows, queue->name, m, now_ms);
        show(m, messages, n++);
    }
    remember_locked(queue, last);
    dead_letter = queue->locked.dead_letter;
    pthread_mutex_unlock(&queue->lock);
    lii_local_rows_write(&rows, NULL, NULL);         /* if that fails, the next process finds things as they were */
    if (moved)
        lii_local_settled(dead_letter, moved, 1);
    return n;
}

static message *find_locked(const li_local_queue *q, const li_id *receipt)
{
    return lii_table_get(&q->locked.receipts, (const char *)receipt->bytes, sizeof receipt->bytes);
}

/* Together, since each is somewhere else in memory: of a large queue first their slots are waited for, then they themselves. Returns how many
 * of them are there. */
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
        if (found[i] && found[i]->node.place != 0)
            found[k++] = found[i];
    return k;
}

li_status lii_local_queue_settle(li_local_queue *queue, const li_id *receipts, size_t n, int is_deletion, uint64_t hide_ms, size_t *n_there)
{
    uint64_t now_ms = lii_local_now(queue);
    li_status status = LI_OK, written;
    message *gone = NULL, *found[TOGETHER];
    size_t i, at, k, there = 0;
    lii_local_rows rows;
    int is_shown = 0;

    if (*queue->host.mark == 0)
        return LI_E_FORKED;
    lii_local_rows_begin(&rows, &queue->host);
    pthread_mutex_lock(&queue->lock);
    for (at = 0; at < n; at += TOGETHER) {
        k = find_all_locked(queue, receipts + at, n - at < TOGETHER ? n - at : TOGETHER, found);
        for (i = 0; i < k; i++) {
            message *m = found[i];

            if (m->node.place == 0)    /* its receipt stands here twice */
                continue;
            there++;
            if (is_deletion) {
                lii_local_rows_remove(&rows, queue->name, m);
                lii_heap_remove(m->is_hidden ? &queue->locked.hidden : &queue->locked.ready, &m->node);
                m->written = gone;
                gone = m;
                continue;
            }
            is_shown |= hide_ms == 0;
            if (hide_ms == 0)
                lii_local_show_locked(queue, m, now_ms);
            else if (lii_local_hide_locked(queue, m, later(now_ms, hide_ms)) != LI_OK)
                status = LI_E_NOMEM;
            lii_local_rows_change(&rows, queue->name, m, now_ms);
        }
    }
    pthread_mutex_unlock(&queue->lock);
    status = status == LI_OK && there < n ? LI_E_NOT_FOUND : status;
    written = lii_local_rows_write(&rows, NULL, NULL);
    if (gone)
        lii_local_settled(queue, gone, written != LI_OK);
    if (is_shown)
        lii_local_tell(queue);
    if (n_there)
        *n_there = there;
    return written != LI_OK && is_deletion ? written : status;
}

void lii_local_queue_uncount(li_local_queue *queue, const li_id *receipts, size_t n)
{
    uint64_t now_ms = lii_local_now(queue), visible_ms;
    lii_local_rows rows;
    size_t i;

    lii_local_rows_begin(&rows, &queue->host);
    pthread_mutex_lock(&queue->lock);
    for (i = 0; i < n; i++) {
        message *m = find_locked(queue, &receipts[i]);

        if (!m || m->node.place == 0 || m->is_uncounted || m->shown.receive_count == 0)
            continue;
        m->is_uncounted = 1;
        if (--m->shown.receive_count == 0)
            m->shown.first_received_ms = 0;
        visible_ms = m->visible_ms;
        m->visible_ms = now_ms;
        lii_local_rows_change(&rows, queue->name, m, now_ms);
        m->visible_ms = visible_ms;
    }
    pthread_mutex_unlock(&queue->lock);
    lii_local_rows_write(&rows, NULL, NULL);         /* if this fails, the receive counts after a restart, as after a crash */
}

li_status li_local_queue_delete(li_local_queue *queue, const li_id *receipt)
{
    return lii_local_queue_settle(queue, receipt, 1, 1, 0, NULL);
}

li_status li_local_queue_change_visibility(li_local_queue *queue, const li_id *receipt, uint64_t timeout_ms)
{
    return lii_local_queue_settle(queue, receipt, 1, 0, timeout_ms, NULL);
}
