/* topic.c - local Kafka topics, which the public API calls logs (li_local_log_*). A topic is a stream with a fixed
 * number of partitions. Its mappings get Amazon MSK events and commit offsets, and partitions can be revoked from them
 * (ESM-140..145, 185, 358). Programs and the admin API put records, and the poller reads them through li_source_ops. */
#include "mapping/local/stream.h"

#include <stdio.h>

#include "base/format/event_log.h"
#include "base/options.h"
#include "json/write.h"
#include "mapping/local/rows.h"

#define CLUSTER "local/00000000-0000-0000-0000-000000000000-1"

enum { ENVELOPE = 400, GROUPS_KEPT = 100, ARN_MAX = 520 };

/* ---- records: a NULL key or value is left out, and an empty one becomes "" (ESM-140) */

static void member_bytes(lii_json_writer *w, const char *name, li_slice bytes)
{
    if (!bytes.ptr)
        return;
    lii_json_key(w, name);
    lii_json_base64(w, bytes.ptr, bytes.len);
}

/* Takes the first header off lii_stream_content.headers. Returns 0 at the end. */
static int next_topic_header(li_slice *headers, li_record_attribute *header)
{
    header->name = lii_row_text(headers);
    header->type = LII_S("Binary");
    header->value = lii_row_text(headers);
    return headers->ptr != NULL;
}

/* A value is an array of Java's signed bytes. */
static void write_topic_headers(lii_json_writer *w, li_slice headers)
{
    li_record_attribute header;

    lii_json_open(w, '[');
    while (next_topic_header(&headers, &header)) {
        lii_json_open(w, '{');
        lii_json_key_text(w, header.name.ptr, header.name.len);
        lii_json_open(w, '[');
        for (size_t i = 0; i < header.value.len; i++)
            lii_json_int(w, (signed char)header.value.ptr[i]);
        lii_json_close(w, ']');
        lii_json_close(w, '}');
    }
    lii_json_close(w, ']');
}

static void write_record(const li_local_stream *s, const lii_shard *partition, lii_stream_record *r,
                         const lii_stream_content *content, lii_buf *out)
{
    lii_json_writer w;

    lii_json_begin(&w, out);
    lii_json_open(&w, '{');
    lii_json_member_string(&w, "topic", s->name, LI_Z);
    lii_json_member_u64(&w, "partition", (uint64_t)(partition - s->shards));
    lii_json_member_u64(&w, "offset", r->sequence - 1);
    lii_json_member_u64(&w, "timestamp", r->date_ms);
    lii_json_member_string(&w, "timestampType", "CREATE_TIME", LI_Z);
    r->data_at = out->len;
    member_bytes(&w, "key", content->key);
    member_bytes(&w, "value", content->data);
    r->data_end = out->len;
    lii_json_key(&w, "headers");
    write_topic_headers(&w, content->headers);
    lii_json_close(&w, '}');
}

/* ---- the source */

static const lii_stream_record *record_of(const li_item *item)
{
    return item->internal;
}

static size_t topic_encoded_size(void *self, const li_item *item)
{
    (void)self;
    return record_of(item)->json_len + 1;
}

/* The ARN of the cluster that the mapping names, or of the local cluster if the mapping has the topic's own ARN. */
static const char *cluster_of(const lii_stream_reader *r, char arn[ARN_MAX])
{
    const li_engine *engine = r->stream->engine;
    const char *given = r->host->source_arn;
    const char *topic = strchr(given, '#');

    if (topic)
        snprintf(arn, ARN_MAX, "%.*s", (int)(topic - given), given);
    else
        snprintf(arn, ARN_MAX, "arn:%s:kafka:%s:%s:cluster/" CLUSTER, li_engine_get_partition(engine),
                 li_engine_get_region(engine), li_engine_get_account(engine));
    return arn;
}

/* Records are grouped by partition. The empty event has the longest partition number, so that sizes computed from it
 * are upper bounds. */
static li_status topic_encode(void *self, const li_item *const *items, size_t n, const li_writer *out)
{
    const li_local_stream *s = ((const lii_stream_reader *)self)->stream;
    unsigned partition = n ? (unsigned)record_of(items[0])->shard : UINT32_MAX;
    char text[ENVELOPE + 300 + ARN_MAX], arn[ARN_MAX];
    li_status status;
    size_t i;
    int len;

    len = snprintf(
        text, sizeof text,
        "{\"eventSource\":\"aws:kafka\",\"eventSourceArn\":\"%s\",\"bootstrapServers\":\"localhost:9092\",\"records\":{\"%s-%u\":[",
        cluster_of(self, arn), s->name, partition);
    status = out->write(out->self, text, (size_t)len);
    for (i = 0; status == LI_OK && i < n; i++) {
        if (i > 0 && (unsigned)record_of(items[i])->shard != partition) {
            partition = (unsigned)record_of(items[i])->shard;
            status =
                out->write(out->self, text, (size_t)snprintf(text, sizeof text, "],\"%s-%u\":[", s->name, partition));
        } else if (i > 0) {
            status = out->write(out->self, ",", 1);
        }
        if (status == LI_OK)
            status = out->write(out->self, lii_stream_record_json(items[i]), record_of(items[i])->json_len);
    }
    if (status != LI_OK)
        return status;
    return out->write(out->self, "]}}", 3);
}

static li_slice null_if_empty(const char *ptr, size_t len)
{
    li_slice s = { len > 0 ? ptr : NULL, len };

    return s;
}

static li_status topic_view(void *self, const li_item *item, const li_writer *out, li_slice data[2])
{
    const lii_stream_record *r = record_of(item);
    const char *json = lii_stream_record_json(item);
    li_status status = out->write(out->self, json, r->data_at);

    (void)self;
    data[0] = null_if_empty(item->group.ptr, item->group.len);
    data[1] = null_if_empty(item->data, item->data_len);
    if (status != LI_OK)
        return status;
    return out->write(out->self, json + r->data_end, r->json_len - r->data_end);
}

static li_status topic_read(void *self, const li_item *item, li_batch_record *record, li_record_taker take, void *user)
{
    const lii_stream_record *r = record_of(item);
    li_slice headers = { lii_stream_record_json(item) + r->json_len, r->headers_len };
    li_record_attribute header;
    li_status status;
    lii_buf list;

    lii_buf_init(&list, ((const lii_stream_reader *)self)->stream->allocator);
    while (next_topic_header(&headers, &header))
        lii_buf_add(&list, &header, sizeof header);
    record->headers = (const li_record_attribute *)(const void *)list.data;
    record->n_headers = list.len / sizeof header;
    status = list.status;
    if (status == LI_OK)
        status = lii_reader_read(self, item, record, take, user);
    lii_buf_fini(&list);
    return status;
}

static int32_t partition_of_item(const li_item *item)
{
    return (int32_t)record_of(item)->shard;
}

static li_status topic_describe(void *self, const li_source_lane *lane, const li_item *const *items, size_t n,
                                const li_writer *out)
{
    const li_local_stream *s = ((const lii_stream_reader *)self)->stream;
    size_t i;
    size_t size = ENVELOPE;
    char arn[ARN_MAX];
    lii_json_writer w;
    li_status status;
    lii_buf text;

    (void)lane;
    for (i = 0; i < n; i++)
        size += record_of(items[i])->json_len + 1;
    lii_buf_init(&text, s->allocator);
    lii_json_begin(&w, &text);
    lii_buf_addf(
        &text,
        "\"batchSize\":%zu,\"eventSourceArn\":\"%s\",\"bootstrapServers\":\"localhost:9092\",\"payloadSize\":%zu", n,
        cluster_of(self, arn), size);
    w.needs_comma = 1;
    lii_log_describe(&w, s->name, partition_of_item, items, n);
    status = text.status;
    if (status == LI_OK)
        status = out->write(out->self, text.data, text.len);
    lii_buf_fini(&text);
    return status;
}

/* Free the consumer groups without a reader, except for the newest GROUPS_KEPT of them. */
static void forget_groups(li_local_stream *topic)
{
    lii_consumer_group **link = &topic->groups;
    lii_consumer_group *g;
    size_t n = 0;

    while (topic->n_idle_groups > GROUPS_KEPT && (g = *link) != NULL) {
        if (g->n_readers > 0 || ++n <= GROUPS_KEPT) {
            link = &g->next;
            continue;
        }
        *link = g->next;
        topic->n_idle_groups--;
        lii_table_remove(&topic->groups_by_name, g->name, strlen(g->name));
        lii_free(topic->allocator, g);
    }
}

lii_consumer_group *lii_topic_join_group(li_local_stream *topic, const char *name)
{
    lii_consumer_group *g = lii_table_get(&topic->groups_by_name, name, strlen(name));
    size_t i;

    if (!g) {
        if (lii_table_reserve(&topic->groups_by_name, 1) != LI_OK)
            return NULL;
        g = lii_calloc(topic->allocator, 1, sizeof *g + topic->n_shards * sizeof g->committed[0]);
        if (!g)
            return NULL;
        snprintf(g->name, sizeof g->name, "%s", name);
        for (i = 0; i < topic->n_shards; i++)
            g->committed[i] = UINT64_MAX;
        g->next = topic->groups;
        topic->groups = g;
        topic->n_idle_groups++;
        lii_table_put(&topic->groups_by_name, g->name, strlen(g->name), g, NULL);
    }
    if (g->n_readers == 0)
        topic->n_idle_groups--;
    g->n_readers++;
    forget_groups(topic);
    return g;
}

static li_status topic_commit(void *self, const li_source_lane *lane, const char *position, size_t len)
{
    lii_stream_reader *r = self;
    const lii_shard *partition = lii_reader_shard(r->stream, lane);
    li_status status;
    uint64_t offset;

    if (!lii_log_offset(position, len, &offset))
        return LI_E_INVALID;
    status = lii_topic_store_commit(r, partition, offset);
    if (status != LI_OK)
        return status;
    pthread_mutex_lock(&r->stream->lock);
    r->group->committed[partition - r->stream->shards] = offset;
    pthread_mutex_unlock(&r->stream->lock);
    lii_reader_finished(r, lane, lii_slice(position, len));
    return LI_OK;
}

static const li_source_ops ops = { .size = sizeof ops,
                                   .version = 1,
                                   .caps = LI_SOURCE_REVOKES | LI_SOURCE_OWN_POSITION | LI_SOURCE_DATES,
                                   .name = "kafka",
                                   .open = lii_reader_open,
                                   .lanes = lii_reader_list_shards,
                                   .start = lii_reader_start,
                                   .fetch = lii_reader_fetch,
                                   .encoded_size = topic_encoded_size,
                                   .encode = topic_encode,
                                   .settle = lii_settle_nothing,
                                   .commit = topic_commit,
                                   .release = lii_reader_release,
                                   .backlog = lii_reader_backlog,
                                   .close = lii_reader_close,
                                   .free = lii_reader_free,
                                   .data = &lii_log_data,
                                   .view = topic_view,
                                   .traits = &lii_log_traits,
                                   .describe = topic_describe,
                                   .read = topic_read };

const lii_stream_kind lii_kind_topic = { "topic/" CLUSTER "/", "kafka", write_record, &ops, 1, 0 };

/* ---- the public functions */

li_status li_local_log_new(li_engine *engine, const li_local_stream_options *options, li_local_stream **topic,
                           li_error *err)
{
    return lii_stream_create(engine, options, &lii_kind_topic, topic, err);
}

static lii_shard *partition_of(const li_local_stream *s, uint32_t partition)
{
    if (s && s->kind->is_topic && partition < s->n_shards)
        return &s->shards[partition];
    return NULL;
}

static li_status topic_put(li_local_stream *s, uint32_t partition, const lii_stream_content *content, uint64_t *offset)
{
    lii_stream_putting put = { .content = *content, .route = partition };
    size_t capacity = LII_STREAM_DATA_MAX - content->headers.len;
    li_status status;

    if (!partition_of(s, partition))
        return LI_E_NOT_FOUND;
    if (content->key.len > capacity || content->data.len > capacity - content->key.len)
        return LI_E_TOO_LARGE;
    status = lii_stream_put(s, &put);
    if (status == LI_OK && offset)
        *offset = put.sequence - 1;
    return status;
}

li_status li_local_log_put(li_local_stream *s, uint32_t partition, const char *key, size_t key_len, const char *value,
                           size_t value_len, uint64_t *offset)
{
    lii_stream_content content = { .key = lii_slice(key, key_len), .data = lii_slice(value, value_len) };

    return topic_put(s, partition, &content, offset);
}

static li_status pack_topic_headers(const li_batch_record *record, lii_buf *out)
{
    out->limit = LII_STREAM_DATA_MAX;
    for (size_t i = 0; i < record->n_headers; i++) {
        if (!record->headers || !record->headers[i].name.ptr)
            return LI_E_INVALID;
        lii_row_add_text(out, lii_measured(record->headers[i].name));
        lii_row_add_text(out, lii_measured(record->headers[i].value));
    }
    return out->status;
}

li_status li_local_log_put_record(li_local_stream *s, uint32_t partition, const li_batch_record *record,
                                  uint64_t *offset)
{
    li_batch_record r = { .size = sizeof r };
    li_status status = record ? lii_options_read(&r, sizeof r, record, "li_batch_record", NULL) : LI_E_INVALID;
    lii_stream_content content = { .key = lii_measured(r.key), .data = lii_measured(r.value) };
    lii_buf headers;

    if (status != LI_OK)
        return status;
    if (!s)
        return LI_E_NOT_FOUND;
    lii_buf_init(&headers, s->allocator);
    status = pack_topic_headers(&r, &headers);
    content.headers = lii_piece(headers.data, headers.len);
    if (status == LI_OK)
        status = topic_put(s, partition, &content, offset);
    lii_buf_fini(&headers);
    return status;
}

li_status li_local_log_revoke(li_local_stream *s, uint32_t partition, uint64_t grace_ms)
{
    lii_shard *p = partition_of(s, partition);
    lii_stream_reader *r;
    li_source_lane lane;

    if (!p)
        return LI_E_NOT_FOUND;
    memset(&lane, 0, sizeof lane);
    lane.size = sizeof lane;
    lane.id = lii_slice(p->id, LI_Z);
    pthread_mutex_lock(&s->lock);
    p->is_revoked = 1;
    for (r = s->readers; r; r = r->next) {
        uint64_t deadline_ms = 0;
        if (grace_ms)
            deadline_ms = lii_engine_steady_ms(s->engine) + grace_ms;
        r->host->post_event(r->host->host, LI_SOURCE_REVOKE, &lane, deadline_ms);
    }
    pthread_mutex_unlock(&s->lock);
    return LI_OK;
}

li_status li_local_log_assign(li_local_stream *s, uint32_t partition)
{
    lii_shard *p = partition_of(s, partition);

    if (!p)
        return LI_E_NOT_FOUND;
    pthread_mutex_lock(&s->lock);
    p->is_revoked = 0;
    lii_stream_notify_locked(s, LI_SOURCE_LANES);
    pthread_mutex_unlock(&s->lock);
    return LI_OK;
}

li_status li_local_log_get_committed(li_local_stream *s, uint32_t partition, uint64_t *offset)
{
    const lii_stream_reader *r;
    uint64_t least = UINT64_MAX;

    if (!partition_of(s, partition) || !offset)
        return LI_E_NOT_FOUND;
    pthread_mutex_lock(&s->lock);
    for (r = s->readers; r; r = r->next)
        if (r->group->committed[partition] < least)
            least = r->group->committed[partition];
    pthread_mutex_unlock(&s->lock);
    if (least == UINT64_MAX)
        return LI_E_NOT_FOUND;
    *offset = least;
    return LI_OK;
}
