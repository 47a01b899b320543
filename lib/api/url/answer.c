/* answer.c - what a function returned as an HTTP answer (INV-520..531). */
#include <stdio.h>
#include <strings.h>

#include "api/url/url.h"
#include "base/base64.h"
#include "base/log.h"
#include "base/os.h"
#include "json/plain.h"

static const li_logger *failure_logger(const lii_request *request)
{
    return lii_failure_logger(li_engine_get_logger(request->engine));
}

static void fail_as_gateway(lii_request *request, int32_t status)
{
    static const char body[] = "{\"message\":\"Internal server error\"}";

    lii_reply_header(request, "x-amzn-ErrorType", "InternalServerErrorException", LI_Z);
    lii_reply_raw(request, status, "application/json", body, sizeof body - 1);
}

void lii_url_refuse(lii_request *request, const char *malformed)
{
    /* The request ID is the first header of the response. */
    if (malformed) {
        const char *id = request->n_headers > 0 ? request->texts.data + request->headers[0].at : "";
        const char *caller = request->is_gateway_stream ? "REST API" : "function URL";

        lii_log(failure_logger(request), LI_LOG_ERROR, "%s %s: invocation failed: malformed response to the %s: %s",
                request->url_function, id, caller, malformed);
    }
    if (request->is_gateway_stream)
        fail_as_gateway(request, malformed ? 500 : 502);
    else
        lii_reply_raw(request, 502, "application/json", "Internal Server Error", 21);
}

void lii_url_fail(lii_request *request, li_status status, const li_error *err)
{
    if (request->is_gateway_stream && status != LI_OK) {
        fail_as_gateway(request, 500);
    } else if (status == LI_E_NOT_FOUND) { /* as recorded (INV-505, INV-527) */
        lii_reply_header(request, "x-amzn-ErrorType", "AccessDeniedException", LI_Z);
        lii_reply_raw(request, 403, "application/json", "{\"Message\":null}", 16);
    } else if (status == LI_E_THROTTLED) {
        lii_reply_status(request, status, err);
    } else {
        if (status != LI_OK)
            lii_log(failure_logger(request), LI_LOG_ERROR,
                    "%s: invocation failed: the function URL could not invoke the function: %s", request->url_function,
                    err ? err->text : li_strerror(status));
        lii_url_refuse(request, NULL);
    }
}

/* ---- header values of any type, as the service shows them: [a, b], {k=v} */

static void add_text(lii_buf *out, lii_json_value text)
{
    if (lii_buf_reserve(out, text.len) == LI_OK)
        out->len += lii_json_text(text, out->data + out->len, text.len);
}

static void add_loose(lii_buf *out, lii_json_value value, int depth)
{
    int is_list = value.type == LII_JSON_ARRAY;
    int n = 0;
    lii_json_value key, one;
    size_t at = 0;

    if (value.type == LII_JSON_STRING) {
        add_text(out, value);
        return;
    }
    if ((!is_list && value.type != LII_JSON_OBJECT) || depth > 8) {
        lii_buf_add(out, value.ptr, value.len);
        return;
    }
    lii_buf_add_byte(out, is_list ? '[' : '{');
    while (lii_json_next(value, &at, is_list ? NULL : &key, &one)) {
        if (n > 0)
            lii_buf_add_z(out, ", ");
        n++;
        if (!is_list) {
            add_text(out, key);
            lii_buf_add_byte(out, '=');
        }
        add_loose(out, one, depth + 1);
    }
    lii_buf_add_byte(out, is_list ? ']' : '}');
}

/* A line break would be a header of its own (REL-89). */
static int is_one_line(const char *text, size_t len)
{
    return !memchr(text, '\r', len) && !memchr(text, '\n', len) && !memchr(text, '\0', len);
}

/* There is room for it (make_room). */
static const char *keep(lii_buf *names, const char *text)
{
    const char *kept = names->data + names->len;

    lii_buf_add(names, text, strlen(text) + 1);
    return kept;
}

/* Headers of an answer keep the pointers of their names: those of a document live in the request's path buffer. */
static const char *keep_name(lii_buf *names, lii_json_value key)
{
    char *name = names->data + names->len;

    name[lii_json_text(key, name, key.len)] = '\0';
    names->len += strlen(name) + 1;
    return name;
}

/* Leaves out a null value, and the headers that frame the response. Returns 0 if the header cannot be sent. */
static int add_header(lii_request *request, const char *name, lii_json_value value, const char **type)
{
    static const char *const framing[] = { "content-length", "transfer-encoding", "connection",
                                           "trailer",        "upgrade",           "keep-alive" };
    lii_buf text;
    int is_good;
    size_t i;

    if (value.type == LII_JSON_NULL)
        return 1;
    for (i = 0; i < sizeof framing / sizeof *framing; i++)
        if (strcasecmp(name, framing[i]) == 0)
            return 1;
    lii_buf_init(&text, &lii_malloc_allocator);
    add_loose(&text, value, 0);
    lii_buf_add_byte(&text, '\0');
    is_good = text.status == LI_OK && lii_is_token(name) && is_one_line(text.data, text.len - 1) &&
              request->n_headers < LII_REQUEST_HEADERS;
    if (is_good && strcasecmp(name, "content-type") == 0)
        *type = keep(&request->path, text.data);
    else if (is_good)
        lii_reply_header(request, name, text.data, text.len - 1);
    lii_buf_fini(&text);
    return is_good;
}

/* Room for the names and the type in the headers of a document, so that what points there stays. */
static int make_room(lii_request *request, size_t len)
{
    return lii_buf_reserve(&request->path, len * 2 + 64) == LI_OK;
}

/* 1xx are no answers: a client would go on waiting for one. */
static int read_status(lii_json_value value, int32_t *status)
{
    int64_t number;

    if (value.type == LII_JSON_STRING && value.len == 5 && strspn(value.ptr + 1, "0123456789") == 3) {
        value.ptr++;
        value.len -= 2;
        value.type = LII_JSON_NUMBER;
    }
    if (value.type != LII_JSON_NUMBER || lii_json_i64(value, &number) != 0 || number < 200 || number > 599)
        return 0;
    *status = (int32_t)number;
    return 1;
}

enum { CODE, HEADERS, COOKIES, BODY, FLAG, MULTI, MEMBERS };

static void read_document(lii_json_value document, lii_json_value of[MEMBERS])
{
    static const char *const names[] = { "statusCode", "headers",         "cookies",
                                         "body",       "isBase64Encoded", "multiValueHeaders" };

    lii_url_members(document, names, of, MEMBERS);
}

static const char *take_multi(lii_request *request, lii_json_value multi, const char **type)
{
    lii_json_value key, values, one;
    size_t at = 0;
    size_t inner;

    while (multi.type == LII_JSON_OBJECT && lii_json_next(multi, &at, &key, &values)) {
        const char *name = keep_name(&request->path, key);

        for (inner = 0; values.type == LII_JSON_ARRAY && lii_json_next(values, &inner, NULL, &one);)
            if (!add_header(request, name, one, type))
                return "multiValueHeaders must have valid names, no line break in a value, and fewer than 100 entries";
    }
    return NULL;
}

static const char *take_members(lii_request *request, const lii_json_value of[MEMBERS], int32_t *status,
                                const char **type)
{
    lii_json_value headers = of[HEADERS];
    lii_json_value cookies = of[COOKIES];
    lii_json_value code = of[CODE];
    lii_json_value key, one;
    size_t at = 0;

    if (code.type != LII_JSON_NONE && !read_status(code, status))
        return "statusCode must be an integer between 200 and 599";
    if (!make_room(request, headers.len + of[MULTI].len))
        return "out of memory for its headers";
    if (headers.type != LII_JSON_NONE && headers.type != LII_JSON_NULL && headers.type != LII_JSON_OBJECT)
        return "headers must be an object";
    if (cookies.type != LII_JSON_NONE && cookies.type != LII_JSON_NULL && cookies.type != LII_JSON_ARRAY)
        return "cookies must be an array";
    while (headers.type == LII_JSON_OBJECT && lii_json_next(headers, &at, &key, &one))
        if (!add_header(request, keep_name(&request->path, key), one, type))
            return "headers must have valid names, no line break in a value, and fewer than 100 entries";
    for (at = 0; cookies.type == LII_JSON_ARRAY && lii_json_next(cookies, &at, NULL, &one);)
        if (!add_header(request, "set-cookie", one, type))
            return "cookies must have no line break, and fewer than 100 entries together with headers";
    if (!request->is_gateway_stream)
        return NULL;
    return take_multi(request, of[MULTI], type);
}

/* All or nothing. */
static const char *take_head(lii_request *request, const lii_json_value of[MEMBERS], int32_t *status, const char **type)
{
    size_t n_headers = request->n_headers;
    const char *wrong = take_members(request, of, status, type);

    if (wrong)
        request->n_headers = n_headers;
    return wrong;
}

const char *lii_url_head(lii_request *request, lii_json_value document, int32_t *status, const char **type)
{
    lii_json_value of[MEMBERS];

    read_document(document, of);
    return take_head(request, of, status, type);
}

/* ---- the body */

static const char *behind_string(const char *p, const char *end)
{
    const unsigned char *at = (const unsigned char *)p + 1;
    const unsigned char *last = (const unsigned char *)end;

    while ((at = lii_json_skip_plain(at, last)) < last && *at != '"')
        at += *at == '\\' ? 2 : 1;
    return at < last ? (const char *)at + 1 : end;
}

/* JSON without the white space between its words (INV-521). */
static void add_compact(lii_buf *out, const char *text, size_t len)
{
    const char *p = text;
    const char *from = text;
    const char *end = text + len;

    lii_buf_reserve(out, len);
    while (p < end) {
        if (*p == '"') {
            p = behind_string(p, end);
        } else if (*p++ <= ' ') {
            lii_buf_add(out, from, (size_t)(p - from) - 1);
            from = p;
        }
    }
    lii_buf_add(out, from, (size_t)(end - from));
}

static void write_body(lii_buf *out, lii_json_value body, int is_base64)
{
    size_t from = out->len;

    if (body.type == LII_JSON_STRING)
        add_text(out, body);
    else if (body.type != LII_JSON_NONE && body.type != LII_JSON_NULL)
        add_compact(out, body.ptr, body.len);
    if (is_base64)
        out->len = from + lii_base64_read_lenient(out->data + from, out->len - from);
}

/* What is no JSON was streamed, though the URL is not for streams (INV-553): of metadata with their mark only they are
 * of use, all else is a body as it stands. */
static void answer_streamed(lii_request *request, const li_invoke_result *result)
{
    const char *mark = lii_memmem(result->payload, result->payload_len, "\0\0\0\0\0\0\0\0", 8);
    const char *type = "application/json";
    const char *wrong;
    size_t len = mark ? (size_t)(mark - result->payload) : 0;
    int32_t status = 200;

    if (!mark || lii_json_check(result->payload, len, LII_JSON_DEPTH, NULL) != 0) {
        lii_reply_raw(request, 200, "application/octet-stream", result->payload, result->payload_len);
        return;
    }
    wrong = lii_url_head(request, lii_url_document(result->payload, len), &status, &type);
    if (wrong)
        lii_url_refuse(request, wrong);
    else
        lii_reply_raw(request, status, type, "", 0);
}

void lii_url_answer(lii_request *request, const li_invoke_result *result)
{
    lii_json_value document, of[MEMBERS];
    const char *type = "application/json";
    const char *wrong;
    int32_t status = 200;

    if (result->function_error != LI_FUNCTION_ERROR_NONE) {
        lii_url_refuse(request, NULL);
        return;
    }
    if (result->payload_len > 0 && lii_json_check(result->payload, result->payload_len, LII_JSON_DEPTH, NULL) != 0) {
        answer_streamed(request, result);
        return;
    }
    document = lii_url_document(result->payload, result->payload_len);
    read_document(document, of);
    lii_buf_clear(&request->out);
    if (document.type != LII_JSON_OBJECT || of[CODE].type == LII_JSON_NONE) {
        if (document.type == LII_JSON_STRING)
            add_text(&request->out, document);
        else
            add_compact(&request->out, result->payload, result->payload_len);
    } else {
        wrong = take_head(request, of, &status, &type);
        if (wrong) {
            lii_url_refuse(request, wrong);
            return;
        }
        write_body(&request->out, of[BODY], of[FLAG].type == LII_JSON_TRUE);
    }
    if (request->is_head || status == 204 || status == 304)
        lii_buf_clear(&request->out);
    lii_reply_raw(request, status, type, request->out.data ? request->out.data : "", request->out.len);
}
