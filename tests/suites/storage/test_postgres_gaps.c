/* test_postgres_gaps.c - a process on PostgreSQL after a gap: it was paused, its connections were closed, or a table was
 * locked. */
#include <sys/resource.h>

#include "storage/postgres/postgres.h"
#include "support/postgres_processes.h"

static void close_connections(void)
{
    pg_ask(&server, "SELECT count(pg_terminate_backend(pid, 30000)) FROM pg_stat_activity "
                    "WHERE application_name = 'lambdainvoke'");
}

/* ---- a pause */

static void pause_once(void)
{
    if (one.runs == 1)
        raise(SIGSTOP);
}

/* Returns when the child has stopped itself inside its handler. */
static pid_t pause_child_in_job(int is_held)
{
    pid_t child = fork();

    if (child != 0) {
        ck_assert_int_eq(waitpid(child, NULL, WUNTRACED), child);
        return child;
    }
    one.is_held = is_held;
    one.inside = pause_once;
    open_on(&one, NULL);
    register_task(&one, 600000);
    send_after(&one, 0);
    OK(li_engine_start(one.engine, 1, &why));
    for (;;)
        pause();
}

static const struct {
    int is_taken; /* otherwise the other process only declares the paused one dead */
    int is_held;  /* otherwise the handler finishes right after the pause */
} pauses[] = { { 0, 1 }, { 1, 1 }, { 1, 0 } };

START_TEST(test_a_process_that_comes_back_has_not_crashed)
{
    int is_taken = pauses[_i].is_taken;
    pid_t child;

    uri_options = "&ttl=1000";
    child = pause_child_in_job(pauses[_i].is_held);
    two.is_held = 1;
    if (is_taken) {
        open_worker(&two, WORKERS);
        WAIT_UNTIL(two.runs == 1);
        ck_assert_int_eq(ask_number("SELECT lost FROM lambdainvoke.event"), 1);
    } else {
        open_on(&two, NULL);
        WAIT_UNTIL(ask_number("SELECT count(*) FROM lambdainvoke.host WHERE is_gone") > 0);
    }
    kill(child, SIGCONT);
    WAIT_UNTIL(ask_number("SELECT count(*) FROM lambdainvoke.host WHERE NOT is_gone") == 2);
    ck_assert_int_eq(ask_number("SELECT lost FROM lambdainvoke.event"), 0);
    if (!is_taken)
        ck_assert_int_eq(ask_number("SELECT count(*) FROM lambdainvoke.event e JOIN lambdainvoke.host h "
                                    "ON h.id = e.lease >> 40 WHERE h.is_gone AND e.is_entered"),
                         0);
    kill(child, SIGKILL);
    waitpid(child, NULL, 0);
}
END_TEST

/* ---- closed connections */

START_TEST(test_a_connection_that_was_closed_while_it_was_idle_fails_no_take)
{
    open_worker(&one, LOOP);
    send_after(&one, 0);
    RUN_UNTIL(&one, one.runs == 1);
    run_due(&one);
    close_connections();
    pg_ask(&server, "SELECT pg_sleep(0.1)"); /* link.c looks only at a connection that was idle so long */
    send_after(&one, 0);
    RUN_UNTIL(&one, one.runs == 2);
    ck_assert_msg(!has_logged(&one, "take failed"), "%s", one.log);
}
END_TEST

static int64_t count_beats(PGconn *conn)
{
    PGresult *result = PQexec(conn, "SELECT sum(beat) FROM lambdainvoke.host");
    int64_t n = strtoll(PQgetvalue(result, 0, 0), NULL, 10);

    PQclear(result);
    return n;
}

/* The keeper keeps its connection, and the limit allows no new one. */
START_TEST(test_heartbeats_do_not_pass_the_check_while_sends_have_no_descriptor)
{
    PGconn *conn = PQconnectdb(pg_uri(&server, ""));
    struct rlimit usual, low;
    li_status sent, checked;
    int64_t n_beats;

    uri_options = "&ttl=1000";
    open_worker(&one, WORKERS);
    n_beats = count_beats(conn);
    close_connections();
    WAIT_UNTIL(count_beats(conn) > n_beats + 2);
    getrlimit(RLIMIT_NOFILE, &usual);
    low = (struct rlimit){ 3, usual.rlim_max };
    setrlimit(RLIMIT_NOFILE, &low);
    sent = li_invoke_event(one.engine, "task", LI_Z, "{}", LI_Z, NULL, NULL, NULL);
    n_beats = count_beats(conn);
    WAIT_UNTIL(count_beats(conn) > n_beats + 2);
    checked = li_engine_check(one.engine, &why);
    setrlimit(RLIMIT_NOFILE, &usual);
    PQfinish(conn);
    ck_assert_int_ne(sent, LI_OK);
    ck_assert_int_ne(checked, LI_OK);
    ck_assert_msg(strstr(why.text, "open files"), "%s", why.text);
    send_after(&one, 0);
    WAIT_UNTIL(li_engine_check(one.engine, NULL) == LI_OK);
}
END_TEST

/* ---- a locked table */

START_TEST(test_a_held_send_is_retried_soon_after_a_try_that_took_long)
{
    lii_pg_request request = { .kind = LII_PG_A_PUT };
    lii_pg_batch batch = { .requests = &request, .n_requests = 1 };
    lii_pg *q;

    OK(lii_pg_open(lii_slice(pg_uri(&server, ""), LI_Z), NULL, 1, &q, &why));
    q->locked.held.retried = &request;
    q->locked.held.n = 1;
    OK(lii_pg_blocked(q, &batch, 40000));
    ck_assert_uint_le(lii_pg_held_due_locked(q), lii_pg_clock_ms() + 1000);
    lii_pg_release(q);
}
END_TEST

Suite *suite_postgres_gaps(void);

Suite *suite_postgres_gaps(void)
{
    Suite *suite = suite_create("postgres_gaps");
    TCase *c = tcase_create("one server");

    if (!pg_find(&server)) {
        printf("skipped: postgres_gaps: no PostgreSQL server is installed: make all-deps\n");
        return suite;
    }
    tcase_add_unchecked_fixture(c, start_server, stop_server);
    tcase_add_checked_fixture(c, set_up, free_processes);
    tcase_set_timeout(c, 90);
    tcase_add_loop_test(c, test_a_process_that_comes_back_has_not_crashed, 0, sizeof pauses / sizeof pauses[0]);
    tcase_add_test(c, test_a_connection_that_was_closed_while_it_was_idle_fails_no_take);
    tcase_add_test(c, test_heartbeats_do_not_pass_the_check_while_sends_have_no_descriptor);
    tcase_add_test(c, test_a_held_send_is_retried_soon_after_a_try_that_took_long);
    suite_add_tcase(suite, c);
    return suite;
}
