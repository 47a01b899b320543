/* invoke.c - a batch is invoked, or reported when it was given up; what came of it is told to the plan by the next turn. */
#include "mapping/poller.h"

#include <stdio.h>

#include "base/log.h"
#include "json/scan.h"
#include "json/write.h"

enum { TRIES_MOST = 3, BACKOFF_MS = 1000 };

void lii_batch_post(lii_batch *batch)
{
    lii_poller *p = batch->partition->poller;
    li_mapping *m = p->mapping;
    li_status status;

    pthread_mutex_lock(&m->registry->lock);
    batch->next = NULL;
    *p->posted.last = batch;
    p->posted.last = &batch->next;
    status = lii_mapping_wake_locked(m);
    pthread_mutex_unlock(&m->registry->lock);
    if (status != LI_OK)
        lii_mapping_wake(m);           /* without memory it polls here */
}

lii_partition *lii_batch_joined(const lii_batch *batch, const lii_partition *partition)
{
    return (lii_partition *)(void *)partition->plan.slots[batch->slot].joined;
}

/* ---- an invocation */

/* Another try of the same event would be refused in the same way: it counts as one that failed (ESM-52, 171). */
static int is_final(li_status status)
{
    return status == LI_E_TOO_LARGE || status == LI_E_JSON || status == LI_E_DEPTH || status == LI_E_RECURSION;
}

static const char call_failed[] = "PROBLEM: Function call failed";

/* Nobody else hears of it. Once, until a batch succeeds. */
static void note_failure(const lii_batch *batch, const li_invoke_result *result)
{
    const li_mapping *m = batch->partition->poller->mapping;
    int is_known;

    pthread_mutex_lock(&m->registry->lock);
    is_known = m->locked.result == call_failed;
    pthread_mutex_unlock(&m->registry->lock);
    if (!is_known)
        lii_log(lii_engine_logger(m->engine), LI_LOG_WARN, "%s: a batch of mapping %s failed: %.*s", m->name, m->info.uuid,
                (int)(result->payload_len < 300 ? result->payload_len : 300), result->payload ? result->payload : "");
}

int lii_batch_is_undeliverable(const lii_batch *batch)
{
    return batch->is_too_large && batch->n == 1 && (batch->partition->poller->mapping->ops.traits->features & LI_TRAIT_DROPS) != 0;
}

/* A record whose event nobody can be given. */
static void drop(lii_batch *batch)
{
    const li_mapping *m = batch->partition->poller->mapping;
    li_slice checkpoint = batch->items[0]->sequence.len > 0 ? batch->items[0]->sequence : batch->items[0]->identifier;

    batch->n_done = batch->n_all_done = 1;
    lii_log(lii_engine_logger(m->engine), LI_LOG_WARN, "%s: mapping %s drops record %.*s of %s, which is too large for an event", m->name, m->info.uuid,
            LII_TEXT(checkpoint), batch->partition->id);
}

static void answered(void *user, li_status status, const li_invoke_result *result, const li_error *err)
{
    lii_batch *batch = user;
    const li_mapping *m = batch->partition->poller->mapping;

    (void)err;
    batch->n_done = batch->n_all_done = 0;
    batch->function_error = LI_FUNCTION_ERROR_NONE;
    batch->status_code = 0;
    batch->is_refused = status != LI_OK && !is_final(status);
    batch->is_too_large = status == LI_E_TOO_LARGE;
    if (status == LI_OK) {
        batch->function_error = result->function_error;
        batch->status_code = result->status_code;
        memcpy(batch->version, result->executed_version, sizeof batch->version);
        lii_response_read(batch, result);
        if (batch->n_all_done == 0 && batch->n > 0)
            note_failure(batch, result);
    }
    if (lii_batch_is_undeliverable(batch) && !batch->partition->poller->on_failure)
        drop(batch);
    lii_engine_journal(m->engine, LI_STEP_BATCH, &batch->id, m->name, batch->attempts,
                       status != LI_OK ? li_status_name(status) : batch->n_all_done >= batch->n ? "done" : "failed");
    lii_batch_post(batch);
}

/* The batch goes on with the trace of its first record that has one (INV-261). */
static li_slice trace_of(const lii_batch *batch)
{
    size_t i;

    for (i = 0; i < batch->n; i++)
        if (batch->items[i]->trace.len > 0)
            return batch->items[i]->trace;
    return lii_slice(NULL, 0);
}

static void invoke(lii_batch *batch)
{
    const li_mapping *m = batch->partition->poller->mapping;
    li_invoke_options options = LI_INVOKE_OPTIONS_INIT;

    options.flags = LI_INVOKE_TRUSTED | LI_INVOKE_WITH_ID;
    options.request_id = batch->id;
    options.trace = trace_of(batch);
    if (lii_invoke_give(m->engine, m->info.function, &batch->text, &options, answered, batch) != LI_OK)
        answered(batch, LI_E_NOMEM, NULL, NULL);
}

/* ---- both */

static li_status write_text(void *self, const char *data, size_t len)
{
    return lii_buf_add(self, data, len);
}

static void batch_timer(lii_timer *timer)
{
    lii_batch *batch = timer->user;

    if (batch->is_report)
        lii_failure_records_send(batch);
    else
        invoke(batch);
}

static void start(lii_batch *batch, uint64_t due_ns)
{
    batch->timer.run = batch_timer;
    batch->timer.user = batch;
    if (lii_timer_set(batch->partition->poller->engine, &batch->timer, due_ns) != LI_OK)
        batch_timer(&batch->timer);
}

static li_status take_items(lii_batch *batch, size_t n, size_t *bytes)
{
    const lii_partition *partition;
    const lii_plan_record *r;
    size_t i = 0, end = 0;

    batch->items = lii_alloc(batch->partition->poller->allocator, n * (sizeof(const li_item *) + 1) + 1);
    if (batch->partition->poller->registry.len > 0)
        batch->decoded = lii_calloc(batch->partition->poller->allocator, n + 1, sizeof(const lii_decoded *));
    if (!batch->items || (batch->partition->poller->registry.len > 0 && !batch->decoded))
        return LI_E_NOMEM;
    for (partition = batch->first; partition; partition = lii_batch_joined(batch, partition)) {
        end += partition->plan.slots[batch->slot].n_joined;
        for (r = partition->plan.slots[batch->slot].first; i < end; i++, r = r->behind) {
            batch->items[i] = ((const lii_polled_record *)(const void *)r)->item;
            if (batch->decoded)
                batch->decoded[i] = ((const lii_polled_record *)(const void *)r)->decoded;
            *bytes += r->size;
        }
    }
    batch->n = n;
    return LI_OK;
}

/* Whichever of its lanes begins the batch again, or reports it, knows of it. */
static void share(const lii_batch *batch)
{
    lii_partition *partition;

    for (partition = batch->first; partition; partition = lii_batch_joined(batch, partition)) {
        lii_batch *other = &partition->batches[batch->slot];

        if (other == batch)
            continue;
        other->id = batch->id;
        other->function_error = batch->function_error;
        other->status_code = batch->status_code;
        memcpy(other->version, batch->version, sizeof other->version);
    }
}

/* While more waits behind it, and after a full batch when there is more to fetch, the next event is written where this one was. */
static void let_go(lii_batch *batch)
{
    const lii_plan_slot *slot = &batch->partition->plan.slots[batch->slot];
    int has_more = slot->n > slot->n_joined || (batch->n >= batch->partition->poller->options.batch_size && batch->partition->plan.ready_ms == 0);
    int is_kept = batch->text.status == LI_OK && has_more;

    lii_failure_records_detach(batch);
    lii_free(batch->partition->poller->allocator, batch->items);
    lii_free(batch->partition->poller->allocator, batch->failure_records);
    lii_free(batch->partition->poller->allocator, batch->decoded);
    batch->items = NULL;
    batch->decoded = NULL;
    batch->failure_records = NULL;
    batch->text.len = 0;
    if (!is_kept)
        lii_buf_fini(&batch->text);
    lii_buf_fini(&batch->state);
    if (!is_kept)
        lii_buf_init(&batch->text, batch->partition->poller->allocator);  /* an error of theirs ends with them */
    lii_buf_init(&batch->state, batch->partition->poller->allocator);
    if (batch->target)
        lii_destination_release(batch->partition->poller->engine, batch->target);
    batch->target = NULL;
}

void lii_batch_drop(lii_batch *batch)
{
    lii_timer_cancel(batch->partition->poller->engine, &batch->timer);
    let_go(batch);
    lii_buf_fini(&batch->text);
}

static void count_in_flight(li_mapping *m, int more)
{
    pthread_mutex_lock(&m->registry->lock);
    m->locked.in_flight += (uint32_t)more;
    pthread_mutex_unlock(&m->registry->lock);
}

static void reported(const lii_batch *batch, uint64_t now_ms)
{
    lii_partition *partition, *next;

    for (partition = batch->first; partition; partition = next) {
        next = lii_batch_joined(batch, partition);
        lii_plan_discarded(&partition->poller->plan, &partition->plan, batch->slot, now_ms);
    }
}

static void refused(const lii_batch *batch, uint64_t now_ms)
{
    lii_partition *partition, *next;

    for (partition = batch->first; partition; partition = next) {
        next = lii_batch_joined(batch, partition);
        lii_plan_refused(&partition->poller->plan, &partition->plan, batch->slot, now_ms);
    }
}

/* What is given up leaves the lane only when its record has arrived, or cannot (ESM-205); with nowhere to go at once (ESM-206). */
static void end_report(lii_batch *batch, int is_delivered, uint64_t now_ms)
{
    lii_poller *p = batch->partition->poller;
    const li_mapping *m = p->mapping;
    size_t i, n = is_delivered ? batch->n : 0;

    for (i = 0; !is_delivered && batch->failure_records && i < batch->n_failure_records; i++)
        n += (size_t)batch->failure_records[i].is_sent;
    if (n > 0 || is_delivered)
        lii_poller_count(p, "OnFailureDestinationDeliveredEventCount", n);
    if (!is_delivered)
        lii_poller_count(p, "DroppedEventCount", batch->n - n);
    if (!is_delivered && p->on_failure) {
        lii_engine_measure(m->engine, "DestinationDeliveryFailures", m->info.function, m->info.uuid, 1);
        lii_log(lii_engine_logger(m->engine), LI_LOG_WARN, "%s: mapping %s gave up %zu records, and %s does not take the record of that: %s", m->name,
                m->info.uuid, batch->n - n, p->on_failure, li_strerror(batch->status));
    }
    if (batch->n == 0)                   /* the last call of a tumbling window */
        lii_buf_clear(&batch->partition->state);
    batch->is_too_large = 0;
    let_go(batch);
    reported(batch, now_ms);
}

void lii_batch_begin(lii_partition *partition, const lii_action *action, uint64_t now_ms)
{
    lii_batch *batch = &partition->batches[action->slot];
    lii_poller *p = partition->poller;
    li_mapping *m = p->mapping;
    li_writer writer = { write_text, &batch->text };
    size_t bytes = p->options.envelope;
    li_status status;

    batch->first = (lii_partition *)(void *)action->first;
    status = take_items(batch, action->n, &bytes);
    batch->is_report = action->kind == LII_ACTION_DISCARD;
    batch->attempts = action->attempts;
    batch->reason = action->reason;
    batch->last_call = action->n == 0 ? partition->plan.slots[action->slot].last_call : LII_LAST_NONE;
    batch->tries = 0;
    if (action->attempts <= (batch->is_report ? 0 : 1))
        lii_engine_new_id(p->engine, &batch->id);
    if (batch->is_report && p->options.is_queue) {           /* their lease is over: they are the source's again */
        let_go(batch);
        reported(batch, now_ms);
        return;
    }
    if (batch->is_report && !p->on_failure) {
        batch->n = action->n;
        end_report(batch, 0, now_ms);
        return;
    }
    if (status == LI_OK && !batch->is_report)
        status = lii_buf_reserve(&batch->text, bytes);
    if (status == LI_OK)
        status = batch->is_report ? lii_failure_records_write(batch) : m->ops.encode(m->source.self, batch->items, batch->n, &writer);
    if (status == LI_OK && !batch->is_report && batch->decoded)
        status = lii_schema_write(p, batch->decoded, batch->n, &batch->text);
    if (status == LI_OK && !batch->is_report && p->options.tumbling_ms)
        status = lii_window_write(batch, &batch->text);
    if (status == LI_OK) {
        if (p->options.is_queue)
            lii_batch_extend(batch, now_ms);
        count_in_flight(m, 1);
        start(batch, lii_engine_now_ns(p->engine));
        return;
    }
    let_go(batch);
    refused(batch, now_ms);
}

static void note_refusal(li_mapping *m)
{
    pthread_mutex_lock(&m->registry->lock);
    m->locked.result = call_failed;
    pthread_mutex_unlock(&m->registry->lock);
}

static void count_answer(const lii_batch *batch, uint64_t now_ms)
{
    li_mapping *m = batch->partition->poller->mapping;
    uint64_t oldest_ms = UINT64_MAX;
    const lii_partition *partition;
    size_t at = 0;
    size_t done = batch->n_all_done < batch->n ? batch->n_all_done : batch->n;

    pthread_mutex_lock(&m->registry->lock);
    m->info.invoked++;
    m->info.failed += done == 0 && batch->n_all_done == 0;
    m->locked.result = batch->n_all_done > 0 ? "OK" : call_failed;
    m->info.deleted += done;
    pthread_mutex_unlock(&m->registry->lock);
    lii_poller_count(m->poller, "InvokedEventCount", batch->n);
    lii_poller_count(m->poller, "FailedInvokeEventCount", batch->n - done);
    for (partition = batch->first; partition && !batch->partition->poller->options.is_queue; partition = lii_batch_joined(batch, partition)) {
        done = partition->batches[batch->slot].n_done;
        if (done > 0 && at < batch->n && batch->items[at + done - 1]->arrival_ms < oldest_ms)
            oldest_ms = batch->items[at + done - 1]->arrival_ms;
        at += partition->plan.slots[batch->slot].n_joined;
    }
    if (oldest_ms < now_ms)
        lii_engine_measure(m->engine, "IteratorAge", m->info.function, m->info.uuid, now_ms - oldest_ms);
}

static void answer(const lii_batch *batch, uint64_t now_ms)
{
    int is_error = batch->function_error != LI_FUNCTION_ERROR_NONE;
    lii_partition *partition, *next;

    for (partition = batch->first; partition; partition = next) {
        next = lii_batch_joined(batch, partition);
        lii_plan_answered(&partition->poller->plan, &partition->plan, batch->slot, partition->batches[batch->slot].n_done, is_error, now_ms);
    }
}

void lii_batch_end(lii_batch *batch, uint64_t now_ms)
{
    lii_poller *p = batch->partition->poller;

    if (batch->is_report && batch->status != LI_OK && ++batch->tries < TRIES_MOST) {
        start(batch, lii_engine_ns_of_ms(p->engine, now_ms + batch->tries * BACKOFF_MS));
        return;
    }
    count_in_flight(p->mapping, -1);
    if (batch->is_report) {
        end_report(batch, batch->status == LI_OK, now_ms);
        return;
    }
    if (batch->is_refused)
        note_refusal(p->mapping);
    else
        count_answer(batch, now_ms);
    if (!batch->is_refused && batch->n_done > 0 && p->options.tumbling_ms)
        lii_window_answered(batch);
    if (!batch->is_refused && p->options.is_queue)
        lii_batch_settle(batch);
    if (lii_batch_is_undeliverable(batch) && batch->n_done == 0)       /* it is given up by itself */
        batch->first->plan.slots[batch->slot].first->until_ms = 0;
    let_go(batch);
    share(batch);
    if (batch->is_refused)
        refused(batch, now_ms);
    else
        answer(batch, now_ms);
}
