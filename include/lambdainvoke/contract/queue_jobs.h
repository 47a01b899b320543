/* queue_jobs.h - the rule "jobs" of li_contract_queue, for the methods count, list, get and note_error. It compares
 * them with a table of the events, after each kind of change. */
#ifndef LAMBDAINVOKE_CONTRACT_QUEUE_JOBS_H
#define LAMBDAINVOKE_CONTRACT_QUEUE_JOBS_H

#include <lambdainvoke/contract/queue_world.h>

#ifdef __cplusplus
extern "C" {
#endif

enum { LI_CQJ_EVENTS = 40, LI_CQJ_PAYLOAD = LI_QUEUE_PREVIEW + 44 };

typedef struct li_cqj_event {
    li_event_header header;
    uint64_t token;
    const char *error;
    int32_t is_leased;
    int32_t is_acked;
} li_cqj_event;

/* An event's ID is its index plus one, and each byte of its payload is that number. */
typedef struct li_cqj {
    li_cq *t;
    li_cqj_event events[LI_CQJ_EVENTS];
    const li_cqj_event *last; /* the last that was visited */
    size_t n_visited;
    size_t min_payload_len;
    int32_t state; /* the one that is being listed; 0 during get */
    uint32_t reserved;
} li_cqj;

static inline int li_cqj_require(li_cqj *j, int holds, const char *why)
{
    if (!holds)
        li_contract_fail_with(j->t->c, why);
    return holds;
}

/* Returns 0 for an event that is gone. */
static inline int32_t li_cqj_state(const li_cqj *j, const li_cqj_event *e)
{
    if (e->is_acked)
        return 0;
    if (e->is_leased)
        return LI_JOB_RUNNING;
    if (e->header.function_failures > 0)
        return LI_JOB_RETRYING;
    return e->header.due_ms <= j->t->now_ms ? LI_JOB_DUE : LI_JOB_SCHEDULED;
}

static inline uint64_t li_cqj_count(const li_cqj *j, int32_t state)
{
    uint64_t n = 0;
    size_t i;

    for (i = 0; i < LI_CQJ_EVENTS; i++)
        if (li_cqj_state(j, &j->events[i]) == state)
            n++;
    return n;
}

static inline li_cqj_event *li_cqj_find(li_cqj *j, const li_event_header *header)
{
    uint64_t id = li_cq_id(header);

    if (!li_cqj_require(j, id >= 1 && id <= LI_CQJ_EVENTS, "the queue gave an event that is not in the lane"))
        return NULL;
    return &j->events[id - 1];
}

static inline void li_cqj_check_entry(li_cqj *j, const li_cqj_event *e, const li_queue_entry *entry)
{
    const li_event_header *h = &entry->header;
    char payload[LI_CQJ_PAYLOAD];
    size_t len = entry->payload.len;
    size_t error_len = strlen(e->error);

    memset(payload, (int)li_cq_id(h), sizeof payload);
    li_cqj_require(j,
                   len >= j->min_payload_len && len <= sizeof payload && memcmp(entry->payload.ptr, payload, len) == 0,
                   "get must give the whole payload, and list at least its first LI_QUEUE_PREVIEW bytes");
    li_cqj_require(j, h->payload_len == sizeof payload && h->accepted_ms == e->header.accepted_ms,
                   "list or get gave a header that differs from that of put");
    li_cqj_require(j,
                   h->due_ms == e->header.due_ms && h->starts == e->header.starts &&
                       h->function_failures == e->header.function_failures,
                   "list or get gave a time or counter that differs from that of the last put or delay");
    li_cqj_require(j, !entry->is_leased == !e->is_leased, "list or get gave a wrong is_leased");
    li_cqj_require(j,
                   entry->error.len == error_len && (!error_len || memcmp(entry->error.ptr, e->error, error_len) == 0),
                   "list or get did not give the last text of note_error. A durable queue must store it");
}

static inline void li_cqj_visit(void *user, const li_queue_entry *entry)
{
    li_cqj *j = (li_cqj *)user;
    const li_cqj_event *e = li_cqj_find(j, &entry->header);
    const li_cqj_event *last = j->last;

    if (!e)
        return;
    if (j->state)
        li_cqj_require(j, li_cqj_state(j, e) == j->state, "list gave an event that is in another state");
    if (last)
        li_cqj_require(j,
                       last->header.due_ms < e->header.due_ms || (last->header.due_ms == e->header.due_ms && last < e),
                       "list gave an event twice, or not in order of (due, acceptance)");
    li_cqj_check_entry(j, e, entry);
    j->last = e;
    j->n_visited++;
}

static inline void li_cqj_begin_visits(li_cqj *j, int32_t state)
{
    j->state = state;
    j->min_payload_len = state ? (size_t)LI_QUEUE_PREVIEW : (size_t)LI_CQJ_PAYLOAD;
    j->last = NULL;
    j->n_visited = 0;
}

static inline void li_cqj_check_count(li_cqj *j)
{
    li_cq *t = j->t;
    li_queue_counts counts = { sizeof counts, 0, 0, 0, 0, UINT64_MAX };
    uint64_t first_due_ms = UINT64_MAX;
    size_t i;

    for (i = 0; i < LI_CQJ_EVENTS; i++) {
        const li_cqj_event *e = &j->events[i];

        if (!e->is_acked && !e->is_leased && e->header.due_ms < first_due_ms)
            first_due_ms = e->header.due_ms;
    }
    LI_CONTRACT_CHECK(t->c, t->queue.ops->count(t->queue.self, t->lane, t->now_ms, &counts) == LI_OK);
    LI_CONTRACT_CHECK(t->c, counts.due == li_cqj_count(j, LI_JOB_DUE));
    LI_CONTRACT_CHECK(t->c, counts.scheduled == li_cqj_count(j, LI_JOB_SCHEDULED));
    LI_CONTRACT_CHECK(t->c, counts.retrying == li_cqj_count(j, LI_JOB_RETRYING));
    LI_CONTRACT_CHECK(t->c, counts.running == li_cqj_count(j, LI_JOB_RUNNING));
    LI_CONTRACT_CHECK(t->c, counts.first_due_ms == first_due_ms);
}

static inline void li_cqj_check_list(li_cqj *j, int32_t state, size_t max)
{
    li_cq *t = j->t;
    li_queue_cursor cursor = { 0, 0 };
    size_t n_before;

    li_cqj_begin_visits(j, state);
    do {
        n_before = j->n_visited;
        LI_CONTRACT_CHECK(
            t->c, t->queue.ops->list(t->queue.self, t->lane, state, t->now_ms, &cursor, max, li_cqj_visit, j) == LI_OK);
        li_cqj_require(j, j->n_visited - n_before <= max, "list gave more than max events");
    } while (j->n_visited - n_before == max && !t->c->has_failed);
    li_cqj_require(j, j->n_visited == li_cqj_count(j, state),
                   "the pages of list leave out an event. Several events can have the same due_ms");
}

static inline void li_cqj_check_get(li_cqj *j, const li_cqj_event *e)
{
    li_cq *t = j->t;
    li_status status;

    li_cqj_begin_visits(j, 0);
    status = t->queue.ops->get(t->queue.self, t->lane, &e->header.id, li_cqj_visit, j);
    if (e->is_acked)
        li_cqj_require(j, status == LI_E_NOT_FOUND,
                       "get of an event that the lane does not have must return LI_E_NOT_FOUND");
    else
        li_cqj_require(j, status == LI_OK && j->last == e, "get did not visit a waiting or leased event");
}

static inline void li_cqj_check(li_cqj *j)
{
    li_queue_ops ops = li_cq_ops(&j->t->queue);
    int32_t state;
    size_t i;

    if (ops.count)
        li_cqj_check_count(j);
    for (state = LI_JOB_DUE; ops.list && state <= LI_JOB_RUNNING; state++) {
        li_cqj_check_list(j, state, 3);
        li_cqj_check_list(j, state, LI_CQJ_EVENTS);
    }
    for (i = 0; ops.get && i < LI_CQJ_EVENTS; i++)
        li_cqj_check_get(j, &j->events[i]);
}

/* Another lane gets one event, which must never be shown. */
static inline void li_cqj_put_all(li_cqj *j)
{
    static const uint64_t waits_ms[] = { 2000, 1000, 7000, 2001, 0 };
    li_cq *t = j->t;
    char payload[LI_CQJ_PAYLOAD];
    uint32_t other = 0;
    size_t i;

    for (i = 0; i < LI_CQJ_EVENTS; i++) {
        li_cqj_event *e = &j->events[i];

        memset(payload, (int)i + 1, sizeof payload);
        e->error = "";
        e->header.accepted_ms = t->now_ms;
        e->header.due_ms = t->now_ms + waits_ms[i % 5];
        li_cq_put(t, t->lane, e->header.due_ms, payload, sizeof payload);
        memcpy(e->header.id.bytes, &t->next_id, sizeof t->next_id);
    }
    LI_CONTRACT_CHECK(t->c, t->queue.ops->lane(t->queue.self, "other", 5, &other, NULL) == LI_OK);
    li_cq_put(t, other, t->now_ms, "x", 1);
    t->now_ms += 2000;
}

/* Ends an event's lease. An error makes it a retrying one. */
static inline void li_cqj_delay(li_cqj *j, li_cqj_event *e, const char *error, uint64_t wait_ms)
{
    li_cq *t = j->t;
    char copy[32];

    if (error && li_cq_ops(&t->queue).note_error) {
        snprintf(copy, sizeof copy, "%s!", error);
        t->queue.ops->note_error(t->queue.self, e->token, copy, strlen(error));
        memset(copy, 0, sizeof copy);
        e->error = error;
    }
    if (error) {
        e->header.starts++;
        e->header.function_failures++;
    }
    e->header.due_ms = t->now_ms + wait_ms;
    e->is_leased = 0;
    LI_CONTRACT_CHECK(t->c, t->queue.ops->delay(t->queue.self, e->token, &e->header) == LI_OK);
}

/* Takes due events one by one, and fails, acks, delays or keeps each. */
static inline void li_cqj_work(li_cqj *j, const char *error)
{
    li_cq *t = j->t;
    li_lease lease;
    size_t i;

    for (i = 0; i < 18 && li_cq_take(t, t->lane, t->now_ms + 1000000, 1, &lease) == 1; i++) {
        li_cqj_event *e = li_cqj_find(j, lease.header);

        if (!e)
            return;
        e->header = *lease.header;
        e->token = lease.token;
        e->is_leased = 1;
        e->is_acked = i % 5 == 0;
        if (e->is_acked)
            LI_CONTRACT_CHECK(t->c, t->queue.ops->ack(t->queue.self, &e->token, 1) == LI_OK);
        else if (i % 5 < 4)
            li_cqj_delay(j, e, i % 5 < 3 ? error : NULL, i % 2 * 3000);
    }
    li_cq_flush(t);
}

static inline void li_cqj_run(li_cqj *j)
{
    static const char *const errors[] = { "the first error", "the second", "a third one" };
    li_cq *t = j->t;
    size_t i;

    li_cqj_put_all(j);
    for (i = 0; i < 3 && !t->c->has_failed; i++) {
        li_cqj_check(j);
        li_cqj_work(j, errors[i]);
        li_cqj_check(j);
        t->now_ms += 3000;
    }
    for (i = 0; i < LI_CQJ_EVENTS && !t->c->has_failed; i++)
        if (li_cqj_state(j, &j->events[i]) == LI_JOB_RUNNING)
            li_cqj_delay(j, &j->events[i], NULL, 0);
    li_cq_flush(t);
    if (!t->c->has_failed && li_cq_can_crash(t) && li_cq_crash(t))
        li_cqj_check(j);
}

static inline void li_cq_rule_jobs(li_contract *c, const li_contract_queue_env *env)
{
    li_cqj j;
    li_cq t;

    if (!li_contract_begin(c, "queue", "jobs"))
        return;
    memset(&j, 0, sizeof j);
    j.t = &t;
    if (li_cq_open(&t, c, env)) {
        li_queue_ops ops = li_cq_ops(&t.queue);

        if (li_contract_needs(c, ops.count || ops.list || ops.get))
            li_cqj_run(&j);
    }
    li_cq_close(&t);
    li_contract_end(c);
}

#ifdef __cplusplus
}
#endif
#endif
