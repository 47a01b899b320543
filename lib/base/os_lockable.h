/* os_lockable.h - opens files on which other code in this process may hold POSIX record locks, as SQLite does.
 *
 * Such locks belong to the process: they do not exclude other code in it, and closing any descriptor of the file drops
 * them all. A lockable file avoids both faults. Its own locks are open file description locks, which conflict with the
 * POSIX locks of every process, including this one, and which no other close drops. Its descriptor is closed only while
 * nobody has a lock on the file. A child of fork inherits the file and its mappings without the locks.
 *
 * The SQLite library is the only caller. A function that can fail returns a negative number of errno.h. */
#ifndef LII_BASE_OS_LOCKABLE_H
#define LII_BASE_OS_LOCKABLE_H

#include "base/os.h"

/* Windows needs no lockable files, because its locks belong to a handle. */
#ifdef LII_OS_WINDOWS
enum { LII_OS_HAS_PROCESS_LOCKS = 0 };
#else
enum { LII_OS_HAS_PROCESS_LOCKS = 1 };
#endif

/* Whether this system has lockable files. Linux has them since 3.15, but an emulation of it may not. */
int lii_os_has_lockables(void);

enum { LII_OS_UNLOCKED, LII_OS_SHARED, LII_OS_EXCLUSIVE };

typedef struct lii_os_lockable lii_os_lockable;

/* flags is O_RDONLY or O_RDWR, optionally with O_CREAT. A symbolic link is not followed. A new file has mode 0600. An
 * empty one gets the permissions of `like`, and also its owner if this process is root; `like` may be NULL. */
int lii_os_lockable_open(const char *path, int flags, const lii_os_lockable *like, lii_os_lockable **out);

/* Releases the file's locks and mappings. While anybody else has a lock on the file, the descriptor stays open. The
 * next open of that file reuses it, and each later close of any file tries again. NULL is fine. */
void lii_os_lockable_close(lii_os_lockable *file);

/* A companion is an object with another descriptor of the same file, whose close would drop locks too. It stays with
 * the file's descriptor, also when that is reused, and is closed with it. A file has at most one. */
void lii_os_lockable_set_companion(lii_os_lockable *file, void *companion, void (*close_companion)(void *));
void *lii_os_lockable_companion(const lii_os_lockable *file); /* or NULL */

int lii_os_lockable_fd(const lii_os_lockable *file); /* for reading and writing; the caller must not close it */
int lii_os_lockable_is_at(const lii_os_lockable *file, const char *path);

/* Changes this file's lock on a range of bytes, without waiting. -EAGAIN: somebody has a lock that conflicts. */
int lii_os_lockable_set(lii_os_lockable *file, int type, uint64_t at, uint64_t len);

/* Returns the type of a lock that somebody else has in the range. A len of 0 means all the rest of the file. */
int lii_os_lockable_test(lii_os_lockable *file, uint64_t at, uint64_t len);

/* Maps a range as shared memory, until the file is closed. If the file is too short, it is extended if `may_grow`, and
 * otherwise *out is NULL. */
int lii_os_lockable_map(lii_os_lockable *file, uint64_t at, size_t len, int may_grow, void **out);

#endif
