/* results.c - reports the results of a consumer's tasks to the plan, settles their messages, and tells the log, the
 * counters and the figures about them. The mapping's turn calls it. */
#include <stdio.h>

#include "base/log.h"
#include "base/utf8.h"
#include "mapping/consumer/consumer.h"

enum { SAMPLES = 1024, REFUSED_MS = 1000, DELETED_AT_ONCE = 256, FINISH_MS = 1000, WHAT_SIZE = 300 };

/* What the results of one turn add up to. */
typedef struct tally {
    uint64_t now_ms;
    uint64_t duration_ns; /* of the calls in which a record has succeeded */
    size_t n_timed;       /* those calls */
    int has_success;      /* in the present call */
    size_t n_done, n_failed, n_snoozed, n_refused;
    const lii_partition *queue; /* of the messages that are to be deleted */
    size_t n_deleted;
    const li_item *deleted[DELETED_AT_ONCE];
} tally;

static const char *text_of(const char *error)
{
    return error ? error : li_strerror(LI_E_NOMEM);
}

static void report(const lii_consumer *c, lii_incident incident, const lii_task *task, const char *what,
                   const char *error)
{
    char text[LII_RECORD_NAME_SIZE];
    li_slice name = lii_task_name(c, task, text);

    lii_incident_report(c->poller->mapping, incident, 1, ": record %.*s of %s %s: %s", LII_TEXT(name),
                        lii_partition_of(task->plan.partition)->id, what, text_of(error));
}

static void delete_messages(tally *t)
{
    if (t->n_deleted > 0)
        lii_settle(t->queue, t->deleted, t->n_deleted, LI_SETTLE_DONE, 0);
    t->n_deleted = 0;
}

/* A local or custom stream has only its checkpoint, which the plan moves. */
static void acknowledge(lii_poller *p, lii_task *task, tally *t)
{
    lii_partition *partition = lii_partition_of(task->plan.partition);

    if (task->is_acknowledged)
        return;
    task->is_acknowledged = 1;
    partition->work_ms = t->now_ms;
    p->progress_ms = t->now_ms;
    if (p->options.is_queue) {
        if (t->queue != partition || t->n_deleted == DELETED_AT_ONCE)
            delete_messages(t);
        t->queue = partition;
        t->deleted[t->n_deleted++] = lii_task_item(&task->plan);
    }
    if (p->consumer->settings->ops.finish)
        p->consumer->settings->ops.finish(p->mapping->source.self, lii_task_item(&task->plan));
}

static void finish_task(lii_poller *p, lii_task *task, tally *t)
{
    acknowledge(p, task, t);
    p->consumer->splitting.since_ms = 0;
    lii_plan_task_finished(&p->plan, &task->plan, task->result.duration_ns);
}

/* The result of an overdue record names the queue that has taken it, because that may be NAME-dead. */
void lii_task_count_letter(lii_consumer *c, const lii_task *task)
{
    lii_poller *p = c->poller;
    char what[WHAT_SIZE] = "is a dead letter";

    if (task->plan.is_overdue && task->result.error)
        snprintf(what, sizeof what, "is a dead letter in the queue %s", task->result.error);
    report(c, LII_INCIDENT_DEAD_LETTER, task, what, task->error);
    lii_poller_count(p, "OnFailureDestinationDeliveredEventCount", 1);
    lii_explore_note_dead_letters(p->engine, 1);
    p->failures.n_given_up++;
}

/* Only a source with overdue records has a limit of deliveries after which it deletes a message. */
static const char *describe_refusal(const lii_consumer *c, const lii_task *task)
{
    if (!c->settings->ops.count_overdue)
        return "waits, because its dead letter was not taken";
    if (task->plan.is_overdue && task->plan.partition->lost_ms != UINT64_MAX)
        return "waits, because its dead letter was not taken, and the consumer takes no messages until it is. Fix the destination first, because restarts can make the broker delete the message";
    return "waits, because its dead letter was not taken. Fix the destination first, because restarts can make the broker delete the message";
}

void lii_task_keep_letter(lii_consumer *c, lii_task *task, const char *error, uint64_t now_ms)
{
    lii_poller *p = c->poller;

    report(c, LII_INCIDENT_WARNING, task, describe_refusal(c, task), error);
    lii_mapping_measure(p->mapping, "DestinationDeliveryFailures", 1);
    lii_plan_task_failed(&p->plan, &task->plan, LII_FAILURE_COUNTED, UINT64_MAX, now_ms);
}

static void take_dead_letter(lii_consumer *c, lii_task *task, tally *t)
{
    c->n_letters--;
    if (task->plan.is_overdue)
        c->is_move_refused = task->result.outcome != LII_TASK_DONE;
    if (task->result.outcome != LII_TASK_DONE) {
        lii_task_keep_letter(c, task, task->result.error, t->now_ms);
        return;
    }
    if (task->plan.is_overdue) /* the next process would use a delivery of the others, so a shutdown goes on waiting */
        c->letter_ms = t->now_ms;
    lii_task_count_letter(c, task);
    finish_task(c->poller, task, t);
}

static lii_plan_failure failure_of(const lii_consumer *c, uint64_t retry_after_ms)
{
    if (retry_after_ms == LII_RETRY_NEVER)
        return LII_FAILURE_FINAL;
    return lii_breaker_excuses(c) ? LII_FAILURE_EXCUSED : LII_FAILURE_COUNTED;
}

/* The error is not stored, so the next owner repeats a last attempt. Without a destination, it begins again.
 * Nor is a wait stored, so the next owner also repeats an attempt after which the handler has asked for one. */
static void remember_attempts(const lii_consumer *c, lii_task *task)
{
    int has_own_wait = task->result.retry_after_ms != LII_RETRY_BY_POLICY;

    if (task->plan.is_spent && !c->poller->options.has_dead_letters)
        task->past.attempts = 0;
    else if (!task->plan.is_spent && !lii_breaker_excuses(c))
        task->past.attempts = task->plan.attempts - (has_own_wait ? 1 : 0);
    lii_task_remember(c, task, LII_MARK_NONE);
}

static void report_stuck(const lii_consumer *c, const lii_task *task)
{
    const char *cause = task->result.retry_after_ms == LII_RETRY_NEVER ? "has failed with no_retry"
                                                                       : "has no attempts left";
    const char *other_option = "";
    char what[WHAT_SIZE];

    if (lii_has_own_dead_letters(&c->settings->ops))
        other_option = " or queue_dead_letters (LI_CONSUME_QUEUE_DEAD_LETTERS in C)";
    snprintf(what, sizeof what, "%s, and waits for a restart, because the consumer has no dead_letters%s", cause,
             other_option);
    report(c, LII_INCIDENT_WARNING, task, what, task->error);
}

static void take_failure(lii_consumer *c, lii_task *task, tally *t)
{
    lii_poller *p = c->poller;
    uint64_t wait_ms = task->result.retry_after_ms;
    int is_first = !task->plan.has_failed;

    t->n_failed++;
    lii_free(p->allocator, task->error);
    task->error = task->result.error;
    task->result.error = NULL;
    if (is_first)
        task->failed_ms = t->now_ms;
    lii_explore_note_failure(p->engine, p->mapping->name);
    lii_plan_task_failed(&p->plan, &task->plan, failure_of(c, wait_ms), wait_ms, t->now_ms);
    remember_attempts(c, task);
    if (wait_ms != LII_RETRY_NEVER && !t->has_success)
        lii_breaker_note_failure(c, task, text_of(task->error));
    if (lii_plan_task_is_stuck(&p->plan, &task->plan))
        report_stuck(c, task);
    else if (is_first && !task->plan.is_spent)
        report(c, LII_INCIDENT_RETRY, task, "has failed, and will be retried", task->error);
    else if (!task->plan.is_spent && lii_failure_logger(lii_mapping_logger(p->mapping)))
        report(c, LII_INCIDENT_REPEAT, task, "has failed again", task->error);
}

/* The fault may be the release's. So without a destination, the evidence is deleted, and the next start runs the record
 * as a suspect. */
void lii_task_condemn(lii_consumer *c, lii_task *task, uint64_t now_ms)
{
    static const char error[] = "the process has died twice while this record ran alone";
    lii_poller *p = c->poller;
    char text[LII_RECORD_NAME_SIZE];
    li_slice name = lii_task_name(c, task, text);
    const char *advice = "";

    if (!p->options.has_dead_letters) {
        advice = " until the next start, because the consumer has no dead_letters";
        task->past.crashes = 0;
        lii_task_remember(c, task, LII_MARK_NONE);
    }
    task->error = lii_copy_text(p->allocator, error, sizeof error - 1);
    task->failed_ms = now_ms;
    lii_plan_task_failed(&p->plan, &task->plan, LII_FAILURE_FINAL, UINT64_MAX, now_ms);
    lii_incident_count(p->mapping, LII_INCIDENT_WARNING, 1);
    lii_log(lii_mapping_logger(p->mapping), LI_LOG_WARN, "%s: mapping %s: record %.*s of %s will not run again%s: %s",
            p->mapping->name, p->mapping->info.uuid, LII_TEXT(name), lii_partition_of(task->plan.partition)->id, advice,
            error);
}

void lii_task_make_overdue(const lii_consumer *c, lii_task *task)
{
    char error[120];

    snprintf(error, sizeof error, "it has been delivered %d times, and its queue's delivery limit would soon delete it",
             task->past.interruptions + 1);
    task->error = lii_copy_text(c->poller->allocator, error, strlen(error));
    task->failed_ms = lii_engine_steady_ms(c->poller->engine);
    task->plan.is_overdue = 1;
}

static void take_snooze(lii_consumer *c, lii_task *task, tally *t)
{
    lii_partition *partition = lii_partition_of(task->plan.partition);
    uint64_t end_ms = t->now_ms + task->result.retry_after_ms;

    t->n_snoozed++;
    c->splitting.since_ms = 0;
    if (end_ms > partition->snoozed_ms)
        partition->snoozed_ms = end_ms;
    if (end_ms >= lii_task_held_until_ms(c, task))
        report(
            c, LII_INCIDENT_WARNING, task, "snoozes for longer than its broker may let a consumer hold it",
            "it would be delivered again early, which counts toward the queue's delivery limit; send a delayed job instead");
    lii_plan_task_snoozed(&c->poller->plan, &task->plan, task->result.retry_after_ms, t->now_ms);
}

static void show_error(lii_blockage *blockage, const char *prefix, const char *error)
{
    size_t at = strlen(prefix);

    memcpy(blockage->error, prefix, at);
    lii_utf8_shorten(error, strlen(error), blockage->error + at, sizeof blockage->error - at);
}

static void note_refusal(lii_consumer *c, const lii_task *first, tally *t)
{
    t->n_refused++;
    if (c->refusal.since_ms == 0)
        c->refusal.since_ms = t->now_ms;
    show_error(&c->refusal, "the function was not invoked: ", text_of(first->result.error));
}

/* The halves run as batches of their own, until a record fails alone. */
static void note_split(lii_consumer *c, lii_task *first, tally *t)
{
    uint32_t n = lii_call_size(&first->plan);

    t->n_failed += n;
    if (c->splitting.since_ms == 0)
        c->splitting.since_ms = t->now_ms;
    show_error(&c->splitting, "its batches fail: ", text_of(first->result.error));
    lii_explore_note_failure(c->poller->engine, c->poller->mapping->name);
    if (first->plan.batch_most == 0)
        lii_incident_report(c->poller->mapping, LII_INCIDENT_RETRY, 1,
                            ": a batch of %u records has failed, and will be retried in smaller ones: %s", (unsigned)n,
                            text_of(first->result.error));
    for (lii_plan_task *each = &first->plan; each; each = each->with)
        each->batch_most = (uint16_t)((n + 1) / 2);
    if (first->result.retry_after_ms != LII_RETRY_NEVER)
        lii_breaker_note_split(c, text_of(first->result.error));
}

/* A task behind an unfinished one of its key runs again, whatever its result was. */
static void take_result(lii_consumer *c, lii_task *task, tally *t)
{
    lii_task_outcome outcome = task->result.outcome;
    int has_run = outcome != LII_TASK_REFUSED && outcome != LII_TASK_PUT_OFF && outcome != LII_TASK_UNREACHED;

    lii_suspects_note_return(c, task, has_run && !task->plan.is_spent);
    if (!lii_plan_task_is_first(&task->plan))
        outcome = LII_TASK_UNREACHED;
    if (task->plan.is_spent) {
        take_dead_letter(c, task, t);
    } else if (outcome == LII_TASK_DONE) {
        t->n_done++;
        finish_task(c->poller, task, t);
    } else if (outcome == LII_TASK_FAILED) {
        take_failure(c, task, t);
    } else if (outcome == LII_TASK_SNOOZED) {
        take_snooze(c, task, t);
    } else if (outcome == LII_TASK_SPLIT && task->result.retry_after_ms < LII_RETRY_SNOOZE) {
        lii_plan_task_snoozed(&c->poller->plan, &task->plan, task->result.retry_after_ms, t->now_ms);
    } else {
        lii_plan_task_withdrawn(&c->poller->plan, &task->plan);
    }
    lii_free(c->poller->allocator, task->result.error);
    task->result.error = NULL;
}

static int has_success(lii_plan_task *call)
{
    for (lii_plan_task *t = call; t; t = t->with)
        if (lii_task_of(t)->result.outcome == LII_TASK_DONE && lii_plan_task_is_first(t))
            return !t->is_spent;
    return 0;
}

/* A record that has failed alone stays alone, so that it fails no further batch. A failed trial says nothing about it. */
static void take_call(lii_consumer *c, lii_task *first, tally *t)
{
    int has_failed_alone = first->result.outcome == LII_TASK_FAILED && !first->plan.with;

    t->has_success = has_success(&first->plan);
    if (t->has_success) {
        lii_breaker_note_success(c);
        t->n_timed++;
        t->duration_ns += first->result.duration_ns;
    } else if (first->result.outcome == LII_TASK_REFUSED) {
        note_refusal(c, first, t);
    } else if (first->result.outcome == LII_TASK_SPLIT) {
        note_split(c, first, t);
    } else if (has_failed_alone && lii_consumer_has_batches(c) && !c->breaker.is_open) {
        first->plan.batch_most = 1;
        first->is_isolated = 0;
    }
    for (lii_plan_task *each = &first->plan; each; each = each->with) {
        lii_task_of(each)->result.duration_ns = first->result.duration_ns;
        take_result(c, lii_task_of(each), t);
    }
}

/* The average is over roughly the last SAMPLES successes, and is never 0. */
static void update_average(lii_consumer *c, const tally *t)
{
    uint64_t n = c->n_samples + t->n_timed;

    if (t->n_timed == 0)
        return;
    c->average_ns = 1 + ((c->average_ns - 1) * c->n_samples + t->duration_ns) / n;
    c->n_samples = n < SAMPLES ? (uint32_t)n : SAMPLES;
}

static void count_invocations(lii_consumer *c, const tally *t)
{
    lii_poller *p = c->poller;
    li_mapping *m = p->mapping;
    size_t n = t->n_done + t->n_failed + t->n_snoozed;
    int is_working = t->n_done > 0 || t->n_failed == 0;

    if (n == 0)
        return;
    c->refusal.since_ms = 0;
    lii_figures_note_attempt(p, is_working, t->now_ms);
    pthread_mutex_lock(&m->registry->lock);
    m->info.invoked += n;
    m->info.failed += t->n_failed;
    if (!p->options.is_queue)
        m->info.deleted += t->n_done;
    m->locked.result = is_working ? "OK" : "PROBLEM: Function call failed";
    pthread_mutex_unlock(&m->registry->lock);
    lii_poller_count(p, "InvokedEventCount", n);
    lii_poller_count(p, "FailedInvokeEventCount", t->n_failed);
}

/* After a refusal, such as a throttle, no more records run for a while than the engine has just accepted. */
static void slow_down(lii_consumer *c, const tally *t)
{
    lii_consumer_withdraw(c);
    c->n_accepted = c->poller->plan.n_running - c->n_letters;
    if (t->n_done > 0)
        c->n_accepted++;
    c->refused_ms = t->now_ms + REFUSED_MS;
}

void lii_consumer_take_results(lii_poller *p, uint64_t now_ms)
{
    lii_consumer *c = p->consumer;
    lii_plan_task *task, *next;
    tally t;

    pthread_mutex_lock(&c->lock);
    task = c->locked.first_result;
    c->locked.first_result = NULL;
    c->locked.last_result = NULL;
    pthread_mutex_unlock(&c->lock);
    if (p->plan.bytes == 0) /* the failed batches have gone to another process */
        c->splitting.since_ms = 0;
    if (!task)
        return;
    t = (tally){ .now_ms = now_ms };
    for (; task; task = next) {
        next = task->next;
        take_call(c, lii_task_of(task), &t);
    }
    delete_messages(&t);
    update_average(c, &t);
    count_invocations(c, &t);
    if (t.n_refused > 0)
        slow_down(c, &t);
    c->result_ms = now_ms;
}

/* ---- batches that still run */

static void acknowledge_finished(lii_poller *p, uint64_t now_ms)
{
    tally t = { .now_ms = now_ms };

    for (lii_plan_partition *each = p->plan.first; each; each = each->next)
        for (lii_plan_task *task = each->n_busy > 0 ? each->tasks.first : NULL; task; task = task->later)
            if (atomic_load(&lii_task_of(task)->is_finished))
                acknowledge(p, lii_task_of(task), &t);
    delete_messages(&t);
}

/* The process may exit before a slow batch ends. As in steps/marks.c, this is due once a second and as a shutdown begins. */
uint64_t lii_consumer_acknowledge_early(lii_consumer *c, uint64_t now_ms)
{
    lii_poller *p = c->poller;
    int has_batches = lii_consumer_has_batches(c) && p->plan.n_running > 0;
    int begins_to_stop = p->is_stopping && !p->has_seen_stop;
    int is_due = c->finish_ms != 0 && c->finish_ms <= now_ms;

    p->has_seen_stop = p->is_stopping;
    if (!has_batches || !lii_engine_keeps_work(p->engine)) {
        c->finish_ms = 0;
        return UINT64_MAX;
    }
    if (is_due || begins_to_stop)
        acknowledge_finished(p, now_ms);
    if (!p->mapping->registry->is_real_time)
        return UINT64_MAX;
    if (is_due || c->finish_ms == 0)
        c->finish_ms = now_ms + FINISH_MS;
    return c->finish_ms;
}

/* ---- figures */

/* The oldest task that is stuck, or else the oldest that fails. */
static lii_plan_task *find_worst(const lii_plan *plan, const lii_plan_tasks *all)
{
    for (lii_plan_task *t = all->failing; t; t = t->later)
        if (lii_plan_task_is_stuck(plan, t))
            return t;
    return all->failing;
}

void lii_consumer_describe(lii_partition *partition, lii_held *held)
{
    lii_consumer *c = partition->poller->consumer;
    lii_blockage *blockage = &held->blockage;
    const lii_plan *plan = &c->poller->plan;
    lii_plan_task *worst = find_worst(plan, &partition->plan.tasks);
    const char *prefix = "";

    held->n = (int64_t)partition->plan.tasks.n;
    if (held->n > 0)
        held->arrival_ms = lii_task_item(partition->plan.tasks.first)->arrival_ms;
    if (worst) {
        blockage->since_ms = lii_task_of(worst)->failed_ms;
        if (c->splitting.since_ms != 0 && c->splitting.since_ms < blockage->since_ms)
            blockage->since_ms = c->splitting.since_ms;
        blockage->attempts = worst->attempts;
        if (lii_breaker_sees_outage(c))
            held->tried = lii_task_name(c, lii_task_of(worst), c->breaker.tried);
        blockage->is_stuck = lii_plan_task_is_stuck(plan, worst);
        if (blockage->is_stuck)
            prefix = worst->n_unsent > 0 ? "its dead letter is not taken: " : "it has no attempts left: ";
        show_error(blockage, prefix, text_of(lii_task_of(worst)->error));
    } else if (partition->plan.tasks.n > 0) {
        *blockage = c->splitting.since_ms != 0 ? c->splitting : c->refusal;
    }
    if (!blockage->is_stuck && lii_runners_overrun(c, partition)) {
        blockage->since_ms = lii_engine_steady_ms(c->poller->engine);
        blockage->is_overrun = 1;
        show_error(blockage, "", "the handler has timed out, and has not returned yet");
    }
}
