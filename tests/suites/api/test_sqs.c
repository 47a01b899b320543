/* test_sqs.c - the SQS API on local queues: what a queue keeps, also across a restart, what it refuses, long polling,
 * and redrive. */
#include "support/messaging_help.h"

#define TRACE "Root=1-5759e988-bd862e3fe1be46a994272793"
#define REDRIVE(queue, count) "'RedrivePolicy':'{`deadLetterTargetArn`:`" SQS(queue) "`,`maxReceiveCount`:" count "}'"

static void set_up(void)
{
    messaging_set_up();
    TO_SQS("CreateQueue", "{'QueueName':'q'}", 200, "{'QueueUrl':'http://localhost/000000000000/q'}");
    TO_SQS("CreateQueue", "{'QueueName':'f.fifo','Attributes':{'FifoQueue':'true'}}", 200, "");
}

/* Call an operation with the receipt handle that the last response has first. */
static int with_receipt(const char *operation, const char *format)
{
    const char *handle = strstr(got.body, "\"ReceiptHandle\":\"");
    char request[400], text[LI_ID_TEXT_SIZE];
    size_t at = strcspn(format, "@");

    ck_assert_ptr_nonnull(handle);
    snprintf(text, sizeof text, "%.36s", handle + 17);
    snprintf(request, sizeof request, "%.*s%s%s", (int)at, format, text, format + at + 1);
    return call_with("sqs", "/", operation, request, "Host", "localhost");
}

static const struct {
    const char *operation, *request, *error;
} refused[] = {
    { "SendMessage", "{'QueueUrl':'q','MessageBody':'before\\u0000after'}",
      "#InvalidMessageContents','message':'Invalid binary character" },
    { "SendMessage", "{'QueueUrl':'q','MessageBody':'\\u0001'}", "InvalidMessageContents" },
    { "SendMessage", "{'QueueUrl':'q','MessageBody':'\\uffff'}", "InvalidMessageContents" },
    { NULL, "Action=SendMessage&QueueUrl=q&MessageBody=before%00after", "<Code>InvalidMessageContents<" },
    { "SendMessage", "{'QueueUrl':'f.fifo','MessageBody':'m','MessageGroupId':'g'}",
      "should either have ContentBasedDeduplication" },
    { "SendMessage", "{'QueueUrl':'f.fifo','MessageBody':'m','MessageDeduplicationId':'d'}",
      "must contain the parameter MessageGroupId" },
    { "SendMessage", "{'QueueUrl':'f.fifo','MessageBody':'m','MessageGroupId':'a b','MessageDeduplicationId':'d'}",
      "parameter MessageGroupId is invalid" },
    { "SendMessage",
      "{'QueueUrl':'f.fifo','MessageBody':'m','MessageGroupId':'g','MessageDeduplicationId':'d','DelaySeconds':2}",
      "not valid for this queue type" },
    { "SendMessage", "{'QueueUrl':'q','MessageBody':'m','MessageDeduplicationId':'d'}",
      "not valid for this queue type" },
    { "SendMessage",
      "{'QueueUrl':'q','MessageBody':'m','MessageAttributes':{'a':{'DataType':'String','StringValue':''}}}",
      "non-empty value" },
    { "SendMessage",
      "{'QueueUrl':'q','MessageBody':'m','MessageAttributes':{'a':{'DataType':'Text','StringValue':'x'}}}",
      "invalid message attribute type" },
    { "SendMessage",
      "{'QueueUrl':'q','MessageBody':'m','MessageAttributes':{'a':{'DataType':'Number','StringValue':'x'}}}",
      "is a number" },
    { "SendMessage",
      "{'QueueUrl':'q','MessageBody':'m','MessageAttributes':{'a':{'DataType':'Binary','BinaryValue':'!'}}}",
      "base64" },
    { "SendMessage",
      "{'QueueUrl':'q','MessageBody':'m','MessageAttributes':{'AWS.a':{'DataType':'String','StringValue':'x'}}}",
      "reserved prefix" },
    { "SendMessage",
      "{'QueueUrl':'q','MessageBody':'m','MessageAttributes':{'a..b':{'DataType':'String','StringValue':'x'}}}",
      "two in a row" },
    { "SendMessage",
      "{'QueueUrl':'q','MessageBody':'m','MessageSystemAttributes':{'Other':{'DataType':'String','StringValue':'x'}}}",
      "is invalid" },
    { "SendMessageBatch", "{'QueueUrl':'q','Entries':[{'Id':'a','MessageBody':'m'},{'Id':'a','MessageBody':'m'}]}",
      "BatchEntryIdsNotDistinct" },
    { "SendMessageBatch", "{'QueueUrl':'q','Entries':[{'Id':'a.b','MessageBody':'m'}]}", "InvalidBatchEntryId" },
    { "ReceiveMessage", "{'QueueUrl':'q','MaxNumberOfMessages':11}", "Must be between 1 and 10" },
    { "ReceiveMessage", "{'QueueUrl':'q','WaitTimeSeconds':21}", "Must be >= 0 and <= 20" },
    { "DeleteMessage", "{'QueueUrl':'q','ReceiptHandle':'garbage'}", "ReceiptHandleIsInvalid" },
    { "CreateQueue", "{'QueueName':'a.fifo'}", "InvalidParameterValue" },
    { "CreateQueue", "{'QueueName':'a','Attributes':{'FifoQueue':'true'}}", "must end with .fifo" },
    { "CreateQueue", "{'QueueName':'a','Attributes':{'ContentBasedDeduplication':'true'}}", "InvalidAttributeName" },
    { "CreateQueue", "{'QueueName':'a','Attributes':{'MessageRetentionPeriod':'59'}}", "InvalidAttributeValue" },
    { "CreateQueue", "{'QueueName':'a','Attributes':{" REDRIVE("none", "1") "}}", "Dead letter target does not exist" },
    { "CreateQueue", "{'QueueName':'a','Attributes':{" REDRIVE("f.fifo", "1") "}}", "same type" },
    { "CreateQueue", "{'QueueName':'q','Attributes':{'DelaySeconds':'1'}}", "QueueNameExists" },
    { "SetQueueAttributes", "{'QueueUrl':'q','Attributes':{" REDRIVE("q", "1") "}}", "cycle" },
    { "GetQueueAttributes", "{'QueueUrl':'q','AttributeNames':['Colour']}", "InvalidAttributeName" },
    { "StartMessageMoveTask", "{'SourceArn':'" SQS("q") "'}", "must be configured as a Dead Letter Queue" },
};

START_TEST(test_a_queue_refuses_what_sqs_refuses)
{
    size_t i;

    for (i = 0; i < sizeof refused / sizeof refused[0]; i++) {
        call_with("sqs", "/", refused[i].operation, refused[i].request, "Host", "localhost");
        ck_assert_msg(got.status / 100 == 4, "%s: %d", refused[i].request, got.status);
        HAS(got.body, refused[i].error);
    }
    ck_assert_uint_eq(li_local_queue_count(queue_named("q")) + li_local_queue_count(queue_named("f.fifo")), 0);
    TO_SQS("SendMessage", "{'QueueUrl':'q','MessageBody':'\\\\u0000'}", 200, "");
    ck_assert_str_eq(bodies("q"), "\\u0000 ");
}
END_TEST

START_TEST(test_attributes_count_toward_the_size_of_a_message)
{
    char request[1300];

    TO_SQS("SetQueueAttributes", "{'QueueUrl':'q','Attributes':{'MaximumMessageSize':'1024'}}", 200, "{}");
    snprintf(
        request, sizeof request,
        "{'QueueUrl':'q','MessageBody':'%01016d','MessageAttributes':{'a':{'DataType':'String','StringValue':'x'}}}",
        0);
    TO_SQS("SendMessage", request, 200, "");
    memcpy(strstr(request, "'x'"), "'xy'}}}", sizeof "'xy'}}}");
    TO_SQS("SendMessage", request, 400, "must be shorter than 1024 bytes");
}
END_TEST

START_TEST(test_deduplication_can_be_limited_to_the_message_group)
{
    TO_SQS(
        "SetQueueAttributes",
        "{'QueueUrl':'f.fifo','Attributes':{'ContentBasedDeduplication':'true','DeduplicationScope':'messageGroup'}}",
        200, "");
    TO_SQS("SendMessage", "{'QueueUrl':'f.fifo','MessageBody':'same','MessageGroupId':'g1'}", 200, "");
    restart();
    TO_SQS("SendMessage", "{'QueueUrl':'f.fifo','MessageBody':'same','MessageGroupId':'g2'}", 200, "");
    TO_SQS("SendMessage", "{'QueueUrl':'f.fifo','MessageBody':'same','MessageGroupId':'g1'}", 200, "");
    ck_assert_str_eq(bodies("f.fifo"), "same same ");
}
END_TEST

START_TEST(test_a_dead_letter_keeps_its_receive_count_and_names_its_source)
{
    TO_SQS("CreateQueue", "{'QueueName':'dead','Attributes':{" REDRIVE("q", "1") "}}", 200, "");
    TO_SQS("CreateQueue", "{'QueueName':'work','Attributes':{'VisibilityTimeout':'0'," REDRIVE("dead", "2") "}}", 200,
           "");
    TO_SQS("SendMessage",
           "{'QueueUrl':'work','MessageBody':'m','MessageGroupId':'tenant',"
           "'MessageSystemAttributes':{'AWSTraceHeader':{'DataType':'String','StringValue':'" TRACE "'}}}",
           200, "MD5OfMessageSystemAttributes");
    HAS(receive("work"), "'ApproximateReceiveCount':'1'");
    HAS(receive("work"), "'ApproximateReceiveCount':'2'");
    ck_assert_str_eq(receive("work"), "{}");
    restart();
    HAS(receive("dead"), "'ApproximateReceiveCount':'3'"); /* its earlier receives do not send it on to q */
    HAS(got.body,
        "'AWSTraceHeader':'" TRACE "','MessageGroupId':'tenant','DeadLetterQueueSourceArn':'" SQS("work") "'");
    advance_s(&w, 30);
    ck_assert_str_eq(receive("dead"), "{}");
    HAS(receive("q"), "'MessageGroupId':'tenant','DeadLetterQueueSourceArn':'" SQS("dead") "'");
}
END_TEST

START_TEST(test_the_trace_header_of_a_request_goes_with_its_message)
{
    ck_assert_int_eq(
        call_with("sqs", "/", "SendMessage", "{'QueueUrl':'q','MessageBody':'m'}", "X-Amzn-Trace-Id", TRACE), 200);
    HAS(receive("q"), "'AWSTraceHeader':'" TRACE "'");
}
END_TEST

START_TEST(test_messages_expire_after_the_retention_period)
{
    TO_SQS("SendMessage", "{'QueueUrl':'q','MessageBody':'old'}", 200, "");
    TO_SQS("SetQueueAttributes", "{'QueueUrl':'q','Attributes':{'MessageRetentionPeriod':'60'}}", 200, "");
    advance_s(&w, 59);
    TO_SQS("SendMessage", "{'QueueUrl':'q','MessageBody':'new'}", 200, "");
    ck_assert_str_eq(bodies("q"), "old new ");
    restart();
    advance_s(&w, 1);
    ck_assert_str_eq(bodies("q"), "new ");
    advance_s(&w, 59);
    ck_assert_str_eq(receive("q"), "{}");
    TO_SQS("SetQueueAttributes", "{'QueueUrl':'q','Attributes':{'MessageRetentionPeriod':'600'}}", 200, "");
    restart();
    ASK("GET", "/_lambdainvoke/queues/q/messages", "", 200, "{\"Messages\":[]}");
}
END_TEST

START_TEST(test_a_long_poll_ends_with_a_message_or_with_its_time)
{
    TO_SQS("ReceiveMessage", "{'QueueUrl':'q','WaitTimeSeconds':20}", 0, "");
    advance_s(&w, 19);
    ck_assert_int_eq(got.status, 0);
    advance_s(&w, 1);
    ck_assert_str_eq(got.body, "{}");

    TO_SQS("SetQueueAttributes", "{'QueueUrl':'q','Attributes':{'ReceiveMessageWaitTimeSeconds':'10'}}", 200, "");
    TO_SQS("ReceiveMessage", "{'QueueUrl':'q','VisibilityTimeout':5}", 0, "");
    advance_s(&w, 1);
    ck_assert_int_eq(li_local_queue_send(queue_named("q"), "m", 1, NULL, 0, NULL), LI_OK);
    advance_s(&w, 0);
    HAS(got.body, "'Body':'m'");

    TO_SQS("ReceiveMessage", "{'QueueUrl':'q'}", 0, "");
    advance_s(&w, 4);
    ck_assert_int_eq(got.status, 0);
    advance_s(&w, 1);
    HAS(got.body, "'Body':'m'");

    TO_SQS("ReceiveMessage", "{'QueueUrl':'q'}", 0, "");
    restart(); /* li_api_free ends it */
    ck_assert_str_eq(got.body, "{}");
}
END_TEST

static void count_messages(void *user, const li_local_message *messages, size_t n)
{
    (void)messages;
    *(int *)user = (int)n;
}

START_TEST(test_waiting_polls_are_served_in_their_order)
{
    int results[3] = { -1, -1, -1 }, i;

    for (i = 0; i < 3; i++)
        ck_assert_int_eq(
            li_local_queue_poll(w.engine, queue_named("q"), UINT64_MAX, 1, 10000, count_messages, NULL, &results[i]),
            LI_OK);
    TO_SQS("SendMessageBatch",
           "{'QueueUrl':'q','Entries':[{'Id':'a','MessageBody':'1'},{'Id':'b','MessageBody':'2','DelaySeconds':2}]}",
           200, "");
    advance_s(&w, 1);
    ck_assert(results[0] == 1 && results[1] == -1);
    advance_s(&w, 1);
    ck_assert(results[1] == 1 && results[2] == -1);
    restart();
    ck_assert_int_eq(results[2], 0);
}
END_TEST

START_TEST(test_a_received_message_can_be_shown_again_and_deleted)
{
    TO_SQS("SendMessage", "{'QueueUrl':'q','MessageBody':'m'}", 200, "");
    receive("q");
    ck_assert_int_eq(with_receipt("ChangeMessageVisibilityBatch",
                                  "{'QueueUrl':'q','Entries':[{'Id':'a','ReceiptHandle':'@','VisibilityTimeout':5},"
                                  "{'Id':'b','ReceiptHandle':'x','VisibilityTimeout':5}]}"),
                     200);
    HAS(got.body, "{'Successful':[{'Id':'a'}],'Failed':[{'Id':'b','SenderFault':true,'Code':'ReceiptHandleIsInvalid'");
    advance_s(&w, 5);
    receive("q");
    ck_assert_int_eq(
        with_receipt(
            NULL,
            "Action=DeleteMessageBatch&QueueUrl=q&DeleteMessageBatchRequestEntry.1.Id=a&DeleteMessageBatchRequestEntry.1.ReceiptHandle=@"),
        200);
    HAS(got.body, "<DeleteMessageBatchResultEntry><Id>a</Id></DeleteMessageBatchResultEntry>");
    restart();
    ck_assert_str_eq(bodies("q"), "");
}
END_TEST

START_TEST(test_a_deleted_queue_is_gone_until_it_is_created_again)
{
    li_local_queue *handle = queue_named("q");

    TO_SQS("SendMessage", "{'QueueUrl':'q','MessageBody':'m'}", 200, "");
    TO_SQS("DeleteQueue", "{'QueueUrl':'q'}", 200, "");
    TO_SQS("SendMessage", "{'QueueUrl':'q','MessageBody':'m'}", 400, "QueueDoesNotExist");
    ck_assert_int_eq(li_local_queue_send(handle, "m", 1, NULL, 0, NULL), LI_E_NOT_FOUND);
    TO_SQS("CreateQueue", "{'QueueName':'q','tags':{'team':'a'}}", 200, "");
    ck_assert_ptr_eq(queue_named("q"), handle);
    ck_assert_str_eq(bodies("q"), "");
    TO_SQS("ListQueues", "{'MaxResults':1}", 200, "/f.fifo'],'NextToken':'f.fifo'}");
    TO_SQS("DeleteQueue", "{'QueueUrl':'f.fifo'}", 200, "");
    restart();
    TO_SQS("ListQueues", "{}", 200, "{'QueueUrls':['http://localhost/000000000000/q']}");
    TO_SQS("ListQueueTags", "{'QueueUrl':'q'}", 200, "{'Tags':{'team':'a'}}");
}
END_TEST

START_TEST(test_deleted_queues_do_not_count_toward_the_limit)
{
    ck_assert_int_eq(li_config_set(w.engine, "limits.local_queues", 2, NULL), LI_OK);
    TO_SQS("DeleteQueue", "{'QueueUrl':'q'}", 200, "");
    TO_SQS("CreateQueue", "{'QueueName':'a'}", 200, "");
    ck_assert_int_eq(li_local_queue_remove(w.engine, queue_named("a")), LI_OK);
    TO_SQS("CreateQueue", "{'QueueName':'q'}", 200, "");
    ck_assert_int_ge(call_with("sqs", "/", "CreateQueue", "{'QueueName':'a'}", "Host", "localhost"), 400);
    ck_assert_int_ge(call_with("sqs", "/", "CreateQueue", "{'QueueName':'b'}", "Host", "localhost"), 400);
    TO_SQS("SetQueueAttributes", "{'QueueUrl':'q','Attributes':{'DelaySeconds':'1'}}", 200, "");
}
END_TEST

START_TEST(test_a_function_does_not_wait_for_a_virtual_clock)
{
    ck_assert_int_eq(call_with("sqs", "/", "ReceiveMessage", "{'QueueUrl':'q','WaitTimeSeconds':20}", "X-Amzn-Trace-Id",
                               TRACE ";Lineage=1:a87bd80c:0"),
                     200);
    ck_assert_int_eq(
        call_with("sqs", "/", "ReceiveMessage", "{'QueueUrl':'q','WaitTimeSeconds':20}", "X-Amzn-Trace-Id", TRACE), 0);
}
END_TEST

START_TEST(test_a_move_task_sends_dead_letters_back_to_their_sources)
{
    TO_SQS("CreateQueue", "{'QueueName':'a','Attributes':{'VisibilityTimeout':'0'," REDRIVE("q", "1") "}}", 200, "");
    TO_SQS("CreateQueue", "{'QueueName':'b','Attributes':{'VisibilityTimeout':'0'," REDRIVE("q", "1") "}}", 200, "");
    TO_SQS("SendMessageBatch",
           "{'QueueUrl':'a','Entries':[{'Id':'1','MessageBody':'a1'},{'Id':'2','MessageBody':'a2'}]}", 200, "");
    TO_SQS("SendMessage", "{'QueueUrl':'b','MessageBody':'b1'}", 200, "");
    receive("a"), receive("b"), receive("b"), receive("a");
    ck_assert_str_eq(bodies("q"), "b1 a1 a2 ");
    stored_now.writes_left = 0;
    TO_SQS("StartMessageMoveTask", "{'SourceArn':'" SQS("q") "'}", 500, "");
    ck_assert_str_eq(bodies("a"), "");
    stored_now.writes_left = -1;
    TO_SQS("StartMessageMoveTask", "{'SourceArn':'" SQS("q") "'}", 200, "TaskHandle");
    restart();
    TO_SQS("ListMessageMoveTasks", "{'SourceArn':'" SQS("q") "'}", 200,
           "'Status':'COMPLETED','SourceArn':'" SQS("q") "','ApproximateNumberOfMessagesMoved':3");
    ck_assert_str_eq(bodies("q"), "");
    ck_assert_str_eq(bodies("a"), "a1 a2 ");
    HAS(receive("b"), "'ApproximateReceiveCount':'1'");
    LACKS(got.body, "DeadLetterQueueSourceArn");
}
END_TEST

START_TEST(test_the_query_protocol_takes_the_queue_from_the_path_and_can_respond_in_json)
{
    ck_assert_int_eq(call_with("sqs", "/000000000000/q?Action=SendMessage&MessageBody=a%0D%3C", NULL, "", "Accept",
                               "application/json"),
                     200);
    HAS(got.body, "{'SendMessageResponse':{'SendMessageResult':{'MessageId':'");
    ck_assert_int_eq(call_with("sqs", "/000000000000/none", NULL, "MessageBody=Action=&Action=SendMessage", "Accept",
                               "application/json"),
                     400);
    HAS(got.body, "{'Error':{'Code':'AWS.SimpleQueueService.NonExistentQueue'");
    TO_SQS(
        NULL, "Action=ReceiveMessage&QueueUrl=q&AttributeName.1=ApproximateReceiveCount", 200,
        "<Body>a&#xD;&lt;</Body><Attribute><Name>ApproximateReceiveCount</Name><Value>1</Value></Attribute></Message>");
    TO_SQS(NULL, "Action=CreateQueue&QueueName=n&Attribute.1.Name=DelaySeconds&Attribute.1.Value=3", 200, "<QueueUrl>");
    TO_SQS(
        NULL,
        "Action=SendMessageBatch&QueueUrl=n&SendMessageBatchRequestEntry.10.Id=b&SendMessageBatchRequestEntry.10.MessageBody=second"
        "&SendMessageBatchRequestEntry.2.Id=a&SendMessageBatchRequestEntry.2.MessageBody=first",
        200, "");
    ck_assert_str_eq(bodies("n"), "first second ");
    ck_assert_uint_eq(li_local_queue_delayed(queue_named("n")), 2);
}
END_TEST

Suite *suite_sqs(void)
{
    const TTest *const tests[] = {
        test_a_queue_refuses_what_sqs_refuses,
        test_attributes_count_toward_the_size_of_a_message,
        test_deduplication_can_be_limited_to_the_message_group,
        test_a_dead_letter_keeps_its_receive_count_and_names_its_source,
        test_the_trace_header_of_a_request_goes_with_its_message,
        test_messages_expire_after_the_retention_period,
        test_a_long_poll_ends_with_a_message_or_with_its_time,
        test_waiting_polls_are_served_in_their_order,
        test_a_received_message_can_be_shown_again_and_deleted,
        test_a_deleted_queue_is_gone_until_it_is_created_again,
        test_deleted_queues_do_not_count_toward_the_limit,
        test_a_function_does_not_wait_for_a_virtual_clock,
        test_a_move_task_sends_dead_letters_back_to_their_sources,
        test_the_query_protocol_takes_the_queue_from_the_path_and_can_respond_in_json,
    };

    return suite_of("sqs", set_up, messaging_tear_down, tests, sizeof tests / sizeof tests[0]);
}
