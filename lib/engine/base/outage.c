/* outage.c - logs the outages of backends, and lists them for the health checks. outage.h has the rules. */
#include "engine/base/outage.h"

#include <stdio.h>

#include "base/buf.h"
#include "base/cold.h"
#include "base/invariant.h"
#include "base/private.h"
#include "engine/base/timers.h"

enum { WAIT_MAX_MS = 8000, FULL_GAP_MS = 2 * LII_OUTAGE_MS };

#define SILENCE_FORMAT "%s has had no response for more than %d seconds"

_Static_assert((int)WAIT_MAX_MS < (int)LII_OUTAGE_MS, "a call is repeated before the health check forgets its failure");
_Static_assert(LII_N_METHODS <= 32, "lii_outage.failing has a bit for each method");

static const char *const method_names[LII_N_METHODS] = {
    [LII_METHOD_PUT] = "put",           [LII_METHOD_LANE] = "lane",
    [LII_METHOD_TAKE] = "take",         [LII_METHOD_TAKE_ID] = "take_id",
    [LII_METHOD_ACK] = "ack",           [LII_METHOD_DELAY] = "delay",
    [LII_METHOD_RESOLVE] = "resolve",   [LII_METHOD_EXTEND] = "extend",
    [LII_METHOD_GET] = "get",           [LII_METHOD_WRITE] = "write",
    [LII_METHOD_EACH] = "each",         [LII_METHOD_CHANGES] = "changes",
    [LII_METHOD_LOCK] = "lock",         [LII_METHOD_NEXT] = "next",
    [LII_METHOD_LANES] = "lanes",       [LII_METHOD_START] = "start",
    [LII_METHOD_FETCH] = "fetch",       [LII_METHOD_VIEW] = "view",
    [LII_METHOD_ENCODE] = "encode",     [LII_METHOD_DESCRIBE] = "describe",
    [LII_METHOD_SETTLE] = "settle",     [LII_METHOD_COMMIT] = "commit",
    [LII_METHOD_STATE] = "reading",     [LII_METHOD_FLUSH] = "flush",
    [LII_METHOD_NEXT_DUE] = "next_due", [LII_ASYNC_PUT] = "put",
    [LII_ASYNC_RESOLVE] = "resolve",    [LII_ASYNC_SUBMIT] = "submit",
    [LII_ASYNC_SETTLE] = "settle",      [LII_ASYNC_EXTEND] = "extend",
    [LII_ASYNC_COMMIT] = "commit",
};

int lii_is_outage(li_status status)
{
    switch (status) {
    case LI_OK:
    case LI_E_INVALID:
    case LI_E_NOTSUP:
    case LI_E_NOT_FOUND:
    case LI_E_CONFLICT:
    case LI_E_VALIDATION:
    case LI_E_JSON:
    case LI_E_TOO_LARGE:
    case LI_E_FULL:
    case LI_E_STATE:
    case LI_E_RECURSION:
        return 0;
    default:
        return 1;
    }
}

void lii_outage_init(lii_outage *o, li_engine *engine, const char *kind, const char *name)
{
    *o = (lii_outage){ .engine = engine, .kind = kind, .name = name };
}

/* Returns the first method whose failure has not expired, or LII_N_METHODS. */
static lii_method failing_method_locked(const lii_outage *o, uint64_t now_ms)
{
    int method = 0;

    while (method < LII_N_METHODS && o->methods[method].until_ms <= now_ms)
        method++;
    return (lii_method)method;
}

static int is_active_locked(const lii_outage *o, uint64_t now_ms)
{
    return failing_method_locked(o, now_ms) != LII_N_METHODS;
}

static void link_locked(lii_outage *o)
{
    lii_outage **first = &o->engine->outages.first;

    if (atomic_exchange(&o->is_listed, 1))
        return;
    LII_ASSERT(!o->next && !o->previous && *first != o);
    o->next = *first;
    if (o->next)
        o->next->previous = o;
    *first = o;
}

static void unlink_locked(lii_outage *o)
{
    lii_outage **link = o->previous ? &o->previous->next : &o->engine->outages.first;

    if (!atomic_exchange(&o->is_listed, 0))
        return;
    LII_ASSERT(*link == o);
    *link = o->next;
    if (o->next)
        o->next->previous = o->previous;
    o->next = NULL;
    o->previous = NULL;
}

LII_COLD void lii_outage_list(lii_outage *o)
{
    pthread_mutex_lock(&o->engine->outages.lock);
    link_locked(o);
    pthread_mutex_unlock(&o->engine->outages.lock);
}

/* ---- failures */

static void add_failure_locked(lii_outage *o, lii_method method, const lii_failure *failure, uint64_t now_ms)
{
    uint64_t until_ms = failure->again_ms == UINT64_MAX ? UINT64_MAX : now_ms + failure->again_ms + LII_OUTAGE_MS;
    lii_method_state *state = &o->methods[method];

    LII_ASSERT(failure->status != LI_OK);
    if (state->until_ms == 0 && !is_active_locked(o, now_ms)) {
        o->since_ms = now_ms;
        o->is_logged = 0;
    }
    if (atomic_fetch_or(&o->failing, 1u << method) == 0) { /* the check names the newest outage */
        unlink_locked(o);
        link_locked(o);
    }
    if (until_ms > state->until_ms)
        state->until_ms = until_ms;
    if (failure->is_logged)
        o->is_logged = 1;
    state->status = failure->status;
    state->cause = failure->cause;
    snprintf(o->callback_text, sizeof o->callback_text, "%s", failure->is_of_callback ? failure->detail : "");
}

static const char *cause_or_status(const char *cause, li_status status)
{
    return cause ? cause : li_strerror(status);
}

LII_COLD void lii_outage_report(lii_outage *o, lii_method method, const lii_failure *failure)
{
    const char *why = failure->detail ? failure->detail : cause_or_status(failure->cause, failure->status);
    li_engine *engine = o->engine;
    uint64_t now_ms = lii_engine_steady_ms(engine);
    int must_warn;

    if (!failure->is_logged && !engine->is_open) /* li_engine_new returns the error */
        return;
    pthread_mutex_lock(&engine->outages.lock);
    add_failure_locked(o, method, failure, now_ms);
    must_warn = !o->is_logged && now_ms >= o->quiet_until_ms;
    if (must_warn) {
        o->is_logged = 1;
        o->has_warned = 1;
        o->quiet_until_ms = now_ms + LII_OUTAGE_MS;
    }
    pthread_mutex_unlock(&engine->outages.lock);
    if (must_warn)
        lii_log(engine->logger, LI_LOG_WARN, "%s%s%s: %s failed: %s; no more failures are logged until it recovers",
                o->kind, o->name[0] ? " " : "", o->name, method_names[method], why);
}

LII_COLD void lii_outage_fail(lii_outage *o, lii_method method, li_status status, const char *detail)
{
    const lii_failure failure = { .status = status, .detail = detail };

    lii_outage_report(o, method, &failure);
}

/* A source's recovery has the level of its failure, as in mapping/host.c, so that the log shows how long it lasted. */
static int32_t recovery_level(const lii_outage *o)
{
    return strcmp(o->kind, "source") == 0 ? LI_LOG_WARN : LI_LOG_INFO;
}

LII_COLD void lii_outage_recover(lii_outage *o, lii_method method)
{
    li_engine *engine = o->engine;
    uint64_t now_ms = lii_engine_steady_ms(engine);
    unsigned bit = 1u << method;
    int must_log = 0;

    pthread_mutex_lock(&engine->outages.lock);
    o->methods[method].until_ms = 0;
    atomic_fetch_and(&o->failing, ~bit);
    if (!is_active_locked(o, now_ms)) {
        must_log = o->has_warned;
        o->is_logged = 0;
        o->has_warned = 0;
    }
    pthread_mutex_unlock(&engine->outages.lock);
    if (must_log)
        lii_log(engine->logger, recovery_level(o), "%s%s%s: recovered", o->kind, o->name[0] ? " " : "", o->name);
}

void lii_outage_clear(lii_outage *o)
{
    if (!atomic_load(&o->is_listed))
        return;
    pthread_mutex_lock(&o->engine->outages.lock);
    unlink_locked(o);
    for (int method = 0; method < LII_N_METHODS; method++) {
        atomic_store(&o->methods[method].calls, 0);
        lii_owed_clear(&o->methods[method].owed);
        o->methods[method].until_ms = 0;
    }
    atomic_store(&o->failing, 0);
    o->silent = 0;
    o->quiet_until_ms = 0;
    o->has_warned = 0;
    pthread_mutex_unlock(&o->engine->outages.lock);
}

/* A quarter of the outage's age makes the waits grow exponentially, without a counter for each caller. */
LII_COLD uint64_t lii_outage_wait_ms(lii_outage *o, uint64_t least_ms)
{
    uint64_t now_ms = lii_engine_steady_ms(o->engine);
    uint64_t wait_ms = 0;

    pthread_mutex_lock(&o->engine->outages.lock);
    if (is_active_locked(o, now_ms) && now_ms > o->since_ms)
        wait_ms = (now_ms - o->since_ms) / 4;
    pthread_mutex_unlock(&o->engine->outages.lock);
    if (wait_ms < least_ms)
        return least_ms;
    return wait_ms < WAIT_MAX_MS ? wait_ms : WAIT_MAX_MS;
}

/* Refusals that are far apart do not show that the queue was full in between, so the time starts again. The gap is
 * longer than LII_OUTAGE_MS, because a server gets no puts while it is out of its load balancer. */
LII_COLD void lii_outages_note_full(li_engine *engine)
{
    static const lii_failure full = { .status = LI_E_FULL,
                                      .cause = "the queue is full (limits.queued_events or limits.queued_bytes)" };
    uint64_t now_ms = lii_engine_steady_ms(engine);
    unsigned long long full_ms = atomic_load(&engine->outages.full_ms);

    if (full_ms == 0 || now_ms > full_ms + FULL_GAP_MS)
        atomic_store(&engine->outages.full_ms, now_ms + LII_OWED_LIMIT_S * UINT64_C(1000));
    else if (now_ms >= full_ms && atomic_compare_exchange_strong(&engine->outages.full_ms, &full_ms, now_ms))
        lii_outage_report(&engine->outages.queue, LII_METHOD_PUT, &full);
}

/* ---- silence */

/* A backend of a driven engine may need a step before it can call done, as a queue needs its flush. The lock is only
 * tried, because its holder may be in a call that never returns. */
static int waits_for_step(li_engine *engine)
{
    uint64_t slack_ns = engine->is_virtual ? 0 : LI_SECOND_NS;
    uint64_t due_ns, now_ns;

    if (atomic_load(&engine->is_threaded))
        return 0;
    if (pthread_mutex_trylock(&engine->lock) != 0)
        return 1;
    due_ns = lii_timers_due_locked(engine);
    pthread_mutex_unlock(&engine->lock);
    now_ns = lii_now_ns(engine);
    return due_ns <= now_ns && now_ns - due_ns >= slack_ns;
}

static void watch_method_locked(lii_outage *o, lii_method method, int is_excused)
{
    lii_method_state *state = &o->methods[method];
    uint64_t calls = atomic_load_explicit(&state->calls, memory_order_relaxed);
    int is_in_flight = (int32_t)(uint32_t)calls > 0; /* negative if a call has ended after lii_outage_clear */
    uint32_t n_ended = (uint32_t)(calls >> 32);

    if (n_ended != state->n_ended || !is_in_flight) {
        state->n_ended = n_ended;
        lii_owed_clear(&state->owed);
        o->silent &= ~(1u << method);
    }
    if (!is_in_flight || is_excused)
        return;
    lii_owed_begin(&state->owed);
    if (lii_owed_is_overdue(&state->owed))
        o->silent |= 1u << method;
}

static const char *first_name_of(unsigned methods)
{
    int method = 0;

    while (method < LII_N_METHODS - 1 && !(methods & 1u << method))
        method++;
    return method_names[method];
}

/* Adds a C string for the log to lines if the backend has become silent, or is no longer. */
static void watch_locked(lii_outage *o, int needs_step, lii_buf *lines)
{
    int was_silent = o->silent != 0;

    for (int method = 0; method < LII_N_METHODS; method++)
        watch_method_locked(o, (lii_method)method, needs_step && method >= LII_ASYNC_PUT);
    if (was_silent == (o->silent != 0))
        return;
    lii_buf_addf(lines, "%s%s%s: ", o->kind, o->name[0] ? " " : "", o->name);
    if (was_silent)
        lii_buf_add_z(lines, "responds again");
    else
        lii_buf_addf(lines, SILENCE_FORMAT, first_name_of(o->silent), LII_OWED_LIMIT_S);
    lii_buf_add_byte(lines, '\0');
}

LII_COLD void lii_outages_watch(li_engine *engine)
{
    int needs_step = waits_for_step(engine);
    lii_buf lines;

    lii_buf_init(&lines, &engine->allocator);
    pthread_mutex_lock(&engine->outages.lock);
    for (lii_outage *o = engine->outages.first; o; o = o->next)
        watch_locked(o, needs_step, &lines);
    pthread_mutex_unlock(&engine->outages.lock);
    for (size_t at = 0; lines.status == LI_OK && at < lines.len; at += strlen(lines.data + at) + 1)
        lii_log(engine->logger, LI_LOG_WARN, "%s", lines.data + at);
    lii_buf_fini(&lines);
}

/* On a virtual clock only the checks watch, because its seconds may pass by the million. */
int lii_outages_claim_watch_locked(li_engine *engine, uint64_t now_ns)
{
    if (engine->is_virtual || now_ns < engine->outages.watch_ns)
        return 0;
    engine->outages.watch_ns = now_ns + LI_SECOND_NS;
    return 1;
}

/* ---- the engine's own */

li_status lii_outages_init(li_engine *engine)
{
    lii_outage_init(&engine->outages.queue, engine, "queue", "");
    lii_outage_init(&engine->outages.store, engine, "store", "");
    lii_outage_init(&engine->outages.retry, engine, "retry policy", "");
    return pthread_mutex_init(&engine->outages.lock, NULL) == 0 ? LI_OK : LI_E_NOMEM;
}

void lii_outages_fini(li_engine *engine)
{
    pthread_mutex_destroy(&engine->outages.lock);
}

lii_outage *lii_store_outage(li_engine *engine)
{
    return &engine->outages.store;
}

/* Only the subject has the backend's name, because a server shows the text to anybody. */
static const char *subject_of(const lii_outage *o)
{
    return o->name[0] ? o->name : o->kind;
}

static li_status describe_failure_locked(const lii_outage *o, lii_method method, li_error *err)
{
    const lii_method_state *state = &o->methods[method];

    if (o->callback_text[0])
        return lii_error(err, LI_E_IO, LI_DETAIL_NONE, subject_of(o), "%s: %s failed: " LII_CALLBACK_REFUSED ": %s",
                         o->kind, method_names[method], o->callback_text);
    if (method == LII_METHOD_STATE && o != &o->engine->outages.queue)
        return lii_error(err, LI_E_IO, LI_DETAIL_NONE, subject_of(o), "%s: %s (%s); the log has the details", o->kind,
                         state->cause ? state->cause : "reading failed", li_strerror(state->status));
    return lii_error(err, LI_E_IO, LI_DETAIL_NONE, subject_of(o), "%s: %s failed: %s", o->kind, method_names[method],
                     cause_or_status(state->cause, state->status));
}

static li_status describe_silence(const lii_outage *o, unsigned methods, li_error *err)
{
    return lii_error(err, LI_E_IO, LI_DETAIL_NONE, subject_of(o), "%s: " SILENCE_FORMAT, o->kind,
                     first_name_of(methods), LII_OWED_LIMIT_S);
}

/* A queue with a check method knows better whether a waiting put holds up others: it may wait for its own key. */
LII_COLD li_status lii_outages_check_put(li_engine *engine, li_error *err)
{
    const unsigned put_methods = 1u << LII_METHOD_PUT | 1u << LII_ASYNC_PUT;
    const lii_outage *queue = &engine->outages.queue;
    uint64_t now_ms = lii_engine_steady_ms(engine);
    li_status status = LI_OK;

    lii_outages_watch(engine);
    pthread_mutex_lock(&engine->outages.lock);
    if (queue->methods[LII_METHOD_PUT].until_ms > now_ms)
        status = describe_failure_locked(queue, LII_METHOD_PUT, err);
    else if ((queue->silent & put_methods) && !engine->queue_ops.check)
        status = describe_silence(queue, put_methods, err);
    pthread_mutex_unlock(&engine->outages.lock);
    return status;
}

LII_COLD li_status lii_outages_check(li_engine *engine, li_error *err)
{
    uint64_t now_ms = lii_engine_steady_ms(engine);
    li_status status = LI_OK;

    lii_outages_watch(engine);
    pthread_mutex_lock(&engine->outages.lock);
    for (const lii_outage *o = engine->outages.first; o && status == LI_OK; o = o->next) {
        lii_method method = failing_method_locked(o, now_ms);

        if (method != LII_N_METHODS)
            status = describe_failure_locked(o, method, err);
        else if (o->silent)
            status = describe_silence(o, o->silent, err);
    }
    pthread_mutex_unlock(&engine->outages.lock);
    return status;
}
