/* missed_cases.h - schedules that fall due while no process runs. The suites of SQLite and PostgreSQL run these cases. */
#ifndef TESTS_SUPPORT_MISSED_CASES_H
#define TESTS_SUPPORT_MISSED_CASES_H

#include "support/stepped_clock.h"

#define HOURLY "{\"expression\":\"rate(1 hour)\""
#define HOURLY_ONE HOURLY ",\"missed\":\"one\"}"

static li_slice schedule_key; /* the unique key that put_schedule gives */

static void put_schedule(const char *options)
{
    li_trigger_spec spec = LI_TRIGGER_SPEC_INIT;

    spec.kind = li_z("schedule");
    spec.id = spec.function = li_z("job");
    spec.options = li_z(options);
    spec.unique_key = schedule_key;
    ck_assert_msg(li_trigger_put(rig.w.engine, &spec, NULL, &rig.err) == LI_OK, "%s", rig.err.text);
}

/* Like an application, it puts the trigger at each start. */
static void restart_at(int64_t after_ms, const char *options)
{
    rig_close();
    set_date(TODAY_MS + after_ms);
    rig_open();
    put_schedule(options);
}

START_TEST(test_the_missed_runs_of_a_restart_are_replaced_by_one)
{
    rig_open();
    put_schedule(HOURLY_ONE);
    restart_at(5 * HOUR_MS + 20 * MINUTE_MS, HOURLY_ONE);
    await_runs(1);
    check_contains(rig.event, "2027-01-01T01:00:");
    restart_at(5 * HOUR_MS + 40 * MINUTE_MS, HOURLY_ONE);
    await_runs(1);
    restart_at(6 * HOUR_MS + 20 * MINUTE_MS, HOURLY_ONE); /* the phase has survived */
    await_runs(2);
    check_contains(rig.event, "2027-01-01T06:00:");
}
END_TEST

START_TEST(test_a_restart_skips_only_the_runs_that_are_over_a_minute_late)
{
    static const char hourly[] = "{\"expression\":\"cron(0 * * * ? *)\",\"missed\":\"none\"}";

    set_date(TODAY_MS + MINUTE_MS);
    rig_open();
    put_schedule(hourly);
    restart_at(3 * HOUR_MS + 2 * MINUTE_MS, hourly);
    await_runs(0);
    restart_at(7 * HOUR_MS + 1000, hourly);
    await_runs(1);
    check_contains(rig.event, "2027-01-01T07:00:00");
    restart_at(7 * HOUR_MS + 2000, hourly);
    await_runs(1);
}
END_TEST

START_TEST(test_the_setting_missed_once_is_the_default_of_the_option)
{
    const char *options = _i == 1 ? HOURLY ",\"missed\":\"none\"}" : HOURLY "}";

    rig_open();
    put_schedule(options);
    restart_at(2 * HOUR_MS + 20 * MINUTE_MS, options);
    if (_i == 2)
        ck_assert_int_eq(li_config_set(rig.w.engine, "schedule.missed_once", 0, NULL), LI_OK);
    await_runs(_i == 0 ? 1 : 0);
}
END_TEST

#define PASSED "{\"expression\":\"at(2026-12-24T18:00:00)\""

/* In the second case, the first process ends before it runs anything. */
START_TEST(test_a_single_time_that_has_passed_runs_once)
{
    rig_open();
    put_schedule(PASSED "}");
    if (_i == 0)
        await_runs(1);
    for (int hours = 1; hours <= 2; hours++) {
        restart_at(hours * HOUR_MS, PASSED "}");
        await_runs(1);
    }
    check_contains(rig.event, "2026-12-24T18:00:00");
}
END_TEST

START_TEST(test_a_single_time_that_has_passed_can_be_skipped)
{
    rig_open();
    put_schedule(PASSED ",\"missed\":\"none\"}");
    await_runs(0);
}
END_TEST

/* On 2027-03-28 at 01:00 UTC, Berlin's clocks go from 02:00 to 03:00. */
START_TEST(test_the_times_that_summer_time_leaves_out_run_once)
{
    static const char *const options[] = {
        "{\"expression\":\"cron(15,45 2 28 3 ? *)\",\"timezone\":\"Europe/Berlin\"}",
        "{\"expression\":\"at(2027-03-28T02:30:00)\",\"timezone\":\"Europe/Berlin\"}",
    };
    const int64_t change_ms = 86 * DAY_MS + HOUR_MS;

    rig_open();
    put_schedule(options[_i]);
    restart_at(change_ms - MINUTE_MS, options[_i]);
    await_runs(0);
    restart_at(change_ms + 1000, options[_i]);
    await_runs(1);
    check_contains(rig.event, "2027-03-28T01:00:00");
    restart_at(change_ms + DAY_MS, options[_i]);
    await_runs(1);
}
END_TEST

START_TEST(test_a_missed_run_survives_a_change_of_the_input)
{
    rig_open();
    put_schedule(HOURLY_ONE);
    restart_at(2 * HOUR_MS + 20 * MINUTE_MS, HOURLY ",\"missed\":\"one\",\"input\":{\"new\":1}}");
    await_runs(1);
    check_contains(rig.event, "new");
}
END_TEST

START_TEST(test_runs_of_a_disabled_schedule_are_not_missed)
{
    rig_open();
    put_schedule(HOURLY_ONE);
    ck_assert_int_eq(li_trigger_set_enabled(rig.w.engine, "job", LI_Z, 0, NULL), LI_OK);
    step_clock(3 * HOUR_MS + 20 * MINUTE_MS);
    ck_assert_int_eq(li_trigger_set_enabled(rig.w.engine, "job", LI_Z, 1, NULL), LI_OK);
    restart_at(3 * HOUR_MS + 40 * MINUTE_MS, HOURLY_ONE);
    await_runs(0);
}
END_TEST

static void fire_while_paused(void)
{
    rig_open();
    ck_assert_int_eq(li_function_pause(rig.w.engine, "job", LI_Z, NULL), LI_OK);
    put_schedule(HOURLY_ONE);
    step_clock(HOUR_MS + 20 * MINUTE_MS);
    run_what_is_due();
}

START_TEST(test_a_run_is_not_repeated_after_a_kill)
{
    in_killed_process(fire_while_paused);
    set_date(TODAY_MS + HOUR_MS + 40 * MINUTE_MS);
    rig_open();
    ck_assert_int_eq(li_function_resume(rig.w.engine, "job", LI_Z, NULL), LI_OK);
    await_runs(1);
}
END_TEST

START_TEST(test_a_schedule_waits_for_the_correction_of_a_boot_in_1970)
{
    rig_open();
    put_schedule(HOURLY_ONE);
    restart_at(BOOT_MS - TODAY_MS, HOURLY_ONE);
    await_runs(0);
    set_date(TODAY_MS + 20 * MINUTE_MS);
    await_runs(0);
    step_clock(HOUR_MS);
    await_runs(1);
}
END_TEST

/* Lets the schedule of the paused function come due twice, with a restart before each time. */
static void queue_two_runs(int64_t first_hour)
{
    ck_assert_int_eq(li_function_pause(rig.w.engine, "job", LI_Z, NULL), LI_OK);
    for (int64_t hour = first_hour; hour < first_hour + 2; hour++) {
        rig_close();
        set_date(TODAY_MS + hour * HOUR_MS + 20 * MINUTE_MS);
        rig_open();
        run_what_is_due();
    }
    ck_assert_int_eq(li_function_resume(rig.w.engine, "job", LI_Z, NULL), LI_OK);
}

START_TEST(test_a_stored_unique_key_skips_runs_until_a_put_removes_it)
{
    li_trigger_spec update = LI_TRIGGER_SPEC_INIT;

    rig_open();
    put_schedule(HOURLY_ONE);
    schedule_key = (li_slice){ "\xff\0\"", 3 };
    put_schedule(HOURLY_ONE);
    update.id = li_z("job");
    update.options = li_z(HOURLY_ONE " ");
    ck_assert_int_eq(li_trigger_update(rig.w.engine, &update, NULL), LI_OK);
    queue_two_runs(1);
    await_runs(1);
    check_contains(rig.event, "2027-01-01T01:00:");
    restart_at(2 * HOUR_MS + 40 * MINUTE_MS, HOURLY_ONE); /* the skipped run was not missed */
    await_runs(1);
    restart_at(3 * HOUR_MS + 20 * MINUTE_MS, HOURLY_ONE);
    await_runs(2);
    schedule_key = (li_slice){ NULL, 0 };
    put_schedule(HOURLY_ONE);
    queue_two_runs(4);
    await_runs(4);
}
END_TEST

/* This is the state after a kill between the end of a quick job and the write of the schedule's last run. */
START_TEST(test_a_run_with_a_unique_key_is_not_repeated_after_its_job_has_ended)
{
    const li_store_change last_run = { .table = { "last-run", 8 }, .key = { "job", 3 }, .is_removal = 1 };

    schedule_key = li_z("k");
    rig_open();
    put_schedule(HOURLY_ONE);
    restart_at(HOUR_MS + 20 * MINUTE_MS, HOURLY_ONE);
    await_runs(1);
    ck_assert_int_eq(li_settings_write(rig.w.engine, &last_run, 1, NULL), LI_OK);
    rig_close();
    rig_open();
    await_runs(1);
}
END_TEST

static void add_missed_cases(TCase *tcase)
{
    tcase_add_test(tcase, test_a_stored_unique_key_skips_runs_until_a_put_removes_it);
    tcase_add_test(tcase, test_a_run_with_a_unique_key_is_not_repeated_after_its_job_has_ended);
    tcase_add_test(tcase, test_the_missed_runs_of_a_restart_are_replaced_by_one);
    tcase_add_test(tcase, test_a_restart_skips_only_the_runs_that_are_over_a_minute_late);
    tcase_add_loop_test(tcase, test_the_setting_missed_once_is_the_default_of_the_option, 0, 3);
    tcase_add_loop_test(tcase, test_a_single_time_that_has_passed_runs_once, 0, 2);
    tcase_add_test(tcase, test_a_single_time_that_has_passed_can_be_skipped);
    tcase_add_loop_test(tcase, test_the_times_that_summer_time_leaves_out_run_once, 0, 2);
    tcase_add_test(tcase, test_a_missed_run_survives_a_change_of_the_input);
    tcase_add_test(tcase, test_runs_of_a_disabled_schedule_are_not_missed);
    tcase_add_test(tcase, test_a_run_is_not_repeated_after_a_kill);
    tcase_add_test(tcase, test_a_schedule_waits_for_the_correction_of_a_boot_in_1970);
}

#endif
