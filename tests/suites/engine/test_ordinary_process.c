/* test_ordinary_process.c - an engine leaves its process ordinary (REL-49): the signals of handlers and of their
 * commands, a standard error that is stalled or closed, and a second signal. Check runs each test in a process of its
 * own. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "support/fixture.h"
#include "support/wait.h"

static li_engine *engine;
static void (*task)(void);
static atomic_int n_done, is_released;

static int32_t run_task(li_invocation *invocation, void *environment, void *user)
{
    (void)invocation;
    (void)environment;
    (void)user;
    task();
    n_done++;
    return LI_DONE;
}

static int32_t hang(li_invocation *invocation, void *environment, void *user)
{
    (void)invocation;
    (void)environment;
    (void)user;
    WAIT_UNTIL(is_released);
    return LI_DONE;
}

static void start_another_engine(void)
{
    static const li_logger silent = { NULL, NULL };

    ck_assert_int_eq(li_jobs_open(&engine, NULL, NULL, &silent, NULL, NULL), LI_OK);
    ck_assert_int_eq(li_jobs_register(engine, "task", run_task, NULL, NULL), LI_OK);
    ck_assert_int_eq(li_engine_start(engine, 1, NULL), LI_OK);
}

static void start_engine(void)
{
    signal(SIGPIPE, SIG_DFL);
    start_another_engine();
}

static void send_job(const char *function)
{
    ck_assert_int_eq(li_invoke_event(engine, function, LI_Z, "{}", LI_Z, NULL, NULL, NULL), LI_OK);
}

static void run_in_handler(void (*what)(void))
{
    int n_before = n_done;

    task = what;
    send_job("task");
    WAIT_UNTIL(n_done > n_before);
}

static void end_engine(void)
{
    is_released = 1;
    ck_assert_int_eq(li_engine_shutdown(engine, 60000, NULL, NULL), LI_OK);
    ck_assert_int_eq(li_engine_free(engine), LI_OK);
}

static int is_killed_by(pid_t child, int number)
{
    int status = 0;

    WAIT_UNTIL(waitpid(child, &status, WNOHANG) == child);
    return WIFSIGNALED(status) && WTERMSIG(status) == number;
}

/* ---- the signals of handlers */

static sigset_t starter_mask;

static void check_mask(void)
{
    sigset_t mask;

    pthread_sigmask(SIG_BLOCK, NULL, &mask);
    for (int number = 1; number <= SIGSYS; number++)
        ck_assert_int_eq(sigismember(&mask, number), sigismember(&starter_mask, number));
}

START_TEST(test_rel_49_a_worker_and_its_replacement_have_the_mask_of_their_starter)
{
    sigemptyset(&starter_mask);
    sigaddset(&starter_mask, SIGUSR2);
    pthread_sigmask(SIG_SETMASK, &starter_mask, NULL);
    start_engine();
    check_mask();
    run_in_handler(check_mask);
    ck_assert_int_eq(li_jobs_register(engine, "hang", hang, NULL, NULL), LI_OK);
    ck_assert_int_eq(li_function_set_option(engine, "hang", LI_OPTION_TIMEOUT_MS, 50, NULL, NULL), LI_OK);
    send_job("hang");
    poll(NULL, 0, 100);
    run_in_handler(check_mask);
    end_engine();
}
END_TEST

/* The loop ends only by SIGPIPE. */
static void run_commands(void)
{
    FILE *shell = popen("true & true & wait; while :; do echo x; done 2>/dev/null | head -n 1 >/dev/null", "r");

    ck_assert_ptr_nonnull(shell);
    ck_assert_int_eq(pclose(shell), 0);
}

START_TEST(test_a_command_behaves_in_a_handler_as_in_main)
{
    start_engine();
    run_in_handler(run_commands);
    end_engine();
}
END_TEST

static void write_to_closed_socket(void)
{
    int ends[2];

    ck_assert_int_eq(socketpair(AF_UNIX, SOCK_STREAM, 0, ends), 0);
    close(ends[0]);
    ck_assert(write(ends[1], "x", 1) < 0 && errno == EPIPE);
    close(ends[1]);
}

static void *write_on_own_thread(void *unused)
{
    write_to_closed_socket();
    return unused;
}

static void write_on_two_threads(void)
{
    pthread_t thread;

    write_to_closed_socket();
    ck_assert_int_eq(pthread_create(&thread, NULL, write_on_own_thread, NULL), 0);
    pthread_join(thread, NULL);
}

START_TEST(test_a_write_to_a_closed_socket_fails_until_the_last_engine_ends)
{
    li_engine *first;

    start_engine();
    first = engine;
    start_another_engine();
    end_engine();
    engine = first;
    run_in_handler(write_on_two_threads);
    end_engine();
    ck_assert(signal(SIGPIPE, SIG_DFL) == SIG_DFL);
}
END_TEST

START_TEST(test_sigpipe_still_ends_the_main_thread)
{
    pid_t child = fork();

    if (child == 0) {
        start_engine();
        write_to_closed_socket();
        _exit(0);
    }
    ck_assert(is_killed_by(child, SIGPIPE));
}
END_TEST

START_TEST(test_an_ignored_sigpipe_stays_ignored)
{
    signal(SIGPIPE, SIG_IGN);
    ck_assert_int_eq(li_engine_new(&engine, NULL, NULL), LI_OK);
    ck_assert_int_eq(li_engine_start(engine, 1, NULL), LI_OK);
    ck_assert(signal(SIGPIPE, SIG_IGN) == SIG_IGN);
    end_engine();
    ck_assert(signal(SIGPIPE, SIG_IGN) == SIG_IGN);
}
END_TEST

/* ---- the standard error */

enum { PIPE, PIPE_WITHOUT_ACCESS, SOCKET, TERMINAL, N_STREAMS };
enum { N_LINES = 20000, NOBODY = 65534 };

static int saved_stderr;

static void replace_stderr(int fd)
{
    saved_stderr = dup(STDERR_FILENO);
    dup2(fd, STDERR_FILENO);
    close(fd);
}

/* Returns the reader's end. A pipe without permissions cannot be opened again, like that of another user. */
static int open_stream(int kind)
{
    int ends[2] = { -1, -1 };

    if (kind == TERMINAL) {
        ends[0] = posix_openpt(O_RDWR | O_NOCTTY);
        ck_assert(ends[0] >= 0 && grantpt(ends[0]) == 0 && unlockpt(ends[0]) == 0);
        ends[1] = open(ptsname(ends[0]), O_WRONLY | O_NOCTTY);
    } else if (kind == SOCKET) {
        ck_assert_int_eq(socketpair(AF_UNIX, SOCK_STREAM, 0, ends), 0);
    } else {
        ck_assert_int_eq(pipe(ends), 0);
    }
    if (kind == PIPE_WITHOUT_ACCESS) {
        fchmod(ends[1], 0);
        (void)!seteuid(NOBODY);
    }
    fcntl(ends[0], F_SETFL, O_NONBLOCK);
    replace_stderr(ends[1]);
    return ends[0];
}

static void restore_stderr(void)
{
    (void)!seteuid(getuid());
    dup2(saved_stderr, STDERR_FILENO);
}

static void warn_with(const char *text)
{
    li_logger_stderr()->ops->line(NULL, LI_LOG_WARN, text, strlen(text));
}

/* Appends what the stream has, and returns whether the text has the part. */
static int read_and_find(int fd, char *text, size_t size, const char *part)
{
    size_t len = strlen(text);
    ssize_t n;

    while ((n = read(fd, text + len, size - len - 1)) > 0)
        len += (size_t)n;
    return strstr(text, part) != NULL;
}

static long count_parts(const char *text, const char *part)
{
    long n = 0;

    for (const char *at = text; (at = strstr(at, part)) != NULL; at++)
        n++;
    return n;
}

static long count_dropped(const char *text)
{
    static const char report[] = "lines dropped: ";
    long sum = 0;

    for (const char *at = text; (at = strstr(at, report)) != NULL; at++)
        sum += atol(at + strlen(report));
    return sum;
}

START_TEST(test_the_logger_drops_and_counts_the_lines_that_nobody_reads)
{
    enum { SIZE = 4 << 20 };
    char *text = calloc(1, SIZE);
    int reader = open_stream(_i);
    long n_counted;

    for (int i = 0; i < N_LINES; i++)
        warn_with("a warning");
    ck_assert_int_eq(fcntl(STDERR_FILENO, F_GETFL) & O_NONBLOCK, 0);
    WAIT_UNTIL(read_and_find(reader, text, SIZE, "a warning"));
    WAIT_UNTIL(poll(&(struct pollfd){ STDERR_FILENO, POLLOUT, 0 }, 1, 0) == 1);
    read_and_find(reader, text, SIZE, "");
    warn_with("the last one");
    WAIT_UNTIL(read_and_find(reader, text, SIZE, "\nlambdainvoke: the last one"));
    restore_stderr();
    n_counted = count_dropped(text);
    ck_assert_int_gt(n_counted, 0);
    if (_i != TERMINAL) /* a terminal may cut a line just before its end, which the next line supplies */
        ck_assert_int_eq(n_counted + count_parts(text, ": a warning\n"), N_LINES);
    free(text);
}
END_TEST

START_TEST(test_the_logger_cuts_a_line_that_is_longer_than_the_pipe)
{
    enum { SIZE = 2 << 20 };
    char *text = calloc(1, SIZE);
    int reader = open_stream(_i);

    warn_with(memset(text, 'x', SIZE - 1));
    memset(text, 0, SIZE);
    read_and_find(reader, text, SIZE, "");
    warn_with("next");
    read_and_find(reader, text, SIZE, "");
    restore_stderr();
    ck_assert(strstr(text, "x\nlambdainvoke: the standard error was full or closed; lines dropped: 1\n"));
    free(text);
}
END_TEST

START_TEST(test_the_logger_raises_no_signal_if_the_reader_has_ended)
{
    sigset_t mask;

    signal(SIGPIPE, SIG_DFL);
    close(open_stream(_i));
    warn_with("a warning");
    restore_stderr();
    pthread_sigmask(SIG_BLOCK, NULL, &mask);
    ck_assert(!sigismember(&mask, SIGPIPE));
}
END_TEST

START_TEST(test_the_logger_raises_no_signal_at_the_limit_of_a_file)
{
    FILE *file = tmpfile();
    struct rlimit limit;

    signal(SIGXFSZ, SIG_DFL);
    replace_stderr(dup(fileno(file)));
    getrlimit(RLIMIT_FSIZE, &limit);
    setrlimit(RLIMIT_FSIZE, &(struct rlimit){ 0, limit.rlim_max });
    warn_with("a warning");
    setrlimit(RLIMIT_FSIZE, &limit);
    restore_stderr();
    fclose(file);
}
END_TEST

/* The descriptor that the test opens stands for one of a library. */
START_TEST(test_no_descriptor_takes_the_place_of_a_closed_stream)
{
    int is_write_refused, engine_fd, next_fd;

    saved_stderr = dup(STDERR_FILENO);
    close(STDIN_FILENO);
    close(STDERR_FILENO);
    li_engine_new(&engine, NULL, NULL);
    next_fd = dup(STDOUT_FILENO);
    close(STDERR_FILENO);
    engine_fd = li_engine_fd(engine);
    is_write_refused = write(STDERR_FILENO, "x", 1) < 0 && errno == EBADF;
    restore_stderr();
    ck_assert_int_gt(next_fd, STDERR_FILENO);
    ck_assert_int_gt(engine_fd, STDERR_FILENO);
    ck_assert(is_write_refused);
    end_engine();
}
END_TEST

/* ---- a second signal */

enum { BLOCKS_IN_LOGGER, BLOCKS_AFTER_SERVE, N_BLOCKS };

static void block_forever(void *self, int32_t level, const char *text, size_t len)
{
    (void)self;
    (void)level;
    (void)text;
    (void)len;
    for (;;)
        pause();
}

static void signal_twice_and_hang(void)
{
    raise(SIGINT);
    raise(SIGTERM);
    block_forever(NULL, 0, NULL, 0);
}

static void serve_and_block(int where)
{
    static const li_logger_ops ops = { sizeof ops, 1, LI_LOGGER_NO_HANDLERS, "blocked", block_forever };
    const li_logger logger = { where == BLOCKS_IN_LOGGER ? &ops : NULL, NULL };

    signal(SIGTERM, SIG_DFL);
    task = signal_twice_and_hang;
    li_jobs_open(&engine, NULL, NULL, &logger, NULL, NULL);
    li_jobs_register(engine, "task", run_task, NULL, NULL);
    li_invoke_event(engine, "task", LI_Z, "{}", LI_Z, NULL, NULL, NULL);
    li_engine_serve(engine, 1, 0, NULL);
    block_forever(NULL, 0, NULL, 0);
}

START_TEST(test_a_second_signal_ends_a_process_that_is_blocked)
{
    pid_t child = fork();

    if (child == 0)
        serve_and_block(_i);
    ck_assert(is_killed_by(child, SIGTERM));
}
END_TEST

Suite *suite_ordinary_process(void)
{
    Suite *suite = suite_create("ordinary_process");
    TCase *tcase = tcase_create("ordinary_process");

    tcase_set_timeout(tcase, 90);
    tcase_add_test(tcase, test_rel_49_a_worker_and_its_replacement_have_the_mask_of_their_starter);
    tcase_add_test(tcase, test_a_command_behaves_in_a_handler_as_in_main);
    tcase_add_test(tcase, test_a_write_to_a_closed_socket_fails_until_the_last_engine_ends);
    tcase_add_test(tcase, test_sigpipe_still_ends_the_main_thread);
    tcase_add_test(tcase, test_an_ignored_sigpipe_stays_ignored);
    tcase_add_loop_test(tcase, test_the_logger_drops_and_counts_the_lines_that_nobody_reads, 0, N_STREAMS);
    tcase_add_loop_test(tcase, test_the_logger_cuts_a_line_that_is_longer_than_the_pipe, 0, TERMINAL);
    tcase_add_loop_test(tcase, test_the_logger_raises_no_signal_if_the_reader_has_ended, 0, N_STREAMS);
    tcase_add_test(tcase, test_the_logger_raises_no_signal_at_the_limit_of_a_file);
    tcase_add_test(tcase, test_no_descriptor_takes_the_place_of_a_closed_stream);
    tcase_add_loop_test(tcase, test_a_second_signal_ends_a_process_that_is_blocked, 0, N_BLOCKS);
    suite_add_tcase(suite, tcase);
    return suite;
}
