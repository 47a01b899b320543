/* settle.c - what a queue is told of the messages of a batch (ESM-52, 77, 82, 92). */
#include "mapping/poller.h"
#include "mapping/ways.h"

enum { EXTENDED_MS = 30000 };

static void changed(void *user, li_status status, size_t n_done)
{
    (void)user, (void)status, (void)n_done;
}

/* What is not done comes again, and is no error (ESM-77). */
static void change(const li_mapping *m, const li_source_lane *lane, const li_item *const *items, size_t n, int32_t kind, uint64_t delay_ms)
{
    li_source_change c;

    if (!m->ops.change) {
        if (kind == LI_SETTLE_EXTEND && m->ops.extend)
            m->ops.extend(m->source.self, items, n, delay_ms);
        else if (kind != LI_SETTLE_EXTEND)
            m->ops.settle(m->source.self, lane, items, n, kind, delay_ms);
        return;
    }
    memset(&c, 0, sizeof c);
    c.size = sizeof c;
    c.lane = lane;
    c.items = items;
    c.n = n;
    c.kind = kind;
    c.delay_ms = delay_ms;
    c.done = changed;
    m->ops.change(m->source.self, &c);
}

/* What waits for its batch to close is hidden until then, and for as long as the function may run, and half a minute (ESM-82, 90). */
void lii_lane_extend(const lii_polled_lane *lane, lii_taken *t, uint64_t now_ms)
{
    const li_mapping *m = lane->poller->mapping;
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
        change(m, &lane->lane, &item, 1, LI_SETTLE_EXTEND, for_ms);
        t->records[i].plan.until_ms = now_ms + for_ms;
    }
}

/* What waits for its batch is the queue's again at once when nobody reads it any more (ESM-24). */
void lii_lane_give_back(const lii_polled_lane *lane)
{
    const lii_plan_record *r;
    uint32_t i;

    for (i = 0; i < lane->plan.n_ways; i++) {
        lii_plan_way *way = &lane->plan.ways[i];

        if (way->state != LII_WAY_IDLE)
            continue;
        for (r = way->first; r; r = r->behind)
            change(lane->poller->mapping, &lane->lane, &((const lii_lane_record *)(const void *)r)->item, 1, LI_SETTLE_RETRY, 0);
        way->first = NULL;
    }
}

/* A batch that may run for longer than its messages are hidden keeps them for as long as it may, and half a minute (ESM-82). */
void lii_run_extend(const lii_run *run, uint64_t now_ms)
{
    const li_mapping *m = run->lane->poller->mapping;
    lii_plan_record *r = run->lane->plan.ways[run->way].first;
    uint64_t timeout_ms = 0;
    size_t i;

    if ((!m->ops.change && !m->ops.extend) || lii_function_timeout(m->engine, m->name, &timeout_ms) != LI_OK ||
        r->until_ms == UINT64_MAX || r->until_ms >= now_ms + timeout_ms)
        return;
    change(m, &run->lane->lane, run->items, run->n, LI_SETTLE_EXTEND, timeout_ms + EXTENDED_MS);
    for (i = 0; i < run->n; i++, r = r->behind)
        r->until_ms = now_ms + timeout_ms + EXTENDED_MS;
}

/* How the i-th message of the batch is settled; 0: its lease ends by itself. One too large for any event is dropped, unless its queue has a redrive
 * for it (ESM-52). */
static int32_t fate(const lii_run *run, size_t i)
{
    const unsigned char *failed = (const unsigned char *)(const void *)(run->items + run->n);

    if (run->is_too_large && run->n == 1 && !(run->lane->poller->mapping->ops.caps & LI_SOURCE_LEASED))
        return LI_SETTLE_DROP;
    if (run->function_error == LI_FUNCTION_ERROR_NONE && run->status_code != 0 && (run->n_done == run->n || !failed[i]))
        return LI_SETTLE_DONE;
    return (run->lane->poller->mapping->ops.caps & LI_SOURCE_LEASED) ? 0 : LI_SETTLE_RETRY;
}

/* What becomes of a queue's messages: those that succeeded are deleted, those that failed come back when their time is over, and what
 * was fetched with them and not tried goes back at once (ESM-92, 93). */
void lii_run_settle(const lii_run *run)
{
    uint32_t *failures = &run->lane->failures;
    const li_mapping *m = run->lane->poller->mapping;
    const lii_plan_record *r = run->lane->plan.ways[run->way].first;
    size_t i, to;
    int32_t kind;

    *failures = run->n_done < run->n ? *failures + 1 : 0;
    for (i = 0; i < run->n; i = to) {
        kind = fate(run, i);
        for (to = i; to < run->n && fate(run, to) == kind; to++)
            r = r->behind;
        if (kind != 0)
            change(m, &run->lane->lane, run->items + i, to - i, kind, kind == LI_SETTLE_RETRY ? lii_plan_backoff_ms(*failures) : 0);
    }
    for (; run->n_done < run->n && r; r = r->behind) {
        const li_item *item = ((const lii_lane_record *)(const void *)r)->item;

        change(m, &run->lane->lane, &item, 1, LI_SETTLE_RETRY, 0);
    }
}
