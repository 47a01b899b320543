/* os_signal.c - SIGTERM and SIGINT for li_engine_serve. The handler only notes a signal, so it may run on any thread.
 * Signal actions belong to the process, so this file has static state, and only one caller at a time.
 *
 * That caller may be blocked in the application's logger or in a backend, and the program may block afterwards. So a
 * watchdog thread ends the process if it outlives its second signal. */
#include "base/os_signal.h"

#if defined LII_OS_LINUX || defined LII_OS_POSIX

#include <poll.h>
#include <signal.h>
#include <unistd.h>

#include "base/os_streams.h"

enum {
    N_STOP_SIGNALS = 2,
    REPEAT_WITHIN_MS = 100, /* timeout(1) sends its signal twice, to its child and to the process group */
    LAST_CHANCE_MS = 2000,  /* for the program to end by itself after the second signal */
    WATCH_EVERY_MS = 20,
    NUMBER_BITS = 8,
    NUMBER_MASK = (1 << NUMBER_BITS) - 1,
    EXIT_BY_SIGNAL = 128 /* as a shell reports it */
};

static const int stop_signals[N_STOP_SIGNALS] = { SIGTERM, SIGINT };

static struct {
    atomic_int owner;      /* the process that catches the signals; 0: none */
    atomic_ullong first;   /* the stamp of the first signal; 0: there was none */
    atomic_int second;     /* the number of the second signal; 0: there was none */
    atomic_int pipe_in;    /* -1 once the handler must not use it */
    atomic_int n_handling; /* handlers that may still use pipe_in */
    atomic_int is_released;
    int pipe_out; /* readable from the first signal or the release on, because nobody reads it */
    pthread_t watchdog;
    struct sigaction earlier[N_STOP_SIGNALS];
    sigset_t earlier_mask;
} caught;

static void restore_actions(void)
{
    for (int i = 0; i < N_STOP_SIGNALS; i++)
        sigaction(stop_signals[i], &caught.earlier[i], NULL);
}

/* ---- the handler */

static uint64_t steady_ms(void)
{
    return lii_os_now_ns() / LI_MS_NS;
}

/* A stamp has a signal's time and its number, so that one atomic operation stores both. */
static uint64_t stamp_of(int number)
{
    return steady_ms() << NUMBER_BITS | (uint64_t)number;
}

static int may_be_repeated(uint64_t stamp)
{
    return stamp != 0 && steady_ms() <= (stamp >> NUMBER_BITS) + REPEAT_WITHIN_MS;
}

static void wake_waiters(int pipe_in)
{
    if (pipe_in >= 0)
        (void)!write(pipe_in, "", 1);
}

static void note_signal(int number)
{
    unsigned long long first = 0;

    atomic_fetch_add(&caught.n_handling, 1);
    if (atomic_compare_exchange_strong(&caught.first, &first, stamp_of(number)))
        wake_waiters(atomic_load(&caught.pipe_in));
    else if ((int)(first & NUMBER_MASK) != number || !may_be_repeated(first))
        atomic_store(&caught.second, number);
    atomic_fetch_sub(&caught.n_handling, 1);
}

/* A child of fork inherits this handler and the pipe. Its signal must not stop the parent, so it gets the earlier
 * action. */
static void on_stop_signal(int number)
{
    int saved_errno = errno;
    int owner = atomic_load(&caught.owner);

    if (owner == getpid()) {
        note_signal(number);
    } else if (owner != 0) {
        restore_actions();
        raise(number);
    }
    errno = saved_errno;
}

static int await_pipe(int timeout_ms)
{
    struct pollfd readable = { .fd = caught.pipe_out, .events = POLLIN };

    return poll(&readable, 1, timeout_ms) > 0;
}

/* ---- the watchdog */

static void unblock_stop_signals(void)
{
    sigset_t both;

    sigemptyset(&both);
    for (int i = 0; i < N_STOP_SIGNALS; i++)
        sigaddset(&both, stop_signals[i]);
    pthread_sigmask(SIG_UNBLOCK, &both, NULL);
}

static void end_process(int number)
{
    signal(number, SIG_DFL);
    unblock_stop_signals();
    raise(number);
    _exit(EXIT_BY_SIGNAL + number); /* the default action does not end process 1 of a container */
}

static void *watchdog_main(void *unused)
{
    uint64_t end_ms = UINT64_MAX;

    await_pipe(-1);
    while (!atomic_load(&caught.is_released)) {
        int second = atomic_load(&caught.second);

        if (second != 0 && end_ms == UINT64_MAX)
            end_ms = steady_ms() + LAST_CHANCE_MS;
        if (steady_ms() >= end_ms)
            end_process(second);
        poll(NULL, 0, WATCH_EVERY_MS);
    }
    return unused;
}

/* ---- the caller */

static int open_signal_pipe(void)
{
    int ends[2];

    lii_os_streams_reserve();
    if (pipe(ends) != 0)
        return -errno;
    fcntl(ends[0], F_SETFD, FD_CLOEXEC);
    fcntl(ends[1], F_SETFD, FD_CLOEXEC);
    caught.pipe_out = ends[0];
    atomic_store(&caught.pipe_in, ends[1]);
    return 0;
}

static int start_watchdog(void)
{
    int failed = open_signal_pipe();

    if (failed)
        return failed;
    atomic_store(&caught.first, 0);
    atomic_store(&caught.second, 0);
    atomic_store(&caught.n_handling, 0);
    atomic_store(&caught.is_released, 0);
    failed = lii_spawn(&caught.watchdog, watchdog_main, NULL);
    if (failed) {
        close(atomic_exchange(&caught.pipe_in, -1));
        close(caught.pipe_out);
    }
    return -failed;
}

int lii_os_signals_catch(void)
{
    struct sigaction action = { .sa_handler = on_stop_signal, .sa_flags = SA_RESTART };
    int owner = atomic_exchange(&caught.owner, getpid());
    int failed;

    if (owner == getpid())
        return -EBUSY;
    if (owner != 0) /* the parent was the owner when it forked */
        restore_actions();
    failed = start_watchdog();
    if (failed) {
        atomic_store(&caught.owner, 0);
        return failed;
    }
    sigemptyset(&action.sa_mask);
    for (int i = 0; i < N_STOP_SIGNALS; i++)
        sigaction(stop_signals[i], &action, &caught.earlier[i]);
    pthread_sigmask(SIG_BLOCK, NULL, &caught.earlier_mask);
    return 0;
}

int lii_os_signals_wait(int timeout_ms)
{
    unblock_stop_signals();
    await_pipe(timeout_ms);
    return atomic_load(&caught.first) != 0;
}

int lii_os_signals_have_second(void)
{
    return atomic_load(&caught.second) != 0;
}

/* Whether a second signal has arrived that the program does not handle itself. */
static int must_process_end(void)
{
    int second = atomic_load(&caught.second);

    for (int i = 0; i < N_STOP_SIGNALS; i++)
        if (stop_signals[i] == second)
            return caught.earlier[i].sa_handler == SIG_DFL || caught.earlier[i].sa_handler == SIG_IGN;
    return 0;
}

/* A repetition of the first signal must not meet the default action, which would end the process before
 * li_engine_free. */
void lii_os_signals_release(void)
{
    int pipe_in;

    while (may_be_repeated(atomic_load(&caught.first)))
        poll(NULL, 0, WATCH_EVERY_MS);
    pthread_sigmask(SIG_SETMASK, &caught.earlier_mask, NULL);
    restore_actions();
    pipe_in = atomic_exchange(&caught.pipe_in, -1);
    while (atomic_load(&caught.n_handling) > 0)
        sched_yield();
    if (must_process_end()) {
        pthread_detach(caught.watchdog);
        return;
    }
    atomic_store(&caught.is_released, 1);
    wake_waiters(pipe_in);
    pthread_join(caught.watchdog, NULL);
    close(pipe_in);
    close(caught.pipe_out);
    atomic_store(&caught.owner, 0);
}

#else

int lii_os_signals_catch(void)
{
    return -ENOTSUP;
}

int lii_os_signals_wait(int timeout_ms)
{
    (void)timeout_ms;
    return 0;
}

int lii_os_signals_have_second(void)
{
    return 0;
}

void lii_os_signals_release(void)
{
}

#endif
