/* test_postgres_kept.c - a stored engine on PostgreSQL loses nothing. support/kept_model.h has the steps and the invariant. */
#include <lambdainvoke/postgres.h>

#include "support/kept_model.h"
#include "support/postgres.h"

static pg_server server;

/* The database's clock cannot be set, so the rows move into the past. */
static void age_rows(int64_t ms)
{
    char sql[200];

    snprintf(sql, sizeof sql, "UPDATE lambdainvoke.event SET due = due - %lld, accepted = accepted - %lld",
             (long long)ms, (long long)ms);
    pg_ask(&server, sql);
    rig.skipped_ms += ms;
}

START_TEST(test_acknowledged_work_is_kept_until_it_succeeds_or_is_discarded)
{
    char uri[600];

    pg_ask(&server, "DROP SCHEMA IF EXISTS lambdainvoke CASCADE");
    snprintf(uri, sizeof uri, "%s", pg_uri(&server, ""));
    kept_run((kept_storage){ li_part_postgres(), uri, age_rows }, _i);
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

Suite *suite_postgres_kept(void);
Suite *suite_postgres_kept(void)
{
    Suite *suite = suite_create("postgres_kept");
    TCase *c = tcase_create("model");

    if (!pg_find(&server)) {
        printf("skipped: postgres_kept: no PostgreSQL server is installed: make all-deps\n");
        return suite;
    }
    tcase_add_unchecked_fixture(c, begin, end);
    tcase_set_timeout(c, 120);
    tcase_add_loop_test(c, test_acknowledged_work_is_kept_until_it_succeeds_or_is_discarded, 0, 2);
    suite_add_tcase(suite, c);
    return suite;
}
