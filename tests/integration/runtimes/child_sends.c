/* A module for child_sends.py. The function `send` makes each kind of send, and responds with the statuses. */
#include <lambdainvoke/durable.h>
#include <lambdainvoke/lambdainvoke.h>
#include <lambdainvoke/sources.h>
#include <stdio.h>
#include <string.h>

static li_local_queue *queue;
static li_local_stream *stream, *topic, *table;
static char response[4000];

static void note(const char *name, li_status status)
{
    size_t len = strlen(response);

    snprintf(response + len, sizeof response - len, "\"%s\":\"%s\",", name, li_status_name(status));
}

static int32_t ignore(li_invocation *call, void *environment, void *user)
{
    (void)call;
    (void)environment;
    (void)user;
    return LI_DONE;
}

static int32_t send_all(li_invocation *call, void *environment, void *user)
{
    li_engine *engine = li_invocation_get_engine(call);
    li_s3_occurrence upload = { .size = sizeof upload, .bucket = li_z("files"), .key = li_z("a") };
    li_local_change change = { .size = sizeof change, .new_image = li_z("{\"id\":{\"S\":\"a\"}}") };
    li_invoke_result result = LI_INVOKE_RESULT_INIT;
    li_error err = LI_ERROR_INIT;
    char arn[LI_DURABLE_ARN_SIZE];

    (void)environment;
    (void)user;
    snprintf(response, sizeof response, "{");
    note("event", li_invoke_event(engine, "ship", LI_Z, "{}", LI_Z, NULL, NULL, &err));
    note("submit", li_event_submit(engine, "ship", LI_Z, "{}", LI_Z, NULL, NULL, NULL, NULL));
    note("durable", li_durable_start(engine, "flow", LI_Z, "{}", LI_Z, NULL, arn, NULL));
    note("durable event", li_invoke_event(engine, "flow:$LATEST", LI_Z, "{}", LI_Z, NULL, NULL, NULL));
    note("queue", li_local_queue_send(queue, "m", LI_Z, NULL, 0, NULL));
    note("stream", li_local_stream_put(stream, "k", LI_Z, "d", LI_Z, NULL));
    note("topic", li_local_log_put(topic, 0, "k", LI_Z, "d", LI_Z, NULL));
    note("table", li_local_table_put(table, &change, NULL));
    note("s3", li_s3_occur(engine, &upload, NULL, NULL));
    note("occur", li_trigger_occur(engine, "s3", LI_Z, "{\"bucket\":\"files\",\"key\":\"a\"}", LI_Z, NULL, NULL));
    note("call", li_invoke(engine, "ship", LI_Z, "{}", LI_Z, NULL, &result, NULL));
    li_invoke_result_fini(&result);
    snprintf(response + strlen(response), sizeof response - strlen(response), "\"reason\":\"%s\"}", err.text);
    return li_invocation_respond(call, response, LI_Z) == LI_OK ? LI_DONE : LI_FAILED;
}

static li_status add(li_engine *engine, const char *name, li_handler handler, uint32_t flags, li_error *err)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;

    spec.name = li_z(name);
    spec.handler = handler;
    spec.flags = flags;
    spec.timeout_ms = 100000;
    return li_function_register(engine, &spec, NULL, err);
}

LI_API li_status lambdainvoke_module(li_engine *engine, li_error *err);

li_status lambdainvoke_module(li_engine *engine, li_error *err)
{
    li_local_queue_options of_queue = LI_LOCAL_QUEUE_OPTIONS_INIT;
    li_local_stream_options of_stream = LI_LOCAL_STREAM_OPTIONS_INIT, of_topic = LI_LOCAL_STREAM_OPTIONS_INIT;
    li_local_table_options of_table = { .size = sizeof of_table, .name = li_z("table"), .partition_key = li_z("id") };
    li_status status = li_durable_add(engine, err);

    of_queue.name = li_z("queue");
    of_stream.name = li_z("stream");
    of_topic.name = li_z("topic");
    if (status == LI_OK)
        status = li_local_queue_new(engine, &of_queue, &queue, err);
    if (status == LI_OK)
        status = li_local_stream_new(engine, &of_stream, &stream, err);
    if (status == LI_OK)
        status = li_local_log_new(engine, &of_topic, &topic, err);
    if (status == LI_OK)
        status = li_local_table_new(engine, &of_table, &table, err);
    if (status == LI_OK)
        status = add(engine, "send", send_all, 0, err);
    if (status == LI_OK)
        status = add(engine, "ship", ignore, 0, err);
    if (status == LI_OK)
        status = add(engine, "flow", ignore, LI_FUNCTION_DURABLE, err);
    if (status == LI_OK) /* a child must survive the sends of the module itself */
        status = li_invoke_event(engine, "ship", LI_Z, "{}", LI_Z, NULL, NULL, err);
    return status;
}
