/* test_sqlite_steps.c - steps of the wall clock, and missed schedules, with the queue and the store in an SQLite file. */
#include "support/step_restart_cases.h"

#include "support/missed_cases.h"
#include "support/place.h"

static int file_number;

static void open_sqlite(li_engine_options *options)
{
    ck_assert_msg(open_file(file_number, &options->queue, &options->store, &rig.err) == LI_OK, "%s", rig.err.text);
}

static void set_up(void)
{
    file_number = 0;
    set_up_place();
    rig_set_up(open_sqlite);
}

static void tear_down(void)
{
    rig_tear_down();
    tear_down_place();
}

START_TEST(test_the_time_between_two_runs_counts_after_a_step)
{
    li_id delayed;

    set_date(BOOT_MS);
    rig_open();
    delayed = send_later(0, DAY_MS);
    set_date(TODAY_MS);
    rig_close();
    set_date(TODAY_MS + 20 * HOUR_MS);
    rig_open();
    check_about(due_of(delayed), TODAY_MS + DAY_MS);
}
END_TEST

START_TEST(test_a_delay_ends_on_a_device_that_never_knows_the_date_and_is_switched_off)
{
    int hour;

    set_date(BOOT_MS);
    rig_open();
    send_later(0, 3 * HOUR_MS + 30 * MINUTE_MS);
    rig_close();
    set_date(BOOT_MS);
    rig_open();
    pass_time(HOUR_MS);
    rig_close();
    set_date(BOOT_MS);
    rig_open();
    for (hour = 0; hour < 2; hour++)
        pass_time(HOUR_MS);
    freeze(0, 1);
    rig_close();
    file_number = 1;
    set_date(BOOT_MS);
    rig_open();
    await_runs(0);
    pass_time(31 * MINUTE_MS);
    await_runs(1);
}
END_TEST

static li_status take_accepted(void *accepted_ms, const char *text, size_t text_len)
{
    char line[600];
    const char *at;

    snprintf(line, sizeof line, "%.*s", (int)text_len, text);
    at = strstr(line, "\"acceptedMs\":");
    if (at)
        *(long long *)accepted_ms = strtoll(strchr(at, ':') + 1, NULL, 10);
    return LI_OK;
}

START_TEST(test_an_export_has_the_corrected_dates)
{
    long long accepted_ms = 0;

    set_date(BOOT_MS);
    rig_open();
    send_later(0, DAY_MS);
    set_date(TODAY_MS);
    rig_close();
    ck_assert_int_eq(li_sqlite_export(file_of(0, ""), LI_Z, NULL, take_accepted, &accepted_ms, NULL), LI_OK);
    check_about(accepted_ms, TODAY_MS);
}
END_TEST

START_TEST(test_a_message_stays_hidden_over_a_restart_after_a_step)
{
    li_local_message m = { .size = sizeof m };
    li_local_queue *queue;

    rig_open();
    step_clock(_i == 0 ? DAY_MS : -DAY_MS);
    queue = add_queue(rig.w.engine, "q");
    ck_assert_int_eq(li_local_queue_send(queue, "a", 1, NULL, 0, NULL), LI_OK);
    ck_assert_uint_eq(li_local_queue_receive(queue, HOUR_MS, 1, &m), 1);
    rig_close();
    rig_open();
    ck_assert_int_eq(li_local_queue_find(rig.w.engine, "q", LI_Z, &queue), LI_OK);
    ck_assert_uint_eq(li_local_queue_receive(queue, HOUR_MS, 1, &m), 0);
    pass_time(HOUR_MS + MINUTE_MS);
    ck_assert_uint_eq(li_local_queue_receive(queue, HOUR_MS, 1, &m), 1);
}
END_TEST

START_TEST(test_a_schedule_runs_without_room_for_idempotency_keys)
{
    rig_open();
    ck_assert_int_eq(li_config_set(rig.w.engine, "limits.idempotency_keys", 0, NULL), LI_OK);
    put_schedule(HOURLY_ONE);
    pass_time(HOUR_MS);
    await_runs(1);
}
END_TEST

START_TEST(test_a_rate_goes_on_after_a_step_back_while_its_keys_are_remembered)
{
    rig_open();
    ck_assert_int_eq(li_config_set(rig.w.engine, "async.idempotency_ms", DAY_MS, NULL), LI_OK);
    put_schedule(HOURLY_ONE);
    pass_time(HOUR_MS);
    await_runs(1);
    step_clock(-30 * MINUTE_MS);
    run_what_is_due();
    pass_time(40 * MINUTE_MS);
    ck_assert_int_eq(rig.n_runs, 2);
}
END_TEST

static void send_half_a_minute_after_the_start(void)
{
    rig_open();
    pass_time(30000);
    send_later(0, 0);
}

START_TEST(test_a_due_event_is_still_due_after_a_boot_in_1970)
{
    if (_i == 0) {
        in_killed_process(send_half_a_minute_after_the_start);
    } else {
        rig_open();
        send_later(0, 30000);
        rig.skipped_ms += 31000;
        rig_close();
    }
    set_date(BOOT_MS);
    rig_open();
    run_what_is_due();
    ck_assert_int_eq(rig.n_runs, 1);
}
END_TEST

Suite *suite_sqlite_steps(void)
{
    Suite *suite = suite_create("sqlite_steps");
    TCase *tcase = tcase_create("one file");

    tcase_add_checked_fixture(tcase, set_up, tear_down);
    tcase_set_timeout(tcase, 60);
    add_step_cases(tcase);
    add_step_restart_cases(tcase);
    tcase_add_loop_test(tcase, test_a_due_event_is_still_due_after_a_boot_in_1970, 0, 2);
    add_missed_cases(tcase);
    tcase_add_test(tcase, test_the_time_between_two_runs_counts_after_a_step);
    tcase_add_test(tcase, test_a_delay_ends_on_a_device_that_never_knows_the_date_and_is_switched_off);
    tcase_add_test(tcase, test_an_export_has_the_corrected_dates);
    tcase_add_loop_test(tcase, test_a_message_stays_hidden_over_a_restart_after_a_step, 0, 2);
    tcase_add_test(tcase, test_a_schedule_runs_without_room_for_idempotency_keys);
    tcase_add_test(tcase, test_a_rate_goes_on_after_a_step_back_while_its_keys_are_remembered);
    suite_add_tcase(suite, tcase);
    return suite;
}
