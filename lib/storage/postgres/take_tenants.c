/* take_tenants.c - the statements of a round for the lanes of tenants. take_round.c calls it.
 *
 * Fair workers each take one event from another lane, so one statement serves all these lanes, with an array for each
 * argument. A second statement asks when each lane is due next.
 *
 * A tenant's slots and slices are those of limits.c. One host at a time changes them, under an advisory lock for which no take
 * waits. The take itself creates the rows that it claims, so a new tenant needs no preparation, and a host remembers nothing
 * of an idle one. */
#include "storage/postgres/take.h"

/* The indexes in lii_pg_group.arrays. Up to TENANT_MARGINS, they have one element for each query. */
enum {
    TENANT_IDS,
    TENANT_NOW,
    TENANT_FROM_DUE,
    TENANT_FROM_KEY,
    TENANT_MAX,
    TENANT_NAMES,
    TENANT_SLOTS,
    TENANT_STARTS,
    TENANT_PERIODS,
    TENANT_MARGINS,
    ENDED_EVENTS,
    ENDED_LEASES,
    UNUSED_NAMES,
    UNUSED_SLICES,
    UNUSED_COUNTS
};

enum { MAX_ENDED = 4096 }; /* further slots are free only after their commit */
enum { QUICK_TRIES = 3 };  /* takes that follow each other at once, although another host has the tenant's lock */

static int has_any_limits(const lii_pg_group *group)
{
    return group->has_function_limits || group->has_tenant_limits;
}

/* ---- the arguments */

/* Returns 1 if the lane had unused starts. If the statement fails, they stay counted, which is safe. */
static int add_unused_starts(lii_buf unused[3], lii_pg_lane *lane)
{
    char text[LII_PG_FUNCTION_SIZE];
    li_slice name;

    if (lane->tenant.unused.n == 0)
        return 0;
    name = lii_pg_tenant_of(lane, text);
    lii_pg_array_add(&unused[0], name.ptr, name.len);
    lii_pg_array_add_number(&unused[1], lane->tenant.unused.slice);
    lii_pg_array_add_number(&unused[2], lane->tenant.unused.n);
    lane->tenant.unused.n = 0;
    return 1;
}

static void add_tenant_limits(lii_pg_group *group, const lii_pg_query *query, lii_pg_lane *lane)
{
    char text[LII_PG_FUNCTION_SIZE];
    li_slice name = lii_pg_has_limits(&query->tenant) ? lii_pg_tenant_of(lane, text) : LII_S("");
    lii_buf *a = group->arrays;

    lii_pg_array_add(&a[TENANT_NAMES], name.ptr, name.len);
    lii_pg_array_add_number(&a[TENANT_SLOTS], query->tenant.slots);
    lii_pg_array_add_number(&a[TENANT_STARTS], query->tenant.starts);
    lii_pg_array_add_number(&a[TENANT_PERIODS], query->tenant.period_ms);
    lii_pg_array_add_number(&a[TENANT_MARGINS], query->tenant.margin_ms);
    if (add_unused_starts(&a[UNUSED_NAMES], lane))
        group->has_unused_starts = 1;
}

/* Returns 1 if the event has left a tenant's slot. */
static size_t add_ended_slot(lii_buf *a, const lii_pg_event *e)
{
    if (!e || e->tenant_credit == 0 || !e->has_left_slots)
        return 0;
    lii_pg_array_add_number(&a[ENDED_EVENTS], e->key);
    lii_pg_array_add_number(&a[ENDED_LEASES], e->lease);
    return 1;
}

/* These slots are free, although the database still shows their leases. */
static void add_ended_slots_locked(const lii_pg *q, lii_buf *a)
{
    const lii_pg_event *const lists[] = { q->locked.changed_first, q->locked.writing, q->locked.again };
    size_t n = 0;

    for (uint32_t slot = 0; slot < q->locked.n_slots; slot++)
        n += add_ended_slot(a, q->locked.slots[slot].event);
    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++)
        for (const lii_pg_event *e = lists[i]; e && n < MAX_ENDED; e = e->next)
            n += add_ended_slot(a, e);
}

li_status lii_pg_tenants_begin_locked(lii_pg *q, lii_pg_group *group)
{
    lii_buf *a = group->arrays;

    for (size_t i = 0; i < LII_PG_TENANT_ARRAYS; i++)
        lii_buf_init(&a[i], &q->allocator);
    lii_pg_arrays_begin(a, has_any_limits(group) ? "nnnnnbnnnnnnbnn" : "nnnnn");
    for (const lii_pg_query *query = group->first; query; query = query->next) {
        lii_pg_array_add_number(&a[TENANT_IDS], query->id);
        lii_pg_array_add_number(&a[TENANT_NOW], lii_pg_to_db(q, query->now_ms));
        lii_pg_array_add_number(&a[TENANT_FROM_DUE], query->from_due);
        lii_pg_array_add_number(&a[TENANT_FROM_KEY], query->from_key);
        lii_pg_array_add_number(&a[TENANT_MAX], query->max);
        if (has_any_limits(group))
            add_tenant_limits(group, query, &q->locked.lanes[query->first->lane]);
    }
    if (group->has_tenant_limits)
        add_ended_slots_locked(q, a);
    for (size_t i = 0; i < LII_PG_TENANT_ARRAYS; i++)
        if (a[i].status != LI_OK)
            return a[i].status;
    return LI_OK;
}

void lii_pg_tenants_free(lii_pg_group *group)
{
    for (size_t i = 0; i < LII_PG_TENANT_ARRAYS; i++)
        lii_buf_fini(&group->arrays[i]);
}

/* ---- the calls */

static void add_arrays(lii_pg_call *call, const lii_buf *a, size_t first, size_t last)
{
    for (size_t i = first; i <= last; i++)
        lii_pg_add_array(call, &a[i]);
}

static void write_take_call(const lii_pg *q, const lii_pg_group *group, uint64_t lease, const lii_buf free_rows[2],
                            lii_pg_call *take)
{
    lii_pg_call_init(take, LII_PG_TAKE_TENANTS);
    lii_pg_add_number(take, lease);
    add_arrays(take, group->arrays, TENANT_IDS, TENANT_FROM_KEY);
    lii_pg_add_number(take, group->max);
    add_arrays(take, free_rows, 0, 1);
    lii_pg_add_number(take, q->sharing != NULL);
    if (!has_any_limits(group)) {
        lii_pg_add_array(take, &group->arrays[TENANT_MAX]);
        return;
    }
    lii_pg_limits_extend_take(&group->limited, take);
    take->sql = group->has_function_limits ? LII_PG_TAKE_BOTH_LIMITED : LII_PG_TAKE_LIMITED_TENANTS;
    add_arrays(take, group->arrays, TENANT_MAX, ENDED_LEASES);
}

static void write_after_call(const lii_pg_group *group, const lii_buf free_rows[2], lii_pg_call *after)
{
    lii_pg_call_init(after, LII_PG_AFTER_TENANTS);
    lii_pg_add_array(after, &group->arrays[TENANT_IDS]);
    add_arrays(after, group->arrays, TENANT_FROM_DUE, TENANT_FROM_KEY);
    add_arrays(after, free_rows, 0, 1);
    if (!group->has_tenant_limits)
        return;
    after->sql = LII_PG_AFTER_LIMITED_TENANTS;
    lii_pg_add_array(after, &group->arrays[TENANT_NAMES]);
    add_arrays(after, group->arrays, TENANT_STARTS, TENANT_PERIODS);
}

size_t lii_pg_tenants_calls(const lii_pg *q, lii_pg_group *group, uint64_t lease, const lii_buf free_rows[2],
                            lii_pg_call *calls, size_t n)
{
    if (group->has_unused_starts) {
        lii_pg_call_init(&calls[n], LII_PG_RETURN_STARTS);
        add_arrays(&calls[n++], group->arrays, UNUSED_NAMES, UNUSED_COUNTS);
    }
    if (group->has_tenant_limits) {
        lii_pg_call_init(&calls[n], LII_PG_LOCK_TENANTS);
        lii_pg_add_array(&calls[n++], &group->arrays[TENANT_NAMES]);
    }
    group->take_call = n;
    write_take_call(q, group, lease, free_rows, &calls[n++]);
    write_after_call(group, free_rows, &calls[n++]);
    return n;
}

/* ---- the results */

void lii_pg_tenants_read(lii_pg *q, lii_pg_group *group, const PGresult *after)
{
    enum { AT_NEXT_DUE, AT_LOCK, AT_FREE, AT_RATE };
    int row = 0;

    for (lii_pg_query *query = group->first; query; query = query->next, row++) {
        int has_next = !PQgetisnull(after, row, AT_NEXT_DUE);

        query->next_due = has_next ? lii_pg_from_db(q, lii_pg_number(after, row, AT_NEXT_DUE)) : UINT64_MAX;
        if (!lii_pg_has_limits(&query->tenant))
            continue;
        query->has_lock = lii_pg_number(after, row, AT_LOCK) != 0;
        query->n_free = lii_pg_number(after, row, AT_FREE);
        query->tenant.rate_ms = lii_pg_number(after, row, AT_RATE);
    }
}

/* Another host holds the lock only for its own round, unless it has frozen. */
void lii_pg_tenant_end_locked(lii_pg *q, lii_pg_query *query)
{
    lii_pg_lane *lane = &q->locked.lanes[query->first->lane];
    lii_take_limits *limits = &query->tenant;

    if (!lii_pg_has_limits(limits))
        return;
    if (query->has_lock) {
        lane->tenant.n_lockouts = 0;
        limits->lacks_slot = limits->slots > 0 && query->n_events < query->max && query->n_events == query->n_free;
        return;
    }
    lane->tenant.n_lockouts++;
    if (limits->starts > 0 && limits->rate_ms == 0)
        limits->rate_ms = LII_PG_LOCKED_OUT_MS;
    limits->lacks_slot = limits->starts == 0 && lane->tenant.n_lockouts > QUICK_TRIES;
}

/* ---- closing */

/* Each tenant needs a lock of the server, so the others stay counted, which is safe. */
void lii_pg_tenants_close(lii_pg *q)
{
    PGresult *result = NULL;
    lii_buf unused[3];
    lii_pg_call call;
    size_t n = 0;

    for (size_t i = 0; i < 3; i++)
        lii_buf_init(&unused[i], &q->allocator);
    lii_pg_arrays_begin(unused, "bnn");
    pthread_mutex_lock(&q->lock);
    for (size_t i = 0; i < q->locked.n_lanes && n < LII_PG_ROUND_LANES; i++)
        n += (size_t)add_unused_starts(unused, &q->locked.lanes[i]);
    pthread_mutex_unlock(&q->lock);
    lii_pg_call_init(&call, LII_PG_RETURN_STARTS);
    add_arrays(&call, unused, 0, 2);
    if (n > 0 && unused[0].status == LI_OK && unused[1].status == LI_OK && unused[2].status == LI_OK)
        lii_pg_ask(q, &q->take, &call, 1, &result, NULL);
    PQclear(result);
    for (size_t i = 0; i < 3; i++)
        lii_buf_fini(&unused[i]);
}
