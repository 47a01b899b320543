/* http.h - what API Gateway, load balancers and Lattice share: a request read apart, and answers made of documents. */
#ifndef LII_SERVICE_HTTP_H
#define LII_SERVICE_HTTP_H

#include <lambdainvoke/services.h>

#include "trigger/services.h"

enum { LII_HTTP_HEADERS = 128 };

/* Members of a request's occurrence. */
#define LII_HTTP_MEMBERS                                                                                                \
    "method:s! target:s! headers:o body:s isBase64Encoded:b sourceIp:s protocol:s scheme:s port:n apiId:s stage:s "     \
    "targetGroup:s authorizer:o"

typedef struct lii_pair {
    li_slice name, value;
} lii_pair;

/* The state of an occurrence; all texts are its own. */
typedef struct lii_http {
    li_slice method;             /* upper case */
    li_slice path;               /* as it came; begins with / */
    li_slice query;              /* as it came, without the ? */
    li_slice body;               /* bytes */
    li_slice source_ip, protocol, scheme;
    li_slice api, stage, group;  /* which API or target group; empty: not said */
    int64_t port;
    lii_pair *headers;           /* in order */
    size_t n_headers;
    lii_pair *parameters;        /* of the query, in order, as they came */
    size_t n_parameters;
    /* The remaining members are used only by API Gateway (gateway.h). */
    li_http_send send;           /* these three are the caller's; see li_http_occurrence */
    li_http_stream stream;
    void *user;
    li_slice caller;             /* see li_http_caller_check; empty: none */
    lii_json_value iam;          /* the caller's identity, if the route has accepted it */
    li_trigger *route;           /* the request's trigger, while the request is being checked */
    int32_t is_websocket;
    int32_t is_simple_response;  /* the route's authorizer returns isAuthorized instead of a policy */
    const char *authorizer_type; /* "lambda" or "jwt": the member that holds authorizer in payload format 2.0 */
    lii_buf authorizer;          /* the JSON of requestContext.authorizer; empty: the route has no authorizer */
    lii_buf api_key;
    lii_buf mapped_body;         /* the request of a non-proxy integration */
    lii_buf mapped_parameters;   /* {"header": {…}, "querystring": {…}, "path": {…}} */
    lii_buf mapped_path;         /* of an HTTP API's overwrite:path */
    lii_buf overrides;           /* what the request template assigned to $context, as in vtl.h */
    char texts[];
} lii_http;

/* ---- http.c */
li_status lii_http_read(lii_occurrence *o, li_error *err);
li_status lii_http_keep(lii_occurrence *o, const li_http_occurrence *given, li_error *err);   /* copies a request into o->state */
void lii_http_forget(lii_occurrence *o);
li_slice lii_http_header(const lii_http *h, const char *name);          /* the first; empty: not there */

/* ---- http_route.c: pure */
/* 1: the route's pattern ("/a/{id}/{proxy+}") takes the path; rank is larger the more special it is. */
int lii_route_matches(li_slice route, li_slice path, uint64_t *rank);
/* A path without its trailing slash, which routes ignore. */
li_slice lii_route_trim(li_slice path);
/* Removes the first slash and segment from a trimmed path. Returns 0 if it is empty. */
int lii_route_take_segment(li_slice *path, li_slice *segment);
/* Appends the form of a route's path in which parameters have no names: one of these for each segment, and then LII_KEY_END unless
 * the last one is greedy. LII_KEY_LITERAL is followed by the segment and a slash. */
#define LII_KEY_LITERAL "="
#define LII_KEY_VARIABLE "{"
#define LII_KEY_GREEDY "+"
#define LII_KEY_END "$"
void lii_route_write_key(li_slice route, lii_buf *key);
/* Write the path's parameters as members. Returns how many. */
size_t lii_route_parameters(li_slice route, li_slice path, int is_decoded, lii_json_writer *w);
/* The path by which a REST API finds its resource, and which its function gets: slashes before it are one. */
li_slice lii_resource_path(li_slice path);

/* ---- http_write.c, http_event.c */
void lii_http_v1(const li_trigger *t, const lii_occurrence *o, lii_buf *event);  /* REST, and HTTP APIs with format 1.0 */
void lii_http_v2(const li_trigger *t, const lii_occurrence *o, lii_buf *event);
void lii_http_context(const li_trigger *t, const lii_occurrence *o, lii_json_writer *w);          /* $context, as an object */
void lii_http_path_parameters(const li_trigger *t, const lii_occurrence *o, lii_json_writer *w);  /* as an object */
li_slice lii_http_route_path(const li_trigger *t);
int lii_is_binary(const li_trigger *t, li_slice type); /* a REST API's binary media types take the type */

/* ---- http_answer.c */
int lii_http_status(lii_json_value value, int64_t *status); /* an integer from 100 to 599, or text of one; 0: it is none */
int lii_http_has_default_status(lii_json_value document); /* it is a proxy response without statusCode, so 200 */
void lii_rest_answer(const li_trigger *t, const lii_occurrence *o, li_status status, const li_invoke_result *result,
                     lii_reaction *a);
void lii_http_api_answer(const li_trigger *t, const lii_occurrence *o, li_status status, const li_invoke_result *result,
                         lii_reaction *a);
void lii_alb_answer(const li_trigger *t, const lii_occurrence *o, li_status status, const li_invoke_result *result,
                    lii_reaction *a);

void lii_http_add_header(lii_reaction *a, lii_json_value key, lii_json_value value);     /* the value as its text */
/* Replaces the headers of that name. It does nothing if the name is empty or too long, or the value has a line break. */
void lii_http_set_header(lii_reaction *a, li_slice name, li_slice value);
int lii_http_accepts_binary(const li_trigger *t, const lii_http *h);     /* the first type in Accept is a binary media type */
void lii_http_drop_headers(lii_reaction *a, int (*is_dropped)(const char *name));

/* ---- gateway_cors.c: options cors of HTTP APIs, preflight of REST APIs */
int lii_gateway_answers(const li_trigger *t, const lii_http *h);         /* itself, where this trigger takes the request */
int lii_gateway_preflight(const lii_occurrence *o, lii_reaction *a);     /* 1: answered */
int lii_gateway_preflight_of(const li_trigger *t, const lii_http *h, lii_reaction *a);   /* the same, for the route that has the request */
void lii_gateway_cors(const li_trigger *t, const lii_occurrence *o, lii_reaction *a);    /* of an HTTP API, to an answer */

/* ---- gateway_error.c */

/* Replaces the response with {"message": text}. */
void lii_gateway_message(lii_reaction *a, int32_t status, const char *verdict, const char *text);

/* A trigger with the option "unsupported" responds with 501 and never invokes a function. These are its hooks is_direct and direct. */
enum { LII_UNSUPPORTED_MAX = 600 };
#define LII_UNSUPPORTED_FIELD                                                                                                            \
    { .name = "unsupported", .label = "Not supported", .min = 1, .max = LII_UNSUPPORTED_MAX,                                             \
      .help = "requests get status 501 with this text; the trigger needs no function" }
int lii_http_is_unsupported(const li_trigger *t);
li_status lii_http_unsupported(li_trigger *t, const lii_occurrence *o, li_slice event, lii_reaction *a, lii_direct_done done, void *user);

static inline int lii_result_has_failed(li_status status, const li_invoke_result *result)
{
    return status != LI_OK || result->function_error != LI_FUNCTION_ERROR_NONE;
}

static inline lii_json_value lii_result_document(const li_invoke_result *result)
{
    return lii_json_root(result->payload, result->payload_len);
}

#endif
