/* api_route.c - turns the description of a route (api.h) into the call that adds its trigger. It writes the options for
 * the API's settings, the route's protection and its request validator. api_integration.c writes those of the
 * integration. */
#include <lambdainvoke/services.h>

#include "base/hash.h"
#include "template/api.h"

enum { AUTHORIZER_ID_MAX = 50, REASON_MAX = 400 };

lii_api_route lii_api_route_new(li_template *t, lii_resource *owner, const lii_node *at, const char *kind,
                                const char *api, const char *method, const char *path)
{
    lii_api_route route = { .owner = owner, .at = at, .kind = kind, .api = api, .path = path };

    route.method = method ? lii_upper(t, method) : NULL;
    route.settings = lii_api_settings(t, api);
    lii_api_import(t, &route);
    return route;
}

void lii_api_unsupported_protection(lii_api_route *route, const lii_node *at, const char *name)
{
    if (route->unsupported_protection)
        return;
    route->unsupported_protection = name;
    route->unsupported_at = at;
}

void lii_api_need_iam(const li_template *t, lii_api_route *route, const lii_node *at)
{
    if (lii_is_for_server(t) || lii_api_is_websocket(route))
        lii_api_unsupported_protection(route, at, "IAM authorization");
    else
        route->needs_iam = 1;
}

void lii_api_problem(lii_api_route *route, const lii_node *at, const char *problem)
{
    if (route->problem)
        return;
    route->problem = problem;
    route->problem_at = at;
    route->problem_remedy = "Change the route, or call its backend directly";
}

int lii_api_is_protected(const li_template *t, const lii_api_route *route)
{
    if (lii_api_is_opened(t))
        return 0;
    return route->authorizer || route->needs_key || route->needs_iam || route->unsupported_protection;
}

/* A block of YAML begins on the line after its key, but users look for the key. */
static lii_node find_place(const lii_api_route *route, const lii_node *node)
{
    lii_node at;

    if (route && route->file)
        at = *route->file;
    else if (route && (!node || !node->line))
        at = *route->at;
    else
        at = *node;
    if (at.key_line) {
        at.line = at.key_line;
        at.column = at.key_column;
    }
    return at;
}

void lii_api_warn(li_template *t, const lii_api_route *route, const lii_node *node, const char *text)
{
    lii_node at = find_place(route, node);

    lii_warn_at(t, &at, "%s", text);
}

void lii_api_warn_of_501(li_template *t, const lii_api_route *route, const lii_node *node, const char *effect,
                         const char *remedy)
{
    lii_node at = find_place(route, node);

    lii_diagnose(t, LII_DIAGNOSTIC_BLOCKING, &at, effect, remedy);
}

static const char *route_name(li_template *t, const lii_api_route *route)
{
    if (!route->method)
        return route->path;
    return lii_tree_format(&t->tree, "%s %s", route->method, route->path);
}

/* ---- authorizers */

/* A list, or a string with commas. */
static void put_list(li_template *t, lii_node *to, const char *key, const lii_node *given)
{
    const lii_node *each;
    const char *p;
    size_t n;

    for (each = lii_tree_first_child(given); each; each = each->next)
        if (lii_tree_is_scalar(each))
            lii_api_add_text(t, lii_api_child(t, to, key, LII_LIST), each->text);
    for (p = lii_tree_text_or(given, ""); *(p += strspn(p, ", ")); p += n) {
        n = strcspn(p, ", ");
        lii_api_add_text(t, lii_api_child(t, to, key, LII_LIST), lii_tree_copy(&t->tree, p, n));
    }
}

static void refuse_authorizer(li_template *t, lii_api_route *route, const char *which)
{
    lii_api_unsupported_protection(
        route, route->authorizer,
        lii_tree_format(&t->tree, "the authorizer \"%.100s\", %s,", route->authorizer_name, which));
}

static int is_identity_source(const char *source)
{
    static const char *const forms[] = { "method.request.header.",
                                         "method.request.querystring.",
                                         "route.request.header.",
                                         "route.request.querystring.",
                                         "$request.header.",
                                         "$request.querystring.",
                                         "stageVariables.",
                                         "$stageVariables.",
                                         "context.",
                                         "$context." };
    size_t i;

    for (i = 0; i < sizeof forms / sizeof *forms; i++)
        if (strncmp(source, forms[i], strlen(forms[i])) == 0)
            return source[strlen(forms[i])] && strlen(source) < 256;
    return 0;
}

/* Returns the authorizer's identity sources and validation expression as the options of a trigger. */
static lii_node *read_identity(li_template *t, lii_api_route *route, int has_token)
{
    lii_node *options = lii_tree_new(&t->tree, LII_MAP, NULL, route->at);
    const char *pattern = has_token ? lii_api_text(route->authorizer, "IdentityValidationExpression") : NULL;
    const lii_node *each;

    put_list(t, options, "identitySources", lii_api_get(route->authorizer, "IdentitySource"));
    if (has_token && !options->n)
        lii_api_add_text(t, lii_api_child(t, options, "identitySources", LII_LIST),
                         "method.request.header.Authorization");
    for (each = lii_tree_first_child(lii_tree_get(options, "identitySources")); each; each = each->next)
        if (!is_identity_source(each->text))
            refuse_authorizer(t, route,
                              lii_tree_format(&t->tree, "which has the identity source \"%.100s\"", each->text));
    if (pattern && !lii_api_is_pattern(pattern))
        refuse_authorizer(
            t, route,
            "whose validation expression uses a feature of Java's regular expressions that is not implemented");
    lii_tree_put_text(&t->tree, options, "identityValidation", pattern);
    return options;
}

/* arn:aws:cognito-idp:REGION:ACCOUNT:userpool/POOL issues tokens as https://cognito-idp.REGION.amazonaws.com/POOL. */
static const char *issuer_of_pool(li_template *t, const char *arn)
{
    const char *region = strstr(arn, ":cognito-idp:");
    const char *pool = strstr(arn, ":userpool/");

    if (!region || !pool)
        return arn;
    region += strlen(":cognito-idp:");
    return lii_tree_format(&t->tree, "https://cognito-idp.%.*s.amazonaws.com/%s", (int)strcspn(region, ":"), region,
                           pool + strlen(":userpool/"));
}

static void put_jwt(li_template *t, lii_api_route *route, lii_node *options)
{
    const lii_node *configuration = lii_api_get(route->authorizer, "JwtConfiguration");
    const lii_node *each;
    lii_node *identity = read_identity(t, route, 1);
    lii_node *jwt = lii_tree_new(&t->tree, LII_MAP, NULL, route->at);

    lii_tree_put_text(&t->tree, jwt, "identitySource", lii_tree_get(identity, "identitySources")->first->text);
    if (lii_api_text(configuration, "Issuer"))
        lii_api_add_text(t, lii_api_child(t, jwt, "issuers", LII_LIST), lii_api_text(configuration, "Issuer"));
    for (each = lii_tree_first_child(lii_api_get(route->authorizer, "ProviderARNs")); each; each = each->next)
        if (lii_tree_is_scalar(each))
            lii_api_add_text(t, lii_api_child(t, jwt, "issuers", LII_LIST), issuer_of_pool(t, each->text));
    put_list(t, jwt, "audience", lii_api_get(configuration, "Audience"));
    lii_tree_put_text(&t->tree, jwt, "audiencePattern", lii_tree_text(identity, "identityValidation"));
    put_list(t, jwt, "scopes", route->scopes);
    if (!lii_tree_get(jwt, "issuers"))
        refuse_authorizer(t, route, "which names no issuer and no user pool");
    if (!route->unsupported_protection)
        lii_tree_put(&t->tree, options, "jwt", jwt);
}

/* Each stack that imports an authorizer has a trigger of its own for it, and their IDs must differ within the API. */
static const char *name_imported(li_template *t, const char *id, unsigned number)
{
    const char *owner = lii_tree_format(&t->tree, "%s %u", t->namer->stack, number);

    return lii_tree_format(&t->tree, "%s.%08x", id, (unsigned)lii_fnv(LII_FNV_START, lii_slice(owner, LI_Z)));
}

/* Adds the authorizer's trigger for the first route that uses it, and returns its ID. */
static const char *add_authorizer(li_template *t, const lii_api_route *route, const lii_target *target,
                                  const lii_node *given)
{
    const char *qualifier = target->qualifier ? target->qualifier : "";
    const char *key = lii_tree_format(&t->tree, "%s %s:%s %s", route->authorizer_name, target->name, qualifier,
                                      lii_tree_json(&t->tree, given));
    lii_node *known = lii_api_child(t, route->settings, "authorizers", LII_MAP);
    lii_node *options;
    const char *id = lii_tree_text(known, key);
    const lii_node *each;

    if (id)
        return id;
    id = lii_tree_format(&t->tree, "%.*s", AUTHORIZER_ID_MAX, route->authorizer_name);
    if (route->has_imported_authorizer)
        id = name_imported(t, id, known->n + 1);
    else if (!id[0] || id[strspn(id, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-")] ||
             !lii_first(t, "authorizer %s %s", route->api, id))
        id = lii_tree_format(&t->tree, "authorizer.%u", known->n + 1);
    lii_tree_put_text(&t->tree, known, key, id);
    options = lii_trigger(t, route->owner, route->file ? route->file : route->authorizer, "apigw-authorizer", target);
    lii_call_note_role(t, lii_api_get_either(route->authorizer, "AuthorizerCredentials", "AuthorizerCredentialsArn"));
    lii_call_note_permission(t, lii_tree_get(route->authorizer, "HasSamPermission") != NULL);
    lii_tree_put_text(&t->tree, options, "authorizer", id);
    lii_tree_put_text(&t->tree, options, "apiId", route->api);
    for (each = given->first; each; each = each->next)
        lii_tree_put(&t->tree, options, each->key, each);
    return id;
}

static void put_lambda_authorizer(li_template *t, lii_api_route *route, int is_token, lii_node *options)
{
    const char *version = lii_api_text(route->authorizer, "AuthorizerPayloadFormatVersion");
    const char *ttl = lii_api_text(route->authorizer, "AuthorizerResultTtlInSeconds");
    lii_target target = lii_api_target(t, route, lii_api_get(route->authorizer, "AuthorizerUri"));
    int is_http = !lii_api_is_rest(route) && !lii_api_is_websocket(route);
    lii_node *given = read_identity(t, route, is_token);
    const char *format;

    if (!ttl && lii_api_is_rest(route))
        ttl = "300";
    else if (!ttl || lii_api_is_websocket(route) || !lii_has_only_digits(ttl))
        ttl = "0";
    if (is_token)
        format = "TOKEN";
    else if (!is_http)
        format = "REQUEST";
    else if (version && version[0] == '1')
        format = "1.0";
    else
        format = "2.0";
    lii_tree_put_text(&t->tree, given, "format", format);
    lii_tree_put(&t->tree, given, "ttl", lii_tree_new(&t->tree, LII_NUMBER, ttl, given));
    if (is_http && lii_api_is(lii_api_get(route->authorizer, "EnableSimpleResponses"), "true"))
        lii_tree_put(&t->tree, given, "simpleResponses", lii_tree_new(&t->tree, LII_BOOL, "true", given));
    if (!target.is_function)
        refuse_authorizer(t, route, "whose function is not in this template");
    if (!route->unsupported_protection)
        lii_tree_put_text(&t->tree, options, "authorizer", add_authorizer(t, route, &target, given));
}

/* AWS generates the value of a key that has none in the template. Here, such an API gets a fixed key, which works
 * only in an engine with stand-ins. */
static void put_keys(li_template *t, const lii_api_route *route, lii_node *options)
{
    const lii_node *source = lii_api_get(lii_tree_get(route->settings, "properties"), "ApiKeySourceType");
    lii_node *keys = lii_api_child(t, route->settings, "apiKeys", LII_LIST);

    if (keys->n == 0)
        lii_api_add_text(t, keys, lii_tree_format(&t->tree, LII_STAND_IN_KEY "%s", route->api));
    lii_tree_put(&t->tree, options, "apiKeys", keys);
    if (!source)
        source = lii_tree_get(lii_tree_get(route->settings, "body"), "x-amazon-apigateway-api-key-source");
    if (lii_api_is_rest(route) && lii_api_is(source, "AUTHORIZER"))
        lii_tree_put_text(&t->tree, options, "apiKeySource", "AUTHORIZER");
}

static void put_protection(li_template *t, lii_api_route *route, lii_node *options)
{
    const lii_node *type = lii_api_get_either(route->authorizer, "Type", "AuthorizerType");
    int is_rest = lii_api_is_rest(route);
    int is_http = !is_rest && !lii_api_is_websocket(route);

    if (route->needs_key && is_http)
        lii_api_unsupported_protection(route, route->at, "an API key on an HTTP API");
    if (route->unsupported_protection)
        return;
    if (route->needs_iam)
        lii_tree_put_text(&t->tree, options, "caller", "IAM");
    if (lii_api_is(type, "REQUEST") || (is_rest && lii_api_is(type, "TOKEN")))
        put_lambda_authorizer(t, route, lii_api_is(type, "TOKEN"), options);
    else if ((is_http && lii_api_is(type, "JWT")) || (is_rest && lii_api_is(type, "COGNITO_USER_POOLS")))
        put_jwt(t, route, options);
    else if (route->authorizer)
        refuse_authorizer(t, route, "whose type this kind of API does not have");
    if (route->needs_key && !route->unsupported_protection)
        put_keys(t, route, options);
}

/* ---- request validators */

void lii_api_require(li_template *t, lii_api_route *route, const char *name)
{
    static const char prefix[] = "method.request.";
    const char *location, *dot;

    if (strncmp(name, prefix, strlen(prefix)) != 0)
        return;
    location = name + strlen(prefix);
    if (strncmp(location, "header.", 7) != 0 && strncmp(location, "querystring.", 12) != 0)
        return; /* a route matches only if it has its path parameters */
    dot = strchr(location, '.');
    if (!route->required)
        route->required = lii_tree_new(&t->tree, LII_MAP, NULL, route->at);
    lii_api_add_text(
        t, lii_api_child(t, route->required, lii_tree_copy(&t->tree, location, (size_t)(dot - location)), LII_LIST),
        dot + 1);
}

void lii_api_use_schema(li_template *t, lii_api_route *route, const char *content_type, const lii_node *schema)
{
    if (!route->models)
        route->models = lii_tree_new(&t->tree, LII_MAP, NULL, route->at);
    if (schema)
        lii_tree_put(&t->tree, route->models, content_type, schema);
}

void lii_api_skip_check(li_template *t, lii_api_route *route, const lii_node *at, const char *check, const char *why)
{
    if (t->options.flags & LI_PRIVATE_TEMPLATE_KEEP_GOING) {
        lii_api_warn(t, route, at,
                     lii_tree_format(&t->tree, "%.*s, so %.200s is served without that %s", REASON_MAX, why,
                                     route_name(t, route), check));
    } else if (!route->problem) {
        lii_api_problem(route, at, why);
        route->problem_remedy = lii_tree_format(&t->tree, "To serve it without that %s, use --keep-going", check);
    }
}

/* Returns a schema that accepts any JSON. Without one, the model of $default would apply to its content type. */
static const lii_node *give_up_model(li_template *t, lii_api_route *route, const lii_node *at, const char *why)
{
    lii_api_skip_check(t, route, at, "model", why);
    return lii_tree_new(&t->tree, LII_MAP, NULL, route->at);
}

void lii_api_use_model(li_template *t, lii_api_route *route, const char *content_type, const lii_node *name)
{
    const lii_node *schema = lii_tree_get_named(lii_tree_get(route->settings, "models"), name);
    int is_built_in = lii_tree_is(name, "Empty") || lii_tree_is(name, "Error");

    if (!schema && route->validates_body && lii_tree_is_scalar(name) && !is_built_in)
        schema = give_up_model(t, route, name,
                               lii_tree_format(&t->tree, "the model \"%.100s\" is not in this template", name->text));
    if (schema)
        lii_api_use_schema(t, route, content_type, schema);
}

/* Adds the models to `used` that a schema names with $ref. */
static void find_references(li_template *t, const lii_node *schema, const lii_node *all, lii_node *used)
{
    static const char *const marks[] = { "/models/", "#/components/schemas/", "#/definitions/" };
    const char *ref = lii_tree_text(schema, "$ref");
    const char *name;
    const lii_node *each;
    size_t i;

    for (i = 0; ref && i < sizeof marks / sizeof *marks; i++) {
        name = strstr(ref, marks[i]);
        name = name ? lii_tree_copy(&t->tree, name + strlen(marks[i]), strcspn(name + strlen(marks[i]), "/#")) : NULL;
        if (name && lii_tree_get(all, name) && !lii_tree_get(used, name))
            lii_tree_put(&t->tree, used, name, lii_tree_get(all, name));
    }
    for (each = lii_tree_first_child(schema); each; each = each->next)
        find_references(t, each, all, used);
}

/* The models that a schema refers to, directly or through others. */
static lii_node *find_used_models(li_template *t, const lii_api_route *route, const lii_node *schema)
{
    const lii_node *all = lii_tree_get(route->settings, "models");
    lii_node *used = lii_tree_new(&t->tree, LII_MAP, NULL, route->at);

    find_references(t, schema, all, used);
    for (const lii_node *each = used->first; each; each = each->next) /* the list grows while it is read */
        find_references(t, each, all, used);
    return used;
}

/* Returns the model, or its replacement if it cannot be evaluated. */
static const lii_node *check_model(li_template *t, lii_api_route *route, const lii_node *model)
{
    const char *schema = lii_tree_json(&t->tree, model);
    const char *others = lii_tree_json(&t->tree, find_used_models(t, route, model));
    li_error err = LI_ERROR_INIT;

    if (li_json_schema_check(schema, strlen(schema), others, strlen(others), &err) == LI_OK)
        return model;
    return give_up_model(
        t, route, NULL,
        lii_tree_format(&t->tree, "the request model for %.100s cannot be used: %s", model->key, err.text));
}

static void put_validator(li_template *t, lii_api_route *route, lii_node *options)
{
    lii_node *models, *used;

    if (route->validates_parameters && route->required)
        lii_tree_put(&t->tree, options, "requiredParameters", route->required);
    if (!route->validates_body || !lii_api_is_given(route->models))
        return;
    models = lii_tree_new(&t->tree, LII_MAP, NULL, route->at);
    for (const lii_node *each = route->models->first; each; each = each->next)
        lii_tree_put(&t->tree, models, each->key, check_model(t, route, each));
    used = find_used_models(t, route, models);
    lii_tree_put(&t->tree, options, "requestModels", models);
    if (used->n > 0)
        lii_tree_put(&t->tree, options, "models", used);
}

/* ---- the call */

static void put_all(li_template *t, lii_node *options, const lii_node *members)
{
    const lii_node *each;

    for (each = members->first; each; each = each->next)
        lii_tree_put(&t->tree, options, each->key, each);
}

static void put_setting(li_template *t, const lii_api_route *route, lii_node *options, const char *name)
{
    if (lii_tree_get(route->settings, name))
        lii_tree_put(&t->tree, options, name, lii_tree_get(route->settings, name));
}

/* Why the route's protection keeps it from being served, or NULL. */
static const char *find_unsupported_protection(li_template *t, const lii_api_route *route)
{
    const lii_node *of_api = lii_tree_get(route->settings, "unsupported");
    const char *protection = of_api ? of_api->text : route->unsupported_protection;

    if (!protection || lii_api_is_opened(t))
        return NULL;
    return lii_tree_format(&t->tree, "%.*s is not supported", REASON_MAX, protection);
}

static void warn_if_not_served(li_template *t, const lii_api_route *route, const char *protection)
{
    const lii_node *of_api = lii_tree_get(route->settings, "unsupported");
    const char *remedy = "To serve it without protection, use --no-authorizers";
    const char *name = route_name(t, route);

    if (!lii_api_warns_of_protection(t))
        protection = NULL;
    if (protection && of_api)
        lii_api_warn_of_501(t, NULL, of_api,
                            lii_tree_format(&t->tree, "%s, so every route of the API responds with 501", protection),
                            remedy);
    else if (protection)
        lii_api_warn_of_501(t, route, route->unsupported_at,
                            lii_tree_format(&t->tree, "%s, so %.200s responds with 501", protection, name), remedy);
    else if (route->problem)
        lii_api_warn_of_501(
            t, route, route->problem_at,
            lii_tree_format(&t->tree, "%.*s, so %.200s responds with 501", REASON_MAX, route->problem, name),
            route->problem_remedy);
}

/* The message of the route's 501 response, or NULL if it is served. */
static const char *write_refusal(li_template *t, const lii_api_route *route, const char *protection)
{
    if (route->problem)
        return lii_tree_format(&t->tree, "This route is not served: %.*s.", REASON_MAX, route->problem);
    if (!protection)
        return NULL;
    return lii_tree_format(&t->tree, "This route is not served: %s.%s", protection,
                           lii_server_advice(t, " " LII_OPENING_ADVICE));
}

static lii_node *add_call(li_template *t, const lii_api_route *route)
{
    const lii_node *at = route->file ? route->file : route->at;
    lii_node *input;

    if (route->target.is_function)
        return lii_trigger(t, route->owner, at, route->kind, &route->target);
    input = lii_call_add(t, route->owner, at, "AddRoute");
    lii_tree_put_text(&t->tree, input, "Kind", route->kind);
    return lii_tree_put_map(&t->tree, input, "Options");
}

void lii_api_route_add(li_template *t, lii_api_route *route)
{
    lii_node *protection = lii_tree_new(&t->tree, LII_MAP, NULL, route->at);
    lii_node *backend = lii_tree_new(&t->tree, LII_MAP, NULL, route->at);
    lii_node *o;
    const char *unsupported;

    lii_api_integration(t, route, backend);
    if (!route->target.is_function && !lii_api_find(t, route->api) && !lii_tree_get(t->apis, route->api) &&
        !lii_tree_get(route->settings, "imported"))
        return; /* neither the API nor the backend belongs to this project */
    if (!lii_api_is_opened(t) && !lii_tree_get(route->settings, "unsupported"))
        put_protection(t, route, protection);
    if (lii_api_is_opened(t) && !lii_is_for_server(t) && !lii_api_is_websocket(route))
        lii_tree_put_text(&t->tree, protection, "caller", "ANY");
    if (lii_api_is_rest(route))
        put_validator(t, route, backend);
    unsupported = find_unsupported_protection(t, route);
    warn_if_not_served(t, route, unsupported);
    o = add_call(t, route);
    lii_call_note_role(t, lii_api_get_either(route->integration, "Credentials", "CredentialsArn"));
    if (!t->apis)
        t->apis = lii_tree_new(&t->tree, LII_MAP, NULL, NULL);
    if (!lii_tree_get(t->apis, route->api))
        lii_tree_put(&t->tree, t->apis, route->api, lii_tree_new(&t->tree, LII_TEXT, route->kind, route->at));
    lii_tree_put_text(&t->tree, o, "apiId", route->api);
    lii_tree_put_text(&t->tree, o, "stage", lii_api_stage(t, route->kind, route->api));
    if (lii_api_is_rest(route)) {
        lii_tree_put_text(&t->tree, o, "method", route->method);
        lii_tree_put_text(&t->tree, o, "path", route->path);
        put_setting(t, route, o, "binaryMediaTypes");
        put_setting(t, route, o, "gatewayResponses");
    } else {
        lii_tree_put_text(&t->tree, o, "routeKey", route_name(t, route));
    }
    put_setting(t, route, o, "stageVariables");
    put_all(t, o, protection);
    lii_tree_put_text(&t->tree, o, "unsupported", write_refusal(t, route, unsupported));
    if (!route->problem) /* a server with --no-authorizers needs it despite an unsupported protection */
        put_all(t, o, backend);
}
