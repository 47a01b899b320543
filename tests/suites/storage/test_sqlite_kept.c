/* test_sqlite_kept.c - a stored engine on SQLite loses nothing. support/kept_model.h has the steps and the invariant. */
#include <lambdainvoke/sqlite.h>

#include "support/kept_model.h"
#include "support/place.h"

static void skip_time(int64_t ms)
{
    rig.skipped_ms += ms;
}

START_TEST(test_acknowledged_work_is_kept_until_it_succeeds_or_is_discarded)
{
    char uri[400];

    snprintf(uri, sizeof uri, "sqlite:%s?sync=none", file_of(0, ""));
    kept_run((kept_storage){ li_part_sqlite(), uri, skip_time }, _i);
}
END_TEST

Suite *suite_sqlite_kept(void);
Suite *suite_sqlite_kept(void)
{
    Suite *suite = suite_create("sqlite_kept");
    TCase *c = tcase_create("model");

    tcase_add_checked_fixture(c, set_up_place, tear_down_place);
    tcase_set_timeout(c, 120);
    tcase_add_loop_test(c, test_acknowledged_work_is_kept_until_it_succeeds_or_is_discarded, 0, 6);
    suite_add_tcase(suite, c);
    return suite;
}
