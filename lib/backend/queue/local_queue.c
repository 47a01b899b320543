/* local_queue.c - a message queue that behaves as an SQS standard queue: made, looked at, purged, and who is told of changes. */
#include "backend/queue/local_state.h"

#include <string.h>

#include "base/alloc.h"
#include "base/error.h"
#include "base/options.h"
#include "base/slice.h"

enum { VISIBILITY_MOST_MS = 43200000, DELAY_MOST_MS = 900000, PURGED_AT_ONCE = 4096 };

typedef lii_local_message message;

/* ---- making one */

li_status li_local_queue_options_init(li_local_queue_options *options, size_t size)
{
    static const li_local_queue_options defaults = LI_LOCAL_QUEUE_OPTIONS_INIT;

    return lii_options_init(options, size, &defaults, sizeof defaults);
}

static li_status check_options(const li_local_queue_options *o, li_error *err)
{
    li_slice name = lii_measured(o->name);

    if (!lii_is_plain(name, LII_LOCAL_NAME))
        return lii_blame(err, LI_E_VALIDATION, LI_DETAIL_TEXT, name,
                         "a queue's name is 1 to 80 of a-z, A-Z, 0-9, - and _, not \"%.*s\"");
    if (o->visibility_timeout_ms > VISIBILITY_MOST_MS)
        return lii_error(err, LI_E_VALIDATION, LI_DETAIL_LIMIT_RANGE, "visibility_timeout_ms",
                         "a visibility time-out is 0 to %d ms", VISIBILITY_MOST_MS);
    if (o->delay_ms > DELAY_MOST_MS)
        return lii_error(err, LI_E_VALIDATION, LI_DETAIL_LIMIT_RANGE, "delay_ms", "a delay is 0 to %d ms", DELAY_MOST_MS);
    if (o->max_messages == 0 || o->max_message_bytes == 0)
        return lii_error(err, LI_E_VALIDATION, LI_DETAIL_LIMIT_RANGE,
                         o->max_messages == 0 ? "max_messages" : "max_message_bytes",
                         "max_messages and max_message_bytes are 1 or more");
    return LI_OK;
}

li_status lii_local_queue_create(const lii_local_host *host, const li_local_queue_options *options,
                                 li_local_queue *dead_letter, li_local_queue **queue, li_error *err)
{
    li_slice name = lii_measured(options->name);
    li_local_queue *q;
    li_status status = check_options(options, err);

    if (status != LI_OK)
        return status;
    q = lii_zalloc(host->allocator, sizeof *q);
    if (q == NULL || pthread_mutex_init(&q->lock, NULL) != 0) {
        lii_free(host->allocator, q);
        return lii_fail(err, LI_E_NOMEM, LI_DETAIL_NONE, name.ptr, name.len, "no memory for a local queue");
    }
    q->host = *host;
    atomic_init(&q->is_old, host->is_restored);
    atomic_init(&q->visibility_timeout_ms, options->visibility_timeout_ms);
    atomic_init(&q->max_message_bytes, options->max_message_bytes);
    atomic_init(&q->delay_ms, options->delay_ms);
    q->is_change = options->is_change != 0;
    q->locked.dead_letter = dead_letter;
    q->locked.max_messages = options->max_messages;
    q->locked.max_receive_count = options->max_receive_count;
    memcpy(q->name, name.ptr, name.len);
    lii_heap_init(&q->locked.ready, host->allocator, 0);
    lii_heap_init(&q->locked.hidden, host->allocator, 0);
    lii_table_init(&q->locked.receipts, host->allocator);
    *queue = q;
    return LI_OK;
}

void lii_local_queue_destroy(li_local_queue *queue)
{
    message *m;

    if (queue == NULL)
        return;
    while ((m = queue->locked.first) != NULL) {
        queue->locked.first = m->next;
        lii_free(queue->host.allocator, m);
    }
    lii_heap_fini(&queue->locked.ready);
    lii_heap_fini(&queue->locked.hidden);
    lii_table_fini(&queue->locked.receipts);
    pthread_mutex_destroy(&queue->lock);
    lii_free(queue->host.allocator, queue);
}

li_status lii_local_queue_renew(li_local_queue *queue, li_local_queue *made, int is_trial)
{
    const li_local_queue *next = made->locked.dead_letter;

    if (!atomic_load(&queue->is_old) && !made->is_change)
        return LI_E_CONFLICT;
    while (next && next != queue)
        next = next->locked.dead_letter;
    if (next || is_trial)
        return next ? LI_E_INVALID : LI_OK;
    pthread_mutex_lock(&queue->lock);
    queue->visibility_timeout_ms = made->visibility_timeout_ms;
    queue->max_message_bytes = made->max_message_bytes;
    queue->delay_ms = made->delay_ms;
    queue->locked.dead_letter = made->locked.dead_letter;
    queue->locked.max_messages = made->locked.max_messages;
    queue->locked.max_receive_count = made->locked.max_receive_count;
    pthread_mutex_unlock(&queue->lock);
    atomic_store(&queue->is_old, made->host.is_restored);
    lii_local_queue_destroy(made);
    return LI_OK;
}

/* ---- listeners */

/* Without a lock. */
void lii_local_tell(li_local_queue *q)
{
    lii_local_listener l;
    size_t i;

    for (i = 0; i < LII_LOCAL_LISTENERS; i++) {
        pthread_mutex_lock(&q->lock);
        l = q->locked.listeners[i];
        pthread_mutex_unlock(&q->lock);
        if (l.on_change)
            l.on_change(l.user);
    }
}

li_status li_local_queue_listen(li_local_queue *queue, void (*on_change)(void *user), void *user)
{
    lii_local_listener *l, *free_one = NULL;
    size_t i;

    if (*queue->host.mark == 0)
        return LI_E_FORKED;
    pthread_mutex_lock(&queue->lock);
    for (i = LII_LOCAL_LISTENERS; i-- > 0;) {
        l = &queue->locked.listeners[i];
        if (l->on_change && l->user == user)
            l->on_change = NULL;
        if (!l->on_change)
            free_one = l;
    }
    if (on_change && free_one) {
        free_one->on_change = on_change;
        free_one->user = user;
    }
    pthread_mutex_unlock(&queue->lock);
    return on_change == NULL || free_one ? LI_OK : LI_E_NOMEM;
}

/* ---- looking */

/* Message number index; going on from where the last look was, if that is behind it. */
static message *look_locked(li_local_queue *q, size_t index)
{
    message *m = q->locked.first;
    size_t at = 0;

    if (q->locked.looked_at && q->locked.looked_at_index <= index) {
        m = q->locked.looked_at;
        at = q->locked.looked_at_index;
    }
    for (; m && at < index; at++)
        m = m->next;
    if (m) {
        q->locked.looked_at = m;
        q->locked.looked_at_index = index;
    }
    return m;
}

li_status li_local_queue_peek(li_local_queue *queue, size_t index, li_local_message *message_out)
{
    li_local_message found;
    message *m;

    if (*queue->host.mark == 0)
        return LI_E_FORKED;
    pthread_mutex_lock(&queue->lock);
    m = look_locked(queue, index);
    if (m) {
        found = m->shown;
        memset(&found.receipt, 0, sizeof found.receipt);
    }
    pthread_mutex_unlock(&queue->lock);
    return m ? lii_options_write(message_out, &found, sizeof found) : LI_E_NOT_FOUND;
}

uint64_t li_local_queue_visible(li_local_queue *queue)
{
    uint64_t now_ms = lii_local_now(queue), n;

    if (*queue->host.mark == 0)
        return 0;
    pthread_mutex_lock(&queue->lock);
    lii_local_show_due_locked(queue, now_ms);
    n = queue->locked.ready.count;
    pthread_mutex_unlock(&queue->lock);
    return n;
}

uint64_t li_local_queue_count(li_local_queue *queue)
{
    uint64_t n;

    if (*queue->host.mark == 0)
        return 0;
    pthread_mutex_lock(&queue->lock);
    n = queue->locked.count;
    pthread_mutex_unlock(&queue->lock);
    return n;
}

uint64_t li_local_queue_delayed(li_local_queue *queue)
{
    uint64_t now_ms = lii_local_now(queue), n = 0;
    const message *m;

    if (*queue->host.mark == 0)
        return 0;
    pthread_mutex_lock(&queue->lock);
    for (m = queue->locked.first; m; m = m->next)
        n += m->is_hidden && m->shown.receive_count == 0 && m->visible_ms > now_ms;
    pthread_mutex_unlock(&queue->lock);
    return n;
}

uint64_t li_local_queue_next_visible_ms(li_local_queue *queue)
{
    uint64_t now_ms = lii_local_now(queue), next;

    if (*queue->host.mark == 0)
        return UINT64_MAX;
    pthread_mutex_lock(&queue->lock);
    lii_local_show_due_locked(queue, now_ms);
    next = queue->locked.hidden.count > 0 ? lii_heap_first(&queue->locked.hidden)->due : UINT64_MAX;
    pthread_mutex_unlock(&queue->lock);
    return next;
}

void li_local_queue_purge(li_local_queue *queue)
{
    lii_local_rows rows;
    message *m, *next;
    size_t n;

    if (*queue->host.mark == 0)
        return;
    do {
        lii_local_rows_begin(&rows, &queue->host);
        pthread_mutex_lock(&queue->lock);
        for (n = 0, m = queue->locked.first; m && n < PURGED_AT_ONCE; m = next) {
            next = m->next;
            if (m->node.place == 0)
                continue;        /* it is sent after this */
            lii_local_rows_remove(&rows, queue->name, m);
            lii_local_remove_locked(queue, m);
            lii_free(queue->host.allocator, m);
            n++;
        }
        pthread_mutex_unlock(&queue->lock);
        lii_local_rows_write(&rows, NULL, NULL);
    } while (n == PURGED_AT_ONCE);
}

const char *li_local_queue_get_name(const li_local_queue *queue)
{
    return queue->name;
}

uint64_t li_local_queue_get_visibility_timeout_ms(const li_local_queue *queue)
{
    return queue->visibility_timeout_ms;
}

uint64_t li_local_queue_get_delay_ms(const li_local_queue *queue)
{
    return queue->delay_ms;
}
