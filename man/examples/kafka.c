#include <lambdainvoke/kafka.h>
#include <lambdainvoke/lambdainvoke.h>
#include <lambdainvoke/sources.h>
#include <stdio.h>

static int32_t handle(li_invocation *invocation, void *environment, void *user)
{
    size_t len;
    const char *event = li_invocation_get_payload(invocation, &len);

    (void)environment;
    (void)user;
    printf("%.*s\n", (int)len, event); /* {"eventSource":"SelfManagedKafka",…,"records":{"orders-0":[…]}} */
    return LI_DONE;
}

int main(void)
{
    li_kafka_options topic = LI_KAFKA_OPTIONS_INIT;
    li_mapping_spec mapping = LI_MAPPING_SPEC_INIT;
    li_error err = LI_ERROR_INIT;
    li_engine *engine;

    if (li_engine_new(&engine, NULL, NULL) != LI_OK)
        return 1;
    topic.servers = li_z("localhost:9092");
    topic.topic = li_z("orders");
    topic.group = li_z("shipping"); /* a restart resumes at this group's offsets */
    mapping.source_arn = li_z("kafka://orders");
    mapping.function = li_z("orders");
    mapping.position = LI_POSITION_TRIM_HORIZON;
    mapping.batch_size = 100;
    mapping.window_ms = 500;
    if (li_function_add(engine, "orders", handle, NULL, &err) != LI_OK ||
        li_function_set_option(engine, "orders", LI_OPTION_TIMEOUT_MS, 60000, NULL, &err) != LI_OK || /* for a batch */
        li_kafka_source_new(&topic, &mapping.source, &err) != LI_OK ||
        li_mapping_create(engine, &mapping, NULL, &err) != LI_OK) {
        fprintf(stderr, "%s\n", err.text);
        return 1;
    }
    printf("the mapping is made; it polls when the engine runs\n"); /* li_engine_start(engine, 4, NULL) */
    li_engine_free(engine);
    return 0;
}
