/* registry.c - an engine's local streams and Kafka topics, its source finders, access provider and schema decoder.
 * Programs and connectors register them here, and mappings look them up when they open their sources. */
#include <stdatomic.h>
#include <stdio.h>

#include <lambdainvoke/schema.h>

#include "base/cluster.h"
#include "base/log.h"
#include "base/options.h"
#include "base/table.h"
#include "json/scan.h"
#include "mapping/local/stream.h"

enum { FINDERS_MAX = 16 };

typedef struct registry {
    const li_allocator *allocator;
    pthread_mutex_t lock;
    li_local_stream *streams; /* the newest first */
    lii_table by_name;
    li_source_finder finders[FINDERS_MAX];
    size_t n_finders;
    li_schema_decoder decoder; /* does not change once has_decoder is set */
    atomic_int has_decoder;
    li_access_provider provider; /* does not change once has_provider is set */
    atomic_int has_provider;
} registry;

static uint64_t count_unfinished(li_local_stream *s)
{
    uint64_t n = 0;

    pthread_mutex_lock(&s->lock);
    for (size_t i = 0; i < s->n_shards; i++)
        n += lii_stream_unread_locked(s, &s->shards[i]);
    pthread_mutex_unlock(&s->lock);
    return n;
}

/* Streams are only added at the head of the list, so the walk needs no lock. */
static void count_unstored_records(void *self, lii_unstored *unstored)
{
    registry *all = self;
    li_local_stream *s;

    pthread_mutex_lock(&all->lock);
    s = all->streams;
    pthread_mutex_unlock(&all->lock);
    for (; s; s = s->next)
        if (!s->table[0])
            lii_unstored_add(unstored, s->name, count_unfinished(s));
}

static void *registry_create(li_engine *engine)
{
    const li_allocator *allocator = lii_engine_allocator(engine);
    registry *all = lii_calloc(allocator, 1, sizeof *all);

    if (all) {
        all->allocator = allocator;
        pthread_mutex_init(&all->lock, NULL);
        lii_table_init(&all->by_name, allocator);
        lii_registry_unstored(engine, LII_REGISTRY_LOCAL_STREAMS, count_unstored_records);
    }
    return all;
}

/* A stream is freed only when the mappings have released it too. */
static void registry_free(void *self)
{
    li_local_stream *s, *next;
    registry *all = self;

    for (s = all->streams; s; s = next) {
        next = s->next;
        lii_stream_release(s);
    }
    while (all->n_finders-- > 0)
        if (all->finders[all->n_finders].free)
            all->finders[all->n_finders].free(all->finders[all->n_finders].user);
    if (all->decoder.free)
        all->decoder.free(all->decoder.user);
    lii_table_fini(&all->by_name);
    pthread_mutex_destroy(&all->lock);
    lii_free(all->allocator, all);
}

/* NULL: engine is NULL, or out of memory. */
static registry *registry_of(li_engine *engine)
{
    if (!engine)
        return NULL;
    return lii_engine_registry(engine, LII_REGISTRY_LOCAL_STREAMS, registry_create, registry_free);
}

static li_status check_count(li_engine *engine, int64_t count, li_error *err)
{
    static const char limit[] = "limits.local_streams";
    int64_t most = 0;

    li_config_get(engine, limit, &most);
    if (count < most)
        return LI_OK;
    return lii_fail(err, LI_E_FULL, LI_DETAIL_NONE, limit, LI_Z,
                    "the limit of %lld is reached; raise %s to create more", (long long)most, limit);
}

/* ---- source finders */

li_status li_source_finder_add(li_engine *engine, const li_source_finder *finder, li_error *err)
{
    registry *all = registry_of(engine);
    li_source_finder f;
    li_status status = LI_OK;

    memset(&f, 0, sizeof f);
    if (!engine)
        return lii_is_null(err, "engine");
    if (!all)
        return lii_no_memory(err, "a source finder");
    status = lii_ops_read(&f, sizeof f, finder, "li_source_finder", err);
    if (status == LI_OK && !f.find)
        status = lii_fail(err, LI_E_INVALID, LI_DETAIL_BACKEND_METHOD, "find", LI_Z,
                          "li_source_finder.find must not be NULL");
    if (status != LI_OK)
        return status;
    pthread_mutex_lock(&all->lock);
    if (all->n_finders < FINDERS_MAX)
        all->finders[all->n_finders++] = f;
    else
        status = lii_fail(err, LI_E_FULL, LI_DETAIL_NONE, NULL, 0,
                          "cannot add another event source connector: the engine already has the maximum of %d",
                          FINDERS_MAX);
    pthread_mutex_unlock(&all->lock);
    if (status == LI_OK)
        lii_wake_waiting_mappings(engine);
    return status;
}

li_status lii_finders_ask(li_engine *engine, const li_source_wanted *wanted, li_source *source, li_error *err)
{
    registry *all = registry_of(engine);
    li_status status = LI_E_NOT_FOUND;
    size_t i;
    size_t n = 0;

    if (all) {
        pthread_mutex_lock(&all->lock);
        n = all->n_finders; /* finders are never removed */
        pthread_mutex_unlock(&all->lock);
    }
    for (i = 0; status == LI_E_NOT_FOUND && i < n; i++)
        status = all->finders[i].find(all->finders[i].user, engine, wanted, source, err);
    return status;
}

/* ---- the access provider, which connectors call */

li_status li_access_provider_set(li_engine *engine, const li_access_provider *provider, li_error *err)
{
    registry *all = registry_of(engine);
    li_access_provider p = { 0 };
    li_status status;

    if (!engine)
        return lii_is_null(err, "engine");
    if (!all)
        return lii_no_memory(err, "an access provider");
    status = lii_ops_read(&p, sizeof p, provider, "li_access_provider", err);
    if (status == LI_OK && (!p.has || !p.get))
        status = lii_error(err, LI_E_INVALID, LI_DETAIL_BACKEND_METHOD, p.has ? "get" : "has",
                           "an access provider must implement has and get");
    if (status != LI_OK)
        return status;
    pthread_mutex_lock(&all->lock);
    if (atomic_load(&all->has_provider)) {
        status = lii_fail(err, LI_E_CONFLICT, LI_DETAIL_NONE, NULL, 0, "the engine already has an access provider");
    } else {
        all->provider = p;
        atomic_store(&all->has_provider, 1);
    }
    pthread_mutex_unlock(&all->lock);
    return status;
}

const li_access_provider *li_access_provider_get(li_engine *engine)
{
    const registry *all = registry_of(engine);

    if (all && atomic_load(&all->has_provider))
        return &all->provider;
    return NULL;
}

/* ---- the schema decoder, which mapping/steps/schema.c calls */

li_status li_schema_decoder_set(li_engine *engine, const li_schema_decoder *decoder, li_error *err)
{
    registry *all = registry_of(engine);
    li_schema_decoder d;
    li_status status;

    memset(&d, 0, sizeof d);
    if (!engine)
        return lii_is_null(err, "engine");
    if (!all)
        return lii_no_memory(err, "a schema decoder");
    status = lii_ops_read(&d, sizeof d, decoder, "li_schema_decoder", err);
    if (status == LI_OK && !d.decode)
        status = lii_fail(err, LI_E_INVALID, LI_DETAIL_BACKEND_METHOD, "decode", LI_Z,
                          "li_schema_decoder.decode must not be NULL");
    if (status != LI_OK)
        return status;
    pthread_mutex_lock(&all->lock);
    if (atomic_load(&all->has_decoder)) {
        status = lii_fail(err, LI_E_CONFLICT, LI_DETAIL_NONE, NULL, 0, "the engine already has a schema decoder");
    } else {
        all->decoder = d;
        atomic_store(&all->has_decoder, 1);
    }
    pthread_mutex_unlock(&all->lock);
    return status;
}

const li_schema_decoder *li_schema_decoder_get(li_engine *engine)
{
    const registry *all = registry_of(engine);

    if (all && atomic_load(&all->has_decoder))
        return &all->decoder;
    return NULL;
}

/* ---- streams and topics */

li_status li_local_stream_get(li_engine *engine, const char *name, size_t name_len, li_local_stream **stream)
{
    registry *all = registry_of(engine);
    li_local_stream *found = NULL;

    if (all) {
        pthread_mutex_lock(&all->lock);
        found = lii_table_get(&all->by_name, name, lii_len(name, name_len));
        pthread_mutex_unlock(&all->lock);
    }
    if (found && stream)
        *stream = found;
    if (!found)
        return LI_E_NOT_FOUND;
    return LI_OK;
}

li_local_stream *lii_stream_by_arn(li_engine *engine, const char *arn)
{
    const char *slash = strstr(arn, ":table/") ? strchr(arn, '/') : strrchr(arn, '/');
    li_local_stream *s;

    if (slash && li_local_stream_get(engine, slash + 1, LI_Z, &s) == LI_OK && strcmp(s->arn, arn) == 0)
        return s;
    return NULL;
}

/* ---- generations: checkpoints can outlive the records of a stream. The store therefore counts how often each stream
 * was created, and that count forms the high bits of its sequence numbers. New records then always come after the old
 * checkpoints. */

enum { GENERATION_SHIFT = 40 };

typedef struct generation {
    int64_t number, n_shards;
} generation;

static void read_generation(void *user, const char *data, size_t len)
{
    lii_json_value row = lii_json_parse(data, len);
    generation *l = user;

    lii_json_i64(lii_json_get(row, "life", LI_Z), &l->number);
    lii_json_i64(lii_json_get(row, "shards", LI_Z), &l->n_shards);
}

uint32_t lii_stream_last_shards(li_engine *engine, li_slice name, uint32_t standard)
{
    generation l = { 0, 0 };

    lii_store_get(engine, LII_S("stream"), name, read_generation, &l);
    if (l.n_shards > 0 && l.n_shards <= LII_SHARDS_MAX)
        return (uint32_t)l.n_shards;
    return standard;
}

static li_status begin_generation(li_local_stream *s, li_error *err)
{
    char value[64];
    generation l = { 0, 0 };
    li_status status = lii_store_get(s->engine, LII_S("stream"), lii_slice(s->name, LI_Z), read_generation, &l);

    if (status != LI_OK && status != LI_E_NOT_FOUND)
        return lii_fail(err, status, LI_DETAIL_NONE, s->name, LI_Z, "cannot read stream %s from the store: %s", s->name,
                        li_strerror(status));
    snprintf(value, sizeof value, "{\"life\":%lld,\"shards\":%zu}", (long long)++l.number, s->n_shards);
    s->sequence = (uint64_t)l.number << GENERATION_SHIFT;
    return lii_store_put(s->engine, LII_S("stream"), lii_slice(s->name, LI_Z), lii_slice(value, LI_Z), err);
}

static const char *noun_of(const lii_stream_kind *kind)
{
    if (kind->is_topic)
        return "Kafka topic";
    return "stream";
}

static const char *real_service_of(const lii_stream_kind *kind)
{
    if (kind->is_topic)
        return "Amazon MSK or Apache Kafka";
    if (strcmp(kind->service, "dynamodb") == 0)
        return "DynamoDB Streams";
    return "Kinesis Data Streams";
}

/* Each server would have a stream of its own, and lose it at its exit. */
static li_status refuse_in_cluster(const li_local_stream *s, li_error *err)
{
    if (!lii_engine_cluster(s->engine)->ops)
        return LI_OK;
    return lii_fail(
        err, LI_E_VALIDATION, LI_DETAIL_MAPPING_SOURCE, s->name, LI_Z,
        "cannot create the local %s %s, because the servers of a cluster cannot share it. Use %s, with --aws or --endpoint %s=URI",
        noun_of(s->kind), s->name, real_service_of(s->kind), s->kind->service);
}

/* Where jobs survive a restart, users expect the same of a stream. A cluster has refused it already. */
static void warn_of_unshared_stream(const li_local_stream *s)
{
    if (lii_engine_is_shared(s->engine) || li_settings_is_shared(s->engine))
        lii_log(
            lii_engine_logger(s->engine), LI_LOG_WARN,
            "%s %s is in the memory of this process only: the shared database does not store its contents, so they are lost when the process exits",
            noun_of(s->kind), s->name);
}

/* The stored mappings are loaded first, because the stream must not delete the records that they need (needed.c). */
li_status lii_stream_register(li_local_stream *s, li_local_stream **stream, li_error *err)
{
    registry *all = registry_of(s->engine);
    li_local_stream *there = NULL;
    li_status status = all ? LI_OK : LI_E_NOMEM;

    if (status == LI_OK && lii_engine_keeps_work(s->engine))
        status = lii_mappings_get(s->engine, &s->mappings, err);
    if (status == LI_OK) {
        pthread_mutex_lock(&all->lock);
        there = lii_table_get(&all->by_name, s->name, strlen(s->name));
        if (there)
            status = LI_E_CONFLICT;
        else
            status = check_count(s->engine, (int64_t)all->by_name.count, err);
        if (status == LI_OK)
            status = refuse_in_cluster(s, err);
        if (status == LI_OK && lii_table_reserve(&all->by_name, 1) != LI_OK)
            status = lii_no_memory(err, "a local stream");
        if (status == LI_OK)
            status = begin_generation(s, err);
        if (status == LI_OK)
            status = lii_stream_store_open(s, err);
        if (status == LI_OK) {
            lii_table_put(&all->by_name, s->name, strlen(s->name), s, NULL);
            s->next = all->streams;
            all->streams = s;
        }
        pthread_mutex_unlock(&all->lock);
    }
    if (stream && there)
        *stream = there;
    else if (stream && status == LI_OK)
        *stream = s;
    if (there)
        lii_fail(err, LI_E_CONFLICT, LI_DETAIL_NONE, s->name, LI_Z, "a local stream or topic named %s already exists",
                 s->name);
    if (status != LI_OK) {
        lii_stream_release(s);
        return status;
    }
    if (!s->table[0])
        warn_of_unshared_stream(s);
    lii_wake_waiting_mappings(s->engine);
    return LI_OK;
}

li_status li_local_stream_describe(li_local_stream *s, li_local_stream_info *out)
{
    li_local_stream_info info = { .size = sizeof info };
    size_t i;

    if (!s || !out)
        return LI_E_INVALID;
    info.name = s->name;
    info.arn = s->arn;
    info.is_log = s->kind->is_topic;
    info.created_ms = s->created_ms;
    pthread_mutex_lock(&s->lock);
    info.retention_ms = lii_stream_retention_ms(s);
    lii_stream_trim_locked(s);
    info.n_bytes = s->bytes;
    for (i = 0; i < s->n_shards; i++) {
        if (!s->shards[i].is_closed)
            info.n_shards++;
        info.n_records += s->shards[i].n;
        info.n_unread += lii_stream_unread_locked(s, &s->shards[i]);
    }
    pthread_mutex_unlock(&s->lock);
    return lii_options_write(out, &info, sizeof info);
}

size_t li_local_stream_each(li_engine *engine, void (*each)(void *user, const li_local_stream_info *info), void *user)
{
    registry *all = registry_of(engine);
    li_local_stream_info info;
    li_local_stream *s = NULL;
    size_t n = 0;

    if (!all || !each)
        return 0;
    pthread_mutex_lock(&all->lock);
    s = all->streams; /* new streams are prepended, and none is removed before the engine is freed */
    pthread_mutex_unlock(&all->lock);
    for (; s; s = s->next, n++) {
        info.size = sizeof info;
        li_local_stream_describe(s, &info);
        each(user, &info);
    }
    return n;
}
