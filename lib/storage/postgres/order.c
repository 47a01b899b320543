/* order.c - makes the next event of an order key due. order_sql.c describes the rules.
 *
 * A host releases the keys that it has changed right after its commit. The polls of all hosts release the rest: those of
 * submit(), those of a host that has died in between, and those whose release has failed. */
#include "base/tail.h"
#include "storage/postgres/postgres.h"

enum { RELEASE_WAIT_MS = 200 }; /* for another host that releases the same key */

li_slice lii_pg_order_key(const li_event_header *header, const char *tail)
{
    return lii_tail_seek(tail, header->tail_len, LI_TAIL_ORDER_KEY);
}

/* ---- releasing keys */

/* The row has a lane's ID and the earliest due time of its released events. A poll finds a lane that is unknown here. */
static void wake_released(lii_pg *q, const PGresult *result, int row)
{
    uint32_t number;

    pthread_mutex_lock(&q->lock);
    number = lii_pg_number_of_locked(q, lii_pg_number(result, row, 0));
    if (number != UINT32_MAX)
        lii_pg_lower_locked(q, &q->locked.lanes[number], lii_pg_from_db(q, lii_pg_number(result, row, 1)), 0);
    pthread_mutex_unlock(&q->lock);
    if (number != UINT32_MAX && q->host && !q->is_closing)
        q->host->wake(q->host->engine, number);
}

/* Returns the number of released events. After an error or a crash of the database, the changes remain for a poll. */
static uint64_t release(lii_pg *q, lii_pg_link *link, const lii_pg_call *call, int wakes)
{
    enum { AT_OPTIONS, AT_TIMEOUT, AT_RELEASE, N_CALLS };
    PGresult *results[N_CALLS];
    lii_pg_call calls[N_CALLS];
    uint64_t n = 0;
    li_status status;

    lii_pg_call_init(&calls[AT_OPTIONS], LII_PG_QUICKLY);
    lii_pg_call_init(&calls[AT_TIMEOUT], LII_PG_LOCK_TIMEOUT);
    lii_pg_add_number(&calls[AT_TIMEOUT], RELEASE_WAIT_MS);
    calls[AT_RELEASE] = *call;
    status = lii_pg_ask(q, link, calls, N_CALLS, results, NULL);
    for (int row = 0; status == LI_OK && row < PQntuples(results[AT_RELEASE]); row++) {
        n += lii_pg_number(results[AT_RELEASE], row, 2);
        if (wakes)
            wake_released(q, results[AT_RELEASE], row);
    }
    lii_pg_clear(results, N_CALLS);
    return n;
}

/* Without a keeper, the caller is the queue's open or a take, and looks for due events next. */
int lii_pg_release_any(lii_pg *q, lii_pg_link *link)
{
    lii_pg_call call;

    lii_pg_call_init(&call, LII_PG_RELEASE_ANY);
    return release(q, link, &call, atomic_load(&q->has_keeper)) >= LII_PG_MAX_RELEASES / 2;
}

/* Returns 1 if the event has an order key. */
static int add_order_key(lii_pg *q, lii_buf arrays[2], const li_event_header *header, const char *tail)
{
    li_slice key = lii_pg_order_key(header, tail);

    if (key.len == 0)
        return 0;
    if (arrays[0].len == 0)
        lii_pg_arrays_begin(arrays, "nb");
    lii_pg_array_add_number(&arrays[0], lii_pg_id_of_lane(q, header->lane));
    lii_pg_array_add(&arrays[1], key.ptr, key.len);
    return 1;
}

void lii_pg_release_after(lii_pg *q, const lii_pg_batch *b)
{
    int has_keys = 0;
    lii_buf arrays[2];
    lii_pg_call call;

    lii_buf_init(&arrays[0], &q->allocator);
    lii_buf_init(&arrays[1], &q->allocator);
    for (const lii_pg_request *r = b->requests; r; r = r->next)
        for (size_t i = 0; r->has_order_key && i < r->n; i++)
            has_keys |= add_order_key(q, arrays, &r->events[i].header, r->events[i].tail);
    for (const lii_pg_event *e = b->changes; e; e = e->next)
        has_keys |= add_order_key(q, arrays, &e->header, e->data + e->header.payload_len);
    if (has_keys && arrays[0].status == LI_OK && arrays[1].status == LI_OK) {
        lii_pg_call_init(&call, LII_PG_RELEASE_KEYS);
        lii_pg_add_array(&call, &arrays[0]);
        lii_pg_add_array(&call, &arrays[1]);
        release(q, &q->commit, &call, 1);
    }
    lii_buf_fini(&arrays[0]);
    lii_buf_fini(&arrays[1]);
}

/* ---- puts that are held (held.c) */

/* Two keys with one hash only make a put wait longer. */
static uint64_t hash_order_key(const li_queue_event *e, li_slice key)
{
    return lii_hash(key.ptr, key.len) + e->header.lane;
}

/* The table maps the hash of a key to the earliest held put that has the key. */
typedef struct held_key {
    uint64_t hash;
    uint64_t number;
} held_key;

static li_status add_held_keys(lii_pg *q, lii_table *keys, const lii_pg_request *r)
{
    for (size_t i = 0; r->has_order_key && i < r->n; i++) {
        li_slice key = lii_pg_order_key(&r->events[i].header, r->events[i].tail);
        held_key found = { hash_order_key(&r->events[i], key), r->number };
        held_key *known = lii_table_get(keys, (const char *)&found.hash, sizeof found.hash);

        if (known && found.number < known->number)
            known->number = found.number;
        if (known || key.len == 0)
            continue;
        known = lii_table_reserve(keys, 1) == LI_OK ? lii_alloc(&q->allocator, sizeof *known) : NULL;
        if (!known)
            return LI_E_NOMEM;
        *known = found;
        lii_table_put(keys, (const char *)&known->hash, sizeof known->hash, known, NULL);
    }
    return LI_OK;
}

static int follows_held_key(const lii_table *keys, const lii_pg_request *r)
{
    for (size_t i = 0; r->has_order_key && i < r->n; i++) {
        li_slice key = lii_pg_order_key(&r->events[i].header, r->events[i].tail);
        uint64_t hash = hash_order_key(&r->events[i], key);
        const held_key *known = key.len > 0 ? lii_table_get(keys, (const char *)&hash, sizeof hash) : NULL;

        if (known && known->number < r->number)
            return 1;
    }
    return 0;
}

/* If memory runs out, the batch waits too. */
int lii_pg_overtakes_held(lii_pg *q, const lii_pg_batch *b)
{
    const lii_pg_request *ordered = b->requests;
    li_status status = LI_OK;
    int overtakes = 0;
    lii_table keys;

    while (ordered && !ordered->has_order_key)
        ordered = ordered->next;
    if (!ordered)
        return 0;
    lii_table_init(&keys, &q->allocator);
    pthread_mutex_lock(&q->lock);
    if (q->locked.held.retried)
        status = add_held_keys(q, &keys, q->locked.held.retried);
    for (const lii_pg_request *r = q->locked.held.first; r && status == LI_OK; r = r->next)
        status = add_held_keys(q, &keys, r);
    pthread_mutex_unlock(&q->lock);
    for (const lii_pg_request *r = ordered; r && keys.count > 0 && !overtakes; r = r->next)
        overtakes = follows_held_key(&keys, r);
    lii_table_free_values(&keys);
    return overtakes || status != LI_OK;
}
