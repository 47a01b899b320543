/* export_order.c - lets an export list the jobs of each order key in their order. inspect.c calls it.
 *
 * An import takes that order from the order of the lines. The engine takes it from LI_TAIL_ORDER_PLACE, and if two
 * threads send at once, the job with the later place may get the earlier row. An export then swaps the two. */
#include <stdlib.h>

#include "storage/sqlite/sqlite.h"

typedef struct placed_row {
    int64_t seq;
    uint64_t place;
} placed_row;

static int compare_placed_seqs(const void *left, const void *right)
{
    const placed_row *a = left;
    const placed_row *b = right;

    if (a->seq == b->seq)
        return 0;
    return a->seq < b->seq ? -1 : 1;
}

static int compare_places(const void *left, const void *right)
{
    const placed_row *a = left;
    const placed_row *b = right;

    if (a->place == b->place)
        return compare_placed_seqs(left, right);
    return a->place < b->place ? -1 : 1;
}

void lii_sq_export_order_init(lii_sq_export_order *order, const li_allocator *allocator)
{
    lii_buf_init(&order->by_seq, allocator);
    lii_buf_init(&order->by_place, allocator);
}

/* The columns are seq, head and data. */
static void note_placed_row(lii_sq_export_order *order, const lii_sq *q, sqlite3_stmt *st)
{
    placed_row row = { sqlite3_column_int64(st, 0), 0 };
    li_slice head = lii_sq_column(st, 1);
    li_slice data = lii_sq_column(st, 2);
    li_event_header header;
    li_slice place;
    uint32_t more;

    if (lii_sq_head_read(q, (const void *)head.ptr, head.len, (uint64_t)row.seq, data.ptr, data.len, &header, &more))
        return;
    if ((uint64_t)header.payload_len + header.tail_len != data.len)
        return;
    place = lii_tail_seek(data.ptr + header.payload_len, header.tail_len, LI_TAIL_ORDER_PLACE);
    if (place.len != sizeof row.place)
        return;
    memcpy(&row.place, place.ptr, place.len);
    lii_buf_add(&order->by_seq, &row, sizeof row);
    lii_buf_add(&order->by_place, &row, sizeof row);
}

/* The export itself reports damage. The rows behind it stay in the order of acceptance. */
li_status lii_sq_export_order_read(lii_sq_export_order *order, const lii_sq *q, sqlite3 *db)
{
    sqlite3_stmt *st = NULL;
    int rc = sqlite3_prepare_v2(db, "SELECT seq, head, data FROM event ORDER BY seq", -1, &st, NULL);

    while (rc == SQLITE_OK && sqlite3_step(st) == SQLITE_ROW)
        note_placed_row(order, q, st);
    sqlite3_finalize(st);
    if (order->by_seq.status != LI_OK || order->by_place.status != LI_OK)
        return LI_E_NOMEM;
    if (order->by_place.len > 0)
        qsort(order->by_place.data, order->by_place.len / sizeof(placed_row), sizeof(placed_row), compare_places);
    return LI_OK;
}

int64_t lii_sq_export_order_swap(const lii_sq_export_order *order, int64_t seq)
{
    const placed_row *by_seq = (const void *)order->by_seq.data;
    const placed_row *by_place = (const void *)order->by_place.data;
    const placed_row wanted = { seq, 0 };
    size_t n = order->by_seq.len / sizeof wanted;
    const placed_row *found = n > 0 ? bsearch(&wanted, by_seq, n, sizeof wanted, compare_placed_seqs) : NULL;

    return found ? by_place[found - by_seq].seq : seq;
}

void lii_sq_export_order_fini(lii_sq_export_order *order)
{
    lii_buf_fini(&order->by_seq);
    lii_buf_fini(&order->by_place);
}
