/* fifo.c - local FIFO queues: order and exclusion by group, deduplication, redrive (ESM-90..94, 264). */
#include "mapping/local/fifo.h"

#include "base/crc.h"
#include "base/options.h"

enum { REMEMBERED_MS = 300000, DELAY_MOST_MS = 900000, BODY_MOST = 1048576 };

void lii_fifo_message_release(const li_local_fifo *q, lii_fifo_message *m)
{
    if (atomic_fetch_sub(&m->refs, 1) == 1)
        lii_free(q->allocator, m);
}

static void release_all(const li_local_fifo *q, lii_fifo_message *m)
{
    lii_fifo_message *next;

    for (; m; m = next) {
        next = m->next;
        lii_fifo_message_release(q, m);
    }
}

static void forget_locked(li_local_fifo *q, uint64_t now_ms)
{
    lii_fifo_seen *s;

    while ((s = q->seen) != NULL && s->until_ms <= now_ms) {
        if (lii_table_get(&q->seen_by_id, s->id, s->len) == s)
            lii_table_remove(&q->seen_by_id, s->id, s->len);
        q->seen = s->next;
        lii_free(q->allocator, s);
    }
    if (!q->seen)
        q->last_seen = &q->seen;
}

void lii_fifo_release(li_local_fifo *q)
{
    if (atomic_fetch_sub(&q->refs, 1) > 1)
        return;
    release_all(q, q->first);
    forget_locked(q, UINT64_MAX);
    lii_table_fini(&q->seen_by_id);
    pthread_mutex_destroy(&q->lock);
    lii_free(q->allocator, q);
}

/* ---- sending */

static li_slice duplicate_of(const lii_fifo_message *m)
{
    return lii_slice(m->bytes + m->group_len, m->duplicate_len);
}

static li_slice group_of(const lii_fifo_message *m)
{
    return lii_slice(m->bytes, m->group_len);
}

static int is_known_locked(const li_local_fifo *q, li_slice duplicate, uint64_t now_ms)
{
    const lii_fifo_seen *s = lii_table_get(&q->seen_by_id, duplicate.ptr, duplicate.len);

    return s && now_ms < s->until_ms;
}

li_status lii_fifo_remember_locked(li_local_fifo *q, const lii_fifo_message *m)
{
    lii_fifo_seen *s;

    if (m->duplicate_len == 0)
        return LI_OK;
    s = lii_table_reserve(&q->seen_by_id, 1) == LI_OK ? lii_calloc(q->allocator, 1, sizeof *s + m->duplicate_len) : NULL;
    if (!s)
        return LI_E_NOMEM;
    s->until_ms = m->sent_ms + REMEMBERED_MS;
    s->len = m->duplicate_len;
    memcpy(s->id, duplicate_of(m).ptr, s->len);
    lii_table_remove(&q->seen_by_id, s->id, s->len);     /* the table must not keep the key of an older entry */
    lii_table_put(&q->seen_by_id, s->id, s->len, s, NULL);
    *q->last_seen = s;
    q->last_seen = &s->next;
    return LI_OK;
}

/* A send that fails leaves no deduplication id behind, so that its retry is accepted. */
static li_status commit_locked(li_local_fifo *q, const lii_fifo_message *m)
{
    lii_fifo_seen **link = q->last_seen;
    li_status status = lii_fifo_remember_locked(q, m);

    if (status == LI_OK)
        status = lii_fifo_store_move(NULL, q, m);
    if (status != LI_OK && *link) {
        lii_table_remove(&q->seen_by_id, (*link)->id, (*link)->len);
        lii_free(q->allocator, *link);
        *link = NULL;
        q->last_seen = link;
    }
    return status;
}

static int fits_locked(const li_local_fifo *q, const lii_fifo_message *m)
{
    return q->n < q->max_messages && q->bytes + m->size <= (uint64_t)atomic_load_explicit(q->max_bytes, memory_order_relaxed);
}

void lii_fifo_append_locked(li_local_fifo *q, lii_fifo_message *m)
{
    lii_fifo_reader *r;

    m->next = NULL;
    m->sequence = ++q->sequence;
    *q->last = m;
    q->last = &m->next;
    q->n++;
    q->bytes += m->size;
    for (r = q->readers; r; r = r->next)
        r->host->post_event(r->host->host, LI_SOURCE_READY, NULL, 0);
}

static char *keep(li_slice *out, li_slice text, char *at)
{
    if (text.len > 0)
        memcpy(at, text.ptr, text.len);
    *out = lii_slice(at, text.len);
    return at + text.len;
}

static void keep_attributes(lii_fifo_message *m, const li_local_fifo_message *given, size_t at)
{
    char *text;
    size_t i;

    m->attributes = (li_record_attribute *)(void *)(m->bytes + at);
    m->n_attributes = given->n_attributes;
    text = (char *)(m->attributes + m->n_attributes);
    for (i = 0; i < m->n_attributes; i++) {
        text = keep(&m->attributes[i].name, lii_measured(given->attributes[i].name), text);
        text = keep(&m->attributes[i].type, lii_measured(given->attributes[i].type), text);
        text = keep(&m->attributes[i].value, lii_measured(given->attributes[i].value), text);
    }
}

lii_fifo_message *lii_fifo_message_new(const li_local_fifo *q, const li_local_fifo_message *given)
{
    li_slice group = given->group, duplicate = given->duplicate, body = given->body;
    size_t at = (group.len + duplicate.len + body.len + 7) / 8 * 8, size = at + given->n_attributes * sizeof(li_record_attribute), i;
    lii_fifo_message *m;

    for (i = 0; i < given->n_attributes; i++)
        size += lii_measured(given->attributes[i].name).len + lii_measured(given->attributes[i].type).len + lii_measured(given->attributes[i].value).len;
    m = lii_calloc(q->allocator, 1, sizeof *m + size);
    if (!m)
        return NULL;
    keep_attributes(m, given, at);
    atomic_init(&m->refs, 1);
    lii_engine_new_id(q->engine, &m->id);
    m->sent_ms = li_engine_now_ms(q->engine);
    m->hidden_until_ms = m->sent_ms + q->delay_ms;
    m->group = lii_crc32(group.ptr, group.len);
    m->group_len = (uint32_t)group.len;
    m->duplicate_len = (uint32_t)duplicate.len;
    m->body_len = body.len;
    m->size = size;
    memcpy(m->bytes, group.ptr, group.len);
    if (duplicate.len > 0)
        memcpy(m->bytes + group.len, duplicate.ptr, duplicate.len);
    if (body.len > 0)
        memcpy(m->bytes + group.len + duplicate.len, body.ptr, body.len);
    return m;
}

li_status li_local_fifo_send(li_local_fifo *q, const char *group, size_t group_len, const char *duplicate, size_t duplicate_len,
                             const char *body, size_t body_len)
{
    li_local_fifo_message message;

    memset(&message, 0, sizeof message);
    message.size = sizeof message;
    message.group = lii_slice(group, group_len);
    message.duplicate = lii_slice(duplicate, duplicate_len);
    message.body = lii_slice(body, body_len);
    return li_local_fifo_put(q, &message, NULL);
}

li_status li_local_fifo_put(li_local_fifo *q, const li_local_fifo_message *message, li_id *id)
{
    li_local_fifo_message given;
    li_status status;
    lii_fifo_message *m;
    uint64_t now_ms;
    int is_duplicate;
    li_slice d;

    memset(&given, 0, sizeof given);
    status = q && message ? lii_options_read(&given, sizeof given, message, "li_local_fifo_message", NULL) : LI_E_INVALID;
    if (status != LI_OK)
        return status;
    given.group = lii_measured(given.group);
    given.body = lii_measured(given.body);
    d = given.duplicate = lii_measured(given.duplicate);
    if (given.group.len == 0 || given.group.len > LII_FIFO_TEXT_MOST || d.len > LII_FIFO_TEXT_MOST || given.n_attributes > LII_FIFO_ATTRIBUTES_MOST)
        return LI_E_VALIDATION;
    if (given.body.len > BODY_MOST)
        return LI_E_TOO_LARGE;
    m = lii_fifo_message_new(q, &given);
    if (!m)
        return LI_E_NOMEM;
    if (id)
        *id = m->id;
    now_ms = m->sent_ms;
    pthread_mutex_lock(&q->lock);
    forget_locked(q, now_ms);
    is_duplicate = d.len > 0 && is_known_locked(q, d, now_ms);
    if (!is_duplicate)
        status = fits_locked(q, m) ? commit_locked(q, m) : LI_E_FULL;
    if (!is_duplicate && status == LI_OK)
        lii_fifo_append_locked(q, m);
    else
        lii_fifo_message_release(q, m);
    pthread_mutex_unlock(&q->lock);
    return status;
}

uint64_t li_local_fifo_count(li_local_fifo *q)
{
    uint64_t n;

    pthread_mutex_lock(&q->lock);
    n = q->n;
    pthread_mutex_unlock(&q->lock);
    return n;
}

uint64_t li_local_fifo_get_delay_ms(const li_local_fifo *q)
{
    return q->delay_ms;
}

uint64_t li_local_fifo_get_visibility_timeout_ms(const li_local_fifo *q)
{
    return q->visibility_ms;
}

li_status li_local_fifo_peek(li_local_fifo *q, size_t index, li_local_fifo_message *message)
{
    li_local_fifo_message found;
    const lii_fifo_message *m;

    pthread_mutex_lock(&q->lock);
    for (m = q->first; m && index > 0; index--)
        m = m->next;
    if (m) {
        memset(&found, 0, sizeof found);
        found.size = sizeof found;
        found.id = m->id;
        found.group = lii_slice(m->bytes, m->group_len);
        found.body = lii_slice(m->bytes + m->group_len + m->duplicate_len, m->body_len);
        found.sent_ms = m->sent_ms;
        found.receive_count = m->received;
        found.duplicate = duplicate_of(m);
        found.attributes = m->attributes;
        found.n_attributes = m->n_attributes;
        found.is_out = m->is_out && m->hidden_until_ms > li_engine_now_ms(q->engine);
    }
    pthread_mutex_unlock(&q->lock);
    return m ? lii_options_write(message, &found, sizeof found) : LI_E_NOT_FOUND;
}

/* ---- receiving */

static void unlink_locked(li_local_fifo *q, lii_fifo_message *m)
{
    lii_fifo_message **link = &q->first;

    while (*link != m)
        link = &(*link)->next;
    *link = m->next;
    if (q->last == &m->next)
        q->last = link;
    q->n--;
    q->bytes -= m->size;
}

/* Those whose time is over are in again. */
static void come_back_locked(li_local_fifo *q, uint64_t now_ms)
{
    lii_fifo_message **link = &q->out, *m;

    while ((m = *link) != NULL) {
        if (m->is_out && m->hidden_until_ms > now_ms) {
            link = &m->next_out;
            continue;
        }
        m->is_out = 0;
        *link = m->next_out;
    }
}

static int is_blocked(const li_local_fifo *q, const lii_fifo_message *m)
{
    const lii_fifo_message *out;

    for (out = q->out; out; out = out->next_out)
        if (out->group == m->group && lii_slice_equal(group_of(out), group_of(m)))
            return 1;
    return 0;
}

/* It was sent a moment ago, and its queue has a delay. */
static int is_delayed(const lii_fifo_message *m, uint64_t now_ms)
{
    return m->received == 0 && m->hidden_until_ms > now_ms;
}

static void take(const li_local_fifo *q, lii_fifo_message *m, uint64_t now_ms)
{
    m->received++;
    m->first_ms = m->first_ms ? m->first_ms : now_ms;
    lii_engine_new_id(q->engine, &m->receipt);
    atomic_fetch_add(&m->refs, 1);
}

/* Move a message that was received too often to the dead-letter queue, or delete it if there is none. When the dead-letter queue is
 * full, the message stays and is received again. A dead-letter queue is older than its source, so the two locks have an order. */
static int redrive_locked(li_local_fifo *q, lii_fifo_message *m)
{
    int is_moved;

    if (!q->dead) {
        lii_fifo_store_move(q, NULL, m);
        unlink_locked(q, m);
        lii_fifo_message_release(q, m);
        return 1;
    }
    pthread_mutex_lock(&q->dead->lock);
    is_moved = fits_locked(q->dead, m) && lii_fifo_store_move(q, q->dead, m) == LI_OK;
    if (is_moved) {
        unlink_locked(q, m);
        memset(&m->receipt, 0, sizeof m->receipt);
        m->received = 0;
        lii_fifo_append_locked(q->dead, m);
    }
    pthread_mutex_unlock(&q->dead->lock);
    return is_moved;
}

/* They are marked when all are chosen: messages of one group may go together. */
size_t lii_fifo_receive(li_local_fifo *q, size_t max, lii_fifo_message **messages)
{
    uint64_t now_ms = li_engine_now_ms(q->engine);
    lii_fifo_message *m, *next;
    size_t n = 0, i;

    pthread_mutex_lock(&q->lock);
    come_back_locked(q, now_ms);
    for (m = q->first; m && n < max && !is_delayed(m, now_ms); m = next) {       /* those behind it are as late */
        next = m->next;
        if (is_blocked(q, m))
            continue;
        if (q->max_receive_count && m->received >= q->max_receive_count && redrive_locked(q, m))
            continue;
        take(q, m, now_ms);
        messages[n++] = m;
    }
    for (i = 0; i < n; i++) {
        messages[i]->is_out = 1;
        messages[i]->hidden_until_ms = now_ms + q->visibility_ms;
        messages[i]->next_out = q->out;
        q->out = messages[i];
    }
    pthread_mutex_unlock(&q->lock);
    return n;
}

void lii_fifo_settle(li_local_fifo *q, lii_fifo_message *m, const li_id *receipt, int is_done, uint64_t delay_ms)
{
    lii_fifo_reader *r;

    pthread_mutex_lock(&q->lock);
    if (memcmp(&m->receipt, receipt, sizeof *receipt) == 0) {
        m->hidden_until_ms = is_done ? 0 : li_engine_now_ms(q->engine) + delay_ms;
        come_back_locked(q, li_engine_now_ms(q->engine));
        if (is_done) {
            lii_fifo_store_move(q, NULL, m);         /* if this fails, the message is delivered again after a restart */
            unlink_locked(q, m);
            memset(&m->receipt, 0, sizeof m->receipt);
            lii_fifo_message_release(q, m);
        }
        for (r = q->readers; r; r = r->next)          /* the others of its group may go on */
            r->host->post_event(r->host->host, LI_SOURCE_READY, NULL, 0);
        forget_locked(q, li_engine_now_ms(q->engine));
    }
    pthread_mutex_unlock(&q->lock);
}

uint64_t lii_fifo_next_visible_ms(li_local_fifo *q, uint64_t since_ms)
{
    uint64_t next_ms = UINT64_MAX;
    const lii_fifo_message *m;

    pthread_mutex_lock(&q->lock);
    for (m = q->out; m; m = m->next_out)
        if (m->hidden_until_ms > since_ms && m->hidden_until_ms < next_ms)
            next_ms = m->hidden_until_ms;
    for (m = q->delay_ms > 0 ? q->first : NULL; m && !is_delayed(m, since_ms); m = m->next)
        ;
    if (m && m->hidden_until_ms < next_ms)
        next_ms = m->hidden_until_ms;
    pthread_mutex_unlock(&q->lock);
    return next_ms;
}

/* ---- the engine's queues: in the registry of streams */

li_status li_local_fifo_options_init(li_local_fifo_options *options, size_t size)
{
    static const li_local_fifo_options defaults = LI_LOCAL_FIFO_OPTIONS_INIT;

    return lii_options_init(options, size, &defaults, sizeof defaults);
}

static int is_name(li_slice name)
{
    size_t i;

    for (i = 0; i + 5 < name.len; i++)
        if (!((name.ptr[i] >= 'a' && name.ptr[i] <= 'z') || (name.ptr[i] >= 'A' && name.ptr[i] <= 'Z') ||
              (name.ptr[i] >= '0' && name.ptr[i] <= '9') || name.ptr[i] == '_' || name.ptr[i] == '-'))
            return 0;
    return name.len > 5 && name.len <= 85 && memcmp(name.ptr + name.len - 5, ".fifo", 5) == 0;
}

li_status li_local_fifo_new(li_engine *engine, const li_local_fifo_options *options, li_local_fifo **queue, li_error *err)
{
    li_local_fifo_options o = LI_LOCAL_FIFO_OPTIONS_INIT;
    li_status status = engine ? lii_options_read(&o, sizeof o, options, "li_local_fifo_options", err) : lii_is_null(err, "engine");
    li_local_fifo *q, *dead = NULL;

    if (status != LI_OK)
        return status;
    o.name = lii_measured(o.name);
    o.dead_letter_queue = lii_measured(o.dead_letter_queue);
    if (!is_name(o.name) || o.visibility_timeout_ms == 0 || o.max_messages == 0 || o.delay_ms > DELAY_MOST_MS)
        return lii_fail(err, LI_E_VALIDATION, LI_DETAIL_NONE, o.name.ptr, o.name.len,
                        "a FIFO queue has a name of [a-zA-Z0-9_-] that ends in .fifo, not \"%.*s\", hides messages, and delays them by 15 minutes at most",
                        LII_TEXT(o.name));
    if (o.dead_letter_queue.len > 0 && li_local_fifo_get(engine, o.dead_letter_queue.ptr, o.dead_letter_queue.len, &dead) != LI_OK)
        return lii_fail(err, LI_E_NOT_FOUND, LI_DETAIL_NONE, o.dead_letter_queue.ptr, o.dead_letter_queue.len,
                        "there is no local FIFO queue %.*s", LII_TEXT(o.dead_letter_queue));
    q = lii_calloc(lii_engine_allocator(engine), 1, sizeof *q);
    if (!q)
        return lii_no_memory(err, "a local queue");
    pthread_mutex_init(&q->lock, NULL);
    atomic_init(&q->refs, 1);
    q->allocator = lii_engine_allocator(engine);
    q->engine = engine;
    q->dead = dead;
    q->visibility_ms = o.visibility_timeout_ms;
    q->delay_ms = o.delay_ms;
    q->max_messages = o.max_messages;
    q->max_bytes = lii_engine_setting(engine, "limits.local_queue_bytes");
    q->max_receive_count = o.max_receive_count;
    q->last = &q->first;
    q->last_seen = &q->seen;
    lii_table_init(&q->seen_by_id, q->allocator);
    memcpy(q->name, o.name.ptr, o.name.len);
    return lii_locals_add_queue(q, queue, err);
}
