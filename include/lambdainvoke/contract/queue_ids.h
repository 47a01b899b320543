/* queue_ids.h - the rule "same-id" of li_queue: events that have the same ID are separate events. The rule "model" cannot
 * check this, because it recognizes events by their IDs. */
#ifndef LAMBDAINVOKE_CONTRACT_QUEUE_IDS_H
#define LAMBDAINVOKE_CONTRACT_QUEUE_IDS_H

#include <lambdainvoke/contract/queue_world.h>

#ifdef __cplusplus
extern "C" {
#endif

/* Returns the payload of a lease if that is one byte, and otherwise 0. */
static inline char li_cq_letter(const li_lease *lease)
{
    return (char)(lease->header->payload_len == 1 ? lease->payload[0] : 0);
}

static inline char li_cq_take_letter(li_cq *t, uint32_t lane, li_lease *lease)
{
    return (char)(li_cq_take(t, lane, t->now_ms + 100000, 1, lease) == 1 ? li_cq_letter(lease) : 0);
}

static inline void li_cq_put_same_id(li_cq *t, uint32_t lane, const char *letter)
{
    t->next_id = 0;
    li_cq_put(t, lane, t->now_ms, letter, 1);
}

/* Crashes a durable queue, and returns the number of the second lane. */
static inline uint32_t li_cq_restart_two_lanes(li_cq *t)
{
    uint32_t lane = 0;

    if (!t->c->has_failed && t->env->reopen_after_crash && (t->queue.ops->caps & LI_QUEUE_DURABLE))
        li_cq_crash(t);
    if (!t->c->has_failed)
        LI_CONTRACT_CHECK(t->c, t->queue.ops->lane(t->queue.self, "other", 5, &lane, NULL) == LI_OK);
    return lane;
}

/* Returns 0 if an event is missing. */
static inline int li_cq_keeps_same_ids(li_cq *t)
{
    li_queue_ops ops = li_cq_ops(&t->queue);
    uint32_t other = li_cq_restart_two_lanes(t);
    li_lease lease;
    li_id id;
    char first;

    if (t->c->has_failed)
        return 0;
    li_cq_put_same_id(t, t->lane, "a");
    li_cq_put_same_id(t, t->lane, "b");
    li_cq_put_same_id(t, other, "c");
    first = li_cq_take_letter(t, t->lane, &lease);
    if (first != 'a' && first != 'b')
        return 0;
    id = lease.header->id;
    LI_CONTRACT_CHECK(t->c, ops.ack(t->queue.self, &lease.token, 1) == LI_OK);
    li_cq_flush(t);
    other = li_cq_restart_two_lanes(t);
    if (t->c->has_failed || li_cq_take_letter(t, other, &lease) != 'c')
        return 0;
    if (ops.take_id && ops.take_id(t->queue.self, t->lane, &id, t->now_ms + 100000, &lease) != LI_OK)
        return 0;
    if (!ops.take_id && li_cq_take(t, t->lane, t->now_ms + 100000, 1, &lease) != 1)
        return 0;
    return li_cq_letter(&lease) == (first == 'a' ? 'b' : 'a');
}

static inline void li_cq_rule_same_id(li_contract *c, const li_contract_queue_env *env)
{
    li_cq t;

    if (!li_contract_begin(c, "queue", "same-id"))
        return;
    if (li_cq_open(&t, c, env) && !li_cq_keeps_same_ids(&t))
        li_contract_fail_with(
            c, "three events had the same ID, and ack removed one, but take or take_id did not return the "
               "other two. IDs can repeat, so store each event under a number of its own");
    li_cq_close(&t);
    li_contract_end(c);
}

#ifdef __cplusplus
}
#endif
#endif
