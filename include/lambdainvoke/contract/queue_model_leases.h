/* queue_model_leases.h - the steps of the queue model that begin, change and end leases, or let time pass.
 * queue_model.h describes the rule. */
#ifndef LAMBDAINVOKE_CONTRACT_QUEUE_MODEL_LEASES_H
#define LAMBDAINVOKE_CONTRACT_QUEUE_MODEL_LEASES_H

#include <lambdainvoke/contract/queue_model_put.h>

#ifdef __cplusplus
extern "C" {
#endif

/* Options of these steps, beside LI_CQM_DELAYS and LI_CQM_COUNTERS. */
enum {
    LI_CQM_SHORT_LEASE = 1,
    LI_CQM_NOT_DUE = 2,    /* together with LI_CQM_RARE: take with now_ms UINT64_MAX */
    LI_CQM_WITH_STALE = 2, /* together with LI_CQM_RARE: ack also gets the token of a lease that has ended */
    LI_CQM_RARE = 4,
    LI_CQM_PIN = 32,
    LI_CQM_OTHER_LANE = 32,
    LI_CQM_ANY_LEASE = 64 /* not the oldest one */
};

static inline int li_cqm_is_rare(const li_model_step *step, uint32_t option)
{
    return (step->options & option) && (step->options & LI_CQM_RARE);
}

/* ---- take */

static inline int li_cqm_has_many_leases(const li_cqm *m)
{
    return li_cqm_count(m, UINT32_MAX).leased > LI_MODEL_SURE_LOAD;
}

/* Finds out whether a take has failed because the queue limits the number of its leases. It then works again once they
 * have ended. The model is not updated, so the sequence must end. */
static inline int li_cqm_has_lease_limit(li_cqm *m, uint32_t lane, uint64_t now_ms, size_t n_expected)
{
    size_t n = 0;
    uint32_t i;

    if (!li_cqm_has_many_leases(m))
        return 0;
    for (i = 0; i < m->n_events; i++)
        if (m->events[i].state == LI_CQM_LEASED)
            m->ops.ack(m->queue.self, &m->events[i].lease.token, 1);
    if (m->ops.flush)
        m->ops.flush(m->queue.self);
    if (m->ops.take(m->queue.self, m->lanes[lane].number, now_ms, UINT64_MAX, 1, m->leases, &n) != LI_OK)
        return 0;
    return n >= n_expected;
}

/* Checks a take that has returned no event. After a crash, only stats tells whether the lane has more. */
static inline void li_cqm_check_empty_take(li_cqm *m, uint32_t lane, uint64_t now_ms, li_status status)
{
    const li_cqm_event *e = li_cqm_earliest(m, lane);
    int is_due = e && e->header.due_ms <= now_ms;
    int has_more = is_due || (now_ms == UINT64_MAX && li_cqm_ask_stats(m, lane).pending > 0);

    if (status == LI_OK && !has_more)
        return;
    if (li_cqm_has_lease_limit(m, lane, now_ms, has_more ? 1 : 0))
        li_model_stop_at_limit(m->log);
    else if (status != LI_OK)
        li_cqm_expect(m, "take", status, LI_OK);
    else if (is_due)
        li_model_fail(m->log, "take did not return event %" PRIu32 ", which must be waiting in lane %s", e->number,
                      m->lanes[lane].label);
    else
        li_model_fail(m->log, "stats counts waiting events in lane %s, but take returns none", m->lanes[lane].label);
}

/* In an outage, take may fail or return nothing. The engine then relies on next_due, and repeats the call. */
static inline li_status li_cqm_call_take(li_cqm *m, uint32_t lane, uint64_t now_ms, uint64_t until_ms, uint32_t max,
                                         size_t *n)
{
    for (;;) {
        li_status status;
        int is_excused;

        memset(m->leases, 0x5a, (max + 1) * sizeof m->leases[0]);
        status = m->ops.take(m->queue.self, m->lanes[lane].number, now_ms, until_ms, max, m->leases, n);
        is_excused = li_cqm_is_outage(m, "take", status) || (m->outage.is_on && status == LI_OK && *n == 0);
        li_cqm_end_outage(m);
        if (!is_excused)
            return status;
    }
}

/* One call of take. is_ordered is 0 where the model does not know the order. Returns the number of leases. */
static inline uint32_t li_cqm_take_once(li_cqm *m, uint32_t lane, uint64_t now_ms, uint64_t until_ms, uint32_t max,
                                        int is_ordered)
{
    const unsigned char *beyond = (const unsigned char *)&m->leases[max];
    li_status status;
    size_t n = 0;
    size_t i;

    status = li_cqm_call_take(m, lane, now_ms, until_ms, max, &n);
    if (status != LI_OK || n == 0) {
        li_cqm_check_empty_take(m, lane, now_ms, status);
        return 0;
    }
    if (n > max || beyond[0] != 0x5a)
        li_model_fail(m->log, "take returned more leases than max, which was %" PRIu32, max);
    for (i = 0; i < n && li_cqm_is_ok(m); i++) {
        const li_cqm_event *e = li_cqm_accept_lease(m, "take", lane, &m->leases[i], until_ms);

        if (e && e->header.due_ms > now_ms)
            li_model_fail(m->log, "take returned event %" PRIu32 ", which is due only in %" PRIu64 " ms", e->number,
                          e->header.due_ms - now_ms);
        if (e && is_ordered && (m->ops.caps & LI_QUEUE_ORDERED))
            li_cqm_check_order(m, e);
    }
    return li_cqm_is_ok(m) ? (uint32_t)n : 0;
}

/* A queue may return fewer events than it could, so take is called until it has returned count events, or none. */
static inline void li_cqm_take(li_cqm *m, uint32_t lane, uint64_t now_ms, uint64_t until_ms, uint32_t count,
                               int is_ordered)
{
    while (count > 0) {
        uint32_t n = li_cqm_take_once(m, lane, now_ms, until_ms, li_model_min(count, LI_CQM_BATCH), is_ordered);

        if (n == 0)
            return;
        count -= n;
    }
}

static inline void li_cqm_take_all(li_cqm *m, uint32_t lane, int is_ordered)
{
    li_model_say(m->log, "take all events of lane %s, due or not", m->lanes[lane].label);
    li_cqm_take(m, lane, UINT64_MAX, UINT64_MAX, UINT32_MAX, is_ordered);
}

/* Like an engine, this asks next_due afterwards. */
static inline void li_cqm_step_take(li_cqm *m, const li_model_step *step)
{
    uint64_t lease_ms = (step->options & LI_CQM_SHORT_LEASE) ? 1000 : 1800000;

    if (!li_cqm_open_lane(m, step->target))
        return;
    li_cqm_begin_outage(m);
    if (li_cqm_is_rare(step, LI_CQM_NOT_DUE)) {
        li_cqm_take_all(m, step->target, 1);
        return;
    }
    li_model_say(m->log, "take up to %" PRIu32 " from lane %s, with a lease of %" PRIu64 " ms", step->count,
                 m->lanes[step->target].label, lease_ms);
    li_cqm_take(m, step->target, m->now_ms, m->now_ms + lease_ms, step->count, 1);
    m->outage.options = step->options; /* even if take has failed */
    li_cqm_begin_outage(m);
    if (m->outage.is_on)
        li_model_say(m->log, "call next_due");
    li_cqm_check_next_due(m, step->target);
    li_cqm_end_outage(m);
}

static inline li_status li_cqm_take_id_status(const li_cqm_event *e, uint32_t lane)
{
    if (e->lane != lane || !li_cqm_is_stored(e))
        return LI_E_NOT_FOUND;
    return e->state == LI_CQM_LEASED ? LI_E_STATE : LI_OK;
}

static inline void li_cqm_step_take_id(li_cqm *m, const li_model_step *step)
{
    const li_cqm_event *e;
    li_status status;
    uint32_t lane;

    if (!m->ops.take_id || m->n_events == 0)
        return;
    e = &m->events[li_model_below(&m->random, m->n_events)];
    lane = li_cqm_is_rare(step, LI_CQM_OTHER_LANE) ? step->target : e->lane;
    if (e->state == LI_CQM_UNKNOWN || !li_cqm_open_lane(m, lane))
        return;
    li_cqm_begin_outage(m);
    li_model_say(m->log, "take_id of event %" PRIu32 " from lane %s", e->number, m->lanes[lane].label);
    memset(m->leases, 0x5a, sizeof m->leases[0]);
    status = m->ops.take_id(m->queue.self, m->lanes[lane].number, &e->header.id, UINT64_MAX, m->leases);
    li_cqm_end_outage(m);
    if (li_cqm_is_outage(m, "take_id", status))
        return;
    if (li_model_is_refusal(status) && li_cqm_has_many_leases(m)) {
        li_model_check_refusal(m->log, "take_id", status);
        return;
    }
    if (!li_cqm_expect(m, "take_id", status, li_cqm_take_id_status(e, lane)) || status != LI_OK)
        return;
    if (li_cqm_accept_lease(m, "take_id", lane, m->leases, UINT64_MAX) != e)
        li_model_fail(m->log, "take_id returned another event than event %" PRIu32, e->number);
}

/* ---- ending leases */

/* Returns a leased event whose memory is intact, or NULL. */
static inline li_cqm_event *li_cqm_choose_lease(li_cqm *m, const li_model_step *step)
{
    uint32_t first = 0;
    uint32_t i;

    if (m->n_events > 0 && (step->options & LI_CQM_ANY_LEASE))
        first = li_model_below(&m->random, m->n_events);
    for (i = 0; i < m->n_events && li_cqm_is_ok(m); i++) {
        li_cqm_event *e = &m->events[(first + i) % m->n_events];

        if (e->state != LI_CQM_LEASED)
            continue;
        li_cqm_check_held(m, e);
        return li_cqm_is_ok(m) ? e : NULL;
    }
    return NULL;
}

static inline void li_cqm_end_lease(li_cqm *m, li_cqm_event *e, uint32_t state)
{
    m->stale[m->n_stale % LI_CQM_STALE] = e->lease.token;
    m->n_stale++;
    e->state = state;
    e->started = 0;
}

/* Gets the token of the lease that ended last, or of an earlier one. Returns 0 if there is no such token. A queue
 * without outages may reuse a token after ack or delay, because the engine then forgets it. */
static inline int li_cqm_get_stale(li_cqm *m, uint32_t n_later, uint64_t *token)
{
    if (n_later >= m->n_stale)
        return 0;
    *token = m->stale[(m->n_stale - 1 - n_later) % LI_CQM_STALE];
    return li_cqm_find_lease(m, *token) == NULL;
}

static inline void li_cqm_unpin(li_cqm *m)
{
    if (!m->pinned)
        return;
    if (li_cqm_is_ok(m) && !li_cqm_has_bytes(m->pinned, &m->pinned_lease))
        li_model_fail(m->log, "the payload or tail of event %" PRIu32 " changed while it was pinned",
                      m->pinned->number);
    m->ops.unpin(m->queue.self, &m->pin);
    m->pinned = NULL;
}

static inline void li_cqm_pin(li_cqm *m, const li_cqm_event *e)
{
    if (!m->ops.pin || !m->ops.unpin)
        return;
    li_cqm_unpin(m);
    li_model_say(m->log, "pin event %" PRIu32, e->number);
    if (!li_model_expect(m->log, "pin", m->ops.pin(m->queue.self, e->lease.token, &m->pin), LI_OK))
        return;
    m->pinned = e;
    m->pinned_lease = e->lease;
}

/* Ends a lease with delay, or with ack if header is NULL. */
static inline li_status li_cqm_settle(li_cqm *m, uint64_t token, const li_event_header *header)
{
    return header ? m->ops.delay(m->queue.self, token, header) : m->ops.ack(m->queue.self, &token, 1);
}

/* Repeats a call that may have taken effect, as the engine does. */
static inline li_status li_cqm_settle_again(li_cqm *m, uint64_t token, const li_event_header *header)
{
    const char *method = header ? "delay" : "ack";
    li_status status;

    do {
        li_model_say(m->log, "repeat that %s for one lease", method);
        status = li_cqm_settle(m, token, header);
    } while (li_cqm_is_outage(m, method, status));
    return status == LI_E_NOT_FOUND ? LI_OK : status;
}

/* A failed ack of several leases may have ended some of them. Returns 0 if the leases go on. */
static inline int li_cqm_ack(li_cqm *m, const uint64_t *tokens, uint32_t n, li_status expected)
{
    li_status status = m->ops.ack(m->queue.self, tokens, n);
    uint32_t i;

    li_cqm_end_outage(m);
    if (!li_cqm_is_outage(m, "ack", status))
        return li_model_expect(m->log, "ack", status, expected);
    if (n == 1 && status != LI_E_UNKNOWN)
        return 0;
    for (i = 0; i < n; i++)
        li_model_expect(m->log, "ack", li_cqm_settle_again(m, tokens[i], NULL), LI_OK);
    return 1;
}

static inline void li_cqm_say_ack(li_cqm *m, li_cqm_event *const *events, uint32_t n)
{
    char numbers[96] = "";
    uint32_t i;

    for (i = 0; i < li_model_min(n, 5); i++)
        snprintf(numbers + strlen(numbers), 14, "%s %" PRIu32, i > 0 ? "," : "", events[i]->number);
    if (n > 5)
        snprintf(numbers + strlen(numbers), 24, " and %" PRIu32 " more", n - 5);
    li_model_say(m->log, "ack %s%s", n > 1 ? "in one call events" : "event", numbers);
}

static inline void li_cqm_step_ack(li_cqm *m, const li_model_step *step)
{
    li_cqm_event *events[LI_CQM_BATCH];
    uint64_t tokens[LI_CQM_BATCH + 1];
    int has_stale = li_cqm_is_rare(step, LI_CQM_WITH_STALE) && li_cqm_get_stale(m, 0, &tokens[0]);
    uint32_t n_stale = has_stale ? 1 : 0;
    uint32_t n;
    uint32_t i;

    for (n = 0; n < step->count; n++) {
        events[n] = li_cqm_choose_lease(m, step);
        if (!events[n])
            break;
        tokens[n_stale + n] = events[n]->lease.token;
        events[n]->state = LI_CQM_ACKED;
    }
    if (n == 0 || !li_cqm_is_ok(m))
        return;
    if (step->options & LI_CQM_PIN)
        li_cqm_pin(m, events[0]);
    li_cqm_begin_outage(m);
    if (has_stale)
        li_model_say(m->log, "ack a lease that has ended, and in the same call");
    li_cqm_say_ack(m, events, n);
    if (!li_cqm_ack(m, tokens, n_stale + n, has_stale ? LI_E_NOT_FOUND : LI_OK)) {
        events[0]->state = LI_CQM_LEASED;
        return;
    }
    for (i = 0; i < n; i++) {
        if (!events[i]->is_unflushed)
            events[i]->flushed = events[i]->header;
        events[i]->is_unflushed = m->ops.flush != NULL;
        li_cqm_end_lease(m, events[i], LI_CQM_ACKED);
    }
}

/* Returns 0 if the lease goes on. */
static inline int li_cqm_call_delay(li_cqm *m, const li_cqm_event *e, li_event_header header)
{
    li_status status;

    header.lane = m->lanes[e->lane].number;
    li_cqm_begin_outage(m);
    li_model_say(m->log,
                 "delay event %" PRIu32 " with due_ms %" PRIu64 ", starts %d, function_failures %d, system_failures %d",
                 e->number, header.due_ms, header.starts, header.function_failures, header.system_failures);
    status = m->ops.delay(m->queue.self, e->lease.token, &header);
    li_cqm_end_outage(m);
    if (li_cqm_is_outage(m, "delay", status)) {
        if (status != LI_E_UNKNOWN)
            return 0;
        status = li_cqm_settle_again(m, e->lease.token, &header);
    }
    if (status == LI_E_NOSPC) {
        li_model_say(m->log, "that delay fails with LI_E_NOSPC, so ack the event: a full queue must still delete");
        li_model_expect(m->log, "ack", li_cqm_settle(m, e->lease.token, NULL), LI_OK);
    }
    return li_cqm_expect(m, "delay", status, LI_OK);
}

/* Without LI_CQM_DELAYS the due time stays as it is, as after a throttle. */
static inline void li_cqm_delay(li_cqm *m, li_cqm_event *e, const li_model_step *step)
{
    li_event_header header = e->header;

    if (e->is_unflushed)
        li_cqm_flush(m); /* the model remembers only one older header */
    if (step->options & LI_CQM_PIN)
        li_cqm_pin(m, e);
    if (step->options & LI_CQM_DELAYS)
        header.due_ms = m->now_ms + li_cqm_choose_delay(&m->random);
    if ((step->options & LI_CQM_DELAYS) && e->number % 16 == 0 && !(m->ops.caps & LI_QUEUE_SHARED))
        header.due_ms += LI_QUEUE_PARKED_MS;
    if (step->options & LI_CQM_COUNTERS)
        li_cqm_choose_counters(&header, &m->random);
    if (e->n_starts > 0)
        header.starts = e->started ? (uint8_t)e->started : e->header.starts;
    if (!li_cqm_call_delay(m, e, header))
        return;
    if (e->started && !e->may_lack_start)
        e->lost_starts = 0;
    else if (e->n_starts > 0)
        e->is_lost_starts_a_limit = 1;
    e->flushed = e->header;
    e->header = header;
    e->is_unflushed = m->ops.flush != NULL;
    e->has_any_rank = 1;
    li_cqm_end_lease(m, e, LI_CQM_WAITING);
}

static inline void li_cqm_step_delay(li_cqm *m, const li_model_step *step)
{
    uint32_t i;

    for (i = 0; i < step->count && !m->outage.has_failed; i++) {
        li_cqm_event *e = li_cqm_choose_lease(m, step);

        if (!e)
            return;
        li_cqm_delay(m, e, step);
    }
}

static inline void li_cqm_use_stale(li_cqm *m, uint64_t token, uint32_t method)
{
    li_event_header header = m->events[0].header;

    header.lane = m->lanes[m->events[0].lane].number;
    if (method == 0 && m->ops.extend) {
        li_model_say(m->log, "extend a lease that has ended");
        li_cqm_expect(m, "extend", m->ops.extend(m->queue.self, token, m->now_ms + 1), LI_E_NOT_FOUND);
    } else if (method == 1) {
        li_model_say(m->log, "delay a lease that has ended");
        li_cqm_expect(m, "delay", m->ops.delay(m->queue.self, token, &header), LI_E_NOT_FOUND);
    } else {
        li_model_say(m->log, "ack a lease that has ended");
        li_cqm_ack(m, &token, 1, LI_E_NOT_FOUND);
    }
}

/* The tokens of the last leases that have ended must not affect the next lease of their events, nor any other. */
static inline void li_cqm_step_stale(li_cqm *m, const li_model_step *step)
{
    uint64_t token;
    uint32_t i;

    for (i = 0; i < step->count && li_cqm_is_ok(m); i++)
        if (li_cqm_get_stale(m, i, &token))
            li_cqm_use_stale(m, token, (step->random + i) % 3);
}

/* ---- changing leases */

/* Like the engine, this repeats the call after an error. */
static inline void li_cqm_extend(li_cqm *m, li_cqm_event *e, uint64_t until_ms)
{
    li_status status;

    if (!m->ops.extend || e->until_ms >= until_ms)
        return;
    do {
        li_cqm_begin_outage(m);
        if (until_ms == UINT64_MAX)
            li_model_say(m->log, "extend the lease of event %" PRIu32 " to UINT64_MAX", e->number);
        else
            li_model_say(m->log, "extend the lease of event %" PRIu32 " to %" PRIu64 " ms from now", e->number,
                         until_ms - m->now_ms);
        status = m->ops.extend(m->queue.self, e->lease.token, until_ms);
        li_cqm_end_outage(m);
    } while (li_cqm_is_outage(m, "extend", status));
    li_cqm_expect(m, "extend", status, LI_OK);
    e->until_ms = until_ms;
}

static inline void li_cqm_step_extend(li_cqm *m, const li_model_step *step)
{
    li_cqm_event *e = li_cqm_choose_lease(m, step);

    if (e)
        li_cqm_extend(m, e, (step->options & LI_CQM_SHORT_LEASE) ? m->now_ms + 2000 : UINT64_MAX);
}

/* As in an engine, the lease of a running handler does not expire. */
static inline void li_cqm_step_start(li_cqm *m, const li_model_step *step)
{
    uint32_t i;

    for (i = 0; i < step->count && m->ops.start; i++) {
        li_cqm_event *e = li_cqm_choose_lease(m, step);

        if (!e || e->started || e->outcome || e->header.starts == 255)
            continue;
        if (e->is_unflushed)
            li_cqm_flush(m);
        li_cqm_extend(m, e, UINT64_MAX);
        e->started = e->header.starts + 1u;
        e->n_starts++;
        li_cqm_begin_outage(m);
        li_model_say(m->log, "start event %" PRIu32 " with starts %" PRIu32, e->number, e->started);
        m->ops.start(m->queue.self, e->lease.token, e->started);
        li_cqm_end_outage(m);
        e->may_lack_start = m->outage.n_tolerated > 0;
    }
}

/* A queue may refuse the record, and then has no outcome for the event. After an outage it may have the outcome, which
 * does no harm. */
static inline void li_cqm_step_resolve(li_cqm *m, const li_model_step *step)
{
    static const uint32_t lengths[] = { 1, 2, 255, 256, 1000, 66000 };
    li_cqm_event *e = li_cqm_choose_lease(m, step);
    int32_t outcome = li_model_one_in(&m->random, 2) ? LI_EVENT_SUCCEEDED : LI_EVENT_DELIVERED;
    uint32_t len = li_model_min(LI_MODEL_PICK(&m->random, lengths), li_cqm_max_size(m));
    li_status status;

    if (!m->ops.resolve || !e || e->outcome)
        return;
    m->log->load += len;
    e->is_lost_starts_a_limit = 1; /* the handler has responded, so the queue may forget its starts */
    li_model_fill(m->tail, len, ~e->number);
    li_cqm_begin_outage(m);
    li_model_say(m->log, "resolve event %" PRIu32 " with outcome %s and a record of %" PRIu32 " bytes", e->number,
                 li_cqm_outcome_name(outcome), len);
    status =
        m->ops.resolve(m->queue.self, e->lease.token, outcome, m->tail, len, li_cqm_done, li_cqm_begin_call(m, 0, 0));
    memset(m->tail, '?', len);
    li_cqm_end_outage(m);
    if (status == LI_OK) {
        li_cqm_finish_calls(m);
        status = li_cqm_read_call(m, m->n_calls - 1).status;
    } else {
        li_cqm_drop_call(m, "resolve");
        if (!li_cqm_is_outage(m, "resolve", status))
            li_model_check_refusal(m->log, "resolve", status);
    }
    if (status != LI_OK && !m->outage.has_failed)
        return;
    e->may_lack_outcome = status != LI_OK;
    e->outcome = outcome;
    e->record_len = len;
}

/* ---- time */

/* A queue may notice the end of a lease as late as the next take, so the model takes such events at once. The engine
 * may still use the old token, which must therefore differ from the new one. */
static inline void li_cqm_expire(li_cqm *m, uint32_t lane)
{
    uint64_t token = 0;
    uint32_t number = 0;
    uint32_t i;

    for (i = 0; i < m->n_events; i++) {
        li_cqm_event *e = &m->events[i];

        if (e->state != LI_CQM_LEASED || e->lane != lane || e->until_ms > m->now_ms)
            continue;
        token = e->lease.token;
        number = e->number;
        e->has_any_rank = 1;
        li_cqm_end_lease(m, e, LI_CQM_WAITING);
    }
    if (number == 0)
        return;
    li_model_say(m->log, "take the due events of lane %s, where the lease of event %" PRIu32 " has expired",
                 m->lanes[lane].label, number);
    li_cqm_take(m, lane, m->now_ms, m->now_ms + 1800000, UINT32_MAX, 0);
    if (li_cqm_find_lease(m, token))
        li_model_fail(m->log, "take reused the token of the expired lease of event %" PRIu32, number);
}

static inline void li_cqm_step_wait(li_cqm *m, const li_model_step *step)
{
    uint32_t lane;

    m->outage.options = 0;
    m->now_ms += step->count;
    li_model_say(m->log, "advance the clock by %" PRIu32 " ms to %" PRIu64, step->count, m->now_ms);
    for (lane = 0; lane < LI_CQM_LANES && m->ops.extend; lane++)
        if (m->lanes[lane].is_open && li_cqm_is_ok(m))
            li_cqm_expire(m, lane);
}

#ifdef __cplusplus
}
#endif
#endif
