/* fetch.c - fetches records from a partition, filters them and hands them to the plan. The turn in poller.c calls it
 * for each FETCH action. The records of a fetch share one block of memory, which is released to the source when the
 * last of them is finished. */
#include "mapping/poller.h"

#include "base/crc.h"
#include "base/invariant.h"

enum { POLL_MS = 1000, DELETED_AT_ONCE = 64 };

/* ---- memory */

static lii_fetched *fetched_new(const lii_poller *p, size_t capacity)
{
    size_t each = sizeof(li_item) + sizeof(lii_polled_record) + p->mode->task_size;
    lii_fetched *f = lii_alloc(p->allocator, sizeof *f + capacity * each + sizeof f->records[0]);

    if (!f)
        return NULL;
    f->capacity = capacity;
    f->records = (lii_polled_record *)(void *)(f->items + capacity);
    f->tasks = p->mode->task_size > 0 ? (lii_task *)(void *)(f->records + capacity + 1) : NULL;
    return f;
}

/* The poller keeps the largest block for the next fetch. */
static void recycle(lii_poller *p, lii_fetched *f)
{
    lii_fetched *other = p->spare;

    if (other && other->capacity >= f->capacity) {
        lii_free(p->allocator, f);
        return;
    }
    p->spare = f;
    lii_free(p->allocator, other);
}

/* An unsettled message must stay readable, and may be in any fetch. Nothing is fetched meanwhile, so few are retained. */
static void release(lii_poller *p, lii_fetched *f)
{
    size_t i;

    if (p->unsettled.len > 0) {
        f->next = p->retained;
        p->retained = f;
        return;
    }
    for (i = 0; p->registry.len > 0 && i < f->fetch.n; i++)
        lii_schema_end(p, &f->records[i]);
    if (f->tasks)
        p->mode->free_tasks(p, f);
    p->mapping->ops.release(p->mapping->source.self, &f->fetch);
    recycle(p, f);
}

void lii_retained_release(lii_poller *p)
{
    lii_fetched *f;

    LII_ASSERT(p->unsettled.len == 0);
    while ((f = p->retained) != NULL) {
        p->retained = f->next;
        release(p, f);
    }
}

void lii_fetched_release(lii_poller *p, lii_fetched *f)
{
    if (--f->refs == 0)
        release(p, f);
}

void lii_records_release(lii_poller *p, lii_plan_record *records)
{
    while (records) {
        lii_fetched *f = lii_record_of(records)->fetched;

        records = records->next;
        lii_fetched_release(p, f);
    }
}

void lii_finished_release(lii_poller *p)
{
    lii_records_release(p, p->plan.finished);
    p->plan.finished = NULL;
}

/* Records may be held for long, so a few of them move out of a large block. A source without traits may rely on their
 * addresses. */
static lii_fetched *shrink(lii_poller *p, lii_fetched *f)
{
    size_t n = f->fetch.n;
    int may_move = p->mapping->ops.traits || p->mapping->is_local;
    lii_fetched *small;

    if (!may_move || n > f->capacity / 2)
        return f;
    small = fetched_new(p, n);
    if (!small)
        return f;
    small->fetch = f->fetch;
    small->fetch.items = memcpy(small->items, f->items, n * sizeof f->items[0]);
    recycle(p, f);
    return small;
}

/* ---- records */

/* Similar keys have similar low bits in their CRC, so the bits are mixed before they choose a slot. */
static uint32_t key_of(li_slice group)
{
    if (group.len > 0)
        return (lii_crc32(group.ptr, group.len) * 2654435761u) >> 16;
    return 0;
}

static li_status filter(lii_poller *p, const li_item *item, int32_t *is_wanted)
{
    const li_mapping *m = p->mapping;
    li_slice data[2] = { { NULL, 0 }, { NULL, 0 } };
    li_writer metadata = { lii_write_to_buf, &p->view };
    li_status status;

    lii_buf_clear(&p->view);
    status = m->ops.view(m->source.self, item, &metadata, data);
    lii_source_note(p->mapping, LII_METHOD_VIEW, status);
    if (status != LI_OK)
        return status;
    return m->filtering.passes(m->filter, p->view.data, p->view.len, data, is_wanted);
}

static li_status read_record(const lii_partition *partition, lii_polled_record *r, li_item *item, int32_t *is_wanted)
{
    lii_poller *p = partition->poller;
    const li_mapping *m = p->mapping;
    li_status status;

    if (item->sequence.len == LI_Z || item->group.len == LI_Z || item->identifier.len == LI_Z ||
        item->trace.len == LI_Z) {
        item->sequence = lii_measured(item->sequence);
        item->group = lii_measured(item->group);
        item->identifier = lii_measured(item->identifier);
        item->trace = lii_measured(item->trace);
    }
    if (!p->options.is_queue && !(m->ops.caps & LI_SOURCE_DATES))
        item->arrival_ms = lii_engine_date_of(m->engine, item->arrival_ms);
    r->item = item;
    r->plan.size = m->ops.encoded_size(m->source.self, item);
    if (p->options.is_queue && ((m->ops.caps & LI_SOURCE_LEASED) || !m->ops.traits))
        r->plan.until_ms = item->lease_until_ms;
    else if (m->options.max_age_ms)
        r->plan.until_ms = lii_engine_steady_of(m->engine, item->arrival_ms) + m->options.max_age_ms + 1;
    else
        r->plan.until_ms = UINT64_MAX;
    if (p->options.tumbling_ms)
        r->plan.tumbling_ms = item->arrival_ms - item->arrival_ms % p->options.tumbling_ms;
    if (p->options.n_slots > 1)
        r->plan.key = key_of(item->group);
    *is_wanted = 1;
    if (p->registry.len > 0)
        status = lii_schema_read(p, r, is_wanted);
    else if (m->filter)
        status = filter(p, item, is_wanted);
    else
        status = LI_OK;
    r->plan.is_finished = (p->done && lii_done_has(p, partition->lane.id, item->sequence)) || !*is_wanted;
    return status;
}

/* A message that is filtered out is deleted at once (ESM-227). */
static void delete_filtered(const lii_partition *queue, const lii_fetched *f, size_t n)
{
    const li_item *items[DELETED_AT_ONCE];
    size_t i;
    size_t k = 0;

    for (i = 0; i < n; i++) {
        if (f->records[i].plan.is_finished)
            items[k++] = &f->items[i];
        if (k == DELETED_AT_ONCE || (k > 0 && i + 1 == n)) {
            lii_settle(queue, items, k, LI_SETTLE_DONE, 0);
            k = 0;
        }
    }
}

static void count(const lii_poller *p, size_t n, size_t n_filtered)
{
    li_mapping *m = p->mapping;

    pthread_mutex_lock(&m->registry->lock);
    m->info.polled += n;
    m->info.filtered += n_filtered;
    if (!m->locked.why && !m->locked.is_ended)
        m->locked.trouble = LI_OK;
    pthread_mutex_unlock(&m->registry->lock);
    lii_poller_count(p, "PolledEventCount", n);
    lii_poller_count(p, "FilteredOutEventCount", n_filtered);
    if (n_filtered > 0)
        lii_harness_note(m->engine, "%s does not get %zu %s of %s, which its filter does not match", m->name,
                         n_filtered, n_filtered == 1 ? "record" : "records", m->info.source_arn);
}

/* Makes a list of f->refs records. After an error it has those before the record that could not be read, and a queue
 * gets the others back. A last record without an item marks the end of the partition, or a position that no item
 * tells. */
static li_status read_records(const lii_partition *partition, lii_fetched *f)
{
    const lii_poller *p = partition->poller;
    size_t i, n;
    size_t n_filtered = 0;
    li_status status = LI_OK;
    int32_t is_wanted;

    memset(f->records, 0, (f->fetch.n + 1) * sizeof f->records[0]);
    if (f->tasks)
        memset(f->tasks, 0, f->fetch.n * p->mode->task_size);
    for (n = 0; n < f->fetch.n; n++) {
        status = read_record(partition, &f->records[n], &f->items[n], &is_wanted);
        if (status != LI_OK)
            break;
        if (!is_wanted)
            n_filtered++;
        if (f->tasks)
            p->mode->init_task(p, f, n);
    }
    for (i = n; p->options.is_queue && i < f->fetch.n; i++) {
        const li_item *item = &f->items[i];

        lii_settle(partition, &item, 1, LI_SETTLE_RETRY, 0);
    }
    if (n_filtered > 0 && p->options.is_queue)
        delete_filtered(partition, f, n);
    if (n > 0)
        count(p, n, n_filtered);
    f->fetch.position = lii_measured(f->fetch.position);
    if (status == LI_OK && !p->options.is_scaled && (f->fetch.is_end || f->fetch.position.len > 0)) {
        f->records[n].plan.is_finished = 1;
        f->records[n++].plan.is_end = f->fetch.is_end != 0;
    }
    for (i = 0; i < n; i++) {
        f->records[i].fetched = f;
        f->records[i].plan.next = i + 1 < n ? &f->records[i + 1].plan : NULL;
    }
    f->refs = n;
    return status;
}

/* ---- fetching */

/* When a partition that has nothing now is fetched again, unless its source posts LI_SOURCE_READY before. */
static uint64_t next_ready_ms(const lii_partition *partition, uint64_t now_ms)
{
    const li_mapping *m = partition->poller->mapping;
    uint64_t ready_ms;

    if (!m->ops.next_ready_ms)
        return m->ops.traits ? UINT64_MAX : now_ms + POLL_MS;
    ready_ms = m->ops.next_ready_ms(m->source.self, &partition->lane);
    if (ready_ms > now_ms || m->ops.traits)
        return ready_ms;
    return now_ms + 1;
}

/* A source without traits gets cleared items, so it may leave members unset. */
static li_status call_source(lii_partition *partition, size_t max, size_t wanted, lii_fetched **out)
{
    lii_poller *p = partition->poller;
    const li_mapping *m = p->mapping;
    lii_fetched *f = p->spare;
    li_status status;

    if (!f || f->capacity < max)
        f = fetched_new(p, max);
    if (!f)
        return LI_E_NOMEM;
    if (f == p->spare)
        p->spare = NULL;
    if (!m->ops.traits && !m->is_local)
        memset(f->items, 0, max * sizeof f->items[0]);
    f->fetch = (li_fetch){ .size = sizeof f->fetch, .items = f->items, .max = max, .wanted = wanted };
    f->fetch.n_retried = partition->plan.tasks.n_retried;
    if (p->options.is_queue)
        f->fetch.hold_ms = p->mode->hold_ms(p);
    lii_outage_begin_call(&p->mapping->outage, LII_METHOD_FETCH);
    status = m->ops.fetch(m->source.self, &partition->lane, 0, &f->fetch);
    lii_outage_end_call(&p->mapping->outage, LII_METHOD_FETCH);
    partition->is_astray = status == LI_E_NOMEM;
    lii_source_note(p->mapping, LII_METHOD_FETCH, status);
    if (status != LI_OK) {
        recycle(p, f);
        return status;
    }
    if (f->fetch.n > 0 || f->fetch.position.len > 0)
        f = shrink(p, f);
    *out = f;
    return LI_OK;
}

/* ---- queues in poll mode, where a receive hides the messages and counts towards the dead-letter queue */

/* Whether the queue can tell that a message is ready without receiving it. */
static int can_peek(const lii_poller *p)
{
    return p->mapping->is_local && !lii_engine_is_shared(p->engine);
}

/* A virtual clock must stop exactly when a batch is due. If only the messages can tell that, they are received first. */
static int must_receive_ahead(const lii_poller *p)
{
    int is_known = can_peek(p) && !p->mapping->filter && p->options.window_ms == 0 && p->options.gather_ms == 0;

    return !is_known && li_clock_is_virtual(li_engine_get_clock(p->engine));
}

/* A fetch of no messages lets a local queue move those that have used up their receives to its dead-letter queue. */
static li_status put_off(lii_partition *queue, uint64_t now_ms)
{
    lii_poller *p = queue->poller;
    uint64_t ready_ms = now_ms;
    lii_fetched *f;
    li_status status;

    if (can_peek(p)) {
        status = call_source(queue, 0, 0, &f);
        if (status != LI_OK)
            return status;
        release(p, f);
        ready_ms = p->mapping->ops.next_ready_ms(p->mapping->source.self, &queue->lane);
    }
    queue->is_put_off = ready_ms <= lii_engine_steady_ms(p->engine);
    queue->plan.ready_ms = queue->is_put_off ? UINT64_MAX : ready_ms;
    if (queue->is_put_off)
        p->has_put_off = 1;
    return LI_OK;
}

void lii_partitions_resume(lii_poller *p)
{
    lii_plan_partition *each;

    for (each = p->has_put_off ? p->plan.first : NULL; each; each = each->next) {
        if (lii_partition_of(each)->is_put_off)
            each->ready_ms = 0;
        lii_partition_of(each)->is_put_off = 0;
    }
    p->has_put_off = 0;
}

/* ---- the action */

static void hold_fetched(const lii_partition *queue, lii_fetched *f, uint64_t now_ms)
{
    const lii_poller *p = queue->poller;

    if (lii_hold_applies(p)) {
        lii_hold_fetched(queue, f, now_ms);
        return;
    }
    for (size_t i = 0; p->options.is_fifo && p->options.window_ms > 0 && i < f->refs; i++)
        lii_settle_extend(queue, &f->records[i].plan, p->options.window_ms + p->timeout_ms, now_ms);
}

li_status lii_partition_fetch(lii_partition *partition, size_t max, size_t wanted, uint64_t now_ms)
{
    lii_poller *p = partition->poller;
    li_status status = LI_OK;
    lii_fetched *f = NULL;
    int is_all;

    if (p->unsettled.len > 0) /* later messages would overtake those that could not be returned */
        return p->settle_status;
    /* A fetch of no messages needs no caller. Even a shutdown makes it, and would then wait for one. */
    if (max > 0 && p->plan.lacks_caller && p->options.is_queue && !must_receive_ahead(p))
        return put_off(partition, now_ms);
    if (p->pulled && p->options.is_queue && wanted > p->options.batch_size)
        wanted = p->options.batch_size; /* there is one caller */
    if (partition->is_astray && !p->options.is_scaled)
        status = lii_partition_start(partition);
    if (status == LI_OK)
        status = call_source(partition, max, wanted, &f);
    if (status != LI_OK)
        return status;
    if (p->mapping->ops.traits)
        is_all = f->fetch.n < max;
    else
        is_all = f->fetch.n == 0;
    partition->plan.seen_ms = f->fetch.seen_ms;
    status = read_records(partition, f);
    partition->is_astray = status != LI_OK;
    if (f->refs > 0) {
        hold_fetched(partition, f, now_ms);
        lii_figures_note_fetch(partition, now_ms);
    }
    if (status == LI_OK || f->refs > 0) {
        lii_plan_record *first = f->refs > 0 ? &f->records[0].plan : NULL;
        lii_plan_fetched(&p->plan, &partition->plan, first, is_all, now_ms);
    }
    if (f->refs == 0)
        release(p, f);
    if (status == LI_OK && is_all)
        partition->plan.ready_ms = next_ready_ms(partition, now_ms);
    return status;
}
