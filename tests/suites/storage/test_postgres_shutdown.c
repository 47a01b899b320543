/* test_postgres_shutdown.c - what li_engine_shutdown leaves in PostgreSQL when handlers outlast its deadline (REL-65),
 * or the server is silent, refuses or is slow. Where SQLite must give the same result, a loop runs the test on both. */
#include <lambdainvoke/durable.h>
#include <lambdainvoke/jobs.h>
#include <lambdainvoke/postgres.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>

#include "support/fixture.h"
#include "support/place.h"
#include "support/postgres.h"
#include "support/wait.h"

#define MUST(call) ck_assert_msg((call) == LI_OK, "%s: %s", #call, err.text)

enum { POSTGRES, SQLITE, N_STORAGES };
enum { DEADLINE_MS = 200 };

static pg_server server;
static li_engine *jobs;
static li_error err;
static li_invocation *_Atomic pending;
static atomic_int n_starts, attempt;

static int32_t never_respond(li_invocation *invocation, void *environment, void *user)
{
    (void)environment;
    (void)user;
    pending = invocation;
    attempt = (int)li_invocation_get_attempt(invocation);
    n_starts++;
    return LI_PENDING;
}

static int32_t never_return(li_invocation *invocation, void *environment, void *user)
{
    never_respond(invocation, environment, user);
    while (n_starts > 0)
        poll(NULL, 0, 100);
    return LI_DONE;
}

static void open_jobs(int storage)
{
    static const li_logger silent = { NULL, NULL };

    if (storage == SQLITE)
        MUST(li_jobs_open(&jobs, li_part_sqlite(), file_of(0, ""), &silent, NULL, &err));
    else
        MUST(li_jobs_open(&jobs, li_part_postgres(), pg_uri(&server, "&ttl=1000"), &silent, NULL, &err));
}

static void send_job(void)
{
    MUST(li_invoke_event(jobs, "long", LI_Z, "{}", 2, NULL, NULL, &err));
}

static void await_start(void)
{
    MUST(li_engine_start(jobs, 2, &err));
    WAIT_UNTIL(n_starts > 0);
}

/* A child process calls prepare, shuts down while a handler runs, and exits without freeing its engine. */
static void outlast_in_child(int storage, void (*prepare)(void))
{
    pid_t child = fork();
    int ending;

    if (child == 0) {
        open_jobs(storage);
        prepare();
        await_start();
        _exit(li_engine_shutdown(jobs, DEADLINE_MS, NULL, NULL) == LI_E_TIMEOUT ? 0 : 1);
    }
    ck_assert_int_eq(waitpid(child, &ending, 0), child);
    ck_assert_int_eq(ending, 0);
}

static void add_job_of_one_attempt(void)
{
    MUST(li_function_add(jobs, "long", never_return, NULL, &err));
    MUST(li_function_set_option(jobs, "long", LI_OPTION_RETRIES, 0, NULL, &err));
    send_job();
}

START_TEST(test_rel_65_a_job_that_outlasts_the_deadline_runs_again_as_its_first_attempt)
{
    outlast_in_child(_i, add_job_of_one_attempt);
    open_jobs(_i);
    MUST(li_function_add(jobs, "long", never_respond, NULL, &err));
    await_start();
    ck_assert_int_eq(attempt, 1);
    MUST(li_respond(pending, "1", 1));
    MUST(li_engine_shutdown(jobs, 0, NULL, &err));
    MUST(li_engine_free(jobs));
}
END_TEST

static void add_message(void)
{
    MUST(li_local_queue_add(jobs, "orders", NULL, 0, &err));
    MUST(li_function_add(jobs, "long", never_return, NULL, &err));
    MUST(li_function_on_queue(jobs, "long", "orders", NULL, &err));
    MUST(li_message_send(jobs, "orders", "one book", &err));
}

START_TEST(test_rel_65_a_message_that_outlasts_the_deadline_has_no_receive_counted)
{
    li_local_message message = { .size = sizeof message };
    li_local_queue *queue;

    outlast_in_child(_i, add_message);
    open_jobs(_i);
    MUST(li_local_queue_find(jobs, "orders", LI_Z, &queue));
    MUST(peek_at(queue, 0, &message));
    ck_assert_uint_eq(message.receive_count, 0);
    MUST(li_engine_free(jobs));
}
END_TEST

static const char *stored_counts(void)
{
    return pg_ask(&server, "SELECT coalesce(max(concat_ws(' ', starts, failures, lost, is_entered)), 'ended') "
                           "FROM lambdainvoke.event");
}

static const struct {
    const char *starts; /* before the job runs */
    int fails;
    const char *at_timeout, *at_end;
} late_ends[] = {
    { "0", 0, "0 0 0 f", "ended" },
    { "0", 1, "0 0 0 f", "1 1 0 f" },
    { "255", 1, "255 0 0 f", "255 1 0 f" }, /* the count has stopped */
};

START_TEST(test_rel_65_a_handler_that_ends_after_the_timeout_has_its_result_counted)
{
    char sql[80];

    open_jobs(POSTGRES);
    MUST(li_function_add(jobs, "long", never_respond, NULL, &err));
    send_job();
    snprintf(sql, sizeof sql, "UPDATE lambdainvoke.event SET starts = %s", late_ends[_i].starts);
    pg_ask(&server, sql);
    await_start();
    for (int i = 0; i < 2; i++) {
        ck_assert_int_eq(li_engine_shutdown(jobs, DEADLINE_MS, NULL, NULL), LI_E_TIMEOUT);
        ck_assert_str_eq(stored_counts(), late_ends[_i].at_timeout);
    }
    MUST(late_ends[_i].fails ? li_invocation_fail(pending, "Late", "gave up") : li_respond(pending, "1", 1));
    MUST(li_engine_shutdown(jobs, 0, NULL, &err));
    MUST(li_engine_free(jobs));
    ck_assert_str_eq(stored_counts(), late_ends[_i].at_end);
}
END_TEST

static void add_execution(void)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;

    spec.name = li_z("long");
    spec.handler = never_return;
    spec.flags = LI_FUNCTION_DURABLE;
    spec.timeout_ms = 600000;
    MUST(li_durable_add(jobs, &err));
    MUST(li_function_register(jobs, &spec, NULL, &err));
    send_job();
}

/* A host that was running before the event was sent looks up the execution's version only if the event has a start. */
START_TEST(test_dur_4_the_event_of_an_execution_that_outlasts_the_deadline_keeps_its_start)
{
    outlast_in_child(POSTGRES, add_execution);
    ck_assert_str_eq(pg_ask(&server, "SELECT concat_ws(' ', starts, is_entered) FROM lambdainvoke.event"), "1 f");
}
END_TEST

/* ---- a kill during the stop */

static void begin_drain(void)
{
    ck_assert_int_eq(li_engine_drain(jobs), LI_E_BUSY);
}

static void begin_stop(void)
{
    ck_assert_int_eq(li_engine_stop(jobs, 0, NULL, NULL), LI_E_TIMEOUT);
}

static void begin_close(void)
{
    MUST(li_engine_close(jobs, 0, NULL, NULL));
}

static void *drain_engine(void *engine)
{
    li_engine_drain(engine);
    return NULL;
}

/* The job has its lease when the drain begins, and its handler starts afterwards. */
static int32_t drain_in_init(li_init *init, void *user, void **environment)
{
    pthread_t outside;

    (void)init;
    (void)environment;
    (void)user;
    ck_assert_int_eq(pthread_create(&outside, NULL, drain_engine, jobs), 0);
    pthread_join(outside, NULL);
    return LI_DONE;
}

static void await_mark(int storage, const char *is_entered)
{
    if (storage == POSTGRES)
        WAIT_UNTIL(strcmp(pg_ask(&server, "SELECT is_entered FROM lambdainvoke.event"), is_entered) == 0);
}

static void (*const beginnings[])(void) = { begin_drain, begin_stop, begin_close, NULL };

static void run_until_kill(int storage, void (*begin)(void), int is_restarted)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;

    spec.name = li_z("long");
    spec.handler = never_return;
    spec.timeout_ms = 600000;
    if (!begin && !is_restarted)
        spec.init = drain_in_init;
    open_jobs(storage);
    MUST(li_function_register(jobs, &spec, NULL, &err));
    if (is_restarted) {
        MUST(li_engine_start(jobs, 2, &err));
        li_engine_drain(jobs);
        MUST(li_engine_stop(jobs, 60000, NULL, NULL));
    }
    send_job();
    await_start();
    if (begin)
        begin();
    await_mark(storage, is_restarted ? "t" : "f");
    raise(SIGKILL);
}

/* A start that was lost in a crash counts as an attempt. */
static int attempt_after_kill(int storage, void (*begin)(void), int is_restarted)
{
    pid_t child = fork();
    int ending;

    if (child == 0)
        run_until_kill(storage, begin, is_restarted);
    ck_assert_int_eq(waitpid(child, &ending, 0), child);
    ck_assert(WIFSIGNALED(ending) && WTERMSIG(ending) == SIGKILL);
    open_jobs(storage);
    MUST(li_function_add(jobs, "long", never_respond, NULL, &err));
    await_start();
    MUST(li_respond(pending, "1", 1));
    MUST(li_engine_shutdown(jobs, 0, NULL, &err));
    MUST(li_engine_free(jobs));
    return attempt;
}

START_TEST(test_rel_65_a_kill_after_a_drain_stop_or_close_has_begun_is_no_crash)
{
    ck_assert_int_eq(attempt_after_kill(_i % N_STORAGES, beginnings[_i / N_STORAGES], 0), 1);
}
END_TEST

/* This is what a static engine's destructor, or atexit, does when the handler calls exit. */
static int32_t end_engine_and_process(li_invocation *invocation, void *environment, void *user)
{
    (void)invocation;
    (void)environment;
    (void)user;
    li_engine_drain(jobs);
    li_engine_stop(jobs, 1000, NULL, NULL);
    li_engine_close(jobs, 1000, NULL, NULL);
    _exit(3);
}

START_TEST(test_rel_65_a_handler_that_ends_the_engine_and_exits_has_crashed)
{
    pid_t child = fork();

    if (child == 0) {
        open_jobs(SQLITE);
        MUST(li_function_add(jobs, "long", end_engine_and_process, NULL, &err));
        send_job();
        await_start();
    }
    ck_assert_int_eq(waitpid(child, NULL, 0), child);
    open_jobs(SQLITE);
    MUST(li_function_add(jobs, "long", never_respond, NULL, &err));
    await_start();
    ck_assert_int_eq(attempt, 2);
    MUST(li_respond(pending, "1", 1));
    MUST(li_engine_shutdown(jobs, 0, NULL, &err));
    MUST(li_engine_free(jobs));
}
END_TEST

START_TEST(test_rel_65_an_engine_that_is_started_again_counts_crashes_again)
{
    ck_assert_int_eq(attempt_after_kill(_i, NULL, 1), 2);
}
END_TEST

enum { SUCCEEDS, FAILS, SNOOZES, N_ENDS };

START_TEST(test_rel_65_a_handler_that_ends_during_a_drain_has_its_result_counted)
{
    static const int next_attempts[N_ENDS] = { [SUCCEEDS] = 1, [FAILS] = 2, [SNOOZES] = 1 };
    int storage = _i % N_STORAGES;
    int end = _i / N_STORAGES;

    open_jobs(storage);
    MUST(li_function_add(jobs, "long", never_respond, NULL, &err));
    MUST(li_function_set_option(jobs, "long", LI_OPTION_BACKOFF_MS, 1, NULL, &err));
    send_job();
    await_start();
    begin_drain();
    await_mark(storage, "f");
    if (end == SNOOZES)
        MUST(li_invocation_snooze(pending, 1));
    MUST(end == FAILS ? li_invocation_fail(pending, "Late", "gave up") : li_respond(pending, "1", 1));
    MUST(li_engine_shutdown(jobs, 0, NULL, &err));
    MUST(li_engine_free(jobs));

    n_starts = 0;
    open_jobs(storage);
    MUST(li_function_add(jobs, "long", never_respond, NULL, &err));
    if (end == SUCCEEDS)
        send_job();
    await_start();
    MUST(li_respond(pending, "1", 1));
    MUST(li_engine_shutdown(jobs, 0, NULL, &err));
    MUST(li_engine_free(jobs));
    ck_assert_int_eq(n_starts, 1);
    ck_assert_int_eq(attempt, next_attempts[end]);
}
END_TEST

/* ---- the server has an incident */

static atomic_int n_warnings; /* of two results that were not stored */

static void count_warning(void *self, int32_t level, const char *text, size_t len)
{
    static const char wanted[] = "queue: the results of 2 events could not be stored, so they may run again";

    (void)self;
    (void)level;
    if (len == strlen(wanted) && memcmp(text, wanted, len) == 0)
        n_warnings++;
}

static void signal_server(const char *backends, int number)
{
    char *rest;

    kill(server.pid, number);
    for (long pid; (pid = strtol(backends, &rest, 10)) > 0; backends = rest)
        kill((pid_t)pid, number);
}

/* A child lets the server continue when the test's process has ended, even by a timeout. */
static void freeze_server(void)
{
    const char *backends =
        pg_ask(&server, "SELECT string_agg(pid::text, ' ') FROM pg_stat_activity WHERE usename = 'worker'");
    int ends[2];
    char byte;

    ck_assert_int_eq(pipe(ends), 0);
    if (fork() == 0) {
        setsid();
        close(ends[1]);
        (void)!read(ends[0], &byte, 1);
        signal_server(backends, SIGCONT);
        _exit(0);
    }
    signal_server(backends, SIGSTOP);
}

static void refuse_worker(void)
{
    pg_ask(&server, "ALTER ROLE worker NOLOGIN");
    pg_ask(&server, "SELECT count(pg_terminate_backend(pid, 30000)) FROM pg_stat_activity WHERE usename = 'worker'");
}

static li_invocation *_Atomic two_pending[2];

static int32_t keep_pending(li_invocation *invocation, void *environment, void *user)
{
    (void)environment;
    (void)user;
    two_pending[n_starts++] = invocation;
    return LI_PENDING;
}

/* No timeout of the library but the 15 seconds of a statement expires before the test's. */
static void start_two_jobs(void)
{
    static const li_logger_ops ops = { sizeof ops, 1, 0, "test", count_warning };
    static const li_logger logger = { &ops, NULL };
    const char *uri = pg_uri(&server, "&user=worker&ttl=600000&connect_timeout=600");

    pg_ask(&server, "CREATE ROLE worker SUPERUSER");
    pg_ask(&server, "ALTER ROLE worker LOGIN");
    MUST(li_jobs_open(&jobs, li_part_postgres(), uri, &logger, NULL, &err));
    MUST(li_function_add(jobs, "long", keep_pending, NULL, &err));
    send_job();
    send_job();
    MUST(li_engine_start(jobs, 2, &err));
    WAIT_UNTIL(two_pending[0] && two_pending[1]);
}

static void finish_two_jobs(void)
{
    MUST(li_respond(two_pending[0], "1", 1));
    MUST(li_respond(two_pending[1], "1", 1));
}

static void (*const outages[])(void) = { freeze_server, refuse_worker };

START_TEST(test_rel_65_an_engine_ends_during_an_outage_and_logs_the_results_that_it_has_not_stored)
{
    start_two_jobs();
    outages[_i]();
    finish_two_jobs();
    WAIT_UNTIL(li_engine_shutdown(jobs, 2000, NULL, NULL) == LI_OK);
    n_warnings = 0;
    MUST(li_engine_free(jobs));
    ck_assert_int_eq(n_warnings, 1);
}
END_TEST

/* The keeper's thread is then in an attempt to connect, which would last for ten minutes. */
START_TEST(test_rel_65_the_end_of_an_engine_interrupts_a_connection_attempt)
{
    PGconn *conn = PQconnectdb(pg_uri(&server, ""));

    MUST(li_jobs_open(&jobs, li_part_postgres(), pg_uri(&server, "&ttl=1000&connect_timeout=600"), NULL, NULL, &err));
    freeze_server();
    PQclear(
        PQexec(conn, "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name = 'lambdainvoke'"));
    PQfinish(conn);
    WAIT_UNTIL(li_engine_check(jobs, NULL) != LI_OK);
    MUST(li_engine_shutdown(jobs, 0, NULL, &err));
    MUST(li_engine_free(jobs));
}
END_TEST

START_TEST(test_rel_65_a_slow_server_has_until_the_deadline_to_store_results)
{
    start_two_jobs();
    pg_ask(&server, "CREATE FUNCTION lambdainvoke.slow() RETURNS trigger LANGUAGE plpgsql AS "
                    "'BEGIN PERFORM pg_sleep(1.5); RETURN NULL; END'; "
                    "CREATE TRIGGER slow AFTER DELETE ON lambdainvoke.event EXECUTE FUNCTION lambdainvoke.slow()");
    finish_two_jobs();
    MUST(li_engine_shutdown(jobs, 60000, NULL, &err));
    ck_assert_str_eq(stored_counts(), "ended");
    MUST(li_engine_free(jobs));
    ck_assert_str_eq(pg_ask(&server, "SELECT count(*) FROM lambdainvoke.host WHERE NOT is_gone"), "0");
}
END_TEST

static void set_up(void)
{
    li_error_init(&err, sizeof err);
    n_starts = 0;
    pg_ask(&server, "SET client_min_messages = error; DROP SCHEMA IF EXISTS lambdainvoke CASCADE");
    set_up_place();
}

static void start_server(void)
{
    ck_assert_int_eq(pg_start(&server), 0);
}

static void stop_server(void)
{
    pg_end(&server);
}

Suite *suite_postgres_shutdown(void);

Suite *suite_postgres_shutdown(void)
{
    Suite *suite = suite_create("postgres_shutdown");
    TCase *c = tcase_create("one server");

    if (!pg_find(&server)) {
        printf("skipped: postgres_shutdown: no PostgreSQL server is installed: make all-deps\n");
        return suite;
    }
    tcase_add_unchecked_fixture(c, start_server, stop_server);
    tcase_add_checked_fixture(c, set_up, tear_down_place);
    tcase_set_timeout(c, 90);
    tcase_add_loop_test(c, test_rel_65_a_job_that_outlasts_the_deadline_runs_again_as_its_first_attempt, 0, N_STORAGES);
    tcase_add_loop_test(c, test_rel_65_a_message_that_outlasts_the_deadline_has_no_receive_counted, 0, N_STORAGES);
    tcase_add_loop_test(c, test_rel_65_a_handler_that_ends_after_the_timeout_has_its_result_counted, 0,
                        sizeof late_ends / sizeof late_ends[0]);
    tcase_add_test(c, test_dur_4_the_event_of_an_execution_that_outlasts_the_deadline_keeps_its_start);
    tcase_add_loop_test(c, test_rel_65_an_engine_ends_during_an_outage_and_logs_the_results_that_it_has_not_stored, 0,
                        sizeof outages / sizeof outages[0]);
    tcase_add_test(c, test_rel_65_the_end_of_an_engine_interrupts_a_connection_attempt);
    tcase_add_test(c, test_rel_65_a_slow_server_has_until_the_deadline_to_store_results);
    tcase_add_test(c, test_rel_65_a_handler_that_ends_the_engine_and_exits_has_crashed);
    tcase_add_loop_test(c, test_rel_65_a_kill_after_a_drain_stop_or_close_has_begun_is_no_crash, 0,
                        N_STORAGES * sizeof beginnings / sizeof beginnings[0]);
    tcase_add_loop_test(c, test_rel_65_an_engine_that_is_started_again_counts_crashes_again, 0, N_STORAGES);
    tcase_add_loop_test(c, test_rel_65_a_handler_that_ends_during_a_drain_has_its_result_counted, 0,
                        N_STORAGES * N_ENDS);
    suite_add_tcase(suite, c);
    return suite;
}
