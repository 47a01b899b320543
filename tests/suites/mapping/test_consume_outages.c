/* test_consume_outages.c - how a consumer slows down or waits, on local sources and the virtual clock. */
#include "support/consume.h"

enum { HOUR_MS = 3600000 };

static void send_records(int n, int n_failures)
{
    while (n-- > 0)
        send_record(n_records)->n_failures = n_failures;
}

/* ---- waits that the user asks for */

START_TEST(test_a_paused_consumer_starts_nothing_and_is_healthy)
{
    li_function_info info = { .size = sizeof info };

    begin(_i);
    for (int i = 0; i < 30; i++)
        send_record(i)->takes_ms = 1000;
    options.function = "ship";
    consume();
    MUST(li_function_pause(w.engine, "ship", LI_Z, &why));
    for (int i = 0; i < 2; i++) {
        pass(HOUR_MS / 6);
        MUST(li_engine_check_backends(w.engine, &why));
    }
    ck_assert_int_eq(count_finished(), 8);
    MUST(li_function_describe(w.engine, "ship", LI_Z, NULL, 0, &info, &why));
    ck_assert(info.is_paused);
    MUST(li_function_resume(w.engine, "ship", LI_Z, &why));
    pass(0);
    ck_assert_int_eq(count_running(), 8);
    pass(3000);
    check_once();
    end();
}
END_TEST

START_TEST(test_a_rate_limit_spaces_the_records)
{
    begin(_i);
    options.function = "ship";
    consume();
    MUST(li_jobs_set_rate_limit(w.engine, "ship", 3, HOUR_MS, &why));
    send_records(20, 0);
    pass(HOUR_MS - 1);
    ck_assert_int_eq(count_finished(), 3);
    MUST(li_engine_check_backends(w.engine, &why));
    pass(1000);
    ck_assert_int_eq(count_finished(), 6);
    MUST(li_jobs_set_rate_limit(w.engine, "ship", LI_UNLIMITED, 0, &why));
    pass(0);
    check_once();
    end();
}
END_TEST

START_TEST(test_a_snooze_uses_no_attempt_and_keeps_the_order)
{
    begin(_i);
    for (int i = 0; i < 9; i++)
        send_record(i % 3);
    records[0].n_snoozes = 2;
    records[0].retry_after_ms = HOUR_MS;
    options.attempts = 1;
    consume();
    pass(2 * HOUR_MS - 1);
    ck_assert_int_eq(count_finished(), kind == STANDARD ? 8 : 6);
    MUST(li_engine_check_backends(w.engine, &why));
    pass(1);
    check_once();
    ck_assert_ptr_null(strstr(log_text, "snoozes"));
    end();
}
END_TEST

START_TEST(test_a_snooze_beyond_the_hold_gets_a_warning)
{
    begin(STANDARD);
    *send_record(0) = (sent){ .n_snoozes = 1, .retry_after_ms = 12 * HOUR_MS };
    consume();
    check_contains(log_text, "snoozes for longer than its broker");
    end();
}
END_TEST

/* ---- timeouts */

START_TEST(test_a_late_snooze_is_a_snooze)
{
    begin(TOPIC);
    *send_record(0) = (sent){ .n_snoozes = 1, .retry_after_ms = HOUR_MS, .takes_ms = 2000 };
    options.timeout_ms = 1000;
    consume();
    pass(HOUR_MS);
    ck_assert_int_eq(records[0].n_runs, 1);
    pass(5000);
    check_once();
    end();
}
END_TEST

START_TEST(test_a_late_success_counts)
{
    begin(_i % N_KINDS);
    send_record(0)->takes_ms = 301000;
    send_record(0);
    if (_i >= N_KINDS) {
        options.batch_size = 2;
        records[1].key = NO_KEY; /* in one call, simulated time passes only afterwards */
    }
    consume();
    pass(300500);
    ck_assert_int_eq(li_engine_check_backends(w.engine, &why), LI_E_IO);
    check_contains(why.text, "timed out");
    check_contains(log_text, "wait until the handler returns");
    pass(HOUR_MS);
    check_once();
    end();
}
END_TEST

static int32_t give_up_once(li_invocation *invocation, const li_batch_record *record, void *user)
{
    if (record->attempt > 1)
        return handle(invocation, record, user);
    li_invocation_simulate(invocation, 301 * LI_SECOND_NS);
    ck_assert(li_invocation_is_cancelled(invocation));
    return LI_DONE;
}

START_TEST(test_a_handler_that_was_told_of_its_timeout_runs_again)
{
    begin(_i);
    send_record(0);
    consume_with(give_up_once);
    pass(HOUR_MS);
    check_once();
    end();
}
END_TEST

/* ---- the circuit breaker */

static void consume_with_breaker(void)
{
    options.flags = LI_CONSUME_CIRCUIT_BREAKER;
    options.attempts = 5;
    options.on_dead_letter = take_dead_letter;
    consume();
}

static sent add_up(void)
{
    sent all = { 0 };

    for (int i = 0; i < n_records; i++) {
        all.n_runs += records[i].n_runs;
        all.n_dead += records[i].n_dead;
        all.n_failures += records[i].n_runs > 0;
    }
    return all;
}

START_TEST(test_an_outage_makes_few_calls_and_no_dead_letters)
{
    begin(_i);
    consume_with_breaker();
    for (int second = 0; second < 90; second++) {
        send_records(12, ALWAYS);
        pass(1000);
    }
    ck_assert_int_gt(add_up().n_runs, 800);
    ck_assert_int_le(add_up().n_runs, 900 + 40);
    if (kind == FIFO || kind == STANDARD)
        ck_assert_int_eq(add_up().n_failures, 500);
    check_contains(log_text, "the circuit breaker is open");
    ck_assert_int_eq(li_engine_check_backends(w.engine, &why), LI_E_IO);
    check_contains(why.text, kind == TOPIC ? "no_retry for record 0 of orders-0" : "no_retry for record ");
    for (int i = 0; i < n_records; i++)
        records[i].n_failures = 0;
    pass(2000);
    check_once();
    ck_assert_int_eq(add_up().n_dead, 0);
    check_contains(log_text, "the circuit breaker is closed");
    end();
}
END_TEST

START_TEST(test_good_records_pass_300_bad_ones)
{
    begin(_i);
    send_records(300, ALWAYS);
    send_records(200, 0);
    consume_with_breaker();
    pass(45000);
    for (int i = 300; i < 500; i++)
        ck_assert_int_eq(records[i].n_done, 1);
    for (int i = 0; i < 400; i++) { /* each success shows that some more are really bad */
        send_records(1, 0);
        pass(200);
    }
    check_once();
    end();
}
END_TEST

START_TEST(test_no_retry_takes_effect_while_the_breaker_is_open)
{
    begin(TOPIC);
    send_records(30, ALWAYS);
    consume_with_breaker();
    pass(120000);
    ck_assert_int_eq(add_up().n_dead, 0);
    for (int i = 0; i < n_records; i++)
        records[i].is_final = 1;
    pass(4000);
    ck_assert_int_eq(add_up().n_dead, 30);
    send_records(1, 0);
    pass(100);
    check_once();
    end();
}
END_TEST

START_TEST(test_without_options_an_outage_makes_few_calls_and_lines)
{
    int n_lines = 0;

    logger_ops.caps |= LI_LOGGER_FAILURES;
    begin(_i);
    send_records(RECORDS_MOST, ALWAYS);
    consume();
    pass(25000);
    ck_assert_int_le(add_up().n_runs, 250 + 40);
    check_contains(log_text, "the circuit breaker is open");
    check_contains(log_text, "has failed again: out of");
    for (const char *at = log_text; (at = strchr(at, '\n')) != NULL; at++)
        n_lines++;
    ck_assert_int_le(n_lines, 2 * 20 + 2);
    end();
}
END_TEST

/* Without a destination, the bad messages stay in the process. */
START_TEST(test_a_closed_breaker_does_not_limit_the_messages)
{
    begin(_i % 2 ? FIFO : STANDARD);
    options.flags = _i / 2 ? LI_CONSUME_CIRCUIT_BREAKER : 0;
    for (int i = 0; i < 1400; i++)
        *send_record(i) = (sent){ .key = i, .n_failures = i % 2 ? ALWAYS : 0, .is_final = 1 };
    consume();
    pass(1000);
    ck_assert_int_eq(count_finished(), 700);
    end();
}
END_TEST

/* More bad records than an open breaker lets a consumer hold come before a good one. */
START_TEST(test_a_given_number_of_attempts_is_used_up_while_the_breaker_is_open)
{
    int has_destination = _i >= N_KINDS;

    begin(_i % N_KINDS);
    send_records(600, ALWAYS);
    send_records(1, 0);
    options.attempts = 3;
    options.on_dead_letter = has_destination ? take_dead_letter : NULL;
    consume();
    pass(HOUR_MS / 6);
    ck_assert_int_eq(records[600].n_done, 1);
    ck_assert_int_eq(add_up().n_runs, 3 * 600 + 1);
    ck_assert_int_eq(add_up().n_dead, has_destination ? 600 : 0);
    end();
}
END_TEST

/* ---- unlimited attempts, which are the default */

static void consume_as_the_guide_does(void)
{
    options.on_dead_letter = take_dead_letter;
    consume();
}

START_TEST(test_with_unlimited_attempts_no_outage_makes_a_dead_letter)
{
    static const struct {
        int n_keys, n_per_minute, n_databases;
    } outages[] = { { 1000, 120, 1 }, { 1000, 1, 1 }, { 10, 120, 1 }, { 1, 6, 1 }, { 1000, 120, 4 } };
    const int which = _i / N_KINDS;

    begin(_i % N_KINDS);
    consume_as_the_guide_does();
    for (int i = 0; i < 10 * outages[which].n_per_minute; i++) {
        send_record(i % outages[which].n_keys)->n_failures = i % outages[which].n_databases == 0 ? ALWAYS : 0;
        pass(60000 / (uint64_t)outages[which].n_per_minute);
    }
    ck_assert_int_eq(li_engine_check_backends(w.engine, &why), LI_E_IO);
    for (int i = 0; i < n_records; i++)
        records[i].n_failures = 0;
    pass(61000);
    check_once();
    ck_assert_int_eq(add_up().n_dead, 0);
    MUST(li_engine_check_backends(w.engine, &why));
    end();
}
END_TEST

START_TEST(test_with_unlimited_attempts_any_number_of_bad_records_pass)
{
    begin(_i);
    for (int i = 0; i < 1000; i++)
        *send_record(i) = (sent){ .key = i, .n_failures = ALWAYS, .is_final = 1 };
    for (int i = 0; i < 1000; i++)
        send_record(i);
    consume_as_the_guide_does();
    pass(1000);
    check_once();
    ck_assert_int_eq(add_up().n_dead, 1000);
    end();
}
END_TEST

Suite *suite_consume_outages(void);
Suite *suite_consume_outages(void)
{
    Suite *suite = suite_create("consume_outages");
    TCase *tcase = tcase_create("rules");

    tcase_add_loop_test(tcase, test_a_paused_consumer_starts_nothing_and_is_healthy, 0, N_KINDS);
    tcase_add_loop_test(tcase, test_a_rate_limit_spaces_the_records, 0, N_KINDS);
    tcase_add_loop_test(tcase, test_a_snooze_uses_no_attempt_and_keeps_the_order, 0, N_KINDS);
    tcase_add_test(tcase, test_a_snooze_beyond_the_hold_gets_a_warning);
    tcase_add_test(tcase, test_a_late_snooze_is_a_snooze);
    tcase_add_loop_test(tcase, test_a_late_success_counts, 0, 2 * N_KINDS);
    tcase_add_loop_test(tcase, test_a_handler_that_was_told_of_its_timeout_runs_again, 0, N_KINDS);
    tcase_add_loop_test(tcase, test_an_outage_makes_few_calls_and_no_dead_letters, 0, N_KINDS);
    tcase_add_loop_test(tcase, test_good_records_pass_300_bad_ones, 0, N_KINDS);
    tcase_add_test(tcase, test_no_retry_takes_effect_while_the_breaker_is_open);
    tcase_add_loop_test(tcase, test_without_options_an_outage_makes_few_calls_and_lines, 0, N_KINDS);
    tcase_add_loop_test(tcase, test_a_closed_breaker_does_not_limit_the_messages, 0, 4);
    tcase_add_loop_test(tcase, test_a_given_number_of_attempts_is_used_up_while_the_breaker_is_open, 0, 2 * N_KINDS);
    tcase_add_loop_test(tcase, test_with_unlimited_attempts_no_outage_makes_a_dead_letter, 0, 5 * N_KINDS);
    tcase_add_loop_test(tcase, test_with_unlimited_attempts_any_number_of_bad_records_pass, 0, N_KINDS);
    suite_add_tcase(suite, tcase);
    return suite;
}
