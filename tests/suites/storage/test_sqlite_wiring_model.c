/* test_sqlite_wiring_model.c - random starts, stops and kills follow the rules of declared wiring, on an SQLite file. */
#include "support/wiring_model.h"
#include "support/wiring_sqlite.h"

START_TEST(test_random_deployments_follow_the_rules)
{
    run_model(_i, 150);
}
END_TEST

Suite *suite_sqlite_wiring_model(void)
{
    Suite *suite = suite_create("sqlite_wiring_model");
    TCase *tcase = add_sqlite_case(suite);

    tcase_add_loop_test(tcase, test_random_deployments_follow_the_rules, 0, 4);
    return suite;
}
