/* step_restart_cases.h - what stored events do when the wall clock steps and the process restarts. */
#ifndef TESTS_SUPPORT_STEP_RESTART_CASES_H
#define TESTS_SUPPORT_STEP_RESTART_CASES_H

#include "support/step_cases.h"

static void only_send_around_a_correction(void)
{
    set_date(TODAY_MS - 400 * DAY_MS); /* such as the date of the firmware */
    rig_open();
    send_later(0, 0);
    set_date(TODAY_MS);
    send_later(0, 0);
}

static void idle_through_a_correction(void)
{
    set_date(TODAY_MS - 400 * DAY_MS);
    rig_open();
    ck_assert_int_eq(li_function_pause(rig.w.engine, "job", LI_Z, NULL), LI_OK);
    send_later(0, 0);
    send_later(0, 0);
    set_date(TODAY_MS);
    run_what_is_due();
}

static void die_before_the_correction(void)
{
    set_date(BOOT_MS);
    rig_open();
    send_later(0, 0);
    send_later(0, 0);
}

static void (*const killed_lives[])(void) = { only_send_around_a_correction, idle_through_a_correction,
                                              die_before_the_correction };

START_TEST(test_no_event_expires_after_a_correction_and_a_kill)
{
    in_killed_process(killed_lives[_i]);
    rig_open();
    ck_assert_int_eq(li_function_resume(rig.w.engine, "job", LI_Z, NULL), LI_OK);
    await_runs(2);
}
END_TEST

START_TEST(test_events_from_the_right_date_survive_a_boot_in_1970)
{
    li_id dated, delayed;

    rig_open();
    dated = send_later(TODAY_MS + DAY_MS, 0);
    delayed = send_later(0, 2 * DAY_MS);
    send_later(0, 0);
    rig_close();
    set_date(BOOT_MS);
    rig_open();
    await_runs(1);
    set_date(TODAY_MS);
    run_what_is_due();
    rig_close();
    rig_open();
    check_about(due_of(dated), TODAY_MS + DAY_MS);
    check_about(due_of(delayed), TODAY_MS + 2 * DAY_MS);
    step_clock(DAY_MS);
    await_runs(2);
}
END_TEST

static void add_step_restart_cases(TCase *tcase)
{
    tcase_add_loop_test(tcase, test_no_event_expires_after_a_correction_and_a_kill, 0, 3);
    tcase_add_test(tcase, test_events_from_the_right_date_survive_a_boot_in_1970);
}

#endif
