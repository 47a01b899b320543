/* sqs_receive.c - ReceiveMessage with long polling, DeleteMessage, ChangeMessageVisibility, and their batch forms. A
 * receipt handle is the receipt of the local queue, so a function can also use those in its events. sqs.c lists these
 * operations. */
#include <stdio.h>

#include "api/aws/sqs.h"
#include "base/os.h"
#include "json/document.h"

/* A ReceiveMessage request that may outlive its body. */
typedef struct receiving {
    lii_aws_call call;
    cJSON *system_names[2], *names;
} receiving;

/* A name is All, the attribute's name, or a prefix followed by ".*". */
static int is_wanted(const cJSON *names, const char *name)
{
    const cJSON *each;

    cJSON_ArrayForEach(each, names) {
        const char *text = lii_aws_string(each);
        size_t len = strlen(text);

        if (strcmp(text, "All") == 0 || strcmp(text, "*") == 0 || strcmp(text, name) == 0)
            return 1;
        if (len >= 2 && strcmp(text + len - 2, ".*") == 0 && strncmp(text, name, len - 2) == 0)
            return 1;
    }
    return 0;
}

static void write_system(const receiving *r, lii_json_writer *w, const char *name, li_slice value)
{
    if (!is_wanted(r->system_names[0], name) && !is_wanted(r->system_names[1], name))
        return;
    lii_json_key_text(w, name, strlen(name));
    lii_json_string(w, value.ptr, value.len);
}

static void write_system_number(const receiving *r, lii_json_writer *w, const char *name, uint64_t value)
{
    char text[24];

    write_system(r, w, name, lii_piece(text, (size_t)snprintf(text, sizeof text, "%llu", (unsigned long long)value)));
}

static void write_system_attributes(const receiving *r, const li_local_message *m, lii_json_writer *w)
{
    size_t i;

    if (cJSON_GetArraySize(r->system_names[0]) + cJSON_GetArraySize(r->system_names[1]) == 0)
        return;
    lii_json_key(w, "Attributes");
    lii_json_open(w, '{');
    write_system(r, w, "SenderId", lii_slice(li_engine_get_account(r->call.request->engine), LI_Z));
    write_system_number(r, w, "SentTimestamp", m->sent_ms);
    write_system_number(r, w, "ApproximateReceiveCount", m->receive_count);
    write_system_number(r, w, "ApproximateFirstReceiveTimestamp", m->first_received_ms);
    for (i = m->n_attributes; i < m->n_attributes + m->n_system; i++)
        write_system(r, w, m->attributes[i].name.ptr, m->attributes[i].value);
    lii_json_close(w, '}');
}

void lii_aws_write_attribute(lii_json_writer *w, const li_record_attribute *a)
{
    lii_json_key_text(w, a->name.ptr, a->name.len);
    lii_json_open(w, '{');
    if (strncmp(a->type.ptr, "Binary", 6) == 0) {
        lii_json_key(w, "BinaryValue");
        lii_json_base64(w, a->value.ptr, a->value.len);
    } else {
        lii_json_member_string(w, "StringValue", a->value.ptr, a->value.len);
    }
    lii_json_member_string(w, "DataType", a->type.ptr, a->type.len);
    lii_json_close(w, '}');
}

/* The digest is of the attributes that are returned. */
static void write_attributes(const receiving *r, const li_local_message *m, lii_json_writer *w)
{
    li_record_attribute *wanted = lii_alloc(&lii_malloc_allocator, (m->n_attributes + 1) * sizeof *wanted);
    size_t n = 0;
    size_t i;

    if (!wanted) {
        w->out->status = LI_E_NOMEM;
        return;
    }
    for (i = 0; i < m->n_attributes; i++)
        if (is_wanted(r->names, m->attributes[i].name.ptr))
            wanted[n++] = m->attributes[i];
    if (n > 0) {
        lii_sqs_write_attributes_md5(w, "MD5OfMessageAttributes", wanted, n);
        lii_json_key(w, "MessageAttributes");
        lii_json_open(w, '{');
        for (i = 0; i < n; i++)
            lii_aws_write_attribute(w, &wanted[i]);
        lii_json_close(w, '}');
    }
    lii_free(&lii_malloc_allocator, wanted);
}

static void write_message(const receiving *r, const li_local_message *m, lii_json_writer *w)
{
    char id[LI_ID_TEXT_SIZE];

    lii_json_open(w, '{');
    li_id_format(&m->id, id);
    lii_json_member_string(w, "MessageId", id, LI_Z);
    li_id_format(&m->receipt, id);
    lii_json_member_string(w, "ReceiptHandle", id, LI_Z);
    lii_sqs_write_md5(w, "MD5OfBody", lii_piece(m->body, m->body_len));
    lii_json_member_string(w, "Body", m->body, m->body_len);
    write_system_attributes(r, m, w);
    write_attributes(r, m, w);
    lii_json_close(w, '}');
}

static void receiving_free(receiving *r)
{
    cJSON_Delete(r->system_names[0]);
    cJSON_Delete(r->system_names[1]);
    cJSON_Delete(r->names);
    lii_free(&lii_malloc_allocator, r);
}

static void received(void *user, const li_local_message *messages, size_t n)
{
    receiving *r = user;
    lii_aws_call call = r->call;
    lii_json_writer w;
    size_t i;

    if (n > 0) {
        lii_reply_list(call.request, &w, "Messages");
        for (i = 0; i < n; i++)
            write_message(r, &messages[i], &w);
        lii_buf_add_z(w.out, "]}");
    } else {
        lii_buf_add_z(&call.request->out, "{}");
    }
    receiving_free(r);
    lii_aws_reply(&call);
}

static int32_t is_abandoned(void *user)
{
    const lii_request *request = ((const receiving *)user)->call.request;

    return request->given.is_abandoned && request->given.is_abandoned(request->user);
}

/* A virtual clock stands still while a function runs, so the function's own long poll would never end. The SDKs pass on
 * the trace header of the invocation, which has a Lineage. */
static int would_wait_forever(const lii_request *request)
{
    li_slice trace = lii_request_header(request, "X-Amzn-Trace-Id");

    return li_clock_is_virtual(li_engine_get_clock(request->engine)) && trace.ptr &&
           lii_memmem(trace.ptr, trace.len, "Lineage=", 8);
}

static li_status read_number(const cJSON *body, const char *name, int lowest, int highest, int64_t *value,
                             lii_aws_error *error)
{
    char shown[LII_AWS_SHOWN];

    if (lii_aws_integer(lii_aws_member(body, name), lowest, highest, value))
        return LI_OK;
    lii_aws_shown(lii_aws_member(body, name), shown);
    if (lowest > 0)
        return lii_aws_fail(error, "InvalidParameterValue",
                            "Value %s for parameter %s is invalid. Reason: Must be between %d and %d, if provided.",
                            shown, name, lowest, highest);
    return lii_aws_fail(error, "InvalidParameterValue",
                        "Value %s for parameter %s is invalid. Reason: Must be >= %d and <= %d, if provided.", shown,
                        name, lowest, highest);
}

static void copy_wait(void *wait_ms, const li_local_queue_options *options)
{
    *(uint64_t *)wait_ms = options->wait_ms;
}

/* *copy is NULL if the request has no such list. Returns 0 if memory ran out. */
static int copy_names(const cJSON *body, const char *name, cJSON **copy)
{
    const cJSON *names = lii_aws_member(body, name);

    *copy = cJSON_Duplicate(names, 1);
    return *copy || !names;
}

/* NULL: out of memory. */
static receiving *receiving_new(const lii_aws_call *call, const cJSON *body)
{
    receiving *r = lii_zalloc(&lii_malloc_allocator, sizeof *r);

    if (!r)
        return NULL;
    r->call = *call;
    if (copy_names(body, "MessageSystemAttributeNames", &r->system_names[0]) &&
        copy_names(body, "AttributeNames", &r->system_names[1]) && copy_names(body, "MessageAttributeNames", &r->names))
        return r;
    receiving_free(r);
    return NULL;
}

void lii_sqs_receive(const lii_aws_call *call, const cJSON *body)
{
    li_local_queue *queue = lii_sqs_queue(call, body);
    int64_t max = 1;
    int64_t timeout_s = -1;
    int64_t wait_s = -1;
    li_status status = LI_E_NOMEM;
    uint64_t timeout_ms = UINT64_MAX; /* the queue's own */
    uint64_t wait_ms = 0;
    lii_aws_error error;
    receiving *r;

    if (!queue)
        return;
    if (read_number(body, "MaxNumberOfMessages", 1, LII_AWS_BATCH_MAX, &max, &error) != LI_OK ||
        read_number(body, "VisibilityTimeout", 0, LII_SQS_VISIBILITY_MAX_S, &timeout_s, &error) != LI_OK ||
        read_number(body, "WaitTimeSeconds", 0, LII_SQS_WAIT_MAX_S, &wait_s, &error) != LI_OK) {
        lii_sqs_refuse(call, &error);
        return;
    }
    li_local_queue_describe(queue, copy_wait, &wait_ms);
    if (would_wait_forever(call->request))
        wait_s = 0;
    if (wait_s >= 0)
        wait_ms = (uint64_t)wait_s * 1000;
    if (timeout_s >= 0)
        timeout_ms = (uint64_t)timeout_s * 1000;
    r = receiving_new(call, body);
    if (r)
        status = li_local_queue_poll(call->request->engine, queue, timeout_ms, (size_t)max, wait_ms, received,
                                     is_abandoned, r);
    if (status == LI_OK)
        return;
    if (r)
        receiving_free(r);
    if (status == LI_E_FULL)
        lii_aws_refuse(call, 403, lii_aws_unstored_code("sqs", status),
                       "Too many ReceiveMessage requests are waiting on this queue.");
    else
        lii_aws_refuse(call, 500, lii_aws_unstored_code("sqs", status), "%s", li_strerror(status));
}

/* ---- deleting, and changing the visibility */

static li_status read_receipt(const cJSON *entry, li_id *receipt, lii_aws_error *error)
{
    const char *handle = lii_aws_text(entry, "ReceiptHandle");

    if (!handle[0])
        return lii_aws_fail(error, "MissingParameter", "The request must contain the parameter ReceiptHandle.");
    if (li_id_parse(handle, LI_Z, receipt) != 0)
        return lii_aws_fail(error, "ReceiptHandleIsInvalid",
                            "The input receipt handle \"%.200s\" is not a valid receipt handle.", handle);
    return LI_OK;
}

/* As in SQS, an old receipt handle succeeds and may delete nothing. */
static li_status delete(const lii_aws_call *call, li_local_queue *queue, const cJSON *entry, lii_json_writer *w,
                        lii_aws_error *error)
{
    li_id receipt;
    li_status status = read_receipt(entry, &receipt, error);

    (void)call;
    (void)w;
    if (status == LI_OK)
        status = li_local_queue_delete(queue, &receipt);
    if (status == LI_E_NOT_FOUND)
        return LI_OK;
    return status;
}

static li_status change_visibility(const lii_aws_call *call, li_local_queue *queue, const cJSON *entry,
                                   lii_json_writer *w, lii_aws_error *error)
{
    int64_t seconds = -1;
    li_status status;
    li_id receipt;

    (void)call;
    (void)w;
    if (read_receipt(entry, &receipt, error) != LI_OK ||
        read_number(entry, "VisibilityTimeout", 0, LII_SQS_VISIBILITY_MAX_S, &seconds, error) != LI_OK)
        return LI_E_VALIDATION;
    if (seconds < 0)
        return lii_aws_fail(error, "MissingParameter", "The request must contain the parameter VisibilityTimeout.");
    status = li_local_queue_change_visibility(queue, &receipt, (uint64_t)seconds * 1000);
    if (status != LI_E_NOT_FOUND)
        return status;
    return lii_aws_fail(
        error, "InvalidParameterValue",
        "Value %s for parameter ReceiptHandle is invalid. Reason: Message does not exist or is not available for visibility timeout change.",
        lii_aws_text(entry, "ReceiptHandle"));
}

void lii_sqs_delete(const lii_aws_call *call, const cJSON *body)
{
    lii_sqs_run_one(call, body, delete);
}

void lii_sqs_delete_batch(const lii_aws_call *call, const cJSON *body)
{
    lii_sqs_run_batch(call, body, delete);
}

void lii_sqs_change_visibility(const lii_aws_call *call, const cJSON *body)
{
    lii_sqs_run_one(call, body, change_visibility);
}

void lii_sqs_change_visibility_batch(const lii_aws_call *call, const cJSON *body)
{
    lii_sqs_run_batch(call, body, change_visibility);
}
