/* test_records_results.c - each record of a batch has its own result and timeout in a job queue (ESM-365..367), on a virtual
 * clock. test_postgres_records.c has the real clock and the shutdowns, and test_aws_records.c has SQS. */
#include <lambdainvoke/consume.h>
#include <lambdainvoke/jobs.h>

#include "support/lettered.h"

enum { TIMEOUT_S = 30 };

static world w;

static struct {
    uint64_t takes_s;
    char failing;    /* this letter always fails */
    char overdue;    /* this letter's first run outlasts the timeout */
    int gives_up;    /* and asks whether it is cancelled */
    char stopping;   /* the engine begins to stop during this letter */
    int32_t verdict; /* of a handler with its own loop */
} t;

static int32_t ship(li_invocation *invocation, const li_batch_record *record, void *user)
{
    char letter = note_letter(record);

    (void)user;
    li_invocation_simulate(invocation, t.takes_s * LI_SECOND_NS);
    if (letter == t.stopping)
        li_engine_drain(w.engine);
    if (letter == t.overdue && count_runs(letter) == 1) {
        li_invocation_simulate(invocation, (TIMEOUT_S + 1) * LI_SECOND_NS);
        ck_assert(!t.gives_up || li_invocation_is_cancelled(invocation));
    }
    return letter == t.failing ? LI_FAILED : LI_DONE;
}

/* It does not call li_batch_respond. */
static int32_t loop(li_invocation *invocation, void *environment, void *user)
{
    const li_batch_record *record;
    int32_t verdict = t.verdict;

    (void)environment;
    t.verdict = LI_DONE;
    while ((record = li_batch_next(invocation)) != NULL)
        ship(invocation, record, user);
    return verdict;
}

static void set_up(void)
{
    static const li_logger silent = { NULL, NULL };
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;

    t.verdict = LI_DONE;
    MUST(li_clock_virtual_new(NULL, NULL, &w.clock));
    options.clock = w.clock;
    MUST(li_jobs_open(&w.engine, NULL, NULL, &silent, &options, &err));
    shop.engine = w.engine;
}

static void tear_down(void)
{
    world_free(&w);
}

static void begin(int kind, uint64_t max_receives, const char *letters)
{
    add_source(kind, max_receives, TIMEOUT_S * 1000);
    map_source(TIMEOUT_S * 1000);
    send_letters(letters);
}

static void begin_each(int kind, uint64_t max_receives, const char *letters)
{
    MUST(li_function_add_records(w.engine, "ship", ship, NULL, &err));
    begin(kind, max_receives, letters);
}

static void begin_loop(int kind, uint64_t max_receives, const char *letters)
{
    MUST(li_function_add(w.engine, "ship", loop, NULL, &err));
    begin(kind, max_receives, letters);
}

static void check_end(const char *seen, uint64_t n_dead_letters)
{
    advance_s(&w, 3600);
    ck_assert_str_eq(shop.seen, seen);
    if (shop.kind >= STREAM)
        return;
    ck_assert_uint_eq(li_local_queue_count(shop.queue), 0);
    ck_assert_uint_eq(li_local_queue_count(shop.dead_letters), n_dead_letters);
}

START_TEST(test_esm_366_each_record_has_the_whole_timeout_and_its_batch_stays_hidden)
{
    t.takes_s = TIMEOUT_S - 1;
    begin_each(_i, 1, "abcdefghij");
    for (int i = 0; i < 10 * (TIMEOUT_S - 1); i++) {
        advance_s(&w, 1);
        ck_assert(_i >= STREAM || li_local_queue_visible(shop.queue) == 0);
        MUST(li_engine_check_backends(w.engine, &err));
    }
    check_end("abcdefghij", 0);
}
END_TEST

START_TEST(test_esm_365_a_record_that_has_seen_its_timeout_runs_again_without_the_finished_ones)
{
    t.overdue = 'b';
    t.gives_up = 1;
    begin_each(_i, 2, "abc");
    check_end(_i == STANDARD ? "abcb" : "abbc", 0);
}
END_TEST

START_TEST(test_the_late_success_of_a_record_counts)
{
    t.overdue = 'b';
    begin_each(_i, 1, "abc");
    check_end("abc", 0);
}
END_TEST

START_TEST(test_a_failed_message_waits_for_its_visibility_timeout_after_an_extension)
{
    t.takes_s = 10;
    t.failing = 'b';
    begin_each(STANDARD, 2, "abcd");
    advance_s(&w, 40 + TIMEOUT_S - 1);
    ck_assert_str_eq(shop.seen, "abcd");
    advance_s(&w, 2);
    ck_assert_str_eq(shop.seen, "abcdb");
    check_end("abcdb", 1);
}
END_TEST

START_TEST(test_messages_behind_a_failure_use_no_receive)
{
    t.failing = 'b';
    begin_each(FIFO, 2, "abcd");
    check_end("abbcd", 1);
    ck_assert_uint_eq(shop.attempts['d' - 'a'], 1);
}
END_TEST

START_TEST(test_records_have_their_own_results_without_report_batch_item_failures)
{
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;

    t.failing = 'b';
    MUST(li_function_add_records(w.engine, "ship", ship, NULL, &err));
    add_source(STANDARD, 2, TIMEOUT_S * 1000);
    spec.function = li_z("ship");
    spec.source_arn = li_z(QUEUE "orders");
    MUST(li_mapping_create(w.engine, &spec, NULL, &err));
    send_letters("abc");
    check_end("abcb", 1);
}
END_TEST

static int32_t exit_at_c(li_invocation *invocation, const li_batch_record *record, void *user)
{
    (void)user;
    if (note_letter(record) == 'c' && count_runs('c') == 1)
        li_invocation_exit(invocation, 1);
    return LI_DONE;
}

START_TEST(test_finished_records_survive_the_failure_of_their_invocation)
{
    MUST(li_function_add_records(w.engine, "ship", exit_at_c, NULL, &err));
    begin(_i, 2, "abcd");
    check_end(_i == STANDARD ? "abcdc" : "abccd", 0);
}
END_TEST

START_TEST(test_esm_367_records_that_a_loop_has_not_got_in_time_run_again_although_it_succeeds)
{
    t.takes_s = 16;
    begin_loop(_i, 1, "abcde");
    advance_s(&w, 1);
    ck_assert_str_eq(shop.seen, "ab");
    check_end("abcde", 0);
}
END_TEST

/* The handler may have collected the records, and failed to store them. */
START_TEST(test_the_records_that_a_loop_has_got_share_the_result_of_its_handler)
{
    t.verdict = LI_FAILED;
    begin_loop(_i, 2, "abc");
    check_end("abcabc", 0);
}
END_TEST

static int32_t fail_before_loop(li_invocation *invocation, void *environment, void *user)
{
    (void)environment;
    li_batch_fail(invocation, NULL, "no database");
    return li_batch_each(invocation, ship, user);
}

START_TEST(test_a_batch_that_fails_before_its_first_record_uses_its_receives)
{
    MUST(li_function_add(w.engine, "ship", fail_before_loop, NULL, &err));
    begin(STANDARD, 2, "abc");
    check_end("", 3);
}
END_TEST

/* A shutdown would lose them. */
START_TEST(test_a_drain_still_starts_the_records_of_a_source_in_memory)
{
    t.stopping = 'b';
    begin_each(_i, 1, "abcd");
    check_end("abcd", 0);
}
END_TEST

START_TEST(test_a_batch_that_waits_for_its_window_stays_hidden)
{
    shop.spec.window_ms = 200000;
    shop.spec.batch_size = 20;
    t.takes_s = TIMEOUT_S - 1;
    begin_each(STANDARD, 1, "abcdefghijkl");
    check_end("abcdefghijkl", 0);
}
END_TEST

START_TEST(test_one_bad_message_is_no_stall_however_many_wait_behind_it)
{
    t.failing = 'a';
    begin_each(FIFO, 40, "abcdefgh");
    for (int i = 0; i < 40; i++) {
        advance_s(&w, TIMEOUT_S);
        MUST(li_engine_check_backends(w.engine, &err));
    }
}
END_TEST

static int32_t snooze_late(li_invocation *invocation, const li_batch_record *record, void *user)
{
    (void)user;
    if (count_runs(note_letter(record)) > 1)
        return LI_DONE;
    li_invocation_simulate(invocation, (TIMEOUT_S + 1) * LI_SECOND_NS);
    li_invocation_snooze(invocation, 1000);
    return LI_FAILED;
}

START_TEST(test_the_late_snooze_of_a_consumer_uses_no_attempt)
{
    li_consume_options options = LI_CONSUME_OPTIONS_INIT;

    options.timeout_ms = TIMEOUT_S * 1000;
    add_source(STANDARD, 10, TIMEOUT_S * 1000);
    MUST(li_consume(w.engine, NULL, NULL, "orders", snooze_late, &options, NULL, &err));
    send_letters("a");
    check_end("aa", 0);
    ck_assert_uint_eq(shop.attempts[0], 1);
}
END_TEST

START_TEST(test_a_stream_does_not_discard_the_records_behind_a_bad_one)
{
    t.failing = 'b';
    shop.spec.max_attempts = 2;
    shop.spec.is_halving = _i >= 2;
    begin_each(STREAM + _i % 2, 0, "abcde");
    check_end("abbbcde", 0);
    ck_assert_uint_eq(shop.attempts['c' - 'a'], 1);
}
END_TEST

/* Each attempt gets one record less, and then fails. */
static int32_t loop_ever_shorter(li_invocation *invocation, void *environment, void *user)
{
    const li_batch_record *record;
    size_t n;

    (void)environment;
    (void)user;
    li_batch_read(invocation, &n, NULL);
    while ((record = li_batch_next(invocation)) != NULL) {
        if (n == 1 || count_runs('a') > 0)
            note_letter(record);
        else if (record->index + 2 == n)
            li_invocation_simulate(invocation, (TIMEOUT_S + 1) * LI_SECOND_NS);
    }
    return count_runs('a') > 0 ? LI_DONE : LI_FAILED;
}

START_TEST(test_a_batch_may_be_split_more_often_than_a_slot_has_parts)
{
    MUST(li_function_add(w.engine, "ship", loop_ever_shorter, NULL, &err));
    shop.spec.max_attempts = 100;
    begin(STREAM, 0, "abcdefghijklmnopqrst");
    check_end("abcdefghijklmnopqrst", 0);
}
END_TEST

static int32_t snooze_with_error(li_invocation *invocation, void *environment, void *user)
{
    (void)environment;
    (void)user;
    if (count_runs(note_letter(li_batch_get(invocation, 0))) > 1)
        return LI_DONE;
    li_invocation_snooze(invocation, 1000);
    li_invocation_fail(invocation, "Upstream", "Task timed out after 3.00 seconds");
    return LI_FAILED;
}

START_TEST(test_an_error_that_quotes_a_timeout_does_not_undo_a_snooze)
{
    li_consume_options options = LI_CONSUME_OPTIONS_INIT;

    options.batch_handler = snooze_with_error;
    add_source(STANDARD, 10, TIMEOUT_S * 1000);
    MUST(li_consume(w.engine, NULL, NULL, "orders", NULL, &options, NULL, &err));
    send_letters("a");
    check_end("aa", 0);
    ck_assert_uint_eq(shop.attempts[0], 1);
}
END_TEST

static void send_to(const char *group, const char *letters)
{
    for (const char *at = letters; *at; at++)
        MUST(send_to_group(shop.queue, group, LI_Z, at, 1, at, 1));
}

static int32_t loop_until_timeout(li_invocation *invocation, void *environment, void *user)
{
    const li_batch_record *record;

    (void)environment;
    while ((record = li_batch_next(invocation)) != NULL)
        if (ship(invocation, record, user) != LI_DONE)
            li_batch_fail(invocation, record, "declined");
    return li_batch_respond(invocation);
}

/* The loop ends after c. Only b has to wait for a. */
START_TEST(test_unstarted_messages_do_not_wait_for_the_failure_of_another_group)
{
    t.failing = 'a';
    t.overdue = 'c';
    MUST(li_function_add(w.engine, "ship", loop_until_timeout, NULL, &err));
    begin(FIFO, 1, "ab");
    send_to("second", "cd");
    send_to("third", "e");
    advance_s(&w, TIMEOUT_S + 5);
    ck_assert_str_eq(shop.seen, "acde");
    check_end("acdeb", 1);
}
END_TEST

START_TEST(test_the_finished_records_of_a_consumer_survive_the_failure_of_their_call)
{
    li_consume_options options = LI_CONSUME_OPTIONS_INIT;

    options.batch_size = 4;
    options.batch_wait_ms = 100;
    add_source(_i, 10, TIMEOUT_S * 1000);
    MUST(li_consume(w.engine, NULL, NULL, _i == FIFO ? "orders.fifo" : "orders", exit_at_c, &options, NULL, &err));
    send_letters("abcd");
    check_end("abccd", 0);
}
END_TEST

START_TEST(test_a_polled_consumers_record_that_has_seen_its_timeout_runs_again)
{
    li_consume_options options = LI_CONSUME_OPTIONS_INIT;
    li_invocation *invocation;

    options.batch_size = 2;
    options.batch_wait_ms = 100;
    options.timeout_ms = TIMEOUT_S * 1000;
    t.overdue = 'b';
    t.gives_up = 1;
    add_source(STANDARD, 10, TIMEOUT_S * 1000);
    MUST(li_consume(w.engine, NULL, NULL, "orders", NULL, &options, NULL, &err));
    send_letters("ab");
    for (int second = 0; second < 4 * TIMEOUT_S; second++) {
        MUST(li_next(w.engine, NULL, 0, 0, &invocation));
        if (invocation)
            li_batch_each(invocation, ship, NULL);
        MUST(li_clock_advance(w.clock, LI_SECOND_NS, NULL));
    }
    check_end("abb", 0);
}
END_TEST

static int32_t fail_a_during_b(li_invocation *invocation, const li_batch_record *record, void *user)
{
    (void)user;
    if (note_letter(record) == 'b' && record->index == 1)
        li_batch_fail(invocation, li_batch_get(invocation, 0), "too late");
    return LI_DONE;
}

START_TEST(test_the_late_failure_of_a_finished_record_loses_none_behind_it)
{
    li_consume_options options = LI_CONSUME_OPTIONS_INIT;

    options.batch_size = 3;
    options.batch_wait_ms = 100;
    add_source(FIFO, 10, TIMEOUT_S * 1000);
    MUST(li_consume(w.engine, NULL, NULL, "orders.fifo", fail_a_during_b, &options, NULL, &err));
    send_letters("abc");
    check_end("abc", 0);
}
END_TEST

START_TEST(test_other_engines_give_a_batch_one_timeout_as_lambda_does)
{
    world_free(&w);
    world_new(&w);
    shop.engine = w.engine;
    t.takes_s = 16;
    begin_each(STANDARD, 2, "ab");
    check_end("abab", 2);
}
END_TEST

Suite *suite_records_results(void);

Suite *suite_records_results(void)
{
    Suite *suite = suite_create("records_results");
    TCase *c = tcase_create("records_results");

    tcase_add_checked_fixture(c, set_up, tear_down);
    tcase_add_loop_test(c, test_esm_366_each_record_has_the_whole_timeout_and_its_batch_stays_hidden, 0, N_KINDS);
    tcase_add_loop_test(c, test_esm_365_a_record_that_has_seen_its_timeout_runs_again_without_the_finished_ones, 0,
                        N_KINDS);
    tcase_add_loop_test(c, test_the_late_success_of_a_record_counts, 0, N_KINDS);
    tcase_add_test(c, test_a_failed_message_waits_for_its_visibility_timeout_after_an_extension);
    tcase_add_test(c, test_messages_behind_a_failure_use_no_receive);
    tcase_add_test(c, test_records_have_their_own_results_without_report_batch_item_failures);
    tcase_add_loop_test(c, test_finished_records_survive_the_failure_of_their_invocation, 0, N_KINDS);
    tcase_add_loop_test(c, test_esm_367_records_that_a_loop_has_not_got_in_time_run_again_although_it_succeeds, 0,
                        N_KINDS);
    tcase_add_loop_test(c, test_the_records_that_a_loop_has_got_share_the_result_of_its_handler, 0, N_KINDS);
    tcase_add_test(c, test_a_batch_that_fails_before_its_first_record_uses_its_receives);
    tcase_add_loop_test(c, test_a_drain_still_starts_the_records_of_a_source_in_memory, 0, N_KINDS);
    tcase_add_test(c, test_a_batch_that_waits_for_its_window_stays_hidden);
    tcase_add_test(c, test_one_bad_message_is_no_stall_however_many_wait_behind_it);
    tcase_add_test(c, test_the_late_snooze_of_a_consumer_uses_no_attempt);
    tcase_add_loop_test(c, test_a_stream_does_not_discard_the_records_behind_a_bad_one, 0, 4);
    tcase_add_test(c, test_a_batch_may_be_split_more_often_than_a_slot_has_parts);
    tcase_add_test(c, test_an_error_that_quotes_a_timeout_does_not_undo_a_snooze);
    tcase_add_test(c, test_unstarted_messages_do_not_wait_for_the_failure_of_another_group);
    tcase_add_loop_test(c, test_the_finished_records_of_a_consumer_survive_the_failure_of_their_call, 0, N_KINDS);
    tcase_add_test(c, test_a_polled_consumers_record_that_has_seen_its_timeout_runs_again);
    tcase_add_test(c, test_the_late_failure_of_a_finished_record_loses_none_behind_it);
    tcase_add_test(c, test_other_engines_give_a_batch_one_timeout_as_lambda_does);
    suite_add_tcase(suite, c);
    return suite;
}
