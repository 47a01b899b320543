/* event.c - reads the records of a JSON event, for an invocation to which no mapping has lent them. batch.c calls it.
 *
 * Events that are written for tests often leave members out, so a missing member is absent in the record. A member of
 * the wrong type is an error. */
#include "base/error.h"
#include "base/format/event_sqs.h"
#include "base/slice.h"
#include "base/time.h"
#include "mapping/records/records.h"

typedef struct event_reader {
    lii_unpacker unpacker;
    lii_records *records;
    uint32_t attempt;
} event_reader;

/* ---- numbers and times */

static li_slice raw_json(lii_json_value value)
{
    return lii_piece(value.ptr, value.len);
}

/* Kafka has -1 for an unknown time, which becomes 0. */
static uint64_t whole_member(lii_unpacker *u, lii_json_value object, const char *name)
{
    lii_json_value value = lii_json_get(object, name, LI_Z);
    int64_t number = 0;

    if (value.type == LII_JSON_NONE || value.type == LII_JSON_NULL)
        return 0;
    if (value.type == LII_JSON_STRING && lii_json_check(value.ptr + 1, value.len - 2, 1, NULL) == 0)
        value = lii_json_root(value.ptr + 1, value.len - 2); /* SQS quotes its numbers */
    if (lii_json_i64(value, &number) != 0)
        lii_unpacker_refuse(u, name, "a whole number");
    return number > 0 ? (uint64_t)number : 0;
}

/* Converts seconds such as 1545084650.987 or 1.545084650987E9 to milliseconds. strtod would depend on the locale. */
static uint64_t seconds_member(lii_unpacker *u, lii_json_value object, const char *name)
{
    enum { DIGITS_MAX = 18 };
    li_slice text = raw_json(lii_unpack_member(u, object, name, LII_JSON_NUMBER));
    size_t point = 0, end = 0, at = 0;
    int64_t exponent = 0;
    uint64_t ms = 0;

    if (!text.ptr || text.ptr[0] == '-')
        return 0;
    while (end < text.len && text.ptr[end] != 'e' && text.ptr[end] != 'E')
        end++;
    while (point < end && text.ptr[point] != '.')
        point++;
    for (size_t i = end; i < text.len && exponent < INT32_MAX; i++)
        if (text.ptr[i] >= '0' && text.ptr[i] <= '9')
            exponent = exponent * 10 + (text.ptr[i] - '0');
    if (memchr(text.ptr, '-', text.len))
        exponent = -exponent;
    for (int64_t n = (int64_t)point + exponent + 3; n > 0 && n <= DIGITS_MAX; n--) {
        if (at == point)
            at++;
        ms *= 10;
        if (at < end)
            ms += (uint64_t)(text.ptr[at++] - '0');
    }
    return ms;
}

/* Reads Java's "Jan 1, 2026, 12:15:00 PM". Any other form gives 0, for an unknown time. */
static uint64_t java_date_ms(li_slice text)
{
    lii_date d = { 0 };
    int32_t *const fields[] = { &d.day, &d.year, &d.hour, &d.minute, &d.second };
    int64_t seconds;
    size_t at = 3;

    if (text.len < at)
        return 0;
    d.month = 1 + lii_word_place("Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec", ' ', lii_piece(text.ptr, 3));
    for (size_t i = 0; i < sizeof fields / sizeof fields[0]; i++) {
        while (at < text.len && strchr(" ,:", text.ptr[at]))
            at++;
        while (at < text.len && text.ptr[at] >= '0' && text.ptr[at] <= '9' && *fields[i] <= 9999)
            *fields[i] = *fields[i] * 10 + (text.ptr[at++] - '0');
    }
    d.hour %= 12;
    if (text.ptr[text.len - 2] == 'P')
        d.hour += 12;
    if (text.ptr[text.len - 1] != 'M' || lii_date_seconds(&d, &seconds) != 0 || seconds < 0)
        return 0;
    return (uint64_t)seconds * 1000;
}

/* ---- a record of each source */

/* Returns an absent slice if the text has no such separator. */
static li_slice before_last(li_slice text, const char *separator)
{
    size_t n = strlen(separator);

    for (size_t end = text.len; end >= n; end--)
        if (memcmp(text.ptr + end - n, separator, n) == 0)
            return lii_piece(text.ptr, end - n);
    return lii_piece(NULL, 0);
}

static lii_json_value required_object(lii_unpacker *u, lii_json_value record, const char *name)
{
    lii_json_value object = lii_unpack_member(u, record, name, LII_JSON_OBJECT);

    if (!object.ptr)
        lii_unpacker_refuse(u, name, "an object");
    return object;
}

/* A standard queue may have message groups too, but they have no order. */
static void unpack_sqs(lii_unpacker *u, lii_json_value json, li_batch_record *r)
{
    lii_json_value system = lii_unpack_member(u, json, "attributes", LII_JSON_OBJECT);
    li_slice arn = lii_unpack_text(u, json, "eventSourceARN");
    li_slice owner = before_last(arn, ":");
    uint64_t n_receives = whole_member(u, system, "ApproximateReceiveCount");

    r->value = lii_unpack_text(u, json, "body");
    r->id = lii_unpack_text(u, json, "messageId");
    r->position = lii_unpack_text(u, system, "SequenceNumber");
    r->time_ms = whole_member(u, system, "SentTimestamp");
    if (owner.ptr)
        r->partition = lii_piece(arn.ptr + owner.len + 1, arn.len - owner.len - 1);
    if (!arn.ptr || r->position.ptr || before_last(arn, ".fifo").ptr)
        r->key = lii_unpack_text(u, system, "MessageGroupId");
    if (n_receives > 0 && n_receives <= UINT32_MAX)
        r->attempt = (uint32_t)n_receives;
    lii_sqs_unpack_attributes(u, lii_unpack_member(u, json, "messageAttributes", LII_JSON_OBJECT));
}

static void unpack_kinesis(lii_unpacker *u, lii_json_value json, li_batch_record *r)
{
    lii_json_value inner = required_object(u, json, "kinesis");

    r->value = lii_unpack_base64(u, inner, "data");
    r->key = lii_unpack_text(u, inner, "partitionKey");
    if (r->key.len == 0)
        r->key.ptr = NULL;
    r->id = r->position = lii_unpack_text(u, inner, "sequenceNumber");
    r->partition = before_last(lii_unpack_text(u, json, "eventID"), ":");
    r->time_ms = seconds_member(u, inner, "approximateArrivalTimestamp");
}

static void unpack_dynamodb(lii_unpacker *u, lii_json_value json, li_batch_record *r)
{
    lii_json_value inner = required_object(u, json, "dynamodb");

    r->value = raw_json(inner);
    r->key = raw_json(lii_unpack_member(u, inner, "Keys", LII_JSON_OBJECT));
    r->id = r->position = lii_unpack_text(u, inner, "SequenceNumber");
    r->time_ms = seconds_member(u, inner, "ApproximateCreationDateTime");
}

static void unpack_kafka_header(lii_unpacker *u, lii_json_value header)
{
    static const char expected[] = "an array of objects such as {\"name\":[104,105]}";
    lii_json_value name, value;

    if (header.type != LII_JSON_OBJECT)
        lii_unpacker_refuse(u, "headers", expected);
    for (size_t at = 0; lii_json_next(header, &at, &name, &value);) {
        li_slice bytes = lii_unpack_byte_array(u, value);

        if (!bytes.ptr && value.type != LII_JSON_NULL)
            lii_unpacker_refuse(u, "headers", expected);
        lii_unpacker_add_header(u, lii_unpack_string(u, name), LII_S("Binary"), bytes);
    }
}

static void unpack_kafka(lii_unpacker *u, lii_json_value json, li_batch_record *r)
{
    lii_json_value headers = lii_unpack_member(u, json, "headers", LII_JSON_ARRAY);
    lii_json_value header;

    r->value = lii_unpack_base64(u, json, "value");
    r->key = lii_unpack_base64(u, json, "key");
    r->id = r->position = raw_json(lii_unpack_member(u, json, "offset", LII_JSON_NUMBER));
    r->time_ms = whole_member(u, json, "timestamp");
    for (size_t at = 0; lii_json_next(headers, &at, NULL, &header);)
        unpack_kafka_header(u, header);
}

static void unpack_rabbitmq(lii_unpacker *u, lii_json_value json, li_batch_record *r)
{
    lii_json_value properties = lii_unpack_member(u, json, "basicProperties", LII_JSON_OBJECT);
    li_slice queue = before_last(r->partition, "::"); /* the virtual host follows */

    if (queue.ptr)
        r->partition = queue;
    r->value = lii_unpack_base64(u, json, "data");
    r->id = lii_unpack_text(u, properties, "messageId");
    r->reply_to = lii_unpack_string(u, lii_json_get(properties, "replyTo", LI_Z));
    r->correlation_id = lii_unpack_string(u, lii_json_get(properties, "correlationId", LI_Z));
    r->content_type = lii_unpack_string(u, lii_json_get(properties, "contentType", LI_Z));
    r->time_ms = java_date_ms(lii_unpack_text(u, properties, "timestamp"));
    lii_unpack_broker_headers(u, lii_unpack_member(u, properties, "headers", LII_JSON_OBJECT));
}

static void unpack_activemq(lii_unpacker *u, lii_json_value json, li_batch_record *r)
{
    r->value = lii_unpack_base64(u, json, "data");
    r->id = lii_unpack_text(u, json, "messageID");
    r->partition = lii_unpack_text(u, lii_unpack_member(u, json, "destination", LII_JSON_OBJECT), "physicalName");
    r->time_ms = whole_member(u, json, "timestamp");
    lii_unpack_broker_headers(u, lii_unpack_member(u, json, "properties", LII_JSON_OBJECT));
}

static void unpack_documentdb(lii_unpacker *u, lii_json_value json, li_batch_record *r)
{
    lii_json_value change = required_object(u, json, "event");
    lii_json_value time = lii_json_get(lii_json_get(change, "clusterTime", LI_Z), "$timestamp", LI_Z);

    r->value = raw_json(change);
    r->id = r->position = lii_unpack_string(u, lii_json_get(lii_json_get(change, "_id", LI_Z), "_data", LI_Z));
    r->time_ms = whole_member(u, time, "t") * 1000;
}

/* ---- the event */

typedef struct event_form {
    const char *source; /* the eventSource of the event, or of each record */
    const char *list;   /* the member with the records */
    int32_t list_type;  /* an object has an array for each partition */
    lii_records_order order;
    lii_records_report report;
    void (*unpack)(lii_unpacker *unpacker, lii_json_value json, li_batch_record *record);
} event_form;

static const event_form event_forms[] = {
    { "aws:sqs", "Records", LII_JSON_ARRAY, LII_ORDER_KEY, LII_REPORT_IDENTIFIERS, unpack_sqs },
    { "aws:kinesis", "Records", LII_JSON_ARRAY, LII_ORDER_PARTITION, LII_REPORT_IDENTIFIERS, unpack_kinesis },
    { "aws:dynamodb", "Records", LII_JSON_ARRAY, LII_ORDER_PARTITION, LII_REPORT_IDENTIFIERS, unpack_dynamodb },
    { "aws:kafka", "records", LII_JSON_OBJECT, LII_ORDER_PARTITION, LII_REPORT_OFFSETS, unpack_kafka },
    { "SelfManagedKafka", "records", LII_JSON_OBJECT, LII_ORDER_PARTITION, LII_REPORT_OFFSETS, unpack_kafka },
    { "aws:rmq", "rmqMessagesByQueue", LII_JSON_OBJECT, LII_ORDER_PARTITION, LII_REPORT_NOTHING, unpack_rabbitmq },
    { "aws:mq", "messages", LII_JSON_ARRAY, LII_ORDER_PARTITION, LII_REPORT_NOTHING, unpack_activemq },
    { "aws:amq", "messages", LII_JSON_ARRAY, LII_ORDER_PARTITION, LII_REPORT_NOTHING, unpack_activemq },
    { "aws:docdb", "events", LII_JSON_ARRAY, LII_ORDER_PARTITION, LII_REPORT_NOTHING, unpack_documentdb },
};

/* An empty "Records" names no source. The final invocation of a tumbling window has one. */
static const event_form *form_of_event(lii_json_value event)
{
    lii_json_value list = lii_json_get(event, "Records", LI_Z);
    lii_json_value named = event;
    lii_json_value source;
    size_t at = 0;

    if (list.type == LII_JSON_ARRAY && !lii_json_next(list, &at, NULL, &named))
        return &event_forms[0];
    source = lii_json_get(named, "eventSource", LI_Z);
    for (size_t i = 0; i < sizeof event_forms / sizeof event_forms[0]; i++)
        if (lii_json_text_is(source, event_forms[i].source, LI_Z))
            return &event_forms[i];
    return NULL;
}

static li_status unpack_record(event_reader *e, const event_form *form, lii_json_value json, li_slice partition)
{
    li_batch_record record = { .partition = partition, .attempt = e->attempt };
    lii_json_value source = lii_json_get(json, "eventSource", LI_Z);
    lii_unpacker *u = &e->unpacker;
    li_status status;

    lii_unpacker_begin(u, json.len);
    if (json.type != LII_JSON_OBJECT)
        lii_unpacker_refuse(u, "each record", "an object");
    if (source.type != LII_JSON_NONE && !lii_json_text_is(source, form->source, LI_Z))
        lii_unpacker_refuse(u, "eventSource", "the same in all records");
    form->unpack(u, json, &record);
    status = lii_unpacker_end(u, &record);
    if (status != LI_OK)
        return status;
    return lii_records_add(e->records, &record, record.id, lii_piece(NULL, 0));
}

static li_status unpack_array(event_reader *e, const event_form *form, lii_json_value array, li_slice partition)
{
    li_status status = LI_OK;
    lii_json_value json;

    for (size_t at = 0; status == LI_OK && lii_json_next(array, &at, NULL, &json);) {
        if (e->records->n == LII_EVENT_RECORDS_MAX) {
            lii_unpacker_refuse(&e->unpacker, "the number of records", "at most 10000");
            return LI_E_INVALID;
        }
        status = unpack_record(e, form, json, partition);
    }
    return status;
}

/* Each record gets a copy of its partition's name, so that name has a limit. */
static li_status unpack_partitions(event_reader *e, const event_form *form, lii_json_value partitions)
{
    li_status status = LI_OK;
    lii_json_value name, array;
    char text[1024];

    for (size_t at = 0; status == LI_OK && lii_json_next(partitions, &at, &name, &array);) {
        size_t len = lii_json_text(name, text, sizeof text);

        if (array.type != LII_JSON_ARRAY || len > sizeof text) {
            lii_unpacker_refuse(&e->unpacker, form->list, "an object of arrays, with names of at most 1024 bytes");
            return LI_E_INVALID;
        }
        status = unpack_array(e, form, array, lii_piece(text, len));
    }
    return status;
}

li_status lii_records_of_event(lii_records *records, li_slice event, uint32_t attempt, li_error *err)
{
    event_reader e = { .records = records, .attempt = attempt };
    lii_json_value root = lii_json_parse(event.ptr, event.len);
    const event_form *form = form_of_event(root);
    lii_json_value list;
    li_status status;

    if (!form)
        return lii_error(err, LI_E_INVALID, LI_DETAIL_NONE, NULL,
                         "the event is not a batch: its eventSource must be aws:sqs, aws:kinesis, aws:dynamodb, "
                         "aws:kafka, SelfManagedKafka, aws:rmq, aws:mq or aws:docdb");
    list = lii_json_get(root, form->list, LI_Z);
    if (list.type != form->list_type)
        return lii_error(err, LI_E_INVALID, LI_DETAIL_NONE, NULL, "an event of %s must have the %s \"%s\"",
                         form->source, form->list_type == LII_JSON_ARRAY ? "array" : "object", form->list);
    records->order = form->order;
    records->report = form->report;
    lii_unpacker_init(&e.unpacker, records->allocator);
    if (list.type == LII_JSON_ARRAY)
        status = unpack_array(&e, form, list, lii_piece(NULL, 0));
    else
        status = unpack_partitions(&e, form, list);
    lii_unpacker_fini(&e.unpacker);
    if (status != LI_E_INVALID)
        return status;
    return lii_error(err, status, LI_DETAIL_NONE, NULL, "%s must be %s (the record at index %zu of an event of %s)",
                     e.unpacker.member, e.unpacker.expected, records->n, form->source);
}
