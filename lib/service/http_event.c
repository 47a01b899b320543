/* http_event.c - the event of a request to API Gateway, in its two payload formats (TRG-87..89, 96..98). */
#include <stdio.h>

#include "base/format/caller.h"
#include "base/hash.h"
#include "base/percent.h"
#include "base/time.h"
#include "service/http_write.h"

enum { EXTENDED_ID_BYTES = 11 };

static void write_domain(lii_json_writer *w, const li_trigger *t)
{
    li_slice api = lii_option_text(t, "apiId");
    char domain[256];

    snprintf(domain, sizeof domain, "%.*s.execute-api.%s.amazonaws.com", LII_TEXT(api), li_engine_get_region(t->engine));
    lii_json_member_string(w, "domainName", domain, LI_Z);
    lii_http_write_text(w, "domainPrefix", api);
}

static void write_times(lii_json_writer *w, const lii_occurrence *o, const char *time, const char *epoch)
{
    static const char *const months[] = { "Jan", "Feb", "Mar", "Apr", "May", "Jun",
                                          "Jul", "Aug", "Sep", "Oct", "Nov", "Dec" };
    char text[80];
    lii_date d;

    lii_date_read(o->time_ms, &d);
    snprintf(text, sizeof text, "%02d/%s/%04d:%02d:%02d:%02d +0000", d.day, months[d.month - 1], d.year, d.hour, d.minute,
             d.second);
    lii_json_member_string(w, time, text, LI_Z);
    lii_json_member_u64(w, epoch, o->time_ms);
}

static void read_identity(const lii_occurrence *o, lii_identity *identity)
{
    const lii_http *h = o->state;

    lii_identity_read(h->iam, li_engine_get_partition(o->engine), li_engine_get_account(o->engine), identity);
}

/* The route's own authorizer takes precedence over one that the caller describes. */
static void write_authorizer(lii_json_writer *w, const lii_occurrence *o, int is_v2)
{
    lii_json_value given = lii_occurrence_get(o, "authorizer");
    const lii_http *h = o->state;
    lii_identity identity;

    if (h->authorizer.len == 0 && h->iam.type != LII_JSON_NONE && is_v2) {
        read_identity(o, &identity);
        lii_identity_write_authorizer(&identity, w);
    } else if (h->authorizer.len > 0 && is_v2) {
        lii_json_key(w, "authorizer");
        lii_json_open(w, '{');
        lii_json_member_raw(w, h->authorizer_type, h->authorizer.data, h->authorizer.len);
        lii_json_close(w, '}');
    } else if (h->authorizer.len > 0 || given.type == LII_JSON_OBJECT) {
        lii_json_key(w, "authorizer");
        lii_json_raw(w, h->authorizer.len ? h->authorizer.data : given.ptr, h->authorizer.len ? h->authorizer.len : given.len);
    }
}

static void write_text_or_null(lii_json_writer *w, const char *name, const char *text)
{
    lii_json_key(w, name);
    if (text[0])
        lii_json_string(w, text, LI_Z);
    else
        lii_json_null(w);
}

/* The first entry of Cognito's amr is "authenticated" or "unauthenticated", and the others name the provider. */
static void write_cognito_authentication(lii_json_writer *w, lii_json_value amr)
{
    lii_json_value entry = { NULL, 0, LII_JSON_NONE };
    size_t at = 0;
    size_t n = 0;

    if (!lii_json_next(amr, &at, NULL, &entry))
        entry.type = LII_JSON_NONE;
    lii_caller_write_member(w, "cognitoAuthenticationType", entry);
    lii_json_key(w, "cognitoAuthenticationProvider");
    while (entry.type != LII_JSON_NONE && lii_json_next(amr, &at, NULL, &entry)) {
        if (entry.type != LII_JSON_STRING)
            continue;
        lii_buf_add_byte(w->out, n++ == 0 ? '"' : ',');
        lii_buf_add(w->out, entry.ptr + 1, entry.len - 2);
    }
    if (n == 0) {
        lii_json_null(w);
        return;
    }
    lii_buf_add_byte(w->out, '"');
    w->needs_comma = 1;
}

/* Without IAM authorization, only the client's address and its user agent are known. */
static void write_identity(lii_json_writer *w, const lii_occurrence *o, int is_http_api)
{
    static const lii_identity anonymous = { .user_arn = "" };
    const lii_http *h = o->state;
    li_slice agent = lii_http_header(h, "user-agent");
    const lii_identity *who = &anonymous;
    lii_identity identity;

    if (h->iam.type != LII_JSON_NONE) {
        read_identity(o, &identity);
        who = &identity;
    }
    lii_json_key(w, "identity");
    lii_json_open(w, '{');
    lii_caller_write_member(w, "cognitoIdentityPoolId", lii_json_get(who->cognito, "identityPoolId", LI_Z));
    write_text_or_null(w, "accountId", who->account_id);
    lii_caller_write_member(w, "cognitoIdentityId", lii_json_get(who->cognito, "identityId", LI_Z));
    write_text_or_null(w, "caller", who->caller_id);
    if (is_http_api)
        lii_caller_write_member(w, "cognitoAmr", lii_json_get(who->cognito, "amr", LI_Z));
    if (h->api_key.len > 0)
        lii_json_member_string(w, "apiKey", h->api_key.data, h->api_key.len);
    lii_http_write_text(w, "sourceIp", h->source_ip);
    lii_caller_write_member(w, "principalOrgId", who->organization);
    write_text_or_null(w, "accessKey", who->access_key);
    write_cognito_authentication(w, lii_json_get(who->cognito, "amr", LI_Z));
    write_text_or_null(w, "userArn", who->user_arn);
    lii_json_key(w, "userAgent");
    if (agent.ptr)
        lii_json_string(w, agent.ptr, agent.len);
    else
        lii_json_null(w);
    write_text_or_null(w, "user", who->user_id);
    lii_json_close(w, '}');
}

/* The path behind its stage: as it came, or of HTTP APIs decoded, and there the stage $default has no part in it (TRG-97).
 * Errors stick in the buffer, which the caller ends. */
static void read_stage_path(const li_trigger *t, const lii_http *h, int is_http_api, lii_buf *path)
{
    li_slice stage = lii_option_text(t, "stage");

    lii_buf_init(path, lii_engine_allocator(t->engine));
    if (h->mapped_path.len > 0) {
        lii_buf_add(path, h->mapped_path.data, h->mapped_path.len);
        return;
    }
    if (!is_http_api || !lii_slice_is(stage, "$default")) {
        lii_buf_add_byte(path, '/');
        lii_buf_add(path, stage.ptr, stage.len);
    }
    if (lii_buf_reserve(path, h->path.len) != LI_OK)
        return;
    if (is_http_api)
        path->len += lii_percent_decode_in(h->path, 0, path->data + path->len);
    else
        lii_buf_add(path, h->path.ptr, h->path.len);
}

/* An id as an API gives them to its parts: six letters and digits that stay the same as long as the part has that name. */
static void write_part_id(lii_json_writer *w, const li_trigger *t, const char *member, const char *option)
{
    static const char signs[] = "abcdefghijklmnopqrstuvwxyz0123456789";
    li_slice names[2] = { lii_option_text(t, "apiId"), lii_option_text(t, option) };
    uint64_t hash = LII_FNV_START;
    char id[6];
    size_t i;

    for (i = 0; i < 2; i++)
        hash = lii_fnv(lii_fnv(hash, names[i]), LII_S("/"));
    for (i = 0; i < sizeof id; i++, hash /= sizeof signs - 1)
        id[i] = signs[hash % (sizeof signs - 1)];
    lii_json_member_string(w, member, id, sizeof id);
}

/* An HTTP API names its resources by their route's key. */
static void write_v1_context(lii_json_writer *w, const li_trigger *t, const lii_occurrence *o, li_slice route, const lii_buf *path)
{
    const lii_http *h = o->state;
    li_slice key = lii_option_text(t, "routeKey");
    char id[LI_ID_TEXT_SIZE];

    li_id_format(&o->ids[0], id);
    lii_json_open(w, '{');
    if (key.ptr)
        lii_http_write_text(w, "resourceId", key);
    else
        write_part_id(w, t, "resourceId", "path");
    lii_http_write_text(w, "resourcePath", route);
    lii_http_write_text(w, "httpMethod", h->method);
    lii_json_key(w, "extendedRequestId");
    lii_json_base64(w, (const char *)&o->ids[1], EXTENDED_ID_BYTES);
    write_times(w, o, "requestTime", "requestTimeEpoch");
    lii_http_write_text(w, "path", lii_slice(path->data, path->len));
    lii_json_member_string(w, "accountId", li_engine_get_account(t->engine), LI_Z);
    lii_http_write_text(w, "protocol", h->protocol);
    lii_http_write_text(w, "stage", lii_option_text(t, "stage"));
    if (!key.ptr)
        write_part_id(w, t, "deploymentId", "stage");
    write_domain(w, t);
    lii_json_member_string(w, "requestId", id, LI_Z);
    lii_http_write_text(w, "apiId", lii_option_text(t, "apiId"));
    write_identity(w, o, key.ptr != NULL);
    write_authorizer(w, o, 0);
    lii_json_close(w, '}');
}

/* An object of texts, or null: pathParameters, stageVariables of payload 1.0. */
static void write_path_parameters(lii_json_writer *w, li_slice route, li_slice path, int is_decoded, int null_if_none)
{
    size_t mark = w->out->len;

    lii_json_key(w, "pathParameters");
    lii_json_open(w, '{');
    if (lii_route_parameters(route, path, is_decoded, w) > 0 || w->out->status != LI_OK) {
        lii_json_close(w, '}');
        return;
    }
    w->out->len = mark;
    w->needs_comma = 1;
    if (null_if_none) {
        lii_json_key(w, "pathParameters");
        lii_json_null(w);
    }
}

static void write_stage_variables(lii_json_writer *w, const li_trigger *t, int null_if_none)
{
    lii_json_value variables = lii_option_json(t, "stageVariables");

    if (variables.type == LII_JSON_OBJECT && variables.len > 2) {
        lii_json_member_raw(w, "stageVariables", variables.ptr, variables.len);
    } else if (null_if_none) {
        lii_json_key(w, "stageVariables");
        lii_json_null(w);
    }
}

static const char *const rest_drops[] = { "content-length", "connection", NULL };
static const char *const http_api_drops[] = { "connection", NULL };

/* A path that found no memory leaves no event. */
static void end_path(lii_buf *path, lii_buf *event)
{
    if (path->status != LI_OK)
        event->status = path->status;
    lii_buf_fini(path);
}

/* The path of a route key ("METHOD /path"); "$default" has none and stands for itself. */
li_slice lii_http_route_path(const li_trigger *t)
{
    li_slice key = lii_option_text(t, "routeKey");
    const char *blank = key.ptr ? memchr(key.ptr, ' ', key.len) : NULL;

    if (!key.ptr)
        return lii_option_text(t, "path");
    return blank ? lii_slice(blank + 1, key.len - (size_t)(blank + 1 - key.ptr)) : key;
}

void lii_http_context(const li_trigger *t, const lii_occurrence *o, lii_json_writer *w)
{
    lii_buf path;

    read_stage_path(t, o->state, lii_option_text(t, "routeKey").ptr != NULL, &path);
    write_v1_context(w, t, o, lii_http_route_path(t), &path);
    end_path(&path, w->out);
}

void lii_http_path_parameters(const li_trigger *t, const lii_occurrence *o, lii_json_writer *w)
{
    const lii_http *h = o->state;
    int is_http_api = lii_option_text(t, "routeKey").ptr != NULL;

    lii_json_open(w, '{');
    lii_route_parameters(lii_http_route_path(t), is_http_api ? h->path : lii_resource_path(h->path), is_http_api, w);
    lii_json_close(w, '}');
}

void lii_http_v1(const li_trigger *t, const lii_occurrence *o, lii_buf *event)
{
    const lii_http *h = o->state;
    int is_http_api = strcmp(t->kind->name, "apigw-http") == 0, names = is_http_api ? LII_NAMES_LOWER : LII_NAMES_KEPT;
    int is_base64 = is_http_api ? h->body.len > 0 && !lii_http_is_text(lii_http_media_type(h), 1)
                                : lii_is_binary(t, lii_http_media_type(h));
    li_slice route = lii_http_route_path(t), resource = lii_resource_path(h->path);
    lii_header_list headers;
    lii_json_writer w;
    lii_query_list q;
    lii_buf path;

    read_stage_path(t, h, is_http_api, &path);
    lii_http_list_headers(o, is_http_api ? http_api_drops : rest_drops, names, &headers);
    lii_http_decode_query(h, &q, event);
    lii_json_begin(&w, event);
    lii_json_open(&w, '{');
    if (is_http_api)
        lii_json_member_string(&w, "version", "1.0", LI_Z);
    lii_http_write_text(&w, "resource", route);
    lii_http_write_text(&w, "path", is_http_api ? lii_slice(path.data, path.len) : resource);
    lii_http_write_text(&w, "httpMethod", h->method);
    lii_json_key(&w, "headers");
    lii_http_write_map(&w, headers.list, headers.n, LII_VALUES_LAST, names, 1, 1);
    lii_json_key(&w, "multiValueHeaders");
    lii_http_write_map(&w, headers.list, headers.n, LII_VALUES_ALL, names, 1, 1);
    lii_json_key(&w, "queryStringParameters");
    lii_http_write_map(&w, q.list, q.n, LII_VALUES_LAST, LII_NAMES_KEPT, 0, 1);
    lii_json_key(&w, "multiValueQueryStringParameters");
    lii_http_write_map(&w, q.list, q.n, LII_VALUES_ALL, LII_NAMES_KEPT, 0, 1);
    write_path_parameters(&w, route, is_http_api ? h->path : resource, is_http_api, 1);
    write_stage_variables(&w, t, 1);
    lii_json_key(&w, "requestContext");
    write_v1_context(&w, t, o, route, &path);
    if (h->body.len > 0) {
        lii_http_write_body(&w, h, is_base64);
    } else {
        lii_json_key(&w, "body");
        lii_json_null(&w);
    }
    lii_json_member_bool(&w, "isBase64Encoded", h->body.len > 0 && is_base64);
    lii_json_close(&w, '}');
    end_path(&path, event);
    lii_buf_fini(&q.room);
}

static void write_v2_context(lii_json_writer *w, const li_trigger *t, const lii_occurrence *o, li_slice route_key, li_slice path)
{
    const lii_http *h = o->state;
    char id[LI_ID_TEXT_SIZE];

    li_id_format(&o->ids[0], id);
    lii_json_key(w, "requestContext");
    lii_json_open(w, '{');
    lii_json_member_string(w, "accountId", li_engine_get_account(t->engine), LI_Z);
    lii_http_write_text(w, "apiId", lii_option_text(t, "apiId"));
    lii_json_key(w, "authentication");
    lii_json_null(w);
    write_authorizer(w, o, 1);
    write_domain(w, t);
    lii_json_key(w, "http");
    lii_json_open(w, '{');
    lii_http_write_text(w, "method", h->method);
    lii_http_write_text(w, "path", path);
    lii_http_write_text(w, "protocol", h->protocol);
    lii_http_write_text(w, "sourceIp", h->source_ip);
    lii_http_write_text(w, "userAgent", lii_http_header(h, "user-agent"));
    lii_json_close(w, '}');
    lii_json_member_string(w, "requestId", id, LI_Z);
    lii_http_write_text(w, "routeKey", route_key);
    lii_http_write_text(w, "stage", lii_option_text(t, "stage"));
    write_times(w, o, "time", "timeEpoch");
    lii_json_close(w, '}');
}

static void write_cookies(lii_json_writer *w, const lii_http *h)
{
    int any = 0;
    size_t i;

    for (i = 0; i < h->n_headers; i++) {
        const char *p = h->headers[i].value.ptr, *end = p + h->headers[i].value.len;

        if (!lii_slice_is_nocase(h->headers[i].name, "cookie"))
            continue;
        while (p < end) {
            const char *semicolon = memchr(p, ';', (size_t)(end - p)), *stop = semicolon ? semicolon : end;

            while (p < stop && *p == ' ')
                p++;
            if (p < stop && !any++) {
                lii_json_key(w, "cookies");
                lii_json_open(w, '[');
            }
            if (p < stop)
                lii_json_string(w, p, (size_t)(stop - p));
            p = stop + 1;
        }
    }
    if (any)
        lii_json_close(w, ']');
}

void lii_http_v2(const li_trigger *t, const lii_occurrence *o, lii_buf *event)
{
    static const char *const drops[] = { "cookie", "connection", NULL };
    const lii_http *h = o->state;
    li_slice route_key = lii_option_text(t, "routeKey");
    int is_base64 = h->body.len > 0 && !lii_http_is_text(lii_http_media_type(h), 1);
    lii_header_list headers;
    lii_json_writer w;
    lii_query_list q;
    lii_buf path;

    read_stage_path(t, h, 1, &path);
    lii_http_list_headers(o, drops, LII_NAMES_LOWER, &headers);
    lii_http_decode_query(h, &q, event);
    lii_json_begin(&w, event);
    lii_json_open(&w, '{');
    lii_json_member_string(&w, "version", "2.0", LI_Z);
    lii_http_write_text(&w, "routeKey", route_key);
    lii_http_write_text(&w, "rawPath", lii_slice(path.data, path.len));
    lii_http_write_text(&w, "rawQueryString", h->query);
    write_cookies(&w, h);
    lii_json_key(&w, "headers");
    lii_http_write_map(&w, headers.list, headers.n, LII_VALUES_JOINED, LII_NAMES_LOWER, 1, 0);
    if (q.n > 0) {
        lii_json_key(&w, "queryStringParameters");
        lii_http_write_map(&w, q.list, q.n, LII_VALUES_JOINED, LII_NAMES_KEPT, 0, 0);
    }
    write_v2_context(&w, t, o, route_key, lii_slice(path.data, path.len));
    if (h->body.len > 0)
        lii_http_write_body(&w, h, is_base64);
    if (!lii_slice_is(route_key, "$default"))
        write_path_parameters(&w, lii_http_route_path(t), h->path, 1, 0);
    lii_json_member_bool(&w, "isBase64Encoded", is_base64);
    write_stage_variables(&w, t, 0);
    lii_json_close(&w, '}');
    end_path(&path, event);
    lii_buf_fini(&q.room);
}
