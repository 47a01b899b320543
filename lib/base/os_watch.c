/* os_watch.c - waits until a file is written, for the engine's feeder. Only Linux has it, through inotify.
 *
 * A watch ends with its first event (IN_ONESHOT). Further writes then cost their process nothing and wake nobody. The
 * files are watched and not their folder, whose other files may be written all the time. */
#include "base/os.h"

#include "base/os_streams.h"

#if defined LII_OS_LINUX

#include <poll.h>
#include <sys/eventfd.h>
#include <sys/inotify.h>
#include <unistd.h>

int lii_os_watch_open(lii_os_watch *watch)
{
    int failed;

    lii_os_streams_reserve();
    watch->fd = inotify_init1(IN_CLOEXEC | IN_NONBLOCK);
    if (watch->fd < 0)
        return -errno;
    watch->interrupt = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (watch->interrupt >= 0)
        return 0;
    failed = -errno;
    close(watch->fd);
    return failed;
}

/* A file that is deleted or replaced while it is open gets only IN_ATTRIB, for its link count. */
int lii_os_watch_add(lii_os_watch *watch, const char *path)
{
    if (inotify_add_watch(watch->fd, path, IN_MODIFY | IN_ATTRIB | IN_MOVE_SELF | IN_ONESHOT) < 0)
        return -errno;
    return 0;
}

int lii_os_watch_wait(lii_os_watch *watch)
{
    struct pollfd fds[2] = { { watch->fd, POLLIN, 0 }, { watch->interrupt, POLLIN, 0 } };
    char events[1024];

    while (poll(fds, 2, -1) < 0)
        if (errno != EINTR)
            return -errno;
    if (fds[1].revents)
        return -ECANCELED;
    if (read(watch->fd, events, sizeof events) < 0 && errno != EAGAIN)
        return -errno;
    return 0;
}

void lii_os_watch_interrupt(lii_os_watch *watch)
{
    const uint64_t one = 1;

    (void)!write(watch->interrupt, &one, sizeof one);
}

void lii_os_watch_close(lii_os_watch *watch)
{
    close(watch->fd);
    close(watch->interrupt);
}

#else

int lii_os_watch_open(lii_os_watch *watch)
{
    (void)watch;
    return -ENOTSUP;
}

int lii_os_watch_add(lii_os_watch *watch, const char *path)
{
    (void)watch;
    (void)path;
    return -ENOTSUP;
}

int lii_os_watch_wait(lii_os_watch *watch)
{
    (void)watch;
    return -ENOTSUP;
}

void lii_os_watch_interrupt(lii_os_watch *watch)
{
    (void)watch;
}

void lii_os_watch_close(lii_os_watch *watch)
{
    (void)watch;
}

#endif
