/* response.c - responses and errors of SQS, SNS, EventBridge and Kinesis, in the protocol that the client used. */
#include <cjson/cJSON.h>
#include <stdarg.h>
#include <stdio.h>

#include "api/aws/aws.h"

void lii_aws_refuse(const lii_aws_call *call, int32_t status, const char *code, const char *format, ...)
{
    lii_request *request = call->request;
    const char *fault = status < 500 ? "Sender" : "Receiver";
    char text[600];
    va_list args;

    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    lii_buf_clear(&request->out);
    if (call->protocol == LII_AWS_JSON || (call->protocol == LII_AWS_REST && strcmp(call->service, "s3") != 0)) {
        lii_buf_addf(&request->out, "{\"__type\":\"%s\",\"message\":\"", code);
        lii_json_escape(&request->out, text, strlen(text));
        lii_buf_add_z(&request->out, "\"}");
        lii_reply_header(request, "x-amzn-ErrorType", code, strlen(code));
        lii_reply_raw(request, status, "application/x-amz-json-1.0", request->out.data, request->out.len);
        return;
    }
    if (strchr(code, '#'))
        code = strchr(code, '#') + 1;
    if (call->protocol == LII_AWS_QUERY && call->accepts_json) {
        lii_buf_addf(&request->out, "{\"Error\":{\"Code\":\"%s\",\"Message\":\"", code);
        lii_json_escape(&request->out, text, strlen(text));
        lii_buf_addf(&request->out, "\",\"Type\":\"%s\"},\"RequestId\":\"" LII_AWS_REQUEST_ID "\"}", fault);
        lii_reply_raw(request, status, "application/json", request->out.data, request->out.len);
        return;
    }
    if (call->protocol == LII_AWS_QUERY)
        lii_buf_add_z(&request->out, "<ErrorResponse>");
    lii_buf_addf(&request->out, "<Error><Type>%s</Type><Code>%s</Code><Message>", fault, code);
    lii_aws_xml(&request->out, text, strlen(text));
    lii_buf_add_z(&request->out, "</Message></Error>");
    if (call->protocol == LII_AWS_QUERY)
        lii_buf_add_z(&request->out, "<RequestId>" LII_AWS_REQUEST_ID "</RequestId></ErrorResponse>");
    lii_reply_raw(request, status, "text/xml", request->out.data, request->out.len);
}

/* SNS declares the throttle "Throttled", but botocore retries only "Throttling", which all services of the query
 * protocol may send. */
const char *lii_aws_unstored_code(const char *service, li_status status)
{
    int is_full = status == LI_E_FULL;

    if (strcmp(service, "events") == 0)
        return is_full ? "ThrottlingException" : "InternalException";
    if (strcmp(service, "kinesis") == 0)
        return is_full ? "ProvisionedThroughputExceededException" : "InternalFailureException";
    if (strcmp(service, "sqs") == 0)
        return is_full ? "RequestThrottled" : "InternalError";
    return is_full ? "Throttling" : "InternalError";
}

const char *lii_aws_unstored_text(li_status status)
{
    if (status != LI_E_FULL)
        return li_strerror(status);
    return "The queue or stream is full. Retry later, or raise its limit; see lambdainvoke-limits(7).";
}

void lii_aws_refuse_unstored(const lii_aws_call *call, li_status status)
{
    int32_t http = 500;

    if (status == LI_E_FULL) /* as in botocore's _retry.json */
        http = strcmp(call->service, "sqs") == 0 ? 403 : 400;
    lii_aws_refuse(call, http, lii_aws_unstored_code(call->service, status), "The message was not stored: %s",
                   lii_aws_unstored_text(status));
}

void lii_aws_reply(const lii_aws_call *call)
{
    lii_buf *out = &call->request->out;

    if (call->protocol == LII_AWS_QUERY)
        lii_aws_form_reply(call);
    else if (strcmp(call->service, "sqs") == 0)
        lii_reply_raw(call->request, 200, "application/x-amz-json-1.0", out->data, out->len);
    else
        lii_reply_raw(call->request, 200, "application/x-amz-json-1.1", out->data, out->len);
}

void lii_aws_reply_document(const lii_aws_call *call, cJSON *document)
{
    char *text = cJSON_PrintUnformatted(document);

    cJSON_Delete(document);
    if (text) {
        lii_buf_add_z(&call->request->out, text);
        cJSON_free(text);
        lii_aws_reply(call);
    } else {
        lii_aws_refuse_unstored(call, LI_E_NOMEM);
    }
}

void lii_aws_record_send(const lii_aws_call *call, const char *trace, const char *arn, li_slice message)
{
    li_history_entry entry = {
        .size = sizeof entry, .kind = LI_HISTORY_SEND, .parent_trace = trace, .resource = arn, .text = message
    };

    if (!trace[0])
        return;
    entry.what = call->operation;
    li_history_add(call->request->engine, &entry);
}

const char *lii_aws_new_id(const lii_aws_call *call, char text[LI_ID_TEXT_SIZE])
{
    li_api *api = call->request->api;
    li_id id;

    pthread_mutex_lock(&api->locked.lock);
    lii_random_id(&api->locked.random, &id);
    pthread_mutex_unlock(&api->locked.lock);
    li_id_format(&id, text);
    return text;
}
