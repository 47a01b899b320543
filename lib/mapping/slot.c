/* slot.c - the batches of a way: cut, tried again, halved, given up (ESM-50..55, 170..178). */
#include "mapping/slot.h"

void lii_slot_begin(const lii_plan *p, lii_plan_slot *slot, uint64_t now_ms)
{
    slot->since_ms = now_ms;
    lii_cut_begin(&slot->cut, p->options.batch_size, p->options.max_bytes);
    slot->cut.bytes = p->options.envelope;
}

/* The record of another tumbling window closes the batch, and one that is spoiled. */
static void cut_add(const lii_plan *p, lii_plan_slot *slot, const lii_plan_record *r)
{
    if (r->until_ms != 0 && lii_tumble_may_join(p, slot, r))
        lii_cut_add(&slot->cut, r->size);
    else
        slot->cut.is_closed = 1;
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

/* The one whose batch waits for more, while its window lasts; NULL: there is none. */
static lii_plan_slot *slot_open(const lii_plan *p, lii_plan_partition *partition)
{
    uint32_t i = 0;

    while (i < p->options.n_slots && (partition->slots[i].n == 0 || partition->slots[i].n_parts > 0 || partition->slots[i].cut.is_closed || partition->slots[i].state != LII_SLOT_IDLE))
        i++;
    return p->options.window_ms > 0 && i < p->options.n_slots ? &partition->slots[i] : NULL;
}

lii_plan_slot *lii_slot_free(const lii_plan *p, lii_plan_partition *partition)
{
    lii_plan_slot *open = slot_open(p, partition);
    uint32_t i = 0;

    while (!open && i < p->options.n_slots && partition->slots[i].n > 0)
        i++;
    return open || i == p->options.n_slots ? open : &partition->slots[i];
}

size_t lii_slots_lack(const lii_plan *p, lii_plan_partition *partition)
{
    size_t lack = 0, waiting;
    uint32_t i, most = p->options.most_running ? p->options.most_running : UINT32_MAX;

    if (p->options.is_queue && !p->options.is_ordered) {
        const lii_plan_slot *open = slot_open(p, partition);

        if (open)
            return p->options.batch_size - open->n;
        most = most > p->n_running ? most - p->n_running : 0;
        for (i = 0; i < p->options.n_slots && lack < most; i++)
            lack += partition->slots[i].n == 0;
        return lack * p->options.batch_size;
    }
    for (i = 0; i < p->options.n_slots; i++) {
        const lii_plan_slot *slot = &partition->slots[i];

        waiting = slot->n - slot->n_parted;
        if (waiting < p->options.batch_size && !(slot->n_parts == 0 && slot->cut.is_closed))
            lack += p->options.batch_size - waiting;
    }
    return lack;
}

/* ---- what becomes of a batch */

static void cut_again(const lii_plan *p, lii_plan_slot *slot)
{
    const lii_plan_record *r;

    lii_slot_begin(p, slot, slot->since_ms);
    for (r = slot->first; r && !slot->cut.is_closed; r = r->behind)
        cut_add(p, slot, r);
}

/* The first n records of the way, which are of one part or of none. What is left of the part is a batch of its own (ESM-175). */
static void finish(lii_plan *p, lii_plan_partition *partition, lii_plan_slot *slot, size_t n)
{
    lii_plan_part *part = slot->n_parts ? &slot->parts[slot->n_parts - 1] : NULL;
    size_t i;

    for (i = 0; i < n; i++) {
        slot->first->is_finished = 1;
        slot->first = slot->first->behind;
    }
    slot->n -= n;
    if (!part)
        slot->n_parted = 0;
    if (part) {
        slot->n_parted -= n;
        part->n -= (uint32_t)n;
        part->attempts = 0;
        slot->n_parts -= part->n == 0;
    }
    if (slot->n_parts == 0)
        cut_again(p, slot);
    lii_plan_update_passing(p, partition);
}

static void bisect(lii_plan_slot *slot)
{
    lii_plan_part *rest = &slot->parts[slot->n_parts - 1], *first = &slot->parts[slot->n_parts++];

    first->n = rest->n - rest->n / 2;
    rest->n /= 2;
    first->attempts = rest->attempts = 0;
}

/* 0: its lane was stopped, and what became of the batch changes nothing any more. */
static int ends(lii_plan *p, const lii_plan_partition *partition, lii_plan_slot *slot)
{
    p->n_running -= slot->state == LII_SLOT_RUNS;
    slot->state = LII_SLOT_IDLE;
    return partition->state != LII_PARTITION_STOPPED;
}

static void end_last_call(lii_plan *p, lii_plan_partition *partition, lii_plan_slot *slot)
{
    slot->n_parts--;
    lii_tumble_ended(slot);
    cut_again(p, slot);                 /* records may have come meanwhile */
    lii_plan_update_passing(p, partition);
}

void lii_plan_answered(lii_plan *p, lii_plan_partition *partition, uint32_t i, size_t n_done, int is_error, uint64_t now_ms)
{
    lii_plan_slot *slot = &partition->slots[i];
    lii_plan_part *part = &slot->parts[slot->n_parts - 1];

    if (!ends(p, partition, slot))
        return;
    slot->refusals = 0;
    slot->not_before_ms = 0;
    slot->since_ms = now_ms;
    part->attempts++;
    if (slot->last_call != LII_LAST_NONE && part->n == 0) {
        if (n_done > 0)
            end_last_call(p, partition, slot);
        else
            slot->not_before_ms = now_ms + lii_plan_backoff_ms(part->attempts);
        return;
    }
    if (p->options.is_queue) {
        if (n_done < part->n)
            slot->n_parts = 0;
        finish(p, partition, slot, n_done < part->n ? slot->n : part->n);
        return;
    }
    if (n_done > 0)
        finish(p, partition, slot, n_done);
    else if (is_error && p->options.is_halving && slot->is_mixed)
        part->attempts = 0;            /* each lane's records go on alone */
    else if (is_error && p->options.is_halving && part->n > 1 && slot->n_parts < LII_PARTS_MOST)
        bisect(slot);
    else
        slot->not_before_ms = now_ms + lii_plan_backoff_ms(part->attempts);
}

void lii_plan_refused(lii_plan *p, lii_plan_partition *partition, uint32_t i, uint64_t now_ms)
{
    lii_plan_slot *slot = &partition->slots[i];

    slot->is_unreported = slot->state == LII_SLOT_DISCARDS;
    if (ends(p, partition, slot))
        slot->not_before_ms = now_ms + lii_plan_backoff_ms(++slot->refusals);
}

void lii_plan_discarded(lii_plan *p, lii_plan_partition *partition, uint32_t i, uint64_t now_ms)
{
    lii_plan_slot *slot = &partition->slots[i];

    if (!ends(p, partition, slot))
        return;
    slot->not_before_ms = 0;
    slot->is_unreported = 0;
    if (slot->n_discarded == 0)
        end_last_call(p, partition, slot);
    else
        finish(p, partition, slot, slot->n_discarded);
    (void)now_ms;
}

/* ---- what comes next */

static void not_before(lii_action *o, uint64_t at_ms)
{
    if (at_ms < o->at_ms)
        o->at_ms = at_ms;
}

/* How many of its first records are too old. They go alone: younger ones of the same batch are delivered (ESM-172). */
static size_t expired(const lii_plan_slot *slot, size_t most, uint64_t now_ms, lii_action *o)
{
    const lii_plan_record *r = slot->first;
    size_t n = 0;

    if (most == 0 || r->until_ms == 0)
        return most > 0;
    for (; n < most && r->until_ms <= now_ms && r->until_ms != 0; n++)
        r = r->behind;
    if (n == 0)
        not_before(o, r->until_ms);
    return n;
}

static int give_up(lii_plan_slot *slot, size_t n, uint32_t attempts, int32_t reason, lii_action *o)
{
    slot->state = LII_SLOT_DISCARDS;
    slot->n_discarded = (uint32_t)n;
    o->kind = LII_ACTION_DISCARD;
    o->n = n;
    o->attempts = attempts;
    o->reason = reason;
    return 1;
}

int lii_slot_next(lii_plan *p, lii_plan_partition *partition, uint32_t i, uint64_t now_ms, lii_action *o)
{
    lii_plan_slot *slot = &partition->slots[i];
    lii_plan_part *part = slot->n_parts ? &slot->parts[slot->n_parts - 1] : NULL;
    size_t n;

    if (slot->state != LII_SLOT_IDLE || partition->is_passing)
        return 0;
    if (slot->is_unreported && slot->not_before_ms > now_ms) {
        not_before(o, slot->not_before_ms);
        return 0;
    }
    if (!part && lii_tumble_ends(p, partition, slot, now_ms, o)) {
        part = &slot->parts[slot->n_parts++];
        part->n = part->attempts = 0;
    }
    if (!slot->first && !part)
        return 0;
    if (part && p->options.max_attempts && part->attempts >= p->options.max_attempts)
        return give_up(slot, part->n, part->attempts, LII_DISCARD_RETRIES, o);
    n = slot->first ? expired(slot, part ? part->n : slot->n, now_ms, o) : 0;
    if (n > 0)
        return give_up(slot, n, part ? part->attempts : 0, slot->first->until_ms ? LII_DISCARD_AGE : LII_DISCARD_UNDELIVERABLE, o);
    if (slot->not_before_ms > now_ms) {
        not_before(o, slot->not_before_ms);
        return 0;
    }
    if (!part && !partition->is_ended && !p->is_full && !lii_cut_is_due(&slot->cut, slot->since_ms, p->options.window_ms, now_ms)) {
        not_before(o, slot->since_ms + p->options.window_ms);
        return 0;
    }
    if (p->options.most_running && p->n_running >= p->options.most_running)
        return 0;
    if (!part) {
        part = &slot->parts[slot->n_parts++];
        part->n = (uint32_t)slot->cut.n;
        part->attempts = 0;
        slot->n_parted = slot->cut.n;
        lii_tumble_open(p, slot);
    } else {
        o->is_alone = p->options.is_halving;
    }
    slot->state = LII_SLOT_RUNS;
    p->n_running++;
    o->kind = LII_ACTION_INVOKE;
    o->n = part->n;
    o->last_call = part->n == 0 ? slot->last_call : LII_LAST_NONE;
    o->attempts = part->attempts + 1;
    return 1;
}
