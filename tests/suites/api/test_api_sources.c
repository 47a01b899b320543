/* test_api_sources.c - local streams, logs and FIFO queues over HTTP: they appear when they are first used, and
 * mappings read them. */
#define TIMEOUT_MS 30000
#include "support/api_help.h"

#include <lambdainvoke/sources.h>

#define MAPPINGS "/2015-03-31/event-source-mappings"
#define STREAMS "/_lambdainvoke/streams"
#define LOGS "/_lambdainvoke/logs"
#define QUEUES "/_lambdainvoke/queues"
#define KINESIS "arn:aws:kinesis:us-east-1:000000000000:stream/"
#define TOPIC "arn:aws:kafka:us-east-1:000000000000:topic/local/00000000-0000-0000-0000-000000000000-1/"

static world w;
static char events[8192]; /* all that the function "keeps" got */
static int n_events;

static int32_t keeps(li_invocation *invocation, void *environment, void *user)
{
    size_t len, at = strlen(events);
    const char *payload = li_invocation_get_payload(invocation, &len);

    (void)environment, (void)user;
    n_events++;
    snprintf(events + at, sizeof events - at, "%.*s", (int)len, payload);
    return LI_DONE;
}

static void set_up(void)
{
    li_api_options options = LI_API_OPTIONS_INIT;

    world_new(&w);
    add_function(w.engine, "keeps", keeps, NULL);
    options.flags = LI_API_ADMIN;
    ck_assert_int_eq(li_config_set(w.engine, "local_queues.auto", 1, NULL), LI_OK);
    ck_assert_int_eq(li_api_new(w.engine, &options, &api), LI_OK);
}

static void tear_down(void)
{
    ck_assert_int_eq(li_api_free(api), LI_OK);
    world_free(&w);
}

static void map(const char *arn, const char *more)
{
    char body[600];

    snprintf(body, sizeof body, "{\"EventSourceArn\":\"%s\",\"FunctionName\":\"keeps\"%s}", arn, more);
    ASK("POST", MAPPINGS, body, 202, "\"UUID\":\"");
}

START_TEST(test_esm_361_a_stream_appears_with_its_mapping_and_its_records_come_over_http)
{
    map(KINESIS "orders", ",\"StartingPosition\":\"LATEST\"");
    ASK("POST", STREAMS "/orders/records", "{\"PartitionKey\":\"k\",\"Data\":\"aGVsbG8=\"}", 200,
        "{\"SequenceNumber\":\"");
    ASK("POST", STREAMS "/orders/records",
        "{\"Records\":[{\"PartitionKey\":\"k\",\"Data\":\"YQ==\"},{\"PartitionKey\":\"k\",\"Data\":\"\"}]}", 200,
        "{\"FailedRecordCount\":0,\"Records\":[{\"SequenceNumber\":\"");
    ASK("POST", STREAMS "/orders/records?key=mine", "{\"order\":1}", 200, "SequenceNumber");
    advance_s(&w, 1);
    ck_assert_int_ge(n_events, 1);
    check_contains(events, "\"partitionKey\":\"mine\"");
    check_contains(events, "\"data\":\"eyJvcmRlciI6MX0=\"");
    ASK("GET", STREAMS, NULL, 200,
        "{\"Streams\":[{\"Name\":\"orders\",\"Arn\":\"" KINESIS "orders\",\"Shards\":1,\"Records\":4,");
}
END_TEST

START_TEST(test_esm_100_a_consumer_of_a_stream_reads_the_stream)
{
    map(KINESIS "orders/consumer/mine:1", ",\"StartingPosition\":\"LATEST\"");
    map(KINESIS "orders/consumer/other:1", ",\"StartingPosition\":\"LATEST\"");
    ASK("POST", STREAMS "/orders/records", "{\"order\":1}", 200, "SequenceNumber");
    advance_s(&w, 1);
    ck_assert_int_eq(n_events, 2);
    check_contains(events, "\"eventSourceARN\":\"" KINESIS "orders/consumer/mine:1\"}]}");
    check_contains(events, "\"eventSourceARN\":\"" KINESIS "orders/consumer/other:1\"}]}");
    ASK("GET", STREAMS, NULL, 200, "{\"Streams\":[{\"Name\":\"orders\",");
}
END_TEST

START_TEST(test_esm_361_a_stream_is_made_and_resharded_over_http)
{
    ASK("PUT", STREAMS "/orders", "{\"ShardCount\":2}", 201, "\"Shards\":2");
    ASK("PUT", STREAMS "/orders", NULL, 200, "\"Shards\":2");
    ASK("POST", STREAMS "/orders/split", "{\"Shard\":0}", 204, "");
    ASK("POST", STREAMS "/orders/merge", "{\"Shard\":2,\"Neighbour\":3}", 204, "");
    ASK("POST", STREAMS "/orders/merge", "{\"Shard\":2,\"Neighbour\":3}", 400,
        "The shard does not exist or is closed.");
    ASK("GET", STREAMS, NULL, 200, "\"Shards\":2");
    ASK("PUT", LOGS "/orders", NULL, 409, "orders already exists as a local stream");
}
END_TEST

START_TEST(test_esm_361_a_log_and_a_fifo_queue_appear_when_they_are_first_used)
{
    char id[40];

    ASK("POST", LOGS "/clicks/records", "{\"Key\":\"k\",\"Value\":\"v\"}", 200, "{\"Partition\":0,\"Offset\":0}");
    ASK("POST", LOGS "/clicks/records", "{\"Partition\":7,\"Value\":\"v\"}", 404, "no partition 7");
    map(TOPIC "clicks", ",\"StartingPosition\":\"TRIM_HORIZON\"");
    advance_s(&w, 1);
    ck_assert_int_eq(n_events, 1);
    check_contains(events, "\"value\":\"dg==\"");
    ASK("POST", MAPPINGS,
        "{\"EventSourceArn\":\"arn:aws:kafka:us-east-1:000000000000:cluster/mine/1\",\"Topics\":[\"clicks\"],\"FunctionName\":\"keeps\"}",
        202, "cluster/mine/1");
    advance_s(&w, 1);
    ck_assert_int_eq(n_events, 2);
    check_contains(events, "\"eventSourceArn\":\"arn:aws:kafka:us-east-1:000000000000:cluster/mine/1\"");
    map(QUEUE "in.fifo", "");
    ASK("POST", QUEUES "/in.fifo/messages", "{\"MessageBody\":\"hello\"}", 400, "MessageGroupId");
    ASK("POST", QUEUES "/in.fifo/messages",
        "{\"MessageBody\":\"hello\",\"MessageGroupId\":\"g\",\"MessageAttributes\":"
        "{\"a\":{\"DataType\":\"String\",\"StringValue\":\"1\"}}}",
        200, "{\"MessageId\":\"");
    ck_assert_int_eq(sscanf(got.body, "{\"MessageId\":\"%39[^\"]", id), 1);
    ASK("GET", QUEUES "/in.fifo/messages", NULL, 200, "\"MessageGroupId\":\"g\"");
    ASK("GET", QUEUES, NULL, 200, "{\"Name\":\"in.fifo\",\"ApproximateNumberOfMessages\":1,\"Messages\":1}");
    advance_s(&w, 1);
    ck_assert_int_eq(n_events, 3);
    check_contains(events, "\"body\":\"hello\"");
    check_contains(events, id);
    check_contains(events, "\"messageAttributes\":{\"a\":{\"stringValue\":\"1\",");
    ASK("GET", QUEUES "/in.fifo/messages", NULL, 200, "{\"Messages\":[]}");
    ASK("PUT", QUEUES "/in.fifo", "{\"VisibilityTimeout\":77}", 409, "exists with a different VisibilityTimeout (");
    ASK("PUT", QUEUES "/in.fifo", "{\"ContentBasedDeduplication\":true}", 409,
        "exists with ContentBasedDeduplication false");
    ASK("GET", QUEUES "/other.fifo/messages", NULL, 404, "no local queue other.fifo");
}
END_TEST

/* It hides messages for as long as its function needs (ESM-81). */
START_TEST(test_esm_81_a_standard_queue_appears_with_its_mapping)
{
    map(QUEUE "new", "");
    ASK("PUT", QUEUES "/new", "{\"VisibilityTimeout\":180}", 200, "new");
    ASK("POST", QUEUES "/new/messages", "{\"a\":1}", 200, "MessageId");
    advance_s(&w, 1);
    ck_assert_int_eq(n_events, 1);
}
END_TEST

START_TEST(test_esm_71_a_queue_takes_what_people_send)
{
    ASK("POST", QUEUES "/first/messages", "hello", 200, "{\"MessageId\":\"");
    ASK("POST", QUEUES "/first/messages", "\n{\"MessageBody\":\"behind a line\"}", 200, "{\"MessageId\":\"");
    ASK("POST", QUEUES "/first/messages",
        "{\"MessageBody\":\"m\",\"DelaySeconds\":5,\"MessageAttributes\":{\"a\":{\"DataType\":\"String\",\"StringValue\":\"1\"}}}",
        200, "{\"MessageId\":\"");
    ASK("POST", QUEUES "/first/messages", "{\"MessageBody\":\"m\",\"DelaySeconds\":901}", 400, "DelaySeconds must be");
    ASK("POST", QUEUES "/first/messages", "\xff", 400, "UTF-8");
    ASK("POST", QUEUES "/first/messages", "{\"MessageBody\":", 400, "not valid JSON");
    map(QUEUE "first", "");
    advance_s(&w, 1);
    check_contains(events, "\"body\":\"behind a line\"");
    check_contains(events, "\"body\":\"hello\"");
    check_lacks(events, "\"body\":\"m\"");
    ASK("GET", "/_lambdainvoke/metrics", NULL, 200, "\nlambdainvoke_mapping_polled_total{mapping=\"");
    check_contains(got.body, "\",function=\"keeps\"} 2\n");
    advance_s(&w, 5);
    check_contains(events, "\"messageAttributes\":{\"a\":{\"stringValue\":\"1\",");
}
END_TEST

START_TEST(test_esm_361_a_record_that_is_too_large_and_a_shard_too_many_are_refused)
{
    enum { SIZE = 10485761 };
    char *record = malloc(SIZE + 1);

    ck_assert_ptr_nonnull(record);
    memset(record, 'x', SIZE);
    record[SIZE] = '\0';
    ASK("POST", STREAMS "/s/records", record, 400,
        "A record and its key must be at most 10 MiB, and must fit into limits.local_stream_bytes.");
    ASK("POST", LOGS "/l/records", record, 400,
        "A record and its key must be at most 10 MiB, and must fit into limits.local_stream_bytes.");
    free(record);
    ASK("PUT", STREAMS "/wide", "{\"ShardCount\":1000}", 201, "\"Shards\":1000");
    ASK("POST", STREAMS "/wide/split", "{\"Shard\":0}", 400, "limit is reached");
}
END_TEST

START_TEST(test_esm_361_of_several_records_all_are_put_or_none)
{
    ASK("POST", STREAMS "/s/records",
        "{\"Records\":[{\"PartitionKey\":\"k\",\"Data\":\"YQ==\"},{\"PartitionKey\":\"k\",\"Data\":\"?\"}]}", 400,
        "not valid base64");
    ASK("GET", STREAMS, NULL, 200, "\"Records\":0,");
}
END_TEST

#define TEN "0123456789"

static const struct {
    const char *path, *body;
    int status;
    const char *text;
} wrong[] = {
    { QUEUES "/q.fifo/messages",
      "{\"MessageBody\":\"m\",\"MessageGroupId\":\"" TEN TEN TEN TEN TEN TEN TEN TEN TEN TEN TEN TEN TEN "\"}", 400,
      "1 to 128 in length" },
    { QUEUES "/q/messages",
      "{\"MessageBody\":\"m\",\"MessageAttributes\":{\"0\":{},\"1\":{},\"2\":{},\"3\":{},\"4\":{},\"5\":{},\"6\":{},\"7\":{},\"8\":{},\"9\":{},\"a\":{}}}",
      400, "A message can have at most 10 attributes." },
    { LOGS "/l/records", "{\"Value\":{\"a\":1}}", 400, "strings or null" },
    { LOGS "/l/records", "{\"Value\":\"a\",\"Partition\":\"1\"}", 400, "its Partition must be a number" },
    { STREAMS "/s/records", "{\"Records\":[{\"PartitionKey\":\"k\",\"Data\":\"\"},{\"Data\":\"\"}]}", 400,
      "PartitionKey must have 1 to 256" },
    { STREAMS "/s/records", "{\"PartitionKey\":\"k\",\"Data\":\"?\"}", 400, "not valid base64" },
    { STREAMS "/s/records", "{\"PartitionKey\":\"k\",\"Data\":1}", 400, "Data must be a base64-encoded" },
    { STREAMS "/s/records", "{\"Data\":\"\"}", 400, "PartitionKey must have 1 to 256" },
    { STREAMS "/a%20b/records", "x", 400, "not \\\"a b\\\"" },
    { STREAMS "/s/split", "{\"Shard\":9}", 400, "The shard does not exist or is closed." },
    { STREAMS "/s/split", "{\"Shard\":-1}", 400, "'shard'" },
    { LOGS "/l/records", "{\"Partition\":-1,\"Value\":\"v\"}", 400, "'partition'" },
};

START_TEST(test_esm_361_what_is_wrong_about_a_record_is_said)
{
    ASK("POST", wrong[_i].path, wrong[_i].body, wrong[_i].status, wrong[_i].text);
}
END_TEST

Suite *suite_api_sources(void);
Suite *suite_api_sources(void)
{
    Suite *suite = suite_create("api_sources");
    TCase *c = tcase_create("sources");

    tcase_add_checked_fixture(c, set_up, tear_down);
    tcase_add_test(c, test_esm_100_a_consumer_of_a_stream_reads_the_stream);
    tcase_add_test(c, test_esm_361_a_stream_appears_with_its_mapping_and_its_records_come_over_http);
    tcase_add_test(c, test_esm_361_a_stream_is_made_and_resharded_over_http);
    tcase_add_test(c, test_esm_361_a_log_and_a_fifo_queue_appear_when_they_are_first_used);
    tcase_add_test(c, test_esm_81_a_standard_queue_appears_with_its_mapping);
    tcase_add_test(c, test_esm_71_a_queue_takes_what_people_send);
    tcase_add_test(c, test_esm_361_a_record_that_is_too_large_and_a_shard_too_many_are_refused);
    tcase_add_test(c, test_esm_361_of_several_records_all_are_put_or_none);
    tcase_add_loop_test(c, test_esm_361_what_is_wrong_about_a_record_is_said, 0, (int)(sizeof wrong / sizeof wrong[0]));
    suite_add_tcase(suite, c);
    return suite;
}
