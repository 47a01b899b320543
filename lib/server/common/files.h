/* files.h - the times and the paths of a project's files, for hot reload and for the copies of its code. */
#ifndef SERVER_FILES_H
#define SERVER_FILES_H

#include <stdint.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

static inline uint64_t file_time_ns(const struct timespec *time)
{
    return (uint64_t)time->tv_sec * 1000000000 + (uint64_t)time->tv_nsec;
}

/* Reads the clock from which files get their times. */
static inline uint64_t file_now_ns(void)
{
    struct timespec now;

    clock_gettime(CLOCK_REALTIME_COARSE, &now);
    return file_time_ns(&now);
}

/* Also true if the path is that folder. Both are absolute, and folder may be NULL. */
static inline int file_is_in_folder(const char *path, const char *folder)
{
    return folder && strncmp(path, folder, strlen(folder)) == 0 && strchr("/", path[strlen(folder)]);
}

/* A change of these files is no change of code: those with the name of a tool's or an editor's file or folder, and logs. */
int file_is_ignored(const char *name);
int file_is_log(const char *path, const struct stat *info);

#endif
