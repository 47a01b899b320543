/* sqs.c - the operations of the SQS API that functions can call on the engine's local queues: SendMessage, SendMessageBatch, GetQueueUrl
 * and GetQueueAttributes. service.c routes requests here. */
#include <cjson/cJSON.h>
#include <stdio.h>
#include <string.h>

#include "api/aws/aws.h"

enum { BATCH_MAX = 10 };
/* SQS refuses a FIFO message without a deduplication ID unless its queue has ContentBasedDeduplication, so a program that sends such a
 * message expects that attribute. */
enum { CONTENT_BASED = 1 };

/* ---- reading requests */

/* Find the queue by its name, or by the last part of its URL or ARN. If there is none, respond with an error and return NULL. */
static li_local_queue *find(const lii_aws_call *call, const cJSON *body)
{
    const char *name = lii_aws_text(body, "QueueUrl"), *end;
    li_local_queue *queue;

    name = name[0] ? name : lii_aws_text(body, "QueueName");
    end = strrchr(name, strncmp(name, "arn:", 4) == 0 ? ':' : '/');
    name = end ? end + 1 : name;
    if (li_local_queue_find(call->request->engine, name, LI_Z, &queue) == LI_OK)
        return queue;
    lii_reply_header(call->request, "x-amzn-query-error", "AWS.SimpleQueueService.NonExistentQueue;Sender", 46);
    lii_aws_refuse(call, 400, call->protocol == LII_AWS_QUERY ? "AWS.SimpleQueueService.NonExistentQueue" : "com.amazonaws.sqs#QueueDoesNotExist",
                   "The specified queue does not exist: %.80s", name);
    return NULL;
}

static cJSON *read_body(const lii_aws_call *call)
{
    li_slice given = call->request->given.body;
    cJSON *body = call->protocol == LII_AWS_QUERY ? lii_aws_form_read(given) : cJSON_ParseWithLength(given.ptr, given.len);

    if (!cJSON_IsObject(body)) {
        lii_aws_refuse(call, 400, "com.amazon.coral.service#SerializationException", "The request body must be a JSON object");
        cJSON_Delete(body);
        return NULL;
    }
    return body;
}

/* ---- messages */

static void send_message(const lii_aws_call *call)
{
    cJSON *body = read_body(call);
    const char *code, *why;
    lii_json_writer w;
    li_status status;
    li_local_queue *q = body ? find(call, body) : NULL;

    if (q) {
        lii_json_begin(&w, &call->request->out);
        lii_json_open(&w, '{');
        status = lii_aws_message_send(q, CONTENT_BASED, body, &w, &code, &why);
        lii_json_close(&w, '}');
        if (status == LI_OK)
            lii_aws_reply(call);
        else if (code)
            lii_aws_refuse(call, 400, code, "%s", why);
        else
            lii_aws_refuse_unstored(call, status);
    }
    cJSON_Delete(body);
}

static void send_each(const lii_aws_call *call, li_local_queue *q, const cJSON *entries)
{
    const char *codes[BATCH_MAX], *whys[BATCH_MAX];
    li_status results[BATCH_MAX];
    const cJSON *each;
    lii_json_writer w;
    int i = 0, n_unstored = 0;

    lii_json_begin(&w, &call->request->out);
    lii_json_open(&w, '{');
    lii_json_key(&w, "Successful");
    lii_json_open(&w, '[');
    cJSON_ArrayForEach(each, entries)
    {
        size_t len = call->request->out.len;
        lii_json_writer before = w;

        lii_json_open(&w, '{');
        lii_json_member_string(&w, "Id", lii_aws_text(each, "Id"), LI_Z);
        results[i] = lii_aws_message_send(q, CONTENT_BASED, each, &w, &codes[i], &whys[i]);
        lii_json_close(&w, '}');
        n_unstored += results[i] != LI_OK && !codes[i];
        if (results[i++] != LI_OK) {             /* it is listed under Failed instead */
            call->request->out.len = len;
            w = before;
        }
    }
    if (i > 0 && n_unstored == i) {              /* the SDKs retry a failed request, but not the failed entries of a successful one */
        lii_aws_refuse_unstored(call, results[0]);
        return;
    }
    lii_json_close(&w, ']');
    lii_json_key(&w, "Failed");
    lii_json_open(&w, '[');
    i = 0;
    cJSON_ArrayForEach(each, entries)
        if (results[i++] != LI_OK) {
            lii_json_open(&w, '{');
            lii_json_member_string(&w, "Id", lii_aws_text(each, "Id"), LI_Z);
            lii_json_key(&w, "SenderFault");
            lii_json_bool(&w, codes[i - 1] != NULL);
            lii_json_member_string(&w, "Code", codes[i - 1] ? strchr(codes[i - 1], '#') + 1 : lii_aws_unstored_code("sqs", results[i - 1]), LI_Z);
            lii_json_member_string(&w, "Message", whys[i - 1], LI_Z);
            lii_json_close(&w, '}');
        }
    lii_json_close(&w, ']');
    lii_json_close(&w, '}');
    lii_aws_reply(call);
}

static void send_batch(const lii_aws_call *call)
{
    cJSON *body = read_body(call);
    const cJSON *entries = cJSON_GetObjectItemCaseSensitive(body, "Entries");
    int n = cJSON_GetArraySize(entries);
    li_local_queue *q = body ? find(call, body) : NULL;

    if (q) {
        if (n < 1 || n > BATCH_MAX)
            lii_aws_refuse(call, 400, n < 1 ? "com.amazonaws.sqs#EmptyBatchRequest" : "com.amazonaws.sqs#TooManyEntriesInBatchRequest",
                           "A batch must have 1 to %d entries, but has %d", BATCH_MAX, n);
        else
            send_each(call, q, entries);
    }
    cJSON_Delete(body);
}

/* ---- GetQueueUrl and GetQueueAttributes */

/* The URL has the host of the request, so that the client can reach it. */
static void get_url(const lii_aws_call *call)
{
    lii_request *request = call->request;
    cJSON *body = read_body(call);
    li_local_queue *q = body ? find(call, body) : NULL;

    if (q) {
        lii_buf_addf(&request->out, "{\"QueueUrl\":\"%s://%.*s/%s/%s\"}", lii_request_scheme(request), LII_TEXT_OF(request->host),
                     li_engine_get_account(request->engine), li_local_queue_get_name(q));
        lii_aws_reply(call);
    }
    cJSON_Delete(body);
}

static void write_attribute(lii_json_writer *w, const cJSON *names, const char *name, const char *value)
{
    const cJSON *each;

    cJSON_ArrayForEach(each, names)
        if (cJSON_IsString(each) && (strcmp(each->valuestring, "All") == 0 || strcmp(each->valuestring, name) == 0)) {
            lii_json_member_string(w, name, value, LI_Z);
            return;
        }
}

static void write_number(lii_json_writer *w, const cJSON *names, const char *name, uint64_t value)
{
    char text[24];

    snprintf(text, sizeof text, "%llu", (unsigned long long)value);
    write_attribute(w, names, name, text);
}

static void get_attributes(const lii_aws_call *call)
{
    const li_engine *engine = call->request->engine;
    cJSON *body = read_body(call);
    const cJSON *names = cJSON_GetObjectItemCaseSensitive(body, "AttributeNames");
    uint64_t n_all, n_visible, n_delayed;
    lii_json_writer w;
    char text[300];
    li_local_queue *q = body ? find(call, body) : NULL;

    if (q) {
        n_all = li_local_queue_count(q);
        n_visible = li_local_queue_visible(q);
        n_delayed = li_local_queue_delayed(q);
        lii_json_begin(&w, &call->request->out);
        lii_json_open(&w, '{');
        lii_json_key(&w, "Attributes");
        lii_json_open(&w, '{');
        snprintf(text, sizeof text, "arn:%s:sqs:%s:%s:%s", li_engine_get_partition(engine), li_engine_get_region(engine), li_engine_get_account(engine),
                 li_local_queue_get_name(q));
        write_attribute(&w, names, "QueueArn", text);
        write_number(&w, names, "ApproximateNumberOfMessages", n_visible);
        write_number(&w, names, "ApproximateNumberOfMessagesNotVisible", n_all > n_visible + n_delayed ? n_all - n_visible - n_delayed : 0);
        write_number(&w, names, "ApproximateNumberOfMessagesDelayed", n_delayed);
        write_number(&w, names, "VisibilityTimeout", li_local_queue_get_visibility_timeout_ms(q) / 1000);
        write_number(&w, names, "DelaySeconds", li_local_queue_get_delay_ms(q) / 1000);
        if (li_local_queue_is_fifo(q)) {
            write_attribute(&w, names, "FifoQueue", "true");
            write_attribute(&w, names, "ContentBasedDeduplication", li_local_queue_is_content_based(q) ? "true" : "false");
        }
        lii_json_close(&w, '}');
        lii_json_close(&w, '}');
        lii_aws_reply(call);
    }
    cJSON_Delete(body);
}

const lii_aws_operation lii_sqs_operations[] = { { "sqs", "SendMessage", send_message },
                                                 { "sqs", "SendMessageBatch", send_batch },
                                                 { "sqs", "GetQueueUrl", get_url },
                                                 { "sqs", "GetQueueAttributes", get_attributes },
                                                 { NULL, NULL, NULL } };
