/* test_postgres_executions.c - durable executions of hosts that share a database: a turn here, the next one there, and
 * answers that come to any of them. Each host has a clock of its own, so that a test says which of them runs. */
#include "support/fixture.h"

#include <lambdainvoke/durable.h>
#include <lambdainvoke/postgres.h>

#include <pthread.h>

#include "durable/live.h"
#include "support/postgres.h"

enum { HOSTS = 2 };
static pg_server server;
static li_error err;
static char callback[1100];
static struct {
    li_engine *engine;
    li_clock *clock;
} hosts[HOSTS];

static int32_t order(li_invocation *invocation, void *environment, void *user);

static void open_host(int i, const char *schema)
{
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;
    const li_part *part = li_part_postgres();
    char rest[100];

    snprintf(rest, sizeof rest, "&ttl=1000&schema=%s", schema);
    ck_assert_int_eq(li_clock_virtual_new(NULL, NULL, &hosts[i].clock), LI_OK);
    options.clock = hosts[i].clock;
    ck_assert_msg(li_part_open(&part, 1, pg_uri(&server, rest), LI_Z, NULL, &options.queue, &options.store, &err) ==
                      LI_OK,
                  "%s", err.text);
    ck_assert_msg(li_engine_new(&hosts[i].engine, &options, &err) == LI_OK, "%s", err.text);
    ck_assert_msg(li_durable_add(hosts[i].engine, &err) == LI_OK, "%s", err.text);
    spec.name = li_z("ship");
    spec.binding = li_z("poll:");
    spec.timeout_ms = 900000;
    ck_assert_msg(li_function_register(hosts[i].engine, &spec, NULL, &err) == LI_OK, "%s", err.text);
    spec.name = li_z("order");
    spec.binding = li_z("");
    spec.handler = order;
    spec.flags = LI_FUNCTION_DURABLE;
    ck_assert_msg(li_function_register(hosts[i].engine, &spec, NULL, &err) == LI_OK, "%s", err.text);
    ck_assert_int_eq(li_clock_advance(hosts[i].clock, 0, NULL), LI_OK);
}

static void close_host(int i)
{
    if (!hosts[i].engine)
        return;
    li_engine_stop(hosts[i].engine, 0, NULL, NULL);
    ck_assert_int_eq(li_engine_free(hosts[i].engine), LI_OK);
    ck_assert_int_eq(li_clock_free(hosts[i].clock), LI_OK);
    hosts[i].engine = NULL;
}

/* Until so much time has passed, or "ship" runs there. */
static void run(int i, uint64_t seconds)
{
    uint64_t left;

    ck_assert_int_eq(li_clock_advance(hosts[i].clock, seconds * LI_SECOND_NS, &left), LI_OK);
}

static void keep_callback(void *user, const char *id)
{
    (void)user;
    snprintf(callback, sizeof callback, "%s", id);
}

/* The other host gets the answer while this one has the turn. */
static int32_t answer_there(li_durable *d, void *user)
{
    (void)d, (void)user;
    if (callback[0])
        ck_assert_msg(li_durable_answer(hosts[1].engine, callback, LI_Z, LI_DURABLE_SUCCEED, "\"yes\"", LI_Z, &err) ==
                          LI_OK,
                      "%s", err.text);
    callback[0] = '\0';
    return LI_DONE;
}

static int n_works, n_naps;

static void *go_on_there(void *user)
{
    int tries;

    (void)user;
    for (tries = 0; tries < 2000 && n_naps == 0; tries++) {
        /* a reason to look into the queue */
        li_durable_start(hosts[1].engine, "order", LI_Z, "1", 1, NULL, NULL, NULL);
        li_clock_advance(hosts[1].clock, LI_SECOND_NS, NULL);
        usleep(5000); /* its keeper looks in real time */
    }
    return NULL;
}

/* While this host works it is held for dead, and the other one goes on until the execution sleeps. */
static int32_t outlive(li_durable *d, void *user)
{
    pthread_t other;

    (void)d, (void)user;
    if (n_works++ > 0)
        return LI_DONE;
    pg_ask(&server, "UPDATE outlived.host SET is_gone = true, ended = now() WHERE id = 1");
    ck_assert_int_eq(pthread_create(&other, NULL, go_on_there, NULL), 0);
    ck_assert_int_eq(pthread_join(other, NULL), 0);
    return LI_DONE;
}

/* "ship": a function is invoked while a timer runs; "deep": an execution that does that; "sign": somebody signs while a
 * step runs; "hold": it waits for that alone; "work": another host goes on during a step; else it sleeps for a
 * second. */
static int32_t order(li_invocation *invocation, void *environment, void *user)
{
    li_durable_callback_options o = LI_DURABLE_CALLBACK_OPTIONS_INIT;
    li_durable *d = li_durable_of(invocation);
    li_slice result = { "0", 1 };
    int32_t r, rest = LI_DONE;
    size_t len;
    const char *payload = li_invocation_get_payload(invocation, &len);

    (void)environment, (void)user;
    if (len == 6 && memcmp(payload, "\"ship\"", 6) == 0) {
        r = li_durable_invoke(d, "ship", "ship", li_z("{}"), &result);
        rest = li_durable_wait(d, "meanwhile", 5 * LI_SECOND_NS);
    } else if (len == 6 && memcmp(payload, "\"sign\"", 6) == 0) {
        o.created = keep_callback;
        r = li_durable_callback(d, "signed", &o, &result);
        rest = li_durable_step(d, "work", answer_there, NULL, NULL);
    } else if (len == 6 && memcmp(payload, "\"work\"", 6) == 0) {
        if ((r = li_durable_step(d, "work", outlive, NULL, NULL)) == LI_DONE &&
            (r = li_durable_wait(d, "a minute", 60 * LI_SECOND_NS)) == LI_PENDING)
            n_naps++;
    } else if (len == 6 && memcmp(payload, "\"nest\"", 6) == 0) {
        r = li_durable_invoke(d, "another", "order:$LATEST", li_z("1"), &result);
    } else if (len == 6 && memcmp(payload, "\"deep\"", 6) == 0) {
        r = li_durable_invoke(d, "another", "order:$LATEST", li_z("\"ship\""), &result);
    } else if (len == 6 && memcmp(payload, "\"hold\"", 6) == 0) {
        o.created = keep_callback;
        r = li_durable_callback(d, "signed", &o, &result);
    } else {
        r = li_durable_wait(d, "a second", LI_SECOND_NS);
    }
    if (r == LI_DONE && rest == LI_DONE)
        li_invocation_respond(invocation, result.ptr, result.len);
    return r != LI_DONE ? r : rest;
}

static void start(int i, const char *payload, const li_durable_options *options, char arn[LI_DURABLE_ARN_SIZE])
{
    ck_assert_msg(li_durable_start(hosts[i].engine, "order", LI_Z, payload, LI_Z, options, arn, &err) == LI_OK, "%s",
                  err.text);
}

typedef struct seen {
    int n, status;
    char result[100];
} seen;

static void see(void *user, const li_durable_info *info)
{
    seen *s = user;

    s->n++;
    s->status = info->status;
    snprintf(s->result, sizeof s->result, "%.*s", (int)info->result.len, info->result.ptr ? info->result.ptr : "");
    if (info->error.ptr)
        snprintf(s->result, sizeof s->result, "%.*s", (int)info->error.len, info->error.ptr);
}

static seen look(int i, const char *arn)
{
    seen s = { 0, 0, "" };

    ck_assert_msg(li_durable_get(hosts[i].engine, arn, LI_Z, see, &s, &err) == LI_OK, "%s", err.text);
    return s;
}

static li_invocation *next_ship(int i)
{
    li_invocation *invocation = NULL;

    li_next(hosts[i].engine, "ship", LI_Z, 0, &invocation);
    return invocation;
}

START_TEST(test_dur_84_a_function_that_still_runs_at_another_host_is_not_invoked_again)
{
    char arn[LI_DURABLE_ARN_SIZE];
    li_invocation *ship;

    open_host(0, "invokes");
    start(0, "\"ship\"", NULL, arn);
    run(0, 1);
    ck_assert_ptr_nonnull(ship = next_ship(0));
    open_host(1, "invokes");
    run(1, 20); /* the timer's turn is here */
    ck_assert_ptr_null(next_ship(1));
    close_host(1);
    open_host(1, "invokes"); /* nor by a host that has just come */
    run(1, 40);
    ck_assert_ptr_null(next_ship(1));
    ck_assert_int_eq(li_respond(ship, "\"shipped\"", LI_Z), LI_OK);
    run(0, 60);
    ck_assert_str_eq(look(0, arn).result, "\"shipped\"");
    ck_assert_str_eq(look(1, arn).result, "\"shipped\"");
}
END_TEST

START_TEST(test_dur_84_a_function_whose_host_is_gone_is_invoked_again_by_another)
{
    char arn[LI_DURABLE_ARN_SIZE];
    li_invocation *ship, *late;

    open_host(0, "gone");
    start(0, "\"ship\"", NULL, arn);
    run(0, 1);
    ck_assert_ptr_nonnull(late = next_ship(0));
    open_host(1, "gone");
    run(1, 10);
    ck_assert_ptr_null(next_ship(1));
    pg_ask(&server, "UPDATE gone.host SET is_gone = true, ended = now() WHERE id = 1");
    run(1, 60); /* nothing else happens to the execution */
    ck_assert_ptr_nonnull(ship = next_ship(1));
    ck_assert_int_eq(li_respond(ship, "\"again\"", LI_Z), LI_OK);
    run(1, 60);
    ck_assert_str_eq(look(1, arn).result, "\"again\"");
    li_respond(late, "1", 1);
    run(0, 1);
}
END_TEST

START_TEST(test_dur_110_an_answer_that_another_host_takes_during_a_turn_is_kept)
{
    char arn[LI_DURABLE_ARN_SIZE];

    open_host(0, "answers");
    open_host(1, "answers");
    start(0, "\"sign\"", NULL, arn);
    run(0, 10);
    ck_assert_int_eq(look(1, arn).status, LI_DURABLE_SUCCEEDED);
    ck_assert_str_eq(look(0, arn).result, "\"yes\"");
}
END_TEST

START_TEST(test_dur_6_a_name_begins_one_execution_on_all_hosts)
{
    li_durable_options o = LI_DURABLE_OPTIONS_INIT;
    char first[LI_DURABLE_ARN_SIZE], second[LI_DURABLE_ARN_SIZE];

    open_host(0, "names");
    open_host(1, "names");
    o.name = li_z("order-17");
    start(0, "1", &o, first);
    start(1, "1", &o, second);
    ck_assert_str_eq(first, second);
    ck_assert_int_eq(li_durable_start(hosts[1].engine, "order", LI_Z, "2", LI_Z, &o, second, &err), LI_E_CONFLICT);
}
END_TEST

START_TEST(test_dur_112_a_host_that_starts_leaves_an_execution_alone_whose_event_is_on_its_way)
{
    char arn[LI_DURABLE_ARN_SIZE];

    open_host(0, "young");
    start(0, "1", NULL, arn);
    pg_ask(&server, "DELETE FROM young.event");
    open_host(1, "young");
    ck_assert_str_eq(pg_ask(&server, "SELECT count(*) FROM young.event"), "0");
    run(1, 60); /* its host has died before it put the event */
    ck_assert_int_eq(look(1, arn).status, LI_DURABLE_SUCCEEDED);
}
END_TEST

/* At the second host alone. It learns of lanes that others have made when its keeper looks, in real time. */
static void run_until_ended(const char *arn)
{
    int tries;

    for (tries = 0; tries < 2000 && look(1, arn).status == LI_DURABLE_RUNNING; tries++) {
        run(1, 1);
        usleep(5000);
    }
    ck_assert_int_eq(look(1, arn).status, LI_DURABLE_SUCCEEDED);
}

START_TEST(test_dur_84_an_execution_begins_though_its_host_dies_before_it_has_done_that)
{
    li_durable_options o = LI_DURABLE_OPTIONS_INIT;
    char parent[LI_DURABLE_ARN_SIZE], named[LI_DURABLE_ARN_SIZE];

    open_host(0, "dies");
    open_host(1, "dies");
    start(0, "\"nest\"", NULL, parent);
    run(0, 0);
    o.name = li_z("order-18");
    start(0, "1", &o, named);
    pg_ask(&server, "DELETE FROM dies.event WHERE payload = '1'");
    pg_ask(&server, "UPDATE dies.host SET is_gone = true, ended = now() WHERE id = 1");
    start(1, "1", &o, named); /* the client has had no answer, and asks again */
    run_until_ended(named);
    run_until_ended(parent);
}
END_TEST

START_TEST(test_dur_28_a_host_that_was_held_for_dead_adds_nothing_to_the_turn_of_another)
{
    char arn[LI_DURABLE_ARN_SIZE];

    open_host(0, "outlived");
    open_host(1, "outlived");
    start(0, "\"work\"", NULL, arn);
    run(0, 0);
    ck_assert_int_eq(n_works, 2);
    ck_assert_int_eq(look(1, arn).status, LI_DURABLE_RUNNING);
    run_until_ended(arn);
}
END_TEST

START_TEST(test_dur_95_an_execution_is_paused_and_resumed_at_any_host)
{
    char arn[LI_DURABLE_ARN_SIZE];

    open_host(0, "pauses");
    start(0, "1", NULL, arn);
    run(0, 0);
    open_host(1, "pauses");
    ck_assert_msg(li_durable_pause(hosts[1].engine, arn, LI_Z, NULL, &err) == LI_OK, "%s", err.text);
    ck_assert_int_eq(li_durable_pause(hosts[0].engine, arn, LI_Z, NULL, &err), LI_E_STATE);
    run(0, 100);
    ck_assert_int_eq(look(0, arn).status, LI_DURABLE_PAUSED);
    ck_assert_msg(li_durable_resume(hosts[1].engine, arn, LI_Z, NULL, &err) == LI_OK, "%s", err.text);
    run_until_ended(arn);
    ck_assert_msg(li_durable_remove(hosts[0].engine, arn, LI_Z, &err) == LI_OK, "%s", err.text);
    ck_assert_int_eq(li_durable_get(hosts[1].engine, arn, LI_Z, see, NULL, &err), LI_E_NOT_FOUND);
}
END_TEST

START_TEST(test_dur_81_an_execution_that_is_only_watched_has_not_ended_for_who_invoked_it)
{
    char arn[LI_DURABLE_ARN_SIZE];
    li_invocation *ship;

    open_host(0, "watched");
    start(0, "\"deep\"", NULL, arn);
    run(0, 1);
    ck_assert_ptr_nonnull(ship = next_ship(0));
    open_host(1, "watched");
    run(1, 60); /* it sees to it that the host of "ship" lives */
    ck_assert_int_eq(look(1, arn).status, LI_DURABLE_RUNNING);
    ck_assert_int_eq(li_respond(ship, "\"shipped\"", LI_Z), LI_OK);
    run(0, 60);
    run_until_ended(arn);
    ck_assert_str_eq(look(1, arn).result, "\"shipped\"");
}
END_TEST

/* A host writes an answer and dies before it has woken the execution. Whoever gave the answer has heard nothing, and
 * gives it again. */
START_TEST(test_dur_75_an_answer_that_comes_again_wakes_an_execution_that_has_it)
{
    char arn[LI_DURABLE_ARN_SIZE];
    li_durable_event e;
    li_status status;
    lii_live *l;
    li_id id;

    open_host(0, "again");
    open_host(1, "again");
    start(0, "\"hold\"", NULL, arn);
    run(0, 1);
    ck_assert_int_eq(li_id_parse(strrchr(arn, '/') + 1, LI_Z, &id), LI_OK);
    ck_assert_ptr_nonnull(l = lii_live_open(lii_durables_get(hosts[1].engine), &id, &status));
    ck_assert_ptr_nonnull(l->x.open);
    e = lii_event_of(l->x.open, LI_DURABLE_CALLBACK_SUCCEEDED, li_engine_now_ms(hosts[1].engine));
    e.payload = lii_slice("\"yes\"", LI_Z);
    ck_assert_int_eq(lii_live_add(l, &e, &err), LI_OK);
    lii_live_close(l);
    run(0, 10);
    ck_assert_int_eq(look(0, arn).status, LI_DURABLE_RUNNING);
    ck_assert_int_eq(li_durable_answer(hosts[0].engine, callback, LI_Z, LI_DURABLE_SUCCEED, "\"yes\"", LI_Z, &err),
                     LI_E_STATE);
    run(0, 10);
    ck_assert_str_eq(look(0, arn).result, "\"yes\"");
}
END_TEST

/* A host has written an execution, and the database goes away: neither can it put the event nor take the rows back.
 * When it could, another host has seen to it. */
START_TEST(test_dur_84_an_execution_that_goes_on_at_another_host_is_not_taken_back)
{
    li_durable_event e = LII_EVENT_INIT;
    char arn[LI_DURABLE_ARN_SIZE];
    li_status status;
    lii_live *l;
    li_id id;

    open_host(0, "taken");
    open_host(1, "taken");
    lii_live_new_id(hosts[0].engine, &id);
    e.payload = lii_slice("1", 1);
    l = lii_live_begin(lii_durables_get(hosts[0].engine), &id, "", lii_slice("order", LI_Z), lii_slice("$LATEST", LI_Z),
                       lii_slice(NULL, 0), &e, &status, &err);
    ck_assert_msg(l != NULL, "%s", err.text);
    l->is_beginning = 1;
    lii_live_write_arn(l, arn);
    pthread_mutex_unlock(&l->lock);
    run(1, 31);
    ck_assert_int_eq(lii_recover_one(lii_durables_get(hosts[1].engine), &id, 1), LI_OK);
    run(1, 0);
    ck_assert_int_eq(lii_take_back(l), LI_OK);
    lii_live_release(l);
    run_until_ended(arn);
}
END_TEST

/* Its rows are there for a moment, or for as long as the database refuses to remove them. */
START_TEST(test_dur_6_who_found_an_execution_that_another_host_could_not_begin_is_told)
{
    li_durable_event began = LII_EVENT_INIT, refused = LII_EVENT_INIT;
    li_durable_options o = LI_DURABLE_OPTIONS_INIT;
    char arn[LI_DURABLE_ARN_SIZE];
    seen s = { 0, 0, "" };
    li_status status;
    lii_live *l;
    li_id id;

    open_host(0, "refused");
    open_host(1, "refused");
    lii_live_new_id(hosts[0].engine, &id);
    began.payload = lii_slice("1", 1);
    l = lii_live_begin(lii_durables_get(hosts[0].engine), &id, "", lii_slice("order", LI_Z), lii_slice("$LATEST", LI_Z),
                       lii_slice("n", 1), &began, &status, &err);
    ck_assert_msg(l != NULL, "%s", err.text);
    pthread_mutex_unlock(&l->lock);
    o.name = li_z("n");
    o.ended = see;
    o.user = &s;
    start(1, "1", &o, arn);
    pthread_mutex_lock(&l->lock);
    refused.kind = LI_DURABLE_EXECUTION_FAILED;
    refused.time_ms = li_engine_now_ms(hosts[0].engine);
    refused.error = lii_slice("{\"ErrorType\":\"Durable.NotAccepted\"}", LI_Z);
    ck_assert_int_eq(lii_live_add(l, &refused, &err), LI_OK);
    lii_live_close(l);
    run(1, 2);
    ck_assert_int_eq(s.n, 1);
    ck_assert_int_eq(s.status, LI_DURABLE_FAILED);
}
END_TEST

START_TEST(test_dur_9_a_caller_learns_of_an_end_at_another_host)
{
    li_durable_options o = LI_DURABLE_OPTIONS_INIT;
    char arn[LI_DURABLE_ARN_SIZE];
    seen s = { 0, 0, "" };

    open_host(0, "callers");
    o.ended = see;
    o.user = &s;
    o.patience_ms = 900000;
    start(0, "1", &o, arn);
    run(0, 0);
    open_host(1, "callers");
    run(1, 10);
    ck_assert_int_eq(look(1, arn).status, LI_DURABLE_SUCCEEDED);
    run(0, 10);
    ck_assert_int_eq(s.n, 1);
    ck_assert_int_eq(s.status, LI_DURABLE_SUCCEEDED);
}
END_TEST

static void begin(void)
{
    ck_assert_int_eq(pg_start(&server), 0);
}

static void end(void)
{
    pg_end(&server);
}

static void close_hosts(void)
{
    close_host(0);
    close_host(1);
}

Suite *suite_postgres_executions(void);
Suite *suite_postgres_executions(void)
{
    Suite *suite = suite_create("postgres_executions");
    TCase *tcase = tcase_create("two hosts");

    if (!pg_find(&server)) {
        printf("skipped: postgres_executions: no PostgreSQL server is installed: make all-deps\n");
        return suite;
    }
    tcase_add_unchecked_fixture(tcase, begin, end);
    tcase_add_checked_fixture(tcase, NULL, close_hosts);
    tcase_set_timeout(tcase, 60);
    tcase_add_test(tcase, test_dur_84_a_function_that_still_runs_at_another_host_is_not_invoked_again);
    tcase_add_test(tcase, test_dur_84_a_function_whose_host_is_gone_is_invoked_again_by_another);
    tcase_add_test(tcase, test_dur_110_an_answer_that_another_host_takes_during_a_turn_is_kept);
    tcase_add_test(tcase, test_dur_6_a_name_begins_one_execution_on_all_hosts);
    tcase_add_test(tcase, test_dur_112_a_host_that_starts_leaves_an_execution_alone_whose_event_is_on_its_way);
    tcase_add_test(tcase, test_dur_84_an_execution_begins_though_its_host_dies_before_it_has_done_that);
    tcase_add_test(tcase, test_dur_28_a_host_that_was_held_for_dead_adds_nothing_to_the_turn_of_another);
    tcase_add_test(tcase, test_dur_95_an_execution_is_paused_and_resumed_at_any_host);
    tcase_add_test(tcase, test_dur_81_an_execution_that_is_only_watched_has_not_ended_for_who_invoked_it);
    tcase_add_test(tcase, test_dur_75_an_answer_that_comes_again_wakes_an_execution_that_has_it);
    tcase_add_test(tcase, test_dur_84_an_execution_that_goes_on_at_another_host_is_not_taken_back);
    tcase_add_test(tcase, test_dur_6_who_found_an_execution_that_another_host_could_not_begin_is_told);
    tcase_add_test(tcase, test_dur_9_a_caller_learns_of_an_end_at_another_host);
    suite_add_tcase(suite, tcase);
    return suite;
}
