/* test_loss.c - each kind of lost work is reported (REL-41). The cases run on a real clock that the test moves, once
 * without a logger, once with one, and once with a logger whose ops is NULL. */
#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <lambdainvoke/lambdainvoke.h>
#include <lambdainvoke/services.h>

#include "engine/unstored.h"
#include "support/hand_clock.h"

#define MUST(call) ck_assert_msg((call) == LI_OK, "%s: %s", #call, err.text)

enum { NO_LOGGER, LOGGER, SILENT_LOGGER, N_MODES };

static li_engine *engine;
static li_error err;
static int mode;
static FILE *printed;
static int saved_stderr;
static char logged[65536];
static hand now;
static li_clock *moved_clock;

static void log_line(void *self, int32_t level, const char *text, size_t len)
{
    size_t at = strlen(logged);

    (void)self;
    if (level <= LI_LOG_WARN)
        snprintf(logged + at, sizeof logged - at, "%.*s\n", (int)len, text);
}

static void open_engine(int chosen_mode)
{
    static const li_logger_ops ops = { sizeof ops, 1, 0, "test", log_line };
    static const li_logger logger = { &ops, NULL };
    static const li_logger silent = { NULL, NULL };
    static const li_logger *const loggers[N_MODES] = { NULL, &logger, &silent };
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;

    mode = chosen_mode;
    options.logger = loggers[mode];
    options.clock = moved_clock;
    MUST(li_engine_new(&engine, &options, &err));
}

static void free_engine(void)
{
    ck_assert_int_eq(li_engine_free(engine), LI_OK);
    engine = NULL;
}

static void set_up(void)
{
    li_error_init(&err, sizeof err);
    logged[0] = '\0';
    now.ns = LI_SECOND_NS;
    MUST(li_clock_new(NULL, &hand_ops, &now, &moved_clock));
    printed = tmpfile();
    ck_assert_ptr_nonnull(printed);
    saved_stderr = dup(STDERR_FILENO);
    dup2(fileno(printed), STDERR_FILENO);
}

static const char *standard_error(void)
{
    static char text[65536];
    ssize_t n = pread(fileno(printed), text, sizeof text - 1, 0);

    ck_assert_int_ge(n, 0);
    text[n] = '\0';
    return text;
}

static void tear_down(void)
{
    free_engine();
    li_clock_free(moved_clock);
    dup2(saved_stderr, STDERR_FILENO);
    close(saved_stderr);
    fclose(printed);
}

static int count_in(const char *text, const char *part)
{
    int n = 0;

    for (; (text = strstr(text, part)) != NULL; text++)
        n++;
    return n;
}

static void check_count(const char *text, const char *part, int n)
{
    ck_assert_msg(count_in(text, part) == n, "\"%s\" should be %d times in:\n%.1500s", part, n, text);
}

/* The standard error has one line with the first text, or the logger has one with the second. */
static void check_reported_as(const char *on_stderr, const char *in_log)
{
    if (mode == NO_LOGGER)
        check_count(standard_error(), on_stderr, 1);
    else
        ck_assert_str_eq(standard_error(), "");
    if (mode == LOGGER)
        check_count(logged, in_log, 1);
}

static void check_reported(const char *text)
{
    check_reported_as(text, text);
}

static void run(void)
{
    ck_assert_int_eq(li_engine_run_until_idle(engine, NULL), LI_OK);
}

static void pass_ms(uint64_t ms)
{
    now.ns += ms * LI_MS_NS;
    run();
}

static int32_t succeed(li_invocation *invocation, void *environment, void *response)
{
    (void)environment;
    li_invocation_respond(invocation, response ? response : "{}", LI_Z);
    return LI_DONE;
}

static int32_t fail_event(li_invocation *invocation, void *environment, void *user)
{
    (void)environment;
    (void)user;
    li_invocation_fail(invocation, "BankDown", "no connection");
    return LI_FAILED;
}

static int32_t fail_record(li_invocation *invocation, const li_batch_record *record, void *user)
{
    (void)user;
    return li_batch_fail(invocation, record, "no connection");
}

static li_status answer_record(void *status, const li_record *record)
{
    (void)record;
    return *(li_status *)status;
}

/* "charge" fails, and has no retries. */
static void add_charge(void)
{
    MUST(li_function_add(engine, "charge", fail_event, NULL, &err));
    MUST(li_function_set_option(engine, "charge", LI_OPTION_RETRIES, 0, NULL, &err));
}

static void add_failure_destination(li_status *answer)
{
    li_destination destination;

    MUST(li_destination_callback_new(answer_record, answer, &destination));
    MUST(li_destination_add(engine, "app://failed", LI_Z, &destination, &err));
    MUST(li_function_set_option(engine, "charge", LI_OPTION_ON_FAILURE, 0, "app://failed", &err));
}

static void send_events(int n)
{
    for (int i = 0; i < n; i++)
        MUST(li_invoke_event(engine, "charge", LI_Z, "{}", LI_Z, NULL, NULL, &err));
}

static void send_messages(const char *queue, int n)
{
    for (int i = 0; i < n; i++)
        MUST(li_message_send(engine, queue, "one book", &err));
}

static li_local_stream *add_stream(int n_records)
{
    li_local_stream_options options = LI_LOCAL_STREAM_OPTIONS_INIT;
    li_local_stream *stream;

    options.name = li_z("clicks");
    options.retention_ms = 60000;
    MUST(li_local_stream_new(engine, &options, &stream, &err));
    for (int i = 0; i < n_records; i++)
        MUST(li_local_stream_put(stream, "key", LI_Z, "data", LI_Z, NULL));
    return stream;
}

static void read_stream(const char *function, uint32_t max_attempts)
{
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;

    spec.position = LI_POSITION_TRIM_HORIZON;
    spec.max_attempts = max_attempts;
    MUST(li_function_on_stream(engine, function, "clicks", &spec, &err));
}

/* ---- events */

START_TEST(test_rel_41_without_a_logger_a_real_clock_prints_only_lost_work)
{
    open_engine(NO_LOGGER);
    MUST(li_function_add(engine, "charge", fail_event, NULL, &err));
    send_events(1);
    run();
    pass_ms(60000);
    ck_assert_str_eq(standard_error(), ""); /* two attempts have failed */
    pass_ms(120000);
    free_engine();
    check_count(standard_error(), "\n", 1);
    check_count(standard_error(), "lambdainvoke: charge ", 1);
}
END_TEST

START_TEST(test_an_event_fails_for_good)
{
    open_engine(_i);
    add_charge();
    send_events(1);
    run();
    check_reported_as("has failed for good, and is lost (retries-exhausted", ": dropped, retries-exhausted");
    check_count(logged, "\n", mode == LOGGER ? 1 : 0);
}
END_TEST

START_TEST(test_a_logger_hears_of_a_lost_event_without_a_journal)
{
    open_engine(_i);
    MUST(li_config_set(engine, "journal.lines", 0, &err));
    add_charge();
    send_events(1);
    run();
    check_reported("has failed for good, and is lost");
}
END_TEST

START_TEST(test_an_event_expires)
{
    open_engine(_i);
    add_charge();
    send_events(1);
    pass_ms(7 * 3600000);
    check_reported("event-age-without-destination");
}
END_TEST

START_TEST(test_a_job_fails_for_good_and_the_oldest_one_is_discarded)
{
    open_engine(_i);
    MUST(li_config_set(engine, "failed.events", 1, &err));
    add_charge();
    send_events(1);
    run();
    check_reported("kept with the failed events, so it can be retried");
    check_count(standard_error(), "is lost", 0);
    send_events(1);
    run();
    check_reported("discarded the 1 oldest failed events");
}
END_TEST

START_TEST(test_a_function_is_deleted_with_its_events)
{
    open_engine(_i);
    add_charge();
    send_events(1);
    MUST(li_function_remove(engine, "charge", LI_Z, &err));
    for (int i = 0; i < 200; i++)
        pass_ms(1000);
    check_reported_as("is lost, because its function was deleted", ": dropped, function-deleted");
}
END_TEST

START_TEST(test_a_stored_event_is_unreadable)
{
    open_engine(_i);
    engine->queue_host.note(engine, LI_QUEUE_NOTE_QUARANTINED, NULL, NULL, "sum");
    check_reported_as("cannot be read, and is quarantined: sum", "a stored event: quarantined, sum");
}
END_TEST

START_TEST(test_a_destination_refuses_a_record)
{
    static li_status answer = LI_E_DENIED;

    open_engine(_i);
    add_charge();
    add_failure_destination(&answer);
    send_events(1);
    for (int i = 0; i < 5; i++)
        pass_ms(1000);
    check_reported("discarded the failure record for app://failed");
}
END_TEST

START_TEST(test_delivered_cancelled_and_finished_work_is_no_loss)
{
    static li_status answer = LI_OK;
    li_id id;

    open_engine(NO_LOGGER);
    add_charge();
    add_failure_destination(&answer);
    send_events(1);
    MUST(li_invoke_event(engine, "charge", LI_Z, "{}", LI_Z, NULL, &id, &err));
    MUST(li_event_cancel(engine, &id, &err));
    MUST(li_function_add(engine, "ship", succeed, NULL, &err));
    MUST(li_local_queue_add(engine, "orders", NULL, 0, &err));
    MUST(li_function_on_queue(engine, "ship", "orders", NULL, &err));
    send_messages("orders", 3);
    add_stream(3);
    read_stream("ship", 0);
    run();
    ck_assert_uint_eq(lii_unstored_count(engine), 0);
    pass_ms(120000);
    free_engine();
    ck_assert_str_eq(standard_error(), "");
}
END_TEST

/* ---- triggers */

/* An upload's event finds the queue full, and waits in memory. */
static void upload_to_full_queue(void)
{
    MUST(li_services_add(engine, &err));
    add_charge();
    MUST(li_function_on_upload(engine, "charge", "uploads", &err));
    MUST(li_config_set(engine, "limits.queued_events", 1, &err));
    MUST(li_function_pause(engine, "charge", LI_Z, &err));
    send_events(1);
    MUST(li_s3_upload(engine, "uploads", "a.txt", 1, &err));
}

START_TEST(test_a_trigger_loses_an_event)
{
    open_engine(_i);
    upload_to_full_queue();
    MUST(li_function_remove(engine, "charge", LI_Z, &err));
    for (int i = 0; i < 30; i++)
        pass_ms(3600000);
    check_reported("is lost: it could not be queued");
}
END_TEST

START_TEST(test_a_schedule_skips_its_runs_or_makes_one_for_all)
{
    open_engine(_i % N_MODES);
    add_charge();
    MUST(li_function_pause(engine, "charge", LI_Z, &err));
    MUST(li_config_set(engine, "schedule.missed_once", _i / N_MODES, &err));
    MUST(li_function_on_schedule(engine, "charge", "rate(1 hour)", &err));
    pass_ms(3600000);
    check_count(standard_error(), "missed", 0);
    check_count(logged, "missed", 0);
    pass_ms(9000000);
    check_reported(_i / N_MODES ? "and makes one run for all of them" : "and skips them");
}
END_TEST

START_TEST(test_an_engine_ends_with_a_waiting_event_of_a_trigger)
{
    open_engine(_i);
    upload_to_full_queue();
    ck_assert_uint_eq(lii_unstored_count(engine), 2);
    lii_unstored_report(engine);
    check_reported("is lost when the process exits");
    free_engine();
    check_reported("is lost when the process exits");
}
END_TEST

/* ---- mappings, local queues and local streams */

START_TEST(test_a_mapping_discards_records)
{
    open_engine(_i);
    add_charge();
    add_stream(3);
    read_stream("charge", 1);
    run();
    check_reported("discarded 3 records without an on-failure destination");
}
END_TEST

START_TEST(test_a_mapping_ignores_reported_failures)
{
    static char response[] = "{\"batchItemFailures\": [{\"itemIdentifier\": \"1\"}, {\"itemIdentifier\": \"2\"}]}";
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;

    open_engine(_i);
    MUST(li_function_add(engine, "ship", succeed, response, &err));
    MUST(li_local_queue_add(engine, "orders", NULL, 0, &err));
    spec.response_types = LI_MAPPING_REPORT_NOTHING;
    MUST(li_function_on_queue(engine, "ship", "orders", &spec, &err));
    send_messages("orders", 2);
    run();
    check_reported("ignores the handler's batchItemFailures");
    send_messages("orders", 2);
    run();
    free_engine();
    check_count(standard_error(), "failed records that mappings do not retry: 2 more", mode == NO_LOGGER ? 1 : 0);
}
END_TEST

START_TEST(test_a_consumer_without_a_logger_prints_a_loss_once)
{
    li_consume_options options = LI_CONSUME_OPTIONS_INIT;
    li_local_queue_options queue = LI_LOCAL_QUEUE_OPTIONS_INIT;

    open_engine(_i);
    queue.name = li_z("orders");
    queue.retention_ms = 60000;
    MUST(li_local_queue_add_with(engine, &queue, &err));
    MUST(li_consume(engine, NULL, NULL, "orders", fail_record, &options, NULL, &err));
    send_messages("orders", 2);
    pass_ms(61000);
    check_reported_as("retention period", "skips 2 records of");
}
END_TEST

static int32_t accept_record(li_invocation *invocation, const li_batch_record *record, void *user)
{
    (void)invocation;
    (void)record;
    (void)user;
    return LI_DONE;
}

START_TEST(test_a_topic_loses_only_the_records_that_its_consumer_has_not_finished)
{
    li_local_stream_options options = LI_LOCAL_STREAM_OPTIONS_INIT;
    li_consume_options consumer = LI_CONSUME_OPTIONS_INIT;
    li_local_stream *topic;

    open_engine(_i);
    options.name = li_z("orders");
    MUST(li_local_log_new(engine, &options, &topic, &err));
    consumer.group = "billing";
    MUST(li_consume(engine, NULL, NULL, "orders", accept_record, &consumer, NULL, &err));
    run();
    for (int i = 0; i < 3; i++)
        MUST(li_local_log_put(topic, 0, "key", LI_Z, "data", LI_Z, NULL));
    run();
    ck_assert_uint_eq(lii_unstored_count(engine), 0);
    MUST(li_local_log_put(topic, 0, "key", LI_Z, "data", LI_Z, NULL));
    free_engine();
    check_reported("dropped 1 unfinished record,");
}
END_TEST

START_TEST(test_messages_expire_without_a_mapping)
{
    li_local_queue_options options = LI_LOCAL_QUEUE_OPTIONS_INIT;

    open_engine(_i);
    options.name = li_z("orders");
    options.retention_ms = 60000;
    MUST(li_local_queue_add_with(engine, &options, &err));
    send_messages("orders", 2);
    pass_ms(61000);
    send_messages("orders", 1);
    check_reported("queue orders: deleted 2 messages at the end of the retention period");
}
END_TEST

START_TEST(test_a_disabled_mapping_does_not_hide_or_repeat_an_expiry)
{
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;
    li_local_stream *stream;
    li_mapping *mapping;

    open_engine(_i);
    MUST(li_function_add(engine, "ship", succeed, NULL, &err));
    stream = add_stream(0);
    spec.source_arn = li_z(li_local_stream_get_arn(stream));
    spec.function = li_z("ship");
    spec.position = LI_POSITION_TRIM_HORIZON;
    MUST(li_mapping_create(engine, &spec, &mapping, &err));
    run();
    MUST(li_mapping_set_enabled(engine, li_mapping_get_uuid(mapping), LI_Z, 0, &err));
    run();
    MUST(li_local_stream_put(stream, "key", LI_Z, "data", LI_Z, NULL));
    pass_ms(61000);
    MUST(li_local_stream_put(stream, "key", LI_Z, "data", LI_Z, NULL));
    check_reported("stream clicks: deleted 1 unread record");
    MUST(li_mapping_set_enabled(engine, li_mapping_get_uuid(mapping), LI_Z, 1, &err));
    pass_ms(5000);
    free_engine();
    check_reported_as("\n", "stream clicks: deleted");
}
END_TEST

START_TEST(test_the_failing_records_of_a_disabled_mapping_expire)
{
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;
    li_local_stream *stream;
    li_mapping *mapping;

    open_engine(_i);
    add_charge();
    stream = add_stream(3);
    spec.source_arn = li_z(li_local_stream_get_arn(stream));
    spec.function = li_z("charge");
    spec.position = LI_POSITION_TRIM_HORIZON;
    MUST(li_mapping_create(engine, &spec, &mapping, &err));
    pass_ms(2000);
    MUST(li_mapping_set_enabled(engine, li_mapping_get_uuid(mapping), LI_Z, 0, &err));
    run();
    pass_ms(61000);
    MUST(li_local_stream_put(stream, "key", LI_Z, "data", LI_Z, NULL));
    check_reported("stream clicks: deleted 3 unread records");
}
END_TEST

START_TEST(test_a_fifo_message_is_received_too_often)
{
    li_local_queue_options options = LI_LOCAL_QUEUE_OPTIONS_INIT;
    li_local_send message = LI_LOCAL_SEND_INIT;
    li_local_queue *queue;

    open_engine(_i);
    options.name = li_z("orders.fifo");
    options.is_fifo = 1;
    options.max_receive_count = 1;
    MUST(li_local_queue_new(engine, &options, &queue, &err));
    add_charge();
    MUST(li_function_on_queue(engine, "charge", "orders.fifo", NULL, &err));
    message.body = li_z("one book");
    message.group = li_z("customer");
    MUST(li_message_send_with(queue, &message, &err));
    run();
    pass_ms(61000);
    check_reported("queue orders.fifo: deleted 1 message beyond its max_receive_count");
}
END_TEST

/* Each put can make a record expire, so even a logger gets only one line a second. */
START_TEST(test_records_expire_without_a_mapping)
{
    li_local_stream *stream;

    open_engine(_i);
    stream = add_stream(2);
    pass_ms(500);
    MUST(li_local_stream_put(stream, "key", LI_Z, "data", LI_Z, NULL));
    pass_ms(59600);
    MUST(li_local_stream_put(stream, "key", LI_Z, "data", LI_Z, NULL));
    pass_ms(500);
    MUST(li_local_stream_put(stream, "key", LI_Z, "data", LI_Z, NULL));
    check_reported("stream clicks: deleted 2 unread records");
    check_reported("unread record");
    pass_ms(2000);
    check_reported("expired messages and records: 1 more");
}
END_TEST

/* ---- the end of an engine */

START_TEST(test_an_engine_that_was_never_started_ends_with_an_event)
{
    open_engine(_i);
    add_charge();
    send_events(1);
    MUST(li_engine_stop(engine, 1000, NULL, NULL));
    free_engine();
    check_reported("dropped 1 unfinished event, because the engine has ended");
}
END_TEST

START_TEST(test_an_event_is_sent_after_the_stop)
{
    li_clock_free(moved_clock);
    moved_clock = NULL; /* workers need the system's clock */
    open_engine(_i);
    add_charge();
    MUST(li_engine_start(engine, 1, &err));
    MUST(li_engine_stop(engine, 1000, NULL, NULL));
    send_events(1);
    free_engine();
    check_reported("dropped 1 unfinished event, because the engine has ended");
}
END_TEST

START_TEST(test_messages_wait_for_their_retry_at_a_graceful_shutdown)
{
    open_engine(_i);
    MUST(li_local_queue_add(engine, "orders", "dead-letters", 3, &err));
    MUST(li_function_add_records(engine, "ship", fail_record, NULL, &err));
    MUST(li_function_on_queue(engine, "ship", "orders", NULL, &err));
    send_messages("orders", 5);
    send_messages("dead-letters", 1);
    run();
    li_engine_drain(engine);
    MUST(li_engine_stop(engine, 1000, NULL, NULL));
    free_engine();
    check_reported("dropped 6 messages, because the engine has ended");
    check_reported("orders (5)");
    check_reported("dead-letters (1)");
}
END_TEST

START_TEST(test_an_engine_ends_with_unfinished_records)
{
    open_engine(_i);
    add_charge();
    add_stream(3);
    read_stream("charge", 0);
    run();
    free_engine();
    check_reported("dropped 3 unfinished records, because the engine has ended");
    check_reported("clicks (3)");
}
END_TEST

START_TEST(test_an_engine_ends_with_records_in_a_firehose_buffer)
{
    open_engine(_i);
    MUST(li_services_add(engine, &err));
    add_charge();
    MUST(li_function_on(engine, "charge", "firehose", "{\"deliveryStream\": \"logs\", \"bufferInterval\": 60}", &err));
    MUST(li_trigger_occur(engine, "firehose", LI_Z,
                          "{\"deliveryStream\": \"logs\", \"records\": [{\"data\": \"YQ==\"}, {\"data\": \"Yg==\"}]}",
                          LI_Z, NULL, &err));
    free_engine();
    check_reported("logs (2)");
}
END_TEST

START_TEST(test_firehose_records_fail_and_nobody_gets_them)
{
    open_engine(_i);
    MUST(li_services_add(engine, &err));
    add_charge();
    MUST(li_function_on(engine, "charge", "firehose", "{\"deliveryStream\": \"logs\", \"bufferInterval\": 0}", &err));
    MUST(li_trigger_occur(engine, "firehose", LI_Z,
                          "{\"deliveryStream\": \"logs\", \"records\": [{\"data\": \"YQ==\"}, {\"data\": \"Yg==\"}]}",
                          LI_Z, NULL, &err));
    run();
    check_reported("2 record(s) of the Firehose stream logs are lost");
}
END_TEST

START_TEST(test_a_long_list_of_queues_is_cut)
{
    open_engine(NO_LOGGER);
    for (int i = 0; i < 100; i++) {
        char name[32];

        snprintf(name, sizeof name, "orders-%d", i);
        MUST(li_local_queue_add(engine, name, NULL, 0, &err));
        send_messages(name, 1);
    }
    free_engine();
    check_reported("dropped 100 messages");
    check_reported(" (1), ...\n");
}
END_TEST

START_TEST(test_the_end_repeats_only_the_numbers_that_have_changed)
{
    open_engine(_i);
    add_charge();
    send_events(2);
    MUST(li_local_queue_add(engine, "orders", NULL, 0, &err));
    send_messages("orders", 3);
    add_stream(4);
    ck_assert_uint_eq(lii_unstored_count(engine), 9);
    lii_unstored_report(engine);
    lii_unstored_report(engine);
    check_reported("dropped 2 unfinished events");
    check_reported("dropped 3 messages");
    check_reported("dropped 4 unfinished records");
    send_messages("orders", 2);
    free_engine();
    check_reported("unfinished events");
    check_reported("unfinished records");
    check_reported("dropped 5 messages");
}
END_TEST

/* ---- the rate limit */

START_TEST(test_the_next_line_counts_the_losses_that_were_left_out)
{
    open_engine(NO_LOGGER);
    add_charge();
    send_events(100);
    run();
    pass_ms(999);
    send_events(1);
    run();
    check_count(standard_error(), "\n", 1);
    pass_ms(1);
    send_events(1);
    run();
    check_count(standard_error(), "(and 100 more since the last such line)\n", 1);
    pass_ms(5000);
    free_engine();
    check_count(standard_error(), "\n", 2);
}
END_TEST

START_TEST(test_a_timer_or_the_end_prints_the_last_count)
{
    open_engine(NO_LOGGER);
    add_charge();
    send_events(3);
    run();
    ck_assert_uint_eq(li_engine_pending(engine, NULL, NULL), 0);
    pass_ms(2000);
    check_count(standard_error(), "events that have failed for good: 2 more", 1);
    send_events(5);
    run();
    free_engine();
    check_count(standard_error(), "events that have failed for good: 5 more", 1);
    check_count(standard_error(), "\n", 3);
}
END_TEST

START_TEST(test_a_logger_gets_a_line_for_each_event)
{
    open_engine(LOGGER);
    add_charge();
    send_events(100);
    run();
    check_count(logged, "\n", 100);
}
END_TEST

START_TEST(test_a_virtual_clock_gives_the_end_no_warning)
{
    li_clock_free(moved_clock);
    MUST(li_clock_virtual_new(NULL, NULL, &moved_clock));
    open_engine(_i);
    add_charge();
    send_events(1);
    MUST(li_local_queue_add(engine, "orders", NULL, 0, &err));
    send_messages("orders", 1);
    add_stream(1);
    free_engine();
    ck_assert_str_eq(standard_error(), "");
    check_count(logged, "because the engine has ended", 0);
}
END_TEST

Suite *suite_loss(void);
Suite *suite_loss(void)
{
    Suite *suite = suite_create("loss");
    TCase *all = tcase_create("all");

    tcase_add_checked_fixture(all, set_up, tear_down);
    tcase_add_test(all, test_rel_41_without_a_logger_a_real_clock_prints_only_lost_work);
    tcase_add_loop_test(all, test_an_event_fails_for_good, 0, N_MODES);
    tcase_add_loop_test(all, test_a_logger_hears_of_a_lost_event_without_a_journal, 0, N_MODES);
    tcase_add_loop_test(all, test_an_event_expires, 0, N_MODES);
    tcase_add_loop_test(all, test_a_job_fails_for_good_and_the_oldest_one_is_discarded, 0, N_MODES);
    tcase_add_loop_test(all, test_a_function_is_deleted_with_its_events, 0, N_MODES);
    tcase_add_loop_test(all, test_a_stored_event_is_unreadable, 0, N_MODES);
    tcase_add_loop_test(all, test_a_destination_refuses_a_record, 0, N_MODES);
    tcase_add_test(all, test_delivered_cancelled_and_finished_work_is_no_loss);
    tcase_add_loop_test(all, test_a_trigger_loses_an_event, 0, N_MODES);
    tcase_add_loop_test(all, test_a_schedule_skips_its_runs_or_makes_one_for_all, 0, 2 * N_MODES);
    tcase_add_loop_test(all, test_an_engine_ends_with_a_waiting_event_of_a_trigger, 0, N_MODES);
    tcase_add_loop_test(all, test_a_mapping_discards_records, 0, N_MODES);
    tcase_add_loop_test(all, test_a_mapping_ignores_reported_failures, 0, N_MODES);
    tcase_add_loop_test(all, test_a_consumer_without_a_logger_prints_a_loss_once, 0, N_MODES);
    tcase_add_loop_test(all, test_a_topic_loses_only_the_records_that_its_consumer_has_not_finished, 0, N_MODES);
    tcase_add_loop_test(all, test_messages_expire_without_a_mapping, 0, N_MODES);
    tcase_add_loop_test(all, test_a_disabled_mapping_does_not_hide_or_repeat_an_expiry, 0, N_MODES);
    tcase_add_loop_test(all, test_the_failing_records_of_a_disabled_mapping_expire, 0, N_MODES);
    tcase_add_loop_test(all, test_a_fifo_message_is_received_too_often, 0, N_MODES);
    tcase_add_loop_test(all, test_records_expire_without_a_mapping, 0, N_MODES);
    tcase_add_loop_test(all, test_an_engine_that_was_never_started_ends_with_an_event, 0, N_MODES);
    tcase_add_loop_test(all, test_an_event_is_sent_after_the_stop, 0, N_MODES);
    tcase_add_loop_test(all, test_messages_wait_for_their_retry_at_a_graceful_shutdown, 0, N_MODES);
    tcase_add_loop_test(all, test_an_engine_ends_with_unfinished_records, 0, N_MODES);
    tcase_add_loop_test(all, test_an_engine_ends_with_records_in_a_firehose_buffer, 0, N_MODES);
    tcase_add_loop_test(all, test_firehose_records_fail_and_nobody_gets_them, 0, N_MODES);
    tcase_add_test(all, test_a_long_list_of_queues_is_cut);
    tcase_add_loop_test(all, test_the_end_repeats_only_the_numbers_that_have_changed, 0, N_MODES);
    tcase_add_test(all, test_the_next_line_counts_the_losses_that_were_left_out);
    tcase_add_test(all, test_a_timer_or_the_end_prints_the_last_count);
    tcase_add_test(all, test_a_logger_gets_a_line_for_each_event);
    tcase_add_loop_test(all, test_a_virtual_clock_gives_the_end_no_warning, 0, N_MODES);
    suite_add_tcase(suite, all);
    return suite;
}
