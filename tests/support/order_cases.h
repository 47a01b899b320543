/* order_cases.h - jobs with an order key, with each of the three storages. */
#ifndef TESTS_SUPPORT_ORDER_CASES_H
#define TESTS_SUPPORT_ORDER_CASES_H

#include "support/tenant_rig.h"

START_TEST(test_a_retry_and_a_snooze_hold_up_only_their_own_key)
{
    become_job_queue();
    send_work("work@a", "f", "k");
    send_work("work@a", "z", "k");
    send_work("work@a", "3", "k");
    advance_s(&w, 2);
    send_work("work@a", "other", "l");
    advance_s(&w, 2);
    send_work("work@b", "theirs", "k");
    advance_s(&w, 2);
    restart_work();
    send_work("work@a", "4", "k");
    advance_s(&w, MINUTE_S);
    ck_assert_str_eq(worked.starts, "f@0 other@2 theirs@4 f@11 z@12 z@23 3@24 4@25 ");
}
END_TEST

START_TEST(test_a_delay_holds_up_the_later_jobs_and_counts_from_its_send)
{
    static const uint64_t delays_s[] = { 20, 0, 10, 40 };
    li_invoke_options options = LI_INVOKE_OPTIONS_INIT;

    become_job_queue();
    options.order_key = li_z("k");
    for (int i = 0; i < 4; i++) {
        char payload[20];

        snprintf(payload, sizeof payload, "\"%d\"", i);
        options.delay_ms = delays_s[i] * 1000;
        submit("work", payload, &options);
    }
    restart_work();
    advance_s(&w, MINUTE_S);
    ck_assert_str_eq(worked.starts, "0@20 1@21 2@22 3@40 ");
}
END_TEST

START_TEST(test_a_batch_keeps_the_order_of_its_requests)
{
    static const char *const payloads[] = { "\"1\"", "\"2\"", "\"3\"" };
    li_invoke_options options = LI_INVOKE_OPTIONS_INIT;
    li_event_request requests[3];

    become_job_queue();
    options.order_key = li_z("k");
    for (int i = 0; i < 3; i++) {
        li_event_request_init(&requests[i], sizeof requests[i]);
        requests[i].name = li_z("work");
        requests[i].payload = li_z(payloads[i]);
        requests[i].options = &options;
    }
    DONE(li_invoke_events(w.engine, requests, 3, NULL, NULL, &why));
    advance_s(&w, MINUTE_S);
    ck_assert_str_eq(worked.starts, "1@0 2@1 3@2 ");
}
END_TEST

START_TEST(test_a_cancel_and_a_final_failure_free_the_key_and_a_retry_comes_last)
{
    li_id cancelled;
    li_id failed;
    li_id middle;

    become_job_queue();
    cancelled = send_work("work@a", "c", "k");
    failed = send_work("work@a", "F", "k");
    middle = send_work("work@a", "m", "k");
    send_work("work@a", "L", "k");
    send_work("work@a", "5", "k");
    DONE(li_job_cancel(w.engine, &middle, NULL, &why));
    DONE(li_job_cancel(w.engine, &cancelled, NULL, &why));
    advance_s(&w, 20);
    DONE(li_event_redrive(w.engine, &failed, NULL, &why));
    advance_s(&w, 2 * MINUTE_S);
    ck_assert_str_eq(worked.starts, "F@0 F@11 L@12 5@72 F@73 F@84 ");
}
END_TEST

static inline void copy_awaited(void *id, const li_job *job)
{
    ck_assert_uint_eq(job->order_key.len, 1);
    ck_assert_str_eq(job->tenant, "a");
    *(li_id *)id = job->waits_for;
}

START_TEST(test_a_waiting_job_is_scheduled_names_the_first_and_cannot_be_hastened_past_it)
{
    li_id awaited;
    li_id first;
    li_id second;

    become_job_queue();
    first = send_work("work@a", "L", "k");
    second = send_work("work@a", "2", "k");
    advance_s(&w, 5);
    ck_assert_str_eq(job_text(second), "scheduled \"2\" attempts=0 due=-5 key= : ");
    ck_assert_str_eq(counts_of("work"), "work 0 1 0 1 0 -1s\n");
    DONE(li_job_get(w.engine, &second, copy_awaited, &awaited, &why));
    ck_assert(is_same(awaited, first));
    DONE(li_job_get(w.engine, &first, copy_awaited, &awaited, &why));
    ck_assert(is_same(awaited, (li_id){ { 0 } }));
    DONE(li_job_run_now(w.engine, &second, &why));
    DONE(li_jobs_run_all_now(w.engine, "work", LI_JOB_SCHEDULED, NULL, &why));
    advance_s(&w, 2 * MINUTE_S);
    ck_assert_str_eq(worked.starts, "L@0 2@60 ");
}
END_TEST

START_TEST(test_a_handler_that_has_timed_out_holds_its_key_until_it_returns)
{
    become_job_queue();
    DONE(li_function_set_option(w.engine, "work", LI_OPTION_TIMEOUT_MS, 5000, NULL, &why));
    send_work("work", "L", "k");
    send_work("work", "2", "k");
    advance_s(&w, 2 * MINUTE_S);
    ck_assert_str_eq(worked.starts, "L@0 2@60 ");
}
END_TEST

START_TEST(test_a_pending_handler_that_has_timed_out_holds_its_key_until_it_responds)
{
    become_job_queue();
    add_slow();
    send_work("slow", "1", "k");
    send_work("slow", "2", "k");
    advance_s(&w, 3 * DAY_S);
    ck_assert_str_eq(pending.payloads, "\"1\" ");
    ck_assert_int_eq(li_engine_check_backends(w.engine, &why), LI_E_IO);
    end_slow(0);
    ck_assert_str_eq(pending.payloads, "\"1\" \"2\" ");
    end_slow(0);
    DONE(li_engine_check_backends(w.engine, &why));
}
END_TEST

START_TEST(test_a_send_that_replaces_a_job_takes_it_out_of_its_key)
{
    li_invoke_options options = LI_INVOKE_OPTIONS_INIT;

    become_job_queue();
    send_work("work", "L", "k");
    options.unique_key = li_z("u");
    options.order_key = li_z("k");
    submit("work", "\"old\"", &options);
    send_work("work", "3", "k");
    advance_s(&w, 1);
    options.flags = LI_INVOKE_REPLACE;
    ck_assert_int_eq(li_invoke_event(w.engine, "work", LI_Z, "1", LI_Z, &options, NULL, &why), LI_E_INVALID);
    options.order_key = (li_slice){ NULL, 0 };
    submit("work", "\"new\"", &options);
    advance_s(&w, 2 * MINUTE_S);
    ck_assert_str_eq(worked.starts, "L@0 new@1 3@60 ");
}
END_TEST

START_TEST(test_an_order_key_needs_a_job_and_a_job_queue)
{
    li_invoke_options options = LI_INVOKE_OPTIONS_INIT;
    li_invoke_result result = LI_INVOKE_RESULT_INIT;

    options.order_key = li_z("k");
    ck_assert_int_eq(li_invoke_event(w.engine, "scripted", LI_Z, "1", LI_Z, &options, NULL, &why), LI_E_INVALID);
    check_contains(why.text, "li_jobs_open");
    become_job_queue();
    ck_assert_int_eq(li_invoke(w.engine, "scripted", LI_Z, "1", LI_Z, &options, &result, &why), LI_E_INVALID);
    options.order_key = li_z("");
    ck_assert_int_eq(li_invoke_event(w.engine, "scripted", LI_Z, "1", LI_Z, &options, NULL, &why), LI_E_VALIDATION);
    li_invoke_result_fini(&result);
}
END_TEST

static inline void add_order_cases(TCase *tcase)
{
    tcase_add_test(tcase, test_a_retry_and_a_snooze_hold_up_only_their_own_key);
    tcase_add_test(tcase, test_a_delay_holds_up_the_later_jobs_and_counts_from_its_send);
    tcase_add_test(tcase, test_a_batch_keeps_the_order_of_its_requests);
    tcase_add_test(tcase, test_a_cancel_and_a_final_failure_free_the_key_and_a_retry_comes_last);
    tcase_add_test(tcase, test_a_waiting_job_is_scheduled_names_the_first_and_cannot_be_hastened_past_it);
    tcase_add_test(tcase, test_a_handler_that_has_timed_out_holds_its_key_until_it_returns);
    tcase_add_test(tcase, test_a_pending_handler_that_has_timed_out_holds_its_key_until_it_responds);
    tcase_add_test(tcase, test_a_send_that_replaces_a_job_takes_it_out_of_its_key);
    tcase_add_test(tcase, test_an_order_key_needs_a_job_and_a_job_queue);
}

#endif
