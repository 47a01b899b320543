/* engine.c - an engine is made from its backends, and ended with all it owns. */
#include "base/lock.h"
#include "base/os_streams.h"
#include "engine/base/faults.h"
#include "engine/base/history.h"
#include "engine/base/journal.h"
#include "engine/base/timers.h"
#include "engine/feeder.h"
#include "engine/function/index.h"
#include "engine/settings/rows.h"
#include "engine/stop.h"
#include "engine/unstored.h"

#include <stdio.h>

enum { DISCARD_WAIT_S = 10 };

void li_engine_abandon(li_engine *engine)
{
    lii_controller *controller;

    if (!engine || !lii_is_forked(engine))
        return;
    controller = engine->locked.registries.all[LII_REGISTRY_CONTROL];
    if (controller)
        controller->abandon(controller);
    lii_fd_close(engine);
    lii_feeder_abandon(engine);
    if (engine->queue_ops.abandon)
        engine->queue_ops.abandon(engine->queue);
}

li_status li_engine_options_init(li_engine_options *options, size_t size)
{
    return lii_sized_init(options, size);
}

static uint64_t clock_next_due(void *user)
{
    li_engine *engine = user;

    return atomic_load(&engine->is_threaded) ? LI_NEVER : li_engine_next_deadline(engine);
}

static void clock_run_due(void *user)
{
    lii_note_run(user, NULL); /* a clock cannot report an error, and would wait for ever for a step that is left out */
    lii_step(user);
}

static uint64_t clock_external(void *user)
{
    return lii_count_external(user);
}

static int clock_in_callback(void *user)
{
    return lii_inside(user);
}

static int clock_wait_external(void *user, uint64_t real_ms)
{
    li_engine *engine = user;
    unsigned long long before;
    uint64_t until = lii_os_after_ms(real_ms);
    int ended;

    pthread_mutex_lock(&engine->lock);
    before = atomic_load(&engine->external_ends);
    while (lii_count_external(engine) > 0 && atomic_load(&engine->external_ends) == before)
        if (lii_os_cond_wait(&engine->changed, &engine->lock, until))
            break;
    ended = lii_count_external(engine) == 0 || atomic_load(&engine->external_ends) != before;
    pthread_mutex_unlock(&engine->lock);
    return ended;
}

static int copy_field(char *out, size_t out_size, li_slice given, const char *standard)
{
    if (given.ptr == NULL)
        given = lii_slice(standard, LI_Z);
    given = lii_measured(given);
    if (given.len == 0 || given.len >= out_size)
        return -1;
    memcpy(out, given.ptr, given.len);
    out[given.len] = '\0';
    return 0;
}

static int is_digits(const char *text, size_t n)
{
    return strlen(text) == n && strspn(text, "0123456789") == n;
}

static int is_label(const char *text)
{
    return text[strspn(text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-")] == '\0';
}

static li_status read_identity(li_engine *engine, const li_engine_options *o, li_error *err)
{
    if (copy_field(engine->partition, sizeof engine->partition, o->partition, "aws") != 0 || !is_label(engine->partition))
        return lii_error(err, LI_E_INVALID, LI_DETAIL_TEXT, "partition", "partition must be an AWS partition name such as \"aws\"");
    if (copy_field(engine->region, sizeof engine->region, o->region, "us-east-1") != 0 || !is_label(engine->region))
        return lii_error(err, LI_E_INVALID, LI_DETAIL_TEXT, "region", "region must be an AWS region name such as \"us-east-1\"");
    if (copy_field(engine->account, sizeof engine->account, o->account, "000000000000") != 0 ||
        !is_digits(engine->account, 12))
        return lii_error(err, LI_E_INVALID, LI_DETAIL_TEXT, "account", "account must have 12 digits");
    return LI_OK;
}

static li_status init_conditions(li_engine *engine)
{
    int failed = lii_os_cond_init(&engine->work) || lii_os_cond_init(&engine->deadline_work) || lii_spares_init(engine) != LI_OK ||
                 lii_os_cond_init(&engine->changed) ||
                 lii_lock_init(&engine->lock) || pthread_mutex_init(&engine->settings_lock, NULL) || pthread_mutex_init(&engine->random.lock, NULL) ||
                 pthread_mutex_init(&engine->dates.lock, NULL) || lii_outages_init(engine) != LI_OK;

    return failed ? LI_E_NOMEM : LI_OK;
}

static li_status take_queue(li_engine *engine, li_queue *given, li_error *err)
{
    li_queue_ops *ops = &engine->queue_ops;
    int is_default = !given->ops;
    li_status status = is_default ? li_queue_memory_new(&engine->allocator, given) : LI_OK;

    engine->outages.queue.never_blocks = is_default;
    if (status == LI_OK)
        status = lii_ops_read(ops, sizeof *ops, given->ops, "li_queue_ops", err);
    if (status != LI_OK)
        return status;
    engine->queue = given->self;
    if (!ops->open || !ops->lane || !ops->lanes || !ops->put || !ops->take || !ops->next_due || !ops->ack || !ops->delay ||
        !ops->stats || !ops->close)
        return lii_error(err, LI_E_INVALID, LI_DETAIL_BACKEND_METHOD, "queue",
                         "a queue backend must implement open, lane, lanes, put, take, next_due, ack, delay, stats and close");
    return LI_OK;
}

static li_status take_retry_policy(li_engine *engine, li_retry_policy *given, li_error *err)
{
    static const li_retry_aws_options aws = LI_RETRY_AWS_OPTIONS_INIT;
    li_status status;

    engine->retry_is_given = given->ops != NULL;
    status = given->ops ? LI_OK : li_retry_aws_new(&aws, given);
    if (status == LI_OK)
        status = lii_ops_read(&engine->retry_ops, sizeof engine->retry_ops, given->ops, "li_retry_policy_ops", err);
    if (status != LI_OK)
        return status;
    engine->retry = given->self;
    if (!engine->retry_ops.next)
        return lii_error(err, LI_E_INVALID, LI_DETAIL_BACKEND_METHOD, "retry policy", "a retry policy must implement next");
    return LI_OK;
}

static li_status take_metrics_sink(li_engine *engine, const li_metrics_sink *given, li_error *err)
{
    li_status status;

    if (!given->ops)
        return LI_OK;
    status = lii_ops_read(&engine->metrics_ops, sizeof engine->metrics_ops, given->ops, "li_metrics_sink_ops", err);
    if (status != LI_OK)
        return status;
    engine->metrics = given->self;
    if (!engine->metrics_ops.sample)
        return lii_error(err, LI_E_INVALID, LI_DETAIL_BACKEND_METHOD, "metrics sink", "a metrics sink must implement sample");
    lii_detour_set(engine, LII_DETOUR_SAMPLES, 1);
    return LI_OK;
}

static li_status take_backends(li_engine *engine, li_engine_options *o, li_error *err)
{
    li_status status = take_queue(engine, &o->queue, err);

    if (status == LI_OK)
        status = lii_store_take(engine, &o->store, err);
    if (status == LI_OK)
        status = take_retry_policy(engine, &o->retry, err);
    return status == LI_OK ? take_metrics_sink(engine, &o->metrics, err) : status;
}

/* A shortened table is freed too, if it has the member free. */
#define FREE_BACKEND(backend)                                                                                      \
    if ((backend).ops && (backend).ops->size >= offsetof(__typeof__(*(backend).ops), free) + sizeof (backend).ops->free && \
        (backend).ops->free)                                                                                       \
    (backend).ops->free((backend).self)

void lii_backends_free(const li_engine_options *o)
{
    FREE_BACKEND(o->queue);
    FREE_BACKEND(o->store);
    FREE_BACKEND(o->retry);
    FREE_BACKEND(o->metrics);
}

static void init_tables(li_engine *engine)
{
    lii_table_init(&engine->locked.known.functions, &engine->allocator);
    lii_table_init(&engine->locked.known.handlers, &engine->allocator);
    lii_table_init(&engine->locked.targets.destinations, &engine->allocator);
    lii_table_init(&engine->locked.targets.local_queues, &engine->allocator);
    lii_table_init(&engine->locked.record_lanes, &engine->allocator);
    lii_table_init(&engine->locked.unopened.names, &engine->allocator);
    lii_table_init(&engine->locked.cancelled.ids, &engine->allocator);
    lii_keys_init(engine);
    lii_tenants_init(engine);
    lii_order_init(engine);
    lii_heap_init(&engine->locked.timers.heap, &engine->allocator);
    lii_heap_init(&engine->locked.timers.deadlines, &engine->allocator);
    engine->wakeup.fd = -1;
}

static void attach(li_engine *engine)
{
    lii_clock_user *u = &engine->clock_user;

    u->next_due = clock_next_due;
    u->run_due = clock_run_due;
    u->external = clock_external;
    u->wait_external = clock_wait_external;
    u->in_callback = clock_in_callback;
    u->user = engine;
    lii_clock_attach(engine->clock, u);
}

/* Each of these may refer to the later ones. */
static void free_functions(li_engine *engine)
{
    lii_order_free(engine);
    lii_keys_free(engine);
    lii_tenants_free(engine);
    lii_functions_free(engine);
    lii_lanes_free(engine);
    lii_resources_free(engine);
}

static void destroy(li_engine *engine)
{
    li_allocator allocator = engine->inner;

    lii_table_fini(&engine->locked.known.functions);
    lii_index_free(&engine->index, &engine->allocator);
    lii_table_fini(&engine->locked.known.handlers);
    lii_table_fini(&engine->locked.targets.destinations);
    lii_table_fini(&engine->locked.targets.local_queues);
    lii_undelivered_free(engine);
    lii_table_free_values(&engine->locked.unopened.names);
    lii_cancels_free(engine);
    lii_streams_free(engine);
    lii_heap_fini(&engine->locked.timers.heap);
    lii_heap_fini(&engine->locked.timers.deadlines);
    lii_free(&engine->allocator, engine->locked.workers.threads);
    lii_outcomes_free(engine);
    lii_journal_free(engine);
    lii_history_free(engine);
    lii_faults_free(engine);
    lii_loop_free(engine);
    lii_follower_free(engine);
    lii_outages_fini(engine);
    if (engine->owns_clock)
        li_clock_free(engine->clock);
    pthread_cond_destroy(&engine->work);
    pthread_cond_destroy(&engine->deadline_work);
    lii_spares_fini(engine);
    pthread_cond_destroy(&engine->changed);
    pthread_mutex_destroy(&engine->lock);
    pthread_mutex_destroy(&engine->settings_lock);
    pthread_mutex_destroy(&engine->random.lock);
    pthread_mutex_destroy(&engine->dates.lock);
    lii_free(&allocator, engine);
}

static uint64_t idempotency_window_ms(void *user)
{
    li_engine *engine = user;

    return (uint64_t)LII_CONFIG(engine, idempotency_ms);
}

/* From here on, threads of a shared queue call the engine. */
static li_status watch_other_processes(li_engine *engine, li_error *err)
{
    if (!engine->sharing.ops)
        return LI_OK;
    if (engine->store == engine->sharing.self)
        lii_follower_automate(engine);
    if (engine->sharing.ops->watch(engine->sharing.self, 1) != LI_OK)
        return lii_error(err, LI_E_NOMEM, LI_DETAIL_NONE, NULL, "cannot create the threads of the shared queue");
    return LI_OK;
}

static void stop_watching(li_engine *engine)
{
    if (engine->sharing.ops)
        engine->sharing.ops->watch(engine->sharing.self, 0);
    engine->catch_up = NULL;
}

/* Settings first: the queue's lanes are of functions that are known then. */
static li_status open_backends(li_engine *engine, int seed_is_ours, li_error *err)
{
    li_status status = lii_store_open(engine, err);

    if (status != LI_OK)
        return status;
    /* on a virtual clock a life after another must not give out the ids of the first again: they are in the queue */
    if (seed_is_ours && engine->is_virtual && (engine->queue_ops.caps & LI_QUEUE_DURABLE)) {
        engine->seed = lii_hash(&engine->open_ms, sizeof engine->open_ms) | 1;
        lii_random_seed(&engine->random.random, engine->seed);
        engine->id_stream = engine->seed ^ UINT64_C(0x6A09E667F3BCC909);
    }
    status = lii_settings_restore(engine, err);
    if (status == LI_OK && engine->store_is_given)
        status = lii_cancels_restore(engine, err);
    lii_queue_host_init(engine);
    engine->queue_host.found = lii_queue_found;
    engine->queue_host.lend = lii_tenants_lend;
    engine->queue_host.internal = engine->is_virtual ? NULL : &engine->sharing;
    engine->sharing.settings_changed = lii_follower_wake;
    engine->sharing.idempotency_ms = idempotency_window_ms;
    if (status == LI_OK)
        status = lii_backend_failed(err, engine->queue_ops.open(engine->queue, &engine->queue_host, err), "the queue's open");
    if (status == LI_OK) {
        status = lii_timed_rows_restore(engine, err);
        if (status == LI_OK)
            status = lii_queue_recover(engine, err);
        if (status != LI_OK)
            engine->queue_ops.close(engine->queue);
    }
    lii_order_restored(engine);
    if (status == LI_OK)
        lii_settings_restored(engine);
    else
        engine->store_ops.close(engine->store);
    engine->is_open = status == LI_OK;
    return status;
}

static li_status start_parts(li_engine *engine, li_engine_options *o, li_error *err)
{
    li_status status = read_identity(engine, o, err);

    if (status == LI_OK && !o->clock) {
        status = li_clock_real_new(&engine->allocator, &engine->clock);
        engine->owns_clock = status == LI_OK;
    } else if (status == LI_OK) {
        engine->clock = o->clock;
    }
    if (status != LI_OK)
        return status;
    engine->now = lii_clock_get_reader(engine->clock);
    engine->is_virtual = li_clock_is_virtual(engine->clock);
    engine->has_stand_ins = engine->is_virtual;
    engine->open_ns = li_clock_now_ns(engine->clock);
    engine->open_ms = li_clock_wall_ms(engine->clock);
    engine->seed = o->seed ? o->seed : engine->is_virtual ? 1 : lii_random_system_seed();
    lii_random_seed(&engine->random.random, engine->seed);
    engine->id_stream = engine->seed ^ UINT64_C(0x6A09E667F3BCC909);
    status = take_backends(engine, o, err);
    if (status != LI_OK)
        return status;
    lii_engine_set_storage_defaults(engine);
    status = open_backends(engine, o->seed == 0, err);
    lii_loss_flush(engine); /* the queue may have found damaged events, and a failed engine gets no other chance */
    return status;
}

/* ---- what the store has of the layers above */

static int32_t see_row(void *user, li_slice key, li_slice value)
{
    (void)key;
    (void)value;
    return *(int32_t *)user = 1;
}

static int32_t has_rows(li_engine *engine, const lii_stored *stored)
{
    int32_t is_seen = 0;

    return stored->live && (lii_store_each(engine, lii_slice(stored->table, LI_Z), see_row, &is_seen) != LI_OK || is_seen);
}

static void first_step(lii_timer *timer)
{
    li_engine *engine = timer->user;
    const lii_stored *stored;
    li_status status = LI_OK;

    for (stored = engine->stored; stored->table; stored++)
        if (has_rows(engine, stored) && stored->live(engine) != LI_OK)
            status = LI_E_NOMEM;
    if (status != LI_OK)
        lii_timer_set(engine, timer, lii_now_ns(engine) + LI_SECOND_NS);     /* it runs: no memory is needed */
}

static li_status await_first_step(li_engine *engine, const lii_stored *stored, li_error *err)
{
    engine->first.run = first_step;
    engine->first.user = engine;
    engine->stored = stored;
    for (; engine->store_is_given && stored->table; stored++)
        if (has_rows(engine, stored))
            return lii_timer_set(engine, &engine->first, engine->open_ns) == LI_OK ? LI_OK : lii_no_memory(err, "an engine");
    return LI_OK;
}

li_status lii_engine_new(li_engine **out, const li_engine_options *options, const lii_stored *stored, const lii_wiring_hooks *wiring,
                         li_error *err)
{
    li_engine_options o = LI_ENGINE_OPTIONS_INIT;
    li_allocator allocator;
    li_engine *engine;
    li_status status;

    if (!out)
        return lii_is_null(err, "engine");
    status = lii_options_read(&o, sizeof o, options, "li_engine_options", err);
    if (status != LI_OK)
        return status;
    status = lii_allocator_read(o.allocator, &allocator, err);
    engine = status == LI_OK ? lii_zalloc(&allocator, sizeof *engine) : NULL;
    if (!engine) {
        lii_backends_free(&o);
        return status != LI_OK ? status : lii_no_memory(err, "an engine");
    }
    lii_os_streams_reserve();
    engine->serial = lii_serial_next();
    lii_fault_gate(engine, &allocator);
    engine->logger = o.logger;
    engine->codec = o.codec ? o.codec : li_codec_builtin();
    engine->zones = o.zones;
    lii_config_init(&engine->config);
    engine->slot_users = &lii_lane_slot_users;
    init_tables(engine);
    if (init_conditions(engine) != LI_OK || lii_faults_new(engine) != LI_OK || lii_outcomes_new(engine) != LI_OK || lii_journal_new(engine) != LI_OK ||
        lii_history_new(engine) != LI_OK || lii_loop_new(engine) != LI_OK || lii_postponed_init(engine) != LI_OK)
        status = LI_E_NOMEM;
    if (status == LI_OK)
        status = lii_unsettled_init(engine);
    if (status == LI_OK)
        status = lii_poll_init(engine);
    if (status == LI_OK)
        status = start_parts(engine, &o, err);
    if (status != LI_OK) {
        free_functions(engine);
        lii_backends_free(&o);
        destroy(engine);
        return status;
    }
    engine->wiring = engine->store_is_given ? wiring : NULL;
    attach(engine);
    lii_journal(engine, LI_STEP_ENGINE, NULL, "", 0, "open");
    status = await_first_step(engine, stored, err);
    if (status == LI_OK)
        status = watch_other_processes(engine, err);
    if (status == LI_OK)
        *out = engine;
    else
        li_engine_free(engine);
    return status;
}

/* Returns the number of events that it has dropped. */
static uint64_t drop_lane(li_engine *engine, uint32_t number)
{
    uint64_t n_dropped = 0;
    li_lease lease;
    lii_lane_ref in;
    size_t n = 0;

    if (!lii_lane_ref_open(engine, number, &in))
        return 0;
    while (engine->queue_ops.take(engine->queue, number, UINT64_MAX, UINT64_MAX, 1, &lease, &n) == LI_OK && n == 1) {
        lii_journal(engine, LI_STEP_DROPPED, &lease.header->id, in.lane->name, lease.header->starts,
                    li_drop_name(LI_DROP_ENGINE_FREED));
        engine->queue_ops.ack(engine->queue, &lease.token, 1);
        lii_outcome_counted(engine, LI_EVENT_DROPPED, 1);
        n_dropped++;
    }
    lii_lane_ref_close(&in);
    return n_dropped;
}

/* Drops the events of a queue in memory, and reports their number. After li_engine_discard, some may be leased. */
static void drop_waiting(li_engine *engine)
{
    li_queue_stats stats = { .size = sizeof stats };
    uint64_t n_lost = 0;
    size_t i;

    if (engine->queue_ops.caps & LI_QUEUE_DURABLE)
        return;
    lii_undelivered_discard_all(engine);
    engine->queue_ops.stats(engine->queue, UINT32_MAX, &stats);
    if (stats.leased > engine->locked.unsettled.n)
        n_lost = stats.leased - engine->locked.unsettled.n;
    for (i = 0; i < lii_lane_numbers(engine); i++)
        n_lost += drop_lane(engine, (uint32_t)i);
    lii_unstored_report_events(engine, n_lost);
}

/* Whether the engine has steps, threads, deliveries, leased events, or handlers that run or are pending. A pending handler that has timed out
 * does not count, because nobody waits for it. Nor do held deliveries and their leases, which can be given back, or unsettled leases. */
static int is_busy_locked(li_engine *engine)
{
    uint64_t n_held = lii_deliveries_held_locked(engine);
    li_queue_stats stats;
    const lii_env *env;
    li_function *function;
    size_t i;

    if (engine->locked.timers.stepping > 0 || atomic_load(&engine->external) > 0 || engine->locked.deliveries > n_held)
        return 1;
    for (i = 0; i < engine->locked.workers.n_threads; i++)
        if (engine->locked.workers.threads[i].state != LII_THREAD_FREE)
            return 1;
    memset(&stats, 0, sizeof stats);
    stats.size = sizeof stats;
    engine->queue_ops.stats(engine->queue, UINT32_MAX, &stats);
    if (stats.leased > n_held + engine->locked.unsettled.n)
        return 1;
    for (i = 0; (function = lii_function_next_locked(engine, &i)) != NULL;) {
        const lii_version *version = &function->latest;

        for (; version; version = version->next)
            for (env = version->locked.all; env; env = env->next_all)
                if (env->state == LII_ENV_BUSY || (env->state == LII_ENV_ABANDONED && env->invocation->in_handler))
                    return 1;
    }
    return 0;
}

LII_COLD int lii_engine_is_shared(const li_engine *engine)
{
    return (engine->queue_ops.caps & LI_QUEUE_SHARED) != 0;
}

int lii_engine_has_run(const li_engine *engine)
{
    return atomic_load(&engine->has_run);
}

static void take_apart(li_engine *engine)
{
    li_queue_ops queue;
    li_retry_policy_ops retry;
    li_metrics_sink_ops metrics;
    li_store_ops store;
    void *queue_self, *retry_self, *metrics_self, *store_self;
    int i;

    if (engine->locked.registries.all[LII_REGISTRY_CONTROL]) /* first, because its thread uses everything else */
        engine->locked.registries.free[LII_REGISTRY_CONTROL](engine->locked.registries.all[LII_REGISTRY_CONTROL]);
    engine->locked.registries.all[LII_REGISTRY_CONTROL] = NULL;
    stop_watching(engine);
    lii_unsettled_end_thread(engine);
    engine->is_freeing = 1;
    lii_clock_detach(engine->clock, &engine->clock_user);
    if (engine->queue_ops.flush)
        engine->queue_ops.flush(engine->queue);     /* who waits for an acceptance, a trigger perhaps, is there still */
    lii_sendings_abandon(engine);
    pthread_mutex_lock(&engine->lock);
    lii_timers_clear_locked(engine); /* none runs any more: a registry may free its own before another cancels one */
    lii_offers_clear_locked(engine);
    pthread_mutex_unlock(&engine->lock);
    lii_unstored_report_records(engine);
    for (i = LII_REGISTRY_COUNT - 1; i >= 0; i--)
        if (engine->locked.registries.all[i])
            engine->locked.registries.free[i](engine->locked.registries.all[i]);
    lii_unstored_report_messages(engine); /* after the mappings, which delete their finished messages when they close */
    drop_waiting(engine);
    lii_unsettled_free(engine);
    lii_outcomes_save(engine);
    lii_rates_store_exactly(engine);
    lii_tenants_store_starts(engine);
    queue = engine->queue_ops;
    retry = engine->retry_ops;
    metrics = engine->metrics_ops;
    queue_self = engine->queue;
    retry_self = engine->retry;
    metrics_self = engine->metrics;
    store = engine->store_ops;
    store_self = engine->store;
    queue.close(queue_self);
    lii_stop_report_results(engine);
    store.close(store_self);
    lii_loss_flush(engine);
    free_functions(engine);
    lii_quarantine_free(engine);
    if (queue.free)
        queue.free(queue_self);
    if (store.free)
        store.free(store_self);
    if (retry.free)
        retry.free(retry_self);
    if (metrics.sample && metrics.free)
        metrics.free(metrics_self);
    destroy(engine);
}

li_status li_engine_free(li_engine *engine)
{
    lii_controller *controller;
    int busy;

    if (!engine)
        return LI_OK;
    if (lii_is_forked(engine))
        return LI_E_FORKED;
    if (lii_inside(engine))
        return LI_E_BUSY;
    controller = lii_engine_registry(engine, LII_REGISTRY_CONTROL, NULL, NULL);
    if (controller) /* a request may hold a lease for a moment, which must not make the engine look busy */
        pthread_mutex_lock(&controller->lock);
    pthread_mutex_lock(&engine->lock);
    busy = is_busy_locked(engine);
    pthread_mutex_unlock(&engine->lock);
    if (controller) {
        controller->is_closed = !busy;
        pthread_mutex_unlock(&controller->lock);
    }
    if (busy)
        return LI_E_BUSY;
    lii_note_stop(engine);
    lii_deliveries_give_back(engine);
    lii_unsettled_end_thread(engine);
    lii_unsettled_flush(engine, 0);
    take_apart(engine);
    return LI_OK;
}

/* ---- after a longjmp */

/* li_engine_stop would wait for the interrupted invocation, which never ends. */
static int end_threads(li_engine *engine)
{
    uint64_t deadline = lii_os_after_ms(DISCARD_WAIT_S * 1000);
    int has_ended;

    pthread_mutex_lock(&engine->lock);
    has_ended = lii_workers_end_locked(engine, deadline);
    pthread_mutex_unlock(&engine->lock);
    if (has_ended && engine->queue_ops.drive)
        engine->queue_ops.drive(engine->queue, 0);
    return has_ended;
}

/* The callbacks that list things, such as that of li_local_queue_peek_each, run under these locks. */
static void release_locks(li_engine *engine)
{
    const lii_table_slot *slot;
    size_t i;

    lii_lock_reset(&engine->settings_lock);
    lii_lock_reset(&engine->lock);
    lii_lock_reset(&engine->journal.lock);
    for (i = 0; (slot = lii_table_next(&engine->locked.targets.local_queues, &i)) != NULL; i++)
        lii_local_queue_unlock(slot->value);
}

li_status li_engine_discard(li_engine *engine)
{
    if (!engine)
        return LI_OK;
    if (lii_is_forked(engine))
        return LI_E_FORKED;
    lii_visit_forget(engine);
    lii_clock_interrupted(engine->clock, &engine->clock_user);
    lii_clock_detach(engine->clock, &engine->clock_user);
    /* A listener of the journal may have been called under any lock, in the middle of a change. */
    if (engine->is_freeing || lii_is_telling(engine))
        return LI_E_STATE;
    if (atomic_load(&engine->is_threaded) && !end_threads(engine))
        return LI_E_TIMEOUT;
    release_locks(engine);
    engine->journal.callback = NULL;
    take_apart(engine);
    return LI_OK;
}
