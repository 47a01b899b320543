/* tumble.c - pure: when a tumbling window begins and ends (ESM-190..196, 362). */
#include "mapping/ways.h"

enum { LOOK_MS = 1000, UNKNOWN_MS = 120000 };

int lii_tumble_may_join(const lii_plan *p, const lii_plan_way *way, const lii_plan_record *r)
{
    return p->options.tumbling_ms == 0 || r->tumbling_ms == way->first->tumbling_ms;
}

void lii_tumble_open(const lii_plan *p, lii_plan_way *way)
{
    if (p->options.tumbling_ms == 0)
        return;
    way->has_tumbling = 1;
    way->tumbling_ms = way->first->tumbling_ms;
    way->looked_ms = 0;
}

/* Of a source that does not say what it has seen, nothing comes two minutes later. */
static int is_over(const lii_plan_lane *lane, uint64_t end_ms, uint64_t now_ms)
{
    return lane->is_ended || lane->seen_ms >= end_ms || (lane->seen_ms == 0 && now_ms >= end_ms + UNKNOWN_MS);
}

int lii_tumble_ends(const lii_plan *p, lii_plan_lane *lane, lii_plan_way *way, uint64_t now_ms, lii_order *o)
{
    uint64_t end_ms = way->tumbling_ms + p->options.tumbling_ms, again_ms;

    if (!way->has_tumbling)
        return 0;
    if (way->last_call != LII_LAST_NONE)
        return 1;
    if (way->first ? way->first->tumbling_ms != way->tumbling_ms : is_over(lane, end_ms, now_ms)) {
        way->last_call = LII_LAST_DUE;
        return 1;
    }
    if (way->first)
        return 0;
    again_ms = now_ms < end_ms ? end_ms : way->looked_ms + LOOK_MS;
    if (now_ms >= again_ms) {
        way->looked_ms = now_ms;
        again_ms = now_ms + LOOK_MS;
        lane->ready_ms = lane->troubles ? lane->ready_ms : 0;      /* it is asked what it has seen */
    }
    if (again_ms < o->at_ms)
        o->at_ms = again_ms;
    return 0;
}

void lii_tumble_ended(lii_plan_way *way)
{
    way->has_tumbling = way->last_call == LII_LAST_EARLY;
    way->last_call = LII_LAST_NONE;
}

int lii_tumble_holds_end(const lii_plan_lane *lane, const lii_plan_record *r)
{
    return r->is_end && lane->ways[0].has_tumbling;
}

void lii_plan_early(lii_plan *p, lii_plan_lane *lane)
{
    (void)p;
    if (lane->ways[0].has_tumbling)
        lane->ways[0].last_call = LII_LAST_EARLY;
}
