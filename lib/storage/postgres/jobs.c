/* jobs.c - counts and lists events by state, and failed events by function. These are the methods behind li_jobs_count,
 * li_jobs_list and li_job_get. They ask on a connection that takes and commits do not use. */
#include <stdio.h>
#include <string.h>

#include "storage/postgres/postgres.h"

/* A question about one lane. Its first arguments are the leases and hosts whose events wait, and the lane's ID. */
typedef struct lane_question {
    lii_pg_call call;
    lii_buf arrays[2];
    li_status status; /* of the search for that ID */
} lane_question;

static void begin_question(lii_pg *q, int sql, uint32_t number, lane_question *question)
{
    uint32_t id;

    lii_pg_flush(q); /* a put may be about to give the lane its ID */
    question->status = lii_pg_current_id(q, number, &id);
    lii_pg_call_init(&question->call, sql);
    lii_pg_add_free(q, &question->call, question->arrays);
    lii_pg_add_number(&question->call, id);
}

static li_status end_question(lii_pg *q, lane_question *question, PGresult **result)
{
    li_status status = question->status;

    *result = NULL;
    if (status == LI_OK)
        status = lii_pg_search(q, &question->call, result);
    lii_pg_end_free(question->arrays);
    return status;
}

/* A parked event is counted and listed as scheduled, so it must not look due. The engine knows that one in line is parked. */
static uint64_t shown_due(const lii_pg *q, uint64_t row_due)
{
    enum { SOON_MS = 1000 };
    uint64_t due_ms = lii_pg_from_db(q, row_due % (uint64_t)LII_PG_PARKED);
    uint64_t now_ms = lii_pg_host_ms(q);

    if (row_due >= (uint64_t)LII_PG_IN_LINE)
        return due_ms + LI_QUEUE_PARKED_MS;
    return row_due >= (uint64_t)LII_PG_PARKED && due_ms <= now_ms ? now_ms + SOON_MS : due_ms;
}

li_status lii_pg_count_states(void *self, uint32_t number, uint64_t now_ms, li_queue_counts *counts)
{
    lii_pg *q = self;
    lane_question question;
    PGresult *result;
    li_status status;

    begin_question(q, LII_PG_COUNT_STATES, number, &question);
    lii_pg_add_number(&question.call, lii_pg_to_db(q, now_ms));
    status = end_question(q, &question, &result);
    if (status == LI_OK) {
        counts->due = lii_pg_number(result, 0, 0);
        counts->scheduled = lii_pg_number(result, 0, 1);
        counts->retrying = lii_pg_number(result, 0, 2);
        counts->running = lii_pg_number(result, 0, 3);
    }
    if (status == LI_OK && !PQgetisnull(result, 0, 4))
        counts->first_due_ms = lii_pg_from_db(q, lii_pg_number(result, 0, 4));
    PQclear(result);
    return status;
}

/* The row has ENTRY_COLUMNS. LII_PG_GET_EVENT adds the ID of the event that it waits for. */
static void visit_entry(lii_pg *q, const PGresult *result, int row, uint32_t number, li_queue_visitor each, void *user)
{
    li_queue_entry entry = { .size = sizeof entry };
    li_event_header *h = &entry.header;

    h->lane = number;
    h->due_ms = shown_due(q, lii_pg_number(result, row, 1));
    memcpy(h->id.bytes, lii_pg_bytes(result, row, 2).ptr, sizeof h->id.bytes);
    h->accepted_ms = lii_pg_from_db(q, lii_pg_number(result, row, 3));
    h->starts = (uint8_t)lii_pg_number(result, row, 4);
    h->function_failures = (uint8_t)lii_pg_number(result, row, 5);
    h->system_failures = (uint16_t)lii_pg_number(result, row, 6);
    h->payload_len = (uint32_t)lii_pg_number(result, row, 7);
    h->tail_len = (uint32_t)lii_pg_bytes(result, row, 9).len;
    entry.payload = lii_pg_bytes(result, row, 8);
    entry.tail = lii_pg_bytes(result, row, 9).ptr;
    entry.error = lii_pg_bytes(result, row, 10);
    entry.is_leased = lii_pg_number(result, row, 11) != 0;
    if (PQnfields(result) > 12 && !PQgetisnull(result, row, 12))
        memcpy(entry.waits_for.bytes, lii_pg_bytes(result, row, 12).ptr, sizeof entry.waits_for.bytes);
    if (lii_pg_number(result, row, 1) == lii_pg_number(result, row, 3)) /* it is not in the index event_moved */
        lii_pg_remember_row(q, &h->id, lii_pg_number(result, row, 0));
    each(user, &entry);
}

static int statement_for_state(int32_t state)
{
    if (state == LI_JOB_RUNNING)
        return LII_PG_LIST_RUNNING;
    return state == LI_JOB_RETRYING ? LII_PG_LIST_RETRYING : LII_PG_LIST_NEW;
}

/* The cursor has the row's own due time and key, which no change of the host's clock moves. */
li_status lii_pg_list(void *self, uint32_t number, int32_t state, uint64_t now_ms, li_queue_cursor *cursor, size_t max,
                      li_queue_visitor each, void *user)
{
    lii_pg *q = self;
    uint64_t database_ms = lii_pg_to_db(q, now_ms);
    int skips_due = state == LI_JOB_SCHEDULED && cursor->due <= database_ms;
    lane_question question;
    PGresult *result;
    li_status status;

    begin_question(q, statement_for_state(state), number, &question);
    lii_pg_add_number(&question.call, skips_due ? database_ms : cursor->due);
    lii_pg_add_number(&question.call, skips_due ? INT64_MAX : cursor->sequence);
    lii_pg_add_number(&question.call, state == LI_JOB_DUE ? database_ms : INT64_MAX);
    lii_pg_add_number(&question.call, max);
    status = end_question(q, &question, &result);
    for (int row = 0; status == LI_OK && row < PQntuples(result); row++) {
        cursor->sequence = lii_pg_number(result, row, 0);
        cursor->due = lii_pg_number(result, row, 1);
        visit_entry(q, result, row, number, each, user);
    }
    PQclear(result);
    return status;
}

li_status lii_pg_get(void *self, uint32_t number, const li_id *id, li_queue_visitor each, void *user)
{
    lii_pg *q = self;
    lane_question question;
    PGresult *result;
    li_status status;

    begin_question(q, LII_PG_GET_EVENT, number, &question);
    lii_pg_add_id(q, &question.call, id);
    status = end_question(q, &question, &result);
    if (status == LI_OK && PQntuples(result) == 0)
        status = LI_E_NOT_FOUND;
    if (status == LI_OK)
        visit_entry(q, result, 0, number, each, user);
    PQclear(result);
    return status;
}

/* ---- tenants */

static void begin_tenants_question(lii_pg *q, int sql, const char *function, uint64_t now_ms, lane_question *question)
{
    question->status = LI_OK;
    lii_pg_call_init(&question->call, sql);
    lii_pg_add_free(q, &question->call, question->arrays);
    lii_pg_add_bytes(&question->call, function, strlen(function));
    lii_pg_add_number(&question->call, lii_pg_to_db(q, now_ms));
}

li_status lii_pg_count_tenants(void *self, const char *function, uint64_t now_ms, li_queue_counts *counts)
{
    lii_pg *q = self;
    lane_question question;
    PGresult *result;
    li_status status;

    begin_tenants_question(q, LII_PG_COUNT_TENANTS, function, now_ms, &question);
    status = end_question(q, &question, &result);
    if (status == LI_OK) {
        counts->due += lii_pg_number(result, 0, 0);
        counts->scheduled += lii_pg_number(result, 0, 1);
        counts->retrying += lii_pg_number(result, 0, 2);
        counts->running += lii_pg_number(result, 0, 3);
    }
    if (status == LI_OK && !PQgetisnull(result, 0, 4)) {
        uint64_t due_ms = lii_pg_from_db(q, lii_pg_number(result, 0, 4));

        if (due_ms < counts->first_due_ms)
            counts->first_due_ms = due_ms;
    }
    PQclear(result);
    return status;
}

li_status lii_pg_next_tenant_lane(void *self, const char *function, int32_t state, uint64_t now_ms,
                                  lii_shared_lane *lane)
{
    lii_pg *q = self;
    lane_question question;
    PGresult *result;
    li_status status;

    begin_tenants_question(q, LII_PG_NEXT_TENANT, function, now_ms, &question);
    lii_pg_add_number(&question.call, lane->position);
    lii_pg_add_number(&question.call, (uint64_t)state);
    status = end_question(q, &question, &result);
    if (status == LI_OK && PQntuples(result) == 0)
        status = LI_E_NOT_FOUND;
    if (status == LI_OK) {
        li_slice name = lii_pg_bytes(result, 0, 1);

        lane->position = lii_pg_number(result, 0, 0);
        snprintf(lane->name, sizeof lane->name, "%.*s", (int)name.len, name.ptr);
        pthread_mutex_lock(&q->lock);
        status = lii_pg_know_lane_locked(q, lane->position, name);
        pthread_mutex_unlock(&q->lock);
    }
    PQclear(result);
    return status;
}

/* ---- failed events */

li_status lii_pg_count_failed(void *self, void (*each)(void *user, li_slice function, uint64_t n), void *user)
{
    PGresult *result;
    lii_pg_call call;
    li_status status;

    lii_pg_call_init(&call, LII_PG_COUNT_FAILED);
    status = lii_pg_search(self, &call, &result);
    for (int row = 0; status == LI_OK && row < PQntuples(result); row++)
        each(user, lii_pg_bytes(result, row, 0), lii_pg_number(result, row, 1));
    PQclear(result);
    return status;
}

li_status lii_pg_list_failed(void *self, li_slice function, uint64_t before_ms, li_slice before_key, size_t max,
                             int32_t (*each)(void *user, li_slice key, li_slice value), void *user)
{
    PGresult *result;
    lii_pg_call call;
    li_status status;

    lii_pg_call_init(&call, LII_PG_LIST_FAILED);
    lii_pg_add_bytes(&call, function.ptr, function.len);
    lii_pg_add_number(&call, before_ms);
    lii_pg_add_bytes(&call, before_key.ptr, before_key.len);
    lii_pg_add_number(&call, max);
    status = lii_pg_search(self, &call, &result);
    for (int row = 0; status == LI_OK && row < PQntuples(result); row++)
        if (each(user, lii_pg_bytes(result, row, 0), lii_pg_bytes(result, row, 1)) != 0)
            break;
    PQclear(result);
    return status;
}
