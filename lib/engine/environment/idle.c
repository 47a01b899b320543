/* idle.c - environments that wait: in a slot, taken and given back without a lock, or in the list of their version (engine.lock).
 * Who has waited for long, or has old code, is retired. */
#include "engine/base/timers.h"
#include "engine/environment/pool.h"

_Thread_local uint32_t lii_slot_at LII_FAST_TLS;

/* The environment of this thread's slot is with another thread (or with a call further out on this one, which comes back to
 * it): this thread uses the next one from now on. Every second one first, since processors fetch lines in pairs. */
void lii_slot_move(void)
{
    if (lii_inside_any())
        return;
    lii_slot_at += 2;
    if (lii_slot_at >= LII_FAST)
        lii_slot_at = (lii_slot_at & (LII_FAST - 1)) ^ 1;
}

/* The idle environment of a slot, which is empty then; NULL: there is none. Acquire pairs with the release that made it
 * idle: all of its last use is seen. */
static lii_env *slot_clear_locked(lii_slot *slot)
{
    unsigned idle = LII_SLOT_IDLE;
    lii_env *env = atomic_load_explicit(&slot->env, memory_order_relaxed);

    if (!atomic_compare_exchange_strong_explicit(&slot->state, &idle, LII_SLOT_EMPTY, memory_order_acquire,
                                                 memory_order_relaxed))
        return NULL;
    env->home = NULL;
    return env;
}

void lii_idle_push_locked(lii_version *version, lii_env *env)
{
    env->next_idle = version->locked.idle;
    version->locked.idle = env;
}

void lii_idle_gather_locked(lii_version *version)
{
    size_t i;

    for (i = 0; i < LII_FAST; i++) {
        lii_env *env = slot_clear_locked(&version->fast[i]);

        if (env)
            lii_idle_push_locked(version, env);
    }
}

void lii_env_leave_locked(lii_env *env)
{
    if (!env->home)
        return;
    atomic_store_explicit(&env->home->state, LII_SLOT_EMPTY, memory_order_relaxed);
    env->home = NULL;
}

int lii_idle_enter_locked(lii_env *env)
{
    lii_version *version = env->version;
    lii_slot *slot = lii_slot_of_thread(version);
    lii_env *old = slot_clear_locked(slot);

    if (old)
        lii_idle_push_locked(version, old);                 /* newest first holds */
    if (atomic_load_explicit(&slot->state, memory_order_relaxed) != LII_SLOT_EMPTY)
        return 0;
    env->home = slot;
    env->is_fast = env->is_initialised && env->code->handler.handler && env->code->run_on == LI_RUN_INLINE &&
                       env->code->active_ns == 0 && !(env->code->flags & LI_FUNCTION_DURABLE);
    atomic_store_explicit(&slot->env, env, memory_order_relaxed);
    atomic_store_explicit(&slot->state, LII_SLOT_IDLE, memory_order_release);
    return 1;
}

lii_env *lii_idle_pop_locked(lii_version *version, int which, li_slice tenant)
{
    lii_env **link = &version->locked.idle, *env;

    if (which == LII_POP_PROVISIONED && version->locked.provisioned.allocated == 0)
        return NULL;
    for (; (env = *link) != NULL; link = &env->next_idle)
        if ((which == LII_POP_PROVISIONED ? env->is_provisioned : !env->is_provisioned && (env->has_credit || which == LII_POP_ANY)) &&
            (tenant.len > 0 ? lii_slice_is(tenant, env->tenant) : env->tenant[0] == '\0')) {
            *link = env->next_idle;
            env->next_idle = NULL;
            return env;
        }
    return NULL;
}

lii_env *lii_idle_evict_locked(lii_version *version)
{
    int64_t left = LII_CONFIG(version->engine, idle_tenants);
    lii_env **link = &version->locked.idle, *env, *evicted = NULL;

    while ((env = *link) != NULL) {
        if (!env->tenant[0] || left-- > 0) {
            link = &env->next_idle;
            continue;
        }
        *link = env->next_idle;
        lii_env_unlink_locked(env);
        env->next_idle = evicted;
        evicted = env;
    }
    return evicted;
}

void lii_version_changed_locked(lii_version *version, lii_env **retired)
{
    li_function *function = version->function;
    lii_env *env, *next, *keep = NULL, **tail = &keep;
    uint64_t limit = lii_credit_limit_locked(function);

    /* relaxed: an environment that is given back just now may keep its old epoch in its slot, where the next to take it
     * sees that, or the next gathering */
    atomic_fetch_add_explicit(&version->epoch, 1, memory_order_relaxed);
    if (version == &function->latest) {
        const lii_code *code = version->locked.code;

        atomic_store_explicit(&function->fast_flags, code && code->active_ns == 0 ? code->flags | LII_FAST_LANE : 0, memory_order_relaxed);
    }
    lii_idle_gather_locked(version);
    for (env = version->locked.idle; env; env = next) {
        next = env->next_idle;
        if (env->code != version->locked.code) {
            lii_env_unlink_locked(env);
            env->next_idle = *retired;
            *retired = env;
            continue;
        }
        if (env->has_credit && (lii_credits_used_locked(function) > limit || limit == 0))
            lii_credit_give_locked(function, env);
        env->epoch = atomic_load_explicit(&version->epoch, memory_order_relaxed);
        env->next_idle = NULL;
        *tail = env;
        tail = &env->next_idle;
    }
    version->locked.idle = keep;
}

void lii_function_changed_locked(li_function *function, lii_env **retired)
{
    lii_version *version;

    for (version = &function->latest; version; version = version->next)
        lii_version_changed_locked(version, retired);
}

void lii_idle_timer_run(lii_timer *timer)
{
    lii_version *version = timer->user;
    li_engine *engine = version->engine;
    uint64_t now = lii_now_ns(engine), keep_ns = (uint64_t)LII_CONFIG(engine, env_idle_ms) * LI_MS_NS;
    uint64_t next = LI_NEVER;
    lii_env *env, *following, *retired = NULL, *keep = NULL, **tail = &keep;

    pthread_mutex_lock(&engine->lock);
    lii_idle_gather_locked(version);
    for (env = version->locked.idle; env; env = following) {
        following = env->next_idle;
        if (!env->is_provisioned && now >= env->last_used_ns && now - env->last_used_ns >= keep_ns) {
            lii_env_unlink_locked(env);
            env->next_idle = retired;
            retired = env;
            continue;
        }
        if (!env->is_provisioned && env->last_used_ns + keep_ns < next)
            next = env->last_used_ns + keep_ns;
        env->next_idle = NULL;
        *tail = env;
        tail = &env->next_idle;
    }
    version->locked.idle = keep;
    if (version->locked.all)       /* busy ones are looked at again later */
        lii_timer_set_locked(engine, timer, next == LI_NEVER ? now + keep_ns : next);
    pthread_mutex_unlock(&engine->lock);
    lii_envs_retire_list(retired, LI_RETIRE_SPINDOWN);
}
