/* close.c - li_engine_close, the stop of an engine whose pending handlers may never respond. The destructor of the C++
 * wrapper calls it, and so do loops in poll mode. Unlike a stop, it leaves the engine refusing work.
 *
 * An invocation is interrupted by moving its timeout to the present, so a late response is as harmless as after any
 * timeout. From the first interruption on, no failure of stored work counts (is_interrupting), because a handler may
 * fail only through an interrupted call of its own.
 *
 * The variables of an application's callbacks may be gone when the C++ destructor runs, so it sets close.callbacks to 0
 * for an engine without workers. Each place that could call the application during a close asks lii_skips_callbacks. */
#include "base/log.h"
#include "engine/base/timers.h"
#include "engine/event/event.h"
#include "engine/invocation/poll.h"
#include "engine/stop.h"

enum { CLOSE_WARNS_AFTER_S = 5 };

typedef struct engine_closing {
    li_engine *engine;
    uint64_t began_ns;
    uint64_t grace_ms;
    li_interruptible may_interrupt; /* NULL: all may be */
    void *user;
} engine_closing;

static void interrupt_if_due_locked(const engine_closing *c, li_invocation *inv)
{
    uint64_t now_ns = lii_now_ns(c->engine);
    uint64_t since_ns;

    if (atomic_load(&inv->state) != LII_INV_PENDING)
        return;
    since_ns = inv->start_ns > c->began_ns ? inv->start_ns : c->began_ns;
    if ((inv->deadline_ns <= now_ns && !inv->is_overdue) || (now_ns - since_ns) / LI_MS_NS < c->grace_ms)
        return;
    if (c->may_interrupt && !c->may_interrupt(c->user, inv))
        return;
    atomic_store(&c->engine->is_interrupting, 1);
    inv->deadline_ns = now_ns;
    lii_deadline_set_locked(c->engine, &inv->deadline, now_ns); /* cannot fail: the timer only moves */
}

/* The deadlines are the timers of invocations. If moving one hides another, the next call finds that. */
static void interrupt_due_locked(const engine_closing *c)
{
    const lii_heap_node *node;
    size_t at = 0;

    while ((node = lii_heap_next(&c->engine->locked.timers.deadlines, &at)) != NULL)
        interrupt_if_due_locked(c, ((const lii_timer *)(const void *)node)->user);
}

/* Logs once what the close waits for, and opens the lock for that. The wait can last an hour, and looks like a
 * deadlock, so an engine without a logger uses the standard error. */
static void warn_of_long_wait_locked(li_engine *engine)
{
    const li_logger *logger = engine->logger;
    char what[LII_RUNNING_TEXT_SIZE];

    if (engine->locked.close_warns_ns == 0)
        engine->locked.close_warns_ns = lii_os_now_ns() + CLOSE_WARNS_AFTER_S * LI_SECOND_NS;
    if (lii_os_now_ns() < engine->locked.close_warns_ns)
        return;
    engine->locked.close_warns_ns = LI_NEVER;
    pthread_mutex_unlock(&engine->lock);
    lii_stop_describe_running(engine, what);
    lii_log(logger ? logger : li_logger_stderr(), LI_LOG_WARN,
            "the engine has been closing for %d seconds, and waits for %s", CLOSE_WARNS_AFTER_S, what);
    pthread_mutex_lock(&engine->lock);
}

static int review_close_locked(void *closing)
{
    const engine_closing *c = closing;

    warn_of_long_wait_locked(c->engine);
    interrupt_due_locked(c);
    return 1;
}

/* ---- without workers */

static int has_unfinished_work_locked(li_engine *engine)
{
    li_function *function;
    size_t i = 0;

    while ((function = lii_function_next_locked(engine, &i)) != NULL)
        if (lii_has_invocations_locked(function))
            return 1;
    return engine->locked.deliveries > lii_deliveries_held_locked(engine);
}

static void await_change_locked(li_engine *engine)
{
    warn_of_long_wait_locked(engine);
    lii_os_cond_wait(&engine->changed, &engine->lock, lii_os_after_ms(LII_STOP_POLL_MS));
}

/* Opens the lock. The time limit is for a destination or an init that does not finish. */
static void step_until_idle_locked(li_engine *engine, uint64_t most_ms)
{
    engine_closing at_once = { .engine = engine };
    uint64_t deadline = lii_os_after_ms(most_ms);

    lii_offers_review_locked(engine);
    while (lii_has_work_locked(engine) && lii_os_now_ns() < deadline) {
        interrupt_due_locked(&at_once);
        pthread_mutex_unlock(&engine->lock);
        lii_deliveries_give_back(engine);
        li_engine_run_until_idle(engine, NULL);
        pthread_mutex_lock(&engine->lock);
        if (lii_has_work_locked(engine))
            await_change_locked(engine);
    }
}

static int has_unfinished_call(const lii_env *env)
{
    const li_invocation *inv = env->invocation;

    if (!inv || inv->lane || env->is_abandoned)
        return 0;
    return inv->deadline.node.place != 0 && atomic_load(&inv->state) != LII_INV_INITIALISING;
}

static void list_unfinished_calls_locked(li_engine *engine, lii_buf *list)
{
    li_function *function;
    size_t i = 0;

    while ((function = lii_function_next_locked(engine, &i)) != NULL)
        for (const lii_version *version = &function->latest; version; version = version->next)
            for (const lii_env *env = version->locked.all; env; env = env->next_all)
                if (has_unfinished_call(env))
                    lii_buf_add(list, (const void *)&env->invocation, sizeof(li_invocation *));
}

/* Opens the lock. A test does not expect its end to run timers, whose destinations may refer to variables that are gone.
 * Only calls and batches are ended, because their callers hold memory until they have a result. */
static void end_calls_locked(li_engine *engine)
{
    li_invocation *inv;
    lii_buf list;

    lii_buf_init(&list, &engine->allocator);
    list_unfinished_calls_locked(engine, &list);
    for (size_t at = 0; at < list.len; at += sizeof(li_invocation *)) {
        memcpy((void *)&inv, list.data + at, sizeof(li_invocation *));
        if (atomic_load(&inv->state) == LII_INV_COMPLETING) {
            pthread_mutex_unlock(&engine->lock);
            lii_timer_cancel(engine, &inv->deadline);
            pthread_mutex_lock(&engine->lock);
        } else {
            lii_deadline_cancel_locked(engine, &inv->deadline);
        }
        inv->simulated_ns = 0;
        inv->deadline.run(&inv->deadline); /* unlocks the engine */
        pthread_mutex_lock(&engine->lock);
    }
    lii_buf_fini(&list);
}

/* A loop in poll mode steps only when it asks for work, so its last results and commits may still be due. */
static void close_driven(li_engine *engine, uint64_t grace_ms)
{
    int has_work, is_polled;

    pthread_mutex_lock(&engine->lock);
    while (engine->locked.timers.stepping > 0)
        await_change_locked(engine);
    lii_sendings_hurry_skipped_locked(engine);
    is_polled = !engine->is_virtual && lii_poll_has_had_caller_locked(engine);
    has_work = has_unfinished_work_locked(engine);
    if (has_work)
        atomic_store(&engine->is_interrupting, 1);
    if (has_work && engine->is_virtual)
        end_calls_locked(engine);
    else if (has_work || is_polled)
        step_until_idle_locked(engine, grace_ms);
    has_work = has_unfinished_work_locked(engine);
    pthread_mutex_unlock(&engine->lock);
    if (is_polled) /* this also returns the messages of a batching window */
        lii_stop(engine, grace_ms, NULL, NULL);
    else if (has_work && (engine->queue_ops.caps & LI_QUEUE_DURABLE))
        lii_stop_prepare_for_exit(engine);
}

/* ---- the call */

/* lii_inside does not know every callback of these threads, for example not the logger. */
static int is_on_own_thread_locked(const li_engine *engine)
{
    for (size_t i = 0; i < engine->locked.workers.n_threads; i++) {
        const lii_thread *each = &engine->locked.workers.threads[i];

        if (each->state == LII_THREAD_ALIVE && pthread_equal(each->thread, pthread_self()))
            return 1;
    }
    return 0;
}

static void refuse_new_work_locked(li_engine *engine)
{
    if (lii_phase(engine) >= LII_PHASE_STOPPING)
        return;
    if (atomic_load(&engine->is_threaded))
        lii_stop_begin_locked(engine);
    else
        atomic_store(&engine->phase, LII_PHASE_STOPPING);
    pthread_cond_broadcast(&engine->changed); /* for li_next */
}

li_status li_engine_close(li_engine *engine, uint64_t grace_ms, li_interruptible may_interrupt, void *user)
{
    engine_closing closing = { engine, 0, grace_ms, may_interrupt, user };
    int is_inside;

    if (!engine)
        return LI_E_INVALID;
    if (lii_is_shut(engine))
        return lii_shut(engine, NULL);
    pthread_mutex_lock(&engine->lock);
    atomic_store(&engine->is_closed, 1);
    refuse_new_work_locked(engine);
    lii_stop_excuse_running_locked(engine);
    is_inside = lii_inside(engine) || is_on_own_thread_locked(engine);
    pthread_mutex_unlock(&engine->lock);
    if (is_inside)
        return LI_E_MISUSE;
    if (grace_ms == 0)
        return LI_OK;
    closing.began_ns = lii_now_ns(engine);
    if (atomic_load(&engine->is_threaded))
        return lii_stop(engine, UINT64_MAX, review_close_locked, &closing);
    close_driven(engine, grace_ms);
    return LI_OK;
}
