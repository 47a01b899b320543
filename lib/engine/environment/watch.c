/* watch.c - handlers on worker threads, watched for their deadlines without a lock.
 *
 * A worker says in its own words what it runs and until when; the timekeeper reads them. Who ends the run is settled by one
 * compare and exchange of the state, from running to idle by the worker or to abandoned by the timekeeper. A state carries
 * the number of its run, so that the timekeeper never takes one run for the next. */
#include "engine/base/timers.h"
#include "engine/environment/environment.h"

#include "base/cold.h"

enum { RUN = 8 };                /* a state is run number * RUN + one of these */
enum { IDLE = 0, RUNNING = 1, ABANDONED = 2, BETWEEN = 3 };    /* BETWEEN two runs of a turn */
enum { SHARING = 4 };            /* it runs, and the timekeeper is giving back the rest of its batch */

#define SHARE_NS (10 * LI_MS_NS) /* a batch is sized to take a small part of this */

static void wake_keeper_by(li_engine *engine, uint64_t due_ns)
{
    if (!lii_keeper_sleeps_past(engine, due_ns))
        return;
    pthread_mutex_lock(&engine->lock);
    pthread_cond_signal(&engine->deadline_work);
    pthread_mutex_unlock(&engine->lock);
}

static lii_thread *worker_of(const li_invocation *inv)
{
    return lii_self && lii_self->engine == inv->engine ? lii_self : NULL;
}

LII_COLD int lii_watch_is_free(const li_invocation *inv)
{
    const lii_thread *worker = worker_of(inv);

    return worker && !worker->batch && atomic_load_explicit(&worker->watch.state, memory_order_relaxed) % RUN == IDLE;
}

void lii_watch_begin(li_invocation *inv, int is_first)
{
    lii_thread *worker = worker_of(inv);
    uint64_t state;

    if (!worker)
        return;
    state = (atomic_load_explicit(&worker->watch.state, memory_order_relaxed) / RUN + 1) * RUN + RUNNING;
    atomic_store_explicit(&worker->watch.invocation, inv, memory_order_relaxed);
    atomic_store_explicit(&worker->watch.due_ns, inv->deadline_ns, memory_order_relaxed);
    /* release pairs with the acquire of the timekeeper */
    atomic_store_explicit(&worker->watch.state, state, memory_order_release);
    inv->watched = 1;
    if (is_first)                /* otherwise the timekeeper knows of an earlier deadline of this worker */
        wake_keeper_by(inv->engine, inv->deadline_ns);
}

static int end_run(lii_thread *worker, int goes_on)
{
    unsigned long long running = atomic_load_explicit(&worker->watch.state, memory_order_relaxed);

    return running % RUN == RUNNING &&
           atomic_compare_exchange_strong_explicit(&worker->watch.state, &running, running - RUNNING + (goes_on ? BETWEEN : IDLE),
                                                   memory_order_acq_rel, memory_order_acquire);
}

/* The timekeeper has changed the state, which it does only under the lock. */
static LII_COLD int end_run_after_keeper(lii_thread *worker, int goes_on)
{
    li_engine *engine = worker->engine;
    int has_ended;

    pthread_mutex_lock(&engine->lock);
    while (atomic_load(&worker->watch.state) % RUN == SHARING)
        pthread_cond_wait(&engine->changed, &engine->lock);
    has_ended = end_run(worker, goes_on);
    pthread_mutex_unlock(&engine->lock);
    return has_ended;
}

int lii_watch_end(li_invocation *inv, int goes_on)
{
    lii_thread *worker = worker_of(inv);

    inv->watched = 0;
    return end_run(worker, goes_on) || end_run_after_keeper(worker, goes_on);
}

LII_COLD void lii_watch_late(li_invocation *inv, int32_t verdict)
{
    li_engine *engine = inv->engine;

    pthread_mutex_lock(&engine->lock);
    while (inv->is_telling)
        pthread_cond_wait(&engine->changed, &engine->lock);
    lii_worker_away_locked(lii_self, LII_AWAY_STUCK, 0);
    engine->locked.workers.n_stuck--;
    inv->function->locked.n_stuck--;
    atomic_fetch_sub(&lii_self->watch.state, ABANDONED - IDLE); /* or its next batch would not be watched */
    lii_timeout_returned_locked(inv, verdict);
}

/* Reports the timeout of a handler that still runs, and replaces its worker. Unlocks the engine meanwhile. */
static LII_COLD void abandon_locked(lii_thread *worker, li_invocation *inv)
{
    li_engine *engine = inv->engine;

    lii_timeout_begin_locked(inv, inv->deadline_ns);
    inv->is_telling = 1;
    lii_watch_batch_end(worker);
    lii_worker_away_locked(worker, LII_AWAY_STUCK, 1);
    engine->locked.workers.n_stuck++;
    inv->function->locked.n_stuck++;
    lii_worker_replace_locked(engine);
    engine->slot_users->stuck_locked(worker);
    pthread_mutex_unlock(&engine->lock);
    engine->slot_users->stuck(worker);
    lii_timeout_report(inv);
    pthread_mutex_lock(&engine->lock);
    inv->is_telling = 0;
    pthread_cond_broadcast(&engine->changed);
    lii_jobs_refuse_locked(engine);
}

void lii_watch_rest(void)
{
    unsigned long long state = atomic_load_explicit(&lii_self->watch.state, memory_order_relaxed);

    if (state % RUN == BETWEEN)
        atomic_store_explicit(&lii_self->watch.state, state - BETWEEN + IDLE, memory_order_release);
}

/* Between two runs of a turn the deadline of the first counts still, since the second is not told of; once it has passed, a look
 * follows soon. */
LII_COLD uint64_t lii_watch_first_due(const li_engine *engine, uint64_t now_ns)
{
    uint64_t first = LI_NEVER;
    size_t i;

    for (i = 0; i < engine->locked.workers.n_threads; i++) {
        const lii_watch *watch = &engine->locked.workers.threads[i].watch;

        unsigned what = (unsigned)(atomic_load_explicit(&watch->state, memory_order_acquire) % RUN);
        uint64_t due = atomic_load_explicit(&watch->due_ns, memory_order_relaxed);
        uint64_t share = atomic_load_explicit(&watch->share_ns, memory_order_relaxed);

        if (share != 0 && share < first)
            first = share;
        if (what == BETWEEN && due <= now_ns)
            due = now_ns + LI_MS_NS;
        if (due < first && (what == RUNNING || what == BETWEEN))
            first = due;
    }
    return first;
}

/* share_ns stays set after the batch, so that the timekeeper need not be woken for each of many quick batches. */
void lii_watch_batch_begin(lii_thread *worker, uint64_t now_ns)
{
    atomic_store_explicit(&worker->watch.has_batch, 1, memory_order_relaxed);
    atomic_store_explicit(&worker->watch.share_ns, now_ns + SHARE_NS, memory_order_release);
    wake_keeper_by(worker->engine, now_ns + SHARE_NS);
}

void lii_watch_batch_end(lii_thread *worker)
{
    atomic_store_explicit(&worker->watch.has_batch, 0, memory_order_relaxed);
}

/* Gives back the events that wait behind a slow handler. The batch may be touched only while its worker is inside a handler, so otherwise
 * the timekeeper looks again later. Returns 1 if the lock has been open. */
static LII_COLD int share_locked(li_engine *engine, lii_thread *worker, uint64_t now_ns)
{
    lii_watch *watch = &worker->watch;
    unsigned long long share = atomic_load(&watch->share_ns);
    unsigned long long state;

    if (share == 0 || share > now_ns)
        return 0;
    if (!atomic_load(&watch->has_batch)) {
        atomic_compare_exchange_strong(&watch->share_ns, &share, 0);
        return 0;
    }
    state = atomic_load(&watch->state);
    if (state % RUN != RUNNING || !atomic_compare_exchange_strong(&watch->state, &state, state - RUNNING + SHARING)) {
        atomic_store(&watch->share_ns, now_ns + SHARE_NS);
        return 0;
    }
    atomic_store(&watch->share_ns, 0);
    pthread_mutex_unlock(&engine->lock);
    engine->slot_users->stuck(worker);
    pthread_mutex_lock(&engine->lock);
    atomic_store(&watch->state, state);
    pthread_cond_broadcast(&engine->changed);
    return 1;
}

LII_COLD int lii_watch_expire_locked(li_engine *engine, uint64_t now_ns)
{
    size_t i;

    for (i = 0; i < engine->locked.workers.n_threads; i++) {
        lii_watch *watch = &engine->locked.workers.threads[i].watch;
        unsigned long long state = atomic_load_explicit(&watch->state, memory_order_acquire);
        li_invocation *inv = atomic_load_explicit(&watch->invocation, memory_order_relaxed);

        if (share_locked(engine, &engine->locked.workers.threads[i], now_ns))
            return 1;
        if (state % RUN == RUNNING && atomic_load_explicit(&watch->due_ns, memory_order_relaxed) <= now_ns &&
            atomic_compare_exchange_strong_explicit(&watch->state, &state, state - RUNNING + ABANDONED, memory_order_acq_rel,
                                                    memory_order_relaxed)) {
            abandon_locked(&engine->locked.workers.threads[i], inv);
            return 1;
        }
    }
    return 0;
}
