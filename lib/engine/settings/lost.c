/* lost.c - keeps the functions of this run when a shared store loses their rows, as after a restore of an older dump.
 * The program would register them again only at its next start. follow.c marks them before it applies a refresh, so
 * that their removals are ignored, and has them written afterwards. The registry of triggers does the same.
 *
 * An application that refreshes by itself, such as the server, takes its functions from the store, and follows that. */
#include "base/shared.h"
#include "engine/settings/rows.h"

int lii_settings_is_lost(const li_engine *engine, const li_store_change *change)
{
    return change->is_removal && change->reserved == LII_ROW_IS_LOST && !lii_settings_may_lag(engine);
}

int lii_function_is_lost(li_engine *engine, li_slice name)
{
    lii_target_ref target;
    int is_lost;

    if (lii_function_find(engine, name.ptr, name.len, lii_piece(NULL, 0), &target, NULL) != LI_OK)
        return 0;
    pthread_mutex_lock(&engine->lock);
    is_lost = target.function->is_lost;
    pthread_mutex_unlock(&engine->lock);
    return is_lost;
}

int lii_lost_mark(li_engine *engine, const li_store_change *changes, size_t n)
{
    int has_lost = 0;

    pthread_mutex_lock(&engine->lock);
    for (const li_store_change *c = changes; c < changes + n; c++) {
        int is_lost = lii_settings_is_lost(engine, c);
        li_function *function;

        if (is_lost)
            has_lost = 1;
        function = lii_slice_is(c->table, "function") ? lii_function_lookup_locked(engine, c->key.ptr, c->key.len)
                                                      : NULL;
        if (function && function->is_registered)
            function->is_lost = (int16_t)is_lost;
    }
    pthread_mutex_unlock(&engine->lock);
    return has_lost;
}

/* Stores one function, and returns it in *stored. That stays NULL if no function is lost. */
static li_status store_next_lost(li_engine *engine, li_function **stored, li_error *err)
{
    li_status status = LI_OK;
    li_function *function;
    size_t i = 0;

    lii_settings_begin(engine);
    pthread_mutex_lock(&engine->lock);
    while ((function = lii_function_next_locked(engine, &i)) != NULL && !function->is_lost)
        continue;
    if (function)
        status = lii_settings_store_again_locked(function, err);
    if (function && status == LI_OK) {
        function->is_lost = 0;
        *stored = function;
    }
    pthread_mutex_unlock(&engine->lock);
    lii_settings_end(engine);
    return status;
}

li_status lii_lost_store(li_engine *engine, li_error *err)
{
    li_status status;

    for (;;) {
        li_function *stored = NULL;

        status = store_next_lost(engine, &stored, err);
        if (!stored)
            break;
        lii_log(
            engine->logger, LI_LOG_WARN,
            "%s: the function was missing from the database, as after a restore, so this process has stored it again",
            stored->name);
    }
    for (const lii_stored *t = engine->stored; t->table && status == LI_OK; t++)
        if (t->store_lost)
            status = t->store_lost(engine, err);
    return status;
}
