/* sns_publish.c - Publish and PublishBatch: checks messages as SNS does, and responds when the topic's subscriptions
 * have stored them. The messages of a batch are published one after the other, which keeps their order in a FIFO queue
 * at an endpoint too. */
#include <stdio.h>

#include "api/aws/sns.h"
#include "base/utf8.h"
#include "json/document.h"
#include "json/scan.h"

enum { MESSAGE_MAX = 262144, SUBJECT_MAX = 100 };

typedef struct publishing {
    lii_aws_call call;
    cJSON *entries;     /* a copy; Publish has one */
    const cJSON *entry; /* the one that is being published */
    int is_batch, n_unstored;
    li_status status; /* of the last entry that failed */
    lii_aws_error error;
    lii_json_writer successful, failed;
    lii_buf failures;
    char id[LI_ID_TEXT_SIZE];
    char topic[LII_SNS_ARN_SIZE];
    char trace[LII_AWS_TRACE];
} publishing;

/* ---- checking */

static li_status invalid(lii_aws_error *error, const char *why)
{
    return lii_aws_fail(error, "InvalidParameter", "Invalid parameter: %s", why);
}

static li_status check_structure(const char *message, const char *structure, lii_aws_error *error)
{
    size_t len = strlen(message);

    if (strcmp(structure, "json") != 0)
        return invalid(error, "MessageStructure");
    if (lii_json_check(message, len, LII_JSON_DEPTH, NULL) != 0)
        return invalid(error, "Message Structure - JSON message body failed to parse");
    if (lii_json_get(lii_json_root(message, len), "default", LI_Z).type != LII_JSON_STRING)
        return invalid(error, "Message Structure - No default entry in JSON message body");
    return LI_OK;
}

static int is_subject(const char *text)
{
    size_t n = 0;

    for (; *text; text++) {
        if ((unsigned char)*text < ' ')
            return 0;
        if (((unsigned char)*text & 0xc0) != 0x80) /* not a continuation byte of UTF-8 */
            n++;
    }
    return n > 0 && n <= SUBJECT_MAX;
}

static li_status check(const cJSON *entry, lii_aws_error *error)
{
    static const char *const ids[] = { "MessageGroupId", "MessageDeduplicationId" };
    const char *message = lii_aws_text(entry, "Message");
    const char *why;
    size_t size = strlen(message);
    size_t i;
    const cJSON *each;

    if (size == 0)
        return invalid(error, "Empty message");
    if (lii_utf8_end(message, size) < size)
        return invalid(error, "Message Reason: it must be UTF-8 text without NUL characters");
    if (lii_aws_member(entry, "Subject") && !is_subject(lii_aws_text(entry, "Subject")))
        return invalid(error, "Subject");
    for (i = 0; i < sizeof ids / sizeof ids[0]; i++)
        if (lii_aws_member(entry, ids[i]) && !lii_aws_is_fifo_id(lii_aws_text(entry, ids[i])))
            return lii_aws_fail(
                error, "InvalidParameter",
                "Invalid parameter: %s Reason: it must be 1 to 128 alphanumeric and punctuation characters", ids[i]);
    cJSON_ArrayForEach(each, lii_aws_map(entry, "MessageAttributes")) {
        why = lii_aws_check_attribute(each, &size);
        if (why)
            return lii_aws_fail(error, "ParameterValueInvalid", "The message attribute '%.100s' %s.", each->string,
                                why);
    }
    if (size > MESSAGE_MAX)
        return invalid(error, "Message too long");
    if (!lii_aws_text(entry, "MessageStructure")[0])
        return LI_OK;
    return check_structure(message, lii_aws_text(entry, "MessageStructure"), error);
}

/* ---- publishing */

static void write_occurrence(const publishing *p, lii_json_writer *w)
{
    static const struct {
        const char *parameter, *member;
    } names[] = { { "Message", "message" },
                  { "Subject", "subject" },
                  { "MessageStructure", "messageStructure" },
                  { "MessageGroupId", "messageGroupId" },
                  { "MessageDeduplicationId", "messageDeduplicationId" } };
    const char *text;
    const cJSON *each;
    size_t i;

    lii_json_open(w, '{');
    lii_json_member_string(w, "topic", p->topic, LI_Z);
    lii_json_member_string(w, "messageId", p->id, LI_Z);
    if (p->trace[0])
        lii_json_member_string(w, "traceHeader", p->trace, LI_Z);
    for (i = 0; i < sizeof names / sizeof names[0]; i++) {
        text = lii_aws_text(p->entry, names[i].parameter);
        if (text[0])
            lii_json_member_string(w, names[i].member, text, LI_Z);
    }
    lii_json_key(w, "messageAttributes");
    lii_json_open(w, '{');
    cJSON_ArrayForEach(each, lii_aws_map(p->entry, "MessageAttributes")) {
        const char *type = lii_aws_text(each, "DataType");
        int is_binary = strncmp(type, "Binary", strlen("Binary")) == 0;

        text = lii_aws_text(each, is_binary ? "BinaryValue" : "StringValue");
        lii_json_key_text(w, each->string, strlen(each->string));
        lii_json_open(w, '{');
        lii_json_member_string(w, "Type", type, LI_Z);
        lii_json_member_string(w, "Value", text, LI_Z);
        lii_json_close(w, '}');
    }
    lii_json_close(w, '}');
    lii_json_close(w, '}');
}

/* The SDKs retry a failed request, but not the failed entries of a successful one. */
static void finish(publishing *p)
{
    lii_buf *out = &p->call.request->out;
    int has_failed = p->status != LI_OK;

    if (p->is_batch)
        has_failed = p->n_unstored == cJSON_GetArraySize(p->entries);
    if (has_failed) {
        lii_sns_end(&p->call, p->status, &p->error);
    } else {
        if (p->is_batch) {
            lii_buf_add_z(out, "],\"Failed\":[");
            lii_buf_add(out, p->failures.data, p->failures.len);
            lii_buf_add_z(out, "]}");
            if (out->status == LI_OK)
                out->status = p->failures.status;
        }
        lii_aws_reply(&p->call);
    }
    lii_buf_fini(&p->failures);
    cJSON_Delete(p->entries);
    lii_free(&lii_malloc_allocator, p);
}

static void note_failure(publishing *p, li_status status)
{
    p->status = status;
    if (status != LI_E_VALIDATION)
        p->n_unstored++;
    lii_aws_write_failure(&p->call, p->entry, status, &p->error, &p->failed);
}

static void publish_from(publishing *p, const cJSON *entry);

/* The answer of a FIFO topic has the members of the result. */
static void published(void *user, const li_trigger_answer *answer)
{
    publishing *p = user;
    lii_json_writer *w = &p->successful;

    if (answer->refusal != LI_OK) {
        note_failure(p, answer->refusal);
    } else {
        lii_json_open(w, '{');
        if (p->is_batch)
            lii_json_member_string(w, "Id", lii_aws_text(p->entry, "Id"), LI_Z);
        if (answer->body_len > 2)
            lii_json_raw(w, answer->body + 1, answer->body_len - 2);
        else
            lii_json_member_string(w, "MessageId", p->id, LI_Z);
        lii_json_close(w, '}');
    }
    publish_from(p, p->entry->next);
}

/* After LI_OK, p belongs to published. */
static li_status publish_entry(publishing *p)
{
    li_error err = LI_ERROR_INIT;
    li_status status = check(p->entry, &p->error);
    lii_buf occurrence;
    lii_json_writer w;

    if (status != LI_OK)
        return status;
    lii_aws_new_id(&p->call, p->id);
    lii_aws_record_send(&p->call, p->trace, p->topic, li_z(lii_aws_text(p->entry, "Message")));
    lii_buf_init(&occurrence, &lii_malloc_allocator);
    lii_json_begin(&w, &occurrence);
    write_occurrence(p, &w);
    status = occurrence.status;
    if (status == LI_OK)
        status = li_trigger_publish(p->call.request->engine, "sns", LI_Z, occurrence.data, occurrence.len, published, p,
                                    &err);
    lii_buf_fini(&occurrence);
    if (status == LI_OK || status == LI_E_NOMEM)
        return status;
    return invalid(&p->error, err.text);
}

static void publish_from(publishing *p, const cJSON *entry)
{
    li_status status;

    for (; entry; entry = entry->next) {
        p->entry = entry;
        status = publish_entry(p);
        if (status == LI_OK)
            return;
        note_failure(p, status);
    }
    finish(p);
}

/* Takes over entries. */
static void begin(const lii_aws_call *call, const char *topic, cJSON *entries, int is_batch)
{
    publishing *p = NULL;
    lii_aws_error error;
    li_status status = lii_sns_find_topic(call, topic, NULL, NULL, &error);

    if (status == LI_OK && cJSON_GetArraySize(entries) > 0)
        p = lii_zalloc(&lii_malloc_allocator, sizeof *p);
    if (status == LI_OK && !p)
        status = LI_E_NOMEM;
    if (!p) {
        cJSON_Delete(entries);
        lii_sns_end(call, status, &error);
        return;
    }
    p->call = *call;
    p->entries = entries;
    p->is_batch = is_batch;
    snprintf(p->topic, sizeof p->topic, "%s", topic);
    lii_aws_trace(call, p->trace);
    lii_buf_init(&p->failures, &lii_malloc_allocator);
    lii_json_begin(&p->failed, &p->failures);
    if (is_batch)
        lii_reply_list(call->request, &p->successful, "Successful");
    else
        lii_json_begin(&p->successful, &call->request->out);
    publish_from(p, cJSON_GetArrayItem(entries, 0));
}

void lii_sns_publish(const lii_aws_call *call, const cJSON *body)
{
    cJSON *entries;

    if (lii_aws_member(body, "PhoneNumber")) {
        lii_aws_refuse(call, 400, "InvalidParameter",
                       "Invalid parameter: PhoneNumber Reason: this server does not send SMS messages");
        return;
    }
    entries = cJSON_CreateArray();
    lii_doc_append(entries, cJSON_Duplicate(body, 1));
    begin(call, lii_aws_either_text(body, "TopicArn", "TargetArn"), entries, 0);
}

void lii_sns_publish_batch(const lii_aws_call *call, const cJSON *body)
{
    const cJSON *entries = lii_aws_member(body, "PublishBatchRequestEntries");
    const cJSON *each;
    lii_aws_error error;
    li_status status = lii_aws_check_batch(entries, &error);
    size_t size = 0;

    cJSON_ArrayForEach(each, entries) {
        size += lii_aws_message_size(each, "Message");
    }
    if (status == LI_OK && size > MESSAGE_MAX)
        status = lii_aws_fail(&error, "BatchRequestTooLong",
                              "The length of all the messages put together is more than the limit.");
    if (status == LI_OK)
        begin(call, lii_aws_text(body, "TopicArn"), cJSON_Duplicate(entries, 1), 1);
    else
        lii_sns_refuse(call, &error);
}
