/* timers.c - what makes the engine go: timers in due order, steps of an embedder, waiting for one answer.
 *
 * Two heaps share one sequence: `timers`, and `deadlines` of invocations. A driven step serves both in one order; of a
 * threaded engine workers serve the first and the timekeeper the second (workers.c). */
#include <errno.h>
#include <stddef.h>
#include <stdio.h>

#include "base/lock.h"
#include "base/log.h"
#include "base/os.h"
#include "engine/base/timers.h"

enum { TIMER_SET = 1, TIMER_RUNNING = 2, TIMER_PROMISED = 4 };

li_status lii_loop_new(li_engine *engine)
{
    engine->mark = lii_fork_mark();
    return engine->mark ? LI_OK : LI_E_NOMEM;
}

void lii_loop_free(li_engine *engine)
{
    lii_fd_close(engine);
}

void lii_fd_close(li_engine *engine)
{
    if (engine->wakeup.fd >= 0)
        lii_os_wakeup_close(&engine->wakeup);
}

/* ---- the descriptor for poll() */

void lii_fd_signal_locked(li_engine *engine)
{
    if (engine->wakeup.fd >= 0)
        lii_os_wakeup_signal(&engine->wakeup);
}

/* Makes the descriptor unreadable until due_ns. The timer is set even if that time has not changed, because it may
 * have expired since the caller read the clock, and draining discards the expiry. */
static void fd_rearm_locked(li_engine *engine, uint64_t due_ns)
{
    const uint64_t never = 0;
    uint64_t now_ns;

    if (engine->wakeup.fd < 0)
        return;
    lii_os_wakeup_drain(&engine->wakeup);
    if (engine->is_virtual)
        return;
    if (due_ns == LI_NEVER) {
        lii_os_wakeup_set(&engine->wakeup, never);
        return;
    }
    now_ns = lii_now_ns(engine);
    lii_os_wakeup_set(&engine->wakeup, due_ns > now_ns ? due_ns - now_ns : 1);
}

int32_t li_engine_fd(li_engine *engine)
{
    int got = 0, fd;

    if (lii_is_forked(engine))
        return LI_E_FORKED;
    lii_note_running(engine, LII_IS_STEPPED);
    pthread_mutex_lock(&engine->lock);
    if (engine->wakeup.fd < 0)
        got = lii_os_wakeup_open(&engine->wakeup);
    fd = engine->wakeup.fd;
    pthread_mutex_unlock(&engine->lock);
    if (got == -ENOTSUP)         /* this call has no li_error */
        lii_log(engine->logger, LI_LOG_ERROR, "li_engine_fd is not supported on " LII_OS_NAME "; use li_engine_next_deadline");
    return got == -ENOTSUP ? LI_E_NOTSUP : got < 0 ? LI_E_IO : fd;
}

/* ---- timers */

static uint64_t first_due(lii_heap *heap)
{
    const lii_heap_entry *entry = lii_heap_first(heap);

    return entry ? entry->due : LI_NEVER;
}

static uint64_t next_due_locked(li_engine *engine)
{
    uint64_t a = first_due(&engine->locked.timers.heap), b = first_due(&engine->locked.timers.deadlines);

    return a < b ? a : b;
}

/* When a driven engine needs its next step. While anything waits, that includes a regular look at the wall clock. */
static uint64_t next_step_locked(li_engine *engine, uint64_t now_ns)
{
    uint64_t due_ns = next_due_locked(engine);

    if (engine->is_virtual || due_ns == LI_NEVER)
        return due_ns;
    return lii_dates_wake_by_locked(engine, due_ns, now_ns);
}

/* Places are kept for timers that were promised one and are not in the heap; one that leaves it is owed its place again. */
li_status lii_timer_promise_locked(li_engine *engine, lii_timer *timer)
{
    li_status status = lii_heap_reserve(&engine->locked.timers.heap, 1 + engine->locked.timers.n_running + engine->locked.timers.n_owed);

    if (status != LI_OK)
        return status;
    timer->state |= TIMER_PROMISED;
    engine->locked.timers.n_owed++;
    return LI_OK;
}

static lii_spare *spare_of(li_engine *engine, const lii_timer *timer)
{
    return &engine->locked.spares.all[timer->urgency - 1];
}

static void leave_spare_locked(li_engine *engine, lii_timer *timer)
{
    if (timer->spare_node.place != 0)
        lii_heap_remove(&spare_of(engine, timer)->timers, &timer->spare_node);
}

void lii_timer_release_locked(li_engine *engine, lii_timer *timer)
{
    lii_heap_remove(&engine->locked.timers.heap, &timer->node);
    leave_spare_locked(engine, timer);
    if (timer->state & TIMER_PROMISED && !(timer->state & TIMER_SET))
        engine->locked.timers.n_owed--;
    timer->state = 0;
}

static void left_heap_locked(li_engine *engine, lii_timer *timer)
{
    if ((timer->state & (TIMER_PROMISED | TIMER_SET)) == (TIMER_PROMISED | TIMER_SET))
        engine->locked.timers.n_owed++;
    timer->state &= ~(uint32_t)TIMER_SET;
    leave_spare_locked(engine, timer);
}

static li_status heap_put_locked(li_engine *engine, lii_heap *heap, lii_timer *timer, uint64_t due_ns)
{
    li_status status = LI_OK;

    if (due_ns == LI_NEVER)
        due_ns--;
    if (timer->node.place == 0) {
        if (timer->state & TIMER_PROMISED)
            engine->locked.timers.n_owed--;         /* its place is there */
        else
            status = lii_heap_reserve(heap, 1 + engine->locked.timers.n_running + engine->locked.timers.n_owed);
    }
    if (status == LI_OK)
        status = lii_heap_set(heap, &timer->node, due_ns, ++engine->locked.timers.sequence);
    if (status == LI_OK)
        timer->state |= TIMER_SET;
    return status;
}

/* An urgent timer is first left to the workers, which usually come in time. */
#define SPARE_AFTER_NS (10 * LI_MS_NS)

li_status lii_spares_init(li_engine *engine)
{
    for (size_t i = 0; i < LII_N_SPARES; i++) {
        lii_heap_init(&engine->locked.spares.all[i].timers, &engine->allocator);
        if (lii_os_cond_init(&engine->locked.spares.all[i].work) != 0)
            return LI_E_NOMEM;
    }
    return LI_OK;
}

void lii_spares_fini(li_engine *engine)
{
    for (size_t i = 0; i < LII_N_SPARES; i++) {
        lii_heap_fini(&engine->locked.spares.all[i].timers);
        pthread_cond_destroy(&engine->locked.spares.all[i].work);
    }
}

void lii_spare_wake_locked(li_engine *engine, lii_spare *spare)
{
    uint64_t due_ns = first_due(&spare->timers);

    if (due_ns != LI_NEVER && !spare->has_thread && engine->locked.spares.spawn_locked)
        spare->has_thread = engine->locked.spares.spawn_locked(engine, spare) == 0;
    if (due_ns < spare->wakes_ns) {
        spare->wakes_ns = 0;
        pthread_cond_signal(&spare->work);
    }
}

/* A mapping's turn is always left to the workers for a moment, because it may start a batch. Any other timer is taken at once if it is
 * late already, as the next of many schedules is. If memory runs out here, the timer waits for a worker. */
static void set_urgency_locked(li_engine *engine, lii_timer *timer, uint64_t due_ns)
{
    lii_spare *spare = spare_of(engine, timer);

    if (timer->urgency == LII_URGENT_SOURCE && due_ns < lii_now_ns(engine))
        due_ns = lii_now_ns(engine);
    if (due_ns < LI_NEVER - SPARE_AFTER_NS)
        due_ns += SPARE_AFTER_NS;
    lii_heap_set(&spare->timers, &timer->spare_node, due_ns, engine->locked.timers.sequence);
    lii_spare_wake_locked(engine, spare);
}

li_status lii_timer_set_locked(li_engine *engine, lii_timer *timer, uint64_t due_ns)
{
    uint64_t before = first_due(&engine->locked.timers.heap);
    li_status status = heap_put_locked(engine, &engine->locked.timers.heap, timer, due_ns);

    if (status != LI_OK)
        return status;
    if (timer->urgency && !engine->is_virtual)
        set_urgency_locked(engine, timer, due_ns);
    if (atomic_load_explicit(&engine->is_threaded, memory_order_relaxed)) {
        if (engine->locked.timers.n_idle > 0 && due_ns < before)
            pthread_cond_signal(&engine->work);
    } else if (engine->locked.timers.stepping == 0) {
        pthread_cond_signal(&engine->work);
        lii_fd_signal_locked(engine);
    }
    return LI_OK;
}

/* Whoever waits for an invocation is answered at the end of time at the latest. */
li_status lii_deadline_set_locked(li_engine *engine, lii_timer *timer, uint64_t due_ns)
{
    li_status status = heap_put_locked(engine, &engine->locked.timers.deadlines, timer,
                                       due_ns < LII_CLOCK_END ? due_ns : LII_CLOCK_END);

    if (status != LI_OK)
        return status;
    if (atomic_load_explicit(&engine->is_threaded, memory_order_relaxed)) {
        if (lii_keeper_sleeps_past(engine, due_ns))     /* it sleeps on past the deadlines of those that end in time */
            pthread_cond_signal(&engine->deadline_work);
    } else {
        pthread_cond_signal(&engine->work);
        lii_fd_signal_locked(engine);
    }
    return LI_OK;
}

void lii_deadline_cancel_locked(li_engine *engine, lii_timer *timer)
{
    lii_heap_remove(&engine->locked.timers.deadlines, &timer->node);
    timer->state &= ~(uint32_t)TIMER_SET;
}

li_status lii_timer_set(li_engine *engine, lii_timer *timer, uint64_t due_ns)
{
    li_status status;

    pthread_mutex_lock(&engine->lock);
    status = lii_timer_set_locked(engine, timer, due_ns);
    pthread_mutex_unlock(&engine->lock);
    return status;
}

void lii_timer_cancel(li_engine *engine, lii_timer *timer)
{
    pthread_mutex_lock(&engine->lock);
    lii_heap_remove(&engine->locked.timers.heap, &timer->node);
    left_heap_locked(engine, timer);
    while ((timer->state & TIMER_RUNNING) && !pthread_equal(timer->runner, pthread_self()))
        pthread_cond_wait(&engine->changed, &engine->lock);
    pthread_mutex_unlock(&engine->lock);
}

int lii_timer_withdraw(li_engine *engine, lii_timer *timer)
{
    int is_set;

    pthread_mutex_lock(&engine->lock);
    is_set = timer->node.place != 0;
    lii_heap_remove(&engine->locked.timers.heap, &timer->node);
    left_heap_locked(engine, timer);
    pthread_mutex_unlock(&engine->lock);
    return is_set;
}

/* Runs a timer that has just left this heap, and unlocks the engine meanwhile. A timer that may free itself is not touched afterwards. */
static void run_locked(li_engine *engine, const lii_heap *heap, lii_timer *timer)
{
    int stays = heap == &engine->locked.timers.heap && !timer->is_once;
    lii_frame frame;

    left_heap_locked(engine, timer);
    if (stays) {
        timer->state |= TIMER_RUNNING;
        timer->runner = pthread_self();
    }
    engine->locked.timers.n_running++;
    lii_timers_hand_over_locked(engine);
    if (!timer->keeps_lock)
        pthread_mutex_unlock(&engine->lock);
    lii_frame_push(&frame, engine);
    timer->run(timer);
    lii_frame_pop(&frame);
    lii_lock_soon(&engine->lock);
    engine->locked.timers.n_running--;
    if (stays) {
        timer->state &= ~(uint32_t)TIMER_RUNNING;
        pthread_cond_broadcast(&engine->changed);       /* another thread may cancel a timer of a driven engine, too */
    }
}

static void run_first_locked(li_engine *engine, lii_heap *heap)
{
    run_locked(engine, heap, (lii_timer *)(void *)lii_heap_pop(heap));
}

static void run_out_of_turn_locked(li_engine *engine, lii_timer *timer)
{
    lii_heap_remove(&engine->locked.timers.heap, &timer->node);
    run_locked(engine, &engine->locked.timers.heap, timer);
}

int lii_timer_run_if_due_locked(li_engine *engine, lii_timer *timer)
{
    if (timer->node.place == 0 || engine->locked.timers.heap.entries[timer->node.place - 1].due > lii_now_ns(engine))
        return 0;
    run_out_of_turn_locked(engine, timer);
    return 1;
}

void lii_timers_clear_locked(li_engine *engine)
{
    lii_heap_node *node;

    while ((node = lii_heap_pop(&engine->locked.timers.heap)) != NULL)
        leave_spare_locked(engine, (lii_timer *)(void *)node);
}

/* After a signal the thread looks again soon, so that it is not woken for each of many timers that the workers take. */
void lii_spare_work_locked(li_engine *engine, lii_spare *spare)
{
    uint64_t now_ns = lii_now_ns(engine);
    uint64_t due_ns = first_due(&spare->timers);

    if (due_ns <= now_ns) {
        char *node = (char *)lii_heap_pop(&spare->timers);

        run_out_of_turn_locked(engine, (lii_timer *)(void *)(node - offsetof(lii_timer, spare_node)));
        return;
    }
    if (spare->wakes_ns == 0 && due_ns > now_ns + SPARE_AFTER_NS)
        due_ns = now_ns + SPARE_AFTER_NS;
    spare->wakes_ns = due_ns;
    lii_clock_wait(engine->clock, &spare->work, &engine->lock, due_ns);
}

uint64_t lii_timers_due_locked(li_engine *engine)
{
    return first_due(&engine->locked.timers.heap);
}

uint64_t lii_deadlines_due_locked(li_engine *engine)
{
    return first_due(&engine->locked.timers.deadlines);
}

void lii_timers_run_locked(li_engine *engine)
{
    run_first_locked(engine, &engine->locked.timers.heap);
}

void lii_deadlines_run_locked(li_engine *engine)
{
    run_first_locked(engine, &engine->locked.timers.deadlines);
}

static int is_watched_locked(const li_engine *engine, uint64_t due_ns)
{
    return engine->locked.timers.n_watching > 0 && engine->locked.timers.watched_ns <= due_ns;
}

/* Only two idle workers wait for the first timer, or hundreds would wake for each. The others wait for a signal. */
void lii_timers_sleep_locked(li_engine *engine)
{
    enum { WATCHERS_MOST = 2 };
    uint64_t due_ns = lii_timers_due_locked(engine);
    uint32_t watch;
    int is_watching;

    if (!is_watched_locked(engine, due_ns)) {
        engine->locked.timers.watched_ns = due_ns;
        engine->locked.timers.n_watching = 0;
        engine->locked.timers.watch++;
    }
    watch = engine->locked.timers.watch;
    is_watching = due_ns == engine->locked.timers.watched_ns && engine->locked.timers.n_watching < WATCHERS_MOST;
    if (is_watching)
        engine->locked.timers.n_watching++;
    engine->locked.timers.n_idle++;
    lii_clock_wait(engine->clock, &engine->work, &engine->lock, is_watching ? due_ns : LI_NEVER);
    engine->locked.timers.n_idle--;
    if (is_watching && watch == engine->locked.timers.watch)
        engine->locked.timers.n_watching--;
}

void lii_timers_hand_over_locked(li_engine *engine)
{
    uint64_t due_ns = lii_timers_due_locked(engine);

    if (engine->locked.timers.n_idle > 0 && due_ns != LI_NEVER && !is_watched_locked(engine, due_ns))
        pthread_cond_signal(&engine->work);
}

/* ---- driven */

int lii_step(li_engine *engine)
{
    const lii_heap_entry *a, *b;
    uint64_t now;
    lii_heap *heap;
    int must_watch;
    int ran = 0;

    if (lii_is_forked(engine))
        return 0;
    lii_note_running(engine, LII_IS_STEPPED);
    now = lii_now_ns(engine);
    pthread_mutex_lock(&engine->lock);
    engine->locked.timers.stepping++;
    lii_dates_look_locked(engine, now);
    engine->locked.timers.stepping--;
    a = lii_heap_first(&engine->locked.timers.heap);
    b = lii_heap_first(&engine->locked.timers.deadlines);
    heap = !b || (a && (a->due < b->due || (a->due == b->due && a->node->sequence < b->node->sequence))) ? &engine->locked.timers.heap
                                                                                            : &engine->locked.timers.deadlines;
    if (first_due(heap) <= now) {
        engine->locked.timers.stepping++;
        run_first_locked(engine, heap);
        engine->locked.timers.stepping--;
        ran = 1;
    }
    if (next_due_locked(engine) > now)
        fd_rearm_locked(engine, next_step_locked(engine, now));
    must_watch = lii_outages_claim_watch_locked(engine, now);
    pthread_mutex_unlock(&engine->lock);
    if (must_watch) {
        lii_outages_watch(engine);
        engine->slot_users->check(engine, NULL);
    }
    return ran;
}

static li_status begin_driving(li_engine *engine)
{
    if (lii_is_forked(engine))
        return LI_E_FORKED;
    if (lii_inside(engine))
        return LI_E_MISUSE;
    return atomic_load(&engine->is_threaded) ? LI_E_STATE : lii_note_run(engine, NULL);
}

li_status li_engine_step(li_engine *engine, uint64_t *n_done)
{
    li_status status = begin_driving(engine);
    int ran;

    if (status != LI_OK)
        return status;
    ran = lii_step(engine);
    if (n_done)
        *n_done = (uint64_t)ran;
    return LI_OK;
}

li_status li_engine_run_until_idle(li_engine *engine, uint64_t *n_done)
{
    li_status status = begin_driving(engine);
    uint64_t n = 0;

    if (status != LI_OK)
        return status;
    while (lii_step(engine))
        n++;
    if (n_done)
        *n_done = n;
    return LI_OK;
}

uint64_t li_engine_next_deadline(li_engine *engine)
{
    uint64_t due;

    if (lii_is_forked(engine))
        return LI_NEVER;
    pthread_mutex_lock(&engine->lock);
    due = next_due_locked(engine);
    pthread_mutex_unlock(&engine->lock);
    return due > LII_CLOCK_END ? LI_NEVER : due;
}

/* ---- waiting for one answer */

static int wait_virtual(li_engine *engine)
{
    uint64_t due, now, left;

    if (lii_step(engine))
        return 0;
    if (lii_count_external(engine) > 0 && engine->clock_user.wait_external(engine, 10000))
        return 0;
    due = li_engine_next_deadline(engine);
    if (due == LI_NEVER)
        return -1;
    now = lii_now_ns(engine);
    return li_clock_advance(engine->clock, due > now ? due - now : 0, &left) == LI_OK ? 0 : -1;
}

int lii_wait_until(li_engine *engine, const int *is_done)
{
    int done, stuck = 0;

    for (;;) {
        pthread_mutex_lock(&engine->lock);
        if (atomic_load(&engine->is_threaded)) {
            while (!*is_done && atomic_load(&engine->is_threaded))
                pthread_cond_wait(&engine->changed, &engine->lock);
        } else if (!engine->is_virtual && !*is_done && next_due_locked(engine) > lii_now_ns(engine)) {
            lii_clock_wait(engine->clock, &engine->work, &engine->lock, next_step_locked(engine, lii_now_ns(engine)));
        }
        done = *is_done;
        pthread_mutex_unlock(&engine->lock);
        if (done)
            return 0;
        if (stuck)
            return -1;
        if (engine->is_virtual)
            stuck = wait_virtual(engine);
        else if (!atomic_load(&engine->is_threaded))
            lii_step(engine);
    }
}

/* ---- registries of the layers above */

void lii_registry_counts(li_engine *engine, int which, uint64_t (*count)(void *registry))
{
    pthread_mutex_lock(&engine->lock);
    engine->locked.registries.count[which] = count;
    pthread_mutex_unlock(&engine->lock);
}

void lii_registry_reports(li_engine *engine, const lii_mapping_reports *reports)
{
    atomic_store(&engine->mapping_reports, reports);
}

void lii_registry_removed(li_engine *engine, int which, void (*removed)(void *registry, const char *function))
{
    pthread_mutex_lock(&engine->lock);
    engine->locked.registries.removed[which] = removed;
    pthread_mutex_unlock(&engine->lock);
}

void lii_registries_function_removed(li_engine *engine, const char *function)
{
    void (*removed)(void *registry, const char *function);
    void *registry;
    int i;

    for (i = 0; i < LII_REGISTRY_COUNT; i++) {
        pthread_mutex_lock(&engine->lock);
        removed = engine->locked.registries.removed[i];
        registry = engine->locked.registries.all[i];
        pthread_mutex_unlock(&engine->lock);
        if (removed && registry)
            removed(registry, function);
    }
}

void lii_registry_queue_changed(li_engine *engine, void (*changed)(void *mappings, const li_local_queue *queue))
{
    pthread_mutex_lock(&engine->lock);
    engine->locked.registries.queue_changed = changed;
    pthread_mutex_unlock(&engine->lock);
}

void lii_registries_queue_changed(li_engine *engine, const li_local_queue *queue)
{
    void (*changed)(void *mappings, const li_local_queue *queue);
    void *mappings;

    pthread_mutex_lock(&engine->lock);
    changed = engine->locked.registries.queue_changed;
    mappings = engine->locked.registries.all[LII_REGISTRY_MAPPINGS];
    pthread_mutex_unlock(&engine->lock);
    if (changed && mappings)
        changed(mappings, queue);
}

void *lii_engine_registry(li_engine *engine, int which, void *(*make)(li_engine *engine), void (*free)(void *registry))
{
    void *registry, *mine;

    pthread_mutex_lock(&engine->lock);
    registry = engine->locked.registries.all[which];
    pthread_mutex_unlock(&engine->lock);
    if (registry || !make)
        return registry;
    mine = make(engine);
    if (!mine)
        return NULL;
    pthread_mutex_lock(&engine->lock);
    registry = engine->locked.registries.all[which];
    if (!registry) {
        engine->locked.registries.all[which] = registry = mine;
        engine->locked.registries.free[which] = free;
        mine = NULL;
    }
    pthread_mutex_unlock(&engine->lock);
    if (mine)
        free(mine);
    return registry;
}

uint64_t lii_count_external(li_engine *engine)
{
    uint64_t n = atomic_load(&engine->n_offers);     /* first, because a pull counts as external before it withdraws its offer */

    return n + atomic_load(&engine->external);
}
