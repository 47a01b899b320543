/* locking.h - a VFS that takes the place of SQLite's "unix" for the queue's file and for an outbox.
 *
 * It follows the same locking protocol, so it works beside any other user of the database. But it locks through
 * base/os_lockable.h: a second copy of SQLite in this process is excluded as another process is, no close elsewhere in
 * the process drops our locks, and we drop nobody else's. Journals and the write-ahead log carry no locks, and are left
 * to "unix". locking.c has the database file, locking_shm.c has the WAL index (FILE-shm), and locking_probe.c finds the
 * locks that the application has lost. */
#ifndef LII_STORAGE_SQLITE_LOCKING_H
#define LII_STORAGE_SQLITE_LOCKING_H

#include <sqlite3.h>

#include "base/io.h"
#include "base/os_lockable.h"

/* The bytes of a database that SQLite locks. */
enum {
    LII_SQ_PENDING_BYTE = 0x40000000,
    LII_SQ_RESERVED_BYTE = LII_SQ_PENDING_BYTE + 1,
    LII_SQ_SHARED_FIRST = LII_SQ_PENDING_BYTE + 2,
    LII_SQ_SHARED_SIZE = 510
};

/* Each user registers a VFS of its own, so that SQLite keeps no pointer into a library that was unloaded. */
typedef struct lii_sq_locking {
    sqlite3_vfs vfs;    /* first, so that SQLite's pointer is also one to this struct */
    sqlite3_vfs *below; /* NULL: not registered */
    lii_io io;
    int takes_no_locks; /* for reading a file that nobody has open */
    int is_for_outbox;  /* the application writes the file too, so every lock is probed, not just the exclusive one */
    int is_debug_build; /* of SQLite */
    char name[48];
} lii_sq_locking;

/* Returns the name of the VFS to use in place of `wanted`, which is NULL for the default one. That is `wanted` itself on
 * a system without lockable files, and for any VFS other than "unix", whose way of locking we cannot know. */
const char *lii_sq_locking_begin(lii_sq_locking *locking, const char *wanted);

/* Whether other code in this process can ignore or drop the locks of connections that use that name. */
int lii_sq_locking_is_exposed(const lii_sq_locking *locking);

void lii_sq_locking_end(lii_sq_locking *locking); /* after the connections are closed; a zeroed struct is fine */

/* ---- shared by the three files */

typedef struct lii_sq_locked_file {
    sqlite3_file file;
    lii_sq_locking *vfs;
    const char *path; /* SQLite's, which outlives the file */
    lii_os_lockable *database;
    sqlite3_file *probe; /* belongs to `database`; NULL until it is needed */
    int level;           /* SQLITE_LOCK_NONE, and so on */
    lii_os_lockable *shm;
    char *shm_path;
    int is_shm_read_only;
    const volatile unsigned char *attached; /* the lii_fork_mark of the process that has attached the index, or NULL */
} lii_sq_locked_file;

static inline lii_sq_locked_file *lii_sq_locked_file_of(sqlite3_file *file)
{
    return (lii_sq_locked_file *)(void *)file;
}

static inline int lii_sq_is_denied(int got)
{
    return got == -EACCES || got == -EPERM || got == -EROFS;
}

/* Returns rc, and leaves the negative number of errno.h where sqlite3_system_errno finds it. */
static inline int lii_sq_system_error(int got, int rc)
{
    errno = -got;
    return got == -ENOMEM ? SQLITE_IOERR_NOMEM : rc;
}

int lii_sq_shm_map(sqlite3_file *file, int region, int size, int may_grow, void volatile **out);
int lii_sq_shm_lock(sqlite3_file *file, int first, int n, int flags);
void lii_sq_shm_barrier(sqlite3_file *file);
int lii_sq_shm_unmap(sqlite3_file *file, int should_delete);

/* These follow a lock that the kernel has granted, and take the arguments of xLock and xShmLock. They return
 * SQLITE_BUSY if "unix" has a conflicting lock in memory. */
int lii_sq_probe_database(lii_sq_locked_file *f, int level);
int lii_sq_probe_shm(lii_sq_locked_file *f, int first, int n, int flags);

/* Finds out whether "unix" has the index open. The caller holds the exclusive lock on the byte that its users lock. */
int lii_sq_probe_shm_users(lii_sq_locked_file *f, int *has_users);

#endif
