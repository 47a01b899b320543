/* operation_cases.h - counting, listing, showing, hastening and cancelling jobs, with each of the three storages. */
#ifndef TESTS_SUPPORT_OPERATION_CASES_H
#define TESTS_SUPPORT_OPERATION_CASES_H

#include "support/jobs.h"

#define DONE(call) ck_assert_msg((call) == LI_OK, "%s: %s", #call, why.text)

static inline void append_text(char *text, size_t size, const char *more)
{
    ck_assert_uint_lt(strlen(text) + strlen(more), size);
    memcpy(text + strlen(text), more, strlen(more) + 1);
}

/* ---- a function whose jobs run until the test ends them */

static struct {
    li_invocation *invocation; /* of the last job that has started */
    char payloads[200];        /* of all that have, each followed by a space */
} pending;

static inline int32_t stay_pending(li_invocation *invocation, void *environment, void *user)
{
    size_t len;
    const char *payload = li_invocation_get_payload(invocation, &len);
    char text[40];

    (void)environment;
    (void)user;
    snprintf(text, sizeof text, "%.*s ", (int)len, payload);
    append_text(pending.payloads, sizeof pending.payloads, text);
    pending.invocation = invocation;
    return LI_PENDING;
}

static inline void add_slow(void)
{
    memset(&pending, 0, sizeof pending);
    add_function(w.engine, "slow", stay_pending, NULL);
}

static inline void run_due(void)
{
    DONE(li_engine_run_until_idle(w.engine, NULL));
}

static inline void end_slow(int has_failed)
{
    DONE(has_failed ? li_invocation_fail(pending.invocation, "Slow", "gave up")
                    : li_respond(pending.invocation, "1", 1));
    run_due();
}

static inline li_id submit_after(const char *name, const char *payload, uint64_t delay_s)
{
    li_invoke_options options = LI_INVOKE_OPTIONS_INIT;

    options.delay_ms = delay_s * 1000;
    return submit(name, payload, &options);
}

static inline void set_retries(const char *name, int64_t retries)
{
    li_event_config config = LI_EVENT_CONFIG_INIT;

    config.max_retries = retries;
    config.max_age_s = LI_UNLIMITED;
    config.backoff_ms = HOUR_S * 1000;
    put_config(name, &config);
}

/* ---- what the operations show, as text */

static char shown[8000];

static inline void show_counts(void *user, const li_job_counts *c)
{
    char line[200];

    (void)user;
    snprintf(line, sizeof line, "%s%s %d %d %d %d %d %ds\n", c->function, c->is_paused ? " paused" : "", (int)c->due,
             (int)c->scheduled, (int)c->retrying, (int)c->running, (int)c->failed,
             c->oldest_due_ms ? (int)((li_engine_now_ms(w.engine) - c->oldest_due_ms) / 1000) : -1);
    append_text(shown, sizeof shown, line);
}

/* A line for each function: due, scheduled, retrying, running, failed, and the age of the oldest due job. */
static inline const char *counts_of(const char *name)
{
    shown[0] = '\0';
    DONE(li_jobs_count(w.engine, name, show_counts, NULL, &why));
    return shown;
}

static inline void show_job(void *user, const li_job *job)
{
    char line[1000];
    int64_t due_s = job->due_ms ? ((int64_t)job->due_ms - (int64_t)li_engine_now_ms(w.engine)) / 1000 : 0;

    (void)user;
    snprintf(line, sizeof line, "%s %.*s attempts=%u due=%+d key=%.*s %s: %s", li_job_state_name(job->state),
             (int)job->payload.len, job->payload.ptr, job->attempts, (int)due_s, (int)job->unique_key.len,
             job->unique_key.ptr, job->error_type, job->error_message);
    append_text(shown, sizeof shown, line);
}

static inline const char *job_text(li_id id)
{
    shown[0] = '\0';
    DONE(li_job_get(w.engine, &id, show_job, NULL, &why));
    return shown;
}

static inline void show_payload(void *user, const li_job *job)
{
    char text[LI_QUEUE_PREVIEW + 2];

    ck_assert_int_eq(job->state, *(const int32_t *)user);
    ck_assert_uint_le(job->payload.len, LI_QUEUE_PREVIEW);
    snprintf(text, sizeof text, "%.*s ", (int)job->payload.len, job->payload.ptr);
    append_text(shown, sizeof shown, text);
}

/* The payloads of all pages, with a bar after each page. */
static inline const char *pages_of(const char *name, int32_t state, size_t max)
{
    char cursor[LI_JOBS_CURSOR_SIZE] = "";

    shown[0] = '\0';
    do {
        DONE(li_jobs_list(w.engine, name, state, cursor, max, show_payload, &state, &why));
        append_text(shown, sizeof shown, "|");
    } while (cursor[0]);
    return shown;
}

/* ---- the cases */

START_TEST(test_jobs_are_counted_and_listed_by_function_and_state)
{
    add_slow();
    submit("slow", "0", NULL);
    w.script.fail_times = -1;
    set_retries("scripted", 0);
    for (char payload[] = "1"; payload[0] <= '3'; payload[0]++) {
        submit("scripted", payload, NULL);
        advance_s(&w, 1);
    }
    set_retries("scripted", 5);
    submit("scripted", "4", NULL);
    run_due();
    DONE(li_function_pause(w.engine, "scripted", LI_Z, &why));
    submit_after("scripted", "7", 500);
    submit_after("scripted", "6", 400);
    submit_after("scripted", "52", 20);
    submit("scripted", "50", NULL);
    submit("scripted:$LATEST", "53", NULL);
    submit("scripted", "51", NULL);
    advance_s(&w, 30);
    ck_assert_str_eq(counts_of(NULL), "scripted paused 4 2 1 0 3 30s\nslow 0 0 0 1 0 -1s\n");
    ck_assert_str_eq(pages_of("slow", LI_JOB_RUNNING, 5), "0 |");
    ck_assert_str_eq(pages_of("slow", LI_JOB_DUE, 5), "|");
    end_slow(0);
    restart();
    ck_assert_str_eq(counts_of("scripted"), "scripted paused 4 2 1 0 3 30s\n");
    ck_assert_str_eq(pages_of("scripted", LI_JOB_DUE, 2), "50 51 |52 53 ||");
    ck_assert_str_eq(pages_of("scripted", LI_JOB_DUE, 3), "50 51 52 |53 |");
    ck_assert_str_eq(pages_of("scripted", LI_JOB_SCHEDULED, 1), "6 |7 ||");
    ck_assert_str_eq(pages_of("scripted", LI_JOB_RETRYING, 9), "4 |");
    ck_assert_str_eq(pages_of("scripted", LI_JOB_FAILED, 2), "3 2 |1 |");
    ck_assert_str_eq(pages_of("other", LI_JOB_FAILED, 2), "|");
    ck_assert_int_eq(li_jobs_count(w.engine, "other", show_counts, NULL, &why), LI_E_NOT_FOUND);
}
END_TEST

/* In the second round, the payload's row is missing, as after the import of a damaged file's export. */
START_TEST(test_a_failed_job_with_a_damaged_payload_is_listed_without_it)
{
    li_store_change damage = { .table = { "failed-payload", 14 }, .value = { "{}", 2 }, .is_removal = _i };
    char key[LI_ID_TEXT_SIZE];
    li_id ids[3];

    w.script.fail_times = -1;
    set_retries("scripted", 0);
    for (int i = 0; i < 3; i++) {
        ids[i] = submit("scripted", "7", NULL);
        advance_s(&w, 1);
    }
    li_id_format(&ids[1], key);
    damage.key = (li_slice){ key, strlen(key) };
    DONE(li_settings_write(w.engine, &damage, 1, &why));
    ck_assert_str_eq(pages_of("scripted", LI_JOB_FAILED, 5), "7  7 |");
    ck_assert_int_ne(li_job_get(w.engine, &ids[1], show_job, NULL, &why), LI_OK);
    DONE(li_event_discard(w.engine, &ids[1], &why));
    ck_assert_str_eq(pages_of("scripted", LI_JOB_FAILED, 5), "7 7 |");
}
END_TEST

static inline void cancel_or_discard(void *user, const li_job *job)
{
    ++*(int *)user;
    DONE(job->state == LI_JOB_FAILED ? li_event_discard(w.engine, &job->id, &why)
                                     : li_job_cancel(w.engine, &job->id, NULL, &why));
}

START_TEST(test_a_cursor_outlasts_its_job_and_equal_times)
{
    const int32_t states[] = { LI_JOB_DUE, LI_JOB_FAILED };

    w.script.fail_times = -1;
    set_retries("scripted", 0);
    for (int i = 0; i < 100; i++) {
        submit("scripted", "{}", NULL);
        if (i < 50)
            run_due();
    }
    for (size_t i = 0; i < 2; i++) {
        char cursor[LI_JOBS_CURSOR_SIZE] = "";
        int n = 0;

        do {
            DONE(li_jobs_list(w.engine, "scripted", states[i], cursor, 7, cancel_or_discard, &n, &why));
        } while (cursor[0]);
        ck_assert_int_eq(n, 50);
    }
    ck_assert_str_eq(counts_of(NULL), "scripted 0 0 0 0 0 -1s\n");
}
END_TEST

START_TEST(test_a_page_has_the_beginning_of_a_payload_and_one_job_all_of_it)
{
    char payload[600];
    li_id id;

    memset(payload, '7', sizeof payload - 1);
    payload[sizeof payload - 1] = '\0';
    id = submit("scripted", payload, NULL);
    ck_assert_uint_eq(strlen(pages_of("scripted", LI_JOB_DUE, 9)), LI_QUEUE_PREVIEW + 2);
    check_contains(job_text(id), payload);
    run_due();
    ck_assert_int_eq(li_job_get(w.engine, &id, show_job, NULL, &why), LI_E_NOT_FOUND);
    check_contains(why.text, "has already finished");
}
END_TEST

START_TEST(test_a_waiting_job_shows_its_last_error_also_after_a_restart)
{
    li_id id;

    add_slow();
    set_retries("slow", 2);
    id = submit_unique("slow", "k");
    ck_assert_str_eq(job_text(id), "due {} attempts=0 due=+0 key=k : ");
    run_due();
    end_slow(1);
    ck_assert_str_eq(job_text(id), "retrying {} attempts=1 due=+3600 key=k Slow: gave up");
    restart();
    add_slow();
    ck_assert_str_eq(job_text(id), "retrying {} attempts=1 due=+3600 key=k Slow: gave up");
    advance_s(&w, HOUR_S);
    ck_assert_str_eq(job_text(id), "running {} attempts=1 due=+0 key=k Slow: gave up");
    advance_s(&w, TIMEOUT_MS / 1000);
    li_respond(pending.invocation, "1", 1);
    check_contains(job_text(id), "retrying {} attempts=2 due=+7200 key=k Sandbox.Timedout: ");
    advance_s(&w, 2 * HOUR_S);
    end_slow(1);
    ck_assert_str_eq(job_text(id), "failed {} attempts=3 due=+0 key=k Slow: gave up");
}
END_TEST

START_TEST(test_a_job_runs_now_ahead_of_the_backlog_and_keeps_its_attempts)
{
    li_id id;

    add_slow();
    set_retries("slow", 5);
    id = submit("slow", "1", NULL);
    run_due();
    ck_assert_int_eq(li_job_run_now(w.engine, &id, &why), LI_E_STATE);
    end_slow(1);
    DONE(li_function_pause(w.engine, "slow", LI_Z, &why));
    submit("slow", "2", NULL);
    advance_s(&w, 10);
    DONE(li_job_run_now(w.engine, &id, &why));
    restart();
    add_slow();
    DONE(li_function_set_concurrency(w.engine, "slow", LI_Z, 1, &why));
    DONE(li_function_resume(w.engine, "slow", LI_Z, &why));
    run_due();
    ck_assert_str_eq(pending.payloads, "1 ");
    ck_assert_uint_eq(li_invocation_get_attempt(pending.invocation), 2);
    end_slow(0);
}
END_TEST

START_TEST(test_all_jobs_of_a_state_run_now)
{
    uint64_t n;

    add_slow();
    set_retries("slow", 5);
    submit("slow", "1", NULL);
    run_due();
    end_slow(1);
    submit_after("slow", "2", HOUR_S);
    DONE(li_jobs_run_all_now(w.engine, "slow", LI_JOB_RETRYING, &n, &why));
    ck_assert_uint_eq(n, 1);
    run_due();
    end_slow(1);
    ck_assert_str_eq(pending.payloads, "1 1 ");
    DONE(li_jobs_run_all_now(w.engine, "slow", LI_JOB_SCHEDULED, NULL, &why));
    restart();
    ck_assert_str_eq(counts_of("slow"), "slow 1 0 1 0 0 0s\n");
    DONE(li_jobs_run_all_now(w.engine, "unknown", LI_JOB_SCHEDULED, &n, &why));
    ck_assert_uint_eq(n, 0);
    ck_assert_int_eq(li_jobs_run_all_now(w.engine, "slow", LI_JOB_FAILED, &n, &why), LI_E_VALIDATION);
}
END_TEST

START_TEST(test_a_cancelled_handler_sees_it_and_its_job_is_neither_retried_nor_kept)
{
    for (int retries = 0; retries < 2; retries++) {
        int32_t was_running = 0;
        li_id id;

        add_slow();
        set_retries("slow", retries);
        id = submit("slow", "1", NULL);
        run_due();
        ck_assert(!li_invocation_is_cancelled(pending.invocation));
        ck_assert_int_eq(li_event_cancel(w.engine, &id, &why), LI_E_STATE);
        DONE(li_job_cancel(w.engine, &id, &was_running, &why));
        ck_assert_int_eq(was_running, 1);
        advance_s(&w, 5);
        ck_assert(li_invocation_is_cancelled(pending.invocation));
        end_slow(1);
        ck_assert_int_eq(outcome_of(id).drop_reason, LI_DROP_CANCELLED);
        ck_assert_str_eq(counts_of("slow"), "slow 0 0 0 0 0 -1s\n");
        ck_assert_int_eq(li_job_cancel(w.engine, &id, NULL, &why), LI_E_STATE);
    }
}
END_TEST

static inline li_status count_request(void *n, const li_store_change *row)
{
    (void)row;
    ++*(int *)n;
    return LI_OK;
}

static inline int n_cancel_requests(void)
{
    int n = 0;

    DONE(li_settings_watch(w.engine, "shared-cancelled", count_request, &n, &why));
    li_settings_unwatch(w.engine, &n);
    return n;
}

START_TEST(test_a_cancelled_job_that_succeeds_has_succeeded_and_leaves_no_request)
{
    li_id id;

    add_slow();
    id = submit("slow", "1", NULL);
    run_due();
    DONE(li_job_cancel(w.engine, &id, NULL, &why));
    ck_assert_int_eq(n_cancel_requests(), 1);
    end_slow(0);
    ck_assert_int_eq(outcome_of(id).state, LI_EVENT_SUCCEEDED);
    advance_s(&w, 2);
    ck_assert_int_eq(n_cancel_requests(), 0);
}
END_TEST

START_TEST(test_a_bad_request_for_a_page_says_what_is_right)
{
    char cursor[LI_JOBS_CURSOR_SIZE] = "12.x";
    int32_t state = LI_JOB_DUE;

    ck_assert_int_eq(li_jobs_list(w.engine, "scripted", state, cursor, 1, show_payload, &state, &why), LI_E_VALIDATION);
    check_contains(why.text, "come from the previous page");
    cursor[0] = '\0';
    ck_assert_int_eq(li_jobs_list(w.engine, "scripted", 9, cursor, 1, show_payload, &state, &why), LI_E_VALIDATION);
    ck_assert_int_eq(li_jobs_list(w.engine, "scripted", state, cursor, 1001, show_payload, &state, &why),
                     LI_E_VALIDATION);
    check_contains(why.text, "1 to 1000 jobs");
    ck_assert_int_eq(li_jobs_list(w.engine, "a b", state, cursor, 1, show_payload, &state, &why), LI_E_VALIDATION);
}
END_TEST

static inline void add_operation_cases(TCase *tcase)
{
    tcase_add_test(tcase, test_jobs_are_counted_and_listed_by_function_and_state);
    tcase_add_loop_test(tcase, test_a_failed_job_with_a_damaged_payload_is_listed_without_it, 0, 2);
    tcase_add_test(tcase, test_a_cursor_outlasts_its_job_and_equal_times);
    tcase_add_test(tcase, test_a_page_has_the_beginning_of_a_payload_and_one_job_all_of_it);
    tcase_add_test(tcase, test_a_waiting_job_shows_its_last_error_also_after_a_restart);
    tcase_add_test(tcase, test_a_job_runs_now_ahead_of_the_backlog_and_keeps_its_attempts);
    tcase_add_test(tcase, test_all_jobs_of_a_state_run_now);
    tcase_add_test(tcase, test_a_cancelled_handler_sees_it_and_its_job_is_neither_retried_nor_kept);
    tcase_add_test(tcase, test_a_cancelled_job_that_succeeds_has_succeeded_and_leaves_no_request);
    tcase_add_test(tcase, test_a_bad_request_for_a_page_says_what_is_right);
}

#endif
