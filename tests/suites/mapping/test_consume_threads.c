/* test_consume_threads.c - li_consume on real threads and a local topic. The value of each record is its offset. */
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <time.h>

#include "support/fixture.h"
#include "support/wait.h"

#define MUST(call) ck_assert_msg((call) == LI_OK, "%s: %s", #call, why.text)
#define AWAIT WAIT_UNTIL

enum { KEYS_MOST = 1024 };

static li_engine *engine;
static li_error why = LI_ERROR_INIT;
static li_consume_options options = LI_CONSUME_OPTIONS_INIT;
static li_local_stream *topic;
static atomic_int n_begun, n_done, n_wrong, is_open;
static int n_sent, blocked_from = -1, blocked_to = -1, reads_event;
static int next_of_key[KEYS_MOST]; /* not atomic, because the records of a key never overlap */
static pthread_rwlock_t gate = PTHREAD_RWLOCK_INITIALIZER;

static int32_t handle(li_invocation *invocation, const li_batch_record *record, void *user)
{
    int number = atoi(record->value.ptr);
    int *next = &next_of_key[atoi(record->key.ptr)];
    char offset[32];

    (void)user;
    n_begun++;
    if (number >= blocked_from && number <= blocked_to) {
        pthread_rwlock_rdlock(&gate);
        pthread_rwlock_unlock(&gate);
    }
    snprintf(offset, sizeof offset, "\"offset\":%s,", record->value.ptr);
    if (number < *next || (reads_event && !strstr(li_invocation_get_payload(invocation, NULL), offset)))
        n_wrong++;
    *next = number;
    n_done++;
    return LI_DONE;
}

static void send_records(int n, int n_keys)
{
    char key[16], value[16];

    for (int i = 0; i < n; i++) {
        snprintf(key, sizeof key, "%d", i % n_keys);
        snprintf(value, sizeof value, "%d", n_sent++);
        if (li_local_log_put(topic, 0, key, LI_Z, value, LI_Z, NULL) != LI_OK)
            ck_abort();
    }
}

static void begin(uint32_t n_workers)
{
    static const li_logger silent = { NULL, NULL };
    li_engine_options quiet = LI_ENGINE_OPTIONS_INIT;
    li_local_stream_options orders = LI_LOCAL_STREAM_OPTIONS_INIT;

    quiet.logger = &silent;
    orders.name = li_z("orders");
    pthread_rwlock_wrlock(&gate);
    MUST(li_engine_new(&engine, &quiet, &why));
    MUST(li_local_log_new(engine, &orders, &topic, &why));
    MUST(li_consume(engine, NULL, NULL, "orders", handle, &options, NULL, &why));
    if (n_workers > 0)
        MUST(li_engine_start(engine, n_workers, &why));
}

static void open_gate(void)
{
    if (!atomic_exchange(&is_open, 1))
        pthread_rwlock_unlock(&gate);
}

static int committed(void)
{
    uint64_t offset = 0;

    li_local_log_get_committed(topic, 0, &offset);
    return (int)offset;
}

static void end(int n_committed, int n_handled)
{
    open_gate();
    AWAIT(committed() >= n_committed);
    MUST(li_engine_stop(engine, 60000, NULL, NULL));
    ck_assert_int_eq(committed(), n_committed);
    ck_assert_int_eq(n_done, n_handled);
    ck_assert_int_eq(n_wrong, 0);
    MUST(li_engine_free(engine));
}

START_TEST(test_each_of_many_workers_gets_a_record)
{
    blocked_to = 1000;
    begin(300);
    send_records(1000, 1000);
    AWAIT(n_begun >= 300);
    ck_assert_int_eq(n_begun, 300);
    end(1000, 1000);
}
END_TEST

START_TEST(test_an_engine_that_is_not_started_is_unhealthy)
{
    begin(0);
    AWAIT(li_engine_check_backends(engine, &why) != LI_OK);
    check_contains(why.text, "li_engine_start");
    end(0, 0);
}
END_TEST

START_TEST(test_keys_keep_their_order)
{
    static const int n_keys[] = { 1, 7, 1000 };

    reads_event = _i % 2;
    begin(16);
    send_records(5000, n_keys[_i / 2]);
    end(5000, 5000);
}
END_TEST

START_TEST(test_a_slow_record_among_quick_ones_delays_only_its_key)
{
    blocked_from = blocked_to = 3000;
    begin(4);
    send_records(6000, 1000);
    AWAIT(n_done == 5997 && committed() == 3000);
    end(6000, 6000);
}
END_TEST

static atomic_int is_probing;

static void *probe(void *unused)
{
    while (is_probing)
        li_engine_check_backends(engine, NULL);
    return unused;
}

/* A health check takes the mapping's turn on its own thread. */
START_TEST(test_a_health_check_does_not_cut_a_stop_short)
{
    pthread_t thread;

    blocked_to = 0;
    begin(4);
    send_records(80, 2);
    AWAIT(n_done == 40);
    is_probing = 1;
    ck_assert_int_eq(pthread_create(&thread, NULL, probe, NULL), 0);
    ck_assert_int_eq(li_engine_stop(engine, 0, NULL, NULL), LI_E_TIMEOUT);
    open_gate();
    WAIT_WHILE(li_engine_stop(engine, 0, NULL, NULL) != LI_OK)
        sched_yield();
    is_probing = 0;
    pthread_join(thread, NULL);
    ck_assert_int_eq(committed(), 80);
    end(80, 80);
}
END_TEST

/* Record 0 holds up records 2, 4 and 6, while 1, 3 and 5 finish. */
START_TEST(test_a_stop_fills_the_gaps_and_starts_nothing_else)
{
    blocked_to = 0;
    begin(4);
    send_records(7, 2);
    AWAIT(n_done == 3 && n_begun == 4);
    ck_assert_int_eq(li_engine_stop(engine, 0, NULL, NULL), LI_E_TIMEOUT);
    send_records(10, 10);
    open_gate();
    MUST(li_engine_stop(engine, 60000, NULL, NULL));
    ck_assert_int_eq(committed(), 6);
    end(6, 6);
}
END_TEST

/* The second round shows that the same worker is watched again. */
START_TEST(test_a_late_success_counts)
{
    options.timeout_ms = 300;
    blocked_to = 1;
    begin(1);
    MUST(li_config_set(engine, "limits.max_threads", 1, &why));
    MUST(li_config_set(engine, "mapping.stall_ms", 3600000, &why));
    for (int round = 1; round <= 2; round++) {
        send_records(1, 1);
        AWAIT(li_engine_check_backends(engine, &why) != LI_OK && n_begun > n_done);
        ck_assert_int_eq(n_begun, n_done + 1);
        pthread_rwlock_unlock(&gate);
        AWAIT(committed() == round);
        pthread_rwlock_wrlock(&gate);
    }
    end(2, 2);
}
END_TEST

Suite *suite_consume_threads(void);
Suite *suite_consume_threads(void)
{
    Suite *suite = suite_create("consume_threads");
    TCase *tcase = tcase_create("threads");

    tcase_add_test(tcase, test_each_of_many_workers_gets_a_record);
    tcase_add_loop_test(tcase, test_keys_keep_their_order, 0, 6);
    tcase_add_test(tcase, test_a_slow_record_among_quick_ones_delays_only_its_key);
    tcase_add_test(tcase, test_a_stop_fills_the_gaps_and_starts_nothing_else);
    tcase_add_test(tcase, test_a_late_success_counts);
    tcase_add_loop_test(tcase, test_a_health_check_does_not_cut_a_stop_short, 0, 5);
    tcase_add_test(tcase, test_an_engine_that_is_not_started_is_unhealthy);
    suite_add_tcase(suite, tcase);
    return suite;
}
