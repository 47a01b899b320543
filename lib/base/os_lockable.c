/* os_lockable.c - the functions of os_lockable.h. Only Linux has them; elsewhere lii_os_lockable_open fails.
 *
 * The list of files is global and uses malloc, because locks are a matter of the whole process, and a descriptor that
 * cannot be closed outlives its engine. */
#ifndef _FILE_OFFSET_BITS
#define _FILE_OFFSET_BITS 64
#endif
#include "base/os_lockable.h"

#include "base/os_streams.h"

#ifdef LII_OS_LINUX

#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

typedef struct lockable_mapping {
    struct lockable_mapping *next;
    char *memory;
    uint64_t at;
    size_t len;
} lockable_mapping;

struct lii_os_lockable {
    lii_os_lockable *next;
    lockable_mapping *mappings;
    const volatile unsigned char *mark; /* reads 0 in a child that still shares the parent's open file description */
    void *companion;
    void (*close_companion)(void *);
    dev_t device;
    ino_t inode;
    int fd;
    int access; /* O_RDONLY or O_RDWR */
    int is_in_use;
};

/* A fork waits for the lock, so the child's list has every descriptor and mapping that the child inherits. */
static struct {
    pthread_mutex_t lock;
    lii_os_lockable *first;
    int is_watching_forks;
} lockables = { PTHREAD_MUTEX_INITIALIZER, NULL, 0 };

static int is_same_inode(const lii_os_lockable *file, const struct stat *st)
{
    return file->device == st->st_dev && file->inode == st->st_ino;
}

/* A daemon may have closed all descriptors, and opened others that have the same numbers. */
static int has_own_descriptor(const lii_os_lockable *file)
{
    struct stat st;

    return fstat(file->fd, &st) == 0 && is_same_inode(file, &st);
}

/* Returns a new open file description of the same file, even if the file has lost its name. */
static int reopen_descriptor(int fd, int access)
{
    char path[40];

    snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
    return open(path, access | O_NONBLOCK | O_CLOEXEC);
}

static int protection_of(const lii_os_lockable *file)
{
    return file->access == O_RDWR ? PROT_READ | PROT_WRITE : PROT_READ;
}

/* ---- forks */

/* A lock lasts as long as any descriptor or mapping refers to its open file description. A child that kept the
 * parent's would leave the file locked after the parent is killed. If the child cannot get its own, it loses the file. */
static void leave_parent(lii_os_lockable *file)
{
    int is_open = has_own_descriptor(file);
    int fresh = is_open ? reopen_descriptor(file->fd, file->access) : -1;
    int sharing = fresh >= 0 ? MAP_SHARED : MAP_PRIVATE | MAP_ANONYMOUS;

    for (lockable_mapping *m = file->mappings; m; m = m->next)
        (void)mmap(m->memory, m->len, protection_of(file), sharing | MAP_FIXED, fresh, (off_t)m->at);
    if (fresh >= 0) {
        dup3(fresh, file->fd, O_CLOEXEC);
        close(fresh);
        return;
    }
    if (is_open)
        close(file->fd);
    file->fd = -1;
}

/* The handlers of pthread_atfork do not run after _Fork or a raw clone. */
static void notice_fork(lii_os_lockable *file)
{
    const volatile unsigned char *mark;

    if (*file->mark)
        return;
    leave_parent(file);
    mark = lii_fork_mark();
    if (mark)
        file->mark = mark;
}

static void before_fork(void)
{
    pthread_mutex_lock(&lockables.lock);
}

static void after_fork_in_parent(void)
{
    pthread_mutex_unlock(&lockables.lock);
}

/* The handler of lii_fork_mark was registered first, so it has already cleared the marks. */
static void after_fork_in_child(void)
{
    int saved_errno = errno;

    for (lii_os_lockable *file = lockables.first; file; file = file->next)
        notice_fork(file);
    pthread_mutex_unlock(&lockables.lock);
    errno = saved_errno;
}

static void register_fork_handlers(void)
{
    lockables.is_watching_forks = pthread_atfork(before_fork, after_fork_in_parent, after_fork_in_child) == 0;
}

/* ---- locks */

int lii_os_has_lockables(void)
{
    return lii_os_has_ofd_locks();
}

static int set_range(int fd, int type, uint64_t at, uint64_t len)
{
    static const short types[] = { [LII_OS_UNLOCKED] = F_UNLCK,
                                   [LII_OS_SHARED] = F_RDLCK,
                                   [LII_OS_EXCLUSIVE] = F_WRLCK };
    struct flock range = { .l_type = types[type], .l_whence = SEEK_SET, .l_start = (off_t)at, .l_len = (off_t)len };

    if (fcntl(fd, F_OFD_SETLK, &range) == 0)
        return 0;
    return errno == EACCES ? -EAGAIN : -errno;
}

int lii_os_lockable_set(lii_os_lockable *file, int type, uint64_t at, uint64_t len)
{
    notice_fork(file);
    return set_range(file->fd, type, at, len);
}

int lii_os_lockable_test(lii_os_lockable *file, uint64_t at, uint64_t len)
{
    struct flock range = { .l_type = F_WRLCK, .l_whence = SEEK_SET, .l_start = (off_t)at, .l_len = (off_t)len };

    notice_fork(file);
    if (fcntl(file->fd, F_OFD_GETLK, &range) != 0)
        return -errno;
    if (range.l_type == F_UNLCK)
        return LII_OS_UNLOCKED;
    return range.l_type == F_RDLCK ? LII_OS_SHARED : LII_OS_EXCLUSIVE;
}

/* ---- opening */

/* Each user who may write a database must be able to write the files beside it, whatever our umask is. */
static void copy_permissions(int fd, const lii_os_lockable *like)
{
    struct stat st;

    if (fstat(like->fd, &st) != 0 || fchmod(fd, st.st_mode & 0777) != 0)
        return;
    if (geteuid() == 0 && fchown(fd, st.st_uid, st.st_gid) != 0)
        return; /* the file still works for this process */
}

static lii_os_lockable *find_unused_locked(const char *path, int access)
{
    struct stat st;

    if (lstat(path, &st) != 0)
        return NULL;
    for (lii_os_lockable *file = lockables.first; file; file = file->next) {
        int fits = !file->is_in_use && file->access == access && is_same_inode(file, &st);

        if (fits && has_own_descriptor(file))
            return file;
    }
    return NULL;
}

static int open_new_locked(lii_os_lockable *file, const char *path, int flags, const lii_os_lockable *like)
{
    struct stat st = { 0 };

    lii_os_streams_reserve();
    do
        file->fd = open(path, flags | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC, 0600);
    while (file->fd < 0 && errno == EINTR);
    if (file->fd < 0)
        return -errno;
    if (fstat(file->fd, &st) == 0 && st.st_size == 0 && like)
        copy_permissions(file->fd, like);
    file->device = st.st_dev;
    file->inode = st.st_ino;
    file->access = flags & O_ACCMODE;
    file->next = lockables.first;
    lockables.first = file;
    return 0;
}

int lii_os_lockable_open(const char *path, int flags, const lii_os_lockable *like, lii_os_lockable **out)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    const volatile unsigned char *mark = lii_fork_mark();
    lii_os_lockable *fresh;
    lii_os_lockable *file;
    int got = 0;

    if (mark)
        pthread_once(&once, register_fork_handlers);
    fresh = mark && lockables.is_watching_forks ? calloc(1, sizeof *fresh) : NULL;
    if (!fresh)
        return -ENOMEM;
    fresh->mark = mark;
    pthread_mutex_lock(&lockables.lock);
    file = find_unused_locked(path, flags & O_ACCMODE);
    if (!file) {
        got = open_new_locked(fresh, path, flags, like);
        file = got == 0 ? fresh : NULL;
    }
    if (file)
        file->is_in_use = 1;
    pthread_mutex_unlock(&lockables.lock);
    if (file != fresh)
        free(fresh);
    *out = file;
    return got;
}

void lii_os_lockable_set_companion(lii_os_lockable *file, void *companion, void (*close_companion)(void *))
{
    file->close_companion = close_companion;
    file->companion = companion;
}

void *lii_os_lockable_companion(const lii_os_lockable *file)
{
    return file->companion;
}

int lii_os_lockable_fd(const lii_os_lockable *file)
{
    return file->fd;
}

int lii_os_lockable_is_at(const lii_os_lockable *file, const char *path)
{
    struct stat st;

    return stat(path, &st) == 0 && is_same_inode(file, &st);
}

/* ---- closing */

/* Closes the descriptor under a lock on the whole file, so that nobody can take a lock just before the close drops it.
 * Only a close releases that lock. It is therefore taken through a new description, which no child of a raw clone has.
 * Returns 0 if the descriptor must stay open. */
static int try_to_close_locked(lii_os_lockable *file)
{
    int guard;

    if (!has_own_descriptor(file))
        return 1;
    if (lii_os_lockable_test(file, 0, 0) > LII_OS_UNLOCKED)
        return 0;
    guard = reopen_descriptor(file->fd, O_RDWR);
    if (set_range(guard >= 0 ? guard : file->fd, LII_OS_EXCLUSIVE, 0, 0) == -EAGAIN) {
        lii_os_lockable *spare = guard >= 0 ? malloc(sizeof *spare) : NULL;

        if (spare) { /* somebody was faster, so the guard cannot be closed either */
            *spare = *file;
            spare->companion = NULL;
            spare->fd = guard;
            spare->access = O_RDWR;
            spare->next = file->next;
            file->next = spare;
        }
        return 0;
    }
    if (file->companion)
        file->close_companion(file->companion);
    close(file->fd);
    if (guard >= 0)
        close(guard);
    return 1;
}

static void close_unused_locked(void)
{
    lii_os_lockable **link = &lockables.first;

    while (*link) {
        lii_os_lockable *file = *link;

        if (file->is_in_use || !try_to_close_locked(file)) {
            link = &file->next;
            continue;
        }
        *link = file->next;
        free(file);
    }
}

void lii_os_lockable_close(lii_os_lockable *file)
{
    if (!file)
        return;
    pthread_mutex_lock(&lockables.lock);
    if (has_own_descriptor(file))
        lii_os_lockable_set(file, LII_OS_UNLOCKED, 0, 0);
    while (file->mappings) {
        lockable_mapping *m = file->mappings;

        file->mappings = m->next;
        munmap(m->memory, m->len);
        free(m);
    }
    file->is_in_use = 0;
    close_unused_locked();
    pthread_mutex_unlock(&lockables.lock);
}

/* ---- mappings */

/* Writes a byte into each new block. A hole would raise SIGBUS when the mapping is written on a full disk. */
static int grow_file(int fd, uint64_t size, uint64_t wanted)
{
    enum { BLOCK = 4096 };

    for (uint64_t end = (size / BLOCK + 1) * BLOCK; end <= wanted; end += BLOCK) {
        int64_t got;

        do
            got = lii_os_pwrite(fd, "", 1, end - 1);
        while (got == -EINTR);
        if (got < 0)
            return (int)got;
    }
    return 0;
}

/* Returns NULL, with errno set, if it fails. */
static lockable_mapping *add_mapping(lii_os_lockable *file, uint64_t at, size_t len)
{
    lockable_mapping *m = malloc(sizeof *m);

    if (!m)
        return NULL;
    pthread_mutex_lock(&lockables.lock);
    *m = (lockable_mapping){ file->mappings, NULL, at, len };
    m->memory = mmap(NULL, len, protection_of(file), MAP_SHARED, file->fd, (off_t)at);
    if (m->memory != MAP_FAILED)
        file->mappings = m;
    pthread_mutex_unlock(&lockables.lock);
    if (m->memory != MAP_FAILED)
        return m;
    free(m);
    return NULL;
}

/* The range is widened to whole pages, which may be larger than it. */
int lii_os_lockable_map(lii_os_lockable *file, uint64_t at, size_t len, int may_grow, void **out)
{
    const uint64_t page = (uint64_t)sysconf(_SC_PAGESIZE);
    const uint64_t start = at / page * page;
    const uint64_t end = (at + len + page - 1) / page * page;
    lockable_mapping *m = file->mappings;
    lii_os_info info;
    int got;

    *out = NULL;
    notice_fork(file);
    while (m && (m->at != start || m->len < end - start))
        m = m->next;
    if (m) {
        *out = m->memory + (at - start);
        return 0;
    }
    got = lii_os_fstat(file->fd, &info);
    if (got < 0 || (info.size < end && !may_grow))
        return got;
    got = grow_file(file->fd, info.size, end);
    if (got < 0)
        return got;
    m = add_mapping(file, start, (size_t)(end - start));
    if (!m)
        return -errno;
    *out = m->memory + (at - start);
    return 0;
}

#else

int lii_os_has_lockables(void)
{
    return 0;
}

int lii_os_lockable_open(const char *path, int flags, const lii_os_lockable *like, lii_os_lockable **out)
{
    (void)path;
    (void)flags;
    (void)like;
    *out = NULL;
    return -ENOTSUP;
}

void lii_os_lockable_close(lii_os_lockable *file)
{
    (void)file;
}

void lii_os_lockable_set_companion(lii_os_lockable *file, void *companion, void (*close_companion)(void *))
{
    (void)file;
    (void)companion;
    (void)close_companion;
}

void *lii_os_lockable_companion(const lii_os_lockable *file)
{
    (void)file;
    return NULL;
}

int lii_os_lockable_fd(const lii_os_lockable *file)
{
    (void)file;
    return -ENOTSUP;
}

int lii_os_lockable_is_at(const lii_os_lockable *file, const char *path)
{
    (void)file;
    (void)path;
    return 0;
}

int lii_os_lockable_set(lii_os_lockable *file, int type, uint64_t at, uint64_t len)
{
    (void)type;
    return lii_os_lockable_test(file, at, len);
}

int lii_os_lockable_test(lii_os_lockable *file, uint64_t at, uint64_t len)
{
    (void)file;
    (void)at;
    (void)len;
    return -ENOTSUP;
}

int lii_os_lockable_map(lii_os_lockable *file, uint64_t at, size_t len, int may_grow, void **out)
{
    (void)may_grow;
    *out = NULL;
    return lii_os_lockable_test(file, at, len);
}

#endif
