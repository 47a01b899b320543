/* plan.c - which order comes next: places first, then what is to be saved, then each lane in its turn. */
#include "mapping/plan.h"

#include <string.h>

#include "mapping/slot.h"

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

static int give(lii_action *o, int32_t kind, lii_plan_partition *partition, size_t n)
{
    o->kind = kind;
    o->partition = partition;
    o->n = n;
    return 1;
}

/* ---- lanes */

void lii_plan_add(lii_plan *p, lii_plan_partition *partition, uint64_t now_ms)
{
    uint32_t i;

    partition->lost_ms = UINT64_MAX;
    partition->n_slots = p->options.n_slots;
    partition->next = NULL;
    if (p->last)
        p->last->next = partition;
    else
        p->first = partition;
    p->last = partition;
    p->n_partitions++;
    for (i = 0; i < p->options.n_slots; i++)
        lii_slot_begin(p, &partition->slots[i], now_ms);
    if (partition->is_finished)
        partition->state = LII_PARTITION_STOPPED;
    else
        p->n_starting++;
}

static void set_position(lii_plan *p, lii_plan_partition *partition)
{
    if (!partition->has_position)
        p->n_starting--;
    partition->has_position = 1;
}

static void pass(lii_plan *p, lii_plan_partition *partition, int is_passing)
{
    p->n_passing += (size_t)is_passing - (size_t)partition->is_passing;
    partition->is_passing = is_passing;
}

void lii_plan_update_passing(lii_plan *p, lii_plan_partition *partition)
{
    pass(p, partition, partition->first && partition->first->is_finished && !lii_tumble_holds_end(partition, partition->first) && partition->state == LII_PARTITION_OPEN && partition->lost_ms != 0);
}

void lii_plan_fetched(lii_plan *p, lii_plan_partition *partition, lii_plan_record *records, int is_all, uint64_t now_ms)
{
    lii_plan_slot *slot = p->options.is_queue && !p->options.is_ordered ? lii_slot_free(p, partition) : NULL;
    lii_plan_record *r, *next;

    set_position(p, partition);
    partition->troubles = 0;
    partition->ready_ms = is_all ? UINT64_MAX : 0;
    for (r = records; r; r = next) {
        next = r->next;
        r->next = NULL;
        if (partition->last)
            partition->last->next = r;
        else
            partition->first = r;
        partition->last = r;
        partition->n++;
        partition->bytes += r->size;
        partition->is_ended |= r->is_end;
        if (!r->is_finished)
            lii_slot_add(p, slot ? slot : &partition->slots[r->key % p->options.n_slots], r, now_ms);
    }
    lii_plan_update_passing(p, partition);
}

void lii_plan_ready(lii_plan *p)
{
    lii_plan_partition *partition;

    for (partition = p->first; partition; partition = partition->next)
        if (partition->troubles == 0)
            partition->ready_ms = 0;
}

/* Whoever restarts a server does not wait for its mappings for long. */
void lii_plan_troubled(lii_plan_partition *partition, int is_started, uint64_t now_ms)
{
    uint64_t wait_ms = lii_plan_backoff_ms(++partition->troubles);

    if (!is_started)
        partition->state = LII_PARTITION_NEW;
    partition->ready_ms = now_ms + (wait_ms < TROUBLE_MOST_MS ? wait_ms : TROUBLE_MOST_MS);
}

void lii_plan_revoked(lii_plan *p, lii_plan_partition *partition, uint64_t deadline_ms)
{
    partition->lost_ms = deadline_ms;
    lii_plan_update_passing(p, partition);
}

static int is_running(const lii_plan_partition *partition)
{
    size_t i;

    for (i = 0; i < partition->n_slots; i++)
        if (partition->slots[i].state != LII_SLOT_IDLE)
            return 1;
    return 0;
}

int lii_plan_is_over(const lii_plan_partition *partition)
{
    return partition->state == LII_PARTITION_STOPPED && !is_running(partition);
}

lii_plan_record *lii_plan_remove(lii_plan *p, lii_plan_partition *partition)
{
    lii_plan_partition *before = NULL, *l;

    for (l = p->first; l; l = l->next) {
        if (l->next == partition)
            before = l;
        if (l->parents[0] == partition)
            l->parents[0] = NULL;
        if (l->parents[1] == partition)
            l->parents[1] = NULL;
    }
    pass(p, partition, 0);
    if (!partition->has_position && !partition->is_finished)
        p->n_starting--;
    if (before)
        before->next = partition->next;
    else
        p->first = partition->next;
    if (p->last == partition)
        p->last = before;
    if (p->at == partition)
        p->at = partition->next;
    p->n_partitions--;
    return partition->first;
}

/* ---- the store */

lii_plan_record *lii_plan_passed(const lii_plan_partition *partition)
{
    lii_plan_record *r = partition->first;

    while (r && r->next && r->next->is_finished && !lii_tumble_holds_end(partition, r->next))
        r = r->next;
    return r;
}

lii_plan_record *lii_plan_saved(lii_plan *p, lii_plan_partition *partition, lii_plan_record *passed)
{
    lii_plan_record *first = partition->first, *r;

    for (r = first; r; r = r->next) {
        partition->n--;
        partition->bytes -= r->size;
        partition->is_finished |= r->is_end;
        if (r == passed)
            break;
    }
    partition->first = passed->next;
    if (!partition->first)
        partition->last = NULL;
    passed->next = NULL;
    p->n_unsaved = 0;
    p->options.needs_positions = 0;
    lii_plan_update_passing(p, partition);
    return first;
}

void lii_plan_unsaved(lii_plan *p, uint64_t now_ms)
{
    p->save_ms = now_ms + lii_plan_backoff_ms(++p->n_unsaved);
}

/* ---- orders */

static int is_ready(const lii_plan_partition *partition, uint64_t now_ms, lii_action *o)
{
    if (partition->ready_ms > now_ms && partition->ready_ms < o->at_ms)
        o->at_ms = partition->ready_ms;
    return partition->ready_ms <= now_ms;
}

/* Each lane is told to its source when it appears, and asked for its place even if it has to wait for its parents: a lane that begins
 * at the latest record begins there now (ESM-105, 352). */
static int start_partitions(lii_plan *p, uint64_t now_ms, lii_action *o)
{
    lii_plan_partition *partition;

    for (partition = p->first; partition; partition = partition->next) {
        if (partition->has_position || partition->state == LII_PARTITION_STOPPED || partition->lost_ms != UINT64_MAX || !is_ready(partition, now_ms, o))
            continue;
        if (partition->state == LII_PARTITION_OPEN)
            return give(o, LII_ACTION_FETCH, partition, 0);
        partition->state = LII_PARTITION_OPEN;
        return give(o, LII_ACTION_START, partition, 0);
    }
    return 0;
}

static int may_save(const lii_plan *p)
{
    return !p->options.needs_positions || p->n_starting == 0;
}

static int save(const lii_plan *p, uint64_t now_ms, lii_action *o)
{
    if (p->n_passing == 0 || !may_save(p))
        return 0;
    if (p->save_ms <= now_ms)
        return give(o, LII_ACTION_SAVE, NULL, p->n_passing);
    if (p->save_ms < o->at_ms)
        o->at_ms = p->save_ms;
    return 0;
}

/* A lane that is finished, taken away or not wanted: what runs may end, what it has passed is saved, then it is stopped. */
static int stop(lii_plan *p, lii_plan_partition *partition, uint64_t now_ms, lii_action *o)
{
    int is_open;

    if (partition->lost_ms > now_ms && (is_running(partition) || (partition->is_passing && may_save(p)))) {
        if (partition->lost_ms < o->at_ms)
            o->at_ms = partition->lost_ms;
        return 0;
    }
    pass(p, partition, 0);
    is_open = partition->state == LII_PARTITION_OPEN;
    partition->state = LII_PARTITION_STOPPED;
    return is_open && give(o, LII_ACTION_STOP, partition, 0);
}

static int is_child(const lii_plan_partition *partition)
{
    return (partition->parents[0] && !partition->parents[0]->is_finished) || (partition->parents[1] && !partition->parents[1]->is_finished);
}

static int fetch(lii_plan *p, lii_plan_partition *partition, uint64_t now_ms, lii_action *o)
{
    size_t n = partition->is_ended || is_child(partition) ? 0 : lii_slots_lack(p, partition);
    size_t room = p->options.ahead > partition->n ? p->options.ahead - partition->n : 0;

    if (n == 0 || room == 0 || partition->bytes >= p->options.ahead_bytes || !is_ready(partition, now_ms, o))
        return 0;
    o->wanted = n < room ? n : room;
    n = p->options.is_queue && !p->options.is_ordered && o->wanted > p->options.batch_size ? p->options.batch_size : o->wanted;
    return give(o, LII_ACTION_FETCH, partition, n < p->options.fetch_max ? n : p->options.fetch_max);
}

static int partition_next(lii_plan *p, lii_plan_partition *partition, uint64_t now_ms, lii_action *o)
{
    uint32_t i;

    if (partition->state == LII_PARTITION_STOPPED)
        return 0;
    if (!p->is_wanted || partition->is_finished || partition->lost_ms != UINT64_MAX)
        return stop(p, partition, now_ms, o);
    if (partition->state == LII_PARTITION_NEW || !partition->has_position || p->is_held)
        return 0;
    for (i = 0; i < p->options.n_slots; i++)
        if (lii_slot_next(p, partition, i, now_ms, o)) {
            o->partition = partition;
            o->slot = i;
            return 1;
        }
    return fetch(p, partition, now_ms, o);
}

int32_t lii_plan_next(lii_plan *p, uint64_t now_ms, lii_action *o)
{
    lii_plan_partition *partition;
    size_t i;

    memset(o, 0, sizeof *o);
    o->at_ms = UINT64_MAX;
    if (p->is_wanted && p->n_starting > 0 && start_partitions(p, now_ms, o))
        return o->kind;
    if (save(p, now_ms, o))
        return o->kind;
    p->is_full = p->options.is_mixing && lii_mix_is_full(p);
    for (i = 0; i < p->n_partitions; i++) {
        partition = p->at ? p->at : p->first;
        p->at = partition->next;
        if (partition_next(p, partition, now_ms, o)) {
            if (o->kind == LII_ACTION_INVOKE || o->kind == LII_ACTION_DISCARD)
                lii_mix(p, o, now_ms);
            return o->kind;
        }
    }
    return LII_ACTION_WAIT;
}
