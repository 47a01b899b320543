/* load.c - what is in the file becomes what is in memory: every row is looked at, damaged ones are set aside, starts that
 * were lost with the process are counted. One transaction: opening has happened, or it has not. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "storage/sqlite/sqlite.h"

typedef struct lost_start {
    uint64_t seq;
    uint64_t starts;
} lost_start;

typedef struct loader {
    lii_sq *q;
    lost_start *marks;           /* in order of seq */
    size_t n_marks;
    lii_buf damaged;             /* uint64_t seq, one each */
    uint64_t n_intact;           /* rows of the quarantine that can be restored */
    li_status hold_status;
    uint64_t max_seq;
    uint64_t now_ms;
    const lii_dates *dates;      /* NULL: there are no steps of the clock to follow */
    int64_t offset_ms;
} loader;

static int by_seq(const void *a, const void *b)
{
    const lost_start *x = a, *y = b;

    return x->seq < y->seq ? -1 : x->seq > y->seq;
}

static li_status read_marks(loader *l)
{
    lii_sq *q = l->q;
    size_t i;

    if (!lii_sq_marks_are_ours(q))
        return LI_OK;
    l->marks = lii_calloc(&q->allocator, q->n_marks, sizeof *l->marks);
    if (!l->marks)
        return LI_E_NOMEM;
    for (i = 0; i < q->n_marks; i++) {
        l->marks[l->n_marks].seq = atomic_load(&q->marks[i].seq);
        l->marks[l->n_marks].starts = atomic_load(&q->marks[i].starts);
        l->n_marks += l->marks[l->n_marks].seq != 0;
    }
    qsort(l->marks, l->n_marks, sizeof *l->marks, by_seq);
    return LI_OK;
}

/* The handler was entered once more than the row knows: its end was lost with the process. Several marks of one event are
 * those of its leases; the highest counts. */
static int count_lost(const loader *l, lii_sq_event *e)
{
    lost_start key = { e->seq, 0 };
    const lost_start *m = l->n_marks ? bsearch(&key, l->marks, l->n_marks, sizeof key, by_seq) : NULL;
    const lost_start *end = l->marks + l->n_marks;
    uint64_t starts = e->header.starts;

    while (m && m > l->marks && m[-1].seq == e->seq)
        m--;
    for (; m && m < end && m->seq == e->seq; m++)
        if (m->starts > starts)
            starts = m->starts;
    if (starts == e->header.starts)
        return 0;
    e->header.starts = (uint8_t)(starts < 255 ? starts : 255);
    if (e->lost < 255)
        e->lost++;
    return 1;
}

static li_status write_state(const loader *l, lii_sq_event *e)
{
    lii_sq *q = l->q;
    unsigned char head[LII_SQ_HEAD];
    sqlite3_stmt *st = q->db.st.state;

    lii_sq_head_write(q, &e->header, e->seq, lii_sq_more(e->lost, e->header.due_ms, l->now_ms), NULL, 0, head);
    sqlite3_bind_int64(st, 1, (sqlite3_int64)e->seq);
    sqlite3_bind_blob(st, 2, head, sizeof head, SQLITE_STATIC);
    sqlite3_step(st);
    e->flags |= LII_SQ_STATE_ROW;
    return lii_sq_status(sqlite3_reset(st));
}

static li_status take_max(loader *l, sqlite3_stmt *st)
{
    uint64_t seq = (uint64_t)sqlite3_column_int64(st, 0);

    if (seq > l->max_seq)
        l->max_seq = seq;
    return LI_OK;
}

/* ---- a row becomes an event. Columns: seq, head, data, head of state, outcome, sum, record */

/* Returns 0 if the row is damaged. */
static int read_event_row(const lii_sq *q, sqlite3_stmt *st, li_event_header *header, uint32_t *more)
{
    uint64_t seq = (uint64_t)sqlite3_column_int64(st, 0);
    const char *data = sqlite3_column_blob(st, 2);
    size_t len = (size_t)sqlite3_column_bytes(st, 2);

    if (lii_sq_head_read(q, sqlite3_column_blob(st, 1), (size_t)sqlite3_column_bytes(st, 1), seq, data, len, header, more) != 0)
        return 0;
    return (size_t)header->payload_len + header->tail_len == len && header->lane < q->locked.n_lanes && q->locked.lanes[header->lane].name;
}

/* Make the event as it was accepted. NULL with LI_OK: the row is damaged, and is put down to be set aside. */
static lii_sq_event *make_event(loader *l, sqlite3_stmt *st, li_status *status)
{
    lii_sq *q = l->q;
    uint64_t seq = (uint64_t)sqlite3_column_int64(st, 0);
    const char *data = sqlite3_column_blob(st, 2);
    size_t len = (size_t)sqlite3_column_bytes(st, 2);
    li_event_header header;
    lii_sq_event *e;
    uint32_t more;
    int is_cached;

    if (!read_event_row(q, st, &header, &more)) {
        *status = lii_buf_add(&l->damaged, &seq, sizeof seq);
        return NULL;
    }
    is_cached = q->locked.cached + len <= q->options.cache_bytes;
    e = lii_sq_event_new(q, &header, is_cached && len ? data : NULL, len ? data + header.payload_len : NULL);
    *status = e ? LI_OK : LI_E_NOMEM;
    if (e) {
        e->lost = (uint8_t)more;
        e->seq = seq;
        q->locked.cached += e->data ? len : 0;
    }
    return e;
}

/* Take over what has been counted since it was accepted. A damaged state costs the counters, not the event. */
static void take_state(const lii_sq *q, lii_sq_event *e, sqlite3_stmt *st, uint32_t *more)
{
    if (sqlite3_column_type(st, 3) == SQLITE_NULL)
        return;
    e->flags |= LII_SQ_STATE_ROW;
    if (lii_sq_state_read(q, sqlite3_column_blob(st, 3), (size_t)sqlite3_column_bytes(st, 3), e->seq, &e->header, more) == 0)
        e->lost = (uint8_t)*more;
}

/* Its times are of the wall clock, which may have gone back since: nothing was accepted in the future, and nothing waits longer
 * than it was to wait. A clock that is a little behind is there soon, and nothing is due before its time for it. */
static void keep_to_clock(uint64_t now_ms, li_event_header *h, uint32_t wait)
{
    enum { A_LITTLE_MS = 10000 };
    uint64_t wait_ms = wait ? (uint64_t)(wait - 1) * 1000 : h->due_ms > h->accepted_ms ? h->due_ms - h->accepted_ms : 0;

    if (h->due_ms > now_ms + A_LITTLE_MS && h->due_ms - now_ms - A_LITTLE_MS > wait_ms)
        h->due_ms = now_ms + wait_ms;
    if (h->accepted_ms > now_ms + A_LITTLE_MS)
        h->accepted_ms = now_ms;
}

/* Takes over an outcome that was resolved and not yet acked. A damaged one costs another run of the handler, not the event. With the
 * outcome 0, the row has the event's last error, which list.c reads. */
static li_status take_outcome(lii_sq *q, lii_sq_event *e, sqlite3_stmt *st)
{
    const char *record = sqlite3_column_blob(st, 6);
    size_t len = (size_t)sqlite3_column_bytes(st, 6);

    if (sqlite3_column_type(st, 4) != SQLITE_NULL)
        e->flags |= sqlite3_column_int(st, 4) ? LII_SQ_OUTCOME_ROW : LII_SQ_ERROR_ROW;
    if (sqlite3_column_int(st, 4) == 0)
        return LI_OK;
    if (!record || (uint32_t)sqlite3_column_int64(st, 5) != lii_crc(&q->crc, (uint32_t)e->seq, record, len))
        return LI_OK;
    e->record = lii_copy_text(&q->allocator, record, len);
    if (!e->record)
        return LI_E_NOMEM;
    e->record_len = (uint32_t)len;
    e->outcome = (uint8_t)sqlite3_column_int(st, 4);
    return LI_OK;
}

/* Reports the event's unique key and its order key. In a file of schema 1, its idempotency key is also only inside the event. */
static li_status take_key(lii_sq *q, const lii_sq_event *e, sqlite3_stmt *st)
{
    const char *data = sqlite3_column_blob(st, 2);
    li_status status;

    if (e->header.tail_len == 0)
        return LI_OK;
    if (q->schema_before == 1)
        return lii_sq_status(lii_sq_key_write(q, &e->header, data + e->header.payload_len));
    status = lii_sq_unique_key_tell(q, &e->header, data + e->header.payload_len);
    return status == LI_OK ? lii_sq_order_key_tell(q, &e->header, data + e->header.payload_len) : status;
}

/* Put the event into its lane, where it waits. */
static void put_into_lane(lii_sq *q, lii_sq_event *e)
{
    lii_sq_lane *lane = &q->locked.lanes[e->header.lane];
    size_t len = lii_sq_bytes(e);

    lane->bytes += len;
    q->locked.bytes += len;
    q->locked.events++;
    lii_sq_wait_locked(q, e);
}

static li_status take_row(loader *l, sqlite3_stmt *st)
{
    lii_sq *q = l->q;
    uint32_t more = 0;
    uint64_t parking_ms;
    li_status status;
    lii_sq_event *e;

    take_max(l, st);
    e = make_event(l, st, &status);
    if (!e)
        return status;
    take_state(q, e, st, &more);
    parking_ms = lii_sq_parking(e->header.due_ms);
    e->header.due_ms -= parking_ms;
    keep_to_clock(l->now_ms, &e->header, more >> 8);
    e->header.due_ms += parking_ms;
    if (l->dates)
        e->header.due_ms = lii_sq_due_by_date(e, l->offset_ms);
    lii_sq_unload_locked(q, e, l->now_ms);
    status = take_outcome(q, e, st);
    if (status == LI_OK)
        status = take_key(q, e, st);
    if (status == LI_OK && count_lost(l, e))
        status = write_state(l, e);
    if (status == LI_OK) {
        put_into_lane(q, e);
    } else {
        q->locked.cached -= e->data ? lii_sq_bytes(e) : 0;
        lii_sq_event_free(q, e);
    }
    return status;
}

static li_status each_row(lii_sq *q, const char *sql, li_status (*take)(loader *l, sqlite3_stmt *st), loader *l, li_error *err)
{
    li_status status = LI_OK;
    sqlite3_stmt *st;
    int rc;

    if (sqlite3_prepare_v2(q->db.writer, sql, -1, &st, NULL) != SQLITE_OK)
        return lii_sq_error(q, q->db.writer, "reading it", err);
    while (status == LI_OK && (rc = sqlite3_step(st)) != SQLITE_DONE) {
        if (rc != SQLITE_ROW)
            status = lii_sq_error(q, q->db.writer, "reading it", err);
        else if ((status = take(l, st)) == LI_E_NOMEM)
            lii_fail(err, status, LI_DETAIL_NONE, q->path, LI_Z, "out of memory for the events of %s", q->path);
        else if (status != LI_OK && status != LI_E_CORRUPT)
            lii_sq_error(q, q->db.writer, "opening it", err);
        else if (status != LI_OK)
            lii_fail(err, status, LI_DETAIL_SQLITE_DAMAGED, q->path, LI_Z,
                     "%s: a stored function name is damaged; nothing was changed. See: lambdainvoke queue check FILE", q->path);
    }
    sqlite3_finalize(st);
    return status;
}

static li_status take_lane(loader *l, sqlite3_stmt *st)
{
    uint64_t id = (uint64_t)sqlite3_column_int64(st, 0);
    li_slice name = lii_sq_column(st, 1);

    if (id > UINT32_MAX / 2 || (uint32_t)sqlite3_column_int64(st, 2) != lii_crc(&l->q->crc, (uint32_t)id, name.ptr, name.len))
        return LI_E_CORRUPT;
    return lii_sq_lane_load_locked(l->q, (uint32_t)id, name);
}

static void hold_lane(void *user, const lii_quarantined *row)
{
    loader *l = user;

    if (l->hold_status == LI_OK)
        l->hold_status = lii_sq_lane_hold_locked(l->q, row);
}

/* A quarantined row has only the number of its lane, so that number must keep its meaning. */
static li_status hold_quarantined_lanes(loader *l, li_error *err)
{
    lii_sq *q = l->q;

    if (lii_sq_quarantine_walk(q, q->db.writer, 0, SIZE_MAX, hold_lane, l) != LI_OK)
        return lii_sq_error(q, q->db.writer, "reading it", err);
    if (l->hold_status != LI_OK)
        return lii_fail(err, l->hold_status, LI_DETAIL_NONE, q->path, LI_Z, "out of memory for the events of %s", q->path);
    return LI_OK;
}

static li_status refuse_if_intact(loader *l, sqlite3_stmt *st)
{
    li_event_header header;

    return read_event_row(l->q, st, &header, &(uint32_t){ 0 }) ? LI_E_IO : LI_OK;
}

/* SQLite fills a short read with zeros and reports no error. Such a row must not be copied from the cache to the quarantine. */
static li_status confirm_damage(loader *l, li_error *err)
{
    li_status status = LI_OK;
    char sql[100];
    uint64_t seq;

    for (size_t at = 0; at < l->damaged.len && status == LI_OK; at += sizeof seq) {
        memcpy(&seq, l->damaged.data + at, sizeof seq);
        snprintf(sql, sizeof sql, "SELECT seq, head, data FROM event WHERE seq = %lld", (long long)seq);
        sqlite3_db_release_memory(l->q->db.writer);
        status = each_row(l->q, sql, refuse_if_intact, l, err);
    }
    if (status == LI_E_IO)
        return lii_fail(err, status, LI_DETAIL_SQLITE_FILE, l->q->path, LI_Z, "%s: a read has failed; check the disk, and start again", l->q->path);
    return status;
}

/* Damaged events move to the quarantine (quarantine.c). */
static li_status set_aside(loader *l)
{
    lii_sq *q = l->q;
    sqlite3_stmt *drops[] = { q->db.st.drop_events, q->db.st.drop_states, q->db.st.drop_outcomes };
    li_status status = LI_OK;
    size_t i, k;
    uint64_t seq;

    for (i = 0; i < l->damaged.len && status == LI_OK; i += sizeof seq) {
        memcpy(&seq, l->damaged.data + i, sizeof seq);
        sqlite3_bind_int64(q->db.st.aside, 1, (sqlite3_int64)seq);
        sqlite3_bind_int64(q->db.st.aside, 2, (sqlite3_int64)l->now_ms);
        sqlite3_bind_text(q->db.st.aside, 3, "sum", -1, SQLITE_STATIC);
        sqlite3_step(q->db.st.aside);
        status = lii_sq_status(sqlite3_reset(q->db.st.aside));
        for (k = 0; k < 3 && status == LI_OK; k++) {
            sqlite3_bind_int64(drops[k], 1, (sqlite3_int64)seq);
            sqlite3_bind_int64(drops[k], 2, (sqlite3_int64)seq);
            sqlite3_step(drops[k]);
            status = lii_sq_status(sqlite3_reset(drops[k]));
        }
    }
    return status;
}

static li_status load(loader *l, li_error *err)
{
    lii_sq *q = l->q;
    char opened[24];
    li_status status = read_marks(l);

    if (status != LI_OK)
        return lii_fail(err, status, LI_DETAIL_NONE, NULL, 0, "out of memory for the events of %s", q->path);
    if (lii_sq_run(q->db.writer, "BEGIN IMMEDIATE") != LI_OK || lii_sq_log_begin(q) != SQLITE_OK || lii_sq_steady_resume(q) != LI_OK)
        return lii_sq_error(q, q->db.writer, "opening it", err);
    l->now_ms = q->host->now_ms(q->host->engine);
    l->dates = lii_dates_of(q->host);
    if (l->dates)
        l->offset_ms = l->dates->offset_ms(q->host->engine);
    if (lii_sq_quarantine_open(q, l->now_ms, &l->n_intact) != LI_OK)
        return lii_sq_error(q, q->db.writer, "opening it", err);
    status = each_row(q, "SELECT id, name, sum FROM lane ORDER BY id", take_lane, l, err);
    if (status == LI_OK)
        status = each_row(q, "SELECT e.seq, e.head, e.data, s.head, o.outcome, o.sum, o.record FROM event e "
                             "LEFT JOIN state s ON s.seq = e.seq LEFT JOIN outcome o ON o.seq = e.seq ORDER BY e.seq",
                          take_row, l, err);
    if (status == LI_OK)
        status = confirm_damage(l, err);
    if (status == LI_OK) /* these rows can outlive their events, and a new event must not inherit one */
        status = each_row(q, "SELECT max(seq) FROM quarantine UNION ALL SELECT max(seq) FROM outcome", take_max, l, err);
    if (status != LI_OK)
        return status;
    pthread_mutex_unlock(&q->lock);      /* the host has a lock of its own, which is taken before ours */
    status = lii_sq_keys_tell(q);
    pthread_mutex_lock(&q->lock);
    if (status != LI_OK)
        return lii_fail(err, status, LI_DETAIL_NONE, NULL, 0, "the idempotency keys of %s: %s", q->path, li_strerror(status));
    snprintf(opened, sizeof opened, "%llu", (unsigned long long)q->opened + 1);
    if (set_aside(l) != LI_OK || lii_sq_meta_set(q->db.writer, "opened", opened, strlen(opened)) != LI_OK)
        return lii_sq_error(q, q->db.writer, "opening it", err);
    status = hold_quarantined_lanes(l, err);
    if (status != LI_OK)
        return status;
    if (lii_sq_run(q->db.writer, "COMMIT") != LI_OK)
        return lii_sq_error(q, q->db.writer, "opening it", err);
    lii_sq_lanes_loaded_locked(q);
    q->opened++;
    lii_sq_marks_begin(q);
    q->locked.next_seq = l->max_seq + 1;
    return LI_OK;
}

/* What an acceptance means from now on (REL-5). */
static void tell_mode(lii_sq *q)
{
    if (q->options.sync == LI_SYNC_FULL)
        snprintf(q->notes[1], sizeof q->notes[1], "sync=full: accepted events are synced to disk");
    else if (q->options.sync == LI_SYNC_INTERVAL)
        snprintf(q->notes[1], sizeof q->notes[1],
                 "sync=interval: a machine crash can lose the events accepted in the last %u ms",
                 (unsigned)q->options.sync_interval_ms);
    else
        snprintf(q->notes[1], sizeof q->notes[1],
                 "sync=none: a machine crash can lose the events accepted in about the last 30000 ms");
    lii_sq_note(q, q->notes[1]);
}

/* Reports to the host what loading the file has found. */
static void tell(loader *l)
{
    lii_sq *q = l->q;
    size_t i;

    tell_mode(q);
    for (i = 2; i < 4 && q->host->note; i++)
        if (q->notes[i][0])
            q->host->note(q->host->engine, LI_QUEUE_NOTE_WARNING, NULL, NULL, q->notes[i]);
    if (q->host->note && lii_sq_locking_is_exposed(&q->locking))
        q->host->note(q->host->engine, LI_QUEUE_NOTE_WARNING, NULL, NULL,
                      "this process must not open or copy the queue's files, or use them with a second copy of SQLite; "
                      "with this system or VFS, that drops their locks and can lose events");
    if (q->host->note && l->n_intact > 0)
        q->host->note(q->host->engine, LI_QUEUE_NOTE_WARNING, NULL, NULL,
                      "the quarantine has intact events; to run them, use: lambdainvoke jobs FILE restore --all");
    if (q->torn_frames > 0) {
        snprintf(q->notes[0], sizeof q->notes[0], "recovered: %llu frames at the end of the log were never committed",
                 (unsigned long long)q->torn_frames);
        lii_sq_note(q, q->notes[0]);
    }
    for (i = 0; i < l->damaged.len && q->host->note; i += sizeof(uint64_t))
        q->host->note(q->host->engine, LI_QUEUE_NOTE_QUARANTINED, NULL, NULL, "checksum mismatch");
    if (q->host->note && l->damaged.len > 0)
        q->host->note(q->host->engine, LI_QUEUE_NOTE_WARNING, NULL, NULL,
                      "damaged events will not run; to list them, use: lambdainvoke jobs FILE quarantine");
}

li_status lii_sq_load(lii_sq *q, li_error *err)
{
    uint32_t number;
    li_status status;
    loader l;

    memset(&l, 0, sizeof l);
    l.q = q;
    lii_buf_init(&l.damaged, &q->allocator);
    pthread_mutex_lock(&q->db.lock);
    pthread_mutex_lock(&q->lock);
    number = q->db.number;
    lii_sq_cache(q, LII_SQ_CACHE_ONCE_KB);
    status = load(&l, err);
    lii_sq_cache(q, LII_SQ_CACHE_KB);
    if (status != LI_OK) {
        lii_sq_run(q->db.writer, "ROLLBACK");
        q->db.number = number;
        lii_sq_events_end(q);
    }
    pthread_mutex_unlock(&q->lock);
    pthread_mutex_unlock(&q->db.lock);
    if (status == LI_OK)
        tell(&l);
    lii_buf_fini(&l.damaged);
    lii_free(&q->allocator, l.marks);
    return status;
}

static li_status read_data_once(lii_sq *q, lii_sq_event *e, char *out)
{
    sqlite3_stmt *st = q->read.event;
    size_t len = lii_sq_bytes(e);
    li_status status = LI_E_CORRUPT;
    li_event_header header;
    uint32_t more;
    int rc;

    pthread_mutex_lock(&q->read.lock);
    sqlite3_bind_int64(st, 1, (sqlite3_int64)e->seq);
    rc = sqlite3_step(st);
    if (rc == SQLITE_ROW && (size_t)sqlite3_column_bytes(st, 1) == len &&
        lii_sq_head_read(q, sqlite3_column_blob(st, 0), (size_t)sqlite3_column_bytes(st, 0), e->seq, sqlite3_column_blob(st, 1), len,
                         &header, &more) == 0) {
        if (len)
            memcpy(out, sqlite3_column_blob(st, 1), len);
        status = LI_OK;
    } else if (rc != SQLITE_ROW && rc != SQLITE_DONE) {
        status = lii_sq_read_status(rc);
    }
    sqlite3_reset(st);
    if (status != LI_OK)         /* so that the next read goes to the disk */
        sqlite3_db_release_memory(q->read.reader);
    pthread_mutex_unlock(&q->read.lock);
    return status;
}

/* A wrong row is read a second time, because SQLite fills a short read with zeros and reports no error. */
li_status lii_sq_read_data(lii_sq *q, lii_sq_event *e, char *out)
{
    li_status status = read_data_once(q, e, out);

    return status == LI_E_CORRUPT ? read_data_once(q, e, out) : status;
}
