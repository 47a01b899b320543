/* test_postgres_busy.c - the cases of support/busy_cases.h in PostgreSQL, and those that need a second engine. */
#include <lambdainvoke/postgres.h>

#include "support/busy_cases.h"
#include "support/postgres.h"

static pg_server server;

static void set_up(void)
{
    static char uri[600];

    pg_ask(&server, "DROP SCHEMA IF EXISTS lambdainvoke CASCADE");
    snprintf(uri, sizeof uri, "%s", pg_uri(&server, ""));
    busy.part = li_part_postgres();
    busy.where = uri;
    busy_set_up();
}

START_TEST(test_another_engine_does_not_retry_a_job_beside_its_handler)
{
    li_engine *other;

    MUST(li_engine_start(busy.jobs, 1, &rig.err));
    send_job("export", "3", NULL, 0);
    await_timeout();
    MUST(li_jobs_open(&other, busy.part, busy.where, NULL, NULL, &rig.err));
    MUST(li_function_add(other, "export", outlast, NULL, &rig.err));
    MUST(li_function_add(other, "other", note_run, NULL, &rig.err));
    MUST(li_engine_start(other, 2, &rig.err));
    MUST(li_invoke_event(other, "other", LI_Z, "{}", LI_Z, NULL, NULL, &rig.err));
    WAIT_UNTIL(rig.n_runs == 4);
    ck_assert_int_eq(busy.n_entered, 1);
    busy.is_released = 1;
    WAIT_UNTIL(busy.n_entered == 2);
    ck_assert_int_eq(busy.n_overlaps, 0);
    MUST(li_engine_close(other, 1, NULL, NULL));
    MUST(li_engine_free(other));
}
END_TEST

/* The sender's own count still has the jobs that the other engine has run. */
START_TEST(test_a_send_beside_failed_jobs_is_not_refused_for_an_old_count)
{
    li_engine *worker;

    MUST(li_config_set(busy.jobs, "limits.queued_events", 10, &rig.err));
    send_job("charge", "{}", NULL, 0);
    WAIT_WHILE(count_queued("charge") > 0)
        run_what_is_due();
    MUST(li_jobs_open(&worker, busy.part, busy.where, NULL, NULL, &rig.err));
    MUST(li_function_add(worker, "mail", note_run, NULL, &rig.err));
    MUST(li_engine_start(worker, 2, &rig.err));
    for (int round = 0; round < 3; round++) {
        for (int i = 0; i < 9; i++)
            send_job("mail", "{}", NULL, 0);
        WAIT_UNTIL(strcmp(pg_ask(&server, "SELECT count(*) FROM lambdainvoke.event"), "0") == 0);
    }
    MUST(li_engine_close(worker, 1, NULL, NULL));
    MUST(li_engine_free(worker));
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

Suite *suite_postgres_busy(void);
Suite *suite_postgres_busy(void)
{
    Suite *suite = suite_create("postgres_busy");
    TCase *c = tcase_create("postgres");

    if (!pg_find(&server)) {
        printf("skipped: postgres_busy: no PostgreSQL server is installed: make all-deps\n");
        return suite;
    }
    tcase_add_unchecked_fixture(c, begin, end);
    tcase_add_checked_fixture(c, set_up, busy_tear_down);
    busy_add_cases(c);
    tcase_add_test(c, test_another_engine_does_not_retry_a_job_beside_its_handler);
    tcase_add_test(c, test_a_send_beside_failed_jobs_is_not_refused_for_an_old_count);
    suite_add_tcase(suite, c);
    return suite;
}
