/* os_wakeup.c - the descriptor of li_engine_fd. Linux has an epoll descriptor over an eventfd and a timerfd. Other
 * POSIX systems have a pipe, and a thread that writes to it when the time has come. Windows and WebAssembly have
 * nothing that poll() could wait for. */
#include "base/os.h"

#include "base/os_streams.h"

#if defined LII_OS_LINUX

#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/timerfd.h>
#include <unistd.h>

int lii_os_wakeup_open(lii_os_wakeup *wakeup)
{
    struct epoll_event readable = { EPOLLIN, { 0 } };
    int is_open, failed;

    lii_os_streams_reserve();
    wakeup->fd = epoll_create1(EPOLL_CLOEXEC);
    wakeup->event = eventfd(1, EFD_CLOEXEC | EFD_NONBLOCK);
    wakeup->timer = timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC | TFD_NONBLOCK);
    is_open = wakeup->fd >= 0 && wakeup->event >= 0 && wakeup->timer >= 0;
    if (is_open && epoll_ctl(wakeup->fd, EPOLL_CTL_ADD, wakeup->event, &readable) == 0 &&
        epoll_ctl(wakeup->fd, EPOLL_CTL_ADD, wakeup->timer, &readable) == 0)
        return 0;
    failed = -errno;
    lii_os_wakeup_close(wakeup);
    return failed;
}

void lii_os_wakeup_signal(lii_os_wakeup *wakeup)
{
    const uint64_t one = 1;

    (void)!write(wakeup->event, &one, sizeof one);
}

void lii_os_wakeup_set(lii_os_wakeup *wakeup, uint64_t in_ns)
{
    struct itimerspec when = { .it_value = { .tv_sec = (time_t)(in_ns / LI_SECOND_NS),
                                             .tv_nsec = (long)(in_ns % LI_SECOND_NS) } };

    timerfd_settime(wakeup->timer, 0, &when, NULL);
}

void lii_os_wakeup_drain(lii_os_wakeup *wakeup)
{
    uint64_t count;

    (void)!read(wakeup->event, &count, sizeof count);
    (void)!read(wakeup->timer, &count, sizeof count);
}

void lii_os_wakeup_close(lii_os_wakeup *wakeup)
{
    if (wakeup->fd >= 0)
        close(wakeup->fd);
    if (wakeup->event >= 0)
        close(wakeup->event);
    if (wakeup->timer >= 0)
        close(wakeup->timer);
    wakeup->fd = -1;
}

#elif defined LII_OS_POSIX

#include <stdlib.h>
#include <unistd.h>

struct lii_os_alarm {
    const volatile unsigned char *mark; /* 0 in a child of fork, which does not have the thread */
    pthread_t thread;
    int pipe_in;
    pthread_mutex_t lock; /* guards the rest */
    pthread_cond_t changed;
    uint64_t due_ns; /* LI_NEVER: it is not set */
    int is_readable; /* the pipe holds one byte, and never more */
    int is_closing;
};

static void make_readable_locked(struct lii_os_alarm *a)
{
    if (!a->is_readable)
        a->is_readable = write(a->pipe_in, "", 1) == 1;
}

static void *alarm_main(void *user)
{
    struct lii_os_alarm *a = user;

    pthread_mutex_lock(&a->lock);
    while (!a->is_closing) {
        if (a->due_ns == LI_NEVER) {
            pthread_cond_wait(&a->changed, &a->lock);
        } else if (lii_os_now_ns() < a->due_ns) {
            lii_os_cond_wait(&a->changed, &a->lock, a->due_ns);
        } else {
            a->due_ns = LI_NEVER;
            make_readable_locked(a);
        }
    }
    pthread_mutex_unlock(&a->lock);
    return NULL;
}

/* Returns 0, or a positive number of errno.h. */
static int start_alarm(struct lii_os_alarm *a, int pipe_in)
{
    int failed = ENOMEM;

    a->mark = lii_fork_mark();
    if (a->mark)
        failed = pthread_mutex_init(&a->lock, NULL);
    if (failed)
        return failed;
    a->pipe_in = pipe_in;
    a->due_ns = LI_NEVER;
    failed = lii_os_cond_init(&a->changed);
    if (!failed && (failed = lii_spawn(&a->thread, alarm_main, a)) != 0)
        pthread_cond_destroy(&a->changed);
    if (failed)
        pthread_mutex_destroy(&a->lock);
    return failed;
}

int lii_os_wakeup_open(lii_os_wakeup *wakeup)
{
    int ends[2], i, failed;

    lii_os_streams_reserve();
    if (pipe(ends) != 0)
        return -errno;
    for (i = 0; i < 2; i++) {
        fcntl(ends[i], F_SETFD, FD_CLOEXEC);
        fcntl(ends[i], F_SETFL, O_NONBLOCK);
    }
    wakeup->alarm = calloc(1, sizeof *wakeup->alarm);
    failed = wakeup->alarm ? start_alarm(wakeup->alarm, ends[1]) : ENOMEM;
    if (failed) {
        free(wakeup->alarm);
        close(ends[0]);
        close(ends[1]);
        return -failed;
    }
    wakeup->fd = ends[0];
    wakeup->event = ends[1];
    lii_os_wakeup_signal(wakeup);
    return 0;
}

void lii_os_wakeup_signal(lii_os_wakeup *wakeup)
{
    pthread_mutex_lock(&wakeup->alarm->lock);
    make_readable_locked(wakeup->alarm);
    pthread_mutex_unlock(&wakeup->alarm->lock);
}

void lii_os_wakeup_set(lii_os_wakeup *wakeup, uint64_t in_ns)
{
    struct lii_os_alarm *a = wakeup->alarm;

    pthread_mutex_lock(&a->lock);
    a->due_ns = in_ns ? lii_os_now_ns() + in_ns : LI_NEVER;
    pthread_cond_signal(&a->changed);
    pthread_mutex_unlock(&a->lock);
}

void lii_os_wakeup_drain(lii_os_wakeup *wakeup)
{
    struct lii_os_alarm *a = wakeup->alarm;
    char byte;

    pthread_mutex_lock(&a->lock);
    if (a->is_readable)
        (void)!read(wakeup->fd, &byte, 1);
    a->is_readable = 0;
    pthread_mutex_unlock(&a->lock);
}

void lii_os_wakeup_close(lii_os_wakeup *wakeup)
{
    struct lii_os_alarm *a = wakeup->alarm;

    if (*a->mark) {
        pthread_mutex_lock(&a->lock);
        a->is_closing = 1;
        pthread_cond_signal(&a->changed);
        pthread_mutex_unlock(&a->lock);
        pthread_join(a->thread, NULL);
        pthread_cond_destroy(&a->changed);
        pthread_mutex_destroy(&a->lock);
        free(a);
    }
    close(wakeup->fd);
    close(wakeup->event);
    wakeup->fd = -1;
}

#else

int lii_os_wakeup_open(lii_os_wakeup *wakeup)
{
    (void)wakeup;
    return -ENOTSUP;
}

void lii_os_wakeup_signal(lii_os_wakeup *wakeup)
{
    (void)wakeup;
}

void lii_os_wakeup_set(lii_os_wakeup *wakeup, uint64_t in_ns)
{
    (void)wakeup;
    (void)in_ns;
}

void lii_os_wakeup_drain(lii_os_wakeup *wakeup)
{
    (void)wakeup;
}

void lii_os_wakeup_close(lii_os_wakeup *wakeup)
{
    (void)wakeup;
}

#endif
