/* follow.c - applies the triggers that other engines have changed. The engine's follower calls it
 * (lib/open.c). All rows of a refresh take effect together, because a deployment writes them together. Deliveries that
 * are under way finish with the old trigger. */
#include "base/log.h"
#include "trigger/change/swap.h"
#include "trigger/schedule/schedule.h"

static int is_same_trigger(const li_trigger *a, const li_trigger *b)
{
    if (a->kind != b->kind || a->is_enabled != b->is_enabled || a->declared != b->declared)
        return 0;
    if (!lii_slice_equal(a->unique_key, b->unique_key))
        return 0;
    return lii_slice_equal(a->target, b->target) && lii_slice_equal(a->options, b->options);
}

/* Whether t stays although the store has lost its row. */
static int keeps_lost_trigger(const li_trigger *t)
{
    return lii_trigger_is_own(t) || lii_function_is_lost(t->engine, t->function);
}

li_status lii_triggers_store_lost(li_engine *engine, li_error *err)
{
    lii_triggers *r = lii_engine_registry(engine, LII_REGISTRY_TRIGGERS, NULL, NULL);
    li_status status = LI_OK;

    if (!r)
        return LI_OK;
    pthread_mutex_lock(&r->changing); /* so the list cannot change */
    for (size_t i = 0; i < r->locked.count; i++) {
        li_trigger *t = r->locked.list[i];

        if (!t->is_lost)
            continue;
        status = lii_trigger_store(t, t->is_enabled, err);
        if (status != LI_OK)
            break;
        t->is_lost = 0;
        lii_log(
            lii_engine_logger(engine), LI_LOG_WARN,
            "%s: the trigger %s was missing from the database, as after a restore, so this process has stored it again",
            lii_trigger_label(t), t->id);
    }
    pthread_mutex_unlock(&r->changing);
    return status;
}

/* A process that has lost one of its own triggers needs the others of that slot. */
static void note_removal(const li_trigger *old)
{
    lii_wiring wiring = lii_trigger_wiring(old);

    if (lii_trigger_is_own(old))
        lii_program_unskip(old->program, wiring.slot);
    lii_program_withdraw(old->engine, wiring.name);
}

static int is_of_declaration(const li_trigger *old, const li_store_change *change)
{
    if (change->is_removal)
        return old && lii_trigger_is_declaration(old);
    return lii_trigger_row_origin(lii_row_object(change->value)) > LII_ORIGIN_PENDING;
}

static li_status add_change(lii_swap *swap, const li_store_change *change)
{
    li_trigger *old = lii_trigger_find(swap->registry, change->key);
    li_trigger *t = NULL;
    li_status status = LI_OK;
    int is_update;

    if (is_of_declaration(old, change))
        lii_program_touch(swap->registry->engine);
    if (old)
        old->is_lost = lii_settings_is_lost(old->engine, change) && keeps_lost_trigger(old);
    if (old && old->is_lost)
        return LI_OK;
    if (!change->is_removal)
        status = lii_trigger_read(swap->registry->engine, change->key, change->value, &t);
    if (status != LI_OK)
        return status;
    is_update = t && old && old->created_ms == t->created_ms && old->sequence == t->sequence;
    if (is_update && is_same_trigger(old, t)) {
        pthread_mutex_lock(&swap->registry->locked.lock);
        old->origin = t->origin;
        lii_firing_unpark_locked(swap->registry, old);
        pthread_mutex_unlock(&swap->registry->locked.lock);
        lii_trigger_release(t);
        return LI_OK;
    }
    if (old && !t)
        note_removal(old);
    if (old)
        lii_swap_remove(swap, old);
    if (t)
        lii_swap_add(swap, t, is_update ? old : NULL, t->is_enabled);
    return LI_OK;
}

/* A row that this engine cannot read is left out. If a key occurs twice, its last row counts. */
static li_status add_changes(lii_swap *swap, const li_store_change *changes, size_t n, lii_table *seen)
{
    if (lii_table_reserve(seen, n) != LI_OK)
        return LI_E_NOMEM;
    while (n-- > 0) {
        const li_store_change *change = &changes[n];
        li_status status;

        if (!lii_slice_is(change->table, "trigger") || lii_table_get(seen, change->key.ptr, change->key.len))
            continue;
        lii_table_put(seen, change->key.ptr, change->key.len, (void *)(uintptr_t)change, NULL);
        status = add_change(swap, change);
        if (status == LI_E_NOMEM)
            return status;
        if (status != LI_OK)
            lii_log(lii_engine_logger(swap->registry->engine), LI_LOG_WARN,
                    "cannot apply another server's change of the trigger %.*s: %s", LII_TEXT(change->key),
                    li_strerror(status));
    }
    return LI_OK;
}

li_status lii_triggers_follow(void *engine, const li_store_change *changes, size_t n)
{
    lii_triggers *r = lii_triggers_get(engine);
    li_status status;
    lii_table seen;
    lii_swap swap;

    if (!r)
        return LI_E_NOMEM;
    lii_table_init(&seen, r->allocator);
    pthread_mutex_lock(&r->changing);
    status = lii_swap_init(&swap, r, n);
    if (status == LI_OK)
        status = add_changes(&swap, changes, n, &seen);
    if (status == LI_OK)
        status = lii_swap_prepare(&swap);
    if (status == LI_OK)
        lii_swap_commit(&swap);
    lii_swap_fini(&swap);
    pthread_mutex_unlock(&r->changing);
    lii_table_fini(&seen);
    return status;
}
