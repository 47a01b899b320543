/* mapping_schema.c - the schema registry of a Kafka mapping: looked at, and kept. Without a decoder in the engine such
 * a mapping cannot be enabled: its function would get what it does not expect (ESM-246). */
#include <lambdainvoke/schema.h>

#include "api/lambda/mapping.h"
#include "json/document.h"

#include <cjson/cJSON.h>
#include <stdio.h>

static const char *const configs[] = { "AmazonManagedKafkaEventSourceConfig", "SelfManagedKafkaEventSourceConfig",
                                       NULL };

void lii_schema_change(const cJSON *body, cJSON *kept)
{
    const cJSON *given;
    cJSON *config;
    size_t i;

    for (i = 0; configs[i]; i++) {
        given = cJSON_GetObjectItemCaseSensitive(cJSON_GetObjectItemCaseSensitive(body, configs[i]),
                                                 "SchemaRegistryConfig");
        if (!given)
            continue;
        config = lii_doc_ensure_object(kept, configs[i]);
        cJSON_DeleteItemFromObjectCaseSensitive(config, "SchemaRegistryConfig");
        if (given->child)
            lii_doc_add_copy(config, "SchemaRegistryConfig", given);
    }
}

int lii_schema_check(lii_request *request, const cJSON *kept, int is_enabled)
{
    static const char *const formats[] = { "JSON", "SOURCE", NULL }, *const attributes[] = { "KEY", "VALUE", NULL },
                             *const ways[] = { "BASIC_AUTH", "CLIENT_CERTIFICATE_TLS_AUTH",
                                               "SERVER_ROOT_CA_CERTIFICATE", "OAUTHBEARER_AUTH", NULL };
    const cJSON *registry = NULL;
    size_t i;

    for (i = 0; configs[i] && !registry; i++)
        registry = cJSON_GetObjectItemCaseSensitive(cJSON_GetObjectItemCaseSensitive(kept, configs[i]),
                                                    "SchemaRegistryConfig");
    if (!registry || !registry->child)
        return 0;
    if (!cJSON_GetStringValue(cJSON_GetObjectItemCaseSensitive(registry, "SchemaRegistryURI")))
        return lii_reply_invalid(
            request,
            "SchemaRegistryURI must be the ARN of a Glue schema registry or the URL of a Confluent schema registry.");
    if (lii_form_name(request, cJSON_GetObjectItemCaseSensitive(registry, "EventRecordFormat"), "eventRecordFormat",
                      formats) != 0 ||
        lii_form_names(request, cJSON_GetObjectItemCaseSensitive(registry, "SchemaValidationConfigs"), "Attribute",
                       "attribute", attributes) != 0 ||
        lii_form_names(request, cJSON_GetObjectItemCaseSensitive(registry, "AccessConfigs"), "Type", "type", ways) != 0)
        return -1;
    if (!cJSON_GetObjectItemCaseSensitive(kept, "ProvisionedPollerConfig"))
        return lii_reply_invalid(request, "SchemaRegistryConfig needs ProvisionedPollerConfig.");
    if (!is_enabled || request->given.flags & LI_API_OF_HOST || li_schema_decoder_get(request->engine))
        return 0; /* one of a template waits until there is a decoder */
    return lii_reply_invalid(
        request, "ESM_CONFIG_NOT_VALID: this server has no schema registry decoder. Set Enabled to false to store the "
                 "mapping without polling.");
}
