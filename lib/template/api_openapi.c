/* api_openapi.c - reads routes from the OpenAPI 2 or 3 body of an API, with API Gateway's extensions. */
#include "template/api.h"

enum { REFERENCES_MAX = 20 }; /* that lead to each other */

#define EXTENSION "x-amazon-apigateway-"

static const lii_node *follow_pointer(li_template *t, const lii_node *node, const char *pointer)
{
    const char *from;
    char *name, *to;
    size_t n;

    for (; node && *pointer == '/'; pointer += 1 + n) {
        n = strcspn(pointer + 1, "/");
        name = to = lii_tree_copy(&t->tree, pointer + 1, n);
        for (from = name; *from; from++)
            if (from[0] == '~' && (from[1] == '0' || from[1] == '1'))
                *to++ = *++from == '0' ? '~' : '/';
            else
                *to++ = *from;
        *to = '\0';
        node = lii_tree_get(node, name);
    }
    return node;
}

const lii_node *lii_openapi_resolve(li_template *t, const lii_node *body, const lii_node *node)
{
    const char *ref;
    int n;

    for (n = 0; (ref = lii_tree_text(node, "$ref")) != NULL; n++)
        if (n < REFERENCES_MAX && strncmp(ref, "#/", 2) == 0)
            node = follow_pointer(t, body, ref + 1);
        else
            node = NULL;
    return node;
}

/* The same, and it reports a reference that leads nowhere. check is as for lii_api_skip_check, or NULL if the route
 * cannot work without the node. */
static const lii_node *resolve(li_template *t, lii_api_route *route, const lii_node *node, const char *check)
{
    const lii_node *found = lii_openapi_resolve(t, lii_tree_get(route->settings, "body"), node);
    const char *why;

    if (found || !node)
        return found;
    why = lii_tree_format(&t->tree, "the $ref \"%.200s\" is not in the API's definition", lii_tree_text(node, "$ref"));
    if (check)
        lii_api_skip_check(t, route, node, check, why);
    else
        lii_api_problem(route, node, why);
    return NULL;
}

/* ---- security */

/* The scheme's name is the header of a token. */
static const lii_node *read_authorizer(li_template *t, const lii_node *scheme, const lii_node *authorizer)
{
    const lii_node *type = lii_tree_get(authorizer, "type");
    const lii_node *each;
    const char *header = lii_tree_text(scheme, "name");
    const char *discovery = lii_tree_text(scheme, "openIdConnectUrl");
    lii_node *copy = lii_tree_new(&t->tree, LII_MAP, NULL, scheme);
    lii_node *jwt;

    copy->key_line = scheme->key_line;
    copy->key_column = scheme->key_column;
    for (each = lii_tree_first_member(authorizer); each; each = each->next)
        lii_tree_put(&t->tree, copy, each->key, each);
    if (header && (lii_api_is(type, "token") || lii_api_is(type, "cognito_user_pools")))
        lii_tree_put_text(&t->tree, copy, "identitySource",
                          lii_tree_format(&t->tree, "method.request.header.%s", header));
    if (discovery && strstr(discovery, "/.well-known/") &&
        !lii_api_get(lii_tree_get(authorizer, "jwtConfiguration"), "Issuer")) {
        jwt = lii_tree_put_map(&t->tree, copy, "jwtConfiguration");
        lii_copy(t, jwt, NULL, lii_tree_get(authorizer, "jwtConfiguration"), "audience");
        lii_tree_put_text(&t->tree, jwt, "issuer",
                          lii_tree_copy(&t->tree, discovery, (size_t)(strstr(discovery, "/.well-known/") - discovery)));
    }
    return copy;
}

/* scheme is NULL if the document does not define the name. */
static int is_api_key_scheme(const char *name, const lii_node *scheme)
{
    if (!scheme)
        return strcmp(name, "api_key") == 0;
    return lii_tree_is(lii_tree_get(scheme, "type"), "apiKey") &&
           lii_api_is(lii_tree_get(scheme, "name"), "x-api-key") && !lii_tree_get(scheme, EXTENSION "authorizer");
}

static void read_requirement(li_template *t, lii_api_route *route, const lii_node *body, const lii_node *requirement)
{
    const lii_node *scheme = lii_tree_get(lii_tree_get(body, "securityDefinitions"), requirement->key);
    const lii_node *authorizer;
    const lii_node *of_sam = lii_tree_get(
        lii_api_get(lii_api_get(lii_tree_get(route->settings, "properties"), "Auth"), "Authorizers"), requirement->key);

    if (!scheme)
        scheme = lii_tree_get(lii_tree_get(lii_tree_get(body, "components"), "securitySchemes"), requirement->key);
    scheme = lii_openapi_resolve(t, body, scheme);
    authorizer = lii_openapi_resolve(t, body, lii_tree_get(scheme, EXTENSION "authorizer"));
    if (strcmp(requirement->key, "NONE") == 0 && !scheme) {
        route->authorizer_name = "NONE";
    } else if (lii_api_is(lii_tree_get(scheme, EXTENSION "authtype"), "awsSigv4") ||
               (!scheme && strcmp(requirement->key, "AWS_IAM") == 0)) {
        lii_api_need_iam(t, route, requirement);
    } else if ((authorizer || of_sam) && route->authorizer && strcmp(route->authorizer_name, requirement->key) != 0) {
        lii_api_unsupported_protection(route, requirement, "a second authorizer on a route");
    } else if (authorizer || of_sam) {
        if (of_sam)
            route->authorizer = lii_sam_authorizer(t, route, of_sam);
        else
            route->authorizer = read_authorizer(t, scheme, authorizer);
        route->authorizer_name = requirement->key;
        if (lii_api_is_given(requirement))
            route->scopes = requirement;
    } else if (is_api_key_scheme(requirement->key, scheme)) {
        route->needs_key = 1;
    } else {
        const char *fault = scheme ? "has no " EXTENSION "authorizer" : "is not defined";

        lii_api_unsupported_protection(
            route, requirement,
            lii_tree_format(&t->tree, "the security scheme \"%.100s\", which %s,", requirement->key, fault));
    }
}

enum { OWNER_OPERATION, OWNER_PATH, OWNER_BODY, N_OWNERS }; /* the levels of a document that can have a setting */

/* The nearest of the operation, its path and the body. */
static const lii_node *inherited(const lii_node *const owners[N_OWNERS], const char *key)
{
    int i;

    for (i = 0; i < N_OWNERS; i++)
        if (lii_tree_get(owners[i], key))
            return lii_tree_get(owners[i], key);
    return NULL;
}

/* API Gateway requires all schemes that are listed, although OpenAPI calls them alternatives. */
static void read_security(li_template *t, lii_api_route *route, const lii_node *const owners[N_OWNERS])
{
    const lii_node *security = inherited(owners, "security");
    const lii_node *auth = lii_tree_get(inherited(owners, EXTENSION "auth"), "type");
    const lii_node *entry, *requirement;

    if (lii_api_is_given(security) && !lii_tree_is_list(security))
        lii_api_unsupported_protection(route, security, "a security requirement that is not a list");
    for (entry = lii_tree_first_item(security); entry; entry = entry->next) {
        if (lii_tree_is_scalar(entry) && !lii_tree_is(entry, "NONE"))
            lii_api_unsupported_protection(route, entry, "a security requirement that is not a map");
        for (requirement = lii_tree_first_member(entry); requirement; requirement = requirement->next)
            read_requirement(t, route, owners[OWNER_BODY], requirement);
    }
    if (lii_api_is_given(auth) && !lii_api_is(auth, "NONE"))
        lii_api_need_iam(t, route, auth);
}

/* ---- validation */

static void read_parameters(li_template *t, lii_api_route *route, const lii_node *const owners[N_OWNERS],
                            const lii_node *list)
{
    const lii_node *each, *parameter, *type;
    const lii_node *types = inherited(owners, "consumes");
    const char *location, *name;

    for (each = lii_tree_first_child(list); each; each = each->next) {
        parameter = resolve(t, route, each, "parameter's check");
        location = lii_tree_text(parameter, "in");
        name = lii_tree_text(parameter, "name");
        if (location && strcmp(location, "body") == 0) {
            for (type = lii_tree_first_child(types); type; type = type->next)
                lii_api_use_schema(t, route, lii_tree_text_or(type, ""), lii_tree_get(parameter, "schema"));
            if (!lii_tree_first_child(types))
                lii_api_use_schema(t, route, "application/json", lii_tree_get(parameter, "schema"));
        } else if (location && name && lii_api_is(lii_tree_get(parameter, "required"), "true")) {
            if (strcmp(location, "query") == 0)
                location = "querystring";
            lii_api_require(t, route, lii_tree_format(&t->tree, "method.request.%s.%s", location, name));
        }
    }
}

static void read_validation(li_template *t, lii_api_route *route, const lii_node *const owners[N_OWNERS])
{
    const lii_node *name = inherited(owners, EXTENSION "request-validator");
    const lii_node *request_body, *each;
    const lii_node *validator =
        lii_tree_get_named(lii_tree_get(owners[OWNER_BODY], EXTENSION "request-validators"), name);

    if (lii_tree_is_scalar(name) && !validator)
        lii_api_skip_check(t, route, name, "validator",
                           lii_tree_format(&t->tree, "the request validator \"%.100s\" is not defined", name->text));
    route->validates_body = lii_api_is_on(lii_tree_get(validator, "validateRequestBody"));
    route->validates_parameters = lii_api_is_on(lii_tree_get(validator, "validateRequestParameters"));
    read_parameters(t, route, owners, lii_tree_get(owners[OWNER_PATH], "parameters"));
    read_parameters(t, route, owners, lii_tree_get(owners[OWNER_OPERATION], "parameters"));
    request_body = resolve(t, route, lii_tree_get(owners[OWNER_OPERATION], "requestBody"), "model");
    for (each = lii_tree_first_member(lii_tree_get(request_body, "content")); each; each = each->next)
        lii_api_use_schema(t, route, each->key, lii_tree_get(each, "schema"));
}

/* ---- operations */

static const char *method_of(li_template *t, const char *key)
{
    if (strcmp(key, EXTENSION "any-method") == 0)
        return "ANY";
    if (!strstr(" GET PUT POST DELETE OPTIONS HEAD PATCH ", lii_tree_format(&t->tree, " %s ", lii_upper(t, key))))
        return NULL;
    return lii_upper(t, key);
}

void lii_openapi_operation(li_template *t, lii_api_route *route)
{
    const lii_node *body = lii_tree_get(route->settings, "body");
    const lii_node *paths = lii_tree_get(body, "paths");
    const lii_node *owners[N_OWNERS] = { NULL, lii_tree_get(paths, route->path), body };
    const lii_node *each;
    const char *method;

    if (!body)
        return;
    if (!owners[OWNER_PATH] && !route->method)
        owners[OWNER_PATH] = lii_tree_get(paths, "/$default");
    owners[OWNER_PATH] = lii_openapi_resolve(t, body, owners[OWNER_PATH]);
    for (each = lii_tree_first_member(owners[OWNER_PATH]); each; each = each->next) {
        method = method_of(t, each->key);
        if (method && (!route->method || strcmp(method, route->method) == 0))
            owners[OWNER_OPERATION] = each;
    }
    read_security(t, route, owners);
    if (lii_api_is_rest(route))
        read_validation(t, route, owners);
}

static void add_operation(li_template *t, lii_resource *api, const char *kind, const char *path,
                          const lii_node *operation)
{
    const lii_node *integration = lii_tree_get(operation, EXTENSION "integration");
    int is_default = strcmp(kind, "apigw-http") == 0 && strstr(path, "$default");
    const char *method = method_of(t, operation->key);
    lii_api_route route;

    if (!method || !lii_api_is_given(integration))
        return;
    if (is_default)
        route = lii_api_route_new(t, api, operation, kind, lii_api_id(t, api), NULL, "$default");
    else
        route = lii_api_route_new(t, api, operation, kind, lii_api_id(t, api), method, path);
    lii_first(t, "operation %s %s", route.api, lii_api_event_key(t, method, path));
    route.file = lii_tree_get(route.settings, "file");
    route.integration = resolve(t, &route, integration, NULL);
    lii_openapi_operation(t, &route);
    lii_sam_route_settings(t, &route,
                           lii_tree_get(lii_tree_get(route.settings, "events"), lii_api_event_key(t, method, path)));
    if (!lii_cors_mock(t, &route))
        lii_api_route_add(t, &route);
}

/* Without MergeDefinitions, an event adds no route to the body of a REST API. */
static void check_events(li_template *t, const char *api)
{
    const lii_node *settings = lii_api_settings(t, api);
    const lii_node *event;

    if (lii_tree_is_true(lii_tree_get(lii_tree_get(settings, "properties"), "MergeDefinitions")))
        return;
    for (event = lii_tree_first_member(lii_tree_get(settings, "events")); event; event = event->next)
        if (lii_api_get(event, "Auth") && lii_first(t, "operation %s %s", api, event->key))
            lii_api_warn(
                t, NULL, lii_api_get(event, "Auth"),
                lii_tree_format(&t->tree,
                                "this Auth has no effect, because the API's definition has no integration for %.200s",
                                event->key));
}

void lii_openapi_routes(li_template *t, lii_resource *api, const char *kind)
{
    const lii_node *body = lii_tree_get(lii_api_settings(t, lii_api_id(t, api)), "body");
    const lii_node *path, *item, *operation;

    for (path = lii_tree_first_member(lii_tree_get(body, "paths")); path; path = path->next) {
        item = lii_openapi_resolve(t, body, path);
        if (!item)
            lii_api_warn(t, NULL, api->at,
                         lii_tree_format(&t->tree,
                                         "the $ref of the path %.200s is not in the API's definition, so that path is "
                                         "not served",
                                         path->key));
        for (operation = lii_tree_first_member(item); operation; operation = operation->next)
            add_operation(t, api, kind, path->key, operation);
    }
    if (strcmp(kind, "apigw-rest") == 0)
        check_events(t, lii_api_id(t, api));
}
