/* queue_reconnect.h - the rule "reconnect" of a durable li_queue that is not shared. A failed write may have cost the queue its
 * connection, and with it a reply, its lock or its prepared statements. The rule needs li_contract's fail_writes. */
#ifndef LAMBDAINVOKE_CONTRACT_QUEUE_RECONNECT_H
#define LAMBDAINVOKE_CONTRACT_QUEUE_RECONNECT_H

#include <lambdainvoke/contract/queue_ids.h>
#include <lambdainvoke/contract/queue_storage.h>

#ifdef __cplusplus
extern "C" {
#endif

enum {
    LI_CQ_FAILING_WRITES = 4, /* each of this many first writes of a call fails in turn */
    LI_CQ_FAILING_READS = 16, /* the same for reads after a lost reply, which include those that reconnect */
    LI_CQ_BACKOFF_MS = 8000   /* the engine's longest wait before it repeats a call */
};

static inline void li_cq_fail_writes(li_cq *t, int32_t n)
{
    LI_CONTRACT_CHECK(t->c, t->c->fail_writes(t->env->user, n) == LI_OK);
}

/* Puts an event, and returns the bit for its ID, or 0 if the queue has not accepted it. */
static inline uint32_t li_cq_try_put(li_cq *t, const li_queue *queue, uint32_t lane)
{
    li_queue_event e = li_cq_event(t, lane, t->now_ms, "x", 1);
    li_queue_ops ops = li_cq_ops(queue);
    uint32_t before = t->n_done;

    if (ops.put(queue->self, &e, 1, li_cq_done, t, NULL) != LI_OK)
        return 0;
    if (ops.flush)
        ops.flush(queue->self);
    return t->n_done > before && t->done_status == LI_OK ? 1u << t->next_id : 0;
}

/* Like li_cq_try_put, with as many attempts as a queue may need after an outage. */
static inline uint32_t li_cq_insist_on_put(li_cq *t)
{
    uint32_t bit = 0;
    int i;

    for (i = 0; i <= LI_CONTRACT_RECOVERY_CALLS && bit == 0; i++) {
        t->now_ms += LI_CQ_BACKOFF_MS;
        bit = li_cq_try_put(t, &t->queue, t->lane);
    }
    return bit;
}

/* An idle engine only calls take and next_due, so the queue must not wait for another put to find an event. */
static inline int li_cq_finds_event(li_cq *t, li_lease *lease)
{
    int i;

    for (i = 0; i <= LI_CONTRACT_RECOVERY_CALLS; i++) {
        size_t n = 0;

        if (t->queue.ops->take(t->queue.self, t->lane, t->now_ms, UINT64_MAX, 1, lease, &n) == LI_OK && n > 0)
            return 1;
        t->queue.ops->next_due(t->queue.self, t->lane);
        t->now_ms += LI_CQ_BACKOFF_MS;
    }
    return 0;
}

/* The engine's view of two lanes after a put whose result is unknown. */
typedef struct li_cq_poller {
    uint32_t lanes[2];
    int is_idle[2];
    uint32_t n_wakes;
    uint32_t ids; /* a bit for each event that take has returned */
} li_cq_poller;

/* Like an engine, it leaves a lane alone once take and next_due have found it empty, until the queue calls wake. */
static inline void li_cq_poll_lanes(li_cq *t, li_cq_poller *p, int n_rounds)
{
    const li_queue_ops *ops = t->queue.ops;
    int i;

    for (i = 0; i < 2 * n_rounds; i++) {
        uint32_t lane = p->lanes[i % 2];
        li_lease lease;
        size_t n = 0;

        t->now_ms += LI_CQ_BACKOFF_MS;
        pthread_mutex_lock(&t->lock);
        if (p->n_wakes != t->n_wakes)
            memset(p->is_idle, 0, sizeof p->is_idle);
        p->n_wakes = t->n_wakes;
        pthread_mutex_unlock(&t->lock);
        if (p->is_idle[i % 2] || ops->take(t->queue.self, lane, t->now_ms, UINT64_MAX, 1, &lease, &n) != LI_OK)
            continue;
        if (n > 0)
            p->ids |= 1u << (li_cq_id(lease.header) % 32);
        else
            p->is_idle[i % 2] = ops->next_due(t->queue.self, lane) == UINT64_MAX;
    }
}

/* Puts three events into two lanes, or one event if the queue refuses that. Returns whether the result is unknown. */
static inline int li_cq_put_without_reply(li_cq *t, const li_cq_poller *p)
{
    li_queue_event events[3];
    li_status status;
    int i;

    for (i = 0; i < 3; i++)
        events[i] = li_cq_event(t, p->lanes[i % 2], t->now_ms, "x", 1);
    status = t->queue.ops->put(t->queue.self, events, 3, li_cq_done, t, NULL);
    li_cq_flush(t);
    if (status == LI_OK)
        status = t->done_status;
    if (status == LI_E_FULL || status == LI_E_NOSPC || status == LI_E_TOO_LARGE)
        li_cq_try_put(t, &t->queue, t->lane);
    return t->done_status == LI_E_UNKNOWN;
}

/* A write of put fails, and then a read while the queue recovers (0: none). Returns whether the put's result was
 * unknown. */
static inline int li_cq_lose_reply(li_cq *t, int32_t failing_write, int32_t failing_read)
{
    li_cq_poller p = { { t->lane, 0 }, { 0, 0 }, 0, 0 };
    uint32_t stored;
    int is_unknown;

    LI_CONTRACT_CHECK(t->c, t->queue.ops->lane(t->queue.self, "other", 5, &p.lanes[1], NULL) == LI_OK);
    if (t->c->has_failed)
        return 0;
    li_cq_fail_writes(t, failing_write);
    is_unknown = li_cq_put_without_reply(t, &p);
    if (is_unknown && failing_read == 0) /* otherwise the queue may recover before the read fails */
        li_cq_poll_lanes(t, &p, 1);
    li_cq_fail_writes(t, 0);
    if (!is_unknown)
        return 0;
    if (failing_read > 0) {
        LI_CONTRACT_CHECK(t->c, t->c->fail_reads(t->env->user, failing_read) == LI_OK);
        li_cq_poll_lanes(t, &p, 3);
        LI_CONTRACT_CHECK(t->c, t->c->fail_reads(t->env->user, 0) == LI_OK);
    }
    li_cq_poll_lanes(t, &p, LI_CONTRACT_RECOVERY_CALLS + 2);
    p.lanes[1] = li_cq_restart_two_lanes(t);
    if (t->c->has_failed)
        return 0;
    stored = li_cq_take_ids(t, t->lane);
    stored |= li_cq_take_ids(t, p.lanes[1]);
    if (stored & ~p.ids)
        li_contract_fail_with(t->c,
                              "a put reported LI_E_UNKNOWN and had stored an event, but take returned that only after "
                              "a restart. Look for each event of such a put, in take at the latest. Try again after a "
                              "read error, and let next_due return a time a second ahead until it has worked");
    return 1;
}

/* Runs while both queues are open. Returns the bit for the event of the second, or 0. */
static inline uint32_t li_cq_take_over(li_cq *t, const li_queue *second)
{
    uint32_t bit = 0;
    uint32_t lane;

    if (second->ops->lane(second->self, "fn", 2, &lane, NULL) == LI_OK)
        bit = li_cq_try_put(t, second, lane);
    if (li_cq_insist_on_put(t) != 0)
        li_contract_fail_with(t->c,
                              "after a failed write, a second queue could open, and the first still accepted an event. "
                              "Take the lock again after you reconnect, and fail while another queue has it");
    return bit;
}

/* A queue may lose its lock in an outage. It must then leave the storage to the next owner. */
static inline void li_cq_lose_lock(li_cq *t, int32_t n)
{
    li_queue second = { NULL, NULL };
    uint32_t ids = 0;
    li_lease lease;

    li_cq_put(t, t->lane, t->now_ms, "x", 1);
    li_cq_put(t, t->lane, t->now_ms, "y", 1);
    if (li_cq_take(t, t->lane, UINT64_MAX, 1, &lease) != 1)
        return;
    li_cq_fail_writes(t, n);
    t->queue.ops->ack(t->queue.self, &lease.token, 1);
    li_cq_flush(t);
    li_cq_fail_writes(t, 0);
    if (t->c->open_second_queue(t->env->user, &second) != LI_OK)
        return;
    if (second.ops->open(second.self, &t->host, NULL) == LI_OK) {
        ids = li_cq_take_over(t, &second);
        second.ops->close(second.self);
    }
    if (second.ops->free)
        second.ops->free(second.self);
    if (ids == 0 || t->c->has_failed)
        return;
    ids |= li_cq_insist_on_put(t);
    if (li_cq_crash(t) && (li_cq_take_ids(t, t->lane) & ids) != ids)
        li_contract_fail_with(
            t->c, "after a failed write, a second queue put an event and closed. The first then went on, and "
                  "an event was lost. Keep failing if another queue has had the lock meanwhile");
}

/* Makes several calls during one outage, so that the queue's attempts to reconnect can fail too. */
static inline void li_cq_call_during_outage(li_cq *t)
{
    uint32_t bit = 0;
    int i;

    for (i = 0; i < LI_CONTRACT_RECOVERY_CALLS; i++) {
        li_lease lease;
        size_t n = 0;

        if (bit == 0)
            bit = li_cq_try_put(t, &t->queue, t->lane);
        if (t->queue.ops->take(t->queue.self, t->lane, t->now_ms, UINT64_MAX, 1, &lease, &n) == LI_OK && n > 0)
            t->queue.ops->ack(t->queue.self, &lease.token, 1);
        t->now_ms += LI_CQ_BACKOFF_MS;
    }
}

/* Repeats a delay, or an ack if header is NULL. A lease may have ended in a call that failed. */
static inline int li_cq_ends_lease(li_cq *t, uint64_t token, const li_event_header *header)
{
    const li_queue_ops *ops = t->queue.ops;
    int i;

    for (i = 0; i <= LI_CONTRACT_RECOVERY_CALLS; i++) {
        li_status status = header ? ops->delay(t->queue.self, token, header) : ops->ack(t->queue.self, &token, 1);

        li_cq_flush(t);
        if (status == LI_OK || status == LI_E_NOT_FOUND)
            return 1;
        t->now_ms += LI_CQ_BACKOFF_MS;
    }
    return 0;
}

/* Retries and finishes a leased event. Returns the name of the first method that keeps failing, or NULL. */
static inline const char *li_cq_find_broken_method(li_cq *t, uint64_t token, const li_event_header *header)
{
    li_lease lease;

    if (!li_cq_ends_lease(t, token, header))
        return "delay";
    if (!li_cq_finds_event(t, &lease))
        return "take";
    if (!li_cq_ends_lease(t, lease.token, NULL))
        return "ack";
    return li_cq_insist_on_put(t) == 0 ? "put" : NULL;
}

static inline void li_cq_recover(li_cq *t, li_status (*set_outage)(void *user, int32_t n), int32_t n)
{
    li_event_header header;
    const char *method;
    li_lease lease;
    char why[256];

    li_cq_put(t, t->lane, t->now_ms, "x", 1);
    if (!li_cq_finds_event(t, &lease))
        return;
    header = *lease.header;
    LI_CONTRACT_CHECK(t->c, set_outage(t->env->user, n) == LI_OK);
    li_cq_call_during_outage(t);
    LI_CONTRACT_CHECK(t->c, set_outage(t->env->user, 0) == LI_OK);
    method = li_cq_find_broken_method(t, lease.token, &header);
    if (!method)
        return;
    snprintf(why, sizeof why,
             "after an outage had ended, %s did not work again. Never stop trying to reconnect, and then restore "
             "the state of the connection, such as scripts and prepared statements",
             method);
    li_contract_fail_with(t->c, why);
}

static inline void li_cq_recover_from_writes(li_cq *t, int32_t n)
{
    li_cq_recover(t, t->c->fail_writes, n);
}

static inline void li_cq_recover_from_reads(li_cq *t, int32_t n)
{
    li_cq_recover(t, t->c->fail_reads, n);
}

static inline int li_cq_is_sole_owner(const li_cq *t)
{
    return (t->queue.ops->caps & (LI_QUEUE_DURABLE | LI_QUEUE_SHARED)) == LI_QUEUE_DURABLE;
}

static inline void li_cq_play_outages(li_contract *c, const li_contract_queue_env *env,
                                      void (*play)(li_cq *t, int32_t n))
{
    int32_t n;

    for (n = 1; n <= LI_CQ_FAILING_WRITES && !c->has_failed; n++) {
        li_cq t;

        if (li_cq_open(&t, c, env) && li_contract_needs(c, li_cq_is_sole_owner(&t)))
            play(&t, n);
        li_cq_close(&t);
    }
}

static inline void li_cq_play_lost_replies(li_contract *c, const li_contract_queue_env *env, int32_t failing_write)
{
    int32_t last_read = c->fail_reads ? LI_CQ_FAILING_READS : 0;
    int32_t failing_read;
    int is_unknown = 1;

    for (failing_read = 0; failing_read <= last_read && is_unknown && !c->has_failed; failing_read++) {
        li_cq t;

        is_unknown = li_cq_open(&t, c, env) && li_cq_lose_reply(&t, failing_write, failing_read);
        li_cq_close(&t);
    }
}

static inline void li_cq_rule_reconnect(li_contract *c, const li_contract_queue_env *env)
{
    int32_t n;

    if (!li_contract_begin_if(c, "queue", "reconnect", c->fail_writes && env->reopen_after_crash))
        return;
    li_cq_play_outages(c, env, li_cq_recover_from_writes);
    if (c->fail_reads)
        li_cq_play_outages(c, env, li_cq_recover_from_reads);
    for (n = 1; n <= LI_CQ_FAILING_WRITES; n++)
        li_cq_play_lost_replies(c, env, n);
    if (c->open_second_queue)
        li_cq_play_outages(c, env, li_cq_lose_lock);
    li_contract_end(c);
}

#ifdef __cplusplus
}
#endif
#endif
