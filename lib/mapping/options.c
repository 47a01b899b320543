/* options.c - what the mapping of a stream says beyond a queue's: checked, written to its row, read again (ESM-7, 30, 33, 170, 200). */
#include "mapping/poller.h"

#include "json/scan.h"
#include "json/write.h"

enum { ATTEMPTS_MOST = 10001, AGE_LEAST_MS = 60000, AGE_MOST_MS = 604800000, BATCHES_AHEAD = 10, BYTES_AHEAD = 67108864,
       TUMBLING_MOST_MS = 900000, CALLS_OF_POLLER = 5, STATE_MOST = 1048576, ATTEMPTS_OF_LOG = 11 };

static li_status wrong(li_error *err, const char *member, const char *right)
{
    return lii_fail(err, LI_E_VALIDATION, LI_DETAIL_MAPPING_OPTIONS, member, LI_Z, "%s is %s", member, right);
}

static li_status check_position(const li_mapping *m, const li_mapping_spec *s, const li_source_traits *t, li_error *err)
{
    if (s->position < 0 || s->position > LI_POSITION_TIME)
        return wrong(err, "position", "LI_POSITION_LATEST, _TRIM_HORIZON or _TIME");
    if (t->positions != 0 && s->position == 0)
        return lii_fail(err, LI_E_VALIDATION, LI_DETAIL_MAPPING_OPTIONS, "position", LI_Z,
                        "1 validation error detected: Value null at 'startingPosition' failed to satisfy constraint: Member must not be "
                        "null.");
    if (s->position != 0 && !(t->positions & (1u << s->position)))
        return lii_fail(err, LI_E_VALIDATION, LI_DETAIL_MAPPING_OPTIONS, "position", LI_Z,
                        "Unsupported starting position for arn type: %s", m->info.source_arn);
    if ((s->position == LI_POSITION_TIME) != (s->position_ms != 0) || s->position_ms > li_engine_now_ms(m->engine))
        return wrong(err, "position_ms", "a time that has passed, with LI_POSITION_TIME, and else 0");
    return LI_OK;
}

static int begins_with(li_slice text, const char *start)
{
    return text.len >= strlen(start) && memcmp(text.ptr, start, strlen(start)) == 0;
}

/* Functions, buses and FIFO queues take no failure records of batches (ESM-200). */
static li_status check_on_failure(li_slice target, li_error *err)
{
    if (target.len == 0)
        return LI_OK;
    if (target.len > LII_ON_FAILURE_MOST || memchr(target.ptr, '\0', target.len) || begins_with(target, "arn:aws:lambda:") ||
        begins_with(target, "arn:aws:events:") || (target.len > 5 && memcmp(target.ptr + target.len - 5, ".fifo", 5) == 0))
        return lii_fail(err, LI_E_INVALID, LI_DETAIL_MAPPING_OPTIONS, "on_failure", LI_Z,
                        "on_failure is a standard queue, a topic, a bucket, or a target of li_destination_add, not %.*s", LII_TEXT(target));
    return LI_OK;
}

/* A FIFO queue that is read by pollers of its own has batches and windows as others have. */
static int has_pollers(li_slice properties)
{
    return properties.len > 0 && lii_json_get(lii_json_root(properties.ptr, properties.len), "ProvisionedPollerConfig", LI_Z).type == LII_JSON_OBJECT;
}

li_status lii_poller_check(const li_mapping *m, const li_mapping_spec *s, li_error *err)
{
    const li_source_traits *t = m->ops.traits;
    li_slice on_failure = lii_measured(s->on_failure);

    if (t->size < sizeof *t || (!(t->features & (LI_TRAIT_KEEPS | LI_TRAIT_ORDERED)) && !(m->ops.caps & LI_SOURCE_GROUPS)))
        return lii_fail(err, LI_E_NOTSUP, LI_DETAIL_MAPPING_SOURCE, m->ops.name, LI_Z,
                        "traits are for streams and logs, which have LI_TRAIT_KEEPS, and for queues with LI_SOURCE_GROUPS");
    if (!(t->features & (LI_TRAIT_KEEPS | LI_TRAIT_ORDERED)) && (m->info.batch_size > LII_FETCH_MAX || m->info.window_ms > 0) &&
        !has_pollers(lii_measured(s->properties)))
        return wrong(err, "batch_size", "1 to 10 for a FIFO queue, without a window, unless it has ProvisionedPollerConfig");
    if (s->max_concurrency != 0 && (t->features & (LI_TRAIT_KEEPS | LI_TRAIT_ORDERED)))
        return wrong(err, "max_concurrency", "for queues; a stream has parallel");
    if (!(t->features & LI_TRAIT_LIMITS) && (s->max_attempts | s->max_age_ms | (uint32_t)s->is_halving | on_failure.len))
        return wrong(err, "max_attempts, max_age_ms, is_halving or on_failure", "not for this kind of source");
    if (s->max_attempts > ATTEMPTS_MOST)
        return wrong(err, "max_attempts", "0 to 10001");
    if (s->max_age_ms != 0 && (s->max_age_ms < AGE_LEAST_MS || s->max_age_ms > AGE_MOST_MS))
        return wrong(err, "max_age_ms", "60000 to 604800000, or 0 for none");
    if (s->tumbling_ms != 0 && (!(t->features & LI_TRAIT_PARALLEL) || s->tumbling_ms > TUMBLING_MOST_MS || s->tumbling_ms % 1000 != 0))
        return wrong(err, "tumbling_ms", (t->features & LI_TRAIT_PARALLEL) ? "whole seconds up to 900000" : "for streams");
    if (s->tumbling_ms != 0 && (s->parallel > 1 || m->filter))
        return wrong(err, "tumbling_ms", "for mappings without filters, whose parallel is 1");
    if (s->parallel > ((t->features & LI_TRAIT_PARALLEL) ? LII_SLOTS_MOST : 1))
        return wrong(err, "parallel", (t->features & LI_TRAIT_PARALLEL) ? "1 to 10" : "1 for this kind of source");
    if (check_position(m, s, t, err) != LI_OK)
        return LI_E_VALIDATION;
    return check_on_failure(on_failure, err);
}

li_status lii_poller_write(li_mapping *m, const li_mapping_spec *s)
{
    li_slice on_failure = lii_measured(s->on_failure), properties = lii_measured(s->properties);
    lii_json_writer w;
    lii_buf out;

    lii_buf_init(&out, m->registry->allocator);
    lii_json_begin(&w, &out);
    lii_json_open(&w, '{');
    lii_json_member_u64(&w, "position", (uint64_t)s->position);
    lii_json_member_u64(&w, "position_ms", s->position_ms);
    lii_json_member_u64(&w, "max_attempts", s->max_attempts);
    lii_json_member_u64(&w, "max_age_ms", s->max_age_ms);
    lii_json_member_u64(&w, "parallel", s->parallel ? s->parallel : 1);
    lii_json_member_u64(&w, "is_halving", s->is_halving != 0);
    if (on_failure.len > 0)
        lii_json_member_string(&w, "on_failure", on_failure.ptr, on_failure.len);
    if (s->tumbling_ms > 0)
        lii_json_member_u64(&w, "tumbling_ms", s->tumbling_ms);
    if (properties.len > 0) {
        lii_json_key(&w, "properties");
        lii_json_raw(&w, properties.ptr, properties.len);
    }
    lii_json_close(&w, '}');
    m->more = out.status == LI_OK ? lii_mapping_intern(m->registry, lii_slice(out.data, out.len)) : NULL;
    lii_buf_fini(&out);
    return m->more ? LI_OK : LI_E_NOMEM;
}

static uint64_t number_of(lii_json_value more, const char *name)
{
    int64_t number = 0;

    lii_json_i64(lii_json_get(more, name, LI_Z), &number);
    return (uint64_t)number;
}

li_slice lii_poller_properties(const li_mapping *m)
{
    lii_json_value properties;

    if (!m->more)
        return lii_slice(NULL, 0);
    properties = lii_json_get(lii_json_root(m->more, strlen(m->more)), "properties", LI_Z);
    return properties.type == LII_JSON_OBJECT ? lii_slice(properties.ptr, properties.len) : lii_slice(NULL, 0);
}

static li_status read_on_failure(lii_poller *p, lii_json_value text)
{
    size_t len;

    if (text.type != LII_JSON_STRING)
        return LI_OK;
    p->on_failure = lii_alloc(p->allocator, text.len);
    if (!p->on_failure)
        return LI_E_NOMEM;
    len = lii_json_text(text, p->on_failure, text.len);
    p->on_failure[len < text.len ? len : text.len - 1] = '\0';
    return LI_OK;
}

/* What AWS has for all sources, and the poller reads by itself: pollers that are paid for bound how many batches run, and metrics
 * that were chosen are the only ones (ESM-243). */
static void read_properties(lii_poller *p, lii_json_value properties)
{
    lii_json_value metrics = lii_json_get(lii_json_get(properties, "MetricsConfig", LI_Z), "Metrics", LI_Z), each;
    uint64_t pollers = number_of(lii_json_get(properties, "ProvisionedPollerConfig", LI_Z), "MaximumPollers");
    size_t at = 0;

    if (pollers > 0 && pollers <= UINT32_MAX / CALLS_OF_POLLER)
        p->options.most_running = (uint32_t)pollers * CALLS_OF_POLLER;
    p->is_counting = p->is_counting_errors = metrics.type != LII_JSON_ARRAY;
    while (metrics.type == LII_JSON_ARRAY && lii_json_next(metrics, &at, NULL, &each)) {
        p->is_counting |= each.type == LII_JSON_STRING && lii_json_text_is(each, "EventCount", 10);
        p->is_counting_errors |= each.type == LII_JSON_STRING && lii_json_text_is(each, "ErrorCount", 10);
    }
    lii_schema_options(p, properties);
}

li_status lii_poller_read(lii_poller *p)
{
    const li_mapping *m = p->mapping;
    lii_json_value more = lii_json_root(m->more, strlen(m->more));
    const li_source_traits *t = m->ops.traits;
    lii_plan_options *o = &p->options;
    int64_t limit = LII_BATCH_BYTES, ahead = 0;

    li_config_get(p->engine, "limits.sync_request_bytes", &limit);
    memset(o, 0, sizeof *o);
    o->batch_size = m->info.batch_size;
    o->max_bytes = limit < LII_BATCH_BYTES ? (size_t)limit : LII_BATCH_BYTES;
    o->envelope = LII_BATCH_ENVELOPE;
    o->fetch_max = t->fetch_max ? t->fetch_max : LII_FETCH_MAX;
    o->window_ms = m->info.window_ms;
    o->is_window_of_record = t->window_from == LI_WINDOW_FROM_RECORD;
    o->max_attempts = (uint32_t)number_of(more, "max_attempts");
    p->max_age_ms = number_of(more, "max_age_ms");
    o->n_slots = (uint32_t)number_of(more, "parallel");
    o->is_queue = !(t->features & LI_TRAIT_KEEPS);
    o->is_ordered = (t->features & LI_TRAIT_ORDERED) != 0;
    o->n_slots = o->n_slots < 1 ? 1 : o->n_slots > LII_SLOTS_MOST ? LII_SLOTS_MOST : o->n_slots;
    if (o->is_queue && !o->is_ordered)
        o->n_slots = m->info.max_concurrency ? m->info.max_concurrency : LII_SLOTS_MOST;
    o->is_mixing = t->report == LI_REPORT_OFFSET && o->n_slots == 1;      /* which says the partition, too */
    o->is_halving = number_of(more, "is_halving") != 0;
    o->ahead = (o->batch_size * BATCHES_AHEAD + 1000) * o->n_slots;
    li_config_get(p->engine, "limits.mapping_ahead", &ahead);
    if (ahead > 0)
        o->ahead = (size_t)ahead;
    o->tumbling_ms = number_of(more, "tumbling_ms");
    if (o->tumbling_ms)
        o->max_bytes -= o->max_bytes > 2 * STATE_MOST ? STATE_MOST : o->max_bytes / 2;
    read_properties(p, lii_json_get(more, "properties", LI_Z));
    if (o->is_queue && !o->is_ordered && (o->most_running == 0 || o->most_running > o->n_slots))
        o->most_running = o->n_slots;
    o->ahead_bytes = BYTES_AHEAD;
    p->from.size = sizeof p->from;
    p->from.kind = (int32_t)number_of(more, "position");
    p->from.time_ms = number_of(more, "position_ms");
    if (p->from.kind == 0)
        p->from.kind = LI_POSITION_TRIM_HORIZON;
    if (o->max_attempts == 0 && t->report == LI_REPORT_OFFSET && lii_json_get(more, "on_failure", LI_Z).type == LII_JSON_STRING)
        o->max_attempts = ATTEMPTS_OF_LOG; /* or nothing would ever get there (ESM-145) */
    return read_on_failure(p, lii_json_get(more, "on_failure", LI_Z));
}
