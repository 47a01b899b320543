/* failed.c - the store's index of failed events: the methods count_failed and list_failed.
 *
 * Pages use an index on expressions over the rows' JSON, so SQLite keeps it up to date for any release that writes the
 * file, and the file's version stays the same. Without the index, they are only slower. */
#include <stdio.h>
#include <string.h>

#include "storage/sqlite/sqlite.h"

/* The blobs are "failed", a double quote, and ,"failedMs": which cannot occur inside a JSON string. The plus sign keeps
 * SQLite from preferring the primary key to the index. */
#define IS_FAILED "+tab = x'6661696c6564'"
#define FUNCTION_OF "substr(value, 14, instr(substr(value, 14), x'22') - 1)"
#define ORDER_OF "(printf('%020d', CAST(substr(value, instr(value, x'2c226661696c65644d73223a') + 12, 20) AS INTEGER)) || key)"

static int has_index(sqlite3 *db)
{
    sqlite3_stmt *st = NULL;
    int is_there;

    sqlite3_prepare_v2(db, "SELECT 1 FROM sqlite_master WHERE name = 'setting_failed'", -1, &st, NULL);
    is_there = sqlite3_step(st) == SQLITE_ROW;
    sqlite3_finalize(st);
    return is_there;
}

void lii_sq_failed_index(lii_sq *q)
{
    static const char create[] = "CREATE INDEX setting_failed ON setting(" FUNCTION_OF ", " ORDER_OF
                                 ") WHERE " IS_FAILED "; COMMIT";
    uint32_t number = q->db.number;

    if (has_index(q->db.writer) || lii_sq_run(q->db.writer, "BEGIN IMMEDIATE") != LI_OK)
        return;
    if (lii_sq_log_begin(q) == SQLITE_OK && lii_sq_run(q->db.writer, create) == LI_OK)
        return;
    lii_sq_run(q->db.writer, "ROLLBACK");
    q->db.number = number;
}

/* Prepares a statement on the reading connection, and binds its first parameter. */
static li_status prepare_for(lii_sq *q, const char *sql, li_slice bytes, sqlite3_stmt **st)
{
    int rc = sqlite3_prepare_v2(q->read.reader, sql, -1, st, NULL);

    if (rc == SQLITE_OK)
        rc = sqlite3_bind_blob(*st, 1, bytes.len ? bytes.ptr : "", (int)bytes.len, SQLITE_TRANSIENT);
    return lii_sq_read_status(rc);
}

static li_status status_of_step(int rc)
{
    return rc == SQLITE_DONE || rc == SQLITE_ROW ? LI_OK : lii_sq_read_status(rc);
}

/* ---- counting. It reads the table in order, because SQLite would look up the row of each entry of the index. */

enum { COUNT_ROWS = 1000 }; /* rows that are read at once; the workers need the connection too */

typedef struct failed_count {
    uint64_t n;
    char function[];
} failed_count;

/* Reads the functions of the rows after a key, each with a NUL. The key becomes the last one, or empty at the end. */
static li_status read_functions(lii_sq *q, lii_buf *key, lii_buf *names)
{
    static const char sql[] = "SELECT key, " FUNCTION_OF " FROM setting WHERE tab = x'6661696c6564' AND key > ? "
                              "ORDER BY key";
    sqlite3_stmt *st = NULL;
    li_status status;
    int rc = SQLITE_DONE;

    pthread_mutex_lock(&q->read.lock);
    status = prepare_for(q, sql, lii_piece(key->data, key->len), &st);
    for (int i = 0; status == LI_OK && i < COUNT_ROWS && (rc = sqlite3_step(st)) == SQLITE_ROW; i++) {
        li_slice name = lii_sq_column(st, 1);

        lii_buf_add(names, name.ptr, name.len);
        status = lii_buf_add_byte(names, '\0');
    }
    lii_buf_clear(key);
    if (status == LI_OK && rc == SQLITE_ROW) {
        li_slice last = lii_sq_column(st, 0);

        status = lii_buf_add(key, last.ptr, last.len);
    }
    sqlite3_finalize(st);
    pthread_mutex_unlock(&q->read.lock);
    return status == LI_OK ? status_of_step(rc) : status;
}

static li_status count_name(lii_table *counts, const char *name)
{
    size_t len = strlen(name);
    failed_count *count = lii_table_get(counts, name, len);

    if (count) {
        count->n++;
        return LI_OK;
    }
    count = lii_table_reserve(counts, 1) == LI_OK ? lii_alloc(counts->allocator, sizeof *count + len) : NULL;
    if (!count)
        return LI_E_NOMEM;
    count->n = 1;
    memcpy(count->function, name, len);
    return lii_table_put(counts, count->function, len, count, NULL);
}

static li_status count_rows(lii_sq *q, lii_table *counts)
{
    li_status status;
    lii_buf names;
    lii_buf key;

    lii_buf_init(&names, &q->allocator);
    lii_buf_init(&key, &q->allocator);
    do {
        lii_buf_clear(&names);
        status = read_functions(q, &key, &names);
        for (size_t at = 0; status == LI_OK && at < names.len; at += strlen(names.data + at) + 1)
            status = count_name(counts, names.data + at);
    } while (status == LI_OK && key.len > 0);
    lii_buf_fini(&key);
    lii_buf_fini(&names);
    return status;
}

li_status lii_sq_count_failed(void *self, void (*each)(void *user, li_slice function, uint64_t n), void *user)
{
    lii_sq *q = self;
    const lii_table_slot *slot;
    lii_table counts;
    li_status status;

    lii_table_init(&counts, &q->allocator);
    status = count_rows(q, &counts);
    for (size_t i = 0; (slot = lii_table_next(&counts, &i)) != NULL; i++) {
        failed_count *count = slot->value;

        if (status == LI_OK && slot->key_len > 0)
            each(user, lii_piece(slot->key, slot->key_len), count->n);
        lii_free(&q->allocator, count);
    }
    lii_table_fini(&counts);
    return status;
}

/* ---- pages */

/* A damaged row is skipped, as by the method each. */
li_status lii_sq_list_failed(void *self, li_slice function, uint64_t before_ms, li_slice before_key, size_t max,
                             int32_t (*each)(void *user, li_slice key, li_slice value), void *user)
{
    static const char sql[] = "SELECT key, value, sum FROM setting WHERE " IS_FAILED " AND " FUNCTION_OF " = ? "
                              "AND " ORDER_OF " < ? ORDER BY " ORDER_OF " DESC";
    lii_sq *q = self;
    uint32_t crc = lii_crc(&q->crc, 0, "failed", 6);
    sqlite3_stmt *st = NULL;
    char before[100];
    li_status status;
    int rc = SQLITE_DONE;

    snprintf(before, sizeof before, "%020llu%.*s", (unsigned long long)before_ms, LII_TEXT(before_key));
    pthread_mutex_lock(&q->read.lock);
    status = prepare_for(q, sql, function, &st);
    if (status == LI_OK)
        status = lii_sq_status(sqlite3_bind_text(st, 2, before, -1, SQLITE_STATIC));
    while (status == LI_OK && max > 0 && (rc = sqlite3_step(st)) == SQLITE_ROW) {
        if (!lii_sq_setting_is_whole(q, crc, st))
            continue;
        max--;
        if (each(user, lii_sq_column(st, 0), lii_sq_column(st, 1)) != 0)
            break;
    }
    sqlite3_finalize(st);
    pthread_mutex_unlock(&q->read.lock);
    return status == LI_OK ? status_of_step(rc) : status;
}
