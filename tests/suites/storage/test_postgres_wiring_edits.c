/* test_postgres_wiring_edits.c - an edited program has the wiring of a new one, on PostgreSQL. */
#include "support/wiring_edits.h"
#include "support/wiring_postgres.h"

START_TEST(test_an_edited_program_equals_a_new_one)
{
    run_edits(_i, 6);
}
END_TEST

Suite *suite_postgres_wiring_edits(void)
{
    Suite *suite = suite_create("postgres_wiring_edits");
    TCase *tcase = add_postgres_case(suite, "postgres_wiring_edits");

    if (tcase)
        tcase_add_loop_test(tcase, test_an_edited_program_equals_a_new_one, 0, 1);
    return suite;
}
