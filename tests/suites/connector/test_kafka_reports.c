/* test_kafka_reports.c - what a mapping of a Kafka topic reports, its dead letters and its buffer. The broker is librdkafka's mock
 * cluster. brokers/kafka_cases.c has the cases that need a real one. */
#define WAIT_SECONDS 60 /* a rebalance of the mock cluster waits for its timeouts */

#include "connector/kafka/kafka.h"
#include "mapping/mapping.h"
#include "support/kafka_watch.h"

#ifndef __SANITIZE_THREAD__

enum {
    API_PRODUCE = 0,
    API_FETCH = 1,
    API_LIST_OFFSETS = 2,
    API_OFFSET_COMMIT = 8,
    API_HEARTBEAT = 12,
    API_INIT_PRODUCER_ID = 22
};

static cluster there;
static member one;

static void set_up(void)
{
    cluster_new(&there, "orders", 2);
    member_init(&one, there.servers, "orders");
}

static void tear_down(void)
{
    member_stop(&one);
    cluster_free(&there);
}

START_TEST(test_esm_146_a_blocked_partition_shows_its_lag_and_does_not_starve_another)
{
    static const char *const small[] = { "queued.max.messages.kbytes", "64", "fetch.wait.max.ms", "5", NULL };

    rd_kafka_mock_push_request_errors(there.mock, API_OFFSET_COMMIT, 1, RD_KAFKA_RESP_ERR_GROUP_AUTHORIZATION_FAILED);
    produce_text(&there, "orders", 0, "k", "poison");
    produce_many(there.producer, "orders", 0, 199, 1000);
    one.options.settings = small;
    one.spec.batch_size = 1;
    one.spec.properties = li_z("{\"MetricsConfig\":{\"Metrics\":[\"ErrorCount\",\"KafkaMetrics\"]}}");
    member_join(&one);
    WAIT_UNTIL(one.n_batches > 0);
    produce_many(there.producer, "orders", 1, 100, 1000);
    WAIT_UNTIL(member_progress(&one).position == 100);
    ck_assert_int_eq(watch.n_handled, 100);
    ck_assert_uint_eq(member_info(&one).failed_commits, 1);
    produce_many(there.producer, "orders", 0, 7, 1);
    WAIT_UNTIL(member_progress(&one).lag == 207 && watch_has(watch.metrics, " OffsetLag=207;"));
    WAIT_UNTIL(watch_has(watch.metrics, "MaxOffsetLag=207;") && watch_has(watch.metrics, "SumOffsetLag=207;"));
    ck_assert(watch_has(watch.metrics, "CommitErrorCount=1;") && watch_has(watch.metrics, "InvokeErrorCount=1;"));
}
END_TEST

START_TEST(test_esm_208_two_sources_send_dead_letters_to_their_own_clusters)
{
    cluster other;

    cluster_new(&other, "orders", 1);
    one.spec.on_failure = li_z("kafka://dead");
    one.spec.max_attempts = 1;
    for (int i = 0; i < 2; i++) {
        const cluster *c = i ? &other : &there;

        rd_kafka_mock_topic_create(c->mock, "dead", 1, 1);
        produce_text(c, "orders", 0, "k", "poison");
        one.options.servers = li_z(c->servers);
        one.spec.source_arn = li_z(i ? "kafka://other" : "kafka://there");
        member_join(&one);
    }
    WAIT_UNTIL(member_progress(&one).position == 2);
    ck_assert_int_eq(end_of(there.producer, "dead"), 1);
    ck_assert_int_eq(end_of(other.producer, "dead"), 1);
    ck_assert(!watch_has(watch.log, "forget its position"));
    member_stop(&one);
    cluster_free(&other);
    member_init(&one, there.servers, "orders");
}
END_TEST

START_TEST(test_a_dead_letter_for_the_source_or_for_a_topic_that_refuses_it_is_dropped_with_the_reason)
{
    rd_kafka_mock_topic_create(there.mock, "dead", 1, 1);
    produce_text(&there, "orders", 0, "k", "poison");
    for (int i = 0; i < 3 * _i; i++)
        rd_kafka_mock_push_request_errors(there.mock, API_PRODUCE, 1, RD_KAFKA_RESP_ERR_INVALID_RECORD);
    one.spec.on_failure = li_z(_i ? "kafka://dead" : "kafka://orders");
    one.spec.max_attempts = 1;
    member_join(&one);
    WAIT_UNTIL(member_info(&one).dropped == 1);
    ck_assert_uint_eq(member_info(&one).dead_letters, 0);
    ck_assert(watch_has(watch.log, _i ? "failed to validate record" : "its on-failure topic is its source"));
}
END_TEST

/* The broker accepts only three requests. */
START_TEST(test_each_dead_letter_is_accepted_or_refused_alone)
{
    static const char *const lingering[] = { "linger.ms", "500", NULL };

    rd_kafka_mock_topic_create(there.mock, "dead", 1, 1);
    for (int i = 0; i < 20; i++)
        produce_text(&there, "orders", 0, "k", "poison");
    for (int i = 0; i < 3; i++)
        rd_kafka_mock_push_request_errors(there.mock, API_PRODUCE, 1, RD_KAFKA_RESP_ERR_NO_ERROR);
    for (int i = 0; i < 100; i++)
        rd_kafka_mock_push_request_errors(there.mock, API_PRODUCE, 1, RD_KAFKA_RESP_ERR_MSG_SIZE_TOO_LARGE);
    one.options.settings = lingering;
    one.spec.on_failure = li_z("kafka://dead");
    one.spec.max_attempts = 1;
    member_join(&one);
    WAIT_UNTIL(end_of(there.producer, "dead") >= 3);
    ck_assert_int_eq(end_of(there.producer, "dead"), 3);
}
END_TEST

START_TEST(test_a_partition_pauses_while_its_commit_waits_for_a_join)
{
    const lii_kafka *source;

    one.spec.batch_size = 1;
    produce_many(there.producer, "orders", 0, 1, 1);
    member_join(&one);
    source = one.spec.source.self;
    WAIT_UNTIL(member_progress(&one).position == 1);
    lii_kafka_set_joining(source->consumer, 1);
    produce_many(there.producer, "orders", 0, 50, 1);
    WAIT_UNTIL(watch.n_handled > 1);
    poll(NULL, 0, 200);
    ck_assert_int_le(watch.n_handled, 3);
    lii_kafka_set_joining(source->consumer, 0);
    WAIT_UNTIL(member_progress(&one).position == 51);
}
END_TEST

START_TEST(test_a_partition_pauses_while_its_commits_keep_failing)
{
    for (int i = 0; i < 10000; i++)
        rd_kafka_mock_push_request_errors(there.mock, API_OFFSET_COMMIT, 1,
                                          RD_KAFKA_RESP_ERR_INVALID_COMMIT_OFFSET_SIZE);
    produce_many(there.producer, "orders", 0, 1, 1);
    member_join(&one);
    WAIT_UNTIL(member_info(&one).failed_commits > 0);
    poll(NULL, 0, 1100);
    produce_many(there.producer, "orders", 0, 50, 1);
    WAIT_UNTIL(member_progress(&one).lag >= 50 || watch.n_handled > 1);
    poll(NULL, 0, 200);
    ck_assert_int_eq(watch.n_handled, 1);
    pthread_mutex_lock(&one.mapping->turn_lock);
    ((lii_kafka *)one.spec.source.self)->commit_owed.deadline_ns = 1; /* skips the wait */
    pthread_mutex_unlock(&one.mapping->turn_lock);
    WAIT_UNTIL(watch_has(watch.log, "No commit has succeeded"));
    ck_assert_int_ne(li_engine_check_backends(one.engine, NULL), LI_OK);
    rd_kafka_mock_clear_request_errors(there.mock, API_OFFSET_COMMIT);
    WAIT_UNTIL(member_progress(&one).position == 51);
    WAIT_UNTIL(li_engine_check_backends(one.engine, NULL) == LI_OK);
}
END_TEST

START_TEST(test_a_client_is_replaced_after_a_fatal_error)
{
    static const char *const quick[] = { "heartbeat.interval.ms", "200", "session.timeout.ms", "6000", NULL };

    one.options.settings = quick;
    produce_many(there.producer, "orders", 0, 1, 1);
    member_join(&one);
    WAIT_UNTIL(member_progress(&one).position == 1);
    rd_kafka_mock_push_request_errors(there.mock, API_HEARTBEAT, 1, RD_KAFKA_RESP_ERR_FENCED_INSTANCE_ID);
    WAIT_UNTIL(li_engine_check_backends(one.engine, NULL) != LI_OK);
    WAIT_UNTIL(watch_has(watch.log, "The client will be replaced") && watch_has(watch.log, "fenced"));
    produce_many(there.producer, "orders", 0, 5, 1);
    WAIT_UNTIL(member_progress(&one).position == 6);
    WAIT_UNTIL(li_engine_check_backends(one.engine, NULL) == LI_OK);
}
END_TEST

START_TEST(test_the_producer_of_dead_letters_is_replaced_after_a_fatal_error)
{
    static const char *const idempotent[] = { "enable.idempotence", "true", NULL };

    rd_kafka_mock_topic_create(there.mock, "dead", 1, 1);
    rd_kafka_mock_push_request_errors(there.mock, API_INIT_PRODUCER_ID, 1,
                                      RD_KAFKA_RESP_ERR_CLUSTER_AUTHORIZATION_FAILED);
    produce_text(&there, "orders", 0, "k", "poison");
    one.options.settings = idempotent;
    one.spec.on_failure = li_z("kafka://dead");
    one.spec.max_attempts = 1;
    member_join(&one);
    WAIT_UNTIL(member_progress(&one).position == 1);
    ck_assert_int_eq(end_of(there.producer, "dead"), 1);
    ck_assert(watch_has(watch.log, "Cluster authorization failed"));
}
END_TEST

START_TEST(test_an_authorization_error_clears_without_a_new_record)
{
    produce_many(there.producer, "orders", 0, 1, 1);
    member_join(&one);
    WAIT_UNTIL(member_progress(&one).position == 1);
    poll(NULL, 0, 1500); /* both partitions report their ends */
    for (int i = 0; i < 1000; i++)
        rd_kafka_mock_push_request_errors(there.mock, API_FETCH, 1, RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED);
    WAIT_UNTIL(li_engine_check_backends(one.engine, NULL) != LI_OK);
    poll(NULL, 0, 2000); /* the lookups of the lag still succeed */
    ck_assert_int_ne(li_engine_check_backends(one.engine, NULL), LI_OK);
    rd_kafka_mock_clear_request_errors(there.mock, API_FETCH);
    WAIT_UNTIL(li_engine_check_backends(one.engine, NULL) == LI_OK);
    produce_many(there.producer, "orders", 0, 1, 1);
    WAIT_UNTIL(member_progress(&one).position == 2);
    ck_assert_int_eq(watch.n_handled, 2);
}
END_TEST

START_TEST(test_a_request_timeout_clears_without_a_new_record)
{
    produce_many(there.producer, "orders", 0, 1, 1);
    member_join(&one);
    WAIT_UNTIL(member_progress(&one).position == 1);
    pthread_mutex_lock(&one.mapping->turn_lock);
    lii_kafka_trouble(one.spec.source.self, RD_KAFKA_RESP_ERR__TIMED_OUT, "1 request(s) timed out");
    pthread_mutex_unlock(&one.mapping->turn_lock);
    WAIT_UNTIL(watch_has(watch.log, "1 request(s) timed out"));
    WAIT_UNTIL(li_engine_check_backends(one.engine, NULL) == LI_OK);
}
END_TEST

START_TEST(test_a_lost_broker_is_only_logged_while_all_leaders_respond)
{
    lii_kafka *source;
    int are_ends_known = 0;

    member_join(&one);
    source = one.spec.source.self;
    WAIT_WHILE(!are_ends_known) {
        poll(NULL, 0, 10);
        pthread_mutex_lock(&one.mapping->turn_lock);
        are_ends_known = source->n_owned == 2 && source->lanes->end >= 0 && source->lanes->next->end >= 0;
        if (are_ends_known) {
            lii_kafka_trouble(source, RD_KAFKA_RESP_ERR__TRANSPORT, "Connection refused (after 0ms in state CONNECT)");
            ck_assert_int_eq(source->is_troubled, 0);
        }
        pthread_mutex_unlock(&one.mapping->turn_lock);
    }
    WAIT_UNTIL(watch_has(watch.log, "cannot connect to a broker: Connection refused"));
}
END_TEST

/* Skips the wait. Returns 0 if the partition owes nothing. */
static int make_overdue(int32_t partition)
{
    lii_kafka_lane *lane;
    int is_owing;

    pthread_mutex_lock(&one.mapping->turn_lock);
    lane = lii_kafka_lane_at(((lii_kafka *)one.spec.source.self)->subscription.topics, partition);
    is_owing = lane && lane->owed.deadline_ns != 0;
    if (is_owing)
        lane->owed.deadline_ns = 1;
    pthread_mutex_unlock(&one.mapping->turn_lock);
    return is_owing;
}

START_TEST(test_a_partition_without_a_leader_is_unhealthy_while_another_works)
{
    produce_many(there.producer, "orders", 0, 1, 1);
    member_join(&one);
    WAIT_UNTIL(member_progress(&one).position == 1);
    rd_kafka_mock_partition_set_leader(there.mock, "orders", 1, -1);
    WAIT_UNTIL(make_overdue(1));
    produce_many(there.producer, "orders", 0, 1, 1);
    WAIT_UNTIL(watch_has(watch.log, "The partition orders-1 has been unavailable"));
    produce_many(there.producer, "orders", 0, 1, 1);
    WAIT_UNTIL(member_progress(&one).position == 3);
    ck_assert_int_ne(li_engine_check_backends(one.engine, NULL), LI_OK);
    rd_kafka_mock_partition_set_leader(there.mock, "orders", 1, 1);
    WAIT_UNTIL(li_engine_check_backends(one.engine, NULL) == LI_OK);
}
END_TEST

/* Gives the partition a deadline in the future, as a failed lookup does. */
static void make_owing(int32_t partition)
{
    lii_kafka_lane *lane;

    pthread_mutex_lock(&one.mapping->turn_lock);
    lane = lii_kafka_lane_at(((lii_kafka *)one.spec.source.self)->subscription.topics, partition);
    if (lane)
        lii_owed_begin(&lane->owed);
    pthread_mutex_unlock(&one.mapping->turn_lock);
}

START_TEST(test_an_expired_session_does_not_hide_an_overdue_partition)
{
    produce_many(there.producer, "orders", 0, 1, 1);
    member_join(&one);
    WAIT_UNTIL(member_progress(&one).position == 1);
    rd_kafka_mock_partition_set_leader(there.mock, "orders", 1, -1);
    WAIT_UNTIL(make_overdue(1));
    rd_kafka_mock_push_request_errors(there.mock, API_HEARTBEAT, 1, RD_KAFKA_RESP_ERR_UNKNOWN_MEMBER_ID);
    WAIT_WHILE(!watch_has(watch.log, "does not finish its rebalance")) {
        make_owing(0);
        poll(NULL, 0, 1);
    }
    rd_kafka_mock_partition_set_leader(there.mock, "orders", 1, 1);
    WAIT_UNTIL(li_engine_check_backends(one.engine, NULL) == LI_OK);
}
END_TEST

static int64_t known_end(int32_t partition)
{
    const lii_kafka_lane *lane;
    int64_t end;

    pthread_mutex_lock(&one.mapping->turn_lock);
    lane = lii_kafka_lane_at(((lii_kafka *)one.spec.source.self)->subscription.topics, partition);
    end = lane ? lane->end : -1;
    pthread_mutex_unlock(&one.mapping->turn_lock);
    return end;
}

/* Each response takes longer than a tick waits, as behind the fetches on a slow link. */
START_TEST(test_a_late_response_still_gives_the_end_of_a_partition)
{
    produce_many(there.producer, "orders", 0, 1, 1);
    member_join(&one);
    WAIT_UNTIL(member_progress(&one).position == 1 && known_end(0) == 1);
    for (int i = 0; i < 100; i++)
        rd_kafka_mock_broker_push_request_error_rtts(there.mock, 1, API_LIST_OFFSETS, 1, RD_KAFKA_RESP_ERR_NO_ERROR,
                                                     5000);
    produce_many(there.producer, "orders", 0, 1, 1);
    WAIT_UNTIL(known_end(0) == 2);
    ck_assert_int_eq(li_engine_check_backends(one.engine, NULL), LI_OK);
}
END_TEST

START_TEST(test_a_missing_group_and_the_warnings_of_librdkafka_are_logged)
{
    static const char *const settings[] = { "group.id", "mine", "sasl.mechanisms", "PLAIN", NULL };

    one.options.group = li_z("");
    one.options.settings = settings;
    member_join(&one);
    ck_assert(watch_has(watch.log, "a restart will forget its position in orders"));
    ck_assert(watch_has(watch.log, "group.id is ignored"));
    WAIT_UNTIL(watch_has(watch.log, "librdkafka: CONFWARN"));
}
END_TEST

#endif

Suite *suite_kafka_reports(void);
Suite *suite_kafka_reports(void)
{
    Suite *s = suite_create("kafka_reports");
#ifdef __SANITIZE_THREAD__
    printf("skipped: kafka_reports: ThreadSanitizer ends at threads as librdkafka starts them\n");
#else
    TCase *t = tcase_create("reports");

    tcase_add_checked_fixture(t, set_up, tear_down);
    tcase_add_test(t, test_esm_146_a_blocked_partition_shows_its_lag_and_does_not_starve_another);
    tcase_add_test(t, test_esm_208_two_sources_send_dead_letters_to_their_own_clusters);
    tcase_add_test(t, test_a_partition_pauses_while_its_commit_waits_for_a_join);
    tcase_add_loop_test(t, test_a_dead_letter_for_the_source_or_for_a_topic_that_refuses_it_is_dropped_with_the_reason,
                        0, 2);
    tcase_add_test(t, test_a_partition_pauses_while_its_commits_keep_failing);
    tcase_add_test(t, test_a_missing_group_and_the_warnings_of_librdkafka_are_logged);
    tcase_add_test(t, test_a_client_is_replaced_after_a_fatal_error);
    tcase_add_test(t, test_a_partition_without_a_leader_is_unhealthy_while_another_works);
    tcase_add_test(t, test_an_expired_session_does_not_hide_an_overdue_partition);
    tcase_add_test(t, test_a_late_response_still_gives_the_end_of_a_partition);
    tcase_add_test(t, test_the_producer_of_dead_letters_is_replaced_after_a_fatal_error);
    tcase_add_test(t, test_an_authorization_error_clears_without_a_new_record);
    tcase_add_test(t, test_a_request_timeout_clears_without_a_new_record);
    tcase_add_test(t, test_a_lost_broker_is_only_logged_while_all_leaders_respond);
    tcase_add_test(t, test_each_dead_letter_is_accepted_or_refused_alone);
    suite_add_tcase(s, t);
#endif
    return s;
}
