/* gateway.c - routes of APIs: of an OpenAPI body, of CloudFormation's resources and methods, and of SAM's APIs. */
#include "template/types.h"

#include <ctype.h>

const char *lii_upper(li_template *t, const char *text)
{
    char *copy = lii_tree_copy(&t->tree, text, strlen(text)), *c;

    for (c = copy; *c; c++)
        *c = (char)toupper((unsigned char)*c);
    return copy;
}

/* ---- APIs and their stages */

int lii_is_api(const char *type)
{
    static const char *const types[] = { "AWS::Serverless::Api", "AWS::Serverless::HttpApi", "AWS::Serverless::WebSocketApi", "AWS::ApiGateway::RestApi",
                                         "AWS::ApiGatewayV2::Api" };
    size_t i;

    for (i = 0; i < sizeof types / sizeof types[0]; i++)
        if (strcmp(types[i], type) == 0)
            return 1;
    return 0;
}

lii_resource *lii_api_find(li_template *t, const char *id)
{
    const char *found;
    lii_resource *r;

    if (!t->api_resources) {
        t->api_resources = lii_tree_new(&t->tree, LII_MAP, NULL, NULL);
        for (r = t->resources; r; r = r->next) {
            const char *its = lii_is_api(r->type) ? lii_resource_arn(t, "%l", lii_resource_name(t, r)) : NULL;

            if (its && !lii_tree_get(t->api_resources, its))
                lii_tree_put_text(&t->tree, t->api_resources, its, r->id);
        }
    }
    found = lii_tree_text(t->api_resources, id);
    return found ? lii_resource_find(t, found) : NULL;
}

/* The names of stages, by the id of their API: its own property, or a resource that refers to it. The first one counts. */
static void find_stages(li_template *t)
{
    const char *api, *name;
    const lii_node *p;
    lii_resource *r;

    t->stages = lii_tree_new(&t->tree, LII_MAP, NULL, NULL);
    for (r = t->resources; r; r = r->next) {
        if (r->is_left_out || !strstr(r->type, "Api"))
            continue;
        p = lii_value(t, r->properties);
        api = lii_is_api(r->type) ? lii_resource_arn(t, "%l", lii_resource_name(t, r)) : lii_tree_text(p, strncmp(r->type, "AWS::ApiGateway::", 17) == 0 ? "RestApiId" : "ApiId");
        name = lii_tree_text(p, "StageName");
        if (api && name && name[0] && !lii_tree_get(t->stages, api))
            lii_tree_put_text(&t->tree, t->stages, api, name);
    }
}

static const char *stage_of(li_template *t, const char *kind, const char *api)
{
    const char *name;

    if (!t->stages)
        find_stages(t);
    name = lii_tree_text(t->stages, api);
    return name ? name : strcmp(kind, "apigw-rest") == 0 ? "Prod" : strcmp(kind, "apigw-ws") == 0 ? "default" : NULL;       /* as SAM calls it */
}

/* What APIs have routes to functions: a host gives each an address. The others are skipped. */
void lii_apis_make(li_template *t)
{
    const lii_node *each;
    lii_resource *r, *api;
    lii_node *input;

    for (each = t->apis ? t->apis->first : NULL; each; each = each->next) {
        api = lii_api_find(t, each->key);
        if (!api) {
            api = lii_tree_alloc(&t->tree, sizeof *api);
            api->id = strcmp(each->key, "serverlessrestapi") == 0 ? "ServerlessRestApi" : strcmp(each->key, "serverlesshttpapi") == 0 ? "ServerlessHttpApi" : each->key;
        }
        input = lii_call_add(t, api, api->at ? api->at : each, "CreateApi");
        lii_tree_put_text(&t->tree, input, "ApiId", each->key);
        lii_tree_put_text(&t->tree, input, "Kind", each->text);
        lii_tree_put_text(&t->tree, input, "Stage", stage_of(t, each->text, each->key));
        if (strcmp(each->text, "apigw-ws") == 0 && api->at)
            lii_copy(t, input, NULL, api->properties, "RouteSelectionExpression");
    }
    for (r = t->resources; r; r = r->next)
        if (lii_is_api(r->type) && r->n_calls == 0)
            lii_skip(t, r, "none of its routes invokes a function in this template");
}

lii_node *lii_call_route(li_template *t, lii_resource *r, const lii_node *at, const char *kind, const char *api, const char *method, const char *path,
                         const lii_target *target)
{
    lii_node *o = lii_trigger(t, r, at, kind, target);

    if (!o || !api)
        return NULL;
    if (!t->apis)
        t->apis = lii_tree_new(&t->tree, LII_MAP, NULL, NULL);
    if (!lii_tree_get(t->apis, api))
        lii_tree_put(&t->tree, t->apis, api, lii_tree_new(&t->tree, LII_TEXT, kind, at));
    lii_tree_put_text(&t->tree, o, "apiId", api);
    lii_tree_put_text(&t->tree, o, "stage", stage_of(t, kind, api));
    if (strcmp(kind, "apigw-rest") == 0) {
        lii_tree_put_text(&t->tree, o, "method", lii_upper(t, method));
        lii_tree_put_text(&t->tree, o, "path", path);
    } else
        lii_tree_put_text(&t->tree, o, "routeKey", method ? lii_tree_format(&t->tree, "%s %s", lii_upper(t, method), path) : path);
    return o;
}

/* A method of an API's body that calls a function. */
static void open_method(li_template *t, lii_resource *r, const char *kind, const lii_node *path, const lii_node *method)
{
    static const char any[] = "x-amazon-apigateway-any-method";
    const lii_node *integration = lii_tree_get(method, "x-amazon-apigateway-integration");
    lii_target target = lii_target_read(t, lii_tree_get(integration, "uri"));
    const char *verb = strcmp(method->key, any) == 0 ? "ANY" : method->key;

    if (!strstr("get put post delete options head patch trace x-amazon-apigateway-any-method", method->key))
        return;
    if (strcmp(kind, "apigw-rest") == 0 && lii_cors_mock(t, lii_resource_arn(t, "%l", lii_resource_name(t, r)), path->key, verb, integration))
        return;
    if (strcmp(kind, "apigw-http") == 0 && strstr(path->key, "$default"))
        lii_call_route(t, r, method, kind, lii_resource_arn(t, "%l", lii_resource_name(t, r)), NULL, "$default", &target);
    else
        lii_call_route(t, r, method, kind, lii_resource_arn(t, "%l", lii_resource_name(t, r)), verb, path->key, &target);
}

void lii_open_api(li_template *t, lii_resource *r, const char *kind, const lii_node *body)
{
    const lii_node *paths = lii_tree_get(body, "paths"), *path, *method;

    for (path = lii_tree_is_map(paths) ? paths->first : NULL; path; path = path->next)
        for (method = lii_tree_is_map(path) ? path->first : NULL; method; method = method->next)
            open_method(t, r, kind, path, method);
}

/* ---- SAM's APIs: their events are at the functions */

/* What a route of a WebSocket API says beside its function; o NULL: it has none. */
static void socket_route(li_template *t, lii_node *o, const lii_node *route, const lii_node *with, const char *timeout)
{
    const lii_node *answers = lii_value_get(t, route, "RouteResponseSelectionExpression");

    if (o && lii_tree_is_scalar(answers) && answers->text[0])
        lii_tree_put(&t->tree, o, "routeResponse", lii_tree_new(&t->tree, LII_BOOL, "true", answers));
    if (o)
        lii_copy(t, o, "timeout", with, timeout);
}

static void socket_routes(li_template *t, lii_resource *r)
{
    const lii_node *routes = lii_value_get(t, r->properties, "Routes"), *route;
    lii_target target;

    for (route = lii_tree_is_map(routes) ? routes->first : NULL; route; route = route->next) {
        target = lii_target_read(t, lii_tree_get(route, "FunctionArn"));
        socket_route(t, lii_call_route(t, r, route, "apigw-ws", lii_resource_arn(t, "%l", r->id), NULL, route->key, &target), route, route, "IntegrationTimeout");
    }
}

void lii_sam_api(li_template *t, lii_resource *r)
{
    if (strcmp(r->type, "AWS::Serverless::WebSocketApi") == 0)
        socket_routes(t, r);
    else
        lii_open_api(t, r, strcmp(r->type, "AWS::Serverless::HttpApi") == 0 ? "apigw-http" : "apigw-rest",
                     lii_value_get(t, r->properties, "DefinitionBody"));
}

/* ---- CloudFormation's */

/* The path of an AWS::ApiGateway::Resource, from its parents; "/" for the root. */
static const char *path_of(li_template *t, const lii_node *id)
{
    const char *path = "", *part;
    int depth;

    for (depth = 0; depth < 50 && lii_tree_is_scalar(id); depth++) {
        lii_resource *r = lii_resource_find(t, id->text);

        if (!r || strcmp(r->type, "AWS::ApiGateway::Resource") != 0)
            break;
        part = lii_tree_text(lii_value(t, r->properties), "PathPart");
        path = lii_tree_format(&t->tree, "/%s%s", part ? part : "", path);
        id = lii_value_get(t, r->properties, "ParentId");
    }
    return *path ? path : "/";
}

static void method_of_rest(li_template *t, lii_resource *r)
{
    const lii_node *p = lii_value(t, r->properties);
    lii_target target = lii_target_read(t, lii_tree_get(lii_tree_get(p, "Integration"), "Uri"));
    const char *method = lii_tree_text(p, "HttpMethod"), *api = lii_tree_text(p, "RestApiId"), *path = path_of(t, lii_tree_get(p, "ResourceId"));

    method = method ? method : "ANY";
    if (lii_cors_mock(t, api, path, method, lii_tree_get(p, "Integration")))
        lii_skip(t, r, "the preflight response is configured with the functions at its path");
    else
        lii_call_route(t, r, r->at, "apigw-rest", api, method, path, &target);
}

/* The API that a property refers to. */
static const char *protocol_of(li_template *t, const lii_node *api, const char *key)
{
    lii_resource *r = lii_tree_is_scalar(api) ? lii_api_find(t, api->text) : NULL;

    if (r && strcmp(r->type, "AWS::ApiGatewayV2::Api") == 0)
        return lii_tree_is(lii_value_get(t, r->properties, "ProtocolType"), "WEBSOCKET") ? "apigw-ws" : "apigw-http";
    return strcmp(key, "$default") == 0 || strchr(key, ' ') ? "apigw-http" : "apigw-ws";
}

static void route_of_v2(li_template *t, lii_resource *r)
{
    const lii_node *p = lii_value(t, r->properties);
    const char *place = lii_tree_text(p, "Target"), *key = lii_tree_text(p, "RouteKey");
    const char *kind = key ? protocol_of(t, lii_tree_get(p, "ApiId"), key) : "";
    lii_resource *integration = place && strncmp(place, "integrations/", 13) == 0 ? lii_resource_find(t, place + 13) : NULL;
    lii_target target = lii_target_read(t, integration ? lii_value_get(t, integration->properties, "IntegrationUri") : NULL);
    lii_node *o = key ? lii_call_route(t, r, r->at, kind, lii_tree_text(p, "ApiId"), NULL, key, &target) : NULL;

    if (strcmp(kind, "apigw-ws") == 0)
        socket_route(t, o, p, integration ? integration->properties : NULL, "TimeoutInMillis");
}

static void api_of_v2(li_template *t, lii_resource *r)
{
    const lii_node *p = lii_value(t, r->properties);
    lii_target target = lii_target_read(t, lii_tree_get(p, "Target"));
    const char *key = lii_tree_text(p, "RouteKey");

    if (lii_tree_get(p, "Target"))                       /* quick create */
        lii_call_route(t, r, r->at, "apigw-http", lii_resource_arn(t, "%l", lii_resource_name(t, r)), NULL, key ? key : "$default", &target);
    lii_open_api(t, r, "apigw-http", lii_tree_get(p, "Body"));
}

void lii_gateway_calls(li_template *t, lii_resource *r)
{
    if (strcmp(r->type, "AWS::ApiGateway::Method") == 0)
        method_of_rest(t, r);
    else if (strcmp(r->type, "AWS::ApiGateway::RestApi") == 0)
        lii_open_api(t, r, "apigw-rest", lii_value_get(t, r->properties, "Body"));
    else if (strcmp(r->type, "AWS::ApiGatewayV2::Route") == 0)
        route_of_v2(t, r);
    else if (strcmp(r->type, "AWS::ApiGatewayV2::Api") == 0)
        api_of_v2(t, r);
}
