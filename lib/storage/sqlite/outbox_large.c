/* outbox_large.c - gives an error to a row of the outbox that is too large to load. outbox_table.c calls it.
 *
 * SQLite loads a whole row to change any of its columns. So each large value is first copied, piece by piece, into the
 * table lambdainvoke_outbox_large, and the row keeps a note in its place. */
#include <stdio.h>

#include "storage/sqlite/outbox.h"

enum { LARGE_COLUMNS = 5, LARGE_ORDER_KEY = 4, LARGE_NOTE_BYTES = 80, LARGE_PIECE_BYTES = 64 << 10 };

static const char *const large_columns[LARGE_COLUMNS] = { "function", "payload", "run_at", "unique_key", "order_key" };

/* Twice the payload limit allows for a database in UTF-16. A row that is only a little too large stays whole. */
static int max_value_bytes(const lii_outbox *box)
{
    enum { MARGIN = 8 << 20 };
    int64_t payload_bytes = 0;

    li_config_get(box->engine, "limits.async_request_bytes", &payload_bytes);
    if (payload_bytes > (INT32_MAX - MARGIN) / 2)
        return INT32_MAX;
    return (int)(2 * payload_bytes + MARGIN);
}

int lii_outbox_limit_values(lii_outbox *box)
{
    return sqlite3_limit(box->q->outbox_db, SQLITE_LIMIT_LENGTH, max_value_bytes(box));
}

static int run_with_number(sqlite3 *db, const char *sql, int64_t number)
{
    sqlite3_stmt *st;
    int rc = sqlite3_prepare_v2(db, sql, -1, &st, NULL);

    if (rc != SQLITE_OK)
        return rc;
    sqlite3_bind_int64(st, 1, number);
    sqlite3_step(st);
    return sqlite3_finalize(st);
}

static int copy_pieces(lii_outbox *box, sqlite3_blob *from, sqlite3_blob *to)
{
    char *piece = lii_alloc(&box->q->allocator, LARGE_PIECE_BYTES);
    const int total = sqlite3_blob_bytes(from);
    int rc = piece ? SQLITE_OK : SQLITE_NOMEM;

    for (int at = 0, len = 0; rc == SQLITE_OK && at < total; at += len) {
        len = total - at < LARGE_PIECE_BYTES ? total - at : LARGE_PIECE_BYTES;
        rc = sqlite3_blob_read(from, piece, len, at);
        if (rc == SQLITE_OK)
            rc = sqlite3_blob_write(to, piece, len, at);
    }
    lii_free(&box->q->allocator, piece);
    return rc;
}

/* The value must be the last column, or SQLite would build its zeros in memory. */
static int copy_value(lii_outbox *box, sqlite3_blob *from, char note[LARGE_NOTE_BYTES])
{
    static const char create[] =
        "CREATE TABLE IF NOT EXISTS lambdainvoke_outbox_large(id INTEGER PRIMARY KEY, value BLOB)";
    static const char insert[] = "INSERT INTO lambdainvoke_outbox_large(value) VALUES(zeroblob(?1))";
    sqlite3 *db = box->q->outbox_db;
    sqlite3_blob *to = NULL;
    int rc = sqlite3_exec(db, create, NULL, NULL, NULL);
    long long id;

    if (rc == SQLITE_OK)
        rc = run_with_number(db, insert, sqlite3_blob_bytes(from));
    if (rc != SQLITE_OK)
        return rc;
    id = sqlite3_last_insert_rowid(db);
    snprintf(note, LARGE_NOTE_BYTES, "moved to row %lld of lambdainvoke_outbox_large", id);
    rc = sqlite3_blob_open(db, "main", "lambdainvoke_outbox_large", "value", id, 1, &to);
    if (rc == SQLITE_OK)
        rc = copy_pieces(box, from, to);
    sqlite3_blob_close(to);
    return rc;
}

/* Leaves the note empty if the value stays. SQLITE_ERROR means that it is missing, NULL or a number, or that SQLite cannot read
 * this kind of table in pieces. */
static int copy_column_if_large(lii_outbox *box, int64_t id, const char *column, char note[LARGE_NOTE_BYTES])
{
    sqlite3_blob *from = NULL;
    int rc = sqlite3_blob_open(box->q->outbox_db, "main", "lambdainvoke_outbox", column, id, 0, &from);

    note[0] = '\0';
    if (rc == SQLITE_ERROR)
        return SQLITE_OK;
    if (rc == SQLITE_OK && sqlite3_blob_bytes(from) > max_value_bytes(box))
        rc = copy_value(box, from, note);
    sqlite3_blob_close(from);
    return rc;
}

#define WRITE_NOTES \
    "UPDATE lambdainvoke_outbox SET function = coalesce(?1, function), payload = coalesce(?2, payload), " \
    "run_at = coalesce(?3, run_at), unique_key = coalesce(?4, unique_key), error = ?6, claim = NULL"

/* coalesce does not read its second argument if the first is not NULL. The table may lack the column order_key. */
static int write_notes(lii_outbox *box, const lii_outbox_row *row, char notes[LARGE_COLUMNS][LARGE_NOTE_BYTES])
{
    const char *sql = notes[LARGE_ORDER_KEY][0] ? WRITE_NOTES ", order_key = ?5 WHERE id = ?7"
                                                : WRITE_NOTES " WHERE id = ?7";
    sqlite3_stmt *st;
    int rc = sqlite3_prepare_v2(box->q->outbox_db, sql, -1, &st, NULL);

    if (rc != SQLITE_OK)
        return rc;
    for (int i = 0; i < LARGE_COLUMNS; i++)
        if (notes[i][0])
            sqlite3_bind_text(st, i + 1, notes[i], -1, SQLITE_STATIC);
    sqlite3_bind_text(st, 6, row->error.text, -1, SQLITE_STATIC);
    sqlite3_bind_int64(st, 7, row->id);
    sqlite3_step(st);
    return sqlite3_finalize(st);
}

/* Some builds of SQLite wipe the pages that a value leaves. That would double the time for which the application's
 * write lock is held, and hide nothing, because the value is still in the file. */
static int write_notes_without_wiping(lii_outbox *box, const lii_outbox_row *row,
                                      char notes[LARGE_COLUMNS][LARGE_NOTE_BYTES])
{
    const int wipes = sqlite3_compileoption_used("SECURE_DELETE");
    int rc;

    if (wipes)
        lii_sq_run(box->q->outbox_db, "PRAGMA secure_delete = FAST");
    rc = write_notes(box, row, notes);
    if (wipes)
        lii_sq_run(box->q->outbox_db, "PRAGMA secure_delete = ON");
    return rc;
}

#define LARGE_VALUES "function, payload, run_at, unique_key, " LII_OUTBOX_ORDER_KEY("?1")

int lii_outbox_settle_large(lii_outbox *box, lii_outbox_row *row)
{
    static const char read_row[] = "SELECT " LARGE_VALUES " FROM lambdainvoke_outbox WHERE id = ?1";
    char notes[LARGE_COLUMNS][LARGE_NOTE_BYTES];
    int usual_limit = lii_outbox_limit_values(box);
    int rc = run_with_number(box->q->outbox_db, read_row, row->id);

    sqlite3_limit(box->q->outbox_db, SQLITE_LIMIT_LENGTH, usual_limit);
    if (rc != SQLITE_TOOBIG) /* the application has changed the row meanwhile */
        return rc;
    for (int i = 0; i < LARGE_COLUMNS; i++) {
        rc = copy_column_if_large(box, row->id, large_columns[i], notes[i]);
        if (rc != SQLITE_OK)
            return rc;
    }
    lii_error(
        &row->error, LI_E_TOO_LARGE, LI_DETAIL_NONE, NULL,
        "the row is too large: it has a value of more than %d bytes. Store the data elsewhere, and send a reference",
        max_value_bytes(box));
    return write_notes_without_wiping(box, row, notes);
}
