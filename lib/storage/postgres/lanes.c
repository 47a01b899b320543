/* lanes.c - finds lanes by name, by this host's number for them and by their ID in the database. It also counts their
 * events, and tells the engine the idempotency keys that other hosts have accepted. */
#include <poll.h>
#include <string.h>

#include "storage/postgres/postgres.h"

/* Queries for new idempotency keys overlap by this much, because commits take time and clocks differ. */
enum { OVERLAP_MS = 3000 };

li_status lii_pg_lane_locked(lii_pg *q, const char *name, size_t len, uint32_t *number)
{
    uintptr_t known = (uintptr_t)lii_table_get(&q->locked.names, name, len);
    lii_pg_lane *lanes;
    char *copy;

    if (known) {
        *number = (uint32_t)(known - 1);
        return LI_OK;
    }
    lanes = lii_grow(&q->allocator, q->locked.lanes, &q->locked.cap_lanes, q->locked.n_lanes + 1, sizeof *lanes);
    if (!lanes)
        return LI_E_NOMEM;
    q->locked.lanes = lanes;
    copy = lii_copy_text(&q->allocator, name, len);
    if (!copy ||
        lii_table_put(&q->locked.names, copy, len, (void *)(uintptr_t)(q->locked.n_lanes + 1), NULL) != LI_OK) {
        lii_free(&q->allocator, copy);
        return LI_E_NOMEM;
    }
    lanes = &q->locked.lanes[q->locked.n_lanes];
    memset(lanes, 0, sizeof *lanes);
    lanes->name = copy;
    lanes->name_len = (uint32_t)len;
    lanes->first_until_ms = UINT64_MAX;
    lanes->due_before_take = UINT64_MAX;
    *number = (uint32_t)q->locked.n_lanes++;
    return LI_OK;
}

/* Subtracts an event from the counts. They stop at 0, because another host's event may not have been counted yet. */
void lii_pg_leave_locked(lii_pg *q, const li_event_header *h)
{
    lii_pg_lane *lane = &q->locked.lanes[h->lane];
    uint64_t bytes = (uint64_t)h->payload_len + h->tail_len;

    q->locked.moves++;
    if (lane->events > 0)
        lane->events--;
    if (q->locked.events > 0)
        q->locked.events--;
    lane->bytes -= lane->bytes < bytes ? lane->bytes : bytes;
    q->locked.bytes -= q->locked.bytes < bytes ? q->locked.bytes : bytes;
    if (lane->events == 0)
        lane->oldest_ms = 0;
}

/* Returns the number of the lane with this database ID, or UINT32_MAX if it is unknown. */
uint32_t lii_pg_number_of_locked(const lii_pg *q, uint64_t id)
{
    if (id < q->locked.cap_by_id && q->locked.by_id[id])
        return q->locked.by_id[id] - 1;
    return UINT32_MAX;
}

li_status lii_pg_know_lane_locked(lii_pg *q, uint64_t id, li_slice name)
{
    uint32_t number, *by_id;
    uint32_t cap = q->locked.cap_by_id ? q->locked.cap_by_id : 64;
    li_status status;

    while (cap <= id)
        cap *= 2;
    if (cap != q->locked.cap_by_id) {
        by_id = lii_realloc(&q->allocator, q->locked.by_id, cap * sizeof *by_id);
        if (!by_id)
            return LI_E_NOMEM;
        memset(by_id + q->locked.cap_by_id, 0, (cap - q->locked.cap_by_id) * sizeof *by_id);
        q->locked.by_id = by_id;
        q->locked.cap_by_id = cap;
    }
    status = lii_pg_lane_locked(q, name.ptr, name.len, &number);
    if (status != LI_OK)
        return status;
    q->locked.by_id[id] = number + 1;
    q->locked.lanes[number].id = (uint32_t)id;
    return LI_OK;
}

void lii_pg_lanes_call(lii_pg *q, lii_pg_call *call)
{
    lii_pg_call_init(call, LII_PG_LANES);
    lii_pg_add_number(call, q->keeping.last_lane);
}

li_status lii_pg_read_lanes(lii_pg *q, const PGresult *result, li_error *err)
{
    li_status status = LI_OK;

    pthread_mutex_lock(&q->lock);
    for (int i = 0; status == LI_OK && i < PQntuples(result); i++) {
        status = lii_pg_know_lane_locked(q, lii_pg_number(result, i, 0), lii_pg_bytes(result, i, 1));
        if (status == LI_OK)
            q->keeping.last_lane = lii_pg_number(result, i, 0);
    }
    pthread_mutex_unlock(&q->lock);
    if (status != LI_OK)
        return lii_no_memory(err, "the lanes of the queue");
    return LI_OK;
}

static li_status know_lanes(lii_pg *q, li_error *err)
{
    PGresult *result;
    lii_pg_call call;
    li_status status;

    lii_pg_lanes_call(q, &call);
    status = lii_pg_ask_keep(q, &call, &result, err);
    if (status == LI_OK)
        status = lii_pg_read_lanes(q, result, err);
    lii_pg_clear(&result, 1);
    return status;
}

/* Unlike the numbers of events, these are taken from every count. */
static void take_due_times_locked(lii_pg *q, const PGresult *result)
{
    for (int i = 0; i < PQntuples(result); i++) {
        uint32_t number = lii_pg_number_of_locked(q, lii_pg_number(result, i, 0));
        uint64_t due_ms = lii_pg_number(result, i, 4);

        if (number != UINT32_MAX)
            q->locked.lanes[number].due.counted_ms = due_ms == 0 ? 0 : lii_pg_from_db(q, due_ms);
    }
}

static void take_counts_locked(lii_pg *q, const PGresult *result)
{
    uint32_t number;
    size_t k;
    int i;

    for (k = 0; k < q->locked.n_lanes; k++)
        q->locked.lanes[k].events = q->locked.lanes[k].bytes = q->locked.lanes[k].oldest_ms = 0;
    q->locked.events = q->locked.bytes = 0;
    for (i = 0; i < PQntuples(result); i++) {
        number = lii_pg_number_of_locked(q, lii_pg_number(result, i, 0));
        if (number == UINT32_MAX)
            continue;
        q->locked.lanes[number].events = lii_pg_number(result, i, 1);
        q->locked.lanes[number].bytes = lii_pg_number(result, i, 2);
        q->locked.lanes[number].oldest_ms = lii_pg_from_db(q, lii_pg_number(result, i, 3));
        q->locked.events += lii_pg_number(result, i, 1);
        q->locked.bytes += lii_pg_number(result, i, 2);
    }
    for (const lii_pg_request *r = q->locked.held.first; r; r = r->next)
        lii_pg_count_put_locked(q, r);
}

int lii_pg_tell_lane(lii_pg *q, uint32_t number)
{
    const li_queue_host *host = q->host;
    const char *name;

    pthread_mutex_lock(&q->lock);
    name = q->locked.lanes[number].is_asked_for ? NULL : q->locked.lanes[number].name;
    pthread_mutex_unlock(&q->lock);
    if (!name || !host->found)
        return 0;
    host->found(host->engine, name);
    return 1;
}

/* Makes the engine open the lanes in which a count has found events. An unknown lane may have been committed after one
 * with a higher ID, so the next heartbeat then reads the lanes again from there. */
static void tell_lanes(lii_pg *q, const PGresult *result)
{
    for (int i = 0; i < PQntuples(result) && atomic_load(&q->has_keeper); i++) {
        uint64_t id = lii_pg_number(result, i, 0);
        uint32_t number;

        pthread_mutex_lock(&q->lock);
        number = lii_pg_number_of_locked(q, id);
        pthread_mutex_unlock(&q->lock);
        if (number != UINT32_MAX)
            lii_pg_tell_lane(q, number);
        else if (id > 0 && id <= q->keeping.last_lane)
            q->keeping.last_lane = id - 1;
    }
}

/* ---- how many events there are */

static void count_begin(lii_pg *q)
{
    q->keeping.counted_ms = lii_pg_clock_ms();
    q->keeping.counted_lane = q->keeping.last_lane;
    pthread_mutex_lock(&q->lock);
    q->keeping.count_moves = q->locked.moves;
    q->keeping.count_is_quiet = !q->locked.is_committing && !q->locked.first && !q->locked.changed_first &&
                                !q->locked.again;
    pthread_mutex_unlock(&q->lock);
}

static uint64_t sum_of_counts(const PGresult *result)
{
    uint64_t all = 0;

    for (int i = 0; i < PQntuples(result); i++)
        all += lii_pg_number(result, i, 1);
    return all;
}

/* A count may miss what this host does while it runs. It therefore replaces our estimate only if this host was idle
 * meanwhile, or if the difference is large. */
static void count_end(lii_pg *q, const PGresult *result)
{
    uint64_t all = sum_of_counts(result);
    uint64_t known;

    q->keeping.n_used_lanes = (uint64_t)PQntuples(result);
    pthread_mutex_lock(&q->lock);
    known = q->locked.events;
    q->locked.n_counted = all;
    if ((q->keeping.count_is_quiet && q->keeping.count_moves == q->locked.moves) ||
        (known > all ? known - all : all - known) > 1000 + known / 10)
        take_counts_locked(q, result);
    take_due_times_locked(q, result);
    pthread_mutex_unlock(&q->lock);
    q->keeping.count_took_ms = lii_pg_clock_ms() - q->keeping.counted_ms;
    q->keeping.counted_ms += q->keeping.count_took_ms;
    tell_lanes(q, result);
}

void lii_pg_few_counts_call(lii_pg *q, lii_pg_call *call)
{
    count_begin(q);
    lii_pg_call_init(call, LII_PG_FEW_COUNTS);
}

/* If the statement has stopped at its limit, the events are counted again on a separate connection. */
void lii_pg_read_few_counts(lii_pg *q, const PGresult *result)
{
    if (sum_of_counts(result) <= LII_PG_FEW)
        count_end(q, result);
    else
        lii_pg_count_beside(q);
}

li_status lii_pg_count(lii_pg *q, li_error *err)
{
    li_status status = know_lanes(q, err);
    PGresult *result;
    lii_pg_call call;

    if (status != LI_OK)
        return status;
    count_begin(q);
    lii_pg_call_init(&call, LII_PG_COUNTS);
    status = lii_pg_ask_keep(q, &call, &result, err);
    if (status == LI_OK)
        count_end(q, result);
    lii_pg_clear(&result, 1);
    return status;
}

/* Our estimate does not know which events other hosts have finished since the last count. A large queue is left to the
 * keeper, because its count takes too long for a sender. */
void lii_pg_recount(lii_pg *q)
{
    enum { FEW = 1000, MANY = 100000, SHARE = 10 };
    uint64_t began_ms = lii_pg_clock_ms();
    PGresult *result;
    lii_pg_call call;
    int is_due;

    pthread_mutex_lock(&q->lock);
    is_due = q->locked.n_counted <= MANY && began_ms >= q->locked.recount_ms;
    pthread_mutex_unlock(&q->lock);
    if (!is_due || lii_pg_check(q, NULL) != LI_OK)
        return;
    lii_pg_call_init(&call, LII_PG_COUNTS);
    pthread_mutex_lock(&q->take.lock);
    if (lii_pg_ask(q, &q->take, &call, 1, &result, NULL) == LI_OK) {
        pthread_mutex_lock(&q->lock);
        take_counts_locked(q, result);
        q->locked.n_counted = q->locked.events;
        if (q->locked.n_counted > FEW)
            q->locked.recount_ms = began_ms + SHARE * (lii_pg_clock_ms() - began_ms);
        for (lii_pg_request *r = q->locked.first; r; r = r->next)
            if (r->kind == LII_PG_A_PUT)
                lii_pg_count_put_locked(q, r);
        pthread_mutex_unlock(&q->lock);
    }
    pthread_mutex_unlock(&q->take.lock);
    lii_pg_clear(&result, 1);
}

static void count_read(lii_pg *q)
{
    PGresult *result;

    if (PQconsumeInput(q->counting.conn) && PQisBusy(q->counting.conn))
        return;
    while ((result = PQgetResult(q->counting.conn)) != NULL) {
        if (PQresultStatus(result) == PGRES_TUPLES_OK)
            count_end(q, result);
        PQclear(result);
    }
    lii_pg_disconnect(&q->counting);
}

void lii_pg_count_beside(lii_pg *q)
{
    enum { USUAL_MS = 20 };
    struct pollfd answer = { .events = POLLIN };

    if (!q->counting.conn) {
        if (lii_pg_connect(q, &q->counting, NULL) != LI_OK)
            return;
        count_begin(q);
        if (!PQsendQueryParams(q->counting.conn, q->sql[LII_PG_COUNTS], 0, NULL, NULL, NULL, NULL, 1)) {
            lii_pg_disconnect(&q->counting);
            return;
        }
        answer.fd = PQsocket(q->counting.conn);
        poll(&answer, 1, USUAL_MS);
    }
    count_read(q);
}

/* An engine that keeps no keys asks for none. */
void lii_pg_keys_call(lii_pg *q, lii_pg_call *call)
{
    lii_pg_call_init(call, LII_PG_TELL_KEYS);
    if (!q->host->key || !q->host->keys_since)
        lii_pg_add_number(call, UINT64_MAX);
    else if (q->keeping.told_ms)
        lii_pg_add_number(call, lii_pg_to_db(q, q->keeping.told_ms));
    else
        lii_pg_add_number(call, lii_pg_keys_since(q));
}

li_status lii_pg_read_keys(lii_pg *q, const PGresult *result, uint64_t asked_ms)
{
    const li_queue_host *host = q->host;
    uint64_t now_ms = host->now_ms(host->engine);
    li_status status = LI_OK;
    uint64_t accepted_ms;
    uint32_t number;
    li_slice key;
    li_id id;

    q->keeping.told_ms = asked_ms > OVERLAP_MS ? asked_ms - OVERLAP_MS : 0;
    for (int i = 0; status == LI_OK && i < PQntuples(result); i++) {
        pthread_mutex_lock(&q->lock);
        number = lii_pg_number_of_locked(q, lii_pg_number(result, i, 0));
        pthread_mutex_unlock(&q->lock);
        key = lii_pg_bytes(result, i, 1);
        memcpy(id.bytes, lii_pg_bytes(result, i, 2).ptr, sizeof id.bytes);
        accepted_ms = lii_pg_from_db(q, lii_pg_number(result, i, 3));
        /* A key from before the host's clock began would last too long there. The database still checks it. */
        if (number != UINT32_MAX && (accepted_ms != LII_PG_LONG_AGO || !q->sharing))
            status =
                host->key(host->engine, number, key.ptr, key.len, &id, accepted_ms < now_ms ? accepted_ms : now_ms);
    }
    return status;
}

li_status lii_pg_lanes_load(lii_pg *q, li_error *err)
{
    uint64_t asked_ms = lii_pg_host_ms(q);
    li_status status = lii_pg_count(q, err);
    PGresult *result;
    lii_pg_call call;

    if (status != LI_OK)
        return status;
    lii_pg_keys_call(q, &call);
    status = lii_pg_ask_keep(q, &call, &result, err);
    if (status == LI_OK)
        status = lii_pg_read_keys(q, result, asked_ms);
    lii_pg_clear(&result, 1);
    return status;
}
