/* tenant_cases.h - the tenants of a job queue, with each of the three storages. */
#ifndef TESTS_SUPPORT_TENANT_CASES_H
#define TESTS_SUPPORT_TENANT_CASES_H

#include "support/tenant_rig.h"

/* ---- fairness */

START_TEST(test_a_quiet_tenant_waits_for_one_job_of_an_import)
{
    become_job_queue();
    limit_to("work", 1);
    send_many("work@busy", "b", 50);
    advance_s(&w, 10);
    send_work("work@quiet", "q", NULL);
    send_work("work", "n", NULL);
    advance_s(&w, MINUTE_S);
    check_contains(worked.starts, "b@10 q@11 n@12 b@13 ");
    ck_assert_int_eq(worked.n_starts, 52);
}
END_TEST

START_TEST(test_tenants_get_equal_time_and_not_equal_turns)
{
    become_job_queue();
    limit_to("work", 1);
    send_many("work@long", "L", 10);
    send_many("work@short", "s", 200);
    advance_s(&w, 4 * MINUTE_S - 1);
    ck_assert_int_eq(count_starts("L@"), 2);
    ck_assert_int_eq(count_starts("s@"), 120);
    advance_s(&w, HOUR_S);
}
END_TEST

START_TEST(test_an_idle_tenant_saves_up_no_time)
{
    become_job_queue();
    limit_to("work", 1);
    send_work("work@idle", "i", NULL);
    send_many("work@busy", "b", 60);
    advance_s(&w, 40);
    send_many("work@idle", "i", 20);
    worked.starts[0] = '\0';
    advance_s(&w, 10);
    ck_assert_int_ge(count_starts("b@"), 4);
    advance_s(&w, HOUR_S);
}
END_TEST

/* ---- limits, rates and pauses */

START_TEST(test_each_tenant_has_the_limit_and_one_has_an_exception)
{
    become_job_queue();
    limit_to("work@*", 2);
    limit_to("work@big", 3);
    limit_to("work@off", 0);
    send_many("work@a", "a", 4);
    send_many("work@big", "b", 4);
    send_many("work@off", "o", 1);
    send_many("work", "n", 4);
    advance_s(&w, 5);
    ck_assert_int_eq(count_starts("a@0 "), 2);
    ck_assert_int_eq(count_starts("a@1 "), 2);
    ck_assert_int_eq(count_starts("b@0 "), 3);
    ck_assert_int_eq(count_starts("n@0 "), 4);
    ck_assert_int_eq(count_starts("o@"), 0);
    limit_to("work@off", LI_UNRESERVED);
    advance_s(&w, 5);
    ck_assert_int_eq(count_starts("o@5 "), 1);
}
END_TEST

START_TEST(test_a_tenants_rate_holds_across_a_restart_and_delays_nobody_else)
{
    become_job_queue();
    DONE(li_jobs_set_rate_limit(w.engine, "work@*", 2, _i ? 4000 : 1000 * HOUR_S, &why));
    send_many("work@a", "a", 3);
    advance_s(&w, 2);
    restart_work();
    DONE(li_jobs_set_rate_limit(w.engine, "work@*", 2, _i ? 4000 : 1000 * HOUR_S, &why));
    send_many("work@b", "b", 1);
    advance_s(&w, 2 * HOUR_S);
    ck_assert_str_eq(worked.starts, _i ? "a@0 a@0 b@2 a@4 " : "a@0 a@0 b@2 a@3600 ");
}
END_TEST

START_TEST(test_a_paused_tenant_stays_paused_and_the_others_run)
{
    become_job_queue();
    DONE(li_function_pause(w.engine, "work@a", LI_Z, &why));
    send_work("work@a", "a", NULL);
    restart_work();
    send_work("work@b", "b", NULL);
    advance_s(&w, 2 * MINUTE_S);
    ck_assert_str_eq(counts_of("work@a"), "work@a paused 1 0 0 0 0 120s\n");
    DONE(li_engine_check_backends(w.engine, &why));
    DONE(li_function_resume(w.engine, "work@a", LI_Z, &why));
    advance_s(&w, 1);
    ck_assert_str_eq(worked.starts, "b@0 a@120 ");
    ck_assert_int_eq(li_function_pause(w.engine, "work@*", LI_Z, &why), LI_E_VALIDATION);
}
END_TEST

/* ---- names */

START_TEST(test_a_tenant_may_have_any_of_its_characters_and_its_full_length)
{
    char name[400] = "work@a:b@c /=+-._";
    li_id id;

    become_job_queue();
    memset(name + strlen(name), 'x', strlen("work@") + LI_TENANT_MAX - strlen(name));
    limit_to(name, 1);
    id = send_work(name, "F", NULL);
    restart_work();
    advance_s(&w, MINUTE_S);
    ck_assert_str_eq(worked.tenant, name + strlen("work@"));
    worked.tenant[0] = '\0';
    DONE(li_event_redrive(w.engine, &id, NULL, &why));
    advance_s(&w, MINUTE_S);
    ck_assert_str_eq(worked.tenant, name + strlen("work@"));
    name[strlen(name)] = 'x';
    ck_assert_int_eq(li_invoke_event(w.engine, name, LI_Z, "1", LI_Z, NULL, NULL, &why), LI_E_VALIDATION);
}
END_TEST

START_TEST(test_a_wrong_tenant_is_refused)
{
    li_invoke_options options = LI_INVOKE_OPTIONS_INIT;

    options.tenant = li_z("b");
    ck_assert_int_eq(li_invoke_event(w.engine, "scripted", LI_Z, "1", LI_Z, &options, NULL, &why), LI_E_INVALID);
    ck_assert_int_ne(li_invoke_event(w.engine, "scripted@a", LI_Z, "1", LI_Z, NULL, NULL, &why), LI_OK);
    ck_assert_int_eq(li_jobs_set_rate_limit(w.engine, "scripted@*", 1, 1, &why), LI_E_VALIDATION);
    check_contains(why.text, "need a job queue");
    become_job_queue();
    ck_assert_int_eq(li_invoke_event(w.engine, "work@a", LI_Z, "1", LI_Z, &options, NULL, &why), LI_E_INVALID);
    check_contains(why.text, "different tenants");
    ck_assert_int_eq(li_invoke_event(w.engine, "work@", LI_Z, "1", LI_Z, NULL, NULL, &why), LI_E_VALIDATION);
    ck_assert_int_eq(li_invoke_event(w.engine, "work@*", LI_Z, "1", LI_Z, NULL, NULL, &why), LI_E_VALIDATION);
    ck_assert_int_eq(li_function_set_option(w.engine, "work@a", LI_OPTION_RETRIES, 1, NULL, &why), LI_E_INVALID);
    ck_assert_int_eq(li_jobs_set_rate_limit(w.engine, "work@*", 0, 1, &why), LI_E_VALIDATION);
    ck_assert_int_eq(li_jobs_set_rate_limit(w.engine, "none@*", 1, 1, &why), LI_E_NOT_FOUND);
}
END_TEST

static inline int32_t send_three_more(li_invocation *invocation, void *environment, void *user)
{
    li_invoke_options none = LI_INVOKE_OPTIONS_INIT;

    (void)invocation;
    (void)environment;
    (void)user;
    submit_after("work", "\"inherited\"", HOUR_S);
    submit_after("work@b", "\"named\"", HOUR_S);
    none.flags = LI_INVOKE_INHERITED_TENANT;
    none.delay_ms = 1000 * HOUR_S;
    submit("work", "\"none\"", &none);
    return LI_DONE;
}

START_TEST(test_a_handlers_sends_inherit_its_tenant)
{
    li_invoke_options options = LI_INVOKE_OPTIONS_INIT;

    become_job_queue();
    add_function(w.engine, "sender", send_three_more, NULL);
    options.tenant = li_z("a");
    submit("sender", "1", &options);
    run_due();
    ck_assert_str_eq(pages_of("work@a", LI_JOB_SCHEDULED, 9), "\"inherited\" |");
    ck_assert_str_eq(pages_of("work@b", LI_JOB_SCHEDULED, 9), "\"named\" |");
    ck_assert_str_eq(pages_of("work", LI_JOB_SCHEDULED, 1), "\"none\" |\"inherited\" |\"named\" ||");
}
END_TEST

START_TEST(test_a_unique_key_belongs_to_one_tenant)
{
    li_id first;

    become_job_queue();
    DONE(li_function_pause(w.engine, "scripted", LI_Z, &why));
    first = submit_unique("scripted@a", "k");
    advance_s(&w, 1); /* a restart at the same moment would repeat the IDs */
    restart_work();
    ck_assert(is_same(first, submit_unique("scripted@a", "k")));
    ck_assert(!is_same(first, submit_unique("scripted@b", "k")));
    ck_assert(!is_same(first, submit_unique("scripted", "k")));
}
END_TEST

/* ---- operations */

START_TEST(test_jobs_are_counted_listed_hastened_and_purged_by_tenant)
{
    uint64_t n;

    become_job_queue();
    send_work("work@a", "F", NULL);
    advance_s(&w, MINUTE_S);
    submit_after("work", "\"n\"", HOUR_S);
    submit_after("work@a", "\"a\"", HOUR_S);
    submit_after("work@a", "\"a\"", HOUR_S);
    submit_after("work@b", "\"b\"", HOUR_S);
    submit_after("work@c", "\"c\"", HOUR_S);
    restart_work();
    ck_assert_str_eq(counts_of("work"), "work 0 5 0 0 1 -1s\n");
    ck_assert_str_eq(counts_of("work@a"), "work@a 0 2 0 0 1 -1s\n");
    ck_assert_str_eq(counts_of("work@unknown"), "work@unknown 0 0 0 0 0 -1s\n");
    ck_assert_str_eq(pages_of("work", LI_JOB_SCHEDULED, 2), "\"n\" \"a\" |\"a\" \"b\" |\"c\" |");
    ck_assert_str_eq(pages_of("work@a", LI_JOB_FAILED, 2), "\"F\" |");
    ck_assert_str_eq(pages_of("work@b", LI_JOB_FAILED, 2), "|");
    DONE(li_function_purge(w.engine, "work@a", LI_Z, NULL, 0, &n, &why));
    ck_assert_uint_eq(n, 2);
    DONE(li_jobs_run_all_now(w.engine, "work@b", LI_JOB_SCHEDULED, &n, &why));
    advance_s(&w, 10);
    DONE(li_jobs_run_all_now(w.engine, "work", LI_JOB_SCHEDULED, &n, &why));
    ck_assert_uint_eq(n, 2);
    advance_s(&w, 10);
    check_contains(worked.starts, "b@60 ");
    ck_assert_int_eq(count_starts("@70 "), 2);
}
END_TEST

START_TEST(test_tenants_take_turns_and_keep_their_limit_in_poll_mode)
{
    li_invocation *taken[3];
    li_invocation *none;

    become_job_queue();
    DONE(li_jobs_register_poll(w.engine, "polled", 0, &why));
    limit_to("polled@*", 2);
    send_many("polled@a", "a", 3);
    send_many("polled@b", "b", 1);
    run_due();
    for (int i = 0; i < 3; i++) {
        DONE(li_next(w.engine, "polled", LI_Z, 0, &taken[i]));
        ck_assert_str_eq(li_invocation_get_tenant(taken[i]), i == 1 ? "b" : "a");
    }
    DONE(li_next(w.engine, "polled", LI_Z, 0, &none));
    ck_assert_ptr_null(none);
    for (int i = 0; i < 3; i++)
        DONE(li_respond(taken[i], "1", 1));
    run_due();
    DONE(li_next(w.engine, "polled", LI_Z, 0, &taken[0]));
    DONE(li_respond(taken[0], "1", 1));
    run_due();
    ck_assert_uint_eq(li_engine_external(w.engine), 0);
}
END_TEST

/* ---- idle tenants */

static inline void meet_tenants(int first, int n)
{
    for (int i = first; i < first + n; i++) {
        char name[40];

        snprintf(name, sizeof name, "work@t%d", i);
        send_work(name, "t", NULL);
        advance_s(&w, 2);
    }
}

START_TEST(test_forgetting_a_tenant_loses_no_rate_key_or_job)
{
    li_invoke_options once = LI_INVOKE_OPTIONS_INIT;
    li_id first;
    li_id later;

    become_job_queue();
    DONE(li_config_set(w.engine, "limits.tenants", 4, &why));
    DONE(li_jobs_set_rate_limit(w.engine, "work@*", 1, 1000 * HOUR_S, &why));
    once.idempotency_key = li_z("k");
    first = submit("work@keyed", "\"k\"", &once);
    send_work("work@rated", "r", NULL);
    later = submit_after("work@later", "\"l\"", 20 * MINUTE_S);
    meet_tenants(0, 100);
    ck_assert(is_same(first, submit("work@keyed", "\"k\"", &once)));
    ck_assert(!is_same(first, submit("work@fresh", "\"n\"", &once)));
    send_work("work@rated", "r", NULL);
    check_contains(job_text(later), "scheduled");
    advance_s(&w, 2 * HOUR_S);
    ck_assert_int_eq(count_starts("t@"), 100);
    ck_assert_int_eq(count_starts("k@"), 1);
    check_contains(worked.starts, "n@200 l@1200 r@3600 ");
}
END_TEST

static inline void add_tenant_cases(TCase *tcase)
{
    tcase_add_test(tcase, test_a_quiet_tenant_waits_for_one_job_of_an_import);
    tcase_add_test(tcase, test_tenants_get_equal_time_and_not_equal_turns);
    tcase_add_test(tcase, test_an_idle_tenant_saves_up_no_time);
    tcase_add_test(tcase, test_each_tenant_has_the_limit_and_one_has_an_exception);
    tcase_add_loop_test(tcase, test_a_tenants_rate_holds_across_a_restart_and_delays_nobody_else, 0, 2);
    tcase_add_test(tcase, test_a_paused_tenant_stays_paused_and_the_others_run);
    tcase_add_test(tcase, test_a_tenant_may_have_any_of_its_characters_and_its_full_length);
    tcase_add_test(tcase, test_a_wrong_tenant_is_refused);
    tcase_add_test(tcase, test_a_handlers_sends_inherit_its_tenant);
    tcase_add_test(tcase, test_a_unique_key_belongs_to_one_tenant);
    tcase_add_test(tcase, test_jobs_are_counted_listed_hastened_and_purged_by_tenant);
    tcase_add_test(tcase, test_tenants_take_turns_and_keep_their_limit_in_poll_mode);
    tcase_add_test(tcase, test_forgetting_a_tenant_loses_no_rate_key_or_job);
}

#endif
