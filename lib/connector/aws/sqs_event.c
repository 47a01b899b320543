/* sqs_event.c - converts the messages of a ReceiveMessage response into the records of a Lambda event, without any I/O.
 * Strings are copied with their JSON escapes unchanged (ESM-70..72). */
#include "connector/aws/sqs.h"

#include <stdlib.h>

#include "json/scan.h"
#include "json/write.h"

static void member(lii_json_writer *w, const char *name, lii_json_value value)
{
    if (value.type != LII_JSON_STRING)
        return;
    lii_json_member_raw(w, name, value.ptr, value.len);
}

/* The service model makes every member of a message optional, but handlers expect these in every record. */
static void member_or_empty(lii_json_writer *w, const char *name, lii_json_value value)
{
    if (value.type == LII_JSON_STRING)
        member(w, name, value);
    else
        lii_json_member_string(w, name, "", 0);
}

/* The attributes that every message has come first. Unlisted ones, such as the queue's own, are left out. */
static void write_attributes(lii_json_writer *w, lii_json_value attributes)
{
    static const char *const order[] = {
        "ApproximateReceiveCount",          "SentTimestamp",  "SenderId",
        "ApproximateFirstReceiveTimestamp", "SequenceNumber", "MessageGroupId",
        "MessageDeduplicationId",           "AWSTraceHeader", "DeadLetterQueueSourceArn"
    };
    size_t i;

    lii_json_key(w, "attributes");
    lii_json_open(w, '{');
    for (i = 0; i < sizeof order / sizeof order[0]; i++)
        member(w, order[i], lii_json_get(attributes, order[i], LI_Z));
    lii_json_close(w, '}');
}

static void write_message_attributes(lii_json_writer *w, lii_json_value all)
{
    lii_json_value name, a;
    size_t at = 0;

    lii_json_open(w, '{');
    while (all.type == LII_JSON_OBJECT && lii_json_next(all, &at, &name, &a)) {
        if (w->needs_comma)
            lii_buf_add_byte(w->out, ',');
        lii_buf_add(w->out, name.ptr, name.len);
        lii_buf_add_byte(w->out, ':');
        w->needs_comma = 0;
        lii_json_open(w, '{');
        member(w, "stringValue", lii_json_get(a, "StringValue", LI_Z));
        member(w, "binaryValue", lii_json_get(a, "BinaryValue", LI_Z));
        lii_json_member_raw(w, "stringListValues", "[]", 2);
        lii_json_member_raw(w, "binaryListValues", "[]", 2);
        member(w, "dataType", lii_json_get(a, "DataType", LI_Z));
        lii_json_close(w, '}');
    }
    lii_json_close(w, '}');
}

static void write_record(lii_buf *out, lii_json_value m, const li_source_host *host, lii_sqs_record *r)
{
    size_t at = out->len;
    lii_json_writer w;

    lii_json_begin(&w, out);
    lii_json_open(&w, '{');
    member_or_empty(&w, "messageId", lii_json_get(m, "MessageId", LI_Z));
    member_or_empty(&w, "receiptHandle", lii_json_get(m, "ReceiptHandle", LI_Z));
    r->body_at = out->len - at;
    member_or_empty(&w, "body", lii_json_get(m, "Body", LI_Z));
    r->body_end = out->len - at;
    write_attributes(&w, lii_json_get(m, "Attributes", LI_Z));
    lii_json_key(&w, "messageAttributes");
    r->attributes_at = out->len - at;
    write_message_attributes(&w, lii_json_get(m, "MessageAttributes", LI_Z));
    r->attributes_end = out->len - at;
    r->allocator = out->allocator;
    member(&w, "md5OfBody", lii_json_get(m, "MD5OfBody", LI_Z));
    member(&w, "md5OfMessageAttributes", lii_json_get(m, "MD5OfMessageAttributes", LI_Z));
    lii_json_member_string(&w, "eventSource", "aws:sqs", LI_Z);
    lii_json_member_string(&w, "eventSourceARN", host->source_arn, LI_Z);
    lii_json_member_string(&w, "awsRegion", host->region, LI_Z);
    lii_json_close(&w, '}');
    r->len = out->len - at;
}

/* Appends an unescaped, NUL-terminated string after the JSON. The result's ptr is an offset in out, because the buffer
 * may still move. */
static li_slice add_text(lii_buf *out, lii_json_value text)
{
    li_slice s = { (const char *)(uintptr_t)out->len, 0 };

    if (text.type != LII_JSON_STRING || lii_buf_reserve(out, text.len + 1) != LI_OK)
        return s;
    s.len = lii_json_unescape(text.ptr + 1, text.len - 2, out->data + out->len);
    out->len += s.len;
    lii_buf_add_byte(out, '\0');
    return s;
}

static uint64_t number_of(lii_json_value attributes, const char *name)
{
    char digits[24] = "";

    lii_json_text(lii_json_get(attributes, name, LI_Z), digits, sizeof digits - 1);
    return strtoull(digits, NULL, 10);
}

/* A body without escapes is in the record already. */
static li_slice add_body(lii_buf *out, lii_json_value body, const lii_sqs_record *r)
{
    if (body.type != LII_JSON_STRING || memchr(body.ptr, '\\', body.len))
        return add_text(out, body);
    return (li_slice){ (const char *)(uintptr_t)(r->body_end - body.len + 1), body.len - 2 };
}

/* Each message has its own memory, because a consumer may hold it for much longer than its neighbors. */
static li_status read_message(lii_json_value m, const li_source_host *host, lii_buf *scratch, lii_sqs_received *r)
{
    li_slice *const texts[] = { &r->id, &r->receipt, &r->body, &r->group, &r->trace, &r->sequence };
    lii_json_value attributes = lii_json_get(m, "Attributes", LI_Z);

    if (m.type != LII_JSON_OBJECT)
        return LI_E_JSON;
    lii_buf_clear(scratch);
    write_record(scratch, m, host, &r->sqs);
    r->id = add_text(scratch, lii_json_get(m, "MessageId", LI_Z));
    r->receipt = add_text(scratch, lii_json_get(m, "ReceiptHandle", LI_Z));
    r->body = add_body(scratch, lii_json_get(m, "Body", LI_Z), &r->sqs);
    r->group = add_text(scratch, lii_json_get(attributes, "MessageGroupId", LI_Z));
    r->trace = add_text(scratch, lii_json_get(attributes, "AWSTraceHeader", LI_Z));
    r->sequence = add_text(scratch, lii_json_get(attributes, "SequenceNumber", LI_Z));
    r->sent_ms = r->sqs.sent_ms = number_of(attributes, "SentTimestamp");
    r->sqs.receive_count = number_of(attributes, "ApproximateReceiveCount");
    if (scratch->status != LI_OK)
        return scratch->status;
    r->text = lii_copy_text(scratch->allocator, scratch->data, scratch->len);
    if (!r->text)
        return LI_E_NOMEM;
    r->sqs.json = r->text;
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++)
        texts[i]->ptr = r->text + (uintptr_t)texts[i]->ptr;
    return LI_OK;
}

li_status lii_sqs_parse(const lii_buf *answer, const li_source_host *host, const li_allocator *allocator,
                        lii_sqs_reception *all)
{
    lii_json_value root = lii_json_parse(answer->data, answer->len);
    lii_json_value messages = lii_json_get(root, "Messages", LI_Z);
    lii_json_value m;
    li_status status = LI_OK;
    lii_buf scratch;
    size_t at = 0;

    if (root.type != LII_JSON_OBJECT)
        return LI_E_JSON;
    if (messages.type != LII_JSON_ARRAY)
        return LI_OK;
    lii_buf_init(&scratch, allocator);
    while (status == LI_OK && all->n < LII_SQS_AT_ONCE && lii_json_next(messages, &at, NULL, &m))
        status = read_message(m, host, &scratch, &all->messages[all->n++]);
    lii_buf_fini(&scratch);
    return status;
}
