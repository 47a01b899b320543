/* outbox_missing.c - clears the error of the rows that have waited for their function, for an earlier row with their
 * order key, or for a release that knows tenants. outbox.c calls it.
 *
 * Such a row keeps its error meanwhile, so it costs a poll nothing, and an older worker leaves it alone. A review walks
 * through the table after the database is opened, when one of the missing functions has appeared, and from time to time
 * while rows are held. */
#include <stdlib.h>

#include <lambdainvoke/function.h>

#include "base/format/names.h"
#include "storage/sqlite/outbox.h"

/* Every release has written these words. */
#define LACKS_FUNCTION "error GLOB 'function not found: *'"
#define IS_HELD "error GLOB '" LII_OUTBOX_HELD "*'"
/* Release 0.9 writes these for NAME@TENANT. With AND, SQLite would load the function of each row, which may be huge. */
#define LACKS_TENANTS "CASE WHEN error GLOB '* is not a valid function name*' THEN instr(function, '@') > 0 END"

/* Held rows are reviewed every second, or less often if that would take more than a twentieth of the time. */
enum { HELD_REVIEW_MS = 1000, HELD_REVIEW_SHARE = 20 };
enum { MAX_MISSING_NAMES = 256 }; /* each poll looks these up; the rows of further ones wait for the next review */

static li_status look_up_function(const lii_outbox *box, li_slice name)
{
    li_function_info info = { .size = sizeof info };

    lii_name_cut_tenant(&name);
    return li_function_describe(box->engine, name.ptr, name.len, NULL, 0, &info, NULL);
}

void lii_outbox_note_missing(lii_outbox *box, li_slice function)
{
    lii_buf *names = &box->review.names;

    lii_name_cut_tenant(&function);
    if (box->review.n_names == MAX_MISSING_NAMES)
        return;
    for (size_t at = 0; at < names->len; at += strlen(names->data + at) + 1)
        if (lii_slice_is(function, names->data + at))
            return;
    if (lii_buf_reserve(names, function.len + 1) != LI_OK)
        return;
    lii_buf_add(names, function.ptr, function.len);
    lii_buf_add_byte(names, '\0');
    box->review.n_names++;
}

void lii_outbox_review_begin(lii_outbox *box)
{
    lii_buf_fini(&box->review.names);
    box->review = (lii_outbox_review){ .is_due = 1, .next_id = INT64_MIN };
    lii_buf_init(&box->review.names, &box->q->allocator);
}

/* If memory has run out, a name may have been lost. */
static int needs_review(const lii_outbox *box)
{
    const lii_buf *names = &box->review.names;

    for (size_t at = 0; at < names->len; at += strlen(names->data + at) + 1)
        if (look_up_function(box, lii_slice(names->data + at, LI_Z)) == LI_OK)
            return 1;
    if (box->review.has_held && lii_os_now_ns() >= box->review.next_ns)
        return 1;
    return names->status != LI_OK;
}

typedef struct review_step {
    size_t n_seen;
    int64_t last_id;
    size_t n_ready;
    int64_t ready[LII_OUTBOX_ROWS];
    size_t n_held;
    int64_t held[LII_OUTBOX_ROWS];
} review_step;

static void review_function(lii_outbox *box, li_slice function, review_step *step)
{
    li_status status = look_up_function(box, function);

    if (status == LI_OK)
        step->ready[step->n_ready++] = step->last_id;
    else if (status == LI_E_NOT_FOUND)
        lii_outbox_note_missing(box, function);
}

static void review_row(lii_outbox *box, sqlite3_stmt *st, review_step *step)
{
    const char *text = (const char *)sqlite3_column_text(st, 1);

    step->n_seen++;
    step->last_id = sqlite3_column_int64(st, 0);
    if (sqlite3_column_int(st, 2))
        step->held[step->n_held++] = step->last_id;
    else if (sqlite3_column_int(st, 3) && box->review.is_first)
        step->ready[step->n_ready++] = step->last_id;
    else if (text)
        review_function(box, lii_piece(text, (size_t)sqlite3_column_bytes(st, 1)), step);
}

static int compare_row_ids(const void *left, const void *right)
{
    int64_t a = *(const int64_t *)left;
    int64_t b = *(const int64_t *)right;

    if (a == b)
        return 0;
    return a < b ? -1 : 1;
}

/* A held row is ready unless the previous row of its key keeps its error. This leaves only the ready ones in held. */
static int review_held_rows(lii_outbox *box, review_step *step)
{
    size_t n_seen = step->n_held;

    step->n_held = 0;
    for (size_t i = 0; i < n_seen; i++) {
        int64_t id = 0;
        int has_error = 0;
        int rc = lii_outbox_previous_row(box, step->held[i], &id, &has_error);

        if (rc != SQLITE_ROW && rc != SQLITE_DONE)
            return rc;
        if (has_error && !bsearch(&id, step->ready, step->n_ready, sizeof id, compare_row_ids) &&
            !bsearch(&id, step->held, step->n_held, sizeof id, compare_row_ids))
            box->review.has_held = 1;
        else
            step->held[step->n_held++] = step->held[i];
    }
    return SQLITE_OK;
}

static int find_ready_rows(lii_outbox *box, review_step *step)
{
    static const char sql[] = "SELECT id, CASE WHEN " LACKS_FUNCTION " THEN function END, " IS_HELD ", " LACKS_TENANTS
                              " FROM lambdainvoke_outbox WHERE id >= ? ORDER BY id";
    sqlite3_stmt *st;
    int rc = sqlite3_prepare_v2(box->q->outbox_db, sql, -1, &st, NULL);

    if (rc != SQLITE_OK)
        return rc;
    sqlite3_bind_int64(st, 1, box->review.next_id);
    while (step->n_seen < LII_OUTBOX_ROWS && sqlite3_step(st) == SQLITE_ROW)
        review_row(box, st, step);
    rc = sqlite3_finalize(st);
    if (rc == SQLITE_OK)
        rc = review_held_rows(box, step);
    memcpy(step->ready + step->n_ready, step->held, step->n_held * sizeof *step->held);
    step->n_ready += step->n_held;
    return rc;
}

static li_status clear_errors(lii_outbox *box, const review_step *step, li_error *err)
{
    static const char sql[] = "UPDATE lambdainvoke_outbox SET error = NULL WHERE id = ? AND (" LACKS_FUNCTION
                              " OR " IS_HELD " OR " LACKS_TENANTS ")";
    sqlite3_stmt *st = NULL;
    int rc = lii_outbox_begin_writing(box);

    if (rc == SQLITE_OK)
        rc = sqlite3_prepare_v2(box->q->outbox_db, sql, -1, &st, NULL);
    for (size_t i = 0; i < step->n_ready && rc == SQLITE_OK; i++) {
        sqlite3_bind_int64(st, 1, step->ready[i]);
        sqlite3_step(st);
        rc = sqlite3_reset(st);
    }
    sqlite3_finalize(st);
    return lii_outbox_end_writing(box, rc, err);
}

static li_status review_next_rows(lii_outbox *box, li_error *err)
{
    uint64_t begin_ns = lii_os_now_ns();
    review_step step = { 0 };
    li_status status = lii_outbox_result(box, find_ready_rows(box, &step), err);

    if (status == LI_OK && step.n_ready > 0)
        status = clear_errors(box, &step, err);
    if (status != LI_OK)
        return status;
    box->review.is_due = step.n_seen == LII_OUTBOX_ROWS && step.last_id < INT64_MAX;
    if (box->review.is_due)
        box->review.next_id = step.last_id + 1;
    box->review.took_ns += lii_os_now_ns() - begin_ns;
    box->review.next_ns = lii_os_after_ms(HELD_REVIEW_MS) + HELD_REVIEW_SHARE * box->review.took_ns;
    return LI_OK;
}

li_status lii_outbox_review_step(lii_outbox *box, li_error *err)
{
    if (!box->review.is_due && needs_review(box))
        lii_outbox_review_begin(box);
    return box->review.is_due ? review_next_rows(box, err) : LI_OK;
}
