/* test_services.c - what functions send to queues by AWS's clients: by those of today in JSON, and by those until 2023
 * in forms. */
#include "support/api_help.h"

#define SIGNED "AWS4-HMAC-SHA256 Credential=made-up/20260101/us-east-1/sqs/aws4_request, SignedHeaders=host, Signature=0"
#define FORM(action, rest) "Action=" action "&Version=2012-11-05&QueueUrl=http://x/1/in" rest

static world w;
static li_local_queue *queue;

/* A host with one client, "a/=": what was asked of it last. */
static struct {
    int32_t what;
    char message[20];
} client;

static li_status ask_client(void *user, int32_t what, const char *id, li_slice message, li_api_connection *found)
{
    (void)user;
    if (strcmp(id, "a/=") != 0)
        return strcmp(id, "slow") == 0 ? LI_E_FULL : LI_E_NOT_FOUND;
    client.what = what;
    snprintf(client.message, sizeof client.message, "%.*s", (int)message.len, message.ptr ? message.ptr : "");
    found->connected_ms = 1000;
    strcpy(found->source_ip, "10.0.0.1");
    return LI_OK;
}

static void set_up(void)
{
    li_api_options options = LI_API_OPTIONS_INIT;

    options.connection = ask_client;

    world_new(&w);
    queue = add_queue(w.engine, "in");
    ck_assert_int_eq(li_api_new(w.engine, &options, &api), LI_OK);
}

static void tear_down(void)
{
    ck_assert_int_eq(li_api_free(api), LI_OK);
    world_free(&w);
}

/* action: of JSON; NULL: body is a form. */
static void ask_sqs(const char *action, const char *body, int status, const char *part)
{
    char target[80] = "";
    li_api_header headers[] = { { li_z("Authorization"), li_z(SIGNED) },
                                { li_z("Content-Type"),
                                  li_z(action ? "application/x-amz-json-1.0"
                                              : "application/x-www-form-urlencoded; charset=utf-8") },
                                { li_z("X-Amz-Target"), li_z(target) } };

    snprintf(target, sizeof target, "AmazonSQS.%s", action ? action : "");
    ask_with("POST", "/", headers, action ? 3 : 2, li_z(body));
    ck_assert_msg(got.status == status, "%s: %d %s", body, got.status, got.body);
    check_contains(got.body, part);
}

static void check_newest(size_t index, const char *body, const char *attribute)
{
    li_local_message m = { .size = sizeof m };

    ck_assert_int_eq(peek_at(queue, index, &m), LI_OK);
    ck_assert_str_eq(m.body, body);
    ck_assert_uint_eq(m.n_attributes, attribute != NULL);
    if (attribute)
        ck_assert_str_eq(m.attributes[0].value.ptr, attribute);
}

START_TEST(test_a_message_can_wait_before_anybody_gets_it)
{
    ask_sqs("SendMessage", "{\"QueueUrl\":\"http://x/1/in\",\"MessageBody\":\"later\",\"DelaySeconds\":10}", 200,
            "\"MessageId\":\"");
    ask_sqs("SendMessageBatch",
            "{\"QueueUrl\":\"http://x/1/in\",\"Entries\":[{\"Id\":\"a\",\"MessageBody\":\"1\",\"DelaySeconds\":5},"
            "{\"Id\":\"b\",\"MessageBody\":\"2\",\"DelaySeconds\":901}]}",
            200, "\"Failed\":[{\"Id\":\"b\",\"SenderFault\":true,\"Code\":\"InvalidParameterValue\"");
    ck_assert_uint_eq(li_local_queue_count(queue), 2);
    ck_assert_uint_eq(li_local_queue_visible(queue), 0);
    advance_s(&w, 5);
    ck_assert_uint_eq(li_local_queue_visible(queue), 1);
    advance_s(&w, 5);
    ck_assert_uint_eq(li_local_queue_visible(queue), 2);
    ask_sqs("SendMessage", "{\"QueueUrl\":\"http://x/1/in\",\"MessageBody\":\"a\",\"DelaySeconds\":-1}", 400,
            "DelaySeconds must be >= 0 and <= 900");
    ask_sqs("SendMessage", "{\"QueueUrl\":\"http://x/1/in\",\"MessageBody\":\"a\",\"DelaySeconds\":\"nan\"}", 400,
            "DelaySeconds must be >= 0 and <= 900");
}
END_TEST

START_TEST(test_a_queue_delays_what_has_no_delay_of_its_own)
{
    li_local_queue_options o = LI_LOCAL_QUEUE_OPTIONS_INIT;
    li_error err = LI_ERROR_INIT;

    o.name = li_z("slow");
    o.delay_ms = 900001;
    ck_assert_int_eq(li_local_queue_new(w.engine, &o, &queue, &err), LI_E_VALIDATION);
    o.delay_ms = 60000;
    ck_assert_msg(li_local_queue_new(w.engine, &o, &queue, &err) == LI_OK, "%s", err.text);
    ask_sqs("SendMessage", "{\"QueueUrl\":\"http://x/1/slow\",\"MessageBody\":\"its own\",\"DelaySeconds\":0}", 200,
            "");
    ask_sqs("SendMessage", "{\"QueueUrl\":\"http://x/1/slow\",\"MessageBody\":\"the queue's\"}", 200, "");
    ck_assert_int_eq(li_local_queue_send(queue, "the queue's", LI_Z, NULL, 0, NULL), LI_OK);
    ask_sqs(
        "GetQueueAttributes", "{\"QueueUrl\":\"http://x/1/slow\",\"AttributeNames\":[\"All\"]}", 200,
        "\"ApproximateNumberOfMessages\":\"1\",\"ApproximateNumberOfMessagesNotVisible\":\"0\",\"ApproximateNumberOfMessagesDelayed\":\"2\","
        "\"VisibilityTimeout\":\"30\",\"DelaySeconds\":\"60\"");
    o.delay_ms = 5000;
    ck_assert_int_eq(li_local_queue_new(w.engine, &o, NULL, &err), LI_E_CONFLICT);
    o.is_change = 1;
    ck_assert_msg(li_local_queue_new(w.engine, &o, NULL, &err) == LI_OK, "%s", err.text);
    ck_assert_uint_eq(li_local_queue_get_delay_ms(queue), 5000);
    advance_s(&w, 59);
    ck_assert_uint_eq(li_local_queue_visible(queue), 1);
    advance_s(&w, 1);
    ck_assert_uint_eq(li_local_queue_visible(queue), 3);
    ck_assert_uint_eq(li_local_queue_delayed(queue), 0);
}
END_TEST

START_TEST(test_a_queues_delay_of_less_than_a_second_holds_for_clients_too)
{
    li_local_queue_options o = LI_LOCAL_QUEUE_OPTIONS_INIT;

    o.name = li_z("soon");
    o.delay_ms = 500;
    ck_assert_int_eq(li_local_queue_new(w.engine, &o, &queue, NULL), LI_OK);
    ask_sqs("SendMessage", "{\"QueueUrl\":\"http://x/1/soon\",\"MessageBody\":\"a\"}", 200, "");
    ck_assert_uint_eq(li_local_queue_visible(queue), 0);
    ck_assert_uint_eq(li_local_queue_next_visible_ms(queue), li_engine_now_ms(w.engine) + 500);
}
END_TEST

START_TEST(test_clients_that_send_forms_are_answered_in_xml)
{
    ask_sqs(NULL, "Action=GetQueueUrl&QueueName=in", 200, "<GetQueueUrlResult><QueueUrl>http://");
    ask_sqs(NULL,
            FORM("SendMessage",
                 "&MessageBody=a+%3Cb%3E%26&MessageAttribute.1.Name=kind&MessageAttribute.1.Value.DataType=String"
                 "&MessageAttribute.1.Value.StringValue=x%2By"),
            200, "<SendMessageResponse xmlns=\"http://queue.amazonaws.com/doc/2012-11-05/\"><SendMessageResult>");
    check_newest(0, "a <b>&", "x+y");
    ask_sqs(
        NULL,
        FORM(
            "SendMessageBatch",
            "&SendMessageBatchRequestEntry.1.Id=a&SendMessageBatchRequestEntry.1.MessageBody=1"
            "&SendMessageBatchRequestEntry.2.Id=b&SendMessageBatchRequestEntry.2.MessageBody=2&SendMessageBatchRequestEntry.2.DelaySeconds=901"),
        200, "<SendMessageBatchResultEntry><Id>a</Id><MessageId>");
    check_contains(
        got.body, "<BatchResultErrorEntry><Id>b</Id><SenderFault>true</SenderFault><Code>InvalidParameterValue</Code>");
    check_newest(1, "1", NULL);
    ask_sqs(
        NULL, FORM("GetQueueAttributes", "&AttributeName.1=ApproximateNumberOfMessages"), 200,
        "<GetQueueAttributesResult><Attribute><Name>ApproximateNumberOfMessages</Name><Value>2</Value></Attribute></GetQueueAttributesResult>");
    ask_sqs(NULL, "Action=SendMessage&QueueUrl=http://x/1/none&MessageBody=a", 400,
            "<Code>AWS.SimpleQueueService.NonExistentQueue</Code>");
    ask_sqs(NULL, FORM("SendMessage", ""), 400, "<Code>MissingParameter</Code>");
}
END_TEST

START_TEST(test_forms_that_make_no_sense_are_refused)
{
    static const char *const forms[] = { "",
                                         "&",
                                         "&MessageBody.1=a&MessageBody=b&MessageBody.1.2=c",
                                         "&MessageAttribute=a",
                                         "&MessageAttribute.1=b&=c&.=d&..=e",
                                         "&MessageBody=%zz",
                                         "&SendMessageBatchRequestEntry=1",
                                         "&MessageAttribute.1.Value=a" };
    char form[300];

    snprintf(form, sizeof form, FORM("SendMessage", "%s"), forms[_i]);
    ask_sqs(NULL, form, 400, "<Code>");
    snprintf(form, sizeof form, FORM("SendMessageBatch", "%s"), forms[_i]);
    ask_sqs(NULL, form, 400,
            strstr(form, "%zz") ? "<Code>MalformedQueryString</Code>"
                                : "<Code>AWS.SimpleQueueService.EmptyBatchRequest</Code>");
}
END_TEST

static void ask_connection(const char *method, const char *target, li_slice body, int status, const char *part)
{
    li_api_header type = { li_z("Content-Type"), li_z("text/plain") };

    ask_with(method, target, &type, 1, body);
    ck_assert_msg(got.status == status, "%s %s: %d %s", method, target, got.status, got.body);
    check_contains(got.body, part);
}

START_TEST(test_trg_105_functions_ask_for_clients_of_a_websocket_api)
{
    static char large[131073];

    ask_connection("POST", "/@connections/a%2F%3D", li_z("hello"), 200, "");
    ck_assert_str_eq(client.message, "hello");
    ask_connection(
        "GET", "/_aws/execute-api/chat/live/stage/@connections/a%2F=?x=1", li_z(""), 200,
        "{\"connectedAt\":\"1970-01-01T00:00:01.000Z\",\"identity\":{\"sourceIp\":\"10.0.0.1\",\"userAgent\":\"\"},\"lastActiveAt\":");
    ask_connection("DELETE", "/@connections/a%2F%3D", li_z(""), 204, "");
    ck_assert_int_eq(client.what, LI_API_CONNECTION_END);
    ask_connection("POST", "/@connections/gone", li_z("x"), 410, "GoneException");
    ask_connection("POST", "/@connections/slow", li_z("x"), 429, "LimitExceededException");
    ask_connection("POST", "/@connections/a%2F%3D", (li_slice){ large, sizeof large - 1 }, 200, "");
    ask_connection("POST", "/@connections/a%2F%3D", (li_slice){ large, sizeof large }, 413, "PayloadTooLargeException");
    ask_connection("PUT", "/@connections/a%2F%3D", li_z("x"), 405, "POST, GET or DELETE");
    ask_connection("POST", "/@connections/", li_z("x"), 400, "ID is missing after /@connections/");
    ask_connection("POST", "/@connections/%zz", li_z("x"), 400, "ID is missing after /@connections/");
}
END_TEST

Suite *suite_services(void)
{
    Suite *suite = suite_create("services");
    TCase *sqs = tcase_create("sqs");

    tcase_add_checked_fixture(sqs, set_up, tear_down);
    tcase_add_test(sqs, test_a_message_can_wait_before_anybody_gets_it);
    tcase_add_test(sqs, test_a_queue_delays_what_has_no_delay_of_its_own);
    tcase_add_test(sqs, test_a_queues_delay_of_less_than_a_second_holds_for_clients_too);
    tcase_add_test(sqs, test_clients_that_send_forms_are_answered_in_xml);
    tcase_add_loop_test(sqs, test_forms_that_make_no_sense_are_refused, 0, 8);
    tcase_add_test(sqs, test_trg_105_functions_ask_for_clients_of_a_websocket_api);
    suite_add_tcase(suite, sqs);
    return suite;
}
