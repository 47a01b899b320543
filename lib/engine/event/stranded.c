/* stranded.c - events that wait for a deployment: a template has dropped their function or alias, or the server cannot
 * run its code. They use no retry, fail the health check, and end at their maximum age. lane.c calls this in place of
 * an attempt.
 *
 * A library's events that wait for a handler are not stranded, because the program may register it later, or may only
 * send. parked.c has those. */
#include "base/cold.h"
#include "engine/base/timers.h"
#include "engine/event/event.h"

enum { AGAIN_MS = 1000 }; /* after the queue or the deliveries have held events back */

static int is_undeployed_locked(const lii_lane *lane)
{
    return lii_lane_is_undeployed_locked(lane, lii_code_locked(lane->function, lane->qualifier));
}

/* On a shared queue, the events of a handler that the server lacks may be another program's jobs. */
const char *lii_stranded_cause_locked(const lii_lane *lane)
{
    const li_engine *engine = lane->engine;
    const lii_code *code = lii_code_locked(lane->function, lane->qualifier);
    int is_shared = (engine->queue_ops.caps & LI_QUEUE_SHARED) != 0;

    if (is_undeployed_locked(lane))
        return "it was removed from the template; add it again, or purge them";
    if (!engine->imitates_lambda || lane->function->locked.is_paused)
        return NULL;
    if (code && atomic_load(&lane->is_unrunnable))
        return "this server cannot run its code; see the log";
    if (!is_shared && lii_lane_is_parked_locked(lane, code))
        return "this server has no handler for it; start it with the function's template or module";
    return NULL;
}

/* Another server of a cluster may have the code, so stalls.c reports that wait only after some time. */
LII_COLD li_status lii_stranded_check(li_engine *engine, li_error *err)
{
    int is_shared = (engine->queue_ops.caps & LI_QUEUE_SHARED) != 0;
    li_status status = LI_OK;

    pthread_mutex_lock(&engine->lock);
    for (size_t i = 0; i < engine->locked.lanes.n && status == LI_OK; i++) {
        const lii_lane *lane = engine->locked.lanes.by_number[i];
        const char *cause = lane ? lii_stranded_cause_locked(lane) : NULL;

        if (!cause || (is_shared && !is_undeployed_locked(lane)) || lii_lane_counts_locked(lane).pending == 0)
            continue;
        status = lii_error(err, LI_E_IO, LI_DETAIL_NONE, lane->name, "the events of %s wait: %s", lane->name, cause);
    }
    pthread_mutex_unlock(&engine->lock);
    return status;
}

/* ---- the maximum age */

/* Without the function or its tombstone, neither the maximum age nor the destination is known. */
static int may_expire_locked(const lii_lane *lane)
{
    int has_rules = lii_code_locked(lane->function, lane->qualifier) || is_undeployed_locked(lane);

    return has_rules && lii_stranded_cause_locked(lane) && lii_lane_may_start_locked(lane);
}

static int is_held_back_locked(const lii_lane *lane)
{
    return lane->n_expiring > 0 || lii_unsettled_blocks_locked(lane->engine) || lii_deliveries_block_lane_locked(lane);
}

/* Returns the first time at which an event is too old, or UINT64_MAX. */
static uint64_t expiry_ms(uint64_t born_ms, uint64_t max_age_ms)
{
    return max_age_ms < UINT64_MAX - born_ms ? born_ms + max_age_ms + 1 : UINT64_MAX;
}

/* Ends the first due event if it is too old, and otherwise notes when its age began. Returns when to look again. */
static uint64_t expire_first(lii_lane *lane, uint64_t now_ms, uint64_t max_age_ms, li_status *taken)
{
    li_engine *engine = lane->engine;
    uint64_t born_ms;
    li_lease lease;
    lii_batch batch = { .lane = lane };

    *taken = lii_lane_take(&batch, now_ms, UINT64_MAX, 1, &lease);
    if (*taken != LI_OK)
        return now_ms;
    if (batch.n == 0) {
        uint64_t due_ms = lii_lane_next_due(lane);

        return due_ms > now_ms ? due_ms : now_ms + AGAIN_MS;
    }
    if (lii_lease_end_if_over(lane, &lease))
        return now_ms;
    born_ms = now_ms - lii_event_age(lease.header, lii_event_delay(engine, &lease), now_ms);
    if (expiry_ms(born_ms, max_age_ms) <= now_ms) {
        lii_lease_expire(lane, &lease, 0);
        return now_ms;
    }
    atomic_store(&lane->first_born_ms, born_ms);
    lii_lease_give_back(lane, &lease);
    return expiry_ms(born_ms, max_age_ms);
}

/* Only the event that is due first is looked at, so that a long wait costs nothing. An older one behind it, which has
 * had a retry, ends late by at most its backoff. */
LII_COLD void lii_stranded_expire(lii_lane *lane)
{
    li_engine *engine = lane->engine;
    uint64_t now_ms = lii_engine_steady_ms(engine);
    uint64_t born_ms = atomic_load(&lane->first_born_ms);
    li_status taken = LI_OK;
    lii_retry_rules rules;
    uint64_t again_ms;
    int may_expire;
    int is_held_back;

    pthread_mutex_lock(&engine->lock);
    may_expire = may_expire_locked(lane);
    is_held_back = may_expire && is_held_back_locked(lane);
    pthread_mutex_unlock(&engine->lock);
    if (!may_expire)
        return;
    lii_retry_rules_of(lane, &rules);
    again_ms = born_ms == UINT64_MAX ? now_ms : expiry_ms(born_ms, rules.limits.max_age_ms);
    if (is_held_back)
        again_ms = now_ms + AGAIN_MS;
    else if (again_ms <= now_ms)
        again_ms = expire_first(lane, now_ms, rules.limits.max_age_ms, &taken);
    lii_lane_arm_again(lane, taken, again_ms);
}
