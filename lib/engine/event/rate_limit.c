/* rate_limit.c - lets at most n events of a function start in any period. It remembers the last n starts, so the next
 * may come one period after the oldest. lane.c asks before it takes events, and attempt.c counts each start. */
#include "engine/event/event.h"

/* When the start that is so many places after the oldest leaves the period. */
static uint64_t free_ns(const lii_rate_limit *limit, size_t places)
{
    uint64_t start_ns = limit->starts_ns[(limit->oldest + places) % limit->n];

    return start_ns == 0 ? 0 : start_ns - 1 + limit->period_ns;
}

size_t lii_rate_allows_locked(const li_function *function, uint64_t now_ns, size_t max, uint64_t *at_ns)
{
    const lii_rate_limit *limit = function->locked.rate_limit;
    size_t n = 0;

    *at_ns = free_ns(limit, 0);
    while (n < max && n < limit->n && free_ns(limit, n) <= now_ns)
        n++;
    return n;
}

int lii_rate_count_start(li_function *function)
{
    li_engine *engine = function->engine;
    lii_rate_limit *limit;
    uint64_t now_ns;
    int is_allowed;

    if (!atomic_load(&function->has_rate_limit))
        return 1;
    pthread_mutex_lock(&engine->lock);
    limit = function->locked.rate_limit;
    now_ns = lii_now_ns(engine);
    is_allowed = !limit || free_ns(limit, 0) <= now_ns;
    if (limit && is_allowed) {
        limit->starts_ns[limit->oldest] = now_ns + 1;
        limit->oldest = (limit->oldest + 1) % limit->n;
    }
    pthread_mutex_unlock(&engine->lock);
    return is_allowed;
}

/* The newest starts still count under a changed limit. */
static void copy_starts(lii_rate_limit *to, const lii_rate_limit *from)
{
    for (size_t back = 1; back <= to->n && back <= from->n; back++)
        to->starts_ns[to->n - back] = from->starts_ns[(from->oldest + from->n - back) % from->n];
}

li_status lii_rate_limit_set(li_function *function, size_t n, uint64_t period_ms)
{
    li_engine *engine = function->engine;
    lii_rate_limit *limit = NULL;
    const lii_pacer *pacer = atomic_load(&function->pacer);
    lii_rate_limit *old;

    if (n > 0) {
        limit = lii_zalloc(&engine->allocator, sizeof *limit + n * sizeof limit->starts_ns[0]);
        if (!limit)
            return LI_E_NOMEM;
        limit->n = n;
        limit->period_ns = period_ms * LI_MS_NS;
    }
    pthread_mutex_lock(&engine->lock);
    old = function->locked.rate_limit;
    if (limit && old)
        copy_starts(limit, old);
    function->locked.rate_limit = limit;
    atomic_store(&function->has_rate_limit, limit != NULL);
    for (lii_lane *lane = function->locked.lanes; lane; lane = lane->next)
        lii_lane_arm_locked(lane, lii_now_ns(engine));
    pthread_mutex_unlock(&engine->lock);
    lii_free(&engine->allocator, old);
    if (pacer)
        pacer->wake(pacer->user);
    return LI_OK;
}
