/* open.c - creates an engine's registry of triggers on first use, fills it from the store, and frees it. */
#include "base/log.h"
#include "trigger/change/change.h"
#include "trigger/delivery/dispatch.h"

static uint64_t registry_count(void *registry)
{
    lii_triggers *r = registry;
    uint64_t n;

    pthread_mutex_lock(&r->locked.lock);
    n = r->locked.count;
    pthread_mutex_unlock(&r->locked.lock);
    return n;
}

static void report_waiting(void *registry)
{
    lii_triggers *r = registry;
    size_t n;

    pthread_mutex_lock(&r->locked.lock);
    n = lii_delayed_report_locked(r);
    n += lii_deliveries_report_locked(r);
    pthread_mutex_unlock(&r->locked.lock);
    if (n > 1)
        lii_log(lii_engine_logger(r->engine), LI_LOG_WARN, "events of triggers that wait in memory and have not been queued: %zu", n);
    lii_loss_flush(r->engine);
}

static void count_waiting(void *registry, lii_unstored *unstored)
{
    lii_triggers *r = registry;

    pthread_mutex_lock(&r->locked.lock);
    unstored->count += lii_delayed_unstored_locked(r);
    unstored->count += lii_deliveries_unstored_locked(r);
    pthread_mutex_unlock(&r->locked.lock);
}

static void *registry_make(li_engine *engine)
{
    const li_allocator *allocator = lii_engine_allocator(engine);
    lii_program *program = lii_program_of(engine);
    lii_triggers *r = program ? lii_zalloc(allocator, sizeof *r) : NULL;

    if (!r)
        return NULL;
    r->zones = lii_engine_zones(engine);
    if ((!r->zones && li_zones_new(allocator, NULL, &r->own_zones, NULL) != LI_OK) ||
        pthread_mutex_init(&r->locked.lock, NULL) != 0) {
        li_zones_free(r->own_zones);
        lii_free(allocator, r);
        return NULL;
    }
    if (!r->zones)
        r->zones = r->own_zones;
    if (pthread_mutex_init(&r->changing, NULL) != 0 || pthread_mutex_init(&r->loading, NULL) != 0) {
        pthread_mutex_destroy(&r->locked.lock);
        li_zones_free(r->own_zones);
        lii_free(allocator, r);
        return NULL;
    }
    r->engine = engine;
    r->allocator = allocator;
    r->timer.run = lii_firing_run;
    r->timer.urgency = LII_URGENT_STORAGE;
    r->timer.user = r;
    r->timer.is_passive = 1;
    r->program = program;
    r->remove = li_trigger_remove;
    lii_table_init(&r->locked.by_id, allocator);
    lii_table_init(&r->locked.by_source, allocator);
    lii_table_init(&r->locked.by_place, allocator);
    lii_table_init(&r->locked.place_records, allocator);
    lii_table_init(&r->locked.by_content, allocator);
    lii_table_init(&r->locked.calls, allocator);
    lii_intern_init(&r->locked.names, allocator);
    lii_heap_init(&r->locked.due, allocator);
    lii_registry_counts(engine, LII_REGISTRY_TRIGGERS, registry_count);
    lii_registry_stopped(engine, LII_REGISTRY_TRIGGERS, report_waiting);
    lii_registry_unstored(engine, LII_REGISTRY_TRIGGERS, count_waiting);
    lii_engine_on_step(engine, lii_firing_follow_step);
    lii_kinds_init(r);
    return r;
}

static void registry_free(void *registry)
{
    lii_triggers *r = registry;
    size_t i;

    lii_timer_cancel(r->engine, &r->timer);
    report_waiting(r);
    lii_delayed_free(r);
    lii_deliveries_free(r);
    lii_table_free_values(&r->locked.place_records);
    for (i = 0; i < r->locked.count; i++)
        lii_trigger_release(r->locked.list[i]);
    lii_free(r->allocator, r->locked.list);
    li_zones_free(r->own_zones);
    lii_heap_fini(&r->locked.due);
    lii_table_fini(&r->locked.by_id);
    lii_table_fini(&r->locked.by_source);
    lii_table_fini(&r->locked.by_place);
    lii_table_fini(&r->locked.by_content);
    lii_table_free_values(&r->locked.calls);
    lii_intern_fini(&r->locked.names);
    lii_kinds_fini(r);
    pthread_mutex_destroy(&r->loading);
    pthread_mutex_destroy(&r->changing);
    pthread_mutex_destroy(&r->locked.lock);
    lii_free(r->allocator, r);
}

lii_triggers *lii_triggers_bare(li_engine *engine)
{
    return lii_engine_registry(engine, LII_REGISTRY_TRIGGERS, registry_make, registry_free);
}

/* What a row needs of the registry while its trigger is made is there already. */
static li_status load_locked(lii_triggers *r)
{
    li_status status;

    r->restorer = pthread_self();
    atomic_store_explicit(&r->is_restoring, 1, memory_order_release);
    status = lii_triggers_load(r);
    atomic_store_explicit(&r->is_restoring, 0, memory_order_release);
    return status;
}

/* Reads the rows of kinds that were unknown at the last reading. Each short call comes here, so it does nothing if there are none.
 * The exception is an engine that may be behind its store, whose call would otherwise store another process's trigger again. */
li_status lii_triggers_reload(lii_triggers *r)
{
    li_status status = LI_OK;
    size_t n_kinds;

    pthread_mutex_lock(&r->locked.lock);
    n_kinds = r->locked.n_kinds;
    pthread_mutex_unlock(&r->locked.lock);
    pthread_mutex_lock(&r->changing);
    pthread_mutex_lock(&r->loading);
    if (atomic_load(&r->is_loaded) && (n_kinds > r->n_kinds_read || lii_settings_may_lag(r->engine)))
        status = load_locked(r);
    if (status == LI_OK && n_kinds > r->n_kinds_read)
        r->n_kinds_read = n_kinds;
    pthread_mutex_unlock(&r->loading);
    pthread_mutex_unlock(&r->changing);
    return status;
}

lii_triggers *lii_triggers_get(li_engine *engine)
{
    lii_triggers *r = lii_triggers_bare(engine);
    int is_loaded;

    if (!r || atomic_load_explicit(&r->is_loaded, memory_order_acquire) || lii_triggers_restore(r))
        return r;
    pthread_mutex_lock(&r->loading);
    is_loaded = atomic_load(&r->is_loaded) || load_locked(r) == LI_OK;
    atomic_store_explicit(&r->is_loaded, is_loaded, memory_order_release);     /* pairs with the acquire above */
    pthread_mutex_unlock(&r->loading);
    return is_loaded ? r : NULL;
}

li_status lii_triggers_live(li_engine *engine)
{
    return lii_triggers_get(engine) ? LI_OK : LI_E_NOMEM;
}

li_status lii_triggers_open(li_engine *engine, lii_triggers **r, li_error *err)
{
    li_status status = engine ? lii_engine_check_fork(engine, err)
                              : lii_is_null(err, "engine");

    *r = status == LI_OK ? lii_triggers_get(engine) : NULL;
    if (status != LI_OK || *r)
        return status;
    return lii_error(err, LI_E_NOMEM, LI_DETAIL_NONE, NULL, "cannot load the triggers: out of memory, or the store cannot be read");
}
