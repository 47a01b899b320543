/* outbox_table.c - opens the application's database, and claims, reads and settles its rows. outbox.c calls it. */
#include <stdio.h>

#include "storage/sqlite/outbox.h"

#define CLAIM_IS_OURS "claim BETWEEN ?1 AND ?1 || 'g'" /* the queue's ID, and then any hexadecimal digits */
#define NEW_ROWS "FROM lambdainvoke_outbox AS fresh WHERE error IS NULL AND claim IS NULL ORDER BY id LIMIT ?2"
#define CLAIMED_ROWS \
    "FROM lambdainvoke_outbox AS claimed WHERE id IN " \
    "(SELECT id FROM lambdainvoke_outbox WHERE error IS NULL AND " CLAIM_IS_OURS " LIMIT ?2) ORDER BY id LIMIT ?2"

/* The column replaces of the row `claimed`, as in lii_outbox_row. The application may add that column at any time, or never.
 * In a table without it, the name refers to the enclosing query, where it is NULL. Only an integer is loaded. */
#define REPLACES \
    "(SELECT (SELECT CASE typeof(replaces) WHEN 'null' THEN 0 WHEN 'integer' THEN " \
    "CASE WHEN replaces IN (0, 1) THEN replaces ELSE -1 END ELSE -1 END " \
    "FROM lambdainvoke_outbox WHERE id = claimed.id) FROM (SELECT NULL AS replaces))"

/* EXTRA makes a commit durable with a rollback journal too: a deleted row must not return after its receipt is gone. The index
 * keeps invalid rows and a backlog from slowing each poll down. */
static const char outbox_schema[] =
    "PRAGMA synchronous = EXTRA; " LII_SQ_FULL_FSYNC ";"
    "CREATE TABLE IF NOT EXISTS lambdainvoke_outbox("
    "id INTEGER PRIMARY KEY, function TEXT NOT NULL, payload TEXT, run_at REAL, unique_key TEXT, error TEXT, claim TEXT, "
    "replaces INTEGER, order_key TEXT);"
    "SELECT id, function, payload, run_at, unique_key, error, claim FROM lambdainvoke_outbox LIMIT 0;"
    "CREATE INDEX IF NOT EXISTS lambdainvoke_outbox_claim ON lambdainvoke_outbox(claim) WHERE error IS NULL";

/* A connection parses the whole schema, and reports syntax that it does not know as SQLITE_CORRUPT. */
li_status lii_outbox_error(sqlite3 *db, const char *path, int rc, li_error *err)
{
    static const char unparsed[] = "malformed database schema ";
    const char *message = sqlite3_errcode(db) == rc ? sqlite3_errmsg(db) : sqlite3_errstr(rc);
    li_status status = lii_sq_status(rc);

    if (status == LI_E_CORRUPT && strncmp(message, unparsed, strlen(unparsed)) == 0)
        return lii_error(
            err, status, LI_DETAIL_SQLITE_FILE, path,
            "SQLite %s cannot parse the schema entry %.90s. If that is newer SQL, link this program with a newer SQLite (%s)",
            sqlite3_libversion(), message + strlen(unparsed), path);
    return lii_error(err, status, LI_DETAIL_SQLITE_FILE, path, "%s: %s", path, message);
}

li_status lii_outbox_result(lii_outbox *box, int rc, li_error *err)
{
    li_status status = lii_sq_status(rc);

    if (status == LI_OK)
        return LI_OK;
    if (status == LI_E_NOMEM)
        return lii_no_memory(err, "the outbox");
    if (rc != SQLITE_ERROR)
        return lii_outbox_error(box->q->outbox_db, box->path, rc, err);
    box->has_table = 0;
    return lii_error(
        err, LI_E_INVALID, LI_DETAIL_SQLITE_FILE, box->path,
        "%s: %s; the table lambdainvoke_outbox needs the columns id, function, payload, run_at, unique_key, error and claim",
        box->path, sqlite3_errmsg(box->q->outbox_db));
}

/* The wait is short, because it blocks a worker or the application's loop. Many tries find a gap between busy writers. */
static int wait_for_lock(void *user, int n_waits)
{
    enum { MAX_WAITS = 10 };

    (void)user;
    if (n_waits >= MAX_WAITS)
        return 0;
    sqlite3_sleep(1);
    return 1;
}

/* In the statement, ?1 is the queue's ID and ?2 is the number. */
static int prepare_with(lii_outbox *box, const char *sql, int64_t number, sqlite3_stmt **st)
{
    int rc = sqlite3_prepare_v2(box->q->outbox_db, sql, -1, st, NULL);

    if (rc != SQLITE_OK)
        return rc;
    sqlite3_bind_text(*st, 1, box->queue_id, -1, SQLITE_STATIC);
    sqlite3_bind_int64(*st, 2, number);
    return SQLITE_OK;
}

/* Only the queue that claimed a row knows whether it has become a job. */
static int warn_of_other_claims(lii_outbox *box)
{
    static const char sql[] = "SELECT 1 FROM lambdainvoke_outbox WHERE error IS NULL AND NOT " CLAIM_IS_OURS
                              " LIMIT ?2";
    sqlite3_stmt *st;
    int rc = prepare_with(box, sql, 1, &st);

    if (rc != SQLITE_OK)
        return rc;
    if (sqlite3_step(st) == SQLITE_ROW)
        li_part_log(
            box->engine, LI_LOG_WARN,
            "the outbox has rows that another queue file has claimed; if that file is gone, set their column claim to NULL");
    return sqlite3_finalize(st);
}

/* The application may have created the table. Rows with another kind of ID would never be claimed, or never be deleted. */
static li_status check_id_column(lii_outbox *box, li_error *err)
{
    static const char sql[] =
        "SELECT 1 FROM pragma_table_info('lambdainvoke_outbox') WHERE lower(name) = 'id' AND upper(type) = 'INTEGER' AND pk = 1";
    sqlite3_stmt *st;
    int rc = sqlite3_prepare_v2(box->q->outbox_db, sql, -1, &st, NULL);
    int is_rowid;

    if (rc != SQLITE_OK)
        return lii_outbox_result(box, rc, err);
    is_rowid = sqlite3_step(st) == SQLITE_ROW;
    rc = sqlite3_finalize(st);
    if (rc != SQLITE_OK || is_rowid)
        return lii_outbox_result(box, rc, err);
    return lii_error(err, LI_E_INVALID, LI_DETAIL_SQLITE_FILE, box->path,
                     "%s: the column id of lambdainvoke_outbox must be declared as INTEGER PRIMARY KEY", box->path);
}

void lii_outbox_disconnect(lii_outbox *box)
{
    lii_outbox_order_end(box);
    sqlite3_close(box->q->outbox_db);
    box->q->outbox_db = NULL;
    box->has_table = 0;
}

/* Older versions can corrupt a database if a checkpoint runs while another connection commits:
 * https://sqlite.org/wal.html#walresetbug. The checkpoint of the last connection's close is safe. */
static int can_checkpoint_beside_writers(void)
{
    const int version = sqlite3_libversion_number();

    if (version / 1000 == 3044)
        return version >= 3044006;
    if (version / 1000 == 3050)
        return version >= 3050007;
    return version >= 3051003;
}

static li_status open_database(lii_outbox *box, li_error *err)
{
    int rc = sqlite3_open_v2(box->path, &box->q->outbox_db, SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX, box->vfs);
    li_status status = lii_outbox_result(box, rc, err);

    if (status == LI_OK && sqlite3_db_readonly(box->q->outbox_db, "main"))
        status = lii_error(err, LI_E_DENIED, LI_DETAIL_SQLITE_FILE, box->path, "%s must be writable by this user",
                           box->path);
    if (status != LI_OK) {
        lii_outbox_disconnect(box);
        return status;
    }
    sqlite3_busy_handler(box->q->outbox_db, wait_for_lock, NULL);
    if (!can_checkpoint_beside_writers())
        sqlite3_wal_autocheckpoint(box->q->outbox_db, 0);
    return LI_OK;
}

li_status lii_outbox_connect(lii_outbox *box, li_error *err)
{
    li_status status = LI_OK;
    int is_replaced = 0;

    if (box->q->outbox_db)
        sqlite3_file_control(box->q->outbox_db, "main", SQLITE_FCNTL_HAS_MOVED, &is_replaced);
    if (is_replaced)
        lii_outbox_disconnect(box);
    if (!box->q->outbox_db)
        status = open_database(box, err);
    if (status != LI_OK || box->has_table)
        return status;
    status = lii_outbox_result(box, sqlite3_exec(box->q->outbox_db, outbox_schema, NULL, NULL, NULL), err);
    if (status == LI_OK)
        status = check_id_column(box, err);
    if (status == LI_OK)
        status = lii_outbox_result(box, warn_of_other_claims(box), err);
    box->has_table = status == LI_OK;
    lii_outbox_review_begin(box);
    box->review.is_first = 1;
    return status;
}

/* ---- transactions */

/* With a rollback journal, this waits for readers before the work is done, instead of at the commit. */
int lii_outbox_begin_writing(lii_outbox *box)
{
    return sqlite3_exec(box->q->outbox_db, "BEGIN EXCLUSIVE", NULL, NULL, NULL);
}

/* Commits if rc is SQLITE_OK, and otherwise rolls back. */
li_status lii_outbox_end_writing(lii_outbox *box, int rc, li_error *err)
{
    sqlite3 *db = box->q->outbox_db;
    li_status status;

    if (rc == SQLITE_OK)
        rc = sqlite3_exec(db, "COMMIT", NULL, NULL, NULL);
    status = lii_outbox_result(box, rc, err);
    if (!sqlite3_get_autocommit(db) && lii_sq_run(db, "ROLLBACK") != LI_OK)
        lii_outbox_disconnect(box);
    return status;
}

/* ---- reading */

/* The name comes from the application, and must not be able to forge a line of the log. */
static void copy_printable(char *out, size_t size, const unsigned char *text)
{
    snprintf(out, size, "%s", text ? (const char *)text : "");
    for (char *c = out; *c; c++)
        if (*c < ' ' || *c > '~')
            *c = '?';
}

/* It does not use the column claim, which a migration may have dropped. */
int32_t lii_outbox_find_due(void *self, char *function, size_t size)
{
    static const char sql[] = "SELECT substr(function, 1, 200) FROM lambdainvoke_outbox "
                              "WHERE error IS NULL AND (run_at IS NULL OR run_at <= ?2 / 1000.0) LIMIT 1";
    lii_outbox *box = self;
    sqlite3_stmt *st;
    int rc;

    if (!box->q->outbox_db || prepare_with(box, sql, (int64_t)li_engine_now_ms(box->engine), &st) != SQLITE_OK)
        return 1;
    rc = sqlite3_step(st);
    if (rc == SQLITE_ROW)
        copy_printable(function, size, sqlite3_column_text(st, 0));
    sqlite3_finalize(st);
    return rc != SQLITE_DONE;
}

/* NULL leaves *out empty. Text is converted to UTF-8, and a blob is not. Returns 0 if memory has run out. */
static int copy_column(lii_outbox *box, sqlite3_stmt *st, int i, li_slice *out)
{
    int type = sqlite3_column_type(st, i);
    const void *bytes;

    if (type == SQLITE_NULL)
        return 1;
    bytes = type == SQLITE_BLOB ? sqlite3_column_blob(st, i) : sqlite3_column_text(st, i);
    if (!bytes && sqlite3_errcode(box->q->outbox_db) == SQLITE_NOMEM)
        return 0;
    out->len = (size_t)sqlite3_column_bytes(st, i);
    out->ptr = lii_copy_text(&box->q->allocator, bytes ? bytes : "", out->len);
    return out->ptr != NULL;
}

static int copy_row(lii_outbox *box, sqlite3_stmt *st, lii_outbox_row *row)
{
    int time_type = sqlite3_column_type(st, 1);

    *row = (lii_outbox_row){ .id = sqlite3_column_int64(st, 0), .run_at = -1, .error = LI_ERROR_INIT };
    if (time_type != SQLITE_TEXT && time_type != SQLITE_BLOB)
        row->run_at = sqlite3_column_double(st, 1);
    row->replaces = sqlite3_column_int(st, 6);
    if (!copy_column(box, st, 2, &row->claim) || !copy_column(box, st, 3, &row->function))
        return 0;
    return copy_column(box, st, 4, &row->payload) && copy_column(box, st, 5, &row->unique_key) &&
           copy_column(box, st, 7, &row->order_key);
}

/* Makes a batch of the first row that the statement selects, without reading its values. */
static int read_large_row(lii_outbox *box, const char *select_id)
{
    sqlite3_stmt *st;
    int rc = prepare_with(box, select_id, LII_OUTBOX_ROWS, &st);

    if (rc != SQLITE_OK)
        return rc;
    if (sqlite3_step(st) == SQLITE_ROW)
        box->rows[box->n_rows++] =
            (lii_outbox_row){ .id = sqlite3_column_int64(st, 0), .is_large = 1, .error = LI_ERROR_INIT };
    return sqlite3_finalize(st);
}

/* A batch ends before a row that is too large, which then begins the next one. */
li_status lii_outbox_read(lii_outbox *box, li_error *err)
{
    static const char sql[] = "SELECT id, run_at, claim, function, payload, unique_key, " REPLACES
                              ", " LII_OUTBOX_ORDER_KEY("claimed.id") " " CLAIMED_ROWS;
    sqlite3_stmt *st;
    int rc = prepare_with(box, sql, LII_OUTBOX_ROWS, &st);
    int has_memory = 1;
    int usual_limit;

    if (rc != SQLITE_OK)
        return lii_outbox_result(box, rc, err);
    usual_limit = lii_outbox_limit_values(box);
    while (has_memory && sqlite3_step(st) == SQLITE_ROW)
        has_memory = copy_row(box, st, &box->rows[box->n_rows++]);
    rc = sqlite3_finalize(st);
    sqlite3_limit(box->q->outbox_db, SQLITE_LIMIT_LENGTH, usual_limit);
    if (rc == SQLITE_TOOBIG)
        rc = box->n_rows > 0 ? SQLITE_OK : read_large_row(box, "SELECT id " CLAIMED_ROWS);
    return lii_outbox_result(box, has_memory ? rc : SQLITE_NOMEM, err);
}

void lii_outbox_free_rows(lii_outbox *box)
{
    while (box->n_rows > 0) {
        lii_outbox_row *row = &box->rows[--box->n_rows];

        lii_free(&box->q->allocator, (void *)row->claim.ptr);
        lii_free(&box->q->allocator, (void *)row->function.ptr);
        lii_free(&box->q->allocator, (void *)row->payload.ptr);
        lii_free(&box->q->allocator, (void *)row->unique_key.ptr);
        lii_free(&box->q->allocator, (void *)row->order_key.ptr);
    }
}

/* ---- writing */

/* Counts the new rows that fit into a batch. It only reads, so an idle outbox never takes the write lock. Returns
 * SQLITE_TOOBIG if the first row is too large. */
static int measure_batch(lii_outbox *box, int64_t *n_rows)
{
    static const char sql[] =
        "SELECT function, payload, run_at, unique_key, " LII_OUTBOX_ORDER_KEY("fresh.id") " " NEW_ROWS;
    sqlite3_stmt *st;
    int rc = prepare_with(box, sql, LII_OUTBOX_ROWS, &st);
    int64_t bytes = 0;
    int usual_limit;

    if (rc != SQLITE_OK)
        return rc;
    usual_limit = lii_outbox_limit_values(box);
    while (bytes < LII_OUTBOX_BYTES && sqlite3_step(st) == SQLITE_ROW) {
        for (int i = 0; i < sqlite3_column_count(st); i++)
            bytes += sqlite3_column_bytes(st, i);
        ++*n_rows;
    }
    rc = sqlite3_finalize(st);
    sqlite3_limit(box->q->outbox_db, SQLITE_LIMIT_LENGTH, usual_limit);
    return rc == SQLITE_TOOBIG && *n_rows > 0 ? SQLITE_OK : rc;
}

/* SQLite evaluates the subquery with random() once. The claims of a batch are then in the order of its rows, which
 * makes the index and the receipts cheaper to write. */
li_status lii_outbox_claim(lii_outbox *box, li_error *err)
{
    static const char sql[] =
        "UPDATE lambdainvoke_outbox SET claim = printf('%s%016x%016x', ?1, (SELECT random()), id) "
        "WHERE id IN (SELECT id " NEW_ROWS ")";
    sqlite3_stmt *st;
    int64_t n_rows = 0;
    int rc = measure_batch(box, &n_rows);
    li_status status;

    if (rc == SQLITE_TOOBIG)
        rc = read_large_row(box, "SELECT id " NEW_ROWS);
    if (rc != SQLITE_OK || n_rows == 0)
        return lii_outbox_result(box, rc, err);
    rc = lii_outbox_begin_writing(box);
    if (rc == SQLITE_OK)
        rc = prepare_with(box, sql, n_rows, &st);
    if (rc == SQLITE_OK) {
        sqlite3_step(st);
        rc = sqlite3_finalize(st);
    }
    status = lii_outbox_end_writing(box, rc, err);
    if (status != LI_OK)
        return status;
    return lii_outbox_read(box, err);
}

/* The application may have replaced the row since it was read, so the claim must still match. *st is prepared at the
 * first call, and is then reused. */
static int settle_row(lii_outbox *box, const lii_outbox_row *row, sqlite3_stmt **st)
{
    static const char delete_row[] = "DELETE FROM lambdainvoke_outbox WHERE id = ?2 AND claim = ?3";
    static const char keep_row[] =
        "UPDATE lambdainvoke_outbox SET error = ?4, claim = NULL WHERE id = ?2 AND claim = ?3";
    int rc = SQLITE_OK;

    if (!*st)
        rc = prepare_with(box, row->is_queued ? delete_row : keep_row, 0, st);
    if (rc != SQLITE_OK)
        return rc;
    sqlite3_bind_int64(*st, 2, row->id);
    sqlite3_bind_text(*st, 3, row->claim.ptr, (int)row->claim.len, SQLITE_STATIC);
    if (!row->is_queued)
        sqlite3_bind_text(*st, 4, row->error.text, -1, SQLITE_STATIC);
    sqlite3_step(*st);
    return sqlite3_reset(*st);
}

li_status lii_outbox_settle(lii_outbox *box, li_error *err)
{
    sqlite3_stmt *deleting = NULL;
    sqlite3_stmt *keeping = NULL;
    int rc = lii_outbox_begin_writing(box);
    size_t i;

    for (i = 0; i < box->n_rows && rc == SQLITE_OK; i++) {
        lii_outbox_row *row = &box->rows[i];

        if (row->is_large)
            rc = lii_outbox_settle_large(box, row);
        else if (row->is_queued)
            rc = settle_row(box, row, &deleting);
        else if (row->error.text[0])
            rc = settle_row(box, row, &keeping);
    }
    sqlite3_finalize(deleting);
    sqlite3_finalize(keeping);
    return lii_outbox_end_writing(box, rc, err);
}
