/* event.c - writes Kafka records in the format of Lambda's events (ESM-140..142, 150, 204). */
#include <stdio.h>

#include "connector/kafka/kafka.h"
#include "json/write.h"

/* Upper bounds for sizes in an event. One byte of a header takes at most ESCAPED characters in its name ("\u0001"), and
 * NUMBERED in its value ("-128,"). */
enum { RECORD_FIXED = 190, PARTITION_FIXED = 24, ESCAPED = 6, NUMBERED = 5 };

static int32_t partition_of(const li_item *item)
{
    return ((const lii_kafka_record *)item->internal)->partition;
}

static size_t digits_of(size_t len)
{
    return (len + 2) / 3 * 4;
}

size_t lii_kafka_headers_size(const lii_kafka_record *record)
{
    size_t size = 0;

    for (size_t i = 0; i < record->n_headers; i++)
        size += record->headers[i].name.len * ESCAPED + record->headers[i].value.len * NUMBERED + 12;
    return size;
}

size_t lii_kafka_size(void *self, const li_item *item)
{
    return RECORD_FIXED + ((const lii_kafka *)self)->subscription.longest + digits_of(item->group.len) +
           digits_of(item->data_len) + ((const lii_kafka_record *)item->internal)->size;
}

static char *put(char *at, const void *data, size_t len)
{
    return (char *)memcpy(at, data, len) + len;
}

#define PUT(at, text) put(at, text, sizeof(text) - 1)

static char *put_bytes(char *at, const void *data, size_t len)
{
    *at++ = '"';
    at = lii_kafka_digits(at, data, len);
    *at++ = '"';
    return at;
}

static char *put_number(char *at, int64_t number)
{
    uint64_t rest = number < 0 ? 0 - (uint64_t)number : (uint64_t)number;
    char digits[20];
    char *digit = digits + sizeof digits;

    do
        *--digit = (char)('0' + rest % 10);
    while ((rest /= 10) > 0);
    if (number < 0)
        *at++ = '-';
    return put(at, digit, (size_t)(digits + sizeof digits - digit));
}

/* The bytes of a header are signed numbers, as in Java (ESM-141). */
static void write_headers(lii_buf *out, const lii_kafka_record *record)
{
    lii_json_writer w;

    lii_json_begin(&w, out);
    lii_json_open(&w, '[');
    for (size_t i = 0; i < record->n_headers; i++) {
        const li_record_attribute *header = &record->headers[i];

        lii_json_open(&w, '{');
        lii_json_key_text(&w, header->name.ptr, header->name.len);
        lii_json_open(&w, '[');
        for (size_t k = 0; k < header->value.len; k++)
            lii_json_int(&w, ((const signed char *)header->value.ptr)[k]);
        lii_json_close(&w, ']');
        lii_json_close(&w, '}');
    }
    lii_json_close(&w, ']');
}

/* Caches in k->head the JSON before a record's offset, which is the same for all records of a partition. */
static li_status prepare_head(lii_kafka *k, const lii_kafka_record *record)
{
    lii_json_writer w;

    if (k->head_topic == record->topic && k->head_partition == record->partition)
        return LI_OK;
    lii_buf_clear(&k->head);
    lii_json_begin(&w, &k->head);
    lii_json_open(&w, '{');
    lii_json_member_string(&w, "topic", record->topic->name, LI_Z);
    lii_json_member_u64(&w, "partition", (uint64_t)record->partition);
    lii_json_key(&w, "offset");
    k->head_partition = record->partition;
    k->head_topic = k->head.status == LI_OK ? record->topic : NULL;
    return k->head.status;
}

/* A missing key or value is left out (ESM-140). with_data is 0 for filters, which get both as they were sent. */
static void write_record(lii_kafka *k, lii_buf *out, const li_item *item, int with_data)
{
    const lii_kafka_record *record = item->internal;
    char *at;

    if (prepare_head(k, record) != LI_OK)
        out->status = LI_E_NOMEM;
    if (lii_buf_reserve(out, k->head.len + lii_kafka_size(k, item)) != LI_OK)
        return;
    at = put(out->data + out->len, k->head.data, k->head.len);
    at = put(at, item->sequence.ptr, item->sequence.len);
    at = PUT(at, ",\"timestamp\":");
    at = put_number(at, record->timestamp);
    if (record->is_append_time)
        at = PUT(at, ",\"timestampType\":\"LOG_APPEND_TIME\"");
    else
        at = PUT(at, ",\"timestampType\":\"CREATE_TIME\"");
    if (with_data && item->group.ptr) {
        at = PUT(at, ",\"key\":");
        at = put_bytes(at, item->group.ptr, item->group.len);
    }
    if (with_data && item->data) {
        at = PUT(at, ",\"value\":");
        at = put_bytes(at, item->data, item->data_len);
    }
    at = PUT(at, ",\"headers\":");
    if (record->n_headers == 0)
        at = PUT(at, "[]}");
    out->len = (size_t)(at - out->data);
    if (record->n_headers > 0) {
        write_headers(out, record);
        lii_buf_add_byte(out, '}');
    }
}

static void write_cluster(const lii_kafka *k, lii_json_writer *w)
{
    if (k->cluster_arn)
        lii_json_member_string(w, "eventSourceArn", k->cluster_arn, LI_Z);
    lii_json_member_string(w, "bootstrapServers", k->servers, LI_Z);
}

static li_status flush(lii_buf *text, const li_writer *out)
{
    li_status status = text->status;

    if (status == LI_OK)
        status = out->write(out->self, text->data, text->len);

    lii_buf_clear(text);
    return status;
}

/* The items of one partition must be adjacent. With no items, the event gets the longest possible topic-partition key,
 * so that a size which is measured from it is never too small. */
li_status lii_kafka_encode(void *self, const li_item *const *items, size_t n, const li_writer *out)
{
    lii_kafka *k = self;
    lii_buf *text = &k->text;
    lii_json_writer w;
    li_status status = LI_OK;
    const lii_kafka_record *previous = NULL;
    size_t i;

    lii_buf_clear(text);
    lii_json_begin(&w, text);
    lii_json_open(&w, '{');
    lii_json_member_string(&w, "eventSource", k->cluster_arn ? "aws:kafka" : "SelfManagedKafka", LI_Z);
    write_cluster(k, &w);
    lii_buf_add_z(text, ",\"records\":{");
    if (n == 0)
        lii_buf_addf(text, "\"%*s-%d\":[]", (int)k->subscription.longest, k->subscription.topics[0].name, INT32_MAX);
    for (i = 0; status == LI_OK && i < n; i++) {
        const lii_kafka_record *r = items[i]->internal;

        if (previous && previous->topic == r->topic && previous->partition == r->partition)
            lii_buf_add_byte(text, ',');
        else
            lii_buf_addf(text, "%s\"%s-%d\":[", i ? "]," : "", r->topic->name, r->partition);
        previous = r;
        write_record(k, text, items[i], 1);
        status = flush(text, out);
    }
    lii_buf_add_z(text, n ? "]}}" : "}}");
    if (status != LI_OK)
        return status;
    return flush(text, out);
}

li_status lii_kafka_view(void *self, const li_item *item, const li_writer *out, li_slice data[2])
{
    lii_kafka *k = self;

    lii_buf_clear(&k->text);
    write_record(k, &k->text, item, 0);
    data[0] = item->group;
    data[1] = lii_slice(item->data, item->data_len);
    return flush(&k->text, out);
}

/* Only ordinary mappings have failure records, and they read one topic. */
li_status lii_kafka_describe(void *self, const li_source_lane *lane, const li_item *const *items, size_t n,
                             const li_writer *out)
{
    lii_kafka *k = self;
    lii_json_writer w;
    uint64_t size = strlen(k->servers) + k->subscription.longest + PARTITION_FIXED;
    size_t i;

    (void)lane;
    for (i = 0; i < n; i++)
        size += lii_kafka_size(k, items[i]);
    lii_buf_clear(&k->text);
    lii_json_begin(&w, &k->text);
    lii_json_member_u64(&w, "batchSize", n);
    write_cluster(k, &w);
    lii_json_member_u64(&w, "payloadSize", size);
    lii_log_describe(&w, k->subscription.topics[0].name, partition_of, items, n);
    return flush(&k->text, out);
}
