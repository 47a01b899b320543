/* pacing_cases.h - snoozing, replacing by key, priorities and rate limits, with each of the three storages. */
#ifndef TESTS_SUPPORT_PACING_CASES_H
#define TESTS_SUPPORT_PACING_CASES_H

#include "support/operation_cases.h"

/* ---- snoozing */

static inline int32_t snooze_300_times(li_invocation *invocation, void *environment, void *user)
{
    if (w.script.runs == 300)
        return scripted(invocation, environment, user);
    w.script.runs++;
    ck_assert_uint_eq(li_invocation_get_attempt(invocation), 1);
    DONE(li_invocation_snooze(invocation, 10000));
    return LI_DONE;
}

START_TEST(test_a_snooze_uses_up_no_attempt)
{
    li_id id;

    add_function(w.engine, "lazy", snooze_300_times, &w.script);
    id = submit("lazy", "1", NULL);
    advance_s(&w, 25);
    ck_assert_int_eq(w.script.runs, 3);
    restart();
    add_function(w.engine, "lazy", snooze_300_times, &w.script);
    ck_assert_str_eq(job_text(id), "scheduled 1 attempts=0 due=+5 key= : ");
    advance_s(&w, HOUR_S);
    ck_assert_int_eq(w.script.runs, 301);
    ck_assert_int_eq(outcome_of(id).state, LI_EVENT_SUCCEEDED);
}
END_TEST

START_TEST(test_a_timeout_undoes_a_snooze_and_a_cancel_ends_a_snoozing_job)
{
    li_id id;

    add_slow();
    set_retries("slow", 5);
    id = submit("slow", "1", NULL);
    run_due();
    DONE(li_invocation_snooze(pending.invocation, 1));
    advance_s(&w, TIMEOUT_MS / 1000);
    li_respond(pending.invocation, "1", 1);
    check_contains(job_text(id), "retrying 1 attempts=1 due=+3600");
    advance_s(&w, HOUR_S);
    DONE(li_job_cancel(w.engine, &id, NULL, &why));
    DONE(li_invocation_snooze(pending.invocation, 1));
    end_slow(0);
    ck_assert_int_eq(outcome_of(id).drop_reason, LI_DROP_CANCELLED);
}
END_TEST

/* ---- replacing */

static inline li_id replace(const char *payload, uint64_t delay_s)
{
    li_invoke_options options = LI_INVOKE_OPTIONS_INIT;

    options.unique_key = li_z("k");
    options.flags = LI_INVOKE_REPLACE;
    options.delay_ms = delay_s * 1000;
    return submit("slow", payload, &options);
}

START_TEST(test_a_send_replaces_the_payload_and_time_of_the_waiting_job)
{
    li_id id;

    add_slow();
    id = replace("1", 10);
    for (int i = 0; i < 5; i++) {
        advance_s(&w, 9);
        ck_assert(is_same(id, replace("22", 10)));
    }
    restart();
    add_slow();
    ck_assert(is_same(id, submit_unique("slow", "k")));
    ck_assert_str_eq(job_text(id), "scheduled 22 attempts=0 due=+10 key=k : ");
    ck_assert(is_same(id, replace("333", 0)));
    run_due();
    ck_assert_str_eq(pending.payloads, "333 ");
    end_slow(1);
    ck_assert(is_same(id, replace("4", 5)));
    ck_assert_str_eq(job_text(id), "scheduled 4 attempts=0 due=+5 key=k : ");
    advance_s(&w, 5);
    end_slow(0);
    ck_assert_str_eq(counts_of("slow"), "slow 0 0 0 0 0 -1s\n");
    ck_assert(!is_same(id, replace("5", 5)));
}
END_TEST

START_TEST(test_one_successor_waits_for_the_running_job_however_that_ends)
{
    for (int has_failed = 0; has_failed < 2; has_failed++) {
        li_id first, second;

        add_slow();
        first = replace("1", 0);
        run_due();
        second = replace("2", 0);
        ck_assert(!is_same(first, second));
        ck_assert_int_eq(li_clock_advance(w.clock, 2500 * LI_MS_NS, NULL), LI_OK);
        ck_assert(is_same(second, replace("3", 0)));
        ck_assert(is_same(second, submit_unique("slow", "k")));
        run_due();
        ck_assert_str_eq(pending.payloads, "1 ");
        ck_assert_str_eq(counts_of("slow"), "slow 0 1 0 1 0 -1s\n");
        check_contains(job_text(second), "scheduled 3 ");
        end_slow(has_failed);
        ck_assert_str_eq(pending.payloads, "1 3 ");
        end_slow(0);
        advance_s(&w, HOUR_S);
        ck_assert_str_eq(pending.payloads, "1 3 ");
        ck_assert_str_eq(counts_of("slow"), "slow 0 0 0 0 0 -1s\n");
    }
}
END_TEST

START_TEST(test_a_successor_keeps_its_own_time_and_can_be_cancelled)
{
    li_id second;

    add_slow();
    replace("1", 0);
    run_due();
    replace("2", 0);
    run_due();
    replace("3", 100);
    end_slow(0);
    advance_s(&w, 99);
    ck_assert_str_eq(pending.payloads, "1 ");
    advance_s(&w, 1);
    second = replace("4", 0);
    DONE(li_job_cancel(w.engine, &second, NULL, &why));
    end_slow(1);
    advance_s(&w, 2 * MINUTE_S);
    ck_assert_str_eq(pending.payloads, "1 3 3 ");
    end_slow(0);
}
END_TEST

START_TEST(test_a_successor_that_is_run_now_still_waits_for_the_running_job)
{
    li_id second;

    add_slow();
    replace("1", 0);
    run_due();
    second = replace("2", 100);
    DONE(li_job_run_now(w.engine, &second, &why));
    run_due();
    ck_assert_str_eq(pending.payloads, "1 ");
    end_slow(0);
    ck_assert_str_eq(pending.payloads, "1 2 ");
    end_slow(0);
}
END_TEST

START_TEST(test_a_cancelled_successor_gives_the_key_back_to_the_running_job)
{
    li_id first, second;

    add_slow();
    first = replace("1", 0);
    run_due();
    second = replace("2", 0);
    DONE(li_job_cancel(w.engine, &second, NULL, &why));
    ck_assert(is_same(first, submit_unique("slow", "k")));
    replace("3", 0);
    run_due();
    ck_assert_str_eq(pending.payloads, "1 ");
    end_slow(1);
    ck_assert_str_eq(pending.payloads, "1 3 ");
    end_slow(0);
    ck_assert_str_eq(counts_of("slow"), "slow 0 0 0 0 0 -1s\n");
}
END_TEST

START_TEST(test_a_job_that_is_sent_after_a_cancel_runs_when_the_cancelled_one_has_ended)
{
    li_id first, second;

    add_slow();
    first = replace("1", 0);
    run_due();
    DONE(li_job_cancel(w.engine, &first, NULL, &why));
    second = submit_unique("slow", "k");
    ck_assert(!is_same(first, second));
    ck_assert(is_same(second, submit_unique("slow", "k")));
    advance_s(&w, 5);
    ck_assert_str_eq(pending.payloads, "1 ");
    end_slow(_i);
    ck_assert_str_eq(pending.payloads, "1 {} ");
    ck_assert_int_eq(outcome_of(first).drop_reason, _i ? LI_DROP_CANCELLED : LI_DROP_NONE);
    ck_assert(!li_invocation_is_cancelled(pending.invocation));
    end_slow(0);
    ck_assert_str_eq(counts_of("slow"), "slow 0 0 0 0 0 -1s\n");
}
END_TEST

START_TEST(test_a_send_that_replaces_needs_a_key_and_no_batch)
{
    li_invoke_options options = LI_INVOKE_OPTIONS_INIT;
    li_event_request requests[2] = { { sizeof(li_event_request), { "scripted", 8 }, { "{}", 2 }, &options } };

    options.flags = LI_INVOKE_REPLACE;
    ck_assert_int_eq(li_invoke_events(w.engine, requests, 1, NULL, NULL, &why), LI_E_INVALID);
    check_contains(why.text, "needs that job's unique_key");
    options.unique_key = li_z("k");
    requests[1] = requests[0];
    ck_assert_int_eq(li_invoke_events(w.engine, requests, 2, NULL, NULL, &why), LI_E_INVALID);
    check_contains(why.text, "send it alone");
}
END_TEST

/* ---- priorities and rate limits */

/* It notes its function's name, which is one letter. A job with the payload 1 sends one to the function h. */
static inline int32_t note_name(li_invocation *invocation, void *environment, void *user)
{
    size_t len;

    (void)environment;
    append_text(user, 100, li_invocation_get_function_name(invocation));
    if (li_invocation_get_payload(invocation, &len)[0] == '1')
        submit("h", "0", NULL);
    return LI_DONE;
}

START_TEST(test_due_jobs_of_a_higher_priority_start_first)
{
    static const char *const names[] = { "l", "m", "h" };
    char order[100] = "";

    for (int i = 0; i < 3; i++) {
        add_function(w.engine, names[i], note_name, order);
        for (int n = 0; n < 3; n++)
            submit(names[i], i == 0 && n == 0 ? "1" : "0", NULL);
    }
    DONE(li_jobs_set_priority(w.engine, "l", INT32_MIN, &why));
    DONE(li_jobs_set_priority(w.engine, "h", INT32_MAX, &why));
    run_due();
    ck_assert_str_eq(order, "hhhmmmlhll");
    submit_after("l", "0", 5);
    submit_after("h", "0", 5);
    DONE(li_function_pause(w.engine, "m", LI_Z, &why));
    submit("m", "0", NULL);
    advance_s(&w, 5);
    ck_assert_str_eq(order, "hhhmmmlhllhl");
    ck_assert_int_eq(li_jobs_set_priority(w.engine, "other", 1, &why), LI_E_NOT_FOUND);
}
END_TEST

START_TEST(test_a_caller_in_poll_mode_gets_the_highest_priority_first)
{
    static const char *const names[] = { "l", "h" };
    li_invocation *invocation;
    char order[100] = "";

    for (int i = 0; i < 2; i++) {
        li_function_spec spec = LI_FUNCTION_SPEC_INIT;

        spec.name = li_z(names[i]);
        spec.binding = li_z("poll:");
        DONE(li_function_register(w.engine, &spec, NULL, &why));
        for (int n = 0; n < 3; n++)
            submit(names[i], "0", NULL);
    }
    DONE(li_jobs_set_priority(w.engine, "h", 1, &why));
    DONE(li_jobs_set_rate_limit(w.engine, "h", 2, 1000, &why));
    for (int second = 0; second < 2; second++) {
        while (li_next(w.engine, NULL, 0, 0, &invocation) == LI_OK && invocation) {
            append_text(order, sizeof order, li_invocation_get_function_name(invocation));
            DONE(li_respond(invocation, "1", 1));
        }
        advance_s(&w, 1);
    }
    ck_assert_str_eq(order, "hhlllh");
}
END_TEST

START_TEST(test_no_period_has_more_starts_than_the_rate_limit)
{
    static const uint64_t starts_s[] = { 0, 7, 7, 10, 17, 17, 20, 37, 37 };

    DONE(li_jobs_set_rate_limit(w.engine, "scripted", 3, 10000, &why));
    submit("scripted", "{}", NULL);
    advance_s(&w, 7);
    for (int i = 0; i < 8; i++)
        submit("scripted", "{}", NULL);
    advance_s(&w, 14);
    DONE(li_jobs_set_rate_limit(w.engine, "scripted", 1, 100000, &why));
    advance_s(&w, 16);
    DONE(li_jobs_set_rate_limit(w.engine, "scripted", LI_UNLIMITED, 0, &why));
    run_due();
    ck_assert_int_eq(w.script.runs, 9);
    for (int i = 0; i < 9; i++) {
        ck_assert_uint_eq(w.script.starts_ms[i], starts_s[i] * 1000);
        ck_assert_uint_eq(w.script.attempts[i], 1);
    }
    ck_assert_int_eq(li_jobs_set_rate_limit(w.engine, "scripted", 0, 1, &why), LI_E_VALIDATION);
    check_contains(why.text, "pause the function");
    ck_assert_int_eq(li_jobs_set_rate_limit(w.engine, "scripted", 1, 0, &why), LI_E_VALIDATION);
}
END_TEST

static inline void add_pacing_cases(TCase *tcase)
{
    tcase_add_test(tcase, test_a_snooze_uses_up_no_attempt);
    tcase_add_test(tcase, test_a_timeout_undoes_a_snooze_and_a_cancel_ends_a_snoozing_job);
    tcase_add_test(tcase, test_a_send_replaces_the_payload_and_time_of_the_waiting_job);
    tcase_add_test(tcase, test_one_successor_waits_for_the_running_job_however_that_ends);
    tcase_add_test(tcase, test_a_successor_keeps_its_own_time_and_can_be_cancelled);
    tcase_add_test(tcase, test_a_successor_that_is_run_now_still_waits_for_the_running_job);
    tcase_add_test(tcase, test_a_cancelled_successor_gives_the_key_back_to_the_running_job);
    tcase_add_loop_test(tcase, test_a_job_that_is_sent_after_a_cancel_runs_when_the_cancelled_one_has_ended, 0, 2);
    tcase_add_test(tcase, test_a_send_that_replaces_needs_a_key_and_no_batch);
    tcase_add_test(tcase, test_due_jobs_of_a_higher_priority_start_first);
    tcase_add_test(tcase, test_a_caller_in_poll_mode_gets_the_highest_priority_first);
    tcase_add_test(tcase, test_no_period_has_more_starts_than_the_rate_limit);
}

#endif
