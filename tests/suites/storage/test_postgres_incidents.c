/* test_postgres_incidents.c - work goes on through slow queries, outages and failovers, or the process says why not. */
#include "support/postgres_processes.h"

#include "engine/base/state.h"
#include "storage/postgres/postgres.h"

#define SESSIONS "FROM pg_stat_activity WHERE usename = 'worker'"

static void run_sql(const char *sql)
{
    const char *error = pg_ask(&server, sql);

    ck_assert_msg(!strstr(error, "ERROR"), "%s: %s", sql, error);
}

/* Limits and policies do not apply to a superuser. */
static void set_up_role(void)
{
    set_up();
    pg_ask(&server, "CREATE ROLE worker; GRANT ALL ON DATABASE postgres TO worker");
    run_sql("ALTER ROLE worker LOGIN CONNECTION LIMIT -1");
    uri_options = "&user=worker&ttl=2000";
}

static void await_beats(int64_t n)
{
    static const char beats[] = "SELECT sum(beat) FROM lambdainvoke.host";
    int64_t until = ask_number(beats) + n;

    WAIT_WHILE(ask_number(beats) < until)
        usleep(50000);
}

/* Starts a worker whose polls wait until the returned connection is closed. */
static PGconn *block_polls(int way)
{
    PGconn *blocker = PQconnectdb(pg_uri(&server, ""));

    open_worker(&one, way);
    send_after(&one, HOUR_MS);
    PQclear(PQexec(blocker, "SELECT pg_advisory_lock(7)"));
    run_sql("CREATE FUNCTION lambdainvoke.delay() RETURNS boolean LANGUAGE plpgsql SET lock_timeout = 0 AS $$ BEGIN "
            "IF current_query() LIKE '%WITH RECURSIVE used (id, n)%' THEN PERFORM pg_advisory_xact_lock(7); END IF; "
            "RETURN true; END $$; CREATE POLICY delay ON lambdainvoke.event USING (lambdainvoke.delay()); "
            "ALTER TABLE lambdainvoke.event ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY");
    WAIT_UNTIL(ask_number("SELECT count(*) " SESSIONS " AND wait_event = 'advisory'") > 0);
    return blocker;
}

START_TEST(test_a_slow_poll_stops_neither_heartbeats_nor_jobs)
{
    PGconn *blocker = block_polls(WORKERS);

    run_sql("ALTER ROLE worker CONNECTION LIMIT 0");
    await_beats(2);
    run_sql("ALTER ROLE worker CONNECTION LIMIT -1");
    await_beats(4);
    WAIT_UNTIL(li_engine_check(one.engine, NULL) == LI_OK);
    send_after(&one, 0);
    WAIT_UNTIL(one.runs == 1);
    run_sql("SELECT lambdainvoke.submit('task', '{}')");
    WAIT_UNTIL(one.runs == 2);
    PQfinish(blocker);
}
END_TEST

/* A query that has timed out goes on in the server, where it could deadlock with the next test's DROP SCHEMA. */
static void unblock(PGconn *blocker)
{
    PQfinish(blocker);
    WAIT_UNTIL(ask_number("SELECT count(*) " SESSIONS " AND state = 'active'") == 0);
}

/* An engine that is not stepped polls only in its heartbeats. The long TTL lets pulses succeed on a busy machine. */
START_TEST(test_a_poll_that_times_out_is_logged_and_left_out)
{
    PGconn *blocker;

    uri_options = "&user=worker&ttl=15000";
    blocker = block_polls(LOOP);
    await_beats(2);
    WAIT_UNTIL(has_logged(&one, "a periodic query failed"));
    await_beats(2);
    ck_assert_int_eq(ask_number("SELECT count(*) " SESSIONS " AND wait_event = 'advisory'"), 1);
    unblock(blocker);
}
END_TEST

START_TEST(test_a_locked_table_fails_the_check_until_it_is_unlocked)
{
    PGconn *blocker = PQconnectdb(pg_uri(&server, ""));

    open_worker(&one, LOOP);
    PQclear(PQexec(blocker, "BEGIN; LOCK lambdainvoke.event"));
    WAIT_UNTIL(li_engine_check(one.engine, NULL) != LI_OK);
    WAIT_UNTIL(has_logged(&one, "no event starts until"));
    sleep(1);
    ck_assert(!has_logged(&one, "the database works again"));
    ck_assert_int_eq(li_engine_check(one.engine, NULL), LI_E_IO);
    unblock(blocker);
    WAIT_UNTIL(li_engine_check(one.engine, NULL) == LI_OK);
}
END_TEST

static void close_sessions(void)
{
    run_sql("SELECT pg_terminate_backend(pid) " SESSIONS);
}

static void refuse_logins(void)
{
    run_sql("ALTER ROLE worker NOLOGIN");
    close_sessions();
}

START_TEST(test_the_log_names_the_cause_of_an_outage)
{
    open_on(&sender, NULL);
    await_beats(1);
    refuse_logins();
    WAIT_UNTIL(has_logged(&sender, "is not permitted to log in"));
}
END_TEST

static void *allow_logins_soon(void *unused)
{
    usleep(500000);
    pg_ask(&server, "ALTER ROLE worker LOGIN");
    return unused;
}

START_TEST(test_a_send_is_retried_in_each_outage)
{
    pthread_t thread;
    li_id id;

    open_worker(&one, LOOP);
    refuse_logins();
    ck_assert_int_ne(li_invoke_event(one.engine, "task", LI_Z, "{}", LI_Z, NULL, &id, NULL), LI_OK);
    run_sql("ALTER ROLE worker LOGIN");
    WAIT_UNTIL(has_logged(&one, "the database works again"));
    refuse_logins();
    ck_assert_int_eq(pthread_create(&thread, NULL, allow_logins_soon, NULL), 0);
    send_after(&one, HOUR_MS);
    pthread_join(thread, NULL);
}
END_TEST

START_TEST(test_the_first_send_is_retried_after_an_outage_has_outlasted_the_ttl)
{
    pthread_t thread;

    open_worker(&one, LOOP);
    send_after(&one, HOUR_MS);
    refuse_logins();
    sleep(4);
    ck_assert_int_eq(pthread_create(&thread, NULL, allow_logins_soon, NULL), 0);
    send_after(&one, HOUR_MS);
    pthread_join(thread, NULL);
}
END_TEST

static int session_of(lii_pg_link *link)
{
    int pid;

    pthread_mutex_lock(&link->lock);
    pid = PQbackendPID(link->conn);
    pthread_mutex_unlock(&link->lock);
    return pid;
}

/* The session that is spared stands for a connection that has died without notice. */
START_TEST(test_an_idle_connection_is_replaced_after_a_long_outage)
{
    char sql[200];
    lii_pg *q;
    int pid;

    open_worker(&one, WORKERS);
    q = one.engine->queue;
    send_after(&one, 0);
    WAIT_UNTIL(one.runs == 1);
    pid = session_of(&q->take);
    ck_assert_int_ne(pid, 0);
    run_sql("ALTER ROLE worker NOLOGIN");
    snprintf(sql, sizeof sql, "SELECT pg_terminate_backend(pid) " SESSIONS " AND pid <> %d", pid);
    run_sql(sql);
    WAIT_UNTIL(lii_pg_silent_ms(q) > 3000);
    run_sql("ALTER ROLE worker LOGIN");
    WAIT_UNTIL(li_engine_check(one.engine, NULL) == LI_OK);
    send_after(&one, 0);
    WAIT_UNTIL(one.runs >= 2);
    ck_assert_int_ne(session_of(&q->take), pid);
}
END_TEST

START_TEST(test_a_limit_without_a_connection_is_reported)
{
    open_worker(&one, WORKERS);
    OK(li_function_set_concurrency(one.engine, "task", LI_Z, 1, &why));
    run_sql("ALTER ROLE worker CONNECTION LIMIT 0");
    send_after(&one, 0);
    WAIT_UNTIL(has_logged(&one, "too many connections"));
    ck_assert_int_eq(li_engine_check_backends(one.engine, &why), LI_E_IO);
    ck_assert_str_eq(why.text, "queue: reading failed: PostgreSQL's connection limit is reached");
    run_sql("ALTER ROLE worker CONNECTION LIMIT -1");
    WAIT_UNTIL(one.runs == 1);
    WAIT_UNTIL(li_engine_check_backends(one.engine, NULL) == LI_OK);
}
END_TEST

START_TEST(test_tables_without_rows_are_refused_with_the_remedy)
{
    const li_part *part = li_part_postgres();
    li_queue queue;

    open_on(&sender, NULL);
    OK(li_engine_free(sender.engine));
    sender.engine = NULL;
    run_sql("DELETE FROM lambdainvoke.meta");
    ck_assert_int_eq(li_part_open(&part, 1, pg_uri(&server, ""), LI_Z, NULL, &queue, NULL, &why), LI_E_CORRUPT);
    ck_assert_msg(strstr(why.text, "lambdainvoke queue schema"), "%s", why.text);
}
END_TEST

#define DEFINERS "SELECT count(*) FROM pg_proc WHERE pronamespace = 'lambdainvoke'::regnamespace AND prosecdef AND "

static void start_and_exit(const char *options)
{
    uri_options = options;
    open_on(&sender, NULL);
    OK(li_engine_free(sender.engine));
    sender.engine = NULL;
}

static li_status run_as_worker(void *user, const char *text, size_t len)
{
    char sql[20000];

    (void)user;
    snprintf(sql, sizeof sql, "SET client_min_messages = error; SET LOCAL ROLE worker; %.*s", (int)len, text);
    run_sql(sql);
    return LI_OK;
}

enum { BY_UPGRADE, BY_START, BY_SCRIPT, N_REPAIRS };

START_TEST(test_triggers_outlive_the_login_that_has_created_them)
{
    start_and_exit("&user=worker");
    pg_ask(&server, "CREATE ROLE rotated LOGIN");
    run_sql("GRANT worker TO rotated; GRANT EXECUTE ON FUNCTION lambdainvoke.log_change TO PUBLIC");
    if (_i == BY_UPGRADE) {
        run_sql("SET client_min_messages = error; UPDATE lambdainvoke.meta SET version = 6; "
                "DROP FUNCTION lambdainvoke.follow_cancelled, lambdainvoke.take_key CASCADE");
        start_and_exit("&user=rotated");
    } else {
        run_sql("ALTER FUNCTION lambdainvoke.follow_cancelled OWNER TO rotated; "
                "ALTER FUNCTION lambdainvoke.take_key OWNER TO rotated");
    }
    run_sql("REVOKE worker FROM rotated");
    if (_i == BY_START)
        start_and_exit("&user=worker");
    if (_i == BY_SCRIPT)
        OK(li_postgres_schema(NULL, 0, run_as_worker, NULL, &why));
    run_sql("SELECT lambdainvoke.submit('task', '{}', '0', 'key')");
    ck_assert_int_eq(ask_number(DEFINERS "proowner = 'worker'::regrole AND oid IN (SELECT tgfoid FROM pg_trigger)"), 5);
    ck_assert_int_eq(ask_number(DEFINERS "has_function_privilege('public', oid, 'EXECUTE')"), 0);
    ck_assert(!has_logged(&sender, "another role"));
}
END_TEST

START_TEST(test_a_role_that_cannot_repair_the_triggers_warns)
{
    start_and_exit("&user=worker");
    pg_ask(&server, "CREATE ROLE former; CREATE ROLE guest LOGIN");
    run_sql("ALTER FUNCTION lambdainvoke.take_key OWNER TO former; GRANT USAGE ON SCHEMA lambdainvoke TO guest; "
            "GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA lambdainvoke TO guest");
    uri_options = "&user=guest";
    open_worker(&one, LOOP);
    ck_assert_msg(has_logged(&one, "belong to another role"), "%s", one.log);
}
END_TEST

static atomic_int n_stopped;
static int32_t stopped_verdict = LI_FAILED;

static int32_t run_until_stopped(li_invocation *invocation, void *environment, void *user)
{
    (void)environment;
    (void)user;
    one.runs++;
    while (one.is_held) {
        if (li_invocation_is_cancelled(invocation)) {
            n_stopped++;
            return stopped_verdict;
        }
        usleep(5000);
    }
    return LI_DONE;
}

static void start_only_worker(void)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;

    open_on(&one, NULL);
    spec.name = li_z("task");
    spec.handler = run_until_stopped;
    spec.timeout_ms = 600000;
    OK(li_function_register(one.engine, &spec, NULL, &why));
    OK(li_engine_start(one.engine, 1, &why));
}

/* The job has one attempt, and occupies the only worker. */
static void start_long_job(void)
{
    start_only_worker();
    set_retries(&one, 0);
    one.is_held = 1;
    send_after(&one, 0);
    WAIT_UNTIL(one.runs == 1);
}

START_TEST(test_a_row_whose_end_was_lost_runs_again)
{
    start_long_job();
    run_sql("CREATE TABLE lambdainvoke.standby AS TABLE lambdainvoke.event");
    one.is_held = 0;
    WAIT_UNTIL(ask_number("SELECT count(*) FROM lambdainvoke.event") == 0);
    await_beats(2);
    run_sql("INSERT INTO lambdainvoke.event OVERRIDING SYSTEM VALUE TABLE lambdainvoke.standby");
    if (_i == 0)
        close_sessions();
    else /* behind a pooler */
        run_sql("UPDATE lambdainvoke.host SET beat = 0");
    WAIT_UNTIL(one.runs == 2);
}
END_TEST

static const struct {
    const char *sql;
    int n_stopped;
    int n_runs;
} gaps[] = {
    { "SELECT 'nothing has changed'", 0, 1 },
    { "DELETE FROM lambdainvoke.event", 0, 1 },
    { "UPDATE lambdainvoke.event SET lease = 0", 1, 2 },
    { "UPDATE lambdainvoke.event SET lease = 99::bigint << 40", 1, 1 },
    { "UPDATE lambdainvoke.host SET is_gone = true", 1, 2 },
    { "WITH replaced AS (DELETE FROM lambdainvoke.event RETURNING id) INSERT INTO lambdainvoke.failure "
      "(id, at, state, condition, reason, starts) SELECT id, 0, 5, 0, 12, 1 FROM replaced",
      1, 1 },
};

START_TEST(test_only_a_superseded_handler_is_asked_to_stop)
{
    start_long_job();
    run_sql(gaps[_i].sql);
    close_sessions();
    WAIT_UNTIL(n_stopped == gaps[_i].n_stopped && one.runs == gaps[_i].n_runs);
    await_beats(3);
    ck_assert_int_eq(n_stopped, gaps[_i].n_stopped);
    ck_assert_int_eq(one.runs, gaps[_i].n_runs);
}
END_TEST

static void send_replacing(void)
{
    li_invoke_options options = LI_INVOKE_OPTIONS_INIT;

    options.unique_key = li_z("k");
    options.flags = LI_INVOKE_REPLACE;
    OK(li_invoke_event(two.engine, "task", LI_Z, "{}", LI_Z, &options, NULL, &why));
}

static void replace_and_die(void)
{
    send_replacing();
    raise(SIGKILL);
}

static void crash_with_a_successor(void)
{
    pid_t child = fork();

    if (child == 0) {
        open_worker(&two, LOOP);
        two.inside = replace_and_die;
        send_replacing();
        RUN_UNTIL(&two, two.runs > 0);
        _exit(1);
    }
    ck_assert_int_eq(waitpid(child, NULL, 0), child);
    ck_assert_int_eq(ask_number("SELECT count(successor) FROM lambdainvoke.event"), 1);
    run_sql("CREATE TABLE lambdainvoke.crashed AS SELECT id FROM lambdainvoke.event WHERE successor IS NOT NULL");
}

/* After a stop that has timed out, the row shows no crash. The two runs are the successor and a job without a key. */
START_TEST(test_a_job_with_a_successor_does_not_run_again_after_its_process_has_died)
{
    crash_with_a_successor();
    if (_i >= WAYS)
        run_sql("UPDATE lambdainvoke.event SET is_entered = false");
    open_worker(&one, _i % WAYS);
    send_after(&one, 0);
    RUN_UNTIL(&one, one.runs >= 2);
    RUN_UNTIL(&one, ask_number("SELECT count(*) FROM lambdainvoke.event WHERE lease = 0") == 0);
    OK(li_engine_stop(one.engine, 60000, NULL, NULL));
    ck_assert_int_eq(one.runs, 2);
    ck_assert_int_eq(ask_number("SELECT reason FROM lambdainvoke.failure JOIN lambdainvoke.crashed USING (id)"),
                     LI_DROP_REPLACED);
}
END_TEST

START_TEST(test_a_crashed_job_runs_again_if_its_successor_is_cancelled)
{
    li_id successor;

    crash_with_a_successor();
    open_worker(&one, LOOP);
    OK(li_job_find(one.engine, "task", "k", LI_Z, &successor, &why));
    OK(li_job_cancel(one.engine, &successor, NULL, &why));
    RUN_UNTIL(&one, one.runs == 1);
    ck_assert_int_eq(ask_number("SELECT count(*) FROM lambdainvoke.failure JOIN lambdainvoke.crashed USING (id)"), 0);
}
END_TEST

/* The trigger acts as a cancel by another process, between the take and its result. */
START_TEST(test_a_crashed_job_runs_again_if_its_successor_is_cancelled_after_the_take)
{
    crash_with_a_successor();
    run_sql("CREATE FUNCTION lambdainvoke.cancel_late() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN "
            "DELETE FROM lambdainvoke.event WHERE key = NEW.successor; RETURN NULL; END $$");
    run_sql("CREATE TRIGGER cancel_late AFTER UPDATE OF lease ON lambdainvoke.event FOR EACH ROW "
            "WHEN (NEW.lease NOT IN (0, OLD.lease)) EXECUTE FUNCTION lambdainvoke.cancel_late()");
    open_worker(&one, LOOP);
    RUN_UNTIL(&one, one.runs == 1);
    ck_assert_int_eq(ask_number("SELECT count(*) FROM lambdainvoke.failure JOIN lambdainvoke.crashed USING (id)"), 0);
}
END_TEST

/* The fast path needs a warm execution environment, and a function without an event invoke config. */
START_TEST(test_a_superseded_handler_that_returns_done_does_not_end_its_job)
{
    int is_fast = _i;

    stopped_verdict = LI_DONE;
    start_only_worker();
    if (!is_fast)
        set_retries(&one, 0);
    send_after(&one, 0);
    WAIT_UNTIL(one.runs == 1 && ask_number("SELECT count(*) FROM lambdainvoke.event") == 0);
    one.is_held = 1;
    send_after(&one, 0);
    WAIT_UNTIL(one.runs == 2);
    /* Without this, the worker could take the row again before its deletion is committed. */
    run_sql("UPDATE lambdainvoke.event SET due = due + 3600000");
    run_sql("UPDATE lambdainvoke.host SET is_gone = true");
    WAIT_UNTIL(one.runs == 3);
    ck_assert_int_eq(n_stopped, 1);
}
END_TEST

START_TEST(test_a_failed_search_for_stranded_rows_is_logged_and_handlers_still_stop)
{
    start_long_job();
    run_sql(
        "CREATE FUNCTION lambdainvoke.fail() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN "
        "IF current_query() LIKE '%(key, lease) NOT IN%' THEN RAISE 'planned failure'; END IF; RETURN NULL; END $$; "
        "CREATE TRIGGER fail BEFORE UPDATE ON lambdainvoke.event EXECUTE FUNCTION lambdainvoke.fail()");
    run_sql("UPDATE lambdainvoke.host SET is_gone = true");
    WAIT_UNTIL(n_stopped == 1);
    WAIT_UNTIL(has_logged(&one, "planned failure"));
}
END_TEST

START_TEST(test_a_full_disk_is_reported_and_costs_no_lease)
{
    li_id waiting, id;

    start_long_job();
    waiting = send_after(&one, HOUR_MS);
    run_sql("CREATE FUNCTION lambdainvoke.no_space() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE disk_full; END'; "
            "CREATE TRIGGER no_space BEFORE INSERT OR UPDATE ON lambdainvoke.event "
            "FOR EACH ROW EXECUTE FUNCTION lambdainvoke.no_space()");
    for (int i = 0; i < 70; i++) /* more takes than a host may lose */
        ck_assert_int_ne(li_event_cancel(one.engine, &waiting, NULL), LI_OK);
    ck_assert_int_eq(li_invoke_event(one.engine, "task", LI_Z, "{}", LI_Z, NULL, &id, NULL), LI_E_NOSPC);
    await_beats(2);
    ck_assert_int_ne(li_engine_check(one.engine, NULL), LI_OK);
    run_sql("DROP TRIGGER no_space ON lambdainvoke.event");
    send_after(&one, HOUR_MS);
    WAIT_UNTIL(li_engine_check(one.engine, NULL) == LI_OK);
    ck_assert_int_eq(ask_number("SELECT count(*) FROM lambdainvoke.host"), 1);
}
END_TEST

static int check_says(const char *part)
{
    return li_engine_check(one.engine, &why) == LI_E_IO && strstr(why.text, part);
}

static li_status try_send(const char *key)
{
    li_invoke_options options = LI_INVOKE_OPTIONS_INIT;
    li_id id;

    if (key)
        options.unique_key = li_z(key);
    return li_invoke_event(one.engine, "task", LI_Z, "{}", LI_Z, &options, &id, &why);
}

/* Saves the 45 seconds of base/owed.h. */
static void make_overdue(int kind)
{
    lii_pg *q = one.engine->queue;

    pthread_mutex_lock(&q->lock);
    q->locked.stalls[kind].owed.deadline_ns = 1;
    pthread_mutex_unlock(&q->lock);
}

enum { WITHOUT_KEY, WITH_KEY, BEHIND_POOLER };

START_TEST(test_a_share_lock_fails_sends_and_its_holder_is_named)
{
    PGconn *blocker = PQconnectdb(pg_uri(&server, ""));
    char holder[100];

    snprintf(holder, sizeof holder, "table event is locked: session %d holds ShareLock", PQbackendPID(blocker));
    if (_i == BEHIND_POOLER)
        ck_assert_int_eq(pg_add_pooler(&server), 0);
    open_worker(&one, WORKERS);
    PQclear(PQexec(blocker, "BEGIN; LOCK lambdainvoke.event IN SHARE MODE"));
    ck_assert_int_eq(try_send(_i == WITH_KEY ? "key" : NULL), LI_E_IO);
    WAIT_UNTIL(has_logged(&one, holder));
    await_beats(2);
    ck_assert_msg(check_says(holder), "%s", why.text);
    ck_assert(!has_logged(&one, "the same key"));
    WAIT_UNTIL(ask_number("SELECT count(*) FROM pg_locks WHERE NOT granted") == 0);
    PQfinish(blocker);
    WAIT_UNTIL(li_engine_check(one.engine, NULL) == LI_OK);
    OK(try_send(NULL));
    WAIT_UNTIL(one.runs == 1);
}
END_TEST

static void *unblock_soon(void *blocker)
{
    usleep(1500000);
    PQfinish(blocker);
    return NULL;
}

START_TEST(test_a_locked_row_stops_no_other_job_and_swallows_no_send)
{
    PGconn *blocker = PQconnectdb(pg_uri(&server, ""));
    pthread_t thread;
    char holder[100];

    snprintf(holder, sizeof holder, "session %d has locked the row", PQbackendPID(blocker));
    start_only_worker();
    one.is_held = 1;
    OK(try_send("key"));
    WAIT_UNTIL(one.runs == 1);
    PQclear(PQexec(blocker, "BEGIN; SELECT FROM lambdainvoke.event FOR UPDATE"));
    one.is_held = 0;
    WAIT_UNTIL(ask_number("SELECT count(*) " SESSIONS " AND wait_event_type = 'Lock'") > 0);
    OK(try_send("other"));
    WAIT_UNTIL(one.runs == 2 && ask_number("SELECT count(*) FROM lambdainvoke.event") == 1);
    ck_assert(!check_says(holder));
    make_overdue(LII_PG_A_CHANGE);
    WAIT_UNTIL(check_says(holder) && has_logged(&one, holder));
    ck_assert_int_eq(pthread_create(&thread, NULL, unblock_soon, blocker), 0);
    OK(try_send("key"));
    pthread_join(thread, NULL);
    WAIT_UNTIL(one.runs == 3 && li_engine_check(one.engine, NULL) == LI_OK);
}
END_TEST

START_TEST(test_a_revoked_privilege_fails_the_check_until_it_is_granted)
{
    static const char *const privileges[] = { "INSERT", "UPDATE", "DELETE" };
    char text[100];

    open_worker(&one, WORKERS);
    snprintf(text, sizeof text, "REVOKE %s ON lambdainvoke.event FROM worker", privileges[_i]);
    run_sql(text);
    ck_assert_int_eq(try_send(NULL), _i == 0 ? LI_E_DENIED : LI_OK);
    snprintf(text, sizeof text, "permission denied for table event: grant %s", privileges[_i]);
    WAIT_UNTIL(has_logged(&one, text));
    await_beats(2);
    ck_assert_msg(check_says(text), "%s", why.text);
    run_sql("GRANT ALL ON lambdainvoke.event TO worker");
    WAIT_UNTIL(li_engine_check(one.engine, NULL) == LI_OK && has_logged(&one, "no longer fail"));
    WAIT_UNTIL(ask_number("SELECT count(*) FROM lambdainvoke.event") == 0);
}
END_TEST

START_TEST(test_a_wait_for_a_key_blames_no_privilege)
{
    PGconn *blocker = PQconnectdb(pg_uri(&server, ""));
    pthread_t thread;

    open_worker(&one, WORKERS);
    OK(li_function_pause(one.engine, "task", LI_Z, &why));
    OK(try_send(NULL));
    run_sql("REVOKE DELETE ON lambdainvoke.event FROM worker");
    PQclear(
        PQexec(blocker, "BEGIN; SET CONSTRAINTS ALL IMMEDIATE; SELECT lambdainvoke.submit('task', '{}', '0', 'key')"));
    ck_assert_int_eq(PQtransactionStatus(blocker), PQTRANS_INTRANS);
    ck_assert_int_eq(pthread_create(&thread, NULL, unblock_soon, blocker), 0);
    OK(try_send("key"));
    pthread_join(thread, NULL);
    await_beats(2);
    ck_assert_msg(!check_says("permission"), "%s", why.text);
}
END_TEST

START_TEST(test_messages_that_keep_failing_fail_the_check)
{
    open_worker(&one, LOOP);
    OK(li_local_queue_add(one.engine, "orders", NULL, 0, &why));
    OK(li_message_send(one.engine, "orders", "first", &why));
    run_sql("ALTER TABLE lambdainvoke.message ADD CONSTRAINT planned CHECK (false) NOT VALID");
    ck_assert_int_eq(li_message_send(one.engine, "orders", "refused", NULL), LI_E_IO);
    make_overdue(LII_PG_A_MESSAGE);
    ck_assert_int_eq(li_message_send(one.engine, "orders", "refused", NULL), LI_E_IO);
    WAIT_UNTIL(check_says("planned"));
    run_sql("ALTER TABLE lambdainvoke.message DROP CONSTRAINT planned");
    OK(li_message_send(one.engine, "orders", "last", &why));
    ck_assert(!check_says("planned"));
}
END_TEST

START_TEST(test_any_error_that_lasts_fails_the_check)
{
    open_worker(&one, LOOP);
    run_sql("ALTER TABLE lambdainvoke.event ADD CONSTRAINT planned CHECK (false)");
    ck_assert_int_eq(try_send(NULL), LI_E_IO);
    ck_assert(!check_says("planned"));
    make_overdue(LII_PG_A_PUT);
    ck_assert_int_eq(try_send(NULL), LI_E_IO);
    WAIT_UNTIL(check_says("planned") && has_logged(&one, "planned"));
    run_sql("ALTER TABLE lambdainvoke.event DROP CONSTRAINT planned");
    OK(try_send(NULL));
    ck_assert(!check_says("planned"));
}
END_TEST

START_TEST(test_heartbeats_do_not_hide_the_connection_limit)
{
    char sql[100];
    lii_pg *q;

    open_worker(&one, LOOP);
    q = one.engine->queue;
    run_sql("ALTER ROLE worker CONNECTION LIMIT 1");
    snprintf(sql, sizeof sql, "SELECT pg_terminate_backend(%d, 5000)", session_of(&q->commit));
    run_sql(sql);
    ck_assert_int_ne(try_send(NULL), LI_OK);
    await_beats(2);
    ck_assert_msg(check_says("too many connections"), "%s", why.text);
    WAIT_UNTIL(has_logged(&one, "too many connections"));
    run_sql("ALTER ROLE worker CONNECTION LIMIT -1");
    OK(try_send(NULL));
    ck_assert(!check_says("too many connections"));
}
END_TEST

START_TEST(test_a_start_names_the_connection_limit)
{
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    const li_part *part = li_part_postgres();

    WAIT_UNTIL(ask_number("SELECT count(*) " SESSIONS) == 0);
    run_sql("ALTER ROLE worker CONNECTION LIMIT 2");
    OK(li_part_open(&part, 1, pg_uri(&server, uri_options), LI_Z, NULL, &options.queue, &options.store, &why));
    ck_assert_int_eq(li_engine_new(&one.engine, &options, &why), LI_E_IO);
    ck_assert_msg(strstr(why.text, "too many connections"), "%s", why.text);
}
END_TEST

Suite *suite_postgres_incidents(void)
{
    Suite *suite = suite_create("postgres_incidents");
    TCase *tcase = tcase_create("incidents");

    if (!pg_find(&server)) {
        printf("skipped: postgres_incidents: no PostgreSQL server is installed: make all-deps\n");
        return suite;
    }
    tcase_add_unchecked_fixture(tcase, start_server, stop_server);
    tcase_add_checked_fixture(tcase, set_up_role, free_processes);
    tcase_set_timeout(tcase, 90);
    tcase_add_test(tcase, test_a_slow_poll_stops_neither_heartbeats_nor_jobs);
    tcase_add_test(tcase, test_a_poll_that_times_out_is_logged_and_left_out);
    tcase_add_test(tcase, test_a_locked_table_fails_the_check_until_it_is_unlocked);
    tcase_add_test(tcase, test_the_log_names_the_cause_of_an_outage);
    tcase_add_test(tcase, test_a_send_is_retried_in_each_outage);
    tcase_add_test(tcase, test_an_idle_connection_is_replaced_after_a_long_outage);
    tcase_add_test(tcase, test_a_limit_without_a_connection_is_reported);
    tcase_add_test(tcase, test_tables_without_rows_are_refused_with_the_remedy);
    tcase_add_loop_test(tcase, test_a_row_whose_end_was_lost_runs_again, 0, 2);
    tcase_add_loop_test(tcase, test_only_a_superseded_handler_is_asked_to_stop, 0, sizeof gaps / sizeof gaps[0]);
    tcase_add_loop_test(tcase, test_a_job_with_a_successor_does_not_run_again_after_its_process_has_died, 0, 2 * WAYS);
    tcase_add_test(tcase, test_a_crashed_job_runs_again_if_its_successor_is_cancelled);
    tcase_add_test(tcase, test_a_crashed_job_runs_again_if_its_successor_is_cancelled_after_the_take);
    tcase_add_loop_test(tcase, test_a_superseded_handler_that_returns_done_does_not_end_its_job, 0, 2);
    tcase_add_test(tcase, test_a_failed_search_for_stranded_rows_is_logged_and_handlers_still_stop);
    tcase_add_test(tcase, test_a_full_disk_is_reported_and_costs_no_lease);
    tcase_add_test(tcase, test_a_start_names_the_connection_limit);
    tcase_add_loop_test(tcase, test_triggers_outlive_the_login_that_has_created_them, 0, N_REPAIRS);
    tcase_add_test(tcase, test_a_role_that_cannot_repair_the_triggers_warns);
    tcase_add_test(tcase, test_the_first_send_is_retried_after_an_outage_has_outlasted_the_ttl);
    suite_add_tcase(suite, tcase);

    tcase = tcase_create("stalls");
    tcase_add_unchecked_fixture(tcase, start_server, stop_server);
    tcase_add_checked_fixture(tcase, set_up_role, free_processes);
    tcase_set_timeout(tcase, 90);
    tcase_add_loop_test(tcase, test_a_revoked_privilege_fails_the_check_until_it_is_granted, 0, 3);
    tcase_add_test(tcase, test_a_wait_for_a_key_blames_no_privilege);
    tcase_add_test(tcase, test_messages_that_keep_failing_fail_the_check);
    tcase_add_test(tcase, test_any_error_that_lasts_fails_the_check);
    tcase_add_test(tcase, test_a_locked_row_stops_no_other_job_and_swallows_no_send);
    tcase_add_loop_test(tcase, test_a_share_lock_fails_sends_and_its_holder_is_named, 0,
                        access(PG_POOLER, X_OK) == 0 ? BEHIND_POOLER + 1 : BEHIND_POOLER);
    tcase_add_test(tcase, test_heartbeats_do_not_hide_the_connection_limit);
    suite_add_tcase(suite, tcase);
    return suite;
}
