/* local_move.c - moves messages between local queues: to a dead-letter queue when local_receive.c finds that they were
 * received too often, and back out of it for li_local_queue_move. One write removes them from the first queue and adds
 * them to the second. */
#include "backend/queue/local_state.h"

#include <stdio.h>

#include "base/slice.h"

typedef lii_local_message message;

enum { ARN_SIZE = sizeof((lii_local_host *)0)->arn + LII_LOCAL_NAME };

static li_slice arn_of(const li_local_queue *q, char arn[ARN_SIZE])
{
    return lii_piece(arn, (size_t)snprintf(arn, ARN_SIZE, "%s%s", q->host.arn, q->name));
}

/* Append a detached message to a queue that is not locked, or free it. */
static li_status append(li_local_queue *to, message *m, lii_local_rows *rows, message **added)
{
    lii_local_group *group;
    li_status status;

    if (!m)
        return LI_E_NOMEM;
    pthread_mutex_lock(&to->lock);
    status = lii_local_reserve_locked(to, m, &group);
    if (status == LI_OK)
        lii_local_add_locked(to, m, group, ++to->locked.sequence);
    pthread_mutex_unlock(&to->lock);
    if (status != LI_OK) {
        lii_local_message_free(to->host.allocator, m);
        return status;
    }
    lii_local_rows_add(rows, to->name, m);
    m->written = *added;
    *added = m;
    return LI_OK;
}

/* As in SQS, a dead letter of a standard queue keeps the time when it was sent. One of a FIFO queue gets a new time,
 * and its message ID becomes its deduplication ID. */
static message *dead_letter_new(const li_local_queue *q, const message *m, uint64_t now_ms)
{
    char arn[ARN_SIZE], id[LI_ID_TEXT_SIZE];
    const li_record_attribute changes[] = {
        { LII_S(LII_SOURCE_ARN), LII_S(LI_ATTRIBUTE_SYSTEM), arn_of(q, arn) },
        { LII_S(LII_DEDUPLICATION_ID), LII_S(LI_ATTRIBUTE_SYSTEM), { id, sizeof id - 1 } }
    };
    message *copy;

    li_id_format(&m->shown.id, id);
    size_t n_changes = q->is_fifo ? 2 : 1;
    copy = lii_local_message_copy(&q->host, m, changes, n_changes);
    if (!copy)
        return NULL;
    lii_local_message_stamp(copy, &m->shown.id, q->is_fifo ? now_ms : m->shown.sent_ms);
    copy->shown.receive_count = m->shown.receive_count;
    copy->shown.first_received_ms = m->shown.first_received_ms;
    copy->earlier_receives = (uint32_t)m->shown.receive_count;
    copy->visible_ms = now_ms;
    return copy;
}

/* If the dead-letter queue is full, the message stays and is received again. A FIFO queue that has none deletes it, to
 * unblock its group. */
int lii_local_redrive_locked(li_local_queue *q, message *m, lii_local_rows *rows, message **moved)
{
    li_local_queue *to = q->locked.dead_letter;
    uint64_t now_ms = lii_local_now(q);

    if (!to) {
        if (q->is_fifo)
            lii_local_discard_locked(q, m, rows);
        return q->is_fifo;
    }
    if (append(to, dead_letter_new(q, m, now_ms), rows, moved) != LI_OK)
        return 0;
    lii_local_rows_state(rows, to->name, *moved, now_ms);
    lii_local_rows_remove(rows, q->name, m);
    lii_local_remove_locked(q, m);
    (*moved)->earlier = m;
    return 1;
}

/* ---- out of a dead-letter queue */

/* Detach the next visible messages up to a sequence number, and return them in their order. An empty source selects
 * all. */
static message *take(li_local_queue *from, li_slice source, uint64_t last)
{
    message *list = NULL;
    message **end = &list;
    message *m;
    size_t n = 0;

    pthread_mutex_lock(&from->lock);
    lii_local_show_due_locked(from, lii_local_now(from));
    for (m = from->locked.first; m && m->sequence <= last && n < LII_LOCAL_ROWS_AT_ONCE; m = m->next) {
        if (!lii_local_is_visible(m) ||
            (source.len > 0 && !lii_slice_equal(lii_local_system_attribute(&m->shown, LII_S(LII_SOURCE_ARN)), source)))
            continue;
        lii_local_detach_locked(from, m);
        *end = m;
        end = &m->written;
        n++;
    }
    pthread_mutex_unlock(&from->lock);
    return list;
}

/* The two queues are never locked together, because a receive locks them in the opposite order. */
static li_status move(li_local_queue *from, li_local_queue *to, message *list, uint64_t *n_moved)
{
    const li_record_attribute no_source = { LII_S(LII_SOURCE_ARN), LII_S(LI_ATTRIBUTE_SYSTEM), { NULL, 0 } };
    message *added = NULL;
    message *gone = NULL;
    message *m;
    li_status status = LI_OK;
    li_status written;
    lii_local_rows rows;
    uint64_t n = 0;

    lii_local_rows_begin(&rows, &from->host);
    while (list) {
        m = list;
        status = append(to, lii_local_message_copy(&to->host, m, &no_source, 1), &rows, &added);
        if (status != LI_OK)
            break;
        lii_local_rows_remove(&rows, from->name, m);
        list = m->written;
        m->written = gone;
        gone = m;
        n++;
    }
    written = lii_local_rows_write(&rows, NULL, NULL);
    lii_local_written(from, gone, written != LI_OK);
    lii_local_written(from, list, 1);
    lii_local_written(to, added, written == LI_OK);
    if (written != LI_OK)
        return written;
    *n_moved += n;
    return status;
}

li_status li_local_queue_move(li_local_queue *from, li_local_queue *to, int32_t is_selective, uint64_t *n_moved)
{
    li_status status = LI_OK;
    char arn[ARN_SIZE];
    uint64_t last;
    message *list;

    *n_moved = 0;
    if (*from->host.mark == 0)
        return LI_E_FORKED;
    if (from == to || from->is_fifo != to->is_fifo || from->host.owner != to->host.owner)
        return LI_E_INVALID;
    if (from->host.cluster.ops)
        return lii_shared_move(from, to, is_selective, n_moved);
    lii_local_expire(from, lii_local_now(from));
    pthread_mutex_lock(&from->lock);
    last = from->locked.sequence; /* messages that fail again meanwhile stay */
    pthread_mutex_unlock(&from->lock);
    while (status == LI_OK) {
        li_slice source = lii_piece(NULL, 0);

        if (is_selective)
            source = arn_of(to, arn);
        list = take(from, source, last);
        if (!list)
            break;
        status = move(from, to, list, n_moved);
    }
    return status;
}
