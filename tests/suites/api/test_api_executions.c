/* test_api_executions.c - durable executions over the Lambda API: started, looked at, answered, stopped. */
#include <lambdainvoke/durable.h>

#include "support/api_help.h"

#define INVOKE "/2015-03-31/functions/f/invocations"
#define EXECUTIONS "/2025-12-01/durable-executions/"

static world w;
static char arn[LI_DURABLE_ARN_SIZE], path[1200], callback[400];

/* As the SDKs send it: slashes and all in one segment. */
static void escape(const char *text, char *out)
{
    for (; *text; text++)
        out += strchr("/+=:$", *text) ? sprintf(out, "%%%02X", (unsigned)*text) : sprintf(out, "%c", *text);
}

static void note_callback(void *user, const char *id)
{
    (void)user;
    memset(callback, 0, sizeof callback);
    escape(id, callback);
}

static int32_t sign(li_invocation *invocation, void *environment, void *user)
{
    li_durable_callback_options o = LI_DURABLE_CALLBACK_OPTIONS_INIT;
    li_durable *d = li_durable_of(invocation);
    li_slice answer;
    int32_t r;

    (void)environment;
    (void)user;
    o.created = note_callback;
    if ((r = li_durable_wait(d, "pause", LI_SECOND_NS)) == LI_DONE &&
        (r = li_durable_callback(d, "signed", &o, &answer)) == LI_DONE)
        li_invocation_respond(invocation, answer.ptr, answer.len);
    return r;
}

static void set_up(void)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;

    world_new(&w);
    ck_assert_int_eq(li_durable_add(w.engine, NULL), LI_OK);
    spec.name = li_z("f");
    spec.handler = sign;
    spec.flags = LI_FUNCTION_DURABLE;
    ck_assert_int_eq(li_function_register(w.engine, &spec, NULL, NULL), LI_OK);
    ck_assert_int_eq(li_api_new(w.engine, NULL, &api), LI_OK);
}

static void tear_down(void)
{
    ck_assert_int_eq(li_api_free(api), LI_OK);
    world_free(&w);
}

static int start(const char *name, const char *body)
{
    li_api_header headers[] = { { li_z("X-Amz-Invocation-Type"), li_z("Event") },
                                { li_z("X-Amz-Durable-Execution-Name"), li_z(name) } };
    const char *found;

    ask_with("POST", INVOKE "?Qualifier=%24LATEST", headers, name ? 2 : 1, li_z(body));
    found = strstr(got.headers, "X-Amz-Durable-Execution-Arn: ");
    if (found)
        snprintf(arn, sizeof arn, "%.*s", (int)strcspn(found + 29, "\n"), found + 29);
    li_engine_run_until_idle(w.engine, NULL);
    return got.status;
}

/* The path of the execution, and what comes behind it. */
static const char *of(const char *rest)
{
    memset(path, 0, sizeof path);
    strcpy(path, EXECUTIONS);
    escape(arn, path + strlen(path));
    strcat(path, rest);
    return path;
}

static const char *answer_at(const char *what)
{
    snprintf(path, sizeof path, "/2025-12-01/durable-execution-callbacks/%s/%s", callback, what);
    return path;
}

START_TEST(test_dur_2_dur_5_dur_10_invoke_starts_an_execution_and_says_its_arn)
{
    li_api_header dry = { li_z("X-Amz-Invocation-Type"), li_z("DryRun") };

    ASK("EVENT", INVOKE, "1", 400, "You cannot invoke a durable function using an unqualified ARN.");
    ask_with("POST", INVOKE, &dry, 1, li_z("1"));
    ck_assert_int_eq(got.status, 400);
    ask_with("POST", INVOKE "?Qualifier=%24LATEST", &dry, 1, li_z("1"));
    ck_assert_int_eq(got.status, 204);
    ck_assert_int_eq(start("order-1", "{\"n\":1}"), 202);
    check_contains(arn, "function:f:$LATEST/durable-execution/order-1/");
    ck_assert_int_eq(start("order-1", "{\"n\":2}"), 409);
    check_contains(got.headers, "DurableExecutionAlreadyStartedException");
    ck_assert_int_eq(start("no/slash", "1"), 400);
    ck_assert_int_eq(start(NULL, "{"), 400);
    ck_assert_int_eq(start("order-1", "{\"n\":1}"), 202);
}
END_TEST

START_TEST(test_dur_9_a_synchronous_call_gets_the_end_after_any_number_of_turns)
{
    ask("POST", INVOKE "?Qualifier=%24LATEST", "1");
    ck_assert_int_eq(got.status, 0);
    advance_s(&w, 1);
    ck_assert_int_eq(li_durable_answer(w.engine, "", 0, LI_DURABLE_SUCCEED, "", 0, NULL), LI_E_INVALID);
    ask("POST", answer_at("succeed"), "\"Ada\"");
    li_engine_run_until_idle(w.engine, NULL);
    ck_assert_int_eq(got.status, 200);
    ck_assert_str_eq(got.body, "\"Ada\"");
    check_contains(got.headers, "X-Amz-Durable-Execution-Arn: arn:");
    check_contains(got.headers, "X-Amz-Executed-Version: $LATEST");
}
END_TEST

START_TEST(test_dur_71_dur_74_callbacks_are_answered_over_the_api)
{
    start(NULL, "1");
    advance_s(&w, 1);
    ASK("POST", answer_at("heartbeat"), "", 200, "{}");
    ASK("POST", answer_at("fail"), "{\"ErrorType\":\"No\"}", 200, "{}");
    ASK("POST", answer_at("succeed"), "1", 400, "The callback is either timed out or already completed");
    check_contains(got.headers, "CallbackTimeoutException");
    li_engine_run_until_idle(w.engine, NULL);
    ASK("GET", of(""), NULL, 200, "\"Error\":{\"ErrorType\":\"No\"}");
    strcpy(callback, "AAAA");
    ASK("POST", answer_at("succeed"), "1", 400, "Invalid callback id");
    strcpy(callback, "AA/AA"); /* slashes of an id as they are */
    ASK("POST", answer_at("succeed"), "1", 400, "Invalid callback id");
    strcpy(callback, "AA/A/A");
    ASK("POST", answer_at("heartbeat"), "", 400, "Invalid callback id");
}
END_TEST

START_TEST(test_dur_72_who_answers_a_callback_with_nothing_gives_no_result)
{
    start(NULL, "1");
    advance_s(&w, 1);
    ASK("POST", answer_at("succeed"), NULL, 200, "{}");
    ASK("GET", of("/history"), NULL, 200, "\"CallbackSucceededDetails\":{\"Result\":{\"Truncated\":false}}");
}
END_TEST

START_TEST(test_dur_90_an_execution_is_described_with_or_without_its_data)
{
    start("order-1", "{\"n\":1}");
    ASK("GET", of(""), NULL, 200, "\"Status\":\"RUNNING\"");
    check_contains(got.body, "\"InputPayload\":\"{\\\"n\\\":1}\"");
    check_contains(got.body, "\"DurableExecutionName\":\"order-1\"");
    check_contains(got.body, "\"TraceHeader\":{\"XAmznTraceId\":\"Root=1-");
    check_contains(got.body, "\"FunctionArn\":\"arn:aws:lambda:us-east-1:000000000000:function:f:$LATEST\"");
    ASK("GET", of("?IncludeExecutionData=false"), NULL, 200, "\"ExecutionDataIncluded\":false");
    check_lacks(got.body, "InputPayload");
    ASK("GET", of("?IncludeExecutionData=maybe"), NULL, 400, "true or false");
    snprintf(path, sizeof path, EXECUTIONS "%s", arn); /* its slashes as they are (DUR-40) */
    ASK("GET", path, NULL, 200, "\"Status\":\"RUNNING\"");
    arn[strlen(arn) - 1] ^= 1;
    ASK("GET", of(""), NULL, 404, "Durable Execution does not exist");
}
END_TEST

/* The id at its end says which execution it is. An ARN that names another function, version or name is of none: whoever
 * has it mixed up stops or deletes nothing. */
START_TEST(test_dur_90_an_arn_is_right_as_a_whole)
{
    static const char *const changes[][2] = {
        { ":f:", ":g:" }, { "$LATEST", "7" }, { "order-1", "order-2" }, { "us-east-1", "us-east-2" }
    };
    char right[sizeof arn];
    size_t i;

    start("order-1", "1");
    snprintf(right, sizeof right, "%s", arn);
    for (i = 0; i < 4; i++) {
        const char *at = strstr(right, changes[i][0]);

        snprintf(arn, sizeof arn, "%.*s%s%s", (int)(at - right), right, changes[i][1], at + strlen(changes[i][0]));
        ASK("GET", of(""), NULL, 404, "Durable Execution does not exist");
        ASK("GET", of("/history"), NULL, 404, "Durable Execution does not exist");
        ASK("POST", of("/stop"), "", 404, "Durable Execution does not exist");
        ASK("POST", of("/pause"), "{}", 404, "Durable Execution does not exist");
        ASK("DELETE", of(""), NULL, 404, "Durable Execution does not exist");
    }
    strcpy(arn, right);
    ASK("GET", of(""), NULL, 200, "\"Status\":\"RUNNING\"");
}
END_TEST

START_TEST(test_dur_71_dur_94_an_error_has_the_form_that_the_model_gives_it)
{
    static const char *const bodies[] = {
        "\"no\"", "[1]", "5", "null", "{\"ErrorType\":5}", "{\"StackTrace\":\"here\"}", "{\"StackTrace\":[1]}"
    };
    size_t i;

    start(NULL, "1");
    advance_s(&w, 1);
    for (i = 0; i < sizeof bodies / sizeof bodies[0]; i++) {
        ASK("POST", answer_at("fail"), bodies[i], 400, "The error must be an object");
        ASK("POST", of("/stop"), bodies[i], 400, "The error must be an object");
    }
    ASK("GET", of(""), NULL, 200, "\"Status\":\"RUNNING\"");
    ASK("POST", answer_at("fail"), "{\"ErrorMessage\":\"no\",\"StackTrace\":[\"here\"],\"ErrorType\":null}", 200, "{}");
}
END_TEST

START_TEST(test_dur_92_dur_106_the_history_comes_in_pages_from_either_end)
{
    start(NULL, "{\"n\":1}");
    advance_s(&w, 1);
    ASK("GET", of("/history"), NULL, 200,
        "\"ExecutionStartedDetails\":{\"Input\":{\"Payload\":\"{\\\"n\\\":1}\",\"Truncated\":false},\"ExecutionTimeout\":31622400}");
    check_contains(got.body, "\"EventType\":\"InvocationCompleted\",\"EventId\":6");
    ASK("GET", of("/history?MaxItems=2"), NULL, 200, "\"NextMarker\":\"3\"");
    check_lacks(got.body, "\"EventId\":3");
    ASK("GET", of("/history?MaxItems=2&Marker=3"), NULL, 200, "\"EventId\":4");
    check_lacks(got.body, "\"EventId\":2");
    ASK("GET", of("/history?MaxItems=2&ReverseOrder=true"), NULL, 200, "\"NextMarker\":\"4\"");
    ck_assert(strstr(got.body, "\"EventId\":6") < strstr(got.body, "\"EventId\":5"));
    ASK("GET", of("/history?IncludeExecutionData=false"), NULL, 200, "\"Input\":{\"Truncated\":true}");
    ASK("GET", of("/history?MaxItems=1001"), NULL, 400, "maxItems");
}
END_TEST

START_TEST(test_dur_105_the_first_event_has_the_id_and_the_name_of_the_execution)
{
    char wanted[200];

    start("order-1", "1");
    snprintf(wanted, sizeof wanted, "\"Id\":\"%s\",\"Name\":\"order-1\",\"ExecutionStartedDetails\"",
             strrchr(arn, '/') + 1);
    ASK("GET", of("/history"), NULL, 200, wanted);
    snprintf(path, sizeof path, EXECUTIONS "%s/history", arn);
    ASK("GET", path, NULL, 200, wanted);
}
END_TEST

static int32_t ship(li_invocation *invocation, void *environment, void *user)
{
    li_durable_callback_options o = LI_DURABLE_CALLBACK_OPTIONS_INIT;
    li_durable *d = li_durable_of(invocation);
    int32_t r;

    (void)environment;
    (void)user;
    o.created = note_callback;
    o.timeout_s = 3600;
    o.heartbeat_s = 60;
    if ((r = li_durable_callback(d, "signed", &o, NULL)) == LI_DONE &&
        (r = li_durable_invoke(d, "copy", "f:$LATEST", li_z("{\"n\":2}"), NULL)) == LI_DONE)
        r = li_durable_wait(d, "rest", LI_SECOND_NS);
    return r;
}

START_TEST(test_dur_70_dur_75_dur_103_dur_104_a_history_says_how_long_a_callback_waits_and_what_was_invoked)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;
    const char *found;

    spec.name = li_z("ship");
    spec.handler = ship;
    spec.flags = LI_FUNCTION_DURABLE;
    ck_assert_int_eq(li_function_register(w.engine, &spec, NULL, NULL), LI_OK);
    ask("EVENT", "/2015-03-31/functions/ship:$LATEST/invocations", "1");
    found = strstr(got.headers, "X-Amz-Durable-Execution-Arn: ") + 29;
    snprintf(arn, sizeof arn, "%.*s", (int)strcspn(found, "\n"), found);
    li_engine_run_until_idle(w.engine, NULL);
    ASK("GET", of("/history"), NULL, 200, "\"Timeout\":3600,\"HeartbeatTimeout\":60}");
    ASK("POST", answer_at("succeed"), "1", 200, "{}"); /* its id is enough, and the next turn begins at once */
    li_engine_run_until_idle(w.engine, NULL);
    ASK("GET", of("/history"), NULL, 200,
        "\"ChainedInvokeStartedDetails\":{\"FunctionName\":\"f:$LATEST\","
        "\"Input\":{\"Payload\":\"{\\\"n\\\":2}\",\"Truncated\":false},\"ExecutedVersion\":\"$LATEST\",\"DurableExecutionArn\":\"arn:aws:lambda:");
}
END_TEST

START_TEST(test_dur_5_a_qualifier_may_stand_behind_any_name)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;

    spec.name = li_z("function");
    spec.handler = sign;
    spec.flags = LI_FUNCTION_DURABLE;
    ck_assert_int_eq(li_function_register(w.engine, &spec, NULL, NULL), LI_OK);
    ck_assert_int_eq(ask("EVENT", "/2015-03-31/functions/function:$LATEST/invocations", "1"), 202);
    ck_assert_int_eq(ask("EVENT", "/2015-03-31/functions/function/invocations", "1"), 400);
}
END_TEST

START_TEST(test_dur_91_executions_of_a_function_are_listed_newest_first)
{
    start("a", "1");
    advance_s(&w, 1);
    start("b", "1");
    ASK("GET", "/2025-12-01/functions/f/durable-executions", NULL, 200, "\"DurableExecutionName\":\"b\"");
    ck_assert(strstr(got.body, "\"b\"") < strstr(got.body, "\"a\""));
    ASK("GET", "/2025-12-01/functions/f/durable-executions?ReverseOrder=true&MaxItems=1", NULL, 200, "\"a\"");
    check_contains(got.body, "NextMarker");
    check_lacks(got.body, "\"b\"");
    ASK("GET", "/2025-12-01/functions/f/durable-executions?DurableExecutionName=b&Statuses=RUNNING", NULL, 200,
        "\"b\"");
    check_lacks(got.body, "\"a\"");
    ASK("GET", "/2025-12-01/functions/f/durable-executions?Statuses=FAILED&Statuses=STOPPED", NULL, 200,
        "\"DurableExecutions\":[]");
    ASK("GET", "/2025-12-01/functions/none/durable-executions", NULL, 404, "Function not found");
}
END_TEST

#define LONG "RUNNINGRUNNINGRUNNINGRUNNING"

/* The virtual clock begins with 2026. */
START_TEST(test_dur_91_a_list_asks_for_times_of_any_year_and_zone)
{
    static const struct {
        const char *asked;
        int status, is_listed;
    } rows[] = { { "StartedAfter=2025-12-31T23:59:59Z", 200, 1 },
                 { "StartedAfter=2026-01-01T00:00:00.5Z", 200, 0 },
                 { "StartedAfter=2026-01-01T05:29:59%2B05:30", 200, 1 },
                 { "StartedAfter=2026-01-01T05:29:59+05:30", 200,
                   1 }, /* a plus that was not escaped is a blank by now */
                 { "StartedBefore=2026-01-01T00:00:01%2B05:30", 200, 0 },
                 { "StartedBefore=2025-12-31T19:00:01-05:00", 200, 1 },
                 { "StartedAfter=1931-05-01T12:00:00Z", 200, 1 },
                 { "StartedBefore=1931-05-01T12:00:00Z", 200, 0 },
                 { "StartedAfter=-1.5", 200, 1 },
                 { "StartedBefore=-1.5", 200, 0 },
                 { "StartedAfter=0", 200, 1 },
                 { "StartedBefore=0", 200, 0 },
                 { "StartedAfter=1767225599.9", 200, 1 },
                 { "StartedAfter=yesterday", 400, 0 },
                 { "StartedAfter=2026-01-01T00:00:00", 400, 0 },
                 { "StartedBefore=nan", 400, 0 },
                 { "Statuses=RUNNIG", 400, 0 },
                 { "Statuses=FAILED&Statuses=running", 400, 0 },
                 { "Statuses=" LONG LONG LONG LONG, 400, 0 },
                 { "Statuses=FAILED&Statuses=RUNNING", 200, 1 } };
    size_t i;

    start("a", "1");
    for (i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        snprintf(path, sizeof path, "/2025-12-01/functions/f/durable-executions?%s", rows[i].asked);
        ask("GET", path, NULL);
        ck_assert_msg(got.status == rows[i].status && !strstr(got.body, "\"a\"") == !rows[i].is_listed, "%s: %d %s",
                      rows[i].asked, (int)got.status, got.body);
    }
}
END_TEST

START_TEST(test_dur_91_a_page_goes_on_behind_an_execution_that_has_changed_meanwhile)
{
    static const char *const names[] = { "a", "b", "c" };
    char next[600] = "/2025-12-01/functions/f/durable-executions?Statuses=RUNNING&MaxItems=1";
    const char *marker;
    size_t i;

    for (i = 0; i < 3; i++, advance_s(&w, 1))
        start(names[i], "1");
    ASK("GET", next, NULL, 200, "\"DurableExecutionName\":\"c\"");
    marker = strstr(got.body, "NextMarker\":\"") + 13;
    snprintf(next + strlen(next), sizeof next - strlen(next), "&Marker=%.*s", (int)strcspn(marker, "\""), marker);
    ASK("POST", of("/stop"), "", 200, "StopTimestamp");
    ASK("GET", next, NULL, 200, "\"DurableExecutionName\":\"b\"");
    check_contains(got.body, "NextMarker");
}
END_TEST

START_TEST(test_dur_115_the_host_s_metrics_count_executions)
{
    start("a", "1");
    start("b", "1");
    ASK("POST", of("/stop"), "", 200, "StopTimestamp");
    ASK("GET", "/_lambdainvoke/metrics", NULL, 200, "\nlambdainvoke_durable_executions_started_total 2\n");
    check_contains(got.body, "\nlambdainvoke_durable_executions_stopped_total 1\n");
    check_contains(got.body, "\nlambdainvoke_durable_executions_running 1\n");
}
END_TEST

START_TEST(test_dur_94_a_stopped_execution_says_when)
{
    char first[200];

    start(NULL, "1");
    ASK("POST", of("/stop"), "{\"ErrorType\":\"Mine\"}", 200, "{\"StopTimestamp\":");
    snprintf(first, sizeof first, "%.190s", got.body);
    advance_s(&w, 5);
    ASK("POST", of("/stop"), "", 200, first);
    ASK("GET", of(""), NULL, 200, "\"Status\":\"STOPPED\"");
}
END_TEST

/* Each is refused with the error of the service, nothing has changed, and the next request is served. */
START_TEST(test_dur_42_dur_52_dur_74_bad_input_is_refused_and_changes_nothing)
{
    static char large[(1 << 20) + 2];
    char old[sizeof arn], history[4000];

    memset(large, 'x', sizeof large - 1);
    start("order-1", "{\"n\":1}");
    advance_s(&w, 1);
    ASK("GET", of("/history"), NULL, 200, "CallbackStarted");
    snprintf(history, sizeof history, "%.3999s", got.body);
    ASK("POST", answer_at("succeed"), large, 413, "Request must be smaller than 1048576 bytes");
    ASK("POST", answer_at("fail"), "{", 400, "");
    ASK("POST", answer_at("cancel"), "", 404, "No API operation matches this path");
    ASK("POST", of("/checkpoint"), "{}", 400, "Invalid checkpoint token");
    ASK("POST", of("/checkpoint"), "{\"CheckpointToken\":\"x\",\"Updates\":[]}", 400, "Invalid checkpoint token");
    ASK("POST", of("/checkpoint"), "{\"CheckpointToken\":\"x\",\"Updates\":7}", 400, "Updates");
    ASK("GET", of("/state?CheckpointToken=x"), NULL, 400, "Invalid checkpoint token");
    ASK("POST", of("/stop"), "{\"ErrorType\":", 400, "");
    ASK("DELETE", of(""), NULL, 409, "has not ended");
    ASK("GET", EXECUTIONS "nothing", NULL, 400,
        "Value 'nothing' at 'durableExecutionArn' failed to satisfy constraint");
    ASK("POST", EXECUTIONS "nothing/stop", "", 400, "\\\\$LATEST(?:\\\\.PUBLISHED)?|[0-9]+)/durable-execution/");
    ASK("GET", of("/history?Marker=x"), NULL, 400, "The Marker is not valid for this list.");
    ASK("GET", of("/state?Marker=-1"), NULL, 400, "The Marker is not valid for this list.");
    ASK("GET", EXECUTIONS "..", NULL, 400, "");
    ASK("GET", of("/history"), NULL, 200, history);
    memcpy(old, arn, sizeof old);
    ASK("POST", of("/stop"), "", 200, "StopTimestamp");
    ASK("POST", answer_at("succeed"), "1", 400, "The callback is either timed out or already completed");
    li_engine_run_until_idle(w.engine, NULL);
    ASK("DELETE", of(""), NULL, 202, "{\"DeletionRequestTimestamp\":");
    ASK("DELETE", of(""), NULL, 404, "Durable Execution does not exist");
    ck_assert_int_eq(start("order-1", "{\"n\":2}"), 202);
}
END_TEST

START_TEST(test_dur_1_a_function_is_durable_from_its_creation_on)
{
#define G "/2015-03-31/functions/g/configuration"
#define CREATE "{\"FunctionName\":\"g\",\"Role\":\"arn:aws:iam::000000000000:role/r\",\"Handler\":\"c:f\",\"Code\":{\"ImageUri\":\"x\"},\"PackageType\":\"Image\","
    ASK("POST", "/2015-03-31/functions", CREATE "\"DurableConfig\":{\"ExecutionTimeout\":0}}", 400,
        "durableConfig.executionTimeout");
    ASK("POST", "/2015-03-31/functions", CREATE "\"DurableConfig\":{\"ExecutionTimeout\":60,\"KMSKeyArn\":\"\"}}", 201,
        "\"DurableConfig\":{\"ExecutionTimeout\":60,\"RetentionPeriodInDays\":14}");
    ASK("PUT", G, "{\"DurableConfig\":{\"RetentionPeriodInDays\":3}}", 200,
        "\"DurableConfig\":{\"RetentionPeriodInDays\":3,\"ExecutionTimeout\":60}");
    ASK("PUT", G, "{\"DurableConfig\":{\"ExecutionTimeout\":90,\"RetentionPeriodInDays\":null}}", 200,
        "\"DurableConfig\":{\"ExecutionTimeout\":90,\"RetentionPeriodInDays\":3}");
    ASK("PUT", "/2015-03-31/functions/echo/configuration", "{\"DurableConfig\":{\"ExecutionTimeout\":60}}", 400,
        "You cannot add a durable configuration to a function that was originally created with no durable configuration");
#undef G
}
END_TEST

Suite *suite_api_executions(void);
Suite *suite_api_executions(void)
{
    const TTest *const tests[] = {
        test_dur_2_dur_5_dur_10_invoke_starts_an_execution_and_says_its_arn,
        test_dur_9_a_synchronous_call_gets_the_end_after_any_number_of_turns,
        test_dur_71_dur_74_callbacks_are_answered_over_the_api,
        test_dur_90_an_execution_is_described_with_or_without_its_data,
        test_dur_92_dur_106_the_history_comes_in_pages_from_either_end,
        test_dur_70_dur_75_dur_103_dur_104_a_history_says_how_long_a_callback_waits_and_what_was_invoked,
        test_dur_5_a_qualifier_may_stand_behind_any_name,
        test_dur_105_the_first_event_has_the_id_and_the_name_of_the_execution,
        test_dur_91_executions_of_a_function_are_listed_newest_first,
        test_dur_91_a_page_goes_on_behind_an_execution_that_has_changed_meanwhile,
        test_dur_115_the_host_s_metrics_count_executions,
        test_dur_94_a_stopped_execution_says_when,
        test_dur_42_dur_52_dur_74_bad_input_is_refused_and_changes_nothing,
        test_dur_1_a_function_is_durable_from_its_creation_on,
        test_dur_72_who_answers_a_callback_with_nothing_gives_no_result,
        test_dur_90_an_arn_is_right_as_a_whole,
        test_dur_91_a_list_asks_for_times_of_any_year_and_zone,
        test_dur_71_dur_94_an_error_has_the_form_that_the_model_gives_it
    };

    return suite_of("api_executions", set_up, tear_down, tests, sizeof tests / sizeof tests[0]);
}
