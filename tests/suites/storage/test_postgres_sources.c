/* test_postgres_sources.c - an engine on PostgreSQL loses no message of a local queue, and refuses local streams. */
#include "support/kept_sources_cases.h"

#include <lambdainvoke/postgres.h>

#include "support/postgres.h"

static pg_server server;

static void open_postgres(li_engine_options *options)
{
    const li_part *part = li_part_postgres();

    MUST(li_part_open(&part, 1, pg_uri(&server, ""), LI_Z, NULL, &options->queue, &options->store, &rig.err));
}

static void set_up(void)
{
    pg_ask(&server, "SET client_min_messages = error; DROP SCHEMA IF EXISTS lambdainvoke CASCADE");
    wiring_set_up(open_postgres);
}

static void start_server(void)
{
    ck_assert_int_eq(pg_start(&server), 0);
}

static void stop_server(void)
{
    pg_end(&server);
}

START_TEST(test_a_local_stream_is_refused)
{
    li_local_stream_options options = LI_LOCAL_STREAM_OPTIONS_INIT;

    restart();
    options.name = li_z("clicks");
    ck_assert_int_eq(li_local_stream_new(APP, &options, NULL, &rig.err), LI_E_VALIDATION);
}
END_TEST

Suite *suite_postgres_sources(void)
{
    Suite *suite = suite_create("postgres_sources");
    TCase *tcase = tcase_create("queues");

    if (!pg_find(&server)) {
        printf("skipped: postgres_sources: no PostgreSQL server is installed: make all-deps\n");
        return suite;
    }
    tcase_add_unchecked_fixture(tcase, start_server, stop_server);
    tcase_add_checked_fixture(tcase, set_up, rig_tear_down);
    tcase_set_timeout(tcase, 240);
    add_kept_queue_cases(tcase);
    tcase_add_test(tcase, test_a_local_stream_is_refused);
    suite_add_tcase(suite, tcase);
    return suite;
}
