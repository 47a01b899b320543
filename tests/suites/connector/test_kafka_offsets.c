/* test_kafka_offsets.c - where a mapping of a Kafka topic resumes, and what it does when the broker refuses a fetch or
 * a commit. The broker is librdkafka's mock cluster. */
#define WAIT_SECONDS 60 /* a rebalance of the mock cluster waits for its timeouts */

#include <lambdainvoke/kafka.h>
#include <lambdainvoke/sources.h>

#include "support/fixture.h"
#include "support/kafka_help.h"
#include "support/wait.h"

#include <poll.h>
#include <stdatomic.h>

#ifdef __SANITIZE_THREAD__ /* the tests are left out */
#pragma GCC diagnostic ignored "-Wunused-variable"
#pragma GCC diagnostic ignored "-Wunused-function"
#endif

enum { PARTITIONS = 2, RECORDS = 10 };
enum { API_FETCH = 1, API_OFFSET_COMMIT = 8 }; /* the request keys of Kafka's protocol */

static cluster there;
static li_engine *engine;
static atomic_int deliveries[PARTITIONS][RECORDS];

static int32_t count_records(li_invocation *invocation, void *environment, void *user)
{
    size_t len;
    const char *payload = li_invocation_get_payload(invocation, &len);
    char *event = strndup(payload, len);
    const char *at;

    (void)environment;
    (void)user;
    for (at = event; (at = strstr(at, "\"partition\":")) != NULL; at++) {
        int partition = atoi(at + strlen("\"partition\":"));
        int offset = atoi(strstr(at, "\"offset\":") + strlen("\"offset\":"));

        deliveries[partition][offset]++;
    }
    free(event);
    return LI_DONE;
}

static void set_up(void)
{
    int i;

    cluster_new(&there, "orders", PARTITIONS);
    for (i = 0; i < PARTITIONS * RECORDS; i++)
        produce_text(&there, "orders", i % PARTITIONS, "k", "v");
    ck_assert_int_eq(li_engine_new(&engine, NULL, NULL), LI_OK);
    add_function(engine, "count", count_records, NULL);
    ck_assert_int_eq(li_engine_start(engine, 2, NULL), LI_OK);
}

static void tear_down(void)
{
    ck_assert_int_eq(li_engine_stop(engine, 10000, NULL, NULL), LI_OK);
    ck_assert_int_eq(li_engine_free(engine), LI_OK);
    cluster_free(&there);
}

/* Maps the topic, and waits until the running mapping has committed the end of each partition. */
static void consume_all(void)
{
    li_kafka_options options = LI_KAFKA_OPTIONS_INIT;
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;
    li_error err = LI_ERROR_INIT;
    int partition;

    options.servers = li_z(there.servers);
    options.topic = li_z("orders");
    options.group = li_z("group");
    ck_assert_msg(li_kafka_source_new(&options, &spec.source, &err) == LI_OK, "%s", err.text);
    spec.source_arn = li_z("kafka://orders");
    spec.function = li_z("count");
    spec.position = LI_POSITION_TRIM_HORIZON;
    spec.batch_size = 100;
    ck_assert_msg(li_mapping_create(engine, &spec, NULL, &err) == LI_OK, "%s", err.text);
    for (partition = 0; partition < PARTITIONS; partition++)
        WAIT_WHILE(committed_of(there.servers, "group", "orders", partition) < RECORDS)
            poll(NULL, 0, 100);
}

static void check_delivered_once_from(int partition, int first)
{
    int i;

    for (i = 0; i < RECORDS; i++)
        ck_assert_int_eq(deliveries[partition][i], i >= first);
}

START_TEST(test_esm_295_each_partition_resumes_exactly_at_its_committed_offset)
{
    rd_kafka_topic_partition_list_t *offsets = rd_kafka_topic_partition_list_new(PARTITIONS);
    rd_kafka_t *earlier = consumer_new(there.servers, "group");

    rd_kafka_topic_partition_list_add(offsets, "orders", 0)->offset = 4;
    rd_kafka_topic_partition_list_add(offsets, "orders", 1)->offset = 7;
    ck_assert_int_eq(rd_kafka_commit(earlier, offsets, 0), RD_KAFKA_RESP_ERR_NO_ERROR);
    rd_kafka_topic_partition_list_destroy(offsets);
    rd_kafka_destroy(earlier);

    consume_all();
    check_delivered_once_from(0, 4);
    check_delivered_once_from(1, 7);
}
END_TEST

/* librdkafka does not retry a commit after this error, so the mapping has to. */
START_TEST(test_esm_296_a_refused_fetch_or_commit_is_retried_and_no_record_is_repeated)
{
    const rd_kafka_resp_err_t refusal = RD_KAFKA_RESP_ERR_GROUP_AUTHORIZATION_FAILED;

    rd_kafka_mock_push_request_errors(there.mock, API_FETCH, 1, RD_KAFKA_RESP_ERR_NOT_LEADER_FOR_PARTITION);
    rd_kafka_mock_push_request_errors(there.mock, API_OFFSET_COMMIT, 3, refusal, refusal, refusal);
    consume_all();
    check_delivered_once_from(0, 0);
    check_delivered_once_from(1, 0);
}
END_TEST

Suite *suite_kafka_offsets(void);
Suite *suite_kafka_offsets(void)
{
    Suite *s = suite_create("kafka_offsets");
#ifdef __SANITIZE_THREAD__
    printf("skipped: kafka_offsets: ThreadSanitizer ends at threads as librdkafka starts them\n");
#else
    TCase *t = tcase_create("group");

    tcase_add_checked_fixture(t, set_up, tear_down);
    tcase_add_test(t, test_esm_295_each_partition_resumes_exactly_at_its_committed_offset);
    tcase_add_test(t, test_esm_296_a_refused_fetch_or_commit_is_retried_and_no_record_is_repeated);
    suite_add_tcase(s, t);
#endif
    return s;
}
