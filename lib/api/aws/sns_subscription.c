/* sns_subscription.c - the operations of the SNS API on subscriptions. A subscription is a trigger of kind "sns", its
 * ARN is the topic's ARN and the trigger's ID, and its attributes are the trigger's options. sns.c lists these
 * operations. */
#include <stdio.h>
#include <stdlib.h>

#include "api/aws/sns.h"
#include "base/format/names.h"
#include "json/document.h"
#include "json/scan.h"

typedef struct subscription {
    char id[sizeof((li_trigger_info *)0)->id];
    char arn[LII_SNS_ARN_SIZE], endpoint[1100];
    const char *protocol;
    cJSON *options; /* NULL: there is no such subscription */
} subscription;

/* cJSON would round the numbers of a filter policy that is not a string. */
static void keep_policy(const li_trigger_info *info, cJSON *options)
{
    lii_json_value policy = lii_json_get(lii_json_root(info->options, info->options_len), "filterPolicy", LI_Z);
    char *text;

    if (policy.type != LII_JSON_OBJECT)
        return;
    text = lii_copy_text(&lii_malloc_allocator, policy.ptr, policy.len);
    if (text)
        lii_aws_set(options, "filterPolicy", text);
    else
        lii_doc_fail(options, NULL);
    lii_free(&lii_malloc_allocator, text);
}

/* Reads a trigger of kind "sns". The caller deletes s->options, also after LI_E_NOMEM. */
static li_status read_subscription(const li_engine *engine, const li_trigger_info *info, subscription *s)
{
    if (lii_doc_parse(info->options, info->options_len, &s->options) == LI_E_NOMEM)
        return LI_E_NOMEM;
    keep_policy(info, s->options);
    if (cJSON_IsInvalid(s->options))
        return LI_E_NOMEM;
    memcpy(s->id, info->id, sizeof s->id);
    snprintf(s->arn, sizeof s->arn, "%s:%s", info->source_arn, info->id);
    s->protocol = info->function[0] ? "lambda" : "sqs";
    if (!info->function[0])
        snprintf(s->endpoint, sizeof s->endpoint, "%s", lii_aws_text(s->options, "targetArn"));
    else if (lii_looks_like_arn(info->function, LI_Z))
        snprintf(s->endpoint, sizeof s->endpoint, "%s", info->function);
    else
        snprintf(s->endpoint, sizeof s->endpoint, "arn:%s:lambda:%s:%s:function:%s", li_engine_get_partition(engine),
                 li_engine_get_region(engine), li_engine_get_account(engine), info->function);
    return LI_OK;
}

typedef struct search {
    const lii_aws_call *call;
    const char *topic, *endpoint; /* NULL: any */
    subscription found;
    li_status status; /* of reading it */
    cJSON *list;      /* of a listing */
    long skipped, n;  /* a NextToken is the number of subscriptions on the pages before */
} search;

static int is_wanted_subscription(const search *s, const li_trigger_info *info)
{
    if (strcmp(info->kind, "sns") != 0)
        return 0;
    return !s->topic || strcmp(info->source_arn, s->topic) == 0;
}

static void find_one(void *user, const li_trigger_info *info)
{
    search *s = user;

    if (s->found.options || s->status != LI_OK || !is_wanted_subscription(s, info))
        return;
    s->status = read_subscription(s->call->request->engine, info, &s->found);
    if (s->endpoint && strcmp(s->found.endpoint, s->endpoint) != 0) {
        cJSON_Delete(s->found.options);
        s->found.options = NULL;
    }
}

static li_status find(const lii_aws_call *call, const cJSON *body, subscription *found, lii_aws_error *error)
{
    const char *arn = lii_aws_text(body, "SubscriptionArn");
    search s = { .call = call };

    *found = s.found;
    if (!lii_arn_is_of(arn, LI_Z, "sns"))
        return lii_aws_fail(error, "InvalidParameter",
                            "Invalid parameter: SubscriptionArn Reason: \"%.200s\" is not the ARN of a subscription",
                            arn);
    li_trigger_get(call->request->engine, strrchr(arn, ':') + 1, LI_Z, find_one, &s, NULL);
    *found = s.found;
    if (s.status != LI_OK)
        return s.status;
    if (found->options && strcmp(found->arn, arn) == 0)
        return LI_OK;
    return lii_aws_fail(error, "NotFound", "Subscription does not exist");
}

/* ---- attributes */

/* A default value removes its option, so that equal subscriptions have equal options. */
static li_status set_attribute(cJSON *options, const char *name, const cJSON *value, lii_aws_error *error)
{
    const char *text = lii_aws_string(value);
    cJSON *policy;

    if (strcmp(name, "RawMessageDelivery") == 0) {
        if (lii_aws_boolean(value) < 0)
            return lii_aws_fail(error, "InvalidParameter",
                                "Invalid parameter: RawMessageDelivery: Invalid value [%.100s]. Must be true or false.",
                                text);
        lii_aws_set(options, "rawMessageDelivery", NULL);
        if (lii_aws_boolean(value))
            lii_doc_add_bool(options, "rawMessageDelivery", 1);
    } else if (strcmp(name, "FilterPolicy") == 0) {
        int is_empty = !text[0] || strcmp(text, "{}") == 0;

        lii_aws_set(options, "filterPolicy", is_empty ? NULL : text);
    } else if (strcmp(name, "FilterPolicyScope") == 0) {
        lii_aws_set(options, "filterScope", strcmp(text, "MessageAttributes") != 0 ? text : NULL);
    } else if (strcmp(name, "RedrivePolicy") == 0) {
        if (lii_doc_parse(text, strlen(text), &policy) == LI_E_NOMEM)
            return LI_E_NOMEM;
        lii_aws_set(options, "deadLetterArn", text[0] ? lii_aws_text(policy, "deadLetterTargetArn") : NULL);
        cJSON_Delete(policy);
        if (!lii_doc_is_complete(options))
            return LI_E_NOMEM;
        if (text[0] && !lii_arn_is_of(lii_aws_text(options, "deadLetterArn"), LI_Z, "sqs"))
            return lii_aws_fail(error, "InvalidParameter",
                                "Invalid parameter: RedrivePolicy: deadLetterTargetArn is an invalid arn");
    } else {
        return lii_aws_fail(
            error, "InvalidParameter",
            "Invalid parameter: AttributeName Reason: %.100s is unknown, or not supported by this server", name);
    }
    return LI_OK;
}

/* Add the trigger, or update it if function is NULL. */
static li_status write_trigger(li_engine *engine, const char *id, const char *function, const cJSON *options,
                               lii_aws_error *error)
{
    li_trigger_spec spec = LI_TRIGGER_SPEC_INIT;
    char *text = cJSON_PrintUnformatted(options);
    li_error err = LI_ERROR_INIT;
    li_status status;

    spec.kind = li_z("sns");
    spec.id = li_z(id);
    spec.function = li_z(function);
    spec.options = li_z(text);
    if (!text)
        status = LI_E_NOMEM;
    else if (function)
        status = li_trigger_add(engine, &spec, NULL, &err);
    else
        status = li_trigger_update(engine, &spec, &err);
    cJSON_free(text);
    if (status == LI_E_FULL)
        return lii_aws_fail(error, "SubscriptionLimitExceeded", "%s", err.text);
    if (status == LI_E_INVALID || status == LI_E_VALIDATION || status == LI_E_NOT_FOUND || status == LI_E_DENIED)
        return lii_aws_fail(error, "InvalidParameter", "Invalid parameter: %s", err.text);
    return status;
}

/* ---- operations */

static li_status read_options(const lii_aws_call *call, const cJSON *body, cJSON *options, lii_aws_error *error)
{
    const char *protocol = lii_aws_text(body, "Protocol");
    const char *endpoint = lii_aws_text(body, "Endpoint");
    int is_queue = strcmp(protocol, "sqs") == 0;
    li_status status = lii_sns_find_topic(call, lii_aws_text(body, "TopicArn"), NULL, NULL, error);
    const cJSON *each;

    if (status != LI_OK)
        return status;
    if (!is_queue && strcmp(protocol, "lambda") != 0)
        return lii_aws_fail(error, "InvalidParameter",
                            "Invalid parameter: Protocol Reason: this server supports sqs and lambda, but not %.50s",
                            protocol);
    if (!lii_arn_is_of(endpoint, LI_Z, protocol))
        return lii_aws_fail(error, "InvalidParameter", "Invalid parameter: %s endpoint ARN",
                            is_queue ? "SQS" : "Lambda");
    lii_aws_set(options, "topic", lii_aws_text(body, "TopicArn"));
    if (is_queue)
        lii_aws_set(options, "targetArn", endpoint);
    cJSON_ArrayForEach(each, lii_aws_map(body, "Attributes")) {
        if (status == LI_OK)
            status = set_attribute(options, each->string, each, error);
    }
    return status;
}

/* A subscription that exists is returned if the request has no attributes, or the same. */
static li_status subscribe(search *s, const cJSON *body, const cJSON *options, lii_aws_error *error)
{
    li_engine *engine = s->call->request->engine;
    const char *function = lii_aws_member(options, "targetArn") ? "" : s->endpoint;

    li_trigger_each(engine, NULL, 0, find_one, s);
    if (s->status != LI_OK || !lii_doc_is_complete(options))
        return LI_E_NOMEM;
    if (!s->found.options)
        return write_trigger(engine, lii_aws_new_id(s->call, s->found.id), function, options, error);
    if (cJSON_GetArraySize(lii_aws_map(body, "Attributes")) > 0 && !cJSON_Compare(s->found.options, options, 1))
        return lii_aws_fail(
            error, "InvalidParameter",
            "Invalid parameter: Attributes Reason: Subscription already exists with different attributes");
    return LI_OK;
}

void lii_sns_subscribe(const lii_aws_call *call, const cJSON *body)
{
    search s = { .call = call, .topic = lii_aws_text(body, "TopicArn"), .endpoint = lii_aws_text(body, "Endpoint") };
    cJSON *options = cJSON_CreateObject();
    lii_aws_error error;
    li_status status = read_options(call, body, options, &error);

    pthread_mutex_lock(&call->request->api->changing);
    if (status == LI_OK)
        status = subscribe(&s, body, options, &error);
    pthread_mutex_unlock(&call->request->api->changing);
    cJSON_Delete(options);
    cJSON_Delete(s.found.options);
    if (status != LI_OK) {
        lii_sns_end(call, status, &error);
        return;
    }
    lii_buf_addf(&call->request->out, "{\"SubscriptionArn\":\"%s:%s\"}", s.topic, s.found.id);
    lii_aws_reply(call);
}

/* As in SNS, it succeeds if the subscription does not exist. */
void lii_sns_unsubscribe(const lii_aws_call *call, const cJSON *body)
{
    lii_aws_error error = { .code = "" };
    subscription s;
    li_status status = find(call, body, &s, &error);

    if (status == LI_OK)
        status = li_trigger_remove(call->request->engine, s.id, LI_Z, NULL);
    else if (status == LI_E_VALIDATION && strcmp(error.code, "NotFound") == 0)
        status = LI_OK;
    cJSON_Delete(s.options);
    if (status == LI_E_NOT_FOUND)
        status = LI_OK;
    lii_sns_end(call, status, &error);
}

static void describe(const lii_aws_call *call, const subscription *s, cJSON *map)
{
    lii_aws_set(map, "SubscriptionArn", s->arn);
    lii_aws_set(map, "Owner", li_engine_get_account(call->request->engine));
    lii_aws_set(map, "Protocol", s->protocol);
    lii_aws_set(map, "Endpoint", s->endpoint);
    lii_aws_set(map, "TopicArn", lii_aws_text(s->options, "topic"));
}

static void list_one(void *user, const li_trigger_info *info)
{
    search *s = user;
    long place;

    if (!is_wanted_subscription(s, info))
        return;
    s->n++;
    place = s->n - s->skipped;
    if (place < 1 || place > LII_SNS_PAGE)
        return;
    if (read_subscription(s->call->request->engine, info, &s->found) == LI_OK)
        describe(s->call, &s->found, lii_doc_append(s->list, cJSON_CreateObject()));
    else
        lii_doc_fail(s->list, NULL);
    cJSON_Delete(s->found.options);
}

void lii_sns_list_subscriptions(const lii_aws_call *call, const cJSON *body)
{
    search s = { .call = call };
    lii_aws_error error;
    li_status status = LI_OK;
    int64_t skipped = 0;
    cJSON *response;
    char token[24];

    if (strcmp(call->operation, "ListSubscriptionsByTopic") == 0) {
        s.topic = lii_aws_text(body, "TopicArn");
        status = lii_sns_find_topic(call, s.topic, NULL, NULL, &error);
    }
    if (status == LI_OK && lii_aws_text(body, "NextToken")[0] &&
        !lii_aws_integer(lii_aws_member(body, "NextToken"), 0, INT32_MAX / 2, &skipped))
        status = lii_aws_fail(&error, "InvalidParameter", "Invalid parameter: NextToken");
    if (status != LI_OK) {
        lii_sns_end(call, status, &error);
        return;
    }
    response = cJSON_CreateObject();
    s.list = lii_doc_add_array(response, "Subscriptions");
    s.skipped = (long)skipped;
    li_trigger_each(call->request->engine, NULL, 0, list_one, &s);
    snprintf(token, sizeof token, "%ld", s.skipped + LII_SNS_PAGE);
    if (s.n - s.skipped > LII_SNS_PAGE)
        lii_aws_set(response, "NextToken", token);
    lii_aws_reply_document(call, response);
}

void lii_sns_get_subscription(const lii_aws_call *call, const cJSON *body)
{
    cJSON *response, *map;
    lii_aws_error error;
    char policy[1700];
    subscription s;
    li_status status = find(call, body, &s, &error);

    if (status != LI_OK) {
        cJSON_Delete(s.options);
        lii_sns_end(call, status, &error);
        return;
    }
    response = cJSON_CreateObject();
    map = lii_doc_add_object(response, "Attributes");
    describe(call, &s, map);
    lii_aws_set(map, "ConfirmationWasAuthenticated", "true");
    lii_aws_set(map, "PendingConfirmation", "false");
    lii_aws_set_boolean(map, "RawMessageDelivery", cJSON_IsTrue(lii_aws_member(s.options, "rawMessageDelivery")));
    if (lii_aws_member(s.options, "filterPolicy")) {
        lii_aws_set(map, "FilterPolicy", lii_aws_text(s.options, "filterPolicy"));
        if (lii_aws_member(s.options, "filterScope"))
            lii_aws_set(map, "FilterPolicyScope", lii_aws_text(s.options, "filterScope"));
        else
            lii_aws_set(map, "FilterPolicyScope", "MessageAttributes");
    }
    if (lii_aws_member(s.options, "deadLetterArn")) {
        snprintf(policy, sizeof policy, "{\"deadLetterTargetArn\":\"%s\"}", lii_aws_text(s.options, "deadLetterArn"));
        lii_aws_set(map, "RedrivePolicy", policy);
    }
    cJSON_Delete(s.options);
    lii_aws_reply_document(call, response);
}

void lii_sns_set_subscription(const lii_aws_call *call, const cJSON *body)
{
    lii_aws_error error;
    li_status status;
    subscription s;

    pthread_mutex_lock(&call->request->api->changing);
    status = find(call, body, &s, &error);
    if (status == LI_OK)
        status = set_attribute(s.options, lii_aws_text(body, "AttributeName"), lii_aws_member(body, "AttributeValue"),
                               &error);
    if (status == LI_OK)
        status = write_trigger(call->request->engine, s.id, NULL, s.options, &error);
    pthread_mutex_unlock(&call->request->api->changing);
    cJSON_Delete(s.options);
    lii_sns_end(call, status, &error);
}
