/* processes.c - the thread that watches programs, and the guard: made and ended. */
#include "base/os.h"

#ifdef LII_HAVE_EXECUTOR

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/error.h"
#include "base/io.h"
#include "base/os_streams.h"
#include "base/random.h"
#include "executor/process.h"

static li_status no_descriptor(li_error *err)
{
    li_status status = errno == ENOSYS ? LI_E_NOTSUP : lii_io_status(errno);

    if (status == LI_E_NOTSUP)
        return lii_error(err, status, LI_DETAIL_NONE, "processes",
                         "running functions in processes requires Linux 5.3 or later");
    return lii_error(err, status, LI_DETAIL_NONE, "processes", "cannot create file descriptors: %s", strerror(errno));
}

static li_status open_descriptors(li_processes *all, li_error *err)
{
    struct epoll_event wake = { EPOLLIN, { .u64 = 0 } };
    int trial = (int)syscall(SYS_pidfd_open, getpid(), 0);

    if (trial < 0)
        return no_descriptor(err);
    close(trial);
    lii_os_streams_reserve();
    all->epoll = epoll_create1(EPOLL_CLOEXEC);
    all->wake = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (all->epoll < 0 || all->wake < 0 || epoll_ctl(all->epoll, EPOLL_CTL_ADD, all->wake, &wake) != 0)
        return no_descriptor(err);
    return LI_OK;
}

static void end(li_processes *all)
{
    lii_guard_end(&all->guard);
    if (all->epoll >= 0)
        close(all->epoll);
    if (all->wake >= 0)
        close(all->wake);
    pthread_mutex_destroy(&all->locked.lock);
    lii_free(&lii_malloc_allocator, all);
}

li_status li_processes_new(li_processes **out, li_error *err)
{
    li_processes *all = out ? lii_calloc(&lii_malloc_allocator, 1, sizeof *all) : NULL;
    li_status status;

    if (!out)
        return lii_is_null(err, "processes");
    if (!all)
        return lii_no_memory(err, "processes");
    all->epoll = all->wake = all->guard.fd = -1;
    all->look_at = all->sweep_at = LI_NEVER;
    snprintf(all->mark, sizeof all->mark, LII_MARK "%016llx.", (unsigned long long)lii_random_system_seed());
    pthread_mutex_init(&all->locked.lock, NULL);
    status = open_descriptors(all, err);
    if (status == LI_OK)
        status = lii_guard_start(&all->guard, all->mark, err);
    if (status == LI_OK && lii_spawn(&all->thread, lii_watch, all) != 0)
        status = lii_no_memory(err, "a thread");
    if (status == LI_OK)
        *out = all;
    else
        end(all);
    return status;
}

void li_processes_free(li_processes *all)
{
    if (!all)
        return;
    pthread_mutex_lock(&all->locked.lock);
    all->locked.is_ending = 1;
    pthread_mutex_unlock(&all->locked.lock);
    lii_watch_wake(all);
    pthread_join(all->thread, NULL);
    end(all);
}

#endif
