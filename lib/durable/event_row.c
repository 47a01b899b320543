/* event_row.c - the stored form of a history event, and a buffer of events that are about to be committed. */
#include <stddef.h>

#include "durable/execution.h"

/* A row has the kind, seven numbers of 7 bits a byte, and texts behind their length and one. The last number is that of
 * the texts and one; rows of older builds have 0 there, and ten of them */

enum { NUMBERS = 7, TEXTS = 12, OLD_TEXTS = 10, NUMBER_MOST = 10 };
_Static_assert(offsetof(li_durable_event, client_context) ==
                   offsetof(li_durable_event, id) + (TEXTS - 1) * sizeof(li_slice),
               "an event's texts stand together");

static li_slice *texts_of(const li_durable_event *e)
{
    return (li_slice *)((uintptr_t)e + offsetof(li_durable_event, id));
}

static char *write_number(char *at, uint64_t n)
{
    for (; n >= 128; n >>= 7)
        *at++ = (char)(n | 128);
    *at++ = (char)n;
    return at;
}

static inline int read_number(const char **at, const char *end, uint64_t *n)
{
    int shift = 0;

    if (*at < end && (unsigned char)**at < 128) { /* most are 0, or short */
        *n = (unsigned char)*(*at)++;
        return 0;
    }
    for (*n = 0; *at < end && shift < 64; shift += 7) {
        unsigned char byte = (unsigned char)*(*at)++;

        *n |= (uint64_t)(byte & 127) << shift;
        if (byte < 128)
            return 0;
    }
    return -1;
}

static size_t most_of(const li_durable_event *e)
{
    size_t most = 1 + (NUMBERS + TEXTS) * NUMBER_MOST;
    int i;

    for (i = 0; i < TEXTS; i++)
        most += texts_of(e)[i].len;
    return most;
}

static char *write_row(char *at, const li_durable_event *e)
{
    const li_slice *text = texts_of(e);
    const li_slice *end = text + TEXTS;

    while (end > text && !end[-1].ptr)
        end--;
    *at++ = (char)e->kind;
    at = write_number(at, e->time_ms);
    at = write_number(at, e->start_ms);
    at = write_number(at, e->seconds);
    at = write_number(at, e->heartbeat_s);
    at = write_number(at, e->attempt);
    at = write_number(at, e->flags);
    at = write_number(at, (uint64_t)(end - text) + 1);
    for (; text < end; text++) {
        if (!text->ptr) {
            *at++ = 0;
            continue;
        }
        at = write_number(at, text->len + 1);
        if (text->len > 0)
            memcpy(at, text->ptr, text->len);
        at += text->len;
    }
    return at;
}

int lii_event_row_read(li_slice row, li_durable_event *e)
{
    const char *at = row.ptr;
    const char *end = row.ptr + row.len;
    li_slice *text = texts_of(e);
    uint64_t numbers[NUMBERS], len, n;
    int i;

    memset(e, 0, sizeof *e);
    e->size = sizeof *e;
    if (at == end)
        return -1;
    e->kind = (unsigned char)*at++;
    for (i = 0; i < NUMBERS; i++)
        if (read_number(&at, end, &numbers[i]) != 0)
            return -1;
    e->time_ms = numbers[0];
    e->start_ms = numbers[1];
    e->seconds = numbers[2];
    e->heartbeat_s = numbers[3];
    e->attempt = (uint32_t)numbers[4];
    e->flags = (uint32_t)numbers[5];
    n = numbers[6] ? numbers[6] - 1 : OLD_TEXTS;
    for (; n > 0 && n <= TEXTS; n--, text++) {
        if (read_number(&at, end, &len) != 0 || (len > 0 && len - 1 > (uint64_t)(end - at)))
            return -1;
        if (len == 0)
            continue;
        *text = lii_slice(at, (size_t)len - 1);
        at += len - 1;
    }
    if (n == 0 && at == end)
        return 0;
    return -1;
}

int lii_event_row_look(li_slice row, uint32_t *flags, li_slice *id)
{
    const char *at = row.ptr + 1;
    const char *end = row.ptr + row.len;
    uint64_t n = 0;
    int i;

    for (i = 0; i < NUMBERS; i++) {
        if (i == NUMBERS - 1)
            *flags = (uint32_t)n;
        if (read_number(&at, end, &n) != 0)
            return -1;
    }
    if (n == 1 || read_number(&at, end, &n) != 0 || n == 0 || n - 1 > (uint64_t)(end - at))
        return -1;
    *id = lii_slice(at, (size_t)n - 1);
    return 0;
}

/* An event that was written as this row has its texts there. */
void lii_event_point_texts(li_durable_event *e, li_slice row)
{
    li_slice *first = texts_of(e);
    li_slice *text = first + TEXTS;
    const char *end = row.ptr + row.len;
    size_t n;

    while (text > first && !text[-1].ptr)
        text--;
    while (text-- > first) {
        if (text->ptr)
            text->ptr = end -= text->len;
        for (n = text->ptr ? text->len + 1 : 0; n >= 128; n >>= 7)
            end--;
        end--;
    }
}

void lii_event_row_write(lii_buf *out, const li_durable_event *e)
{
    if (lii_buf_reserve(out, most_of(e)) == LI_OK)
        out->len = (size_t)(write_row(out->data + out->len, e) - out->data);
}

void lii_events_init(lii_events *events, const li_allocator *allocator)
{
    lii_buf_init(&events->rows, allocator);
    events->rows.data = events->few;
    events->rows.cap = sizeof events->few;
    events->n = 0;
}

void lii_events_fini(lii_events *events)
{
    if (events->rows.data != events->few)
        lii_buf_fini(&events->rows);
}

static li_status make_room(lii_events *events, size_t more)
{
    lii_buf *rows = &events->rows;
    size_t len = rows->len;

    if (more <= rows->cap - len)
        return rows->status;
    if (rows->data != events->few)
        return lii_buf_reserve(rows, more);
    rows->data = NULL;
    rows->len = rows->cap = 0;
    if (lii_buf_reserve(rows, len + more) != LI_OK)
        return rows->status;
    memcpy(rows->data, events->few, len);
    rows->len = len;
    return LI_OK;
}

li_durable_event *lii_event_begin(lii_events *events, int32_t kind, uint64_t now_ms)
{
    events->last = (li_durable_event){ .size = sizeof events->last, .kind = kind, .time_ms = now_ms };
    return &events->last;
}

li_status lii_event_end(lii_events *events)
{
    lii_buf *rows = &events->rows;
    size_t len;
    char *at;

    if (make_room(events, sizeof len + most_of(&events->last)) != LI_OK)
        return rows->status;
    at = rows->data + rows->len + sizeof len;
    len = (size_t)(write_row(at, &events->last) - at);
    memcpy(rows->data + rows->len, &len, sizeof len);
    rows->len += sizeof len + len;
    events->n++;
    return LI_OK;
}

li_status lii_events_add(lii_events *events, const li_durable_event *event)
{
    events->last = *event;
    return lii_event_end(events);
}

int lii_events_next(const lii_events *events, size_t *at, li_slice *row)
{
    if (*at >= events->rows.len)
        return 0;
    memcpy(&row->len, events->rows.data + *at, sizeof row->len);
    row->ptr = events->rows.data + *at + sizeof row->len;
    *at += sizeof row->len + row->len;
    return 1;
}
