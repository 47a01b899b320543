/* test_aws_consumer.c - li_consume on a mock of SQS: names, regions, keys, and failures that an emulator does not have.
 * tests/brokers/queue_consumers.py has the other rules. */
#define TIMEOUT_MS 30000
#include "support/fixture.h"
#include "support/port.h"

#include <malloc.h>

#include <lambdainvoke/aws.h>
#include <lambdainvoke/consume.h>

#include "connector/aws/aws.h"
#include "support/distant_sqs.h"
#include "support/fake_aws.h"

#define MESSAGE "{\"MessageId\":\"a\",\"ReceiptHandle\":\"r-a\",\"Body\":\"text\"}"
#define FIVE "{},{},{},{},{}" /* without receipts, so they need no deletion */
#define ACCEPTED "{\"Successful\":[{\"Id\":\"0\"}]}"

static world w;
static fake_aws fake;
static char uri[60], warnings[8000];
static pthread_mutex_t warnings_lock = PTHREAD_MUTEX_INITIALIZER;
static li_consume_options options;
static li_error err;

static void keep_line(void *self, int32_t level, const char *text, size_t len)
{
    (void)self;
    (void)level;
    pthread_mutex_lock(&warnings_lock);
    snprintf(warnings + strlen(warnings), sizeof warnings - strlen(warnings), "%.*s\n", (int)len, text);
    pthread_mutex_unlock(&warnings_lock);
}

/* The environment sends every request to the mock. */
static void setup(void)
{
    static const li_logger_ops ops = { sizeof ops, 1, LI_LOGGER_NO_HANDLERS, "lines", keep_line };
    static const li_logger logger = { &ops, NULL };
    li_engine_options engine_options = LI_ENGINE_OPTIONS_INIT;

    fake_start(&fake);
    snprintf(uri, sizeof uri, "http://127.0.0.1:%d", fake.port);
    clearenv();
    setenv("HOME", "/nonexistent", 1);
    setenv("AWS_EC2_METADATA_DISABLED", "true", 1);
    setenv("AWS_ENDPOINT_URL", uri, 1);
    setenv("AWS_ACCESS_KEY_ID", "invented", 1);
    setenv("AWS_SECRET_ACCESS_KEY", "invented", 1);
    fake_always(&fake, "GetQueueUrl", "{\"QueueUrl\":\"http://127.0.0.1/111122223333/orders\"}");
    fake_always(&fake, "Batch", ACCEPTED);
    ck_assert_int_eq(li_clock_virtual_new(NULL, NULL, &w.clock), LI_OK);
    engine_options.clock = w.clock;
    engine_options.logger = &logger;
    ck_assert_int_eq(li_engine_new(&w.engine, &engine_options, NULL), LI_OK);
    li_consume_options_init(&options, sizeof options);
    li_error_init(&err, sizeof err);
}

static void teardown(void)
{
    world_free(&w);
    fake_stop(&fake);
}

static int32_t fail_record(li_invocation *invocation, const li_batch_record *record, void *user)
{
    (void)user;
    return li_batch_fail(invocation, record, "as told");
}

static li_status consume(const char *where, const char *name)
{
    return li_consume(w.engine, li_part_aws(), where, name, fail_record, &options, NULL, &err);
}

static void let_time_pass(void)
{
    ck_assert_int_eq(li_clock_advance(w.clock, 100 * LI_MS_NS, NULL), LI_OK);
    poll(NULL, 0, 1);
}

static void wait_for(const char *action, const char *part, int n)
{
    for (int i = 0; i < 20000 && fake_count(&fake, action, part, NULL) < n; i++)
        let_time_pass();
    ck_assert_msg(fake_count(&fake, action, part, NULL) >= n, "%s %s", action, part);
}

static void wait_for_warning(const char *text)
{
    int is_logged = 0;

    for (int i = 0; i < 20000 && !is_logged; i++) {
        let_time_pass();
        pthread_mutex_lock(&warnings_lock);
        is_logged = strstr(warnings, text) != NULL;
        pthread_mutex_unlock(&warnings_lock);
    }
    ck_assert_msg(is_logged, "%s", text);
}

START_TEST(test_a_name_a_url_and_an_arn_choose_the_queue_and_its_region)
{
    static const char *const cases[][2] = { { "orders", "eu-north-1" },
                                            { "https://sqs.eu-west-2.invalid/111122223333/orders", "eu-west-2" },
                                            { "arn:aws-cn:sqs:cn-north-1:111122223333:orders", "cn-north-1" } };

    setenv("AWS_REGION", "eu-north-1", 1);
    ck_assert_msg(consume(_i % 2 ? uri : NULL, cases[_i / 2][0]) == LI_OK, "%s", err.text);
    wait_for("ReceiveMessage", "/111122223333/orders\"", 1);
    ck_assert_int_eq(fake_count(&fake, "GetQueueUrl", "", NULL), _i < 2);
    ck_assert_str_eq(fake.regions[0], cases[_i / 2][1]);
    ck_assert_str_eq(fake.keys[0], "invented");
}
END_TEST

static void check_refused(const char *where, const char *name, const char *text)
{
    ck_assert_int_eq(consume(where, name), LI_E_INVALID);
    check_contains(err.text, text);
    check_lacks(err.text, "hunter2");
}

START_TEST(test_wrong_arguments_are_refused_with_what_is_right)
{
    check_refused(NULL, "orders", "set AWS_REGION");
    check_refused(uri, "or ders", "name, URL or ARN");
    check_refused(uri, "http://127.0.0.1/orders", "name, URL or ARN");
    check_refused("http://me:hunter2@127.0.0.1", "orders", "https://HOST");
    options.dead_letters = "arn:aws:sqs:eu-west-1:111122223333:dead";
    check_refused(uri, "orders", "give only its name");
    options.dead_letters = "orders";
    check_refused(uri, "arn:aws:sqs:eu-west-1:111122223333:orders", "must differ");
    options.dead_letters = NULL;
    options.group = "shipping";
    check_refused(uri, "orders", "no consumer groups");
}
END_TEST

START_TEST(test_a_refused_key_is_reported_until_it_works)
{
    fake_add(&fake, "GetQueueUrl", 403, FAKE_WHOLE, "{\"__type\":\"InvalidClientTokenId\"}", 1);
    ck_assert_int_eq(consume(uri, "orders"), LI_OK);
    wait_for_warning("GetQueueUrl failed (HTTP 403): InvalidClientTokenId");
    ck_assert_int_ne(li_engine_check_backends(w.engine, NULL), LI_OK);
    fake_always(&fake, "GetQueueUrl", "{\"QueueUrl\":\"http://127.0.0.1/1/orders\"}");
    wait_for("ReceiveMessage", "/1/orders", 1);
}
END_TEST

START_TEST(test_a_held_message_that_cannot_be_extended_is_reported)
{
    fake_say(&fake, "ReceiveMessage", 200, FAKE_WHOLE, "{\"Messages\":[" MESSAGE "]}");
    fake_say(&fake, "ChangeMessageVisibilityBatch", 403, FAKE_WHOLE, "{\"__type\":\"AccessDenied\"}");
    ck_assert_int_eq(consume(uri, "orders"), LI_OK);
    wait_for_warning("lack the IAM action sqs:ChangeMessageVisibility");
}
END_TEST

START_TEST(test_a_dead_letter_needs_a_confirmation_and_sheds_our_attributes_if_it_must)
{
    const char *last = NULL;

    fake_say(&fake, "ReceiveMessage", 200, FAKE_WHOLE, "{\"Messages\":[" MESSAGE "]}");
    fake_say(&fake, "SendMessage", 200, FAKE_WHOLE, "<html></html>");
    fake_say(&fake, "SendMessage", 400, FAKE_WHOLE, "{\"__type\":\"InvalidParameterValue\"}");
    fake_say(&fake, "SendMessage", 200, FAKE_WHOLE, "{\"MessageId\":\"b\"}");
    options.dead_letters = "dead.fifo";
    options.attempts = 1;
    ck_assert_int_eq(consume(uri, "orders"), LI_OK);
    wait_for("DeleteMessageBatch", "r-a", 1);
    ck_assert_int_eq(fake_count(&fake, "SendMessage", "lambdainvoke-error", NULL), 2);
    ck_assert_int_eq(fake_count(&fake, "SendMessage", "/111122223333/dead.fifo\"", &last), 3);
    check_contains(last, "\"MessageBody\":\"text\",\"MessageGroupId\":\"a\",\"MessageDeduplicationId\":\"a\"");
}
END_TEST

static int32_t accept_record(li_invocation *invocation, const li_batch_record *record, void *user)
{
    (void)invocation;
    (void)record;
    (void)user;
    return LI_DONE;
}

START_TEST(test_full_responses_open_more_receives)
{
    li_engine *engine;

    for (int i = 0; i < 6; i++)
        fake_say(&fake, "ReceiveMessage", 200, FAKE_WHOLE, "{\"Messages\":[" FIVE "," FIVE "]}");
    fake_add(&fake, "ReceiveMessage", 200, FAKE_NEVER, "", 1);
    ck_assert_int_eq(li_engine_new(&engine, NULL, NULL), LI_OK);
    ck_assert_int_eq(li_engine_start(engine, 150, NULL), LI_OK);
    ck_assert_int_eq(
        li_consume(engine, li_part_aws(), uri, _i ? "orders.fifo" : "orders", accept_record, NULL, NULL, NULL), LI_OK);
    wait_for("ReceiveMessage", "\"MaxNumberOfMessages\":10", 6 + 14);
    ck_assert_int_eq(li_engine_stop(engine, 10000, NULL, NULL), LI_OK);
    ck_assert_int_eq(li_engine_free(engine), LI_OK);
}
END_TEST

START_TEST(test_a_long_visibility_timeout_is_shortened_only_with_the_permission)
{
    static const char a_minute[] = "\"VisibilityTimeout\":60";
    int is_denied = _i;

    fake_always(&fake, "GetQueueAttributes", "{\"Attributes\":{\"VisibilityTimeout\":\"43200\"}}");
    fake_say(&fake, "ReceiveMessage", 200, FAKE_WHOLE, "{\"Messages\":[" MESSAGE "]}");
    if (is_denied)
        fake_say(&fake, "ChangeMessageVisibilityBatch", 403, FAKE_WHOLE, "{\"__type\":\"AccessDenied\"}");
    ck_assert_int_eq(consume(uri, "orders"), LI_OK);
    wait_for("ChangeMessageVisibilityBatch", a_minute, 1);
    if (!is_denied) {
        wait_for("ReceiveMessage", a_minute, 1);
        return;
    }
    wait_for_warning("lack the IAM action sqs:ChangeMessageVisibility");
    wait_for("ReceiveMessage", "", fake_count(&fake, "ReceiveMessage", "", NULL) + 2);
    ck_assert_int_eq(fake_count(&fake, "ReceiveMessage", "VisibilityTimeout", NULL), 0);
}
END_TEST

#define RECEIVED(id, n) "{\"MessageId\":\"" id "\",\"ReceiptHandle\":\"" id n "\",\"Attributes\":{\"ApproximateReceiveCount\":\"" n "\"}}"
#define POLICY(n) "{\"Attributes\":{\"RedrivePolicy\":\"{\\\"maxReceiveCount\\\":" n "}\"}}"
#define RETURNED "\"VisibilityTimeout\":0"

static int n_calls;

static int32_t count_record(li_invocation *invocation, const li_batch_record *record, void *user)
{
    n_calls++;
    return record->id.ptr[0] == 'a' ? fail_record(invocation, record, user) : LI_DONE;
}

static void consume_and_count(void)
{
    n_calls = 0;
    ck_assert_int_eq(li_consume(w.engine, li_part_aws(), uri, "orders", count_record, &options, NULL, &err), LI_OK);
}

START_TEST(test_a_spent_message_is_returned_until_its_policy_moves_it)
{
    fake_always(&fake, "GetQueueAttributes", _i ? POLICY("2") : POLICY("\\\"2\\\""));
    fake_say(&fake, "ReceiveMessage", 200, FAKE_WHOLE, "{\"Messages\":[" RECEIVED("a", "1") "]}");
    options.flags = LI_CONSUME_QUEUE_DEAD_LETTERS;
    options.attempts = 1;
    consume_and_count();
    wait_for("ChangeMessageVisibilityBatch", "a1\"," RETURNED, 1);
    fake_say(&fake, "ReceiveMessage", 200, FAKE_WHOLE, "{\"Messages\":[" RECEIVED("a", "2") "]}");
    wait_for("ChangeMessageVisibilityBatch", "a2\"," RETURNED, 1);
    ck_assert_int_eq(n_calls, 1);
    ck_assert_int_eq(fake_count(&fake, "Delete", "", NULL), 0);
}
END_TEST

START_TEST(test_a_receive_count_below_ten_gets_a_warning)
{
    static const char *const policies[] = { POLICY("1"), POLICY("\\\"9\\\""), POLICY("10"), "{\"Attributes\":{}}" };

    fake_always(&fake, "GetQueueAttributes", policies[_i]);
    fake_say(&fake, "ReceiveMessage", 200, FAKE_WHOLE, "{\"Messages\":[" RECEIVED("b", "1") "]}");
    consume_and_count();
    wait_for("DeleteMessageBatch", "b1", 1);
    pthread_mutex_lock(&warnings_lock);
    ck_assert_int_eq(strstr(warnings, "set it to 10 or more") != NULL, _i < 2);
    pthread_mutex_unlock(&warnings_lock);
}
END_TEST

START_TEST(test_a_spent_message_waits_in_a_queue_without_redrive)
{
    fake_say(&fake, "ReceiveMessage", 200, FAKE_WHOLE, "{\"Messages\":[" MESSAGE "]}");
    options.flags = LI_CONSUME_QUEUE_DEAD_LETTERS;
    options.attempts = 1;
    consume_and_count();
    wait_for_warning("has no redrive policy");
    WAIT_WHILE(li_engine_check_backends(w.engine, NULL) == LI_OK)
        let_time_pass();
    ck_assert_int_eq(fake_count(&fake, "Delete", "", NULL) + fake_count(&fake, "Change", RETURNED, NULL), 0);
}
END_TEST

START_TEST(test_a_pause_returns_messages_after_its_long_poll)
{
    fake_say(&fake, "ReceiveMessage", 200, FAKE_WHOLE, "{\"Messages\":[" MESSAGE "]}");
    fake_say(&fake, "ReceiveMessage", 200, FAKE_LATE, "{}");
    consume_and_count();
    wait_for("ReceiveMessage", "", 2);
    ck_assert_int_eq(li_function_pause(w.engine, "orders", LI_Z, NULL), LI_OK);
    for (int i = 0; i < 100; i++)
        let_time_pass();
    ck_assert_int_eq(fake_count(&fake, "Change", RETURNED, NULL), 0);
    atomic_store(&fake.is_let, 1);
    wait_for("Change", RETURNED, 1);
    ck_assert_int_eq(fake_count(&fake, "ReceiveMessage", "", NULL), 2);
    ck_assert_int_eq(li_engine_check_backends(w.engine, NULL), LI_OK);
    ck_assert_int_eq(li_function_resume(w.engine, "orders", LI_Z, NULL), LI_OK);
    wait_for("ReceiveMessage", "", 3);
}
END_TEST

START_TEST(test_a_suspect_waits_for_the_deletion_of_the_one_before)
{
    fake_say(&fake, "ReceiveMessage", 200, FAKE_WHOLE,
             "{\"Messages\":[" RECEIVED("b", "3") "," RECEIVED("c", "3") "]}");
    fake_say(&fake, "DeleteMessageBatch", 200, FAKE_LATE, ACCEPTED);
    consume_and_count();
    wait_for_warning("runs alone");
    for (int i = 0; i < 20; i++)
        let_time_pass();
    ck_assert_int_eq(n_calls, 1);
    atomic_store(&fake.is_let, 1);
    wait_for("DeleteMessageBatch", "", 2);
}
END_TEST

static size_t heap_size(void)
{
#if defined __GLIBC__ && __GLIBC_MINOR__ >= 33
    return mallinfo2().uordblks + mallinfo2().hblkhd;
#else
    return 0;
#endif
}

/* 20 MB pass through. The mock has a buffer of 1 MiB for each connection. */
START_TEST(test_a_held_message_does_not_keep_its_receive_in_memory)
{
    static char response[1000200];
    size_t before = heap_size();

    snprintf(response, sizeof response, "{\"Messages\":[{\"MessageId\":\"a\"},{\"MessageId\":\"b\",\"Body\":\"%*s\"}]}",
             1000000, "");
    for (int i = 0; i < 20; i++)
        fake_say(&fake, "ReceiveMessage", 200, FAKE_WHOLE, response);
    options.attempts = 1;
    options.memory_bytes = 1 << 20;
    consume_and_count();
    WAIT_WHILE(n_calls < 40) {
        ck_assert_int_eq(li_clock_advance(w.clock, LI_MS_NS, NULL), LI_OK);
        poll(NULL, 0, 1);
    }
    ck_assert_uint_lt(heap_size(), before + (12 << 20));
}
END_TEST

/* ---- a backlog that is a round trip away */

#define ORDERS "arn:aws:sqs:us-east-1:111122223333:orders"

static atomic_int n_handled;

static int32_t work(li_invocation *invocation, const li_batch_record *record, void *ms)
{
    int index = n_handled++;

    (void)invocation;
    if (options.flags & LI_CONSUME_IN_ORDER)
        ck_assert_int_eq(strtol(record->value.ptr, NULL, 10), index);
    poll(NULL, 0, *(const int *)ms);
    return LI_DONE;
}

static void work_on_backlog(distant_sqs *sqs, const char *queue, uint32_t n_workers, int ms, int n)
{
    li_engine *engine;

    n_handled = 0;
    options.user = &ms;
    distant_start(sqs);
    ck_assert_int_eq(li_engine_new(&engine, NULL, NULL), LI_OK);
    ck_assert_int_eq(li_engine_start(engine, n_workers, NULL), LI_OK);
    ck_assert_int_eq(li_consume(engine, li_part_aws(), sqs->uri, queue, work, &options, NULL, NULL), LI_OK);
    options.user = NULL;
    WAIT_UNTIL(n_handled >= n);
    ck_assert_int_eq(li_engine_stop(engine, 10000, NULL, NULL), LI_OK);
    ck_assert_int_eq(li_engine_free(engine), LI_OK);
    distant_stop(sqs);
    ck_assert_int_eq(sqs->n_deleted, n_handled);
}

START_TEST(test_a_backlog_fills_the_requests)
{
    distant_sqs sqs = { .max_response = 10, .group_size = 1 };

    work_on_backlog(&sqs, _i ? ORDERS ".fifo" : ORDERS, _i ? 2 : 1, 5, 400);
    ck_assert_int_lt(sqs.n_requests, n_handled / 2);
}
END_TEST

/* 0: the handler is slow. 1: the budget is small. */
START_TEST(test_a_slow_handler_or_a_small_budget_leaves_the_backlog_to_others)
{
    distant_sqs sqs = { .max_response = 10, .group_size = 1 };

    if (_i == 1)
        options.memory_bytes = 4096;
    work_on_backlog(&sqs, ORDERS, 1, _i ? 10 : 300, _i ? 30 : 7);
    ck_assert_int_le(sqs.n_received, n_handled + 2);
}
END_TEST

START_TEST(test_short_responses_open_more_receives_unless_order_matters)
{
    distant_sqs sqs = { .max_response = 3, .group_size = 1 };

    options.flags = _i ? LI_CONSUME_IN_ORDER : 0;
    work_on_backlog(&sqs, ORDERS, _i ? 1 : 64, 0, 200);
    ck_assert_int_eq(sqs.n_overlaps == 0, _i);
}
END_TEST

/* The handler stops responding after 50 messages. */
static int32_t get_stuck(li_invocation *invocation, const li_batch_record *record, void *stuck)
{
    (void)record;
    if (n_calls++ != 50)
        return LI_DONE;
    *(li_invocation **)stuck = invocation;
    return LI_PENDING;
}

START_TEST(test_messages_that_were_received_ahead_are_extended_and_returned)
{
    static distant_sqs sqs = { .max_response = 10, .group_size = 1 };
    static li_invocation *stuck;

    n_calls = 0;
    options.user = &stuck;
    options.parallel = 1;
    options.function = "orders";
    distant_start(&sqs);
    ck_assert_int_eq(li_consume(w.engine, li_part_aws(), sqs.uri, ORDERS, get_stuck, &options, NULL, NULL), LI_OK);
    WAIT_WHILE(!stuck || sqs.n_deleted < 50)
        ck_assert_int_eq(li_clock_advance(w.clock, LI_MS_NS / 1000, NULL), LI_OK);
    ck_assert_int_eq(li_clock_advance(w.clock, 29000 * LI_MS_NS, NULL), LI_OK);
    WAIT_UNTIL(sqs.n_extended >= sqs.n_received - 50);
    ck_assert_int_eq(sqs.n_returned, 0);
    ck_assert_int_eq(li_function_pause(w.engine, "orders", LI_Z, NULL), LI_OK);
    li_batch_respond(stuck);
    WAIT_WHILE(sqs.n_deleted + sqs.n_returned < sqs.n_received)
        let_time_pass();
    ck_assert_int_gt(sqs.n_returned, 1);
    world_free(&w);
    distant_stop(&sqs);
    world_new(&w);
}
END_TEST

static void note_done(lii_aws_request *request)
{
    atomic_store((atomic_int *)request->user, 1);
}

static li_status request_from(const lii_aws_endpoint *endpoint, const fake_aws *server, uint32_t timeout_ms)
{
    atomic_int is_done = 0;
    lii_aws_request request;

    snprintf(uri, sizeof uri, "http://127.0.0.1:%d", server->port);
    lii_aws_request_begin(&request, endpoint, "");
    request.action = "AmazonSQS.ListQueues";
    request.timeout_ms = timeout_ms;
    request.done = note_done;
    request.user = &is_done;
    lii_aws_send(&request, 0);
    WAIT_UNTIL(atomic_load(&is_done));
    lii_aws_request_end(&request);
    return request.status;
}

START_TEST(test_connections_from_before_a_timeout_are_not_used_again)
{
    char service[] = "sqs";
    lii_aws_endpoint endpoint = { .client = lii_aws_new(&lii_malloc_allocator), .service = service, .uri = uri };
    static fake_aws silent;

    fake_start(&silent);
    fake_say(&silent, "ListQueues", 200, FAKE_NEVER, "{}");
    ck_assert(lii_aws_start(endpoint.client));
    ck_assert_int_eq(request_from(&endpoint, &fake, TIMEOUT_MS), LI_OK);
    ck_assert_int_ne(request_from(&endpoint, &silent, 3200), LI_OK);
    ck_assert_int_eq(request_from(&endpoint, &fake, TIMEOUT_MS), LI_OK);
    ck_assert_int_eq(request_from(&endpoint, &fake, TIMEOUT_MS), LI_OK);
    ck_assert_int_eq(fake.n_accepted, 2);
    lii_aws_stop(endpoint.client);
    lii_aws_free(endpoint.client);
    fake_stop(&silent);
}
END_TEST

static int32_t do_nothing(li_invocation *invocation, void *environment, void *user)
{
    (void)invocation;
    (void)environment;
    (void)user;
    return LI_DONE;
}

/* The refusal comes before the first request. */
START_TEST(test_a_stream_of_aws_is_refused_at_latest_without_a_store)
{
    li_endpoint endpoint = { .size = sizeof endpoint, .service = li_z("kinesis"), .target = li_z("arn:aws:kinesis:") };
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;
    li_error error = LI_ERROR_INIT;
    world own;

    snprintf(uri, sizeof uri, "https://127.0.0.1:%d", reserve_port());
    endpoint.uri = li_z(uri);
    endpoint.key = endpoint.secret = li_z("test");
    spec.source_arn = li_z("arn:aws:kinesis:us-east-1:000000000000:stream/orders");
    spec.function = li_z("see");
    spec.position = LI_POSITION_LATEST;
    world_new(&own);
    add_function(own.engine, "see", do_nothing, NULL);
    ck_assert_int_eq(li_engine_connect(own.engine, li_part_aws(), &endpoint, 1, NULL), LI_OK);
    ck_assert_int_eq(li_mapping_create(own.engine, &spec, NULL, &error), LI_E_INVALID);
    check_contains(error.text, "needs a store");
    world_free(&own);
}
END_TEST

Suite *suite_aws_consumer(void);
Suite *suite_aws_consumer(void)
{
    Suite *suite = suite_create("aws_consumer");
    TCase *t = tcase_create("sqs");

    tcase_add_checked_fixture(t, setup, teardown);
    tcase_add_loop_test(t, test_a_name_a_url_and_an_arn_choose_the_queue_and_its_region, 0, 6);
    tcase_add_test(t, test_wrong_arguments_are_refused_with_what_is_right);
    tcase_add_test(t, test_a_refused_key_is_reported_until_it_works);
    tcase_add_test(t, test_a_held_message_that_cannot_be_extended_is_reported);
    tcase_add_test(t, test_a_dead_letter_needs_a_confirmation_and_sheds_our_attributes_if_it_must);
    tcase_add_loop_test(t, test_full_responses_open_more_receives, 0, 2);
    tcase_add_test(t, test_connections_from_before_a_timeout_are_not_used_again);
    tcase_add_loop_test(t, test_a_long_visibility_timeout_is_shortened_only_with_the_permission, 0, 2);
    tcase_add_loop_test(t, test_a_spent_message_is_returned_until_its_policy_moves_it, 0, 2);
    tcase_add_loop_test(t, test_a_receive_count_below_ten_gets_a_warning, 0, 4);
    tcase_add_test(t, test_a_spent_message_waits_in_a_queue_without_redrive);
    tcase_add_test(t, test_a_pause_returns_messages_after_its_long_poll);
    tcase_add_test(t, test_a_suspect_waits_for_the_deletion_of_the_one_before);
    tcase_add_test(t, test_a_held_message_does_not_keep_its_receive_in_memory);
    tcase_add_loop_test(t, test_a_backlog_fills_the_requests, 0, 2);
    tcase_add_loop_test(t, test_a_slow_handler_or_a_small_budget_leaves_the_backlog_to_others, 0, 2);
    tcase_add_loop_test(t, test_short_responses_open_more_receives_unless_order_matters, 0, 2);
    tcase_add_test(t, test_messages_that_were_received_ahead_are_extended_and_returned);
    tcase_add_test(t, test_a_stream_of_aws_is_refused_at_latest_without_a_store);
    suite_add_tcase(suite, t);
    return suite;
}
