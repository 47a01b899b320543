/* bench_mappings.c - event source mappings of local sources: what a record costs in large batches and in small ones,
 * events against the bytes that they are made of, and mappings that have nothing to do. CPU time of one thread, on the
 * virtual clock. */
#include <cjson/cJSON.h>
#include <malloc.h>
#include <string.h>

#include <lambdainvoke/api.h>
#include <lambdainvoke/lambdainvoke.h>
#include <lambdainvoke/services.h>
#include <lambdainvoke/sources.h>

#include "base/buf.h"
#include "bench.h"
#include "mapping/local/stream.h"

enum { SIZE = 256, LARGE = 10000, IDLE = 1000, FANNED = 10 };

static char body[SIZE + 1];
static lii_buf event;

static void fail(const char *what)
{
    fprintf(stderr, "bench_mappings: %s\n", what);
    exit(1);
}

static int32_t nothing(li_invocation *invocation, void *environment, void *user)
{
    (void)invocation, (void)environment, (void)user;
    return LI_DONE;
}

typedef struct world {
    li_clock *clock;
    li_engine *engine;
    li_local_queue *queue;
    li_local_stream *stream;
} world;

static void world_new(world *w)
{
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    li_local_queue_options queue = LI_LOCAL_QUEUE_OPTIONS_INIT;
    li_local_stream_options stream = LI_LOCAL_STREAM_OPTIONS_INIT;
    li_function_spec function = LI_FUNCTION_SPEC_INIT;

    memset(w, 0, sizeof *w);
    if (li_clock_virtual_new(NULL, NULL, &w->clock) != LI_OK)
        fail("no clock");
    options.clock = w->clock;
    function.name = li_z("f");
    function.handler = nothing;
    function.timeout_ms = 3000;
    queue.name = stream.name = li_z("in");
    stream.max_bytes = (uint64_t)LARGE * 4 * SIZE;
    if (li_engine_new(&w->engine, &options, NULL) != LI_OK ||
        li_function_register(w->engine, &function, NULL, NULL) != LI_OK ||
        li_local_queue_new(w->engine, &queue, &w->queue, NULL) != LI_OK ||
        li_local_stream_new(w->engine, &stream, &w->stream, NULL) != LI_OK)
        fail("no engine");
}

static void map(const world *w, uint32_t batch_size)
{
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;

    spec.source_arn = li_z("arn:aws:sqs:us-east-1:000000000000:in");
    spec.function = li_z("f");
    spec.batch_size = batch_size;
    spec.window_ms = batch_size > 10 ? 1000 : 0;
    if (li_mapping_create(w->engine, &spec, NULL, NULL) != LI_OK)
        fail("no mapping");
}

static void through_queue(void *arg, size_t n)
{
    const world *w = arg;
    size_t i;

    for (i = 0; i < n; i++)
        li_local_queue_send(w->queue, body, SIZE, NULL, 0, NULL);
    li_clock_advance(w->clock, 2 * LI_SECOND_NS, NULL);
    if (li_local_queue_count(w->queue) != 0)
        fail("messages are left");
}

/* ---- a neighbour that fails: a stream whose batch is tried again and again */

static int32_t fails(li_invocation *invocation, void *environment, void *user)
{
    (void)environment, (void)user;
    li_invocation_fail(invocation, "Boom", "always");
    return LI_FAILED;
}

static void map_failing(const world *w)
{
    li_function_spec function = LI_FUNCTION_SPEC_INIT;
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;
    int i;

    function.name = spec.function = li_z("fails");
    function.handler = fails;
    spec.source_arn = li_z(li_local_stream_get_arn(w->stream));
    spec.position = LI_POSITION_TRIM_HORIZON;
    spec.batch_size = 100;
    for (i = 0; i < 1000; i++)
        if (li_local_stream_put(w->stream, "key", 3, body, SIZE, NULL) != LI_OK)
            fail("no record");
    if (li_function_register(w->engine, &function, NULL, NULL) != LI_OK ||
        li_mapping_create(w->engine, &spec, NULL, NULL) != LI_OK)
        fail("no mapping that fails");
}

/* ---- an event of Kinesis, from the bytes of its records */

static void make_event(void *arg, size_t n)
{
    const lii_stream_content content = { .key = li_z("key"), .data = lii_slice(body, SIZE) };
    const li_local_stream *stream = ((const world *)arg)->stream;
    lii_stream_record record;
    size_t i;

    memset(&record, 0, sizeof record);
    record.arrival_ms = 1767225600123;
    lii_buf_clear(&event);
    lii_buf_add_z(&event, "{\"Records\":[");
    for (i = 0; i < n; i++) {
        lii_write_digits(1099511627777 + i, record.sequence_text);
        if (i > 0)
            lii_buf_add_byte(&event, ',');
        lii_kind_stream.write(stream, &stream->shards[0], &record, &content, &event);
    }
    lii_buf_add_z(&event, "]}");
    if (event.status != LI_OK)
        fail("no event");
}

/* The floor: the same bytes are copied, and those of the records written as digits by a table. */
static void floor_of_event(void *arg, size_t n)
{
    static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    static char out[SIZE * 2], *copy; /* its memory is there, as the event's is */
    size_t i, k, at;

    (void)arg;
    if (!copy && !(copy = malloc(event.cap)))
        fail("no memory");
    memcpy(copy, event.data, event.len);
    for (i = 0; i < n; i++) {
        for (k = 0, at = 0; k + 2 < SIZE; k += 3) {
            uint32_t bits = (uint32_t)(unsigned char)body[k] << 16 | (uint32_t)(unsigned char)body[k + 1] << 8 |
                            (unsigned char)body[k + 2];

            out[at++] = digits[bits >> 18];
            out[at++] = digits[bits >> 12 & 63];
            out[at++] = digits[bits >> 6 & 63];
            out[at++] = digits[bits & 63];
        }
        memcpy(copy + i * at, out, at);
    }
    if (copy[n] == 0)
        fail("nothing was copied");
}

static void by_cjson(void *arg, size_t n)
{
    cJSON *all = cJSON_CreateObject(), *records = cJSON_AddArrayToObject(all, "Records");
    char data[SIZE * 2], *text;
    size_t i;

    (void)arg;
    memset(data, 'A', sizeof data);
    data[SIZE * 4 / 3] = '\0';
    for (i = 0; i < n; i++) {
        cJSON *record = cJSON_CreateObject(), *kinesis = cJSON_AddObjectToObject(record, "kinesis");

        cJSON_AddStringToObject(kinesis, "kinesisSchemaVersion", "1.0");
        cJSON_AddStringToObject(kinesis, "partitionKey", "key");
        cJSON_AddStringToObject(kinesis, "sequenceNumber", "1099511627777");
        cJSON_AddStringToObject(kinesis, "data", data);
        cJSON_AddNumberToObject(kinesis, "approximateArrivalTimestamp", 1767225600.123);
        cJSON_AddStringToObject(record, "eventSource", "aws:kinesis");
        cJSON_AddStringToObject(record, "eventVersion", "1.0");
        cJSON_AddStringToObject(record, "eventID", "shardId-000000000000:1099511627777");
        cJSON_AddStringToObject(record, "eventName", "aws:kinesis:record");
        cJSON_AddStringToObject(record, "invokeIdentityArn", "arn:aws:iam::000000000000:role/lambda-role");
        cJSON_AddStringToObject(record, "awsRegion", "us-east-1");
        cJSON_AddStringToObject(record, "eventSourceARN", "arn:aws:kinesis:us-east-1:000000000000:stream/in");
        cJSON_AddItemToArray(records, record);
    }
    text = cJSON_PrintUnformatted(all);
    cJSON_free(text);
    cJSON_Delete(all);
}

/* ---- mappings that wait */

static void an_hour(void *arg, size_t n)
{
    const world *w = arg;

    for (; n > 0; n--)
        li_clock_advance(w->clock, 3600 * LI_SECOND_NS, NULL);
}

static void wait_for_nothing(const world *w, int n)
{
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;
    li_function_spec function = LI_FUNCTION_SPEC_INIT;
    char name[20];
    int i;

    spec.source_arn = li_z(li_local_stream_get_arn(w->stream));
    spec.position = LI_POSITION_LATEST;
    spec.function = function.name = li_z(name);
    function.handler = nothing;
    for (i = 0; i < n; i++) {
        snprintf(name, sizeof name, "idle-%d", i);
        if (li_function_register(w->engine, &function, NULL, NULL) != LI_OK ||
            li_mapping_create(w->engine, &spec, NULL, NULL) != LI_OK)
            fail("no idle mapping");
    }
    li_clock_advance(w->clock, 10 * LI_SECOND_NS, NULL);
}

static void print_memory(size_t bytes)
{
    char text[40];

    snprintf(text, sizeof text, "%zu bytes", bytes);
    bench_row("M3", "memory of an idle mapping with its function", text, "16 KB", (double)bytes / 16384, 1);
}

/* ---- fan-out: a topic with ten queues, through the API */

static struct {
    world world;
    li_api *api;
    li_local_queue *queues[FANNED];
    char publish[SIZE + 100], sends[FANNED][SIZE + 100];
} fan;

static void fan_new(void)
{
    li_local_queue_options queue = LI_LOCAL_QUEUE_OPTIONS_INIT;
    li_trigger_spec spec = LI_TRIGGER_SPEC_INIT;
    li_error err = LI_ERROR_INIT;
    char name[20], options[200];
    int i;

    world_new(&fan.world);
    if (li_services_add(fan.world.engine, NULL) != LI_OK || li_api_new(fan.world.engine, NULL, &fan.api) != LI_OK)
        fail("no API");
    snprintf(fan.publish, sizeof fan.publish,
             "Action=Publish&TopicArn=arn:aws:sns:us-east-1:000000000000:news&Message=%s", body);
    for (i = 0; i < FANNED; i++) {
        snprintf(name, sizeof name, "q%d", i);
        snprintf(options, sizeof options,
                 "{\"topic\":\"arn:aws:sns:us-east-1:000000000000:news\",\"rawMessageDelivery\":true,"
                 "\"targetArn\":\"arn:aws:sqs:us-east-1:000000000000:%s\"}",
                 name);
        snprintf(fan.sends[i], sizeof fan.sends[i], "Action=SendMessage&QueueUrl=%s&MessageBody=%s", name, body);
        queue.name = spec.id = li_z(name);
        spec.kind = li_z("sns");
        spec.options = li_z(options);
        if (li_local_queue_new(fan.world.engine, &queue, &fan.queues[i], &err) != LI_OK ||
            li_trigger_put(fan.world.engine, &spec, NULL, &err) != LI_OK)
            fail(err.text);
    }
}

static void expect_ok(void *user, const li_api_response *response)
{
    (void)user;
    if (response->status != 200)
        fail("a message is refused");
}

static void post(const char *authorization, const char *form)
{
    li_api_header headers[] = { { li_z("Authorization"), li_z(authorization) },
                                { li_z("Content-Type"), li_z("application/x-www-form-urlencoded") } };
    li_api_request request = { .size = sizeof request,
                               .method = li_z("POST"),
                               .target = li_z("/"),
                               .headers = headers,
                               .n_headers = 2,
                               .body = li_z(form) };

    li_api_handle(fan.api, &request, expect_ok, NULL);
}

#define SIGNED_FOR(service) "AWS4-HMAC-SHA256 Credential=test/20260101/us-east-1/" service "/aws4_request, SignedHeaders=host, Signature=0"

/* arg is the form for Publish, or NULL to send to each queue. */
static void fan_out(void *arg, size_t n)
{
    size_t i, k;

    for (i = 0; i < n; i++)
        for (k = 0; k < (arg ? 1 : FANNED); k++)
            post(arg ? SIGNED_FOR("sns") : SIGNED_FOR("sqs"), arg ? arg : fan.sends[k]);
    for (k = 0; k < FANNED; k++) {
        if (li_local_queue_count(fan.queues[k]) != n)
            fail("messages are missing");
        li_local_queue_purge(fan.queues[k]);
    }
}

int main(void)
{
    static world small, large, events, one, many, beside;
    bench_case batches[] = { { .name = "batches of 10,000", .run = through_queue, .arg = &large, .n = LARGE },
                             { .name = "batches of 10", .run = through_queue, .arg = &small, .n = LARGE } };
    bench_case event_cases[] = { { .name = "event", .run = make_event, .arg = &events, .n = LARGE },
                                 { .name = "copy and base64", .run = floor_of_event, .n = LARGE },
                                 { .name = "cJSON", .run = by_cjson, .n = LARGE } };
    bench_case idle[] = { { .name = "1,000 idle mappings", .run = an_hour, .arg = &many, .n = 100 },
                          { .name = "one", .run = an_hour, .arg = &one, .n = 100 } };
    bench_case neighbours[] = { { .name = "alone", .run = through_queue, .arg = &small, .n = LARGE },
                                { .name = "beside", .run = through_queue, .arg = &beside, .n = LARGE } };
    bench_case fanned[] = { { .name = "Publish", .run = fan_out, .arg = fan.publish, .n = 1000 },
                            { .name = "ten sends", .run = fan_out, .n = 1000 } };
    size_t before;
    int rounds;

    memset(body, 'x', SIZE);
    lii_buf_init(&event, &lii_malloc_allocator);
    world_new(&small);
    world_new(&large);
    world_new(&events);
    world_new(&one);
    world_new(&many);
    world_new(&beside);
    map(&small, 10);
    map(&large, LARGE);
    rounds = bench_run(batches, 2);
    bench_compare_row("M1", "a record of 256 B through the local queue", &batches[0], &batches[1], rounds, 1);
    rounds = bench_run(event_cases, 3);
    bench_compare_row("M2", "a record of 256 B in a Kinesis event of 10,000", &event_cases[0], &event_cases[1], rounds,
                      3);
    bench_compare_row("M2", "the same event", &event_cases[0], &event_cases[2], rounds, -5);
    map(&beside, 10);
    map_failing(&beside);
    rounds = bench_run(neighbours, 2);
    bench_compare_row("M4", "a record while another mapping's function always fails", &neighbours[1], &neighbours[0],
                      rounds, -0.9);
    wait_for_nothing(&one, 1);
    before = mallinfo2().uordblks + mallinfo2().hblkhd;
    wait_for_nothing(&many, IDLE);
    print_memory((mallinfo2().uordblks + mallinfo2().hblkhd - before) / IDLE);
    rounds = bench_run(idle, 2);
    bench_compare_row("M3", "an hour without records", &idle[0], &idle[1], rounds, 1.5);
    fan_new();
    rounds = bench_run(fanned, 2);
    bench_compare_row("M5", "a message of 256 B from a topic to ten queues", &fanned[0], &fanned[1], rounds, 1);
    return 0;
}
