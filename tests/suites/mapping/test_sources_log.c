/* test_sources_log.c - mappings of a local log: partitions, commits, and partitions that are taken away. */
#include <lambdainvoke/sources.h>

#include "support/fixture.h"

#define TOPIC "arn:aws:kafka:us-east-1:000000000000:topic/local/00000000-0000-0000-0000-000000000000-1/"

static world w;
static li_local_stream *topic;
static li_error err;

static struct {
    int runs, fail_times;
    uint64_t takes_ms;
    const char *response;
    char last[8000];
    char offsets[400]; /* "0:0,1,2 1:0 ": of each batch */
} f;

static int32_t see(li_invocation *invocation, void *environment, void *user)
{
    size_t len;
    const char *payload = li_invocation_get_payload(invocation, &len), *p;
    int n = 0;

    (void)environment, (void)user;
    snprintf(f.last, sizeof f.last, "%.*s", (int)len, payload);
    for (p = f.last; (p = strstr(p, "\"partition\":")) != NULL; n++, p++) {
        char text[32];

        if (n == 0)
            snprintf(text, sizeof text, "%d:%d", atoi(p + 12), atoi(strstr(p, "\"offset\":") + 9));
        else
            snprintf(text, sizeof text, ",%d", atoi(strstr(p, "\"offset\":") + 9));
        strcat(f.offsets, text);
    }
    strcat(f.offsets, " ");
    f.runs++;
    if (f.takes_ms)
        li_invocation_simulate(invocation, f.takes_ms * LI_MS_NS);
    if (f.fail_times > 0) {
        f.fail_times--;
        li_invocation_fail(invocation, "Boom", "");
        return LI_FAILED;
    }
    if (f.response)
        li_invocation_respond(invocation, f.response, LI_Z);
    return LI_DONE;
}

static void set_up(void)
{
    li_local_stream_options options = LI_LOCAL_STREAM_OPTIONS_INIT;

    world_new(&w);
    memset(&f, 0, sizeof f);
    li_error_init(&err, sizeof err);
    add_function(w.engine, "see", see, NULL);
    options.name = li_z("orders");
    options.n_shards = 2;
    ck_assert_msg(li_local_log_new(w.engine, &options, &topic, &err) == LI_OK, "%s", err.text);
    ck_assert_str_eq(li_local_stream_get_arn(topic), TOPIC "orders");
}

static void tear_down(void)
{
    world_free(&w);
}

static void put(uint32_t partition, int n)
{
    for (; n > 0; n--)
        ck_assert_int_eq(li_local_log_put(topic, partition, "k", 1, "v", 1, NULL), LI_OK);
}

static li_mapping_spec usual(void)
{
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;

    spec.source_arn = li_z(TOPIC "orders");
    spec.function = li_z("see");
    spec.position = LI_POSITION_TRIM_HORIZON;
    spec.batch_size = 100;
    return spec;
}

static li_mapping *map(const li_mapping_spec *spec)
{
    li_mapping *mapping = NULL;

    ck_assert_msg(li_mapping_create(w.engine, spec, &mapping, &err) == LI_OK, "%s", err.text);
    return mapping;
}

/* -1: nothing is. */
static int committed(uint32_t partition)
{
    uint64_t offset;

    return li_local_log_get_committed(topic, partition, &offset) == LI_OK ? (int)offset : -1;
}

/* Its group is the mapping's, whatever becomes of that. */
START_TEST(test_esm_143_a_mapping_that_is_changed_goes_on_where_it_has_committed)
{
    li_mapping_spec spec = usual();
    li_mapping *mapping = NULL;

    put(0, 3);
    ck_assert_msg(li_mapping_create(w.engine, &spec, &mapping, &err) == LI_OK, "%s", err.text);
    advance_s(&w, 1);
    ck_assert_str_eq(f.offsets, "0:0,1,2 ");
    spec.batch_size = 2;
    spec.replaces = li_z(li_mapping_get_uuid(mapping));
    map(&spec);
    put(0, 2);
    advance_s(&w, 1);
    ck_assert_str_eq(f.offsets, "0:0,1,2 0:3,4 ");
}
END_TEST

/* It comes back while a batch of it still runs, and is read again when that has ended. */
START_TEST(test_esm_358_a_partition_that_is_given_back_during_a_batch_is_read_again)
{
    li_mapping_spec spec = usual();

    f.takes_ms = 10000;
    put(0, 1);
    map(&spec);
    advance_s(&w, 1);
    ck_assert_int_eq(li_local_log_revoke(topic, 0, 0), LI_OK);
    advance_s(&w, 1);
    ck_assert_int_eq(li_local_log_assign(topic, 0), LI_OK);
    f.takes_ms = 0;
    advance_s(&w, 10);
    ck_assert_str_eq(f.offsets, "0:0 0:0 ");
}
END_TEST

START_TEST(test_esm_140_the_event_has_the_shape_of_msk)
{
    li_mapping_spec spec = usual();

    ck_assert_int_eq(li_local_log_put(topic, 1, NULL, 0, "v", 1, NULL), LI_OK);
    ck_assert_int_eq(li_local_log_put(topic, 1, "", 0, NULL, 0, NULL), LI_OK);
    ck_assert_int_eq(li_local_log_put(topic, 2, NULL, 0, NULL, 0, NULL), LI_E_NOT_FOUND);
    map(&spec);
    advance_s(&w, 1);
    ck_assert_str_eq(
        f.last,
        "{\"eventSource\":\"aws:kafka\",\"eventSourceArn\":\"arn:aws:kafka:us-east-1:000000000000:cluster/local/"
        "00000000-0000-0000-0000-000000000000-1\",\"bootstrapServers\":\"localhost:9092\",\"records\":{\"orders-1\":["
        "{\"topic\":\"orders\",\"partition\":1,\"offset\":0,\"timestamp\":1767225600000,\"timestampType\":\"CREATE_TIME\","
        "\"value\":\"dg==\",\"headers\":[]},"
        "{\"topic\":\"orders\",\"partition\":1,\"offset\":1,\"timestamp\":1767225600000,\"timestampType\":\"CREATE_TIME\","
        "\"key\":\"\",\"headers\":[]}]}}");
}
END_TEST

START_TEST(test_gs_19_offsets_are_committed_once_after_the_batch_has_succeeded)
{
    li_mapping_spec spec = usual();

    f.fail_times = 1;
    put(0, 5);
    put(1, 5);
    map(&spec);
    ck_assert_int_eq(li_engine_run_until_idle(w.engine, NULL), LI_OK);
    ck_assert_int_eq(f.runs, 1);
    ck_assert_int_eq(committed(0), -1);
    ck_assert_int_eq(committed(1), -1);
    advance_s(&w, 2);
    ck_assert_int_eq(f.runs, 2);
    ck_assert_int_eq(committed(0), 5);
    ck_assert_int_eq(committed(1), 5);
}
END_TEST

/* What waits in all partitions together closes it. */
START_TEST(test_esm_241_esm_242_each_poller_that_is_asked_for_runs_five_batches_at_most)
{
    li_local_stream_options options = LI_LOCAL_STREAM_OPTIONS_INIT;
    li_mapping_spec spec = usual();
    uint32_t i;

    options.name = li_z("wide");
    options.n_shards = 12;
    ck_assert_int_eq(li_local_log_new(w.engine, &options, &topic, &err), LI_OK);
    for (i = 0; i < 12; i++)
        put(i, 1);
    spec.source_arn = li_z(TOPIC "wide");
    spec.batch_size = 1;
    spec.properties = li_z(_i == 0 ? "{\"ProvisionedPollerConfig\":{\"MaximumPollers\":1}}" : NULL);
    f.takes_ms = 1000;
    map(&spec);
    ck_assert_int_eq(li_engine_run_until_idle(w.engine, NULL), LI_OK);
    ck_assert_int_eq(f.runs, _i == 0 ? 5 : 12);
    advance_s(&w, 3);
    ck_assert_int_eq(f.runs, 12);
}
END_TEST

START_TEST(test_esm_142_a_batch_holds_records_of_several_partitions)
{
    li_mapping_spec spec = usual();

    spec.batch_size = 4;
    spec.window_ms = 60000;
    map(&spec);
    put(1, 2);
    put(0, 1);
    advance_s(&w, 1);
    ck_assert_int_eq(f.runs, 0);
    put(0, 1);
    advance_s(&w, 1);
    ck_assert_int_eq(f.runs, 1);
    check_contains(f.last, "\"records\":{\"orders-0\":[{\"topic\":\"orders\",\"partition\":0,\"offset\":0,");
    check_contains(f.last, "\"headers\":[]}],\"orders-1\":[{\"topic\":\"orders\",\"partition\":1,\"offset\":0,");
    ck_assert_int_eq(committed(0), 2);
    ck_assert_int_eq(committed(1), 2);
}
END_TEST

START_TEST(test_esm_142_a_batch_of_several_partitions_that_fails_is_the_same_again_and_divided_by_them)
{
    li_mapping_spec spec = usual();
    li_mapping *mapping;

    put(0, 1);
    put(1, 2);
    f.fail_times = 1;
    mapping = map(&spec);
    ck_assert_int_eq(li_engine_run_until_idle(w.engine, NULL), LI_OK);
    put(0, 1);
    advance_s(&w, 1);
    ck_assert_str_eq(f.offsets, "0:0,0,1 0:0,0,1 0:1 "); /* what came meanwhile has a batch of its own */
    spec.is_halving = 1;
    f.offsets[0] = '\0';
    f.fail_times = 1;
    spec.replaces = li_z(li_mapping_get_uuid(mapping));
    map(&spec);
    put(0, 1);
    put(1, 1);
    advance_s(&w, 2);
    check_contains(f.offsets, "0:2,2 ");
    check_contains(f.offsets, " 0:2 ");
    check_contains(f.offsets, " 1:2 ");
}
END_TEST

static struct {
    int n;
    char keys[200], bodies[4000];
} letters;

static li_status take_letter(void *user, const li_record *record)
{
    (void)user;
    letters.n++;
    snprintf(letters.keys + strlen(letters.keys), 100, "%s=%.*s ",
             record->n_attributes ? record->attributes[0].name.ptr : "none",
             record->n_attributes ? (int)record->attributes[0].value.len : 0,
             record->n_attributes ? record->attributes[0].value.ptr : "");
    snprintf(letters.bodies + strlen(letters.bodies), 1500, "%.*s\n", (int)record->body.len, record->body.ptr);
    return LI_OK;
}

START_TEST(test_esm_208_a_topic_gets_each_record_that_was_given_up_with_its_key)
{
    li_mapping_spec spec = usual();
    li_destination target;

    memset(&letters, 0, sizeof letters);
    ck_assert_int_eq(li_destination_callback_new(take_letter, NULL, &target), LI_OK);
    ck_assert_int_eq(li_destination_add(w.engine, "kafka:", LI_Z, &target, &err), LI_OK);
    put(0, 1);
    put(1, 1);
    ck_assert_int_eq(li_local_log_put(topic, 1, "other", 5, "v", 1, NULL), LI_OK);
    f.fail_times = 1;
    spec.max_attempts = 1;
    spec.on_failure = li_z("kafka://failed");
    map(&spec);
    advance_s(&w, 2);
    ck_assert_int_eq(f.runs, 1);
    ck_assert_int_eq(letters.n, 3);
    ck_assert_str_eq(letters.keys, "key=k key=k key=other ");
    check_contains(letters.bodies, "\"KafkaBatchInfo\":{\"batchSize\":1,");
    check_contains(
        letters.bodies,
        ",\"recordInfo\":{\"offset\":\"0\",\"timestamp\":\"2026-01-01T00:00:00.000Z\"}},\"payload\":{\"eventSource\":");
    check_lacks(letters.bodies, "recordsInfo");
    ck_assert_int_eq(committed(1), 2);
}
END_TEST

START_TEST(test_esm_204_a_batch_of_several_partitions_that_was_given_up_has_one_record_with_a_range_for_each)
{
    li_mapping_spec spec = usual();
    li_destination target;

    memset(&letters, 0, sizeof letters);
    ck_assert_int_eq(li_destination_callback_new(take_letter, NULL, &target), LI_OK);
    ck_assert_int_eq(li_destination_add(w.engine, "there", LI_Z, &target, &err), LI_OK);
    put(0, 1);
    put(1, 2);
    f.fail_times = 2;
    spec.max_attempts = 2;
    spec.on_failure = li_z("there");
    map(&spec);
    advance_s(&w, 3);
    ck_assert_int_eq(letters.n, 1);
    check_contains(letters.bodies, "\"approximateInvokeCount\":2}");
    check_contains(letters.bodies, "\"KafkaBatchInfo\":{\"batchSize\":3,");
    check_contains(letters.bodies,
                   "\"recordsInfo\":{\"orders-0\":{\"firstRecordOffset\":\"0\",\"lastRecordOffset\":\"0\",");
    check_contains(letters.bodies, "\"orders-1\":{\"firstRecordOffset\":\"0\",\"lastRecordOffset\":\"1\",");
}
END_TEST

START_TEST(test_esm_145_with_an_on_failure_destination_a_topic_has_ten_retries_at_most)
{
    li_mapping_spec spec = usual();
    li_destination target;

    memset(&letters, 0, sizeof letters);
    ck_assert_int_eq(li_destination_callback_new(take_letter, NULL, &target), LI_OK);
    ck_assert_int_eq(li_destination_add(w.engine, "there", LI_Z, &target, &err), LI_OK);
    put(0, 1);
    f.fail_times = 100;
    spec.on_failure = li_z("there");
    map(&spec);
    advance_s(&w, 600);
    ck_assert_int_eq(f.runs, 11);
    ck_assert_int_eq(letters.n, 1);
}
END_TEST

START_TEST(test_esm_185_of_a_batch_each_partition_goes_on_at_its_own_lowest_offset)
{
    li_mapping_spec spec = usual();

    spec.response_types = LI_MAPPING_REPORT_BATCH_ITEM_FAILURES;
    put(0, 3);
    put(1, 3);
    f.response = "{\"batchItemFailures\":[{\"itemIdentifier\":{\"partition\":\"orders-1\",\"offset\":1}}]}";
    map(&spec);
    ck_assert_int_eq(li_engine_run_until_idle(w.engine, NULL), LI_OK);
    ck_assert_int_eq(committed(0), 3);
    ck_assert_int_eq(committed(1), 1);
    f.response = NULL;
    advance_s(&w, 2);
    ck_assert_int_eq(committed(1), 3);
    ck_assert_str_eq(f.offsets, "0:0,1,2,0,1,2 1:1,2 1:1,2 ");
}
END_TEST

START_TEST(test_esm_143_esm_358_gs_20_a_partition_that_is_taken_away_goes_on_at_its_commit)
{
    li_mapping_spec spec = usual();

    spec.batch_size = 2;
    put(1, 4);
    f.fail_times = 0;
    map(&spec);
    ck_assert_int_eq(li_engine_run_until_idle(w.engine, NULL), LI_OK);
    ck_assert_int_eq(committed(1), 4);
    f.fail_times = 100;
    put(1, 2);
    ck_assert_int_eq(li_engine_run_until_idle(w.engine, NULL), LI_OK);
    ck_assert_int_eq(li_local_log_revoke(topic, 1, 5000), LI_OK);
    advance_s(&w, 60);
    ck_assert_int_eq(f.runs, 3); /* what failed is for the next owner */
    ck_assert_int_eq(committed(1), 4);
    put(0, 1);
    f.fail_times = 0;
    ck_assert_int_eq(li_engine_run_until_idle(w.engine, NULL), LI_OK);
    ck_assert_int_eq(committed(0), 1); /* the other partition goes on */
    ck_assert_int_eq(li_local_log_assign(topic, 1), LI_OK);
    ck_assert_int_eq(li_engine_run_until_idle(w.engine, NULL), LI_OK);
    ck_assert_int_eq(committed(1), 6);
    check_contains(f.offsets, "1:4,5 ");
}
END_TEST

START_TEST(test_esm_142_esm_145_a_failed_batch_is_tried_again_whole_and_in_order_and_nothing_is_committed)
{
    li_mapping_spec spec = usual();

    spec.batch_size = 3;
    put(1, 5);
    f.fail_times = 2;
    map(&spec);
    ck_assert_int_eq(li_engine_run_until_idle(w.engine, NULL), LI_OK);
    ck_assert_int_eq(committed(1), -1);
    advance_s(&w, 1);
    ck_assert_int_eq(committed(1), -1);
    advance_s(&w, 10);
    ck_assert_int_eq(committed(1), 5);
    ck_assert_str_eq(f.offsets, "1:0,1,2 1:0,1,2 1:0,1,2 1:3,4 ");
}
END_TEST

START_TEST(test_esm_204_the_record_of_a_failure_has_offsets_and_servers)
{
    li_local_queue *failed = add_queue(w.engine, "failed");
    li_mapping_spec spec = usual();

    spec.max_attempts = 1;
    spec.on_failure = li_z(QUEUE "failed");
    put(1, 3);
    f.fail_times = 1;
    map(&spec);
    advance_s(&w, 1);
    ck_assert_uint_eq(li_local_queue_count(failed), 1);
    check_contains(message(failed, 0), "\"condition\":\"RetryAttemptsExhausted\"");
    check_contains(message(failed, 0), "\"KafkaBatchInfo\":{\"batchSize\":3,\"eventSourceArn\":\"");
    check_contains(
        message(failed, 0),
        "\"recordsInfo\":{\"orders-1\":{\"firstRecordOffset\":\"0\",\"lastRecordOffset\":\"2\","
        "\"firstRecordTimestamp\":\"2026-01-01T00:00:00.000Z\",\"lastRecordTimestamp\":\"2026-01-01T00:00:00.000Z\"}}");
}
END_TEST

START_TEST(test_esm_185_a_partition_goes_on_at_the_lowest_offset_that_failed)
{
    li_mapping_spec spec = usual();

    spec.response_types = LI_MAPPING_REPORT_BATCH_ITEM_FAILURES;
    spec.max_attempts = 3;
    put(1, 5);
    f.response = "{\"batchItemFailures\":[{\"itemIdentifier\":{\"partition\":\"orders-1\",\"offset\":3}}]}";
    map(&spec);
    ck_assert_int_eq(li_engine_run_until_idle(w.engine, NULL), LI_OK);
    ck_assert_int_eq(committed(1), 3);
    f.response = "{\"batchItemFailures\":[{\"itemIdentifier\":{\"partition\":\"orders-0\",\"offset\":4}}]}";
    advance_s(&w, 1);
    ck_assert_int_eq(committed(1), 3); /* an unknown partition fails the batch */
    f.response = NULL;
    advance_s(&w, 10);
    ck_assert_int_eq(committed(1), 5);
}
END_TEST

static void put_too_large_record(void)
{
    enum { LEN = 5 << 20 }; /* a third more in base64 */
    char *large = calloc(1, LEN);

    ck_assert_ptr_nonnull(large);
    ck_assert_int_eq(li_local_log_put(topic, 0, "k", 1, large, LEN, NULL), LI_OK);
    free(large);
}

START_TEST(test_esm_52_a_record_that_is_too_large_for_an_event_is_dropped_and_its_partition_goes_on)
{
    li_mapping_spec spec = usual();

    put(0, 1);
    put_too_large_record();
    put(0, 1);
    map(&spec);
    advance_s(&w, 1);
    ck_assert_str_eq(f.offsets, "0:0 0:2 ");
    ck_assert_int_eq(committed(0), 3);
}
END_TEST

/* It is not tried again, however many attempts there may be. */
START_TEST(test_esm_204_a_record_that_is_too_large_for_an_event_goes_to_the_on_failure_destination_at_once)
{
    li_local_queue *failed = add_queue(w.engine, "failed");
    li_mapping_spec spec = usual();

    spec.max_attempts = _i ? 3 : 1;
    spec.on_failure = li_z(QUEUE "failed");
    put(0, 1);
    put_too_large_record();
    put(0, 1);
    map(&spec);
    advance_s(&w, 1);
    ck_assert_str_eq(f.offsets, "0:0 0:2 ");
    ck_assert_int_eq(committed(0), 3);
    ck_assert_uint_eq(li_local_queue_count(failed), 1);
    check_contains(
        message(failed, 0),
        "\"condition\":\"MaximumPayloadSizeExceeded\",\"approximateInvokeCount\":1},\"responseContext\":null,");
    check_contains(message(failed, 0), "\"firstRecordOffset\":\"1\",\"lastRecordOffset\":\"1\"");
}
END_TEST

Suite *suite_sources_log(void);
Suite *suite_sources_log(void)
{
    Suite *s = suite_create("sources_log");
    TCase *t = tcase_create("log");

    tcase_add_checked_fixture(t, set_up, tear_down);
    tcase_add_test(t, test_esm_52_a_record_that_is_too_large_for_an_event_is_dropped_and_its_partition_goes_on);
    tcase_add_loop_test(
        t, test_esm_204_a_record_that_is_too_large_for_an_event_goes_to_the_on_failure_destination_at_once, 0, 2);
    tcase_add_test(t, test_esm_140_the_event_has_the_shape_of_msk);
    tcase_add_test(t, test_esm_358_a_partition_that_is_given_back_during_a_batch_is_read_again);
    tcase_add_test(t, test_esm_143_a_mapping_that_is_changed_goes_on_where_it_has_committed);
    tcase_add_loop_test(t, test_esm_241_esm_242_each_poller_that_is_asked_for_runs_five_batches_at_most, 0, 2);
    tcase_add_test(t, test_esm_142_a_batch_holds_records_of_several_partitions);
    tcase_add_test(t, test_esm_142_a_batch_of_several_partitions_that_fails_is_the_same_again_and_divided_by_them);
    tcase_add_test(t, test_esm_208_a_topic_gets_each_record_that_was_given_up_with_its_key);
    tcase_add_test(t,
                   test_esm_204_a_batch_of_several_partitions_that_was_given_up_has_one_record_with_a_range_for_each);
    tcase_add_test(t, test_esm_145_with_an_on_failure_destination_a_topic_has_ten_retries_at_most);
    tcase_add_test(t, test_esm_185_of_a_batch_each_partition_goes_on_at_its_own_lowest_offset);
    tcase_add_test(t, test_gs_19_offsets_are_committed_once_after_the_batch_has_succeeded);
    tcase_add_test(t, test_esm_143_esm_358_gs_20_a_partition_that_is_taken_away_goes_on_at_its_commit);
    tcase_add_test(t, test_esm_142_esm_145_a_failed_batch_is_tried_again_whole_and_in_order_and_nothing_is_committed);
    tcase_add_test(t, test_esm_204_the_record_of_a_failure_has_offsets_and_servers);
    tcase_add_test(t, test_esm_185_a_partition_goes_on_at_the_lowest_offset_that_failed);
    suite_add_tcase(s, t);
    return s;
}
