/* locking_probe.c - finds the locks that the application's connections have lost. locking.c and locking_shm.c call it.
 *
 * A process that opens and closes a database's files, as a copy of the folder does, loses its POSIX locks on them. The
 * VFS "unix" still has those locks in memory, and its connections go on as if they held them. So after the kernel has
 * granted us a lock, we ask "unix" through a file of its own, the probe. The answer stays true while we hold our lock,
 * because "unix" needs the kernel for any lock that it does not have yet, and records it under the same mutex.
 *
 * The probe must not disturb a second copy of SQLite, whose POSIX locks any unlock or close in this process drops.
 * It therefore takes no lock and opens no index unless a connection of our own copy has the database locked, and it
 * is closed only with the lockable file. See unixLock, unixOpenSharedMemory and unixShmLock in SQLite's os_unix.c. */
#include <stdlib.h>

#include "storage/sqlite/locking.h"

/* SQLite expects zeros before and after the name of a database, where it looks for URI parameters. */
enum { PROBE_NAME_PADDING = 8, PROBE_REGION_BYTES = 32768 };

/* ---- opening */

static void close_probe(void *companion)
{
    sqlite3_file *probe = companion;

    probe->pMethods->xClose(probe);
    free(probe);
}

static const char *name_probe(const lii_sq_locked_file *f, sqlite3_file *probe)
{
    const sqlite3_vfs *below = f->vfs->below;

    return strncpy((char *)probe + below->szOsFile + PROBE_NAME_PADDING, f->path, (size_t)below->mxPathname);
}

/* Sets f->probe, unless the database has lost its name. The probe may outlive the engine and its allocator. */
static int open_probe(lii_sq_locked_file *f)
{
    sqlite3_vfs *below = f->vfs->below;
    sqlite3_file *probe;
    int rc;

    if (f->probe || !lii_os_lockable_is_at(f->database, f->path))
        return SQLITE_OK;
    f->probe = lii_os_lockable_companion(f->database);
    if (f->probe) {
        name_probe(f, f->probe); /* the file may have been renamed since its last use */
        return SQLITE_OK;
    }
    probe = calloc(1, (size_t)below->szOsFile + PROBE_NAME_PADDING + (size_t)below->mxPathname + PROBE_NAME_PADDING);
    if (!probe)
        return SQLITE_IOERR_NOMEM;
    rc = below->xOpen(below, name_probe(f, probe), probe, SQLITE_OPEN_MAIN_DB | SQLITE_OPEN_READONLY, NULL);
    if (rc != SQLITE_OK) {
        free(probe);
        return rc;
    }
    lii_os_lockable_set_companion(f->database, probe, close_probe);
    f->probe = probe;
    return SQLITE_OK;
}

/* ---- the database */

/* Whether a connection of "unix" has a higher lock than the probe. The request never succeeds: if "unix" does not
 * refuse it with SQLITE_BUSY, the kernel refuses a write lock on a read-only descriptor, which is an I/O error. */
static int has_higher_lock(sqlite3_file *probe)
{
    return probe->pMethods->xLock(probe, SQLITE_LOCK_RESERVED) == SQLITE_BUSY;
}

/* A debug build of SQLite asserts that a file's first lock is a shared one. The kernel refuses that lock while we hold
 * the pending byte, so any other result comes from memory. This briefly keeps new readers out. */
static int find_any_lock_in_debug_build(lii_sq_locked_file *f, int *is_locked)
{
    if (lii_os_lockable_set(f->database, LII_OS_EXCLUSIVE, LII_SQ_PENDING_BYTE, 1) < 0)
        return SQLITE_BUSY;
    errno = 0;
    *is_locked = f->probe->pMethods->xLock(f->probe, SQLITE_LOCK_SHARED) == SQLITE_OK || errno == 0;
    f->probe->pMethods->xUnlock(f->probe, SQLITE_LOCK_NONE);
    if (f->level < SQLITE_LOCK_PENDING)
        lii_os_lockable_set(f->database, LII_OS_UNLOCKED, LII_SQ_PENDING_BYTE, 1);
    return SQLITE_OK;
}

/* Finds out whether "unix" has any lock on the database, without changing a POSIX lock. */
static int find_any_lock(lii_sq_locked_file *f, int *is_locked)
{
    int rc = open_probe(f);

    *is_locked = 0;
    if (!f->probe)
        return rc;
    if (f->vfs->is_debug_build)
        return find_any_lock_in_debug_build(f, is_locked);
    *is_locked = has_higher_lock(f->probe);
    return SQLITE_OK;
}

int lii_sq_probe_database(lii_sq_locked_file *f, int level)
{
    int is_locked;
    int rc;

    if (!f->vfs->is_for_outbox && level != SQLITE_LOCK_EXCLUSIVE)
        return SQLITE_OK;
    rc = find_any_lock(f, &is_locked);
    if (!is_locked)
        return rc;
    if (level == SQLITE_LOCK_EXCLUSIVE)
        return SQLITE_BUSY;
    rc = f->probe->pMethods->xLock(f->probe, SQLITE_LOCK_SHARED);
    if (rc == SQLITE_OK && level == SQLITE_LOCK_RESERVED && has_higher_lock(f->probe))
        rc = SQLITE_BUSY;
    f->probe->pMethods->xUnlock(f->probe, SQLITE_LOCK_NONE);
    return rc;
}

/* ---- the WAL index, whose users all have a shared lock on the database */

/* The caller must call xShmUnmap, also after a failure. An index that stayed open could outlive its file. */
static int attach_probe(sqlite3_file *probe)
{
    void volatile *region;
    int rc = probe->pMethods->xShmMap(probe, 0, PROBE_REGION_BYTES, 0, &region);

    return rc == SQLITE_READONLY ? SQLITE_OK : rc;
}

/* The caller's exclusive lock keeps "unix" from opening the index, so the probe can only join one that is open. */
int lii_sq_probe_shm_users(lii_sq_locked_file *f, int *has_users)
{
    int is_locked = 0;
    int rc = f->vfs->is_for_outbox ? find_any_lock(f, &is_locked) : SQLITE_OK;

    *has_users = 0;
    if (!is_locked)
        return rc;
    rc = attach_probe(f->probe);
    f->probe->pMethods->xShmUnmap(f->probe, 0);
    *has_users = rc == SQLITE_OK;
    return rc == SQLITE_BUSY ? SQLITE_OK : rc;
}

static int try_shm_lock(sqlite3_file *probe, int first, int n, int mode)
{
    int rc = probe->pMethods->xShmLock(probe, first, n, SQLITE_SHM_LOCK | mode);

    if (rc == SQLITE_OK)
        probe->pMethods->xShmLock(probe, first, n, SQLITE_SHM_UNLOCK | mode);
    return rc;
}

/* Our own lock makes the kernel refuse an exclusive one. "unix" asks the kernel, which sets errno, only if it has no
 * lock on these bytes in memory. */
static int check_shm_bytes(sqlite3_file *probe, int first, int n, int flags)
{
    errno = 0;
    if (try_shm_lock(probe, first, n, SQLITE_SHM_EXCLUSIVE) != SQLITE_OK && errno != 0)
        return SQLITE_OK;
    if (flags & SQLITE_SHM_EXCLUSIVE)
        return SQLITE_BUSY;
    return try_shm_lock(probe, first, n, SQLITE_SHM_SHARED);
}

int lii_sq_probe_shm(lii_sq_locked_file *f, int first, int n, int flags)
{
    int is_locked = 0;
    int rc = f->vfs->is_for_outbox && f->attached ? find_any_lock(f, &is_locked) : SQLITE_OK;

    if (!is_locked)
        return rc;
    rc = attach_probe(f->probe);
    if (rc == SQLITE_OK)
        rc = check_shm_bytes(f->probe, first, n, flags);
    f->probe->pMethods->xShmUnmap(f->probe, 0);
    return rc;
}
