/* test_shutdown.c - li_engine_shutdown and li_engine_serve with a queue in memory (REL-65). Check runs each test in a
 * process of its own, so a test may send signals to itself. test_sqlite_shutdown.c has the stored jobs. */
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <sys/wait.h>
#include <unistd.h>

#include "support/fixture.h"
#include "support/wait.h"

/* A test that waits for this deadline reaches its own timeout first. */
enum { NEVER_MS = 3600 * 1000 };

static li_engine *engine;
static li_error why;
static atomic_int n_started, n_done, is_released, is_queue_broken, n_own_signals;
static _Atomic(li_invocation *) pending;
static pthread_mutex_t log_lock = PTHREAD_MUTEX_INITIALIZER;
static char logged[16384];

static void keep_line(void *self, int32_t level, const char *text, size_t len)
{
    (void)self;
    if (level > LI_LOG_WARN)
        return;
    pthread_mutex_lock(&log_lock);
    snprintf(logged + strlen(logged), sizeof logged - strlen(logged), "%.*s\n", (int)len, text);
    pthread_mutex_unlock(&log_lock);
}

static int count_logged(const char *part)
{
    int n = 0;

    pthread_mutex_lock(&log_lock);
    for (const char *at = logged; (at = strstr(at, part)) != NULL; at++)
        n++;
    pthread_mutex_unlock(&log_lock);
    return n;
}

static const li_logger_ops keeper_ops = { sizeof keeper_ops, 1, 0, "keeper", keep_line };
static const li_logger keeper = { &keeper_ops, NULL };

static int32_t work(li_invocation *invocation, void *environment, void *user)
{
    (void)invocation;
    (void)environment;
    (void)user;
    n_started++;
    poll(NULL, 0, 2);
    n_done++;
    return LI_DONE;
}

static int32_t hang(li_invocation *invocation, void *environment, void *user)
{
    (void)invocation;
    (void)environment;
    (void)user;
    n_started++;
    while (!is_released)
        poll(NULL, 0, 1);
    n_done++;
    return LI_DONE;
}

static int32_t go_pending(li_invocation *invocation, void *environment, void *user)
{
    (void)environment;
    (void)user;
    pending = invocation;
    return LI_PENDING;
}

static li_status check_queue(void *self, li_error *err)
{
    (void)self;
    if (!is_queue_broken)
        return LI_OK;
    snprintf(err->text, sizeof err->text, "the disk has failed %d ms ago", (int)(wait_now_ms() % 100000));
    return LI_E_IO;
}

static void add(const char *name, li_handler handler, int64_t timeout_ms)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;

    spec.name = li_z(name);
    spec.handler = handler;
    spec.timeout_ms = (uint32_t)timeout_ms;
    ck_assert_int_eq(li_function_register(engine, &spec, NULL, NULL), LI_OK);
}

static void open_engine(const li_logger *logger)
{
    static li_queue_ops ops;
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;

    ck_assert_int_eq(li_queue_memory_new(NULL, &options.queue), LI_OK);
    ops = *options.queue.ops;
    ops.check = check_queue;
    options.queue.ops = &ops;
    options.logger = logger;
    ck_assert_int_eq(li_engine_new(&engine, &options, NULL), LI_OK);
    add("work", work, 600000);
    add("hang", hang, 600000);
    add("pending", go_pending, 600000);
}

static void send_events(const char *name, int n)
{
    for (int i = 0; i < n; i++)
        ck_assert_int_eq(li_invoke_event(engine, name, LI_Z, "{}", 2, NULL, NULL, NULL), LI_OK);
}

static void set_up(void)
{
    why = (li_error)LI_ERROR_INIT;
    n_started = n_done = is_released = is_queue_broken = n_own_signals = 0;
    pending = NULL;
    logged[0] = '\0';
    open_engine(&keeper);
}

static void tear_down(void)
{
    is_released = 1;
    ck_assert_int_eq(li_engine_shutdown(engine, 20000, NULL, NULL), LI_OK);
    check_conservation(engine);
    ck_assert_int_eq(li_engine_free(engine), LI_OK);
}

/* ---- li_engine_shutdown. _i is the number of workers. */

static void start_workers(int n)
{
    if (n > 0)
        ck_assert_int_eq(li_engine_start(engine, (uint32_t)n, NULL), LI_OK);
}

START_TEST(test_rel_65_shutdown_runs_the_events_in_memory)
{
    uint64_t n_left = 7;

    send_events("work", 100);
    start_workers(_i);
    ck_assert_int_eq(li_engine_shutdown(engine, NEVER_MS, &n_left, &why), LI_OK);
    ck_assert_int_eq(n_done, 100);
    ck_assert_uint_eq(n_left, 0);
    ck_assert_str_eq(logged, "");
}
END_TEST

static int32_t send_two_more(li_invocation *invocation, void *environment, void *user)
{
    for (int i = 0; i < 2; i++)
        li_invoke_event(engine, "endless", LI_Z, "{}", 2, NULL, NULL, NULL);
    return work(invocation, environment, user);
}

START_TEST(test_rel_65_an_endless_backlog_leaves_time_for_the_stop_and_is_counted)
{
    uint64_t n_left = 0;

    add("endless", send_two_more, 600000);
    ck_assert_int_eq(li_function_set_option(engine, "endless", LI_OPTION_RECURSION, LI_RECURSION_ALLOW, NULL, NULL),
                     LI_OK);
    send_events("endless", 1);
    start_workers(_i);
    ck_assert_int_eq(li_engine_shutdown(engine, 4000, &n_left, &why), LI_OK);
    ck_assert_int_eq(n_started, n_done);
    ck_assert_uint_eq(n_left, (uint64_t)n_done + 1);
}
END_TEST

START_TEST(test_rel_65_shutdown_counts_delayed_events_and_messages_without_waiting)
{
    li_invoke_options later = LI_INVOKE_OPTIONS_INIT;
    uint64_t n_left = 0;

    later.delay_ms = 600000;
    ck_assert_int_eq(li_invoke_event(engine, "work", LI_Z, "{}", 2, &later, NULL, NULL), LI_OK);
    ck_assert_int_eq(li_local_queue_add(engine, "orders", NULL, 0, NULL), LI_OK);
    ck_assert_int_eq(li_message_send(engine, "orders", "one book", NULL), LI_OK);
    start_workers(_i);
    ck_assert_int_eq(li_engine_shutdown(engine, NEVER_MS, &n_left, &why), LI_OK);
    ck_assert_uint_eq(n_left, 2);
}
END_TEST

START_TEST(test_rel_65_shutdown_names_a_pending_handler_and_a_later_one_completes)
{
    send_events("pending", 1);
    start_workers(_i);
    WAIT_WHILE(!pending)
        li_engine_step(engine, NULL);
    ck_assert_int_eq(li_engine_shutdown(engine, 50, NULL, &why), LI_E_TIMEOUT);
    check_contains(why.text, "the handlers of pending (1 running)");
    ck_assert_int_eq(li_engine_free(engine), LI_E_BUSY);
    ck_assert_int_eq(li_invocation_respond(pending, "1", 1), LI_OK);
}
END_TEST

START_TEST(test_rel_65_a_timeout_names_each_function_once_and_reports_the_events_in_memory)
{
    uint64_t n_left = 0;

    add("also-hangs", hang, 600000);
    send_events("hang", 2);
    send_events("also-hangs", 1);
    start_workers(3);
    WAIT_UNTIL(n_started == 3);
    send_events("work", 4);
    ck_assert_int_eq(li_engine_shutdown(engine, 50, &n_left, &why), LI_E_TIMEOUT);
    check_contains(why.text, "hang (2 running)");
    check_contains(why.text, "also-hangs (1 running)");
    ck_assert_int_eq(count_logged(why.text), 1);
    ck_assert_uint_eq(n_left, 7);
    ck_assert_int_eq(count_logged("7 unfinished events"), 1);
}
END_TEST

static int32_t end_from_inside(li_invocation *invocation, void *environment, void *user)
{
    (void)invocation;
    (void)environment;
    (void)user;
    ck_assert_int_eq(li_engine_shutdown(engine, 0, NULL, &why), LI_E_MISUSE);
    ck_assert_int_eq(li_engine_serve(engine, 1, 0, &why), LI_E_MISUSE);
    n_done++;
    return LI_DONE;
}

START_TEST(test_rel_65_an_engine_that_was_shut_down_refuses_events)
{
    start_workers(_i);
    ck_assert_int_eq(li_engine_shutdown(engine, NEVER_MS, NULL, &why), LI_OK);
    ck_assert(li_engine_is_stopping(engine));
    ck_assert_int_eq(li_invoke_event(engine, "work", LI_Z, "{}", LI_Z, NULL, NULL, &why), LI_E_CLOSED);
    ck_assert_int_eq(li_engine_start(engine, 1, &why), LI_E_STATE);
}
END_TEST

START_TEST(test_both_calls_refuse_null_and_a_handler)
{
    ck_assert_int_eq(li_engine_shutdown(NULL, 0, NULL, &why), LI_E_INVALID);
    ck_assert_int_eq(li_engine_serve(NULL, 1, 0, &why), LI_E_INVALID);
    add("inside", end_from_inside, 600000);
    send_events("inside", 1);
    ck_assert_int_eq(li_engine_run_until_idle(engine, NULL), LI_OK);
    ck_assert_int_eq(n_done, 1);
    ck_assert(!li_engine_is_stopping(engine));
}
END_TEST

static void *release_after_warning(void *unused)
{
    WAIT_UNTIL(count_logged("closing for 5 seconds, and waits for the handlers of slow (1 running)") == 1);
    is_released = 1;
    return unused;
}

/* In the second run, the handler has outlasted its timeout, so the close only waits for its thread. */
START_TEST(test_a_close_that_waits_for_five_seconds_names_the_handler)
{
    pthread_t thread;

    add("slow", hang, _i == 0 ? 600000 : 1000);
    send_events("slow", 1);
    start_workers(1);
    WAIT_UNTIL(n_started == 1);
    ck_assert_int_eq(pthread_create(&thread, NULL, release_after_warning, NULL), 0);
    ck_assert_int_eq(li_engine_close(engine, 3000, NULL, NULL), LI_OK);
    pthread_join(thread, NULL);
    ck_assert_int_eq(count_logged("closing for"), 1);
}
END_TEST

/* ---- li_engine_serve */

static void count_signal(int number)
{
    (void)number;
    n_own_signals++;
}

static int is_default_or_own(int number)
{
    struct sigaction action;

    sigaction(number, NULL, &action);
    return action.sa_handler == SIG_DFL || action.sa_handler == count_signal;
}

static void *run_script(void *steps)
{
    WAIT_UNTIL(!is_default_or_own(SIGTERM) && !is_default_or_own(SIGINT));
    (*(void (**)(void))steps)();
    return NULL;
}

/* The script runs on a thread that blocks no signal. */
static li_status serve_beside(void (*steps)(void), uint64_t grace_ms)
{
    pthread_t thread;
    li_status status;

    signal(SIGTERM, count_signal);
    signal(SIGINT, SIG_DFL);
    ck_assert_int_eq(pthread_create(&thread, NULL, run_script, (void *)&steps), 0);
    status = li_engine_serve(engine, 2, grace_ms, &why);
    pthread_join(thread, NULL);
    return status;
}

static void terminate(void)
{
    kill(getpid(), SIGTERM);
}

static void interrupt_this_thread(void)
{
    raise(SIGINT);
}

START_TEST(test_rel_65_serve_ends_at_a_signal_on_any_thread_and_restores_the_actions)
{
    int n_open = n_descriptors();

    send_events("work", 100);
    ck_assert_int_eq(serve_beside(_i == 0 ? terminate : interrupt_this_thread, NEVER_MS), LI_OK);
    ck_assert_int_eq(n_done, 100);
    ck_assert_int_eq(n_own_signals, 0);
    ck_assert_int_eq(n_descriptors(), n_open);
    ck_assert(is_default_or_own(SIGINT));
    raise(SIGTERM);
    ck_assert_int_eq(n_own_signals, 1);
    ck_assert_int_eq(li_engine_free(engine), LI_OK);
    open_engine(&keeper);
    ck_assert_int_eq(serve_beside(terminate, NEVER_MS), LI_OK);
}
END_TEST

static int32_t terminate_process(li_invocation *invocation, void *environment, void *user)
{
    terminate();
    return work(invocation, environment, user);
}

START_TEST(test_serve_keeps_running_workers_and_works_under_a_mask)
{
    sigset_t blocked, after;

    sigemptyset(&blocked);
    sigaddset(&blocked, SIGTERM);
    pthread_sigmask(SIG_BLOCK, &blocked, NULL);
    add("last", terminate_process, 600000);
    start_workers(1);
    send_events("last", 1);
    ck_assert_int_eq(li_engine_serve(engine, 0, NEVER_MS, &why), LI_OK);
    ck_assert_int_eq(n_done, 1);
    pthread_sigmask(SIG_UNBLOCK, &blocked, &after);
    ck_assert(sigismember(&after, SIGTERM));
}
END_TEST

START_TEST(test_serve_refuses_no_workers_and_a_draining_engine)
{
    signal(SIGTERM, SIG_DFL);
    ck_assert_int_eq(li_engine_serve(engine, 0, 0, &why), LI_E_INVALID);
    check_contains(why.text, "n_workers");
    ck_assert(is_default_or_own(SIGTERM));
    ck_assert_int_eq(li_engine_drain(engine), LI_OK);
    ck_assert_int_eq(li_engine_serve(engine, 1, 0, &why), LI_E_STATE);
}
END_TEST

static void serve_another_engine(void)
{
    li_error err = LI_ERROR_INIT;
    li_engine *other;

    ck_assert_int_eq(li_engine_new(&other, NULL, NULL), LI_OK);
    ck_assert_int_eq(li_engine_serve(other, 1, 0, &err), LI_E_STATE);
    check_contains(err.text, "another thread");
    ck_assert_int_eq(li_engine_free(other), LI_OK);
    terminate();
}

START_TEST(test_serve_refuses_a_second_caller)
{
    ck_assert_int_eq(serve_beside(serve_another_engine, NEVER_MS), LI_OK);
}
END_TEST

static void terminate_twice(void)
{
    WAIT_UNTIL(n_started == 1);
    terminate();
    WAIT_UNTIL(li_engine_is_stopping(engine));
    poll(NULL, 0, 200);
    terminate();
}

START_TEST(test_a_second_signal_ends_the_grace_period)
{
    send_events("hang", 1);
    ck_assert_int_eq(serve_beside(terminate_twice, NEVER_MS), LI_E_TIMEOUT);
    check_contains(why.text, "the handlers of hang (1 running)");
}
END_TEST

static void terminate_twice_after_the_timeout(void)
{
    WAIT_UNTIL(count_logged("slow") > 0);
    terminate_twice();
}

START_TEST(test_a_second_signal_ends_the_wait_for_a_handler_that_has_timed_out)
{
    add("slow", hang, 1000);
    ck_assert_int_eq(li_function_set_option(engine, "slow", LI_OPTION_RETRIES, 0, NULL, NULL), LI_OK);
    send_events("slow", 1);
    ck_assert_int_eq(serve_beside(terminate_twice_after_the_timeout, NEVER_MS), LI_E_TIMEOUT);
    check_contains(why.text, "the handlers of slow (1 running)");
}
END_TEST

/* The test cannot be judged if the system has put this thread off between the two signals. */
static atomic_int was_delayed;

static void terminate_as_timeout_does(void)
{
    int64_t began_ms;

    WAIT_UNTIL(n_started == 1);
    began_ms = wait_now_ms();
    raise(SIGTERM);
    raise(SIGTERM);
    was_delayed = wait_now_ms() - began_ms >= 100;
    poll(NULL, 0, 500);
    is_released = 1;
}

START_TEST(test_a_signal_that_is_repeated_at_once_counts_as_one)
{
    li_status status;

    send_events("hang", 1);
    status = serve_beside(terminate_as_timeout_does, NEVER_MS);
    ck_assert(status == LI_OK || was_delayed);
}
END_TEST

static void terminate_again_after_the_shutdown(void)
{
    int64_t began_ms = wait_now_ms();

    raise(SIGTERM);
    poll(NULL, 0, 40);
    raise(SIGTERM);
    was_delayed = wait_now_ms() - began_ms >= 99;
}

START_TEST(test_a_repeated_signal_is_caught_even_if_the_shutdown_is_faster)
{
    ck_assert_int_eq(serve_beside(terminate_again_after_the_shutdown, NEVER_MS), LI_OK);
    ck_assert(n_own_signals == 0 || was_delayed);
}
END_TEST

/* The event shows ThreadSanitizer that the streams are used after the library has filled them. */
static void print_and_terminate(void)
{
    send_events("work", 1);
    WAIT_UNTIL(n_done == 1);
    static const char line[] = "a line that is longer than a signal in the pipe\n";

    ck_assert_int_eq(write(STDOUT_FILENO, line, sizeof line), -1);
    terminate();
}

START_TEST(test_the_signal_pipe_does_not_replace_closed_standard_streams)
{
    close(STDIN_FILENO);
    close(STDOUT_FILENO);
    ck_assert_int_eq(serve_beside(print_and_terminate, NEVER_MS), LI_OK);
}
END_TEST

#ifndef __SANITIZE_THREAD__
static void interrupt_a_child(void)
{
    pid_t child = fork();
    int ending;

    if (child == 0)
        for (;;)
            pause();
    kill(child, SIGINT);
    waitpid(child, &ending, 0);
    ck_assert(WIFSIGNALED(ending) && WTERMSIG(ending) == SIGINT);
    send_events("work", 1);
    WAIT_UNTIL(n_done == 1);
    ck_assert(!li_engine_is_stopping(engine));
    terminate();
}

START_TEST(test_the_signal_of_a_forked_child_ends_only_that_child)
{
    ck_assert_int_eq(serve_beside(interrupt_a_child, NEVER_MS), LI_OK);
}
END_TEST
#endif

static void break_and_mend_the_queue(void)
{
    is_queue_broken = 1;
    WAIT_UNTIL(count_logged("health: failing: the disk has failed") > 0);
    poll(NULL, 0, 1500); /* another check, whose text differs */
    is_queue_broken = 0;
    WAIT_UNTIL(count_logged("health: ok") > 0);
    terminate();
}

START_TEST(test_serve_logs_each_change_of_health_once)
{
    ck_assert_int_eq(serve_beside(break_and_mend_the_queue, NEVER_MS), LI_OK);
    ck_assert_int_eq(count_logged("health:"), 2);
}
END_TEST

START_TEST(test_serve_gives_only_an_engine_without_a_logger_the_standard_error)
{
    ck_assert_int_eq(serve_beside(terminate, NEVER_MS), LI_OK);
    ck_assert_ptr_eq(li_engine_get_logger(engine), &keeper);
    ck_assert_int_eq(li_engine_free(engine), LI_OK);
    open_engine(NULL);
    ck_assert_int_eq(serve_beside(terminate, NEVER_MS), LI_OK);
    ck_assert_ptr_eq(li_engine_get_logger(engine), li_logger_stderr());
}
END_TEST

static int32_t fail_for_good(li_invocation *invocation, void *environment, void *user)
{
    (void)environment;
    (void)user;
    li_invocation_no_retry(invocation);
    return LI_FAILED;
}

START_TEST(test_rel_41_serve_limits_the_lines_about_losses_and_reports_what_is_left)
{
    li_invoke_options later = LI_INVOKE_OPTIONS_INIT;
    FILE *errors = tmpfile();
    int saved = dup(STDERR_FILENO);

    ck_assert_int_eq(li_engine_free(engine), LI_OK);
    open_engine(NULL);
    add("fails", fail_for_good, 600000);
    send_events("fails", 50);
    later.delay_ms = NEVER_MS;
    ck_assert_int_eq(li_invoke_event(engine, "work", LI_Z, "{}", LI_Z, &later, NULL, &why), LI_OK);
    dup2(fileno(errors), STDERR_FILENO);
    ck_assert_int_eq(serve_beside(terminate, NEVER_MS), LI_OK);
    dup2(saved, STDERR_FILENO);
    close(saved);
    rewind(errors);
    logged[fread(logged, 1, sizeof logged - 1, errors)] = '\0';
    fclose(errors);
    ck_assert_int_ge(count_logged("has failed for good, and is lost"), 1);
    ck_assert_int_lt(count_logged("retries-exhausted"), 25);
    ck_assert_int_eq(count_logged("dropped 1 unfinished event"), 1);
}
END_TEST

/* ---- sends during a shutdown */

enum { EVENT, MESSAGE, RECORD, UPLOAD, N_KINDS };

static li_local_stream *clicks;
static li_status handler_results[N_KINDS];

static li_status send_kind(int kind)
{
    if (kind == EVENT)
        return li_invoke_event(engine, "work", LI_Z, "{}", LI_Z, NULL, NULL, NULL);
    if (kind == MESSAGE)
        return li_message_send(engine, "orders", "one book", NULL);
    if (kind == RECORD)
        return li_local_stream_put(clicks, "key", LI_Z, "x", 1, NULL);
    return li_s3_upload(engine, "photos", "cat.jpg", 1, NULL);
}

static void add_sources(void)
{
    li_local_stream_options options = LI_LOCAL_STREAM_OPTIONS_INIT;

    options.name = li_z("clicks");
    ck_assert_int_eq(li_local_stream_new(engine, &options, &clicks, NULL), LI_OK);
    ck_assert_int_eq(li_local_queue_add(engine, "orders", NULL, 0, NULL), LI_OK);
    ck_assert_int_eq(li_function_on_upload(engine, "work", "photos", NULL), LI_OK);
}

static void send_during_shutdown(void)
{
    n_started++;
    while (!is_released)
        poll(NULL, 0, 1);
    for (int kind = 0; kind < N_KINDS; kind++)
        handler_results[kind] = send_kind(kind);
}

static int32_t send_late(li_invocation *invocation, void *environment, void *user)
{
    (void)invocation;
    (void)environment;
    (void)user;
    send_during_shutdown();
    return LI_DONE;
}

static void *poll_and_send_late(void *user)
{
    li_invocation *invocation = NULL;

    while (li_next(engine, "late", LI_Z, 1000, &invocation) == LI_OK && !invocation)
        continue;
    send_during_shutdown();
    li_respond(invocation, "null", 4);
    return user;
}

static void *shut_down_on_thread(void *status)
{
    *(li_status *)status = li_engine_shutdown(engine, NEVER_MS, NULL, NULL);
    return NULL;
}

START_TEST(test_rel_65_only_a_handler_can_send_into_memory_during_a_shutdown)
{
    int is_polled = _i;
    li_status status = LI_E_UNKNOWN;
    pthread_t stopper, poller;

    add_sources();
    if (is_polled)
        ck_assert_int_eq(li_jobs_register_poll(engine, "late", 600000, NULL), LI_OK);
    else
        add("late", send_late, 600000);
    ck_assert_int_eq(li_engine_start(engine, 2, NULL), LI_OK);
    send_events("late", 1);
    if (is_polled)
        ck_assert_int_eq(pthread_create(&poller, NULL, poll_and_send_late, NULL), 0);
    while (n_started == 0)
        poll(NULL, 0, 1);
    ck_assert_int_eq(pthread_create(&stopper, NULL, shut_down_on_thread, &status), 0);
    while (!li_engine_is_stopping(engine))
        poll(NULL, 0, 1);
    for (int kind = 0; kind < N_KINDS; kind++)
        ck_assert_int_eq(send_kind(kind), LI_E_CLOSED);
    is_released = 1;
    pthread_join(stopper, NULL);
    if (is_polled)
        pthread_join(poller, NULL);
    ck_assert_int_eq(status, LI_OK);
    ck_assert_int_eq(n_done, 2);
    for (int kind = 0; kind < N_KINDS; kind++) {
        ck_assert_int_eq(handler_results[kind], LI_OK);
        ck_assert_int_eq(send_kind(kind), LI_E_CLOSED);
    }
}
END_TEST

Suite *suite_shutdown(void);

Suite *suite_shutdown(void)
{
    Suite *suite = suite_create("shutdown");
    TCase *c = tcase_create("shutdown");

    tcase_set_timeout(c, 60);
    tcase_add_checked_fixture(c, set_up, tear_down);
    tcase_add_loop_test(c, test_rel_65_shutdown_runs_the_events_in_memory, 0, 3);
    tcase_add_loop_test(c, test_rel_65_an_endless_backlog_leaves_time_for_the_stop_and_is_counted, 0, 2);
    tcase_add_loop_test(c, test_rel_65_shutdown_counts_delayed_events_and_messages_without_waiting, 0, 2);
    tcase_add_loop_test(c, test_rel_65_shutdown_names_a_pending_handler_and_a_later_one_completes, 0, 2);
    tcase_add_test(c, test_rel_65_a_timeout_names_each_function_once_and_reports_the_events_in_memory);
    tcase_add_loop_test(c, test_rel_65_an_engine_that_was_shut_down_refuses_events, 0, 2);
    tcase_add_loop_test(c, test_rel_65_only_a_handler_can_send_into_memory_during_a_shutdown, 0, 2);
    tcase_add_test(c, test_both_calls_refuse_null_and_a_handler);
    tcase_add_loop_test(c, test_a_close_that_waits_for_five_seconds_names_the_handler, 0, 2);
    tcase_add_loop_test(c, test_rel_65_serve_ends_at_a_signal_on_any_thread_and_restores_the_actions, 0, 2);
    tcase_add_test(c, test_serve_keeps_running_workers_and_works_under_a_mask);
    tcase_add_test(c, test_serve_refuses_no_workers_and_a_draining_engine);
    tcase_add_test(c, test_serve_refuses_a_second_caller);
    tcase_add_test(c, test_a_second_signal_ends_the_grace_period);
    tcase_add_test(c, test_a_second_signal_ends_the_wait_for_a_handler_that_has_timed_out);
    tcase_add_test(c, test_a_signal_that_is_repeated_at_once_counts_as_one);
    tcase_add_test(c, test_a_repeated_signal_is_caught_even_if_the_shutdown_is_faster);
    tcase_add_test(c, test_the_signal_pipe_does_not_replace_closed_standard_streams);
#ifdef __SANITIZE_THREAD__
    printf(
        "skipped: shutdown: ThreadSanitizer may never call a signal handler in the child of a process with threads\n");
#else
    tcase_add_test(c, test_the_signal_of_a_forked_child_ends_only_that_child);
#endif
    tcase_add_test(c, test_serve_logs_each_change_of_health_once);
    tcase_add_test(c, test_serve_gives_only_an_engine_without_a_logger_the_standard_error);
    tcase_add_test(c, test_rel_41_serve_limits_the_lines_about_losses_and_reports_what_is_left);
    suite_add_tcase(suite, c);
    return suite;
}
