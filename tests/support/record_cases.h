/* record_cases.h - what a job queue does with records while their destination is down. The suites jobs, sqlite_jobs and
 * postgres_jobs run these cases. */
#ifndef TESTS_SUPPORT_RECORD_CASES_H
#define TESTS_SUPPORT_RECORD_CASES_H

#include <lambdainvoke/services.h>

#include "support/jobs.h"

#define MUST(call) ck_assert_msg((call) == LI_OK, "%s: %s", #call, why.text)
#define LEDGER QUEUE "ledger"
#define NEWS "arn:aws:sns:us-east-1:000000000000:news"

/* The destination of these tests. */
static struct {
    li_status status;
    const char *error;
    int n_calls;
    int n_received;
    uint64_t called_ms[32];
    char first[4000]; /* all members of the first record */
    char last[4000];
} ledger;

static char warnings[8000];

static inline void describe_record(const li_record *r, char out[4000])
{
    char id[LI_ID_TEXT_SIZE];
    int len;

    li_id_format(&r->id, id);
    len = snprintf(out, 4000, "%d %d %s %llu|%.*s|%.*s|%.*s|%.*s|%.*s|%.*s|%.*s", r->kind, r->is_success, id,
                   (unsigned long long)r->time_ms, (int)r->target.len, r->target.ptr, (int)r->function_name.len,
                   r->function_name.ptr, (int)r->function_arn.len, r->function_arn.ptr, (int)r->trace.len,
                   r->trace.len ? r->trace.ptr : "", (int)r->folder.len, r->folder.len ? r->folder.ptr : "",
                   (int)r->mapping.len, r->mapping.len ? r->mapping.ptr : "", (int)r->body.len, r->body.ptr);
    for (size_t i = 0; i < r->n_attributes; i++) {
        const li_record_attribute *a = &r->attributes[i];

        len += snprintf(out + len, 4000 - (size_t)len, "|%.*s %.*s %.*s", (int)a->name.len, a->name.ptr,
                        (int)a->type.len, a->type.ptr, (int)a->value.len, a->value.ptr);
    }
}

static inline li_status receive_in_ledger(void *user, const li_record *record)
{
    (void)user;
    describe_record(record, ledger.n_calls == 0 ? ledger.first : ledger.last);
    if (ledger.n_calls < 32)
        ledger.called_ms[ledger.n_calls] = li_clock_wall_ms(w.clock) - w.script.base_ms;
    ledger.n_calls++;
    if (ledger.status == LI_OK)
        ledger.n_received++;
    if (ledger.error)
        snprintf(record->error, record->error_size, "%s", ledger.error);
    return ledger.status;
}

static inline void add_ledger(void)
{
    li_destination destination;

    MUST(li_destination_callback_new(receive_in_ledger, NULL, &destination));
    MUST(li_destination_add(w.engine, LEDGER, LI_Z, &destination, &why));
}

static inline void note_warning(void *self, int32_t level, const char *text, size_t len)
{
    size_t used = strlen(warnings);

    (void)self;
    if (level == LI_LOG_WARN)
        snprintf(warnings + used, sizeof warnings - used, "%.*s\n", (int)len, text);
}

static const li_logger_ops warnings_ops = { .size = sizeof warnings_ops, .version = 1, .line = note_warning };
static const li_logger warnings_logger = { &warnings_ops, NULL };

static inline void reopen_job_queue(void)
{
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;

    MUST(li_engine_free(w.engine));
    options.clock = w.clock;
    if (open_storage)
        open_storage(&options);
    MUST(li_jobs_open(&w.engine, NULL, NULL, &warnings_logger, &options, &why));
    MUST(li_jobs_register(w.engine, "scripted", scripted, &w.script, &why));
    add_ledger();
}

static inline void restart_job_queue(void)
{
    if (open_storage)
        reopen_job_queue();
}

static inline void begin_outage(li_status status)
{
    reopen_job_queue();
    configure(&w, "scripted", 0, -1, LEDGER, LEDGER);
    ledger.status = status;
}

static inline li_metrics metrics_of(const char *name)
{
    li_metrics metrics = LI_METRICS_INIT;

    MUST(li_metrics_get(w.engine, name, LI_Z, &metrics));
    return metrics;
}

/* The outage lasts for days and a restart. Then the record arrives once, as it was first sent. */
static inline void check_that_the_record_arrives(void)
{
    advance_s(&w, 3 * DAY_S);
    restart_job_queue();
    advance_s(&w, 3 * DAY_S);
    ck_assert_uint_eq(metrics_of(NULL).queued_records, 1);
    check_conservation(w.engine);
    ledger.status = LI_OK;
    advance_s(&w, 3 * DAY_S);
    ck_assert_int_eq(ledger.n_received, 1);
    ck_assert_str_eq(ledger.last, ledger.first);
    ck_assert_uint_eq(metrics_of(NULL).queued_records, 0);
    check_contains(warnings, "cannot send a record to " LEDGER);
    check_lacks(warnings, "discarded");
    check_conservation(w.engine);
}

static const li_status outages[] = { LI_E_BUSY, LI_E_IO, LI_E_TIMEOUT, LI_E_UNKNOWN };

START_TEST(test_a_record_outlasts_an_outage_and_a_restart)
{
    begin_outage(outages[_i]);
    w.script.fail_times = _i % 2;
    submit("scripted", "{\"order\":7}", NULL);
    check_that_the_record_arrives();
    ck_assert_int_eq(w.script.runs, 1);
}
END_TEST

START_TEST(test_a_dead_letter_outlasts_an_outage_and_a_restart)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;

    reopen_job_queue();
    spec.name = li_z("letters");
    spec.handler = scripted;
    spec.user = &w.script;
    spec.dead_letter_target = li_z(LEDGER);
    MUST(li_function_register(w.engine, &spec, NULL, &why));
    configure(&w, "letters", 0, -1, NULL, NULL);
    ledger.status = LI_E_IO;
    w.script.fail_times = -1;
    submit("letters", "{\"order\":7}", NULL);
    check_that_the_record_arrives();
    check_contains(ledger.last, "|ErrorMessage String as scripted");
}
END_TEST

START_TEST(test_a_record_is_retried_daily_over_restarts_until_it_is_taken)
{
    begin_outage(LI_E_IO);
    submit("scripted", "{}", NULL);
    advance_s(&w, 5 * DAY_S);
    restart_job_queue();
    advance_s(&w, 25 * DAY_S);
    ck_assert_int_eq(ledger.n_calls, 44);
    ck_assert_uint_eq(ledger.called_ms[1], 5000);
    ck_assert_uint_eq(ledger.called_ms[31] - ledger.called_ms[30], DAY_S * 1000);
    ledger.status = LI_OK;
    advance_s(&w, DAY_S);
    ck_assert_int_eq(ledger.n_received, 1);
    ck_assert_ptr_null(strstr(warnings, "discarded"));
    ck_assert_uint_eq(metrics_of("scripted").destination_delivery_failures, 0);
    ck_assert_uint_eq(li_engine_pending(w.engine, NULL, NULL), 0);
}
END_TEST

static inline void count_delivery_line(void *n, const li_journal_line *line)
{
    if (line->step != LI_STEP_DELIVERING && line->step != LI_STEP_DELIVERY_FAILED)
        return;
    ck_assert_str_eq(line->function, "scripted");
    ++*(int *)n;
}

/* The payload is large, so that the queue frees the record's memory and does not keep it for reuse. */
START_TEST(test_the_journal_names_the_function_after_the_record_is_gone)
{
    static char payload[200000];
    int n_lines = 0;

    begin_outage(LI_E_IO);
    MUST(li_config_set(w.engine, "journal.steps", 1, &why));
    memset(payload, '1', sizeof payload - 1);
    payload[0] = payload[sizeof payload - 2] = '"';
    submit("scripted", payload, NULL);
    advance_s(&w, 1);
    ledger.status = LI_E_INVALID;
    advance_s(&w, HOUR_S);
    li_journal_each(w.engine, 0, count_delivery_line, &n_lines);
    ck_assert_int_eq(n_lines, 3);
}
END_TEST

/* With delivery.queued at 0, the first attempts are made from memory. */
START_TEST(test_no_delivery_setting_and_no_error_discards_a_record)
{
    begin_outage(LI_E_BUSY);
    ledger.error = "HTTP 503";
    MUST(li_config_set(w.engine, "delivery.queued", _i, &why));
    MUST(li_config_set(w.engine, "delivery.attempts", 3, &why));
    MUST(li_config_set(w.engine, "delivery.wait_ms", 100, &why));
    submit("scripted", "{}", NULL);
    advance_s(&w, DAY_S);
    ck_assert_uint_eq(ledger.called_ms[2], 300);
    check_contains(warnings, "for a retry: HTTP 503");
    ledger.error = NULL;
    ledger.status = LI_E_DENIED;
    submit("scripted", "{}", NULL);
    advance_s(&w, DAY_S);
    ck_assert_uint_eq(metrics_of(NULL).queued_records, 2);
    ledger.status = LI_OK;
    advance_s(&w, DAY_S);
    ck_assert_int_eq(ledger.n_received, 2);
    ck_assert_ptr_null(strstr(warnings, "discarded"));
}
END_TEST

START_TEST(test_a_callback_can_discard_its_record)
{
    begin_outage(LI_E_INVALID);
    submit("scripted", "{}", NULL);
    advance_s(&w, DAY_S);
    ck_assert_int_eq(ledger.n_calls, 1);
    check_contains(warnings, "discarded the success record for " LEDGER " after 1 attempt");
    ck_assert_uint_eq(metrics_of("scripted").destination_delivery_failures, 1);
}
END_TEST

START_TEST(test_waiting_records_hold_no_key_no_lease_and_no_limit)
{
    li_event_counts counts = LI_EVENT_COUNTS_INIT;

    begin_outage(LI_E_BUSY);
    MUST(li_config_set(w.engine, "limits.deliveries", 1, &why));
    for (int i = 0; i < 3; i++) {
        li_id id = submit_unique("scripted", "k");

        submit("scripted", "{}", NULL);
        advance_s(&w, 1);
        ck_assert_int_eq(outcome_of(id).state, LI_EVENT_SUCCEEDED);
    }
    MUST(li_event_count(w.engine, &counts));
    ck_assert_uint_eq(counts.succeeded, 6);
    ck_assert_uint_eq(counts.pending + counts.leased, 0);
    MUST(li_function_pause(w.engine, "scripted", LI_Z, &why));
    MUST(li_function_purge(w.engine, "scripted", LI_Z, NULL, 0, NULL, &why));
    ledger.status = LI_OK;
    advance_s(&w, HOUR_S);
    ck_assert_int_eq(ledger.n_received, 6);
}
END_TEST

START_TEST(test_a_record_waits_for_its_destination_to_be_registered)
{
    begin_outage(LI_OK);
    MUST(li_destination_remove(w.engine, LEDGER, LI_Z));
    submit("scripted", "{}", NULL);
    advance_s(&w, MINUTE_S);
    add_ledger();
    advance_s(&w, MINUTE_S);
    ck_assert_int_eq(ledger.n_received, 1);
}
END_TEST

START_TEST(test_a_record_that_the_full_queue_refuses_waits_with_its_event)
{
    begin_outage(LI_E_IO);
    MUST(li_config_set(w.engine, "limits.queued_events", 1, &why));
    submit("scripted", "{}", NULL);
    advance_s(&w, 3 * DAY_S);
    check_contains(warnings, "cannot send a record to " LEDGER ", and the queue has refused it too");
    restart_job_queue();
    ledger.status = LI_OK;
    advance_s(&w, DAY_S);
    ck_assert_int_eq(ledger.n_received, 1);
    ck_assert_int_eq(w.script.runs, 1);
    check_conservation(w.engine);
}
END_TEST

START_TEST(test_a_full_queue_and_an_outage_leave_the_backlog_in_the_queue)
{
    enum { N_JOBS = 200 };
    li_invoke_options later = LI_INVOKE_OPTIONS_INIT;
    li_event_counts counts = LI_EVENT_COUNTS_INIT;
    script other = { 0 };

    begin_outage(LI_E_IO);
    MUST(li_jobs_register(w.engine, "other", scripted, &other, &why));
    MUST(li_config_set(w.engine, "limits.deliveries", 5, &why));
    MUST(li_config_set(w.engine, "limits.queued_events", N_JOBS + 1, &why));
    later.delay_ms = 2 * HOUR_S * 1000;
    submit("other", "{}", &later);
    for (int i = 0; i < N_JOBS; i++)
        submit("scripted", "{}", NULL);
    advance_s(&w, HOUR_S);
    MUST(li_event_count(w.engine, &counts));
    ck_assert_uint_lt(counts.leased, N_JOBS / 2); /* the limit, and the batches that had begun */
    ck_assert_uint_eq(counts.leased, (uint64_t)w.script.runs);
    advance_s(&w, HOUR_S + 1);
    ck_assert_int_eq(other.runs, 1);
    ledger.status = LI_OK;
    advance_s(&w, DAY_S);
    ck_assert_int_eq(ledger.n_received, N_JOBS);
    ck_assert_int_eq(w.script.runs, N_JOBS);
    check_lacks(warnings, "discarded");
    check_conservation(w.engine);
}
END_TEST

/* A destination that responds when the test calls slow.done. */
static struct {
    li_destination_done done;
    void *user;
} slow;

static inline li_status put_slowly(void *self, const li_record *record, li_destination_done done, void *user,
                                   li_error *err)
{
    (void)self;
    (void)err;
    describe_record(record, ledger.first);
    slow.done = done;
    slow.user = user;
    return LI_OK;
}

static inline void add_slow_destination(const char *target)
{
    static const li_destination_ops ops = { .size = sizeof ops, .version = 1, .name = "slow", .put = put_slowly };
    const li_destination destination = { &ops, NULL };

    MUST(li_destination_add(w.engine, target, LI_Z, &destination, &why));
}

/* The topic is not allowed to invoke the function, so its trigger sends a dead letter. */
static inline void cause_a_triggers_dead_letter(void)
{
    li_trigger_spec spec = LI_TRIGGER_SPEC_INIT;

    spec.kind = li_z("sns");
    spec.function = li_z("scripted");
    spec.options = li_z("{\"topic\":\"" NEWS "\",\"deadLetterArn\":\"" LEDGER "\"}");
    MUST(li_services_add(w.engine, &why));
    MUST(li_trigger_add(w.engine, &spec, NULL, &why));
    MUST(li_config_set(w.engine, "policy.enforce", 1, &why));
    MUST(li_trigger_occur(w.engine, "sns", LI_Z, "{\"topic\":\"" NEWS "\",\"message\":\"denied\"}", LI_Z, NULL, &why));
    advance_s(&w, 1);
}

START_TEST(test_a_triggers_dead_letter_outlasts_an_outage_and_a_restart)
{
    begin_outage(LI_E_IO);
    cause_a_triggers_dead_letter();
    check_that_the_record_arrives();
    check_contains(ledger.last, "|ErrorCode String 403");
}
END_TEST

START_TEST(test_a_triggers_dead_letter_is_queued_outside_the_callback_and_before_the_engine_is_freed)
{
    begin_outage(LI_OK);
    add_slow_destination(LEDGER);
    cause_a_triggers_dead_letter();
    ck_assert_int_eq(li_engine_free(w.engine), LI_E_BUSY);
    slow.done(slow.user, LI_E_CLOSED);
    ck_assert_uint_eq(metrics_of(NULL).queued_records, 0);
    ck_assert_int_eq(li_engine_free(w.engine), LI_E_BUSY);
    add_ledger();
    advance_s(&w, MINUTE_S);
    ck_assert_int_eq(ledger.n_received, 1);
}
END_TEST

START_TEST(test_a_busy_engine_that_is_not_freed_keeps_its_refused_records)
{
    begin_outage(LI_E_IO);
    add_slow_destination(QUEUE "slow");
    MUST(li_jobs_register(w.engine, "other", scripted, &w.script, &why));
    configure(&w, "other", 0, -1, QUEUE "slow", NULL);
    MUST(li_config_set(w.engine, "limits.queued_events", 2, &why));
    submit("scripted", "{}", NULL);
    submit("other", "{}", NULL);
    advance_s(&w, 1);
    ck_assert_int_eq(li_engine_free(w.engine), LI_E_BUSY);
    check_lacks(warnings, "the event stays in the queue");
    slow.done(slow.user, LI_OK);
    ledger.status = LI_OK;
    advance_s(&w, HOUR_S);
    ck_assert_int_eq(ledger.n_received, 1);
    ck_assert_int_eq(w.script.runs, 2);
}
END_TEST

/* ---- an event whose outcome an earlier run has stored */

static inline void cancel_resolved(li_id id)
{
    int32_t was_running = 0;

    ck_assert_int_eq(li_event_cancel(w.engine, &id, &why), LI_E_STATE);
    MUST(li_job_cancel(w.engine, &id, &was_running, &why));
    ck_assert(was_running);
}

static inline void purge_resolved(li_id id)
{
    uint64_t n_purged = 0;

    (void)id;
    submit("scripted", "{}", NULL);
    MUST(li_function_purge(w.engine, "scripted", LI_Z, NULL, 0, &n_purged, &why));
    ck_assert_uint_eq(n_purged, 1);
}

static inline void ignore_result(void *user, li_status status, const li_invoke_result *result, const li_error *err)
{
    (void)user;
    (void)result;
    (void)err;
    ck_assert_int_eq(status, LI_OK);
}

/* A job queue does not throttle, so this opens a plain engine. A call takes its only slot. */
static inline void throttle_resolved(li_id id)
{
    (void)id;
    restart();
    add_ledger();
    configure(&w, "scripted", 0, 60, LEDGER, LEDGER);
    MUST(li_function_set_concurrency(w.engine, "scripted", LI_Z, 1, &why));
    MUST(li_function_pause(w.engine, "scripted", LI_Z, &why));
    w.script.takes_ms = 10000;
    MUST(li_invoke_begin(w.engine, "scripted", LI_Z, "{}", LI_Z, NULL, ignore_result, NULL));
    advance_s(&w, 1);
    w.script.runs--;
    MUST(li_function_resume(w.engine, "scripted", LI_Z, &why));
}

START_TEST(test_rel_7_a_succeeded_event_gets_no_second_outcome)
{
    static void (*const takers[])(li_id id) = { cancel_resolved, purge_resolved, throttle_resolved };
    li_id id;

    begin_outage(LI_E_IO);
    MUST(li_config_set(w.engine, "limits.queued_events", 1, &why));
    id = submit("scripted", "{}", NULL);
    advance_s(&w, HOUR_S);
    reopen_job_queue();
    ledger.status = LI_OK;
    takers[_i](id);
    advance_s(&w, HOUR_S);
    ck_assert_int_eq(ledger.n_received, 1);
    check_contains(ledger.last, "\"condition\":\"Success\"");
    ck_assert_int_eq(w.script.runs, 1);
}
END_TEST

/* For a queue that stores outcomes. */
static inline void add_resolved_cases(TCase *tcase)
{
    tcase_add_loop_test(tcase, test_rel_7_a_succeeded_event_gets_no_second_outcome, 0, 3);
}

static inline void add_record_cases(TCase *tcase)
{
    tcase_add_loop_test(tcase, test_a_record_outlasts_an_outage_and_a_restart, 0, 4);
    tcase_add_test(tcase, test_a_dead_letter_outlasts_an_outage_and_a_restart);
    tcase_add_test(tcase, test_a_record_is_retried_daily_over_restarts_until_it_is_taken);
    tcase_add_loop_test(tcase, test_no_delivery_setting_and_no_error_discards_a_record, 0, 2);
    tcase_add_test(tcase, test_a_callback_can_discard_its_record);
    tcase_add_test(tcase, test_waiting_records_hold_no_key_no_lease_and_no_limit);
    tcase_add_test(tcase, test_a_record_waits_for_its_destination_to_be_registered);
    tcase_add_test(tcase, test_a_record_that_the_full_queue_refuses_waits_with_its_event);
    tcase_add_test(tcase, test_the_journal_names_the_function_after_the_record_is_gone);
    tcase_add_test(tcase, test_a_full_queue_and_an_outage_leave_the_backlog_in_the_queue);
    tcase_add_test(tcase, test_a_triggers_dead_letter_outlasts_an_outage_and_a_restart);
    tcase_add_test(tcase, test_a_triggers_dead_letter_is_queued_outside_the_callback_and_before_the_engine_is_freed);
    tcase_add_test(tcase, test_a_busy_engine_that_is_not_freed_keeps_its_refused_records);
}

#endif
