/* rows.c - the events of an execution as rows of the store.
 *
 * What a commit brings is one row, and its key is the number of its first event. While the last row is short, what
 * comes next joins it; but where other hosts add to the same history, rows that are there stay as they are. A short
 * first row is a part of the head, so that an execution that sleeps is one row: whoever opens the file pays for
 * each. */
#include "base/number.h"
#include "durable/live.h"

/* In front of the events of a row, each behind its length. Rows of older builds are one event, and begin with its
 * kind. */
enum { ROW_OF_EVENTS = 127, ROW_SHORT = 400 };

li_slice lii_event_table(const li_id *id, char out[LII_EVENT_TABLE])
{
    memcpy(out, "durable-", 8);
    li_id_format(id, out + 8);
    return lii_slice(out, LI_Z);
}

void lii_row_suffix(uint32_t n, char key[4])
{
    int i;

    for (i = 3; i >= 0; i--, n >>= 8)
        key[i] = (char)(n & 255);
}

static void add(lii_buf *out, li_slice event)
{
    char len[4];

    if (!lii_event_is_stored(event))
        return;
    lii_row_suffix((uint32_t)event.len, len);
    lii_buf_add(out, len, sizeof len);
    lii_buf_add(out, event.ptr, event.len);
}

lii_row lii_row_write(const lii_execution *x, const lii_events *events, int may_join, lii_buf *out)
{
    size_t at = 0;
    size_t len = 1;
    size_t more = events->rows.len;
    const lii_past *past;
    lii_row row = x->row;
    li_slice event;

    for (past = *x->unwritten; past; past = past->next)
        more += past->len;
    if (!may_join || !row.first || row.len + more > ROW_SHORT) {
        row.first = *x->unwritten;
        row.number = x->n_written;
        row.is_in_head = may_join && row.number == 0 && more <= ROW_SHORT;
    }
    lii_buf_add_byte(out, ROW_OF_EVENTS);
    for (past = row.first; past; past = past->next) {
        if (past == *x->unwritten)
            len = out->len;
        add(out, lii_slice(past->bytes, past->len));
    }
    if (!*x->unwritten)
        len = out->len;
    while (lii_events_next(events, &at, &event))
        add(out, event);
    row.len = out->len > len ? (uint32_t)out->len : 0; /* 0: nothing new is stored */
    return row;
}

void lii_row_of_head(const lii_execution *x, lii_buf *out)
{
    const lii_past *past = x->first;
    uint32_t n = 0;

    lii_buf_add_byte(out, ROW_OF_EVENTS);
    for (; n < x->n_in_head; past = past->next) {
        li_slice event = lii_slice(past->bytes, past->len);

        add(out, event);
        if (lii_event_is_stored(event))
            n++;
    }
}

li_status lii_row_read(lii_execution *x, li_slice row)
{
    lii_row last = { .number = x->n_events, .len = (uint32_t)row.len };
    lii_past **first = x->last;
    li_status status = row.len > 1 ? LI_OK : LI_E_CORRUPT;
    size_t at, len;

    if (row.len == 0 || row.ptr[0] != ROW_OF_EVENTS)
        status = lii_execution_add(x, row);
    else
        for (at = 1; status == LI_OK && at < row.len; at += len) {
            if (row.len - at >= 4)
                len = (uint32_t)lii_read_be(row.ptr + at, 4);
            else
                len = row.len;
            at += 4;
            if (at <= row.len && len <= row.len - at)
                status = lii_execution_add(x, lii_slice(row.ptr + at, len));
            else
                status = LI_E_CORRUPT;
        }
    last.first = *first;
    x->row = last;
    x->unwritten = x->last;
    x->n_written = x->n_events;
    return status;
}
