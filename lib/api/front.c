/* front.c - the front doors of API Gateway and of load balancers: requests for them become occurrences of their triggers.
 *
 * By path: /_aws/execute-api/API/STAGE/path and /_aws/elb/BALANCER/path. By Host: API.execute-api.… and BALANCER.elb.…; a
 * REST API has its stage before the path then, an HTTP API only if it has no stage $default. */
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "api/aws/aws.h"
#include "api/findings.h"
#include "api/integration.h"
#include "api/url/url.h"
#include "base/private.h"

static const struct door {
    const char *path, *host;     /* that a target begins with, and that follows the name in the header Host */
    const char *kind;            /* of triggers, when none says another */
    int has_stages;
} doors[] = { { "/_aws/execute-api/", ".execute-api.", "apigw-http", 1 }, { "/_aws/elb/", ".elb.", "alb", 0 } };

enum { N_DOORS = sizeof doors / sizeof doors[0] };
enum { HEADERS_MAX = 129 };      /* one more than li_http_occur_begin accepts, so that it reports the error */

/* The next part of a target: up to the next / or ?; *rest begins with what follows. */
static li_slice take_part(li_slice *rest)
{
    size_t n = 0;
    li_slice part;

    while (n < rest->len && rest->ptr[n] != '/' && rest->ptr[n] != '?')
        n++;
    part = lii_slice(rest->ptr, n);
    rest->ptr += n;
    rest->len -= n;
    return part;
}

static const struct door *door_of_host(li_slice host, li_slice *name)
{
    const char *dot = host.ptr ? memchr(host.ptr, '.', host.len) : NULL;
    size_t i, n;

    for (i = 0; dot && i < N_DOORS; i++) {
        n = strlen(doors[i].host);
        if ((size_t)(host.ptr + host.len - dot) < n || strncasecmp(dot, doors[i].host, n) != 0)
            continue;
        *name = lii_slice(host.ptr, (size_t)(dot - host.ptr));
        return &doors[i];
    }
    return NULL;
}

int lii_front_is_host(li_slice host)
{
    li_slice name;

    return door_of_host(host, &name) != NULL;
}

/* Which door a request comes to; NULL: none. name is the API's or the balancer's, *rest the target behind it. */
static const struct door *find_door(const lii_request *request, li_slice *name, li_slice *rest)
{
    size_t i, n;

    *rest = request->given.target;
    for (i = 0; i < N_DOORS; i++) {
        n = strlen(doors[i].path);
        if (rest->len < n || memcmp(rest->ptr, doors[i].path, n) != 0)
            continue;
        *rest = lii_slice(rest->ptr + n, rest->len - n);
        *name = take_part(rest);
        return &doors[i];
    }
    return door_of_host(request->host, name);
}

/* The stage, between two slashes at the start of a target. Several slashes before it are one (TRG-87). */
static li_slice take_stage(li_slice *target)
{
    if (target->len == 0 || target->ptr[0] != '/')
        return lii_slice(NULL, 0);
    while (target->len > 0 && target->ptr[0] == '/')
        *target = lii_slice(target->ptr + 1, target->len - 1);
    return take_part(target);
}

/* ---- the occurrence */

static li_status stream(void *user, li_slice function, li_slice event)
{
    li_invoke_options options = LI_INVOKE_OPTIONS_INIT;
    lii_request *request = user;

    options.flags = LI_INVOKE_TRUSTED;
    snprintf(request->url_function, sizeof request->url_function, "%.*s", LII_TEXT_OF(function));
    request->is_gateway_stream = 1;
    if (request->is_described) {
        pthread_mutex_lock(&request->api->locked.lock);
        lii_random_id(&request->api->locked.random, &options.request_id);
        pthread_mutex_unlock(&request->api->locked.lock);
        options.flags |= LI_INVOKE_WITH_ID;
        lii_exchange_set_invocation(request, function, &options.request_id);
        li_private_observer_note_cause(request->engine, &options.request_id, "apigw-rest", "", 0);
    }
    return lii_url_stream(request, function, event, &options);
}

static void answered(void *user, const li_trigger_answer *a)
{
    lii_request *request = user;
    const char *type = NULL;
    size_t i;

    for (i = 0; i < a->n_headers; i++) {
        if (strcasecmp(a->headers[i].name.ptr, "content-type") == 0)
            type = a->headers[i].value.ptr;
        else if (strcasecmp(a->headers[i].name.ptr, "content-length") != 0 && lii_is_token(a->headers[i].name.ptr))
            lii_reply_header(request, a->headers[i].name.ptr, a->headers[i].value.ptr, a->headers[i].value.len);
    }
    if (a->request_id.bytes[0] || a->request_id.bytes[1])
        lii_reply_id(request, &a->request_id);
    if (a->function)
        lii_exchange_set_invocation(request, lii_slice(a->function, LI_Z), &a->request_id);
    request->exchange.is_unmatched = strcmp(a->verdict, "nobody") == 0;
    lii_reply_raw(request, a->status, type, a->body ? a->body : "", a->body_len);
}

typedef struct preflight_check {
    lii_request *request;
    lii_buf names;
} preflight_check;

static void take_preflight(void *user, const li_trigger_answer *response)
{
    preflight_check *check = user;

    lii_browser_check_preflight(check->request, &check->names, response);
}

/* A browser's preflight belongs to the route of the method that it asks for. */
static void note_route(lii_request *request, const char *kind, const li_http_occurrence *sent)
{
    li_http_occurrence o = *sent;

    if (request->page.method.len > 0)
        o.method = request->page.method;
    o.body = LII_S("");
    li_private_route_find_id(request->engine, kind, &o, request->page.route);
}

/* A load balancer sends every preflight to its function, so only an API's can be checked. */
static void check_preflight(lii_request *request, const char *kind, const li_http_occurrence *sent)
{
    preflight_check check = { .request = request };
    li_http_occurrence o = *sent;
    li_api_header listed[LII_PREFLIGHT_HEADERS];
    li_trigger_header headers[LII_PREFLIGHT_HEADERS];
    size_t i;

    lii_buf_init(&check.names, &lii_malloc_allocator);
    o.method = LII_S("OPTIONS");
    o.body = LII_S("");
    o.caller = lii_piece(NULL, 0);
    o.headers = headers;
    o.n_headers = lii_browser_preflight(request, &check.names, listed);
    for (i = 0; i < o.n_headers; i++)
        headers[i] = (li_trigger_header){ listed[i].name, listed[i].value };
    if (o.n_headers > 0 && strcmp(kind, "alb") != 0)
        li_private_preflight_preview(request->engine, kind, &o, take_preflight, &check);
    lii_buf_fini(&check.names);
}

static li_status begin(lii_request *request, li_slice target, li_slice name, const li_private_api *api, li_slice stage, li_error *err)
{
    li_http_occurrence o = LI_HTTP_OCCURRENCE_INIT;
    const li_api_request *r = &request->given;
    li_trigger_header headers[HEADERS_MAX];
    li_status status;
    lii_buf rooted;
    size_t i;

    for (i = 0; i < r->n_headers && i < HEADERS_MAX; i++)
        headers[i] = (li_trigger_header){ r->headers[i].name, r->headers[i].value };
    lii_buf_init(&rooted, &lii_malloc_allocator);
    if (target.len == 0 || target.ptr[0] != '/') {
        lii_buf_add_byte(&rooted, '/');
        lii_buf_add(&rooted, target.ptr, target.len);
        target = lii_slice(rooted.data, rooted.len);
    }
    o.method = r->method;
    o.target = target;
    o.headers = headers;
    o.n_headers = i;
    o.body = r->body;
    o.caller = r->caller;
    o.scheme = lii_slice(lii_request_scheme(request), LI_Z);
    o.port = lii_request_port(request);
    if (lii_measured(r->peer).len > 0)
        o.source_ip = r->peer;
    if (strcmp(api->kind, "alb") != 0)
        o.api_id = name;
    o.stage = stage;
    o.target_group = lii_slice(api->target_group, LI_Z);
    o.send = lii_integration_send;
    o.stream = stream;
    o.user = request;
    if (rooted.status == LI_OK && lii_browser_begin(request, target)) {
        note_route(request, api->kind, &o);
        check_preflight(request, api->kind, &o);
    }
    status = rooted.status == LI_OK ? li_http_occur_begin(request->engine, api->kind, LI_Z, &o, answered, request, err) : LI_E_NOMEM;
    lii_buf_fini(&rooted);
    return status;
}

/* Another server of a cluster may just have created the API. */
static li_status describe_api(lii_request *request, li_slice name, li_private_api *api)
{
    li_status status = li_private_api_describe(request->engine, name, api);
    int is_known = api->kind || api->target_group[0] || api->is_websocket;

    if (status == LI_OK && !is_known && lii_request_refresh(request))
        return li_private_api_describe(request->engine, name, api);
    return status;
}

/* Takes the stage from the target behind a door, if it has one. A target that names its door has the stage, too. */
static li_slice choose_stage(const lii_request *request, const struct door *door, const li_private_api *api, li_slice *target)
{
    li_slice stage = { NULL, 0 };

    if (door->has_stages && (target->ptr != request->given.target.ptr || (api->kind && !api->has_default_stage)))
        stage = take_stage(target);
    if (request->given.flags & LI_PRIVATE_API_ONLY_STAGE && api->n_stages == 1)
        return lii_slice(NULL, 0);
    return stage;
}

/* Sends the request to the routes of its API, or to its load balancer's target group. */
static void occur(lii_request *request)
{
    li_slice name, target, stage;
    li_error err = LI_ERROR_INIT;
    const struct door *door = find_door(request, &name, &target);
    li_private_api api;
    li_status status = describe_api(request, name, &api);

    if (status != LI_OK) {
        lii_reply_status(request, status, NULL);
        return;
    }
    if (api.is_websocket && !api.kind) {
        lii_reply_header(request, "Upgrade", "websocket", 9);
        lii_reply_error(request, 426, "UpgradeRequiredException", "User", "%.*s is a WebSocket API: clients connect by ws:// or wss://.",
                        LII_TEXT_OF(name));
        return;
    }
    stage = choose_stage(request, door, &api, &target);
    if (!api.kind)
        api.kind = door->kind;
    if (door->has_stages)
        lii_exchange_set_api(request, name, stage, target);
    status = begin(request, target, name, &api, stage, &err);
    if (status == LI_E_NOMEM)
        lii_reply_error(request, 500, "ServiceException", "Service", "%s", err.text);
    else if (status != LI_OK)
        lii_reply_error(request, 400, "BadRequestException", "User", "%s", err.text);
}

/* Whether the request is for a load balancer, a REST API or an HTTP API, which may have any path. */
static int is_of_functions(const lii_request *request, const struct door *door, li_slice name)
{
    li_private_api api;

    li_private_api_describe(request->engine, name, &api);
    return !door->has_stages || api.kind != NULL;
}

const lii_route *lii_front_route(lii_request *request)
{
    static const lii_route route = { "", "", "front", occur, 10485761, LII_OPEN };
    li_slice name, rest = request->given.target;
    const struct door *door = find_door(request, &name, &rest);
    const lii_route *connections;

    if (!door)
        return rest.len > 2 && rest.ptr[1] == '@' ? lii_connections_route(rest) : NULL;
    connections = lii_connections_route(rest);
    if (connections && !is_of_functions(request, door, name))
        return connections;
    if (door->has_stages && rest.ptr != request->given.target.ptr)
        take_stage(&rest);
    lii_exchange_begin(request, rest);
    return &route;
}

int lii_front_find_function(const lii_request *request, char function[LI_PRIVATE_FUNCTION_SIZE])
{
    li_http_occurrence o = LI_HTTP_OCCURRENCE_INIT;
    const struct door *door = find_door(request, &o.api_id, &o.target);
    li_private_api api;

    if (!door)
        return 0;
    if (!door->has_stages || li_private_api_describe(request->engine, o.api_id, &api) != LI_OK || !api.kind)
        return 1;
    o.method = request->given.method;
    o.stage = choose_stage(request, door, &api, &o.target);
    if (o.target.len == 0 || o.target.ptr[0] != '/')
        o.target = LII_S("/");
    li_private_route_find_function(request->engine, api.kind, &o, function);
    return 1;
}
