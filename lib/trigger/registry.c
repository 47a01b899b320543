/* registry.c - the registry of triggers of an engine: made, read from the store, found by id, by source and in order of creation. */
#include <stdio.h>
#include <stdlib.h>

#include "base/format/names.h"
#include "base/log.h"
#include "trigger/dispatch.h"
#include "trigger/firing.h"
#include "trigger/trigger.h"

/* NAME or NAME:QUALIFIER, kept for journal lines. */
li_status lii_trigger_name_locked(lii_triggers *r, li_trigger *t)
{
    li_slice none = { NULL, 0 };
    char text[LII_FUNCTION_MAX + 2];
    lii_name name;
    int n;

    memset(&name, 0, sizeof name);
    if (lii_name_parse(t->function.ptr, t->function.len, none, &name, NULL) != LI_OK)
        name.function = t->function;
    n = snprintf(text, sizeof text, "%.*s%s%.*s", (int)name.function.len, name.function.ptr,
                 name.qualifier.len > 0 ? ":" : "", (int)name.qualifier.len,
                 name.qualifier.len > 0 ? name.qualifier.ptr : "");
    t->journal_name = lii_intern_text(&r->locked.names, text, (size_t)n);
    return t->journal_name ? LI_OK : LI_E_NOMEM;
}

static int by_creation(const void *a, const void *b)
{
    const li_trigger *x = *(li_trigger *const *)a, *y = *(li_trigger *const *)b;

    return (x->sequence > y->sequence) - (x->sequence < y->sequence);
}

void lii_triggers_sort(li_trigger **list, size_t n)
{
    if (n > 1)
        qsort(list, n, sizeof(li_trigger *), by_creation);
}

li_status lii_list_reserve_locked(lii_triggers *r, size_t more)
{
    size_t cap = 2 * r->locked.count + more + 16;
    li_trigger **list;

    if (r->locked.count + more <= r->locked.cap)
        return LI_OK;
    list = lii_realloc(r->allocator, r->locked.list, cap * sizeof(*list));
    if (!list)
        return LI_E_NOMEM;
    r->locked.list = list;
    r->locked.cap = cap;
    return LI_OK;
}

/* The place in the list, which is in order of sequence. */
size_t lii_trigger_place_locked(const lii_triggers *r, const li_trigger *t)
{
    size_t low = 0, high = r->locked.count;

    while (low < high) {
        size_t middle = (low + high) / 2;

        if (r->locked.list[middle]->sequence < t->sequence)
            low = middle + 1;
        else
            high = middle;
    }
    while (low + 1 < r->locked.count && r->locked.list[low] != t && r->locked.list[low + 1]->sequence == t->sequence)
        low++;                   /* engines that share a store may have given out a sequence number twice */
    return low;
}

/* A chain is in no order: its first is in the table. */
static lii_trigger_chain *chain_of(li_trigger *t, int which)
{
    if (which == LII_AT_CONTENT)
        return &t->alike;
    return which == LII_AT_SOURCE ? &t->same : &t->at;
}

static li_slice key_of(const li_trigger *t, int which)
{
    if (which == LII_AT_CONTENT)
        return lii_piece((const char *)&t->declared, sizeof t->declared);
    return which == LII_AT_SOURCE ? lii_piece(t->source_arn, strlen(t->source_arn)) : lii_option_text(t, t->kind->place);
}

static li_status link_locked(lii_table *firsts, li_trigger *t, int which)
{
    li_slice key = key_of(t, which);
    li_trigger *first = lii_table_get(firsts, key.ptr, key.len);
    lii_trigger_chain *mine = chain_of(t, which), *of_first;

    if (!first)
        return lii_table_put(firsts, key.ptr, key.len, t, NULL);
    of_first = chain_of(first, which);
    mine->prev = first;
    mine->next = of_first->next;
    if (mine->next)
        chain_of(mine->next, which)->prev = t;
    of_first->next = t;
    return LI_OK;
}

static void unlink_locked(lii_table *firsts, li_trigger *t, int which)
{
    lii_trigger_chain *mine = chain_of(t, which);
    li_slice key = key_of(t, which);

    if (mine->next)
        chain_of(mine->next, which)->prev = mine->prev;
    if (mine->prev) {
        chain_of(mine->prev, which)->next = mine->next;
    } else {
        lii_table_remove(firsts, key.ptr, key.len);
        if (mine->next) {        /* there is room: one has just gone */
            key = key_of(mine->next, which);
            lii_table_put(firsts, key.ptr, key.len, mine->next, NULL);
        }
    }
    mine->next = mine->prev = NULL;
}

static int has_place(const li_trigger *t)
{
    return t->kind->place && lii_option_text(t, t->kind->place).len > 0;
}

void lii_triggers_changed_locked(lii_triggers *r, const li_trigger *t)
{
    li_slice place;

    atomic_fetch_add(&r->n_changes, 1);
    if (!has_place(t))
        return;
    place = key_of(t, LII_AT_PLACE);
    lii_free(r->allocator, lii_table_remove(&r->locked.place_records, place.ptr, place.len));
}

/* LI_E_NOMEM: it is not among them. */
li_status lii_source_link_locked(lii_triggers *r, li_trigger *t)
{
    li_status status = lii_table_reserve(&r->locked.by_content, 1);

    t->program = r->program;
    if (status == LI_OK)
        status = link_locked(&r->locked.by_source, t, LII_AT_SOURCE);
    if (status == LI_OK && has_place(t) && (status = link_locked(&r->locked.by_place, t, LII_AT_PLACE)) != LI_OK)
        unlink_locked(&r->locked.by_source, t, LII_AT_SOURCE);
    if (status == LI_OK)
        link_locked(&r->locked.by_content, t, LII_AT_CONTENT);
    lii_triggers_changed_locked(r, t);
    return status;
}

void lii_source_unlink_locked(lii_triggers *r, li_trigger *t)
{
    unlink_locked(&r->locked.by_source, t, LII_AT_SOURCE);
    unlink_locked(&r->locked.by_content, t, LII_AT_CONTENT);
    if (has_place(t))
        unlink_locked(&r->locked.by_place, t, LII_AT_PLACE);
    lii_triggers_changed_locked(r, t);
}

li_status lii_trigger_link_stored_locked(lii_triggers *r, li_trigger *t)
{
    size_t i;

    if (lii_trigger_name_locked(r, t) != LI_OK || lii_list_reserve_locked(r, 1) != LI_OK || lii_table_reserve(&r->locked.by_id, 1) != LI_OK ||
        (t->is_enabled && lii_firing_reserve_locked(r, t) != LI_OK) || lii_source_link_locked(r, t) != LI_OK)
        return LI_E_NOMEM;
    lii_table_put(&r->locked.by_id, t->id, strlen(t->id), t, NULL);      /* there is room */
    for (i = r->locked.count++; i > 0 && r->locked.list[i - 1]->sequence > t->sequence; i--)
        r->locked.list[i] = r->locked.list[i - 1];
    r->locked.list[i] = t;
    t->is_listed = 1;
    if (t->sequence > r->locked.sequence)
        r->locked.sequence = t->sequence;
    if (t->is_enabled)
        lii_firing_resume_locked(r, t);
    return LI_OK;
}

/* One that the store has kept. It may be here already, when kinds have been added. */
static li_status take_stored(void *user, li_trigger *t)
{
    lii_triggers *r = user;
    li_status status;
    int is_here;

    pthread_mutex_lock(&r->locked.lock);
    is_here = lii_table_get(&r->locked.by_id, t->id, strlen(t->id)) != NULL;
    status = is_here ? LI_OK : lii_trigger_link_stored_locked(r, t);
    pthread_mutex_unlock(&r->locked.lock);
    if (is_here || status != LI_OK)
        lii_trigger_release(t);
    return status;
}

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
    status = lii_triggers_load(r->engine, take_stored, r);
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

void lii_trigger_release(li_trigger *t)
{
    if (atomic_fetch_sub_explicit(&t->refs, 1, memory_order_acq_rel) != 1)
        return;
    if (t->state && t->kind->code && t->kind->code->finish)
        t->kind->code->finish(t);
    lii_free(lii_engine_allocator(t->engine), (void *)(uintptr_t)t->unique_key.ptr);
    lii_free(lii_engine_allocator(t->engine), t);
}

/* ---- finding, linking and unlinking one trigger */

li_status lii_triggers_open(li_engine *engine, lii_triggers **r, li_error *err)
{
    li_status status = engine ? lii_engine_check_fork(engine, err)
                              : lii_is_null(err, "engine");

    *r = status == LI_OK ? lii_triggers_get(engine) : NULL;
    if (status != LI_OK || *r)
        return status;
    return lii_error(err, LI_E_NOMEM, LI_DETAIL_NONE, NULL, "cannot load the triggers: out of memory, or the store cannot be read");
}

li_status lii_trigger_missing(const char *id, size_t len, li_error *err)
{
    return lii_blame(err, LI_E_NOT_FOUND, LI_DETAIL_TRIGGER_NOT_FOUND, lii_slice(id, len), "no trigger has the ID \"%.*s\"");
}

li_trigger *lii_trigger_retain(lii_triggers *r, li_slice id)
{
    li_trigger *t;

    pthread_mutex_lock(&r->locked.lock);
    t = id.ptr ? lii_table_get(&r->locked.by_id, id.ptr, id.len) : NULL;
    if (t)
        atomic_fetch_add_explicit(&t->refs, 1, memory_order_relaxed);
    pthread_mutex_unlock(&r->locked.lock);
    return t;
}

li_trigger *lii_trigger_find(lii_triggers *r, li_slice id)
{
    return lii_table_get(&r->locked.by_id, id.ptr, id.len);
}

li_status lii_trigger_link_locked(lii_triggers *r, li_trigger *t, li_error *err)
{
    t->sequence = r->locked.sequence + 1;
    if (lii_trigger_name_locked(r, t) != LI_OK || lii_list_reserve_locked(r, 1) != LI_OK || lii_table_reserve(&r->locked.by_id, 1) != LI_OK ||
        lii_source_link_locked(r, t) != LI_OK)
        return lii_no_memory(err, "a trigger");
    lii_table_put(&r->locked.by_id, t->id, strlen(t->id), t, NULL);      /* there is room */
    r->locked.sequence = t->sequence;
    r->locked.list[r->locked.count++] = t;
    t->is_listed = 1;
    return LI_OK;
}

li_trigger *lii_trigger_unlink_locked(lii_triggers *r, const char *id, size_t len)
{
    li_trigger *t = lii_table_remove(&r->locked.by_id, id, len);
    size_t i;

    if (!t)
        return NULL;
    lii_source_unlink_locked(r, t);
    i = lii_trigger_place_locked(r, t);
    r->locked.count--;
    memmove(r->locked.list + i, r->locked.list + i + 1, (r->locked.count - i) * sizeof(*r->locked.list));
    lii_heap_remove(&r->locked.due, &t->due);
    t->is_enabled = 0;
    t->is_listed = 0;
    return t;
}
