/* mix.c - the part of the plan that puts records of several Kafka partitions into one batch (ESM-142). plan.c calls it
 * for every batch.
 *
 * The partition whose batch is due takes along the waiting records of others, as far as they fit. Each partition keeps
 * its own checkpoint and its own count of attempts. Records that failed together become due together, and so make the
 * same batch again. After three attempts each partition goes on alone, so that a bad record blocks only its own. */
#include "mapping/plan/slot.h"

enum { MIXED_ATTEMPTS = 3 };

static int may_join(const lii_plan_partition *partition, uint64_t now_ms)
{
    const lii_plan_slot *slot = partition->slots[0];

    if (partition->state != LII_PARTITION_OPEN || !partition->has_position)
        return 0;
    if (partition->lost_ms != UINT64_MAX || partition->is_passing)
        return 0;
    return slot->state == LII_BATCH_IDLE && slot->first && slot->not_before_ms <= now_ms;
}

int lii_mix_is_full(lii_plan *p)
{
    const lii_plan_partition *partition;
    size_t n = 0;
    size_t bytes = 0;

    if (!p->options.is_mixing)
        return 0;
    if (p->is_full != LII_FULL_UNKNOWN)
        return p->is_full == LII_FULL_YES;
    for (partition = p->first; partition; partition = partition->next)
        if (may_join(partition, UINT64_MAX) && partition->slots[0]->n_parts == 0) {
            n += partition->slots[0]->cut.n;
            bytes += partition->slots[0]->cut.bytes;
        }
    if (n >= p->options.batch_size || bytes >= p->options.max_bytes)
        p->is_full = LII_FULL_YES;
    else
        p->is_full = LII_FULL_NO;
    return p->is_full == LII_FULL_YES;
}

/* How many records of the slot fit into a batch that has n. A batch that failed before fits as a whole or not at
 * all. */
static size_t count_fitting(const lii_plan *p, const lii_plan_slot *slot, size_t n, size_t *bytes, uint64_t now_ms)
{
    const lii_plan_record *r = slot->first;
    size_t most = slot->n_parts ? slot->parts[slot->n_parts - 1].n : slot->n;
    size_t size = *bytes + p->options.envelope;
    size_t k = 0;

    for (; k < most && n + k < p->options.batch_size && r->until_ms > now_ms && size + r->size <= p->options.max_bytes;
         k++) {
        size += r->size;
        r = r->behind;
    }
    if (slot->n_parts && k < most)
        return 0;
    *bytes = size;
    return k;
}

/* Returns how many records of the slot join the batch. */
static size_t join(const lii_plan *p, lii_plan_slot *slot, const lii_action *with, size_t *bytes, uint64_t now_ms)
{
    lii_plan_part *part = slot->n_parts ? &slot->parts[slot->n_parts - 1] : NULL;
    uint32_t attempts = part ? part->attempts : 0;
    int is_spent = part && p->options.max_attempts && attempts >= p->options.max_attempts;
    size_t n;

    if (with->kind == LII_ACTION_DISCARD) {
        if (!is_spent || with->reason != LII_DISCARD_RETRIES || attempts != with->attempts ||
            with->n + part->n > p->options.batch_size)
            return 0;
        slot->n_discarded = part->n;
        return part->n;
    }
    if (is_spent || attempts + 1 != with->attempts || (part && p->options.is_bisecting))
        return 0;
    n = count_fitting(p, slot, with->n, bytes, now_ms);
    if (n > 0 && !part) {
        slot->parts[slot->n_parts++] = (lii_plan_part){ (uint32_t)n, 0 };
        slot->n_parted = n;
    }
    return n;
}

void lii_mix(lii_plan *p, lii_action *a, uint64_t now_ms)
{
    int is_discard = a->kind == LII_ACTION_DISCARD;
    uint64_t due_by_ms = is_discard ? UINT64_MAX : now_ms; /* a discard does not wait for a backoff */
    lii_plan_slot *own = a->slot;
    lii_plan_slot **link = &a->first;
    const lii_plan_record *r = own->first;
    size_t bytes = p->options.envelope;
    size_t n;
    lii_plan_partition *partition;

    a->first = own;
    own->joined = NULL;
    own->n_joined = a->n;
    own->is_mixed = 0;
    if (!p->options.is_mixing || a->is_alone || a->attempts > MIXED_ATTEMPTS || a->n >= p->options.batch_size)
        return;
    for (n = 0; n < a->n; n++, r = r->behind)
        bytes += r->size;
    for (partition = p->first; partition; partition = partition->next) {
        lii_plan_slot *slot = partition->slots[0];

        if (slot != own) {
            if (!may_join(partition, due_by_ms))
                continue;
            n = join(p, slot, a, &bytes, now_ms);
            if (n == 0)
                continue;
            if (is_discard)
                slot->state = LII_BATCH_DISCARDS;
            else
                slot->state = LII_BATCH_JOINS;
            slot->n_joined = n;
            slot->is_mixed = own->is_mixed = 1;
            partition->n_busy++;
            a->n += n;
        }
        *link = slot;
        link = &slot->joined;
        *link = NULL;
    }
}
