/* ways.c - the batches of a way: cut, tried again, halved, given up (ESM-50..55, 170..178). */
#include "mapping/ways.h"

void lii_way_begin(const lii_plan *p, lii_plan_way *way, uint64_t now_ms)
{
    way->since_ms = now_ms;
    lii_cut_begin(&way->cut, p->options.batch_size, p->options.max_bytes);
    way->cut.bytes = p->options.envelope;
}

/* The record of another tumbling window closes the batch, and one that is spoiled. */
static void cut_add(const lii_plan *p, lii_plan_way *way, const lii_plan_record *r)
{
    if (r->until_ms != 0 && lii_tumble_may_join(p, way, r))
        lii_cut_add(&way->cut, r->size);
    else
        way->cut.is_closed = 1;
}

void lii_way_add(const lii_plan *p, lii_plan_way *way, lii_plan_record *r, uint64_t now_ms)
{
    r->behind = NULL;
    if (way->first) {
        way->last->behind = r;
    } else {
        way->first = r;
        if (p->options.is_window_of_record)
            way->since_ms = now_ms;
    }
    way->last = r;
    way->n++;
    if (way->n_parts == 0)
        cut_add(p, way, r);
}

/* The one whose batch waits for more, while its window lasts; NULL: there is none. */
static lii_plan_way *way_open(const lii_plan *p, lii_plan_lane *lane)
{
    uint32_t i = 0;

    while (i < p->options.n_ways && (lane->ways[i].n == 0 || lane->ways[i].n_parts > 0 || lane->ways[i].cut.is_closed || lane->ways[i].state != LII_WAY_IDLE))
        i++;
    return p->options.window_ms > 0 && i < p->options.n_ways ? &lane->ways[i] : NULL;
}

lii_plan_way *lii_way_free(const lii_plan *p, lii_plan_lane *lane)
{
    lii_plan_way *open = way_open(p, lane);
    uint32_t i = 0;

    while (!open && i < p->options.n_ways && lane->ways[i].n > 0)
        i++;
    return open || i == p->options.n_ways ? open : &lane->ways[i];
}

size_t lii_ways_lack(const lii_plan *p, lii_plan_lane *lane)
{
    size_t lack = 0, waiting;
    uint32_t i, most = p->options.most_running ? p->options.most_running : UINT32_MAX;

    if (p->options.is_queue && !p->options.is_ordered) {
        const lii_plan_way *open = way_open(p, lane);

        if (open)
            return p->options.batch_size - open->n;
        most = most > p->n_running ? most - p->n_running : 0;
        for (i = 0; i < p->options.n_ways && lack < most; i++)
            lack += lane->ways[i].n == 0;
        return lack * p->options.batch_size;
    }
    for (i = 0; i < p->options.n_ways; i++) {
        const lii_plan_way *way = &lane->ways[i];

        waiting = way->n - way->n_parted;
        if (waiting < p->options.batch_size && !(way->n_parts == 0 && way->cut.is_closed))
            lack += p->options.batch_size - waiting;
    }
    return lack;
}

/* ---- what becomes of a batch */

static void cut_again(const lii_plan *p, lii_plan_way *way)
{
    const lii_plan_record *r;

    lii_way_begin(p, way, way->since_ms);
    for (r = way->first; r && !way->cut.is_closed; r = r->behind)
        cut_add(p, way, r);
}

/* The first n records of the way, which are of one part or of none. What is left of the part is a batch of its own (ESM-175). */
static void finish(lii_plan *p, lii_plan_lane *lane, lii_plan_way *way, size_t n)
{
    lii_plan_part *part = way->n_parts ? &way->parts[way->n_parts - 1] : NULL;
    size_t i;

    for (i = 0; i < n; i++) {
        way->first->is_finished = 1;
        way->first = way->first->behind;
    }
    way->n -= n;
    if (!part)
        way->n_parted = 0;
    if (part) {
        way->n_parted -= n;
        part->n -= (uint32_t)n;
        part->attempts = 0;
        way->n_parts -= part->n == 0;
    }
    if (way->n_parts == 0)
        cut_again(p, way);
    lii_lane_look(p, lane);
}

static void halve(lii_plan_way *way)
{
    lii_plan_part *rest = &way->parts[way->n_parts - 1], *first = &way->parts[way->n_parts++];

    first->n = rest->n - rest->n / 2;
    rest->n /= 2;
    first->attempts = rest->attempts = 0;
}

/* 0: its lane was stopped, and what became of the batch changes nothing any more. */
static int ends(lii_plan *p, const lii_plan_lane *lane, lii_plan_way *way)
{
    p->n_running -= way->state == LII_WAY_RUNS;
    way->state = LII_WAY_IDLE;
    return lane->state != LII_LANE_STOPPED;
}

static void end_last_call(lii_plan *p, lii_plan_lane *lane, lii_plan_way *way)
{
    way->n_parts--;
    lii_tumble_ended(way);
    cut_again(p, way);                 /* records may have come meanwhile */
    lii_lane_look(p, lane);
}

void lii_plan_answered(lii_plan *p, lii_plan_lane *lane, uint32_t i, size_t n_done, int is_error, uint64_t now_ms)
{
    lii_plan_way *way = &lane->ways[i];
    lii_plan_part *part = &way->parts[way->n_parts - 1];

    if (!ends(p, lane, way))
        return;
    way->refusals = 0;
    way->not_before_ms = 0;
    way->since_ms = now_ms;
    part->attempts++;
    if (way->last_call != LII_LAST_NONE && part->n == 0) {
        if (n_done > 0)
            end_last_call(p, lane, way);
        else
            way->not_before_ms = now_ms + lii_plan_backoff_ms(part->attempts);
        return;
    }
    if (p->options.is_queue) {
        if (n_done < part->n)
            way->n_parts = 0;
        finish(p, lane, way, n_done < part->n ? way->n : part->n);
        return;
    }
    if (n_done > 0)
        finish(p, lane, way, n_done);
    else if (is_error && p->options.is_halving && way->is_mixed)
        part->attempts = 0;            /* each lane's records go on alone */
    else if (is_error && p->options.is_halving && part->n > 1 && way->n_parts < LII_PARTS_MOST)
        halve(way);
    else
        way->not_before_ms = now_ms + lii_plan_backoff_ms(part->attempts);
}

void lii_plan_refused(lii_plan *p, lii_plan_lane *lane, uint32_t i, uint64_t now_ms)
{
    lii_plan_way *way = &lane->ways[i];

    way->is_unreported = way->state == LII_WAY_REPORTS;
    if (ends(p, lane, way))
        way->not_before_ms = now_ms + lii_plan_backoff_ms(++way->refusals);
}

void lii_plan_reported(lii_plan *p, lii_plan_lane *lane, uint32_t i, uint64_t now_ms)
{
    lii_plan_way *way = &lane->ways[i];

    if (!ends(p, lane, way))
        return;
    way->not_before_ms = 0;
    way->is_unreported = 0;
    if (way->n_given_up == 0)
        end_last_call(p, lane, way);
    else
        finish(p, lane, way, way->n_given_up);
    (void)now_ms;
}

/* ---- what comes next */

static void not_before(lii_order *o, uint64_t at_ms)
{
    if (at_ms < o->at_ms)
        o->at_ms = at_ms;
}

/* How many of its first records are too old. They go alone: younger ones of the same batch are delivered (ESM-172). */
static size_t expired(const lii_plan_way *way, size_t most, uint64_t now_ms, lii_order *o)
{
    const lii_plan_record *r = way->first;
    size_t n = 0;

    if (most == 0 || r->until_ms == 0)
        return most > 0;
    for (; n < most && r->until_ms <= now_ms && r->until_ms != 0; n++)
        r = r->behind;
    if (n == 0)
        not_before(o, r->until_ms);
    return n;
}

static int give_up(lii_plan_way *way, size_t n, uint32_t attempts, int32_t reason, lii_order *o)
{
    way->state = LII_WAY_REPORTS;
    way->n_given_up = (uint32_t)n;
    o->kind = LII_ORDER_REPORT;
    o->n = n;
    o->attempts = attempts;
    o->reason = reason;
    return 1;
}

int lii_way_next(lii_plan *p, lii_plan_lane *lane, uint32_t i, uint64_t now_ms, lii_order *o)
{
    lii_plan_way *way = &lane->ways[i];
    lii_plan_part *part = way->n_parts ? &way->parts[way->n_parts - 1] : NULL;
    size_t n;

    if (way->state != LII_WAY_IDLE || lane->is_passing)
        return 0;
    if (way->is_unreported && way->not_before_ms > now_ms) {
        not_before(o, way->not_before_ms);
        return 0;
    }
    if (!part && lii_tumble_ends(p, lane, way, now_ms, o)) {
        part = &way->parts[way->n_parts++];
        part->n = part->attempts = 0;
    }
    if (!way->first && !part)
        return 0;
    if (part && p->options.max_attempts && part->attempts >= p->options.max_attempts)
        return give_up(way, part->n, part->attempts, LII_GIVEN_UP_RETRIES, o);
    n = way->first ? expired(way, part ? part->n : way->n, now_ms, o) : 0;
    if (n > 0)
        return give_up(way, n, part ? part->attempts : 0, way->first->until_ms ? LII_GIVEN_UP_AGE : LII_GIVEN_UP_SPOILED, o);
    if (way->not_before_ms > now_ms) {
        not_before(o, way->not_before_ms);
        return 0;
    }
    if (!part && !lane->is_ended && !p->is_full && !lii_cut_is_due(&way->cut, way->since_ms, p->options.window_ms, now_ms)) {
        not_before(o, way->since_ms + p->options.window_ms);
        return 0;
    }
    if (p->options.most_running && p->n_running >= p->options.most_running)
        return 0;
    if (!part) {
        part = &way->parts[way->n_parts++];
        part->n = (uint32_t)way->cut.n;
        part->attempts = 0;
        way->n_parted = way->cut.n;
        lii_tumble_open(p, way);
    } else {
        o->is_alone = p->options.is_halving;
    }
    way->state = LII_WAY_RUNS;
    p->n_running++;
    o->kind = LII_ORDER_INVOKE;
    o->n = part->n;
    o->last_call = part->n == 0 ? way->last_call : LII_LAST_NONE;
    o->attempts = part->attempts + 1;
    return 1;
}
