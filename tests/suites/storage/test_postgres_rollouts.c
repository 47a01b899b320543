/* test_postgres_rollouts.c - the situations of declared wiring in which several processes share a database. A is
 * usually the old process, and B the new one. tests/crash/rolling_wiring.py has the situations with the last release. */
#include "support/wiring_postgres.h"
#include "support/wiring_programs.h"

/* ---- edits */

START_TEST(test_a_deleted_line_ends_when_the_last_old_process_has_stopped)
{
    start(A, with_all_lines);
    start(C, with_all_lines);
    start(B, without_lines);
    expect_next_minute("mail:timer mail:named");
    expect_reader(A, "orders", "mail");
    expect_reader(B, "orders", NULL);
    stop(C);
    pass_tick();
    expect_shared_lines(B);
    stop(A);
    pass_tick();
    expect_no_shared_lines(B);
    expect_next_minute("");
    check_contains(B->log,
                   "mail: removed the trigger mail-sns-1 of " TOPIC "news, which the program no longer declares");
}
END_TEST

/* The old process is killed shortly before its schedules are due, so they are still stored then. */
START_TEST(test_a_deleted_schedule_never_runs_in_the_new_program)
{
    start(A, with_all_lines);
    start(B, without_lines);
    pass_ticks(9);
    kill_process(A);
    expect_next_minute("");
    expect_shared_lines(B);
    pass_ticks(LAPSE_TICKS - 3);
    expect_no_shared_lines(B);
}
END_TEST

START_TEST(test_an_engine_that_is_stopped_but_not_freed_does_not_count_as_running)
{
    int is_shut_down = _i;

    start(A, with_all_lines);
    start(B, without_lines);
    if (is_shut_down)
        OK(li_engine_shutdown(A->engine, 0, NULL, &site.err));
    else
        OK(li_engine_stop(A->engine, 60000, NULL, NULL));
    A->is_running = 0;
    pass_tick();
    expect_no_shared_lines(B);
    if (is_shut_down)
        return;
    run(A);
    pass_tick();
    expect_shared_lines(B);
}
END_TEST

START_TEST(test_a_declared_variable_or_timeout_belongs_to_its_process)
{
    start(A, with_all_lines);
    start(B, without_lines);
    open_process(C);
    add(C, "mail");
    set_variable(C, "mail", "canary");
    set_option(C, "mail", LI_OPTION_TIMEOUT_MS, 9000);
    run(C);
    for (int i = 0; i < 2; i++) {
        ck_assert_str_eq(seen_variable(A, "mail"), "true");
        ck_assert_str_eq(seen_variable(B, "mail"), "");
        ck_assert_str_eq(seen_variable(C, "mail"), "canary");
        ck_assert_int_eq(seen_timeout_ms(A, "mail"), DECLARED_TIMEOUT_MS);
        ck_assert_int_eq(seen_timeout_ms(B, "mail"), REGISTERED_TIMEOUT_MS);
        ck_assert_int_eq(seen_timeout_ms(C, "mail"), 9000);
        ck_assert_str_eq(stored_variable(B, "mail", "DRY_RUN"), "canary");
        ck_assert_uint_eq(describe(B, "mail").timeout_ms, 9000);
        pass_tick();
    }
}
END_TEST

/* Unlike the other tests, this one asks a job and not a synchronous call. */
START_TEST(test_a_deleted_variable_does_not_reach_a_job_of_the_new_program)
{
    start(A, with_all_lines);
    start(B, without_lines);
    A->is_running = 0;
    ck_assert_int_eq(publish(B, "news", "red"), 1);
    expect_runs("mail:news-red@B");
    ck_assert_str_eq(site.variable, "");
    ck_assert_int_eq(site.timeout_ms, REGISTERED_TIMEOUT_MS);
}
END_TEST

START_TEST(test_a_kept_variable_or_timeout_reaches_all_processes)
{
    start(A, with_all_lines);
    start(B, without_lines);
    open_process(OUTSIDER);
    set_variable(OUTSIDER, "mail", "operator");
    set_option(OUTSIDER, "mail", LI_OPTION_TIMEOUT_MS, 9000);
    for (int i = 0; i < 2; i++) {
        for (process *p = A; p <= B; p++) {
            ck_assert_str_eq(seen_variable(p, "mail"), "operator");
            ck_assert_int_eq(seen_timeout_ms(p, "mail"), 9000);
        }
        pass_tick();
    }
    stop(A);
    pass_tick();
    ck_assert_str_eq(seen_variable(B, "mail"), "operator");
}
END_TEST

static void with_old_schedules(process *p)
{
    add(p, "mail");
    schedule(p, "mail", "mail", "named-old");
    on_schedule(p, "mail", "old");
}

static void with_new_schedules(process *p)
{
    add(p, "mail");
    schedule(p, "mail", "mail", "named-new");
    on_schedule(p, "mail", "new");
}

START_TEST(test_an_edited_named_schedule_changes_everywhere_at_once)
{
    start(A, with_old_schedules);
    pass_ticks(11);
    start(B, with_new_schedules);
    ck_assert_str_eq(trigger_id(A, "mail", "schedule", "<named-new>"), "mail");
    B->is_running = 0;
    expect_next_minute("mail:named-new@A mail:old@A");
}
END_TEST

START_TEST(test_each_version_of_an_on_schedule_runs_while_its_processes_do)
{
    start(A, with_old_schedules);
    start(B, with_new_schedules);
    expect_next_minute("mail:named-new mail:old mail:new");
    stop(_i == 0 ? A : B);
    expect_next_minute(_i == 0 ? "mail:named-new mail:new" : "mail:named-old mail:old");
}
END_TEST

START_TEST(test_an_edited_filter_replaces_the_old_one_in_all_processes)
{
    start(A, with_red_filter);
    open_process(OUTSIDER);
    open_process(B);
    with_blue_filter(B);
    expect_news(B, "mail:news-blue"); /* the others may fire both until it runs */
    run(B);
    for (int i = 0; i < 2; i++) {
        expect_news(A, "mail:news-blue");
        expect_news(B, "mail:news-blue");
        expect_news(OUTSIDER, "mail:news-blue");
        pass_tick();
    }
}
END_TEST

/* ---- rollouts and rollbacks */

static void before_rollout(process *p)
{
    with_red_filter(p);
    on_topic(p, "mail", "deleted", NULL);
    on_queue(p, "mail", "orders", 1);
    set_option(p, "mail", LI_OPTION_CONCURRENCY, AMPLE + 1);
}

static void after_rollout(process *p)
{
    with_blue_filter(p);
    on_topic(p, "mail", "added", NULL);
    on_queue(p, "mail", "orders", 2);
    set_option(p, "mail", LI_OPTION_CONCURRENCY, AMPLE + 2);
}

/* The edited lines are those of version 1 or 2. */
static void check_rollout(process *p, int version, int has_deleted, int has_added, int line)
{
    int concurrency = (int)describe(p, "mail").reserved_concurrency;
    int batch_size = (int)find_mappings(p, "mail", "orders").last.batch_size;
    char words[TEXT_SIZE] = "";

    check_news(p, version == 1 ? "mail:news-red" : "mail:news-blue", line);
    ck_assert_msg(concurrency == AMPLE + version, "line %d: the concurrency is %d", line, concurrency);
    ck_assert_msg(batch_size == version, "line %d: the batch size is %d", line, batch_size);
    ck_assert_msg(publish(p, "deleted", "red") == has_deleted, "line %d: the deleted line is wrong", line);
    ck_assert_msg(publish(p, "added", "red") == has_added, "line %d: the added line is wrong", line);
    append(words, "%s %s", has_deleted ? "mail:deleted-red" : "", has_added ? "mail:added-red" : "");
    check_runs(NULL, words, line);
}

#define expect_old_wiring(p)     check_rollout((p), 1, 1, 0, __LINE__)
#define expect_rolling_wiring(p) check_rollout((p), 2, 1, 1, __LINE__)
#define expect_new_wiring(p)     check_rollout((p), 2, 0, 1, __LINE__)

START_TEST(test_a_rolling_deployment)
{
    open_process(OUTSIDER);
    start(A, before_rollout);
    start(C, before_rollout);
    expect_old_wiring(OUTSIDER);
    start(B, after_rollout);
    expect_rolling_wiring(OUTSIDER);
    restart(C, after_rollout);
    pass_tick();
    expect_rolling_wiring(A);
    expect_reader(A, "orders", "mail");
    stop(A);
    pass_tick();
    expect_new_wiring(OUTSIDER);
}
END_TEST

START_TEST(test_an_old_process_that_restarts_in_the_middle_does_not_undo_a_rollout)
{
    start(A, before_rollout);
    start(C, before_rollout);
    start(B, after_rollout);
    restart(C, before_rollout);
    for (int i = 0; i < 2; i++) {
        pass_tick();
        expect_rolling_wiring(C);
    }
}
END_TEST

START_TEST(test_an_old_process_that_starts_after_the_last_one_is_a_rollback)
{
    start(A, before_rollout);
    start(B, after_rollout);
    restart(A, before_rollout);
    pass_tick();
    check_rollout(B, 1, 1, 1, __LINE__);
    stop(B);
    pass_tick();
    expect_old_wiring(A);
}
END_TEST

/* An application that calls li_settings_refresh follows the changes in another way. */
START_TEST(test_the_old_wiring_returns_without_a_restart_when_a_canary_ends)
{
    enum { STOPS, IS_KILLED, OLD_HAS_REFRESHED };
    mapping_search mapping;

    start(A, before_rollout);
    mapping = find_mappings(A, "mail", "orders");
    if (_i == OLD_HAS_REFRESHED)
        OK(li_settings_refresh(A->engine, &site.err));
    start(B, after_rollout);
    open_process(OUTSIDER);
    if (_i == IS_KILLED) {
        kill_process(B);
        pass_ticks(LAPSE_TICKS - 1);
        expect_rolling_wiring(OUTSIDER);
    } else {
        stop(B);
    }
    if (_i == OLD_HAS_REFRESHED)
        OK(li_settings_refresh(A->engine, &site.err));
    pass_tick();
    expect_old_wiring(OUTSIDER);
    ck_assert_str_eq(trigger_id(OUTSIDER, "mail", "sns", "news"), "mail-sns-1");
    ck_assert_str_eq(mapping_uuid(OUTSIDER, "mail", "orders"), mapping.last.uuid);
    expect_reader(A, "orders", "mail");
}
END_TEST

START_TEST(test_a_trigger_that_returns_after_a_canary_stays_disabled)
{
    start(A, with_red_filter);
    OK(li_trigger_set_enabled(A->engine, "mail-sns-1", LI_Z, 0, &site.err));
    start(B, with_blue_filter);
    expect_news(A, "mail:news-blue");
    stop(B);
    pass_tick();
    ck_assert_str_eq(trigger_id(A, "mail", "sns", "red"), "mail-sns-1");
    expect_news(A, "");
}
END_TEST

/* C looks at the others before A does. */
START_TEST(test_a_third_program_leaves_no_gap_between_two_versions_of_a_filter)
{
    start(A, with_red_filter);
    start(B, with_blue_filter);
    start(C, without_lines);
    stop(B);
    A->is_running = 0;
    pass_tick();
    expect_news(C, "mail:news-blue");
    run(A);
    expect_news(C, "mail:news-red");
}
END_TEST

START_TEST(test_a_process_that_was_killed_long_ago_does_not_delay_the_next_start)
{
    start(A, with_all_lines);
    kill_process(A);
    pass_ticks(LAPSE_TICKS);
    start(B, without_lines);
    expect_no_shared_lines(B);
}
END_TEST

START_TEST(test_a_loop_that_stalls_counts_as_stopped_and_then_restores_its_wiring)
{
    start(A, with_all_lines);
    start(B, without_lines);
    A->is_running = 0;
    pass_ticks(LAPSE_TICKS - 1);
    expect_shared_lines(B);
    pass_tick();
    expect_no_shared_lines(B);
    run(A);
    expect_shared_lines(B);
    expect_reader(A, "orders", "mail");
    expect_next_minute("mail:timer mail:named");
}
END_TEST

START_TEST(test_an_outage_of_all_processes_ends_nothing)
{
    start(A, with_all_lines);
    start(B, without_lines);
    A->dies_at_write = A->n_writes + 1;
    B->dies_at_write = B->n_writes + 1;
    pass_ticks(LAPSE_TICKS + 1);
    B->dies_at_write = 0;
    pass_ticks(2);
    A->dies_at_write = 0;
    pass_tick();
    expect_shared_lines(B);
    check_lacks(B->log, "removed");
}
END_TEST

static void with_queue_to_bill(process *p)
{
    add(p, "mail");
    add(p, "bill");
    on_queue(p, "bill", "orders", 1);
}

START_TEST(test_a_queue_moves_to_another_function)
{
    start(A, with_all_lines);
    start(B, with_queue_to_bill);
    for (int i = 0; i < 4; i++) {
        expect_reader(B, "orders", "bill");
        expect_reader(A, "orders", "mail");
    }
    stop(A);
    for (int i = 0; i < 4; i++)
        expect_reader(B, "orders", "bill");
    pass_tick();
    ck_assert_int_eq(find_mappings(B, "mail", "orders").n, 0);
}
END_TEST

static void route_to(process *p, const char *function)
{
    add(p, "mail");
    add(p, "bill");
    OK(li_function_on_http(p->engine, function, "GET /orders", &site.err));
}

START_TEST(test_a_moved_route_stays_moved_until_the_new_program_stops)
{
    open_process(A);
    route_to(A, "mail");
    run(A);
    open_process(B);
    route_to(B, "bill");
    run(B);
    for (int i = 0; i < 2; i++) {
        pass_tick();
        ck_assert_int_eq(find_triggers(A, "mail", "apigw-http", "").n, 0);
        ck_assert_int_eq(find_triggers(A, "bill", "apigw-http", "").n, 1);
    }
    stop(B);
    pass_tick();
    ck_assert_int_eq(find_triggers(A, "mail", "apigw-http", "").n, 1);
    ck_assert_int_eq(find_triggers(A, "bill", "apigw-http", "").n, 0);
}
END_TEST

/* ---- several programs */

static void second_service(process *p)
{
    add(p, "audit");
    on_topic(p, "audit", "sales", NULL);
    on_schedule(p, "audit", "timer");
    prune(p);
}

START_TEST(test_two_services_that_share_a_schema_leave_each_other_alone)
{
    start(A, with_all_lines);
    stop(A);
    start(B, second_service);
    pass_tick();
    ck_assert_int_eq(find_triggers(B, "mail", "schedule", "").n, 2);
    ck_assert_int_eq(find_triggers(B, "mail", "sns", "").n, 1);
    ck_assert_int_eq(find_mappings(B, "mail", "orders").n, 1);
    ck_assert_int_eq(describe(B, "mail").reserved_concurrency, DECLARED_CONCURRENCY);
    stop(B);
    start(A, with_all_lines);
    prune(A);
    ck_assert_int_eq(publish(A, "sales", "red"), 1);
    check_lacks(A->log, "removed");
    start(B, second_service);
    expect_next_minute("audit:sales-red@B audit:timer@B mail:timer@A mail:named@A");
}
END_TEST

START_TEST(test_two_programs_that_wire_one_function_differently)
{
    start(A, before_rollout);
    start(B, after_rollout);
    pass_ticks(LAPSE_TICKS + 1);
    expect_rolling_wiring(A);
    expect_rolling_wiring(B);
    stop(B);
    pass_tick();
    expect_old_wiring(A);
    start(B, after_rollout);
    stop(A);
    pass_tick();
    expect_new_wiring(B);
}
END_TEST

START_TEST(test_a_prune_during_a_rollout_spares_the_lines_of_running_processes)
{
    start(A, before_rollout);
    open_process(B);
    after_rollout(B);
    prune(B);
    pass_ticks(LAPSE_TICKS - 1); /* a prune counts as a run for so long */
    expect_rolling_wiring(A);
    pass_tick();
    expect_old_wiring(A);
}
END_TEST

START_TEST(test_a_running_process_does_not_undo_what_an_operator_has_done)
{
    start(A, with_all_lines);
    start(B, with_all_lines);
    open_process(OUTSIDER);
    OK(li_trigger_remove(OUTSIDER->engine, "mail-sns-1", LI_Z, &site.err));
    OK(li_trigger_set_enabled(OUTSIDER->engine, "mail-schedule-1", LI_Z, 0, &site.err));
    keep_schedule(OUTSIDER, "mail", "mail", "operator");
    OK(li_mapping_remove(OUTSIDER->engine, mapping_uuid(OUTSIDER, "mail", "orders"), LI_Z, &site.err));
    OK(li_function_set_concurrency(OUTSIDER->engine, "mail", LI_Z, KEPT_CONCURRENCY, &site.err));
    expect_next_minute("mail:operator");
    expect_news(A, "");
    expect_reader(A, "orders", NULL);
    ck_assert_int_eq(describe(A, "mail").reserved_concurrency, KEPT_CONCURRENCY);
}
END_TEST

START_TEST(test_each_process_goes_on_with_its_own_kind_of_handler)
{
    li_invocation *taken = NULL;

    start(A, with_red_filter);
    open_process(B);
    OK(li_jobs_register_poll(B->engine, "mail", REGISTERED_TIMEOUT_MS, &site.err));
    run(B);
    pass_tick();
    expect_news(A, "mail:news-red@A");

    restart(A, with_red_filter);
    A->is_running = 0;
    ck_assert_int_eq(publish(B, "news", "red"), 1);
    WAIT_UNTIL(li_next(B->engine, "mail", LI_Z, 0, &taken) == LI_OK && taken);
    OK(li_respond(taken, "{}", LI_Z));
    check_lacks(A->log, "poll:");
    check_lacks(B->log, "poll:");
}
END_TEST

Suite *suite_postgres_rollouts(void)
{
    Suite *suite = suite_create("postgres_rollouts");
    TCase *tcase = add_postgres_case(suite, "postgres_rollouts");

    if (!tcase)
        return suite;
    tcase_add_test(tcase, test_a_deleted_line_ends_when_the_last_old_process_has_stopped);
    tcase_add_test(tcase, test_a_deleted_schedule_never_runs_in_the_new_program);
    tcase_add_loop_test(tcase, test_an_engine_that_is_stopped_but_not_freed_does_not_count_as_running, 0, 2);
    tcase_add_test(tcase, test_a_declared_variable_or_timeout_belongs_to_its_process);
    tcase_add_test(tcase, test_a_deleted_variable_does_not_reach_a_job_of_the_new_program);
    tcase_add_test(tcase, test_a_kept_variable_or_timeout_reaches_all_processes);
    tcase_add_test(tcase, test_an_edited_named_schedule_changes_everywhere_at_once);
    tcase_add_loop_test(tcase, test_each_version_of_an_on_schedule_runs_while_its_processes_do, 0, 2);
    tcase_add_test(tcase, test_an_edited_filter_replaces_the_old_one_in_all_processes);
    tcase_add_test(tcase, test_a_rolling_deployment);
    tcase_add_test(tcase, test_an_old_process_that_restarts_in_the_middle_does_not_undo_a_rollout);
    tcase_add_test(tcase, test_an_old_process_that_starts_after_the_last_one_is_a_rollback);
    tcase_add_loop_test(tcase, test_the_old_wiring_returns_without_a_restart_when_a_canary_ends, 0, 3);
    tcase_add_test(tcase, test_a_trigger_that_returns_after_a_canary_stays_disabled);
    tcase_add_test(tcase, test_a_third_program_leaves_no_gap_between_two_versions_of_a_filter);
    tcase_add_test(tcase, test_a_process_that_was_killed_long_ago_does_not_delay_the_next_start);
    tcase_add_test(tcase, test_a_loop_that_stalls_counts_as_stopped_and_then_restores_its_wiring);
    tcase_add_test(tcase, test_an_outage_of_all_processes_ends_nothing);
    tcase_add_test(tcase, test_a_queue_moves_to_another_function);
    tcase_add_test(tcase, test_a_moved_route_stays_moved_until_the_new_program_stops);
    tcase_add_test(tcase, test_two_services_that_share_a_schema_leave_each_other_alone);
    tcase_add_test(tcase, test_two_programs_that_wire_one_function_differently);
    tcase_add_test(tcase, test_a_prune_during_a_rollout_spares_the_lines_of_running_processes);
    tcase_add_test(tcase, test_a_running_process_does_not_undo_what_an_operator_has_done);
    tcase_add_test(tcase, test_each_process_goes_on_with_its_own_kind_of_handler);
    return suite;
}
