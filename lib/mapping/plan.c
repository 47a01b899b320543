/* plan.c - which order comes next: places first, then what is to be saved, then each lane in its turn. */
#include "mapping/plan.h"

#include <string.h>

#include "mapping/ways.h"

enum { BACKOFF_FIRST_MS = 1000, BACKOFF_MAX_MS = 60000, TROUBLE_MOST_MS = 8000 };

uint64_t lii_plan_backoff_ms(uint32_t times)
{
    return times >= 7 ? BACKOFF_MAX_MS : (uint64_t)BACKOFF_FIRST_MS << (times > 0 ? times - 1 : 0);
}

void lii_plan_begin(lii_plan *p, const lii_plan_options *options)
{
    memset(p, 0, sizeof *p);
    p->options = *options;
    p->is_wanted = 1;
}

static int give(lii_order *o, int32_t kind, lii_plan_lane *lane, size_t n)
{
    o->kind = kind;
    o->lane = lane;
    o->n = n;
    return 1;
}

/* ---- lanes */

void lii_plan_add(lii_plan *p, lii_plan_lane *lane, uint64_t now_ms)
{
    uint32_t i;

    lane->lost_ms = UINT64_MAX;
    lane->n_ways = p->options.n_ways;
    lane->next = NULL;
    if (p->last)
        p->last->next = lane;
    else
        p->first = lane;
    p->last = lane;
    p->n_lanes++;
    for (i = 0; i < p->options.n_ways; i++)
        lii_way_begin(p, &lane->ways[i], now_ms);
    if (lane->is_finished)
        lane->state = LII_LANE_STOPPED;
    else
        p->n_unplaced++;
}

static void place(lii_plan *p, lii_plan_lane *lane)
{
    if (!lane->is_placed)
        p->n_unplaced--;
    lane->is_placed = 1;
}

static void pass(lii_plan *p, lii_plan_lane *lane, int is_passing)
{
    p->n_passing += (size_t)is_passing - (size_t)lane->is_passing;
    lane->is_passing = is_passing;
}

void lii_lane_look(lii_plan *p, lii_plan_lane *lane)
{
    pass(p, lane, lane->first && lane->first->is_finished && !lii_tumble_holds_end(lane, lane->first) && lane->state == LII_LANE_OPEN && lane->lost_ms != 0);
}

void lii_plan_fetched(lii_plan *p, lii_plan_lane *lane, lii_plan_record *records, int is_all, uint64_t now_ms)
{
    lii_plan_way *way = p->options.is_queue && !p->options.is_ordered ? lii_way_free(p, lane) : NULL;
    lii_plan_record *r, *next;

    place(p, lane);
    lane->troubles = 0;
    lane->ready_ms = is_all ? UINT64_MAX : 0;
    for (r = records; r; r = next) {
        next = r->next;
        r->next = NULL;
        if (lane->last)
            lane->last->next = r;
        else
            lane->first = r;
        lane->last = r;
        lane->n++;
        lane->bytes += r->size;
        lane->is_ended |= r->is_end;
        if (!r->is_finished)
            lii_way_add(p, way ? way : &lane->ways[r->key % p->options.n_ways], r, now_ms);
    }
    lii_lane_look(p, lane);
}

void lii_plan_ready(lii_plan *p)
{
    lii_plan_lane *lane;

    for (lane = p->first; lane; lane = lane->next)
        if (lane->troubles == 0)
            lane->ready_ms = 0;
}

/* Whoever restarts a server does not wait for its mappings for long. */
void lii_plan_troubled(lii_plan_lane *lane, int is_started, uint64_t now_ms)
{
    uint64_t wait_ms = lii_plan_backoff_ms(++lane->troubles);

    if (!is_started)
        lane->state = LII_LANE_NEW;
    lane->ready_ms = now_ms + (wait_ms < TROUBLE_MOST_MS ? wait_ms : TROUBLE_MOST_MS);
}

void lii_plan_revoked(lii_plan *p, lii_plan_lane *lane, uint64_t deadline_ms)
{
    lane->lost_ms = deadline_ms;
    lii_lane_look(p, lane);
}

static int is_running(const lii_plan_lane *lane)
{
    size_t i;

    for (i = 0; i < lane->n_ways; i++)
        if (lane->ways[i].state != LII_WAY_IDLE)
            return 1;
    return 0;
}

int lii_plan_is_over(const lii_plan_lane *lane)
{
    return lane->state == LII_LANE_STOPPED && !is_running(lane);
}

lii_plan_record *lii_plan_remove(lii_plan *p, lii_plan_lane *lane)
{
    lii_plan_lane *before = NULL, *l;

    for (l = p->first; l; l = l->next) {
        if (l->next == lane)
            before = l;
        if (l->parents[0] == lane)
            l->parents[0] = NULL;
        if (l->parents[1] == lane)
            l->parents[1] = NULL;
    }
    pass(p, lane, 0);
    if (!lane->is_placed && !lane->is_finished)
        p->n_unplaced--;
    if (before)
        before->next = lane->next;
    else
        p->first = lane->next;
    if (p->last == lane)
        p->last = before;
    if (p->at == lane)
        p->at = lane->next;
    p->n_lanes--;
    return lane->first;
}

/* ---- the store */

lii_plan_record *lii_plan_passed(const lii_plan_lane *lane)
{
    lii_plan_record *r = lane->first;

    while (r && r->next && r->next->is_finished && !lii_tumble_holds_end(lane, r->next))
        r = r->next;
    return r;
}

lii_plan_record *lii_plan_saved(lii_plan *p, lii_plan_lane *lane, lii_plan_record *passed)
{
    lii_plan_record *first = lane->first, *r;

    for (r = first; r; r = r->next) {
        lane->n--;
        lane->bytes -= r->size;
        lane->is_finished |= r->is_end;
        if (r == passed)
            break;
    }
    lane->first = passed->next;
    if (!lane->first)
        lane->last = NULL;
    passed->next = NULL;
    p->n_unsaved = 0;
    p->options.is_placing = 0;
    lii_lane_look(p, lane);
    return first;
}

void lii_plan_unsaved(lii_plan *p, uint64_t now_ms)
{
    p->save_ms = now_ms + lii_plan_backoff_ms(++p->n_unsaved);
}

/* ---- orders */

static int is_ready(const lii_plan_lane *lane, uint64_t now_ms, lii_order *o)
{
    if (lane->ready_ms > now_ms && lane->ready_ms < o->at_ms)
        o->at_ms = lane->ready_ms;
    return lane->ready_ms <= now_ms;
}

/* Each lane is told to its source when it appears, and asked for its place even if it has to wait for its parents: a lane that begins
 * at the latest record begins there now (ESM-105, 352). */
static int place_lanes(lii_plan *p, uint64_t now_ms, lii_order *o)
{
    lii_plan_lane *lane;

    for (lane = p->first; lane; lane = lane->next) {
        if (lane->is_placed || lane->state == LII_LANE_STOPPED || lane->lost_ms != UINT64_MAX || !is_ready(lane, now_ms, o))
            continue;
        if (lane->state == LII_LANE_OPEN)
            return give(o, LII_ORDER_FETCH, lane, 0);
        lane->state = LII_LANE_OPEN;
        return give(o, LII_ORDER_START, lane, 0);
    }
    return 0;
}

static int may_save(const lii_plan *p)
{
    return !p->options.is_placing || p->n_unplaced == 0;
}

static int save(const lii_plan *p, uint64_t now_ms, lii_order *o)
{
    if (p->n_passing == 0 || !may_save(p))
        return 0;
    if (p->save_ms <= now_ms)
        return give(o, LII_ORDER_SAVE, NULL, p->n_passing);
    if (p->save_ms < o->at_ms)
        o->at_ms = p->save_ms;
    return 0;
}

/* A lane that is finished, taken away or not wanted: what runs may end, what it has passed is saved, then it is stopped. */
static int stop(lii_plan *p, lii_plan_lane *lane, uint64_t now_ms, lii_order *o)
{
    int is_open;

    if (lane->lost_ms > now_ms && (is_running(lane) || (lane->is_passing && may_save(p)))) {
        if (lane->lost_ms < o->at_ms)
            o->at_ms = lane->lost_ms;
        return 0;
    }
    pass(p, lane, 0);
    is_open = lane->state == LII_LANE_OPEN;
    lane->state = LII_LANE_STOPPED;
    return is_open && give(o, LII_ORDER_STOP, lane, 0);
}

static int is_child(const lii_plan_lane *lane)
{
    return (lane->parents[0] && !lane->parents[0]->is_finished) || (lane->parents[1] && !lane->parents[1]->is_finished);
}

static int fetch(lii_plan *p, lii_plan_lane *lane, uint64_t now_ms, lii_order *o)
{
    size_t n = lane->is_ended || is_child(lane) ? 0 : lii_ways_lack(p, lane);
    size_t room = p->options.ahead > lane->n ? p->options.ahead - lane->n : 0;

    if (n == 0 || room == 0 || lane->bytes >= p->options.ahead_bytes || !is_ready(lane, now_ms, o))
        return 0;
    o->wanted = n < room ? n : room;
    n = p->options.is_queue && !p->options.is_ordered && o->wanted > p->options.batch_size ? p->options.batch_size : o->wanted;
    return give(o, LII_ORDER_FETCH, lane, n < p->options.fetch_max ? n : p->options.fetch_max);
}

static int lane_next(lii_plan *p, lii_plan_lane *lane, uint64_t now_ms, lii_order *o)
{
    uint32_t i;

    if (lane->state == LII_LANE_STOPPED)
        return 0;
    if (!p->is_wanted || lane->is_finished || lane->lost_ms != UINT64_MAX)
        return stop(p, lane, now_ms, o);
    if (lane->state == LII_LANE_NEW || !lane->is_placed || p->is_held)
        return 0;
    for (i = 0; i < p->options.n_ways; i++)
        if (lii_way_next(p, lane, i, now_ms, o)) {
            o->lane = lane;
            o->way = i;
            return 1;
        }
    return fetch(p, lane, now_ms, o);
}

int32_t lii_plan_next(lii_plan *p, uint64_t now_ms, lii_order *o)
{
    lii_plan_lane *lane;
    size_t i;

    memset(o, 0, sizeof *o);
    o->at_ms = UINT64_MAX;
    if (p->is_wanted && p->n_unplaced > 0 && place_lanes(p, now_ms, o))
        return o->kind;
    if (save(p, now_ms, o))
        return o->kind;
    p->is_full = p->options.is_mixing && lii_mix_is_full(p);
    for (i = 0; i < p->n_lanes; i++) {
        lane = p->at ? p->at : p->first;
        p->at = lane->next;
        if (lane_next(p, lane, now_ms, o)) {
            if (o->kind == LII_ORDER_INVOKE || o->kind == LII_ORDER_REPORT)
                lii_mix(p, o, now_ms);
            return o->kind;
        }
    }
    return LII_ORDER_WAIT;
}
