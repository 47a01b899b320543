/* gateway.c - triggers that are routes of REST and HTTP APIs (TRG-86, 95, 102). */
#include "service/gateway.h"
#include "service/quotas.h"

#include <stdio.h>
#include <strings.h>

enum { SOURCE_MAX = 1024 };

/* ---- which route takes the request */

/* Method and path of a trigger: "METHOD /path", "$default", or the options method and path. */
static int takes(const li_trigger *t, const lii_http *h, uint64_t *rank)
{
    li_slice key = lii_option_text(t, "routeKey"), method = lii_option_text(t, "method"), path = lii_option_text(t, "path");
    li_slice asked = key.ptr ? h->path : lii_resource_path(h->path);
    const char *blank = key.ptr ? memchr(key.ptr, ' ', key.len) : NULL;
    int is_mine = lii_gateway_answers(t, h);

    *rank = key.ptr && is_mine ? UINT64_MAX : 0;
    if (key.ptr && (is_mine || !blank))
        return 1;                /* a preflight is for the whole API; $default: last of all */
    if (blank) {
        method = lii_slice(key.ptr, (size_t)(blank - key.ptr));
        path = lii_slice(blank + 1, key.len - method.len - 1);
    }
    if (!is_mine && !lii_slice_is(method, "ANY") && !lii_slice_equal(method, h->method))
        return 0;
    if (!lii_route_matches(path, asked, rank))
        return 0;
    *rank = *rank * 2 + 2 + (uint64_t)(is_mine || !lii_slice_is(method, "ANY"));
    return 1;
}

static int gateway_matches(const li_trigger *t, const lii_occurrence *o)
{
    const lii_http *h = o->state;
    uint64_t rank;

    return (h->api.len == 0 || lii_slice_equal(h->api, lii_option_text(t, "apiId"))) &&
           (h->stage.len == 0 || lii_slice_equal(h->stage, lii_option_text(t, "stage"))) && takes(t, h, &rank);
}

static int gateway_where(const lii_occurrence *o, li_slice *name)
{
    *name = ((const lii_http *)o->state)->api;
    return name->len > 0 ? LII_AT_PLACE : 0;
}

static int gateway_better(const li_trigger *a, const li_trigger *b, const lii_occurrence *o)
{
    uint64_t mine = 0, other = 0;

    takes(a, o->state, &mine);
    takes(b, o->state, &other);
    return mine > other;
}

static void fail_without_route(const lii_occurrence *o, lii_reaction *a, lii_gateway_error error)
{
    li_trigger *t = lii_gateway_any_route(o);

    lii_gateway_fail(t, o, a, error, NULL);
    if (t)
        lii_trigger_release(t);
}

static void rest_nobody(const lii_occurrence *o, lii_reaction *a)
{
    fail_without_route(o, a, LII_GATEWAY_NO_ROUTE);
}

static void http_api_nobody(const lii_occurrence *o, lii_reaction *a)
{
    (void)o;
    lii_gateway_message(a, 404, "nobody", "Not Found");
}

static li_status check_path(const li_trigger *t, const char *member, li_slice path, li_error *err)
{
    (void)t;
    if (path.len == 0 || path.ptr[0] != '/')
        return lii_option_wrong(member, err, "a path must begin with /");
    return LI_OK;
}

static int is_custom(const li_trigger *t)
{
    return lii_slice_is(lii_option_text(t, "integration"), "AWS");
}

static li_status rest_prepare(li_trigger *t, li_error *err)
{
    li_status status = check_path(t, "path", lii_option_text(t, "path"), err);

    t->is_foreign = is_custom(t);
    if (status == LI_OK)
        status = lii_gateway_jwt_prepare(t, err);
    if (status == LI_OK)
        status = lii_gateway_service_prepare(t, err);
    return status == LI_OK && is_custom(t) ? lii_custom_prepare(t, err) : status;
}

static void rest_build(const li_trigger *t, const lii_occurrence *o, lii_buf *event)
{
    const lii_http *h = o->state;

    if (t->is_direct)
        return;
    if (!is_custom(t))
        lii_http_v1(t, o, event);
    else if (h->mapped_body.len > 0)
        lii_buf_add(event, h->mapped_body.data, h->mapped_body.len);
    else
        lii_buf_add_z(event, "{}");
}

static void rest_tenant(const li_trigger *t, const lii_occurrence *o, lii_buf *out)
{
    static const char name[] = "\"integration.request.header.X-Amz-Tenant-Id\"";
    lii_gateway_scope scope = { .route = t, .request = o };
    lii_json_value key, expression;
    size_t at = 0;

    while (out->len == 0 && lii_json_next(lii_option_json(t, "requestParameters"), &at, &key, &expression))
        if (key.len == sizeof name - 1 && strncasecmp(key.ptr, name, key.len) == 0)
            lii_gateway_value_of(&scope, expression, out);
}

static void rest_answer(const li_trigger *t, const lii_occurrence *o, li_status status, const li_invoke_result *result,
                        lii_reaction *a)
{
    if ((status == LI_E_INVALID || status == LI_E_VALIDATION) &&
        (li_function_get_flags(t->engine, t->function.ptr, t->function.len) & LI_FUNCTION_PER_TENANT))
        lii_gateway_message(a, 400, "invalid", "The invoked function is enabled with tenancy configuration. Add a valid tenant ID in your request and try again.");
    else if (is_custom(t))
        lii_custom_answer(t, o, status, result, a);
    else
        lii_rest_answer(t, o, status, result, a);
}

/* As policies name a route: API/STAGE/METHOD/path, or $default, in any stage. */
static li_status set_route_arn(li_trigger *t, li_slice method, li_slice path, li_error *err)
{
    li_slice api = lii_option_text(t, "apiId");
    int n = snprintf(t->source_arn, sizeof t->source_arn, "arn:%s:execute-api:%s:%s:%.*s/*/%.*s%.*s", li_engine_get_partition(t->engine),
                     li_engine_get_region(t->engine), li_engine_get_account(t->engine), LII_TEXT(api), (int)method.len, method.ptr,
                     (int)path.len, path.len ? path.ptr : "");

    return n <= SOURCE_MAX ? LI_OK : lii_option_wrong("routeKey", err, "it makes the source ARN longer than %d bytes", (int)SOURCE_MAX);
}

static li_status http_api_prepare(li_trigger *t, li_error *err)
{
    li_slice key = lii_option_text(t, "routeKey"), path;
    const char *blank = memchr(key.ptr, ' ', key.len);
    li_status status = lii_gateway_jwt_prepare(t, err);

    if (status == LI_OK)
        status = lii_gateway_parameters_prepare(t, err);
    if (status != LI_OK)
        return status;
    if (lii_slice_is(key, "$default"))
        return set_route_arn(t, key, lii_slice(NULL, 0), err);
    if (!blank)
        return lii_option_wrong("routeKey", err, "it must be $default or METHOD /path");
    path = lii_slice(blank + 1, key.len - (size_t)(blank + 1 - key.ptr));
    status = check_path(t, "routeKey", path, err);
    return status == LI_OK ? set_route_arn(t, lii_slice(key.ptr, (size_t)(blank - key.ptr)), path, err) : status;
}

static void http_api_build(const li_trigger *t, const lii_occurrence *o, lii_buf *event)
{
    void (*build)(const li_trigger *, const lii_occurrence *, lii_buf *) =
        lii_slice_is(lii_option_text(t, "payloadFormat"), "1.0") ? lii_http_v1 : lii_http_v2;
    lii_occurrence mapped;

    if (t->is_direct)
        return;
    if (lii_option_json(t, "requestParameters").type == LII_JSON_NONE) {
        build(t, o, event);
        return;
    }
    event->status = lii_gateway_parameters_event(t, o, &mapped);
    if (event->status == LI_OK)
        build(t, &mapped, event);
    lii_http_forget(&mapped);
}

/* Before anybody is asked: what is too large (TRG-91, 111), and what the gateway answers itself. */
static int gateway_refuse(const lii_occurrence *o, lii_reaction *a)
{
    if (((const lii_http *)o->state)->body.len <= LII_QUOTA_GATEWAY_BODY)
        return lii_gateway_preflight(o, a);
    fail_without_route(o, a, LII_GATEWAY_TOO_LARGE);
    return 1;
}

static int is_direct(const li_trigger *t)
{
    return lii_http_is_unsupported(t) || lii_option_number(t, "mock") || lii_option_text(t, "uri").len > 0 ||
           lii_option_text(t, "integrationSubtype").len > 0;
}

static li_status direct(li_trigger *t, const lii_occurrence *o, li_slice event, lii_reaction *a, lii_direct_done done, void *user)
{
    if (lii_http_is_unsupported(t))
        return lii_http_unsupported(t, o, event, a, done, user);
    if (!lii_option_number(t, "mock"))
        return lii_gateway_service_call(t, o, a, done, user);
    lii_custom_mock(t, o, a);
    done(user, LI_OK);
    return LI_OK;
}

static void restart(lii_occurrence *o)
{
    lii_http *h = o->state;

    h->authorizer_type = NULL;
    h->iam = (lii_json_value){ NULL, 0, LII_JSON_NONE };
    lii_buf_clear(&h->authorizer);
    lii_buf_clear(&h->api_key);
    lii_buf_clear(&h->mapped_body);
    lii_buf_clear(&h->mapped_parameters);
    lii_buf_clear(&h->mapped_path);
    lii_buf_clear(&h->overrides);
}

static const lii_kind_code rest_code = { .restart = restart, .prepare = rest_prepare, .read = lii_http_read, .forget = lii_http_forget,
                                         .matches = gateway_matches, .where = gateway_where, .better = gateway_better, .build = rest_build,
                                         .answer = rest_answer, .nobody = rest_nobody, .refuse = gateway_refuse,
                                         .admit = lii_gateway_admit, .is_direct = is_direct, .direct = direct, .tenant = rest_tenant,
                                         .offer = lii_gateway_offer_locked, .guard = lii_gateway_guard_locked };
static const lii_kind_code http_api_code = { .restart = restart, .prepare = http_api_prepare, .read = lii_http_read,
                                             .forget = lii_http_forget, .matches = gateway_matches, .where = gateway_where,
                                             .better = gateway_better, .build = http_api_build,
                                             .answer = lii_http_api_answer, .nobody = http_api_nobody,
                                             .refuse = gateway_refuse, .admit = lii_gateway_admit, .is_direct = is_direct,
                                             .direct = direct, .offer = lii_gateway_offer_locked, .guard = lii_gateway_guard_locked };

#define JWT_FIELD(what)                                                                                                                  \
    { .name = "jwt", .label = what " authorizer", .type = LII_FIELD_JSON, .max = 20000,                                                  \
      .help = "{\"identitySource\", \"issuers\", \"audience\", \"audiencePattern\", \"scopes\"}; the token's signature is not verified, so the route responds with 501 except in tests and with --admin" }
#define CALLER_FIELD                                                                                                                     \
    { .name = "caller", .label = "Caller in tests", .type = LII_FIELD_ENUM, .choices = "IAM|ANY",                                        \
      .help = "with IAM, a request gets 403 unless its caller (li_http_caller_check) has an identity; with ANY, the function gets any "  \
          "caller's identity or claims unchecked" }
#define NON_PROXY .show_if = "integration=AWS"

static const lii_field rest_fields[] = {
    { .name = "apiId", .label = "API id", .flags = LII_FIELD_REQUIRED, .min = 1, .max = 64, .pattern = "[a-z0-9\\-]+" },
    { .name = "apiName", .label = "API name", .max = 1024 },
    { .name = "stage", .label = "Stage", .standard = "\"prod\"", .min = 1, .max = 128, .pattern = "[a-zA-Z0-9_\\-]+" },
    { .name = "path", .label = "Path", .standard = "\"/{proxy+}\"", .min = 1, .max = 1024,
      .help = "may contain {name} and {proxy+}", .pattern = ".+" },
    { .name = "method", .label = "Method", .type = LII_FIELD_ENUM, .standard = "\"ANY\"",
      .choices = "ANY|GET|POST|PUT|DELETE|PATCH|HEAD|OPTIONS" },
    { .name = "security", .label = "Security", .type = LII_FIELD_ENUM, .standard = "\"Open\"",
      .choices = "Open|IAM|API key", .help = "not enforced in tests and with --admin; elsewhere, a protection that cannot be checked responds with 501" },
    { .name = "timeout", .label = "Timeout (ms)", .type = LII_FIELD_INTEGER, .standard = LII_QUOTA_TEXT(LII_QUOTA_REST_MS),
      .min = 50, .max = LII_QUOTA_REST_RAISED_MS, .help = "more than " LII_QUOTA_TEXT(LII_QUOTA_REST_MS)
          " is allowed for Regional and private APIs only" },
    { .name = "integration", .label = "Integration", .type = LII_FIELD_ENUM, .standard = "\"AWS_PROXY\"",
      .choices = "AWS_PROXY|AWS", .help =
          "with AWS (non-proxy), the backend receives the mapped body, and the integration responses select the status code" },
    { .name = "responses", .label = "Responses", .type = LII_FIELD_LIST, .flags = LII_FIELD_JSON_LIST, .max = 50,
      .standard = "[{\"statusCode\":200}]", .show_if = "integration=AWS",
      .help = "{\"statusCode\", \"selectionPattern\", \"responseParameters\", \"responseTemplates\", \"contentHandling\"}; the pattern must "
          "match a function's whole errorMessage, or another backend's status code; the response without a pattern is the default" },
    { .name = "preflight", .label = "OPTIONS response", .type = LII_FIELD_KEYVALUE, .max = 20,
      .help = "response headers of the mock integration for OPTIONS at this path; for a list, the request's origin is returned if a later "
          "entry matches it, and otherwise the first entry" },
    { .name = "binaryMediaTypes", .label = "Binary media types", .type = LII_FIELD_LIST, .max = 100 },
    { .name = "stageVariables", .label = "Stage variables", .type = LII_FIELD_KEYVALUE, .max = 100 },
    LII_GATEWAY_PROTECTION_FIELDS,
    JWT_FIELD("Cognito"),
    CALLER_FIELD,
    LII_GATEWAY_KEYS_FIELD,
    { .name = "apiKeySource", .label = "API key source", .type = LII_FIELD_ENUM, .choices = "HEADER|AUTHORIZER",
      .help = "with AUTHORIZER, the key is the authorizer's usageIdentifierKey (default: HEADER)" },
    { .name = "requiredParameters", .label = "Required parameters", .type = LII_FIELD_KEYVALUE, .max = 3,
      .help = "lists of names under header, querystring and path" },
    { .name = "requestModels", .label = "Request models", .type = LII_FIELD_KEYVALUE, .max = 50,
      .help = "for each content type, or $default, the JSON Schema (draft 4) that the body must satisfy" },
    { .name = "models", .label = "Other models", .type = LII_FIELD_KEYVALUE, .help = "the schemas that $ref can name" },
    { .name = "gatewayResponses", .label = "Gateway responses", .type = LII_FIELD_KEYVALUE, .max = 50,
      .help = "for each response type, such as DEFAULT_4XX: {\"statusCode\", \"responseParameters\", \"responseTemplates\"}" },
    { .name = "responseTransferMode", .label = "Response transfer mode", .type = LII_FIELD_ENUM, .choices = "BUFFERED|STREAM",
      .show_if = "integration=AWS_PROXY" },
    { .name = "mock", .label = "Mock integration", .type = LII_FIELD_BOOL, NON_PROXY,
      .help = "the statusCode in the mapped request selects the integration response; the trigger needs no function" },
    { .name = "uri", .label = "AWS service", .max = 2048, NON_PROXY,
      .help = "arn:aws:apigateway:REGION:SERVICE:action/NAME or …:path/PATH; the trigger needs no function" },
    { .name = "integrationMethod", .label = "Service's HTTP method", .type = LII_FIELD_ENUM, .standard = "\"POST\"", NON_PROXY,
      .choices = "ANY|GET|POST|PUT|DELETE|PATCH|HEAD|OPTIONS" },
    { .name = "requestParameters", .label = "Request parameters", .type = LII_FIELD_KEYVALUE, .max = 100,
      .help = "maps integration.request.header.NAME, .querystring.NAME and .path.NAME to expressions; a proxy integration uses only the "
          "header X-Amz-Tenant-Id" },
    { .name = "requestTemplates", .label = "Request templates", .type = LII_FIELD_KEYVALUE, .max = 50, NON_PROXY,
      .help = "a mapping template (VTL) for each content type" },
    { .name = "passthroughBehavior", .label = "Passthrough", .type = LII_FIELD_ENUM, .choices = "WHEN_NO_MATCH|WHEN_NO_TEMPLATES|NEVER",
      NON_PROXY },
    { .name = "contentHandling", .label = "Content handling", .type = LII_FIELD_ENUM, .choices = "CONVERT_TO_TEXT|CONVERT_TO_BINARY", NON_PROXY },
    { .name = NULL }
};
const lii_trigger_kind lii_apigw_rest_kind = {
    .name = "apigw-rest",
    .label = "API Gateway REST",
    .principal = "apigateway.amazonaws.com",
    .source_arn = "arn:${@partition}:execute-api:${@region}:${@account}:${$apiId}/${$stage}/${$method}${$path}",
    .type = LI_REQUEST_RESPONSE,
    .flags = LII_KIND_ONE,
    .answer_ms = LII_QUOTA_REST_MS,
    .retries = "none; the client must retry",
    .fields = rest_fields,
    .members = LII_HTTP_MEMBERS,
    .place = "apiId",
    .same = "apiId stage method path",
    .same_max = 1,
    .shape = "resource:s! path:s! httpMethod:s! headers:oz requestContext.stage:s requestContext.requestId:s body:sz",
    .options_example = "{\"apiId\":\"example\"}",
    .example = "{\"method\":\"POST\",\"target\":\"/path/to/resource?foo=bar\",\"headers\":{\"Content-Type\":\"application/json\"},"
               "\"body\":\"{\\\"test\\\":\\\"body\\\"}\"}",
    .code = &rest_code,
};

static const lii_field http_api_fields[] = {
    { .name = "apiId", .label = "API id", .flags = LII_FIELD_REQUIRED, .min = 1, .max = 64, .pattern = "[a-z0-9\\-]+" },
    { .name = "apiName", .label = "API name", .max = 1024 },
    { .name = "stage", .label = "Stage", .standard = "\"$default\"", .min = 1, .max = 128, .pattern = LII_NAME },
    { .name = "routeKey", .label = "Route", .standard = "\"$default\"", .min = 1, .max = 1100,
      .help = "$default, or METHOD /path with {name} and {proxy+}", .pattern = ".+" },
    { .name = "security", .label = "Security", .type = LII_FIELD_ENUM, .standard = "\"Open\"", .choices = "Open|IAM|JWT",
      .help = "not enforced in tests and with --admin; elsewhere, a protection that cannot be checked responds with 501" },
    { .name = "payloadFormat", .label = "Payload format", .type = LII_FIELD_ENUM, .standard = "\"2.0\"",
      .choices = "1.0|2.0" },
    { .name = "timeout", .label = "Timeout (ms)", .type = LII_FIELD_INTEGER, .standard = LII_QUOTA_TEXT(LII_QUOTA_HTTP_API_MS),
      .min = 50, .max = LII_QUOTA_HTTP_API_MS },
    { .name = "cors", .label = "CORS", .type = LII_FIELD_JSON, .max = 20000,
      .help = "applies to the whole API, in the format of a function URL: {\"AllowOrigins\":[\"*\"]}" },
    { .name = "stageVariables", .label = "Stage variables", .type = LII_FIELD_KEYVALUE, .max = 100 },
    LII_GATEWAY_PROTECTION_FIELDS,
    JWT_FIELD("JWT"),
    CALLER_FIELD,
    { .name = "integrationSubtype", .label = "AWS service", .type = LII_FIELD_ENUM,
      .choices = "SQS-SendMessage|SQS-ReceiveMessage|SQS-DeleteMessage|SQS-PurgeQueue|EventBridge-PutEvents|Kinesis-PutRecord",
      .help = "the operation that the route calls; the trigger needs no function" },
    { .name = "requestParameters", .label = "Request parameters", .type = LII_FIELD_KEYVALUE, .max = 100,
      .help = "the parameters of that operation, such as {\"MessageBody\":\"$request.body\"}; for a function, parameter mappings such as "
          "{\"overwrite:header.X-Id\":\"$context.requestId\"}" },
    { .name = "responseParameters", .label = "Response parameters", .type = LII_FIELD_KEYVALUE, .max = 100,
      .help = "parameter mappings for each status code, such as {\"500\":{\"overwrite:statuscode\":\"403\"}}" },
    { .name = NULL }
};
const lii_trigger_kind lii_apigw_http_kind = {
    .name = "apigw-http",
    .label = "API Gateway HTTP",
    .principal = "apigateway.amazonaws.com",
    .source_arn = "",
    .type = LI_REQUEST_RESPONSE,
    .flags = LII_KIND_ONE,
    .answer_ms = LII_QUOTA_HTTP_API_MS,
    .retries = "none; the client must retry",
    .fields = http_api_fields,
    .members = LII_HTTP_MEMBERS,
    .place = "apiId",
    .same = "apiId stage routeKey",
    .same_max = 1,
    .shape = "version:s! requestContext:o! rawPath:s path:s headers:o isBase64Encoded:b body:sz",
    .options_example = "{\"apiId\":\"example\"}",
    .example = "{\"method\":\"POST\",\"target\":\"/path/to/resource?parameter1=value1\",\"headers\":{\"Content-Type\":"
               "\"application/json\",\"Cookie\":\"cookie1=a; cookie2=b\"},\"body\":\"{\\\"test\\\":\\\"body\\\"}\"}",
    .code = &http_api_code,
};
