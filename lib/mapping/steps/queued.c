/* queued.c - the batches that the plan has chosen, and that wait for a worker. A stream queues at most one for each worker.
 * A shutdown, a revocation or a disabled mapping takes them back, so that only running handlers are waited for.
 * batches.c, busy.c and invoke.c call it.
 *
 * None of this applies on a virtual clock, where handlers take no time, or to records in memory, which a shutdown would lose. */
#include "mapping/poller.h"

static int applies(const li_mapping *m)
{
    return m->registry->is_real_time && !m->is_volatile;
}

void lii_queued_add_locked(lii_polled_batch *b)
{
    li_mapping *m = b->poller->mapping;

    b->is_queued = applies(m) && !b->reason && !b->poller->pulled;
    if (b->is_queued)
        m->locked.n_queued++;
}

int lii_queued_take(lii_polled_batch *b)
{
    li_mapping *m = b->poller->mapping;
    int is_wanted;

    if (!b->is_queued)
        return 1;
    pthread_mutex_lock(&m->registry->lock);
    b->is_queued = 0;
    m->locked.n_queued--;
    is_wanted = m->locked.is_enabled && !m->locked.is_removed;
    pthread_mutex_unlock(&m->registry->lock);
    return is_wanted && lii_engine_starts_work(m->engine, 0);
}

/* A pending handler frees its worker long before its result wakes the mapping. */
void lii_queued_refill(li_mapping *m)
{
    if (!m->registry->is_real_time)
        return;
    pthread_mutex_lock(&m->registry->lock);
    if (m->locked.wants_worker && lii_mapping_wake_locked(m) == LI_OK)
        m->locked.wants_worker = 0;
    pthread_mutex_unlock(&m->registry->lock);
}

/* A queue has its own limits: one batch if it is ordered, and otherwise those of scale.c. */
uint32_t lii_queued_room(lii_poller *p)
{
    li_mapping *m = p->mapping;
    uint32_t n_workers, n_queued;

    if (!applies(m) || p->options.is_queue || p->pulled)
        return UINT32_MAX;
    n_workers = lii_engine_workers(p->engine);
    pthread_mutex_lock(&m->registry->lock);
    n_queued = m->locked.n_queued;
    pthread_mutex_unlock(&m->registry->lock);
    return n_workers > n_queued ? n_workers - n_queued : 0;
}

void lii_queued_await(lii_poller *p)
{
    li_mapping *m = p->mapping;
    uint32_t n_workers = lii_engine_workers(p->engine);

    pthread_mutex_lock(&m->registry->lock);
    m->locked.wants_worker = m->locked.n_queued >= n_workers;
    if (!m->locked.wants_worker)
        lii_mapping_wake_locked(m);
    pthread_mutex_unlock(&m->registry->lock);
}

static int has_revoked_records(const lii_polled_batch *b)
{
    for (const lii_plan_slot *slot = b->first; slot; slot = slot->joined)
        if (slot->partition->lost_ms != UINT64_MAX)
            return 1;
    return 0;
}

static int withdraw(lii_polled_batch *b, int is_all)
{
    li_mapping *m = b->poller->mapping;
    int is_withdrawn;

    pthread_mutex_lock(&m->registry->lock);
    is_withdrawn = b->is_queued && (is_all || has_revoked_records(b)) && lii_timer_withdraw(m->engine, &b->timer);
    if (is_withdrawn) {
        b->is_withdrawn = 1;
        b->is_queued = 0;
        m->locked.n_queued--;
    }
    pthread_mutex_unlock(&m->registry->lock);
    return is_withdrawn;
}

static void withdraw_batches(lii_poller *p, int is_all, uint64_t now_ms)
{
    for (lii_plan_partition *each = p->plan.first; each; each = each->next)
        for (lii_polled_batch *b = lii_partition_of(each)->batches; b; b = b->next)
            if (b->slot.state == LII_BATCH_RUNS && withdraw(b, is_all))
                lii_batch_end(b, now_ms);
}

void lii_queued_withdraw(lii_poller *p, uint64_t now_ms)
{
    int is_all = p->plan.is_held || !p->plan.is_wanted;

    if (!applies(p->mapping) || !(is_all || p->has_revoked))
        return;
    p->has_revoked = 0;
    withdraw_batches(p, is_all, now_ms);
}

void lii_queued_withdraw_all(lii_poller *p, uint64_t now_ms)
{
    withdraw_batches(p, 1, now_ms);
}

int lii_queued_has_any(const lii_poller *p)
{
    li_mapping *m = p->mapping;
    int has_any;

    pthread_mutex_lock(&m->registry->lock);
    has_any = m->locked.n_queued > 0;
    pthread_mutex_unlock(&m->registry->lock);
    return has_any;
}

uint64_t lii_queued_oldest_ms(const lii_poller *p)
{
    uint64_t oldest_ms = UINT64_MAX;

    pthread_mutex_lock(&p->mapping->registry->lock);
    for (lii_plan_partition *each = p->plan.first; each; each = each->next)
        for (const lii_polled_batch *b = lii_partition_of(each)->batches; b; b = b->next)
            if (b->is_queued && b->begun_ms < oldest_ms)
                oldest_ms = b->begun_ms;
    pthread_mutex_unlock(&p->mapping->registry->lock);
    return oldest_ms;
}
