/* sending.c - a batch: invoked by a timer of its own, tried again while its lease lasts, settled by its answer.
 *
 * Batches run side by side on the workers, or each as a step of a driven engine. The records of a throttled batch are
 * tried again inside their lease (ESM-79). */
#include "mapping/local/local_queue.h"
#include "mapping/mapping.h"

#include "base/log.h"
#include "mapping/batch_response.h"

enum { BACKOFF_FIRST_MS = 1000, BACKOFF_MAX_MS = 60000, DELETED_AT_ONCE = 10, SETTLE_CHUNK = 64 };

uint64_t lii_backoff_ms(uint32_t times)
{
    return times >= 7 ? BACKOFF_MAX_MS : (uint64_t)BACKOFF_FIRST_MS << (times > 0 ? times - 1 : 0);
}

/* ---- settling */

/* A message of a local queue that came back meanwhile is not deleted, and does not count. */
size_t lii_settle_done(li_mapping *m, const li_item *const *items, size_t n)
{
    size_t at, len, done = 0;

    if (m->is_local)
        return lii_source_local_delete(&m->source, items, n);
    for (at = 0; at < n; at += len) {
        len = n - at < DELETED_AT_ONCE ? n - at : DELETED_AT_ONCE;
        if (m->ops.settle(m->source.self, &m->lane, items + at, len, LI_SETTLE_DONE, 0) == LI_OK)
            done += len;
    }
    return done;
}

/* Of a local queue the last first: of a heap of thousands that is the cheapest to take out. Other sources may keep the last that is done with. */
static size_t settle_done(li_mapping *m, const lii_source_batch *b)
{
    const li_item *chunk[SETTLE_CHUNK];
    size_t i, at, n = 0, deleted = 0;

    for (i = 0; i < b->n; i++) {
        at = m->is_local ? b->n - 1 - i : i;
        if (!b->failed[at])
            chunk[n++] = b->items[at];
        if (n == SETTLE_CHUNK || i + 1 == b->n) {
            deleted += lii_settle_done(m, chunk, n);
            n = 0;
        }
    }
    return deleted;
}

/* Records that failed come back when their lease ends; a source without leases gets them back at once (ESM-78). */
static void settle_failed(li_mapping *m, const lii_source_batch *b)
{
    size_t i;

    if ((m->ops.caps & LI_SOURCE_LEASED) && b->outcome != LII_BATCH_GIVEN_BACK)
        return;
    for (i = 0; i < b->n; i++)
        if (b->failed[i])
            m->ops.settle(m->source.self, &m->lane, &b->items[i], 1, LI_SETTLE_RETRY,
                          b->outcome == LII_BATCH_GIVEN_BACK ? 0 : BACKOFF_FIRST_MS);
}

void lii_source_batch_free(lii_source_batch *b)
{
    li_mapping *m = b->mapping;
    size_t i;

    for (i = 0; i < b->n; i++)
        lii_mapping_let_go(m, b->fetches[i]);
    lii_buf_fini(&b->event);
    lii_free(m->registry->allocator, b->items);
    lii_free(m->registry->allocator, b->fetches);
    lii_free(m->registry->allocator, b);
}

static void settle(li_mapping *m, lii_source_batch *b)
{
    size_t deleted;

    if (b->outcome != LII_BATCH_DONE)
        memset(b->failed, 1, b->n);
    deleted = settle_done(m, b);
    settle_failed(m, b);
    lii_engine_measure(m->engine, "DeletedEventCount", m->info.function, m->info.uuid, deleted);
    pthread_mutex_lock(&m->registry->lock);
    m->info.deleted += deleted;
    m->info.failed += b->outcome == LII_BATCH_FAILED || b->outcome == LII_BATCH_EXPIRED;
    m->locked.in_flight--;
    if (b->prev)
        b->prev->next = b->next;
    else
        m->locked.batches = b->next;
    if (b->next)
        b->next->prev = b->prev;
    pthread_mutex_unlock(&m->registry->lock);
    lii_source_batch_free(b);
}

void lii_source_batch_end(li_mapping *m, lii_source_batch *b)
{
    lii_source_batch **link = &m->waiting;

    if (b->outcome != LII_BATCH_WAITS) {
        settle(m, b);
        return;
    }
    while (*link)
        link = &(*link)->next_finished;
    b->next_finished = NULL;
    *link = b;
}

/* ---- one batch */

/* The batch is over: the poller settles it. Without memory to wake it, it runs here. */
static void batch_finish(lii_source_batch *b, int32_t outcome)
{
    li_mapping *m = b->mapping;
    li_status status;

    b->outcome = outcome;
    pthread_mutex_lock(&m->registry->lock);
    b->next_finished = NULL;
    *m->locked.last_finished = b;
    m->locked.last_finished = &b->next_finished;
    status = lii_mapping_wake_locked(m);
    pthread_mutex_unlock(&m->registry->lock);
    if (status != LI_OK)
        lii_mapping_poll(&m->timer);
}

/* Whether another try of the same event would be refused in the same way. */
static int is_final(li_status status)
{
    return status == LI_E_TOO_LARGE || status == LI_E_JSON || status == LI_E_DEPTH || status == LI_E_RECURSION;
}

/* The function did not run. The batch is tried again after a while, as long as the records are ours; others wait with it
 * (ESM-79, 210). The records of a function that is gone go back at once (ESM-211). */
static void batch_refused(lii_source_batch *b, li_status status)
{
    li_mapping *m = b->mapping;
    uint64_t now_ms = li_engine_now_ms(m->engine);

    lii_engine_journal(m->engine, LI_STEP_BATCH, NULL, m->name, b->attempts, li_status_name(status));
    if (is_final(status) || status == LI_E_NOT_FOUND) {
        batch_finish(b, status == LI_E_NOT_FOUND ? LII_BATCH_GIVEN_BACK : LII_BATCH_FAILED);
        return;
    }
    pthread_mutex_lock(&m->registry->lock);
    if (status == LI_E_THROTTLED)
        m->locked.limit = m->locked.limit > 1 ? m->locked.limit / 2 : 1;
    else
        m->locked.blocked_until_ms = now_ms + lii_backoff_ms(++m->locked.refusals);
    pthread_mutex_unlock(&m->registry->lock);
    b->due_ms = now_ms + lii_backoff_ms(b->attempts);
    if (b->due_ms > b->lease_until_ms)
        b->due_ms = b->lease_until_ms;
    batch_finish(b, LII_BATCH_WAITS);
}

static void count_answer(li_mapping *m, int is_error, uint64_t took_ms, uint64_t ran_ms)
{
    pthread_mutex_lock(&m->registry->lock);
    m->info.invoked++;
    m->locked.refusals = 0;
    m->locked.blocked_until_ms = 0;
    lii_scale_answered_locked(m, is_error, took_ms, ran_ms);
    pthread_mutex_unlock(&m->registry->lock);
}

/* Nobody else hears of it. Once, until a batch succeeds. */
static void note_result(li_mapping *m, int is_error, const li_invoke_result *result)
{
    static const char failed[] = "PROBLEM: Function call failed";
    const char *before;

    pthread_mutex_lock(&m->registry->lock);
    before = m->locked.result;
    m->locked.result = is_error ? failed : "OK";
    pthread_mutex_unlock(&m->registry->lock);
    if (is_error && before != failed)
        lii_log(lii_engine_logger(m->engine), LI_LOG_WARN, "%s: a batch of mapping %s failed: %.*s", m->name, m->info.uuid,
                (int)(result->payload_len < 300 ? result->payload_len : 300), result->payload ? result->payload : "");
}

static void batch_answered(void *user, li_status status, const li_invoke_result *result, const li_error *err)
{
    lii_source_batch *b = user;
    li_mapping *m = b->mapping;
    size_t n_failed = 0;
    int is_error;

    (void)err;
    if (status != LI_OK) {
        batch_refused(b, status);
        return;
    }
    if (result->function_error != LI_FUNCTION_ERROR_NONE)
        n_failed = b->n;
    else if (lii_report_counts(m->info.response_types, result->payload, result->payload_len))
        n_failed = lii_report_read(result->payload, result->payload_len, b->items, b->n, b->failed);
    is_error = n_failed == b->n;
    lii_engine_journal(m->engine, LI_STEP_BATCH, &result->request_id, m->name, b->attempts, is_error ? "failed" : "done");
    lii_engine_measure(m->engine, "InvokedEventCount", m->info.function, m->info.uuid, b->n);
    lii_engine_measure(m->engine, "FailedInvokeEventCount", m->info.function, m->info.uuid, n_failed);
    count_answer(m, is_error, li_engine_now_ms(m->engine) - b->due_ms, result->duration_ns / 1000000);
    note_result(m, is_error, result);
    batch_finish(b, is_error ? LII_BATCH_FAILED : LII_BATCH_DONE);
}

static void batch_run(lii_timer *timer)
{
    lii_source_batch *b = timer->user;
    li_mapping *m = b->mapping;
    li_invoke_options options = LI_INVOKE_OPTIONS_INIT;

    if (b->lease_until_ms <= li_engine_now_ms(m->engine)) {
        batch_finish(b, LII_BATCH_EXPIRED);
        return;
    }
    b->attempts++;
    b->due_ms = li_engine_now_ms(m->engine);
    options.flags = LI_INVOKE_TRUSTED;
    options.trace = b->trace;
    if (lii_invoke_give(m->engine, m->info.function, &b->event, &options, batch_answered, b) != LI_OK)
        batch_refused(b, LI_E_NOMEM);
}

static void batch_start(lii_source_batch *b)
{
    if (lii_timer_set(b->mapping->engine, &b->timer, lii_engine_now_ns(b->mapping->engine)) != LI_OK)
        batch_run(&b->timer);
}

/* No more of them at once than may run at present: where one is refused the others are, too. */
uint64_t lii_source_batches_again(li_mapping *m, int is_wanted)
{
    uint64_t now_ms = li_engine_now_ms(m->engine), next_ms = UINT64_MAX, due_ms;
    lii_source_batch **link = &m->waiting, *b;
    uint32_t n = 0;
    int64_t room;

    if (!m->waiting)
        return next_ms;
    for (b = m->waiting; b; b = b->next_finished)
        n++;
    pthread_mutex_lock(&m->registry->lock);
    room = (int64_t)m->locked.limit + n - m->locked.in_flight;
    pthread_mutex_unlock(&m->registry->lock);
    while ((b = *link) != NULL) {
        due_ms = room > 0 ? b->due_ms : b->lease_until_ms;
        if (is_wanted && due_ms > now_ms) {
            next_ms = due_ms < next_ms ? due_ms : next_ms;
            link = &b->next_finished;
            continue;
        }
        *link = b->next_finished;
        n--;
        room--;
        b->outcome = LII_BATCH_GIVEN_BACK;
        if (is_wanted)
            batch_start(b);
        else
            settle(m, b);
    }
    pthread_mutex_lock(&m->registry->lock);
    m->locked.n_waiting = n;
    pthread_mutex_unlock(&m->registry->lock);
    return next_ms;
}

/* Make a batch of the first records that are gathered, with its event. The rest moves into lists of its own. */
static lii_source_batch *batch_new(li_mapping *m)
{
    const li_allocator *allocator = m->registry->allocator;
    size_t n = m->gather.cut.n, rest = m->gather.n - n;
    lii_source_batch *b = lii_zalloc(allocator, sizeof *b + n);
    const li_item **items = rest ? lii_alloc(allocator, rest * sizeof(const li_item *)) : NULL;
    lii_fetched **fetches = rest ? lii_alloc(allocator, rest * sizeof(lii_fetched *)) : NULL;

    if (b)
        lii_buf_init(&b->event, allocator);
    if (!b || (rest && (!items || !fetches)) || lii_gather_take_event(m, &b->event) != LI_OK) {
        if (b)
            lii_buf_fini(&b->event);
        lii_free(allocator, b);
        lii_free(allocator, items);
        lii_free(allocator, fetches);
        return NULL;
    }
    b->mapping = m;
    b->timer.run = batch_run;
    b->timer.user = b;
    b->timer.is_once = 1;
    b->items = m->gather.items;
    b->fetches = m->gather.fetches;
    b->n = n;
    b->lease_until_ms = m->gather.lease_until_ms;
    b->trace = m->gather.trace;
    if (rest) {
        memcpy(items, m->gather.items + n, rest * sizeof(const li_item *));
        memcpy(fetches, m->gather.fetches + n, rest * sizeof(lii_fetched *));
    }
    m->gather.items = items;
    m->gather.fetches = fetches;
    m->gather.n = m->gather.cap = rest;
    return b;
}

li_status lii_source_batch_start(li_mapping *m, uint64_t now_ms)
{
    lii_source_batch *b = batch_new(m);

    if (!b)
        return LI_E_NOMEM;
    m->gather.start_ms = now_ms;
    lii_gather_cut(m);
    pthread_mutex_lock(&m->registry->lock);
    m->locked.in_flight++;
    b->next = m->locked.batches;
    if (b->next)
        b->next->prev = b;
    m->locked.batches = b;
    pthread_mutex_unlock(&m->registry->lock);
    batch_start(b);
    return LI_OK;
}
