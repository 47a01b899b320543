/* partial.c - the calls that fail in part, or that report a failure in a way that is easy to overlook (sdk.h).
 *
 * A batch loses its last entry, which keeps the order of a FIFO group or a shard. The errors are those of each
 * operation's API reference. */
#include <stdlib.h>

#include "base/format/xml.h"
#include "explore/sdk.h"

#define ENTRY_MESSAGE "Rate exceeded" LII_INJECTED

typedef struct batch_call batch_call;

struct batch_call {
    const char *service;
    const char *operations;
    uint32_t fault;
    size_t (*count)(const batch_call *b, const lii_sdk_request *r);
    size_t min_entries; /* DynamoDB fails the whole call if it can process none of them */
    void (*write_rest)(const batch_call *b, const lii_sdk_request *r, lii_buf *out);
    void (*amend)(const batch_call *b, const lii_sdk_request *r, const lii_sdk_response *response, lii_buf *out);
    const char *entries; /* the member of the request that lists them, or their prefix in a form */
    const char *results; /* the member of the response that lists the failed ones, or all */
    const char *counter; /* the member of the response that counts the failed ones */
    const char *code;    /* NULL: that of throttling */
};

static size_t count_elements(lii_json_value list, lii_json_value *last)
{
    lii_json_value element;
    size_t at = 0, n = 0;

    for (; list.type == LII_JSON_ARRAY && lii_json_next(list, &at, NULL, &element); n++)
        if (last)
            *last = element;
    return n;
}

/* Appends [ and the elements of a list, each with a comma after it. */
static void open_list(lii_buf *out, lii_json_value list)
{
    lii_json_value element;
    size_t at = 0;

    lii_buf_add_byte(out, '[');
    while (list.type == LII_JSON_ARRAY && lii_json_next(list, &at, NULL, &element)) {
        lii_sdk_add_value(out, element);
        lii_buf_add_byte(out, ',');
    }
}

/* Closes a list or an object whose last element has a comma after it. */
static void close_after_comma(lii_buf *out, char bracket)
{
    if (out->len > 0 && out->data[out->len - 1] == ',')
        out->len--;
    lii_buf_add_byte(out, bracket);
}

static void write_all_but_last(lii_buf *out, lii_json_value list)
{
    size_t n = count_elements(list, NULL);
    lii_json_value element;
    size_t at = 0;

    lii_buf_add_byte(out, '[');
    for (; n > 1 && lii_json_next(list, &at, NULL, &element); n--) {
        lii_sdk_add_value(out, element);
        lii_buf_add_byte(out, ',');
    }
    close_after_comma(out, ']');
}

static const char *get_entry_code(const batch_call *b, const lii_sdk_request *r)
{
    return b->code ? b->code : lii_sdk_throttling_code(r);
}

/* ---- a list of entries in JSON */

static size_t count_listed(const batch_call *b, const lii_sdk_request *r)
{
    return count_elements(lii_json_field(r->input, b->entries), NULL);
}

static void write_listed_rest(const batch_call *b, const lii_sdk_request *r, lii_buf *out)
{
    lii_sdk_open_without(out, r->input, b->entries);
    lii_buf_addf(out, "\"%s\":", b->entries);
    write_all_but_last(out, lii_json_field(r->input, b->entries));
    lii_buf_add_byte(out, '}');
}

/* The response has a result for each entry, and counts the failed ones. */
static void amend_counted(const batch_call *b, const lii_sdk_request *r, const lii_sdk_response *response, lii_buf *out)
{
    char changed[64];
    int64_t n_failed = 0;

    snprintf(changed, sizeof changed, "%s %s", b->results, b->counter);
    lii_json_i64(lii_json_field(response->output, b->counter), &n_failed);
    lii_sdk_open_without(out, response->output, changed);
    lii_buf_addf(out, "\"%s\":%llu,\"%s\":", b->counter, (unsigned long long)n_failed + 1, b->results);
    open_list(out, lii_json_field(response->output, b->results));
    lii_buf_addf(out, "{\"ErrorCode\":\"%s\",\"ErrorMessage\":\"" ENTRY_MESSAGE "\"}]}", get_entry_code(b, r));
}

static void amend_sqs(const batch_call *b, const lii_sdk_request *r, const lii_sdk_response *response, lii_buf *out)
{
    lii_json_value last = lii_sdk_no_value();

    count_elements(lii_json_field(r->input, b->entries), &last);
    lii_sdk_open_without(out, response->output, "Failed");
    if (lii_json_field(response->output, "Successful").type == LII_JSON_NONE)
        lii_buf_add_z(out, "\"Successful\":[],");
    lii_buf_add_z(out, "\"Failed\":");
    open_list(out, lii_json_field(response->output, "Failed"));
    lii_buf_addf(out, "{\"SenderFault\":false,\"Code\":\"%s\",\"Message\":\"" ENTRY_MESSAGE "\"", get_entry_code(b, r));
    if (lii_json_field(last, "Id").type == LII_JSON_STRING) {
        lii_buf_add_z(out, ",\"Id\":");
        lii_sdk_add_value(out, lii_json_field(last, "Id"));
    }
    lii_buf_add_z(out, "}]}");
}

/* ---- DynamoDB. In RequestItems, a table has a list of writes, or an object with a list of Keys. */

typedef struct table_entries {
    lii_json_value name;
    lii_json_value value;
} table_entries;

static lii_json_value list_table_entries(lii_json_value value)
{
    return value.type == LII_JSON_OBJECT ? lii_json_field(value, "Keys") : value;
}

/* last is the last table that has an entry. */
static size_t count_in_tables(const lii_sdk_request *r, table_entries *last)
{
    lii_json_value tables = lii_json_field(r->input, "RequestItems");
    table_entries table;
    size_t at = 0, n = 0;

    *last = (table_entries){ lii_sdk_no_value(), lii_sdk_no_value() };
    while (tables.type == LII_JSON_OBJECT && lii_json_next(tables, &at, &table.name, &table.value)) {
        size_t n_here = count_elements(list_table_entries(table.value), NULL);

        if (n_here > 0)
            *last = table;
        n += n_here;
    }
    return n;
}

static size_t count_items(const batch_call *b, const lii_sdk_request *r)
{
    table_entries last;

    (void)b;
    return count_in_tables(r, &last);
}

/* Appends { and all other tables. Returns the value that this table had. */
static lii_json_value open_other_tables(lii_buf *out, lii_json_value tables, const table_entries *table)
{
    char name[1100]; /* or an ARN */

    snprintf(name, sizeof name, "%.*s", (int)table->name.len - 2, table->name.ptr + 1);
    lii_sdk_open_without(out, tables, name);
    return lii_json_field(tables, name);
}

/* Appends a table's name and its options. Its list of entries must follow, and then close_table. */
static void open_table_entries(lii_buf *out, const table_entries *table)
{
    lii_sdk_add_value(out, table->name);
    lii_buf_add_byte(out, ':');
    if (table->value.type != LII_JSON_OBJECT)
        return;
    lii_sdk_open_without(out, table->value, "Keys");
    lii_buf_add_z(out, "\"Keys\":");
}

static void close_table_entries(lii_buf *out, const table_entries *table)
{
    if (table->value.type == LII_JSON_OBJECT)
        lii_buf_add_byte(out, '}');
}

static void write_items_rest(const batch_call *b, const lii_sdk_request *r, lii_buf *out)
{
    table_entries last;

    (void)b;
    count_in_tables(r, &last);
    lii_sdk_open_without(out, r->input, "RequestItems");
    lii_buf_add_z(out, "\"RequestItems\":");
    open_other_tables(out, lii_json_field(r->input, "RequestItems"), &last);
    if (count_elements(list_table_entries(last.value), NULL) > 1) {
        open_table_entries(out, &last);
        write_all_but_last(out, list_table_entries(last.value));
        close_table_entries(out, &last);
    }
    close_after_comma(out, '}');
    lii_buf_add_byte(out, '}');
}

/* A read of a table that is left out has no items. */
static void write_read_items(lii_buf *out, lii_json_value responses, const table_entries *table)
{
    lii_json_value items;

    lii_buf_add_z(out, "\"Responses\":");
    items = open_other_tables(out, responses, table);
    lii_sdk_add_value(out, table->name);
    lii_buf_add_byte(out, ':');
    open_list(out, items);
    close_after_comma(out, ']');
    lii_buf_add_z(out, "},");
}

static void amend_items(const batch_call *b, const lii_sdk_request *r, const lii_sdk_response *response, lii_buf *out)
{
    lii_json_value entry = lii_sdk_no_value();
    lii_json_value unprocessed;
    table_entries last;

    count_in_tables(r, &last);
    count_elements(list_table_entries(last.value), &entry);
    lii_sdk_open_without(out, response->output, "UnprocessedItems UnprocessedKeys Responses");
    if (last.value.type == LII_JSON_OBJECT)
        write_read_items(out, lii_json_field(response->output, "Responses"), &last);
    lii_buf_addf(out, "\"%s\":", b->results);
    unprocessed = open_other_tables(out, lii_json_field(response->output, b->results), &last);
    open_table_entries(out, &last);
    open_list(out, list_table_entries(unprocessed));
    lii_sdk_add_value(out, entry);
    lii_buf_add_byte(out, ']');
    close_table_entries(out, &last);
    lii_buf_add_z(out, "}}");
}

/* ---- SNS takes a form, and responds with XML. So does SQS for older SDKs. An ID has only letters, digits, hyphens and
 * underscores. */

/* The number of the entry that a pair of the form belongs to, from 1, or 0. */
static size_t find_form_entry(const batch_call *b, li_slice name)
{
    if (name.len <= strlen(b->entries) || memcmp(name.ptr, b->entries, strlen(b->entries)) != 0)
        return 0;
    return strtoul(name.ptr + strlen(b->entries), NULL, 10);
}

static size_t find_last_form_entry(const batch_call *b, const lii_sdk_request *r, li_slice *id)
{
    li_slice rest = lii_piece(r->body.data, r->body.len);
    li_slice name, value;
    size_t n = 0;

    while (lii_sdk_next_pair(&rest, &name, &value)) {
        if (find_form_entry(b, name) <= n || memcmp(name.ptr + name.len - 3, ".Id", 3) != 0)
            continue;
        n = find_form_entry(b, name);
        *id = value;
    }
    return n;
}

static size_t count_form_entries(const batch_call *b, const lii_sdk_request *r)
{
    li_slice id;

    return find_last_form_entry(b, r, &id);
}

static void write_form_rest(const batch_call *b, const lii_sdk_request *r, lii_buf *out)
{
    li_slice rest = lii_piece(r->body.data, r->body.len);
    size_t last = count_form_entries(b, r);
    li_slice name, value;

    while (lii_sdk_next_pair(&rest, &name, &value)) {
        if (find_form_entry(b, name) == last)
            continue;
        if (out->len > 0)
            lii_buf_add_byte(out, '&');
        lii_buf_add(out, name.ptr, (size_t)(value.ptr + value.len - name.ptr));
    }
}

/* Appends the contents of the first XML element with this name, if it has an end tag. */
static void add_xml_contents(lii_buf *out, const char *xml, const char *name)
{
    li_slice contents;

    if (lii_xml_find(li_z(xml), name, &contents) == LII_XML_WHOLE)
        lii_buf_add(out, contents.ptr, contents.len);
}

static void add_xml_failure(const batch_call *b, const lii_sdk_request *r, const char *element, lii_buf *out)
{
    li_slice id = LII_S("");

    find_last_form_entry(b, r, &id);
    lii_buf_addf(out, "<%s><Id>%.*s</Id><Code>%s</Code>", element, (int)id.len, id.ptr, get_entry_code(b, r));
    lii_buf_addf(out, "<Message>" ENTRY_MESSAGE "</Message><SenderFault>false</SenderFault></%s>", element);
}

static void amend_sns(const batch_call *b, const lii_sdk_request *r, const lii_sdk_response *response, lii_buf *out)
{
    lii_buf_add_z(out, "<PublishBatchResponse><PublishBatchResult><Successful>");
    add_xml_contents(out, response->body.data, "Successful");
    lii_buf_add_z(out, "</Successful><Failed>");
    add_xml_contents(out, response->body.data, "Failed");
    add_xml_failure(b, r, "member", out);
    lii_buf_add_z(out, "</Failed></PublishBatchResult><ResponseMetadata>");
    add_xml_contents(out, response->body.data, "ResponseMetadata");
    lii_buf_add_z(out, "</ResponseMetadata></PublishBatchResponse>");
}

static void amend_sqs_xml(const batch_call *b, const lii_sdk_request *r, const lii_sdk_response *response, lii_buf *out)
{
    char result[sizeof r->operation + sizeof "Result"];

    snprintf(result, sizeof result, "%sResult", r->operation);
    lii_buf_addf(out, "<%sResponse><%s>", r->operation, result);
    add_xml_contents(out, response->body.data, result);
    add_xml_failure(b, r, "BatchResultErrorEntry", out);
    lii_buf_addf(out, "</%s><ResponseMetadata>", result);
    add_xml_contents(out, response->body.data, "ResponseMetadata");
    lii_buf_addf(out, "</ResponseMetadata></%sResponse>", r->operation);
}

/* ---- S3's DeleteObjects takes XML */

/* last is the whole element of the last object. */
static size_t find_last_object(const lii_sdk_request *r, li_slice *last)
{
    const char *start = strstr(r->body.data, "<Delete");
    const char *end;
    size_t n = 0;

    *last = lii_piece(r->body.data, 0);
    while (start && (start = strstr(start, "<Object>")) != NULL && (end = strstr(start, "</Object>")) != NULL) {
        *last = lii_piece(start, (size_t)(end - start) + strlen("</Object>"));
        start = end;
        n++;
    }
    return n;
}

static size_t count_objects(const batch_call *b, const lii_sdk_request *r)
{
    li_slice last;

    (void)b;
    return find_last_object(r, &last);
}

static void write_objects_rest(const batch_call *b, const lii_sdk_request *r, lii_buf *out)
{
    li_slice last;

    (void)b;
    find_last_object(r, &last);
    lii_buf_add(out, r->body.data, (size_t)(last.ptr - r->body.data));
    lii_buf_add_z(out, last.ptr + last.len);
}

static void amend_objects(const batch_call *b, const lii_sdk_request *r, const lii_sdk_response *response, lii_buf *out)
{
    li_slice last;

    find_last_object(r, &last);
    lii_buf_add_z(out, "<DeleteResult>");
    add_xml_contents(out, response->body.data, "DeleteResult");
    lii_buf_add_z(out, "<Error>");
    add_xml_contents(out, last.ptr, "Object");
    lii_buf_addf(out, "<Code>%s</Code><Message>Please try again" LII_INJECTED "</Message></Error></DeleteResult>",
                 b->code);
}

/* Some SDKs do not name S3's operations, and then the method stands for the name. */
static const batch_call batch_calls[] = {
    { "dynamodb", "BatchWriteItem", LI_EXPLORE_ENTRY_ERROR, count_items, 2, write_items_rest, amend_items, NULL,
      "UnprocessedItems", NULL, NULL },
    { "dynamodb", "BatchGetItem", LII_EXPLORE_PARTIAL_ENTRY, count_items, 2, write_items_rest, amend_items, NULL,
      "UnprocessedKeys", NULL, NULL },
    { "events", "PutEvents", LI_EXPLORE_ENTRY_ERROR, count_listed, 1, write_listed_rest, amend_counted, "Entries",
      "Entries", "FailedEntryCount", NULL },
    { "firehose", "PutRecordBatch", LII_EXPLORE_PARTIAL_ENTRY, count_listed, 1, write_listed_rest, amend_counted,
      "Records", "RequestResponses", "FailedPutCount", NULL },
    { "kinesis", "PutRecords", LI_EXPLORE_ENTRY_ERROR, count_listed, 1, write_listed_rest, amend_counted, "Records",
      "Records", "FailedRecordCount", NULL },
    { "s3", "DeleteObjects POST Post", LII_EXPLORE_PARTIAL_ENTRY, count_objects, 1, write_objects_rest, amend_objects,
      NULL, NULL, NULL, "InternalError" },
    { "sns", "PublishBatch", LI_EXPLORE_ENTRY_ERROR, count_form_entries, 1, write_form_rest, amend_sns,
      "PublishBatchRequestEntries.member.", NULL, NULL, NULL },
    { "sqs", "SendMessageBatch", LI_EXPLORE_ENTRY_ERROR, count_form_entries, 1, write_form_rest, amend_sqs_xml,
      "SendMessageBatchRequestEntry.", NULL, NULL, NULL },
    { "sqs", "SendMessageBatch", LI_EXPLORE_ENTRY_ERROR, count_listed, 1, write_listed_rest, amend_sqs, "Entries", NULL,
      NULL, NULL },
    { "sqs", "DeleteMessageBatch", LII_EXPLORE_PARTIAL_ENTRY, count_form_entries, 1, write_form_rest, amend_sqs_xml,
      "DeleteMessageBatchRequestEntry.", NULL, NULL, NULL },
    { "sqs", "ChangeMessageVisibilityBatch", LII_EXPLORE_PARTIAL_ENTRY, count_form_entries, 1, write_form_rest,
      amend_sqs_xml, "ChangeMessageVisibilityBatchRequestEntry.", NULL, NULL, NULL },
    { "sqs", "DeleteMessageBatch ChangeMessageVisibilityBatch", LII_EXPLORE_PARTIAL_ENTRY, count_listed, 1,
      write_listed_rest, amend_sqs, "Entries", NULL, NULL, NULL },
};

static const batch_call *find_batch_call(const lii_sdk_request *r)
{
    const batch_call *b;

    for (b = batch_calls; b < batch_calls + sizeof batch_calls / sizeof batch_calls[0]; b++)
        if (lii_sdk_is(r, b->service, b->operations) && b->count(b, r) >= b->min_entries)
            return b;
    return NULL;
}

static int waits_for_function(const lii_sdk_request *r)
{
    lii_json_value type = lii_json_field(r->headers, "x-amz-invocation-type");

    if (!lii_sdk_is(r, "lambda", "Invoke"))
        return 0;
    return type.type == LII_JSON_NONE || lii_json_text_is(type, "RequestResponse", LI_Z);
}

uint32_t lii_partial_fault(const lii_sdk_request *r)
{
    const batch_call *b = find_batch_call(r);

    if (b)
        return b->fault;
    if (lii_sdk_is(r, "dynamodb", "TransactWriteItems TransactGetItems"))
        return LII_EXPLORE_CANCELLED;
    return waits_for_function(r) ? LII_EXPLORE_FUNCTION_ERROR : 0;
}

void lii_partial_write_rest(const lii_sdk_request *r, lii_buf *body)
{
    const batch_call *b = find_batch_call(r);

    if (b && b->count(b, r) > 1)
        b->write_rest(b, r, body);
}

void lii_partial_amend(const lii_sdk_request *r, const lii_sdk_response *response, lii_buf *body)
{
    const batch_call *b = find_batch_call(r);

    if (b)
        b->amend(b, r, response, body);
}

/* ---- calls that are not made */

/* The first item has the conflict. */
static void write_cancellation(const lii_sdk_request *r, lii_buf *body)
{
    size_t n = count_elements(lii_json_field(r->input, "TransactItems"), NULL);
    size_t i;

    lii_buf_add_z(body, "{\"__type\":\"com.amazonaws.dynamodb.v20120810#TransactionCanceledException\","
                        "\"CancellationReasons\":[{\"Code\":\"TransactionConflict\","
                        "\"Message\":\"Transaction is ongoing for the item" LII_INJECTED "\"}");
    for (i = 1; i < n; i++)
        lii_buf_add_z(body, ",{\"Code\":\"None\"}");
    lii_buf_add_z(body, "],\"Message\":\"Transaction cancelled, please refer cancellation reasons for specific reasons "
                        "[TransactionConflict");
    for (i = 1; i < n; i++)
        lii_buf_add_z(body, ", None");
    lii_buf_add_z(body, "]\"}");
}

void lii_partial_refuse(const lii_sdk_request *r, uint32_t fault, lii_buf *out)
{
    lii_buf body;

    lii_buf_init(&body, &lii_malloc_allocator);
    if (fault == LII_EXPLORE_CANCELLED) {
        write_cancellation(r, &body);
        lii_sdk_write_response(out, 400, lii_sdk_no_value(), "\"content-type\":\"application/x-amz-json-1.0\"", &body);
    } else {
        lii_buf_add_z(&body, "{\"errorType\":\"Runtime.ExitError\",\"errorMessage\":\"Runtime exited with error: "
                             "signal: killed" LII_INJECTED "\"}");
        lii_sdk_write_response(out, 200, lii_sdk_no_value(),
                               "\"content-type\":\"application/json\",\"x-amz-function-error\":\"Unhandled\"", &body);
    }
    lii_buf_fini(&body);
}
