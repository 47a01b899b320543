/* test_sqlite_small.c - an SQLite file that was opened for a job queue: how much it writes, and that it shrinks. */
#include <check.h>
#include <poll.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>

#include <lambdainvoke/lambdainvoke.h>

#include "support/place.h"

#define MUST(call) ck_assert_msg((call) == LI_OK, "%s: %s", #call, why.text)

enum { WITH_WORKERS = 1, OLD_FILE = 2, MB = 1 << 20 };

static li_error why = LI_ERROR_INIT;
static li_engine *engine;
static atomic_int n_runs;

static int32_t count_run(li_invocation *invocation, void *environment, void *user)
{
    (void)invocation;
    (void)environment;
    (void)user;
    n_runs++;
    return LI_DONE;
}

static void new_engine(const li_engine_options *options)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;

    spec.name = li_z("job");
    spec.handler = count_run;
    spec.flags = LI_FUNCTION_RAW;
    n_runs = 0;
    MUST(li_engine_new(&engine, options, &why));
    MUST(li_function_register(engine, &spec, NULL, &why));
}

static void open_jobs(const char *where)
{
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    li_slice measured = { where, strlen(where) };

    MUST(li_part_sqlite()->open_jobs(measured, NULL, &options.queue, &options.store, &why));
    new_engine(&options);
}

static void open_as_released(void)
{
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;

    MUST(open_file(0, &options.queue, &options.store, &why));
    new_engine(&options);
}

static void close_engine(void)
{
    MUST(li_engine_stop(engine, 60000, NULL, NULL));
    MUST(li_engine_free(engine));
}

static void send_jobs(int n, size_t len, uint64_t delay_ms)
{
    static char payload[MB];
    li_invoke_options options = LI_INVOKE_OPTIONS_INIT;

    options.delay_ms = delay_ms;
    while (n-- > 0)
        MUST(li_invoke_event(engine, "job", LI_Z, payload, len, &options, NULL, &why));
}

static void work(int mode)
{
    if (mode & WITH_WORKERS)
        poll(NULL, 0, 5);
    else
        MUST(li_engine_run_until_idle(engine, NULL));
}

static long bytes_written(void)
{
    FILE *file = fopen("/proc/self/io", "r");
    long bytes = -1;

    if (!file)
        return -1;
    ck_assert_int_eq(fscanf(file, "rchar: %*d wchar: %ld", &bytes), 1);
    fclose(file);
    return bytes;
}

/* This includes the blocks that are reserved after the end of a file. */
static long bytes_on_disk(void)
{
    struct stat file, log;

    ck_assert_int_eq(stat(file_of(0, ""), &file), 0);
    ck_assert_int_eq(stat(file_of(0, "-wal"), &log), 0);
    return (long)(file.st_blocks + log.st_blocks) * 512;
}

static void expect_stored(int file, uint64_t n_events)
{
    li_sqlite_report report = LI_SQLITE_REPORT_INIT;

    MUST(li_sqlite_check(file_of(file, ""), LI_Z, &report, NULL, NULL, &why));
    ck_assert_uint_eq(report.events, n_events);
}

START_TEST(test_a_start_and_a_lone_job_write_little)
{
    enum { JOBS = 100 };
    long before = bytes_written();
    int i;

    if (before < 0) {
        puts("skipped: there is no /proc/self/io");
        return;
    }
    open_jobs(file_of(0, ""));
    if (_i & WITH_WORKERS)
        MUST(li_engine_start(engine, 2, &why));
    ck_assert_int_lt(bytes_written() - before, 1000000);
    before = bytes_written();
    for (i = 1; i <= JOBS; i++) {
        send_jobs(1, 100, 0);
        do
            work(_i);
        while (n_runs < i);
    }
    close_engine();
    ck_assert_int_lt((bytes_written() - before) / JOBS, 25000);
}
END_TEST

START_TEST(test_a_drained_queue_shrinks_and_keeps_its_delayed_jobs)
{
    if (_i & OLD_FILE) {
        open_as_released();
        close_engine();
    }
    open_jobs(file_of(0, ""));
    send_jobs(50, MB, 0);
    send_jobs(3, 50000, 3600000);
    ck_assert_int_gt(bytes_on_disk(), 50 * MB);
    if (_i & WITH_WORKERS)
        MUST(li_engine_start(engine, 2, &why));
    while (n_runs < 50 || bytes_on_disk() > 25 * MB)
        work(_i);
    MUST(li_engine_stop(engine, 60000, NULL, NULL));
    send_jobs(1, 100, 0);
    freeze(0, 1);
    close_engine();
    expect_stored(0, 4);
    open_jobs(file_of(1, ""));
    close_engine();
    expect_stored(1, 4);
}
END_TEST

START_TEST(test_a_file_shrinks_only_when_it_is_opened_for_jobs)
{
    open_as_released();
    send_jobs(40, MB, 0);
    work(0);
    close_engine();
    open_as_released();
    ck_assert_int_gt(bytes_on_disk(), 40 * MB);
    close_engine();
    open_jobs(file_of(0, ""));
    ck_assert_int_lt(bytes_on_disk(), 17 * MB);
    close_engine();
    open_as_released();
    close_engine();
}
END_TEST

static const char *const names[][2] = {
    { "a?sync=b&c#%41 d", "a?sync=b&c#%41 d" },
    { "file:a?mode=memory", "file:a?mode=memory" },
    { ":memory:", ":memory:" },
    { "sqlite:a.db?sync=none", "a.db" },
};

START_TEST(test_a_path_may_have_any_characters)
{
    int before = open(".", O_RDONLY);

    ck_assert_int_eq(chdir(here.dir), 0);
    open_jobs(names[_i][0]);
    send_jobs(1, 1, 0);
    close_engine();
    ck_assert_int_eq(rename(names[_i][1], "0.db"), 0);
    ck_assert_int_eq(fchdir(before), 0);
    close(before);
    expect_stored(0, 1);
}
END_TEST

Suite *suite_sqlite_small(void)
{
    Suite *suite = suite_create("sqlite_small");
    TCase *tcase = tcase_create("small disks");

    tcase_add_checked_fixture(tcase, set_up_place, tear_down_place);
    tcase_set_timeout(tcase, 120);
    tcase_add_loop_test(tcase, test_a_start_and_a_lone_job_write_little, 0, 2);
    tcase_add_loop_test(tcase, test_a_drained_queue_shrinks_and_keeps_its_delayed_jobs, 0, 4);
    tcase_add_test(tcase, test_a_file_shrinks_only_when_it_is_opened_for_jobs);
    tcase_add_loop_test(tcase, test_a_path_may_have_any_characters, 0, 4);
    suite_add_tcase(suite, tcase);
    return suite;
}
