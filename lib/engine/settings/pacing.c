/* pacing.c - li_jobs_set_priority and li_jobs_set_rate_limit. Unlike a function's other settings, these are not stored:
 * they divide the workers of one process. A consumer follows its function's limit through a lii_pacer. */
#include "base/sends.h"
#include "engine/settings/settings.h"

enum { MAX_STARTS = 1000000 };
#define MAX_PERIOD_MS (UINT64_C(366) * 24 * 60 * 60 * 1000)

static li_status find_function(li_engine *engine, const char *name, li_function **function, li_error *err)
{
    if (!engine || !name)
        return lii_is_null(err, "engine or name");
    return lii_find_unqualified(engine, name, LI_Z, function, err);
}

static li_status find_function_to_pace(li_engine *engine, const char *name, li_function **function, li_error *err)
{
    li_status status = find_function(engine, name, function, err);

    return status == LI_OK ? lii_sends_check(engine->serial, "a function's setting", err) : status;
}

li_status li_jobs_set_priority(li_engine *engine, const char *name, int32_t priority, li_error *err)
{
    li_function *function = NULL;
    li_status status = find_function_to_pace(engine, name, &function, err);

    if (status != LI_OK)
        return status;
    return lii_priority_set(function, priority) == LI_OK ? LI_OK : lii_no_memory(err, "a priority");
}

li_status li_jobs_set_rate_limit(li_engine *engine, const char *name, int64_t n, uint64_t period_ms, li_error *err)
{
    li_function *function = NULL;
    li_status status = find_function_to_pace(engine, name, &function, err);

    if (status != LI_OK)
        return status;
    if (n == LI_UNLIMITED)
        return lii_rate_limit_set(function, 0, 0);
    if (n < 1 || n > MAX_STARTS)
        return lii_error(
            err, LI_E_VALIDATION, LI_DETAIL_NONE, "n",
            "a rate limit must allow 1 to %d starts, but allows %lld; to start no jobs, pause the function", MAX_STARTS,
            (long long)n);
    if (period_ms < 1 || period_ms > MAX_PERIOD_MS)
        return lii_error(err, LI_E_VALIDATION, LI_DETAIL_NONE, "period_ms",
                         "the period of a rate limit must be between 1 ms and 366 days, but is %llu ms",
                         (unsigned long long)period_ms);
    return lii_rate_limit_set(function, (size_t)n, period_ms) == LI_OK ? LI_OK : lii_no_memory(err, "a rate limit");
}

/* ---- consumers */

li_status lii_pacer_attach(li_engine *engine, const char *name, lii_pacer *pacer, li_error *err)
{
    li_status status = find_function(engine, name, &pacer->function, err);

    if (status == LI_OK)
        atomic_store(&pacer->function->pacer, pacer);
    return status;
}

/* A new consumer may have the function already. */
void lii_pacer_detach(lii_pacer *pacer)
{
    lii_pacer *own = pacer;

    if (pacer->function)
        atomic_compare_exchange_strong(&pacer->function->pacer, &own, NULL);
    pacer->function = NULL;
    atomic_store(&pacer->is_paused, 0);
}

size_t lii_pacer_allows(const lii_pacer *pacer, size_t max, uint64_t *wait_ms)
{
    const li_function *function = pacer->function;
    uint64_t now_ns;
    uint64_t at_ns = 0;
    size_t n = max;

    if (!atomic_load(&function->has_rate_limit))
        return max;
    pthread_mutex_lock(&function->engine->lock);
    now_ns = lii_now_ns(function->engine);
    if (function->locked.rate_limit)
        n = lii_rate_allows_locked(function, now_ns, max, &at_ns);
    pthread_mutex_unlock(&function->engine->lock);
    if (n == 0)
        *wait_ms = (at_ns - now_ns + LI_MS_NS - 1) / LI_MS_NS;
    return n;
}

int lii_pacer_start(const lii_pacer *pacer)
{
    return !atomic_load(&pacer->is_paused) && lii_rate_count_start(pacer->function);
}
