/* test_execution_versions.c - an execution stays on the version that it began with, wherever its event was sent to. */
#include <lambdainvoke/durable.h>

#include "support/fixture.h"
#include "support/place.h"

#include <lambdainvoke/sqlite.h>

static world w;
static li_error err;
static char turns[200];

static int32_t wait_twice(li_invocation *invocation, void *environment, void *user)
{
    li_durable *d = li_durable_of(invocation);
    int32_t r;

    (void)environment;
    (void)user;
    snprintf(turns + strlen(turns), sizeof turns - strlen(turns), "%s ", li_invocation_get_version(invocation));
    if ((r = li_durable_wait(d, "a", 5 * LI_SECOND_NS)) != LI_DONE ||
        (r = li_durable_wait(d, "b", 5 * LI_SECOND_NS)) != LI_DONE)
        return r;
    li_invocation_respond(invocation, "1", 1);
    return LI_DONE;
}

static void add_function_of(const char *description)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;

    spec.name = li_z("f");
    spec.handler = wait_twice;
    spec.flags = LI_FUNCTION_DURABLE;
    spec.description = li_z(description);
    ck_assert_msg(li_function_register(w.engine, &spec, NULL, &err) == LI_OK, "%s", err.text);
}

static void point_to(const char *version)
{
    li_alias_spec alias = LI_ALIAS_SPEC_INIT;

    alias.name = li_z("live");
    alias.function_version = li_z(version);
    if (li_alias_update(w.engine, "f", LI_Z, &alias, NULL, NULL) != LI_OK)
        ck_assert_msg(li_alias_create(w.engine, "f", LI_Z, &alias, NULL, &err) == LI_OK, "%s", err.text);
}

static void publish_two(void)
{
    ck_assert_int_eq(li_durable_add(w.engine, &err), LI_OK);
    add_function_of("one");
    ck_assert_int_eq(li_version_publish(w.engine, "f", LI_Z, NULL, NULL, &err), LI_OK);
    point_to("1");
    add_function_of("two");
    ck_assert_int_eq(li_version_publish(w.engine, "f", LI_Z, NULL, NULL, &err), LI_OK);
}

static void set_up(void)
{
    li_error_init(&err, sizeof err);
    turns[0] = '\0';
    world_new(&w);
    publish_two();
}

static void tear_down(void)
{
    world_free(&w);
}

START_TEST(test_dur_4_an_event_sent_to_an_alias_stays_on_the_version_of_its_first_turn)
{
    send_event(&w, "f:live", "1");
    li_engine_run_until_idle(w.engine, NULL);
    point_to("2");
    advance_s(&w, 5);
    send_event(&w, "f:live", "1");
    li_engine_run_until_idle(w.engine, NULL);
    ck_assert_str_eq(turns, "1 1 2 ");
    ck_assert_int_eq(li_alias_remove(w.engine, "f", LI_Z, "live", LI_Z, &err), LI_OK);
    advance_s(&w, 10);
    ck_assert_str_eq(turns, "1 1 2 1 2 2 ");
    check_conservation(w.engine);
}
END_TEST

START_TEST(test_dur_4_the_version_is_found_in_the_store)
{
    li_engine_options o = LI_ENGINE_OPTIONS_INIT;
    li_sqlite_options file = LI_SQLITE_OPTIONS_INIT;
    li_engine *other = w.engine;

    set_up_place();
    file.path = li_z(file_of(here.n, ""));
    o.clock = w.clock;
    ck_assert_int_eq(li_sqlite_open(&file, &o.queue, &o.store, &err), LI_OK);
    ck_assert_int_eq(li_engine_new(&w.engine, &o, &err), LI_OK);
    publish_two();
    send_event(&w, "f:live", "1");
    li_engine_run_until_idle(w.engine, NULL);
    point_to("2");
    advance_s(&w, 10);
    ck_assert_str_eq(turns, "1 1 1 ");
    ck_assert_int_eq(li_engine_free(w.engine), LI_OK);
    tear_down_place();
    w.engine = other;
}
END_TEST

static void count_one(void *user, const li_durable_info *info)
{
    ++*(int *)user;
    ck_assert_str_eq(li_durable_status_name(info->status), "STOPPED");
}

static int32_t count_failed(void *n, const li_failed_event *event)
{
    (void)event;
    ++*(int *)n;
    return 0;
}

START_TEST(test_dur_4_dur_98_an_execution_whose_version_is_removed_is_stopped)
{
    int n = 0;

    ck_assert_int_eq(li_config_set(w.engine, "failed.events", 10, &err), LI_OK);
    send_event(&w, "f:live", "1");
    li_engine_run_until_idle(w.engine, NULL);
    point_to("2");
    ck_assert_int_eq(li_version_remove(w.engine, "f", LI_Z, "1", LI_Z, &err), LI_OK);
    advance_s(&w, 100);
    ck_assert_str_eq(turns, "1 ");
    ck_assert_int_eq(li_event_each_failed(w.engine, NULL, 0, count_failed, &n, &err), LI_OK);
    ck_assert_int_eq(n, 0);
    ck_assert_int_eq(li_durable_each(w.engine, "f", LI_Z, 0, count_one, &n, &err), LI_OK);
    ck_assert_int_eq(n, 1);
    check_conservation(w.engine);
}
END_TEST

Suite *suite_execution_versions(void);
Suite *suite_execution_versions(void)
{
    const TTest *const tests[] = { test_dur_4_an_event_sent_to_an_alias_stays_on_the_version_of_its_first_turn,
                                   test_dur_4_the_version_is_found_in_the_store,
                                   test_dur_4_dur_98_an_execution_whose_version_is_removed_is_stopped };

    return suite_of("execution versions", set_up, tear_down, tests, sizeof tests / sizeof tests[0]);
}
