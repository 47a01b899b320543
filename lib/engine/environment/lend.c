/* lend.c - reserved concurrency that several engines share: the queue lends each what it needs for a moment.
 *
 * The events of a job queue in PostgreSQL come with a slot from their take instead. Any other invocation of their function
 * needs a loan, which is one of the units that the queue has lent. */
#include "engine/environment/environment.h"

/* A process that counts as dead may only be cut off, so its slots normally stay taken for as long as a handler may run. A job queue has long
 * timeouts and must make progress, so there they pass on together with its jobs. */
static uint64_t held_after_death_ms(li_engine *engine)
{
    if (LII_CONFIG(engine, throttle_wake) == 2)
        return 0;
    return atomic_load_explicit(&engine->longest_ms, memory_order_relaxed);
}

int lii_has_queue_slots_locked(const li_function *function)
{
    return function->locked.reserved > 0 && function->engine->has_job_defaults && function->engine->sharing.ops;
}

int lii_lacks_loan_locked(const li_function *function)
{
    return lii_has_queue_slots_locked(function) && function->locked.n_loans >= function->locked.lent;
}

void lii_loan_take_locked(lii_env *env)
{
    if (env->has_loan || !env->has_credit || !lii_has_queue_slots_locked(env->function))
        return;
    env->has_loan = 1;
    env->function->locked.n_loans++;
}

void lii_loan_end_locked(lii_env *env)
{
    if (env->has_loan)
        env->function->locked.n_loans--;
    env->has_loan = 0;
}

static uint64_t count_used_locked(const li_function *function)
{
    if (lii_has_queue_slots_locked(function))
        return function->locked.n_loans;
    return function->locked.reserved > 0 ? function->locked.credits + function->locked.n_claimed : 0;
}

LII_COLD int lii_credits_borrow(li_function *function)
{
    li_engine *engine = function->engine;
    uint64_t reserved, lent, now_lent;

    if (!engine->queue_ops.borrow)
        return 0;
    pthread_mutex_lock(&engine->lock);
    reserved = function->locked.reserved > 0 ? (uint64_t)function->locked.reserved : 0;
    lent = function->locked.lent;
    pthread_mutex_unlock(&engine->lock);
    if (lent >= reserved)
        return 0;
    engine->queue_ops.borrow(engine->queue, function->name, reserved, held_after_death_ms(engine));
    pthread_mutex_lock(&engine->lock);
    now_lent = function->locked.lent;
    pthread_mutex_unlock(&engine->lock);
    return now_lent > lent;
}

LII_COLD uint64_t lii_credits_lend(void *user, const char *name, uint64_t n)
{
    li_engine *engine = user;
    lii_env *retired = NULL;
    li_function *function;
    uint64_t used = 0;

    pthread_mutex_lock(&engine->lock);
    function = lii_function_lookup_locked(engine, name, strlen(name));
    if (function) {
        if (n < function->locked.lent) {
            function->locked.lent = n;
            lii_function_changed_locked(function, &retired); /* what is idle gives its credit back */
        } else if (n > function->locked.lent) {
            function->locked.lent = n;
            if (atomic_load_explicit(&engine->n_blocked, memory_order_relaxed) > 0)
                engine->slot_users->slot_free_locked(function);
        }
        used = count_used_locked(function);
    }
    pthread_mutex_unlock(&engine->lock);
    lii_envs_retire_list(retired, LI_RETIRE_UPDATED);
    return used;
}
