/* queue_model.h - the rule "model" of li_contract_queue: random calls and crashes, compared with a model of a queue.
 *
 * The model knows the state of each event. After a crash, it requires each put and resolve whose done was called, each
 * start, and each ack and delay that a flush has followed. A queue without flush must store ack and delay before they
 * return. The queue may keep or lose any other change, but a put only as a whole.
 *
 * A queue with limits may refuse a lane, a put or a resolve, which must then change nothing. It must accept three lanes
 * with short names, and its first four small events. ack and open must work even if it is full. If it runs out of
 * leases or disk space in another call, the sequence ends without a failure.
 *
 * With li_contract's fail_writes or fail_reads, any call may meet an outage, also open. The queue may then fail that call
 * and a few later ones. A failed call must change nothing, unless it reports LI_E_UNKNOWN or is an ack of several leases.
 * The sequence goes on with the same queue. Such a queue must not reuse a token, because the engine repeats failed calls.
 *
 * This file plays the steps that queue_model_sequences.h chooses. The other queue_model_*.h files make the calls and
 * check the results. */
#ifndef LAMBDAINVOKE_CONTRACT_QUEUE_MODEL_H
#define LAMBDAINVOKE_CONTRACT_QUEUE_MODEL_H

#include <lambdainvoke/contract/queue_model_sequences.h>

#ifdef __cplusplus
extern "C" {
#endif

/* Returns 1 if the queue has forgotten the lane. */
static inline int li_cqm_forget_lane(li_cqm *m, uint32_t index)
{
    li_cqm_lane *lane = &m->lanes[index];
    uint32_t i;

    if (!lane->is_open || !strchr(lane->name, '@') || m->ops.forget_lane(m->queue.self, lane->number) != LI_OK)
        return 0;
    li_model_say(m->log, "forget_lane of %s", lane->label);
    lane->is_open = 0;
    for (i = 0; i < m->n_events; i++) {
        const li_cqm_event *e = &m->events[i];

        if (e->lane == index && (e->state == LI_CQM_WAITING || e->state == LI_CQM_LEASED))
            li_model_fail(m->log, "forget_lane succeeded for lane %s, which has event %" PRIu32, lane->label,
                          e->number);
    }
    return 1;
}

/* The idle lanes of tenants are forgotten before the flush, and opened again after it. They may swap their numbers. */
static inline void li_cqm_step_flush(li_cqm *m, const li_model_step *step)
{
    int may_forget = m->ops.forget_lane && !(m->ops.caps & LI_QUEUE_SHARED) && !li_model_has_outage(&m->outage);
    uint8_t is_forgotten[LI_CQM_LANES] = { 0 };
    uint32_t i;

    (void)step;
    for (i = 0; i < LI_CQM_LANES && may_forget; i++)
        is_forgotten[i] = (uint8_t)li_cqm_forget_lane(m, i);
    li_cqm_flush(m);
    for (i = LI_CQM_LANES; i > 0 && li_cqm_is_ok(m); i--)
        if (is_forgotten[i - 1] && !li_cqm_ask_lane(m, i - 1) && li_cqm_is_ok(m))
            li_model_fail(m->log, "lane refused the name %s, which it had accepted before", m->lanes[i - 1].label);
}

static inline void li_cqm_step_look(li_cqm *m, const li_model_step *step)
{
    (void)step;
    li_model_say(m->log, "call lanes, %sstats and next_due", m->ops.each ? "each, " : "");
    li_cqm_check_all(m);
}

static inline void li_cqm_run(li_cqm *m, const li_model_step *step)
{
    static void (*const run[])(li_cqm *, const li_model_step *) = {
        /* in the order of the kinds */
        li_cqm_step_put,   li_cqm_step_limit, li_cqm_step_take,   li_cqm_step_take_id, li_cqm_step_ack,
        li_cqm_step_delay, li_cqm_step_stale, li_cqm_step_extend, li_cqm_step_start,   li_cqm_step_resolve,
        li_cqm_step_wait,  li_cqm_step_flush, li_cqm_step_look,   li_cqm_step_crash
    };

    m->random = step->random;
    m->outage.has_failed = 0;
    if (li_cqm_is_ok(m))
        run[step->kind](m, step);
}

/* After a failed call, this waits as long as the engine would at most, and checks that nothing has changed. A put that
 * has failed after the end of the outage is repeated, so that a queue that never recovers is found. */
static inline void li_cqm_step(void *state, const li_model_step *step)
{
    static const li_model_step backoff = { LI_CQM_WAIT, 0, 8000, 1, 0, 0 };
    li_cqm *m = (li_cqm *)state;
    int may_repeat;

    if (step->kind != LI_CQM_PUT && step->kind != LI_CQM_CRASH)
        li_cqm_finish_calls(m);
    m->outage.options = step->options;
    may_repeat = step->kind == LI_CQM_PUT && !li_model_has_outage(&m->outage);
    li_cqm_run(m, step);
    while (m->outage.has_failed && li_cqm_is_ok(m)) {
        li_cqm_finish_calls(m);
        li_cqm_run(m, &backoff);
        li_cqm_step_look(m, NULL);
        if (may_repeat)
            li_cqm_run(m, step);
    }
    m->outage.options = 0;
}

/* Every sequence ends with a look at everything that is left. */
static inline void li_cqm_finish(li_cqm *m)
{
    static const li_model_step stale = { LI_CQM_STALE_TOKEN, 0, 6, 1, 0, 0 };
    uint32_t i;

    li_cqm_finish_calls(m);
    for (i = 0; i < LI_CQM_LANES && li_cqm_is_ok(m); i++)
        if (m->lanes[i].is_open)
            li_cqm_take_all(m, i, 1);
    li_cqm_run(m, &stale);
    if (li_cqm_is_ok(m))
        li_cqm_step_look(m, NULL);
    for (i = 0; i < m->n_events && li_cqm_is_ok(m); i++)
        if (m->events[i].state == LI_CQM_LEASED)
            li_cqm_check_held(m, &m->events[i]);
}

static inline void li_cqm_begin(void *state, const void *env, li_model_log *log)
{
    li_cqm *m = (li_cqm *)state;
    uint32_t i;

    m->env = (const li_contract_queue_env *)env;
    m->log = log;
    m->now_ms = UINT64_C(1700000000123);
    pthread_mutex_init(&m->lock, NULL);
    li_cqm_init_host(m);
    for (i = 0; i < LI_CQM_LANES; i++)
        li_cqm_name_lane(&m->lanes[i], i);
    if (!li_model_expect(log, "the environment's open", m->env->open(m->env->user, &m->queue), LI_OK))
        return;
    li_model_expect(log, "open", li_cqm_open(m), LI_OK);
    if (li_cqm_can_crash(m))
        li_model_allow_outages(&m->outage, log, m->env->user);
}

static inline void li_cqm_end(void *state)
{
    li_cqm *m = (li_cqm *)state;
    uint32_t i;

    if (li_cqm_is_ok(m))
        li_cqm_finish(m);
    li_cqm_unpin(m);
    if (m->is_open)
        m->ops.close(m->queue.self);
    if (m->queue.ops)
        m->env->close(m->env->user, &m->queue);
    for (i = 0; i < m->n_events; i++)
        free(m->events[i].bytes);
    pthread_mutex_destroy(&m->lock);
}

static inline void li_cq_rule_model(li_contract *c, const li_contract_queue_env *env)
{
    static const li_model model = {
        sizeof(li_cqm), li_cqm_generate, li_cqm_generate_short, li_cqm_begin, li_cqm_step, li_cqm_end, 13, 400
    };

    li_model_run(c, "queue", &model, env);
}

#ifdef __cplusplus
}
#endif
#endif
