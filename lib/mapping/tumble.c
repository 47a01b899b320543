/* tumble.c - pure: when a tumbling window begins and ends (ESM-190..196, 362). */
#include "mapping/slot.h"

enum { LOOK_MS = 1000, UNKNOWN_MS = 120000 };

int lii_tumble_may_join(const lii_plan *p, const lii_plan_slot *slot, const lii_plan_record *r)
{
    return p->options.tumbling_ms == 0 || r->tumbling_ms == slot->first->tumbling_ms;
}

void lii_tumble_open(const lii_plan *p, lii_plan_slot *slot)
{
    if (p->options.tumbling_ms == 0)
        return;
    slot->has_tumbling = 1;
    slot->tumbling_ms = slot->first->tumbling_ms;
    slot->looked_ms = 0;
}

/* Of a source that does not say what it has seen, nothing comes two minutes later. */
static int is_over(const lii_plan_partition *partition, uint64_t end_ms, uint64_t now_ms)
{
    return partition->is_ended || partition->seen_ms >= end_ms || (partition->seen_ms == 0 && now_ms >= end_ms + UNKNOWN_MS);
}

int lii_tumble_ends(const lii_plan *p, lii_plan_partition *partition, lii_plan_slot *slot, uint64_t now_ms, lii_action *o)
{
    uint64_t end_ms = slot->tumbling_ms + p->options.tumbling_ms, again_ms;

    if (!slot->has_tumbling)
        return 0;
    if (slot->last_call != LII_LAST_NONE)
        return 1;
    if (slot->first ? slot->first->tumbling_ms != slot->tumbling_ms : is_over(partition, end_ms, now_ms)) {
        slot->last_call = LII_LAST_DUE;
        return 1;
    }
    if (slot->first)
        return 0;
    again_ms = now_ms < end_ms ? end_ms : slot->looked_ms + LOOK_MS;
    if (now_ms >= again_ms) {
        slot->looked_ms = now_ms;
        again_ms = now_ms + LOOK_MS;
        partition->ready_ms = partition->troubles ? partition->ready_ms : 0;      /* it is asked what it has seen */
    }
    if (again_ms < o->at_ms)
        o->at_ms = again_ms;
    return 0;
}

void lii_tumble_ended(lii_plan_slot *slot)
{
    slot->has_tumbling = slot->last_call == LII_LAST_EARLY;
    slot->last_call = LII_LAST_NONE;
}

int lii_tumble_holds_end(const lii_plan_partition *partition, const lii_plan_record *r)
{
    return r->is_end && partition->slots[0].has_tumbling;
}

void lii_plan_early(lii_plan *p, lii_plan_partition *partition)
{
    (void)p;
    if (partition->slots[0].has_tumbling)
        partition->slots[0].last_call = LII_LAST_EARLY;
}
