/* shared_limits.c - lets a queue that processes share check the limits of a function and of its tenant inside the take
 * (base/sharing.h): a concurrency limit in a job queue, and a stored rate in any engine. fairness.c takes through this file,
 * and the lane or the tenant then waits for as long as the queue has said.
 *
 * The queue counts a start when it leases the event, with a margin for the way back. An event that misses that margin goes
 * back to the queue, so no start is later than the other processes believe. */
#include "base/number.h"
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

/* The limits of one take, and what could lift them while it lasts. */
typedef struct take_limits {
    lii_take_limits levels[LII_LIMIT_LEVELS];
    uint64_t n_releases;
    uint64_t n_rate_changes;
    uint64_t n_frees; /* of the tenant */
} take_limits;

static int has_limits(const lii_take_limits *limits)
{
    return limits->slots > 0 || limits->starts > 0;
}

static int has_refused(const lii_take_limits *limits)
{
    return limits->lacks_slot || limits->rate_ms > 0;
}

/* Twice the last delay, and some time to spare. It is 0 without a rate. */
static uint64_t margin_ms_locked(const li_function *function, const lii_take_limits levels[LII_LIMIT_LEVELS])
{
    const lii_take_limits *own = &levels[LII_LIMITS_OF_FUNCTION];
    const lii_take_limits *tenants = &levels[LII_LIMITS_OF_TENANT];
    uint64_t period_ms = own->starts > 0 ? own->period_ms : UINT64_MAX;
    uint64_t delay_ms = own->starts > 0 ? function->locked.rate_limit->delay_ms : 0;

    if (tenants->starts > 0) {
        period_ms = lii_min(period_ms, tenants->period_ms);
        delay_ms = lii_max(delay_ms, function->locked.tenancy->delay_ms);
    }
    return period_ms == UINT64_MAX ? 0 : 2 * delay_ms + lii_min(period_ms / SPARE_SHARE + 1, SPARE_MOST_MS);
}

static void read_limits_locked(const li_function *function, const lii_tenant *tenant, take_limits *limits)
{
    lii_take_limits *own = &limits->levels[LII_LIMITS_OF_FUNCTION];
    lii_take_limits *tenants = &limits->levels[LII_LIMITS_OF_TENANT];

    limits->n_releases = function->locked.n_releases;
    limits->n_rate_changes = function->locked.n_rate_changes;
    if (lii_has_queue_slots_locked(function))
        own->slots = (uint64_t)function->locked.reserved;
    if (lii_has_shared_rate_locked(function)) {
        own->starts = function->locked.rate_limit->n;
        own->period_ms = function->locked.rate_limit->period_ms;
    }
    if (tenant) {
        const lii_tenant_rules rules = lii_tenant_rules_locked(tenant);

        limits->n_frees = tenant->n_frees;
        tenants->slots = rules.limit > 0 ? (uint64_t)rules.limit : 0;
        tenants->starts = rules.starts;
        tenants->period_ms = rules.period_ms;
    }
    own->margin_ms = margin_ms_locked(function, limits->levels);
    tenants->margin_ms = own->margin_ms;
}

/* An invocation that has ended during the take has found no lane to wake, and a start that has gone back is not counted yet. */
static void await_limits(lii_lane *lane, lii_tenant *tenant, const take_limits *limits)
{
    const lii_take_limits *own = &limits->levels[LII_LIMITS_OF_FUNCTION];
    const lii_take_limits *tenants = &limits->levels[LII_LIMITS_OF_TENANT];
    li_function *function = lane->function;
    li_engine *engine = lane->engine;
    lii_rate_limit *rate;

    pthread_mutex_lock(&engine->lock);
    rate = function->locked.rate_limit;
    if (own->rate_ms > 0 && rate && function->locked.n_rate_changes == limits->n_rate_changes)
        rate->shared_until_ns = lii_now_ns(engine) + lii_min(own->rate_ms, WAIT_MOST_MS) * LI_MS_NS;
    if (own->lacks_slot && function->locked.n_releases == limits->n_releases)
        lii_lane_await_slot_locked(lane);
    if (tenant && tenants->rate_ms > 0)
        tenant->rate_wait_ms = lii_engine_steady_ms(engine) + lii_min(tenants->rate_ms, WAIT_MOST_MS);
    if (tenant && tenants->lacks_slot && tenant->n_frees == limits->n_frees)
        lii_tenant_await_slot_locked(tenant);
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

li_status lii_shared_limits_take(lii_batch *batch, lii_limited_take *take)
{
    lii_lane *lane = batch->lane;
    li_engine *engine = lane->engine;
    uint64_t asked_ns = lii_now_ns(engine);
    take_limits limits = { .n_frees = 0 };
    lii_take_limits *own = &limits.levels[LII_LIMITS_OF_FUNCTION];
    li_status status;

    pthread_mutex_lock(&engine->lock);
    read_limits_locked(lane->function, take->tenant, &limits);
    pthread_mutex_unlock(&engine->lock);
    if (!has_limits(own) && !has_limits(&limits.levels[LII_LIMITS_OF_TENANT]))
        return lii_queue_take(engine, take->number, take->now_ms, take->until_ms, take->max, take->leases, &take->n);
    engine->sharing.ops->limit_takes(limits.levels);
    status = lii_queue_take(engine, take->number, take->now_ms, take->until_ms, take->max, take->leases, &take->n);
    engine->sharing.ops->limit_takes(NULL);
    if (status == LI_OK && take->n > 0 && own->margin_ms > 0)
        batch->counted = (lii_counted_start){ asked_ns, asked_ns + own->margin_ms * LI_MS_NS };
    take->is_limited = has_refused(own);
    take->is_tenant_limited = has_refused(&limits.levels[LII_LIMITS_OF_TENANT]);
    if (own->lacks_slot && give_back_idle_loans(lane->function))
        own->lacks_slot = 0;
    await_limits(lane, take->tenant, &limits);
    return status;
}

int lii_shared_limits_is_in_time(uint64_t *delay_ms, const lii_counted_start *counted, uint64_t now_ns)
{
    *delay_ms = lii_min((now_ns - counted->asked_ns) / LI_MS_NS, DELAY_MOST_MS);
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
