/* busy_cases.h - work that has begun ends properly, however busy the workers are. The suites of each storage run these
 * cases on a job queue with workers. They set busy.part and busy.where before busy_set_up. */
#ifndef TESTS_SUPPORT_BUSY_CASES_H
#define TESTS_SUPPORT_BUSY_CASES_H

#include "support/stepped_clock.h"
#include "support/wait.h"

#define MUST(call) ck_assert_msg((call) == LI_OK, "%s: %s", #call, rig.err.text)

static struct {
    const li_part *part;
    const char *where;
    li_engine *jobs;
    atomic_int n_entered, n_inside, n_overlaps, n_blocking, n_records;
    atomic_int is_released, is_unblocked;
    atomic_int records_seen, was_key_free; /* by the last run of look_back */
    li_invocation *_Atomic pending;
} busy;

/* The payload's first digit says what it does once it is released. */
static int32_t outlast(li_invocation *invocation, void *environment, void *user)
{
    char ending = li_invocation_get_payload(invocation, NULL)[0];
    int is_first = busy.n_entered++ == 0;

    (void)environment;
    (void)user;
    if (busy.n_inside++ > 0)
        busy.n_overlaps++;
    while (is_first && !busy.is_released)
        poll(NULL, 0, 2);
    busy.n_inside--;
    if (is_first && ending == '1')
        ck_assert(li_invocation_is_cancelled(invocation));
    if (is_first && ending == '2')
        li_invocation_snooze(invocation, 1);
    return is_first && ending == '3' ? LI_FAILED : LI_DONE;
}

static int32_t block(li_invocation *invocation, void *environment, void *user)
{
    (void)invocation;
    (void)environment;
    (void)user;
    busy.n_blocking++;
    while (!busy.is_unblocked)
        poll(NULL, 0, 2);
    return LI_DONE;
}

static int32_t give_up(li_invocation *invocation, void *environment, void *user)
{
    (void)environment;
    (void)user;
    li_invocation_no_retry(invocation);
    return LI_FAILED;
}

static int32_t go_pending(li_invocation *invocation, void *environment, void *user)
{
    (void)environment;
    (void)user;
    busy.pending = invocation;
    return LI_PENDING;
}

static int is_key_free(const char *function)
{
    li_id id;

    return li_job_find(busy.jobs, function, "key", LI_Z, &id, NULL) == LI_E_NOT_FOUND;
}

static li_status count_record(void *user, const li_record *record)
{
    (void)user;
    (void)record;
    busy.n_records++;
    return LI_OK;
}

static void busy_set_up(void)
{
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    li_destination alerts;

    rig_set_up(NULL);
    set_date((int64_t)time(NULL) * 1000);
    options.clock = rig.w.clock;
    MUST(li_jobs_open(&busy.jobs, busy.part, busy.where, NULL, &options, &rig.err));
    rig.w.engine = busy.jobs;
    MUST(li_destination_callback_new(count_record, NULL, &alerts));
    MUST(li_destination_add(busy.jobs, "alerts", LI_Z, &alerts, &rig.err));
    MUST(li_function_add(busy.jobs, "mail", note_run, NULL, &rig.err));
    MUST(li_function_add(busy.jobs, "long", block, NULL, &rig.err));
    MUST(li_function_add(busy.jobs, "charge", give_up, NULL, &rig.err));
    MUST(li_function_add(busy.jobs, "export", outlast, NULL, &rig.err));
    MUST(li_function_set_option(busy.jobs, "export", LI_OPTION_TIMEOUT_MS, 50, NULL, &rig.err));
    MUST(li_function_set_option(busy.jobs, "export", LI_OPTION_BACKOFF_MS, 1, NULL, &rig.err));
}

static void busy_tear_down(void)
{
    busy.is_released = 1;
    busy.is_unblocked = 1;
    MUST(li_engine_close(busy.jobs, 1, NULL, NULL));
    rig_tear_down();
    memset(&busy, 0, sizeof busy);
}

static li_id send_job(const char *function, const char *payload, const char *key, uint32_t flags)
{
    li_invoke_options options = LI_INVOKE_OPTIONS_INIT;
    li_id id;

    options.flags = flags;
    if (key)
        options.unique_key = li_z(key);
    MUST(li_invoke_event(busy.jobs, function, LI_Z, payload, LI_Z, &options, &id, &rig.err));
    return id;
}

static void add_counts(void *user, const li_job_counts *counts)
{
    *(uint64_t *)user += counts->due + counts->scheduled + counts->retrying + counts->running;
}

static uint64_t count_queued(const char *function)
{
    uint64_t n = 0;

    MUST(li_jobs_count(busy.jobs, function, add_counts, &n, &rig.err));
    return n;
}

static uint64_t count_errors(const char *function)
{
    li_metrics metrics = LI_METRICS_INIT;

    MUST(li_metrics_get(busy.jobs, function, LI_Z, &metrics));
    return metrics.errors;
}

/* ---- an attempt lasts until its handler returns */

/* Another job passes the one worker, which shows that it was replaced, and gives a retry the time to start. */
static void await_timeout(void)
{
    WAIT_UNTIL(li_engine_check_backends(busy.jobs, &rig.err) == LI_E_IO);
    ck_assert_str_eq(rig.err.subject, "export");
    check_contains(rig.err.text, "has timed out and still runs");
    for (int i = rig.n_runs, last = i + 3; i < last; i++) {
        send_job("mail", "{}", NULL, 0);
        WAIT_UNTIL(rig.n_runs > i);
    }
}

START_TEST(test_a_late_result_counts_unless_the_handler_was_told_or_has_failed)
{
    static const struct {
        const char *payload;
        int n_runs;
        uint64_t n_errors;
    } cases[] = { { "0", 1, 0 }, { "1", 2, 1 }, { "2", 2, 0 }, { "3", 2, 1 } };

    MUST(li_engine_start(busy.jobs, 1, &rig.err));
    send_job("export", cases[_i].payload, NULL, 0);
    await_timeout();
    ck_assert_int_eq(busy.n_entered, 1);
    busy.is_released = 1;
    WAIT_UNTIL(count_queued("export") == 0);
    ck_assert_int_eq(busy.n_entered, cases[_i].n_runs);
    ck_assert_uint_eq(count_errors("export"), cases[_i].n_errors);
    ck_assert_int_eq(busy.n_overlaps, 0);
    MUST(li_engine_check_backends(busy.jobs, &rig.err));
}
END_TEST

START_TEST(test_a_job_that_has_timed_out_keeps_its_key_and_holds_its_successor)
{
    li_id first;
    li_id duplicate;

    MUST(li_engine_start(busy.jobs, 1, &rig.err));
    first = send_job("export", "0", "key", 0);
    await_timeout();
    duplicate = send_job("export", "0", "key", 0);
    ck_assert_mem_eq(&duplicate, &first, sizeof first);
    send_job("export", "0", "key", LI_INVOKE_REPLACE);
    await_timeout();
    ck_assert_int_eq(busy.n_entered, 1);
    busy.is_released = 1;
    WAIT_UNTIL(busy.n_entered == 2 && count_queued("export") == 0);
    ck_assert_int_eq(busy.n_overlaps, 0);
}
END_TEST

START_TEST(test_a_job_that_has_timed_out_keeps_its_place_in_a_limit)
{
    MUST(li_function_set_option(busy.jobs, "export", LI_OPTION_CONCURRENCY, 1, NULL, &rig.err));
    MUST(li_engine_start(busy.jobs, 1, &rig.err));
    send_job("export", "0", NULL, 0);
    send_job("export", "0", NULL, 0);
    await_timeout();
    ck_assert_int_eq(busy.n_entered, 1);
    busy.is_released = 1;
    WAIT_UNTIL(count_queued("export") == 0);
    ck_assert_int_eq(busy.n_entered, 2);
}
END_TEST

/* ---- work that calls no handler needs no worker */

static void occupy_the_worker(void)
{
    send_job("long", "{}", NULL, 0);
    WAIT_UNTIL(busy.n_blocking == 1);
}

static int32_t look_back(li_invocation *invocation, void *environment, void *user)
{
    busy.records_seen = busy.n_records;
    busy.was_key_free = is_key_free("charge");
    return block(invocation, environment, user);
}

START_TEST(test_a_job_frees_its_key_and_sends_its_record_before_its_worker_takes_another)
{
    MUST(li_function_add(busy.jobs, "next", look_back, NULL, &rig.err));
    MUST(li_function_set_option(busy.jobs, "charge", LI_OPTION_ON_FAILURE, 0, "alerts", &rig.err));
    MUST(li_jobs_set_priority(busy.jobs, "charge", 1, &rig.err));
    send_job("charge", "{}", "key", 0);
    send_job("next", "{}", NULL, 0);
    MUST(li_engine_start(busy.jobs, 1, &rig.err));
    WAIT_UNTIL(busy.n_blocking == 1);
    WAIT_UNTIL(busy.n_records == 1 && is_key_free("charge"));
    ck_assert_int_eq(busy.records_seen, 1);
    ck_assert(busy.was_key_free);
}
END_TEST

static _Atomic(li_destination_done) slow_done;
static void *_Atomic slow_user;

static li_status put_slowly(void *self, const li_record *record, li_destination_done done, void *user, li_error *err)
{
    (void)self;
    (void)record;
    (void)err;
    slow_user = user;
    slow_done = done;
    return LI_OK;
}

START_TEST(test_a_slow_server_as_destination_holds_neither_the_key_nor_a_worker)
{
    static const li_destination_ops ops = { sizeof ops, 1, LI_DESTINATION_DURABLE, "slow", put_slowly, NULL };
    li_event_counts counts = LI_EVENT_COUNTS_INIT;

    MUST(li_destination_add(busy.jobs, "slow", LI_Z, &(li_destination){ &ops, NULL }, &rig.err));
    MUST(li_function_set_option(busy.jobs, "charge", LI_OPTION_ON_FAILURE, 0, "slow", &rig.err));
    MUST(li_jobs_set_priority(busy.jobs, "charge", 1, &rig.err));
    send_job("charge", "{}", "key", 0);
    MUST(li_engine_start(busy.jobs, 1, &rig.err));
    occupy_the_worker();
    WAIT_UNTIL(slow_done != NULL && is_key_free("charge"));
    slow_done(slow_user, LI_OK);
    slow_done = NULL;
    WAIT_UNTIL(li_event_count(busy.jobs, &counts) == LI_OK && counts.pending + counts.leased == 1);
}
END_TEST

START_TEST(test_a_pending_job_ends_while_the_worker_is_busy)
{
    MUST(li_function_add(busy.jobs, "later", go_pending, NULL, &rig.err));
    MUST(li_function_set_option(busy.jobs, "later", LI_OPTION_ON_SUCCESS, 0, "alerts", &rig.err));
    MUST(li_engine_start(busy.jobs, 1, &rig.err));
    send_job("later", "{}", "key", 0);
    WAIT_UNTIL(busy.pending != NULL);
    occupy_the_worker();
    MUST(li_invocation_respond(busy.pending, "{}", LI_Z));
    WAIT_UNTIL(busy.n_records == 1 && is_key_free("later"));
}
END_TEST

START_TEST(test_a_schedule_queues_its_run_while_the_worker_is_busy)
{
    time_t soon = (time_t)(li_engine_now_ms(busy.jobs) / 1000 + 1);
    char expression[40];
    struct tm parts;

    MUST(li_engine_start(busy.jobs, 1, &rig.err));
    occupy_the_worker();
    strftime(expression, sizeof expression, "at(%Y-%m-%dT%H:%M:%S)", gmtime_r(&soon, &parts));
    MUST(li_function_on_schedule(busy.jobs, "mail", expression, &rig.err));
    WAIT_UNTIL(count_queued("mail") == 1);
    busy.is_unblocked = 1;
    WAIT_UNTIL(rig.n_runs == 1);
}
END_TEST

static void busy_add_cases(TCase *c)
{
    tcase_set_timeout(c, 120);
    tcase_add_loop_test(c, test_a_late_result_counts_unless_the_handler_was_told_or_has_failed, 0, 4);
    tcase_add_test(c, test_a_job_that_has_timed_out_keeps_its_key_and_holds_its_successor);
    tcase_add_test(c, test_a_job_that_has_timed_out_keeps_its_place_in_a_limit);
    tcase_add_test(c, test_a_job_frees_its_key_and_sends_its_record_before_its_worker_takes_another);
    tcase_add_test(c, test_a_slow_server_as_destination_holds_neither_the_key_nor_a_worker);
    tcase_add_test(c, test_a_pending_job_ends_while_the_worker_is_busy);
    tcase_add_test(c, test_a_schedule_queues_its_run_while_the_worker_is_busy);
}

#endif
