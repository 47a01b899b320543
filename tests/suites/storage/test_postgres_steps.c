/* test_postgres_steps.c - steps of the wall clock, and missed schedules, with the queue and the store in PostgreSQL. */
#include "support/step_restart_cases.h"

#include <lambdainvoke/postgres.h>

#include "support/missed_cases.h"
#include "support/postgres.h"

static pg_server server;

static void open_postgres(li_engine_options *options)
{
    const li_part *part = li_part_postgres();
    li_status status =
        li_part_open(&part, 1, pg_uri(&server, ""), LI_Z, NULL, &options->queue, &options->store, &rig.err);

    ck_assert_msg(status == LI_OK, "%s", rig.err.text);
}

static void set_up(void)
{
    pg_ask(&server, "SET client_min_messages = error; DROP SCHEMA IF EXISTS lambdainvoke CASCADE");
    rig_set_up(open_postgres);
}

static void start_server(void)
{
    ck_assert_int_eq(pg_start(&server), 0);
}

static void stop_server(void)
{
    pg_end(&server);
}

START_TEST(test_a_step_moves_many_dates_in_a_few_statements_and_no_other_row)
{
    enum { N = 2500 };
    static const char commits[] = "SELECT sum(number) FROM lambdainvoke.batch";
    static const char versions[] = "SELECT xmin FROM lambdainvoke.event ORDER BY key LIMIT 1";
    static li_event_request requests[N];
    li_invoke_options options = LI_INVOKE_OPTIONS_INIT;
    long long n_commits, version;

    rig_open();
    send_later(0, HOUR_MS);
    options.not_before_ms = TODAY_MS + HOUR_MS;
    for (int i = 0; i < N; i++)
        requests[i] = (li_event_request){ sizeof requests[i], li_z("job"), li_z("{}"), &options };
    ck_assert_int_eq(li_invoke_events(rig.w.engine, requests, N, NULL, NULL, NULL), LI_OK);
    n_commits = strtoll(pg_ask(&server, commits), NULL, 10);
    version = strtoll(pg_ask(&server, versions), NULL, 10);
    step_clock(-DAY_MS);
    await_runs(0);
    ck_assert_str_eq(pg_ask(&server, "SELECT count(*) FROM lambdainvoke.event WHERE due - accepted > 86400000"),
                     "2500");
    ck_assert_int_lt(strtoll(pg_ask(&server, commits), NULL, 10) - n_commits, 10);
    ck_assert_int_eq(strtoll(pg_ask(&server, versions), NULL, 10), version);
}
END_TEST

/* Without the stored time, only the idempotency key is left, as when both engines read before either has written.
 * A unique key does not help, because the job has ended. */
START_TEST(test_two_engines_make_up_for_a_missed_run_once)
{
    li_engine *first;

    if (_i == 2)
        schedule_key = li_z("k");
    rig_open();
    put_schedule(HOURLY_ONE);
    restart_at(5 * HOUR_MS + 20 * MINUTE_MS, HOURLY_ONE);
    first = rig.w.engine;
    rig_open();
    put_schedule(HOURLY_ONE);
    await_runs(1);
    rig_close();
    if (_i > 0)
        pg_ask(&server, "DELETE FROM lambdainvoke.setting WHERE tab = 'last-run'");
    rig.w.engine = first;
    await_runs(1);
    ck_assert_str_eq(pg_ask(&server, "SELECT count(*) FROM lambdainvoke.event"), "0");
    ck_assert_str_eq(pg_ask(&server, "SELECT count(*) FROM lambdainvoke.setting WHERE tab = 'last-run'"), "1");
    ck_assert_int_eq(li_trigger_remove(first, "job", LI_Z, NULL), LI_OK);
    ck_assert_str_eq(pg_ask(&server, "SELECT count(*) FROM lambdainvoke.setting WHERE tab = 'last-run'"), "0");
}
END_TEST

/* The first engine is busy for longer than the idempotency key of the run lasts. */
START_TEST(test_a_late_engine_does_not_repeat_the_run_of_another)
{
    li_engine *first;

    rig_open();
    ck_assert_int_eq(li_config_set(rig.w.engine, "async.idempotency_ms", 1, NULL), LI_OK);
    put_schedule(HOURLY_ONE);
    first = rig.w.engine;
    rig.skipped_ms += HOUR_MS + 20 * MINUTE_MS;
    rig_open();
    await_runs(1);
    rig_close();
    rig.w.engine = first;
    await_runs(1);
    ck_assert_str_eq(pg_ask(&server, "SELECT count(*) FROM lambdainvoke.event"), "0");
}
END_TEST

Suite *suite_postgres_steps(void)
{
    Suite *suite = suite_create("postgres_steps");
    TCase *tcase = tcase_create("one server");

    if (!pg_find(&server)) {
        printf("skipped: postgres_steps: no PostgreSQL server is installed: make all-deps\n");
        return suite;
    }
    tcase_add_unchecked_fixture(tcase, start_server, stop_server);
    tcase_add_checked_fixture(tcase, set_up, rig_tear_down);
    tcase_set_timeout(tcase, 60);
    add_step_cases(tcase);
    add_step_restart_cases(tcase);
    add_missed_cases(tcase);
    tcase_add_test(tcase, test_a_step_moves_many_dates_in_a_few_statements_and_no_other_row);
    tcase_add_loop_test(tcase, test_two_engines_make_up_for_a_missed_run_once, 0, 3);
    tcase_add_test(tcase, test_a_late_engine_does_not_repeat_the_run_of_another);
    suite_add_tcase(suite, tcase);
    return suite;
}
