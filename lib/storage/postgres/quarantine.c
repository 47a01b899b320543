/* quarantine.c - reads the table `aside` for `lambdainvoke jobs`. take.c moves a row there only if its checksum is
 * wrong, so a row is intact only after an administrator has repaired it. */
#include "storage/postgres/postgres.h"

static li_status count_aside(void *self, uint64_t *n)
{
    PGresult *result;
    lii_pg_call call;
    li_status status;

    lii_pg_call_init(&call, LII_PG_COUNT_ASIDE);
    status = lii_pg_search(self, &call, &result);
    if (status == LI_OK)
        *n = lii_pg_number(result, 0, 0);
    PQclear(result);
    return status;
}

static lii_quarantined read_aside(const lii_pg *q, const PGresult *result, int i)
{
    lii_quarantined row = { .row = lii_pg_number(result, i, 0), .lane = lii_pg_bytes(result, i, 2) };
    li_slice payload = lii_pg_bytes(result, i, 8);
    li_slice tail = lii_pg_bytes(result, i, 9);
    li_event_header *h = &row.event.header;
    uint32_t sum;

    row.at_ms = lii_pg_from_db(q, lii_pg_number(result, i, 1));
    memcpy(h->id.bytes, lii_pg_bytes(result, i, 3).ptr, sizeof h->id.bytes);
    h->accepted_ms = lii_pg_from_db(q, lii_pg_number(result, i, 4));
    h->due_ms = lii_pg_from_db(q, lii_pg_number(result, i, 5) % (uint64_t)LII_PG_PARKED);
    h->function_failures = (uint8_t)lii_pg_number(result, i, 6);
    h->payload_len = (uint32_t)payload.len;
    h->tail_len = (uint32_t)tail.len;
    row.event.payload = payload.ptr;
    row.event.tail = tail.ptr;
    sum = lii_pg_sum(q, &h->id, payload.ptr, h->payload_len, tail.ptr, h->tail_len);
    row.is_intact = row.lane.len > 0 && (PQgetisnull(result, i, 7) || (uint32_t)lii_pg_number(result, i, 7) == sum);
    return row;
}

static li_status list_aside(void *self, uint64_t after, size_t max, lii_quarantined_visitor each, void *user)
{
    PGresult *result;
    lii_pg_call call;
    li_status status;

    lii_pg_call_init(&call, LII_PG_LIST_ASIDE);
    lii_pg_add_number(&call, after);
    lii_pg_add_number(&call, max);
    status = lii_pg_search(self, &call, &result);
    for (int i = 0; status == LI_OK && i < PQntuples(result); i++) {
        lii_quarantined row = read_aside(self, result, i);

        each(user, &row);
    }
    PQclear(result);
    return status;
}

static li_status remove_aside(void *self, const uint64_t *rows, size_t n)
{
    lii_pg *q = self;
    PGresult *result = NULL;
    lii_pg_call call;
    li_status status;
    lii_buf keys;

    lii_buf_init(&keys, &q->allocator);
    lii_pg_array_begin(&keys, LII_PG_INT8);
    for (size_t i = 0; i < n; i++)
        lii_pg_array_add_number(&keys, rows[i]);
    lii_pg_call_init(&call, LII_PG_REMOVE_ASIDE);
    lii_pg_add_array(&call, &keys);
    status = keys.status == LI_OK ? lii_pg_search(q, &call, &result) : keys.status;
    PQclear(result);
    lii_buf_fini(&keys);
    return status;
}

lii_quarantine lii_pg_quarantine(lii_pg *q)
{
    return (lii_quarantine){ count_aside, list_aside, remove_aside, q };
}
