/* test_sqlite_triggers.c - an engine that keeps work loses no event of a trigger, whether a target outside the engine
 * refuses it or its function does. The engine is a job queue on a virtual clock, with a SQLite file. */
#include <lambdainvoke/services.h>
#include <lambdainvoke/sources.h>
#include <lambdainvoke/sqlite.h>

#include "support/jobs.h"
#include "support/place.h"

#define MUST(call) ck_assert_msg((call) == LI_OK, "%s: %s", #call, why.text)
#define FAR "arn:aws:sqs:eu-west-1:111111111111:"
#define TOPIC "arn:aws:sns:us-east-1:000000000000:news"
#define TARGETS "\"targetArn\":\"" FAR "orders\",\"deadLetterArn\":\"" FAR "dead\""
#define RULE "{\"ruleName\":\"r\",\"pattern\":{\"source\":[\"shop\"]}," TARGETS
#define ORDER "{\"source\":\"shop\",\"detailType\":\"paid\",\"detail\":{\"id\":7}}"

/* A queue outside the engine. */
typedef struct remote_queue {
    li_status status;
    int n_calls;
    int n_received;
    char last[2000]; /* the body, the group and the attributes of the last record */
} remote_queue;

static remote_queue orders, dead;

static li_status put_remotely(void *self, const li_record *record, li_destination_done done, void *user, li_error *err)
{
    remote_queue *queue = self;
    int len = snprintf(queue->last, sizeof queue->last, "%.*s|%.*s|", (int)record->body.len, record->body.ptr,
                       (int)record->group.len, record->group.len > 0 ? record->group.ptr : "");

    (void)err;
    ck_assert_uint_eq(record->mapping.len, 0);
    for (size_t i = 0; i < record->n_attributes; i++) {
        const li_record_attribute *a = &record->attributes[i];

        len += snprintf(queue->last + len, sizeof queue->last - (size_t)len, "%.*s=%.*s|", (int)a->name.len,
                        a->name.ptr, (int)a->value.len, a->value.ptr);
    }
    queue->n_calls++;
    if (queue->status == LI_OK)
        queue->n_received++;
    done(user, queue->status);
    return LI_OK;
}

static void add_remote_queue(const char *arn, remote_queue *queue)
{
    static const li_destination_ops ops = {
        .size = sizeof ops, .version = 1, .caps = LI_DESTINATION_DURABLE, .name = "remote", .put = put_remotely
    };

    MUST(li_destination_add(w.engine, arn, LI_Z, &(li_destination){ &ops, queue }, &why));
}

static void open_sqlite(li_engine_options *options)
{
    MUST(open_file(0, &options->queue, &options->store, &why));
}

static void reopen(void)
{
    restart();
    MUST(li_services_add(w.engine, &why));
    add_remote_queue(FAR "orders", &orders);
    add_remote_queue(FAR "orders.fifo", &orders);
    add_remote_queue(FAR "dead", &dead);
    add_remote_queue(FAR "dead.fifo", &dead);
}

static void set_up(void)
{
    memset(&orders, 0, sizeof orders);
    memset(&dead, 0, sizeof dead);
    set_up_place();
    open_storage = open_sqlite;
    set_up_jobs();
    is_job_queue = 1;
    reopen();
}

static void tear_down(void)
{
    tear_down_jobs();
    tear_down_place();
}

static void add_trigger(const char *kind, const char *function, const char *options)
{
    li_trigger_spec spec = LI_TRIGGER_SPEC_INIT;

    spec.id = li_z("t");
    spec.kind = li_z(kind);
    if (function)
        spec.function = li_z(function);
    spec.options = li_z(options);
    MUST(li_trigger_add(w.engine, &spec, NULL, &why));
}

static li_status occur(const char *kind, const char *source_event)
{
    return li_trigger_occur(w.engine, kind, LI_Z, source_event, LI_Z, NULL, &why);
}

static uint64_t n_waiting_records(void)
{
    li_metrics metrics = LI_METRICS_INIT;

    MUST(li_metrics_get(w.engine, NULL, 0, &metrics));
    return metrics.queued_records;
}

static void check_one_dead_letter(const char *part)
{
    ck_assert_int_eq(orders.n_received, 0);
    ck_assert_int_eq(dead.n_received, 1);
    check_contains(dead.last, part);
    ck_assert_uint_eq(n_waiting_records(), 0);
}

/* ---- a target outside the engine, and a dead-letter queue */

START_TEST(test_an_event_is_stored_before_it_is_acknowledged)
{
    add_trigger("events", NULL, RULE "}");
    orders.status = LI_E_IO;
    MUST(occur("events", ORDER));
    ck_assert_uint_eq(n_waiting_records(), 1);
    advance_s(&w, MINUTE_S);
    reopen();
    orders.status = LI_OK;
    advance_s(&w, HOUR_S);
    ck_assert_int_eq(orders.n_received, 1);
    ck_assert_int_eq(dead.n_calls, 0);
    ck_assert_uint_eq(n_waiting_records(), 0);
}
END_TEST

START_TEST(test_the_sender_hears_that_the_queue_is_full)
{
    add_trigger("events", NULL, RULE "}");
    MUST(li_config_set(w.engine, "limits.queued_events", 1, &why));
    MUST(occur("events", ORDER));
    ck_assert_int_eq(occur("events", ORDER), LI_E_FULL);
}
END_TEST

START_TEST(test_the_attempts_are_counted_across_a_restart)
{
    add_trigger("events", NULL, RULE ",\"maxAttempts\":3}");
    orders.status = LI_E_IO;
    MUST(occur("events", ORDER));
    advance_s(&w, 2);
    ck_assert_int_eq(orders.n_calls, 2);
    reopen();
    advance_s(&w, 6);
    ck_assert_int_eq(orders.n_calls, 4);
    check_one_dead_letter("|EXHAUSTED_RETRY_CONDITION=MaximumRetryAttempts|RETRY_ATTEMPTS=3|");
}
END_TEST

START_TEST(test_the_age_is_counted_across_a_restart)
{
    add_trigger("events", NULL, RULE ",\"maxAge\":60}");
    orders.status = LI_E_IO;
    MUST(occur("events", ORDER));
    advance_s(&w, 20);
    reopen();
    advance_s(&w, 20);
    check_one_dead_letter("|EXHAUSTED_RETRY_CONDITION=MaximumEventAgeInSeconds|");
}
END_TEST

/* The options of a trigger, and its source event. */
static const char *const alike[][3] = {
    { "events", RULE "}", ORDER },
    { "events", RULE ",\"inputPath\":\"$.detail\"}", ORDER },
    { "scheduler", "{\"name\":\"s\",\"expression\":\"at(2000-01-01T00:01:00)\",\"input\":{\"id\":7}," TARGETS "}",
      NULL },
    { "sns", "{\"topic\":\"" TOPIC "\",\"rawMessageDelivery\":true," TARGETS "}",
      "{\"topic\":\"" TOPIC
      "\",\"message\":\"sale\",\"messageAttributes\":{\"a\":{\"Type\":\"String\",\"Value\":\"b\"}}}" },
};

static const char *const letters[] = {
    "\"detail\":{\"id\":7}}||RULE_ARN=arn:aws:events:us-east-1:000000000000:rule/r|TARGET_ARN=" FAR
    "orders|ERROR_CODE=NO_PERMISSIONS|",
    "\"detail\":{\"id\":7}}||RULE_ARN=",
    "{\"id\":7}||SCHEDULE_ARN=arn:aws:scheduler:us-east-1:000000000000:schedule/default/s|"
    "SCHEDULED_TIME=2000-01-01T00:01:00Z|EXECUTION_ID=",
    "sale||a=b|",
};

/* The first half runs under Lambda's rules, which store nothing, to show that the letters are the same. */
START_TEST(test_a_permanent_refusal_makes_the_services_dead_letter)
{
    const char *const *row = alike[_i % 4];

    is_job_queue = _i >= 4;
    reopen();
    add_trigger(row[0], NULL, row[1]);
    orders.status = LI_E_DENIED;
    if (row[2])
        MUST(occur(row[0], row[2]));
    if (is_job_queue)
        reopen();
    else
        ck_assert_uint_eq(n_waiting_records(), 0);
    advance_s(&w, HOUR_S);
    ck_assert_int_eq(orders.n_calls, 1);
    check_one_dead_letter(letters[_i % 4]);
}
END_TEST

START_TEST(test_a_schedule_that_has_deleted_itself_still_sends_its_dead_letter)
{
    char execution_id[40];

    add_trigger("scheduler", NULL,
                "{\"name\":\"s\",\"expression\":\"at(2000-01-01T00:01:00)\",\"afterCompletion\":\"DELETE\","
                "\"inputText\":\"<aws.scheduler.execution-id>\"," TARGETS "}");
    orders.status = LI_E_IO;
    advance_s(&w, HOUR_S);
    ck_assert_int_eq(li_trigger_remove(w.engine, "t", LI_Z, &why), LI_E_NOT_FOUND);
    reopen();
    advance_s(&w, DAY_S);
    snprintf(execution_id, sizeof execution_id, "|EXECUTION_ID=%.16s|", orders.last);
    check_one_dead_letter(execution_id);
}
END_TEST

START_TEST(test_the_event_of_a_removed_trigger_waits_for_its_target)
{
    add_trigger("events", NULL, RULE "}");
    orders.status = LI_E_DENIED;
    MUST(occur("events", ORDER));
    MUST(li_trigger_remove(w.engine, "t", LI_Z, &why));
    advance_s(&w, 3 * DAY_S);
    orders.status = LI_OK;
    advance_s(&w, 2 * DAY_S);
    ck_assert_int_eq(orders.n_received, 1);
    ck_assert_int_eq(dead.n_calls, 0);
}
END_TEST

/* If the engine's queue has no capacity for the letter, the event stays in its place. */
START_TEST(test_an_outage_of_the_dead_letter_queue_loses_nothing)
{
    add_trigger("events", NULL, RULE "}");
    MUST(li_config_set(w.engine, "limits.queued_events", _i, &why));
    orders.status = LI_E_DENIED;
    dead.status = LI_E_IO;
    MUST(occur("events", ORDER));
    advance_s(&w, DAY_S);
    ck_assert_uint_eq(n_waiting_records(), 1);
    ck_assert_int_eq(orders.n_calls == 1, _i == 2);
    reopen();
    dead.status = LI_OK;
    advance_s(&w, 2 * DAY_S);
    check_one_dead_letter("|ERROR_CODE=NO_PERMISSIONS|");
}
END_TEST

START_TEST(test_only_a_fifo_dead_letter_queue_gets_the_group_of_a_fifo_topic)
{
    static const char *const rows[][3] = {
        { "orders.fifo", "dead.fifo", "sale|g|" },
        { "orders.fifo", "dead", "sale||" },
        { "orders", "dead.fifo", "sale|t|" },
    };
    char options[400];

    snprintf(options, sizeof options,
             "{\"topic\":\"" TOPIC ".fifo\",\"rawMessageDelivery\":true,\"targetArn\":\"" FAR
             "%s\",\"deadLetterArn\":\"" FAR "%s\"}",
             rows[_i][0], rows[_i][1]);
    add_trigger("sns", NULL, options);
    orders.status = LI_E_NOT_FOUND;
    MUST(occur("sns", "{\"topic\":\"" TOPIC
                      ".fifo\",\"message\":\"sale\",\"messageGroupId\":\"g\",\"messageDeduplicationId\":\"d\"}"));
    advance_s(&w, 1);
    check_one_dead_letter(rows[_i][2]);
}
END_TEST

/* ---- a function that cannot get the event, and no caller that hears of it */

#define ONCE "{\"name\":\"s\",\"expression\":\"at(2000-01-01T00:01:00)\",\"input\":{\"job\":\"cleanup\"}"

static struct {
    int n;
    li_id id;
    char text[2000]; /* the function, the error and the payload of the oldest */
} failed;

static int32_t note_failed(void *user, const li_failed_event *event)
{
    (void)user;
    failed.n++;
    failed.id = event->id;
    snprintf(failed.text, sizeof failed.text, "%s|%s|%s|%.*s", event->function, event->error_type, event->error_message,
             (int)event->payload.len, event->payload.ptr);
    return 0;
}

static int count_failed(const char *function)
{
    failed.n = 0;
    MUST(li_event_each_failed(w.engine, function, LI_Z, note_failed, NULL, &why));
    return failed.n;
}

static void delete_function(void)
{
    MUST(li_function_remove(w.engine, "scripted", LI_Z, &why));
}

static void deny_function(void)
{
    MUST(li_config_set(w.engine, "policy.enforce", 1, &why));
}

static void lower_size_limit(void)
{
    MUST(li_config_set(w.engine, "limits.async_request_bytes", 10, &why));
}

static const struct {
    void (*cause)(void);
    const char *error;
} faults[] = {
    { delete_function, "scripted|LI_E_NOT_FOUND|" },
    { deny_function, "scripted|LI_E_DENIED|" },
    { lower_size_limit, "scripted|LI_E_TOO_LARGE|" },
};

/* The restart registers the function again. */
static void check_one_failed_job(const char *error, const char *payload)
{
    reopen();
    ck_assert_int_eq(w.script.runs, 0);
    ck_assert_int_eq(count_failed("scripted"), 1);
    check_contains(failed.text, error);
    check_contains(failed.text, payload);
    MUST(li_config_set(w.engine, "limits.async_request_bytes", 100000, &why));
    MUST(li_event_redrive(w.engine, &failed.id, NULL, &why));
    advance_s(&w, HOUR_S);
    ck_assert_int_eq(w.script.runs, 1);
    ck_assert_int_eq(count_failed(NULL), 0);
}

START_TEST(test_a_schedules_refused_event_becomes_a_failed_job)
{
    add_trigger("events", "scripted",
                "{\"ruleName\":\"r\",\"schedule\":\"cron(1 0 1 1 ? 2000)\",\"input\":{\"job\":\"cleanup\"}}");
    faults[_i].cause();
    advance_s(&w, HOUR_S);
    check_one_failed_job(faults[_i].error, "|{\"job\":\"cleanup\"}");
}
END_TEST

START_TEST(test_a_refused_event_behind_a_destination_becomes_a_failed_job)
{
    add_trigger("sns", "scripted", "{\"topic\":\"" TOPIC "\"}");
    add_function(w.engine, "first", echo, NULL);
    configure(&w, "first", 0, -1, TOPIC, NULL);
    submit("first", "\"order-7\"", NULL);
    faults[_i].cause();
    advance_s(&w, HOUR_S);
    ck_assert_uint_eq(n_waiting_records(), 0);
    check_one_failed_job(faults[_i].error, "order-7");
}
END_TEST

START_TEST(test_the_failed_job_of_a_schedule_has_its_tenant)
{
    add_trigger("scheduler", "scripted@acme", ONCE "}");
    lower_size_limit();
    advance_s(&w, HOUR_S);
    ck_assert_int_eq(count_failed("scripted@other"), 0);
    ck_assert_int_eq(count_failed("scripted@acme"), 1);
    check_one_failed_job("LI_E_TOO_LARGE", "cleanup");
}
END_TEST

static void count_conflict(void *user, const li_retried_job *job)
{
    if (job->error)
        ++*(int *)user;
}

START_TEST(test_the_failed_jobs_of_a_schedule_have_its_unique_key)
{
    li_trigger_spec spec = LI_TRIGGER_SPEC_INIT;
    int n_conflicts = 0;

    spec.kind = li_z("schedule");
    spec.function = li_z("scripted");
    spec.options = li_z("{\"expression\":\"cron(1,2,3 0 1 1 ? 2000)\"}");
    spec.unique_key = li_z("cleanup");
    MUST(li_trigger_add(w.engine, &spec, NULL, &why));
    delete_function();
    advance_s(&w, HOUR_S);
    reopen();
    ck_assert_int_eq(count_failed("scripted"), 3);
    MUST(li_jobs_retry_all(w.engine, NULL, count_conflict, &n_conflicts, &why));
    advance_s(&w, HOUR_S);
    ck_assert_int_eq(n_conflicts, 2);
    ck_assert_int_eq(w.script.runs, 1);
}
END_TEST

START_TEST(test_a_run_waits_while_there_is_no_capacity_for_its_failed_job)
{
    add_trigger("scheduler", "scripted", "{\"name\":\"s\",\"expression\":\"cron(1,2 0 1 1 ? 2000)\"}");
    MUST(li_config_set(w.engine, "limits.queued_events", 1, &why));
    delete_function();
    advance_s(&w, 3 * MINUTE_S);
    ck_assert_int_eq(count_failed(NULL), 1);
    MUST(li_event_discard(w.engine, &failed.id, &why));
    advance_s(&w, MINUTE_S);
    ck_assert_int_eq(count_failed(NULL), 1);
    check_contains(failed.text, "2000-01-01T00:02:00Z");
}
END_TEST

START_TEST(test_no_job_is_kept_if_the_sender_hears_the_refusal)
{
    add_trigger("sns", "scripted", "{\"topic\":\"" TOPIC "\"}");
    delete_function();
    ck_assert_int_eq(occur("sns", "{\"topic\":\"" TOPIC "\",\"message\":\"sale\"}"), LI_E_NOT_FOUND);
    ck_assert_int_eq(count_failed(NULL), 0);
}
END_TEST

START_TEST(test_no_job_is_kept_with_a_dead_letter_queue_or_under_lambdas_rules)
{
    is_job_queue = _i;
    reopen();
    add_trigger("scheduler", "scripted", is_job_queue ? ONCE ",\"deadLetterArn\":\"" FAR "dead\"}" : ONCE "}");
    delete_function();
    advance_s(&w, HOUR_S);
    ck_assert_int_eq(count_failed(NULL), 0);
    ck_assert_int_eq(dead.n_received, is_job_queue);
}
END_TEST

Suite *suite_sqlite_triggers(void)
{
    Suite *suite = suite_create("sqlite_triggers");
    TCase *tcase = tcase_create("sqlite_triggers");

    tcase_add_checked_fixture(tcase, set_up, tear_down);
    tcase_set_timeout(tcase, 60);
    tcase_add_test(tcase, test_an_event_is_stored_before_it_is_acknowledged);
    tcase_add_test(tcase, test_the_sender_hears_that_the_queue_is_full);
    tcase_add_test(tcase, test_the_attempts_are_counted_across_a_restart);
    tcase_add_test(tcase, test_the_age_is_counted_across_a_restart);
    tcase_add_loop_test(tcase, test_a_permanent_refusal_makes_the_services_dead_letter, 0, 8);
    tcase_add_test(tcase, test_a_schedule_that_has_deleted_itself_still_sends_its_dead_letter);
    tcase_add_test(tcase, test_the_event_of_a_removed_trigger_waits_for_its_target);
    tcase_add_loop_test(tcase, test_an_outage_of_the_dead_letter_queue_loses_nothing, 1, 3);
    tcase_add_loop_test(tcase, test_only_a_fifo_dead_letter_queue_gets_the_group_of_a_fifo_topic, 0, 3);
    tcase_add_loop_test(tcase, test_a_schedules_refused_event_becomes_a_failed_job, 0, 3);
    tcase_add_loop_test(tcase, test_a_refused_event_behind_a_destination_becomes_a_failed_job, 0, 3);
    tcase_add_test(tcase, test_the_failed_job_of_a_schedule_has_its_tenant);
    tcase_add_test(tcase, test_the_failed_jobs_of_a_schedule_have_its_unique_key);
    tcase_add_test(tcase, test_a_run_waits_while_there_is_no_capacity_for_its_failed_job);
    tcase_add_test(tcase, test_no_job_is_kept_if_the_sender_hears_the_refusal);
    tcase_add_loop_test(tcase, test_no_job_is_kept_with_a_dead_letter_queue_or_under_lambdas_rules, 0, 2);
    suite_add_tcase(suite, tcase);
    return suite;
}
