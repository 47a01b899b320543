/* api_warn.c - warnings for the features of an API that decide on AWS who may call it and how a request reaches its backend, but have no
 * effect here: authorizers, IAM authorization, API keys, resource policies and integrations other than a Lambda proxy. Templates declare
 * them in SAM's Auth, in CloudFormation resources and in OpenAPI bodies. template.c calls lii_apis_warn after all resources are read. */
#include "template/sheet.h"

#include <strings.h>

#define OPEN "requests reach the function without this check"

/* Without warnings about values that only AWS knows: they take no part in invoking. */
static const lii_node *resolved(li_template *t, const lii_node *node)
{
    const lii_node *value;

    t->is_quiet = 1;
    value = node ? lii_value(t, node) : NULL;
    t->is_quiet = 0;
    return value;
}

static const lii_node *first_of(const lii_node *map_or_list)
{
    return lii_tree_is_scalar(map_or_list) || !map_or_list ? NULL : map_or_list->first;
}

static int is_given(const lii_node *node)
{
    return node && node->kind != LII_NULL && (lii_tree_is_scalar(node) ? node->text[0] != '\0' : node->n > 0);
}

/* A block of YAML begins on the line after its key, but users look for the key. */
static void warn(li_template *t, const lii_node *node, const char *feature, const char *name, const char *consequence)
{
    lii_node at = *node;

    if (at.key_line) {
        at.line = at.key_line;
        at.column = at.key_column;
    }
    lii_warn_at(t, &at, "%s%s%.100s%s is not supported: %s", feature, name ? " \"" : "", name ? name : "", name ? "\"" : "", consequence);
}

static void warn_authorizer(li_template *t, const lii_node *at, const char *name)
{
    warn(t, at, "the authorizer", name, "it is never called, " OPEN ", and requestContext.authorizer is not filled in");
}

static void warn_iam(li_template *t, const lii_node *at)
{
    warn(t, at, "IAM authorization", NULL, "signatures are not verified, and " OPEN);
}

static void warn_api_key(li_template *t, const lii_node *at, const char *feature, const char *name)
{
    warn(t, at, feature, name, "API keys and quotas are not checked, and requests reach the function without x-api-key");
}

/* ---- properties that several resource types share */

/* The name of an authorizer, or a type of authorization such as COGNITO_USER_POOLS. */
static void check_authorization(li_template *t, const lii_node *value, int is_type)
{
    if (!is_given(value) || !lii_tree_is_scalar(value) || strcasecmp(value->text, "NONE") == 0)
        return;
    if (strcasecmp(value->text, "AWS_IAM") == 0)
        warn_iam(t, value);
    else if (is_type)
        warn(t, value, "an authorizer of the type", value->text, "it is never called, and " OPEN);
    else
        warn_authorizer(t, value, value->text);
}

static void check_key_required(li_template *t, const lii_node *properties)
{
    const lii_node *required = lii_tree_get(properties, "ApiKeyRequired");

    if (lii_tree_is_scalar(required) && strcasecmp(required->text, "true") == 0)
        warn_api_key(t, required, "ApiKeyRequired", NULL);
}

static void check_policy(li_template *t, const lii_node *policy)
{
    if (is_given(policy))
        warn(t, policy, "the resource policy of an API", NULL, "it is not evaluated, and " OPEN);
}

/* subtype: of an HTTP API's proxy integration with a service other than Lambda. A mock for OPTIONS is served as CORS (cors.c). */
static void check_integration(li_template *t, const lii_node *type, const lii_node *subtype, const lii_node *uri, const char *method)
{
    static const char unserved[] = "only Lambda proxy integrations are served, so requests to this route do not reach their backend";

    if (is_given(subtype) && lii_tree_is_scalar(subtype))
        warn(t, subtype, "an integration of the subtype", subtype->text, unserved);
    if (!is_given(type) || !lii_tree_is_scalar(type) || strcasecmp(type->text, "AWS_PROXY") == 0 ||
        (strcasecmp(type->text, "MOCK") == 0 && method && strcasecmp(method, "OPTIONS") == 0))
        return;
    if (lii_target_read(t, uri).function)
        warn(t, type, "a non-proxy integration of the type", type->text,
             "mapping templates are not applied; the function gets a proxy event and must return a proxy response");
    else
        warn(t, type, "an integration of the type", type->text, unserved);
}

/* ---- SAM */

/* Auth of an API, of Globals or of an event. */
static void check_sam_auth(li_template *t, const lii_node *auth)
{
    const lii_node *iam = lii_tree_get(auth, "EnableIamAuthorizer"), *plan = lii_tree_get(auth, "UsagePlan"), *each;

    for (each = first_of(lii_tree_get(auth, "Authorizers")); each && each->key; each = each->next)
        warn_authorizer(t, each, each->key);
    check_authorization(t, lii_tree_get(auth, "DefaultAuthorizer"), 0);
    check_authorization(t, lii_tree_get(auth, "Authorizer"), 0);
    check_authorization(t, lii_tree_get(auth, "AuthType"), 1);
    if (lii_tree_is_true(iam))
        warn_iam(t, iam);
    check_key_required(t, auth);
    if (is_given(plan) && !lii_tree_is(lii_tree_get(plan, "CreateUsagePlan"), "NONE"))
        warn_api_key(t, plan, "UsagePlan", NULL);
    check_policy(t, lii_tree_get(auth, "ResourcePolicy"));
}

static void check_sam_events(li_template *t, const lii_resource *r, const lii_node *properties)
{
    const lii_node *each, *type;

    for (each = first_of(lii_tree_get(properties, "Events")); each && each->key; each = each->next) {
        type = lii_tree_get(each, "Type");
        if (!lii_tree_is(type, "Api") && !lii_tree_is(type, "HttpApi"))
            continue;
        t->where = lii_tree_format(&t->tree, "%s: event %s", r->id, each->key);
        if (strcmp(r->type, "AWS::Serverless::StateMachine") == 0)
            warn(t, each, "an integration with a state machine", NULL, "this route is not served");
        else
            check_sam_auth(t, lii_tree_get(lii_tree_get(each, "Properties"), "Auth"));
    }
}

/* ---- OpenAPI 2 and 3 */

static void check_schemes(li_template *t, const lii_node *schemes)
{
    const lii_node *each;
    const char *type;

    for (each = first_of(schemes); each && each->key; each = each->next) {
        type = lii_tree_text(each, "x-amazon-apigateway-authtype");
        if (type && strcasecmp(type, "awsSigv4") == 0)
            warn_iam(t, each);
        else if (!lii_tree_get(each, "x-amazon-apigateway-authorizer") && lii_tree_is(lii_tree_get(each, "type"), "apiKey"))
            warn_api_key(t, each, "the API key scheme", each->key);
        else
            warn_authorizer(t, each, each->key);
    }
}

/* Of the whole body, of a path or of an operation. */
static void check_security(li_template *t, const lii_node *owner)
{
    const lii_node *alternative, *scheme;

    for (alternative = first_of(lii_tree_get(owner, "security")); alternative; alternative = alternative->next)
        for (scheme = first_of(alternative); scheme && scheme->key; scheme = scheme->next)
            if (strcmp(scheme->key, "NONE") != 0)
                warn(t, scheme, "the security requirement", scheme->key, "no authorizer or API key is checked, and " OPEN);
    check_authorization(t, lii_tree_get(lii_tree_get(owner, "x-amazon-apigateway-auth"), "type"), 1);
}

static void check_body(li_template *t, const lii_node *body)
{
    const lii_node *path, *method, *integration;

    check_schemes(t, lii_tree_get(body, "securityDefinitions"));
    check_schemes(t, lii_tree_get(lii_tree_get(body, "components"), "securitySchemes"));
    check_security(t, body);
    check_policy(t, lii_tree_get(body, "x-amazon-apigateway-policy"));
    for (path = first_of(lii_tree_get(body, "paths")); path; path = path->next) {
        check_security(t, path);
        for (method = first_of(path); method; method = method->next) {
            integration = lii_tree_get(method, "x-amazon-apigateway-integration");
            check_security(t, method);
            check_integration(t, lii_tree_get(integration, "type"), lii_tree_get(integration, "integrationSubtype"),
                              lii_tree_get(integration, "uri"), method->key);
            if (lii_tree_get(integration, "$ref"))
                warn(t, integration, "an integration that is given by $ref", NULL, "this route is not served");
        }
    }
}

/* ---- resources */

static void check_api(li_template *t, const lii_node *p)
{
    static const char *const files[] = { "DefinitionUri", "BodyS3Location" };
    const lii_node *route;
    size_t i;

    check_sam_auth(t, lii_tree_get(p, "Auth"));
    check_policy(t, lii_tree_get(p, "Policy"));
    check_body(t, lii_tree_get(p, "DefinitionBody"));
    check_body(t, lii_tree_get(p, "Body"));
    for (route = first_of(lii_tree_get(p, "Routes")); route; route = route->next)
        check_key_required(t, route);
    for (i = 0; i < sizeof files / sizeof files[0]; i++)
        if (is_given(lii_tree_get(p, files[i])))
            warn(t, lii_tree_get(p, files[i]), files[i], NULL,
                 "the routes, authorizers and integrations of this file are not read; include it in the body with AWS::Include");
}

static void check_listener(li_template *t, const lii_node *actions)
{
    const lii_node *each;
    const char *type;

    for (each = first_of(actions); each; each = each->next) {
        type = lii_tree_text(each, "Type");
        if (type && (strncmp(type, "authenticate-", 13) == 0 || strcmp(type, "jwt-validation") == 0))
            warn(t, lii_tree_get(each, "Type"), "a load balancer's authorization action", type, OPEN);
    }
}

static void check_resource(li_template *t, const lii_resource *r)
{
    static const char v1[] = "AWS::ApiGateway::", v2[] = "AWS::ApiGatewayV2::";
    const char *kind = strncmp(r->type, v1, sizeof v1 - 1) == 0 || strncmp(r->type, v2, sizeof v2 - 1) == 0 ? strrchr(r->type, ':') + 1 : "";
    const lii_node *p, *integration;

    if (!kind[0] && strncmp(r->type, "AWS::Serverless::", 17) != 0 && strncmp(r->type, "AWS::ElasticLoadBalancingV2::Listener", 37) != 0)
        return;
    p = resolved(t, r->properties);
    if (lii_is_api(r->type)) {
        check_api(t, p);
    } else if (strcmp(kind, "Authorizer") == 0) {
        warn_authorizer(t, r->at, r->id);
    } else if (strcmp(kind, "ApiKey") == 0 || strcmp(kind, "UsagePlan") == 0) {
        warn_api_key(t, r->at, r->type, NULL);
    } else if (strcmp(kind, "Method") == 0 || strcmp(kind, "Route") == 0) {
        integration = lii_tree_get(p, "Integration");
        check_authorization(t, lii_tree_get(p, "AuthorizationType"), 1);
        check_key_required(t, p);
        check_integration(t, lii_tree_get(integration, "Type"), NULL, lii_tree_get(integration, "Uri"), lii_tree_text(p, "HttpMethod"));
    } else if (strcmp(kind, "Integration") == 0) {
        check_integration(t, lii_tree_get(p, "IntegrationType"), lii_tree_get(p, "IntegrationSubtype"), lii_tree_get(p, "IntegrationUri"), NULL);
    } else if (!kind[0]) {
        check_listener(t, lii_tree_get(p, "DefaultActions"));
        check_listener(t, lii_tree_get(p, "Actions"));
        check_sam_events(t, r, p);
    }
}

void lii_apis_warn(li_template *t)
{
    const lii_resource *r;

    t->where = "Globals";        /* SAM's implicit APIs have no resource */
    check_api(t, resolved(t, lii_tree_get(t->globals, "Api")));
    check_api(t, resolved(t, lii_tree_get(t->globals, "HttpApi")));
    for (r = t->resources; r; r = r->next) {
        t->where = r->id;
        if (!r->is_left_out)
            check_resource(t, r);
    }
    t->where = NULL;
}
