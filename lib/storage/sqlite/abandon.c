/* abandon.c - lets go of the file in a child of fork, for li_engine_abandon. Nothing is written, and the parent keeps its locks.
 *
 * The child has usually closed FILE-lock at the fork (lock.c). That is not enough for it to open the file again. SQLite's own VFS
 * remembers the locks of a process in memory, which the child inherits without the locks. A new connection beside the inherited ones
 * would take none, and the next program that reads the file would delete its log. So the child either closes everything, or keeps its
 * fork hook, for which lii_sq_lock refuses the file. */
#include "storage/sqlite/sqlite.h"

static int is_unlocked(pthread_mutex_t *mutex)
{
    if (pthread_mutex_trylock(mutex) != 0)
        return 0;
    pthread_mutex_unlock(mutex);
    return 1;
}

/* A mutex that another thread held during the fork stays locked for ever. */
static int is_sqlite_unlocked(void)
{
    int id;

    for (id = SQLITE_MUTEX_RECURSIVE + 1; id <= SQLITE_MUTEX_STATIC_VFS1; id++) {
        sqlite3_mutex *mutex = sqlite3_mutex_alloc(id);

        if (sqlite3_mutex_try(mutex) != SQLITE_OK)
            return 0;
        sqlite3_mutex_leave(mutex);
    }
    return 1;
}

/* Closing a connection in the middle of a transaction would roll back the parent's work. */
static int was_idle(lii_sq *q)
{
    if (q->locked.is_threaded || !is_sqlite_unlocked())
        return 0;
    return is_unlocked(&q->db.lock) && is_unlocked(&q->read.lock) && !atomic_load(&q->is_reading_outbox);
}

static void close_inherited(sqlite3 **db)
{
    sqlite3_stmt *st;

    if (!*db)
        return;
    sqlite3_db_config(*db, SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1, NULL);
    while ((st = sqlite3_next_stmt(*db, NULL)) != NULL)
        sqlite3_finalize(st);
    sqlite3_close(*db);
    *db = NULL;
}

void lii_sq_abandon(void *self)
{
    lii_sq *q = self;

    lii_sq_lock_leave(q);
    if (!was_idle(q))
        return;
    close_inherited(&q->outbox_db);
    close_inherited(&q->read.reader);
    close_inherited(&q->db.writer);
    lii_sq_descriptor_close(q, q->wal_fd, NULL);
    lii_sq_descriptor_close(q, q->file_fd, q->file);
    q->wal_fd = q->file_fd = -1;
    q->file = NULL;
    lii_sq_vfs_end(q);
    lii_sq_unlock(q);
}
