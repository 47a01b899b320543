/* export.c - exports the contents of the database as JSON lines, while hosts go on using it. It reads every
 * version of the tables, and upgrades none. The events with an order key come last, each key's in their order. */
#include <string.h>

#include "base/format/lines.h"
#include "storage/postgres/postgres.h"

typedef struct exporter {
    lii_pg *q;
    lii_buf line;
    li_status (*write)(void *user, const char *text, size_t text_len);
    void *user;
} exporter;

static li_status write_line(exporter *x)
{
    if (x->line.status != LI_OK)
        return x->line.status;
    return x->write(x->user, x->line.data, x->line.len);
}

static li_status one_event(exporter *x, const PGresult *result, int row)
{
    li_slice payload = lii_pg_bytes(result, row, 8);
    li_slice tail = lii_pg_bytes(result, row, 9);
    lii_line_event line;
    li_event_header h;

    memset(&h, 0, sizeof h);
    memset(&line, 0, sizeof line);
    memcpy(h.id.bytes, lii_pg_bytes(result, row, 1).ptr, sizeof h.id.bytes);
    h.accepted_ms = lii_pg_number(result, row, 2);
    h.due_ms = lii_pg_number(result, row, 3);
    h.starts = (uint8_t)lii_pg_number(result, row, 4);
    h.function_failures = (uint8_t)lii_pg_number(result, row, 5);
    h.system_failures = (uint16_t)lii_pg_number(result, row, 6);
    h.payload_len = (uint32_t)payload.len;
    h.tail_len = (uint32_t)tail.len;
    line.header = &h;
    line.sequence = lii_pg_number(result, row, 0);
    line.lane = lii_pg_bytes(result, row, 11);
    line.payload = payload.ptr;
    line.tail = tail.ptr;
    line.outcome = (int32_t)lii_pg_number(result, row, 7);
    if (line.outcome)
        line.record = lii_pg_bytes(result, row, 10);
    lii_line_event_write(&x->line, &line);
    return write_line(x);
}

/* Each page is a transaction of its own, because a long one would keep VACUUM from removing finished events. The next page
 * begins after the bytes and the number in the last two columns. */
static li_status each_event(exporter *x, int sql, li_error *err)
{
    enum { AT_OPTIONS, AT_PAGE, N_CALLS };
    enum { ORDER_KEY = 12, POSITION = 13 };
    PGresult *results[N_CALLS];
    lii_pg_call calls[N_CALLS];
    PGresult *previous = NULL;
    li_status status;
    int rows = 0;

    lii_pg_call_init(&calls[AT_OPTIONS], LII_PG_OPTIONS);
    do {
        li_slice order_key = previous ? lii_pg_bytes(previous, rows - 1, ORDER_KEY) : LII_S("");

        lii_pg_call_init(&calls[AT_PAGE], sql);
        lii_pg_add_bytes(&calls[AT_PAGE], order_key.ptr, order_key.len);
        lii_pg_add_number(&calls[AT_PAGE], previous ? lii_pg_number(previous, rows - 1, POSITION) : 0);
        status = lii_pg_ask(x->q, &x->q->keep, calls, N_CALLS, results, err);
        PQclear(results[AT_OPTIONS]);
        PQclear(previous);
        previous = results[AT_PAGE];
        rows = status == LI_OK ? PQntuples(previous) : 0;
        for (int i = 0; i < rows && status == LI_OK; i++)
            status = one_event(x, previous, i);
    } while (rows > 0 && status == LI_OK);
    PQclear(previous);
    return status;
}

static li_status one_message(void *user, li_slice key, li_slice value)
{
    exporter *x = user;

    lii_line_setting_write(&x->line, LII_S("message"), key, value);
    return write_line(x);
}

static li_status each_setting(exporter *x, li_error *err)
{
    PGresult *result;
    lii_pg_call call;
    li_status status;
    int i;

    lii_pg_call_init(&call, LII_PG_EXPORT_SETTINGS);
    status = lii_pg_ask(x->q, &x->q->keep, &call, 1, &result, err);
    for (i = 0; status == LI_OK && i < PQntuples(result); i++) {
        if (lii_slice_is(lii_pg_bytes(result, i, 0), LII_LINES_IMPORTED))
            continue;
        lii_line_setting_write(&x->line, lii_pg_bytes(result, i, 0), lii_pg_bytes(result, i, 1),
                               lii_pg_bytes(result, i, 2));
        status = write_line(x);
    }
    lii_pg_clear(&result, 1);
    return status;
}

li_status li_postgres_export(const char *uri, size_t uri_len,
                             li_status (*write)(void *user, const char *text, size_t text_len), void *user,
                             li_error *err)
{
    exporter x;
    li_status status;

    memset(&x, 0, sizeof x);
    x.write = write;
    x.user = user;
    status = lii_pg_open(lii_slice(uri, uri_len), NULL, 0, &x.q, err);
    if (status != LI_OK)
        return status;
    lii_buf_init(&x.line, &x.q->allocator);
    status = each_event(&x, LII_PG_EXPORT, err);
    if (status == LI_OK && x.q->version >= LII_PG_HAS_TENANTS)
        status = each_event(&x, LII_PG_EXPORT_ORDERED, err);
    if (status == LI_OK)
        status = each_setting(&x, err);
    if (status == LI_OK && x.q->version >= LII_PG_HAS_MESSAGES)
        status = lii_pg_messages_export(x.q, one_message, &x, err);
    lii_buf_fini(&x.line);
    lii_pg_release(x.q);
    return status;
}
