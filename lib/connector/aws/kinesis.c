/* kinesis.c - the parts of a shard source (stream.h) that are specific to Kinesis: the requests, and the format of
 * records in events (ESM-100..109, 270). */
#include "connector/aws/stream.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/base64.h"

/* The ARN of a mapping may be that of a consumer, …:stream/NAME/consumer/NAME:TIME. */
static void name_stream(const lii_shard_source *s, lii_json_writer *w)
{
    lii_json_member_string(w, "StreamARN", s->arn, strcspn(s->arn, "/") + 1 + strlen(s->name));
}

/* Some stand-in servers know only StreamName. It is sent for the engine's own account alone, because in any other it
 * names another stream. */
static void name_stream_twice(const lii_shard_source *s, lii_json_writer *w)
{
    if (s->endpoint->engine && strcmp(s->account, li_engine_get_account(s->endpoint->engine)) == 0)
        lii_json_member_string(w, "StreamName", s->name, LI_Z);
    name_stream(s, w);
}

static uint64_t created_ms(lii_json_value answer)
{
    return lii_shards_time_ms(
        lii_json_get(lii_json_get(answer, "StreamDescriptionSummary", LI_Z), "StreamCreationTimestamp", LI_Z));
}

/* Kinesis rejects NextToken together with StreamARN or StreamName. */
static void ask_list(const lii_shard_source *s, lii_buf *body)
{
    lii_json_writer w;

    lii_json_begin(&w, body);
    lii_json_open(&w, '{');
    if (s->page.len > 0)
        lii_json_member_string(&w, "NextToken", s->page.data, s->page.len);
    else
        name_stream_twice(s, &w);
    lii_json_close(&w, '}');
}

static int next_shard(lii_shard_source *s, lii_json_value answer, size_t *at, lii_aws_shard *shard)
{
    lii_json_value shards = lii_json_get(answer, "Shards", LI_Z);
    lii_json_value one;
    lii_json_value token = lii_json_get(answer, "NextToken", LI_Z);

    if (shards.type == LII_JSON_ARRAY && lii_json_next(shards, at, NULL, &one)) {
        lii_json_copy_whole(lii_json_get(one, "ShardId", LI_Z), shard->id, sizeof shard->id);
        lii_json_copy_whole(lii_json_get(one, "ParentShardId", LI_Z), shard->parents[0], sizeof shard->parents[0]);
        lii_json_copy_whole(lii_json_get(one, "AdjacentParentShardId", LI_Z), shard->parents[1],
                            sizeof shard->parents[1]);
        shard->is_closed =
            lii_json_get(lii_json_get(one, "SequenceNumberRange", LI_Z), "EndingSequenceNumber", LI_Z).type ==
            LII_JSON_STRING;
        return 1;
    }
    lii_shards_keep(&s->page, token);
    return 0;
}

static void ask_iterator(const lii_aws_shard *shard, lii_buf *body)
{
    const char *position = shard->cursor;
    const char *type = "TRIM_HORIZON";
    lii_json_writer w;

    if (shard->is_latest)
        type = "LATEST";
    else if (position[0] == '@')
        type = "AT_TIMESTAMP";
    else if (position[0])
        type = "AFTER_SEQUENCE_NUMBER";
    lii_json_begin(&w, body);
    lii_json_open(&w, '{');
    lii_json_member_string(&w, "ShardId", shard->id, LI_Z);
    lii_json_member_string(&w, "ShardIteratorType", type, LI_Z);
    if (!shard->is_latest && position[0] == '@') {
        char seconds[40];
        uint64_t ms = strtoull(position + 1, NULL, 10);

        lii_json_key(&w, "Timestamp");
        lii_json_raw(&w, seconds,
                     (size_t)snprintf(seconds, sizeof seconds, "%llu.%03u", (unsigned long long)(ms / 1000),
                                      (unsigned)(ms % 1000)));
    } else if (!shard->is_latest && position[0]) {
        lii_json_member_string(&w, "StartingSequenceNumber", position, LI_Z);
    }
    name_stream_twice(shard->source, &w);
    lii_json_close(&w, '}');
}

/* Appends an unescaped string after the record's JSON, for filters and other readers of its fields. The result's ptr is
 * an offset in out, because the buffer may still move. */
static li_slice add_text(lii_buf *out, lii_json_value text)
{
    li_slice s = { (const char *)(uintptr_t)out->len, 0 };

    if (text.type == LII_JSON_STRING && lii_buf_reserve(out, text.len) == LI_OK) {
        s.len = lii_json_unescape(text.ptr + 1, text.len - 2, out->data + out->len);
        out->len += s.len;
    }
    return s;
}

static li_status write_record(const lii_shard_source *s, const lii_aws_shard *shard, lii_json_value record,
                              lii_buf *out, lii_shards_record *r)
{
    lii_json_value key = lii_json_get(record, "PartitionKey", LI_Z);
    lii_json_value sequence = lii_json_get(record, "SequenceNumber", LI_Z);
    lii_json_value data = lii_json_get(record, "Data", LI_Z);
    size_t at = out->len;
    size_t len;

    if (sequence.type != LII_JSON_STRING || data.type != LII_JSON_STRING)
        return LI_E_JSON;
    r->arrival_ms = lii_shards_arrival_ms(lii_json_get(record, "ApproximateArrivalTimestamp", LI_Z));
    lii_buf_add_z(out, "{\"kinesis\":{\"kinesisSchemaVersion\":\"1.0\",\"partitionKey\":");
    if (key.type == LII_JSON_STRING)
        lii_buf_add(out, key.ptr, key.len);
    else /* a stream with the AUTO distribution strategy has records without a key */
        lii_buf_add_z(out, "\"\"");
    lii_buf_add_z(out, ",\"sequenceNumber\":");
    lii_buf_add(out, sequence.ptr, sequence.len);
    r->data_at = out->len - at;
    lii_buf_add_z(out, ",\"data\":");
    lii_buf_add(out, data.ptr, data.len);
    r->data_end = out->len - at;
    lii_buf_addf(out, ",\"approximateArrivalTimestamp\":%llu.%03u", (unsigned long long)(r->arrival_ms / 1000),
                 (unsigned)(r->arrival_ms % 1000));
    r->inner_end = out->len - at;
    lii_buf_addf(out, "},\"eventSource\":\"aws:kinesis\",\"eventVersion\":\"1.0\",\"eventID\":\"%s:", shard->id);
    lii_buf_add(out, sequence.ptr + 1, sequence.len - 1);
    lii_buf_addf(
        out,
        ",\"eventName\":\"aws:kinesis:record\",\"invokeIdentityArn\":\"arn:%s:iam::%s:role/lambda-role\",\"awsRegion\":\"%s\","
        "\"eventSourceARN\":\"%s\"}",
        s->partition, s->account, s->region, s->arn);
    r->len = out->len - at;
    r->sequence = add_text(out, sequence);
    r->key = add_text(out, key);
    r->data = add_text(out, data);
    if (out->status != LI_OK || r->data.len == 0)
        return out->status;
    len = lii_base64_read(out->data + (uintptr_t)r->data.ptr, r->data.len, out->data + (uintptr_t)r->data.ptr);
    r->data.len = len == SIZE_MAX ? 0 : len;
    if (len == SIZE_MAX)
        return LI_E_JSON;
    return LI_OK;
}

/* Writes the record as filters see it: one object with the members of "kinesis", except "data", and the record's other
 * members (ESM-223). */
static li_status view(void *self, const li_item *item, const li_writer *out, li_slice data[2])
{
    static const char open[] = "{\"kinesis\":";
    const lii_shards_record *r = item->internal;
    li_status status = out->write(out->self, r->json + sizeof open - 1, r->data_at - (sizeof open - 1));

    (void)self;
    data[0] = r->data;
    if (status == LI_OK)
        status = out->write(out->self, r->json + r->data_end, r->inner_end - r->data_end);
    if (status != LI_OK)
        return status;
    return out->write(out->self, r->json + r->inner_end + 1, r->len - r->inner_end - 1);
}

static li_status describe(void *self, const li_source_lane *lane, const li_item *const *items, size_t n,
                          const li_writer *out)
{
    return lii_shards_describe(self, lane, items, n, 1, out);
}

static const li_source_data filtered = { sizeof filtered, { "data", NULL }, LI_FILTER_OBJECT, 0u };

static const li_source_traits traits = { .size = sizeof traits,
                                         .batch_info = "KinesisBatchInfo",
                                         .features = LI_TRAIT_KEEPS | LI_TRAIT_LIMITS | LI_TRAIT_PARALLEL,
                                         .positions = 1u << LI_POSITION_LATEST | 1u << LI_POSITION_TRIM_HORIZON |
                                                      1u << LI_POSITION_TIME,
                                         .fetch_max = 10000,
                                         .window_from = LI_WINDOW_FROM_ANSWER };

static const li_source_ops ops = { LII_SHARDS_METHODS, .name = "kinesis", .data = &filtered,
                                   .view = view,       .traits = &traits, .describe = describe };

const lii_shards_service lii_kinesis = { .ops = &ops,
                                         .type = "application/x-amz-json-1.1",
                                         .list = "Kinesis_20131202.ListShards",
                                         .iterator = "Kinesis_20131202.GetShardIterator",
                                         .records = "Kinesis_20131202.GetRecords",
                                         .summary = "Kinesis_20131202.DescribeStreamSummary",
                                         .at_once = 10000,
                                         .ask_list = ask_list,
                                         .created_ms = created_ms,
                                         .next_shard = next_shard,
                                         .ask_iterator = ask_iterator,
                                         .name_stream = name_stream,
                                         .write = write_record };
