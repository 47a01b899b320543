/* upgrade.c - opens the store of release 0.2. That release delivered to a queue or a topic through a function of its
 * own, named to-TARGET. Such a function is deleted, unless events still wait for it. Then it gets its handler again,
 * and is deleted at a later start. apply.c calls it before the first apply. */
#include "base/error.h"
#include "base/os.h"
#include "base/slice.h"
#include "template/apply/apply.h"

enum { NAME_SIZE = 70 };

/* It lives as long as the stack: events for it may wait. */
typedef struct lii_feed {
    struct lii_feed *next;
    li_engine *engine;
    const li_apply_options *options;
    int is_raw; /* the message alone, without the notification around it */
    char target[];
} feed;

static li_status discard(void *self, const char *data, size_t len)
{
    (void)self;
    (void)data;
    (void)len;
    return LI_OK;
}

/* LI_E_NOTSUP: SQS has no endpoint, so the queue is a local one. */
static li_status send_remote(const feed *f, const char *name, const char *group, const char *text,
                             const li_record_attribute *attributes, size_t n)
{
    cJSON *body = cJSON_CreateObject();
    cJSON *list = lii_doc_add_object(body, "MessageAttributes");
    cJSON *one;
    const li_writer output = { discard, NULL };
    li_error err = LI_ERROR_INIT;
    char url[600], *sent;
    li_status status = LI_E_NOMEM;
    size_t i;

    snprintf(url, sizeof url, "http://localhost/%s/%s", li_engine_get_account(f->engine), name);
    lii_doc_add_string(body, "QueueUrl", url);
    lii_doc_add_string(body, "MessageBody", text);
    if (lii_is_fifo_name(lii_slice(name, LI_Z)))
        lii_doc_add_string(body, "MessageGroupId", group);
    for (i = 0; i < n; i++) {
        one = lii_doc_add_object(list, attributes[i].name.ptr);
        lii_doc_add_string(one, "DataType", attributes[i].type.ptr);
        if (strcmp(attributes[i].type.ptr, "Binary") == 0)
            lii_doc_add_string(one, "BinaryValue", attributes[i].value.ptr);
        else
            lii_doc_add_string(one, "StringValue", attributes[i].value.ptr);
    }
    sent = cJSON_PrintUnformatted(body);
    if (sent)
        status = f->options->service(f->options->user, "sqs", "SendMessage", sent, &output, &err);
    cJSON_free(sent);
    cJSON_Delete(body);
    return status;
}

static li_status send_message(const feed *f, const char *name, const char *group, const char *text,
                              const li_record_attribute *attributes, size_t n)
{
    li_local_send message = LI_LOCAL_SEND_INIT;
    li_status status = f->options->service ? send_remote(f, name, group, text, attributes, n) : LI_E_NOTSUP;
    li_local_queue *queue;

    if (status != LI_E_NOTSUP)
        return status;
    message.body = li_z(text);
    message.group = li_z(group);
    message.attributes = attributes;
    message.n_attributes = n;
    if (li_local_queue_find(f->engine, name, LI_Z, &queue) != LI_OK)
        return LI_E_NOT_FOUND;
    return li_local_queue_send_message(queue, &message);
}

/* A queue gets the notification; or its message, with what was said beside it. */
static li_status send_notification(const feed *f, const char *name, cJSON *sns)
{
    enum { MOST = 10 };
    li_record_attribute attributes[MOST];
    const cJSON *each;
    li_status status;
    size_t n = 0;
    char *text;

    if (f->is_raw) {
        cJSON_ArrayForEach(each, lii_member(sns, "MessageAttributes")) {
            if (n < MOST) {
                attributes[n].name = li_z(each->string);
                attributes[n].type = li_z(lii_member_text(each, "Type"));
                attributes[n++].value = li_z(lii_member_text(each, "Value"));
            }
        }
        return send_message(f, name, "topic", lii_member_text(sns, "Message"), attributes, n);
    }
    lii_doc_rename(sns, "SigningCertUrl", "SigningCertURL");
    lii_doc_rename(sns, "UnsubscribeUrl", "UnsubscribeURL");
    text = cJSON_PrintUnformatted(sns);
    status = text ? send_message(f, name, "topic", text, NULL, 0) : LI_E_NOMEM;
    cJSON_free(text);
    return status;
}

static void published(void *invocation, const li_trigger_answer *a)
{
    if (a->refusal == LI_OK)
        li_invocation_respond(invocation, NULL, 0);
    else
        li_invocation_fail(invocation, "Feed", li_strerror(a->refusal));
    li_invocation_release(invocation);
}

/* LI_OK: the invocation is completed when the events for the topic's subscriptions are stored. */
static li_status publish(const feed *f, li_invocation *invocation, const char *text)
{
    cJSON *message = cJSON_CreateObject();
    li_status status = LI_E_NOMEM;
    char *json;

    lii_doc_add_string(message, "topic", f->target);
    lii_doc_add_string(message, "message", text);
    json = cJSON_PrintUnformatted(message);
    li_invocation_retain(invocation);
    if (json)
        status = li_trigger_publish(f->engine, "sns", LI_Z, json, LI_Z, published, invocation, NULL);
    if (status != LI_OK)
        li_invocation_release(invocation);
    cJSON_free(json);
    cJSON_Delete(message);
    return status;
}

static int32_t pass_on(li_invocation *invocation, void *environment, void *user)
{
    const feed *f = user;
    size_t len;
    const char *payload = li_invocation_get_payload(invocation, &len);
    const char *name = strrchr(f->target, ':') + 1;
    cJSON *event, *sns;
    li_status status = lii_doc_parse(payload, len, &event);
    char *text = lii_strndup(payload, len);
    int is_topic = strstr(f->target, ":sns:") != NULL;

    (void)environment;
    sns = lii_member(cJSON_GetArrayItem(lii_member(event, "Records"), 0), "Sns");
    if (!text || status == LI_E_NOMEM)
        status = LI_E_NOMEM;
    else if (is_topic)
        status = publish(f, invocation, text);
    else if (sns)
        status = send_notification(f, name, sns);
    else
        status = send_message(f, name, "events", text, NULL, 0);
    cJSON_Delete(event);
    free(text);
    if (status == LI_OK)
        return is_topic ? LI_PENDING : LI_DONE;
    li_invocation_fail(invocation, "Feed", li_strerror(status));
    return LI_FAILED;
}

/* The name that release 0.2 gave the function. */
static void name_function(const char *target, int is_raw, char name[NAME_SIZE])
{
    const char *suffix = "";
    char *dot;

    if (is_raw)
        suffix = "-raw";
    else if (strstr(target, ":sns:"))
        suffix = "-topic";
    snprintf(name, NAME_SIZE, "to-%.50s%s", strrchr(target, ':') + 1, suffix);
    while ((dot = strchr(name, '.')) != NULL)
        *dot = '-';
}

static void note_event(void *has_events, const li_event_info *info)
{
    (void)info;
    *(int *)has_events = 1;
}

static li_status resume(li_stack *stack, const char *name, const char *target, int is_raw, li_error *err)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;
    feed *f = calloc(1, sizeof *f + strlen(target) + 1);

    if (!f)
        return lii_no_memory(err, "a function");
    *f = (feed){ stack->feeds, stack->engine, &stack->options, is_raw };
    memcpy(f->target, target, strlen(target) + 1);
    stack->feeds = f;
    spec.name = li_z(name);
    spec.handler = pass_on;
    spec.user = f;
    return li_function_register(stack->engine, &spec, NULL, err);
}

/* A function that a user has created with such a name has a handler, or a binding other than the default. */
static void upgrade(lii_apply *a, const char *target, int is_raw)
{
    li_function_info info = { .size = sizeof info };
    li_engine *engine = a->stack->engine;
    li_error err = LI_ERROR_INIT;
    int has_events = 0;
    char name[NAME_SIZE];

    name_function(target, is_raw, name);
    if (li_function_describe(engine, name, LI_Z, NULL, 0, &info, NULL) != LI_OK || info.is_bound ||
        strncmp(info.binding, "c:", 2) != 0 || strcmp(info.binding + 2, name) != 0)
        return;
    if (li_event_each(engine, name, LI_Z, NULL, 0, 0, 1, note_event, &has_events, NULL) == LI_OK && !has_events)
        li_function_remove(engine, name, LI_Z, NULL);
    else if (resume(a->stack, name, target, is_raw, &err) != LI_OK)
        lii_apply_report(a, LII_DIAGNOSTIC_ERROR, "the events that wait for %s cannot be delivered: %s", target,
                         err.text);
}

void lii_feeds_upgrade(lii_apply *a)
{
    const cJSON *entry, *input;

    cJSON_ArrayForEach(entry, a->stack->entries->object) {
        input = lii_member(entry, "Input");
        if (strcmp(lii_member_text(entry, "Call"), "AddFeed") == 0 && strchr(lii_member_text(input, "TargetArn"), ':'))
            upgrade(a, lii_member_text(input, "TargetArn"), lii_member(input, "Raw") != NULL);
    }
}

void lii_feeds_free(li_stack *stack)
{
    feed *f;

    while ((f = stack->feeds) != NULL) {
        stack->feeds = f->next;
        free(f);
    }
}
