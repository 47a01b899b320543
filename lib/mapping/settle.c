/* settle.c - what a queue is told of the messages of a batch (ESM-52, 77, 82, 92). */
#include "mapping/poller.h"
#include "mapping/slot.h"

enum { EXTENDED_MS = 30000 };

static void changed(void *user, li_status status, size_t n_done)
{
    (void)user, (void)status, (void)n_done;
}

/* What is not done comes again, and is no error (ESM-77). */
static void change(const li_mapping *m, const li_source_lane *partition, const li_item *const *items, size_t n, int32_t kind, uint64_t delay_ms)
{
    li_source_change c;

    if (!m->ops.change) {
        if (kind == LI_SETTLE_EXTEND && m->ops.extend)
            m->ops.extend(m->source.self, items, n, delay_ms);
        else if (kind != LI_SETTLE_EXTEND)
            m->ops.settle(m->source.self, partition, items, n, kind, delay_ms);
        return;
    }
    memset(&c, 0, sizeof c);
    c.size = sizeof c;
    c.lane = partition;
    c.items = items;
    c.n = n;
    c.kind = kind;
    c.delay_ms = delay_ms;
    c.done = changed;
    m->ops.change(m->source.self, &c);
}

/* What waits for its batch to close is hidden until then, and for as long as the function may run, and half a minute (ESM-82, 90). */
void lii_partition_extend(const lii_partition *partition, lii_taken *t, uint64_t now_ms)
{
    const li_mapping *m = partition->poller->mapping;
    uint64_t timeout_ms = 0, for_ms;
    size_t i;

    if (!m->ops.change && !m->ops.extend)
        return;                        /* it hides them for long enough by itself: li_fetch.hold_ms */
    lii_function_timeout(m->engine, m->name, &timeout_ms);
    for_ms = m->info.window_ms + timeout_ms + EXTENDED_MS;
    for (i = 0; i < t->fetch.n; i++) {
        const li_item *item = &t->fetch.items[i];

        if (t->records[i].plan.is_finished || t->records[i].plan.until_ms >= now_ms + for_ms)
            continue;
        change(m, &partition->lane, &item, 1, LI_SETTLE_EXTEND, for_ms);
        t->records[i].plan.until_ms = now_ms + for_ms;
    }
}

/* What waits for its batch is the queue's again at once when nobody reads it any more (ESM-24). */
void lii_partition_give_back(const lii_partition *partition)
{
    const lii_plan_record *r;
    uint32_t i;

    for (i = 0; i < partition->plan.n_slots; i++) {
        lii_plan_slot *slot = &partition->plan.slots[i];

        if (slot->state != LII_SLOT_IDLE)
            continue;
        for (r = slot->first; r; r = r->behind)
            change(partition->poller->mapping, &partition->lane, &((const lii_polled_record *)(const void *)r)->item, 1, LI_SETTLE_RETRY, 0);
        slot->first = NULL;
    }
}

/* A batch that may run for longer than its messages are hidden keeps them for as long as it may, and half a minute (ESM-82). */
void lii_batch_extend(const lii_batch *batch, uint64_t now_ms)
{
    const li_mapping *m = batch->partition->poller->mapping;
    lii_plan_record *r = batch->partition->plan.slots[batch->slot].first;
    uint64_t timeout_ms = 0;
    size_t i;

    if ((!m->ops.change && !m->ops.extend) || lii_function_timeout(m->engine, m->name, &timeout_ms) != LI_OK ||
        r->until_ms == UINT64_MAX || r->until_ms >= now_ms + timeout_ms)
        return;
    change(m, &batch->partition->lane, batch->items, batch->n, LI_SETTLE_EXTEND, timeout_ms + EXTENDED_MS);
    for (i = 0; i < batch->n; i++, r = r->behind)
        r->until_ms = now_ms + timeout_ms + EXTENDED_MS;
}

/* How the i-th message of the batch is settled; 0: its lease ends by itself. One too large for any event is dropped, unless its queue has a redrive
 * for it (ESM-52). */
static int32_t fate(const lii_batch *batch, size_t i)
{
    const unsigned char *failed = (const unsigned char *)(const void *)(batch->items + batch->n);

    if (batch->is_too_large && batch->n == 1 && !(batch->partition->poller->mapping->ops.caps & LI_SOURCE_LEASED))
        return LI_SETTLE_DROP;
    if (batch->function_error == LI_FUNCTION_ERROR_NONE && batch->status_code != 0 && (batch->n_done == batch->n || !failed[i]))
        return LI_SETTLE_DONE;
    return (batch->partition->poller->mapping->ops.caps & LI_SOURCE_LEASED) ? 0 : LI_SETTLE_RETRY;
}

/* What becomes of a queue's messages: those that succeeded are deleted, those that failed come back when their time is over, and what
 * was fetched with them and not tried goes back at once (ESM-92, 93). */
void lii_batch_settle(const lii_batch *batch)
{
    uint32_t *failures = &batch->partition->failures;
    const li_mapping *m = batch->partition->poller->mapping;
    const lii_plan_record *r = batch->partition->plan.slots[batch->slot].first;
    size_t i, to;
    int32_t kind;

    *failures = batch->n_done < batch->n ? *failures + 1 : 0;
    for (i = 0; i < batch->n; i = to) {
        kind = fate(batch, i);
        for (to = i; to < batch->n && fate(batch, to) == kind; to++)
            r = r->behind;
        if (kind != 0)
            change(m, &batch->partition->lane, batch->items + i, to - i, kind, kind == LI_SETTLE_RETRY ? lii_plan_backoff_ms(*failures) : 0);
    }
    for (; batch->n_done < batch->n && r; r = r->behind) {
        const li_item *item = ((const lii_polled_record *)(const void *)r)->item;

        change(m, &batch->partition->lane, &item, 1, LI_SETTLE_RETRY, 0);
    }
}
