/* test_sqlite_parked.c - events that wait for a handler after a restart. Each change that ends the wait must wake them,
 * without another event or restart. */
#include "support/fixture.h"

#include "support/place.h"

/* When the event is sent. Only in the first case does the engine find it in the file. */
enum { BEFORE_RESTART, AFTER_RESTART, N_MOMENTS };
enum { ALL_RETRIES_MS = 300000 };

static struct {
    li_clock *clock;
    li_engine *engine;
    script handler;
    int lacks_store;
    int n_warnings;
} run;

static void count_warning(void *self, int32_t level, const char *text, size_t len)
{
    static const char wanted[] = "(version 1 needs the handler \"old\")";

    (void)self;
    if (level == LI_LOG_WARN && memmem(text, len, wanted, sizeof wanted - 1))
        run.n_warnings++;
}

static void open_engine(void)
{
    static const li_logger_ops ops = { sizeof ops, 1, 0, "count", count_warning };
    static const li_logger logger = { &ops, NULL };
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    li_error err = LI_ERROR_INIT;

    options.clock = run.clock;
    options.logger = &logger;
    ck_assert_int_eq(open_file(here.n, &options.queue, run.lacks_store ? NULL : &options.store, &err), LI_OK);
    ck_assert_msg(li_engine_new(&run.engine, &options, &err) == LI_OK, "%s", err.text);
}

static void register_function(const char *binding)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;

    spec.name = li_z("f");
    spec.binding = li_z(binding);
    spec.handler = scripted;
    spec.user = &run.handler;
    ck_assert_int_eq(li_function_register(run.engine, &spec, NULL, NULL), LI_OK);
}

static void publish(void)
{
    ck_assert_int_eq(li_version_publish(run.engine, "f", LI_Z, NULL, NULL, NULL), LI_OK);
}

static li_alias_spec alias_to(const char *version)
{
    li_alias_spec spec = LI_ALIAS_SPEC_INIT;

    spec.name = li_z("live");
    spec.function_version = li_z(version);
    return spec;
}

static void create_alias(const char *version)
{
    const li_alias_spec spec = alias_to(version);

    ck_assert_int_eq(li_alias_create(run.engine, "f", LI_Z, &spec, NULL, NULL), LI_OK);
}

static void deploy_first_version(void)
{
    open_engine();
    register_function("c:old");
    publish();
}

static li_event_counts counts_after(uint64_t ms)
{
    li_event_counts counts = LI_EVENT_COUNTS_INIT;

    ck_assert_int_eq(li_clock_advance(run.clock, ms * LI_MS_NS, NULL), LI_OK);
    ck_assert_int_eq(li_event_count(run.engine, &counts), LI_OK);
    return counts;
}

static void expect_waiting(void)
{
    ck_assert_uint_eq(counts_after(ALL_RETRIES_MS).pending, 1);
    ck_assert_int_eq(run.handler.runs, 0);
}

static void send_to(const char *target)
{
    ck_assert_int_eq(li_invoke_event(run.engine, target, LI_Z, "{}", LI_Z, NULL, NULL, NULL), LI_OK);
}

static void restart_without_handler(const char *target, int moment)
{
    if (moment == BEFORE_RESTART)
        send_to(target);
    ck_assert_int_eq(li_engine_free(run.engine), LI_OK);
    open_engine();
    if (moment == AFTER_RESTART)
        send_to(target);
    expect_waiting();
}

static void set_up(void)
{
    set_up_place();
    memset(&run, 0, sizeof run);
    ck_assert_int_eq(li_clock_virtual_new(NULL, NULL, &run.clock), LI_OK);
}

static void tear_down(void)
{
    ck_assert_int_eq(li_engine_free(run.engine), LI_OK);
    li_clock_free(run.clock);
    tear_down_place();
}

START_TEST(test_inv_226_a_waiting_event_fails_when_its_function_is_deleted)
{
    deploy_first_version();
    restart_without_handler("f", _i);
    ck_assert_int_eq(li_function_remove(run.engine, "f", LI_Z, NULL), LI_OK);
    ck_assert_uint_eq(counts_after(ALL_RETRIES_MS).dropped, 1);
}
END_TEST

START_TEST(test_inv_226_a_waiting_event_fails_when_its_version_is_deleted)
{
    deploy_first_version();
    restart_without_handler("f:1", _i);
    ck_assert_int_eq(li_version_remove(run.engine, "f", LI_Z, "1", LI_Z, NULL), LI_OK);
    ck_assert_uint_eq(counts_after(ALL_RETRIES_MS).dropped, 1);
}
END_TEST

START_TEST(test_inv_226_a_waiting_event_fails_when_its_alias_is_deleted)
{
    deploy_first_version();
    create_alias("1");
    restart_without_handler("f:live", _i);
    ck_assert_int_eq(li_alias_remove(run.engine, "f", LI_Z, "live", LI_Z, NULL), LI_OK);
    ck_assert_uint_eq(counts_after(ALL_RETRIES_MS).dropped, 1);
}
END_TEST

START_TEST(test_inv_212_a_waiting_event_runs_when_its_function_is_deleted_and_registered_again)
{
    deploy_first_version();
    restart_without_handler("f", _i);
    ck_assert_int_eq(li_function_remove(run.engine, "f", LI_Z, NULL), LI_OK);
    register_function("c:new");
    ck_assert_uint_eq(counts_after(0).succeeded, 1);
}
END_TEST

START_TEST(test_inv_212_a_waiting_event_runs_when_its_alias_moves_to_a_version_with_a_handler)
{
    const li_alias_spec moved = alias_to("2");

    deploy_first_version();
    create_alias("1");
    restart_without_handler("f:live", _i);
    register_function("c:new");
    publish();
    expect_waiting();
    ck_assert_int_eq(li_alias_update(run.engine, "f", LI_Z, &moved, NULL, NULL), LI_OK);
    ck_assert_uint_eq(counts_after(0).succeeded, 1);
}
END_TEST

START_TEST(test_inv_212_without_a_store_a_waiting_event_runs_when_its_version_is_published_again)
{
    run.lacks_store = 1;
    deploy_first_version();
    restart_without_handler("f:1", BEFORE_RESTART);
    register_function("c:old");
    expect_waiting();
    publish();
    ck_assert_uint_eq(counts_after(0).succeeded, 1);
}
END_TEST

START_TEST(test_inv_212_without_a_store_a_waiting_event_runs_when_its_alias_is_created_again)
{
    run.lacks_store = 1;
    deploy_first_version();
    create_alias("1");
    restart_without_handler("f:live", BEFORE_RESTART);
    register_function("c:old");
    publish();
    expect_waiting();
    create_alias("1");
    ck_assert_uint_eq(counts_after(0).succeeded, 1);
}
END_TEST

START_TEST(test_inv_226_without_a_store_an_event_fails_when_its_alias_is_deleted_after_a_restart)
{
    run.lacks_store = 1;
    deploy_first_version();
    create_alias("1");
    restart_without_handler("f:live", BEFORE_RESTART);
    register_function("c:old");
    publish();
    create_alias("1");
    ck_assert_uint_eq(counts_after(0).succeeded, 1);
    send_to("f:live");
    ck_assert_int_eq(li_alias_remove(run.engine, "f", LI_Z, "live", LI_Z, NULL), LI_OK);
    ck_assert_uint_eq(counts_after(ALL_RETRIES_MS).dropped, 1);
}
END_TEST

static void weigh_alias(const char *primary, const char *additional, double weight)
{
    li_alias_spec spec = alias_to(primary);

    spec.additional_version = li_z(additional);
    spec.weight = weight;
    ck_assert_int_eq(li_alias_update(run.engine, "f", LI_Z, &spec, NULL, NULL), LI_OK);
}

/* Version 1 has no handler afterwards, and one event for the alias waits. */
static void deploy_second_version(int moment)
{
    deploy_first_version();
    create_alias("1");
    restart_without_handler("f:live", moment);
    register_function("c:new");
    publish();
}

START_TEST(test_inv_212_the_primary_version_runs_the_share_of_an_additional_version_without_a_handler)
{
    deploy_second_version(_i);
    weigh_alias("2", "1", 0.9);
    for (int i = 0; i < 99; i++)
        send_to("f:live");
    ck_assert_uint_eq(counts_after(0).succeeded, 100);
    ck_assert_int_eq(run.n_warnings, 1);
}
END_TEST

START_TEST(test_inv_212_an_event_waits_for_the_handler_of_an_additional_version_that_gets_all_events)
{
    deploy_second_version(_i);
    weigh_alias("2", "1", 1);
    expect_waiting();
    ck_assert_int_eq(run.n_warnings, 1);
    register_function("c:old");
    ck_assert_uint_eq(counts_after(0).succeeded, 1);
}
END_TEST

START_TEST(test_inv_212_an_event_waits_for_the_handler_of_a_primary_version_until_its_share_is_zero)
{
    deploy_second_version(_i);
    weigh_alias("1", "2", 0.9);
    expect_waiting();
    weigh_alias("1", "2", 1);
    ck_assert_uint_eq(counts_after(0).succeeded, 1);
}
END_TEST

START_TEST(test_inv_212_an_unqualified_event_waits_for_the_handler_of_latest_published)
{
    li_version_spec options = LI_VERSION_SPEC_INIT;

    options.is_latest_published = 1;
    open_engine();
    register_function("c:old");
    ck_assert_int_eq(li_version_publish(run.engine, "f", LI_Z, &options, NULL, NULL), LI_OK);
    restart_without_handler("f", BEFORE_RESTART);
    register_function("c:new");
    expect_waiting();
    if (_i == 0)
        ck_assert_int_eq(li_version_publish(run.engine, "f", LI_Z, &options, NULL, NULL), LI_OK);
    else
        ck_assert_int_eq(li_version_remove(run.engine, "f", LI_Z, "$LATEST.PUBLISHED", LI_Z, NULL), LI_OK);
    ck_assert_uint_eq(counts_after(0).succeeded, 1);
}
END_TEST

START_TEST(test_an_event_whose_version_lacks_a_handler_gets_one_warning_once_its_function_is_registered)
{
    deploy_first_version();
    restart_without_handler("f:1", _i);
    ck_assert_int_eq(run.n_warnings, 0);
    register_function("c:new");
    expect_waiting();
    ck_assert_int_eq(run.n_warnings, 1);
    publish();
    expect_waiting();
    ck_assert_int_eq(run.n_warnings, 1);
}
END_TEST

START_TEST(test_an_event_whose_handler_is_registered_after_a_restart_gets_no_warning)
{
    deploy_first_version();
    restart_without_handler("f:1", _i);
    register_function("c:old");
    ck_assert_uint_eq(counts_after(0).succeeded, 1);
    ck_assert_int_eq(run.n_warnings, 0);
}
END_TEST

Suite *suite_sqlite_parked(void)
{
    Suite *suite = suite_create("sqlite_parked");
    TCase *tcase = tcase_create("changes");

    tcase_add_checked_fixture(tcase, set_up, tear_down);
    tcase_set_timeout(tcase, 120);
    tcase_add_loop_test(tcase, test_inv_226_a_waiting_event_fails_when_its_function_is_deleted, 0, N_MOMENTS);
    tcase_add_loop_test(tcase, test_inv_226_a_waiting_event_fails_when_its_version_is_deleted, 0, N_MOMENTS);
    tcase_add_loop_test(tcase, test_inv_226_a_waiting_event_fails_when_its_alias_is_deleted, 0, N_MOMENTS);
    tcase_add_loop_test(tcase, test_inv_212_a_waiting_event_runs_when_its_function_is_deleted_and_registered_again, 0,
                        N_MOMENTS);
    tcase_add_loop_test(tcase, test_inv_212_a_waiting_event_runs_when_its_alias_moves_to_a_version_with_a_handler, 0,
                        N_MOMENTS);
    tcase_add_test(tcase, test_inv_212_without_a_store_a_waiting_event_runs_when_its_version_is_published_again);
    tcase_add_test(tcase, test_inv_212_without_a_store_a_waiting_event_runs_when_its_alias_is_created_again);
    tcase_add_test(tcase, test_inv_226_without_a_store_an_event_fails_when_its_alias_is_deleted_after_a_restart);
    tcase_add_loop_test(tcase,
                        test_inv_212_the_primary_version_runs_the_share_of_an_additional_version_without_a_handler, 0,
                        N_MOMENTS);
    tcase_add_loop_test(
        tcase, test_inv_212_an_event_waits_for_the_handler_of_an_additional_version_that_gets_all_events, 0, N_MOMENTS);
    tcase_add_loop_test(tcase, test_inv_212_an_event_waits_for_the_handler_of_a_primary_version_until_its_share_is_zero,
                        0, N_MOMENTS);
    tcase_add_loop_test(tcase, test_inv_212_an_unqualified_event_waits_for_the_handler_of_latest_published, 0, 2);
    tcase_add_loop_test(tcase,
                        test_an_event_whose_version_lacks_a_handler_gets_one_warning_once_its_function_is_registered, 0,
                        N_MOMENTS);
    tcase_add_loop_test(tcase, test_an_event_whose_handler_is_registered_after_a_restart_gets_no_warning, 0, N_MOMENTS);
    suite_add_tcase(suite, tcase);
    return suite;
}
