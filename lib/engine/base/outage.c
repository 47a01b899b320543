/* outage.c - logs the outages of backends, and lists them for the health checks. outage.h has the rules. */
#include "engine/base/outage.h"

#include "base/cold.h"
#include "base/invariant.h"
#include "engine/base/state.h"

enum { WAIT_MAX_MS = 8000 };

_Static_assert((int)WAIT_MAX_MS < (int)LII_OUTAGE_MS, "a call is repeated before the health check forgets its failure");
_Static_assert(LII_N_METHODS <= 32, "lii_outage.failing has a bit for each method");

static const char *const method_names[LII_N_METHODS] = {
    [LII_METHOD_PUT] = "put",         [LII_METHOD_LANE] = "lane",         [LII_METHOD_TAKE] = "take",
    [LII_METHOD_TAKE_ID] = "take_id", [LII_METHOD_ACK] = "ack",           [LII_METHOD_DELAY] = "delay",
    [LII_METHOD_RESOLVE] = "resolve", [LII_METHOD_EXTEND] = "extend",     [LII_METHOD_GET] = "get",
    [LII_METHOD_WRITE] = "write",     [LII_METHOD_EACH] = "each",         [LII_METHOD_CHANGES] = "changes",
    [LII_METHOD_LOCK] = "lock",       [LII_METHOD_NEXT] = "next",         [LII_METHOD_LANES] = "lanes",
    [LII_METHOD_START] = "start",     [LII_METHOD_FETCH] = "fetch",       [LII_METHOD_VIEW] = "view",
    [LII_METHOD_ENCODE] = "encode",   [LII_METHOD_DESCRIBE] = "describe", [LII_METHOD_SETTLE] = "settle",
    [LII_METHOD_COMMIT] = "commit",   [LII_METHOD_STATE] = "reading",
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

    while (method < LII_N_METHODS && o->until_ms[method] <= now_ms)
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

    LII_ASSERT(!o->next && !o->previous && *first != o);
    o->next = *first;
    if (o->next)
        o->next->previous = o;
    *first = o;
}

static void unlink_locked(lii_outage *o)
{
    lii_outage **link = o->previous ? &o->previous->next : &o->engine->outages.first;

    LII_ASSERT(*link == o);
    *link = o->next;
    if (o->next)
        o->next->previous = o->previous;
    o->next = NULL;
    o->previous = NULL;
}

static void add_failure_locked(lii_outage *o, lii_method method, li_status status, uint64_t now_ms)
{
    uint64_t until_ms = now_ms + LII_OUTAGE_MS;

    LII_ASSERT(status != LI_OK);
    if (o->until_ms[method] == 0 && !is_active_locked(o, now_ms)) {
        o->since_ms = now_ms;
        o->is_logged = 0;
    }
    if (atomic_fetch_or(&o->failing, 1u << method) == 0)
        link_locked(o);
    if (until_ms > o->until_ms[method])
        o->until_ms[method] = until_ms;
    o->status[method] = status;
}

LII_COLD void lii_outage_fail(lii_outage *o, lii_method method, li_status status, const char *why)
{
    li_engine *engine = o->engine;
    uint64_t now_ms = lii_engine_steady_ms(engine);
    int must_warn;

    if (!engine->is_open) /* li_engine_new returns the error */
        return;
    pthread_mutex_lock(&engine->outages.lock);
    add_failure_locked(o, method, status, now_ms);
    must_warn = !o->is_logged && now_ms >= o->quiet_until_ms;
    if (must_warn) {
        o->is_logged = 1;
        o->has_warned = 1;
        o->quiet_until_ms = now_ms + LII_OUTAGE_MS;
    }
    pthread_mutex_unlock(&engine->outages.lock);
    if (!why)
        why = li_strerror(status);
    if (must_warn)
        lii_log(engine->logger, LI_LOG_WARN, "%s%s%s: %s failed: %s; no more failures are logged until it recovers",
                o->kind, o->name[0] ? " " : "", o->name, method_names[method], why);
}

LII_COLD void lii_outage_show(lii_outage *o, lii_method method, li_status status)
{
    li_engine *engine = o->engine;
    uint64_t now_ms = lii_engine_steady_ms(engine);

    pthread_mutex_lock(&engine->outages.lock);
    add_failure_locked(o, method, status, now_ms);
    o->is_logged = 1;
    pthread_mutex_unlock(&engine->outages.lock);
}

LII_COLD void lii_outage_prolong(lii_outage *o, lii_method method, uint64_t wait_ms)
{
    li_engine *engine = o->engine;
    uint64_t until_ms = wait_ms == UINT64_MAX ? UINT64_MAX : lii_engine_steady_ms(engine) + wait_ms + LII_OUTAGE_MS;

    pthread_mutex_lock(&engine->outages.lock);
    if (o->until_ms[method] != 0 && until_ms > o->until_ms[method])
        o->until_ms[method] = until_ms;
    pthread_mutex_unlock(&engine->outages.lock);
}

LII_COLD void lii_outage_recover(lii_outage *o, lii_method method)
{
    li_engine *engine = o->engine;
    uint64_t now_ms = lii_engine_steady_ms(engine);
    unsigned bit = 1u << method;
    int must_log = 0;

    pthread_mutex_lock(&engine->outages.lock);
    o->until_ms[method] = 0;
    if (atomic_fetch_and(&o->failing, ~bit) == bit)
        unlink_locked(o);
    if (!is_active_locked(o, now_ms)) {
        must_log = o->has_warned;
        o->is_logged = 0;
        o->has_warned = 0;
    }
    pthread_mutex_unlock(&engine->outages.lock);
    if (must_log)
        lii_log(engine->logger, LI_LOG_INFO, "%s%s%s: recovered", o->kind, o->name[0] ? " " : "", o->name);
}

void lii_outage_clear(lii_outage *o)
{
    if (atomic_load(&o->failing) == 0)
        return;
    pthread_mutex_lock(&o->engine->outages.lock);
    if (atomic_exchange(&o->failing, 0) != 0)
        unlink_locked(o);
    memset(o->until_ms, 0, sizeof o->until_ms);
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
static li_status describe_locked(const lii_outage *o, lii_method method, li_error *err)
{
    const char *subject = o->name[0] ? o->name : o->kind;

    if (method == LII_METHOD_STATE && o != &o->engine->outages.queue)
        return lii_error(err, LI_E_IO, LI_DETAIL_NONE, subject,
                         "%s: a mapping has a problem (%s); see its last result or the log", o->kind,
                         li_strerror(o->status[method]));
    return lii_error(err, LI_E_IO, LI_DETAIL_NONE, subject, "%s: %s failed: %s", o->kind, method_names[method],
                     li_strerror(o->status[method]));
}

LII_COLD li_status lii_outages_check_put(li_engine *engine, li_error *err)
{
    const lii_outage *queue = &engine->outages.queue;
    uint64_t now_ms = lii_engine_steady_ms(engine);
    li_status status = LI_OK;

    pthread_mutex_lock(&engine->outages.lock);
    if (queue->until_ms[LII_METHOD_PUT] > now_ms)
        status = describe_locked(queue, LII_METHOD_PUT, err);
    pthread_mutex_unlock(&engine->outages.lock);
    return status;
}

LII_COLD li_status lii_outages_check(li_engine *engine, li_error *err)
{
    uint64_t now_ms = lii_engine_steady_ms(engine);
    li_status status = LI_OK;

    pthread_mutex_lock(&engine->outages.lock);
    for (const lii_outage *o = engine->outages.first; o && status == LI_OK; o = o->next) {
        lii_method method = failing_method_locked(o, now_ms);

        if (method != LII_N_METHODS)
            status = describe_locked(o, method, err);
    }
    pthread_mutex_unlock(&engine->outages.lock);
    return status;
}
