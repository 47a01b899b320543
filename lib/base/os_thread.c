/* os_thread.c - timed waits, thread creation and the counter of os.h, for every system. */
#include "base/os.h"

#if defined LII_OS_LINUX || defined LII_OS_POSIX
#include <signal.h>
#endif
#ifdef LII_OS_LINUX
#include <errno.h>
#include <sys/syscall.h>
#include <unistd.h>
#endif

/* ---- other threads */

#ifdef LII_OS_LINUX

uint64_t lii_os_thread_id(void)
{
    return (uint64_t)syscall(SYS_gettid);
}

int lii_os_thread_has_ended(uint64_t id)
{
    const int no_signal = 0;

    return syscall(SYS_tgkill, getpid(), (pid_t)id, no_signal) != 0 && errno == ESRCH;
}

#else

uint64_t lii_os_thread_id(void)
{
    static _Thread_local char mark;

    return (uint64_t)(uintptr_t)&mark;
}

int lii_os_thread_has_ended(uint64_t id)
{
    (void)id;
    return 0;
}

#endif

/* ---- timed waits */

uint64_t lii_os_after_ms(uint64_t ms)
{
    const uint64_t year_ms = UINT64_C(31536000000);

    return lii_os_now_ns() + (ms < year_ms ? ms : year_ms) * LI_MS_NS;
}

static struct timespec timespec_of(uint64_t ns)
{
    const uint64_t seconds = ns / LI_SECOND_NS; /* time_t may have 32 bits */
    struct timespec t = { .tv_sec = (time_t)(seconds < INT32_MAX ? seconds : INT32_MAX),
                          .tv_nsec = (long)(ns % LI_SECOND_NS) };

    return t;
}

#if defined __APPLE__ || defined LII_OS_WINDOWS

/* Conditions cannot be given the monotonic clock here, but they can wait for a duration. */
int lii_os_cond_init(pthread_cond_t *condition)
{
    return pthread_cond_init(condition, NULL);
}

int lii_os_cond_wait(pthread_cond_t *condition, pthread_mutex_t *mutex, uint64_t deadline_ns)
{
    uint64_t now = lii_os_now_ns();
    struct timespec left;

    if (now >= deadline_ns)
        return 1;
    left = timespec_of(deadline_ns - now < LI_HOUR_NS ? deadline_ns - now : LI_HOUR_NS);
    return pthread_cond_timedwait_relative_np(condition, mutex, &left) != 0 && lii_os_now_ns() >= deadline_ns;
}

#else

int lii_os_cond_init(pthread_cond_t *condition)
{
    pthread_condattr_t attribute;
    int failed = pthread_condattr_init(&attribute);

    if (failed)
        return failed;
    failed = pthread_condattr_setclock(&attribute, CLOCK_MONOTONIC);
    if (!failed)
        failed = pthread_cond_init(condition, &attribute);
    pthread_condattr_destroy(&attribute);
    return failed;
}

int lii_os_cond_wait(pthread_cond_t *condition, pthread_mutex_t *mutex, uint64_t deadline_ns)
{
    struct timespec deadline = timespec_of(deadline_ns);

    return pthread_cond_timedwait(condition, mutex, &deadline) != 0;
}

#endif

/* ---- threads */

#ifdef LII_OS_WASI

int lii_spawn(pthread_t *thread, void *(*main)(void *), void *argument)
{
    (void)thread;
    (void)main;
    (void)argument;
    return ENOTSUP;
}

#else

/* The usual default of glibc, which handlers are written for. The default of musl is 128 KiB, and that of macOS 512
 * KiB. */
enum { STACK_BYTES_MIN = 8 << 20 };

#ifdef LII_OS_WINDOWS
#define create_without_signals pthread_create
#else
static int create_without_signals(pthread_t *thread, const pthread_attr_t *attributes, void *(*main)(void *),
                                  void *argument)
{
    sigset_t most, before;
    int failed;

    sigfillset(&most);
    sigdelset(&most, SIGSEGV);
    sigdelset(&most, SIGBUS);
    sigdelset(&most, SIGFPE);
    sigdelset(&most, SIGILL);
    pthread_sigmask(SIG_SETMASK, &most, &before);
    failed = pthread_create(thread, attributes, main, argument);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    return failed;
}
#endif

int lii_spawn(pthread_t *thread, void *(*main)(void *), void *argument)
{
    pthread_attr_t attributes;
    size_t stack_bytes = 0;
    int failed = pthread_attr_init(&attributes);

    if (failed)
        return failed;
    pthread_attr_getstacksize(&attributes, &stack_bytes);
    if (stack_bytes < STACK_BYTES_MIN)
        pthread_attr_setstacksize(&attributes, STACK_BYTES_MIN);
    failed = create_without_signals(thread, &attributes, main, argument);
    pthread_attr_destroy(&attributes);
    return failed;
}

#endif

/* ---- the counter */

#ifdef LII_OS_LINUX

enum { PRIVATE_WAIT = 128, PRIVATE_WAKE = 129 }; /* of linux/futex.h, which musl does not have */

int lii_os_counter_init(lii_os_counter *counter)
{
    atomic_init(&counter->value, 0);
    atomic_init(&counter->n_waiting, 0);
    return 0;
}

void lii_os_counter_fini(lii_os_counter *counter)
{
    (void)counter;
}

static void wait_for_change(lii_os_counter *counter, uint32_t seen)
{
    syscall(SYS_futex, &counter->value, PRIVATE_WAIT, seen, NULL, NULL, 0);
}

static void wake_waiting(lii_os_counter *counter)
{
    syscall(SYS_futex, &counter->value, PRIVATE_WAKE, INT32_MAX, NULL, NULL, 0);
}

#else

int lii_os_counter_init(lii_os_counter *counter)
{
    atomic_init(&counter->value, 0);
    atomic_init(&counter->n_waiting, 0);
    if (pthread_mutex_init(&counter->lock, NULL) != 0 || pthread_cond_init(&counter->changed, NULL) != 0)
        return -ENOMEM;
    return 0;
}

void lii_os_counter_fini(lii_os_counter *counter)
{
    pthread_cond_destroy(&counter->changed);
    pthread_mutex_destroy(&counter->lock);
}

static void wait_for_change(lii_os_counter *counter, uint32_t seen)
{
    pthread_mutex_lock(&counter->lock);
    if (atomic_load(&counter->value) == seen)
        pthread_cond_wait(&counter->changed, &counter->lock);
    pthread_mutex_unlock(&counter->lock);
}

static void wake_waiting(lii_os_counter *counter)
{
    pthread_mutex_lock(&counter->lock);
    pthread_cond_broadcast(&counter->changed);
    pthread_mutex_unlock(&counter->lock);
}

#endif

void lii_os_counter_wait(lii_os_counter *counter, uint32_t seen)
{
    atomic_fetch_add(&counter->n_waiting, 1);
    wait_for_change(counter, seen);
    atomic_fetch_sub(&counter->n_waiting, 1);
}

void lii_os_counter_increment(lii_os_counter *counter)
{
    atomic_fetch_add(&counter->value, 1);
    if (atomic_load(&counter->n_waiting) > 0) /* a thread that comes later sees the new value, and does not wait */
        wake_waiting(counter);
}
