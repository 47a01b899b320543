/* chained_invoke.c - invokes another function on behalf of an execution, and records the result in its history (DUR-80
 * to 84). */
#include <stdio.h>

#include "base/os.h"
#include "durable/live.h"

/* A chained invoke that was made, until its end is written. Its execution may leave memory meanwhile, and has other
 * turns: registry->calls knows what is out. */
typedef struct call {
    lii_timer timer; /* what could not be done now is done again */
    lii_durables *registry;
    li_id execution;
    li_id request;   /* its invocation, when it is somebody's work */
    uint32_t number; /* of the operation */
    int32_t kind; /* how it ended, with one of these texts, if that could not be written; 0: it has to be made again */
    li_slice payload, error; /* in said */
    lii_buf said;
    char id[]; /* of the operation, as of a callback */
} call;

/* Whether a name says which version or alias it means. A function may be called function, and its account can stand
 * before it. */
static int has_qualifier(li_slice name)
{
    const char *colon;
    size_t before;

    if (name.len == 0)
        return 0;
    colon = lii_memrchr(name.ptr, ':', name.len);
    if (!colon)
        return 0;
    before = (size_t)(colon - name.ptr);
    if (before + 1 == name.len)
        return 0;
    if (colon[1] == '$')
        return 1;
    if (before >= 8 && memcmp(colon - 8, "function", 8) == 0)
        return 0;
    if (before >= 12 && strspn(colon - 12, "0123456789") == 12) /* an account ID, if it is the whole field */
        return before > 12 && colon[-13] != ':';
    return 1;
}

li_status lii_target_name(lii_durables *r, lii_update *u, char arn[LI_DURABLE_ARN_SIZE], char version[24],
                          int is_foreign, li_error *err)
{
    li_error why = LI_ERROR_INIT;
    li_function_info info;
    li_status status;
    lii_head head;
    li_id id;

    if (u->function.len == 0)
        return LI_OK; /* the rules say it */
    info.size = sizeof info;
    status = lii_function_describe(r->engine, u->function.ptr, u->function.len, NULL, 0, &info, &why);
    if (why.detail == LI_DETAIL_OTHER_ACCOUNT || why.detail == LI_DETAIL_OTHER_REGION)
        return lii_fail(err, LI_E_INVALID, LI_DETAIL_NONE, u->function.ptr, u->function.len,
                        "Cannot start a CHAINED_INVOKE on a function in another %s.",
                        why.detail == LI_DETAIL_OTHER_ACCOUNT ? "account" : "region");
    if (status == LI_E_VALIDATION || status == LI_E_INVALID)
        return lii_fail(err, LI_E_INVALID, LI_DETAIL_NONE, u->function.ptr, u->function.len,
                        "Invalid function ARN '%.*s'", LII_TEXT(u->function));
    if (status != LI_OK)
        return LI_OK; /* it is said when it is invoked (DUR-82) */
    memset(&head, 0, sizeof head);
    memcpy(head.function, info.name, sizeof head.function);
    memcpy(head.version, info.full_version, sizeof info.full_version);
    memcpy(version, info.full_version, sizeof info.full_version);
    u->version = lii_slice(version, LI_Z);
    if (!(info.flags & LI_FUNCTION_DURABLE) || (is_foreign && !has_qualifier(u->function)))
        return LI_OK;
    lii_live_new_id(r->engine, &id);
    lii_arn_write(r->engine, &head, &id, arn);
    u->arn = lii_slice(arn, LI_Z);
    return LI_OK;
}

static int is_out(lii_durables *r, const lii_buf *id)
{
    int is_there;

    pthread_mutex_lock(&r->lock);
    is_there = lii_table_get(&r->calls, id->data, id->len) != NULL;
    pthread_mutex_unlock(&r->lock);
    return is_there;
}

static void call_free(call *c)
{
    lii_durables *r = c->registry;

    pthread_mutex_lock(&r->lock);
    lii_table_remove(&r->calls, c->id, strlen(c->id));
    pthread_mutex_unlock(&r->lock);
    lii_tenant_forget(r, &c->request);
    lii_buf_fini(&c->said);
    lii_free(r->allocator, c);
}

/* It is out until then: nobody else makes it. */
static void put_off(call *c)
{
    lii_durables *r = c->registry;

    if (lii_timer_set(r->engine, &c->timer, lii_engine_now_ns(r->engine) + LII_RETRY_MS * LI_MS_NS) != LI_OK)
        call_free(c); /* the next start of the engine finds it */
}

/* Its end, for its execution. When the store fails now the answer is kept: the function does not run once more for
 * that, unless there is no memory for it. */
static void end_call(call *c, int32_t kind, li_slice payload, li_slice error)
{
    li_status status =
        lii_operation_end(c->registry, lii_slice(c->id, LI_Z), LII_TYPE_CHAINED_INVOKE, kind, payload, error, NULL);
    li_slice said = error.ptr ? error : payload;

    if (!lii_will_pass(status)) {
        call_free(c);
        return;
    }
    if (!c->kind && lii_buf_add(&c->said, said.ptr ? said.ptr : "", said.len) == LI_OK &&
        lii_buf_add_byte(&c->said, '\0') == LI_OK) {
        c->kind = kind;
        c->error = lii_slice(error.ptr ? c->said.data : NULL, error.len);
        c->payload = lii_slice(payload.ptr ? c->said.data : NULL, payload.len);
    }
    put_off(c);
}

static void call_again(lii_timer *timer)
{
    call *c = timer->user;
    lii_durables *r = c->registry;
    li_id id = c->execution;
    lii_operation *o;
    li_status status;
    lii_live *live;

    if (c->kind) {
        end_call(c, c->kind, c->payload, c->error);
        return;
    }
    live = lii_live_open(r, &id, &status);
    if (!live && lii_will_pass(status)) {
        put_off(c);
        return;
    }
    for (o = live ? live->x.open : NULL; o; o = o->next_open)
        if (o->number == c->number)
            o->is_called = 0;
    call_free(c);
    if (live) {
        lii_live_close(live);
        lii_calls_later(r, &id, 0);
    }
}

/* With the lock of its execution. */
static call *call_new(const lii_live *live, const lii_operation *o, const lii_buf *id)
{
    lii_durables *r = live->registry;
    call *c;
    li_status status;

    if (id->status != LI_OK)
        return NULL;
    c = lii_calloc(r->allocator, 1, sizeof *c + id->len + 1);
    if (!c)
        return NULL;
    c->timer.run = call_again;
    c->timer.user = c;
    c->timer.is_once = 1;
    c->registry = r;
    c->execution = live->id;
    c->number = o->number;
    lii_buf_init(&c->said, r->allocator);
    memcpy(c->id, id->data, id->len);
    pthread_mutex_lock(&r->lock);
    status = lii_table_put(&r->calls, c->id, id->len, c, NULL);
    pthread_mutex_unlock(&r->lock);
    if (status == LI_OK)
        return c;
    lii_free(r->allocator, c);
    return NULL;
}

/* What Invoke would have said (DUR-82). */
static const char *code_of(li_status status)
{
    if (status == LI_E_NOT_FOUND)
        return "ResourceNotFoundException";
    if (status == LI_E_INVALID || status == LI_E_VALIDATION)
        return "InvalidParameterValueException";
    if (status == LI_E_JSON)
        return "InvalidRequestContentException";
    if (status == LI_E_TOO_LARGE)
        return "RequestEntityTooLargeException";
    if (status == LI_E_THROTTLED || status == LI_E_FULL)
        return "TooManyRequestsException";
    if (status == LI_E_RECURSION)
        return "RecursiveInvocationException";
    return "ServiceException";
}

static void answered(void *user, li_status status, const li_invoke_result *result, const li_error *err)
{
    call *c = user;
    li_slice payload = { NULL, 0 };
    li_slice error = { NULL, 0 };
    char missing[sizeof((li_error *)0)->subject + 40] = "";
    lii_json_writer w;
    lii_buf text;

    if (lii_will_pass(status)) { /* it has not run */
        put_off(c);
        return;
    }
    lii_buf_init(&text, c->registry->allocator);
    if (status == LI_OK && result->function_error == LI_FUNCTION_ERROR_NONE && result->payload_len > LII_PAYLOAD_MOST) {
        error = LII_S(
            "{\"ErrorMessage\":\"CHAINED_INVOKE output payload size must be less than or equal to 1048576 bytes.\"}");
    } else if (status == LI_OK && result->function_error == LI_FUNCTION_ERROR_NONE) {
        payload = lii_slice(result->payload, result->payload_len);
    } else if (status == LI_OK) {
        error = lii_error_read(lii_slice(result->payload, result->payload_len), &text);
    } else {
        lii_json_begin(&w, &text);
        lii_json_open(&w, '{');
        lii_json_member_string(&w, "ErrorType", code_of(status), LI_Z);
        if (err && err->detail == LI_DETAIL_FUNCTION_NOT_FOUND)
            snprintf(missing, sizeof missing, "Function not found: %s%s", err->subject,
                     has_qualifier(lii_slice(err->subject, LI_Z)) ? "" : ":$LATEST");
        if (missing[0])
            lii_json_member_string(&w, "ErrorMessage", missing, LI_Z);
        else if (err && err->text[0])
            lii_json_member_string(&w, "ErrorMessage", err->text, LI_Z);
        else
            lii_json_member_string(&w, "ErrorMessage", li_strerror(status), LI_Z);
        lii_json_close(&w, '}');
        error = lii_slice(text.data, text.len);
    }
    if (lii_is_without_code(c->registry, error)) /* written as invoked by nobody */
        end_call(c, LII_EVENT_INVOKED, payload, payload);
    else if (error.ptr)
        end_call(c, LI_DURABLE_INVOKE_FAILED, payload, error);
    else
        end_call(c, LI_DURABLE_INVOKE_SUCCEEDED, payload, error);
    lii_buf_fini(&text);
}

/* An error: the call is still the caller's. */
static li_status invoke_plain(call *c, const lii_operation *o, li_slice trace, li_error *err)
{
    li_invoke_options options = LI_INVOKE_OPTIONS_INIT;
    li_function_info info = { .size = sizeof info };
    lii_durables *r = c->registry;
    li_status status = LI_OK;

    /* it would have an execution by now, if its name had said more (DUR-81) */
    if (lii_function_describe(r->engine, o->called->target.ptr, o->called->target.len, NULL, 0, &info, NULL) == LI_OK &&
        (info.flags & LI_FUNCTION_DURABLE) && !has_qualifier(o->called->target))
        return lii_fail(err, LI_E_INVALID, LI_DETAIL_NONE, NULL, 0,
                        "You cannot invoke a durable function using an unqualified ARN.");
    options.trace = trace;
    options.client_context = o->called->context;
    if (o->called->tenant.len > 0 && (info.flags & LI_FUNCTION_PER_TENANT))
        options.tenant = o->called->tenant;
    if (o->called->tenant.len > 0) {
        lii_engine_new_id(r->engine, &c->request);
        options.flags = LI_INVOKE_WITH_ID;
        options.request_id = c->request;
        status = lii_tenant_keep(r, &c->request, o->called->tenant);
    }
    if (status == LI_OK)
        status = li_invoke_begin(r->engine, o->called->target.ptr, o->called->target.len, o->called->input.ptr,
                                 o->called->input.len, &options, answered, c);
    return status;
}

/* It goes on by itself, whatever becomes of the host that began it. */
static void note_begun(lii_live *live, li_slice id)
{
    lii_operation *o;
    li_durable_event e;

    pthread_mutex_lock(&live->lock);
    o = lii_operation_find(&live->x, id);
    if (o && o->is_open && !o->called->host.len) {
        e = lii_event_of(o, LII_EVENT_INVOKED, lii_durable_now_ms(live->registry->engine));
        e.version = lii_slice(live->registry->host, LI_Z);
        lii_live_add(live, &e, NULL); /* if not, it is looked after once more */
    }
    pthread_mutex_unlock(&live->lock);
}

/* A durable one begins once, by the id that was written before. */
static li_status invoke_durable(lii_live *live, const lii_operation *o, li_slice callback, li_slice trace,
                                li_error *err)
{
    lii_durables *r = live->registry;

    li_durable_options options = LI_DURABLE_OPTIONS_INIT;
    char parent[sizeof((lii_head *)0)->parent];
    li_status status;
    lii_live *there;
    li_id id;

    if (lii_live_read_arn(r, o->called->arn, &id, err) != LI_OK || callback.len >= sizeof parent)
        return LI_E_INVALID;
    there = lii_live_open(r, &id, &status);
    if (there) {
        int has_ended = there->x.status != LI_DURABLE_RUNNING;
        int is_refused = there->is_beginning || lii_was_refused(&there->x);
        /* whoever began it takes it back, unless that was in another life, or at a host that has died */
        int is_left = is_refused && !there->is_beginning &&
                      (!r->host[0] || lii_durable_now_ms(r->engine) >= there->x.end_ms + LII_YOUNG_MS);

        pthread_mutex_unlock(&there->lock);
        if (is_refused) { /* its event was, and its rows are still to be taken back: then it begins anew */
            if (is_left)
                lii_take_back(there);
            lii_live_release(there);
            return LI_E_BUSY;
        }
        if (has_ended)
            lii_live_ended(there); /* says it again */
        else if (r->host[0] && lii_recover_one(r, &id, 1) == LI_OK)
            note_begun(live, o->id);
        lii_live_release(there);
        return LI_OK;
    }
    if (status != LI_E_NOT_FOUND) /* it has begun, and cannot be read */
        return lii_fail(err, status, LI_DETAIL_NONE, o->called->arn.ptr, o->called->arn.len, "%s", li_strerror(status));
    memcpy(parent, callback.ptr, callback.len);
    parent[callback.len] = '\0';
    options.trace = trace;
    options.tenant = o->called->tenant;
    options.client_context = o->called->context;
    status = lii_durable_begin(r, &id, parent, o->called->target, o->called->input, &options, NULL, err);
    /* another host has begun it; or somebody looks still at the one that was taken back */
    if (status != LI_E_CONFLICT)
        return status;
    if (!r->host[0])
        return LI_E_BUSY;
    return LI_OK;
}

lii_operation *lii_call_next(const lii_execution *x, uint32_t from)
{
    lii_operation *o;
    lii_operation *found = NULL;

    for (o = x->open; o; o = o->next_open) {
        if (o->type != LII_TYPE_CHAINED_INVOKE || o->is_called || o->number < from)
            continue;
        if (!found || o->number < found->number)
            found = o;
    }
    return found;
}

/* Whether this host may invoke the function. Of several that share the execution one writes down that it does, and the
 * others leave it to him as long as he lives. A durable function needs none of that: it begins once. */
static int may_call(lii_live *live, const lii_operation *o)
{
    lii_durables *r = live->registry;
    li_durable_event e;

    if (!r->host[0] || o->called->arn.ptr || lii_slice_is(o->called->host, r->host))
        return 1;
    if (o->called->host.len > 0 &&
        lii_store_get(r->engine, LII_S(LII_HOSTS), o->called->host, lii_discard, NULL) != LI_E_NOT_FOUND)
        return 0;
    e = lii_event_of(o, LII_EVENT_INVOKED, lii_durable_now_ms(r->engine));
    e.version = lii_slice(r->host, LI_Z);
    return lii_live_add(live, &e, NULL) == LI_OK; /* another may have been first */
}

/* The next one that was not made in this life, copied: its texts stay where they are while the execution is in memory.
 * It is out from now on. NULL: there is none, or *is_short: no memory for it. */
static call *next_call(lii_live *live, lii_operation *out, lii_buf *trace, int *is_short)
{
    lii_operation *found = NULL;
    uint32_t from = 0;
    call *c = NULL;
    lii_buf id;

    lii_buf_init(&id, live->registry->allocator);
    pthread_mutex_lock(&live->lock);
    while (!c && live->x.status == LI_DURABLE_RUNNING) {
        found = lii_call_next(&live->x, from);
        if (!found)
            break;
        from = found->number + 1;
        lii_buf_clear(&id);
        lii_callback_id(live, found->id, &id);
        if (id.status == LI_OK && is_out(live->registry, &id)) {
            found->is_called = 1;
        } else if (may_call(live, found)) {
            c = call_new(live, found, &id);
            found->is_called = c != NULL;
            if (!c)
                *is_short = 1;
        }
    }
    if (c) {
        *out = *found;
        lii_buf_clear(trace);
        if (found->called->trace.ptr)
            lii_buf_add(trace, found->called->trace.ptr, found->called->trace.len);
        else if (live->trace.len > 0)
            lii_buf_add(trace, live->trace.data, live->trace.len);
        else
            lii_buf_add(trace, live->x.trace.ptr, live->x.trace.len);
    }
    pthread_mutex_unlock(&live->lock);
    lii_buf_fini(&id);
    return c;
}

static void invoke_all(lii_timer *timer)
{
    lii_deferred *l = timer->user;
    int is_short = 0;
    li_status status;
    lii_live *live = lii_live_open(l->registry, &l->id, &status);
    lii_operation o;
    lii_buf trace;
    call *c;

    lii_buf_init(&trace, l->registry->allocator);
    if (live)
        pthread_mutex_unlock(&live->lock);
    else
        is_short = lii_will_pass(status);
    while (live && (c = next_call(live, &o, &trace, &is_short)) != NULL) {
        li_slice chain = lii_slice(trace.len > 0 ? trace.data : NULL, trace.len);
        li_error err = LI_ERROR_INIT;

        if (o.called->arn.ptr)
            status = invoke_durable(live, &o, lii_slice(c->id, LI_Z), chain, &err);
        else
            status = invoke_plain(c, &o, chain, &err);
        if (status != LI_OK)
            answered(c, status, NULL, &err);
        else if (o.called->arn.ptr)
            call_free(c); /* what was begun says itself how it ends */
    }
    if (is_short)
        lii_calls_later(l->registry, &l->id, LII_RETRY_MS);
    lii_buf_fini(&trace);
    if (live)
        lii_live_release(live);
    lii_deferred_end(l);
}

void lii_calls_later(lii_durables *r, const li_id *id, uint64_t delay_ms)
{
    lii_defer(r, id, delay_ms, invoke_all);
}

void lii_calls_end(lii_durables *r)
{
    lii_table_slot *slot;
    size_t i;

    for (i = 0; (slot = lii_table_next(&r->calls, &i)) != NULL; i++) {
        lii_buf_fini(&((call *)slot->value)->said);
        lii_free(r->allocator, slot->value);
    }
    lii_table_fini(&r->calls);
}
