/* queue_replace.h - the rule "replace" of li_contract_queue, for the method replace or for LI_QUEUE_REPLACES. */
#ifndef LAMBDAINVOKE_CONTRACT_QUEUE_REPLACE_H
#define LAMBDAINVOKE_CONTRACT_QUEUE_REPLACE_H

#include <lambdainvoke/contract/queue_unique.h>

#ifdef __cplusplus
extern "C" {
#endif

enum { LI_CQR_TAIL = 20 };

/* Returns an event with LI_TAIL_REPLACE and the key of li_cq_put_unique. Its payload has three bytes. */
static inline li_queue_event li_cqr_event(li_cq *t, uint64_t due_ms, const char *payload, char tail[LI_CQR_TAIL])
{
    const uint16_t tags[] = { LI_TAIL_REPLACE, LI_TAIL_UNIQUE_KEY };
    const uint32_t lens[] = { 1, 3 };
    li_queue_event e = li_cq_event(t, t->lane, due_ms, payload, 3);

    memset(tail, 0, LI_CQR_TAIL);
    memcpy(tail, &tags[0], sizeof tags[0]);
    memcpy(tail + 4, &lens[0], sizeof lens[0]);
    tail[8] = 1;
    memcpy(tail + 9, &tags[1], sizeof tags[1]);
    memcpy(tail + 13, &lens[1], sizeof lens[1]);
    memcpy(tail + 17, "u\0k", 3);
    e.header.tail_len = LI_CQR_TAIL;
    e.tail = tail;
    return e;
}

static inline uint64_t li_cqr_put(li_cq *t, uint64_t due_ms, const char *payload)
{
    char tail[LI_CQR_TAIL];
    li_queue_event e = li_cqr_event(t, due_ms, payload, tail);

    LI_CONTRACT_CHECK(t->c, t->queue.ops->put(t->queue.self, &e, 1, li_cq_done, t, NULL) == LI_OK);
    li_cq_flush(t);
    LI_CONTRACT_CHECK(t->c, t->done_status == LI_OK);
    return t->next_id;
}

static inline int li_cqr_is(const li_lease *lease, uint64_t id, const char *payload)
{
    return li_cq_id(lease->header) == id && lease->header->payload_len == 3 && memcmp(lease->payload, payload, 3) == 0;
}

/* Replaces a leased event by one that is due now, and returns the result. */
static inline li_status li_cqr_replace(li_cq *t, const li_lease *lease, const char *payload)
{
    char tail[LI_CQR_TAIL];
    li_queue_event e = li_cqr_event(t, t->now_ms, payload, tail);
    uint32_t n_before = t->n_done;
    li_status status;

    e.header.id = lease->header->id;
    status = t->queue.ops->replace(t->queue.self, lease->token, &e, li_cq_done, t, NULL);
    li_cq_flush(t);
    LI_CONTRACT_CHECK(t->c, t->n_done == (status == LI_OK ? n_before + 1 : n_before));
    return status == LI_OK ? t->done_status : status;
}

/* The new event takes the old one's place in the queue, but not in the order. Only a queue with LI_QUEUE_ORDERED must
 * return it last. */
static inline void li_cqr_replaces(li_cq *t)
{
    uint64_t id = li_cqr_put(t, t->now_ms, "old");
    uint64_t other;
    li_lease l[3];
    int first;

    LI_CONTRACT_CHECK(t->c, li_cq_take(t, t->lane, UINT64_MAX, 1, l) == 1 && li_cqr_is(l, id, "old"));
    if (t->c->has_failed)
        return;
    other = li_cq_put(t, t->lane, t->now_ms, "any", 3);
    LI_CONTRACT_CHECK(t->c, li_cqr_replace(t, l, "new") == LI_OK);
    LI_CONTRACT_CHECK(t->c, t->queue.ops->ack(t->queue.self, &l[0].token, 1) == LI_E_NOT_FOUND);
    if (t->c->has_failed || (li_cq_can_crash(t) && !li_cq_crash(t)))
        return;
    LI_CONTRACT_CHECK(t->c, li_cq_take(t, t->lane, UINT64_MAX, 3, l) == 2);
    if (t->c->has_failed)
        return;
    first = !(t->queue.ops->caps & LI_QUEUE_ORDERED) && li_cq_id(l[0].header) == id;
    LI_CONTRACT_CHECK(t->c, li_cqr_is(&l[first], other, "any") && li_cqr_is(&l[1 - first], id, "new"));
    li_cq_end(t, l[0].token);
    li_cq_end(t, l[1].token);
}

/* After a restart, the engine takes the event whose key was reported last for the successor. */
static inline void li_cqr_reports_in_order(li_cq *t)
{
    uint64_t first = li_cqr_put(t, t->now_ms + 1, "1st");
    uint64_t second = li_cqr_put(t, t->now_ms, "2nd");

    if (!li_cq_crash(t))
        return;
    if (t->n_unique != 2 || t->unique_id != second)
        li_contract_fail_with(t->c,
                              "two events may have one unique key, and open must report both in order of acceptance");
    li_cq_end(t, li_cq_take_only(t, second));
    t->now_ms++;
    li_cq_end(t, li_cq_take_only(t, first));
}

/* The nth write of a replace fails. */
static inline void li_cqr_is_atomic(li_cq *t, int32_t n)
{
    uint64_t id = li_cqr_put(t, t->now_ms, "old");
    li_lease l[2];
    li_status status;
    int is_right;

    LI_CONTRACT_CHECK(t->c, li_cq_take(t, t->lane, UINT64_MAX, 1, l) == 1);
    if (t->c->has_failed)
        return;
    LI_CONTRACT_CHECK(t->c, t->c->fail_writes(t->env->user, n) == LI_OK);
    status = li_cqr_replace(t, l, "new");
    LI_CONTRACT_CHECK(t->c, t->c->fail_writes(t->env->user, 0) == LI_OK);
    if (!li_cq_crash(t))
        return;
    is_right = li_cq_take(t, t->lane, UINT64_MAX, 2, l) == 1 && (li_cqr_is(l, id, status == LI_OK ? "new" : "old") ||
                                                                 (status == LI_E_UNKNOWN && li_cqr_is(l, id, "new")));
    if (is_right)
        li_cq_end(t, l[0].token);
    else
        li_contract_fail_with(t->c,
                              "after a failed write and a crash, the queue must have the new event if replace has "
                              "succeeded, and otherwise the old one. Use one transaction");
}

static inline void li_cqr_own(li_cq *t)
{
    int32_t n;

    li_cqr_replaces(t);
    if (t->c->has_failed || !li_cq_can_crash(t))
        return;
    li_cqr_reports_in_order(t);
    for (n = 1; n <= 4 && t->c->fail_writes && !t->c->has_failed; n++)
        li_cqr_is_atomic(t, n);
}

/* A waiting event is replaced, and keeps its ID. A leased one gets one successor, which waits for its end. */
static inline void li_cqr_shared(li_cq *t)
{
    uint64_t id = li_cqr_put(t, t->now_ms + 5000, "old");
    uint64_t successor;
    li_lease l[2];

    li_cqr_put(t, t->now_ms, "new");
    LI_CONTRACT_CHECK(t->c, t->n_unique == 1 && t->unique_id == id);
    LI_CONTRACT_CHECK(t->c, li_cq_take(t, t->lane, UINT64_MAX, 2, l) == 1 && li_cqr_is(l, id, "new"));
    if (t->c->has_failed)
        return;
    successor = li_cqr_put(t, t->now_ms, "3rd");
    li_cqr_put(t, t->now_ms, "4th");
    LI_CONTRACT_CHECK(t->c, li_cq_take(t, t->lane, UINT64_MAX, 1, &l[1]) == 0);
    li_cq_end(t, l[0].token);
    LI_CONTRACT_CHECK(t->c, li_cq_take(t, t->lane, UINT64_MAX, 2, l) == 1 && li_cqr_is(l, successor, "4th"));
}

static inline void li_cq_rule_replace(li_contract *c, const li_contract_queue_env *env)
{
    li_cq t;

    if (!li_contract_begin(c, "queue", "replace"))
        return;
    if (li_cq_open(&t, c, env)) {
        li_queue_ops ops = li_cq_ops(&t.queue);

        if (ops.caps & LI_QUEUE_REPLACES)
            li_cqr_shared(&t);
        else if (li_contract_needs(c, ops.replace != NULL))
            li_cqr_own(&t);
    }
    li_cq_close(&t);
    li_contract_end(c);
}

#ifdef __cplusplus
}
#endif
#endif
