/* call.c - lends the tasks of a consumer's call to its invocation, and writes the result of each. runner.c calls it. */
#include "base/utf8.h"
#include "mapping/consumer/consumer.h"

static void set_outcome(const lii_consumer *c, lii_task *task, lii_task_outcome outcome, const char *error)
{
    char text[LII_TASK_ERROR_MOST + 1];
    size_t len;

    task->result.outcome = outcome;
    lii_free(c->poller->allocator, task->result.error);
    task->result.error = NULL;
    if (!error)
        return;
    len = lii_utf8_shorten(error, strlen(error), text, sizeof text);
    task->result.error = lii_copy_text(c->poller->allocator, text, len);
}

void lii_task_set_result(const lii_consumer *c, lii_task *first, lii_task_outcome outcome, const char *error)
{
    for (lii_plan_task *t = &first->plan; t; t = t->with) {
        lii_task *task = lii_task_of(t);

        if (atomic_load(&task->is_finished))
            continue;
        set_outcome(c, task, outcome, error);
        task->result.retry_after_ms = first->result.retry_after_ms;
        error = NULL;
    }
}

/* ---- timeouts */

void lii_call_report_timeout(const lii_task_call *call)
{
    char text[LII_RECORD_NAME_SIZE];
    li_slice name = lii_task_name(call->consumer, call->tasks[0], text);

    lii_incident_report(call->consumer->poller->mapping, LII_INCIDENT_WARNING, 1,
                        ": record %.*s of %s has timed out, and it and its %s wait until the handler returns",
                        LII_TEXT(name), call->loan.partition->id, call->loan.n > 1 ? "batch" : "key");
}

static void report_overdue(lii_loan *loan)
{
    lii_task_call *call = (lii_task_call *)(void *)loan;

    atomic_store(&call->is_late, 1);
    lii_call_report_timeout(call);
}

/* ---- the loan of a batch */

static li_status read_tasks(lii_records_loan *loan, lii_records *records)
{
    const lii_task_call *call = (lii_task_call *)(void *)loan;

    records->order = LII_ORDER_CHAIN;
    records->report = LII_REPORT_LOAN;
    for (size_t i = 0; i < call->loan.n; i++) {
        const lii_plan_task *t = &call->tasks[i]->plan;
        li_status status = lii_item_copy(lii_partition_of(t->partition), call->items[i], t->attempts + 1, records);

        if (status != LI_OK)
            return status;
        records->all[i]->chain = t->chain;
    }
    return LI_OK;
}

/* A record keeps its first error, and its last wish. A finished one may have been acknowledged, so it cannot fail. */
static void fail_task(lii_records_loan *loan, size_t index, const char *error)
{
    const lii_task_call *call = (lii_task_call *)(void *)loan;
    lii_task *task = call->tasks[index];
    uint64_t wish_ms = loan->base.retry_after_ms;

    if (error)
        loan->base.retry_after_ms = LII_RETRY_BY_POLICY;
    if (call->is_repeated || atomic_load(&task->is_finished))
        return;
    if (task->result.outcome == LII_TASK_DONE)
        set_outcome(call->consumer, task, error ? LII_TASK_FAILED : LII_TASK_UNREACHED, error);
    if (!error || wish_ms == LII_RETRY_BY_POLICY)
        return;
    task->result.outcome = wish_ms == LII_RETRY_SNOOZE ? LII_TASK_SNOOZED : LII_TASK_FAILED;
    task->result.retry_after_ms = wish_ms == LII_RETRY_SNOOZE ? loan->base.snooze_ms : wish_ms;
}

/* The next record has a timeout of its own. */
static void finish_task(lii_records_loan *loan, size_t index)
{
    lii_task_call *call = (lii_task_call *)(void *)loan;

    atomic_store(&call->is_late, 0);
    if (!call->is_repeated)
        atomic_store(&call->tasks[index]->is_finished, 1);
}

/* Each record of li_batch_each has the whole timeout. If the call blocks the mapping's turn, the messages are hidden for
 * only one timeout and a margin, so the call must end soon. */
static uint64_t latest_start_ms(const lii_consumer *c)
{
    enum { MARGIN_MS = 10000 }; /* less than hold.c leaves at any time */
    uint64_t timeout_ms = c->settings->options.timeout_ms;

    if (!lii_hold_can_block(c->poller))
        return UINT64_MAX;
    return lii_engine_steady_ms(c->poller->engine) + (timeout_ms < MARGIN_MS ? timeout_ms : MARGIN_MS);
}

/* The failure of a single record is that of its invocation, so it needs only the ordinary loan. */
void lii_call_lend(lii_task_call *call, lii_task *first)
{
    size_t n = 0;

    lii_lend(&call->loan, lii_partition_of(first->plan.partition), first->plan.attempts + 1, 0);
    for (lii_plan_task *t = &first->plan; t; t = t->with, n++) {
        lii_task *task = lii_task_of(t);

        task->result.outcome = LII_TASK_DONE;
        task->result.retry_after_ms = LII_RETRY_BY_POLICY;
        call->tasks[n] = task;
        call->items[n] = lii_task_item(t);
    }
    call->loan.items = call->items;
    call->loan.n = n;
    call->loan.records.base.report_overdue = report_overdue;
    if (n == 1)
        return;
    call->loan.records.read = read_tasks;
    call->loan.records.fail = fail_task;
    call->loan.records.finish = finish_task;
    call->loan.records.start_by_ms = latest_start_ms(call->consumer);
}

/* ---- the result of the whole call, which replaces those of unfinished records unless it is a success */

/* li_batch_each skips the records behind a failed one. They must run again, even if that one counts as finished. */
static void note_skipped(const lii_task_call *call)
{
    int has_finished = 0;

    for (size_t i = 0; i < call->loan.n; i++) {
        lii_task *task = call->tasks[i];

        if (atomic_load(&task->is_finished))
            has_finished = 1;
        else if (has_finished && task->result.outcome == LII_TASK_DONE)
            task->result.outcome = LII_TASK_UNREACHED;
    }
}

static void fail_call(const lii_task_call *call, const char *error)
{
    uint64_t wish_ms = call->loan.records.base.retry_after_ms;

    call->tasks[0]->result.retry_after_ms = wish_ms == LII_RETRY_SNOOZE ? LII_RETRY_BY_POLICY : wish_ms;
    lii_task_set_result(call->consumer, call->tasks[0], call->loan.n > 1 ? LII_TASK_SPLIT : LII_TASK_FAILED, error);
}

/* A recursive loop would be refused again, so that is a failure. A timeout undoes a snooze. */
void lii_call_note_result(const lii_task_call *call, li_status status, const li_invoke_result *result)
{
    const lii_records_loan *loan = &call->loan.records;
    lii_task *first = call->tasks[0];
    char error[LII_TASK_ERROR_MOST + 1];

    note_skipped(call);
    if (status == LI_OK) {
        first->result.duration_ns = result->duration_ns;
        status = call->loan.status;
    }
    if (status == LI_E_RECURSION) {
        fail_call(call, li_strerror(status));
    } else if (status != LI_OK) {
        lii_task_set_result(call->consumer, first, LII_TASK_REFUSED, li_strerror(status));
    } else if (loan->base.retry_after_ms == LII_RETRY_SNOOZE && !loan->base.has_timed_out) {
        first->result.retry_after_ms = loan->base.snooze_ms;
        lii_task_set_result(call->consumer, first, LII_TASK_SNOOZED, NULL);
    } else if (result->function_error != LI_FUNCTION_ERROR_NONE) {
        lii_error_message(lii_piece(result->payload, result->payload_len), error, sizeof error);
        fail_call(call, error);
    } else if (loan->has_unreported) {
        fail_call(call, loan->error);
    } else if (lii_count_item_failures(lii_piece(result->payload, result->payload_len)) > 0) {
        fail_call(call, "the handler has responded with batchItemFailures; in a consumer, call li_batch_fail instead");
    } else if (loan->base.retry_after_ms != LII_RETRY_BY_POLICY) {
        fail_call(call, "the handler has called no_retry or retry_after without li_batch_fail after it");
    }
}
