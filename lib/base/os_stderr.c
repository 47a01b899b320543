/* os_stderr.c - li_logger_stderr. It is the only code of the core that prints. Consumers, losses and the test kit use it
 * when the application has given no logger.
 *
 * It never waits for the reader and raises no signal, so it drops and counts the lines that do not fit. Other processes
 * share the flags of the descriptor, so O_NONBLOCK is not set there. It avoids stdio, because a handler that is blocked
 * in fprintf holds the lock of stderr. */
#include <stdio.h>

#include <lambdainvoke/log.h>

#include "base/os.h"
#include "base/os_streams.h"

#define LINE_PREFIX "lambdainvoke: "

#if defined LII_OS_LINUX || defined LII_OS_POSIX

#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <unistd.h>

enum { LINE_PARTS = 3 };

/* The start, the text and the end of a line. One call writes them, so that lines do not mix. */
typedef struct stderr_line {
    struct iovec parts[LINE_PARTS];
} stderr_line;

static struct {
    atomic_ulong n_dropped; /* since the last report, including the lines that were cut */
    atomic_int is_cut;      /* the last line lacks its end */
    atomic_int writer;      /* a lock for write_after_poll. It holds a process ID, so a child of fork finds it open */
} stderr_state;

/* ---- writing without waiting. These functions return what write does. */

static int has_room_for_write(void)
{
    struct pollfd writable = { .fd = STDERR_FILENO, .events = POLLOUT };

    return poll(&writable, 1, 0) == 1 && writable.revents == POLLOUT;
}

/* Moves the first PIPE_BUF bytes of a line into a piece, and returns their number. */
static size_t take_piece(stderr_line *rest, stderr_line *piece)
{
    size_t room = PIPE_BUF;

    for (int i = 0; i < LINE_PARTS; i++) {
        struct iovec *part = &rest->parts[i];
        size_t len = part->iov_len < room ? part->iov_len : room;

        piece->parts[i] = (struct iovec){ .iov_base = part->iov_base, .iov_len = len };
        part->iov_base = (char *)part->iov_base + len;
        part->iov_len -= len;
        room -= len;
    }
    return PIPE_BUF - room;
}

/* A pipe that is writable takes PIPE_BUF bytes at once. The lock keeps our other threads from using that room. Another
 * writer may still use it, but then only this thread waits. */
static ssize_t write_after_poll(stderr_line rest)
{
    ssize_t total = 0;
    ssize_t n = 0;
    stderr_line piece;
    size_t len;

    while (atomic_exchange(&stderr_state.writer, getpid()) == getpid()) {
        if (!has_room_for_write())
            return 0;
        sched_yield();
    }
    while ((len = take_piece(&rest, &piece)) > 0 && has_room_for_write()) {
        n = writev(STDERR_FILENO, piece.parts, LINE_PARTS);
        if (n > 0)
            total += n;
        if (n != (ssize_t)len)
            break;
    }
    atomic_store(&stderr_state.writer, 0);
    return n < 0 ? n : total;
}

/* Linux can open a pipe or a terminal again, with flags of its own. That fails if it belongs to another user. */
static int reopen_stderr(void)
{
#ifdef LII_OS_LINUX
    lii_os_streams_reserve();
    return open("/proc/self/fd/2", O_WRONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
#else
    return -1;
#endif
}

static ssize_t write_to_pipe_or_terminal(const stderr_line *line)
{
    int fd = reopen_stderr();
    ssize_t n;

    if (fd < 0)
        return write_after_poll(*line);
    n = writev(fd, line->parts, LINE_PARTS);
    close(fd);
    return n;
}

static ssize_t write_without_waiting(stderr_line *line)
{
    struct msghdr message = { .msg_iov = line->parts, .msg_iovlen = LINE_PARTS };
    struct stat st;

    if (fstat(STDERR_FILENO, &st) != 0)
        return -1;
    if (S_ISSOCK(st.st_mode))
        return sendmsg(STDERR_FILENO, &message, MSG_DONTWAIT);
    if (S_ISFIFO(st.st_mode) || isatty(STDERR_FILENO))
        return write_to_pipe_or_terminal(line);
    return writev(STDERR_FILENO, line->parts, LINE_PARTS);
}

/* ---- writing without a signal */

/* Takes a blocked signal that is pending, unless it was pending before the write. */
static void discard_raised_signal(int number, const sigset_t *pending_before)
{
    sigset_t set;

    if (sigismember(pending_before, number) || sigpending(&set) != 0 || !sigismember(&set, number))
        return;
    sigemptyset(&set);
    sigaddset(&set, number);
    sigwait(&set, &number);
}

/* A write raises SIGPIPE if the reader has ended, and SIGXFSZ at the limit of a file's size. A terminal raises no
 * SIGTTOU while that is blocked. */
static ssize_t write_without_signal(stderr_line *line)
{
    sigset_t raised, mask, pending;
    ssize_t n;

    sigemptyset(&raised);
    sigaddset(&raised, SIGPIPE);
    sigaddset(&raised, SIGXFSZ);
    sigaddset(&raised, SIGTTOU);
    pthread_sigmask(SIG_BLOCK, &raised, &mask);
    sigpending(&pending);
    n = write_without_waiting(line);
    discard_raised_signal(SIGPIPE, &pending);
    discard_raised_signal(SIGXFSZ, &pending);
    pthread_sigmask(SIG_SETMASK, &mask, NULL);
    return n;
}

/* ---- lines */

static struct iovec line_part(const char *text, size_t len)
{
    return (struct iovec){ .iov_base = (void *)(uintptr_t)text, .iov_len = len };
}

/* Returns 1 if the whole line was written. */
static int write_stderr_line(const char *text, size_t len)
{
    int was_cut = atomic_exchange(&stderr_state.is_cut, 0);
    const char *start = was_cut ? "\n" LINE_PREFIX : LINE_PREFIX;
    stderr_line line = { { line_part(start, strlen(start)), line_part(text, len), line_part("\n", 1) } };
    ssize_t n = write_without_signal(&line);

    if (n == (ssize_t)(strlen(start) + len + 1))
        return 1;
    if (n > 0 || was_cut)
        atomic_store(&stderr_state.is_cut, 1);
    return 0;
}

void lii_os_stderr_report_dropped(void)
{
    unsigned long n = atomic_exchange(&stderr_state.n_dropped, 0);
    char text[100];

    if (n == 0)
        return;
    snprintf(text, sizeof text, "the standard error was full or closed; lines dropped: %lu", n);
    if (!write_stderr_line(text, strlen(text)))
        atomic_fetch_add(&stderr_state.n_dropped, n);
}

static void print_stderr_line(const char *text, size_t len)
{
    int saved_errno = errno;

    lii_os_stderr_report_dropped();
    if (!write_stderr_line(text, len))
        atomic_fetch_add(&stderr_state.n_dropped, 1);
    errno = saved_errno;
}

#else

/* Windows and WebAssembly have no signals, and cannot tell whether a write would wait. */
static void print_stderr_line(const char *text, size_t len)
{
    fprintf(stderr, LINE_PREFIX "%.*s\n", (int)len, text);
}

void lii_os_stderr_report_dropped(void)
{
}

#endif

static void print_warning(void *self, int32_t level, const char *text, size_t text_len)
{
    (void)self;
    if (level <= LI_LOG_WARN)
        print_stderr_line(text, text_len);
}

const li_logger *li_logger_stderr(void)
{
    static const li_logger_ops ops = { sizeof ops, 1, LI_LOGGER_NO_HANDLERS | LI_LOGGER_FAILURES, "stderr",
                                       print_warning };
    static const li_logger logger = { &ops, NULL };

    return &logger;
}
