/* stream.c - local streams and logs: made, filled and resharded from outside. */
#include <cjson/cJSON.h>
#include <stdio.h>

#include <lambdainvoke/sources.h>

#include "api/request.h"
#include "base/base64.h"
#include "base/format/names.h"
#include "json/document.h"

enum { SHARDS_MOST = 1000, KEY_MOST = 256, DATA_MOST = 10485760 };

/* ---- looking */

typedef struct listing {
    lii_json_writer *w;
    const char *only; /* NULL: all of the kind */
    int32_t is_log;
    uint32_t n;
} listing;

static void add_stream(void *user, const li_local_stream_info *info)
{
    listing *l = user;

    if (info->is_log != l->is_log || lii_arn_is_of(info->arn, LI_Z, "dynamodb") ||
        (l->only && strcmp(l->only, info->name) != 0))
        return;
    l->n++;
    lii_json_open(l->w, '{');
    lii_json_member_string(l->w, "Name", info->name, LI_Z);
    lii_json_member_string(l->w, "Arn", info->arn, LI_Z);
    lii_json_member_u64(l->w, info->is_log ? "Partitions" : "Shards", info->n_shards);
    lii_json_member_u64(l->w, "Records", info->n_records);
    lii_json_member_u64(l->w, "Bytes", info->n_bytes);
    lii_json_close(l->w, '}');
}

static void list(lii_request *request, const char *name, int is_log)
{
    lii_json_writer w;
    listing l = { &w, NULL, is_log, 0u };

    lii_reply_list(request, &w, name);
    li_local_stream_each(request->engine, add_stream, &l);
    lii_reply_list_end(request, &w);
}

static void list_streams(lii_request *request)
{
    list(request, "Streams", 0);
}

static void list_logs(lii_request *request)
{
    list(request, "Logs", 1);
}

/* ---- making */

static int is_log_of(const li_local_stream *stream)
{
    return lii_arn_is_of(li_local_stream_get_arn(stream), LI_Z, "kafka");
}

/* shards 0: as many as it had last. A stream of the other kind that has the name is a conflict. NULL: answered. */
static li_local_stream *make(lii_request *request, int is_log, uint32_t shards, int *is_new)
{
    li_local_stream_options options = LI_LOCAL_STREAM_OPTIONS_INIT;
    li_error err = LI_ERROR_INIT;
    li_local_stream *stream = NULL;
    li_status status;

    options.name = request->parts[0];
    options.n_shards = shards;
    if (is_log)
        status = li_local_log_new(request->engine, &options, &stream, &err);
    else
        status = li_local_stream_new(request->engine, &options, &stream, &err);
    *is_new = status == LI_OK;
    if (stream && is_log_of(stream) == is_log)
        return stream;
    if (stream)
        lii_reply_error(request, 409, "ResourceConflictException", "User", "%s already exists as a local %s",
                        options.name.ptr, is_log ? "stream" : "log");
    else
        lii_reply_plain(request, status, &err);
    return NULL;
}

static void put(lii_request *request, const char *member, int is_log)
{
    li_local_stream *stream;
    int64_t shards = 0;
    lii_json_writer w;
    listing l = { &w, request->parts[0].ptr, is_log, 0u };
    char members[40];
    cJSON *body;
    int is_new, is_given;

    snprintf(members, sizeof members, "%s:w", member);
    body = lii_body_of(request, members);
    if (!body)
        return;
    is_given = lii_body_number(request, body, member, 1, SHARDS_MOST, &shards);
    cJSON_Delete(body);
    if (is_given < 0)
        return;
    stream = make(request, is_log, (uint32_t)shards, &is_new);
    if (!stream)
        return;
    lii_json_begin(&w, &request->out);
    li_local_stream_each(request->engine, add_stream, &l);
    lii_reply(request, is_new ? 201 : 200);
}

static void put_stream(lii_request *request)
{
    put(request, "ShardCount", 0);
}

static void put_log(lii_request *request)
{
    put(request, "PartitionCount", 1);
}

/* One that is not there appears when it is first used. NULL: answered. */
static li_local_stream *find(lii_request *request, int is_log)
{
    li_local_stream *stream = NULL;
    int64_t is_on = 0;
    int is_new;

    li_config_get(request->engine, "local_queues.auto", &is_on);
    if (is_on)
        return make(request, is_log, 0, &is_new);
    if (li_local_stream_get(request->engine, request->parts[0].ptr, request->parts[0].len, &stream) == LI_OK &&
        is_log_of(stream) == is_log)
        return stream;
    lii_reply_error(request, 404, "ResourceNotFoundException", "User", "There is no local %s %s",
                    is_log ? "log" : "stream", request->parts[0].ptr);
    return NULL;
}

/* ---- records: as PutRecord and PutRecords have them; any other body is itself the record */

static int wrong(lii_request *request, const char *why)
{
    lii_reply_error(request, 400, "InvalidParameterValueException", "User", "%s", why);
    return -1;
}

static const char too_large[] =
    "A record and its key must be at most 10 MiB, and must fit into limits.local_stream_bytes.";
static const char full[] =
    "The stream or topic is full of unread records. Retry when its mappings have caught up, or raise limits.local_stream_bytes.";

static int refuse_record(lii_request *request, li_status status)
{
    lii_buf_clear(&request->out);
    if (status == LI_E_TOO_LARGE)
        return wrong(request, too_large);
    if (status == LI_E_FULL)
        lii_reply_error(request, 429, "TooManyRequestsException", "User", "%s", full);
    else
        lii_reply_plain(request, status, NULL);
    return -1;
}

/* Base64 of a text, in its place. -1: answered. */
static int decode(lii_request *request, const cJSON *text, li_slice *bytes)
{
    size_t len;

    if (!cJSON_IsString(text))
        return wrong(request, "Data must be a base64-encoded string.");
    len = lii_base64_read(text->valuestring, strlen(text->valuestring), text->valuestring);
    if (len == SIZE_MAX)
        return wrong(request, "Data is not valid base64.");
    *bytes = lii_slice(text->valuestring, len);
    return 0;
}

static int put_record(lii_request *request, li_local_stream *stream, lii_json_writer *w, li_slice key, li_slice data)
{
    char sequence[24];
    li_status status = li_local_stream_put(stream, key.ptr, key.len, data.ptr, data.len, sequence);

    if (status == LI_E_VALIDATION)
        return wrong(request, "PartitionKey must have 1 to 256 characters.");
    if (status != LI_OK)
        return refuse_record(request, status);
    lii_json_open(w, '{');
    lii_json_member_string(w, "SequenceNumber", sequence, LI_Z);
    lii_json_close(w, '}');
    return 0;
}

static int put_one(lii_request *request, li_local_stream *stream, lii_json_writer *w, const cJSON *record)
{
    li_slice data;
    li_slice key = lii_measured(lii_body_text(record, "PartitionKey"));

    if (decode(request, cJSON_GetObjectItemCaseSensitive(record, "Data"), &data) != 0 ||
        put_record(request, stream, w, key, data) != 0)
        return -1;
    return 0;
}

/* All of them are right, or none is put. Data is bytes from here on, as many as the number beside it says. */
static int check_all(lii_request *request, const cJSON *records)
{
    const cJSON *record;
    li_slice bytes;
    cJSON *data;
    size_t n;

    cJSON_ArrayForEach(record, records) {
        n = lii_measured(lii_body_text(record, "PartitionKey")).len;
        data = cJSON_GetObjectItemCaseSensitive(record, "Data");
        if (n < 1 || n > KEY_MOST)
            return wrong(request, "PartitionKey must have 1 to 256 characters.");
        if (decode(request, data, &bytes) != 0)
            return -1;
        if (bytes.len > DATA_MOST)
            return wrong(request, too_large);
        data->valuedouble = (double)bytes.len;
    }
    return 0;
}

/* As in PutRecords, each record has a result of its own. All records after a refused one are refused too, so that a
 * retry keeps their order. If none was put, the request fails. */
static int put_all(lii_request *request, li_local_stream *stream, lii_json_writer *w, const cJSON *records)
{
    li_status status = LI_OK;
    uint64_t n_failed = 0;
    const cJSON *record;
    char sequence[24];
    lii_buf results;

    if (check_all(request, records) != 0)
        return -1;
    lii_buf_init(&results, &lii_malloc_allocator);
    lii_json_begin(w, &results);
    cJSON_ArrayForEach(record, records) {
        const cJSON *data = cJSON_GetObjectItemCaseSensitive(record, "Data");
        li_slice key = lii_body_text(record, "PartitionKey");

        if (status == LI_OK)
            status =
                li_local_stream_put(stream, key.ptr, key.len, data->valuestring, (size_t)data->valuedouble, sequence);
        if (status != LI_OK && record == records->child)
            return refuse_record(request, status);
        lii_json_open(w, '{');
        if (status == LI_OK) {
            lii_json_member_string(w, "SequenceNumber", sequence, LI_Z);
        } else {
            n_failed++;
            if (status == LI_E_FULL) {
                lii_json_member_string(w, "ErrorCode", "ProvisionedThroughputExceededException", LI_Z);
                lii_json_member_string(w, "ErrorMessage", full, LI_Z);
            } else {
                lii_json_member_string(w, "ErrorCode", "InternalFailure", LI_Z);
                lii_json_member_string(w, "ErrorMessage", li_strerror(status), LI_Z);
            }
        }
        lii_json_close(w, '}');
    }
    lii_buf_addf(&request->out, "{\"FailedRecordCount\":%llu,\"Records\":[", (unsigned long long)n_failed);
    lii_buf_add(&request->out, results.data, results.len);
    lii_buf_add_z(&request->out, "]}");
    status = results.status;
    lii_buf_fini(&results);
    if (status != LI_OK)
        return refuse_record(request, status);
    return 0;
}

/* Sets *object to the body if that describes records, and to NULL if the body is itself a record. Returns -1 after
 * responding that memory ran out. */
static int read_records(lii_request *request, cJSON **object)
{
    li_slice body = request->given.body;
    cJSON *document;

    *object = NULL;
    if (body.len == 0 || body.ptr[0] != '{')
        return 0;
    if (lii_doc_parse(body.ptr, body.len, &document) == LI_E_NOMEM) {
        lii_reply_error(request, 500, "ServiceException", "Service", "out of memory");
        return -1;
    }
    if (cJSON_HasObjectItem(document, "Data") || cJSON_HasObjectItem(document, "Records") ||
        cJSON_HasObjectItem(document, "Value"))
        *object = document;
    else
        cJSON_Delete(document);
    return 0;
}

static void put_stream_records(lii_request *request)
{
    li_local_stream *stream = find(request, 0);
    cJSON *body;
    const cJSON *records;
    lii_json_writer w;
    char key[257] = "";
    int failed;

    if (!stream || read_records(request, &body) != 0)
        return;
    records = cJSON_GetObjectItemCaseSensitive(body, "Records");
    lii_json_begin(&w, &request->out);
    if (cJSON_IsArray(records))
        failed = put_all(request, stream, &w, records);
    else if (cJSON_HasObjectItem(body, "Data"))
        failed = put_one(request, stream, &w, body);
    else if (lii_request_query(request, "key", key, sizeof key) < 0)
        failed = wrong(request, "The key is too long, or cannot be decoded.");
    else
        failed = put_record(request, stream, &w, key[0] ? li_z(key) : LII_S("0"), request->given.body);
    cJSON_Delete(body);
    if (!failed)
        lii_reply(request, 200);
}

static int is_log_record(lii_request *request, const cJSON *body)
{
    const cJSON *key = cJSON_GetObjectItemCaseSensitive(body, "Key");
    const cJSON *value = cJSON_GetObjectItemCaseSensitive(body, "Value");
    const cJSON *partition = cJSON_GetObjectItemCaseSensitive(body, "Partition");
    int is_key_valid = !key || cJSON_IsNull(key) || cJSON_IsString(key);
    int is_value_valid = cJSON_IsNull(value) || cJSON_IsString(value);

    if (is_key_valid && is_value_valid && (!partition || cJSON_IsNumber(partition)))
        return 1;
    wrong(request, "The Key and Value of a record must be strings or null, and its Partition must be a number.");
    return 0;
}

/* {"Partition":N,"Key":text,"Value":text}: an absent key or value is a null; any other body is the value of a record in
 * partition 0. */
static void put_log_record(lii_request *request)
{
    li_local_stream *log = find(request, 1);
    cJSON *body;
    li_slice key = { NULL, 0 };
    li_slice value = request->given.body;
    int64_t partition = 0;
    uint64_t offset = 0;
    li_status status;

    if (!log || read_records(request, &body) != 0)
        return;
    if (cJSON_HasObjectItem(body, "Value")) {
        key = lii_measured(lii_body_text(body, "Key"));
        value = lii_measured(lii_body_text(body, "Value"));
        if (!is_log_record(request, body) ||
            lii_body_number(request, body, "Partition", 0, SHARDS_MOST - 1, &partition) < 0) {
            cJSON_Delete(body);
            return;
        }
    }
    status = li_local_log_put(log, (uint32_t)partition, key.ptr, key.len, value.ptr, value.len, &offset);
    cJSON_Delete(body);
    if (status == LI_E_NOT_FOUND)
        lii_reply_error(request, 404, "ResourceNotFoundException", "User", "The topic has no partition %d",
                        (int)partition);
    else if (status != LI_OK)
        refuse_record(request, status);
    if (status != LI_OK)
        return;
    lii_buf_addf(&request->out, "{\"Partition\":%d,\"Offset\":%llu}", (int)partition, (unsigned long long)offset);
    lii_reply(request, 200);
}

/* ---- shards */

static void reshard(lii_request *request, int is_merge)
{
    li_local_stream *stream = find(request, 0);
    cJSON *body = NULL;
    int64_t shard = 0;
    int64_t neighbour = 0;
    li_status status;
    int got;

    if (stream)
        body = lii_body_of(request, "Shard:w Neighbour:w");
    if (!body)
        return;
    got = lii_body_number(request, body, "Shard", 0, SHARDS_MOST - 1, &shard);
    if (got >= 0)
        got = lii_body_number(request, body, "Neighbour", 0, SHARDS_MOST - 1, &neighbour);
    cJSON_Delete(body);
    if (got < 0)
        return;
    if (is_merge)
        status = li_local_stream_merge(stream, (uint32_t)shard, (uint32_t)neighbour);
    else
        status = li_local_stream_split(stream, (uint32_t)shard);
    if (status == LI_OK)
        lii_reply_empty(request, 204);
    else if (status == LI_E_INVALID)
        wrong(request,
              "Only adjacent shards can be merged, and only a shard with more than one hash key can be split.");
    else if (status == LI_E_NOT_FOUND)
        wrong(request, "The shard does not exist or is closed.");
    else
        lii_reply_plain(request, status, NULL);
}

static void split_shard(lii_request *request)
{
    reshard(request, 0);
}

static void merge_shards(lii_request *request)
{
    reshard(request, 1);
}

const lii_route lii_stream_routes[] = {
    { "GET", "/_lambdainvoke/streams", "streams", list_streams, LII_DOCUMENT, LII_ADMIN },
    { "PUT", "/_lambdainvoke/streams/{}", "streams", put_stream, LII_DOCUMENT, LII_ADMIN },
    { "POST", "/_lambdainvoke/streams/{}/records", "records", put_stream_records, 16 * LII_DOCUMENT, LII_ADMIN },
    { "POST", "/_lambdainvoke/streams/{}/split", "shards", split_shard, LII_DOCUMENT, LII_ADMIN },
    { "POST", "/_lambdainvoke/streams/{}/merge", "shards", merge_shards, LII_DOCUMENT, LII_ADMIN },
    { "GET", "/_lambdainvoke/logs", "logs", list_logs, LII_DOCUMENT, LII_ADMIN },
    { "PUT", "/_lambdainvoke/logs/{}", "logs", put_log, LII_DOCUMENT, LII_ADMIN },
    { "POST", "/_lambdainvoke/logs/{}/records", "records", put_log_record, 16 * LII_DOCUMENT, LII_ADMIN },
    LII_ROUTES_END
};
