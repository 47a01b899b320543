/* clock.c - creates and advances the virtual clock of --clock virtual and virtual-auto. With --data its time is stored,
 * so that sleeping executions and retries stay due at the right time after a restart. main.c, the I/O loop and the
 * admin routes call it. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "server/server.h"

static int open_kept(const server *s)
{
    char path[4096];

    if ((size_t)snprintf(path, sizeof path, "%s/clock", s->context.options.data) < sizeof path)
        return open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    errno = ENAMETOOLONG;
    return -1;
}

/* Returns 0, or -1 with errno. A missing file is not an error. */
static int read_stored_time(server *s, char *text, size_t size)
{
    s->clock_fd = open_kept(s);
    if (s->clock_fd < 0)
        return errno == ENOENT ? 0 : -1;
    if (read(s->clock_fd, text, size - 1) < 0)
        return -1;
    return 0;
}

/* A folder that is not there yet is made with the engine, which says what is wrong with it. */
int clock_start(server *s)
{
    li_clock_virtual_options options = LI_CLOCK_VIRTUAL_OPTIONS_INIT;
    char text[24] = "";

    if (s->context.options.clock == CLOCK_REAL)
        return 0;
    s->clock_fd = -1;
    if (s->context.options.data && read_stored_time(s, text, sizeof text) != 0) {
        log_line(LI_LOG_ERROR, "cannot open %s/clock, which stores the virtual time: %s", s->context.options.data,
                 strerror(errno));
        return -1;
    }
    if (strtoull(text, NULL, 10) > options.wall_ms)
        options.wall_ms = strtoull(text, NULL, 10);
    if (li_clock_virtual_new(NULL, &options, &s->context.clock) != LI_OK)
        return -1;
    return 0;
}

li_status clock_move(server *s, uint64_t ns, uint64_t *left)
{
    li_status status = li_clock_advance(s->context.clock, ns, left);
    char text[24];
    int len = snprintf(text, sizeof text, "%020llu\n", (unsigned long long)li_clock_wall_ms(s->context.clock));

    if (s->context.options.data && s->clock_fd < 0)
        s->clock_fd = open_kept(s);
    if (s->context.options.data && (s->clock_fd < 0 || pwrite(s->clock_fd, text, (size_t)len, 0) != len))
        log_line(LI_LOG_WARN, "cannot write %s/clock: %s; a restart will set the virtual clock back",
                 s->context.options.data, strerror(errno));
    return status;
}
