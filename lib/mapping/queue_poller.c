/* queue_poller.c - one mapping at work: its timer settles what has ended, gathers records, and starts what may start. */
#include "mapping/local/local_queue.h"
#include "mapping/mapping.h"

enum { UNKNOWN_READY_MS = 1000, FETCHES_MOST = 1000, TROUBLE_MOST_MS = 8000 };

li_status lii_mapping_wake_locked(li_mapping *m)
{
    if (!m->locked.is_busy)
        return lii_timer_set(m->engine, &m->timer, lii_engine_now_ns(m->engine));
    m->locked.is_again = 1;
    return LI_OK;
}

/* To be called without a lock. */
void lii_mapping_wake(li_mapping *m)
{
    li_status status;

    pthread_mutex_lock(&m->registry->lock);
    status = lii_mapping_wake_locked(m);
    pthread_mutex_unlock(&m->registry->lock);
    if (status != LI_OK)
        lii_mapping_poll(&m->timer);
}

static uint64_t next_ready_ms(li_mapping *m, uint64_t now_ms)
{
    uint64_t ready = m->ops.next_ready_ms ? m->ops.next_ready_ms(m->source.self, &m->lane) : now_ms + UNKNOWN_READY_MS;

    return ready > now_ms ? ready : now_ms + 1;
}

/* A source or memory that fails is left alone for a while, but not for long: whoever restarts a server does not wait for its mappings. */
static uint64_t back_off(li_mapping *m, uint64_t now_ms, li_status status)
{
    uint64_t until, wait_ms;

    pthread_mutex_lock(&m->registry->lock);
    m->locked.trouble = status;
    wait_ms = lii_backoff_ms(++m->locked.refusals);
    until = m->locked.blocked_until_ms = now_ms + (wait_ms < TROUBLE_MOST_MS ? wait_ms : TROUBLE_MOST_MS);
    pthread_mutex_unlock(&m->registry->lock);
    return until;
}

/* How many batches may start now; *blocked_ms: when not before that time. */
static size_t room_of(li_mapping *m, uint64_t now_ms, uint64_t *blocked_ms)
{
    size_t room;

    pthread_mutex_lock(&m->registry->lock);
    room = lii_scale_room_locked(m, now_ms);
    *blocked_ms = m->locked.blocked_until_ms > now_ms ? m->locked.blocked_until_ms : 0;
    pthread_mutex_unlock(&m->registry->lock);
    return room;
}

/* Start what can be started. Nothing is held that could not be invoked (ESM-76). Returns when to look again as Unix
 * milliseconds; UINT64_MAX: not before something happens. */
static uint64_t gather_and_start(li_mapping *m)
{
    uint64_t now_ms = li_engine_now_ms(m->engine), blocked_ms, ready_ms, end_ms;
    li_status status = LI_OK;
    size_t n = 0, n_fetches, room;

    for (;;) {
        lii_gather_expire(m, now_ms);
        room = room_of(m, now_ms, &blocked_ms);
        if (room == 0)
            return UINT64_MAX;
        if (blocked_ms)
            return blocked_ms;
        n_fetches = 0;
        do
            if (!m->gather.cut.is_closed && (status = lii_gather_fetch(m, now_ms, room, &n)) != LI_OK)
                return back_off(m, now_ms, status);
        while (!m->gather.cut.is_closed && n > 0 && ++n_fetches < FETCHES_MOST);
        if (lii_cut_is_due(&m->gather.cut, m->gather.start_ms, m->info.window_ms, now_ms)) {
            if ((status = lii_source_batch_start(m, now_ms)) != LI_OK)
                return back_off(m, now_ms, status);
            continue;
        }
        if (n_fetches == FETCHES_MOST)
            return now_ms; /* nothing of them is wanted: others have their turn */
        ready_ms = next_ready_ms(m, now_ms);
        end_ms = m->gather.start_ms + m->info.window_ms;
        return m->gather.n > 0 && end_ms < ready_ms ? end_ms : ready_ms;
    }
}

/* A shutdown gives back the messages that wait for their batch to close or for a retry after a throttle. The function has not seen them. */
static void uncount_unsent(li_mapping *m)
{
    const lii_source_batch *b;
    lii_buf list;

    lii_buf_init(&list, m->registry->allocator);
    lii_source_local_list(&m->source, m->gather.items, m->gather.n, &list);
    for (b = m->waiting; b; b = b->next_finished)
        lii_source_local_list(&m->source, b->items, b->n, &list);
    lii_source_local_uncount(&list);
}

/* Clean restarts must not move a healthy message to the dead-letter queue. A poller that is busy calls uncount_unsent itself. */
void lii_mappings_stopped(void *registry)
{
    lii_mappings *r = registry;
    const lii_source_batch *b;
    const li_mapping *m;
    lii_buf list;

    lii_buf_init(&list, r->allocator);
    pthread_mutex_lock(&r->lock);
    for (m = r->made; m; m = m->next_made) {
        if (!m->locked.is_live || (!m->locked.batches && m->locked.is_busy) || !m->is_local)
            continue;
        for (b = m->locked.batches; b; b = b->next)
            lii_source_local_list(&m->source, b->items, b->n, &list);
        if (!m->locked.is_busy)
            lii_source_local_list(&m->source, m->gather.items, m->gather.n, &list);
    }
    pthread_mutex_unlock(&r->lock);
    lii_source_local_uncount(&list);
}

/* One turn of the actor, unlocked. While there is no function to call nothing is fetched: each receive counts, and messages would
 * end as dead letters that nobody ever saw (ESM-211). */
static uint64_t turn(li_mapping *m, lii_source_batch *finished, int is_wanted)
{
    lii_source_batch *next;
    uint64_t again_ms, due_ms = UINT64_MAX, timeout_ms = 0;
    int can_call;
    li_status status;

    m->is_stopped = !lii_engine_starts_work(m->engine, m->is_volatile || (m->is_local && !lii_store_is_given(m->engine)));
    if (m->more)
        return lii_poller_turn(m, is_wanted);
    can_call = is_wanted && !m->is_stopped && lii_function_timeout(m->engine, m->name, &timeout_ms) == LI_OK;
    status = m->source.ops || !is_wanted ? LI_OK : lii_mapping_open(m);
    if (!m->source.ops)
        return status == LI_OK || status == LI_E_NOTSUP ? UINT64_MAX : li_engine_now_ms(m->engine) + UNKNOWN_READY_MS;
    for (; finished; finished = next) {
        next = finished->next_finished;
        lii_source_batch_end(m, finished);
    }
    if (m->is_stopped && m->is_local)
        uncount_unsent(m);
    again_ms = lii_source_batches_again(m, can_call);
    if (can_call) {
        m->gather.hold_ms = m->info.window_ms + timeout_ms;
        if (m->is_local)
            lii_source_local_hold(&m->source, m->gather.hold_ms);
        due_ms = gather_and_start(m);
    } else {
        lii_gather_end(m, 1);
        if ((m->ops.caps & LI_SOURCE_STOPS) && m->ops.stop)
            m->ops.stop(m->source.self, &m->lane);
        if (is_wanted)
            due_ms = li_engine_now_ms(m->engine) + UNKNOWN_READY_MS;
    }
    return due_ms < again_ms ? due_ms : again_ms;
}

void lii_mapping_poll(lii_timer *timer)
{
    li_mapping *m = timer->user;
    pthread_mutex_t *lock = &m->registry->lock;
    uint64_t due_ms;
    li_mapping *next;
    int is_over;

    pthread_mutex_lock(lock);
    if (!m->locked.is_live || m->locked.is_busy) {
        m->locked.is_again = m->locked.is_busy;
        pthread_mutex_unlock(lock);
        return;
    }
    m->locked.is_busy = 1;
    do {
        lii_source_batch *finished = m->locked.finished;
        int is_wanted = m->locked.is_enabled && !m->locked.is_removed;
        const char *end = m->locked.is_ended == 1 ? lii_mapping_reason_locked(m) : NULL;

        m->locked.is_ended = end ? 2 : m->locked.is_ended;
        m->locked.is_again = 0;
        m->locked.finished = NULL;
        m->locked.last_finished = &m->locked.finished;
        pthread_mutex_unlock(lock);
        if (end)
            lii_engine_journal(m->engine, LI_STEP_BATCH, NULL, m->name, 0, end);
        due_ms = turn(m, finished, is_wanted);
        pthread_mutex_lock(lock);
    } while (m->locked.is_again);
    is_over = m->locked.is_removed && m->locked.in_flight == 0;
    next = m->locked.is_removed ? lii_mapping_find(m->registry, lii_slice(m->info.uuid, LI_Z)) : NULL;
    if (next)
        lii_mapping_hand_on_locked(m, next);
    if (!is_over) {
        m->locked.is_busy = 0;
        if (due_ms != UINT64_MAX)
            lii_timer_set(m->engine, &m->timer, lii_engine_ns_of_ms(m->engine, due_ms));
    }
    pthread_mutex_unlock(lock);
    if (next)
        lii_mapping_wake(next);        /* it waits for the batches of this one */
    if (!is_over)
        return;
    lii_mapping_close(m);
    pthread_mutex_lock(lock);
    lii_mapping_unused_locked(m);
    pthread_mutex_unlock(lock);
}

/* What was answered since the last turn is settled: what succeeded would come again. */
void lii_mapping_drop(li_mapping *m)
{
    lii_source_batch *b, *next;

    for (b = m->locked.finished; b; b = next) {
        next = b->next_finished;
        lii_source_batch_end(m, b);
    }
    m->locked.finished = NULL;
    for (b = m->locked.batches; b; b = next) {
        next = b->next;
        lii_timer_cancel(m->engine, &b->timer);
        lii_source_batch_free(b);
    }
    m->locked.batches = NULL;
    lii_gather_end(m, 0);
}
