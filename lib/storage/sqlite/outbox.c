/* outbox.c - li_sqlite_outbox_attach, and the poll that turns claimed rows into jobs. outbox.h describes the steps. */
#include "storage/sqlite/outbox.h"

#include <stdio.h>

#include "base/private.h"
#include "base/random.h"

enum { WATCHED_POLL_MS = 250, BUSY_WARNING_MS = 10000 };

/* The key of a receipt is a claim, and its value is the path of the database. */
static const li_slice receipts = { "outbox", sizeof "outbox" - 1 };

/* ---- receipts */

/* The store's `get` would prepare a statement and begin a transaction for each row. */
static int read_receipts_locked(lii_outbox *box)
{
    sqlite3 *db = box->q->read.reader;
    sqlite3_stmt *st;
    int rc = sqlite3_prepare_v2(db, "SELECT 1 FROM setting WHERE tab = ? AND key = ?", -1, &st, NULL);

    if (rc != SQLITE_OK)
        return rc;
    sqlite3_bind_blob(st, 1, receipts.ptr, (int)receipts.len, SQLITE_STATIC);
    rc = sqlite3_exec(db, "BEGIN", NULL, NULL, NULL);
    for (size_t i = 0; i < box->n_rows && rc == SQLITE_OK; i++) {
        lii_outbox_row *row = &box->rows[i];

        sqlite3_bind_blob(st, 2, row->claim.ptr, (int)row->claim.len, SQLITE_STATIC);
        row->is_queued = sqlite3_step(st) == SQLITE_ROW;
        rc = sqlite3_reset(st);
    }
    sqlite3_finalize(st);
    if (!sqlite3_get_autocommit(db))
        sqlite3_exec(db, "ROLLBACK", NULL, NULL, NULL);
    return rc;
}

static li_status find_receipts(lii_outbox *box, li_error *err)
{
    li_status status;

    pthread_mutex_lock(&box->q->read.lock);
    status = lii_sq_status(read_receipts_locked(box));
    pthread_mutex_unlock(&box->q->read.lock);
    if (status != LI_OK)
        return lii_error(err, status, LI_DETAIL_SQLITE_FILE, NULL, "%s: %s", box->q->path, li_strerror(status));
    return LI_OK;
}

typedef struct sweep {
    const char *path;
    size_t n;
    char claims[LII_OUTBOX_ROWS][64];
    li_store_change removals[LII_OUTBOX_ROWS];
} sweep;

/* The receipts of a database that an earlier run had attached must stay, because its rows may still be there. */
static int32_t add_removal(void *user, li_slice claim, li_slice path)
{
    sweep *s = user;

    if (!lii_slice_is(path, s->path) || claim.len > sizeof s->claims[0])
        return 0;
    memcpy(s->claims[s->n], claim.ptr, claim.len);
    s->removals[s->n] = (li_store_change){ .table = receipts, .key = { s->claims[s->n], claim.len }, .is_removal = 1 };
    s->n++;
    return s->n == LII_OUTBOX_ROWS;
}

/* A receipt that stays does no harm, so a failure is only tried again at the next poll. */
static void sweep_receipts(lii_outbox *box)
{
    sweep *s = lii_zalloc(&box->q->allocator, sizeof *s);
    li_status status;

    if (!s)
        return;
    s->path = box->path;
    do {
        s->n = 0;
        status = lii_sq_store_ops.each(box->q, receipts, add_removal, s);
        if (status == LI_OK && s->n > 0)
            status = lii_sq_store_ops.write(box->q, s->removals, s->n, NULL);
    } while (status == LI_OK && s->n == LII_OUTBOX_ROWS);
    box->may_have_receipts = status != LI_OK;
    lii_free(&box->q->allocator, s);
}

/* Offers a receipt to this thread's next put. Returns the previous one if no put has taken it. */
static const li_store_change *offer_receipt(lii_sq *q, const li_store_change *receipt)
{
    const li_store_change *left;

    pthread_mutex_lock(&q->lock);
    left = q->locked.receipt;
    q->locked.receipt = receipt;
    q->locked.receipt_thread = pthread_self();
    pthread_mutex_unlock(&q->lock);
    return left;
}

/* A duplicate has no put. It needs a receipt too, or it would become a job if it is read again after the first job has ended. */
static li_status submit_receipt(lii_sq *q, const li_store_change *receipt, li_error *err)
{
    lii_sq_request *request = lii_zalloc(&q->allocator, sizeof *request);

    if (!request)
        return lii_no_memory(err, "the outbox");
    request->kind = LII_SQ_SUBMIT;
    request->changes = receipt;
    request->n = 1;
    pthread_mutex_lock(&q->lock);
    lii_sq_ask_locked(q, request);
    pthread_mutex_unlock(&q->lock);
    return LI_OK;
}

/* ---- a batch */

static li_status submit_row(lii_outbox *box, lii_outbox_row *row, li_error *err)
{
    const double year_2200 = 7258118400.0;
    li_invoke_options options = LI_INVOKE_OPTIONS_INIT;
    const li_store_change *left;
    li_status status;

    if (row->run_at < 0 || row->run_at >= year_2200)
        return lii_error(
            err, LI_E_VALIDATION, LI_DETAIL_NONE, "run_at",
            "run_at must be NULL or a Unix time in seconds before the year 2200, such as unixepoch() + 60");
    if (row->replaces < 0)
        return lii_error(err, LI_E_VALIDATION, LI_DETAIL_NONE, "replaces", "replaces must be NULL, 0 or 1");
    options.flags = LI_INVOKE_INHERITED_TENANT | (row->replaces ? LI_INVOKE_REPLACE : 0);
    options.not_before_ms = (uint64_t)(row->run_at * 1000);
    options.unique_key = row->unique_key;
    options.order_key = row->order_key;
    row->receipt = (li_store_change){ .table = receipts, .key = row->claim, .value = lii_slice(box->path, LI_Z) };
    offer_receipt(box->q, &row->receipt);
    status = li_event_submit(box->engine, row->function.ptr, row->function.len, row->payload.ptr, row->payload.len,
                             &options, NULL, NULL, err);
    left = offer_receipt(box->q, NULL);
    if (status == LI_OK && left)
        return submit_receipt(box->q, left, err);
    return status;
}

static int is_fault_of_row(li_status status)
{
    switch (status) {
    case LI_E_INVALID:
    case LI_E_VALIDATION:
    case LI_E_NOT_FOUND:
    case LI_E_DENIED:
    case LI_E_NOTSUP:
    case LI_E_JSON:
    case LI_E_DEPTH:
    case LI_E_TOO_LARGE:
        return 1;
    default:
        return 0;
    }
}

/* Submits the rows that have no receipt and need not wait. It stops at a failure that may pass, such as a full queue. */
static li_status submit_rows(lii_outbox *box, li_error *err)
{
    size_t i;

    pthread_mutex_lock(&box->q->db.lock);
    box->q->db.has_refused_receipt = 0;
    pthread_mutex_unlock(&box->q->db.lock);
    for (i = 0; i < box->n_rows; i++) {
        lii_outbox_row *row = &box->rows[i];
        li_status status;

        if (row->is_queued)
            continue;
        status = lii_outbox_hold_in_order(box, row, err);
        if (status != LI_OK)
            return status;
        if (row->is_held)
            continue;
        status = submit_row(box, row, err);
        if (status == LI_E_BUSY) { /* a job with the same key is not committed yet */
            lii_sq_flush(box->q);
            status = submit_row(box, row, err);
        }
        if (is_fault_of_row(status))
            row->error = *err;
        else if (status != LI_OK)
            return status;
    }
    return LI_OK;
}

/* Whatever the queue's sync mode is, a job must be on the disk before its row is deleted. */
static li_status sync_queue(lii_sq *q, li_error *err)
{
    if (q->options.sync != LI_SYNC_FULL && lii_io_sync(&q->io, q->wal_fd) < 0)
        atomic_store(&q->is_broken, 1);
    if (atomic_load(&q->is_broken))
        return lii_sq_check(q, err);
    return lii_sq_check_files(q, err);
}

static int has_row_to_settle(const lii_outbox *box)
{
    size_t i;

    for (i = 0; i < box->n_rows; i++)
        if (box->rows[i].is_queued || box->rows[i].error.text[0])
            return 1;
    return 0;
}

/* The text may quote a row, which must not be able to forge a line of the log. */
static void log_warning(const lii_outbox *box, const char *what, const li_error *err)
{
    char line[sizeof err->text + 100];
    char *c;

    snprintf(line, sizeof line, "%s: %s", what, err->text);
    for (c = line; *c; c++)
        if ((unsigned char)*c < ' ')
            *c = '?';
    li_part_log(box->engine, LI_LOG_WARN, line);
}

static const char *refusal_of(const lii_outbox_row *row)
{
    if (row->is_held)
        return "is held";
    return row->error.detail == LI_DETAIL_FUNCTION_NOT_FOUND ? "waits for its function" : "is invalid";
}

static void note_refused_rows(lii_outbox *box)
{
    for (size_t i = 0; i < box->n_rows; i++) {
        const lii_outbox_row *row = &box->rows[i];
        char what[80];

        if (!row->error.text[0])
            continue;
        if (row->is_held)
            box->review.has_held = 1;
        if (row->error.detail == LI_DETAIL_FUNCTION_NOT_FOUND)
            lii_outbox_note_missing(box, row->function);
        snprintf(what, sizeof what, "row %lld of the outbox %s", (long long)row->id, refusal_of(row));
        log_warning(box, what, &row->error);
    }
}

static li_status settle_rows(lii_outbox *box, li_error *err)
{
    li_status status = lii_outbox_settle(box, err);

    if (status == LI_OK)
        note_refused_rows(box);
    return status;
}

/* Returns LI_OK if at least one row was settled. Only the receipts say which jobs were committed. */
static li_status move_rows(lii_outbox *box, li_error *err)
{
    li_status status = find_receipts(box, err);
    li_status submitted;

    if (status != LI_OK)
        return status;
    box->may_have_receipts = 1;
    submitted = submit_rows(box, err);
    lii_sq_flush(box->q);
    status = find_receipts(box, err);
    if (status != LI_OK)
        return status;
    if (!has_row_to_settle(box)) {
        status = submitted == LI_OK ? lii_sq_check(box->q, err) : submitted;
        if (status != LI_OK)
            return status;
        return lii_error(err, LI_E_IO, LI_DETAIL_SQLITE_FILE, NULL, "%s could not be written", box->q->path);
    }
    status = sync_queue(box->q, err);
    if (status != LI_OK)
        return status;
    return settle_rows(box, err);
}

/* The rows of an unfinished batch come first. New ones also wait for a review, which may find older rows. */
static li_status read_batch(lii_outbox *box, li_error *err)
{
    li_status status = lii_outbox_connect(box, err);

    if (status == LI_OK)
        status = lii_outbox_read(box, err);
    if (status != LI_OK || box->n_rows > 0)
        return status;
    if (box->may_have_receipts)
        sweep_receipts(box);
    status = lii_outbox_review_step(box, err);
    if (status != LI_OK || box->review.is_due)
        return status;
    return lii_outbox_claim(box, err);
}

/* Logs a failure once until the outbox has been emptied. A lock is normal, and is logged only if it lasts. */
static void report_poll(lii_outbox *box, li_status status, const li_error *err)
{
    if (status != LI_E_BUSY)
        box->busy_warning_ns = 0;
    else if (box->busy_warning_ns == 0)
        box->busy_warning_ns = lii_os_after_ms(BUSY_WARNING_MS);
    if (status == LI_OK && box->n_rows == 0)
        box->warned = LI_OK;
    if (status == LI_OK || status == LI_E_CLOSED)
        return;
    if (status == box->warned || lii_os_now_ns() < box->busy_warning_ns)
        return;
    box->warned = status;
    log_warning(box, "the rows of the outbox have to wait", err);
}

static int32_t feed_result(const lii_outbox *box, li_status status)
{
    if (status == LI_E_BUSY)
        return LI_PRIVATE_FEED_BUSY;
    if (status != LI_OK)
        return LI_PRIVATE_FEED_FAILED;
    return box->n_rows > 0 || box->review.is_due ? LI_PRIVATE_FEED_MORE : LI_PRIVATE_FEED_EMPTY;
}

static int32_t poll_outbox(void *self)
{
    lii_outbox *box = self;
    li_error err = LI_ERROR_INIT;
    li_status status;
    int32_t result;

    atomic_fetch_add(&box->q->is_reading_outbox, 1);
    status = read_batch(box, &err);
    if (status == LI_OK && box->n_rows > 0)
        status = box->rows[0].is_large ? settle_rows(box, &err) : move_rows(box, &err);
    lii_outbox_order_end(box);
    atomic_fetch_sub(&box->q->is_reading_outbox, 1);
    report_poll(box, status, &err);
    result = feed_result(box, status);
    lii_outbox_free_rows(box);
    return result;
}

/* ---- attaching */

static void free_outbox(void *self)
{
    lii_outbox *box = self;
    lii_sq *q = box->q;

    lii_outbox_free_rows(box);
    lii_outbox_disconnect(box);
    lii_sq_locking_end(&box->locking);
    lii_buf_fini(&box->review.names);
    lii_free(&q->allocator, box);
    atomic_store(&q->has_outbox, 0);
}

/* An absolute path survives a chdir, and SQLite cannot take it for a URI. */
static li_status resolve_path(lii_outbox *box, li_slice path, li_error *err)
{
    char name[sizeof box->path];
    int got;

    if (path.len == 0 || path.len >= sizeof name || memchr(path.ptr, '\0', path.len))
        return lii_error(err, LI_E_INVALID, LI_DETAIL_TEXT, "path", "the path of an outbox must be a file name");
    memcpy(name, path.ptr, path.len);
    name[path.len] = '\0';
    got = lii_os_resolve(name, box->path, sizeof box->path);
    if (got < 0)
        return lii_error(err, got == -ENOENT ? LI_E_NOT_FOUND : lii_io_status(got), LI_DETAIL_SQLITE_FILE, name,
                         "%s: %s; the database of an outbox must exist", name, strerror(-got));
    if (lii_os_resolve(box->q->path, name, sizeof name) >= 0 && strcmp(name, box->path) == 0)
        return lii_error(err, LI_E_INVALID, LI_DETAIL_SQLITE_FILE, name,
                         "%s is the queue's own file; the outbox must be in another database", name);
    return LI_OK;
}

static li_status start_outbox(lii_outbox *box, li_slice path, li_error *err)
{
    li_private_feeder feeder = { poll_outbox,     free_outbox,        box, box->path, box->wal_path,
                                 WATCHED_POLL_MS, lii_outbox_find_due };
    li_error why = LI_ERROR_INIT;
    li_status status = resolve_path(box, path, err);

    if (status != LI_OK)
        return status;
    snprintf(box->wal_path, sizeof box->wal_path, "%s-wal", box->path);
    box->locking.is_for_outbox = 1;
    box->vfs = lii_sq_locking_begin(&box->locking, NULL);
    if (lii_sq_locking_is_exposed(&box->locking))
        li_part_log(box->engine, LI_LOG_WARN,
                    "this process must not open or copy the files of the outbox's database, or use them with a second "
                    "copy of SQLite; with this system or VFS, that drops their locks and can corrupt the database");
    status = lii_outbox_connect(box, &why);
    if (status != LI_OK && status != LI_E_BUSY) { /* a poll finishes what a lock has prevented */
        lii_error_copy(err, &why);
        return status;
    }
    if (lii_sq_outbox_remember(box->q, box->path) != LI_OK)
        li_part_log(box->engine, LI_LOG_WARN,
                    "cannot store the path of the outbox, so `lambdainvoke jobs` may not show its rows");
    if (li_private_engine_feed(box->engine, &feeder) != LI_OK)
        return lii_no_memory(err, "the outbox");
    return LI_OK;
}

li_status li_sqlite_outbox_attach(li_engine *engine, const char *path, size_t path_len, li_error *err)
{
    lii_outbox *box;
    li_status status;
    li_queue queue;
    lii_sq *q;

    if (!engine || !path)
        return lii_is_null(err, engine ? "path" : "engine");
    status = li_private_engine_get_queue(engine, &queue, err);
    if (status != LI_OK)
        return status;
    q = queue.self;
    if (queue.ops->put != lii_sq_queue_ops.put || q->host->is_virtual)
        return lii_error(err, LI_E_NOTSUP, LI_DETAIL_NONE, "engine",
                         "an outbox needs an engine with a queue in SQLite and the real clock");
    box = lii_zalloc(&q->allocator, sizeof *box);
    if (!box)
        return lii_no_memory(err, "the outbox");
    if (atomic_exchange(&q->has_outbox, 1)) {
        lii_free(&q->allocator, box);
        return lii_error(err, LI_E_CONFLICT, LI_DETAIL_NONE, "engine",
                         "the engine already has an outbox, and can have only one");
    }
    box->engine = engine;
    box->q = q;
    lii_buf_init(&box->review.names, &q->allocator);
    box->may_have_receipts = 1;
    lii_id_hex(q->store_id, sizeof q->store_id, box->queue_id);
    status = start_outbox(box, lii_slice(path, path_len), err);
    if (status != LI_OK)
        free_outbox(box);
    return status;
}
