/* baseline.c - what this process knows of a function, and does not store: the settings of its registration, to which a
 * setting returns when its declaration ends; whether it is open for declarations; and the timeout and variables that
 * belong to this process. lib/program and lib/wiring call it. */
#include "engine/settings/rows.h"

void lii_baseline_note_locked(li_function *function, int32_t option)
{
    function->locked.baseline.set |= LII_OPTION_BIT(option);
}

static li_function *find_with_any_qualifier(li_engine *engine, const char *name)
{
    lii_target_ref target;

    return lii_function_find(engine, name, LI_Z, lii_piece(NULL, 0), &target, NULL) == LI_OK ? target.function : NULL;
}

void lii_baseline_get(li_engine *engine, const char *name, lii_baseline *baseline, lii_buf *attributes)
{
    const li_function *function = find_with_any_qualifier(engine, name);
    const lii_attributes *registered;

    memset(baseline, 0, sizeof *baseline);
    if (!function)
        return;
    pthread_mutex_lock(&engine->lock);
    *baseline = function->locked.baseline;
    registered = function->locked.baseline_attributes;
    if (attributes && registered)
        lii_buf_add(attributes, registered->json, registered->len);
    pthread_mutex_unlock(&engine->lock);
}

void lii_baseline_unset(li_engine *engine, const char *name, int32_t option)
{
    li_function *function = find_with_any_qualifier(engine, name);

    if (!function)
        return;
    pthread_mutex_lock(&engine->lock);
    function->locked.baseline.set &= ~LII_OPTION_BIT(option);
    pthread_mutex_unlock(&engine->lock);
}

/* ---- open and closed functions */

unsigned lii_engine_closings(const li_engine *engine)
{
    return atomic_load(&engine->closings);
}

void lii_engine_close_functions(li_engine *engine)
{
    atomic_fetch_add(&engine->closings, 2);
}

static int is_open_locked(const li_function *function)
{
    return function->has_own_binding && function->locked.closings == lii_engine_closings(function->engine);
}

lii_stage lii_function_stage(li_engine *engine, const char *name)
{
    const li_function *function = find_with_any_qualifier(engine, name);
    lii_stage stage = LII_FUNCTION_UNREGISTERED;

    pthread_mutex_lock(&engine->lock);
    if (function && function->locked.has_failed_wiring)
        stage = LII_FUNCTION_FAILED;
    else if (function && function->has_own_binding)
        stage = is_open_locked(function) ? LII_FUNCTION_OPEN : LII_FUNCTION_CLOSED;
    pthread_mutex_unlock(&engine->lock);
    return stage;
}

int lii_function_is_open(li_engine *engine, const char *name)
{
    const li_function *function = find_with_any_qualifier(engine, name);
    int is_open;

    if (!function || lii_inside(engine))
        return 0;
    pthread_mutex_lock(&engine->lock);
    is_open = is_open_locked(function);
    pthread_mutex_unlock(&engine->lock);
    return is_open;
}

li_status lii_function_note_wiring(li_engine *engine, const char *name, li_status status)
{
    li_function *function = status != LI_OK && engine && name ? find_with_any_qualifier(engine, name) : NULL;

    if (!function || !lii_function_is_open(engine, name))
        return status;
    pthread_mutex_lock(&engine->lock);
    function->locked.has_failed_wiring = 1;
    pthread_mutex_unlock(&engine->lock);
    return status;
}

void lii_functions_list_closed(li_engine *engine, lii_buf *names)
{
    const li_function *function;

    pthread_mutex_lock(&engine->lock);
    for (size_t i = 0; (function = lii_function_next_locked(engine, &i)) != NULL;)
        if (function->has_own_binding && !is_open_locked(function))
            lii_buf_add(names, function->name, function->name_len + 1);
    pthread_mutex_unlock(&engine->lock);
}

/* ---- the timeout and the variables of this process */

void lii_function_drop_own_locked(li_function *function)
{
    lii_attributes_release(function->engine, function->locked.own_attributes);
    function->locked.own_attributes = NULL;
    function->locked.own_timeout_ms = 0;
}

static const char *handlers_attributes_locked(const li_function *function, const lii_attributes *own)
{
    const lii_attributes *attributes = own ? own : function->latest.locked.code->attributes;

    return attributes ? attributes->json : "{}";
}

/* Takes attributes and spare. Returns the code that is left over. Execution environments restart only for a change. */
static lii_code *set_own_locked(li_function *function, uint32_t timeout_ms, lii_attributes *attributes, lii_code *spare,
                                lii_env **retired)
{
    lii_code *old = function->latest.locked.code;
    uint64_t timeout_ns = (timeout_ms ? timeout_ms : old->timeout_ms) * LI_MS_NS;
    const char *before = handlers_attributes_locked(function, function->locked.own_attributes);
    int is_same = timeout_ns == old->timeout_ns &&
                  strcmp(before, handlers_attributes_locked(function, attributes)) == 0;

    lii_function_drop_own_locked(function);
    function->locked.own_attributes = attributes;
    function->locked.own_timeout_ms = timeout_ms;
    lii_code_copy(spare, old);
    if (is_same)
        return spare;
    spare->timeout_ns = timeout_ns;
    function->latest.locked.code = spare;
    lii_function_changed_locked(function, retired);
    return old;
}

li_status lii_function_set_own(li_engine *engine, const char *name, uint32_t timeout_ms, li_slice attributes)
{
    li_function *function = find_with_any_qualifier(engine, name);
    lii_code *spare = lii_zalloc(&engine->allocator, sizeof *spare);
    lii_attributes *own = NULL;
    lii_env *retired = NULL;
    li_status status = spare ? lii_attributes_read(engine, attributes, &own, NULL) : LI_E_NOMEM;

    if (spare)
        atomic_init(&spare->refs, 1);
    lii_settings_begin(engine);
    pthread_mutex_lock(&engine->lock);
    if (status == LI_OK && function && function->has_own_binding)
        spare = set_own_locked(function, timeout_ms, own, spare, &retired);
    else
        lii_attributes_release(engine, own);
    pthread_mutex_unlock(&engine->lock);
    lii_settings_end(engine);
    lii_code_release(engine, spare);
    lii_envs_retire_list(retired, LI_RETIRE_UPDATED);
    return status;
}
