/* breaker.c - a consumer's circuit breaker, which opens when many different records fail in a row. results.c tells it
 * each result, and mode.c lets it limit the plan.
 *
 * A long series of bad records looks like an outage. Most trials therefore take a new record, so that a good one is reached.
 *
 * Failed batches open it too, so that their splitting backs off. One bad record fails many of them, so it counts as an
 * outage only after enough different records have failed.
 *
 * It only slows the calls, unless LI_CONSUME_CIRCUIT_BREAKER also lets it excuse attempts. Otherwise a few bad records
 * that never use up their attempts could stop the consumer. */
#include "mapping/consumer/consumer.h"

enum { FAILED_MOST = 20, TRIAL_MS = 100, TRIALS_FOR_A_RETRY = 5, MESSAGES_HELD_MOST = 500, FIFO_GROUP_HELD_MOST = 10 };

int lii_breaker_sees_outage(const lii_consumer *c)
{
    return c->breaker.n_failed == FAILED_MOST;
}

int lii_breaker_excuses(const lii_consumer *c)
{
    return (c->settings->options.flags & LI_CONSUME_CIRCUIT_BREAKER) && lii_breaker_sees_outage(c);
}

/* Each restart during an outage would otherwise cost the same records one of their stored attempts. */
static void refund_attempts(const lii_consumer *c)
{
    for (const lii_plan_partition *each = c->poller->plan.first; each; each = each->next) {
        for (lii_plan_task *t = each->tasks.failing; t; t = t->later) {
            lii_task *task = lii_task_of(t);

            if (task->streak != c->breaker.streak)
                continue;
            task->past.attempts = 0;
            lii_task_remember(c, task, task->mark);
        }
    }
}

static void begin_trials(lii_consumer *c)
{
    if (c->breaker.is_open)
        return;
    c->breaker.is_open = 1;
    c->breaker.trial_ms = 0;
    c->breaker.n_trials = 0;
    lii_consumer_withdraw(c);
}

static void trip(lii_consumer *c, const char *error)
{
    begin_trials(c);
    if (lii_breaker_excuses(c) && c->n_samples == 0) /* no record has succeeded in this process */
        refund_attempts(c);
    lii_incident_report(
        c->poller->mapping, LII_INCIDENT_BREAKER, 1,
        ": %d records have failed in a row, so the circuit breaker is open: until one succeeds, at most ten run each second. The last error: %s",
        FAILED_MOST, error);
}

static void slow_splitting(lii_consumer *c, const char *error)
{
    const lii_breaker *b = &c->breaker;

    if (b->is_open || b->n_split == 0 || b->n_split + b->n_failed < FAILED_MOST)
        return;
    begin_trials(c);
    lii_incident_report(
        c->poller->mapping, LII_INCIDENT_BREAKER, 1,
        ": %d calls have failed in a row, so until one succeeds, at most ten single records run each second. The last error: %s",
        FAILED_MOST, error);
}

void lii_breaker_note_failure(lii_consumer *c, lii_task *task, const char *error)
{
    lii_breaker *b = &c->breaker;

    if (b->n_failed == 0)
        b->streak++;
    if (task->streak == b->streak || b->n_failed == FAILED_MOST)
        return;
    task->streak = b->streak;
    b->n_failed++;
    if (b->n_failed == FAILED_MOST)
        trip(c, error);
    slow_splitting(c, error);
}

void lii_breaker_note_split(lii_consumer *c, const char *error)
{
    c->breaker.n_split++;
    slow_splitting(c, error);
}

void lii_breaker_note_success(lii_consumer *c)
{
    if (c->breaker.is_open)
        lii_incident_report(c->poller->mapping, LII_INCIDENT_BREAKER, 1, ": a record has succeeded, so %s",
                            lii_breaker_sees_outage(c) ? "the circuit breaker is closed" : "batches resume");
    c->breaker.is_open = 0;
    c->breaker.n_split = 0;
    c->breaker.n_failed = 0;
}

/* A process that fails leaves the rest of a queue to the others. Messages that snooze or have no attempts left do not
 * count, nor do those behind them in a FIFO group. No trial can run them, so they would keep the breaker open. */
static size_t limit_of_messages(const lii_consumer *c)
{
    const lii_plan *plan = &c->poller->plan;
    size_t n_waiting = 0;

    if (!c->breaker.is_open || !plan->options.is_queue)
        return SIZE_MAX;
    for (const lii_plan_partition *each = plan->first; each; each = each->next) {
        size_t n_snoozing = each->tasks.n_retried - each->tasks.n_failing;

        n_waiting += n_snoozing + each->tasks.n_spent;
    }
    if (plan->options.is_fifo)
        n_waiting *= FIFO_GROUP_HELD_MOST;
    return MESSAGES_HELD_MOST + n_waiting;
}

static uint64_t make_trial(lii_consumer *c, uint64_t now_ms)
{
    lii_poller *p = c->poller;
    lii_breaker *b = &c->breaker;
    uint64_t due_ms = UINT64_MAX;

    p->plan.n_calls = 1;
    if ((b->n_trials + 1) % TRIALS_FOR_A_RETRY != 0)
        due_ms = lii_poller_carry_out(p, now_ms);
    if (p->plan.n_calls > 0) {
        p->plan.trial = LII_TRIAL_RETRY;
        due_ms = lii_poller_carry_out(p, now_ms);
    }
    if (p->plan.n_calls == 0) {
        b->n_trials++;
        b->trial_ms = now_ms + TRIAL_MS;
    }
    return due_ms;
}

uint64_t lii_breaker_carry_out(lii_consumer *c, uint64_t now_ms)
{
    lii_poller *p = c->poller;

    p->plan.held_most = limit_of_messages(c);
    if (c->settings->ops.limit)
        c->settings->ops.limit(lii_consumer_source(c), p->plan.held_most, p->options.ahead_bytes);
    p->plan.trial = c->breaker.is_open ? LII_TRIAL_NEW : LII_TRIAL_NONE;
    if (!c->breaker.is_open)
        return lii_poller_carry_out(p, now_ms);
    if (p->plan.n_calls > 0 && now_ms >= c->breaker.trial_ms && lii_consumer_count_unstarted(c) == 0)
        return make_trial(c, now_ms);
    p->plan.n_calls = 0;
    return lii_poller_carry_out(p, now_ms);
}
