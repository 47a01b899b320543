/* runtime_help.h - a host without sockets and programs: runtimes that do as a test says. */
#ifndef TESTS_SUPPORT_RUNTIME_HELP_H
#define TESTS_SUPPORT_RUNTIME_HELP_H

#include <lambdainvoke/runtime.h>

#include "fixture.h"

static world w;
static li_runtimes *runtimes;

/* What the host was asked for. */
static struct {
    li_runtime *runtime; /* the last that was started; retained */
    int n_started, n_stopped, reason;
    int is_refused;      /* start fails */
    int is_gone;         /* the client of a parked `next` */
    const char *printed; /* what is still in the pipe; NULL: nothing */
} asked;

/* An answer to a runtime. */
typedef struct reply {
    int n, status, n_ready;
    char headers[4096];
    char body[4096];
    size_t len;
} reply;

static int32_t start_runtime(void *user, li_runtime *runtime, li_init *init, void **program)
{
    (void)user;
    asked.n_started++;
    if (asked.is_refused) {
        li_init_fail(init, "Runtime.InvalidEntrypoint", "there is no program");
        return LI_FAILED;
    }
    li_runtime_release(asked.runtime);
    li_runtime_retain(runtime);
    asked.runtime = *program = runtime;
    return LI_DONE;
}

static void stop_runtime(void *user, void *program, int32_t reason)
{
    (void)user, (void)program;
    asked.n_stopped++;
    asked.reason = reason;
}

static void drain_runtime(void *user, void *program)
{
    (void)user;
    if (asked.printed)
        li_runtime_log(program, asked.printed, LI_Z);
    asked.printed = NULL;
}

static int32_t is_there(void *user, void *request)
{
    (void)user, (void)request;
    return !asked.is_gone;
}

static void take_reply(void *user, const li_api_response *response)
{
    reply *r = user;
    size_t at = 0;
    uint32_t i;

    r->n++;
    r->status = response->status;
    for (i = 0; i < response->n_headers; i++)
        at += (size_t)snprintf(r->headers + at, sizeof r->headers - at, "%s: %s\n", response->headers[i].name.ptr,
                               response->headers[i].value.ptr);
    r->len = response->body.len;
    snprintf(r->body, sizeof r->body, "%.*s", (int)(r->len < sizeof r->body ? r->len : 0),
             response->body.ptr ? response->body.ptr : "");
}

static void count_ready(void *user)
{
    ((reply *)user)->n_ready++;
}

/* Begin a request; headers: "Name: value\n" each. */
static inline li_runtime_request *begin_ask(li_runtime *runtime, const char *method, const char *target,
                                            const char *headers, reply *r)
{
    li_runtime_request *request = NULL;
    li_api_header of[8];
    li_api_request head;

    memset(r, 0, sizeof *r);
    memset(&head, 0, sizeof head);
    head.size = sizeof head;
    head.method = li_z(method);
    head.target = li_z(target);
    head.headers = of;
    head.ready = count_ready;
    while (headers && *headers) {
        size_t name = strcspn(headers, ":"), end = strcspn(headers, "\n");

        of[head.n_headers].name = (li_slice){ headers, name };
        of[head.n_headers++].value = (li_slice){ headers + name + 2, end - name - 2 };
        headers += end + (headers[end] == '\n');
    }
    ck_assert_int_eq(li_runtime_begin(runtime, &head, take_reply, r, &request), LI_OK);
    return request;
}

static inline void ask_with(li_runtime *runtime, const char *method, const char *target, const char *headers,
                            const char *body, reply *r)
{
    li_runtime_request *request = begin_ask(runtime, method, target, headers, r);

    ck_assert_int_eq(li_runtime_add(request, body, strlen(body)), LI_OK);
    li_runtime_end(request, NULL, 0, 1);
}

#define NEXT "/2018-06-01/runtime/invocation/next"

static inline void next(reply *r)
{
    ask_with(asked.runtime, "GET", NEXT, NULL, "", r);
}

static inline void idle(void)
{
    ck_assert_int_eq(li_engine_run_until_idle(w.engine, NULL), LI_OK);
}

/* The id of the event that this answer has. */
static inline const char *id_of(const reply *r)
{
    static const char name[] = "Lambda-Runtime-Aws-Request-Id: ";
    const char *at = strstr(r->headers, name);
    static char id[LI_ID_TEXT_SIZE];

    ck_assert_msg(at != NULL, "%d %s has no id", r->status, r->body);
    snprintf(id, sizeof id, "%.36s", at + sizeof name - 1);
    return id;
}

/* Answer an event: what is "response" or "error". */
static inline void answer(const char *id, const char *what, const char *body, reply *r)
{
    char target[128];

    snprintf(target, sizeof target, "/2018-06-01/runtime/invocation/%s/%s", id, what);
    ask_with(asked.runtime, "POST", target, NULL, body, r);
}

static inline void add_proc(const char *name, uint32_t timeout_ms)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;
    li_error err = LI_ERROR_INIT;

    spec.name = li_z(name);
    spec.binding = li_z("proc:");
    spec.timeout_ms = timeout_ms;
    ck_assert_msg(li_function_create(w.engine, &spec, NULL, &err) == LI_OK, "%s", err.text);
}

static inline void runtimes_begin(void)
{
    li_clock_virtual_options clock = LI_CLOCK_VIRTUAL_OPTIONS_INIT;
    li_engine_options engine = LI_ENGINE_OPTIONS_INIT;
    li_runtimes_options options = LI_RUNTIMES_OPTIONS_INIT;
    li_error err = LI_ERROR_INIT;

    memset(&asked, 0, sizeof asked);
    clock.watchdog_ms = 1; /* for runtimes that never answer */
    ck_assert_int_eq(li_clock_virtual_new(NULL, &clock, &w.clock), LI_OK);
    engine.clock = w.clock;
    ck_assert_int_eq(li_engine_new(&w.engine, &engine, NULL), LI_OK);
    options.start = start_runtime;
    options.stop = stop_runtime;
    options.drain = drain_runtime;
    options.is_there = is_there;
    ck_assert_msg(li_runtimes_new(w.engine, &options, &runtimes, &err) == LI_OK, "%s", err.text);
    add_proc("f", 3000);
}

static inline void runtimes_end(void)
{
    advance_s(&w, 7200); /* whoever still works has no time left */
    world_free(&w);
    li_runtime_release(asked.runtime);
    li_runtimes_free(runtimes);
    ck_assert_int_le(asked.n_stopped, asked.n_started);
}

/* ---- who calls the function */

static struct {
    int n, status, function_error;
    char payload[4096];
    char log[4096];
} called;

static void take_result(void *user, li_status status, const li_invoke_result *result, const li_error *err)
{
    (void)user, (void)err;
    called.n++;
    called.status = status;
    if (!result)
        return;
    called.function_error = result->function_error;
    snprintf(called.payload, sizeof called.payload, "%.*s", (int)result->payload_len, result->payload);
    snprintf(called.log, sizeof called.log, "%.*s", (int)result->log_tail_len,
             result->log_tail ? result->log_tail : "");
}

static inline void invoke(const char *payload)
{
    li_invoke_options options = LI_INVOKE_OPTIONS_INIT;

    memset(&called, 0, sizeof called);
    options.log_type = LI_LOG_TYPE_TAIL;
    ck_assert_int_eq(li_invoke_begin(w.engine, "f", LI_Z, payload, LI_Z, &options, take_result, NULL), LI_OK);
    idle();
}

#endif
