/* queue_tenants.h - the rules of li_contract_queue for the tenants and order keys of a job queue: long lane names, parked
 * events, the method forget_lane and LI_QUEUE_ORDER_KEYS. */
#ifndef LAMBDAINVOKE_CONTRACT_QUEUE_TENANTS_H
#define LAMBDAINVOKE_CONTRACT_QUEUE_TENANTS_H

#include <lambdainvoke/contract/queue_unique.h>

#ifdef __cplusplus
extern "C" {
#endif

static inline uint32_t li_cqt_lane(li_cq *t, const char *name)
{
    uint32_t lane = 0;

    LI_CONTRACT_CHECK(t->c, t->queue.ops->lane(t->queue.self, name, strlen(name), &lane, NULL) == LI_OK);
    return lane;
}

/* Puts an event whose tail has a key of one byte, and returns its ID. */
static inline uint64_t li_cqt_put(li_cq *t, uint32_t lane, uint64_t due_ms, uint16_t tag, char key)
{
    char tail[9] = { 0 };
    uint32_t len = 1;
    uint32_t before = t->n_done;
    li_queue_event e = li_cq_event(t, lane, due_ms, "x", 1);

    memcpy(tail, &tag, sizeof tag);
    memcpy(tail + 4, &len, sizeof len);
    tail[8] = key;
    e.header.tail_len = sizeof tail;
    e.tail = tail;
    LI_CONTRACT_CHECK(t->c, t->queue.ops->put(t->queue.self, &e, 1, li_cq_done, t, NULL) == LI_OK);
    li_cq_flush(t);
    LI_CONTRACT_CHECK(t->c, t->n_done == before + 1 && t->done_status == LI_OK);
    return t->next_id;
}

/* Takes the only due event of a lane, which must have this ID. Returns 0 after a failure. */
static inline int li_cqt_take(li_cq *t, uint32_t lane, uint64_t id, li_lease *lease)
{
    li_lease l[2];
    int is_right = li_cq_take(t, lane, UINT64_MAX, 2, l) == 1 && li_cq_id(l[0].header) == id;

    LI_CONTRACT_CHECK(t->c, is_right);
    if (is_right)
        *lease = l[0];
    return is_right && !t->c->has_failed;
}

static inline void li_cqt_finish(li_cq *t, uint32_t lane, uint64_t id)
{
    li_lease lease;

    if (li_cqt_take(t, lane, id, &lease))
        li_cq_end(t, lease.token);
}

static inline void li_cqt_delay(li_cq *t, const li_lease *lease, uint64_t due_ms)
{
    li_event_header header = *lease->header;

    header.due_ms = due_ms;
    LI_CONTRACT_CHECK(t->c, t->queue.ops->delay(t->queue.self, lease->token, &header) == LI_OK);
    li_cq_flush(t);
}

/* A queue that cannot crash goes on as it is. Returns 0 after a failure. */
static inline int li_cqt_crash_if_durable(li_cq *t)
{
    if (t->c->has_failed)
        return 0;
    return !li_cq_can_crash(t) || li_cq_crash(t);
}

/* ---- the rule "tenant-lanes" */

typedef struct li_cqt_names {
    char names[2][LI_QUEUE_LANE_MAX + 2]; /* one more avoids padding */
    uint32_t n_listed;
} li_cqt_names;

static inline void li_cqt_note_name(void *user, uint32_t lane, const char *name, size_t name_len)
{
    li_cqt_names *n = (li_cqt_names *)user;
    int i;

    (void)lane;
    for (i = 0; i < 2; i++)
        if (name_len == LI_QUEUE_LANE_MAX && memcmp(name, n->names[i], name_len) == 0)
            n->n_listed++;
}

/* The names have the longest function, qualifier and tenant, and differ only in their last byte. A queue may refuse
 * them, and then cannot have such tenants. */
static inline void li_cq_tenant_lanes(li_cq *t)
{
    li_cqt_names n;
    uint64_t ids[2];
    uint32_t lane;
    int i;

    memset(&n, 0, sizeof n);
    for (i = 0; i < 2; i++) {
        memset(n.names[i], 'x', LI_QUEUE_LANE_MAX);
        n.names[i][64] = ':';
        memcpy(n.names[i] + 193, "@a b:c@d/e=f+g.h", 16);
        n.names[i][LI_QUEUE_LANE_MAX - 1] = i == 0 ? ' ' : ':';
    }
    if (!li_contract_needs(t->c,
                           t->queue.ops->lane(t->queue.self, n.names[0], LI_QUEUE_LANE_MAX, &lane, NULL) == LI_OK))
        return;
    for (i = 0; i < 2; i++)
        ids[i] = li_cq_put(t, li_cqt_lane(t, n.names[i]), t->now_ms, "x", 1);
    if (!li_cqt_crash_if_durable(t))
        return;
    t->queue.ops->lanes(t->queue.self, li_cqt_note_name, &n);
    LI_CONTRACT_CHECK(t->c, n.n_listed == 2);
    for (i = 0; i < 2 && !t->c->has_failed; i++)
        li_cqt_finish(t, li_cqt_lane(t, n.names[i]), ids[i]);
}

/* ---- the rule "parked" */

/* Checks that the lane's only event is parked, and leases it. Returns 0 after a failure. */
static inline int li_cqt_take_parked(li_cq *t, const li_id *id, uint64_t due_ms, li_lease *lease)
{
    uint64_t parked_ms = due_ms + LI_QUEUE_PARKED_MS;

    if (!li_cqt_crash_if_durable(t))
        return 0;
    LI_CONTRACT_CHECK(t->c, li_cq_take(t, t->lane, UINT64_MAX, 1, lease) == 0);
    LI_CONTRACT_CHECK(t->c, t->queue.ops->take_id(t->queue.self, t->lane, id, UINT64_MAX, lease) == LI_OK);
    if (!t->c->has_failed && lease->header->due_ms != parked_ms)
        li_contract_fail_with(t->c, "a parked event must keep its due_ms, which needs 51 bits");
    return !t->c->has_failed;
}

/* The engine parks events with put and with delay, and releases them with take_id and delay. A shared queue parks its
 * events itself. */
static inline void li_cq_parked(li_cq *t)
{
    li_queue_ops ops = li_cq_ops(&t->queue);
    uint64_t due_ms = t->now_ms + 7;
    uint64_t number;
    li_lease lease;
    li_id id;

    if (!li_contract_needs(t->c, ops.take_id && !(ops.caps & LI_QUEUE_SHARED)))
        return;
    number = li_cq_put(t, t->lane, due_ms + LI_QUEUE_PARKED_MS, "x", 1);
    memset(&id, 0, sizeof id);
    memcpy(id.bytes, &number, sizeof number);
    t->now_ms += 60000;
    if (!li_cqt_take_parked(t, &id, due_ms, &lease))
        return;
    li_cqt_delay(t, &lease, due_ms + 1 + LI_QUEUE_PARKED_MS);
    if (!li_cqt_take_parked(t, &id, due_ms + 1, &lease))
        return;
    li_cqt_delay(t, &lease, due_ms + 1);
    if (li_cqt_crash_if_durable(t))
        li_cqt_finish(t, t->lane, number);
}

/* ---- the rule "forget-lane" */

static inline li_status li_cqt_forget(li_cq *t, uint32_t lane)
{
    return t->queue.ops->forget_lane(t->queue.self, lane);
}

/* A shared queue may forget a lane whose events only wait. */
static inline void li_cqt_keeps_busy_lane(li_cq *t)
{
    uint32_t lane = li_cqt_lane(t, "fn@busy");
    uint64_t id = li_cq_put(t, lane, t->now_ms, "x", 1);
    li_lease lease;

    if (!(t->queue.ops->caps & LI_QUEUE_SHARED))
        LI_CONTRACT_CHECK(t->c, li_cqt_forget(t, lane) == LI_E_BUSY);
    if (t->c->has_failed || !li_cqt_take(t, lane, id, &lease))
        return;
    LI_CONTRACT_CHECK(t->c, li_cqt_forget(t, lane) == LI_E_BUSY);
    li_cq_end(t, lease.token);
    LI_CONTRACT_CHECK(t->c, li_cqt_forget(t, lane) == LI_OK);
    LI_CONTRACT_CHECK(t->c, li_cq_stats(t, lane).pending == 0);
    LI_CONTRACT_CHECK(t->c, t->queue.ops->next_due(t->queue.self, lane) == UINT64_MAX);
    lane = li_cqt_lane(t, "fn@busy");
    id = li_cq_put(t, lane, t->now_ms, "x", 1);
    if (li_cqt_crash_if_durable(t))
        li_cqt_finish(t, li_cqt_lane(t, "fn@busy"), id);
}

/* A key must keep its lane while it lasts, and must not go to the next tenant with that number afterwards. */
static inline void li_cqt_keeps_lane_of_key(li_cq *t)
{
    uint32_t lane = li_cqt_lane(t, "fn@key");

    li_cqt_finish(t, lane, li_cqt_put(t, lane, t->now_ms, LI_TAIL_IDEMPOTENCY_KEY, 'k'));
    if (t->c->has_failed || !li_cq_crash(t) || t->n_keys == 0)
        return;
    lane = li_cqt_lane(t, "fn@key");
    LI_CONTRACT_CHECK(t->c, li_cqt_forget(t, lane) == LI_E_BUSY);
    t->now_ms += 1001;
    LI_CONTRACT_CHECK(t->c, li_cqt_forget(t, lane) == LI_OK);
}

static inline void li_cqt_reuses_numbers(li_cq *t)
{
    enum { N_TENANTS = 40 };
    uint32_t lowest = UINT32_MAX;
    uint32_t highest = 0;
    uint64_t id;
    char name[16];
    int i;

    for (i = 0; i < N_TENANTS && !t->c->has_failed; i++) {
        uint32_t lane;

        snprintf(name, sizeof name, "fn@%d", i);
        lane = li_cqt_lane(t, name);
        li_cqt_finish(t, lane, li_cq_put(t, lane, t->now_ms, "x", 1));
        LI_CONTRACT_CHECK(t->c, li_cqt_forget(t, lane) == LI_OK);
        li_cq_flush(t);
        lowest = lane < lowest ? lane : lowest;
        highest = lane > highest ? lane : highest;
    }
    if (!t->c->has_failed && highest - lowest >= N_TENANTS / 2)
        li_contract_fail_with(t->c, "lane must reuse the numbers of forgotten lanes, because they index an array");
    id = li_cq_put(t, li_cqt_lane(t, "fn@last"), t->now_ms, "x", 1);
    if (!li_cqt_crash_if_durable(t))
        return;
    LI_CONTRACT_CHECK(t->c, li_cq_stats(t, li_cqt_lane(t, name)).pending == 0);
    li_cqt_finish(t, li_cqt_lane(t, "fn@last"), id);
}

static inline void li_cq_forget_lane(li_cq *t)
{
    if (!li_contract_needs(t->c, li_cq_ops(&t->queue).forget_lane != NULL))
        return;
    li_cqt_keeps_busy_lane(t);
    if (!t->c->has_failed && li_cq_can_crash(t) && !(t->queue.ops->caps & LI_QUEUE_SHARED))
        li_cqt_keeps_lane_of_key(t);
    if (!t->c->has_failed)
        li_cqt_reuses_numbers(t);
}

/* ---- the rule "order-keys" */

/* Only the first event of a key is due, also while it waits for a retry. Other keys and other lanes go on. Both arguments
 * may be the same server. */
static inline void li_cqt_keeps_order(li_cq *first, li_cq *second)
{
    uint64_t one = li_cqt_put(first, first->lane, first->now_ms, LI_TAIL_ORDER_KEY, 'a');
    uint64_t two = li_cqt_put(second, second->lane, first->now_ms, LI_TAIL_ORDER_KEY, 'a');
    uint64_t three = li_cqt_put(first, first->lane, first->now_ms, LI_TAIL_ORDER_KEY, 'a');
    uint32_t other = li_cqt_lane(first, "fn@other");
    li_lease lease;

    if (first->c->has_failed || !li_cqt_take(first, first->lane, one, &lease))
        return;
    li_cqt_delay(first, &lease, first->now_ms + 1);
    li_cqt_finish(first, first->lane, li_cqt_put(first, first->lane, first->now_ms, LI_TAIL_ORDER_KEY, 'b'));
    li_cqt_finish(first, other, li_cqt_put(first, other, first->now_ms, LI_TAIL_ORDER_KEY, 'a'));
    first->now_ms++;
    li_cqt_finish(first, first->lane, one);
    li_cqt_finish(first, first->lane, two);
    li_cqt_finish(first, first->lane, three);
}

/* The order of acceptance differs from that of the due times, and an event that has ended is not reported. */
static inline void li_cqt_reports_order_keys(li_cq *t)
{
    uint64_t parked_ms = t->now_ms + LI_QUEUE_PARKED_MS;
    uint64_t ids[3];
    int i;

    li_cqt_finish(t, t->lane, li_cqt_put(t, t->lane, t->now_ms, LI_TAIL_ORDER_KEY, 'a'));
    ids[0] = li_cqt_put(t, t->lane, parked_ms + 1, LI_TAIL_ORDER_KEY, 'a');
    li_cq_put(t, t->lane, t->now_ms, "x", 1);
    ids[1] = li_cqt_put(t, t->lane, parked_ms, LI_TAIL_ORDER_KEY, 'a');
    ids[2] = li_cqt_put(t, t->lane, t->now_ms, LI_TAIL_ORDER_KEY, 'b');
    if (t->c->has_failed || !li_cq_crash(t))
        return;
    LI_CONTRACT_CHECK(t->c, t->n_ordered == 3);
    for (i = 0; i < 3 && !t->c->has_failed; i++)
        if (li_cq_id(&t->ordered[i]) != ids[i] || t->ordered[i].lane != t->lane)
            li_contract_fail_with(t->c,
                                  "open must call order_key in order of acceptance, with the header and the tail");
    LI_CONTRACT_CHECK(t->c, t->ordered[1].due_ms == parked_ms);
    t->lacks_order_key = 1;
    if (!t->c->has_failed)
        li_cq_crash(t);
}

static inline void li_cq_order_keys(li_cq *t)
{
    if (!li_contract_needs(t->c, (t->queue.ops->caps & LI_QUEUE_ORDER_KEYS) != 0))
        return;
    if (t->queue.ops->caps & LI_QUEUE_SHARED)
        li_cqt_keeps_order(t, t);
    else if (!li_cq_is_volatile(t))
        li_cqt_reports_order_keys(t);
}

#ifdef __cplusplus
}
#endif
#endif
