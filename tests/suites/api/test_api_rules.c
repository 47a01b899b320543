/* test_api_rules.c - rules of the Lambda API that each operation keeps, as clients read them. */
#include "support/api_help.h"

#define ZIP                                                                                                                       \
    "UEsDBBQAAAAAAAAAIQC379yDAQAAAAEAAAABAAAAYTFQSwECFAMUAAAAAAAAACEAt+/cgwEAAAABAAAAAQAAAAAAAAAAAAAAgAEAAAAAYVBLBQYAAAAAAQABAC8AAAAg" \
    "AAAAAAA="
#define FUNCTIONS "/2015-03-31/functions"
#define F FUNCTIONS "/f"
#define URL "/2021-10-31/functions/f/url"
#define CREATE "{\"FunctionName\":\"made\",\"Role\":\"arn:aws:iam::000000000000:role/r\",\"Code\":{\"ZipFile\":\"" ZIP "\"}"

static world w;

static void set_up(void)
{
    world_new(&w);
    add_function(w.engine, "f", echo, NULL);
    ck_assert_int_eq(li_api_new(w.engine, NULL, &api), LI_OK);
}

static void tear_down(void)
{
    ck_assert_int_eq(li_api_free(api), LI_OK);
    world_free(&w);
}

/* ---- requests */

START_TEST(test_inv_603_what_there_is_not_is_said_in_json)
{
    ASK("GET", "/2015-03-31/nothing", NULL, 404, "{\"Type\":\"User\",\"Message\":\"");
    check_contains(got.headers, "x-amzn-ErrorType: UnknownOperationException\n");
    check_contains(got.headers, "Content-Type: application/json\n");
    ASK("PATCH", FUNCTIONS, NULL, 405,
        "{\"Type\":\"User\",\"message\":\"This method is not allowed for this path. Allowed methods: GET, POST.\"}");
    check_contains(got.headers, "Allow: GET, POST\n");
}
END_TEST

START_TEST(test_inv_604_any_signature_will_do_where_nobody_checks_them)
{
    const li_api_header signature = { li_z("Authorization"),
                                      li_z("AWS4-HMAC-SHA256 Credential=K/20260101/eu-west-1/lambda/aws4_request, "
                                           "SignedHeaders=host, Signature=0") };

    ck_assert_int_eq(ask_with("GET", FUNCTIONS, &signature, 1, li_z("")), 200);
    ASK("GET", F, NULL, 200, ARN "f");
}
END_TEST

START_TEST(test_inv_609_names_come_with_escapes_and_queries_tell_operations_apart)
{
    ASK("POST", FUNCTIONS "/arn%3Aaws%3Alambda%3Aus-east-1%3A000000000000%3Afunction%3Af/invocations", "1", 200, "1");
    ASK("POST", F "%3A%24LATEST/invocations", "2", 200, "2");
    ASK("POST", F "/invocations", "", 200, "{}");
    ASK("POST", "/2017-03-31/tags/arn%3Aaws%3Alambda%3Aus-east-1%3A000000000000%3Afunction%3Af",
        "{\"Tags\":{\"a\":\"1\",\"b c\":\"2\",\"d\":\"3\"}}", 204, "");
    ASK("DELETE", "/2017-03-31/tags/" ARN "f?tagKeys=a&tagKeys=b%20c", NULL, 204, "");
    ASK("GET", "/2017-03-31/tags/" ARN "f", NULL, 200, "{\"Tags\":{\"d\":\"3\"}}");
    ASK("GET",
        "/2018-10-31/layers?find=LayerVersion&Arn=arn%3Aaws%3Alambda%3Aus-east-1%3A000000000000%3Alayer%3Anone%3A1",
        NULL, 404, "The resource you requested does not exist.");
    ASK("GET", "/2018-10-31/layers", NULL, 200, "\"Layers\":[]");
}
END_TEST

START_TEST(test_inv_605_members_that_nobody_knows_are_passed_over_and_wrong_types_are_not)
{
    ASK("PUT", F "/configuration", "{\"Timeout\":7,\"OfTomorrow\":{\"a\":1}}", 200, "\"Timeout\":7");
    ASK("PUT", F "/configuration", "{\"Timeout\":", 400, "");
    check_contains(got.headers, "x-amzn-ErrorType: SerializationException\n");
    ASK("PUT", F "/configuration", "{\"Timeout\":\"7\"}", 400, "Timeout");
    check_contains(got.headers, "x-amzn-ErrorType: SerializationException\n");
}
END_TEST

START_TEST(test_inv_607_each_kind_of_time_has_its_form)
{
    ASK("GET", F "/configuration", NULL, 200, "\"LastModified\":\"20");
    check_contains(got.body, ".000+0000\"");
    ASK("PUT", "/2019-09-25/functions/f/event-invoke-config", "{\"MaximumRetryAttempts\":1}", 200,
        "\"LastModified\":1");
    ASK("POST", URL, "{\"AuthType\":\"NONE\"}", 201, "\"CreationTime\":\"20");
    ck_assert_ptr_nonnull(strstr(strstr(got.body, "\"CreationTime\""), "Z\""));
}
END_TEST

/* ---- functions */

START_TEST(test_inv_616_inv_622_a_function_has_the_hash_of_its_package_and_a_name_of_its_own)
{
    ASK("POST", FUNCTIONS, CREATE "}", 201, "\"CodeSha256\":\"");
    check_contains(got.body, "\"CodeSize\":101");
    ASK("POST", FUNCTIONS, CREATE "}", 409, "Function already exist: made");
    check_contains(got.headers, "x-amzn-ErrorType: ResourceConflictException\n");
}
END_TEST

START_TEST(test_inv_617_waiters_see_a_function_become_active_and_updated)
{
    ck_assert_int_eq(li_config_set(w.engine, "state.pending_ms", 1000, NULL), LI_OK);
    ASK("POST", FUNCTIONS, CREATE "}", 201, "\"State\":\"Pending\"");
    advance_s(&w, 1);
    ASK("GET", FUNCTIONS "/made", NULL, 200, "\"State\":\"Active\",\"LastUpdateStatus\":\"Successful\"");
    ASK("PUT", FUNCTIONS "/made/configuration", "{\"Timeout\":9}", 200, "\"LastUpdateStatus\":\"InProgress\"");
    advance_s(&w, 1);
    ASK("GET", FUNCTIONS "/made/configuration", NULL, 200, "\"LastUpdateStatus\":\"Successful\"");
}
END_TEST

START_TEST(test_inv_421_variables_that_belong_to_the_service_are_refused)
{
    static const char wrong[] =
        "Lambda was unable to configure your environment variables because the environment variables you have provided "
        "contains reserved keys that are currently not supported for modification. Reserved keys used in this request: ";

    ASK("PUT", F "/configuration",
        "{\"Environment\":{\"Variables\":{\"MINE\":\"1\",\"AWS_REGION\":\"x\",\"AWS_ACCESS_KEY_ID\":\"y\"}}}", 400,
        wrong);
    check_contains(got.body, "AWS_ACCESS_KEY_ID, AWS_REGION\"");
    check_contains(got.headers, "x-amzn-ErrorType: InvalidParameterValueException\n");
    ASK("POST", FUNCTIONS, CREATE ",\"Environment\":{\"Variables\":{\"LAMBDA_TASK_ROOT\":\"/\"}}}", 400,
        "in this request: LAMBDA_TASK_ROOT\"");
    ASK("PUT", F "/configuration",
        "{\"Environment\":{\"Variables\":{\"TZ\":\"UTC\",\"PATH\":\"/bin\",\"AWS_MINE\":\"1\"}}}", 200,
        "\"AWS_MINE\":\"1\"");
}
END_TEST

START_TEST(test_inv_423_variables_have_4_kb_in_all)
{
    static char body[6000];
    int n;

    for (n = 4086; n <= 4087; n++) { /* {"LONG":"…"} has 11 bytes beside the value */
        snprintf(body, sizeof body, "{\"Environment\": {\"Variables\": {\"LONG\" : \"%0*d\"}}}", n - 1, 0);
        ck_assert_int_eq(ask("PUT", F "/configuration", body), n == 4086 ? 200 : 400);
    }
    check_contains(got.body, "exceeded the 4KB limit. String measured: {\\\"LONG\\\":\\\"000");
    ASK("PUT", F "/configuration", "{\"Environment\":{\"Variables\":{\"X\":\"1\"}}}", 400, "[a-zA-Z]([a-zA-Z0-9_])+");
}
END_TEST

START_TEST(test_inv_625_levels_of_a_log_belong_to_its_json_format)
{
    ASK("PUT", F "/configuration", "{\"LoggingConfig\":{\"LogFormat\":\"Text\",\"SystemLogLevel\":\"WARN\"}}", 400,
        "LogLevel is not supported when LogFormat is set to \\\"Text\\\". Remove LogLevel from your request or change the LogFormat to \\\"JSON\\\" and try again.");
    ASK("PUT", F "/configuration", "{\"LoggingConfig\":{\"LogFormat\":\"JSON\"}}", 200,
        "\"LogFormat\":\"JSON\",\"ApplicationLogLevel\":\"INFO\",\"SystemLogLevel\":\"INFO\"");
}
END_TEST

START_TEST(test_inv_652_the_account_has_its_limits_and_what_is_used_of_them)
{
    ASK("GET", "/2016-08-19/account-settings", NULL, 200,
        "\"AccountLimit\":{\"TotalCodeSize\":80530636800,\"CodeSizeUnzipped\":262144000,"
        "\"CodeSizeZipped\":52428800,\"ConcurrentExecutions\":1000,\"UnreservedConcurrentExecutions\":1000}");
    check_contains(got.body, "\"AccountUsage\":{\"TotalCodeSize\":0,\"FunctionCount\":");
}
END_TEST

/* ---- policies */

#define POLICY F "/policy"

static const struct {
    const char *principal, *written;
} principals[] = { { "*", "\\\"Principal\\\":\\\"*\\\"" },
                   { "s3.amazonaws.com", "\\\"Principal\\\":{\\\"Service\\\":\\\"s3.amazonaws.com\\\"}" },
                   { "123456789012", "\\\"Principal\\\":{\\\"AWS\\\":\\\"arn:aws:iam::123456789012:root\\\"}" },
                   { "arn:aws:iam::123456789012:role/a",
                     "\\\"Principal\\\":{\\\"AWS\\\":\\\"arn:aws:iam::123456789012:role/a\\\"}" },
                   { "nobody", "The provided principal was invalid. Please check the principal and try again." } };

START_TEST(test_inv_640_inv_641_a_statement_is_a_text_with_its_principal)
{
    char body[300];
    int is_good = strcmp(principals[_i].principal, "nobody") != 0;

    snprintf(body, sizeof body, "{\"StatementId\":\"s\",\"Action\":\"lambda:InvokeFunction\",\"Principal\":\"%s\"}",
             principals[_i].principal);
    ASK("POST", POLICY, body, is_good ? 201 : 400, principals[_i].written);
    if (!is_good)
        return;
    check_contains(got.body, "{\"Statement\":\"{\\\"Sid\\\":\\\"s\\\",\\\"Effect\\\":\\\"Allow\\\",\\\"Principal\\\":");
    check_contains(got.body, "\\\"Action\\\":\\\"lambda:InvokeFunction\\\",\\\"Resource\\\":\\\"" ARN "f\\\"}\"}");
    ASK("GET", POLICY, NULL, 200,
        "{\"Policy\":\"{\\\"Version\\\":\\\"2012-10-17\\\",\\\"Id\\\":\\\"default\\\",\\\"Statement\\\":[{\\\"Sid\\\":\\\"s\\\"");
    check_contains(got.body, "\"RevisionId\":\"");
}
END_TEST

static const char *const conditions[][2] = {
    { "\"SourceArn\":\"arn:aws:s3:::b\"", "{\\\"ArnLike\\\":{\\\"AWS:SourceArn\\\":\\\"arn:aws:s3:::b\\\"}}" },
    { "\"SourceAccount\":\"123456789012\"", "{\\\"StringEquals\\\":{\\\"AWS:SourceAccount\\\":\\\"123456789012\\\"}}" },
    { "\"PrincipalOrgID\":\"o-a1b2c3d4e5\"",
      "{\\\"StringEquals\\\":{\\\"aws:PrincipalOrgID\\\":\\\"o-a1b2c3d4e5\\\"}}" },
    { "\"EventSourceToken\":\"t\"", "{\\\"StringEquals\\\":{\\\"lambda:EventSourceToken\\\":\\\"t\\\"}}" },
    { "\"InvokedViaFunctionUrl\":true", "{\\\"Bool\\\":{\\\"lambda:InvokedViaFunctionUrl\\\":\\\"true\\\"}}" },
};

START_TEST(test_inv_642_each_condition_has_its_operator)
{
    char body[300];

    snprintf(body, sizeof body, "{\"StatementId\":\"s\",\"Action\":\"lambda:InvokeFunction\",\"Principal\":\"*\",%s}",
             conditions[_i][0]);
    ASK("POST", POLICY, body, 201, conditions[_i][1]);
}
END_TEST

#define ADD "{\"StatementId\":\"s\",\"Action\":\"lambda:InvokeFunction\",\"Principal\":\"*\"}"

START_TEST(test_inv_643_inv_644_what_a_policy_has_already_or_not_is_said_as_the_service_does)
{
    ASK("GET", POLICY, NULL, 404, "The resource you requested does not exist.");
    ASK("GET", FUNCTIONS "/none/policy", NULL, 404, "The resource you requested does not exist.");
    ASK("DELETE", POLICY "/s", NULL, 404, "No policy is associated with the given resource.");
    ASK("DELETE", FUNCTIONS "/none/policy/s", NULL, 404,
        "No policy found for: arn:aws:lambda:us-east-1:000000000000:function:none");
    ASK("POST", POLICY, ADD, 201, "");
    ASK("POST", POLICY, ADD, 409,
        "The statement id (s) provided already exists. Please provide a new statement id, or remove the existing statement.");
    ASK("DELETE", POLICY "/t", NULL, 404, "Statement t is not found in resource policy.");
    ASK("POST", POLICY "?Qualifier=%24LATEST", ADD, 400, "We currently do not support adding policies for $LATEST.");
}
END_TEST

START_TEST(test_inv_645_rel_90_a_policy_is_of_one_qualifier_and_goes_with_its_last_statement)
{
    ASK("POST", F "/versions", "{}", 201, "");
    ASK("POST", POLICY "?Qualifier=1", ADD, 201, ARN "f:1");
    ASK("GET", POLICY, NULL, 404, "");
    ASK("GET", POLICY "?Qualifier=1", NULL, 200, ARN "f:1");
    ASK("DELETE", POLICY "/s?Qualifier=1", NULL, 204, "");
    ASK("GET", POLICY "?Qualifier=1", NULL, 404, "");
}
END_TEST

Suite *suite_api_rules(void)
{
    Suite *s = suite_create("api_rules");
    TCase *t = tcase_create("rules");

    tcase_add_checked_fixture(t, set_up, tear_down);
    tcase_add_test(t, test_inv_603_what_there_is_not_is_said_in_json);
    tcase_add_test(t, test_inv_604_any_signature_will_do_where_nobody_checks_them);
    tcase_add_test(t, test_inv_609_names_come_with_escapes_and_queries_tell_operations_apart);
    tcase_add_test(t, test_inv_605_members_that_nobody_knows_are_passed_over_and_wrong_types_are_not);
    tcase_add_test(t, test_inv_607_each_kind_of_time_has_its_form);
    tcase_add_test(t, test_inv_616_inv_622_a_function_has_the_hash_of_its_package_and_a_name_of_its_own);
    tcase_add_test(t, test_inv_617_waiters_see_a_function_become_active_and_updated);
    tcase_add_test(t, test_inv_421_variables_that_belong_to_the_service_are_refused);
    tcase_add_test(t, test_inv_423_variables_have_4_kb_in_all);
    tcase_add_test(t, test_inv_625_levels_of_a_log_belong_to_its_json_format);
    tcase_add_test(t, test_inv_652_the_account_has_its_limits_and_what_is_used_of_them);
    tcase_add_loop_test(t, test_inv_640_inv_641_a_statement_is_a_text_with_its_principal, 0,
                        sizeof principals / sizeof principals[0]);
    tcase_add_loop_test(t, test_inv_642_each_condition_has_its_operator, 0, sizeof conditions / sizeof conditions[0]);
    tcase_add_test(t, test_inv_643_inv_644_what_a_policy_has_already_or_not_is_said_as_the_service_does);
    tcase_add_test(t, test_inv_645_rel_90_a_policy_is_of_one_qualifier_and_goes_with_its_last_statement);
    suite_add_tcase(s, t);
    return s;
}
