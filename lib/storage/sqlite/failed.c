/* failed.c - the store's index of failed events: the methods count_failed and list_failed.
 *
 * Both use an index on expressions over the rows' JSON, so SQLite keeps it up to date for any release that writes the
 * file, and the file's version stays the same. Without the index, they are only slower. */
#include <stdio.h>
#include <stdlib.h>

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

/* ---- counting. SQLite reads only the index for the rows that it counts or skips. */

#define ROWS_AFTER "FROM setting WHERE " IS_FAILED " AND " FUNCTION_OF " = ?1 AND " ORDER_OF " > ?2"

enum { COUNT_ROWS = 10000 }; /* rows that are counted at once; the workers need the connection too */

/* Runs a statement with up to three parameters: the function, the position and COUNT_ROWS. Its one value replaces the
 * content of result, which may be one of the arguments, and is empty if there is no row. */
static li_status select_value(lii_sq *q, const char *sql, const lii_buf *function, const lii_buf *position,
                              lii_buf *result)
{
    sqlite3_stmt *st = NULL;
    li_status status;
    int rc = SQLITE_DONE;

    pthread_mutex_lock(&q->read.lock);
    status = prepare_for(q, sql, lii_piece(function->data, function->len), &st);
    if (status == LI_OK && position)
        status = lii_sq_status(
            sqlite3_bind_text(st, 2, position->len ? position->data : "", (int)position->len, SQLITE_TRANSIENT));
    if (sqlite3_bind_parameter_count(st) == 3)
        sqlite3_bind_int(st, 3, COUNT_ROWS);
    lii_buf_clear(result);
    if (status == LI_OK && (rc = sqlite3_step(st)) == SQLITE_ROW) {
        li_slice value = lii_sq_column(st, 0);

        status = lii_buf_add(result, value.ptr, value.len);
    }
    sqlite3_finalize(st);
    pthread_mutex_unlock(&q->read.lock);
    return status == LI_OK ? status_of_step(rc) : status;
}

static li_status count_rows(lii_sq *q, const lii_buf *function, uint64_t *n)
{
    static const char count[] = "SELECT count(*) FROM (SELECT 1 " ROWS_AFTER " LIMIT ?3)";
    static const char skip[] = "SELECT " ORDER_OF " " ROWS_AFTER " ORDER BY 1 LIMIT 1 OFFSET ?3 - 1";
    lii_buf position;
    li_status status;
    lii_buf digits;

    lii_buf_init(&position, &q->allocator);
    lii_buf_init(&digits, &q->allocator);
    do {
        status = select_value(q, count, function, &position, &digits);
        if (status == LI_OK)
            status = lii_buf_add_byte(&digits, '\0');
        if (status != LI_OK)
            break;
        *n += strtoull(digits.data, NULL, 10);
        status = select_value(q, skip, function, &position, &position);
    } while (status == LI_OK && position.len > 0);
    lii_buf_fini(&digits);
    lii_buf_fini(&position);
    return status;
}

li_status lii_sq_count_failed(void *self, void (*each)(void *user, li_slice function, uint64_t n), void *user)
{
    static const char next[] = "SELECT " FUNCTION_OF " FROM setting WHERE " IS_FAILED " AND " FUNCTION_OF
                               " > ?1 ORDER BY 1 LIMIT 1";
    lii_sq *q = self;
    lii_buf function;
    li_status status;

    lii_buf_init(&function, &q->allocator);
    while ((status = select_value(q, next, &function, NULL, &function)) == LI_OK && function.len > 0) {
        uint64_t n = 0;

        status = count_rows(q, &function, &n);
        if (status != LI_OK)
            break;
        each(user, lii_piece(function.data, function.len), n);
    }
    lii_buf_fini(&function);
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
