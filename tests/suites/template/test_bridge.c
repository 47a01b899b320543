/* test_bridge.c - the bridge of the packages, with a scripted emulator: an apply that pauses for each request, the
 * emulator's errors, and the rules for moto's records and for zip files. tests/data/rules.json has the cases that run
 * against real emulators. */
#include <cjson/cJSON.h>
#include <errno.h>
#include <lambdainvoke/services.h>
#include <limits.h>
#include <unistd.h>

#include "base/private.h"
#include "support/fixture.h"

#define HEAD \
    "Transform: AWS::Serverless-2016-10-31\nGlobals: {Function: {Handler: a.b, Runtime: python3.13}}\nResources:\n"
#define RESOURCE(name, type, properties) "  " name ": {Type: 'AWS::" type "', Properties: {" properties "}}\n"
#define FUNCTION(name, properties) RESOURCE(name, "Serverless::Function", "InlineCode: x, " properties)
#define VARIABLE(value) "Environment: {Variables: {VV: " value "}}"
#define SECRET(name) RESOURCE(name, "SecretsManager::Secret", "Name: " name ", GenerateSecretString: {PasswordLength: 9}")
#define TABLE \
    RESOURCE("Orders", "DynamoDB::Table", \
             "TableName: orders, KeySchema: [{AttributeName: id, KeyType: HASH}], " \
             "StreamSpecification: {StreamViewType: KEYS_ONLY}")
#define RECORD(name, id, images) \
    "{\"eventName\":\"" name "\",\"dynamodb\":{\"SequenceNumber\":\"7\",\"Keys\":{\"id\":{\"S\":\"" id "\"}}" images "}}"
#define WRITE(table) \
    "{\"Observe\":{\"Service\":\"dynamodb\",\"RequestHeaders\":{\"x-amz-target\":\"DynamoDB_20120810.PutItem\"}," \
    "\"RequestBody\":\"" table "\"}}"
#define COUNT(cases) (int)(sizeof(cases) / sizeof(cases)[0])

static struct {
    char path[PATH_MAX];
    li_clock *clock;
    li_engine *engine;
    li_api *api;
    li_private_bridge *bridge;
    li_error err;
    const char *odd_operation, *odd_body; /* the emulator responds to this operation with these */
    int odd_status;
    const char *records; /* of the next GetRecords */
    int n_passwords, n_describes;
    char reply[1 << 16], requests[1 << 15];
} t;

static void open_engine(void)
{
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;

    ck_assert_int_eq(li_clock_virtual_new(NULL, NULL, &t.clock), LI_OK);
    options.clock = t.clock;
    ck_assert_int_eq(li_engine_new(&t.engine, &options, NULL), LI_OK);
    ck_assert_int_eq(li_services_add(t.engine, NULL), LI_OK);
    ck_assert_int_eq(li_api_new(t.engine, NULL, &t.api), LI_OK);
    ck_assert_int_eq(li_private_bridge_new(t.engine, t.api, &t.bridge), LI_OK);
}

static void close_engine(void)
{
    ck_assert_int_eq(li_api_free(t.api), LI_OK);
    ck_assert_int_eq(li_engine_free(t.engine), LI_OK);
    li_private_bridge_free(t.bridge);
    li_clock_free(t.clock);
}

static void setup(void)
{
    memset(&t, 0, sizeof t);
    snprintf(t.path, sizeof t.path, "%s/li-bridge-XXXXXX", getenv("TMPDIR") ? getenv("TMPDIR") : "/tmp");
    ck_assert_int_eq(close(mkstemp(t.path)), 0);
    t.err = (li_error)LI_ERROR_INIT;
    open_engine();
}

static void teardown(void)
{
    close_engine();
    ck_assert_int_eq(remove(t.path), 0);
}

static int count_of(const char *text, const char *part)
{
    int n = 0;

    for (text = strstr(text, part); text; text = strstr(text + 1, part))
        n++;
    return n;
}

static void expect(const char *text, const char *part)
{
    ck_assert_msg(strstr(text, part), "no %s in %.3000s", part, text);
}

static li_status keep_reply(void *self, const char *data, size_t len)
{
    (void)self;
    ck_assert_uint_lt(len, sizeof t.reply);
    snprintf(t.reply, sizeof t.reply, "%.*s", (int)len, data);
    return LI_OK;
}

static const li_writer to_reply = { keep_reply, NULL };

/* ---- the emulator. It uses no cJSON, whose allocations one test lets fail. */

static int is_request(const char *operation)
{
    char target[100];

    snprintf(target, sizeof target, ".%s\"", operation);
    return strstr(t.reply, target) != NULL;
}

static int respond(char *body, size_t size)
{
    const char *text = "{}";
    int status = 200;

    if (t.odd_operation && is_request(t.odd_operation)) {
        text = t.odd_body;
        status = t.odd_status;
    } else if (is_request("DescribeSecret") || strstr(t.reply, "/missing")) {
        text = "{\"__type\":\"a#NotFoundException\",\"message\":\"there is none\"}";
        status = 400;
    } else if (is_request("GetRandomPassword")) {
        snprintf(body, size, "{\"RandomPassword\":\"password%d\"}", ++t.n_passwords);
        return status;
    } else if (is_request("GetRecords")) {
        snprintf(body, size, "{\"NextShardIterator\":\"i\",\"Records\":[%s]}", t.records ? t.records : "");
        t.records = NULL;
        return status;
    } else if (is_request("DescribeTable") && t.n_describes++ == 0) {
        text = "{\"Table\":{\"TableStatus\":\"CREATING\"}}";
    } else {
        text = "{\"Parameter\":{\"Value\":\"red\"},\"Table\":{\"LatestStreamArn\":\"s\"},\"ShardIterator\":\"i\","
               "\"StreamDescription\":{\"Shards\":[{\"ShardId\":\"0\"}]}}";
    }
    snprintf(body, size, "%s", text);
    return status;
}

static void write_response(char *message, size_t size)
{
    char body[2000];
    size_t len =
        (size_t)snprintf(message, size, "{\"Response\":{\"Status\":%d,\"Body\":\"", respond(body, sizeof body));
    const char *at;

    for (at = body; *at; at++) {
        if (*at == '"' || *at == '\\')
            message[len++] = '\\';
        message[len++] = *at;
    }
    snprintf(message + len, size - len, "\"}}");
}

static li_status converse(const char *first)
{
    li_status status = li_private_bridge_call(t.bridge, first, &to_reply, &t.err);
    char message[5000];

    while (status == LI_OK && strncmp(t.reply, "{\"Request\"", 10) == 0) {
        size_t len = strlen(t.requests);

        ck_assert_uint_lt(len + strlen(t.reply), sizeof t.requests);
        memcpy(t.requests + len, t.reply, strlen(t.reply) + 1);
        write_response(message, sizeof message);
        status = li_private_bridge_call(t.bridge, message, &to_reply, &t.err);
    }
    return status;
}

static li_status read_with(const char *members, const char *template)
{
    FILE *file = fopen(t.path, "w");
    char message[PATH_MAX + 200];

    ck_assert(file && fputs(template, file) >= 0 && fclose(file) == 0);
    snprintf(message, sizeof message, "{\"Read\":{\"Path\":\"%s\"%s}}", t.path, members);
    return converse(message);
}

static li_status load_with(const char *members, const char *template)
{
    li_status status = read_with(members, template);

    return status == LI_OK ? converse("{\"Apply\":{}}") : status;
}

static li_status load(const char *template)
{
    return load_with(",\"Emulator\":\"server\"", template);
}

/* ---- loading */

START_TEST(test_a_function_is_created_once_with_its_resolved_reference)
{
    li_function_info info = { .size = sizeof info };

    ck_assert_int_eq(load(HEAD FUNCTION("F", "AutoPublishAlias: live, " VARIABLE("'{{resolve:ssm:/a}}'"))
                              FUNCTION("G", VARIABLE("'{{resolve:ssm:/b}} {{resolve:ssm:/a}}'"))),
                     LI_OK);
    expect(t.reply, "\"VV\":\"red red\"");
    expect(t.reply, "\"Problems\":[]");
    ck_assert_int_eq(count_of(t.requests, "GetParameter"), 2);
    ck_assert_int_eq(li_function_describe(t.engine, "F", LI_Z, "1", LI_Z, &info, NULL), LI_OK);
    ck_assert_int_eq(li_function_describe(t.engine, "F", LI_Z, "2", LI_Z, &info, NULL), LI_E_NOT_FOUND);
}
END_TEST

START_TEST(test_a_warning_outlasts_the_later_requests)
{
    ck_assert_int_eq(load(HEAD FUNCTION("F", VARIABLE("'{{resolve:ssm:/missing}}'"))
                              FUNCTION("G", VARIABLE("'{{resolve:ssm:/b}}'"))),
                     LI_OK);
    ck_assert_int_eq(count_of(t.reply, "refused GetParameter with NotFoundException: there is none"), 1);
    ck_assert_int_eq(count_of(t.reply, "IsError"), 1);
}
END_TEST

START_TEST(test_triggers_and_outputs_have_their_references_resolved)
{
    ck_assert_int_eq(
        load(HEAD FUNCTION("F", "Events: {E: {Type: EventBridgeRule, Properties: {Pattern: "
                                "{source: ['{{resolve:ssm:/a}}']}}}}") "Outputs: {O: {Value: '{{resolve:ssm:/b}}'}}"),
        LI_OK);
    expect(t.reply, "\"Outputs\":{\"O\":\"red\"}");
    expect(t.reply, "\"Problems\":[]");
    ck_assert_int_eq(count_of(t.requests, "GetParameter"), 2);
}
END_TEST

START_TEST(test_two_secrets_get_different_passwords)
{
    ck_assert_int_eq(load(HEAD SECRET("a") SECRET("b")), LI_OK);
    ck_assert_int_eq(count_of(t.requests, "password1"), 1);
    ck_assert_int_eq(count_of(t.requests, "password2"), 1);
    ck_assert_int_eq(count_of(t.reply, "\"IsCreated\":true"), 2);
}
END_TEST

START_TEST(test_a_parameter_gets_the_url_that_a_later_resource_has)
{
    ck_assert_int_eq(
        load(HEAD RESOURCE("P", "SSM::Parameter", "Name: /p, Type: String, Value: !GetAtt FUrl.FunctionUrl")
                 FUNCTION("F", "FunctionUrlConfig: {AuthType: NONE}")),
        LI_OK);
    expect(t.requests, "http://localhost/_aws/lambda-url/");
}
END_TEST

START_TEST(test_a_later_load_sees_exports_and_parameters_without_an_emulator)
{
    static const char importer[] = HEAD FUNCTION(
        "F",
        VARIABLE(
            "!Join [' ', [!ImportValue e, !Ref P]]")) "Parameters: {P: {Type: 'AWS::SSM::Parameter::Value<String>', Default: /p}}";

    ck_assert_int_eq(
        load_with("",
                  HEAD RESOURCE(
                      "P", "SSM::Parameter",
                      "Name: /p, Type: String, Value: stored") "Outputs: {O: {Value: exported, Export: {Name: e}}}"),
        LI_OK);
    ck_assert_int_eq(load_with("", importer), LI_OK);
    expect(t.reply, "\"VV\":\"exported stored\"");
    ck_assert_int_eq(load_with(",\"Parameters\":[\"Fn::ImportValue:e=given\"]", importer), LI_OK);
    expect(t.reply, "\"VV\":\"given stored\"");
    ck_assert_str_eq(t.requests, "");
}
END_TEST

START_TEST(test_a_later_load_invokes_the_functions_of_an_earlier_one)
{
    static const char rule[] = HEAD RESOURCE(
        "R", "Events::Rule", "ScheduleExpression: rate(1 minute), Targets: [{Id: a, Arn: !ImportValue e}]");

    ck_assert_int_eq(load_with("", HEAD FUNCTION("F", "") "Outputs: {O: {Value: !GetAtt F.Arn, Export: {Name: e}}}"),
                     LI_OK);
    ck_assert_int_eq(load_with("", rule), LI_OK);
    expect(t.reply, "\"Skipped\":[]");
}
END_TEST

static const struct odd_response {
    const char *emulator, *operation;
    int status;
    li_status result;
    const char *body;
    const char *text; /* in the error, or else in the description */
} odd_responses[] = {
    { "server", "CreateTable", 0, LI_E_IO, "refused", "does not respond to CreateTable: refused" },
    { "server", "CreateTable", 400, LI_E_IO, "{\"__type\":\"a#Bad\",\"Message\":\"m\"}", "CreateTable with Bad: m" },
    { "server", "CreateTable", 403, LI_E_IO, "<E><Code>C</Code><Message>m</Message></E>", "CreateTable with C: m" },
    { "in-process", "CreateTable", 500, LI_OK, "broken", "refused CreateTable with status 500: broken" },
    { "server", "CreateTable", 400, LI_OK, "<UnknownOperationException/>", "does not have CreateTable" },
    { "server", "CreateTable", 400, LI_OK, "{\"__type\":\"ResourceInUseException\"}", "\"IsCreated\":true" },
    { "server", "DescribeTable", 200, LI_OK, "{}", "Orders: the emulator has no streams" },
    { "server", "DescribeTable", 200, LI_E_IO, "{\"Table\":{\"TableStatus\":\"ACTIVE\"", "DescribeTable is not valid" },
    { "server", "GetRecords", 400, LI_E_IO, "no", "refused GetRecords" },
};

START_TEST(test_a_refusal_is_an_error_or_a_warning)
{
    const struct odd_response *odd = &odd_responses[_i];
    char members[100];

    t.odd_operation = odd->operation;
    t.odd_status = odd->status;
    t.odd_body = odd->body;
    snprintf(members, sizeof members, ",\"Emulator\":\"%s\"", odd->emulator);
    ck_assert_int_eq(load_with(members, HEAD TABLE), odd->result);
    expect(odd->result == LI_OK ? t.reply : t.err.text, odd->text);
    t.odd_operation = NULL;
    ck_assert_int_eq(load(HEAD TABLE), LI_OK);
}
END_TEST

START_TEST(test_a_load_that_is_abandoned_does_not_block_the_next)
{
    ck_assert_int_eq(read_with(",\"Emulator\":\"server\"", HEAD TABLE), LI_OK);
    ck_assert_int_eq(li_private_bridge_call(t.bridge, "{\"Apply\":{}}", &to_reply, NULL), LI_OK);
    expect(t.reply, "CreateTable");
    ck_assert_int_eq(load(HEAD SECRET("a")), LI_OK);
    ck_assert_int_eq(count_of(t.requests, "CreateTable"), 0);
    ck_assert_int_eq(converse("{\"Response\":{\"Status\":200}}"), LI_E_MISUSE);
    ck_assert_int_eq(converse("{\"Apply\":{}}"), LI_E_MISUSE);
}
END_TEST

/* ---- streams */

static uint64_t count_records(void)
{
    li_local_stream_info info = { .size = sizeof info };
    li_local_stream *stream;

    ck_assert_int_eq(li_local_table_get(t.engine, "orders", LI_Z, &stream), LI_OK);
    li_local_stream_describe(stream, &info);
    return info.n_records;
}

START_TEST(test_only_the_new_records_of_a_written_table_are_copied)
{
    t.records = RECORD("INSERT", "old", "");
    ck_assert_int_eq(load(HEAD TABLE), LI_OK);
    expect(t.requests, "NEW_AND_OLD_IMAGES");
    expect(t.requests, "DelayMs");
    ck_assert_uint_eq(count_records(), 0);
    t.records = RECORD("INSERT", "a\\u0000", "") "," RECORD("REMOVE", "b", "");
    ck_assert_int_eq(converse(WRITE("other")), LI_OK);
    ck_assert_uint_eq(count_records(), 0);
    ck_assert_int_eq(converse(WRITE("orders")), LI_OK);
    ck_assert_uint_eq(count_records(), 2);
    expect(t.requests, "AFTER_SEQUENCE_NUMBER");
}
END_TEST

#define CHANGE_TABLE(operation, table) \
    "{\"Observe\":{\"Service\":\"dynamodb\",\"RequestHeaders\":{\"x-amz-target\":\"DynamoDB_20120810." operation "\"}," \
    "\"RequestBody\":\"{\\\"TableName\\\":\\\"" table "\\\"}\"}}"

START_TEST(test_a_table_that_is_created_again_is_read_from_its_start)
{
    t.records = RECORD("INSERT", "old", "");
    ck_assert_int_eq(load(HEAD TABLE), LI_OK);
    ck_assert_int_eq(converse(CHANGE_TABLE("DeleteTable", "arn:aws:dynamodb:us-east-1:0:table/orders")), LI_OK);
    t.requests[0] = '\0';
    ck_assert_int_eq(converse(WRITE("orders-archive")), LI_OK);
    ck_assert_int_eq(converse(CHANGE_TABLE("CreateTable", "other")), LI_OK);
    ck_assert_str_eq(t.requests, "");
    ck_assert_int_eq(converse(CHANGE_TABLE("CreateTable", "orders")), LI_OK);
    t.records = RECORD("INSERT", "new", "");
    ck_assert_int_eq(converse(WRITE("orders")), LI_OK);
    ck_assert_uint_eq(count_records(), 1);
    ck_assert_ptr_null(strstr(t.requests, "AFTER_SEQUENCE_NUMBER"));

    t.odd_operation = "DescribeTable"; /* the table has no stream */
    t.odd_body = "{\"Table\":{}}";
    t.odd_status = 200;
    ck_assert_int_eq(converse(CHANGE_TABLE("UpdateTable", "orders")), LI_OK);
    t.requests[0] = '\0';
    ck_assert_int_eq(converse(WRITE("orders")), LI_OK);
    ck_assert_str_eq(t.requests, "");
}
END_TEST

#define IMAGES(old, new) ",\"OldImage\":{\"v\":" old "},\"NewImage\":{\"v\":" new "}"

static const struct {
    const char *records;
    int n_left;
} corrections[] = {
    { "[" RECORD("INSERT", "a", "") "," RECORD("INSERT", "b", "") "," RECORD("INSERT", "a", "") "]", 2 },
    { "[" RECORD("INSERT", "a", "") "," RECORD("REMOVE", "a", "") "," RECORD("INSERT", "a", "") "]", 3 },
    { "[" RECORD("INSERT", "a", ",\"NewImage\":{\"v\":{\"N\":\"1\"}}") "," RECORD("INSERT", "a", "") "]", 2 },
    { "[" RECORD("MODIFY", "a", IMAGES("{\"SS\":[\"x\",\"y\"]}", "{\"SS\":[\"y\", \"x\"]}")) "]", 0 },
    { "[" RECORD("MODIFY", "a",
                 IMAGES("{\"L\":[{\"S\":\"x\"},{\"S\":\"y\"}]}", "{\"L\":[{\"S\":\"y\"},{\"S\":\"x\"}]}")) "]",
      1 },
    { "[" RECORD("MODIFY", "a", IMAGES("{\"M\":{\"a\":1,\"b\":2}}", "{\"M\":{\"a\":2,\"b\":1}}")) "]", 1 },
    { "[" RECORD("MODIFY", "a", "") "]", 1 },
};

START_TEST(test_only_records_that_dynamodb_cannot_have_are_dropped)
{
    const char *records = corrections[_i].records;

    ck_assert_int_eq(li_private_moto_correct_records(records, strlen(records), &to_reply), LI_OK);
    ck_assert_int_eq(count_of(t.reply, "eventName"), corrections[_i].n_left);
}
END_TEST

/* ---- running out of memory */

static long n_allocations_left;

static void *allocate_or_fail(size_t size)
{
    if (n_allocations_left-- != 0)
        return malloc(size);
    errno = ENOMEM;
    return NULL;
}

static li_status load_and_write(void)
{
    li_status status = load(HEAD TABLE SECRET("a") FUNCTION(
        "F",
        VARIABLE(
            "!Sub '${P} {{resolve:ssm:/a}}'")) "Parameters: {P: {Type: 'AWS::SSM::Parameter::Value<String>', Default: /p}}\n"
                                               "Outputs: {O: {Value: v, Export: {Name: e}}}");

    if (status != LI_OK)
        return status;
    expect(t.reply, "\"VV\":\"red red\"");
    t.records = RECORD("INSERT", "a", "");
    status = converse(WRITE("orders"));
    if (status == LI_OK)
        ck_assert_uint_eq(count_records(), 1);
    return status;
}

START_TEST(test_a_failed_allocation_is_reported)
{
    cJSON_Hooks hooks = { allocate_or_fail, free };
    long k;

    cJSON_InitHooks(&hooks);
    for (k = 0; n_allocations_left <= 0; k += 13) { /* every k would take minutes under the sanitizers */
        li_status status;

        t.requests[0] = '\0';
        t.records = NULL;
        t.err.text[0] = '\0';
        n_allocations_left = k;
        status = load_and_write();
        ck_assert_msg(status == LI_OK || status == LI_E_NOMEM, "allocation %ld: %s", k, t.err.text);
        if (n_allocations_left >= 0)
            break;
        n_allocations_left = -1;
        close_engine();
        open_engine();
    }
    cJSON_InitHooks(NULL);
    ck_assert_int_gt(k, 100);
}
END_TEST

/* ---- zip files and host names */

#define ENTRY(name, attributes, more) "{\"Name\":\"" name "\",\"System\":3,\"Attributes\":" attributes more "}"
#define LINK_0777 "2717843456"

static const struct {
    const char *entries;
    int is_windows;
    li_status status;
    const char *text;
} plans[] = {
    { "[" ENTRY("./a//b", LINK_0777, ",\"Size\":1,\"Target\":\"c\"") "]", 0, LI_OK,
      "{\"Folders\":[\"a\"],\"Files\":[],\"Links\":[{\"Path\":\"a/b\",\"Target\":\"c\"}]}" },
    { "[" ENTRY("a\\\\b", LINK_0777, ",\"Size\":1,\"Target\":\"c\"") "]", 1, LI_OK, "\"Index\":0,\"Path\":\"a/b\"" },
    { "[" ENTRY("..\\\\b", "0", ",\"Size\":1") "]", 1, LI_E_CORRUPT, "path contains .." },
    { "[" ENTRY("c:b", "0", ",\"Size\":1") "]", 1, LI_E_CORRUPT, "colon" },
    { "[" ENTRY("a\\u0000b", "0", ",\"Size\":1") "]", 0, LI_E_CORRUPT, "NUL" },
    { "[" ENTRY("a", LINK_0777, ",\"Size\":1") "]", 0, LI_E_CORRUPT, "points outside" },
    { "[" ENTRY("a", "0", ",\"Size\":1") "," ENTRY("a", "0", ",\"Size\":1") "]", 0, LI_OK, "\"Files\":[{\"Index\":1," },
    { "[" ENTRY("a", LINK_0777, ",\"Size\":1,\"Target\":\"c\"") "," ENTRY("./a", "0", ",\"Size\":1") "]", 0, LI_OK,
      "\"Files\":[{\"Index\":1,\"Path\":\"a\",\"Mode\":420}],\"Links\":[]" },
    { "[" ENTRY("a", "0", ",\"Size\":1") "," ENTRY("a/", "0", ",\"Size\":0") "]", 0, LI_E_CORRUPT, "same name" },
    { "[" ENTRY("a", "0", ",\"Size\":262144001") "]", 0, LI_E_INVALID, "Unzipped size" },
};

START_TEST(test_a_zip_file_has_a_plan_or_is_refused)
{
    ck_assert_int_eq(li_private_zip_plan(plans[_i].entries, plans[_i].is_windows, &to_reply, &t.err), plans[_i].status);
    expect(plans[_i].status == LI_OK ? t.reply : t.err.text, plans[_i].text);
}
END_TEST

START_TEST(test_a_bucket_is_found_in_a_host_name)
{
    ck_assert_uint_eq(li_private_s3_find_bucket("a.s3.b.s3-eu-west-1.amazonaws.com"), strlen("a.s3.b"));
    ck_assert_uint_eq(li_private_s3_find_bucket("ab.localhost"), 2);
    ck_assert_uint_eq(li_private_s3_find_bucket("s3.us-east-1.amazonaws.com"), 0);
    ck_assert_uint_eq(li_private_s3_find_bucket("localhost"), 0);
}
END_TEST

Suite *suite_bridge(void);
Suite *suite_bridge(void)
{
    Suite *suite = suite_create("bridge");
    TCase *c = tcase_create("bridge");

    tcase_set_timeout(c, 600);
    tcase_add_checked_fixture(c, setup, teardown);
    tcase_add_test(c, test_a_function_is_created_once_with_its_resolved_reference);
    tcase_add_test(c, test_a_warning_outlasts_the_later_requests);
    tcase_add_test(c, test_triggers_and_outputs_have_their_references_resolved);
    tcase_add_test(c, test_two_secrets_get_different_passwords);
    tcase_add_test(c, test_a_parameter_gets_the_url_that_a_later_resource_has);
    tcase_add_test(c, test_a_later_load_sees_exports_and_parameters_without_an_emulator);
    tcase_add_test(c, test_a_later_load_invokes_the_functions_of_an_earlier_one);
    tcase_add_loop_test(c, test_a_refusal_is_an_error_or_a_warning, 0, COUNT(odd_responses));
    tcase_add_test(c, test_a_load_that_is_abandoned_does_not_block_the_next);
    tcase_add_test(c, test_only_the_new_records_of_a_written_table_are_copied);
    tcase_add_test(c, test_a_table_that_is_created_again_is_read_from_its_start);
    tcase_add_loop_test(c, test_only_records_that_dynamodb_cannot_have_are_dropped, 0, COUNT(corrections));
    tcase_add_test(c, test_a_failed_allocation_is_reported);
    tcase_add_loop_test(c, test_a_zip_file_has_a_plan_or_is_refused, 0, COUNT(plans));
    tcase_add_test(c, test_a_bucket_is_found_in_a_host_name);
    suite_add_tcase(suite, c);
    return suite;
}
