/* test_sqlite_workers.c - what a worker in another language needs: poll mode in a job queue, forks, a standby and long errors. */
#include <signal.h>
#include <sys/wait.h>

#include "base/os.h"
#include "base/utf8.h"
#include "json/scan.h"
#include "support/jobs.h"
#include "support/place.h"

#define MUST(call) ck_assert_msg((call) == LI_OK, "%s: %s", #call, why.text)

static int n_parked_warnings;

static void count_warning(void *self, int32_t level, const char *text, size_t len)
{
    static const char wanted[] = "video: this process has no handler";

    (void)self;
    if (level == LI_LOG_WARN && memmem(text, len, wanted, sizeof wanted - 1))
        n_parked_warnings++;
}

static void start_worker(const char *function)
{
    static const li_logger_ops ops = { sizeof ops, 1, 0, "count", count_warning };
    static const li_logger logger = { &ops, NULL };
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;

    options.clock = w.clock;
    MUST(li_engine_free(w.engine));
    MUST(li_jobs_open(&w.engine, li_part_sqlite(), file_of(0, ""), &logger, &options, &why));
    if (function)
        MUST(li_jobs_register_poll(w.engine, function, 0, &why));
}

static void set_up(void)
{
    why = (li_error)LI_ERROR_INIT;
    n_parked_warnings = 0;
    set_up_place();
    memset(&w, 0, sizeof w);
    MUST(li_clock_virtual_new(NULL, NULL, &w.clock));
}

static void tear_down(void)
{
    tear_down_jobs();
    tear_down_place();
}

static li_invocation *take(const char *function)
{
    li_invocation *job;

    MUST(li_next(w.engine, function, LI_Z, 0, &job));
    return job;
}

static void finish(li_invocation *job, const char *function)
{
    ck_assert_ptr_nonnull(job);
    ck_assert_str_eq(li_invocation_get_function_name(job), function);
    MUST(li_respond(job, NULL, 0));
    MUST(li_engine_run_until_idle(w.engine, NULL));
}

static void keep(void *user, li_invocation *job)
{
    *(li_invocation **)user = job;
}

enum { BY_REGISTERING, BY_NAME, BY_SETTING, BY_REGISTERING_NOTHING, N_WAYS };

START_TEST(test_a_job_waits_for_a_worker_that_wants_its_function)
{
    li_invocation *job = NULL;
    uint64_t left_ns;

    start_worker("video");
    submit("video", "{}", NULL);
    start_worker("mail");
    submit("mail", "{}", NULL);
    finish(take(NULL), "mail");
    ck_assert_ptr_null(take(NULL));
    MUST(li_next_begin(w.engine, NULL, 0, keep, &job));
    MUST(li_clock_advance(w.clock, LI_HOUR_NS, &left_ns));
    ck_assert_uint_eq(left_ns, 0);
    MUST(li_next_cancel(w.engine, NULL, 0, &job));
    ck_assert_int_eq(n_parked_warnings, 1);

    if (_i == BY_REGISTERING)
        MUST(li_jobs_register_poll(w.engine, "video", 0, &why));
    if (_i == BY_SETTING)
        MUST(li_config_set(w.engine, "poll.registered_only", 0, &why));
    if (_i == BY_REGISTERING_NOTHING)
        start_worker(NULL);
    job = take(_i == BY_NAME ? "video" : NULL);
    ck_assert_ptr_nonnull(job);
    ck_assert_uint_eq(li_invocation_get_attempt(job), 1);
    ck_assert_uint_eq(li_invocation_remaining_ms(job), LI_JOBS_TIMEOUT_MS);
    finish(job, "video");
}
END_TEST

START_TEST(test_the_warning_comes_with_the_first_job_that_waits)
{
    start_worker("video");
    submit("video", "{}", NULL);
    finish(take(NULL), "video");
    start_worker("mail");
    ck_assert_ptr_null(take(NULL));
    ck_assert_int_eq(n_parked_warnings, 0);
    for (int i = 0; i < 2; i++) {
        submit("video", "{}", NULL);
        ck_assert_ptr_null(take(NULL));
        ck_assert_int_eq(n_parked_warnings, 1);
    }
}
END_TEST

static int32_t do_nothing(li_invocation *job, void *environment, void *user)
{
    (void)environment;
    (void)job;
    (void)user;
    return LI_DONE;
}

enum { ASKS_AT_ONCE, ASKS_LATER, BEGINS_LATER, N_TIMES };

START_TEST(test_a_worker_with_only_callbacks_gets_the_jobs_of_stored_functions)
{
    li_invocation *job = NULL;
    uint64_t left_ns = 0;

    start_worker("video");
    submit("video", "{}", NULL);
    start_worker(NULL);
    MUST(li_jobs_register(w.engine, "cleanup", do_nothing, NULL, &why));
    if (_i != ASKS_AT_ONCE)
        MUST(li_clock_advance(w.clock, LI_HOUR_NS, &left_ns));
    ck_assert_msg(left_ns == 0, "the clock waits for a caller in a process that has never polled");
    if (_i == BEGINS_LATER) {
        MUST(li_next_begin(w.engine, NULL, 0, keep, &job));
        MUST(li_engine_run_until_idle(w.engine, NULL));
    } else {
        job = take(NULL);
    }
    finish(job, "video");
    ck_assert_int_eq(n_parked_warnings, _i == ASKS_AT_ONCE ? 0 : 1);
}
END_TEST

START_TEST(test_a_hung_job_counts_until_its_caller_responds)
{
    li_invocation *hung;

    start_worker("export");
    MUST(li_jobs_register_poll(w.engine, "export", 200, &why));
    MUST(li_function_set_concurrency(w.engine, "export", LI_Z, 1, &why));
    submit("export", "{}", NULL);
    hung = take(NULL);
    li_invocation_hold_clock(hung, 0);
    advance_s(&w, 10);
    ck_assert_ptr_null(take(NULL));
    ck_assert_int_eq(li_respond(hung, NULL, 0), LI_E_STATE);
    MUST(li_clock_advance(w.clock, LI_SECOND_NS, &(uint64_t){ 0 }));
    finish(take(NULL), "export");
}
END_TEST

/* ---- errors */

static void expect_both_ends(void *user, const li_job *job)
{
    (void)user;
    ck_assert_uint_le(strlen(job->error_message), 1024);
    ck_assert_ptr_nonnull(strstr(job->error_message, "Traceback"));
    ck_assert_ptr_nonnull(strstr(job->error_message, "0 [...] 0"));
    ck_assert_ptr_nonnull(strstr(job->error_message, "KeyError: 7"));
}

START_TEST(test_a_stored_error_keeps_both_ends)
{
    static const char *const members[] = { "errorMessage", "trace" };
    char document[6000];
    li_invocation *job;
    li_id id;

    start_worker("mail");
    id = submit("mail", "{}", NULL);
    job = take(NULL);
    if (_i >= 2)
        MUST(li_invocation_no_retry(job));
    snprintf(document, sizeof document, "{\"%s\":\"Traceback\\n%05000d\\nKeyError: 7\"}", members[_i % 2], 0);
    MUST(li_invocation_fail_document(job, document, LI_Z, 0));
    MUST(li_engine_run_until_idle(w.engine, NULL));
    MUST(li_job_get(w.engine, &id, expect_both_ends, NULL, &why));
}
END_TEST

START_TEST(test_shortening_splits_no_character_at_any_size)
{
    static const char json[] = "\"a\\u20ac\\ud83d\\ude00\\n\xC3\xA4\xE2\x82\xAC\xE2\x82\xAC"
                               "bcd\\ud83d\\ude00\xF0\x9F\x98\x80\\u00e4\\u20ac\xE2\x82\xACz\"";
    lii_json_value string = lii_json_root(json, sizeof json - 1);
    char text[64], plain[64], unescaped[64];
    size_t whole = lii_json_text(string, text, sizeof text);

    for (size_t size = 17; size < sizeof plain; size++) {
        size_t len = lii_utf8_shorten(text, whole, plain, size);

        ck_assert_uint_lt(len, size);
        ck_assert_uint_eq(lii_utf8_end(plain, len), len);
        ck_assert(plain[0] == 'a' && plain[len - 1] == 'z');
        ck_assert_int_eq(strstr(plain, " [...] ") != NULL, whole >= size);
        ck_assert_uint_eq(lii_json_text_shorten(string, unescaped, size), len);
        ck_assert_str_eq(unescaped, plain);
    }
}
END_TEST

/* ---- forks and standbys, on the real clock */

static li_status open_with(const char *query, li_engine **engine)
{
    char uri[4200];

    snprintf(uri, sizeof uri, "sqlite:%s%s", file_of(0, ""), query);
    return li_jobs_open(engine, li_part_sqlite(), uri, NULL, NULL, &why);
}

enum { STARTED, STARTED_AND_ABANDONED, WITHOUT_THREADS, N_FORKS };

/* For each byte that it reads, the child tries to open the file, and reports the status. */
static void be_worker_with_child(int from_test, int to_test, int how)
{
    li_status status = LI_OK;
    li_engine *engine;
    char byte;

    if (open_with("", &engine))
        _exit(1);
    if (how != WITHOUT_THREADS && (li_sqlite_control_listen(engine, NULL) || li_engine_start(engine, 1, NULL)))
        _exit(1);
    if (fork() != 0)
        pause();
    if (how == STARTED_AND_ABANDONED)
        li_engine_abandon(engine);
    while (write(to_test, &status, sizeof status) > 0 && read(from_test, &byte, 1) == 1)
        status = open_with("", &engine);
    _exit(0);
}

static void expect_report(int channel, li_status expected)
{
    li_status status;

    ck_assert_int_eq(read(channel, &status, sizeof status), sizeof status);
    ck_assert_int_eq(status, expected);
}

START_TEST(test_the_child_of_a_killed_worker_keeps_neither_lock_nor_socket)
{
    char socket_path[4200];
    int down[2], up[2];
    pid_t worker;

    ck_assert(pipe(down) == 0 && pipe(up) == 0);
    worker = fork();
    ck_assert_int_ge(worker, 0);
    if (worker == 0) {
        close(down[1]);
        be_worker_with_child(down[0], up[1], _i);
    }
    close(up[1]);
    expect_report(up[0], LI_OK);
    ck_assert_int_eq(open_with("", &w.engine), LI_E_BUSY);
    kill(worker, SIGKILL);
    ck_assert_int_eq(waitpid(worker, NULL, 0), worker);

    if (_i == WITHOUT_THREADS) { /* the child of a process with threads must not allocate memory */
        ck_assert_int_eq(write(down[1], "", 1), 1);
        expect_report(up[0], LI_E_BUSY); /* it still has its parent's connections */
    } else {
        snprintf(socket_path, sizeof socket_path, "%s", file_of(0, "-control"));
        ck_assert_int_eq(lii_os_connect(socket_path, file_of(0, "")), -ECONNREFUSED);
        unlink(socket_path);
    }
    MUST(open_with("", &w.engine));
    close(down[1]);
}
END_TEST

static int32_t free_owner_at_third_try(void *n_tries, int32_t file)
{
    if (++*(int *)n_tries == 3)
        MUST(li_engine_free(w.engine));
    return li_io_system()->ops->lock(NULL, file);
}

START_TEST(test_a_standby_waits_for_the_file)
{
    li_sqlite_options options = LI_SQLITE_OPTIONS_INIT;
    li_io_ops ops = *li_io_system()->ops;
    int n_tries = 0;
    const li_io io = { &ops, &n_tries };
    li_engine *standby;
    li_queue queue;

    MUST(open_with("?wait=forever", &w.engine));
    ck_assert_int_eq(open_with("?wait=1", &standby), LI_E_BUSY);
    ck_assert_int_eq(open_with("?wait=soon", &standby), LI_E_INVALID);
    ops.lock = free_owner_at_third_try;
    options.path = li_z(file_of(0, ""));
    options.io = &io;
    options.wait_ms = LI_NEVER;
    MUST(li_sqlite_open(&options, &queue, NULL, &why));
    w.engine = NULL;
    queue.ops->free(queue.self);
}
END_TEST

/* ---- the store */

static int64_t count_written(void *n_bytes, int32_t file, const void *data, size_t len, uint64_t at)
{
    *(size_t *)n_bytes += len;
    return li_io_system()->ops->pwrite(NULL, file, data, len, at);
}

/* Checkpoints and schedules are overwritten all the time. */
START_TEST(test_overwriting_a_row_of_the_store_writes_one_page)
{
    li_store_change row = { .table = { "t", 1 }, .key = { "k", 1 }, .value = { "1", 1 } };
    li_sqlite_options options = LI_SQLITE_OPTIONS_INIT;
    li_io_ops ops = *li_io_system()->ops;
    size_t n_bytes = 0;
    const li_io io = { &ops, &n_bytes };
    li_store store;

    ops.pwrite = count_written;
    options.path = li_z(file_of(0, ""));
    options.io = &io;
    MUST(li_sqlite_open(&options, NULL, &store, &why));
    MUST(store.ops->write(store.self, &row, 1, &why));
    n_bytes = 0;
    row.value = (li_slice){ "22", 2 };
    MUST(store.ops->write(store.self, &row, 1, &why));
    ck_assert_uint_eq(n_bytes / options.page_bytes, 1);
    store.ops->free(store.self);
}
END_TEST

Suite *suite_sqlite_workers(void)
{
    Suite *suite = suite_create("sqlite_workers");
    TCase *tcase = tcase_create("workers");

    tcase_add_checked_fixture(tcase, set_up, tear_down);
    tcase_set_timeout(tcase, 120);
    tcase_add_loop_test(tcase, test_a_job_waits_for_a_worker_that_wants_its_function, 0, N_WAYS);
    tcase_add_test(tcase, test_the_warning_comes_with_the_first_job_that_waits);
    tcase_add_loop_test(tcase, test_a_worker_with_only_callbacks_gets_the_jobs_of_stored_functions, 0, N_TIMES);
    tcase_add_test(tcase, test_a_hung_job_counts_until_its_caller_responds);
    tcase_add_loop_test(tcase, test_a_stored_error_keeps_both_ends, 0, 4);
    tcase_add_test(tcase, test_shortening_splits_no_character_at_any_size);
    tcase_add_loop_test(tcase, test_the_child_of_a_killed_worker_keeps_neither_lock_nor_socket, 0, N_FORKS);
    tcase_add_test(tcase, test_a_standby_waits_for_the_file);
    tcase_add_test(tcase, test_overwriting_a_row_of_the_store_writes_one_page);
    suite_add_tcase(suite, tcase);
    return suite;
}
