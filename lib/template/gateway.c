/* gateway.c - finds the APIs of a template, and collects the settings that all routes of an API share. These are spread
 * over the API's own resource, its OpenAPI body, and resources that refer to it. api.h gives an overview. */
#include "base/os.h"
#include "base/slice.h"
#include "template/api.h"

#include <ctype.h>

#include "template/nested.h"
#include "template/value.h"

const char *lii_upper(li_template *t, const char *text)
{
    char *copy = lii_tree_copy(&t->tree, text, strlen(text));
    char *c;

    for (c = copy; *c; c++)
        *c = (char)toupper((unsigned char)*c);
    return copy;
}

const lii_node *lii_api_get(const lii_node *map, const char *name)
{
    const lii_node *node = lii_tree_get(map, name);
    char small[64];

    if (!node && strlen(name) < sizeof small) {
        memcpy(small, name, strlen(name) + 1);
        small[0] = (char)tolower((unsigned char)name[0]);
        node = lii_tree_get(map, small);
    }
    return lii_api_is_given(node) ? node : NULL;
}

const lii_node *lii_api_get_either(const lii_node *map, const char *name, const char *other)
{
    const lii_node *node = lii_api_get(map, name);

    return node ? node : lii_api_get(map, other);
}

const char *lii_api_text(const lii_node *map, const char *name)
{
    const lii_node *node = lii_api_get(map, name);

    return lii_tree_text_or(node, NULL);
}

lii_node *lii_api_child(li_template *t, lii_node *map, const char *key, lii_kind kind)
{
    lii_node *child = lii_tree_get(map, key);

    if (child)
        return child;
    return lii_tree_put(&t->tree, map, key, lii_tree_new(&t->tree, kind, NULL, map));
}

void lii_api_add_text(li_template *t, lii_node *list, const char *text)
{
    lii_tree_add(&t->tree, list, lii_tree_new(&t->tree, LII_TEXT, text, list));
}

void lii_api_put_texts(li_template *t, lii_node *to, const char *key, const char *prefix, const lii_node *map)
{
    const lii_node *each;

    for (each = lii_tree_first_member(map); each; each = each->next) {
        const char *name = each->key;
        const char *text = "";

        if (prefix[0])
            name = lii_tree_format(&t->tree, "%s%s", prefix, name);
        if (each->kind != LII_NULL)
            text = lii_tree_text_or_json(&t->tree, each);
        lii_tree_put_text(&t->tree, lii_api_child(t, to, key, LII_MAP), name, text);
    }
}

/* ---- APIs */

int lii_is_api(const char *type)
{
    return lii_is_listed("AWS::Serverless::Api AWS::Serverless::HttpApi AWS::Serverless::WebSocketApi "
                         "AWS::ApiGateway::RestApi AWS::ApiGatewayV2::Api",
                         type);
}

int lii_is_api_part(const char *type)
{
    static const char *const kinds[] = { ":ApiGatewayManagedOverrides",
                                         ":ApiKey",
                                         ":Authorizer",
                                         ":GatewayResponse",
                                         ":Integration",
                                         ":IntegrationResponse",
                                         ":Model",
                                         ":RequestValidator",
                                         ":Resource",
                                         ":Stage",
                                         ":UsagePlan",
                                         ":UsagePlanKey" };
    size_t i;

    for (i = 0; i < sizeof kinds / sizeof *kinds && strncmp(type, "AWS::ApiGateway", 15) == 0; i++)
        if (strrchr(type, ':') && strcmp(strrchr(type, ':'), kinds[i]) == 0)
            return 1;
    return 0;
}

const char *lii_api_id(li_template *t, lii_resource *api)
{
    return lii_resource_arn(t, "%l", lii_resource_name(t, api));
}

lii_resource *lii_api_find(li_template *t, const char *id)
{
    const char *found;
    lii_resource *r;

    if (!t->api_resources) {
        t->api_resources = lii_tree_new(&t->tree, LII_MAP, NULL, NULL);
        for (r = t->resources; r; r = r->next) {
            const char *its = lii_is_api(r->type) ? lii_api_id(t, r) : NULL;

            if (its && !lii_tree_get(t->api_resources, its))
                lii_tree_put_text(&t->tree, t->api_resources, its, r->id);
        }
    }
    found = lii_tree_text(t->api_resources, id);
    if (!found)
        return NULL;
    return lii_resource_find(t, found);
}

/* ---- the settings in the API's own resource and its body */

static void note_unsupported(li_template *t, lii_node *settings, const lii_node *at, const char *name)
{
    lii_node node = *at;

    node.kind = LII_TEXT;
    node.text = name;
    node.first = node.last = NULL;
    node.index = NULL;
    node.n = node.room = 0;
    node.line = at->key_line ? at->key_line : at->line;
    node.column = at->key_line ? at->key_column : at->column;
    if (!lii_tree_get(settings, "unsupported"))
        lii_tree_put(&t->tree, settings, "unsupported", &node);
}

static int is_one_of(const lii_node *node, const char *one, const char *other)
{
    if (lii_tree_is_list(node) && node->n == 1)
        node = node->first;
    return lii_tree_is(node, one) || lii_tree_is(node, other);
}

/* The one resource policy that is understood allows everybody to call everything. */
static int allows_all(const lii_node *statements)
{
    const lii_node *s = statements;
    const lii_node *principal, *resource;

    if (lii_tree_is_list(statements) && statements->n == 1)
        s = statements->first;
    if (!lii_tree_is(lii_tree_get(s, "Effect"), "Allow") || lii_tree_get(s, "Condition"))
        return 0;
    principal = lii_tree_get(s, "Principal");
    if (lii_tree_is_map(principal))
        principal = lii_tree_get(principal, "AWS");
    if (!is_one_of(principal, "*", "*") || !is_one_of(lii_tree_get(s, "Action"), "execute-api:Invoke", "execute-api:*"))
        return 0;
    resource = lii_tree_get(s, "Resource");
    return is_one_of(resource, "execute-api:/*", "execute-api:/*/*/*") || is_one_of(resource, "*", "*");
}

static void read_policy(li_template *t, lii_node *settings, const lii_node *policy, const lii_node *at)
{
    if (lii_api_is_given(policy) && !allows_all(lii_tree_get(policy, "Statement")) &&
        !(policy->n == 1 && allows_all(lii_tree_get(policy, "CustomStatements"))))
        note_unsupported(t, settings, at ? at : policy, "the resource policy of an API");
}

/* SAM and CloudFormation write the slash of a media type as ~1. */
static void read_media_types(li_template *t, lii_node *settings, const lii_node *list)
{
    const lii_node *each;
    const char *type, *mark;

    for (each = lii_tree_first_child(list); each; each = each->next) {
        if (!lii_tree_is_scalar(each) || !each->text[0])
            continue;
        type = each->text;
        mark = strstr(type, "~1");
        if (mark)
            type = lii_tree_format(&t->tree, "%.*s/%s", (int)(mark - type), type, mark + 2);
        lii_api_add_text(t, lii_api_child(t, settings, "binaryMediaTypes", LII_LIST), type);
    }
}

static void read_gateway_response(li_template *t, lii_node *settings, const char *type, const lii_node *given)
{
    const lii_node *parameters = lii_api_get(given, "ResponseParameters");
    lii_node *response;

    if (!type)
        return;
    response = lii_tree_put_map(&t->tree, lii_api_child(t, settings, "gatewayResponses", LII_MAP), type);
    lii_tree_put_text(&t->tree, response, "statusCode", lii_api_text(given, "StatusCode"));
    if (lii_tree_get(parameters, "Headers")) /* SAM's form */
        lii_api_put_texts(t, response, "responseParameters", "gatewayresponse.header.",
                          lii_tree_get(parameters, "Headers"));
    else
        lii_api_put_texts(t, response, "responseParameters", "", parameters);
    lii_api_put_texts(t, response, "responseTemplates", "", lii_api_get(given, "ResponseTemplates"));
}

static void add_model(li_template *t, lii_node *settings, const char *name, const lii_node *schema)
{
    lii_wrong wrong = { 0, 0, NULL, NULL, NULL };

    if (schema && schema->kind == LII_TEXT)
        schema = lii_tree_read_text(t, schema->text, strlen(schema->text), &wrong);
    if (name && schema)
        lii_tree_put(&t->tree, lii_api_child(t, settings, "models", LII_MAP), name, schema);
}

/* A file that cannot be read is only a warning, because it may be one that a build step produces. */
static const lii_node *read_file(li_template *t, const lii_node *uri)
{
    lii_node *transform = lii_tree_new(&t->tree, LII_MAP, NULL, uri);
    li_error err = LI_ERROR_INIT;
    li_slice text;

    if (!lii_tree_is_scalar(uri) || uri->is_unknown || strstr(uri->text, "://") || !t->options.include) {
        lii_api_warn(t, NULL, uri,
                     lii_tree_format(&t->tree,
                                     "%s is not supported unless it is a local file: its routes are not served",
                                     uri->key));
        return NULL;
    }
    if (t->options.include(t->options.user, lii_nested_path(t, lii_nested_find(t, uri->line), uri->text), &text,
                           &err) != LI_OK) {
        lii_api_warn(
            t, NULL, uri,
            lii_tree_format(&t->tree, "%.200s cannot be read, so its routes are not served: %s", uri->text, err.text));
        return NULL;
    }
    lii_tree_put_text(&t->tree, transform, "Name", "AWS::Include");
    lii_tree_put_text(&t->tree, lii_tree_put_map(&t->tree, transform, "Parameters"), "Location", uri->text);
    return lii_take_transform(t, transform, uri);
}

/* API Gateway itself replaces these three variables when it imports an OpenAPI definition, so they need no Fn::Sub. */
static void substitute_variables(li_template *t, lii_node *node)
{
    const char *const variables[][2] = { { "${AWS::Region}", t->options.region },
                                         { "${AWS::AccountId}", t->options.account },
                                         { "${AWS::Partition}", "aws" } };
    const char *c;
    lii_node *each;
    char *to;
    size_t i;
    size_t n = 0;

    for (each = node->first; each; each = each->next)
        substitute_variables(t, each);
    for (c = node->kind == LII_TEXT ? node->text : ""; (c = strstr(c, "${AWS::")) != NULL; c++)
        n++;
    if (n == 0)
        return;
    c = node->text;
    node->text = to =
        lii_tree_alloc(&t->tree, strlen(c) + 1 + n * (strlen(t->options.region) + strlen(t->options.account)));
    while (*c) {
        for (i = 0; i < 3 && strncmp(c, variables[i][0], strlen(variables[i][0])) != 0;)
            i++;
        if (i < 3)
            to = lii_stpcpy(to, variables[i][1]);
        else
            *to++ = *c;
        c += i < 3 ? strlen(variables[i][0]) : 1;
    }
}

static const lii_node *read_body(li_template *t, lii_node *settings, const lii_node *raw, const lii_node *p)
{
    const char *key = lii_api_get(p, "DefinitionBody") ? "DefinitionBody" : "Body";
    const lii_node *body = lii_api_get(p, key);
    const lii_node *uri = lii_api_get_either(p, "DefinitionUri", "BodyS3Location");
    lii_wrong wrong = { 0, 0, NULL, NULL, NULL };
    const lii_node *file = NULL;

    if (!body && uri) {
        body = read_file(t, uri);
        file = uri;
    } else if (body && body->kind == LII_TEXT && !body->is_unknown) {
        file = body;
        body = lii_tree_read_text(t, body->text, strlen(body->text), &wrong);
    } else if (lii_tree_get(lii_tree_get(raw, key), "Fn::Transform")) {
        file = lii_tree_get(raw, key);
    }
    if (file)
        lii_tree_put(&t->tree, settings, "file", lii_tree_new(&t->tree, LII_NULL, "", file));
    if (!lii_tree_is_map(body))
        return NULL;
    substitute_variables(t, lii_tree_put(&t->tree, settings, "body", body));
    return lii_tree_get(settings, "body");
}

static void read_models(li_template *t, lii_node *settings, const lii_node *models, int is_sam)
{
    const lii_node *each;

    for (each = lii_tree_first_member(models); each; each = each->next) {
        add_model(t, settings, each->key, each);
        if (is_sam) /* SAM writes the names in lower case, and $ref uses that spelling */
            add_model(t, settings, lii_resource_arn(t, "%l", each->key), each);
    }
}

static void read_api(li_template *t, lii_node *settings, const lii_node *raw)
{
    const lii_node *p = lii_value(t, raw);
    const lii_node *body;
    const lii_node *auth = lii_api_get(p, "Auth");
    const lii_node *each;

    if (!lii_tree_is_map(p))
        return;
    lii_tree_put(&t->tree, settings, "properties", p);
    body = read_body(t, settings, raw, p);
    if (!lii_tree_get(settings, "stage"))
        lii_tree_put_text(&t->tree, settings, "stage", lii_api_text(p, "StageName"));
    lii_api_put_texts(t, settings, "stageVariables", "", lii_api_get_either(p, "Variables", "StageVariables"));
    read_media_types(t, settings, lii_api_get(p, "BinaryMediaTypes"));
    read_media_types(t, settings, lii_tree_get(body, "x-amazon-apigateway-binary-media-types"));
    for (each = lii_tree_first_member(lii_tree_get(body, "x-amazon-apigateway-gateway-responses")); each;
         each = each->next)
        read_gateway_response(t, settings, each->key, each);
    for (each = lii_tree_first_member(lii_api_get(p, "GatewayResponses")); each; each = each->next)
        read_gateway_response(t, settings, each->key, each);
    read_models(t, settings, lii_tree_get(body, "definitions"), 0);
    read_models(t, settings, lii_tree_get(lii_tree_get(body, "components"), "schemas"), 0);
    read_models(t, settings, lii_api_get(p, "Models"), 1);
    read_policy(t, settings, lii_api_get(p, "Policy"), NULL);
    read_policy(t, settings, lii_api_get(auth, "ResourcePolicy"), NULL);
    read_policy(t, settings, lii_tree_get(body, "x-amazon-apigateway-policy"), lii_tree_get(settings, "file"));
    if (lii_tree_is_scalar(auth))
        note_unsupported(t, settings, auth, "an Auth whose value is known only to AWS");
    if (lii_api_get(lii_api_get(p, "Domain"), "MutualTlsAuthentication"))
        note_unsupported(t, settings, lii_api_get(lii_api_get(p, "Domain"), "MutualTlsAuthentication"),
                         "mutual TLS authentication");
}

/* ---- the settings in resources that refer to the API */

static const lii_node *referred_properties(li_template *t, const char *id)
{
    const lii_resource *r = id ? lii_resource_find(t, id) : NULL;

    if (r && !r->is_left_out)
        return lii_value(t, r->properties);
    return NULL;
}

/* A key works for the APIs of its usage plans. CloudFormation creates a key disabled unless it says Enabled. */
static void read_plan_key(li_template *t, const lii_node *p)
{
    const char *id = lii_api_text(p, "KeyId");
    const char *value, *api;
    const lii_node *key = referred_properties(t, id);
    const lii_node *stage;

    if (!lii_api_is_on(lii_api_get(key, "Enabled")) || !lii_api_get(key, "Value") ||
        lii_api_get(key, "Value")->is_unknown)
        return;
    value = lii_api_text(key, "Value");
    for (stage = lii_tree_first_child(lii_api_get(referred_properties(t, lii_api_text(p, "UsagePlanId")), "ApiStages"));
         stage; stage = stage->next) {
        api = lii_api_text(stage, "ApiId");
        if (value && api)
            lii_api_add_text(t, lii_api_child(t, lii_api_child(t, t->api_settings, api, LII_MAP), "apiKeys", LII_LIST),
                             value);
    }
}

/* Only the first stage of an API is served. */
static void read_stage(li_template *t, lii_node *settings, const lii_node *p)
{
    const char *name = lii_api_text(p, "StageName");
    const char *served = lii_tree_text(settings, "stage");

    if (name && served && strcmp(name, served) != 0)
        lii_api_warn(t, NULL, lii_api_get(p, "StageName"),
                     lii_tree_format(&t->tree, "only one stage of an API is served, which is %.100s", served));
    if (!name || (served && strcmp(name, served) != 0))
        return;
    lii_tree_put_text(&t->tree, settings, "stage", name);
    lii_api_put_texts(t, settings, "stageVariables", "", lii_api_get_either(p, "Variables", "StageVariables"));
    lii_api_put_texts(t, settings, "stageVariables", "", lii_api_get(lii_api_get(p, "StageDescription"), "Variables"));
}

/* A mapping names its domain by a Ref or by the domain's name, so both are keys of `domains`. */
static void read_domain(li_template *t, const lii_resource *r, lii_node *domains)
{
    const lii_node *mutual_tls = lii_value_get(t, r->properties, "MutualTlsAuthentication");
    const lii_node *name;

    if (!lii_api_is_given(mutual_tls))
        return;
    name = lii_value_get(t, r->properties, "DomainName");
    lii_tree_put(&t->tree, domains, r->id, mutual_tls);
    if (lii_tree_is_scalar(name))
        lii_tree_put(&t->tree, domains, name->text, mutual_tls);
}

static void read_part(li_template *t, const lii_resource *r, const lii_node *domains)
{
    const char *kind = strrchr(r->type, ':') + 1;
    const char *api;
    const lii_node *p, *mutual_tls;
    lii_node *settings;

    if (!strstr(
            " Stage Deployment GatewayResponse IntegrationResponse Model UsagePlanKey BasePathMapping ApiMapping ApiGatewayManagedOverrides ",
            lii_tree_format(&t->tree, " %s ", kind)))
        return;
    /* warns about values that only AWS knows, which elsewhere do not matter */
    lii_value_get(t, r->properties, "Variables");
    lii_value_get(t, r->properties, "StageVariables");
    t->is_quiet = 1;
    p = lii_value(t, r->properties);
    t->is_quiet = 0;
    api = lii_api_text(p, lii_api_get(p, "RestApiId") ? "RestApiId" : "ApiId");
    settings = api ? lii_api_child(t, t->api_settings, api, LII_MAP) : NULL;
    if (strcmp(kind, "UsagePlanKey") == 0) {
        read_plan_key(t, p);
    } else if (settings && strcmp(kind, "GatewayResponse") == 0) {
        read_gateway_response(t, settings, lii_api_text(p, "ResponseType"), p);
    } else if (settings && strcmp(kind, "IntegrationResponse") == 0) {
        if (lii_api_text(p, "IntegrationId"))
            lii_tree_add(&t->tree,
                         lii_api_child(t, lii_api_child(t, settings, "responses", LII_MAP),
                                       lii_api_text(p, "IntegrationId"), LII_LIST),
                         p);
    } else if (settings && strcmp(kind, "Model") == 0) {
        add_model(t, settings, r->id, lii_tree_get(p, "Schema"));
        add_model(t, settings, lii_api_text(p, "Name"), lii_tree_get(p, "Schema"));
    } else if (settings && strstr(kind, "Overrides")) {
        lii_tree_put(&t->tree, settings, "overrides", p);
        lii_api_put_texts(t, settings, "stageVariables", "", lii_api_get(lii_api_get(p, "Stage"), "StageVariables"));
    } else if (settings && strstr(kind, "Mapping")) {
        mutual_tls = lii_api_text(p, "DomainName") ? lii_tree_get(domains, lii_api_text(p, "DomainName")) : NULL;
        if (mutual_tls)
            note_unsupported(t, settings, mutual_tls, "mutual TLS authentication");
    } else if (settings) {
        read_stage(t, settings, p);
    }
}

const char *lii_api_event_key(li_template *t, const char *method, const char *path)
{
    size_t len;

    if (!method || !path || strstr(path, "$default"))
        return "$default";
    len = strlen(path);
    if (len > 1 && path[len - 1] == '/')
        len--;
    if (strcasecmp(method, "x-amazon-apigateway-any-method") == 0)
        method = "ANY";
    return lii_tree_format(&t->tree, "%s %.*s", lii_upper(t, method), (int)len, path);
}

/* SAM applies an event's Auth and RequestModel also to a route that the API's body defines. */
static void read_events(li_template *t, const lii_resource *function)
{
    const lii_node *event, *p, *ref;
    const char *method, *path, *api;
    lii_resource *named;
    lii_node *settings;
    int is_rest;

    for (event = lii_tree_first_member(lii_tree_get(function->properties, "Events")); event; event = event->next) {
        is_rest = lii_tree_is(lii_tree_get(event, "Type"), "Api");
        if (!is_rest && !lii_tree_is(lii_tree_get(event, "Type"), "HttpApi"))
            continue;
        t->where = lii_tree_format(&t->tree, "%s: event %s", function->id, event->key);
        ref = lii_tree_get(lii_tree_get(event, "Properties"), is_rest ? "RestApiId" : "ApiId");
        if (lii_tree_get(ref, "Ref"))
            ref = lii_tree_get(ref, "Ref");
        named = lii_tree_is_scalar(ref) ? lii_resource_find(t, ref->text) : NULL;
        if (named)
            api = lii_api_id(t, named);
        else
            api = lii_implicit_api_id(t, !is_rest);
        settings = lii_api_child(t, t->api_settings, api, LII_MAP);
        p = lii_value_get(t, event, "Properties");
        method = lii_api_text(p, "Method");
        path = lii_api_text(p, "Path");
        read_policy(t, settings, lii_api_get(lii_api_get(p, "Auth"), "ResourcePolicy"), NULL);
        if (lii_tree_get(settings, "body") && lii_tree_is_map(p))
            lii_tree_put(&t->tree, lii_api_child(t, settings, "events", LII_MAP), lii_api_event_key(t, method, path),
                         p);
    }
}

static void read_all(li_template *t)
{
    lii_node *domains = lii_tree_new(&t->tree, LII_MAP, NULL, NULL);
    const char *where = t->where;
    lii_resource *r;

    t->api_settings = lii_tree_new(&t->tree, LII_MAP, NULL, NULL);
    t->where = "Globals";
    if (!lii_api_find(t, lii_implicit_api_id(t, 0)))
        read_api(t, lii_api_child(t, t->api_settings, lii_implicit_api_id(t, 0), LII_MAP),
                 lii_tree_get(t->globals, "Api"));
    if (!lii_api_find(t, lii_implicit_api_id(t, 1)))
        read_api(t, lii_api_child(t, t->api_settings, lii_implicit_api_id(t, 1), LII_MAP),
                 lii_tree_get(t->globals, "HttpApi"));
    for (r = t->resources; r; r = r->next) {
        t->where = r->id;
        if (!r->is_left_out && lii_is_api(r->type))
            read_api(t, lii_api_child(t, t->api_settings, lii_api_id(t, r), LII_MAP), r->properties);
        else if (!r->is_left_out && strncmp(r->type, "AWS::ApiGateway", 15) == 0 && strstr(r->type, "::DomainName"))
            read_domain(t, r, domains);
    }
    for (r = t->resources; r; r = r->next) {
        t->where = r->id;
        if (!r->is_left_out && strncmp(r->type, "AWS::ApiGateway", 15) == 0)
            read_part(t, r, domains);
        else if (!r->is_left_out && strcmp(r->type, "AWS::Serverless::Function") == 0)
            read_events(t, r);
    }
    t->where = where;
}

lii_node *lii_api_settings(li_template *t, const char *api)
{
    if (!t->api_settings)
        read_all(t);
    return lii_api_child(t, t->api_settings, api, LII_MAP);
}

const char *lii_api_stage(li_template *t, const char *kind, const char *api)
{
    const char *name = lii_tree_text(lii_api_settings(t, api), "stage");

    /* as SAM calls it */
    if (name)
        return name;
    if (strcmp(kind, "apigw-rest") == 0)
        return "Prod";
    if (strcmp(kind, "apigw-ws") == 0)
        return "default";
    return NULL;
}

/* A server gives an address to each API that has routes. The others are skipped. */
void lii_apis_make(li_template *t)
{
    const lii_node *each;
    lii_resource *r, *api;
    lii_node *input;

    for (each = t->apis ? t->apis->first : NULL; each; each = each->next) {
        api = lii_api_find(t, each->key);
        if (!api) {
            api = lii_tree_alloc(&t->tree, sizeof *api);
            if (strcmp(each->key, lii_implicit_api_id(t, 0)) == 0)
                api->id = "ServerlessRestApi";
            else if (strcmp(each->key, lii_implicit_api_id(t, 1)) == 0)
                api->id = "ServerlessHttpApi";
            else
                api->id = each->key;
        }
        input = lii_call_add(t, api, api->at ? api->at : each, "CreateApi");
        lii_tree_put_text(&t->tree, input, "ApiId", each->key);
        lii_tree_put_text(&t->tree, input, "Kind", each->text);
        lii_tree_put_text(&t->tree, input, "Stage", lii_api_stage(t, each->text, each->key));
        if (strcmp(each->text, "apigw-ws") == 0 && api->at)
            lii_copy(t, input, NULL, api->properties, "RouteSelectionExpression");
    }
    for (r = t->resources; r; r = r->next)
        if (lii_is_api(r->type) && r->n_calls == 0)
            lii_skip(t, r, "none of its routes invokes a function in this template");
}
