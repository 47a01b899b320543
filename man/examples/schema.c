#include <lambdainvoke/lambdainvoke.h>
#include <lambdainvoke/schema.h>
#include <stdio.h>

/* JSON Schema in Confluent's wire format: a zero, four bytes of the schema's id, and the document, which is JSON
 * already. Whoever has a client of the registry would look the id up here. */
static li_status decode(void *user, li_schema_data *data, const li_writer *out)
{
    const unsigned char *id = (const unsigned char *)data->data.ptr + 1;

    (void)user;
    if (data->data.len < 5 || data->data.ptr[0] != 0)
        return LI_E_NOT_FOUND;
    snprintf(data->data_format, sizeof data->data_format, "JSON");
    snprintf(data->schema_id, sizeof data->schema_id, "%lu",
             (unsigned long)id[0] << 24 | (unsigned long)id[1] << 16 | (unsigned long)id[2] << 8 | id[3]);
    return out->write(out->self, data->data.ptr + 5, data->data.len - 5);
}

static int32_t handle(li_invocation *invocation, void *environment, void *user)
{
    size_t len;
    const char *event = li_invocation_get_payload(invocation, &len);

    (void)environment;
    (void)user;
    printf("%.*s\n", (int)len, event);
    return LI_DONE;
}

int main(void)
{
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    li_schema_decoder decoder = { sizeof decoder, decode, NULL, NULL };
    li_local_stream_options log = LI_LOCAL_STREAM_OPTIONS_INIT;
    li_mapping_spec mapping = LI_MAPPING_SPEC_INIT;
    li_local_stream *orders;
    li_engine *engine;

    if (li_clock_virtual_new(NULL, NULL, &options.clock) != LI_OK || li_engine_new(&engine, &options, NULL) != LI_OK ||
        li_schema_decoder_set(engine, &decoder, NULL) != LI_OK)
        return 1;
    log.name = li_z("orders");
    if (li_local_log_new(engine, &log, &orders, NULL) != LI_OK ||
        li_function_add(engine, "orders", handle, NULL, NULL) != LI_OK)
        return 1;
    mapping.source_arn = li_z(li_local_stream_get_arn(orders));
    mapping.function = li_z("orders");
    mapping.position = LI_POSITION_TRIM_HORIZON;
    mapping.properties = li_z(
        "{\"SelfManagedKafkaEventSourceConfig\":{\"SchemaRegistryConfig\":{\"SchemaRegistryURI\":\"https://registry\","
        "\"EventRecordFormat\":\"JSON\",\"SchemaValidationConfigs\":[{\"Attribute\":\"VALUE\"}]}}}");
    li_local_log_put(orders, 0, NULL, 0, "\0\0\0\0\7{\"item\":1}", 15, NULL);
    if (li_mapping_create(engine, &mapping, NULL, NULL) != LI_OK)
        return 1;
    li_engine_run_until_idle(engine, NULL);
    li_engine_free(engine);
    li_clock_free(options.clock);
    return 0;
}
