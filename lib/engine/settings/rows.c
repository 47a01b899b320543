/* rows.c - functions, versions, aliases, event invoke configs and provisioned concurrency in the engine's store: each change is written before it
 * is seen, so that what a caller was told is there after a crash.
 *
 * An operation holds settings.lock from its checks to its end, and opens engine.lock while the store writes. Nobody else
 * changes settings meanwhile; a callback of the store's queue that wants to, waits for the operation alone. */
#include <stdio.h>

#include "base/sends.h"
#include "base/shared.h"
#include "engine/base/calls.h"
#include "engine/invocation/poll.h"
#include "engine/settings/rows.h"
#include "json/write.h"

void lii_settings_begin(li_engine *engine)
{
    if (engine->store_is_given)
        pthread_mutex_lock(&engine->settings_lock);
}

void lii_settings_end(li_engine *engine)
{
    if (engine->store_is_given)
        pthread_mutex_unlock(&engine->settings_lock);
}

void lii_settings_lock(li_engine *engine)
{
    lii_follower_begin_change(engine);
    pthread_mutex_lock(&engine->lock);
}

/* A change may end the wait of events or batches for a caller, for example by pausing their function. */
void lii_settings_unlock(li_engine *engine)
{
    lii_offers_review_locked(engine);
    pthread_mutex_unlock(&engine->lock);
    lii_follower_end_change(engine);
}

/* ---- rows */

/* All of them or none. Frees the rows. */
static li_status rows_write(lii_rows *r, li_error *err)
{
    li_status status = lii_rows_finish(r, NULL);

    if (status != LI_OK) {
        lii_no_memory(err, "a setting to be written");
    } else {
        if (r->engine->follower && !r->engine->is_open)      /* it forgets a removed function, which another engine may be creating again */
            r->all[0].reserved = LII_ROWS_ARE_UNCHANGED;
        pthread_mutex_unlock(&r->engine->lock);
        status = lii_store_write(r->engine, r->all, r->n, err);
        pthread_mutex_lock(&r->engine->lock);
    }
    lii_rows_fini(r);
    return status;
}

enum { KEY_SIZE = 256 }; /* enough for a function's name, a colon and a qualifier */

static li_slice key_of(const li_function *function, const char *rest, char key[KEY_SIZE])
{
    snprintf(key, KEY_SIZE, "%.*s%s%s", (int)function->name_len, function->name, rest ? ":" : "", rest ? rest : "");
    return lii_slice(key, LI_Z);
}

/* Adds a row, and opens its object. */
static void row_begin(lii_json_writer *w, lii_rows *r, const char *table, const li_function *function, const char *rest)
{
    char key[KEY_SIZE];

    lii_json_begin(w, lii_rows_add(r, table, key_of(function, rest, key)));
    lii_json_open(w, '{');
}

static void add_removal(lii_rows *r, const char *table, const li_function *function, const char *rest)
{
    char key[KEY_SIZE];

    lii_rows_remove(r, table, key_of(function, rest, key));
}

static void write_code(lii_json_writer *w, const lii_code *code)
{
    lii_json_member_string(w, "binding", code->binding_text, LI_Z);
    lii_json_member_string(w, "description", code->description, LI_Z);
    lii_json_member_string(w, "deadLetter", code->dead_letter, LI_Z);
    lii_json_member_u64(w, "timeoutMs", code->timeout_ms);
    lii_json_member_u64(w, "memoryMb", code->memory_mb);
    lii_json_member_u64(w, "runOn", (uint64_t)code->run_on);
    lii_json_member_u64(w, "flags", code->flags);
    lii_json_member_u64(w, "declared", code->declared);
    lii_json_member_u64(w, "logging", code->log_format | (unsigned)code->application_level << 8 | (unsigned)code->system_level << 16);
    lii_attributes_write(w, "attributes", code->attributes);
}

static void add_function(lii_rows *r, const li_function *function, const lii_function_row *row)
{
    lii_json_writer w;

    row_begin(&w, r, "function", function, NULL);
    write_code(&w, row->code);
    lii_json_member_int(&w, "reserved", row->reserved);
    lii_json_member_string(&w, "revision", row->revision, LI_Z);
    lii_json_member_u64(&w, "modifiedMs", row->modified_ms);
    lii_json_member_u64(&w, "published", row->n_published);
    lii_json_member_u64(&w, "generation", row->generation);
    lii_json_member_int(&w, "paused", row->is_paused);
    lii_json_member_int(&w, "allowsLoop", row->allows_loop);
    lii_attributes_write(&w, "annotations", row->annotations);
    lii_json_close(&w, '}');
}

void lii_function_row_locked(const li_function *function, lii_function_row *row)
{
    row->code = function->latest.locked.code;
    row->reserved = function->locked.reserved;
    row->revision = function->locked.revision;
    row->modified_ms = function->locked.modified_ms;
    row->n_published = function->locked.n_published;
    row->generation = function->locked.generation;
    row->is_paused = function->locked.is_paused;
    row->allows_loop = atomic_load(&function->allows_loop);
    row->annotations = function->locked.annotations;
}

static int has_stored_rate_locked(const li_function *function)
{
    return function->locked.rate_limit && function->locked.rate_limit->is_stored;
}

static void add_rate(lii_rows *r, const li_function *function, const lii_rate_limit *limit)
{
    lii_json_writer w;

    row_begin(&w, r, LII_RATE_TABLE, function, NULL);
    lii_json_member_u64(&w, "n", limit->n);
    lii_json_member_u64(&w, "periodMs", limit->period_ms);
    lii_json_close(&w, '}');
}

static void add_end_of_rate(lii_rows *r, const li_function *function)
{
    add_removal(r, LII_RATE_TABLE, function, NULL);
    add_removal(r, LII_RATE_STARTS_TABLE, function, NULL);
}

static void add_tenant(lii_rows *r, const lii_tenant *tenant, const lii_tenant_rules *own)
{
    lii_json_writer w;

    if (!lii_tenant_has_rules(own)) {
        lii_rows_remove(r, LII_TENANT_TABLE, lii_slice(tenant->name, LI_Z));
        return;
    }
    lii_json_begin(&w, lii_rows_add(r, LII_TENANT_TABLE, lii_slice(tenant->name, LI_Z)));
    lii_json_open(&w, '{');
    lii_json_member_int(&w, "limit", own->limit);
    lii_json_member_u64(&w, "n", own->starts);
    lii_json_member_u64(&w, "periodMs", own->period_ms);
    lii_json_member_int(&w, "paused", own->is_paused);
    lii_json_close(&w, '}');
}

static void add_end_of_tenants(lii_rows *r, const li_function *function)
{
    for (const lii_tenant *tenant = lii_tenant_first_locked(function); tenant; tenant = tenant->next) {
        if (lii_tenant_has_rules(&tenant->own))
            lii_rows_remove(r, LII_TENANT_TABLE, lii_slice(tenant->name, LI_Z));
        if (tenant->has_row)
            lii_rows_remove(r, LII_RATE_STARTS_TABLE, lii_slice(tenant->name, LI_Z));
    }
}

static void add_config(lii_rows *r, const li_function *function, const char *qualifier, const lii_event_config *config)
{
    lii_json_writer w;

    row_begin(&w, r, "event-config", function, qualifier);
    lii_json_member_int(&w, "maxAgeS", config->max_age_s);
    lii_json_member_int(&w, "maxRetries", config->max_retries);
    if (config->backoff_ms >= 0) {
        lii_json_member_int(&w, "backoffMs", config->backoff_ms);
        lii_json_member_int(&w, "backoffMaxMs", config->backoff_max_ms);
    }
    if (config->jitter_percent >= 0)
        lii_json_member_int(&w, "jitterPercent", config->jitter_percent);
    lii_json_member_string(&w, "onSuccess", config->on_success, LI_Z);
    lii_json_member_string(&w, "onFailure", config->on_failure, LI_Z);
    lii_json_member_u64(&w, "modifiedMs", config->modified_ms);
    if (config->is_tombstone) {
        lii_json_member_bool(&w, "removed", 1);
        lii_json_member_string(&w, "deadLetter", config->dead_letter, LI_Z);
        lii_json_member_int(&w, "undeployed", config->is_undeployed);
    }
    lii_json_close(&w, '}');
}

/* What goes with a version or an alias. Events that may wait for it end by its tombstone. */
static void remove_qualifier(lii_rows *r, li_function *function, const char *qualifier)
{
    lii_event_config tombstone;

    add_removal(r, "provisioned", function, qualifier);
    add_removal(r, "policy", function, qualifier);
    if (lii_tombstone_locked(function, qualifier, &tombstone))
        add_config(r, function, qualifier, &tombstone);
    else
        add_removal(r, "event-config", function, qualifier);
}

static void add_end_of_version(lii_rows *r, li_function *function, const char *number)
{
    add_removal(r, "version", function, number);
    remove_qualifier(r, function, number);
}

static void add_end_of_alias(lii_rows *r, li_function *function, const char *name)
{
    add_removal(r, "alias", function, name);
    remove_qualifier(r, function, name);
}

/* Events are accepted while it is written. A lane that comes so is in a second write, whose failure does not take the first one
 * back: the lane's events end by the rules of those that have none then, should the process die before. */
static li_status write_end_locked(li_function *function, void (*add)(lii_rows *r, li_function *function, const char *qualifier),
                                  const char *qualifier, li_error *err)
{
    const lii_lane *first = NULL;
    li_status status = LI_OK, now = LI_OK;
    int n;
    lii_rows r;

    for (n = 0; now == LI_OK && (n == 0 || first != function->locked.lanes); n++) {
        first = function->locked.lanes;
        lii_rows_init(&r, function->engine);
        add(&r, function, qualifier);
        now = rows_write(&r, n == 0 ? err : NULL);
        status = n == 0 ? now : LI_OK;
    }
    return status;
}

/* A function that is created again has no configs, so the tombstones of its lanes go. Those that a template has left of its
 * aliases and versions stay, because their events still wait. */
static void add_tombstone_removals(lii_rows *r, const li_function *function)
{
    const lii_lane *lane;

    for (lane = function->locked.lanes; lane; lane = lane->next)
        if (!lane->tombstone.is_undeployed || strcmp(lii_qualifier_or_latest(lane->qualifier), "$LATEST") == 0)
            add_removal(r, "event-config", function, lii_qualifier_or_latest(lane->qualifier));
}

li_status lii_settings_function_locked(li_function *function, const lii_function_row *row, li_error *err)
{
    li_status status = LI_OK;
    lii_rows r;

    if (lii_function_exists_locked(function))    /* a child process may add a function for its own calls */
        status = lii_sends_check(function->engine->serial, "a function's setting", err);
    if (status != LI_OK || !function->engine->store_is_given)
        return status;
    lii_rows_init(&r, function->engine);
    add_function(&r, function, row);
    if (!lii_function_exists_locked(function))
        add_tombstone_removals(&r, function);
    status = rows_write(&r, err);
    function->is_stored = status == LI_OK || function->is_stored;
    return status;
}

li_status lii_settings_store_again_locked(li_function *function, li_error *err)
{
    lii_function_row row;
    lii_rows r;

    lii_rows_init(&r, function->engine);
    lii_function_row_locked(function, &row);
    add_function(&r, function, &row);
    for (const lii_event_config *config = function->locked.configs; config; config = config->next)
        add_config(&r, function, config->qualifier, config);
    if (has_stored_rate_locked(function))
        add_rate(&r, function, function->locked.rate_limit);
    for (const lii_tenant *tenant = lii_tenant_first_locked(function); tenant; tenant = tenant->next)
        if (lii_tenant_has_rules(&tenant->own))
            add_tenant(&r, tenant, &tenant->own);
    return rows_write(&r, err);
}

li_status lii_settings_tenant_locked(const lii_tenant *tenant, const lii_tenant_rules *own, li_error *err)
{
    lii_rows r;

    if (!tenant->function->engine->store_is_given)
        return LI_OK;
    lii_rows_init(&r, tenant->function->engine);
    add_tenant(&r, tenant, own);
    return rows_write(&r, err);
}

li_status lii_settings_rate_locked(li_function *function, const lii_rate_limit *limit, li_error *err)
{
    lii_rows r;

    if (!function->engine->store_is_given)
        return LI_OK;
    lii_rows_init(&r, function->engine);
    if (limit)
        add_rate(&r, function, limit);
    else
        add_end_of_rate(&r, function);
    return rows_write(&r, err);
}

li_status lii_settings_version_locked(li_function *function, const lii_code *code, uint64_t number, const lii_version *version,
                                      const char *latest_revision, li_error *err)
{
    lii_function_row row;
    lii_json_writer w;
    char text[24];
    lii_rows r;

    if (!function->engine->store_is_given)
        return LI_OK;
    lii_version_format(number, text);
    if (!code)
        return write_end_locked(function, add_end_of_version, text, err);
    lii_rows_init(&r, function->engine);
    lii_function_row_locked(function, &row);
    if (number != LII_LATEST_PUBLISHED) {
        row.n_published = number;
        row.revision = latest_revision;
    }
    add_function(&r, function, &row);
    row_begin(&w, &r, "version", function, text);
    write_code(&w, code);
    lii_json_member_string(&w, "revision", version->locked.revision, LI_Z);
    lii_json_member_u64(&w, "modifiedMs", version->locked.modified_ms);
    lii_json_member_u64(&w, "generation", row.generation);
    lii_json_close(&w, '}');
    return rows_write(&r, err);
}

li_status lii_settings_alias_locked(li_function *function, const lii_alias *alias, int is_removal, li_error *err)
{
    lii_json_writer w;
    lii_rows r;

    if (!function->engine->store_is_given)
        return LI_OK;
    if (is_removal)
        return write_end_locked(function, add_end_of_alias, alias->name, err);
    lii_rows_init(&r, function->engine);
    if (!lii_code_locked(function, alias->name))
        add_removal(&r, "event-config", function, alias->name);      /* a tombstone */
    row_begin(&w, &r, "alias", function, alias->name);
    lii_json_member_u64(&w, "version", alias->version);
    lii_json_member_u64(&w, "additional", alias->additional);
    lii_json_member_u64(&w, "weightE15", (uint64_t)(alias->weight * 1e15 + 0.5));
    lii_json_member_string(&w, "description", alias->description, LI_Z);
    lii_json_member_string(&w, "revision", alias->revision, LI_Z);
    lii_json_close(&w, '}');
    return rows_write(&r, err);
}

li_status lii_settings_config_locked(li_function *function, const char *qualifier, const lii_event_config *config, li_error *err)
{
    li_status status = lii_sends_check(function->engine->serial, "a function's setting", err);
    lii_rows r;

    if (status != LI_OK || !function->engine->store_is_given)
        return status;
    lii_rows_init(&r, function->engine);
    if (config)
        add_config(&r, function, qualifier, config);
    else
        add_removal(&r, "event-config", function, qualifier);
    return rows_write(&r, err);
}

li_status lii_settings_provisioned_locked(li_function *function, const char *qualifier, uint64_t n, li_error *err)
{
    lii_json_writer w;
    lii_rows r;

    if (!function->engine->store_is_given)
        return LI_OK;
    lii_rows_init(&r, function->engine);
    if (n == 0) {
        add_removal(&r, "provisioned", function, qualifier);
    } else {
        row_begin(&w, &r, "provisioned", function, qualifier);
        lii_json_member_u64(&w, "n", n);
        lii_json_member_u64(&w, "modifiedMs", li_engine_now_ms(function->engine));
        lii_json_close(&w, '}');
    }
    return rows_write(&r, err);
}

/* ---- a function is removed. While events of it may wait, two things stay: the mark that somebody removed it (a function that is
 * missing for any other reason is only parked), and a tombstone for each lane, which says how its events end. */

static void remove_parts(lii_rows *r, const li_function *function)
{
    const lii_event_config *config;
    const lii_version *version;
    const lii_alias *alias;
    char text[24];

    for (version = function->latest.next; version; version = version->next) {
        lii_version_format(version->number, text);
        add_removal(r, "version", function, text);
        add_removal(r, "provisioned", function, text);
        add_removal(r, "policy", function, text);
    }
    for (alias = function->locked.aliases; alias; alias = alias->next) {
        add_removal(r, "alias", function, alias->name);
        add_removal(r, "provisioned", function, alias->name);
        add_removal(r, "policy", function, alias->name);
    }
    for (config = function->locked.configs; config; config = config->next)
        add_removal(r, "event-config", function, config->qualifier);
    add_removal(r, "policy", function, NULL);
    add_removal(r, "policy", function, "$LATEST");
    if (has_stored_rate_locked(function))
        add_end_of_rate(r, function);
    add_end_of_tenants(r, function);
}

static void add_end_of_function(lii_rows *r, li_function *function, const char *none)
{
    lii_event_config tombstone;
    const lii_lane *lane;
    lii_json_writer w;

    (void)none;
    if (function->locked.lanes) {
        row_begin(&w, r, "function", function, NULL);
        lii_json_member_bool(&w, "removed", 1);
        lii_json_close(&w, '}');
    } else {
        add_removal(r, "function", function, NULL);
    }
    remove_parts(r, function);
    for (lane = function->locked.lanes; lane; lane = lane->next)
        if (lii_tombstone_locked(function, lane->qualifier, &tombstone))
            add_config(r, function, lii_qualifier_or_latest(lane->qualifier), &tombstone);
}

li_status lii_settings_remove_locked(li_function *function, li_error *err)
{
    return function->engine->store_is_given ? write_end_locked(function, add_end_of_function, NULL, err) : LI_OK;
}

/* The mark of a removal whose events are gone. */
void lii_settings_forget_locked(li_function *function)
{
    lii_rows r;

    lii_rows_init(&r, function->engine);
    add_removal(&r, "function", function, NULL);
    remove_parts(&r, function);
    rows_write(&r, NULL);        /* what could not be written is tried again at the next open */
}

/* ---- the engine's store of settings: opened with the engine, written before a change is seen */

static uint64_t store_now_ms(void *engine)
{
    return lii_engine_steady_ms(engine);
}

li_status lii_store_take(li_engine *engine, li_store *given, li_error *err)
{
    li_status status;

    engine->store_is_given = given->ops != NULL;
    if (!given->ops) {
        status = li_store_memory_new(&engine->allocator, given);
        if (status != LI_OK)
            return status;
    }
    status = lii_ops_read(&engine->store_ops, sizeof engine->store_ops, given->ops, "li_store_ops", err);
    if (status != LI_OK)
        return status;
    engine->store = given->self;
    if (!engine->store_ops.open || !engine->store_ops.get || !engine->store_ops.write || !engine->store_ops.each ||
        !engine->store_ops.close)
        return lii_error(err, LI_E_INVALID, LI_DETAIL_BACKEND_METHOD, "store",
                         "a store backend must implement open, get, write, each and close");
    if (!engine->store_ops.changes != !engine->store_ops.lock || !engine->store_ops.lock != !engine->store_ops.unlock)
        return lii_error(err, LI_E_INVALID, LI_DETAIL_BACKEND_METHOD, "store", "a shared store must implement changes, lock and unlock");
    return engine->store_ops.changes ? lii_follower_new(engine, err) : LI_OK;
}

li_status lii_store_open(li_engine *engine, li_error *err)
{
    engine->store_host.size = sizeof engine->store_host;
    engine->store_host.allocator = &engine->allocator;
    engine->store_host.now_ms = store_now_ms;
    engine->store_host.engine = engine;
    engine->store_host.is_virtual = engine->is_virtual;
    return lii_backend_failed(err, engine->store_ops.open(engine->store, &engine->store_host, err), "the store's open");
}

int lii_store_is_given(const li_engine *engine)
{
    return engine->store_is_given;
}

li_status lii_store_get(li_engine *engine, li_slice table, li_slice key,
                        void (*value)(void *user, const char *data, size_t len), void *user)
{
    return lii_call_get(engine, table, key, value, user);
}

li_status lii_store_write(li_engine *engine, const li_store_change *changes, size_t n, li_error *err)
{
    if (lii_settings_is_applying(engine))
        return LI_OK;
    return lii_call_write(engine, changes, n, err);
}

li_status lii_store_each(li_engine *engine, li_slice table, int32_t (*each)(void *user, li_slice key, li_slice value),
                         void *user)
{
    return lii_call_each(engine, table, each, user);
}

li_status lii_store_put(li_engine *engine, li_slice table, li_slice key, li_slice value, li_error *err)
{
    li_store_change change = { .table = table, .key = key, .value = value, .is_removal = !value.ptr };

    return lii_store_write(engine, &change, 1, err);
}
