/* test_postgres_order.c - jobs with one order key start one at a time, in the order of their commits, in all processes.
 *
 * To show that a job does not start, a test sends a later job with another key, and waits until that has finished. */
#include "support/postgres_tenants.h"

static const char *const levels[] = { "BEGIN", "BEGIN ISOLATION LEVEL REPEATABLE READ",
                                      "BEGIN ISOLATION LEVEL SERIALIZABLE" };
enum { N_LEVELS = 3 };

static li_invoke_options in_order(const char *key)
{
    li_invoke_options options = LI_INVOKE_OPTIONS_INIT;

    options.order_key = li_z(key);
    return options;
}

static void send_ordered(process *p, const char *key, int number)
{
    li_invoke_options options = in_order(key);

    OK(try_send(p, "task", number, &options));
}

static void send_unique(process *p, const char *order_key, const char *unique_key, int number)
{
    li_invoke_options options = in_order(order_key);

    options.unique_key = li_z(unique_key);
    OK(try_send(p, "task", number, &options));
}

static void send_three(void)
{
    for (int number = 1; number <= 3; number++)
        send_ordered(&sender, "k", number);
}

static void start_both(void)
{
    start_jobs(&one);
    start_jobs(&two);
}

/* Runs the job 9 under another key, after which n_left jobs are stored and have started as expected. */
static void assert_stuck(int64_t n_left, const char *expected)
{
    send_ordered(&sender, "other", 9);
    WAIT_UNTIL(jobs[9].n_starts == 1 && n_stored() == n_left);
    assert_starts(expected);
}

/* ---- the life of a job */

START_TEST(test_a_running_job_holds_up_only_its_key)
{
    jobs[1].is_held = 1;
    send_three();
    start_both();
    WAIT_UNTIL(n_starts == 1);
    assert_stuck(3, "1 9 ");
    jobs[1].is_held = 0;
    await_all("1 9 2 3 ");
    WAIT_UNTIL(ask_number("SELECT count(*) FROM lambdainvoke.order_change") == 0);
}
END_TEST

START_TEST(test_a_retry_or_a_snooze_keeps_its_place)
{
    jobs[1].n_failures = _i == 0;
    jobs[1].n_snoozes = _i == 1;
    send_three();
    start_both();
    WAIT_UNTIL(n_starts == 1 && ask_number("SELECT count(*) FROM lambdainvoke.event WHERE lease <> 0") == 0);
    assert_stuck(3, "1 9 ");
    OK(li_job_run_now(sender.engine, &jobs[1].id, &why));
    await_all("1 9 1 2 3 ");
}
END_TEST

START_TEST(test_run_now_does_not_let_a_job_overtake)
{
    li_invoke_options later = in_order("k");

    later.delay_ms = HOUR_MS;
    OK(try_send(&sender, "task", 1, &later));
    OK(try_send(&sender, "task", 2, &later));
    send_ordered(&sender, "k", 3);
    start_both();
    OK(li_job_run_now(sender.engine, &jobs[2].id, &why));
    assert_stuck(3, "9 ");
    OK(li_job_run_now(sender.engine, &jobs[1].id, &why));
    await_all("9 1 2 3 ");
}
END_TEST

START_TEST(test_any_job_of_a_key_can_be_cancelled)
{
    static const char *const expected[] = { "2 3 ", "1 3 ", "1 2 " };

    send_three();
    OK(li_job_cancel(sender.engine, &jobs[1 + _i].id, NULL, &why));
    start_both();
    await_all(expected[_i]);
}
END_TEST

START_TEST(test_a_purge_removes_the_waiting_jobs_and_frees_the_key)
{
    uint64_t n_purged;

    for (int number = 1; number <= 600; number++)
        send_ordered(&sender, number % 2 ? "k" : "l", number);
    OK(li_function_purge(sender.engine, "task", LI_Z, NULL, 0, &n_purged, &why));
    ck_assert_uint_eq(n_purged, 600);
    send_three();
    start_both();
    await_all("1 2 3 ");
}
END_TEST

START_TEST(test_a_quarantined_job_frees_its_key)
{
    send_three();
    run_sql("UPDATE lambdainvoke.event SET payload = '7' WHERE payload = '1'");
    start_both();
    await_all("2 3 ");
    ck_assert_int_eq(ask_number("SELECT count(*) FROM lambdainvoke.aside"), 1);
}
END_TEST

static void start_first_job(void)
{
    jobs[1].is_held = 1;
    start_jobs(&one);
    WAIT_UNTIL(n_starts == 1);
}

START_TEST(test_the_job_of_a_killed_process_runs_again_before_the_next)
{
    send_three();
    run_and_kill(start_first_job);
    start_both();
    await_all("1 2 3 ");
}
END_TEST

/* As if a process had died between its commit and the release. */
START_TEST(test_a_poll_releases_a_key_that_nobody_has_released)
{
    li_invoke_options later = in_order("k");

    later.delay_ms = HOUR_MS;
    OK(try_send(&sender, "task", 1, &later));
    send_ordered(&sender, "k", 2);
    start_both();
    run_sql("DELETE FROM lambdainvoke.event WHERE payload = '1'");
    await_all("2 ");
}
END_TEST

static void keep_job(void *user, const li_job *job)
{
    *(li_job *)user = *job;
}

START_TEST(test_a_waiting_job_is_scheduled_and_names_the_first)
{
    li_job job;

    send_three();
    OK(li_job_get(sender.engine, &jobs[3].id, keep_job, &job, &why));
    ck_assert_int_eq(job.state, LI_JOB_SCHEDULED);
    ck_assert_mem_eq(&job.waits_for, &jobs[1].id, sizeof(li_id));
    OK(li_job_get(sender.engine, &jobs[1].id, keep_job, &job, &why));
    ck_assert_int_eq(job.state, LI_JOB_DUE);
    ck_assert_mem_eq(&job.waits_for, &(li_id){ { 0 } }, sizeof(li_id));
}
END_TEST

/* ---- other keys */

START_TEST(test_one_batch_keeps_its_order_with_unique_and_idempotency_keys)
{
    static const char *const payloads[] = { "1", "2", "3", "4", "5", "6", "7" };
    li_invoke_options options[7];
    li_event_request requests[7];

    for (size_t i = 0; i < 7; i++) {
        options[i] = in_order("k");
        requests[i] = (li_event_request){ sizeof requests[i], li_z("task"), li_z(payloads[i]), &options[i] };
    }
    options[0].unique_key = li_z("z");
    options[1].idempotency_key = li_z("y");
    options[3].unique_key = li_z("a");
    options[4].unique_key = li_z("z"); /* a duplicate */
    options[5].idempotency_key = li_z("b");
    OK(li_invoke_events(sender.engine, requests, 7, NULL, NULL, &why));
    start_both();
    await_all("1 2 3 4 6 7 ");
}
END_TEST

static void send_follower(li_invocation *invocation, int number)
{
    (void)invocation;
    if (number == 1)
        send_unique(&one, "l", "u", 2);
}

/* The follower 2 waits both for its sender 1 and for the job 3 of its own key, whichever ends first. */
START_TEST(test_a_follower_waits_for_its_sender_and_for_its_key)
{
    jobs[1].is_held = 1;
    jobs[3].is_held = 1;
    inside_job = send_follower;
    start_jobs(&one);
    send_ordered(&sender, "l", 3);
    WAIT_UNTIL(n_starts == 1);
    send_unique(&sender, "k", "u", 1);
    WAIT_UNTIL(n_stored() == 3);
    send_ordered(&sender, "l", 4);
    jobs[_i ? 1 : 3].is_held = 0;
    WAIT_UNTIL(n_stored() == 3);
    assert_stuck(3, "3 1 9 ");
    jobs[_i ? 3 : 1].is_held = 0;
    await_all("3 1 9 2 4 ");
}
END_TEST

START_TEST(test_a_replaced_job_leaves_its_key)
{
    static const char *const expected[] = { "2 3 ", "1 3 " };
    li_invoke_options replacing = LI_INVOKE_OPTIONS_INIT;

    send_unique(&sender, "k", "u1", 1);
    send_unique(&sender, "k", "u2", 2);
    send_ordered(&sender, "k", 3);
    replacing.flags = LI_INVOKE_REPLACE;
    replacing.unique_key = li_z(_i ? "u2" : "u1");
    replacing.delay_ms = HOUR_MS;
    OK(try_send(&sender, "task", 5, &replacing));
    start_both();
    WAIT_UNTIL(n_stored() == 1);
    assert_starts(expected[_i]);
    OK(li_job_run_now(sender.engine, &jobs[5].id, &why));
    WAIT_UNTIL(jobs[5].n_starts == 1);
}
END_TEST

static void count_answer(void *user, li_status status, const li_id *id)
{
    (void)id;
    ck_assert_int_eq(status, LI_OK);
    ++*(atomic_int *)user;
}

/* The session has judged its unique key, so the put of the job 1 is held until the rollback. */
START_TEST(test_no_put_overtakes_a_held_one)
{
    static const char *const payloads[] = { "1", "2", "3" };
    static atomic_int n_answers;

    start_jobs(&one);
    EXPECT(app, "BEGIN; SET CONSTRAINTS ALL IMMEDIATE", "");
    SUBMIT(app, "'task', '7', '0', 'u'");
    for (size_t i = 0; i < 3; i++) {
        li_invoke_options options = in_order("k");

        if (i == 0)
            options.unique_key = li_z("u");
        OK(li_event_submit(one.engine, "task", LI_Z, payloads[i], LI_Z, &options, count_answer, &n_answers, &why));
    }
    send_ordered(&one, "other", 9);
    await_all("9 ");
    EXPECT(app, "ROLLBACK", "");
    WAIT_UNTIL(n_answers == 3);
    await_all("9 1 2 3 ");
}
END_TEST

/* ---- submit */

START_TEST(test_submits_run_in_the_order_of_their_commits)
{
    jobs[1].is_held = 1;
    start_both();
    send_ordered(&sender, "k", 1);
    EXPECT(app, levels[_i], "");
    SUBMIT(app, "'task', '4', order_key => 'k'");
    SUBMIT(app, "'task', '5', order_key => 'k', unique_key => 'u'");
    SUBMIT(app, "'task', '7', order_key => 'k', unique_key => 'u'");
    SUBMIT(app, "'task', '6', order_key => 'k', delay => '10 ms'");
    SUBMIT(other, "'task', '2', order_key => 'k'");
    send_ordered(&sender, "k", 3);
    EXPECT(app, "COMMIT", "");
    jobs[1].is_held = 0;
    await_all("1 2 3 4 5 6 ");
}
END_TEST

/* The transaction's snapshot still shows the job 1, and the tenant's lane is new. */
START_TEST(test_an_open_transaction_delays_no_job)
{
    send_ordered(&sender, "k", 1);
    EXPECT(app, levels[_i], "");
    SUBMIT(app, "'task', '4', order_key => 'k'");
    SUBMIT(app, "'task@a', '4', order_key => 'k'");
    send_ordered(&sender, "k", 2);
    start_both();
    await_all("1 2 ");
    SUBMIT(other, "'task@b', '3', order_key => 'k'");
    await_all("1 2 3 ");
    EXPECT(app, "COMMIT", "");
    await_all("1 2 3 4 4 ");
}
END_TEST

/* The job 2 draws its place before the job 1, and is committed while that runs. */
START_TEST(test_a_slow_commit_does_not_start_a_second_job_and_is_not_skipped)
{
    jobs[1].is_held = 1;
    start_both();
    send_ordered(&sender, "k", 0);
    EXPECT(app, "BEGIN; SET CONSTRAINTS ALL IMMEDIATE", "");
    SUBMIT(app, "'task', '2', order_key => 'k'");
    send_ordered(&sender, "k", 1);
    WAIT_UNTIL(n_starts == 2);
    EXPECT(app, "COMMIT", "");
    send_ordered(&sender, "k", 3);
    assert_stuck(3, "0 1 9 ");
    jobs[1].is_held = 0;
    await_all("0 1 9 2 3 ");
}
END_TEST

/* The changes of such keys remain until their first jobs end. They are more than one poll reads. */
START_TEST(test_many_keys_with_a_slow_commit_hold_up_no_other_key)
{
    static const char many[] =
        "SELECT count(lambdainvoke.submit('task', '0', delay => '1 hour', order_key => 'a' || i)) "
        "FROM generate_series(1, 5000) i";

    start_both();
    send_ordered(&sender, "k", 1);
    await_all("1 ");
    EXPECT(app, "BEGIN; SET CONSTRAINTS ALL IMMEDIATE", "");
    EXPECT(app, many, "5000");
    EXPECT(other, many, "5000");
    WAIT_UNTIL(ask_number("SELECT count(*) FROM lambdainvoke.order_change") == 0);
    EXPECT(app, "COMMIT", "");
    SUBMIT(other, "'task', '2', order_key => 'z'");
    WAIT_UNTIL(jobs[2].n_starts == 1);
}
END_TEST

START_TEST(test_the_calls_of_earlier_releases_choose_their_own_form_of_submit)
{
    run_sql(
        "REVOKE ALL ON FUNCTION lambdainvoke.submit(lambdainvoke.function_name, json, interval, text, boolean, text) "
        "FROM PUBLIC");
    SUBMIT(app, "'task', '1'");
    SUBMIT(app, "'task'::varchar, '1', '5 minutes'");
    SUBMIT(app, "'task'::text, '1', '0', 'u'");
    SUBMIT(app, "'task', '1', '0', 'v', 'true'");
    SUBMIT(app, "function => 'task', payload => '1', delay => '0', unique_key => 'w'");
    EXPECT(app, "PREPARE p AS SELECT submit($1, $2, $3, $4, $5) IS NULL; EXECUTE p('task', '1', '0', 'x', NULL)", "f");
    EXPECT(app, "SELECT submit('task', '1', order_key => 'k')", "42501 permission denied for function submit");
}
END_TEST

START_TEST(test_submit_refuses_a_wrong_order_key)
{
    EXPECT(app, "SELECT submit('task', '1', order_key => '')", "22023 order_key must have 1 to 256 bytes, but has 0");
    EXPECT(app, "SELECT submit('task', '1', order_key => repeat('k', 257))",
           "22023 order_key must have 1 to 256 bytes, but has 257");
    EXPECT(app, "SELECT submit('task', '1', order_key => 'k', unique_key => 'u', replaces => true)",
           "22023 a submit that replaces a job must not have an order_key");
    SUBMIT(app, "'task', '1', order_key => NULL");
    ck_assert_int_eq(ask_number("SELECT count(*) FROM lambdainvoke.event WHERE tail IS NULL AND due < 1e15"), 1);
}
END_TEST

/* ---- exports */

static li_status keep_payload(void *user, const char *text, size_t len)
{
    static const char member[] = "\"payload\":\"";
    const char *at = memmem(text, len, member, strlen(member));

    if (at && strncmp(text, "{\"event\"", 8) == 0)
        strncat(user, at + strlen(member), 1);
    return LI_OK;
}

START_TEST(test_an_export_lists_the_jobs_of_a_key_in_their_order)
{
    char payloads[10] = "";

    EXPECT(app, "BEGIN", "");
    SUBMIT(app, "'task', '3', order_key => 'k'");
    send_ordered(&sender, "k", 1);
    send_unique(&sender, "k", "u", 2);
    send_to(&sender, "task", 0);
    EXPECT(app, "COMMIT", "");
    OK(li_postgres_export(pg_uri(&server, ""), LI_Z, keep_payload, payloads, &why));
    ck_assert_str_eq(payloads, "0123");
}
END_TEST

/* ---- many at once */

enum { KEYS = 5, ROUNDS = 150 };

static atomic_int next_of_key[KEYS], running_of_key[KEYS], n_violations;

static void check_turn(li_invocation *invocation, int number)
{
    int key = number % KEYS;

    (void)invocation;
    if (++running_of_key[key] != 1 || next_of_key[key]++ != number / KEYS)
        n_violations++;
    usleep(200);
    running_of_key[key]--;
}

/* The jobs of a key come in turn from two workers, a sender and SQL. They race with the end of the previous job. */
static void *send_rounds(void *first)
{
    process *const senders[] = { &one, &two, &sender };
    PGconn *session = PQconnectdb(pg_uri(&server, ""));
    int key = (int)((atomic_int *)first - next_of_key);
    char name[16], sql[200];

    snprintf(name, sizeof name, "k%d", key);
    for (int round = 0; round < ROUNDS; round++) {
        int number = round * KEYS + key;

        snprintf(sql, sizeof sql, "%s; SELECT lambdainvoke.submit('task', '%d', order_key => '%s'); COMMIT",
                 levels[round / 4 % 2], number, name);
        if (round % 4 == 3)
            EXPECT(session, sql, "");
        else
            send_ordered(senders[round % 4], name, number);
    }
    PQfinish(session);
    return NULL;
}

START_TEST(test_many_senders_and_two_processes_keep_each_key_in_order)
{
    pthread_t threads[KEYS];

    inside_job = check_turn;
    start_both();
    send_ordered(&sender, "k0", 0); /* the first use is not a part of the race */
    await_all("0 ");
    next_of_key[0] = 0;
    for (size_t i = 0; i < KEYS; i++)
        ck_assert_int_eq(pthread_create(&threads[i], NULL, send_rounds, &next_of_key[i]), 0);
    for (size_t i = 0; i < KEYS; i++)
        pthread_join(threads[i], NULL);
    WAIT_UNTIL(n_stored() == 0);
    ck_assert_int_eq(n_violations, 0);
    ck_assert_int_eq(n_starts, KEYS * ROUNDS + 1);
}
END_TEST

Suite *suite_postgres_order(void)
{
    Suite *suite = suite_create("postgres_order");
    TCase *tcase = tcase_create("order keys");

    if (!pg_find(&server)) {
        printf("skipped: postgres_order: no PostgreSQL server is installed: make all-deps\n");
        return suite;
    }
    tcase_add_unchecked_fixture(tcase, start_server, stop_server);
    tcase_add_checked_fixture(tcase, set_up_tenants, tear_down_tenants);
    tcase_set_timeout(tcase, 60);
    tcase_add_test(tcase, test_a_running_job_holds_up_only_its_key);
    tcase_add_loop_test(tcase, test_a_retry_or_a_snooze_keeps_its_place, 0, 2);
    tcase_add_test(tcase, test_run_now_does_not_let_a_job_overtake);
    tcase_add_loop_test(tcase, test_any_job_of_a_key_can_be_cancelled, 0, 3);
    tcase_add_test(tcase, test_a_purge_removes_the_waiting_jobs_and_frees_the_key);
    tcase_add_test(tcase, test_a_quarantined_job_frees_its_key);
    tcase_add_test(tcase, test_the_job_of_a_killed_process_runs_again_before_the_next);
    tcase_add_test(tcase, test_a_poll_releases_a_key_that_nobody_has_released);
    tcase_add_test(tcase, test_a_waiting_job_is_scheduled_and_names_the_first);
    tcase_add_test(tcase, test_one_batch_keeps_its_order_with_unique_and_idempotency_keys);
    tcase_add_loop_test(tcase, test_a_follower_waits_for_its_sender_and_for_its_key, 0, 2);
    tcase_add_loop_test(tcase, test_a_replaced_job_leaves_its_key, 0, 2);
    tcase_add_test(tcase, test_no_put_overtakes_a_held_one);
    tcase_add_loop_test(tcase, test_submits_run_in_the_order_of_their_commits, 0, N_LEVELS);
    tcase_add_loop_test(tcase, test_an_open_transaction_delays_no_job, 0, N_LEVELS);
    tcase_add_test(tcase, test_a_slow_commit_does_not_start_a_second_job_and_is_not_skipped);
    tcase_add_test(tcase, test_many_keys_with_a_slow_commit_hold_up_no_other_key);
    tcase_add_test(tcase, test_the_calls_of_earlier_releases_choose_their_own_form_of_submit);
    tcase_add_test(tcase, test_submit_refuses_a_wrong_order_key);
    tcase_add_test(tcase, test_an_export_lists_the_jobs_of_a_key_in_their_order);
    tcase_add_test(tcase, test_many_senders_and_two_processes_keep_each_key_in_order);
    suite_add_tcase(suite, tcase);
    return suite;
}
