/* walk.c - visits the lanes of the queue that belong to a function, including those of its tenants, and finds the lane of
 * an event by its ID (tenant.h). The calls that count, list, move and remove jobs use it. */
#include "base/number.h"
#include "engine/base/calls.h"
#include "engine/event/event.h"

/* ---- one lane */

/* A tenant may contain a colon. */
lii_lane_name lii_lane_name_split(const char *name)
{
    lii_lane_name parts = { .function = lii_slice(name, LI_Z) };
    size_t len = strcspn(name, ":@");

    parts.tenant = lii_name_cut_tenant(&parts.function);
    if (len < parts.function.len)
        parts.qualifier = lii_piece(name + len + 1, parts.function.len - len - 1);
    parts.function.len = len;
    return parts;
}

static void refer_to_tenant_lane_locked(const lii_tenant_lane *t, lii_lane_ref *ref)
{
    *ref = (lii_lane_ref){ t->lane, t->tenant, t->number };
    t->tenant->n_holds++;
}

static lii_lane *own_lane_locked(const li_engine *engine, uint32_t number)
{
    return number < engine->locked.lanes.n ? engine->locked.lanes.by_number[number] : NULL;
}

/* Leaves out a tenant lane that was created after so many lanes had been forgotten, because it may be another one. */
static int open_if_older(li_engine *engine, uint32_t number, uint64_t n_forgotten, lii_lane_ref *ref)
{
    const lii_tenant_lane *t;

    pthread_mutex_lock(&engine->lock);
    *ref = (lii_lane_ref){ own_lane_locked(engine, number), NULL, number };
    t = ref->lane ? NULL : lii_tenant_lane_of_locked(engine, number);
    if (t && t->n_forgotten <= n_forgotten)
        refer_to_tenant_lane_locked(t, ref);
    pthread_mutex_unlock(&engine->lock);
    return ref->lane != NULL;
}

int lii_lane_ref_open(li_engine *engine, uint32_t number, lii_lane_ref *ref)
{
    return open_if_older(engine, number, UINT64_MAX, ref);
}

void lii_lane_ref_close(lii_lane_ref *ref)
{
    if (!ref->tenant)
        return;
    pthread_mutex_lock(&ref->lane->engine->lock);
    lii_tenant_end_look_locked(ref->tenant);
    pthread_mutex_unlock(&ref->lane->engine->lock);
    ref->tenant = NULL;
}

size_t lii_lane_numbers(li_engine *engine)
{
    size_t n;

    pthread_mutex_lock(&engine->lock);
    n = (size_t)lii_max(engine->locked.lanes.n, engine->locked.tenants.n_numbers);
    pthread_mutex_unlock(&engine->lock);
    return n;
}

/* ---- the lane of an event */

static li_status try_and_close(lii_lane_ref *ref, const li_id *id, lii_lane_trier try, void *user)
{
    li_status status = try(ref, id, user);

    lii_lane_ref_close(ref);
    return status;
}

/* The number of a forgotten lane may also have gone to another function's own lane. */
static int open_remembered(li_engine *engine, const lii_outcome_place *place, lii_lane_ref *ref)
{
    if (!place->lane || !open_if_older(engine, place->number, place->n_forgotten, ref))
        return 0;
    return ref->tenant || (ref->lane == place->lane && place->number == place->lane->number);
}

/* A shared queue is asked for the lane, because another process may have just created it. */
li_status lii_lanes_try(li_engine *engine, const li_id *id, lii_lane_trier try, void *user, int32_t *state)
{
    const lii_outcome_place place = lii_outcome_find(engine, id, state);
    li_status status = LI_E_NOT_FOUND;
    li_event_header header;
    lii_lane_ref ref;
    size_t n_numbers;

    if (open_remembered(engine, &place, &ref))
        return try_and_close(&ref, id, try, user);
    if (lii_queue_may_ask_others(engine)) {
        status = engine->sharing.ops->locate(engine->sharing.self, id, &header);
        if (status != LI_OK)
            return status;
        return lii_lane_ref_open(engine, header.lane, &ref) ? try_and_close(&ref, id, try, user) : LI_E_NOT_FOUND;
    }
    n_numbers = lii_lane_numbers(engine);
    for (uint32_t number = 0; number < n_numbers && status == LI_E_NOT_FOUND; number++)
        if (lii_lane_ref_open(engine, number, &ref))
            status = try_and_close(&ref, id, try, user);
    return status;
}

/* ---- the lanes of a function */

li_status lii_lanes_open(li_engine *engine, const char *name, li_error *err)
{
    li_status status;

    if (!lii_queue_may_ask_others(engine))
        return LI_OK;
    status = engine->sharing.ops->open_lanes(engine->sharing.self, name);
    return status == LI_OK ? LI_OK : lii_failed(err, status);
}

static lii_lane *next_by_qualifier_locked(const li_function *function, const lii_lane *after)
{
    lii_lane *next = NULL;

    for (lii_lane *lane = function->locked.lanes; lane; lane = lane->next) {
        int is_after = !after || strcmp(lane->qualifier, after->qualifier) > 0;

        if (is_after && (!next || strcmp(lane->qualifier, next->qualifier) < 0))
            next = lane;
    }
    return next;
}

static const lii_tenant_lane *find_tenant_lane_locked(const lii_lane *lane, li_slice id)
{
    const lii_tenant *tenant = lii_tenant_find_locked(lane->function, id);
    const lii_tenant_lane *t = tenant ? tenant->lanes : NULL;

    while (t && t->lane != lane)
        t = t->next;
    return t;
}

static int next_qualifier_locked(lii_lane_walk *walk)
{
    for (lii_lane *lane = walk->at.lane; (lane = next_by_qualifier_locked(walk->function, lane)) != NULL;) {
        const lii_tenant_lane *t = walk->tenant.ptr ? find_tenant_lane_locked(lane, walk->tenant) : NULL;

        walk->at = (lii_lane_ref){ lane, NULL, lane->number };
        if (t)
            refer_to_tenant_lane_locked(t, &walk->at);
        if (t || !walk->tenant.ptr)
            return 1;
    }
    return 0;
}

/* A position is the lane's number plus 1. */
static int next_open_tenant_locked(lii_lane_walk *walk)
{
    const lii_tenants_state *all = &walk->function->engine->locked.tenants;

    while (walk->function->locked.tenancy && walk->position < all->n_numbers) {
        const lii_lane_number *entry = &all->numbers[walk->position++];

        if (entry->function != walk->function || entry->tenant_lane->tenant == walk->function->locked.tenancy->none)
            continue;
        refer_to_tenant_lane_locked(entry->tenant_lane, &walk->at);
        return 1;
    }
    return 0;
}

static li_status open_by_name(lii_lane_walk *walk, const char *name)
{
    li_engine *engine = walk->function->engine;
    const lii_lane_name parts = lii_lane_name_split(name);
    char qualifier[sizeof walk->at.lane->qualifier];
    lii_tenant_lane *t = NULL;
    lii_lane *lane = NULL;
    li_status status;

    lii_slice_copy(qualifier, sizeof qualifier, parts.qualifier);
    engine->queue_host.found(engine, name);
    pthread_mutex_lock(&engine->lock);
    status = lii_lane_get_locked(walk->function, qualifier, &lane, NULL);
    if (status == LI_OK)
        status = lii_tenant_lane_get_locked(lane, parts.tenant, 0, &t, NULL);
    if (status == LI_OK)
        walk->at = (lii_lane_ref){ lane, t->tenant, t->number };
    pthread_mutex_unlock(&engine->lock);
    return status;
}

static int next_shared_tenant(lii_lane_walk *walk)
{
    li_engine *engine = walk->function->engine;
    lii_shared_lane found = { .position = walk->position + 1 };
    li_status status = engine->sharing.ops->next_tenant_lane(engine->sharing.self, walk->function->name, walk->state,
                                                             lii_engine_steady_ms(engine), &found);

    if (status == LI_E_NOT_FOUND)
        return 0;
    walk->position = found.position;
    walk->status = status == LI_OK ? open_by_name(walk, found.name) : status;
    return walk->status == LI_OK;
}

int lii_lane_walk_next(lii_lane_walk *walk)
{
    li_engine *engine = walk->function ? walk->function->engine : NULL;
    int visits_tenants = !walk->tenant.ptr && !walk->skips_tenants;
    int asks_queue = engine && !walk->is_local && lii_queue_may_ask_others(engine);
    int has_next = 0;

    if (!engine)
        return 0;
    lii_lane_ref_close(&walk->at);
    pthread_mutex_lock(&engine->lock);
    if (!walk->has_ended_plain)
        has_next = next_qualifier_locked(walk);
    walk->has_ended_plain = !has_next;
    if (!has_next && visits_tenants && !asks_queue)
        has_next = next_open_tenant_locked(walk);
    pthread_mutex_unlock(&engine->lock);
    if (!has_next && visits_tenants && asks_queue)
        has_next = next_shared_tenant(walk);
    return has_next;
}

/* ---- sums */

static void add_counts(const li_engine *engine, uint32_t number, li_queue_stats *sum)
{
    li_queue_stats stats = { sizeof stats, 0, 0, 0, UINT64_MAX };

    engine->queue_ops.stats(engine->queue, number, &stats);
    sum->pending += stats.pending;
    sum->leased += stats.leased;
    sum->bytes += stats.bytes;
}

li_queue_stats lii_lane_counts_locked(const lii_lane *lane)
{
    li_queue_stats sum = { .size = sizeof sum };

    if (!lii_lane_has_tenants(lane)) {
        add_counts(lane->engine, lane->number, &sum);
        return sum;
    }
    for (const lii_tenant *tenant = lane->function->locked.tenancy->first; tenant; tenant = tenant->next)
        for (const lii_tenant_lane *t = tenant->lanes; t; t = t->next)
            if (t->lane == lane)
                add_counts(lane->engine, t->number, &sum);
    return sum;
}

/* PostgreSQL's next_due may have to ask the database. */
static uint64_t ask_oldest_due(li_engine *engine, uint32_t number)
{
    const lii_sharing *sharing = &engine->sharing;

    return sharing->ops ? sharing->ops->oldest_due(sharing->self, number) : lii_call_next_due(engine, number);
}

/* A handler that has timed out explains no wait. */
static int counts_as_waiting_locked(const lii_tenant_lane *t, int skips_held)
{
    const lii_tenant *tenant = t->tenant;
    int has_overrun = !tenant->own.is_paused && (tenant->n_abandoned > 0 || tenant->n_stuck > 0);
    uint64_t unused;

    if (t->due_ms == UINT64_MAX)
        return 0;
    return !skips_held || has_overrun || lii_tenant_allows_locked(tenant, 1, &unused) > 0;
}

/* The hold keeps the tenant in its function's list, and its lanes open. */
uint64_t lii_lane_oldest_due(lii_lane *lane, int skips_held)
{
    li_engine *engine = lane->engine;
    uint64_t oldest_ms = UINT64_MAX;

    if (!lii_lane_has_tenants(lane))
        return ask_oldest_due(engine, lane->number);
    pthread_mutex_lock(&engine->lock);
    for (lii_tenant *tenant = lane->function->locked.tenancy->first; tenant; tenant = tenant->next) {
        const lii_tenant_lane *t = tenant->lanes;

        while (t && t->lane != lane)
            t = t->next;
        if (!t || (t->number != lane->number && !counts_as_waiting_locked(t, skips_held)))
            continue;
        tenant->n_holds++;
        pthread_mutex_unlock(&engine->lock);
        oldest_ms = lii_min(oldest_ms, ask_oldest_due(engine, t->number));
        pthread_mutex_lock(&engine->lock);
        lii_tenant_end_look_locked(tenant);
    }
    pthread_mutex_unlock(&engine->lock);
    return oldest_ms;
}
