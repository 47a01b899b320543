/* test_overdue.c - in a job queue on a virtual clock, a handler returns when its simulated time ends, and its attempt
 * lasts until then. support/busy_cases.h has the same rules with workers. */
#include <lambdainvoke/testing.h>

#include "support/fixture.h"

#define MUST(call) ck_assert_msg((call) == LI_OK, "%s: %s", #call, err.text)

enum { SECOND_MS = 1000, MINUTE_MS = 60000 };

static world w;
static li_error err = LI_ERROR_INIT;

static void set_up(void)
{
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;

    memset(&w, 0, sizeof w);
    MUST(li_clock_virtual_new(NULL, NULL, &w.clock));
    options.clock = w.clock;
    MUST(li_jobs_open(&w.engine, NULL, NULL, NULL, &options, &err));
    w.script.base_ms = li_engine_now_ms(w.engine);
}

static void tear_down(void)
{
    MUST(li_engine_free(w.engine));
    li_clock_free(w.clock);
}

static void pass_ms(uint64_t ms)
{
    MUST(li_clock_advance(w.clock, ms * LI_MS_NS, NULL));
}

/* Each attempt has a timeout of a second, and a retry follows at once. */
static li_id send_to(li_handler handler, uint64_t takes_ms, const char *key)
{
    li_invoke_options options = LI_INVOKE_OPTIONS_INIT;
    li_id id;

    w.script.takes_ms = takes_ms;
    MUST(li_function_add(w.engine, "job", handler, &w.script, &err));
    MUST(li_function_set_option(w.engine, "job", LI_OPTION_TIMEOUT_MS, SECOND_MS, NULL, &err));
    MUST(li_function_set_option(w.engine, "job", LI_OPTION_BACKOFF_MS, 1, NULL, &err));
    MUST(li_function_set_option(w.engine, "job", LI_OPTION_JITTER_PERCENT, 0, NULL, &err));
    if (key)
        options.unique_key = li_z(key);
    MUST(li_invoke_event(w.engine, "job", LI_Z, "{}", LI_Z, &options, &id, &err));
    return id;
}

static int32_t state_of(li_id id)
{
    li_outcome outcome = LI_OUTCOME_INIT;
    int32_t state;

    MUST(li_event_outcome(w.engine, &id, &outcome));
    state = outcome.state;
    li_outcome_fini(&outcome);
    return state;
}

static int32_t ask_afterwards(li_invocation *invocation, void *environment, void *user)
{
    int32_t verdict = scripted(invocation, environment, user);

    w.script.takes_ms = 0;
    li_invocation_is_cancelled(invocation);
    return verdict;
}

static int32_t ask_and_snooze(li_invocation *invocation, void *environment, void *user)
{
    if (w.script.runs == 0)
        li_invocation_snooze(invocation, MINUTE_MS);
    return ask_afterwards(invocation, environment, user);
}

START_TEST(test_a_late_success_counts_when_its_simulated_time_ends)
{
    li_id id = send_to(scripted, 5 * SECOND_MS, NULL);

    pass_ms(SECOND_MS - 1);
    MUST(li_engine_check_backends(w.engine, &err));
    pass_ms(4 * SECOND_MS);
    ck_assert_int_eq(state_of(id), LI_EVENT_RUNNING);
    ck_assert_int_eq(li_engine_check_backends(w.engine, &err), LI_E_IO);
    pass_ms(1);
    ck_assert_int_eq(state_of(id), LI_EVENT_SUCCEEDED);
    MUST(li_engine_check_backends(w.engine, &err));
    ck_assert_int_eq(w.script.runs, 1);
}
END_TEST

START_TEST(test_a_handler_that_was_told_is_retried_after_it_has_returned)
{
    li_id id = send_to(ask_afterwards, 5 * SECOND_MS, NULL);

    pass_ms(MINUTE_MS);
    ck_assert_int_eq(state_of(id), LI_EVENT_SUCCEEDED);
    ck_assert_int_eq(w.script.runs, 2);
    ck_assert_uint_eq(w.script.starts_ms[1], 5 * SECOND_MS + 1);
    ck_assert_uint_eq(w.script.attempts[1], 2);
}
END_TEST

START_TEST(test_a_late_snooze_is_a_snooze_even_if_the_handler_was_told)
{
    send_to(ask_and_snooze, 5 * SECOND_MS, NULL);
    pass_ms(2 * MINUTE_MS);
    ck_assert_int_eq(w.script.runs, 2);
    ck_assert_uint_eq(w.script.starts_ms[1], 5 * SECOND_MS + MINUTE_MS);
    ck_assert_uint_eq(w.script.attempts[1], 1);
}
END_TEST

START_TEST(test_a_retry_starts_15_minutes_after_the_timeout)
{
    send_to(scripted, 60 * MINUTE_MS, NULL);
    pass_ms(1);
    w.script.takes_ms = 0;
    pass_ms(61 * MINUTE_MS);
    ck_assert_int_eq(w.script.runs, 2);
    ck_assert_uint_eq(w.script.starts_ms[1], SECOND_MS + 15 * MINUTE_MS + 1);
}
END_TEST

START_TEST(test_a_job_with_a_key_outlasts_its_first_lease_and_runs_once)
{
    const uint64_t week_ms = UINT64_C(7) * 24 * 60 * MINUTE_MS;
    li_id id = send_to(scripted, week_ms, "key");

    pass_ms(week_ms - MINUTE_MS);
    w.script.takes_ms = 0;
    MUST(li_invoke_event(w.engine, "job", LI_Z, "{}", LI_Z, NULL, NULL, &err)); /* its lane looks at the queue */
    pass_ms(MINUTE_MS);
    ck_assert_int_eq(state_of(id), LI_EVENT_SUCCEEDED);
    ck_assert_int_eq(w.script.runs, 2);
}
END_TEST

START_TEST(test_an_injected_timeout_is_no_late_success)
{
    MUST(li_faults_apply(w.engine, "{\"faults\":[{\"do\":\"timeout\",\"times\":1}]}", LI_Z, &err));
    send_to(scripted, 0, NULL);
    pass_ms(MINUTE_MS);
    ck_assert_int_eq(w.script.runs, 1);
    ck_assert_uint_eq(w.script.attempts[0], 2);
}
END_TEST

START_TEST(test_a_synchronous_caller_gets_its_timeout_at_once)
{
    li_invoke_result result = LI_INVOKE_RESULT_INIT;

    send_to(scripted, 0, NULL);
    pass_ms(0);
    w.script.takes_ms = 5 * SECOND_MS;
    MUST(li_invoke(w.engine, "job", LI_Z, "{}", LI_Z, NULL, &result, &err));
    ck_assert_int_eq(result.function_error, LI_FUNCTION_ERROR_UNHANDLED);
    ck_assert_uint_eq(li_engine_now_ms(w.engine) - w.script.base_ms, SECOND_MS);
    li_invoke_result_fini(&result);
    pass_ms(MINUTE_MS);
}
END_TEST

Suite *suite_overdue(void);
Suite *suite_overdue(void)
{
    Suite *suite = suite_create("overdue");
    TCase *c = tcase_create("virtual");

    tcase_add_checked_fixture(c, set_up, tear_down);
    tcase_add_test(c, test_a_late_success_counts_when_its_simulated_time_ends);
    tcase_add_test(c, test_a_handler_that_was_told_is_retried_after_it_has_returned);
    tcase_add_test(c, test_a_late_snooze_is_a_snooze_even_if_the_handler_was_told);
    tcase_add_test(c, test_a_retry_starts_15_minutes_after_the_timeout);
    tcase_add_test(c, test_a_job_with_a_key_outlasts_its_first_lease_and_runs_once);
    tcase_add_test(c, test_an_injected_timeout_is_no_late_success);
    tcase_add_test(c, test_a_synchronous_caller_gets_its_timeout_at_once);
    suite_add_tcase(suite, c);
    return suite;
}
