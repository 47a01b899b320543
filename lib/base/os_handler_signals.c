/* os_handler_signals.c - the signal mask and SIGPIPE of the threads that run handlers. engine/environment/workers.c
 * calls it.
 *
 * A handler's write to a closed socket must not end the service. A command that the handler starts would inherit a
 * blocked or an ignored SIGPIPE, and a pipeline such as `producer | head -1` might then never end. So the signal is
 * caught, because exec resets a caught signal to its default action. */
#include "base/os_signal.h"

#if defined LII_OS_LINUX || defined LII_OS_POSIX

#include <signal.h>
#include <unistd.h>

#include "base/os_fork.h"

#ifdef __linux__
#include <sys/syscall.h>
#endif

_Static_assert(sizeof(sigset_t) <= sizeof(lii_os_mask), "lii_os_mask must hold a sigset_t");

void lii_os_mask_get(lii_os_mask *mask)
{
    sigset_t set;

    sigemptyset(&set);
    pthread_sigmask(SIG_BLOCK, NULL, &set);
    memcpy(mask, &set, sizeof set);
}

void lii_os_mask_set(const lii_os_mask *mask)
{
    sigset_t set;

    memcpy(&set, mask, sizeof set);
    pthread_sigmask(SIG_SETMASK, &set, NULL);
}

/* ---- SIGPIPE */

static struct {
    atomic_int process; /* that has the holds; a child of fork has none */
    unsigned n;         /* under the lock of lii_os_forks_block */
} sigpipe_holds;

/* Elsewhere the answer would not help, because macOS sends SIGPIPE to any thread. */
static int is_main_thread(void)
{
#ifdef __linux__
    return syscall(SYS_gettid) == getpid();
#else
    return 0;
#endif
}

/* The main thread and a child of fork get the default action, so that `program | head` still ends. All other threads
 * are spared, because a handler may write on a thread that it has started. */
static void on_sigpipe(int number)
{
    if (atomic_load(&sigpipe_holds.process) == getpid() && !is_main_thread())
        return;
    signal(number, SIG_DFL);
    raise(number);
}

static void replace_sigpipe_action(void (*expected)(int), void (*handler)(int))
{
    struct sigaction action;

    if (sigaction(SIGPIPE, NULL, &action) != 0 || action.sa_handler != expected)
        return;
    action.sa_handler = handler;
    action.sa_flags = SA_RESTART | SA_ONSTACK;
    sigaction(SIGPIPE, &action, NULL);
}

void lii_os_sigpipe_hold(void)
{
    lii_os_forks_block();
    if (atomic_exchange(&sigpipe_holds.process, getpid()) != getpid())
        sigpipe_holds.n = 0;
    sigpipe_holds.n++;
    replace_sigpipe_action(SIG_DFL, on_sigpipe);
    lii_os_forks_unblock();
}

void lii_os_sigpipe_release(void)
{
    lii_os_forks_block();
    if (--sigpipe_holds.n == 0)
        replace_sigpipe_action(on_sigpipe, SIG_DFL);
    lii_os_forks_unblock();
}

#else

void lii_os_mask_get(lii_os_mask *mask)
{
    (void)mask;
}

void lii_os_mask_set(const lii_os_mask *mask)
{
    (void)mask;
}

void lii_os_sigpipe_hold(void)
{
}

void lii_os_sigpipe_release(void)
{
}

#endif
