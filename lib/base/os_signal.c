/* os_signal.c - SIGTERM and SIGINT for li_engine_serve. The handler writes each signal to a pipe, so it may run on any
 * thread. Signal actions belong to the process, so this file has static state, and only one caller at a time. */
#include "base/os_signal.h"

#if defined LII_OS_LINUX || defined LII_OS_POSIX

#include <poll.h>
#include <signal.h>
#include <unistd.h>

enum { N_STOP_SIGNALS = 2 };

static const int stop_signals[N_STOP_SIGNALS] = { SIGTERM, SIGINT };

static struct {
    atomic_int owner;      /* the process that catches the signals; 0: none */
    atomic_int pipe_in;    /* -1 once the handler must not use it */
    atomic_int n_handling; /* handlers that may still use pipe_in */
    int pipe_out;
    struct sigaction earlier[N_STOP_SIGNALS];
    sigset_t earlier_mask;
} caught;

static void restore_actions(void)
{
    for (int i = 0; i < N_STOP_SIGNALS; i++)
        sigaction(stop_signals[i], &caught.earlier[i], NULL);
}

static void write_signal(int number)
{
    lii_os_signal arrival = { .number = (uint64_t)number, .at_ns = lii_os_now_ns() };
    int fd;

    atomic_fetch_add(&caught.n_handling, 1);
    fd = atomic_load(&caught.pipe_in);
    if (fd >= 0)
        (void)!write(fd, &arrival, sizeof arrival);
    atomic_fetch_sub(&caught.n_handling, 1);
}

/* A child of fork inherits this handler and the pipe. Its signal must not stop the parent, so it gets the earlier
 * action. */
static void on_stop_signal(int number)
{
    int saved_errno = errno;
    int owner = atomic_load(&caught.owner);

    if (owner == getpid()) {
        write_signal(number);
    } else if (owner != 0) {
        restore_actions();
        raise(number);
    }
    errno = saved_errno;
}

/* A daemon may have closed its standard streams, and what it prints must not arrive as a signal. */
static int move_above_streams(int fd)
{
    int moved = fcntl(fd, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);

    close(fd);
    if (moved >= 0)
        fcntl(moved, F_SETFL, O_NONBLOCK);
    return moved;
}

static int open_signal_pipe(void)
{
    int ends[2];

    if (pipe(ends) != 0)
        return -errno;
    ends[0] = move_above_streams(ends[0]);
    ends[1] = move_above_streams(ends[1]);
    if (ends[0] < 0 || ends[1] < 0) {
        close(ends[0] < 0 ? ends[1] : ends[0]);
        return -EMFILE;
    }
    caught.pipe_out = ends[0];
    atomic_store(&caught.n_handling, 0);
    atomic_store(&caught.pipe_in, ends[1]);
    return 0;
}

int lii_os_signals_catch(void)
{
    struct sigaction action = { .sa_handler = on_stop_signal, .sa_flags = SA_RESTART };
    int owner = atomic_exchange(&caught.owner, getpid());
    sigset_t both;
    int failed;

    if (owner == getpid())
        return -EBUSY;
    if (owner != 0) /* the parent was the owner when it forked */
        restore_actions();
    failed = open_signal_pipe();
    if (failed) {
        atomic_store(&caught.owner, 0);
        return failed;
    }
    sigemptyset(&action.sa_mask);
    sigemptyset(&both);
    for (int i = 0; i < N_STOP_SIGNALS; i++) {
        sigaction(stop_signals[i], &action, &caught.earlier[i]);
        sigaddset(&both, stop_signals[i]);
    }
    pthread_sigmask(SIG_UNBLOCK, &both, &caught.earlier_mask);
    return 0;
}

int lii_os_signals_wait(int timeout_ms, lii_os_signal *arrival)
{
    struct pollfd readable = { .fd = caught.pipe_out, .events = POLLIN };

    poll(&readable, 1, timeout_ms);
    return read(caught.pipe_out, arrival, sizeof *arrival) == (ssize_t)sizeof *arrival;
}

void lii_os_signals_release(void)
{
    int pipe_in;

    pthread_sigmask(SIG_SETMASK, &caught.earlier_mask, NULL);
    restore_actions();
    pipe_in = atomic_exchange(&caught.pipe_in, -1);
    while (atomic_load(&caught.n_handling) > 0)
        sched_yield();
    close(pipe_in);
    close(caught.pipe_out);
    atomic_store(&caught.owner, 0);
}

#else

int lii_os_signals_catch(void)
{
    return -ENOTSUP;
}

int lii_os_signals_wait(int timeout_ms, lii_os_signal *arrival)
{
    (void)timeout_ms;
    (void)arrival;
    return 0;
}

void lii_os_signals_release(void)
{
}

#endif
