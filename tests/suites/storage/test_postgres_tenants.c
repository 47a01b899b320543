/* test_postgres_tenants.c - the lanes of tenants in a database that processes share. */
#include "support/postgres_processes.h"

#include "engine/event/event.h"

static void run_sql(const char *sql)
{
    const char *error = pg_ask(&server, sql);

    ck_assert_str_eq(error, "");
}

static const lii_sharing *sharing_of(const process *p)
{
    return &p->engine->sharing;
}

/* ---- counts and lists */

/* Each lane has one due job. That of task:live@b:c@d has failed once, and task@z also has a scheduled job. */
static void insert_lanes(void)
{
    open_on(&one, NULL);
    run_sql(
        "INSERT INTO lambdainvoke.lane (name) VALUES ('task@z'), ('task'), ('task:live'), ('task:live2@a'), "
        "('task:live@b:c@d'), ('task:live@z'), ('task2@a'), ('tas@k'), ('task@empty'); "
        "INSERT INTO lambdainvoke.event (lane, id, accepted, due, payload, failures) SELECT id, gen_random_uuid(), "
        "1000, 1000, '{}', (name = 'task:live@b:c@d')::int FROM lambdainvoke.lane WHERE name <> 'task@empty'; "
        "INSERT INTO lambdainvoke.event (lane, id, accepted, due, payload) VALUES (1, gen_random_uuid(), 1, 9e12, '{}')");
}

static void assert_tenant_lanes(int32_t state, const char *expected)
{
    const lii_sharing *sharing = sharing_of(&one);
    lii_shared_lane lane = { .position = 0 };
    char names[200] = "";
    li_status status;

    while ((status = sharing->ops->next_tenant_lane(sharing->self, "task", state, lii_engine_steady_ms(one.engine),
                                                    &lane)) == LI_OK) {
        snprintf(names + strlen(names), sizeof names - strlen(names), "%.40s ", lane.name);
        lane.position++;
    }
    ck_assert_int_eq(status, LI_E_NOT_FOUND);
    ck_assert_str_eq(names, expected);
}

START_TEST(test_a_count_of_tenants_covers_all_qualifiers_of_one_function)
{
    li_queue_counts counts = { .size = sizeof counts, .due = 10, .first_due_ms = UINT64_MAX };

    insert_lanes();
    OK(sharing_of(&one)->ops->count_tenants(sharing_of(&one)->self, "task", lii_engine_steady_ms(one.engine), &counts));
    ck_assert_uint_eq(counts.due, 13);
    ck_assert_uint_eq(counts.scheduled, 1);
    ck_assert_uint_eq(counts.retrying, 1);
    ck_assert_uint_eq(counts.running, 0);
    ck_assert_uint_ne(counts.first_due_ms, UINT64_MAX);
}
END_TEST

START_TEST(test_the_lanes_of_tenants_are_found_by_state)
{
    insert_lanes();
    assert_tenant_lanes(0, "task@z task:live2@a task:live@b:c@d task:live@z ");
    assert_tenant_lanes(LI_JOB_DUE, "task@z task:live2@a task:live@z ");
    assert_tenant_lanes(LI_JOB_SCHEDULED, "task@z ");
    assert_tenant_lanes(LI_JOB_RETRYING, "task:live@b:c@d ");
    assert_tenant_lanes(LI_JOB_RUNNING, "");
}
END_TEST

Suite *suite_postgres_tenants(void)
{
    Suite *suite = suite_create("postgres_tenants");
    TCase *tcase = tcase_create("tenants");

    if (!pg_find(&server)) {
        printf("skipped: postgres_tenants: no PostgreSQL server is installed: make all-deps\n");
        return suite;
    }
    tcase_add_unchecked_fixture(tcase, start_server, stop_server);
    tcase_add_checked_fixture(tcase, set_up, free_processes);
    tcase_set_timeout(tcase, 60);
    tcase_add_test(tcase, test_a_count_of_tenants_covers_all_qualifiers_of_one_function);
    tcase_add_test(tcase, test_the_lanes_of_tenants_are_found_by_state);
    suite_add_tcase(suite, tcase);
    return suite;
}
