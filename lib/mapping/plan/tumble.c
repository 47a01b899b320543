/* tumble.c - the part of the plan that decides when a tumbling window opens and ends (ESM-190..196, 362). Each batch
 * belongs to one window, and after its last batch the function is invoked once more without records. slot.c calls it;
 * window.c writes the events. */
#include "base/dates.h"
#include "mapping/plan/slot.h"

enum { LOOK_MS = 1000, UNKNOWN_MS = 120000 };

void lii_tumble_open(const lii_plan *p, lii_plan_slot *slot)
{
    if (p->options.tumbling_ms == 0)
        return;
    slot->has_tumbling = 1;
    slot->tumbling_ms = slot->first->tumbling_ms;
    slot->looked_ms = 0;
}

/* If the source does not report seen_ms, records are assumed to be at most two minutes late. */
static int is_over(const lii_plan_partition *partition, uint64_t end_ms, uint64_t now_ms)
{
    return partition->is_ended || partition->seen_ms >= end_ms ||
           (partition->seen_ms == 0 && now_ms >= end_ms + UNKNOWN_MS);
}

int lii_tumble_ends(const lii_plan *p, lii_plan_slot *slot, uint64_t now_ms, lii_action *a)
{
    uint64_t end_ms = lii_shift_ms(slot->tumbling_ms + p->options.tumbling_ms, -p->offset_ms);
    lii_plan_partition *partition = slot->partition;
    uint64_t look_ms = slot->looked_ms + LOOK_MS;

    if (slot->last_call != LII_LAST_NONE)
        return 1;
    if (slot->first && slot->first->tumbling_ms == slot->tumbling_ms)
        return 0;
    if (slot->first || is_over(partition, end_ms, now_ms)) {
        slot->last_call = LII_LAST_DUE;
        return 1;
    }
    if (now_ms < end_ms)
        look_ms = end_ms;
    if (lii_is_due(look_ms, now_ms, a)) {
        slot->looked_ms = now_ms;
        lii_is_due(now_ms + LOOK_MS, now_ms, a);
        if (partition->troubles == 0)
            partition->ready_ms = 0; /* a fetch updates seen_ms */
    }
    return 0;
}

void lii_tumble_ended(lii_plan_slot *slot)
{
    slot->has_tumbling = slot->last_call == LII_LAST_EARLY;
    slot->last_call = LII_LAST_NONE;
}

int lii_tumble_holds_end(const lii_plan_partition *partition, const lii_plan_record *r)
{
    return r->is_end && partition->slots[0]->has_tumbling;
}

void lii_plan_early(lii_plan_slot *slot)
{
    if (slot->has_tumbling)
        slot->last_call = LII_LAST_EARLY;
}
