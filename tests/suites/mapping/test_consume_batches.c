/* test_consume_batches.c - a consumer's batches and in_order, on local sources and the virtual clock. */
#include "support/consume.h"

enum { CALLS_MOST = 20000, KEYS_MOST = RECORDS_MOST };
enum { WHOLE, SINGLY, SKIPPING, LEAVING, LEAVING_BY_INDEX, N_STYLES }; /* how the handler treats a bad record */

static int style, is_down, n_calls, n_environments;
static uint64_t call_ms, down_wait_ms, busy_until_ms[KEYS_MOST];
static size_t sizes[CALLS_MOST];
static unsigned attempts[RECORDS_MOST];

static sent *sent_of(const li_batch_record *record)
{
    return &records[atoi(record->value.ptr)];
}

static int key_of(const sent *r)
{
    if (options.flags & LI_CONSUME_IN_ORDER)
        return 0;
    return kind == STANDARD ? NO_KEY : r->key;
}

static int is_bad(const li_batch_record *record)
{
    return (int)record->attempt <= sent_of(record)->n_failures;
}

/* Checks that no key is in two running batches. */
static void note_call(li_invocation *invocation, size_t n)
{
    if (n == 0 || n > options.batch_size || n_calls == CALLS_MOST)
        ck_abort_msg("call %d has %d records", n_calls, (int)n);
    sizes[n_calls++] = n;
    for (size_t i = 0; i < n; i++) {
        sent *r = sent_of(li_batch_peek(invocation, i));

        r->n_runs++;
        attempts[r - records] = li_batch_peek(invocation, i)->attempt;
        if (key_of(r) != NO_KEY && busy_until_ms[key_of(r)] > now_ms())
            ck_abort_msg("key %d is in two batches", key_of(r));
    }
    for (size_t i = 0; i < n; i++)
        if (key_of(sent_of(li_batch_peek(invocation, i))) != NO_KEY)
            busy_until_ms[key_of(sent_of(li_batch_peek(invocation, i)))] = now_ms() + call_ms;
    li_invocation_simulate(invocation, call_ms * LI_MS_NS);
}

/* A record counts only after all earlier ones of its key, so check_once also finds one that did not run again. */
static int32_t write_record(li_invocation *invocation, const li_batch_record *record)
{
    sent *r = sent_of(record);

    if (is_bad(record) && r->is_final)
        li_invocation_no_retry(invocation);
    if (is_bad(record))
        return li_batch_fail(invocation, record, record->value.ptr);
    for (const sent *before = records; before < r && key_of(r) != NO_KEY; before++) {
        if (key_of(before) != key_of(r) || is_finished(before))
            continue;
        if (style != SINGLY)
            ck_abort_msg("record %d has overtaken record %d", (int)(r - records), (int)(before - records));
        return LI_DONE;
    }
    r->n_done++;
    return LI_DONE;
}

static int32_t write_batch(li_invocation *invocation, void *environment, void *user)
{
    const li_batch_record *record;
    int fails = is_down;
    size_t n = 0;

    (void)environment;
    (void)user;
    li_batch_read(invocation, &n, NULL);
    note_call(invocation, n);
    for (size_t i = 0; i < n && style == WHOLE; i++)
        fails |= is_bad(li_batch_get(invocation, i));
    if (fails) {
        if (down_wait_ms)
            li_invocation_retry_after(invocation, down_wait_ms);
        li_invocation_fail(invocation, "Database", "the write has failed");
        return LI_FAILED;
    }
    for (size_t i = 0; i < n && style <= SINGLY; i++)
        write_record(invocation, li_batch_get(invocation, i));
    for (size_t i = 0; i < n && style == LEAVING_BY_INDEX; i++)
        if (write_record(invocation, li_batch_get(invocation, i)) == LI_FAILED)
            break;
    while ((style == SKIPPING || style == LEAVING) && (record = li_batch_next(invocation)) != NULL)
        if (write_record(invocation, record) == LI_FAILED && style == LEAVING)
            break;
    return li_batch_respond(invocation);
}

static void begin_batches(int of_kind, uint32_t size, uint32_t wait_ms)
{
    begin(of_kind);
    style = WHOLE;
    is_down = n_calls = 0;
    call_ms = down_wait_ms = 0;
    memset(busy_until_ms, 0, sizeof busy_until_ms);
    options.function = "sink";
    options.batch_size = size;
    options.batch_wait_ms = wait_ms;
    options.batch_handler = write_batch;
    options.on_dead_letter = take_dead_letter;
    options.attempts = 3;
}

static void send_records(int n)
{
    while (n-- > 0)
        send_record(n_records);
}

static void check_dead_letters(void)
{
    check_once();
    for (int i = 0; i < n_records; i++)
        if (records[i].n_dead != (records[i].n_failures == ALWAYS) || (records[i].n_failures == 0 && attempts[i] != 1))
            ck_abort_msg("record %d has %d dead letters after %u attempts", i, records[i].n_dead, attempts[i]);
}

/* ---- when a batch begins */

START_TEST(test_a_batch_begins_when_it_is_full_or_has_waited)
{
    begin_batches(_i, 100, 300000);
    options.timeout_ms = 1000;
    send_records(230);
    consume_with(NULL);
    ck_assert_int_eq(n_calls, 2);
    pass(200000);
    MUST(li_engine_check_backends(w.engine, &why));
    send_records(5);
    pass(99999);
    ck_assert_int_eq(count_finished(), 200);
    MUST(li_engine_check_backends(w.engine, &why));
    pass(1);
    ck_assert_uint_eq(sizes[2], 35);
    check_once();
    end();
}
END_TEST

START_TEST(test_the_wait_runs_while_the_worker_is_busy)
{
    begin_batches(_i, 100, 5000);
    options.parallel = 1;
    call_ms = 10000;
    send_records(110);
    consume_with(NULL);
    pass(8000);
    send_records(10);
    pass(2000);
    ck_assert_int_eq(n_calls, 2);
    ck_assert_uint_eq(sizes[1], 20);
    pass(call_ms);
    end();
}
END_TEST

START_TEST(test_a_batch_begins_when_no_more_can_be_held)
{
    begin_batches(_i, 1000, 60000);
    options.memory_bytes = 40000;
    send_records(900);
    consume_with(NULL);
    ck_assert_int_gt(count_finished(), 800);
    ck_assert_uint_gt(sizes[0], 10);
    end();
}
END_TEST

START_TEST(test_a_drain_does_not_wait_for_a_local_batch)
{
    begin_batches(_i, 100, 60000);
    send_records(10);
    consume_with(NULL);
    while (li_engine_drain(w.engine) == LI_E_BUSY)
        pass(0);
    ck_assert_int_eq(count_finished(), 10);
    end();
}
END_TEST

START_TEST(test_few_keys_make_full_parallel_batches)
{
    begin_batches(TOPIC, 100, 0);
    call_ms = 10;
    for (int i = 0; i < 2500; i++)
        send_record(i % 8);
    consume_with(NULL);
    pass(2 * call_ms);
    ck_assert_int_gt(count_finished(), 2 * 8 * 100);
    pass(10 * call_ms);
    check_once();
    end();
}
END_TEST

START_TEST(test_a_batch_spans_partitions_whose_keys_are_separate)
{
    li_local_stream_options s = LI_LOCAL_STREAM_OPTIONS_INIT;

    begin_batches(STREAM, 100, 10);
    style = SKIPPING;
    s.name = li_z("wide");
    s.n_shards = 4;
    MUST(li_local_log_new(w.engine, &s, &stream, &why));
    for (; n_records < 8; n_records++) {
        char value[] = { (char)('0' + n_records), '\0' };

        records[n_records] = (sent){ .key = n_records % 4, .n_failures = n_records < 2 };
        MUST(li_local_log_put(stream, (uint32_t)n_records % 4, "same", LI_Z, value, LI_Z, NULL));
    }
    MUST(li_consume(w.engine, NULL, NULL, "wide", NULL, &options, NULL, &why));
    pass(10);
    ck_assert_uint_eq(sizes[0], 8);
    ck_assert_int_eq(count_finished(), 4);
    pass(1000);
    check_dead_letters();
    end();
}
END_TEST

/* ---- failures */

START_TEST(test_only_a_bad_record_uses_its_attempts)
{
    begin_batches(_i % N_KINDS, 256, 0);
    style = _i / N_KINDS;
    for (int i = 0; i < 256; i++)
        send_record(i % 50);
    records[77].n_failures = ALWAYS;
    consume_with(NULL);
    pass(3000);
    check_dead_letters();
    ck_assert_uint_eq(attempts[77], 3);
    ck_assert_str_eq(dead_error, style == WHOLE ? "the write has failed" : "77");
    ck_assert_int_le(n_calls, 30);
    end();
}
END_TEST

START_TEST(test_each_record_has_its_own_wish)
{
    begin_batches(_i, 10, 0);
    options.batch_handler = NULL;
    for (int i = 0; i < 10; i++)
        send_record(i % 5);
    records[0] = (sent){ .key = 0, .n_snoozes = 1, .retry_after_ms = 7000 };
    records[1] = (sent){ .key = 1, .n_failures = ALWAYS, .is_final = 1 };
    records[2] = (sent){ .key = 2, .n_failures = 1 };
    records[3] = (sent){ .key = 3, .n_failures = 1, .retry_after_ms = 4000 };
    consume();
    pass(7000);
    check_once();
    ck_assert_uint_eq(records[0].starts_ms[1] - records[0].starts_ms[0], 7000);
    ck_assert_int_eq(records[1].n_runs, 1);
    ck_assert_uint_eq(records[2].starts_ms[1] - records[2].starts_ms[0], 1000);
    ck_assert_uint_eq(records[3].starts_ms[1] - records[3].starts_ms[0], 4000);
    end();
}
END_TEST

START_TEST(test_an_outage_makes_few_calls_and_full_batches_resume)
{
    int has_breaker = _i >= N_KINDS;

    begin_batches(_i % N_KINDS, 200, 100);
    options.flags = has_breaker ? LI_CONSUME_CIRCUIT_BREAKER : 0;
    options.attempts = has_breaker ? 3 : 10;
    options.parallel = 2;
    is_down = 1;
    send_records(RECORDS_MOST);
    consume_with(NULL);
    pass(70000);
    ck_assert_int_le(n_calls, 22 + 700);
    ck_assert_uint_eq(sizes[25], 1);
    ck_assert_int_ne(li_engine_check_backends(w.engine, &why), LI_OK);
    ck_assert_int_eq(count_finished(), 0);
    is_down = n_calls = 0;
    pass(300);
    ck_assert_int_gt(count_finished(), RECORDS_MOST - 100);
    ck_assert_int_lt(n_calls, 60);
    pass(60000);
    check_once();
    end();
}
END_TEST

START_TEST(test_retry_after_delays_the_halves_and_fails_the_health_check)
{
    begin_batches(_i, 100, 0);
    is_down = 1;
    down_wait_ms = 40000;
    send_records(100);
    consume_with(NULL);
    pass(down_wait_ms - 1);
    ck_assert_int_eq(n_calls, 1);
    pass(down_wait_ms + 1);
    ck_assert_int_eq(n_calls, 1 + 2 + 4);
    ck_assert_int_ne(li_engine_check_backends(w.engine, &why), LI_OK);
    is_down = 0;
    pass(down_wait_ms);
    check_dead_letters();
    end();
}
END_TEST

START_TEST(test_good_records_pass_300_bad_ones)
{
    begin_batches(_i % N_KINDS, 100, 100);
    options.flags = _i >= N_KINDS ? LI_CONSUME_CIRCUIT_BREAKER : 0;
    options.parallel = 1;
    send_records(2000);
    for (int i = 0; i < 300; i++)
        records[i].n_failures = ALWAYS;
    consume_with(NULL);
    pass(60000);
    for (int i = 300; i < n_records; i++)
        if (records[i].n_done != 1)
            ck_abort_msg("record %d has succeeded %d times", i, records[i].n_done);
    end();
}
END_TEST

START_TEST(test_a_few_bad_records_before_all_keys_become_dead_letters)
{
    begin_batches(_i, 100, 0);
    options.flags = LI_CONSUME_CIRCUIT_BREAKER;
    for (int i = 0; i < 300; i++)
        send_record(i % 3)->n_failures = i < 12 ? ALWAYS : 0;
    consume_with(NULL);
    pass(60000);
    check_dead_letters();
    end();
}
END_TEST

START_TEST(test_a_stop_during_an_outage_makes_no_trials)
{
    begin_batches(TOPIC, 500, 0);
    options.parallel = 1;
    call_ms = 10;
    for (int i = 0; i < RECORDS_MOST; i++)
        send_record(i % 400);
    consume_with(NULL);
    is_down = 1;
    pass(500);
    n_calls = 0;
    MUST(li_mapping_remove(w.engine, uuid, LI_Z, &why));
    pass(60000);
    ck_assert_int_le(n_calls, 1);
    end();
}
END_TEST

static int32_t write_two(li_invocation *invocation, void *environment, void *user)
{
    const li_batch_record *record;

    (void)environment;
    (void)user;
    for (int i = 0; i < 2 && (record = li_batch_next(invocation)) != NULL; i++)
        sent_of(record)->n_done = 1;
    return LI_DONE;
}

START_TEST(test_a_careless_handler_loses_no_record)
{
    begin_batches(TOPIC, 16, 0);
    options.batch_handler = write_two;
    send_records(16);
    consume_with(NULL);
    check_once();
    check_contains(log_text, "without li_batch_respond");
    end();
}
END_TEST

/* It asks for a retry of record 1, and then for a dead letter, but returns LI_DONE each time. */
static int32_t refuse_without_failing(li_invocation *invocation, const li_batch_record *record, void *user)
{
    (void)user;
    if (sent_of(record) != &records[1])
        sent_of(record)->n_done = 1;
    else if (record->attempt == 1)
        li_invocation_retry_after(invocation, 5000);
    else
        li_invocation_no_retry(invocation);
    return LI_DONE;
}

static int32_t refuse_in_a_batch_without_failing(li_invocation *invocation, void *environment, void *user)
{
    const li_batch_record *record;

    (void)environment;
    while ((record = li_batch_next(invocation)) != NULL)
        refuse_without_failing(invocation, record, user);
    return li_batch_respond(invocation);
}

/* The cases are single records, a batch with a record's handler, and a batch handler. */
START_TEST(test_no_retry_and_retry_after_fail_a_record_whatever_the_handler_returns)
{
    begin_batches(STANDARD, _i == 0 ? 1 : 4, 0);
    options.batch_handler = _i == 2 ? refuse_in_a_batch_without_failing : NULL;
    options.on_dead_letter = take_dead_letter;
    send_records(4);
    consume_with(_i == 2 ? NULL : refuse_without_failing);
    pass(4000);
    ck_assert_int_eq(records[1].n_dead, 0);
    pass(60000);
    ck_assert_int_eq(records[1].n_dead, 1);
    check_once();
    end();
}
END_TEST

static int32_t respond_as_on_lambda(li_invocation *invocation, void *environment, void *user)
{
    if (!is_down)
        return write_batch(invocation, environment, user);
    li_invocation_respond(invocation, "{\"batchItemFailures\":[{\"itemIdentifier\":\"0\"}]}", LI_Z);
    return LI_DONE;
}

START_TEST(test_a_partial_batch_response_in_json_loses_no_record)
{
    begin_batches(STANDARD, _i ? 4 : 1, 0);
    options.batch_handler = respond_as_on_lambda;
    is_down = 1;
    send_records(4);
    consume_with(NULL);
    check_contains(log_text, "call li_batch_fail instead");
    is_down = 0;
    pass(1000);
    check_once();
    end();
}
END_TEST

START_TEST(test_a_fifo_group_with_a_backlog_waits_only_briefly)
{
    begin_batches(FIFO, 500, 5000);
    for (int i = 0; i < 1000; i++)
        send_record(0);
    consume_with(NULL);
    pass(30000);
    check_once();
    end();
}
END_TEST

/* ---- with the other options */

START_TEST(test_in_order_lets_no_record_pass_a_failed_one)
{
    begin_batches(_i % N_KINDS, _i < N_KINDS ? 1 : 20, 0);
    options.flags = LI_CONSUME_IN_ORDER;
    send_records(200);
    records[33].n_failures = 2;
    consume_with(NULL);
    pass(2999);
    ck_assert_int_eq(count_finished(), 33);
    pass(1);
    check_dead_letters();
    end();
}
END_TEST

START_TEST(test_poll_mode_takes_batches)
{
    li_invocation *invocation;

    begin_batches(_i, 50, 0);
    style = SKIPPING;
    options.batch_handler = NULL;
    send_records(120);
    records[5] = (sent){ .key = 5, .n_failures = ALWAYS, .is_final = 1 };
    MUST(li_consume(w.engine, NULL, NULL, source_name(), NULL, &options, NULL, &why));
    for (int i = 0; i < 3; i++) {
        MUST(li_next(w.engine, "sink", LI_Z, 1000, &invocation));
        write_batch(invocation, NULL, NULL);
    }
    pass(0);
    check_dead_letters();
    end();
}
END_TEST

static int32_t open_environment(li_init *init, void *user, void **environment)
{
    (void)init;
    *environment = user;
    ++*(int *)user;
    return LI_DONE;
}

static void close_environment(void *environment, void *user, int32_t reason)
{
    (void)reason;
    ck_assert_ptr_eq(environment, user);
    --*(int *)user;
}

START_TEST(test_each_parallel_call_has_an_environment)
{
    begin_batches(TOPIC, 10, 0);
    call_ms = 10;
    options.user = &n_environments;
    options.init = open_environment;
    options.fini = close_environment;
    send_records(500);
    consume_with(NULL);
    pass(1000);
    ck_assert_int_eq(n_environments, 8);
    end();
    ck_assert_int_eq(n_environments, 0);
}
END_TEST

START_TEST(test_bad_options_are_refused)
{
    static const struct {
        li_consume_options options;
        const char *text;
    } cases[] = { { { .size = sizeof options, .batch_size = 10001 }, "but is 10001" },
                  { { .size = sizeof options, .batch_size = 2, .batch_wait_ms = 300001 }, "but is 300001" },
                  { { .size = sizeof options, .batch_wait_ms = 1 }, "set batch_size" },
                  { { .size = sizeof options, .batch_handler = write_batch }, "not both" },
                  { { .size = sizeof options, .init = open_environment }, "only batch_handler" } };

    begin(TOPIC);
    ck_assert_int_ne(li_consume(w.engine, NULL, NULL, "orders", handle, &cases[_i].options, NULL, &why), LI_OK);
    check_contains(why.text, cases[_i].text);
    end();
}
END_TEST

static uint32_t draw(uint64_t *seed, uint32_t n)
{
    *seed = *seed * UINT64_C(6364136223846793005) + 1;
    return (uint32_t)(*seed >> 33) % n;
}

START_TEST(test_random_failures_and_pauses_keep_the_order)
{
    static const int failures[] = { 1, 2, ALWAYS };
    uint64_t seed = (uint64_t)_i + 1;
    uint32_t n_keys = 1 + draw(&seed, 60);

    begin_batches(_i % N_KINDS, 2 + draw(&seed, 70), (uint32_t)(_i % 3) * 200);
    style = _i / N_KINDS % N_STYLES;
    call_ms = draw(&seed, 300);
    options.parallel = 1 + draw(&seed, 6);
    options.memory_bytes = draw(&seed, 2) * UINT64_C(50000);
    options.flags = kind <= STREAM && draw(&seed, 4) == 0 ? LI_CONSUME_IN_ORDER : 0;
    consume_with(NULL);
    while (n_records < 400) {
        for (uint32_t n = draw(&seed, 100); n > 0; n--) {
            sent *r = send_record((int)draw(&seed, n_keys));

            r->n_failures = draw(&seed, 20) == 0 ? failures[draw(&seed, 3)] : 0;
        }
        pass(draw(&seed, 1000));
        MUST(li_function_pause(w.engine, "sink", LI_Z, &why));
        pass(draw(&seed, 200));
        MUST(li_function_resume(w.engine, "sink", LI_Z, &why));
    }
    pass(400000);
    check_dead_letters();
    end();
}
END_TEST

Suite *suite_consume_batches(void);
Suite *suite_consume_batches(void)
{
    Suite *suite = suite_create("consume_batches");
    TCase *tcase = tcase_create("rules");

    tcase_add_loop_test(tcase, test_a_batch_begins_when_it_is_full_or_has_waited, 0, N_KINDS);
    tcase_add_loop_test(tcase, test_the_wait_runs_while_the_worker_is_busy, 0, N_KINDS);
    tcase_add_loop_test(tcase, test_a_batch_begins_when_no_more_can_be_held, 0, N_KINDS);
    tcase_add_loop_test(tcase, test_a_drain_does_not_wait_for_a_local_batch, 0, N_KINDS);
    tcase_add_test(tcase, test_few_keys_make_full_parallel_batches);
    tcase_add_test(tcase, test_a_batch_spans_partitions_whose_keys_are_separate);
    tcase_add_loop_test(tcase, test_only_a_bad_record_uses_its_attempts, 0, N_KINDS * N_STYLES);
    tcase_add_loop_test(tcase, test_each_record_has_its_own_wish, 0, N_KINDS);
    tcase_add_loop_test(tcase, test_an_outage_makes_few_calls_and_full_batches_resume, 0, 2 * N_KINDS);
    tcase_add_loop_test(tcase, test_retry_after_delays_the_halves_and_fails_the_health_check, 0, N_KINDS);
    tcase_add_loop_test(tcase, test_good_records_pass_300_bad_ones, 0, 2 * N_KINDS);
    tcase_add_loop_test(tcase, test_in_order_lets_no_record_pass_a_failed_one, 0, 2 * N_KINDS);
    tcase_add_loop_test(tcase, test_poll_mode_takes_batches, 0, N_KINDS);
    tcase_add_test(tcase, test_each_parallel_call_has_an_environment);
    tcase_add_loop_test(tcase, test_bad_options_are_refused, 0, 5);
    tcase_add_loop_test(tcase, test_random_failures_and_pauses_keep_the_order, 0, 120);
    tcase_add_loop_test(tcase, test_a_few_bad_records_before_all_keys_become_dead_letters, 0, N_KINDS);
    tcase_add_test(tcase, test_a_stop_during_an_outage_makes_no_trials);
    tcase_add_test(tcase, test_a_careless_handler_loses_no_record);
    tcase_add_loop_test(tcase, test_no_retry_and_retry_after_fail_a_record_whatever_the_handler_returns, 0, 3);
    tcase_add_loop_test(tcase, test_a_partial_batch_response_in_json_loses_no_record, 0, 2);
    tcase_add_test(tcase, test_a_fifo_group_with_a_backlog_waits_only_briefly);
    suite_add_tcase(suite, tcase);
    return suite;
}
