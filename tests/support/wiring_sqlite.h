/* wiring_sqlite.h - the fixtures that put the processes of wiring_processes.h on an SQLite file, one at a time. */
#ifndef TESTS_SUPPORT_WIRING_SQLITE_H
#define TESTS_SUPPORT_WIRING_SQLITE_H

#include "support/wiring_processes.h"

#include "support/place.h"

static inline void open_sqlite(li_engine_options *options)
{
    OK(open_file(0, &options->queue, &options->store, &site.err));
}

static inline void set_up(void)
{
    set_up_place();
    here.sync = LI_SYNC_NONE;
    set_up_site(open_sqlite, 0);
}

static inline void tear_down(void)
{
    tear_down_site();
    tear_down_place();
}

static inline TCase *add_sqlite_case(Suite *suite)
{
    TCase *tcase = tcase_create("one file");

    tcase_add_checked_fixture(tcase, set_up, tear_down);
    tcase_set_timeout(tcase, 120);
    suite_add_tcase(suite, tcase);
    return tcase;
}

#endif
