/* shared_limits.c - lets a queue that processes share check a function's limits inside the take (base/sharing.h): the
 * concurrency limit in a job queue, and a stored rate in any engine. lane.c takes through this file, and the lane then waits
 * for as long as the queue has said.
 *
 * The queue counts a start when it leases the event, with a margin for the way back. An event that misses that margin goes
 * back to the queue, so no start is later than the other processes believe. */
#include "engine/base/calls.h"
#include "engine/event/event.h"

enum { SPARE_SHARE = 50, SPARE_MOST_MS = 200 }; /* of the period */
enum { DELAY_MOST_MS = 10000 };
enum { WAIT_MOST_MS = 5000 }; /* for a rate, because nothing reports the starts that another process gives back */

int lii_has_shared_rate_locked(const li_function *function)
{
    const lii_rate_limit *rate = function->locked.rate_limit;

    return rate && rate->is_stored && function->engine->sharing.ops;
}

/* Twice the last delay, and some time to spare. */
static uint64_t margin_ms_of(const lii_rate_limit *rate)
{
    uint64_t spare_ms = rate->period_ms / SPARE_SHARE + 1;

    return 2 * rate->delay_ms + (spare_ms < SPARE_MOST_MS ? spare_ms : SPARE_MOST_MS);
}

static lii_take_limits read_limits_locked(const li_function *function)
{
    const lii_rate_limit *rate = function->locked.rate_limit;
    lii_take_limits limits = { .slots = 0 };

    if (lii_has_queue_slots_locked(function))
        limits.slots = (uint64_t)function->locked.reserved;
    if (lii_has_shared_rate_locked(function)) {
        limits.starts = rate->n;
        limits.period_ms = rate->period_ms;
        limits.margin_ms = margin_ms_of(rate);
    }
    return limits;
}

/* An invocation that has ended during the take has found no lane to wake, and a start that has gone back is not counted yet. */
static void await_limits(lii_lane *lane, const lii_take_limits *limits, uint64_t n_releases, uint64_t n_rate_changes)
{
    li_function *function = lane->function;
    li_engine *engine = lane->engine;
    uint64_t wait_ms = limits->rate_ms < WAIT_MOST_MS ? limits->rate_ms : WAIT_MOST_MS;
    lii_rate_limit *rate;

    pthread_mutex_lock(&engine->lock);
    rate = function->locked.rate_limit;
    if (limits->rate_ms > 0 && rate && function->locked.n_rate_changes == n_rate_changes)
        rate->shared_until_ns = lii_now_ns(engine) + wait_ms * LI_MS_NS;
    if (limits->lacks_slot && function->locked.n_releases == n_releases)
        lii_lane_await_slot_locked(lane);
    pthread_mutex_unlock(&engine->lock);
}

/* A take cannot use what this process has borrowed for its other invocations. Returns 1 if some of that was idle. */
static int give_back_idle_loans(li_function *function)
{
    li_engine *engine = function->engine;
    int has_idle_loans;

    pthread_mutex_lock(&engine->lock);
    has_idle_loans = function->locked.lent > function->locked.n_loans;
    pthread_mutex_unlock(&engine->lock);
    if (has_idle_loans)
        engine->sharing.ops->give_back(engine->sharing.self, function->name);
    return has_idle_loans;
}

li_status lii_shared_limits_take(lii_batch *batch, uint64_t now_ms, uint64_t until_ms, size_t max, li_lease *leases)
{
    lii_lane *lane = batch->lane;
    li_engine *engine = lane->engine;
    uint64_t asked_ns = lii_now_ns(engine);
    uint64_t n_releases, n_rate_changes;
    lii_take_limits levels[LII_LIMIT_LEVELS] = { { 0 } };
    lii_take_limits limits;
    li_status status;

    pthread_mutex_lock(&engine->lock);
    limits = read_limits_locked(lane->function);
    n_releases = lane->function->locked.n_releases;
    n_rate_changes = lane->function->locked.n_rate_changes;
    pthread_mutex_unlock(&engine->lock);
    if (limits.slots == 0 && limits.starts == 0)
        return lii_queue_take(engine, lane->number, now_ms, until_ms, max, leases, &batch->n);
    levels[LII_LIMITS_OF_FUNCTION] = limits;
    engine->sharing.ops->limit_takes(levels);
    status = lii_queue_take(engine, lane->number, now_ms, until_ms, max, leases, &batch->n);
    engine->sharing.ops->limit_takes(NULL);
    limits = levels[LII_LIMITS_OF_FUNCTION];
    if (status == LI_OK && batch->n > 0 && limits.starts > 0)
        batch->counted = (lii_counted_start){ asked_ns, asked_ns + limits.margin_ms * LI_MS_NS };
    if (limits.lacks_slot && give_back_idle_loans(lane->function))
        limits.lacks_slot = 0;
    if (limits.lacks_slot || limits.rate_ms > 0)
        await_limits(lane, &limits, n_releases, n_rate_changes);
    return status;
}

int lii_shared_limits_is_in_time(lii_rate_limit *rate, const lii_counted_start *counted, uint64_t now_ns)
{
    uint64_t delay_ms = (now_ns - counted->asked_ns) / LI_MS_NS;

    rate->delay_ms = delay_ms < DELAY_MOST_MS ? delay_ms : DELAY_MOST_MS;
    return now_ns <= counted->latest_ns;
}

void lii_shared_limits_note_unused(li_function *function)
{
    pthread_mutex_lock(&function->engine->lock);
    if (function->locked.rate_limit)
        function->locked.rate_limit->shared_until_ns = 0;
    lii_rate_changed_locked(function);
    pthread_mutex_unlock(&function->engine->lock);
}

/* A handler that has timed out and keeps its concurrency needs a loan from now on, because its lease ends. */
void lii_shared_limits_end_attempt(li_invocation *inv)
{
    li_engine *engine = inv->engine;
    int has_slot, is_still_running;

    pthread_mutex_lock(&engine->lock);
    has_slot = lii_has_queue_slots_locked(inv->function);
    if (inv->env->is_abandoned)
        lii_loan_take_locked(inv->env);
    is_still_running = inv->env->has_loan;
    pthread_mutex_unlock(&engine->lock);
    if (has_slot)
        engine->sharing.ops->end_attempt(engine->sharing.self, inv->lease_token, is_still_running);
}
