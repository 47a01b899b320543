/* slot.c - the part of the plan that decides about the batches of one slot: when a batch is cut and invoked, and
 * whether it is retried, bisected or discarded after a failure (ESM-50..55, 170..178). plan.c and plan_queue.c ask for
 * actions, and the poller reports results. */
#include "mapping/plan/slot.h"

/* An undeliverable record closes the batch, and so does a record of another tumbling window. */
static void cut_add(const lii_plan *p, lii_plan_slot *slot, const lii_plan_record *r)
{
    if (r->until_ms != 0 && (p->options.tumbling_ms == 0 || r->tumbling_ms == slot->first->tumbling_ms))
        lii_cut_add(&slot->cut, r->size);
    else
        slot->cut.is_closed = 1;
}

void lii_slot_cut(const lii_plan *p, lii_plan_slot *slot)
{
    const lii_plan_record *r;

    lii_cut_begin(&slot->cut, p->options.batch_size, p->options.max_bytes);
    slot->cut.bytes = p->options.envelope;
    for (r = slot->first; r && !slot->cut.is_closed; r = r->behind)
        cut_add(p, slot, r);
}

void lii_slot_add(const lii_plan *p, lii_plan_slot *slot, lii_plan_record *r, uint64_t now_ms)
{
    r->behind = NULL;
    if (slot->first) {
        slot->last->behind = r;
    } else {
        slot->first = r;
        if (p->options.is_window_of_record)
            slot->since_ms = now_ms;
    }
    slot->last = r;
    slot->n++;
    if (slot->n_parts == 0)
        cut_add(p, slot, r);
}

/* The part that runs next; NULL if no batch has been cut yet. */
static lii_plan_part *part_of(lii_plan_slot *slot)
{
    if (slot->n_parts == 0)
        return NULL;
    return &slot->parts[slot->n_parts - 1];
}

/* ---- results */

/* Finishes the first n records, which belong to one part or to none. The rest of the part is a batch with attempts of
 * its own (ESM-175). */
static void finish(lii_plan *p, lii_plan_slot *slot, size_t n)
{
    lii_plan_part *part = part_of(slot);
    size_t i;

    LII_ASSERT(n <= slot->n);
    LII_ASSERT(!part || n <= part->n);
    for (i = 0; i < n; i++) {
        lii_plan_record *r = slot->first;

        slot->first = r->behind;
        r->is_finished = 1;
        if (p->options.is_scaled) {
            r->next = p->finished;
            p->finished = r;
        }
    }
    slot->n -= n;
    if (part) {
        slot->n_parted -= n;
        part->n -= (uint32_t)n;
        part->attempts = 0;
        if (part->n == 0)
            slot->n_parts--;
    } else {
        slot->n_parted = 0;
    }
    if (slot->n_parts == 0)
        lii_slot_cut(p, slot);
    lii_plan_update_passing(p, slot->partition);
}

static void finish_window(lii_plan *p, lii_plan_slot *slot)
{
    lii_tumble_ended(slot);
    finish(p, slot, 0);
}

static void bisect(lii_plan_slot *slot)
{
    lii_plan_part *rest = &slot->parts[slot->n_parts - 1];
    lii_plan_part *first = &slot->parts[slot->n_parts++];

    first->n = rest->n - rest->n / 2;
    rest->n /= 2;
    first->attempts = rest->attempts = 0;
}

static int is_stopped(const lii_plan_slot *slot)
{
    return slot->partition->state == LII_PARTITION_STOPPED;
}

static void make_idle(lii_plan *p, lii_plan_slot *slot)
{
    LII_ASSERT(slot->state != LII_BATCH_IDLE);
    LII_ASSERT(slot->partition->n_busy > 0);
    if (slot->state == LII_BATCH_RUNS)
        p->n_running--;
    slot->partition->n_busy--;
    slot->state = LII_BATCH_IDLE;
    if (p->options.is_scaled)
        lii_plan_queue_park(p, slot);
    if (LII_ASSERTIONS) {
        lii_slot_check(slot);
        lii_plan_check(p);
    }
}

static void take_result(lii_plan *p, lii_plan_slot *slot, size_t n_done, int is_error, uint64_t now_ms)
{
    lii_plan_part *part = &slot->parts[slot->n_parts - 1];

    slot->refusals = 0;
    slot->not_before_ms = 0;
    slot->since_ms = now_ms;
    part->attempts++;
    if (p->options.is_queue && n_done < part->n && slot->n_parts > 1 && !p->options.is_fifo) {
        finish(p, slot, part->n); /* the other half of a split batch still runs */
    } else if (p->options.is_queue && n_done < part->n) {
        slot->n_parts = 0;
        finish(p, slot, slot->n);
    } else if (n_done > 0 && part->n == 0) {
        finish_window(p, slot);
    } else if (n_done > 0) {
        finish(p, slot, n_done);
    } else if (is_error && p->options.is_bisecting && slot->is_mixed && part->n > 0) {
        part->attempts = 0; /* the records of each partition are retried separately */
    } else if (is_error && p->options.is_bisecting && part->n > 1 && slot->n_parts < LII_PARTS_MOST) {
        bisect(slot);
    } else {
        slot->not_before_ms = now_ms + lii_plan_backoff_ms(part->attempts);
    }
}

/* If the slot has no room for another part, the records join the next one, which has used no attempt either. */
void lii_plan_set_aside(lii_plan_slot *slot, size_t n)
{
    lii_plan_part *part = &slot->parts[slot->n_parts - 1];

    LII_ASSERT(n > 0 && n < part->n);
    part->n -= (uint32_t)n;
    if (slot->n_parts == LII_PARTS_MOST) {
        slot->parts[slot->n_parts - 2].n += (uint32_t)n;
        return;
    }
    slot->parts[slot->n_parts++] = *part;
    *part = (lii_plan_part){ .n = (uint32_t)n };
}

void lii_plan_finished_early(lii_plan *p, lii_plan_slot *slot, lii_plan_record *r)
{
    LII_ASSERT(slot->state == LII_BATCH_RUNS || slot->state == LII_BATCH_JOINS);
    LII_ASSERT(!p->options.is_queue);
    r->is_finished = 1;
    lii_plan_update_passing(p, slot->partition);
}

/* The checkpoint may have passed these records, so the slot must not keep them. */
static void drop_finished_early(lii_plan *p, lii_plan_slot *slot)
{
    size_t n = 0;

    for (const lii_plan_record *r = slot->first; r && r->is_finished; r = r->behind)
        n++;
    if (n > 0)
        finish(p, slot, n);
}

/* The result of a batch changes nothing once its partition has been stopped. */
void lii_plan_answered(lii_plan *p, lii_plan_slot *slot, size_t n_done, int is_error, uint64_t now_ms)
{
    LII_ASSERT(slot->state == LII_BATCH_RUNS || slot->state == LII_BATCH_JOINS);
    if (is_stopped(slot))
        drop_finished_early(p, slot);
    else
        take_result(p, slot, n_done, is_error, now_ms);
    make_idle(p, slot);
}

void lii_plan_refused(lii_plan *p, lii_plan_slot *slot, uint64_t now_ms)
{
    slot->is_unreported = slot->state == LII_BATCH_DISCARDS;
    slot->refusals++;
    slot->not_before_ms = now_ms + lii_plan_backoff_ms(slot->refusals);
    if (p->options.is_scaled)
        lii_scale_refused(p);
    make_idle(p, slot);
}

void lii_plan_withdrawn(lii_plan *p, lii_plan_slot *slot)
{
    make_idle(p, slot);
}

void lii_plan_postponed(lii_plan *p, lii_plan_slot *slot, uint64_t now_ms)
{
    enum { POSTPONED_MS = 200 };

    slot->not_before_ms = now_ms + POSTPONED_MS;
    if (p->options.is_scaled)
        lii_scale_refused(p);
    make_idle(p, slot);
}

void lii_plan_split(lii_plan *p, lii_plan_slot *slot)
{
    LII_ASSERT(slot->state == LII_BATCH_RUNS);
    bisect(slot);
    make_idle(p, slot);
}

void lii_plan_scatter(lii_plan *p, lii_plan_slot *slot)
{
    lii_plan_slot *gathering = slot->partition->slots[0];
    lii_plan_record *first = slot->first;
    lii_plan_record *last = first;
    size_t n = slot->n - slot->n / 2;
    size_t i;

    LII_ASSERT(slot->state == LII_BATCH_RUNS && slot->n_parts == 1 && slot->n_parted == slot->n);
    for (i = 1; i < n; i++)
        last = last->behind;
    slot->first = last->behind;
    slot->n -= n;
    slot->n_parted = slot->n;
    slot->parts[0].n = (uint32_t)slot->n;

    last->behind = gathering->first;
    if (!gathering->first)
        gathering->last = last;
    gathering->first = first;
    gathering->n += n;
    lii_slot_cut(p, gathering);
    gathering->cut.is_closed = 1; /* it waits for no window */
    make_idle(p, slot);
}

void lii_plan_discarded(lii_plan *p, lii_plan_slot *slot)
{
    LII_ASSERT(slot->state == LII_BATCH_DISCARDS);
    slot->not_before_ms = 0;
    slot->is_unreported = 0;
    if (!is_stopped(slot) && slot->n_discarded == 0)
        finish_window(p, slot);
    else if (!is_stopped(slot))
        finish(p, slot, slot->n_discarded);
    make_idle(p, slot);
}

/* ---- actions */

static int occupy(lii_plan_slot *slot, int32_t state, size_t n, lii_action *a)
{
    LII_ASSERT(slot->state == LII_BATCH_IDLE);
    LII_ASSERT(slot->partition->state != LII_PARTITION_STOPPED);
    LII_ASSERT(n <= slot->n);
    slot->state = state;
    slot->partition->n_busy++;
    a->slot = slot;
    if (state == LII_BATCH_RUNS)
        return lii_action_set(a, LII_ACTION_INVOKE, slot->partition, n);
    return lii_action_set(a, LII_ACTION_DISCARD, slot->partition, n);
}

int lii_slot_discard(lii_plan_slot *slot, size_t n, int32_t reason, lii_action *a)
{
    slot->n_discarded = (uint32_t)n;
    a->attempts = slot->n_parts ? part_of(slot)->attempts : 0;
    a->reason = reason;
    return occupy(slot, LII_BATCH_DISCARDS, n, a);
}

/* Only the expired records are discarded. Younger ones of the same batch are still delivered (ESM-172). */
int lii_slot_expire(lii_plan_slot *slot, uint64_t now_ms, lii_action *a)
{
    const lii_plan_record *r = slot->first;
    size_t n = 0;
    size_t most = slot->n_parts ? part_of(slot)->n : slot->n;

    if (!r || most == 0 || !lii_is_due(r->until_ms, now_ms, a))
        return 0;
    if (r->until_ms == 0)
        return lii_slot_discard(slot, 1, LII_DISCARD_UNDELIVERABLE, a);
    for (; n < most && r->until_ms <= now_ms && r->until_ms != 0; n++)
        r = r->behind;
    return lii_slot_discard(slot, n, LII_DISCARD_AGE, a);
}

int lii_slot_invoke(lii_plan *p, lii_plan_slot *slot, lii_action *a)
{
    lii_plan_part *part = part_of(slot);

    if (!part) {
        part = &slot->parts[slot->n_parts++];
        part->n = (uint32_t)slot->cut.n;
        part->attempts = 0;
        slot->n_parted = slot->cut.n;
        lii_tumble_open(p, slot);
    } else {
        a->is_alone = p->options.is_bisecting;
    }
    LII_ASSERT(!slot->partition->is_passing); /* the checkpoint is saved before the next batch starts */
    p->n_running++;
    a->last_call = part->n == 0 ? slot->last_call : LII_LAST_NONE;
    a->attempts = part->attempts + 1;
    return occupy(slot, LII_BATCH_RUNS, part->n, a);
}

/* Counts a batch against n_startable. Returns 0 if it must wait. */
static int take_worker(lii_plan *p, const lii_plan_slot *slot)
{
    if (p->n_startable == 0) {
        if (!p->next_up)
            p->next_up = slot->partition;
        return 0;
    }
    if (p->n_startable != UINT32_MAX)
        p->n_startable--;
    return 1;
}

/* A batch that can get no more records does not wait for the end of its window. */
static int waits_for_records(lii_plan *p, const lii_plan_slot *slot, uint64_t now_ms)
{
    if (slot->partition->is_ended || lii_plan_is_over_budget(p, slot->partition))
        return 0;
    return !lii_cut_is_due(&slot->cut, slot->since_ms, p->options.window_ms, now_ms) && !lii_mix_is_full(p);
}

int lii_slot_next(lii_plan *p, lii_plan_slot *slot, uint64_t now_ms, lii_action *a)
{
    lii_plan_part *part = part_of(slot);

    if (slot->state != LII_BATCH_IDLE || slot->partition->is_passing ||
        (slot->is_unreported && !lii_is_due(slot->not_before_ms, now_ms, a)))
        return 0;
    if (!part && slot->has_tumbling && lii_tumble_ends(p, slot, now_ms, a)) {
        part = &slot->parts[slot->n_parts++];
        part->n = part->attempts = 0;
    }
    if (!slot->first && !part)
        return 0;
    if (part && p->options.max_attempts && part->attempts >= p->options.max_attempts)
        return lii_slot_discard(slot, part->n, LII_DISCARD_RETRIES, a);
    if (lii_slot_expire(slot, now_ms, a))
        return 1;
    if (!lii_is_due(slot->not_before_ms, now_ms, a))
        return 0;
    if (!part && waits_for_records(p, slot, now_ms)) {
        lii_is_due(slot->since_ms + p->options.window_ms, now_ms, a);
        return 0;
    }
    if (p->n_running + p->n_before >= p->limit || lii_plan_awaits_caller(p) || !take_worker(p, slot))
        return 0;
    return lii_slot_invoke(p, slot, a);
}
