/* test_postgres_held.c - a send that waits for the open transaction of another session holds up no other work. */
#include "support/postgres_processes.h"

enum { PENDING = 1, MANY = 40 };

/* A send, and its result. */
typedef struct sent {
    process *by;
    const char *keys[3]; /* of a batch, which ends at the first NULL; "": no key */
    atomic_int status;
    li_id id;
    pthread_t thread;
} sent;

static void run_sql(PGconn *session, const char *sql)
{
    PGresult *result = PQexec(session, sql);

    ck_assert_msg(PQresultStatus(result) != PGRES_FATAL_ERROR, "%s: %s", sql, PQerrorMessage(session));
    PQclear(result);
}

static PGconn *begin_with(const char *sql)
{
    PGconn *session = PQconnectdb(pg_uri(&server, ""));

    run_sql(session, "BEGIN; SET CONSTRAINTS ALL IMMEDIATE"); /* submit takes its key at once, as in a slow commit */
    run_sql(session, sql);
    return session;
}

static PGconn *lock_key(const char *key)
{
    char sql[100];

    snprintf(sql, sizeof sql, "SELECT lambdainvoke.submit('task', '{}', '1 hour', '%s')", key);
    return begin_with(sql);
}

static void end_with(PGconn *session, const char *sql)
{
    run_sql(session, sql);
    PQfinish(session);
}

static void accepted(void *user, li_status status, const li_id *id)
{
    sent *s = user;

    s->id = *id;
    s->status = status;
}

static li_invoke_options later_with(const char *key)
{
    li_invoke_options options = LI_INVOKE_OPTIONS_INIT;

    options.delay_ms = HOUR_MS;
    if (key[0])
        options.unique_key = li_z(key);
    return options;
}

static void submit_as(sent *s, const char *name, const li_invoke_options *options)
{
    s->status = PENDING;
    OK(li_event_submit(one.engine, name, LI_Z, "{}", LI_Z, options, accepted, s, &why));
}

static void submit(sent *s, const char *key)
{
    li_invoke_options options = later_with(key);

    submit_as(s, "task", &options);
}

static void *send_and_wait(void *user)
{
    sent *s = user;
    li_invoke_options options[3];
    li_event_request requests[3];
    li_id ids[3];
    li_status status;
    size_t n;

    for (n = 0; n < 3 && s->keys[n]; n++) {
        options[n] = later_with(s->keys[n]);
        requests[n] = (li_event_request){ sizeof requests[n], li_z("task"), li_z("{}"), &options[n] };
    }
    status = li_invoke_events(s->by->engine, requests, n, ids, NULL, NULL);
    s->id = ids[0];
    s->status = status;
    return NULL;
}

static void start_send(sent *s)
{
    s->status = PENDING;
    ck_assert_int_eq(pthread_create(&s->thread, NULL, send_and_wait, s), 0);
}

static void finish_send(sent *s)
{
    pthread_join(s->thread, NULL);
    ck_assert_int_eq(s->status, LI_OK);
}

static uint64_t n_pending(process *p)
{
    li_metrics metrics = LI_METRICS_INIT;

    OK(li_metrics_get(p->engine, NULL, 0, &metrics));
    return metrics.pending;
}

static int64_t n_rows(void)
{
    return ask_number("SELECT count(*) FROM lambdainvoke.event");
}

static void assert_key_belongs_to(const char *key, const li_id *id)
{
    char text[LI_ID_TEXT_SIZE];
    char sql[100];

    li_id_format(id, text);
    snprintf(sql, sizeof sql, "SELECT id FROM lambdainvoke.event WHERE unique_key = '%s'", key);
    ck_assert_str_eq(pg_ask(&server, sql), text);
}

/* A send, a run, its acknowledgement and a change of settings are all committed. */
static void assert_other_work_goes_on(process *p)
{
    int runs = p->runs;

    send_after(p, 0);
    RUN_UNTIL(p, p->runs > runs);
    run_due(p);
    WAIT_UNTIL(ask_number("SELECT count(*) FROM lambdainvoke.event WHERE due = accepted AND unique_key IS NULL") == 0);
    set_retries(p, runs);
}

START_TEST(test_only_the_send_with_a_locked_key_waits)
{
    PGconn *session;
    sent s;

    open_worker(&one, _i % WAYS);
    session = lock_key("k");
    submit(&s, "k");
    assert_other_work_goes_on(&one);
    ck_assert_int_eq(s.status, PENDING);
    end_with(session, _i < WAYS ? "COMMIT" : "ROLLBACK");
    RUN_UNTIL(&one, s.status != PENDING);
    ck_assert_int_eq(s.status, LI_OK);
    ck_assert_int_eq(n_rows(), 1);
    assert_key_belongs_to("k", &s.id);
}
END_TEST

START_TEST(test_the_threads_of_a_sender_wait_only_for_their_own_keys)
{
    sent first = { .by = &sender, .keys = { "a" } };
    sent same = { .by = &sender, .keys = { "a", "x" } };
    sent batch = { .by = &sender, .keys = { "c", "", "b" } };
    sent other = { .by = &sender, .keys = { "d" } };
    PGconn *a, *b;

    open_worker(&one, LOOP);
    open_on(&sender, NULL);
    a = lock_key("a");
    b = lock_key("b");
    start_send(&first);
    start_send(&batch);
    WAIT_UNTIL(n_pending(&sender) == 4);
    start_send(&same);
    start_send(&other);
    finish_send(&other);
    ck_assert_int_eq(n_rows(), 1); /* a batch is stored whole or not at all */
    end_with(b, "ROLLBACK");
    finish_send(&batch);
    ck_assert_int_eq(n_rows(), 4);
    ck_assert_int_eq(first.status, PENDING);
    ck_assert_int_eq(same.status, PENDING);
    end_with(a, "COMMIT");
    finish_send(&first);
    finish_send(&same);
    ck_assert_int_eq(n_rows(), 6);
    assert_key_belongs_to("a", &first.id);
    assert_key_belongs_to("a", &same.id);
}
END_TEST

/* Without threads, all of these are in one commit at first, together with the cancellation. */
START_TEST(test_the_other_writes_of_a_blocked_commit_are_stored)
{
    static sent all[MANY];
    PGconn *session;
    char key[20];
    li_id id;

    open_worker(&one, LOOP);
    id = send_after(&one, HOUR_MS);
    session =
        begin_with("SELECT lambdainvoke.submit('task', '{}', '1 hour', n::text) FROM generate_series(0, 39, 4) n");
    for (int i = 0; i < MANY; i++) {
        snprintf(key, sizeof key, "%d", i);
        submit(&all[i], i % 2 ? "" : key);
    }
    OK(li_event_cancel(one.engine, &id, &why));
    for (int i = 0; i < MANY; i++)
        ck_assert_int_eq(all[i].status, i % 4 ? LI_OK : PENDING);
    ck_assert_int_eq(n_rows(), MANY - MANY / 4);
    end_with(session, "COMMIT");
    for (int i = 0; i < MANY; i++) {
        RUN_UNTIL(&one, all[i].status != PENDING);
        ck_assert_int_eq(all[i].status, LI_OK);
    }
    ck_assert_int_eq(n_rows(), MANY);
}
END_TEST

static sent from_handler;

static void submit_locked_key(void)
{
    submit(&from_handler, "k");
}

START_TEST(test_an_acknowledgement_in_a_blocked_commit_is_stored)
{
    PGconn *session;

    open_worker(&one, LOOP);
    session = lock_key("k");
    one.inside = submit_locked_key;
    send_after(&one, 0);
    RUN_UNTIL(&one, one.runs == 1);
    ck_assert_int_eq(n_rows(), 0);
    ck_assert_int_eq(from_handler.status, PENDING);
    PQfinish(session);
}
END_TEST

/* Another process keeps its idempotency keys locked while its commit waits. */
START_TEST(test_only_the_send_with_a_locked_idempotency_key_waits)
{
    li_invoke_options options = later_with("");
    PGconn *session;
    sent s;

    open_worker(&one, _i);
    session =
        begin_with("INSERT INTO lambdainvoke.idempotency SELECT id, 'k', gen_random_uuid(), 0 FROM lambdainvoke.lane");
    options.idempotency_key = li_z("k");
    submit_as(&s, "task", &options);
    assert_other_work_goes_on(&one);
    ck_assert_int_eq(s.status, PENDING);
    end_with(session, "ROLLBACK");
    RUN_UNTIL(&one, s.status != PENDING);
    ck_assert_int_eq(s.status, LI_OK);
    ck_assert_int_eq(n_rows(), 1);
}
END_TEST

START_TEST(test_only_the_sends_to_a_lane_that_is_being_created_wait)
{
    li_invoke_options options = later_with("");
    PGconn *session;
    sent s;

    open_worker(&one, _i % WAYS);
    session = begin_with("SELECT lambdainvoke.submit('task:$LATEST', '{}', '1 hour')");
    submit_as(&s, "task:$LATEST", &options);
    assert_other_work_goes_on(&one);
    ck_assert_int_eq(s.status, PENDING);
    end_with(session, _i < WAYS ? "COMMIT" : "ROLLBACK");
    RUN_UNTIL(&one, s.status != PENDING);
    ck_assert_int_eq(s.status, LI_OK);
    ck_assert_int_eq(n_rows(), _i < WAYS ? 2 : 1);
}
END_TEST

START_TEST(test_a_function_is_registered_while_its_lane_is_being_created)
{
    PGconn *session;

    open_on(&one, NULL);
    session = lock_key("k");
    register_task(&one, 1000);
    end_with(session, "COMMIT");
    assert_other_work_goes_on(&one);
}
END_TEST

START_TEST(test_a_send_that_waits_is_not_reported_as_succeeded)
{
    li_invoke_options options = later_with("k");
    li_event_request request = { sizeof request, li_z("task"), li_z("{}"), &options };
    PGconn *session;
    li_id id;

    open_worker(&one, LOOP);
    session = lock_key("k");
    OK(li_event_submit_batch(one.engine, &request, 1, &id, NULL, NULL, &why));
    ck_assert_int_eq(outcome_in(&one, id).state, LI_EVENT_WAITING);
    PQfinish(session);
}
END_TEST

START_TEST(test_a_send_goes_on_waiting_after_a_stop)
{
    sent s = { .by = &one, .keys = { "k" } };
    PGconn *session;

    open_worker(&one, WORKERS);
    session = lock_key("k");
    start_send(&s);
    WAIT_UNTIL(n_pending(&one) == 1);
    send_after(&one, HOUR_MS);
    OK(li_engine_stop(one.engine, 60000, NULL, NULL));
    ck_assert_int_eq(s.status, PENDING);
    end_with(session, "ROLLBACK");
    finish_send(&s);
    assert_key_belongs_to("k", &s.id);
}
END_TEST

START_TEST(test_freeing_the_engine_fails_only_the_sends_that_still_wait)
{
    PGconn *a, *b;
    sent s[2];

    open_worker(&one, LOOP);
    a = lock_key("a");
    b = lock_key("b");
    submit(&s[0], "a");
    submit(&s[1], "b");
    run_due(&one);
    end_with(b, "ROLLBACK");
    OK(li_engine_free(one.engine));
    one.engine = NULL;
    ck_assert_int_eq(s[0].status, LI_E_CLOSED);
    ck_assert_int_eq(s[1].status, LI_OK);
    ck_assert(has_logged(&one, "a send was not stored"));
    end_with(a, "ROLLBACK");
    ck_assert_int_eq(n_rows(), 1);
}
END_TEST

/* The write of settings shares the commit of a key, and must outlast the short lock timeout of that key. */
static void *commit_after_long_wait(void *session)
{
    WAIT_UNTIL(ask_number("SELECT count(*) FROM pg_locks WHERE waitstart < now() - interval '100 ms'") > 0);
    end_with(session, "COMMIT");
    return NULL;
}

START_TEST(test_the_lock_timeout_applies_only_to_keys)
{
    li_store_change change = { .table = { "mine", 4 }, .key = { "k", 1 }, .value = { "1", 1 } };
    pthread_t thread;
    sent s;

    open_worker(&one, LOOP);
    pthread_create(&thread, NULL, commit_after_long_wait,
                   begin_with("INSERT INTO lambdainvoke.setting (tab, key) VALUES ('mine', 'k')"));
    submit(&s, "k");
    OK(li_settings_write(one.engine, &change, 1, &why));
    pthread_join(thread, NULL);
    ck_assert_int_eq(s.status, LI_OK);
    ck_assert_int_eq(ask_number("SELECT count(DISTINCT xmin::text) FROM (SELECT xmin FROM lambdainvoke.event UNION ALL "
                                "SELECT xmin FROM lambdainvoke.setting WHERE tab = 'mine') AS both_rows"),
                     1);
}
END_TEST

START_TEST(test_the_run_of_a_schedule_is_not_stored_before_its_event)
{
    li_trigger_spec spec = LI_TRIGGER_SPEC_INIT;
    PGconn *session;

    open_worker(&one, LOOP);
    session = begin_with("SELECT lambdainvoke.submit('task:$LATEST', '{}', '1 hour')");
    spec.id = li_z("tick");
    spec.kind = li_z("schedule");
    spec.function = li_z("task:$LATEST");
    spec.options = li_z("{\"expression\":\"rate(1 minute)\",\"timezone\":\"UTC\"}"); /* its first run is now */
    OK(li_trigger_put(one.engine, &spec, NULL, &why));
    RUN_UNTIL(&one, has_logged(&one, "a send has waited"));
    ck_assert_int_eq(ask_number("SELECT count(*) FROM lambdainvoke.setting WHERE tab = 'last-run'"), 0);
    end_with(session, "ROLLBACK");
    RUN_UNTIL(&one, one.runs > 0);
    RUN_UNTIL(&one, ask_number("SELECT count(*) FROM lambdainvoke.setting WHERE tab = 'last-run'") == 1);
}
END_TEST

Suite *suite_postgres_held(void)
{
    Suite *suite = suite_create("postgres_held");
    TCase *tcase = tcase_create("open transactions");

    if (!pg_find(&server)) {
        printf("skipped: postgres_held: no PostgreSQL server is installed: make all-deps\n");
        return suite;
    }
    tcase_add_unchecked_fixture(tcase, start_server, stop_server);
    tcase_add_checked_fixture(tcase, set_up, free_processes);
    tcase_set_timeout(tcase, 50);
    tcase_add_loop_test(tcase, test_only_the_send_with_a_locked_key_waits, 0, 2 * WAYS);
    tcase_add_test(tcase, test_the_threads_of_a_sender_wait_only_for_their_own_keys);
    tcase_add_test(tcase, test_the_other_writes_of_a_blocked_commit_are_stored);
    tcase_add_test(tcase, test_an_acknowledgement_in_a_blocked_commit_is_stored);
    tcase_add_loop_test(tcase, test_only_the_send_with_a_locked_idempotency_key_waits, 0, WAYS);
    tcase_add_loop_test(tcase, test_only_the_sends_to_a_lane_that_is_being_created_wait, 0, 2 * WAYS);
    tcase_add_test(tcase, test_a_function_is_registered_while_its_lane_is_being_created);
    tcase_add_test(tcase, test_a_send_that_waits_is_not_reported_as_succeeded);
    tcase_add_test(tcase, test_a_send_goes_on_waiting_after_a_stop);
    tcase_add_test(tcase, test_freeing_the_engine_fails_only_the_sends_that_still_wait);
    tcase_add_test(tcase, test_the_lock_timeout_applies_only_to_keys);
    tcase_add_test(tcase, test_the_run_of_a_schedule_is_not_stored_before_its_event);
    suite_add_tcase(suite, tcase);
    return suite;
}
