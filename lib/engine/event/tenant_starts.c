/* tenant_starts.c - remembers the recent starts of a tenant that has a rate, and keeps them in the store as rate_starts.c
 * does for a function (tenant.h). tenant_limits.c calls it for each start.
 *
 * Most tenants start far fewer jobs than they may, so a tenant's ring grows only when it is full of recent starts.
 * A write for each tenant would be slow. With a short period, one row of NAME@* therefore stands for all tenants: after a
 * kill, each counts as having used up its rate at that row's time. The end of the engine stores the exact starts instead. */
#include "base/number.h"
#include "engine/base/calls.h"
#include "engine/event/event.h"

enum { FIRST_RING = 4 };
enum { SHORT_PERIOD_MS = 5000 };

static lii_tenant *every_tenant_of(const lii_tenant *tenant)
{
    return tenant->function->locked.tenancy->every;
}

static uint64_t free_ns_of(const lii_tenant *tenant, size_t back, uint64_t period_ms)
{
    return tenant->starts ? lii_rate_free_ns(tenant->starts, back, period_ms) : 0;
}

uint64_t lii_tenant_rate_free_ns_locked(const lii_tenant *tenant, const lii_tenant_rules *rules, size_t n)
{
    uint64_t free_ns = free_ns_of(tenant, (size_t)rules->starts - n + 1, rules->period_ms);

    if (rules->period_ms > SHORT_PERIOD_MS)
        return free_ns;
    return lii_max(free_ns, free_ns_of(every_tenant_of(tenant), 1, rules->period_ms));
}

uint64_t lii_tenant_starts_end_ms_locked(const lii_tenant *tenant)
{
    const li_engine *engine = tenant->function->engine;
    uint64_t free_ns = free_ns_of(tenant, 1, lii_tenant_rules_locked(tenant).period_ms);

    if (free_ns == 0 || engine->sharing.ops) /* the database has them */
        return 0;
    return lii_ms_of_ns(engine, free_ns + LI_MS_NS - 1);
}

/* ---- a start */

/* Gives the tenant a ring of this size, with its newest starts. */
static li_status resize_ring_locked(lii_tenant *tenant, size_t size, uint64_t period_ms)
{
    li_engine *engine = tenant->function->engine;
    lii_rate_limit *old = tenant->starts;
    lii_rate_limit *ring = lii_rate_limit_new(engine, size, period_ms, 1);

    if (!ring)
        return LI_E_NOMEM;
    if (old) {
        lii_rate_copy_starts(ring, old);
        ring->n_ahead = old->n_ahead;
        ring->ahead_until_ns = old->ahead_until_ns;
    }
    tenant->starts = ring;
    lii_free(&engine->allocator, old);
    return LI_OK;
}

/* The next start must not push a recent one out of the ring, unless the ring has the rate's size. */
static li_status make_room_locked(lii_tenant *tenant, const lii_tenant_rules *rules)
{
    lii_rate_limit *ring = tenant->starts;
    uint64_t now_ns = lii_now_ns(tenant->function->engine);

    if (!ring)
        return resize_ring_locked(tenant, (size_t)lii_min(FIRST_RING, rules->starts), rules->period_ms);
    ring->period_ms = rules->period_ms;
    if (ring->n >= rules->starts || lii_rate_free_ns(ring, ring->n, rules->period_ms) <= now_ns)
        return LI_OK;
    return resize_ring_locked(tenant, (size_t)lii_min(2 * ring->n, rules->starts), rules->period_ms);
}

/* The tenant whose row must count the next start. */
static lii_tenant *owner_of_row(lii_tenant *tenant, const lii_tenant_rules *rules)
{
    return rules->period_ms > SHORT_PERIOD_MS ? tenant : every_tenant_of(tenant);
}

/* Opens the lock. No start is counted during the write. */
static li_status store_ahead_locked(lii_tenant *owner, size_t n_ahead)
{
    li_engine *engine = owner->function->engine;
    lii_starts_row row;
    li_status status;

    lii_rate_begin_ahead_locked(engine, owner->starts, n_ahead, &row);
    owner->has_row = 1;
    owner->is_writing = 1;
    pthread_mutex_unlock(&engine->lock);
    status = lii_rate_store_row(engine, owner->name, &row);
    pthread_mutex_lock(&engine->lock);
    owner->is_writing = 0;
    pthread_cond_broadcast(&engine->changed);
    if (status == LI_OK)
        owner->starts->n_ahead = n_ahead;
    return status;
}

/* After a write, the start needs only a place among those that it has stored, however long the disk has taken. */
li_status lii_tenant_prepare_start_locked(lii_tenant *tenant)
{
    const lii_tenant_rules rules = lii_tenant_rules_locked(tenant);
    li_engine *engine = tenant->function->engine;
    lii_tenant *owner = owner_of_row(tenant, &rules);
    uint64_t now_ns = lii_now_ns(engine);
    li_status status = make_room_locked(tenant, &rules);

    if (status != LI_OK || !lii_rate_stores_starts(engine))
        return status;
    if (!owner->starts)
        status = resize_ring_locked(owner, 1, SHORT_PERIOD_MS);
    while (status == LI_OK && !lii_rate_is_stored_ahead(owner->starts, now_ns)) {
        if (owner->is_writing)
            pthread_cond_wait(&engine->changed, &engine->lock);
        else
            status =
                store_ahead_locked(owner, owner == tenant ? lii_rate_count_ahead(rules.starts, rules.period_ms) : 1);
    }
    return status;
}

/* Other workers may have used up the room and the stored starts meanwhile. The row of NAME@* covers any number of starts. */
int lii_tenant_count_start_locked(lii_tenant *tenant)
{
    const lii_tenant_rules rules = lii_tenant_rules_locked(tenant);
    li_engine *engine = tenant->function->engine;
    int uses_own_row = rules.period_ms > SHORT_PERIOD_MS && lii_rate_stores_starts(engine);
    uint64_t now_ns;

    if (rules.starts == 0)
        return 1;
    if (uses_own_row && (!tenant->starts || tenant->starts->n_ahead == 0) &&
        lii_tenant_prepare_start_locked(tenant) != LI_OK)
        return 0;
    now_ns = lii_now_ns(engine);
    if (lii_tenant_rate_free_ns_locked(tenant, &rules, 1) > now_ns || make_room_locked(tenant, &rules) != LI_OK)
        return 0;
    lii_rate_add_start(tenant->starts, (int64_t)now_ns);
    if (tenant->starts->n_ahead > 0)
        tenant->starts->n_ahead--;
    return 1;
}

/* ---- the rows */

static li_store_change change_of(const lii_tenant *tenant)
{
    return (li_store_change){ .table = LII_S(LII_RATE_STARTS_TABLE), .key = lii_slice(tenant->name, LI_Z) };
}

/* After an error, the next review tries again. */
void lii_tenants_remove_starts(li_engine *engine, lii_tenant *const *tenants, size_t n)
{
    li_store_change changes[LII_TENANT_ROWS];
    li_status status;

    for (size_t i = 0; i < n; i++) {
        changes[i] = change_of(tenants[i]);
        changes[i].is_removal = 1;
    }
    status = lii_call_write(engine, changes, n, NULL);
    pthread_mutex_lock(&engine->lock);
    for (size_t i = 0; i < n; i++) {
        tenants[i]->is_writing = 0;
        tenants[i]->has_row = status != LI_OK;
        lii_tenant_note_use_locked(tenants[i]);
    }
    pthread_cond_broadcast(&engine->changed);
    pthread_mutex_unlock(&engine->lock);
}

/* The caller has restored the settings. The row of a tenant that has no rate any more goes at its review. */
li_status lii_tenant_restore_starts(li_function *function, li_slice id, lii_json_value row)
{
    lii_tenant *tenant = lii_tenant_get_locked(function, id);
    li_status status = LI_OK;
    lii_tenant_rules rules;
    uint64_t n_starts;

    if (!tenant)
        return LI_E_NOMEM;
    rules = lii_tenant_rules_locked(tenant);
    if (tenant == every_tenant_of(tenant))
        rules = (lii_tenant_rules){ .starts = 1, .period_ms = SHORT_PERIOD_MS };
    n_starts = lii_min(lii_rate_count_stored(row), rules.starts);
    if (n_starts > 0)
        status = resize_ring_locked(tenant, (size_t)n_starts, rules.period_ms);
    if (tenant->starts)
        lii_rate_restore_starts(function->engine, tenant->starts, row);
    tenant->has_row = 1;
    lii_tenant_release_locked(tenant);
    return status;
}

/* Rows that are written together. */
typedef struct starts_batch {
    li_engine *engine;
    size_t n;
    li_store_change changes[LII_TENANT_ROWS];
    lii_starts_row rows[LII_TENANT_ROWS];
} starts_batch;

static li_status write_batch(starts_batch *batch)
{
    size_t n = batch->n;

    batch->n = 0;
    return n > 0 ? lii_call_write(batch->engine, batch->changes, n, NULL) : LI_OK;
}

static li_status add_exact_row(starts_batch *batch, const lii_tenant *tenant)
{
    lii_starts_row *row = &batch->rows[batch->n];
    li_store_change *change = &batch->changes[batch->n++];

    lii_rate_write_row(batch->engine, tenant->starts, 0, row);
    *change = change_of(tenant);
    change->value = lii_piece(row->text, row->len);
    return batch->n == LII_TENANT_ROWS ? write_batch(batch) : LI_OK;
}

static int is_stored_inexactly(const lii_tenant *tenant, uint64_t now_ms)
{
    const lii_rate_limit *every = every_tenant_of(tenant)->starts;
    int is_covered_by_every = every && every->ahead_until_ns != 0 && tenant->starts->period_ms <= SHORT_PERIOD_MS;

    return tenant->starts->ahead_until_ns != 0 ||
           (is_covered_by_every && lii_tenant_starts_end_ms_locked(tenant) > now_ms);
}

/* The row of NAME@* goes last, because it stands for the others until they are stored. */
static li_status store_starts_of(starts_batch *batch, const lii_tenancy *tenancy)
{
    uint64_t now_ms = lii_engine_steady_ms(batch->engine);
    li_status status = LI_OK;

    for (const lii_tenant *tenant = tenancy->first; tenant && status == LI_OK; tenant = tenant->next)
        if (tenant != tenancy->every && tenant->starts && is_stored_inexactly(tenant, now_ms))
            status = add_exact_row(batch, tenant);
    if (status == LI_OK && tenancy->every->starts && tenancy->every->starts->ahead_until_ns != 0)
        status = add_exact_row(batch, tenancy->every);
    return status == LI_OK ? write_batch(batch) : status;
}

/* After an error, the store counts too many starts, which is safe. No other thread has the engine any more. */
void lii_tenants_store_starts(li_engine *engine)
{
    int has_tenants = engine->locked.tenants.by_name.count > 0;
    starts_batch *batch = has_tenants ? lii_zalloc(&engine->allocator, sizeof *batch) : NULL;
    li_status status = LI_OK;
    li_function *function;
    size_t at = 0;

    if (!batch)
        return;
    batch->engine = engine;
    while (status == LI_OK && (function = lii_function_next_locked(engine, &at)) != NULL)
        if (function->locked.tenancy)
            status = store_starts_of(batch, function->locked.tenancy);
    lii_free(&engine->allocator, batch);
}
