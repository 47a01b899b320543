/* life.c - one environment: made, taken out of its version, ended. */
#include "engine/base/journal.h"
#include "engine/base/timers.h"
#include "engine/environment/pool.h"

lii_env *lii_env_new_locked(lii_version *version)
{
    li_engine *engine = version->engine;
    lii_env *env = lii_zalloc(&engine->allocator, sizeof *env);
    li_invocation *inv;
    uint64_t stream;

    if (!env)
        return NULL;
    inv = lii_invocation_new(engine);
    if (!inv) {
        lii_free(&engine->allocator, env);
        return NULL;
    }
    if (!version->locked.idle_timer.run) {
        version->locked.idle_timer.run = lii_idle_timer_run;
        version->locked.idle_timer.is_passive = 1;
        version->locked.idle_timer.user = version;
    }
    if (version->locked.idle_timer.state == 0 &&
        lii_timer_set_locked(engine, &version->locked.idle_timer,
                             lii_now_ns(engine) + (uint64_t)LII_CONFIG(engine, env_idle_ms) * LI_MS_NS) != LI_OK) {
        lii_invocation_free(inv);
        lii_free(&engine->allocator, env);
        return NULL;
    }
    env->function = version->function;
    env->version = version;
    env->code = version->locked.code;
    lii_code_retain(env->code);
    lii_invocation_attach(inv, env);
    stream = engine->seed ^ (++engine->locked.id_streams * UINT64_C(0xD1B54A32D192ED03));
    env->ids[0] = lii_scramble(stream);
    env->ids[1] = lii_scramble(stream + UINT64_C(0x9E3779B97F4A7C15));    /* another: not both are 0 */
    env->next_all = version->locked.all;
    if (env->next_all)
        env->next_all->prev_all = env;
    version->locked.all = env;
    return env;
}

void lii_env_unlink_locked(lii_env *env)
{
    li_function *function = env->function;
    lii_version *version = env->version;

    lii_credit_give_locked(function, env);
    lii_env_leave_locked(env);
    if (env->process.is_counted)
        lii_process_remove_locked(env);
    lii_provisioned_lost_locked(env);
    if (env->prev_all)
        env->prev_all->next_all = env->next_all;
    else if (version->locked.all == env)
        version->locked.all = env->next_all;
    if (env->next_all)
        env->next_all->prev_all = env->prev_all;
    env->next_all = env->prev_all = NULL;
    function->locked.sums.invocations += atomic_load_explicit(&env->invocations, memory_order_relaxed);
    function->locked.sums.errors += atomic_load_explicit(&env->errors, memory_order_relaxed);
    function->locked.sums.duration_ns += atomic_load_explicit(&env->duration_ns, memory_order_relaxed);
    function->locked.sums.async_event_age_ms += atomic_load_explicit(&env->event_age_ms, memory_order_relaxed);
    function->locked.sums.async_event_attempts += atomic_load_explicit(&env->event_attempts, memory_order_relaxed);
}

void lii_env_retire(lii_env *env, int32_t reason)
{
    li_function *function = env->function;
    li_engine *engine = function->engine;
    lii_code *code = env->code;
    lii_frame frame;

    if (env->is_initialised) {
        lii_frame_push(&frame, engine);
        if (code->binding == LII_BIND_EXECUTOR)
            code->handler.executor.retire(code->handler.user, env->environment, reason);
        else if (code->handler.fini)
            code->handler.fini(env->environment, code->handler.user, reason);
        lii_frame_pop(&frame);
        lii_journal(engine, LI_STEP_RETIRED, NULL, function->name, 0,
                    reason == LI_RETIRE_SPINDOWN  ? "spindown"
                    : reason == LI_RETIRE_TIMEOUT ? "timeout"
                    : reason == LI_RETIRE_UPDATED ? "updated"
                                                  : "failure");
    }
    lii_invocation_free(env->invocation);
    lii_code_release(engine, code);
    lii_closures_end(engine);
    lii_free(&engine->allocator, env->variables);
    lii_free(&engine->allocator, env);
}

void lii_env_discard(lii_env *env, int32_t reason)
{
    li_engine *engine = env->function->engine;

    pthread_mutex_lock(&engine->lock);
    lii_env_unlink_locked(env);
    pthread_mutex_unlock(&engine->lock);
    lii_env_retire(env, reason);
}

void lii_envs_retire_list(lii_env *list, int32_t reason)
{
    while (list) {
        lii_env *next = list->next_idle;

        list->next_idle = NULL;
        lii_env_retire(list, reason);
        list = next;
    }
}

void lii_pool_free(lii_version *version)
{
    /* what is left is abandoned for good: its handler went pending and never completed */
    while (version->locked.all)
        lii_env_discard(version->locked.all, LI_RETIRE_TIMEOUT);
}
