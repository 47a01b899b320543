/* pool.h - what the files of the pool tell each other alone: credits.c, idle.c, life.c and pool.c. All with
 * engine.lock. */
#ifndef LII_ENGINE_ENVIRONMENT_POOL_H
#define LII_ENGINE_ENVIRONMENT_POOL_H

#include "engine/environment/environment.h"

/* ---- credits.c: the right to run, of the function's reservation or of the unreserved pool */
uint64_t lii_credit_limit_locked(const li_function *function);
uint64_t lii_credits_used_locked(const li_function *function);
void lii_credit_take_locked(li_function *function, lii_env *env);
/* The pool is dry: take back the credit of one idle environment of this function, or of another function that shares
 * it. */
int lii_credit_steal_locked(li_function *function);

/* ---- idle.c: environments that wait, newest first */
enum { LII_POP_PROVISIONED, LII_POP_WITH_CREDIT, LII_POP_ANY };
lii_env *lii_idle_pop_locked(lii_version *version, int which, li_slice tenant);
/* unlinks and returns the tenants' environments beyond env.idle_tenants */
lii_env *lii_idle_evict_locked(lii_version *version);
void lii_idle_push_locked(lii_version *version, lii_env *env);
void lii_idle_gather_locked(lii_version *version); /* idle slots into the list, so that all are in one place */
/* A released environment becomes the slot's of this thread, instead of an idle older one. 0: another is out of it. */
int lii_idle_enter_locked(lii_env *env);
/* retire what has been idle long enough; the newest stay. One timer a version */
void lii_idle_timer_run(lii_timer *timer);

#endif
