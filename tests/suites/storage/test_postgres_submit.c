/* test_postgres_submit.c - a submit() with a unique key is judged at its commit. Most tests play the worker in SQL, so that
 * each step comes at a known moment. */
#include "support/postgres_processes.h"

#define SUBMIT(payload, key) "SELECT lambdainvoke.submit('task', '" payload "', '0', '" key "')"
#define REPLACE(payload, key) "SELECT lambdainvoke.submit('task', '" payload "', '0', '" key "', replaces => true)"
#define ROW(payload) " lambdainvoke.event WHERE payload = '" payload "'"
#define START(payload) "UPDATE lambdainvoke.event SET lease = 1 WHERE payload = '" payload "'"
#define END(payload) "DELETE FROM" ROW(payload)

static const char *const levels[] = { "BEGIN", "BEGIN ISOLATION LEVEL REPEATABLE READ",
                                      "BEGIN ISOLATION LEVEL SERIALIZABLE" };
enum { N_LEVELS = 3 };

typedef struct text {
    char chars[100];
} text;

/* Returns the first value, or the SQLSTATE of an error. */
static text result_of(PGconn *session)
{
    text value = { "" };

    for (PGresult *result; (result = PQgetResult(session)) != NULL; PQclear(result)) {
        const char *state = PQresultErrorField(result, PG_DIAG_SQLSTATE);

        if (state || PQntuples(result) > 0)
            snprintf(value.chars, sizeof value.chars, "%s", state ? state : PQgetvalue(result, 0, 0));
    }
    return value;
}

static text ask(PGconn *session, const char *sql)
{
    ck_assert(PQsendQuery(session, sql));
    return result_of(session);
}

#define EXPECT(session, sql, expected) \
    do { \
        text found = ask(session, sql); \
        ck_assert_str_eq(found.chars, expected); \
    } while (0)

static PGconn *app, *other, *worker;

/* Each event as PAYLOAD:KEY, with a p if it is parked. */
#define EXPECT_EVENTS(expected) \
    EXPECT(worker, \
           "SELECT string_agg(concat(encode(payload, 'escape'), ':', encode(unique_key, 'escape'), " \
           "CASE WHEN due > 1e15 THEN 'p' END), ' ' ORDER BY payload) FROM lambdainvoke.event", \
           expected)

/* The application has only the grants that the first submit() needed. */
static void set_up_sessions(void)
{
    set_up();
    open_on(&sender, NULL);
    OK(li_engine_free(sender.engine));
    sender.engine = NULL;
    app = PQconnectdb(pg_uri(&server, ""));
    other = PQconnectdb(pg_uri(&server, ""));
    worker = PQconnectdb(pg_uri(&server, ""));
    EXPECT(app,
           "SET client_min_messages = error; DROP ROLE IF EXISTS web; CREATE ROLE web; "
           "INSERT INTO lambdainvoke.lane (name) VALUES ('task'); GRANT USAGE ON SCHEMA lambdainvoke TO web; "
           "GRANT SELECT, INSERT ON lambdainvoke.event, lambdainvoke.lane TO web; SET ROLE web",
           "");
}

static void end_sessions(void)
{
    PQfinish(app);
    PQfinish(other);
    PQfinish(worker);
    free_processes();
}

static void await_waiters(int n)
{
    WAIT_UNTIL(ask_number("SELECT count(*) FROM pg_locks WHERE NOT granted") >= n);
}

START_TEST(test_a_submit_runs_if_the_job_with_its_key_ends_before_the_commit)
{
    text first = ask(other, SUBMIT("1", "k"));
    text second;

    EXPECT(app, levels[_i], "");
    EXPECT(app, SUBMIT("2", "k"), first.chars);
    EXPECT(worker, START("1") "; " END("1"), "");
    EXPECT(app, "COMMIT", "");
    EXPECT_EVENTS("2:k");
    second = ask(worker, "SELECT id FROM" ROW("2"));
    ck_assert_str_ne(first.chars, second.chars);
}
END_TEST

START_TEST(test_an_open_transaction_blocks_no_send_and_its_submit_becomes_a_duplicate)
{
    EXPECT(app, levels[_i % N_LEVELS], "");
    ask(app, SUBMIT("1", "k"));
    ask(other, SUBMIT("2", "k"));
    if (_i >= N_LEVELS)
        EXPECT(worker, START("2"), "");
    EXPECT(app, "COMMIT", "");
    EXPECT_EVENTS("2:k");
}
END_TEST

START_TEST(test_the_submits_of_one_transaction_count_in_their_order)
{
    text first;

    EXPECT(app, "SET lock_timeout = '1min'; BEGIN; SAVEPOINT s", "");
    ask(app, SUBMIT("0", "k"));
    EXPECT(app, "ROLLBACK TO s", "");
    first = ask(app, SUBMIT("1", "k"));
    EXPECT(app, SUBMIT("2", "k"), first.chars);
    EXPECT(app, REPLACE("7", "k"), first.chars);
    EXPECT(app, REPLACE("3", "k"), first.chars);
    EXPECT(app, SUBMIT("8", "k"), first.chars);
    ask(app, SUBMIT("4", "kk"));
    EXPECT(app, "SET CONSTRAINTS ALL IMMEDIATE; SHOW lock_timeout", "1min");
    EXPECT(app, SUBMIT("5", "k"), first.chars);
    EXPECT(app, "COMMIT", "");
    EXPECT_EVENTS("3:k 4:kk");
    EXPECT(worker, "SELECT id FROM" ROW("3"), first.chars);
}
END_TEST

START_TEST(test_the_job_that_a_submit_relies_on_starts_only_after_the_commit)
{
    static const char take[] = "SELECT count(*) FROM (SELECT FROM lambdainvoke.event FOR UPDATE SKIP LOCKED) e";

    ask(other, SUBMIT("1", "k"));
    ask(app, "BEGIN; " SUBMIT("2", "k"));
    EXPECT(worker, take, "1");
    EXPECT(app, "SET CONSTRAINTS ALL IMMEDIATE", ""); /* what a commit does first */
    EXPECT(worker, take, "0");
    EXPECT(app, "COMMIT", "");
    EXPECT(worker, take, "1");
}
END_TEST

START_TEST(test_a_submit_replaces_a_waiting_job_and_succeeds_a_running_one)
{
    text first = ask(app, REPLACE("1", "k"));
    text second;

    EXPECT(app, REPLACE("2", "k"), first.chars);
    EXPECT(app, "SELECT lambdainvoke.submit('task', '9', '0', 'k', false)", first.chars);
    EXPECT_EVENTS("2:k");
    EXPECT(worker, START("2"), "");
    second = ask(app, REPLACE("3", "k"));
    EXPECT(worker, "SELECT id FROM" ROW("3"), second.chars);
    EXPECT(app, REPLACE("4", "k"), second.chars);
    EXPECT_EVENTS("2: 4:kp");
    EXPECT(worker, "UPDATE lambdainvoke.event SET lease = 0, due = due + 1 WHERE payload = '2'", ""); /* a retry */
    EXPECT_EVENTS("4:k");
    EXPECT(app, "SELECT lambdainvoke.submit('task', '1', '0', NULL, true)", "22023");
}
END_TEST

START_TEST(test_a_submit_that_replaces_goes_by_the_state_at_its_commit)
{
    EXPECT(app, levels[_i % N_LEVELS], "");
    if (_i < N_LEVELS)
        ask(other, SUBMIT("1", "k"));
    ask(app, REPLACE("2", "k"));
    if (_i >= N_LEVELS)
        ask(other, SUBMIT("1", "k"));
    EXPECT(worker, START("1"), "");
    EXPECT(app, "COMMIT", _i % N_LEVELS == 0 ? "" : "40001");
    EXPECT_EVENTS(_i % N_LEVELS == 0 ? "1: 2:kp" : "1:k");
}
END_TEST

/* Both commits stop at the key m, each with the keys before it. */
START_TEST(test_commits_with_keys_in_opposite_orders_do_not_deadlock)
{
    ask(worker, "BEGIN; SET CONSTRAINTS ALL IMMEDIATE; " SUBMIT("0", "m"));
    ask(app, "BEGIN; " SUBMIT("1", "a") "; " SUBMIT("2", "m") "; " SUBMIT("3", "z"));
    ask(other, "BEGIN; " SUBMIT("3", "z") "; " SUBMIT("2", "m") "; " SUBMIT("1", "a"));
    ck_assert(PQsendQuery(app, "COMMIT") && PQsendQuery(other, "COMMIT"));
    await_waiters(2);
    EXPECT(worker, "ROLLBACK", "");
    ck_assert(result_of(app).chars[0] == '\0' && result_of(other).chars[0] == '\0');
    EXPECT_EVENTS("1:a 2:m 3:z");
}
END_TEST

START_TEST(test_a_commit_gives_way_to_a_worker_that_ends_jobs_in_another_order)
{
    ask(other, SUBMIT("1", "a") "; " SUBMIT("2", "b"));
    EXPECT(worker, START("1") "; " START("2"), "");
    EXPECT(worker, "BEGIN; SET LOCAL deadlock_timeout = '1min'; " END("2"), "");
    ask(app, "BEGIN; " REPLACE("3", "a") "; " REPLACE("4", "b"));
    ck_assert(PQsendQuery(app, "COMMIT"));
    await_waiters(1);
    EXPECT(worker, END("1") "; COMMIT", "");
    ck_assert(result_of(app).chars[0] == '\0');
    EXPECT_EVENTS("3:a 4:b");
}
END_TEST

START_TEST(test_a_commit_waits_for_a_key_only_as_long_as_its_lock_timeout)
{
    ask(other, "BEGIN; SET CONSTRAINTS ALL IMMEDIATE; " SUBMIT("1", "k"));
    ask(app, "BEGIN; SET LOCAL lock_timeout = '300ms'; " SUBMIT("2", "k"));
    EXPECT(app, "COMMIT", "55P03");
}
END_TEST

/* The other session has the key and waits for the application's lock. It never looks for the deadlock itself. */
START_TEST(test_a_deadlock_between_a_key_and_a_lock_of_the_application_is_reported)
{
    ask(app, "BEGIN; SELECT pg_advisory_xact_lock(7); " SUBMIT("2", "k"));
    ask(other, "BEGIN; SET LOCAL deadlock_timeout = '1h'; SET CONSTRAINTS ALL IMMEDIATE; " SUBMIT("1", "k"));
    ck_assert(PQsendQuery(other, "SELECT pg_advisory_xact_lock(7); COMMIT"));
    await_waiters(1);
    EXPECT(app, "COMMIT", "40P01");
    result_of(other);
    EXPECT_EVENTS("1:k");
}
END_TEST

static void submit_successor(void)
{
    if (ask_number("SELECT count(*) FROM" ROW("1")) == 1)
        ask(app, REPLACE("2", "k"));
}

START_TEST(test_a_worker_runs_the_successor_that_sql_has_submitted)
{
    one.inside = submit_successor;
    open_worker(&one, LOOP);
    ask(app, SUBMIT("1", "k"));
    RUN_UNTIL(&one, one.runs == 2);
}
END_TEST

static void send_own_key(void)
{
    li_invoke_options options = LI_INVOKE_OPTIONS_INIT;

    options.unique_key = li_z("k");
    OK(li_invoke_event(one.engine, "task", LI_Z, "2", LI_Z, &options, NULL, &why));
}

START_TEST(test_another_process_retries_a_sender_and_then_runs_its_follower)
{
    one.inside = send_own_key;
    one.fails = 1;
    open_worker(&one, LOOP);
    ask(app, SUBMIT("1", "k"));
    RUN_UNTIL(&one, one.runs == 1);
    OK(li_engine_free(one.engine));
    one.engine = NULL;
    EXPECT_EVENTS("1: 2:kp");
    EXPECT(worker, "UPDATE lambdainvoke.event SET due = accepted WHERE payload = '1'", "");
    open_worker(&two, LOOP);
    RUN_UNTIL(&two, two.runs == 2);
}
END_TEST

Suite *suite_postgres_submit(void)
{
    Suite *suite = suite_create("postgres_submit");
    TCase *tcase = tcase_create("keys at the commit");

    if (!pg_find(&server)) {
        printf("skipped: postgres_submit: no PostgreSQL server is installed: make all-deps\n");
        return suite;
    }
    tcase_add_unchecked_fixture(tcase, start_server, stop_server);
    tcase_add_checked_fixture(tcase, set_up_sessions, end_sessions);
    tcase_set_timeout(tcase, 50);
    tcase_add_loop_test(tcase, test_a_submit_runs_if_the_job_with_its_key_ends_before_the_commit, 0, N_LEVELS);
    tcase_add_loop_test(tcase, test_an_open_transaction_blocks_no_send_and_its_submit_becomes_a_duplicate, 0,
                        2 * N_LEVELS);
    tcase_add_test(tcase, test_the_submits_of_one_transaction_count_in_their_order);
    tcase_add_test(tcase, test_the_job_that_a_submit_relies_on_starts_only_after_the_commit);
    tcase_add_test(tcase, test_a_submit_replaces_a_waiting_job_and_succeeds_a_running_one);
    tcase_add_loop_test(tcase, test_a_submit_that_replaces_goes_by_the_state_at_its_commit, 0, 2 * N_LEVELS);
    tcase_add_test(tcase, test_commits_with_keys_in_opposite_orders_do_not_deadlock);
    tcase_add_test(tcase, test_a_commit_gives_way_to_a_worker_that_ends_jobs_in_another_order);
    tcase_add_test(tcase, test_a_commit_waits_for_a_key_only_as_long_as_its_lock_timeout);
    tcase_add_test(tcase, test_a_deadlock_between_a_key_and_a_lock_of_the_application_is_reported);
    tcase_add_test(tcase, test_a_worker_runs_the_successor_that_sql_has_submitted);
    tcase_add_test(tcase, test_another_process_retries_a_sender_and_then_runs_its_follower);
    suite_add_tcase(suite, tcase);
    return suite;
}
