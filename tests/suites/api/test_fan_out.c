/* test_fan_out.c - topics, rules, schedules and buckets deliver directly to local queues, topics, event buses and
 * streams; the SNS API. */
#include "support/messaging_help.h"

#define PUBLISH(topic, rest) "Action=Publish&TopicArn=" SNS(topic) rest
#define SUBSCRIBE(topic, queue, rest) "Action=Subscribe&Protocol=sqs&TopicArn=" SNS(topic) "&Endpoint=" SQS(queue) rest
#define ATTRIBUTE(n, key, value) "&Attributes.entry." n ".key=" key "&Attributes.entry." n ".value=" value
#define RAW ATTRIBUTE("1", "RawMessageDelivery", "true")
#define ORDER(body, group, id) PUBLISH("orders.fifo", "&Message=" body "&MessageGroupId=" group "&MessageDeduplicationId=" id)
#define EVENT "{'Entries':[{'Source':'shop','DetailType':'t','Detail':'{`id`:`k7`}'}]}"
#define RULE(rest) "{'ruleName':'r','pattern':{'source':['shop']}," rest "}"

static void set_up(void)
{
    messaging_set_up();
    add_queue(w.engine, "raw");
    add_queue(w.engine, "wrapped");
    TO_SQS("CreateQueue", "{'QueueName':'ordered.fifo','Attributes':{'FifoQueue':'true'}}", 200, "");
    TO_SNS("Action=CreateTopic&Name=news", 200, "<TopicArn>" SNS("news") "</TopicArn>");
    TO_SNS("Action=CreateTopic&Name=orders.fifo" ATTRIBUTE("1", "FifoTopic", "true"), 200, "");
    TO_SNS(SUBSCRIBE("news", "raw", RAW), 200, "<SubscriptionArn>" SNS("news") ":");
    TO_SNS(SUBSCRIBE("news", "wrapped", ""), 200, "");
    TO_SNS(SUBSCRIBE("orders.fifo", "ordered.fifo", RAW), 200, "");
}

static li_status try_trigger(const char *kind, const char *function, const char *options)
{
    li_trigger_spec spec = LI_TRIGGER_SPEC_INIT;

    spec.kind = li_z(kind);
    spec.function = li_z(function);
    spec.options = li_z(quoted(options));
    return li_trigger_add(w.engine, &spec, NULL, NULL);
}

#define TRIGGER(kind, function, options) ck_assert_int_eq(try_trigger(kind, function, options), LI_OK)

START_TEST(test_a_fifo_topic_passes_on_groups_and_drops_duplicates)
{
    char first[400];

    TO_SNS(SUBSCRIBE("orders.fifo", "wrapped", ""), 200, "");
    TO_SNS(ORDER("same", "g1", "d1"), 200, "<SequenceNumber>");
    snprintf(first, sizeof first, "%.399s", got.body);
    TO_SNS(ORDER("same", "g2", "d2"), 200, "");
    TO_SNS(ORDER("again", "g1", "d1"), 200, "");
    check_contains(got.body, first);
    ck_assert_uint_eq(li_local_queue_count(queue_named("wrapped")), 2);
    HAS(bodies("wrapped"), "'SequenceNumber':'");
    LACKS(bodies("wrapped"), "Signature");
    restart();
    TO_SNS(ORDER("again", "g1", "d1"), 200, "");
    ck_assert_str_eq(bodies("ordered.fifo"), "same same ");
    HAS(receive("ordered.fifo"), "'MessageGroupId':'g1','MessageDeduplicationId':'d1'");
    HAS(got.body, "'MessageGroupId':'g2','MessageDeduplicationId':'d2'");
}
END_TEST

START_TEST(test_binary_attributes_are_encoded_once)
{
    TO_SNS(PUBLISH("news",
                   "&Message=m&MessageAttributes.entry.1.Name=blob&MessageAttributes.entry.1.Value.DataType=Binary"
                   "&MessageAttributes.entry.1.Value.BinaryValue=AgME"),
           200, "<MessageId>");
    HAS(receive("raw"), "'MessageAttributes':{'blob':{'BinaryValue':'AgME','DataType':'Binary'}}");
    HAS(bodies("wrapped"), "'MessageAttributes':{'blob':{'Type':'Binary','Value':'AgME'}}");
}
END_TEST

START_TEST(test_each_protocol_gets_its_part_of_a_message_structure)
{
    TRIGGER("sns", "keeper", "{'topic':'" SNS("news") "'}");
    TO_SNS(PUBLISH("news", "&MessageStructure=json&Message={'default':'any','sqs':'queue','lambda':'function'}"), 200,
           "");
    TO_SNS(PUBLISH("news", "&MessageStructure=json&Message={'default':'any','lambda':'function'}"), 200, "");
    advance_s(&w, 1);
    ck_assert_str_eq(bodies("raw"), "queue any ");
    HAS(bodies("wrapped"), "'Message':'queue'");
    LACKS(bodies("wrapped"), "Subject");
    LACKS(bodies("wrapped"), "MessageAttributes");
    HAS(kept, "'Subject':null,'Message':'function'");
}
END_TEST

START_TEST(test_a_batch_reaches_every_queue_and_lists_its_invalid_entries)
{
#define ENTRY(n, message) "&PublishBatchRequestEntries.member." n ".Id=" n "&PublishBatchRequestEntries.member." n ".Message=" message
    TO_SNS("Action=PublishBatch&TopicArn=" SNS("news") ENTRY("1", "a") ENTRY("2", "") ENTRY("3", "b"), 200,
           "<Successful><member><Id>1</Id><MessageId>");
    HAS(got.body, "<Failed><member><Id>2</Id><SenderFault>true</SenderFault><Code>InvalidParameter</Code>");
    ck_assert_str_eq(bodies("raw"), "a b ");
    ck_assert_uint_eq(li_local_queue_count(queue_named("wrapped")), 2);
}
END_TEST

START_TEST(test_a_topic_exists_if_it_was_created_or_has_a_subscription)
{
    TO_SNS(PUBLISH("newsx", "&Message=m"), 404, "<Code>NotFound</Code>");
    TRIGGER("sns", "keeper", "{'topic':'" SNS("newsx") "'}");
    TO_SNS(PUBLISH("newsx", "&Message=m"), 200, "");
    advance_s(&w, 1);
    TO_SNS("Action=CreateTopic&Name=empty", 200, "");
    TO_SNS("Action=DeleteTopic&TopicArn=" SNS("news"), 200, "");
    restart();
    TO_SNS(PUBLISH("empty", "&Message=m"), 200, "");
    TO_SNS(PUBLISH("news", "&Message=m"), 404, "");
    TO_SNS("Action=ListTopics", 200,
           SNS("empty") "</TopicArn></member><member><TopicArn>" SNS(
               "newsx") "</TopicArn></member><member><TopicArn>" SNS("orders.fifo"));
    TO_SNS("Action=ListSubscriptions", 200,
           "<Endpoint>arn:aws:lambda:us-east-1:000000000000:function:keeper</Endpoint>");
    LACKS(got.body, SQS("raw"));
}
END_TEST

START_TEST(test_a_topic_refuses_what_sns_refuses)
{
    TO_SNS(PUBLISH("orders.fifo", "&Message=m&MessageDeduplicationId=d"), 400, "MessageGroupId parameter is required");
    TO_SNS(PUBLISH("orders.fifo", "&Message=m&MessageGroupId=g"), 400, "should either have ContentBasedDeduplication");
    TO_SNS(PUBLISH("news", "&Message=m&MessageDeduplicationId=d"), 400, "not valid for this topic type");
    TO_SNS(PUBLISH("news", "&Message=m&MessageStructure=json"), 400, "failed to parse");
    TO_SNS(PUBLISH("news", "&Message=a%00b"), 400, "NUL");
    TO_SNS(PUBLISH("news", "&Message=m&Subject="), 400, "Subject");
    TO_SNS(SUBSCRIBE("news", "ordered.fifo", ""), 400, "FIFO queue can only subscribe to a FIFO topic");
    TO_SNS(SUBSCRIBE("news", "wrapped", RAW), 400, "already exists with different attributes");
    TO_SNS("Action=Subscribe&Protocol=email&Endpoint=a@example.com&TopicArn=" SNS("news"), 400,
           "supports sqs and lambda");
    TO_SNS("Action=CreateTopic&Name=a.fifo", 400, "FifoTopic");
    ck_assert_str_eq(bodies("raw"), "");
}
END_TEST

START_TEST(test_a_filter_policy_and_a_redrive_policy_apply_to_a_queue)
{
    add_queue(w.engine, "dead");
    TO_SNS(SUBSCRIBE("news", "missing",
                     RAW ATTRIBUTE("2", "FilterPolicy", "{'kind':['a']}")
                         ATTRIBUTE("3", "FilterPolicyScope", "MessageBody")
                             ATTRIBUTE("4", "RedrivePolicy", "{'deadLetterTargetArn':'" SQS("dead") "'}")),
           200, "");
    TO_SNS(PUBLISH("news", "&Message={'kind':'b'}"), 200, "");
    TO_SNS(PUBLISH("news", "&Message={'kind':'a'}"), 200, "");
    ck_assert_str_eq(bodies("dead"), "{\"kind\":\"a\"} ");
}
END_TEST

START_TEST(test_fan_out_to_ten_queues_is_one_commit_and_is_acknowledged_after_it)
{
    char name[20], options[200];
    int i;

    for (i = 0; i < 8; i++) {
        snprintf(name, sizeof name, "q%d", i);
        add_queue(w.engine, name);
        snprintf(options, sizeof options, "{'topic':'" SNS("news") "','targetArn':'" SQS("%s") "'}", name);
        TRIGGER("sns", NULL, options);
    }
    disk.is_held = 1;
    TO_SNS(PUBLISH("news", "&Message=m"), 0, "");
    ck_assert_int_eq(disk.n_submits, 1);
    ck_assert_uint_eq(disk.pending[0].n, 10);
    ck_assert_uint_eq(li_local_queue_visible(queue_named("q7")), 0);
    commit();
    ck_assert_int_eq(got.status, 200);

    TO_SNS(PUBLISH("news", "&Message=lost"), 0, "");
    stored_now.writes_left = 0;
    commit();
    ck_assert_int_eq(got.status, 500);
    stored_now.writes_left = -1;
    restart();
    ck_assert_str_eq(bodies("raw"), "m ");
    ck_assert_uint_eq(li_local_queue_visible(queue_named("q7")), 1);
}
END_TEST

START_TEST(test_a_duplicate_of_a_message_that_is_being_written_waits_without_blocking)
{
    li_local_send send = LI_LOCAL_SEND_INIT;

    TRIGGER("sns", NULL, "{'topic':'" SNS("orders.fifo") "','targetArn':'" SQS("ordered.fifo") "'}");
    disk.is_held = 1;
    TO_SNS(ORDER("first", "g", "d"), 0, "");
    send.body = li_z("again");
    send.group = li_z("g");
    send.deduplication_id = li_z("d");
    ck_assert_int_eq(li_local_queue_send_message(queue_named("ordered.fifo"), &send), LI_OK);
    ck_assert(send.is_duplicate && got.status == 200);
    ck_assert_str_eq(bodies("ordered.fifo"), "first ");
}
END_TEST

START_TEST(test_a_rule_sends_to_a_fifo_queue_a_topic_and_a_stream)
{
    li_local_stream_options stream = LI_LOCAL_STREAM_OPTIONS_INIT;

    stream.name = li_z("s");
    ck_assert_int_eq(li_local_stream_new(w.engine, &stream, NULL, NULL), LI_OK);
    ASK("POST", "/2015-03-31/event-source-mappings",
        quoted(
            "{'FunctionName':'keeper','StartingPosition':'TRIM_HORIZON','EventSourceArn':'arn:aws:kinesis:us-east-1:000000000000:stream/s'}"),
        202, "");
    TO_SQS("SetQueueAttributes", "{'QueueUrl':'ordered.fifo','Attributes':{'ContentBasedDeduplication':'true'}}", 200,
           "");
    TRIGGER("events", NULL, RULE("'targetArn':'" SQS("ordered.fifo") "','messageGroupId':'g','inputPath':'$.detail'"));
    TRIGGER(
        "events", NULL,
        RULE("'targetArn':'" SNS("news") "','inputPathsMap':{'id':'$.detail.id'},'inputTemplate':'{`order`:<id>}'"));
    TRIGGER("events", NULL,
            RULE("'targetArn':'arn:aws:kinesis:us-east-1:000000000000:stream/s','partitionKeyPath':'$.detail.id'"));
    CALL("events", "PutEvents", EVENT, 200, "'FailedEntryCount':0");
    ck_assert_int_eq(disk.n_submits, 2); /* one for both queues, and one for the stream */
    HAS(receive("ordered.fifo"), "'Body':'{`id`:`k7`}'");
    HAS(got.body, "'MessageGroupId':'g'");
    ck_assert_str_eq(bodies("raw"), "{\"order\":\"k7\"} ");
    advance_s(&w, 1);
    HAS(kept, "'partitionKey':'k7'");
}
END_TEST

START_TEST(test_an_event_goes_to_a_second_bus_but_not_to_a_third)
{
    TRIGGER("events", NULL, RULE("'targetArn':'" BUS("second") "'"));
    TRIGGER("events", NULL, RULE("'bus':'second','targetArn':'" SQS("raw") "'"));
    TRIGGER("events", NULL,
            RULE("'bus':'second','targetArn':'" BUS("default") "','deadLetterArn':'" SQS("wrapped") "'"));
    CALL("events", "PutEvents", EVENT, 200, "");
    ck_assert_uint_eq(li_local_queue_count(queue_named("raw")), 1);
    HAS(bodies("raw"), "'detail':{'id':'k7'}} ");
    ck_assert_str_eq(attribute(queue_named("wrapped"), 0, "TARGET_ARN"), BUS("default"));
}
END_TEST

START_TEST(test_a_schedule_sends_to_a_queue_and_to_a_bus)
{
    TRIGGER("scheduler", NULL,
            "{'name':'a','expression':'rate(1 hour)','targetArn':'" SQS(
                "raw") "','inputText':'try <aws.scheduler.attempt-number>'}");
    TRIGGER("events", "keeper", RULE("'bus':'b'"));
    TRIGGER("scheduler", NULL,
            "{'name':'b','expression':'rate(1 hour)','targetArn':'" BUS(
                "b") "','source':'shop','detailType':'t','input':{'n':1}}");
    advance_s(&w, 3601);
    HAS(bodies("raw"), "try 1 ");
    HAS(kept, "'detail-type':'t','source':'shop'");
    HAS(kept, "'detail':{'n':1}");
}
END_TEST

START_TEST(test_a_bucket_notifies_queues_topics_and_the_default_bus)
{
    ASK("PUT", "/_lambdainvoke/s3/box/notification",
        quoted("{'QueueConfigurations':[{'QueueArn':'" SQS(
            "wrapped") "','Events':['s3:ObjectRemoved:*']}],"
                       "'TopicConfigurations':[{'TopicArn':'" SNS("news") "','Events':['s3:ObjectCreated:*']}]}"),
        204, "");
    TRIGGER("s3", NULL, "{'bucket':'box','events':['s3:ObjectCreated:*'],'targetArn':'" BUS("default") "'}");
    TRIGGER("events", "keeper", "{'ruleName':'r','pattern':{'source':['aws.s3']}}");
    ASK("POST", "/_lambdainvoke/occur/s3", quoted("{'bucket':'box','key':'a','eventName':'ObjectRemoved:Delete'}"), 200,
        "");
    ck_assert_str_eq(bodies("raw"), "");
    HAS(bodies("wrapped"), "'eventName':'ObjectRemoved:Delete'");
    ASK("POST", "/_lambdainvoke/occur/s3", quoted("{'bucket':'box','key':'b'}"), 200, "");
    ASK("POST", "/_lambdainvoke/occur/s3", quoted("{'bucket':'other','key':'c'}"), 200, "");
    advance_s(&w, 1);
    HAS(bodies("raw"), "'key':'b'");
    HAS(kept, "'detail-type':'Object Created'");
    LACKS(kept, "other");
}
END_TEST

START_TEST(test_targets_that_aws_refuses_are_refused)
{
    ck_assert_int_eq(try_trigger("events", "keeper", RULE("'targetArn':'" SQS("raw") "'")), LI_E_INVALID);
    ck_assert_int_eq(try_trigger("events", NULL, RULE("'targetArn':'" SQS("ordered.fifo") "'")), LI_E_INVALID);
    ck_assert_int_eq(try_trigger("events", NULL, RULE("'targetArn':'" BUS("b") "','input':1")), LI_E_INVALID);
    ck_assert_int_eq(
        try_trigger("scheduler", NULL, "{'name':'b','expression':'rate(1 hour)','targetArn':'" BUS("b") "'}"),
        LI_E_INVALID);
    ck_assert_int_eq(
        try_trigger("s3", NULL, "{'bucket':'b','events':['s3:ObjectCreated:*'],'targetArn':'" SQS("ordered.fifo") "'}"),
        LI_E_INVALID);
    ck_assert_int_eq(try_trigger("sns", "keeper", "{'topic':'" SNS("news") "','rawMessageDelivery':true}"),
                     LI_E_INVALID);
}
END_TEST

Suite *suite_fan_out(void)
{
    const TTest *const tests[] = {
        test_a_fifo_topic_passes_on_groups_and_drops_duplicates,
        test_binary_attributes_are_encoded_once,
        test_each_protocol_gets_its_part_of_a_message_structure,
        test_a_batch_reaches_every_queue_and_lists_its_invalid_entries,
        test_a_topic_exists_if_it_was_created_or_has_a_subscription,
        test_a_topic_refuses_what_sns_refuses,
        test_a_filter_policy_and_a_redrive_policy_apply_to_a_queue,
        test_fan_out_to_ten_queues_is_one_commit_and_is_acknowledged_after_it,
        test_a_duplicate_of_a_message_that_is_being_written_waits_without_blocking,
        test_a_rule_sends_to_a_fifo_queue_a_topic_and_a_stream,
        test_an_event_goes_to_a_second_bus_but_not_to_a_third,
        test_a_schedule_sends_to_a_queue_and_to_a_bus,
        test_a_bucket_notifies_queues_topics_and_the_default_bus,
        test_targets_that_aws_refuses_are_refused,
    };

    return suite_of("fan_out", set_up, messaging_tear_down, tests, sizeof tests / sizeof tests[0]);
}
