/* outcome.c - finds the state of an event that another host may have run, for li_event_outcome.
 *
 * A success leaves no row, which keeps the usual case cheap. Every other end leaves one in the table `failure`, in the
 * transaction that deletes the event. An event that is in neither table has therefore succeeded, unless that table has
 * lost rows since the event was accepted. */
#include "storage/postgres/postgres.h"

li_status lii_pg_find(void *self, uint32_t number, const li_id *id, uint64_t accepted_ms, li_outcome *outcome)
{
    lii_pg *q = self;
    PGresult *result = NULL;
    uint64_t least_ms, most_ms;
    lii_pg_call call;
    li_status status;
    uint32_t lane;

    lii_pg_flush(q); /* its put may still be waiting */
    if (lii_pg_is_held(q, id))
        return LI_OK;
    status = lii_pg_current_id(q, number, &lane);
    if (status != LI_OK)
        return status;
    lii_pg_db_range(q, accepted_ms, &least_ms, &most_ms);
    lii_pg_call_init(&call, LII_PG_OUTCOME);
    lii_pg_add_bytes(&call, id->bytes, sizeof id->bytes);
    lii_pg_add_number(&call, lane);
    lii_pg_add_number(&call, least_ms);
    lii_pg_add_number(&call, most_ms);
    pthread_mutex_lock(&q->take.lock);
    status = lii_pg_ask_free(q, &call, &result);
    pthread_mutex_unlock(&q->take.lock);
    if (status == LI_OK && PQntuples(result) == 0)
        status = LI_E_NOT_FOUND;
    if (status == LI_OK) {
        outcome->state = (int32_t)lii_pg_number(result, 0, 0);
        outcome->condition = (int32_t)lii_pg_number(result, 0, 1);
        outcome->drop_reason = (int32_t)lii_pg_number(result, 0, 2);
        if (lii_pg_number(result, 0, 3) > outcome->starts)
            outcome->starts = (uint32_t)lii_pg_number(result, 0, 3);
    }
    PQclear(result);
    return status;
}
