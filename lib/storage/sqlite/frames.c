/* frames.c - a commit's part of the log in one write. SQLite writes each page of it by two calls, behind one another,
 * and then flushes them: here they are put together until then. Nobody reads them before, as SQLite tells other
 * connections of a commit after its flush.
 *
 * This is between SQLite and the file of the log that the writing connection has open, whatever VFS that is of. */
#include <string.h>

#include "storage/sqlite/sqlite.h"

enum { ROOM = 0x1ffff }; /* SQLite's VFS for Unix takes no more at once: it says that the disk is full */

struct lii_sq_frames {
    sqlite3_io_methods methods; /* first: the file's pointer to them is one to all of this */
    const sqlite3_io_methods *below;
    sqlite3_file *file;
    sqlite3_int64 at; /* of the first byte, in the file */
    int len;
    int is_gathering;
    char bytes[ROOM];
};

static lii_sq_frames *frames_of(sqlite3_file *file)
{
    return (lii_sq_frames *)(void *)file->pMethods;
}

/* After a failure they are gone: the commit has failed, and the next one writes over its place. */
static int write_out(lii_sq_frames *f)
{
    int len = f->len;

    f->len = 0;
    if (len > 0)
        return f->below->xWrite(f->file, f->bytes, len, f->at);
    return SQLITE_OK;
}

static int frames_write(sqlite3_file *file, const void *data, int len, sqlite3_int64 at)
{
    lii_sq_frames *f = frames_of(file);
    int rc = SQLITE_OK;

    if (!f->is_gathering || len > ROOM - f->len || at != f->at + f->len)
        rc = write_out(f);
    if (rc != SQLITE_OK || !f->is_gathering || len > ROOM)
        return rc != SQLITE_OK ? rc : f->below->xWrite(file, data, len, at);
    if (f->len == 0)
        f->at = at;
    memcpy(f->bytes + f->len, data, (size_t)len);
    f->len += len;
    return SQLITE_OK;
}

static int frames_read(sqlite3_file *file, void *data, int len, sqlite3_int64 at)
{
    int rc = write_out(frames_of(file));

    if (rc != SQLITE_OK)
        return rc;
    rc = frames_of(file)->below->xRead(file, data, len, at);
#ifdef SQLITE_IOERR_CORRUPTFS
    if (rc == SQLITE_IOERR_CORRUPTFS) /* EIO, which would become SQLITE_CORRUPT and make the queue read-only */
        return SQLITE_IOERR_READ;
#endif
    return rc;
}

static int frames_truncate(sqlite3_file *file, sqlite3_int64 len)
{
    int rc = write_out(frames_of(file));

    if (rc != SQLITE_OK)
        return rc;
    return frames_of(file)->below->xTruncate(file, len);
}

static int frames_file_size(sqlite3_file *file, sqlite3_int64 *size)
{
    int rc = write_out(frames_of(file));

    if (rc != SQLITE_OK)
        return rc;
    return frames_of(file)->below->xFileSize(file, size);
}

/* What is written behind it is seen by others at once. */
static int frames_sync(sqlite3_file *file, int flags)
{
    lii_sq_frames *f = frames_of(file);
    int rc = write_out(f);

    f->is_gathering = 0;
    if (rc != SQLITE_OK)
        return rc;
    return f->below->xSync(file, flags);
}

li_status lii_sq_frames_begin(lii_sq *q)
{
    sqlite3_file *file = NULL;
    lii_sq_frames *f;

    if (q->options.sync != LI_SYNC_FULL ||
        sqlite3_file_control(q->db.writer, "main", SQLITE_FCNTL_JOURNAL_POINTER, &file) != SQLITE_OK || !file ||
        !file->pMethods)
        return LI_OK;
    f = lii_alloc(&q->allocator, sizeof *f);
    if (!f)
        return LI_E_NOMEM;
    f->file = file;
    f->below = file->pMethods;
    f->methods = *f->below;
    f->methods.iVersion = f->below->iVersion < 3 ? f->below->iVersion : 3; /* as many methods as this struct has */
    f->methods.xWrite = frames_write;
    f->methods.xRead = frames_read;
    f->methods.xTruncate = frames_truncate;
    f->methods.xFileSize = frames_file_size;
    f->methods.xSync = frames_sync;
    f->len = f->is_gathering = 0;
    file->pMethods = &f->methods;
    q->db.frames = f;
    return LI_OK;
}

void lii_sq_frames_gather(lii_sq *q)
{
    if (q->db.frames)
        q->db.frames->is_gathering = 1;
}

int lii_sq_frames_done(lii_sq *q, int rc)
{
    if (!q->db.frames)
        return rc;
    q->db.frames->is_gathering = 0;
    if (rc != SQLITE_OK)
        q->db.frames->len = 0;
    if (rc != SQLITE_OK)
        return rc;
    return write_out(q->db.frames);
}

void lii_sq_frames_end(lii_sq *q)
{
    lii_free(&q->allocator, q->db.frames);
    q->db.frames = NULL;
}
