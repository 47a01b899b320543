/* test_sqlite_wiring_edits.c - an edited program has the wiring of a new one, on an SQLite file. */
#include "support/wiring_edits.h"
#include "support/wiring_sqlite.h"

START_TEST(test_an_edited_program_equals_a_new_one)
{
    run_edits(_i, 12);
}
END_TEST

Suite *suite_sqlite_wiring_edits(void)
{
    Suite *suite = suite_create("sqlite_wiring_edits");
    TCase *tcase = add_sqlite_case(suite);

    tcase_add_loop_test(tcase, test_an_edited_program_equals_a_new_one, 0, 3);
    return suite;
}
