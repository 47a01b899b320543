/* queue_shared.h - contract tests for a li_queue that has LI_QUEUE_SHARED, with two servers on one store.
 *
 * A test simulates the death of a server by stopping its threads and no longer calling it, which is all that other
 * servers see of a real crash. The tests wait in real time for the surviving server to notice. */
#ifndef LAMBDAINVOKE_CONTRACT_QUEUE_SHARED_H
#define LAMBDAINVOKE_CONTRACT_QUEUE_SHARED_H

#ifdef _WIN32
#ifdef __cplusplus
extern "C"
#endif
    __declspec(dllimport) void __stdcall Sleep(unsigned long ms);
#define LI_CH_SLEEP_MS(ms) Sleep(ms)
#else
#include <poll.h>
#define LI_CH_SLEEP_MS(ms) poll(NULL, 0, ms) /* strict C has no nanosleep */
#endif

#include <lambdainvoke/contract/queue_tenants.h>

#ifdef __cplusplus
extern "C" {
#endif

typedef struct li_contract_shared_env {
    li_contract_queue_env queue; /* the first server; its close is also called for the second one */
    /* opens a second server on the most recently opened store; user is the queue's */
    li_status (*join)(void *user, li_queue *queue);
    uint32_t patience_ms; /* how long a server may take to notice a change; 0: 60,000 */
    uint32_t reserved;    /* 0 */
} li_contract_shared_env;

typedef struct li_ch {
    li_cq one;
    li_cq two;
    uint32_t patience_ms;
    uint32_t is_found; /* the second server knows the lane "theirs"; guarded by its lock */
} li_ch;

static inline void li_ch_found(void *user, const char *lane)
{
    li_ch *w = (li_ch *)(void *)((char *)user - offsetof(li_ch, two));

    pthread_mutex_lock(&w->two.lock);
    if (strcmp(lane, "theirs") == 0)
        w->is_found = 1;
    pthread_mutex_unlock(&w->two.lock);
}

/* Returns 0 when the time is up. *left_ms is the remaining time. */
static inline int li_ch_wait(uint32_t *left_ms)
{
    if (*left_ms < 5)
        return 0;
    *left_ms -= 5;
    LI_CH_SLEEP_MS(5);
    return 1;
}

static inline void li_ch_drive(li_cq *t, int32_t is_threaded)
{
    if (t->queue.ops->size > offsetof(li_queue_ops, drive) && t->queue.ops->drive)
        LI_CONTRACT_CHECK(t->c, t->queue.ops->drive(t->queue.self, is_threaded) == LI_OK);
}

/* The second server polls the lane until it gets an event. */
static inline int li_ch_take(li_ch *w, uint32_t lane, li_lease *lease)
{
    uint32_t left_ms = w->patience_ms;
    size_t n = 0;

    do {
        if (w->two.queue.ops->take(w->two.queue.self, lane, w->two.now_ms, UINT64_MAX, 1, lease, &n) != LI_OK)
            n = 0; /* it may be unsure whether its own lease is valid */
    } while (n == 0 && li_ch_wait(&left_ms));
    return n == 1;
}

/* A server is notified of a lane that only another server has created, and can run its events. */
static inline void li_ch_lanes_of_others(li_ch *w)
{
    uint32_t lane, left_ms = w->patience_ms, is_found;
    li_lease l;

    LI_CONTRACT_CHECK(w->one.c, w->one.queue.ops->lane(w->one.queue.self, "theirs", 6, &lane, NULL) == LI_OK);
    li_cq_put(&w->one, lane, w->one.now_ms, "x", 1);
    do {
        pthread_mutex_lock(&w->two.lock);
        is_found = w->is_found;
        pthread_mutex_unlock(&w->two.lock);
    } while (!is_found && li_ch_wait(&left_ms));
    LI_CONTRACT_CHECK(w->one.c, is_found);
    LI_CONTRACT_CHECK(w->one.c, w->two.queue.ops->lane(w->two.queue.self, "theirs", 6, &lane, NULL) == LI_OK);
    if (!w->one.c->has_failed)
        LI_CONTRACT_CHECK(w->one.c, li_ch_take(w, lane, &l) && l.payload[0] == 'x');
}

/* The first server takes an event and dies. The second one then gets the event. */
static inline int li_ch_inherit(li_ch *w, li_lease *first, li_lease *second)
{
    size_t n = 0;

    li_ch_drive(&w->one, 1);
    li_cq_put(&w->one, w->one.lane, w->one.now_ms, "x", 1);
    LI_CONTRACT_CHECK(w->one.c, li_cq_take(&w->one, w->one.lane, UINT64_MAX, 1, first) == 1);
    if (!w->one.c->has_failed &&
        w->two.queue.ops->take(w->two.queue.self, w->two.lane, w->two.now_ms, UINT64_MAX, 1, second, &n) == LI_OK)
        LI_CONTRACT_CHECK(w->one.c, n == 0); /* the event stays leased while the first server lives */
    li_ch_drive(&w->one, 0);
    if (!w->one.c->has_failed)
        LI_CONTRACT_CHECK(w->one.c, li_ch_take(w, w->two.lane, second));
    return !w->one.c->has_failed;
}

static inline void li_ch_lease_of_the_gone(li_ch *w)
{
    li_lease first, second;

    if (li_ch_inherit(w, &first, &second))
        LI_CONTRACT_CHECK(w->one.c, li_cq_id(second.header) == li_cq_id(first.header));
}

/* A write by a server that was presumed dead fails and changes nothing. */
static inline void li_ch_late_writes(li_ch *w)
{
    li_lease first, second;

    if (!li_ch_inherit(w, &first, &second))
        return;
    LI_CONTRACT_CHECK(w->one.c, w->one.queue.ops->resolve(w->one.queue.self, first.token, LI_EVENT_DELIVERED, "1", 1,
                                                          li_cq_done, &w->one) == LI_OK);
    li_cq_flush(&w->one);
    LI_CONTRACT_CHECK(w->one.c, w->one.done_status == LI_E_NOT_FOUND);
    w->one.queue.ops->ack(w->one.queue.self, &first.token, 1);
    li_cq_flush(&w->one);
    LI_CONTRACT_CHECK(w->one.c, w->two.queue.ops->resolve(w->two.queue.self, second.token, LI_EVENT_DELIVERED, "2", 1,
                                                          li_cq_done, &w->two) == LI_OK);
    li_cq_flush(&w->two);
    LI_CONTRACT_CHECK(w->one.c, w->two.done_status == LI_OK);
}

static inline void li_ch_put_key(li_cq *t)
{
    char tail[11] = { 0, 0, 0, 0, 0, 0, 0, 0, 'k', 0, 'y' };
    uint16_t tag = LI_TAIL_IDEMPOTENCY_KEY;
    uint32_t len = 3;
    li_queue_event e = li_cq_event(t, t->lane, t->now_ms, "x", 1);

    memcpy(tail, &tag, sizeof tag);
    memcpy(tail + 4, &len, sizeof len);
    e.header.tail_len = sizeof tail;
    e.tail = tail;
    LI_CONTRACT_CHECK(t->c, t->queue.ops->put(t->queue.self, &e, 1, li_cq_done, t, NULL) == LI_OK);
    li_cq_flush(t);
}

/* An event whose idempotency key another server has accepted is not stored again, and the caller gets the first ID. */
static inline void li_ch_known_key(li_ch *w)
{
    li_lease l[2];
    uint64_t id = w->one.next_id + 1;

    w->two.next_id = 1000;
    li_ch_put_key(&w->one);
    li_ch_put_key(&w->two);
    LI_CONTRACT_CHECK(w->one.c, w->two.key_id == id);
    if (!w->one.c->has_failed)
        LI_CONTRACT_CHECK(w->one.c,
                          li_cq_take(&w->one, w->one.lane, UINT64_MAX, 2, l) == 1 && li_cq_id(l[0].header) == id);
}

/* A unique key of one server's event is taken for all servers, until that event ends. */
static inline void li_ch_unique_key(li_ch *w)
{
    if (li_cq_lacks_unique_keys(&w->one))
        return;
    w->two.next_id = 1000;
    li_cq_unique_keys_are_taken(&w->one, &w->two);
}

/* The events of one order key keep their order, whichever server has put them. */
static inline void li_ch_order_key(li_ch *w)
{
    if (!li_contract_needs(w->one.c, (w->one.queue.ops->caps & LI_QUEUE_ORDER_KEYS) != 0))
        return;
    w->two.next_id = 1000;
    li_cqt_keeps_order(&w->one, &w->two);
}

static inline int li_ch_open(li_ch *w, li_contract *c, const li_contract_shared_env *env)
{
    memset(w, 0, sizeof *w);
    w->patience_ms = env->patience_ms ? env->patience_ms : 60000;
    if (!li_cq_open(&w->one, c, &env->queue) || li_cq_lacks(&w->one, (w->one.queue.ops->caps & LI_QUEUE_SHARED) != 0))
        return 0;
    w->two.c = c;
    w->two.env = &env->queue;
    w->two.now_ms = w->one.now_ms;
    pthread_mutex_init(&w->two.lock, NULL);
    LI_CONTRACT_CHECK(c, env->join(env->queue.user, &w->two.queue) == LI_OK);
    if (c->has_failed || !li_cq_attach(&w->two))
        return 0;
    w->two.host.found = li_ch_found; /* from now on, its threads look for other servers' events */
    li_ch_drive(&w->two, 1);
    return !c->has_failed;
}

/* Runs the tests, and reports the results to c. Also run li_contract_queue, which tests a single server. */
static inline void li_contract_queue_shared(li_contract *c, const li_contract_shared_env *env)
{
    static const struct {
        const char *name;
        void (*run)(li_ch *w);
    } rules[] = {
        { "lanes-of-others", li_ch_lanes_of_others }, { "lease-of-the-gone", li_ch_lease_of_the_gone },
        { "late-writes", li_ch_late_writes },         { "known-key", li_ch_known_key },
        { "unique-key-of-others", li_ch_unique_key }, { "order-key-of-others", li_ch_order_key },
    };
    size_t i;
    li_ch w;

    for (i = 0; i < sizeof rules / sizeof rules[0]; i++) {
        if (!li_contract_begin(c, "queue-shared", rules[i].name))
            continue;
        if (li_ch_open(&w, c, env))
            rules[i].run(&w);
        if (w.two.c)
            li_cq_close(&w.two);
        li_cq_close(&w.one);
        li_contract_end(c);
    }
}

#ifdef __cplusplus
}
#endif
#endif
