/* wiring_postgres.h - the fixtures that put the processes of wiring_processes.h on a PostgreSQL server. */
#ifndef TESTS_SUPPORT_WIRING_POSTGRES_H
#define TESTS_SUPPORT_WIRING_POSTGRES_H

#include <lambdainvoke/postgres.h>

#include "support/postgres.h"
#include "support/wiring_processes.h"

static pg_server server;

static inline void open_postgres(li_engine_options *options)
{
    const li_part *part = li_part_postgres();

    OK(li_part_open(&part, 1, pg_uri(&server, ""), LI_Z, NULL, &options->queue, &options->store, &site.err));
}

static inline void set_up(void)
{
    pg_ask(&server, "SET client_min_messages = error; DROP SCHEMA IF EXISTS lambdainvoke CASCADE");
    set_up_site(open_postgres, 1);
}

static inline void start_server(void)
{
    ck_assert_int_eq(pg_start(&server), 0);
}

static inline void stop_server(void)
{
    pg_end(&server);
}

/* Returns NULL if the suite is skipped. */
static inline TCase *add_postgres_case(Suite *suite, const char *suite_name)
{
    TCase *tcase;

    if (!pg_find(&server)) {
        printf("skipped: %s: no PostgreSQL server is installed: make all-deps\n", suite_name);
        return NULL;
    }
    tcase = tcase_create("one server");
    tcase_add_unchecked_fixture(tcase, start_server, stop_server);
    tcase_add_checked_fixture(tcase, set_up, tear_down_site);
    tcase_set_timeout(tcase, 240);
    suite_add_tcase(suite, tcase);
    return tcase;
}

#endif
