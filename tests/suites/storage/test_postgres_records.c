/* test_postgres_records.c - a finished record stays finished when its batch meets a shutdown or a short visibility
 * timeout (ESM-365..368), on a real clock. Each test runs on PostgreSQL and SQLite, and some also in memory. */
#include <lambdainvoke/consume.h>
#include <lambdainvoke/jobs.h>
#include <lambdainvoke/postgres.h>
#include <stdatomic.h>

#include "support/fixture.h"
#include "support/place.h"
#include "support/postgres.h"
#include "support/wait.h"

#include "support/lettered.h"

enum { POSTGRES, SQLITE, MEMORY };
enum { SHORT_MS = 3000, LONG_MS = 30000 };

/* PostgreSQL has no local streams. */
static const struct {
    int storage, kind;
} cases[] = { { POSTGRES, STANDARD }, { POSTGRES, FIFO },   { SQLITE, STANDARD }, { SQLITE, FIFO },
              { SQLITE, STREAM },     { MEMORY, STANDARD }, { MEMORY, FIFO },     { MEMORY, STREAM } };
enum { N_STORED_QUEUES = 4, N_STORED_CASES = 5, N_CASES = sizeof cases / sizeof cases[0] };

static pg_server server;
static atomic_int is_released;
static char blocking; /* this letter waits until it is released */
static char pausing;  /* this letter pauses the function */
static int takes_ms;

static int32_t ship(li_invocation *invocation, const li_batch_record *record, void *user)
{
    char letter = note_letter(record);

    (void)invocation;
    (void)user;
    if (letter == pausing)
        ck_assert_int_eq(li_function_pause(shop.engine, "ship", LI_Z, NULL), LI_OK);
    poll(NULL, 0, takes_ms);
    while (letter == blocking && !is_released)
        poll(NULL, 0, 5);
    return LI_DONE;
}

static int32_t loop(li_invocation *invocation, void *environment, void *user)
{
    const li_batch_record *record;

    (void)environment;
    while ((record = li_batch_next(invocation)) != NULL)
        ship(invocation, record, user);
    return LI_DONE;
}

static int32_t each(li_invocation *invocation, void *environment, void *user)
{
    (void)environment;
    return li_batch_each(invocation, ship, user);
}

static void open_engine(int test_case)
{
    static const li_logger silent = { NULL, NULL };
    int storage = cases[test_case].storage;

    if (storage == POSTGRES)
        MUST(li_jobs_open(&shop.engine, li_part_postgres(), pg_uri(&server, "&ttl=1000"), &silent, NULL, &err));
    else if (storage == SQLITE)
        MUST(li_jobs_open(&shop.engine, li_part_sqlite(), file_of(0, ""), &silent, NULL, &err));
    else
        MUST(li_jobs_open(&shop.engine, NULL, NULL, &silent, NULL, &err));
}

/* One receive is all that a message has, so any that is wasted shows. */
static void open_shop(int test_case, li_handler handler, uint32_t timeout_ms)
{
    open_engine(test_case);
    MUST(li_function_add(shop.engine, "ship", handler, NULL, &err));
    add_source(cases[test_case].kind, 1, timeout_ms);
    map_source(timeout_ms);
}

static void start_until_c_blocks(void)
{
    blocking = 'c';
    send_letters("abcde");
    MUST(li_engine_start(shop.engine, 1, &err));
    WAIT_UNTIL(count_runs('c') > 0);
}

static void close_shop(void)
{
    MUST(li_engine_shutdown(shop.engine, 0, NULL, &err));
    ck_assert(shop.kind == STREAM || li_local_queue_count(shop.queue) == 0);
    ck_assert(shop.kind == STREAM || li_local_queue_count(shop.dead_letters) == 0);
    MUST(li_engine_free(shop.engine));
}

/* A standard queue may change their order. */
static void check_runs(const char *letters)
{
    for (const char *at = letters; *at; at++)
        WAIT_UNTIL(count_runs(*at) > 0);
    close_shop();
    ck_assert_msg(strlen(shop.seen) == strlen(letters), "%s has run, and not %s", shop.seen, letters);
    if (shop.kind != STANDARD)
        ck_assert_str_eq(shop.seen, letters);
}

static void check_next_run(int test_case, const char *letters)
{
    memset(shop.seen, 0, sizeof shop.seen);
    blocking = 0;
    open_shop(test_case, each, LONG_MS);
    MUST(li_engine_start(shop.engine, 1, &err));
    check_runs(letters);
}

static void await_child(pid_t child)
{
    int ending;

    ck_assert_int_eq(waitpid(child, &ending, 0), child);
    ck_assert_int_eq(ending, 0);
}

START_TEST(test_esm_368_a_shutdown_starts_no_record_and_the_others_use_no_receive)
{
    int test_case = _i % N_STORED_CASES;

    open_shop(test_case, _i < N_STORED_CASES ? each : loop, LONG_MS);
    start_until_c_blocks();
    li_engine_drain(shop.engine);
    is_released = 1;
    MUST(li_engine_shutdown(shop.engine, 0, NULL, &err));
    ck_assert_str_eq(shop.seen, "abc");
    MUST(li_engine_free(shop.engine));
    check_next_run(test_case, "de");
}
END_TEST

static void note_lag(void *lag, const li_partition_progress *progress)
{
    *(int64_t *)lag = progress->lag;
}

static int has_left(int64_t n_records)
{
    int64_t lag = -1;

    if (shop.kind != STREAM)
        return (int64_t)li_local_queue_count(shop.queue) == n_records;
    MUST(li_mapping_progress(shop.engine, NULL, 0, note_lag, &lag, &err));
    return lag == n_records;
}

START_TEST(test_esm_365_finished_records_survive_a_shutdown_that_a_later_one_outlasts)
{
    pid_t child = fork();

    if (child == 0) {
        open_shop(_i, each, LONG_MS);
        start_until_c_blocks();
        li_engine_drain(shop.engine);
        WAIT_UNTIL(has_left(3));
        _exit(li_engine_shutdown(shop.engine, 200, NULL, NULL) == LI_E_TIMEOUT ? 0 : 1);
    }
    await_child(child);
    check_next_run(_i, "cde");
}
END_TEST

static int32_t ship_slowly(li_invocation *invocation, const li_batch_record *record, void *user)
{
    (void)user;
    li_invocation_simulate(invocation, LI_SECOND_NS);
    return note_letter(record) == 'c' ? LI_FAILED : LI_DONE;
}

/* On a virtual clock that stands still, nothing but the shutdown makes the mapping look at its running batch. */
START_TEST(test_a_shutdown_settles_the_finished_records_as_it_begins)
{
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;

    MUST(li_clock_virtual_new(NULL, NULL, &options.clock));
    MUST(li_jobs_open(&shop.engine, li_part_sqlite(), file_of(0, ""), NULL, &options, &err));
    MUST(li_function_add_records(shop.engine, "ship", ship_slowly, NULL, &err));
    add_source(_i, 1, LONG_MS);
    map_source(LONG_MS);
    send_letters("abc");
    MUST(li_clock_advance(options.clock, LI_MS_NS, NULL));
    ck_assert(has_left(3));
    li_engine_drain(shop.engine);
    MUST(li_clock_advance(options.clock, LI_MS_NS, NULL));
    ck_assert(has_left(1));
    MUST(li_clock_advance(options.clock, 3 * LI_SECOND_NS, NULL));
    MUST(li_engine_free(shop.engine));
    MUST(li_clock_free(options.clock));
}
END_TEST

START_TEST(test_a_slow_batch_settles_its_finished_records_while_it_runs)
{
    open_shop(_i, each, LONG_MS);
    start_until_c_blocks();
    WAIT_UNTIL(has_left(3));
    is_released = 1;
    check_runs("abcde");
}
END_TEST

/* The look that settles a and b comes after the pause, because they end only then. */
START_TEST(test_a_pause_ends_a_slow_batch_after_its_running_record)
{
    open_shop(_i, each, LONG_MS);
    pausing = 'a';
    start_until_c_blocks();
    WAIT_UNTIL(has_left(3));
    is_released = 1;
    WAIT_UNTIL(has_left(2));
    ck_assert_str_eq(shop.seen, "abc");
    MUST(li_function_resume(shop.engine, "ship", LI_Z, &err));
    check_runs("abcde");
}
END_TEST

/* Without workers, the handler's thread has to extend the visibility timeout. */
START_TEST(test_esm_366_a_batch_outlasts_the_timeout_and_the_visibility_timeout)
{
    int has_workers = _i % 3 != 0;

    takes_ms = SHORT_MS / 4;
    open_shop(_i, each, SHORT_MS);
    send_letters("abcde");
    if (has_workers)
        MUST(li_engine_start(shop.engine, 2, &err));
    WAIT_WHILE(!has_workers && count_runs('e') == 0) {
        MUST(li_engine_step(shop.engine, NULL));
        poll(NULL, 0, 5);
    }
    check_runs("abcde");
}
END_TEST

/* One of the handlers is NULL. */
static void open_consumer(int test_case, li_record_handler handler, li_handler batch_handler, uint32_t timeout_ms)
{
    li_consume_options options = LI_CONSUME_OPTIONS_INIT;

    options.batch_size = 5;
    options.batch_wait_ms = 100;
    options.batch_handler = batch_handler;
    options.parallel = 1;
    options.timeout_ms = timeout_ms;
    open_engine(test_case);
    add_source(cases[test_case].kind, 10, LONG_MS);
    MUST(li_consume(shop.engine, NULL, NULL, li_local_queue_get_name(shop.queue), handler, &options, NULL, &err));
}

START_TEST(test_the_batch_of_a_consumer_starts_no_record_in_a_shutdown)
{
    int test_case = _i % N_STORED_QUEUES;
    int has_loop = _i >= N_STORED_QUEUES;

    open_consumer(test_case, has_loop ? NULL : ship, has_loop ? loop : NULL, LONG_MS);
    start_until_c_blocks();
    li_engine_drain(shop.engine);
    is_released = 1;
    MUST(li_engine_shutdown(shop.engine, 0, NULL, &err));
    ck_assert_str_eq(shop.seen, "abc");
    MUST(li_engine_free(shop.engine));
    check_next_run(test_case, "de");
}
END_TEST

static int32_t ship_early_in_batch(li_invocation *invocation, const li_batch_record *record, void *user)
{
    ck_assert_uint_lt(record->index, 3);
    return ship(invocation, record, user);
}

/* The visibility timeouts are extended only between its calls. */
START_TEST(test_a_consumer_without_workers_ends_a_slow_batch_early)
{
    takes_ms = 400;
    open_consumer(_i, ship_early_in_batch, NULL, 1000);
    send_letters("abcde");
    WAIT_WHILE(li_local_queue_count(shop.queue) > 0) {
        MUST(li_engine_step(shop.engine, NULL));
        poll(NULL, 0, 5);
    }
    check_runs("abcde");
}
END_TEST

static int32_t occupy_worker(li_invocation *invocation, void *environment, void *user)
{
    (void)invocation;
    (void)environment;
    *(atomic_int *)user = 1;
    while (!is_released)
        poll(NULL, 0, 5);
    return LI_DONE;
}

static void note_polled(void *n, const li_mapping_info *info)
{
    *(uint64_t *)n = info->polled;
}

static uint64_t count_polled(void)
{
    uint64_t n = 0;

    li_mapping_each(shop.engine, note_polled, &n);
    return n;
}

/* Visible messages are what another process would get. */
START_TEST(test_batches_that_get_no_worker_return_to_their_queue_and_use_no_receive)
{
    static atomic_int is_busy;
    uint64_t n_polled;

    shop.spec.batch_size = 2;
    open_shop(_i, each, SHORT_MS);
    MUST(li_jobs_register(shop.engine, "export", occupy_worker, &is_busy, &err));
    MUST(li_engine_start(shop.engine, 1, &err));
    MUST(li_invoke_event(shop.engine, "export", LI_Z, "{}", 2, NULL, NULL, &err));
    WAIT_UNTIL(is_busy);
    send_letters("abcdefghijkl");
    WAIT_UNTIL(count_polled() > 0);
    WAIT_UNTIL(li_local_queue_visible(shop.queue) == 12);
    n_polled = count_polled();
    poll(NULL, 0, SHORT_MS / 2);
    ck_assert_uint_eq(count_polled(), n_polled);
    is_released = 1;
    check_runs("abcdefghijkl");
}
END_TEST

/* Until the record has run, each job lasts longer than a batch waits for a worker. */
static int32_t outlast_patience(li_invocation *invocation, void *environment, void *n_started)
{
    (void)invocation;
    (void)environment;
    ++*(atomic_int *)n_started;
    if (count_runs('a') == 0)
        poll(NULL, 0, SHORT_MS);
    return LI_DONE;
}

START_TEST(test_a_batch_with_a_window_gets_its_turn_in_a_backlog_of_long_jobs)
{
    enum { N_JOBS = 8 };
    static atomic_int n_started;

    shop.spec.batch_size = 2;
    shop.spec.window_ms = 100;
    open_shop(_i, each, SHORT_MS);
    MUST(li_jobs_register(shop.engine, "export", outlast_patience, &n_started, &err));
    for (int i = 0; i < N_JOBS; i++)
        MUST(li_invoke_event(shop.engine, "export", LI_Z, "{}", 2, NULL, NULL, &err));
    MUST(li_engine_start(shop.engine, 1, &err));
    WAIT_UNTIL(n_started > 0);
    send_letters("a");
    WAIT_UNTIL(n_started == N_JOBS);
    ck_assert_int_eq(count_runs('a'), 1);
    check_runs("a");
}
END_TEST

static int32_t fail_a_once(li_invocation *invocation, const li_batch_record *record, void *user)
{
    ship(invocation, record, user);
    return record->value.ptr[0] == 'a' && count_runs('a') == 1 ? LI_FAILED : LI_DONE;
}

/* In a FIFO queue, b waits for the failed a, and d for the hung c. */
START_TEST(test_a_hung_record_does_not_hold_its_unstarted_and_failed_neighbors)
{
    static const char letters[] = "abcde";
    static const char groups[] = "11223";

    open_engine(_i);
    MUST(li_function_add_records(shop.engine, "ship", fail_a_once, NULL, &err));
    add_source(cases[_i].kind, 2, 1000);
    map_source(1000);
    blocking = 'c';
    if (shop.kind == STANDARD)
        send_letters(letters);
    for (int i = 0; shop.kind == FIFO && letters[i]; i++)
        MUST(send_to_group(shop.queue, &groups[i], 1, &letters[i], 1, &letters[i], 1));
    MUST(li_engine_start(shop.engine, 2, &err));
    WAIT_UNTIL(count_runs('a') == 2 && count_runs('b') == 1 && count_runs('e') == 1);
    ck_assert(shop.kind == STANDARD || count_runs('d') == 0);
    is_released = 1;
    WAIT_UNTIL(has_left(0));
    close_shop();
    ck_assert_uint_eq(strlen(shop.seen), 6);
    ck_assert(shop.kind == STANDARD || strrchr(shop.seen, 'a') < strchr(shop.seen, 'b'));
    for (const char *at = "bcde"; *at; at++)
        ck_assert_uint_eq(shop.attempts[*at - 'a'], 1);
}
END_TEST

START_TEST(test_the_finished_records_of_a_consumer_survive_a_shutdown_that_a_later_one_outlasts)
{
    pid_t child = fork();

    if (child == 0) {
        open_consumer(_i, ship, NULL, LONG_MS);
        start_until_c_blocks();
        li_engine_drain(shop.engine);
        WAIT_UNTIL(has_left(3));
        _exit(li_engine_shutdown(shop.engine, 200, NULL, NULL) == LI_E_TIMEOUT ? 0 : 1);
    }
    await_child(child);
    open_engine(_i);
    add_source(cases[_i].kind, 10, LONG_MS);
    ck_assert(has_left(3));
    MUST(li_engine_free(shop.engine));
}
END_TEST

START_TEST(test_the_slow_batch_of_a_consumer_acknowledges_its_finished_records_while_it_runs)
{
    open_consumer(_i, ship, NULL, LONG_MS);
    start_until_c_blocks();
    WAIT_UNTIL(has_left(3));
    is_released = 1;
    check_runs("abcde");
}
END_TEST

static void set_up(void)
{
    pg_ask(&server, "SET client_min_messages = error; DROP SCHEMA IF EXISTS lambdainvoke CASCADE");
    set_up_place();
}

static void start_server(void)
{
    ck_assert_int_eq(pg_start(&server), 0);
}

static void stop_server(void)
{
    pg_end(&server);
}

Suite *suite_postgres_records(void);

Suite *suite_postgres_records(void)
{
    Suite *suite = suite_create("postgres_records");
    TCase *c = tcase_create("one server");

    if (!pg_find(&server)) {
        printf("skipped: postgres_records: no PostgreSQL server is installed: make all-deps\n");
        return suite;
    }
    tcase_add_unchecked_fixture(c, start_server, stop_server);
    tcase_add_checked_fixture(c, set_up, tear_down_place);
    tcase_set_timeout(c, 90);
    tcase_add_loop_test(c, test_esm_368_a_shutdown_starts_no_record_and_the_others_use_no_receive, 0,
                        2 * N_STORED_CASES);
    tcase_add_loop_test(c, test_esm_365_finished_records_survive_a_shutdown_that_a_later_one_outlasts, 0,
                        N_STORED_CASES);
    tcase_add_loop_test(c, test_a_slow_batch_settles_its_finished_records_while_it_runs, 0, N_CASES);
    tcase_add_loop_test(c, test_esm_366_a_batch_outlasts_the_timeout_and_the_visibility_timeout, 0, N_CASES);
    tcase_add_loop_test(c, test_the_batch_of_a_consumer_starts_no_record_in_a_shutdown, 0, 2 * N_STORED_QUEUES);
    tcase_add_loop_test(c, test_a_consumer_without_workers_ends_a_slow_batch_early, 2, N_STORED_QUEUES);
    tcase_add_loop_test(c, test_batches_that_get_no_worker_return_to_their_queue_and_use_no_receive, 0,
                        N_STORED_QUEUES);
    tcase_add_loop_test(c, test_a_batch_with_a_window_gets_its_turn_in_a_backlog_of_long_jobs, 0, 1);
    tcase_add_loop_test(c, test_a_hung_record_does_not_hold_its_unstarted_and_failed_neighbors, 0, N_STORED_QUEUES);
    tcase_add_loop_test(c, test_the_finished_records_of_a_consumer_survive_a_shutdown_that_a_later_one_outlasts, 0,
                        N_STORED_QUEUES);
    tcase_add_loop_test(c, test_the_slow_batch_of_a_consumer_acknowledges_its_finished_records_while_it_runs, 0,
                        N_STORED_QUEUES);
    tcase_add_loop_test(c, test_a_pause_ends_a_slow_batch_after_its_running_record, N_STORED_CASES, N_CASES);
    suite_add_tcase(suite, c);
    c = tcase_create("virtual clock");
    tcase_add_checked_fixture(c, set_up_place, tear_down_place);
    tcase_add_loop_test(c, test_a_shutdown_settles_the_finished_records_as_it_begins, STANDARD, FIFO + 1);
    suite_add_tcase(suite, c);
    return suite;
}
