/* outbox_view.c - counts and lists the rows of the outbox for `lambdainvoke jobs` (base/outbox_view.h).
 *
 * The row "outbox" of the queue's table meta has the path of the database that was attached last, so this works without
 * a worker too. Each call opens its own connection, because the worker's belongs to a timer. */
#include <stdio.h>

#include "storage/sqlite/outbox.h"

enum { VIEW_PATH_SIZE = 4096, VIEW_BUSY_MS = 2000, VIEW_VALUE_BYTES = 64 << 20 };

/* ---- the path. One inside the queue's folder is stored as relative, because the folder may be moved or mounted elsewhere. */

static li_slice folder_of_queue(const lii_sq *q)
{
    const char *file = sqlite3_db_filename(q->db.writer, "main");
    const char *separator = lii_os_last_separator(file);

    return lii_piece(file, separator ? (size_t)(separator - file) + 1 : 0);
}

static li_status read_stored_path(lii_sq *q, char path[VIEW_PATH_SIZE])
{
    li_status status;

    path[VIEW_PATH_SIZE - 1] = '\0';
    pthread_mutex_lock(&q->read.lock);
    status = lii_sq_meta_get(q->read.reader, "outbox", path, VIEW_PATH_SIZE - 1);
    pthread_mutex_unlock(&q->read.lock);
    return status;
}

li_status lii_sq_outbox_remember(lii_sq *q, const char *path)
{
    li_slice folder = folder_of_queue(q);
    char stored[VIEW_PATH_SIZE];
    li_status status = LI_E_IO;

    if (strncmp(path, folder.ptr, folder.len) == 0)
        path += folder.len;
    if (read_stored_path(q, stored) == LI_OK && strcmp(stored, path) == 0)
        return LI_OK;
    pthread_mutex_lock(&q->db.lock);
    if (!atomic_load(&q->is_broken) && lii_sq_log_begin(q) == SQLITE_OK)
        status = lii_sq_meta_set(q->db.writer, "outbox", path, strlen(path));
    if (status != LI_OK && sqlite3_extended_errcode(q->db.writer) == SQLITE_IOERR_FSYNC)
        atomic_store(&q->is_broken, 1);
    pthread_mutex_unlock(&q->db.lock);
    return status;
}

/* ---- the rows */

/* The parts of the column function before its first @, and from that on. ?1 and ?4 are the same parts of the filter. */
#define WITHOUT_TENANT "substr(function, 1, instr(function || '@', '@') - 1)"
#define AT_TENANT "substr(function, instr(function || '@', '@'))"
#define CHOSEN_ROWS \
    "FROM lambdainvoke_outbox WHERE (?1 = '' OR " WITHOUT_TENANT " = ?1 OR function GLOB ?1 || ':*') " \
    "AND (?4 = '' OR " AT_TENANT " = ?4) AND id >= ?2"

/* Text is converted to UTF-8, and a blob is not. */
static li_slice text_in_column(sqlite3_stmt *st, int i)
{
    if (sqlite3_column_type(st, i) != SQLITE_BLOB)
        sqlite3_column_text(st, i);
    return lii_sq_column(st, i);
}

static int visit_outbox_entries(sqlite3 *db, const lii_outbox_query *query)
{
    static const char count[] =
        "SELECT substr(" WITHOUT_TENANT
        ", 1, 200), max(substr(error, 1, 256)), count(*) - count(error), count(error), 0, '' " CHOSEN_ROWS
        " GROUP BY 1 ORDER BY count(*) DESC, 1 LIMIT ?3";
    static const char list[] =
        "SELECT substr(function, 1, 450), substr(error, 1, 256), 0, 0, id, substr(payload, 1, 256) " CHOSEN_ROWS
        " AND error IS NOT NULL ORDER BY id LIMIT ?3";
    size_t name_len = strcspn(query->function, "@");
    sqlite3_stmt *st;
    int rc = sqlite3_prepare_v2(db, query->is_count ? count : list, -1, &st, NULL);

    if (rc != SQLITE_OK)
        return rc;
    sqlite3_bind_text(st, 1, query->function, (int)name_len, SQLITE_STATIC);
    sqlite3_bind_text(st, 4, query->function + name_len, -1, SQLITE_STATIC);
    sqlite3_bind_int64(st, 2, query->first_id);
    sqlite3_bind_int64(st, 3, query->max);
    while (sqlite3_step(st) == SQLITE_ROW) {
        const lii_outbox_entry entry = {
            .function = text_in_column(st, 0),
            .error = text_in_column(st, 1),
            .n_waiting = (uint64_t)sqlite3_column_int64(st, 2),
            .n_errors = (uint64_t)sqlite3_column_int64(st, 3),
            .id = sqlite3_column_int64(st, 4),
            .payload = text_in_column(st, 5),
        };

        query->each(query->user, &entry);
    }
    return sqlite3_finalize(st);
}

/* A read-only connection would leave the files -wal and -shm behind, and could not recover a journal after a crash. */
static li_status read_outbox_database(const char *path, const lii_outbox_query *query, li_error *err)
{
    lii_sq_locking locking = { .is_for_outbox = 1 };
    li_status status = LI_OK;
    sqlite3 *db = NULL;
    int rc =
        sqlite3_open_v2(path, &db, SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX, lii_sq_locking_begin(&locking, NULL));

    if (rc == SQLITE_OK) {
        sqlite3_busy_timeout(db, VIEW_BUSY_MS);
        sqlite3_limit(db, SQLITE_LIMIT_LENGTH, VIEW_VALUE_BYTES);
        rc = visit_outbox_entries(db, query);
    }
    if (rc != SQLITE_OK)
        status = lii_outbox_error(db, path, rc, err);
    sqlite3_close(db);
    lii_sq_locking_end(&locking);
    return status;
}

li_status lii_sq_outbox_read(void *self, const lii_outbox_query *query, li_error *err)
{
    lii_sq *q = self;
    li_slice folder = folder_of_queue(q);
    char path[2 * VIEW_PATH_SIZE];
    char stored[VIEW_PATH_SIZE];
    li_status status = read_stored_path(q, stored);

    if (status != LI_OK)
        return lii_error(err, status, LI_DETAIL_SQLITE_FILE, NULL, "%s: %s", q->path, li_strerror(status));
    if (!stored[0])
        return LI_OK;
    if (lii_os_is_absolute(stored))
        folder.len = 0;
    snprintf(path, sizeof path, "%.*s%s", (int)folder.len, folder.ptr, stored);
    atomic_fetch_add(&q->is_reading_outbox, 1);
    status = read_outbox_database(path, query, err);
    atomic_fetch_sub(&q->is_reading_outbox, 1);
    return status;
}
