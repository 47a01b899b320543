/* job_cases.h - what a job queue must do with each of the three queues, also across a restart. */
#ifndef TESTS_SUPPORT_JOB_CASES_H
#define TESTS_SUPPORT_JOB_CASES_H

#include "support/jobs.h"

START_TEST(test_the_backoff_doubles_up_to_its_cap_for_days_and_survives_a_restart)
{
    static const uint64_t starts_h[] = { 0, 1, 3, 7, 15, 27, 39, 51, 63, 75 };
    li_event_config config = LI_EVENT_CONFIG_INIT;
    li_id id;

    config.max_retries = 9;
    config.max_age_s = 7 * DAY_S;
    config.backoff_ms = HOUR_S * 1000;
    config.backoff_max_ms = 12 * HOUR_S * 1000;
    put_config("scripted", &config);
    w.script.fail_times = -1;
    id = submit("scripted", "{}", NULL);
    advance_s(&w, 2 * HOUR_S);
    restart();
    advance_s(&w, 7 * DAY_S);
    ck_assert_int_eq(w.script.runs, 10);
    for (int i = 0; i < 10; i++)
        ck_assert_uint_eq(w.script.starts_ms[i], starts_h[i] * HOUR_S * 1000);
    ck_assert_int_eq(outcome_of(id).condition, LI_CONDITION_RETRIES_EXHAUSTED);
}
END_TEST

START_TEST(test_more_failures_are_counted_than_fit_into_a_byte)
{
    li_event_config config = LI_EVENT_CONFIG_INIT;
    li_event_info info = LI_EVENT_INFO_INIT;
    li_id id;

    config.max_retries = 299;
    config.backoff_ms = config.backoff_max_ms = 1000;
    put_config("scripted", &config);
    w.script.fail_times = -1;
    id = submit("scripted", "{}", NULL);
    advance_s(&w, 269);
    restart();
    ck_assert_int_eq(li_event_get(w.engine, &id, &info, &err), LI_OK);
    ck_assert_uint_eq(info.function_failures, 270);
    ck_assert_uint_eq(info.starts, 270);
    ck_assert_uint_eq(info.system_failures, 0);
    advance_s(&w, HOUR_S);
    ck_assert_int_eq(w.script.runs, 300);
    ck_assert_uint_eq(w.script.attempts[255], 256);
    ck_assert_uint_eq(outcome_of(id).starts, 300);
}
END_TEST

START_TEST(test_an_event_runs_years_later_and_its_age_counts_from_then)
{
    li_invoke_options later = LI_INVOKE_OPTIONS_INIT;
    li_invoke_options dated = LI_INVOKE_OPTIONS_INIT;
    const uint64_t year_ms = 365 * DAY_S * 1000;
    li_id id;

    later.delay_ms = 3 * year_ms;
    dated.not_before_ms = w.script.base_ms + 5 * year_ms;
    w.script.fail_times = 2;
    id = submit("scripted", "{}", &later);
    submit("scripted", "{}", &dated);
    advance_s(&w, 365 * DAY_S);
    restart();
    advance_s(&w, 2 * 365 * DAY_S + 1);
    restart();
    advance_s(&w, 3 * 365 * DAY_S);
    ck_assert_int_eq(w.script.runs, 4);
    ck_assert_uint_eq(w.script.starts_ms[0], 3 * year_ms);
    ck_assert_uint_eq(w.script.starts_ms[2], 3 * year_ms + 180000);
    ck_assert_uint_eq(w.script.starts_ms[3], 5 * year_ms);
    ck_assert_int_eq(outcome_of(id).state, LI_EVENT_SUCCEEDED);
}
END_TEST

START_TEST(test_a_delayed_event_still_expires)
{
    li_invoke_options later = LI_INVOKE_OPTIONS_INIT;
    li_id id;

    later.delay_ms = DAY_S * 1000;
    configure(&w, "scripted", -1, 100, NULL, NULL);
    w.script.fail_times = -1;
    id = submit("scripted", "{}", &later);
    advance_s(&w, 2 * DAY_S);
    ck_assert_int_eq(w.script.runs, 2);
    ck_assert_int_eq(outcome_of(id).condition, LI_CONDITION_EVENT_AGE_EXCEEDED);
}
END_TEST

static inline void add_job_cases(TCase *tcase)
{
    tcase_add_test(tcase, test_the_backoff_doubles_up_to_its_cap_for_days_and_survives_a_restart);
    tcase_add_test(tcase, test_more_failures_are_counted_than_fit_into_a_byte);
    tcase_add_test(tcase, test_an_event_runs_years_later_and_its_age_counts_from_then);
    tcase_add_test(tcase, test_a_delayed_event_still_expires);
}

#endif
