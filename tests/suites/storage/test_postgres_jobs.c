/* test_postgres_jobs.c - the cases of job_cases.h with the queue and the store in PostgreSQL. */
#include "support/job_cases.h"

#include <lambdainvoke/postgres.h>

#include "support/postgres.h"

static pg_server server;

static void open_postgres(li_engine_options *options)
{
    const li_part *part = li_part_postgres();
    li_status status = li_part_open(&part, 1, pg_uri(&server, ""), LI_Z, NULL, &options->queue, &options->store, &err);

    ck_assert_msg(status == LI_OK, "%s", err.text);
}

static void set_up(void)
{
    pg_ask(&server, "SET client_min_messages = error; DROP SCHEMA IF EXISTS lambdainvoke CASCADE");
    open_storage = open_postgres;
    set_up_jobs();
}

static void start_server(void)
{
    ck_assert_int_eq(pg_start(&server), 0);
}

static void stop_server(void)
{
    pg_end(&server);
}

Suite *suite_postgres_jobs(void)
{
    Suite *suite = suite_create("postgres_jobs");
    TCase *tcase = tcase_create("one server");

    if (!pg_find(&server)) {
        printf("skipped: postgres_jobs: no PostgreSQL server is installed: make all-deps\n");
        return suite;
    }
    tcase_add_unchecked_fixture(tcase, start_server, stop_server);
    tcase_add_checked_fixture(tcase, set_up, tear_down_jobs);
    tcase_set_timeout(tcase, 60);
    add_job_cases(tcase);
    suite_add_tcase(suite, tcase);
    return suite;
}
