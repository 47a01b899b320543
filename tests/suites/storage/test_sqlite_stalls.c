/* test_sqlite_stalls.c - the health check fails when due jobs do not start, whatever the cause, and passes while the
 * program's own settings or long jobs explain the wait (REL-110). The engine has a job queue in SQLite and a real clock,
 * which the tests move forward. The drill has the same incidents in real time, also on PostgreSQL. */
#include <limits.h>
#include <sqlite3.h>

#include <lambdainvoke/sqlite.h>

#include "support/fixture.h"
#include "support/place.h"
#include "support/stepped_clock.h"
#include "support/wait.h"

#define MUST(call) ck_assert_msg((call) == LI_OK, "%s: %s", #call, rig.err.text)

static li_engine *jobs;
static atomic_int n_stall_lines, n_timeout_lines, n_entered, is_released;
static li_invocation *_Atomic pending;

static int32_t block(li_invocation *invocation, void *environment, void *user)
{
    (void)invocation;
    (void)environment;
    (void)user;
    n_entered++;
    while (!is_released)
        poll(NULL, 0, 2);
    return LI_DONE;
}

static void count_line(void *self, int32_t level, const char *text, size_t len)
{
    (void)self;
    (void)level;
    if (memmem(text, len, "have not started", strlen("have not started")))
        n_stall_lines++;
    if (memmem(text, len, "outlasted its timeout", strlen("outlasted its timeout")))
        n_timeout_lines++;
    if (memmem(text, len, "blocks-logger ", strlen("blocks-logger ")))
        block(NULL, NULL, NULL);
}

static int32_t go_pending(li_invocation *invocation, void *environment, void *user)
{
    (void)environment;
    (void)user;
    pending = invocation;
    return LI_PENDING;
}

static void open_jobs(void)
{
    static const li_logger_ops ops = { sizeof ops, 1, LI_LOGGER_NO_HANDLERS, "test", count_line };
    static const li_logger logger = { &ops, NULL };
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;

    options.clock = rig.w.clock;
    MUST(li_jobs_open(&jobs, li_part_sqlite(), file_of(0, ""), &logger, &options, &rig.err));
    rig.w.engine = jobs;
    MUST(li_function_add(jobs, "mail", note_run, NULL, &rig.err));
}

static void set_up(void)
{
    set_up_place();
    rig_set_up(NULL);
    n_stall_lines = n_timeout_lines = n_entered = is_released = 0;
    open_jobs();
}

static void tear_down(void)
{
    is_released = 1;
    MUST(li_engine_close(jobs, 1, NULL, NULL));
    rig_tear_down();
    tear_down_place();
}

static void send_jobs(const char *function, int n)
{
    for (int i = 0; i < n; i++)
        MUST(li_invoke_event(jobs, function, LI_Z, "{}", LI_Z, NULL, NULL, &rig.err));
}

static void add_with_timeout(const char *function, li_handler handler, int64_t timeout_ms)
{
    MUST(li_function_add(jobs, function, handler, NULL, &rig.err));
    MUST(li_function_set_option(jobs, function, LI_OPTION_TIMEOUT_MS, timeout_ms, NULL, &rig.err));
}

enum { STEPS = 1, NO_STEPS = 0 };

/* Checks once a second, and returns the second in which the check first fails, or 0. It must then keep failing. */
static int first_alarm_within(int seconds, int has_steps)
{
    int first = 0;

    for (int second = 1; second <= seconds; second++) {
        li_status status;

        rig.skipped_ms += 1000;
        if (has_steps)
            run_what_is_due();
        status = li_engine_check_backends(jobs, &rig.err);
        ck_assert(status == LI_E_IO || first == 0);
        if (status != LI_OK && first == 0)
            first = second;
    }
    return first;
}

/* Real time passes too, so a slow machine has its alarm in an earlier second. */
static void expect_alarm(int has_steps, const char *function, const char *cause)
{
    ck_assert_int_gt(first_alarm_within(50, has_steps), 10);
    ck_assert_str_eq(rig.err.subject, function);
    check_contains(rig.err.text, cause);
}

static void expect_health(int has_steps)
{
    ck_assert_msg(first_alarm_within(120, has_steps) == 0, "%s", rig.err.text);
}

/* ---- alarms */

START_TEST(test_rel_110_a_lost_function_fails_the_check_until_it_is_registered)
{
    MUST(li_function_add(jobs, "invoice", note_run, NULL, &rig.err));
    rig_close();
    open_jobs();
    expect_health(STEPS);
    send_jobs("invoice", 2);
    expect_alarm(STEPS, "invoice", "no handler");
    ck_assert_int_eq(n_stall_lines, 1);
    MUST(li_function_add(jobs, "invoice", note_run, NULL, &rig.err));
    expect_health(STEPS);
    ck_assert_int_eq(rig.n_runs, 2);
}
END_TEST

START_TEST(test_rel_110_the_steps_log_a_stall_without_a_check)
{
    run_what_is_due();
    li_engine_drain(jobs);
    send_jobs("mail", 1);
    for (int i = 0; i < 100; i++)
        pass_time(1000);
    ck_assert_int_eq(n_stall_lines, 1);
}
END_TEST

START_TEST(test_rel_110_a_drain_fails_the_check_until_the_stop)
{
    run_what_is_due();
    li_engine_drain(jobs);
    expect_health(STEPS);
    send_jobs("mail", 2);
    expect_alarm(STEPS, "mail", "draining");
    MUST(li_engine_stop(jobs, 1000, NULL, NULL));
    expect_health(NO_STEPS);
}
END_TEST

START_TEST(test_rel_110_only_an_engine_that_has_run_must_keep_running)
{
    send_jobs("mail", 1);
    expect_health(NO_STEPS);
    MUST(li_function_pause(jobs, "mail", LI_Z, &rig.err));
    run_what_is_due();
    MUST(li_function_resume(jobs, "mail", LI_Z, &rig.err));
    expect_alarm(NO_STEPS, "mail", "no longer steps");
}
END_TEST

START_TEST(test_rel_110_a_hung_job_that_holds_a_limit_fails_the_check_after_its_timeout)
{
    enum { OWN_LIMIT, ACCOUNT_LIMIT };
    const char *waiting = _i == OWN_LIMIT ? "export" : "mail";
    li_invocation *hung;

    MUST(li_jobs_register_poll(jobs, "export", 150000, &rig.err));
    if (_i == OWN_LIMIT)
        MUST(li_function_set_concurrency(jobs, "export", LI_Z, 1, &rig.err));
    else
        MUST(li_config_set(jobs, "limits.account_concurrency", 1, &rig.err));
    send_jobs("export", 1);
    MUST(li_next(jobs, "export", LI_Z, 0, &hung));
    send_jobs(waiting, 1);
    expect_health(STEPS);
    if (_i == ACCOUNT_LIMIT)
        MUST(li_function_pause(jobs, "export", LI_Z, &rig.err));
    ck_assert_int_gt(first_alarm_within(80, STEPS), 10);
    ck_assert_str_eq(rig.err.subject, waiting);
    check_contains(rig.err.text, "timed out and still counts");
    ck_assert_int_eq(li_respond(hung, NULL, 0), LI_E_STATE);
}
END_TEST

static void add_limited_functions(int n, int64_t limit)
{
    char name[20];

    for (int i = 0; i < n; i++) {
        snprintf(name, sizeof name, "hook-%d", i);
        MUST(li_function_add(jobs, name, note_run, NULL, &rig.err));
        MUST(li_function_set_concurrency(jobs, name, LI_Z, limit, &rig.err));
    }
}

static uint64_t count_successes(void)
{
    li_event_counts counts = LI_EVENT_COUNTS_INIT;

    MUST(li_event_count(jobs, &counts));
    return counts.succeeded;
}

START_TEST(test_the_limits_of_a_job_queue_reserve_nothing)
{
    add_limited_functions(3, 901);
    ck_assert_int_eq(li_function_set_concurrency(jobs, "mail", LI_Z, 10001, &rig.err), LI_E_VALIDATION);
    rig_close();
    open_jobs();
    send_jobs("mail", 1);
    run_what_is_due();
    ck_assert_uint_eq(count_successes(), 1);
}
END_TEST

START_TEST(test_rel_110_a_wait_for_slots_that_nobody_holds_fails_the_check)
{
    const li_part *part = li_part_sqlite();
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    char uri[PATH_MAX + 10];

    add_limited_functions(2, 500);
    rig_close();
    snprintf(uri, sizeof uri, "sqlite:%s", file_of(0, ""));
    options.clock = rig.w.clock;
    MUST(li_part_open(&part, 1, uri, LI_Z, NULL, &options.queue, &options.store, &rig.err));
    MUST(li_engine_new(&jobs, &options, &rig.err));
    rig.w.engine = jobs;
    MUST(li_function_add(jobs, "mail", note_run, NULL, &rig.err));
    send_jobs("mail", 1);
    expect_alarm(STEPS, "mail", "raise limits.account_concurrency");
    MUST(li_config_set(jobs, "limits.account_concurrency", 2000, &rig.err));
    rig.skipped_ms += 300000;
    run_what_is_due();
    ck_assert_uint_eq(count_successes(), 1);
    MUST(li_engine_check_backends(jobs, &rig.err));
}
END_TEST

START_TEST(test_rel_110_jobs_need_a_caller_unless_one_is_busy)
{
    li_invocation *taken;

    MUST(li_jobs_register_poll(jobs, "export", 0, &rig.err));
    MUST(li_jobs_register_poll(jobs, "report", 0, &rig.err));
    send_jobs("export", 1);
    MUST(li_next(jobs, _i ? NULL : "export", _i ? 0 : LI_Z, 0, &taken));
    send_jobs("report", 1);
    expect_health(STEPS);
    MUST(li_respond(taken, NULL, 0));
    expect_alarm(STEPS, "report", "no caller");
}
END_TEST

START_TEST(test_rel_110_the_jobs_of_another_function_do_not_hide_a_missing_caller)
{
    li_invocation *taken;

    MUST(li_jobs_register_poll(jobs, "export", 0, &rig.err));
    MUST(li_jobs_register_poll(jobs, "report", 0, &rig.err));
    send_jobs("report", 1);
    for (int i = 0; i < 4; i++) {
        send_jobs("export", 1);
        MUST(li_next(jobs, "export", LI_Z, 0, &taken));
        first_alarm_within(3, STEPS);
        MUST(li_respond(taken, NULL, 0));
        first_alarm_within(17, STEPS);
    }
    ck_assert_int_eq(li_engine_check_backends(jobs, &rig.err), LI_E_IO);
    ck_assert_str_eq(rig.err.subject, "report");
}
END_TEST

static int32_t fail_job(li_invocation *invocation, void *environment, void *user)
{
    (void)environment;
    (void)user;
    li_invocation_no_retry(invocation);
    return LI_FAILED;
}

START_TEST(test_rel_110_workers_that_are_blocked_outside_a_handler_explain_no_wait)
{
    MUST(li_function_add(jobs, "blocks-logger", fail_job, NULL, &rig.err));
    MUST(li_engine_start(jobs, 1, &rig.err));
    send_jobs("blocks-logger", 1);
    WAIT_UNTIL(n_entered == 1);
    MUST(li_function_pause(jobs, "blocks-logger", LI_Z, &rig.err));
    send_jobs("mail", 1);
    ck_assert_int_gt(first_alarm_within(65, NO_STEPS), 10);
    check_contains(rig.err.text, "blocked outside a handler");
}
END_TEST

/* ---- waits that are explained */

START_TEST(test_rel_110_a_pause_a_limit_or_a_delay_explains_a_wait)
{
    enum { PAUSE, RATE_LIMIT, CONCURRENCY, DELAY };
    li_invoke_options options = LI_INVOKE_OPTIONS_INIT;

    MUST(li_function_add(jobs, "long", go_pending, NULL, &rig.err));
    if (_i == PAUSE)
        MUST(li_function_pause(jobs, "long", LI_Z, &rig.err));
    if (_i == RATE_LIMIT)
        MUST(li_jobs_set_rate_limit(jobs, "long", 1, HOUR_MS, &rig.err));
    if (_i == CONCURRENCY)
        MUST(li_function_set_concurrency(jobs, "long", LI_Z, 1, &rig.err));
    options.delay_ms = _i == DELAY ? 100000 : 0;
    for (int i = 0; i < 2; i++)
        MUST(li_invoke_event(jobs, "long", LI_Z, "{}", LI_Z, &options, NULL, &rig.err));
    expect_health(STEPS);
    ck_assert_int_eq(n_stall_lines, 0);
}
END_TEST

START_TEST(test_rel_110_busy_workers_explain_a_wait_but_not_a_lost_function)
{
    MUST(li_function_add(jobs, "invoice", note_run, NULL, &rig.err));
    rig_close();
    open_jobs();
    MUST(li_function_add(jobs, "long", block, NULL, &rig.err));
    MUST(li_engine_start(jobs, 2, &rig.err));
    send_jobs("long", 3);
    WAIT_UNTIL(n_entered == 2);
    send_jobs("mail", 1);
    expect_health(NO_STEPS);
    send_jobs("invoice", 1);
    expect_alarm(NO_STEPS, "invoice", "no handler");
}
END_TEST

/* ---- handlers that outlast their timeouts */

/* The check fails from the first timeout on. It names the waiting jobs once they have waited long enough. */
static void expect_stall(const char *function, const char *cause)
{
    WAIT_UNTIL(li_engine_check_backends(jobs, &rig.err) == LI_E_IO);
    ck_assert_int_eq(first_alarm_within(50, NO_STEPS), 1);
    ck_assert_str_eq(rig.err.subject, function);
    check_contains(rig.err.text, "have not started");
    check_contains(rig.err.text, cause);
}

START_TEST(test_eight_stuck_handlers_hold_up_only_their_own_function)
{
    add_with_timeout("webhook", block, 100);
    MUST(li_engine_start(jobs, 1, &rig.err));
    send_jobs("webhook", 20);
    WAIT_UNTIL(n_timeout_lines == 8);
    send_jobs("mail", 1);
    WAIT_UNTIL(rig.n_runs == 1);
    expect_stall("webhook", "have timed out and still run");
    ck_assert_int_eq(n_entered, 8);
    is_released = 1;
    WAIT_UNTIL(n_entered >= 20);
    WAIT_UNTIL(li_engine_check_backends(jobs, &rig.err) == LI_OK);
}
END_TEST

START_TEST(test_rel_110_threads_that_have_run_out_fail_the_check)
{
    MUST(li_config_set(jobs, "limits.max_threads", 2, &rig.err));
    add_with_timeout("webhook", block, 100);
    MUST(li_engine_start(jobs, 1, &rig.err));
    send_jobs("webhook", 2);
    WAIT_UNTIL(n_timeout_lines == 2);
    MUST(li_function_pause(jobs, "webhook", LI_Z, &rig.err));
    send_jobs("mail", 1);
    expect_stall("mail", "limits.max_threads");
}
END_TEST

/* ---- the outbox */

static sqlite3 *application;

static void run_sql(const char *sql)
{
    ck_assert_msg(sqlite3_exec(application, sql, NULL, NULL, NULL) == SQLITE_OK, "%s", sqlite3_errmsg(application));
}

static const struct {
    const char *incident, *repair, *cause;
} outages[] = {
    { "BEGIN IMMEDIATE", "COMMIT", "locked" },
    { "ALTER TABLE lambdainvoke_outbox RENAME claim TO other", "ALTER TABLE lambdainvoke_outbox RENAME other TO claim",
      "cannot be read" },
    { "UPDATE lambdainvoke_outbox SET claim = 'other'", "UPDATE lambdainvoke_outbox SET claim = NULL",
      "another queue" },
};

START_TEST(test_rel_110_only_a_due_row_of_the_outbox_fails_the_check)
{
    ck_assert_int_eq(sqlite3_open(file_of(1, ""), &application), SQLITE_OK);
    run_sql("PRAGMA journal_mode = WAL");
    MUST(li_sqlite_outbox_attach(jobs, file_of(1, ""), LI_Z, &rig.err));
    run_sql(
        "INSERT INTO lambdainvoke_outbox (function, run_at, error) VALUES ('mail', 7e9, NULL), ('mail', NULL, 'bad')");
    run_sql(outages[_i].incident);
    expect_health(STEPS);
    run_sql(outages[_i].repair);
    run_sql("INSERT INTO lambdainvoke_outbox (function) VALUES ('mail')");
    run_sql(outages[_i].incident);
    expect_alarm(STEPS, "mail", outages[_i].cause);
    run_sql(outages[_i].repair);
    pass_time(2000);
    expect_health(STEPS);
    ck_assert_int_eq(rig.n_runs, 1);
    sqlite3_close(application);
}
END_TEST

START_TEST(test_rel_110_an_outbox_that_nobody_writes_needs_no_steps)
{
    ck_assert_int_eq(sqlite3_open(file_of(1, ""), &application), SQLITE_OK);
    run_sql("PRAGMA journal_mode = WAL");
    MUST(li_sqlite_outbox_attach(jobs, file_of(1, ""), LI_Z, &rig.err));
    expect_health(STEPS);
    expect_health(NO_STEPS);
    sqlite3_close(application);
}
END_TEST

/* ---- the metric, and the files */

START_TEST(test_a_metric_has_the_age_of_the_oldest_due_job)
{
    li_invoke_options later = LI_INVOKE_OPTIONS_INIT;
    li_metrics metrics = LI_METRICS_INIT;

    MUST(li_function_add(jobs, "invoice", note_run, NULL, &rig.err));
    later.delay_ms = HOUR_MS;
    MUST(li_invoke_event(jobs, "invoice", LI_Z, "{}", LI_Z, &later, NULL, &rig.err));
    send_jobs("mail", 1);
    MUST(li_metrics_get(jobs, "invoice", LI_Z, &metrics));
    ck_assert_uint_eq(metrics.oldest_due_age_ms, 0);
    rig.skipped_ms += 3 * HOUR_MS;
    MUST(li_metrics_get(jobs, "invoice", LI_Z, &metrics));
    check_about(metrics.oldest_due_age_ms, 2 * HOUR_MS);
    MUST(li_metrics_get(jobs, NULL, 0, &metrics));
    check_about(metrics.oldest_due_age_ms, 3 * HOUR_MS);
    run_what_is_due();
    MUST(li_metrics_get(jobs, NULL, 0, &metrics));
    ck_assert_uint_eq(metrics.oldest_due_age_ms, 0);
}
END_TEST

START_TEST(test_rel_25_a_deleted_or_replaced_file_fails_the_storage_check_and_its_jobs_still_run)
{
    const char *suffix = _i % 2 ? "-wal" : "";
    int is_replaced = _i >= 2;

    send_jobs("mail", 1);
    ck_assert_int_eq(chdir("/"), 0);
    MUST(li_engine_check(jobs, &rig.err));
    ck_assert_int_eq(unlink(file_of(0, suffix)), 0);
    if (is_replaced)
        fclose(fopen(file_of(0, suffix), "w"));
    ck_assert_int_eq(li_engine_check(jobs, &rig.err), LI_E_IO);
    ck_assert_int_eq(rig.err.detail, LI_DETAIL_SQLITE_DELETED);
    run_what_is_due();
    ck_assert_int_eq(rig.n_runs, 1);
}
END_TEST

START_TEST(test_rel_25_a_deleted_or_replaced_file_refuses_new_work)
{
    li_local_stream_options options = LI_LOCAL_STREAM_OPTIONS_INIT;
    const char *suffix = _i % 2 ? "-wal" : "";
    li_local_stream *stream;

    options.name = li_z("clicks");
    MUST(li_local_stream_new(jobs, &options, &stream, &rig.err));
    MUST(li_local_queue_add(jobs, "orders", NULL, 0, &rig.err));
    MUST(li_function_on_queue(jobs, "mail", "orders", NULL, &rig.err));
    MUST(li_message_send(jobs, "orders", "before", &rig.err));
    send_jobs("mail", 1);
    ck_assert_int_eq(unlink(file_of(0, suffix)), 0);
    if (_i >= 2)
        fclose(fopen(file_of(0, suffix), "w"));
    for (int i = 0; i < 2; i++) {
        ck_assert_int_eq(li_invoke_event(jobs, "mail", LI_Z, "{}", LI_Z, NULL, NULL, &rig.err), LI_E_IO);
        ck_assert_int_eq(rig.err.detail, LI_DETAIL_SQLITE_DELETED);
        ck_assert_ptr_nonnull(strstr(rig.err.text, "has been deleted or replaced"));
    }
    ck_assert_int_eq(li_message_send(jobs, "orders", "after", &rig.err), LI_E_IO);
    ck_assert_int_eq(li_local_stream_put(stream, "key", LI_Z, "1", LI_Z, NULL), LI_E_IO);
    ck_assert_int_eq(li_function_pause(jobs, "mail", LI_Z, &rig.err), LI_E_IO);
    await_runs(2);
    pass_time(DAY_MS);
    await_runs(2);
}
END_TEST

START_TEST(test_rel_65_a_shutdown_runs_the_due_jobs_of_a_deleted_file_and_counts_the_others)
{
    li_invoke_options later = LI_INVOKE_OPTIONS_INIT;
    uint64_t n_left;

    later.delay_ms = HOUR_MS;
    MUST(li_invoke_event(jobs, "mail", LI_Z, "{}", LI_Z, &later, NULL, &rig.err));
    send_jobs("mail", 2);
    ck_assert_int_eq(unlink(file_of(0, "")), 0);
    MUST(li_engine_shutdown(jobs, 60000, &n_left, &rig.err));
    ck_assert_int_eq(rig.n_runs, 2);
    ck_assert_uint_eq(n_left, 1);
}
END_TEST

Suite *suite_sqlite_stalls(void);
Suite *suite_sqlite_stalls(void)
{
    Suite *suite = suite_create("sqlite_stalls");
    TCase *c = tcase_create("stalls");

    tcase_set_timeout(c, 90);
    tcase_add_checked_fixture(c, set_up, tear_down);
    tcase_add_test(c, test_rel_110_a_lost_function_fails_the_check_until_it_is_registered);
    tcase_add_test(c, test_rel_110_the_steps_log_a_stall_without_a_check);
    tcase_add_test(c, test_rel_110_a_drain_fails_the_check_until_the_stop);
    tcase_add_test(c, test_rel_110_only_an_engine_that_has_run_must_keep_running);
    tcase_add_loop_test(c, test_rel_110_a_hung_job_that_holds_a_limit_fails_the_check_after_its_timeout, 0, 2);
    tcase_add_test(c, test_the_limits_of_a_job_queue_reserve_nothing);
    tcase_add_test(c, test_rel_110_a_wait_for_slots_that_nobody_holds_fails_the_check);
    tcase_add_loop_test(c, test_rel_110_jobs_need_a_caller_unless_one_is_busy, 0, 2);
    tcase_add_loop_test(c, test_rel_110_a_pause_a_limit_or_a_delay_explains_a_wait, 0, 4);
    tcase_add_test(c, test_rel_110_busy_workers_explain_a_wait_but_not_a_lost_function);
    tcase_add_test(c, test_eight_stuck_handlers_hold_up_only_their_own_function);
    tcase_add_test(c, test_rel_110_threads_that_have_run_out_fail_the_check);
    tcase_add_loop_test(c, test_rel_110_only_a_due_row_of_the_outbox_fails_the_check, 0, 3);
    tcase_add_test(c, test_rel_110_an_outbox_that_nobody_writes_needs_no_steps);
    tcase_add_test(c, test_rel_110_the_jobs_of_another_function_do_not_hide_a_missing_caller);
    tcase_add_test(c, test_rel_110_workers_that_are_blocked_outside_a_handler_explain_no_wait);
    tcase_add_test(c, test_a_metric_has_the_age_of_the_oldest_due_job);
    tcase_add_loop_test(c, test_rel_25_a_deleted_or_replaced_file_fails_the_storage_check_and_its_jobs_still_run, 0, 4);
    tcase_add_loop_test(c, test_rel_25_a_deleted_or_replaced_file_refuses_new_work, 0, 4);
    tcase_add_test(c, test_rel_65_a_shutdown_runs_the_due_jobs_of_a_deleted_file_and_counts_the_others);
    suite_add_tcase(suite, c);
    return suite;
}
