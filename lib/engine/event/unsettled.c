/* unsettled.c - ends leases with the queue's ack or delay, and repeats these calls after an error. attempt.c,
 * attempt_fast.c, outcome.c and undelivered.c call it.
 *
 * A lease whose end has failed is unsettled. Its event still counts as running, and its outcome is reported only when
 * the queue has removed it. The lease is extended, so that the handler does not run again meanwhile. If that fails too,
 * the lane takes no events, because it might get the same one. Other events keep running until UNSETTLED_MAX leases are
 * unsettled. That limit also bounds the work that a restart during the outage repeats.
 *
 * An urgent timer repeats the calls. An engine that only sends runs no timers, so its first unsettled lease starts a
 * thread for this one. */
#include "base/cold.h"
#include "base/invariant.h"
#include "base/list.h"
#include "engine/base/calls.h"
#include "engine/base/journal.h"
#include "engine/base/timers.h"
#include "engine/event/event.h"

enum { UNSETTLED_MAX = 1000, FIRST_WAIT_MS = 100, STOP_WAIT_MS = 5000 };

typedef struct lii_unsettled {
    struct lii_unsettled *next;
    lii_lease_end end;
    int may_expire;     /* the lease could not be extended, so it is counted in its lane's n_expiring */
    int may_have_ended; /* a call has returned LI_E_UNKNOWN */
} lii_unsettled;

static lii_method method_of(const lii_lease_end *end)
{
    return end->is_removal ? LII_METHOD_ACK : LII_METHOD_DELAY;
}

static li_status call_queue(li_engine *engine, const lii_lease_end *end)
{
    if (end->is_removal)
        return lii_call_ack(engine, &end->token, 1);
    return lii_call_delay(engine, end->token, &end->header);
}

/* Returns 0 if the lease may still run out. A record's lease has no end. */
static int keep_lease(li_engine *engine, const lii_lease_end *end)
{
    if (!end->lane || !engine->queue_ops.extend)
        return 1;
    return !lii_is_outage(lii_call_extend(engine, end->token, UINT64_MAX));
}

int lii_unsettled_blocks_locked(const li_engine *engine)
{
    return engine->locked.unsettled.n >= UNSETTLED_MAX;
}

/* ---- adding */

/* The health check shows the failure until finish ends it, because a step may not repeat the call for long. */
static void report_until_settled(li_engine *engine, const lii_lease_end *end, li_status status)
{
    const lii_failure failure = { .status = status, .again_ms = UINT64_MAX };

    lii_outage_report(&engine->outages.queue, method_of(end), &failure);
}

/* Runs the timer until the engine begins to run, or is freed. */
static void *repeater_main(void *user)
{
    li_engine *engine = user;
    lii_unsettled_state *all = &engine->locked.unsettled;

    pthread_mutex_lock(&engine->lock);
    while (!all->is_ending && !atomic_load(&engine->has_run)) {
        if (!lii_timer_run_if_due_locked(engine, &all->timer))
            lii_clock_wait(engine->clock, &engine->changed, &engine->lock,
                           all->timer.node.place ? all->due_ns : LI_NEVER);
    }
    pthread_mutex_unlock(&engine->lock);
    return NULL;
}

static void wake_repeater_locked(li_engine *engine)
{
    lii_unsettled_state *all = &engine->locked.unsettled;
    int can_wait = LII_OS_HAS_THREADS && !engine->is_virtual && lii_clock_can_wait(engine->clock);

    if (!can_wait || all->is_ending || atomic_load(&engine->has_run))
        return;
    if (!all->has_repeater)
        all->has_repeater = lii_spawn(&all->repeater, repeater_main, engine) == 0;
    pthread_cond_broadcast(&engine->changed);
}

static void arm_locked(li_engine *engine, uint64_t wait_ms)
{
    lii_unsettled_state *all = &engine->locked.unsettled;

    if (all->timer.node.place != 0 || engine->is_freeing)
        return;
    all->due_ns = lii_now_ns(engine) + wait_ms * LI_MS_NS;
    lii_timer_set_locked(engine, &all->timer, all->due_ns); /* it is promised, so this cannot fail */
    wake_repeater_locked(engine);
}

/* Without memory to remember the call, only the end of the lease can bring the event back. */
static void let_expire(li_engine *engine, const lii_lease_end *end)
{
    uint64_t until_ms = lii_engine_steady_ms(engine) + LII_POSTPONED_MS;
    char id[LI_ID_TEXT_SIZE];

    li_id_format(&end->header.id, id);
    lii_log(engine->logger, LI_LOG_ERROR,
            "%s: out of memory after an error of the queue; the event runs again when its lease has ended", id);
    if (engine->queue_ops.extend)
        lii_call_extend(engine, end->token, until_ms);
    if (end->lane)
        lii_lane_wake(end->lane, end->header.lane, until_ms);
}

LII_COLD void lii_unsettled_add(li_engine *engine, const lii_lease_end *end, li_status status)
{
    lii_unsettled *u = lii_alloc(&engine->allocator, sizeof *u);
    uint64_t wait_ms;

    LII_ASSERT(!lii_lease_has_ended(status));
    LII_ASSERT(end->is_removal || !end->done);
    if (!u) {
        lii_outage_fail(&engine->outages.queue, method_of(end), status, NULL);
        let_expire(engine, end);
        return;
    }
    report_until_settled(engine, end, status);
    u->end = *end;
    u->may_have_ended = status == LI_E_UNKNOWN;
    u->may_expire = !keep_lease(engine, end);
    wait_ms = lii_outage_wait_ms(&engine->outages.queue, FIRST_WAIT_MS);
    pthread_mutex_lock(&engine->lock);
    LII_LIST_ADD(engine->locked.unsettled.first, engine->locked.unsettled.last, u);
    engine->locked.unsettled.n++;
    if (u->may_expire)
        end->lane->n_expiring++;
    arm_locked(engine, wait_ms);
    pthread_mutex_unlock(&engine->lock);
}

LII_COLD li_status lii_lease_settle(li_engine *engine, const lii_lease_end *end)
{
    li_status status = call_queue(engine, end);

    if (!lii_lease_has_ended(status))
        lii_unsettled_add(engine, end, status);
    return status;
}

/* ---- repeating */

/* A repeated ack has not found its lease. Either an earlier call has removed the event after all, or the lease has run
 * out. In the second case the event is leased again and removed, unless another worker has taken it. */
static li_status remove_by_id(li_engine *engine, lii_unsettled *u)
{
    const li_event_header *header = &u->end.header;
    li_status status = LI_E_NOTSUP;
    li_lease lease;

    if (engine->queue_ops.take_id)
        status = lii_call_take_id(engine, header->lane, &header->id, UINT64_MAX, &lease);
    switch (status) {
    case LI_OK:
        u->end.token = lease.token;
        return call_queue(engine, &u->end);
    case LI_E_NOT_FOUND:
        return LI_OK;
    case LI_E_STATE:
        return LI_E_NOT_FOUND;
    case LI_E_NOTSUP:
        return u->may_have_ended ? LI_OK : LI_E_NOT_FOUND;
    default:
        return status;
    }
}

/* It stays counted in n, so that the limit and li_engine_free still see its lease. */
static lii_unsettled *take_first(li_engine *engine)
{
    lii_unsettled *u;

    pthread_mutex_lock(&engine->lock);
    u = engine->locked.unsettled.first;
    if (u)
        engine->locked.unsettled.first = u->next;
    if (!engine->locked.unsettled.first)
        engine->locked.unsettled.last = NULL;
    pthread_mutex_unlock(&engine->lock);
    return u;
}

static void unblock_lane_locked(li_engine *engine, lii_unsettled *u)
{
    if (!u->may_expire)
        return;
    LII_ASSERT(u->end.lane->n_expiring > 0);
    u->may_expire = 0;
    u->end.lane->n_expiring--;
    lii_lane_arm_locked(u->end.lane, lii_now_ns(engine));
}

/* It goes to the end of the list, so that a call that always fails does not hold up the others. */
static void keep(li_engine *engine, lii_unsettled *u, li_status status)
{
    int is_extended = u->may_expire && keep_lease(engine, &u->end);
    uint64_t wait_ms;

    report_until_settled(engine, &u->end, status);
    wait_ms = lii_outage_wait_ms(&engine->outages.queue, FIRST_WAIT_MS);
    if (status == LI_E_UNKNOWN)
        u->may_have_ended = 1;
    pthread_mutex_lock(&engine->lock);
    if (is_extended)
        unblock_lane_locked(engine, u);
    LII_LIST_ADD(engine->locked.unsettled.first, engine->locked.unsettled.last, u);
    arm_locked(engine, wait_ms);
    pthread_mutex_unlock(&engine->lock);
}

/* The outage lasts until the last lease is settled, even if other calls succeed meanwhile. */
static void finish(li_engine *engine, lii_unsettled *u, li_status status)
{
    int was_blocking;
    int is_last;

    if (u->end.done)
        u->end.done(&u->end, status);
    lii_queue_changed(engine);
    pthread_mutex_lock(&engine->lock);
    unblock_lane_locked(engine, u);
    was_blocking = lii_unsettled_blocks_locked(engine);
    LII_ASSERT(engine->locked.unsettled.n > 0);
    engine->locked.unsettled.n--;
    is_last = engine->locked.unsettled.n == 0;
    if (was_blocking && !lii_unsettled_blocks_locked(engine))
        lii_lanes_wake_locked(engine);
    lii_queue_wake_locked(engine, u->end.header.lane);
    pthread_mutex_unlock(&engine->lock);
    lii_free(&engine->allocator, u);
    if (!is_last)
        return;
    lii_outage_note(&engine->outages.queue, LII_METHOD_ACK, LI_OK);
    lii_outage_note(&engine->outages.queue, LII_METHOD_DELAY, LI_OK);
}

/* Repeats the calls until one fails. Returns 1 if none has. */
static int settle_all(li_engine *engine)
{
    lii_unsettled *u;

    while ((u = take_first(engine)) != NULL) {
        li_status status = call_queue(engine, &u->end);

        if (status == LI_E_NOT_FOUND && u->end.is_removal)
            status = remove_by_id(engine, u);
        if (!lii_lease_has_ended(status)) {
            keep(engine, u, status);
            return 0;
        }
        finish(engine, u, status);
    }
    return 1;
}

/* An engine that only sends has no step that would commit the calls. */
static void run(lii_timer *timer)
{
    li_engine *engine = timer->user;

    settle_all(engine);
    if (!atomic_load(&engine->has_run))
        lii_engine_flush_queue(engine);
}

li_status lii_unsettled_init(li_engine *engine)
{
    engine->locked.unsettled.timer.run = run;
    engine->locked.unsettled.timer.urgency = LII_URGENT_STORAGE;
    engine->locked.unsettled.timer.user = engine;
    return lii_timer_promise_locked(engine, &engine->locked.unsettled.timer);
}

/* ---- the end of the engine */

LII_COLD void lii_unsettled_end_thread(li_engine *engine)
{
    lii_unsettled_state *all = &engine->locked.unsettled;
    int had_repeater;

    pthread_mutex_lock(&engine->lock);
    had_repeater = all->has_repeater;
    all->has_repeater = 0;
    all->is_ending = 1;
    pthread_cond_broadcast(&engine->changed);
    pthread_mutex_unlock(&engine->lock);
    if (had_repeater)
        pthread_join(all->repeater, NULL);
}

static void pause_until(li_engine *engine, uint64_t until_ns)
{
    pthread_mutex_lock(&engine->lock);
    while (lii_os_now_ns() < until_ns)
        lii_os_cond_wait(&engine->changed, &engine->lock, until_ns);
    pthread_mutex_unlock(&engine->lock);
}

/* The events that stay leased have not killed the process, so interrupt keeps them from counting as poison. */
LII_COLD void lii_unsettled_flush(li_engine *engine, uint64_t deadline_ns)
{
    uint64_t limit_ns = lii_os_after_ms(STOP_WAIT_MS);

    while (!settle_all(engine)) {
        uint64_t next_ns = lii_os_after_ms(FIRST_WAIT_MS);

        if (engine->is_virtual || next_ns > deadline_ns || next_ns > limit_ns) {
            if (engine->queue_ops.interrupt)
                engine->queue_ops.interrupt(engine->queue);
            return;
        }
        pause_until(engine, next_ns);
    }
}

LII_COLD void lii_unsettled_free(li_engine *engine)
{
    int is_durable = (engine->queue_ops.caps & LI_QUEUE_DURABLE) != 0;
    uint64_t n = engine->locked.unsettled.n;
    lii_unsettled *u;

    if (n > 0 && is_durable)
        lii_log(engine->logger, LI_LOG_WARN,
                "queue: the results of %llu event%s could not be stored, so the next run may repeat that work",
                (unsigned long long)n, n == 1 ? "" : "s");
    while ((u = take_first(engine)) != NULL) {
        const lii_lease_end *end = &u->end;

        if (!is_durable && end->lane && !end->is_removal)
            lii_journal(engine, LI_STEP_DROPPED, &end->header.id, end->lane->name, end->header.starts,
                        li_drop_name(LI_DROP_ENGINE_FREED));
        lii_free(&engine->allocator, u);
        n--;
    }
    engine->locked.unsettled.n = n;
}
