/* test_consume_queues.c - a consumer's use of a local queue's receive counts and redrive policy, and the headers of its dead letters. */
#include "support/consume.h"

static li_local_queue *dead;

/* The dead-letter queue takes one message. */
static void add_policy(void)
{
    li_local_queue_options o = LI_LOCAL_QUEUE_OPTIONS_INIT;
    uint64_t usual = o.max_messages;

    o.is_fifo = kind == FIFO;
    o.name = li_z(kind == FIFO ? "dead.fifo" : "dead");
    o.max_messages = 1;
    MUST(li_local_queue_new(w.engine, &o, &dead, &why));
    o.dead_letter_queue = o.name;
    o.name = li_z(source_name());
    o.max_messages = usual;
    o.max_receive_count = 5;
    o.is_change = 1;
    MUST(li_local_queue_new(w.engine, &o, &queue, &why));
}

/* Its group may pass it. */
static sent *send_poison(void)
{
    sent *r = send_record(0);

    r->n_failures = ALWAYS;
    r->n_dead = 1;
    return r;
}

static void consume_with_attempts(uint32_t n)
{
    options.flags = LI_CONSUME_QUEUE_DEAD_LETTERS;
    options.attempts = n;
    consume();
}

START_TEST(test_the_policy_moves_only_the_spent_message)
{
    uint64_t n_moved;

    begin(_i);
    add_policy();
    send_poison();
    for (int i = 0; i < 30; i++)
        send_record(0)->takes_ms = 10;
    consume_with_attempts(2);
    pass(3000);
    check_once();
    ck_assert_int_eq(records[0].n_runs, 2);
    ck_assert_uint_eq(li_local_queue_count(dead), 1);
    check_lacks(log_text, "earlier process");
    records[0].n_failures = 0;
    MUST(li_local_queue_move(dead, queue, 0, &n_moved));
    pass(1000);
    ck_assert_int_eq(records[0].n_done, 1);
    end();
}
END_TEST

START_TEST(test_a_message_waits_until_there_is_a_policy)
{
    begin(_i);
    send_poison();
    consume_with_attempts(10);
    pass(600000);
    ck_assert_uint_eq(li_local_queue_count(queue), 1);
    ck_assert_int_ne(li_engine_check_backends(w.engine, NULL), LI_OK);
    check_contains(log_text, "has no redrive policy");
    add_policy();
    pass(70000);
    ck_assert_int_eq(records[0].n_runs, 10);
    ck_assert_uint_eq(li_local_queue_count(dead), 1);
    check_once();
    end();
}
END_TEST

START_TEST(test_a_message_waits_while_the_policy_cannot_move_it)
{
    begin(_i);
    add_policy();
    send_poison();
    send_poison();
    consume_with_attempts(1);
    pass(300000);
    ck_assert_int_ne(li_engine_check_backends(w.engine, &why), LI_OK);
    check_contains(log_text, "exists and is not full");
    li_local_queue_purge(dead);
    pass(200000);
    ck_assert_int_eq(records[0].n_runs + records[1].n_runs, 2);
    ck_assert_uint_eq(li_local_queue_count(dead), 1);
    check_once();
    end();
}
END_TEST

START_TEST(test_the_option_is_refused_for_a_stream_or_with_a_destination)
{
    begin(_i);
    options.flags = LI_CONSUME_QUEUE_DEAD_LETTERS;
    options.on_dead_letter = kind == FIFO ? take_dead_letter : NULL;
    options.dead_letters = kind == STANDARD ? "dead" : NULL;
    ck_assert_int_eq(li_consume(w.engine, NULL, NULL, source_name(), handle, &options, NULL, &why), LI_E_INVALID);
    check_contains(why.text, "queue_dead_letters");
    end();
}
END_TEST

START_TEST(test_a_received_message_is_a_suspect_and_a_waiting_one_gets_advice)
{
    li_local_message message = { .size = sizeof message };

    begin(STANDARD);
    send_poison()->is_final = 1;
    ck_assert_uint_eq(li_local_queue_receive(queue, 1, 1, &message), 1);
    consume();
    pass(2000);
    check_contains(log_text, "runs alone");
    check_contains(log_text, "has failed with no_retry, and waits");
    check_contains(log_text, "queue_dead_letters");
    end();
}
END_TEST

START_TEST(test_suspects_do_not_flood_the_log_in_an_outage)
{
    li_local_message message = { .size = sizeof message };
    int n_lines = 0;

    begin(STANDARD);
    for (int i = 0; i < 60; i++) {
        send_record(NO_KEY)->n_failures = ALWAYS;
        ck_assert_uint_eq(li_local_queue_receive(queue, 1, 1, &message), 1);
    }
    pass(1000);
    consume();
    pass(3000);
    for (const char *at = log_text; (at = strstr(at, "runs alone")) != NULL; at++)
        n_lines++;
    ck_assert_int_gt(n_lines, 0);
    ck_assert_int_lt(n_lines, 20);
    end();
}
END_TEST

START_TEST(test_a_dead_letter_that_fails_again_gets_a_new_time_and_group)
{
    li_local_message letter = { .size = sizeof letter };
    char time[24];

    begin(TOPIC);
    add_queue(w.engine, "dead");
    dead = add_queue(w.engine, "last");
    send_poison()->is_final = 1;
    pass(5000);
    snprintf(time, sizeof time, "%llu", (unsigned long long)li_engine_now_ms(w.engine));
    options.group = "shipping";
    options.dead_letters = "dead";
    consume();
    pass(5000);
    options.group = "replay";
    options.dead_letters = "last";
    MUST(li_consume(w.engine, NULL, NULL, "dead", handle, &options, NULL, &why));
    pass(5000);
    MUST(peek_at(dead, 0, &letter));
    ck_assert_uint_eq(letter.n_attributes, 4);
    ck_assert_mem_eq(letter.attributes[2].value.ptr, time, strlen(time));
    ck_assert_mem_eq(letter.attributes[3].value.ptr, "replay", 6);
    end();
}
END_TEST

Suite *suite_consume_queues(void);
Suite *suite_consume_queues(void)
{
    Suite *suite = suite_create("consume_queues");
    TCase *t = tcase_create("rules");

    tcase_add_loop_test(t, test_the_policy_moves_only_the_spent_message, FIFO, N_KINDS);
    tcase_add_loop_test(t, test_a_message_waits_until_there_is_a_policy, FIFO, N_KINDS);
    tcase_add_loop_test(t, test_a_message_waits_while_the_policy_cannot_move_it, FIFO, N_KINDS);
    tcase_add_loop_test(t, test_the_option_is_refused_for_a_stream_or_with_a_destination, 0, N_KINDS);
    tcase_add_test(t, test_a_received_message_is_a_suspect_and_a_waiting_one_gets_advice);
    tcase_add_test(t, test_suspects_do_not_flood_the_log_in_an_outage);
    tcase_add_test(t, test_a_dead_letter_that_fails_again_gets_a_new_time_and_group);
    suite_add_tcase(suite, t);
    return suite;
}
