/* test_sqlite_incidents.c - work goes on after a kill, a full queue, a destination's outage and write errors. The engine
 * has a SQLite file and a real clock, which the tests move forward. The drill has the same incidents in real time. */
#include <sys/resource.h>
#include <sys/stat.h>

#include <lambdainvoke/durable.h>
#include <lambdainvoke/sqlite.h>

#include "base/private.h"
#include "support/stepped_clock.h"
#include "support/wait.h"

#define MUST(call) ck_assert_msg((call) == LI_OK, "%s: %s", #call, rig.err.text)

static char folder[40], path[60], log_text[20000];

static void keep_line(void *self, int32_t level, const char *text, size_t len)
{
    (void)self;
    if (level == LI_LOG_WARN)
        snprintf(log_text + strlen(log_text), sizeof log_text - strlen(log_text), "%.*s\n", (int)len, text);
}

static int count_warnings(const char *text)
{
    int n = 0;

    for (const char *at = strstr(log_text, text); at; at = strstr(at + 1, text))
        n++;
    return n;
}

static void open_sqlite(li_engine_options *options)
{
    static const li_logger_ops ops = { sizeof ops, 1, LI_LOGGER_NO_HANDLERS, "test", keep_line };
    static const li_logger logger = { &ops, NULL };
    li_sqlite_options file = LI_SQLITE_OPTIONS_INIT;

    file.path = li_z(path);
    file.sync = LI_SYNC_NONE;
    options->logger = &logger;
    MUST(li_sqlite_open(&file, &options->queue, &options->store, &rig.err));
}

static void set_up(void)
{
    snprintf(folder, sizeof folder, "/tmp/li-incidents-XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(folder));
    snprintf(path, sizeof path, "%s/jobs.db", folder);
    log_text[0] = '\0';
    rig_set_up(open_sqlite);
}

static void tear_down(void)
{
    rig_tear_down();
    unlink(path);
    snprintf(path, sizeof path, "%s/jobs.db-lock", folder);
    unlink(path);
    rmdir(folder);
}

static li_status send_to(const char *function)
{
    return li_invoke_event(rig.w.engine, function, LI_Z, "{}", LI_Z, NULL, NULL, &rig.err);
}

static void pass_seconds(int n)
{
    for (int i = 0; i < n; i++)
        pass_time(1000);
}

/* ---- kills */

enum { N_LONG_JOBS = 16 };

static li_invocation *running[N_LONG_JOBS];
static int n_running;

static int32_t keep_running(li_invocation *invocation, void *environment, void *user)
{
    (void)environment;
    (void)user;
    running[n_running++] = invocation;
    return LI_PENDING;
}

static void start_long_jobs(void)
{
    rig_open();
    MUST(li_config_set(rig.w.engine, "limits.timeout_max_ms", LI_JOBS_TIMEOUT_MS, &rig.err));
    MUST(li_jobs_register(rig.w.engine, "long", keep_running, NULL, &rig.err));
    pass_seconds(2);
}

static void send_long_jobs(void)
{
    start_long_jobs();
    for (int i = 0; i < N_LONG_JOBS; i++)
        MUST(send_to("long"));
    run_what_is_due();
}

START_TEST(test_interrupted_jobs_run_together_after_one_kill_and_alone_after_two)
{
    int is_killed_twice = _i;

    in_killed_process(send_long_jobs);
    if (is_killed_twice)
        in_killed_process(start_long_jobs);
    start_long_jobs();
    pass_seconds(50);
    ck_assert_int_eq(li_engine_check_backends(rig.w.engine, &rig.err), is_killed_twice ? LI_E_IO : LI_OK);
    for (int n_left = N_LONG_JOBS; n_left > 0; n_left--) {
        ck_assert_int_eq(n_running, is_killed_twice ? 1 : n_left);
        MUST(li_invocation_respond(running[--n_running], NULL, 0));
        pass_seconds(2);
    }
    ck_assert_int_eq(count_warnings("so it runs alone"), is_killed_twice ? N_LONG_JOBS : 0);
    MUST(li_engine_check_backends(rig.w.engine, &rig.err));
}
END_TEST

START_TEST(test_suspects_hold_up_other_jobs_for_30_seconds_in_all)
{
    in_killed_process(send_long_jobs);
    in_killed_process(start_long_jobs);
    start_long_jobs();
    MUST(send_to("job"));
    pass_seconds(5);
    ck_assert_int_eq(rig.n_runs, 0);
    pass_seconds(25);
    ck_assert_int_eq(rig.n_runs, 1);
    for (int n_done = 1; n_done <= N_LONG_JOBS; n_done++) {
        ck_assert_int_eq(n_running, 1);
        pass_time(100000);
        MUST(li_invocation_respond(running[--n_running], NULL, 0));
        pass_seconds(1);
        MUST(send_to("job"));
        pass_seconds(1);
        ck_assert_int_eq(rig.n_runs, 1 + n_done);
    }
}
END_TEST

static atomic_int n_hanging, may_return;

static int32_t hang(li_invocation *invocation, void *environment, void *user)
{
    (void)invocation;
    (void)environment;
    (void)user;
    n_hanging++;
    while (!may_return)
        poll(NULL, 0, 2);
    return LI_DONE;
}

/* The skipped time ends the isolation, which would wait for the lease of the first suspect. */
START_TEST(test_a_suspect_that_has_timed_out_does_not_hold_up_the_next)
{
    in_killed_process(send_long_jobs);
    in_killed_process(start_long_jobs);
    rig_open();
    MUST(li_function_add(rig.w.engine, "long", hang, NULL, &rig.err));
    MUST(li_function_set_option(rig.w.engine, "long", LI_OPTION_TIMEOUT_MS, 50, NULL, &rig.err));
    MUST(li_engine_start(rig.w.engine, 1, &rig.err));
    WAIT_UNTIL(n_hanging > 0);
    rig.skipped_ms += 30000;
    WAIT_UNTIL(n_hanging > 1);
    may_return = 1;
    MUST(li_engine_stop(rig.w.engine, 60000, NULL, NULL));
}
END_TEST

static int32_t take_a_second(li_invocation *invocation, void *environment, void *user)
{
    rig.skipped_ms += 1000;
    if (rig.n_runs == 10)
        raise(SIGKILL);
    return note_run(invocation, environment, user);
}

static int is_warm;

static void die_in_a_backlog(void)
{
    rig_open();
    add_function(rig.w.engine, "job", take_a_second, NULL);
    for (int i = 0; i < 30; i++) {
        MUST(send_to("job"));
        if (is_warm && i == 0)
            run_what_is_due();
    }
    run_what_is_due();
}

START_TEST(test_a_kill_repeats_no_slow_job_that_has_finished_without_workers)
{
    is_warm = _i;
    in_killed_process(die_in_a_backlog);
    rig_open();
    pass_time(MINUTE_MS);
    ck_assert_int_eq(rig.n_runs, 20);
}
END_TEST

/* ---- a queue that refuses events */

static void set_queue_full(int is_full)
{
    MUST(li_config_set(rig.w.engine, "limits.queued_bytes", is_full ? 1 : 1 << 20, &rig.err));
}

static void ignore_answer(void *user, const li_trigger_answer *answer)
{
    (void)user;
    (void)answer;
}

/* Only the server's engine retries refused source events from memory, and only for a caller that does not wait. */
static void open_like_server(void)
{
    rig_open();
    li_private_engine_imitate_lambda(rig.w.engine);
}

static li_status report_upload(void)
{
    return li_trigger_occur_begin(rig.w.engine, "s3", LI_Z, "{\"bucket\":\"uploads\",\"key\":\"cat.jpg\"}", LI_Z,
                                  ignore_answer, NULL, &rig.err);
}

START_TEST(test_a_refused_upload_is_retried_and_one_over_the_limit_fails)
{
    open_like_server();
    MUST(li_config_set(rig.w.engine, "limits.deliveries", 2, &rig.err));
    MUST(li_function_on_upload(rig.w.engine, "job", "uploads", &rig.err));
    set_queue_full(1);
    for (int i = 0; i < 2; i++)
        MUST(report_upload());
    ck_assert_int_eq(report_upload(), LI_E_FULL);
    check_contains(rig.err.text, "limits.deliveries");
    pass_seconds(100);
    set_queue_full(0);
    pass_seconds(25);
    ck_assert_int_eq(rig.n_runs, 2);
    ck_assert_int_eq(count_warnings("is lost"), 0);
    MUST(report_upload());
}
END_TEST

START_TEST(test_uploads_that_wait_at_an_exit_are_logged_and_counted)
{
    open_like_server();
    MUST(li_function_on_upload(rig.w.engine, "job", "uploads", &rig.err));
    set_queue_full(1);
    for (int i = 0; i < 3; i++)
        MUST(report_upload());
    rig_close();
    ck_assert_int_eq(count_warnings("is lost when the process exits"), 3);
    ck_assert_int_eq(count_warnings("does not survive a kill"), 1);
    ck_assert_int_eq(count_warnings("have not been queued: 3\n"), 1);
}
END_TEST

#define AT_ONE "\"cron(0 1 * * ? *)\""
#define MAKE_UP ",\"missed\":\"one\""
#define SCHEDULER(rest) "scheduler", "{\"name\":\"n\",\"expression\":" rest "}"
#define WINDOW(minutes) ",\"flexible\":\"FLEXIBLE\",\"window\":" #minutes

static const struct {
    const char *kind, *options;
    int outage_s, n_runs;
} waiting_runs[] = {
    { "events", "{\"ruleName\":\"r\",\"schedule\":" AT_ONE MAKE_UP "}", 200, 1 },
    { SCHEDULER(AT_ONE), 10, 1 },
    { SCHEDULER(AT_ONE), 200, 0 },
    { SCHEDULER(AT_ONE WINDOW(1) MAKE_UP), 200, 1 },
    { SCHEDULER(AT_ONE WINDOW(30)), 200, 1 },
    { SCHEDULER(AT_ONE WINDOW(1)), 200, 0 },
    { SCHEDULER("\"at(2027-01-01T01:00:00)\",\"afterCompletion\":\"DELETE\"" MAKE_UP), 200, 1 },
};

/* A declaration would create a schedule again after it has deleted itself. */
static void add_kept_trigger(const char *kind, const char *options)
{
    li_trigger_spec spec = LI_TRIGGER_SPEC_INIT;

    spec.kind = li_z(kind);
    spec.function = li_z("job");
    spec.options = li_z(options);
    MUST(li_services_add(rig.w.engine, &rig.err));
    MUST(li_trigger_add(rig.w.engine, &spec, NULL, &rig.err));
}

static void restart_and_pass_an_hour(void (*open_engine)(void))
{
    rig_close();
    open_engine();
    MUST(li_services_add(rig.w.engine, &rig.err));
    set_queue_full(0);
    pass_seconds(2);
    pass_time(HOUR_MS);
}

/* A stored engine makes up each of these runs. */
START_TEST(test_a_run_that_waits_in_memory_at_an_exit_counts_as_missed)
{
    int is_server = _i % 2;
    int at = _i / 2;
    void (*open_engine)(void) = is_server ? open_like_server : rig_open;

    open_engine();
    add_kept_trigger(waiting_runs[at].kind, waiting_runs[at].options);
    set_queue_full(1);
    pass_time(HOUR_MS);
    pass_seconds(waiting_runs[at].outage_s);
    for (int i = 0; i < 2; i++) {
        restart_and_pass_an_hour(open_engine);
        ck_assert_int_eq(rig.n_runs, is_server ? waiting_runs[at].n_runs : 1);
    }
}
END_TEST

START_TEST(test_a_scheduled_run_outlasts_the_retries_of_its_service)
{
    rig_open();
    MUST(li_function_on(rig.w.engine, "job", SCHEDULER("\"at(2027-01-01T01:00:00)\""), &rig.err));
    set_queue_full(1);
    for (int i = 0; i < 200; i++)
        pass_time(HOUR_MS);
    set_queue_full(0);
    pass_seconds(2);
    ck_assert_int_eq(rig.n_runs, 1);
    ck_assert_int_eq(count_warnings("is lost"), 0);
}
END_TEST

START_TEST(test_a_later_run_does_not_hide_one_that_waits_for_a_retry)
{
    int is_retried = _i;

    open_like_server();
    add_kept_trigger(SCHEDULER("\"cron(0,10 1 * * ? *)\"" MAKE_UP));
    set_queue_full(1);
    pass_time(HOUR_MS);
    pass_seconds(595);
    set_queue_full(0);
    pass_seconds(10);
    ck_assert_int_eq(rig.n_runs, 1);
    if (is_retried)
        pass_time(HOUR_MS);
    rig.skipped_ms += 10 * MINUTE_MS; /* beyond the idempotency key */
    restart_and_pass_an_hour(open_like_server);
    ck_assert_int_eq(rig.n_runs, 2);
}
END_TEST

static const struct {
    const char *options;
    int outage_s, restarts, n_runs;
} refused_runs[] = {
    { "{\"expression\":\"rate(1 hour)\"}", 13, 0, 1 },
    { "{\"expression\":\"rate(1 hour)\",\"missed\":\"none\"}", 200, 0, 0 },
    { "{\"expression\":\"rate(1 hour)\"}", 4 * 3600, 0, 1 },
    { "{\"expression\":\"rate(1 hour)\",\"missed\":\"one\"}", 200, 1, 1 },
    { "{\"expression\":\"at(2027-01-01T01:00:00)\",\"missed\":\"one\",\"afterCompletion\":\"DELETE\"}", 200, 1, 1 },
};

START_TEST(test_a_scheduled_run_that_the_queue_refuses_counts_as_missed)
{
    rig_open();
    add_kept_trigger("schedule", refused_runs[_i].options);
    set_queue_full(1);
    pass_time(HOUR_MS);
    for (int i = 0; i < 10; i++)
        pass_time((int64_t)refused_runs[_i].outage_s * 100);
    ck_assert_int_eq(count_warnings("cannot queue a run"), 1);
    if (refused_runs[_i].restarts) {
        rig_close();
        rig_open();
    }
    set_queue_full(0);
    pass_seconds(5);
    ck_assert_int_eq(rig.n_runs, refused_runs[_i].n_runs);
    rig_close();
    rig.skipped_ms += 10 * MINUTE_MS; /* beyond the idempotency key */
    rig_open();
    pass_seconds(5);
    ck_assert_int_eq(rig.n_runs, refused_runs[_i].n_runs);
}
END_TEST

/* ---- a destination's outage */

#define DEAD_LETTERS "arn:aws:sqs:us-east-1:000000000000:dead"

static li_status destination_status;
static int n_letters;

static li_status take_letter(void *user, const li_record *record)
{
    (void)user;
    (void)record;
    if (destination_status == LI_OK)
        n_letters++;
    return destination_status;
}

static int32_t fail_for_good(li_invocation *invocation, void *environment, void *user)
{
    (void)environment;
    (void)user;
    rig.n_runs++;
    li_invocation_no_retry(invocation);
    return LI_FAILED;
}

static void open_with_destination(li_status status)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;
    li_destination destination;

    destination_status = status;
    spec.name = li_z("failing");
    spec.handler = fail_for_good;
    spec.dead_letter_target = li_z(DEAD_LETTERS);
    rig_open();
    MUST(li_destination_callback_new(take_letter, NULL, &destination));
    MUST(li_destination_add(rig.w.engine, DEAD_LETTERS, LI_Z, &destination, &rig.err));
    MUST(li_function_register(rig.w.engine, &spec, NULL, &rig.err));
}

static const struct {
    const char *setting;
    int value;
    li_status status;
    int n_letters;
} letters[] = {
    { NULL, 0, LI_E_BUSY, 1 },
    { NULL, 0, LI_E_IO, 1 },
    { NULL, 0, LI_E_DENIED, 1 },
    { "delivery.queued", 0, LI_E_BUSY, 1 },
    { "delivery.attempts", 3, LI_E_BUSY, 1 },
    { NULL, 0, LI_E_INVALID, 0 },
};

START_TEST(test_a_dead_letter_waits_through_an_outage_and_a_restart_by_default)
{
    n_letters = 0;
    open_with_destination(letters[_i].status);
    if (letters[_i].setting)
        MUST(li_config_set(rig.w.engine, letters[_i].setting, letters[_i].value, &rig.err));
    MUST(send_to("failing"));
    pass_seconds(100);
    ck_assert_int_eq(li_engine_check_backends(rig.w.engine, NULL), letters[_i].n_letters ? LI_E_IO : LI_OK);
    rig_close();
    open_with_destination(LI_OK);
    pass_time(10 * MINUTE_MS);
    ck_assert_int_eq(n_letters, letters[_i].n_letters);
    ck_assert_int_eq(count_warnings("discarded the dead letter"), 1 - letters[_i].n_letters);
    ck_assert_int_eq(rig.n_runs, 1);
}
END_TEST

/* ---- write errors */

/* Writes fail with EFBIG once the write-ahead log has grown by this much. Check's own file stays smaller than the log. */
static void limit_writes(rlim_t growth)
{
    struct rlimit limit = { RLIM_INFINITY, RLIM_INFINITY };
    char log_path[80];
    struct stat info;

    snprintf(log_path, sizeof log_path, "%s-wal", path);
    ck_assert_int_eq(stat(log_path, &info), 0);
    if (growth != RLIM_INFINITY)
        limit.rlim_cur = (rlim_t)info.st_size + growth;
    signal(SIGXFSZ, SIG_IGN);
    ck_assert_int_eq(setrlimit(RLIMIT_FSIZE, &limit), 0);
}

static void open_with_long_log(void)
{
    rig_open();
    MUST(li_durable_add(rig.w.engine, &rig.err));
    for (int i = 0; i < 50; i++)
        MUST(send_to("job"));
    await_runs(50);
    rig.n_runs = 0;
}

START_TEST(test_rel_110_a_write_error_fails_the_check_until_a_trial_write_succeeds)
{
    open_with_long_log();
    limit_writes(0);
    for (int i = 0; i < 3; i++) {
        ck_assert_int_ne(send_to("job"), LI_OK);
        pass_time(MINUTE_MS);
        ck_assert_int_eq(li_engine_check(rig.w.engine, &rig.err), LI_E_IO);
        check_contains(rig.err.text, "cannot write");
    }
    limit_writes(RLIM_INFINITY);
    MUST(li_engine_check(rig.w.engine, &rig.err));
    ck_assert_int_eq(count_warnings("cannot write to the file"), 1);
    ck_assert_int_eq(count_warnings("can be written again"), 1);
    MUST(send_to("job"));
    await_runs(1);
}
END_TEST

static int n_steps;

/* The first run lets the log take small writes, but not this result. */
static int32_t charge(li_durable *durable, void *user)
{
    static const char receipt[200000];

    (void)user;
    if (n_steps++ == 0)
        limit_writes(sizeof receipt * 3 / 4);
    li_durable_give(durable, receipt, sizeof receipt);
    return LI_DONE;
}

static int32_t run_order(li_invocation *invocation, void *environment, void *user)
{
    int32_t verdict = li_durable_step(li_durable_of(invocation), "charge", charge, user, NULL);

    (void)environment;
    if (verdict == LI_DONE)
        rig.n_runs++;
    return verdict;
}

START_TEST(test_a_durable_step_is_not_repeated_while_its_checkpoint_cannot_be_written)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;

    spec.name = li_z("order");
    spec.handler = run_order;
    spec.flags = LI_FUNCTION_DURABLE;
    open_with_long_log();
    MUST(li_function_register(rig.w.engine, &spec, NULL, &rig.err));
    MUST(send_to("order:$LATEST"));
    pass_seconds(100);
    limit_writes(RLIM_INFINITY);
    ck_assert_int_eq(n_steps, 1);
    pass_seconds(5);
    ck_assert_int_eq(n_steps, 2);
    ck_assert_int_eq(rig.n_runs, 1);
    MUST(li_engine_check(rig.w.engine, &rig.err));
    MUST(li_engine_check_backends(rig.w.engine, &rig.err));
}
END_TEST

/* ---- a store that has room only for small rows */

static const li_store_ops *sqlite_store;
static size_t row_bytes_most;

static li_status write_small_rows(void *self, const li_store_change *changes, size_t n, li_error *err)
{
    for (size_t i = 0; i < n; i++)
        if (changes[i].value.len > row_bytes_most)
            return LI_E_NOSPC;
    return sqlite_store->write(self, changes, n, err);
}

static void open_nearly_full(li_engine_options *options)
{
    static li_store_ops ops;

    open_sqlite(options);
    sqlite_store = options->store.ops;
    ops = *sqlite_store;
    ops.write = write_small_rows;
    options->store.ops = &ops;
}

START_TEST(test_a_checkpoint_that_does_not_fit_holds_up_only_its_own_execution)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;

    rig.open_storage = open_nearly_full;
    row_bytes_most = 10000;
    n_steps = 1; /* so that the step sets no limit */
    rig_open();
    MUST(li_durable_add(rig.w.engine, &rig.err));
    spec.flags = LI_FUNCTION_DURABLE;
    for (int is_small = 0; is_small < 2; is_small++) {
        spec.name = li_z(is_small ? "small" : "order");
        spec.handler = is_small ? note_run : run_order;
        MUST(li_function_register(rig.w.engine, &spec, NULL, &rig.err));
        MUST(send_to(is_small ? "small:$LATEST" : "order:$LATEST"));
        pass_seconds(50);
    }
    ck_assert_int_eq(n_steps, 2);
    ck_assert_int_eq(rig.n_runs, 1);
    ck_assert_int_eq(li_engine_check_backends(rig.w.engine, NULL), LI_E_IO);
    row_bytes_most = SIZE_MAX;
    pass_seconds(5);
    ck_assert_int_eq(n_steps, 3);
    ck_assert_int_eq(rig.n_runs, 2);
}
END_TEST

Suite *suite_sqlite_incidents(void);
Suite *suite_sqlite_incidents(void)
{
    Suite *suite = suite_create("sqlite_incidents");
    TCase *tcase = tcase_create("incidents");

    tcase_add_checked_fixture(tcase, set_up, tear_down);
    tcase_add_loop_test(tcase, test_interrupted_jobs_run_together_after_one_kill_and_alone_after_two, 0, 2);
    tcase_add_test(tcase, test_suspects_hold_up_other_jobs_for_30_seconds_in_all);
    tcase_add_test(tcase, test_a_suspect_that_has_timed_out_does_not_hold_up_the_next);
    tcase_add_test(tcase, test_a_refused_upload_is_retried_and_one_over_the_limit_fails);
    tcase_add_loop_test(tcase, test_a_scheduled_run_that_the_queue_refuses_counts_as_missed, 0, 5);
    tcase_add_loop_test(tcase, test_a_dead_letter_waits_through_an_outage_and_a_restart_by_default, 0, 6);
    tcase_add_test(tcase, test_rel_110_a_write_error_fails_the_check_until_a_trial_write_succeeds);
    tcase_add_test(tcase, test_a_durable_step_is_not_repeated_while_its_checkpoint_cannot_be_written);
    tcase_add_test(tcase, test_a_checkpoint_that_does_not_fit_holds_up_only_its_own_execution);
    tcase_add_loop_test(tcase, test_a_kill_repeats_no_slow_job_that_has_finished_without_workers, 0, 2);
    tcase_add_test(tcase, test_uploads_that_wait_at_an_exit_are_logged_and_counted);
    tcase_add_loop_test(tcase, test_a_run_that_waits_in_memory_at_an_exit_counts_as_missed, 0, 14);
    tcase_add_test(tcase, test_a_scheduled_run_outlasts_the_retries_of_its_service);
    tcase_add_loop_test(tcase, test_a_later_run_does_not_hide_one_that_waits_for_a_retry, 0, 2);
    suite_add_tcase(suite, tcase);
    return suite;
}
