/* hold_walk.c - main_loop.py preloads this into the server, to stand in for a slow file system. While the file .hold
 * exists, the main thread waits before it reads a folder named "slow", and creates the file .held. */
#define _GNU_SOURCE
#include <dirent.h>
#include <dlfcn.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

typedef int (*entry_filter)(const struct dirent *entry);
typedef int (*entry_order)(const struct dirent **a, const struct dirent **b);

static void hold(const char *path)
{
    while (gettid() == getpid() && strstr(path, "/slow") && access(".hold", F_OK) == 0) {
        close(open(".held", O_WRONLY | O_CREAT | O_CLOEXEC, 0600));
        usleep(10000);
    }
}

int scandir(const char *path, struct dirent ***entries, entry_filter filter, entry_order order)
{
    int (*next)(const char *, struct dirent ***, entry_filter, entry_order);

    *(void **)&next = dlsym(RTLD_NEXT, "scandir");
    hold(path);
    return next(path, entries, filter, order);
}
