/* queue_threads.h - the rules of li_queue that need several threads: many producers and consumers lose and repeat no event, no
 * method hangs, and done is called without the queue's lock, when the events can be taken. */
#ifndef LAMBDAINVOKE_CONTRACT_QUEUE_THREADS_H
#define LAMBDAINVOKE_CONTRACT_QUEUE_THREADS_H

#include <lambdainvoke/contract/probe.h>
#include <lambdainvoke/contract/queue_world.h>

#ifdef __cplusplus
extern "C" {
#endif

/* The rule "threads" fails if none of its threads makes progress for this long. */
#ifndef LI_CONTRACT_HANG_SECONDS
#define LI_CONTRACT_HANG_SECONDS 60
#endif

enum { LI_CQ_THREADS = 4, LI_CQ_EACH = 250, LI_CQ_ALL = LI_CQ_THREADS * LI_CQ_EACH };

/* What the producers and consumers share. t->lock guards the counts. */
typedef struct li_cq_race {
    li_cq *t;
    li_queue_ops ops;
    pthread_t threads[2 * LI_CQ_THREADS];
    pthread_cond_t produced; /* n_put or t->is_flushed has changed */
    pthread_cond_t finished; /* n_finished has changed */
    uint32_t n_threads;
    uint32_t n_producers;
    uint32_t n_finished;
    uint32_t n_steps; /* loop iterations of all threads */
    uint32_t n_put;
    uint32_t n_taken;
    uint32_t n_bad;
    uint32_t reserved;
    uint8_t n_acks[LI_CQ_ALL]; /* of each ID */
    uint8_t is_delayed[LI_CQ_ALL];
} li_cq_race;

static inline void li_cq_race_check(li_cq_race *r, int is_good)
{
    if (is_good)
        return;
    pthread_mutex_lock(&r->t->lock);
    r->n_bad++;
    pthread_mutex_unlock(&r->t->lock);
}

static inline void *li_cq_race_leave(li_cq_race *r)
{
    pthread_mutex_lock(&r->t->lock);
    r->n_finished++;
    pthread_cond_signal(&r->finished);
    pthread_mutex_unlock(&r->t->lock);
    return NULL;
}

static inline void li_cq_race_release_consumers(li_cq_race *r)
{
    pthread_mutex_lock(&r->t->lock);
    r->t->is_flushed = 1;
    pthread_cond_broadcast(&r->produced);
    pthread_mutex_unlock(&r->t->lock);
}

static inline void li_cq_ignore_done(void *user, li_status status)
{
    (void)user;
    (void)status;
}

static inline int32_t li_cq_visit_first_event(void *user, const li_event_header *header, int32_t is_leased)
{
    (void)user;
    (void)header;
    (void)is_leased;
    return 1;
}

static inline void li_cq_ignore_lane(void *user, uint32_t lane, const char *name, size_t name_len)
{
    (void)user;
    (void)lane;
    (void)name;
    (void)name_len;
}

/* Checks a leased event, which the caller will ack. */
static inline void li_cq_race_count(li_cq_race *r, const li_lease *lease)
{
    uint64_t id = li_cq_id(lease->header);
    int is_intact = id < LI_CQ_ALL && lease->header->payload_len == sizeof id && memcmp(lease->payload, &id, sizeof id) == 0;

    li_cq_race_check(r, is_intact);
    pthread_mutex_lock(&r->t->lock);
    if (is_intact)
        r->n_acks[id]++;
    pthread_mutex_unlock(&r->t->lock);
}

/* Makes the calls with which an application looks at a queue and cancels an event, which may be gone already. */
static inline void li_cq_race_manage(li_cq_race *r, const li_id *id)
{
    li_cq *t = r->t;
    void *self = t->queue.self;
    uint32_t lane = UINT32_MAX;
    li_lease lease;

    li_cq_race_check(r, r->ops.lane(self, "fn", 2, &lane, NULL) == LI_OK && lane == t->lane);
    li_cq_flush(t);
    if (r->ops.take_id && r->ops.take_id(self, t->lane, id, t->now_ms + 100000, &lease) == LI_OK) {
        li_cq_race_count(r, &lease);
        li_cq_race_check(r, r->ops.ack(self, &lease.token, 1) == LI_OK);
    }
    li_cq_stats(t, t->lane);
    r->ops.next_due(self, t->lane);
    if (r->ops.each)
        r->ops.each(self, t->lane, li_cq_visit_first_event, NULL);
    if (r->ops.check)
        r->ops.check(self, NULL);
}

/* Only the first producer calls lanes, which has one reader at a time. The last one to finish flushes. */
static inline void *li_cq_produce(void *user)
{
    li_cq_race *r = (li_cq_race *)user;
    li_cq *t = r->t;
    uint64_t first;
    uint64_t id;
    int is_last = 0;

    pthread_mutex_lock(&t->lock);
    first = (uint64_t)r->n_producers * LI_CQ_EACH;
    r->n_producers++;
    pthread_mutex_unlock(&t->lock);
    for (id = first; id < first + LI_CQ_EACH; id++) {
        li_queue_event e;

        memset(&e, 0, sizeof e);
        memcpy(e.header.id.bytes, &id, sizeof id);
        e.header.accepted_ms = e.header.due_ms = t->now_ms;
        e.header.lane = t->lane;
        e.header.payload_len = sizeof id;
        e.payload = (const char *)&id;
        li_cq_race_check(r, r->ops.put(t->queue.self, &e, 1, li_cq_done, t, NULL) == LI_OK);
        if (id % 25 == 10)
            li_cq_race_manage(r, &e.header.id);
        if (id % 25 == 20 && first == 0)
            r->ops.lanes(t->queue.self, li_cq_ignore_lane, NULL);
        pthread_mutex_lock(&t->lock);
        r->n_steps++;
        r->n_put++;
        is_last = r->n_put == LI_CQ_ALL;
        pthread_cond_broadcast(&r->produced);
        pthread_mutex_unlock(&t->lock);
    }
    if (is_last) {
        li_cq_flush(t);
        li_cq_race_release_consumers(r);
    }
    return li_cq_race_leave(r);
}

/* Makes the calls of an attempt. The rare ones may wait for the disk. Returns 0 if it has ended the lease with delay. */
static inline int li_cq_race_attempt(li_cq_race *r, const li_lease *lease)
{
    li_cq *t = r->t;
    void *self = t->queue.self;
    li_event_header header = *lease->header;
    uint64_t id = li_cq_id(&header) % LI_CQ_ALL;
    li_queue_pin pin;
    int is_retried;

    pthread_mutex_lock(&t->lock);
    is_retried = id % 64 == 0 && !r->is_delayed[id];
    r->is_delayed[id] = 1;
    pthread_mutex_unlock(&t->lock);
    if (id % 4 != 0)
        return 1;
    header.starts++;
    if (r->ops.start)
        r->ops.start(self, lease->token, header.starts);
    if (r->ops.pin && r->ops.pin(self, lease->token, &pin) == LI_OK)
        r->ops.unpin(self, &pin);
    if (r->ops.extend && id % 16 == 8)
        li_cq_race_check(r, r->ops.extend(self, lease->token, t->now_ms + 200000) == LI_OK);
    if (r->ops.resolve && id % 64 == 32) {
        r->ops.resolve(self, lease->token, LI_EVENT_SUCCEEDED, "{}", 2, li_cq_ignore_done, NULL);
        li_cq_flush(t);
    }
    if (!is_retried)
        return 1;
    li_cq_race_check(r, r->ops.delay(self, lease->token, &header) == LI_OK);
    li_cq_flush(t);
    return 0;
}

/* Takes a batch, ends its leases, and returns their number. */
static inline uint32_t li_cq_race_take(li_cq_race *r)
{
    li_cq *t = r->t;
    uint64_t tokens[16];
    li_lease leases[16];
    size_t n_tokens = 0;
    size_t n = 0;
    size_t i;

    li_cq_race_check(r, r->ops.take(t->queue.self, t->lane, t->now_ms, t->now_ms + 100000, 16, leases, &n) == LI_OK);
    for (i = 0; i < n; i++) {
        if (!li_cq_race_attempt(r, &leases[i]))
            continue;
        li_cq_race_count(r, &leases[i]);
        tokens[n_tokens++] = leases[i].token;
    }
    if (n_tokens > 0)
        li_cq_race_check(r, r->ops.ack(t->queue.self, tokens, n_tokens) == LI_OK);
    return (uint32_t)n;
}

/* Runs until no more events come. It also ends if the queue repeats an event for ever, or never calls done. It does not
 * spin while producers run, so that a producer that hangs stops all progress. */
static inline void *li_cq_consume(void *user)
{
    li_cq_race *r = (li_cq_race *)user;
    li_cq *t = r->t;
    uint32_t n_idle = 0;
    uint32_t n_late = 0;

    pthread_mutex_lock(&t->lock);
    while (n_idle < 20000 && n_late < 200000 && r->n_taken < 4 * LI_CQ_ALL) {
        uint32_t n_put = r->n_put;
        uint32_t n;

        pthread_mutex_unlock(&t->lock);
        n = li_cq_race_take(r);
        pthread_mutex_lock(&t->lock);
        r->n_steps++;
        r->n_taken += n;
        if (t->is_flushed)
            n_late++;
        if (n > 0)
            n_idle = 0;
        else if (t->n_done == LI_CQ_ALL)
            n_idle++;
        while (n == 0 && r->n_put == n_put && !t->is_flushed)
            pthread_cond_wait(&r->produced, &t->lock);
    }
    pthread_mutex_unlock(&t->lock);
    return li_cq_race_leave(r);
}

/* Returns 0 if the threads hang. The wait has many parts, so that a pause of the whole process does not use it up. */
static inline int li_cq_race_wait(li_cq_race *r)
{
    struct timespec until;
    int n_seconds = 0;
    int is_finished;

    memset(&until, 0, sizeof until);
    pthread_mutex_lock(&r->t->lock);
    while (r->n_finished < r->n_threads && n_seconds < LI_CONTRACT_HANG_SECONDS) {
        uint32_t n_steps = r->n_steps;

        until.tv_sec = time(NULL) + 2;
        if (pthread_cond_timedwait(&r->finished, &r->t->lock, &until) != 0 && r->n_steps == n_steps)
            n_seconds += 2;
        else
            n_seconds = 0;
    }
    is_finished = r->n_finished == r->n_threads;
    pthread_mutex_unlock(&r->t->lock);
    return is_finished;
}

/* Returns 0 if the threads hang. They then keep r, and the queue. */
static inline int li_cq_race_run(li_cq_race *r)
{
    uint32_t i;

    for (i = 0; i < 2 * LI_CQ_THREADS; i++) {
        if (pthread_create(&r->threads[i], NULL, i % 2 ? li_cq_produce : li_cq_consume, r) != 0) {
            li_contract_fail_with(r->t->c, "the test itself cannot start a thread");
            li_cq_race_release_consumers(r);
            break;
        }
        r->n_threads++;
    }
    r->t->is_hung = !li_cq_race_wait(r);
    for (i = 0; i < r->n_threads; i++) {
        if (r->t->is_hung)
            pthread_detach(r->threads[i]);
        else
            pthread_join(r->threads[i], NULL);
    }
    return !r->t->is_hung;
}

/* A queue with threads may need a moment to find a delayed event again, so the consumers can have left some. */
static inline void li_cq_race_take_rest(li_cq_race *r)
{
    uint32_t n;

    do {
        n = li_cq_race_take(r);
        r->n_taken += n;
        li_cq_flush(r->t);
    } while (n > 0 && r->n_taken < 4 * LI_CQ_ALL);
}

static inline void li_cq_threads(li_cq *t)
{
    li_cq_race *r = (li_cq_race *)calloc(1, sizeof *r);
    uint32_t n_once = 0;
    uint32_t i;

    if (!r) {
        li_contract_fail_with(t->c, "the test itself is out of memory");
        return;
    }
    r->t = t;
    r->ops = li_cq_ops(&t->queue);
    pthread_cond_init(&r->produced, NULL);
    pthread_cond_init(&r->finished, NULL);
    if (r->ops.drive)
        LI_CONTRACT_CHECK(t->c, r->ops.drive(t->queue.self, 1) == LI_OK);
    if (!li_cq_race_run(r)) {
        li_contract_fail_with(t->c, "a method hangs when several threads call the queue. Check that each method takes the "
                                    "queue's lock. The remaining rules for this queue do not run");
        return;
    }
    if (r->ops.drive)
        LI_CONTRACT_CHECK(t->c, r->ops.drive(t->queue.self, 0) == LI_OK);
    li_cq_race_take_rest(r);
    for (i = 0; i < LI_CQ_ALL; i++)
        if (r->n_acks[i] == 1)
            n_once++;
    LI_CONTRACT_CHECK(t->c, r->n_bad == 0);
    LI_CONTRACT_CHECK(t->c, t->n_done == LI_CQ_ALL);
    LI_CONTRACT_CHECK(t->c, n_once == LI_CQ_ALL);
    LI_CONTRACT_CHECK(t->c, li_cq_stats(t, UINT32_MAX).pending == 0 && li_cq_stats(t, UINT32_MAX).leased == 0);
    pthread_cond_destroy(&r->produced);
    pthread_cond_destroy(&r->finished);
    free(r);
}

/* What another thread has seen during done. */
typedef struct li_cq_view {
    li_cq *t;
    uint32_t is_put; /* the done is that of a put */
    uint32_t is_empty;
    uint32_t n_wakes;
    uint32_t reserved;
} li_cq_view;

static inline uint32_t li_cq_n_wakes(li_cq *t)
{
    uint32_t n;

    pthread_mutex_lock(&t->lock);
    n = t->n_wakes;
    pthread_mutex_unlock(&t->lock);
    return n;
}

/* This calls next_due only if stats finds nothing, because a next_due that flushes first would wait for the done. */
static inline void li_cq_use(void *user)
{
    li_cq_view *view = (li_cq_view *)user;
    li_cq *t = view->t;
    uint32_t lane;

    t->queue.ops->lane(t->queue.self, "fn", 2, &lane, NULL);
    view->n_wakes = li_cq_n_wakes(t);
    view->is_empty = li_cq_stats(t, t->lane).pending == 0;
    if (view->is_empty && view->is_put)
        view->is_empty = t->queue.ops->next_due(t->queue.self, t->lane) == UINT64_MAX;
}

static inline void li_cq_done_probing(void *probe, li_status status)
{
    (void)status;
    li_contract_probe_run((li_contract_probe *)probe);
}

/* The engine's done takes the engine's lock, and other threads call the queue while they hold that lock. It also wakes
 * a worker, which goes back to sleep if the lane is empty. */
static inline void li_cq_unlocked(li_cq *t, li_contract_probe *probe, li_cq_view *view)
{
    li_queue_event e = li_cq_event(t, t->lane, t->now_ms, "x", 1);
    li_lease lease;

    LI_CONTRACT_CHECK(t->c, t->queue.ops->put(t->queue.self, &e, 1, li_cq_done_probing, probe, NULL) == LI_OK);
    li_cq_flush(t);
    if (li_contract_probe_was_blocked(probe))
        li_contract_fail_with(t->c, "put calls done while it holds a lock that lane or stats takes, which deadlocks an engine");
    if (view->is_empty && view->n_wakes == li_cq_n_wakes(t))
        li_contract_fail_with(t->c, "put calls done before stats or next_due finds the event, so a worker can miss it and sleep until the "
                                    "next put. Add events to your index before you call done");
    view->is_put = 0;
    if (!t->queue.ops->resolve || li_cq_take(t, t->lane, UINT64_MAX, 1, &lease) != 1)
        return;
    LI_CONTRACT_CHECK(t->c, t->queue.ops->resolve(t->queue.self, lease.token, LI_EVENT_SUCCEEDED, "{}", 2, li_cq_done_probing, probe) == LI_OK);
    li_cq_flush(t);
    if (li_contract_probe_was_blocked(probe))
        li_contract_fail_with(t->c, "resolve calls done while it holds a lock that lane or stats takes, which deadlocks an engine");
}

static inline void li_cq_rule_unlocked(li_contract *c, const li_contract_queue_env *env)
{
    li_contract_probe probe;
    li_cq t;
    li_cq_view view = { &t, 1, 0, 0, 0 };

    if (!li_contract_begin(c, "queue", "unlocked"))
        return;
    li_contract_probe_init(&probe, li_cq_use, &view);
    if (li_cq_open(&t, c, env))
        li_cq_unlocked(&t, &probe, &view);
    li_contract_probe_disarm(&probe);
    li_cq_close(&t);
    li_contract_end(c);
}

#ifdef __cplusplus
}
#endif
#endif
