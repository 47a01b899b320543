/* test_process.c - programs in processes of their own: what is heard of them, and that all that they start ends with
 * them.
 *
 * A program and what it starts hold the writing end of a FIFO, which the test reads: its end comes when the last of
 * them has gone. */
#include <check.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/inotify.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <lambdainvoke/process.h>

#include "executor/process.h"

static char life[200], place_of_life[220];
static int fifo;
static li_processes *all;

/* What a program has said, and how it has ended. */
static struct {
    pthread_mutex_t lock;
    pthread_cond_t changed;
    char text[4096];
    size_t n_text;    /* what is kept */
    uint64_t n_bytes; /* all that came */
    unsigned n_calls;
    int is_ended, status, is_out_of_memory;
} heard = { .lock = PTHREAD_MUTEX_INITIALIZER, .changed = PTHREAD_COND_INITIALIZER };

static void on_output(void *user, const char *text, size_t len)
{
    size_t room = sizeof heard.text - 1 - heard.n_text;

    (void)user;
    pthread_mutex_lock(&heard.lock);
    memcpy(heard.text + heard.n_text, text, len < room ? len : room);
    heard.n_text += len < room ? len : room;
    heard.n_bytes += len;
    heard.n_calls++;
    pthread_cond_broadcast(&heard.changed);
    pthread_mutex_unlock(&heard.lock);
}

static void on_end(void *user, int32_t status, int32_t is_out_of_memory)
{
    (void)user;
    pthread_mutex_lock(&heard.lock);
    ck_assert(!heard.is_ended);
    heard.is_ended = 1;
    heard.status = status;
    heard.is_out_of_memory = is_out_of_memory;
    pthread_cond_broadcast(&heard.changed);
    pthread_mutex_unlock(&heard.lock);
}

static void wait_for_text(const char *text)
{
    pthread_mutex_lock(&heard.lock);
    while (!strstr(heard.text, text))
        pthread_cond_wait(&heard.changed, &heard.lock);
    pthread_mutex_unlock(&heard.lock);
}

static void wait_for_end(void)
{
    pthread_mutex_lock(&heard.lock);
    while (!heard.is_ended)
        pthread_cond_wait(&heard.changed, &heard.lock);
    pthread_mutex_unlock(&heard.lock);
}

/* All who have opened $LIFE have gone. */
static void wait_for_silence(void)
{
    struct pollfd end = { fifo, POLLIN, 0 };

    ck_assert_int_eq(poll(&end, 1, 10000), 1);
    ck_assert_int_ne(end.revents & POLLHUP, 0);
}

static void set_up_place(void)
{
    const char *tmp = getenv("TMPDIR");

    snprintf(life, sizeof life, "%.150s/li-process-XXXXXX", tmp ? tmp : "/tmp");
    ck_assert_ptr_nonnull(mkdtemp(life));
    snprintf(place_of_life, sizeof place_of_life, "LIFE=%s/life", life);
    ck_assert_int_eq(mkfifo(place_of_life + 5, 0600), 0);
    fifo = open(place_of_life + 5, O_RDONLY | O_NONBLOCK);
    ck_assert_int_ge(fifo, 0);
}

static void setup(void)
{
    set_up_place();
    ck_assert_int_eq(li_processes_new(&all, NULL), LI_OK);
}

static void teardown(void)
{
    li_processes_free(all);
    close(fifo);
    unlink(place_of_life + 5);
    rmdir(life);
}

static li_process *start_with(const char *script, uint64_t memory_bytes)
{
    const char *const arguments[] = { "sh", "-c", script, NULL };
    const char *const environment[] = { "PATH=/usr/bin:/bin", place_of_life, NULL };
    li_process_options options = LI_PROCESS_OPTIONS_INIT;
    li_error err = LI_ERROR_INIT;
    li_process *process = NULL;

    options.arguments = arguments;
    options.environment = environment;
    options.memory_bytes = memory_bytes;
    options.on_output = on_output;
    options.on_end = on_end;
    ck_assert_msg(li_process_start(all, &options, &process, &err) == LI_OK, "%s", err.text);
    return process;
}

static li_process *start(const char *script)
{
    return start_with(script, 0);
}

START_TEST(test_a_program_tells_what_it_prints_and_how_it_ends)
{
    li_process *process = start("echo to one; echo to the other >&2; printf 'no end'; exit 3");

    wait_for_end();
    ck_assert_str_eq(heard.text, "to one\nto the other\nno end");
    ck_assert_int_eq(heard.status, 3);
    ck_assert_int_eq(heard.is_out_of_memory, 0);
    li_process_free(process);
}
END_TEST

START_TEST(test_a_program_that_ends_by_a_signal_tells_its_number)
{
    start("kill -SEGV $$");
    wait_for_end();
    ck_assert_int_eq(heard.status, -SIGSEGV);
}
END_TEST

static void look(void *user, int32_t status, int32_t is_out_of_memory)
{
    ck_assert_int_gt(li_process_get_id(*(li_process **)user), 0);
    on_end(NULL, status, is_out_of_memory);
}

/* Where a container's programs are started from outside, they are in session 0, as here the machine's first process may
 * be. */
START_TEST(test_memory_of_session_0_is_not_that_of_a_program_that_does_not_run_yet)
{
    li_process process;

    memset(&process, 0, sizeof process);
    process.memory_now = 1;
    lii_family_measure(&process);
    ck_assert_uint_eq(process.memory_now, 0);
}
END_TEST

START_TEST(test_a_callback_finds_its_process_however_soon_it_comes)
{
    const char *const arguments[] = { "true", NULL };
    li_process_options options = LI_PROCESS_OPTIONS_INIT;
    li_process *process = NULL;
    int i;

    options.arguments = arguments;
    options.on_end = look;
    options.user = &process;
    for (i = 0; i < 50; i++) {
        heard.is_ended = 0;
        ck_assert_int_eq(li_process_start(all, &options, &process, NULL), LI_OK);
        wait_for_end();
        li_process_free(process);
        process = NULL;
    }
}
END_TEST

/* What one has left is looked for while the next begins. */
START_TEST(test_who_starts_while_another_ends_is_left_alone)
{
    li_process *process;
    int i;

    for (i = 0; i < 200; i++) {
        heard.is_ended = 0;
        process = start("sleep 0.005; exit 7");
        wait_for_end();
        li_process_free(process);
        ck_assert_int_eq(heard.status, 7);
    }
}
END_TEST

START_TEST(test_a_line_comes_whole_though_it_is_written_in_pieces)
{
    start("printf a; printf b; printf 'c\\nd'; exec >&- 2>&-; echo gone >\"$LIFE\"");
    wait_for_end();
    ck_assert_str_eq(heard.text, "abc\nd");
}
END_TEST

START_TEST(test_what_was_printed_before_an_answer_can_be_had_at_once)
{
    char said[8];
    li_process *process = start("printf early; exec 9>\"$LIFE\"; printf answer >&9; exec sleep 1000");
    struct pollfd answer = { fifo, POLLIN, 0 };

    ck_assert_int_eq(poll(&answer, 1, -1), 1);
    ck_assert_int_eq(read(fifo, said, sizeof said), 6);
    li_process_read(process);
    ck_assert_str_eq(heard.text, "early");
}
END_TEST

/* A mask, ignored signals and descriptors of ours stay ours, also those that lack O_CLOEXEC. */
START_TEST(test_a_program_inherits_nothing)
{
    int inherited = dup2(fifo, 77);
    sigset_t mask;
    char *end;

    ck_assert_int_eq(inherited, 77);
    signal(SIGPIPE, SIG_IGN);
    sigfillset(&mask);
    pthread_sigmask(SIG_BLOCK, &mask, NULL);
    start("[ -e /proc/$$/fd/77 ] && echo a descriptor; exec sed -n 's/^Sig[BI][lg][kn]:.//p' /proc/self/status");
    wait_for_end();
    close(inherited);
    ck_assert_uint_eq(strtoull(heard.text, &end, 16), 0);
    ck_assert_uint_eq(strtoull(end, &end, 16) & 0x7fffffff, 0); /* above are two of the C library's own */
    ck_assert_str_eq(end, "\n");
}
END_TEST

/* In its group, in a session of its own, and a daemon whose parents have gone. */
#define FAMILY "exec 9>\"$LIFE\"; sleep 1000 & setsid sleep 1000 & (setsid sh -c 'sleep 1000 & echo all') & "

START_TEST(test_all_that_a_program_has_started_ends_with_it)
{
    li_process *process = start(FAMILY "while :; do sleep 1000; done");

    wait_for_text("all\n");
    li_process_end(process, 300);
    wait_for_end();
    ck_assert_int_eq(heard.status, -SIGTERM);
    wait_for_silence();
    li_process_free(process);
}
END_TEST

START_TEST(test_who_forks_and_exits_leaves_nothing)
{
    start(FAMILY "read -r line <\"$LIFE\" & exit 0");
    wait_for_end();
    ck_assert_int_eq(heard.status, 0);
    wait_for_silence();
}
END_TEST

START_TEST(test_inv_334_who_ignores_sigterm_is_killed_after_its_grace)
{
    li_process *process = start("trap 'echo no' TERM; exec 9>\"$LIFE\"; echo ready; while :; do sleep 0.01; done");

    wait_for_text("ready\n");
    li_process_end(process, 50);
    wait_for_end();
    ck_assert_int_eq(heard.status, -SIGKILL);
    wait_for_silence();
}
END_TEST

START_TEST(test_nobody_is_called_after_free)
{
    li_process *process = start("exec 9>\"$LIFE\"; trap '' TERM; echo ready; while :; do echo more; done");

    wait_for_text("ready\n");
    li_process_free(process);
    heard.n_calls = 0; /* nobody else writes it any more */
    wait_for_silence();
    ck_assert_uint_eq(heard.n_calls, 0);
    ck_assert(!heard.is_ended);
}
END_TEST

/* It does not wait for us for good, and we do not keep it. */
START_TEST(test_a_program_may_print_a_gigabyte)
{
    struct rusage before, after;

    getrusage(RUSAGE_SELF, &before);
    start("head -c 1000000000 /dev/zero; echo; echo done >&2");
    wait_for_end();
    getrusage(RUSAGE_SELF, &after);
    ck_assert_uint_eq(heard.n_bytes, 1000000006);
#ifdef __SANITIZE_ADDRESS__
    before.ru_maxrss += 32 << 10; /* its quarantine holds on to freed lines: 16 MB and their shadow memory */
#endif
    ck_assert_int_lt(after.ru_maxrss - before.ru_maxrss, 16 << 10);
}
END_TEST

START_TEST(test_inv_145_who_takes_more_memory_than_allowed_is_killed)
{
    li_process *process = start_with("exec 9>\"$LIFE\"; head -c 1000000000 /dev/zero | tail -n 1", 64 << 20);

    wait_for_end();
    ck_assert_int_eq(heard.is_out_of_memory, 1);
    ck_assert_int_eq(heard.status, -SIGKILL);
    ck_assert_uint_gt(li_process_get_memory(process), 64 << 20);
    wait_for_silence();
}
END_TEST

START_TEST(test_what_cannot_start_says_why)
{
    static const struct {
        const char *program, *directory;
        li_status status;
        const char *text;
    } rows[] = {
        { "/no/such/program", NULL, LI_E_NOT_FOUND, "/no/such/program: No such file or directory" },
        { "no-such-program-anywhere", NULL, LI_E_NOT_FOUND, "no-such-program-anywhere: No such file or directory" },
        { "true", "/no/such/place", LI_E_NOT_FOUND, "/no/such/place: No such file or directory" },
        { "/etc/passwd", NULL, LI_E_DENIED, "/etc/passwd: Permission denied" },
    };
    const char *arguments[] = { rows[_i].program, NULL };
    li_process_options options = LI_PROCESS_OPTIONS_INIT;
    li_error err = LI_ERROR_INIT;
    li_process *process = NULL;

    options.arguments = arguments;
    options.directory = rows[_i].directory;
    ck_assert_int_eq(li_process_start(all, &options, &process, &err), rows[_i].status);
    ck_assert_str_eq(err.text, rows[_i].text);
    ck_assert_ptr_null(process);
}
END_TEST

/* The application hears of its own children alone, and one that wants to hear of none costs the exit status. */
START_TEST(test_sigchld_stays_the_applications)
{
    signal(SIGCHLD, SIG_IGN);
    start("exit 3");
    wait_for_end();
    ck_assert_int_eq(heard.status, 0);
}
END_TEST

/* No signal handler could do this, so the guard does. It finds a process without our variables only by its group. */
START_TEST(test_nothing_is_left_when_this_process_is_killed)
{
    char left[300];
    int status, notes = inotify_init1(IN_CLOEXEC);
    struct pollfd change = { notes, POLLIN, 0 };
    pid_t host;

    snprintf(left, sizeof left, "%s/a folder", life);
    ck_assert_int_eq(mkdir(left, 0700), 0);
    ck_assert_int_ge(inotify_add_watch(notes, life, IN_DELETE), 0);
    host = fork();

    ck_assert_int_ge(host, 0);
    if (host == 0) {
        ck_assert_int_eq(li_processes_new(&all, NULL), LI_OK);
        ck_assert_int_eq(li_processes_clean(all, left, NULL), LI_OK);
        start(FAMILY
              "trap '' TERM HUP; env -i /bin/sh -c 'echo bare; exec /bin/sleep 60' & while :; do sleep 1000; done");
        wait_for_text("all\n");
        wait_for_text("bare\n");
        raise(SIGKILL);
    }
    ck_assert_int_eq(waitpid(host, &status, 0), host);
    ck_assert(WIFSIGNALED(status));
    wait_for_silence();
    ck_assert_int_eq(poll(&change, 1, 10000), 1);
    close(notes);
    ck_assert_int_ne(access(left, F_OK), 0);
}
END_TEST

Suite *suite_process(void)
{
    Suite *suite = suite_create("process");
    TCase *tcase = tcase_create("programs"), *killed = tcase_create("killed");

    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_set_timeout(tcase, 30);
    tcase_add_test(tcase, test_a_program_tells_what_it_prints_and_how_it_ends);
    tcase_add_test(tcase, test_a_program_that_ends_by_a_signal_tells_its_number);
    tcase_add_test(tcase, test_memory_of_session_0_is_not_that_of_a_program_that_does_not_run_yet);
    tcase_add_test(tcase, test_a_callback_finds_its_process_however_soon_it_comes);
    tcase_add_test(tcase, test_who_starts_while_another_ends_is_left_alone);
    tcase_add_test(tcase, test_a_line_comes_whole_though_it_is_written_in_pieces);
    tcase_add_test(tcase, test_what_was_printed_before_an_answer_can_be_had_at_once);
    tcase_add_test(tcase, test_a_program_inherits_nothing);
    tcase_add_test(tcase, test_all_that_a_program_has_started_ends_with_it);
    tcase_add_test(tcase, test_who_forks_and_exits_leaves_nothing);
    tcase_add_test(tcase, test_inv_334_who_ignores_sigterm_is_killed_after_its_grace);
    tcase_add_test(tcase, test_nobody_is_called_after_free);
    tcase_add_test(tcase, test_a_program_may_print_a_gigabyte);
    tcase_add_test(tcase, test_inv_145_who_takes_more_memory_than_allowed_is_killed);
    tcase_add_loop_test(tcase, test_what_cannot_start_says_why, 0, 4);
    tcase_add_test(tcase, test_sigchld_stays_the_applications);
    suite_add_tcase(suite, tcase);
    tcase_add_checked_fixture(killed, set_up_place, teardown);
    tcase_set_timeout(killed, 30);
    tcase_add_test(killed, test_nothing_is_left_when_this_process_is_killed);
    suite_add_tcase(suite, killed);
    return suite;
}
