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

START_TEST(test_a_timeout_undoes_a_snooze)
{
    begin(TOPIC);
    *send_record(0) = (sent){ .n_snoozes = 1, .retry_after_ms = HOUR_MS, .takes_ms = 2000 };
    options.timeout_ms = 1000;
    consume();
    pass(2500);
    ck_assert_int_eq(records[0].n_runs, 2);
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
    tcase_add_test(tcase, test_a_timeout_undoes_a_snooze);
    suite_add_tcase(suite, tcase);
    return suite;
}
