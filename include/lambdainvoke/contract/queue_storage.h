/* queue_storage.h - the rule of a durable li_queue that needs li_contract's open_second_queue: the storage has one
 * owner. */
#ifndef LAMBDAINVOKE_CONTRACT_QUEUE_STORAGE_H
#define LAMBDAINVOKE_CONTRACT_QUEUE_STORAGE_H

#include <lambdainvoke/contract/queue_world.h>

#ifdef __cplusplus
extern "C" {
#endif

/* Takes all events of a lane, and returns a bit for each of their IDs. This rule puts fewer than 32 events. */
static inline uint32_t li_cq_take_ids(li_cq *t, uint32_t lane)
{
    uint32_t ids = 0;
    uint32_t n;
    li_lease lease;

    for (n = 0; n < 32 && li_cq_take(t, lane, t->now_ms + 100000, 1, &lease) == 1; n++)
        ids |= 1u << (li_cq_id(lease.header) % 32);
    return ids;
}

/* why is the failure to report if the second queue opens. */
static inline void li_cq_try_second(li_cq *t, const char *why)
{
    li_queue second = { NULL, NULL };
    li_status status = t->c->open_second_queue(t->env->user, &second);

    if (status != LI_OK) {
        LI_CONTRACT_CHECK(t->c, status == LI_E_BUSY);
        return;
    }
    if (second.ops->open(second.self, &t->host, NULL) == LI_OK) {
        li_contract_fail_with(t->c, why);
        second.ops->close(second.self);
    }
    if (second.ops->free)
        second.ops->free(second.self);
}

/* The second attempt finds a queue whose refused open releases the owner's lock. */
static inline void li_cq_one_owner(li_cq *t)
{
    uint32_t ids = 1u << li_cq_put(t, t->lane, t->now_ms, "x", 1);

    li_cq_try_second(t, "open succeeded on storage that another queue has open, so two engines would overwrite each "
                        "other's events. Take a lock in open, and return LI_E_BUSY if it is held");
    if (!t->c->has_failed)
        li_cq_try_second(t, "a queue whose open was refused has released the lock of the owner, because a third queue "
                            "could then open. In open and free, release only a lock that this queue has taken");
    if (t->c->has_failed)
        return;
    ids |= 1u << li_cq_put(t, t->lane, t->now_ms, "y", 1);
    if (!t->env->reopen_after_crash || li_cq_crash(t))
        LI_CONTRACT_CHECK(t->c, li_cq_take_ids(t, t->lane) == ids);
}

static inline void li_cq_rule_one_owner(li_contract *c, const li_contract_queue_env *env)
{
    li_cq t;

    if (!li_contract_begin_if(c, "queue", "one-owner", c->open_second_queue != NULL))
        return;
    if (li_cq_open(&t, c, env) && (t.queue.ops->caps & (LI_QUEUE_DURABLE | LI_QUEUE_SHARED)) == LI_QUEUE_DURABLE)
        li_cq_one_owner(&t);
    li_cq_close(&t);
    li_contract_end(c);
}

#ifdef __cplusplus
}
#endif
#endif
