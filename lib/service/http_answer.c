/* http_answer.c - what API Gateway and load balancers make of a function's answer, and of none (TRG-90..93, 99..101, 110, 111). */
#include <stdio.h>

#include "base/base64.h"
#include "base/os.h"
#include "service/gateway.h"
#include "service/quotas.h"

int lii_http_status(lii_json_value value, int64_t *status)
{
    if (value.type == LII_JSON_STRING && value.len == 5) {
        value.ptr++;
        value.len -= 2;
        value.type = LII_JSON_NUMBER;
    }
    return lii_json_i64(value, status) == 0 && *status >= 100 && *status <= 599;
}

static int read_status(lii_reaction *a, lii_json_value value, int64_t *status)
{
    return lii_http_status(value, status) || lii_reaction_malformed(a, "statusCode must be an integer between 100 and 599");
}

static int is_object(lii_reaction *a, lii_json_value document)
{
    return document.type == LII_JSON_OBJECT || lii_reaction_malformed(a, "it must be a JSON object with statusCode, headers and body");
}

static int is_scalar(lii_json_value v)
{
    return v.type == LII_JSON_STRING || v.type == LII_JSON_NUMBER || v.type == LII_JSON_TRUE || v.type == LII_JSON_FALSE;
}

static int is_absent(lii_json_value v)
{
    return v.type == LII_JSON_NONE || v.type == LII_JSON_NULL;
}

void lii_http_add_header(lii_reaction *a, lii_json_value key, lii_json_value value)
{
    lii_buf name, text;

    lii_buf_init(&name, a->body.allocator);
    lii_buf_init(&text, a->body.allocator);
    if (lii_buf_reserve(&name, key.len + 1) == LI_OK && lii_buf_reserve(&text, value.len + 1) == LI_OK) {
        name.len = lii_json_text(key, name.data, key.len);
        name.data[name.len] = '\0';
        if (value.type == LII_JSON_STRING)
            text.len = lii_json_text(value, text.data, value.len);
        else
            lii_buf_add(&text, value.ptr, value.len);
        if (name.len > 0 && !memchr(name.data, '\0', name.len) && !memchr(text.data, '\n', text.len) &&
            !memchr(text.data, '\r', text.len))
            lii_reaction_header(a, name.data, text.len ? text.data : "", text.len);
    } else {
        a->body.status = LI_E_NOMEM;
    }
    lii_buf_fini(&name);
    lii_buf_fini(&text);
}

/* An object, and of no more names than an answer may have headers: each is compared with the others. */
static int is_few(lii_json_value object)
{
    lii_json_value key, value;
    size_t at = 0, n = 0;

    while (n <= LII_ANSWER_HEADERS && lii_json_next(object, &at, &key, &value))
        n++;
    return object.type == LII_JSON_OBJECT && n <= LII_ANSWER_HEADERS;
}

static int too_many(lii_reaction *a)
{
    snprintf(a->malformed, sizeof a->malformed, "headers and multiValueHeaders must be objects with at most %d names", LII_ANSWER_HEADERS);
    return 0;
}

/* Adds the members of headers, except those that are null or that `unless` has too. Returns 0 if headers is malformed. */
static int add_single(lii_reaction *a, lii_json_value object, lii_json_value unless)
{
    lii_json_value key, value, other, skipped;
    size_t at = 0, from;

    if (is_absent(object))
        return 1;
    if (!is_few(object) || (!is_absent(unless) && !is_few(unless)))
        return too_many(a);
    while (lii_json_next(object, &at, &key, &value)) {
        int has_more = 0;

        if (is_absent(value))
            continue;
        if (!is_scalar(value))
            return lii_reaction_malformed(a, "each value in headers must be a string, a number or a boolean");
        for (from = 0; lii_json_next(unless, &from, &other, &skipped);)
            has_more |= other.len == key.len && strncasecmp(other.ptr, key.ptr, key.len) == 0;
        if (!has_more)
            lii_http_add_header(a, key, value);
    }
    return 1;
}

/* Drops the headers for which is_dropped is true, or else those called name. */
static void drop_headers(lii_reaction *a, int (*is_dropped)(const char *name), const char *name)
{
    char *p = a->headers.data, *end = p + a->headers.len;
    size_t left = a->n_headers;

    for (a->n_headers = 0; left > 0; left--) {
        size_t name_size = strlen(p) + 1, whole = name_size + strlen(p + name_size) + 1;

        if (is_dropped ? is_dropped(p) : strcasecmp(p, name) == 0) {
            memmove(p, p + whole, (size_t)(end - p) - whole);
            end -= whole;
        } else {
            p += whole;
            a->n_headers++;
        }
    }
    if (a->headers.data)
        a->headers.len = (size_t)(end - a->headers.data);
}

void lii_http_drop_headers(lii_reaction *a, int (*is_dropped)(const char *name))
{
    drop_headers(a, is_dropped, "");
}

void lii_http_set_header(lii_reaction *a, li_slice name, li_slice value)
{
    char text[256];

    if (name.len == 0 || name.len >= sizeof text || memchr(name.ptr, '\0', name.len) || memchr(value.ptr, '\n', value.len) ||
        memchr(value.ptr, '\r', value.len))
        return;
    memcpy(text, name.ptr, name.len);
    text[name.len] = '\0';
    drop_headers(a, NULL, text);
    lii_reaction_header(a, text, value.ptr, value.len);
}

/* Adds the arrays of multiValueHeaders, each followed by the value that `singles` has for its name (TRG-92). A null array or entry is
 * left out. Returns 0 if multiValueHeaders is malformed. */
static int add_multi(lii_reaction *a, lii_json_value object, lii_json_value singles)
{
    lii_json_value key, list, entry, other, single;
    size_t at = 0, inner, from;

    if (is_absent(object))
        return 1;
    if (!is_few(object) || (!is_absent(singles) && !is_few(singles)))
        return too_many(a);
    while (lii_json_next(object, &at, &key, &list)) {
        if (list.type != LII_JSON_ARRAY && !is_absent(list))
            return lii_reaction_malformed(a, "each value in multiValueHeaders must be an array");
        for (inner = 0; lii_json_next(list, &inner, NULL, &entry);) {
            if (is_absent(entry))
                continue;
            if (!is_scalar(entry))
                return lii_reaction_malformed(a, "the arrays in multiValueHeaders must contain strings, numbers or booleans");
            lii_http_add_header(a, key, entry);
        }
        for (from = 0; singles.type == LII_JSON_OBJECT && lii_json_next(singles, &from, &other, &single);)
            if (other.len == key.len && strncasecmp(other.ptr, key.ptr, key.len) == 0 && is_scalar(single)) {
                int is_there = 0;

                for (inner = 0; lii_json_next(list, &inner, NULL, &entry);)
                    is_there |= entry.len == single.len && memcmp(entry.ptr, single.ptr, single.len) == 0;
                if (!is_there)
                    lii_http_add_header(a, other, single);
            }
    }
    return 1;
}

/* body: text, decoded if so; 0: no text, or no base64. */
static int add_body(lii_reaction *a, lii_json_value body, int is_base64)
{
    size_t n;

    lii_buf_clear(&a->body);
    if (is_absent(body))
        return 1;
    if (body.type != LII_JSON_STRING)
        return lii_reaction_malformed(a, "body must be a string; serialize JSON with json.dumps or JSON.stringify");
    if (lii_buf_reserve(&a->body, body.len) != LI_OK)
        return 1;
    n = lii_json_text(body, a->body.data, body.len);
    a->body.len = n;
    if (!is_base64)
        return 1;
    n = lii_base64_read(a->body.data, n, a->body.data);   /* in place: it only gets shorter */
    if (n == SIZE_MAX)
        return lii_reaction_malformed(a, "isBase64Encoded is true, but body is not valid base64");
    a->body.len = n;
    return 1;
}

static int has_header(const lii_reaction *a, const char *name)
{
    const char *p = a->headers.data;
    size_t i;

    for (i = 0; i < a->n_headers; i++) {
        size_t n = strlen(p);

        if (strcasecmp(p, name) == 0)
            return 1;
        p += n + 1;
        p += strlen(p) + 1;
    }
    return 0;
}

/* A body of base64 is decoded for clients whose first accepted type is a binary one. */
int lii_http_accepts_binary(const li_trigger *t, const lii_http *h)
{
    li_slice accept = lii_http_header(h, "accept");
    size_t n = 0;

    while (n < accept.len && accept.ptr[n] != ',' && accept.ptr[n] != ';')
        n++;
    return lii_is_binary(t, lii_slice(accept.ptr, n));
}

static int only_known(lii_reaction *a, lii_json_value document)
{
    static const char *const known[] = { "statusCode", "headers", "multiValueHeaders", "body", "isBase64Encoded" };
    lii_json_value key, value;
    size_t at = 0, i;

    while (lii_json_next(document, &at, &key, &value)) {
        for (i = 0; i < sizeof known / sizeof *known && !lii_json_text_is(key, known[i], LI_Z); i++)
            ;
        if (i == sizeof known / sizeof *known) {
            snprintf(a->malformed, sizeof a->malformed,
                     "it may only have statusCode, headers, multiValueHeaders, body and isBase64Encoded, but has %.*s",
                     (int)(key.len < 80 ? key.len : 80), key.ptr);
            return 0;
        }
    }
    return 1;
}

int lii_http_has_default_status(lii_json_value document)
{
    lii_reaction unused = { 0 };

    return document.type == LII_JSON_OBJECT && only_known(&unused, document) && is_absent(lii_json_get(document, "statusCode", LI_Z));
}

static int is_flag(lii_reaction *a, lii_json_value flag)
{
    return is_absent(flag) || flag.type == LII_JSON_TRUE || flag.type == LII_JSON_FALSE || lii_reaction_malformed(a, "isBase64Encoded must be true or false");
}

/* The REST object (payload 1.0 of HTTP APIs too): 0, or the status that a REST API answers instead (TRG-90, 93): 502 when the
 * object is malformed, 500 when only its body cannot be decoded. is_decoded: a body of base64 is sent as its bytes. */
static int32_t take_rest(lii_reaction *a, lii_json_value document, int is_decoded)
{
    lii_json_value status = lii_json_get(document, "statusCode", LI_Z), flag = lii_json_get(document, "isBase64Encoded", LI_Z);
    lii_json_value headers = lii_json_get(document, "headers", LI_Z), multi = lii_json_get(document, "multiValueHeaders", LI_Z);
    lii_json_value body = lii_json_get(document, "body", LI_Z);
    int64_t code = 200;

    if (!is_object(a, document) || !only_known(a, document) || (!is_absent(status) && !read_status(a, status, &code)) ||
        !is_flag(a, flag) || !add_multi(a, multi, headers) || !add_single(a, headers, multi) || !add_body(a, body, 0))
        return 502;
    if (is_decoded && flag.type == LII_JSON_TRUE && !add_body(a, body, 1))
        return 500;
    a->status = (int32_t)code;
    a->verdict = "ok";
    if (!has_header(a, "content-type"))
        lii_reaction_header(a, "Content-Type", "application/json", LI_Z);
    return 0;
}

/* What the gateway sends itself: the function's go by another name (TRG-94). The service's guide lists names that may be
 * changed; of those, the ones that an answer in JSON comes through with stay. */
static void remap(lii_reaction *a)
{
    static const char *const own[] = { "authorization", "connection", "content-length", "content-md5", "date", "expect", "host",
                                       "max-forwards", "proxy-authenticate", "server", "te", "trailer", "transfer-encoding",
                                       "upgrade", "user-agent", "www-authenticate" };
    lii_buf changed;
    const char *p = a->headers.data;
    size_t i, k;

    lii_buf_init(&changed, a->headers.allocator);
    for (i = 0; i < a->n_headers; i++) {
        size_t name = strlen(p) + 1, whole = name + strlen(p + name) + 1;

        for (k = 0; k < sizeof own / sizeof *own && strcasecmp(p, own[k]) != 0; k++)
            ;
        if (k < sizeof own / sizeof *own)
            lii_buf_add_z(&changed, "x-amzn-Remapped-");
        lii_buf_add(&changed, p, whole);
        p += whole;
    }
    if (changed.status != LI_OK)
        a->headers.status = changed.status;
    else
        lii_buf_clear(&a->headers);
    lii_buf_add(&a->headers, changed.data, changed.len);
    lii_buf_fini(&changed);
}

static int add_cookies(lii_reaction *a, lii_json_value cookies)
{
    static const char name[] = "\"set-cookie\"";
    lii_json_value key = { name, sizeof name - 1, LII_JSON_STRING }, entry;
    size_t at = 0;

    if (is_absent(cookies))
        return 1;
    if (cookies.type != LII_JSON_ARRAY)
        return lii_reaction_malformed(a, "cookies must be an array");
    while (lii_json_next(cookies, &at, NULL, &entry)) {
        if (is_absent(entry))
            continue;
        if (entry.type != LII_JSON_STRING)
            return lii_reaction_malformed(a, "each entry of cookies must be a string");
        lii_http_add_header(a, key, entry);
    }
    return 1;
}

/* A streamed response that the caller takes in one piece: JSON metadata, eight zero bytes, and the body. Returns as take_rest does. */
static int32_t take_stream(lii_reaction *a, const li_invoke_result *result)
{
    const char *mark = result->payload_len > 0 ? lii_memmem(result->payload, result->payload_len, "\0\0\0\0\0\0\0\0", 8) : NULL;
    size_t len = mark ? (size_t)(mark - result->payload) : 0;
    lii_json_value metadata, status;
    int64_t code = 200;

    if (!mark || lii_json_check(result->payload, len, LII_JSON_DEPTH, NULL) != 0) {
        lii_reaction_malformed(a, "a streamed response must begin with JSON metadata, followed by eight zero bytes");
        return 500;
    }
    metadata = lii_json_root(result->payload, len);
    status = lii_json_field(metadata, "statusCode");
    if ((!is_absent(status) && !read_status(a, status, &code)) ||
        !add_multi(a, lii_json_field(metadata, "multiValueHeaders"), lii_json_field(metadata, "headers")) ||
        !add_single(a, lii_json_field(metadata, "headers"), lii_json_field(metadata, "multiValueHeaders")) ||
        !add_cookies(a, lii_json_field(metadata, "cookies")))
        return 500;
    a->status = (int32_t)code;
    a->verdict = "ok";
    lii_reaction_body(a, mark + 8, result->payload_len - len - 8);
    return 0;
}

void lii_rest_answer(const li_trigger *t, const lii_occurrence *o, li_status status, const li_invoke_result *result,
                     lii_reaction *a)
{
    int32_t instead;

    if (lii_result_has_failed(status, result)) {
        lii_gateway_fail(t, o, a, status == LI_E_TIMEOUT ? LII_GATEWAY_TIMEOUT : status != LI_OK ? LII_GATEWAY_REFUSED : LII_GATEWAY_FUNCTION_ERROR,
                         NULL);
        return;
    }
    if (lii_slice_is(lii_option_text(t, "responseTransferMode"), "STREAM"))
        instead = take_stream(a, result);
    else
        instead = take_rest(a, lii_result_document(result), lii_http_accepts_binary(t, o->state));
    if (instead)
        lii_gateway_fail(t, o, a, instead == 502 ? LII_GATEWAY_MALFORMED : LII_GATEWAY_UNDECODABLE, NULL);
    else
        remap(a);
}

/* ---- HTTP APIs */

static int take_v2(lii_reaction *a, lii_json_value document)
{
    lii_json_value status = lii_json_get(document, "statusCode", LI_Z), flag = lii_json_get(document, "isBase64Encoded", LI_Z);
    lii_json_value none;
    int64_t code = 200;

    memset(&none, 0, sizeof none);
    a->verdict = "ok";
    if (document.type != LII_JSON_OBJECT || status.type == LII_JSON_NONE) { /* inferred: 200, the JSON itself */
        a->status = 200;
        lii_reaction_header(a, "content-type", "application/json", LI_Z);
        if (document.type == LII_JSON_STRING)
            return add_body(a, document, 0);
        lii_reaction_body(a, document.ptr ? document.ptr : "", document.len);
        return 1;
    }
    if (!read_status(a, status, &code) || !add_single(a, lii_json_get(document, "headers", LI_Z), none) ||
        !add_cookies(a, lii_json_get(document, "cookies", LI_Z)) ||
        !add_body(a, lii_json_get(document, "body", LI_Z), flag.type == LII_JSON_TRUE))
        return 0;
    a->status = (int32_t)code;
    if (a->body.len > 0 && !has_header(a, "content-type"))
        lii_reaction_header(a, "content-type", "text/plain; charset=utf-8", LI_Z);
    return 1;
}

void lii_http_api_answer(const li_trigger *t, const lii_occurrence *o, li_status status, const li_invoke_result *result,
                         lii_reaction *a)
{
    int is_1 = lii_slice_is(lii_option_text(t, "payloadFormat"), "1.0");

    if (status == LI_E_TIMEOUT)
        lii_gateway_message(a, 503, "timeout", "Service Unavailable");
    else if (status != LI_OK)
        lii_gateway_message(a, 500, "refused", "Internal Server Error");
    else if (lii_result_has_failed(status, result))
        lii_gateway_message(a, 500, "function-error", "Internal Server Error");
    else if (is_1 ? take_rest(a, lii_result_document(result), 1) != 0 : !take_v2(a, lii_result_document(result)))
        lii_gateway_message(a, 500, "malformed", "Internal Server Error");
    else
        lii_gateway_parameters_response(t, o, a);
    lii_gateway_cors(t, o, a);
}

/* ---- load balancers, Lattice */

static void alb_page(lii_reaction *a, int32_t status, const char *verdict, const char *title)
{
    a->status = status;
    a->verdict = verdict;
    a->n_headers = 0;
    lii_buf_clear(&a->headers);
    lii_buf_clear(&a->body);
    lii_reaction_header(a, "content-type", "text/html", LI_Z);
    lii_buf_addf(&a->body, "<html>\r\n<head><title>%s</title></head>\r\n<body>\r\n<center><h1>%s</h1></center>\r\n</body>\r\n</html>\r\n",
                 title, title);
}

static int fits_balancer(lii_reaction *a, const li_invoke_result *result)
{
    return result->payload_len <= LII_QUOTA_BALANCER_BODY || lii_reaction_malformed(a, "it is larger than the 1 MB that a load balancer accepts");
}

static int take_alb(lii_reaction *a, lii_json_value document, int is_multi)
{
    lii_json_value flag = lii_json_get(document, "isBase64Encoded", LI_Z), none;
    lii_json_value headers = lii_json_get(document, is_multi ? "multiValueHeaders" : "headers", LI_Z);
    int64_t code = 0;

    memset(&none, 0, sizeof none);
    if (!is_object(a, document) || !read_status(a, lii_json_get(document, "statusCode", LI_Z), &code) ||
        !(is_multi ? add_multi(a, headers, none) : add_single(a, headers, none)) ||
        !add_body(a, lii_json_get(document, "body", LI_Z), flag.type == LII_JSON_TRUE))
        return 0;
    a->status = (int32_t)code;
    a->verdict = "ok";
    return 1;
}

/* What the balancer sets itself. */
static int is_balancers(const char *name)
{
    return strcasecmp(name, "connection") == 0 || strcasecmp(name, "transfer-encoding") == 0 || strcasecmp(name, "content-length") == 0;
}

void lii_alb_answer(const li_trigger *t, const lii_occurrence *o, li_status status, const li_invoke_result *result,
                    lii_reaction *a)
{
    (void)o;
    if (status != LI_OK)
        alb_page(a, 502, status == LI_E_TIMEOUT ? "timeout" : "refused", "502 Bad Gateway");
    else if (lii_result_has_failed(status, result))
        alb_page(a, 502, "function-error", "502 Bad Gateway");
    else if (!fits_balancer(a, result) || !take_alb(a, lii_result_document(result), lii_option_number(t, "multiValueHeaders") != 0))
        alb_page(a, 502, "malformed", "502 Bad Gateway");
    else
        lii_http_drop_headers(a, is_balancers);
}
