/* take.c - turns rows into leased events, for take_round.c, and takes a single event by its ID. */
#include <stdlib.h>
#include <string.h>

#include "storage/postgres/postgres.h"

uint32_t lii_pg_sum(const lii_pg *q, const li_id *id, const char *payload, uint32_t payload_len, const char *tail,
                    uint32_t tail_len)
{
    uint32_t sum = lii_crc_by_words(&q->crc, 0, id->bytes, sizeof id->bytes) ^
                   lii_crc_by_words(&q->crc, 0, payload, payload_len) * 3;

    return sum ^ lii_crc_by_words(&q->crc, 0, tail, tail_len) * 5 ^ payload_len;
}

/* ---- rows become events */

/* The row has EVENT_COLUMNS, and after LII_PG_TAKE also the successor. LII_PG_TAKE_LIMITED adds three more, and
 * a take with the limits of tenants another three. */
static lii_pg_event *read_event(lii_pg *q, const PGresult *result, int row, uint32_t lane, uint64_t lease)
{
    li_slice payload = lii_pg_bytes(result, row, 10);
    li_slice tail = lii_pg_bytes(result, row, 11);
    li_slice record = lii_pg_bytes(result, row, 12);
    lii_pg_event *e = lii_alloc(&q->allocator, sizeof *e + payload.len + tail.len + record.len + 1);
    li_event_header *h;

    if (!e)
        return NULL;
    memset(e, 0, sizeof *e);
    h = &e->header;
    e->key = lii_pg_number(result, row, 0);
    memcpy(h->id.bytes, lii_pg_bytes(result, row, 1).ptr, sizeof h->id.bytes);
    h->accepted_ms = lii_pg_from_db(q, lii_pg_number(result, row, 2));
    e->row_due = lii_pg_number(result, row, 3);
    e->is_marked = (uint8_t)lii_pg_number(result, row, 13);
    e->has_successor = PQnfields(result) > 14 && !PQgetisnull(result, row, 14);
    if (PQnfields(result) > 17) {
        e->credit = PQgetisnull(result, row, 16) ? 0 : (uint32_t)lii_pg_number(result, row, 16);
        e->slice = PQgetisnull(result, row, 17) ? 0 : lii_pg_number(result, row, 17);
    }
    if (PQnfields(result) > 19) {
        e->tenant_credit = PQgetisnull(result, row, 18) ? 0 : (uint32_t)lii_pg_number(result, row, 18);
        e->tenant_slice = PQgetisnull(result, row, 19) ? 0 : lii_pg_number(result, row, 19);
    }
    h->due_ms = lii_pg_from_db(q, e->row_due);
    h->starts = (uint8_t)lii_pg_number(result, row, 4);
    h->function_failures = (uint8_t)lii_pg_number(result, row, 5);
    h->system_failures = (uint16_t)lii_pg_number(result, row, 6);
    e->lost = (uint8_t)lii_pg_number(result, row, 7);
    e->outcome = (uint8_t)lii_pg_number(result, row, 8);
    h->lane = lane;
    h->payload_len = (uint32_t)payload.len;
    h->tail_len = (uint32_t)tail.len;
    e->lease = lease;
    memcpy(e->data, payload.ptr, payload.len);
    memcpy(e->data + payload.len, tail.ptr, tail.len);
    memcpy(e->data + payload.len + tail.len, record.ptr, record.len);
    e->record = e->data + payload.len + tail.len;
    e->record_len = (uint32_t)record.len;
    return e;
}

static int is_whole(const lii_pg *q, const PGresult *result, int row, const lii_pg_event *e)
{
    const li_event_header *h = &e->header;

    return PQgetisnull(result, row, 9) ||
           (uint32_t)lii_pg_number(result, row, 9) ==
               lii_pg_sum(q, &h->id, e->data, h->payload_len, e->data + h->payload_len, h->tail_len);
}

static int by_due(const void *a, const void *b)
{
    const lii_pg_event *x = *(lii_pg_event *const *)a;
    const lii_pg_event *y = *(lii_pg_event *const *)b;

    if (x->header.lane != y->header.lane)
        return x->header.lane < y->header.lane ? -1 : 1;
    if (x->row_due != y->row_due)
        return x->row_due < y->row_due ? -1 : 1;
    return x->key < y->key ? -1 : x->key > y->key;
}

/* Quarantines an event whose checksum does not match. Its row moves to the table `aside`, and it counts as dropped. */
static void set_aside(lii_pg *q, lii_pg_event *e)
{
    li_id id = e->header.id;
    const char *name;

    pthread_mutex_lock(&q->lock);
    name = q->locked.lanes[e->header.lane].name;
    lii_pg_leave_locked(q, &e->header);
    e->failure.state = LI_EVENT_DROPPED;
    e->failure.drop_reason = LI_DROP_UNREADABLE;
    e->change = LII_PG_SET_ASIDE;
    lii_pg_changed_locked(q, e);
    pthread_mutex_unlock(&q->lock);
    lii_pg_note(q, LI_QUEUE_NOTE_QUARANTINED, &id, name, "checksum mismatch");
}

li_status lii_pg_read_events(lii_pg *q, const PGresult *result, const uint32_t *lanes, size_t n_lanes, uint64_t lease,
                             lii_pg_event **events, size_t *n)
{
    int i;
    int rows = PQntuples(result);
    lii_pg_event *e;
    size_t k;

    *n = 0;
    for (i = 0; i < rows; i++) {
        uint64_t position = n_lanes > 1 ? lii_pg_number(result, i, PQnfields(result) - 1) : 1;

        events[i] = read_event(q, result, i, lanes[position - 1], lease);
        if (!events[i]) {
            while (i > 0)
                lii_free(&q->allocator, events[--i]);
            return LI_E_NOMEM;
        }
        events[i]->slot = is_whole(q, result, i, events[i]) ? 1 : 0;
    }
    for (i = 0, k = 0; i < rows; i++) {
        e = events[i];
        if (e->slot)
            events[k++] = e;
        else
            set_aside(q, e);
    }
    qsort(events, k, sizeof(lii_pg_event *), by_due);
    *n = k;
    return LI_OK;
}

/* ---- the take */

/* A leased row is free if its host is gone, or if the response to our own take was lost. */
void lii_pg_begin_free(lii_pg *q, lii_buf arrays[2])
{
    size_t i;

    for (i = 0; i < 2; i++) {
        lii_buf_init(&arrays[i], &q->allocator);
        lii_pg_array_begin(&arrays[i], LII_PG_INT8);
    }
    pthread_mutex_lock(&q->lock);
    for (i = 0; i < q->locked.n_lost_takes; i++)
        lii_pg_array_add_number(&arrays[0], q->locked.lost_takes[i]);
    for (i = 0; i < q->locked.n_gone; i++)
        lii_pg_array_add_number(&arrays[1], q->locked.gone[i]);
    pthread_mutex_unlock(&q->lock);
}

void lii_pg_add_free(lii_pg *q, lii_pg_call *call, lii_buf arrays[2])
{
    lii_pg_begin_free(q, arrays);
    lii_pg_add_array(call, &arrays[0]);
    lii_pg_add_array(call, &arrays[1]);
}

void lii_pg_end_free(lii_buf arrays[2])
{
    lii_buf_fini(&arrays[0]);
    lii_buf_fini(&arrays[1]);
}

uint64_t lii_pg_new_lease_locked(lii_pg *q)
{
    if (q->locked.id == 0 || (atomic_load(&q->has_keeper) && lii_pg_clock_ms() - q->locked.alive_ms > q->ttl_ms / 2))
        return 0;
    return (uint64_t)q->locked.id << LII_PG_HOST_SHIFT | ++q->locked.next_lease;
}

void lii_pg_lose_take(lii_pg *q, uint64_t lease, li_status status)
{
    if (status != LI_E_UNKNOWN && status != LI_E_NOMEM) /* it has leased nothing */
        return;
    pthread_mutex_lock(&q->lock);
    if (q->locked.n_lost_takes == LII_PG_LOST_TAKES)
        q->locked.id = 0; /* too many: give up this host's number, and with it all its leases */
    else
        q->locked.lost_takes[q->locked.n_lost_takes++] = lease;
    pthread_mutex_unlock(&q->lock);
}

li_status lii_pg_lease_all_locked(lii_pg *q, lii_pg_event **events, size_t n, uint64_t until_ms, li_lease *leases)
{
    li_status status = lii_pg_slots_reserve_locked(q, n);

    for (size_t i = 0; i < n; i++) {
        if (status == LI_OK) {
            lii_pg_lease_fill(events[i], lii_pg_lease_begin_locked(q, events[i], until_ms), &leases[i]);
        } else {
            events[i]->change = LII_PG_DELAYED;
            lii_pg_changed_locked(q, events[i]);
        }
    }
    return status;
}

/* ---- taking an event by its ID */

/* Runs one query, with the arguments of lii_pg_add_free appended. The caller holds take.lock, and clears *result. */
li_status lii_pg_ask_free(lii_pg *q, lii_pg_call *call, PGresult **result)
{
    lii_pg_call calls[2];
    PGresult *results[2];
    lii_buf arrays[2];
    li_status status;

    lii_pg_add_free(q, call, arrays);
    lii_pg_call_init(&calls[0], LII_PG_OPTIONS);
    calls[1] = *call;
    status = lii_pg_ask(q, &q->take, calls, 2, results, NULL);
    *result = results[1];
    results[1] = NULL;
    lii_pg_clear(results, 2);
    lii_pg_end_free(arrays);
    return status;
}

/* It may read the whole lane, so it is not a part of the take, whose connection the workers need. */
static li_status find_key(lii_pg *q, uint32_t lane, const li_id *id, uint64_t *key)
{
    PGresult *result;
    lii_pg_call call;
    li_status status;

    lii_pg_call_init(&call, LII_PG_FIND_ID);
    lii_pg_add_number(&call, lane);
    lii_pg_add_id(q, &call, id);
    status = lii_pg_search(q, &call, &result);
    if (status == LI_OK && PQntuples(result) == 0)
        status = LI_E_NOT_FOUND;
    if (status == LI_OK)
        *key = lii_pg_number(result, 0, 0);
    PQclear(result);
    return status;
}

/* Returns LI_E_STATE if the row is leased, or has just gone. */
static li_status take_key(lii_pg *q, uint32_t number, uint64_t key, uint64_t until_ms, li_lease *lease)
{
    lii_pg_event *event[1];
    PGresult *result = NULL;
    lii_pg_call call;
    li_status status;
    int is_forgotten;
    uint64_t mine;
    size_t n = 0;

    pthread_mutex_lock(&q->take.lock);
    pthread_mutex_lock(&q->lock);
    is_forgotten = !q->locked.lanes[number].name;
    mine = is_forgotten ? 0 : lii_pg_new_lease_locked(q);
    if (mine != 0)
        q->locked.lanes[number].n_uses++;
    pthread_mutex_unlock(&q->lock);
    if (mine == 0) {
        pthread_mutex_unlock(&q->take.lock);
        return is_forgotten ? LI_E_NOT_FOUND : LI_E_IO;
    }
    lii_pg_call_init(&call, LII_PG_TAKE_ID);
    lii_pg_add_number(&call, mine);
    lii_pg_add_number(&call, lii_pg_id_of_lane(q, number));
    lii_pg_add_number(&call, key);
    status = lii_pg_ask_free(q, &call, &result);
    if (status == LI_OK)
        status = lii_pg_read_events(q, result, &number, 1, mine, event, &n);
    if (status != LI_OK)
        lii_pg_lose_take(q, mine, status);
    pthread_mutex_lock(&q->lock);
    if (status == LI_OK)
        status = n == 1 ? lii_pg_lease_all_locked(q, event, 1, until_ms, lease) : LI_E_STATE;
    q->locked.lanes[number].n_uses--;
    q->locked.n_ended_takes = q->locked.next_lease;
    pthread_mutex_unlock(&q->lock);
    PQclear(result);
    pthread_mutex_unlock(&q->take.lock);
    return status == LI_E_UNKNOWN ? LI_E_IO : status;
}

li_status lii_pg_take_id(void *self, uint32_t number, const li_id *id, uint64_t until_ms, li_lease *lease)
{
    lii_pg *q = self;
    uint64_t key = 0;
    uint32_t lane;
    li_status status = lii_pg_current_id(q, number, &lane);

    if (status == LI_OK)
        status = lane ? find_key(q, lane, id, &key) : LI_E_NOT_FOUND;
    if (status == LI_OK)
        status = take_key(q, number, key, until_ms, lease);
    if (status == LI_E_STATE && find_key(q, lane, id, &key) == LI_E_NOT_FOUND)
        return LI_E_NOT_FOUND;
    return status;
}
