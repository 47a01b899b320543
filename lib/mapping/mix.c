/* mix.c - pure: a batch with records of several lanes (ESM-142).
 *
 * The lane whose batch is due takes along what waits in others, as far as there is room. Each lane keeps its own place and its own count of
 * attempts: what failed together is due together, and makes the same batch again. */
#include "mapping/ways.h"

static int may_join(const lii_plan_lane *lane, uint64_t now_ms)
{
    const lii_plan_way *way = &lane->ways[0];

    return lane->state == LII_LANE_OPEN && lane->is_placed && lane->lost_ms == UINT64_MAX && !lane->is_passing && way->state == LII_WAY_IDLE &&
           way->first && way->not_before_ms <= now_ms;
}

int lii_mix_is_full(const lii_plan *p)
{
    size_t n = 0, bytes = 0;
    const lii_plan_lane *lane;

    for (lane = p->first; lane; lane = lane->next)
        if (may_join(lane, UINT64_MAX) && lane->ways[0].n_parts == 0) {
            n += lane->ways[0].cut.n;
            bytes += lane->ways[0].cut.bytes;
        }
    return n >= p->options.batch_size || bytes >= p->options.max_bytes;
}

/* How many records of a lane fit; those of a batch that has failed all, or none. */
static size_t count_fitting(const lii_plan *p, const lii_plan_way *way, size_t n, size_t *bytes, uint64_t now_ms)
{
    const lii_plan_record *r = way->first;
    size_t most = way->n_parts ? way->parts[way->n_parts - 1].n : way->n, size = *bytes + p->options.envelope, k = 0;

    for (; k < most && n + k < p->options.batch_size && r->until_ms > now_ms && size + r->size <= p->options.max_bytes; k++) {
        size += r->size;
        r = r->behind;
    }
    if (way->n_parts && k < most)
        return 0;
    *bytes = size;
    return k;
}

/* 0: nothing of the lane can go with it. */
static size_t join(const lii_plan *p, lii_plan_way *way, const lii_order *with, size_t n, size_t *bytes, uint64_t now_ms)
{
    lii_plan_part *part = way->n_parts ? &way->parts[way->n_parts - 1] : NULL;
    uint32_t attempts = part ? part->attempts : 0;
    int is_spent = part && p->options.max_attempts && attempts >= p->options.max_attempts;

    if (with->kind == LII_ORDER_REPORT) {
        if (!is_spent || with->reason != LII_GIVEN_UP_RETRIES || attempts != with->attempts || n + part->n > p->options.batch_size)
            return 0;
        way->state = LII_WAY_REPORTS;
        way->n_given_up = part->n;
        return part->n;
    }
    if (is_spent || attempts + 1 != with->attempts || (part && p->options.is_halving))
        return 0;
    n = count_fitting(p, way, n, bytes, now_ms);
    if (n > 0 && !part) {
        part = &way->parts[way->n_parts++];
        part->n = (uint32_t)n;
        part->attempts = 0;
        way->n_parted = n;
    }
    if (n > 0)
        way->state = LII_WAY_JOINS;
    return n;
}

void lii_mix(lii_plan *p, lii_order *o, uint64_t now_ms)
{
    lii_plan_way *own = &o->lane->ways[o->way];
    lii_plan_lane *lane, **link = &o->first;
    size_t bytes = p->options.envelope, n, i;
    const lii_plan_record *r = own->first;

    o->first = o->lane;
    own->joined = NULL;
    own->n_joined = o->n;
    own->is_mixed = 0;
    if (!p->options.is_mixing || o->is_alone || o->n >= p->options.batch_size)
        return;
    for (i = 0; i < o->n; i++, r = r->behind)
        bytes += r->size;
    for (lane = p->first; lane; lane = lane->next) {
        if (lane != o->lane) {
            n = may_join(lane, o->kind == LII_ORDER_REPORT ? UINT64_MAX : now_ms) ? join(p, &lane->ways[0], o, o->n, &bytes, now_ms) : 0;
            if (n == 0)
                continue;
            lane->ways[0].n_joined = n;
            lane->ways[0].is_mixed = own->is_mixed = 1;
            o->n += n;
        }
        *link = lane;
        link = &lane->ways[0].joined;
        *link = NULL;
    }
}
