/* streams.c - copies the records of the emulator's DynamoDB streams to the engine's, after each write that the bridge
 * observes.
 *
 * A shard's position is the sequence number of its last record, and each read begins with a new iterator. An iterator
 * expires, and one of moto's sees no further record after a transaction has been cancelled. */
#include <lambdainvoke/sources.h>

#include "base/slice.h"
#include "json/scan.h"
#include "template/bridge/bridge.h"

enum { CREATION_POLL_MS = 10, CREATION_POLLS_MAX = 3000 };

static const char *get_table_name(const lii_bridge_job *job)
{
    return lii_member_text(job->state, "Table");
}

static li_status refuse_json(const lii_bridge_job *job, li_error *err)
{
    return lii_error(err, LI_E_IO, LI_DETAIL_NONE, NULL, "the emulator's response to %s is not valid", job->operation);
}

/* The caller deletes *output. */
static li_status parse_response(const lii_bridge_job *job, int status, const char *body, cJSON **output, li_error *err)
{
    li_status result = lii_bridge_judge(job, status, body, err);

    *output = NULL;
    if (result != LI_OK)
        return LI_E_IO;
    result = lii_doc_parse(body, strlen(body), output);
    return result == LI_E_JSON ? refuse_json(job, err) : result;
}

/* ---- reading a shard. The job's state has Table and Shard, and IsSkipping while records are skipped. */

static cJSON *find_shard(const lii_bridge *b, const lii_bridge_job *job)
{
    const cJSON *shards = lii_member(lii_json_map_get(b->tables, get_table_name(job)), "Shards");

    return lii_member(shards, lii_member_text(job->state, "Shard"));
}

static li_slice get_image(lii_json_value change, const char *name)
{
    lii_json_value image = lii_json_get(change, name, LI_Z);

    if (image.type != LII_JSON_OBJECT)
        image = lii_json_get(change, "Keys", LI_Z);
    return lii_piece(image.ptr, image.len);
}

/* The engine tells the kind of a change by its images, so the keys stand in for one that the record lacks. */
static li_status put_change(li_local_stream *stream, lii_json_value record, li_error *err)
{
    lii_json_value name = lii_json_get(record, "eventName", LI_Z);
    lii_json_value members = lii_json_get(record, "dynamodb", LI_Z);
    li_local_change change = LI_LOCAL_CHANGE_INIT;

    change.keys = get_image(members, "Keys");
    if (!lii_json_text_is(name, "REMOVE", LI_Z))
        change.new_image = get_image(members, "NewImage");
    if (!lii_json_text_is(name, "INSERT", LI_Z))
        change.old_image = get_image(members, "OldImage");
    return li_local_table_put(stream, &change, err);
}

typedef struct record_copy {
    li_local_stream *stream;
    li_error *err;
} record_copy;

static li_status put_changes(void *self, const char *text, size_t len)
{
    const record_copy *copy = self;
    lii_json_value records = lii_json_root(text, len);
    lii_json_value record;
    li_status status = LI_OK;
    size_t at = 0;

    while (status == LI_OK && lii_json_next(records, &at, NULL, &record))
        status = put_change(copy->stream, record, copy->err);
    return status;
}

static li_status copy_records(const lii_bridge *b, const lii_bridge_job *job, lii_json_value records, li_error *err)
{
    record_copy copy = { NULL, err };
    const li_writer writer = { put_changes, &copy };
    li_status status = li_local_table_get(b->engine, get_table_name(job), LI_Z, &copy.stream);

    if (status != LI_OK)
        return status;
    return li_private_moto_correct_records(records.ptr, records.len, &writer);
}

/* Returns 0 if there is no record. */
static int find_last_sequence(lii_json_value records, char *sequence, size_t size)
{
    lii_json_value number = { NULL, 0, LII_JSON_NONE };
    lii_json_value record;
    size_t at = 0;

    while (records.type == LII_JSON_ARRAY && lii_json_next(records, &at, NULL, &record))
        number = lii_json_get(lii_json_get(record, "dynamodb", LI_Z), "SequenceNumber", LI_Z);
    if (number.type != LII_JSON_STRING)
        return 0;
    snprintf(sequence, size, "%.*s", (int)number.len - 2, number.ptr + 1);
    return 1;
}

static li_status take_records(lii_bridge *b, lii_bridge_job *job, int status, const char *body, li_error *err);

static li_status ask_for_records(lii_bridge *b, lii_bridge_job *job, const char *iterator)
{
    if (!iterator[0]) /* the shard has ended */
        return LI_OK;
    return lii_bridge_ask(b, job, "dynamodbstreams", "GetRecords", lii_doc_object_with("ShardIterator", iterator),
                          take_records);
}

/* The records are read from the text, because cJSON would cut a string at a NUL character. */
static li_status take_page(lii_bridge *b, lii_bridge_job *job, const char *body, const char *next, li_error *err)
{
    cJSON *shard = find_shard(b, job);
    lii_json_value records;
    li_status status = LI_OK;
    char sequence[160];

    if (lii_json_check(body, strlen(body), LII_JSON_DEPTH, NULL) != 0)
        return refuse_json(job, err);
    records = lii_json_get(lii_json_root(body, strlen(body)), "Records", LI_Z);
    if (!shard || !find_last_sequence(records, sequence, sizeof sequence))
        return LI_OK;
    lii_entry_set(shard, "Sequence", sequence);
    if (!lii_doc_is_complete(shard))
        return LI_E_NOMEM;
    if (!lii_member(job->state, "IsSkipping"))
        status = copy_records(b, job, records, err);
    return status == LI_OK ? ask_for_records(b, job, next) : status;
}

static li_status take_records(lii_bridge *b, lii_bridge_job *job, int status, const char *body, li_error *err)
{
    cJSON *output;
    li_status result = parse_response(job, status, body, &output, err);

    if (result == LI_OK)
        result = take_page(b, job, body, lii_member_text(output, "NextShardIterator"), err);
    cJSON_Delete(output);
    return result;
}

static li_status take_iterator(lii_bridge *b, lii_bridge_job *job, int status, const char *body, li_error *err)
{
    cJSON *output;
    li_status result = parse_response(job, status, body, &output, err);

    if (result == LI_OK)
        result = ask_for_records(b, job, lii_member_text(output, "ShardIterator"));
    cJSON_Delete(output);
    return result;
}

static li_status read_shard(lii_bridge *b, const cJSON *table, const cJSON *shard, int is_skipping)
{
    const char *sequence = lii_member_text(shard, "Sequence");
    lii_bridge_job *job = lii_bridge_add_job(b);
    cJSON *input;

    if (!job)
        return LI_E_NOMEM;
    lii_doc_add_string(job->state, "Table", table->string);
    lii_doc_add_string(job->state, "Shard", shard->string);
    if (is_skipping)
        lii_doc_add_bool(job->state, "IsSkipping", 1);
    if (!lii_doc_is_complete(job->state))
        return LI_E_NOMEM;
    input = lii_doc_object_with("StreamArn", lii_member_text(table, "StreamArn"));
    lii_doc_add_string(input, "ShardId", shard->string);
    lii_doc_add_string(input, "ShardIteratorType", sequence[0] ? "AFTER_SEQUENCE_NUMBER" : "TRIM_HORIZON");
    if (sequence[0])
        lii_doc_add_string(input, "SequenceNumber", sequence);
    return lii_bridge_ask(b, job, "dynamodbstreams", "GetShardIterator", input, take_iterator);
}

static li_status read_shards(lii_bridge *b, const cJSON *table, int is_skipping)
{
    li_status status = LI_OK;
    const cJSON *shard;

    cJSON_ArrayForEach(shard, lii_member(table, "Shards")) {
        if (status == LI_OK)
            status = read_shard(b, table, shard, is_skipping);
    }
    return status;
}

static li_status reopen_table(lii_bridge *b, const char *body, int is_deleted);

/* Every operation that writes has the names or the ARNs of its tables in its body. The records of the explorer's own
 * writes are skipped. */
li_status lii_bridge_observe_dynamodb(lii_bridge *b, const cJSON *exchange)
{
    static const char writes[] = "PutItem UpdateItem DeleteItem BatchWriteItem TransactWriteItems ExecuteStatement "
                                 "BatchExecuteStatement ExecuteTransaction";
    const cJSON *headers = lii_member(exchange, "RequestHeaders");
    const char *dot = strchr(lii_member_text(headers, "x-amz-target"), '.');
    const char *body = lii_member_text(exchange, "RequestBody");
    li_status status = LI_OK;
    const cJSON *table;

    if (dot && lii_word_place("CreateTable UpdateTable DeleteTable", ' ', lii_slice(dot + 1, LI_Z)) >= 0)
        return reopen_table(b, body, strcmp(dot + 1, "DeleteTable") == 0);
    if (!dot || lii_word_place(writes, ' ', lii_slice(dot + 1, LI_Z)) < 0)
        return LI_OK;
    cJSON_ArrayForEach(table, b->tables->object) {
        if (status == LI_OK && strstr(body, table->string))
            status = read_shards(b, table, lii_member(headers, LII_OWN_REQUEST_HEADER) != NULL);
    }
    return status;
}

/* ---- opening a table. The job's state has Table, HasStream if the template has one, and LogicalId during a load. */

static li_status add_table(lii_bridge *b, const lii_bridge_job *job, const cJSON *stream)
{
    cJSON *table, *shards;
    const cJSON *shard;

    lii_json_map_remove(b->tables, get_table_name(job));
    table = lii_json_map_add(b->tables, get_table_name(job));
    lii_doc_add_string(table, "StreamArn", lii_member_text(job->state, "StreamArn"));
    shards = lii_doc_add_object(table, "Shards");
    cJSON_ArrayForEach(shard, lii_member(stream, "Shards")) {
        lii_doc_add_object(shards, lii_member_text(shard, "ShardId"));
    }
    if (lii_doc_is_complete(table))
        return read_shards(b, table, 1);
    lii_json_map_remove(b->tables, get_table_name(job));
    return LI_E_NOMEM;
}

static li_status take_stream(lii_bridge *b, lii_bridge_job *job, int status, const char *body, li_error *err)
{
    cJSON *output;
    li_status result = parse_response(job, status, body, &output, err);

    if (result == LI_OK)
        result = add_table(b, job, lii_member(output, "StreamDescription"));
    cJSON_Delete(output);
    return result;
}

static li_status open_stream(lii_bridge *b, lii_bridge_job *job, const char *arn, li_error *err)
{
    const char *name = get_table_name(job);

    if (arn[0] && !lii_doc_add_string(job->state, "StreamArn", arn))
        return LI_E_NOMEM;
    if (arn[0])
        return lii_bridge_ask(b, job, "dynamodbstreams", "DescribeStream", lii_doc_object_with("StreamArn", arn),
                              take_stream);
    if (!lii_member(job->state, "LogicalId")) /* the test has created the table without a stream */
        return LI_OK;
    if (lii_json_map_get(b->existing, name))
        return lii_error(err, LI_E_CONFLICT, LI_DETAIL_NONE, name,
                         "the table %s exists in the emulator without a stream. Delete it there, or reset the emulator",
                         name);
    lii_project_add_problem(b->project, 0, "", 0, 0,
                            "%s: the emulator has no streams, so a write to %s fires no trigger. Add records with POST "
                            "/_lambdainvoke/tables/%s/records",
                            lii_member_text(job->state, "LogicalId"), name, name);
    return LI_OK;
}

static li_status take_table(lii_bridge *b, lii_bridge_job *job, int status, const char *body, li_error *err);

static li_status ask_for_table(lii_bridge *b, lii_bridge_job *job)
{
    return lii_bridge_ask(b, job, "dynamodb", "DescribeTable", lii_doc_object_with("TableName", get_table_name(job)),
                          take_table);
}

static li_status wait_for_table(lii_bridge *b, lii_bridge_job *job, li_error *err)
{
    li_status status;

    if (++job->n_attempts > CREATION_POLLS_MAX)
        return lii_error(err, LI_E_IO, LI_DETAIL_NONE, NULL,
                         "the emulator is still creating the table %s after %d seconds", get_table_name(job),
                         CREATION_POLL_MS * CREATION_POLLS_MAX / 1000);
    status = ask_for_table(b, job);
    if (status == LI_OK && !lii_doc_add_number(job->request, "DelayMs", CREATION_POLL_MS))
        return LI_E_NOMEM;
    return status;
}

static li_status take_table(lii_bridge *b, lii_bridge_job *job, int status, const char *body, li_error *err)
{
    cJSON *output;
    li_status result = parse_response(job, status, body, &output, err);
    const cJSON *table = lii_member(output, "Table");

    if (strcmp(lii_member_text(table, "TableStatus"), "CREATING") == 0)
        result = wait_for_table(b, job, err);
    else if (result == LI_OK && lii_member(job->state, "HasStream"))
        result = open_stream(b, job, lii_member_text(table, "LatestStreamArn"), err);
    cJSON_Delete(output);
    return result;
}

static li_status open_table(lii_bridge *b, const cJSON *entry)
{
    const cJSON *input = lii_member(entry, "Input");
    lii_bridge_job *job = lii_bridge_add_job(b);

    if (!job)
        return LI_E_NOMEM;
    lii_doc_add_string(job->state, "Table", lii_member_text(input, "TableName"));
    lii_doc_add_string(job->state, "LogicalId", lii_member_text(entry, "LogicalId"));
    if (lii_member(input, "StreamSpecification"))
        lii_doc_add_bool(job->state, "HasStream", 1);
    return lii_doc_is_complete(job->state) ? ask_for_table(b, job) : LI_E_NOMEM;
}

/* A table that is deleted, created or updated after the load may have another stream, or none. */
static li_status reopen_table(lii_bridge *b, const char *body, int is_deleted)
{
    cJSON *input, *table;
    li_status status = lii_doc_parse(body, strlen(body), &input);
    const char *name, *slash;
    lii_bridge_job *job;

    if (status != LI_OK)
        return status;
    name = lii_member_text(input, "TableName");
    slash = strrchr(name, '/'); /* of an ARN */
    table = lii_json_map_get(b->tables, slash ? slash + 1 : name);
    cJSON_Delete(input);
    if (!table)
        return LI_OK;
    cJSON_DeleteItemFromObjectCaseSensitive(table, "Shards");
    if (is_deleted)
        return LI_OK;
    job = lii_bridge_add_job(b);
    if (!job)
        return LI_E_NOMEM;
    lii_doc_add_string(job->state, "Table", table->string);
    lii_doc_add_bool(job->state, "HasStream", 1);
    return lii_doc_is_complete(job->state) ? ask_for_table(b, job) : LI_E_NOMEM;
}

li_status lii_bridge_open_tables(lii_bridge *b)
{
    li_status status = LI_OK;
    const cJSON *entry;

    cJSON_ArrayForEach(entry, b->stack->entries->object) {
        int is_table = strcmp(lii_member_text(entry, "Call"), "CreateTable") == 0;

        if (status == LI_OK && is_table && lii_stack_has_remote(b->stack, entry->string))
            status = open_table(b, entry);
    }
    return status;
}
