/* deferred.c - work on an execution that runs later from a timer, because the caller holds a lock or because the store
 * has just failed. */
#include <stdio.h>

#include "durable/live.h"

static void forget_locked(lii_deferred *l)
{
    *l->link = l->next;
    if (l->next)
        l->next->link = l->link;
    lii_free(l->registry->allocator, l);
}

void lii_deferred_end(lii_deferred *l)
{
    lii_durables *r = l->registry;

    pthread_mutex_lock(&r->lock);
    forget_locked(l);
    pthread_mutex_unlock(&r->lock);
}

void lii_deferred_end_all(lii_durables *r)
{
    while (r->deferred)
        forget_locked(r->deferred);
}

void lii_defer(lii_durables *r, const li_id *id, uint64_t delay_ms, void (*run)(lii_timer *timer))
{
    lii_deferred *l = lii_calloc(r->allocator, 1, sizeof *l);

    if (!l)
        return; /* the execution's next timer, or the next start of the engine, finds it */
    l->timer.run = run;
    l->timer.user = l;
    l->timer.is_once = 1;
    l->registry = r;
    l->id = *id;
    pthread_mutex_lock(&r->lock);
    l->next = r->deferred;
    l->link = &r->deferred;
    if (l->next)
        l->next->link = &l->next;
    r->deferred = l;
    pthread_mutex_unlock(&r->lock);
    if (lii_timer_set(r->engine, &l->timer, lii_engine_now_ns(r->engine) + delay_ms * LI_MS_NS) != LI_OK)
        lii_deferred_end(l);
}

int lii_will_pass(li_status status)
{
    switch (status) {
    case LI_E_IO:
    case LI_E_UNKNOWN:
    case LI_E_NOSPC:
    case LI_E_NOMEM:
    case LI_E_BUSY:
    case LI_E_CLOSED:
        return 1;
    default:
        return 0;
    }
}

static uint64_t clamp_delay(uint64_t delay_ms, uint64_t least_ms, uint64_t most_ms)
{
    if (delay_ms < least_ms)
        return least_ms;
    if (delay_ms > most_ms)
        return most_ms;
    return delay_ms;
}

static void wake(lii_timer *timer)
{
    lii_deferred *l = timer->user;
    li_status status;
    lii_live *live = lii_live_open(l->registry, &l->id, &status);

    if (live) {
        pthread_mutex_unlock(&live->lock);
        lii_live_wake(live);
        lii_live_release(live);
    } else if (lii_will_pass(status)) {
        lii_wake_later(l->registry, &l->id, LII_RETRY_MS);
    }
    lii_deferred_end(l);
}

void lii_wake_later(lii_durables *r, const li_id *id, uint64_t delay_ms)
{
    lii_defer(r, id, delay_ms, wake);
}

static void say_end(lii_timer *timer)
{
    lii_deferred *l = timer->user;
    li_status status;
    lii_live *live = lii_live_open(l->registry, &l->id, &status);

    if (live) {
        int has_ended = live->x.status != LI_DURABLE_RUNNING;

        pthread_mutex_unlock(&live->lock);
        if (has_ended)
            lii_live_ended(live);
        lii_live_release(live);
    } else if (lii_will_pass(status)) {
        lii_end_later(l->registry, &l->id);
    }
    lii_deferred_end(l);
}

void lii_end_later(lii_durables *r, const li_id *id)
{
    lii_defer(r, id, LII_RETRY_MS, say_end);
}

/* Somebody waits here for an end that may come at another host. */
static void look(lii_timer *timer)
{
    lii_deferred *l = timer->user;
    uint64_t age_ms = 0;
    int is_waited_for = 0;
    int has_ended;
    li_status status;
    lii_live *live = lii_live_open(l->registry, &l->id, &status);

    if (live) {
        is_waited_for = live->waiters != NULL;
        has_ended = live->x.status != LI_DURABLE_RUNNING;
        age_ms = lii_durable_now_ms(l->registry->engine) - live->x.start_ms;
        pthread_mutex_unlock(&live->lock);
        if (is_waited_for && has_ended)
            lii_live_ended(live);
        else if (is_waited_for)
            lii_look_later(l->registry, &l->id, age_ms);
        lii_live_release(live);
    }
    lii_deferred_end(l);
}

void lii_look_later(lii_durables *r, const li_id *id, uint64_t age_ms)
{
    enum { LEAST_MS = 10, MOST_MS = 1000 };

    if (r->host[0])
        lii_defer(r, id, clamp_delay(age_ms / 8, LEAST_MS, MOST_MS), look);
}

static void recover(lii_timer *timer)
{
    lii_deferred *l = timer->user;

    if (lii_recover_one(l->registry, &l->id, 1) == LI_E_BUSY)
        lii_recover_later(l->registry, &l->id);
    lii_deferred_end(l);
}

void lii_recover_later(lii_durables *r, const li_id *id)
{
    if (r->host[0])
        lii_defer(r, id, 1000, recover);
}

/* The reference of whoever could not take it back keeps it in the table. */
static void take_back(lii_timer *timer)
{
    lii_deferred *l = timer->user;
    lii_durables *r = l->registry;
    lii_live *live;

    pthread_mutex_lock(&r->lock);
    live = lii_table_get(&r->by_id, (const char *)l->id.bytes, sizeof l->id);
    pthread_mutex_unlock(&r->lock);
    if (live && lii_take_back(live) != LI_OK)
        lii_take_back_later(live);
    else if (live)
        lii_live_release(live);
    lii_deferred_end(l);
}

void lii_take_back_later(lii_live *live)
{
    enum { LEAST_MS = 1000, MOST_MS = 3600000 };
    uint64_t age_ms = 0;

    if (!live->head.parent[0]) /* otherwise whoever invokes it waits until it can begin anew */
        age_ms = lii_durable_now_ms(live->registry->engine) - live->x.start_ms;
    lii_defer(live->registry, &live->id, clamp_delay(age_ms, LEAST_MS, MOST_MS), take_back);
}
