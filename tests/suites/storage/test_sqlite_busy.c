/* test_sqlite_busy.c - the cases of support/busy_cases.h in SQLite and in memory, and those that must skip time. */
#include <lambdainvoke/sqlite.h>

#include "support/busy_cases.h"
#include "support/place.h"

static void set_up(void)
{
    static char path[400];

    set_up_place();
    snprintf(path, sizeof path, "%s", file_of(0, ""));
    busy.part = li_part_sqlite();
    busy.where = path;
    busy_set_up();
}

static void tear_down(void)
{
    busy_tear_down();
    tear_down_place();
}

/* An idle timekeeper notices the skipped time within five seconds. */
START_TEST(test_after_15_minutes_a_retry_starts_beside_its_handler_unless_it_has_a_key)
{
    MUST(li_config_set(busy.jobs, "env.idle_ms", 7 * DAY_MS, &rig.err)); /* an idle worker would sleep until then */
    MUST(li_function_add(busy.jobs, "keyed", block, NULL, &rig.err));
    MUST(li_function_set_option(busy.jobs, "keyed", LI_OPTION_TIMEOUT_MS, 50, NULL, &rig.err));
    MUST(li_function_set_option(busy.jobs, "keyed", LI_OPTION_BACKOFF_MS, 1, NULL, &rig.err));
    MUST(li_engine_start(busy.jobs, 1, &rig.err));
    send_job("keyed", "{}", "key", 0);
    WAIT_UNTIL(busy.n_blocking == 1);
    send_job("export", "0", NULL, 0);
    WAIT_UNTIL(busy.n_entered == 1);
    send_job("mail", "{}", NULL, 0);
    WAIT_UNTIL(rig.n_runs == 1);
    rig.skipped_ms += 3 * DAY_MS; /* longer than the first lease */
    WAIT_UNTIL(count_queued("export") == 0);
    ck_assert_int_eq(busy.n_overlaps, 1);
    send_job("keyed", "{}", "other", 0);
    WAIT_UNTIL(busy.n_blocking >= 2);
    busy.is_unblocked = 1;
    WAIT_UNTIL(count_queued("keyed") == 0);
    ck_assert_int_eq(busy.n_blocking, 2);
    ck_assert_uint_eq(count_errors("keyed"), 0);
}
END_TEST

Suite *suite_sqlite_busy(void);
Suite *suite_sqlite_busy(void)
{
    Suite *suite = suite_create("sqlite_busy");
    TCase *stored = tcase_create("sqlite");
    TCase *memory = tcase_create("memory");

    tcase_add_checked_fixture(stored, set_up, tear_down);
    busy_add_cases(stored);
    tcase_add_test(stored, test_after_15_minutes_a_retry_starts_beside_its_handler_unless_it_has_a_key);
    suite_add_tcase(suite, stored);
    tcase_add_checked_fixture(memory, busy_set_up, busy_tear_down);
    busy_add_cases(memory);
    suite_add_tcase(suite, memory);
    return suite;
}
