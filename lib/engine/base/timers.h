/* timers.h - what makes the engine go: timers in due order, steps of an embedder, and waiting for one answer.
 *
 * Two heaps share one sequence: `timers` for all that is to be done, and `deadlines` for the time-outs of invocations. A driven
 * step serves both in one order. In a threaded engine workers serve the first and the timekeeper the second
 * (environment/workers.c). An urgent timer is also in the heap of its spare thread. A timer runs once for each time that it is set, with no lock held unless it has keeps_lock. */
#ifndef LII_ENGINE_BASE_TIMERS_H
#define LII_ENGINE_BASE_TIMERS_H

#include "engine/base/state.h"

/* Set or move a timer. LI_E_NOMEM: it is not set, which cannot happen to one that is set already, runs, or is promised. */
li_status lii_timer_set_locked(li_engine *engine, lii_timer *timer, uint64_t due_ns);
li_status lii_deadline_set_locked(li_engine *engine, lii_timer *timer, uint64_t due_ns);
void lii_deadline_cancel_locked(li_engine *engine, lii_timer *timer);

/* Keep a place, so that setting this timer cannot fail any more; and give the place back of one that is not set. */
li_status lii_timer_promise_locked(li_engine *engine, lii_timer *timer);
void lii_timer_release_locked(li_engine *engine, lii_timer *timer);

/* When the first of either heap is due (LI_NEVER: it is empty), and run it: the lock is open meanwhile. */
uint64_t lii_timers_due_locked(li_engine *engine);
uint64_t lii_deadlines_due_locked(li_engine *engine);
void lii_timers_run_locked(li_engine *engine);
void lii_deadlines_run_locked(li_engine *engine);
int lii_timer_run_if_due_locked(li_engine *engine, lii_timer *timer); /* ahead of the others; 1: it has run */
void lii_timers_clear_locked(li_engine *engine);                      /* for the engine's end */

li_status lii_spares_init(li_engine *engine);
void lii_spares_fini(li_engine *engine);
void lii_spare_wake_locked(li_engine *engine, lii_spare *spare); /* starts or wakes its thread, if its first timer needs that */
void lii_spare_work_locked(li_engine *engine, lii_spare *spare); /* runs an urgent timer that no worker has taken, or sleeps */

static inline int lii_timers_is_stepping_locked(const li_engine *engine)
{
    return engine->locked.timers.stepping > 0;
}

/* LI_NEVER: it is not set. */
static inline uint64_t lii_timer_due_locked(const li_engine *engine, const lii_timer *timer)
{
    return timer->node.place == 0 ? LI_NEVER : engine->locked.timers.heap.entries[timer->node.place - 1].due;
}

/* Walks over the timers that are set, in no order. Returns NULL after the last. */
static inline lii_timer *lii_timers_next_locked(li_engine *engine, size_t *at)
{
    return (lii_timer *)(void *)lii_heap_next(&engine->locked.timers.heap, at);
}

/* Let this worker sleep until a timer is due or there is other work. */
void lii_timers_sleep_locked(li_engine *engine);
/* A worker calls this before it turns to other things. It wakes an idle worker, unless one will wake in time for the next timer. */
void lii_timers_hand_over_locked(li_engine *engine);
static inline int lii_timers_has_sleeper_locked(const li_engine *engine)
{
    return engine->locked.timers.n_idle > 0;
}

/* The timekeeper says until when it sleeps (0: it is awake), and whoever sets a deadline asks whether it would sleep past it.
 * Both are exchanges: either the timekeeper's last look before it sleeps sees the deadline, or we see for how long it sleeps. */
static inline void lii_keeper_sleeps(li_engine *engine, uint64_t until_ns)
{
    atomic_exchange_explicit(&engine->keeper_wakes_ns, until_ns, memory_order_acq_rel);
}

static inline int lii_keeper_sleeps_past(li_engine *engine, uint64_t due_ns)
{
    return due_ns < atomic_fetch_add_explicit(&engine->keeper_wakes_ns, 0, memory_order_acq_rel);
}

/* ---- dates.c */

/* Whoever is about to run timers calls this. It compares the clocks at most once a millisecond, and sets dates.timer after a step. */
void lii_dates_look_locked(li_engine *engine, uint64_t now_ns);
void lii_dates_resume(void *engine, uint64_t steady_ms, int64_t offset_ms);

/* Limits a sleep to five seconds, so that an idle engine notices a step. The limit moves only when it is reached, which saves system calls. */
static inline uint64_t lii_dates_wake_by_locked(li_engine *engine, uint64_t due_ns, uint64_t now_ns)
{
    if (now_ns >= engine->dates.wake_ns)
        engine->dates.wake_ns = now_ns + 5 * LI_SECOND_NS;
    return due_ns < engine->dates.wake_ns ? due_ns : engine->dates.wake_ns;
}

static inline void lii_dates_touch(li_engine *engine)
{
    atomic_fetch_add(&engine->dates.n_changes, 1);
}

static inline int lii_dates_are_stale(const li_engine *engine)
{
    return atomic_load(&engine->dates.n_changes) != atomic_load(&engine->dates.n_followed);
}

/* Run the next thing that is due in a driven engine. 1: something ran. */
int lii_step(li_engine *engine);

/* Like li_engine_external, but it counts each offer as one, and takes no lock. */
uint64_t lii_count_external(li_engine *engine);

/* Wait until *is_done, which is read under the lock, while the engine goes on by this thread (driven) or by its own (threaded).
 * 0, or -1 when a virtual clock has nothing left that could change anything. */
int lii_wait_until(li_engine *engine, const int *is_done);

/* Tell the registries of the layers above that a function, a version or an alias (NAME:QUALIFIER) is gone. */
void lii_registries_function_removed(li_engine *engine, const char *function);
void lii_registries_queue_changed(li_engine *engine, const li_local_queue *queue);

/* Whether the engine has work that is running or due (stop.c). */
int lii_has_work_locked(li_engine *engine);

/* The descriptor for poll(). */
void lii_fd_signal_locked(li_engine *engine);
void lii_fd_close(li_engine *engine);

li_status lii_loop_new(li_engine *engine);
void lii_loop_free(li_engine *engine);

#endif
