/* test_sqlite_places.c - what is called a file of events and is none; one that may only be read; the thread that writes
 * it. */
#include "support/numbered.h"
#include "support/wait.h"

#include <sched.h>
#include <signal.h>
#include <sqlite3.h>
#include <stdatomic.h>
#include <sys/wait.h>

/* ---- what is no file of events */

static void write_bytes(const char *path, size_t n)
{
    int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC, 0640);

    ck_assert_int_ge(fd, 0);
    ck_assert_int_eq(ftruncate(fd, (off_t)n), 0);
    close(fd);
}

START_TEST(test_rel_23_an_empty_file_is_new_unless_something_shows_that_it_was_none)
{
    li_error err = LI_ERROR_INIT;
    struct stat st;
    li_queue q;

    write_bytes(file_of(1, ""), 0);
    ck_assert_int_eq(count_file(1), 0);
    check_contains(notes, "3 the file existed but was empty, so a new queue was created");
    ck_assert_int_eq(stat(file_of(1, ""), &st), 0);
    ck_assert_uint_eq(st.st_mode & 0777, 0640);
    make_killed(2, 50);
    ck_assert_int_eq(truncate(file_of(2, ""), 0), 0);
    ck_assert_int_eq(open_path(file_of(2, ""), &q, &err), LI_E_CORRUPT);
    check_contains(err.text, "2.db-wal shows that it held a queue");
    ck_assert_int_eq(unlink(file_of(2, "-wal")), 0);
    ck_assert_int_eq(open_path(file_of(2, ""), &q, &err), LI_E_CORRUPT);
    check_contains(err.text, "2.db-lock shows that it held a queue");
    ck_assert_int_eq(li_sqlite_check(file_of(2, ""), LI_Z, NULL, NULL, NULL, &err), LI_E_CORRUPT);
    check_contains(err.text, "is empty");
    ck_assert_int_eq(unlink(file_of(2, "")), 0); /* as the refusal says */
    ck_assert_int_eq(count_file(2), 0);
}
END_TEST

static void expect_refused(const char *path, const char *why)
{
    li_error err = LI_ERROR_INIT;
    li_queue q;

    ck_assert_int_eq(open_path(path, &q, &err), LI_E_INVALID);
    check_contains(err.text, why);
}

START_TEST(test_rel_23_what_is_no_file_is_refused_at_once_by_its_kind)
{
    li_error err = LI_ERROR_INIT;
    char path[400];

    ck_assert_int_eq(mkfifo(file_of(1, ""), 0600), 0);
    expect_refused(file_of(1, ""), "is a pipe (FIFO), not a file");
    ck_assert_int_eq(li_sqlite_check(file_of(1, ""), LI_Z, NULL, NULL, NULL, &err), LI_E_INVALID);
    expect_refused(here.dir, "is a directory, not a file");
    snprintf(path, sizeof path, "%s ", file_of(2, ""));
    expect_refused(path, "must not begin or end with a space");
    snprintf(path, sizeof path, "%s\n", file_of(2, ""));
    expect_refused(path, "must not begin or end with a space");
    snprintf(path, sizeof path, "%s/ 2.db", here.dir);
    expect_refused(path, "must not begin or end with a space");
    snprintf(path, sizeof path, "%s-lock", here.dir);
    ck_assert_int_eq(access(path, F_OK), -1);
}
END_TEST

START_TEST(test_rel_23_a_new_directory_with_a_blank_behind_its_name_is_refused)
{
    const li_part *part = li_part_sqlite();
    li_error err = LI_ERROR_INIT;
    li_queue queue;
    li_store store;
    char path[400];

    snprintf(path, sizeof path, "%s/data ", here.dir);
    ck_assert_int_eq(li_part_open_data(&part, 1, NULL, path, NULL, &queue, &store, &err), LI_E_INVALID);
    check_contains(err.text, "data \": the name of a new directory must not end with a space");
    ck_assert_int_eq(mkdir(path, 0700), 0); /* one that is called so is opened */
    ck_assert_int_eq(li_part_open_data(&part, 1, NULL, path, NULL, &queue, &store, &err), LI_OK);
    queue.ops->free(queue.self);
    store.ops->free(store.self);
}
END_TEST

/* By whichever name it is called, what lies beside it is the same. */
START_TEST(test_rel_29_a_file_and_a_link_to_it_are_one_queue)
{
    li_error err = LI_ERROR_INIT;
    li_queue q, other;

    ck_assert_int_eq(symlink("1.db", file_of(2, "")), 0); /* to nothing yet: that is made */
    ck_assert_int_eq(open_path(file_of(2, ""), &q, NULL), LI_OK);
    put_events(&q, 50);
    ck_assert_int_eq(open_path(file_of(1, ""), &other, &err), LI_E_BUSY);
    freeze(1, 3);
    close_queue(&q);
    ck_assert_int_eq(access(file_of(2, "-lock"), F_OK), -1);
    ck_assert_int_eq(count_file(1), 50);
    ck_assert_int_eq(symlink(file_of(3, ""), file_of(4, "")), 0);
    ck_assert_int_eq(count_file(4), 50); /* with the log of a process that was killed */
}
END_TEST

/* ---- looked at */

/* Names, sizes and times of all that is there. */
static void list_place(char *text, size_t size)
{
    struct dirent **entries;
    int n = scandir(here.dir, &entries, NULL, alphasort), i;
    char name[600];
    struct stat st;

    text[0] = '\0';
    ck_assert_int_ge(n, 0);
    for (i = 0; i < n; i++) {
        size_t len = strlen(text);

        if (strcmp(entries[i]->d_name, "..") == 0) {
            free(entries[i]); /* others write there */
            continue;
        }
        snprintf(name, sizeof name, "%s/%s", here.dir, entries[i]->d_name);
        ck_assert_int_eq(stat(name, &st), 0);
        snprintf(text + len, size - len, "%s %lld %lld.%ld\n", entries[i]->d_name, (long long)st.st_size,
                 (long long)st.st_mtim.tv_sec, st.st_mtim.tv_nsec);
        free(entries[i]);
    }
    free(entries);
}

static li_status no_write(void *user, const char *text, size_t len)
{
    (void)user;
    (void)text;
    (void)len;
    return LI_OK;
}

/* In a process of its own, by a user who may only read. Returns how many events it found; less: a status. */
static int look_as_reader(int n)
{
    li_sqlite_report r = LI_SQLITE_REPORT_INIT;
    li_error err = LI_ERROR_INIT;
    int status;
    pid_t pid = fork();

    if (pid == 0) {
        li_status got;

        if (geteuid() == 0 && (setgid(65534) != 0 || setuid(65534) != 0))
            _exit(250);
        got = li_sqlite_check(file_of(n, ""), LI_Z, &r, NULL, NULL, &err);
        if (got == LI_OK)
            got = li_sqlite_export(file_of(n, ""), LI_Z, &r, no_write, NULL, &err);
        if (got != LI_OK)
            fprintf(stderr, "%s\n", err.text);
        _exit(got == LI_OK ? (int)r.events : 251);
    }
    ck_assert_int_eq(waitpid(pid, &status, 0), pid);
    return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

START_TEST(test_rel_23_a_look_at_a_file_needs_no_right_to_write_and_leaves_no_trace)
{
    static const mode_t places[] = { 0555, 0777 };
    char before[4000], after[4000];
    li_queue q;
    size_t i;

    make_killed(1, 50);
    make_killed(2, 75);
    ck_assert_int_eq(count_file(2), 75);
    ck_assert_int_eq(chmod(file_of(1, ""), 0444), 0);
    ck_assert_int_eq(chmod(file_of(1, "-wal"), 0444), 0);
    ck_assert_int_eq(chmod(file_of(2, ""), 0444), 0);
    list_place(before, sizeof before);
    for (i = 0; i < 2; i++) {
        ck_assert_int_eq(chmod(here.dir, places[i]), 0);
        ck_assert_int_eq(look_as_reader(1), 50); /* its process was killed */
        ck_assert_int_eq(look_as_reader(2), 75); /* it was closed */
        list_place(after, sizeof after);
        ck_assert_str_eq(before, after);
    }
    ck_assert_int_eq(chmod(here.dir, 0755), 0);
    ck_assert_int_eq(chmod(file_of(2, ""), 0644), 0);
    ck_assert_int_eq(open_path(file_of(2, ""), &q, NULL), LI_OK); /* and while it is in use */
    put_events(&q, 25);
    ck_assert_int_eq(look_as_reader(2), 100);
    close_queue(&q);
    ck_assert_int_eq(count_file(2), 100);
}
END_TEST

/* Counters of one event beside another: what the payload has is said by its own row alone. */
START_TEST(test_rel_22_a_row_of_another_event_measures_nothing)
{
    li_sqlite_report r = LI_SQLITE_REPORT_INIT;
    li_error err = LI_ERROR_INIT;
    char sql[600], *large = calloc(1, 1 << 20);
    li_event_header header;
    li_queue_event e;
    li_queue q[2];
    li_lease l;
    uint32_t lane;
    sqlite3 *db;
    size_t n;
    int i;

    ck_assert(large != NULL);
    for (i = 0; i < 2; i++) {
        ck_assert_int_eq(open_path(file_of(i + 1, ""), &q[i], NULL), LI_OK);
        ck_assert_int_eq(q[i].ops->lane(q[i].self, "fn", 2, &lane, NULL), LI_OK);
        memset(&e, 0, sizeof e);
        e.header.id.bytes[0] = (uint8_t)i;
        e.header.payload_len = i ? 1 << 20 : 4;
        e.payload = i ? large : "{  }";
        ck_assert_int_eq(q[i].ops->put(q[i].self, &e, 1, told, NULL, NULL), LI_OK);
        q[i].ops->flush(q[i].self);
        ck_assert_int_eq(q[i].ops->take(q[i].self, lane, clock_ms, clock_ms + 1000, 1, &l, &n), LI_OK);
        header = *l.header;
        header.starts = 1;
        ck_assert_int_eq(q[i].ops->delay(q[i].self, l.token, &header), LI_OK);
        close_queue(&q[i]);
    }
    free(large);
    ck_assert_int_eq(sqlite3_open(file_of(1, ""), &db), SQLITE_OK);
    snprintf(sql, sizeof sql, "ATTACH '%s' AS other; UPDATE state SET head = (SELECT head FROM other.state)",
             file_of(2, ""));
    ck_assert_int_eq(sqlite3_exec(db, sql, NULL, NULL, NULL), SQLITE_OK);
    sqlite3_close(db);
    ck_assert_int_eq(li_sqlite_export(file_of(1, ""), LI_Z, &r, no_write, NULL, &err), LI_E_CORRUPT);
    ck_assert_uint_eq(r.events, 1);
    ck_assert_uint_eq(r.bytes, 4);
    ck_assert_int_eq(count_file(1), 1);
}
END_TEST

/* ---- the thread of the part */

static sigset_t blocked;
static atomic_int is_told;

/* By the thread that commits: nobody else is there to do it. */
static void note_mask(void *user, li_status status)
{
    (void)user;
    (void)status;
    pthread_sigmask(SIG_BLOCK, NULL, &blocked);
    atomic_store(&is_told, 1);
}

START_TEST(test_rel_49_signals_are_the_programs_but_a_crash_is_met_where_it_happens)
{
    static const int open[] = { SIGSEGV, SIGBUS, SIGFPE, SIGILL },
                     closed[] = { SIGTERM, SIGINT, SIGHUP, SIGCHLD, SIGALRM, SIGUSR1 };
    li_queue_event e;
    uint32_t lane;
    li_queue q;
    size_t i;

    ck_assert_int_eq(open_path(file_of(1, ""), &q, NULL), LI_OK);
    ck_assert_int_eq(q.ops->lane(q.self, "fn", 2, &lane, NULL), LI_OK);
    ck_assert_int_eq(q.ops->drive(q.self, 1), LI_OK);
    memset(&e, 0, sizeof e);
    e.payload = "";
    ck_assert_int_eq(q.ops->put(q.self, &e, 1, note_mask, NULL, NULL), LI_OK);
    WAIT_WHILE(!atomic_load(&is_told))
        sched_yield();
    for (i = 0; i < sizeof open / sizeof open[0]; i++)
        ck_assert_int_eq(sigismember(&blocked, open[i]), 0);
    for (i = 0; i < sizeof closed / sizeof closed[0]; i++)
        ck_assert_int_eq(sigismember(&blocked, closed[i]), 1);
    close_queue(&q);
}
END_TEST

Suite *suite_sqlite_places(void)
{
    Suite *suite = suite_create("sqlite_places");
    TCase *tcase = tcase_create("places");

    tcase_add_checked_fixture(tcase, set_up, tear_down_place);
    tcase_set_timeout(tcase, 60);
    tcase_add_test(tcase, test_rel_23_an_empty_file_is_new_unless_something_shows_that_it_was_none);
    tcase_add_test(tcase, test_rel_23_what_is_no_file_is_refused_at_once_by_its_kind);
    tcase_add_test(tcase, test_rel_23_a_new_directory_with_a_blank_behind_its_name_is_refused);
    tcase_add_test(tcase, test_rel_29_a_file_and_a_link_to_it_are_one_queue);
    tcase_add_test(tcase, test_rel_23_a_look_at_a_file_needs_no_right_to_write_and_leaves_no_trace);
    tcase_add_test(tcase, test_rel_22_a_row_of_another_event_measures_nothing);
    tcase_add_test(tcase, test_rel_49_signals_are_the_programs_but_a_crash_is_met_where_it_happens);
    suite_add_tcase(suite, tcase);
    return suite;
}
