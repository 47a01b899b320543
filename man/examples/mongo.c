#include <lambdainvoke/lambdainvoke.h>
#include <lambdainvoke/mongo.h>
#include <lambdainvoke/sources.h>
#include <stdio.h>

static int32_t handle(li_invocation *invocation, void *environment, void *user)
{
    size_t len;
    const char *event = li_invocation_get_payload(invocation, &len);

    (void)environment;
    (void)user;
    /* {"eventSourceArn":"arn:aws:rds:…","events":[{"event":{…}}],"eventSource":"aws:docdb"} */
    printf("%.*s\n", (int)len, event);
    return LI_DONE;
}

int main(void)
{
    li_endpoint place = { .size = sizeof place };
    li_mapping_spec mapping = LI_MAPPING_SPEC_INIT;
    li_error err = LI_ERROR_INIT;
    li_engine *engine;

    if (li_engine_new(&engine, NULL, NULL) != LI_OK)
        return 1;
    place.service = li_z("docdb");
    place.target = li_z("arn:aws:rds:");
    place.uri = li_z("mongodb://localhost:27017");
    mapping.source_arn = li_z("arn:aws:rds:us-east-1:000000000000:cluster:shop");
    mapping.properties =
        li_z("{\"DocumentDBEventSourceConfig\":{\"DatabaseName\":\"shop\",\"CollectionName\":\"orders\"}}");
    mapping.function = li_z("orders");
    mapping.position = LI_POSITION_TRIM_HORIZON;
    mapping.batch_size = 100;
    mapping.window_ms = 500;
    if (li_function_add(engine, "orders", handle, NULL, &err) != LI_OK ||
        li_engine_connect(engine, li_part_mongo(), &place, 1, &err) != LI_OK ||
        li_mapping_create(engine, &mapping, NULL, &err) != LI_OK) {
        fprintf(stderr, "%s\n", err.text);
        return 1;
    }
    printf("the mapping is made; it polls when the engine runs\n"); /* li_engine_start(engine, 4, NULL) */
    li_engine_free(engine);
    return 0;
}
