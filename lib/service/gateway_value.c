/* gateway_value.c - evaluates the expressions that name a part of a request: identity sources, parameter mappings, and
 * the variables of gateway responses. REST APIs write method.request.header.NAME, HTTP APIs $request.header.NAME, and
 * WebSocket APIs route.request.header.NAME. All three are accepted everywhere. */
#include <ctype.h>

#include "base/regex.h"
#include "service/gateway.h"
#include "service/http_write.h"

enum { NAME_MAX_LEN = 512 };

int lii_gateway_text(lii_json_value value, lii_buf *out)
{
    if (value.type == LII_JSON_NONE || value.type == LII_JSON_NULL)
        return 0;
    if (value.type != LII_JSON_STRING)
        lii_buf_add(out, value.ptr, value.len);
    else if (lii_buf_reserve(out, value.len) == LI_OK)
        out->len += lii_json_text(value, out->data + out->len, value.len);
    return 1;
}

lii_json_value lii_gateway_by_media_type(lii_json_value map, li_slice type)
{
    lii_json_value key, value;
    size_t at = 0;

    while (lii_json_next(map, &at, &key, &value))
        if (key.len == type.len + 2 && strncasecmp(key.ptr + 1, type.ptr, type.len) == 0)
            return value;
    return lii_json_field(map, "$default");
}

lii_json_value lii_gateway_response_template(lii_json_value templates, const lii_http *h, lii_json_value *type)
{
    lii_json_value key, value;
    lii_json_value best = { NULL, 0, LII_JSON_NONE };
    li_slice accept = lii_http_header(h, "accept");
    size_t at = 0;

    *type = best;
    while (lii_json_next(templates, &at, &key, &value)) {
        int is_accepted = accept.len > 0 && lii_json_text_is(key, accept.ptr, accept.len);

        if (is_accepted || best.type == LII_JSON_NONE || lii_json_text_is(key, "application/json", LI_Z)) {
            best = value;
            *type = key;
        }
        if (is_accepted)
            break;
    }
    return best;
}

int lii_gateway_matches(const li_allocator *allocator, li_slice pattern, li_slice text)
{
    return lii_regex_test(allocator, pattern, text) > 0;
}

li_status lii_gateway_check_pattern(const li_trigger *t, const char *option, li_slice pattern, li_error *err)
{
    uint32_t *scratch;
    lii_regex regex;
    li_status status = lii_regex_compile(lii_engine_allocator(t->engine), pattern, 1, &regex, &scratch);

    if (status == LI_E_NOMEM)
        return lii_no_memory(err, "a trigger");
    if (status == LI_E_NOTSUP)
        return lii_option_wrong(
            option, err,
            "the regular expression \"%.*s\" uses a feature that is not supported, such as lookaround or a back reference",
            LII_TEXT(pattern));
    if (status != LI_OK)
        return lii_option_wrong(option, err, "the regular expression \"%.*s\" is malformed", LII_TEXT(pattern));
    lii_regex_free(lii_engine_allocator(t->engine), &regex, scratch);
    return LI_OK;
}

/* A value inside a JSON text, by a path such as a.b[0]. */
static int add_at_path(li_slice json, li_slice path, lii_buf *out)
{
    char dotted[NAME_MAX_LEN];
    size_t i;
    size_t n = 0;

    if (path.len >= sizeof dotted || json.len == 0 || lii_json_check(json.ptr, json.len, LII_JSON_DEPTH, NULL) != 0)
        return 0;
    for (i = 0; i < path.len; i++) {
        if (path.ptr[i] == '[' && n > 0)
            dotted[n++] = '.';
        else if (path.ptr[i] != '[' && path.ptr[i] != ']')
            dotted[n++] = path.ptr[i];
    }
    dotted[n] = '\0';
    return lii_gateway_text(lii_json_path(lii_json_root(json.ptr, json.len), dotted, n), out);
}

int lii_gateway_is_same_name(li_slice a, li_slice b, int is_header)
{
    return is_header ? lii_slice_equal_nocase(a, b) : lii_slice_equal(a, b);
}

static int add_body(li_slice body, li_slice rest, lii_buf *out)
{
    if (rest.len == 0)
        return lii_buf_add(out, body.ptr, body.len) == LI_OK;
    return (lii_slice_skip(&rest, ".") || rest.ptr[0] == '[') && add_at_path(body, rest, out);
}

/* A name that occurs several times gives its last value, or all of them with commas between. */
static int add_named(const lii_pair *list, size_t n, li_slice name, int is_header, int is_joined, lii_buf *out)
{
    size_t i;
    size_t start = out->len;
    int is_found = 0;

    for (i = 0; i < n; i++) {
        if (!lii_gateway_is_same_name(list[i].name, name, is_header))
            continue;
        if (!is_joined)
            out->len = start;
        else if (is_found)
            lii_buf_add_byte(out, ',');
        lii_buf_add(out, list[i].value.ptr, list[i].value.len);
        is_found = 1;
    }
    return is_found;
}

static int add_query(const lii_http *h, li_slice name, int is_joined, lii_buf *out)
{
    lii_query_list query;
    int is_found;

    lii_http_decode_query(h, &query, out);
    is_found = add_named(query.list, query.n, name, 0, is_joined, out);
    lii_buf_fini(&query.room);
    return is_found;
}

/* A member of the object that write produces. */
static int add_written(const lii_gateway_scope *s,
                       void (*write)(const li_trigger *, const lii_occurrence *, lii_json_writer *), li_slice path,
                       lii_buf *out)
{
    lii_json_writer w;
    lii_buf json;
    int is_found;

    lii_buf_init(&json, out->allocator);
    lii_json_begin(&w, &json);
    write(s->route, s->request, &w);
    if (json.status != LI_OK)
        out->status = json.status;
    is_found = json.status == LI_OK && add_at_path(lii_buf_slice(&json), path, out);
    lii_buf_fini(&json);
    return is_found;
}

static int add_of_request(const lii_gateway_scope *s, li_slice name, lii_buf *out)
{
    const lii_http *h = s->request->state;
    int is_joined = lii_slice_skip(&name, "multivalue") || lii_gateway_is_http(s->route);

    if (lii_slice_skip(&name, "header."))
        return add_named(h->headers, h->n_headers, name, 1, is_joined, out);
    if (lii_slice_skip(&name, "querystring."))
        return add_query(h, name, is_joined, out);
    if (lii_slice_skip(&name, "path."))
        return add_written(s, lii_http_path_parameters, name, out);
    if (lii_slice_is(name, "path"))
        return lii_buf_add(out, h->path.ptr, h->path.len) == LI_OK;
    return lii_slice_skip(&name, "body") && add_body(h->body, name, out);
}

static int add_of_response(const li_trigger_answer *response, li_slice name, lii_buf *out)
{
    size_t i;

    if (lii_slice_skip(&name, "body"))
        return add_body(lii_slice(response->body, response->body_len), name, out);
    lii_slice_skip(&name, "multivalue");
    if (!lii_slice_skip(&name, "header."))
        return 0;
    for (i = 0; i < response->n_headers; i++)
        if (lii_slice_is_nocase(name, response->headers[i].name.ptr))
            return lii_buf_add(out, response->headers[i].value.ptr, response->headers[i].value.len) == LI_OK;
    return 0;
}

int lii_gateway_value(const lii_gateway_scope *s, li_slice name, lii_buf *out)
{
    if (name.len >= 2 && name.ptr[0] == '\'' && name.ptr[name.len - 1] == '\'')
        return lii_buf_add(out, name.ptr + 1, name.len - 2) == LI_OK;
    lii_slice_skip(&name, "$");
    if (lii_slice_skip(&name, "stageVariables."))
        return lii_gateway_text(lii_json_get(lii_option_json(s->route, "stageVariables"), name.ptr, name.len), out);
    if (lii_slice_skip(&name, "context.error."))
        return add_at_path(s->error, name, out);
    if (lii_slice_is(name, "context.routeKey"))
        return lii_gateway_text(lii_option_json(s->route, "routeKey"), out);
    if (lii_slice_skip(&name, "context."))
        return add_written(s, lii_http_context, name, out);
    if (lii_slice_skip(&name, "integration.response.") || lii_slice_skip(&name, "response."))
        return s->response && add_of_response(s->response, name, out);
    if (!lii_slice_skip(&name, "method.request.") && !lii_slice_skip(&name, "route.request."))
        lii_slice_skip(&name, "request.");
    return add_of_request(s, name, out);
}

int lii_gateway_value_of(const lii_gateway_scope *s, lii_json_value expression, lii_buf *out)
{
    lii_buf text;
    int is_found;

    if (expression.type != LII_JSON_STRING)
        return 0;
    if (!memchr(expression.ptr, '\\', expression.len))
        return lii_gateway_value(s, lii_piece(expression.ptr + 1, expression.len - 2), out);
    lii_buf_init(&text, out->allocator);
    lii_gateway_text(expression, &text);
    if (text.status != LI_OK)
        out->status = text.status;
    is_found = lii_gateway_value(s, lii_buf_slice(&text), out);
    lii_buf_fini(&text);
    return is_found;
}

void lii_gateway_map_headers(const lii_gateway_scope *s, lii_json_value parameters, lii_reaction *a)
{
    lii_json_value key, expression;
    size_t at = 0;
    lii_buf value;

    lii_buf_init(&value, a->body.allocator);
    while (lii_json_next(parameters, &at, &key, &expression)) {
        li_slice name = lii_piece(key.ptr + 1, key.len - 2);

        value.len = 0;
        if ((lii_slice_skip(&name, "method.response.header.") || lii_slice_skip(&name, "gatewayresponse.header.")) &&
            lii_gateway_value_of(s, expression, &value))
            lii_http_set_header(a, name, lii_buf_slice(&value));
    }
    if (value.status != LI_OK)
        a->body.status = value.status;
    lii_buf_fini(&value);
}

static int is_variable(li_slice name)
{
    static const char *const prefixes[] = { "context.", "stageVariables.", "method.request.", "request.", "response." };
    size_t i;

    for (i = 0; i < sizeof prefixes / sizeof prefixes[0]; i++)
        if (lii_slice_skip(&name, prefixes[i]))
            return 1;
    return 0;
}

void lii_gateway_substitute(const lii_gateway_scope *s, li_slice text, lii_buf *out)
{
    const char *p = text.ptr;
    const char *end = p + text.len;
    const char *dollar;

    while (p < end && (dollar = memchr(p, '$', (size_t)(end - p))) != NULL) {
        int has_braces = dollar + 1 < end && dollar[1] == '{';
        const char *name = has_braces ? dollar + 2 : dollar + 1;
        const char *others = has_braces ? "._-[]:" : "._-";
        const char *stop = name;

        while (stop < end && (isalnum((unsigned char)*stop) || (*stop && strchr(others, *stop))))
            stop++;
        while (!has_braces && stop > name && stop[-1] == '.')
            stop--;
        lii_buf_add(out, p, (size_t)(dollar - p));
        if (is_variable(lii_piece(name, (size_t)(stop - name))) && (!has_braces || (stop < end && *stop == '}'))) {
            lii_gateway_value(s, lii_piece(name, (size_t)(stop - name)), out);
            p = stop;
            if (has_braces)
                p++;
        } else {
            lii_buf_add_byte(out, '$');
            p = dollar + 1;
        }
    }
    lii_buf_add(out, p, (size_t)(end - p));
}
