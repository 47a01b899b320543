/* sqs_attributes.c - CreateQueue, and the operations on the attributes and tags of a queue. Attributes that change how
 * a queue works become its options. The others, such as policies and encryption keys, are only stored in its
 * annotations. sqs.c lists these operations. */
#include <stddef.h>
#include <stdio.h>

#include "api/aws/sqs.h"
#include "base/private.h"
#include "json/document.h"

enum { QUEUE_NAME_MAX = 80, RETENTION_S = 345600, RETENTION_MAX_S = 1209600, RECEIVES_MAX = 1000, TAGS_MAX = 50 };

static const struct number {
    const char *name;
    size_t option; /* the offset of a uint64_t */
    int64_t lowest, highest;
    uint64_t unit;
} numbers[] = {
    { "VisibilityTimeout", offsetof(li_local_queue_options, visibility_timeout_ms), 0, LII_SQS_VISIBILITY_MAX_S, 1000 },
    { "DelaySeconds", offsetof(li_local_queue_options, delay_ms), 0, LII_SQS_DELAY_MAX_S, 1000 },
    { "MaximumMessageSize", offsetof(li_local_queue_options, max_message_bytes), 1024, LII_SQS_MESSAGE_MAX, 1 },
    { "MessageRetentionPeriod", offsetof(li_local_queue_options, retention_ms), 60, RETENTION_MAX_S, 1000 },
    { "ReceiveMessageWaitTimeSeconds", offsetof(li_local_queue_options, wait_ms), 0, LII_SQS_WAIT_MAX_S, 1000 },
};
enum { N_NUMBERS = sizeof numbers / sizeof numbers[0] };

#define STORED "Policy RedriveAllowPolicy KmsMasterKeyId KmsDataKeyReusePeriodSeconds SqsManagedSseEnabled"
#define OF_FIFO "FifoQueue ContentBasedDeduplication DeduplicationScope FifoThroughputLimit"

static uint64_t *option_of(lii_sqs_settings *s, const struct number *n)
{
    return (uint64_t *)(void *)((char *)&s->options + n->option);
}

/* NULL: out of memory. */
static cJSON *part_of(cJSON *notes, const char *name)
{
    cJSON *part = cJSON_GetObjectItemCaseSensitive(notes, name);

    if (cJSON_IsObject(part) ||
        cJSON_IsInvalid(part)) /* an incomplete part must stay, so that the notes are not stored */
        return part;
    return lii_doc_set(notes, name, cJSON_CreateObject());
}

static void set_number(cJSON *map, const char *name, uint64_t value)
{
    char text[24];

    snprintf(text, sizeof text, "%llu", (unsigned long long)value);
    lii_aws_set(map, name, text);
}

/* ---- settings */

static void copy_options(void *user, const li_local_queue_options *options)
{
    lii_sqs_settings *s = user;

    s->options = *options;
    s->options.is_change = 1;
    snprintf(s->dead_letter_queue, sizeof s->dead_letter_queue, "%.*s", LII_TEXT_OF(options->dead_letter_queue));
    if (lii_doc_parse(options->annotations.ptr, options->annotations.len, &s->notes) == LI_E_NOMEM)
        return;
    if (!cJSON_IsObject(s->notes)) {
        cJSON_Delete(s->notes);
        s->notes = cJSON_CreateObject();
    }
}

void lii_sqs_settings_read(li_local_queue *queue, lii_sqs_settings *s)
{
    memset(s, 0, sizeof *s);
    li_local_queue_describe(queue, copy_options, s);
}

li_status lii_sqs_settings_write(li_engine *engine, lii_sqs_settings *s, lii_aws_error *error)
{
    char *text = cJSON_PrintUnformatted(s->notes);
    li_error err = LI_ERROR_INIT;
    li_local_queue *dead;
    li_status status;

    /* it was deleted */
    if (s->dead_letter_queue[0] && li_local_queue_find(engine, s->dead_letter_queue, LI_Z, &dead) != LI_OK) {
        s->dead_letter_queue[0] = '\0';
        s->options.max_receive_count = 0;
    }
    s->options.dead_letter_queue = lii_slice(s->dead_letter_queue[0] ? s->dead_letter_queue : NULL, LI_Z);
    s->options.annotations = li_z(text);
    status = text ? li_local_queue_new(engine, &s->options, NULL, &err) : LI_E_NOMEM;
    cJSON_free(text);
    if (status == LI_E_FULL)
        return lii_aws_fail(error, "OverLimit", "%s", err.text);
    if (status == LI_E_VALIDATION || status == LI_E_INVALID || status == LI_E_NOT_FOUND)
        return lii_aws_fail(error, "InvalidParameterValue", "%s", err.text);
    return status;
}

static void copy_dead_letter_queue(void *name, const li_local_queue_options *options)
{
    *(const char **)name = options->dead_letter_queue.ptr; /* it lives as long as that queue */
}

int lii_sqs_is_source_of(li_local_queue *queue, const li_local_queue *dead_letter_queue)
{
    const char *name = NULL;

    li_local_queue_describe(queue, copy_dead_letter_queue, &name);
    return name && strcmp(name, li_local_queue_get_name(dead_letter_queue)) == 0;
}

/* ---- attributes as a map */

static cJSON *attributes_of(const li_engine *engine, lii_sqs_settings *s)
{
    const li_local_queue_options *o = &s->options;
    cJSON *map = cJSON_CreateObject();
    char arn[LII_SQS_ARN_SIZE], policy[LII_SQS_ARN_SIZE + 80];
    const cJSON *each;
    size_t i;

    if (!lii_doc_is_complete(s->notes))
        lii_doc_fail(map, NULL);
    for (i = 0; i < N_NUMBERS; i++)
        set_number(map, numbers[i].name, *option_of(s, &numbers[i]) / numbers[i].unit);
    if (o->retention_ms == 0) /* it has no limit, which SQS cannot express */
        set_number(map, "MessageRetentionPeriod", RETENTION_MAX_S);
    if (s->dead_letter_queue[0]) {
        snprintf(policy, sizeof policy, "{\"deadLetterTargetArn\":\"%s\",\"maxReceiveCount\":%llu}",
                 lii_sqs_arn(engine, lii_slice(s->dead_letter_queue, LI_Z), arn),
                 (unsigned long long)o->max_receive_count);
        lii_aws_set(map, "RedrivePolicy", policy);
    }
    if (o->is_fifo) {
        lii_aws_set(map, "FifoQueue", "true");
        lii_aws_set_boolean(map, "ContentBasedDeduplication", o->is_content_based != 0);
        lii_aws_set(map, "DeduplicationScope", o->is_group_scoped ? "messageGroup" : "queue");
        lii_aws_set(map, "FifoThroughputLimit", "perQueue");
    }
    cJSON_ArrayForEach(each, lii_aws_map(s->notes, "Attributes")) {

        lii_aws_set(map, each->string, cJSON_GetStringValue(each));
    }
    return map;
}

/* Returns what is wrong with a RedrivePolicy, or NULL. *count receives its maxReceiveCount. */
static const char *check_redrive(const lii_sqs_settings *s, const cJSON *policy, const li_local_queue *dead,
                                 int64_t *count)
{
    if (!cJSON_IsObject(policy))
        return "Redrive policy is not a valid JSON map.";
    if (!dead)
        return "Dead letter target does not exist.";
    if (!lii_aws_integer(lii_aws_member(policy, "maxReceiveCount"), 1, RECEIVES_MAX, count))
        return "maxReceiveCount must be from 1 to 1000.";
    if ((uint32_t)li_local_queue_is_fifo(dead) != s->options.is_fifo)
        return "Dead-letter queue must be same type of queue as the source.";
    return NULL;
}

static li_status set_redrive(li_engine *engine, lii_sqs_settings *s, const char *text, lii_aws_error *error)
{
    const li_local_queue *dead;
    const char *why = NULL;
    int64_t count = 10;
    cJSON *policy;

    if (lii_doc_parse(text, strlen(text), &policy) == LI_E_NOMEM)
        return LI_E_NOMEM;
    dead = lii_sqs_queue_of_arn(engine, lii_aws_text(policy, "deadLetterTargetArn"));
    if (text[0])
        why = check_redrive(s, policy, dead, &count);
    cJSON_Delete(policy);
    if (why)
        return lii_aws_fail(error, "InvalidParameterValue",
                            "Value %.200s for parameter RedrivePolicy is invalid. Reason: %s", text, why);
    if (dead) {
        snprintf(s->dead_letter_queue, sizeof s->dead_letter_queue, "%s", li_local_queue_get_name(dead));
        s->options.max_receive_count = (uint64_t)count;
    } else {
        s->dead_letter_queue[0] = '\0';
        s->options.max_receive_count = 0;
    }
    return LI_OK;
}

/* Returns 0 if the value is invalid. */
static int set_fifo_attribute(lii_sqs_settings *s, const cJSON *a, const char *text)
{
    int choice = lii_aws_boolean(a);

    if (strcmp(a->string, "FifoQueue") == 0)
        return choice == (int)s->options.is_fifo;
    if (strcmp(a->string, "ContentBasedDeduplication") == 0) {
        s->options.is_content_based = choice == 1;
    } else if (strcmp(a->string, "DeduplicationScope") == 0) {
        choice = lii_word_place("queue messageGroup", ' ', lii_slice(text, LI_Z));
        s->options.is_group_scoped = strcmp(text, "messageGroup") == 0;
    } else {
        choice = lii_word_place("perQueue perMessageGroupId", ' ', lii_slice(text, LI_Z));
        lii_aws_set(part_of(s->notes, "Attributes"), a->string, text);
    }
    return choice >= 0;
}

static li_status set_attribute(li_engine *engine, lii_sqs_settings *s, const cJSON *a, lii_aws_error *error)
{
    const char *text = lii_aws_string(a);
    li_slice name = lii_slice(a->string, LI_Z);
    int64_t value = 0;
    int is_valid = 1;
    size_t i = 0;

    while (i < N_NUMBERS && !lii_slice_is(name, numbers[i].name))
        i++;
    if (i < N_NUMBERS) {
        is_valid = lii_aws_integer(a, numbers[i].lowest, numbers[i].highest, &value);
        *option_of(s, &numbers[i]) = (uint64_t)value * numbers[i].unit;
    } else if (lii_slice_is(name, "RedrivePolicy")) {
        return set_redrive(engine, s, text, error);
    } else if (lii_word_place(STORED, ' ', name) >= 0) {
        lii_aws_set(part_of(s->notes, "Attributes"), a->string, text[0] ? text : NULL);
    } else if (lii_word_place(OF_FIFO, ' ', name) >= 0 && s->options.is_fifo) {
        is_valid = set_fifo_attribute(s, a, text);
    } else {
        return lii_aws_fail(error, "InvalidAttributeName", "Unknown Attribute %.100s.", a->string);
    }
    if (!is_valid)
        return lii_aws_fail(error, "InvalidAttributeValue", "Invalid value for the parameter %s.", a->string);
    return LI_OK;
}

static li_status set_attributes(li_engine *engine, lii_sqs_settings *s, const cJSON *body, lii_aws_error *error)
{
    li_status status = LI_OK;
    const cJSON *each;

    cJSON_ArrayForEach(each, lii_aws_map(body, "Attributes")) {
        if (status == LI_OK)
            status = set_attribute(engine, s, each, error);
    }
    set_number(part_of(s->notes, "Attributes"), "LastModifiedTimestamp", li_engine_now_ms(engine) / 1000);
    return status;
}

static li_status set_tags(lii_sqs_settings *s, const cJSON *body, lii_aws_error *error)
{
    const cJSON *given = lii_aws_map(body, lii_aws_member(body, "tags") ? "tags" : "Tags");
    const cJSON *each;
    cJSON *tags = part_of(s->notes, "Tags");

    cJSON_ArrayForEach(each, lii_aws_member(body, "TagKeys")) {

        cJSON_DeleteItemFromObjectCaseSensitive(tags, cJSON_GetStringValue(each));
    }
    cJSON_ArrayForEach(each, given) {
        lii_aws_set(tags, each->string, lii_aws_string(each));
        if (cJSON_GetArraySize(tags) > TAGS_MAX)
            return lii_aws_fail(error, "InvalidParameterValue", "Too many tags added for queue %s.",
                                s->options.name.ptr);
    }
    return LI_OK;
}

/* ---- CreateQueue */

/* A queue that exists is returned if the request gives it no other attributes than it has. */
static li_status compare(li_engine *engine, li_local_queue *queue, lii_sqs_settings *wanted, const cJSON *body,
                         lii_aws_error *error)
{
    cJSON *theirs = attributes_of(engine, wanted);
    cJSON *mine;
    li_status status = LI_OK;
    lii_sqs_settings s;
    const cJSON *each;

    lii_sqs_settings_read(queue, &s);
    mine = attributes_of(engine, &s);
    if (!lii_doc_is_complete(mine) || !lii_doc_is_complete(theirs))
        status = LI_E_NOMEM;
    cJSON_ArrayForEach(each, lii_aws_map(body, "Attributes")) {
        if (status == LI_OK && strcmp(lii_aws_text(mine, each->string), lii_aws_text(theirs, each->string)) != 0)
            status = lii_aws_fail(error, "QueueNameExists",
                                  "A queue already exists with the same name and a different value for attribute %s",
                                  each->string);
    }
    cJSON_Delete(mine);
    cJSON_Delete(theirs);
    cJSON_Delete(s.notes);
    return status;
}

/* The name of a queue ends in .fifo exactly if it is a FIFO queue. */
static int is_valid_sqs_name(li_slice name, int is_fifo)
{
    static const char suffix[] = ".fifo";
    size_t len = strlen(suffix);
    int has_suffix = name.len > len && strcmp(name.ptr + name.len - len, suffix) == 0;

    if (name.len > QUEUE_NAME_MAX || has_suffix != is_fifo)
        return 0;
    if (has_suffix)
        name.len -= len;
    return lii_is_plain(name, QUEUE_NAME_MAX);
}

/* Checks the name of a new queue, and sets the options in which SQS differs from a plain local queue. An engine that keeps
 * work has no default retention. */
static li_status begin_queue(const li_engine *engine, lii_sqs_settings *s, const cJSON *attributes,
                             lii_aws_error *error)
{
    s->options.is_fifo = lii_aws_boolean(lii_aws_member(attributes, "FifoQueue")) == 1;
    if (!is_valid_sqs_name(s->options.name, (int)s->options.is_fifo)) {
        if (s->options.is_fifo)
            return lii_aws_fail(error, "InvalidParameterValue",
                                "The name of a FIFO queue can only include alphanumeric characters, hyphens, or "
                                "underscores, must end with .fifo suffix and be 1 to 80 in length");
        return lii_aws_fail(error, "InvalidParameterValue",
                            "Can only include alphanumeric characters, hyphens, or underscores. 1 to 80 in length");
    }
    s->options.is_strict = 1;
    if (!li_private_engine_keeps_work(engine))
        s->options.retention_ms = RETENTION_S * UINT64_C(1000);
    return LI_OK;
}

static li_status create(li_engine *engine, lii_sqs_settings *s, const cJSON *body, lii_aws_error *error)
{
    li_slice name = s->options.name;
    li_status status = begin_queue(engine, s, lii_aws_map(body, "Attributes"), error);
    li_local_queue *queue;

    if (status != LI_OK)
        return status;
    set_number(part_of(s->notes, "Attributes"), "CreatedTimestamp", li_engine_now_ms(engine) / 1000);
    status = set_attributes(engine, s, body, error);
    if (status == LI_OK)
        status = set_tags(s, body, error);
    if (status != LI_OK)
        return status;
    if (li_local_queue_find(engine, name.ptr, name.len, &queue) == LI_OK)
        return compare(engine, queue, s, body, error);
    return lii_sqs_settings_write(engine, s, error);
}

void lii_sqs_create_queue(const lii_aws_call *call, const cJSON *body)
{
    lii_sqs_settings s = { LI_LOCAL_QUEUE_OPTIONS_INIT, "", cJSON_CreateObject() };
    lii_request *request = call->request;
    lii_aws_error error;
    lii_json_writer w;
    li_status status;

    s.options.name = lii_slice(lii_aws_text(body, "QueueName"), LI_Z);
    pthread_mutex_lock(&request->api->changing);
    status = create(request->engine, &s, body, &error);
    pthread_mutex_unlock(&request->api->changing);
    cJSON_Delete(s.notes);
    if (status == LI_E_VALIDATION) {
        lii_sqs_refuse(call, &error);
    } else if (status != LI_OK) {
        lii_aws_refuse_unstored(call, status);
    } else {
        lii_json_begin(&w, &request->out);
        lii_json_open(&w, '{');
        lii_json_key(&w, "QueueUrl");
        lii_sqs_write_url(call, s.options.name.ptr, &w);
        lii_json_close(&w, '}');
        lii_aws_reply(call);
    }
}

/* SQS's message does not say which values are valid, but the author of a template needs to know. */
static void explain_range(const cJSON *attribute, lii_aws_error *error)
{
    char shown[LII_AWS_SHOWN];
    size_t i;

    for (i = 0; i < N_NUMBERS; i++)
        if (strcmp(attribute->string, numbers[i].name) == 0)
            lii_aws_fail(error, error->code, "%s must be a whole number between %lld and %lld, but is %s",
                         numbers[i].name, (long long)numbers[i].lowest, (long long)numbers[i].highest,
                         lii_aws_shown(attribute, shown));
}

/* A template's Tags are not applied, so those of a queue that exists come from a client. */
static void keep_tags(li_engine *engine, lii_sqs_settings *s)
{
    lii_sqs_settings before;
    li_local_queue *queue;

    if (li_local_queue_find(engine, s->options.name.ptr, s->options.name.len, &queue) != LI_OK)
        return;
    lii_sqs_settings_read(queue, &before);
    if (!before.notes)
        lii_doc_fail(s->notes, NULL);
    else if (lii_aws_member(before.notes, "Tags"))
        lii_doc_add_copy(s->notes, "Tags", lii_aws_member(before.notes, "Tags"));
    cJSON_Delete(before.notes);
}

/* SQS's message says neither which name is wrong nor that FifoQueue is missing. */
static void explain_name(const char *name, lii_aws_error *error)
{
    lii_aws_fail(error, error->code,
                 "the queue name \"%.100s\" must have 1 to 80 letters, digits, hyphens or underscores, and must end in "
                 ".fifo if and only if FifoQueue is true",
                 name);
}

li_status li_private_queue_deploy(li_api *api, const char *name, const cJSON *attributes, li_error *err)
{
    lii_sqs_settings s = { LI_LOCAL_QUEUE_OPTIONS_INIT, "", cJSON_CreateObject() };
    lii_aws_error error = { .code = "" };
    const cJSON *each;
    li_status status;

    s.options.name = lii_slice(name, LI_Z);
    s.options.is_change = 1;
    pthread_mutex_lock(&api->changing);
    status = begin_queue(api->engine, &s, attributes, &error);
    if (status != LI_OK)
        explain_name(name, &error);
    for (each = attributes->child; each && status == LI_OK; each = each->next) {
        status = set_attribute(api->engine, &s, each, &error);
        if (status == LI_E_VALIDATION)
            explain_range(each, &error);
    }
    keep_tags(api->engine, &s);
    if (status == LI_OK)
        status = lii_sqs_settings_write(api->engine, &s, &error);
    pthread_mutex_unlock(&api->changing);
    cJSON_Delete(s.notes);
    return lii_aws_to_error(status, &error, err);
}

/* ---- reading and changing */

static li_status update(const lii_aws_call *call, li_local_queue *queue, const cJSON *body, lii_json_writer *w,
                        lii_aws_error *error)
{
    li_engine *engine = call->request->engine;
    lii_sqs_settings s;
    li_status status;

    (void)w;
    pthread_mutex_lock(&call->request->api->changing);
    lii_sqs_settings_read(queue, &s);
    if (strcmp(call->operation, "SetQueueAttributes") == 0)
        status = set_attributes(engine, &s, body, error);
    else
        status = set_tags(&s, body, error);
    if (status == LI_OK)
        status = lii_sqs_settings_write(engine, &s, error);
    pthread_mutex_unlock(&call->request->api->changing);
    cJSON_Delete(s.notes);
    return status;
}

void lii_sqs_update(const lii_aws_call *call, const cJSON *body)
{
    lii_sqs_run_one(call, body, update);
}

static int is_asked_for(const cJSON *names, const char *attribute)
{
    const cJSON *name;

    cJSON_ArrayForEach(name, names) {
        if (cJSON_IsString(name) &&
            (strcmp(name->valuestring, "All") == 0 || strcmp(name->valuestring, attribute) == 0))
            return 1;
    }
    return 0;
}

/* names NULL: all members. */
static void write_map(lii_json_writer *w, const cJSON *map, const cJSON *names)
{
    const cJSON *each;

    cJSON_ArrayForEach(each, map) {
        if (cJSON_IsString(each) && (!names || is_asked_for(names, each->string))) {
            lii_json_key_text(w, each->string, strlen(each->string));
            lii_json_string(w, each->valuestring, LI_Z);
        }
    }
}

static li_status get_attributes(const lii_aws_call *call, li_local_queue *queue, const cJSON *body, lii_json_writer *w,
                                lii_aws_error *error)
{
    uint64_t n_all = li_local_queue_count(queue);
    uint64_t n_visible = li_local_queue_visible(queue);
    uint64_t n_delayed = li_local_queue_delayed(queue);
    uint64_t n_in_flight = 0;
    const cJSON *names = lii_aws_member(body, "AttributeNames");
    const cJSON *name;
    cJSON *state = cJSON_CreateObject();
    cJSON *map;
    char arn[LII_SQS_ARN_SIZE];
    li_status status = LI_OK;
    lii_sqs_settings s;

    lii_sqs_settings_read(queue, &s);
    map = attributes_of(call->request->engine, &s);
    lii_aws_set(state, "QueueArn", lii_sqs_arn(call->request->engine, s.options.name, arn));
    set_number(state, "ApproximateNumberOfMessages", n_visible);
    if (n_all > n_visible + n_delayed)
        n_in_flight = n_all - n_visible - n_delayed;
    set_number(state, "ApproximateNumberOfMessagesNotVisible", n_in_flight);
    set_number(state, "ApproximateNumberOfMessagesDelayed", n_delayed);
    cJSON_ArrayForEach(name, names) {
        const char *text = lii_aws_string(name);

        if (!lii_aws_member(map, text) && !lii_aws_member(state, text) &&
            lii_word_place("All RedrivePolicy CreatedTimestamp LastModifiedTimestamp " STORED, ' ',
                           lii_slice(text, LI_Z)) < 0)
            status = lii_aws_fail(error, "InvalidAttributeName", "Unknown Attribute %.100s.", text);
    }
    if (!lii_doc_is_complete(state) || !lii_doc_is_complete(map))
        status = LI_E_NOMEM;
    if (names) {
        lii_json_key(w, "Attributes");
        lii_json_open(w, '{');
        write_map(w, state, names);
        write_map(w, map, names);
        lii_json_close(w, '}');
    }
    cJSON_Delete(state);
    cJSON_Delete(map);
    cJSON_Delete(s.notes);
    return status;
}

void lii_sqs_get_attributes(const lii_aws_call *call, const cJSON *body)
{
    lii_sqs_run_one(call, body, get_attributes);
}

static li_status list_tags(const lii_aws_call *call, li_local_queue *queue, const cJSON *body, lii_json_writer *w,
                           lii_aws_error *error)
{
    lii_sqs_settings s;

    (void)call;
    (void)body;
    (void)error;
    lii_sqs_settings_read(queue, &s);
    if (!s.notes)
        return LI_E_NOMEM;
    if (cJSON_GetArraySize(lii_aws_map(s.notes, "Tags")) > 0) {
        lii_json_key(w, "Tags");
        lii_json_open(w, '{');
        write_map(w, lii_aws_map(s.notes, "Tags"), NULL);
        lii_json_close(w, '}');
    }
    cJSON_Delete(s.notes);
    return LI_OK;
}

void lii_sqs_list_tags(const lii_aws_call *call, const cJSON *body)
{
    lii_sqs_run_one(call, body, list_tags);
}
