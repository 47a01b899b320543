/* gateway_parameters.c - parameter mapping of HTTP APIs. Keys such as append:header.NAME, overwrite:querystring.NAME
 * and remove:header.NAME change the request before the function gets it, and the response before the client gets it. */
#include <stdio.h>

#include "base/percent.h"
#include "service/gateway.h"
#include "trigger/delivery/dispatch.h"

typedef struct mapping {
    int adds, removes;
    li_slice location, name; /* "header", "querystring", "path" or "statuscode"; the last two have no name */
} mapping;

/* Returns 0 if the key is not ACTION:LOCATION or ACTION:LOCATION.NAME. */
static int read_mapping(lii_json_value key, mapping *m)
{
    enum { APPEND, OVERWRITE, REMOVE };
    const char *start = key.ptr + 1;
    const char *end = key.ptr + key.len - 1;
    const char *colon = memchr(start, ':', (size_t)(end - start));
    const char *dot;
    int action;

    if (!colon)
        return 0;
    action = lii_word_place("append overwrite remove", ' ', lii_piece(start, (size_t)(colon - start)));
    if (action < 0)
        return 0;
    m->adds = action != REMOVE;
    m->removes = action != APPEND;
    dot = memchr(colon, '.', (size_t)(end - colon));
    if (dot) {
        m->location = lii_piece(colon + 1, (size_t)(dot - colon - 1));
        m->name = lii_piece(dot + 1, (size_t)(end - dot - 1));
    } else {
        m->location = lii_piece(colon + 1, (size_t)(end - colon - 1));
        m->name = LII_S("");
    }
    return 1;
}

/* `named` lists the locations that take a name. `single` is the location that takes none, and cannot be removed. */
static int has_valid_location(const mapping *m, const char *named, const char *single)
{
    if (m->name.len > 0)
        return lii_word_place(named, ' ', m->location) >= 0;
    return lii_slice_is(m->location, single) && m->adds;
}

static li_status check_keys(const char *option, lii_json_value map, const char *named, const char *single,
                            li_error *err)
{
    lii_json_value key, value;
    size_t at = 0;
    mapping m;

    if (map.type != LII_JSON_NONE && map.type != LII_JSON_OBJECT)
        return lii_option_wrong(option, err, "the parameters must be an object");
    while (lii_json_next(map, &at, &key, &value))
        if (!read_mapping(key, &m) || !has_valid_location(&m, named, single))
            return lii_option_wrong(
                option, err,
                "%.*s must be append:, overwrite: or remove: followed by a location such as header.NAME, "
                "or overwrite:%s",
                LII_TEXT(key), single);
    return LI_OK;
}

li_status lii_gateway_parameters_prepare(const li_trigger *t, li_error *err)
{
    li_status status = LI_OK;
    lii_json_value code, map;
    size_t at = 0;

    if (lii_option_text(t, "integrationSubtype").len == 0)
        status =
            check_keys("requestParameters", lii_option_json(t, "requestParameters"), "header querystring", "path", err);
    while (status == LI_OK && lii_json_next(lii_option_json(t, "responseParameters"), &at, &code, &map))
        status = check_keys("responseParameters", map, "header", "statuscode", err);
    return status;
}

int lii_gateway_parameter_value(const lii_gateway_scope *scope, lii_json_value expression, lii_buf *out)
{
    int is_found = 1;
    lii_buf text;

    lii_buf_init(&text, out->allocator);
    lii_gateway_text(expression, &text);
    if (text.len > 1 && text.data[0] == '$' && text.data[1] != '{')
        is_found = lii_gateway_value(scope, lii_buf_slice(&text), out);
    else
        lii_gateway_substitute(scope, lii_buf_slice(&text), out);
    if (text.status != LI_OK)
        out->status = text.status;
    lii_buf_fini(&text);
    return is_found;
}

static int is_removed(lii_json_value map, const char *location, li_slice name)
{
    int is_header = strcmp(location, "header") == 0;
    lii_json_value key, value;
    size_t at = 0;
    mapping m;

    while (lii_json_next(map, &at, &key, &value)) {
        if (!read_mapping(key, &m) || !m.removes || !lii_slice_is(m.location, location))
            continue;
        if (lii_gateway_is_same_name(m.name, name, is_header))
            return 1;
    }
    return 0;
}

static void add_header(lii_reaction *to, li_slice name, li_slice value)
{
    char text[256];

    if (name.len < sizeof text && !memchr(value.ptr, '\n', value.len) && !memchr(value.ptr, '\r', value.len)) {
        snprintf(text, sizeof text, "%.*s", (int)name.len, name.ptr);
        lii_reaction_header(to, text, value.ptr, value.len);
    }
}

/* ---- the request */

/* Writes the target and the headers that stay, and then those that are added. */
static void map_request(const lii_gateway_scope *scope, lii_json_value map, lii_buf *target, lii_reaction *headers,
                        lii_buf *value)
{
    lii_http *h = scope->request->state;
    lii_json_value key, expression;
    size_t i;
    size_t at = 0;
    char separator = '?';
    mapping m;

    lii_buf_add(target, h->path.ptr, h->path.len);
    for (i = 0; i < h->n_headers; i++)
        if (!is_removed(map, "header", h->headers[i].name))
            add_header(headers, h->headers[i].name, h->headers[i].value);
    for (i = 0; i < h->n_parameters && lii_buf_reserve(value, h->parameters[i].name.len + 1) == LI_OK; i++) {
        const lii_pair *p = &h->parameters[i];

        if (is_removed(map, "querystring",
                       lii_piece(value->data, lii_percent_decode_in(p->name, LII_PERCENT_PLUS, value->data))))
            continue;
        lii_buf_add_byte(target, separator);
        lii_buf_add(target, p->name.ptr, (size_t)(p->value.ptr + p->value.len - p->name.ptr));
        separator = '&';
    }
    while (lii_json_next(map, &at, &key, &expression)) {
        value->len = 0;
        if (!read_mapping(key, &m) || !m.adds || !lii_gateway_parameter_value(scope, expression, value))
            continue;
        if (lii_slice_is(m.location, "header")) {
            add_header(headers, m.name, lii_buf_slice(value));
        } else if (lii_slice_is(m.location, "path")) {
            lii_buf_add(&h->mapped_path, value->data, value->len);
        } else {
            lii_buf_add_byte(target, separator);
            lii_percent_encode(target, m.name, LII_UNRESERVED);
            lii_buf_add_byte(target, '=');
            lii_percent_encode(target, lii_buf_slice(value), LII_UNRESERVED);
            separator = '&';
        }
    }
}

static void move(lii_buf *to, lii_buf *from)
{
    *to = *from;
    lii_buf_init(from, to->allocator);
}

li_status lii_gateway_parameters_event(const li_trigger *t, const lii_occurrence *o, lii_occurrence *mapped)
{
    li_http_occurrence request = LI_HTTP_OCCURRENCE_INIT;
    li_trigger_header list[LII_ANSWER_HEADERS];
    lii_gateway_scope scope = { t, o, NULL, { NULL, 0 } };
    lii_reaction headers = { 0 };
    lii_http *h = o->state;
    lii_http *copy;
    lii_buf target, value;
    li_status status = LI_E_NOMEM;

    *mapped = *o;
    mapped->state = NULL;
    lii_buf_init(&target, lii_engine_allocator(t->engine));
    lii_buf_init(&value, target.allocator);
    lii_buf_init(&headers.headers, target.allocator);
    map_request(&scope, lii_option_json(t, "requestParameters"), &target, &headers, &value);
    request.method = h->method;
    request.target = lii_buf_slice(&target);
    request.headers = list;
    request.n_headers = lii_reaction_list_headers(&headers, list, LII_ANSWER_HEADERS);
    request.body = h->body;
    request.source_ip = h->source_ip;
    request.protocol = h->protocol;
    request.scheme = h->scheme;
    request.port = h->port;
    if (target.status == LI_OK && value.status == LI_OK && headers.headers.status == LI_OK &&
        h->mapped_path.status == LI_OK)
        status = lii_http_keep(mapped, &request, NULL);
    if (status == LI_OK) {
        copy = mapped->state;
        copy->iam = h->iam;
        copy->authorizer_type = h->authorizer_type;
        move(&copy->mapped_path, &h->mapped_path);
        status = lii_buf_add(&copy->authorizer, h->authorizer.data, h->authorizer.len);
    }
    lii_buf_fini(&target);
    lii_buf_fini(&value);
    lii_buf_fini(&headers.headers);
    return status;
}

/* ---- the response */

void lii_gateway_parameters_response(const li_trigger *t, const lii_occurrence *o, lii_reaction *a)
{
    lii_json_value map = lii_option_json(t, "responseParameters");
    lii_json_value key, expression;
    li_trigger_answer backend = { .size = sizeof backend, .body = a->body.data, .body_len = a->body.len };
    lii_gateway_scope scope = { t, o, &backend, { NULL, 0 } };
    li_trigger_header list[LII_ANSWER_HEADERS];
    lii_buf original, value;
    size_t i;
    size_t at = 0;
    char code[12];
    int64_t status;
    mapping m;

    if (map.type == LII_JSON_NONE || a->headers.status != LI_OK)
        return;
    snprintf(code, sizeof code, "%d", (int)a->status);
    map = lii_json_field(map, code);
    backend.headers = list;
    backend.n_headers = lii_reaction_list_headers(a, list, LII_ANSWER_HEADERS);
    move(&original, &a->headers);
    a->n_headers = 0;
    for (i = 0; i < backend.n_headers; i++)
        if (!is_removed(map, "header", list[i].name))
            add_header(a, list[i].name, list[i].value);
    lii_buf_init(&value, original.allocator);
    while (lii_json_next(map, &at, &key, &expression)) {
        value.len = 0;
        if (!read_mapping(key, &m) || !m.adds || !lii_gateway_parameter_value(&scope, expression, &value))
            continue;
        if (m.name.len > 0)
            add_header(a, m.name, lii_buf_slice(&value));
        else if (value.len == 3 && lii_json_check(value.data, 3, 1, NULL) == 0 &&
                 lii_http_status(lii_json_root(value.data, 3), &status))
            a->status = (int32_t)status;
    }
    if (value.status != LI_OK)
        a->body.status = value.status;
    lii_buf_fini(&value);
    lii_buf_fini(&original);
}
