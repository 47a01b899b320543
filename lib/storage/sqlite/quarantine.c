/* quarantine.c - reads the table of rows that were set aside, for `lambdainvoke jobs`, for li_sqlite_check and for the
 * expiry of those rows. Releases before 0.7 also put intact rows there, after a read error. */
#include "storage/sqlite/sqlite.h"

enum { HEAD_LANE_AT = 32 };

/* The columns are seq, at_ms, head and data. The ID and the lane of a damaged row are still worth showing. */
static void read_quarantined(const lii_sq *q, sqlite3_stmt *st, lii_quarantined *row)
{
    li_slice head = lii_sq_column(st, 2);
    li_slice data = lii_sq_column(st, 3);
    const unsigned char *bytes = (const unsigned char *)head.ptr;
    li_event_header *header = &row->event.header;
    uint32_t more;

    *row = (lii_quarantined){ .row = (uint64_t)sqlite3_column_int64(st, 0),
                              .at_ms = (uint64_t)sqlite3_column_int64(st, 1) };
    header->lane = UINT32_MAX;
    if (head.len != LII_SQ_HEAD)
        return;
    memcpy(header->id.bytes, bytes, sizeof header->id.bytes);
    for (int i = 3; i >= 0; i--)
        header->lane = header->lane << 8 | bytes[HEAD_LANE_AT + i];
    row->is_intact = lii_sq_head_read(q, bytes, head.len, row->row, data.ptr, data.len, header, &more) == 0 &&
                     (uint64_t)header->payload_len + header->tail_len == data.len;
    row->event.payload = data.ptr;
    row->event.tail = row->is_intact ? data.ptr + header->payload_len : NULL;
}

static int visit_quarantined(const lii_sq *q, sqlite3_stmt *rows, sqlite3_stmt *lanes, lii_quarantined_visitor each,
                             void *user)
{
    lii_quarantined row;
    int rc;

    read_quarantined(q, rows, &row);
    sqlite3_bind_int64(lanes, 1, row.event.header.lane);
    rc = sqlite3_step(lanes);
    row.lane = rc == SQLITE_ROW ? lii_sq_column(lanes, 0) : LII_S("");
    if (row.lane.len == 0)
        row.is_intact = 0;
    if (rc == SQLITE_ROW || rc == SQLITE_DONE)
        each(user, &row);
    return sqlite3_reset(lanes);
}

li_status lii_sq_quarantine_walk(const lii_sq *q, sqlite3 *db, uint64_t after, size_t max, lii_quarantined_visitor each,
                                 void *user)
{
    static const char sql[] = "SELECT seq, at_ms, head, data FROM quarantine WHERE seq > ? ORDER BY seq";
    sqlite3_stmt *lanes = NULL;
    sqlite3_stmt *rows = NULL;
    int rc = sqlite3_prepare_v2(db, sql, -1, &rows, NULL);

    if (rc == SQLITE_OK)
        rc = sqlite3_prepare_v2(db, "SELECT name FROM lane WHERE id = ?", -1, &lanes, NULL);
    if (rc == SQLITE_OK)
        rc = sqlite3_bind_int64(rows, 1, (sqlite3_int64)after);
    for (; rc == SQLITE_OK && max > 0 && (rc = sqlite3_step(rows)) == SQLITE_ROW; max--)
        rc = visit_quarantined(q, rows, lanes, each, user);
    sqlite3_finalize(lanes);
    sqlite3_finalize(rows);
    return lii_sq_read_status(rc);
}

int lii_sq_quarantine_delete(lii_sq *q, const uint64_t *rows, size_t n)
{
    sqlite3_stmt *st = NULL;
    int rc = sqlite3_prepare_v2(q->db.writer, "DELETE FROM quarantine WHERE seq = ?", -1, &st, NULL);

    for (size_t i = 0; i < n && rc == SQLITE_OK; i++) {
        sqlite3_bind_int64(st, 1, (sqlite3_int64)rows[i]);
        sqlite3_step(st);
        rc = sqlite3_reset(st);
    }
    sqlite3_finalize(st);
    return rc;
}

/* ---- the methods of lii_quarantine. A row that was just set aside may still wait for a commit. */

static li_status count_quarantine(void *self, uint64_t *n)
{
    lii_sq *q = self;
    sqlite3_stmt *st = NULL;
    int rc;

    pthread_mutex_lock(&q->read.lock);
    rc = sqlite3_prepare_v2(q->read.reader, "SELECT count(*) FROM quarantine", -1, &st, NULL);
    if (rc == SQLITE_OK && (rc = sqlite3_step(st)) == SQLITE_ROW)
        *n = (uint64_t)sqlite3_column_int64(st, 0);
    sqlite3_finalize(st);
    pthread_mutex_unlock(&q->read.lock);
    return lii_sq_read_status(rc);
}

static li_status list_quarantine(void *self, uint64_t after, size_t max, lii_quarantined_visitor each, void *user)
{
    lii_sq *q = self;
    li_status status;

    lii_sq_flush(q);
    pthread_mutex_lock(&q->read.lock);
    status = lii_sq_quarantine_walk(q, q->read.reader, after, max, each, user);
    pthread_mutex_unlock(&q->read.lock);
    return status;
}

static li_status remove_quarantined(void *self, const uint64_t *rows, size_t n)
{
    lii_sq *q = self;
    lii_sq_request *request = lii_zalloc(&q->allocator, sizeof *request);

    if (!request)
        return LI_E_NOMEM;
    request->kind = LII_SQ_WRITE;
    request->restored = rows;
    request->n_restored = n;
    return lii_sq_write_and_wait(q, request);
}

/* ---- opening */

typedef struct quarantine_survey {
    uint64_t keep_from_ms;
    uint64_t n_intact;
    lii_buf expired; /* row numbers */
} quarantine_survey;

static void survey_quarantined(void *user, const lii_quarantined *row)
{
    quarantine_survey *survey = user;

    if (row->is_intact)
        survey->n_intact++;
    else if (row->at_ms < survey->keep_from_ms)
        lii_buf_add(&survey->expired, &row->row, sizeof row->row); /* without memory, it stays until the next start */
}

static void count_if_intact(void *n, const lii_quarantined *row)
{
    if (row->is_intact)
        ++*(uint64_t *)n;
}

/* The row is read from the disk once more, because SQLite fills a short read with zeros and reports no error. */
static li_status delete_if_damaged(lii_sq *q, uint64_t row, uint64_t *n_intact)
{
    uint64_t n_before = *n_intact;
    li_status status;

    sqlite3_db_release_memory(q->db.writer);
    status = lii_sq_quarantine_walk(q, q->db.writer, row - 1, 1, count_if_intact, n_intact);
    if (status != LI_OK || *n_intact > n_before)
        return status;
    return lii_sq_status(lii_sq_quarantine_delete(q, &row, 1));
}

li_status lii_sq_quarantine_open(lii_sq *q, uint64_t now_ms, uint64_t *n_intact)
{
    quarantine_survey survey = { .keep_from_ms = now_ms > q->options.retention_ms ? now_ms - q->options.retention_ms
                                                                                  : 0 };
    lii_sharing *sharing = lii_sharing_of(q->host);
    li_status status;

    if (sharing)
        sharing->quarantine = (lii_quarantine){ count_quarantine, list_quarantine, remove_quarantined, q };
    lii_buf_init(&survey.expired, &q->allocator);
    status = lii_sq_quarantine_walk(q, q->db.writer, 0, SIZE_MAX, survey_quarantined, &survey);
    for (size_t i = 0; status == LI_OK && i < survey.expired.len / sizeof(uint64_t); i++)
        status = delete_if_damaged(q, ((const uint64_t *)(void *)survey.expired.data)[i], &survey.n_intact);
    lii_buf_fini(&survey.expired);
    *n_intact = survey.n_intact;
    return status;
}
