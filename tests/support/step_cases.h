/* step_cases.h - what events do when the wall clock steps. The suites of memory, SQLite and PostgreSQL run these cases. */
#ifndef TESTS_SUPPORT_STEP_CASES_H
#define TESTS_SUPPORT_STEP_CASES_H

#include "support/stepped_clock.h"

static li_id send_later(int64_t date_ms, int64_t delay_ms)
{
    li_invoke_options options = LI_INVOKE_OPTIONS_INIT;
    li_id id;

    options.not_before_ms = (uint64_t)date_ms;
    options.delay_ms = (uint64_t)delay_ms;
    ck_assert_msg(li_invoke_event(rig.w.engine, "job", LI_Z, "{}", LI_Z, &options, &id, &rig.err) == LI_OK, "%s",
                  rig.err.text);
    return id;
}

static uint64_t due_of(li_id id)
{
    li_event_info info = LI_EVENT_INFO_INIT;

    ck_assert_msg(li_event_get(rig.w.engine, &id, &info, &rig.err) == LI_OK, "%s", rig.err.text);
    return info.due_ms;
}

START_TEST(test_rel_55_dates_follow_the_correction_of_a_boot_in_1970_and_delays_do_not)
{
    li_id dated, delayed;

    set_date(BOOT_MS);
    rig_open();
    send_later(0, 0);
    dated = send_later(TODAY_MS + DAY_MS, 0);
    delayed = send_later(0, 2 * DAY_MS);
    set_date(TODAY_MS);
    send_later(TODAY_MS + 50, 0);
    await_runs(2);
    check_about(li_engine_now_ms(rig.w.engine), TODAY_MS);
    check_about(rig.start_ms, TODAY_MS);
    check_about(due_of(dated), TODAY_MS + DAY_MS);
    check_about(due_of(delayed), TODAY_MS + 2 * DAY_MS);
}
END_TEST

START_TEST(test_a_step_past_its_date_runs_an_event_and_does_not_expire_it)
{
    rig_open();
    send_later(TODAY_MS + HOUR_MS, 0);
    send_later(0, HOUR_MS);
    run_what_is_due();
    step_clock(30 * DAY_MS);
    await_runs(1);
}
END_TEST

START_TEST(test_a_step_back_puts_off_a_date_and_not_a_delay)
{
    li_id dated, delayed;

    rig_open();
    dated = send_later(TODAY_MS + HOUR_MS, 0);
    delayed = send_later(0, HOUR_MS);
    step_clock(-DAY_MS);
    run_what_is_due();
    check_about(due_of(dated), TODAY_MS + HOUR_MS);
    check_about(due_of(delayed), TODAY_MS - DAY_MS + HOUR_MS);
}
END_TEST

START_TEST(test_a_step_past_a_date_and_back_leaves_a_paused_event_waiting)
{
    li_id dated;

    rig_open();
    ck_assert_int_eq(li_function_pause(rig.w.engine, "job", LI_Z, NULL), LI_OK);
    dated = send_later(TODAY_MS + HOUR_MS, 0);
    step_clock(DAY_MS);
    run_what_is_due();
    step_clock(-DAY_MS);
    run_what_is_due();
    check_about(due_of(dated), TODAY_MS + HOUR_MS);
}
END_TEST

START_TEST(test_a_step_does_not_shorten_the_backoff_of_an_event_with_a_date)
{
    li_invoke_options options = LI_INVOKE_OPTIONS_INIT;
    li_id id;

    rig_open();
    rig.w.script.fail_times = -1;
    options.not_before_ms = li_engine_now_ms(rig.w.engine) + 50;
    ck_assert_int_eq(li_invoke_event(rig.w.engine, "scripted", LI_Z, "{}", LI_Z, &options, &id, NULL), LI_OK);
    while (rig.w.script.runs == 0)
        run_what_is_due();
    step_clock(DAY_MS);
    run_what_is_due();
    ck_assert_int_eq(rig.w.script.runs, 1);
    check_about(due_of(id), TODAY_MS + DAY_MS);
}
END_TEST

static void add_step_cases(TCase *tcase)
{
    tcase_add_test(tcase, test_rel_55_dates_follow_the_correction_of_a_boot_in_1970_and_delays_do_not);
    tcase_add_test(tcase, test_a_step_past_its_date_runs_an_event_and_does_not_expire_it);
    tcase_add_test(tcase, test_a_step_back_puts_off_a_date_and_not_a_delay);
    tcase_add_test(tcase, test_a_step_past_a_date_and_back_leaves_a_paused_event_waiting);
    tcase_add_test(tcase, test_a_step_does_not_shorten_the_backoff_of_an_event_with_a_date);
}

#endif
