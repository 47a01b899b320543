/* create.c - a mapping is made: its options checked, its source opened, its place in the registry taken (ESM-1..11, 73). */
#include <lambdainvoke/pattern.h>

#include "mapping/mapping.h"

#include <stdio.h>

#include "base/format/names.h"
#include "base/options.h"
#include "json/scan.h"
#include "mapping/local/local_queue.h"

enum { BATCH_MAX = 10000, FREE_BATCH = 10, WINDOW_MAX_MS = 300000, CONCURRENCY_MIN = 2, CONCURRENCY_MAX = 1000, PROPERTIES_MAX = 16384 };

li_status li_mapping_spec_init(li_mapping_spec *spec, size_t size)
{
    static const li_mapping_spec defaults = LI_MAPPING_SPEC_INIT;

    return lii_options_init(spec, size, &defaults, sizeof defaults);
}

/* or: what is right, too. */
static li_status check_range(const char *member, uint64_t value, int least, int most, const char *or, li_error *err)
{
    if (value >= (uint64_t)least && value <= (uint64_t)most)
        return LI_OK;
    return lii_error(err, LI_E_VALIDATION, LI_DETAIL_MAPPING_OPTIONS, member, "%s is %d to %d%s, not %llu", member, least, most,
                     or, (unsigned long long)value);
}

static li_status check_ranges(const li_mapping_spec *s, li_error *err)
{
    li_status status = check_range("batch_size", s->batch_size, 1, BATCH_MAX, "", err);

    if (status == LI_OK)
        status = check_range("window_ms", s->window_ms, 0, WINDOW_MAX_MS, "", err);
    if (status == LI_OK && s->max_concurrency != 0)
        status = check_range("max_concurrency", s->max_concurrency, CONCURRENCY_MIN, CONCURRENCY_MAX, ", or 0 for none", err);
    if (status != LI_OK)
        return status;
    if (s->response_types > LI_MAPPING_REPORT_BATCH_ITEM_FAILURES && s->response_types != LI_MAPPING_REPORT_IF_PRESENT)
        return lii_error(err, LI_E_NOTSUP, LI_DETAIL_OPTIONS_UNKNOWN, "response_types",
                         "unknown bits in response_types: 0x%x", s->response_types);
    return LI_OK;
}

/* Members of streams that a queue does not have are refused (ESM-33). Its properties are kept. */
static li_status take_queue(li_mapping *m, const li_mapping_spec *s, li_error *err)
{
    li_slice properties = lii_measured(s->properties);

    if (s->on_failure.ptr || (s->max_age_ms | s->position_ms | s->tumbling_ms | (uint32_t)s->position | s->max_attempts | s->parallel |
                          (uint32_t)s->is_halving))
        return lii_error(err, LI_E_INVALID, LI_DETAIL_MAPPING_OPTIONS, "on_failure",
                         "on_failure, limits and position are for streams");
    if (properties.len > 0 && !(m->properties = lii_mapping_intern(m->registry, properties)))
        return lii_no_memory(err, "a mapping");
    return LI_OK;
}

static li_status check_properties(li_slice properties, li_error *err)
{
    if (properties.len == 0 || (properties.len <= PROPERTIES_MAX && lii_json_check(properties.ptr, properties.len, LII_JSON_DEPTH, NULL) == 0 &&
                                lii_json_root(properties.ptr, properties.len).type == LII_JSON_OBJECT))
        return LI_OK;
    return lii_error(err, LI_E_VALIDATION, LI_DETAIL_MAPPING_OPTIONS, "properties", "properties is a JSON object of up to 16 KiB");
}

static li_status unrecognized(li_slice arn, li_error *err)
{
    return lii_fail(err, LI_E_INVALID, LI_DETAIL_MAPPING_SOURCE, arn.ptr, arn.len, "Unrecognized event source.");
}

static li_status check_spec(li_engine *engine, li_mapping_spec *s, li_error *err)
{
    li_function_info info;
    li_status status;

    s->source_arn = lii_measured(s->source_arn);
    s->function = lii_measured(s->function);
    if (s->source_arn.len == 0 || s->source_arn.len >= sizeof ((li_mapping *)0)->info.source_arn)
        return unrecognized(s->source_arn, err);
    status = check_ranges(s, err);
    if (status == LI_OK)
        status = check_properties(lii_measured(s->properties), err);
    if (status != LI_OK)
        return status;
    memset(&info, 0, sizeof info);
    info.size = sizeof info;
    if (s->function.len == 0 || s->function.len >= sizeof ((li_mapping *)0)->info.function ||
        li_function_describe(engine, s->function.ptr, s->function.len, NULL, 0, &info, NULL) != LI_OK)
        return lii_fail(err, LI_E_INVALID, LI_DETAIL_FUNCTION_NOT_FOUND, s->function.ptr, s->function.len,
                        "Function does not exist");
    return LI_OK;
}

/* Find the local queue of an ARN, which has to be of the engine's own partition, region and account. s NULL: the mapping is the store's. */
static li_status find_local(li_mapping *m, const li_mapping_spec *s, li_error *err)
{
    li_slice text = lii_slice(m->info.source_arn, LI_Z);
    li_engine *engine = m->engine;
    li_local_queue *queue = NULL;
    li_status status;
    lii_arn arn;

    if (!m->is_local || lii_arn_parse(text.ptr, text.len, &arn) != 0 || !lii_slice_is(arn.service, "sqs") ||
        !lii_slice_is(arn.partition, li_engine_get_partition(engine)) || !lii_engine_owns(engine, &arn))
        return lii_local_find(m, s, err);
    if (lii_local_find(m, NULL, NULL) == LI_OK)
        return LI_OK;                  /* it is elsewhere, whatever is here */
    if (li_local_queue_get(engine, arn.resource.ptr, arn.resource.len, &queue) != LI_OK)
        return lii_local_find(m, s, err);
    status = lii_source_local_new(lii_engine_allocator(engine), queue, li_engine_get_account(engine), &m->source);
    return status == LI_OK ? LI_OK : lii_no_memory(err, "a source");
}

/* The source that was given, or the local queue; its table is read. */
static li_status find_source(li_mapping *m, const li_mapping_spec *s, li_error *err)
{
    li_status status = m->source.ops ? LI_OK : find_local(m, s, err);

    if (status != LI_OK)
        return status;
    memset(&m->ops, 0, sizeof m->ops);
    status = lii_ops_read(&m->ops, sizeof m->ops, m->source.ops, "li_source_ops", err);
    if (status != LI_OK)
        return status;
    if (!m->ops.open || !m->ops.lanes || !m->ops.start || !m->ops.fetch || !m->ops.encoded_size || !m->ops.encode ||
        !m->ops.settle || !m->ops.release || !m->ops.close)
        return lii_error(err, LI_E_INVALID, LI_DETAIL_BACKEND_METHOD, "source",
                         "a source needs open, lanes, start, fetch, encoded_size, encode, settle, release and close");
    if (!m->ops.traits && m->ops.caps & (LI_SOURCE_SHARDED | LI_SOURCE_REVOKES | LI_SOURCE_GROUPS))
        return lii_error(err, LI_E_NOTSUP, LI_DETAIL_MAPPING_SOURCE, m->ops.name,
                         "a source with shards, partitions or message groups must implement traits");
    if (lii_slice_is(lii_slice(m->ops.name, LI_Z), "sqs") && m->info.batch_size > FREE_BATCH && m->info.window_ms < 1000)
        return lii_error(err, LI_E_INVALID, LI_DETAIL_BATCH_WINDOW, "window_ms",
                         "Maximum batch window in seconds must be greater than 0 if maximum batch size is greater than 10");
    return LI_OK;
}

static li_status read_filters(li_mapping *m, const li_mapping_spec *s, li_error *err)
{
    li_slice filters = lii_measured(s->filters);
    int64_t most = 0;
    li_status status;

    if (filters.len == 0)
        return LI_OK;
    if (!m->ops.view || !m->ops.data)
        return lii_error(err, LI_E_NOTSUP, LI_DETAIL_MAPPING_OPTIONS, "filters", "the source has no filters");
    status = lii_ops_read(&m->filtering, sizeof m->filtering, s->filtering ? s->filtering : li_pattern_filter_ops(), "li_filter_ops", err);
    if (status != LI_OK)
        return status;
    if (!m->filtering.compile || !m->filtering.passes || !m->filtering.free)
        return lii_error(err, LI_E_INVALID, LI_DETAIL_BACKEND_METHOD, "filtering", "filters need compile, passes and free");
    li_config_get(m->engine, "limits.mapping_filters", &most);
    status = m->filtering.compile(m->registry->allocator, m->ops.data, filters.ptr, filters.len, (size_t)most, &m->filter, err);
    if (status == LI_OK && m->filter && lii_buf_add(&m->filters, filters.ptr, filters.len) != LI_OK)
        status = lii_no_memory(err, "a mapping");
    return status;
}

/* The name is NAME or NAME:QUALIFIER, and journal lines say it. Two mappings of one source with the same name are the same;
 * $LATEST is what NAME alone is. */
li_status lii_mapping_name(li_mapping *m)
{
    li_slice none = { NULL, 0 };
    char text[sizeof m->info.function + 2];
    lii_name name;
    int n;

    memset(&name, 0, sizeof name);
    if (lii_name_parse(m->info.function, LI_Z, none, &name, NULL) != LI_OK)
        name.function = lii_slice(m->info.function, LI_Z);
    if (lii_slice_is(name.qualifier, "$LATEST"))
        name.qualifier.len = 0;
    n = snprintf(text, sizeof text, "%.*s%s%.*s", (int)name.function.len, name.function.ptr,
                 name.qualifier.len > 0 ? ":" : "", (int)name.qualifier.len,
                 name.qualifier.len > 0 ? name.qualifier.ptr : "");
    m->name = lii_mapping_intern(m->registry, lii_piece(text, (size_t)n));
    return m->name ? LI_OK : LI_E_NOMEM;
}

static li_status fill(li_mapping *m, const li_mapping_spec *s, li_error *err)
{
    memcpy(m->info.source_arn, s->source_arn.ptr, s->source_arn.len);
    m->info.source_arn[s->source_arn.len] = '\0';
    memcpy(m->info.function, s->function.ptr, s->function.len);
    m->info.function[s->function.len] = '\0';
    m->info.window_ms = s->window_ms;
    m->info.batch_size = s->batch_size;
    m->info.max_concurrency = s->max_concurrency;
    m->info.response_types = s->response_types;
    m->info.created_ms = m->info.changed_ms = li_engine_now_ms(m->engine);
    m->locked.is_enabled = !s->is_disabled;
    return lii_mapping_name(m) == LI_OK ? LI_OK : lii_no_memory(err, "a mapping");
}

static li_mapping *find_pair_locked(const lii_mappings *r, const li_mapping *like)
{
    li_mapping *m = r->first;

    while (m && !(m->name == like->name && strcmp(m->info.source_arn, like->info.source_arn) == 0))
        m = m->next;
    return m;
}

static li_status exists(const li_mapping *m, li_error *err)
{
    return lii_error(err, LI_E_CONFLICT, LI_DETAIL_MAPPING_EXISTS, m->info.uuid,
                     "The event source arn (\" %.64s \") and function (\" %.64s \") provided mapping already exists. Please "
                     "update or delete the existing mapping with UUID %s",
                     m->info.source_arn, m->info.function, m->info.uuid);
}

/* A mapping that is there since a life before is made again, or it is changed: what is known by its UUID stays. */
static void take_place_locked(li_mapping *m, const li_mapping *old)
{
    m->locked.result = old->locked.result == old->locked.undelivered ? NULL : old->locked.result;
    memcpy(m->info.uuid, old->info.uuid, sizeof m->info.uuid);
    m->sequence = old->sequence;
    m->info.created_ms = old->info.created_ms;
    m->locked.is_enabled = old->locked.is_enabled;
}

/* The seed of a virtual clock gives the ids of a life before again. */
static void take_id_locked(li_mapping *m)
{
    li_id id;

    do {
        lii_engine_new_id(m->engine, &id);
        li_id_format(&id, m->info.uuid);
    } while (lii_mapping_find(m->registry, lii_slice(m->info.uuid, LI_Z)));
}

static li_status check_pair(li_mapping *m, li_slice replaces, li_mapping **there, li_error *err)
{
    lii_mappings *r = m->registry;
    li_status status = LI_OK;
    int64_t limit = 0;
    li_mapping *old;

    m->is_replacing = 0;
    li_config_get(r->engine, "limits.mappings", &limit);
    pthread_mutex_lock(&r->lock);
    old = replaces.len > 0 ? lii_mapping_find(r, replaces) : NULL;
    *there = find_pair_locked(r, m);
    if (replaces.len > 0 && (!*there || *there == old)) {
        *there = NULL;
        if (old)
            take_place_locked(m, old);
        else
            status = lii_mapping_none(replaces, err);
        m->is_replacing = 1;
    } else if (!*there) {
        take_id_locked(m);
        if (r->count >= (uint64_t)limit)
            status = lii_error(err, LI_E_FULL, LI_DETAIL_NONE, "limits.mappings", "limits.mappings is %lld and reached",
                               (long long)limit);
    } else if ((*there)->locked.is_restored) {
        take_place_locked(m, *there);
        m->info.changed_ms = (*there)->info.changed_ms;
        *there = NULL;
    } else {
        status = exists(*there, err);
    }
    pthread_mutex_unlock(&r->lock);
    return status;
}

static li_status open_source(li_mapping *m, li_error *err)
{
    li_source_position from = { sizeof from, { NULL, 0 }, 0u, LI_POSITION_TRIM_HORIZON, 0u };
    li_status status = m->ops.open(m->source.self, &m->host, err);
    char stored[LII_POSITION_MOST];
    size_t n = 0;

    if (status != LI_OK)
        return status;
    memset(&m->lane, 0, sizeof m->lane);
    m->lane.size = sizeof m->lane;
    status = m->ops.lanes(m->source.self, &m->lane, 1, &n);
    if (status == LI_OK && n != 1)
        status = LI_E_NOTSUP;
    if (status == LI_OK) {
        status = lii_position_get(m, m->lane.id.ptr, m->lane.id.len, stored, sizeof stored, &from.stored.len);
        if (status == LI_OK) {
            from.stored.ptr = stored;
            from.kind = LI_POSITION_STORED;
        }
        status = status == LI_E_NOT_FOUND ? LI_OK : status;
    }
    if (status == LI_OK)
        status = m->ops.start(m->source.self, &m->lane, &from);
    if (status == LI_OK)
        return LI_OK;
    m->ops.close(m->source.self);
    return lii_error(err, status, LI_DETAIL_MAPPING_SOURCE, m->info.source_arn, "the source cannot be started: %s",
                     li_strerror(status));
}

/* Its source is open. */
static void opened_locked(li_mapping *m)
{
    m->locked.is_open = 1;
    if (m->is_local && !m->locked.is_removed)
        m->locked.hidden_ms = lii_source_local_hidden_ms(&m->source);
}

/* Put the mapping to work. Another of the same pair may have come while the source was opened. */
static li_status go_live(li_mapping *m, li_mapping **there, li_error *err)
{
    lii_mappings *r = m->registry;
    li_mapping *old, *pair;
    li_status status;

    pthread_mutex_lock(&r->changing);
    pthread_mutex_lock(&r->lock);
    old = lii_mapping_find(r, lii_slice(m->info.uuid, LI_Z));
    pair = find_pair_locked(r, m);
    opened_locked(m);
    if ((pair && pair != old) || (old && !old->locked.is_restored && !m->is_replacing))
        *there = pair ? pair : old;
    status = *there ? exists(*there, err) : lii_mapping_hold_locked(m, err);
    if (m->sequence == 0)
        m->sequence = r->sequence + 1;
    pthread_mutex_unlock(&r->lock);
    if (status == LI_OK)
        status = lii_mapping_store(m, m->locked.is_enabled, m->info.changed_ms, err);
    pthread_mutex_lock(&r->lock);
    if (status == LI_OK) {
        lii_mapping_link_locked(m);
        if (old) {
            lii_mapping_end_locked(old);
            lii_mapping_hand_on_locked(old, m);
            m->locked.has_before = 1;
        }
    } else {
        m->locked.hidden_ms = UINT64_MAX;
        lii_mapping_hold_locked(m, NULL);
    }
    pthread_mutex_unlock(&r->lock);
    pthread_mutex_unlock(&r->changing);
    if (status != LI_OK) {
        lii_mapping_end_source(m);
        return status;
    }
    if (old)
        lii_mapping_wake(old);
    lii_mapping_wake(m);
    return LI_OK;
}

li_status lii_mapping_open(li_mapping *m)
{
    li_status status = find_source(m, NULL, NULL);

    if (status == LI_OK)
        status = lii_filter_again(m);
    if (status == LI_OK)
        status = open_source(m, NULL);
    if (status != LI_OK) {
        lii_source_free(&m->source);
        m->source.ops = NULL;
        return status;
    }
    pthread_mutex_lock(&m->registry->lock);
    opened_locked(m);
    lii_mapping_hold_locked(m, NULL);      /* what was right once is not refused */
    pthread_mutex_unlock(&m->registry->lock);
    return LI_OK;
}

/* The source is the mapping's from here on. */
static li_status create(lii_mappings *r, const li_mapping_spec *s, li_mapping **mapping, li_error *err)
{
    li_mapping *m = lii_mapping_take(r), *there = NULL;
    li_status status;

    if (!m) {
        lii_source_free(&s->source);
        return lii_no_memory(err, "a mapping");
    }
    m->source = s->source;
    m->is_local = s->source.ops == NULL;
    m->sequence = 0;
    status = fill(m, s, err);
    if (status == LI_OK)
        status = find_source(m, s, err);
    m->info.kind = m->ops.name ? m->ops.name : "";
    if (status == LI_OK && !m->ops.traits)
        status = take_queue(m, s, err);
    if (status == LI_OK)
        status = check_pair(m, lii_measured(s->replaces), &there, err);
    if (status == LI_OK)
        status = read_filters(m, s, err);
    if (status == LI_OK)
        status = m->ops.traits ? lii_poller_open(m, s, err) : open_source(m, err);
    if (status == LI_OK)
        status = go_live(m, &there, err);
    if (status != LI_OK)
        lii_mapping_put_back(m);
    if (mapping && (status == LI_OK || there))
        *mapping = status == LI_OK ? m : there;
    return status;
}

li_status li_mapping_create(li_engine *engine, const li_mapping_spec *spec, li_mapping **mapping, li_error *err)
{
    li_mapping_spec s;
    lii_mappings *r = NULL;
    li_status status;

    li_mapping_spec_init(&s, sizeof s);
    status = lii_options_read(&s, sizeof s, spec, "li_mapping_spec", err);
    if (status == LI_E_NOTSUP)
        s.source = spec->source; /* taken as well, though the spec says more than we know */
    if (status == LI_OK)
        status = engine && spec ? lii_mappings_get(engine, &r, err) : lii_is_null(err, "engine or spec");
    if (status == LI_OK)
        status = check_spec(engine, &s, err);
    if (status == LI_OK)
        return create(r, &s, mapping, err);
    lii_source_free(&s.source);
    return status;
}
