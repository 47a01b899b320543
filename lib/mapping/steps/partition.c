/* partition.c - keeps the poller's partitions in step with the list of its source, and starts each of them at the right
 * position. The turn in poller.c calls it. */
#include "mapping/poller.h"

static lii_partition *find(const lii_poller *p, li_slice id)
{
    if (id.len <= LII_PARTITION_ID_MOST)
        return lii_table_get(&p->partitions, id.ptr, id.len);
    return NULL;
}

static void partition_free(lii_partition *partition)
{
    lii_polled_batch *batch, *next;

    for (batch = partition->batches; batch; batch = next) {
        next = batch->next;
        lii_batch_free(batch);
    }
    lii_buf_fini(&partition->state);
    lii_free(partition->poller->allocator, partition);
}

void lii_partitions_remove(lii_poller *p, int is_all)
{
    lii_plan_partition *each, *next;

    for (each = p->plan.first; each; each = each->next) {
        if (is_all)
            each->is_removed = 1;
        if (each->is_removed)
            lii_plan_tasks_drop(&p->plan, each, 1);
    }
    lii_finished_release(p);
    for (each = lii_plan_remove(&p->plan); each; each = next) {
        lii_partition *partition = lii_partition_of(each);

        next = each->next;
        pthread_mutex_lock(&p->mapping->registry->lock);
        lii_table_remove(&p->partitions, partition->id, partition->lane.id.len);
        pthread_mutex_unlock(&p->mapping->registry->lock);
        if (partition->is_revoked) /* just now, so the plan has not heard of it */
            lii_partition_stop(partition);
        lii_done_keep(partition);
        lii_settle_forget(partition);
        lii_records_release(p, each->first);
        partition_free(partition);
    }
}

/* A shard that ended in a previous run is read once more from its last record, because another stream may have its name
 * now. If its last record is unknown, it is only kept for its children. */
static li_status add(lii_poller *p, const li_source_lane *lane)
{
    lii_checkpoint checkpoint;
    li_status status = lii_checkpoint_read(p->mapping, lane->id, &checkpoint, NULL);
    lii_partition *partition;
    uint32_t i;

    if (status != LI_OK)
        return status;
    partition = lii_zalloc(p->allocator, sizeof *partition);
    if (!partition)
        return LI_E_NOMEM;
    partition->poller = p;
    partition->lane = *lane;
    if (lane->id.len > 0)
        memcpy(partition->id, lane->id.ptr, lane->id.len);
    partition->lane.id.ptr = partition->id;
    partition->is_late = p->has_begun || p->is_listed;
    partition->plan.is_finished = checkpoint.is_end && checkpoint.len == 0;
    if (checkpoint.is_found)
        lii_figures_note_position(partition, lii_piece(checkpoint.position, checkpoint.len));
    lii_buf_init(&partition->state, p->allocator);
    for (i = 0; status == LI_OK && i < p->options.n_slots; i++) {
        partition->plan.slots[i] = lii_batch_new(partition);
        if (!partition->plan.slots[i])
            status = LI_E_NOMEM;
    }
    pthread_mutex_lock(&p->mapping->registry->lock);
    if (status == LI_OK)
        status = lii_table_put(&p->partitions, partition->id, lane->id.len, partition, NULL);
    pthread_mutex_unlock(&p->mapping->registry->lock);
    if (status == LI_OK)
        lii_plan_add(&p->plan, &partition->plan, lii_engine_steady_ms(p->engine));
    else
        partition_free(partition);
    return status;
}

/* A partition that was revoked and reassigned while a batch still runs begins anew when that batch has ended. Parents
 * that are not listed are finished or trimmed. */
static void mark_listed(lii_partition *partition, const li_source_lane *lane)
{
    lii_plan_partition *own = &partition->plan;
    size_t i;

    if (!own->is_finished && (own->state == LII_PARTITION_STOPPED || own->lost_ms != UINT64_MAX))
        partition->is_listed = LII_LISTED_AGAIN;
    else
        partition->is_listed = 1;
    for (i = 0; i < 2 && own->state == LII_PARTITION_NEW; i++) {
        li_slice id = lii_measured(lane->parents[i]);
        lii_partition *parent = id.len > 0 ? find(partition->poller, id) : NULL;

        if (parent && parent != partition)
            own->parents[i] = &parent->plan;
    }
}

/* Finished partitions are forgotten when the source no longer lists them. */
static li_status take_list(lii_poller *p, li_source_lane *list, size_t n)
{
    li_status status = LI_OK;
    lii_plan_partition *each;
    lii_partition *partition;
    size_t i;

    for (each = p->plan.first; each; each = each->next)
        lii_partition_of(each)->is_listed = 0;
    for (i = 0; i < n; i++) {
        list[i].id = lii_measured(list[i].id);
        if (status == LI_OK && !find(p, list[i].id))
            status = add(p, &list[i]);
    }
    for (i = 0; i < n; i++) {
        partition = find(p, list[i].id);
        if (partition)
            mark_listed(partition, &list[i]);
    }
    if (status != LI_OK)
        return status;
    for (each = p->plan.first; each; each = each->next)
        each->is_removed = !lii_partition_of(each)->is_listed && each->is_finished && lii_plan_is_over(each);
    lii_partitions_remove(p, 0);
    return LI_OK;
}

/* A source without traits has exactly one partition, and is never called without room for it. */
static li_status list_queue(lii_poller *p)
{
    li_source_lane lane = { .size = sizeof lane };
    size_t n = 0;
    li_status status = p->mapping->ops.lanes(p->mapping->source.self, &lane, 1, &n);

    lii_source_note(p->mapping, LII_METHOD_LANES, status);
    if (status != LI_OK)
        return status;
    if (n != 1)
        return LI_E_NOTSUP;
    return take_list(p, &lane, 1);
}

static li_status list_all(lii_poller *p)
{
    const li_mapping *m = p->mapping;
    li_source_lane *list = NULL;
    size_t n = 0;
    size_t room = 0;
    lii_checkpoint begun;
    li_status status;

    if (!p->is_listed) { /* by now the mapping that this one replaced has saved its last checkpoint */
        status = lii_checkpoint_read(m, lii_slice(NULL, 0), &begun, NULL);
        if (status != LI_OK)
            return status;
        p->has_begun = begun.is_found;
        if (p->has_begun)
            p->plan.options.needs_positions = 0;
    }
    for (;;) {
        lii_outage_begin_call(&p->mapping->outage, LII_METHOD_LANES);
        status = lii_source_note(p->mapping, LII_METHOD_LANES, m->ops.lanes(m->source.self, list, room, &n));
        lii_outage_end_call(&p->mapping->outage, LII_METHOD_LANES);
        if (status != LI_OK || n <= room)
            break;
        lii_free(p->allocator, list);
        if (n > LII_PARTITIONS_MOST)
            return LI_E_FULL;
        room = n;
        list = lii_calloc(p->allocator, n, sizeof *list);
        if (!list)
            return LI_E_NOMEM;
    }
    if (status == LI_OK)
        status = take_list(p, list, n);
    lii_free(p->allocator, list);
    return status;
}

li_status lii_partitions_list(lii_poller *p)
{
    li_status status;

    if (p->mapping->ops.traits)
        status = list_all(p);
    else
        status = list_queue(p);
    if (status == LI_OK)
        p->is_listed = 1;
    p->has_partitions = status != LI_OK;
    return status;
}

/* A partition starts after the last record that it holds, or at its checkpoint, or where the mapping begins. One that
 * appeared later starts at its first record (ESM-106, 274). */
li_status lii_partition_start(lii_partition *partition)
{
    const li_mapping *m = partition->poller->mapping;
    li_source_position from = partition->poller->from;
    lii_checkpoint checkpoint;
    li_status status = lii_checkpoint_read(m, partition->lane.id, &checkpoint, partition);

    if (status != LI_OK)
        return status;
    if (partition->plan.last || checkpoint.is_found) {
        from.kind = LI_POSITION_STORED;
        if (partition->plan.last)
            from.stored = lii_checkpoint_of(partition->plan.last);
        else
            from.stored = lii_piece(checkpoint.position, checkpoint.len);
    } else if (partition->is_late && !(m->ops.caps & LI_SOURCE_OWN_POSITION)) {
        from.kind = LI_POSITION_TRIM_HORIZON;
    }
    lii_outage_begin_call(&partition->poller->mapping->outage, LII_METHOD_START);
    status = m->ops.start(m->source.self, &partition->lane, &from);
    lii_outage_end_call(&partition->poller->mapping->outage, LII_METHOD_START);
    return lii_source_note(partition->poller->mapping, LII_METHOD_START, status);
}

void lii_partition_stop(const lii_partition *partition)
{
    const li_mapping *m = partition->poller->mapping;

    if (m->ops.stop)
        m->ops.stop(m->source.self, &partition->lane);
}
