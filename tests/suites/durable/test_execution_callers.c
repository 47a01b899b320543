/* test_execution_callers.c - who calls a durable function waits for the end of its execution, and an execution that
 * sleeps holds nothing. */
#include <lambdainvoke/durable.h>

#include "support/fixture.h"

static world w;
static li_error err;
static char told[400], pieces[100];
static int n_told;

static int32_t nap(li_invocation *invocation, void *environment, void *user)
{
    int32_t r = li_durable_wait(li_durable_of(invocation), "nap", 1000 * LI_SECOND_NS);

    (void)environment;
    (void)user;
    if (r == LI_DONE)
        li_invocation_respond(invocation, "42", 2);
    return r;
}

static int32_t short_nap(li_invocation *invocation, void *environment, void *user)
{
    int32_t r = li_durable_wait(li_durable_of(invocation), "nap", 5 * LI_SECOND_NS);

    (void)environment;
    (void)user;
    if (r == LI_DONE)
        li_invocation_respond(invocation, "42", 2);
    return r;
}

static void add(const char *name, li_handler handler)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;

    spec.name = li_z(name);
    spec.handler = handler;
    spec.flags = LI_FUNCTION_DURABLE;
    ck_assert_msg(li_function_register(w.engine, &spec, NULL, &err) == LI_OK, "%s", err.text);
    ck_assert_int_eq(li_function_set_concurrency(w.engine, name, LI_Z, 1, &err), LI_OK);
}

static void set_up(void)
{
    li_error_init(&err, sizeof err);
    told[0] = pieces[0] = '\0';
    n_told = 0;
    world_new(&w);
    ck_assert_int_eq(li_durable_add(w.engine, &err), LI_OK);
    add("short", short_nap);
    add("long", nap);
}

static void tear_down(void)
{
    world_free(&w);
}

static void note(void *user, li_status status, const li_invoke_result *result, const li_error *error)
{
    (void)user;
    n_told++;
    if (status == LI_OK)
        snprintf(told, sizeof told, "%d %s %.*s", (int)result->function_error, result->executed_version,
                 (int)result->payload_len, result->payload);
    else
        snprintf(told, sizeof told, "%s", error->text);
}

static void begin(const char *name)
{
    ck_assert_int_eq(li_invoke_begin(w.engine, name, LI_Z, "1", 1, NULL, note, NULL), LI_OK);
    ck_assert_int_eq(li_engine_run_until_idle(w.engine, NULL), LI_OK);
}

static uint64_t count_invocations(const char *name)
{
    li_metrics m = LI_METRICS_INIT;

    ck_assert_int_eq(li_metrics_get(w.engine, name, LI_Z, &m), LI_OK);
    return m.invocations;
}

START_TEST(test_dur_9_dur_114_calls_of_a_function_with_one_environment_sleep_side_by_side)
{
    li_invoke_result result = LI_INVOKE_RESULT_INIT;

    begin("short");
    begin("short");
    begin("short");
    ck_assert_str_eq(told, "");
    ck_assert_msg(li_invoke(w.engine, "short", LI_Z, "1", 1, NULL, &result, &err) == LI_OK, "%s", err.text);
    ck_assert(text_is(result.payload, result.payload_len, "42"));
    ck_assert_int_eq(n_told, 3);
    ck_assert_str_eq(told, "0 $LATEST 42");
    ck_assert_uint_eq(count_invocations("short"), 8); /* of each two turns, and nothing for who waits (DUR-31) */
    li_invoke_result_fini(&result);
}
END_TEST

START_TEST(test_dur_9_a_caller_waits_for_15_minutes_and_the_execution_goes_on)
{
    li_durable_metrics m = LI_DURABLE_METRICS_INIT;

    begin("long");
    advance_s(&w, 899);
    ck_assert_int_eq(n_told, 0);
    advance_s(&w, 1);
    ck_assert_int_eq(n_told, 1);
    check_contains(told, "Sandbox.Timedout");
    advance_s(&w, 100);
    ck_assert_int_eq(li_durable_metrics_get(w.engine, &m), LI_OK);
    ck_assert_uint_eq(m.succeeded, 1);
    ck_assert_int_eq(n_told, 1);
    begin("short");
    advance_s(&w, 5);
    ck_assert_str_eq(told, "0 $LATEST 42");
}
END_TEST

static int32_t take_piece(void *user, const char *data, size_t len)
{
    (void)user;
    snprintf(pieces + strlen(pieces), sizeof pieces - strlen(pieces), "[%.*s]", (int)len, data);
    return LI_STREAM_MORE;
}

START_TEST(test_dur_2_who_takes_pieces_gets_the_result_as_one)
{
    li_stream_caller caller = LI_STREAM_CALLER_INIT;
    li_stream *stream;

    caller.chunk = take_piece;
    caller.done = note;
    ck_assert_int_eq(li_invoke_stream(w.engine, "short", LI_Z, "1", 1, NULL, &caller, NULL), LI_OK);
    advance_s(&w, 5);
    ck_assert_str_eq(pieces, "[42]");
    ck_assert_str_eq(told, "0 $LATEST ");
    ck_assert_int_eq(li_invoke_stream(w.engine, "short", LI_Z, "1", 1, NULL, &caller, &stream), LI_OK);
    li_stream_cancel(stream);
    advance_s(&w, 5);
    li_stream_release(stream);
    ck_assert_str_eq(pieces, "[42]");
    ck_assert_str_eq(told, "the caller has disconnected");
}
END_TEST

START_TEST(test_dur_95_timers_of_a_paused_execution_are_no_invocations)
{
    char arn[LI_DURABLE_ARN_SIZE];

    ck_assert_int_eq(li_durable_start(w.engine, "short", LI_Z, "1", 1, NULL, arn, &err), LI_OK);
    ck_assert_int_eq(li_engine_run_until_idle(w.engine, NULL), LI_OK);
    ck_assert_int_eq(li_durable_pause(w.engine, arn, LI_Z, NULL, &err), LI_OK);
    advance_s(&w, 100);
    ck_assert_uint_eq(count_invocations("short"), 1);
    ck_assert_int_eq(li_durable_resume(w.engine, arn, LI_Z, NULL, &err), LI_OK);
    advance_s(&w, 1);
    ck_assert_uint_eq(count_invocations("short"), 2);
}
END_TEST

START_TEST(test_dur_10_an_input_has_6_mb_when_somebody_waits_and_1_mb_else)
{
    enum { MB = 1 << 20 };
    char *large = malloc(6 * MB + 1), arn[LI_DURABLE_ARN_SIZE];

    ck_assert_ptr_nonnull(large);
    memset(large, ' ', 6 * MB + 1);
    large[0] = '1';
    ck_assert_int_eq(li_invoke(w.engine, "short", LI_Z, large, 6 * MB, NULL, NULL, &err), LI_OK);
    ck_assert_int_eq(li_invoke(w.engine, "short", LI_Z, large, 6 * MB + 1, NULL, NULL, &err), LI_E_TOO_LARGE);
    ck_assert_int_eq(li_durable_start(w.engine, "short", LI_Z, large, MB, NULL, arn, &err), LI_OK);
    ck_assert_int_eq(li_durable_start(w.engine, "short", LI_Z, large, MB + 1, NULL, arn, &err), LI_E_TOO_LARGE);
    free(large);
}
END_TEST

START_TEST(test_dur_83_a_client_context_has_the_same_limit_as_that_of_a_call)
{
    li_durable_options o = LI_DURABLE_OPTIONS_INIT;
    char text[2690], arn[LI_DURABLE_ARN_SIZE];

    memset(text, ' ', sizeof text);
    text[0] = '1';
    o.client_context = (li_slice){ text, 2685 }; /* 3580 bytes as base64 */
    ck_assert_msg(li_durable_start(w.engine, "short", LI_Z, "1", 1, &o, arn, &err) == LI_OK, "%s", err.text);
    o.client_context.len = 2688;
    ck_assert_int_eq(li_durable_start(w.engine, "short", LI_Z, "1", 1, &o, arn, &err), LI_E_INVALID);
    ck_assert_int_eq(err.detail, LI_DETAIL_CLIENT_CONTEXT);
}
END_TEST

START_TEST(test_dur_2_a_handler_of_a_driven_engine_is_told_that_it_cannot_wait)
{
    ck_assert_int_eq(li_invoke(w.engine, "outer", LI_Z, "1", 1, NULL, NULL, &err), LI_OK);
    check_contains(err.text, "use li_invoke_begin");
    ck_assert_uint_eq(count_invocations("short"), 0);
}
END_TEST

static int32_t outer(li_invocation *invocation, void *environment, void *user)
{
    (void)invocation;
    (void)environment;
    (void)user;
    ck_assert_int_eq(li_invoke(w.engine, "short", LI_Z, "1", 1, NULL, NULL, &err), LI_E_WOULD_BLOCK);
    return LI_DONE;
}

static void set_up_outer(void)
{
    set_up();
    add_function(w.engine, "outer", outer, NULL);
}

Suite *suite_execution_callers(void);
Suite *suite_execution_callers(void)
{
    const TTest *const tests[] = { test_dur_10_an_input_has_6_mb_when_somebody_waits_and_1_mb_else,
                                   test_dur_9_dur_114_calls_of_a_function_with_one_environment_sleep_side_by_side,
                                   test_dur_9_a_caller_waits_for_15_minutes_and_the_execution_goes_on,
                                   test_dur_2_who_takes_pieces_gets_the_result_as_one,
                                   test_dur_95_timers_of_a_paused_execution_are_no_invocations,
                                   test_dur_83_a_client_context_has_the_same_limit_as_that_of_a_call,
                                   test_dur_2_a_handler_of_a_driven_engine_is_told_that_it_cannot_wait };

    return suite_of("execution callers", set_up_outer, tear_down, tests, sizeof tests / sizeof tests[0]);
}
