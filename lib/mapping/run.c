/* run.c - a batch is invoked, or reported when it was given up; what came of it is told to the plan by the next turn. */
#include "mapping/poller.h"

#include <stdio.h>

#include "base/log.h"
#include "json/scan.h"
#include "json/write.h"

enum { TRIES_MOST = 3, BACKOFF_MS = 1000 };

void lii_run_post(lii_run *run)
{
    lii_poller *p = run->lane->poller;
    li_mapping *m = p->mapping;
    li_status status;

    pthread_mutex_lock(&m->registry->lock);
    run->next = NULL;
    *p->posted.last = run;
    p->posted.last = &run->next;
    status = lii_mapping_wake_locked(m);
    pthread_mutex_unlock(&m->registry->lock);
    if (status != LI_OK)
        lii_mapping_wake(m);           /* without memory it polls here */
}

lii_polled_lane *lii_run_joined(const lii_run *run, const lii_polled_lane *lane)
{
    return (lii_polled_lane *)(void *)lane->plan.ways[run->way].joined;
}

/* ---- an invocation */

/* Another try of the same event would be refused in the same way: it counts as one that failed (ESM-52, 171). */
static int is_final(li_status status)
{
    return status == LI_E_TOO_LARGE || status == LI_E_JSON || status == LI_E_DEPTH || status == LI_E_RECURSION;
}

static const char call_failed[] = "PROBLEM: Function call failed";

/* Nobody else hears of it. Once, until a batch succeeds. */
static void note_failure(const lii_run *run, const li_invoke_result *result)
{
    const li_mapping *m = run->lane->poller->mapping;
    int is_known;

    pthread_mutex_lock(&m->registry->lock);
    is_known = m->locked.result == call_failed;
    pthread_mutex_unlock(&m->registry->lock);
    if (!is_known)
        lii_log(lii_engine_logger(m->engine), LI_LOG_WARN, "%s: a batch of mapping %s failed: %.*s", m->name, m->info.uuid,
                (int)(result->payload_len < 300 ? result->payload_len : 300), result->payload ? result->payload : "");
}

int lii_run_is_spoiled(const lii_run *run)
{
    return run->is_too_large && run->n == 1 && (run->lane->poller->mapping->ops.traits->features & LI_TRAIT_DROPS) != 0;
}

/* A record whose event nobody can be given. */
static void drop(lii_run *run)
{
    const li_mapping *m = run->lane->poller->mapping;
    li_slice place = run->items[0]->sequence.len > 0 ? run->items[0]->sequence : run->items[0]->identifier;

    run->n_done = run->n_all_done = 1;
    lii_log(lii_engine_logger(m->engine), LI_LOG_WARN, "%s: mapping %s drops record %.*s of %s, which is too large for an event", m->name, m->info.uuid,
            LII_TEXT(place), run->lane->id);
}

static void answered(void *user, li_status status, const li_invoke_result *result, const li_error *err)
{
    lii_run *run = user;
    const li_mapping *m = run->lane->poller->mapping;

    (void)err;
    run->n_done = run->n_all_done = 0;
    run->function_error = LI_FUNCTION_ERROR_NONE;
    run->status_code = 0;
    run->is_refused = status != LI_OK && !is_final(status);
    run->is_too_large = status == LI_E_TOO_LARGE;
    if (status == LI_OK) {
        run->function_error = result->function_error;
        run->status_code = result->status_code;
        memcpy(run->version, result->executed_version, sizeof run->version);
        lii_answer_read(run, result);
        if (run->n_all_done == 0 && run->n > 0)
            note_failure(run, result);
    }
    if (lii_run_is_spoiled(run) && !run->lane->poller->on_failure)
        drop(run);
    lii_engine_journal(m->engine, LI_STEP_BATCH, &run->id, m->name, run->attempts,
                       status != LI_OK ? li_status_name(status) : run->n_all_done >= run->n ? "done" : "failed");
    lii_run_post(run);
}

/* The batch goes on with the trace of its first record that has one (INV-261). */
static li_slice trace_of(const lii_run *run)
{
    size_t i;

    for (i = 0; i < run->n; i++)
        if (run->items[i]->trace.len > 0)
            return run->items[i]->trace;
    return lii_slice(NULL, 0);
}

static void invoke(lii_run *run)
{
    const li_mapping *m = run->lane->poller->mapping;
    li_invoke_options options = LI_INVOKE_OPTIONS_INIT;

    options.flags = LI_INVOKE_TRUSTED | LI_INVOKE_WITH_ID;
    options.request_id = run->id;
    options.trace = trace_of(run);
    if (lii_invoke_give(m->engine, m->info.function, &run->text, &options, answered, run) != LI_OK)
        answered(run, LI_E_NOMEM, NULL, NULL);
}

/* ---- both */

static li_status write_text(void *self, const char *data, size_t len)
{
    return lii_buf_add(self, data, len);
}

static void run_timer(lii_timer *timer)
{
    lii_run *run = timer->user;

    if (run->is_report)
        lii_notice_send(run);
    else
        invoke(run);
}

static void start(lii_run *run, uint64_t due_ns)
{
    run->timer.run = run_timer;
    run->timer.user = run;
    if (lii_timer_set(run->lane->poller->engine, &run->timer, due_ns) != LI_OK)
        run_timer(&run->timer);
}

static li_status take_items(lii_run *run, size_t n, size_t *bytes)
{
    const lii_polled_lane *lane;
    const lii_plan_record *r;
    size_t i = 0, end = 0;

    run->items = lii_alloc(run->lane->poller->allocator, n * (sizeof(const li_item *) + 1) + 1);
    if (run->lane->poller->registry.len > 0)
        run->decoded = lii_calloc(run->lane->poller->allocator, n + 1, sizeof(const lii_decoded *));
    if (!run->items || (run->lane->poller->registry.len > 0 && !run->decoded))
        return LI_E_NOMEM;
    for (lane = run->first; lane; lane = lii_run_joined(run, lane)) {
        end += lane->plan.ways[run->way].n_joined;
        for (r = lane->plan.ways[run->way].first; i < end; i++, r = r->behind) {
            run->items[i] = ((const lii_lane_record *)(const void *)r)->item;
            if (run->decoded)
                run->decoded[i] = ((const lii_lane_record *)(const void *)r)->decoded;
            *bytes += r->size;
        }
    }
    run->n = n;
    return LI_OK;
}

/* Whichever of its lanes begins the batch again, or reports it, knows of it. */
static void share(const lii_run *run)
{
    lii_polled_lane *lane;

    for (lane = run->first; lane; lane = lii_run_joined(run, lane)) {
        lii_run *other = &lane->runs[run->way];

        if (other == run)
            continue;
        other->id = run->id;
        other->function_error = run->function_error;
        other->status_code = run->status_code;
        memcpy(other->version, run->version, sizeof other->version);
    }
}

/* While more waits behind it, and after a full batch when there is more to fetch, the next event is written where this one was. */
static void let_go(lii_run *run)
{
    const lii_plan_way *way = &run->lane->plan.ways[run->way];
    int has_more = way->n > way->n_joined || (run->n >= run->lane->poller->options.batch_size && run->lane->plan.ready_ms == 0);
    int is_kept = run->text.status == LI_OK && has_more;

    lii_notice_end(run);
    lii_free(run->lane->poller->allocator, run->items);
    lii_free(run->lane->poller->allocator, run->letters);
    lii_free(run->lane->poller->allocator, run->decoded);
    run->items = NULL;
    run->decoded = NULL;
    run->letters = NULL;
    run->text.len = 0;
    if (!is_kept)
        lii_buf_fini(&run->text);
    lii_buf_fini(&run->state);
    if (!is_kept)
        lii_buf_init(&run->text, run->lane->poller->allocator);  /* an error of theirs ends with them */
    lii_buf_init(&run->state, run->lane->poller->allocator);
    if (run->target)
        lii_destination_release(run->lane->poller->engine, run->target);
    run->target = NULL;
}

void lii_run_drop(lii_run *run)
{
    lii_timer_cancel(run->lane->poller->engine, &run->timer);
    let_go(run);
    lii_buf_fini(&run->text);
}

static void count_in_flight(li_mapping *m, int more)
{
    pthread_mutex_lock(&m->registry->lock);
    m->locked.in_flight += (uint32_t)more;
    pthread_mutex_unlock(&m->registry->lock);
}

static void reported(const lii_run *run, uint64_t now_ms)
{
    lii_polled_lane *lane, *next;

    for (lane = run->first; lane; lane = next) {
        next = lii_run_joined(run, lane);
        lii_plan_reported(&lane->poller->plan, &lane->plan, run->way, now_ms);
    }
}

static void refused(const lii_run *run, uint64_t now_ms)
{
    lii_polled_lane *lane, *next;

    for (lane = run->first; lane; lane = next) {
        next = lii_run_joined(run, lane);
        lii_plan_refused(&lane->poller->plan, &lane->plan, run->way, now_ms);
    }
}

/* What is given up leaves the lane only when its record has arrived, or cannot (ESM-205); with nowhere to go at once (ESM-206). */
static void end_report(lii_run *run, int is_delivered, uint64_t now_ms)
{
    lii_poller *p = run->lane->poller;
    const li_mapping *m = p->mapping;
    size_t i, n = is_delivered ? run->n : 0;

    for (i = 0; !is_delivered && run->letters && i < run->n_letters; i++)
        n += (size_t)run->letters[i].is_sent;
    if (n > 0 || is_delivered)
        lii_poller_count(p, "OnFailureDestinationDeliveredEventCount", n);
    if (!is_delivered)
        lii_poller_count(p, "DroppedEventCount", run->n - n);
    if (!is_delivered && p->on_failure) {
        lii_engine_measure(m->engine, "DestinationDeliveryFailures", m->info.function, m->info.uuid, 1);
        lii_log(lii_engine_logger(m->engine), LI_LOG_WARN, "%s: mapping %s gave up %zu records, and %s does not take the record of that: %s", m->name,
                m->info.uuid, run->n - n, p->on_failure, li_strerror(run->status));
    }
    if (run->n == 0)                   /* the last call of a tumbling window */
        lii_buf_clear(&run->lane->state);
    run->is_too_large = 0;
    let_go(run);
    reported(run, now_ms);
}

void lii_run_begin(lii_polled_lane *lane, const lii_order *order, uint64_t now_ms)
{
    lii_run *run = &lane->runs[order->way];
    lii_poller *p = lane->poller;
    li_mapping *m = p->mapping;
    li_writer writer = { write_text, &run->text };
    size_t bytes = p->options.envelope;
    li_status status;

    run->first = (lii_polled_lane *)(void *)order->first;
    status = take_items(run, order->n, &bytes);
    run->is_report = order->kind == LII_ORDER_REPORT;
    run->attempts = order->attempts;
    run->reason = order->reason;
    run->last_call = order->n == 0 ? lane->plan.ways[order->way].last_call : LII_LAST_NONE;
    run->tries = 0;
    if (order->attempts <= (run->is_report ? 0 : 1))
        lii_engine_new_id(p->engine, &run->id);
    if (run->is_report && p->options.is_queue) {           /* their lease is over: they are the source's again */
        let_go(run);
        reported(run, now_ms);
        return;
    }
    if (run->is_report && !p->on_failure) {
        run->n = order->n;
        end_report(run, 0, now_ms);
        return;
    }
    if (status == LI_OK && !run->is_report)
        status = lii_buf_reserve(&run->text, bytes);
    if (status == LI_OK)
        status = run->is_report ? lii_report_write(run) : m->ops.encode(m->source.self, run->items, run->n, &writer);
    if (status == LI_OK && !run->is_report && run->decoded)
        status = lii_schema_write(p, run->decoded, run->n, &run->text);
    if (status == LI_OK && !run->is_report && p->options.tumbling_ms)
        status = lii_window_write(run, &run->text);
    if (status == LI_OK) {
        if (p->options.is_queue)
            lii_run_extend(run, now_ms);
        count_in_flight(m, 1);
        start(run, lii_engine_now_ns(p->engine));
        return;
    }
    let_go(run);
    refused(run, now_ms);
}

static void note_refusal(li_mapping *m)
{
    pthread_mutex_lock(&m->registry->lock);
    m->locked.result = call_failed;
    pthread_mutex_unlock(&m->registry->lock);
}

static void count_answer(const lii_run *run, uint64_t now_ms)
{
    li_mapping *m = run->lane->poller->mapping;
    uint64_t oldest_ms = UINT64_MAX;
    const lii_polled_lane *lane;
    size_t at = 0;
    size_t done = run->n_all_done < run->n ? run->n_all_done : run->n;

    pthread_mutex_lock(&m->registry->lock);
    m->info.invoked++;
    m->info.failed += done == 0 && run->n_all_done == 0;
    m->locked.result = run->n_all_done > 0 ? "OK" : call_failed;
    m->info.deleted += done;
    pthread_mutex_unlock(&m->registry->lock);
    lii_poller_count(m->poller, "InvokedEventCount", run->n);
    lii_poller_count(m->poller, "FailedInvokeEventCount", run->n - done);
    for (lane = run->first; lane && !run->lane->poller->options.is_queue; lane = lii_run_joined(run, lane)) {
        done = lane->runs[run->way].n_done;
        if (done > 0 && at < run->n && run->items[at + done - 1]->arrival_ms < oldest_ms)
            oldest_ms = run->items[at + done - 1]->arrival_ms;
        at += lane->plan.ways[run->way].n_joined;
    }
    if (oldest_ms < now_ms)
        lii_engine_measure(m->engine, "IteratorAge", m->info.function, m->info.uuid, now_ms - oldest_ms);
}

static void answer(const lii_run *run, uint64_t now_ms)
{
    int is_error = run->function_error != LI_FUNCTION_ERROR_NONE;
    lii_polled_lane *lane, *next;

    for (lane = run->first; lane; lane = next) {
        next = lii_run_joined(run, lane);
        lii_plan_answered(&lane->poller->plan, &lane->plan, run->way, lane->runs[run->way].n_done, is_error, now_ms);
    }
}

void lii_run_answered(lii_run *run, uint64_t now_ms)
{
    lii_poller *p = run->lane->poller;

    if (run->is_report && run->status != LI_OK && ++run->tries < TRIES_MOST) {
        start(run, lii_engine_ns_of_ms(p->engine, now_ms + run->tries * BACKOFF_MS));
        return;
    }
    count_in_flight(p->mapping, -1);
    if (run->is_report) {
        end_report(run, run->status == LI_OK, now_ms);
        return;
    }
    if (run->is_refused)
        note_refusal(p->mapping);
    else
        count_answer(run, now_ms);
    if (!run->is_refused && run->n_done > 0 && p->options.tumbling_ms)
        lii_window_answered(run);
    if (!run->is_refused && p->options.is_queue)
        lii_run_settle(run);
    if (lii_run_is_spoiled(run) && run->n_done == 0)       /* it is given up by itself */
        run->first->plan.ways[run->way].first->until_ms = 0;
    let_go(run);
    share(run);
    if (run->is_refused)
        refused(run, now_ms);
    else
        answer(run, now_ms);
}
