/* remove.c - functions removed, and all of them at the engine's end. */
#include <stdio.h>

#include "engine/base/journal.h"
#include "engine/base/timers.h"
#include "engine/event/event.h"
#include "engine/settings/rows.h"

/* The lanes of a removed function keep its last event configs until they are empty. */
static void keep_tombstones_locked(li_function *function)
{
    lii_lane *lane;

    for (lane = function->locked.lanes; lane; lane = lane->next)
        lii_tombstone_locked(function, lane->qualifier, &lane->tombstone);
}

int lii_function_is_used_locked(const li_function *function)
{
    li_queue_stats stats = { sizeof stats, 0, 0, 0, 0 };
    const lii_lane *lane = lii_function_exists_locked(function) ? NULL : function->locked.lanes;

    for (; lane && stats.pending + stats.leased == 0; lane = lane->next)
        stats = lii_lane_counts_locked(lane);
    return lii_function_exists_locked(function) || stats.pending + stats.leased > 0;
}

uint64_t lii_functions_used_locked(li_engine *engine)
{
    uint64_t n = engine->locked.known.n_existing;
    li_function *function;
    size_t i = 0;

    while (n < engine->locked.known.functions.count && (function = lii_function_next_locked(engine, &i)) != NULL)
        n += !lii_function_exists_locked(function) && lii_function_is_used_locked(function);
    return n;
}

/* The engine that has removed it has ended its durable executions, and the removal of its policies is a change of its own. */
static void tell_registries(li_engine *engine, const char *name)
{
    if (!lii_settings_is_applying(engine))
        lii_registries_function_removed(engine, name);
}

li_status li_function_remove(li_engine *engine, const char *name, size_t name_len, li_error *err)
{
    li_function *function = NULL;
    lii_env *retired = NULL;
    lii_code *old;
    li_status status = lii_find_unqualified(engine, name, name_len, &function, err);

    if (status != LI_OK)
        return status;
    lii_settings_lock(engine);
    if (function->latest.locked.code)
        status = lii_settings_remove_locked(function, err);
    old = status == LI_OK ? function->latest.locked.code : NULL;
    if (old) {
        lii_handler_leave_locked(engine, &old->handler);
        keep_tombstones_locked(function);
        lii_deleted_count_locked(function);
        lii_function_resume_locked(function);
        atomic_store(&function->allows_loop, 0);
        atomic_store(&function->exists, 0);
        function->was_removed = 1;
        function->is_registered = 0;
        function->has_own_binding = 0;
        function->locked.has_failed_wiring = 0;
        lii_function_drop_own_locked(function);
        function->is_lost = 0;
        function->latest.locked.code = NULL;
        lii_function_reserve_locked(function, LI_UNRESERVED);
        lii_rate_limit_give_locked(function, NULL);
        lii_tenant_settings_clear_locked(function);
        lii_event_configs_free(function);
        lii_attributes_release(engine, function->locked.annotations);
        function->locked.annotations = NULL;
        lii_versions_remove_locked(function, &retired);
        engine->locked.known.n_existing--;
    }
    lii_settings_unlock(engine);
    if (status != LI_OK)
        return status;
    lii_code_release(engine, old);
    lii_closures_end(engine);
    lii_envs_retire_list(retired, LI_RETIRE_SPINDOWN);
    if (old)
        lii_deleted_begin(function, NULL);
    tell_registries(engine, function->name);
    if (engine->wiring && !lii_settings_is_applying(engine))
        engine->wiring->removed(engine, function->name);
    lii_journal(engine, LI_STEP_FUNCTION, NULL, function->name, 0, "removed");
    return old ? LI_OK : lii_not_there(function, "", err);
}

void lii_functions_free(li_engine *engine)
{
    li_function *function;
    lii_table_slot *slot;
    size_t i = 0;

    lii_poll_end(engine, NULL);
    while ((function = lii_function_next_locked(engine, &i)) != NULL) {
        lii_code *code = function->latest.locked.code;
        lii_env *retired = NULL;

        pthread_mutex_lock(&engine->lock);
        function->latest.locked.code = NULL;
        lii_versions_remove_locked(function, &retired);
        pthread_mutex_unlock(&engine->lock);
        lii_envs_retire_list(retired, LI_RETIRE_SPINDOWN);
        lii_poll_end(engine, function);
        lii_versions_free(function);
        lii_event_configs_free(function);
        lii_attributes_release(engine, function->locked.annotations);
        lii_attributes_release(engine, function->locked.baseline_attributes);
        lii_function_drop_own_locked(function);
        lii_code_release(engine, code);
        lii_free(&engine->allocator, function->locked.rate_limit);
        lii_free(&engine->allocator, ((void **)(void *)function)[-1]);
    }
    i = 0;
    while ((slot = lii_table_next(&engine->locked.known.handlers, &i)) != NULL) {
        lii_closure_release(engine, ((lii_handler *)slot->value)->closure);
        lii_free(&engine->allocator, slot->value);
        i++;
    }
    lii_closures_end(engine);
}

void lii_registries_qualifier_removed(li_function *function, const char *qualifier)
{
    char name[216];

    snprintf(name, sizeof name, "%s:%s", function->name, qualifier);
    lii_deleted_begin(function, qualifier);
    tell_registries(function->engine, name);
}
