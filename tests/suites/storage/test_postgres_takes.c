/* test_postgres_takes.c - idle threads share their queries, and lease only events that can start.
 *
 * A trigger records each lease in the table `taken`. The events of one round trip have the same lease. Another trigger
 * delays each query as a network would, and waits while the test holds the gate. */
#include "support/postgres_processes.h"

#include "engine/event/event.h"

enum { THREADS = 32, BACKLOG = 100, LIMIT = 20 };
enum { CALLBACKS, POLL, MODES };

static pthread_t callers[THREADS];
static int n_callers;
static atomic_int are_callers_done;
static PGconn *gate;

static void run_sql(const char *sql)
{
    const char *error = pg_ask(&server, sql);

    ck_assert_str_eq(error, "");
}

static void open_watched(void)
{
    uri_options = "&ttl=60000";
    open_on(&one, NULL);
    one.is_held = 1;
    run_sql("SET search_path = lambdainvoke; CREATE TABLE taken (lease bigint, lane bigint); "
            "CREATE FUNCTION record_take() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN "
            "INSERT INTO lambdainvoke.taken VALUES (NEW.lease, NEW.lane); RETURN NULL; END $$; "
            "CREATE TRIGGER record_take AFTER UPDATE OF lease ON event FOR EACH ROW WHEN (NEW.lease <> 0) "
            "EXECUTE FUNCTION record_take(); "
            "CREATE FUNCTION delay_take() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN "
            "PERFORM pg_advisory_xact_lock_shared(1), pg_sleep(0.03); RETURN NULL; END $$; "
            "CREATE TRIGGER delay_take AFTER UPDATE OF lease ON event EXECUTE FUNCTION delay_take()");
}

static void add_backlog(const char *name, int mode, size_t n_jobs)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;
    li_event_request jobs[BACKLOG];

    spec.name = li_z(name);
    spec.timeout_ms = 600000;
    spec.user = &one;
    if (mode == POLL)
        spec.binding = li_z("poll:");
    else
        spec.handler = task;
    OK(li_function_register(one.engine, &spec, NULL, &why));
    for (size_t i = 0; i < n_jobs; i++)
        jobs[i] = (li_event_request){ sizeof jobs[i], spec.name, li_z("{}"), NULL };
    OK(li_invoke_events(one.engine, jobs, n_jobs, NULL, NULL, &why));
}

static void *call(void *unused)
{
    li_invocation *job;

    while (!are_callers_done && li_next(one.engine, NULL, 0, 100, &job) == LI_OK)
        if (job && task(job, NULL, &one) == LI_DONE)
            li_respond(job, NULL, 0);
    return unused;
}

static void start_threads(int mode)
{
    if (mode == POLL) /* all functions are offered before a caller comes */
        OK(li_engine_run_until_idle(one.engine, NULL));
    OK(li_engine_start(one.engine, mode == POLL ? 1 : THREADS, &why));
    while (mode == POLL && n_callers < THREADS)
        ck_assert_int_eq(pthread_create(&callers[n_callers++], NULL, call, NULL), 0);
}

static void stop_threads(void)
{
    are_callers_done = 1;
    li_engine_drain(one.engine);
    one.is_held = 0;
    while (n_callers > 0)
        pthread_join(callers[--n_callers], NULL);
    OK(li_engine_stop(one.engine, 60000, NULL, NULL));
}

static int64_t n_taken(void)
{
    return ask_number("SELECT count(*) FROM lambdainvoke.taken");
}

/* Exactly n jobs start, and up to n_extra more are leased. That usually needs about five round trips. */
static void assert_shared_starts(int n, int n_extra)
{
    WAIT_UNTIL(one.runs >= n);
    stop_threads();
    ck_assert_int_eq(one.runs, n);
    ck_assert_int_le(n_taken(), n + n_extra);
    ck_assert_int_le(ask_number("SELECT count(DISTINCT lease) FROM lambdainvoke.taken"), n * 3 / 4);
}

START_TEST(test_idle_threads_share_a_query)
{
    add_backlog("task", _i, BACKLOG);
    start_threads(_i);
    assert_shared_starts(THREADS, 0);
}
END_TEST

/* There are more functions than one round trip serves. */
START_TEST(test_functions_share_a_round_trip)
{
    for (int i = 0; i < LIMIT; i++) {
        char name[20];

        snprintf(name, sizeof name, "task%d", i);
        add_backlog(name, _i, 1);
    }
    start_threads(_i);
    assert_shared_starts(LIMIT, 0);
}
END_TEST

START_TEST(test_no_job_is_leased_beyond_a_rate_limit)
{
    add_backlog("task", _i, BACKLOG);
    OK(li_jobs_set_rate_limit(one.engine, "task", LIMIT, HOUR_MS, &why));
    start_threads(_i);
    assert_shared_starts(LIMIT, 0);
}
END_TEST

START_TEST(test_takes_keep_to_a_concurrency_limit)
{
    add_backlog("task", _i, BACKLOG);
    OK(li_function_set_concurrency(one.engine, "task", LI_Z, LIMIT, &why));
    start_threads(_i);
    assert_shared_starts(LIMIT, 2); /* rarely, a job goes back because the process is just renewing its slots */
}
END_TEST

START_TEST(test_the_highest_priority_gets_all_threads)
{
    add_backlog("task", _i, BACKLOG);
    add_backlog("urgent", _i, BACKLOG);
    OK(li_jobs_set_priority(one.engine, "urgent", 1, &why));
    start_threads(_i);
    assert_shared_starts(THREADS, 0);
    ck_assert_int_eq(ask_number("SELECT count(*) FROM lambdainvoke.taken JOIN lambdainvoke.lane ON id = lane "
                                "WHERE name = 'urgent'"),
                     THREADS);
}
END_TEST

/* ---- interruptions while the threads wait for the database */

#define AT_THE_GATE "FROM pg_locks WHERE locktype = 'advisory' AND NOT granted"

static void close_gate(void)
{
    gate = PQconnectdb(pg_uri(&server, ""));
    PQclear(PQexec(gate, "SELECT pg_advisory_lock(1)"));
}

/* All threads have run a job, and at least one is waiting for the next. */
static void run_up_to_the_gate(int mode)
{
    add_backlog("task", mode, BACKLOG);
    start_threads(mode);
    WAIT_UNTIL(one.runs == THREADS);
    close_gate();
    one.is_held = 0;
    WAIT_UNTIL(ask_number("SELECT count(*) " AT_THE_GATE) > 0);
}

static void assert_each_runs_once(void)
{
    WAIT_UNTIL(ask_number("SELECT count(*) FROM lambdainvoke.event") == 0);
    stop_threads();
    ck_assert_int_eq(one.runs, BACKLOG);
}

static void await_untouched_backlog(void)
{
    WAIT_UNTIL(n_taken() > THREADS);
    WAIT_UNTIL(ask_number("SELECT count(*) FROM lambdainvoke.event WHERE lease <> 0 OR starts > 0 OR lost > 0") == 0);
    ck_assert_int_eq(one.runs, THREADS);
}

START_TEST(test_jobs_that_arrive_during_a_shutdown_go_back)
{
    run_up_to_the_gate(_i);
    li_engine_drain(one.engine);
    PQfinish(gate);
    await_untouched_backlog();
    stop_threads();
    ck_assert_int_eq(ask_number("SELECT count(*) FROM lambdainvoke.event"), BACKLOG - THREADS);
}
END_TEST

START_TEST(test_jobs_that_arrive_during_a_pause_go_back)
{
    run_up_to_the_gate(_i);
    OK(li_function_pause(one.engine, "task", LI_Z, &why));
    PQfinish(gate);
    await_untouched_backlog();
    OK(li_function_resume(one.engine, "task", LI_Z, &why));
    assert_each_runs_once();
}
END_TEST

/* The second round has the threads that came during the first. */
START_TEST(test_all_threads_go_on_after_a_lost_connection)
{
    run_up_to_the_gate(_i);
    for (int i = 0; i < 2; i++)
        WAIT_UNTIL(ask_number("SELECT count(pg_terminate_backend(pid, 30000)) " AT_THE_GATE) > 0);
    one.is_held = 1;
    PQfinish(gate);
    WAIT_UNTIL(one.runs == 2 * THREADS);
    one.is_held = 0;
    assert_each_runs_once();
}
END_TEST

static int waits_for_claim(const char *name)
{
    int waits = 0;

    pthread_mutex_lock(&one.engine->lock);
    for (size_t i = 0; i < one.engine->locked.lanes.n; i++) {
        const lii_lane *lane = one.engine->locked.lanes.by_number[i];

        if (lane && strcmp(lane->name, name) == 0)
            waits = lane->claims.is_waiting;
    }
    pthread_mutex_unlock(&one.engine->lock);
    return waits;
}

/* The function's own lane has claimed the only slot. The alias has no take or invocation whose end would wake it. */
START_TEST(test_an_alias_goes_on_when_another_lane_releases_its_claim)
{
    li_alias_spec alias = LI_ALIAS_SPEC_INIT;

    add_backlog("task", _i, 1);
    alias.name = li_z("live");
    alias.function_version = li_z("$LATEST");
    OK(li_alias_create(one.engine, "task", LI_Z, &alias, NULL, &why));
    OK(li_function_set_concurrency(one.engine, "task", LI_Z, 1, &why));
    one.is_held = 0;
    close_gate();
    start_threads(_i);
    WAIT_UNTIL(ask_number("SELECT count(*) " AT_THE_GATE) > 0);
    OK(li_invoke_event(one.engine, "task:live", LI_Z, "{}", LI_Z, NULL, NULL, &why));
    WAIT_UNTIL(waits_for_claim("task:live"));
    PQfinish(gate);
    WAIT_UNTIL(one.runs == 2);
    stop_threads();
}
END_TEST

/* The takes are slow, so each search from the start is followed by a rest. */
START_TEST(test_a_job_that_appears_before_a_backlog_runs)
{
    add_backlog("task", _i, BACKLOG);
    start_threads(_i);
    WAIT_UNTIL(one.runs == THREADS);
    run_sql("UPDATE lambdainvoke.event SET due = due - 1000 WHERE key = (SELECT max(key) FROM lambdainvoke.event)");
    one.is_held = 0;
    assert_each_runs_once();
}
END_TEST

Suite *suite_postgres_takes(void)
{
    Suite *suite = suite_create("postgres_takes");
    TCase *tcase = tcase_create("shared takes");

    if (!pg_find(&server)) {
        printf("skipped: postgres_takes: no PostgreSQL server is installed: make all-deps\n");
        return suite;
    }
    tcase_add_unchecked_fixture(tcase, start_server, stop_server);
    tcase_add_checked_fixture(tcase, set_up, free_processes);
    tcase_add_checked_fixture(tcase, open_watched, NULL);
    tcase_set_timeout(tcase, 50);
    tcase_add_loop_test(tcase, test_idle_threads_share_a_query, 0, MODES);
    tcase_add_loop_test(tcase, test_functions_share_a_round_trip, 0, MODES);
    tcase_add_loop_test(tcase, test_no_job_is_leased_beyond_a_rate_limit, 0, MODES);
    tcase_add_loop_test(tcase, test_takes_keep_to_a_concurrency_limit, 0, MODES);
    tcase_add_loop_test(tcase, test_the_highest_priority_gets_all_threads, 0, MODES);
    tcase_add_loop_test(tcase, test_jobs_that_arrive_during_a_shutdown_go_back, 0, MODES);
    tcase_add_loop_test(tcase, test_jobs_that_arrive_during_a_pause_go_back, 0, MODES);
    tcase_add_loop_test(tcase, test_all_threads_go_on_after_a_lost_connection, 0, MODES);
    tcase_add_loop_test(tcase, test_a_job_that_appears_before_a_backlog_runs, 0, MODES);
    tcase_add_loop_test(tcase, test_an_alias_goes_on_when_another_lane_releases_its_claim, 0, MODES);
    suite_add_tcase(suite, tcase);
    return suite;
}
