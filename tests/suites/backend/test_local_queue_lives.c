/* test_local_queue_lives.c - local queues in a durable store, over several lives of the process. */
#include "support/fixture.h"

#include <pthread.h>

#include "support/place.h"

enum { QUEUE_AND_STORE, STORE_ALONE, STORE_WITHOUT_SUBMIT };

typedef struct lives {
    li_clock *clock;
    li_engine *engine;
    uint64_t wall_ms;
    int64_t set_ms; /* by which the clock is set between lives */
    script script;
    li_io io; /* of the file, which notes each sync */
    li_io_ops io_ops;
    int with;        /* of the file */
    int has_threads; /* and a real clock */
    li_store_ops store_ops;
    int n_syncs;
    int keeps_moments; /* a copy of the file after each sync */
    int n_moments;
    li_invocation *running;
} lives;

static lives w;

enum { FIRST_MOMENT = 1000 };

static int32_t sync_file(void *self, int32_t file)
{
    int32_t result = li_io_system()->ops->fdatasync(self, file);

    w.n_syncs++;
    if (w.keeps_moments)
        freeze(here.n, FIRST_MOMENT + w.n_moments++);
    return result;
}

static li_status on_record(void *user, const li_record *record)
{
    (void)user;
    (void)record;
    return LI_OK;
}

static void begin_life(int n)
{
    li_destination d;
    li_clock_virtual_options co = LI_CLOCK_VIRTUAL_OPTIONS_INIT;
    li_engine_options o = LI_ENGINE_OPTIONS_INIT;
    li_sqlite_options file = LI_SQLITE_OPTIONS_INIT;
    li_error err = LI_ERROR_INIT;

    if (w.wall_ms)
        co.wall_ms = w.wall_ms + (uint64_t)w.set_ms;
    ck_assert_int_eq(w.has_threads ? li_clock_real_new(NULL, &w.clock) : li_clock_virtual_new(NULL, &co, &w.clock),
                     LI_OK);
    w.io_ops = *li_io_system()->ops;
    w.io_ops.fdatasync = sync_file;
    w.io.ops = &w.io_ops;
    w.io.self = li_io_system()->self;
    file.path = li_z(file_of(n, ""));
    file.io = &w.io;
    ck_assert_msg(li_sqlite_open(&file, w.with == STORE_ALONE ? NULL : &o.queue, &o.store, &err) == LI_OK, "%s",
                  err.text);
    if (w.with == STORE_WITHOUT_SUBMIT) {
        w.store_ops = *o.store.ops;
        w.store_ops.size = offsetof(li_store_ops, submit);
        o.store.ops = &w.store_ops;
    }
    o.clock = w.clock;
    ck_assert_msg(li_engine_new(&w.engine, &o, &err) == LI_OK, "%s", err.text);
    add_function(w.engine, "f", w.has_threads ? echo : scripted, &w.script); /* a script is for one thread */
    ck_assert_int_eq(li_destination_callback_new(on_record, NULL, &d), LI_OK);
    ck_assert_int_eq(li_destination_add(w.engine, "test://d", LI_Z, &d, NULL), LI_OK);
}

static void end_life(void)
{
    w.wall_ms = li_clock_wall_ms(w.clock);
    ck_assert_int_eq(li_engine_free(w.engine), LI_OK);
    li_clock_free(w.clock);
}

/* The process is killed, and starts again. */
static void die_and_live(void)
{
    freeze(here.n, here.n + 1);
    end_life();
    here.n++;
    begin_life(here.n);
}

static void set_up(void)
{
    set_up_place();
    memset(&w, 0, sizeof w);
    begin_life(here.n);
}

static void tear_down(void)
{
    end_life();
    tear_down_place();
}

static void advance(uint64_t ms)
{
    ck_assert_int_eq(li_clock_advance(w.clock, ms * LI_MS_NS, NULL), LI_OK);
}

static li_local_queue *queue_of(const char *name)
{
    li_local_queue *queue = NULL;

    ck_assert_msg(li_local_queue_find(w.engine, name, LI_Z, &queue) == LI_OK, "there is no queue %s", name);
    return queue;
}

static void post(const char *queue, const char *body)
{
    ck_assert_int_eq(li_local_queue_send(queue_of(queue), body, LI_Z, NULL, 0, NULL), LI_OK);
}

/* The bodies of what can be received now, joined; the last one stands in *m. */
static const char *receive(const char *queue, size_t max, li_local_message *m)
{
    static char text[8000];
    li_local_message messages[16] = { { .size = sizeof messages[0] } };
    size_t n = li_local_queue_receive(queue_of(queue), 0, max, messages), i;

    text[0] = '\0';
    for (i = 0; i < n; i++)
        strncat(text, messages[i].body, messages[i].body_len);
    if (n > 0 && m)
        *m = messages[n - 1];
    return text;
}

/* ---- messages */

START_TEST(test_a_message_that_was_sent_is_there_after_a_crash_with_all_that_it_had)
{
    const li_record_attribute attributes[] = { { li_z("Kind"), li_z("Binary"), { "a\0b", 3 } },
                                               { li_z("AWSTraceHeader"), li_z(LI_ATTRIBUTE_SYSTEM), li_z("Root=1") } };
    li_local_message m = { .size = sizeof m };
    uint64_t sent_ms = li_engine_now_ms(w.engine);
    li_id id;

    add_queue(w.engine, "q");
    ck_assert_int_eq(li_local_queue_send(queue_of("q"), "a\0c", 3, attributes, 2, &id), LI_OK);
    post("q", "");
    advance(5000);
    die_and_live();
    ck_assert_uint_eq(li_local_queue_count(queue_of("q")), 2);
    ck_assert_int_eq(peek_at(queue_of("q"), 0, &m), LI_OK);
    ck_assert_mem_eq(&m.id, &id, sizeof id);
    ck_assert_uint_eq(m.sent_ms, sent_ms);
    ck_assert_uint_eq(m.body_len, 3);
    ck_assert_mem_eq(m.body, "a\0c", 4);
    ck_assert_uint_eq(m.n_attributes, 1);
    ck_assert_uint_eq(m.n_system, 1);
    ck_assert_str_eq(m.attributes[0].type.ptr, "Binary");
    ck_assert_uint_eq(m.attributes[0].value.len, 3);
    ck_assert_mem_eq(m.attributes[0].value.ptr, "a\0b", 3);
    ck_assert_str_eq(m.attributes[1].value.ptr, "Root=1");
    ck_assert_int_eq(peek_at(queue_of("q"), 1, &m), LI_OK);
    ck_assert_uint_eq(m.body_len, 0);
}
END_TEST

START_TEST(test_esm_78_a_message_that_was_received_comes_back_after_its_time_out_also_in_the_next_life)
{
    li_local_message m = { .size = sizeof m };

    add_queue(w.engine, "q");
    post("q", "a");
    post("q", "b");
    ck_assert_str_eq(receive("q", 1, &m), "a");
    advance(10000);
    die_and_live();
    ck_assert_uint_eq(li_local_queue_count(queue_of("q")), 2);
    ck_assert_str_eq(receive("q", 9, NULL), "b");
    advance(19999);
    die_and_live();
    ck_assert_str_eq(receive("q", 9, NULL), "");
    advance(1);
    ck_assert_str_eq(receive("q", 9, &m), "a");
    ck_assert_uint_eq(m.receive_count, 2);
    ck_assert_uint_eq(m.sent_ms, m.first_received_ms);
    ck_assert_int_eq(li_local_queue_change_visibility(queue_of("q"), &m.receipt, 0), LI_OK);
    die_and_live();
    ck_assert_str_eq(receive("q", 9, &m), "a");
    ck_assert_uint_eq(m.receive_count, 3);
}
END_TEST

static int32_t respond_later(li_invocation *invocation, const li_batch_record *record, void *user)
{
    (void)record;
    (void)user;
    w.running = invocation;
    return LI_PENDING;
}

/* A mapping receives its message for the function's whole timeout. A consumer extends a short visibility timeout. */
START_TEST(test_esm_82_after_a_kill_a_running_message_returns_within_the_queues_own_timeout)
{
    enum { MAPPING, CONSUMER };

    add_queue(w.engine, "q");
    ck_assert_int_eq(li_config_set(w.engine, "limits.timeout_max_ms", LI_JOBS_TIMEOUT_MS, NULL), LI_OK);
    if (_i == MAPPING) {
        ck_assert_int_eq(li_function_add_records(w.engine, "long", respond_later, NULL, NULL), LI_OK);
        ck_assert_int_eq(li_function_set_option(w.engine, "long", LI_OPTION_TIMEOUT_MS, LI_JOBS_TIMEOUT_MS, NULL, NULL),
                         LI_OK);
        ck_assert_int_eq(li_function_on_queue(w.engine, "long", "q", NULL, NULL), LI_OK);
    } else {
        ck_assert_int_eq(li_consume(w.engine, NULL, NULL, "q", respond_later, NULL, NULL, NULL), LI_OK);
    }
    post("q", "a");
    advance(65000);
    ck_assert_str_eq(receive("q", 9, NULL), "");

    freeze(here.n, here.n + 1);
    ck_assert_int_eq(li_batch_respond(w.running), LI_DONE); /* the next run opens the copy, where it is in flight */
    advance(0);
    end_life();
    begin_life(++here.n);
    advance(30000);
    ck_assert_str_eq(receive("q", 9, NULL), "a");
}
END_TEST

START_TEST(test_a_message_that_was_sent_for_later_waits_on_in_the_next_life)
{
    add_queue(w.engine, "q");
    ck_assert_int_eq(li_local_queue_send_later(queue_of("q"), 5000, "late", LI_Z, NULL, 0, NULL), LI_OK);
    advance(2000);
    die_and_live();
    ck_assert_str_eq(receive("q", 9, NULL), "");
    advance(3000);
    ck_assert_str_eq(receive("q", 9, NULL), "late");
}
END_TEST

START_TEST(test_a_queue_has_its_delay_in_the_next_life)
{
    li_local_queue_options o = LI_LOCAL_QUEUE_OPTIONS_INIT;

    o.name = li_z("dead");
    ck_assert_int_eq(li_local_queue_new(w.engine, &o, NULL, NULL), LI_OK);
    o.name = li_z("slow");
    o.delay_ms = 5000;
    o.dead_letter_queue = li_z("dead");
    o.max_receive_count = 3;
    ck_assert_int_eq(li_local_queue_new(w.engine, &o, NULL, NULL), LI_OK);
    die_and_live();
    ck_assert_uint_eq(li_local_queue_get_delay_ms(queue_of("slow")), 5000);
    post("slow", "a");
    ck_assert_str_eq(receive("slow", 9, NULL), "");
    advance(5000);
    ck_assert_str_eq(receive("slow", 9, NULL), "a");
}
END_TEST

START_TEST(test_a_clock_that_was_set_back_hides_no_message_for_longer)
{
    add_queue(w.engine, "q");
    post("q", "a");
    receive("q", 1, NULL);
    advance(1000);
    w.set_ms = -86400000;
    die_and_live();
    advance(30000);
    ck_assert_str_eq(receive("q", 9, NULL), "a");
}
END_TEST

START_TEST(test_a_message_that_was_deleted_does_not_come_back)
{
    li_local_message m = { .size = sizeof m };
    int i;

    add_queue(w.engine, "q");
    for (i = 0; i < 3; i++)
        post("q", i == 0 ? "a" : i == 1 ? "b" : "c");
    receive("q", 1, &m);
    ck_assert_int_eq(li_local_queue_delete(queue_of("q"), &m.receipt), LI_OK);
    die_and_live();
    ck_assert_str_eq(receive("q", 9, NULL), "bc");
    post("q", "d");
    li_local_queue_purge(queue_of("q"));
    post("q", "e");
    die_and_live();
    ck_assert_uint_eq(li_local_queue_count(queue_of("q")), 1);
    ck_assert_str_eq(receive("q", 9, NULL), "e");
}
END_TEST

/* Its count was written after its removal: somebody received it while it was purged. */
START_TEST(test_the_count_of_a_message_that_is_gone_is_no_other_messages)
{
    li_store_host host = { .size = sizeof host, .is_virtual = 1 };
    li_local_message m = { .size = sizeof m };
    li_store_change change;
    char count[32] = { 7 };
    li_store store;

    add_queue(w.engine, "q");
    end_life();
    ck_assert_int_eq(open_file(here.n, NULL, &store, NULL), LI_OK);
    ck_assert_int_eq(store.ops->open(store.self, &host, NULL), LI_OK);
    memset(&change, 0, sizeof change);
    change.table.ptr = "message";
    change.table.len = 7;
    change.key.ptr = "q:0000000000000002.";
    change.key.len = 19;
    change.value.ptr = count;
    change.value.len = sizeof count;
    ck_assert_int_eq(store.ops->write(store.self, &change, 1, NULL), LI_OK);
    store.ops->close(store.self);
    store.ops->free(store.self);
    begin_life(here.n);
    post("q", "a");
    post("q", "b");
    die_and_live();
    ck_assert_str_eq(receive("q", 2, &m), "ab");
    ck_assert_uint_eq(m.receive_count, 1);
}
END_TEST

START_TEST(test_a_message_received_too_often_is_in_one_of_both_queues_at_each_moment)
{
    li_local_queue_options o = LI_LOCAL_QUEUE_OPTIONS_INIT;
    li_local_message m = { .size = sizeof m };
    int i, n;

    add_queue(w.engine, "dead");
    o.name = li_z("q");
    o.max_receive_count = 1;
    o.dead_letter_queue = li_z("dead");
    ck_assert_int_eq(li_local_queue_new(w.engine, &o, NULL, NULL), LI_OK);
    post("q", "a");
    w.keeps_moments = 1;
    ck_assert_str_eq(receive("q", 1, NULL), "a");
    advance(30000);
    ck_assert_str_eq(receive("q", 1, NULL), "");
    ck_assert_str_eq(receive("dead", 1, &m), "a");
    w.keeps_moments = 0;
    end_life();
    for (i = 0, n = w.n_moments; i < n; i++) {
        begin_life(FIRST_MOMENT + i);
        ck_assert_uint_eq(li_local_queue_count(queue_of("q")) + li_local_queue_count(queue_of("dead")), 1);
        advance(60000);
        receive("q", 1, NULL);
        advance(60000);
        receive("q", 1, NULL); /* the rule is there too */
        ck_assert_str_eq(receive("dead", 1, NULL), "a");
        end_life();
    }
    ck_assert_int_ge(n, 3);
    begin_life(here.n);
}
END_TEST

/* ---- queues */

START_TEST(test_a_program_makes_its_queue_in_each_life_and_once)
{
    li_local_queue_options o = LI_LOCAL_QUEUE_OPTIONS_INIT;
    li_local_queue *queue = NULL;

    o.name = li_z("q");
    o.max_messages = UINT64_MAX;
    o.visibility_timeout_ms = 5000;
    ck_assert_int_eq(li_local_queue_new(w.engine, &o, NULL, NULL), LI_OK);
    ck_assert_int_eq(li_local_queue_new(w.engine, &o, NULL, NULL), LI_E_CONFLICT);
    post("q", "a");
    die_and_live();
    ck_assert_uint_eq(li_local_queue_get_visibility_timeout_ms(queue_of("q")), 5000);
    o.visibility_timeout_ms = 7000;
    ck_assert_int_eq(li_local_queue_new(w.engine, &o, &queue, NULL), LI_OK);
    ck_assert_ptr_eq(queue, queue_of("q"));
    ck_assert_uint_eq(li_local_queue_get_visibility_timeout_ms(queue), 7000);
    ck_assert_str_eq(receive("q", 9, NULL), "a");
    ck_assert_int_eq(li_local_queue_new(w.engine, &o, NULL, NULL), LI_E_CONFLICT);
    die_and_live();
    ck_assert_uint_eq(li_local_queue_get_visibility_timeout_ms(queue_of("q")), 7000);
    post("q", "b");
}
END_TEST

START_TEST(test_dead_letters_go_in_no_circle_of_queues_from_two_lives)
{
    li_local_queue_options o = LI_LOCAL_QUEUE_OPTIONS_INIT;

    add_queue(w.engine, "b");
    o.name = li_z("a");
    o.dead_letter_queue = li_z("b");
    ck_assert_int_eq(li_local_queue_new(w.engine, &o, NULL, NULL), LI_OK);
    die_and_live();
    o.name = li_z("b");
    o.dead_letter_queue = li_z("a");
    ck_assert_int_eq(li_local_queue_new(w.engine, &o, NULL, NULL), LI_E_INVALID);
    o.dead_letter_queue = li_z("b");
    ck_assert_int_eq(li_local_queue_new(w.engine, &o, NULL, NULL), LI_E_INVALID);
}
END_TEST

/* ---- what is delivered there */

static void deliver_to(const char *on_success, const char *on_failure)
{
    world on = { w.clock, w.engine, w.script };

    configure(&on, "f", 0, -1, on_success, on_failure);
}

static void submit(int n)
{
    while (n-- > 0)
        ck_assert_int_eq(li_invoke_event(w.engine, "f", LI_Z, "{\"a\":1}", LI_Z, NULL, NULL, NULL), LI_OK);
}

START_TEST(test_rel_7_an_event_is_queued_or_its_record_is_at_each_moment)
{
    li_event_counts c = LI_EVENT_COUNTS_INIT;
    int i, n;

    add_queue(w.engine, "failed");
    deliver_to(NULL, QUEUE "failed");
    w.script.fail_times = -1;
    submit(1);
    w.keeps_moments = 1;
    ck_assert_int_eq(li_engine_run_until_idle(w.engine, NULL), LI_OK);
    ck_assert_uint_eq(li_local_queue_count(queue_of("failed")), 1);
    w.keeps_moments = 0;
    end_life();
    for (i = 0, n = w.n_moments; i < n; i++) {
        begin_life(FIRST_MOMENT + i);
        ck_assert_int_eq(li_event_count(w.engine, &c), LI_OK);
        ck_assert_uint_ge(c.pending + li_local_queue_count(queue_of("failed")), 1);
        ck_assert_int_eq(li_engine_run_until_idle(w.engine, NULL), LI_OK);
        ck_assert_uint_ge(li_local_queue_count(queue_of("failed")), 1);
        check_conservation(w.engine);
        end_life();
    }
    ck_assert_int_ge(n, 2);
    begin_life(here.n);
}
END_TEST

START_TEST(test_records_of_many_events_are_written_together)
{
    int elsewhere;

    add_queue(w.engine, "done");
    deliver_to("test://d", NULL);
    submit(100);
    w.n_syncs = 0;
    ck_assert_int_eq(li_engine_run_until_idle(w.engine, NULL), LI_OK);
    elsewhere = w.n_syncs;
    deliver_to(QUEUE "done", NULL);
    submit(100);
    w.n_syncs = 0;
    ck_assert_int_eq(li_engine_run_until_idle(w.engine, NULL), LI_OK);
    ck_assert_uint_eq(li_local_queue_count(queue_of("done")), 100);
    ck_assert_int_eq(w.n_syncs, elsewhere + 1);
}
END_TEST

static void begin_anew(int with, int has_threads)
{
    end_life();
    here.n++;
    w.with = with;
    w.has_threads = has_threads;
    begin_life(here.n);
    add_queue(w.engine, "done");
    deliver_to(QUEUE "done", NULL);
}

static struct {
    pthread_mutex_t lock;
    pthread_cond_t changed;
} heard = { PTHREAD_MUTEX_INITIALIZER, PTHREAD_COND_INITIALIZER };

static void on_change(void *user)
{
    (void)user;
    pthread_mutex_lock(&heard.lock);
    pthread_cond_signal(&heard.changed);
    pthread_mutex_unlock(&heard.lock);
}

/* Until so many records are there. */
static void run(uint64_t n)
{
    if (!w.has_threads) {
        ck_assert_int_eq(li_engine_run_until_idle(w.engine, NULL), LI_OK);
        return;
    }
    ck_assert_int_eq(li_local_queue_listen(queue_of("done"), on_change, &heard), LI_OK);
    ck_assert_int_eq(li_engine_start(w.engine, 3, NULL), LI_OK);
    pthread_mutex_lock(&heard.lock);
    while (li_local_queue_visible(queue_of("done")) < n)
        pthread_cond_wait(&heard.changed, &heard.lock);
    pthread_mutex_unlock(&heard.lock);
    ck_assert_int_eq(li_engine_stop(w.engine, 10000, NULL, NULL), LI_OK);
    /* the last events may be between record and end */
    ck_assert_int_eq(li_engine_run_until_idle(w.engine, NULL), LI_OK);
}

/* Nobody flushes a queue in memory: the store writes at once. */
START_TEST(test_records_are_kept_by_a_store_without_its_queue)
{
    begin_anew(STORE_ALONE, _i);
    submit(3);
    run(3);
    die_and_live();
    ck_assert_uint_eq(li_local_queue_count(queue_of("done")), 3);
}
END_TEST

START_TEST(test_rel_7_records_are_kept_while_threads_write_and_read_them)
{
    li_local_message m = { .size = sizeof m };
    int n = 0;

    begin_anew(QUEUE_AND_STORE, 1);
    submit(200);
    run(200);
    while (receive("done", 1, &m)[0] && n++ < 150)
        ck_assert_int_eq(li_local_queue_delete(queue_of("done"), &m.receipt), LI_OK);
    die_and_live();
    ck_assert_uint_eq(li_local_queue_count(queue_of("done")), 50);
}
END_TEST

START_TEST(test_a_store_without_submit_has_settings_and_no_messages)
{
    li_local_queue *queue;

    begin_anew(STORE_WITHOUT_SUBMIT, 0);
    submit(1);
    run(1);
    ck_assert_str_ne(receive("done", 1, NULL), "");
    die_and_live();
    ck_assert_int_eq(li_local_queue_find(w.engine, "done", LI_Z, &queue), LI_E_NOT_FOUND);
}
END_TEST

Suite *suite_local_queue_lives(void);

Suite *suite_local_queue_lives(void)
{
    Suite *suite = suite_create("local_queue_lives");
    TCase *tcase = tcase_create("messages");

    tcase_add_checked_fixture(tcase, set_up, tear_down);
    tcase_add_test(tcase, test_a_message_that_was_sent_is_there_after_a_crash_with_all_that_it_had);
    tcase_add_test(tcase, test_esm_78_a_message_that_was_received_comes_back_after_its_time_out_also_in_the_next_life);
    tcase_add_loop_test(tcase, test_esm_82_after_a_kill_a_running_message_returns_within_the_queues_own_timeout, 0, 2);
    tcase_add_test(tcase, test_a_message_that_was_sent_for_later_waits_on_in_the_next_life);
    tcase_add_test(tcase, test_a_queue_has_its_delay_in_the_next_life);
    tcase_add_test(tcase, test_a_clock_that_was_set_back_hides_no_message_for_longer);
    tcase_add_test(tcase, test_a_message_that_was_deleted_does_not_come_back);
    tcase_add_test(tcase, test_the_count_of_a_message_that_is_gone_is_no_other_messages);
    tcase_add_test(tcase, test_a_message_received_too_often_is_in_one_of_both_queues_at_each_moment);
    suite_add_tcase(suite, tcase);
    tcase = tcase_create("queues");
    tcase_add_checked_fixture(tcase, set_up, tear_down);
    tcase_add_test(tcase, test_a_program_makes_its_queue_in_each_life_and_once);
    tcase_add_test(tcase, test_dead_letters_go_in_no_circle_of_queues_from_two_lives);
    suite_add_tcase(suite, tcase);
    tcase = tcase_create("records");
    tcase_add_checked_fixture(tcase, set_up, tear_down);
    tcase_add_test(tcase, test_rel_7_an_event_is_queued_or_its_record_is_at_each_moment);
    tcase_add_test(tcase, test_records_of_many_events_are_written_together);
    tcase_add_loop_test(tcase, test_records_are_kept_by_a_store_without_its_queue, 0, 2);
    tcase_add_test(tcase, test_rel_7_records_are_kept_while_threads_write_and_read_them);
    tcase_add_test(tcase, test_a_store_without_submit_has_settings_and_no_messages);
    suite_add_tcase(suite, tcase);
    return suite;
}
