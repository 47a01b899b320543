#include <lambdainvoke/lambdainvoke.h>
#include <lambdainvoke/sources.h>
#include <stdio.h>
#include <string.h>

/* One record cannot be processed: it and those behind it come again, until it was tried twice. */
static int32_t handle(li_invocation *invocation, void *environment, void *user)
{
    static const char bad[] = "\"partitionKey\":\"bad\",\"sequenceNumber\":\"";
    char event[4000], answer[100];
    const char *payload, *found;
    size_t len;

    (void)environment;
    (void)user;
    payload = li_invocation_get_payload(invocation, &len);
    snprintf(event, sizeof event, "%.*s", (int)len, payload);
    found = strstr(event, bad);
    printf("%s\n", found ? "a batch with a bad record" : "a good batch");
    if (found) {
        found += sizeof bad - 1;
        snprintf(answer, sizeof answer, "{\"batchItemFailures\":[{\"itemIdentifier\":\"%.*s\"}]}",
                 (int)strcspn(found, "\""), found);
        li_invocation_respond(invocation, answer, LI_Z);
    }
    return LI_DONE;
}

int main(void)
{
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    li_local_stream_options stream_options = LI_LOCAL_STREAM_OPTIONS_INIT;
    li_mapping_spec mapping = LI_MAPPING_SPEC_INIT;
    li_local_stream *stream;
    li_engine *engine;

    if (li_clock_virtual_new(NULL, NULL, &options.clock) != LI_OK || li_engine_new(&engine, &options, NULL) != LI_OK)
        return 1;
    stream_options.name = li_z("orders");
    if (li_local_stream_new(engine, &stream_options, &stream, NULL) != LI_OK ||
        li_function_add(engine, "orders", handle, NULL, NULL) != LI_OK)
        return 1;
    mapping.source_arn = li_z(li_local_stream_get_arn(stream));
    mapping.function = li_z("orders");
    mapping.position = LI_POSITION_TRIM_HORIZON;
    mapping.batch_size = 100;
    mapping.max_attempts = 2;
    mapping.response_types = LI_MAPPING_REPORT_BATCH_ITEM_FAILURES;
    li_local_stream_put(stream, "good", LI_Z, "1", 1, NULL);
    li_local_stream_put(stream, "bad", LI_Z, "2", 1, NULL);
    if (li_mapping_create(engine, &mapping, NULL, NULL) != LI_OK)
        return 1;
    li_clock_advance(options.clock, 10 * LI_SECOND_NS, NULL);
    li_local_stream_put(stream, "good", LI_Z, "3", 1, NULL);
    li_engine_run_until_idle(engine, NULL);
    li_engine_free(engine);
    li_clock_free(options.clock);
    return 0;
}
