/* gather.c - records are fetched and wait together for their batch to close. */
#include "base/format/event_sqs.h"
#include "mapping/local/local_queue.h"
#include "mapping/mapping.h"

enum { MORE_MOST = 54 };               /* records that a local queue gives at once, beside LII_FETCH_MAX */

void lii_mapping_let_go(li_mapping *m, lii_fetched *f)
{
    if (--f->refs > 0)
        return;
    m->ops.release(m->source.self, &f->fetch);
    lii_free(m->registry->allocator, f);
}

/* Give back what is gathered: it has not been sent (ESM-24). */
void lii_gather_end(li_mapping *m, int give_back)
{
    size_t i;

    for (i = 0; i < m->gather.n; i++) {
        if (give_back)
            m->ops.settle(m->source.self, &m->lane, &m->gather.items[i], 1, LI_SETTLE_RETRY, 0);
        lii_mapping_let_go(m, m->gather.fetches[i]);
    }
    lii_free(m->registry->allocator, m->gather.items);
    lii_free(m->registry->allocator, m->gather.fetches);
    if (m->gather.event.data)
        lii_buf_fini(&m->gather.event);
    memset(&m->gather, 0, sizeof m->gather);
}

static li_status gather_reserve(li_mapping *m, size_t more)
{
    const li_allocator *allocator = m->registry->allocator;
    size_t cap = m->gather.cap ? m->gather.cap : 16;
    lii_fetched **fetches;
    const li_item **items;

    while (cap < m->gather.n + more)
        cap *= 2;
    if (cap == m->gather.cap)
        return LI_OK;
    items = lii_realloc(allocator, m->gather.items, cap * sizeof(const li_item *));
    if (!items)
        return LI_E_NOMEM;
    m->gather.items = items;
    fetches = lii_realloc(allocator, m->gather.fetches, cap * sizeof(lii_fetched *));
    if (!fetches)
        return LI_E_NOMEM;
    m->gather.fetches = fetches;
    m->gather.cap = cap;
    return LI_OK;
}

/* 0: the record opens the next batch. */
static int count_item(li_mapping *m, const li_item *item)
{
    if (!lii_cut_add(&m->gather.cut, m->ops.encoded_size(m->source.self, item)))
        return 0;
    if (item->lease_until_ms < m->gather.lease_until_ms)
        m->gather.lease_until_ms = item->lease_until_ms;
    if (m->gather.trace.len == 0 && item->trace.len > 0)
        m->gather.trace = item->trace;
    return 1;
}

/* Count anew which of the gathered records are of the first batch. */
void lii_gather_cut(li_mapping *m)
{
    int64_t limit = LII_BATCH_BYTES;
    size_t i;

    li_config_get(m->engine, "limits.sync_request_bytes", &limit);
    lii_cut_begin(&m->gather.cut, m->info.batch_size, limit < LII_BATCH_BYTES ? (size_t)limit : LII_BATCH_BYTES);
    m->gather.lease_until_ms = UINT64_MAX;
    m->gather.trace = lii_piece(NULL, 0);
    for (i = 0; i < m->gather.n && count_item(m, m->gather.items[i]); i++)
        ;
}

/* ---- the event of a local queue's records is written while they come: later they have left the processor's caches, and have to be read again */

static const char head[] = "{\"Records\":[";
enum { HEAD = sizeof head - 1 };

/* With room for what the batch may become, so that it is not copied when it grows. */
static li_status begin_event(const li_mapping *m, lii_buf *event, size_t record)
{
    size_t most = m->gather.cut.max_bytes / record + 1, n = lii_source_local_waiting(&m->source) + LII_FETCH_MAX;

    most = most < m->info.batch_size ? most : m->info.batch_size;
    lii_buf_init(event, m->registry->allocator);
    lii_buf_reserve(event, HEAD + (n < most ? n : most) * record);
    return lii_buf_add(event, head, HEAD);
}

static void write_item(li_mapping *m, const li_item *item)
{
    const lii_sqs_record *r = item->internal;
    lii_buf *event = &m->gather.event;

    if (!event->data && event->status == LI_OK)        /* after an error all are given back */
        begin_event(m, event, r->len + 1);
    lii_buf_add(event, r->json, r->len);
    lii_buf_add_byte(event, ',');
}

static li_status write_event(void *self, const char *data, size_t len)
{
    return lii_buf_add(self, data, len);
}

/* What is behind the batch in the event of all begins the next one. */
li_status lii_gather_take_event(li_mapping *m, lii_buf *event)
{
    size_t end = m->gather.cut.bytes - 1;      /* behind the comma of its last record */
    lii_buf *all = &m->gather.event, rest;
    li_writer out = { write_event, event };

    if (!m->is_local) {
        lii_buf_reserve(event, m->gather.cut.bytes);       /* or it is copied each time that it grows */
        return m->ops.encode(m->source.self, m->gather.items, m->gather.cut.n, &out);
    }
    lii_buf_init(&rest, m->registry->allocator);
    if (lii_buf_reserve(all, 1) == LI_OK && all->len > end && begin_event(m, &rest, m->gather.cut.bytes / m->gather.cut.n) == LI_OK)
        lii_buf_add(&rest, all->data + end, all->len - end);
    if (all->status != LI_OK || rest.status != LI_OK) {
        lii_buf_fini(&rest);
        all->status = LI_OK;
        return LI_E_NOMEM;
    }
    all->data[end - 1] = ']';
    all->data[end] = '}';
    all->len = end + 1;
    *event = *all;
    *all = rest;
    return LI_OK;
}

/* Records whose lease ran out while they waited belong to the source again: their receipts are of no use (ESM-79). */
void lii_gather_expire(li_mapping *m, uint64_t now_ms)
{
    char *event = m->gather.event.data;
    size_t i, n = 0, at = HEAD, to = HEAD, len = 0;

    if (m->gather.lease_until_ms > now_ms)
        return;
    for (i = 0; i < m->gather.n; i++, at += len) {
        len = event ? m->ops.encoded_size(m->source.self, m->gather.items[i]) : 0;
        if (m->gather.items[i]->lease_until_ms <= now_ms) {
            lii_mapping_let_go(m, m->gather.fetches[i]);
            continue;
        }
        if (event)
            memmove(event + to, event + at, len);
        to += len;
        m->gather.items[n] = m->gather.items[i];
        m->gather.fetches[n++] = m->gather.fetches[i];
    }
    if (n == m->gather.n)
        return;
    m->gather.n = n;
    m->gather.event.len = event ? to : 0;
    lii_gather_cut(m);
}

/* ---- */

static void gather_item(li_mapping *m, lii_fetched *f, const li_item *item, uint64_t now_ms)
{
    if (m->gather.n == 0) {
        m->gather.start_ms = now_ms;
        lii_gather_cut(m);
    }
    f->refs++;
    count_item(m, item);
    if (m->is_local)
        write_item(m, item);
    m->gather.items[m->gather.n] = item;
    m->gather.fetches[m->gather.n++] = f;
}

/* What no filter wants is done with (ESM-227); it counts for no batch and opens no window (ESM-55). */
static void drop(li_mapping *m, const li_item *const *items, size_t n)
{
    size_t done = lii_settle_done(m, items, n);

    lii_engine_measure(m->engine, "FilteredOutEventCount", m->info.function, m->info.uuid, n);
    lii_engine_measure(m->engine, "DeletedEventCount", m->info.function, m->info.uuid, done);
    pthread_mutex_lock(&m->registry->lock);
    m->info.filtered += n;
    m->info.deleted += done;
    pthread_mutex_unlock(&m->registry->lock);
}

/* Take over the items of a fetch. What cannot be looked at is given back. */
static li_status take_items(li_mapping *m, lii_fetched *f, uint64_t now_ms)
{
    const li_item *unwanted[LII_FETCH_MAX + MORE_MOST];
    li_status status = LI_OK;
    size_t i, n = 0;
    int32_t wanted;

    f->refs = 1;
    for (i = 0; i < f->fetch.n; i++) {
        const li_item *item = &f->items[i];

        if (status == LI_OK)
            status = lii_mapping_wants(m, item, &wanted);
        if (status != LI_OK)
            m->ops.settle(m->source.self, &m->lane, &item, 1, LI_SETTLE_RETRY, 0);
        else if (wanted)
            gather_item(m, f, item, now_ms);
        else
            unwanted[n++] = item;
    }
    if (n > 0)
        drop(m, unwanted, n);
    if (m->is_local)
        lii_source_local_written(&f->fetch);
    if (m->gather.event.status != LI_OK) {
        status = m->gather.event.status;
        lii_gather_end(m, 1);
    }
    lii_mapping_let_go(m, f);
    return status;
}

/* Without a window a batch that has begun waits for nobody. */
static size_t wanted(const li_mapping *m, size_t room)
{
    size_t lack = m->gather.n > 0 && m->info.window_ms == 0 ? 0 : m->info.batch_size - m->gather.n;

    return lack + (room - 1) * m->info.batch_size;
}

/* As many as SQS gives; a local queue gives more to a batch that has some. */
static size_t fetch_max(const li_mapping *m)
{
    size_t most = LII_FETCH_MAX, want = m->info.batch_size > m->gather.n ? m->info.batch_size - m->gather.n : 1;

    if (m->is_local)
        most += m->gather.n < MORE_MOST ? m->gather.n : MORE_MOST;
    return want < most ? want : most;
}

/* Fetch more records. *n_last is how many came. */
li_status lii_gather_fetch(li_mapping *m, uint64_t now_ms, size_t room, size_t *n_last)
{
    size_t max = fetch_max(m);
    lii_fetched *f = lii_zalloc(m->registry->allocator, sizeof *f + max * sizeof f->items[0]);
    li_status status = f ? gather_reserve(m, max) : LI_E_NOMEM;

    *n_last = 0;
    if (status == LI_OK) {
        f->fetch.size = sizeof f->fetch;
        f->fetch.items = f->items;
        f->fetch.max = max;
        f->fetch.wanted = wanted(m, room);
        f->fetch.hold_ms = m->gather.hold_ms;
        status = m->ops.fetch(m->source.self, &m->lane, 0, &f->fetch);
    }
    if (status != LI_OK || f->fetch.n == 0) {
        if (status == LI_OK)
            m->ops.release(m->source.self, &f->fetch);
        lii_free(m->registry->allocator, f);
        return status;
    }
    *n_last = f->fetch.n;
    pthread_mutex_lock(&m->registry->lock);
    m->info.polled += f->fetch.n;
    m->locked.trouble = LI_OK;
    pthread_mutex_unlock(&m->registry->lock);
    lii_engine_measure(m->engine, "PolledEventCount", m->info.function, m->info.uuid, f->fetch.n);
    return take_items(m, f, now_ms);
}
