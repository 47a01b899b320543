/* list.c - lists and counts what is in the queue. The order and the counters are in memory. Payloads and last errors are
 * read from the file, one row at a time and without the queue's lock, so that the workers go on. */
#include <string.h>

#include "base/room.h"
#include "storage/sqlite/sqlite.h"

/* Takes the lock, and returns the lane's events or NULL. */
static const lii_event_set *lock_lane(lii_sq *q, uint32_t number)
{
    pthread_mutex_lock(&q->lock);
    return number < q->locked.n_lanes ? &q->locked.lanes[number].events : NULL;
}

void lii_sq_each(void *self, uint32_t number, int32_t (*each)(void *user, const li_event_header *header, int32_t is_leased),
                 void *user)
{
    lii_sq *q = self;
    const lii_event_set *events = lock_lane(q, number);
    const lii_set_node *node = events ? lii_set_after(events, (li_queue_cursor){ 0, 0 }) : NULL;

    while (node && each(user, lii_set_header(node), node->kind == LII_SET_LEASED) == 0)
        node = lii_set_after(events, lii_set_position(node));
    pthread_mutex_unlock(&q->lock);
}

void lii_sq_stats(void *self, uint32_t number, li_queue_stats *stats)
{
    lii_sq *q = self;
    li_queue_stats s = { sizeof s, 0, 0, 0, 0 };

    pthread_mutex_lock(&q->lock);
    if (number == UINT32_MAX) {
        s.pending = q->locked.events - q->locked.n_putting - q->locked.n_leased;
        s.leased = q->locked.n_leased;
        s.bytes = q->locked.bytes;
    } else if (number < q->locked.n_lanes) {
        const lii_sq_lane *lane = &q->locked.lanes[number];

        s.pending = lii_set_n_waiting(&lane->events);
        s.leased = lane->leased.count;
        s.bytes = lane->bytes;
        if (lane->events.count > 0 && lii_stats_want_oldest(stats))
            s.oldest_accepted_ms = lii_set_oldest_ms(&lane->events);
    }
    pthread_mutex_unlock(&q->lock);
    lii_options_write(stats, &s, sizeof s);
}

li_status lii_sq_count(void *self, uint32_t number, uint64_t now_ms, li_queue_counts *counts)
{
    lii_sq *q = self;
    const lii_event_set *events = lock_lane(q, number);

    if (events)
        lii_set_count(events, now_ms, counts);
    pthread_mutex_unlock(&q->lock);
    return LI_OK;
}

/* ---- events with their payloads */

/* A copy of what memory has of an event, which may end once the lock is open. */
typedef struct seen {
    li_event_header header;
    uint64_t seq;
    int is_leased;
} seen;

static seen see_locked(const lii_set_node *node)
{
    return (seen){ *lii_set_header(node), node->sequence, node->kind == LII_SET_LEASED };
}

/* The columns are head, data, and the sum and text of the last error. Returns LI_E_NOT_FOUND if the row is damaged; the
 * next take sets it aside. */
static li_status visit_row(const lii_sq *q, sqlite3_stmt *st, const seen *event, li_queue_visitor each, void *user)
{
    const char *data = sqlite3_column_blob(st, 1);
    size_t len = (size_t)sqlite3_column_bytes(st, 1);
    li_queue_entry entry = { .size = sizeof entry, .header = event->header, .is_leased = event->is_leased };
    li_event_header stored;
    uint32_t more;

    if (len != (size_t)event->header.payload_len + event->header.tail_len ||
        lii_sq_head_read(q, sqlite3_column_blob(st, 0), (size_t)sqlite3_column_bytes(st, 0), event->seq, data, len, &stored, &more) != 0)
        return LI_E_NOT_FOUND;
    entry.payload = lii_piece(data ? data : "", event->header.payload_len);
    entry.tail = entry.payload.ptr + entry.payload.len;
    entry.error.ptr = sqlite3_column_blob(st, 3);
    entry.error.len = (size_t)sqlite3_column_bytes(st, 3);
    if ((uint32_t)sqlite3_column_int64(st, 2) != lii_crc(&q->crc, (uint32_t)event->seq, entry.error.ptr, entry.error.len))
        entry.error.len = 0;
    each(user, &entry);
    return LI_OK;
}

/* Returns LI_E_NOT_FOUND if the event has ended since it was seen. */
static li_status visit(lii_sq *q, const seen *event, li_queue_visitor each, void *user)
{
    sqlite3_stmt *st = q->read.entry;
    li_status status;
    int rc;

    pthread_mutex_lock(&q->read.lock);
    sqlite3_bind_int64(st, 1, (sqlite3_int64)event->seq);
    rc = sqlite3_step(st);
    if (rc == SQLITE_ROW)
        status = visit_row(q, st, event, each, user);
    else
        status = rc == SQLITE_DONE ? LI_E_NOT_FOUND : lii_sq_read_status(rc);
    sqlite3_reset(st);
    pthread_mutex_unlock(&q->read.lock);
    return status;
}

li_status lii_sq_get(void *self, uint32_t number, const li_id *id, li_queue_visitor each, void *user)
{
    lii_sq *q = self;
    const lii_event_set *events = lock_lane(q, number);
    const lii_set_node *node = events ? lii_set_find(events, id) : NULL;
    seen event;

    if (node)
        event = see_locked(node);
    pthread_mutex_unlock(&q->lock);
    if (!node)
        return LI_E_NOT_FOUND;
    if (event.header.function_failures > 0) /* its last error may still wait for a commit */
        lii_sq_flush(q);
    return visit(q, &event, each, user);
}

/* Copies up to max events after the cursor, and moves it. */
static size_t see_page(lii_sq *q, uint32_t number, int32_t state, uint64_t now_ms, li_queue_cursor *cursor, size_t max, seen *page)
{
    const lii_event_set *events = lock_lane(q, number);
    const lii_set_node *node;
    size_t n = 0;

    while (events && n < max && (node = lii_set_after_in(events, state, now_ms, *cursor)) != NULL) {
        page[n++] = see_locked(node);
        *cursor = lii_set_position(node);
    }
    pthread_mutex_unlock(&q->lock);
    return n;
}

/* Events that end meanwhile leave gaps, which further ones fill. A page that has reached the end stops there, or it would
 * follow the workers through a backlog. */
li_status lii_sq_list(void *self, uint32_t number, int32_t state, uint64_t now_ms, li_queue_cursor *cursor, size_t max,
                      li_queue_visitor each, void *user)
{
    lii_sq *q = self;
    seen *page = lii_calloc(&q->allocator, max, sizeof *page);
    li_status status = page ? LI_OK : LI_E_NOMEM;
    int has_more = 1;

    while (status == LI_OK && max > 0 && has_more) {
        size_t n = see_page(q, number, state, now_ms, cursor, max, page);

        has_more = n == max;
        if (n > 0 && (state == LI_JOB_RETRYING || state == LI_JOB_RUNNING)) /* as in lii_sq_get */
            lii_sq_flush(q);
        for (size_t i = 0; i < n && status == LI_OK; i++) {
            status = visit(q, &page[i], each, user);
            if (status == LI_OK)
                max--;
            if (status == LI_E_NOT_FOUND)
                status = LI_OK;
        }
    }
    lii_free(&q->allocator, page);
    return status;
}
