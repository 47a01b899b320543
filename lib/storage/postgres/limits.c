/* limits.c - checks a function's concurrency limit and rate for all hosts inside the take, so that they need no commit of
 * their own. take_round.c calls it for each query that has limits.
 *
 * A slot is a row of `credit` that has the key and the lease of an event. It is free again when that lease has ended, so an
 * ack writes nothing more. Synchronous calls, mappings and hosts of release 0.9 borrow the same rows (credit.c), so one limit
 * holds for all of them. A host tells its takes which of its own slots have ended, because their acks may not be committed yet.
 *
 * A slice is a row of `rate` that counts the starts in a 64th of the period, as if all were at the time of the last. One host at
 * a time changes a function's slices. Another does not wait for it, but tries again soon.
 *
 * take_tenants.c does the same for the limits of tenants, whose rows have the name NAME@TENANT. */
#include <stdio.h>
#include <string.h>

#include "storage/postgres/take.h"

enum { FIRST_ROWS = 16 }; /* of credits; they double as they are needed, because a limit may be large */

static _Thread_local lii_take_limits *limits_of_thread;

void lii_pg_limit_takes(lii_take_limits limits[LII_LIMIT_LEVELS])
{
    limits_of_thread = limits;
}

lii_take_limits *lii_pg_limits_of_thread(void)
{
    return limits_of_thread;
}

/* All lanes of a function have the same slots. NULL: out of memory. */
static lii_pg_limits *get_limits_locked(lii_pg *q, lii_pg_lane *lane)
{
    li_slice function = lii_pg_function_of(lane);

    if (!lane->limits)
        lane->limits = lii_table_get(&q->locked.limits, function.ptr, function.len);
    if (lane->limits || lii_table_reserve(&q->locked.limits, 1) != LI_OK)
        return lane->limits;
    lane->limits = lii_zalloc(&q->allocator, sizeof *lane->limits + function.len + 1);
    if (!lane->limits)
        return NULL;
    memcpy(lane->limits->function, function.ptr, function.len);
    lii_table_put(&q->locked.limits, lane->limits->function, function.len, lane->limits, NULL);
    return lane->limits;
}

void lii_pg_limits_free(lii_pg *q)
{
    const lii_table_slot *slot;

    for (size_t at = 0; (slot = lii_table_next(&q->locked.limits, &at)) != NULL; at++)
        lii_free(&q->allocator, ((lii_pg_limits *)slot->value)->ended);
    lii_table_free_values(&q->locked.limits);
}

/* ---- a query */

static li_status make_room_for_credits(lii_pg *q, lii_pg_limits *known, uint32_t n)
{
    uint64_t *ended;

    if (n <= known->n_credits)
        return LI_OK;
    ended = lii_realloc(&q->allocator, known->ended, n * sizeof *ended);
    if (!ended)
        return LI_E_NOMEM;
    memset(ended + known->n_credits, 0, (n - known->n_credits) * sizeof *ended);
    known->ended = ended;
    known->n_credits = n;
    return LI_OK;
}

static uint32_t at_most(uint64_t n, uint64_t limit)
{
    return (uint32_t)(n < limit ? n : limit);
}

/* A new connection may lead to a restored database, which lacks the rows. */
li_status lii_pg_limits_begin_locked(lii_pg *q, lii_pg_lane *lane, lii_pg_limited *l)
{
    lii_pg_limits *known = get_limits_locked(q, lane);
    li_slice function = lii_pg_function_of(lane);

    lii_buf_init(&l->ended, &q->allocator);
    if (!known)
        return LI_E_NOMEM;
    if (known->n_opened != q->take.n_opened)
        known->n_rows = 0;
    l->function = function.ptr;
    l->function_len = function.len;
    l->n_rows = at_most(known->n_credits > FIRST_ROWS ? known->n_credits : FIRST_ROWS, l->limits.slots);
    if (make_room_for_credits(q, known, l->n_rows) != LI_OK)
        return LI_E_NOMEM;
    l->has_rows = known->n_rows >= l->n_rows;
    l->is_prepared = l->limits.starts > 0 || !l->has_rows;
    l->n_opened = q->take.n_opened;
    l->has_lock = 1;
    l->unused = known->unused;
    known->unused.n = 0;
    lii_pg_array_begin(&l->ended, LII_PG_INT8);
    for (uint32_t i = 0; i < l->n_rows; i++)
        lii_pg_array_add_number(&l->ended, known->ended[i]);
    return l->ended.status;
}

void lii_pg_limits_prepare_call(const lii_pg_limited *l, lii_pg_call *call)
{
    lii_pg_call_init(call, LII_PG_PREPARE_LIMITS);
    lii_pg_add_bytes(call, l->function, l->function_len);
    lii_pg_add_number(call, l->has_rows ? 0 : l->n_rows);
    lii_pg_add_number(call, l->limits.period_ms);
    lii_pg_add_number(call, l->unused.n > 0 ? l->unused.slice : 0);
    lii_pg_add_number(call, l->unused.n);
}

/* These two turn LII_PG_TAKE and LII_PG_NEXT_DUE into their forms with limits. A take of tenants may have none of a function. */
void lii_pg_limits_extend_take(const lii_pg_limited *l, lii_pg_call *take)
{
    take->sql = LII_PG_TAKE_LIMITED;
    lii_pg_add_bytes(take, l->function, l->function_len);
    lii_pg_add_number(take, l->n_rows);
    lii_pg_add_array(take, &l->ended);
    if (l->ended.len == 0)
        lii_pg_make_null(take, take->n - 1);
    lii_pg_add_number(take, l->limits.starts);
    lii_pg_add_number(take, l->limits.period_ms);
    lii_pg_add_number(take, l->limits.margin_ms);
}

void lii_pg_limits_extend_next_due(const lii_pg_limited *l, lii_pg_call *next_due)
{
    next_due->sql = LII_PG_AFTER_LIMITED;
    lii_pg_add_bytes(next_due, l->function, l->function_len);
    lii_pg_add_number(next_due, l->limits.starts);
    lii_pg_add_number(next_due, l->limits.period_ms);
}

void lii_pg_limits_read(lii_pg_limited *l, const PGresult *prepared, const PGresult *after)
{
    l->has_lock = !prepared || lii_pg_number(prepared, 0, 0) != 0;
    l->n_free = lii_pg_number(after, 0, 1);
    l->limits.rate_ms = lii_pg_number(after, 0, 2);
}

/* Only the starts of one slice are given back at a time. To forget the others is safe. */
static void note_unused_starts(lii_pg_unused *unused, uint64_t slice, uint64_t n)
{
    if (unused->slice != slice)
        unused->n = 0;
    unused->slice = slice;
    unused->n += n;
}

/* If the rows run out before the limit, the next take has more of them. */
void lii_pg_limits_end_locked(lii_pg *q, lii_pg_lane *lane, lii_pg_limited *l, size_t n_wanted, size_t n_taken,
                              li_status status)
{
    lii_pg_limits *known = lane->limits;
    int has_run_out = l->limits.slots > 0 && n_taken < n_wanted && n_taken == l->n_free;

    lii_buf_fini(&l->ended);
    if (status != LI_OK)
        return;
    if (l->limits.slots > 0)
        q->locked.has_had_slots = 1;
    if (!l->has_lock) {
        if (l->unused.n > 0)
            note_unused_starts(&known->unused, l->unused.slice, l->unused.n);
        if (l->limits.starts > 0 && l->limits.rate_ms == 0)
            l->limits.rate_ms = LII_PG_LOCKED_OUT_MS;
        l->limits.lacks_slot = l->limits.starts == 0 && has_run_out;
        return;
    }
    if (!l->has_rows)
        known->n_rows = l->n_rows;
    known->n_opened = l->n_opened;
    if (!has_run_out)
        return;
    l->limits.lacks_slot = l->n_rows == l->limits.slots ||
                           make_room_for_credits(q, known, at_most(2 * (uint64_t)l->n_rows, l->limits.slots)) != LI_OK;
}

/* ---- the end of an event's attempt */

void lii_pg_limits_end_attempt_locked(lii_pg *q, lii_pg_event *e, int is_still_running)
{
    int has_slots = e->credit != 0 || e->tenant_credit != 0;

    if (!has_slots || e->keeps_slots || e->has_left_slots)
        return;
    if (is_still_running) {
        e->keeps_slots = 1;
        return;
    }
    e->has_left_slots = 1;
    if (e->credit != 0)
        q->locked.lanes[e->header.lane].limits->ended[e->credit - 1] = e->lease;
}

void lii_pg_limits_end_lease_locked(lii_pg *q, lii_pg_event *e)
{
    lii_pg_lane *lane = &q->locked.lanes[e->header.lane];

    lii_pg_limits_end_attempt_locked(q, e, 0);
    if (e->slice != 0 && !e->is_started)
        note_unused_starts(&lane->limits->unused, e->slice, 1);
    if (e->tenant_slice != 0 && !e->is_started)
        note_unused_starts(&lane->tenant.unused, e->tenant_slice, 1);
    e->slice = 0;
    e->tenant_slice = 0;
}

/* No take of this host follows that could give the unused starts back. After an error they stay counted, which is safe. */
void lii_pg_limits_close(lii_pg *q)
{
    const lii_table_slot *slot;
    li_status status = LI_OK;

    pthread_mutex_lock(&q->take.lock);
    pthread_mutex_lock(&q->lock);
    for (size_t at = 0; status == LI_OK && (slot = lii_table_next(&q->locked.limits, &at)) != NULL; at++) {
        lii_pg_limits *known = slot->value;
        lii_pg_limited unused = { .function = slot->key, .function_len = slot->key_len, .unused = known->unused };
        PGresult *result;
        lii_pg_call call;

        if (known->unused.n == 0)
            continue;
        known->unused.n = 0;
        pthread_mutex_unlock(&q->lock);
        lii_pg_limits_prepare_call(&unused, &call);
        status = lii_pg_ask(q, &q->take, &call, 1, &result, NULL);
        lii_pg_clear(&result, 1);
        pthread_mutex_lock(&q->lock);
    }
    pthread_mutex_unlock(&q->lock);
    if (status == LI_OK)
        lii_pg_tenants_close(q);
    pthread_mutex_unlock(&q->take.lock);
}

/* ---- upkeep */

/* Returns 0 if no function from the place *at on has kept a credit. */
static int find_kept_credit(lii_pg *q, size_t *at, char function[LII_PG_FUNCTION_SIZE])
{
    const lii_table_slot *slot;

    pthread_mutex_lock(&q->lock);
    while ((slot = lii_table_next(&q->locked.limits, at)) != NULL && !((lii_pg_limits *)slot->value)->has_kept_credit)
        ++*at;
    if (slot) {
        snprintf(function, LII_PG_FUNCTION_SIZE, "%.*s", (int)slot->key_len, slot->key);
        ((lii_pg_limits *)slot->value)->has_kept_credit = 0;
    }
    pthread_mutex_unlock(&q->lock);
    return slot != NULL;
}

/* The same for tenants, from the lane *at on. */
static int find_kept_tenant_credit(lii_pg *q, size_t *at, char name[LII_PG_FUNCTION_SIZE])
{
    int is_found = 0;

    pthread_mutex_lock(&q->lock);
    for (; !is_found && q->locked.n_kept_credits > 0 && *at < q->locked.n_lanes; ++*at) {
        lii_pg_lane *lane = &q->locked.lanes[*at];

        is_found = lane->tenant.has_kept_credit;
        if (!is_found)
            continue;
        lii_pg_tenant_of(lane, name);
        lane->tenant.has_kept_credit = 0;
        q->locked.n_kept_credits--;
    }
    pthread_mutex_unlock(&q->lock);
    return is_found;
}

/* The commit that keeps a credit does not tell credit.c itself, because that may be waiting for the database. */
void lii_pg_limits_tend(lii_pg *q)
{
    char function[LII_PG_FUNCTION_SIZE];
    size_t at = 0;
    size_t lane = 0;
    PGresult *result;
    lii_pg_call call;
    uint64_t host;

    while (find_kept_tenant_credit(q, &lane, function))
        lii_pg_doubt_credits(q, function);
    pthread_mutex_lock(&q->lock);
    host = q->locked.has_had_slots ? q->locked.id : 0;
    pthread_mutex_unlock(&q->lock);
    if (host == 0)
        return;
    while (find_kept_credit(q, &at, function))
        lii_pg_doubt_credits(q, function);
    if (!atomic_load(&q->has_peers))
        return;
    lii_pg_call_init(&call, LII_PG_FREE_SLOTS);
    lii_pg_add_number(&call, host);
    lii_pg_ask_keep(q, &call, &result, NULL);
    lii_pg_clear(&result, 1);
}
