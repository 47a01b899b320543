/* write_errors.c - remembers that a write has failed, until one of the same size succeeds. commit.c notes each
 * transaction here. The health check makes trial writes, because a server outside its load balancer gets no others. */
#include <stdio.h>

#include "storage/sqlite/sqlite.h"

enum { TRIAL_BYTES_MOST = 1 << 20 };

/* space.c reports a full disk, and a single failed allocation is no outage. */
void lii_sq_note_write(lii_sq *q, int rc, uint64_t bytes)
{
    uint64_t size = bytes < TRIAL_BYTES_MOST ? bytes + 1 : TRIAL_BYTES_MOST;
    uint64_t before = atomic_load(&q->unwritten);
    li_status status = lii_sq_status(rc);
    char text[200];

    if (status == LI_E_NOSPC || status == LI_E_NOMEM || size < before || atomic_load(&q->is_broken))
        return;
    if (status == LI_OK && before == 0)
        return;
    atomic_store(&q->unwritten, status == LI_OK ? 0 : size);
    if (status == LI_OK) {
        lii_sq_note(q, "the file can be written again: events are accepted");
    } else if (before == 0) {
        snprintf(text, sizeof text, "cannot write to the file (%s): events are rejected until a write succeeds",
                 sqlite3_errstr(rc));
        lii_sq_note(q, text);
    }
}

/* It takes two transactions, because SQLite does not write the pages of a row that one adds and deletes. */
void lii_sq_try_write(lii_sq *q)
{
    size_t size = (size_t)atomic_load(&q->unwritten);
    char *zeros = size > 0 ? lii_calloc(&q->allocator, 1, size) : NULL;
    li_store_change row = { .table = LII_S("trial"), .key = LII_S("write"), .value = { zeros, size } };
    lii_sq_request request = { .kind = LII_SQ_WRITE, .changes = &row, .n = 1 };
    int is_late;
    int rc;

    if (!zeros)
        return;
    sqlite3_busy_timeout(q->db.writer, 0); /* a health check does not wait for another connection's lock */
    rc = lii_sq_transaction(q, &request, &is_late);
    row.is_removal = 1;
    if (rc == SQLITE_OK)
        rc = lii_sq_transaction(q, &request, &is_late);
    sqlite3_busy_timeout(q->db.writer, LII_SQ_BUSY_MS);
    if (rc == SQLITE_IOERR_FSYNC || rc == SQLITE_IOERR_DIR_FSYNC)
        lii_sq_break_off(q);
    lii_sq_note_write(q, rc, size - 1);
    lii_free(&q->allocator, zeros);
}
