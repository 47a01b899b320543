/* hung.c - finds jobs whose handler has not ended long after its timeout, for li_engine_check_backends. Such a job
 * keeps its concurrency (timeout.c), so it can hold up other jobs for good. */
#include "engine/environment/hung.h"

#include "engine/environment/pool.h"

#define GRACE_NS (30 * LI_SECOND_NS)

static int is_hung_locked(const lii_env *env, uint64_t now_ns)
{
    if (!env->is_abandoned || !env->has_credit)
        return 0;
    return env->invocation->lane && now_ns >= env->invocation->end_ns + GRACE_NS;
}

static uint64_t count_hung_locked(const li_function *function, uint64_t now_ns)
{
    uint64_t n = 0;

    for (const lii_version *version = &function->latest; version; version = version->next)
        for (const lii_env *env = version->locked.all; env; env = env->next_all)
            if (is_hung_locked(env, now_ns))
                n++;
    return n;
}

static const li_function *find_held_up_locked(li_engine *engine, uint64_t now_ns)
{
    const li_function *function;
    uint64_t n_unreserved = 0;
    size_t at = 0;

    while ((function = lii_function_next_locked(engine, &at)) != NULL) {
        uint64_t n = count_hung_locked(function, now_ns);

        if (n == 0)
            continue;
        if (function->locked.reserved >= 0)
            return function;
        n_unreserved += n;
        if (n_unreserved >= lii_credit_limit_locked(function))
            return function;
    }
    return NULL;
}

li_status lii_hung_jobs_check(li_engine *engine, li_error *err)
{
    uint64_t now_ns = lii_now_ns(engine);
    const li_function *function;
    li_status status = LI_OK;

    pthread_mutex_lock(&engine->lock);
    function = find_held_up_locked(engine, now_ns);
    if (function)
        status = lii_error(err, LI_E_IO, LI_DETAIL_NONE, function->name,
                           "%s: a job has timed out and still counts toward the concurrency limit; "
                           "its handler must return or respond",
                           function->name);
    pthread_mutex_unlock(&engine->lock);
    return status;
}
