/* test_sqlite_jobs.c - the cases of job_cases.h with the queue and the store in an SQLite file. */
#include "support/job_cases.h"

#include "support/place.h"

static void open_sqlite(li_engine_options *options)
{
    ck_assert_msg(open_file(0, &options->queue, &options->store, &why) == LI_OK, "%s", why.text);
}

static void set_up(void)
{
    set_up_place();
    open_storage = open_sqlite;
    set_up_jobs();
}

static void tear_down(void)
{
    tear_down_jobs();
    tear_down_place();
}

Suite *suite_sqlite_jobs(void)
{
    Suite *suite = suite_create("sqlite_jobs");
    TCase *tcase = tcase_create("one file");

    tcase_add_checked_fixture(tcase, set_up, tear_down);
    tcase_set_timeout(tcase, 60);
    add_job_cases(tcase);
    suite_add_tcase(suite, tcase);
    return suite;
}
