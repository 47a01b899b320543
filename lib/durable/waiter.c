/* waiter.c - callers that wait for an execution to end, and their timeouts. */
#include <stdio.h>

#include "durable/live.h"

struct lii_waiter {
    struct lii_waiter *next;
    lii_live *live; /* has a reference until it is told */
    li_durable_told told;
    void *user;
    lii_timer patience;
    int32_t is_impatient; /* the timer was set */
};

static void forget(lii_durables *r, lii_waiter *w)
{
    if (w->is_impatient)
        lii_timer_cancel(r->engine, &w->patience);
    lii_free(r->allocator, w);
}

/* Those that went before the end: their timers could not free them. */
static void forget_gone(lii_durables *r)
{
    lii_waiter *w, *next;

    pthread_mutex_lock(&r->lock);
    w = r->gone;
    r->gone = NULL;
    pthread_mutex_unlock(&r->lock);
    for (; w; w = next) {
        next = w->next;
        forget(r, w);
    }
}

static void run_out(lii_timer *timer)
{
    lii_waiter *w = timer->user;
    lii_waiter **link;
    char arn[LI_DURABLE_ARN_SIZE];
    lii_live *l = w->live;
    lii_durables *r = l->registry;
    li_durable_info info;
    int is_there;

    pthread_mutex_lock(&l->lock);
    for (link = &l->waiters; *link && *link != w; link = &(*link)->next) {
    }
    is_there = *link == w; /* else it is about to be told, and waits for this to return */
    if (is_there)
        *link = w->next;
    lii_live_describe(l, arn, &info);
    pthread_mutex_unlock(&l->lock);
    if (!is_there)
        return;
    info.input = info.pause_reason = lii_slice(NULL, 0); /* they may go, as it goes on */
    info.error = LII_S(
        "{\"ErrorType\":\"Sandbox.Timedout\",\"ErrorMessage\":\"The synchronous invocation timed out, but the durable "
        "execution continues.\"}");
    info.status = LI_DURABLE_RUNNING;
    w->told(w->user, &info);
    lii_engine_await(r->engine, -1);
    lii_live_release(l);
    pthread_mutex_lock(&r->lock);
    w->next = r->gone;
    r->gone = w;
    pthread_mutex_unlock(&r->lock);
}

li_status lii_waiter_add(lii_live *l, const li_durable_options *o)
{
    lii_durables *r = l->registry;
    lii_waiter *w;

    if (!o->ended)
        return LI_OK;
    forget_gone(r);
    w = lii_calloc(r->allocator, 1, sizeof *w);
    if (!w)
        return LI_E_NOMEM;
    w->live = l;
    w->told = o->ended;
    w->user = o->user;
    w->patience.run = run_out;
    w->patience.is_passive = 1;
    w->patience.user = w;
    w->is_impatient = o->patience_ms > 0;
    if (w->is_impatient &&
        lii_timer_set(r->engine, &w->patience, lii_engine_now_ns(r->engine) + o->patience_ms * LI_MS_NS) != LI_OK) {
        lii_free(r->allocator, w);
        return LI_E_NOMEM;
    }
    w->next = l->waiters;
    l->waiters = w;
    lii_engine_await(r->engine, 1);
    lii_live_retain(l);
    lii_look_later(r, &l->id, 0);
    return LI_OK;
}

void lii_waiters_tell(lii_live *l, lii_waiter *waiters, const li_durable_info *info)
{
    lii_durables *r = l->registry;
    lii_waiter *w, *next;

    for (w = waiters; w; w = next) {
        next = w->next;
        if (info)
            w->told(w->user, info);
        lii_engine_await(r->engine, -1);
        forget(r, w);
        lii_live_release(l);
    }
}

void lii_waiters_free(lii_durables *r, lii_waiter *waiters)
{
    lii_waiter *next;

    for (; waiters; waiters = next) {
        next = waiters->next;
        lii_free(r->allocator, waiters);
    }
}

/* ---- calls: whoever invokes a durable function waits for the end of its execution, and holds no environment
 * (DUR-9) */

typedef struct call {
    lii_durables *registry;
    li_invoke_done done;
    void *user;
} call;

static void call_ended(void *user, const li_durable_info *info)
{
    li_invoke_result result = LI_INVOKE_RESULT_INIT;
    int has_succeeded = info->status == LI_DURABLE_SUCCEEDED;
    li_slice answer = has_succeeded ? info->result : info->error;
    lii_durables *r = ((call *)user)->registry;
    uint64_t now_ms = li_engine_now_ms(r->engine);
    call *c = user;

    if (!answer.ptr)
        answer = LII_S("null");
    result.payload = answer.ptr;
    result.payload_len = answer.len;
    result.status_code = 200;
    if (has_succeeded)
        result.function_error = LI_FUNCTION_ERROR_NONE;
    else
        result.function_error = LI_FUNCTION_ERROR_UNHANDLED;
    if (now_ms > info->start_ms)
        result.duration_ns = (now_ms - info->start_ms) * LI_MS_NS;
    li_id_parse(strrchr(info->arn.ptr, '/') + 1, LI_ID_TEXT_SIZE - 1, &result.request_id);
    snprintf(result.executed_version, sizeof result.executed_version, "%s", info->version.ptr);
    c->done(c->user, LI_OK, &result, NULL);
    lii_free(r->allocator, c);
}

li_status lii_durable_call(li_engine *engine, const char *function, const char *qualifier, li_slice payload,
                           const li_invoke_options *options, li_invoke_done done, void *user, li_error *err)
{
    li_durable_options o = LI_DURABLE_OPTIONS_INIT;
    lii_durables *r = lii_durables_get(engine);
    call *c = lii_alloc(r->allocator, sizeof *c);
    li_status status;

    if (!c)
        return lii_no_memory(err, "a call");
    c->registry = r;
    c->done = done;
    c->user = user;
    if (qualifier[0])
        o.qualifier = lii_slice(qualifier, LI_Z);
    o.trace = options->trace;
    o.client_context = options->client_context;
    o.tenant = options->tenant;
    o.ended = call_ended;
    o.user = c;
    o.patience_ms = 900000; /* of a synchronous caller (DUR-9) */
    status = lii_durable_begin(r, NULL, "", lii_slice(function, LI_Z), payload, &o, NULL, err);
    if (status != LI_OK)
        lii_free(r->allocator, c);
    return status;
}
