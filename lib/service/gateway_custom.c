/* gateway_custom.c - non-proxy integrations of REST APIs (TRG-95). Request parameters and a mapping template turn the method request into
 * the backend's request. A selection pattern then chooses the integration response, which maps the backend's response. */
#include <stdio.h>

#include "base/base64.h"
#include "base/os.h"
#include "base/utf8.h"
#include "service/gateway.h"
#include "service/http_write.h"
#include "service/vtl/vtl.h"

enum { PATTERN_MAX = 512 };

/* A response's pattern, in room; an empty one is none, and makes it the default. 0: it is no text, or too long. */
static int read_pattern(lii_json_value response, char *room, li_slice *pattern)
{
    lii_json_value value = lii_json_get(response, "selectionPattern", LI_Z);

    *pattern = lii_slice(room, 0);
    if (value.type == LII_JSON_NONE || value.type == LII_JSON_NULL)
        return 1;
    if (value.type != LII_JSON_STRING)
        return 0;
    pattern->len = lii_json_text(value, room, PATTERN_MAX);
    return pattern->len <= PATTERN_MAX;
}

static li_status check_members(lii_json_value response, li_error *err)
{
    if (response.type == LII_JSON_OBJECT &&
        lii_shape_check(response, "statusCode:* selectionPattern:* responseParameters:o responseTemplates:o contentHandling:s", 1, "responses",
                        LI_DETAIL_TRIGGER_OPTIONS, NULL) == LI_OK)
        return LI_OK;
    return lii_option_wrong("responses", err, "each entry must be an object with only statusCode, selectionPattern, responseParameters, "
                                              "responseTemplates and contentHandling");
}

static li_status check_response(const li_trigger *t, lii_json_value response, int64_t *code, int *is_default, li_error *err)
{
    li_status status = check_members(response, err);
    char room[PATTERN_MAX];
    li_slice pattern;

    if (status != LI_OK)
        return status;
    if (!lii_http_status(lii_json_get(response, "statusCode", LI_Z), code))
        return lii_option_wrong("responses", err, "a statusCode must be an integer from 100 to 599");
    if (!read_pattern(response, room, &pattern))
        return lii_option_wrong("responses", err, "a selectionPattern must be a string of at most %d bytes", PATTERN_MAX);
    *is_default = pattern.len == 0;
    return *is_default ? LI_OK : lii_gateway_check_pattern(t, "responses", pattern, err);
}

li_status lii_custom_prepare(const li_trigger *t, li_error *err)
{
    lii_json_value list = lii_option_json(t, "responses"), response;
    uint64_t seen[10] = { 0 };
    size_t at = 0;
    int n_defaults = 0;

    if (list.type == LII_JSON_STRING)
        return lii_option_wrong("responses", err, "it must be a list");
    while (lii_json_next(list, &at, NULL, &response)) {
        int is_default = 0;
        int64_t code = 0;
        li_status status = check_response(t, response, &code, &is_default, err);

        if (status != LI_OK)
            return status;
        n_defaults += is_default;
        if (seen[code / 64] >> (code & 63) & 1)
            return lii_option_wrong("responses", err, "there is more than one response for status code %d", (int)code);
        seen[code / 64] |= UINT64_C(1) << (code & 63);
    }
    if (n_defaults > 1)
        return lii_option_wrong("responses", err, "only one response can omit selectionPattern");
    return LI_OK;
}

/* ---- mapping templates */

/* The JSON of $input.params(). */
static void write_params(const li_trigger *t, const lii_occurrence *o, lii_buf *out)
{
    static const char *const drops[] = { "content-length", "connection", NULL };
    lii_header_list headers;
    lii_query_list query;
    lii_json_writer w;

    lii_http_list_headers(o, drops, LII_NAMES_KEPT, &headers);
    lii_http_decode_query(o->state, &query, out);
    lii_json_begin(&w, out);
    lii_json_open(&w, '{');
    lii_json_key(&w, "path");
    lii_http_path_parameters(t, o, &w);
    lii_json_key(&w, "querystring");
    lii_http_write_map(&w, query.list, query.n, LII_VALUES_LAST, LII_NAMES_KEPT, 0, 0);
    lii_json_key(&w, "header");
    lii_http_write_map(&w, headers.list, headers.n, LII_VALUES_LAST, LII_NAMES_KEPT, 1, 0);
    lii_json_close(&w, '}');
    lii_buf_fini(&query.room);
}

/* Renders a template, which is a JSON string. A response template also sees the requestOverride of the request template. */
static li_status render(const li_trigger *t, const lii_occurrence *o, lii_json_value template, li_slice body, lii_buf *out, lii_buf *overrides)
{
    lii_json_value variables = lii_option_json(t, "stageVariables");
    const lii_http *h = o->state;
    li_error err = LI_ERROR_INIT;
    size_t params_at, context_at;
    lii_vtl_input input;
    lii_json_writer w;
    li_status status;
    lii_buf text;

    lii_buf_init(&text, out->allocator);
    lii_gateway_text(template, &text);
    params_at = text.len;
    write_params(t, o, &text);
    context_at = text.len;
    lii_json_begin(&w, &text);
    lii_http_context(t, o, &w);
    if (h->overrides.len > 2 && text.status == LI_OK) {
        text.data[text.len - 1] = ',';
        lii_buf_add(&text, h->overrides.data + 1, h->overrides.len - 1);
    }
    status = text.status;
    if (status == LI_OK) {
        input = (lii_vtl_input){ body, lii_piece(text.data + params_at, context_at - params_at),
                                 lii_piece(text.data + context_at, text.len - context_at), lii_piece(variables.ptr, variables.len) };
        status = lii_vtl_render(lii_piece(text.data, params_at), &input, out, overrides, &err);
    }
    if (status != LI_OK)
        lii_gateway_log(t, o, overrides == &h->overrides ? "the request template failed" : "the response template failed",
                        err.text[0] ? err.text : li_strerror(status));
    lii_buf_fini(&text);
    return status;
}

static lii_json_value read_override(const lii_buf *overrides, const char *which, const char *member)
{
    lii_json_value none = { NULL, 0, LII_JSON_NONE };

    return overrides->len > 0 ? lii_json_field(lii_json_field(lii_json_root(overrides->data, overrides->len), which), member) : none;
}

static int has_text(lii_json_value template)
{
    return template.type == LII_JSON_STRING && template.len > 2;
}

/* Appends a body, converted from or to base64 if so asked. Returns 0 if it should be base64 and is not. */
static int add_converted(lii_buf *out, li_slice body, int encodes, int decodes)
{
    size_t n;

    if (encodes) {
        lii_base64(out, body.ptr, body.len);
        return 1;
    }
    if (lii_buf_add(out, body.ptr, body.len) != LI_OK || !decodes || body.len == 0)
        return 1;
    if (body.len >= 2 && body.ptr[0] == '"' && body.ptr[body.len - 1] == '"')       /* a function returns base64 as a JSON string */
        body = lii_piece(body.ptr + 1, body.len - 2);
    n = lii_base64_read(body.ptr, body.len, out->data);
    out->len = n == SIZE_MAX ? 0 : n;
    return n != SIZE_MAX;
}

/* ---- the request */

/* An override comes after the mapped parameter of the same name, so it takes precedence. */
static void write_parameters(const li_trigger *t, const lii_occurrence *o, const char *location, lii_json_writer *w, lii_buf *text)
{
    lii_gateway_scope scope = { t, o, NULL, { NULL, 0 } };
    lii_json_value overrides = read_override(&((const lii_http *)o->state)->overrides, "requestOverride", location), key, value;
    char prefix[40];
    size_t at = 0, n = (size_t)snprintf(prefix, sizeof prefix, "\"integration.request.%s.", location);

    lii_json_key(w, location);
    lii_json_open(w, '{');
    while (lii_json_next(lii_option_json(t, "requestParameters"), &at, &key, &value)) {
        text->len = 0;
        if (key.len <= n + 1 || memcmp(key.ptr, prefix, n) != 0 ||
            lii_json_get(overrides, key.ptr + n, key.len - n - 1).type != LII_JSON_NONE || !lii_gateway_value_of(&scope, value, text))
            continue;
        lii_json_key_text(w, key.ptr + n, key.len - n - 1);
        lii_json_string(w, lii_buf_slice(text).ptr, text->len);
    }
    for (at = 0; lii_json_next(overrides, &at, &key, &value);) {
        lii_json_key_text(w, key.ptr + 1, key.len - 2);
        lii_json_raw(w, value.ptr, value.len);
    }
    lii_json_close(w, '}');
}

int lii_custom_parameter(const lii_http *h, const char *location, li_slice name, lii_buf *out)
{
    lii_json_value map = lii_json_field(lii_json_root(h->mapped_parameters.data, h->mapped_parameters.len), location), key, value;
    size_t at = 0;

    while (lii_json_next(map, &at, &key, &value))
        if (key.len == name.len + 2 && (location[0] == 'h' ? strncasecmp : strncmp)(key.ptr + 1, name.ptr, name.len) == 0)
            return lii_gateway_text(value, out);
    return 0;
}

static int passes_through(const li_trigger *t)
{
    li_slice behavior = lii_option_text(t, "passthroughBehavior");
    lii_json_value key, value;
    size_t at = 0;

    return !lii_slice_is(behavior, "NEVER") &&
           !(lii_slice_is(behavior, "WHEN_NO_TEMPLATES") && lii_json_next(lii_option_json(t, "requestTemplates"), &at, &key, &value));
}

int lii_custom_map_request(const li_trigger *t, const lii_occurrence *o, lii_reaction *a)
{
    lii_http *h = o->state;
    li_slice given = lii_http_media_type(h), type = given.len > 0 ? given : LII_S("application/json"), handling = lii_option_text(t, "contentHandling");
    lii_json_value template = lii_gateway_by_media_type(lii_option_json(t, "requestTemplates"), type);
    int is_binary = lii_is_binary(t, given);
    li_status status = LI_OK;
    lii_json_writer w;
    lii_buf text;

    if (template.type == LII_JSON_NONE && !passes_through(t)) {
        lii_gateway_fail(t, o, a, LII_GATEWAY_MEDIA_TYPE, NULL);
        return 0;
    }
    lii_buf_init(&text, a->body.allocator);
    if (!add_converted(has_text(template) ? &text : &h->mapped_body, h->body, is_binary && lii_slice_is(handling, "CONVERT_TO_TEXT"),
                       !is_binary && lii_slice_is(handling, "CONVERT_TO_BINARY")))
        status = LI_E_INVALID;
    else if (has_text(template))
        status = render(t, o, template, lii_buf_slice(&text), &h->mapped_body, &h->overrides);
    if (status == LI_OK) {
        lii_json_begin(&w, &h->mapped_parameters);
        lii_json_open(&w, '{');
        write_parameters(t, o, "header", &w, &text);
        write_parameters(t, o, "querystring", &w, &text);
        write_parameters(t, o, "path", &w, &text);
        lii_json_close(&w, '}');
    }
    if (text.status != LI_OK || h->mapped_body.status != LI_OK || h->mapped_parameters.status != LI_OK || h->overrides.status != LI_OK)
        status = LI_E_NOMEM;
    lii_buf_fini(&text);
    if (status != LI_OK) {
        lii_buf_clear(&h->overrides);
        lii_gateway_fail(t, o, a, status == LI_E_JSON ? LII_GATEWAY_NOT_JSON : LII_GATEWAY_REFUSED, NULL);
    }
    return status == LI_OK;
}

/* ---- the response */

/* The first response whose pattern matches, or else the default one. Patterns see a function's errorMessage, which is empty if it has
 * none, and the status code of any other backend. */
static lii_json_value select_response(const li_trigger *t, const li_trigger_answer *backend, lii_buf *text)
{
    lii_json_value response, fallback = { NULL, 0, LII_JSON_NONE }, message;
    char room[PATTERN_MAX];
    li_slice pattern;
    size_t at = 0;

    if (t->is_direct) {
        lii_buf_addf(text, "%d", (int)backend->status);
    } else if (backend->body_len > 0) {
        message = lii_json_field(lii_json_parse(backend->body, backend->body_len), "errorMessage");
        if (message.type == LII_JSON_STRING)
            lii_gateway_text(message, text);
    }
    while (lii_json_next(lii_option_json(t, "responses"), &at, NULL, &response)) {
        read_pattern(response, room, &pattern);
        if (pattern.len == 0)
            fallback = response;
        else if (lii_gateway_matches(text->allocator, pattern, lii_buf_slice(text)))
            return response;
    }
    return fallback;
}

static void apply_overrides(const lii_buf *overrides, lii_reaction *a, lii_buf *text)
{
    lii_json_value headers = read_override(overrides, "responseOverride", "header"), key, value;
    int64_t status;
    size_t at = 0;

    if (lii_http_status(read_override(overrides, "responseOverride", "status"), &status))
        a->status = (int32_t)status;
    while (lii_json_next(headers, &at, &key, &value)) {
        text->len = 0;
        if (lii_gateway_text(value, text))
            lii_http_set_header(a, lii_piece(key.ptr + 1, key.len - 2), lii_buf_slice(text));
    }
}

static int is_binary_response(const li_trigger *t, const li_trigger_answer *backend)
{
    size_t i;

    for (i = 0; i < backend->n_headers; i++)
        if (lii_slice_is_nocase(backend->headers[i].name, "content-type"))
            return lii_is_binary(t, backend->headers[i].value);
    return 0;
}

/* Converts the body as the guide's table "Content type conversions in API Gateway" says, and applies the template. */
static li_status map_body(const lii_gateway_scope *s, lii_json_value response, lii_reaction *a, lii_buf *text)
{
    lii_json_value type, template = lii_gateway_response_template(lii_json_field(response, "responseTemplates"), s->request->state, &type);
    lii_json_value handling = lii_json_field(response, "contentHandling");
    const lii_http *h = s->request->state;
    int is_binary = is_binary_response(s->route, s->response);
    int wants_binary = handling.type == LII_JSON_STRING ? lii_json_text_is(handling, "CONVERT_TO_BINARY", LI_Z)
                                                        : is_binary && lii_http_accepts_binary(s->route, h);
    li_status status = LI_OK;
    lii_buf overrides;

    text->len = 0;
    lii_gateway_text(type, text);
    lii_http_set_header(a, LII_S("Content-Type"), text->len > 0 ? lii_buf_slice(text) : LII_S("application/json"));
    lii_gateway_map_headers(s, lii_json_field(response, "responseParameters"), a);
    text->len = 0;
    if (!add_converted(has_text(template) ? text : &a->body, lii_slice(s->response->body, s->response->body_len), is_binary && !wants_binary,
                       !is_binary && wants_binary))
        return LI_E_INVALID;
    lii_buf_init(&overrides, text->allocator);
    if (has_text(template))
        status = render(s->route, s->request, template, lii_buf_slice(text), &a->body, &overrides);
    if (status == LI_OK && overrides.status == LI_OK) {
        apply_overrides(&h->overrides, a, text);
        apply_overrides(&overrides, a, text);
    }
    lii_buf_fini(&overrides);
    return status;
}

/* The client gets only a 500, so the log is the one place for the service's error. */
static void log_unmapped(const li_trigger *t, const lii_occurrence *o, const li_trigger_answer *backend, const char *why)
{
    char body[400];
    char text[600];

    lii_utf8_shorten(backend->body ? backend->body : "", backend->body_len, body, sizeof body);
    snprintf(text, sizeof text, "%s. It has the status %d and this body: %s", why, (int)backend->status, body);
    lii_gateway_log(t, o, "the backend's response cannot be mapped", text);
}

void lii_custom_respond(const li_trigger *t, const lii_occurrence *o, const li_trigger_answer *backend, lii_reaction *a)
{
    lii_gateway_scope scope = { t, o, backend, { NULL, 0 } };
    lii_json_value response;
    int64_t code = 0;
    lii_buf text;

    lii_buf_init(&text, a->body.allocator);
    response = select_response(t, backend, &text);
    if (!lii_http_status(lii_json_field(response, "statusCode"), &code)) {
        lii_reaction_malformed(a, "no integration response matches it, and there is no default one");
        if (t->is_direct || backend->status == 202)
            log_unmapped(t, o, backend, a->malformed);
        lii_gateway_fail(t, o, a, LII_GATEWAY_UNMAPPED, NULL);
    } else {
        a->status = (int32_t)code;
        a->verdict = backend->function_error == LI_FUNCTION_ERROR_NONE ? "ok" : "function-error";
        if (map_body(&scope, response, a, &text) != LI_OK)
            lii_gateway_fail(t, o, a, LII_GATEWAY_UNMAPPED, NULL);
    }
    if (text.status != LI_OK)
        a->body.status = text.status;
    lii_buf_fini(&text);
}

/* API Gateway accepts sloppy JSON here, and CDK relies on that: { statusCode: 200 }. */
void lii_custom_mock(const li_trigger *t, const lii_occurrence *o, lii_reaction *a)
{
    li_slice body = lii_buf_slice(&((const lii_http *)o->state)->mapped_body);
    const char *p = lii_memmem(body.ptr, body.len, "statusCode", 10), *end = body.ptr + body.len;
    li_trigger_answer backend = { .size = sizeof backend };

    for (p = p ? p + 10 : end; p < end && *p && strchr("\"': \t\r\n", *p); p++)
        ;
    for (; p < end && *p >= '0' && *p <= '9' && backend.status < 1000; p++)
        backend.status = backend.status * 10 + (*p - '0');
    if (backend.status > 0) {
        lii_custom_respond(t, o, &backend, a);
        return;
    }
    lii_gateway_log(t, o, "the mock integration failed", "its request template must produce a statusCode, as in {\"statusCode\": 200}");
    lii_gateway_fail(t, o, a, LII_GATEWAY_UNMAPPED, NULL);
}

void lii_custom_answer(const li_trigger *t, const lii_occurrence *o, li_status status, const li_invoke_result *result, lii_reaction *a)
{
    li_trigger_answer backend = { .size = sizeof backend, .status = 200 };

    if (status != LI_OK) {       /* a function accepts only JSON */
        lii_gateway_fail(t, o, a, status == LI_E_JSON ? LII_GATEWAY_NOT_JSON : status == LI_E_TIMEOUT ? LII_GATEWAY_TIMEOUT : LII_GATEWAY_REFUSED, NULL);
        return;
    }
    backend.body = result->payload;
    backend.body_len = result->payload_len;
    backend.function_error = result->function_error;
    lii_custom_respond(t, o, &backend, a);
}
