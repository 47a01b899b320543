/* test_sqlite_defaults.c - an engine with storage keeps its work without any setting, whichever call has opened it. The
 * engines have a SQLite file and a real clock, which the tests move forward. */
#include <lambdainvoke/services.h>
#include <lambdainvoke/sqlite.h>

#include "base/private.h"
#include "support/stepped_clock.h"

#define MUST(call) ck_assert_msg((call) == LI_OK, "%s: %s", #call, rig.err.text)
#define LEDGER "app://ledger"
#define UPLOAD "{\"bucket\":\"uploads\",\"key\":\"cat.jpg\"}"

/* The ways to open an engine. A job queue in memory has the same rules, but cannot be restarted. */
enum { PLAIN, JOBS, JOBS_IN_MEMORY, SERVER };

static char folder[40], path[60];
static int way;

static void open_sqlite(li_engine_options *options)
{
    li_sqlite_options file = LI_SQLITE_OPTIONS_INIT;

    file.path = li_z(path);
    file.sync = LI_SYNC_NONE;
    MUST(li_sqlite_open(&file, &options->queue, &options->store, &rig.err));
}

static void ignore_line(void *self, int32_t level, const char *text, size_t len)
{
    (void)self;
    (void)level;
    (void)text;
    (void)len;
}

static int32_t fail_for_good(li_invocation *invocation, void *environment, void *user)
{
    (void)environment;
    (void)user;
    li_invocation_no_retry(invocation);
    return LI_FAILED;
}

static void open_as(int how)
{
    static const li_logger_ops ops = { sizeof ops, 1, LI_LOGGER_NO_HANDLERS, "test", ignore_line };
    static const li_logger logger = { &ops, NULL };
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;

    way = how;
    options.clock = rig.w.clock;
    options.logger = &logger;
    if (how != JOBS_IN_MEMORY)
        open_sqlite(&options);
    if (how == JOBS || how == JOBS_IN_MEMORY)
        MUST(li_jobs_open(&rig.w.engine, NULL, NULL, NULL, &options, &rig.err));
    else
        MUST(li_engine_new(&rig.w.engine, &options, &rig.err));
    if (how == SERVER)
        li_private_engine_imitate_lambda(rig.w.engine);
    MUST(li_function_add(rig.w.engine, "job", note_run, NULL, &rig.err));
    MUST(li_function_add(rig.w.engine, "bad", fail_for_good, NULL, &rig.err));
}

static void restart(void)
{
    if (way == JOBS_IN_MEMORY)
        return;
    rig_close();
    open_as(way);
}

static void set_up(void)
{
    snprintf(folder, sizeof folder, "/tmp/li-defaults-XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(folder));
    snprintf(path, sizeof path, "%s/jobs.db", folder);
    rig_set_up(open_sqlite);
}

static void tear_down(void)
{
    rig_tear_down();
    unlink(path);
    snprintf(path, sizeof path, "%s/jobs.db-lock", folder);
    unlink(path);
    rmdir(folder);
}

static void set(const char *name, int64_t value)
{
    MUST(li_config_set(rig.w.engine, name, value, &rig.err));
}

static void set_option(const char *function, int32_t option, int64_t number, const char *target)
{
    MUST(li_function_set_option(rig.w.engine, function, option, number, target, &rig.err));
}

static li_status send_to(const char *function, const char *payload)
{
    return li_invoke_event(rig.w.engine, function, LI_Z, payload, LI_Z, NULL, NULL, &rig.err);
}

static struct {
    int n;
    li_id id;
    char type[64];
} failed;

static int32_t note_failed(void *user, const li_failed_event *event)
{
    (void)user;
    failed.n++;
    failed.id = event->id;
    snprintf(failed.type, sizeof failed.type, "%s", event->error_type);
    return 0;
}

static int count_failed(void)
{
    failed.n = 0;
    MUST(li_event_each_failed(rig.w.engine, NULL, 0, note_failed, NULL, &rig.err));
    return failed.n;
}

/* ---- the storage decides */

START_TEST(test_events_do_not_expire_except_in_the_server)
{
    open_as(_i);
    MUST(send_to("job", "{}"));
    rig.skipped_ms += 30 * DAY_MS;
    restart();
    run_what_is_due();
    ck_assert_int_eq(rig.n_runs, _i != SERVER);
    ck_assert_int_eq(count_failed(), _i == SERVER);
}
END_TEST

START_TEST(test_a_maximum_age_that_runs_out_makes_a_failed_job)
{
    open_as(_i);
    set_option("job", LI_OPTION_MAX_AGE_S, 60, NULL);
    MUST(send_to("job", "{}"));
    pass_time(HOUR_MS);
    restart();
    ck_assert_int_eq(rig.n_runs, 0);
    ck_assert_int_eq(count_failed(), 1);
}
END_TEST

static int32_t send_next_page(li_invocation *invocation, void *environment, void *user)
{
    note_run(invocation, environment, user);
    return rig.n_runs == 40 || send_to("pages", "{}") == LI_OK ? LI_DONE : LI_FAILED;
}

START_TEST(test_a_chain_of_jobs_is_no_recursive_loop_except_in_the_server)
{
    open_as(_i);
    MUST(li_function_add(rig.w.engine, "pages", send_next_page, NULL, &rig.err));
    MUST(send_to("pages", "{}"));
    run_what_is_due();
    ck_assert_int_eq(rig.n_runs, _i == SERVER ? 16 : 40);
    ck_assert_int_eq(count_failed(), _i == SERVER);
}
END_TEST

START_TEST(test_events_wait_at_a_concurrency_of_0_except_in_the_server)
{
    open_as(_i);
    set_option("job", LI_OPTION_CONCURRENCY, 0, NULL);
    MUST(send_to("job", "{}"));
    pass_time(DAY_MS);
    ck_assert_int_eq(rig.n_runs, 0);
    MUST(li_engine_check_backends(rig.w.engine, &rig.err));
    set_option("job", LI_OPTION_CONCURRENCY, 1, NULL);
    run_what_is_due();
    ck_assert_int_eq(rig.n_runs, _i != SERVER);
    ck_assert_int_eq(count_failed(), _i == SERVER);
}
END_TEST

START_TEST(test_a_durable_queue_on_a_virtual_clock_only_keeps_failed_events)
{
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    int64_t max_age_s = 0;

    MUST(li_clock_virtual_new(NULL, NULL, &options.clock));
    open_sqlite(&options);
    MUST(li_engine_new(&rig.w.engine, &options, &rig.err));
    MUST(li_function_add(rig.w.engine, "bad", fail_for_good, NULL, &rig.err));
    MUST(send_to("bad", "{}"));
    run_what_is_due();
    ck_assert_int_eq(count_failed(), 1);
    MUST(li_config_get(rig.w.engine, "async.max_age_s", &max_age_s));
    ck_assert_int_eq(max_age_s, 21600);
    rig_close();
    MUST(li_clock_free(options.clock));
}
END_TEST

/* ---- limits */

/* Ten jobs with this payload reach either limit. */
#define TEN_BYTES "\"12345678\""

static const char *set_small_limit(int is_of_bytes)
{
    const char *name = is_of_bytes ? "limits.queued_bytes" : "limits.queued_events";

    set(name, is_of_bytes ? 100 : 10);
    return name;
}

static void fail_jobs(int n)
{
    for (int i = 0; i < n; i++) {
        MUST(send_to("bad", TEN_BYTES));
        run_what_is_due();
    }
}

START_TEST(test_failed_jobs_fail_the_check_at_half_a_limit_and_refuse_sends_at_the_limit)
{
    const char *limit;

    open_as(_i / 2);
    limit = set_small_limit(_i % 2);
    fail_jobs(4);
    MUST(li_engine_check_backends(rig.w.engine, &rig.err));
    fail_jobs(1);
    ck_assert_int_eq(li_engine_check_backends(rig.w.engine, &rig.err), LI_E_IO);
    ck_assert_str_eq(rig.err.subject, "bad");
    check_contains(rig.err.text, limit);
    fail_jobs(5);
    restart();
    set_small_limit(_i % 2);
    ck_assert_int_eq(send_to("job", TEN_BYTES), LI_E_FULL);
    check_contains(rig.err.text, "retry or discard them");
    ck_assert_int_eq(count_failed(), 10);
    MUST(li_event_discard(rig.w.engine, &failed.id, &rig.err));
    MUST(send_to("job", TEN_BYTES));
    ck_assert_int_eq(send_to("job", TEN_BYTES), LI_E_FULL);
}
END_TEST

START_TEST(test_failed_jobs_at_the_limit_can_be_retried)
{
    open_as(_i);
    set_small_limit(0);
    fail_jobs(10);
    MUST(li_function_add(rig.w.engine, "bad", note_run, NULL, &rig.err));
    while (count_failed() > 0)
        MUST(li_event_redrive(rig.w.engine, &failed.id, NULL, &rig.err));
    await_runs(10);
    MUST(li_engine_check_backends(rig.w.engine, &rig.err));
}
END_TEST

START_TEST(test_a_send_with_a_callback_is_accepted_after_a_discard)
{
    open_as(PLAIN);
    set_small_limit(0);
    fail_jobs(10);
    ck_assert_int_eq(li_event_submit(rig.w.engine, "job", LI_Z, "{}", LI_Z, NULL, NULL, NULL, &rig.err), LI_E_FULL);
    count_failed();
    MUST(li_event_discard(rig.w.engine, &failed.id, &rig.err));
    MUST(li_event_submit(rig.w.engine, "job", LI_Z, "{}", LI_Z, NULL, NULL, NULL, &rig.err));
    await_runs(1);
}
END_TEST

START_TEST(test_a_limit_that_the_program_sets_deletes_the_oldest_failed_jobs)
{
    open_as(_i);
    set("failed.events", 3);
    fail_jobs(5);
    ck_assert_int_eq(count_failed(), 3);
}
END_TEST

static li_status refuse_record(void *user, const li_record *record)
{
    (void)user;
    (void)record;
    return LI_E_DENIED;
}

/* After the restart, the destination has no outage that would fail the check too. */
START_TEST(test_waiting_records_fail_the_check_at_half_a_limit)
{
    li_destination ledger;

    open_as(PLAIN);
    MUST(li_destination_callback_new(refuse_record, NULL, &ledger));
    MUST(li_destination_add(rig.w.engine, LEDGER, LI_Z, &ledger, &rig.err));
    set_option("job", LI_OPTION_ON_SUCCESS, 0, LEDGER);
    for (int i = 0; i < 5; i++)
        MUST(send_to("job", "{}"));
    await_runs(5);
    restart();
    set("limits.queued_events", 11);
    MUST(li_engine_check_backends(rig.w.engine, &rig.err));
    set("limits.queued_events", 10);
    ck_assert_int_eq(li_engine_check_backends(rig.w.engine, &rig.err), LI_E_IO);
    ck_assert_str_eq(rig.err.subject, "job");
    check_contains(rig.err.text, LEDGER);
}
END_TEST

/* ---- success means stored */

static li_status report_upload(int call)
{
    const li_member members[] = { li_member_text("bucket", "uploads"), li_member_text("key", "cat.jpg") };
    li_s3_occurrence upload = LI_S3_OCCURRENCE_INIT;

    upload.bucket = li_z("uploads");
    upload.key = li_z("cat.jpg");
    if (call == 0)
        return li_trigger_occur(rig.w.engine, "s3", LI_Z, UPLOAD, LI_Z, NULL, &rig.err);
    if (call == 1)
        return li_trigger_occur_with(rig.w.engine, "s3", LI_Z, members, 2, NULL, NULL, NULL, &rig.err);
    return li_s3_occur(rig.w.engine, &upload, NULL, &rig.err);
}

static int upload_call;

static void report_one_upload(void)
{
    open_as(PLAIN);
    MUST(li_function_on_upload(rig.w.engine, "job", "uploads", &rig.err));
    MUST(report_upload(upload_call));
}

START_TEST(test_a_source_event_survives_a_kill)
{
    upload_call = _i;
    in_killed_process(report_one_upload);
    open_as(PLAIN);
    run_what_is_due();
    ck_assert_int_eq(rig.n_runs, 1);
}
END_TEST

static void note_refusal(void *refusal, const li_trigger_answer *answer)
{
    *(li_status *)refusal = answer->refusal;
}

START_TEST(test_the_sender_of_a_source_event_gets_its_refusal)
{
    li_status refusal = LI_OK;

    open_as(_i);
    MUST(li_function_on_upload(rig.w.engine, "job", "uploads", &rig.err));
    set("limits.queued_bytes", 1);
    for (int call = 0; call < 3; call++)
        ck_assert_int_eq(report_upload(call), LI_E_FULL);
    MUST(li_trigger_occur_begin(rig.w.engine, "s3", LI_Z, UPLOAD, LI_Z, note_refusal, &refusal, &rig.err));
    ck_assert_int_eq(refusal, LI_E_FULL);
    set("limits.queued_bytes", 1 << 20);
    set("limits.async_request_bytes", 10);
    ck_assert_int_eq(report_upload(0), LI_E_TOO_LARGE);
    pass_time(HOUR_MS);
    ck_assert_int_eq(rig.n_runs, 0);
}
END_TEST

#define REMOTE "arn:aws:sqs:eu-west-1:111111111111:orders"

static li_status remote_status;
static int n_received;

static li_status put_remotely(void *self, const li_record *record, li_destination_done done, void *user, li_error *err)
{
    (void)self;
    (void)err;
    if (remote_status == LI_OK && record->kind == LI_RECORD_MESSAGE && record->body.len > 0)
        n_received++;
    done(user, remote_status);
    return LI_OK;
}

static void open_with_remote_target(li_status status)
{
    static const li_destination_ops ops = {
        .size = sizeof ops, .version = 1, .caps = LI_DESTINATION_DURABLE, .name = "remote", .put = put_remotely
    };
    li_destination remote = { &ops, NULL };
    li_trigger_spec rule = LI_TRIGGER_SPEC_INIT;

    remote_status = status;
    open_as(PLAIN);
    MUST(li_services_add(rig.w.engine, &rig.err));
    MUST(li_destination_add(rig.w.engine, REMOTE, LI_Z, &remote, &rig.err));
    rule.id = li_z("orders");
    rule.kind = li_z("events");
    rule.options = li_z("{\"ruleName\":\"r\",\"pattern\":{\"source\":[\"shop\"]},\"targetArn\":\"" REMOTE "\"}");
    MUST(li_trigger_put(rig.w.engine, &rule, NULL, &rig.err));
}

static void report_order(void)
{
    open_with_remote_target(LI_E_IO);
    MUST(li_trigger_occur(rig.w.engine, "events", LI_Z, "{\"source\":\"shop\",\"detailType\":\"paid\",\"detail\":{}}",
                          LI_Z, NULL, &rig.err));
}

START_TEST(test_an_event_for_a_remote_target_survives_a_kill_and_a_long_outage)
{
    in_killed_process(report_order);
    open_with_remote_target(LI_E_DENIED);
    for (int day = 0; day < 30; day++)
        pass_time(DAY_MS);
    remote_status = LI_OK;
    pass_time(DAY_MS);
    pass_time(DAY_MS);
    ck_assert_int_eq(n_received, 1);
}
END_TEST

#define TOPIC "arn:aws:sns:us-east-1:000000000000:news"

static void put_trigger(const char *kind, const char *function, const char *options)
{
    li_trigger_spec spec = LI_TRIGGER_SPEC_INIT;

    spec.id = li_z(function ? function : kind);
    spec.kind = li_z(kind);
    spec.function = li_z(function);
    spec.options = li_z(options);
    MUST(li_trigger_put(rig.w.engine, &spec, NULL, &rig.err));
}

START_TEST(test_a_full_subscriber_does_not_make_a_schedule_flood_the_others)
{
    li_local_queue_options full = LI_LOCAL_QUEUE_OPTIONS_INIT;

    open_as(PLAIN);
    MUST(li_services_add(rig.w.engine, &rig.err));
    full.name = li_z("full");
    full.max_messages = 1;
    MUST(li_local_queue_add_with(rig.w.engine, &full, &rig.err));
    MUST(li_message_send(rig.w.engine, "full", "{}", &rig.err));
    put_trigger("sns", "job", "{\"topic\":\"" TOPIC "\"}");
    put_trigger("sns", NULL, "{\"topic\":\"" TOPIC "\",\"targetArn\":\"arn:aws:sqs:us-east-1:000000000000:full\"}");
    put_trigger("scheduler", NULL,
                "{\"name\":\"daily\",\"expression\":\"cron(1 0 * * ? *)\",\"input\":{},\"targetArn\":\"" TOPIC "\"}");
    pass_time(MINUTE_MS);
    for (int second = 0; second < 200; second++)
        pass_time(1000);
    ck_assert_int_gt(rig.n_runs, 2);
    ck_assert_int_lt(rig.n_runs, 15);
}
END_TEST

START_TEST(test_a_callback_gets_a_permanent_refusal_except_in_the_server)
{
    static const char order[] = "{\"source\":\"shop\",\"detailType\":\"paid\",\"detail\":{}}";
    li_status refusals[2] = { LI_OK, LI_OK };

    open_as(_i);
    MUST(li_services_add(rig.w.engine, &rig.err));
    MUST(li_function_on_upload(rig.w.engine, "job", "uploads", &rig.err));
    put_trigger("events", "job", "{\"ruleName\":\"r\",\"pattern\":{\"source\":[\"shop\"]}}");
    set("limits.async_request_bytes", 10);
    MUST(li_trigger_publish(rig.w.engine, "s3", LI_Z, UPLOAD, LI_Z, note_refusal, &refusals[0], &rig.err));
    MUST(li_trigger_publish(rig.w.engine, "events", LI_Z, order, LI_Z, note_refusal, &refusals[1], &rig.err));
    for (int i = 0; i < 2; i++)
        ck_assert_int_eq(refusals[i], _i == SERVER ? LI_OK : LI_E_TOO_LARGE);
    if (_i != SERVER) {
        ck_assert_int_eq(report_upload(0), LI_E_TOO_LARGE);
        ck_assert_ptr_null(strstr(rig.err.text, "send it again"));
    }
}
END_TEST

START_TEST(test_a_refusal_does_not_turn_a_subscription_filter_off_except_in_the_server)
{
    static const char line[] = "{\"logGroup\":\"/g\",\"logStream\":\"s\",\"logEvents\":[{\"message\":\"m\"}]}";

    open_as(_i);
    MUST(li_services_add(rig.w.engine, &rig.err));
    put_trigger("logs", "job", "{\"logGroup\":\"/g\",\"filterName\":\"f\"}");
    MUST(li_function_remove(rig.w.engine, "job", LI_Z, &rig.err));
    ck_assert_int_eq(li_trigger_occur(rig.w.engine, "logs", LI_Z, line, LI_Z, NULL, NULL),
                     _i == SERVER ? LI_OK : LI_E_NOT_FOUND);
    MUST(li_function_add(rig.w.engine, "job", note_run, NULL, &rig.err));
    MUST(li_trigger_occur(rig.w.engine, "logs", LI_Z, line, LI_Z, NULL, &rig.err));
    run_what_is_due();
    ck_assert_int_eq(rig.n_runs, _i == SERVER ? 0 : 1);
}
END_TEST

/* ---- calls that look alike */

START_TEST(test_an_unset_timeout_is_the_default_of_the_engine)
{
    static const char *const names[] = { "job", "added", "registered" };
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;

    open_as(_i);
    spec.handler = note_run;
    spec.name = li_z("added");
    MUST(li_function_add_with(rig.w.engine, &spec, &rig.err));
    spec.name = li_z("registered");
    MUST(li_function_register(rig.w.engine, &spec, NULL, &rig.err));
    for (int i = 0; i < 3; i++) {
        li_function_info info = { .size = sizeof info };

        MUST(li_function_describe(rig.w.engine, names[i], LI_Z, NULL, 0, &info, &rig.err));
        ck_assert_uint_eq(info.timeout_ms, _i == PLAIN ? 3000 : LI_JOBS_TIMEOUT_MS);
    }
}
END_TEST

/* The first attempt asks for a retry, and the second for none. Both report a success. */
static int32_t choose_retry(li_invocation *invocation, void *environment, void *user)
{
    note_run(invocation, environment, user);
    if (rig.n_runs == 1)
        li_invocation_retry_after(invocation, HOUR_MS);
    else
        li_invocation_no_retry(invocation);
    return LI_DONE;
}

START_TEST(test_retry_after_and_no_retry_fail_the_attempt_whatever_the_handler_returns)
{
    open_as(_i);
    MUST(li_function_add(rig.w.engine, "job", choose_retry, NULL, &rig.err));
    MUST(send_to("job", "{}"));
    run_what_is_due();
    pass_time(50 * MINUTE_MS);
    ck_assert_int_eq(rig.n_runs, 1);
    pass_time(20 * MINUTE_MS);
    pass_time(DAY_MS);
    ck_assert_int_eq(rig.n_runs, 2);
    ck_assert_int_eq(count_failed(), 1);
    ck_assert_str_eq(failed.type, "NoRetry");
}
END_TEST

START_TEST(test_configure_changes_only_what_it_names)
{
    li_event_config_info info = { .size = sizeof info };
    li_event_config config = LI_EVENT_CONFIG_INIT;

    open_as(_i);
    set_option("job", LI_OPTION_ON_FAILURE, 0, "bad");
    config.max_retries = 7;
    MUST(li_function_configure(rig.w.engine, "job", &config, &rig.err));
    config.max_retries = -1;
    config.backoff_ms = 250;
    MUST(li_function_configure(rig.w.engine, "job", &config, &rig.err));
    MUST(li_event_config_get(rig.w.engine, "job", LI_Z, NULL, 0, &info, &rig.err));
    check_contains(info.on_failure, ":function:bad");
    ck_assert_int_eq(info.max_retries, 7);
    ck_assert_int_eq(info.backoff_ms, 250);
}
END_TEST

Suite *suite_sqlite_defaults(void);
Suite *suite_sqlite_defaults(void)
{
    Suite *suite = suite_create("sqlite_defaults");
    TCase *tcase = tcase_create("defaults");

    tcase_add_checked_fixture(tcase, set_up, tear_down);
    tcase_add_loop_test(tcase, test_events_do_not_expire_except_in_the_server, PLAIN, SERVER + 1);
    tcase_add_loop_test(tcase, test_a_maximum_age_that_runs_out_makes_a_failed_job, PLAIN, SERVER + 1);
    tcase_add_loop_test(tcase, test_a_chain_of_jobs_is_no_recursive_loop_except_in_the_server, PLAIN, SERVER + 1);
    tcase_add_loop_test(tcase, test_events_wait_at_a_concurrency_of_0_except_in_the_server, PLAIN, SERVER + 1);
    tcase_add_test(tcase, test_a_durable_queue_on_a_virtual_clock_only_keeps_failed_events);
    tcase_add_loop_test(tcase, test_failed_jobs_fail_the_check_at_half_a_limit_and_refuse_sends_at_the_limit, 0,
                        2 * (SERVER + 1));
    tcase_add_loop_test(tcase, test_failed_jobs_at_the_limit_can_be_retried, PLAIN, SERVER);
    tcase_add_test(tcase, test_a_send_with_a_callback_is_accepted_after_a_discard);
    tcase_add_loop_test(tcase, test_a_limit_that_the_program_sets_deletes_the_oldest_failed_jobs, PLAIN, SERVER);
    tcase_add_test(tcase, test_waiting_records_fail_the_check_at_half_a_limit);
    tcase_add_loop_test(tcase, test_a_source_event_survives_a_kill, 0, 3);
    tcase_add_loop_test(tcase, test_the_sender_of_a_source_event_gets_its_refusal, PLAIN, SERVER);
    tcase_add_test(tcase, test_an_event_for_a_remote_target_survives_a_kill_and_a_long_outage);
    tcase_add_test(tcase, test_a_full_subscriber_does_not_make_a_schedule_flood_the_others);
    tcase_add_loop_test(tcase, test_a_callback_gets_a_permanent_refusal_except_in_the_server, PLAIN, SERVER + 1);
    tcase_add_loop_test(tcase, test_a_refusal_does_not_turn_a_subscription_filter_off_except_in_the_server, PLAIN,
                        SERVER + 1);
    tcase_add_loop_test(tcase, test_an_unset_timeout_is_the_default_of_the_engine, PLAIN, SERVER);
    tcase_add_loop_test(tcase, test_retry_after_and_no_retry_fail_the_attempt_whatever_the_handler_returns, PLAIN,
                        SERVER);
    tcase_add_loop_test(tcase, test_configure_changes_only_what_it_names, PLAIN, SERVER);
    suite_add_tcase(suite, tcase);
    return suite;
}
