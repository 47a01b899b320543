/* locking_shm.c - the methods of locking.h's VFS for the WAL index, FILE-shm. SQLite calls them.
 * https://sqlite.org/walformat.html describes the file and its locks. Each connection has its own descriptor and
 * mappings, so the kernel also keeps our own connections apart. */
#include "storage/sqlite/locking.h"

/* The index begins with two copies of its header. Each connection holds a shared lock on SHM_ATTACHED_BYTE. */
enum { SHM_HEADER_BYTES = 96, SHM_FIRST_LOCK = 120, SHM_ATTACHED_BYTE = 128 };

static int open_shm(lii_sq_locked_file *f)
{
    int got;

    if (!f->shm_path)
        f->shm_path = sqlite3_mprintf("%s-shm", f->path);
    if (!f->shm_path)
        return SQLITE_NOMEM;
    got = lii_os_lockable_open(f->shm_path, O_RDWR | O_CREAT, f->database, &f->shm);
    f->is_shm_read_only = lii_sq_is_denied(got) && lii_os_lockable_open(f->shm_path, O_RDONLY, NULL, &f->shm) == 0;
    return f->shm ? SQLITE_OK : lii_sq_system_error(got, SQLITE_CANTOPEN);
}

/* An index that nobody uses may be left from a crash. Without its header, SQLite builds it again from the log. "unix"
 * truncates the file instead, which would raise SIGBUS in a connection that has lost its locks but still maps it. */
static int erase_shm_header(lii_sq_locked_file *f)
{
    static const char zeros[SHM_HEADER_BYTES];
    int got = lii_io_pwrite(&f->vfs->io, lii_os_lockable_fd(f->shm), zeros, sizeof zeros, 0);

    return got < 0 ? lii_sq_system_error(got, SQLITE_IOERR_SHMOPEN) : SQLITE_OK;
}

/* The kernel knows no user of the index, but the application may be one that has lost its locks. */
static int invalidate_unused_shm(lii_sq_locked_file *f)
{
    int has_users;
    int rc;

    if (f->is_shm_read_only)
        return SQLITE_READONLY_CANTINIT;
    if (lii_os_lockable_set(f->shm, LII_OS_EXCLUSIVE, SHM_ATTACHED_BYTE, 1) < 0)
        return SQLITE_BUSY;
    rc = lii_sq_probe_shm_users(f, &has_users);
    if (rc == SQLITE_OK && !has_users)
        rc = erase_shm_header(f);
    if (rc != SQLITE_OK)
        lii_os_lockable_set(f->shm, LII_OS_UNLOCKED, SHM_ATTACHED_BYTE, 1);
    return rc;
}

static int lock_attached_byte(lii_sq_locked_file *f)
{
    const volatile unsigned char *mark = lii_fork_mark();

    if (!mark)
        return SQLITE_NOMEM;
    if (lii_os_lockable_set(f->shm, LII_OS_SHARED, SHM_ATTACHED_BYTE, 1) < 0)
        return SQLITE_BUSY;
    f->attached = mark;
    return SQLITE_OK;
}

/* A connection with the exclusive lock may die before it has reset the index, so this does not just wait for it. */
static int attach_shm(lii_sq_locked_file *f)
{
    int rc = f->shm ? SQLITE_OK : open_shm(f);
    int other;

    if (rc != SQLITE_OK)
        return rc;
    other = lii_os_lockable_test(f->shm, SHM_ATTACHED_BYTE, 1);
    if (other < 0)
        return lii_sq_system_error(other, SQLITE_IOERR_LOCK);
    if (other == LII_OS_EXCLUSIVE)
        return SQLITE_BUSY;
    if (other == LII_OS_UNLOCKED)
        rc = invalidate_unused_shm(f);
    if (rc != SQLITE_OK)
        return rc;
    return lock_attached_byte(f);
}

/* A child of fork may go on with a queue that its parent has opened. It inherits no locks, so it takes the two that a
 * connection holds between transactions. Another program may have deleted the log and its index meanwhile. */
static int attach_in_child(lii_sq_locked_file *f)
{
    if (lii_os_lockable_set(f->database, LII_OS_SHARED, LII_SQ_SHARED_FIRST, LII_SQ_SHARED_SIZE) == -EAGAIN)
        return SQLITE_BUSY;
    if (lii_os_lockable_fd(f->shm) < 0 || !lii_os_lockable_is_at(f->shm, f->shm_path))
        return lii_sq_system_error(-ENOENT, SQLITE_IOERR_SHMLOCK);
    return lock_attached_byte(f);
}

int lii_sq_shm_map(sqlite3_file *file, int region, int size, int may_grow, void volatile **out)
{
    lii_sq_locked_file *f = lii_sq_locked_file_of(file);
    int rc = f->attached ? SQLITE_OK : attach_shm(f);
    void *memory;
    int got;

    *out = NULL;
    if (rc != SQLITE_OK)
        return rc;
    got = lii_os_lockable_map(f->shm, (uint64_t)region * (uint64_t)size, (size_t)size, may_grow, &memory);
    if (got < 0)
        return lii_sq_system_error(got, SQLITE_IOERR_SHMMAP);
    *out = memory;
    return f->is_shm_read_only ? SQLITE_READONLY : SQLITE_OK;
}

int lii_sq_shm_lock(sqlite3_file *file, int first, int n, int flags)
{
    lii_sq_locked_file *f = lii_sq_locked_file_of(file);
    int type = flags & SQLITE_SHM_SHARED ? LII_OS_SHARED : LII_OS_EXCLUSIVE;
    int rc = SQLITE_OK;

    if (!f->shm)
        return SQLITE_IOERR_SHMLOCK;
    if (flags & SQLITE_SHM_UNLOCK)
        type = LII_OS_UNLOCKED;
    else if (f->attached && !*f->attached)
        rc = attach_in_child(f);
    if (rc != SQLITE_OK)
        return rc;
    if (lii_os_lockable_set(f->shm, type, SHM_FIRST_LOCK + (uint64_t)first, (uint64_t)n) < 0)
        return SQLITE_BUSY;
    if (type == LII_OS_UNLOCKED)
        return SQLITE_OK;
    rc = lii_sq_probe_shm(f, first, n, flags);
    if (rc != SQLITE_OK)
        lii_os_lockable_set(f->shm, LII_OS_UNLOCKED, SHM_FIRST_LOCK + (uint64_t)first, (uint64_t)n);
    return rc;
}

void lii_sq_shm_barrier(sqlite3_file *file)
{
    (void)file;
    __sync_synchronize(); /* gcc warns of atomic_thread_fence under ThreadSanitizer */
}

/* SQLite asks for the deletion only while it holds the exclusive lock on the database. */
int lii_sq_shm_unmap(sqlite3_file *file, int should_delete)
{
    lii_sq_locked_file *f = lii_sq_locked_file_of(file);

    if (f->shm && should_delete)
        lii_os_unlink(f->shm_path);
    lii_os_lockable_close(f->shm);
    sqlite3_free(f->shm_path);
    f->shm = NULL;
    f->shm_path = NULL;
    f->attached = NULL;
    return SQLITE_OK;
}
