/* begin.c - invocation that calls back instead of waiting, whole or piece by piece. */
#include "engine/base/faults.h"
#include "engine/call/call.h"
#include "engine/event/event.h"

typedef struct call {
    li_engine *engine;
    li_invoke_done done;
    void *user;
    li_stream *stream;           /* NULL: the answer comes whole */
    lii_buf *event;              /* has the payload, and gives it; NULL: it is copied */
    lii_loan *loan;              /* NULL: it is not a mapping's */
} call;

static void call_free(call *c)
{
    li_engine *engine = c->engine;

    li_stream_release(c->stream);
    lii_free(&engine->allocator, c);
}

static void call_refused(call *c, li_status status, const li_error *err)
{
    c->done(c->user, status, NULL, err);
    call_free(c);
}

/* The payload's buffer becomes the invocation's, whose old one goes to the caller: a handler may read for longer than its caller waits. */
static void exchange(const call *c, li_invocation *inv)
{
    lii_buf old = inv->input;

    if (!c->event)
        return;
    inv->input = *c->event;
    *c->event = old;
}

/* It never ran: the caller has its payload again. */
static void give_back(const call *c, li_invocation *inv)
{
    inv->loan = NULL;
    exchange(c, inv);
    if (c->event)
        c->event->len = inv->payload_len;
}

static void tell(call *c, const li_invoke_result *result, int is_gone)
{
    lii_frame frame;

    lii_frame_push(&frame, c->engine);
    if (is_gone) {
        li_error err = { .size = sizeof err };

        lii_error(&err, LI_E_CANCELLED, LI_DETAIL_NONE, NULL, "the caller has disconnected");
        c->done(c->user, LI_E_CANCELLED, NULL, &err);
    } else {
        c->done(c->user, LI_OK, result, NULL);
    }
    lii_frame_pop(&frame);
    call_free(c);
}

static void call_settled(li_invocation *inv)
{
    call *c = inv->owner;
    li_invoke_result result;
    int is_gone = 0;

    if (atomic_load_explicit(&inv->state, memory_order_relaxed) == LII_INV_IDLE) {   /* it never began */
        li_error err = { .size = sizeof err };

        lii_call_throttled(inv->function, inv->qualifier, LI_E_THROTTLED, LI_DETAIL_WORKERS, &err);
        give_back(c, inv);
        call_refused(c, LI_E_THROTTLED, &err);
        return;
    }
    if (c->stream && !lii_stream_end(inv, &is_gone))
        return;
    if (c->loan) {
        c->loan->has_timed_out = inv->answer_kind == LII_ANSWER_TIMEOUT;
        lii_loan_end(inv);
    }
    if (c->loan && inv->answer.function_error != LI_FUNCTION_ERROR_NONE && atomic_load(&c->engine->is_interrupting)) {
        call_refused(c, LI_E_CLOSED, NULL); /* so the batch uses no attempt */
        return;
    }
    lii_result_borrow(&result, inv);
    if (!c->loan || !c->loan->is_of_consumer) /* which has no use for it */
        lii_trace_copy(inv, result.trace, sizeof result.trace);
    if (c->stream && result.function_error == LI_FUNCTION_ERROR_NONE)
        result.payload_len = 0;  /* it was given in pieces */
    tell(c, &result, is_gone);
}

static void call_event_accepted(void *user, li_status status, const li_id *id)
{
    call *c = user;
    li_invoke_result result;
    li_error err = { .size = sizeof err };

    if (status != LI_OK) {
        lii_accept_refused(status, &err);
        call_refused(c, status, &err);
        return;
    }
    li_invoke_result_init(&result, sizeof result);
    lii_result_plain(&result, id, 202);
    c->done(c->user, LI_OK, &result, NULL);
    call_free(c);
}

static void begin_dry_run(call *c)
{
    li_invoke_result result;
    li_id id;

    lii_engine_new_id(c->engine, &id);
    li_invoke_result_init(&result, sizeof result);
    lii_result_plain(&result, &id, 204);
    c->done(c->user, LI_OK, &result, NULL);
    call_free(c);
}

/* Of a durable function: the answer is the end of its execution. */
static LII_COLD void execution_ended(void *user, li_status status, const li_invoke_result *result, const li_error *err)
{
    li_invoke_result told = *result;
    call *c = user;

    (void)status;
    (void)err;
    tell(c, &told, c->stream && lii_stream_give(c->stream, &told));
}

/* A batch has waited for this thread already. */
static int runs_batch_here(const li_invocation *inv)
{
    return lii_poll_has_caller(inv->function) || lii_watch_is_free(inv);
}

static li_status begin_sync(call *c, lii_target_ref *target, const char *payload, size_t len, const li_invoke_options *o,
                            li_error *err)
{
    li_engine *engine = c->engine;
    li_invocation *inv;
    lii_env *env = NULL;
    int32_t detail = 0;
    int is_batch = c->loan != NULL;
    li_status status = lii_env_acquire_named(target->function, target->qualifier, lii_measured(o->tenant),
                                             is_batch ? LII_FOR_BATCH : LII_FOR_CALL, &env, &detail);

    if ((status != LI_OK || (env->code->flags & LI_FUNCTION_DURABLE)) && lii_call_is_execution(target->function, env, o)) {
        if (is_batch && c->loan->write_event)
            return lii_error(err, LI_E_NOTSUP, LI_DETAIL_NONE, NULL, "a durable function needs the JSON event");
        return engine->turns->call(engine, target->function->name, target->qualifier, lii_slice(payload, len), o, execution_ended, c, err);
    }
    if (status != LI_OK)
        return lii_call_throttled(target->function, target->qualifier, status, detail, err);
    inv = env->invocation;
    lii_invocation_prepare(inv, payload, len);
    exchange(c, inv);
    if (lii_call_own_input(inv, payload, len, o, target->qualifier) != LI_OK) {
        give_back(c, inv);
        lii_invocation_move(inv, LII_INV_IDLE);
        lii_env_release(env);
        return lii_no_memory(err, "the payload");
    }
    lii_invocation_sync_id(inv);
    lii_call_want(inv, o);
    if (is_batch) {
        inv->loan = c->loan;
        inv->attempt = c->loan->attempt;
        inv->lacks_event = c->loan->write_event != NULL;
        if (lii_history_is_on(engine) || lii_fault_armed(engine, LII_FAULTS_EXPLORE)) /* both keep the payload */
            lii_loan_build_event(inv);
    }
    inv->on_settled = call_settled;
    inv->owner = c;
    if (c->stream)
        lii_stream_attach(c->stream, inv);
    if (env->code->run_on == LI_RUN_WORKER && atomic_load(&engine->is_threaded) && !(is_batch && runs_batch_here(inv))) {
        inv->is_on_worker = 1;
        if (!lii_job_add(inv)) {
            give_back(c, inv);
            lii_invocation_drop_response(inv);
            lii_env_release(env);
            return lii_call_throttled(target->function, target->qualifier, LI_E_THROTTLED, LI_DETAIL_WORKERS, err);
        }
    } else {
        inv->is_on_worker = !c->stream && lii_watch_is_free(inv);
        lii_job_run(inv);
    }
    return LI_OK;
}

/* The stream of what is asked is taken, also on failure. */
static li_status begin(const call *asked, const char *name, size_t name_len, const char *payload, size_t payload_len,
                       const li_invoke_options *o)
{
    li_engine *engine = asked->engine;
    call *c = lii_alloc(&engine->allocator, sizeof *c);
    li_invoke_options storage;
    li_invocation *caller;
    lii_target_ref target;
    li_status status;
    li_error err;                /* empty, though not each byte of it */

    if (!c) {
        li_stream_release(asked->stream);
        return LI_E_NOMEM;
    }
    memset(&err, 0, offsetof(li_error, subject) + 1);
    err.size = sizeof err;
    err.text[0] = '\0';
    *c = *asked;
    o = lii_trace_inherit(engine, o, &storage);
    status = lii_call_check(engine, o, &err);
    if (status == LI_OK)
        status = lii_function_find(engine, name, name_len, o->qualifier, &target, &err);
    if (status == LI_OK && lii_stop_refuses(engine, o->type) && !(c->loan && c->loan->is_of_consumer))
        status = lii_stopped(&err);
    if (status == LI_OK)
        status = lii_call_payload(engine, target.function, target.qualifier, &payload, &payload_len, o, &err);
    if (status == LI_OK && o->type == LI_DRY_RUN) {
        begin_dry_run(c);
        return LI_OK;
    }
    if (status == LI_OK && o->type == LI_EVENT)
        status = li_event_submit(engine, name, name_len, payload, payload_len, o, call_event_accepted, c, &err);
    else if (status == LI_OK && (status = lii_recursion_check(target.function, o, &err)) == LI_OK &&
             (status = lii_call_depth(engine, &caller, &err)) == LI_OK)
        status = begin_sync(c, &target, payload, payload_len, o, &err);
    if (status != LI_OK)
        call_refused(c, status, &err);
    return LI_OK;
}

li_status li_invoke_begin(li_engine *engine, const char *name, size_t name_len, const char *payload, size_t payload_len,
                          const li_invoke_options *options, li_invoke_done done, void *user)
{
    call asked = { engine, done, user, NULL, NULL, NULL };
    li_invoke_options storage;
    const li_invoke_options *o;
    li_status status;

    if (!engine || !done)
        return LI_E_INVALID;
    if (lii_is_shut(engine))
        return lii_shut(engine, NULL);
    status = lii_call_options(&storage, options, &o, NULL);
    return status == LI_OK ? begin(&asked, name, name_len, payload, payload_len, o) : status;
}

li_status lii_invoke_give(li_engine *engine, const char *name, lii_buf *event, const li_invoke_options *options, lii_loan *loan,
                          li_invoke_done done, void *user)
{
    call asked = { engine, done, user, NULL, event, loan };

    if (lii_is_shut(engine))
        return lii_shut(engine, NULL);
    if (!event)
        return begin(&asked, name, LI_Z, "{}", 2, options);
    return begin(&asked, name, LI_Z, event->data, event->len, options);
}

li_status li_invoke_stream(li_engine *engine, const char *name, size_t name_len, const char *payload, size_t payload_len,
                           const li_invoke_options *options, const li_stream_caller *caller, li_stream **stream)
{
    li_stream_caller c = LI_STREAM_CALLER_INIT;
    li_invoke_options storage;
    const li_invoke_options *o;
    call asked = { engine, NULL, NULL, NULL, NULL, NULL };
    li_stream *made;
    li_status status;

    if (stream)
        *stream = NULL;
    if (!engine || !caller)
        return LI_E_INVALID;
    if (lii_is_shut(engine))
        return lii_shut(engine, NULL);
    status = lii_options_read(&c, sizeof c, caller, "li_stream_caller", NULL);
    if (status == LI_OK)
        status = lii_call_options(&storage, options, &o, NULL);
    if (status == LI_OK && (!c.chunk || !c.done || o->type == LI_EVENT))
        status = LI_E_INVALID;
    if (status != LI_OK)
        return status;
    made = lii_stream_new(engine, &c, stream != NULL);
    if (!made)
        return LI_E_NOMEM;
    if (stream) {
        lii_stream_retain(made);
        *stream = made;
    }
    asked.done = c.done;
    asked.user = c.user;
    asked.stream = made;
    status = begin(&asked, name, name_len, payload, payload_len, o);
    if (status != LI_OK && stream) {
        li_stream_release(made);
        *stream = NULL;
    }
    return status;
}
