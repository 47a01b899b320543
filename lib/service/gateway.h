/* gateway.h - the path of a request through a route of API Gateway.
 *
 *   gateway.c             chooses the route, and defines the options of REST and HTTP APIs
 *   gateway_api.c         has the record of each API, with an index of its routes
 *   gateway_request.c     checks the request in API Gateway's order: authorizer, API key, request validator
 *   gateway_authorizer.c  calls a Lambda authorizer; gateway_jwt.c checks the token of a JWT or Cognito authorizer
 *   gateway_caller.c      checks the IAM identity or the claims that a test has given to the request
 *   gateway_custom.c      maps the request and the response of a non-proxy integration
 *   gateway_service.c     sends the request of a direct integration to an AWS service
 *   gateway_parameters.c  applies the parameter mapping of an HTTP API
 *   gateway_websocket.c   applies these checks and mapping templates to the routes of a WebSocket API
 *   gateway_preview.c     tells the response to a preflight, or a request's function, without sending the request
 *   gateway_value.c       evaluates expressions such as method.request.header.Authorization
 *   gateway_error.c       writes the responses that API Gateway generates itself
 *
 * One thread at a time works on a request, so its state (lii_http) needs no lock. */
#ifndef LII_SERVICE_GATEWAY_H
#define LII_SERVICE_GATEWAY_H

#include "service/http.h"

static inline int lii_gateway_is_rest(const li_trigger *t)
{
    return strcmp(t->kind->name, "apigw-rest") == 0;
}

static inline int lii_gateway_is_http(const li_trigger *t)
{
    return strcmp(t->kind->name, "apigw-http") == 0;
}

static inline li_slice lii_buf_slice(const lii_buf *buf)
{
    return lii_piece(buf->len ? buf->data : "", buf->len);
}

/* Compares the names of two parameters. Those of headers are case-insensitive. */
int lii_gateway_is_same_name(li_slice a, li_slice b, int is_header);

/* The options that routes of all three types of API have. */
#define LII_GATEWAY_PROTECTION_FIELDS                                                                                                    \
    { .name = "authorizer", .label = "Lambda authorizer", .min = 1, .max = 64, .pattern = LII_NAME,                                      \
      .help = "the ID of an apigw-authorizer trigger with the same apiId, which must allow the request" },                               \
    LII_UNSUPPORTED_FIELD
#define LII_GATEWAY_KEYS_FIELD                                                                                                           \
    { .name = "apiKeys", .label = "API keys", .type = LII_FIELD_LIST, .max = 500, .help = "the x-api-key header must have one of these values" }

/* ---- gateway_api.c */

li_status lii_gateway_offer_locked(lii_triggers *r, lii_choice *choice); /* the offer hook of the routes */
/* Any route of the request's API and stage, with one more reference, or NULL. Each route has the API's gateway
 * responses. */
li_trigger *lii_gateway_any_route(const lii_occurrence *o);

/* ---- gateway_stand_in.c */

int lii_gateway_is_stand_in_key(li_slice key);
int lii_gateway_has_web_acl(const li_trigger *t);
/* Returns the protection of the route that this engine neither checks nor has a stand-in for, or NULL. */
const char *lii_gateway_find_unchecked(const li_trigger *t);
int lii_gateway_is_checkable(const li_trigger *t, lii_reaction *a); /* 0: it has such a protection, and a is a 501 */

/* ---- gateway_request.c */

int lii_gateway_is_opened(const li_trigger *t); /* its protection is off in this engine (li_private_routes_open) */
/* The admit hook of the routes. It ends by delivering the request to the integration, or by calling
 * lii_gateway_finish. */
void lii_gateway_admit(li_trigger *t, lii_occasion *occasion);
void lii_gateway_authorized(li_trigger *t, lii_occasion *occasion); /* continues after the authorizer */
/* sends the occasion's response without an integration */
void lii_gateway_finish(li_trigger *t, lii_occasion *occasion);

/* ---- gateway_authorizer.c, gateway_jwt.c */

li_trigger *lii_gateway_guard_locked(const li_trigger *t); /* the guard hook of the routes: their Lambda authorizer */
/* Whether the route's Lambda authorizer would refuse the request without being invoked. */
int lii_gateway_lacks_identity(const li_trigger *t, const lii_occurrence *o);
/* Calls lii_gateway_authorized or lii_gateway_finish, perhaps later and on another thread. */
void lii_gateway_authorize(li_trigger *t, lii_occasion *occasion);
li_status lii_gateway_jwt_prepare(const li_trigger *t, li_error *err);
/* Returns 1 if the token is accepted. Otherwise the refusal is in a. */
int lii_gateway_jwt_accepts(const li_trigger *t, const lii_occurrence *o, lii_reaction *a);
/* Gives claims to the function without a check. Returns 0 if memory has run out, which a then says. */
int lii_gateway_jwt_pass_on(const li_trigger *t, const lii_occurrence *o, lii_json_value claims, lii_reaction *a);

/* ---- gateway_caller.c */

/* Returns 1 if the request may go on to the route's authorizer. Otherwise the refusal is in a. */
int lii_gateway_caller_passes(const li_trigger *t, const lii_occurrence *o, lii_reaction *a);

/* ---- gateway_websocket.c */

void lii_ws_event(const li_trigger *t, const lii_occurrence *o, lii_buf *event); /* the proxy event; rows_edge.c */
/* The hooks of the kind apigw-ws. */
li_status lii_gateway_websocket_prepare(li_trigger *t, li_error *err);
void lii_gateway_websocket_build(const li_trigger *t, const lii_occurrence *o, lii_buf *event);
void lii_gateway_websocket_admit(li_trigger *t, lii_occasion *occasion);
void lii_gateway_websocket_answer(const li_trigger *t, const lii_occurrence *o, li_status status,
                                  const li_invoke_result *result, lii_reaction *a);
int lii_gateway_websocket_is_direct(const li_trigger *t);
li_status lii_gateway_websocket_direct(li_trigger *t, const lii_occurrence *o, li_slice event, lii_reaction *a,
                                       lii_direct_done done, void *user);
/* If an authorizer has allowed the connection, points o->json at a copy in json that has the member "authorizer". */
void lii_gateway_websocket_add_authorizer(lii_occurrence *o, lii_buf *json);

/* ---- gateway_value.c */

typedef struct lii_gateway_scope {
    const li_trigger *route;
    const lii_occurrence *request;
    const li_trigger_answer *response; /* for integration.response.*; may be NULL */
    li_slice error;                    /* the JSON of $context.error; may be empty */
} lii_gateway_scope;

/* Appends the value of an expression in the syntax of any type of API. Returns 0 if it has none. */
int lii_gateway_value(const lii_gateway_scope *scope, li_slice expression, lii_buf *out);
/* The same for an expression that is a JSON string. */
int lii_gateway_value_of(const lii_gateway_scope *scope, lii_json_value expression, lii_buf *out);
/* Appends text in which each $name and ${name} is replaced with its value. */
void lii_gateway_substitute(const lii_gateway_scope *scope, li_slice text, lii_buf *out);
/* Appends the text of a JSON string, or any other value as it is written. Returns 0 for null and for no value. */
int lii_gateway_text(lii_json_value value, lii_buf *out);
/* The entry of a map of media types for this type, or else for $default. */
lii_json_value lii_gateway_by_media_type(lii_json_value map, li_slice type);
/* Chooses among response templates by the request's Accept header, then application/json, then the first. *type is its
 * key. */
lii_json_value lii_gateway_response_template(lii_json_value templates, const lii_http *h, lii_json_value *type);
/* Sets the headers that the parameters of an integration response or a gateway response map. */
void lii_gateway_map_headers(const lii_gateway_scope *scope, lii_json_value parameters, lii_reaction *a);
/* Whether a regular expression in Java's syntax matches the whole text. */
int lii_gateway_matches(const li_allocator *allocator, li_slice pattern, li_slice text);
li_status lii_gateway_check_pattern(const li_trigger *t, const char *option, li_slice pattern, li_error *err);

/* ---- gateway_error.c */

typedef enum lii_gateway_error {
    LII_GATEWAY_NO_ROUTE,
    LII_GATEWAY_NOT_SIGNED,
    LII_GATEWAY_TOO_LARGE,
    LII_GATEWAY_UNAUTHORIZED,
    LII_GATEWAY_TOKEN_EXPIRED,
    LII_GATEWAY_DENIED,
    LII_GATEWAY_NOT_ALLOWED,
    LII_GATEWAY_AUTHORIZER_FAILED,
    LII_GATEWAY_AUTHORIZER_INVALID,
    LII_GATEWAY_INVALID_KEY,
    LII_GATEWAY_BAD_PARAMETERS,
    LII_GATEWAY_BAD_BODY,
    LII_GATEWAY_NOT_JSON,
    LII_GATEWAY_MEDIA_TYPE,
    LII_GATEWAY_TIMEOUT,
    LII_GATEWAY_REFUSED,
    LII_GATEWAY_UNMAPPED,
    LII_GATEWAY_FUNCTION_ERROR,
    LII_GATEWAY_MALFORMED,
    LII_GATEWAY_UNDECODABLE
} lii_gateway_error;

/* Replaces the response with one of API Gateway's errors, as the route's gateway responses customize it. t is NULL if
 * the API has no route. detail may be NULL; it is the list of missing parameters, or
 * $context.error.validationErrorString. */
void lii_gateway_fail(const li_trigger *t, const lii_occurrence *o, lii_reaction *a, lii_gateway_error error,
                      const char *detail);
/* Logs why a request failed, where API Gateway tells only its execution log. */
void lii_gateway_log(const li_trigger *t, const lii_occurrence *o, const char *what, const char *why);

/* ---- gateway_custom.c */

li_status lii_custom_prepare(const li_trigger *t, li_error *err);
/* Applies the request parameters and the request template, and stores the result in the request's state. Returns 0 if
 * that failed, and the response is then in a. */
int lii_custom_map_request(const li_trigger *t, const lii_occurrence *o, lii_reaction *a);
/* Appends the mapped value of a "header", "querystring" or "path" parameter of the integration request. Returns 0 if it
 * has none. */
int lii_custom_parameter(const lii_http *h, const char *location, li_slice name, lii_buf *out);
/* Selects the integration response, and maps the backend's response with it. */
void lii_custom_respond(const li_trigger *t, const lii_occurrence *o, const li_trigger_answer *backend,
                        lii_reaction *a);
void lii_custom_mock(const li_trigger *t, const lii_occurrence *o, lii_reaction *a);
void lii_custom_answer(const li_trigger *t, const lii_occurrence *o, li_status status, const li_invoke_result *result,
                       lii_reaction *a);

/* ---- gateway_parameters.c */

li_status lii_gateway_parameters_prepare(const li_trigger *t, li_error *err);
/* Appends a value that is one expression, or static text that may contain ${expression}. Returns 0 if the one
 * expression has no value. */
int lii_gateway_parameter_value(const lii_gateway_scope *scope, lii_json_value expression, lii_buf *out);
/* Makes a copy of the request with its parameters mapped. The caller ends it with lii_http_forget, even after an
 * error. */
li_status lii_gateway_parameters_event(const li_trigger *t, const lii_occurrence *o, lii_occurrence *mapped);
void lii_gateway_parameters_response(const li_trigger *t, const lii_occurrence *o, lii_reaction *a);

/* ---- gateway_service.c */

li_status lii_gateway_service_prepare(const li_trigger *t, li_error *err);
/* Like the direct hook of a kind. */
li_status lii_gateway_service_call(li_trigger *t, const lii_occurrence *o, lii_reaction *a, lii_direct_done done,
                                   void *user);

#endif
