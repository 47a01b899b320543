/* test_settle.c - li_engine_pending and li_trigger_listen, with which a test waits for an application and watches
 * it. */
#define TIMEOUT_MS 30000
#include <lambdainvoke/durable.h>
#include <lambdainvoke/services.h>
#include <lambdainvoke/sources.h>
#include <lambdainvoke/testing.h>

#include "support/fixture.h"

static world w;
static char seen[1000], callback_id[200];

static void set_up(void)
{
    li_trigger_spec every_minute = LI_TRIGGER_SPEC_INIT;

    world_new(&w);
    seen[0] = '\0';
    ck_assert_int_eq(li_services_add(w.engine, NULL), LI_OK);
    ck_assert_int_eq(li_durable_add(w.engine, NULL), LI_OK);
    every_minute.kind = li_z("schedule");
    every_minute.function = li_z("echo");
    every_minute.options = li_z("{\"expression\":\"rate(1 minute)\"}");
    ck_assert_int_eq(li_trigger_add(w.engine, &every_minute, NULL, NULL), LI_OK);
}

static void tear_down(void)
{
    world_free(&w);
}

/* Returns the seconds that have passed. */
static uint64_t settle(void)
{
    uint64_t start = li_clock_now_ns(w.clock);
    int n = 0;

    advance_s(&w, 0);
    while (li_engine_pending(w.engine, NULL, NULL) > 0) {
        ck_assert_int_lt(n++, 1000);
        ck_assert_int_eq(li_clock_advance(w.clock, li_engine_next_deadline(w.engine) - li_clock_now_ns(w.clock), NULL),
                         LI_OK);
    }
    return (li_clock_now_ns(w.clock) - start) / LI_SECOND_NS;
}

static void note(void *user, const char *function, const char *what)
{
    (void)user;
    snprintf(seen + strlen(seen), sizeof seen - strlen(seen), "%s: %s;", function, what);
}

static void check_pending(const char *expected)
{
    seen[0] = '\0';
    advance_s(&w, 0);
    li_engine_pending(w.engine, note, NULL);
    ck_assert_str_eq(seen, expected);
}

static void map(const char *source_arn, int32_t position)
{
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;

    spec.source_arn = li_z(source_arn);
    spec.function = li_z("scripted");
    spec.position = position;
    ck_assert_int_eq(li_mapping_create(w.engine, &spec, NULL, NULL), LI_OK);
}

START_TEST(test_schedules_and_idle_environments_are_not_pending)
{
    send_event(&w, "scripted", "{}");
    ck_assert_uint_eq(settle(), 0);
    ck_assert_int_eq(w.script.runs, 1);
    ck_assert_uint_ne(li_engine_next_deadline(w.engine), LI_NEVER);
}
END_TEST

START_TEST(test_an_event_is_pending_until_its_last_retry_has_ended)
{
    w.script.fail_times = -1;
    w.script.takes_ms = 2000;
    send_event(&w, "scripted", "{}");
    check_pending("scripted: an invocation;");
    advance_s(&w, 2);
    check_pending("scripted: asynchronous events;");
    ck_assert_uint_eq(settle(), 60 + 2 + 120 + 2);
    ck_assert_int_eq(w.script.runs, 3);
}
END_TEST

START_TEST(test_a_message_is_pending_only_if_a_mapping_reads_its_queue)
{
    li_local_queue *queue = add_queue(w.engine, "q");

    ck_assert_int_eq(li_local_queue_send_later(queue, 5000, "m", 1, NULL, 0, NULL), LI_OK);
    check_pending("");
    w.script.fail_times = 2;
    map(QUEUE "q", 0);
    check_pending("scripted: an event source mapping;");
    ck_assert_uint_eq(settle(), 5 + 30 + 30);
    ck_assert_uint_eq(li_local_queue_count(queue), 0);
}
END_TEST

START_TEST(test_a_mapping_whose_function_is_gone_is_not_pending)
{
    li_local_queue *queue = add_queue(w.engine, "q");

    map(QUEUE "q", 0);
    ck_assert_int_eq(li_function_remove(w.engine, "scripted", LI_Z, NULL), LI_OK);
    ck_assert_int_eq(li_local_queue_send(queue, "m", 1, NULL, 0, NULL), LI_OK);
    check_pending("");
}
END_TEST

START_TEST(test_a_record_is_pending_until_its_retries_have_ended)
{
    li_local_stream_options options = LI_LOCAL_STREAM_OPTIONS_INIT;
    li_local_stream *stream;

    options.name = li_z("s");
    ck_assert_int_eq(li_local_stream_new(w.engine, &options, &stream, NULL), LI_OK);
    map(li_local_stream_get_arn(stream), LI_POSITION_TRIM_HORIZON);
    check_pending("");
    w.script.fail_times = 3;
    ck_assert_int_eq(li_local_stream_put(stream, "k", 1, "r", 1, NULL), LI_OK);
    ck_assert_uint_eq(settle(), 1 + 2 + 4);
    ck_assert_int_eq(w.script.runs, 4);
}
END_TEST

static void take_callback(void *user, const char *id)
{
    (void)user;
    snprintf(callback_id, sizeof callback_id, "%s", id);
}

static int32_t order(li_invocation *invocation, void *environment, void *user)
{
    li_durable_callback_options options = LI_DURABLE_CALLBACK_OPTIONS_INIT;
    li_durable *d = li_durable_of(invocation);
    li_slice signature;
    int32_t r;

    (void)environment, (void)user;
    options.timeout_s = 3600;
    options.created = take_callback;
    if ((r = li_durable_wait(d, "first", 100 * LI_SECOND_NS)) != LI_DONE ||
        (r = li_durable_callback(d, "signed", &options, &signature)) != LI_DONE)
        return r;
    return li_durable_wait(d, "second", 7 * LI_SECOND_NS);
}

START_TEST(test_a_durable_wait_is_pending_and_a_callback_is_not)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;

    spec.name = li_z("order");
    spec.handler = order;
    spec.flags = LI_FUNCTION_DURABLE;
    ck_assert_int_eq(li_function_register(w.engine, &spec, NULL, NULL), LI_OK);
    ck_assert_int_eq(li_durable_start(w.engine, "order", LI_Z, "{}", 2, NULL, NULL, NULL), LI_OK);
    check_pending("order: a durable execution;");
    ck_assert_uint_eq(settle(), 100);
    ck_assert_int_eq(li_durable_answer(w.engine, callback_id, LI_Z, LI_DURABLE_SUCCEED, "1", 1, NULL), LI_OK);
    ck_assert_uint_eq(settle(), 7);
}
END_TEST

static void hear(void *user, const char *kind, const char *json, size_t len)
{
    (void)user;
    snprintf(seen + strlen(seen), sizeof seen - strlen(seen), "%s %.*s;", kind, (int)len, json);
}

START_TEST(test_a_listener_hears_what_a_destination_publishes_to_a_topic_without_subscribers)
{
    li_local_topic_options topic = LI_LOCAL_TOPIC_OPTIONS_INIT;

    topic.name = li_z("t");
    ck_assert_int_eq(li_local_topic_new(w.engine, &topic, NULL), LI_OK);
    ck_assert_int_eq(li_trigger_listen(w.engine, hear, NULL), LI_OK);
    configure(&w, "scripted", 0, -1, "arn:aws:sns:us-east-1:000000000000:t", NULL);
    send_event(&w, "scripted", "{\"order\":4711}");
    settle();
    check_contains(seen, "sns {\"topic\":\"arn:aws:sns:us-east-1:000000000000:t\"");
    check_contains(seen, "4711");
    seen[0] = '\0';
    ck_assert_int_eq(li_trigger_listen(w.engine, NULL, NULL), LI_OK);
    send_event(&w, "scripted", "{}");
    settle();
    ck_assert_str_eq(seen, "");
}
END_TEST

Suite *suite_settle(void);

Suite *suite_settle(void)
{
    const TTest *const tests[] = { test_schedules_and_idle_environments_are_not_pending,
                                   test_an_event_is_pending_until_its_last_retry_has_ended,
                                   test_a_message_is_pending_only_if_a_mapping_reads_its_queue,
                                   test_a_mapping_whose_function_is_gone_is_not_pending,
                                   test_a_record_is_pending_until_its_retries_have_ended,
                                   test_a_durable_wait_is_pending_and_a_callback_is_not,
                                   test_a_listener_hears_what_a_destination_publishes_to_a_topic_without_subscribers };

    return suite_of("settle", set_up, tear_down, tests, sizeof tests / sizeof tests[0]);
}
