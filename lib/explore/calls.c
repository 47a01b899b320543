/* calls.c - which faults a handler's SDK calls and HTTP requests can have (sdk.h). It announces them to the explorer. */
#include "explore/sdk.h"

#define THROTTLING_MESSAGE "Rate exceeded" LII_INJECTED

typedef struct sdk_service {
    const char *name;
    const char *throttling_code;
    int32_t http_status;
    const char *batch_operation; /* succeeds although some of its entries fail */
    const char *operations;      /* that the row is for, separated by spaces; NULL: all */
} sdk_service;

static const char sms_operations[] =
    "CheckIfPhoneNumberIsOptedOut CreateSMSSandboxPhoneNumber DeleteSMSSandboxPhoneNumber GetSMSAttributes "
    "GetSMSSandboxAccountStatus ListOriginationNumbers ListPhoneNumbersOptedOut ListSMSSandboxPhoneNumbers "
    "OptInPhoneNumber SetSMSAttributes VerifySMSSandboxPhoneNumber";

/* The first row that fits applies. The last row is for all other calls. */
static const sdk_service sdk_services[] = {
    { "dynamodb", "ProvisionedThroughputExceededException", 400, "BatchWriteItem", NULL },
    { "events", "ThrottlingException", 400, "PutEvents", NULL },
    { "firehose", "ServiceUnavailableException", 500, NULL, "PutRecord PutRecordBatch" },
    { "kinesis", "ProvisionedThroughputExceededException", 400, "PutRecords", NULL },
    { "lambda", "TooManyRequestsException", 429, NULL, NULL },
    { "s3", "SlowDown", 503, NULL, NULL },
    { "sns", "Throttled", 429, NULL, sms_operations },
    { "sns", "Throttling", 400, "PublishBatch", NULL },
    { "sqs", "RequestThrottled", 400, "SendMessageBatch", NULL },
    { "", "ThrottlingException", 400, NULL, NULL },
};

static const sdk_service *find_sdk_service(const char *name, const char *operation)
{
    const sdk_service *s;

    for (s = sdk_services; s->name[0]; s++) {
        if (strcmp(s->name, name) != 0)
            continue;
        if (!s->operations || lii_is_listed(s->operations, operation))
            break;
    }
    return s;
}

const char *lii_sdk_throttling_code(const lii_sdk_request *r)
{
    return find_sdk_service(r->service, r->operation)->throttling_code;
}

uint32_t li_explore_sdk_faults(const char *service, const char *operation, const char **throttling_code,
                               int32_t *http_status)
{
    uint32_t faults = LI_EXPLORE_DELAY | LI_EXPLORE_ERROR;
    const sdk_service *s;

    if (!service || !operation)
        return 0;
    s = find_sdk_service(service, operation);
    if (throttling_code)
        *throttling_code = s->throttling_code;
    if (http_status)
        *http_status = s->http_status;
    if (lii_sdk_only_reads(operation))
        return faults;
    if (s->batch_operation && strcmp(s->batch_operation, operation) == 0)
        faults |= LI_EXPLORE_ENTRY_ERROR;
    return faults | LI_EXPLORE_CRASH | LI_EXPLORE_RESEND;
}

/* With an idempotency token, a second request has no effect on AWS. A stale read changes a table for a moment, which
 * must not happen to a real one. */
static uint32_t list_sdk_faults(const lii_sdk_state *state, const lii_sdk_request *r, lii_json_value message)
{
    uint32_t faults = li_explore_sdk_faults(r->service, r->operation, NULL, NULL);
    int is_real = lii_json_field(message, "IsReal").type == LII_JSON_TRUE;
    int64_t feasible = 0;

    lii_json_i64(lii_json_field(message, "Possible"), &feasible);
    faults &= (uint32_t)feasible & ~(uint32_t)LI_EXPLORE_ENTRY_ERROR;
    if (lii_sdk_find_token(r, NULL))
        faults &= ~(uint32_t)LI_EXPLORE_RESEND;
    if (!is_real)
        faults |= lii_stale_faults(state, r);
    return faults | lii_partial_fault(r);
}

/* Each protocol has its own form of an error. */
static void write_throttling(const lii_sdk_request *r, lii_buf *out)
{
    static const char xml[] = "%s<Error><Code>%s</Code><Message>" THROTTLING_MESSAGE "</Message></Error>%s";
    const sdk_service *s = find_sdk_service(r->service, r->operation);
    const char *code = s->throttling_code;
    char headers[200] = "\"content-type\":\"text/xml\"";
    lii_buf body;

    lii_buf_init(&body, &lii_malloc_allocator);
    if (strcmp(r->service, "s3") == 0) {
        lii_buf_addf(&body, xml, "", code, "");
    } else if (strcmp(r->service, "ec2") == 0) {
        lii_buf_addf(&body, xml, "<Response><Errors>", code, "</Errors></Response>");
    } else if (r->is_form) {
        lii_buf_addf(&body, xml, "<ErrorResponse>", code, "</ErrorResponse>");
    } else {
        lii_buf_addf(&body, "{\"__type\":\"%s\",\"message\":\"" THROTTLING_MESSAGE "\"}", code);
        snprintf(headers, sizeof headers, "\"content-type\":\"application/json\",\"x-amzn-errortype\":\"%s\"", code);
    }
    lii_buf_addf(out, ",\"Error\":{\"Code\":\"%s\",\"Message\":\"" THROTTLING_MESSAGE "\",\"Status\":%d},", code,
                 (int)s->http_status);
    lii_sdk_write_response(out, s->http_status, lii_sdk_no_value(), headers, &body);
    lii_buf_fini(&body);
}

static void announce_request(lii_sdk_state *state, li_invocation *invocation, const lii_sdk_request *r,
                             lii_json_value message, lii_buf *out)
{
    lii_json_value line = lii_json_field(message, "Where");
    char what[sizeof r->service + sizeof r->operation];
    char where[256] = "";
    uint32_t fault;

    if (line.type == LII_JSON_STRING)
        lii_json_text(line, where, sizeof where - 1);
    snprintf(what, sizeof what, "%s %s", r->service, r->operation);
    fault = lii_explore_announce(invocation, what, where, list_sdk_faults(state, r, message));
    lii_buf_addf(out, "\"Fault\":%lu", (unsigned long)fault);
    if (fault == LI_EXPLORE_ERROR)
        write_throttling(r, out);
}

li_status lii_sdk_announce(lii_sdk_state *state, li_invocation *invocation, lii_json_value message, lii_buf *out)
{
    lii_sdk_request r;
    int is_read = lii_sdk_request_read(&r, lii_json_field(message, "Announce"));

    if (is_read)
        announce_request(state, invocation, &r, message, out);
    lii_sdk_request_fini(&r);
    return is_read ? LI_OK : LI_E_NOMEM;
}

/* The methods that only read are the safe ones of RFC 9110, section 9.2.1. */
uint32_t li_private_explore_http(li_invocation *invocation, const char *method, const char *host, const char *where,
                                 uint32_t possible)
{
    uint32_t faults = LII_EXPLORE_EXTRA | (possible & LI_EXPLORE_LOST_RESPONSE);
    char what[128];

    if (lii_is_listed("GET HEAD OPTIONS TRACE", method))
        return 0;
    if (possible & LI_EXPLORE_CRASH)
        faults |= LII_EXPLORE_HTTP_CRASH;
    if (possible & LI_EXPLORE_DELAY)
        faults |= LII_EXPLORE_HTTP_DELAY;
    if (possible & LI_EXPLORE_ERROR)
        faults |= LII_EXPLORE_HTTP_ERROR;
    snprintf(what, sizeof what, "%.20s %.100s", method, host);
    return lii_explore_announce(invocation, what, where, faults);
}
