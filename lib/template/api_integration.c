/* api_integration.c - writes the options of a route's trigger that describe its integration: a Lambda proxy, a
 * non-proxy function, a mock, or an AWS service. Any other integration is a problem of the route, which then responds
 * with 501. */
#include <lambdainvoke/services.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "base/regex.h"
#include "template/api.h"

enum { PATTERN_MAX = 512 }; /* as in lib/service/gateway_custom.c */

/* CloudFormation has a prefix in some names: "IntegrationType", "IntegrationUri", "IntegrationHttpMethod" and
 * "IntegrationResponses". */
static const lii_node *get(li_template *t, const lii_api_route *route, const char *name)
{
    const lii_node *node = lii_api_get(route->integration, name);

    if (node)
        return node;
    return lii_api_get(route->integration, lii_tree_format(&t->tree, "Integration%s", name));
}

/* API Gateway itself replaces stage variables in a URI. NULL: another name. */
static const char *variable(const lii_api_route *route, const char *name)
{
    const char *value;

    if (strncmp(name, "stageVariables.", 15) != 0)
        return NULL;
    value = lii_tree_text(lii_tree_get(route->settings, "stageVariables"), name + 15);
    return value ? value : "";
}

static const char *with_variables(li_template *t, const lii_api_route *route, const char *text)
{
    const char *done = "";
    const char *begin, *end, *value;

    while ((begin = strstr(text, "${")) != NULL && (end = strchr(begin, '}')) != NULL) {
        value = variable(route, lii_tree_copy(&t->tree, begin + 2, (size_t)(end - begin) - 2));
        if (value)
            done = lii_tree_format(&t->tree, "%s%.*s%s", done, (int)(begin - text), text, value);
        else
            done = lii_tree_format(&t->tree, "%s%.*s", done, (int)(end + 1 - text), text);
        text = end + 1;
    }
    if (!done[0])
        return text;
    return lii_tree_format(&t->tree, "%s%s", done, text);
}

lii_target lii_api_target(li_template *t, const lii_api_route *route, const lii_node *uri)
{
    lii_node *expanded;

    if (!lii_tree_is_scalar(uri))
        return lii_target_read(t, NULL);
    expanded = lii_tree_new(&t->tree, LII_TEXT, with_variables(t, route, uri->text), uri);
    expanded->is_unknown = uri->is_unknown;
    return lii_target_read(t, expanded);
}

int lii_api_is_pattern(const char *pattern)
{
    return strlen(pattern) <= PATTERN_MAX &&
           lii_regex_test(&lii_malloc_allocator, lii_slice(pattern, LI_Z), LII_S("")) >= 0;
}

static void unsupported(li_template *t, lii_api_route *route, const lii_node *at, const char *feature)
{
    lii_api_problem(route, at, lii_tree_format(&t->tree, "%s is not supported", feature));
}

/* ---- non-proxy integrations of REST APIs */

static void check_template(li_template *t, lii_api_route *route, const lii_node *template)
{
    li_error err = LI_ERROR_INIT;

    if (lii_tree_is_scalar(template) && li_vtl_check(template->text, strlen(template->text), &err) != LI_OK)
        lii_api_problem(
            route, template,
            lii_tree_format(&t->tree, "the mapping template for %.100s cannot be used: %s", template->key, err.text));
}

static void put_templates(li_template *t, lii_api_route *route, lii_node *to, const char *key,
                          const lii_node *templates)
{
    const lii_node *each;

    for (each = lii_tree_first_member(templates); each; each = each->next)
        check_template(t, route, each);
    lii_api_put_texts(t, to, key, "", templates);
}

static void put_upper(li_template *t, lii_node *to, const char *key, const lii_node *value)
{
    if (lii_tree_is_scalar(value))
        lii_tree_put_text(&t->tree, to, key, lii_upper(t, value->text));
}

/* CloudFormation has a list of responses. OpenAPI has a map whose keys are the patterns. As on AWS, a status code has
 * one response. */
static void put_responses(li_template *t, lii_api_route *route, lii_node *options)
{
    const lii_node *all = get(t, route, "Responses");
    const lii_node *each;
    lii_node *list = lii_api_child(t, options, "responses", LII_LIST);
    lii_node *seen = lii_tree_new(&t->tree, LII_MAP, NULL, NULL);
    lii_node *response;
    const char *pattern, *status;

    for (each = lii_tree_first_child(all); each; each = each->next) {
        if (lii_tree_is_list(all))
            pattern = lii_api_text(each, "SelectionPattern");
        else if (strcmp(each->key, "default") == 0)
            pattern = NULL;
        else
            pattern = each->key;
        status = lii_api_text(each, "StatusCode");
        if (!status || strlen(status) != 3 || strtol(status, NULL, 10) < 100 || strtol(status, NULL, 10) > 599)
            lii_api_problem(route, each, "an integration response must have a status code from 100 to 599");
        else if (pattern && !lii_api_is_pattern(pattern))
            unsupported(t, route, each, lii_tree_format(&t->tree, "the selection pattern \"%.100s\"", pattern));
        if (!status || lii_tree_get(seen, status) || (!pattern && lii_tree_get(seen, "default")))
            continue;
        lii_tree_put_text(&t->tree, seen, status, "");
        lii_tree_put_text(&t->tree, seen, "default", pattern ? NULL : "");
        response = lii_tree_add(&t->tree, list, lii_tree_new(&t->tree, LII_MAP, NULL, each));
        lii_tree_put_text(&t->tree, response, "statusCode", status);
        lii_tree_put_text(&t->tree, response, "selectionPattern", pattern);
        lii_api_put_texts(t, response, "responseParameters", "", lii_api_get(each, "ResponseParameters"));
        put_templates(t, route, response, "responseTemplates", lii_api_get(each, "ResponseTemplates"));
        put_upper(t, response, "contentHandling", lii_api_get(each, "ContentHandling"));
    }
}

/* Returns 1 for arn:aws:apigateway:REGION:SERVICE:action/… or …:path/… */
static int is_service_uri(const char *uri)
{
    const char *service = strncmp(uri, "arn:", 4) == 0 ? strstr(uri, ":apigateway:") : NULL;

    service = service ? strchr(service + strlen(":apigateway:"), ':') : NULL;
    if (!service || strncmp(service, ":lambda:", 8) == 0)
        return 0;
    service += 1 + strspn(service + 1, "abcdefghijklmnopqrstuvwxyz0123456789-");
    return strncmp(service, ":action/", 8) == 0 || strncmp(service, ":path/", 6) == 0;
}

static void put_non_proxy(li_template *t, lii_api_route *route, lii_node *options, int is_mock, const lii_node *uri)
{
    lii_tree_put_text(&t->tree, options, "integration", "AWS");
    if (is_mock) {
        lii_tree_put(&t->tree, options, "mock", lii_tree_new(&t->tree, LII_BOOL, "true", options));
    } else if (!route->target.is_function) {
        lii_tree_put_text(&t->tree, options, "uri", with_variables(t, route, uri->text));
        put_upper(t, options, "integrationMethod", get(t, route, "HttpMethod"));
    }
    lii_api_put_texts(t, options, "requestParameters", "", get(t, route, "RequestParameters"));
    put_templates(t, route, options, "requestTemplates", get(t, route, "RequestTemplates"));
    put_upper(t, options, "passthroughBehavior", get(t, route, "PassthroughBehavior"));
    put_upper(t, options, "contentHandling", get(t, route, "ContentHandling"));
    put_responses(t, route, options);
}

/* ---- non-proxy integrations of WebSocket APIs */

static int depends_on_message(const char *expression)
{
    return strstr(expression, "request.") || strstr(expression, "context.") || strstr(expression, "stageVariables.") ||
           strstr(expression, "integration.");
}

/* Chooses the template that a constant selection expression names. Without an expression, a message counts as
 * application/json. */
static void put_selected_template(li_template *t, lii_api_route *route, lii_node *options, const char *option,
                                  const lii_node *owner, const char *key)
{
    const lii_node *expression = lii_api_get(owner, "TemplateSelectionExpression");
    const lii_node *templates = lii_api_get(owner, key);
    const lii_node *template;
    const char *name = lii_tree_text_or(expression, "application/json");

    if (name[0] == '\\')
        name++;
    template = lii_tree_get(templates, name);
    if (!template)
        template = lii_tree_get(templates, "$default");
    if (templates && depends_on_message(name) && (templates->n > 1 || !template))
        unsupported(t, route, expression, "a template selection expression that depends on the message");
    if (!lii_api_is_given(template))
        return;
    check_template(t, route, template);
    lii_tree_put_text(&t->tree, options, option, lii_tree_text_or_json(&t->tree, template));
}

static void put_websocket_non_proxy(li_template *t, lii_api_route *route, lii_node *options, int is_mock)
{
    lii_tree_put(&t->tree, options, is_mock ? "mock" : "nonProxy", lii_tree_new(&t->tree, LII_BOOL, "true", options));
    if (!is_mock)
        put_selected_template(t, route, options, "requestTemplate", route->integration, "RequestTemplates");
    if (!route->has_route_response || !lii_tree_first_child(route->responses) || strcmp(route->path, "$connect") == 0)
        return;
    if (route->responses->n > 1)
        unsupported(t, route, route->responses->last, "more than one integration response in a WebSocket API");
    put_selected_template(t, route, options, "responseTemplate", route->responses->first, "ResponseTemplates");
}

/* ---- the other integrations */

static void put_subtype(li_template *t, lii_api_route *route, lii_node *options, const lii_node *subtype)
{
    static const char known[] =
        " SQS-SendMessage SQS-ReceiveMessage SQS-DeleteMessage SQS-PurgeQueue EventBridge-PutEvents Kinesis-PutRecord ";
    const char *name = lii_tree_text_or(subtype, "");

    if (strchr(name, ' ') || !strstr(known, lii_tree_format(&t->tree, " %s ", name)))
        unsupported(t, route, subtype, lii_tree_format(&t->tree, "an integration of the subtype \"%.100s\"", name));
    lii_tree_put_text(&t->tree, options, "integrationSubtype", name);
    lii_api_put_texts(t, options, "requestParameters", "", get(t, route, "RequestParameters"));
}

static void put_proxy(li_template *t, lii_api_route *route, lii_node *options)
{
    const lii_node *version = get(t, route, "PayloadFormatVersion");
    const lii_node *mode = get(t, route, "ResponseTransferMode");

    if (lii_api_is_rest(route) && (lii_api_is(mode, "STREAM") || lii_api_is(mode, "RESPONSE_STREAM")))
        lii_tree_put_text(&t->tree, options, "responseTransferMode", "STREAM");
    if (lii_api_is_websocket(route))
        return;
    if (!lii_api_is_rest(route) && lii_tree_is_scalar(version) && version->text[0] == '1')
        lii_tree_put_text(&t->tree, options, "payloadFormat", "1.0");
    lii_api_put_texts(t, options, "requestParameters", "", get(t, route, "RequestParameters"));
}

/* For each status code, OpenAPI has a map. CloudFormation has that, or a list of Destination and Source. */
static void put_response_parameters(li_template *t, const lii_api_route *route, lii_node *options)
{
    const lii_node *code, *list, *each;

    for (code = lii_tree_first_member(get(t, route, "ResponseParameters")); code; code = code->next) {
        lii_node *all = lii_api_child(t, options, "responseParameters", LII_MAP);

        list = lii_tree_is_list(code) ? code : lii_tree_get(code, "ResponseParameters");
        if (!list)
            lii_api_put_texts(t, all, code->key, "", code);
        for (each = lii_tree_first_child(list); each; each = each->next)
            if (lii_api_text(each, "Destination"))
                lii_tree_put_text(&t->tree, lii_api_child(t, all, code->key, LII_MAP),
                                  lii_api_text(each, "Destination"), lii_tree_text_or(lii_api_get(each, "Source"), ""));
    }
}

static void put_timeout(li_template *t, const lii_api_route *route, lii_node *options)
{
    const lii_node *timeout = get(t, route, "TimeoutInMillis");
    lii_kind kind;

    if (!lii_tree_is_scalar(timeout) || timeout->is_unknown)
        return;
    if (lii_tree_get(options, "responseTransferMode")) {
        lii_api_warn(
            t, route, timeout,
            "the integration timeout is not enforced for a streamed response; only the function's timeout applies");
        return;
    }
    kind = lii_has_only_digits(timeout->text) ? LII_NUMBER : LII_TEXT;
    lii_tree_put(&t->tree, options, "timeout", lii_tree_new(&t->tree, kind, timeout->text, timeout));
}

/* Whether an integration of the type AWS calls a function of the project, or a service that is supported. */
static int has_known_backend(li_template *t, const lii_api_route *route, const lii_node *uri)
{
    if (route->target.is_function)
        return 1;
    return lii_tree_is_scalar(uri) && is_service_uri(with_variables(t, route, uri->text));
}

static void refuse_integration_type(li_template *t, lii_api_route *route, const lii_node *type)
{
    const char *detail = "";

    if (lii_api_is_websocket(route) && lii_api_is(type, "AWS"))
        detail = " with a service in a WebSocket API";
    unsupported(
        t, route, type,
        lii_tree_format(&t->tree, "an integration of the type \"%.100s\"%s", lii_tree_text_or(type, ""), detail));
}

void lii_api_integration(li_template *t, lii_api_route *route, lii_node *options)
{
    const lii_node *type = get(t, route, "Type");
    const lii_node *uri = get(t, route, "Uri");
    const lii_node *subtype = lii_api_get(route->integration, "IntegrationSubtype");
    int is_rest = lii_api_is_rest(route);
    int is_websocket = lii_api_is_websocket(route);
    int is_mock = lii_api_is(type, "MOCK");
    int is_proxy = !type || lii_api_is(type, "AWS_PROXY");
    int is_aws = is_rest && lii_api_is(type, "AWS");
    const lii_node *backend = uri ? uri : route->integration;
    int is_non_proxy_function;

    if (!route->target.is_function && !is_mock)
        route->target = lii_api_target(t, route, uri);
    is_non_proxy_function = lii_api_is(type, "AWS") && route->target.is_function;
    if (is_websocket && (is_mock || !route->integration || is_non_proxy_function))
        put_websocket_non_proxy(t, route, options, !route->target.is_function);
    else if (!route->integration)
        lii_api_problem(route, route->at, "the route has no integration in this template");
    else if (is_proxy && subtype && !is_rest && !is_websocket)
        put_subtype(t, route, options, subtype);
    else if (is_proxy && route->target.is_function)
        put_proxy(t, route, options);
    else if ((is_rest && is_mock) || (is_aws && has_known_backend(t, route, uri)))
        put_non_proxy(t, route, options, is_mock, uri);
    else if (is_proxy || is_aws)
        lii_api_problem(route, backend, "the integration's backend is not a function of this template");
    else
        refuse_integration_type(t, route, type);
    if (!is_rest && !is_websocket)
        put_response_parameters(t, route, options);
    if (route->has_route_response)
        lii_tree_put(&t->tree, options, "routeResponse", lii_tree_new(&t->tree, LII_BOOL, "true", options));
    put_timeout(t, route, options);
}
