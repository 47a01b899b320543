/* test_aws.c - queues and streams as event sources, on a server that refuses, lies and stalls (ESM-70..113,
 * 260..281). */
#define TIMEOUT_MS 30000
#include "connector/aws/judge.h"
#include "support/fixture.h"

#include <lambdainvoke/aws.h>
#include <lambdainvoke/sources.h>

#include "base/base64.h"
#include "support/compare_records.h"
#include "support/fake_aws.h"
#include "support/wait.h"

#define ORDERS "arn:aws:sqs:us-east-1:000000000000:orders"
#define MESSAGE(id, body)                                                                                                           \
    "{\"MessageId\":\"" id "\",\"ReceiptHandle\":\"r-" id "\",\"Body\":\"" body "\",\"MD5OfBody\":\"m\",\"Attributes\":{"            \
    "\"SenderId\":\"me\",\"SentTimestamp\":\"5\",\"ApproximateReceiveCount\":\"1\",\"SqsManagedSseEnabled\":\"true\","               \
    "\"ApproximateFirstReceiveTimestamp\":\"6\"}}"
#define DELETED(id) "{\"Id\":\"" id "\"}"

static world w;
static fake_aws fake;
static struct {
    int runs, fail_times;
    const char *response; /* of the first; static */
    char event[4096];
} f;

static int32_t keep_event(li_invocation *invocation, void *environment, void *user)
{
    size_t len;
    const char *payload = li_invocation_get_payload(invocation, &len);

    (void)environment, (void)user;
    snprintf(f.event, sizeof f.event, "%.*s", (int)len, payload);
    if (f.response && f.runs == 0)
        li_invocation_respond(invocation, f.response, LI_Z);
    if (f.runs++ >= f.fail_times)
        return LI_DONE;
    li_invocation_fail(invocation, "Boom", "as told");
    return LI_FAILED;
}

static void setup(void)
{
    static const char *const services[] = { "sqs",      "arn:aws:sqs:",      "kinesis", "arn:aws:kinesis:",
                                            "dynamodb", "arn:aws:dynamodb:", "s3",      "arn:aws:s3:" };
    li_endpoint places[4];
    li_error err = LI_ERROR_INIT;
    static char uri[60];
    int i;

    memset(&f, 0, sizeof f);
    lii_aws_clock_speed = 10;
    fake_start(&fake);
    world_new(&w);
    add_function(w.engine, "keep", keep_event, NULL);
    snprintf(uri, sizeof uri, "http://127.0.0.1:%d", fake.port);
    memset(places, 0, sizeof places);
    for (i = 0; i < 4; i++) {
        places[i].size = sizeof places[i];
        places[i].service = li_z(services[2 * i]);
        places[i].target = li_z(services[2 * i + 1]);
        places[i].uri = li_z(uri);
    }
    ck_assert_msg(li_engine_connect(w.engine, li_part_aws(), places, 4, &err) == LI_OK, "%s", err.text);
    fake_always(&fake, "GetQueueAttributes", "{\"Attributes\":{\"VisibilityTimeout\":\"3600\"}}");
}

static void teardown(void)
{
    world_free(&w);
    fake_stop(&fake);
    lii_aws_clock_speed = 1;
}

static void map(const char *arn)
{
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;
    li_error err = LI_ERROR_INIT;

    spec.source_arn = li_z(arn);
    spec.function = li_z("keep");
    ck_assert_msg(li_mapping_create(w.engine, &spec, NULL, &err) == LI_OK, "%s", err.text);
}

/* The engine's clock moves ten times as fast as that of the server. */
static void wait_for(const char *action, const char *part, int n)
{
    int i;

    for (i = 0; i < 20000 && fake_count(&fake, action, part, NULL) < n; i++) {
        ck_assert_int_eq(li_clock_advance(w.clock, 10 * LI_MS_NS, NULL), LI_OK);
        li_engine_run_until_idle(w.engine, NULL);
        poll(NULL, 0, 1);
    }
    ck_assert_msg(fake_count(&fake, action, part, NULL) >= n, "%s %s", action, part);
}

START_TEST(test_esm_59_esm_72_texts_of_a_message_go_over_as_they_were_sent)
{
    fake_say(&fake, "ReceiveMessage", 200, FAKE_WHOLE,
             "{\"Messages\":[" MESSAGE("a", "{ \\\"a\\\" : 1.0, \\\"\\u00e9\\\":2 }") "]}");
    fake_always(&fake, "DeleteMessageBatch", "{\"Successful\":[" DELETED("0") "]}");
    map(ORDERS);
    wait_for("DeleteMessageBatch", "r-a", 1);
    ck_assert_str_eq(
        f.event,
        "{\"Records\":[{\"messageId\":\"a\",\"receiptHandle\":\"r-a\",\"body\":\"{ \\\"a\\\" : 1.0, \\\"\\u00e9\\\":2 }\","
        "\"attributes\":{\"ApproximateReceiveCount\":\"1\",\"SentTimestamp\":\"5\",\"SenderId\":\"me\","
        "\"ApproximateFirstReceiveTimestamp\":\"6\"},\"messageAttributes\":{},\"md5OfBody\":\"m\",\"eventSource\":\"aws:sqs\","
        "\"eventSourceARN\":\"" ORDERS "\",\"awsRegion\":\"us-east-1\"}]}");
}
END_TEST

START_TEST(test_esm_261_each_entry_of_a_deletion_has_its_own_answer)
{
    const char *last = NULL;

    fake_say(&fake, "ReceiveMessage", 200, FAKE_WHOLE,
             "{\"Messages\":[" MESSAGE("a", "1") "," MESSAGE("b", "2") "," MESSAGE("c", "3") "]}");
    fake_say(&fake, "DeleteMessageBatch", 200, FAKE_WHOLE,
             "{\"Successful\":[" DELETED(
                 "0") "],\"Failed\":[{\"Id\":\"1\",\"SenderFault\":false,\"Code\":\"InternalError\"},"
                      "{\"Id\":\"2\",\"SenderFault\":true,\"Code\":\"ReceiptHandleIsInvalid\"}]}");
    fake_always(&fake, "DeleteMessageBatch", "{\"Successful\":[" DELETED("0") "]}");
    map(ORDERS);
    wait_for("DeleteMessageBatch", "r-b", 2);
    fake_count(&fake, "DeleteMessageBatch", "", &last);
    check_lacks(last, "r-a");
    check_lacks(last, "r-c");
    ck_assert_int_eq(f.runs, 1);
}
END_TEST

static void add_warnings(void *sum, const li_mapping_info *info)
{
    *(uint64_t *)sum += info->warnings;
}

START_TEST(test_a_mapping_warns_of_a_receive_count_below_ten)
{
    uint64_t n_warnings = 0;

    fake_say(&fake, "GetQueueAttributes", 200, FAKE_WHOLE,
             _i ? "{\"Attributes\":{\"RedrivePolicy\":\"{\\\"maxReceiveCount\\\":9}\"}}"
                : "{\"Attributes\":{\"RedrivePolicy\":\"{\\\"maxReceiveCount\\\":10}\"}}");
    map(ORDERS);
    wait_for("GetQueueAttributes", "RedrivePolicy", 1);
    wait_for("ReceiveMessage", "", 1);
    li_mapping_each(w.engine, add_warnings, &n_warnings);
    ck_assert_uint_eq(n_warnings, (uint64_t)_i);
}
END_TEST

START_TEST(test_esm_74_esm_260_esm_262_a_receive_waits_and_asks_for_all_attributes)
{
    static const char *const parts[] = { "\"WaitTimeSeconds\":20", "\"AttributeNames\":[\"All\"]",
                                         "\"MessageSystemAttributeNames\":[\"All\"]",
                                         "\"MessageAttributeNames\":[\"All\"]", "/000000000000/orders\"" };
    size_t i;

    map(ORDERS);
    for (i = 0; i < sizeof parts / sizeof parts[0]; i++)
        wait_for("AmazonSQS.ReceiveMessage", parts[i], 1);
}
END_TEST

START_TEST(test_gs_33_a_server_that_refuses_lies_and_stalls_loses_nothing)
{
    fake_say(&fake, "ReceiveMessage", 400, FAKE_WHOLE, "{\"__type\":\"com.amazonaws.sqs#RequestThrottled\"}");
    fake_say(&fake, "ReceiveMessage", 200, FAKE_WHOLE, "<html>what</html>");
    fake_say(&fake, "ReceiveMessage", 200, FAKE_HALF, "{\"Messages\":[" MESSAGE("a", "1") "]}");
    fake_say(&fake, "ReceiveMessage", 200, FAKE_CLOSES, "");
    fake_say(&fake, "ReceiveMessage", 200, FAKE_WHOLE, "{\"Messages\":[" MESSAGE("a", "1") "]}");
    fake_say(&fake, "DeleteMessageBatch", 500, FAKE_WHOLE, "no");
    fake_say(&fake, "DeleteMessageBatch", 200, FAKE_HALF, "{\"Successful\":[" DELETED("0") "]}");
    fake_always(&fake, "DeleteMessageBatch", "{\"Successful\":[" DELETED("0") "]}");
    map(ORDERS);
    wait_for("DeleteMessageBatch", "r-a", 3);
    ck_assert_int_eq(f.runs, 1);
}
END_TEST

/* Servers do not notice that nobody listens any more, and would hide the message for as long as the queue does. */
START_TEST(test_esm_24_what_a_long_poll_still_brings_is_the_queue_s_again_at_once)
{
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;
    li_mapping *mapping = NULL;

    fake_say(&fake, "ReceiveMessage", 200, FAKE_LATE, "{\"Messages\":[" MESSAGE("a", "1") "]}");
    spec.source_arn = li_z(_i & 1 ? ORDERS ".fifo" : ORDERS);
    spec.function = li_z("keep");
    ck_assert_int_eq(li_mapping_create(w.engine, &spec, &mapping, NULL), LI_OK);
    wait_for("ReceiveMessage", "", 1);
    if (_i & 2)
        ck_assert_int_eq(li_mapping_remove(w.engine, li_mapping_get_uuid(mapping), LI_Z, NULL), LI_OK);
    else
        ck_assert_int_eq(li_mapping_set_enabled(w.engine, li_mapping_get_uuid(mapping), LI_Z, 0, NULL), LI_OK);
    li_engine_run_until_idle(w.engine, NULL);
    atomic_store(&fake.is_let, 1);
    wait_for("ChangeMessageVisibilityBatch", "\"ReceiptHandle\":\"r-a\",\"VisibilityTimeout\":0", 1);
    ck_assert_int_eq(f.runs, 0);
}
END_TEST

static li_invocation *held;

static int32_t hold(li_invocation *invocation, void *environment, void *user)
{
    (void)environment, (void)user;
    held = invocation;
    return LI_PENDING;
}

/* The engine's clock stands still: the batch that runs does not end. */
START_TEST(test_esm_24_what_a_long_poll_still_brings_does_not_wait_for_a_batch_that_runs)
{
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;
    li_mapping *mapping = NULL;
    int i;

    held = NULL;
    add_function(w.engine, "hold", hold, NULL);
    fake_say(&fake, "ReceiveMessage", 200, FAKE_WHOLE, "{\"Messages\":[" MESSAGE("a", "1") "]}");
    fake_say(&fake, "ReceiveMessage", 200, FAKE_LATE, "{\"Messages\":[" MESSAGE("b", "2") "]}");
    fake_always(&fake, "DeleteMessageBatch", "{\"Successful\":[" DELETED("0") "]}");
    spec.source_arn = li_z(_i ? ORDERS ".fifo" : ORDERS);
    spec.function = li_z("hold");
    ck_assert_int_eq(li_mapping_create(w.engine, &spec, &mapping, NULL), LI_OK);
    wait_for("ReceiveMessage", "", 2);
    li_engine_run_until_idle(w.engine, NULL);
    ck_assert_ptr_nonnull(held);
    ck_assert_int_eq(li_mapping_set_enabled(w.engine, li_mapping_get_uuid(mapping), LI_Z, 0, NULL), LI_OK);
    li_engine_run_until_idle(w.engine, NULL);
    atomic_store(&fake.is_let, 1);
    for (i = 0; i < 2000 && fake_count(&fake, "ChangeMessageVisibilityBatch",
                                       "\"ReceiptHandle\":\"r-b\",\"VisibilityTimeout\":0", NULL) == 0;
         i++) {
        li_engine_run_until_idle(w.engine, NULL);
        poll(NULL, 0, 1);
    }
    ck_assert_int_lt(i, 2000);
    li_invocation_respond(held, "{}", 2);
    wait_for("DeleteMessageBatch", "r-a", 1);
}
END_TEST

/* 2: ten messages of a group may have come, and a batch has five now. */
START_TEST(test_esm_26_esm_91_what_a_long_poll_still_brings_is_for_the_mapping_as_it_is_now)
{
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;
    li_mapping *mapping = NULL;
    char uuid[40];

    fake_say(&fake, "ReceiveMessage", 200, FAKE_LATE, "{\"Messages\":[" MESSAGE("a", "1") "]}");
    fake_always(&fake, "DeleteMessageBatch", "{\"Successful\":[" DELETED("0") "]}");
    spec.source_arn = li_z(_i ? ORDERS ".fifo" : ORDERS);
    spec.function = li_z("keep");
    ck_assert_int_eq(li_mapping_create(w.engine, &spec, &mapping, NULL), LI_OK);
    wait_for("ReceiveMessage", "", 1);
    snprintf(uuid, sizeof uuid, "%s", li_mapping_get_uuid(mapping));
    spec.replaces = li_z(uuid);
    spec.batch_size = _i == 2 ? 5 : 10;
    ck_assert_int_eq(li_mapping_create(w.engine, &spec, &mapping, NULL), LI_OK);
    wait_for("ReceiveMessage", "", 2);
    atomic_store(&fake.is_let, 1);
    wait_for(_i == 2 ? "ChangeMessageVisibilityBatch" : "DeleteMessageBatch", "r-a", 1);
    ck_assert_int_eq(f.runs, _i < 2);
}
END_TEST

/* Nobody but who runs this says where requests go: a redirect is an error, and the queue's URL only names it. */
START_TEST(test_rel_82_requests_go_to_the_places_that_were_given_and_nowhere_else)
{
    fake_say(&fake, "ReceiveMessage", 307, FAKE_WHOLE, "{}");
    fake_say(&fake, "ReceiveMessage", 200, FAKE_WHOLE, "{\"Messages\":[" MESSAGE("a", "1") "]}");
    fake_always(&fake, "DeleteMessageBatch", "{\"Successful\":[" DELETED("0") "]}");
    map(ORDERS);
    wait_for("DeleteMessageBatch", "r-a", 1);
    ck_assert_int_eq(fake_count(&fake, "elsewhere", "", NULL), 0);
    ck_assert_int_eq(f.runs, 1);
}
END_TEST

/* Ten messages are a full answer: there are more. Five batches may run, and the first one has begun. */
START_TEST(test_esm_76_receives_go_side_by_side_as_far_as_batches_can_start)
{
    int i;

    fake_say(
        &fake, "ReceiveMessage", 200, FAKE_WHOLE,
        "{\"Messages\":[" MESSAGE("a", "1") "," MESSAGE("b", "2") "," MESSAGE("c", "3") "," MESSAGE("d", "4") "," MESSAGE(
            "e", "5") "," MESSAGE("f", "6") "," MESSAGE("g",
                                                        "7") "," MESSAGE("h",
                                                                         "8") "," MESSAGE("i",
                                                                                          "9") "," MESSAGE("j",
                                                                                                           "10") "]}");
    for (i = 0; i < 2; i++)
        fake_say(&fake, "ReceiveMessage", 200, FAKE_NEVER, "");
    fake_always(&fake, "DeleteMessageBatch", "{}");
    map(ORDERS);
    wait_for("ReceiveMessage", "\"MaxNumberOfMessages\":10", 3);
    wait_for("DeleteMessageBatch", "r-j", 2);
    ck_assert_int_eq(fake_count(&fake, "ReceiveMessage", "", NULL), 3);
}
END_TEST

START_TEST(test_esm_94_esm_265_a_receive_whose_answer_was_lost_is_the_same_attempt)
{
    const char *attempts[2] = { "", "" };
    int i, n = 0;

    fake_say(&fake, "ReceiveMessage", 200, FAKE_CLOSES, "");
    map(ORDERS ".fifo");
    wait_for("ReceiveMessage", "ReceiveRequestAttemptId", 2);
    pthread_mutex_lock(&fake.lock);
    for (i = 0; i < fake.n_asked && n < 2; i++)
        if (strstr(fake.asked[i], "ReceiveMessage"))
            attempts[n++] = strstr(fake.asked[i], "ReceiveRequestAttemptId");
    pthread_mutex_unlock(&fake.lock);
    ck_assert_str_eq(attempts[0], attempts[1]);
}
END_TEST

/* A batch may wait for longer than the queue hides its messages. */
START_TEST(test_esm_82_a_queue_of_a_server_hides_messages_for_as_long_as_their_mapping_needs)
{
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;
    li_error err = LI_ERROR_INIT;

    fake_always(&fake, "GetQueueAttributes", "{\"Attributes\":{\"VisibilityTimeout\":\"31\"}}");
    fake_say(&fake, "ReceiveMessage", 200, FAKE_WHOLE, "{\"Messages\":[" MESSAGE("a", "1") "]}");
    fake_always(&fake, "DeleteMessageBatch", "{\"Successful\":[" DELETED("0") "]}");
    spec.source_arn = li_z(_i ? ORDERS ".fifo" : ORDERS);
    spec.function = li_z("keep");
    spec.window_ms = 2000;
    spec.properties = li_z("{\"ProvisionedPollerConfig\":{\"MinimumPollers\":2}}");
    ck_assert_msg(li_mapping_create(w.engine, &spec, NULL, &err) == LI_OK, "%s", err.text);
    wait_for("ReceiveMessage", "\"VisibilityTimeout\":62", 1);
    wait_for("DeleteMessageBatch", "r-a", 1);
    ck_assert_int_eq(f.runs, 1);
}
END_TEST

static void map_stream(const char *arn, const char *on_failure);

static li_status set_timeout(uint32_t timeout_ms, li_error *err)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;

    spec.name = li_z("keep");
    spec.timeout_ms = timeout_ms;
    return li_function_update(w.engine, &spec, LI_FUNCTION_SET_TIMEOUT, err);
}

START_TEST(test_esm_82_messages_are_hidden_for_longer_as_soon_as_their_function_may_run_for_longer)
{
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;
    li_error err = LI_ERROR_INIT;

    fake_always(&fake, "GetQueueAttributes", "{\"Attributes\":{\"VisibilityTimeout\":\"60\"}}");
    spec.source_arn = li_z(_i ? ORDERS ".fifo" : ORDERS);
    spec.function = li_z("keep");
    spec.window_ms = 40000;
    spec.properties = li_z("{\"ProvisionedPollerConfig\":{\"MinimumPollers\":2}}");
    ck_assert_msg(li_mapping_create(w.engine, &spec, NULL, &err) == LI_OK, "%s", err.text);
    wait_for("ReceiveMessage", "\"VisibilityTimeout\":100", 1);
    ck_assert_msg(set_timeout(50000, &err) == LI_OK, "%s", err.text);
    wait_for("ReceiveMessage", "\"VisibilityTimeout\":120", 1);
}
END_TEST

START_TEST(test_esm_39_gs_28_a_function_may_not_run_for_longer_than_the_queue_of_a_server_hides_messages)
{
    static const char text[] = "Queue visibility timeout: 20 seconds is less than Function timeout: 30 seconds";
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;
    li_error err = LI_ERROR_INIT;

    fake_always(&fake, "GetQueueAttributes", "{\"Attributes\":{\"VisibilityTimeout\":\"20\"}}");
    spec.source_arn = li_z(_i ? ORDERS ".fifo" : ORDERS);
    spec.function = li_z("keep");
    ck_assert_int_eq(li_mapping_create(w.engine, &spec, NULL, &err), LI_E_INVALID);
    ck_assert_str_eq(err.text, text);
    ck_assert_int_eq(set_timeout(20000, &err), LI_OK);
    ck_assert_msg(li_mapping_create(w.engine, &spec, NULL, &err) == LI_OK, "%s", err.text);
    ck_assert_int_eq(set_timeout(30000, &err), LI_E_INVALID);
    ck_assert_str_eq(err.text, text);
}
END_TEST

static void keep_reason(void *user, const li_mapping_info *info)
{
    snprintf(user, 60, "%s", info->reason);
}

/* The one mapping has it within 20 s of the server's time. */
static void wait_for_reason(const char *wanted)
{
    char reason[60] = "";
    int i;

    for (i = 0; i < 20000 && strcmp(reason, wanted) != 0; i++) {
        ck_assert_int_eq(li_clock_advance(w.clock, 10 * LI_MS_NS, NULL), LI_OK);
        li_engine_run_until_idle(w.engine, NULL);
        poll(NULL, 0, 1);
        li_mapping_each(w.engine, keep_reason, reason);
    }
    ck_assert_str_eq(reason, wanted);
}

START_TEST(test_esm_20_a_server_that_refuses_access_is_the_reason_of_its_mapping_until_it_is_well_again)
{
    fake_say(&fake, _i ? "GetRecords" : "ReceiveMessage", 403, FAKE_WHOLE, "{\"__type\":\"AccessDeniedException\"}");
    fake_always(&fake, "ListShards", "{\"Shards\":[{\"ShardId\":\"shardId-000000000000\"}]}");
    fake_always(&fake, "GetShardIterator", "{\"ShardIterator\":\"i\"}");
    fake_always(&fake, "GetRecords", "{\"Records\":[],\"NextShardIterator\":\"i\",\"MillisBehindLatest\":0}");
    if (_i)
        map_stream("arn:aws:kinesis:us-east-1:000000000000:stream/clicks", NULL);
    else
        map(ORDERS);
    wait_for_reason("EVENT_SOURCE_AUTHZ_ERROR");
    wait_for_reason("USER_INITIATED");
}
END_TEST

START_TEST(test_a_queue_whose_place_was_named_is_read_there_and_not_the_local_one)
{
    li_local_queue *local = add_queue(w.engine, "orders");

    ck_assert_int_eq(li_local_queue_send(local, "here", 4, NULL, 0, NULL), LI_OK);
    fake_say(&fake, "ReceiveMessage", 200, FAKE_WHOLE, "{\"Messages\":[" MESSAGE("a", "there") "]}");
    fake_always(&fake, "DeleteMessageBatch", "{\"Successful\":[" DELETED("0") "]}");
    map(ORDERS);
    wait_for("DeleteMessageBatch", "r-a", 1);
    check_contains(f.event, "there");
    ck_assert_uint_eq(li_local_queue_count(local), 1);
}
END_TEST

START_TEST(test_esm_10_a_queue_that_is_not_there_is_said_when_its_mapping_is_made)
{
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;
    li_error err = LI_ERROR_INIT;

    fake_say(&fake, "GetQueueAttributes", 400, FAKE_WHOLE, "{\"__type\":\"com.amazonaws.sqs#QueueDoesNotExist\"}");
    fake_say(&fake, "GetQueueUrl", 403, FAKE_WHOLE, "{\"__type\":\"com.amazonaws.sqs#AccessDenied\"}");
    spec.source_arn = li_z(ORDERS);
    spec.function = li_z("keep");
    ck_assert_int_eq(li_mapping_create(w.engine, &spec, NULL, &err), LI_E_INVALID);
    check_contains(err.text, "AWS.SimpleQueueService.NonExistentQueue");
}
END_TEST

static void keep_text(void *host, li_status status, const char *reason, const char *text)
{
    (void)status, (void)reason;
    snprintf(host, 100, "%s", text);
}

START_TEST(test_esm_20_a_queue_that_is_gone_is_told_by_the_name_of_the_error)
{
    lii_aws_request gone = { .code = "QueueDoesNotExist" };
    lii_aws_health health = { 0, 0 };
    lii_aws_failure last = { 0 };
    char text[100] = "";
    li_source_host host = { .size = sizeof host, .host = text, .state = keep_text };

    lii_aws_tell(&host, &health, &last, &gone, LI_E_NOT_FOUND);
    ck_assert_str_eq(text, "PROBLEM: Connection error. The request failed: QueueDoesNotExist");
}
END_TEST

/* ---- streams */

#define CLICKS "arn:aws:kinesis:us-east-1:000000000000:stream/clicks"
#define PEOPLE "arn:aws:dynamodb:us-east-1:000000000000:table/people/stream/1"
#define RECORD(n) "{\"PartitionKey\":\"k\",\"SequenceNumber\":\"" n "\",\"Data\":\"eA==\",\"ApproximateArrivalTimestamp\":1.7E9}"

static void map_stream(const char *arn, const char *on_failure)
{
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;
    li_error err = LI_ERROR_INIT;

    spec.source_arn = li_z(arn);
    spec.function = li_z("keep");
    spec.position = LI_POSITION_TRIM_HORIZON;
    spec.response_types = f.response ? LI_MAPPING_REPORT_BATCH_ITEM_FAILURES : 0;
    if (on_failure) {
        spec.on_failure = li_z(on_failure);
        spec.max_attempts = 1;
    }
    ck_assert_msg(li_mapping_create(w.engine, &spec, NULL, &err) == LI_OK, "%s", err.text);
}

static void wait_for_runs(int n)
{
    int i;

    for (i = 0; i < 20000 && f.runs < n; i++) {
        ck_assert_int_eq(li_clock_advance(w.clock, 10 * LI_MS_NS, NULL), LI_OK);
        li_engine_run_until_idle(w.engine, NULL);
        poll(NULL, 0, 1);
    }
    ck_assert_int_ge(f.runs, n);
}

START_TEST(test_esm_109_esm_270_esm_273_gs_16_an_iterator_that_has_expired_is_made_again_behind_the_last_record)
{
    fake_always(&fake, "ListShards", "{\"Shards\":[{\"ShardId\":\"shardId-000000000000\"}]}");
    fake_always(&fake, "GetShardIterator", "{\"ShardIterator\":\"i\"}");
    fake_say(&fake, "GetRecords", 200, FAKE_WHOLE,
             "{\"Records\":[" RECORD("7") "],\"NextShardIterator\":\"i\",\"MillisBehindLatest\":0}");
    fake_say(&fake, "GetRecords", 400, FAKE_WHOLE, "{\"__type\":\"ExpiredIteratorException\"}");
    fake_say(&fake, "GetRecords", 200, FAKE_WHOLE,
             "{\"Records\":[" RECORD("8") "],\"NextShardIterator\":\"i\",\"MillisBehindLatest\":0}");
    fake_always(&fake, "GetRecords", "{\"Records\":[],\"NextShardIterator\":\"i\",\"MillisBehindLatest\":0}");
    map_stream(CLICKS, NULL);
    wait_for_runs(2);
    ck_assert_int_eq(fake_count(&fake, "Kinesis_20131202.GetShardIterator", "TRIM_HORIZON", NULL), 1);
    ck_assert_int_eq(
        fake_count(&fake, "GetShardIterator", "\"AFTER_SEQUENCE_NUMBER\",\"StartingSequenceNumber\":\"7\"", NULL), 1);
    check_contains(f.event, "\"sequenceNumber\":\"8\"");
}
END_TEST

START_TEST(test_esm_272_when_a_shard_has_ended_its_children_are_looked_for)
{
    fake_say(&fake, "ListShards", 200, FAKE_WHOLE, "{\"Shards\":[{\"ShardId\":\"shardId-000000000000\"}]}");
    fake_always(&fake, "ListShards",
                "{\"Shards\":[{\"ShardId\":\"shardId-000000000000\"},{\"ShardId\":\"shardId-000000000001\","
                "\"ParentShardId\":\"shardId-000000000000\"}]}");
    fake_always(&fake, "GetShardIterator", "{\"ShardIterator\":\"i\"}");
    fake_say(&fake, "GetRecords", 200, FAKE_WHOLE, "{\"Records\":[" RECORD("7") "],\"MillisBehindLatest\":0}");
    fake_say(&fake, "GetRecords", 200, FAKE_WHOLE,
             "{\"Records\":[" RECORD("8") "],\"NextShardIterator\":\"i\",\"MillisBehindLatest\":0}");
    fake_always(&fake, "GetRecords", "{\"Records\":[],\"NextShardIterator\":\"i\",\"MillisBehindLatest\":0}");
    map_stream(CLICKS, NULL);
    wait_for_runs(2);
    check_contains(f.event, "\"eventID\":\"shardId-000000000001:8\"");
}
END_TEST

/* It was closed, and its records were older than the stream keeps them: the service knows it no more. */
START_TEST(test_esm_106_esm_272_a_shard_that_has_expired_is_over_and_its_child_is_read)
{
    fake_say(&fake, "ListShards", 200, FAKE_WHOLE,
             "{\"Shards\":[{\"ShardId\":\"shardId-000000000000\"},{\"ShardId\":\"shardId-000000000001\","
             "\"ParentShardId\":\"shardId-000000000000\"}]}");
    fake_always(&fake, "ListShards",
                "{\"Shards\":[{\"ShardId\":\"shardId-000000000001\",\"ParentShardId\":\"shardId-000000000000\"}]}");
    fake_say(&fake, "GetShardIterator", 400, FAKE_WHOLE, "{\"__type\":\"ResourceNotFoundException\"}");
    fake_always(&fake, "GetShardIterator", "{\"ShardIterator\":\"i\"}");
    fake_say(&fake, "GetRecords", 200, FAKE_WHOLE,
             "{\"Records\":[" RECORD("8") "],\"NextShardIterator\":\"i\",\"MillisBehindLatest\":0}");
    fake_always(&fake, "GetRecords", "{\"Records\":[],\"NextShardIterator\":\"i\",\"MillisBehindLatest\":0}");
    map_stream(CLICKS, NULL);
    wait_for_runs(1);
    check_contains(f.event, "\"eventID\":\"shardId-000000000001:8\"");
    wait_for_reason("USER_INITIATED");
    ck_assert_int_eq(fake_count(&fake, "GetShardIterator", "shardId-000000000000", NULL), 1);
}
END_TEST

/* A server that keeps nothing was started again, and the stream was made again: sequence numbers of before are none of
 * it. */
START_TEST(test_a_new_stream_with_the_name_of_one_that_was_deleted_is_read_from_its_first_record)
{
    fake_say(&fake, "DescribeStreamSummary", 200, FAKE_WHOLE,
             "{\"StreamDescriptionSummary\":{\"StreamCreationTimestamp\":1000}}");
    fake_always(&fake, "DescribeStreamSummary", "{\"StreamDescriptionSummary\":{\"StreamCreationTimestamp\":2000}}");
    fake_always(&fake, "ListShards", "{\"Shards\":[{\"ShardId\":\"shardId-000000000000\"}]}");
    fake_always(&fake, "GetShardIterator", "{\"ShardIterator\":\"i\"}");
    fake_always(&fake, "Iterator {\"ShardId\":\"shardId-000000000000\",\"ShardIteratorType\":\"A",
                _i ? "{\"__type\":\"InvalidArgumentException\"}" : "{\"__type\":\"ResourceNotFoundException\"}");
    fake.answers[fake.n_answers - 1].status = 400;
    fake_say(&fake, "GetRecords", 200, FAKE_WHOLE,
             "{\"Records\":[" RECORD("7") "],\"NextShardIterator\":\"i\",\"MillisBehindLatest\":0}");
    fake_say(&fake, "GetRecords", 400, FAKE_WHOLE, "{\"__type\":\"ResourceNotFoundException\"}");
    fake_say(&fake, "GetRecords", 200, FAKE_WHOLE,
             "{\"Records\":[" RECORD("3") "],\"NextShardIterator\":\"i\",\"MillisBehindLatest\":0}");
    fake_always(&fake, "GetRecords", "{\"Records\":[],\"NextShardIterator\":\"i\",\"MillisBehindLatest\":0}");
    map_stream(CLICKS, NULL);
    wait_for_runs(2);
    check_contains(f.event, "\"sequenceNumber\":\"3\"");
    ck_assert_int_eq(fake_count(&fake, "GetShardIterator", "TRIM_HORIZON", NULL), 2);
    wait_for_reason("USER_INITIATED");
}
END_TEST

#define TWO "{\"Shards\":[{\"ShardId\":\"a\"},{\"ShardId\":\"b\"}]}"
#define OF_A "GetShardIterator {\"ShardId\":\"a\""
#define FROM_A "GetRecords {\"ShardIterator\":\"a\""

/* A proxy answers for the server with 404, also when shards are listed. The next list, when b has ended, says nothing
 * of that time. */
START_TEST(test_esm_109_a_shard_that_was_not_found_for_a_moment_keeps_its_place)
{
    fake_say(&fake, "ListShards", 200, FAKE_WHOLE, TWO);
    fake_say(&fake, "ListShards", 404, FAKE_WHOLE, "{}");
    fake_always(&fake, "ListShards", TWO);
    fake_always(&fake, "GetShardIterator", "{\"ShardIterator\":\"b\"}");
    fake_say(&fake, OF_A, 200, FAKE_WHOLE, "{\"ShardIterator\":\"a\"}");
    fake_say(&fake, OF_A, 404, FAKE_WHOLE, "{}");
    fake_always(&fake, OF_A, "{\"ShardIterator\":\"a\"}");
    fake_say(&fake, "GetRecords {\"ShardIterator\":\"b\"", 200, FAKE_LATE, "{\"Records\":[],\"MillisBehindLatest\":0}");
    fake_say(&fake, FROM_A, 200, FAKE_WHOLE,
             "{\"Records\":[" RECORD("7") "],\"NextShardIterator\":\"a\",\"MillisBehindLatest\":0}");
    fake_say(&fake, FROM_A, 404, FAKE_WHOLE, "{}");
    fake_always(&fake, FROM_A, "{\"Records\":[],\"NextShardIterator\":\"a\",\"MillisBehindLatest\":0}");
    map_stream(CLICKS, NULL);
    wait_for("GetRecords", "\"ShardIterator\":\"a\"", 3);
    wait_for("ListShards", "", 3); /* the one that failed is retried */
    atomic_store(&fake.is_let, 1);
    wait_for("ListShards", "", 4);
    /* its answer was read */
    wait_for("GetRecords", "\"ShardIterator\":\"a\"",
             fake_count(&fake, "GetRecords", "\"ShardIterator\":\"a\"", NULL) + 2);
    fake_say(&fake, FROM_A, 400, FAKE_WHOLE, "{\"__type\":\"ExpiredIteratorException\"}");
    wait_for("GetShardIterator", "\"ShardId\":\"a\"", 4);
    ck_assert_int_eq(
        fake_count(&fake, "GetShardIterator", "\"ShardId\":\"a\",\"ShardIteratorType\":\"TRIM_HORIZON\"", NULL), 1);
    ck_assert_int_eq(f.runs, 1);
}
END_TEST

/* 1: the server is there and refuses. The engine's clock stands still. */
START_TEST(test_esm_110_a_stream_without_shards_is_asked_for_them_after_a_while_and_not_at_once)
{
    int i;

    lii_aws_clock_speed = 1;
    fake_always(&fake, "DescribeStream", "{\"StreamDescription\":{\"Shards\":[]}}");
    fake.answers[fake.n_answers - 1].status = _i ? 500 : 200;
    fake_always(&fake, "GetShardIterator", "{\"ShardIterator\":\"i\"}");
    fake_say(&fake, "GetRecords", 200, FAKE_WHOLE,
             "{\"Records\":[{\"eventID\":\"e\",\"dynamodb\":{\"SequenceNumber\":\"5\"}}],\"NextShardIterator\":\"i\"}");
    fake_always(&fake, "GetRecords", "{\"Records\":[],\"NextShardIterator\":\"i\"}");
    map_stream(PEOPLE, NULL);
    for (i = 0; i < 200; i++) {
        li_engine_run_until_idle(w.engine, NULL);
        poll(NULL, 0, 1);
    }
    ck_assert_int_lt(fake_count(&fake, "DescribeStream", "", NULL), 6);
    fake_always(&fake, "DescribeStream", "{\"StreamDescription\":{\"Shards\":[{\"ShardId\":\"shardId-1\"}]}}");
    wait_for_runs(1);
}
END_TEST

static void count_event(void *host, int32_t event, const li_source_lane *lane, uint64_t deadline_ms)
{
    (void)lane, (void)deadline_ms;
    atomic_fetch_add((atomic_int *)host, event == LI_SOURCE_LANES);
}

/* A mapping reads the names of its lanes after it was given them, and meanwhile another list may come: a sanitizer
 * would see it. */
START_TEST(test_esm_272_names_of_shards_stay_until_the_mapping_asks_for_its_lanes_again)
{
    atomic_int lists = 0;
    li_endpoint there = { .size = sizeof there };
    li_source_host host = {
        .size = sizeof host, .host = &lists, .post_event = count_event, .region = "us-east-1", .source_arn = CLICKS
    };
    li_source_position from = { .size = sizeof from, .kind = LI_POSITION_TRIM_HORIZON };
    lii_aws *client = lii_aws_new(&lii_malloc_allocator);
    li_source_lane lanes[2], unknown = { .size = sizeof unknown };
    lii_aws_endpoint *places = NULL;
    li_error err = LI_ERROR_INIT;
    char uri[60];
    li_source source;
    lii_arn arn;
    size_t n = 0;

    fake_say(&fake, "ListShards", 200, FAKE_WHOLE, TWO);
    fake_always(&fake, "ListShards", "{\"Shards\":[{\"ShardId\":\"b\"}]}");
    snprintf(uri, sizeof uri, "http://127.0.0.1:%d", fake.port);
    there.service = li_z("kinesis");
    there.target = li_z("arn:aws:kinesis:");
    there.uri = li_z(uri);
    ck_assert_int_eq(lii_aws_endpoint_add(client, &places, &there, &err), LI_OK);
    ck_assert_int_eq(lii_aws_arn_read(CLICKS, strlen(CLICKS), &arn), 0);
    ck_assert_int_eq(lii_shards_source_make(places, CLICKS, &arn, &source), LI_OK);
    ck_assert_int_eq(source.ops->open(source.self, &host, &err), LI_OK);
    ck_assert_int_eq(source.ops->lanes(source.self, lanes, 2, &n), LI_OK);
    ck_assert_uint_eq(n, 2);
    unknown.id = lii_slice("c", 1);
    ck_assert_int_eq(source.ops->start(source.self, &unknown, &from), LI_E_NOT_FOUND); /* which asks for another list */
    WAIT_WHILE(atomic_load(&lists) < 2)
        poll(NULL, 0, 1);
    ck_assert_int_eq(lanes[0].id.ptr[0], 'a');
    ck_assert_int_eq(source.ops->lanes(source.self, lanes, 2, &n), LI_OK);
    ck_assert_uint_eq(n, 1);
    ck_assert_int_eq(lanes[0].id.ptr[0], 'b');
    source.ops->close(source.self);
    source.ops->free(source.self);
    lii_aws_stop(client);
    lii_aws_endpoints_free(places);
    lii_aws_free(client);
}
END_TEST

static void keep_result(void *user, const char *data, size_t len)
{
    const char *result = memmem(data, len, "\"result\":\"", 10);

    snprintf(user, 100, "%.*s", result ? (int)(data + len - result) : 0, result);
}

static void find_result(void *user, const li_mapping_info *info)
{
    li_mapping_settings(w.engine, info->uuid, LI_Z, keep_result, user);
}

START_TEST(test_esm_21_the_result_of_a_mapping_whose_stream_is_gone_is_no_longer_that_of_its_last_batch)
{
    static const char *const actions[] = { "GetRecords", "GetShardIterator", "ListShards" };
    char result[100] = "";
    int i;

    fake_say(&fake, "ListShards", 200, FAKE_WHOLE, "{\"Shards\":[{\"ShardId\":\"shardId-000000000000\"}]}");
    fake_say(&fake, "GetShardIterator", 200, FAKE_WHOLE, "{\"ShardIterator\":\"i\"}");
    fake_say(&fake, "GetRecords", 200, FAKE_WHOLE,
             "{\"Records\":[" RECORD("7") "],\"NextShardIterator\":\"i\",\"MillisBehindLatest\":0}");
    for (i = 0; i < 3; i++) {
        fake_always(&fake, actions[i], "{\"__type\":\"ResourceNotFoundException\"}");
        fake.answers[fake.n_answers - 1].status = 400;
    }
    map_stream(CLICKS, NULL);
    wait_for_runs(1);
    for (i = 0; i < 20000 && !strstr(result, "PROBLEM: Connection error. "); i++) {
        ck_assert_int_eq(li_clock_advance(w.clock, 10 * LI_MS_NS, NULL), LI_OK);
        li_engine_run_until_idle(w.engine, NULL);
        poll(NULL, 0, 1);
        li_mapping_each(w.engine, find_result, result);
    }
    check_contains(result, "PROBLEM: Connection error. ");
}
END_TEST

START_TEST(test_esm_102_esm_271_refused_throughput_is_asked_for_again_and_no_trouble_of_the_mapping)
{
    fake_always(&fake, "ListShards", "{\"Shards\":[{\"ShardId\":\"shardId-000000000000\"}]}");
    fake_always(&fake, "GetShardIterator", "{\"ShardIterator\":\"i\"}");
    fake_say(&fake, "GetRecords", 400, FAKE_WHOLE, "{\"__type\":\"ProvisionedThroughputExceededException\"}");
    fake_say(&fake, "GetRecords", 400, FAKE_WHOLE, "{\"__type\":\"ProvisionedThroughputExceededException\"}");
    fake_say(&fake, "GetRecords", 200, FAKE_HALF, "{\"Records\":[" RECORD("7") "],\"NextShardIterator\":\"i\"}");
    fake_say(&fake, "GetRecords", 200, FAKE_WHOLE, "{\"Records\":[" RECORD("7") "],\"NextShardIterator\":\"i\"}");
    fake_always(&fake, "GetRecords", "{\"Records\":[],\"NextShardIterator\":\"i\"}");
    map_stream(CLICKS, NULL);
    wait_for_runs(1);
    ck_assert_int_eq(f.runs, 1);
    ck_assert_int_eq(fake_count(&fake, "GetRecords", "\"Limit\":10000,", NULL),
                     fake_count(&fake, "GetRecords", "", NULL));
}
END_TEST

START_TEST(test_esm_110_esm_111_a_change_of_a_table_keeps_its_values_and_has_whole_seconds)
{
    fake_always(&fake, "DescribeStream", "{\"StreamDescription\":{\"Shards\":[{\"ShardId\":\"shardId-1\"}]}}");
    fake_always(&fake, "GetShardIterator", "{\"ShardIterator\":\"i\"}");
    fake_say(
        &fake, "GetRecords", 200, FAKE_WHOLE,
        "{\"Records\":[{\"eventID\":\"e\",\"eventName\":\"INSERT\",\"dynamodb\":{\"ApproximateCreationDateTime\":1700000000.9,"
        "\"Keys\":{\"id\":{\"N\":\"1.0\"}},\"SequenceNumber\":\"5\"}}],\"NextShardIterator\":\"i\"}");
    fake_always(&fake, "GetRecords", "{\"Records\":[],\"NextShardIterator\":\"i\"}");
    map_stream(PEOPLE, NULL);
    wait_for_runs(1);
    ck_assert_str_eq(
        f.event,
        "{\"Records\":[{\"eventID\":\"e\",\"eventName\":\"INSERT\",\"dynamodb\":{\"ApproximateCreationDateTime\":1700000000.0,"
        "\"Keys\":{\"id\":{\"N\":\"1.0\"}},\"SequenceNumber\":\"5\"},\"eventSourceARN\":\"" PEOPLE "\"}]}");
}
END_TEST

START_TEST(test_the_time_of_a_change_may_be_text_as_in_an_old_moto)
{
    fake_always(&fake, "DescribeStream", "{\"StreamDescription\":{\"Shards\":[{\"ShardId\":\"shardId-1\"}]}}");
    fake_always(&fake, "GetShardIterator", "{\"ShardIterator\":\"i\"}");
    fake_say(&fake, "GetRecords", 200, FAKE_WHOLE,
             "{\"Records\":[{\"dynamodb\":{\"ApproximateCreationDateTime\":\"2023-11-14T22:13:20.123456\","
             "\"SequenceNumber\":\"5\"}}],\"NextShardIterator\":\"i\"}");
    fake_always(&fake, "GetRecords", "{\"Records\":[],\"NextShardIterator\":\"i\"}");
    map_stream(PEOPLE, NULL);
    wait_for_runs(1);
    check_contains(f.event, "\"ApproximateCreationDateTime\":1700000000.0,");
}
END_TEST

START_TEST(test_esm_110_an_item_whose_time_was_over_says_who_deleted_it_as_lambda_spells_it)
{
    fake_always(&fake, "DescribeStream", "{\"StreamDescription\":{\"Shards\":[{\"ShardId\":\"shardId-1\"}]}}");
    fake_always(&fake, "GetShardIterator", "{\"ShardIterator\":\"i\"}");
    fake_say(
        &fake, "GetRecords", 200, FAKE_WHOLE,
        "{\"Records\":[{\"eventName\":\"REMOVE\",\"userIdentity\":{\"PrincipalId\":\"dynamodb.amazonaws.com\",\"Type\":\"Service\"},"
        "\"dynamodb\":{\"SequenceNumber\":\"5\"}}],\"NextShardIterator\":\"i\"}");
    fake_always(&fake, "GetRecords", "{\"Records\":[],\"NextShardIterator\":\"i\"}");
    map_stream(PEOPLE, NULL);
    wait_for_runs(1);
    check_contains(f.event, "\"userIdentity\":{\"principalId\":\"dynamodb.amazonaws.com\",\"type\":\"Service\"},");
}
END_TEST

START_TEST(test_esm_113_a_table_has_no_positions_by_time)
{
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;
    li_error err = LI_ERROR_INIT;

    spec.source_arn = li_z(PEOPLE);
    spec.function = li_z("keep");
    spec.position = LI_POSITION_TIME;
    spec.position_ms = 1700000000000;
    ck_assert_int_eq(li_mapping_create(w.engine, &spec, NULL, &err), LI_E_VALIDATION);
    check_contains(err.text, "Unsupported starting position for arn type: " PEOPLE);
}
END_TEST

#define CHANGE(n) "{\"eventID\":\"e\",\"dynamodb\":{\"ApproximateCreationDateTime\":1.7E9,\"SequenceNumber\":\"" n "\"}}"

/* The first shard ends with its record: its answer names no iterator. */
START_TEST(test_esm_112_esm_280_a_child_shard_of_a_table_is_read_once_its_parent_has_ended)
{
    fake_always(
        &fake, "DynamoDBStreams_20120810.DescribeStream",
        "{\"StreamDescription\":{\"Shards\":[{\"ShardId\":\"shardId-2\",\"ParentShardId\":\"shardId-1\"},{\"ShardId\":\"shardId-1\"}]}}");
    fake_always(&fake, "GetShardIterator", "{\"ShardIterator\":\"i\"}");
    fake_say(&fake, "GetRecords", 200, FAKE_WHOLE, "{\"Records\":[" CHANGE("5") "]}");
    fake_say(&fake, "GetRecords", 200, FAKE_WHOLE, "{\"Records\":[" CHANGE("6") "],\"NextShardIterator\":\"i\"}");
    fake_always(&fake, "GetRecords", "{\"Records\":[],\"NextShardIterator\":\"i\"}");
    f.fail_times = 1;
    map_stream(PEOPLE, NULL);
    wait_for_runs(1);
    check_contains(f.event, "\"SequenceNumber\":\"5\"");
    ck_assert_int_eq(fake_count(&fake, "GetShardIterator", "shardId-2", NULL), 0);
    wait_for_runs(3);
    check_contains(f.event, "\"SequenceNumber\":\"6\"");
    ck_assert_int_eq(fake_count(&fake, "GetShardIterator", "shardId-2\",\"ShardIteratorType\":\"TRIM_HORIZON\"", NULL),
                     1);
}
END_TEST

START_TEST(test_esm_281_a_place_that_was_trimmed_is_the_oldest_record_that_there_is)
{
    fake_always(&fake, "DescribeStream", "{\"StreamDescription\":{\"Shards\":[{\"ShardId\":\"shardId-1\"}]}}");
    fake_always(&fake, "GetShardIterator", "{\"ShardIterator\":\"i\"}");
    fake_say(&fake, "GetRecords", 200, FAKE_WHOLE, "{\"Records\":[" CHANGE("5") "],\"NextShardIterator\":\"i\"}");
    fake_say(&fake, "GetRecords", 400, FAKE_WHOLE, "{\"__type\":\"TrimmedDataAccessException\"}");
    fake_say(&fake, "GetRecords", 200, FAKE_WHOLE, "{\"Records\":[" CHANGE("900") "],\"NextShardIterator\":\"i\"}");
    fake_always(&fake, "GetRecords", "{\"Records\":[],\"NextShardIterator\":\"i\"}");
    map_stream(PEOPLE, NULL);
    wait_for_runs(2);
    check_contains(f.event, "\"SequenceNumber\":\"900\"");
    ck_assert_int_eq(fake_count(&fake, "GetShardIterator", "TRIM_HORIZON", NULL), 2);
}
END_TEST

/* As texts, 10 would come before 9. */
START_TEST(test_esm_181_of_reported_numbers_the_lowest_counts_and_not_the_first_of_the_alphabet)
{
    fake_always(&fake, "ListShards", "{\"Shards\":[{\"ShardId\":\"shardId-000000000000\"}]}");
    fake_always(&fake, "GetShardIterator", "{\"ShardIterator\":\"i\"}");
    fake_say(&fake, "GetRecords", 200, FAKE_WHOLE,
             "{\"Records\":[" RECORD("8") "," RECORD("9") "," RECORD("10") "],\"NextShardIterator\":\"i\"}");
    fake_always(&fake, "GetRecords", "{\"Records\":[],\"NextShardIterator\":\"i\"}");
    f.response = "{\"batchItemFailures\":[{\"itemIdentifier\":\"10\"},{\"itemIdentifier\":\"9\"}]}";
    map_stream(CLICKS, NULL);
    wait_for_runs(2);
    check_lacks(f.event, "\"sequenceNumber\":\"8\"");
    check_contains(f.event, "\"sequenceNumber\":\"9\"");
}
END_TEST

START_TEST(test_esm_203_a_batch_that_was_given_up_goes_into_a_bucket_with_its_event)
{
    const char *object = NULL;

    f.fail_times = 1;
    fake_always(&fake, "ListShards", "{\"Shards\":[{\"ShardId\":\"shardId-000000000000\"}]}");
    fake_always(&fake, "GetShardIterator", "{\"ShardIterator\":\"i\"}");
    fake_say(&fake, "GetRecords", 200, FAKE_WHOLE, "{\"Records\":[" RECORD("7") "],\"NextShardIterator\":\"i\"}");
    fake_always(&fake, "GetRecords", "{\"Records\":[],\"NextShardIterator\":\"i\"}");
    map_stream(CLICKS, "arn:aws:s3:::failures");
    wait_for("PUT /failures/aws/lambda/", "RetryAttemptsExhausted", 1);
    fake_count(&fake, "PUT ", "", &object);
    check_contains(object, "/shardId-000000000000/20");
    check_contains(object, "\"payload\":\"{\\\"Records\\\":[{\\\"kinesis\\\"");
}
END_TEST

/* ---- what servers may do: behind each fault all is well, and the record arrives, once */

static const struct {
    const char *what, *arn, *action;
    int status, how;
    const char *answer;
} faults[] = {
    { "credentials are refused", CLICKS, "ListShards", 400, FAKE_WHOLE,
      "{\"__type\":\"UnrecognizedClientException\"}" },
    { "the list of shards is a page", CLICKS, "ListShards", 200, FAKE_WHOLE, "<html>sign in</html>" },
    { "there is no shard yet", CLICKS, "ListShards", 200, FAKE_WHOLE, "{\"Shards\":[]}" },
    { "an iterator is none", CLICKS, "GetShardIterator", 200, FAKE_WHOLE, "{}" },
    { "an iterator is refused", CLICKS, "GetShardIterator", 403, FAKE_WHOLE, "no" },
    { "records are no list", CLICKS, "GetRecords", 200, FAKE_WHOLE, "{\"Records\":3,\"NextShardIterator\":\"i\"}" },
    { "a record has no data", CLICKS, "GetRecords", 200, FAKE_WHOLE,
      "{\"Records\":[{\"SequenceNumber\":\"7\"}],\"NextShardIterator\":\"i\"}" },
    { "data is no base64", CLICKS, "GetRecords", 200, FAKE_WHOLE,
      "{\"Records\":[{\"PartitionKey\":\"k\",\"SequenceNumber\":\"7\",\"Data\":\"=\"}],\"NextShardIterator\":\"i\"}" },
    { "half an answer", CLICKS, "GetRecords", 200, FAKE_HALF,
      "{\"Records\":[" RECORD("7") "],\"NextShardIterator\":\"i\"}" },
    { "the connection ends", CLICKS, "GetRecords", 200, FAKE_CLOSES, "" },
    { "the server is broken", CLICKS, "GetRecords", 500, FAKE_WHOLE, "" },
    { "the position was trimmed", CLICKS, "GetRecords", 400, FAKE_WHOLE,
      "{\"__type\":\"TrimmedDataAccessException\"}" },
    { "a queue is refused", ORDERS, "ReceiveMessage", 403, FAKE_WHOLE,
      "{\"__type\":\"com.amazonaws.sqs#AccessDenied\"}" },
    { "a message is not an object", ORDERS, "ReceiveMessage", 200, FAKE_WHOLE, "{\"Messages\":[3]}" },
    { "messages are no list", ORDERS, "ReceiveMessage", 200, FAKE_WHOLE, "[]" },
};

START_TEST(test_gs_33_behind_each_fault_of_a_server_the_record_arrives)
{
    fake_say(&fake, faults[_i].action, faults[_i].status, faults[_i].how, faults[_i].answer);
    fake_always(&fake, "ListShards", "{\"Shards\":[{\"ShardId\":\"shardId-000000000000\"}]}");
    fake_always(&fake, "GetShardIterator", "{\"ShardIterator\":\"i\"}");
    fake_say(&fake, "GetRecords", 200, FAKE_WHOLE, "{\"Records\":[" RECORD("7") "],\"NextShardIterator\":\"i\"}");
    fake_always(&fake, "GetRecords", "{\"Records\":[],\"NextShardIterator\":\"i\"}");
    fake_say(&fake, "ReceiveMessage", 200, FAKE_WHOLE, "{\"Messages\":[" MESSAGE("a", "1") "]}");
    fake_always(&fake, "DeleteMessageBatch", "{\"Successful\":[" DELETED("0") "]}");
    if (strcmp(faults[_i].arn, ORDERS) == 0)
        map(ORDERS);
    else
        map_stream(CLICKS, NULL);
    wait_for_runs(1);
    ck_assert_msg(strstr(f.event, "\"sequenceNumber\":\"7\"") || strstr(f.event, "\"messageId\":\"a\""), "%s: %s",
                  faults[_i].what, f.event);
    ck_assert_int_eq(fake_count(&fake, faults[_i].action, "", NULL) > 1, 1);
    ck_assert_int_eq(f.runs, 1);
}
END_TEST

START_TEST(test_connecting_refuses_a_service_that_the_library_has_no_client_for)
{
    static const li_part storage = { .size = sizeof storage, .version = 1, .name = "tape" };
    li_endpoint endpoint = {
        .size = sizeof endpoint, .service = li_z("kafka"), .target = li_z("arn:aws:kafka:"), .uri = li_z("kafka://h:1")
    };
    li_error err = LI_ERROR_INIT;

    ck_assert_int_eq(li_engine_connect(w.engine, li_part_aws(), &endpoint, 1, &err), LI_E_NOTSUP);
    check_contains(err.text, "no client for the service \"kafka\"; it has: sqs");
    ck_assert_int_eq(li_engine_connect(w.engine, &storage, &endpoint, 1, &err), LI_E_NOTSUP);
    check_contains(err.text, "li_part_open");
    ck_assert_int_eq(li_engine_connect(w.engine, NULL, &endpoint, 1, &err), LI_E_INVALID);
    ck_assert_int_eq(li_engine_connect(NULL, li_part_aws(), &endpoint, 1, &err), LI_E_INVALID);
}
END_TEST

/* ---- records */

/* In a form, $ stands for a random text, * for random base64, # for a digit, and @ for a number that increases. */
static void add_random(lii_buf *out, lii_random *random, const char *form)
{
    static const char *const pieces[] = { "a", " ", "\\\"", "\\\\", "\\n", "\\u00e9", "\\ud83d\\ude00", "\xc3\xa9" };
    char bytes[9];

    for (; *form; form++) {
        if (*form == '$') {
            for (size_t n = random_below(random, 5); n > 0; n--)
                lii_buf_add_z(out, pieces[random_below(random, sizeof pieces / sizeof pieces[0])]);
        } else if (*form == '*') {
            lii_base64(out, bytes, random_bytes(random, bytes, sizeof bytes));
        } else if (*form == '#') {
            lii_buf_add_u64(out, random_below(random, 10));
        } else if (*form == '@') {
            lii_buf_add_u64(out, out->len);
        } else {
            lii_buf_add_byte(out, *form);
        }
    }
}

#define RANDOM_MESSAGE(more) \
    "{\"MessageId\":\"@\",\"Body\":\"$\",\"Attributes\":{\"SentTimestamp\":\"1###\",\"ApproximateReceiveCount\":\"1#\"," \
    "\"MessageGroupId\":\"g$\"" more "},\"MessageAttributes\":{\"a$\":{\"DataType\":\"String\",\"StringValue\":\"$\"}," \
    "\"b\":{\"DataType\":\"Binary.#\",\"BinaryValue\":\"*\"}}}"

static const struct {
    const char *arn, *form;
    unsigned left_out;
} random_sources[] = {
    { ORDERS, RANDOM_MESSAGE(""), 0 },
    { ORDERS ".fifo", RANDOM_MESSAGE(",\"SequenceNumber\":\"@\""), 0 },
    { CLICKS,
      "{\"PartitionKey\":\"$\",\"SequenceNumber\":\"@\",\"Data\":\"*\",\"ApproximateArrivalTimestamp\":1.7###########E9}",
      0 },
    { PEOPLE,
      "{\"eventID\":\"@\",\"eventSource\":\"aws:dynamodb\",\"dynamodb\":{\"ApproximateCreationDateTime\":17########.#,"
      "\"Keys\":{\"id\": {\"S\":\"$\"}},\"NewImage\":{\"b\":{\"B\":\"*\"}},\"SequenceNumber\":\"@\"}}",
      SAME_BUT_PARTITION },
};

START_TEST(test_random_messages_give_the_same_records_as_their_event)
{
    static char response[8000];
    static comparison c;
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;
    int is_queue = _i % 4 < 2;
    lii_random random;
    lii_buf list;

    lii_random_seed(&random, (uint64_t)_i);
    lii_buf_init(&list, &lii_malloc_allocator);
    for (int i = 0; i < 10; i++) {
        add_random(&list, &random, random_sources[_i % 4].form);
        lii_buf_add_byte(&list, i < 9 ? ',' : '\0');
    }
    snprintf(response, sizeof response, "{\"%s\":[%s],\"NextShardIterator\":\"i\"}", is_queue ? "Messages" : "Records",
             list.data);
    lii_buf_fini(&list);
    fake_always(&fake, "DescribeStream",
                "{\"StreamDescription\":{\"Shards\":[{\"ShardId\":\"shardId-1\"}]},"
                "\"StreamDescriptionSummary\":{\"StreamCreationTimestamp\":1.6E9}}");
    fake_always(&fake, "ListShards", "{\"Shards\":[{\"ShardId\":\"shardId-1\"}]}");
    fake_always(&fake, "GetShardIterator", "{\"ShardIterator\":\"i\"}");
    fake_say(&fake, is_queue ? "ReceiveMessage" : "GetRecords", 200, FAKE_WHOLE, response);
    fake_always(&fake, "GetRecords", "{\"Records\":[],\"NextShardIterator\":\"i\"}");
    spec.source_arn = li_z(random_sources[_i % 4].arn);
    spec.position = is_queue ? 0 : LI_POSITION_TRIM_HORIZON;
    c = (comparison){ .left_out = random_sources[_i % 4].left_out };
    compare_records(&w, &spec, &c, 10);
    ck_assert_uint_eq(c.n_headers, is_queue ? 20 : 0);
}
END_TEST

Suite *suite_aws(void)
{
    Suite *suite = suite_create("aws");
    TCase *queue = tcase_create("queue"), *stream = tcase_create("stream");

    tcase_add_checked_fixture(queue, setup, teardown);
    tcase_set_timeout(queue, 30);
    tcase_add_test(queue, test_esm_59_esm_72_texts_of_a_message_go_over_as_they_were_sent);
    tcase_add_test(queue, test_esm_261_each_entry_of_a_deletion_has_its_own_answer);
    tcase_add_test(queue, test_connecting_refuses_a_service_that_the_library_has_no_client_for);
    tcase_add_loop_test(queue, test_a_mapping_warns_of_a_receive_count_below_ten, 0, 2);
    tcase_add_test(queue, test_esm_74_esm_260_esm_262_a_receive_waits_and_asks_for_all_attributes);
    tcase_add_test(queue, test_gs_33_a_server_that_refuses_lies_and_stalls_loses_nothing);
    tcase_add_loop_test(queue, test_esm_26_esm_91_what_a_long_poll_still_brings_is_for_the_mapping_as_it_is_now, 0, 3);
    tcase_add_loop_test(queue, test_esm_24_what_a_long_poll_still_brings_is_the_queue_s_again_at_once, 0, 4);
    tcase_add_loop_test(queue, test_esm_24_what_a_long_poll_still_brings_does_not_wait_for_a_batch_that_runs, 0, 2);
    tcase_add_test(queue, test_rel_82_requests_go_to_the_places_that_were_given_and_nowhere_else);
    tcase_add_test(queue, test_esm_76_receives_go_side_by_side_as_far_as_batches_can_start);
    tcase_add_test(queue, test_esm_94_esm_265_a_receive_whose_answer_was_lost_is_the_same_attempt);
    tcase_add_loop_test(queue, test_esm_82_a_queue_of_a_server_hides_messages_for_as_long_as_their_mapping_needs, 0, 2);
    tcase_add_loop_test(queue, test_esm_82_messages_are_hidden_for_longer_as_soon_as_their_function_may_run_for_longer,
                        0, 2);
    tcase_add_loop_test(
        queue, test_esm_39_gs_28_a_function_may_not_run_for_longer_than_the_queue_of_a_server_hides_messages, 0, 2);
    tcase_add_loop_test(
        queue, test_esm_20_a_server_that_refuses_access_is_the_reason_of_its_mapping_until_it_is_well_again, 0, 2);
    tcase_add_test(queue, test_a_queue_whose_place_was_named_is_read_there_and_not_the_local_one);
    tcase_add_test(queue, test_esm_10_a_queue_that_is_not_there_is_said_when_its_mapping_is_made);
    tcase_add_test(queue, test_esm_20_a_queue_that_is_gone_is_told_by_the_name_of_the_error);
    suite_add_tcase(suite, queue);
    tcase_add_checked_fixture(stream, setup, teardown);
    tcase_set_timeout(stream, 30);
    tcase_add_test(
        stream, test_esm_109_esm_270_esm_273_gs_16_an_iterator_that_has_expired_is_made_again_behind_the_last_record);
    tcase_add_test(stream, test_esm_272_when_a_shard_has_ended_its_children_are_looked_for);
    tcase_add_test(stream, test_esm_106_esm_272_a_shard_that_has_expired_is_over_and_its_child_is_read);
    tcase_add_loop_test(stream, test_a_new_stream_with_the_name_of_one_that_was_deleted_is_read_from_its_first_record,
                        0, 2);
    tcase_add_test(stream, test_esm_109_a_shard_that_was_not_found_for_a_moment_keeps_its_place);
    tcase_add_loop_test(stream, test_esm_110_a_stream_without_shards_is_asked_for_them_after_a_while_and_not_at_once, 0,
                        2);
    tcase_add_test(stream, test_esm_272_names_of_shards_stay_until_the_mapping_asks_for_its_lanes_again);
    tcase_add_test(stream,
                   test_esm_21_the_result_of_a_mapping_whose_stream_is_gone_is_no_longer_that_of_its_last_batch);
    tcase_add_test(stream, test_esm_102_esm_271_refused_throughput_is_asked_for_again_and_no_trouble_of_the_mapping);
    tcase_add_test(stream, test_esm_110_esm_111_a_change_of_a_table_keeps_its_values_and_has_whole_seconds);
    tcase_add_test(stream, test_the_time_of_a_change_may_be_text_as_in_an_old_moto);
    tcase_add_test(stream, test_esm_110_an_item_whose_time_was_over_says_who_deleted_it_as_lambda_spells_it);
    tcase_add_test(stream, test_esm_113_a_table_has_no_positions_by_time);
    tcase_add_test(stream, test_esm_112_esm_280_a_child_shard_of_a_table_is_read_once_its_parent_has_ended);
    tcase_add_test(stream, test_esm_281_a_place_that_was_trimmed_is_the_oldest_record_that_there_is);
    tcase_add_test(stream, test_esm_181_of_reported_numbers_the_lowest_counts_and_not_the_first_of_the_alphabet);
    tcase_add_test(stream, test_esm_203_a_batch_that_was_given_up_goes_into_a_bucket_with_its_event);
    tcase_add_loop_test(stream, test_gs_33_behind_each_fault_of_a_server_the_record_arrives, 0,
                        sizeof faults / sizeof faults[0]);
    tcase_add_loop_test(stream, test_random_messages_give_the_same_records_as_their_event, 0, 12);
    suite_add_tcase(suite, stream);
    return suite;
}
