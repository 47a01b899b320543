/* aws.h - what functions ask of other services than Lambda. Queues, topics and buses of this engine are served, so that what a function sends
 * goes on; any other request is answered with a 501 that names its service, and never leaves this machine. */
#ifndef LII_API_AWS_H
#define LII_API_AWS_H

#include <lambdainvoke/local_queue.h>

#include "api/request.h"

/* How a service speaks. */
typedef enum lii_protocol { LII_AWS_JSON, LII_AWS_QUERY, LII_AWS_REST } lii_protocol;

typedef struct lii_aws_call {
    lii_request *request;
    char service[40];            /* as requests are signed for it: "sqs" */
    char operation[80];          /* "" where the path says it */
    lii_protocol protocol;
} lii_aws_call;

/* One that is served: it answers. */
typedef struct lii_aws_operation {
    const char *service, *name;
    void (*run)(const lii_aws_call *call);
} lii_aws_operation;
extern const lii_aws_operation lii_sqs_operations[], lii_sns_operations[], lii_events_operations[];      /* each ends in a row without a name */

/* The route of what functions ask of a client of a WebSocket API; NULL: this target is none of these. */
const lii_route *lii_connections_route(li_slice target);

/* ---- sqs.c, sqs_send.c */
const char *lii_aws_text(const struct cJSON *map, const char *name);      /* "": there is none */
/* Send a message that has the members of SendMessage, and write the members of the response. is_content_based is as in li_local_send.
 * After an error, *code and *why describe it; *code is NULL if the message is valid and could not be stored. */
li_status lii_aws_message_send(li_local_queue *queue, int is_content_based, const struct cJSON *message, lii_json_writer *w, const char **code,
                               const char **why);

/* Answer with what is in out, JSON. */
void lii_aws_reply(const lii_aws_call *call);
/* The same to a client of SQS that sent a form; and what its form says, as the JSON of today's clients. NULL: no memory. */
void lii_aws_form_reply(const lii_aws_call *call);
struct cJSON *lii_aws_form_read(li_slice form);
/* Answer with an error in the words of the service's protocol. */
void lii_aws_refuse(const lii_aws_call *call, int32_t status, const char *code, const char *format, ...) __attribute__((format(printf, 4, 5)));
/* Answer that a message could not be stored, with an error that the SDKs retry: a throttle for LI_E_FULL, and 500 otherwise. */
void lii_aws_refuse_unstored(const lii_aws_call *call, li_status status);
const char *lii_aws_unstored_code(const char *service, li_status status);
const char *lii_aws_unstored_text(li_status status);
/* Add text between two marks of XML. */
void lii_aws_xml(lii_buf *out, const char *text, size_t len);

#endif
