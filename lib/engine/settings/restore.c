/* restore.c - settings read back at open. A row that cannot be read is left out, with a line in the journal. */
#include "engine/base/calls.h"
#include "engine/base/journal.h"
#include "engine/base/timers.h"
#include "engine/settings/read.h"

typedef struct restorer {
    li_engine *engine;
    li_status status;
    li_error *err;
    lii_settings_row row;
} restorer;

static int32_t left_out(const restorer *r)
{
    lii_journal(r->engine, LI_STEP_ENGINE, NULL, "", 0, "a stored setting is damaged and was skipped");
    return 0;
}

static int begin(restorer *r, li_slice key, li_slice value)
{
    return lii_row_open(&r->row, key, value) ? 1 : left_out(r);
}

static int32_t no_memory(restorer *r)
{
    r->status = lii_no_memory(r->err, "the stored settings");
    return 1;
}

static int32_t take_function(void *user, li_slice key, li_slice value)
{
    restorer *r = user;
    li_function *function;

    if (!begin(r, key, value))
        return 0;
    function = lii_function_new_locked(r->engine, r->row.name, r->err);
    if (!function)
        return no_memory(r);
    lii_function_link_locked(function);
    function->is_stored = 1;
    if (r->row.is_removed) {
        function->was_removed = 1;
        return 0;
    }
    function->latest.locked.code = lii_row_code(r->engine, &r->row);
    if (!function->latest.locked.code || lii_row_attributes(r->engine, &r->row, "annotations", &function->locked.annotations) != LI_OK)
        return no_memory(r);
    atomic_store(&function->exists, 1);
    r->engine->locked.known.n_existing++;
    lii_row_to_function_locked(&r->row, function);
    return 0;
}

static li_function *function_of(restorer *r)
{
    return lii_function_lookup_locked(r->engine, r->row.name.ptr, r->row.name.len);
}

static int32_t take_version(void *user, li_slice key, li_slice value)
{
    restorer *r = user;
    lii_version *version;
    li_function *function;
    lii_env *retired = NULL;     /* none exists yet */
    lii_code *code;

    if (!begin(r, key, value) || (function = function_of(r)) == NULL || !function->latest.locked.code)
        return 0;
    code = lii_row_code(r->engine, &r->row);
    version = code ? lii_version_new(r->engine) : NULL;
    if (!version) {
        lii_code_release(r->engine, code);
        return no_memory(r);
    }
    lii_row_to_version_locked(&r->row, function, version, code, &retired);
    return 0;
}

static int32_t take_alias(void *user, li_slice key, li_slice value)
{
    restorer *r = user;
    li_function *function;
    lii_alias *alias;

    if (!begin(r, key, value) || (function = function_of(r)) == NULL || !function->latest.locked.code)
        return 0;
    alias = lii_zalloc(&r->engine->allocator, sizeof *alias);
    if (!alias)
        return no_memory(r);
    lii_row_alias(&r->row, alias);
    lii_alias_link_locked(function, alias);
    return 0;
}

/* Tombstones too, until the lanes are known. */
static int32_t take_config(void *user, li_slice key, li_slice value)
{
    restorer *r = user;
    lii_event_config *config;
    li_function *function;

    if (!begin(r, key, value) || (function = function_of(r)) == NULL)
        return 0;
    config = lii_zalloc(&r->engine->allocator, sizeof *config);
    if (!config)
        return no_memory(r);
    lii_row_config(&r->row, config);
    config->is_tombstone |= function->was_removed;
    lii_event_config_link_locked(function, config);
    return 0;
}

static int32_t take_provisioned(void *user, li_slice key, li_slice value)
{
    restorer *r = user;
    li_function *function;
    lii_version *version;
    int64_t n;

    if (!begin(r, key, value) || (function = function_of(r)) == NULL)
        return 0;
    version = lii_version_locked(function, r->row.qualifier, 0);
    n = lii_row_integer(&r->row, "n", 0);
    if (version && version != &function->latest && n > 0 &&
        lii_provisioned_restore_locked(version, r->row.qualifier, (uint64_t)n, (uint64_t)lii_row_integer(&r->row, "modifiedMs", 0)) != LI_OK)
        return no_memory(r);
    return 0;
}

static int32_t next_queue_row(restorer *r)
{
    if (r->status == LI_E_NOMEM)
        return 1;
    if (r->status != LI_OK)
        left_out(r);
    r->status = LI_OK;
    return 0;
}

static int32_t take_queue(void *user, li_slice key, li_slice value)
{
    restorer *r = user;

    r->status = lii_row_to_queue(r->engine, key, value, r->err);
    return next_queue_row(r);
}

/* A key is QUEUE:PLACE. */
static int32_t take_message(void *user, li_slice key, li_slice value)
{
    const char *colon = memchr(key.ptr, ':', key.len);
    restorer *r = user;
    li_local_queue *queue;

    if (!colon)
        return left_out(r);
    r->status = lii_row_named_queue(r->engine, lii_piece(key.ptr, (size_t)(colon - key.ptr)), &queue, r->err);
    if (r->status == LI_OK)
        r->status = lii_local_queue_restore(queue, lii_piece(colon + 1, (size_t)(key.ptr + key.len - colon - 1)), value);
    return next_queue_row(r);
}

static int32_t take_rate(void *user, li_slice key, li_slice value)
{
    restorer *r = user;
    li_function *function = lii_function_lookup_locked(r->engine, key.ptr, key.len);
    lii_rate_limit *limit = NULL;
    li_status status;

    if (!function || !function->latest.locked.code)
        return 0;
    status = lii_rate_read_row(function, value, &limit);
    if (status == LI_E_NOMEM)
        return no_memory(r);
    if (status != LI_OK)
        return left_out(r);
    lii_rate_limit_give_locked(function, limit);
    return 0;
}

/* The function of a key NAME or NAME@TENANT, or NULL. */
static li_function *function_of_key(const restorer *r, li_slice key, li_slice *tenant)
{
    *tenant = lii_name_cut_tenant(&key);
    return lii_function_lookup_locked(r->engine, key.ptr, key.len);
}

static int32_t take_tenant(void *user, li_slice key, li_slice value)
{
    restorer *r = user;
    li_slice tenant;
    li_function *function = function_of_key(r, key, &tenant);
    li_status status;

    if (!function || !function->latest.locked.code)
        return 0;
    status = lii_tenant_settings_read_locked(function, tenant, value);
    if (status == LI_E_NOMEM)
        return no_memory(r);
    return status == LI_OK ? 0 : left_out(r);
}

static int32_t take_rate_starts(void *user, li_slice key, li_slice value)
{
    restorer *r = user;
    li_slice tenant;
    li_function *function = function_of_key(r, key, &tenant);

    if (!function)
        return 0;
    if (!tenant.ptr)
        lii_rate_restore_starts(r->engine, function->locked.rate_limit, lii_row_object(value));
    else if (lii_tenant_is_settable(tenant) && lii_tenant_restore_starts(function, tenant, lii_row_object(value)) != LI_OK)
        return no_memory(r);
    return 0;
}

static int32_t take_outcome(void *user, li_slice key, li_slice value)
{
    lii_outcome_restore(((restorer *)user)->engine, key, value);
    return 0;
}

typedef struct table_reader {
    const char *table;
    int32_t (*take)(void *user, li_slice key, li_slice value);
} table_reader;

/* No application has the engine yet, so this does not take its lock. */
static li_status restore_tables(li_engine *engine, const table_reader *tables, size_t n, li_error *err)
{
    li_status status = LI_OK;
    restorer r;
    size_t i;

    if (!engine->store_is_given)
        return LI_OK;
    memset(&r, 0, sizeof r);
    r.engine = engine;
    r.err = err;
    for (i = 0; i < n && status == LI_OK && r.status == LI_OK; i++) {
        status = lii_store_each(engine, lii_slice(tables[i].table, LI_Z), tables[i].take, &r);
        if (status != LI_OK)
            lii_error(err, status, LI_DETAIL_NONE, tables[i].table, "the store's table \"%s\" cannot be read: %s",
                      tables[i].table, li_strerror(status));
    }
    return status == LI_OK ? r.status : status;
}

li_status lii_settings_restore(li_engine *engine, li_error *err)
{
    static const table_reader tables[] = { { "function", take_function }, { "version", take_version }, { "alias", take_alias },
                                           { "event-config", take_config }, { "provisioned", take_provisioned },
                                           { LII_RATE_TABLE, take_rate }, { LII_TENANT_TABLE, take_tenant },
                                           { "local-queue", take_queue }, { "outcome", take_outcome } };
    li_status status = lii_local_queues_keep(engine, &engine->store_ops, engine->store);

    if (status != LI_OK)
        return lii_failed(err, status);
    return restore_tables(engine, tables, sizeof tables / sizeof tables[0], err);
}

/* These tables have steady times, which are known only when the queue is open. */
li_status lii_timed_rows_restore(li_engine *engine, li_error *err)
{
    static const table_reader tables[] = { { "message", take_message }, { LII_RATE_STARTS_TABLE, take_rate_starts } };

    return restore_tables(engine, tables, sizeof tables / sizeof tables[0], err);
}

void lii_lane_tombstone_locked(lii_lane *lane)
{
    const lii_event_config *config = lane->function->locked.configs;

    while (config && !(config->is_tombstone && strcmp(config->qualifier, lii_qualifier_or_latest(lane->qualifier)) == 0))
        config = config->next;
    if (config)
        lane->tombstone = *config;
}

static int has_lane_locked(const li_function *function, const char *qualifier)
{
    const lii_lane *lane = function->locked.lanes;

    while (lane && strcmp(lii_qualifier_or_latest(lane->qualifier), qualifier) != 0)
        lane = lane->next;
    return lane != NULL;
}

/* The lanes have taken their tombstones; others have nothing to be kept for. */
static void bury_locked(li_function *function)
{
    lii_event_config **link = &function->locked.configs, *config;

    while ((config = *link) != NULL) {
        if (!config->is_tombstone) {
            link = &config->next;
            continue;
        }
        *link = config->next;
        atomic_fetch_sub_explicit(&function->n_configs, 1, memory_order_relaxed);
        if (!has_lane_locked(function, config->qualifier))
            lii_settings_config_locked(function, config->qualifier, NULL, NULL);   /* a row that stays is tried again at the next open */
        lii_free(&function->engine->allocator, config);
    }
}

/* What was removed and has nothing left waiting is forgotten. */
void lii_settings_restored(li_engine *engine)
{
    li_function *function;
    size_t i = 0;

    if (!engine->store_is_given)
        return;
    pthread_mutex_lock(&engine->lock);
    while ((function = lii_function_next_locked(engine, &i)) != NULL) {
        if (function->was_removed && !function->locked.lanes) {
            lii_settings_forget_locked(function);
            lii_event_configs_free(function);
        }
        bury_locked(function);
    }
    pthread_mutex_unlock(&engine->lock);
}

typedef struct lane_names {
    lii_buf text;                /* each name and a NUL */
} lane_names;

static void note_lane(void *user, uint32_t number, const char *name, size_t name_len)
{
    lane_names *names = user;

    (void)number;
    lii_buf_add(&names->text, name, name_len);
    lii_buf_add_byte(&names->text, '\0');
}

static int is_lane_of_function(const lii_lane_name *name)
{
    if (!lii_name_is_plain(name->function) || name->qualifier.len > 128)
        return 0;
    return lii_tenant_check_text(name->tenant, NULL) == LI_OK;
}

/* Opens a lane that has events, and holds its tenant. Its function may be registered later. */
static li_status open_recovered_locked(li_engine *engine, const lii_lane_name *name, lii_lane_ref *in, li_error *err)
{
    li_function *function = lii_function_lookup_locked(engine, name->function.ptr, name->function.len);
    char qualifier[sizeof in->lane->qualifier];
    lii_tenant_lane *tenant_lane;
    li_status status;

    if (!function && (function = lii_function_new_locked(engine, name->function, err)) != NULL)
        lii_function_link_locked(function);
    lii_slice_copy(qualifier, sizeof qualifier, name->qualifier);
    status = function ? lii_lane_get_locked(function, qualifier, &in->lane, err) : LI_E_NOMEM;
    if (status != LI_OK)
        return status;
    in->lane->is_recovered = 1;
    in->number = in->lane->number;
    lii_lane_tombstone_locked(in->lane);
    if (!name->tenant.ptr)
        return LI_OK;
    status = lii_tenant_lane_get_locked(in->lane, name->tenant, 0, &tenant_lane, err);
    if (status == LI_OK)
        *in = (lii_lane_ref){ in->lane, tenant_lane->tenant, tenant_lane->number };
    return status;
}

/* A shared queue may report many lanes of tenants, and would need a query for each. Only a durable function must know its events. */
static int reads_lane_locked(const lii_lane_ref *in)
{
    const lii_code *code = in->lane->function->latest.locked.code;

    if (!in->tenant || !in->lane->engine->sharing.ops)
        return 1;
    return code && (code->flags & LI_FUNCTION_DURABLE);
}

/* A name that no function can have is left alone, for an engine that knows it. next_due may wait for a take that needs
 * engine.lock, so it is called without that lock. */
static li_status recover_lane(li_engine *engine, const char *name, li_error *err)
{
    const lii_lane_name parts = lii_lane_name_split(name);
    lii_lane_ref in = { NULL, NULL, 0 };
    li_status status;
    int reads_lane;

    if (lii_undelivered_is_lane(name))
        return lii_undelivered_recover(engine, name, err);
    if (!is_lane_of_function(&parts))
        return LI_OK;
    pthread_mutex_lock(&engine->lock);
    status = open_recovered_locked(engine, &parts, &in, err);
    reads_lane = status == LI_OK && reads_lane_locked(&in);
    pthread_mutex_unlock(&engine->lock);
    if (status == LI_OK)
        lii_lane_wake(in.lane, in.number, reads_lane ? lii_call_next_due(engine, in.number) : lii_engine_steady_ms(engine));
    if (reads_lane && engine->queue_ops.each && !engine->sharing.is_visit)
        engine->queue_ops.each(engine->queue, in.number, lii_outcome_recover, in.lane);
    if (status == LI_OK)
        status = lii_backend_failed(err, lii_order_restore_lane(engine, in.number), "the queue's list");
    lii_lane_ref_close(&in);
    return status;
}

/* Opens the lanes that lii_queue_found could not. Those that fail again go into a new table. */
static void open_again(lii_timer *timer)
{
    li_engine *engine = timer->user;
    const lii_table_slot *slot;
    lii_table names;

    pthread_mutex_lock(&engine->lock);
    names = engine->locked.unopened.names;
    lii_table_init(&engine->locked.unopened.names, &engine->allocator);
    pthread_mutex_unlock(&engine->lock);
    for (size_t i = 0; (slot = lii_table_next(&names, &i)) != NULL; i++)
        lii_queue_found(engine, slot->value);
    lii_table_free_values(&names);
}

static void open_later_locked(li_engine *engine, const char *lane, uint64_t due_ns)
{
    lii_table *names = &engine->locked.unopened.names;
    lii_timer *timer = &engine->locked.unopened.timer;
    size_t len = strlen(lane);
    char *name;

    if (lii_table_get(names, lane, len))
        return;
    name = lii_copy_text(&engine->allocator, lane, len);
    if (!name || lii_table_put(names, name, len, name, NULL) != LI_OK) {
        lii_free(&engine->allocator, name);
        return;
    }
    if (!timer->run) {
        timer->run = open_again;
        timer->urgency = LII_URGENT_STORAGE;
        timer->user = engine;
    }
    if (timer->node.place == 0)
        lii_timer_set_locked(engine, timer, due_ns);
}

/* A queue need not report a lane twice, so one that cannot be opened now is remembered. */
void lii_queue_found(void *user, const char *lane)
{
    enum { FIRST_WAIT_MS = 1000 };
    li_engine *engine = user;
    li_status status = recover_lane(engine, lane, NULL);
    uint64_t wait_ms;

    if (!lii_is_outage(lii_outage_note_response(&engine->outages.queue, LII_METHOD_LANE, status)))
        return;
    wait_ms = lii_outage_wait_ms(&engine->outages.queue, FIRST_WAIT_MS);
    pthread_mutex_lock(&engine->lock);
    open_later_locked(engine, lane, lii_now_ns(engine) + wait_ms * LI_MS_NS);
    pthread_mutex_unlock(&engine->lock);
}

li_status lii_queue_recover(li_engine *engine, li_error *err)
{
    li_status status = LI_OK;
    li_queue_stats stats;
    lane_names names;
    size_t at;

    memset(&stats, 0, sizeof stats);
    stats.size = sizeof stats;
    engine->queue_ops.stats(engine->queue, UINT32_MAX, &stats);
    if (stats.pending == 0)
        return LI_OK;
    lii_buf_init(&names.text, &engine->allocator);
    engine->queue_ops.lanes(engine->queue, note_lane, &names);
    if (names.text.status != LI_OK)
        status = lii_no_memory(err, "the lanes of the queue");
    for (at = 0; status == LI_OK && at < names.text.len; at += strlen(names.text.data + at) + 1)
        status = recover_lane(engine, names.text.data + at, err);
    lii_buf_fini(&names.text);
    lii_outcome_counted(engine, LI_EVENT_WAITING, lii_events_in_queue(engine).pending);
    return status;
}
