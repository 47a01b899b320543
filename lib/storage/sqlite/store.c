/* store.c - the store of settings in the same file. */
#include <string.h>

#include "storage/sqlite/sqlite.h"

static li_status store_open(void *self, const li_store_host *host, li_error *err)
{
    lii_sq *q = self;
    li_status status;

    if (q->store_host)
        return lii_fail(err, LI_E_BUSY, LI_DETAIL_SQLITE_BUSY, q->path, LI_Z,
                        "the store of %s is already in use by another engine", q->path);
    status = lii_sq_lock_keep_from_children(q, err);
    if (status == LI_OK)
        status = lii_sq_clock_check(q, host->is_virtual, err);
    if (status == LI_OK)
        q->store_host = host;
    return status;
}

/* crc: of the table's name. */
static int is_whole(const lii_sq *q, uint32_t crc, li_slice key, li_slice value, uint32_t sum)
{
    crc = lii_crc(&q->crc, crc, key.ptr, key.len);
    return lii_crc(&q->crc, crc, value.ptr, value.len) == sum;
}

li_slice lii_sq_column(sqlite3_stmt *st, int i)
{
    li_slice s;

    s.ptr = sqlite3_column_blob(st, i);
    s.len = (size_t)sqlite3_column_bytes(st, i);
    if (!s.ptr)
        s.ptr = "";
    return s;
}

int lii_sq_setting_is_whole(const lii_sq *q, uint32_t crc, sqlite3_stmt *st)
{
    return is_whole(q, crc, lii_sq_column(st, 0), lii_sq_column(st, 1), (uint32_t)sqlite3_column_int64(st, 2));
}

static li_status prepare(lii_sq *q, const char *sql, li_slice table, li_slice key, sqlite3_stmt **st)
{
    int rc = sqlite3_prepare_v2(q->read.reader, sql, -1, st, NULL);

    if (rc != SQLITE_OK)
        return lii_sq_read_status(rc);
    sqlite3_bind_blob(*st, 1, table.len ? table.ptr : "", (int)table.len, SQLITE_STATIC);
    if (key.ptr)
        sqlite3_bind_blob(*st, 2, key.len ? key.ptr : "", (int)key.len, SQLITE_STATIC);
    return LI_OK;
}

static li_status get_once(void *self, li_slice table, li_slice key,
                          void (*value)(void *user, const char *data, size_t len), void *user)
{
    lii_sq *q = self;
    char *copy = NULL;
    size_t len = 0;
    sqlite3_stmt *st;
    li_status status;
    int rc;

    if (!key.ptr)
        key.ptr = "";
    pthread_mutex_lock(&q->read.lock);
    status = prepare(q, "SELECT value, sum FROM setting WHERE tab = ? AND key = ?", table, key, &st);
    if (status == LI_OK) {
        rc = sqlite3_step(st);
        if (rc == SQLITE_ROW) {
            li_slice found = lii_sq_column(st, 0);

            len = found.len;
            if (!is_whole(q, lii_crc(&q->crc, 0, table.ptr, table.len), key, found, (uint32_t)sqlite3_column_int64(st, 1)))
                status = LI_E_CORRUPT;
            else if ((copy = lii_copy_text(&q->allocator, found.ptr, len)) == NULL)
                status = LI_E_NOMEM;
        } else {
            status = rc == SQLITE_DONE ? LI_E_NOT_FOUND : lii_sq_read_status(rc);
        }
        sqlite3_finalize(st);
    }
    pthread_mutex_unlock(&q->read.lock);
    if (status == LI_OK)
        value(user, copy, len);
    lii_free(&q->allocator, copy);
    return status;
}

/* SQLite fills a short read with zeros and reports no error, so a wrong row is read from the disk once more. */
static void forget_pages(lii_sq *q)
{
    pthread_mutex_lock(&q->read.lock);
    sqlite3_db_release_memory(q->read.reader);
    pthread_mutex_unlock(&q->read.lock);
}

static li_status store_get(void *self, li_slice table, li_slice key, void (*value)(void *user, const char *data, size_t len), void *user)
{
    li_status status = get_once(self, table, key, value, user);

    if (status != LI_E_CORRUPT)
        return status;
    forget_pages(self);
    return get_once(self, table, key, value, user);
}

/* A row in a buffer: two lengths, key, value. */
static li_status keep_row(lii_buf *rows, li_slice key, li_slice value)
{
    size_t lengths[2] = { key.len, value.len };
    char *at = lii_buf_extend(rows, sizeof lengths + key.len + value.len);

    if (!at)
        return rows->status;
    memcpy(at, lengths, sizeof lengths);
    memcpy(at + sizeof lengths, key.ptr, key.len);
    memcpy(at + sizeof lengths + key.len, value.ptr, value.len);
    return LI_OK;
}

static li_status read_rows(lii_sq *q, li_slice table, lii_buf *rows, size_t *n_damaged)
{
    uint32_t crc = lii_crc(&q->crc, 0, table.ptr, table.len);
    li_slice none = { NULL, 0 }, key, value;
    sqlite3_stmt *st;
    li_status status;
    int rc = SQLITE_DONE;

    pthread_mutex_lock(&q->read.lock);
    status = prepare(q, "SELECT key, value, sum FROM setting WHERE tab = ? ORDER BY key", table, none, &st);
    if (status == LI_OK) {
        while (status == LI_OK && (rc = sqlite3_step(st)) == SQLITE_ROW) {
            key = lii_sq_column(st, 0);
            value = lii_sq_column(st, 1);
            if (lii_sq_setting_is_whole(q, crc, st))
                status = keep_row(rows, key, value);
            else
                ++*n_damaged;
        }
        if (status == LI_OK && rc != SQLITE_DONE)
            status = lii_sq_read_status(rc);
        sqlite3_finalize(st);
    }
    pthread_mutex_unlock(&q->read.lock);
    return status;
}

static li_status store_each(void *self, li_slice table, int32_t (*each)(void *user, li_slice key, li_slice value), void *user)
{
    lii_sq *q = self;
    size_t at = 0, n_damaged = 0;
    li_slice key, value;
    li_status status;
    lii_buf rows;

    lii_buf_init(&rows, &q->allocator);
    status = read_rows(q, table, &rows, &n_damaged);
    if (n_damaged > 0) {
        forget_pages(q);
        lii_buf_clear(&rows);
        n_damaged = 0;
        status = read_rows(q, table, &rows, &n_damaged);
    }
    if (n_damaged > 0)
        lii_sq_note(q, "a stored setting is damaged and was skipped");
    while (status == LI_OK && at < rows.len) {
        memcpy(&key.len, rows.data + at, sizeof key.len);
        memcpy(&value.len, rows.data + at + sizeof key.len, sizeof value.len);
        key.ptr = rows.data + at + 2 * sizeof key.len;
        value.ptr = key.ptr + key.len;
        at += 2 * sizeof key.len + key.len + value.len;
        if (each(user, key, value) != 0)
            break;
    }
    lii_buf_fini(&rows);
    return status;
}

typedef struct waiter {
    li_status status;
    atomic_int is_done;
} waiter;

/* The commit wakes who waits. */
static void written(void *user, li_status status)
{
    waiter *w = user;

    w->status = status;
    atomic_store(&w->is_done, 1);        /* the last: whoever waits goes on, and takes w along */
}

static lii_sq_request *request_new(lii_sq *q, int32_t kind, const li_store_change *changes, size_t n, li_store_done done,
                                   void *user)
{
    lii_sq_request *r = lii_calloc(&q->allocator, 1, sizeof *r);
    size_t i;

    if (!r)
        return NULL;
    r->kind = kind;
    r->changes = changes;
    r->n = n;
    for (i = 0; i < n; i++)
        r->bytes += changes[i].key.len + changes[i].value.len + 1;
    r->done = done;
    r->user = user;
    return r;
}

li_status lii_sq_write_and_wait(lii_sq *q, lii_sq_request *r)
{
    waiter w = { LI_OK, 0 };
    uint64_t mine;
    uint32_t seen;

    r->done = written;
    r->user = &w;
    atomic_fetch_add(&q->idle.n_writing, 1);
    pthread_mutex_lock(&q->lock);
    lii_sq_ask_locked(q, r);
    mine = q->locked.asked;
    pthread_mutex_unlock(&q->lock);
    while (seen = lii_sq_idle_now(q), !atomic_load(&w.is_done)) {
        pthread_mutex_lock(&q->lock);
        /* not left to the committer: it may be in a callback that waits for what we hold */
        if (q->locked.settled < mine && lii_sq_turn_locked(q)) {
            q->locked.self_served++;
            lii_sq_gather_locked(q);
            pthread_mutex_unlock(&q->lock);
            lii_sq_commit(q);
        } else {                 /* somebody has it in hand */
            pthread_mutex_unlock(&q->lock);
            lii_sq_idle_wait(q, seen);
        }
    }
    /* written ran under this lock. An application's ThreadSanitizer sees our locks, but not our atomics, and would report a race. */
    pthread_mutex_lock(&q->lock);
    atomic_fetch_sub(&q->idle.n_writing, 1);
    pthread_mutex_unlock(&q->lock);
    return w.status;
}

static li_status store_write(void *self, const li_store_change *changes, size_t n, li_error *err)
{
    lii_sq *q = self;
    lii_sq_request *r = request_new(q, LII_SQ_WRITE, changes, n, NULL, NULL);
    li_status status;

    if (!r)
        return lii_fail(err, LI_E_NOMEM, LI_DETAIL_NONE, NULL, 0, "out of memory for %zu setting changes", n);
    status = lii_sq_write_and_wait(q, r);
    if (status == LI_OK)
        return LI_OK;
    if (status == LI_E_IO && lii_sq_check_files(q, err) != LI_OK)
        return status;
    return lii_fail(err, status, status == LI_E_NOSPC ? LI_DETAIL_SQLITE_FULL : LI_DETAIL_SQLITE_FILE, q->path, LI_Z,
                    "%s: cannot write to the store: %s", q->path, li_strerror(status));
}

/* The committer writes it, or the flush of our queue. Without a queue that the same engine has, nobody would. */
static li_status store_submit(void *self, const li_store_change *changes, size_t n, li_store_done done, void *user)
{
    lii_sq *q = self;
    lii_sq_request *r = request_new(q, LII_SQ_SUBMIT, changes, n, done, user);

    if (!r)
        return LI_E_NOMEM;
    pthread_mutex_lock(&q->lock);
    lii_sq_ask_locked(q, r);
    pthread_mutex_unlock(&q->lock);
    if (!q->host || q->host->engine != q->store_host->engine)
        lii_sq_flush(q);
    return LI_OK;
}

static void store_close(void *self)
{
    lii_sq *q = self;

    q->store_host = NULL;
}

static void store_free(void *self)
{
    lii_sq_release(self);
}

const li_store_ops lii_sq_store_ops = { sizeof(li_store_ops), 1, LI_STORE_DURABLE, "sqlite", store_open, store_get,
                                        store_write, store_each, store_close, store_free, store_submit, NULL, NULL, NULL,
                                        lii_sq_count_failed, lii_sq_list_failed };
