/* quotas.h - numbers that the services raise now and then, as their documents had them in December 2026. Checks, forms
 * and texts read them here. Lambda's own are settings of the engine: engine/base/limits.h. */
#ifndef LII_SERVICE_QUOTAS_H
#define LII_SERVICE_QUOTAS_H

/* API Gateway: ms until a function has to answer. Those of Regional and private REST APIs can be raised on request. */
#define LII_QUOTA_REST_MS 29000
#define LII_QUOTA_REST_RAISED_MS 300000
#define LII_QUOTA_HTTP_API_MS 30000
#define LII_QUOTA_WEBSOCKET_MS 29000

/* Bytes of a request's body, or of a WebSocket message. */
#define LII_QUOTA_GATEWAY_BODY 10485760
#define LII_QUOTA_BALANCER_BODY 1048576
#define LII_QUOTA_WEBSOCKET_BODY 131072

/* CloudWatch Logs: subscription filters of a log group. */
#define LII_QUOTA_LOG_FILTERS 5

/* EventBridge: entries of one PutEvents, and the bytes that they stay below; targets of a rule. */
#define LII_QUOTA_PUT_ENTRIES 10
#define LII_QUOTA_PUT_BYTES 1048576
#define LII_QUOTA_RULE_TARGETS 5

/* Bytes of an input: EventBridge Scheduler, a state of Step Functions. */
#define LII_QUOTA_SCHEDULE_INPUT 262144
#define LII_QUOTA_STATE_INPUT 262144

/* A number as a form has it. */
#define LII_QUOTA_TEXT(quota) LII_QUOTA_TEXT_OF(quota)
#define LII_QUOTA_TEXT_OF(number) #number

#endif
