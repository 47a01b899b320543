/* os_file.c - the file functions of os.h, for Linux, other POSIX systems and WebAssembly. */
#ifndef _FILE_OFFSET_BITS
#define _FILE_OFFSET_BITS 64
#endif
#include "base/os.h"

#include "base/os_streams.h"

#ifndef LII_OS_WINDOWS

#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>
#ifdef LII_OS_LINUX
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#endif

#ifndef LII_OS_WASI
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/statvfs.h>
#endif

#ifdef __APPLE__
#define st_mtim st_mtimespec
#endif

static int result_of(int got)
{
    return got < 0 ? -errno : got;
}

/* ---- open files */

int lii_os_open(const char *path, int flags, unsigned mode)
{
    lii_os_streams_reserve();
    return result_of(open(path, flags, (mode_t)mode));
}

int lii_os_close(int file)
{
    return result_of(close(file));
}

int64_t lii_os_pread(int file, void *data, size_t len, uint64_t at)
{
    ssize_t n = pread(file, data, len, (off_t)at);

    return n < 0 ? -errno : n;
}

int64_t lii_os_pwrite(int file, const void *data, size_t len, uint64_t at)
{
    ssize_t n = pwrite(file, data, len, (off_t)at);

    return n < 0 ? -errno : n;
}

int lii_os_truncate(int file, uint64_t len)
{
    return result_of(ftruncate(file, (off_t)len));
}

static int describe_file(const struct stat *st, lii_os_info *info)
{
    if (S_ISREG(st->st_mode))
        info->type = LII_OS_FILE;
    else if (S_ISDIR(st->st_mode))
        info->type = LII_OS_FOLDER;
    else if (S_ISFIFO(st->st_mode))
        info->type = LII_OS_PIPE;
    else
        info->type = LII_OS_SPECIAL;
    info->mode = st->st_mode & 0777;
    info->is_unlinked = st->st_nlink == 0;
    info->device = (uint64_t)st->st_dev;
    info->inode = (uint64_t)st->st_ino;
    info->size = (uint64_t)st->st_size;
    info->modified_ns = (uint64_t)st->st_mtim.tv_sec * LI_SECOND_NS + (uint64_t)st->st_mtim.tv_nsec;
    return 0;
}

int lii_os_fstat(int file, lii_os_info *info)
{
    struct stat st;

    if (fstat(file, &st) != 0)
        return -errno;
    return describe_file(&st, info);
}

/* ---- names */

int lii_os_stat(const char *path, lii_os_info *info)
{
    struct stat st;

    if (stat(path, &st) != 0)
        return -errno;
    return describe_file(&st, info);
}

#ifdef LII_OS_LINUX
/* Older C libraries, kernels and sandboxes lack statx. After any error, stat gives the result. */
int lii_os_identify(const char *path, lii_os_info *info)
{
#if defined STATX_INO && defined SYS_statx
    struct statx st = { 0 };

    if (syscall(SYS_statx, AT_FDCWD, path, 0, STATX_INO, &st) == 0 && (st.stx_mask & STATX_INO)) {
        *info = (lii_os_info){ .device = makedev(st.stx_dev_major, st.stx_dev_minor), .inode = st.stx_ino };
        return 0;
    }
#endif
    return lii_os_stat(path, info);
}
#endif

int lii_os_name_exists(const char *path)
{
    struct stat st;

    return lstat(path, &st) == 0;
}

int lii_os_rename(const char *from, const char *to)
{
    return result_of(rename(from, to));
}

int lii_os_link(const char *from, const char *to)
{
    return result_of(link(from, to));
}

int lii_os_unlink(const char *path)
{
    return result_of(unlink(path));
}

int lii_os_mkdir(const char *path, unsigned mode)
{
    return result_of(mkdir(path, (mode_t)mode));
}

int lii_os_readlink(const char *path, char *out, size_t size)
{
    return result_of((int)readlink(path, out, size));
}

int lii_os_list(const char *folder, void (*each)(void *user, const char *name), void *user)
{
    DIR *listing = opendir(folder);
    const struct dirent *entry;

    if (!listing)
        return -errno;
    while ((entry = readdir(listing)) != NULL)
        each(user, entry->d_name);
    closedir(listing);
    return 0;
}

int lii_os_resolve(const char *path, char *out, size_t size)
{
    char *real = realpath(path, NULL);
    size_t len;

    if (!real)
        return -errno;
    len = strlen(real);
    if (len < size)
        memcpy(out, real, len + 1);
    free(real);
    return len < size ? 0 : -ENAMETOOLONG;
}

int lii_os_is_absolute(const char *path)
{
    return path[0] == '/';
}

const char *lii_os_last_separator(const char *path)
{
    return strrchr(path, '/');
}

/* ---- the disk */

#ifdef __APPLE__
/* fsync leaves the data in the drive's cache here. Some file systems, such as SMB, have nothing stronger. */
static int sync_everything(int file)
{
    if (fcntl(file, F_FULLFSYNC) == 0)
        return 0;
    if (errno == ENOTSUP || errno == EINVAL || errno == ENOTTY)
        return fsync(file);
    return -1;
}
#define sync_data sync_everything
#else
#define sync_everything fsync
#define sync_data fdatasync
#endif

int lii_os_sync(int file)
{
    return result_of(sync_data(file));
}

int lii_os_sync_folder(const char *path)
{
    int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int got;

    if (fd < 0)
        return -errno;
    got = result_of(sync_everything(fd));
    close(fd);
    return got == -EINVAL ? 0 : got; /* a file system that has no such call keeps its directories by itself */
}

#ifdef LII_OS_LINUX

void lii_os_start_sync(int file)
{
    sync_file_range(file, 0, 0, SYNC_FILE_RANGE_WRITE);
}

int lii_os_reserve(int file, uint64_t at, uint64_t len)
{
    return result_of(fallocate(file, FALLOC_FL_KEEP_SIZE, (off_t)at, (off_t)len));
}

#else

void lii_os_start_sync(int file)
{
    (void)file;
}

/* posix_fallocate would change the size. */
int lii_os_reserve(int file, uint64_t at, uint64_t len)
{
    (void)file;
    (void)at;
    (void)len;
    return -ENOTSUP;
}

#endif

/* ---- locks and mappings */

#ifdef LII_OS_WASI

int lii_os_chmod(const char *path, unsigned mode)
{
    (void)path;
    (void)mode;
    return 0;
}

int lii_os_disk_space(int file, uint64_t *total, uint64_t *available)
{
    (void)file;
    *total = *available = 0;
    return -ENOTSUP;
}

int lii_os_lock(int file)
{
    (void)file;
    return -ENOTSUP;
}

int lii_os_is_locked(const char *path)
{
    (void)path;
    return 0;
}

int lii_os_is_byte_locked(const char *path, uint64_t at)
{
    (void)path;
    (void)at;
    return 0;
}

void *lii_os_map(int file, size_t len)
{
    (void)file;
    (void)len;
    return NULL;
}

void lii_os_unmap(void *at, size_t len)
{
    (void)at;
    (void)len;
}

#else

int lii_os_chmod(const char *path, unsigned mode)
{
    return result_of(chmod(path, (mode_t)mode));
}

int lii_os_disk_space(int file, uint64_t *total, uint64_t *available)
{
    struct statvfs disk;

    if (fstatvfs(file, &disk) != 0)
        return -errno;
    *total = (uint64_t)disk.f_blocks * disk.f_frsize;
    *available = (uint64_t)disk.f_bavail * disk.f_frsize;
    return 0;
}

/* flock has no query, so this holds a shared lock for a moment. */
static int is_flocked(const char *path)
{
    int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    int is_locked;

    if (fd < 0)
        return 0;
    is_locked = flock(fd, LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK;
    close(fd);
    return is_locked;
}

#ifdef LII_OS_LINUX

/* Any descriptor shows whether the kernel knows the command. If F_GETLK fails too, the failure has another cause. */
int lii_os_has_ofd_locks(void)
{
    struct flock range = { .l_type = F_RDLCK, .l_whence = SEEK_SET };
    int fd = open("/", O_RDONLY | O_CLOEXEC);
    int is_unknown;

    if (fd < 0)
        return 1;
    is_unknown = fcntl(fd, F_OFD_GETLK, &range) != 0 && errno == EINVAL && fcntl(fd, F_GETLK, &range) == 0;
    close(fd);
    return !is_unknown;
}

#define GET_LOCK (lii_os_has_ofd_locks() ? F_OFD_GETLK : F_GETLK) /* the first sees the locks of this process too */

static int lock_first_bytes(int file, off_t n)
{
    struct flock lock = { .l_type = F_WRLCK, .l_whence = SEEK_SET, .l_len = n };

    if (!lii_os_has_ofd_locks())
        return result_of(flock(file, LOCK_EX | LOCK_NB));
    if (fcntl(file, F_OFD_SETLK, &lock) == 0)
        return 0;
    return errno == EACCES ? -EAGAIN : -errno;
}

int lii_os_lock(int file)
{
    return lock_first_bytes(file, 1);
}

int lii_os_lock_briefly(int file)
{
    return lock_first_bytes(file, 2);
}

int lii_os_is_locked(const char *path)
{
    return lii_os_has_ofd_locks() ? lii_os_is_byte_locked(path, 0) : is_flocked(path);
}

#else

#define GET_LOCK F_GETLK

int lii_os_lock(int file)
{
    return result_of(flock(file, LOCK_EX | LOCK_NB));
}

int lii_os_is_locked(const char *path)
{
    return is_flocked(path);
}

#endif

int lii_os_is_byte_locked(const char *path, uint64_t at)
{
    struct flock lock = { .l_type = F_WRLCK, .l_whence = SEEK_SET, .l_start = (off_t)at, .l_len = 1 };
    int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    int is_locked;

    if (fd < 0)
        return 0;
    is_locked = fcntl(fd, GET_LOCK, &lock) == 0 && lock.l_type != F_UNLCK;
    close(fd);
    return is_locked;
}

void *lii_os_map(int file, size_t len)
{
    void *at = mmap(NULL, len, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);

    return at == MAP_FAILED ? NULL : at;
}

void lii_os_unmap(void *at, size_t len)
{
    munmap(at, len);
}

#endif
#endif
