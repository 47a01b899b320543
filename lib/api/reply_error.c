/* reply_error.c - every error of the library, in the words of the Lambda API: most are a row of a table. */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "api/lambda/model.h"

#define INVALID "InvalidParameterValueException"
#define NOT_FOUND "ResourceNotFoundException"
#define CONFLICT "ResourceConflictException"
#define VALIDATION "ValidationException"
#define PATTERN "Member must satisfy regular expression pattern: "

/* ---- errors of any text */

/* Members that the API model spells with a capital. */
static int has_capital_message(const char *code)
{
    return lii_is_listed(NOT_FOUND " ServiceException ResourceInUseException RecursiveInvocationException AccessDeniedException "
                         "UnknownOperationException", code);
}

static void reply_error(lii_request *request, int32_t status, const char *code, const char *type, const char *reason,
                        const char *message)
{
    lii_json_writer w;

    lii_buf_clear(&request->out);
    lii_json_begin(&w, &request->out);
    lii_json_open(&w, '{');
    if (reason)
        lii_json_member_string(&w, "Reason", reason, LI_Z);
    if (type)
        lii_json_member_string(&w, "Type", type, LI_Z);
    lii_json_member_string(&w, has_capital_message(code) ? "Message" : "message", message, LI_Z);
    lii_json_close(&w, '}');
    lii_reply_header(request, "x-amzn-ErrorType", code, LI_Z);
    lii_reply(request, status);
}

void lii_reply_error(lii_request *request, int32_t status, const char *code, const char *type, const char *format, ...)
{
    char message[6000];          /* AWS quotes 4 KB of environment variables */
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(message, sizeof message, format, arguments);
    va_end(arguments);
    reply_error(request, status, code, type, NULL, message);
}

/* ---- members that are not as the API model has them */

static void constraint(char *out, size_t size, const char *member, const char *value, const char *what)
{
    if (value)
        snprintf(out, size, "Value '%.700s' at '%s' failed to satisfy constraint: %s", value, member, what);
    else
        snprintf(out, size, "Value null at '%s' failed to satisfy constraint: %s", member, what);
}

void lii_reply_validation(lii_request *request, const char *member, const char *value, const char *what)
{
    char text[1400];

    constraint(text, sizeof text, member, value, what);
    lii_reply_error(request, 400, VALIDATION, NULL, "1 validation error detected: %s", text);
}

void lii_reply_range(lii_request *request, const char *member, const char *shown, int64_t value, int64_t lowest, int64_t highest)
{
    int is_low = value < lowest;
    char number[32], what[80];

    snprintf(number, sizeof number, "%lld", (long long)value);
    snprintf(what, sizeof what, "Member must have value %s than or equal to %lld", is_low ? "greater" : "less",
             (long long)(is_low ? lowest : highest));
    lii_reply_validation(request, member, shown ? shown : number, what);
}

int lii_check_length(lii_request *request, const char *member, li_slice value, size_t highest)
{
    char what[80];
    size_t i, n = 0;

    value = lii_measured(value);
    for (i = 0; i < value.len; i++)          /* characters, not bytes */
        n += ((unsigned char)value.ptr[i] & 0xc0) != 0x80;
    if (n <= highest)
        return 0;
    snprintf(what, sizeof what, "Member must have length less than or equal to %zu", highest);
    lii_reply_validation(request, member, value.ptr, what);
    return -1;
}

/* ---- details of the library that are one text */

/* In a text {subject} and {text} are the error's, {0} and {1} the numbers in its text; {region} is the engine's, {operation} the
 * request's, and anything else a limit. */
static const struct wording {
    int32_t detail, http;
    const char *code, *type, *text;
} wordings[] = {
    { LI_DETAIL_QUALIFIERS_DIFFER, 400, INVALID, "User",
      "The derived qualifier from the function name does not match the specified qualifier." },
    { LI_DETAIL_OTHER_REGION, 404, NOT_FOUND, "User", "Functions from '{subject}' are not reachable in this region ('{region}')" },
    { LI_DETAIL_OTHER_ACCOUNT, 403, "AccessDeniedException", "User",
      "The caller is not authorized to perform: lambda:{operation} on a function of account {subject}" },
    { LI_DETAIL_QUALIFIED_NAME, 400, INVALID, "User",
      "This operation is permitted on Lambda functions only. Aliases and versions do not support this operation. Please specify "
      "either a function name or an unqualified function ARN." },
    { LI_DETAIL_FUNCTION_EXISTS, 409, CONFLICT, "User", "Function already exist: {subject}" },
    { LI_DETAIL_FUNCTION_STATE, 409, CONFLICT, "User",
      "The operation cannot be performed at this time. The function is currently in the following state: Pending" },
    { LI_DETAIL_MEMORY, 400, VALIDATION, NULL, "'MemorySize' value failed to satisfy constraint: Member must have value less than or equal to 10240" },

    { LI_DETAIL_REQUEST_SIZE, 413, "RequestEntityTooLargeException", "User",
      "Request must be smaller than {1} bytes for the InvokeFunction operation" },
    { LI_DETAIL_EVENT_SIZE, 413, "RequestEntityTooLargeException", "User",
      "{0} byte payload is too large for the Event invocation type (limit {1} bytes)" },
    { LI_DETAIL_CLIENT_CONTEXT, 400, "InvalidRequestContentException", "User",
      "Client context must be a valid Base64-encoded JSON object of at most {limits.client_context_bytes} bytes." },

    { LI_DETAIL_EVENT_CONFIG_EMPTY, 400, INVALID, "User",
      "You must specify at least one of error handling or destination setting." },
    { LI_DETAIL_DESTINATION_SELF, 400, INVALID, "User", "You can't specify the function as a destination for itself." },
    { LI_DETAIL_DESTINATION_UNKNOWN, 400, INVALID, "User", "The destination ARN {subject} is invalid." },

    { LI_DETAIL_REVISION, 412, "PreconditionFailedException", "User",
      "The Revision Id provided does not match the latest Revision Id. Call the GetFunction/GetAlias API to retrieve the latest "
      "Revision Id" },
    { LI_DETAIL_VERSION_IN_USE, 409, CONFLICT, "User", "The version cannot be deleted while the alias {subject} points to it." },
    { LI_DETAIL_VERSIONS_FULL, 400, "CodeStorageExceededException", "User", "{text}" },
    { LI_DETAIL_ALIASES_FULL, 400, "AliasLimitExceededException", "User", "{text}" },
    { LI_DETAIL_WEIGHTS_LATEST, 400, INVALID, NULL, "$LATEST is not supported for an alias pointing to more than 1 version" },
    { LI_DETAIL_WEIGHTS_SAME, 400, INVALID, "User",
      "Invalid function version {0}. Function version {0} is already included in routing configuration." },

    { LI_DETAIL_RESERVED_MINIMUM, 400, INVALID, NULL,
      "Specified ReservedConcurrentExecutions for function decreases account's UnreservedConcurrentExecution below its minimum "
      "value of [{limits.min_unreserved}]." },
    { LI_DETAIL_RESERVED_PROVISIONED, 400, INVALID, "User",      /* blanks as recorded */
      " ReservedConcurrentExecutions  {0} should not be lower than function's total provisioned concurrency [{1}]." },
    { LI_DETAIL_PROVISIONED_MISSING, 404, "ProvisionedConcurrencyConfigNotFoundException", "User",
      "No Provisioned Concurrency Config found for this function" },
    { LI_DETAIL_PROVISIONED_RESERVED, 400, INVALID, "User",
      "Requested Provisioned Concurrency should not be greater than the reservedConcurrentExecution for function" },
    { LI_DETAIL_PROVISIONED_ACCOUNT, 400, INVALID, NULL,
      "Specified ConcurrentExecutions for function is greater than account's unreserved concurrency [{1}]." },
    { LI_DETAIL_PROVISIONED_MINIMUM, 400, INVALID, "User",
      "Specified ConcurrentExecutions for function decreases account's UnreservedConcurrentExecution below its minimum value of "
      "[{limits.min_unreserved}]." },
    { LI_DETAIL_PROVISIONED_ALIAS, 409, CONFLICT, "User", "Version is pointed by a Provisioned Concurrency alias" },
    { LI_DETAIL_PROVISIONED_VERSION, 409, CONFLICT, "User",
      "Alias can't be used for Provisioned Concurrency configuration on an already Provisioned version" },

    { LI_DETAIL_QUEUE_VISIBILITY, 400, INVALID, "User", "{text}" },

    { LI_DETAIL_STATEMENT, 400, VALIDATION, NULL, "1 validation error detected: {text}" },
    { LI_DETAIL_STATEMENT_EXISTS, 409, CONFLICT, "User", "{text}" },
    { LI_DETAIL_STATEMENT_NOT_FOUND, 404, NOT_FOUND, "User", "{text}" },
    { LI_DETAIL_POLICY_SIZE, 400, "PolicyLengthExceededException", "User", "{text}" },
};

/* Number k (from 0) of those in a text of the library. */
static long long number_in(const char *text, int k)
{
    const char *p = text;

    for (;;) {
        p += strcspn(p, "-0123456789");
        if (*p == '\0')
            return 0;
        if (k-- == 0)
            return strtoll(p, NULL, 10);
        p += 1 + strspn(p + 1, "0123456789");
    }
}

/* Write what {word} stands for; how long it is. */
static int fill_in(const lii_request *request, const li_error *err, li_slice word, char *out, size_t size)
{
    const char *text = lii_slice_is(word, "subject")     ? err->subject
                       : lii_slice_is(word, "text")      ? err->text
                       : lii_slice_is(word, "region")    ? li_engine_get_region(request->engine)
                       : lii_slice_is(word, "operation") ? request->operation
                                                         : NULL;
    char limit[48];
    int64_t number = 0;

    if (text)
        return snprintf(out, size, "%s", text);
    if (word.len == 1) {
        number = number_in(err->text, word.ptr[0] - '0');
    } else {
        snprintf(limit, sizeof limit, "%.*s", (int)word.len, word.ptr);
        li_config_get(request->engine, limit, &number);
    }
    return snprintf(out, size, "%lld", (long long)number);
}

static void reply_worded(lii_request *request, const struct wording *as, const li_error *err)
{
    char message[1600];
    size_t n = 0;
    const char *p = as->text;

    while (*p && n < sizeof message - 1) {
        size_t len = strcspn(p, "}");

        if (*p != '{') {
            message[n++] = *p++;
            continue;
        }
        n += (size_t)fill_in(request, err, lii_slice(p + 1, len - 1), message + n, sizeof message - n);
        p += len + 1;
    }
    message[n < sizeof message ? n : sizeof message - 1] = '\0';
    reply_error(request, as->http, as->code, as->type, NULL, message);
}

/* ---- details that need more than a text */

static void throttled(lii_request *request, const li_error *err)
{
    static const struct {
        int32_t detail;
        const char *reason;
    } reasons[] = { { LI_DETAIL_RESERVED_CONCURRENCY, "ReservedFunctionConcurrentInvocationLimitExceeded" },
                    { LI_DETAIL_REQUEST_RATE, "FunctionInvocationRateLimitExceeded" },
                    { LI_DETAIL_RESERVED_REQUEST_RATE, "ReservedFunctionInvocationRateLimitExceeded" },
                    { LI_DETAIL_QUEUE_FULL, "CallerRateLimitExceeded" },
                    { 0, "ConcurrentInvocationLimitExceeded" } };
    size_t i = 0;

    while (reasons[i].detail != 0 && reasons[i].detail != err->detail)
        i++;
    if (err->detail != LI_DETAIL_RESERVED_CONCURRENCY)
        lii_reply_header(request, "Retry-After", "1", 1);
    reply_error(request, 429, "TooManyRequestsException", "User", reasons[i].reason, "Rate Exceeded.");
}

static int is_operation(const lii_request *request, const char *begins)
{
    return strncmp(request->operation, begins, strlen(begins)) == 0;
}

static const char *name_pattern(const lii_request *request)
{
    return is_operation(request, "Invoke") || strstr(request->operation, "Mapping") ? PATTERN LII_MODEL_NAMESPACED : PATTERN LII_MODEL_FUNCTION;
}

/* Of the path; or of the body, where it is the name alone, which is shorter than an ARN. */
static void wrong_name(lii_request *request, const li_error *err)
{
    li_slice name = request->n_parts ? request->parts[0] : lii_slice(err->subject, LI_Z);

    if (!request->n_parts && err->detail == LI_DETAIL_FUNCTION_NAME_LENGTH)
        lii_reply_error(request, 400, INVALID, "User",
                        "1 validation error detected: Value '%s' at 'functionName' failed to satisfy constraint: Member must have length less than "
                        "or equal to 64", name.ptr);
    else if (lii_check_length(request, "functionName", name, 256) == 0)
        lii_reply_validation(request, "functionName", name.ptr, name_pattern(request));
}

/* Of the query alone; or it is in the name (offset 1), which is wrong then, too. */
static void wrong_qualifier(lii_request *request, const li_error *err)
{
    const char *what = err->detail == LI_DETAIL_QUALIFIER_LENGTH ? "Member must have length less than or equal to 128"
                                                                 : PATTERN LII_MODEL_QUALIFIER;
    const char *given = request->qualifier.ptr ? request->qualifier.ptr : "";
    char one[1000], two[1000];

    if (err->offset != 1) {
        lii_reply_validation(request, "qualifier", given, what);
        return;
    }
    constraint(one, sizeof one, "qualifier", given, what);
    constraint(two, sizeof two, "functionName", request->parts[0].ptr, name_pattern(request));
    lii_reply_error(request, 400, VALIDATION, NULL, "2 validation errors detected: %.700s; %.700s", one, two);
}

/* What an ARN ends with when it names no version. */
static const char *latest_of(const char *arn)
{
    const char *name = strstr(arn, ":function:");

    return name && strchr(name + 10, ':') ? "" : ":$LATEST";
}

/* Some operations say which version they looked for. */
static void function_not_found(lii_request *request, const li_error *err)
{
    int says_version = is_operation(request, "Invoke") || is_operation(request, "PutFunctionConcurrency");

    lii_reply_error(request, 404, NOT_FOUND, "User", "Function not found: %s%s", err->subject,
                    says_version ? latest_of(err->subject) : "");
}

static void event_config_missing(lii_request *request, const li_error *err)
{
    lii_reply_error(request, 404, NOT_FOUND, "User", "The function %s%s doesn't have an EventInvokeConfig", err->subject,
                    latest_of(err->subject));
}

static void alias_not_found(lii_request *request, const li_error *err)
{
    lii_reply_error(request, 404, NOT_FOUND, "User", "%s: %s",
                    is_operation(request, "Update") ? "Alias not found" : "Cannot find alias arn", err->subject);
}

static void not_published(lii_request *request, const li_error *err)
{
    (void)err;
    lii_reply_error(request, 400, INVALID, "User", "%s",
                    is_operation(request, "Put") || is_operation(request, "Update")
                        ? "Provisioned Concurrency Configs cannot be applied to unpublished function versions."
                        : "The function resource provided must be an alias or a published version.");
}

static void broken_json(lii_request *request, const li_error *err)
{
    lii_reply_error(request, 400, "InvalidRequestContentException", "User",
                    "Could not parse request body into json: Could not parse payload into json: %s\n at [Source: "
                    "(byte[]); line: %u, column: %u]",
                    err->text, err->line, err->column);
}

/* Returns the rejected value, which is the last word of the engine's message. */
static long long last_number(const li_error *err)
{
    const char *space = strrchr(err->text, ' ');

    return space ? strtoll(space, NULL, 10) : 0;
}

static void wrong_retries(lii_request *request, const li_error *err)
{
    lii_reply_range(request, err->subject, NULL, last_number(err), 0, 2);
}

static void wrong_age(lii_request *request, const li_error *err)
{
    lii_reply_range(request, err->subject, NULL, last_number(err), 60, 21600);
}

static void wrong_timeout(lii_request *request, const li_error *err)
{
    lii_reply_range(request, "timeout", NULL, number_in(err->text, 2) / 1000, 1, number_in(err->text, 1) / 1000);
}

static void no_target(lii_request *request, const li_error *err)
{
    const char *member = strncmp(err->text, "onSuccess", 9) == 0 ? "destinationConfig.onSuccess.destination"
                         : strncmp(err->text, "dead", 4) == 0    ? "deadLetterConfig.targetArn"
                                                                 : "destinationConfig.onFailure.destination";

    lii_reply_validation(request, member, err->subject, PATTERN LII_MODEL_DESTINATION);
}

static void wrong_target(lii_request *request, const li_error *err)
{
    int is_success = strncmp(err->text, "onSuccess", 9) == 0;

    lii_reply_error(request, 400, INVALID, "User",
                    "The provided destination config DestinationConfig(onSuccess=%s%s%s) is invalid.",
                    is_success ? "OnSuccess(destination=" : "null, onFailure=OnFailure(destination=", err->subject,
                    is_success ? "), onFailure=null" : ")");
}

static const struct {
    int32_t detail;
    void (*reply)(lii_request *request, const li_error *err);
} answers[] = {
    { LI_DETAIL_ACCOUNT_CONCURRENCY, throttled },
    { LI_DETAIL_RESERVED_CONCURRENCY, throttled },
    { LI_DETAIL_WORKERS, throttled },
    { LI_DETAIL_PROCESSES, throttled },
    { LI_DETAIL_REQUEST_RATE, throttled },
    { LI_DETAIL_RESERVED_REQUEST_RATE, throttled },
    { LI_DETAIL_QUEUE_FULL, throttled },
    { LI_DETAIL_FUNCTION_NAME, wrong_name },
    { LI_DETAIL_FUNCTION_NAME_LENGTH, wrong_name },
    { LI_DETAIL_QUALIFIER, wrong_qualifier },
    { LI_DETAIL_QUALIFIER_LENGTH, wrong_qualifier },
    { LI_DETAIL_FUNCTION_NOT_FOUND, function_not_found },
    { LI_DETAIL_ALIAS_NOT_FOUND, alias_not_found },
    { LI_DETAIL_EVENT_CONFIG_MISSING, event_config_missing },
    { LI_DETAIL_PROVISIONED_LATEST, not_published },
    { LI_DETAIL_PAYLOAD_JSON, broken_json },
    { LI_DETAIL_RETRIES, wrong_retries },
    { LI_DETAIL_EVENT_AGE, wrong_age },
    { LI_DETAIL_TIMEOUT, wrong_timeout },
    { LI_DETAIL_DESTINATION_ARN, no_target },
    { LI_DETAIL_DESTINATION_SERVICE, wrong_target },
    { LI_DETAIL_DESTINATION_FIFO, wrong_target },
};

/* ---- whatever the library says */

/* 1: answered by what exactly was wrong. */
static int reply_detail(lii_request *request, const li_error *err)
{
    size_t i;

    for (i = 0; i < sizeof answers / sizeof answers[0]; i++)
        if (answers[i].detail == err->detail) {
            answers[i].reply(request, err);
            return 1;
        }
    for (i = 0; i < sizeof wordings / sizeof wordings[0]; i++)
        if (wordings[i].detail == err->detail) {
            reply_worded(request, &wordings[i], err);
            return 1;
        }
    return 0;
}

typedef struct meaning {
    li_status status;
    int32_t http;
    const char *code, *type;
} meaning;

void lii_reply_note_cause(lii_request *request, li_status status, const li_error *err)
{
    request->cause = status;
    request->detail = err && err->status == status ? err->detail : LI_DETAIL_NONE;
}

void lii_reply_status(lii_request *request, li_status status, const li_error *err)
{
    static const meaning meanings[] = { { LI_E_NOT_FOUND, 404, NOT_FOUND, "User" },
                                        { LI_E_CONFLICT, 409, CONFLICT, "User" },
                                        { LI_E_INVALID, 400, INVALID, "User" },
                                        { LI_E_VALIDATION, 400, VALIDATION, NULL },
                                        { LI_E_NOTSUP, 400, INVALID, "User" },
                                        { LI_E_JSON, 400, "InvalidRequestContentException", "User" },
                                        { LI_E_TOO_LARGE, 413, "RequestEntityTooLargeException", "User" },
                                        { LI_E_THROTTLED, 429, "TooManyRequestsException", "User" },
                                        { LI_E_FULL, 429, "TooManyRequestsException", "User" },
                                        { LI_E_DENIED, 403, "AccessDeniedException", "User" },
                                        { LI_E_PRECONDITION, 412, "PreconditionFailedException", "User" },
                                        { LI_E_RECURSION, 400, "RecursiveInvocationException", "User" },
                                        { LI_E_STATE, 409, CONFLICT, "User" } };
    size_t i;

    lii_reply_note_cause(request, status, err);
    if (err && err->status == status && reply_detail(request, err))
        return;
    for (i = 0; i < sizeof meanings / sizeof meanings[0]; i++)
        if (meanings[i].status == status) {
            lii_reply_error(request, meanings[i].http, meanings[i].code, meanings[i].type, "%s",
                            err && err->text[0] ? err->text : li_strerror(status));
            return;
        }
    lii_reply_error(request, 500, "ServiceException", "Service", "%s", li_strerror(status));
}

void lii_reply_plain(lii_request *request, li_status status, const li_error *err)
{
    static const meaning meanings[] = { { LI_E_NOT_FOUND, 404, NOT_FOUND, "User" },
                                        { LI_E_CONFLICT, 409, CONFLICT, "User" },
                                        { LI_E_DENIED, 403, "AccessDeniedException", "User" },
                                        { LI_E_NOMEM, 500, "ServiceException", "Service" },
                                        { LI_E_NOSPC, 500, "ServiceException", "Service" },
                                        { LI_E_IO, 500, "ServiceException", "Service" },
                                        { LI_E_UNKNOWN, 500, "ServiceException", "Service" },
                                        { LI_E_CORRUPT, 500, "ServiceException", "Service" },
                                        { LI_E_CLOSED, 500, "ServiceException", "Service" },
                                        { 0, 400, INVALID, "User" } };
    const meaning *m = meanings;

    lii_reply_note_cause(request, status, err);
    while (m->status != 0 && m->status != status)
        m++;
    lii_reply_error(request, m->http, m->code, m->type, "%s", err && err->text[0] ? err->text : li_strerror(status));
}

void lii_reply_result(lii_request *request, int32_t status, li_status result, const li_error *err)
{
    if (result != LI_OK)
        lii_reply_status(request, result, err);
    else if (request->out.len > 0 || request->out.status != LI_OK)
        lii_reply(request, status);
    else
        lii_reply_empty(request, status);
}

void lii_reply_qualified(lii_request *request, int32_t status, li_status result, const li_error *err)
{
    const char *qualifier = result == LI_E_NOT_FOUND && err->detail == LI_DETAIL_FUNCTION_NOT_FOUND ? lii_request_qualifier(request) : "";

    if (qualifier[strspn(qualifier, "0123456789")] && !strchr(qualifier, '$'))
        alias_not_found(request, err);
    else
        lii_reply_result(request, status, result, err);
}

int lii_reply_invalid(lii_request *request, const char *text)
{
    lii_reply_error(request, 400, "InvalidParameterValueException", "User", "%s", text);
    return -1;
}
