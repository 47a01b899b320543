/* slot.h - the functions that the files of the plan share with each other. All of them are pure, and the poller calls
 * none of them.
 *
 * A function that takes an action returns 1 if it has filled it in. Otherwise it may lower action->at_ms to the time at
 * which its result would change. */
#ifndef LII_MAPPING_SLOT_H
#define LII_MAPPING_SLOT_H

#include "base/invariant.h"
#include "mapping/plan/plan.h"

static inline int lii_action_set(lii_action *action, int32_t kind, lii_plan_partition *partition, size_t n)
{
    action->kind = kind;
    action->partition = partition;
    action->n = n;
    return 1;
}

/* Whether at_ms has come. If not, the plan wants to be asked again by then. */
static inline int lii_is_due(uint64_t at_ms, uint64_t now_ms, lii_action *action)
{
    if (at_ms > now_ms && at_ms < action->at_ms)
        action->at_ms = at_ms;
    return at_ms <= now_ms;
}

/* Whether a batch that could start must wait for a caller in poll mode. */
static inline int lii_plan_awaits_caller(lii_plan *plan)
{
    if (plan->lacks_caller)
        plan->wants_caller = 1;
    return plan->lacks_caller;
}

static inline int lii_plan_is_leaving(const lii_plan *plan, const lii_plan_partition *partition)
{
    return !plan->is_wanted || partition->is_finished || partition->lost_ms != UINT64_MAX;
}

/* ---- plan.c */
void lii_plan_update_passing(lii_plan *plan, lii_plan_partition *partition);

/* ---- plan_check.c */
void lii_plan_check(const lii_plan *plan);
void lii_slot_check(const lii_plan_slot *slot);

/* ---- slot.c */
/* finds out anew which of its records make the next batch */
void lii_slot_cut(const lii_plan *plan, lii_plan_slot *slot);
void lii_slot_add(const lii_plan *plan, lii_plan_slot *slot, lii_plan_record *record, uint64_t now_ms);
int lii_slot_next(lii_plan *plan, lii_plan_slot *slot, uint64_t now_ms, lii_action *action); /* INVOKE or DISCARD */
int lii_slot_expire(lii_plan_slot *slot, uint64_t now_ms, lii_action *action);
int lii_slot_discard(lii_plan_slot *slot, size_t n, int32_t reason, lii_action *action);
int lii_slot_invoke(lii_plan *plan, lii_plan_slot *slot, lii_action *action);

/* ---- plan_queue.c */
int lii_plan_queue_next(lii_plan *plan, lii_plan_partition *queue, uint64_t now_ms, lii_action *action);
int lii_plan_queue_give_back(lii_plan_partition *queue, lii_action *action);
void lii_plan_queue_park(lii_plan *plan, lii_plan_slot *slot); /* the slot has become idle */

/* ---- plan_keys.c */
void lii_keyed_add(lii_plan *plan, lii_plan_partition *partition, lii_plan_record *record, uint64_t now_ms);
int lii_keyed_next(lii_plan *plan, lii_plan_partition *partition, uint64_t now_ms, lii_action *action);
/* For a partition that is leaving or held: the next action, and whether it still has a task to run. */
int lii_keyed_wind_down(lii_plan *plan, lii_plan_partition *partition, uint64_t now_ms, lii_action *action);
int lii_keyed_must_finish(const lii_plan *plan, const lii_plan_partition *partition);
/* The next action of a lost partition that still has overdue tasks. */
int lii_keyed_copy_overdue(lii_plan *plan, lii_plan_partition *partition, uint64_t now_ms, lii_action *action);
int lii_keyed_is_full(const lii_plan *plan, const lii_plan_partition *partition); /* it may fetch no more for now */
lii_plan_task *lii_keyed_pop(lii_plan_tasks *tasks); /* takes the first of those that are ready */
void lii_keyed_set_out(lii_plan_task *task, uint64_t now_ms);
/* Adds a call with the partition's first ready task to the action, after last. Returns 0 if it has to wait. */
int lii_keyed_hand_out(lii_plan *plan, lii_plan_partition *partition, uint64_t now_ms, lii_action *action,
                       lii_plan_task **last);

/* ---- plan_batches.c */
static inline int lii_plan_gathers(const lii_plan *plan)
{
    return plan->options.keys && plan->options.batch_size > 1 && plan->trial == LII_TRIAL_NONE;
}
void lii_batches_offer(lii_plan *plan, lii_plan_partition *partition, size_t n_tasks);
int lii_batches_is_complete(const lii_plan *plan, const lii_plan_partition *partition);
size_t lii_batches_wanted(const lii_plan *plan, const lii_plan_partition *partition); /* records to fetch */
lii_plan_task *lii_batches_gather(lii_plan *plan, lii_plan_partition *first, uint64_t now_ms);
int lii_batches_flush(lii_plan *plan, uint64_t now_ms, lii_action *action); /* runs a batch that is not full */

/* ---- scale.c */
uint32_t lii_scale_room(lii_plan *plan, uint64_t now_ms); /* how many more batches may start */
void lii_scale_refused(lii_plan *plan);

/* ---- tumble.c */
void lii_tumble_open(const lii_plan *plan, lii_plan_slot *slot); /* opens the window of the slot's first record */
/* Returns 1 if the window is over, so that the next batch is its final invocation. */
int lii_tumble_ends(const lii_plan *plan, lii_plan_slot *slot, uint64_t now_ms, lii_action *action);
void lii_tumble_ended(lii_plan_slot *slot);
/* a shard does not end before its window */
int lii_tumble_holds_end(const lii_plan_partition *partition, const lii_plan_record *record);

/* ---- mix.c */
int lii_mix_is_full(lii_plan *plan);
/* lets other partitions join an INVOKE or a DISCARD */
void lii_mix(lii_plan *plan, lii_action *action, uint64_t now_ms);

#endif
