/* mapping_source.c - what differs between the sources of mappings as AWS writes them: which members they have, what is
 * theirs alone, and by which name the library knows them (ESM-12, 30..41, 143, 152).
 *
 * A source inside another, a topic of a cluster or a queue of a broker, has the ARN of that with the name behind a '#':
 * two topics are two sources. A cluster without an ARN has its servers: kafka://HOST:PORT,…#TOPIC. */
#include "api/lambda/mapping.h"
#include "json/document.h"

#include <cjson/cJSON.h>
#include <stdio.h>

/* Letters of kinds: Q SQS, K Kinesis, D DynamoDB, A MQ, M MSK, S Kafka managed by its user, B DocumentDB. */
static const struct {
    const char *name, *kinds;
    int is_kept; /* for the source alone: as it was given, in li_mapping_spec.properties */
    /* no update changes it. 1: nor has it, and it is ignored there; 2: it has to fit the source there, too */
    int is_fixed;
} members[] = {
    { "StartingPosition", "KDMSB", 0, 1 },
    { "StartingPositionTimestamp", "KDMSB", 0, 1 },
    { "ParallelizationFactor", "KD", 0, 0 },
    { "MaximumRetryAttempts", "KDMS", 0, 0 },
    { "MaximumRecordAgeInSeconds", "KDMS", 0, 0 },
    { "BisectBatchOnFunctionError", "KDMS", 0, 0 },
    { "TumblingWindowInSeconds", "KD", 0, 0 },
    { "FunctionResponseTypes", "QKDMS", 0, 0 },
    { "FilterCriteria", "QKDAMS", 0, 0 },
    { "ScalingConfig", "Q", 0, 0 },
    { "Topics", "MS", 1, 1 },
    { "Queues", "A", 1, 1 },
    { "SelfManagedEventSource", "S", 1, 1 },
    { "SourceAccessConfigurations", "AMSB", 1, 0 },
    { "ProvisionedPollerConfig", "QMS", 1, 0 },
    { "AmazonManagedKafkaEventSourceConfig", "M", 1, 2 },
    { "SelfManagedKafkaEventSourceConfig", "S", 1, 2 },
    { "DocumentDBEventSourceConfig", "B", 1, 2 },
    { "MetricsConfig", "QKDAMSB", 1, 0 },
    { "LoggingConfig", "MS", 1, 0 },
    { "KMSKeyArn", "QKDAMSB", 1, 0 },
};

char lii_source_kind(li_slice arn)
{
    static const struct {
        const char *service;
        char kind;
    } services[] = { { ":sqs:", 'Q' }, { ":kinesis:", 'K' }, { ":dynamodb:", 'D' },
                     { ":mq:", 'A' },  { ":kafka:", 'M' },   { ":rds:", 'B' } };
    size_t i;

    if (!arn.ptr)
        return 0;
    if (strncmp(arn.ptr, "kafka://", 8) == 0)
        return 'S';
    for (i = 0; i < sizeof services / sizeof services[0]; i++)
        if (strstr(arn.ptr, services[i].service))
            return services[i].kind;
    return 0;
}

/* Nothing is asked for by it: tools write what a mapping has by default, too. */
static int is_neutral(const cJSON *value)
{
    return !value || cJSON_IsNull(value) || cJSON_IsFalse(value) ||
           ((cJSON_IsObject(value) || cJSON_IsArray(value)) && !value->child) ||
           (cJSON_IsString(value) && !value->valuestring[0]);
}

/* By default there are no tumbling windows; of other numbers 0 asks for something. */
static int is_no_window(const cJSON *value)
{
    return cJSON_IsNumber(value) && value->valuedouble == 0 && strcmp(value->string, "TumblingWindowInSeconds") == 0;
}

/* In the words that were recorded (ESM-33). */
static int check_members(lii_request *request, const cJSON *body, char kind, int is_update)
{
    char text[160];
    size_t i;

    for (i = 0; kind && i < sizeof members / sizeof members[0]; i++) {
        const cJSON *value = cJSON_GetObjectItemCaseSensitive(body, members[i].name);

        if (strchr(members[i].kinds, kind) || (is_update && members[i].is_fixed == 1) || is_neutral(value) ||
            is_no_window(value))
            continue;
        if (kind == 'B')
            snprintf(text, sizeof text, "Invalid parameters: %c%s", members[i].name[0] | 0x20, members[i].name + 1);
        else if (kind == 'Q' && strcmp(members[i].name, "StartingPosition") == 0)
            snprintf(text, sizeof text, "StartingPosition is not valid for SQS event sources.");
        else
            snprintf(text, sizeof text, "Unsupported %s parameter for given event source mapping type.",
                     members[i].name);
        return lii_reply_invalid(request, text);
    }
    return 0;
}

/* ---- the name of the source */

static const char *only(const cJSON *list)
{
    if (cJSON_GetArraySize(list) != 1)
        return NULL;
    return cJSON_GetStringValue(cJSON_GetArrayItem(list, 0));
}

/* Whoever has to log in says with what. Brokers and databases have a user and a password, and RabbitMQ a virtual host,
 * which no update changes (ESM-12, 41, 133, 164). */
static int check_access(lii_request *request, const cJSON *body, char kind, int is_update)
{
    const cJSON *list = cJSON_GetObjectItemCaseSensitive(body, "SourceAccessConfigurations");
    const cJSON *each;
    char text[80];

    if (is_update && (!list || cJSON_IsNull(list)))
        return 0;
    if (cJSON_GetArraySize(list) == 0)
        return lii_reply_invalid(request, "Required 'sourceAccessConfigurations' parameter is missing.");
    cJSON_ArrayForEach(each, list)
    {
        const char *type = lii_body_text(each, "Type").ptr;

        if (lii_check_length(request, "sourceAccessConfigurations.uRI", lii_body_text(each, "URI"), 200) != 0)
            return -1;
        if (kind == 'S' || strcmp(type, "BASIC_AUTH") == 0 ||
            (kind == 'A' && !is_update && strcmp(type, "VIRTUAL_HOST") == 0))
            continue;
        snprintf(text, sizeof text, "Invalid parameters: %s", type);
        return lii_reply_invalid(request, text);
    }
    return 0;
}

static int add_servers(lii_request *request, const cJSON *body, lii_buf *name)
{
    const cJSON *self = cJSON_GetObjectItemCaseSensitive(body, "SelfManagedEventSource");
    const cJSON *server;
    const cJSON *servers = cJSON_GetObjectItemCaseSensitive(cJSON_GetObjectItemCaseSensitive(self, "Endpoints"),
                                                            "KAFKA_BOOTSTRAP_SERVERS");

    if (cJSON_GetArraySize(servers) == 0)
        return lii_reply_invalid(
            request, "SelfManagedEventSource must have Endpoints with KAFKA_BOOTSTRAP_SERVERS, a list of HOST:PORT.");
    if (check_access(request, body, 'S', 0) != 0)
        return -1;
    lii_buf_add_z(name, "kafka://");
    cJSON_ArrayForEach(server, servers)
    {
        if (!cJSON_IsString(server))
            return lii_reply_invalid(request, "KAFKA_BOOTSTRAP_SERVERS must be a list of HOST:PORT.");
        lii_buf_addf(name, "%s%s", server == servers->child ? "" : ",", server->valuestring);
    }
    return 0;
}

static int name_source(lii_request *request, const cJSON *body, lii_properties *x)
{
    const cJSON *database = cJSON_GetObjectItemCaseSensitive(body, "DocumentDBEventSourceConfig");
    const char *collection = cJSON_GetStringValue(cJSON_GetObjectItemCaseSensitive(database, "CollectionName"));
    const char *inside = NULL;
    char kind = lii_source_kind(x->spec.source_arn);

    if (!x->spec.source_arn.ptr && !is_neutral(cJSON_GetObjectItemCaseSensitive(body, "SelfManagedEventSource")))
        kind = 'S';
    if (kind == 'S' ? add_servers(request, body, &x->name) != 0 : !kind || kind == 'Q' || kind == 'K' || kind == 'D')
        return kind == 'S' ? -1 : 0;
    if (kind != 'S')
        lii_buf_add_z(&x->name, x->spec.source_arn.ptr);
    if (kind == 'M' || kind == 'S')
        inside = only(cJSON_GetObjectItemCaseSensitive(body, "Topics"));
    else if (kind == 'A')
        inside = only(cJSON_GetObjectItemCaseSensitive(body, "Queues"));
    else
        inside = cJSON_GetStringValue(cJSON_GetObjectItemCaseSensitive(database, "DatabaseName"));
    if (!inside && (kind == 'S' || !strstr(x->spec.source_arn.ptr, ":topic/")))
        return lii_reply_invalid(request, kind == 'A'   ? "Queues must have exactly one queue."
                                          : kind != 'B' ? "Topics must have exactly one topic."
                                          : database ? "Invalid parameters: databaseName"
                                                     : "Invalid parameters: documentDBEventSourceConfig, databaseName");
    if (inside && lii_check_length(request,
                                   kind == 'A'   ? "queues"
                                   : kind == 'B' ? "databaseName"
                                                 : "topics",
                                   li_z(inside),
                                   kind == 'A'   ? 255
                                   : kind == 'B' ? 63
                                                 : 249) != 0)
        return -1;
    if (inside)
        lii_buf_addf(&x->name, "#%s%s%s", inside, collection ? "." : "", collection ? collection : "");
    lii_buf_add_byte(&x->name, '\0');
    x->spec.source_arn = lii_slice(x->name.data, x->name.len - 1);
    if (x->name.status == LI_OK)
        return 0;
    return (lii_reply_status(request, LI_E_NOMEM, NULL), -1);
}

/* ---- what is the source's own */

static int check_pollers(lii_request *request, const cJSON *body, int is_queue)
{
    const cJSON *config = cJSON_GetObjectItemCaseSensitive(body, "ProvisionedPollerConfig");
    int64_t fewest = is_queue ? 2 : 1;
    int64_t least = fewest;
    int64_t most = 200;

    if (is_neutral(config))
        return 0;
    if (lii_check_length(request, "pollerGroupName", lii_body_text(config, "PollerGroupName"), 128) != 0)
        return -1;
    if (is_queue && cJSON_GetObjectItemCaseSensitive(config, "PollerGroupName"))
        return lii_reply_invalid(request, "PollerGroupName is only supported for Kafka event sources.");
    if (lii_body_number(request, config, "MinimumPollers", fewest, 200, &least) < 0 ||
        lii_body_number(request, config, "MaximumPollers", fewest, is_queue ? 10000 : 2000, &most) < 0)
        return -1;
    if (least <= most)
        return 0;
    return lii_reply_invalid(request, "MinimumPollers must not be greater than MaximumPollers.");
}

/* Of a change stream an update changes FullDocument alone (ESM-41). */
static int change_document(lii_request *request, const cJSON *body, cJSON *kept)
{
    const cJSON *config = cJSON_GetObjectItemCaseSensitive(body, "DocumentDBEventSourceConfig");
    const cJSON *document = cJSON_GetObjectItemCaseSensitive(config, "FullDocument");
    cJSON *now = cJSON_GetObjectItemCaseSensitive(kept, "DocumentDBEventSourceConfig");

    if (cJSON_GetObjectItemCaseSensitive(config, "DatabaseName"))
        return lii_reply_invalid(request, "Invalid parameters: databaseName");
    if (cJSON_GetObjectItemCaseSensitive(config, "CollectionName"))
        return lii_reply_invalid(request, "Invalid parameters: collectionName");
    if (cJSON_IsString(document) && now) {
        cJSON_DeleteItemFromObjectCaseSensitive(now, "FullDocument");
        lii_doc_add_string(now, "FullDocument", document->valuestring);
    }
    return 0;
}

/* The counts of single records are for clusters with pollers of their own (ESM-40); the other metrics are for clusters
 * alone (ESM-243). */
static int check_metrics(lii_request *request, const cJSON *kept, char kind)
{
    int is_kafka = kind == 'M' || kind == 'S';
    int has_pollers = cJSON_GetObjectItemCaseSensitive(kept, "ProvisionedPollerConfig") != NULL;
    const cJSON *metric;

    cJSON_ArrayForEach(
        metric, cJSON_GetObjectItemCaseSensitive(cJSON_GetObjectItemCaseSensitive(kept, "MetricsConfig"), "Metrics"))
    {
        if (cJSON_IsString(metric) &&
            (strcmp(metric->valuestring, "EventCount") == 0 ? is_kafka && !has_pollers : !is_kafka))
            return lii_reply_invalid(
                request, is_kafka
                             ? "For this type of event source, the EventCount metric requires ProvisionedPollerConfig."
                             : "For this type of event source, MetricsConfig supports only EventCount.");
    }
    return 0;
}

/* Queues have redrive. A topic is for the records of its own cluster, and not for those that came from it (ESM-200,
 * 207). */
static int check_destination(lii_request *request, const li_mapping_spec *s, char kind)
{
    const char *target = s->on_failure.ptr;
    const char *topic = s->source_arn.ptr ? strchr(s->source_arn.ptr, '#') : NULL;

    if (!target)
        return 0;
    if (strchr("QAB", kind))
        return lii_reply_invalid(request,
                                 "Unsupported DestinationConfig parameter for given event source mapping type.");
    if (strncmp(target, "kafka://", 8) != 0)
        return 0;
    if (kind != 'M' && kind != 'S')
        return lii_reply_invalid(request, "A Kafka topic can only be the Destination of a Kafka event source.");
    if (topic && strcmp(target + 8, topic + 1) == 0)
        return lii_reply_invalid(request, "The Destination must not be the source topic.");
    return 0;
}

/* An update names only what it changes of the access to a broker. */
static void keep_virtual_host(cJSON *now, const cJSON *before)
{
    const cJSON *each;

    cJSON_ArrayForEach(each, before)
    {
        const char *type = cJSON_GetStringValue(cJSON_GetObjectItemCaseSensitive(each, "Type"));

        if (now && type && strcmp(type, "VIRTUAL_HOST") == 0)
            lii_doc_append(now, cJSON_Duplicate(each, 1));
    }
}

/* Those of the mapping, and over them those of the body. */
static int keep_members(lii_request *request, const cJSON *body, lii_properties *x, int is_update)
{
    cJSON *kept = x->spec.properties.len > 0 ? cJSON_ParseWithLength(x->spec.properties.ptr, x->spec.properties.len)
                                             : cJSON_CreateObject();
    int is_empty;
    size_t i;

    if (is_update && change_document(request, body, kept) != 0) {
        cJSON_Delete(kept);
        return -1;
    }
    for (i = 0; i < sizeof members / sizeof members[0]; i++) {
        const cJSON *value = cJSON_GetObjectItemCaseSensitive(body, members[i].name);
        cJSON *before;

        if (!members[i].is_kept || !value || cJSON_IsNull(value) || (is_update && members[i].is_fixed))
            continue;
        before = cJSON_DetachItemFromObjectCaseSensitive(kept, members[i].name);
        if (!is_neutral(value))
            lii_doc_add_copy(kept, members[i].name, value);
        keep_virtual_host(cJSON_GetObjectItemCaseSensitive(kept, members[i].name), before);
        cJSON_Delete(before);
    }
    if (is_update)
        lii_schema_change(body, kept);
    if (!lii_doc_is_complete(kept)) {
        cJSON_Delete(kept);
        lii_reply_status(request, LI_E_NOMEM, NULL);
        return -1;
    }
    if (check_metrics(request, kept, lii_source_kind(x->spec.source_arn)) != 0 ||
        lii_schema_check(request, kept, x->enabled > 0 || (x->enabled < 0 && (!is_update || x->was_enabled))) != 0) {
        cJSON_Delete(kept);
        return -1;
    }
    is_empty = !kept->child;
    x->kept = is_empty ? NULL : cJSON_PrintUnformatted(kept);
    x->spec.properties = lii_slice(x->kept, x->kept ? LI_Z : 0);
    cJSON_Delete(kept);
    if (is_empty || x->kept)
        return 0;
    lii_reply_status(request, LI_E_NOMEM, NULL);
    return -1;
}

int lii_source_read(lii_request *request, const cJSON *body, lii_properties *x)
{
    int is_update = x->spec.replaces.len > 0;
    const cJSON *kafka = cJSON_GetObjectItemCaseSensitive(body, "SelfManagedKafkaEventSourceConfig");
    const cJSON *managed = cJSON_GetObjectItemCaseSensitive(body, "AmazonManagedKafkaEventSourceConfig");
    const char *mode = cJSON_GetStringValue(cJSON_GetObjectItemCaseSensitive(kafka, "ConsumptionMode"));
    char kind;

    if (!is_update && name_source(request, body, x) != 0)
        return -1;
    kind = lii_source_kind(x->spec.source_arn);
    if (lii_check_length(request, "consumerGroupId", lii_body_text(kafka ? kafka : managed, "ConsumerGroupId"), 200) !=
            0 ||
        check_members(request, body, kind, is_update) != 0 || check_pollers(request, body, kind == 'Q') != 0 ||
        (kind && check_destination(request, &x->spec, kind) != 0))
        return -1;
    if (mode && strcmp(mode, "Stream") != 0)
        return lii_reply_invalid(request,
                                 "ConsumptionMode Queue is not supported, because it requires Kafka share groups.");
    if ((kind == 'A' || kind == 'B') && check_access(request, body, kind, is_update) != 0)
        return -1;
    if (!is_update && strchr("AMSB", kind))
        x->spec.window_ms = LII_WINDOW_UNSET_MS;
    if (!is_update && (kind == 'M' || kind == 'S' || kind == 'B'))
        x->spec.position = kind == 'B' ? LI_POSITION_LATEST : LI_POSITION_TRIM_HORIZON;
    return keep_members(request, body, x, is_update);
}

/* ---- the answer */

/* A consumer group that nobody named has the name of its mapping (ESM-143). */
static void write_group(lii_json_writer *w, const char *uuid, char kind, lii_json_value properties)
{
    const char *name = kind == 'M' ? "AmazonManagedKafkaEventSourceConfig" : "SelfManagedKafkaEventSourceConfig";
    lii_json_value config = lii_json_get(properties, name, LI_Z);
    lii_json_value key, value;
    int has_group = lii_json_get(config, "ConsumerGroupId", LI_Z).type == LII_JSON_STRING;
    size_t at = 0;

    lii_json_key(w, name);
    lii_json_open(w, '{');
    if (!has_group)
        lii_json_member_string(w, "ConsumerGroupId", uuid, LI_Z);
    while (config.type == LII_JSON_OBJECT && lii_json_next(config, &at, &key, &value)) {
        lii_json_key_text(w, key.ptr + 1, key.len - 2);
        lii_json_raw(w, value.ptr, value.len);
    }
    lii_json_close(w, '}');
}

void lii_source_write(lii_json_writer *w, const li_mapping_info *mapping, lii_json_value properties)
{
    const char *name = mapping->source_arn;
    const char *inside = strchr(name, '#');
    char kind = lii_source_kind(li_z(name));
    lii_json_value key, value;
    size_t at = 0;

    if (kind != 'S')
        lii_json_member_string(w, "EventSourceArn", name, inside ? (size_t)(inside - name) : LI_Z);
    while (properties.type == LII_JSON_OBJECT && lii_json_next(properties, &at, &key, &value)) {
        if (lii_json_text_is(key, "AmazonManagedKafkaEventSourceConfig", LI_Z) ||
            lii_json_text_is(key, "SelfManagedKafkaEventSourceConfig", LI_Z))
            continue;
        lii_json_key_text(w, key.ptr + 1, key.len - 2);
        lii_json_raw(w, value.ptr, value.len);
    }
    if (kind == 'M' || kind == 'S')
        write_group(w, mapping->uuid, kind, properties);
}
