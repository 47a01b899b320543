/* addon.c - the library for Node: what engine.js needs of it, on Node-API alone. Objects of the library are numbers in JavaScript, their
 * addresses; nothing outside this package sees one. All calls come from Node's own thread. */
#define NAPI_VERSION 8
#include <node_api.h>

#include <lambdainvoke/lambdainvoke.h>
#include <lambdainvoke/pattern.h>
#include <lambdainvoke/services.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { ARGUMENTS = 8 };

typedef struct world {
    li_clock *clock;
    li_engine *engine;
} world;

/* A function of JavaScript that the library calls. */
typedef struct callback {
    napi_env env;
    napi_ref function;
} callback;

/* The arguments of a call. Texts live until it ends. */
typedef struct call {
    napi_env env;
    napi_value v[ARGUMENTS];
    char *texts[ARGUMENTS];
} call;

static void call_begin(call *c, napi_env env, napi_callback_info info)
{
    size_t n = ARGUMENTS;

    memset(c, 0, sizeof *c);
    c->env = env;
    napi_get_cb_info(env, info, &n, c->v, NULL, NULL);
}

static napi_value call_end(call *c, napi_value result)
{
    int i;

    for (i = 0; i < ARGUMENTS; i++)
        free(c->texts[i]);
    return result;
}

static double number(const call *c, int i)
{
    double value = 0;

    napi_get_value_double(c->env, c->v[i], &value);
    return value;
}

static void *pointer(const call *c, int i)
{
    return (void *)(uintptr_t)number(c, i);
}

/* {NULL, 0} for undefined. */
static li_slice text(call *c, int i)
{
    li_slice slice = { NULL, 0 };
    size_t len = 0;
    char *copy;

    if (napi_get_value_string_utf8(c->env, c->v[i], NULL, 0, &len) != napi_ok || (copy = malloc(len + 1)) == NULL)
        return slice;
    napi_get_value_string_utf8(c->env, c->v[i], copy, len + 1, &len);
    c->texts[i] = copy;
    slice.ptr = copy;
    slice.len = len;
    return slice;
}

static napi_value of_number(napi_env env, double number)
{
    napi_value value = NULL;

    napi_create_double(env, number, &value);
    return value;
}

static napi_value of_pointer(napi_env env, const void *pointer)
{
    return of_number(env, (double)(uintptr_t)pointer);
}

static napi_value of_text(napi_env env, const char *text, size_t len)
{
    napi_value value = NULL;

    if (text)
        napi_create_string_utf8(env, text, len == LI_Z ? NAPI_AUTO_LENGTH : len, &value);
    else
        napi_get_undefined(env, &value);
    return value;
}

static napi_value new_error(napi_env env, li_status status, const li_error *err)
{
    napi_value error = NULL;

    napi_create_error(env, of_text(env, li_status_name(status), LI_Z), of_text(env, err && err->text[0] ? err->text : li_strerror(status), LI_Z), &error);
    return error;
}

/* Ends a call: throws what it was refused with. */
static napi_value checked(call *c, li_status status, const li_error *err, napi_value result)
{
    if (status != LI_OK)
        napi_throw(c->env, new_error(c->env, status, err));
    return call_end(c, result);
}

/* ---- calls from the library */

static callback *callback_new(napi_env env, napi_value function)
{
    callback *b = calloc(1, sizeof *b);

    if (b && (b->env = env, napi_create_reference(env, function, 1, &b->function)) != napi_ok) {
        free(b);
        b = NULL;
    }
    return b;
}

static void callback_free(void *user)
{
    callback *b = user;

    napi_delete_reference(b->env, b->function);
    free(b);
}

static napi_value callback_call(const callback *b, size_t n, const napi_value *arguments)
{
    napi_value global, function, result = NULL;

    napi_get_global(b->env, &global);
    napi_get_reference_value(b->env, b->function, &function);
    napi_call_function(b->env, global, function, n, arguments, &result);
    return result;
}

/* The answer is a text; a number is LI_PENDING or LI_FAILED. */
static int32_t run(li_invocation *invocation, void *environment, void *user)
{
    const callback *b = user;
    napi_handle_scope scope;
    napi_value arguments[6], result;
    napi_valuetype type = napi_undefined;
    char stack[1024], *answer = stack;
    size_t len;
    const char *payload = li_invocation_get_payload(invocation, &len);
    double verdict = LI_FAILED;

    (void)environment;
    if (napi_open_handle_scope(b->env, &scope) != napi_ok)
        return LI_FAILED;
    arguments[0] = of_pointer(b->env, invocation);
    arguments[1] = of_text(b->env, payload, len);
    arguments[2] = of_text(b->env, li_invocation_get_request_id(invocation), LI_Z);
    arguments[3] = of_text(b->env, li_invocation_get_version(invocation), LI_Z);
    arguments[4] = of_text(b->env, li_invocation_get_invoked_arn(invocation), LI_Z);
    arguments[5] = of_text(b->env, li_invocation_get_client_context(invocation, NULL), LI_Z);
    result = callback_call(b, 6, arguments);
    if (result)
        napi_typeof(b->env, result, &type);
    if (type == napi_number) {
        napi_get_value_double(b->env, result, &verdict);
    } else if (type == napi_string && napi_get_value_string_utf8(b->env, result, NULL, 0, &len) == napi_ok &&
               (len < sizeof stack || (answer = malloc(len + 1)) != NULL)) {
        napi_get_value_string_utf8(b->env, result, answer, len + 1, &len);
        verdict = li_invocation_respond(invocation, answer, len) == LI_OK ? LI_DONE : LI_FAILED;
        if (answer != stack)
            free(answer);
    }
    napi_close_handle_scope(b->env, scope);
    return (int32_t)verdict;
}

static void done(void *user, li_status status, const li_invoke_result *result, const li_error *err)
{
    callback *b = user;
    napi_handle_scope scope;
    napi_value arguments[6];
    char id[LI_ID_TEXT_SIZE];
    size_t n = 1;

    napi_open_handle_scope(b->env, &scope);
    if (status != LI_OK) {
        arguments[0] = new_error(b->env, status, err);
    } else {
        napi_get_undefined(b->env, &arguments[0]);
        li_id_format(&result->request_id, id);
        arguments[1] = of_text(b->env, result->payload ? result->payload : "null", result->payload ? result->payload_len : LI_Z);
        arguments[2] = of_number(b->env, result->function_error);
        arguments[3] = of_text(b->env, result->log_tail ? result->log_tail : "", result->log_tail ? result->log_tail_len : 0);
        arguments[4] = of_text(b->env, id, LI_Z);
        arguments[5] = of_number(b->env, (double)result->duration_ns / 1e6);
        n = 6;
    }
    callback_call(b, n, arguments);
    napi_close_handle_scope(b->env, scope);
    callback_free(b);
}

static void answered(void *user, const li_trigger_answer *answer)
{
    callback *b = user;
    napi_handle_scope scope;
    napi_value arguments[4];

    napi_open_handle_scope(b->env, &scope);
    arguments[0] = of_text(b->env, answer->verdict, LI_Z);
    arguments[1] = of_number(b->env, answer->status);
    arguments[2] = of_text(b->env, answer->body, answer->body_len);
    arguments[3] = of_number(b->env, (double)answer->n_matched);
    callback_call(b, 4, arguments);
    napi_close_handle_scope(b->env, scope);
    callback_free(b);
}

/* ---- calls from engine.js: the engine's number comes first, or the invocation's */

#define CALL(name)                                              \
    static napi_value name(napi_env env, napi_callback_info info)

#define BEGIN                 \
    li_error err = LI_ERROR_INIT; \
    call c;                   \
    (void)err;                \
    call_begin(&c, env, info)

/* (is real, first wall reading in ms) */
CALL(open_engine)
{
    li_clock_virtual_options clock = LI_CLOCK_VIRTUAL_OPTIONS_INIT;
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    world *w = calloc(1, sizeof *w);
    li_status status = w ? LI_OK : LI_E_NOMEM;
    BEGIN;

    if (number(&c, 1) > 0)
        clock.wall_ms = (uint64_t)number(&c, 1);
    if (status == LI_OK)
        status = number(&c, 0) != 0 ? li_clock_real_new(NULL, &w->clock) : li_clock_virtual_new(NULL, &clock, &w->clock);
    if (status == LI_OK) {
        options.clock = w->clock;
        options.codec = li_codec_builtin();
        status = li_engine_new(&w->engine, &options, &err);
    }
    if (status == LI_OK)
        status = li_services_add(w->engine, &err);
    if (status != LI_OK && w) {
        li_engine_free(w->engine);
        li_clock_free(w->clock);
        free(w);
    }
    return checked(&c, status, &err, status == LI_OK ? of_pointer(env, w) : NULL);
}

CALL(close_engine)
{
    BEGIN;
    world *w = pointer(&c, 0);
    li_status status;

    li_engine_run_until_idle(w->engine, NULL);
    status = li_engine_free(w->engine);
    if (status == LI_OK) {
        li_clock_free(w->clock);
        free(w);
    }
    return checked(&c, status, &err, NULL);
}

/* (engine, name, handler, time-out in ms, memory in MB, reserved concurrency or -1, dead-letter queue's ARN) */
CALL(add_function)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;
    BEGIN;
    world *w = pointer(&c, 0);

    spec.name = text(&c, 1);
    spec.handler = run;
    spec.user = callback_new(env, c.v[2]);
    spec.release = callback_free;
    spec.timeout_ms = (uint32_t)number(&c, 3);
    spec.memory_mb = (uint32_t)number(&c, 4);
    if (number(&c, 5) >= 0)
        spec.reserved_concurrency = (int64_t)number(&c, 5);
    spec.dead_letter_target = text(&c, 6);
    return checked(&c, spec.user ? li_function_register(w->engine, &spec, NULL, &err) : LI_E_NOMEM, &err, NULL);
}

/* (engine, name, ARN on success, ARN on failure, greatest age in s or -1, retries or -1) */
CALL(configure_events)
{
    li_event_config config = LI_EVENT_CONFIG_INIT;
    BEGIN;
    world *w = pointer(&c, 0);
    li_slice name = text(&c, 1);

    config.on_success = text(&c, 2);
    config.on_failure = text(&c, 3);
    config.max_age_s = (int64_t)number(&c, 4);
    config.max_retries = (int64_t)number(&c, 5);
    return checked(&c, li_event_config_put(w->engine, name.ptr, name.len, NULL, 0, &config, NULL, &err), &err, NULL);
}

/* (engine, name, payload, callback) */
CALL(invoke)
{
    li_invoke_options options = LI_INVOKE_OPTIONS_INIT;
    BEGIN;
    world *w = pointer(&c, 0);
    li_slice name = text(&c, 1), payload = text(&c, 2);
    callback *b = callback_new(env, c.v[3]);
    li_status status = LI_E_NOMEM;

    options.log_type = LI_LOG_TYPE_TAIL;
    if (b && (status = li_invoke_begin(w->engine, name.ptr, name.len, payload.ptr, payload.len, &options, done, b)) != LI_OK)
        callback_free(b);
    return checked(&c, status, NULL, NULL);
}

/* (engine, name, payload): the request id */
CALL(send_event)
{
    BEGIN;
    world *w = pointer(&c, 0);
    li_slice name = text(&c, 1), payload = text(&c, 2);
    char id_text[LI_ID_TEXT_SIZE] = "";
    li_id id;
    li_status status = li_invoke_event(w->engine, name.ptr, name.len, payload.ptr, payload.len, NULL, &id, &err);

    if (status == LI_OK)
        li_id_format(&id, id_text);
    return checked(&c, status, &err, of_text(env, id_text, LI_Z));
}

/* (engine, request id): [state, accepted, start, end, status, function error, start, …] */
CALL(outcome)
{
    li_outcome o = LI_OUTCOME_INIT;
    BEGIN;
    world *w = pointer(&c, 0);
    li_slice id_text = text(&c, 1);
    napi_value list = NULL;
    uint32_t n = 0, i;
    li_id id;
    li_status status = li_id_parse(id_text.ptr, id_text.len, &id);

    if (status == LI_OK)
        status = li_event_outcome(w->engine, &id, &o);
    if (status == LI_OK) {
        napi_create_array(env, &list);
        napi_set_element(env, list, n++, of_number(env, o.state));
        napi_set_element(env, list, n++, of_number(env, (double)o.accepted_ms));
        for (i = 0; i < o.n_attempts; i++) {
            napi_set_element(env, list, n++, of_number(env, (double)o.attempts[i].start_ms));
            napi_set_element(env, list, n++, of_number(env, (double)o.attempts[i].end_ms));
            napi_set_element(env, list, n++, of_number(env, o.attempts[i].status_code));
            napi_set_element(env, list, n++, of_number(env, o.attempts[i].function_error));
        }
        li_outcome_fini(&o);
    }
    return checked(&c, status, NULL, list);
}

/* (engine, ns): what is left of them, because a handler is at work */
CALL(advance)
{
    BEGIN;
    world *w = pointer(&c, 0);
    uint64_t left = 0;
    li_status status = li_clock_advance(w->clock, (uint64_t)number(&c, 1), &left);

    return checked(&c, status, NULL, of_number(env, (double)left));
}

/* (engine): run what is due now */
CALL(step)
{
    BEGIN;
    world *w = pointer(&c, 0);

    return checked(&c, li_engine_run_until_idle(w->engine, NULL), NULL, NULL);
}

/* (engine): [now in ns, the same when something is due next, or Infinity; Unix milliseconds] */
CALL(times)
{
    BEGIN;
    world *w = pointer(&c, 0);
    uint64_t next = li_engine_next_deadline(w->engine);
    napi_value list = NULL;

    napi_create_array(env, &list);
    napi_set_element(env, list, 0, of_number(env, (double)li_clock_now_ns(w->clock)));
    napi_set_element(env, list, 1, of_number(env, next == LI_NEVER ? 1.0 / 0.0 : (double)next));
    napi_set_element(env, list, 2, of_number(env, (double)li_engine_now_ms(w->engine)));
    return call_end(&c, list);
}

/* (engine, name, visibility time-out in ms, greatest number of receives, dead-letter queue's name) */
CALL(add_queue)
{
    li_local_queue_options options = LI_LOCAL_QUEUE_OPTIONS_INIT;
    li_local_queue *queue = NULL;
    BEGIN;
    world *w = pointer(&c, 0);
    li_status status;

    options.name = text(&c, 1);
    options.visibility_timeout_ms = (uint64_t)number(&c, 2);
    options.max_receive_count = (uint64_t)number(&c, 3);
    options.dead_letter_queue = text(&c, 4);
    status = li_local_queue_new(w->engine, &options, &queue, &err);
    return checked(&c, status, &err, of_pointer(env, queue));
}

CALL(send_message)
{
    BEGIN;
    li_slice body = text(&c, 1);

    return checked(&c, li_local_queue_send(pointer(&c, 0), body.ptr, body.len, NULL, 0, NULL), NULL, NULL);
}

CALL(messages)
{
    BEGIN;
    li_local_message message = { 0 };
    napi_value list = NULL;
    uint32_t i;

    message.size = sizeof message;
    napi_create_array(env, &list);
    for (i = 0; li_local_queue_peek(pointer(&c, 0), i, &message) == LI_OK; i++)
        napi_set_element(env, list, i, of_text(env, message.body, message.body_len));
    return call_end(&c, list);
}

/* (engine, kind, function, options) */
CALL(add_trigger)
{
    li_trigger_spec spec = LI_TRIGGER_SPEC_INIT;
    BEGIN;
    world *w = pointer(&c, 0);

    spec.kind = text(&c, 1);
    spec.function = text(&c, 2);
    spec.options = text(&c, 3);
    return checked(&c, li_trigger_add(w->engine, &spec, NULL, &err), &err, NULL);
}

/* (engine, queue's ARN, function, batch size, window in ms, filters, response types) */
CALL(add_mapping)
{
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;
    BEGIN;
    world *w = pointer(&c, 0);

    spec.source_arn = text(&c, 1);
    spec.function = text(&c, 2);
    spec.batch_size = (uint32_t)number(&c, 3);
    spec.window_ms = (uint64_t)number(&c, 4);
    spec.filters = text(&c, 5);
    spec.filtering = li_pattern_filter_ops();
    spec.response_types = (uint32_t)number(&c, 6);
    return checked(&c, li_mapping_create(w->engine, &spec, NULL, &err), &err, NULL);
}

/* (engine, kind, occurrence, callback) */
CALL(occur)
{
    BEGIN;
    world *w = pointer(&c, 0);
    li_slice kind = text(&c, 1), what = text(&c, 2);
    callback *b = callback_new(env, c.v[3]);
    li_status status = LI_E_NOMEM;

    if (b && (status = li_trigger_occur_begin(w->engine, kind.ptr, kind.len, what.ptr, what.len, answered, b, &err)) != LI_OK)
        callback_free(b);
    return checked(&c, status, &err, NULL);
}

/* (engine, plan or undefined) */
CALL(faults)
{
    BEGIN;
    world *w = pointer(&c, 0);
    li_slice plan = text(&c, 1);

    li_faults_clear(w->engine);
    return checked(&c, plan.ptr ? li_faults_apply(w->engine, plan.ptr, plan.len, &err) : LI_OK, &err, NULL);
}

CALL(set_config)
{
    BEGIN;
    world *w = pointer(&c, 0);
    li_slice name = text(&c, 1);

    return checked(&c, li_config_set(w->engine, name.ptr, (int64_t)number(&c, 2), &err), &err, NULL);
}

/* ---- of an invocation. A completion that comes too late is no error here. */

CALL(respond)
{
    BEGIN;
    li_slice answer = text(&c, 1);

    li_invocation_respond(pointer(&c, 0), answer.ptr, answer.len);
    return checked(&c, LI_OK, &err, NULL);
}

CALL(fail)
{
    BEGIN;
    li_slice document = text(&c, 1);

    li_invocation_fail_document(pointer(&c, 0), document.ptr, document.len, 0);
    return checked(&c, LI_OK, &err, NULL);
}

CALL(exit_runtime)
{
    BEGIN;

    li_invocation_exit(pointer(&c, 0), (int32_t)number(&c, 1));
    return checked(&c, LI_OK, &err, NULL);
}

CALL(hold)
{
    BEGIN;

    li_invocation_hold_clock(pointer(&c, 0), number(&c, 1) != 0);
    return checked(&c, LI_OK, &err, NULL);
}

CALL(write_log)
{
    BEGIN;
    li_slice line = text(&c, 1);

    return checked(&c, li_invocation_log(pointer(&c, 0), line.ptr, line.len), &err, NULL);
}

CALL(is_cancelled)
{
    BEGIN;

    return checked(&c, LI_OK, &err, of_number(env, li_invocation_is_cancelled(pointer(&c, 0))));
}

CALL(remaining)
{
    BEGIN;

    return checked(&c, LI_OK, &err, of_number(env, (double)li_invocation_remaining_ms(pointer(&c, 0))));
}

NAPI_MODULE_INIT()
{
    static const struct {
        const char *name;
        napi_callback function;
    } functions[] = {
        { "open", open_engine }, { "close", close_engine }, { "addFunction", add_function }, { "configureEvents", configure_events },
        { "invoke", invoke }, { "send", send_event }, { "outcome", outcome }, { "advance", advance }, { "step", step }, { "times", times },
        { "addQueue", add_queue }, { "sendMessage", send_message }, { "messages", messages }, { "addTrigger", add_trigger },
        { "addMapping", add_mapping }, { "occur", occur }, { "faults", faults }, { "set", set_config }, { "respond", respond },
        { "fail", fail }, { "exit", exit_runtime }, { "hold", hold }, { "log", write_log }, { "isCancelled", is_cancelled },
        { "remaining", remaining }
    };
    napi_value function;
    size_t i;

    for (i = 0; i < sizeof functions / sizeof *functions; i++)
        if (napi_create_function(env, functions[i].name, NAPI_AUTO_LENGTH, functions[i].function, NULL, &function) == napi_ok)
            napi_set_named_property(env, exports, functions[i].name, function);
    napi_set_named_property(env, exports, "version", of_text(env, li_version(), LI_Z));
    return exports;
}
