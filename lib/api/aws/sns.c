/* sns.c - Publish: a form, as AWS's clients send it, becomes a message for the topic's subscriptions of this engine. */
#include <stdio.h>
#include <string.h>

#include "api/aws/aws.h"
#include "base/error.h"

enum { ATTRIBUTES_MAX = 64, NAME_MAX_LEN = 80 };

/* A member of the form, decoded into room, which is as long as the form. 0: it is not there. */
static int find(li_slice form, const char *name, char *room, li_slice *value)
{
    size_t len = strlen(name), at = 0;

    while (at < form.len) {
        const char *start = form.ptr + at, *end = memchr(start, '&', form.len - at);
        size_t n = end ? (size_t)(end - start) : form.len - at;

        if (n > len && memcmp(start, name, len) == 0 && start[len] == '=') {
            long size = lii_percent_decode(lii_slice(start + len + 1, n - len - 1), 1, room, form.len + 1);

            *value = lii_slice(room, size < 0 ? 0 : (size_t)size);
            return size >= 0;
        }
        at += n + 1;
    }
    return 0;
}

static int copy(li_slice form, const char *name, const char *as, char *room, lii_json_writer *w)
{
    li_slice value;

    if (!find(form, name, room, &value))
        return 0;
    lii_json_member_string(w, as, value.ptr, value.len);
    return 1;
}

/* MessageAttributes.entry.1.Name, .Value.DataType and .Value.StringValue */
static void write_attributes(li_slice form, char *room, lii_json_writer *w)
{
    char name[NAME_MAX_LEN];
    li_slice value;
    int i;

    lii_json_key(w, "messageAttributes");
    lii_json_open(w, '{');
    for (i = 1; i <= ATTRIBUTES_MAX; i++) {
        snprintf(name, sizeof name, "MessageAttributes.entry.%d.Name", i);
        if (!find(form, name, room, &value))
            break;
        lii_json_key_text(w, value.ptr, value.len);
        lii_json_open(w, '{');
        snprintf(name, sizeof name, "MessageAttributes.entry.%d.Value.DataType", i);
        copy(form, name, "Type", room, w);
        snprintf(name, sizeof name, "MessageAttributes.entry.%d.Value.StringValue", i);
        if (!copy(form, name, "Value", room, w)) {
            snprintf(name, sizeof name, "MessageAttributes.entry.%d.Value.BinaryValue", i);
            copy(form, name, "Value", room, w);
        }
        lii_json_close(w, '}');
    }
    lii_json_close(w, '}');
}

/* The response was written before the message was published. */
static void published(void *user, const li_trigger_answer *answer)
{
    lii_aws_call call = { user, "sns", "Publish", LII_AWS_QUERY };

    if (answer->refusal != LI_OK)
        lii_aws_refuse_unstored(&call, answer->refusal);
    else
        lii_reply_raw(call.request, 200, "text/xml", call.request->out.data, call.request->out.len);
}

static void publish(const lii_aws_call *call)
{
    lii_request *request = call->request;
    li_slice form = request->given.body;
    char *room = lii_alloc(&lii_malloc_allocator, form.len + 1), id_text[LI_ID_TEXT_SIZE];
    li_error err = LI_ERROR_INIT;
    li_status status = LI_E_NOMEM;
    lii_buf occurrence;
    lii_json_writer w;
    li_id id;

    pthread_mutex_lock(&request->api->locked.lock);
    lii_random_id(&request->api->locked.random, &id);
    pthread_mutex_unlock(&request->api->locked.lock);
    li_id_format(&id, id_text);
    lii_buf_init(&occurrence, &lii_malloc_allocator);
    lii_json_begin(&w, &occurrence);
    lii_json_open(&w, '{');
    lii_json_member_string(&w, "messageId", id_text, LI_Z);
    if (room) {
        if (!copy(form, "TopicArn", "topic", room, &w))
            copy(form, "TargetArn", "topic", room, &w);
        copy(form, "Message", "message", room, &w);
        copy(form, "Subject", "subject", room, &w);
        copy(form, "MessageStructure", "messageStructure", room, &w);
        write_attributes(form, room, &w);
        lii_json_close(&w, '}');
        status = occurrence.status;
    }
    lii_buf_addf(&request->out, "<PublishResponse xmlns=\"http://sns.amazonaws.com/doc/2010-03-31/\"><PublishResult><MessageId>%s</MessageId></PublishResult>"
                 "<ResponseMetadata><RequestId>%s</RequestId></ResponseMetadata></PublishResponse>", id_text, id_text);
    if (status == LI_OK)
        status = request->out.status;
    if (status == LI_OK)
        status = li_trigger_publish(request->engine, "sns", LI_Z, occurrence.data, occurrence.len, published, request, &err);
    lii_free(&lii_malloc_allocator, room);
    lii_buf_fini(&occurrence);
    if (status == LI_E_NOMEM)
        lii_aws_refuse_unstored(call, status);
    else if (status != LI_OK)
        lii_aws_refuse(call, 400, "InvalidParameter", "Invalid parameter: %s", err.text);
}

const lii_aws_operation lii_sns_operations[] = { { "sns", "Publish", publish }, { NULL, NULL, NULL } };
