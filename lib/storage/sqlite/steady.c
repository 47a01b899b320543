/* steady.c - keeps the times in the file meaningful when the wall clock is set, during a run or between two runs.
 *
 * Rows have the engine's steady time. The row "steady" of the table meta has a recent steady time and its offset to the
 * date, from which the next engine continues (engine/base/dates.c). So a step changes one row, however many events wait.
 * The row is written in the first commit after a step, at the close, and otherwise at most once a minute, as part of another
 * commit. */
#include <stdio.h>
#include <stdlib.h>

#include "storage/sqlite/sqlite.h"

enum { STEADY_SAVE_MS = 60000 };

li_status lii_sq_steady_read(sqlite3 *db, lii_sq_steady *steady)
{
    const long long most_ms = INT64_MAX / 4;
    char text[48];
    char *end;
    li_status status = lii_sq_meta_get(db, "steady", text, sizeof text - 1);
    long long at_ms = strtoll(text, &end, 10);
    long long offset_ms = strtoll(end, NULL, 10);

    *steady = (lii_sq_steady){ 0, 0 };
    if (at_ms > 0 && at_ms < most_ms && offset_ms > -most_ms && offset_ms < most_ms)
        *steady = (lii_sq_steady){ (uint64_t)at_ms, offset_ms };
    return status;
}

/* Returns 0 if there is no intact newest event. */
static uint64_t newest_acceptance(lii_sq *q)
{
    li_event_header header;
    uint64_t accepted_ms = 0;
    sqlite3_stmt *st;
    uint32_t more;

    if (sqlite3_prepare_v2(q->db.writer, "SELECT seq, head, data FROM event ORDER BY seq DESC LIMIT 1", -1, &st,
                           NULL) != SQLITE_OK)
        return 0;
    if (sqlite3_step(st) == SQLITE_ROW) {
        uint64_t seq = (uint64_t)sqlite3_column_int64(st, 0);
        const unsigned char *head = sqlite3_column_blob(st, 1);
        const char *data = sqlite3_column_blob(st, 2);
        size_t head_len = (size_t)sqlite3_column_bytes(st, 1);
        size_t len = (size_t)sqlite3_column_bytes(st, 2);

        if (lii_sq_head_read(q, head, head_len, seq, data, len, &header, &more) == 0)
            accepted_ms = header.accepted_ms;
    }
    sqlite3_finalize(st);
    return accepted_ms;
}

/* The last commit may be up to a minute later than the row, and the events that it has accepted must stay due. Files of releases
 * before 0.5 have no row, and their times are dates. */
static uint64_t last_known_ms(lii_sq *q, uint64_t row_ms)
{
    uint64_t accepted_ms = newest_acceptance(q);
    int is_after_row = accepted_ms > row_ms && accepted_ms <= row_ms + STEADY_SAVE_MS;

    return row_ms == 0 || is_after_row ? accepted_ms : row_ms;
}

li_status lii_sq_steady_resume(lii_sq *q)
{
    lii_dates *dates = lii_dates_of(q->host);
    lii_sq_steady last;
    li_status status;

    if (!dates)
        return LI_OK;
    status = lii_sq_steady_read(q->db.writer, &last);
    if (status != LI_OK)
        return status;
    last.at_ms = last_known_ms(q, last.at_ms);
    if (last.at_ms != 0)
        dates->resume(q->host->engine, last.at_ms, last.offset_ms);
    dates->follow = lii_sq_follow_dates;
    dates->self = q;
    q->db.steady.at_ms = 0;
    return lii_sq_status(lii_sq_steady_write(q));
}

/* Whether the row has to be written, and with what. */
static int is_row_stale(const lii_sq *q, lii_sq_steady *now)
{
    const lii_dates *dates = lii_dates_of(q->host);
    const lii_sq_steady *saved = &q->db.steady;

    if (!dates)
        return 0;
    now->offset_ms = dates->offset_ms(q->host->engine);
    now->at_ms = q->host->now_ms(q->host->engine);
    return saved->at_ms == 0 || now->offset_ms != saved->offset_ms || now->at_ms >= saved->at_ms + STEADY_SAVE_MS;
}

int lii_sq_steady_write(lii_sq *q)
{
    lii_sq_steady now;
    char text[48];
    int len;

    if (!is_row_stale(q, &now))
        return SQLITE_OK;
    len = snprintf(text, sizeof text, "%llu %lld", (unsigned long long)now.at_ms, (long long)now.offset_ms);
    if (lii_sq_meta_set(q->db.writer, "steady", text, (size_t)len) != LI_OK)
        return sqlite3_extended_errcode(q->db.writer);
    q->db.steady = now;
    return SQLITE_OK;
}

/* Asks for a commit that has no other change. */
static li_status ask_to_save(lii_sq *q)
{
    lii_sq_request *r = lii_calloc(&q->allocator, 1, sizeof *r);

    if (!r)
        return LI_E_NOMEM;
    r->kind = LII_SQ_SUBMIT;
    pthread_mutex_lock(&q->lock);
    lii_sq_ask_locked(q, r);
    pthread_mutex_unlock(&q->lock);
    return LI_OK;
}

void lii_sq_steady_save(lii_sq *q)
{
    if (!lii_dates_of(q->host))
        return;
    pthread_mutex_lock(&q->db.lock);
    q->db.steady.at_ms = 0;
    pthread_mutex_unlock(&q->db.lock);
    if (ask_to_save(q) == LI_OK)
        lii_sq_flush(q);
}

/* The new times are not written, because loading computes them from the dates too. An event that moves ahead of the
 * cursor is met again, and then stays. */
static void move_dated_locked(lii_sq_lane *lane, int64_t offset_ms)
{
    li_queue_cursor cursor = { 0, 0 };
    lii_set_node *node;

    while ((node = lii_set_after_in(&lane->events, LI_JOB_DUE, UINT64_MAX, cursor)) != NULL) {
        lii_sq_event *e = lii_sq_event_at(node);
        uint64_t due_ms = lii_sq_due_by_date(e, offset_ms);

        cursor = lii_set_position(node);
        if (due_ms == e->header.due_ms)
            continue;
        lii_set_remove(&lane->events, node);
        e->header.due_ms = due_ms;
        lii_set_add(&lane->events, node, 0);
    }
}

li_status lii_sq_follow_dates(void *self, int64_t offset_ms)
{
    lii_sq *q = self;

    pthread_mutex_lock(&q->lock);
    for (size_t i = 0; i < q->locked.n_lanes; i++)
        move_dated_locked(&q->locked.lanes[i], offset_ms);
    pthread_mutex_unlock(&q->lock);
    return ask_to_save(q);
}
