/* db.c - the code that the queue and the store share. db.h describes each function. */
#include "db.h"

#include <errno.h>
#include <fcntl.h>
#include <lmdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

/* LMDB copies each page that it changes, so even a deletion needs free pages, and a full map could never be emptied.
 * The map is therefore larger than max_bytes. It takes only address space until it is used. */
enum { MAP_FACTOR = 4, MIN_BYTES = 1 << 20 };

li_status db_init(database *db, const char *folder, size_t max_bytes)
{
    if (max_bytes < MIN_BYTES || max_bytes > SIZE_MAX / MAP_FACTOR)
        return LI_E_INVALID;
    *db = (database){ .folder = strdup(folder), .max_bytes = max_bytes, .folder_fd = -1 };
    return db->folder ? LI_OK : LI_E_NOMEM;
}

void db_fini(database *db)
{
    free(db->folder);
}

/* LMDB lets several processes in, but an engine assumes that nothing else changes its data. Unlike LMDB's own locks,
 * flock also refuses a second open in the same process. */
static int lock_folder(database *db)
{
    if (mkdir(db->folder, 0700) != 0 && errno != EEXIST)
        return errno;
    db->folder_fd = open(db->folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (db->folder_fd < 0 || flock(db->folder_fd, LOCK_EX | LOCK_NB) != 0)
        return errno;
    return 0;
}

/* LMDB syncs the contents of its file, but not the folders that lead to it. */
static int sync_folder(const database *db, const char *relative_path)
{
    int fd = openat(db->folder_fd, relative_path, O_RDONLY | O_CLOEXEC);
    int rc;

    if (fd < 0)
        return errno;
    rc = fsync(fd) == 0 ? 0 : errno;
    close(fd);
    return rc;
}

static int open_tables(database *db, const char *const *names)
{
    MDB_txn *txn = NULL;
    int rc = mdb_txn_begin(db->env, NULL, 0, &txn);

    for (unsigned i = 0; i < db->n_tables && rc == 0; i++)
        rc = mdb_dbi_open(txn, names[i], MDB_CREATE, &db->tables[i]);
    if (rc == 0)
        return mdb_txn_commit(txn);
    mdb_txn_abort(txn);
    return rc;
}

int db_open(database *db, const char *const *table_names, unsigned n_tables)
{
    int rc = lock_folder(db);

    db->n_tables = n_tables;
    if (rc == 0)
        rc = mdb_env_create(&db->env);
    if (rc == 0)
        rc = mdb_env_set_maxdbs(db->env, n_tables);
    if (rc == 0)
        rc = mdb_env_set_mapsize(db->env, db->max_bytes * MAP_FACTOR);
    if (rc == 0) /* MDB_NOTLS lets a callback begin a transaction while its caller is reading in another one */
        rc = mdb_env_open(db->env, db->folder, MDB_NOTLS, 0600);
    if (rc == 0)
        rc = open_tables(db, table_names);
    if (rc == 0)
        rc = sync_folder(db, ".");
    if (rc == 0)
        rc = sync_folder(db, "..");
    return rc;
}

void db_close(database *db)
{
    if (db->env)
        mdb_env_close(db->env);
    if (db->folder_fd >= 0)
        close(db->folder_fd);
    db->env = NULL;
    db->folder_fd = -1;
}

li_status db_end(const database *db, MDB_txn *txn, int rc, li_error *err)
{
    li_status status;

    if (rc != 0) {
        mdb_txn_abort(txn);
        return db_status(db, rc, err);
    }
    status = db_status(db, mdb_txn_commit(txn), err);
    if (status != LI_E_IO)
        return status;
    /* The last write of the commit may have reached the disk. If so, LMDB refuses all calls until the next open. */
    if (err)
        err->status = LI_E_UNKNOWN;
    return LI_E_UNKNOWN;
}

size_t db_used_bytes(const database *db, MDB_txn *txn)
{
    size_t bytes = 0;
    MDB_stat table;

    for (unsigned i = 0; i < db->n_tables; i++)
        if (mdb_stat(txn, db->tables[i], &table) == 0)
            bytes += (table.ms_branch_pages + table.ms_leaf_pages + table.ms_overflow_pages) * table.ms_psize;
    return bytes;
}

int db_seek(MDB_txn *txn, MDB_dbi table, MDB_val *key, MDB_val *value)
{
    MDB_cursor *cursor;
    int rc = mdb_cursor_open(txn, table, &cursor);

    if (rc != 0)
        return rc;
    rc = mdb_cursor_get(cursor, key, value, MDB_SET_RANGE);
    mdb_cursor_close(cursor);
    return rc;
}

int db_walk(MDB_txn *txn, MDB_dbi table, const MDB_val *from, db_visit visit, void *user)
{
    MDB_val key = { 0, NULL };
    MDB_val value;
    MDB_cursor *cursor;
    int rc = mdb_cursor_open(txn, table, &cursor);

    if (rc != 0)
        return rc;
    if (from)
        key = *from;
    rc = mdb_cursor_get(cursor, &key, &value, from ? MDB_SET_RANGE : MDB_FIRST);
    while (rc == 0) {
        rc = visit(user, txn, key, value);
        if (rc == 0)
            rc = mdb_cursor_get(cursor, &key, &value, MDB_NEXT);
    }
    mdb_cursor_close(cursor);
    return rc == MDB_NOTFOUND ? 0 : rc;
}

static li_status fail(const database *db, li_status status, const char *reason, li_error *err)
{
    if (!err)
        return status;
    err->status = status;
    snprintf(err->text, sizeof err->text, "LMDB: %s (%s)", reason, db->folder);
    return status;
}

li_status db_status(const database *db, int rc, li_error *err)
{
    switch (rc) {
    case 0:
        return LI_OK;
    case MDB_MAP_FULL:
        return fail(db, LI_E_NOSPC, "the database is full; open it with a higher max_bytes", err);
    case MDB_BAD_VALSIZE:
        return fail(db, LI_E_TOO_LARGE, "a key is longer than the limit of 511 bytes", err);
    case EWOULDBLOCK:
        return fail(db, LI_E_BUSY, "another engine is using this folder", err);
    case ENOMEM:
        return fail(db, LI_E_NOMEM, mdb_strerror(rc), err);
    case ENOSPC:
    case EDQUOT:
        return fail(db, LI_E_NOSPC, mdb_strerror(rc), err);
    case MDB_INVALID:
    case MDB_CORRUPTED:
    case MDB_PAGE_NOTFOUND:
        return fail(db, LI_E_CORRUPT, mdb_strerror(rc), err);
    default:
        return fail(db, LI_E_IO, mdb_strerror(rc), err);
    }
}
