/* memory.c - how much memory there is for bodies. */
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "server/server.h"

/* What the control group of this process may take, in bytes; as much as there is: no limit. */
static unsigned long long group_limit(void)
{
    char line[4096] = "", path[4200];
    unsigned long long limit = ~0ull;
    FILE *file = fopen("/proc/self/cgroup", "re");

    while (file && fgets(line, sizeof line, file) && strncmp(line, "0::", 3) != 0)
        line[0] = '\0';
    if (file)
        fclose(file);
    line[strcspn(line, "\n")] = '\0';
    snprintf(path, sizeof path, "/sys/fs/cgroup%s/memory.max", line[0] ? line + 3 : "");
    file = fopen(path, "re");
    if (file) {
        if (fscanf(file, "%llu", &limit) != 1)
            limit = ~0ull;       /* "max" */
        fclose(file);
    }
    return limit;
}

/* A quarter of the memory: a payload exists up to four times, as a body, in the engine, as an answer, and on its way out. */
unsigned memory_for_bodies(void)
{
    unsigned long long bytes = (unsigned long long)sysconf(_SC_PHYS_PAGES) * (unsigned long long)sysconf(_SC_PAGESIZE);
    unsigned long long group = group_limit();
    struct rlimit own;

    if (group < bytes)
        bytes = group;
    if (getrlimit(RLIMIT_AS, &own) == 0 && own.rlim_cur < bytes)
        bytes = own.rlim_cur;
    bytes >>= 22;
    return bytes > 8 ? (unsigned)bytes : 8;
}
