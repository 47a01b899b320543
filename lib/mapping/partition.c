/* partition.c - lanes appear, begin at their place, and give records. */
#include "mapping/poller.h"

#include "base/crc.h"

/* ---- what was fetched */

static void taken_free(lii_poller *p, lii_taken *t)
{
    size_t i;

    for (i = 0; p->registry.len > 0 && i < t->fetch.n; i++)
        lii_schema_end(p, &t->records[i]);
    p->mapping->ops.release(p->mapping->source.self, &t->fetch);
    if (t->n_scratch && !p->scratch) {
        p->n_scratch = t->n_scratch;
        p->scratch = t->fetch.items;
    } else if (t->n_scratch) {
        lii_free(p->allocator, t->fetch.items);
    }
    lii_free(p->allocator, t);
}

static void let_go(lii_poller *p, lii_taken *t)
{
    if (--t->refs == 0)
        taken_free(p, t);
}

void lii_records_release(lii_poller *p, lii_plan_record *records)
{
    lii_plan_record *next;

    for (; records; records = next) {
        next = records->next;
        let_go(p, ((lii_polled_record *)(void *)records)->taken);
    }
}

/* ---- lanes */

static int is_known(const lii_poller *p, li_slice id, lii_partition **partition)
{
    size_t i;

    for (i = 0; i < p->posted.n_partitions; i++)
        if (lii_slice_equal(p->posted.partitions[i]->lane.id, id)) {
            *partition = p->posted.partitions[i];
            return 1;
        }
    return 0;
}

static lii_partition *partition_new(lii_poller *p, const li_source_lane *like)
{
    lii_partition *partition = lii_calloc(p->allocator, 1, sizeof *partition + p->options.n_slots * (sizeof partition->batches[0] + sizeof partition->plan.slots[0]));
    uint32_t i;

    if (!partition)
        return NULL;
    partition->poller = p;
    partition->plan.slots = (lii_plan_slot *)(void *)(partition->batches + p->options.n_slots);
    partition->lane = *like;
    if (like->id.len > 0)
        memcpy(partition->id, like->id.ptr, like->id.len);
    partition->lane.id.ptr = partition->id;
    for (i = 0; i < p->options.n_slots; i++) {
        partition->batches[i].partition = partition;
        partition->batches[i].slot = i;
        lii_buf_init(&partition->batches[i].text, p->allocator);
        lii_buf_init(&partition->batches[i].state, p->allocator);
    }
    lii_buf_init(&partition->state, p->allocator);
    return partition;
}

void lii_partition_end(lii_partition *partition)
{
    lii_poller *p = partition->poller;
    lii_plan_record *left;
    size_t i;

    pthread_mutex_lock(&p->mapping->registry->lock);
    for (i = 0; p->posted.partitions[i] != partition; i++)
        ;
    p->posted.partitions[i] = p->posted.partitions[--p->posted.n_partitions];
    pthread_mutex_unlock(&p->mapping->registry->lock);
    left = lii_plan_remove(&p->plan, &partition->plan);
    lii_done_keep(partition, left);
    lii_records_release(p, left);
    for (i = 0; i < p->options.n_slots; i++)
        lii_batch_drop(&partition->batches[i]);
    lii_buf_fini(&partition->state);
    lii_free(p->allocator, partition);
}

/* A new lane. One that ended in a life before is asked once more behind its last record: another stream may have the name now, as a local one has
 * whose program was started again. Where nobody knows what was its last, it is there for its children alone. */
static li_status add(lii_poller *p, const li_source_lane *like)
{
    char checkpoint[LII_POSITION_MOST];
    li_status status;
    lii_partition *partition;
    size_t len;
    int found;

    if (like->id.len > LII_LANE_MOST)
        return LI_E_TOO_LARGE;
    status = lii_checkpoint_read(p, like->id, checkpoint, &len, &found, NULL);
    partition = status == LI_OK ? partition_new(p, like) : NULL;
    if (!partition)
        return status == LI_OK ? LI_E_NOMEM : status;
    partition->is_late = p->has_begun || p->is_listed;
    partition->plan.is_finished = found == LII_CHECKPOINT_ENDED && len == 0;
    pthread_mutex_lock(&p->mapping->registry->lock);
    p->posted.partitions[p->posted.n_partitions++] = partition;
    pthread_mutex_unlock(&p->mapping->registry->lock);
    lii_plan_add(&p->plan, &partition->plan, li_engine_now_ms(p->engine));
    return LI_OK;
}

static li_status reserve(lii_poller *p, size_t n)
{
    lii_partition **partitions = lii_alloc(p->allocator, (p->posted.n_partitions + n) * sizeof(lii_partition *)), **old = p->posted.partitions;

    if (!partitions)
        return LI_E_NOMEM;
    if (old)
        memcpy(partitions, old, p->posted.n_partitions * sizeof(lii_partition *));
    pthread_mutex_lock(&p->mapping->registry->lock);
    p->posted.partitions = partitions;
    pthread_mutex_unlock(&p->mapping->registry->lock);
    lii_free(p->allocator, old);
    return LI_OK;
}

/* Parents that are not listed any more are finished, or trimmed. */
static void link_parents(const lii_poller *p, lii_partition *partition, const li_source_lane *like)
{
    lii_partition *parent;
    size_t i;

    for (i = 0; i < 2; i++)
        if (like->parents[i].len > 0 && is_known(p, like->parents[i], &parent) && parent != partition)
            partition->plan.parents[i] = &parent->plan;
}

/* Finished lanes that the source has forgotten are forgotten here. */
static void forget_partitions(lii_poller *p)
{
    size_t i;

    for (i = p->posted.n_partitions; i-- > 0;)
        if (!p->posted.partitions[i]->is_listed && p->posted.partitions[i]->plan.is_finished && lii_plan_is_over(&p->posted.partitions[i]->plan))
            lii_partition_end(p->posted.partitions[i]);
}

/* It was taken away, and given back while a batch of it still runs: it begins anew when that has ended. */
static int is_leaving(const lii_plan_partition *partition)
{
    return !partition->is_finished && (partition->state == LII_PARTITION_STOPPED || partition->lost_ms != UINT64_MAX);
}

static li_status take_list(lii_poller *p, li_source_lane *list, size_t n)
{
    li_status status = reserve(p, n);
    size_t i;
    lii_partition *partition;

    for (i = 0; i < n; i++) {
        list[i].id = lii_measured(list[i].id);
        list[i].parents[0] = lii_measured(list[i].parents[0]);
        list[i].parents[1] = lii_measured(list[i].parents[1]);
    }
    for (i = 0; i < p->posted.n_partitions; i++)
        p->posted.partitions[i]->is_listed = 0;
    for (i = 0; status == LI_OK && i < n; i++)
        if (!is_known(p, list[i].id, &partition))
            status = add(p, &list[i]);
    for (i = 0; i < n; i++)
        if (is_known(p, list[i].id, &partition)) {
            partition->is_listed = is_leaving(&partition->plan) ? LII_LISTED_AGAIN : 1;
            if (partition->plan.state == LII_PARTITION_NEW)
                link_parents(p, partition, &list[i]);
        }
    if (status == LI_OK)
        forget_partitions(p);
    return status;
}

/* Whether the mapping has begun is known by now: one in whose place it came has ended. */
static li_status begin(lii_poller *p)
{
    char none[LII_POSITION_MOST];
    size_t len;
    li_status status = lii_checkpoint_read(p, lii_slice(NULL, 0), none, &len, &p->has_begun, NULL);

    p->plan.options.needs_positions &= !p->has_begun;
    return status;
}

li_status lii_partitions_list(lii_poller *p)
{
    const li_mapping *m = p->mapping;
    li_source_lane *list = NULL;
    size_t n = 0, room = 0;
    li_status status = p->is_listed ? LI_OK : begin(p);

    if (status != LI_OK)
        return status;
    while ((status = m->ops.lanes(m->source.self, list, room, &n)) == LI_OK && n > room) {
        lii_free(p->allocator, list);
        room = n;
        list = n <= LII_PARTITIONS_MOST ? lii_calloc(p->allocator, n, sizeof *list) : NULL;
        if (!list)
            return n > LII_PARTITIONS_MOST ? LI_E_FULL : LI_E_NOMEM;
    }
    if (status == LI_OK)
        status = take_list(p, list, n);
    lii_free(p->allocator, list);
    p->is_listed |= status == LI_OK;
    p->has_partitions = status != LI_OK;
    return status;
}

/* ---- its place: the one that was saved, or where the mapping begins, or for a lane that came later its first record (ESM-106, 274) */

li_status lii_partition_start(lii_partition *partition)
{
    lii_poller *p = partition->poller;
    li_source_position from = p->from;
    char checkpoint[LII_POSITION_MOST];
    li_status status;
    int found;

    status = lii_checkpoint_read(p, partition->lane.id, checkpoint, &from.stored.len, &found, partition);
    if (status != LI_OK)
        return status;
    if (partition->plan.last) {
        from.kind = LI_POSITION_STORED;
        from.stored = lii_checkpoint_of(partition->plan.last);
    } else if (found != LII_CHECKPOINT_NONE) {
        from.kind = LI_POSITION_STORED;
        from.stored.ptr = checkpoint;
    } else if (partition->is_late && !(p->mapping->ops.caps & LI_SOURCE_OWN_POSITION)) {
        from.kind = LI_POSITION_TRIM_HORIZON;
    }
    return p->mapping->ops.start(p->mapping->source.self, &partition->lane, &from);
}

/* ---- records */

static void count(li_mapping *m, size_t n, size_t n_filtered)
{
    pthread_mutex_lock(&m->registry->lock);
    m->info.polled += n;
    m->info.filtered += n_filtered;
    pthread_mutex_unlock(&m->registry->lock);
    lii_poller_count(m->poller, "PolledEventCount", n);
    lii_poller_count(m->poller, "FilteredOutEventCount", n_filtered);
}

/* The low bits of a CRC are alike for keys that are: they are mixed before ways are dealt by them. */
static uint32_t key_of(li_slice group)
{
    return group.len > 0 ? (lii_crc32(group.ptr, group.len) * 2654435761u) >> 16 : 0;
}

/* The records of a fetch, and behind them a place: where the lane ends, or where it goes on when no record says so. */
static li_status fill_records(lii_poller *p, const li_source_lane *partition, lii_taken *t)
{
    li_mapping *m = p->mapping;
    size_t i, n_filtered = 0, n = t->fetch.n;
    li_status status = LI_OK;
    int32_t wanted;

    for (i = 0; status == LI_OK && i < n; i++) {
        lii_polled_record *r = &t->records[i];

        r->item = &t->fetch.items[i];
        r->plan.until_ms = p->max_age_ms ? r->item->arrival_ms + p->max_age_ms + 1
                           : p->options.is_queue && (m->ops.caps & LI_SOURCE_LEASED) ? r->item->lease_until_ms : UINT64_MAX;
        r->plan.size = m->ops.encoded_size(m->source.self, r->item);
        if (p->options.tumbling_ms)
            r->plan.tumbling_ms = r->item->arrival_ms - r->item->arrival_ms % p->options.tumbling_ms;
        r->plan.key = p->options.n_slots > 1 ? key_of(r->item->group) : 0;
        status = p->registry.len > 0 ? lii_schema_read(p, r, &wanted) : lii_mapping_wants(m, r->item, &wanted);
        r->plan.is_finished = (p->done && lii_done_has(p, partition->id, r->item->sequence)) || !wanted;
        if (status == LI_OK && !wanted && p->options.is_queue)
            m->ops.settle(m->source.self, partition, &r->item, 1, LI_SETTLE_DONE, 0);
        n_filtered += !wanted;
    }
    if (status != LI_OK && (p->registry.len == 0 || i == 1))
        return status;
    if (status != LI_OK)
        n = i - 1;                     /* those before one that nobody can decode yet do not wait for it */
    count(m, n, n_filtered);
    if (status == LI_OK && (t->fetch.is_end || t->fetch.position.len > 0)) {
        t->records[n].plan.is_finished = 1;
        t->records[n].plan.is_end = t->fetch.is_end != 0;
        n++;
    }
    for (i = 0; i < n; i++) {
        t->records[i].taken = t;
        t->records[i].plan.next = i + 1 < n ? &t->records[i + 1].plan : NULL;
    }
    t->refs = n;
    return status;
}

/* A source may leave it to us to measure its texts. */
static void measure(li_fetch *fetch)
{
    size_t i;

    for (i = 0; i < fetch->n; i++) {
        li_item *item = &fetch->items[i];

        item->sequence = lii_measured(item->sequence);
        item->group = lii_measured(item->group);
        item->identifier = lii_measured(item->identifier);
        item->trace = lii_measured(item->trace);
    }
    fetch->position = lii_measured(fetch->position);
}

/* What the source gave stands in the poller's scratch. A fetch that filled it keeps it; the items of others move to where they stay. */
static lii_taken *taken_new(lii_poller *p, const li_fetch *fetch)
{
    size_t records = (fetch->n + 1) * sizeof(lii_polled_record);
    int has_filled = fetch->n > p->n_scratch / 2;
    lii_taken *t = lii_alloc(p->allocator, sizeof *t + records + (has_filled ? 0 : fetch->n * sizeof(li_item)));

    if (!t)
        return NULL;
    memset(t->records, 0, records);
    t->fetch = *fetch;
    t->refs = 0;
    t->n_scratch = has_filled ? p->n_scratch : 0;
    if (has_filled)
        p->scratch = NULL;
    else
        t->fetch.items = memcpy((char *)t->records + records, fetch->items, fetch->n * sizeof(li_item));
    return t;
}

/* A source may know when a lane that has nothing now will have more. */
static void look_again(lii_partition *partition)
{
    const li_mapping *m = partition->poller->mapping;

    if (partition->plan.ready_ms == UINT64_MAX && m->ops.next_ready_ms)
        partition->plan.ready_ms = m->ops.next_ready_ms(m->source.self, &partition->lane);
}

static void give_back(lii_partition *partition, const li_fetch *fetch)
{
    const li_mapping *m = partition->poller->mapping;
    size_t i;

    for (i = 0; i < fetch->n; i++) {
        const li_item *item = &fetch->items[i];

        m->ops.settle(m->source.self, &partition->lane, &item, 1, LI_SETTLE_RETRY, 0);
    }
}

li_status lii_partition_fetch(lii_partition *partition, size_t max, size_t wanted, uint64_t now_ms)
{
    lii_poller *p = partition->poller;
    li_mapping *m = p->mapping;
    li_status status;
    li_fetch fetch;
    lii_taken *t;

    if (!p->scratch || max > p->n_scratch) {
        li_item *scratch = lii_realloc(p->allocator, p->scratch, max * sizeof *scratch);

        if (!scratch)
            return LI_E_NOMEM;
        p->scratch = scratch;
        p->n_scratch = max;
    }
    if (partition->is_astray && (status = lii_partition_start(partition)) != LI_OK)
        return status;
    partition->is_astray = 0;
    memset(&fetch, 0, sizeof fetch);
    fetch.size = sizeof fetch;
    fetch.items = p->scratch;
    fetch.max = max;
    fetch.wanted = wanted;
    if (p->options.is_queue && lii_function_timeout(m->engine, m->name, &fetch.hold_ms) == LI_OK)
        fetch.hold_ms += m->info.window_ms;
    status = m->ops.fetch(m->source.self, &partition->lane, 0, &fetch);
    partition->is_astray = status == LI_E_NOMEM;
    if (status != LI_OK)
        return status;
    measure(&fetch);
    partition->plan.seen_ms = fetch.seen_ms;
    t = taken_new(p, &fetch);
    status = t ? fill_records(p, &partition->lane, t) : LI_E_NOMEM;
    if (t && t->refs > 0) {
        if (p->options.is_queue && !p->options.is_ordered && m->info.window_ms > 0)
            lii_partition_extend(partition, t, now_ms);
        lii_plan_fetched(&p->plan, &partition->plan, &t->records[0].plan, max > 0 && fetch.n < max, now_ms);
        look_again(partition);
        partition->is_astray = status != LI_OK;
        return status;
    }
    if (p->options.is_queue && fetch.n > 0)            /* it has no place to begin again at: it gets them back */
        give_back(partition, &fetch);
    if (t)
        taken_free(p, t);
    else
        m->ops.release(m->source.self, &fetch);
    partition->is_astray = status != LI_OK;
    if (status == LI_OK) {
        lii_plan_fetched(&p->plan, &partition->plan, NULL, max > 0, now_ms);
        look_again(partition);
    }
    return status;
}
