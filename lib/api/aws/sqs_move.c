/* sqs_move.c - StartMessageMoveTask, which redrives the messages of a dead-letter queue, and the operations that list
 * and cancel such tasks. A task is finished when its request is answered. The queue's annotations have the result of
 * its last one. sqs.c lists these operations. */
#include <stdio.h>

#include "api/aws/sqs.h"
#include "json/document.h"

enum { RATE_MAX = 500 };

typedef struct task {
    li_local_queue *source;
    int is_moving; /* 0: the queues that use the source are only counted */
    size_t n_users;
    uint64_t n_moved;
    li_status status;
} task;

static void move_back(void *user, li_local_queue *queue, const char *name)
{
    task *t = user;
    uint64_t n = 0;

    (void)name;
    if (!lii_sqs_is_source_of(queue, t->source))
        return;
    t->n_users++;
    if (t->is_moving && t->status == LI_OK)
        t->status = li_local_queue_move(t->source, queue, 1, &n);
    t->n_moved += n;
}

/* NULL: the response is an error. */
static li_local_queue *find(const lii_aws_call *call, const cJSON *body, const char *name)
{
    li_local_queue *queue = lii_sqs_queue_of_arn(call->request->engine, lii_aws_text(body, name));
    lii_aws_error error;

    if (!queue) {
        lii_aws_fail(&error, "ResourceNotFoundException",
                     "The resource that you specified for the %s parameter doesn't exist.", name);
        lii_sqs_refuse(call, &error);
    }
    return queue;
}

static li_status check(const lii_aws_call *call, const cJSON *body, task *t, const li_local_queue *destination,
                       lii_aws_error *error)
{
    int64_t rate = 0;

    li_local_queue_list(call->request->engine, move_back, t);
    if (t->n_users == 0)
        return lii_aws_fail(error, "InvalidParameterValue", "Source queue must be configured as a Dead Letter Queue.");
    if (destination &&
        (destination == t->source || li_local_queue_is_fifo(destination) != li_local_queue_is_fifo(t->source)))
        return lii_aws_fail(error, "InvalidParameterValue",
                            "The destination must be another queue of the same type as the source queue.");
    if (!lii_aws_integer(lii_aws_member(body, "MaxNumberOfMessagesPerSecond"), 1, RATE_MAX, &rate))
        return lii_aws_fail(
            error, "InvalidParameterValue",
            "Value for parameter MaxNumberOfMessagesPerSecond is invalid. Reason: Must be between 1 and 500.");
    if (rate > 0)
        li_part_log(
            call->request->engine, LI_LOG_WARN,
            "StartMessageMoveTask: MaxNumberOfMessagesPerSecond is not applied; all messages are moved at once");
    return LI_OK;
}

/* Stores the result of a task for ListMessageMoveTasks. */
static li_status remember(const lii_aws_call *call, const cJSON *body, const task *t, uint64_t n_to_move)
{
    const char *failure = NULL;
    lii_request *request = call->request;
    lii_aws_error error;
    lii_sqs_settings s;
    li_status status;
    cJSON *result;

    if (t->status != LI_OK)
        failure = li_strerror(t->status);
    else if (t->n_moved < n_to_move)
        failure = "CouldNotDetermineMessageSource";
    pthread_mutex_lock(&request->api->changing);
    lii_sqs_settings_read(t->source, &s);
    result = lii_doc_set(s.notes, "MoveTask", cJSON_CreateObject());
    lii_aws_set(result, "Status", failure ? "FAILED" : "COMPLETED");
    lii_aws_set(result, "FailureReason", failure);
    lii_aws_set(result, "SourceArn", lii_aws_text(body, "SourceArn"));
    lii_aws_set(result, "DestinationArn", cJSON_GetStringValue(lii_aws_member(body, "DestinationArn")));
    lii_doc_add_number(result, "ApproximateNumberOfMessagesMoved", (double)t->n_moved);
    lii_doc_add_number(result, "ApproximateNumberOfMessagesToMove", (double)n_to_move);
    lii_doc_add_number(result, "StartedTimestamp", (double)li_engine_now_ms(request->engine));
    status = lii_sqs_settings_write(request->engine, &s, &error);
    pthread_mutex_unlock(&request->api->changing);
    cJSON_Delete(s.notes);
    return status;
}

void lii_sqs_start_move(const lii_aws_call *call, const cJSON *body)
{
    task t = { .source = find(call, body, "SourceArn") };
    li_local_queue *destination = NULL;
    char handle[LI_ID_TEXT_SIZE];
    lii_aws_error error;
    uint64_t n_to_move;

    if (!t.source)
        return;
    if (lii_aws_text(body, "DestinationArn")[0]) {
        destination = find(call, body, "DestinationArn");
        if (!destination)
            return;
    }
    if (check(call, body, &t, destination, &error) != LI_OK) {
        lii_sqs_refuse(call, &error);
        return;
    }
    n_to_move = li_local_queue_visible(t.source);
    t.is_moving = 1;
    if (destination)
        t.status = li_local_queue_move(t.source, destination, 0, &t.n_moved);
    else
        li_local_queue_list(call->request->engine, move_back, &t);
    if (remember(call, body, &t, n_to_move) == LI_E_NOMEM)
        t.status = LI_E_NOMEM;
    if (t.status != LI_OK) {
        lii_aws_refuse_unstored(call, t.status);
        return;
    }
    lii_buf_addf(&call->request->out, "{\"TaskHandle\":\"%s\"}", lii_aws_new_id(call, handle));
    lii_aws_reply(call);
}

void lii_sqs_list_moves(const lii_aws_call *call, const cJSON *body)
{
    li_local_queue *source = find(call, body, "SourceArn");
    cJSON *response, *results, *last;
    lii_sqs_settings s;

    if (!source)
        return;
    lii_sqs_settings_read(source, &s);
    response = cJSON_CreateObject();
    results = lii_doc_add_array(response, "Results");
    last = cJSON_DetachItemFromObjectCaseSensitive(s.notes, "MoveTask");
    if (!s.notes)
        lii_doc_fail(results, NULL);
    else if (last)
        lii_doc_append(results, last);
    cJSON_Delete(s.notes);
    lii_aws_reply_document(call, response);
}

void lii_sqs_cancel_move(const lii_aws_call *call, const cJSON *body)
{
    lii_aws_error error;

    (void)body;
    lii_aws_fail(&error, "ResourceNotFoundException",
                 "Task does not exist. A task is finished when StartMessageMoveTask returns.");
    lii_sqs_refuse(call, &error);
}
