/* job_cases.h - what a job queue must do with each of the three queues, also across a restart. */
#ifndef TESTS_SUPPORT_JOB_CASES_H
#define TESTS_SUPPORT_JOB_CASES_H

#include <pthread.h>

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
    ck_assert_int_eq(li_event_get(w.engine, &id, &info, &why), LI_OK);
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

START_TEST(test_a_unique_key_is_taken_for_as_long_as_its_event_is_pending)
{
    li_id first;

    configure(&w, "scripted", 100, LI_UNLIMITED, NULL, NULL);
    add_function(w.engine, "echo", echo, NULL);
    w.script.fail_times = 60; /* for 30.5 hours */
    first = submit_unique("scripted", "order-7");
    ck_assert(is_same(first, submit_unique("scripted", "order-7")));
    ck_assert(!is_same(first, submit_unique("echo", "order-7")));
    advance_s(&w, DAY_S);
    restart();
    ck_assert(is_same(first, submit_unique("scripted", "order-7")));
    advance_s(&w, DAY_S);
    ck_assert_int_eq(w.script.runs, 61);
    ck_assert(!is_same(first, submit_unique("scripted", "order-7")));
}
END_TEST

START_TEST(test_a_unique_key_is_free_however_its_event_ends)
{
    li_id id = submit_unique("scripted", "k");

    ck_assert_int_eq(li_event_cancel(w.engine, &id, &why), LI_OK);
    ck_assert(!is_same(id, submit_unique("scripted", "k")));
    ck_assert_int_eq(li_function_purge(w.engine, "scripted", LI_Z, NULL, 0, NULL, &why), LI_OK);
    configure(&w, "scripted", 0, -1, NULL, NULL);
    w.script.fail_times = 1;
    for (int runs = 1; runs <= 4; runs++) {
        submit_unique("scripted", "k");
        advance_s(&w, 1);
        ck_assert_int_eq(w.script.runs, runs);
    }
}
END_TEST

START_TEST(test_a_batch_may_repeat_its_own_and_pending_unique_keys)
{
    static const char *const keys[] = { "new", "old", "new", "other" };
    li_id old = submit_unique("scripted", "old");
    li_invoke_options options[4];
    li_event_request requests[4];
    li_id ids[4];

    for (int i = 0; i < 4; i++) {
        li_invoke_options_init(&options[i], sizeof options[i]);
        li_event_request_init(&requests[i], sizeof requests[i]);
        options[i].unique_key = li_z(keys[i]);
        requests[i].name = li_z("scripted");
        requests[i].options = &options[i];
    }
    ck_assert_int_eq(li_event_submit_batch(w.engine, requests, 4, ids, NULL, NULL, &why), LI_OK);
    ck_assert(is_same(ids[0], submit_unique("scripted", "new")));
    ck_assert(is_same(old, submit_unique("scripted", "old")));
    advance_s(&w, 1);
    ck_assert(is_same(ids[0], ids[2]));
    ck_assert_int_eq(w.script.runs, 3);
}
END_TEST

START_TEST(test_a_unique_key_is_free_before_the_end_of_its_event_is_committed)
{
    li_id first = submit_unique("scripted", "k");

    for (int i = 0; i < 100 && w.script.runs == 0; i++)
        li_engine_step(w.engine, NULL);
    ck_assert_int_eq(outcome_of(first).state, LI_EVENT_SUCCEEDED);
    ck_assert(!is_same(first, submit_unique("scripted", "k")));
    advance_s(&w, 1);
    ck_assert_int_eq(w.script.runs, 2);
}
END_TEST

static void submit_key_when_accepted(void *result, li_status status, const li_id *id)
{
    li_invoke_options options = LI_INVOKE_OPTIONS_INIT;

    (void)status;
    (void)id;
    options.unique_key = li_z("k");
    *(li_status *)result = li_invoke_event(w.engine, "scripted", LI_Z, "{}", LI_Z, &options, NULL, NULL);
}

/* A durable queue commits both events together, and answers the second only when the first callback has returned. */
START_TEST(test_on_accepted_does_not_wait_for_an_answer_that_its_own_thread_must_give)
{
    li_invoke_options keyed = LI_INVOKE_OPTIONS_INIT;
    li_status result = LI_E_STATE;

    keyed.unique_key = li_z("k");
    ck_assert_int_eq(li_event_submit(w.engine, "scripted", LI_Z, "1", 1, NULL, submit_key_when_accepted, &result, &why),
                     LI_OK);
    ck_assert_int_eq(li_event_submit(w.engine, "scripted", LI_Z, "2", 1, &keyed, NULL, NULL, &why), LI_OK);
    advance_s(&w, 1);
    ck_assert_int_eq(result, open_storage ? LI_E_BUSY : LI_OK);
    ck_assert_int_eq(w.script.runs, 2);
}
END_TEST

enum { RACERS = 4, RACED_KEYS = 50 };

static void *submit_all_keys(void *ids)
{
    for (int i = 0; i < RACED_KEYS; i++) {
        li_invoke_options options = LI_INVOKE_OPTIONS_INIT;

        options.unique_key.ptr = (const char *)&i;
        options.unique_key.len = sizeof i;
        if (li_invoke_event(w.engine, "scripted", LI_Z, "{}", LI_Z, &options, (li_id *)ids + i, NULL) != LI_OK)
            return NULL;
    }
    return ids;
}

START_TEST(test_threads_that_race_for_a_unique_key_all_get_the_same_event)
{
    li_id ids[RACERS][RACED_KEYS];
    pthread_t threads[RACERS];
    void *result;

    for (int i = 0; i < RACERS; i++)
        ck_assert_int_eq(pthread_create(&threads[i], NULL, submit_all_keys, ids[i]), 0);
    for (int i = 0; i < RACERS; i++) {
        pthread_join(threads[i], &result);
        ck_assert_ptr_nonnull(result);
        ck_assert_mem_eq(ids[i], ids[0], sizeof ids[0]);
    }
    advance_s(&w, 1);
    ck_assert_int_eq(w.script.runs, RACED_KEYS);
}
END_TEST

START_TEST(test_failed_events_are_listed_with_their_last_error_and_redriven_or_discarded_after_a_restart)
{
    li_id first;
    li_id second;
    li_id again;

    w.script.fail_times = 6;
    first = submit("scripted", "[1]", NULL);
    advance_s(&w, 1);
    second = submit("scripted", "[2]", NULL);
    advance_s(&w, HOUR_S);
    restart();
    ck_assert_str_eq(failed_events(NULL), "scripted [2] 3 RetriesExhausted Boom: as scripted\n"
                                          "scripted [1] 3 RetriesExhausted Boom: as scripted\n");
    ck_assert_str_eq(failed_events("other"), "");
    ck_assert_int_eq(li_event_redrive(w.engine, &first, &again, &why), LI_OK);
    ck_assert_int_ne(li_event_redrive(w.engine, &first, NULL, &why), LI_OK);
    ck_assert_str_eq(failed_events("scripted"), "scripted [2] 3 RetriesExhausted Boom: as scripted\n");
    ck_assert_int_eq(li_event_discard(w.engine, &second, &why), LI_OK);
    ck_assert_int_eq(li_event_discard(w.engine, &second, &why), LI_E_NOT_FOUND);
    ck_assert_int_ne(li_event_redrive(w.engine, &second, NULL, &why), LI_OK);
    restart();
    advance_s(&w, HOUR_S);
    ck_assert_int_eq(w.script.runs, 7);
    ck_assert_int_eq(outcome_of(again).state, LI_EVENT_SUCCEEDED);
    ck_assert_str_eq(failed_events(NULL), "");
}
END_TEST

START_TEST(test_a_redriven_event_keeps_its_unique_key)
{
    li_id failed;
    li_id again;

    w.script.fail_times = 3;
    failed = submit_unique("scripted", "k");
    advance_s(&w, HOUR_S);
    restart();
    ck_assert_int_eq(li_event_redrive(w.engine, &failed, &again, &why), LI_OK);
    ck_assert(is_same(again, submit_unique("scripted", "k")));
}
END_TEST

static struct {
    int is_repaired;
    int n_run;
    int run[200];
    int n_left;
} retried;

static int32_t fail_until_repaired(li_invocation *invocation, void *environment, void *user)
{
    size_t len;
    const char *payload = li_invocation_get_payload(invocation, &len);

    (void)environment;
    (void)user;
    if (!retried.is_repaired) {
        li_invocation_no_retry(invocation);
        return LI_FAILED;
    }
    retried.run[retried.n_run++] = atoi(payload + 1);
    return LI_DONE;
}

static void count_retried(void *user, const li_retried_job *job)
{
    (void)user;
    ck_assert_int_eq(job->is_replaced, 0);
    if (job->error)
        retried.n_left++;
    advance_s(&w, 0); /* as a fast worker would, this frees the keys between the batches */
}

static li_id send_number(int number, const char *key, uint64_t delay_ms)
{
    li_invoke_options options = LI_INVOKE_OPTIONS_INIT;
    char payload[16];
    li_id id;

    snprintf(payload, sizeof payload, "[%d]", number);
    if (key)
        options.unique_key = li_z(key);
    options.delay_ms = delay_ms;
    id = submit("publish", payload, &options);
    advance_s(&w, 0);
    return id;
}

static void note_failed_count(void *n, const li_job_counts *counts)
{
    *(uint64_t *)n = counts->failed;
}

static uint64_t count_failed_jobs(const char *function)
{
    uint64_t n = 0;

    ck_assert_int_eq(li_jobs_count(w.engine, function, note_failed_count, &n, &why), LI_OK);
    return n;
}

/* All jobs are sent in one millisecond. Both those that return and those of the key fill more than a batch. */
START_TEST(test_retry_all_goes_oldest_first_and_keeps_the_older_jobs_of_a_key)
{
    enum { N = 103 };
    li_id oldest;

    memset(&retried, 0, sizeof retried);
    add_function(w.engine, "publish", fail_until_repaired, NULL);
    oldest = send_number(-1, "k", 0);
    for (int i = 0; i < N; i++) {
        send_number(i, NULL, 0);
        send_number(i + 1, "k", 0);
    }
    advance_s(&w, 1);
    ck_assert_int_eq(li_event_redrive(w.engine, &oldest, NULL, &why),
                     LI_OK); /* it fails again, and is still the oldest */
    advance_s(&w, 1);
    retried.is_repaired = 1;
    ck_assert_int_eq(li_jobs_retry_all(w.engine, NULL, count_retried, NULL, &why), LI_OK);
    ck_assert_int_eq(retried.n_run, N + 1);
    for (int i = 0; i <= N; i++)
        ck_assert_int_eq(retried.run[i], i);
    ck_assert_int_eq(retried.n_left, N);
    ck_assert_uint_eq(count_failed_jobs("publish"), N);
}
END_TEST

START_TEST(test_failed_jobs_stay_while_a_pending_job_has_their_key)
{
    li_id failed;
    li_id pending;

    memset(&retried, 0, sizeof retried);
    add_function(w.engine, "publish", fail_until_repaired, NULL);
    failed = send_number(0, "k", 0);
    send_number(1, "k", 0);
    send_number(2, "k", 0);
    pending = send_number(3, "k", 1000);
    retried.is_repaired = 1;
    ck_assert_int_eq(li_event_redrive(w.engine, &failed, NULL, &why), LI_E_CONFLICT);
    ck_assert_int_eq(li_jobs_retry_all(w.engine, "publish", count_retried, NULL, &why), LI_OK);
    ck_assert_int_eq(retried.n_left, 3);
    ck_assert_int_eq(li_event_cancel(w.engine, &pending, &why), LI_OK);
    ck_assert_int_eq(li_jobs_retry_all(w.engine, "publish", count_retried, NULL, &why), LI_OK);
    ck_assert_int_eq(retried.n_left, 3 + 2);
    ck_assert_uint_eq(count_failed_jobs("publish"), 2);
    ck_assert_int_eq(retried.n_run, 1);
    ck_assert_int_eq(retried.run[0], 2);
}
END_TEST

static li_status refuse_record(void *self, const li_record *record, li_destination_done done, void *user,
                               li_error *error)
{
    (void)self;
    (void)record;
    (void)done;
    (void)user;
    (void)error;
    return LI_E_BUSY;
}

START_TEST(test_a_redrive_loses_no_event_that_still_has_its_unique_key)
{
    static const li_destination_ops ops = { sizeof ops, 1, 0, "busy", refuse_record, NULL };
    const li_destination busy = { &ops, NULL };
    li_id id;

    ck_assert_int_eq(li_destination_add(w.engine, "app://busy", LI_Z, &busy, &why), LI_OK);
    ck_assert_int_eq(li_config_set(w.engine, "delivery.attempts", 2, &why), LI_OK);
    ck_assert_int_eq(li_config_set(w.engine, "delivery.wait_ms", 10000, &why), LI_OK);
    configure(&w, "scripted", 0, -1, NULL, "app://busy");
    w.script.fail_times = 1;
    id = submit_unique("scripted", "k");
    advance_s(&w, 1);
    ck_assert_int_eq(li_event_redrive(w.engine, &id, NULL, &why), LI_E_STATE);
    ck_assert_int_eq(why.detail, LI_DETAIL_EVENT_RUNS);
    advance_s(&w, MINUTE_S);
    why.text[0] = '\0';
    ck_assert_int_eq(li_event_redrive(w.engine, &id, NULL, &why), LI_OK);
    ck_assert_str_eq(why.text, "");
    advance_s(&w, 1);
    ck_assert_int_eq(w.script.runs, 2);
}
END_TEST

START_TEST(test_the_oldest_failed_events_are_discarded_at_either_limit)
{
    static const char *const payloads[] = { "1", "2", "3", "4" };

    configure(&w, "scripted", 0, -1, NULL, NULL);
    w.script.fail_times = -1;
    ck_assert_int_eq(li_config_set(w.engine, "failed.events", 3, &why), LI_OK);
    for (int i = 0; i < 4; i++) {
        submit("scripted", payloads[i], NULL);
        advance_s(&w, 1);
    }
    check_contains(failed_events(NULL), "scripted 2 ");
    check_lacks(failed_events(NULL), "scripted 1 ");
    ck_assert_int_eq(li_config_set(w.engine, "failed.bytes", 4, &why), LI_OK);
    submit("scripted", "555", NULL);
    advance_s(&w, 1);
    ck_assert_str_eq(failed_events(NULL), "scripted 555 1 RetriesExhausted Boom: as scripted\n"
                                          "scripted 4 1 RetriesExhausted Boom: as scripted\n");
}
END_TEST

static inline void add_job_cases(TCase *tcase)
{
    tcase_add_test(tcase, test_the_backoff_doubles_up_to_its_cap_for_days_and_survives_a_restart);
    tcase_add_test(tcase, test_more_failures_are_counted_than_fit_into_a_byte);
    tcase_add_test(tcase, test_an_event_runs_years_later_and_its_age_counts_from_then);
    tcase_add_test(tcase, test_a_delayed_event_still_expires);
    tcase_add_test(tcase, test_a_unique_key_is_taken_for_as_long_as_its_event_is_pending);
    tcase_add_test(tcase, test_a_unique_key_is_free_however_its_event_ends);
    tcase_add_test(tcase, test_a_batch_may_repeat_its_own_and_pending_unique_keys);
    tcase_add_test(tcase, test_a_unique_key_is_free_before_the_end_of_its_event_is_committed);
    tcase_add_test(tcase, test_on_accepted_does_not_wait_for_an_answer_that_its_own_thread_must_give);
    tcase_add_test(tcase, test_threads_that_race_for_a_unique_key_all_get_the_same_event);
    tcase_add_test(tcase,
                   test_failed_events_are_listed_with_their_last_error_and_redriven_or_discarded_after_a_restart);
    tcase_add_test(tcase, test_a_redriven_event_keeps_its_unique_key);
    tcase_add_test(tcase, test_retry_all_goes_oldest_first_and_keeps_the_older_jobs_of_a_key);
    tcase_add_test(tcase, test_failed_jobs_stay_while_a_pending_job_has_their_key);
    tcase_add_test(tcase, test_a_redrive_loses_no_event_that_still_has_its_unique_key);
    tcase_add_test(tcase, test_the_oldest_failed_events_are_discarded_at_either_limit);
}

#endif
