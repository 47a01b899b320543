/* apply.c - applies one row that another engine has changed to this running engine, for follow.c. A row has the whole
 * new state, and several changes may lie between it and the old one. For example, a function may have been deleted and
 * created again. Nothing is validated, because the other engine has done that. Running invocations keep the code that
 * they began with. A function that li_function_register has given its handler keeps that, whatever the row is bound to. */
#include "engine/base/journal.h"
#include "engine/settings/read.h"

/* The state of one change. */
typedef struct row_change {
    li_engine *engine;
    lii_settings_row row;
    int is_removal;
    li_function *function; /* NULL: its name is unknown */
    lii_env *retired;
    int is_kept; /* the function's row is lost, and lost.c writes it again */
} row_change;

/* Parses the row, and calls apply with the locks. Rows of a function that this engine has never had are ignored. */
static li_status run_change(row_change *c, const li_store_change *change, li_status (*apply)(row_change *c))
{
    li_status status = LI_OK;

    c->is_removal = change->is_removal;
    if (!lii_row_open(&c->row, change->key, change->is_removal ? LII_S("{}") : change->value))
        return LI_E_CORRUPT;
    lii_settings_lock(c->engine);
    c->function = lii_function_lookup_locked(c->engine, c->row.name.ptr, c->row.name.len);
    if (c->function || !c->row.qualifier[0])
        status = apply(c);
    lii_settings_unlock(c->engine);
    lii_closures_end(c->engine);
    lii_envs_retire_list(c->retired, LI_RETIRE_UPDATED);
    return status;
}

/* The code of a row, with this engine's handler for it. Without one, it stays parked. NULL: out of memory. */
static lii_code *bound_code_locked(const row_change *c)
{
    lii_code *code = lii_row_code(c->engine, &c->row);
    const lii_code *latest = c->function->latest.locked.code;
    const lii_handler *handler;
    li_slice symbol;

    if (!code || !code->is_parked)
        return code;
    symbol = lii_handler_symbol(code);
    handler = lii_table_get(&c->engine->locked.known.handlers, symbol.ptr, symbol.len);
    if (!handler && latest && latest->binding == LII_BIND_EXECUTOR &&
        strcmp(latest->binding_text, code->binding_text) == 0)
        handler = &latest->handler; /* an executor that came with the function's spec */
    if (handler)
        lii_handler_bind(code, handler);
    code->is_parked = !handler;
    return code;
}

/* ---- functions */

/* The code of a function's row. Its settings are the row's in any case. NULL: out of memory. */
static lii_code *latest_code_locked(const row_change *c)
{
    const lii_code *own = c->function->latest.locked.code;
    lii_code *code;

    if (!c->function->has_own_binding || own->is_parked)
        return bound_code_locked(c);
    code = lii_row_code(c->engine, &c->row);
    if (!code)
        return NULL;
    lii_handler_bind(code, &own->handler);
    memcpy(code->binding_text, own->binding_text, sizeof code->binding_text);
    code->binding = own->binding;
    code->run_on = own->run_on;
    if (c->function->locked.own_timeout_ms != 0)
        code->timeout_ns = c->function->locked.own_timeout_ms * LI_MS_NS;
    code->is_parked = 0;
    return code;
}

static void replace_code_locked(row_change *c, lii_code *code)
{
    li_function *function = c->function;
    lii_code *old = function->latest.locked.code;
    uint64_t pending_ms = (uint64_t)LII_CONFIG(c->engine, pending_ms);

    if (old) {
        code->active_ns = old->active_ns;
    } else if (pending_ms > 0) {
        uint64_t modified_ms = lii_engine_steady_of(c->engine, (uint64_t)lii_row_integer(&c->row, "modifiedMs", 0));

        code->active_ns = lii_engine_ns_of_ms(c->engine, modified_ms + pending_ms);
    }
    if (!old)
        c->engine->locked.known.n_existing++;
    function->latest.locked.code = code;
    function->was_removed = 0;
    atomic_store(&function->exists, 1);
    lii_wake_lanes_locked(function);
    lii_code_release(c->engine, old);
}

/* Publishing a version changes the revision of $LATEST, but neither its generation nor its time. */
static int has_new_code_locked(const row_change *c)
{
    const li_function *function = c->function;

    return !lii_row_has_revision(&c->row, function->locked.revision) &&
           ((uint64_t)lii_row_integer(&c->row, "generation", 1) != function->locked.generation ||
            (uint64_t)lii_row_integer(&c->row, "modifiedMs", 0) != function->locked.modified_ms ||
            (uint64_t)lii_row_integer(&c->row, "published", 0) <= function->locked.n_published);
}

/* A consumer belongs to its process. It keeps its function when another process removes that. */
static int has_consumer(const li_function *function)
{
    return atomic_load(&function->pacer) != NULL;
}

/* The code is replaced only if it has changed, so that tags, a new limit or a new version do not restart execution
 * environments. */
static li_status set_function_locked(row_change *c)
{
    li_function *function = c->function;
    int64_t reserved = function->locked.reserved;
    int is_new_code = !lii_function_exists_locked(function) || has_new_code_locked(c);
    lii_code *code = is_new_code ? latest_code_locked(c) : NULL;
    lii_attributes *annotations;
    li_status status;

    if (is_new_code && !code)
        status = LI_E_NOMEM;
    else
        status = lii_row_attributes(c->engine, &c->row, "annotations", &annotations);
    if (status != LI_OK) {
        lii_code_release(c->engine, code);
        return status;
    }
    if (code)
        replace_code_locked(c, code);
    lii_attributes_release(c->engine, function->locked.annotations);
    function->locked.annotations = annotations;
    lii_row_to_function_locked(&c->row, function);
    if (code || reserved != function->locked.reserved)
        lii_function_changed_locked(function, &c->retired);
    return LI_OK;
}

static li_status change_function_locked(row_change *c)
{
    if (c->row.qualifier[0])
        return LI_E_CORRUPT;
    if (!c->function && !c->is_removal) {
        c->function = lii_function_new_locked(c->engine, c->row.name, NULL);
        if (!c->function)
            return LI_E_NOMEM;
        lii_function_link_locked(c->function);
    }
    if (!c->function)
        return LI_OK;
    c->function->is_stored = 1;
    c->is_kept = c->function->is_lost;
    if (!c->is_removal && !c->row.is_removed)
        return set_function_locked(c);
    if (!lii_function_exists_locked(c->function)) { /* its events have waited for it so far */
        c->function->was_removed = 1;
        lii_wake_lanes_locked(c->function);
    }
    return LI_OK;
}

li_status lii_function_follow(void *engine, const li_store_change *change)
{
    row_change c = { .engine = engine };
    li_status status = run_change(&c, change, change_function_locked);

    if (status != LI_OK || !c.function || c.is_kept)
        return status;
    if (!c.is_removal && !c.row.is_removed)
        lii_journal(engine, LI_STEP_FUNCTION, NULL, c.function->name, 0, "updated");
    else if (!has_consumer(c.function))
        li_function_remove(engine, c.row.name.ptr, c.row.name.len, NULL);
    return LI_OK;
}

/* ---- versions and aliases */

static li_status change_version_locked(row_change *c)
{
    lii_version *old;
    lii_version *fresh = NULL;
    lii_code *code = NULL;
    uint64_t number;

    if (!lii_version_parse(lii_slice(c->row.qualifier, LI_Z), &number))
        return LI_E_CORRUPT;
    old = lii_version_locked(c->function, c->row.qualifier, 0);
    if (!lii_function_exists_locked(c->function) || (old && lii_row_has_revision(&c->row, old->locked.revision)))
        return LI_OK;
    if (!c->is_removal && (!(code = bound_code_locked(c)) || !(fresh = lii_version_new(c->engine)))) {
        lii_code_release(c->engine, code);
        return LI_E_NOMEM;
    }
    if (old && c->is_removal)
        lii_event_config_entomb_locked(c->function, c->row.qualifier);
    if (old)
        lii_code_release(c->engine, lii_version_end_locked(old, &c->retired));
    if (fresh)
        lii_row_to_version_locked(&c->row, c->function, fresh, code, &c->retired);
    lii_wake_lanes_locked(c->function);
    return LI_OK;
}

li_status lii_version_follow(void *engine, const li_store_change *change)
{
    row_change c = { .engine = engine };

    return run_change(&c, change, change_version_locked);
}

static li_status change_alias_locked(row_change *c)
{
    lii_alias *alias;
    uint64_t before;

    if (!c->row.qualifier[0])
        return LI_E_CORRUPT;
    if (c->is_removal || !lii_function_exists_locked(c->function))
        return LI_OK;
    alias = lii_alias_find_locked(c->function, lii_slice(c->row.qualifier, LI_Z));
    if (alias) {
        before = alias->version;
        lii_row_alias(&c->row, alias);
        if (before != alias->version)
            lii_provisioned_follow_locked(c->function, alias->name, before, 0, &c->retired);
    } else if ((alias = lii_zalloc(&c->engine->allocator, sizeof *alias)) != NULL) {
        lii_row_alias(&c->row, alias);
        lii_alias_link_locked(c->function, alias);
    }
    lii_wake_lanes_locked(c->function);
    if (!alias)
        return LI_E_NOMEM;
    return LI_OK;
}

/* The provisioned concurrency of an alias moves with it, but its row does not change. */
static li_status provision_again(li_engine *engine, li_slice key)
{
    li_store_change row = { .table = LII_S("provisioned"), .key = key };
    li_status status;
    lii_buf value;

    lii_buf_init(&value, &engine->allocator);
    status = lii_store_get(engine, row.table, key, lii_buf_collect, &value);
    row.value = lii_piece(value.data, value.len);
    if (status == LI_OK)
        status = value.status == LI_OK ? lii_provisioned_follow(engine, &row) : value.status;
    lii_buf_fini(&value);
    if (status == LI_E_NOT_FOUND)
        return LI_OK;
    return status;
}

li_status lii_alias_follow(void *engine, const li_store_change *change)
{
    row_change c = { .engine = engine };
    li_status status = run_change(&c, change, change_alias_locked);

    if (status != LI_OK || !c.function)
        return status;
    if (!c.is_removal)
        return provision_again(engine, change->key);
    li_alias_remove(engine, c.row.name.ptr, c.row.name.len, c.row.qualifier, LI_Z, NULL);
    return LI_OK;
}

/* ---- event invoke configs and provisioned concurrency */

/* If the function, version or alias still exists here, its removal follows, and creates the tombstones. */
static void set_tombstone_locked(const row_change *c)
{
    int exists = lii_code_locked(c->function, c->row.qualifier) != NULL;

    for (lii_lane *lane = c->function->locked.lanes; lane; lane = lane->next) {
        if (strcmp(lii_qualifier_or_latest(lane->qualifier), c->row.qualifier) != 0)
            continue;
        if (exists)
            lane->is_undeploying = lii_row_integer(&c->row, "undeployed", 0) != 0;
        else
            lii_row_config(&c->row, &lane->tombstone);
    }
}

static li_status change_config_locked(row_change *c)
{
    lii_event_config *config;

    if (!c->row.qualifier[0])
        return LI_E_CORRUPT;
    if (c->is_removal && c->function->is_lost && strcmp(c->row.qualifier, "$LATEST") == 0)
        return LI_OK;
    config = lii_event_config_find_locked(c->function, c->row.qualifier);
    if (c->is_removal) {
        lii_free(&c->engine->allocator, lii_event_config_unlink_locked(c->function, c->row.qualifier));
    } else if (c->row.is_removed) {
        set_tombstone_locked(c);
    } else if (config) {
        lii_row_config(&c->row, config);
    } else if (lii_function_exists_locked(c->function)) {
        config = lii_zalloc(&c->engine->allocator, sizeof *config);
        if (!config)
            return LI_E_NOMEM;
        lii_row_config(&c->row, config);
        lii_event_config_link_locked(c->function, config);
    }
    return LI_OK;
}

li_status lii_event_config_follow(void *engine, const li_store_change *change)
{
    row_change c = { .engine = engine };

    return run_change(&c, change, change_config_locked);
}

static li_status change_provisioned_locked(row_change *c)
{
    lii_version *version = c->row.qualifier[0] ? lii_version_locked(c->function, c->row.qualifier, 0) : NULL;
    int64_t n = lii_row_integer(&c->row, "n", 0);
    lii_provisioned *now;
    int is_own;

    if (!version || version == &c->function->latest)
        return LI_OK;
    now = &version->locked.provisioned;
    is_own = now->requested > 0 && strcmp(now->qualifier, c->row.qualifier) == 0;
    if (n <= 0) {
        if (is_own)
            lii_provisioned_end_locked(version, &c->retired);
        return LI_OK;
    }
    if (lii_provisioned_ready_locked(version, NULL) != LI_OK)
        return LI_E_NOMEM;
    if (!is_own || now->requested != (uint64_t)n || now->status == LI_PROVISIONED_FAILED)
        lii_provisioned_start_locked(version, (uint64_t)n, c->row.qualifier, &c->retired);
    now->modified_ms = (uint64_t)lii_row_integer(&c->row, "modifiedMs", 0);
    return LI_OK;
}

li_status lii_provisioned_follow(void *engine, const li_store_change *change)
{
    row_change c = { .engine = engine };

    return run_change(&c, change, change_provisioned_locked);
}

/* ---- local queues */

li_status lii_local_queue_follow(void *engine, const li_store_change *change)
{
    li_local_queue *queue;

    if (!change->is_removal)
        return lii_row_to_queue(engine, change->key, change->value, NULL);
    if (li_local_queue_find(engine, change->key.ptr, change->key.len, &queue) != LI_OK)
        return LI_OK;
    return li_local_queue_remove(engine, queue);
}
