/* judge.c - classifies the outcome of a request, and reports failures with the service's own error code and message.
 *
 * client.c calls lii_aws_judge for every response. Sources and destinations call the other functions. The throttling
 * and transient codes are those of botocore's retry rules (botocore/retries/standard.py), plus the throttling errors in
 * the models of the services used here. */
#include "connector/aws/judge.h"

#include <curl/curl.h>
#include <stdio.h>
#include <string.h>

#include "base/crc.h"
#include "base/format/xml.h"
#include "base/owed.h"
#include "base/utf8.h"

/* Each code has a space on both sides. */
static const struct {
    li_status status;
    const char *codes;
} classes[] = {
    { LI_E_THROTTLED,
      " Throttling ThrottlingException ThrottledException RequestThrottledException TooManyRequestsException "
      "ProvisionedThroughputExceededException TransactionInProgressException RequestLimitExceeded BandwidthLimitExceeded "
      "LimitExceededException RequestThrottled SlowDown PriorRequestNotComplete EC2ThrottledException "
      "Throttled OverLimit KmsThrottled KMS.ThrottlingException KMSThrottling KMSThrottlingException " },
    { LI_E_IO,
      " RequestTimeout RequestTimeoutException InternalError InternalException InternalFailure InternalFailureException "
      "InternalServerError ServiceUnavailable " },
    { LI_E_DENIED,
      " AccessDenied AccessDeniedException AuthorizationError NotAuthorized NotAuthorizedForSourceException KmsAccessDenied "
      "KMSAccessDenied KMSAccessDeniedException AuthorizationHeaderMalformed ExpiredToken ExpiredTokenException "
      "IncompleteSignature IncompleteSignatureException InvalidAccessKeyId InvalidClientTokenId InvalidSecurity "
      "InvalidSignatureException InvalidToken MissingAuthenticationToken MissingAuthenticationTokenException RequestExpired "
      "RequestTimeTooSkewed SignatureDoesNotMatch TokenRefreshRequired UnrecognizedClientException " },
    { LI_E_NOT_FOUND,
      " ResourceNotFoundException QueueDoesNotExist AWS.SimpleQueueService.NonExistentQueue NotFound NoSuchBucket " },
    { LI_E_STATE, " ExpiredIteratorException ExpiredNextTokenException " },
    { LI_E_PRECONDITION, " TrimmedDataAccessException " },
};

static const char expired_key[] = " ExpiredToken ExpiredTokenException RequestExpired TokenRefreshRequired ";
static const char unknown_key[] = " InvalidAccessKeyId InvalidClientTokenId InvalidToken UnrecognizedClientException ";

static int is_one_of(const char *codes, const char *code)
{
    char word[LII_AWS_CODE + 2];

    snprintf(word, sizeof word, " %s ", code);
    return strstr(codes, word) != NULL;
}

static li_status of_code(const char *code, li_status otherwise)
{
    size_t i;

    for (i = 0; i < sizeof classes / sizeof classes[0]; i++)
        if (is_one_of(classes[i].codes, code))
            return classes[i].status;
    return otherwise;
}

static li_status of_http(long http)
{
    if (http == 429 || http == 503 || http == 509)
        return LI_E_THROTTLED;
    if (http == 401 || http == 403)
        return LI_E_DENIED;
    if (http == 404)
        return LI_E_NOT_FOUND;
    if (http == 408 || http >= 500)
        return LI_E_IO;
    return LI_E_INVALID;
}

static int is_bad_certificate(int curl)
{
    return curl == CURLE_PEER_FAILED_VERIFICATION || curl == CURLE_SSL_CACERT_BADFILE || curl == CURLE_SSL_ISSUER_ERROR;
}

static void judge_connection(lii_aws_request *r, int curl)
{
    if (r->answer.status != LI_OK)
        r->status = r->answer.status;
    else if (curl == CURLE_ABORTED_BY_CALLBACK)
        r->status = LI_E_CANCELLED;
    else if (curl == CURLE_OUT_OF_MEMORY)
        r->status = LI_E_NOMEM;
    else if (curl == CURLE_OPERATION_TIMEDOUT)
        r->status = LI_E_TIMEOUT;
    else if (is_bad_certificate(curl))
        r->status = LI_E_DENIED;
    else
        r->status = LI_E_IO;
    if (is_bad_certificate(curl) || curl == CURLE_SSL_CONNECT_ERROR || curl == CURLE_SSL_CIPHER)
        snprintf(r->code, sizeof r->code, "TLS error");
    else if (curl == CURLE_COULDNT_RESOLVE_HOST && !r->endpoint->uri && !r->is_direct)
        snprintf(r->code, sizeof r->code, "DNS error");
    if (r->answer.status != LI_OK)
        snprintf(r->message, sizeof r->message, "%s", li_strerror(r->status));
    else if (!r->message[0])
        snprintf(r->message, sizeof r->message, "%s", curl_easy_strerror((CURLcode)curl));
}

/* ---- the body of an error */

/* Copies the first line, as far as it is valid UTF-8. After a signature error, the further lines quote the request with
 * its session token. */
static void copy_line(li_slice text, char *out, size_t size)
{
    size_t len = 0;

    while (len < text.len && len < size - 1 && (unsigned char)text.ptr[len] >= ' ')
        len++;
    snprintf(out, size, "%.*s", (int)lii_utf8_end(text.ptr, len), len > 0 ? text.ptr : "");
}

/* Copies the first of two members that is a string. */
static void copy_member(lii_json_value object, const char *name, const char *other, char *out, size_t size)
{
    lii_json_value value = lii_json_get(object, name, LI_Z);
    char text[LII_AWS_MESSAGE];
    size_t len =
        lii_json_text(value.type == LII_JSON_STRING ? value : lii_json_get(object, other, LI_Z), text, sizeof text);

    copy_line(lii_slice(text, len < sizeof text ? len : sizeof text), out, size);
}

void lii_aws_element(const lii_buf *xml, const char *name, char *out, size_t size)
{
    li_slice text;

    if (lii_xml_find(lii_piece(xml->data, xml->len), name, &text) != LII_XML_WHOLE)
        text.len = 0;
    copy_line(text, out, size);
}

/* A code can have a namespace and a suffix: "com.amazonaws.sqs#QueueDoesNotExist",
 * "ThrottlingException:http://internal.amazon.com/". */
static void read_error(lii_aws_request *r, const char *error_type)
{
    char type[200];
    const char *code;

    if (lii_json_check(r->answer.data, r->answer.len, LII_JSON_DEPTH, NULL) == 0) {
        copy_member(lii_json_root(r->answer.data, r->answer.len), "__type", "code", type, sizeof type);
        copy_member(lii_json_root(r->answer.data, r->answer.len), "message", "Message", r->message, sizeof r->message);
    } else {
        lii_aws_element(&r->answer, "Code", type, sizeof type);
        lii_aws_element(&r->answer, "Message", r->message, sizeof r->message);
    }
    if (!type[0] && error_type)
        copy_line(lii_slice(error_type, LI_Z), type, sizeof type);
    type[strcspn(type, ":")] = '\0';
    code = strrchr(type, '#');
    copy_line(lii_slice(code ? code + 1 : type, LI_Z), r->code, sizeof r->code);
}

void lii_aws_judge(lii_aws_request *r, int curl, long http, const char *error_type)
{
    r->status = LI_OK;
    r->http = r->needs_new_key = 0;
    if (curl != CURLE_OK) {
        judge_connection(r, curl);
    } else if (http < 200 || http >= 300) {
        read_error(r, error_type);
        r->http = (int32_t)http;
        r->status = of_code(r->code, of_http(http));
        /* A long-term key that was rotated is unknown rather than expired. */
        r->needs_new_key = is_one_of(expired_key, r->code) || (r->generation > 0 && is_one_of(unknown_key, r->code));
    }
}

li_status lii_aws_judge_entry(lii_aws_request *r, lii_json_value entry)
{
    copy_member(entry, "Code", "ErrorCode", r->code, sizeof r->code);
    copy_member(entry, "Message", "ErrorMessage", r->message, sizeof r->message);
    return of_code(r->code, LI_E_IO);
}

/* AWS counts throttling as the sender's fault. */
int lii_aws_is_entry_final(lii_json_value entry)
{
    char code[LII_AWS_CODE];

    copy_member(entry, "Code", "ErrorCode", code, sizeof code);
    return lii_json_get(entry, "SenderFault", LI_Z).type == LII_JSON_TRUE && of_code(code, LI_E_IO) != LI_E_THROTTLED;
}

/* ---- reporting */

static int lacks_permission(const lii_aws_request *r)
{
    return strstr(r->code, "AccessDenied") || strstr(r->code, "AuthorizationError") ||
           strstr(r->code, "NotAuthorized") || strstr(r->code, "Forbidden");
}

static void advise(const lii_aws_request *r, li_status status, const char *operation, char *out, size_t size)
{
    const char *batch = strstr(operation, "Batch"); /* IAM has no actions for the batch operations of SQS */
    int is_about_kms = strstr(r->code, "KMS") || strstr(r->code, "Kms") || strstr(r->message, "KMS") ||
                       strstr(r->message, "kms:");
    int action_len = batch ? (int)(batch - operation) : 40;

    if (r->signing != LII_AWS_SIGNED)
        return;
    if (lacks_permission(r) && !is_about_kms)
        snprintf(out, size, " (the credentials need the IAM action %s:%.*s)", r->endpoint->service, action_len,
                 operation);
    else if (is_one_of(expired_key, r->code) && r->generation > 0)
        snprintf(out, size, " (the access key has expired, and is being fetched again)");
    else if (is_one_of(expired_key, r->code))
        snprintf(out, size, " (the access key has expired, and must be replaced)");
    else if (is_one_of(unknown_key, r->code))
        snprintf(
            out, size,
            " (the access key is unknown in %s: it was deleted, is of another partition, or the region is not enabled)",
            r->region);
    else if (strstr(r->message, "scoped to a valid region") || strcmp(r->code, "AuthorizationHeaderMalformed") == 0)
        snprintf(out, size, " (wrong region: the request is for %s, but the endpoint serves another region)",
                 r->region);
    else if (strcmp(r->code, "DNS error") == 0)
        snprintf(out, size, " (check that the region %s exists)", r->region);
    else if (status == LI_E_NOT_FOUND && r->http && r->code[0] && !r->path)
        snprintf(out, size, " (check the ARN's name, account and region, %s)", r->region);
    else if (status == LI_E_DENIED && strcmp(r->code, "TLS error") == 0)
        snprintf(out, size, " (the certificate is not trusted; for a private CA, set AWS_CA_BUNDLE)");
}

void lii_aws_describe(const lii_aws_request *r, li_status status, char out[LII_AWS_TEXT])
{
    const char *dot = r->action ? strrchr(r->action, '.') : NULL;
    const char *message = r->message;
    const char *operation = "The request";
    const char *separator = r->code[0] && message[0] ? ": " : "";
    char http[24] = "";
    char advice[136] = "";

    if (dot)
        operation = dot + 1;
    else if (r->operation)
        operation = r->operation;
    if (r->http)
        snprintf(http, sizeof http, " (HTTP %d)", (int)r->http);
    if (!r->code[0] && !message[0])
        message = status == LI_E_JSON ? "the response does not have the format of this operation" : li_strerror(status);
    advise(r, status, operation, advice, sizeof advice);
    snprintf(out, LII_AWS_TEXT, "%.40s failed%s: %s%s%.499s%s", operation, http, r->code, separator, message, advice);
}

uint32_t lii_aws_failure_key(const lii_aws_request *r, li_status status)
{
    size_t words = r->code[0] ? strcspn(r->message, "0123456789:") : 0;
    const char *action = r->action ? r->action : "";
    char text[LII_AWS_CODE + 160];

    if (words > 60)
        words = 60;
    snprintf(text, sizeof text, "%.60s %d %d %s %.*s", action, (int)status, (int)r->http, r->code, (int)words,
             r->message);
    return lii_crc32(text, strlen(text)) | 1u;
}

static const char *reason_of(const lii_aws_request *r, li_status status)
{
    switch (status) {
    case LI_E_DENIED:
        return lacks_permission(r) ? "EVENT_SOURCE_AUTHZ_ERROR" : "EVENT_SOURCE_AUTHN_ERROR";
    case LI_E_IO:
    case LI_E_TIMEOUT:
        return "the service is unavailable";
    case LI_E_THROTTLED:
        return "the service throttles the requests";
    default:
        return li_status_name(status);
    }
}

/* Tells the mapping at once, unless it knows already. *last is the key of this kind of call. */
static void show_outcome(const li_source_host *host, lii_aws_health *health, uint32_t *last, const lii_aws_request *r,
                         li_status status)
{
    uint32_t key = 0;
    uint32_t before = *last;
    int is_connection = status == LI_E_IO || status == LI_E_TIMEOUT || status == LI_E_NOT_FOUND;
    char failure[LII_AWS_TEXT], text[LII_AWS_TEXT + 40];

    if (status != LI_OK)
        key = lii_aws_failure_key(r, status);
    if (!host || !host->state)
        return;
    *last = key;
    if (key != 0 && before == 0)
        health->n_failing++;
    if (key == 0 && before != 0) {
        health->n_failing--;
        if (before == health->shown) /* another failure, if there is one, takes its place when it recurs */
            health->shown = 0;
        if (health->n_failing == 0)
            host->state(host->host, LI_OK, NULL, NULL);
    } else if (key != 0 && key != health->shown && (key != before || health->shown == 0)) {
        health->shown = key;
        lii_aws_describe(r, status, failure);
        snprintf(text, sizeof text, "PROBLEM: %s%s", is_connection ? "Connection error. " : "", failure);
        host->state(host->host, status, reason_of(r, status), text);
    }
}

/* Returns 1 if the calls have failed for too long. A pause that is longer than any backoff means that nothing was owed
 * meanwhile. */
static int note_outcome(lii_aws_failure *last, li_status status)
{
    enum { LIMIT_MS = LII_OWED_LIMIT_S * 1000, PAUSE_MS = 2 * LIMIT_MS };
    uint64_t now_ms = lii_aws_now_ms();

    if (status == LI_OK) {
        last->first_ms = last->last_ms = 0;
        return 0;
    }
    if (last->first_ms == 0 || now_ms - last->last_ms > PAUSE_MS)
        last->first_ms = now_ms;
    last->last_ms = now_ms;
    return now_ms - last->first_ms > LIMIT_MS;
}

void lii_aws_tell(const li_source_host *host, lii_aws_health *health, lii_aws_failure *last, const lii_aws_request *r,
                  li_status status)
{
    if (status == LI_E_CANCELLED)
        return;
    if (note_outcome(last, status) || status != LI_E_THROTTLED)
        show_outcome(host, health, &last->key, r, status);
}

void lii_aws_tell_entries(const li_source_host *host, lii_aws_health *health, lii_aws_failure *last,
                          const lii_aws_request *r, li_status status)
{
    if (note_outcome(last, status))
        show_outcome(host, health, &last->key, r, status);
}
