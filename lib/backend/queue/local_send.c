/* local_send.c - messages for a local queue: each has its place first, and can be received once it is written. */
#include "backend/queue/local_state.h"

#include "base/alloc.h"
#include "base/slice.h"

typedef lii_local_message message;

void lii_local_settled(li_local_queue *q, message *list, int stay)
{
    message *m;

    pthread_mutex_lock(&q->lock);
    while ((m = list) != NULL) {
        list = m->written;
        m->written = NULL;
        if (!stay) {
            lii_local_remove_locked(q, m);
            lii_free(q->host.allocator, m);
        } else if (!m->is_hidden || lii_heap_set(&q->locked.hidden, &m->node, m->visible_ms, m->sequence) != LI_OK) {
            m->is_hidden = 0;
            lii_heap_set(&q->locked.ready, &m->node, m->sequence, 0);
        }
    }
    pthread_mutex_unlock(&q->lock);
    if (stay)
        lii_local_tell(q);
}

/* A new message has its place and its row, which is to be written. */
static li_status begin(li_local_queue *q, uint64_t delay_ms, li_slice body, const li_record_attribute *attributes, size_t n, lii_local_rows *rows,
                       message **out)
{
    uint64_t now_ms = delay_ms > 0 ? lii_local_now(q) : 0;
    li_status status;
    message *m;

    if (body.len > q->max_message_bytes)
        return LI_E_TOO_LARGE;
    m = lii_local_message_new(&q->host, body, attributes, n);
    if (m == NULL)
        return LI_E_NOMEM;
    if (delay_ms > 0) {
        m->is_hidden = 1;
        m->visible_ms = now_ms + delay_ms;
    }
    pthread_mutex_lock(&q->lock);
    status = lii_local_fits_locked(q, m) ? lii_local_room_locked(q) : LI_E_FULL;
    if (status == LI_OK)
        lii_local_add_locked(q, m);
    pthread_mutex_unlock(&q->lock);
    if (status != LI_OK) {
        lii_free(q->host.allocator, m);
        return status;
    }
    lii_local_rows_begin(rows, &q->host);
    lii_local_rows_add(rows, q->name, m);
    if (delay_ms > 0)
        lii_local_rows_change(rows, q->name, m, now_ms);
    *out = m;
    return LI_OK;
}

li_status li_local_queue_send(li_local_queue *queue, const char *body, size_t body_len,
                              const li_record_attribute *attributes, size_t n_attributes, li_id *id)
{
    return li_local_queue_send_later(queue, queue->delay_ms, body, body_len, attributes, n_attributes, id);
}

li_status li_local_queue_send_later(li_local_queue *queue, uint64_t delay_ms, const char *body, size_t body_len,
                                    const li_record_attribute *attributes, size_t n_attributes, li_id *id)
{
    lii_local_rows rows;
    li_id message_id;
    li_status status;
    message *m;

    if (*queue->host.mark == 0)
        return LI_E_FORKED;
    status = begin(queue, delay_ms, lii_slice(body, body_len), attributes, n_attributes, &rows, &m);
    if (status != LI_OK)
        return status;
    message_id = m->shown.id;    /* the message may be gone soon */
    status = lii_local_rows_write(&rows, NULL, NULL);
    lii_local_settled(queue, m, status == LI_OK);
    if (id && status == LI_OK)
        *id = message_id;
    return status;
}

typedef struct posting {
    li_local_queue *queue;
    message *message;
    lii_local_rows rows;
    li_destination_done done;
    void *user;
} posting;

static void posted(void *user, li_status status)
{
    posting p = *(posting *)user;

    lii_local_rows_end(&p.rows);
    lii_local_settled(p.queue, p.message, status == LI_OK);
    lii_free(p.queue->host.allocator, user);
    p.done(p.user, status);      /* last: the engine may end then */
}

li_status lii_local_queue_put(li_local_queue *queue, li_slice body, const li_record_attribute *attributes, size_t n,
                              li_destination_done done, void *user)
{
    li_status status;
    posting *p;

    if (!queue->host.store) {
        done(user, li_local_queue_send(queue, body.ptr, body.len, attributes, n, NULL));
        return LI_OK;
    }
    p = lii_alloc(queue->host.allocator, sizeof *p);
    if (p == NULL)
        return LI_E_NOMEM;
    p->queue = queue;
    p->done = done;
    p->user = user;
    status = begin(queue, queue->delay_ms, lii_measured(body), attributes, n, &p->rows, &p->message);
    if (status != LI_OK) {
        lii_free(queue->host.allocator, p);
        return status;
    }
    status = lii_local_rows_write(&p->rows, posted, p);
    if (status != LI_OK)
        posted(p, status);
    return LI_OK;
}
