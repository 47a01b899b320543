/* http.h - the private exports that describe routes, APIs and HTTP requests, for the server and the packages. */
#ifndef LII_BASE_PRIVATE_HTTP_H
#define LII_BASE_PRIVATE_HTTP_H

#include <string.h>

#include <lambdainvoke/api.h>
#include <lambdainvoke/trigger.h>

/* The option "unsupported" of a route ends in this text if only its protection keeps it from being served. Stored routes
 * have the text, so it must not change. */
#define LII_OPENING_ADVICE "To serve it without protection, use --no-authorizers."

static inline int lii_has_opening_advice(li_slice text)
{
    size_t len = strlen(LII_OPENING_ADVICE);

    return text.len >= len && memcmp(text.ptr + text.len - len, LII_OPENING_ADVICE, len) == 0;
}

/* This engine serves the routes of templates without authorizers, API keys and unsupported protections. Nothing is
 * stored, so other engines still protect them. Call it before anything else reads the triggers. Errors: LI_E_NOMEM. */
LI_API li_status li_private_routes_open(li_engine *engine);

/* A template's API that has no key with a Value accepts this text and its ID. Stored routes have it, so it must not change. */
#define LII_STAND_IN_KEY "local-api-key-for-"
/* Ends the response of a route that is served only with stand-ins (li_private_engine_has_stand_ins). */
#define LII_STAND_IN_ADVICE "It is served only in tests, and by a server with --admin."
/* The option "unsupported" of a route behind a web ACL. Stored routes have it, so it must not change. */
#define LII_WEB_ACL_REFUSAL "This route is not served: AWS WAF is not supported. " LII_STAND_IN_ADVICE

/* A route of an API, or a target group of a load balancer. */
typedef struct li_private_route {
    const char *api;       /* its ID, or the load balancer's name */
    const char *prefix;    /* the path under which the Lambda API's listener serves it */
    const char *name;      /* such as "GET /orders" */
    const char *unchecked; /* why it responds with 501 although stand-ins would pass it; NULL: it does not */
    int is_websocket;
} li_private_route;

/* Call `each` for every route, in order of creation. Its texts live during the call. */
LI_API void li_private_routes_each(li_engine *engine, void (*each)(void *user, const li_private_route *route),
                                   void *user);

/* An API of API Gateway, or a load balancer. */
typedef struct li_private_api {
    const char *kind; /* "apigw-rest" or "apigw-http"; NULL: it has no such route */
    size_t n_stages;  /* of those routes */
    int has_default_stage;
    int is_websocket;
    char target_group[1100]; /* of a load balancer, or "" */
} li_private_api;

/* Describe the API or load balancer with this name. One that does not exist is empty. Errors: LI_E_NOMEM. */
LI_API li_status li_private_api_describe(li_engine *engine, li_slice name, li_private_api *info);

/* The stage in the target was not chosen by the client. If the API has only one stage, the request goes there, so that
 * a deployment can rename the stage under a port that serves it. */
enum { LI_PRIVATE_API_ONLY_STAGE = 1 << 16 };
/* For CreateFunction, CreateAlias, CreateFunctionUrlConfig and CreateEventSourceMapping: a resource that exists becomes
 * what the request would have created, but keeps its identity and its data. A mapping is named by the member UUID. */
enum { LI_PRIVATE_API_REPLACE = 1 << 17 };
/* If the request is for an API, a load balancer or a function URL, respond gets the first member of a
 * li_private_exchange, whose size is that of the whole struct. The history also gets the request's path and status. */
enum { LI_PRIVATE_API_DESCRIBE = 1 << 18 };

/* The texts are printable ASCII, and may be truncated. */
typedef struct li_private_exchange {
    li_api_response response;
    uint64_t duration_ns; /* real time until the response, or until the beginning of a streamed one */
    li_id id;             /* of the invocation, or all zero without one */
    int is_unmatched;     /* no route matches the request */
    char method[24];
    char path[256];     /* without the stage and the query */
    char api[72];       /* "": the request is not for API Gateway */
    char stage[136];    /* "": the request names none */
    char function[208]; /* "": none was invoked */
} li_private_exchange;

/* The core: call take with the response that an API would give to an OPTIONS request. It is not called if a function
 * would be invoked for that, or if memory runs out. kind is apigw-rest or apigw-http. */
struct li_http_occurrence;
LI_API void li_private_preflight_preview(li_engine *engine, const char *kind, const struct li_http_occurrence *request,
                                         li_trigger_answered take, void *user);

enum { LI_PRIVATE_FUNCTION_SIZE = 264 };

/* The core: the ID of the trigger that would take a request. "": none does. */
enum { LI_PRIVATE_ROUTE_SIZE = 104 };
LI_API void li_private_route_find_id(li_engine *engine, const char *kind, const struct li_http_occurrence *request,
                                     char id[LI_PRIVATE_ROUTE_SIZE]);

/* The core: whether the route that would take a request has a JWT or Cognito authorizer. */
LI_API int32_t li_private_route_needs_token(li_engine *engine, const char *kind,
                                            const struct li_http_occurrence *request);

/* The core: the function of the route that would take a request, as the route names it. "": no route does. */
LI_API void li_private_route_find_function(li_engine *engine, const char *kind,
                                           const struct li_http_occurrence *request,
                                           char function[LI_PRIVATE_FUNCTION_SIZE]);

/* liblambdainvoke-api: the same for a request to a route, to a function URL or to Invoke. Nothing is checked or run. */
struct li_api_request;
LI_API void li_private_api_find_function(struct li_api *api, const struct li_api_request *request,
                                         char function[LI_PRIVATE_FUNCTION_SIZE]);

#endif
