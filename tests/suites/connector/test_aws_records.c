/* test_aws_records.c - the mapping of a job queue on a mock of SQS. It hides its messages only briefly and renews that, as
 * long as it has the permission (ESM-366). */
#include <lambdainvoke/aws.h>
#include <lambdainvoke/jobs.h>
#include <stdatomic.h>

#include "support/fake_aws.h"
#include "support/lettered.h"

#define MESSAGE(id) "{\"MessageId\":\"" id "\",\"ReceiptHandle\":\"r-" id "\",\"Body\":\"" id "\",\"Attributes\":{\"MessageGroupId\":\"g\"}}"
#define ACCEPTED "{\"Successful\":[{\"Id\":\"0\"},{\"Id\":\"1\"},{\"Id\":\"2\"}]}"
#define HIDDEN_FOR(seconds) "\"VisibilityTimeout\":" #seconds
#define CHANGE "ChangeMessageVisibilityBatch"

static world w;
static fake_aws fake;

/* c fails. */
static int32_t ship(li_invocation *invocation, const li_batch_record *record, void *user)
{
    (void)user;
    li_invocation_simulate(invocation, 100 * LI_SECOND_NS);
    return note_letter(record) == 'c' ? LI_FAILED : LI_DONE;
}

/* w.clock is NULL for real time. */
static void open_engine(const char *attributes)
{
    static const li_logger silent = { NULL, NULL };
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    li_endpoint endpoint = { .size = sizeof endpoint, .service = { "sqs", 3 }, .target = { QUEUE, sizeof QUEUE - 1 } };
    char uri[60];

    fake_start(&fake);
    snprintf(uri, sizeof uri, "http://127.0.0.1:%d", fake.port);
    endpoint.uri = li_z(uri);
    clearenv();
    fake_always(&fake, "GetQueueAttributes", attributes);
    fake_always(&fake, "Batch", ACCEPTED);
    fake_say(&fake, "ReceiveMessage", 200, FAKE_WHOLE,
             "{\"Messages\":[" MESSAGE("a") "," MESSAGE("b") "," MESSAGE("c") "]}");
    options.clock = w.clock;
    MUST(li_jobs_open(&w.engine, NULL, NULL, &silent, &options, &err));
    MUST(li_aws_connect(w.engine, &endpoint, 1, NULL, &err));
    MUST(li_function_add_records(w.engine, "ship", ship, NULL, &err));
}

static void set_up(void)
{
    MUST(li_clock_virtual_new(NULL, NULL, &w.clock));
    open_engine("{\"Attributes\":{\"VisibilityTimeout\":\"45\"}}");
}

static void tear_down(void)
{
    world_free(&w);
    fake_stop(&fake);
}

static void map_queue(int is_fifo)
{
    MUST(li_function_on_queue(w.engine, "ship", is_fifo ? QUEUE "orders.fifo" : QUEUE "orders", NULL, &err));
}

/* Hardly any virtual time passes. */
static void wait_for(const char *action, const char *part, int n)
{
    WAIT_WHILE(fake_count(&fake, action, part, NULL) < n) {
        MUST(li_clock_advance(w.clock, LI_MS_NS, NULL));
        poll(NULL, 0, 5);
    }
}

START_TEST(test_the_hour_of_the_default_timeout_becomes_a_minute_that_is_renewed)
{
    map_queue(_i);
    wait_for(CHANGE, "r-a\"," HIDDEN_FOR(60), 1);
    wait_for("ReceiveMessage", HIDDEN_FOR(3630), 1);
    for (int n = 2; n <= 7; n++) {
        advance_s(&w, 41);
        wait_for(CHANGE, "r-a\"," HIDDEN_FOR(60), n);
    }
    advance_s(&w, 60);
    wait_for("DeleteMessageBatch", "r-b", 1);
    wait_for(CHANGE, "r-c\"," HIDDEN_FOR(45), 1);
    ck_assert_int_eq(fake_count(&fake, CHANGE, HIDDEN_FOR(36), NULL), 0);
    ck_assert_int_eq(fake_count(&fake, "DeleteMessageBatch", "r-c", NULL), 0);
    ck_assert_str_eq(shop.seen, "abc");
}
END_TEST

static int last_receive_hides_for_an_hour(void)
{
    const char *last = NULL;

    wait_for("ReceiveMessage", "", fake_count(&fake, "ReceiveMessage", "", NULL) + 1);
    fake_count(&fake, "ReceiveMessage", "", &last);
    ck_assert_ptr_nonnull(last);
    return strstr(last, HIDDEN_FOR(3630)) != NULL;
}

START_TEST(test_later_receives_ask_for_no_long_visibility_timeout)
{
    map_queue(_i);
    wait_for(CHANGE, HIDDEN_FOR(60), 1);
    WAIT_UNTIL(!last_receive_hides_for_an_hour());
    advance_s(&w, 300);
}
END_TEST

START_TEST(test_without_the_permission_a_receive_hides_for_the_whole_timeout)
{
    fake_say(&fake, CHANGE, 403, FAKE_WHOLE, "{\"__type\":\"AccessDenied\"}");
    map_queue(_i);
    wait_for(CHANGE, HIDDEN_FOR(60), 1);
    for (int i = 0; i < 5; i++)
        ck_assert(last_receive_hides_for_an_hour());
    advance_s(&w, 300);
    wait_for("DeleteMessageBatch", "r-b", 1);
    ck_assert_str_eq(shop.seen, "abc");
}
END_TEST

static atomic_int is_busy;

static int32_t occupy_worker(li_invocation *invocation, void *environment, void *user)
{
    (void)invocation;
    (void)environment;
    (void)user;
    is_busy = 1;
    while (is_busy)
        poll(NULL, 0, 5);
    return LI_DONE;
}

/* Each return costs a receive, so the mapping must not fetch the messages again meanwhile. */
START_TEST(test_a_batch_that_gets_no_worker_returns_once)
{
    open_engine("{\"Attributes\":{\"VisibilityTimeout\":\"2\"}}");
    MUST(li_jobs_register(w.engine, "export", occupy_worker, NULL, &err));
    MUST(li_engine_start(w.engine, 1, &err));
    MUST(li_invoke_event(w.engine, "export", LI_Z, "{}", 2, NULL, NULL, &err));
    WAIT_UNTIL(is_busy);
    map_queue(_i);
    WAIT_UNTIL(fake_count(&fake, CHANGE, "r-a\"," HIDDEN_FOR(0), NULL) > 0);
    fake_say(&fake, "ReceiveMessage", 200, FAKE_WHOLE, "{\"Messages\":[" MESSAGE("d") "]}");
    poll(NULL, 0, 2000);
    ck_assert_int_eq(fake_count(&fake, CHANGE, "r-d", NULL), 0);
    is_busy = 0;
    WAIT_UNTIL(fake_count(&fake, "DeleteMessageBatch", "r-d", NULL) > 0);
    MUST(li_engine_shutdown(w.engine, 0, NULL, &err));
    ck_assert_str_eq(shop.seen, "d");
    MUST(li_engine_free(w.engine));
    fake_stop(&fake);
}
END_TEST

Suite *suite_aws_records(void);

Suite *suite_aws_records(void)
{
    Suite *suite = suite_create("aws_records");
    TCase *c = tcase_create("aws_records");

    tcase_add_checked_fixture(c, set_up, tear_down);
    tcase_set_timeout(c, 60);
    tcase_add_loop_test(c, test_the_hour_of_the_default_timeout_becomes_a_minute_that_is_renewed, 0, 2);
    tcase_add_loop_test(c, test_later_receives_ask_for_no_long_visibility_timeout, 0, 2);
    tcase_add_loop_test(c, test_without_the_permission_a_receive_hides_for_the_whole_timeout, 0, 2);
    suite_add_tcase(suite, c);
    c = tcase_create("real clock");
    tcase_set_timeout(c, 60);
    tcase_add_loop_test(c, test_a_batch_that_gets_no_worker_returns_once, 0, 2);
    suite_add_tcase(suite, c);
    return suite;
}
