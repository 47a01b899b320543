/* tenants.c - finds and creates the tenants of functions and their lanes, and forgets them again (tenant.h). Sends, the
 * lanes that a queue reports, and settings create them.
 *
 * A tenant is reviewed a minute after its last use. Its lanes go if the queue agrees, and then the tenant itself, unless it
 * still has a setting or a recent start. A tenant that has jobs needs no review, because their ends use it again. An engine
 * that only sends runs no timers, so each new lane also reviews a few tenants. */
#include <stdio.h>

#include "engine/base/calls.h"
#include "engine/base/timers.h"
#include "engine/event/event.h"

enum { IDLE_MS = 60000 };
enum { REVIEWS_PER_LANE = 4, REVIEWS_PER_TURN = 1024 };

static void run_reviews(lii_timer *timer);

void lii_tenants_init(li_engine *engine)
{
    lii_tenants_state *all = &engine->locked.tenants;

    lii_table_init(&all->by_name, &engine->allocator);
    lii_heap_init(&all->reviews, &engine->allocator);
    all->timer = (lii_timer){ .run = run_reviews, .user = engine, .is_passive = 1, .urgency = LII_URGENT_STORAGE };
}

/* ---- reviews */

/* If memory runs out here, the reviews wait for the next tenant's. */
static void arm_reviews_locked(li_engine *engine)
{
    lii_tenants_state *all = &engine->locked.tenants;
    const lii_heap_entry *first = lii_heap_first(&all->reviews);
    uint64_t due_ns = first ? lii_engine_ns_of_ms(engine, first->due) : LI_NEVER;

    if (!engine->is_freeing && due_ns < lii_timer_due_locked(engine, &all->timer))
        lii_timer_set_locked(engine, &all->timer, due_ns);
}

/* The heap has a place for each tenant. */
static void review_at_locked(lii_tenant *tenant, uint64_t due_ms)
{
    lii_tenants_state *all = &tenant->function->engine->locked.tenants;

    lii_heap_set(&all->reviews, &tenant->review, due_ms, ++all->sequence);
}

void lii_tenant_note_use_locked(lii_tenant *tenant)
{
    const lii_tenancy *tenancy = tenant->function->locked.tenancy;
    li_engine *engine = tenant->function->engine;

    if (tenant == tenancy->none || tenant == tenancy->every)
        return;
    tenant->last_used_ms = lii_engine_steady_ms(engine);
    if (tenant->review.place != 0)
        return;
    review_at_locked(tenant, tenant->last_used_ms + IDLE_MS);
    arm_reviews_locked(engine);
}

void lii_tenant_release_locked(lii_tenant *tenant)
{
    LII_ASSERT(tenant->n_holds > 0);
    tenant->n_holds--;
    lii_tenant_note_use_locked(tenant);
}

/* A review that has come during the hold must be repeated. */
void lii_tenant_end_look_locked(lii_tenant *tenant)
{
    LII_ASSERT(tenant->n_holds > 0);
    tenant->n_holds--;
    if (tenant->review.place == 0)
        lii_tenant_note_use_locked(tenant);
}

/* A shared queue cannot tell whether a lane has jobs. This engine knows of some, and needs the lane if it runs them. */
static int awaits_shared_jobs_locked(const lii_tenant_lane *t)
{
    const li_engine *engine = t->lane->engine;
    int runs_them = atomic_load(&engine->has_run) && !t->lane->is_parked;

    return (engine->queue_ops.caps & LI_QUEUE_SHARED) && runs_them && t->due_ms != UINT64_MAX;
}

/* The engine finds an idempotency key by the number of its lane, so that number must outlast the key. */
static int forget_lane_locked(lii_tenant_lane *t)
{
    li_engine *engine = t->lane->engine;
    lii_tenants_state *all = &engine->locked.tenants;

    if (!engine->queue_ops.forget_lane || all->numbers[t->number].n_keys > 0 || awaits_shared_jobs_locked(t))
        return 0;
    if (engine->queue_ops.forget_lane(engine->queue, t->number) != LI_OK)
        return 0;
    lii_tenant_lane_remove_locked(t);
    all->numbers[t->number] = (lii_lane_number){ 0 };
    all->n_lanes--;
    t->lane->tenants.n_lanes--;
    atomic_fetch_add(&engine->n_forgotten_lanes, 1);
    lii_free(&engine->allocator, t);
    return 1;
}

/* Returns 1 if a lane stays although it seems to have no jobs. */
static int forget_lanes_locked(lii_tenant *tenant)
{
    const li_engine *engine = tenant->function->engine;
    int has_idle_lane = 0;

    for (lii_tenant_lane **link = &tenant->lanes; *link;) {
        lii_tenant_lane *t = *link;
        lii_tenant_lane *next = t->next;

        if (forget_lane_locked(t)) {
            *link = next;
            continue;
        }
        if (t->due_ms == UINT64_MAX || engine->locked.tenants.numbers[t->number].n_keys > 0)
            has_idle_lane = 1;
        link = &t->next;
    }
    return has_idle_lane && engine->queue_ops.forget_lane;
}

static void free_tenant_locked(lii_tenant *tenant)
{
    li_engine *engine = tenant->function->engine;

    if (tenant->previous)
        tenant->previous->next = tenant->next;
    else
        tenant->function->locked.tenancy->first = tenant->next;
    if (tenant->next)
        tenant->next->previous = tenant->previous;
    lii_table_remove(&engine->locked.tenants.by_name, tenant->name, strlen(tenant->name));
    lii_free(&engine->allocator, tenant->starts);
    lii_free(&engine->allocator, tenant);
}

static int is_in_use(const lii_tenant *tenant)
{
    return tenant->n_holds > 0 || tenant->n_running > 0 || tenant->is_writing;
}

/* Reviews a tenant that has just left the heap. Returns 1 if only its row in the store keeps it. */
static int review_locked(lii_tenant *tenant, uint64_t now_ms)
{
    uint64_t starts_end_ms = lii_tenant_starts_end_ms_locked(tenant);

    if (is_in_use(tenant)) /* the end of that use brings it back */
        return 0;
    if (forget_lanes_locked(tenant))
        review_at_locked(tenant, now_ms + IDLE_MS);
    if (tenant->lanes || lii_tenant_has_rules(&tenant->own))
        return 0;
    if (starts_end_ms > now_ms) {
        review_at_locked(tenant, starts_end_ms);
        return 0;
    }
    if (tenant->has_row) {
        review_at_locked(tenant, now_ms + IDLE_MS);
        return 1;
    }
    free_tenant_locked(tenant);
    return 0;
}

/* Reviews the first tenant if it has been idle for long enough. Returns it if only its row keeps it. */
static lii_tenant *review_first_locked(li_engine *engine, uint64_t now_ms, uint64_t idle_ms)
{
    lii_tenant *tenant = (lii_tenant *)(void *)lii_heap_pop(&engine->locked.tenants.reviews);

    if (tenant->last_used_ms + idle_ms > now_ms) {
        review_at_locked(tenant, tenant->last_used_ms + IDLE_MS);
        return NULL;
    }
    return review_locked(tenant, now_ms) ? tenant : NULL;
}

static int is_review_due_locked(const li_engine *engine, uint64_t now_ms)
{
    const lii_heap_entry *first = lii_heap_first(&engine->locked.tenants.reviews);

    return first && first->due <= now_ms;
}

static void run_reviews(lii_timer *timer)
{
    li_engine *engine = timer->user;
    uint64_t now_ms = lii_engine_steady_ms(engine);
    lii_tenant *with_rows[LII_TENANT_ROWS];
    size_t n_rows = 0;

    pthread_mutex_lock(&engine->lock);
    lii_keys_forget_old_locked(engine, now_ms);
    for (size_t i = 0; i < REVIEWS_PER_TURN && n_rows < LII_TENANT_ROWS && is_review_due_locked(engine, now_ms); i++) {
        lii_tenant *tenant = review_first_locked(engine, now_ms, IDLE_MS);

        if (!tenant)
            continue;
        tenant->is_writing = 1;
        with_rows[n_rows++] = tenant;
    }
    arm_reviews_locked(engine);
    pthread_mutex_unlock(&engine->lock);
    if (n_rows > 0)
        lii_tenants_remove_starts(engine, with_rows, n_rows);
}

static int is_at_limit_locked(const li_engine *engine)
{
    return engine->locked.tenants.n_lanes >= (uint64_t)LII_CONFIG(engine, tenants);
}

/* At the limit, a tenant need not have been idle for a minute. */
static void review_some_locked(li_engine *engine)
{
    uint64_t now_ms = lii_engine_steady_ms(engine);

    for (size_t i = 0; i < REVIEWS_PER_LANE && engine->locked.tenants.reviews.count > 0; i++) {
        if (is_at_limit_locked(engine))
            review_first_locked(engine, now_ms, 0);
        else if (is_review_due_locked(engine, now_ms))
            review_first_locked(engine, now_ms, IDLE_MS);
    }
}

/* ---- tenants */

lii_tenant *lii_tenant_find_locked(const li_function *function, li_slice id)
{
    char name[sizeof function->name + 1 + LI_TENANT_MAX];

    if (!function->locked.tenancy || id.len > LI_TENANT_MAX)
        return NULL;
    memcpy(name, function->name, function->name_len);
    name[function->name_len] = '@';
    memcpy(name + function->name_len + 1, id.ptr, id.len);
    return lii_table_get(&function->engine->locked.tenants.by_name, name, function->name_len + 1 + id.len);
}

static lii_tenant *add_tenant_locked(li_function *function, lii_tenancy *tenancy, li_slice id)
{
    li_engine *engine = function->engine;
    lii_tenants_state *all = &engine->locked.tenants;
    size_t len = function->name_len + 1 + id.len;
    lii_tenant *tenant;

    if (lii_heap_reserve(&all->reviews, all->by_name.count + 1 - all->reviews.count) != LI_OK)
        return NULL;
    if (lii_table_reserve(&all->by_name, 1) != LI_OK)
        return NULL;
    tenant = lii_zalloc(&engine->allocator, sizeof *tenant + len + 1);
    if (!tenant)
        return NULL;
    memcpy(tenant->name, function->name, function->name_len);
    tenant->name[function->name_len] = '@';
    memcpy(tenant->name + function->name_len + 1, id.ptr, id.len);
    tenant->id = tenant->name + function->name_len + 1;
    tenant->function = function;
    tenant->own.limit = LI_UNRESERVED;
    tenant->next = tenancy->first;
    if (tenant->next)
        tenant->next->previous = tenant;
    tenancy->first = tenant;
    lii_table_put(&all->by_name, tenant->name, len, tenant, NULL);
    return tenant;
}

static void free_tenancy_locked(li_function *function)
{
    lii_tenancy *tenancy = function->locked.tenancy;
    li_engine *engine = function->engine;

    while (tenancy->first) {
        lii_tenant *tenant = tenancy->first;

        for (lii_tenant_lane *t = tenant->lanes, *next; t; t = next) {
            next = t->next;
            lii_free(&engine->allocator, t);
        }
        free_tenant_locked(tenant);
    }
    lii_free(&engine->allocator, tenancy);
    function->locked.tenancy = NULL;
}

static li_status begin_tenancy_locked(li_function *function)
{
    lii_tenancy *tenancy = lii_zalloc(&function->engine->allocator, sizeof *tenancy);

    if (!tenancy)
        return LI_E_NOMEM;
    function->locked.tenancy = tenancy;
    tenancy->none = add_tenant_locked(function, tenancy, LII_S(""));
    tenancy->every = add_tenant_locked(function, tenancy, LII_S(LII_EVERY_TENANT));
    if (tenancy->none && tenancy->every)
        return LI_OK;
    free_tenancy_locked(function);
    return LI_E_NOMEM;
}

lii_tenant *lii_tenant_get_locked(li_function *function, li_slice id)
{
    lii_tenant *tenant;

    if (!function->locked.tenancy && begin_tenancy_locked(function) != LI_OK)
        return NULL;
    tenant = lii_tenant_find_locked(function, id);
    if (!tenant)
        tenant = add_tenant_locked(function, function->locked.tenancy, id);
    if (tenant)
        tenant->n_holds++;
    return tenant;
}

void lii_tenants_free(li_engine *engine)
{
    lii_tenants_state *all = &engine->locked.tenants;
    li_function *function;
    size_t at = 0;

    while ((function = lii_function_next_locked(engine, &at)) != NULL)
        if (function->locked.tenancy)
            free_tenancy_locked(function);
    lii_table_fini(&all->by_name);
    lii_heap_fini(&all->reviews);
    lii_free(&engine->allocator, all->numbers);
    all->numbers = NULL;
    all->n_numbers = 0;
}

/* ---- their lanes */

static li_status make_room_for_number_locked(li_engine *engine, uint32_t number)
{
    lii_tenants_state *all = &engine->locked.tenants;
    lii_lane_number *numbers =
        lii_grow(&engine->allocator, all->numbers, &all->n_numbers, (size_t)number + 1, sizeof *numbers);

    if (!numbers)
        return LI_E_NOMEM;
    all->numbers = numbers;
    return LI_OK;
}

li_status lii_tenants_count_key_locked(li_engine *engine, uint32_t number, int change)
{
    if (change < 0) {
        engine->locked.tenants.numbers[number].n_keys--;
        return LI_OK;
    }
    if (make_room_for_number_locked(engine, number) != LI_OK)
        return LI_E_NOMEM;
    engine->locked.tenants.numbers[number].n_keys++;
    return LI_OK;
}

/* Both heaps of the lane have a place for each of its tenant lanes, so that a job can always wake one. */
static lii_tenant_lane *add_lane_locked(lii_lane *lane, lii_tenant *tenant, uint32_t number)
{
    li_engine *engine = lane->engine;
    size_t n_lanes = lane->tenants.n_lanes + 1;
    lii_tenant_lane *t;

    if (lii_heap_reserve(&lane->tenants.ready, n_lanes - lane->tenants.ready.count) != LI_OK)
        return NULL;
    if (lii_heap_reserve(&lane->tenants.later, n_lanes - lane->tenants.later.count) != LI_OK)
        return NULL;
    if (make_room_for_number_locked(engine, number) != LI_OK)
        return NULL;
    t = lii_alloc(&engine->allocator, sizeof *t);
    if (!t)
        return NULL;
    *t = (lii_tenant_lane){ .lane = lane,
                            .tenant = tenant,
                            .next = tenant->lanes,
                            .due_ms = UINT64_MAX,
                            .n_forgotten = atomic_load(&engine->n_forgotten_lanes),
                            .number = number };
    tenant->lanes = t;
    lane->tenants.n_lanes = n_lanes;
    engine->locked.tenants.numbers[number].tenant_lane = t;
    engine->locked.tenants.numbers[number].function = lane->function;
    return t;
}

/* From here on, the jobs without a tenant take turns with the others. The lane may have some already. */
static li_status begin_tenants_locked(lii_lane *lane)
{
    if (!add_lane_locked(lane, lane->function->locked.tenancy->none, lane->number))
        return LI_E_NOMEM;
    atomic_store(&lane->tenants.are_used, 1);
    lii_lane_wake_locked(lane, lane->number, lii_engine_steady_ms(lane->engine));
    return LI_OK;
}

static li_status open_lane_locked(lii_lane *lane, lii_tenant *tenant, int is_send, li_error *err)
{
    li_engine *engine = lane->engine;
    char name[LI_QUEUE_LANE_MAX + 1];
    size_t len = (size_t)snprintf(name, sizeof name, "%.193s@%s", lane->name, tenant->id);
    li_status status;
    uint32_t number;

    review_some_locked(engine);
    if (is_send && !engine->queue_ops.forget_lane && is_at_limit_locked(engine))
        return lii_error(err, LI_E_FULL, LI_DETAIL_TENANT, "limits.tenants",
                         "too many tenants: limits.tenants is %lld; raise it, or give the queue backend the method "
                         "forget_lane",
                         (long long)LII_CONFIG(engine, tenants));
    if (!lii_lane_has_tenants(lane) && begin_tenants_locked(lane) != LI_OK)
        return lii_no_memory(err, "a tenant");
    status = lii_call_lane(engine, name, len, &number, err);
    if (status != LI_OK)
        return status;
    if (!add_lane_locked(lane, tenant, number))
        return lii_no_memory(err, "a tenant");
    engine->locked.tenants.n_lanes++;
    return LI_OK;
}

li_status lii_tenant_lane_get_locked(lii_lane *lane, li_slice id, int is_send, lii_tenant_lane **out, li_error *err)
{
    lii_tenant *tenant = lii_tenant_get_locked(lane->function, id);
    li_status status;

    if (!tenant)
        return lii_no_memory(err, "a tenant");
    for (*out = tenant->lanes; *out; *out = (*out)->next)
        if ((*out)->lane == lane)
            return LI_OK;
    status = open_lane_locked(lane, tenant, is_send, err);
    if (status == LI_OK)
        *out = tenant->lanes;
    else
        lii_tenant_release_locked(tenant);
    return status;
}

void lii_tenant_of_number(li_engine *engine, uint32_t number, char id[LI_TENANT_MAX + 1])
{
    const lii_tenant_lane *t;

    pthread_mutex_lock(&engine->lock);
    t = lii_tenant_lane_of_locked(engine, number);
    snprintf(id, LI_TENANT_MAX + 1, "%s", t ? t->tenant->id : "");
    pthread_mutex_unlock(&engine->lock);
}
