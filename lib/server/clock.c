/* clock.c - the virtual clock. With --data it goes on after a restart where it stood: what sleeps there was promised a time of it. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "server/server.h"

static int open_kept(const server *h)
{
    char path[4096];

    if ((size_t)snprintf(path, sizeof path, "%s/clock", h->options.data) < sizeof path)
        return open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    errno = ENAMETOOLONG;
    return -1;
}

/* A folder that is not there yet is made with the engine, which says what is wrong with it. */
int clock_start(server *h)
{
    li_clock_virtual_options options = LI_CLOCK_VIRTUAL_OPTIONS_INIT;
    char text[24] = "";

    if (h->options.clock == CLOCK_REAL)
        return 0;
    h->clock_fd = h->options.data ? open_kept(h) : -1;
    if (h->options.data && (h->clock_fd < 0 ? errno != ENOENT : read(h->clock_fd, text, sizeof text - 1) < 0)) {
        log_line(LI_LOG_ERROR, "%s/clock: %s", h->options.data, strerror(errno));
        return -1;
    }
    if (strtoull(text, NULL, 10) > options.wall_ms)
        options.wall_ms = strtoull(text, NULL, 10);
    return li_clock_virtual_new(NULL, &options, &h->clock) == LI_OK ? 0 : -1;
}

li_status clock_move(server *h, uint64_t ns, uint64_t *left)
{
    li_status status = li_clock_advance(h->clock, ns, left);
    char text[24];
    int len = snprintf(text, sizeof text, "%020llu\n", (unsigned long long)li_clock_wall_ms(h->clock));

    if (h->options.data && h->clock_fd < 0)
        h->clock_fd = open_kept(h);
    if (h->options.data && (h->clock_fd < 0 || pwrite(h->clock_fd, text, (size_t)len, 0) != len))
        log_line(LI_LOG_WARN, "%s/clock: %s; after a restart the clock is behind", h->options.data, strerror(errno));
    return status;
}
