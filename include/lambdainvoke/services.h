/* services.h - add the triggers of AWS services beyond S3 and schedules. They are API Gateway, load balancers, SNS, EventBridge,
 * Scheduler, CloudWatch, Cognito, SES, Step Functions and others.
 *
 * Call li_services_add before you use the engine's triggers. They are opt-in so that a statically linked program does not carry them. */
#ifndef LAMBDAINVOKE_SERVICES_H
#define LAMBDAINVOKE_SERVICES_H

#include <lambdainvoke/trigger.h>

#ifdef __cplusplus
extern "C" {
#endif

/* Enable the triggers of all these services for an engine. Calling it again has no effect.
 * Errors: LI_E_INVALID engine is NULL; LI_E_NOMEM; errors of the store, from which stored triggers are loaded. Threads: any. */
LI_API li_status li_services_add(li_engine *engine, li_error *err);

/* Sends the request of a direct integration to an AWS service, such as "sqs". request has the method, target, headers and body, is not
 * signed, and is borrowed for the call. After LI_OK, call done exactly once with state and the service's status, headers and body, from any
 * thread. Header names must end in NUL. Status 501 means that the service is not available, and reaches the client unchanged. */
struct li_http_occurrence;
typedef li_status (*li_http_send)(void *user, const char *service, const struct li_http_occurrence *request, li_trigger_answered done,
                                  void *state);

/* Invokes the function of a route whose responseTransferMode is STREAM, as li_invoke_stream does, and streams the response to the client.
 * It is called after the request has passed the route's checks. After LI_OK, the request's done callback is not called. */
typedef li_status (*li_http_stream)(void *user, li_slice function, li_slice event);

/* The response to an authorized $connect of a WebSocket API has requestContext.authorizer as JSON in this header. Do not send it to the
 * client. Pass it as the member "authorizer" of the connection's later source events. */
#define LI_WEBSOCKET_AUTHORIZER "x-lambdainvoke-authorizer"

/* A request came to an API or a load balancer. */
typedef struct li_http_occurrence {
    size_t size;
    li_slice method;             /* required */
    li_slice target;             /* required: path and query as received; of APIs without the stage */
    const li_trigger_header *headers; /* in order; need not end in NUL */
    size_t n_headers;            /* at most 128 */
    li_slice body;               /* any bytes */
    li_slice source_ip;          /* default "127.0.0.1" */
    li_slice protocol;           /* default "HTTP/1.1" */
    li_slice scheme;             /* default "https" */
    li_slice api_id;             /* API Gateway: which API; {NULL, 0}: any */
    li_slice stage;              /* API Gateway: which stage; {NULL, 0}: any */
    li_slice target_group;       /* load balancers and Lattice: ARN of the group; {NULL, 0}: by host and path */
    int64_t port;                /* 0: that of the scheme */
    li_http_send send;           /* NULL: direct integrations respond with 501 */
    li_http_stream stream;       /* NULL: a streamed response goes to done in one piece */
    void *user;                  /* for send and stream */
    li_slice caller;             /* for tests, see li_http_caller_check; {NULL, 0}: none */
} li_http_occurrence;
#define LI_HTTP_OCCURRENCE_INIT                                                                                         \
    { sizeof(li_http_occurrence), { NULL, 0 }, { NULL, 0 }, NULL, 0u, { NULL, 0 }, { NULL, 0 }, { NULL, 0 }, { NULL, 0 }, \
      { NULL, 0 }, { NULL, 0 }, { NULL, 0 }, 0, NULL, NULL, NULL, { NULL, 0 } }
LI_API li_status li_http_occurrence_init(li_http_occurrence *occurrence, size_t size);

/* li_trigger_occur_begin of a request: kinds apigw-rest, apigw-http, alb and lattice. The answer has the status, headers and
 * body for the client; without a trigger that takes it, what the service answers then.
 * Errors, threads: as li_trigger_occur_begin. Spec: TRG-86..113. */
LI_API li_status li_http_occur_begin(li_engine *engine, const char *kind, size_t kind_len,
                                     const li_http_occurrence *occurrence, li_trigger_answered done, void *user,
                                     li_error *err);

/* Check the caller of a request. A test gives a caller in place of a signature or a token, so never take it from a client. It is empty, or a
 * JSON object of at most 64 KiB with one of these members:
 *   iam     an identity for IAM authorization, with the members of requestContext.authorizer.iam in payload format 2.0: userArn (default:
 *           the account's root user), accountId, accessKey, userId, callerId, principalOrgId and cognitoIdentity. No policy is evaluated
 *   claims  the claims for a JWT or Cognito authorizer, which checks them like those of a token. iss, aud, iat and exp get valid values if
 *           they are absent
 * As on AWS, a route without that kind of authorization does not pass them to its function. The exception is a route whose option "caller"
 * is ANY.
 * Errors: LI_E_INVALID. Threads: any; pure. */
LI_API li_status li_http_caller_check(const char *json, size_t len, li_error *err);

/* Choose among several APIs the one that has a route for a request. A route without {proxy+} takes precedence over one with it. Then comes
 * a route with another method if the request is a CORS preflight, and then $default. A single API is always chosen.
 *   apis    a JSON array with the routes of each API, such as [["GET /orders/{id}"],["$default"]]
 *   method  in upper case
 *   target  the path without the stage; it may have a query
 *   each    gets the index of the chosen API. It is called several times if the request is ambiguous, and not at all if no API has a route
 * Errors: LI_E_INVALID apis is not such an array, or an argument is NULL. Threads: any; pure. */
LI_API li_status li_http_choose_api(const char *apis, size_t len, const char *method, const char *target,
                                    void (*each)(void *user, size_t index), void *user);

/* ---- local SNS topics. A topic has the ARN arn:PARTITION:sns:REGION:ACCOUNT:NAME, and can be a destination and a dead-letter queue.
 * Its subscriptions are triggers of kind "sns", which have a function or the option targetArn. li_trigger_publish publishes a message.
 * A topic that was not created exists while a trigger subscribes to it. */
typedef struct li_local_topic_options {
    size_t size;
    li_slice name;               /* 1..256 of [a-zA-Z0-9_-]; a FIFO topic's name ends in ".fifo"; required */
    li_slice annotations;        /* up to 64 KiB that are only stored; the SNS API keeps the display name and the policy here */
    uint32_t is_content_based;   /* 1: in a FIFO topic, the default deduplication ID is the SHA-256 of the message */
    uint32_t is_group_scoped;    /* 1: in a FIFO topic, deduplication IDs are separate for each message group (FifoThroughputScope) */
    uint32_t is_change;          /* 1: update an existing topic; 0: fail with LI_E_CONFLICT */
    uint32_t reserved;           /* 0 */
} li_local_topic_options;
#define LI_LOCAL_TOPIC_OPTIONS_INIT { sizeof(li_local_topic_options), { NULL, 0 }, { NULL, 0 }, 0u, 0u, 0u, 0u }
LI_API li_status li_local_topic_options_init(li_local_topic_options *options, size_t size);

/* Create a topic (CreateTopic). It is saved in the engine's store.
 * Errors: LI_E_CONFLICT it was already created, perhaps in a previous run; LI_E_VALIDATION; LI_E_FULL there are 100000 topics; LI_E_NOMEM;
 *         errors of the store. Threads: any. */
LI_API li_status li_local_topic_new(li_engine *engine, const li_local_topic_options *options, li_error *err);

/* Delete a topic and its subscriptions (DeleteTopic). name can also be an ARN.
 * Errors: LI_E_NOT_FOUND; errors of the store. Threads: any. */
LI_API li_status li_local_topic_remove(li_engine *engine, const char *name, size_t name_len, li_error *err);

/* The arguments are borrowed for the call, which may call the engine. */
typedef void (*li_local_topic_seen)(void *user, const char *arn, const li_local_topic_options *options);

/* Call each(), unless it is NULL, with the topic of a name or an ARN. Errors: LI_E_NOT_FOUND, LI_E_NOMEM. Threads: any. */
LI_API li_status li_local_topic_get(li_engine *engine, const char *name, size_t name_len, li_local_topic_seen each, void *user);

/* Call each() with every topic, in the order of their ARNs. Errors: LI_E_NOMEM. Threads: any. */
LI_API li_status li_local_topic_each(li_engine *engine, li_local_topic_seen each, void *user);

/* Create an event bus unless it exists, so that it can be a destination or a target while it has no rule. The default bus always exists, and
 * so does the bus of each rule. Buses are not stored. Errors: LI_E_INVALID the name; LI_E_NOMEM. Threads: any. */
LI_API li_status li_local_bus_new(li_engine *engine, const char *name, size_t name_len, li_error *err);

/* PutBucketNotificationConfiguration: the document takes the place of the bucket's triggers of kind "s3", in one step.
 *   configuration  JSON, borrowed: {"LambdaFunctionConfigurations":[{"Id","LambdaFunctionArn","Events":[…],"Filter":{"Key":
 *                  {"FilterRules":[{"Name":"prefix"|"suffix","Value"}]}}}],"EventBridgeConfiguration":{}}; {} removes all.
 *                  QueueConfigurations with a QueueArn and TopicConfigurations with a TopicArn have the same form. With an
 *                  EventBridgeConfiguration the setting s3.event_bridge becomes 1; it is the engine's, so that a document
 *                  without one leaves it as it is
 * Errors: LI_E_INVALID the bucket, the document (what would be right), or two of its configurations overlap (TRG-31);
 *         LI_E_NOT_FOUND function; LI_E_DENIED a function's policy does not let
 *         S3 in (setting policy.enforce 1); LI_E_FULL over 100 configurations, or limits.triggers; LI_E_NOMEM; what the store
 *         says. Nothing has changed then.
 * The kinds of this part have to be added to the engine. Threads: any. Spec: TRG-27..33, 39. */
LI_API li_status li_s3_notification_put(li_engine *engine, const char *bucket, size_t bucket_len, const char *configuration,
                                        size_t configuration_len, li_error *err);

/* What a function of kind "s3ol" sends as WriteGetObjectResponse. */
enum { LI_S3_OBJECT_HEADERS = 64 };
typedef struct li_s3_object_response {
    size_t size;
    li_slice route;              /* outputRoute of the event's getObjectContext; {NULL, 0}: the token is enough */
    li_slice token;              /* outputToken; required */
    li_slice error_code;         /* {NULL, 0}: the body is the answer; else S3's document of this error */
    li_slice error_message;
    const li_trigger_header *headers; /* for the reader; need not end in NUL */
    size_t n_headers;            /* at most LI_S3_OBJECT_HEADERS */
    li_slice body;               /* any bytes */
    int32_t status;              /* 200 to 599 */
    uint32_t reserved;           /* 0 */
} li_s3_object_response;
#define LI_S3_OBJECT_RESPONSE_INIT                                                                                          \
    { sizeof(li_s3_object_response), { NULL, 0 }, { NULL, 0 }, { NULL, 0 }, { NULL, 0 }, NULL, 0u, { NULL, 0 }, 200, 0u }
LI_API li_status li_s3_object_response_init(li_s3_object_response *response, size_t size);

/* WriteGetObjectResponse: the answer to a GetObject through an Object Lambda access point. An occurrence of kind "s3ol" whose
 * getObjectContext has no outputToken gets a route and a token, and whoever made it with li_trigger_occur_begin is told this
 * response: verdict "ok" or "error". Without one it is told "LambdaResponseNotReceived" when the function has ended,
 * "LambdaTimeout" after 60 seconds, or with which other code of S3's the function failed. li_trigger_respond answers with 200
 * and a body alone.
 *   response  borrowed; the first one counts
 * Errors: LI_E_NOT_FOUND nothing waits for a response with this route and token: it was answered, is too late, or never was;
 *         LI_E_INVALID the response (LI_DETAIL_ANSWER); LI_E_NOMEM: the reader waits as before.
 * Threads: any, also inside a handler. Spec: TRG-125. */
LI_API li_status li_s3_object_respond(li_engine *engine, const li_s3_object_response *response, li_error *err);

/* Live help for a form that is being filled in: what a trigger of this spec would be. Nothing is made. write gets one object:
 * {"kind", "isValid", "command": the line of lambdainvoke(1) that makes the same trigger, or "member" and "error": what is wrong;
 * "qualifiers": those of the function; "schedule": {"field", "next": the ten next firings from now, each {"local", "utc"}, or
 * "error"}; "match": {"field", "matches", "key", "why", "wanted", "value": the first key that failed, or "error", "sampleError"};
 * "input": {"field", "event": what a rule's path or template makes of the sample, or "text" and "error": that is no JSON}}.
 * Members that say nothing here are left out; schedule and match are there also while other fields are still wrong.
 *   spec    borrowed; function and options may be {NULL, 0}; with LI_TRIGGER_BY_FORM as li_trigger_add reads it
 *   sample  would this match? An event (kind events), message attributes {"name":{"Type","Value"}} or, with filterScope
 *           MessageBody, a body (sns), a line (logs); NULL: not asked. Borrowed
 * Errors: LI_E_INVALID no such kind, or a polled one; LI_E_NOTSUP spec has members that this library does not know; LI_E_NOMEM:
 *         write is not called.
 * Threads: any. Spec: TRG-195, TRG-197. */
LI_API li_status li_trigger_preview(li_engine *engine, const li_trigger_spec *spec, const char *sample, size_t sample_len,
                                    li_form_write write, void *user, li_error *err);

/* Roles: kinds with LI_TRIGGER_ROLE invoke by the role of their option roleArn, not by the function's policy. With the setting
 * policy.enforce 1 that role has to be known here, and its policy has to allow lambda:InvokeFunction for the function's ARN,
 * the qualifier included; a trigger without a roleArn has a role of its own that does. put replaces the policy of a role.
 *   document  an IAM policy, {"Statement":[…]}; borrowed; conditions in it are not looked at
 * Errors: LI_E_INVALID the ARN, the document; LI_E_TOO_LARGE it has over 10240 bytes; LI_E_FULL 10000 roles; LI_E_NOT_FOUND
 *         (remove); LI_E_NOMEM. Nothing has changed then.
 * Threads: any. Spec: TRG-21. */
LI_API li_status li_role_put(li_engine *engine, const char *role_arn, size_t role_arn_len, const char *document,
                             size_t document_len, li_error *err);
LI_API li_status li_role_remove(li_engine *engine, const char *role_arn, size_t role_arn_len, li_error *err);

/* Check a mapping template of API Gateway, which is written in the Velocity Template Language (VTL), without rendering it. err has the line
 * and column of the first problem.
 *   text, len  borrowed; len may be LI_Z
 * Errors: LI_E_INVALID a syntax error; LI_E_NOTSUP a directive, method, regular expression or JSONPath that is not implemented;
 *         LI_E_TOO_LARGE the template is nested too deeply; LI_E_NOMEM.
 * Threads: any. */
LI_API li_status li_vtl_check(const char *text, size_t len, li_error *err);

/* Check a model of API Gateway, which is a JSON Schema of draft 4, and the models that it refers to.
 *   schema  borrowed; its length may be LI_Z
 *   models  the API's other models as a JSON object {NAME: SCHEMA}; may be NULL
 * Errors: LI_E_JSON; LI_E_INVALID a keyword has a value of the wrong type; LI_E_NOTSUP a keyword or pattern that is not implemented, or a
 *         $ref that names no model; LI_E_TOO_LARGE the schema is nested too deeply; LI_E_NOMEM.
 * Threads: any. */
LI_API li_status li_json_schema_check(const char *schema, size_t schema_len, const char *models, size_t models_len, li_error *err);

#ifdef __cplusplus
}
#endif
#endif
