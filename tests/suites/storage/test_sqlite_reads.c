/* test_sqlite_reads.c - an engine whose SQLite file is intact, but cannot always be read. */
#include "support/jobs.h"

#include <errno.h>
#include <sqlite3.h>

#include "base/buf.h"
#include "base/private.h"
#include "support/place.h"

enum { JOB_BYTES = 20000, MARK_BYTES = 2000 };

static char bad_digit;     /* the pages in the middle of this payload cannot be read; 0: none */
static int is_short;       /* one such read ends in zeros instead, as a short one does */
static int reads_to_error; /* the read that counts this down to 0 fails */
static int n_warnings;
static int is_store_down;
static const li_store_ops *real_store;

static int64_t read_or_fail(void *self, int32_t file, void *data, size_t len, uint64_t at)
{
    int64_t n = li_io_system()->ops->pread(self, file, data, len, at);
    char mark[MARK_BYTES];

    if (--reads_to_error == 0)
        return -EIO;
    memset(mark, bad_digit, sizeof mark);
    if (!bad_digit || n < 2 * MARK_BYTES || memcmp((char *)data + 4, mark, sizeof mark) != 0)
        return n;
    if (!is_short)
        return -EIO;
    bad_digit = 0;
    memset((char *)data + MARK_BYTES, 0, len - MARK_BYTES);
    return n;
}

static void count_warning(void *self, int32_t level, const char *text, size_t len)
{
    (void)self;
    (void)text;
    (void)len;
    if (level <= LI_LOG_WARN)
        n_warnings++;
}

static li_status open_number(int number, li_engine_options *options)
{
    static li_io_ops ops;
    li_sqlite_options file = LI_SQLITE_OPTIONS_INIT;
    const li_io io = { &ops, li_io_system()->self };

    ops = *li_io_system()->ops;
    ops.pread = read_or_fail;
    file.path = li_z(file_of(number, ""));
    file.io = &io;
    file.cache_bytes = 0;
    file.page_bytes = 4096;
    file.sync = LI_SYNC_NONE;
    return li_sqlite_open(&file, &options->queue, &options->store, &why);
}

static li_status each_or_fail(void *self, li_slice table, int32_t (*each)(void *user, li_slice key, li_slice value),
                              void *user)
{
    return is_store_down ? LI_E_IO : real_store->each(self, table, each, user);
}

static void open_unreliable(li_engine_options *options)
{
    static li_store_ops store;
    static const li_logger_ops ops = { sizeof ops, 1, 0, "count", count_warning };
    static const li_logger logger = { &ops, NULL };

    options->logger = &logger;
    ck_assert_int_eq(open_number(1, options), LI_OK);
    real_store = options->store.ops;
    store = *real_store;
    store.each = each_or_fail;
    options->store.ops = &store;
}

static void set_up(void)
{
    set_up_place();
    open_storage = open_unreliable;
    set_up_jobs();
    bad_digit = 0;
    is_short = reads_to_error = n_warnings = 0;
}

static void tear_down(void)
{
    tear_down_jobs();
    tear_down_place();
}

static li_id send_digit(char digit)
{
    static char payload[JOB_BYTES + 1];

    memset(payload, digit, JOB_BYTES);
    return submit("scripted", payload, NULL);
}

START_TEST(test_rel_22_rel_110_unreadable_jobs_wait_and_show_while_the_others_run)
{
    li_id first = send_digit('1');

    for (int i = 1; i < 20; i++)
        send_digit('1');
    send_digit('2');
    bad_digit = '1';
    advance_s(&w, 2);
    ck_assert_int_eq(w.script.runs, 1);
    ck_assert_int_eq(li_event_cancel(w.engine, &first, &why), LI_E_IO);
    advance_s(&w, 2 * MINUTE_S);
    send_digit('3');
    advance_s(&w, 1);
    ck_assert_int_eq(w.script.runs, 2);
    ck_assert_int_eq(li_engine_check_backends(w.engine, &why), LI_E_IO);
    check_contains(why.text, "queue: reading failed");
    ck_assert_int_eq(li_engine_check(w.engine, &why), LI_OK);
    ck_assert_int_eq(n_warnings, 1);

    bad_digit = 0;
    advance_s(&w, 6);
    ck_assert_int_eq(w.script.runs, 22);
    ck_assert_int_eq(outcome_of(first).starts, 1);
    ck_assert_int_eq(li_engine_check_backends(w.engine, &why), LI_OK);
}
END_TEST

START_TEST(test_rel_26_a_row_that_is_wrong_only_once_is_not_damaged)
{
    send_digit('1');
    bad_digit = '1';
    is_short = 1;
    advance_s(&w, 1);
    ck_assert_int_eq(bad_digit, 0);
    ck_assert_int_eq(w.script.runs, 1);
}
END_TEST

START_TEST(test_rel_26_a_short_read_at_the_start_sets_nothing_aside)
{
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;

    send_digit('1');
    ck_assert_int_eq(li_engine_free(w.engine), LI_OK);
    options.clock = w.clock;
    open_unreliable(&options);
    bad_digit = '1';
    is_short = 1;
    ck_assert_int_eq(li_engine_new(&w.engine, &options, &why), LI_E_IO);
    check_contains(why.text, "start again");
    open_engine();
    advance_s(&w, 1);
    ck_assert_int_eq(w.script.runs, 1);
}
END_TEST

/* The copy is that of a killed process, so its job is only in the write-ahead log. */
START_TEST(test_rel_26_a_read_error_at_the_start_is_not_taken_for_a_missing_log)
{
    submit("scripted", "{}", NULL);
    for (int n = 1; reads_to_error <= 0; n++) {
        li_engine_options options = LI_ENGINE_OPTIONS_INIT;
        li_sqlite_report report = LI_SQLITE_REPORT_INIT;
        li_status status;

        freeze(1, 2);
        reads_to_error = n;
        status = open_number(2, &options);
        if (status == LI_OK) {
            options.queue.ops->free(options.queue.self);
            options.store.ops->free(options.store.self);
        } else {
            ck_assert_msg(why.detail != LI_DETAIL_SQLITE_WAL, "read %d: %s", n, why.text);
        }
        ck_assert_int_eq(li_sqlite_check(file_of(2, ""), LI_Z, &report, NULL, NULL, &why), LI_OK);
        ck_assert_uint_eq(report.events, 1);
    }
    reads_to_error = 0;
}
END_TEST

static ssize_t fail_with_eio(int file, void *data, size_t len, off_t at)
{
    (void)file;
    (void)data;
    (void)len;
    (void)at;
    errno = EIO;
    return -1;
}

static void ignore_value(void *user, const char *data, size_t len)
{
    (void)user;
    (void)data;
    (void)len;
}

/* SQLite's own VFS reads the log here, and reports EIO as corruption. Durable executions and schedules pass over a
 * row that the store calls damaged. */
START_TEST(test_rel_26_the_store_does_not_call_an_unreadable_row_damaged)
{
    const li_store_change row = { .table = { "t", 1 }, .key = { "k", 1 }, .value = { "{}", 2 } };
    li_sqlite_options file = LI_SQLITE_OPTIONS_INIT;
    sqlite3_vfs *vfs = sqlite3_vfs_find("unix");
    li_store store;

    file.path = li_z(file_of(2, ""));
    ck_assert_int_eq(li_sqlite_open(&file, NULL, &store, &why), LI_OK);
    ck_assert_int_eq(store.ops->write(store.self, &row, 1, &why), LI_OK);
    vfs->xSetSystemCall(vfs, "pread", (sqlite3_syscall_ptr)fail_with_eio);
    vfs->xSetSystemCall(vfs, "pread64", (sqlite3_syscall_ptr)fail_with_eio);
    ck_assert_int_eq(store.ops->get(store.self, row.table, row.key, ignore_value, NULL), LI_E_IO);
    vfs->xSetSystemCall(vfs, NULL, NULL);
    ck_assert_int_eq(store.ops->get(store.self, row.table, row.key, ignore_value, NULL), LI_OK);
    store.ops->free(store.self);
}
END_TEST

static li_status allow_s3(const char *statement_id)
{
    li_permission permission = LI_PERMISSION_INIT;

    permission.statement_id = li_z(statement_id);
    permission.action = li_z("lambda:InvokeFunction");
    permission.principal = li_z("s3.amazonaws.com");
    return li_permission_add(w.engine, "scripted", LI_Z, NULL, 0, &permission, NULL, NULL, &why);
}

START_TEST(test_rel_110_schedules_and_policies_are_read_again_after_an_error)
{
    li_trigger_spec schedule = LI_TRIGGER_SPEC_INIT;

    schedule.id = li_z("hourly");
    schedule.kind = li_z("schedule");
    schedule.function = li_z("scripted");
    schedule.options = li_z("{\"name\": \"hourly\", \"expression\": \"rate(1 hour)\"}");
    ck_assert_msg(li_trigger_add(w.engine, &schedule, NULL, &why) == LI_OK, "%s", why.text);
    ck_assert_int_eq(allow_s3("first"), LI_OK);
    restart();
    is_store_down = 1;
    ck_assert_int_ne(allow_s3("second"), LI_OK);
    advance_s(&w, 3);
    is_store_down = 0;
    advance_s(&w, HOUR_S);
    ck_assert_int_ge(w.script.runs, 1);
    ck_assert_int_eq(allow_s3("first"), LI_E_CONFLICT);
}
END_TEST

static li_status answer_record(void *status, const li_record *record)
{
    (void)record;
    return *(li_status *)status;
}

static uint64_t count_stored(uint64_t n_quarantined)
{
    li_sqlite_report report = LI_SQLITE_REPORT_INIT;

    li_sqlite_check(file_of(2, ""), LI_Z, &report, NULL, NULL, NULL);
    ck_assert_uint_eq(report.quarantined, n_quarantined);
    return report.events;
}

/* jobs_command.py restores jobs. */
START_TEST(test_rel_26_a_record_for_a_destination_is_restored_from_the_quarantine)
{
    static const char set_aside[] = "INSERT INTO quarantine SELECT seq, 1, 'sum', head, data FROM event; "
                                    "DELETE FROM event; DELETE FROM state";
    static const char restore[] = "{\"op\": \"restore\"}";
    static li_status answer = LI_E_BUSY;
    static world real;
    li_destination destination;
    lii_buf response;
    sqlite3 *db;

    ck_assert_int_eq(li_jobs_open(&real.engine, li_part_sqlite(), file_of(2, ""), NULL, NULL, &why), LI_OK);
    add_function(real.engine, "scripted", scripted, &real.script);
    ck_assert_int_eq(li_destination_callback_new(answer_record, &answer, &destination), LI_OK);
    ck_assert_int_eq(li_destination_add(real.engine, "app://done", LI_Z, &destination, &why), LI_OK);
    configure(&real, "scripted", 0, -1, "app://done", NULL);
    send_event(&real, "scripted", "{}");
    ck_assert_int_eq(li_engine_run_until_idle(real.engine, NULL), LI_OK);
    ck_assert_int_eq(li_engine_free(real.engine), LI_OK);
    ck_assert_int_eq(sqlite3_open(file_of(2, ""), &db), SQLITE_OK);
    ck_assert_int_eq(sqlite3_exec(db, set_aside, NULL, NULL, NULL), SQLITE_OK);
    sqlite3_close(db);
    ck_assert_uint_eq(count_stored(1), 0);

    ck_assert_int_eq(li_jobs_open(&real.engine, li_part_sqlite(), file_of(2, ""), NULL, NULL, &why), LI_OK);
    lii_buf_init(&response, &lii_malloc_allocator);
    ck_assert_int_eq(li_private_control_call(real.engine, restore, strlen(restore), &response), LI_OK);
    lii_buf_add_byte(&response, '\0');
    check_contains(response.data, "\"kind\":\"record\"");
    lii_buf_fini(&response);
    ck_assert_int_eq(li_engine_free(real.engine), LI_OK);
    ck_assert_uint_eq(count_stored(0), 1);
}
END_TEST

START_TEST(test_restored_jobs_count_toward_the_limits_of_the_queue)
{
    static const char set_aside[] = "INSERT INTO quarantine SELECT seq, 1, 'sum', head, data FROM event; "
                                    "DELETE FROM event; DELETE FROM state";
    static const char restore[] = "{\"op\": \"restore\"}";
    static world real;
    lii_buf response;
    sqlite3 *db;

    ck_assert_int_eq(li_jobs_open(&real.engine, li_part_sqlite(), file_of(2, ""), NULL, NULL, &why), LI_OK);
    add_function(real.engine, "scripted", scripted, &real.script);
    send_event(&real, "scripted", "{}");
    ck_assert_int_eq(li_engine_free(real.engine), LI_OK);
    ck_assert_int_eq(sqlite3_open(file_of(2, ""), &db), SQLITE_OK);
    ck_assert_int_eq(sqlite3_exec(db, set_aside, NULL, NULL, NULL), SQLITE_OK);
    sqlite3_close(db);

    ck_assert_int_eq(li_jobs_open(&real.engine, li_part_sqlite(), file_of(2, ""), NULL, NULL, &why), LI_OK);
    add_function(real.engine, "scripted", scripted, &real.script);
    ck_assert_int_eq(li_config_set(real.engine, "limits.queued_events", 2, &why), LI_OK);
    send_event(&real, "scripted", "{}");
    lii_buf_init(&response, &lii_malloc_allocator);
    ck_assert_int_eq(li_private_control_call(real.engine, restore, strlen(restore), &response), LI_OK);
    lii_buf_fini(&response);
    ck_assert_int_eq(li_invoke_event(real.engine, "scripted", LI_Z, "{}", LI_Z, NULL, NULL, NULL), LI_E_FULL);
    ck_assert_int_eq(li_engine_free(real.engine), LI_OK);
}
END_TEST

Suite *suite_sqlite_reads(void);

Suite *suite_sqlite_reads(void)
{
    Suite *suite = suite_create("sqlite_reads");
    TCase *tcase = tcase_create("reads");

    tcase_add_checked_fixture(tcase, set_up, tear_down);
    tcase_set_timeout(tcase, 60);
    tcase_add_test(tcase, test_rel_22_rel_110_unreadable_jobs_wait_and_show_while_the_others_run);
    tcase_add_test(tcase, test_rel_26_a_row_that_is_wrong_only_once_is_not_damaged);
    tcase_add_test(tcase, test_rel_26_a_read_error_at_the_start_is_not_taken_for_a_missing_log);
    tcase_add_test(tcase, test_rel_26_the_store_does_not_call_an_unreadable_row_damaged);
    tcase_add_test(tcase, test_rel_110_schedules_and_policies_are_read_again_after_an_error);
    tcase_add_test(tcase, test_rel_26_a_record_for_a_destination_is_restored_from_the_quarantine);
    tcase_add_test(tcase, test_rel_26_a_short_read_at_the_start_sets_nothing_aside);
    tcase_add_test(tcase, test_restored_jobs_count_toward_the_limits_of_the_queue);
    suite_add_tcase(suite, tcase);
    return suite;
}
