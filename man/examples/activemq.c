#include <lambdainvoke/activemq.h>
#include <lambdainvoke/lambdainvoke.h>
#include <lambdainvoke/sources.h>
#include <stdio.h>

static int32_t handle(li_invocation *invocation, void *environment, void *user)
{
    size_t len;
    const char *event = li_invocation_get_payload(invocation, &len);

    (void)environment;
    (void)user;
    printf("%.*s\n", (int)len, event); /* {"eventSource":"aws:mq",…,"messages":[{"messageID":…}]} */
    return LI_DONE;
}

int main(void)
{
    li_activemq_options queue = LI_ACTIVEMQ_OPTIONS_INIT;
    li_mapping_spec mapping = LI_MAPPING_SPEC_INIT;
    li_error err = LI_ERROR_INIT;
    li_engine *engine;

    if (li_engine_new(&engine, NULL, NULL) != LI_OK)
        return 1;
    queue.host = li_z("localhost");
    queue.queue = li_z("orders");
    queue.broker_arn = li_z("arn:aws:mq:us-east-1:000000000000:broker:shop:b-2");
    mapping.source_arn = queue.broker_arn;
    mapping.function = li_z("orders");
    mapping.batch_size = 100;
    mapping.window_ms = 500;
    if (li_function_add(engine, "orders", handle, NULL, &err) != LI_OK ||
        li_activemq_source_new(&queue, &mapping.source, &err) != LI_OK ||
        li_mapping_create(engine, &mapping, NULL, &err) != LI_OK) {
        fprintf(stderr, "%s\n", err.text);
        return 1;
    }
    printf("the mapping is made; it polls when the engine runs\n"); /* li_engine_start(engine, 4, NULL) */
    li_engine_free(engine);
    return 0;
}
