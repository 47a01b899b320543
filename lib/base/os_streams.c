/* os_streams.c - keeps the descriptors 0 to 2 in use, so that neither this library nor SQLite, libpq or a broker's
 * client gets one of them. li_engine_new calls it, and so does the code that may open a descriptor earlier or much
 * later. */
#include "base/os_streams.h"

#include "base/os.h"

#if defined LII_OS_LINUX || defined LII_OS_POSIX

#include <unistd.h>

/* Unlike dup2, open cannot replace a descriptor that another thread has just got. */
static void fill_lowest_descriptor(void)
{
    int fd = open("/dev/null", O_RDONLY);

    if (fd < 0) /* a chroot may have no devices */
        fd = open("/", O_RDONLY);
    if (fd > STDERR_FILENO)
        close(fd);
}

void lii_os_streams_reserve(void)
{
    for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++)
        if (fcntl(fd, F_GETFD) < 0)
            fill_lowest_descriptor();
}

#else

void lii_os_streams_reserve(void)
{
}

#endif
