/* open.c - creates the poller of a mapping and opens its source, and closes both. The options of the plan are derived
 * here from the mapping's settings and the source's traits. create.c opens a poller, and mapping.c closes it. */
#include "mapping/poller.h"

#include "mapping/consumer/consumer.h"
#include "mapping/local/stream.h"

enum { BATCHES_AHEAD = 10, BYTES_AHEAD = 67108864, STATE_MOST = 1048576, KAFKA_ATTEMPTS = 11, LOCAL_FETCH_MAX = 64 };
enum {
    BATCHES_AT_FIRST = 5,
    BATCHES_MOST = 1250,
    POLLERS_LEAST = 2,
    POLLERS_MOST = 200,
    CALLS_OF_SQS_POLLER = 10,
    CALLS_OF_POLLER = 5
};

/* ---- options */

static uint32_t pollers(lii_json_value config, const char *name, int64_t number)
{
    lii_json_i64(lii_json_get(config, name, LI_Z), &number);
    if (number > 0 && number <= UINT32_MAX / CALLS_OF_SQS_POLLER)
        return (uint32_t)number;
    return 0;
}

/* ESM-75, 76, 241. A queue without traits that is not SQS does not scale. */
static void read_concurrency(const li_mapping *m, lii_plan_options *o)
{
    lii_json_value config = lii_mapping_property(m, "ProvisionedPollerConfig");

    if (!o->is_scaled) {
        o->most_running = pollers(config, "MaximumPollers", 0) * CALLS_OF_POLLER;
    } else if (m->info.max_concurrency) {
        o->least_running = o->most_running = m->info.max_concurrency;
    } else if (config.type == LII_JSON_OBJECT) {
        o->least_running = pollers(config, "MinimumPollers", POLLERS_LEAST) * CALLS_OF_SQS_POLLER;
        o->most_running = pollers(config, "MaximumPollers", POLLERS_MOST) * CALLS_OF_SQS_POLLER;
        if (!o->least_running)
            o->least_running = 1;
        if (o->most_running && o->least_running > o->most_running)
            o->least_running = o->most_running;
    } else {
        o->least_running = BATCHES_AT_FIRST;
        o->most_running = BATCHES_AT_FIRST;
        if (o->is_fifo || strcmp(m->info.kind, "sqs") == 0)
            o->most_running = BATCHES_MOST;
    }
}

/* Without a MetricsConfig all metrics are on, except the group KafkaMetrics (ESM-243). */
static void read_metrics(lii_poller *p)
{
    lii_json_value metrics = lii_json_get(lii_mapping_property(p->mapping, "MetricsConfig"), "Metrics", LI_Z);
    lii_json_value each;
    size_t at = 0;

    p->is_counting = p->is_counting_errors = metrics.type != LII_JSON_ARRAY;
    while (metrics.type == LII_JSON_ARRAY && lii_json_next(metrics, &at, NULL, &each)) {
        if (each.type != LII_JSON_STRING)
            continue;
        if (lii_json_text_is(each, "EventCount", LI_Z))
            p->is_counting = 1;
        if (lii_json_text_is(each, "ErrorCount", LI_Z))
            p->is_counting_errors = 1;
        if (lii_json_text_is(each, "KafkaMetrics", LI_Z))
            p->has_kafka_metrics = 1;
    }
}

static void read_options(lii_poller *p)
{
    static const li_source_traits plain_queue = { .size = sizeof plain_queue, .window_from = LI_WINDOW_FROM_RECORD };
    const li_mapping *m = p->mapping;
    const li_source_traits *t = m->ops.traits ? m->ops.traits : &plain_queue;
    lii_plan_options *o = &p->options;
    int64_t limit = LII_BATCH_BYTES;
    int64_t ahead = 0;

    li_config_get(p->engine, "limits.sync_request_bytes", &limit);
    li_config_get(p->engine, "limits.mapping_ahead", &ahead);
    p->from.size = sizeof p->from;
    if (m->options.position)
        p->from.kind = m->options.position;
    else
        p->from.kind = LI_POSITION_TRIM_HORIZON;
    p->from.time_ms = m->options.position_ms;
    if (p->from.kind == LI_POSITION_LATEST) /* only a mapping that has existed before has a sequence number yet */
        p->from.time_ms = m->sequence != 0 ? m->info.created_ms : 0;
    o->is_queue = !(t->features & LI_TRAIT_KEEPS);
    o->is_scaled = !(t->features & (LI_TRAIT_KEEPS | LI_TRAIT_ORDERED));
    o->is_fifo = o->is_scaled && (m->ops.caps & LI_SOURCE_GROUPS);
    if (o->is_queue || m->options.parallel < 1)
        o->n_slots = 1;
    else if (m->options.parallel > LII_SLOTS_MOST)
        o->n_slots = LII_SLOTS_MOST;
    else
        o->n_slots = m->options.parallel;
    o->batch_size = m->info.batch_size;
    o->max_bytes = limit < LII_BATCH_BYTES ? (size_t)limit : LII_BATCH_BYTES;
    if (t->fetch_max)
        o->fetch_max = t->fetch_max;
    else if (m->is_local && !o->is_fifo)
        o->fetch_max = LOCAL_FETCH_MAX;
    else
        o->fetch_max = LII_FETCH_MAX;
    if (ahead > 0)
        o->ahead = (size_t)ahead;
    else
        o->ahead = (o->batch_size * BATCHES_AHEAD + 1000) * o->n_slots;
    o->ahead_bytes = BYTES_AHEAD;
    o->window_ms = m->info.window_ms;
    o->is_window_of_record = t->window_from == LI_WINDOW_FROM_RECORD;
    o->tumbling_ms = m->options.tumbling_ms;
    if (o->tumbling_ms && o->max_bytes > 2 * STATE_MOST)
        o->max_bytes -= STATE_MOST;
    else if (o->tumbling_ms)
        o->max_bytes -= o->max_bytes / 2;
    o->max_attempts = m->options.max_attempts;
    if (o->max_attempts == 0 && t->report == LI_REPORT_OFFSET && m->options.on_failure)
        o->max_attempts = KAFKA_ATTEMPTS; /* otherwise the destination would never get anything (ESM-145) */
    o->is_bisecting = m->options.is_bisecting;
    /* only such a response names partitions */
    o->is_mixing = t->report == LI_REPORT_OFFSET && o->n_slots == 1 && !o->is_scaled;
    o->needs_positions = p->from.kind != LI_POSITION_TRIM_HORIZON && !(m->ops.caps & LI_SOURCE_OWN_POSITION);
    read_concurrency(m, o);
    read_metrics(p);
    lii_schema_options(p);
}

static li_status count_bytes(void *self, const char *data, size_t len)
{
    (void)data;
    *(size_t *)self += len;
    return LI_OK;
}

/* The size of an event without records. A source without traits is never asked to encode one. */
static size_t measure_envelope(const li_mapping *m)
{
    size_t size = 0;
    li_writer writer = { count_bytes, &size };

    if (!m->ops.traits)
        return LII_BATCH_ENVELOPE;
    m->ops.encode(m->source.self, NULL, 0, &writer);
    return size;
}

/* ---- opening and closing */

/* The mapping that replaced this one inherits the list of finished records (done.c). */
static void poller_free(lii_poller *p)
{
    li_mapping *m = p->mapping;
    li_mapping *next;

    pthread_mutex_lock(&m->registry->lock);
    m->poller = NULL;
    next = NULL;
    if (p->done)
        next = lii_mapping_find(m->registry, lii_slice(m->info.uuid, LI_Z));
    if (next && next->poller && !next->poller->done) {
        next->poller->done = p->done;
        p->done = NULL;
    }
    pthread_mutex_unlock(&m->registry->lock);
    lii_done_free(p);
    if (p->mode->close)
        p->mode->close(p);
    lii_table_fini(&p->partitions);
    lii_buf_fini(&p->view);
    lii_buf_fini(&p->unsettled);
    lii_free(p->allocator, p->spare);
    lii_free(p->allocator, p);
}

/* Lists the partitions, starts them and asks for their positions, without waiting for the first turn. Returns the last
 * error. */
static li_status start_now(lii_poller *p)
{
    uint64_t now_ms = lii_engine_steady_ms(p->engine);
    li_status status = lii_partitions_list(p);
    li_status last = status;
    lii_action action;

    p->plan.is_held = 1;
    while (status == LI_OK &&
           (lii_plan_next(&p->plan, now_ms, &action) == LII_ACTION_START || action.kind == LII_ACTION_FETCH)) {
        li_status one = lii_poller_act(p, &action, now_ms);

        if (one != LI_OK)
            last = one;
    }
    p->plan.is_held = 0;
    return last;
}

/* A stored local stream acknowledges puts at once. If the position of a new mapping were stored only by its first turn,
 * a restart before that would skip them. Checkpoints that exist already take precedence. */
static li_status store_start(lii_poller *p)
{
    const li_mapping *m = p->mapping;
    lii_checkpoint begun;
    li_status status;

    if (m->ops.caps & LI_SOURCE_OWN_POSITION)
        return lii_reader_start_partitions(m->source.self, &p->from);
    status = lii_checkpoint_read(m, lii_slice(NULL, 0), &begun, NULL);
    if (status != LI_OK || begun.is_found)
        return status;
    status = start_now(p);
    if (status != LI_OK)
        return status;
    return lii_checkpoints_save_first(p);
}

int lii_mapping_stores_start(const li_mapping *m)
{
    return m->sequence == 0 && m->options.position == LI_POSITION_LATEST && lii_source_is_stored_stream(&m->source);
}

/* LATEST means the moment of li_mapping_create; if the source cannot tell its position now, the first turn asks again.
 * A mapping that has checkpoints, or replaces another, continues from there instead. A source without traits must start
 * here, or its mapping is refused. */
static li_status begin(lii_poller *p, li_error *err)
{
    const li_mapping *m = p->mapping;
    lii_checkpoint begun;
    li_status status;

    if (lii_mapping_stores_start(m)) {
        status = store_start(p);
        if (status != LI_OK)
            return lii_error(err, status, LI_DETAIL_NONE, m->info.source_arn,
                             "cannot store the starting position of the mapping: %s", li_strerror(status));
        return LI_OK;
    }
    if (m->ops.traits) {
        int is_new = !m->locked.is_restored && !m->is_replacing;

        if (!p->options.needs_positions || !is_new)
            return LI_OK;
        if (lii_lease_update(p, 1) != LII_LEASE_HELD)
            return LI_OK;
        if (lii_checkpoint_read(m, lii_slice(NULL, 0), &begun, NULL) == LI_OK && !begun.is_found)
            start_now(p);
        return LI_OK;
    }
    status = start_now(p);
    if (status != LI_OK)
        return lii_error(err, status, LI_DETAIL_MAPPING_SOURCE, m->info.source_arn, "the source cannot be started: %s",
                         li_strerror(status));
    return LI_OK;
}

li_status lii_poller_open(li_mapping *m, li_error *err)
{
    lii_poller *p = lii_zalloc(m->registry->allocator, sizeof *p);
    li_status status;

    if (!p)
        return lii_no_memory(err, "a mapping");
    p->mode = m->consumer ? &lii_consumer_mode : &lii_batch_mode;
    p->mapping = m;
    p->engine = m->engine;
    p->allocator = m->registry->allocator;
    p->has_partitions = 1;
    lii_table_init(&p->partitions, p->allocator);
    lii_buf_init(&p->view, p->allocator);
    lii_buf_init(&p->unsettled, p->allocator);
    read_options(p);
    m->host.is_consumer = m->consumer != NULL;
    m->host.from = &p->from;
    m->host.on_failure = m->options.on_failure;
    pthread_mutex_lock(&m->registry->lock);
    m->poller = p;
    pthread_mutex_unlock(&m->registry->lock);
    status = p->mode->open ? p->mode->open(p, err) : LI_OK;
    if (status == LI_OK)
        status = m->ops.open(m->source.self, &m->host, err);
    if (status != LI_OK) {
        poller_free(p);
        return status;
    }
    p->options.envelope = measure_envelope(m);
    lii_plan_begin(&p->plan, &p->options);
    status = begin(p, err);
    if (status != LI_OK)
        lii_poller_close(m);
    return status;
}

/* Batches that ended since the last turn are settled and checkpointed, so that they are not replayed (GS-27). Nothing
 * is saved while a position is unknown: the next run would take that partition for a new one, and read it from its
 * first record (ESM-105). */
void lii_poller_close(li_mapping *m)
{
    lii_poller *p = m->poller;
    lii_plan_partition *each;

    lii_poller_take_posted(p, lii_engine_steady_ms(p->engine));
    if (p->mode->give_back)
        p->mode->give_back(p);
    lii_finished_release(p);
    if (p->plan.n_passing > 0 && (!p->plan.options.needs_positions || p->plan.n_starting == 0))
        lii_checkpoints_save(p);
    for (each = p->plan.first; each && m->ops.traits; each = each->next)
        if (each->state == LII_PARTITION_OPEN)
            lii_partition_stop(lii_partition_of(each));
    lii_partitions_remove(p, 1);
    m->ops.close(m->source.self);
    poller_free(p);
}
