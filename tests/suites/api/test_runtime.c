/* test_runtime.c - the Runtime API without sockets: what a runtime is answered in each of its states, and what its
 * caller gets. */
#include "support/runtime_help.h"

#include <lambdainvoke/durable.h>

static reply parked, got;

/* ---- states and calls */

enum { STARTED, INIT_ERROR, RUNNING, ANSWERING, SENT, READY };

static li_runtime_request *half; /* an answer that has only begun */
static char event_id[LI_ID_TEXT_SIZE];

static void come_to(int state)
{
    invoke("{\"a\":1}");
    if (state == STARTED)
        return;
    if (state == INIT_ERROR) {
        ask_with(asked.runtime, "POST", "/2018-06-01/runtime/init/error", NULL, "{\"errorType\":\"E\"}", &got);
        return;
    }
    next(&parked);
    idle();
    snprintf(event_id, sizeof event_id, "%s", id_of(&parked));
    if (state == ANSWERING) {
        char target[128];

        snprintf(target, sizeof target, "/2018-06-01/runtime/invocation/%s/response", event_id);
        half = begin_ask(asked.runtime, "POST", target, NULL, &parked);
    }
    if (state >= SENT)
        answer(event_id, "response", "1", &got);
    if (state == READY) {
        idle();
        next(&parked);
    }
}

static const struct row {
    int state, status;         /* of the runtime; of the answer, 0: it waits */
    const char *method, *call; /* %s: the id of its event */
    const char *part;
} rows[] = {
    /* INV-402: `next` ends the initialisation, then the invocation; in between it gives the same event again */
    { STARTED, 200, "GET", "/runtime/invocation/next", "{\"a\":1}" },
    { RUNNING, 200, "GET", "/runtime/invocation/next", "{\"a\":1}" },
    { SENT, 0, "GET", "/runtime/invocation/next", "" },
    { READY, 0, "GET", "/runtime/invocation/next", "" },
    /* INV-403: what is out of order */
    { INIT_ERROR, 403, "GET", "/runtime/invocation/next",
      "State transition from InitError to Ready failed for runtime. Error: " },
    { ANSWERING, 403, "GET", "/runtime/invocation/next", "State transition from InvocationResponse to Ready failed" },
    { ANSWERING, 403, "POST", "/runtime/invocation/%s/response",
      "from InvocationResponse to InvocationResponse failed" },
    { SENT, 403, "POST", "/runtime/invocation/%s/response",
      "from RuntimeResponseSentState to InvocationResponse failed" },
    { SENT, 403, "POST", "/runtime/invocation/%s/error",
      "from RuntimeResponseSentState to InvocationErrorResponse failed" },
    { READY, 403, "POST", "/runtime/invocation/%s/response", "from Ready to InvocationResponse failed" },
    { STARTED, 202, "POST", "/runtime/init/error", "{\"status\":\"OK\"}" },
    { INIT_ERROR, 403, "POST", "/runtime/init/error", "from InitError to InitError failed" },
    { RUNNING, 403, "POST", "/runtime/init/error", "from Running to InitError failed" },
    { RUNNING, 202, "POST", "/runtime/invocation/%s/response", "{\"status\":\"OK\"}" },
    { RUNNING, 202, "POST", "/runtime/invocation/%s/error", "{\"status\":\"OK\"}" },
    /* INV-404: the id of another event, or of none */
    { STARTED, 400, "POST", "/runtime/invocation//response",
      "{\"errorMessage\":\"Invalid request ID\",\"errorType\":\"InvalidRequestID\"}" },
    { RUNNING, 400, "POST", "/runtime/invocation/11111111-2222-3333-4444-555555555555/response", "InvalidRequestID" },
    { RUNNING, 400, "POST", "/runtime/invocation/11111111-2222-3333-4444-555555555555/error", "InvalidRequestID" },
    { SENT, 400, "POST", "/runtime/invocation/11111111-2222-3333-4444-555555555555/response", "InvalidRequestID" },
    /* no calls of this API */
    { RUNNING, 404, "GET", "/runtime/restore/next", "" },
    { RUNNING, 404, "POST", "/runtime/restore/error", "" },
    { RUNNING, 405, "POST", "/runtime/invocation/next", "" },
    { RUNNING, 405, "GET", "/runtime/invocation/%s/response", "" },
    { RUNNING, 200, "GET", "/ping", "pong" },
};

START_TEST(test_inv_403_inv_404_a_call_is_answered_by_the_state_of_the_runtime)
{
    const struct row *row = &rows[_i];
    char call[128], target[160];

    come_to(row->state);
    snprintf(call, sizeof call, row->call, event_id);
    snprintf(target, sizeof target, "/2018-06-01%s", call);
    ask_with(asked.runtime, row->method, target, NULL, "{\"errorType\":\"E\"}", &got);
    idle();
    ck_assert_msg(got.status == row->status, "row %d, %s: %d %s", _i, row->call, got.status, got.body);
    check_contains(got.body, row->part);
    if (half)
        li_runtime_end(half, NULL, 0, 1);
    half = NULL;
}
END_TEST

/* ---- an event on its way */

START_TEST(test_dur_83_next_says_whose_work_it_is)
{
    li_durable_options o = LI_DURABLE_OPTIONS_INIT;
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;

    ck_assert_int_eq(li_durable_add(w.engine, NULL), LI_OK);
    spec.name = li_z("d");
    spec.binding = li_z("proc:");
    spec.flags = LI_FUNCTION_DURABLE;
    ck_assert_int_eq(li_function_create(w.engine, &spec, NULL, NULL), LI_OK);
    o.tenant = li_z("blue\nX-Other: 1");
    ck_assert_int_eq(li_durable_start(w.engine, "d", LI_Z, "1", 1, &o, NULL, NULL), LI_OK);
    idle();
    next(&got);
    idle();
    check_contains(got.headers, "Lambda-Runtime-Aws-Tenant-Id: blue X-Other: 1\n");
}
END_TEST

START_TEST(test_inv_401_next_has_the_headers_of_the_event)
{
    li_invoke_options options = LI_INVOKE_OPTIONS_INIT;

    options.client_context = li_z("{\"client\":\n1}");
    ck_assert_int_eq(li_invoke_begin(w.engine, "f", LI_Z, "{}", LI_Z, &options, take_result, NULL), LI_OK);
    idle();
    next(&got);
    idle();
    ck_assert_int_eq(got.status, 200);
    check_contains(got.headers, "Content-Type: application/json\nLambda-Runtime-Aws-Request-Id: ");
    check_contains(got.headers, "Lambda-Runtime-Deadline-Ms: ");
    check_contains(got.headers, "Lambda-Runtime-Invoked-Function-Arn: " ARN "f\n");
    check_contains(got.headers, "Lambda-Runtime-Trace-Id: Root=");
    check_contains(got.headers, "Lambda-Runtime-Client-Context: {\"client\": 1}\n");
}
END_TEST

static const struct {
    const char *headers;
    int status;
} origins[] = {
    { "Host: 127.0.0.1:9001\n", 200 },
    { "Host: localhost\n", 200 },
    { "Host: r\n", 200 },
    { "Host: example.com\n", 403 },
    { "Host: 10.0.0.1\n", 403 },
    { "Host: localhost\nOrigin: http://example.com\n", 403 },
};

START_TEST(test_a_web_page_gets_nothing_of_a_runtime)
{
    invoke("{}");
    ask_with(asked.runtime, "GET", NEXT, origins[_i].headers, "", &got);
    idle();
    ck_assert_int_eq(got.status, origins[_i].status);
}
END_TEST

START_TEST(test_an_event_goes_to_a_next_that_waits_and_its_answer_to_the_caller)
{
    come_to(READY);
    ck_assert_int_eq(parked.n, 0);
    invoke("[2]");
    ck_assert_int_eq(parked.n, 1);
    ck_assert_str_eq(parked.body, "[2]");
    answer(id_of(&parked), "response", "not json", &got);
    idle();
    ck_assert_int_eq(called.n, 1);
    ck_assert_str_eq(called.payload, "not json");
    ck_assert_int_eq(asked.n_started, 1);
}
END_TEST

START_TEST(test_an_event_waits_for_another_next_when_the_client_of_the_first_has_gone)
{
    come_to(READY);
    asked.is_gone = 1;
    invoke("[2]");
    ck_assert_int_eq(parked.status, 500);
    asked.is_gone = 0;
    next(&got);
    ck_assert_str_eq(got.body, "[2]");
}
END_TEST

START_TEST(test_inv_141_an_error_document_goes_to_the_caller_as_it_is)
{
    come_to(RUNNING);
    answer(event_id, "error", "{\"errorMessage\":\"no\", \"stackTrace\":[]}", &got);
    idle();
    ck_assert_int_eq(called.function_error, LI_FUNCTION_ERROR_UNHANDLED);
    ck_assert_str_eq(called.payload, "{\"errorMessage\":\"no\", \"stackTrace\":[]}");
}
END_TEST

/* ---- bodies */

START_TEST(test_inv_405_a_response_may_have_6_mb_and_100_bytes)
{
    char *body = malloc(6291557);
    int over = _i;
    char target[128];
    li_runtime_request *request;

    ck_assert_ptr_nonnull(body);
    memset(body, '1', 6291557);
    come_to(RUNNING);
    snprintf(target, sizeof target, "/2018-06-01/runtime/invocation/%s/response", event_id);
    request = begin_ask(asked.runtime, "POST", target, NULL, &got);
    li_runtime_add(request, body, 1000);
    li_runtime_add(request, body, 6291556 - 1000 + (size_t)over);
    free(body);
    li_runtime_end(request, NULL, 0, 1);
    idle();
    ck_assert_int_eq(called.n, 1);
    if (!over) {
        ck_assert_int_eq(got.status, 202);
        ck_assert_int_eq(called.function_error, LI_FUNCTION_ERROR_NONE);
        return;
    }
    ck_assert_int_eq(got.status, 413);
    ck_assert_str_eq(
        got.body,
        "{\"errorMessage\":\"Exceeded maximum allowed payload size (6291556 bytes).\",\"errorType\":\"RequestEntityTooLarge\"}");
    check_contains(called.payload, "Function.ResponseSizeTooLarge");
    next(&got); /* it goes on as usual */
    invoke("3");
    ck_assert_str_eq(got.body, "3");
}
END_TEST

START_TEST(test_inv_406_a_truncated_answer_is_an_error_of_the_runtime)
{
    come_to(ANSWERING);
    li_runtime_add(half, "{\"a\"", 4);
    li_runtime_end(half, NULL, 0, 0);
    half = NULL;
    idle();
    ck_assert_int_eq(parked.status, 400);
    ck_assert_str_eq(
        parked.body,
        "{\"errorMessage\":\"HTTP request detected as truncated\",\"errorType\":\"TruncatedHTTPRequest\"}");
    check_contains(called.payload, "Runtime.TruncatedResponse");
}
END_TEST

static const char *const types[][2] = {
    { "Runtime.NoSuchHandler", "Runtime.NoSuchHandler" },
    { "Function.Boom", "Function.Boom" },
    { "Function.boom", "Function.Unknown" },
    { "Error", "Runtime.Unknown" },
    { "Runtime.X", "Runtime.Unknown" },
    { "", "Runtime.Unknown" },
};

START_TEST(test_inv_407_inv_408_the_error_type_of_the_head_counts_when_the_body_is_none)
{
    char target[128], header[128];

    come_to(RUNNING);
    snprintf(target, sizeof target, "/2018-06-01/runtime/invocation/%s/error", event_id);
    snprintf(header, sizeof header, "Lambda-Runtime-Function-Error-Type: %s\n", types[_i][0]);
    ask_with(asked.runtime, "POST", target, header, "<no json>", &got);
    idle();
    ck_assert_int_eq(got.status, 202);
    check_contains(called.payload, types[_i][1]);
    check_contains(called.payload, "Invalid error body"); /* INV-408 */
}
END_TEST

START_TEST(test_inv_410_only_streaming_is_a_mode)
{
    char target[128];

    come_to(RUNNING);
    snprintf(target, sizeof target, "/2018-06-01/runtime/invocation/%s/response", event_id);
    ask_with(asked.runtime, "POST", target, "Lambda-Runtime-Function-Response-Mode: fast\n", "1", &got);
    idle();
    ck_assert_int_eq(got.status, 400);
    ck_assert_str_eq(
        got.body,
        "{\"errorMessage\":\"Invalid function response mode\",\"errorType\":\"InvalidFunctionResponseMode\"}");
    check_contains(called.payload, "Runtime.InvalidResponseModeHeader");
}
END_TEST

/* ---- streams */

#define STREAMING "Lambda-Runtime-Function-Response-Mode: streaming\nContent-Type: text/plain\n"

static struct {
    char text[256], type[64];
    int32_t verdict;
    int n_done, function_error;
    li_stream *stream;
} reader;

static void take_head(void *user, const li_stream_head *head)
{
    (void)user;
    snprintf(reader.type, sizeof reader.type, "%s", head->content_type);
}

static int32_t take_chunk(void *user, const char *data, size_t len)
{
    (void)user;
    strncat(reader.text, data, len);
    return reader.verdict;
}

static void take_end(void *user, li_status status, const li_invoke_result *result, const li_error *err)
{
    (void)user, (void)status, (void)err;
    reader.n_done++;
    reader.function_error = result ? result->function_error : -1;
    snprintf(called.payload, sizeof called.payload, "%.*s", result ? (int)result->payload_len : 0,
             result ? result->payload : "");
}

/* A reader calls, and the runtime begins its answer. */
static li_runtime_request *begin_stream_with(const char *headers)
{
    li_stream_caller caller = LI_STREAM_CALLER_INIT;
    char target[128];

    memset(&reader, 0, sizeof reader);
    caller.head = take_head;
    caller.chunk = take_chunk;
    caller.done = take_end;
    ck_assert_int_eq(li_invoke_stream(w.engine, "f", LI_Z, "{}", LI_Z, NULL, &caller, &reader.stream), LI_OK);
    idle();
    next(&parked);
    idle();
    snprintf(target, sizeof target, "/2018-06-01/runtime/invocation/%s/response", id_of(&parked));
    return begin_ask(asked.runtime, "POST", target, headers, &got);
}

static li_runtime_request *begin_stream(void)
{
    return begin_stream_with(STREAMING);
}

START_TEST(test_an_http_integration_response_is_streamed_without_the_mode_header)
{
    li_runtime_request *request =
        begin_stream_with("Content-Type: application/vnd.awslambda.http-integration-response\n");

    li_runtime_add(request, "one ", 4);
    ck_assert_str_eq(reader.text, "one ");
    li_runtime_end(request, NULL, 0, 1);
    idle();
    ck_assert_int_eq(reader.n_done, 1);
    li_stream_release(reader.stream);
}
END_TEST

START_TEST(test_inv_411_a_streamed_answer_goes_out_piece_by_piece)
{
    li_runtime_request *request = begin_stream();

    li_runtime_add(request, "one ", 4);
    ck_assert_str_eq(reader.text, "one ");
    ck_assert_str_eq(reader.type, "text/plain");
    li_runtime_add(request, "two", 3);
    li_runtime_end(request, NULL, 0, 1);
    idle();
    ck_assert_int_eq(got.status, 202);
    ck_assert_str_eq(reader.text, "one two");
    ck_assert_int_eq(reader.n_done, 1);
    ck_assert_int_eq(reader.function_error, LI_FUNCTION_ERROR_NONE);
    li_stream_release(reader.stream);
}
END_TEST

START_TEST(test_inv_411_a_streamed_answer_comes_whole_to_who_does_not_stream)
{
    char target[128];

    come_to(RUNNING);
    snprintf(target, sizeof target, "/2018-06-01/runtime/invocation/%s/response", event_id);
    half = begin_ask(asked.runtime, "POST", target, STREAMING, &got);
    li_runtime_add(half, "one ", 4);
    li_runtime_add(half, "two", 3);
    li_runtime_end(half, NULL, 0, 1);
    half = NULL;
    idle();
    ck_assert_str_eq(called.payload, "one two");
}
END_TEST

START_TEST(test_a_runtime_waits_for_a_slow_reader)
{
    li_runtime_request *request = begin_stream();

    reader.verdict = LI_STREAM_FULL;
    ck_assert_int_eq(li_runtime_add(request, "one ", 4), LI_OK);
    ck_assert_int_eq(li_runtime_add(request, "two", 3), LI_E_WOULD_BLOCK);
    idle();
    ck_assert_int_eq(got.n_ready, 0);
    reader.verdict = LI_STREAM_MORE;
    li_stream_resume(reader.stream);
    idle();
    ck_assert_int_eq(got.n_ready, 1);
    ck_assert_int_eq(li_runtime_add(request, "two", 3), LI_OK);
    li_runtime_end(request, NULL, 0, 1);
    idle();
    ck_assert_str_eq(reader.text, "one two");
    li_stream_release(reader.stream);
}
END_TEST

START_TEST(test_who_waits_for_a_slow_reader_is_told_when_the_program_ends)
{
    li_runtime_request *request = begin_stream();

    reader.verdict = LI_STREAM_FULL;
    li_runtime_add(request, "one ", 4);
    ck_assert_int_eq(li_runtime_add(request, "two", 3), LI_E_WOULD_BLOCK);
    li_runtime_exited(asked.runtime, 3, 0);
    idle();
    ck_assert_int_eq(got.n_ready, 1);
    ck_assert_int_eq(li_runtime_add(request, "two", 3), LI_OK);
    li_runtime_end(request, NULL, 0, 0);
    ck_assert_int_eq(got.status, 400);
    ck_assert_int_eq(reader.n_done, 1);
    check_contains(called.payload, "exit status 3");
    li_stream_release(reader.stream);
}
END_TEST

START_TEST(test_inv_410_an_error_behind_a_stream_is_in_its_trailers)
{
    li_runtime_request *request = begin_stream();
    li_api_header trailers[2];

    trailers[0].name = li_z("Lambda-Runtime-Function-Error-Type");
    trailers[0].value = li_z("Function.Boom");
    trailers[1].name = li_z("Lambda-Runtime-Function-Error-Body");
    trailers[1].value = li_z("eyJlcnJvclR5cGUiOiJCb29tIn0=");
    li_runtime_add(request, "one ", 4);
    li_runtime_end(request, trailers, 2, 1);
    idle();
    ck_assert_int_eq(got.status, 202);
    ck_assert_int_eq(reader.function_error, LI_FUNCTION_ERROR_UNHANDLED);
    ck_assert_str_eq(called.payload, "{\"errorType\":\"Boom\"}");
    li_stream_release(reader.stream);
}
END_TEST

/* ---- the program ends, or is ended */

START_TEST(test_inv_413_a_program_that_ends_before_next_fails_the_initialisation)
{
    invoke("{}");
    li_runtime_exited(asked.runtime, 1, 0);
    idle();
    ck_assert_int_eq(asked.n_started, 2); /* once more inside the invocation (INV-331) */
    li_runtime_exited(asked.runtime, 1, 0);
    idle();
    ck_assert_int_eq(called.n, 1);
    check_contains(called.payload, "Runtime.ExitError");
    check_contains(called.payload, "exit status 1");
    ck_assert_int_eq(asked.n_stopped, 2);
}
END_TEST

START_TEST(test_inv_147_the_caller_gets_the_document_of_a_failed_initialisation)
{
    int i;

    invoke("{}");
    for (i = 0; i < 2; i++) {
        ask_with(asked.runtime, "POST", "/2018-06-01/runtime/init/error", NULL,
                 "{\"errorType\":\"ImportError\",\"requestId\":\"\"}", &got);
        ck_assert_int_eq(got.status, 202);
        idle();
    }
    ck_assert_int_eq(called.function_error, LI_FUNCTION_ERROR_UNHANDLED);
    ck_assert_str_eq(called.payload, "{\"errorType\":\"ImportError\",\"requestId\":\"\"}");
    ck_assert_int_eq(asked.n_stopped, 2);
}
END_TEST

START_TEST(test_inv_144_a_program_that_ends_fails_its_invocation_and_another_is_started)
{
    come_to(RUNNING);
    li_runtime_exited(asked.runtime, -11, 0);
    idle();
    check_contains(called.payload, "signal: segmentation fault");
    invoke("{}");
    ck_assert_int_eq(asked.n_started, 2);
    next(&got);
    idle();
    answer(id_of(&got), "response", "2", &got);
    idle();
    ck_assert_str_eq(called.payload, "2");
}
END_TEST

START_TEST(test_inv_145_a_program_without_memory_says_so)
{
    come_to(RUNNING);
    li_runtime_exited(asked.runtime, -9, 1);
    idle();
    check_contains(called.payload, "\"errorType\":\"Runtime.OutOfMemory\"");
    check_contains(called.payload, "Runtime exited with error: signal: killed");
}
END_TEST

START_TEST(test_nobody_notices_a_program_that_ended_while_it_had_nothing_to_do)
{
    come_to(READY);
    li_runtime_exited(asked.runtime, 0, 0);
    invoke("{}");
    ck_assert_int_eq(called.n, 0);
    ck_assert_int_eq(asked.n_started, 2);
    ck_assert_int_eq(asked.n_stopped, 1);
    next(&got);
    idle();
    answer(id_of(&got), "response", "2", &got);
    idle();
    ck_assert_str_eq(called.payload, "2");
}
END_TEST

/* The runtime that was started last takes the waiting invocation, and its caller gets the response. */
static void check_that_the_invocation_succeeds(void)
{
    ck_assert_int_eq(called.n, 0);
    next(&got);
    idle();
    ck_assert_str_eq(got.body, "[2]");
    answer(id_of(&got), "response", "2", &got);
    idle();
    ck_assert_int_eq(called.n, 1);
    ck_assert_str_eq(called.payload, "2");
}

START_TEST(test_an_invocation_goes_to_a_new_process_when_the_old_one_exits_without_asking_for_it)
{
    come_to(SENT);
    idle();
    invoke("[2]");
    li_runtime_log(asked.runtime, "last words\n", LI_Z);
    li_runtime_exited(asked.runtime, 2, 0);
    idle();
    ck_assert_int_eq(asked.n_started, 2);
    ck_assert_int_eq(asked.n_stopped, 1);
    check_that_the_invocation_succeeds();
    ck_assert_ptr_null(strstr(called.log, "last words"));
}
END_TEST

START_TEST(test_an_invocation_goes_to_a_new_process_when_the_old_one_exits_while_its_next_waits)
{
    come_to(READY);
    asked.is_gone = 1; /* its connection is closed, and its exit is noticed later */
    invoke("[2]");
    asked.is_gone = 0;
    li_runtime_exited(asked.runtime, 0, 0);
    idle();
    check_that_the_invocation_succeeds();
}
END_TEST

START_TEST(test_an_invocation_goes_to_a_new_process_when_the_old_one_never_asks_for_it)
{
    come_to(SENT);
    idle();
    invoke("[2]");
    advance_s(&w, 4);
    ck_assert_int_eq(asked.n_started, 2);
    check_that_the_invocation_succeeds();
}
END_TEST

START_TEST(test_the_timeout_starts_when_the_process_asks_for_the_invocation)
{
    come_to(SENT);
    idle();
    invoke("[2]");
    advance_s(&w, 2);
    next(&got);
    advance_s(&w, 2);
    ck_assert_int_eq(called.n, 0);
    advance_s(&w, 2);
    check_contains(called.payload, "Task timed out after 3.00 seconds");
    ck_assert_int_eq(asked.n_started, 1);
}
END_TEST

START_TEST(test_a_new_process_that_exits_before_it_gets_its_first_invocation_is_not_started_for_ever)
{
    invoke("{}");
    asked.is_gone = 1;
    next(&got);
    idle();
    li_runtime_exited(asked.runtime, 1, 0);
    idle();
    check_contains(called.payload, "Runtime.ExitError");
    ck_assert_int_eq(asked.n_started, 1);
}
END_TEST

START_TEST(test_inv_412_inv_409_a_reply_after_the_deadline_is_for_no_request)
{
    li_metrics m = LI_METRICS_INIT;

    come_to(RUNNING);
    advance_s(&w, 4);
    check_contains(called.payload, "Task timed out after 3.00 seconds");
    ck_assert_int_eq(asked.n_stopped, 1);
    ck_assert_int_eq(asked.reason, LI_RETIRE_TIMEOUT);
    ck_assert_int_eq(li_metrics_get(w.engine, NULL, 0, &m), LI_OK);
    ck_assert_uint_eq(m.late_results, 0); /* it was ended, and has not answered */
    answer(event_id, "response", "2", &got);
    ck_assert_int_eq(got.status, 400);
    check_contains(got.body, "InvalidRequestID");
    next(&got);
    ck_assert_int_eq(got.status, 500); /* INV-409: it should end */
    invoke("{}");
    ck_assert_int_eq(asked.n_started, 2);
}
END_TEST

/* The line with which a runtime echoes the invocation ID of an event. */
static void copy_echo(const reply *event, char line[100])
{
    const char *at = strstr(event->headers, "Lambda-Runtime-Invocation-Id: ");

    ck_assert_ptr_nonnull(at);
    snprintf(line, 100, "%.*s", (int)strcspn(at, "\n") + 1, at);
}

static void post(const char *what, const char *headers, const char *more)
{
    char target[128], all[200];

    snprintf(target, sizeof target, "/2018-06-01/runtime/invocation/%s/%s", event_id, what);
    snprintf(all, sizeof all, "%s%s", headers, more);
    ask_with(asked.runtime, "POST", target, all, "1", &got);
    idle();
}

START_TEST(test_inv_412_a_late_response_does_not_end_the_retry)
{
    static const char *const kinds[][2] = { { "response", "" },
                                            { "error", "" },
                                            { "response", "Lambda-Runtime-Function-Response-Mode: streaming\n" } };
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;
    char first[100], second[100];
    size_t i;

    spec.name = li_z("shared");
    spec.binding = li_z("proc:");
    spec.flags = LI_FUNCTION_MANAGED;
    spec.attributes = li_z("{\"CapacityProviderConfig\":{\"LambdaManagedInstancesCapacityProviderConfig\":"
                           "{\"PerExecutionEnvironmentMaxConcurrency\":4}}}");
    ck_assert_int_eq(li_function_create(w.engine, &spec, NULL, NULL), LI_OK);
    ck_assert_int_eq(li_invoke_event(w.engine, "shared", LI_Z, "{}", LI_Z, NULL, NULL, NULL), LI_OK);
    idle();
    next(&parked);
    idle();
    snprintf(event_id, sizeof event_id, "%s", id_of(&parked));
    copy_echo(&parked, first);
    next(&parked);
    while (parked.n == 0)
        advance_s(&w, 1);
    ck_assert_str_eq(id_of(&parked), event_id);
    copy_echo(&parked, second);
    ck_assert_str_ne(first, second);
    for (i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
        post(kinds[i][0], first, kinds[i][1]);
        ck_assert_int_eq(got.status, 410);
        check_contains(got.body, "InvokeTimeout");
        ck_assert_uint_eq(li_engine_pending(w.engine, NULL, NULL), 1);
    }
    post("response", second, "");
    ck_assert_int_eq(got.status, 202);
    ck_assert_uint_eq(li_engine_pending(w.engine, NULL, NULL), 0);
}
END_TEST

START_TEST(test_inv_330_a_program_that_never_asks_for_work_is_ended_at_the_limit)
{
    invoke("{}");
    advance_s(&w, 11);
    ck_assert_int_eq(asked.n_stopped, 1);
    ck_assert_int_eq(asked.n_started, 2); /* now under the time-out of the function */
    advance_s(&w, 4);
    ck_assert_int_eq(asked.n_stopped, 2);
    ck_assert_int_eq(called.n, 1);
    check_contains(called.payload, "Task timed out after 3.00 seconds");
}
END_TEST

START_TEST(test_a_start_that_fails_tells_the_caller_why)
{
    asked.is_refused = 1;
    invoke("{}");
    ck_assert_int_eq(called.n, 1);
    check_contains(called.payload, "Runtime.InvalidEntrypoint");
    check_contains(called.payload, "there is no program");
    ck_assert_int_eq(asked.n_stopped, 0);
}
END_TEST

START_TEST(test_a_log_has_all_that_was_printed_before_the_answer)
{
    invoke("{}");
    li_runtime_log(asked.runtime, "loading\n", LI_Z);
    next(&got);
    idle();
    li_runtime_log(asked.runtime, "running\n", LI_Z);
    asked.printed = "done\n";
    answer(id_of(&got), "response", "2", &got);
    idle();
    check_contains(called.log, "loading\nrunning\ndone\n");
}
END_TEST

START_TEST(test_the_log_of_a_failed_initialisation_has_what_the_program_printed)
{
    invoke("{}");
    li_runtime_log(asked.runtime, "no such module\n", LI_Z);
    li_runtime_exited(asked.runtime, 1, 0);
    idle();
    asked.printed = "nor this time\n";
    ask_with(asked.runtime, "POST", "/2018-06-01/runtime/init/error", NULL, "{\"errorType\":\"ImportError\"}", &got);
    idle();
    ck_assert_int_eq(called.n, 1);
    check_contains(called.log, "no such module\nnor this time\n");
}
END_TEST

/* ---- attached ones */

START_TEST(test_the_next_invocation_goes_to_an_attached_runtime_that_waits)
{
    li_runtime *own, *debugger;

    come_to(READY);
    own = asked.runtime;
    ck_assert_int_eq(li_runtimes_attach(runtimes, "f", LI_Z, &debugger, NULL), LI_OK);
    asked.runtime = debugger;
    next(&got);
    ck_assert_int_eq(got.n, 0);
    invoke("[3]");
    ck_assert_str_eq(got.body, "[3]");
    advance_s(&w, 1800); /* somebody thinks */
    ck_assert_int_eq(called.n, 0);
    answer(id_of(&got), "response", "3", &got);
    idle();
    ck_assert_str_eq(called.payload, "3");
    next(&got);
    asked.is_gone = 1; /* the debugger ends: all is as before */
    asked.runtime = own;
    ck_assert_int_eq(parked.n, 0);
    li_runtime_release(debugger);
}
END_TEST

START_TEST(test_an_invocation_right_behind_another_waits_for_the_attached_runtime_too)
{
    li_runtime *debugger;

    asked.is_refused = 1;
    ck_assert_int_eq(li_runtimes_attach(runtimes, "f", LI_Z, &debugger, NULL), LI_OK);
    asked.runtime = debugger;
    next(&parked);
    invoke("[3]");
    answer(id_of(&parked), "response", "3", &got);
    idle();
    invoke("[4]");
    ck_assert_int_eq(called.n, 0);
    next(&got);
    ck_assert_str_eq(got.body, "[4]");
    answer(id_of(&got), "response", "4", &got);
    idle();
    invoke("[5]"); /* but it has gone, and nobody has an hour */
    advance_s(&w, 4);
    check_contains(called.payload, "Task timed out after 3.00 seconds");
    li_runtime_release(debugger);
    asked.runtime = NULL;
}
END_TEST

START_TEST(test_an_attached_runtime_needs_no_program_beside_it)
{
    li_runtime *debugger;

    asked.is_refused = 1;
    ck_assert_int_eq(li_runtimes_attach(runtimes, "f", LI_Z, &debugger, NULL), LI_OK);
    asked.runtime = debugger;
    next(&parked);
    invoke("[3]");
    ck_assert_str_eq(parked.body, "[3]");
    next(&got); /* another debugger, which begins anew: the same event */
    ck_assert_str_eq(got.body, "[3]");
    answer(id_of(&got), "response", "3", &got);
    idle();
    ck_assert_str_eq(called.payload, "3");
    next(&got);
    asked.is_gone = 1;
    asked.is_refused = 0;
    asked.runtime = NULL;
    invoke("[4]");
    ck_assert_int_eq(asked.n_started, 1);
    li_runtime_release(debugger);
}
END_TEST

START_TEST(test_an_attached_runtime_may_restart_in_the_middle_of_a_response)
{
    li_runtime_request *unfinished;
    li_runtime *debugger;
    char target[200];
    reply lost;

    ck_assert_int_eq(li_runtimes_attach(runtimes, "f", LI_Z, &debugger, NULL), LI_OK);
    asked.runtime = debugger;
    next(&parked);
    invoke("[3]");
    snprintf(target, sizeof target, "/2018-06-01/runtime/invocation/%s/response", id_of(&parked));
    unfinished = begin_ask(debugger, "POST", target, NULL, &lost);
    next(&got);
    ck_assert_str_eq(got.body, "[3]");
    answer(id_of(&got), "response", "3", &got);
    idle();
    ck_assert_str_eq(called.payload, "3");
    li_runtime_end(unfinished, NULL, 0, 0);
    asked.runtime = NULL;
    li_runtime_release(debugger);
}
END_TEST

Suite *suite_runtime(void);
Suite *suite_runtime(void)
{
    const TTest *const tests[] = {
        test_inv_401_next_has_the_headers_of_the_event,
        test_dur_83_next_says_whose_work_it_is,
        test_an_event_goes_to_a_next_that_waits_and_its_answer_to_the_caller,
        test_an_event_waits_for_another_next_when_the_client_of_the_first_has_gone,
        test_inv_141_an_error_document_goes_to_the_caller_as_it_is,
        test_inv_406_a_truncated_answer_is_an_error_of_the_runtime,
        test_inv_410_only_streaming_is_a_mode,
        test_inv_411_a_streamed_answer_goes_out_piece_by_piece,
        test_inv_411_a_streamed_answer_comes_whole_to_who_does_not_stream,
        test_a_runtime_waits_for_a_slow_reader,
        test_who_waits_for_a_slow_reader_is_told_when_the_program_ends,
        test_inv_410_an_error_behind_a_stream_is_in_its_trailers,
        test_an_http_integration_response_is_streamed_without_the_mode_header,
        test_inv_413_a_program_that_ends_before_next_fails_the_initialisation,
        test_inv_147_the_caller_gets_the_document_of_a_failed_initialisation,
        test_inv_144_a_program_that_ends_fails_its_invocation_and_another_is_started,
        test_inv_145_a_program_without_memory_says_so,
        test_nobody_notices_a_program_that_ended_while_it_had_nothing_to_do,
        test_an_invocation_goes_to_a_new_process_when_the_old_one_exits_without_asking_for_it,
        test_an_invocation_goes_to_a_new_process_when_the_old_one_exits_while_its_next_waits,
        test_an_invocation_goes_to_a_new_process_when_the_old_one_never_asks_for_it,
        test_the_timeout_starts_when_the_process_asks_for_the_invocation,
        test_a_new_process_that_exits_before_it_gets_its_first_invocation_is_not_started_for_ever,
        test_inv_412_inv_409_a_reply_after_the_deadline_is_for_no_request,
        test_inv_412_a_late_response_does_not_end_the_retry,
        test_inv_330_a_program_that_never_asks_for_work_is_ended_at_the_limit,
        test_a_start_that_fails_tells_the_caller_why,
        test_a_log_has_all_that_was_printed_before_the_answer,
        test_the_log_of_a_failed_initialisation_has_what_the_program_printed,
        test_the_next_invocation_goes_to_an_attached_runtime_that_waits,
        test_an_invocation_right_behind_another_waits_for_the_attached_runtime_too,
        test_an_attached_runtime_needs_no_program_beside_it,
        test_an_attached_runtime_may_restart_in_the_middle_of_a_response,
    };
    Suite *suite = suite_of("runtime", runtimes_begin, runtimes_end, tests, sizeof tests / sizeof tests[0]);
    TCase *c = tcase_create("tables");

    tcase_add_checked_fixture(c, runtimes_begin, runtimes_end);
    tcase_add_loop_test(c, test_inv_403_inv_404_a_call_is_answered_by_the_state_of_the_runtime, 0,
                        sizeof rows / sizeof rows[0]);
    tcase_add_loop_test(c, test_inv_405_a_response_may_have_6_mb_and_100_bytes, 0, 2);
    tcase_add_loop_test(c, test_inv_407_inv_408_the_error_type_of_the_head_counts_when_the_body_is_none, 0,
                        sizeof types / sizeof types[0]);
    tcase_add_loop_test(c, test_a_web_page_gets_nothing_of_a_runtime, 0, sizeof origins / sizeof origins[0]);
    suite_add_tcase(suite, c);
    return suite;
}
