/* test_recorded.c - what AWS's services have been seen to do, as tables: what they were given, and what came out. */
#include "support/trigger_help.h"

#define GROUP "arn:aws:elasticloadbalancing:us-east-1:123456789012:targetgroup/lambda/1"

static keeper kept;
static world w;
static told got;

static void set_up(void)
{
    keeper_new(&w, &kept);
    add_function(w.engine, "other", echo, NULL);
}

static void tear_down(void)
{
    world_free(&w);
}

/* ---- paths, as the gateways have been seen to send them */

/* What an event says of the request's path: a member, and its value. */
typedef struct seen {
    const char *member, *value;
} seen;

static const struct path_row {
    const char *kind, *options, *target;
    seen members[5];
} path_rows[] = {
    /* HTTP APIs: decoded, and behind a stage that has a name of its own. */
    { "apigw-http",
      "{\"apiId\":\"a\",\"stage\":\"dev\",\"routeKey\":\"GET /cats/{name}\"}",
      "/cats/Tom%20Cat",
      { { "rawPath", "/dev/cats/Tom Cat" },
        { "requestContext/http/path", "/dev/cats/Tom Cat" },
        { "pathParameters/name", "Tom Cat" } } },
    { "apigw-http",
      "{\"apiId\":\"a\",\"stage\":\"dev\"}",
      "/%C3%A4/a%2Fb+c/",
      { { "rawPath", "/dev/\xc3\xa4/a/b+c/" },
        { "requestContext/http/path", "/dev/\xc3\xa4/a/b+c/" },
        { "requestContext/stage", "dev" } } },
    { "apigw-http",
      "{\"apiId\":\"a\"}",
      "/cats/Tom%20Cat",
      { { "rawPath", "/cats/Tom Cat" },
        { "requestContext/http/path", "/cats/Tom Cat" },
        { "requestContext/stage", "$default" } } },
    { "apigw-http",
      "{\"apiId\":\"a\",\"payloadFormat\":\"1.0\"}",
      "/cats/Tom%20Cat",
      { { "path", "/cats/Tom Cat" },
        { "requestContext/path", "/cats/Tom Cat" },
        { "resource", "$default" },
        { "requestContext/resourceId", "$default" },
        { "pathParameters", "null" } } },
    { "apigw-http",
      "{\"apiId\":\"a\",\"payloadFormat\":\"1.0\",\"stage\":\"dev\",\"routeKey\":\"GET /api/{x}\"}",
      "/api/a%20b",
      { { "path", "/dev/api/a b" },
        { "requestContext/path", "/dev/api/a b" },
        { "resource", "/api/{x}" },
        { "requestContext/resourceId", "GET /api/{x}" },
        { "requestContext/deploymentId", "(absent)" } } },
    /* REST APIs: as it came, but several slashes before the path are one for the route and for the function. */
    { "apigw-rest",
      "{\"apiId\":\"a\",\"path\":\"/orders\"}",
      "//orders",
      { { "path", "/orders" },
        { "requestContext/path", "/prod//orders" },
        { "resource", "/orders" },
        { "pathParameters", "null" } } },
    { "apigw-rest",
      "{\"apiId\":\"a\"}",
      "///a//b%20c/",
      { { "path", "/a//b%20c/" },
        { "requestContext/path", "/prod///a//b%20c/" },
        { "pathParameters/proxy", "a//b%20c" } } },
    { "apigw-rest",
      "{\"apiId\":\"a\"}",
      "/user/test%2Balias@gmail.com/plus/test+alias@gmail.com",
      { { "path", "/user/test%2Balias@gmail.com/plus/test+alias@gmail.com" },
        { "requestContext/path", "/prod/user/test%2Balias@gmail.com/plus/test+alias@gmail.com" },
        { "pathParameters/proxy", "user/test%2Balias@gmail.com/plus/test+alias@gmail.com" } } },
    { "apigw-rest",
      "{\"apiId\":\"a\",\"path\":\"/\"}",
      "//",
      { { "path", "/" }, { "requestContext/path", "/prod//" } } },
    /* Load balancers and Lattice pass it on. */
    { "alb", "{\"targetGroup\":\"" GROUP "\"}", "//a%20b", { { "path", "//a%20b" } } },
};

START_TEST(test_trg_87_97_108_a_path_is_what_the_service_makes_of_it)
{
    const struct path_row *row = &path_rows[_i];
    const seen *s;
    char occurrence[300];

    add_trigger(&w, row->kind, "keeper", "t", row->options);
    kept.response = "{\"statusCode\":200}";
    snprintf(occurrence, sizeof occurrence, "{\"method\":\"GET\",\"target\":\"%s\"}", row->target);
    ask(&w, row->kind, occurrence, &got);
    ck_assert_msg(got.n_matched == 1, "%s %s: nobody took it", row->kind, row->target);
    for (s = row->members; s < row->members + 5 && s->member; s++)
        ck_assert_msg(strcmp(at(kept.event, s->member), s->value) == 0, "%s %s: %s is %s, not %s", row->kind,
                      row->target, s->member, at(kept.event, s->member), s->value);
}
END_TEST

/* The authorizer of a route sees the same path as its function. */
START_TEST(test_trg_106_an_authorizer_of_an_http_api_sees_the_stage_and_the_decoded_path)
{
    static const struct {
        const char *format, *stage, *path;
    } rows[] = { { "2.0", "dev", "/dev/cats/Tom Cat" },
                 { "2.0", "$default", "/cats/Tom Cat" },
                 { "1.0", "dev", "/dev/cats/Tom Cat" },
                 { "REQUEST", "dev", "/cats/Tom%20Cat" } };
    char text[400];
    size_t i;

    kept.response = "{\"isAuthorized\":true}";
    for (i = 0; i < sizeof rows / sizeof *rows; i++) {
        snprintf(text, sizeof text, "{\"authorizer\":\"a%zu\",\"ttl\":0,\"format\":\"%s\"}", i, rows[i].format);
        add_trigger(&w, "apigw-authorizer", "keeper", NULL, text);
        snprintf(text, sizeof text,
                 "{\"authorizer\":\"a%zu\",\"token\":\"t\",\"methodArn\":\"arn:aws:execute-api:r:1:x/p/GET/\","
                 "\"stage\":\"%s\",\"path\":\"/cats/Tom%%20Cat\"}",
                 i, rows[i].stage);
        ask(&w, "apigw-authorizer", text, &got);
        check_at(kept.event, i < 2 ? "rawPath" : "path", rows[i].path);
        check_at(kept.event, i < 2 ? "requestContext/http/path" : "requestContext/path", rows[i].path);
        check_at(kept.event, "requestContext/stage", rows[i].stage);
    }
}
END_TEST

/* Recorded: "//orders" is the resource /orders, and no other takes it. */
START_TEST(test_trg_102_slashes_before_a_path_lead_to_its_own_resource)
{
    add_trigger(&w, "apigw-rest", "other", "all", "{\"apiId\":\"a\"}");
    add_trigger(&w, "apigw-rest", "keeper", "one", "{\"apiId\":\"a\",\"path\":\"/orders\"}");
    kept.response = "{}";
    ask(&w, "apigw-rest", "{\"method\":\"GET\",\"target\":\"//orders\"}", &got);
    ck_assert_int_eq(kept.runs, 1);
}
END_TEST

START_TEST(test_trg_88_a_rest_event_names_its_deployment)
{
    char id[64];

    add_trigger(&w, "apigw-rest", "keeper", "r", "{\"apiId\":\"abc\"}");
    add_trigger(&w, "apigw-rest", "keeper", "s", "{\"apiId\":\"abc\",\"stage\":\"dev\"}");
    kept.response = "{}";
    ask(&w, "apigw-rest", "{\"method\":\"GET\",\"target\":\"/a\",\"stage\":\"prod\"}", &got);
    snprintf(id, sizeof id, "%s", at(kept.event, "requestContext/deploymentId"));
    ck_assert_uint_eq(strlen(id), 6);
    ck_assert_uint_eq(strspn(id, "abcdefghijklmnopqrstuvwxyz0123456789"), 6);
    ask(&w, "apigw-rest", "{\"method\":\"GET\",\"target\":\"/b\",\"stage\":\"prod\"}", &got);
    check_at(kept.event, "requestContext/deploymentId", id);
    ask(&w, "apigw-rest", "{\"method\":\"GET\",\"target\":\"/b\",\"stage\":\"dev\"}", &got);
    ck_assert_str_ne(at(kept.event, "requestContext/deploymentId"), id);
}
END_TEST

START_TEST(test_trg_88_a_resource_has_one_id_for_all_its_methods)
{
    static const char signs[] = "abcdefghijklmnopqrstuvwxyz0123456789";
    char id[64];

    add_trigger(&w, "apigw-rest", "keeper", "a-trigger", "{\"apiId\":\"abc\",\"path\":\"/a\",\"method\":\"GET\"}");
    add_trigger(&w, "apigw-rest", "keeper", "b-trigger", "{\"apiId\":\"abc\",\"path\":\"/a\",\"method\":\"POST\"}");
    kept.response = "{}";
    ask(&w, "apigw-rest", "{\"method\":\"GET\",\"target\":\"/a\"}", &got);
    snprintf(id, sizeof id, "%s", at(kept.event, "requestContext/resourceId"));
    ck_assert_uint_eq(strspn(id, signs), strlen(id));
    ck_assert_uint_eq(strlen(at(kept.event, "requestContext/extendedRequestId")), 16);
    ask(&w, "apigw-rest", "{\"method\":\"POST\",\"target\":\"/a\"}", &got);
    check_at(kept.event, "requestContext/resourceId", id);
}
END_TEST

/* ---- bodies of answers, with the types that clients accept; recorded */

static const struct binary_row {
    const char *types, *accept;
    int is_binary;
} binary_rows[] = {
    { "[]", "image/png", 0 },
    { "[\"image/png\",\"*/test\"]", "image/png", 1 },
    { "[\"image/png\",\"*/test\"]", "image/jpg", 0 },
    { "[\"image/png\",\"*/test\"]", "image/*", 0 },
    { "[\"image/png\",\"*/test\"]", "*/test", 0 },
    { "[\"image/png\",\"*/test\"]", "random/test", 0 },
    { "[\"image/png\",\"*/test\"]", "*/*", 0 },
    { "[\"image/png\"]", "image/webp,image/png,*/*;q=0.8", 0 },
    { "[\"image/png\"]", "image/png,image/*,*/*;q=0.8", 1 },
    { "[\"image/png\"]", "image/png;q=0.8", 1 },
    { "[\"application/*\",\"image/jpg\"]", "application/whatever", 1 },
    { "[\"application/*\",\"image/jpg\"]", "application/*", 1 },
    { "[\"application/*\",\"image/jpg\"]", "application", 0 },
    { "[\"application/*\",\"image/jpg\"]", NULL, 0 },
    { "[\"image/p*\"]", "image/png", 0 },
    { "[\"*/*\"]", "image/png", 1 },
    { "[\"*/*\"]", NULL, 1 },
};

START_TEST(test_trg_93_a_rest_answer_is_binary_for_whom_the_api_says)
{
    const struct binary_row *row = &binary_rows[_i];
    char options[200], occurrence[300];

    snprintf(options, sizeof options, "{\"apiId\":\"abc\",\"binaryMediaTypes\":%s}", row->types);
    add_trigger(&w, "apigw-rest", "keeper", "r", options);
    snprintf(occurrence, sizeof occurrence, "{\"method\":\"GET\",\"target\":\"/a\",\"headers\":{%s%s%s}}",
             row->accept ? "\"Accept\":\"" : "", row->accept ? row->accept : "", row->accept ? "\"" : "");
    kept.response = "{\"body\":\"aGk=\",\"isBase64Encoded\":true}";
    ask(&w, "apigw-rest", occurrence, &got);
    ck_assert_msg(strcmp(got.body, row->is_binary ? "hi" : "aGk=") == 0, "%s, %s: %s", row->types,
                  row->accept ? row->accept : "none", got.body);
    kept.response = "{\"body\":\"aGk=\"}";
    ask(&w, "apigw-rest", occurrence, &got);
    ck_assert_str_eq(got.body, "aGk=");
    kept.response = "{\"body\":\"\\u00e8\\u00e9+\\u00e0)(\",\"isBase64Encoded\":true}";
    ask(&w, "apigw-rest", occurrence, &got);
    ck_assert_int_eq(got.status, row->is_binary ? 500 : 200);
    if (row->is_binary)
        ck_assert_str_eq(got.body, "{\"message\":\"Internal server error\"}");
}
END_TEST

/* ---- input templates of EventBridge rules */

#define DETAIL "{\"command\":\"update-account\",\"payload\":{\"acc_id\":\"0a787ecb-4015\", \"sf_id\":\"baz\"}," \
               "\"listsingle\":[\"HIGH\"],\"listmulti\":[\"ACTIVE\", \"INACTIVE\"],\"valid\":true,\"numbers\":[1, 2],\"said\":[\"a \\\"b\\\" c\"]}"
#define SENT "{\"source\":\"my.app\",\"detailType\":\"order\",\"detail\":" DETAIL "}"
#define RULE "{\"ruleName\":\"r\",\"pattern\":{\"source\":[\"my.app\"]}"
#define MAP "{\"userId\":\"$.detail.payload.acc_id\",\"payload\":\"$.detail.payload\",\"none\":\"$.detail.awsAccountId\"," \
            "\"listsingle\":\"$.detail.listsingle\",\"listmulti\":\"$.detail.listmulti\",\"valid\":\"$.detail.valid\"," \
            "\"numbers\":\"$.detail.numbers\",\"said\":\"$.detail.said\"}"

static const struct input_row {
    const char *template, *made; /* made NULL: never delivered */
} input_rows[] = {
    { "{\"method\": \"PUT\", \"path\": \"users-service/users/<userId>\", \"bod\": <payload>}",
      "{\"method\": \"PUT\", \"path\": \"users-service/users/0a787ecb-4015\", \"bod\": {\"acc_id\":\"0a787ecb-4015\", \"sf_id\":\"baz\"}}" },
    { "\"Payload of <payload> with path users-service/users/<userId> and <userId>\"",
      "\"Payload of {acc_id:0a787ecb-4015,sf_id:baz} with path users-service/users/0a787ecb-4015 and 0a787ecb-4015\"" },
    { "{\"id\" : <userId>}", "{\"id\" : \"0a787ecb-4015\"}" },
    { "{\"id\" : \"<userId>\"}", "{\"id\" : \"0a787ecb-4015\"}" },
    { "{\"bod\": [<userId>, \"hardcoded\"]}", "{\"bod\": [\"0a787ecb-4015\", \"hardcoded\"]}" },
    { "\"<listsingle> single list item\"", "\"[HIGH] single list item\"" },
    { "\"<listmulti> multiple list items\"", "\"[ACTIVE,INACTIVE] multiple list items\"" },
    { "{\"singlelistitem\": <listsingle>}", "{\"singlelistitem\": [\"HIGH\"]}" },
    { "\"<listsingle> single <listmulti> multiple <none> account <payload> payload\"",
      "\"[HIGH] single [ACTIVE,INACTIVE] multiple  account {acc_id:0a787ecb-4015,sf_id:baz} payload\"" },
    { "{\"multi_replacement\": \"users/<userId>/second/<userId>\"}",
      "{\"multi_replacement\": \"users/0a787ecb-4015/second/0a787ecb-4015\"}" },
    { "\"Command is <valid>!\"", "\"Command is true!\"" },
    { "\"{[/Check with special starting characters for <userId>\"",
      "\"{[/Check with special starting characters for 0a787ecb-4015\"" },
    { "{\"not_valid\": \"users-service/users/<payload>\", \"bod\": <payload>}", NULL },
    { "{\"payload\": \"<payload>\"}", NULL },
    { "{\"singlelistitem\": \"<listsingle>\"}", NULL },
    /* The same rule for what nobody has recorded. */
    { "\"<said>\"", "\"[a \\\"b\\\" c]\"" },
    { " \"<numbers>\"", " \"[1,2]\"" },
    { "{\"n\": \"<numbers>\"}", "{\"n\": \"[1, 2]\"}" },
    { "[\"<listsingle>\"]", NULL },
};

/* An option of a JSON text. */
static const char *rule_with(const char *template, const char *more)
{
    static char options[4096];
    cJSON *text = cJSON_CreateString(template);
    char *printed = cJSON_PrintUnformatted(text);

    snprintf(options, sizeof options, RULE ",\"inputPathsMap\":" MAP ",\"inputTemplate\":%s%s}", printed, more);
    cJSON_free(printed);
    cJSON_Delete(text);
    return options;
}

START_TEST(test_trg_57_lists_and_objects_inside_quotes_lose_theirs_or_end_them)
{
    const struct input_row *row = &input_rows[_i];

    add_trigger(&w, "events", "keeper", "t", rule_with(row->template, ""));
    ck_assert_uint_eq(happen(&w, "events", SENT), 1);
    ck_assert_int_eq(kept.runs, row->made != NULL);
    if (row->made)
        ck_assert_str_eq(kept.event, row->made);
}
END_TEST

static void keep_preview(void *user, const char *data, size_t len)
{
    snprintf(user, 8192, "%.*s", (int)len, data);
}

static const char *preview(const char *options, const char *sample)
{
    static char text[8192];
    li_trigger_spec spec = LI_TRIGGER_SPEC_INIT;

    spec.kind = li_z("events");
    spec.function = li_z("keeper");
    spec.options = li_z(options);
    ck_assert_int_eq(li_trigger_preview(w.engine, &spec, sample, LI_Z, keep_preview, text, NULL), LI_OK);
    return text;
}

static void count_lines(void *user, const li_journal_line *line)
{
    *(int *)user += strcmp(line->why, "input-not-json") == 0 && strcmp(line->function, "keeper") == 0;
}

static void keep_warning(void *user, const li_trigger_info *info)
{
    snprintf(user, 400, "%s", info->warning ? info->warning : "");
}

START_TEST(test_trg_57_58_an_input_that_is_no_json_is_a_dead_letter_and_everybody_can_see_why)
{
    static const char *const template = "{\"tags\":\"<listmulti>\"}";
    li_local_queue *queue = add_queue(w.engine, "dead");
    char warning[400];
    int lines = 0;

    li_journal_listen(w.engine, count_lines, &lines);
    add_trigger(&w, "events", "keeper", "t",
                rule_with(template, ",\"deadLetterArn\":\"arn:aws:sqs:us-east-1:000000000000:dead\""));
    happen(&w, "events", SENT);
    happen(&w, "events", SENT);
    ck_assert_int_eq(kept.runs, 0);
    ck_assert_int_eq(lines, 2);
    ck_assert_int_eq(li_trigger_get(w.engine, "t", LI_Z, keep_warning, warning, NULL), LI_OK);
    check_contains(warning, "invalid JSON");
    ck_assert_uint_eq(li_local_queue_count(queue), 2);
    ck_assert_str_eq(attribute(queue, 0, "ERROR_CODE"), "INVALID_JSON");
    check_contains(message(queue, 0), "\"detail-type\":\"order\"");
}
END_TEST

START_TEST(test_trg_57_197_a_preview_shows_what_a_template_makes_of_the_sample)
{
    static const char *const sample = "{\"source\":\"my.app\",\"detail\":" DETAIL "}";
    const char *text = preview(rule_with("\"tags <listmulti>\"", ""), sample);

    check_at(text, "input/field", "inputTemplate");
    check_at(text, "input/event", "tags [ACTIVE,INACTIVE]");
    text = preview(rule_with("{\"tags\":\"<listmulti>\"}", ""), sample);
    check_at(text, "isValid", "true");
    check_at(text, "input/event", "(absent)");
    check_at(text, "input/text", "{\"tags\":\"[\"ACTIVE\", \"INACTIVE\"]\"}");
    check_contains(at(text, "input/error"), "not delivered");
    text = preview(RULE ",\"inputPath\":\"$.detail.valid\"}", sample);
    check_at(text, "input/event", "true");
    check_at(preview(RULE "}", sample), "input", "(absent)");
}
END_TEST

START_TEST(test_trg_57_the_event_without_its_detail_has_a_detail_type_by_another_name)
{
    add_trigger(&w, "events", "keeper", "t",
                RULE ",\"inputTemplate\":\"{\\\"e\\\":<aws.events.event>,\\\"all\\\":<aws.events.event.json>}\"}");
    happen(&w, "events", SENT);
    check_at(kept.event, "e/detailType", "order");
    check_at(kept.event, "e/detail-type", "(absent)");
    check_at(kept.event, "e/detail", "(absent)");
    check_at(kept.event, "e/source", "my.app");
    check_at(kept.event, "all/detail-type", "order");
    check_at(kept.event, "all/detail/valid", "true");
}
END_TEST

/* ---- events as functions get them are taken back as occurrences */

START_TEST(test_trg_54_an_event_as_it_was_delivered_occurs_again)
{
    static const char event[] =
        "{\"version\":\"0\",\"id\":\"6a7e8feb-b491-4cf7-a9f1-bf3703467718\",\"detail-type\":\"Order Placed\","
        "\"source\":\"shop.orders\",\"account\":\"123456789012\",\"time\":\"2026-01-05T10:00:00Z\","
        "\"region\":\"eu-west-1\",\"resources\":[\"arn:x\"],\"detail\":{\"order\":7}}";
    li_error err = LI_ERROR_INIT;

    add_trigger(&w, "events", "keeper", "t", "{\"ruleName\":\"r\",\"pattern\":{\"source\":[\"shop.orders\"]}}");
    ck_assert_uint_eq(happen(&w, "events", event), 1);
    ck_assert_str_eq(kept.event, event);
    ck_assert_uint_eq(happen(&w, "events", "{\"detail-type\":\"a\",\"source\":\"shop.orders\",\"detail\":{}}"), 1);
    check_at(kept.event, "account", "000000000000");
    ck_assert_int_eq(
        li_trigger_occur(w.engine, "events", LI_Z, "{\"detail-type\":\"a\",\"detail\":{}}", LI_Z, NULL, &err),
        LI_E_INVALID);
    ck_assert_str_eq(err.subject, "source");
}
END_TEST

START_TEST(test_trg_43_a_notification_as_functions_get_it_occurs_again)
{
    static char event[sizeof kept.event];

    add_trigger(&w, "sns", "keeper", "t", "{\"topic\":\"arn:aws:sns:us-east-1:000000000000:t\"}");
    happen(
        &w, "sns",
        "{\"topic\":\"arn:aws:sns:us-east-1:000000000000:t\",\"message\":\"m\",\"subject\":\"s\",\"messageId\":\"i\","
        "\"messageAttributes\":{\"a\":{\"Type\":\"String\",\"Value\":\"v\"}}}");
    strcpy(event, kept.event);
    ck_assert_uint_eq(happen(&w, "sns", event), 1);
    ck_assert_str_eq(kept.event, event);
}
END_TEST

/* A record with its key, and what else differs by server; the function gets S3's own event of it. */
#define RECORD(name, arn, key, more) "{\"Records\":[{\"eventVersion\":\"2.2\",\"eventSource\":\"aws:s3\",\"awsRegion\":\"us-east-1\"," \
    "\"eventTime\":\"2026-01-05T10:00:00+01:00\",\"eventName\":\"" name "\"," more "\"s3\":{\"s3SchemaVersion\":\"1.0\",\"configurationId\":" \
    "\"x\",\"bucket\":{\"name\":\"photos\",\"arn\":\"" arn "\"},\"object\":{\"key\":\"" key "\",\"size\":3,\"eTag\":\"e\",\"versionId\":\"\"}}}]}"

static const struct record_row {
    const char *event, *name, *key;
} record_rows[] = {
    /* S3 */
    { RECORD("ObjectCreated:Put", "arn:aws:s3:::photos", "2026/Tom+Cat+%C3%A4%2B1.jpg", ""), "ObjectCreated:Put",
      "2026/Tom+Cat+%C3%A4%2B1.jpg" },
    /* MinIO: with its own members around the records */
    { "{\"EventName\":\"s3:ObjectCreated:Put\",\"Key\":\"photos/a b\","
      "\"Records\":[{\"eventName\":\"s3:ObjectCreated:Put\",\"s3\":{"
      "\"bucket\":{\"name\":\"photos\",\"arn\":\"arn:aws:s3:::photos\"},\"object\":{\"key\":\"a+b\"}},\"source\":{\"host\":\"h\"}}]}",
      "ObjectCreated:Put", "a+b" },
    /* Versity's gateway: the key as it is, an ARN of the object, and an empty block of another family */
    { RECORD(
          "s3:ObjectCreated:Put", "arn:aws:s3:::/photos/2026/Tom Cat \xc3\xa4+1%20.jpg",
          "2026/Tom Cat \xc3\xa4+1%20.jpg",
          "\"userIdentity\":{\"PrincipalId\":\"test\"},\"glacierEventData\":{\"restoreEventData\":{\"lifecycleRestorationExpiryTime\":\"\"}},"),
      "ObjectCreated:Put", "2026/Tom+Cat+%C3%A4%2B1%2520.jpg" },
    { RECORD("s3:ObjectRemoved:DeleteObjects", "arn:aws:s3:::/photos", "a b", ""), "ObjectRemoved:Delete", "a+b" },
    /* An escape that is none: the key cannot have been encoded */
    { RECORD("ObjectCreated:Put", "arn:aws:s3:::photos", "100% sure", ""), "ObjectCreated:Put", "100%25+sure" },
};

START_TEST(test_trg_35_36_the_notification_of_a_server_becomes_s3s_own_event)
{
    const struct record_row *row = &record_rows[_i];

    add_trigger(
        &w, "s3", "keeper", "t",
        "{\"bucket\":\"photos\",\"events\":[\"s3:ObjectCreated:*\",\"s3:ObjectRemoved:*\"],\"configurationId\":\"c\"}");
    ck_assert_uint_eq(happen(&w, "s3", row->event), 1);
    check_at(kept.event, "Records/0/eventName", row->name);
    check_at(kept.event, "Records/0/s3/object/key", row->key);
    check_at(kept.event, "Records/0/s3/object/versionId", "(absent)");
    check_at(kept.event, "Records/0/s3/bucket/arn", "arn:aws:s3:::photos");
    check_at(kept.event, "Records/0/s3/configurationId", "c");
    check_at(kept.event, "Records/0/glacierEventData", "(absent)");
    check_at(kept.event, "Records/0/eventTime", "2026-01-01T00:00:00.000Z");
}
END_TEST

START_TEST(test_trg_36_an_etag_that_a_server_quotes_is_without_quotes_in_the_event)
{
    add_trigger(&w, "s3", "keeper", "t", "{\"bucket\":\"b\",\"events\":[\"s3:ObjectCreated:*\"]}");
    ck_assert_uint_eq(
        happen(&w, "s3",
               "{\"Records\":[{\"eventName\":\"s3:ObjectCreated:Put\",\"s3\":{\"bucket\":{\"name\":\"b\"},"
               "\"object\":{\"key\":\"k\",\"eTag\":\"\\\"b1946ac9\\\"\"}}}]}"),
        1);
    check_at(kept.event, "Records/0/s3/object/eTag", "b1946ac9");
}
END_TEST

START_TEST(test_trg_35_records_are_read_before_any_of_them_occurs)
{
    static const char *const fine =
        "{\"eventName\":\"ObjectCreated:Put\",\"s3\":{\"bucket\":{\"name\":\"b\"},\"object\":{\"key\":\"k\"}}}";
    li_error err = LI_ERROR_INIT;
    char event[600];

    add_trigger(&w, "s3", "keeper", "t", "{\"bucket\":\"b\",\"events\":[\"s3:ObjectCreated:*\"]}");
    snprintf(event, sizeof event, "{\"Records\":[%s,%s]}", fine, fine);
    ask(&w, "s3", event, &got);
    ck_assert_int_eq(got.n, 1);
    ck_assert_uint_eq(got.n_matched, 2);
    ck_assert_int_eq(got.status, 202);
    ck_assert_int_eq(kept.runs, 2);
    snprintf(event, sizeof event, "{\"Records\":[%s,{\"EventSource\":\"aws:sns\"}]}", fine);
    ck_assert_int_eq(li_trigger_occur(w.engine, "s3", LI_Z, event, LI_Z, NULL, &err), LI_E_INVALID);
    ck_assert_int_eq(li_engine_run_until_idle(w.engine, NULL), LI_OK);
    ck_assert_int_eq(kept.runs, 2);
    /* What a server sends to see whether somebody is there. */
    ask(&w, "s3",
        "{\"Service\":\"S3\",\"Event\":\"s3:TestEvent\",\"Time\":\"2026-01-05T10:00:00Z\",\"Bucket\":\"Test-Bucket\"}",
        &got);
    ck_assert_int_eq(got.status, 200);
    ck_assert_uint_eq(got.n_matched, 0);
    ck_assert_int_eq(li_trigger_occur(w.engine, "s3", LI_Z, "{\"key\":\"k\"}", LI_Z, NULL, &err), LI_E_INVALID);
    check_contains(err.text, "bucket");
}
END_TEST

/* ---- SNS */

#define TOPIC "arn:aws:sns:us-east-1:000000000000:t"

START_TEST(test_trg_42_a_policy_for_what_is_not_there_needs_an_attribute)
{
    add_trigger(&w, "sns", "keeper", "t", "{\"topic\":\"" TOPIC "\",\"filterPolicy\":{\"rush\":[{\"exists\":false}]}}");
    ck_assert_uint_eq(happen(&w, "sns", "{\"topic\":\"" TOPIC "\",\"message\":\"m\"}"), 0);
    ck_assert_uint_eq(happen(&w, "sns",
                             "{\"topic\":\"" TOPIC "\",\"message\":\"m\",\"messageAttributes\":"
                             "{\"other\":{\"Type\":\"String\",\"Value\":\"x\"}}}"),
                      1);
    ck_assert_uint_eq(happen(&w, "sns",
                             "{\"topic\":\"" TOPIC "\",\"message\":\"m\",\"messageAttributes\":"
                             "{\"rush\":{\"Type\":\"String\",\"Value\":\"x\"}}}"),
                      0);
}
END_TEST

/* A policy that was stored before numbers had a range goes on working; a new one like it is refused. */
START_TEST(test_trg_42_numbers_of_a_new_policy_have_a_range)
{
    static const char row[] =
        "{\"kind\":\"sns\",\"function\":\"keeper\",\"enabled\":true,\"sequence\":1,\"created_ms\":1,\"options\":"
        "{\"topic\":\"" TOPIC "\",\"filterPolicy\":{\"n\":[{\"numeric\":[\">\",5000000000]}]}}}";
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    li_store_change change;
    li_error err = LI_ERROR_INIT;
    li_store store;
    world o;

    ck_assert_int_eq(li_store_memory_new(NULL, &store), LI_OK);
    memset(&change, 0, sizeof change);
    change.table = li_z("trigger");
    change.table.len = 7;
    change.key = change.table;
    change.value.ptr = row;
    change.value.len = sizeof row - 1;
    ck_assert_int_eq(store.ops->write(store.self, &change, 1, NULL), LI_OK);
    memset(&o, 0, sizeof o);
    ck_assert_int_eq(li_clock_virtual_new(NULL, NULL, &o.clock), LI_OK);
    options.clock = o.clock;
    options.store = store;
    ck_assert_int_eq(li_engine_new(&o.engine, &options, NULL), LI_OK);
    ck_assert_int_eq(li_services_add(o.engine, NULL), LI_OK);
    add_function(o.engine, "keeper", keep_event, &kept);
    ck_assert_uint_eq(happen(&o, "sns",
                             "{\"topic\":\"" TOPIC "\",\"message\":\"m\",\"messageAttributes\":"
                             "{\"n\":{\"Type\":\"Number\",\"Value\":\"5000000001\"}}}"),
                      1);
    ck_assert_int_eq(try_trigger(&o, "sns", "keeper", "new",
                                 "{\"topic\":\"" TOPIC "\",\"filterPolicy\":{\"n\":[5000000000]}}", &err),
                     LI_E_INVALID);
    ck_assert_str_eq(err.subject, "filterPolicy");
    check_contains(err.text, "10^9");
    check_contains(err.text, "(at byte 6, n)"); /* the place is not cut off */
    world_free(&o);
}
END_TEST

#define ROWS(table) (int)(sizeof(table) / sizeof *(table))

Suite *suite_recorded(void)
{
    Suite *s = suite_create("recorded");
    TCase *c = tcase_create("http");

    tcase_add_checked_fixture(c, set_up, tear_down);
    tcase_add_loop_test(c, test_trg_87_97_108_a_path_is_what_the_service_makes_of_it, 0, ROWS(path_rows));
    tcase_add_test(c, test_trg_106_an_authorizer_of_an_http_api_sees_the_stage_and_the_decoded_path);
    tcase_add_test(c, test_trg_102_slashes_before_a_path_lead_to_its_own_resource);
    tcase_add_test(c, test_trg_88_a_rest_event_names_its_deployment);
    tcase_add_test(c, test_trg_88_a_resource_has_one_id_for_all_its_methods);
    tcase_add_loop_test(c, test_trg_93_a_rest_answer_is_binary_for_whom_the_api_says, 0, ROWS(binary_rows));
    suite_add_tcase(s, c);
    c = tcase_create("events");
    tcase_add_checked_fixture(c, set_up, tear_down);
    tcase_add_loop_test(c, test_trg_57_lists_and_objects_inside_quotes_lose_theirs_or_end_them, 0, ROWS(input_rows));
    tcase_add_test(c, test_trg_57_58_an_input_that_is_no_json_is_a_dead_letter_and_everybody_can_see_why);
    tcase_add_test(c, test_trg_57_197_a_preview_shows_what_a_template_makes_of_the_sample);
    tcase_add_test(c, test_trg_57_the_event_without_its_detail_has_a_detail_type_by_another_name);
    suite_add_tcase(s, c);
    c = tcase_create("delivered");
    tcase_add_checked_fixture(c, set_up, tear_down);
    tcase_add_test(c, test_trg_54_an_event_as_it_was_delivered_occurs_again);
    tcase_add_test(c, test_trg_43_a_notification_as_functions_get_it_occurs_again);
    tcase_add_loop_test(c, test_trg_35_36_the_notification_of_a_server_becomes_s3s_own_event, 0, ROWS(record_rows));
    tcase_add_test(c, test_trg_36_an_etag_that_a_server_quotes_is_without_quotes_in_the_event);
    tcase_add_test(c, test_trg_35_records_are_read_before_any_of_them_occurs);
    suite_add_tcase(s, c);
    c = tcase_create("sns");
    tcase_add_checked_fixture(c, set_up, tear_down);
    tcase_add_test(c, test_trg_42_a_policy_for_what_is_not_there_needs_an_attribute);
    tcase_add_test(c, test_trg_42_numbers_of_a_new_policy_have_a_range);
    suite_add_tcase(s, c);
    return s;
}
