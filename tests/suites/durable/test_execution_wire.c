/* test_execution_wire.c - durable functions that speak as AWS's SDKs do: what they get, what they may answer, and their
 * checkpoints. */
#include <time.h>

#include <lambdainvoke/durable.h>

#include "json/scan.h"
#include "support/fixture.h"

static world w;
static li_error err;
static char arn[LI_DURABLE_ARN_SIZE], token[100], json[65536];
static li_invocation *turn;
static int last_status;
static char last_said[1000];

static void set_up(void)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;

    world_new(&w);
    li_error_init(&err, sizeof err);
    turn = NULL;
    last_status = 0;
    ck_assert_int_eq(li_durable_add(w.engine, &err), LI_OK);
    spec.name = li_z("f");
    spec.binding = li_z("poll:");
    spec.flags = LI_FUNCTION_DURABLE;
    spec.timeout_ms = 60000;
    spec.attributes = li_z("{\"DurableConfig\":{\"ExecutionTimeout\":86400,\"RetentionPeriodInDays\":7}}");
    ck_assert_msg(li_function_register(w.engine, &spec, NULL, &err) == LI_OK, "%s", err.text);
}

static void tear_down(void)
{
    world_free(&w);
}

static void ended(void *user, const li_durable_info *info)
{
    li_slice said = info->status == LI_DURABLE_SUCCEEDED ? info->result : info->error;

    (void)user;
    last_status = info->status;
    snprintf(last_said, sizeof last_said, "%.*s", (int)said.len, said.ptr ? said.ptr : "");
}

/* The text of a member of the document in json, "" when there is none. */
static const char *text_of(const char *name)
{
    static char text[2000];
    lii_json_value v = lii_json_root(json, strlen(json));

    ck_assert_int_eq(lii_json_check(json, strlen(json), 100, NULL), 0);
    v = lii_json_get(v, name, strlen(name));
    text[v.type == LII_JSON_STRING ? lii_json_text(v, text, sizeof text - 1) : 0] = '\0';
    return text;
}

static void keep(void *user, const char *data, size_t len)
{
    (void)user;
    ck_assert(len < sizeof json);
    memcpy(json, data, len);
    json[len] = '\0';
}

/* The next turn: its event is in json, its token is kept. */
static void begin_turn(void)
{
    size_t len;
    const char *payload;

    ck_assert_int_eq(li_engine_run_until_idle(w.engine, NULL), LI_OK);
    ck_assert_int_eq(li_next(w.engine, "f", LI_Z, 0, &turn), LI_OK);
    ck_assert_msg(turn != NULL, "there is no turn");
    payload = li_invocation_get_payload(turn, &len);
    keep(NULL, payload, len);
    snprintf(token, sizeof token, "%s", text_of("CheckpointToken"));
}

static void start(const char *payload)
{
    li_durable_options o = LI_DURABLE_OPTIONS_INIT;

    o.ended = ended;
    ck_assert_msg(li_durable_start(w.engine, "f", LI_Z, payload, LI_Z, &o, arn, &err) == LI_OK, "%s", err.text);
    begin_turn();
}

static void end_turn(const char *answer)
{
    li_respond(turn, answer, LI_Z);
    turn = NULL;
    li_engine_run_until_idle(w.engine, NULL);
}

static li_status send(const char *with, const char *client_token, const char *updates)
{
    li_status status =
        li_durable_checkpoint(w.engine, arn, LI_Z, li_z(with), li_z(client_token), li_z(updates), keep, NULL, &err);

    if (status == LI_OK)
        snprintf(token, sizeof token, "%s", text_of("CheckpointToken"));
    return status;
}

#define WAIT_5 "[{\"Id\":\"w\",\"Type\":\"WAIT\",\"Action\":\"START\",\"WaitOptions\":{\"WaitSeconds\":5}}]"

START_TEST(test_dur_20_dur_21_dur_23_dur_107_a_turn_gets_its_execution_with_times_in_milliseconds)
{
    start("{\"n\":1.0}");
    ck_assert_str_eq(text_of("DurableExecutionArn"), arn);
    check_contains(json, "\"ExecutionDetails\":{\"InputPayload\":\"{\\\"n\\\":1.0}\"}"); /* its bytes (DUR-107) */
    check_contains(json, "\"NextMarker\":\"\"");
    ck_assert_int_eq(send(token, NULL, WAIT_5), LI_OK);
    check_contains(json, "\"ScheduledEndTimestamp\":");
    check_contains(json, "\"Status\":\"STARTED\"");
    ck_assert_ptr_nonnull(strchr(strstr(json, "ScheduledEndTimestamp"), '.')); /* seconds here */
    end_turn("{\"Status\":\"PENDING\"}");
    advance_s(&w, 5);
    begin_turn();
    check_contains(json, "\"UpdatedOperationIds\":[\"w\"]"); /* DUR-23 */
    ck_assert_ptr_null(strchr(strstr(json, "ScheduledEndTimestamp"), '.'));
    end_turn("{\"Status\":\"SUCCEEDED\",\"Result\":\"\\\"done\\\"\"}");
    ck_assert_str_eq(last_said, "\"done\"");
}
END_TEST

static int32_t note_request_id(void *user, const li_durable_event *e)
{
    if (e->kind == LI_DURABLE_INVOCATION_COMPLETED)
        snprintf((char *)user + strlen(user), LI_ID_TEXT_SIZE, "%.*s", (int)e->target.len, e->target.ptr);
    return 0;
}

/* The first has that of its event. */
START_TEST(test_dur_101_each_turn_has_a_request_id_of_its_own)
{
    char first[LI_ID_TEXT_SIZE], second[LI_ID_TEXT_SIZE], said[3 * LI_ID_TEXT_SIZE] = "", both[2 * LI_ID_TEXT_SIZE];

    start("1");
    snprintf(first, sizeof first, "%s", li_invocation_get_request_id(turn));
    ck_assert_str_eq(first, strrchr(arn, '/') + 1);
    ck_assert_int_eq(send(token, NULL, WAIT_5), LI_OK);
    end_turn("{\"Status\":\"PENDING\"}");
    advance_s(&w, 5);
    begin_turn();
    snprintf(second, sizeof second, "%s", li_invocation_get_request_id(turn));
    ck_assert_str_ne(first, second);
    end_turn("{\"Status\":\"SUCCEEDED\"}");
    ck_assert_int_eq(li_durable_history(w.engine, arn, LI_Z, note_request_id, said, &err), LI_OK);
    snprintf(both, sizeof both, "%s%s", first, second);
    ck_assert_str_eq(said, both);
}
END_TEST

START_TEST(test_dur_20_an_execution_with_a_name_is_found_by_the_end_of_its_arn)
{
    li_durable_options o = LI_DURABLE_OPTIONS_INIT;
    char expected[200];

    o.name = li_z("order-17");
    ck_assert_msg(li_durable_start(w.engine, "f", LI_Z, "1", LI_Z, &o, arn, &err) == LI_OK, "%s", err.text);
    begin_turn();
    snprintf(expected, sizeof expected, "\"Operations\":[{\"Id\":\"%s\",\"Name\":\"order-17\"", strrchr(arn, '/') + 1);
    check_contains(json, expected);
    end_turn("{\"Status\":\"SUCCEEDED\"}");
}
END_TEST

/* The table of DUR-26, and the three answers of DUR-25. */
START_TEST(test_dur_25_dur_26_an_answer_that_breaks_the_rules_fails_the_execution)
{
    static const struct {
        const char *answer;
        int status;
        const char *said;
    } rows[] = {
        { "{\"Status\":\"SUCCEEDED\",\"Result\":\"1\"}", LI_DURABLE_SUCCEEDED, "1" },
        { "{\"Status\":\"FAILED\",\"Error\":{\"ErrorType\":\"E\"}}", LI_DURABLE_FAILED, "{\"ErrorType\":\"E\"}" },
        { "[1]", LI_DURABLE_FAILED, "Invalid Status in invocation output." },
        { "{}", LI_DURABLE_FAILED, "Invalid Status in invocation output." },
        { "{\"Status\":\"DONE\"}", LI_DURABLE_FAILED, "Invalid Status in invocation output." },
        { "{\"Status\":\"SUCCEEDED\",\"Error\":{}}", LI_DURABLE_FAILED,
          "Cannot provide an Error for SUCCEEDED status." },
        { "{\"Status\":\"FAILED\",\"Result\":\"1\"}", LI_DURABLE_FAILED, "Cannot provide a Result for FAILED status." },
        { "{\"Status\":\"SUCCEEDED\",\"Result\":{\"n\":1}}", LI_DURABLE_FAILED,
          "The Result in invocation output must be a string." },
        { "{\"Status\":\"FAILED\",\"Error\":\"no\"}", LI_DURABLE_FAILED,
          "The Error in invocation output must be an object" },
        { "{\"Status\":\"FAILED\",\"Error\":{\"StackTrace\":[1]}}", LI_DURABLE_FAILED,
          "The Error in invocation output must be an object" },
        { "{\"Status\":\"FAILED\",\"Error\":null,\"Result\":null}", LI_DURABLE_FAILED, "" }
    };
    size_t i;

    for (i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        start("1");
        end_turn(rows[i].answer);
        ck_assert_msg(last_status == rows[i].status && strstr(last_said, rows[i].said), "%s: %s", rows[i].answer,
                      last_said);
    }
}
END_TEST

static void return_pending_with_nothing_pending(int times)
{
    while (times-- > 0) {
        end_turn("{\"Status\":\"PENDING\"}");
        ck_assert_int_eq(last_status, 0);
        begin_turn();
    }
}

START_TEST(test_dur_26_only_the_third_pending_in_a_row_with_nothing_pending_fails_the_execution)
{
    start("1");
    return_pending_with_nothing_pending(2);
    li_respond_error(turn, "Runtime.ExitError", "gone"); /* any other outcome ends the row */
    advance_s(&w, 1);
    begin_turn();
    return_pending_with_nothing_pending(2);
    end_turn("{\"Status\":\"PENDING\"}");
    ck_assert_int_eq(last_status, LI_DURABLE_FAILED);
    check_contains(last_said, "Cannot return PENDING status with no pending operations.");
}
END_TEST

START_TEST(test_dur_29_a_turn_that_fails_is_repeated_four_times)
{
    int i;

    start("1");
    for (i = 0; i < 4; i++) {
        li_respond_error(turn, "Runtime.ExitError", "gone");
        li_engine_run_until_idle(w.engine, NULL);
        ck_assert_int_eq(last_status, 0);
        advance_s(&w, 1u << i);
        begin_turn();
    }
    li_respond_error(turn, "Runtime.ExitError", "gone");
    li_engine_run_until_idle(w.engine, NULL);
    ck_assert_int_eq(last_status, LI_DURABLE_FAILED);
    check_contains(last_said, "Runtime.ExitError");
}
END_TEST

START_TEST(test_dur_40_dur_42_a_token_is_good_for_one_checkpoint_of_one_turn)
{
    char first[100], other[100];

    start("1");
    snprintf(first, sizeof first, "%s", token);
    ck_assert_int_eq(send(first, NULL, WAIT_5), LI_OK);
    ck_assert_int_eq(send(first, NULL, NULL), LI_E_INVALID);
    ck_assert_str_eq(err.text, "Invalid checkpoint token");
    ck_assert_int_eq(send("rubbish", NULL, NULL), LI_E_INVALID);
    ck_assert_str_eq(err.text, "Invalid checkpoint token");
    snprintf(other, sizeof other, "%s", token);
    other[0] = other[0] == '0' ? '1' : '0';
    ck_assert_int_eq(send(other, NULL, NULL), LI_E_INVALID);
    ck_assert_str_eq(err.text, "Checkpoint token is not valid for the durable execution ARN");
    snprintf(first, sizeof first, "%s", token);
    end_turn("{\"Status\":\"PENDING\"}");
    ck_assert_int_eq(send(first, NULL, NULL), LI_E_INVALID); /* of an earlier turn */
    advance_s(&w, 5);
    begin_turn();
    ck_assert_int_eq(send(first, NULL, NULL), LI_E_INVALID);
    end_turn("{\"Status\":\"SUCCEEDED\"}");
    ck_assert_int_eq(send(token, NULL, NULL), LI_E_INVALID); /* of a closed execution */
}
END_TEST

/* The service's model: [A-Za-z0-9+/]+={0,2} */
START_TEST(test_dur_42_a_token_has_the_signs_that_the_model_lets_it_have)
{
    static const char signs[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

    start("1");
    ck_assert_uint_eq(strspn(token, signs), strlen(token));
    end_turn("{\"Status\":\"SUCCEEDED\"}");
}
END_TEST

#define A_STEP(member) "[{\"Id\":\"a\",\"Type\":\"STEP\",\"Action\":\"FAIL\"," member "}]"
#define AN_INVOKE(options) "[{\"Id\":\"a\",\"Type\":\"CHAINED_INVOKE\",\"Action\":\"START\",\"ChainedInvokeOptions\":{" options "}}]"

/* A member of another type is not left out: what the function wanted to keep would be lost, and nobody would know. */
START_TEST(test_dur_41_a_member_of_another_type_is_refused)
{
    static const struct {
        const char *updates, *said;
    } rows[] = {
        { A_STEP("\"Payload\":5"), "Payload of an update must be a string." },
        { A_STEP("\"Name\":{}"), "Name of an update must be a string." },
        { A_STEP("\"Name\":\"\\u00e9\""), "Name of an update must be printable ASCII characters." },
        { A_STEP("\"Name\":\"a\\tb\""), "Name of an update must be printable ASCII characters." },
        { A_STEP("\"Error\":\"no\""), "Error of an update must be an object." },
        { A_STEP("\"Error\":{\"ErrorType\":5}"), "Error of an update must be an object whose ErrorType" },
        { A_STEP("\"StepOptions\":[]"), "StepOptions of an update must be an object." },
        { "[{\"Id\":\"w\",\"Type\":\"WAIT\",\"Action\":\"START\",\"WaitOptions\":{\"WaitSeconds\":1.5}}]",
          "WaitSeconds of an update must be a non-negative whole number" },
        { "[{\"Id\":\"w\",\"Type\":\"CALLBACK\",\"Action\":\"START\",\"CallbackOptions\":{\"TimeoutSeconds\":-1}}]",
          "TimeoutSeconds of an update" },
        { "[{\"Id\":\"w\",\"Type\":\"CALLBACK\",\"Action\":\"START\",\"CallbackOptions\":{\"TimeoutSeconds\":100000000}}]",
          "between 0 and 99999999" },
        { AN_INVOKE("\"FunctionName\":\"a b\""), "Invalid function ARN 'a b'" },
        { AN_INVOKE("\"FunctionName\":\"arn:aws:lambda:us-east-1:123456789012:function:g\""),
          "Cannot start a CHAINED_INVOKE on a function in another account." },
        { AN_INVOKE("\"FunctionName\":\"arn:aws:lambda:eu-west-1:000000000000:function:g\""),
          "Cannot start a CHAINED_INVOKE on a function in another region." },
        { AN_INVOKE("\"FunctionName\":\"g\",\"ClientContext\":\"%%\""),
          "ClientContext must be a valid Base64-encoded JSON object" }
    };
    size_t i;

    start("1");
    for (i = 0; i < sizeof rows / sizeof rows[0]; i++)
        ck_assert_msg(send(token, NULL, rows[i].updates) == LI_E_INVALID && strstr(err.text, rows[i].said), "%s: %s",
                      rows[i].updates, err.text);
    ck_assert_int_eq(
        send(token, NULL, "[{\"Id\":\"a\",\"Type\":\"STEP\",\"Action\":\"START\",\"Name\":null,\"StepOptions\":null}]"),
        LI_OK);
    end_turn("{\"Status\":\"SUCCEEDED\"}");
}
END_TEST

START_TEST(test_dur_81_dur_82_a_target_that_cannot_be_invoked_fails_its_operation_alone)
{
    static const struct {
        const char *target, *payload, *said;
    } rows[] = {
        { "f", "1",
          "{\"ErrorType\":\"InvalidParameterValueException\",\"ErrorMessage\":\"You cannot invoke a durable function using an unqualified ARN.\"}" },
        { "function:f", "1", "You cannot invoke a durable function using an unqualified ARN." },
        { "000000000000:f", "1", "You cannot invoke a durable function using an unqualified ARN." },
        { "none", "1",
          "\"ErrorMessage\":\"Function not found: arn:aws:lambda:us-east-1:000000000000:function:none:$LATEST\"" },
        { "none:live", "1",
          "\"ErrorMessage\":\"Function not found: arn:aws:lambda:us-east-1:000000000000:function:none:live\"" },
        { "plain", "{", "InvalidRequestContentException" }
    };
    char updates[300];
    size_t i;

    add_function(w.engine, "plain", echo, NULL);
    for (i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        start("1");
        snprintf(
            updates, sizeof updates,
            "[{\"Id\":\"a\",\"Type\":\"CHAINED_INVOKE\",\"Action\":\"START\",\"Payload\":\"%s\",\"ChainedInvokeOptions\":{\"FunctionName\":\"%s\"}}]",
            rows[i].payload, rows[i].target);
        ck_assert_msg(send(token, NULL, updates) == LI_OK, "%s", err.text);
        end_turn("{\"Status\":\"PENDING\"}");
        begin_turn();
        check_contains(json, "\"Status\":\"FAILED\"");
        ck_assert_msg(strstr(json, rows[i].said) != NULL, "%s: %s", rows[i].target, json);
        end_turn("{\"Status\":\"SUCCEEDED\"}");
    }
}
END_TEST

START_TEST(test_dur_10_the_result_of_an_execution_that_nobody_waits_for_has_a_megabyte)
{
    static char answer[(1 << 20) + 100];
    int more;

    for (more = 0; more < 2; more++) {
        char *at = answer + sprintf(answer, "{\"Status\":\"SUCCEEDED\",\"Result\":\"");

        memset(at, 'x', (size_t)(1 << 20) + (size_t)more);
        strcpy(at + (1 << 20) + more, "\"}");
        start("1");
        end_turn(answer);
        ck_assert_int_eq(last_status, more ? LI_DURABLE_FAILED : LI_DURABLE_SUCCEEDED);
    }
    check_contains(last_said, "Execution output payload size must be less than or equal to 1048576 bytes.");
}
END_TEST

START_TEST(test_dur_41_of_updates_one_of_which_is_wrong_none_happens)
{
    start("1");
    ck_assert_int_eq(
        send(
            token, NULL,
            "[{\"Id\":\"a\",\"Type\":\"STEP\",\"Action\":\"SUCCEED\"},{\"Id\":\"b\",\"Type\":\"WAIT\",\"Action\":\"CANCEL\"}]"),
        LI_E_INVALID);
    check_contains(err.text, "Cannot cancel a WAIT");
    ck_assert_int_eq(send(token, NULL, NULL), LI_OK); /* the token was not used */
    check_contains(json, "\"Operations\":[]");
    end_turn("{\"Status\":\"SUCCEEDED\"}");
}
END_TEST

START_TEST(test_dur_43_a_lost_answer_is_given_again_and_nothing_is_done_twice)
{
    char first[100], answer[sizeof json];

    start("1");
    snprintf(first, sizeof first, "%s", token);
    ck_assert_int_eq(send(first, "once", WAIT_5), LI_OK);
    memcpy(answer, json, sizeof answer);
    ck_assert_int_eq(send(first, "once", WAIT_5), LI_OK);
    ck_assert_str_eq(json, answer);
    ck_assert_int_eq(send(first, "twice", WAIT_5), LI_E_INVALID);
    end_turn("{\"Status\":\"SUCCEEDED\"}");
}
END_TEST

START_TEST(test_dur_44_dur_45_an_empty_checkpoint_asks_for_what_is_new)
{
    start("1");
    ck_assert_int_eq(send(token, NULL, WAIT_5), LI_OK);
    ck_assert_int_eq(send(token, NULL, "[]"), LI_OK);
    check_contains(json, "\"Operations\":[]");
    li_invocation_hold_clock(turn, 0);
    advance_s(&w, 5);
    ck_assert_int_eq(send(token, NULL, NULL), LI_OK);
    check_contains(json, "\"Status\":\"SUCCEEDED\"");
    end_turn("{\"Status\":\"SUCCEEDED\"}");
}
END_TEST

START_TEST(test_dur_27_dur_46_an_update_of_the_execution_ends_it)
{
    start("1");
    ck_assert_int_eq(
        send(token, NULL, "[{\"Id\":\"e\",\"Type\":\"EXECUTION\",\"Action\":\"SUCCEED\",\"Payload\":\"7\"}]"), LI_OK);
    check_lacks(json, "CheckpointToken");
    ck_assert_str_eq(last_said, "7");
    end_turn("{\"Status\":\"SUCCEEDED\",\"Result\":\"\"}");
    ck_assert_str_eq(last_said, "7");
}
END_TEST

START_TEST(test_dur_24_dur_93_the_state_comes_in_pages_without_children_of_what_has_ended)
{
    start("1");
    ck_assert_int_eq(
        send(
            token, NULL,
            "[{\"Id\":\"c\",\"Type\":\"CONTEXT\",\"Action\":\"START\"},{\"Id\":\"i\",\"ParentId\":\"c\",\"Type\":\"STEP\",\"Action\":\"SUCCEED\"},"
            "{\"Id\":\"c\",\"Type\":\"CONTEXT\",\"Action\":\"SUCCEED\"},{\"Id\":\"s\",\"Type\":\"STEP\",\"Action\":\"SUCCEED\"}]"),
        LI_OK);
    ck_assert_int_eq(li_durable_state(w.engine, arn, LI_Z, li_z(token), li_z(NULL), 1, keep, NULL, &err), LI_OK);
    check_contains(json, "\"Id\":\"c\"");
    ck_assert_str_eq(text_of("NextMarker"), "1");
    ck_assert_int_eq(li_durable_state(w.engine, arn, LI_Z, li_z(token), li_z("1"), 10, keep, NULL, &err), LI_OK);
    check_contains(json, "\"Id\":\"s\"");
    check_lacks(json, "\"Id\":\"i\"");
    check_lacks(json, "NextMarker");
    ck_assert_int_eq(li_durable_state(w.engine, arn, LI_Z, li_z("x"), li_z(NULL), 1, keep, NULL, &err), LI_E_INVALID);
    end_turn("{\"Status\":\"SUCCEEDED\"}");
}
END_TEST

/* The virtual clock is in another year than the machine's, which the SDKs read. */
static struct called {
    char tenant[LI_DURABLE_TENANT_SIZE], context[100], trace[200];
} called[2];

static int32_t note_caller(li_invocation *invocation, void *environment, void *user)
{
    struct called *c = user;
    size_t len;
    const char *context = li_invocation_get_client_context(invocation, &len);

    (void)environment;
    li_durable_get_tenant(invocation, c->tenant);
    snprintf(c->context, sizeof c->context, "%.*s", context ? (int)len : 4, context ? context : "none");
    snprintf(c->trace, sizeof c->trace, "%s", li_invocation_get_trace(invocation));
    li_invocation_respond(invocation, "1", 1);
    return LI_DONE;
}

#define FOR_BLUE(id, target) "{\"Id\":\"" id "\",\"Type\":\"CHAINED_INVOKE\",\"Action\":\"START\"," \
                             "\"ChainedInvokeOptions\":{\"FunctionName\":\"" target "\",\"TenantId\":\"blue\",\"ClientContext\":\"eyJjdXN0b20iOnsibiI6MX19\"," \
                             "\"XAmznTraceId\":\"Root=1-5759e988-bd862e3fe1be46a994272793\"}}"

START_TEST(test_dur_83_a_function_that_is_invoked_learns_whose_work_it_is_and_what_its_client_says)
{
    int i;

    for (i = 0; i < 2; i++) {
        li_function_spec spec = LI_FUNCTION_SPEC_INIT;

        spec.name = li_z(i ? "durable" : "plain");
        spec.handler = note_caller;
        spec.user = &called[i];
        spec.flags = i ? LI_FUNCTION_DURABLE : 0;
        ck_assert_int_eq(li_function_register(w.engine, &spec, NULL, &err), LI_OK);
    }
    start("1");
    ck_assert_uint_eq(li_durable_get_tenant(turn, json), 0);
    ck_assert_int_eq(send(token, NULL, "[" FOR_BLUE("a", "plain") "," FOR_BLUE("b", "durable:$LATEST") "]"), LI_OK);
    end_turn("{\"Status\":\"PENDING\"}");
    for (i = 0; i < 2; i++) {
        ck_assert_str_eq(called[i].tenant, "blue");
        ck_assert_str_eq(called[i].context, "{\"custom\":{\"n\":1}}");
        check_contains(called[i].trace, "Root=1-5759e988-bd862e3fe1be46a994272793;");
    }
    begin_turn();
    end_turn("{\"Status\":\"SUCCEEDED\"}");
}
END_TEST

START_TEST(test_dur_80_a_durable_function_that_is_invoked_with_nothing_gets_no_input)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;
    const char *payload;
    size_t len;

    spec.name = li_z("invoked");
    spec.binding = li_z("poll:");
    spec.flags = LI_FUNCTION_DURABLE;
    ck_assert_int_eq(li_function_register(w.engine, &spec, NULL, &err), LI_OK);
    start("1");
    ck_assert_int_eq(send(token, NULL,
                          "[{\"Id\":\"i\",\"Type\":\"CHAINED_INVOKE\",\"Action\":\"START\","
                          "\"ChainedInvokeOptions\":{\"FunctionName\":\"invoked:$LATEST\"}}]"),
                     LI_OK);
    end_turn("{\"Status\":\"PENDING\"}");
    ck_assert_int_eq(li_engine_run_until_idle(w.engine, NULL), LI_OK);
    ck_assert_int_eq(li_next(w.engine, "invoked", LI_Z, 0, &turn), LI_OK);
    payload = li_invocation_get_payload(turn, &len);
    keep(NULL, payload, len);
    check_contains(json, "\"ExecutionDetails\":{}"); /* AWS's SDK for Java makes null of it, and an object of {} */
    end_turn("{\"Status\":\"SUCCEEDED\"}");
    begin_turn();
    end_turn("{\"Status\":\"SUCCEEDED\"}");
}
END_TEST

START_TEST(test_dur_63_times_for_functions_are_on_the_clock_of_their_machine)
{
    long long ms;

    start("1");
    ms = strtoll(strstr(json, "\"StartTimestamp\":") + 17, NULL, 10);
    ck_assert_int_lt(llabs(ms / 1000 - (long long)time(NULL)), 60);
    end_turn("{\"Status\":\"SUCCEEDED\"}");
}
END_TEST

Suite *suite_execution_wire(void);
Suite *suite_execution_wire(void)
{
    const TTest *const tests[] = {
        test_dur_20_dur_21_dur_23_dur_107_a_turn_gets_its_execution_with_times_in_milliseconds,
        test_dur_25_dur_26_an_answer_that_breaks_the_rules_fails_the_execution,
        test_dur_29_a_turn_that_fails_is_repeated_four_times,
        test_dur_26_only_the_third_pending_in_a_row_with_nothing_pending_fails_the_execution,
        test_dur_40_dur_42_a_token_is_good_for_one_checkpoint_of_one_turn,
        test_dur_41_of_updates_one_of_which_is_wrong_none_happens,
        test_dur_43_a_lost_answer_is_given_again_and_nothing_is_done_twice,
        test_dur_44_dur_45_an_empty_checkpoint_asks_for_what_is_new,
        test_dur_27_dur_46_an_update_of_the_execution_ends_it,
        test_dur_24_dur_93_the_state_comes_in_pages_without_children_of_what_has_ended,
        test_dur_63_times_for_functions_are_on_the_clock_of_their_machine,
        test_dur_83_a_function_that_is_invoked_learns_whose_work_it_is_and_what_its_client_says,
        test_dur_42_a_token_has_the_signs_that_the_model_lets_it_have,
        test_dur_41_a_member_of_another_type_is_refused,
        test_dur_81_dur_82_a_target_that_cannot_be_invoked_fails_its_operation_alone,
        test_dur_10_the_result_of_an_execution_that_nobody_waits_for_has_a_megabyte,
        test_dur_80_a_durable_function_that_is_invoked_with_nothing_gets_no_input,
        test_dur_20_an_execution_with_a_name_is_found_by_the_end_of_its_arn,
        test_dur_101_each_turn_has_a_request_id_of_its_own
    };

    return suite_of("execution_wire", set_up, tear_down, tests, sizeof tests / sizeof tests[0]);
}
