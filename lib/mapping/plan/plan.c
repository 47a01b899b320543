/* plan.c - the partitions of a plan, and the choice of the next action. New partitions are started first, then
 * checkpoints are saved, and then the partitions take turns to invoke and to fetch. The poller calls it; plan.h
 * describes the rules. */
#include <string.h>

#include "base/backoff.h"
#include "base/list.h"
#include "mapping/plan/slot.h"

enum { BACKOFF_FIRST_MS = 1000, BACKOFF_MAX_MS = 60000, TROUBLE_MOST_MS = 8000 };

uint64_t lii_plan_backoff_ms(uint32_t times)
{
    return lii_backoff(BACKOFF_FIRST_MS, BACKOFF_MAX_MS, times > 0 ? times - 1 : 0);
}

void lii_plan_begin(lii_plan *p, const lii_plan_options *options)
{
    LII_ASSERT(options->n_slots >= 1 && options->n_slots <= LII_SLOTS_MOST);
    memset(p, 0, sizeof *p);
    p->options = *options;
    if (options->is_scaled)
        p->limit = options->least_running;
    else if (options->most_running)
        p->limit = options->most_running;
    else
        p->limit = UINT32_MAX;
    p->is_wanted = 1;
    p->n_startable = UINT32_MAX;
}

/* ---- partitions */

void lii_plan_add(lii_plan *p, lii_plan_partition *partition, uint64_t now_ms)
{
    uint32_t i;

    partition->lost_ms = UINT64_MAX;
    LII_LIST_ADD(p->first, p->last, partition);
    p->n_partitions++;
    for (i = 0; i < p->options.n_slots; i++) {
        partition->slots[i]->partition = partition;
        partition->slots[i]->since_ms = now_ms;
        lii_slot_cut(p, partition->slots[i]);
    }
    if (partition->is_finished)
        partition->state = LII_PARTITION_STOPPED;
    else
        p->n_starting++;
    if (LII_ASSERTIONS)
        lii_plan_check(p);
}

static void set_position(lii_plan *p, lii_plan_partition *partition)
{
    if (!partition->has_position)
        p->n_starting--;
    partition->has_position = 1;
}

static void set_passing(lii_plan *p, lii_plan_partition *partition, int is_passing)
{
    if (is_passing && !partition->is_passing)
        p->n_passing++;
    else if (!is_passing && partition->is_passing)
        p->n_passing--;
    partition->is_passing = is_passing;
}

void lii_plan_update_passing(lii_plan *p, lii_plan_partition *partition)
{
    const lii_plan_record *r = partition->first;
    int has_passed = r && r->is_finished && !lii_tumble_holds_end(partition, r);
    int is_ours = partition->state == LII_PARTITION_OPEN && partition->lost_ms != 0;

    set_passing(p, partition, has_passed && is_ours);
}

void lii_plan_fetched(lii_plan *p, lii_plan_partition *partition, lii_plan_record *records, int is_all, uint64_t now_ms)
{
    lii_plan_record *r, *next;

    LII_ASSERT(partition->state == LII_PARTITION_OPEN);
    set_position(p, partition);
    partition->troubles = 0;
    partition->ready_ms = is_all ? UINT64_MAX : 0;
    for (r = records; r; r = next) {
        next = r->next;
        if (!p->options.is_scaled && !p->options.settles_each) {
            LII_LIST_ADD(partition->first, partition->last, r);
            partition->n++;
            partition->bytes += r->size;
            p->bytes += r->size;
            if (r->is_end)
                partition->is_ended = 1;
        } else if (r->is_finished) {
            r->next = p->finished;
            p->finished = r;
        }
        if (!r->is_finished && p->options.keys)
            lii_keyed_add(p, partition, r, now_ms);
        else if (!r->is_finished)
            lii_slot_add(p, partition->slots[r->key % p->options.n_slots], r, now_ms);
    }
    lii_plan_update_passing(p, partition);
    if (LII_ASSERTIONS)
        lii_plan_check(p);
}

void lii_plan_ready(lii_plan *p)
{
    lii_plan_partition *partition;

    for (partition = p->first; partition; partition = partition->next)
        if (partition->troubles == 0)
            partition->ready_ms = 0;
}

/* The backoff has a low cap, so that mappings recover soon after their server has been restarted. */
void lii_plan_troubled(lii_plan_partition *partition, int is_started, uint64_t now_ms)
{
    if (!is_started)
        partition->state = LII_PARTITION_NEW;
    partition->ready_ms = now_ms + lii_backoff(BACKOFF_FIRST_MS, TROUBLE_MOST_MS, partition->troubles);
    partition->troubles++;
}

void lii_plan_revoked(lii_plan *p, lii_plan_partition *partition, uint64_t deadline_ms)
{
    if (deadline_ms < partition->lost_ms)
        partition->lost_ms = deadline_ms;
    partition->owes_stop = 1;
    lii_plan_update_passing(p, partition);
    if (LII_ASSERTIONS)
        lii_plan_check(p);
}

int lii_plan_is_over(const lii_plan_partition *partition)
{
    return partition->state == LII_PARTITION_STOPPED && partition->n_busy == 0 && !partition->owes_stop;
}

/* An engine can be freed while a batch still waits to see that its timed-out handler has returned. */
static void forget_running(lii_plan *p, const lii_plan_partition *partition)
{
    for (uint32_t i = 0; i < p->options.n_slots; i++)
        if (partition->slots[i]->state == LII_BATCH_RUNS)
            p->n_running--;
}

lii_plan_partition *lii_plan_remove(lii_plan *p)
{
    lii_plan_partition *partition = p->first;
    lii_plan_partition *next;
    lii_plan_partition *removed = NULL;
    size_t i;

    p->first = NULL;
    p->last = NULL;
    for (; partition; partition = next) {
        next = partition->next;
        for (i = 0; i < 2; i++)
            if (partition->parents[i] && partition->parents[i]->is_removed)
                partition->parents[i] = NULL;
        if (!partition->is_removed) {
            LII_LIST_ADD(p->first, p->last, partition);
            continue;
        }
        forget_running(p, partition);
        lii_batches_offer(p, partition, 0);
        set_passing(p, partition, 0);
        if (!partition->has_position && !partition->is_finished)
            p->n_starting--;
        p->n_partitions--;
        p->bytes -= partition->bytes;
        if (p->at == partition)
            p->at = next;
        partition->next = removed;
        removed = partition;
    }
    p->starting = NULL;
    if (p->next_up && p->next_up->is_removed)
        p->next_up = NULL;
    if (LII_ASSERTIONS)
        lii_plan_check(p);
    return removed;
}

/* ---- checkpoints */

lii_plan_record *lii_plan_passed(const lii_plan_partition *partition)
{
    lii_plan_record *r = partition->first;

    while (r && r->next && r->next->is_finished && !lii_tumble_holds_end(partition, r->next))
        r = r->next;
    return r;
}

lii_plan_record *lii_plan_saved(lii_plan *p, lii_plan_partition *partition, lii_plan_record *passed)
{
    lii_plan_record *first = partition->first;
    lii_plan_record *r;

    LII_ASSERT(partition->is_passing);
    LII_ASSERT(passed->is_finished);
    partition->first = passed->next;
    if (!partition->first)
        partition->last = NULL;
    passed->next = NULL;
    for (r = first; r; r = r->next) {
        LII_ASSERT(r->is_finished); /* a checkpoint never passes a record that is still to be delivered */
        partition->n--;
        partition->bytes -= r->size;
        p->bytes -= r->size;
        if (r->is_end)
            partition->is_finished = 1;
    }
    p->n_unsaved = 0;
    p->options.needs_positions = 0;
    lii_plan_update_passing(p, partition);
    if (LII_ASSERTIONS)
        lii_plan_check(p);
    return first;
}

void lii_plan_unsaved(lii_plan *p, uint64_t now_ms)
{
    p->save_ms = now_ms + lii_backoff(BACKOFF_FIRST_MS, TROUBLE_MOST_MS, p->n_unsaved);
    p->n_unsaved++;
}

/* ---- actions */

/* A partition is started and asked for its position as soon as it appears, even if it has to wait for its parents:
 * LATEST means the latest record now (ESM-105, 352). A scaled queue has no position, and is never asked for one. */
static int start(lii_plan *p, uint64_t now_ms, lii_action *a)
{
    size_t i;

    for (i = 0; i < p->n_partitions; i++) {
        lii_plan_partition *partition = p->starting ? p->starting : p->first;

        if (!partition->has_position && partition->state != LII_PARTITION_STOPPED && partition->lost_ms == UINT64_MAX &&
            lii_is_due(partition->ready_ms, now_ms, a)) {
            if (partition->state == LII_PARTITION_NEW) {
                partition->state = LII_PARTITION_OPEN;
                return lii_action_set(a, LII_ACTION_START, partition, 0);
            }
            if (!p->options.is_scaled)
                return lii_action_set(a, LII_ACTION_FETCH, partition, 0);
            set_position(p, partition);
        }
        p->starting = partition->next;
    }
    return 0;
}

static int may_save(const lii_plan *p)
{
    return !p->options.needs_positions || p->n_starting == 0;
}

static int tell_stop(lii_plan_partition *partition, lii_action *a)
{
    partition->owes_stop = 0;
    return lii_action_set(a, LII_ACTION_STOP, partition, 0);
}

/* A partition that is finished, revoked or unwanted is stopped when its batches have ended and its checkpoint is saved,
 * or at its deadline. */
static int stop(lii_plan *p, lii_plan_partition *partition, uint64_t now_ms, lii_action *a)
{
    int is_open = partition->state == LII_PARTITION_OPEN;
    int has_work = partition->n_busy > 0 || lii_keyed_must_finish(p, partition);

    if ((has_work || (partition->is_passing && may_save(p))) && !lii_is_due(partition->lost_ms, now_ms, a))
        return 0;
    set_passing(p, partition, 0);
    partition->state = LII_PARTITION_STOPPED;
    return (is_open || partition->owes_stop) && tell_stop(partition, a);
}

int lii_plan_waits_for_parent(const lii_plan_partition *partition)
{
    return (partition->parents[0] && !partition->parents[0]->is_finished) ||
           (partition->parents[1] && !partition->parents[1]->is_finished);
}

/* Each partition keeps its share, so that blocked ones cannot stop the others. */
int lii_plan_is_over_budget(const lii_plan *p, const lii_plan_partition *partition)
{
    size_t budget = p->options.ahead_bytes;

    return p->bytes >= budget && partition->bytes > 0 && partition->bytes >= budget / p->n_partitions;
}

/* Fetches as many records as fill the next batch of each slot. */
static int fetch(const lii_plan *p, lii_plan_partition *partition, uint64_t now_ms, lii_action *a)
{
    size_t n = 0;
    size_t room;
    uint32_t i;

    if (partition->is_ended || lii_plan_waits_for_parent(partition))
        return 0;
    if (partition->n >= p->options.ahead || lii_plan_is_over_budget(p, partition))
        return 0;
    for (i = 0; i < p->options.n_slots; i++) {
        const lii_plan_slot *slot = partition->slots[i];
        size_t waiting = slot->n - slot->n_parted;

        if (waiting < p->options.batch_size && !(slot->n_parts == 0 && slot->cut.is_closed))
            n += p->options.batch_size - waiting;
    }
    if (n == 0 || !lii_is_due(partition->ready_ms, now_ms, a))
        return 0;
    room = p->options.ahead - partition->n;
    if (n > room)
        n = room;
    a->wanted = n;
    if (n > p->options.fetch_max)
        n = p->options.fetch_max;
    return lii_action_set(a, LII_ACTION_FETCH, partition, n);
}

/* Each new subscription would bring an overdue record closer to its deletion. A source subscribes again only after its
 * lost partition is stopped, so that waits until the destination has a copy of each such record. */
static int awaits_copies(const lii_plan *p, const lii_plan_partition *partition)
{
    int is_lost = partition->lost_ms != UINT64_MAX;

    return is_lost && partition->tasks.n_overdue > 0 && p->is_wanted && !p->is_held;
}

static int partition_next(lii_plan *p, lii_plan_partition *partition, uint64_t now_ms, lii_action *a)
{
    int is_leaving = lii_plan_is_leaving(p, partition);
    int gives_back = is_leaving || p->is_held || p->is_shedding;
    uint32_t i;

    if (partition->state == LII_PARTITION_STOPPED)
        return partition->owes_stop && tell_stop(partition, a);
    if (awaits_copies(p, partition))
        return lii_keyed_copy_overdue(p, partition, now_ms, a);
    if ((is_leaving || p->is_held) && p->options.keys && lii_keyed_wind_down(p, partition, now_ms, a))
        return 1;
    if (gives_back && p->options.is_scaled && lii_plan_queue_give_back(partition, a))
        return 1;
    if (is_leaving)
        return stop(p, partition, now_ms, a);
    if (!partition->has_position || p->is_held || p->is_shedding)
        return 0;
    if (p->options.keys)
        return lii_keyed_next(p, partition, now_ms, a);
    if (p->options.is_scaled)
        return lii_plan_queue_next(p, partition, now_ms, a);
    for (i = 0; i < p->options.n_slots; i++) {
        uint32_t k = (partition->first_slot + i) % p->options.n_slots;

        if (!lii_slot_next(p, partition->slots[k], now_ms, a))
            continue;
        if (p->n_startable != UINT32_MAX)
            partition->first_slot = k + 1;
        return 1;
    }
    return fetch(p, partition, now_ms, a);
}

static int32_t choose_action(lii_plan *p, uint64_t now_ms, lii_action *a)
{
    size_t i;

    memset(a, 0, sizeof *a);
    a->at_ms = UINT64_MAX;
    if (p->n_starting > 0 && p->is_wanted && start(p, now_ms, a))
        return a->kind;
    if (p->n_passing > 0 && may_save(p) && lii_is_due(p->save_ms, now_ms, a)) {
        lii_action_set(a, LII_ACTION_SAVE, NULL, p->n_passing);
        return a->kind;
    }
    p->is_full = LII_FULL_UNKNOWN;
    if (p->next_up && p->n_startable > 0) {
        p->at = p->next_up;
        p->next_up = NULL;
    }
    for (i = 0; i < p->n_partitions; i++) {
        lii_plan_partition *partition = p->at ? p->at : p->first;

        p->at = partition->next;
        if (!partition_next(p, partition, now_ms, a))
            continue;
        if (a->slot)
            lii_mix(p, a, now_ms);
        return a->kind;
    }
    if (lii_plan_gathers(p) && lii_batches_flush(p, now_ms, a))
        return a->kind;
    return LII_ACTION_WAIT;
}

int32_t lii_plan_next(lii_plan *p, uint64_t now_ms, lii_action *a)
{
    int32_t kind = choose_action(p, now_ms, a);

    if (kind == LII_ACTION_WAIT)
        LII_ASSERT(a->at_ms > now_ms); /* otherwise the poller would spin */
    if (kind == LII_ACTION_INVOKE) {
        LII_ASSERT(p->is_wanted && !p->is_held && !p->lacks_caller);
        LII_ASSERT(a->n <= p->options.batch_size);
        LII_ASSERT(a->n > 0 || a->last_call != LII_LAST_NONE);
    }
    if (LII_ASSERTIONS)
        lii_plan_check(p);
    return kind;
}
