/* files.c - tells the files that are no code from those of a function. Hot reload and the copies of published versions
 * must agree on that. */
#include <string.h>
#include <unistd.h>

#include "base/slice.h"
#include "server/common/files.h"

/* Files of tools and editors, and installed packages, which are many. */
int file_is_ignored(const char *name)
{
    size_t len = strlen(name);

    if (lii_is_listed(". .. node_modules __pycache__ .git .aws-sam .venv venv .idea .vscode .DS_Store 4913", name))
        return 1;
    if (len == 0 || name[len - 1] == '~' || strncmp(name, ".#", 2) == 0)
        return 1;
    return len > 4 && (strcmp(name + len - 4, ".swp") == 0 || strcmp(name + len - 4, ".pyc") == 0);
}

static int is_open_as(int fd, const struct stat *info)
{
    struct stat opened;

    return fstat(fd, &opened) == 0 && opened.st_dev == info->st_dev && opened.st_ino == info->st_ino;
}

/* A reload prints a line, which must not cause the next reload. The name covers a log that tee writes. */
int file_is_log(const char *path, const struct stat *info)
{
    const char *dot = strrchr(path, '.');

    return (dot && strcmp(dot, ".log") == 0) || is_open_as(STDOUT_FILENO, info) || is_open_as(STDERR_FILENO, info);
}
