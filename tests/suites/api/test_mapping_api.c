/* test_mapping_api.c - what the service says of mappings, statement by statement: times, results, conflicts, and
 * members of other sources. */
#define TIMEOUT_MS 30000
#include "support/api_help.h"

#include <lambdainvoke/schema.h>

#define MAPPINGS "/2015-03-31/event-source-mappings"
#define STREAM "arn:aws:kinesis:us-east-1:000000000000:stream/orders"
#define CLUSTER "arn:aws:kafka:us-east-1:000000000000:cluster/mine/0a"
#define DATABASES "\"EventSourceArn\":\"arn:aws:rds:us-east-1:000000000000:cluster:c\",\"FunctionName\":\"scripted\""
#define OF_STREAM(more) "{\"EventSourceArn\":\"" STREAM "\",\"FunctionName\":\"scripted\"," more "}"
#define OF_QUEUE(more) "{\"EventSourceArn\":\"" QUEUE "in\",\"FunctionName\":\"scripted\"," more "}"
#define OF_CLUSTER(more) "{\"EventSourceArn\":\"" CLUSTER "\",\"Topics\":[\"t\"],\"FunctionName\":\"scripted\"," more "}"
#define LONG "0123456789012345678901234567890123456789012345678901234567890123456789"
#define REGISTRY(members) "\"AmazonManagedKafkaEventSourceConfig\":{\"SchemaRegistryConfig\":{" members "}}"
#define OF_SERVERS(servers, topic) "{\"SelfManagedEventSource\":{\"Endpoints\":{\"KAFKA_BOOTSTRAP_SERVERS\":[" servers "]}},\"Topics\":[\"" topic "\"]," \
                                   "\"FunctionName\":\"scripted\",\"SourceAccessConfigurations\":[{\"Type\":\"BASIC_AUTH\",\"URI\":\"arn:s\"}]}"

static world w;
static li_local_stream *stream;
static char uuid[40], one[80];

static void set_up(void)
{
    li_local_stream_options options = LI_LOCAL_STREAM_OPTIONS_INIT;
    li_api_options api_options = LI_API_OPTIONS_INIT;

    world_new(&w);
    add_queue(w.engine, "in");
    options.name = li_z("orders");
    ck_assert_int_eq(li_local_stream_new(w.engine, &options, &stream, NULL), LI_OK);
    ck_assert_int_eq(li_api_new(w.engine, &api_options, &api), LI_OK);
}

static void tear_down(void)
{
    ck_assert_int_eq(li_api_free(api), LI_OK);
    world_free(&w);
}

static void create(const char *body)
{
    ASK("POST", MAPPINGS, body, 202, "\"UUID\":\"");
    snprintf(uuid, sizeof uuid, "%.36s", strstr(got.body, "\"UUID\":\"") + 8);
    snprintf(one, sizeof one, MAPPINGS "/%s", uuid);
}

static void put(void)
{
    ck_assert_int_eq(li_local_stream_put(stream, "k", 1, "{\"a\":1}", 7, NULL), LI_OK);
}

START_TEST(test_esm_6_esm_207_a_queue_has_no_destinations_and_nobody_has_one_for_success)
{
    create(OF_STREAM("\"StartingPosition\":\"LATEST\""));
    ASK("PUT", one, "{\"DestinationConfig\":{\"OnSuccess\":{\"Destination\":\"" QUEUE "in\"}}}", 400,
        "Unsupported DestinationConfig parameter for given event source mapping type.");
    ASK("POST", MAPPINGS, OF_QUEUE("\"DestinationConfig\":{\"OnSuccess\":{\"Destination\":\"" QUEUE "in\"}}"), 400,
        "Unsupported DestinationConfig");
    ASK("POST", MAPPINGS, OF_QUEUE("\"DestinationConfig\":{\"OnFailure\":{\"Destination\":\"" QUEUE "in\"}}"), 400,
        "Unsupported DestinationConfig");
}
END_TEST

START_TEST(test_esm_15_times_are_numbers_of_seconds_with_their_fraction)
{
    create(OF_STREAM("\"StartingPosition\":\"AT_TIMESTAMP\",\"StartingPositionTimestamp\":1767225000.5"));
    check_contains(got.body, "\"LastModified\":1767225600.000,");
    check_contains(got.body, "\"StartingPositionTimestamp\":1767225000.500,");
    ASK("POST", MAPPINGS, OF_STREAM("\"StartingPosition\":\"AT_TIMESTAMP\""), 400,
        "When the starting position is 'AT_TIMESTAMP', a starting position timestamp must be provided.");
}
END_TEST

START_TEST(test_esm_15_the_last_change_of_a_mapping_has_its_time)
{
    create(OF_QUEUE("\"BatchSize\":1"));
    advance_s(&w, 5);
    ASK("PUT", one, "{\"BatchSize\":2}", 202, "\"LastModified\":1767225605.000,");
    advance_s(&w, 5);
    ASK("GET", one, NULL, 200, "\"LastModified\":1767225605.000,");
    ASK("PUT", one, "{\"Enabled\":false}", 202, "\"LastModified\":1767225610.000,");
}
END_TEST

START_TEST(test_esm_21_esm_184_the_last_result_is_that_of_the_last_batch)
{
    create(OF_STREAM(
        "\"StartingPosition\":\"LATEST\",\"MaximumRetryAttempts\":1,\"FunctionResponseTypes\":[\"ReportBatchItemFailures\"]"));
    check_contains(got.body, "\"LastProcessingResult\":\"No records processed\"");
    w.script.fail_times = 1;
    put();
    ck_assert_int_eq(li_clock_advance(w.clock, 500 * LI_MS_NS, NULL), LI_OK);
    ASK("GET", one, NULL, 200, "\"LastProcessingResult\":\"PROBLEM: Function call failed\"");
    advance_s(&w, 10);
    ASK("GET", one, NULL, 200, "\"LastProcessingResult\":\"OK\"");
    create(OF_QUEUE("\"BatchSize\":1"));
    ASK("GET", one, NULL, 200, "\"State\":\"Enabled\"");
    check_lacks(got.body, "LastProcessingResult");
}
END_TEST

START_TEST(test_esm_36_a_disabled_stream_is_created_first_and_a_disabled_queue_is_so_at_once)
{
    create(OF_STREAM("\"StartingPosition\":\"LATEST\",\"Enabled\":false"));
    check_contains(got.body, "\"State\":\"Creating\"");
    ASK("GET", one, NULL, 200, "\"State\":\"Disabled\"");
    create(OF_QUEUE("\"Enabled\":false"));
    check_contains(got.body, "\"State\":\"Disabled\"");
}
END_TEST

START_TEST(test_esm_22_esm_23_a_change_takes_its_time_and_refuses_others_until_it_is_over)
{
    static const struct {
        const char *method, *body, *state, *then;
    } rows[] = {
        { "PUT", "{\"BatchSize\":3}", "\"State\":\"Updating\"", "\"State\":\"Enabled\"" },
        { "PUT", "{\"Enabled\":false}", "\"State\":\"Disabling\"", "\"State\":\"Disabled\"" },
        { "PUT", "{\"Enabled\":true,\"BatchSize\":4}", "\"State\":\"Enabling\"", "\"State\":\"Enabled\"" },
        { "DELETE", NULL, "\"State\":\"Deleting\"", NULL },
    };
    size_t i;

    ck_assert_int_eq(li_config_set(w.engine, "state.pending_ms", 5000, NULL), LI_OK);
    create(OF_QUEUE("\"BatchSize\":1"));
    ASK("GET", one, NULL, 200, "\"State\":\"Creating\"");
    advance_s(&w, 5);
    ASK("GET", MAPPINGS, NULL, 200, "\"State\":\"Enabled\"");
    for (i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        ASK(rows[i].method, one, rows[i].body, 202, rows[i].state);
        ASK("GET", one, NULL, 200, rows[i].state);
        ASK("PUT", one, "{\"BatchSize\":9}", 400,
            "{\"Type\":\"User\",\"Message\":\"Cannot update the event source mapping because it is in use.\"}");
        ASK("DELETE", one, NULL, 400, "because it is in use");
        advance_s(&w, 5);
        ASK("GET", one, NULL, rows[i].then ? 200 : 404, rows[i].then ? rows[i].then : "does not exist");
    }
}
END_TEST

/* ---- a cluster without partitions */

static const li_source_host *cluster;

static li_status open_none(void *self, const li_source_host *host, li_error *err)
{
    (void)self, (void)err;
    cluster = host;
    return LI_OK;
}

static li_status list_none(void *self, li_source_lane *lanes, size_t max, size_t *n)
{
    (void)self, (void)lanes, (void)max;
    *n = 0;
    return LI_OK;
}

static li_status start_none(void *self, const li_source_lane *lane, const li_source_position *from)
{
    (void)self, (void)lane, (void)from;
    return LI_OK;
}

static li_status fetch_none(void *self, const li_source_lane *lane, uint64_t wait_ms, li_fetch *fetch)
{
    (void)self, (void)lane, (void)wait_ms, (void)fetch;
    return LI_OK;
}

static size_t size_none(void *self, const li_item *item)
{
    (void)self, (void)item;
    return 0;
}

static li_status write_none(void *self, const li_item *const *items, size_t n, const li_writer *out)
{
    (void)self, (void)items, (void)n;
    return out->write(out->self, "{}", 2);
}

static li_status settle_none(void *self, const li_source_lane *lane, const li_item *const *items, size_t n, int32_t how,
                             uint64_t delay_ms)
{
    (void)self, (void)lane, (void)items, (void)n, (void)how, (void)delay_ms;
    return LI_OK;
}

static void release_none(void *self, li_fetch *fetch)
{
    (void)self, (void)fetch;
}

static void close_none(void *self)
{
    (void)self;
}

static li_status find_cluster(void *user, li_engine *engine, const li_source_wanted *wanted, li_source *source,
                              li_error *err)
{
    static const li_source_traits traits = { .size = sizeof traits,
                                             .features = LI_TRAIT_KEEPS | LI_TRAIT_LIMITS,
                                             .window_from = LI_WINDOW_FROM_RECORD,
                                             .positions = 1u << LI_POSITION_TRIM_HORIZON };
    static const li_source_ops ops = { .size = sizeof ops,
                                       .version = 1,
                                       .name = "kafka",
                                       .open = open_none,
                                       .lanes = list_none,
                                       .start = start_none,
                                       .fetch = fetch_none,
                                       .encoded_size = size_none,
                                       .encode = write_none,
                                       .settle = settle_none,
                                       .release = release_none,
                                       .close = close_none,
                                       .traits = &traits };

    (void)user, (void)engine, (void)err;
    source->ops = &ops;
    return strstr(wanted->arn, "kafka") ? LI_OK : LI_E_NOT_FOUND;
}

static char warnings[2000];

static void keep_warning(void *self, int32_t level, const char *text, size_t len)
{
    (void)self, (void)level;
    snprintf(warnings + strlen(warnings), sizeof warnings - strlen(warnings), "%.*s\n", (int)len, text);
}

#define IN_GROUP(topic) "{\"EventSourceArn\":\"" CLUSTER "\",\"Topics\":[\"" topic "\"],\"FunctionName\":\"f\",\"AmazonManagedKafkaEventSourceConfig\":{\"ConsumerGroupId\":\"g\"}}"

static int32_t do_nothing(li_invocation *invocation, void *environment, void *user)
{
    (void)invocation, (void)environment, (void)user;
    return LI_DONE;
}

START_TEST(test_kafka_settings_that_aws_refuses_get_a_warning)
{
    static const li_logger_ops lines = { sizeof lines, 1, LI_LOGGER_NO_HANDLERS, "lines", keep_warning };
    li_source_finder finder = { sizeof finder, find_cluster, NULL, NULL };
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    li_api_options api_options = LI_API_OPTIONS_INIT;
    li_logger logger = { &lines, NULL };
    li_api *usual = api;
    li_engine *engine;

    options.logger = &logger;
    ck_assert_int_eq(li_engine_new(&engine, &options, NULL), LI_OK);
    ck_assert_int_eq(li_api_new(engine, &api_options, &api), LI_OK);
    add_function(engine, "f", do_nothing, NULL);
    ck_assert_int_eq(li_source_finder_add(engine, &finder, NULL), LI_OK);
    create(IN_GROUP("a"));
    ck_assert_str_eq(warnings, "");
    ASK("PUT", one, "{\"MaximumRetryAttempts\":2}", 202, "UUID");
    check_contains(warnings, "has MaximumRetryAttempts, which AWS supports for Kafka only in provisioned mode");
    warnings[0] = '\0';
    ASK("PUT", one, "{\"ProvisionedPollerConfig\":{\"MinimumPollers\":1}}", 202, "UUID");
    ck_assert_str_eq(warnings, "");
    create(IN_GROUP("b"));
    check_contains(warnings, "has the same ConsumerGroupId");
    ck_assert_int_eq(li_api_free(api), LI_OK);
    ck_assert_int_eq(li_engine_free(engine), LI_OK);
    api = usual;
}
END_TEST

START_TEST(test_esm_20_only_reasons_that_the_service_has_are_answered)
{
    li_source_finder finder = { sizeof finder, find_cluster, NULL, NULL };

    ck_assert_int_eq(li_source_finder_add(w.engine, &finder, NULL), LI_OK);
    create("{\"EventSourceArn\":\"" CLUSTER "\",\"Topics\":[\"t\"],\"FunctionName\":\"scripted\"}");
    cluster->state(cluster->host, LI_E_IO, "LEADER_NOT_AVAILABLE", "an election is under way");
    ASK("GET", one, NULL, 200, "\"StateTransitionReason\":\"USER_INITIATED\"");
    cluster->state(cluster->host, LI_E_DENIED, "EVENT_SOURCE_AUTHN_ERROR", "SASL authentication failed");
    ASK("GET", one, NULL, 200, "\"StateTransitionReason\":\"EVENT_SOURCE_AUTHN_ERROR\"");
}
END_TEST

START_TEST(test_esm_11_a_topic_is_mapped_once_whichever_of_its_servers_are_named)
{
    char text[300];
    li_source_finder finder = { sizeof finder, find_cluster, NULL, NULL };

    ck_assert_int_eq(li_source_finder_add(w.engine, &finder, NULL), LI_OK);
    create("{\"EventSourceArn\":\"" CLUSTER "\",\"Topics\":[\"t\"],\"FunctionName\":\"scripted\"}");
    /* as was recorded, and nothing else */
    snprintf(text, sizeof text, "\"AmazonManagedKafkaEventSourceConfig\":{\"ConsumerGroupId\":\"%s\"}", uuid);
    check_contains(got.body, text);
    check_lacks(got.body, "FunctionResponseTypes");
    check_lacks(got.body, "MaximumRetryAttempts");
    check_lacks(got.body, "DestinationConfig");
    snprintf(text, sizeof text,
             "An event source mapping with event source (\\\"" CLUSTER "\\\"), function (\\\"" ARN
             "scripted\\\"), topics (\\\"t\\\") "
             "already exists. Please update or delete the existing mapping with UUID %s",
             uuid);
    ASK("POST", MAPPINGS, "{\"EventSourceArn\":\"" CLUSTER "\",\"Topics\":[\"t\"],\"FunctionName\":\"scripted\"}", 409,
        text);
    create(OF_SERVERS("\"a:1\",\"b:1\"", "t"));
    snprintf(text, sizeof text,
             "event source (\\\"c:1,b:1\\\"), function (\\\"" ARN
             "scripted\\\"), topics (\\\"t\\\") already exists. Please update or "
             "delete the existing mapping with UUID %s",
             uuid);
    ASK("POST", MAPPINGS, OF_SERVERS("\"c:1\",\"b:1\"", "t"), 409, text);
    create(OF_SERVERS("\"c:1\",\"b:1\"", "other"));
    create(OF_SERVERS("\"c:1\",\"d:1\"", "t"));
}
END_TEST

static const struct {
    const char *body, *text;
} wrong[] = {
    { "{" DATABASES "}", "\"Invalid parameters: documentDBEventSourceConfig, databaseName\"" },
    { "{" DATABASES ",\"DocumentDBEventSourceConfig\":{\"CollectionName\":\"c\"}}",
      "\"Invalid parameters: databaseName\"" },
    { "{" DATABASES
      ",\"DocumentDBEventSourceConfig\":{\"DatabaseName\":\"d\"},\"FilterCriteria\":{\"Filters\":[{\"Pattern\":\"{}\"}]}}",
      "\"Invalid parameters: filterCriteria\"" },
    { "{" DATABASES
      ",\"DocumentDBEventSourceConfig\":{\"DatabaseName\":\"d\"},\"FunctionResponseTypes\":[\"ReportBatchItemFailures\"]}",
      "\"Invalid parameters: functionResponseTypes\"" },
    { OF_QUEUE("\"ProvisionedPollerConfig\":{\"MinimumPollers\":1}"), "minimumPollers" },
    { OF_QUEUE("\"ProvisionedPollerConfig\":{\"MinimumPollers\":9,\"MaximumPollers\":2}"),
      "MinimumPollers must not be greater than MaximumPollers." },
    { OF_QUEUE("\"ProvisionedPollerConfig\":{\"MinimumPollers\":2},\"ScalingConfig\":{\"MaximumConcurrency\":2}"),
      "cannot both be set" },
    { "{\"EventSourceArn\":\"" CLUSTER
      "\",\"Topics\":[\"t\"],\"FunctionName\":\"scripted\",\"ProvisionedPollerConfig\":{\"MaximumPollers\":2001}}",
      "maximumPollers" },
    { "{\"SelfManagedEventSource\":{\"Endpoints\":{\"KAFKA_BOOTSTRAP_SERVERS\":[\"a:1\"]}},\"Topics\":[\"t\"],\"FunctionName\":\"scripted\","
      "\"SourceAccessConfigurations\":[{\"Type\":\"BASIC_AUTH\",\"URI\":\"arn:s\"}],\"SelfManagedKafkaEventSourceConfig\":{\"ConsumptionMode\":"
      "\"Queue\"}}",
      "ConsumptionMode Queue" },
    { OF_CLUSTER("\"MetricsConfig\":{\"Metrics\":[\"EventCount\"]}"),
      "For this type of event source, the EventCount metric requires ProvisionedPollerConfig." },
    { OF_STREAM("\"StartingPosition\":\"LATEST\",\"TumblingWindowInSeconds\":30,\"ParallelizationFactor\":2"),
      "or with a ParallelizationFactor above 1" },
    { OF_STREAM("\"StartingPosition\":\"LATEST\",\"DestinationConfig\":{\"OnFailure\":{\"Destination\":\"" QUEUE
                "q.fifo\"}}"),
      "a standard queue" },
    { OF_CLUSTER(REGISTRY("\"EventRecordFormat\":\"JSON\"")), "SchemaRegistryURI must be" },
    { OF_CLUSTER(REGISTRY("\"SchemaRegistryURI\":\"https://r\",\"EventRecordFormat\":\"XML\"")),
      "Value 'XML' at 'eventRecordFormat' failed to satisfy constraint: Member must satisfy enum value set: [JSON, SOURCE]" },
    { OF_CLUSTER(REGISTRY(
          "\"SchemaRegistryURI\":\"https://r\",\"EventRecordFormat\":\"JSON\",\"SchemaValidationConfigs\":[{\"Attribute\":\"ALL\"}]")),
      "[KEY, VALUE]" },
    { OF_CLUSTER(REGISTRY("\"SchemaRegistryURI\":\"https://r\",\"EventRecordFormat\":\"JSON\"")),
      "needs ProvisionedPollerConfig" },
    { OF_QUEUE("\"MetricsConfig\":{\"Metrics\":[\"ErrorCount\"]}"),
      "For this type of event source, MetricsConfig supports only EventCount." },
    { OF_QUEUE("\"ProvisionedPollerConfig\":{\"MinimumPollers\":2,\"PollerGroupName\":\"g\"}"),
      "PollerGroupName is only supported for" },
    { OF_STREAM(
          "\"StartingPosition\":\"LATEST\",\"DestinationConfig\":{\"OnFailure\":{\"Destination\":\"kafka://t\"}}"),
      "A Kafka topic can only be the Destination of a Kafka event source." },
    { OF_CLUSTER("\"DestinationConfig\":{\"OnFailure\":{\"Destination\":\"kafka://t\"}}"),
      "The Destination must not be the source topic." },
    { OF_QUEUE("\"Tags\":{\"a\":5}"), "message" },
    { OF_QUEUE("\"Tags\":[\"a\"]"), "message" },
    { OF_STREAM("\"StartingPosition\":\"AT_TIMESTAMP\",\"StartingPositionTimestamp\":1e99"),
      "StartingPositionTimestamp must be in the past" },
    { OF_QUEUE("\"BatchSize\":0"), "batchSize" },
    { OF_QUEUE("\"FunctionResponseTypes\":\"ReportBatchItemFailures\""), "FunctionResponseTypes must be a list" },
    { OF_QUEUE("\"FunctionResponseTypes\":[\"ReportBatchItemFailures\",\"ReportBatchItemFailures\"]"),
      "FunctionResponseTypes must be at most 1, but is 2" },
    { OF_QUEUE("\"FunctionResponseTypes\":[\"All\"]"), "Value 'All' at 'functionResponseTypes'" },
    { OF_QUEUE("\"FilterCriteria\":{\"Filters\":\"{}\"}"), "Filters must be a list" },
    { OF_QUEUE("\"MetricsConfig\":{\"Metrics\":[\"Events\"]}"), "[EventCount, ErrorCount, KafkaMetrics]" },
    { OF_QUEUE("\"KMSKeyArn\":\"key\""), "KMSKeyArn must be the ARN of a KMS key" },
    { OF_CLUSTER("\"AmazonManagedKafkaEventSourceConfig\":{\"ConsumerGroupId\":\"" LONG LONG LONG "\"}"),
      "less than or equal to 200" },
    { OF_CLUSTER("\"ProvisionedPollerConfig\":{\"PollerGroupName\":\"" LONG LONG "\"}"), "less than or equal to 128" },
    { OF_CLUSTER("\"LoggingConfig\":{\"SystemLogLevel\":\"ALL\"}"), "[DEBUG, INFO, WARN]" },
    { OF_CLUSTER("\"SourceAccessConfigurations\":[{\"Type\":\"KERBEROS\",\"URI\":\"u\"}]"),
      "Value 'KERBEROS' at 'sourceAccessConfigurations.type'" },
    { OF_STREAM("\"StartingPosition\":\"LATEST\",\"DestinationConfig\":{\"OnFailure\":\"" QUEUE "q\"}"),
      "OnFailure must be an object" },
    { OF_STREAM("\"StartingPosition\":\"LATEST\",\"DestinationConfig\":{\"OnFailure\":{\"Destination\":\"q\"}}"),
      "must be the ARN of a standard queue" },
    { OF_STREAM("\"StartingPosition\":\"LATEST\",\"MaximumRecordAgeInSeconds\":59"),
      "MaximumRecordAgeInSeconds must be -1, or between 60 and 604800" },
    { OF_STREAM("\"StartingPosition\":\"AT_TIMESTAMP\",\"StartingPositionTimestamp\":4e9"),
      "StartingPositionTimestamp must be in the past" },
    { "{\"EventSourceArn\":\"arn:aws:mq:us-east-1:000000000000:broker:b:b-1\",\"Queues\":[\"q\"],\"FunctionName\":\"scripted\","
      "\"SourceAccessConfigurations\":[{\"Type\":\"BASIC_AUTH\",\"URI\":\"s\"}]}",
      "--endpoint mq=URI" },
    { "{\"EventSourceArn\":\"arn:aws:mq:us-east-1:000000000000:broker:b:b-1\",\"Queues\":[\"q\"],\"FunctionName\":\"scripted\","
      "\"SourceAccessConfigurations\":[]}",
      "Required 'sourceAccessConfigurations' parameter is missing." },
    { "{\"EventSourceArn\":\"arn:aws:rds:us-east-1:000000000000:cluster:c\",\"DocumentDBEventSourceConfig\":{\"DatabaseName\":\"d\"},"
      "\"FunctionName\":\"scripted\"}",
      "Required 'sourceAccessConfigurations' parameter is missing." },
    { OF_QUEUE("\"MaximumBatchingWindowInSeconds\":301"), "maximumBatchingWindowInSeconds" },
};

START_TEST(test_esm_40_esm_41_esm_73_esm_152_esm_240_what_a_source_does_not_have_is_refused)
{
    ASK("POST", MAPPINGS, wrong[_i].body, 400, wrong[_i].text);
}
END_TEST

static li_status decode_nothing(void *user, li_schema_data *data, const li_writer *out)
{
    (void)user, (void)data, (void)out;
    return LI_E_NOT_FOUND;
}

START_TEST(test_esm_246_a_mapping_with_a_schema_registry_is_kept_and_enabled_when_somebody_decodes)
{
    li_schema_decoder decoder = { sizeof decoder, decode_nothing, NULL, NULL };
    static const char body[] = OF_CLUSTER(REGISTRY(
        "\"SchemaRegistryURI\":\"https://r\",\"EventRecordFormat\":\"JSON\"") ",\"ProvisionedPollerConfig\":"
                                                                              "{\"MinimumPollers\":1},\"Enabled\":false");
    li_source_finder finder = { sizeof finder, find_cluster, NULL, NULL };
    char enabled[sizeof body];

    ck_assert_int_eq(li_source_finder_add(w.engine, &finder, NULL), LI_OK);
    snprintf(enabled, sizeof enabled, "%s", body);
    memcpy(strstr(enabled, ":false"), ":true ", 6);
    ASK("POST", MAPPINGS, enabled, 400, "ESM_CONFIG_NOT_VALID");
    create(body);
    check_contains(got.body,
                   "\"SchemaRegistryConfig\":{\"SchemaRegistryURI\":\"https://r\",\"EventRecordFormat\":\"JSON\"}");
    ASK("PUT", one, "{\"Enabled\":true}", 400, "ESM_CONFIG_NOT_VALID");
    ck_assert_int_eq(li_schema_decoder_set(w.engine, &decoder, NULL), LI_OK);
    ASK("PUT", one, "{\"Enabled\":true}", 202, "\"State\":\"Enabling\"");
    ASK("PUT", one, "{\"Enabled\":false}", 202, "\"State\":\"Disabling\"");
    ASK("PUT", one, "{\"Enabled\":true,\"AmazonManagedKafkaEventSourceConfig\":{\"SchemaRegistryConfig\":{}}}", 202,
        "\"State\":\"Enabling\"");
    check_lacks(got.body, "SchemaRegistryConfig");
}
END_TEST

START_TEST(test_esm_39_esm_240_a_queue_is_scaled_by_concurrency_or_by_pollers)
{
    create(OF_QUEUE("\"ScalingConfig\":{\"MaximumConcurrency\":5}"));
    ASK("PUT", one, "{\"ProvisionedPollerConfig\":{\"MinimumPollers\":2}}", 400, "cannot both be set");
    ASK("PUT", one, "{\"ProvisionedPollerConfig\":{\"MinimumPollers\":2},\"ScalingConfig\":{}}", 202,
        "\"MinimumPollers\":2");
    ASK("PUT", one, "{\"ScalingConfig\":{\"MaximumConcurrency\":5}}", 400, "cannot both be set");
    ASK("PUT", one, "{\"ProvisionedPollerConfig\":{},\"ScalingConfig\":{\"MaximumConcurrency\":5}}", 202,
        "\"MaximumConcurrency\":5");
}
END_TEST

START_TEST(test_esm_58_a_function_that_reads_a_cluster_ends_within_14_minutes)
{
    li_source_finder finder = { sizeof finder, find_cluster, NULL, NULL };
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;

    ck_assert_int_eq(li_source_finder_add(w.engine, &finder, NULL), LI_OK);
    spec.name = li_z("long");
    spec.handler = echo;
    spec.timeout_ms = 840001;
    ck_assert_int_eq(li_function_register(w.engine, &spec, NULL, NULL), LI_OK);
    create(OF_CLUSTER("\"BatchSize\":5"));
    ASK("PUT", one, "{\"FunctionName\":\"long\"}", 400, "FUNCTION_CONFIG_NOT_VALID");
    ASK("POST", MAPPINGS, "{\"EventSourceArn\":\"" CLUSTER "\",\"Topics\":[\"t\"],\"FunctionName\":\"long\"}", 400,
        "FUNCTION_CONFIG_NOT_VALID");
}
END_TEST

START_TEST(test_esm_58_a_mapping_can_be_disabled_whose_function_runs_for_too_long_since)
{
    li_source_finder finder = { sizeof finder, find_cluster, NULL, NULL };
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;

    ck_assert_int_eq(li_source_finder_add(w.engine, &finder, NULL), LI_OK);
    create(OF_CLUSTER("\"BatchSize\":5"));
    spec.name = li_z("scripted");
    spec.timeout_ms = 840001;
    ck_assert_int_eq(li_function_update(w.engine, &spec, LI_FUNCTION_SET_TIMEOUT, NULL), LI_OK);
    ASK("PUT", one, "{\"BatchSize\":6}", 400, "FUNCTION_CONFIG_NOT_VALID");
    ASK("PUT", one, "{\"Enabled\":false}", 202, "\"State\":\"Disabling\"");
    ASK("PUT", one, "{\"Enabled\":true}", 400, "FUNCTION_CONFIG_NOT_VALID");
}
END_TEST

START_TEST(test_esm_35_esm_229_esm_230_criteria_with_a_key_are_kept_and_used_and_lists_hide_them)
{
    create(OF_STREAM("\"StartingPosition\":\"LATEST\",\"KMSKeyArn\":\"arn:aws:kms:us-east-1:000000000000:key/k\","
                     "\"FilterCriteria\":{\"Filters\":[{\"Pattern\":\"{\\\"data\\\":{\\\"a\\\":[2]}}\"}]}"));
    check_contains(got.body, "\"KMSKeyArn\":\"arn:aws:kms:us-east-1:000000000000:key/k\"");
    ASK("GET", one, NULL, 200, "\"FilterCriteria\"");
    ASK("GET", MAPPINGS, NULL, 200, "\"KMSKeyArn\"");
    check_lacks(got.body, "FilterCriteria");
    put();
    advance_s(&w, 1);
    ck_assert_int_eq(w.script.runs, 0);
    ASK("PUT", one, "{\"FilterCriteria\":{\"Filters\":[{\"Pattern\":\"{\\\"data\\\":{\\\"a\\\":[1]}}\"}]}}", 202,
        "[1]");
    put();
    advance_s(&w, 1);
    ck_assert_int_eq(w.script.runs, 1);
}
END_TEST

Suite *suite_mapping_api(void);
Suite *suite_mapping_api(void)
{
    Suite *s = suite_create("mapping_api");
    TCase *t = tcase_create("statements");

    tcase_add_checked_fixture(t, set_up, tear_down);
    tcase_add_test(t, test_esm_6_esm_207_a_queue_has_no_destinations_and_nobody_has_one_for_success);
    tcase_add_test(t, test_esm_15_times_are_numbers_of_seconds_with_their_fraction);
    tcase_add_test(t, test_esm_15_the_last_change_of_a_mapping_has_its_time);
    tcase_add_test(t, test_esm_21_esm_184_the_last_result_is_that_of_the_last_batch);
    tcase_add_test(t, test_esm_36_a_disabled_stream_is_created_first_and_a_disabled_queue_is_so_at_once);
    tcase_add_test(t, test_esm_22_esm_23_a_change_takes_its_time_and_refuses_others_until_it_is_over);
    tcase_add_test(t, test_esm_20_only_reasons_that_the_service_has_are_answered);
    tcase_add_test(t, test_esm_11_a_topic_is_mapped_once_whichever_of_its_servers_are_named);
    tcase_add_loop_test(t, test_esm_40_esm_41_esm_73_esm_152_esm_240_what_a_source_does_not_have_is_refused, 0,
                        sizeof wrong / sizeof wrong[0]);
    tcase_add_test(t, test_esm_246_a_mapping_with_a_schema_registry_is_kept_and_enabled_when_somebody_decodes);
    tcase_add_test(t, test_esm_39_esm_240_a_queue_is_scaled_by_concurrency_or_by_pollers);
    tcase_add_test(t, test_esm_58_a_function_that_reads_a_cluster_ends_within_14_minutes);
    tcase_add_test(t, test_esm_58_a_mapping_can_be_disabled_whose_function_runs_for_too_long_since);
    tcase_add_test(t, test_esm_35_esm_229_esm_230_criteria_with_a_key_are_kept_and_used_and_lists_hide_them);
    tcase_add_test(t, test_kafka_settings_that_aws_refuses_get_a_warning);
    suite_add_tcase(s, t);
    return s;
}
