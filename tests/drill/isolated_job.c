/* isolated_job.c - replaces the handler of examples/isolated for isolated.py. It notes the start and the end of each job
 * in the file that LEDGER names, and does what the payload says. */
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "../../examples/isolated/risky.h"

enum { MEGABYTE = 1 << 20, TOO_MANY_MEGABYTES = 400, WORK_US = 5000, SLOW_WORK_US = 200000 };

static void note(li_invocation *job, const char *what)
{
    const char *path = getenv("LEDGER");
    int fd = path ? open(path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600) : -1;
    struct timespec now;

    if (fd < 0)
        abort();
    clock_gettime(CLOCK_REALTIME, &now);
    dprintf(fd, "%s %s %lld.%09ld %d\n", what, li_invocation_get_request_id(job), (long long)now.tv_sec, now.tv_nsec,
            (int)getpid());
    close(fd);
}

static void exceed_memory(void)
{
    static char *volatile block;

    for (int i = 0; i < TOO_MANY_MEGABYTES; i++) {
        block = malloc(MEGABYTE);
        if (block)
            memset(block, 1, MEGABYTE);
    }
}

int32_t risky(li_invocation *job, void *environment, void *user)
{
    size_t len;
    const char *payload = li_invocation_get_payload(job, &len);

    (void)environment;
    (void)user;
    note(job, "start");
    if (memmem(payload, len, "segfault", 8))
        raise(SIGSEGV);
    if (memmem(payload, len, "memory", 6))
        exceed_memory();
    if (!memmem(payload, len, "good", 4))
        pause();
    /* One job in 16 is slow, so that a SIGKILL interrupts good jobs too. */
    usleep(li_invocation_get_request_id(job)[0] == '0' ? SLOW_WORK_US : WORK_US);
    note(job, "end");
    return LI_DONE;
}
