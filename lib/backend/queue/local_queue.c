/* local_queue.c - creates, inspects and purges local queues, and notifies their listeners. A local queue behaves like an SQS standard
 * queue or, in FIFO mode, like an SQS FIFO queue. The engine creates queues; programs, the API and mappings call the rest. */
#include "backend/queue/local_state.h"

#include <string.h>

#include "base/alloc.h"
#include "base/error.h"
#include "base/list.h"
#include "base/lock.h"
#include "base/options.h"
#include "base/slice.h"

enum { VISIBILITY_MAX_MS = 43200000, DELAY_MAX_MS = 900000, WAIT_MAX_MS = 20000, ANNOTATIONS_MAX = 65536 };
enum { SUFFIX_LEN = sizeof ".fifo" - 1, SEQUENCES_PER_MS = 1000 };

typedef lii_local_message message;

/* ---- creating */

li_status li_local_queue_options_init(li_local_queue_options *options, size_t size)
{
    static const li_local_queue_options defaults = LI_LOCAL_QUEUE_OPTIONS_INIT;

    return lii_options_init(options, size, &defaults, sizeof defaults);
}

static li_status out_of_range(li_error *err, const char *member, int max, uint64_t value)
{
    return lii_error(err, LI_E_VALIDATION, LI_DETAIL_LIMIT_RANGE, member, "%s must be between 0 and %d, but is %llu", member, max,
                     (unsigned long long)value);
}

/* Releases up to 0.9 have stored FIFO queues with any visibility timeout. Such a queue opens, and keeps its timeout. */
static li_status check_options(const lii_local_host *host, const li_local_queue_options *o, li_error *err)
{
    int may_keep_timeout = o->is_fifo && host->is_timeout_stored;
    li_slice name = lii_measured(o->name);
    const char *zero = o->max_messages == 0 ? "max_messages" : o->max_message_bytes == 0 ? "max_message_bytes" : NULL;

    if (o->is_fifo && (!lii_is_fifo_name(name) || !lii_is_plain(lii_piece(name.ptr, name.len - SUFFIX_LEN), LII_LOCAL_NAME - SUFFIX_LEN)))
        return lii_blame(err, LI_E_VALIDATION, LI_DETAIL_TEXT, name,
                         "a FIFO queue's name must be 1 to 80 characters of a-z, A-Z, 0-9, - and _, followed by .fifo, not \"%.*s\"");
    if (!o->is_fifo && !lii_is_plain(name, LII_LOCAL_NAME - SUFFIX_LEN))
        return lii_blame(err, LI_E_VALIDATION, LI_DETAIL_TEXT, name,
                         "a standard queue's name must be 1 to 80 characters of a-z, A-Z, 0-9, - and _, not \"%.*s\"");
    if (o->is_content_based && !o->is_fifo)
        return lii_blame(err, LI_E_VALIDATION, LI_DETAIL_NONE, name, "content-based deduplication needs a FIFO queue, but %.*s is a standard queue");
    if (o->is_group_scoped && !o->is_fifo)
        return lii_blame(err, LI_E_VALIDATION, LI_DETAIL_NONE, name, "a deduplication scope needs a FIFO queue, but %.*s is a standard queue");
    if (o->wait_ms > WAIT_MAX_MS)
        return out_of_range(err, "wait_ms", WAIT_MAX_MS, o->wait_ms);
    if (lii_measured(o->annotations).len > ANNOTATIONS_MAX)
        return out_of_range(err, "the size of annotations", ANNOTATIONS_MAX, lii_measured(o->annotations).len);
    if (o->visibility_timeout_ms > VISIBILITY_MAX_MS && !may_keep_timeout)
        return out_of_range(err, "visibility_timeout_ms", VISIBILITY_MAX_MS, o->visibility_timeout_ms);
    if (o->delay_ms > DELAY_MAX_MS)
        return out_of_range(err, "delay_ms", DELAY_MAX_MS, o->delay_ms);
    return zero ? lii_error(err, LI_E_VALIDATION, LI_DETAIL_LIMIT_RANGE, zero, "%s must be at least 1", zero) : LI_OK;
}

li_status lii_local_queue_create(const lii_local_host *host, const li_local_queue_options *options,
                                 li_local_queue *dead_letter, li_local_queue **queue, li_error *err)
{
    li_slice name = lii_measured(options->name), annotations = lii_measured(options->annotations);
    li_local_queue *q;
    li_status status = check_options(host, options, err);

    if (status != LI_OK)
        return status;
    q = lii_zalloc(host->allocator, sizeof *q);
    if (q && annotations.len > 0)
        q->locked.annotations = lii_copy_text(host->allocator, annotations.ptr, annotations.len);
    if (q == NULL || (annotations.len > 0 && !q->locked.annotations)) {
        lii_free(host->allocator, q);
        return lii_no_memory(err, "a local queue");
    }
    q->locked.annotations_len = annotations.len;
    q->locked.retention_ms = options->retention_ms < INT64_MAX ? options->retention_ms : 0;
    q->locked.oldest_ms = UINT64_MAX;
    q->locked.wait_ms = options->wait_ms;
    atomic_init(&q->expiry_ms, UINT64_MAX);
    atomic_init(&q->is_group_scoped, options->is_group_scoped != 0);
    atomic_init(&q->is_strict, options->is_strict != 0);
    pthread_mutex_init(&q->lock, NULL);
    pthread_cond_init(&q->dedup_written, NULL);
    q->host = *host;
    atomic_init(&q->is_restored, host->is_restored);
    atomic_init(&q->is_content_based, options->is_content_based != 0);
    atomic_init(&q->visibility_timeout_ms, options->visibility_timeout_ms);
    atomic_init(&q->max_message_bytes, options->max_message_bytes);
    atomic_init(&q->delay_ms, options->delay_ms);
    q->is_change = options->is_change != 0;
    q->is_fifo = options->is_fifo != 0;
    if (q->is_fifo && host->store)       /* sequence numbers keep increasing after a restart, even if no row is left */
        q->locked.sequence = lii_local_now(q) * SEQUENCES_PER_MS;
    q->locked.dead_letter = dead_letter;
    q->locked.max_messages = options->max_messages;
    q->locked.max_receive_count = options->max_receive_count;
    memcpy(q->name, name.ptr, name.len);
    lii_heap_init(&q->locked.ready, host->allocator);
    lii_heap_init(&q->locked.hidden, host->allocator);
    lii_table_init(&q->locked.receipts, host->allocator);
    lii_table_init(&q->locked.groups, host->allocator);
    lii_table_init(&q->locked.dedups, host->allocator);
    lii_table_init(&q->locked.listeners, host->allocator);
    *queue = q;
    return LI_OK;
}

void lii_local_queue_destroy(li_local_queue *queue)
{
    lii_table_slot *slot;
    message *m;
    size_t i;

    if (queue == NULL)
        return;
    while ((m = queue->locked.first) != NULL) {
        queue->locked.first = m->next;
        lii_local_message_free(queue->host.allocator, m);
    }
    lii_free(queue->host.allocator, queue->locked.annotations);
    for (i = 0; (slot = lii_table_next(&queue->locked.groups, &i)) != NULL; i++)
        lii_free(queue->host.allocator, slot->value);
    while (queue->locked.first_dedup)
        lii_local_dedup_expire_locked(queue, UINT64_MAX, NULL);
    lii_heap_fini(&queue->locked.ready);
    lii_heap_fini(&queue->locked.hidden);
    lii_table_fini(&queue->locked.receipts);
    lii_table_fini(&queue->locked.groups);
    lii_table_fini(&queue->locked.dedups);
    lii_table_fini(&queue->locked.listeners);
    while (queue->locked.first_listener) {
        lii_local_listener *l = queue->locked.first_listener;

        queue->locked.first_listener = l->next;
        lii_free(queue->host.allocator, l);
    }
    pthread_cond_destroy(&queue->dedup_written);
    pthread_mutex_destroy(&queue->lock);
    lii_free(queue->host.allocator, queue);
}

li_status lii_local_queue_renew(li_local_queue *queue, li_local_queue *created, int is_trial)
{
    const li_local_queue *next = created->locked.dead_letter;
    char *annotations;

    if (!atomic_load(&queue->is_restored) && !queue->is_deleted && !created->is_change)
        return LI_E_CONFLICT;
    while (next && next != queue)
        next = next->locked.dead_letter;
    if (next || is_trial)
        return next ? LI_E_INVALID : LI_OK;
    pthread_mutex_lock(&queue->lock);
    queue->visibility_timeout_ms = created->visibility_timeout_ms;
    queue->max_message_bytes = created->max_message_bytes;
    queue->delay_ms = created->delay_ms;
    queue->is_content_based = created->is_content_based;
    queue->is_group_scoped = created->is_group_scoped;
    queue->is_strict = created->is_strict;
    queue->is_deleted = 0;
    queue->expiry_ms = 0;
    queue->locked.retention_ms = created->locked.retention_ms;
    queue->locked.wait_ms = created->locked.wait_ms;
    annotations = queue->locked.annotations;
    queue->locked.annotations = created->locked.annotations;
    queue->locked.annotations_len = created->locked.annotations_len;
    created->locked.annotations = annotations;
    queue->locked.dead_letter = created->locked.dead_letter;
    queue->locked.max_messages = created->locked.max_messages;
    queue->locked.max_receive_count = created->locked.max_receive_count;
    pthread_mutex_unlock(&queue->lock);
    atomic_store(&queue->is_restored, created->host.is_restored);
    lii_local_queue_destroy(created);
    return LI_OK;
}

static int has_same_limits(const li_local_queue *a, const li_local_queue *b)
{
    if (a->visibility_timeout_ms != b->visibility_timeout_ms || a->max_message_bytes != b->max_message_bytes || a->delay_ms != b->delay_ms)
        return 0;
    if (a->locked.retention_ms != b->locked.retention_ms || a->locked.wait_ms != b->locked.wait_ms)
        return 0;
    return a->locked.max_messages == b->locked.max_messages && a->locked.max_receive_count == b->locked.max_receive_count;
}

int lii_local_queue_is_like(li_local_queue *queue, const li_local_queue *created)
{
    int is_like;

    pthread_mutex_lock(&queue->lock);
    is_like = !queue->is_deleted && has_same_limits(queue, created) && queue->locked.dead_letter == created->locked.dead_letter;
    if (queue->is_content_based != created->is_content_based || queue->is_group_scoped != created->is_group_scoped || queue->is_strict != created->is_strict)
        is_like = 0;
    if (!lii_slice_equal(lii_piece(queue->locked.annotations, queue->locked.annotations_len),
                         lii_piece(created->locked.annotations, created->locked.annotations_len)))
        is_like = 0;
    pthread_mutex_unlock(&queue->lock);
    return is_like;
}

/* ---- listeners */

void lii_local_notify(li_local_queue *q)
{
    lii_local_listener *next = NULL;

    do {
        lii_local_listener l = { NULL, NULL, NULL, NULL };

        pthread_mutex_lock(&q->lock);
        next = next ? next : q->locked.first_listener;
        if (next)
            l = *next;
        pthread_mutex_unlock(&q->lock);
        if (l.on_change)
            l.on_change(l.user);
        next = l.next;
    } while (next);
}

int lii_local_queue_has_listener(li_local_queue *queue)
{
    size_t n;

    pthread_mutex_lock(&queue->lock);
    n = queue->locked.listeners.count;
    pthread_mutex_unlock(&queue->lock);
    return n > 0;
}

/* NULL: out of memory. */
static lii_local_listener *add_listener_locked(li_local_queue *q, void *user)
{
    lii_local_listener *l = q->locked.unused_listeners;

    if (lii_table_reserve(&q->locked.listeners, 1) != LI_OK)
        return NULL;
    if (l)
        q->locked.unused_listeners = l->next_unused;
    else if ((l = lii_zalloc(q->host.allocator, sizeof *l)) != NULL)
        LII_LIST_ADD(q->locked.first_listener, q->locked.last_listener, l);
    else
        return NULL;
    l->user = user;
    lii_table_put(&q->locked.listeners, (const char *)&l->user, sizeof l->user, l, NULL);
    return l;
}

li_status li_local_queue_listen(li_local_queue *queue, void (*on_change)(void *user), void *user)
{
    lii_local_listener *l;

    if (*queue->host.mark == 0)
        return LI_E_FORKED;
    pthread_mutex_lock(&queue->lock);
    l = (on_change ? lii_table_get(&queue->locked.listeners, (const char *)&user, sizeof user)
                   : lii_table_remove(&queue->locked.listeners, (const char *)&user, sizeof user));
    if (on_change && !l)
        l = add_listener_locked(queue, user);
    if (l)
        l->on_change = on_change;
    if (l && !on_change) {
        l->next_unused = queue->locked.unused_listeners;
        queue->locked.unused_listeners = l;
    }
    pthread_mutex_unlock(&queue->lock);
    return !on_change || l ? LI_OK : LI_E_NOMEM;
}

/* ---- inspecting */

li_status li_local_queue_describe(li_local_queue *queue, void (*each)(void *user, const li_local_queue_options *options), void *user)
{
    li_local_queue_options o = LI_LOCAL_QUEUE_OPTIONS_INIT;

    if (*queue->host.mark == 0)
        return LI_E_FORKED;
    pthread_mutex_lock(&queue->lock);
    o.name = lii_slice(queue->name, LI_Z);
    o.visibility_timeout_ms = queue->visibility_timeout_ms;
    o.max_messages = queue->locked.max_messages;
    o.max_message_bytes = queue->max_message_bytes;
    o.max_receive_count = queue->locked.max_receive_count;
    o.dead_letter_queue = lii_slice(queue->locked.dead_letter ? queue->locked.dead_letter->name : NULL, LI_Z);
    o.delay_ms = queue->delay_ms;
    o.is_fifo = (uint32_t)queue->is_fifo;
    o.is_content_based = (uint32_t)queue->is_content_based;
    o.is_group_scoped = (uint32_t)queue->is_group_scoped;
    o.is_strict = (uint32_t)queue->is_strict;
    o.retention_ms = queue->locked.retention_ms;
    o.wait_ms = queue->locked.wait_ms;
    o.annotations = lii_piece(queue->locked.annotations, queue->locked.annotations_len);
    each(user, &o);
    pthread_mutex_unlock(&queue->lock);
    return LI_OK;
}

/* The search continues from the last peek, so that listing a queue takes linear time. */
static message *message_at_locked(li_local_queue *q, size_t index)
{
    message *m = q->locked.first;
    size_t at = 0;

    if (q->locked.peeked && q->locked.peeked_index <= index) {
        m = q->locked.peeked;
        at = q->locked.peeked_index;
    }
    for (; m && at < index; at++)
        m = m->next;
    if (m) {
        q->locked.peeked = m;
        q->locked.peeked_index = index;
    }
    return m;
}

static li_status peek_shared(li_local_queue *queue, size_t first, size_t max, void (*each)(void *user, const li_local_message *message), void *user)
{
    message *copies, *m;
    li_status status = lii_shared_peek(queue, first, max, &copies);

    for (m = copies; m; m = m->written) {
        li_local_message shown = lii_local_shown(m, lii_local_offset(queue));

        each(user, &shown);
    }
    lii_shared_free(queue, copies);
    return status;
}

li_status lii_local_queue_peek_from(li_local_queue *queue, size_t first, size_t max, void (*each)(void *user, const li_local_message *message),
                                    void *user)
{
    const message *m;

    if (*queue->host.mark == 0)
        return LI_E_FORKED;
    if (queue->host.cluster.ops)
        return peek_shared(queue, first, max, each, user);
    lii_local_expire(queue, lii_local_now(queue));
    pthread_mutex_lock(&queue->lock);
    for (m = message_at_locked(queue, first); m && max > 0; m = m->next, max--) {
        li_local_message shown = lii_local_shown(m, lii_local_offset(queue));

        memset(&shown.receipt, 0, sizeof shown.receipt);
        each(user, &shown);
    }
    pthread_mutex_unlock(&queue->lock);
    return LI_OK;
}

li_status li_local_queue_peek_each(li_local_queue *queue, size_t max, void (*each)(void *user, const li_local_message *message), void *user)
{
    return lii_local_queue_peek_from(queue, 0, max, each, user);
}

void lii_local_queue_unlock(li_local_queue *queue)
{
    lii_lock_reset(&queue->lock);
}

static uint64_t count_in(li_local_queue *q, int state)
{
    uint64_t now_ms = lii_local_now(q), n;

    if (*q->host.mark == 0)
        return 0;
    if (q->host.cluster.ops)
        return state == LII_LOCAL_VISIBLE ? lii_shared_count(q).visible : lii_shared_count(q).delayed;
    lii_local_expire(q, now_ms);
    pthread_mutex_lock(&q->lock);
    lii_local_show_due_locked(q, now_ms);
    n = q->locked.n_attached[state];
    pthread_mutex_unlock(&q->lock);
    return n;
}

uint64_t li_local_queue_visible(li_local_queue *queue)
{
    return count_in(queue, LII_LOCAL_VISIBLE);
}

uint64_t li_local_queue_delayed(li_local_queue *queue)
{
    return count_in(queue, LII_LOCAL_DELAYED);
}

uint64_t li_local_queue_count(li_local_queue *queue)
{
    uint64_t n;

    if (*queue->host.mark == 0)
        return 0;
    if (queue->host.cluster.ops)
        return lii_shared_count(queue).all;
    lii_local_expire(queue, lii_local_now(queue));
    pthread_mutex_lock(&queue->lock);
    n = queue->locked.count;
    pthread_mutex_unlock(&queue->lock);
    return n;
}

li_local_queue *lii_local_queue_dead_letters(li_local_queue *queue)
{
    li_local_queue *dead_letter;

    pthread_mutex_lock(&queue->lock);
    dead_letter = queue->locked.dead_letter;
    pthread_mutex_unlock(&queue->lock);
    return dead_letter;
}

const char *lii_local_queue_half_full(li_local_queue *queue)
{
    lii_cluster_counts counts = { 0 };
    const char *limit = NULL;

    if (queue->host.cluster.ops)
        counts = lii_shared_count(queue);
    else
        counts.all = li_local_queue_count(queue);
    pthread_mutex_lock(&queue->lock);
    if (!queue->host.cluster.ops)
        counts.bytes = queue->locked.bytes;
    if (2 * counts.all >= queue->locked.max_messages)
        limit = "max_messages";
    else if (!lii_local_is_within_limit(queue, 2 * counts.bytes + 1))
        limit = "limits.local_queue_bytes";
    pthread_mutex_unlock(&queue->lock);
    return limit;
}

void lii_local_queue_backlog(li_local_queue *q, int64_t *n_due, int64_t *age_ms)
{
    uint64_t now_ms = lii_local_now(q);

    if (q->host.cluster.ops)
        return;
    pthread_mutex_lock(&q->lock);
    lii_local_show_due_locked(q, now_ms);
    *n_due = (int64_t)(q->locked.count - q->locked.n_attached[LII_LOCAL_DELAYED]);
    if (q->locked.first)
        *age_ms = now_ms > q->locked.first->shown.sent_ms ? (int64_t)(now_ms - q->locked.first->shown.sent_ms) : 0;
    pthread_mutex_unlock(&q->lock);
}

uint64_t lii_local_queue_take_expired(li_local_queue *q)
{
    return q->n_expired > 0 ? atomic_exchange(&q->n_expired, 0) : 0;
}

uint64_t lii_local_queue_unstored(li_local_queue *q)
{
    uint64_t n;

    if (q->host.store || q->host.cluster.ops)
        return 0;
    pthread_mutex_lock(&q->lock);
    n = q->locked.count;
    pthread_mutex_unlock(&q->lock);
    return n;
}

static uint64_t next_ms(li_local_queue *q, int is_now_if_ready)
{
    uint64_t now_ms = lii_local_now(q), next;

    if (*q->host.mark == 0)
        return UINT64_MAX;
    if (q->host.cluster.ops)
        return lii_shared_next_ms(q, is_now_if_ready);
    pthread_mutex_lock(&q->lock);
    lii_local_show_due_locked(q, now_ms);
    next = q->locked.hidden.count > 0 ? lii_heap_first(&q->locked.hidden)->due : UINT64_MAX;
    if (is_now_if_ready && q->locked.ready.count > 0)
        next = now_ms;
    pthread_mutex_unlock(&q->lock);
    return next;
}

uint64_t li_local_queue_next_visible_ms(li_local_queue *queue)
{
    uint64_t steady_ms = next_ms(queue, 0);

    return lii_shift_ms(steady_ms, lii_local_offset(queue));
}

uint64_t lii_local_queue_next_ready_ms(li_local_queue *queue)
{
    return next_ms(queue, 1);
}

static li_status purge(li_local_queue *queue, uint64_t dedups_until_ms)
{
    li_status status = LI_OK, written;
    lii_local_rows rows;
    message *m, *next;
    size_t n;

    if (*queue->host.mark == 0)
        return LI_E_FORKED;
    if (queue->host.cluster.ops)
        return lii_shared_purge(queue, dedups_until_ms > 0);
    do {
        lii_local_rows_begin(&rows, &queue->host);
        pthread_mutex_lock(&queue->lock);
        n = lii_local_dedup_expire_locked(queue, dedups_until_ms, &rows);
        for (m = queue->locked.first; m && n < LII_LOCAL_ROWS_AT_ONCE; m = next) {
            next = m->next;
            if (!m->is_attached)         /* its send ends after this purge, or its deletion is under way */
                continue;
            lii_local_discard_locked(queue, m, &rows);
            n++;
        }
        pthread_mutex_unlock(&queue->lock);
        written = lii_local_rows_write(&rows, NULL, NULL);
        status = status == LI_OK ? written : status;
    } while (n == LII_LOCAL_ROWS_AT_ONCE);
    return status;
}

void li_local_queue_purge(li_local_queue *queue)
{
    purge(queue, UINT64_MAX);
}

li_status li_local_queue_clear(li_local_queue *queue)
{
    return purge(queue, 0);
}

void lii_local_queue_retire(li_local_queue *queue)
{
    pthread_mutex_lock(&queue->lock);
    queue->is_deleted = 1;
    queue->locked.dead_letter = NULL;
    pthread_mutex_unlock(&queue->lock);
}

li_status lii_local_queue_purge(li_local_queue *queue)
{
    return purge(queue, UINT64_MAX);
}

int lii_local_queue_is_deleted(const li_local_queue *queue)
{
    return queue->is_deleted;
}

int lii_local_queue_is_shared(const li_local_queue *queue)
{
    return queue->host.cluster.ops != NULL;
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

int32_t li_local_queue_is_fifo(const li_local_queue *queue)
{
    return queue->is_fifo;
}

int32_t li_local_queue_is_content_based(const li_local_queue *queue)
{
    return queue->is_content_based;
}
