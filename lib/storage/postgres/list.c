/* list.c - queries the events of a lane without leasing them: the next due time, and the list of all. */
#include <string.h>

#include "storage/postgres/postgres.h"

uint64_t lii_pg_next_due(void *self, uint32_t number)
{
    lii_pg *q = self;
    uint64_t due = UINT64_MAX;
    PGresult *result = NULL;
    lii_pg_lane *lane;
    lii_pg_call call;
    int is_known;

    if (!atomic_load(&q->is_threaded))
        lii_pg_flush(q);
    pthread_mutex_lock(&q->lock);
    lane = number < q->locked.n_lanes ? &q->locked.lanes[number] : NULL;
    is_known = !lane || lane->is_due_known || lane->id == 0;
    if (lane && lane->is_due_known)
        due = lane->next_due < lane->due_before_take ? lane->next_due : lane->due_before_take;
    if (lane && !is_known) {
        lane->is_due_known = 1;
        lane->next_due = UINT64_MAX;
    }
    pthread_mutex_unlock(&q->lock);
    if (is_known)
        return due;
    lii_pg_call_init(&call, LII_PG_NEXT_DUE);
    lii_pg_add_number(&call, lii_pg_id_of_lane(q, number));
    lii_pg_add_number(&call, 0);
    lii_pg_add_number(&call, 0);
    pthread_mutex_lock(&q->take.lock);
    if (lii_pg_ask_free(q, &call, &result) != LI_OK)
        due = 0; /* this causes a take, which reports the error */
    else if (PQntuples(result) > 0)
        due = lii_pg_from_db(q, lii_pg_number(result, 0, 0));
    PQclear(result);
    pthread_mutex_unlock(&q->take.lock);
    pthread_mutex_lock(&q->lock);
    lane = &q->locked.lanes[number];
    if (due < lane->next_due)
        lane->next_due = due;
    due = lane->next_due;
    pthread_mutex_unlock(&q->lock);
    return due;
}

/* Reads the lane in pages. Each page begins after the last (due, key) of the one before. */
void lii_pg_each(void *self, uint32_t number,
                 int32_t (*each)(void *user, const li_event_header *header, int32_t is_leased), void *user)
{
    lii_pg *q = self;
    uint64_t due = 0;
    uint64_t key = 0;
    li_event_header h;
    PGresult *result;
    lii_pg_call call;
    int i, rows;
    uint32_t id;
    int is_over = lii_pg_current_id(q, number, &id) != LI_OK || id == 0;

    if (!is_over)
        lii_pg_flush(q);
    while (!is_over) {
        lii_pg_call_init(&call, LII_PG_EACH);
        lii_pg_add_number(&call, id);
        lii_pg_add_number(&call, due);
        lii_pg_add_number(&call, key);
        result = NULL;
        pthread_mutex_lock(&q->take.lock);
        rows = lii_pg_ask_free(q, &call, &result) == LI_OK ? PQntuples(result) : 0;
        pthread_mutex_unlock(&q->take.lock);
        is_over = rows < 1000;
        memset(&h, 0, sizeof h);
        for (i = 0; i < rows; i++) {
            memcpy(h.id.bytes, lii_pg_bytes(result, i, 0).ptr, sizeof h.id.bytes);
            h.accepted_ms = lii_pg_from_db(q, lii_pg_number(result, i, 1));
            due = lii_pg_number(result, i, 2);
            h.due_ms = lii_pg_from_db(q, due);
            h.starts = (uint8_t)lii_pg_number(result, i, 3);
            h.function_failures = (uint8_t)lii_pg_number(result, i, 4);
            h.system_failures = (uint16_t)lii_pg_number(result, i, 5);
            h.payload_len = (uint32_t)lii_pg_number(result, i, 6);
            h.tail_len = (uint32_t)lii_pg_number(result, i, 7);
            h.lane = number;
            key = lii_pg_number(result, i, 9);
            if (each(user, &h, lii_pg_number(result, i, 8) != 0) != 0) {
                is_over = 1;
                break;
            }
        }
        PQclear(result);
    }
}
