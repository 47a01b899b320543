/* environment.h - environments: how many there may be, who gets one, and what runs in it.
 *
 * An environment is one initialised instance of a function's code. It belongs to exactly one of: a slot, the idle list of its
 * version, the thread that runs it, or a pending invocation. Whoever has it out writes its counters alone; sums are made when
 * somebody reads them.
 *
 * A credit is the right to run one invocation at a time, out of the function's reserved concurrency or the account's. A warm
 * environment keeps its credit while it waits in a slot, so that a call takes no lock; the pool takes it back when others need
 * it. Provisioned environments have none: they are paid for by their version.
 *
 * An environment that was created for a tenant serves no other. It waits in the idle list and never in a slot, so the fast paths
 * do not see it.
 *
 * Calls and lanes of events ask here for an environment, run an invocation in it, and give it back. What waits for a free slot
 * is told through lii_slot_users. */
#ifndef LII_ENGINE_ENVIRONMENT_ENVIRONMENT_H
#define LII_ENGINE_ENVIRONMENT_ENVIRONMENT_H

#include "base/cold.h"
#include "engine/base/id.h"
#include "engine/invocation/invocation.h"

enum { LII_ENV_IDLE = 1, LII_ENV_BUSY = 2, LII_ENV_ABANDONED = 3 };

/* The purposes of lii_env_acquire_named. All but the first can wait for a process. */
enum { LII_FOR_CALL, LII_FOR_BATCH, LII_FOR_EVENT };

struct lii_env {
    lii_version *version;
    lii_code *code;
    li_invocation *invocation;
    void *environment;
    lii_slot *home;              /* the slot that it goes back to, whose env it is; NULL: the idle list. Under engine.lock */
    uint32_t epoch;
    uint32_t state;
    int32_t is_fast;             /* while it is in a slot: a call may take the fast path (wait_fast.c) */
    int32_t has_credit;          /* of the function's or the account's concurrency on demand */
    uint64_t ids[2];             /* the last request id of a synchronous call, before it is one (lii_invocation_sync_id) */
    uint64_t last_used_ns;
    atomic_ullong invocations;
    atomic_ullong duration_ns;
    atomic_ullong errors;
    atomic_ullong event_age_ms;
    atomic_ullong event_attempts;
    struct lii_env *next_idle;
    struct lii_env *next_all;
    struct lii_env *prev_all;
    li_function *function;
    int32_t has_loan;            /* engine.lock: it counts in its function's n_loans */
    int32_t is_initialised;
    int32_t is_abandoned;        /* engine.lock: state is LII_ENV_ABANDONED. The fast paths write state without the lock */
    int32_t is_provisioned;      /* paid for by its version's provisioned concurrency instead of a credit */
    struct {                     /* processes.c; engine.lock */
        lii_link idle;
        uint64_t created_ns;
        uint64_t slice_end_ns;   /* 0: its first invocation has not ended */
        int64_t is_counted;      /* against the limit on processes. It then waits in the idle list and never in a slot */
    } process;
    char *variables;             /* NULL until lii_invocation_variables is called */
    char log_stream[136];        /* "" until lii_env_log_stream is called */
    char tenant[LI_TENANT_MAX + 1]; /* never changes; "": none */
};

/* ---- pool.c, credits.c, idle.c, life.c: environments and admission */

/* Get an environment with a credit. LI_E_THROTTLED with its detail; LI_E_NOMEM; LI_E_NOT_FOUND: the version is removed.
 * purpose: one of LII_FOR_. */
li_status lii_env_acquire_named(li_function *function, const char *qualifier, li_slice tenant, int purpose, lii_env **env,
                                int32_t *detail);
void lii_env_release(lii_env *env);          /* idle again, or retired when its function has changed */
void lii_env_release_slow(lii_env *env);     /* the same by the lock: to where others see it */
void lii_env_discard(lii_env *env, int32_t reason); /* not used again: the credit goes back, then as lii_env_retire */
void lii_env_retire(lii_env *env, int32_t reason);  /* one that is unlinked: call its fini, free it */
void lii_envs_retire_list(lii_env *list, int32_t reason);
lii_env *lii_env_new_locked(lii_version *version);  /* without a credit, not yet initialised */
void lii_env_unlink_locked(lii_env *env);
void lii_env_leave_locked(lii_env *env);     /* its slot is for others: it will be long, or never come back */

/* Say how many events of a version could start now, and take back an idle credit when there is none. */
uint64_t lii_pool_make_room_locked(li_function *function, const lii_version *version);
int64_t lii_pool_promised_locked(const li_engine *engine); /* reserved for functions, or provisioned by those without a reservation */
void lii_pool_reserve_locked(li_function *function, int64_t reserved);
void lii_credit_give_locked(li_function *function, lii_env *env); /* if it has one */
void lii_credits_trim_locked(li_function *function);   /* the limit became smaller: idle environments give credits back */
uint64_t lii_function_busy_locked(li_function *function);
int lii_has_invocations_locked(li_function *function); /* that have not timed out */
void lii_pool_free(lii_version *version);

/* The code of a version, or of all versions of a function, has changed. *retired gets the idle environments of the old code, to
 * be retired without the lock. */
void lii_version_changed_locked(lii_version *version, lii_env **retired);
void lii_function_changed_locked(li_function *function, lii_env **retired);

void lii_throttle_measured(const li_function *function, const char *qualifier); /* there is a metrics sink */
int lii_fault_throttles(li_function *function);        /* 1: a fault of the plan refuses the admission */

/* ---- lend.c: a reservation that engines share by their queue */

/* Whether the queue checks the function's limit when it leases an event. Only the other invocations then borrow. */
int lii_has_queue_slots_locked(const li_function *function);
int lii_lacks_loan_locked(const li_function *function);
void lii_loan_take_locked(lii_env *env); /* if the function has queue slots */
void lii_loan_end_locked(lii_env *env);  /* if it has one */
int lii_credits_borrow(li_function *function);         /* 1: there is more than before. Not under a lock */
uint64_t lii_credits_lend(void *engine, const char *function, uint64_t n);     /* li_queue_host.lend */

/* ---- rate.c: how fast, beside how many at once */

uint64_t lii_scale_budget_locked(const li_function *function); /* environments that may be made now */
void lii_scale_spend_locked(li_function *function);
/* Whether throttle.request_rate allows one more, of what is provisioned or of what is on demand. 0: no, with the detail. */
int lii_rate_has_room_locked(lii_version *version, int32_t is_provisioned, int32_t *detail);
void lii_rate_spend_locked(lii_version *version, int32_t is_provisioned);

/* ---- warm.c: environments that are made ahead of any invocation */

li_status lii_provisioned_ready_locked(lii_version *version, li_error *err); /* keep what starting them needs */
void lii_provisioned_start_locked(lii_version *version, uint64_t n, const char *qualifier, lii_env **retired);
void lii_provisioned_go_on_locked(lii_version *version); /* its handler is known now */
void lii_provisioned_lost_locked(lii_env *env);          /* one goes: another is made */
int lii_provisioned_surplus_locked(const lii_env *env);
void lii_provisioned_made(lii_env *env, int32_t verdict);       /* by an initialisation that was pending */
void lii_provisioned_end_locked(lii_version *version, lii_env **retired);

/* ---- init.c: an environment is initialised: LI_DONE; LI_FAILED, the answer says why; LI_PENDING, it goes on later */

int32_t lii_env_initialise(li_invocation *invocation);
int32_t lii_env_renew(li_invocation *invocation);   /* the same when it has ended by itself */
int32_t lii_env_initialise_ahead(lii_env *env);         /* of any invocation; lii_provisioned_made follows a pending one */
int32_t lii_init_end_locked(li_invocation *invocation); /* a pending one has ended, or is at its limit; opens the lock */

/* ---- run.c: one invocation through one environment */

void lii_invocation_attach(li_invocation *invocation, lii_env *env); /* for all of its runs; invocation may be NULL */
/* Initialise the environment if it is cold, and call the handler. 1: the answer is ready, lii_invocation_settle is next. 0: it
 * comes later, through on_settled. */
int lii_invocation_run(li_invocation *invocation);
int lii_invocation_returned(li_invocation *invocation, int32_t verdict); /* the same, from where the handler has returned */
const char *lii_env_log_stream(lii_env *env);             /* by the thread that has the environment */
void lii_invocation_settle(li_invocation *invocation);    /* make the answer and count it; before on_settled */
void lii_invocation_finish(li_invocation *invocation);    /* call it after on_settled: it drops the response, and returns the environment */
void lii_job_run(li_invocation *invocation);              /* all of these in order */
void lii_invocation_finish_late(li_invocation *invocation, int keeps_environment); /* an abandoned handler has ended */
li_status lii_invocation_watch_locked(li_invocation *invocation, uint64_t due_ns); /* its deadline, in whichever state */
void lii_quarantine_free(li_engine *engine);
/* Ask the fault plan. 1: the handler is not to be called, and *verdict is what it would have returned. */
int lii_fault_runs(li_invocation *invocation, int32_t *verdict);
/* explore.c: inject the faults of the start of an invocation. 1: it is to have a cold start. */
int lii_explore_invocation(li_invocation *invocation);
void lii_explore_answered(li_invocation *invocation); /* explore.c: note how an invocation has ended */

/* ---- timeout.c: an invocation times out while its handler goes on */

void lii_timeout_begin_locked(li_invocation *invocation, uint64_t end_ns);
void lii_timeout_report(li_invocation *invocation); /* settles it, and tells its owner */
/* These two unlock the engine, and the invocation may be gone afterwards. */
void lii_timeout_pending_locked(li_invocation *invocation);                  /* the whole timeout of a pending invocation */
void lii_timeout_returned_locked(li_invocation *invocation, int32_t verdict); /* the handler has returned after the report */

/* ---- workers.c: the threads of a threaded engine */

int lii_job_add(li_invocation *invocation);             /* for a worker; 0: all of them hang, and no more are allowed */
void lii_jobs_refuse_locked(li_engine *engine);         /* while all hang: throttle the jobs that wait; opens the lock */
/* Make all threads exit, and join them. Returns 0 if some still run at the deadline, a reading of lii_os_now_ns or LI_NEVER. */
int lii_workers_end_locked(li_engine *engine, uint64_t deadline_ns);
void lii_worker_replace_locked(li_engine *engine);      /* one is away */
int lii_workers_have_run_out_locked(const li_engine *engine); /* some are stuck, and have not been replaced */
void lii_worker_away_locked(lii_thread *worker, uint32_t why, int is_away);
/* Before this thread waits for an answer of an engine: if it is a worker, of whichever engine, another has its place until it comes
 * back. 0: it is the last worker of that engine, and nobody would come for the work. */
int lii_worker_step_aside(const li_engine *for_whom);
void lii_worker_come_back(void);
int lii_worker_is_alone_locked(li_engine *engine, uint64_t now_ns); /* no other can work, and nothing else is due */

/* For the thread that runs or settles the invocation, which alone ends its loan. */
static inline int lii_is_of_consumer(const li_invocation *invocation)
{
    return invocation->loan && invocation->loan->is_of_consumer;
}

/* ---- overdue.c: attempts that last until their handlers return. Call the others only if lii_overdue_applies */

int lii_overdue_applies(const li_invocation *invocation);
uint64_t lii_overdue_limit_ns(const li_invocation *invocation); /* when it is abandoned after all; LI_NEVER: it has a key or an order */
void lii_overdue_begin_locked(li_invocation *invocation);
void lii_overdue_end_locked(li_invocation *invocation);         /* for any invocation */
void lii_overdue_report(li_invocation *invocation);             /* logs the timeout, and tells the lanes */
int lii_overdue_keep_lease(const li_invocation *invocation);    /* 0: the queue has failed, so call it again soon */
void lii_overdue_judge(li_invocation *invocation);              /* the handler has returned late: its result stands, or is a timeout */
int lii_overdue_needs_response(const li_invocation *invocation);     /* a pending one, at its timeout */
void lii_overdue_await_response_locked(li_invocation *invocation);   /* unlocks the engine */
li_status lii_overdue_check(li_engine *engine, li_error *err);  /* LI_E_IO while any invocation of the engine is overdue */

/* ---- watch.c: time-outs of handlers that run on workers */

int lii_watch_is_free(const li_invocation *invocation); /* this is a worker, and no handler or batch is under way on it */
void lii_watch_begin(li_invocation *invocation, int is_first); /* is_first 0: right after one with an earlier deadline */
int lii_watch_end(li_invocation *invocation, int goes_on);  /* goes_on: another follows. 0: it was abandoned, call lii_watch_late */
void lii_watch_rest(void);                                  /* nothing follows on this worker */
void lii_watch_batch_begin(lii_thread *worker, uint64_t now_ns); /* if a handler of this batch is slow, the events behind it go back */
void lii_watch_batch_end(lii_thread *worker);
void lii_watch_late(li_invocation *invocation, int32_t verdict); /* the handler of an abandoned invocation is back */
uint64_t lii_watch_first_due(const li_engine *engine, uint64_t now_ns); /* LI_NEVER: nothing runs */
int lii_watch_expire_locked(li_engine *engine, uint64_t now_ns); /* 1: it has acted on a run or a batch, with the lock open */

/* ---- environments in slots */

/* The slot of each version that this thread uses: the first, until it meets another thread there. */
extern _Thread_local uint32_t lii_slot_at LII_FAST_TLS __attribute__((visibility("hidden")));
void lii_slot_move(void);

static inline lii_slot *lii_slot_of_thread(lii_version *version)
{
    return &version->fast[lii_slot_at];
}

/* Take the environment of this thread's slot, or NULL. It may be of older code than its version. */
static inline lii_env *lii_slot_take(lii_version *version)
{
    lii_slot *slot = lii_slot_of_thread(version);
    unsigned state = atomic_load_explicit(&slot->state, memory_order_relaxed);

    /* acquire pairs with the release that made it idle: all of its last use is seen */
    if (state == LII_SLOT_IDLE && atomic_compare_exchange_strong_explicit(&slot->state, &state, LII_SLOT_BUSY,
                                                                          memory_order_acquire, memory_order_relaxed))
        return atomic_load_explicit(&slot->env, memory_order_relaxed);
    if (state == LII_SLOT_BUSY)
        lii_slot_move();
    return NULL;
}

static inline int lii_env_is_current(const lii_env *env)
{
    return env->epoch == atomic_load_explicit(&env->version->epoch, memory_order_acquire);
}

/* Whether it must go where others see it at once: it is provisioned, or lanes wait for a slot. */
static inline int lii_env_is_shared(const lii_env *env)
{
    return !env->has_credit || atomic_load_explicit(&env->version->is_shared, memory_order_relaxed) ||
           atomic_load_explicit(&env->version->engine->n_blocked, memory_order_relaxed) > 0;
}

/* Make it idle again, where it was or where others see it. */
static inline void lii_env_give_back(lii_env *env)
{
    env->state = LII_ENV_IDLE;
    if (!env->home || lii_env_is_shared(env) || !lii_env_is_current(env))
        lii_env_release_slow(env);
    else
        atomic_store_explicit(&env->home->state, LII_SLOT_IDLE, memory_order_release);
}

/* The same after a run on a fast path, on the thread that took it out of its slot: its slot and its credit are still its own,
 * and whatever else keeps it from there raises the epoch. */
static inline void lii_env_give_back_fast(lii_env *env)
{
    env->state = LII_ENV_IDLE;
    if (!lii_env_is_current(env) || atomic_load_explicit(&env->version->engine->n_blocked, memory_order_relaxed) > 0)
        lii_env_release_slow(env);
    else
        atomic_store_explicit(&env->home->state, LII_SLOT_IDLE, memory_order_release);
}

/* Count what took longer than the first bucket of a histogram has, in milliseconds. */
LII_COLD void lii_env_count_long(const lii_env *env, int32_t which, uint64_t ms);

/* Count one more invocation. The owner of the environment alone writes; relaxed, since sums promise no instant. */
static inline void lii_env_count(lii_env *env, uint64_t duration_ns, int is_error)
{
    if (duration_ns > LI_MS_NS) /* first, or a reader might take it for a short one */
        lii_env_count_long(env, LI_HISTOGRAM_DURATION, (duration_ns - 1) / LI_MS_NS + 1);
    atomic_store_explicit(&env->invocations, atomic_load_explicit(&env->invocations, memory_order_relaxed) + 1,
                          memory_order_relaxed);
    atomic_store_explicit(&env->duration_ns, atomic_load_explicit(&env->duration_ns, memory_order_relaxed) + duration_ns,
                          memory_order_relaxed);
    if (is_error)
        atomic_store_explicit(&env->errors, atomic_load_explicit(&env->errors, memory_order_relaxed) + 1,
                              memory_order_relaxed);
}

static inline void lii_env_add_age(lii_env *env, uint64_t age_ms)
{
    if (age_ms > 1)
        lii_env_count_long(env, LI_HISTOGRAM_AGE, age_ms);
    atomic_store_explicit(&env->event_attempts, atomic_load_explicit(&env->event_attempts, memory_order_relaxed) + 1,
                          memory_order_relaxed);
    atomic_store_explicit(&env->event_age_ms, atomic_load_explicit(&env->event_age_ms, memory_order_relaxed) + age_ms,
                          memory_order_relaxed);
}

/* Give a synchronous call its id. */
static inline void lii_invocation_sync_id(li_invocation *inv)
{
    lii_id_store(&inv->id, lii_id_next(inv->env->ids));
}

/* Call the handler; its environment is initialised. */
static inline int32_t lii_invocation_enter(li_invocation *inv)
{
    const lii_code *code = inv->code;
    lii_frame frame;
    int32_t verdict;

    atomic_store_explicit(&inv->in_handler, 1, memory_order_release);
    lii_frame_push_handler(&frame, inv);
    verdict = code->handler.handler(inv, inv->env->environment, code->handler.user);
    lii_frame_pop(&frame);
    atomic_store_explicit(&inv->in_handler, 0, memory_order_release);
    return verdict;
}

/* The same on a thread that is in no engine, where nothing has to be restored. */
static inline int32_t lii_invocation_enter_first(li_invocation *inv, const li_engine *engine)
{
    const lii_code *code = inv->code;
    int32_t verdict;

    atomic_store_explicit(&inv->in_handler, 1, memory_order_release);
    inv->outer = NULL;
    lii_entered.ring[0].serial = engine->serial;
    lii_entered.ring[0].invocation = inv;
    lii_entered.n = 1;
    verdict = code->handler.handler(inv, inv->env->environment, code->handler.user);
    lii_entered.n = 0;
    atomic_store_explicit(&inv->in_handler, 0, memory_order_release);
    return verdict;
}

#endif
