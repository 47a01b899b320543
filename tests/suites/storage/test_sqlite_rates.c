/* test_sqlite_rates.c - a job's rate limit is a stored setting, and its starts outlast a restart and a kill. */
#include "support/wiring_rig.h"

#include "support/place.h"

static void open_sqlite(li_engine_options *options)
{
    MUST(open_file(0, &options->queue, &options->store, &rig.err));
}

static void set_up(void)
{
    set_up_place();
    here.sync = LI_SYNC_NONE; /* a kill loses no written data */
    wiring_set_up(open_sqlite);
    restart();
}

static void tear_down(void)
{
    rig_tear_down();
    tear_down_place();
}

static void allow_per_hour(int64_t n)
{
    MUST(li_jobs_set_rate_limit(APP, "job", n, HOUR_MS, &rig.err));
}

static void send_jobs(int n)
{
    for (int i = 0; i < n; i++)
        MUST(li_invoke_event(APP, "job", LI_Z, "{}", LI_Z, NULL, NULL, &rig.err));
}

START_TEST(test_a_rate_holds_across_restarts)
{
    for (int start = 0; start < 3; start++) {
        restart();
        allow_per_hour(10);
        send_jobs(4);
        await_runs(start < 2 ? 4 * (start + 1) : 10);
        pass_time(10 * MINUTE_MS);
    }
    pass_time(29 * MINUTE_MS);
    await_runs(10);
    pass_time(2 * MINUTE_MS);
    await_runs(12);
}
END_TEST

/* A write for each start would be too slow for such a limit. */
START_TEST(test_a_clean_end_takes_back_the_starts_that_were_stored_ahead)
{
    allow_per_hour(640);
    send_jobs(1);
    await_runs(1);
    restart();
    allow_per_hour(640);
    send_jobs(700);
    watched.n_writes = 0;
    await_runs(640);
    ck_assert_int_lt(watched.n_writes, 200);
}
END_TEST

static void run_seven_of_ten(void)
{
    open_app();
    allow_per_hour(10);
    send_jobs(7);
    await_runs(7);
}

START_TEST(test_a_kill_forgets_no_start)
{
    rig_close();
    in_killed_process(run_seven_of_ten);
    open_app();
    allow_per_hour(10);
    send_jobs(20);
    await_runs(3);
    pass_time(HOUR_MS + MINUTE_MS);
    await_runs(13);
}
END_TEST

START_TEST(test_no_job_starts_until_its_start_is_stored)
{
    allow_per_hour(10);
    run_what_is_due();
    send_jobs(1);
    watched.fail_at = watched.n_writes + 1;
    await_runs(0);
    pass_time(MINUTE_MS);
    await_runs(1);
}
END_TEST

START_TEST(test_a_rate_ends_with_its_line)
{
    allow_per_hour(1);
    send_jobs(3);
    await_runs(1);
    restart();
    await_runs(3);
    check_contains(watched.log, "job: removed the setting rate");
}
END_TEST

START_TEST(test_an_unchanged_line_writes_nothing)
{
    for (int start = 0; start < 2; start++) {
        restart();
        allow_per_hour(5);
        run_what_is_due();
    }
    ck_assert_int_eq(watched.n_writes, 0);
}
END_TEST

START_TEST(test_a_rate_that_is_set_at_run_time_stays_until_it_is_removed)
{
    run_what_is_due();
    allow_per_hour(2);
    restart();
    send_jobs(5);
    await_runs(2);
    allow_per_hour(LI_UNLIMITED);
    await_runs(5);
    restart();
    send_jobs(5);
    await_runs(10);
}
END_TEST

START_TEST(test_a_removed_function_leaves_no_rate)
{
    run_what_is_due();
    allow_per_hour(1);
    send_jobs(1);
    await_runs(1);
    MUST(li_function_remove(APP, "job", LI_Z, &rig.err));
    add_brief_function(APP, "job");
    send_jobs(2);
    await_runs(3);
    restart();
    send_jobs(2);
    await_runs(5);
}
END_TEST

/* ---- tenants */

static void send_for_tenant(const char *name, int n)
{
    for (int i = 0; i < n; i++)
        MUST(li_invoke_event(APP, name, LI_Z, "{}", LI_Z, NULL, NULL, &rig.err));
}

static const char *const tenant_names[] = { "job@*", "job@a b" };

START_TEST(test_a_tenants_rate_and_limit_end_with_their_lines)
{
    MUST(li_jobs_set_rate_limit(APP, tenant_names[_i], 1, HOUR_MS, &rig.err));
    MUST(li_function_set_option(APP, "job@off", LI_OPTION_CONCURRENCY, 0, NULL, &rig.err));
    send_for_tenant("job@a b", 3);
    send_for_tenant("job@off", 1);
    await_runs(1);
    restart();
    await_runs(4);
    check_contains(watched.log, "job: removed the setting rate of @");
    check_contains(watched.log, "job: removed the setting concurrency of @off");
}
END_TEST

START_TEST(test_a_tenants_rate_that_is_set_at_run_time_stays_until_its_function_is_removed)
{
    run_what_is_due();
    MUST(li_jobs_set_rate_limit(APP, tenant_names[_i], 2, HOUR_MS, &rig.err));
    restart();
    send_for_tenant("job@a b", 5);
    await_runs(2);
    MUST(li_function_remove(APP, "job", LI_Z, &rig.err));
    restart();
    pass_time(MINUTE_MS);
    await_runs(5);
}
END_TEST

static void run_seven_of_a_tenants_ten(void)
{
    open_app();
    MUST(li_jobs_set_rate_limit(APP, "job@*", 10, HOUR_MS, &rig.err));
    send_for_tenant("job@a", 7);
    await_runs(7);
}

START_TEST(test_a_kill_forgets_no_start_of_a_tenant)
{
    rig_close();
    in_killed_process(run_seven_of_a_tenants_ten);
    open_app();
    MUST(li_jobs_set_rate_limit(APP, "job@*", 10, HOUR_MS, &rig.err));
    send_for_tenant("job@a", 10);
    await_runs(3);
    pass_time(HOUR_MS + MINUTE_MS);
    await_runs(10);
}
END_TEST

Suite *suite_sqlite_rates(void)
{
    Suite *suite = suite_create("sqlite_rates");
    TCase *tcase = tcase_create("rates");

    tcase_add_checked_fixture(tcase, set_up, tear_down);
    tcase_set_timeout(tcase, 60);
    tcase_add_test(tcase, test_a_rate_holds_across_restarts);
    tcase_add_test(tcase, test_a_clean_end_takes_back_the_starts_that_were_stored_ahead);
    tcase_add_test(tcase, test_a_kill_forgets_no_start);
    tcase_add_test(tcase, test_no_job_starts_until_its_start_is_stored);
    tcase_add_test(tcase, test_a_rate_ends_with_its_line);
    tcase_add_test(tcase, test_an_unchanged_line_writes_nothing);
    tcase_add_test(tcase, test_a_rate_that_is_set_at_run_time_stays_until_it_is_removed);
    tcase_add_test(tcase, test_a_removed_function_leaves_no_rate);
    tcase_add_loop_test(tcase, test_a_tenants_rate_and_limit_end_with_their_lines, 0, 2);
    tcase_add_loop_test(tcase, test_a_tenants_rate_that_is_set_at_run_time_stays_until_its_function_is_removed, 0, 2);
    tcase_add_test(tcase, test_a_kill_forgets_no_start_of_a_tenant);
    suite_add_tcase(suite, tcase);
    return suite;
}
