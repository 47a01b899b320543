/* queue_unique.h - the rule for a li_queue that claims LI_QUEUE_UNIQUE_KEYS. A durable queue reports the keys of its events when it
 * opens. A shared queue instead keeps the keys unique itself. */
#ifndef LAMBDAINVOKE_CONTRACT_QUEUE_UNIQUE_H
#define LAMBDAINVOKE_CONTRACT_QUEUE_UNIQUE_H

#include <lambdainvoke/contract/queue_crash.h>

#ifdef __cplusplus
extern "C" {
#endif

/* Takes the only event of the first lane, which must have this ID, and returns its token. */
static inline uint64_t li_cq_take_only(li_cq *t, uint64_t id)
{
    li_lease l[2];

    LI_CONTRACT_CHECK(t->c, li_cq_take(t, t->lane, UINT64_MAX, 2, l) == 1 && li_cq_id(l[0].header) == id);
    return t->c->has_failed ? 0 : l[0].token;
}

static inline void li_cq_end(li_cq *t, uint64_t token)
{
    LI_CONTRACT_CHECK(t->c, t->queue.ops->ack(t->queue.self, &token, 1) == LI_OK);
    li_cq_flush(t);
}

/* The key is reported while its event waits or is leased, and not after the event has ended. */
static inline void li_cq_unique_keys_survive(li_cq *t)
{
    uint64_t id = li_cq_put_unique(t, t->lane);

    if (!li_cq_crash(t))
        return;
    LI_CONTRACT_CHECK(t->c, t->n_unique == 1 && t->unique_id == id && t->unique_lane == t->lane);
    li_cq_take_only(t, id);
    if (t->c->has_failed || !li_cq_crash(t))
        return;
    LI_CONTRACT_CHECK(t->c, t->n_unique == 1 && t->unique_id == id);
    li_cq_end(t, li_cq_take_only(t, id));
    if (!t->c->has_failed && li_cq_crash(t))
        LI_CONTRACT_CHECK(t->c, t->n_unique == 0);
}

/* An event of first has the key, so second cannot store one until it has ended. Both may be the same server. */
static inline void li_cq_unique_keys_are_taken(li_cq *first, li_cq *second)
{
    li_contract *c = first->c;
    uint64_t id = li_cq_put_unique(first, first->lane);
    uint64_t token;
    uint32_t other = 0;

    li_cq_put_unique(second, second->lane);
    LI_CONTRACT_CHECK(c, second->n_unique == 1 && second->unique_id == id && second->unique_lane == second->lane);
    token = li_cq_take_only(first, id);
    li_cq_put_unique(second, second->lane);
    LI_CONTRACT_CHECK(c, second->n_unique == 2 && second->unique_id == id);
    LI_CONTRACT_CHECK(c, second->queue.ops->lane(second->queue.self, "other", 5, &other, NULL) == LI_OK);
    if (c->has_failed)
        return;
    li_cq_put_unique(second, other); /* each lane has its own keys */
    LI_CONTRACT_CHECK(c, second->n_unique == 2);
    li_cq_end(first, token);
    id = li_cq_put_unique(second, second->lane);
    LI_CONTRACT_CHECK(c, second->n_unique == 2);
    li_cq_take_only(second, id);
}

static inline void li_cq_unique_keys(li_cq *t)
{
    if (li_cq_lacks_unique_keys(t))
        return;
    if (t->queue.ops->caps & LI_QUEUE_SHARED)
        li_cq_unique_keys_are_taken(t, t);
    else if (!li_cq_is_volatile(t))
        li_cq_unique_keys_survive(t);
}

#ifdef __cplusplus
}
#endif
#endif
