/* test_sqlite_copies.c - a file of events and what lies beside it: removed, copied, brought back and mixed up. What
 * comes out are the right events, or a refusal that says what is missing. */
#include "support/numbered.h"
#include "support/wait.h"

#include <sched.h>
#include <sqlite3.h>

/* ---- every file with every log */

enum { POINTS = 20, FIRST = 100 };

/* What lay there at a moment of some life, under the number FIRST + i; and which events there were. */
static struct point {
    char has[EVENTS];
    int is_closed;
} points[POINTS];
static int n_points;

static void keep(int is_closed)
{
    ck_assert_int_lt(n_points, POINTS);
    memcpy(points[n_points].has, has, sizeof has);
    points[n_points].is_closed = is_closed;
    freeze(here.n, FIRST + n_points++);
}

/* Go on from a moment, as after a crash then, or with what was copied then. */
static void go_on_from(int point, li_queue *q)
{
    li_error err = LI_ERROR_INIT;

    here.n++;
    freeze(FIRST + point, here.n);
    memcpy(has, points[point].has, sizeof has);
    ck_assert_msg(open_path(file_of(here.n, ""), q, &err) == LI_OK, "%s", err.text);
}

static uint32_t number_of_file(void)
{
    unsigned char n[4] = { 0 };
    int fd = open(file_of(here.n, ""), O_RDONLY);

    ck_assert_int_eq(pread(fd, n, sizeof n, 40), (ssize_t)sizeof n);
    close(fd);
    return (uint32_t)n[0] << 24 | (uint32_t)n[1] << 16 | (uint32_t)n[2] << 8 | n[3];
}

/* A log of 2 MB goes into the file when there are threads and nothing else to do. */
static void turn_log(const li_queue *q)
{
    uint32_t before = number_of_file(), now;

    ck_assert_int_eq(q->ops->drive(q->self, 1), LI_OK);
    WAIT_WHILE((now = number_of_file()) == before || (now & 255) != 0)
        sched_yield();
    ck_assert_int_eq(q->ops->drive(q->self, 0), LI_OK);
}

/* Two histories that begin with the same file: killed, closed, and with logs that have gone into the file. */
static void live_lives(void)
{
    li_queue q;
    int i;

    here.n = 1;
    ck_assert_int_eq(open_path(file_of(1, ""), &q, NULL), LI_OK);
    keep(0); /* nothing was accepted */
    put_events(&q, 800);
    keep(0);
    close_queue(&q);
    keep(1);
    for (i = 0; i < 2; i++) {
        go_on_from(2, &q);
        put_events(&q, 800);
        keep(0);
        put_events(&q, 800);
        ck_assert_int_eq(take_events(&q, 300, 1, has), 300);
        keep(0); /* the same log, later */
        turn_log(&q);
        keep(0);
        put_events(&q, 1300);
        keep(0);
        turn_log(&q);
        put_events(&q, 500);
        keep(0);
        close_queue(&q);
        go_on_from(n_points - 1, &q); /* after a crash */
        put_events(&q, 500);
        keep(0);
        close_queue(&q);
        keep(1);
        go_on_from(n_points - 1, &q);
        ck_assert_int_eq(take_events(&q, 500, 1, has), 500);
        put_events(&q, 700);
        keep(0);
        close_queue(&q);
    }
}

static int are_equal(const char *a, const char *b)
{
    return memcmp(a, b, EVENTS) == 0;
}

/* The file of one moment, the log of another (-1: none), the lock of a third. */
static int try_pair(int file, int log, int lock)
{
    static char seen[EVENTS];
    li_error err = LI_ERROR_INIT;
    li_queue q;

    remove_all(0);
    copy_file(file_of(FIRST + file, ""), file_of(0, ""));
    copy_file(log < 0 ? "" : file_of(FIRST + log, "-wal"), file_of(0, "-wal"));
    copy_file(file_of(FIRST + lock, "-lock"), file_of(0, "-lock"));
    if (open_path(file_of(0, ""), &q, &err) != LI_OK) {
        ck_assert_msg(!points[file].is_closed && log != file, "%d with the log of %d: %s", file, log, err.text);
        ck_assert_msg(strstr(err.text, "the write-ahead log is missing") != NULL, "%d with the log of %d: %s", file,
                      log, err.text);
        return 0;
    }
    count_all(&q, seen);
    close_queue(&q);
    if (points[file].is_closed || log == file)
        ck_assert_msg(are_equal(seen, points[file].has), "%d with the log of %d", file, log);
    else
        ck_assert_msg(log >= 0 && are_equal(seen, points[log].has), "%d with the log of %d", file, log);
    return 1;
}

START_TEST(test_rel_20_every_file_with_every_log_gives_its_events_or_says_what_is_missing)
{
    int file, log, n_open = 0;

    live_lives();
    ck_assert_int_eq(n_made, EVENTS);
    for (file = 0; file < n_points; file++)
        for (log = -1; log < n_points; log++)
            n_open += try_pair(file, log, (file + log + n_points) % n_points);
    ck_assert_int_gt(n_open, 80);
    ck_assert_int_lt(n_open, 130);
}
END_TEST

/* ---- one after the other, as it happens */

START_TEST(test_rel_20_a_new_file_is_new_whatever_lies_beside_it)
{
    make_killed(1, 50);
    ck_assert_int_eq(unlink(file_of(1, "")), 0);
    ck_assert_int_eq(count_file(1), 0);
    check_contains(notes, "3 the write-ahead log belonged to another file");
    ck_assert_int_eq(access(file_of(1, "-wal-old"), F_OK), 0); /* a person may still want it */
    ck_assert_int_eq(count_file(1), 0);
    ck_assert_str_eq(strstr(notes, "log belonged") ? notes : "", "");
}
END_TEST

START_TEST(test_rel_20_a_backup_over_the_file_brings_its_own_events)
{
    li_queue q;

    make_killed(1, 50);
    ck_assert_int_eq(li_sqlite_backup(file_of(1, ""), LI_Z, file_of(2, ""), LI_Z, NULL), LI_OK);
    ck_assert_int_eq(open_path(file_of(1, ""), &q, NULL), LI_OK);
    put_events(&q, 100);
    freeze(1, 3);
    close_queue(&q);
    copy_file(file_of(2, ""), file_of(3, ""));
    ck_assert_int_eq(count_file(3), 50);
    check_contains(notes, "3 the write-ahead log belonged to another file");
}
END_TEST

static int make_defensive(sqlite3 *db, char **error, const sqlite3_api_routines *api)
{
    (void)error;
    (void)api;
    return sqlite3_db_config(db, SQLITE_DBCONFIG_DEFENSIVE, 1, NULL);
}

/* In the second run, each connection begins in defensive mode, as with Apple's SQLite. */
START_TEST(test_rel_23_a_copy_without_its_log_is_refused_and_says_so)
{
    li_sqlite_report r = LI_SQLITE_REPORT_INIT;
    li_error err = LI_ERROR_INIT;
    li_queue q;

    if (_i == 1)
        sqlite3_auto_extension((void (*)(void))make_defensive);
    make_killed(1, 50);
    copy_file(file_of(1, ""), file_of(2, ""));
    ck_assert_int_eq(open_path(file_of(2, ""), &q, &err), LI_E_CORRUPT);
    ck_assert_int_eq(err.detail, LI_DETAIL_SQLITE_WAL);
    check_contains(err.text, "the write-ahead log is missing");
    check_contains(err.text, "2.db-wal");
    ck_assert_int_eq(li_sqlite_check(file_of(2, ""), LI_Z, &r, NULL, NULL, &err), LI_E_CORRUPT);
    check_contains(err.text, "the write-ahead log is missing");
    ck_assert_int_eq(li_sqlite_backup(file_of(2, ""), LI_Z, file_of(3, ""), LI_Z, &err), LI_E_CORRUPT);
    ck_assert_int_eq(access(file_of(3, ""), F_OK), -1);
    copy_file(file_of(1, "-wal"), file_of(2, "-wal"));
    ck_assert_int_eq(li_sqlite_check(file_of(2, ""), LI_Z, &r, NULL, NULL, &err), LI_OK);
    ck_assert_uint_eq(r.events, 50);
    ck_assert_int_eq(count_file(2), 50);
    sqlite3_reset_auto_extension();
}
END_TEST

/* Who has a look with another program after a crash makes the file whole. */
START_TEST(test_rel_20_a_file_that_another_program_has_recovered_opens)
{
    sqlite3 *db;

    make_killed(1, 50);
    ck_assert_int_eq(sqlite3_open(file_of(1, ""), &db), SQLITE_OK);
    ck_assert_int_eq(sqlite3_exec(db, "SELECT count(*) FROM event", NULL, NULL, NULL), SQLITE_OK);
    ck_assert_int_eq(sqlite3_close(db), SQLITE_OK);
    ck_assert_int_eq(access(file_of(1, "-wal"), F_OK), -1);
    ck_assert_int_eq(count_file(1), 50);
    make_killed(2, 50);
    ck_assert_int_eq(sqlite3_open(file_of(2, ""), &db), SQLITE_OK);
    ck_assert_int_eq(sqlite3_exec(db, "VACUUM; CREATE INDEX mine ON event(head)", NULL, NULL, NULL), SQLITE_OK);
    ck_assert_int_eq(sqlite3_close(db), SQLITE_OK);
    ck_assert_int_eq(count_file(2), 50);
}
END_TEST

Suite *suite_sqlite_copies(void)
{
    Suite *suite = suite_create("sqlite_copies");
    TCase *tcase = tcase_create("copies");

    tcase_add_checked_fixture(tcase, set_up, tear_down_place);
    tcase_set_timeout(tcase, 240); /* under sanitizers, on a busy machine */
    tcase_add_test(tcase, test_rel_20_every_file_with_every_log_gives_its_events_or_says_what_is_missing);
    tcase_add_test(tcase, test_rel_20_a_new_file_is_new_whatever_lies_beside_it);
    tcase_add_test(tcase, test_rel_20_a_backup_over_the_file_brings_its_own_events);
    tcase_add_test(tcase, test_rel_20_a_file_that_another_program_has_recovered_opens);
    tcase_add_loop_test(tcase, test_rel_23_a_copy_without_its_log_is_refused_and_says_so, 0, 2);
    suite_add_tcase(suite, tcase);
    return suite;
}
