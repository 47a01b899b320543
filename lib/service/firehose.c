/* firehose.c - transformation of a batch: each record comes back once, or has failed (TRG-122, 123). */
#include "service/firehose.h"

enum { ANSWER_MAX = 6291456 };

/* The records of a function's response. */
typedef struct response {
    lii_json_value *records; /* the type is NONE if another record has the same recordId */
    lii_table by_id;         /* a recordId, as the response writes it, leads into that array */
} response;

static li_status index_records(response *r, lii_json_value list)
{
    lii_json_value record;
    size_t at = 0, n = 0;

    while (lii_json_next(list, &at, NULL, &record))
        n++;
    r->records = lii_calloc(r->by_id.allocator, n + 1, sizeof *r->records);
    if (!r->records)
        return LI_E_NOMEM;
    at = 0;
    for (lii_json_value *next = r->records; lii_json_next(list, &at, NULL, next); next++) {
        lii_json_value id = lii_json_field(*next, "recordId");
        void *earlier = NULL;

        if (id.type != LII_JSON_STRING)
            continue;
        if (lii_table_put(&r->by_id, id.ptr, id.len, next, &earlier) != LI_OK)
            return LI_E_NOMEM;
        if (earlier)
            next->type = LII_JSON_NONE;
    }
    return LI_OK;
}

/* Returns 1 if the response has exactly one record with that ID, and its result is valid. */
static int find_record(const response *r, lii_json_value id, lii_json_value *record)
{
    const lii_json_value *found = lii_table_get(&r->by_id, id.ptr, id.len);
    lii_json_value result;

    if (!found || found->type == LII_JSON_NONE)
        return 0;
    *record = *found;
    result = lii_json_get(*record, "result", LI_Z);
    if (lii_json_text_is(result, "Ok", LI_Z))
        return lii_json_get(*record, "data", LI_Z).type == LII_JSON_STRING;
    return lii_json_text_is(result, "Dropped", LI_Z) || lii_json_text_is(result, "ProcessingFailed", LI_Z);
}

/* What goes to the processing-failed output. */
static void write_failed(lii_json_writer *w, const li_trigger *t, const lii_occurrence *o, lii_json_value record,
                         const char *code, const char *why, uint32_t attempts)
{
    lii_json_open(w, '{');
    lii_json_member_u64(w, "attemptsMade", attempts);
    lii_json_member_value(w, "arrivalTimestamp", lii_json_get(record, "approximateArrivalTimestamp", LI_Z));
    lii_json_member_string(w, "errorCode", code, LI_Z);
    lii_json_member_string(w, "errorMessage", why, LI_Z);
    lii_json_member_u64(w, "attemptEndingTimestamp", li_engine_now_ms(t->engine));
    lii_json_member_value(w, "rawData", lii_json_get(record, "data", LI_Z));
    lii_json_member_string(w, "lambdaArn", t->function_arn, LI_Z);
    lii_json_close(w, '}');
    (void)o;
}

/* Writes the transformed records and the failed ones. With whole_code all have failed, and `answered` is NULL. */
static void divide(const li_trigger *t, const lii_occurrence *o, const response *answered, const char *whole_code,
                   uint32_t attempts, lii_reaction *a)
{
    lii_json_value records = lii_occurrence_get(o, "records"), record, found;
    lii_json_writer w;
    size_t at;
    int n_failed = 0, pass;

    lii_buf_clear(&a->body);
    lii_json_begin(&w, &a->body);
    lii_json_open(&w, '{');
    for (pass = 0; pass < 2; pass++) {
        lii_json_key(&w, pass == 0 ? "records" : "failed");
        lii_json_open(&w, '[');
        for (at = 0; lii_json_next(records, &at, NULL, &record);) {
            int ok = !whole_code && find_record(answered, lii_json_get(record, "recordId", LI_Z), &found);
            int is_failed = !ok || lii_json_text_is(lii_json_get(found, "result", LI_Z), "ProcessingFailed", LI_Z);

            if (pass == 0 && ok && !is_failed)
                lii_json_raw(&w, found.ptr, found.len);
            if (pass == 1 && is_failed) {
                n_failed++;
                write_failed(&w, t, o, record, whole_code ? whole_code : ok ? "Lambda.ProcessingFailedStatus" : "Lambda.MissingRecordId",
                             whole_code ? "the function could not be invoked"
                             : ok       ? "ProcessingFailed status set for record"
                                        : "a recordId is missing or duplicated, or its result is not valid",
                             attempts);
            }
        }
        lii_json_close(&w, ']');
    }
    lii_json_close(&w, '}');
    a->status = 200;
    a->verdict = n_failed > 0 ? "partly-failed" : "ok";
}

/* The error code of an invocation that has no usable response, or NULL. */
static const char *failure_of(li_status status, const li_invoke_result *result)
{
    if (status == LI_E_TIMEOUT)
        return "Lambda.FunctionTimedOut";
    if (status != LI_OK)
        return "Lambda.InvokeFailed";
    if (result->payload_len > ANSWER_MAX)
        return "Lambda.ResponseTooLarge";
    return result->function_error != LI_FUNCTION_ERROR_NONE ? "Lambda.FunctionError" : NULL;
}

/* Fails all records, and asks for another attempt. */
static void fail_batch(const li_trigger *t, const lii_occurrence *o, const char *code, lii_reaction *a)
{
    divide(t, o, NULL, code, (uint32_t)lii_option_number(t, "retries") + 1, a);
    a->verdict = "failed";
    a->again = 1;
}

static void answer(const li_trigger *t, const lii_occurrence *o, li_status status, const li_invoke_result *result,
                   lii_reaction *a)
{
    const char *failure = failure_of(status, result);
    lii_json_value list;
    response r;

    if (failure) {
        fail_batch(t, o, failure, a);
        return;
    }
    list = lii_json_get(lii_json_root(result->payload, result->payload_len), "records", LI_Z);
    if (list.type != LII_JSON_ARRAY) {
        divide(t, o, NULL, "Lambda.JsonProcessingException", 1, a);
        return;
    }
    lii_table_init(&r.by_id, lii_engine_allocator(t->engine));
    if (index_records(&r, list) == LI_OK)
        divide(t, o, &r, NULL, 1, a);
    else
        fail_batch(t, o, "Lambda.InvokeFailed", a);
    lii_free(lii_engine_allocator(t->engine), r.records);
    lii_table_fini(&r.by_id);
}

li_status lii_firehose_check(lii_json_value object, li_error *err)
{
    lii_json_value records = lii_json_field(object, "records"), record, id;
    size_t at = 0, n = 0;

    while (lii_json_next(records, &at, NULL, &record)) {
        id = lii_json_get(record, "recordId", LI_Z);
        if ((id.type != LII_JSON_NONE && id.type != LII_JSON_STRING) || lii_json_get(record, "data", LI_Z).type != LII_JSON_STRING)
            return lii_occurrence_wrong("records", err, "each record must have base64-encoded data, and its recordId must be a string");
        n++;
    }
    return n > 0 ? LI_OK : lii_occurrence_wrong("records", err, "at least one record is required");
}

static const lii_kind_code code = { .begin = lii_firehose_begin, .answer = answer };

static const lii_field fields[] = {
    { .name = "deliveryStream", .label = "Delivery stream", .flags = LII_FIELD_REQUIRED, .min = 1, .max = 64,
      .pattern = "[a-zA-Z0-9_.\\-]+" },
    { .name = "bufferSize", .label = "Buffer size (KB)", .type = LII_FIELD_INTEGER, .standard = "1024", .min = 200, .max = 3072,
      .help = "the function is invoked as soon as the buffer is full" },
    { .name = "bufferInterval", .label = "Buffer interval (seconds)", .type = LII_FIELD_INTEGER, .standard = "60", .min = 0,
      .max = 900, .help = "measured from the first record; 0 sends each source event as its own batch" },
    { .name = "retries", .label = "Retries", .type = LII_FIELD_INTEGER, .standard = "3", .min = 0, .max = 300 },
    { .name = "timeout", .label = "Timeout (ms)", .type = LII_FIELD_INTEGER, .standard = "300000", .min = 1000,
      .max = 300000 },
    { .name = "failureArn", .label = "Processing-failed output", .type = LII_FIELD_ARN, .max = 1024,
      .help = "destination that receives each failed record", .pattern = ".+" },
    { .name = "roleArn", .label = "Role of the stream", .type = LII_FIELD_ARN, .max = 1024, .pattern = LII_ARN_ROLE },
    { .name = NULL }
};

const lii_trigger_kind lii_firehose_kind = {
    .name = "firehose",
    .label = "Firehose transformation",
    .principal = "firehose.amazonaws.com",
    .source_arn = "arn:${@partition}:firehose:${@region}:${@account}:deliverystream/${$deliveryStream}",
    .type = LI_REQUEST_RESPONSE,
    .flags = LII_KIND_ROLE | LII_KIND_ONE,
    .answer_ms = 300000,
    .retries = "Firehose retries three times, then sends the records to the processing-failed output",
    .fields = fields,
    .members = "deliveryStream:s! records:a! sourceKinesisStreamArn:s",
    .match = "deliveryStream=deliveryStream",
    .same = "deliveryStream",
    .same_max = 1,
    .event = "{\"invocationId\":\"${@id0}\",\"deliveryStreamArn\":\"${@source}\",\"region\":\"${@region}\","
             "\"?sourceKinesisStreamArn\":\"${sourceKinesisStreamArn}\",\"records\":\"${=records}\"}",
    .shape = "invocationId:s! deliveryStreamArn:s! region:s! records:a! records.0.recordId:s! records.0.data:s!",
    .options_example = "{\"deliveryStream\":\"clicks\",\"bufferInterval\":0}",
    .example = "{\"deliveryStream\":\"clicks\",\"records\":[{\"recordId\":\"record1\",\"approximateArrivalTimestamp\":"
               "1507217624302,\"data\":\"SGVsbG8gV29ybGQ=\"}]}",
    .code = &code,
};
