/* stream.c - a stream of orders into a C handler, on the virtual clock. Up to ten batches run side by side, and the
 * orders of a customer stay in order. One that fails is reported alone: it is tried again, those behind it wait, and
 * those of other customers go on. */
#include <cjson/cJSON.h>

#include <stdio.h>
#include <string.h>

#include <lambdainvoke/lambdainvoke.h>
#include <lambdainvoke/sources.h>

enum { SECONDS = 10, A_SECOND = 1000, CUSTOMERS = 50 };

typedef struct shop {
    int second, n_batches, n_sent, n_failed;
} shop;

/* Customer 7 cannot be reached in the first seconds. */
static int can_send(const shop *s, const char *customer)
{
    return s->second > 4 || strcmp(customer, "customer-7") != 0;
}

static int32_t send_orders(li_invocation *invocation, void *environment, void *user)
{
    size_t len;
    const char *payload = li_invocation_get_payload(invocation, &len);
    cJSON *event = cJSON_ParseWithLength(payload, len);
    const cJSON *record;
    char answer[100];
    shop *s = user;

    (void)environment;
    s->n_batches++;
    cJSON_ArrayForEach(record, cJSON_GetObjectItem(event, "Records")) {
        const cJSON *order = cJSON_GetObjectItem(record, "kinesis");

        if (can_send(s, cJSON_GetStringValue(cJSON_GetObjectItem(order, "partitionKey")))) {
            s->n_sent++;
            continue;
        }
        s->n_failed++;
        snprintf(answer, sizeof answer, "{\"batchItemFailures\":[{\"itemIdentifier\":\"%s\"}]}",
                 cJSON_GetStringValue(cJSON_GetObjectItem(order, "sequenceNumber")));
        li_invocation_respond(invocation, answer, LI_Z);
        break;
    }
    cJSON_Delete(event);
    return LI_DONE;
}

static li_status map(li_engine *engine, const char *stream_arn, li_error *err)
{
    li_mapping_spec mapping = LI_MAPPING_SPEC_INIT;

    mapping.source_arn = li_z(stream_arn);
    mapping.function = li_z("send-orders");
    mapping.position = LI_POSITION_TRIM_HORIZON;
    mapping.batch_size = 100;
    mapping.parallel = 10;
    mapping.response_types = LI_MAPPING_REPORT_BATCH_ITEM_FAILURES;
    return li_mapping_create(engine, &mapping, NULL, err);
}

static void order(li_local_stream *stream, int number)
{
    char customer[32], data[64];

    snprintf(customer, sizeof customer, "customer-%d", number % CUSTOMERS);
    snprintf(data, sizeof data, "{\"order\":%d}", number);
    li_local_stream_put(stream, customer, LI_Z, data, LI_Z, NULL);
}

int main(void)
{
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    li_local_stream_options orders = LI_LOCAL_STREAM_OPTIONS_INIT;
    li_function_spec function = LI_FUNCTION_SPEC_INIT;
    li_error err = LI_ERROR_INIT;
    li_local_stream *stream = NULL;
    li_engine *engine = NULL;
    shop s = { 0, 0, 0, 0 };
    int i;
    li_status status;

    orders.name = li_z("orders");
    orders.n_shards = 2;
    function.name = li_z("send-orders");
    function.handler = send_orders;
    function.user = &s;
    status = li_clock_virtual_new(NULL, NULL, &options.clock);
    if (status == LI_OK)
        status = li_engine_new(&engine, &options, &err);
    if (status == LI_OK)
        status = li_local_stream_new(engine, &orders, &stream, &err);
    if (status == LI_OK)
        status = li_function_register(engine, &function, NULL, &err);
    if (status == LI_OK)
        status = map(engine, li_local_stream_get_arn(stream), &err);
    if (status != LI_OK) {
        fprintf(stderr, "stream: %s\n", err.text);
        return 1;
    }
    for (s.second = 1; s.second <= SECONDS; s.second++) {
        for (i = 0; i < A_SECOND; i++)
            order(stream, (s.second - 1) * A_SECOND + i);
        li_clock_advance(options.clock, LI_SECOND_NS, NULL);
        printf("%2d s: %5d orders, %5d sent in %3d batches, %d of which failed in part\n", s.second,
               s.second * A_SECOND, s.n_sent, s.n_batches, s.n_failed);
    }
    li_engine_free(engine);
    li_clock_free(options.clock);
    return s.n_sent == SECONDS * A_SECOND ? 0 : 1;
}
