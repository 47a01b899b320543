/* rows.h - the encoding of rows in which local streams and Kafka topics are stored (stream_store.c).
 *
 * A number has eight bytes, the lowest first. A text is its length plus one, or 0 for NULL, followed by its bytes. */
#ifndef LII_MAPPING_LOCAL_ROWS_H
#define LII_MAPPING_LOCAL_ROWS_H

#include "base/number.h"
#include "mapping/poller.h"

/* Processes cannot share a stream, because each has its own copy of the records. */
static inline int lii_streams_are_stored(li_engine *engine)
{
    int is_shared = lii_engine_is_shared(engine) || li_settings_is_shared(engine);
    int64_t is_asked_for = 0;

    if (lii_engine_is_durable(engine) && lii_store_is_given(engine) && !is_shared)
        return 1;
    li_config_get(engine, "local_sources.store", &is_asked_for);
    return is_asked_for != 0;
}

static inline void lii_row_add_number(lii_buf *row, uint64_t number)
{
    lii_buf_add_le(row, number, 8);
}

static inline void lii_row_add_text(lii_buf *row, li_slice text)
{
    lii_row_add_number(row, text.ptr ? text.len + 1 : 0);
    if (text.len > 0)
        lii_buf_add(row, text.ptr, text.len);
}

/* The readers consume the beginning of *row. If the row is too short, they set row->ptr to NULL. */
static inline li_slice lii_row_take(li_slice *row, uint64_t len)
{
    li_slice part = { row->ptr, (size_t)len };

    if (!row->ptr || len > row->len)
        return *row = (li_slice){ NULL, 0 };
    row->ptr += len;
    row->len -= (size_t)len;
    return part;
}

static inline uint64_t lii_row_number(li_slice *row)
{
    li_slice bytes = lii_row_take(row, 8);

    return lii_read_le(bytes.ptr, bytes.len);
}

static inline li_slice lii_row_text(li_slice *row)
{
    uint64_t len = lii_row_number(row);

    if (len == 0)
        return (li_slice){ NULL, 0 };
    return lii_row_take(row, len - 1);
}

#endif
