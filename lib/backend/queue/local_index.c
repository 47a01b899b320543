/* local_index.c - where the messages of a local queue are: in the list, in one of the heaps, in the table of receipts. */
#include "backend/queue/local_state.h"

typedef lii_local_message message;

message *lii_local_message_of(lii_heap_node *node)
{
    return (message *)(void *)((char *)node - offsetof(message, node));
}

li_status lii_local_room_locked(li_local_queue *q)
{
    return lii_heap_reserve(&q->locked.ready, (size_t)q->locked.count + 1 - q->locked.ready.count);
}

int lii_local_fits_locked(const li_local_queue *q, const message *m)
{
    return q->locked.count < q->locked.max_messages &&
           (!q->host.max_bytes || q->locked.bytes + m->row.len <= (uint64_t)atomic_load_explicit(q->host.max_bytes, memory_order_relaxed));
}

void lii_local_add_locked(li_local_queue *q, message *m)
{
    m->sequence = ++q->locked.sequence;
    m->next = NULL;
    m->prev = q->locked.last;
    if (m->prev)
        m->prev->next = m;
    else
        q->locked.first = m;
    q->locked.last = m;
    q->locked.count++;
    q->locked.bytes += m->row.len;
}

void lii_local_forget_receipt_locked(li_local_queue *q, message *m)
{
    if (m->has_receipt)
        lii_table_remove(&q->locked.receipts, (const char *)m->shown.receipt.bytes, sizeof m->shown.receipt.bytes);
    m->has_receipt = 0;
}

void lii_local_remove_locked(li_local_queue *q, message *m)
{
    lii_local_forget_receipt_locked(q, m);
    lii_heap_remove(m->is_hidden ? &q->locked.hidden : &q->locked.ready, &m->node);
    if (m->prev)
        m->prev->next = m->next;
    else
        q->locked.first = m->next;
    if (m->next)
        m->next->prev = m->prev;
    else
        q->locked.last = m->prev;
    q->locked.count--;
    q->locked.bytes -= m->row.len;
    q->locked.looked_at = NULL;
}

void lii_local_show_locked(li_local_queue *q, message *m, uint64_t now_ms)
{
    if (!m->is_hidden)
        return;
    m->visible_ms = now_ms;
    lii_heap_remove(&q->locked.hidden, &m->node);
    m->is_hidden = 0;
    lii_heap_set(&q->locked.ready, &m->node, m->sequence, 0);
}

li_status lii_local_hide_locked(li_local_queue *q, message *m, uint64_t until_ms)
{
    if (!m->is_hidden) {
        if (lii_heap_reserve(&q->locked.hidden, 1) != LI_OK)
            return LI_E_NOMEM;
        lii_heap_remove(&q->locked.ready, &m->node);
        m->is_hidden = 1;
    }
    m->visible_ms = until_ms;
    lii_heap_set(&q->locked.hidden, &m->node, until_ms, m->sequence);
    return LI_OK;
}

void lii_local_show_due_locked(li_local_queue *q, uint64_t now_ms)
{
    while (q->locked.hidden.count > 0 && lii_heap_first(&q->locked.hidden)->due <= now_ms)
        lii_local_show_locked(q, lii_local_message_of(lii_heap_first(&q->locked.hidden)->node), now_ms);
}

li_status lii_local_queue_restore(li_local_queue *q, li_slice key, li_slice value)
{
    uint64_t now_ms = lii_local_now(q), place;
    message *m = q->locked.last;
    li_status status;
    int is_change;

    place = lii_local_place_read(key, &is_change);
    if (!is_change) {
        status = lii_local_room_locked(q);
        if (status == LI_OK)
            status = lii_local_message_read(q->host.allocator, value, &m);
        if (status != LI_OK)
            return status;
        q->locked.sequence = place - 1;
        lii_local_add_locked(q, m);
        lii_heap_set(&q->locked.ready, &m->node, place, 0);
    } else if (m && m->sequence == place) {
        lii_local_change_read(value, now_ms, m);
        if (m->visible_ms > now_ms)
            return lii_local_hide_locked(q, m, m->visible_ms);
    } else if (place > q->locked.sequence) {
        q->locked.sequence = place;      /* of one that was purged as it was received: nobody else gets its row */
    }
    return LI_OK;
}
