/* test_postgres_settings.c - the li_settings functions with two engines that share a database: conditional writes, the
 * lock, and watches. tests/integration/cluster/cluster_settings.py tests each kind of setting with servers. */
#include "support/fixture.h"

#include <lambdainvoke/postgres.h>

#include "support/postgres.h"
#include "support/wait.h"

static pg_server server;

static li_engine *open_engine(const char *rest)
{
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;
    const li_part *part = li_part_postgres();
    li_error err = LI_ERROR_INIT;
    li_engine *engine;

    ck_assert_msg(li_part_open(&part, 1, pg_uri(&server, rest), LI_Z, NULL, &options.queue, &options.store, &err) ==
                      LI_OK,
                  "%s", err.text);
    ck_assert_int_eq(li_engine_new(&engine, &options, NULL), LI_OK);
    spec.name = li_z("task");
    spec.handler = echo;
    ck_assert_int_eq(li_function_register(engine, &spec, NULL, NULL), LI_OK);
    return engine;
}

static void end_engines(li_engine *one, li_engine *two)
{
    ck_assert_int_eq(li_engine_free(one), LI_OK);
    ck_assert_int_eq(li_engine_free(two), LI_OK);
}

static li_status reserve(li_engine *engine, int64_t n)
{
    return li_function_set_concurrency(engine, "task", LI_Z, n, NULL);
}

static int64_t reserved(li_engine *engine)
{
    li_function_info info = { .size = sizeof info };

    ck_assert_int_eq(li_settings_refresh(engine, NULL), LI_OK);
    ck_assert_int_eq(li_function_describe(engine, "task", LI_Z, NULL, 0, &info, NULL), LI_OK);
    return info.reserved_concurrency;
}

START_TEST(test_a_write_does_not_overwrite_a_change_that_the_engine_has_not_seen)
{
    li_engine *one = open_engine("&schema=stale"), *two = open_engine("&schema=stale");

    ck_assert_int_eq(reserved(two), LI_UNRESERVED);
    ck_assert_int_eq(reserve(one, 5), LI_OK);
    ck_assert_int_eq(reserve(two, 6), LI_E_CONFLICT);
    ck_assert_int_eq(reserved(two), 5);
    ck_assert_int_eq(reserve(two, 6), LI_OK);
    ck_assert_int_eq(reserve(one, 7), LI_OK); /* it has never refreshed, so its write is unconditional */
    ck_assert_int_eq(reserved(two), 7);
    end_engines(one, two);
}
END_TEST

START_TEST(test_an_engine_whose_lock_has_expired_cannot_write)
{
    li_engine *one = open_engine("&schema=lease&ttl=100"), *two = open_engine("&schema=lease&ttl=100");

    ck_assert_int_eq(li_settings_lock(one, NULL), LI_OK);
    ck_assert_int_eq(li_settings_lock(two, NULL), LI_OK); /* after the TTL, because `one` does not renew it */
    ck_assert_int_eq(reserve(one, 5), LI_E_IO);
    li_settings_unlock(one);
    ck_assert_int_eq(reserve(two, 6), LI_OK);
    li_settings_unlock(two);
    ck_assert_int_eq(li_settings_lock(one, NULL), LI_OK);
    ck_assert_int_eq(reserve(one, 7), LI_OK);
    li_settings_unlock(one);
    ck_assert_int_eq(reserved(two), 7);
    end_engines(one, two);
}
END_TEST

START_TEST(test_an_engine_on_a_virtual_clock_knows_its_own_writes)
{
    li_clock_virtual_options clock = LI_CLOCK_VIRTUAL_OPTIONS_INIT;
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    const char *uri = pg_uri(&server, "&schema=virtual");
    li_error err = LI_ERROR_INIT;
    li_engine *engine;

    ck_assert_int_eq(li_clock_virtual_new(NULL, &clock, &options.clock), LI_OK);
    ck_assert_int_eq(li_jobs_open(&engine, li_part_postgres(), uri, NULL, &options, NULL), LI_OK);
    ck_assert_int_eq(li_function_add(engine, "task", echo, NULL, NULL), LI_OK);
    ck_assert_msg(li_function_set_variable(engine, "task", "CARRIER", "road", &err) == LI_OK, "%s", err.text);
    ck_assert_int_eq(li_engine_free(engine), LI_OK);
    ck_assert_int_eq(li_clock_free(options.clock), LI_OK);
}
END_TEST

static li_status note_row(void *text, const li_store_change *row)
{
    sprintf((char *)text + strlen(text), "%c%.*s", row->is_removal ? '-' : '+', (int)row->key.len, row->key.ptr);
    return LI_OK;
}

static void write_row(li_engine *engine, const char *key, int is_removal)
{
    li_store_change row = { { "shared-test", 11 }, { key, 1 }, { "{}", 2 }, is_removal, 0 };

    ck_assert_int_eq(li_settings_write(engine, &row, 1, NULL), LI_OK);
}

static void expect_rows(li_engine *engine, char *seen, const char *expected)
{
    ck_assert_int_eq(li_settings_refresh(engine, NULL), LI_OK);
    ck_assert_str_eq(seen, expected);
    seen[0] = '\0';
}

START_TEST(test_a_watch_gets_the_rows_of_others_also_after_the_log_has_forgotten_them)
{
    li_engine *one = open_engine("&schema=watch"), *two = open_engine("&schema=watch");
    char seen[100] = "";

    ck_assert_int_eq(li_settings_refresh(two, NULL), LI_OK);
    write_row(two, "a", 0);
    ck_assert_int_eq(li_settings_watch(two, "shared-test", note_row, seen, NULL), LI_OK);
    expect_rows(two, seen, "+a");
    write_row(one, "a", 1);
    write_row(one, "b", 0);
    write_row(two, "c", 0);
    expect_rows(two, seen, "+b-a");
    write_row(one, "c", 1);
    pg_ask(
        &server,
        "INSERT INTO watch.setting (tab, key, value) SELECT 'shared-other', n::text::bytea, '' FROM generate_series(1, 10001) AS n");
    ck_assert_str_eq(pg_ask(&server, "SELECT count(*) FROM watch.change"), "10000");
    expect_rows(two, seen, "+b-c");
    li_settings_unwatch(two, seen);
    write_row(one, "d", 0);
    expect_rows(two, seen, "");
    end_engines(one, two);
}
END_TEST

START_TEST(test_an_event_for_an_alias_that_is_not_known_yet_spends_no_retry)
{
    li_engine *one = open_engine("&schema=alias"), *two = open_engine("&schema=alias");
    li_alias_spec alias = LI_ALIAS_SPEC_INIT;
    li_metrics m = LI_METRICS_INIT;

    alias.name = li_z("live");
    alias.function_version = li_z("$LATEST");
    ck_assert_int_eq(li_alias_create(two, "task", LI_Z, &alias, NULL, NULL), LI_OK);
    ck_assert_int_eq(li_invoke_event(two, "task:live", LI_Z, "{}", LI_Z, NULL, NULL, NULL), LI_OK);
    ck_assert_int_eq(li_alias_remove(two, "task", LI_Z, "live", LI_Z, NULL), LI_OK);
    ck_assert_int_eq(li_settings_refresh(two, NULL), LI_OK);
    ck_assert_int_eq(li_alias_create(one, "task", LI_Z, &alias, NULL, NULL), LI_OK);
    do {
        li_engine_run_until_idle(two, NULL);
        ck_assert_int_eq(li_metrics_get(two, NULL, 0, &m), LI_OK);
    } while (m.succeeded == 0); /* a retry would come after the test's timeout */
    end_engines(one, two);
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

Suite *suite_postgres_settings(void)
{
    Suite *suite = suite_create("postgres_settings");
    TCase *tcase = tcase_create("two engines");

    if (!pg_find(&server)) {
        printf("skipped: postgres_settings: no PostgreSQL server is installed: make all-deps\n");
        return suite;
    }
    tcase_add_unchecked_fixture(tcase, begin, end);
    tcase_set_timeout(tcase, 50);
    tcase_add_test(tcase, test_a_write_does_not_overwrite_a_change_that_the_engine_has_not_seen);
    tcase_add_test(tcase, test_an_engine_whose_lock_has_expired_cannot_write);
    tcase_add_test(tcase, test_an_engine_on_a_virtual_clock_knows_its_own_writes);
    tcase_add_test(tcase, test_a_watch_gets_the_rows_of_others_also_after_the_log_has_forgotten_them);
    tcase_add_test(tcase, test_an_event_for_an_alias_that_is_not_known_yet_spends_no_retry);
    suite_add_tcase(suite, tcase);
    return suite;
}
