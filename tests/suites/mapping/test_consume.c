/* test_consume.c - the rules of li_consume, on local sources and the virtual clock.
 * tests/brokers has the same rules on real servers. */
#include "support/consume.h"

/* ---- parallelism */

START_TEST(test_1024_records_of_one_partition_run_at_once)
{
    begin(_i % N_KINDS);
    for (int i = 0; i < 1100; i++)
        send_record(_i == N_KINDS ? NO_KEY : i)->takes_ms = 1000;
    options.parallel = 1024;
    consume();
    ck_assert_int_eq(count_running(), 1024);
    pass(2000);
    check_once();
    end();
    ck_assert_int_eq(n_released, 1);
}
END_TEST

START_TEST(test_a_throttle_uses_no_attempt)
{
    begin(TOPIC);
    options.attempts = 1;
    consume();
    MUST(li_function_set_concurrency(w.engine, "orders", LI_Z, 2, &why));
    for (int i = 0; i < 40; i++)
        send_record(i)->takes_ms = 100;
    pass(2000);
    check_once();
    end();
}
END_TEST

/* ---- failures */

START_TEST(test_only_the_key_of_a_failed_record_waits)
{
    begin(_i);
    for (int i = 0; i < 30; i++)
        send_record(i % 10);
    records[4].n_failures = 3;
    consume();
    ck_assert_int_eq(count_finished(), kind == STANDARD ? 29 : 27);
    ck_assert(kind != TOPIC || committed() == 4);
    check_contains(log_text, "will be retried: out of \"stock\"");
    pass(7000);
    ck_assert_uint_eq(records[4].starts_ms[1], 1000);
    ck_assert_uint_eq(records[4].starts_ms[2], 3000);
    ck_assert_uint_eq(records[4].starts_ms[3], 7000);
    check_once();
    end();
}
END_TEST

/* Both times are far beyond a queue's visibility timeout. */
START_TEST(test_retry_after_and_no_retry)
{
    begin(_i);
    *send_record(0) = (sent){ .key = 0, .n_failures = 1, .retry_after_ms = 3600000 };
    *send_record(1) = (sent){ .key = 1, .n_failures = 1, .is_final = 1 };
    send_record(2)->takes_ms = 200000;
    options.on_dead_letter = take_dead_letter;
    consume();
    ck_assert_int_eq(records[1].n_dead, 1);
    ck_assert_str_eq(dead_error, "out of \"stock\"");
    pass(3600000);
    ck_assert_uint_eq(records[0].starts_ms[1], 3600000);
    check_once();
    end();
}
END_TEST

START_TEST(test_the_timeout_is_for_one_record)
{
    begin(TOPIC);
    for (int i = 0; i < 20; i++)
        send_record(0)->takes_ms = 900;
    *send_record(0) = (sent){ .takes_ms = 1100, .n_failures = ALWAYS };
    options.timeout_ms = 1000;
    options.attempts = 1;
    options.on_dead_letter = take_dead_letter;
    consume();
    pass(20000);
    check_contains(dead_error, "timed out");
    check_once();
    end();
}
END_TEST

START_TEST(test_the_others_go_on_until_the_budget_is_full)
{
    begin(TOPIC);
    *send_record(0) = (sent){ .n_failures = 1 };
    for (int i = 1; i < RECORDS_MOST; i++)
        send_record(i % 2);
    options.memory_bytes = 500000;
    consume();
    ck_assert_int_gt(count_finished(), 250);
    ck_assert_int_lt(count_finished(), 1000);
    pass(1000);
    check_once();
    check_contains(log_text, "the memory budget is full");
    end();
}
END_TEST

/* ---- dead letters */

START_TEST(test_a_dead_letter_has_its_bytes_origin_and_error)
{
    li_local_message letter = { .size = sizeof letter };
    li_local_queue *dead;

    begin(TOPIC);
    dead = add_queue(w.engine, "dead");
    send_record(0);
    send_record(0)->n_failures = ALWAYS;
    send_record(1);
    options.dead_letters = "dead";
    options.attempts = 10;
    consume();
    pass(600000);
    ck_assert_int_eq(records[1].n_runs, 10);
    ck_assert_int_eq(committed(), 3);
    ck_assert_uint_eq(li_local_queue_count(dead), 1);
    MUST(peek_at(dead, 0, &letter));
    ck_assert(letter.body_len == 1 && letter.body[0] == '1' && letter.n_attributes == 3);
    ck_assert_mem_eq(letter.attributes[0].value.ptr, "orders-0@1", 10);
    ck_assert_mem_eq(letter.attributes[1].value.ptr, "out of \"stock\"", 14);
    end();
}
END_TEST

static int32_t fail_at_length(li_invocation *invocation, const li_batch_record *record, void *user)
{
    char message[5000];

    (void)user;
    snprintf(message, sizeof message, "first %04000d last", 0);
    MUST(li_invocation_no_retry(invocation));
    if (record->value.ptr[0] == '0')
        return li_batch_fail(invocation, record, message);
    MUST(li_invocation_fail(invocation, "Error", message));
    return LI_FAILED;
}

START_TEST(test_a_long_error_keeps_both_ends)
{
    begin(TOPIC);
    options.on_dead_letter = take_dead_letter;
    consume_with(fail_at_length);
    for (int i = 0; i < 2; i++) {
        send_record(0);
        pass(60000);
        ck_assert_int_eq(records[i].n_dead, 1);
        ck_assert_msg(strstr(dead_error, "first 0") && strstr(dead_error, "0 last"), "%s", dead_error);
    }
    end();
}
END_TEST

START_TEST(test_a_record_waits_while_its_dead_letter_fails)
{
    begin(_i);
    send_record(0)->n_failures = ALWAYS;
    send_record(0);
    options.attempts = 2;
    options.on_dead_letter = take_dead_letter;
    dead_status = LI_E_DENIED;
    consume();
    pass(3600000);
    ck_assert_int_eq(records[0].n_runs, 2);
    ck_assert_int_eq(li_engine_check_backends(w.engine, &why), LI_E_IO);
    check_contains(why.text, "no dead-letter destination takes");
    dead_status = LI_OK;
    pass(60000);
    check_once();
    end();
}
END_TEST

START_TEST(test_without_a_destination_nothing_is_dropped)
{
    begin(_i);
    *send_record(0) = (sent){ .n_failures = 1, .is_final = 1 };
    consume();
    ck_assert_int_eq(li_engine_check_backends(w.engine, &why), LI_E_IO);
    check_contains(log_text, "no dead_letters");
    pass(3600000);
    ck_assert_int_eq(records[0].n_runs, 1);
    MUST(li_mapping_remove(w.engine, uuid, LI_Z, &why));
    pass(0);
    ck_assert_int_eq(n_released, 1);
    consume();
    check_once();
    end();
    ck_assert_int_eq(n_released, 2);
}
END_TEST

START_TEST(test_a_message_is_held_for_less_than_12_hours)
{
    begin(STANDARD);
    *send_record(0) = (sent){ .n_failures = 1, .is_final = 1 };
    consume();
    pass(12 * 3600000);
    check_once();
    end();
}
END_TEST

/* ---- positions */

/* Key 0 has half of the records, so it would fall behind by 150 seconds. In the second case the other keys take no time, and in
 * the third it has failed once. */
START_TEST(test_a_slow_key_leaves_a_gap_that_a_rebalance_can_fill)
{
    begin(TOPIC);
    for (int i = 0; i < RECORDS_MOST; i++)
        send_record(i % 2 ? i : 0)->takes_ms = _i == 1 && i % 2 ? 0 : 100;
    records[0].n_failures = _i == 2;
    consume();
    pass(25000);
    ck_assert_int_gt(count_finished(), committed());
    MUST(li_local_log_revoke(stream, 0, 30000));
    pass(6000);
    ck_assert_int_eq(count_running(), 0);
    ck_assert_int_eq(count_finished(), committed());
    ck_assert_int_lt(committed(), 1000);
    end();
}
END_TEST

START_TEST(test_a_stuck_record_delays_only_its_key)
{
    begin(TOPIC);
    for (int i = 0; i < 1000; i++)
        send_record(i % 2);
    records[0].takes_ms = 60000;
    consume();
    pass(2000);
    ck_assert_int_eq(count_finished(), 500);
    pass(60000);
    check_once();
    end();
}
END_TEST

static int below(unsigned *seed, int n)
{
    return rand_r(seed) % n;
}

static void interrupt(unsigned *seed, int is_clean)
{
    if (kind == TOPIC && below(seed, 2)) {
        MUST(li_local_log_revoke(stream, 0, is_clean ? 30000 : (uint64_t)below(seed, 3) * 20));
        pass((uint64_t)below(seed, 300));
        MUST(li_local_log_assign(stream, 0));
    } else {
        MUST(li_mapping_set_enabled(w.engine, uuid, LI_Z, 0, &why));
        pass((uint64_t)below(seed, 300));
        MUST(li_mapping_set_enabled(w.engine, uuid, LI_Z, 1, &why));
    }
}

/* A clean run has no retries and no lost partitions, and must repeat nothing. A queue never repeats a success. */
START_TEST(test_random_work_with_interruptions)
{
    unsigned seed = (unsigned)_i;
    int is_clean = _i / N_KINDS % 2;
    int n_keys = 1 + below(&seed, 30);

    begin(_i % N_KINDS);
    options.parallel = 1 + (uint32_t)below(&seed, 12);
    options.attempts = is_clean ? 1 : 3;
    options.on_dead_letter = take_dead_letter;
    consume();
    while (n_records < 400) {
        for (int n = below(&seed, 20); n > 0; n--) {
            sent *r = send_record(below(&seed, n_keys));

            r->takes_ms = (uint64_t)below(&seed, 4) * 15;
            r->n_failures = below(&seed, 20) ? 0 : 1 + below(&seed, 4);
        }
        pass((uint64_t)below(&seed, 200));
        ck_assert_int_le(count_running(), options.parallel);
        for (int i = kind == TOPIC ? committed() : 0; i-- > 0;)
            if (!is_finished(&records[i]))
                ck_abort_msg("the commit has passed record %d", i);
        if (below(&seed, 4) == 0)
            interrupt(&seed, is_clean);
    }
    pass(600000);
    ck_assert_int_eq(count_finished(), n_records);
    if (is_clean || kind == FIFO || kind == STANDARD)
        check_once();
    end();
}
END_TEST

/* ---- poll mode, exploring and errors */

static li_invocation *next_of(const char *value, uint32_t attempt)
{
    li_invocation *invocation;

    MUST(li_next(w.engine, NULL, 0, 0, &invocation));
    ck_assert_ptr_nonnull(invocation);
    ck_assert_str_eq(li_batch_get(invocation, 0)->value.ptr, value);
    ck_assert_uint_eq(li_batch_get(invocation, 0)->attempt, attempt);
    check_contains(li_invocation_get_payload(invocation, NULL), "\"eventSource\"");
    return invocation;
}

START_TEST(test_a_binding_takes_records_in_poll_mode)
{
    li_invocation *first, *other;

    begin(_i);
    send_record(0);
    send_record(1);
    options.attempts = 2;
    options.on_dead_letter = take_dead_letter;
    consume_with(NULL);
    pass(3600000);
    first = next_of("0", 1);
    other = next_of("1", 1);
    li_batch_fail(first, li_batch_get(first, 0), "a plain response does not undo this");
    MUST(li_respond(first, NULL, 0));
    ck_assert_int_eq(li_batch_respond(other), LI_DONE);
    records[1].n_done++;
    pass(1000);
    MUST(li_respond_error(next_of("0", 2), "Error", "twice"));
    pass(0);
    ck_assert_str_eq(dead_error, "twice");
    check_once();
    end();
}
END_TEST

/* The first test expects no duplicate, and the second an order between keys. The third expects only what is promised. */
START_TEST(test_a_consumer_can_be_explored)
{
    li_explore_report report = LI_EXPLORE_REPORT_INIT;
    li_explorer *explorer;

    MUST(li_explorer_new(NULL, &explorer, &why));
    while (li_explorer_next(explorer) != LI_EXPLORE_OVER) {
        begin(TOPIC);
        MUST(li_explorer_attach(explorer, w.engine, &why));
        for (int i = 0; i < 3; i++)
            send_record(i % 2);
        consume();
        pass(10000);
        const int results[] = { records[0].n_done == 1, records[0].starts_ms[0] <= records[1].starts_ms[0],
                                committed() == 3 };
        end();
        MUST(li_explorer_end(explorer, results[_i]));
    }
    MUST(li_explorer_report(explorer, &report));
    ck_assert_int_eq(report.verdict, _i < 2 ? LI_EXPLORE_BUG : LI_EXPLORE_PASSES);
    ck_assert_uint_gt(report.n_scenarios, 1);
    li_explorer_free(explorer);
}
END_TEST

static void expect_refusal(const li_part *part, const char *where, const char *name, const char *text)
{
    int before = n_released;

    ck_assert_int_ne(li_consume(w.engine, part, where, name, handle, &options, NULL, &why), LI_OK);
    check_contains(why.text, text);
    ck_assert_int_eq(n_released, before + 1);
}

START_TEST(test_wrong_arguments_are_refused)
{
    static const li_part storage = { .size = sizeof storage, .version = 1, .name = "tape" };
    static const li_part truncated = { .size = offsetof(li_part, connect), .version = 1, .name = "tape" };

    begin(TOPIC);
    expect_refusal(&truncated, "tape:", "orders", "sizeof(li_part)");
    expect_refusal(NULL, NULL, "", "name");
    expect_refusal(NULL, NULL, "odres", "odres");
    expect_refusal(NULL, "kafka://h:1", "orders", "needs a part");
    expect_refusal(&storage, "tape:", "orders", "has no consumer");
    options.dead_letters = "orders";
    expect_refusal(NULL, NULL, "orders", "must differ");
    options.dead_letters = NULL;
    options.parallel = 1025;
    expect_refusal(NULL, NULL, "orders", "but is 1025");
    options.parallel = 0;
    consume();
    expect_refusal(NULL, NULL, "orders", "exists already");
    add_function(w.engine, "echo", echo, NULL);
    options.function = "echo";
    expect_refusal(NULL, NULL, "orders", "exists already");
    end();
}
END_TEST

/* Each allocation fails once, until a run needs no more. */
START_TEST(test_a_failed_allocation_loses_no_record)
{
    for (uint64_t n = 0, n_fired = 1; n_fired > 0; n++) {
        li_fault_rule rule = LI_FAULT_RULE_INIT;
        li_allocator allocator;
        li_local_queue *dead;
        li_faulty *faulty;

        MUST(li_faulty_new(1, &faulty));
        MUST(li_faulty_allocator(faulty, NULL, &allocator));
        begin_with(_i, &allocator);
        dead = add_queue(w.engine, "dead");
        send_record(0)->n_failures = 1;
        send_record(0);
        send_record(1)->n_failures = ALWAYS;
        options.dead_letters = "dead";
        options.attempts = 3;
        rule.after = n;
        MUST(li_faulty_add(faulty, &rule));
        if (li_consume(w.engine, NULL, NULL, source_name(), handle, &options, NULL, &why) != LI_OK)
            consume();
        pass(600000);
        n_fired = li_faulty_fired(faulty, NULL);
        ck_assert_msg(count_finished() == 2 && li_local_queue_count(dead) == 1, "allocation %d: %s", (int)n, log_text);
        end();
        ck_assert_uint_eq(li_faulty_blocks(faulty), 0);
        li_faulty_free(faulty);
    }
}
END_TEST

/* Kafka orders the records of a partition, so the same key in another partition does not wait for a failing record. */
/* _i: whether all records are bad, or only a few. */
START_TEST(test_dead_letters_are_no_success)
{
    begin(TOPIC);
    options.attempts = 2;
    options.on_dead_letter = take_dead_letter;
    consume();
    for (int second = 0; second < 100; second++) {
        if (_i || second % 30 == 0)
            send_record(second)->n_failures = ALWAYS;
        pass(1000);
        ck_assert_int_eq(li_engine_check_backends(w.engine, &why), _i && second >= 59 ? LI_E_IO : LI_OK);
    }
    if (_i)
        check_contains(why.text, "gives up on every record");
    send_record(0);
    pass(1000);
    check_once();
    end();
}
END_TEST

START_TEST(test_one_key_in_two_partitions_has_two_orders)
{
    li_local_stream_options wide = LI_LOCAL_STREAM_OPTIONS_INIT;

    begin(TOPIC);
    wide.name = li_z("wide");
    wide.n_shards = 2;
    MUST(li_local_log_new(w.engine, &wide, &stream, &why));
    MUST(li_consume(w.engine, NULL, NULL, "wide", handle, &options, NULL, &why));
    send_record(7)->n_failures = ALWAYS;
    send_record(7);
    pass(5000);
    records[n_records++] = (sent){ .key = NO_KEY };
    MUST(li_local_log_put(stream, 1, "k7", LI_Z, "2", LI_Z, NULL));
    pass(5000);
    ck_assert_int_gt(records[0].n_runs, 1);
    ck_assert_int_eq(records[1].n_runs, 0);
    ck_assert_int_eq(records[2].n_done, 1);
    end();
}
END_TEST

Suite *suite_consume(void);
Suite *suite_consume(void)
{
    Suite *suite = suite_create("consume");
    TCase *tcase = tcase_create("rules");

    tcase_add_loop_test(tcase, test_1024_records_of_one_partition_run_at_once, 0, N_KINDS + 1);
    tcase_add_test(tcase, test_a_throttle_uses_no_attempt);
    tcase_add_loop_test(tcase, test_only_the_key_of_a_failed_record_waits, 0, N_KINDS);
    tcase_add_loop_test(tcase, test_retry_after_and_no_retry, 0, N_KINDS);
    tcase_add_test(tcase, test_the_timeout_is_for_one_record);
    tcase_add_test(tcase, test_the_others_go_on_until_the_budget_is_full);
    tcase_add_test(tcase, test_a_dead_letter_has_its_bytes_origin_and_error);
    tcase_add_test(tcase, test_a_long_error_keeps_both_ends);
    tcase_add_loop_test(tcase, test_a_record_waits_while_its_dead_letter_fails, 0, N_KINDS);
    tcase_add_loop_test(tcase, test_without_a_destination_nothing_is_dropped, 0, N_KINDS);
    tcase_add_test(tcase, test_a_message_is_held_for_less_than_12_hours);
    tcase_add_loop_test(tcase, test_a_slow_key_leaves_a_gap_that_a_rebalance_can_fill, 0, 3);
    tcase_add_test(tcase, test_a_stuck_record_delays_only_its_key);
    tcase_add_loop_test(tcase, test_random_work_with_interruptions, 0, 48);
    tcase_add_loop_test(tcase, test_a_binding_takes_records_in_poll_mode, 0, N_KINDS);
    tcase_add_loop_test(tcase, test_a_consumer_can_be_explored, 0, 3);
    tcase_add_test(tcase, test_wrong_arguments_are_refused);
    tcase_add_loop_test(tcase, test_a_failed_allocation_loses_no_record, 0, N_KINDS);
    tcase_add_test(tcase, test_one_key_in_two_partitions_has_two_orders);
    tcase_add_loop_test(tcase, test_dead_letters_are_no_success, 0, 2);
    suite_add_tcase(suite, tcase);
    return suite;
}
