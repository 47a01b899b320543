/* parameters.c - reads the parameters of a request to SQS, SNS or Kinesis, and checks those that SQS and SNS have in
 * common. Whatever the protocol, an operation gets them as the object that the JSON protocol would send. In a form,
 * numbers and booleans are strings. */
#include <cjson/cJSON.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "api/aws/aws.h"
#include "base/base64.h"
#include "base/os.h"
#include "base/utf8.h"
#include "base/error.h"
#include "json/document.h"
#include "json/scan.h"

enum { DEPTH_MAX = 32, BATCH_ID_MAX = 80, ATTRIBUTE_NAME_MAX = 256, FIFO_ID_MAX = 128 };

li_status lii_aws_fail(lii_aws_error *error, const char *code, const char *format, ...)
{
    va_list args;

    error->code = code;
    va_start(args, format);
    vsnprintf(error->text, sizeof error->text, format, args);
    va_end(args);
    return LI_E_VALIDATION;
}

/* cJSON ends a string at a NUL, so that the rest would be lost without an error. */
static li_status parse_with_nul(li_slice json, cJSON **body)
{
    li_status status = LI_E_NOMEM;
    lii_buf copy;
    size_t i, n;

    lii_buf_init(&copy, &lii_malloc_allocator);
    for (i = 0; i < json.len; i += n) {
        if (json.ptr[i] != '\\')
            n = 1;
        else if (json.ptr[i + 1] == 'u')
            n = 6;
        else
            n = 2;
        if (n == 6 && memcmp(json.ptr + i, "\\u0000", n) == 0)
            lii_buf_add_z(&copy, LII_AWS_NUL);
        else
            lii_buf_add(&copy, json.ptr + i, n);
    }
    if (copy.status == LI_OK)
        status = lii_doc_parse(copy.data, copy.len, body);
    lii_buf_fini(&copy);
    return status;
}

cJSON *lii_aws_parameters(const lii_aws_call *call)
{
    li_slice given = call->request->given.body;
    const char *code = "com.amazon.coral.service#SerializationException";
    const char *why = "The request body must be a JSON object";
    li_status status = LI_E_JSON;
    cJSON *body = NULL;

    if (call->protocol == LII_AWS_QUERY) {
        if (!call->has_form)
            given = lii_piece(NULL, 0);
        status = lii_aws_form_read(call->request->query, given, &body);
        code = "MalformedQueryString";
        why = "The request has too many parameters, or one that cannot be URL-decoded";
    } else if (given.len == 0) {
        status = lii_doc_parse("{}", 2, &body);
    } else if (lii_json_check(given.ptr, given.len, DEPTH_MAX, NULL) == 0) {
        if (lii_memmem(given.ptr, given.len, "\\u0000", 6))
            status = parse_with_nul(given, &body);
        else
            status = lii_doc_parse(given.ptr, given.len, &body);
    }
    if (status == LI_E_NOMEM) {
        lii_aws_refuse_unstored(call, status);
        return NULL;
    }
    if (cJSON_IsObject(body))
        return body;
    cJSON_Delete(body);
    lii_aws_refuse(call, 400, code, "%s", why);
    return NULL;
}

const cJSON *lii_aws_member(const cJSON *map, const char *name)
{
    const cJSON *member = cJSON_GetObjectItemCaseSensitive(map, name);

    return cJSON_IsNull(member) ? NULL : member;
}

const cJSON *lii_aws_map(const cJSON *map, const char *name)
{
    if (!cJSON_IsObject(lii_aws_member(map, name)))
        return NULL;
    return lii_aws_member(map, name);
}

li_status lii_aws_to_error(li_status status, const lii_aws_error *error, li_error *err)
{
    if (status == LI_OK)
        return LI_OK;
    return lii_error(err, status, LI_DETAIL_NONE, NULL, "%s",
                     status == LI_E_VALIDATION ? error->text : li_strerror(status));
}

const char *lii_aws_string(const cJSON *value)
{
    if (!cJSON_IsString(value))
        return "";
    return value->valuestring;
}

const char *lii_aws_text(const cJSON *map, const char *name)
{
    return lii_aws_string(lii_aws_member(map, name));
}

const char *lii_aws_either_text(const cJSON *map, const char *name, const char *other)
{
    if (lii_aws_member(map, name))
        return lii_aws_text(map, name);
    return lii_aws_text(map, other);
}

void lii_aws_copy_text(char *out, size_t size, li_slice text)
{
    if (text.ptr && text.len < size)
        snprintf(out, size, "%.*s", (int)text.len, text.ptr);
    else
        out[0] = '\0';
}

int lii_aws_integer(const cJSON *value, int64_t lowest, int64_t highest, int64_t *out)
{
    char *end;
    double number;

    if (!value)
        return 1;
    if (cJSON_IsString(value)) {
        number = strtod(value->valuestring, &end);
        if (*end || end == value->valuestring)
            return 0;
    } else if (cJSON_IsNumber(value)) {
        number = value->valuedouble;
    } else {
        return 0;
    }
    if (!(number >= (double)lowest && number <= (double)highest) || number != (double)(int64_t)number)
        return 0;
    *out = (int64_t)number;
    return 1;
}

int lii_aws_boolean(const cJSON *value)
{
    const char *text = lii_aws_string(value);

    if (cJSON_IsTrue(value) || strcasecmp(text, "true") == 0)
        return 1;
    if (cJSON_IsFalse(value) || strcasecmp(text, "false") == 0)
        return 0;
    return -1;
}

const char *lii_aws_shown(const cJSON *value, char room[LII_AWS_SHOWN])
{
    if (cJSON_IsNumber(value))
        snprintf(room, LII_AWS_SHOWN, "%.15g", value->valuedouble);
    else
        snprintf(room, LII_AWS_SHOWN, "%s", cJSON_IsString(value) ? value->valuestring : "null");
    return room;
}

const char *lii_aws_trace(const lii_aws_call *call, char trace[LII_AWS_TRACE])
{
    trace[0] = '\0';
    if (call)
        lii_aws_copy_text(trace, LII_AWS_TRACE, lii_request_header(call->request, "X-Amzn-Trace-Id"));
    return trace;
}

/* ---- messages */

long lii_aws_bad_character(const char *text)
{
    const unsigned char *p = (const unsigned char *)text;
    const unsigned char *end = p + strlen(text);
    size_t n, good;

    for (; p < end; p += n) {
        n = lii_utf8_length(p, (size_t)(end - p), &good);
        if (n == 0)
            return strncmp((const char *)p, LII_AWS_NUL, 2) == 0 ? 0 : *p;
        if (*p < ' ' && *p != '\t' && *p != '\n' && *p != '\r')
            return *p;
        if (n == 3 && p[0] == 0xef && p[1] == 0xbf && p[2] >= 0xbe)
            return 0xfffe + (p[2] & 1);
    }
    return -1;
}

int lii_aws_is_fifo_id(const char *text)
{
    size_t n = 0;

    while (text[n] > ' ' && text[n] <= '~')
        n++;
    return n > 0 && n <= FIFO_ID_MAX && !text[n];
}

static const char *check_attribute_name(const char *name)
{
    size_t len = strlen(name);

    if (len == 0 || len > ATTRIBUTE_NAME_MAX)
        return "must have a name of 1 to 256 characters";
    if (strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-.") < len)
        return "must have a name of only alphanumeric characters, hyphens, underscores and dots";
    if (name[0] == '.' || name[len - 1] == '.' || strstr(name, ".."))
        return "must not have a name that starts or ends with a dot, or has two in a row";
    return NULL;
}

static int is_number(const char *text)
{
    char *end;

    if (strspn(text, "0123456789+-.eE") != strlen(text))
        return 0;
    strtod(text, &end);
    return *end == '\0';
}

/* Returns the number of bytes in a base64 text, or SIZE_MAX if it is invalid. Out of memory, the text is not
 * checked. */
static size_t binary_attribute_size(const char *text)
{
    size_t len = strlen(text);
    char *bytes = lii_alloc(&lii_malloc_allocator, len);

    if (bytes)
        len = lii_base64_read(text, len, bytes);
    lii_free(&lii_malloc_allocator, bytes);
    return len;
}

const char *lii_aws_check_attribute(const cJSON *attribute, size_t *size)
{
    const char *type = lii_aws_text(attribute, "DataType");
    const char *why = check_attribute_name(attribute->string);
    li_slice base_type = lii_piece(type, strcspn(type, "."));
    int is_binary = lii_slice_is(base_type, "Binary");
    int is_numeric = lii_slice_is(base_type, "Number");
    int is_known = is_binary || is_numeric || lii_slice_is(base_type, "String");
    const char *value = lii_aws_text(attribute, is_binary ? "BinaryValue" : "StringValue");
    size_t len = strlen(value);

    if (why)
        return why;
    if (!is_known || strlen(type) > ATTRIBUTE_NAME_MAX || lii_aws_bad_character(type) >= 0)
        return "has an invalid message attribute type, the set of supported type prefixes is Binary, Number, and String";
    if (len == 0 && is_binary)
        return "must contain a non-empty value of type 'Binary'";
    if (len == 0 && is_numeric)
        return "must contain a non-empty value of type 'Number'";
    if (len == 0)
        return "must contain a non-empty value of type 'String'";
    if (is_binary)
        len = binary_attribute_size(value);
    if (len == SIZE_MAX)
        return "must have a base64-encoded BinaryValue";
    if (is_numeric && !is_number(value))
        return "must have a value that is a number";
    *size += strlen(attribute->string) + strlen(type) + len;
    if (lii_aws_bad_character(value) >= 0)
        return "contains a character that is not allowed";
    return NULL;
}

size_t lii_aws_message_size(const cJSON *message, const char *body)
{
    size_t size = strlen(lii_aws_text(message, body));
    const cJSON *attribute;

    cJSON_ArrayForEach(attribute, lii_aws_map(message, "MessageAttributes")) {
        lii_aws_check_attribute(attribute, &size);
    }
    return size;
}

li_status lii_aws_check_batch(const cJSON *entries, lii_aws_error *error)
{
    int n = cJSON_IsArray(entries) ? cJSON_GetArraySize(entries) : 0;
    const cJSON *each, *other;

    if (n == 0)
        return lii_aws_fail(error, "EmptyBatchRequest", "There should be at least one entry in the request.");
    if (n > LII_AWS_BATCH_MAX)
        return lii_aws_fail(error, "TooManyEntriesInBatchRequest",
                            "Maximum number of entries per request are 10. You have sent %d.", n);
    cJSON_ArrayForEach(each, entries) {
        if (!lii_is_plain(lii_slice(lii_aws_text(each, "Id"), LI_Z), BATCH_ID_MAX))
            return lii_aws_fail(
                error, "InvalidBatchEntryId",
                "A batch entry id can only contain alphanumeric characters, hyphens and underscores. It can be at most 80 letters long.");
        for (other = entries->child; other != each; other = other->next)
            if (strcmp(lii_aws_text(each, "Id"), lii_aws_text(other, "Id")) == 0)
                return lii_aws_fail(error, "BatchEntryIdsNotDistinct",
                                    "Two or more batch entries in the request have the same Id.");
    }
    return LI_OK;
}

void lii_aws_write_failure(const lii_aws_call *call, const cJSON *entry, li_status status, const lii_aws_error *error,
                           lii_json_writer *w)
{
    int is_invalid = status == LI_E_VALIDATION;

    lii_json_open(w, '{');
    lii_json_member_string(w, "Id", lii_aws_text(entry, "Id"), LI_Z);
    lii_json_member_bool(w, "SenderFault", is_invalid);
    if (is_invalid) {
        lii_json_member_string(w, "Code", error->code, LI_Z);
        lii_json_member_string(w, "Message", error->text, LI_Z);
    } else {
        lii_json_member_string(w, "Code", lii_aws_unstored_code(call->service, status), LI_Z);
        lii_json_member_string(w, "Message", lii_aws_unstored_text(status), LI_Z);
    }
    lii_json_close(w, '}');
}

void lii_aws_set(cJSON *map, const char *name, const char *text)
{
    cJSON_DeleteItemFromObjectCaseSensitive(map, name);
    if (text)
        lii_doc_add_string(map, name, text);
}

void lii_aws_set_boolean(cJSON *map, const char *name, int value)
{
    lii_aws_set(map, name, value ? "true" : "false");
}
