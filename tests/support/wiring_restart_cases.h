/* wiring_restart_cases.h - the situations of declared wiring that have one process at a time, for any storage.
 * test_postgres_rollouts.c has those with several. */
#ifndef TESTS_SUPPORT_WIRING_RESTART_CASES_H
#define TESTS_SUPPORT_WIRING_RESTART_CASES_H

#include "support/wiring_programs.h"

/* ---- edits */

START_TEST(test_a_deleted_line_ends_at_the_first_run)
{
    start(A, with_all_lines);
    expect_next_minute("mail:timer mail:named");
    expect_reader(A, "orders", "mail");
    expect_shared_lines(A);
    stop(A);
    pass_to_next_minute(); /* the missed runs must not be made up either */

    start(A, without_lines);
    expect_no_shared_lines(A);
    expect_reader(A, "orders", NULL);
    expect_next_minute("");
    ck_assert_str_eq(seen_variable(A, "mail"), "");
    ck_assert_int_eq(seen_timeout_ms(A, "mail"), REGISTERED_TIMEOUT_MS);
    check_contains(A->log,
                   "mail: removed the trigger mail-sns-1 of " TOPIC "news, which the program no longer declares");
    check_contains(A->log, "mail: removed the trigger mail-schedule-1 of ");
    check_contains(A->log, "mail: removed the mapping");
    check_contains(A->log, "mail: removed the setting concurrency");
    check_contains(A->log, "mail: removed the environment variable DRY_RUN");
}
END_TEST

START_TEST(test_an_edited_filter_replaces_the_old_one_at_the_first_run)
{
    start(A, with_red_filter);
    restart(A, with_blue_filter);
    expect_news(A, "mail:news-blue");
    stop(A);
    open_process(OUTSIDER);
    ck_assert_int_eq(publish(OUTSIDER, "news", "red"), 0);
    ck_assert_int_eq(publish(OUTSIDER, "news", "blue"), 1);
}
END_TEST

static void with_two_minutes(process *p)
{
    add(p, "mail");
    OK(li_function_on(p->engine, "mail", "schedule", "{\"expression\":\"rate(2 minutes)\",\"input\":\"\\\"<old>\\\"\"}",
                      &site.err));
}

static void with_one_minute(process *p)
{
    add(p, "mail");
    OK(li_function_on(p->engine, "mail", "schedule", "{\"expression\":\"rate(1 minute)\",\"input\":\"\\\"<new>\\\"\"}",
                      &site.err));
}

START_TEST(test_an_edited_on_schedule_counts_from_now)
{
    start(A, with_two_minutes);
    pass_ticks(18);
    restart(A, with_one_minute);
    pass_ticks(11);
    expect_runs("");
    pass_tick();
    expect_runs("mail:new");
}
END_TEST

static void with_four_schedules(process *p)
{
    add(p, "mail");
    schedule(p, "mail", "first", "a");
    schedule(p, "mail", "second", "b");
    on_schedule(p, "mail", "c");
    on_schedule(p, "mail", "d");
}

START_TEST(test_two_ids_or_two_on_schedule_calls_give_two_schedules)
{
    for (int i = 0; i < 2; i++) {
        start(A, with_four_schedules);
        expect_next_minute("mail:a mail:b mail:c mail:d");
        stop(A);
    }
}
END_TEST

START_TEST(test_a_second_schedule_with_the_default_id_is_refused)
{
    open_process(A);
    add(A, "mail");
    schedule(A, "mail", "mail", "first");
    schedule(A, "mail", "mail", "first");
    ck_assert_int_eq(try_schedule(A, "mail", "mail", "second"), LI_E_CONFLICT);
    run(A);
    expect_next_minute("mail:first");
    schedule(A, "mail", "mail", "later"); /* at run time, it is an edit */
    expect_next_minute("mail:later");
}
END_TEST

/* ---- kept wiring */

static int32_t schedule_in_handler(li_invocation *invocation, void *environment, void *user)
{
    (void)invocation;
    (void)environment;
    return try_schedule(user, "mail", "handler", "handler") == LI_OK ? LI_DONE : LI_FAILED;
}

/* The handler runs before the engine does, while its function is still open. */
START_TEST(test_a_schedule_after_the_start_or_from_a_handler_or_an_operator_is_kept)
{
    open_process(A);
    without_lines(A);
    OK(li_function_add(A->engine, "sign-up", schedule_in_handler, A, &site.err));
    OK(li_invoke(A->engine, "sign-up", LI_Z, "{}", LI_Z, NULL, NULL, &site.err));
    run(A);
    schedule(A, "mail", "late", "late");
    stop(A);
    open_process(OUTSIDER);
    keep_schedule(OUTSIDER, "mail", "operator", "operator");
    stop(OUTSIDER);

    start(A, without_lines);
    expect_next_minute("mail:handler mail:late mail:operator");
    prune(A);
    expect_next_minute("mail:handler mail:late mail:operator");
}
END_TEST

START_TEST(test_a_schedule_from_a_web_process_that_never_runs_is_kept)
{
    int registers = _i;

    start(A, without_lines);
    stop(A);
    open_process(OUTSIDER);
    if (registers)
        add(OUTSIDER, "mail");
    schedule(OUTSIDER, "mail", "customer", "customer");
    set_option(OUTSIDER, "mail", LI_OPTION_CONCURRENCY, KEPT_CONCURRENCY);
    stop(OUTSIDER);

    start(A, without_lines);
    prune(A);
    expect_next_minute("mail:customer");
    ck_assert_int_eq(describe(A, "mail").reserved_concurrency, KEPT_CONCURRENCY);
}
END_TEST

START_TEST(test_an_on_call_is_a_declaration_in_a_process_that_never_runs_or_has_started)
{
    int has_started = _i;

    open_process(A);
    add(A, "mail");
    if (has_started)
        run(A);
    on_topic(A, "mail", "news", NULL);
    on_schedule(A, "mail", "timer");
    on_queue(A, "mail", "orders", 1);
    if (has_started) {
        expect_next_minute("mail:timer");
        expect_news(A, "mail:news-red mail:news-blue");
        expect_reader(A, "orders", "mail");
    }
    restart(A, without_lines);
    expect_news(A, "");
    expect_next_minute("");
    expect_reader(A, "orders", NULL);
}
END_TEST

START_TEST(test_a_producer_fires_the_subscriptions_and_ends_nothing)
{
    int runs = _i;

    start(A, with_all_lines);
    stop(A);
    open_process(OUTSIDER);
    if (runs)
        run(OUTSIDER);
    pass_to_next_minute();
    ck_assert_int_eq(publish(OUTSIDER, "news", "red"), 1);
    ck_assert_int_eq(describe(OUTSIDER, "mail").reserved_concurrency, DECLARED_CONCURRENCY);
    ck_assert_int_eq(find_triggers(OUTSIDER, "mail", "schedule", "").n, 2);
    expect_reader(OUTSIDER, "orders", NULL);
    ck_assert_int_eq(count_jobs(OUTSIDER, "mail"), 1); /* it has not fired the schedules */
    stop(OUTSIDER);
    start(A, with_all_lines);
    expect_runs("mail:news-red mail:timer mail:named");
}
END_TEST

static void with_added_trigger(process *p)
{
    li_trigger_spec spec = schedule_spec("mail", NULL, "added");

    add(p, "mail");
    OK(li_trigger_add(p->engine, &spec, NULL, &site.err));
}

START_TEST(test_an_identical_li_trigger_add_at_the_next_start_adds_no_second_trigger)
{
    li_trigger_spec spec;
    trigger_search first;

    start(A, with_added_trigger);
    first = find_triggers(A, "mail", "schedule", "");
    restart(A, with_added_trigger);
    restart(A, with_added_trigger);
    ck_assert_str_eq(trigger_id(A, "mail", "schedule", ""), first.last.id);
    expect_next_minute("mail:added");

    spec = schedule_spec("mail", NULL, "added");
    OK(li_trigger_add(A->engine, &spec, NULL, &site.err)); /* at run time, each call adds one */
    expect_next_minute("mail:added mail:added");
}
END_TEST

START_TEST(test_li_trigger_add_with_other_options_or_an_id_is_a_new_trigger)
{
    li_trigger_spec spec;

    start(A, with_added_trigger);
    stop(A);
    open_process(A);
    with_added_trigger(A);
    spec = schedule_spec("mail", NULL, "other");
    OK(li_trigger_add(A->engine, &spec, NULL, &site.err));
    spec = schedule_spec("mail", "mine", "added");
    OK(li_trigger_add(A->engine, &spec, NULL, &site.err));
    ck_assert_int_eq(li_trigger_add(A->engine, &spec, NULL, NULL), LI_E_CONFLICT);
    run(A);
    expect_next_minute("mail:added mail:added mail:other");
}
END_TEST

/* ---- rollbacks and renames */

START_TEST(test_a_rollback_restores_the_wiring_with_its_state)
{
    mapping_search mapping;
    trigger_search subscription;

    start(A, with_all_lines);
    mapping = find_mappings(A, "mail", "orders");
    subscription = find_triggers(A, "mail", "sns", "");
    expect_next_minute("mail:timer mail:named");
    restart(A, without_lines);
    restart(A, with_all_lines);
    expect_runs(""); /* the last run is not repeated */
    restart(A, without_lines);
    expect_next_minute("");

    restart(A, with_all_lines);
    expect_runs("mail:timer mail:named"); /* the missed run is made up */
    expect_shared_lines(A);
    ck_assert_str_eq(mapping_uuid(A, "mail", "orders"), mapping.last.uuid);
    ck_assert_str_eq(trigger_id(A, "mail", "sns", ""), subscription.last.id);
    ck_assert_uint_eq(find_triggers(A, "mail", "sns", "").last.created_ms, subscription.last.created_ms);
}
END_TEST

static void with_new_name(process *p)
{
    wire(p, "post");
}

START_TEST(test_a_renamed_function_queues_jobs_until_it_is_retired)
{
    int is_removed = _i;

    start(A, with_all_lines);
    restart(A, with_new_name);
    expect_next_minute("post:timer post:named");
    expect_reader(A, "orders", "post");
    ck_assert_int_eq(count_jobs(A, "mail"), 0);
    ck_assert_int_eq(publish(A, "news", "red"), 2);
    expect_runs("post:news-red");
    ck_assert_int_eq(count_jobs(A, "mail"), 1);

    if (is_removed) {
        OK(li_function_remove(A->engine, "mail", LI_Z, &site.err));
    } else {
        restart(A, without_lines);
        expect_runs("mail:news-red");
        restart(A, with_new_name);
    }
    expect_news(A, "post:news-red post:news-blue");
    ck_assert_int_eq(find_mappings(A, "mail", "orders").n, 0);
    ck_assert_int_eq(find_triggers(A, "mail", "schedule", "").n, 0);
}
END_TEST

static void ignore_response(void *user, const li_trigger_answer *response)
{
    (void)user;
    (void)response;
}

static void send_request(process *p)
{
    li_http_occurrence request = LI_HTTP_OCCURRENCE_INIT;

    request.method = li_z("GET");
    request.target = li_z("/orders?tag=<request>");
    OK(li_http_occur_begin(up_to_date(p), "apigw-http", LI_Z, &request, ignore_response, NULL, &site.err));
}

static void with_route_to_mail(process *p)
{
    add(p, "mail");
    OK(li_function_on_http(p->engine, "mail", "GET /orders", &site.err));
}

static void with_route_to_bill(process *p)
{
    add(p, "bill");
    OK(li_function_on_http(p->engine, "bill", "GET /orders", &site.err));
}

START_TEST(test_a_route_moves_to_another_function_and_back)
{
    start(A, with_route_to_mail);
    restart(A, with_route_to_bill);
    send_request(A);
    expect_runs("bill:request");
    ck_assert_int_eq(find_triggers(A, "mail", "apigw-http", "").n, 0);
    restart(A, with_route_to_mail);
    send_request(A);
    expect_runs("mail:request");
    ck_assert_str_eq(trigger_id(A, "mail", "apigw-http", ""), "mail-apigw-http-1");
    ck_assert_int_eq(find_triggers(A, "bill", "apigw-http", "").n, 0);
}
END_TEST

/* ---- operators */

START_TEST(test_what_an_operator_has_paused_or_disabled_stays_so)
{
    static const char *const ids[] = { "mail-sns-1", "mail-schedule-1", "mail" };
    int has_start_without_lines = _i;

    start(A, with_all_lines);
    for (int i = 0; i < 3; i++)
        OK(li_trigger_set_enabled(A->engine, ids[i], LI_Z, 0, &site.err));
    OK(li_mapping_set_enabled(A->engine, mapping_uuid(A, "mail", "orders"), LI_Z, 0, &site.err));
    OK(li_function_pause(A->engine, "mail", LI_Z, &site.err));
    if (has_start_without_lines)
        restart(A, without_lines);
    restart(A, with_all_lines);
    ck_assert(describe(A, "mail").is_paused);
    OK(li_function_resume(A->engine, "mail", LI_Z, &site.err));
    expect_news(A, "");
    expect_next_minute("");
    expect_reader(A, "orders", NULL);
}
END_TEST

START_TEST(test_an_edited_trigger_is_enabled_and_its_old_version_stays_disabled)
{
    start(A, with_red_filter);
    OK(li_trigger_set_enabled(A->engine, "mail-sns-1", LI_Z, 0, &site.err));
    restart(A, with_blue_filter);
    expect_news(A, "mail:news-blue");
    restart(A, with_red_filter);
    expect_news(A, "");
}
END_TEST

START_TEST(test_a_declared_value_or_removed_trigger_returns_at_the_next_start)
{
    start(A, with_all_lines);
    OK(li_trigger_remove(A->engine, "mail-sns-1", LI_Z, &site.err));
    OK(li_trigger_remove(A->engine, "mail", LI_Z, &site.err));
    OK(li_mapping_remove(A->engine, mapping_uuid(A, "mail", "orders"), LI_Z, &site.err));
    OK(li_function_set_concurrency(A->engine, "mail", LI_Z, KEPT_CONCURRENCY, &site.err));
    set_variable(A, "mail", "operator");
    expect_next_minute("mail:timer");
    expect_news(A, "");
    expect_reader(A, "orders", NULL);
    ck_assert_int_eq(describe(A, "mail").reserved_concurrency, KEPT_CONCURRENCY);
    ck_assert_str_eq(seen_variable(A, "mail"), "operator");

    restart(A, with_all_lines);
    expect_shared_lines(A);
    expect_reader(A, "orders", "mail");
    expect_next_minute("mail:timer mail:named");
}
END_TEST

/* ---- other ways to run */

START_TEST(test_a_function_that_is_registered_after_the_start_stays_open_until_a_prune)
{
    start(A, without_functions);
    with_all_lines(A);
    on_topic(A, "mail", "sales", "red");
    prune(A);

    restart(A, without_functions);
    without_lines(A);
    on_topic(A, "mail", "sales", "blue");
    expect_next_minute("");
    expect_reader(A, "orders", NULL);
    ck_assert_int_eq(publish(A, "sales", "red"), 0);
    ck_assert_int_eq(publish(A, "sales", "blue"), 1);
    expect_runs("mail:sales-blue");
    expect_news(A, "mail:news-red mail:news-blue");
    ck_assert_int_eq(describe(A, "mail").reserved_concurrency, DECLARED_CONCURRENCY);
    prune(A);
    expect_no_shared_lines(A);
}
END_TEST

START_TEST(test_the_first_li_next_step_or_prune_is_the_first_run)
{
    enum { BY_NEXT, BY_STEP, BY_PRUNE };
    li_invocation *taken = NULL;

    start(A, with_all_lines);
    stop(A);
    pass_to_next_minute();
    open_process(A);
    OK(li_jobs_register_poll(A->engine, "mail", REGISTERED_TIMEOUT_MS, &site.err));
    ck_assert_int_eq(find_triggers(A, "mail", "sns", "").n, 1);
    if (_i == BY_NEXT)
        OK(li_next(A->engine, "mail", LI_Z, 0, &taken));
    else if (_i == BY_STEP)
        OK(li_engine_step(A->engine, NULL));
    else
        prune(A);
    ck_assert_ptr_null(taken);
    expect_no_shared_lines(A);
    step(A);
    ck_assert_int_eq(count_jobs(A, "mail"), 0);
}
END_TEST

static void use_virtual_clock(void)
{
    li_clock_virtual_options options = LI_CLOCK_VIRTUAL_OPTIONS_INIT;

    options.wall_ms = UINT64_C(4102444800000); /* far from the date of a database */
    OK(li_clock_free(site.clock));
    OK(li_clock_virtual_new(NULL, &options, &site.clock));
}

START_TEST(test_the_rules_apply_on_a_virtual_clock_without_a_periodic_timer)
{
    use_virtual_clock();
    start(A, with_all_lines);
    restart(A, without_lines);
    expect_no_shared_lines(A);
    ck_assert_int_eq(find_triggers(A, "mail", "schedule", "").n, 0);
    if (!site.is_shared) /* PostgreSQL has timers of its own */
        ck_assert_uint_gt(li_engine_next_deadline(A->engine), 30 * LI_SECOND_NS);
    restart(A, with_all_lines);
    expect_shared_lines(A);
}
END_TEST

START_TEST(test_a_program_with_prune_keep_and_a_numbered_id_works_unchanged)
{
    for (int version = 0; version < 3; version++) {
        open_process(A);
        add(A, "mail");
        on_topic(A, "mail", "news", version == 0 ? "red" : "blue");
        if (version == 0) {
            keep_schedule(A, "mail", "kept", "kept");
            schedule(A, "mail", "deleted", "deleted");
        }
        prune(A);
        run(A);
        expect_next_minute(version == 0 ? "mail:kept mail:deleted" : "mail:kept");
        OK(li_trigger_set_enabled(A->engine, "mail-sns-1", LI_Z, 0, &site.err));
        expect_news(A, "");
        OK(li_trigger_set_enabled(A->engine, "mail-sns-1", LI_Z, 1, &site.err));
        expect_news(A, version == 0 ? "mail:news-red" : "mail:news-blue");
        stop(A);
    }
}
END_TEST

/* ---- failed starts */

static void with_route_and_all_lines(process *p)
{
    with_all_lines(p);
    OK(li_function_on_http(p->engine, "mail", "GET /orders", &site.err));
}

START_TEST(test_a_killed_start_ends_only_a_conflicting_route)
{
    start(A, with_route_and_all_lines);
    stop(A);
    open_process(A);
    without_lines(A);
    with_route_to_bill(A);
    kill_process(A);

    open_process(OUTSIDER);
    ck_assert_int_eq(find_triggers(OUTSIDER, "mail", "apigw-http", "").n, 0);
    ck_assert_int_eq(find_triggers(OUTSIDER, "mail", "sns", "").n, 1);
    ck_assert_int_eq(find_triggers(OUTSIDER, "mail", "schedule", "").n, 2);
    ck_assert_int_eq(find_mappings(OUTSIDER, "mail", "orders").n, 1);
    ck_assert_str_eq(stored_variable(OUTSIDER, "mail", "DRY_RUN"), "true");
    stop(OUTSIDER);

    start(A, with_route_and_all_lines);
    send_request(A);
    expect_runs("mail:request");
    expect_shared_lines(A);
}
END_TEST

START_TEST(test_after_a_refused_call_the_stored_wiring_of_its_function_goes_on)
{
    start(A, with_all_lines);
    stop(A);
    open_process(A);
    without_lines(A);
    ck_assert_int_ne(li_function_on_schedule(A->engine, "mail", "rate(1 fortnight)", NULL), LI_OK);
    run(A);
    expect_next_minute("mail:timer mail:named");
    expect_reader(A, "orders", "mail");
    expect_shared_lines(A);
    restart(A, without_lines);
    expect_no_shared_lines(A);
}
END_TEST

START_TEST(test_the_first_run_returns_a_store_error_and_the_next_tries_again)
{
    start(A, with_all_lines);
    stop(A);
    pass_to_next_minute();
    open_process(A);
    without_lines(A);
    A->dies_at_write = A->n_writes + 1;
    ck_assert_int_eq(li_engine_run_until_idle(A->engine, NULL), LI_E_IO);
    A->dies_at_write = 0;
    run(A);
    expect_no_shared_lines(A);
}
END_TEST

static void add_restart_cases(TCase *tcase)
{
    tcase_add_test(tcase, test_a_deleted_line_ends_at_the_first_run);
    tcase_add_test(tcase, test_an_edited_filter_replaces_the_old_one_at_the_first_run);
    tcase_add_test(tcase, test_an_edited_on_schedule_counts_from_now);
    tcase_add_test(tcase, test_two_ids_or_two_on_schedule_calls_give_two_schedules);
    tcase_add_test(tcase, test_a_second_schedule_with_the_default_id_is_refused);
    tcase_add_test(tcase, test_a_schedule_after_the_start_or_from_a_handler_or_an_operator_is_kept);
    tcase_add_loop_test(tcase, test_a_schedule_from_a_web_process_that_never_runs_is_kept, 0, 2);
    tcase_add_loop_test(tcase, test_an_on_call_is_a_declaration_in_a_process_that_never_runs_or_has_started, 0, 2);
    tcase_add_loop_test(tcase, test_a_producer_fires_the_subscriptions_and_ends_nothing, 0, 2);
    tcase_add_test(tcase, test_an_identical_li_trigger_add_at_the_next_start_adds_no_second_trigger);
    tcase_add_test(tcase, test_li_trigger_add_with_other_options_or_an_id_is_a_new_trigger);
    tcase_add_test(tcase, test_a_rollback_restores_the_wiring_with_its_state);
    tcase_add_loop_test(tcase, test_a_renamed_function_queues_jobs_until_it_is_retired, 0, 2);
    tcase_add_test(tcase, test_a_route_moves_to_another_function_and_back);
    tcase_add_loop_test(tcase, test_what_an_operator_has_paused_or_disabled_stays_so, 0, 2);
    tcase_add_test(tcase, test_an_edited_trigger_is_enabled_and_its_old_version_stays_disabled);
    tcase_add_test(tcase, test_a_declared_value_or_removed_trigger_returns_at_the_next_start);
    tcase_add_test(tcase, test_a_function_that_is_registered_after_the_start_stays_open_until_a_prune);
    tcase_add_loop_test(tcase, test_the_first_li_next_step_or_prune_is_the_first_run, 0, 3);
    tcase_add_test(tcase, test_the_rules_apply_on_a_virtual_clock_without_a_periodic_timer);
    tcase_add_test(tcase, test_a_program_with_prune_keep_and_a_numbered_id_works_unchanged);
    tcase_add_test(tcase, test_a_killed_start_ends_only_a_conflicting_route);
    tcase_add_test(tcase, test_after_a_refused_call_the_stored_wiring_of_its_function_goes_on);
    tcase_add_test(tcase, test_the_first_run_returns_a_store_error_and_the_next_tries_again);
}

#endif
