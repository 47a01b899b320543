/* test_stop.c - li_engine_stop and li_engine_drain with work that does not occupy a worker thread (REL-65).
 * tests/integration/server/shutdown.py has the same with runtime processes, SQLite and durable functions. */
#include <lambdainvoke/sources.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>

#include "support/fixture.h"
#include "support/wait.h"

static li_engine *engine;
static _Atomic(li_invocation *) pending;
static atomic_int n_started, n_nested;
static int n_reported;

static int32_t go_pending(li_invocation *invocation, void *environment, void *user)
{
    (void)environment, (void)user;
    atomic_fetch_add(&n_started, 1);
    atomic_store(&pending, invocation);
    return LI_PENDING;
}

static void wait_for_start(int n)
{
    WAIT_WHILE(atomic_load(&n_started) < n || !atomic_load(&pending))
        poll(NULL, 0, 1);
}

static void complete(void)
{
    ck_assert_int_eq(li_invocation_respond(atomic_exchange(&pending, NULL), "1", 1), LI_OK);
}

static void wait_until_stopping(void)
{
    li_invoke_options dry_run = LI_INVOKE_OPTIONS_INIT;

    dry_run.type = LI_DRY_RUN;
    WAIT_WHILE(li_invoke(engine, "echo", LI_Z, "1", 1, &dry_run, NULL, NULL) != LI_E_CLOSED)
        poll(NULL, 0, 1);
}

static void *complete_while_stopping(void *unused)
{
    wait_until_stopping();
    complete();
    return unused;
}

static void stop_and_complete(void)
{
    pthread_t thread;

    ck_assert_int_eq(pthread_create(&thread, NULL, complete_while_stopping, NULL), 0);
    ck_assert_int_eq(li_engine_stop(engine, 20000, NULL, NULL), LI_OK);
    ck_assert_ptr_null(atomic_load(&pending));
    pthread_join(thread, NULL);
}

static li_event_counts counts(void)
{
    li_event_counts c = LI_EVENT_COUNTS_INIT;

    ck_assert_int_eq(li_event_count(engine, &c), LI_OK);
    return c;
}

static void submit(const char *name)
{
    ck_assert_int_eq(li_invoke_event(engine, name, LI_Z, "{}", 2, NULL, NULL, NULL), LI_OK);
}

static void count_report(void *user, const li_id *id, const char *function)
{
    (void)user, (void)id;
    ck_assert_str_eq(function, "pending");
    n_reported++;
}

static void set_up(void)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;

    atomic_store(&pending, NULL);
    n_started = n_nested = n_reported = 0;
    ck_assert_int_eq(li_engine_new(&engine, NULL, NULL), LI_OK);
    add_function(engine, "echo", echo, NULL);
    spec.name = li_z("pending");
    spec.handler = go_pending;
    spec.timeout_ms = 30000;
    ck_assert_int_eq(li_function_register(engine, &spec, NULL, NULL), LI_OK);
    ck_assert_int_eq(li_engine_start(engine, 2, NULL), LI_OK);
}

static void tear_down(void)
{
    ck_assert_int_eq(li_engine_stop(engine, 20000, NULL, NULL), LI_OK);
    check_conservation(engine);
    ck_assert_int_eq(li_engine_free(engine), LI_OK);
}

START_TEST(test_rel_65_stop_waits_for_a_pending_event_and_starts_no_other)
{
    ck_assert_int_eq(li_function_set_concurrency(engine, "pending", LI_Z, 1, NULL), LI_OK);
    ck_assert_int_eq(li_config_set(engine, "async.throttle_wake", 1, NULL), LI_OK);
    submit("pending");
    submit("pending");
    wait_for_start(1);
    stop_and_complete();
    ck_assert_uint_eq(counts().succeeded, 1);
    ck_assert_uint_eq(counts().pending, 1);
    ck_assert_int_eq(li_engine_start(engine, 1, NULL), LI_OK);
    wait_for_start(2);
    complete();
}
END_TEST

START_TEST(test_rel_65_stop_reports_a_pending_invocation_and_a_later_stop_completes)
{
    submit("pending");
    wait_for_start(1);
    ck_assert_int_eq(li_engine_stop(engine, 10, count_report, NULL), LI_E_TIMEOUT);
    ck_assert_int_eq(n_reported, 1);
    stop_and_complete();
    ck_assert_uint_eq(counts().succeeded, 1);
}
END_TEST

START_TEST(test_rel_65_stop_waits_for_a_batch_and_deletes_its_message)
{
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;
    li_local_queue *queue = add_queue(engine, "in");

    spec.function = li_z("pending");
    spec.source_arn = li_z("arn:aws:sqs:us-east-1:000000000000:in");
    ck_assert_int_eq(li_mapping_create(engine, &spec, NULL, NULL), LI_OK);
    ck_assert_int_eq(li_local_queue_send(queue, "first", LI_Z, NULL, 0, NULL), LI_OK);
    wait_for_start(1);
    ck_assert_int_eq(li_engine_stop(engine, 0, NULL, NULL), LI_E_TIMEOUT);
    ck_assert_int_eq(li_local_queue_send(queue, "second", LI_Z, NULL, 0, NULL), LI_OK);
    stop_and_complete();
    ck_assert_int_eq(atomic_load(&n_started), 1);
    ck_assert_uint_eq(li_local_queue_count(queue), 1);
    ck_assert_str_eq(message(queue, 0), "second");
}
END_TEST

static int32_t call_while_stopping(li_invocation *invocation, void *environment, void *user)
{
    (void)invocation, (void)environment, (void)user;
    li_engine_stop(engine, 0, NULL, NULL);
    atomic_store(&n_nested, (li_invoke(engine, "echo", LI_Z, "1", 1, NULL, NULL, NULL) == LI_OK) +
                                (li_invoke_event(engine, "echo", LI_Z, "1", 1, NULL, NULL, NULL) == LI_OK));
    return LI_DONE;
}

START_TEST(test_rel_65_a_running_handler_may_invoke_while_the_engine_stops)
{
    add_function(engine, "calling", call_while_stopping, NULL);
    submit("calling");
    wait_until_stopping();
    ck_assert_int_eq(li_engine_stop(engine, 20000, NULL, NULL), LI_OK);
    ck_assert_int_eq(atomic_load(&n_nested), 2);
    ck_assert_uint_eq(counts().pending, 1);
}
END_TEST

START_TEST(test_rel_65_a_draining_engine_accepts_calls_and_runs_its_memory_queue)
{
    ck_assert_int_eq(li_function_set_concurrency(engine, "pending", LI_Z, 1, NULL), LI_OK);
    submit("pending");
    wait_for_start(1);
    ck_assert_int_eq(li_engine_drain(engine), LI_E_BUSY);
    ck_assert_int_eq(li_invoke(engine, "echo", LI_Z, "1", 1, NULL, NULL, NULL), LI_OK);
    submit("pending");
    complete();
    wait_for_start(2);
    complete();
    WAIT_WHILE(li_engine_drain(engine) == LI_E_BUSY)
        poll(NULL, 0, 1);
    ck_assert_uint_eq(counts().succeeded, 2);
}
END_TEST

START_TEST(test_rel_65_stop_does_not_wait_for_a_pending_handler_that_has_timed_out)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;
    li_invoke_result result = LI_INVOKE_RESULT_INIT;

    spec.name = li_z("late");
    spec.handler = go_pending;
    spec.timeout_ms = 1;
    ck_assert_int_eq(li_function_register(engine, &spec, NULL, NULL), LI_OK);
    ck_assert_int_eq(li_invoke(engine, "late", LI_Z, "1", 1, NULL, &result, NULL), LI_OK);
    check_contains(result.payload, "Sandbox.Timedout");
    li_invoke_result_fini(&result);
    ck_assert_int_eq(li_engine_stop(engine, 20000, NULL, NULL), LI_OK);
}
END_TEST

static atomic_int n_joining, n_overlaps;
static atomic_int start_status;

/* A queue cannot join its threads twice at once, nor start them while it joins them. */
static li_status drive_slowly(void *self, int32_t is_threaded)
{
    (void)self;
    if (is_threaded)
        return LI_OK;
    if (atomic_fetch_add(&n_joining, 1) > 0)
        atomic_fetch_add(&n_overlaps, 1);
    poll(NULL, 0, 100);
    atomic_store(&start_status, li_engine_start(engine, 1, NULL));
    atomic_fetch_sub(&n_joining, 1);
    return LI_OK;
}

static void *stop_on_thread(void *status)
{
    *(li_status *)status = li_engine_stop(engine, 20000, NULL, NULL);
    return NULL;
}

START_TEST(test_two_stops_at_once_end_the_threads_of_the_queue_one_after_the_other)
{
    static li_queue_ops ops;
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    li_status stopped[2];
    pthread_t threads[2];

    tear_down();
    ck_assert_int_eq(li_queue_memory_new(NULL, &options.queue), LI_OK);
    ops = *options.queue.ops;
    ops.drive = drive_slowly;
    options.queue.ops = &ops;
    ck_assert_int_eq(li_engine_new(&engine, &options, NULL), LI_OK);
    ck_assert_int_eq(li_function_add(engine, "pending", go_pending, NULL, NULL), LI_OK);
    ck_assert_int_eq(li_engine_start(engine, 2, NULL), LI_OK);
    submit("pending");
    wait_for_start(1);
    for (int i = 0; i < 2; i++)
        ck_assert_int_eq(pthread_create(&threads[i], NULL, stop_on_thread, &stopped[i]), 0);
    poll(NULL, 0, 200); /* both now wait for the pending handler */
    complete();
    for (int i = 0; i < 2; i++) {
        pthread_join(threads[i], NULL);
        ck_assert_int_eq(stopped[i], LI_OK);
    }
    ck_assert_int_eq(atomic_load(&n_overlaps), 0);
    ck_assert_int_eq(atomic_load(&start_status), LI_E_STATE);
}
END_TEST

Suite *suite_stop(void);

Suite *suite_stop(void)
{
    const TTest *const tests[] = { test_rel_65_stop_waits_for_a_pending_event_and_starts_no_other,
                                   test_rel_65_stop_reports_a_pending_invocation_and_a_later_stop_completes,
                                   test_rel_65_stop_waits_for_a_batch_and_deletes_its_message,
                                   test_rel_65_a_running_handler_may_invoke_while_the_engine_stops,
                                   test_rel_65_a_draining_engine_accepts_calls_and_runs_its_memory_queue,
                                   test_rel_65_stop_does_not_wait_for_a_pending_handler_that_has_timed_out,
                                   test_two_stops_at_once_end_the_threads_of_the_queue_one_after_the_other };

    return suite_of("stop", set_up, tear_down, tests, sizeof tests / sizeof tests[0]);
}
