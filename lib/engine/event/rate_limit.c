/* rate_limit.c - lets at most n events of a function start in any period. It remembers the last n starts of this process,
 * so the next may come one period after the oldest. lane.c asks before it takes events, and attempt.c counts each start.
 * rate_starts.c adds the starts of previous runs, and shared_limits.c those of other processes. */
#include "engine/event/event.h"

enum { STORE_ERROR_WAIT_MS = 1000 };

int64_t lii_rate_get_start(const lii_rate_limit *limit, size_t back)
{
    return back <= limit->n ? limit->starts_ns[(limit->oldest + limit->n - back) % limit->n] : LII_NO_START;
}

void lii_rate_add_start(lii_rate_limit *limit, int64_t start_ns)
{
    limit->starts_ns[limit->oldest] = start_ns;
    limit->oldest = (limit->oldest + 1) % limit->n;
}

uint64_t lii_rate_free_ns(const lii_rate_limit *limit, size_t back, uint64_t period_ms)
{
    int64_t start_ns = lii_rate_get_start(limit, back);
    int64_t period_ns = (int64_t)(period_ms * LI_MS_NS);

    return start_ns <= -period_ns ? 0 : (uint64_t)(start_ns + period_ns);
}

void lii_rate_copy_starts(lii_rate_limit *to, const lii_rate_limit *from)
{
    for (size_t back = to->n; back > 0; back--)
        lii_rate_add_start(to, lii_rate_get_start(from, back));
}

/* When the start that is so many places after the oldest leaves the period. */
static uint64_t free_ns(const lii_rate_limit *limit, size_t places)
{
    return lii_rate_free_ns(limit, limit->n - places, limit->period_ms);
}

size_t lii_rate_allows_locked(const li_function *function, uint64_t now_ns, size_t max, uint64_t *at_ns)
{
    const lii_rate_limit *limit = function->locked.rate_limit;
    size_t n = 0;

    *at_ns = free_ns(limit, 0);
    if (now_ns < limit->shared_until_ns) {
        *at_ns = limit->shared_until_ns;
        return 0;
    }
    while (n < max && n < limit->n && free_ns(limit, n) <= now_ns)
        n++;
    return n;
}

/* Another worker may have been first since the lane looked. */
static int count_start_locked(li_function *function, const lii_counted_start *counted)
{
    lii_rate_limit *limit = function->locked.rate_limit;
    uint64_t now_ns = lii_now_ns(function->engine);

    if (!limit)
        return 1;
    if (free_ns(limit, 0) > now_ns)
        return 0;
    if (counted->latest_ns != 0 && !lii_shared_limits_is_in_time(&limit->delay_ms, counted, now_ns))
        return 0;
    lii_rate_add_start(limit, (int64_t)now_ns);
    if (limit->n_ahead > 0)
        limit->n_ahead--;
    return 1;
}

int lii_rate_count_start(li_function *function)
{
    int is_allowed;

    if (!atomic_load(&function->has_rate_limit))
        return 1;
    pthread_mutex_lock(&function->engine->lock);
    is_allowed = count_start_locked(function, &(lii_counted_start){ 0 });
    pthread_mutex_unlock(&function->engine->lock);
    return is_allowed;
}

/* The engine logs a store that fails, and shows that in its health check. */
static void await_store_locked(lii_lane *lane)
{
    li_engine *engine = lane->engine;

    lane->blocked_until_ns = lii_now_ns(engine) +
                             lii_outage_wait_ms(&engine->outages.store, STORE_ERROR_WAIT_MS) * LI_MS_NS;
}

/* After a write, the start needs only a place among those that it has stored, however long the disk has taken. */
int lii_rate_admit(lii_lane *lane, const lii_counted_start *counted)
{
    li_function *function = lane->function;
    li_engine *engine = lane->engine;
    li_status status = LI_OK;
    uint64_t now_ns;
    int is_allowed;

    if (!atomic_load(&function->has_rate_limit))
        return 1;
    now_ns = lii_now_ns(engine);
    pthread_mutex_lock(&engine->lock);
    while (status == LI_OK && lii_rate_needs_store_locked(function, now_ns)) {
        pthread_mutex_unlock(&engine->lock);
        status = lii_rate_store_ahead(function);
        pthread_mutex_lock(&engine->lock);
    }
    if (status != LI_OK)
        await_store_locked(lane);
    is_allowed = status == LI_OK && count_start_locked(function, counted);
    pthread_mutex_unlock(&engine->lock);
    return is_allowed;
}

/* ---- changing the limit */

lii_rate_limit *lii_rate_limit_new(li_engine *engine, size_t n, uint64_t period_ms, int is_stored)
{
    lii_rate_limit *limit = lii_zalloc(&engine->allocator, sizeof *limit + n * sizeof limit->starts_ns[0]);

    if (!limit)
        return NULL;
    limit->n = n;
    limit->period_ms = period_ms;
    limit->is_stored = is_stored;
    for (size_t i = 0; i < n; i++)
        limit->starts_ns[i] = LII_NO_START;
    return limit;
}

void lii_rate_changed_locked(li_function *function)
{
    function->locked.n_rate_changes++;
    for (lii_lane *lane = function->locked.lanes; lane; lane = lane->next)
        lii_lane_arm_locked(lane, lii_now_ns(function->engine));
}

/* The newest starts still count under a changed limit. */
void lii_rate_limit_give_locked(li_function *function, lii_rate_limit *limit)
{
    lii_rate_limit *old = function->locked.rate_limit;

    if (limit && old)
        lii_rate_copy_starts(limit, old);
    function->locked.rate_limit = limit;
    atomic_store(&function->has_rate_limit, limit != NULL);
    lii_rate_changed_locked(function);
    lii_free(&function->engine->allocator, old);
}
