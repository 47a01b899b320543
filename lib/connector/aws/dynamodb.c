/* dynamodb.c - the parts of a shard source (stream.h) that are specific to DynamoDB Streams: the requests, and the
 * format of records in events (ESM-110..113, 280, 281). */
#include "connector/aws/stream.h"
#include "base/ascii.h"

#include <stdlib.h>

static void ask_list(const lii_shard_source *s, lii_buf *body)
{
    lii_json_writer w;

    lii_json_begin(&w, body);
    lii_json_open(&w, '{');
    lii_json_member_string(&w, "StreamArn", s->arn, LI_Z);
    if (s->page.len > 0)
        lii_json_member_string(&w, "ExclusiveStartShardId", s->page.data, s->page.len);
    lii_json_close(&w, '}');
}

static uint64_t created_ms(lii_json_value answer)
{
    return lii_shards_time_ms(
        lii_json_get(lii_json_get(answer, "StreamDescription", LI_Z), "CreationRequestDateTime", LI_Z));
}

static int next_shard(lii_shard_source *s, lii_json_value answer, size_t *at, lii_aws_shard *shard)
{
    lii_json_value stream = lii_json_get(answer, "StreamDescription", LI_Z);
    lii_json_value shards = lii_json_get(stream, "Shards", LI_Z);
    lii_json_value one;
    lii_json_value last = lii_json_get(stream, "LastEvaluatedShardId", LI_Z);

    if (shards.type == LII_JSON_ARRAY && lii_json_next(shards, at, NULL, &one)) {
        lii_json_copy_whole(lii_json_get(one, "ShardId", LI_Z), shard->id, sizeof shard->id);
        lii_json_copy_whole(lii_json_get(one, "ParentShardId", LI_Z), shard->parents[0], sizeof shard->parents[0]);
        shard->is_closed =
            lii_json_get(lii_json_get(one, "SequenceNumberRange", LI_Z), "EndingSequenceNumber", LI_Z).type ==
            LII_JSON_STRING;
        return 1;
    }
    lii_shards_keep(&s->page, last);
    return 0;
}

/* It knows no times: what is older than the position is left out when it comes. */
static void ask_iterator(const lii_aws_shard *shard, lii_buf *body)
{
    int has_record = shard->cursor[0] && shard->cursor[0] != '@';
    const char *type = "TRIM_HORIZON";
    lii_json_writer w;

    if (shard->is_latest)
        type = "LATEST";
    else if (has_record)
        type = "AFTER_SEQUENCE_NUMBER";
    lii_json_begin(&w, body);
    lii_json_open(&w, '{');
    lii_json_member_string(&w, "StreamArn", shard->source->arn, LI_Z);
    lii_json_member_string(&w, "ShardId", shard->id, LI_Z);
    lii_json_member_string(&w, "ShardIteratorType", type, LI_Z);
    if (!shard->is_latest && has_record)
        lii_json_member_string(&w, "SequenceNumber", shard->cursor, LI_Z);
    lii_json_close(&w, '}');
}

/* Copies the record's "dynamodb" object, with ApproximateCreationDateTime rounded down to whole seconds (ESM-111). */
static void write_change(lii_buf *out, lii_json_value change, uint64_t time_ms)
{
    lii_json_value name, value;
    int is_first = 1;
    size_t at = 0;

    lii_buf_add_byte(out, '{');
    while (lii_json_next(change, &at, &name, &value)) {
        if (!is_first)
            lii_buf_add_byte(out, ',');
        is_first = 0;
        lii_buf_add(out, name.ptr, name.len);
        lii_buf_add_byte(out, ':');
        if (lii_json_text_is(name, "ApproximateCreationDateTime", LI_Z))
            lii_buf_addf(out, "%llu.0", (unsigned long long)(time_ms / 1000));
        else
            lii_buf_add(out, value.ptr, value.len);
    }
    lii_buf_add_byte(out, '}');
}

/* Writes the userIdentity of a TTL deletion. The service sends {"PrincipalId":…,"Type":…}, but in the event these names
 * begin with a lowercase letter. */
static void write_identity(lii_buf *out, lii_json_value identity)
{
    lii_json_value name, value;
    size_t at = 0;
    size_t begin = out->len;

    while (lii_json_next(identity, &at, &name, &value)) {
        char initial = lii_ascii_to_lower(name.ptr[1]);

        lii_buf_add_z(out, out->len == begin ? "{\"" : ",\"");
        lii_buf_add_byte(out, initial);
        lii_buf_add(out, name.ptr + 2, name.len - 2);
        lii_buf_add_byte(out, ':');
        lii_buf_add(out, value.ptr, value.len);
    }
    lii_buf_add_z(out, out->len == begin ? "{}" : "}");
}

static li_status write_record(const lii_shard_source *s, const lii_aws_shard *shard, lii_json_value record,
                              lii_buf *out, lii_shards_record *r)
{
    lii_json_value change = lii_json_get(record, "dynamodb", LI_Z);
    lii_json_value sequence = lii_json_get(change, "SequenceNumber", LI_Z);
    lii_json_value keys = lii_json_get(change, "Keys", LI_Z);
    lii_json_value name, value;
    size_t at = out->len;
    size_t next = 0;

    (void)shard;
    if (record.type != LII_JSON_OBJECT || change.type == LII_JSON_ARRAY) /* every member of a record is optional */
        return LI_E_JSON;
    r->arrival_ms = lii_shards_arrival_ms(lii_json_get(change, "ApproximateCreationDateTime", LI_Z));
    lii_buf_add_byte(out, '{');
    while (lii_json_next(record, &next, &name, &value)) {
        if (lii_json_text_is(name, "dynamodb", LI_Z) || lii_json_text_is(name, "eventSourceARN", LI_Z))
            continue;
        lii_buf_add(out, name.ptr, name.len);
        lii_buf_add_byte(out, ':');
        if (lii_json_text_is(name, "userIdentity", LI_Z) && value.type == LII_JSON_OBJECT)
            write_identity(out, value);
        else
            lii_buf_add(out, value.ptr, value.len);
        lii_buf_add_byte(out, ',');
    }
    r->data_at = out->len - at;
    lii_buf_add_z(out, "\"dynamodb\":");
    r->data.ptr = (const char *)(uintptr_t)out->len;
    write_change(out, change, r->arrival_ms);
    r->data.len = out->len - (uintptr_t)r->data.ptr;
    lii_buf_add_byte(out, ',');
    r->data_end = out->len - at;
    lii_buf_addf(out, "\"eventSourceARN\":\"%s\"}", s->arn);
    r->len = out->len - at;
    r->sequence = lii_slice((const char *)(uintptr_t)out->len, 0);
    if (sequence.type == LII_JSON_STRING)
        r->sequence.len = sequence.len - 2;
    if (r->sequence.len > 0)
        lii_buf_add(out, sequence.ptr + 1, r->sequence.len);
    r->key = lii_slice((const char *)(uintptr_t)out->len, 0);
    if (keys.type == LII_JSON_OBJECT)
        r->key.len = keys.len;
    lii_buf_add(out, keys.ptr, r->key.len);
    return out->status;
}

static li_status view(void *self, const li_item *item, const li_writer *out, li_slice data[2])
{
    const lii_shards_record *r = item->internal;
    li_status status = out->write(out->self, r->json, r->data_at);

    (void)self;
    data[0] = r->data;
    if (status != LI_OK)
        return status;
    return out->write(out->self, r->json + r->data_end, r->len - r->data_end);
}

static li_status describe(void *self, const li_source_lane *lane, const li_item *const *items, size_t n,
                          const li_writer *out)
{
    return lii_shards_describe(self, lane, items, n, 0, out);
}

static const li_source_data filtered = { sizeof filtered, { "dynamodb", NULL }, LI_FILTER_OBJECT, 0u };

static const li_source_traits traits = { .size = sizeof traits,
                                         .batch_info = "DDBStreamBatchInfo",
                                         .features = LI_TRAIT_KEEPS | LI_TRAIT_LIMITS | LI_TRAIT_PARALLEL,
                                         .positions = 1u << LI_POSITION_LATEST | 1u << LI_POSITION_TRIM_HORIZON,
                                         .fetch_max = 1000,
                                         .window_from = LI_WINDOW_FROM_ANSWER };

static const li_source_ops ops = { LII_SHARDS_METHODS, .name = "dynamodb", .data = &filtered,
                                   .view = view,       .traits = &traits,  .describe = describe };

const lii_shards_service lii_dynamodb = { .ops = &ops,
                                          .type = "application/x-amz-json-1.0",
                                          .list = "DynamoDBStreams_20120810.DescribeStream",
                                          .iterator = "DynamoDBStreams_20120810.GetShardIterator",
                                          .records = "DynamoDBStreams_20120810.GetRecords",
                                          .at_once = 1000,
                                          .has_optional_records = 1,
                                          .ask_list = ask_list,
                                          .created_ms = created_ms,
                                          .next_shard = next_shard,
                                          .ask_iterator = ask_iterator,
                                          .write = write_record };
