/* dates.c - moves the events that wait for a date, after the host's wall clock has stepped. The engine calls it
 * (engine/event/dated.c), and starts no event meanwhile, so it handles many rows with each statement. */
#include <string.h>

#include "storage/postgres/postgres.h"

static li_status ask_with_plans(lii_pg *q, const lii_pg_call *call, PGresult **result)
{
    lii_pg_call calls[2];
    PGresult *results[2];
    li_status status;

    lii_pg_call_init(&calls[0], LII_PG_OPTIONS);
    calls[1] = *call;
    status = lii_pg_ask(q, &q->take, calls, 2, results, NULL);
    PQclear(results[0]);
    *result = results[1];
    return status;
}

/* The rows are those of LII_PG_UNTRIED. */
static li_status move_to_dates(lii_pg *q, const PGresult *rows, int64_t offset_ms)
{
    PGresult *result = NULL;
    li_status status = LI_E_NOMEM;
    lii_buf arrays[2];
    lii_pg_call call;

    lii_buf_init(&arrays[0], &q->allocator);
    lii_buf_init(&arrays[1], &q->allocator);
    lii_pg_arrays_begin(arrays, "nn");
    for (int i = 0; i < PQntuples(rows); i++) {
        li_slice tail = lii_pg_bytes(rows, i, 2);
        uint64_t date_ms = lii_tail_date(tail.ptr, (uint32_t)tail.len);

        if (date_ms == 0)
            continue;
        lii_pg_array_add_number(&arrays[0], lii_pg_number(rows, i, 1));
        lii_pg_array_add_number(&arrays[1], lii_pg_to_db(q, lii_shift_ms(date_ms, -offset_ms)));
    }
    lii_pg_call_init(&call, LII_PG_SET_DUE);
    lii_pg_add_array(&call, &arrays[0]);
    lii_pg_add_array(&call, &arrays[1]);
    if (arrays[0].status == LI_OK && arrays[1].status == LI_OK)
        status = ask_with_plans(q, &call, &result);
    PQclear(result);
    lii_pg_end_free(arrays);
    return status;
}

/* Moves the next events whose IDs are above *after, which it advances. LI_E_NOT_FOUND: there are no more. */
static li_status move_next_rows(lii_pg *q, li_id *after, int64_t offset_ms)
{
    PGresult *rows;
    lii_pg_call call;
    li_status status;

    lii_pg_call_init(&call, LII_PG_UNTRIED);
    lii_pg_add_bytes(&call, after->bytes, sizeof after->bytes);
    status = ask_with_plans(q, &call, &rows);
    if (status == LI_OK && PQntuples(rows) == 0)
        status = LI_E_NOT_FOUND;
    if (status == LI_OK) {
        memcpy(after->bytes, lii_pg_bytes(rows, PQntuples(rows) - 1, 0).ptr, sizeof after->bytes);
        status = move_to_dates(q, rows, offset_ms);
    }
    PQclear(rows);
    return status;
}

/* A suspend also changes the difference to the database's clock, and the keeper may not have measured that yet. */
li_status lii_pg_follow_dates(void *self, int64_t offset_ms)
{
    lii_pg *q = self;
    li_id after = { { 0 } };
    li_status status;

    pthread_mutex_lock(&q->take.lock);
    status = lii_pg_ask_clock(q, &q->take);
    while (status == LI_OK)
        status = move_next_rows(q, &after, offset_ms);
    pthread_mutex_unlock(&q->take.lock);
    pthread_mutex_lock(&q->lock);
    for (size_t i = 0; i < q->locked.n_lanes; i++) {
        q->locked.lanes[i].from_start_ms = 0;
        q->locked.lanes[i].next_due = 0;
    }
    pthread_mutex_unlock(&q->lock);
    return status == LI_E_NOT_FOUND ? LI_OK : status;
}
