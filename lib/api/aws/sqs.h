/* sqs.h - what the files of the SQS API share. sqs.c has the table of operations and those on queues, sqs_attributes.c
 * the attributes and tags of queues, sqs_send.c and sqs_receive.c the operations on messages, and sqs_move.c the
 * redrive out of a dead-letter queue. */
#ifndef LII_API_AWS_SQS_H
#define LII_API_AWS_SQS_H

#include <cjson/cJSON.h>

#include "api/aws/aws.h"

enum {
    LII_SQS_ARN_SIZE = 300,
    LII_SQS_VISIBILITY_MAX_S = 43200,
    LII_SQS_WAIT_MAX_S = 20,
    LII_SQS_DELAY_MAX_S = 900,
    LII_SQS_MESSAGE_MAX = 1048576
};

/* ---- sqs.c */
/* Respond with an error. Its code is the name of the error in the JSON protocol. */
void lii_sqs_refuse(const lii_aws_call *call, const lii_aws_error *error);
/* The queue that the request names. NULL: the response is an error. */
li_local_queue *lii_sqs_queue(const lii_aws_call *call, const cJSON *body);
/* NULL: the ARN is not of an existing local queue. */
li_local_queue *lii_sqs_queue_of_arn(li_engine *engine, const char *arn);
const char *lii_sqs_arn(const li_engine *engine, li_slice name, char arn[LII_SQS_ARN_SIZE]);
void lii_sqs_write_url(const lii_aws_call *call, const char *name, lii_json_writer *w);
/* Run an operation on one message, or on each entry of a batch. It writes the members of its result, or fills
 * *error. */
typedef li_status (*lii_sqs_action)(const lii_aws_call *call, li_local_queue *queue, const cJSON *entry,
                                    lii_json_writer *w, lii_aws_error *error);
void lii_sqs_run_one(const lii_aws_call *call, const cJSON *body, lii_sqs_action action);
void lii_sqs_run_batch(const lii_aws_call *call, const cJSON *body, lii_sqs_action action);

/* ---- sqs_attributes.c */
/* The options of a queue. Their annotations are a JSON object with Attributes, Tags and MoveTask, which is parsed into
 * notes. */
typedef struct lii_sqs_settings {
    li_local_queue_options options;
    char dead_letter_queue[100];
    cJSON *notes; /* NULL: out of memory */
} lii_sqs_settings;
void lii_sqs_settings_read(li_local_queue *queue, lii_sqs_settings *settings);
/* Create or update the queue, under the API's lock `changing`. */
li_status lii_sqs_settings_write(li_engine *engine, lii_sqs_settings *settings, lii_aws_error *error);
int lii_sqs_is_source_of(li_local_queue *queue, const li_local_queue *dead_letter_queue);
lii_aws_run lii_sqs_create_queue, lii_sqs_get_attributes, lii_sqs_list_tags;
lii_aws_run lii_sqs_update; /* SetQueueAttributes, TagQueue and UntagQueue */

/* ---- sqs_send.c */
void lii_sqs_write_md5(lii_json_writer *w, const char *name, li_slice data);
/* Sorts the attributes by name. Nothing is written if there are none. */
void lii_sqs_write_attributes_md5(lii_json_writer *w, const char *name, li_record_attribute *attributes, size_t n);
lii_aws_run lii_sqs_send, lii_sqs_send_batch;

/* ---- sqs_receive.c, sqs_move.c */
lii_aws_run lii_sqs_receive, lii_sqs_delete, lii_sqs_delete_batch, lii_sqs_change_visibility,
    lii_sqs_change_visibility_batch;
lii_aws_run lii_sqs_start_move, lii_sqs_list_moves, lii_sqs_cancel_move;

#endif
