/* local_send.c - sends messages to a local queue, for programs, the API and destinations. A message gets its position in the queue
 * first, is then written to the store, and can be received once that write has succeeded. */
#include "backend/queue/local_state.h"

#include <string.h>

#include "base/alloc.h"
#include "base/options.h"
#include "base/random.h"
#include "base/sha256.h"
#include "base/slice.h"

enum { FIFO_ID_MAX = 128, FIFO_ATTRIBUTES_MAX = 10 };

typedef lii_local_message message;

void lii_local_written(li_local_queue *q, message *list, int stay)
{
    size_t n_ready;
    int is_unblocked;
    message *m;

    pthread_mutex_lock(&q->lock);
    n_ready = q->locked.ready.count;
    while ((m = list) != NULL) {
        list = m->written;
        m->written = NULL;
        if (!stay)
            lii_local_discard_locked(q, m, NULL);
        else if (lii_local_set_state_locked(q, m, m->state, m->visible_ms) != LI_OK)
            lii_local_set_state_locked(q, m, LII_LOCAL_VISIBLE, m->visible_ms);      /* out of memory: early is better than lost */
    }
    is_unblocked = q->locked.ready.count > n_ready;
    pthread_mutex_unlock(&q->lock);
    if (stay || is_unblocked)
        lii_local_notify(q);
}

/* A send between its beginning and the end of its write. */
typedef struct sending {
    li_local_queue *queue;
    message *message;            /* NULL: it was refused, or it is a duplicate */
    lii_local_dedup *dedup;
    lii_local_rows rows;
    li_destination_done done;
    void *user;
} sending;

static li_status add_locked(sending *s, message *m, li_local_send *send)
{
    li_local_queue *q = s->queue;
    li_status status = LI_OK;
    lii_local_group *group;

    if (q->locked.first_dedup)
        lii_local_dedup_expire_locked(q, m->shown.sent_ms, &s->rows);
    if (q->is_fifo && send->deduplication_id.len > 0)
        status = lii_local_dedup_begin_locked(q, m, send, &s->dedup);
    if (status != LI_OK || send->is_duplicate)
        return status;
    status = lii_local_reserve_locked(q, m, &group);
    if (status != LI_OK)
        return status;
    lii_local_add_locked(q, m, group, ++q->locked.sequence);
    send->id = m->shown.id;
    send->sequence = m->sequence;
    s->message = m;
    return LI_OK;
}

/* Append the message and collect its rows. Even after an error, the caller writes the rows and calls end. */
static li_status begin(sending *s, li_local_send *send)
{
    li_local_queue *q = s->queue;
    uint64_t delay_ms = send->delay_ms == LI_LOCAL_QUEUE_DELAY ? q->delay_ms : send->delay_ms;
    li_status status;
    message *m;

    s->message = NULL;
    s->dedup = NULL;
    lii_local_rows_begin(&s->rows, &q->host);
    if (send->body.len > q->max_message_bytes)
        return LI_E_TOO_LARGE;
    m = lii_local_message_new(&q->host, send->body, send->attributes, send->n_attributes);
    if (m == NULL)
        return LI_E_NOMEM;
    if (delay_ms > 0) {
        m->state = LII_LOCAL_DELAYED;
        m->visible_ms = m->shown.sent_ms + delay_ms;
    }
    pthread_mutex_lock(&q->lock);
    status = add_locked(s, m, send);
    pthread_mutex_unlock(&q->lock);
    if (!s->message) {
        lii_free(q->host.allocator, m);
        return status;
    }
    lii_local_rows_add(&s->rows, q->name, m);
    if (delay_ms > 0)
        lii_local_rows_state(&s->rows, q->name, m, m->shown.sent_ms);
    if (s->dedup)
        lii_local_dedup_write(q, s->dedup, m->sequence, &s->rows);
    return LI_OK;
}

static void end(const sending *s, li_status written)
{
    if (s->dedup)
        lii_local_dedup_end(s->queue, s->dedup, s->message && written == LI_OK);
    if (s->message)
        lii_local_written(s->queue, s->message, written == LI_OK);
}

static li_status send_and_wait(li_local_queue *q, li_local_send *send)
{
    li_status status, written;
    sending s;

    s.queue = q;
    status = begin(&s, send);
    written = lii_local_rows_write(&s.rows, NULL, NULL);
    end(&s, written);
    return s.message ? written : status;
}

static li_record_attribute system_attribute(li_slice name, li_slice value)
{
    return (li_record_attribute){ name, LII_S(LI_ATTRIBUTE_SYSTEM), value };
}

/* The sequence number, the group and the deduplication ID travel as system attributes, as they do in SQS. */
static li_status send_fifo(li_local_queue *q, li_local_send *result)
{
    li_record_attribute attributes[FIFO_ATTRIBUTES_MAX + 3];
    uint8_t digest[LII_SHA256_SIZE];
    char hex[2 * LII_SHA256_SIZE];
    li_local_send send = *result;
    li_status status;

    send.group = lii_measured(send.group);
    send.deduplication_id = lii_measured(send.deduplication_id);
    if (send.group.len == 0 || send.group.len > FIFO_ID_MAX || send.deduplication_id.len > FIFO_ID_MAX ||
        send.n_attributes > FIFO_ATTRIBUTES_MAX || (send.delay_ms != 0 && send.delay_ms != LI_LOCAL_QUEUE_DELAY))
        return LI_E_VALIDATION;
    if (send.deduplication_id.len == 0 && (send.is_content_based || q->is_content_based)) {
        lii_sha256(send.body.ptr, send.body.len, digest);
        lii_id_hex(digest, sizeof digest, hex);
        send.deduplication_id = lii_piece(hex, sizeof hex);
    }
    if (send.n_attributes > 0)
        memcpy(attributes, send.attributes, send.n_attributes * sizeof *attributes);
    attributes[send.n_attributes++] = system_attribute(LII_S(LII_SEQUENCE_NUMBER), LII_S(LII_SEQUENCE_ZERO));
    attributes[send.n_attributes++] = system_attribute(LII_S(LII_GROUP_ID), send.group);
    if (send.deduplication_id.len > 0)
        attributes[send.n_attributes++] = system_attribute(LII_S(LII_DEDUPLICATION_ID), send.deduplication_id);
    send.attributes = attributes;
    send.delay_ms = LI_LOCAL_QUEUE_DELAY;
    status = send_and_wait(q, &send);
    result->id = send.id;
    result->sequence = send.sequence;
    result->is_duplicate = send.is_duplicate;
    return status;
}

static li_status send_any(li_local_queue *q, li_local_send *send)
{
    if (*q->host.mark == 0)
        return LI_E_FORKED;
    send->body = lii_measured(send->body);
    send->is_duplicate = 0;
    return q->is_fifo ? send_fifo(q, send) : send_and_wait(q, send);
}

li_status li_local_send_init(li_local_send *send, size_t size)
{
    static const li_local_send defaults = LI_LOCAL_SEND_INIT;

    return lii_options_init(send, size, &defaults, sizeof defaults);
}

li_status li_local_queue_send_message(li_local_queue *queue, li_local_send *send)
{
    li_local_send own = LI_LOCAL_SEND_INIT;
    li_status status = queue && send ? lii_options_read(&own, sizeof own, send, "li_local_send", NULL) : LI_E_INVALID;

    if (status == LI_OK)
        status = send_any(queue, &own);
    return status == LI_OK ? lii_options_write(send, &own, sizeof own) : status;
}

li_status li_local_queue_send_later(li_local_queue *queue, uint64_t delay_ms, const char *body, size_t body_len,
                                    const li_record_attribute *attributes, size_t n_attributes, li_id *id)
{
    li_local_send send = { .body = { body, body_len }, .attributes = attributes, .n_attributes = n_attributes, .delay_ms = delay_ms };
    li_status status = send_any(queue, &send);

    if (id && status == LI_OK)
        *id = send.id;
    return status;
}

li_status li_local_queue_send(li_local_queue *queue, const char *body, size_t body_len,
                              const li_record_attribute *attributes, size_t n_attributes, li_id *id)
{
    return li_local_queue_send_later(queue, LI_LOCAL_QUEUE_DELAY, body, body_len, attributes, n_attributes, id);
}

/* ---- destinations do not wait for the disk */

static void submitted(void *user, li_status status)
{
    sending s = *(sending *)user;

    lii_local_rows_end(&s.rows);
    end(&s, status);
    lii_free(s.queue->host.allocator, user);
    s.done(s.user, status);      /* last, because the engine may be freed then */
}

li_status lii_local_queue_put(li_local_queue *queue, li_slice body, const li_record_attribute *attributes, size_t n,
                              li_destination_done done, void *user)
{
    li_local_send send = { .body = lii_measured(body), .attributes = attributes, .n_attributes = n, .delay_ms = LI_LOCAL_QUEUE_DELAY };
    li_status status;
    sending *s;

    if (!queue->host.store) {
        done(user, send_any(queue, &send));
        return LI_OK;
    }
    s = lii_alloc(queue->host.allocator, sizeof *s);
    if (s == NULL)
        return LI_E_NOMEM;
    s->queue = queue;
    s->done = done;
    s->user = user;
    status = begin(s, &send);
    if (status != LI_OK) {       /* a standard queue has collected no rows then */
        lii_free(queue->host.allocator, s);
        return status;
    }
    status = lii_local_rows_write(&s->rows, submitted, s);
    if (status != LI_OK)
        submitted(s, status);
    return LI_OK;
}
