/* queue.c - local queues and their messages. */
#include <cjson/cJSON.h>
#include <stdio.h>
#include <string.h>

#include "api/aws/aws.h"
#include "base/utf8.h"

static void add_queue(void *user, li_local_queue *queue, const char *name)
{
    lii_json_writer *w = user;

    lii_json_open(w, '{');
    lii_json_member_string(w, "Name", name, LI_Z);
    lii_json_member_u64(w, "ApproximateNumberOfMessages", li_local_queue_visible(queue));
    lii_json_member_u64(w, "Messages", li_local_queue_count(queue));
    lii_json_close(w, '}');
}

static void list_queues(lii_request *request)
{
    lii_json_writer w;

    lii_reply_list(request, &w, "Queues");
    li_local_queue_list(request->engine, add_queue, &w);
    lii_reply_list_end(request, &w);
}

/* The options of the queue that the path names. */
static li_local_queue_options default_options(const lii_request *request)
{
    li_local_queue_options options = LI_LOCAL_QUEUE_OPTIONS_INIT;

    options.name = request->parts[0];
    options.is_fifo = lii_is_fifo_name(options.name) != 0;
    return options;
}

/* Create a queue, or find the existing one. That one keeps its options, so asking for others is a conflict. */
static void put_queue(lii_request *request)
{
    enum { TWELVE_HOURS = 43200 };
    li_local_queue_options options = default_options(request);
    cJSON *body = lii_body_of(request, "VisibilityTimeout:w ContentBasedDeduplication:b");
    const cJSON *content = cJSON_GetObjectItemCaseSensitive(body, "ContentBasedDeduplication");
    int has_content = cJSON_IsBool(content), has_timeout;
    li_status status = LI_E_CONFLICT;
    li_error err = LI_ERROR_INIT;
    li_local_queue *queue = NULL;
    lii_json_writer w;
    int64_t seconds;

    if (!body)
        return;
    options.is_content_based = cJSON_IsTrue(content) != 0;
    has_timeout = lii_body_number(request, body, "VisibilityTimeout", 0, TWELVE_HOURS, &seconds);
    cJSON_Delete(body);
    if (has_timeout < 0)
        return;
    if (has_timeout)
        options.visibility_timeout_ms = (uint64_t)seconds * 1000;
    /* Creating a stored queue again replaces its options, which a request without any does not ask for. */
    if (has_timeout || has_content || li_local_queue_find(request->engine, options.name.ptr, options.name.len, &queue) != LI_OK)
        status = li_local_queue_new(request->engine, &options, &queue, &err);
    if (status != LI_OK && status != LI_E_CONFLICT) {
        lii_reply_plain(request, status, &err);
    } else if (has_timeout && li_local_queue_get_visibility_timeout_ms(queue) != options.visibility_timeout_ms) {
        lii_reply_error(request, 409, "ResourceConflictException", "User",
                        "The queue %s already exists with a different VisibilityTimeout (%llu)", options.name.ptr,
                        (unsigned long long)li_local_queue_get_visibility_timeout_ms(queue) / 1000);
    } else if (has_content && (uint32_t)li_local_queue_is_content_based(queue) != options.is_content_based) {
        lii_reply_error(request, 409, "ResourceConflictException", "User", "The queue %s already exists with ContentBasedDeduplication %s",
                        options.name.ptr,
                        options.is_content_based ? "false" : "true");
    } else {
        lii_json_begin(&w, &request->out);
        add_queue(&w, queue, li_local_queue_get_name(queue));
        lii_reply(request, status == LI_OK ? 201 : 200);
    }
}

static li_local_queue *find_queue(lii_request *request)
{
    li_slice name = request->parts[0];
    li_local_queue *queue = NULL;

    if (li_local_queue_find(request->engine, name.ptr, name.len, &queue) != LI_OK &&
        !(lii_request_refresh(request) && li_local_queue_find(request->engine, name.ptr, name.len, &queue) == LI_OK)) {
        lii_reply_error(request, 404, "ResourceNotFoundException", "User", "There is no local queue %s", request->parts[0].ptr);
        return NULL;
    }
    return queue;
}

typedef struct listing {
    lii_json_writer *w;
    int is_fifo;
} listing;

static void write_message(void *user, const li_local_message *m)
{
    const listing *l = user;
    lii_json_writer *w = l->w;
    char id[LI_ID_TEXT_SIZE], number[24];
    size_t i;

    li_id_format(&m->id, id);
    lii_json_open(w, '{');
    lii_json_member_string(w, "MessageId", id, LI_Z);
    lii_json_member_string(w, "Body", m->body, m->body_len);
    for (i = m->n_attributes + m->n_system; l->is_fifo && i-- > m->n_attributes;)       /* clients read these two outside Attributes too */
        if (lii_slice_is(m->attributes[i].name, "MessageGroupId")) {
            lii_json_member_string(w, "MessageGroupId", m->attributes[i].value.ptr, m->attributes[i].value.len);
            lii_json_member_u64(w, "ApproximateReceiveCount", m->receive_count);
            break;
        }
    lii_json_key(w, "Attributes");
    lii_json_open(w, '{');
    snprintf(number, sizeof number, "%llu", (unsigned long long)m->sent_ms);
    lii_json_member_string(w, "SentTimestamp", number, LI_Z);
    snprintf(number, sizeof number, "%llu", (unsigned long long)m->receive_count);
    lii_json_member_string(w, "ApproximateReceiveCount", number, LI_Z);
    for (i = m->n_attributes; i < m->n_attributes + m->n_system; i++) {
        lii_json_key_text(w, m->attributes[i].name.ptr, m->attributes[i].name.len);
        lii_json_string(w, m->attributes[i].value.ptr, m->attributes[i].value.len);
    }
    lii_json_close(w, '}');
    lii_json_key(w, "MessageAttributes");
    lii_json_open(w, '{');
    for (i = 0; i < m->n_attributes; i++)
        lii_aws_write_attribute(w, &m->attributes[i]);
    lii_json_close(w, '}');
    lii_json_close(w, '}');
}

enum { MESSAGES_SHOWN = 1000 };

static void get_messages(lii_request *request)
{
    li_local_queue *queue = find_queue(request);
    lii_json_writer w;
    listing l = { &w, 0 };

    if (!queue)
        return;
    l.is_fifo = li_local_queue_is_fifo(queue);
    lii_reply_list(request, &w, "Messages");
    li_local_queue_peek_each(queue, MESSAGES_SHOWN, write_message, &l);
    lii_reply_list_end(request, &w);
}

/* With local_queues.auto, a send creates its queue. NULL: the response is an error. */
static li_local_queue *find_or_create(lii_request *request)
{
    li_local_queue_options options = default_options(request);
    li_error err = LI_ERROR_INIT;
    li_local_queue *queue = NULL;
    int64_t is_on = 0;
    li_status status;

    if (li_local_queue_find(request->engine, options.name.ptr, options.name.len, &queue) == LI_OK)
        return queue;
    li_config_get(request->engine, "local_queues.auto", &is_on);
    if (!is_on)
        return find_queue(request);
    status = li_local_queue_new(request->engine, &options, &queue, &err);
    if (!queue)
        lii_reply_plain(request, status, &err);
    return queue;
}

static void wrong(lii_request *request, const char *why)
{
    lii_reply_error(request, 400, "InvalidParameterValueException", "User", "%s", why);
}

/* The body itself is the message, JSON or not. */
static void send_text(lii_request *request, li_local_queue *queue, li_slice text)
{
    char id_text[LI_ID_TEXT_SIZE];
    li_status status;
    li_id id;

    if (text.len == 0 || lii_utf8_end(text.ptr, text.len) < text.len) {
        wrong(request, text.len > 0 ? "The message body must be valid UTF-8." : "The message body must not be empty.");
        return;
    }
    status = li_local_queue_send(queue, text.ptr, text.len, NULL, 0, &id);
    if (status != LI_OK) {
        lii_reply_status(request, status, NULL);
        return;
    }
    li_id_format(&id, id_text);
    lii_buf_addf(&request->out, "{\"MessageId\":\"%s\"}", id_text);
    lii_reply(request, 200);
}

static int is_object(li_slice text)
{
    while (text.len > 0 && memchr(" \t\r\n", text.ptr[0], 4)) {
        text.ptr++;
        text.len--;
    }
    return text.len > 0 && text.ptr[0] == '{';
}

/* What SendMessage of SQS has: {"MessageBody": text} with attributes, a delay, a group; any other body is itself the message. */
static void send_message(lii_request *request)
{
    li_local_queue *queue = find_or_create(request);
    li_slice text = request->given.body;
    lii_aws_error error;
    lii_json_writer w;
    li_status status;
    cJSON *body;

    if (!queue)
        return;
    if (!li_local_queue_is_fifo(queue) && !is_object(text)) {
        send_text(request, queue, text);
        return;
    }
    body = lii_body(request);
    if (!body)
        return;
    if (!li_local_queue_is_fifo(queue) && !cJSON_IsString(cJSON_GetObjectItemCaseSensitive(body, "MessageBody"))) {
        send_text(request, queue, text);
    } else {
        lii_json_begin(&w, &request->out);
        lii_json_open(&w, '{');
        status = lii_aws_message_send(NULL, queue, body, &w, &error);
        lii_json_close(&w, '}');
        if (status != LI_OK)
            lii_buf_clear(&request->out);
        if (status == LI_E_VALIDATION)
            wrong(request, error.text);
        else
            lii_reply_result(request, 200, status, NULL);
    }
    cJSON_Delete(body);
}

const lii_route lii_queue_routes[] = {
    { "GET", "/_lambdainvoke/queues", "queues", list_queues, LII_DOCUMENT, LII_ADMIN },
    { "PUT", "/_lambdainvoke/queues/{}", "queues", put_queue, LII_DOCUMENT, LII_ADMIN },
    { "GET", "/_lambdainvoke/queues/{}/messages", "messages", get_messages, LII_DOCUMENT, LII_ADMIN },
    { "POST", "/_lambdainvoke/queues/{}/messages", "messages", send_message, 2 * LII_DOCUMENT, LII_ADMIN },
    LII_ROUTES_END
};
