/* lanes.c - learns the lanes that other hosts have created, and counts the events of all lanes. It also tells the engine
 * the idempotency keys that other hosts have accepted. */
#include <poll.h>
#include <string.h>

#include "storage/postgres/postgres.h"

/* Queries for new idempotency keys overlap by this much, because commits take time and clocks differ. */
enum { OVERLAP_MS = 3000 };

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

/* A lane may have been committed after one with a higher ID, so the call goes back to an ID that is still unknown. */
void lii_pg_lanes_call(lii_pg *q, lii_pg_call *call)
{
    lii_pg_call_init(call, LII_PG_LANES);
    lii_pg_add_number(call, q->keeping.unknown_lane ? q->keeping.unknown_lane - 1 : q->keeping.last_lane);
}

li_status lii_pg_read_lanes(lii_pg *q, const PGresult *result, li_error *err)
{
    int n_rows = PQntuples(result);
    int has_late_lane = 0;

    pthread_mutex_lock(&q->lock);
    for (int i = 0; i < n_rows && lii_pg_number(result, i, 0) < q->keeping.last_lane; i++)
        if (lii_pg_number_of_locked(q, lii_pg_number(result, i, 0)) == UINT32_MAX)
            has_late_lane = 1;
    pthread_mutex_unlock(&q->lock);
    if (lii_pg_know_lanes(q, result) != LI_OK)
        return lii_no_memory(err, "the lanes of the queue");
    if (has_late_lane)
        q->keeping.counted_lane = 0;
    if (n_rows > 0)
        q->keeping.last_lane = lii_pg_number(result, n_rows - 1, 0);
    q->keeping.unknown_lane = 0;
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
        q->locked.events += lii_pg_number(result, i, 1);
        q->locked.bytes += lii_pg_number(result, i, 2);
        if (number == UINT32_MAX)
            continue;
        q->locked.lanes[number].events = lii_pg_number(result, i, 1);
        q->locked.lanes[number].bytes = lii_pg_number(result, i, 2);
        q->locked.lanes[number].oldest_ms = lii_pg_from_db(q, lii_pg_number(result, i, 3));
    }
    for (const lii_pg_request *r = q->locked.held.first; r; r = r->next)
        lii_pg_count_put_locked(q, r);
}

int lii_pg_tell_lane(lii_pg *q, uint32_t number)
{
    const li_queue_host *host = q->host;
    char copy[LII_PG_FUNCTION_SIZE];
    const char *name = NULL;

    pthread_mutex_lock(&q->lock);
    if (!q->locked.lanes[number].is_asked_for)
        name = lii_pg_lane_name_locked(&q->locked.lanes[number], copy);
    pthread_mutex_unlock(&q->lock);
    if (!name || !host->found)
        return 0;
    host->found(host->engine, name);
    return 1;
}

/* Makes the engine open the lanes in which a count has found events. Those of tenants wait until a poll finds them due. */
static void tell_lanes(lii_pg *q, const PGresult *result)
{
    for (int i = 0; i < PQntuples(result) && atomic_load(&q->has_keeper); i++) {
        uint64_t id = lii_pg_number(result, i, 0);
        int is_lowest = q->keeping.unknown_lane == 0 || id < q->keeping.unknown_lane;
        uint32_t number;
        int has_tenant;

        pthread_mutex_lock(&q->lock);
        number = lii_pg_number_of_locked(q, id);
        has_tenant = number != UINT32_MAX && q->locked.lanes[number].tenant_at > 0;
        pthread_mutex_unlock(&q->lock);
        if (number != UINT32_MAX && !has_tenant)
            lii_pg_tell_lane(q, number);
        if (number == UINT32_MAX && id <= q->keeping.last_lane && is_lowest)
            q->keeping.unknown_lane = id;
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

/* Returns the number of the key's lane, or UINT32_MAX if the engine is not to get the key. A key would keep a tenant's lane
 * from being forgotten, and a put finds it anyway. So only a host on a virtual clock gets those of tenants. */
static uint32_t lane_for_key(lii_pg *q, uint64_t id, uint64_t accepted_ms)
{
    uint32_t number;
    lii_pg_lane *lane;

    pthread_mutex_lock(&q->lock);
    number = lii_pg_number_of_locked(q, id);
    lane = number != UINT32_MAX ? &q->locked.lanes[number] : NULL;
    if (lane && lane->tenant_at > 0 && q->sharing)
        number = UINT32_MAX;
    else if (lane && accepted_ms > lane->key_ms)
        lane->key_ms = accepted_ms;
    pthread_mutex_unlock(&q->lock);
    return number;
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
        key = lii_pg_bytes(result, i, 1);
        memcpy(id.bytes, lii_pg_bytes(result, i, 2).ptr, sizeof id.bytes);
        accepted_ms = lii_pg_from_db(q, lii_pg_number(result, i, 3));
        number = lane_for_key(q, lii_pg_number(result, i, 0), accepted_ms);
        /* A key from before the host's clock began would last too long there. The database still checks it. */
        if (number != UINT32_MAX && (accepted_ms != LII_PG_LONG_AGO || !q->sharing))
            status =
                host->key(host->engine, number, key.ptr, key.len, &id, accepted_ms < now_ms ? accepted_ms : now_ms);
    }
    return status;
}

/* Learns the lanes of the tenants that have events, and releases the order keys that nobody has released yet. */
static li_status load_tenants(lii_pg *q, li_error *err)
{
    enum { AT_OPTIONS, AT_LANES, N_CALLS };
    PGresult *results[N_CALLS];
    lii_pg_call calls[N_CALLS];
    li_status status;

    if (!q->is_reader)
        lii_pg_release_any(q, &q->keep);
    lii_pg_call_init(&calls[AT_OPTIONS], LII_PG_OPTIONS);
    lii_pg_call_init(&calls[AT_LANES], LII_PG_USED_TENANTS);
    lii_pg_add_number(&calls[AT_LANES], q->sharing ? INT64_MAX : 0);
    status = lii_pg_ask(q, &q->keep, calls, N_CALLS, results, err);
    if (status == LI_OK && lii_pg_know_lanes(q, results[AT_LANES]) != LI_OK)
        status = lii_no_memory(err, "the lanes of the queue");
    lii_pg_clear(results, N_CALLS);
    return status;
}

li_status lii_pg_lanes_load(lii_pg *q, li_error *err)
{
    uint64_t asked_ms = lii_pg_host_ms(q);
    li_status status = atomic_load(&q->allows_tenants) ? load_tenants(q, err) : LI_OK;
    PGresult *result;
    lii_pg_call call;

    if (status == LI_OK)
        status = lii_pg_count(q, err);
    if (status != LI_OK)
        return status;
    lii_pg_keys_call(q, &call);
    status = lii_pg_ask_keep(q, &call, &result, err);
    if (status == LI_OK)
        status = lii_pg_read_keys(q, result, asked_ms);
    lii_pg_clear(&result, 1);
    return status;
}
