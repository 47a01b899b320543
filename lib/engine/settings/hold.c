/* hold.c - tells event source mappings whether their function lets them run. Each turn of a mapping asks, and change.c
 * wakes the mappings when a pause or the reserved concurrency changes. A change by another process is noticed without
 * that, because a mapping that waits asks again each second. */
#include "engine/function/function.h"

int lii_function_holds_mappings(li_engine *engine, const char *name)
{
    const li_slice no_qualifier = { NULL, 0 };
    lii_target_ref target;
    int is_held;

    if (lii_function_find(engine, name, LI_Z, no_qualifier, &target, NULL) != LI_OK)
        return 0;
    pthread_mutex_lock(&engine->lock);
    is_held = lii_function_is_paused_locked(target.function);
    if (engine->keeps_work && target.function->locked.reserved == 0)
        is_held = 1;
    pthread_mutex_unlock(&engine->lock);
    return is_held;
}

void lii_function_wake_mappings(li_function *function)
{
    li_engine *engine = function->engine;
    void *mappings = lii_engine_registry(engine, LII_REGISTRY_MAPPINGS, NULL, NULL);

    if (mappings)
        atomic_load(&engine->mapping_reports)->wake(mappings, function->name);
}
