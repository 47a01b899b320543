/* test_postgres_restarts.c - the situations of declared wiring that have one process at a time, on PostgreSQL. */
#include "support/wiring_postgres.h"
#include "support/wiring_restart_cases.h"

Suite *suite_postgres_restarts(void)
{
    Suite *suite = suite_create("postgres_restarts");
    TCase *tcase = add_postgres_case(suite, "postgres_restarts");

    if (tcase)
        add_restart_cases(tcase);
    return suite;
}
