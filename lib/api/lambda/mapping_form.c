/* mapping_form.c - what a body says of a mapping has the form that the service's model has for it: lists are lists, and
 * names are among those that there are. Beyond that nothing is looked at: numbers, and what belongs to which source,
 * are read where they are used. */
#include "api/lambda/mapping.h"
#include "base/slice.h"

#include <cjson/cJSON.h>
#include <stdio.h>

static const char *const responses[] = { "ReportBatchItemFailures", NULL },
                         *const metrics[] = { "EventCount", "ErrorCount", "KafkaMetrics", NULL },
                         *const levels[] = { "DEBUG", "INFO", "WARN", NULL },
                         *const accesses[] = { "BASIC_AUTH",
                                               "VPC_SUBNET",
                                               "VPC_SECURITY_GROUP",
                                               "SASL_SCRAM_512_AUTH",
                                               "SASL_SCRAM_256_AUTH",
                                               "VIRTUAL_HOST",
                                               "CLIENT_CERTIFICATE_TLS_AUTH",
                                               "SERVER_ROOT_CA_CERTIFICATE",
                                               "OAUTHBEARER_AUTH",
                                               "OAUTHBEARER_SCOPE",
                                               "OAUTHBEARER_AUDIENCE",
                                               "OAUTHBEARER_LOGICAL_CLUSTER",
                                               "OAUTHBEARER_IDENTITY_POOL",
                                               "IAM_AUTH",
                                               "IAM_OAUTHBEARER_AUTH",
                                               NULL };

enum { ONE_STRING = 0, ONE_OBJECT = -1 };

/* A member of the body, or of one of its objects. */
static const struct form {
    const char *outer, *name; /* outer NULL: the body has it */
    const char *key;          /* of a list of objects: the member that has the name; NULL: the element is it */
    const char *shown;        /* in errors of the service */
    const char *const *names; /* NULL: any */
    int most;                 /* elements of a list, or ONE_STRING or ONE_OBJECT */
} forms[] = {
    { NULL, "FunctionResponseTypes", NULL, "functionResponseTypes", responses, 1 },
    { "FilterCriteria", "Filters", NULL, "filterCriteria.filters", NULL, 1000 },
    { "MetricsConfig", "Metrics", NULL, "metricsConfig.metrics", metrics, 3 },
    { "LoggingConfig", "SystemLogLevel", NULL, "loggingConfig.systemLogLevel", levels, ONE_STRING },
    { NULL, "SourceAccessConfigurations", "Type", "sourceAccessConfigurations.type", accesses, 23 },
    { NULL, "Topics", NULL, "topics", NULL, 1 },
    { NULL, "Queues", NULL, "queues", NULL, 1 },
    { "DestinationConfig", "OnFailure", NULL, "destinationConfig.onFailure", NULL, ONE_OBJECT },
};

int lii_form_name(lii_request *request, const cJSON *value, const char *shown, const char *const *names)
{
    const char *text = cJSON_GetStringValue(value);
    char all[500] = "Member must satisfy enum value set: [";
    size_t i;
    size_t len = strlen(all);

    for (i = 0; names[i]; i++) {
        if (text && strcmp(text, names[i]) == 0)
            return 0;
        len += (size_t)snprintf(all + len, sizeof all - len, "%s%s", i > 0 ? ", " : "", names[i]);
    }
    snprintf(all + len, sizeof all - len, "]");
    lii_reply_validation(request, shown, text, all);
    return -1;
}

int lii_form_names(lii_request *request, const cJSON *list, const char *key, const char *shown,
                   const char *const *names)
{
    const cJSON *one;

    cJSON_ArrayForEach(one, list) {
        if (lii_form_name(request, key ? cJSON_GetObjectItemCaseSensitive(one, key) : one, shown, names) != 0)
            return -1;
    }
    return 0;
}

/* Returns the type that the value should have, or NULL if it has it. */
static const char *missed_type(const struct form *f, const cJSON *value)
{
    if (f->most > 0)
        return cJSON_IsArray(value) ? NULL : "a list";
    if (f->most == ONE_OBJECT)
        return cJSON_IsObject(value) ? NULL : "an object";
    return cJSON_IsString(value) ? NULL : "a string";
}

static int check(lii_request *request, const cJSON *body, const struct form *f)
{
    const cJSON *outer = f->outer ? cJSON_GetObjectItemCaseSensitive(body, f->outer) : body;
    const cJSON *value = cJSON_GetObjectItemCaseSensitive(outer, f->name);
    int is_list = f->most > 0;
    const char *type;
    char text[80];

    if (!value || cJSON_IsNull(value))
        return 0;
    type = missed_type(f, value);
    if (type) {
        snprintf(text, sizeof text, "%s must be %s", f->name, type);
        return lii_reply_invalid(request, text);
    }
    if (f->names && is_list && lii_form_names(request, value, f->key, f->shown, f->names) != 0)
        return -1;
    if (f->names && !is_list && lii_form_name(request, value, f->shown, f->names) != 0)
        return -1;
    if (!is_list || cJSON_GetArraySize(value) <= f->most)
        return 0;
    snprintf(text, sizeof text, "the length of %s must be at most %d, but is %d", f->name, f->most,
             cJSON_GetArraySize(value));
    return lii_reply_invalid(request, text);
}

/* An empty text takes away what the mapping had (ESM-34). */
static int check_arns(lii_request *request, const cJSON *body)
{
    const cJSON *on_failure =
        cJSON_GetObjectItemCaseSensitive(cJSON_GetObjectItemCaseSensitive(body, "DestinationConfig"), "OnFailure");
    const char *target = cJSON_GetStringValue(cJSON_GetObjectItemCaseSensitive(on_failure, "Destination"));
    const char *key = cJSON_GetStringValue(cJSON_GetObjectItemCaseSensitive(body, "KMSKeyArn"));

    if (target && target[0] && !lii_starts_with(li_z(target), LII_S("arn:")) &&
        !lii_starts_with(li_z(target), LII_S("kafka://")))
        return lii_reply_invalid(
            request, "The Destination of OnFailure must be the ARN of a standard queue, a topic or a bucket, or "
                     "kafka://TOPIC.");
    if (key && key[0] && !lii_starts_with(li_z(key), LII_S("arn:")))
        return lii_reply_invalid(request, "KMSKeyArn must be the ARN of a KMS key.");
    return 0;
}

int lii_form_check(lii_request *request, const cJSON *body)
{
    size_t i;

    for (i = 0; i < sizeof forms / sizeof forms[0]; i++)
        if (check(request, body, &forms[i]) != 0)
            return -1;
    return check_arns(request, body);
}

/* ---- errors of the library, whose names are those of its structs */

const char *lii_form_words(const li_error *err)
{
    static const struct {
        const char *member, *text;
    } rows[] = {
        { "max_age_ms", "MaximumRecordAgeInSeconds must be -1, or between 60 and 604800." },
        { "position_ms", "StartingPositionTimestamp must be in the past, and requires StartingPosition AT_TIMESTAMP." },
        { "batch_size", "For a FIFO queue without ProvisionedPollerConfig, BatchSize must be between 1 and 10 and "
                        "MaximumBatchingWindowInSeconds must not be set." },
        { "tumbling_ms",
          "TumblingWindowInSeconds cannot be combined with FilterCriteria or with a ParallelizationFactor above 1." },
        { "on_failure",
          "The OnFailure Destination must be a standard queue, a topic or a bucket, not a FIFO queue, a function or an event bus." },
    };
    size_t i;

    for (i = 0; i < sizeof rows / sizeof rows[0]; i++)
        if (err->detail == LI_DETAIL_MAPPING_OPTIONS && strcmp(err->subject, rows[i].member) == 0 &&
            lii_starts_with(li_z(err->text), li_z(rows[i].member)))
            return rows[i].text;
    return err->text;
}
