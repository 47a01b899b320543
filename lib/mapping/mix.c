/* mix.c - pure: a batch with records of several lanes (ESM-142).
 *
 * The lane whose batch is due takes along what waits in others, as far as there is room. Each lane keeps its own place and its own count of
 * attempts: what failed together is due together, and makes the same batch again. */
#include "mapping/slot.h"

static int may_join(const lii_plan_partition *partition, uint64_t now_ms)
{
    const lii_plan_slot *slot = &partition->slots[0];

    return partition->state == LII_PARTITION_OPEN && partition->has_position && partition->lost_ms == UINT64_MAX && !partition->is_passing && slot->state == LII_SLOT_IDLE &&
           slot->first && slot->not_before_ms <= now_ms;
}

int lii_mix_is_full(const lii_plan *p)
{
    size_t n = 0, bytes = 0;
    const lii_plan_partition *partition;

    for (partition = p->first; partition; partition = partition->next)
        if (may_join(partition, UINT64_MAX) && partition->slots[0].n_parts == 0) {
            n += partition->slots[0].cut.n;
            bytes += partition->slots[0].cut.bytes;
        }
    return n >= p->options.batch_size || bytes >= p->options.max_bytes;
}

/* How many records of a lane fit; those of a batch that has failed all, or none. */
static size_t count_fitting(const lii_plan *p, const lii_plan_slot *slot, size_t n, size_t *bytes, uint64_t now_ms)
{
    const lii_plan_record *r = slot->first;
    size_t most = slot->n_parts ? slot->parts[slot->n_parts - 1].n : slot->n, size = *bytes + p->options.envelope, k = 0;

    for (; k < most && n + k < p->options.batch_size && r->until_ms > now_ms && size + r->size <= p->options.max_bytes; k++) {
        size += r->size;
        r = r->behind;
    }
    if (slot->n_parts && k < most)
        return 0;
    *bytes = size;
    return k;
}

/* 0: nothing of the lane can go with it. */
static size_t join(const lii_plan *p, lii_plan_slot *slot, const lii_action *with, size_t n, size_t *bytes, uint64_t now_ms)
{
    lii_plan_part *part = slot->n_parts ? &slot->parts[slot->n_parts - 1] : NULL;
    uint32_t attempts = part ? part->attempts : 0;
    int is_spent = part && p->options.max_attempts && attempts >= p->options.max_attempts;

    if (with->kind == LII_ACTION_DISCARD) {
        if (!is_spent || with->reason != LII_DISCARD_RETRIES || attempts != with->attempts || n + part->n > p->options.batch_size)
            return 0;
        slot->state = LII_SLOT_DISCARDS;
        slot->n_discarded = part->n;
        return part->n;
    }
    if (is_spent || attempts + 1 != with->attempts || (part && p->options.is_halving))
        return 0;
    n = count_fitting(p, slot, n, bytes, now_ms);
    if (n > 0 && !part) {
        part = &slot->parts[slot->n_parts++];
        part->n = (uint32_t)n;
        part->attempts = 0;
        slot->n_parted = n;
    }
    if (n > 0)
        slot->state = LII_SLOT_JOINS;
    return n;
}

void lii_mix(lii_plan *p, lii_action *o, uint64_t now_ms)
{
    lii_plan_slot *own = &o->partition->slots[o->slot];
    lii_plan_partition *partition, **link = &o->first;
    size_t bytes = p->options.envelope, n, i;
    const lii_plan_record *r = own->first;

    o->first = o->partition;
    own->joined = NULL;
    own->n_joined = o->n;
    own->is_mixed = 0;
    if (!p->options.is_mixing || o->is_alone || o->n >= p->options.batch_size)
        return;
    for (i = 0; i < o->n; i++, r = r->behind)
        bytes += r->size;
    for (partition = p->first; partition; partition = partition->next) {
        if (partition != o->partition) {
            n = may_join(partition, o->kind == LII_ACTION_DISCARD ? UINT64_MAX : now_ms) ? join(p, &partition->slots[0], o, o->n, &bytes, now_ms) : 0;
            if (n == 0)
                continue;
            partition->slots[0].n_joined = n;
            partition->slots[0].is_mixed = own->is_mixed = 1;
            o->n += n;
        }
        *link = partition;
        link = &partition->slots[0].joined;
        *link = NULL;
    }
}
