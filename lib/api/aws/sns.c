/* sns.c - the SNS API on the engine's local topics: the table of operations, and those that create, describe, list and
 * delete topics. Attributes that do not change how a topic works are only stored, as a JSON object in its annotations.
 * service.c routes requests here. */
#include "api/aws/sns.h"

#include <stdio.h>

#include "base/format/names.h"
#include "base/private.h"
#include "json/document.h"

void lii_sns_refuse(const lii_aws_call *call, const lii_aws_error *error)
{
    int32_t status = 400;

    if (strcmp(error->code, "NotFound") == 0)
        status = 404;
    else if (strstr(error->code, "LimitExceeded"))
        status = 403;
    lii_aws_refuse(call, status, error->code, "%s", error->text);
}

void lii_sns_end(const lii_aws_call *call, li_status status, const lii_aws_error *error)
{
    if (status == LI_E_VALIDATION)
        lii_sns_refuse(call, error);
    else if (status != LI_OK)
        lii_aws_refuse_unstored(call, status);
    else
        lii_aws_reply_document(call, cJSON_CreateObject());
}

li_status lii_sns_find_topic(const lii_aws_call *call, const char *arn, li_local_topic_seen each, void *user,
                             lii_aws_error *error)
{
    li_status status;

    if (!lii_arn_is_of(arn, LI_Z, "sns"))
        return lii_aws_fail(error, "InvalidParameter",
                            "Invalid parameter: TopicArn Reason: \"%.200s\" is not the ARN of a topic", arn);
    status = li_local_topic_get(call->request->engine, arn, LI_Z, each, user);
    if (status == LI_E_NOT_FOUND && lii_request_refresh(call->request))
        status = li_local_topic_get(call->request->engine, arn, LI_Z, each, user);
    if (status != LI_E_NOT_FOUND)
        return status;
    lii_aws_notice_missing_target(call, "topic", lii_slice(arn, LI_Z));
    return lii_aws_fail(error, "NotFound", "Topic does not exist: %.300s", arn);
}

/* ---- attributes */

static void copy_attributes(void *user, const char *arn, const li_local_topic_options *o)
{
    cJSON *map = user;
    cJSON *stored;
    const cJSON *each;

    if (lii_doc_parse(o->annotations.ptr, o->annotations.len, &stored) == LI_E_NOMEM)
        lii_doc_fail(map, NULL);

    cJSON_ArrayForEach(each, stored) {
        if (each->string)
            lii_aws_set(map, each->string, cJSON_GetStringValue(each));
    }
    cJSON_Delete(stored);
    if (!lii_is_fifo_name(lii_slice(arn, LI_Z)))
        return;
    lii_aws_set(map, "FifoTopic", "true");
    lii_aws_set_boolean(map, "ContentBasedDeduplication", o->is_content_based != 0);
    lii_aws_set(map, "FifoThroughputScope", o->is_group_scoped ? "MessageGroup" : "Topic");
}

static li_status set_attribute(cJSON *map, const char *topic, const char *name, const cJSON *value,
                               lii_aws_error *error)
{
    const char *text = lii_aws_string(value);
    int choice = lii_aws_boolean(value);
    int is_valid;

    if (strcmp(name, "FifoTopic") == 0 || strcmp(name, "ContentBasedDeduplication") == 0) {
        if (strcmp(name, "FifoTopic") == 0)
            is_valid = choice == lii_is_fifo_name(lii_slice(topic, LI_Z));
        else
            is_valid = choice == 0 || (choice == 1 && lii_is_fifo_name(lii_slice(topic, LI_Z)));
        if (!lii_is_fifo_name(lii_slice(topic, LI_Z)))
            text = "";
        else if (choice)
            text = "true";
        else
            text = "false";
    } else if (strcmp(name, "FifoThroughputScope") == 0) {
        is_valid = lii_is_fifo_name(lii_slice(topic, LI_Z)) && lii_is_listed("Topic MessageGroup", text);
    } else if (strcmp(name, "ArchivePolicy") == 0 || strcmp(name, "MaximumMessageSize") == 0) {
        return lii_aws_fail(error, "InvalidParameter",
                            "Invalid parameter: Attributes Reason: %s is not supported by this server", name);
    } else {
        is_valid =
            strstr(name, "Feedback") ||
            lii_is_listed("DisplayName Policy DeliveryPolicy KmsMasterKeyId SignatureVersion TracingConfig", name);
    }
    if (!is_valid)
        return lii_aws_fail(
            error, "InvalidParameter",
            "Invalid parameter: Attributes Reason: %.100s is unknown, or its value is not valid for this topic", name);
    lii_aws_set(map, name, text[0] ? text : NULL);
    return LI_OK;
}

static li_status write_topic(li_engine *engine, const char *name, const cJSON *attributes, lii_aws_error *error)
{
    li_local_topic_options o = LI_LOCAL_TOPIC_OPTIONS_INIT;
    char *text = cJSON_PrintUnformatted(attributes);
    li_error err = LI_ERROR_INIT;
    li_status status;

    o.name = li_z(name);
    o.annotations = li_z(text);
    o.is_content_based = lii_aws_boolean(lii_aws_member(attributes, "ContentBasedDeduplication")) == 1;
    o.is_group_scoped = strcmp(lii_aws_text(attributes, "FifoThroughputScope"), "MessageGroup") == 0;
    o.is_change = 1;
    status = text ? li_local_topic_new(engine, &o, &err) : LI_E_NOMEM;
    cJSON_free(text);
    if (status == LI_E_FULL)
        return lii_aws_fail(error, "TopicLimitExceeded", "%s", err.text);
    if (status == LI_E_VALIDATION)
        return lii_aws_fail(error, "InvalidParameter", "Invalid parameter: Topic Name: %s", err.text);
    return status;
}

/* ---- operations */

/* Checks the attributes of a new topic, and adds them to map. */
static li_status set_initial_attributes(cJSON *map, const char *name, const cJSON *given, lii_aws_error *error)
{
    li_status status = LI_OK;
    const cJSON *each;

    if (lii_is_fifo_name(lii_slice(name, LI_Z)) && lii_aws_boolean(lii_aws_member(given, "FifoTopic")) != 1)
        return lii_aws_fail(
            error, "InvalidParameter",
            "Invalid parameter: Topic Name: a name that ends in .fifo requires the attribute FifoTopic");
    cJSON_ArrayForEach(each, given) {
        if (status == LI_OK)
            status = set_attribute(map, name, each->string, each, error);
    }
    return status;
}

li_status li_private_topic_deploy(li_api *api, const char *name, const cJSON *attributes, li_error *err)
{
    cJSON *map = cJSON_CreateObject();
    lii_aws_error error = { .code = "" };
    li_status status = set_initial_attributes(map, name, attributes, &error);

    pthread_mutex_lock(&api->changing);
    if (status == LI_OK)
        status = write_topic(api->engine, name, map, &error);
    pthread_mutex_unlock(&api->changing);
    cJSON_Delete(map);
    return lii_aws_to_error(status, &error, err);
}

/* A topic that exists is returned if the request gives it no other attributes than it has. */
static li_status create(li_engine *engine, const char *name, const cJSON *given, cJSON *map, lii_aws_error *error)
{
    int exists = !lii_looks_like_arn(name, LI_Z) &&
                 li_local_topic_get(engine, name, LI_Z, copy_attributes, map) == LI_OK;
    cJSON *before = cJSON_Duplicate(map, 1);
    li_status status = set_initial_attributes(map, name, given, error);

    if (!before || !lii_doc_is_complete(map))
        status = LI_E_NOMEM;
    if (status == LI_OK && exists && !cJSON_Compare(before, map, 1))
        status = lii_aws_fail(error, "InvalidParameter",
                              "Invalid parameter: Attributes Reason: Topic already exists with different attributes");
    cJSON_Delete(before);
    if (status != LI_OK)
        return status;
    return write_topic(engine, name, map, error);
}

static void create_topic(const lii_aws_call *call, const cJSON *body)
{
    const char *name = lii_aws_text(body, "Name");
    li_engine *engine = call->request->engine;
    cJSON *map = cJSON_CreateObject();
    lii_aws_error error = { .code = "" };
    li_status status;

    pthread_mutex_lock(&call->request->api->changing);
    if (lii_aws_text(body, "DataProtectionPolicy")[0])
        status = lii_aws_fail(&error, "InvalidParameter",
                              "Invalid parameter: DataProtectionPolicy is not supported by this server");
    else
        status = create(engine, name, lii_aws_map(body, "Attributes"), map, &error);
    pthread_mutex_unlock(&call->request->api->changing);
    cJSON_Delete(map);
    if (status != LI_OK) {
        lii_sns_end(call, status, &error);
        return;
    }
    lii_buf_addf(&call->request->out, "{\"TopicArn\":\"arn:%s:sns:%s:%s:%s\"}", li_engine_get_partition(engine),
                 li_engine_get_region(engine), li_engine_get_account(engine), name);
    lii_aws_reply(call);
}

/* As in SNS, deleting a topic that does not exist succeeds. */
static void delete_topic(const lii_aws_call *call, const cJSON *body)
{
    const char *arn = lii_aws_text(body, "TopicArn");
    lii_aws_error error = { "InvalidParameter", "Invalid parameter: TopicArn" };
    li_status status;

    if (lii_arn_is_of(arn, LI_Z, "sns"))
        status = li_local_topic_remove(call->request->engine, arn, LI_Z, NULL);
    else
        status = lii_sns_find_topic(call, arn, NULL, NULL, &error);
    if (status == LI_E_NOT_FOUND)
        status = LI_OK;
    lii_sns_end(call, status, &error);
}

typedef struct counting {
    const char *arn;
    unsigned long n;
} counting;

static void count_subscription(void *user, const li_trigger_info *info)
{
    counting *c = user;

    if (strcmp(info->kind, "sns") == 0 && strcmp(info->source_arn, c->arn) == 0)
        c->n++;
}

static void get_attributes(const lii_aws_call *call, const cJSON *body)
{
    cJSON *response = cJSON_CreateObject();
    cJSON *map = lii_doc_add_object(response, "Attributes");
    counting c = { lii_aws_text(body, "TopicArn"), 0 };
    lii_aws_error error = { .code = "" };
    li_status status;
    char number[24];

    lii_aws_set(map, "DisplayName", "");
    status = lii_sns_find_topic(call, c.arn, copy_attributes, map, &error);
    if (status != LI_OK) {
        cJSON_Delete(response);
        lii_sns_end(call, status, &error);
        return;
    }
    li_trigger_each(call->request->engine, NULL, 0, count_subscription, &c);
    snprintf(number, sizeof number, "%lu", c.n);
    lii_aws_set(map, "TopicArn", c.arn);
    lii_aws_set(map, "Owner", li_engine_get_account(call->request->engine));
    lii_aws_set(map, "SubscriptionsConfirmed", number);
    lii_aws_set(map, "SubscriptionsPending", "0");
    lii_aws_set(map, "SubscriptionsDeleted", "0");
    lii_aws_reply_document(call, response);
}

static void set_attributes(const lii_aws_call *call, const cJSON *body)
{
    const char *arn = lii_aws_text(body, "TopicArn");
    cJSON *map = cJSON_CreateObject();
    lii_aws_error error = { .code = "" };
    li_status status;

    pthread_mutex_lock(&call->request->api->changing);
    status = lii_sns_find_topic(call, arn, copy_attributes, map, &error);
    if (status == LI_OK)
        status = set_attribute(map, arn, lii_aws_text(body, "AttributeName"), lii_aws_member(body, "AttributeValue"),
                               &error);
    if (status == LI_OK)
        status = write_topic(call->request->engine, strrchr(arn, ':') + 1, map, &error);
    pthread_mutex_unlock(&call->request->api->changing);
    cJSON_Delete(map);
    lii_sns_end(call, status, &error);
}

/* A NextToken is the ARN of the last topic of the page before. */
typedef struct listing {
    const char *after;
    cJSON *response, *topics, *last;
    int n;
} listing;

static void list_one(void *user, const char *arn, const li_local_topic_options *options)
{
    listing *l = user;

    (void)options;
    if (strcmp(arn, l->after) <= 0 || ++l->n > LII_SNS_PAGE)
        return;
    l->last = lii_doc_append(l->topics, cJSON_CreateObject());
    lii_aws_set(l->last, "TopicArn", arn);
}

static void list_topics(const lii_aws_call *call, const cJSON *body)
{
    listing l = { .after = lii_aws_text(body, "NextToken"), .response = cJSON_CreateObject() };

    l.topics = lii_doc_add_array(l.response, "Topics");
    if (!l.topics || li_local_topic_each(call->request->engine, list_one, &l) != LI_OK) {
        cJSON_Delete(l.response);
        l.response = NULL;
    } else if (l.n > LII_SNS_PAGE) {
        lii_aws_set(l.response, "NextToken", lii_aws_text(l.last, "TopicArn"));
    }
    lii_aws_reply_document(call, l.response);
}

const lii_aws_operation lii_sns_operations[] = { { "sns", "Publish", lii_sns_publish },
                                                 { "sns", "PublishBatch", lii_sns_publish_batch },
                                                 { "sns", "CreateTopic", create_topic },
                                                 { "sns", "DeleteTopic", delete_topic },
                                                 { "sns", "ListTopics", list_topics },
                                                 { "sns", "GetTopicAttributes", get_attributes },
                                                 { "sns", "SetTopicAttributes", set_attributes },
                                                 { "sns", "Subscribe", lii_sns_subscribe },
                                                 { "sns", "Unsubscribe", lii_sns_unsubscribe },
                                                 { "sns", "ListSubscriptions", lii_sns_list_subscriptions },
                                                 { "sns", "ListSubscriptionsByTopic", lii_sns_list_subscriptions },
                                                 { "sns", "GetSubscriptionAttributes", lii_sns_get_subscription },
                                                 { "sns", "SetSubscriptionAttributes", lii_sns_set_subscription },
                                                 { NULL, NULL, NULL } };
