/* test_sources_fifo.c - mappings of a local FIFO queue: order by group, and groups that wait. */
#define TIMEOUT_MS 30000
#include <lambdainvoke/sources.h>

#include "mapping/local/local_queue.h"
#include "support/fixture.h"

static world w;
static li_local_queue *queue;
static li_error err;

static struct {
    char lines[2000]; /* the bodies of each batch */
    char last[20000];
    const char *bad; /* a batch with this body fails */
    int bad_times;
    int is_reporting;       /* only that message is reported */
    li_invocation *pending; /* the batch with the body "slow" */
} f;

static int32_t see(li_invocation *invocation, void *environment, void *user)
{
    char body[32], answer[200], id[64] = "", bad[64] = "";
    const char *payload, *p;
    size_t len;
    int is_slow = 0;

    (void)environment, (void)user;
    payload = li_invocation_get_payload(invocation, &len);
    snprintf(f.last, sizeof f.last, "%.*s", (int)len, payload);
    for (p = f.last; (p = strstr(p, "{\"messageId\":\"")) != NULL; p++) {
        snprintf(id, sizeof id, "%.36s", p + 14);
        p = strstr(p, "\"body\":\"") + 8;
        snprintf(body, sizeof body, "%.*s", (int)strcspn(p, "\""), p);
        strcat(f.lines, body);
        is_slow |= strcmp(body, "slow") == 0;
        if (f.bad && strcmp(body, f.bad) == 0)
            memcpy(bad, id, sizeof bad);
    }
    strcat(f.lines, " ");
    if (is_slow) {
        f.pending = invocation;
        return LI_PENDING;
    }
    if (!bad[0] || f.bad_times-- <= 0)
        return LI_DONE;
    if (!f.is_reporting) {
        li_invocation_fail(invocation, "Boom", "");
        return LI_FAILED;
    }
    snprintf(answer, sizeof answer, "{\"batchItemFailures\":[{\"itemIdentifier\":\"%s\"}]}", bad);
    li_invocation_respond(invocation, answer, LI_Z);
    return LI_DONE;
}

static void set_up(void)
{
    li_local_queue_options options = fifo_options();

    world_new(&w);
    memset(&f, 0, sizeof f);
    li_error_init(&err, sizeof err);
    add_function(w.engine, "see", see, NULL);
    options.name = li_z("orders.fifo");
    ck_assert_msg(li_local_queue_new(w.engine, &options, &queue, &err) == LI_OK, "%s", err.text);
}

static void tear_down(void)
{
    world_free(&w);
}

static void send(const char *group, const char *body)
{
    ck_assert_int_eq(send_to_group(queue, group, LI_Z, NULL, 0, body, LI_Z), LI_OK);
}

static void map(uint32_t batch_size, uint32_t types)
{
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;

    spec.source_arn = li_z(QUEUE "orders.fifo");
    spec.function = li_z("see");
    spec.batch_size = batch_size;
    spec.response_types = types;
    ck_assert_msg(li_mapping_create(w.engine, &spec, NULL, &err) == LI_OK, "%s", err.text);
}

static void idle(void)
{
    ck_assert_int_eq(li_engine_run_until_idle(w.engine, NULL), LI_OK);
}

START_TEST(test_esm_70_a_message_of_a_group_says_so)
{
    ck_assert_int_eq(send_to_group(queue, "a", 1, "once", LI_Z, "1", 1), LI_OK);
    ck_assert_int_eq(send_to_group(queue, "a", 1, "once", LI_Z, "2", 1), LI_OK);
    map(10, 0);
    idle();
    ck_assert_str_eq(f.lines, "1 "); /* the second was a duplicate */
    check_contains(
        f.last,
        "\"SequenceNumber\":\"00000000000000000001\",\"MessageGroupId\":\"a\",\"MessageDeduplicationId\":\"once\"}");
    check_contains(f.last, "\"eventSourceARN\":\"" QUEUE "orders.fifo\"");
    advance_s(&w, 299);
    ck_assert_int_eq(send_to_group(queue, "a", 1, "once", LI_Z, "3", 1), LI_OK);
    idle();
    ck_assert_str_eq(f.lines, "1 ");
    advance_s(&w, 1);
    ck_assert_int_eq(send_to_group(queue, "a", 1, "once", LI_Z, "4", 1), LI_OK);
    idle();
    ck_assert_str_eq(f.lines, "1 4 ");
    ck_assert_uint_eq(li_local_queue_count(queue), 0);
}
END_TEST

START_TEST(test_esm_91_gs_8_a_group_waits_for_its_first_message_and_others_do_not)
{
    send("a", "slow");
    send("a", "a2");
    send("b", "b1");
    map(1, 0);
    idle();
    ck_assert_str_eq(f.lines, "slow b1 ");
    li_invocation_respond(f.pending, "{}", 2);
    idle();
    ck_assert_str_eq(f.lines, "slow b1 a2 ");
    ck_assert_uint_eq(li_local_queue_count(queue), 0);
}
END_TEST

START_TEST(test_esm_76_esm_91_as_many_groups_run_at_once_as_the_mapping_allows)
{
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;
    li_metrics m = LI_METRICS_INIT;
    char group[8];
    int i;

    w.script.takes_ms = 1000;
    for (i = 0; i < 50; i++) {
        snprintf(group, sizeof group, "%d", i);
        send(group, "1");
    }
    spec.source_arn = li_z(QUEUE "orders.fifo");
    spec.function = li_z("scripted");
    spec.batch_size = 1;
    spec.max_concurrency = 40;
    ck_assert_msg(li_mapping_create(w.engine, &spec, NULL, &err) == LI_OK, "%s", err.text);
    idle();
    ck_assert_int_eq(li_metrics_get(w.engine, "scripted", LI_Z, &m), LI_OK);
    ck_assert_uint_eq(m.concurrent_executions, 40);
    advance_s(&w, 2);
    ck_assert_int_eq(w.script.runs, 50);
    ck_assert_uint_eq(li_local_queue_count(queue), 0);
}
END_TEST

START_TEST(test_esm_93_esm_264_gs_9_only_the_reported_message_of_a_group_returns_and_none_overtakes_it)
{
    send("a", "a1");
    send("a", "a2");
    send("a", "a3");
    f.bad = "a2";
    f.bad_times = 1;
    f.is_reporting = 1;
    map(10, LI_MAPPING_REPORT_BATCH_ITEM_FAILURES);
    idle();
    ck_assert_uint_eq(li_local_queue_count(queue), 1);
    send("a", "a4");
    send("b", "b1");
    advance_s(&w, 29);
    ck_assert_str_eq(f.lines, "a1a2a3 b1 "); /* ESM-92: a4 does not overtake */
    advance_s(&w, 1);
    ck_assert_str_eq(f.lines, "a1a2a3 b1 a2a4 ");
    check_contains(f.last, "\"ApproximateReceiveCount\":\"2\"");
}
END_TEST

START_TEST(test_esm_92_a_failed_batch_comes_back_in_order)
{
    send("a", "a1");
    send("a", "a2");
    f.bad = "a1";
    f.bad_times = 1;
    map(1, 0);
    advance_s(&w, 29);
    ck_assert_str_eq(f.lines, "a1 ");
    advance_s(&w, 2);
    ck_assert_str_eq(f.lines, "a1 a1 a2 ");
}
END_TEST

START_TEST(test_esm_79_a_throttled_batch_of_a_group_is_tried_inside_its_time)
{
    map(10, 0);
    ck_assert_int_eq(li_function_set_concurrency(w.engine, "see", LI_Z, 0, NULL), LI_OK);
    send("a", "a1");
    advance_s(&w, 10);
    ck_assert_int_eq(li_function_set_concurrency(w.engine, "see", LI_Z, LI_UNRESERVED, NULL), LI_OK);
    advance_s(&w, 10);
    ck_assert_str_eq(f.lines, "a1 ");
    check_contains(f.last, "\"ApproximateReceiveCount\":\"1\"");
    ck_assert_int_eq(li_function_set_concurrency(w.engine, "see", LI_Z, 0, NULL), LI_OK);
    send("a", "a2");
    advance_s(&w, 40);
    ck_assert_int_eq(li_function_set_concurrency(w.engine, "see", LI_Z, LI_UNRESERVED, NULL), LI_OK);
    advance_s(&w, 60);
    ck_assert_str_eq(f.lines, "a1 a2 ");
    check_lacks(f.last, "\"ApproximateReceiveCount\":\"1\""); /* no invocation with an expired receipt */
}
END_TEST

START_TEST(test_esm_81_a_message_of_a_group_that_fails_too_often_makes_way)
{
    li_local_queue_options options = fifo_options();
    li_local_queue *dead = NULL;
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;

    options.name = li_z("dead.fifo");
    ck_assert_int_eq(li_local_queue_new(w.engine, &options, &dead, NULL), LI_OK);
    options.name = li_z("limited.fifo");
    options.max_receive_count = 2;
    options.dead_letter_queue = li_z("dead.fifo");
    ck_assert_int_eq(li_local_queue_new(w.engine, &options, &queue, NULL), LI_OK);
    send("a", "a1");
    send("a", "a2");
    f.bad = "a1";
    f.bad_times = 100;
    spec.source_arn = li_z(QUEUE "limited.fifo");
    spec.function = li_z("see");
    spec.batch_size = 1;
    ck_assert_int_eq(li_mapping_create(w.engine, &spec, NULL, &err), LI_OK);
    advance_s(&w, 100);
    ck_assert_str_eq(f.lines, "a1 a1 a2 ");
    ck_assert_uint_eq(li_local_queue_count(dead), 1);
    ck_assert_uint_eq(li_local_queue_count(queue), 0);
}
END_TEST

START_TEST(test_messages_of_a_queue_with_a_delay_come_later_and_in_order)
{
    li_local_queue_options options = fifo_options();
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;

    options.name = li_z("slow.fifo");
    options.delay_ms = 60000;
    ck_assert_msg(li_local_queue_new(w.engine, &options, &queue, &err) == LI_OK, "%s", err.text);
    spec.source_arn = li_z(QUEUE "slow.fifo");
    spec.function = li_z("see");
    ck_assert_msg(li_mapping_create(w.engine, &spec, NULL, &err) == LI_OK, "%s", err.text);
    send("a", "1");
    advance_s(&w, 30);
    send("a", "2");
    advance_s(&w, 29);
    ck_assert_str_eq(f.lines, "");
    advance_s(&w, 1);
    ck_assert_str_eq(f.lines, "1 ");
    advance_s(&w, 30);
    ck_assert_str_eq(f.lines, "1 2 ");
}
END_TEST

START_TEST(test_esm_90_what_a_fifo_queue_does_not_take_is_refused)
{
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;
    li_function_spec slow = LI_FUNCTION_SPEC_INIT;

    spec.source_arn = li_z(QUEUE "orders.fifo");
    spec.function = li_z("see");
    spec.window_ms = 1000;
    ck_assert_int_eq(li_mapping_create(w.engine, &spec, NULL, &err), LI_E_VALIDATION);
    check_contains(err.text, "without a window");
    spec.window_ms = 0;
    spec.source_arn = li_z(QUEUE "nobody.fifo");
    ck_assert_int_eq(li_mapping_create(w.engine, &spec, NULL, &err), LI_E_INVALID);
    check_contains(err.text, "The specified queue does not exist.");
    slow.name = li_z("slow");
    slow.handler = see;
    slow.timeout_ms = 60000;
    ck_assert_int_eq(li_function_register(w.engine, &slow, NULL, NULL), LI_OK);
    spec.source_arn = li_z(QUEUE "orders.fifo");
    spec.function = li_z("slow");
    ck_assert_int_eq(li_mapping_create(w.engine, &spec, NULL, &err), LI_E_INVALID);
    /* ESM-39 */
    check_contains(err.text, "Queue visibility timeout: 30 seconds is less than Function timeout: 60 seconds");
}
END_TEST

START_TEST(test_esm_90_a_fifo_queue_with_pollers_of_its_own_has_windows_and_large_batches)
{
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;
    char group[8];
    int i;

    spec.source_arn = li_z(QUEUE "orders.fifo");
    spec.function = li_z("see");
    spec.batch_size = 20;
    spec.window_ms = 60000;
    spec.properties = li_z("{\"ProvisionedPollerConfig\":{\"MinimumPollers\":2}}");
    ck_assert_msg(li_mapping_create(w.engine, &spec, NULL, &err) == LI_OK, "%s", err.text);
    for (i = 0; i < 12; i++)
        send("a", i < 10 ? "a" : "A"); /* a receive gives 10, and the others wait for them */
    advance_s(&w, 40);                 /* the queue hides messages for 30 */
    send("b", "b");
    advance_s(&w, 19);
    ck_assert_str_eq(f.lines, "");
    advance_s(&w, 1);
    ck_assert_str_eq(f.lines, "aaaaaaaaaab ");
    check_contains(f.last, "\"ApproximateReceiveCount\":\"1\"");
    for (i = 0; i < 20; i++) {
        snprintf(group, sizeof group, "%d", i);
        send(group, ".");
    }
    idle();
    ck_assert_str_eq(f.lines, "aaaaaaaaaab AA.................. ");
    advance_s(&w, 60);
    ck_assert_str_eq(f.lines, "aaaaaaaaaab AA.................. .. ");
    ck_assert_uint_eq(li_local_queue_count(queue), 0);
}
END_TEST

START_TEST(test_esm_24_what_waits_for_its_batch_is_the_queue_s_again_when_the_mapping_is_disabled)
{
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;
    li_mapping *mapping = NULL;

    spec.source_arn = li_z(QUEUE "orders.fifo");
    spec.function = li_z("see");
    spec.window_ms = 60000;
    spec.properties = li_z("{\"ProvisionedPollerConfig\":{\"MinimumPollers\":2}}");
    ck_assert_msg(li_mapping_create(w.engine, &spec, &mapping, &err) == LI_OK, "%s", err.text);
    send("a", "a");
    idle();
    ck_assert_uint_eq(li_local_queue_count(queue), 1);
    ck_assert_uint_eq(li_local_queue_visible(queue), 0);
    ck_assert_int_eq(li_mapping_set_enabled(w.engine, li_mapping_get_uuid(mapping), LI_Z, 0, &err), LI_OK);
    idle();
    ck_assert_uint_eq(li_local_queue_count(queue), 1);
    ck_assert_uint_eq(li_local_queue_visible(queue), 1);
    ck_assert_str_eq(f.lines, "");
}
END_TEST

START_TEST(test_esm_26_esm_91_after_a_change_only_the_groups_of_batches_that_run_wait)
{
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;
    li_mapping *mapping = NULL;
    char uuid[40];

    spec.source_arn = li_z(QUEUE "orders.fifo");
    spec.function = li_z("see");
    spec.batch_size = 1;
    spec.max_concurrency = 3;
    ck_assert_msg(li_mapping_create(w.engine, &spec, &mapping, &err) == LI_OK, "%s", err.text);
    snprintf(uuid, sizeof uuid, "%s", li_mapping_get_uuid(mapping));
    send("a", "slow");
    send("a", "a2");
    idle();
    spec.replaces = li_z(uuid);
    ck_assert_msg(li_mapping_create(w.engine, &spec, &mapping, &err) == LI_OK, "%s", err.text);
    send("b", "b1");
    idle();
    ck_assert_str_eq(f.lines, "slow b1 ");
    li_invocation_respond(f.pending, "{}", 2);
    idle();
    ck_assert_str_eq(f.lines, "slow b1 a2 ");
    ck_assert_uint_eq(li_local_queue_count(queue), 0);
}
END_TEST

START_TEST(test_esm_76_batches_of_groups_that_began_before_a_change_count_for_the_limit)
{
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;
    li_metrics m = LI_METRICS_INIT;
    li_mapping *mapping = NULL;
    char group[8], uuid[40];
    int i;

    w.script.takes_ms = 1000;
    for (i = 0; i < 9; i++) {
        snprintf(group, sizeof group, "%d", i);
        send(group, "1");
    }
    spec.source_arn = li_z(QUEUE "orders.fifo");
    spec.function = li_z("scripted");
    spec.batch_size = 1;
    for (i = 2; i < 4; i++) {
        spec.max_concurrency = (uint32_t)i;
        ck_assert_msg(li_mapping_create(w.engine, &spec, &mapping, &err) == LI_OK, "%s", err.text);
        snprintf(uuid, sizeof uuid, "%s", li_mapping_get_uuid(mapping));
        spec.replaces = li_z(uuid);
        idle();
        ck_assert_int_eq(li_metrics_get(w.engine, "scripted", LI_Z, &m), LI_OK);
        ck_assert_uint_eq(m.concurrent_executions, (unsigned)i);
    }
    advance_s(&w, 1);
    ck_assert_int_eq(li_metrics_get(w.engine, "scripted", LI_Z, &m), LI_OK);
    ck_assert_uint_eq(m.concurrent_executions, 3);
    advance_s(&w, 2);
    ck_assert_int_eq(w.script.runs, 9);
}
END_TEST

START_TEST(test_esm_24_what_waits_behind_a_batch_that_runs_is_given_back_at_once)
{
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;
    li_mapping *mapping = NULL;

    spec.source_arn = li_z(QUEUE "orders.fifo");
    spec.function = li_z("see");
    spec.batch_size = 1;
    spec.window_ms = 60000;
    spec.properties = li_z("{\"ProvisionedPollerConfig\":{\"MinimumPollers\":2}}");
    ck_assert_msg(li_mapping_create(w.engine, &spec, &mapping, &err) == LI_OK, "%s", err.text);
    send("a", "slow");
    idle();
    ck_assert_int_eq(li_function_set_concurrency(w.engine, "see", LI_Z, 1, &err), LI_OK);
    send("b", "b"); /* it is refused, and tried again in a second */
    idle();
    ck_assert_uint_eq(li_local_queue_count(queue), 2);
    ck_assert_uint_eq(li_local_queue_visible(queue), 0);
    ck_assert_int_eq(li_mapping_set_enabled(w.engine, li_mapping_get_uuid(mapping), LI_Z, 0, &err), LI_OK);
    idle();
    ck_assert_uint_eq(li_local_queue_count(queue), 2);
    ck_assert_uint_eq(li_local_queue_visible(queue), 1);
    li_invocation_respond(f.pending, "{}", 2);
    idle();
    ck_assert_str_eq(f.lines, "slow ");
    ck_assert_uint_eq(li_local_queue_count(queue), 1);
}
END_TEST

static uint64_t engine_now_ms(void *engine)
{
    return li_engine_now_ms(engine);
}

/* Time goes on while a turn looks. */
START_TEST(test_esm_91_a_message_that_becomes_visible_behind_a_fetch_is_not_forgotten)
{
    li_local_queue_options options = fifo_options();
    li_item items[10];
    li_fetch fetch = { .size = sizeof fetch, .items = items, .max = 10 };
    li_source_host host = { .size = sizeof host, .now_ms = engine_now_ms, .host = w.engine };
    li_source source;

    options.name = li_z("late.fifo");
    options.delay_ms = 1000;
    ck_assert_int_eq(li_local_queue_new(w.engine, &options, &queue, NULL), LI_OK);
    send("a", "1");
    ck_assert_int_eq(lii_source_local_new(&lii_malloc_allocator, queue, "000000000000", &source), LI_OK);
    ck_assert_int_eq(source.ops->open(source.self, &host, NULL), LI_OK);
    ck_assert_int_eq(source.ops->fetch(source.self, NULL, 0, &fetch), LI_OK);
    ck_assert_uint_eq(fetch.n, 0);
    advance_s(&w, 1);
    ck_assert_uint_le(source.ops->next_ready_ms(source.self, NULL), li_engine_now_ms(w.engine));
    source.ops->release(source.self, &fetch);
    source.ops->close(source.self);
    source.ops->free(source.self);
}
END_TEST

/* To settle them wakes their mappings, which are freed then: a sanitizer sees whether a timer is left. */
START_TEST(test_an_engine_ends_when_batches_of_two_queues_have_just_ended)
{
    li_local_queue_options options = fifo_options();
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;
    int i;

    map(1, 0);
    send("a", "1");
    options.name = li_z("others.fifo");
    ck_assert_int_eq(li_local_queue_new(w.engine, &options, &queue, NULL), LI_OK);
    spec.source_arn = li_z(QUEUE "others.fifo");
    spec.function = li_z("see");
    spec.batch_size = 1;
    ck_assert_int_eq(li_mapping_create(w.engine, &spec, NULL, &err), LI_OK);
    send("a", "2");
    for (i = 0; i < 100 && strlen(f.lines) < 4; i++)
        ck_assert_int_eq(li_engine_step(w.engine, NULL), LI_OK);
    ck_assert_uint_eq(strlen(f.lines), 4);
}
END_TEST

Suite *suite_sources_fifo(void);
Suite *suite_sources_fifo(void)
{
    Suite *s = suite_create("sources_fifo");
    TCase *t = tcase_create("fifo");

    tcase_add_checked_fixture(t, set_up, tear_down);
    tcase_add_test(t, test_esm_70_a_message_of_a_group_says_so);
    tcase_add_test(t, test_esm_91_gs_8_a_group_waits_for_its_first_message_and_others_do_not);
    tcase_add_test(t, test_esm_76_esm_91_as_many_groups_run_at_once_as_the_mapping_allows);
    tcase_add_test(t, test_esm_93_esm_264_gs_9_only_the_reported_message_of_a_group_returns_and_none_overtakes_it);
    tcase_add_test(t, test_esm_92_a_failed_batch_comes_back_in_order);
    tcase_add_test(t, test_esm_79_a_throttled_batch_of_a_group_is_tried_inside_its_time);
    tcase_add_test(t, test_esm_81_a_message_of_a_group_that_fails_too_often_makes_way);
    tcase_add_test(t, test_messages_of_a_queue_with_a_delay_come_later_and_in_order);
    tcase_add_test(t, test_esm_90_what_a_fifo_queue_does_not_take_is_refused);
    tcase_add_test(t, test_esm_90_a_fifo_queue_with_pollers_of_its_own_has_windows_and_large_batches);
    tcase_add_test(t, test_esm_24_what_waits_for_its_batch_is_the_queue_s_again_when_the_mapping_is_disabled);
    tcase_add_test(t, test_esm_26_esm_91_after_a_change_only_the_groups_of_batches_that_run_wait);
    tcase_add_test(t, test_esm_76_batches_of_groups_that_began_before_a_change_count_for_the_limit);
    tcase_add_test(t, test_esm_24_what_waits_behind_a_batch_that_runs_is_given_back_at_once);
    tcase_add_test(t, test_esm_91_a_message_that_becomes_visible_behind_a_fetch_is_not_forgotten);
    tcase_add_test(t, test_an_engine_ends_when_batches_of_two_queues_have_just_ended);
    suite_add_tcase(s, t);
    return s;
}
