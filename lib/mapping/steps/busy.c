/* busy.c - keeps a mapping whose workers are busy from holding messages that another process could handle. hold.c would
 * extend their visibility timeout without end. batches.c calls it in the mapping's turn.
 *
 * When a batch has waited too long for a worker, all messages that have not started return to their queue, and the mapping
 * is throttled. It then fetches one batch each time that a probe, which is a timer without a spare thread, has got a worker.
 * That lasts until no probe has waited too long for ten minutes, because a return costs a receive of a remote queue. */
#include "mapping/poller.h"

enum { LOOK_MS = 500, PATIENCE_LEAST_MS = 1000, PATIENCE_MOST_MS = 20000, THROTTLED_MS = 600000 };

/* ---- the probe */

void lii_busy_probe(lii_timer *timer)
{
    li_mapping *m = timer->user;

    pthread_mutex_lock(&m->registry->lock);
    m->locked.has_worker = 1;
    pthread_mutex_unlock(&m->registry->lock);
    lii_mapping_poll(&m->timer);
}

static int has_worker(li_mapping *m)
{
    int has_it;

    pthread_mutex_lock(&m->registry->lock);
    has_it = m->locked.has_worker;
    pthread_mutex_unlock(&m->registry->lock);
    return has_it;
}

/* Without memory for the timer, the mapping is not throttled. */
static void send_probe(lii_poller *p, uint64_t now_ms)
{
    li_mapping *m = p->mapping;

    pthread_mutex_lock(&m->registry->lock);
    m->locked.has_worker = 0;
    pthread_mutex_unlock(&m->registry->lock);
    p->busy.probed_ms = now_ms;
    if (lii_timer_set(p->engine, &m->probe, lii_engine_now_ns(p->engine)) != LI_OK)
        p->busy.until_ms = 0;
}

/* ---- batches that wait too long */

/* About as long as a batch needs no extension. */
static uint64_t patience_ms(const lii_poller *p)
{
    uint64_t half_ms = lii_hold_visibility_ms(p) / 2;

    if (half_ms < PATIENCE_LEAST_MS)
        return PATIENCE_LEAST_MS;
    return half_ms < PATIENCE_MOST_MS ? half_ms : PATIENCE_MOST_MS;
}

/* A remote queue may deliver, or a batching window may end, after the probe's worker has taken other work. A throttled
 * mapping keeps that one batch, or its messages could return again and again without ever running. */
static int may_return(const lii_poller *p)
{
    int starts_at_once = p->mapping->is_local && p->options.window_ms == 0;

    return starts_at_once || p->busy.until_ms == 0;
}

static int has_late_batch(lii_poller *p, uint64_t now_ms)
{
    uint64_t begun_ms;

    if (now_ms < p->busy.look_ms)
        return 0;
    p->busy.look_ms = now_ms + LOOK_MS;
    begun_ms = lii_queued_oldest_ms(p);
    return begun_ms != UINT64_MAX && now_ms >= begun_ms + patience_ms(p);
}

/* The plan returns the messages in this turn. A source that receives ahead returns its own when it is stopped. */
static void throttle(lii_poller *p, uint64_t now_ms)
{
    lii_queued_withdraw_all(p, now_ms);
    p->plan.is_shedding = 1;
    for (lii_plan_partition *each = p->plan.first; each; each = each->next)
        if (each->state == LII_PARTITION_OPEN && (p->mapping->ops.caps & LI_SOURCE_STOPS))
            lii_partition_stop(lii_partition_of(each));
    p->busy.until_ms = now_ms + THROTTLED_MS;
    send_probe(p, now_ms);
}

/* ---- the turn */

/* How many batches a throttled mapping may start. */
static uint32_t throttled_room(lii_poller *p, uint64_t now_ms)
{
    if (!has_worker(p->mapping))
        return 0;
    if (p->busy.probed_ms != 0 && now_ms >= p->busy.probed_ms + patience_ms(p))
        p->busy.until_ms = now_ms + THROTTLED_MS;
    p->busy.probed_ms = 0;
    if (now_ms < p->busy.until_ms)
        return 1;
    p->busy.until_ms = 0;
    return UINT32_MAX;
}

int lii_busy_applies(const lii_poller *p)
{
    return lii_hold_applies(p) && p->mapping->registry->is_real_time && !p->mapping->is_volatile;
}

void lii_busy_begin_turn(lii_poller *p, uint64_t now_ms)
{
    int needs_workers = p->plan.is_wanted && !p->plan.is_held && !p->pulled;

    if (!needs_workers && p->busy.until_ms != 0) {
        lii_timer_withdraw(p->engine, &p->mapping->probe);
        p->busy.until_ms = 0;
    }
    if (needs_workers && may_return(p) && has_late_batch(p, now_ms))
        throttle(p, now_ms);
    p->plan.n_startable = p->busy.until_ms != 0 ? throttled_room(p, now_ms) : UINT32_MAX;
}

uint64_t lii_busy_end_turn(lii_poller *p, uint64_t now_ms)
{
    int has_used_worker = p->busy.until_ms != 0 && p->busy.probed_ms == 0 && p->plan.n_startable == 0;

    if (p->plan.is_shedding) { /* the plan has done nothing else in this turn */
        p->plan.is_shedding = 0;
        return now_ms;
    }
    if (has_used_worker)
        send_probe(p, now_ms);
    if (!may_return(p) || !lii_queued_has_any(p))
        return UINT64_MAX;
    return p->busy.look_ms > now_ms ? p->busy.look_ms : now_ms + LOOK_MS;
}
