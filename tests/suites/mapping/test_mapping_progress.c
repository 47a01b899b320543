/* test_mapping_progress.c - what an operator sees of a mapping: its figures, its metrics, its log and the health check. */
#define TIMEOUT_MS 30000
#include <lambdainvoke/sources.h>

#include "support/fixture.h"

#define MUST(call) ck_assert_msg((call) == LI_OK, "%s: %s", #call, why.text)

static world w;
static li_error why = LI_ERROR_INIT;
static li_mapping_spec spec;
static li_mapping *mapping;
static li_local_stream *topic;
static char logged[16000];
static char shown[40000];
static uint32_t last_attempt;

static void note_line(void *self, int32_t level, const char *text, size_t len)
{
    size_t used = strlen(logged);

    (void)self;
    (void)level;
    snprintf(logged + used, sizeof logged - used, "%.*s\n", (int)len, text);
}

/* It fails each batch that has the value "bad", unless the test has cured it. */
static int32_t picky(li_invocation *invocation, void *environment, void *user)
{
    size_t len;
    const char *event = li_invocation_get_payload(invocation, &len);

    (void)environment;
    (void)user;
    if (w.script.fail_times == 0 || (!memmem(event, len, "YmFk", 4) && !memmem(event, len, "\"bad\"", 5)))
        return LI_DONE;
    last_attempt = li_invocation_get_attempt(invocation);
    li_invocation_fail(invocation, "Bad", "no");
    return LI_FAILED;
}

static void set_up(void)
{
    static const li_logger_ops ops = { .size = sizeof ops, .version = 1, .line = note_line };
    static const li_logger logger = { &ops, NULL };
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    li_local_stream_options orders = LI_LOCAL_STREAM_OPTIONS_INIT;

    memset(&w, 0, sizeof w);
    logged[0] = '\0';
    w.script.fail_times = -1;
    MUST(li_clock_virtual_new(NULL, NULL, &w.clock));
    options.clock = w.clock;
    options.logger = &logger;
    MUST(li_engine_new(&w.engine, &options, &why));
    add_function(w.engine, "picky", picky, NULL);
    orders.name = li_z("orders");
    orders.n_shards = 2;
    MUST(li_local_log_new(w.engine, &orders, &topic, &why));
    MUST(li_mapping_spec_init(&spec, sizeof spec));
    spec.source_arn = li_z(li_local_stream_get_arn(topic));
    spec.function = li_z("picky");
    spec.position = LI_POSITION_TRIM_HORIZON;
}

static void tear_down(void)
{
    world_free(&w);
}

static void put(uint32_t partition, const char *value, int n)
{
    for (int i = 0; i < n; i++)
        MUST(li_local_log_put(topic, partition, "k", 1, value, strlen(value), NULL));
}

static void map_and_wait(uint64_t seconds)
{
    MUST(li_mapping_create(w.engine, &spec, &mapping, &why));
    advance_s(&w, seconds);
}

static void show_partition(void *user, const li_partition_progress *p)
{
    size_t used = strlen(shown);

    (void)user;
    snprintf(shown + used, sizeof shown - used, "%s at=%s lag=%lld age=%lld attempts=%u stalled=%d %s\n", p->partition,
             p->position ? p->position : "?", (long long)p->lag, (long long)p->age_ms, p->attempts, p->is_stalled,
             p->error ? p->error : "ok");
}

static const char *progress(void)
{
    shown[0] = '\0';
    MUST(li_mapping_progress(w.engine, NULL, 0, show_partition, NULL, &why));
    return shown;
}

static void keep_text(void *user, const char *text, size_t len)
{
    (void)user;
    snprintf(shown, sizeof shown, "%.*s", (int)len, text);
}

static li_mapping_info counters(void)
{
    li_mapping_info info = { .size = sizeof info };

    MUST(li_mapping_describe(w.engine, li_mapping_get_uuid(mapping), LI_Z, &info));
    return info;
}

START_TEST(test_esm_146_a_blocked_partition_shows_beside_one_that_works)
{
    put(0, "good", 10);
    put(0, "bad", 500);
    put(1, "good", 7);
    map_and_wait(20);
    check_contains(progress(), "orders-0 at=10 lag=500 age=20000 attempts=5 stalled=0 {\"errorType\":\"Bad\"");
    check_contains(shown, "\norders-1 at=7 lag=0 age=0 attempts=0 stalled=0 ok\n");
    check_contains(logged, "(orders-0 at 10)");
    ck_assert_uint_eq(last_attempt, 5);
    MUST(li_engine_check_backends(w.engine, &why));
    advance_s(&w, 40);
    ck_assert_int_eq(li_engine_check_backends(w.engine, &why), LI_E_IO);
    check_contains(why.text, "makes no progress");
    check_lacks(why.text, "Bad"); /* a server shows the text to anybody */
    check_contains(why.subject, li_local_stream_get_arn(topic));
    MUST(li_metrics_text(w.engine, keep_text, NULL));
    check_contains(strstr(shown, "\nlambdainvoke_mapping_lag_records{"),
                   "function=\"picky\",partition=\"orders-0\"} 500\n");
    w.script.fail_times = 0;
    advance_s(&w, 60);
    check_contains(progress(), "orders-0 at=510 lag=0 age=0 attempts=0 stalled=0 ok\n");
    MUST(li_engine_check_backends(w.engine, &why));
    ck_assert_int_eq(li_mapping_progress(w.engine, "none", LI_Z, show_partition, NULL, &why), LI_E_NOT_FOUND);
}
END_TEST

START_TEST(test_a_bad_record_does_not_block_the_partitions_that_shared_its_batch)
{
    put(0, "bad", 1);
    put(1, "good", 3);
    map_and_wait(1);
    check_contains(logged, "orders-0 at 0");
    check_contains(logged, "orders-1 at 0");
    advance_s(&w, 10);
    check_contains(progress(), "orders-1 at=3 lag=0");
}
END_TEST

START_TEST(test_a_quiet_or_disabled_mapping_has_not_stalled_and_one_without_its_function_has)
{
    spec.window_ms = 300000;
    map_and_wait(7200);
    put(0, "good", 1);
    MUST(li_engine_check_backends(w.engine, &why));
    advance_s(&w, 1);
    put(0, "good", 1);
    advance_s(&w, 200);
    MUST(li_engine_check_backends(w.engine, &why));
    MUST(li_function_remove(w.engine, "picky", LI_Z, &why));
    advance_s(&w, 200);
    ck_assert_int_eq(li_engine_check_backends(w.engine, &why), LI_E_IO);
    MUST(li_mapping_set_enabled(w.engine, li_mapping_get_uuid(mapping), LI_Z, 0, &why));
    MUST(li_engine_check_backends(w.engine, &why));
}
END_TEST

START_TEST(test_discarded_records_are_all_counted_and_logged_at_a_bounded_rate)
{
    spec.max_attempts = 1;
    put(0, "bad", 1000);
    map_and_wait(60);
    ck_assert_uint_eq(counters().dropped, 1000);
    check_contains(
        logged,
        "discarded 10 records without an on-failure destination, because their attempts are used up (orders-0 at 190)");
    check_lacks(logged, "orders-0 at 200");
    put(0, "bad", 1);
    advance_s(&w, 1);
    check_contains(logged, "(orders-0 at 1000) (80 similar lines were omitted)");
}
END_TEST

START_TEST(test_a_missing_destination_is_reported_at_the_start)
{
    spec.max_attempts = 1;
    spec.on_failure = li_z(QUEUE "dead");
    map_and_wait(1);
    check_contains(logged, "cannot use its on-failure destination " QUEUE "dead");
    ck_assert_int_eq(li_engine_check_backends(w.engine, &why), LI_E_IO);
    add_queue(w.engine, "dead");
    MUST(li_engine_check_backends(w.engine, &why));
    put(0, "bad", 2);
    advance_s(&w, 1);
    ck_assert_uint_eq(counters().dead_letters, 2);
    ck_assert_uint_eq(counters().dropped, 0);
}
END_TEST

START_TEST(test_a_partial_response_of_the_wrong_form_says_which_is_right)
{
    script plain = { .response = "{\"batchItemFailures\":[{\"itemIdentifier\":\"1\"}]}" };

    add_function(w.engine, "plain", scripted, &plain);
    spec.function = li_z("plain");
    spec.response_types = LI_MAPPING_REPORT_BATCH_ITEM_FAILURES;
    put(0, "good", 2);
    map_and_wait(1);
    check_contains(logged, "itemIdentifier must have the form {\"partition\"");
}
END_TEST

START_TEST(test_records_that_retention_deletes_unread_are_counted)
{
    map_and_wait(1);
    MUST(li_mapping_set_enabled(w.engine, li_mapping_get_uuid(mapping), LI_Z, 0, &why));
    put(1, "good", 6);
    advance_s(&w, 30 * 86400);
    MUST(li_mapping_set_enabled(w.engine, li_mapping_get_uuid(mapping), LI_Z, 1, &why));
    advance_s(&w, 1);
    check_contains(logged, "skips 6 records of orders-1: the retention period has ended");
    ck_assert_uint_eq(counters().dropped, 6);
}
END_TEST

START_TEST(test_a_queue_is_blocked_until_its_failing_message_has_gone)
{
    li_local_queue_options options = LI_LOCAL_QUEUE_OPTIONS_INIT;
    li_local_queue *queue;

    options.name = li_z("jobs");
    options.retention_ms = 100000;
    MUST(li_local_queue_new(w.engine, &options, &queue, &why));
    MUST(li_local_queue_send(queue, "bad", LI_Z, NULL, 0, NULL));
    spec.source_arn = li_z(QUEUE "jobs");
    spec.position = 0;
    map_and_wait(70);
    check_contains(progress(), "jobs at=? lag=1 age=70000 attempts=3 stalled=1 {");
    MUST(li_metrics_text(w.engine, keep_text, NULL));
    check_lacks(shown, "lambdainvoke_mapping_position{");
    advance_s(&w, 70);
    ck_assert_str_eq(progress(), "jobs at=? lag=0 age=0 attempts=0 stalled=0 ok\n");
    ck_assert_uint_eq(counters().dropped, 1);
}
END_TEST

START_TEST(test_a_message_that_waits_for_its_first_retry_is_no_stall)
{
    li_local_queue_options options = LI_LOCAL_QUEUE_OPTIONS_INIT;
    li_local_queue *queue;

    options.name = li_z("jobs");
    options.visibility_timeout_ms = 180000;
    MUST(li_local_queue_new(w.engine, &options, &queue, &why));
    MUST(li_local_queue_send(queue, "bad", LI_Z, NULL, 0, NULL));
    spec.source_arn = li_z(QUEUE "jobs");
    spec.position = 0;
    map_and_wait(170);
    check_contains(progress(), "attempts=1 stalled=0");
    advance_s(&w, 20);
    check_contains(progress(), "attempts=2 stalled=1");
}
END_TEST

static int count_alarms_for_bad_messages(int n)
{
    int n_alarms = 0;

    MUST(li_local_queue_add(w.engine, "jobs", "dead", 10, &why));
    for (int i = 0; i < n; i++)
        MUST(li_message_send(w.engine, "jobs", "bad", &why));
    spec.source_arn = li_z(QUEUE "jobs");
    spec.position = 0;
    map_and_wait(1);
    for (int i = 0; i < 60; i++) {
        advance_s(&w, 10);
        if (li_engine_check_backends(w.engine, &why) != LI_OK)
            n_alarms++;
    }
    ck_assert_str_eq(progress(), "jobs at=? lag=0 age=0 attempts=0 stalled=0 ok\n");
    return n_alarms;
}

START_TEST(test_a_few_messages_on_their_way_to_the_dead_letters_are_no_stall)
{
    ck_assert_int_eq(count_alarms_for_bad_messages(4), 0);
}
END_TEST

START_TEST(test_many_messages_that_fail_are_a_stall_until_the_queue_is_empty)
{
    ck_assert_int_gt(count_alarms_for_bad_messages(5), 0);
}
END_TEST

static int32_t stay_pending(li_invocation *invocation, void *environment, void *user)
{
    (void)environment;
    *(li_invocation **)user = invocation;
    return LI_PENDING;
}

START_TEST(test_a_job_inside_its_timeout_may_hold_the_concurrency)
{
    li_function_spec function = LI_FUNCTION_SPEC_INIT;
    li_invocation *job = NULL;

    function.name = li_z("export");
    function.handler = stay_pending;
    function.user = &job;
    function.timeout_ms = 900000;
    MUST(li_function_register(w.engine, &function, NULL, &why));
    MUST(li_function_set_concurrency(w.engine, "export", LI_Z, 1, &why));
    MUST(li_invoke_event(w.engine, "export", LI_Z, "{}", LI_Z, NULL, NULL, &why));
    advance_s(&w, 1);
    spec.function = function.name;
    put(0, "good", 1);
    map_and_wait(600);
    check_contains(progress(), "orders-0 at=? lag=1");
    MUST(li_engine_check_backends(w.engine, &why));
    MUST(li_mapping_set_enabled(w.engine, li_mapping_get_uuid(mapping), LI_Z, 0, &why));
    MUST(li_invocation_respond(job, NULL, 0));
    advance_s(&w, 1);
}
END_TEST

Suite *suite_mapping_progress(void)
{
    const TTest *const tests[] = {
        test_esm_146_a_blocked_partition_shows_beside_one_that_works,
        test_a_bad_record_does_not_block_the_partitions_that_shared_its_batch,
        test_a_quiet_or_disabled_mapping_has_not_stalled_and_one_without_its_function_has,
        test_discarded_records_are_all_counted_and_logged_at_a_bounded_rate,
        test_a_missing_destination_is_reported_at_the_start,
        test_a_partial_response_of_the_wrong_form_says_which_is_right,
        test_records_that_retention_deletes_unread_are_counted,
        test_a_queue_is_blocked_until_its_failing_message_has_gone,
        test_a_message_that_waits_for_its_first_retry_is_no_stall,
        test_a_few_messages_on_their_way_to_the_dead_letters_are_no_stall,
        test_many_messages_that_fail_are_a_stall_until_the_queue_is_empty,
        test_a_job_inside_its_timeout_may_hold_the_concurrency,
    };

    return suite_of("mapping_progress", set_up, tear_down, tests, sizeof tests / sizeof tests[0]);
}
