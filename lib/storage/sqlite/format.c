/* format.c - raises the file's schema version before its first event with a tenant or an order key. commit.c calls it.
 *
 * Release 0.9 would never run a tenant's jobs, and would break the order of a key, so it must refuse such a file. It
 * checks only the header of FILE, and sets a higher version that it finds in the log back to its own. The new version
 * is therefore committed and checkpointed first, and the events follow only then. */
#include <stdio.h>

#include "storage/sqlite/sqlite.h"

enum { RAISE_WAIT_MS = 2000 }; /* for the readers of an older state; no other commit is made meanwhile */

int lii_sq_needs_tenants_schema(const lii_sq_lane *lane, const li_event_header *header, const char *tail)
{
    return lane->has_tenant || lii_tail_seek(tail, header->tail_len, LI_TAIL_ORDER_KEY).ptr != NULL;
}

static int commit_tenants_schema(lii_sq *q)
{
    uint32_t number = q->db.number;
    int rc = sqlite3_exec(q->db.writer, "BEGIN IMMEDIATE", NULL, NULL, NULL);
    char sql[60];

    snprintf(sql, sizeof sql, "PRAGMA user_version = %d; COMMIT", LII_SQ_SCHEMA_TENANTS);
    if (rc == SQLITE_OK)
        rc = lii_sq_log_begin(q);
    if (rc == SQLITE_OK)
        rc = sqlite3_exec(q->db.writer, sql, NULL, NULL, NULL);
    if (rc == SQLITE_OK)
        return SQLITE_OK;
    lii_sq_run(q->db.writer, "ROLLBACK");
    q->db.number = number;
    return rc;
}

static li_status store_tenants_schema(lii_sq *q)
{
    int rc = commit_tenants_schema(q);

    if (rc == SQLITE_OK) {
        sqlite3_busy_timeout(q->db.writer, RAISE_WAIT_MS);
        rc = lii_sq_log_drain(q);
        sqlite3_busy_timeout(q->db.writer, LII_SQ_BUSY_MS);
        lii_sq_reserve_again(q);
    }
    if (rc == SQLITE_IOERR_FSYNC || rc == SQLITE_IOERR_DIR_FSYNC)
        lii_sq_break_off(q);
    if (lii_sq_status(rc) == LI_E_BUSY && q->host->note)
        q->host->note(q->host->engine, LI_QUEUE_NOTE_WARNING, NULL, NULL,
                      "the first job with a tenant or an order key needs a checkpoint, but another program is reading "
                      "the queue's file; send the job again when that program has finished");
    if (rc != SQLITE_OK)
        return lii_sq_status(rc);
    q->db.has_tenants_schema = 1;
    q->db.wal_frames = 0;
    q->db.is_shrinking = 0;
    return LI_OK;
}

static int waits_for_tenants_schema(const lii_sq_request *request)
{
    return request->needs_tenants_schema && request->status == LI_OK;
}

void lii_sq_raise_schema(lii_sq *q, lii_sq_request *requests)
{
    lii_sq_request *r = requests;
    li_status status;

    if (q->db.has_tenants_schema || atomic_load(&q->is_broken))
        return;
    while (r && !waits_for_tenants_schema(r))
        r = r->next;
    if (!r)
        return;
    status = store_tenants_schema(q);
    for (; r; r = r->next)
        if (waits_for_tenants_schema(r))
            r->status = status;
}
