/* sqs_send.c - SendMessage and SendMessageBatch: checks a message as SQS does, sends it to a local queue, and writes
 * the digests that clients compare with their own. sqs.c lists these operations, and the admin route of queues
 * (admin/queue.c) sends through it too. */
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "api/aws/sqs.h"
#include "base/base64.h"
#include "base/md5.h"
#include "base/number.h"

enum { ATTRIBUTES_MAX = 10 };
enum { TRANSPORT_STRING = 1, TRANSPORT_BINARY = 2 }; /* the type of a value in the digest of message attributes */

/* ---- MD5 digests */

void lii_sqs_write_md5(lii_json_writer *w, const char *name, li_slice data)
{
    uint8_t digest[16];
    char hex[2 * sizeof digest];

    lii_md5(data.ptr, data.len, digest);
    lii_id_hex(digest, sizeof digest, hex);
    lii_json_member_string(w, name, hex, sizeof hex);
}

static void add_part(lii_buf *out, li_slice part)
{
    lii_buf_add_be(out, part.len, 4);
    lii_buf_add(out, part.ptr, part.len);
}

static int by_name(const void *a, const void *b)
{
    return strcmp(((const li_record_attribute *)a)->name.ptr, ((const li_record_attribute *)b)->name.ptr);
}

void lii_sqs_write_attributes_md5(lii_json_writer *w, const char *name, li_record_attribute *attributes, size_t n)
{
    lii_buf text;
    size_t i;

    if (n == 0)
        return;
    qsort(attributes, n, sizeof *attributes, by_name);
    lii_buf_init(&text, &lii_malloc_allocator);
    for (i = 0; i < n; i++) {
        add_part(&text, attributes[i].name);
        add_part(&text, attributes[i].type);
        if (strncmp(attributes[i].type.ptr, "Binary", 6) == 0)
            lii_buf_add_byte(&text, TRANSPORT_BINARY);
        else
            lii_buf_add_byte(&text, TRANSPORT_STRING);
        add_part(&text, attributes[i].value);
    }
    if (text.status == LI_OK)
        lii_sqs_write_md5(w, name, lii_piece(text.data, text.len));
    else
        w->out->status = text.status;
    lii_buf_fini(&text);
}

/* ---- checking a message */

/* Binary values are decoded in place. */
static li_status read_attributes(const cJSON *message, li_record_attribute *out, size_t *n, size_t *size,
                                 lii_aws_error *error)
{
    const cJSON *map = lii_aws_map(message, "MessageAttributes");
    const cJSON *each;

    if (cJSON_GetArraySize(map) > ATTRIBUTES_MAX)
        return lii_aws_fail(error, "InvalidParameterValue", "A message can have at most 10 attributes.");
    cJSON_ArrayForEach(each, map) {
        const char *why = lii_aws_check_attribute(each, size);
        const char *type = lii_aws_text(each, "DataType");
        char *binary = cJSON_GetStringValue(lii_aws_member(each, "BinaryValue"));

        if (!why && (strncasecmp(each->string, "AWS.", 4) == 0 || strncasecmp(each->string, "Amazon.", 7) == 0))
            why = "must not have a name that starts with the reserved prefix 'AWS.' or 'Amazon.'";
        if (why)
            return lii_aws_fail(error, "InvalidParameterValue", "Message (user) attribute '%.100s' %s.", each->string,
                                why);
        out[*n].name = lii_slice(each->string, LI_Z);
        out[*n].type = lii_slice(type, LI_Z);
        if (strncmp(type, "Binary", strlen("Binary")) == 0)
            out[*n].value = lii_piece(binary, lii_base64_read(binary, strlen(binary), binary));
        else
            out[*n].value = lii_slice(lii_aws_text(each, "StringValue"), LI_Z);
        (*n)++;
    }
    return LI_OK;
}

static li_status read_trace(const cJSON *message, li_record_attribute *trace, lii_aws_error *error)
{
    const cJSON *each;

    cJSON_ArrayForEach(each, lii_aws_map(message, "MessageSystemAttributes")) {
        trace->value = lii_slice(lii_aws_text(each, "StringValue"), LI_Z);
        if (strcmp(each->string, "AWSTraceHeader") != 0)
            return lii_aws_fail(error, "InvalidParameterValue", "Message system attribute name '%.100s' is invalid.",
                                each->string);
        if (strcmp(lii_aws_text(each, "DataType"), "String") != 0 || trace->value.len == 0 ||
            trace->value.len >= LII_AWS_TRACE || lii_aws_bad_character(trace->value.ptr) >= 0)
            return lii_aws_fail(error, "InvalidParameterValue",
                                "Message system attribute 'AWSTraceHeader' must be a trace header of type 'String'.");
    }
    return LI_OK;
}

static li_status read_id(const cJSON *message, const char *name, int may_be_empty, li_slice *id, lii_aws_error *error)
{
    *id = lii_slice(lii_aws_text(message, name), LI_Z);
    if (!lii_aws_member(message, name) || (may_be_empty && id->len == 0) || lii_aws_is_fifo_id(id->ptr))
        return LI_OK;
    return lii_aws_fail(
        error, "InvalidParameterValue",
        "Value %.130s for parameter %s is invalid. Reason: %s can only include alphanumeric and punctuation characters. 1 to 128 in length.",
        id->ptr, name, name);
}

static li_status not_for_this_type(const char *name, const char *value, lii_aws_error *error)
{
    return lii_aws_fail(
        error, "InvalidParameterValue",
        "Value %.130s for parameter %s is invalid. Reason: The request include parameter that is not valid for this queue type.",
        value, name);
}

/* A FIFO queue that is not strict, such as one that a mapping has created, is content-based for the SQS API. */
static li_status read_fifo(const li_local_queue_options *queue, int is_admin, const cJSON *message, li_local_send *send,
                           lii_aws_error *error)
{
    char shown[LII_AWS_SHOWN];

    if (read_id(message, "MessageGroupId", is_admin, &send->group, error) != LI_OK ||
        read_id(message, "MessageDeduplicationId", is_admin, &send->deduplication_id, error) != LI_OK)
        return LI_E_VALIDATION;
    if (!queue->is_fifo) {
        if (send->deduplication_id.len > 0 && !is_admin)
            return not_for_this_type("MessageDeduplicationId", send->deduplication_id.ptr, error);
        return LI_OK;
    }
    if (send->group.len == 0)
        return lii_aws_fail(error, "MissingParameter", "The request must contain the parameter MessageGroupId.");
    if (send->delay_ms != 0 && send->delay_ms != LI_LOCAL_QUEUE_DELAY)
        return not_for_this_type("DelaySeconds", lii_aws_shown(lii_aws_member(message, "DelaySeconds"), shown), error);
    if (!is_admin && queue->is_strict && !queue->is_content_based && send->deduplication_id.len == 0)
        return lii_aws_fail(
            error, "InvalidParameterValue",
            "The queue should either have ContentBasedDeduplication enabled or MessageDeduplicationId provided explicitly");
    send->is_content_based = !is_admin;
    return LI_OK;
}

static li_status read_body(const cJSON *message, li_local_send *send, lii_aws_error *error)
{
    const cJSON *delay = lii_aws_member(message, "DelaySeconds");
    char shown[LII_AWS_SHOWN];
    int64_t seconds = 0;
    long bad;

    send->body = lii_slice(lii_aws_text(message, "MessageBody"), LI_Z);
    if (!lii_aws_integer(delay, 0, LII_SQS_DELAY_MAX_S, &seconds))
        return lii_aws_fail(
            error, "InvalidParameterValue",
            "Value %s for parameter DelaySeconds is invalid. Reason: DelaySeconds must be >= 0 and <= 900.",
            lii_aws_shown(delay, shown));
    send->delay_ms = delay ? (uint64_t)seconds * 1000 : LI_LOCAL_QUEUE_DELAY;
    if (send->body.len == 0)
        return lii_aws_fail(error, "MissingParameter", "The request must contain the parameter MessageBody.");
    bad = lii_aws_bad_character(send->body.ptr);
    if (bad >= 0)
        return lii_aws_fail(
            error, "InvalidMessageContents",
            "Invalid binary character '#x%lX' was found in the message body, the set of allowed characters "
            "is #x9 | #xA | #xD | #x20 to #xD7FF | #xE000 to #xFFFD | #x10000 to #x10FFFF",
            bad);
    return LI_OK;
}

/* ---- sending */

static void copy_options(void *user, const li_local_queue_options *options)
{
    *(li_local_queue_options *)user = *options;
}

li_status lii_aws_message_send(const lii_aws_call *call, li_local_queue *queue, const cJSON *message,
                               lii_json_writer *w, lii_aws_error *error)
{
    li_record_attribute attributes[ATTRIBUTES_MAX];
    li_record_attribute trace = { LII_S("AWSTraceHeader"), LII_S("String"), { NULL, 0 } };
    li_local_queue_options options = LI_LOCAL_QUEUE_OPTIONS_INIT;
    li_local_send send = LI_LOCAL_SEND_INIT;
    char text[LI_ID_TEXT_SIZE], header[LII_AWS_TRACE], arn[LII_SQS_ARN_SIZE];
    li_status status;
    size_t size = 0;

    li_local_queue_describe(queue, copy_options, &options);
    if (read_body(message, &send, error) != LI_OK || read_fifo(&options, !call, message, &send, error) != LI_OK ||
        read_attributes(message, attributes, &send.n_attributes, &size, error) != LI_OK ||
        read_trace(message, &trace, error) != LI_OK)
        return LI_E_VALIDATION;
    if (send.body.len + size > options.max_message_bytes)
        return lii_aws_fail(error, "InvalidParameterValue",
                            "One or more parameters are invalid. Reason: Message must be shorter than %llu bytes.",
                            (unsigned long long)options.max_message_bytes);
    send.attributes = attributes;
    send.trace = trace.value;
    if (!send.trace.ptr)
        send.trace = li_z(lii_aws_trace(call, header));
    if (call) /* before the send, which can start a consumer at once */
        lii_aws_record_send(call, lii_aws_trace(call, header),
                            lii_sqs_arn(call->request->engine, lii_slice(li_local_queue_get_name(queue), LI_Z), arn),
                            send.body);
    status = li_local_queue_send_message(queue, &send);
    if (status != LI_OK)
        return status == LI_E_VALIDATION ? LI_E_INVALID : status; /* *error is not filled */
    li_id_format(&send.id, text);
    lii_json_member_string(w, "MessageId", text, LI_Z);
    lii_sqs_write_md5(w, "MD5OfMessageBody", send.body);
    lii_sqs_write_attributes_md5(w, "MD5OfMessageAttributes", attributes, send.n_attributes);
    lii_sqs_write_attributes_md5(w, "MD5OfMessageSystemAttributes", &trace, trace.value.ptr != NULL);
    if (options.is_fifo)
        lii_json_member_string(w, "SequenceNumber", text,
                               (size_t)snprintf(text, sizeof text, "%020llu", (unsigned long long)send.sequence));
    return LI_OK;
}

void lii_sqs_send(const lii_aws_call *call, const cJSON *body)
{
    lii_sqs_run_one(call, body, lii_aws_message_send);
}

void lii_sqs_send_batch(const lii_aws_call *call, const cJSON *body)
{
    const cJSON *each;
    lii_aws_error error;
    size_t size = 0;

    cJSON_ArrayForEach(each, lii_aws_member(body, "Entries")) {
        size += lii_aws_message_size(each, "MessageBody");
    }
    if (size <= LII_SQS_MESSAGE_MAX) {
        lii_sqs_run_batch(call, body, lii_aws_message_send);
        return;
    }
    lii_aws_fail(&error, "BatchRequestTooLong",
                 "Batch requests cannot be longer than %d bytes. You have sent %zu bytes.", LII_SQS_MESSAGE_MAX, size);
    lii_sqs_refuse(call, &error);
}
