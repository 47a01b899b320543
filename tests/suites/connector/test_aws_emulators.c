/* test_aws_emulators.c - mappings read from emulators whose responses differ from AWS's. A mock sends the responses of
 * ElasticMQ, kinesalite and DynamoDB Local. */
#define TIMEOUT_MS 30000
#include "connector/aws/judge.h"
#include "support/fixture.h"

#include <lambdainvoke/aws.h>
#include <lambdainvoke/sources.h>

#include "support/fake_aws.h"
#include "support/wait.h"

static world w;
static fake_aws fake;
static int n_runs;
static char event[4096];

static int32_t keep_event(li_invocation *invocation, void *environment, void *user)
{
    size_t len;
    const char *payload = li_invocation_get_payload(invocation, &len);

    (void)environment;
    (void)user;
    snprintf(event, sizeof event, "%.*s", (int)len, payload);
    n_runs++;
    return LI_DONE;
}

static void set_up(void)
{
    n_runs = 0;
    lii_aws_clock_speed = 10;
    fake_start(&fake);
    world_new(&w);
    add_function(w.engine, "keep", keep_event, NULL);
}

static void tear_down(void)
{
    world_free(&w);
    fake_stop(&fake);
    lii_aws_clock_speed = 1;
}

/* Maps a source that the mock serves. position is 0 for a queue. */
static void map(const char *service, const char *arn, int32_t position)
{
    li_endpoint endpoint = { .size = sizeof endpoint, .service = li_z(service), .target = li_z(arn) };
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;
    li_error err = LI_ERROR_INIT;
    char uri[60];

    snprintf(uri, sizeof uri, "http://127.0.0.1:%d", fake.port);
    endpoint.uri = li_z(uri);
    ck_assert_msg(li_engine_connect(w.engine, li_part_aws(), &endpoint, 1, &err) == LI_OK, "%s", err.text);
    spec.source_arn = li_z(arn);
    spec.function = li_z("keep");
    spec.position = position;
    if (position == 0) {
        spec.batch_size = 100;
        spec.window_ms = 1000;
    }
    ck_assert_msg(li_mapping_create(w.engine, &spec, NULL, &err) == LI_OK, "%s", err.text);
}

/* The test's timeout ends the loop if the function is never invoked. */
static void wait_for_runs(int n)
{
    WAIT_WHILE(n_runs < n) {
        ck_assert_int_eq(li_clock_advance(w.clock, 10 * LI_MS_NS, NULL), LI_OK);
        poll(NULL, 0, 1);
    }
}

/* AWS omits Messages if there are none. Both refuse a request for more than ten messages. */
START_TEST(test_esm_263_an_empty_list_of_messages_is_accepted_and_a_receive_asks_for_at_most_ten)
{
    const char *request = NULL;

    fake_always(&fake, "GetQueueAttributes", "{\"Attributes\":{\"VisibilityTimeout\":\"3600\"}}");
    fake_say(&fake, "ReceiveMessage", 200, FAKE_WHOLE, "{\"Messages\":[]}");
    fake_say(
        &fake, "ReceiveMessage", 200, FAKE_WHOLE,
        "{\"Messages\":[{\"MessageId\":\"a\",\"ReceiptHandle\":\"r\",\"Body\":\"b\",\"MD5OfBody\":\"m\",\"Attributes\":{"
        "\"SenderId\":\"127.0.0.1\",\"SentTimestamp\":\"5\",\"ApproximateReceiveCount\":\"1\","
        "\"ApproximateFirstReceiveTimestamp\":\"6\"}}]}");
    fake_always(&fake, "DeleteMessageBatch", "{\"Successful\":[{\"Id\":\"0\"}]}");
    map("sqs", "arn:aws:sqs:us-east-1:000000000000:orders", 0);
    wait_for_runs(1);
    check_contains(event, "{\"Records\":[{\"messageId\":\"a\"");
    check_contains(event, "\"SenderId\":\"127.0.0.1\"");
    ck_assert_int_ge(fake_count(&fake, "ReceiveMessage", "", &request), 2);
    ck_assert_int_eq(atoi(strstr(request, "\"MaxNumberOfMessages\":") + strlen("\"MaxNumberOfMessages\":")), 10);
}
END_TEST

#define RECORD(n) "{\"PartitionKey\":\"k\",\"SequenceNumber\":\"" n "\",\"Data\":\"eA==\",\"ApproximateArrivalTimestamp\":1.7E9}"

START_TEST(test_esm_275_a_split_is_followed_without_child_shards_or_a_stream_consumer)
{
    fake_say(&fake, "ListShards", 200, FAKE_WHOLE, "{\"Shards\":[{\"ShardId\":\"shardId-000000000000\"}]}");
    fake_always(
        &fake, "ListShards",
        "{\"Shards\":[{\"ShardId\":\"shardId-000000000000\",\"SequenceNumberRange\":{\"EndingSequenceNumber\":\"7\"}},"
        "{\"ShardId\":\"shardId-000000000001\",\"ParentShardId\":\"shardId-000000000000\"}]}");
    fake_always(&fake, "GetShardIterator", "{\"ShardIterator\":\"i\"}");
    fake_say(&fake, "GetRecords", 200, FAKE_WHOLE, "{\"Records\":[" RECORD("7") "],\"MillisBehindLatest\":0}");
    fake_say(&fake, "GetRecords", 200, FAKE_WHOLE, "{\"Records\":[" RECORD("8") "],\"NextShardIterator\":\"i\"}");
    fake_always(&fake, "GetRecords", "{\"Records\":[],\"NextShardIterator\":\"i\",\"MillisBehindLatest\":0}");
    map("kinesis", "arn:aws:kinesis:us-east-1:000000000000:stream/clicks", LI_POSITION_TRIM_HORIZON);
    wait_for_runs(2);
    check_contains(event, "\"eventID\":\"shardId-000000000001:8\"");
    ck_assert_int_eq(fake_count(&fake, "StreamConsumer", "", NULL), 0);
}
END_TEST

#define EVENT_ID "\"eventID\":\"0b6f4c2e-7d1a-4c58-9a53-3f0e2b8d6c11\""

START_TEST(test_esm_282_a_record_keeps_its_event_id_and_region_and_no_iterator_is_requested_by_time)
{
    fake_always(&fake, "DescribeStream", "{\"StreamDescription\":{\"Shards\":[{\"ShardId\":\"shardId-1\"}]}}");
    fake_always(&fake, "GetShardIterator", "{\"ShardIterator\":\"i\"}");
    fake_say(&fake, "GetRecords", 200, FAKE_WHOLE,
             "{\"Records\":[{" EVENT_ID ",\"eventName\":\"INSERT\",\"awsRegion\":\"ddblocal\",\"dynamodb\":{"
             "\"ApproximateCreationDateTime\":1767225600,\"Keys\":{\"id\":{\"N\":\"1\"}},\"SequenceNumber\":\"5\"}}],"
             "\"NextShardIterator\":\"i\"}");
    fake_always(&fake, "GetRecords", "{\"Records\":[],\"NextShardIterator\":\"i\"}");
    map("dynamodb", "arn:aws:dynamodb:us-east-1:000000000000:table/people/stream/1", LI_POSITION_LATEST);
    wait_for_runs(1);
    check_contains(event, EVENT_ID);
    check_contains(event, "\"awsRegion\":\"ddblocal\"");
    ck_assert_int_eq(fake_count(&fake, "GetShardIterator", "AT_TIMESTAMP", NULL), 0);
}
END_TEST

Suite *suite_aws_emulators(void);
Suite *suite_aws_emulators(void)
{
    Suite *s = suite_create("aws_emulators");
    TCase *t = tcase_create("responses");

    tcase_add_checked_fixture(t, set_up, tear_down);
    tcase_add_test(t, test_esm_263_an_empty_list_of_messages_is_accepted_and_a_receive_asks_for_at_most_ten);
    tcase_add_test(t, test_esm_275_a_split_is_followed_without_child_shards_or_a_stream_consumer);
    tcase_add_test(t, test_esm_282_a_record_keeps_its_event_id_and_region_and_no_iterator_is_requested_by_time);
    suite_add_tcase(s, t);
    return s;
}
