/* queue_model_put.h - the steps of the queue model that add events, and the wait for their done. queue_model.h
 * describes the rule. */
#ifndef LAMBDAINVOKE_CONTRACT_QUEUE_MODEL_PUT_H
#define LAMBDAINVOKE_CONTRACT_QUEUE_MODEL_PUT_H

#include <lambdainvoke/contract/queue_model_checks.h>

#ifdef __cplusplus
extern "C" {
#endif

/* Options of the step that tests the limits of the host. */
enum { LI_CQM_LIMIT_BYTES = 32, LI_CQM_LIMIT_FITS = 64 };

static inline void li_cqm_done(void *user, li_status status)
{
    li_cqm_call *call = (li_cqm_call *)user;

    pthread_mutex_lock(call->lock);
    call->n_done++;
    call->status = status;
    pthread_mutex_unlock(call->lock);
}

static inline li_cqm_call li_cqm_read_call(li_cqm *m, uint32_t index)
{
    li_cqm_call call;

    pthread_mutex_lock(&m->lock);
    call = m->calls[index];
    pthread_mutex_unlock(&m->lock);
    return call;
}

/* Returns the argument for done. A step makes at most one such call. */
static inline li_cqm_call *li_cqm_begin_call(li_cqm *m, uint32_t first, uint32_t n)
{
    li_cqm_call *call = &m->calls[m->n_calls];

    m->n_calls++;
    call->lock = &m->lock;
    call->first = first;
    call->n = n;
    return call;
}

static inline void li_cqm_flush(li_cqm *m)
{
    uint32_t i;

    if (!m->ops.flush)
        return;
    li_model_say(m->log, "flush");
    m->ops.flush(m->queue.self);
    for (i = 0; i < m->n_events; i++)
        m->events[i].is_unflushed = 0;
}

static inline void li_cqm_set_states(li_cqm *m, const li_cqm_call *call, uint32_t state)
{
    uint32_t i;

    for (i = call->first; i < call->first + call->n; i++)
        m->events[i].state = state;
}

/* Waits for the done of each put and resolve. It flushes only if one is missing: what is reported as done must survive
 * a crash without a flush. */
static inline void li_cqm_finish_calls(li_cqm *m)
{
    for (; m->n_finished_calls < m->n_calls; m->n_finished_calls++) {
        li_cqm_call call;

        if (li_cqm_read_call(m, m->n_finished_calls).n_done == 0)
            li_cqm_flush(m);
        call = li_cqm_read_call(m, m->n_finished_calls);
        if (call.n_done != 1)
            li_model_fail(m->log,
                          "done was called %" PRIu32 " times for one %s, but must be called once before flush returns",
                          call.n_done, call.n > 0 ? "put" : "resolve");
        else if (call.status != LI_OK)
            li_model_fail(m->log, "done reported %s instead of LI_OK", li_model_status(call.status));
        li_cqm_set_states(m, &call, LI_CQM_WAITING);
    }
}

/* Adds the events of a step to the model, and returns their number. */
static inline uint32_t li_cqm_add_batch(li_cqm *m, const li_model_step *step)
{
    uint32_t first = m->n_events;
    uint32_t n = li_model_min(step->count, LI_CQM_EVENTS - first);
    uint32_t i;

    for (i = 0; i < n; i++) {
        uint32_t lane = (step->target + i % step->width) % LI_CQM_LANES;

        if (li_cqm_open_lane(m, lane))
            li_cqm_add_event(m, step, lane);
    }
    return li_cqm_is_ok(m) ? m->n_events - first : 0;
}

static inline const char *li_cqm_key_text(const li_cqm_event *e)
{
    if (e->key_tag == LI_TAIL_UNIQUE_KEY)
        return " with a unique key";
    return e->key_tag ? " with an idempotency key" : "";
}

/* A large batch is not described event by event. */
static inline void li_cqm_say_put(li_cqm *m, const li_cqm_call *call, const char *result)
{
    const li_cqm_event *first = &m->events[call->first];
    const li_cqm_event *last = first + call->n - 1;
    const li_cqm_event *e;

    if (call->n > 3) {
        li_model_say(m->log,
                     "put events %" PRIu32 " to %" PRIu32
                     " in one call, the first into lane %s and the last into %s; %s",
                     first->number, last->number, m->lanes[first->lane].label, m->lanes[last->lane].label, result);
        return;
    }
    for (e = first; e <= last; e++) {
        const char *end = e == last ? result : "the same call goes on";
        char tail[64] = "";
        char due[48] = "";

        if (e->header.tail_len > 0)
            snprintf(tail, sizeof tail, ", tail of %" PRIu32 " bytes%s", e->header.tail_len, li_cqm_key_text(e));
        if (e->header.due_ms > m->now_ms)
            snprintf(due, sizeof due, ", due in %" PRIu64 " ms", e->header.due_ms - m->now_ms);
        li_model_say(m->log, "put event %" PRIu32 " into lane %s (payload of %" PRIu32 " bytes%s%s); %s", e->number,
                     m->lanes[e->lane].label, e->header.payload_len, tail, due, end);
    }
}

static inline size_t li_cqm_batch_size(const li_cqm *m, const li_cqm_call *call)
{
    size_t size = 0;
    uint32_t i;

    for (i = 0; i < call->n; i++)
        size += li_cqm_size(&m->events[call->first + i]);
    return size;
}

/* The queue gets copies, which are overwritten when put returns. A tail does not follow its payload in memory. */
static inline li_status li_cqm_call_put(li_cqm *m, li_cqm_call *call)
{
    size_t size = li_cqm_batch_size(m, call);
    char *copies = (char *)li_model_alloc(m->log, size);
    char *at = copies;
    li_status status;
    uint32_t i;

    if (!copies)
        return LI_E_NOMEM;
    for (i = 0; i < call->n; i++) {
        const li_cqm_event *e = &m->events[call->first + i];
        li_queue_event *copy = &m->batch[i];

        copy->header = e->header;
        copy->header.lane = m->lanes[e->lane].number;
        copy->tail = e->header.tail_len > 0 ? at : NULL;
        memcpy(at, e->bytes + e->header.payload_len, e->header.tail_len);
        at += e->header.tail_len;
        copy->payload = at;
        memcpy(at, e->bytes, e->header.payload_len);
        at += e->header.payload_len;
    }
    status = m->ops.put(m->queue.self, m->batch, call->n, li_cqm_done, call, NULL);
    memset(m->batch, 0, call->n * sizeof m->batch[0]);
    memset(copies, '?', size);
    free(copies);
    return status;
}

/* Makes the most recent call, which the queue must accept. */
static inline void li_cqm_put_accepted(li_cqm *m, li_cqm_call *call)
{
    li_status status = li_cqm_call_put(m, call);
    int is_done = li_cqm_read_call(m, m->n_calls - 1).n_done > 0;

    li_cqm_say_put(m, call, is_done ? "done is called" : "done is not called yet");
    li_model_expect(m->log, "put", status, LI_OK);
    if (!is_done && (m->ops.caps & LI_QUEUE_AT_ONCE))
        li_model_fail(m->log, "put returned before it called done, but the queue has LI_QUEUE_AT_ONCE");
}

/* The step does not wait for done, so that several puts can be unfinished at a flush or a crash. */
static inline void li_cqm_step_put(li_cqm *m, const li_model_step *step)
{
    uint32_t first = m->n_events;
    uint32_t n = li_cqm_add_batch(m, step);

    if (n > 0)
        li_cqm_put_accepted(m, li_cqm_begin_call(m, first, n));
}

/* Makes the most recent call, which the queue must refuse. */
static inline void li_cqm_put_refused(li_cqm *m, li_cqm_call *call)
{
    li_status status = li_cqm_call_put(m, call);

    li_cqm_say_put(m, call, "this exceeds the limit by 1");
    li_model_expect(m->log, "put", status, LI_E_FULL);
    if (li_cqm_read_call(m, m->n_calls - 1).n_done > 0)
        li_model_fail(m->log, "put called done, although it returned an error");
    li_cqm_set_states(m, call, LI_CQM_ABSENT);
    m->n_finished_calls = m->n_calls;
}

static inline void li_cqm_raise_limits(li_cqm *m)
{
    m->host.max_events = 100000;
    m->host.max_bytes = UINT64_C(1) << 30;
}

/* Puts a batch that reaches a limit of the host exactly, or exceeds it by one. It flushes first, because a queue may
 * count an event until its removal is stored. */
static inline void li_cqm_step_limit(li_cqm *m, const li_model_step *step)
{
    li_queue_stats before = li_cqm_count(m, UINT32_MAX);
    uint32_t first = m->n_events;
    uint32_t n = li_cqm_add_batch(m, step);
    uint64_t *limit = &m->host.max_events;
    uint64_t needed = before.pending + before.leased + n;
    int fits = (step->options & LI_CQM_LIMIT_FITS) != 0;
    li_cqm_call *call;

    if (n == 0)
        return;
    li_cqm_flush(m);
    call = li_cqm_begin_call(m, first, n);
    if ((step->options & LI_CQM_LIMIT_BYTES) && li_cqm_batch_size(m, call) > 0) {
        limit = &m->host.max_bytes;
        needed = before.bytes + li_cqm_batch_size(m, call);
    }
    if (needed == 1)
        fits = 1; /* an engine has no limit of 0 */
    *limit = fits ? needed : needed - 1;
    li_model_say(m->log, "set the host's %s to %" PRIu64 " for the next put",
                 limit == &m->host.max_bytes ? "max_bytes" : "max_events", *limit);
    if (fits)
        li_cqm_put_accepted(m, call);
    else
        li_cqm_put_refused(m, call);
    li_cqm_raise_limits(m);
}

#ifdef __cplusplus
}
#endif
#endif
