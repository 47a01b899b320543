/* token.c - POST /_lambdainvoke/token makes a token that the JWT or Cognito authorizers of the engine's routes accept,
 * for `lambdainvoke token` and the web console. It needs no key, because service/gateway_jwt.c verifies no signature. */
#include <stdio.h>

#include "api/aws/aws.h"
#include "api/signature.h"
#include "base/base64.h"
#include "json/document.h"

enum { TOKEN_SECONDS = 24 * 3600, TOKEN_SCOPES_SIZE = 4096, TOKEN_ROUTE_SIZE = 600 };

/* The token while the chosen routes add their requirements to it. */
typedef struct token_draft {
    const char *api, *route; /* "": any */
    const cJSON *given;      /* the user's claims; may be NULL */
    cJSON *claims;
    char scopes[TOKEN_SCOPES_SIZE];
    char first[TOKEN_ROUTE_SIZE]; /* the first chosen route, with its API; "": none yet */
    int is_cognito, needs_id_token;
    char error[2 * TOKEN_ROUTE_SIZE];
} token_draft;

static const char *token_option(const cJSON *options, const char *name, const char *standard)
{
    const char *text = lii_aws_text(options, name);

    return text[0] ? text : standard;
}

static int is_claim_given(const token_draft *d, const char *name)
{
    return cJSON_GetObjectItemCaseSensitive(d->given, name) != NULL;
}

/* Returns 0 if an earlier route needs another value. */
static int require_claim(token_draft *d, const char *name, const char *value)
{
    if (is_claim_given(d, name))
        return 1;
    if (lii_aws_member(d->claims, name))
        return strcmp(lii_aws_text(d->claims, name), value) == 0;
    lii_doc_add_string(d->claims, name, value);
    return 1;
}

/* The same for a list of accepted values. NULL accepts any. */
static int require_listed_claim(token_draft *d, const char *name, const cJSON *list)
{
    const cJSON *each;

    cJSON_ArrayForEach(each, list)
        if (require_claim(d, name, lii_aws_string(each)))
            return 1;
    return !list || !list->child;
}

/* A validation expression is usually a client ID. For any other, the user must choose a value. */
static int require_audience_pattern(token_draft *d, const char *pattern)
{
    if (!pattern[0] || is_claim_given(d, "aud"))
        return 1;
    if (!strpbrk(pattern, "\\^$|?*+()[]{}"))
        return require_claim(d, "aud", pattern);
    snprintf(d->error, sizeof d->error, "The authorizer needs an audience that matches %.200s. Give the claim aud.",
             pattern);
    return 1;
}

/* One of a route's scopes is enough. */
static void require_scope(token_draft *d, const cJSON *scopes)
{
    const char *scope = lii_aws_string(scopes->child);
    size_t len = strlen(d->scopes);

    if (is_claim_given(d, "scope") || is_claim_given(d, "scp"))
        return;
    if (lii_is_listed(d->scopes, scope))
        return;
    if (len + strlen(scope) + 2 > sizeof d->scopes)
        snprintf(d->error, sizeof d->error, "The routes have too many scopes for one token. Choose one with --route.");
    else
        snprintf(d->scopes + len, sizeof d->scopes - len, "%s%s", len > 0 ? " " : "", scope);
}

static void require_authorizer(token_draft *d, const cJSON *jwt, const char *api, const char *route)
{
    const cJSON *scopes = lii_aws_member(jwt, "scopes");
    int agrees = require_listed_claim(d, "iss", lii_aws_member(jwt, "issuers")) &&
                 require_listed_claim(d, "aud", lii_aws_member(jwt, "audience")) &&
                 require_audience_pattern(d, lii_aws_text(jwt, "audiencePattern"));

    if (!d->first[0])
        snprintf(d->first, sizeof d->first, "\"%.130s\" of the API %.64s", route, api);
    if (!agrees)
        snprintf(d->error, sizeof d->error,
                 "The routes %s and \"%.130s\" of the API %.64s need different tokens. Choose with --route or --api.",
                 d->first, route, api);
    if (scopes)
        require_scope(d, scopes);
    else
        d->needs_id_token = 1;
}

static int is_token_for(const token_draft *d, const char *api, const char *route)
{
    if (d->api[0] && strcmp(d->api, api) != 0)
        return 0;
    return !d->route[0] || strcmp(d->route, route) == 0;
}

static void add_route_to_token(void *user, const li_trigger_info *info)
{
    token_draft *d = user;
    int is_rest = strcmp(info->kind, "apigw-rest") == 0;
    char route[TOKEN_ROUTE_SIZE];
    const cJSON *jwt;
    cJSON *options;

    if (d->error[0] || !info->is_enabled || (!is_rest && strcmp(info->kind, "apigw-http") != 0))
        return;
    if (lii_doc_parse(info->options, info->options_len, &options) == LI_E_NOMEM)
        lii_doc_fail(d->claims, NULL);
    if (is_rest)
        snprintf(route, sizeof route, "%s %s", token_option(options, "method", "ANY"),
                 token_option(options, "path", "/{proxy+}"));
    else
        snprintf(route, sizeof route, "%s", token_option(options, "routeKey", "$default"));
    jwt = lii_aws_member(options, "jwt");
    if (jwt && is_token_for(d, lii_aws_text(options, "apiId"), route)) {
        require_authorizer(d, jwt, lii_aws_text(options, "apiId"), route);
        if (is_rest || strstr(lii_aws_text(d->claims, "iss"), "//cognito-idp."))
            d->is_cognito = 1;
    }
    cJSON_Delete(options);
}

/* Adds the claims that each real token has, and then the user's. A given null leaves a claim out. */
static void complete_token(token_draft *d, uint64_t now)
{
    const cJSON *each;

    require_claim(d, "sub", "00000000-0000-4000-8000-000000000000");
    if (d->scopes[0])
        require_claim(d, "scope", d->scopes);
    if (d->is_cognito) {
        require_claim(d, "token_use", d->needs_id_token ? "id" : "access");
        require_claim(d, d->needs_id_token ? "cognito:username" : "username", token_option(d->given, "sub", "user"));
    }
    if (!is_claim_given(d, "iat"))
        lii_doc_add_number(d->claims, "iat", (double)now);
    if (!is_claim_given(d, "exp"))
        lii_doc_add_number(d->claims, "exp", (double)(now + TOKEN_SECONDS));
    cJSON_ArrayForEach(each, d->given)
        if (!cJSON_IsNull(each))
            lii_doc_add_copy(d->claims, each->string, each);
}

/* Appends text in base64url without padding. */
static void add_token_segment(lii_buf *out, const char *text)
{
    lii_base64_url(out, text, strlen(text));
}

static void reply_with_token(lii_request *request, const char *claims)
{
    lii_buf *out = &request->out;

    lii_buf_add_z(out, "{\"Token\":\"");
    add_token_segment(out, "{\"alg\":\"RS256\",\"typ\":\"JWT\",\"kid\":\"lambdainvoke\"}");
    lii_buf_add_byte(out, '.');
    add_token_segment(out, claims);
    lii_buf_add_byte(out, '.');
    add_token_segment(out, "unsigned");
    lii_buf_add_z(out, "\"}");
    lii_reply(request, 200);
}

static void make_token(lii_request *request, const cJSON *body)
{
    token_draft d = { .api = lii_aws_text(body, "ApiId"),
                      .route = lii_aws_text(body, "Route"),
                      .given = lii_aws_map(body, "Claims"),
                      .claims = cJSON_CreateObject() };
    char *claims;

    li_trigger_each(request->engine, NULL, 0, add_route_to_token, &d);
    complete_token(&d, li_engine_now_ms(request->engine) / 1000);
    claims = cJSON_PrintUnformatted(d.claims);
    if (!claims)
        lii_reply_status(request, LI_E_NOMEM, NULL);
    else if (d.error[0])
        lii_reply_invalid(request, d.error);
    else if (d.first[0])
        reply_with_token(request, claims);
    else if (d.api[0] || d.route[0])
        lii_reply_invalid(request, "No such route has a JWT or Cognito authorizer. Write a route as in the template, "
                                   "such as \"GET /orders/{id}\", and name an API by its ID.");
    else
        lii_reply_invalid(request, "No route has a JWT or Cognito authorizer.");
    cJSON_free(claims);
    cJSON_Delete(d.claims);
}

/* A client that may use the Lambda API or the admin routes can already invoke each function with any claims. */
static void post_token(lii_request *request)
{
    const char *why = NULL;
    const char *code;
    cJSON *body;

    if (!(request->api->options.flags & LI_API_ADMIN))
        why = lii_signature_refusal(request, "lambda", &code);
    if (why) {
        lii_reply_error(request, 403, code, NULL, "%s", why);
        return;
    }
    if (!li_private_engine_has_stand_ins(request->engine)) {
        lii_reply_error(
            request, 501, "NotImplementedException", NULL,
            "This server accepts no token, because it cannot verify a signature. For development, start it with --admin.");
        return;
    }
    body = lii_body_of(request, "ApiId:s Route:s Claims:o");
    if (body)
        make_token(request, body);
    cJSON_Delete(body);
}

const lii_route lii_token_routes[] = { { "POST", "/_lambdainvoke/token", "token", post_token, LII_DOCUMENT, LII_OPEN },
                                       LII_ROUTES_END };
