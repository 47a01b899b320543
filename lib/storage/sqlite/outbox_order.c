/* outbox_order.c - keeps the rows of one function and order key in order. outbox.c calls it before it submits a row.
 *
 * SQLite has one writer, and gives a new row an ID above all others, so the IDs are in the order of the commits. A row
 * is queued only if the previous row of its key has left the table, or is queued before it in the same batch. Otherwise
 * it is held: it gets an error, so that it delays no other key, and a review clears that error (outbox_missing.c). */
#include <stdlib.h>

#include "storage/sqlite/outbox.h"

/* Only an outbox that has had an order key gets the index. */
static int prepare_previous_row(lii_outbox *box)
{
    static const char index[] = "CREATE INDEX IF NOT EXISTS lambdainvoke_outbox_order "
                                "ON lambdainvoke_outbox(order_key, function) WHERE order_key IS NOT NULL";
    static const char sql[] =
        "SELECT id, error IS NOT NULL FROM lambdainvoke_outbox WHERE id < ?1 AND order_key IS NOT NULL "
        "AND order_key = (SELECT order_key FROM lambdainvoke_outbox WHERE id = ?1) "
        "AND function = (SELECT function FROM lambdainvoke_outbox WHERE id = ?1) ORDER BY id DESC LIMIT 1";
    int rc = sqlite3_exec(box->q->outbox_db, index, NULL, NULL, NULL);

    return rc == SQLITE_OK ? sqlite3_prepare_v2(box->q->outbox_db, sql, -1, &box->previous_row, NULL) : rc;
}

int lii_outbox_previous_row(lii_outbox *box, int64_t id, int64_t *previous_id, int *has_error)
{
    int rc = box->previous_row ? SQLITE_OK : prepare_previous_row(box);

    if (rc != SQLITE_OK)
        return rc;
    sqlite3_bind_int64(box->previous_row, 1, id);
    rc = sqlite3_step(box->previous_row);
    if (rc == SQLITE_ROW) {
        *previous_id = sqlite3_column_int64(box->previous_row, 0);
        *has_error = sqlite3_column_int(box->previous_row, 1);
    }
    sqlite3_reset(box->previous_row);
    return rc;
}

void lii_outbox_order_end(lii_outbox *box)
{
    sqlite3_finalize(box->previous_row);
    box->previous_row = NULL;
}

static int compare_with_outbox_row(const void *id, const void *row)
{
    int64_t wanted = *(const int64_t *)id;
    int64_t found = ((const lii_outbox_row *)row)->id;

    if (wanted == found)
        return 0;
    return wanted < found ? -1 : 1;
}

li_status lii_outbox_hold_in_order(lii_outbox *box, lii_outbox_row *row, li_error *err)
{
    const lii_outbox_row *previous;
    int64_t previous_id = 0;
    int has_error = 0;
    int rc = row->order_key.ptr ? lii_outbox_previous_row(box, row->id, &previous_id, &has_error) : SQLITE_DONE;

    if (rc != SQLITE_ROW)
        return lii_outbox_result(box, rc, err);
    previous = bsearch(&previous_id, box->rows, box->n_rows, sizeof *box->rows, compare_with_outbox_row);
    if (previous && !previous->error.text[0])
        return LI_OK;
    row->is_held = 1;
    lii_error(&row->error, LI_E_STATE, LI_DETAIL_NONE, "order_key",
              LII_OUTBOX_HELD ": row %lld. Correct or delete the first row of that key", (long long)previous_id);
    return LI_OK;
}
