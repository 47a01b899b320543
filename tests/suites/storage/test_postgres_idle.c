/* test_postgres_idle.c - what an idle process asks the database, and what it still finds although it asks little. */
#include "support/postgres_processes.h"
#include "support/wait.h"

enum { LANES = 500 };

static void await_beats(int64_t n)
{
    static const char beats[] = "SELECT beat FROM lambdainvoke.host ORDER BY id DESC LIMIT 1";
    int64_t until = ask_number(beats) + n;

    WAIT_WHILE(ask_number(beats) < until)
        usleep(50000);
}

/* After its first heartbeat, this process learns nothing more from heartbeats. */
static void open_without_heartbeats(process *p)
{
    uri_options = "&ttl=3600000";
    open_on(p, NULL);
    usleep(50000); /* makes it likely that the first one is over; the tests pass either way */
}

/* ---- load */

static FILE *open_log_at_end(void)
{
    char path[300];
    FILE *log;

    snprintf(path, sizeof path, "%s/log", server.dir);
    log = fopen(path, "r");
    ck_assert_ptr_nonnull(log);
    fseek(log, 0, SEEK_END);
    return log;
}

/* Each transaction of the library begins by setting its isolation level. */
static void assert_only_heartbeats(void)
{
    int n_transactions = 0;
    int n_beats = 0;
    char line[4000];
    FILE *log;

    await_beats(2);
    log = open_log_at_end();
    await_beats(10);
    while (fgets(line, sizeof line, log)) {
        n_transactions += strstr(line, "SET transaction_isolation") != NULL;
        n_beats += strstr(line, "SET beat = beat + 1") != NULL;
    }
    fclose(log);
    ck_assert_int_ge(n_beats, 9);
    ck_assert_int_le(n_transactions, n_beats + 1);
}

enum { WITH_HANDLER, WITH_LOOP, AFTER_STOP, SENDERS };

START_TEST(test_an_idle_sender_makes_only_its_heartbeats)
{
    uri_options = "&ttl=1000&options=-clog_statement%3Dall";
    open_on(&sender, NULL);
    if (_i == WITH_LOOP) {
        ck_assert_int_ge(li_engine_fd(sender.engine), 0);
        run_due(&sender);
    } else {
        register_task(&sender, 1000);
        send_after(&sender, HOUR_MS);
    }
    if (_i == AFTER_STOP) {
        OK(li_engine_start(sender.engine, 1, &why));
        OK(li_engine_stop(sender.engine, 60000, NULL, NULL));
    }
    assert_only_heartbeats();
}
END_TEST

static int has_new_line(FILE *log, const char *part)
{
    char line[4000];

    clearerr(log);
    while (fgets(line, sizeof line, log))
        if (strstr(line, part))
            return 1;
    return 0;
}

/* After a failed poll, the next one is that of the heartbeat, so only the notification can start the second job. */
START_TEST(test_a_notification_without_a_payload_causes_only_a_poll)
{
    FILE *log = open_log_at_end();

    uri_options = "&ttl=3600000&options=-clog_statement%3Dall";
    open_worker(&one, WORKERS);
    pg_ask(&server, "SELECT lambdainvoke.submit('task', '{}')");
    WAIT_UNTIL(ask_number("SELECT count(*) FROM lambdainvoke.event") == 0);
    pg_ask(&server, "ALTER TABLE lambdainvoke.lane RENAME TO hidden");
    WAIT_UNTIL(has_new_line(log, "\"lambdainvoke.lane\" does not exist"));
    pg_ask(&server, "ALTER TABLE lambdainvoke.hidden RENAME TO lane");
    pg_ask(&server, "SELECT lambdainvoke.submit('task', '{}'); NOTIFY lambdainvoke");
    WAIT_UNTIL(one.runs == 2);
    ck_assert_msg(!has_new_line(log, ".setting"), "the worker has read its settings again");
    fclose(log);
}
END_TEST

static uint64_t n_pending(process *p)
{
    li_event_counts counts = LI_EVENT_COUNTS_INIT;

    OK(li_event_count(p->engine, &counts));
    return counts.pending;
}

/* The count in a heartbeat stops at a limit, and must not be taken as complete then. */
START_TEST(test_a_sudden_backlog_is_counted_in_full)
{
    uri_options = "&ttl=1000";
    open_on(&sender, NULL);
    pg_ask(&server, "SELECT count(lambdainvoke.submit('task', '{}')) FROM generate_series(1, 10050)");
    WAIT_UNTIL(n_pending(&sender) == 10050);
}
END_TEST

static const struct {
    const char *sql;
    const char *error;
    int backlog; /* above 10,000, the count is no part of a heartbeat */
} failures[] = {
    { "REVOKE SELECT ON pg_stat_activity FROM PUBLIC", "permission denied for view pg_stat_activity", 0 },
    { "REVOKE SELECT ON pg_stat_activity FROM PUBLIC", "permission denied for view pg_stat_activity", 10001 },
    { "REVOKE SELECT ON lambdainvoke.idempotency, lambdainvoke.meta FROM limited", "permission denied for table", 0 },
    { "ALTER TABLE lambdainvoke.idempotency ENABLE ROW LEVEL SECURITY; "
      "INSERT INTO lambdainvoke.idempotency VALUES (1, 'k', gen_random_uuid(), 9000000000000); "
      "CREATE POLICY slow ON lambdainvoke.idempotency USING (pg_sleep(60)::text = '')",
      "statement timeout", 0 },
};

START_TEST(test_a_failing_query_does_not_stop_the_others)
{
    char sql[200];

    open_worker(&one, LOOP);
    snprintf(sql, sizeof sql, "SELECT count(lambdainvoke.submit('task', '{}', '1 hour')) FROM generate_series(1, %d)",
             failures[_i].backlog);
    pg_ask(&server, sql);
    pg_ask(&server,
           "DROP ROLE IF EXISTS limited; CREATE ROLE limited LOGIN; GRANT SELECT ON pg_stat_activity TO PUBLIC; "
           "GRANT USAGE ON SCHEMA lambdainvoke TO limited; GRANT ALL ON ALL TABLES IN SCHEMA lambdainvoke TO limited; "
           "GRANT ALL ON ALL SEQUENCES IN SCHEMA lambdainvoke TO limited");
    uri_options = strstr(failures[_i].error, "timeout") ? "&user=limited&options=-cstatement_timeout%3D1000"
                                                        : "&user=limited&ttl=1000";
    open_on(&sender, NULL);
    pg_ask(&server, failures[_i].sql);
    pg_ask(&server, "SELECT lambdainvoke.submit('new', '{}', '1 hour') FROM generate_series(1, 50)");
    WAIT_UNTIL(n_pending(&sender) == (uint64_t)failures[_i].backlog + 50);
    WAIT_UNTIL(has_logged(&sender, failures[_i].error));
    await_beats(2);
    ck_assert(!has_logged(&sender, "cannot write"));
}
END_TEST

static void create_lanes(void)
{
    char sql[200];

    open_on(&two, NULL);
    OK(li_engine_free(two.engine));
    two.engine = NULL;
    snprintf(sql, sizeof sql, "SELECT lambdainvoke.submit('f' || n, '{}', '1 hour') FROM generate_series(1, %d) n",
             LANES);
    pg_ask(&server, sql);
}

/* A session reports its statistics when it ends. */
static int64_t n_index_searches(void)
{
    WAIT_UNTIL(ask_number("SELECT count(*) FROM pg_stat_activity WHERE application_name = 'lambdainvoke'") == 0);
    return ask_number("SELECT idx_scan FROM pg_stat_user_indexes WHERE indexrelname = 'event_due'");
}

START_TEST(test_an_idle_worker_does_not_search_each_lane)
{
    create_lanes();
    if (_i == 1)
        pg_ask(&server, "DELETE FROM lambdainvoke.event");
    uri_options = "&ttl=500";
    open_worker(&one, WORKERS);
    await_beats(10);
    OK(li_engine_stop(one.engine, 60000, NULL, NULL));
    OK(li_engine_free(one.engine));
    one.engine = NULL;
    ck_assert_int_lt(n_index_searches(), 4 * LANES); /* the start reads each lane twice */
}
END_TEST

START_TEST(test_a_worker_finds_a_due_event_among_many_lanes)
{
    create_lanes();
    open_worker(&one, WORKERS);
    if (_i == 1) /* more due events than a read of the whole index returns, and all before ours */
        pg_ask(&server, "SELECT lambdainvoke.submit('other', '{}') FROM generate_series(1, 300)");
    pg_ask(&server, "SELECT lambdainvoke.submit('task', '{}', '200 ms')");
    WAIT_UNTIL(one.runs == 1);
}
END_TEST

/* ---- a sender that begins to run events */

enum { STARTS, WAITS_ON_FD, REGISTERS_LAST, STEPS, POLL_MODE, BEGINNINGS };

static void take_in_poll_mode(void)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;
    li_invocation *invocation;

    spec.name = li_z("task");
    spec.binding = li_z("poll:");
    OK(li_function_register(one.engine, &spec, NULL, &why));
    pg_ask(&server, "SELECT lambdainvoke.submit('task', '{}', '200 ms')");
    OK(li_next(one.engine, "task", LI_Z, 600000, &invocation));
    OK(li_respond(invocation, "{}", LI_Z));
    run_due(&one);
}

START_TEST(test_a_process_polls_as_soon_as_it_runs_events)
{
    open_without_heartbeats(&one);
    if (_i == POLL_MODE) {
        take_in_poll_mode();
        return;
    }
    if (_i == REGISTERS_LAST)
        ck_assert_int_ge(li_engine_fd(one.engine), 0);
    register_task(&one, 1000);
    pg_ask(&server, "SELECT lambdainvoke.submit('task', '{}', '200 ms')");
    if (_i == STARTS) {
        one.way = WORKERS;
        OK(li_engine_start(one.engine, 1, &why));
    }
    WAIT_WHILE(one.runs == 0) {
        if (_i == STEPS)
            usleep(5000);
        else
            ck_assert(await_work(&one));
        run_due(&one);
    }
}
END_TEST

START_TEST(test_a_sender_reads_settings_that_have_changed)
{
    open_worker(&one, LOOP);
    open_without_heartbeats(&sender);
    ck_assert(!task_in(&sender).is_paused);
    OK(li_function_pause(one.engine, "task", LI_Z, &why));
    WAIT_UNTIL(task_in(&sender).is_paused);
}
END_TEST

/* ---- the first event of a function, in a process that was open before */

static void count_event(void *user, const li_event_info *info)
{
    (void)info;
    ++*(uint64_t *)user;
}

enum { CANCEL, GET, LIST, PURGE, DESCRIBE, HANDLE, OPERATIONS };

START_TEST(test_the_first_event_of_a_function_is_found_at_once)
{
    li_event_info info = { .size = sizeof info };
    li_function *function;
    uint64_t n = 0;
    li_id id;

    open_without_heartbeats(&two);
    open_worker(&one, LOOP);
    id = send_after(&one, _i < OPERATIONS ? HOUR_MS : 0);
    switch (_i % OPERATIONS) {
    case CANCEL:
        OK(li_event_cancel(two.engine, &id, &why));
        ck_assert_int_eq(outcome_in(&one, id).drop_reason, LI_DROP_CANCELLED);
        break;
    case GET:
        OK(li_event_get(two.engine, &id, &info, &why));
        ck_assert_str_eq(info.function, "task");
        break;
    case LIST:
        OK(li_event_each(two.engine, "task", LI_Z, NULL, 0, 0, 10, count_event, &n, &why));
        ck_assert_uint_eq(n, 1);
        break;
    case PURGE:
        pg_ask(&server, "SELECT lambdainvoke.submit('task:$LATEST', '{}'), lambdainvoke.submit('task2', '{}')");
        OK(li_function_purge(two.engine, "task", LI_Z, NULL, 0, &n, &why));
        ck_assert_uint_eq(n, 2);
        break;
    case DESCRIBE:
        ck_assert_uint_eq(task_in(&two).timeout_ms, 600000);
        break;
    default:
        OK(li_function_get(two.engine, "task", LI_Z, &function));
    }
}
END_TEST

/* The number of this server's sessions whose last statement searched all lanes for an ID. */
static int64_t n_searching_sessions(void)
{
    return ask_number("SELECT count(*) FROM pg_stat_activity WHERE application_name = 'lambdainvoke' "
                      "AND query LIKE '%WHERE lane > 0 ORDER BY lane, due, key%'");
}

START_TEST(test_the_outcome_of_an_unknown_id_does_not_search_the_database)
{
    li_outcome outcome = LI_OUTCOME_INIT;
    li_id unknown = { { 1, 2, 3 } };

    open_without_heartbeats(&sender);
    ck_assert_int_eq(li_event_outcome(sender.engine, &unknown, &outcome), LI_E_NOT_FOUND);
    ck_assert_int_eq(n_searching_sessions(), 0);
}
END_TEST

/* If takes shared the session of the search, they would wait for it, and replace its last statement. */
START_TEST(test_a_worker_searches_for_an_id_beside_its_takes)
{
    li_event_info info = { .size = sizeof info };
    li_id unknown = { { 1, 2, 3 } };

    open_worker(&one, WORKERS);
    if (_i == CANCEL)
        ck_assert_int_eq(li_event_cancel(one.engine, &unknown, NULL), LI_E_NOT_FOUND);
    else
        ck_assert_int_eq(li_event_get(one.engine, &unknown, &info, NULL), LI_E_NOT_FOUND);
    send_after(&one, 0);
    WAIT_UNTIL(one.runs == 1);
    ck_assert_int_eq(n_searching_sessions(), 1);
}
END_TEST

START_TEST(test_a_role_that_owns_only_its_schema_creates_the_tables)
{
    pg_ask(&server, "CREATE ROLE app LOGIN; CREATE SCHEMA jobs AUTHORIZATION app");
    uri_options = "&user=app&schema=jobs";
    open_worker(&one, LOOP);
    send_after(&one, 0);
    RUN_UNTIL(&one, one.runs == 1);
}
END_TEST

Suite *suite_postgres_idle(void)
{
    Suite *suite = suite_create("postgres_idle");
    TCase *tcase = tcase_create("idle processes");

    if (!pg_find(&server)) {
        printf("skipped: postgres_idle: no PostgreSQL server is installed: make all-deps\n");
        return suite;
    }
    tcase_add_unchecked_fixture(tcase, start_server, stop_server);
    tcase_add_checked_fixture(tcase, set_up, free_processes);
    tcase_set_timeout(tcase, 50);
    tcase_add_loop_test(tcase, test_an_idle_sender_makes_only_its_heartbeats, 0, SENDERS);
    tcase_add_test(tcase, test_a_notification_without_a_payload_causes_only_a_poll);
    tcase_add_test(tcase, test_a_sudden_backlog_is_counted_in_full);
    tcase_add_loop_test(tcase, test_a_failing_query_does_not_stop_the_others, 0, sizeof failures / sizeof failures[0]);
    tcase_add_loop_test(tcase, test_an_idle_worker_does_not_search_each_lane, 0, 2);
    tcase_add_loop_test(tcase, test_a_worker_finds_a_due_event_among_many_lanes, 0, 2);
    tcase_add_loop_test(tcase, test_a_process_polls_as_soon_as_it_runs_events, 0, BEGINNINGS);
    tcase_add_test(tcase, test_a_sender_reads_settings_that_have_changed);
    tcase_add_loop_test(tcase, test_the_first_event_of_a_function_is_found_at_once, 0, 2 * OPERATIONS);
    tcase_add_test(tcase, test_the_outcome_of_an_unknown_id_does_not_search_the_database);
    tcase_add_loop_test(tcase, test_a_worker_searches_for_an_id_beside_its_takes, CANCEL, GET + 1);
    tcase_add_test(tcase, test_a_role_that_owns_only_its_schema_creates_the_tables);
    suite_add_tcase(suite, tcase);
    return suite;
}
