/* gateway_error.c - the error responses that API Gateway generates itself. A REST API can customize them with gateway
 * responses. */
#include <stdio.h>

#include "base/log.h"
#include "base/private.h"
#include "service/gateway.h"

#define INTERNAL "Internal server error"
#define NOT_AUTHORIZED "User is not authorized to access this resource "

static const struct error {
    const char *type; /* of the gateway response; NULL: only DEFAULT_4XX or DEFAULT_5XX applies */
    int32_t status;
    const char *verdict;
    const char *exception;  /* x-amzn-ErrorType; NULL: none */
    const char *message;    /* NULL: null */
    const char *body_start; /* API Gateway's spelling varies; NULL: {"message": */
} errors[] = {
    [LII_GATEWAY_NO_ROUTE] = { "MISSING_AUTHENTICATION_TOKEN", 403, "nobody", "MissingAuthenticationTokenException",
                               "Missing Authentication Token", NULL },
    [LII_GATEWAY_NOT_SIGNED] = { "MISSING_AUTHENTICATION_TOKEN", 403, "unauthorized",
                                 "MissingAuthenticationTokenException", "Missing Authentication Token", NULL },
    [LII_GATEWAY_TOO_LARGE] = { "REQUEST_TOO_LARGE", 413, "too-large", NULL, "Request Too Long", NULL },
    [LII_GATEWAY_UNAUTHORIZED] = { "UNAUTHORIZED", 401, "unauthorized", "UnauthorizedException", "Unauthorized", NULL },
    [LII_GATEWAY_TOKEN_EXPIRED] = { "UNAUTHORIZED", 401, "unauthorized", "UnauthorizedException",
                                    "The incoming token has expired", NULL },
    [LII_GATEWAY_DENIED] = { "ACCESS_DENIED", 403, "deny", "AccessDeniedException",
                             NOT_AUTHORIZED "with an explicit deny in an identity-based policy", "{\"Message\":" },
    [LII_GATEWAY_NOT_ALLOWED] = { "ACCESS_DENIED", 403, "deny", "AccessDeniedException",
                                  NOT_AUTHORIZED
                                  "because no identity-based policy allows the execute-api:Invoke action",
                                  "{\"Message\":" },
    [LII_GATEWAY_AUTHORIZER_FAILED] = { "AUTHORIZER_FAILURE", 500, "authorizer-error",
                                        "AuthorizerConfigurationException", NULL, NULL },
    [LII_GATEWAY_AUTHORIZER_INVALID] = { "AUTHORIZER_CONFIGURATION_ERROR", 500, "authorizer-error",
                                         "AuthorizerConfigurationException", NULL, NULL },
    [LII_GATEWAY_INVALID_KEY] = { "INVALID_API_KEY", 403, "invalid-key", "ForbiddenException", "Forbidden", NULL },
    [LII_GATEWAY_BAD_PARAMETERS] = { "BAD_REQUEST_PARAMETERS", 400, "invalid", "BadRequestException",
                                     "Missing required request parameters: ", "{\"message\": " },
    [LII_GATEWAY_BAD_BODY] = { "BAD_REQUEST_BODY", 400, "invalid", "BadRequestException", "Invalid request body",
                               "{\"message\": " },
    [LII_GATEWAY_NOT_JSON] = { NULL, 400, "malformed", NULL, "Could not parse request body into json", NULL },
    [LII_GATEWAY_MEDIA_TYPE] = { "UNSUPPORTED_MEDIA_TYPE", 415, "invalid", "BadRequestException",
                                 "Unsupported Media Type", "{\"message\": " },
    [LII_GATEWAY_TIMEOUT] = { "INTEGRATION_TIMEOUT", 504, "timeout", NULL, "Endpoint request timed out", NULL },
    [LII_GATEWAY_REFUSED] = { "API_CONFIGURATION_ERROR", 500, "refused", "InternalServerErrorException", INTERNAL,
                              NULL },
    [LII_GATEWAY_UNMAPPED] = { "API_CONFIGURATION_ERROR", 500, "unmapped", "InternalServerErrorException", INTERNAL,
                               NULL },
    [LII_GATEWAY_FUNCTION_ERROR] = { NULL, 502, "function-error", "InternalServerErrorException", INTERNAL, NULL },
    [LII_GATEWAY_MALFORMED] = { NULL, 502, "malformed", "InternalServerErrorException", INTERNAL, NULL },
    [LII_GATEWAY_UNDECODABLE] = { NULL, 500, "malformed", "InternalServerErrorException", INTERNAL, NULL },
};

void lii_gateway_log(const li_trigger *t, const lii_occurrence *o, const char *what, const char *why)
{
    const lii_http *h = o->state;

    lii_log(lii_trigger_failure_logger(t), LI_LOG_ERROR, "%s: %.*s %.*s: %s: %s", lii_trigger_label(t),
            LII_TEXT(h->method), LII_TEXT(lii_http_route_path(t)), what, why);
}

static const char *default_type_of(const struct error *e)
{
    if (e->status < 500)
        return "DEFAULT_4XX";
    return "DEFAULT_5XX";
}

/* The JSON of $context.error. */
static void write_error(lii_buf *out, const struct error *e, li_slice quoted, const char *validation)
{
    const char *type = e->type ? e->type : default_type_of(e);
    lii_json_writer w;

    lii_json_begin(&w, out);
    lii_json_open(&w, '{');
    lii_json_member_raw(&w, "message", quoted.ptr, quoted.len);
    lii_json_member_string(&w, "messageString", quoted.ptr, quoted.len);
    lii_json_member_string(&w, "responseType", type, LI_Z);
    lii_json_key(&w, "validationErrorString");
    lii_buf_add_byte(out, '"');
    if (validation) { /* API Gateway escapes it, so that a template can put it between quotes. */
        lii_buf escaped;

        lii_buf_init(&escaped, out->allocator);
        lii_json_escape(&escaped, validation, strlen(validation));
        lii_json_escape(out, escaped.data, escaped.len);
        lii_buf_fini(&escaped);
    }
    lii_buf_add_z(out, "\"}");
}

static void customize(const lii_gateway_scope *scope, lii_json_value response, lii_reaction *a)
{
    lii_json_value type;
    lii_json_value template =
        lii_gateway_response_template(lii_json_field(response, "responseTemplates"), scope->request->state, &type);
    int64_t status;
    lii_buf text;

    if (lii_http_status(lii_json_field(response, "statusCode"), &status))
        a->status = (int32_t)status;
    lii_buf_init(&text, a->body.allocator);
    if (template.type == LII_JSON_STRING) {
        lii_gateway_text(type, &text);
        lii_http_set_header(a, LII_S("content-type"), lii_buf_slice(&text));
        text.len = 0;
        lii_gateway_text(template, &text);
        lii_buf_clear(&a->body);
        lii_gateway_substitute(scope, lii_buf_slice(&text), &a->body);
    }
    if (text.status != LI_OK)
        a->body.status = text.status;
    lii_buf_fini(&text);
    lii_gateway_map_headers(scope, lii_json_field(response, "responseParameters"), a);
}

static void fail_http_api(const li_trigger *t, const lii_occurrence *o, lii_reaction *a, const struct error *e)
{
    const char *message = e->message;

    if (e->status == 403)
        message = "Forbidden";
    else if (e->status == 500)
        message = "Internal Server Error";
    lii_gateway_message(a, e->status, e->verdict, message);
    lii_gateway_cors(t, o, a);
}

void lii_gateway_fail(const li_trigger *t, const lii_occurrence *o, lii_reaction *a, lii_gateway_error error,
                      const char *detail)
{
    const struct error *e = &errors[error];
    lii_gateway_scope scope = { t, o, NULL, { NULL, 0 } };
    lii_json_value all;
    lii_json_value response = { NULL, 0, LII_JSON_NONE };
    size_t start;
    lii_buf json;

    if (t && lii_gateway_is_http(t)) {
        fail_http_api(t, o, a, e);
        return;
    }
    lii_gateway_message(a, e->status, e->verdict, "");
    if (e->exception)
        lii_reaction_header(a, "x-amzn-ErrorType", e->exception, LI_Z);
    lii_reaction_body(a, e->body_start ? e->body_start : "{\"message\":", LI_Z);
    start = a->body.len;
    if (e->message) {
        lii_buf_addf(&a->body, "\"%s", e->message);
        if (error == LII_GATEWAY_BAD_PARAMETERS)
            lii_json_escape(&a->body, detail, strlen(detail));
        lii_buf_add_z(&a->body, "\"}");
    } else {
        lii_buf_add_z(&a->body, "null}");
    }
    if (!t || a->body.status != LI_OK)
        return;
    all = lii_option_json(t, "gatewayResponses");
    if (e->type)
        response = lii_json_field(all, e->type);
    if (response.type != LII_JSON_OBJECT)
        response = lii_json_field(all, default_type_of(e));
    if (response.type != LII_JSON_OBJECT)
        return;
    lii_buf_init(&json, a->body.allocator);
    if (error != LII_GATEWAY_BAD_BODY)
        detail = NULL;
    write_error(&json, e, lii_piece(a->body.data + start, a->body.len - start - 1), detail);
    scope.error = lii_buf_slice(&json);
    customize(&scope, response, a);
    lii_buf_fini(&json);
}

void lii_gateway_message(lii_reaction *a, int32_t status, const char *verdict, const char *text)
{
    a->status = status;
    a->verdict = verdict;
    a->n_headers = 0;
    lii_buf_clear(&a->headers);
    lii_reaction_header(a, "content-type", "application/json", LI_Z);
    lii_buf_clear(&a->body);
    lii_buf_add_z(&a->body, "{\"message\":\"");
    lii_json_escape(&a->body, text, strlen(text));
    lii_buf_add_z(&a->body, "\"}");
}

int lii_http_is_unsupported(const li_trigger *t)
{
    li_slice reason = lii_option_text(t, "unsupported");

    if (lii_gateway_has_web_acl(t))
        return !li_private_engine_has_stand_ins(t->engine);
    return reason.len > 0 && !(lii_has_opening_advice(reason) && lii_gateway_is_opened(t));
}

li_status lii_http_unsupported(li_trigger *t, const lii_occurrence *o, li_slice event, lii_reaction *a,
                               lii_direct_done done, void *user)
{
    char reason[LII_UNSUPPORTED_MAX * 4 + 1];

    (void)o;
    (void)event;
    snprintf(reason, sizeof reason, "%.*s", (int)lii_option_text(t, "unsupported").len,
             lii_option_text(t, "unsupported").ptr);
    if (a)
        lii_gateway_message(a, 501, "unsupported", reason);
    done(user, LI_OK);
    return LI_OK;
}
