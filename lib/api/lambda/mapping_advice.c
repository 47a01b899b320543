/* mapping_advice.c - warns of the settings of a Kafka mapping that work here, but not on AWS. Earlier releases accepted them,
 * so they are not refused. mapping.c calls it after it has created or changed a mapping. */
#include <stdio.h>

#include <lambdainvoke/part.h>

#include "api/lambda/mapping.h"

typedef struct group_search {
    li_engine *engine;
    const char *uuid;
    lii_json_value group;
    int is_shared;
    char other[LI_ID_TEXT_SIZE]; /* the last mapping that was compared */
} group_search;

static lii_json_value group_of(lii_json_value properties)
{
    lii_json_value config = lii_json_get(properties, "AmazonManagedKafkaEventSourceConfig", LI_Z);

    if (config.type != LII_JSON_OBJECT)
        config = lii_json_get(properties, "SelfManagedKafkaEventSourceConfig", LI_Z);
    return lii_json_get(config, "ConsumerGroupId", LI_Z);
}

static void compare_group(void *search, const char *settings, size_t len)
{
    group_search *s = search;
    lii_json_value options = lii_json_get(lii_json_root(settings, len), "more", LI_Z);
    lii_json_value group = group_of(lii_json_get(options, "properties", LI_Z));

    s->is_shared = group.type == LII_JSON_STRING &&
                   lii_slice_equal(lii_piece(group.ptr, group.len), lii_piece(s->group.ptr, s->group.len));
}

static void see_mapping(void *search, const li_mapping_info *info)
{
    group_search *s = search;

    if (s->is_shared || !lii_is_kafka_kind(lii_source_kind(lii_piece(info->source_arn, strlen(info->source_arn)))) ||
        strcmp(info->uuid, s->uuid) == 0)
        return;
    snprintf(s->other, sizeof s->other, "%.36s", info->uuid);
    li_mapping_settings(s->engine, info->uuid, LI_Z, compare_group, s);
}

/* Returns a setting that AWS offers only in provisioned mode, or NULL. */
static const char *provisioned_setting(const li_mapping_spec *spec)
{
    li_slice target = lii_measured(spec->on_failure);

    if (spec->max_attempts)
        return "MaximumRetryAttempts";
    if (spec->max_age_ms)
        return "MaximumRecordAgeInSeconds";
    if (spec->is_halving)
        return "BisectBatchOnFunctionError";
    if (spec->response_types)
        return "FunctionResponseTypes";
    if (target.len > 8 && memcmp(target.ptr, "kafka://", 8) == 0)
        return "a Kafka topic as its destination";
    return NULL;
}

void lii_mapping_advise(li_engine *engine, const char *uuid, const li_mapping_spec *spec)
{
    group_search search = { .engine = engine, .uuid = uuid };
    li_slice json = lii_measured(spec->properties);
    const char *setting = provisioned_setting(spec);
    lii_json_value properties;
    char text[500];

    if (!lii_is_kafka_kind(lii_source_kind(spec->source_arn)) || json.len == 0)
        return;
    properties = lii_json_root(json.ptr, json.len);
    if (setting && lii_json_get(properties, "ProvisionedPollerConfig", LI_Z).type != LII_JSON_OBJECT) {
        snprintf(
            text, sizeof text,
            "mapping %s has %s, which AWS supports for Kafka only in provisioned mode; add ProvisionedPollerConfig",
            uuid, setting);
        li_part_log(engine, LI_LOG_WARN, text);
    }
    search.group = group_of(properties);
    if (search.group.type == LII_JSON_STRING)
        li_mapping_each(engine, see_mapping, &search);
    if (!search.is_shared)
        return;
    snprintf(text, sizeof text,
             "mapping %s has the same ConsumerGroupId as mapping %s, which AWS refuses; give each its own group", uuid,
             search.other);
    li_part_log(engine, LI_LOG_WARN, text);
}
