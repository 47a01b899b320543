/* test_sqlite_daemon.c - a process opens a file, forks and exits. Its child abandons the engine, and opens the file again. */
#include <check.h>
#include <sqlite3.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/wait.h>

#include <lambdainvoke/lambdainvoke.h>

#include "support/place.h"

static li_engine *engine;

static li_status open_and_send(void)
{
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;
    li_invoke_options later = LI_INVOKE_OPTIONS_INIT;
    li_status status = open_file(0, &options.queue, &options.store, NULL);

    spec.name = li_z("job");
    spec.binding = li_z("poll:");
    later.delay_ms = 3600000;
    if (status == LI_OK)
        status = li_engine_new(&engine, &options, NULL);
    if (status == LI_OK)
        status = li_function_register(engine, &spec, NULL, NULL);
    if (status == LI_OK)
        status = li_sqlite_outbox_attach(engine, file_of(1, ""), LI_Z, NULL);
    if (status == LI_OK)
        status = li_invoke_event(engine, "job", LI_Z, "1", LI_Z, &later, NULL, NULL);
    return status;
}

/* The child tries to open the file for each byte that it reads, and reports the status. */
static void be_child(int channel)
{
    li_status status;
    char byte;

    li_engine_abandon(engine);
    li_engine_abandon(engine);
    while (read(channel, &byte, 1) == 1) {
        status = open_and_send();
        if (write(channel, &status, sizeof status) < 0)
            break;
    }
    _exit(0);
}

static void be_parent(int channel, int child_channel, uint32_t n_workers)
{
    char byte;

    if (open_and_send() != LI_OK || (n_workers > 0 && li_engine_start(engine, n_workers, NULL) != LI_OK))
        _exit(1);
    if (n_workers > 0)
        li_engine_stop(engine, 60000, NULL, NULL);
    if (fork() == 0)
        be_child(child_channel);
    if (read(channel, &byte, 1) != 0)
        _exit(1);
    _exit(li_invoke_event(engine, "job", LI_Z, "2", LI_Z, NULL, NULL, NULL) != LI_OK);
}

static li_status open_in_child(int channel)
{
    li_status status;

    ck_assert_int_eq(write(channel, "", 1), 1);
    ck_assert_int_eq(read(channel, &status, sizeof status), sizeof status);
    return status;
}

/* SQLite deletes the log when it closes a file on which no other process holds a lock. */
static void expect_log_survives(int file, const char *sql)
{
    sqlite3 *db;

    ck_assert_int_eq(sqlite3_open(file_of(file, ""), &db), SQLITE_OK);
    ck_assert_int_eq(sqlite3_exec(db, sql, NULL, NULL, NULL), SQLITE_OK);
    sqlite3_close(db);
    ck_assert_int_eq(access(file_of(file, "-wal"), F_OK), 0);
}

START_TEST(test_a_daemon_opens_the_file_after_its_parent_has_ended)
{
    li_sqlite_report report = LI_SQLITE_REPORT_INIT;
    int to_parent[2], to_child[2], result;
    sqlite3 *app;
    pid_t parent;

    ck_assert_int_eq(sqlite3_open(file_of(1, ""), &app), SQLITE_OK);
    ck_assert_int_eq(sqlite3_exec(app, "PRAGMA journal_mode = WAL", NULL, NULL, NULL), SQLITE_OK);
    sqlite3_close(app);
    ck_assert_int_eq(socketpair(AF_UNIX, SOCK_STREAM, 0, to_parent), 0);
    ck_assert_int_eq(socketpair(AF_UNIX, SOCK_STREAM, 0, to_child), 0);
    parent = fork();
    if (parent == 0) {
        close(to_parent[0]);
        close(to_child[0]);
        be_parent(to_parent[1], to_child[1], (uint32_t)_i);
    }
    close(to_parent[1]);
    close(to_child[1]);
    ck_assert_int_eq(open_in_child(to_child[0]), LI_E_BUSY);
    expect_log_survives(0, "SELECT * FROM event");
    close(to_parent[0]);
    ck_assert_int_eq(waitpid(parent, &result, 0), parent);
    ck_assert_int_eq(result, 0);

    ck_assert_int_eq(open_in_child(to_child[0]), LI_OK);
    expect_log_survives(0, "SELECT * FROM event");
    expect_log_survives(1, "SELECT * FROM lambdainvoke_outbox");
    ck_assert_int_eq(li_sqlite_check(file_of(0, ""), LI_Z, &report, NULL, NULL, NULL), LI_OK);
    ck_assert_uint_eq(report.events, 3);
    close(to_child[0]);
}
END_TEST

Suite *suite_sqlite_daemon(void)
{
    Suite *suite = suite_create("sqlite_daemon");
    TCase *tcase = tcase_create("fork");

    tcase_add_checked_fixture(tcase, set_up_place, tear_down_place);
    tcase_set_timeout(tcase, 120);
    tcase_add_loop_test(tcase, test_a_daemon_opens_the_file_after_its_parent_has_ended, 0, 2);
    suite_add_tcase(suite, tcase);
    return suite;
}
