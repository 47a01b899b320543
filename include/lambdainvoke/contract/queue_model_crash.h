/* queue_model_crash.h - opens the queue of the model, crashes it, and checks what the next open finds. queue_model.h
 * describes the rule. */
#ifndef LAMBDAINVOKE_CONTRACT_QUEUE_MODEL_CRASH_H
#define LAMBDAINVOKE_CONTRACT_QUEUE_MODEL_CRASH_H

#include <lambdainvoke/contract/queue_model_leases.h>

#ifdef __cplusplus
extern "C" {
#endif

/* Options of a crash. With the first two, it is the exit after a shutdown that has reached its deadline. With the first
 * and the last, it is a clean shutdown. */
enum { LI_CQM_FLUSH_FIRST = 1, LI_CQM_INTERRUPT_FIRST = 2, LI_CQM_CLOSE_FIRST = 4 };

/* ---- the host */

static inline uint64_t li_cqm_now(void *user)
{
    return ((li_cqm *)user)->now_ms;
}

static inline void li_cqm_note(void *user, int32_t what, const li_id *id, const char *lane, const char *why)
{
    (void)user;
    (void)what;
    (void)id;
    (void)lane;
    (void)why;
}

static inline uint64_t li_cqm_keys_since(void *user)
{
    return ((li_cqm *)user)->now_ms - LI_CQM_KEY_WINDOW_MS;
}

/* Records a key that open reports. Its lane is checked later, when the numbers of the lanes are known. */
static inline li_cqm_event *li_cqm_note_key(li_cqm *m, uint32_t tag, uint32_t lane, const char *key, size_t key_len,
                                            const li_id *id)
{
    const char *callback = tag == LI_TAIL_UNIQUE_KEY ? "unique_key" : "key";
    li_cqm_event *e = li_cqm_find(m, id);
    char expected[LI_CQM_KEY];

    if (!e || e->key_tag != tag) {
        li_model_fail(m->log, "open called the host's %s with the ID of no event that has such a key", callback);
        return NULL;
    }
    if (li_cqm_key_bytes(e->key, expected) != key_len || !li_model_is_same(key, expected, key_len))
        li_model_fail(m->log, "open called the host's %s with other bytes than the key of event %" PRIu32, callback,
                      e->number);
    e->is_key_reported = 1;
    e->reported_lane = lane;
    return e;
}

static inline li_status li_cqm_key(void *user, uint32_t lane, const char *key, size_t key_len, const li_id *id,
                                   uint64_t accepted_ms)
{
    li_cqm *m = (li_cqm *)user;
    const li_cqm_event *e;

    if (!m->is_opening)
        return LI_OK; /* a shared queue may report keys at any time */
    e = li_cqm_note_key(m, LI_TAIL_IDEMPOTENCY_KEY, lane, key, key_len, id);
    if (!e)
        return LI_OK;
    if (accepted_ms != e->header.accepted_ms)
        li_model_fail(m->log,
                      "open reported the idempotency key of event %" PRIu32 " with another accepted_ms than was put",
                      e->number);
    if (accepted_ms < m->last_key_ms)
        li_model_fail(m->log, "open reported the idempotency key of event %" PRIu32 " after a newer one", e->number);
    m->last_key_ms = accepted_ms;
    return LI_OK;
}

static inline li_status li_cqm_unique_key(void *user, uint32_t lane, const char *key, size_t key_len, const li_id *id)
{
    li_cqm *m = (li_cqm *)user;

    if (m->is_opening)
        li_cqm_note_key(m, LI_TAIL_UNIQUE_KEY, lane, key, key_len, id);
    return LI_OK;
}

static inline void li_cqm_init_host(li_cqm *m)
{
    m->host.size = sizeof m->host;
    m->host.engine = m;
    m->host.now_ms = li_cqm_now;
    m->host.wake = li_cq_wake;
    m->host.note = li_cqm_note;
    m->host.key = li_cqm_key;
    m->host.keys_since = li_cqm_keys_since;
    m->host.unique_key = li_cqm_unique_key;
    li_cqm_raise_limits(m);
}

static inline li_status li_cqm_open(li_cqm *m)
{
    li_status status;
    uint32_t i;

    for (i = 0; i < m->n_events; i++)
        m->events[i].is_key_reported = 0;
    m->ops = li_cq_ops(&m->queue);
    m->last_key_ms = 0;
    m->is_opening = 1;
    status = m->ops.open(m->queue.self, &m->host, NULL);
    m->is_opening = 0;
    m->is_open = status == LI_OK;
    return status;
}

static inline int li_cqm_can_crash(const li_cqm *m)
{
    return (m->ops.caps & LI_QUEUE_DURABLE) && m->env->reopen_after_crash;
}

/* ---- what a crash may do */

/* A put whose done has reported LI_OK must survive. A put whose done was not called may be lost. */
static inline void li_cqm_crash_calls(li_cqm *m)
{
    for (; m->n_finished_calls < m->n_calls; m->n_finished_calls++) {
        li_cqm_call call = li_cqm_read_call(m, m->n_finished_calls);
        uint32_t i;

        li_cqm_apply_call(m, &call);
        for (i = 0; i < call.n; i++)
            m->events[call.first + i].may_be_missing = call.n_done == 0;
    }
}

static inline void li_cqm_crash_event(li_cqm_event *e)
{
    if (e->started) {
        e->header.starts = (uint8_t)e->started;
        e->is_starts_unknown = e->outcome != 0 || e->may_lack_start;
        e->is_lost_starts_a_limit |= e->may_lack_start;
        e->lost_starts++;
        e->started = 0;
    }
    if (e->is_unflushed) {
        e->may_be_missing = e->state == LI_CQM_ACKED;
        e->may_be_older = 1;
        e->is_starts_unknown = e->n_starts > 0;
        e->lost_starts = e->n_starts;
        e->is_lost_starts_a_limit = 1;
    }
    if (e->state == LI_CQM_UNKNOWN)
        e->may_be_missing = 1;
    if (e->is_unflushed || e->state == LI_CQM_LEASED || e->state == LI_CQM_UNKNOWN)
        e->state = LI_CQM_WAITING;
    e->is_outcome_required = e->outcome != 0 && !e->may_lack_outcome;
}

static inline void li_cqm_interrupt(li_cqm *m)
{
    uint32_t i;

    li_model_say(m->log, "interrupt");
    m->ops.interrupt(m->queue.self);
    for (i = 0; i < m->n_events; i++) {
        li_cqm_event *e = &m->events[i];

        if (!e->started)
            continue;
        e->started = 0;
        e->is_starts_unknown = 1;
        e->is_lost_starts_a_limit = 1;
    }
}

/* Leases end unacknowledged. The queue may or may not count the starts of their handlers as lost. */
static inline void li_cqm_close(li_cqm *m)
{
    uint32_t i;

    li_model_say(m->log, "close");
    m->ops.close(m->queue.self);
    m->is_open = 0;
    for (i = 0; i < m->n_events; i++)
        m->events[i].may_lack_start = 1;
}

/* ---- after the next open */

/* The lanes are asked for in reverse order, so that a queue cannot rely on the order of the previous run. */
static inline void li_cqm_reopen_lanes(li_cqm *m)
{
    uint8_t was_open[LI_CQM_LANES];
    uint32_t i;

    for (i = 0; i < LI_CQM_LANES; i++) {
        was_open[i] = (uint8_t)m->lanes[i].is_open;
        m->lanes[i].is_open = 0;
    }
    for (i = LI_CQM_LANES; i > 0; i--)
        if (was_open[i - 1] && !li_cqm_ask_lane(m, i - 1))
            li_model_fail(m->log, "lane refused the name %s, which it had accepted before", m->lanes[i - 1].label);
}

/* Takes the events of each lane in which the crash has left the queue a choice. */
static inline void li_cqm_find_choices(li_cqm *m)
{
    uint8_t is_taken[LI_CQM_LANES] = { 0 };
    uint32_t i;

    for (i = 0; i < m->n_events && li_cqm_is_ok(m); i++) {
        li_cqm_event *e = &m->events[i];

        if ((e->may_be_missing || e->may_be_older) && !is_taken[e->lane]) {
            is_taken[e->lane] = 1;
            li_cqm_take_all(m, e->lane, 0);
        }
        if (e->may_be_missing)
            e->state = e->is_unflushed ? LI_CQM_ACKED : LI_CQM_ABSENT;
        e->may_be_missing = 0;
        e->may_be_older = 0;
        e->is_unflushed = 0;
    }
}

static inline void li_cqm_check_whole_puts(li_cqm *m)
{
    uint32_t i;
    uint32_t k;

    for (i = 0; i < m->n_calls; i++) {
        const li_cqm_event *batch = &m->events[m->calls[i].first];

        for (k = 1; k < m->calls[i].n; k++)
            if ((batch[k].state == LI_CQM_ABSENT) != (batch[0].state == LI_CQM_ABSENT))
                li_model_fail(m->log,
                              "only one of events %" PRIu32 " and %" PRIu32
                              " survived, but a put stores all events or none",
                              batch[0].number, batch[k].number);
    }
}

/* A shared queue keeps unique keys to itself. An idempotency key whose time is over does no harm. */
static inline void li_cqm_check_key(li_cqm *m, const li_cqm_event *e)
{
    int is_unique = e->key_tag == LI_TAIL_UNIQUE_KEY;
    const char *kind = is_unique ? "unique" : "idempotency";
    int is_required = li_cqm_has_live_key(m, e) && !(is_unique && (m->ops.caps & LI_QUEUE_SHARED));
    int is_forbidden = e->state == LI_CQM_ABSENT || (is_unique && e->state == LI_CQM_ACKED);

    if (is_required && !e->is_key_reported)
        li_model_fail(m->log, "open did not report the %s key of event %" PRIu32 " to the host", kind, e->number);
    if (!e->is_key_reported)
        return;
    if (is_forbidden)
        li_model_fail(m->log, "open reported the %s key of event %" PRIu32 ", which is not in the queue", kind,
                      e->number);
    if (li_cqm_has_live_key(m, e) && e->reported_lane != m->lanes[e->lane].number)
        li_model_fail(m->log, "open reported the %s key of event %" PRIu32 " for another lane than %s", kind, e->number,
                      m->lanes[e->lane].label);
}

/* Like an engine, this calls stats and lanes before it asks for any lane by name. */
static inline void li_cqm_check_recovery(li_cqm *m)
{
    li_queue_stats found = li_cqm_ask_stats(m, UINT32_MAX);
    li_queue_stats expected;
    uint32_t i;

    li_cqm_ask_lanes(m);
    li_cqm_reopen_lanes(m);
    li_cqm_find_choices(m);
    li_cqm_check_whole_puts(m);
    expected = li_cqm_count(m, UINT32_MAX);
    if (found.pending != expected.pending + expected.leased)
        li_model_fail(m->log, "after the crash, stats counts %" PRIu64 " waiting events, but there must be %" PRIu64,
                      found.pending, expected.pending + expected.leased);
    li_cqm_check_lanes(m);
    for (i = 0; i < m->n_events; i++)
        li_cqm_check_key(m, &m->events[i]);
    for (i = 0; i < LI_CQM_LANES && li_cqm_is_ok(m); i++)
        if (m->lanes[i].is_open)
            li_cqm_check_next_due(m, i);
}

/* An open that succeeds in an outage must find everything, like any other. */
static inline void li_cqm_reopen(li_cqm *m)
{
    uint32_t n_opens = 0;

    m->n_stale = 0;
    m->has_unknown = 0;
    m->is_open = 0;
    do {
        li_model_say(m->log, "crash, and open the queue again%s", li_model_has_outage(&m->outage) ? ", but first" : "");
        if (!li_model_expect(m->log, "reopen_after_crash", m->env->reopen_after_crash(m->env->user, &m->queue), LI_OK))
            return;
        li_model_begin_outage(&m->outage, m->log);
        n_opens++;
    } while (li_model_must_open_again(&m->outage, m->log, li_cqm_open(m), n_opens));
}

/* Does what an engine does before its process exits, so that the crash follows an orderly end. */
static inline void li_cqm_shut_down(li_cqm *m, const li_model_step *step)
{
    if ((step->options & LI_CQM_INTERRUPT_FIRST) && m->ops.interrupt && m->outage.n_tolerated == 0)
        li_cqm_interrupt(m);
    li_cqm_flush(m);
    li_cqm_finish_calls(m);
    if (step->options & LI_CQM_CLOSE_FIRST)
        li_cqm_close(m);
}

static inline void li_cqm_step_crash(li_cqm *m, const li_model_step *step)
{
    uint32_t i;

    if (!li_cqm_can_crash(m))
        return;
    li_cqm_unpin(m);
    if (step->options & LI_CQM_FLUSH_FIRST)
        li_cqm_shut_down(m, step);
    if (!li_cqm_is_ok(m))
        return;
    li_cqm_crash_calls(m);
    for (i = 0; i < m->n_events; i++)
        li_cqm_crash_event(&m->events[i]);
    li_cqm_reopen(m);
    if (li_cqm_is_ok(m))
        li_cqm_check_recovery(m);
}

#ifdef __cplusplus
}
#endif
#endif
