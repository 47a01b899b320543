/* os_folder.c - the functions of os.h for the folders into which the API library unpacks code. Windows and WebAssembly
 * do not have them. */
#ifndef _FILE_OFFSET_BITS
#define _FILE_OFFSET_BITS 64
#endif
#include "base/os.h"

#if defined LII_OS_LINUX || defined LII_OS_POSIX

#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <unistd.h>

int lii_os_symlink(const char *target, const char *path)
{
    return symlink(target, path) == 0 ? 0 : -errno;
}

int lii_os_temporary_folder(char *pattern)
{
    return mkdtemp(pattern) ? 0 : -errno;
}

int lii_os_lock_folder(const char *path)
{
    int fd = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    int failed;
    struct stat opened, named;

    if (fd < 0)
        return -errno;
    if (flock(fd, LOCK_EX | LOCK_NB) != 0 || fstat(fd, &opened) != 0 || stat(path, &named) != 0)
        failed = -errno;
    else if (opened.st_ino != named.st_ino)
        failed = -ENOENT;
    else
        return fd;
    close(fd);
    return failed;
}

static int remove_entry(const char *path, const struct stat *info, int type, struct FTW *at)
{
    (void)info;
    (void)type;
    (void)at;
    remove(path);
    return 0;
}

void lii_os_remove_tree(const char *path)
{
    nftw(path, remove_entry, 16, FTW_DEPTH | FTW_PHYS);
}

#else

int lii_os_symlink(const char *target, const char *path)
{
    (void)target;
    (void)path;
    return -ENOTSUP;
}

int lii_os_temporary_folder(char *pattern)
{
    pattern[0] = '\0';
    return -ENOTSUP;
}

int lii_os_lock_folder(const char *path)
{
    (void)path;
    return -ENOTSUP;
}

void lii_os_remove_tree(const char *path)
{
    (void)path;
}

#endif
