/* test_postgres_wiring_model.c - random starts, stops and kills follow the rules of declared wiring, on PostgreSQL. */
#include "support/wiring_model.h"
#include "support/wiring_postgres.h"

START_TEST(test_random_deployments_follow_the_rules)
{
    run_model(_i, 70);
}
END_TEST

Suite *suite_postgres_wiring_model(void)
{
    Suite *suite = suite_create("postgres_wiring_model");
    TCase *tcase = add_postgres_case(suite, "postgres_wiring_model");

    if (tcase)
        tcase_add_loop_test(tcase, test_random_deployments_follow_the_rules, 0, 2);
    return suite;
}
