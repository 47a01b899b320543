/* test_api_mapping.c - the operations on event source mappings, in the service's words. */
#define TIMEOUT_MS 30000
#include "support/api_help.h"

#include <lambdainvoke/sources.h>

#define MAPPINGS "/2015-03-31/event-source-mappings"
#define STREAM "arn:aws:kinesis:us-east-1:000000000000:stream/orders"

#define CLUSTER "arn:aws:kafka:us-east-1:000000000000:cluster/mine/0a"

static world w;
static li_local_queue *queue;
static li_local_stream *stream;
static char uuid[40], one[80];

static void set_up(void)
{
    li_local_stream_options options = LI_LOCAL_STREAM_OPTIONS_INIT;
    li_api_options api_options = LI_API_OPTIONS_INIT;

    world_new(&w);
    queue = add_queue(w.engine, "in");
    options.name = li_z("orders");
    ck_assert_int_eq(li_local_stream_new(w.engine, &options, &stream, NULL), LI_OK);
    ck_assert_int_eq(li_api_new(w.engine, &api_options, &api), LI_OK);
}

static void tear_down(void)
{
    ck_assert_int_eq(li_api_free(api), LI_OK);
    world_free(&w);
}

/* Make one and remember its UUID. */
static void create(const char *body)
{
    const char *at;

    ASK("POST", MAPPINGS, body, 202, "\"UUID\":\"");
    at = strstr(got.body, "\"UUID\":\"") + 8;
    snprintf(uuid, sizeof uuid, "%.36s", at);
    snprintf(one, sizeof one, MAPPINGS "/%s", uuid);
}

START_TEST(test_esm_3_esm_31_the_mapping_of_a_queue_is_made_seen_and_deleted)
{
    create("{\"EventSourceArn\":\"" QUEUE
           "in\",\"FunctionName\":\"scripted\",\"BatchSize\":100,\"MaximumBatchingWindowInSeconds\":1,"
           "\"ANewMember\":{}}");
    check_contains(got.body,
                   "\"BatchSize\":100,\"MaximumBatchingWindowInSeconds\":1,\"EventSourceArn\":\"" QUEUE "in\"");
    check_contains(got.body, "\"EventSourceMappingArn\":\"arn:aws:lambda:us-east-1:000000000000:event-source-mapping:");
    check_contains(got.body,
                   "\"FunctionArn\":\"" ARN "scripted\",\"LastModified\":1767225600.000,\"State\":\"Creating\","
                   "\"StateTransitionReason\":\"USER_INITIATED\",\"FunctionResponseTypes\":[]}");
    ASK("GET", one, NULL, 200, "\"State\":\"Enabled\"");
    ck_assert_int_eq(li_local_queue_send(queue, "x", 1, NULL, 0, NULL), LI_OK);
    advance_s(&w, 1);
    ck_assert_int_eq(w.script.runs, 1);
    ck_assert_uint_eq(li_local_queue_count(queue), 0);
    ASK("DELETE", one, NULL, 202, "\"State\":\"Deleting\"");
    /* ESM-3 */
    ASK("GET", one, NULL, 404, "{\"Type\":\"User\",\"Message\":\"The resource you requested does not exist.\"}");
    ASK("DELETE", one, NULL, 404, "does not exist");
}
END_TEST

START_TEST(test_esm_30_the_mapping_of_a_stream_says_all_that_it_has)
{
    create("{\"EventSourceArn\":\"" STREAM "\",\"FunctionName\":\"scripted\",\"StartingPosition\":\"TRIM_HORIZON\"}");
    check_contains(got.body, "\"BatchSize\":100,");
    check_contains(
        got.body,
        "\"StateTransitionReason\":\"User action\",\"FunctionResponseTypes\":[],\"StartingPosition\":\"TRIM_HORIZON\","
        "\"ParallelizationFactor\":1,\"MaximumRetryAttempts\":-1,\"MaximumRecordAgeInSeconds\":-1,"
        "\"BisectBatchOnFunctionError\":false,\"TumblingWindowInSeconds\":0,\"DestinationConfig\":{\"OnFailure\":{}},"
        "\"LastProcessingResult\":\"No records processed\"}");
    ck_assert_int_eq(li_local_stream_put(stream, "k", 1, "x", 1, NULL), LI_OK);
    advance_s(&w, 1);
    ck_assert_int_eq(w.script.runs, 1);
    ASK("GET", one, NULL, 200, "\"LastProcessingResult\":\"OK\"");
}
END_TEST

static const struct {
    const char *body;
    int status;
    const char *text;
} wrong[] = {
    { "{\"EventSourceArn\":\"" QUEUE "in\"}", 400, "Value null at 'functionName'" },
    { "{\"FunctionName\":\"scripted\"}", 400, "Unrecognized event source." },
    { "{\"EventSourceArn\":\"" QUEUE "in\",\"FunctionName\":\"nobody\"}", 400,
      "\"message\":\"Function does not exist\"" },
    { "{\"EventSourceArn\":\"" QUEUE "out\",\"FunctionName\":\"scripted\"}", 400,
      "Error occurred while ReceiveMessage. SQS Error Code: AWS.SimpleQueueService.NonExistentQueue. SQS Error Message: The specified queue "
      "does not exist." },
    { "{\"EventSourceArn\":\"" STREAM "s\",\"FunctionName\":\"scripted\",\"StartingPosition\":\"LATEST\"}", 400,
      "Stream not found: " STREAM "s" },
    { "{\"EventSourceArn\":\"" STREAM "\",\"FunctionName\":\"scripted\"}", 400,
      "1 validation error detected: Value null at 'startingPosition' failed to satisfy constraint: Member must not be null." },
    { "{\"EventSourceArn\":\"" STREAM "\",\"FunctionName\":\"scripted\",\"StartingPosition\":\"X\"}", 400,
      "Value 'X' at 'startingPosition' failed to satisfy constraint: Member must satisfy enum value set: [LATEST, AT_TIMESTAMP, TRIM_HORIZON]" },
    { "{\"EventSourceArn\":\"" QUEUE "in\",\"FunctionName\":\"scripted\",\"BatchSize\":11}", 400,
      "Maximum batch window in seconds must be greater than 0 if maximum batch size is greater than 10" },
    { "{\"EventSourceArn\":\"" QUEUE "in\",\"FunctionName\":\"scripted\",\"BatchSize\":10001}", 400, "'batchSize'" },
    { "{\"EventSourceArn\":\"" QUEUE
      "in\",\"FunctionName\":\"scripted\",\"FilterCriteria\":{\"Filters\":[{\"Pattern\":\"null\"}]}}",
      400, "Invalid filter pattern definition." },
    { "{\"EventSourceArn\":\"" QUEUE
      "in\",\"FunctionName\":\"scripted\",\"DestinationConfig\":{\"OnSuccess\":{\"Destination\":\"x\"}}}",
      400, "Unsupported DestinationConfig parameter for given event source mapping type." },
    { "{\"EventSourceArn\":\"" QUEUE "in\",\"FunctionName\":\"scripted\",\"ParallelizationFactor\":2}", 400,
      "Unsupported ParallelizationFactor parameter for given event source mapping type." },
    { "{\"EventSourceArn\":\"" QUEUE "in\",\"FunctionName\":\"scripted\",\"MaximumRetryAttempts\":0}", 400,
      "Unsupported MaximumRetryAttempts parameter" },
    { "{\"EventSourceArn\":\"" QUEUE "in\",\"FunctionName\":\"scripted\",\"StartingPosition\":\"LATEST\"}", 400,
      "StartingPosition is not valid for SQS event sources." },
    { "{\"EventSourceArn\":\"" QUEUE "in\",\"FunctionName\":\"scripted\",\"Topics\":[\"t\"]}", 400,
      "Unsupported Topics parameter" },
    { "{\"SelfManagedEventSource\":{\"Endpoints\":{\"KAFKA_BOOTSTRAP_SERVERS\":[\"b:1\"]}},\"Topics\":[\"t\"],\"FunctionName\":\"scripted\"}",
      400, "Required 'sourceAccessConfigurations' parameter is missing." },
    { "{\"EventSourceArn\":\"" CLUSTER "\",\"FunctionName\":\"scripted\"}", 400,
      "Topics must have exactly one topic." },
    { "{\"EventSourceArn\":\"" CLUSTER
      "\",\"Topics\":[\"t\"],\"FunctionName\":\"scripted\",\"ProvisionedPollerConfig\":{\"MinimumPollers\":9,"
      "\"MaximumPollers\":2}}",
      400, "MinimumPollers must not be greater than" },
};

START_TEST(test_esm_4_to_esm_12_wrong_mappings_are_refused_in_the_recorded_words)
{
    ASK("POST", MAPPINGS, wrong[_i].body, wrong[_i].status, wrong[_i].text);
}
END_TEST

START_TEST(test_esm_13_the_function_is_answered_as_it_was_named)
{
    create("{\"EventSourceArn\":\"" QUEUE "in\",\"FunctionName\":\"scripted:$LATEST\"}");
    check_contains(got.body, "\"FunctionArn\":\"" ARN "scripted:$LATEST\"");
    ASK("DELETE", one, NULL, 202, uuid);
    create("{\"EventSourceArn\":\"" QUEUE "in\",\"FunctionName\":\"" ARN "scripted:$LATEST\"}");
    check_contains(got.body, "\"FunctionArn\":\"" ARN "scripted\"");
}
END_TEST

START_TEST(test_esm_11_the_same_pair_twice_is_a_conflict)
{
    char text[400];

    create("{\"EventSourceArn\":\"" QUEUE "in\",\"FunctionName\":\"scripted\"}");
    snprintf(text, sizeof text,
             "An event source mapping with SQS arn (\\\" " QUEUE
             "in \\\") and function (\\\" scripted \\\") already exists. "
             "Please update or delete the existing mapping with UUID %s",
             uuid);
    ASK("POST", MAPPINGS, "{\"EventSourceArn\":\"" QUEUE "in\",\"FunctionName\":\"scripted\"}", 409, text);
}
END_TEST

START_TEST(test_esm_9_esm_34_filters_are_answered_as_they_were_given_and_taken_away_by_an_empty_object)
{
    create("{\"EventSourceArn\":\"" QUEUE
           "in\",\"FunctionName\":\"scripted\",\"FilterCriteria\":{\"Filters\":[{\"Pattern\":"
           "\"{\\\"body\\\":[\\\"a\\\"]}\"}]}}");
    check_contains(got.body, "\"FilterCriteria\":{\"Filters\":[{\"Pattern\":\"{\\\"body\\\":[\\\"a\\\"]}\"}]}");
    ASK("PUT", one, "{\"FilterCriteria\":{}}", 202, "\"State\":\"Updating\""); /* ESM-34 */
    check_lacks(got.body, "FilterCriteria");
}
END_TEST

/* GS-23: what runs ends as it began; what comes is as it is now. */
START_TEST(test_esm_37_gs_23_an_update_changes_what_it_says_and_keeps_the_rest)
{
    create("{\"EventSourceArn\":\"" QUEUE
           "in\",\"FunctionName\":\"scripted\",\"BatchSize\":5,\"ScalingConfig\":{\"MaximumConcurrency\":7}}");
    ASK("PUT", one, "{\"BatchSize\":3,\"FunctionName\":\"echo\"}", 202, "\"State\":\"Updating\"");
    check_contains(got.body, uuid);
    check_contains(got.body, "\"BatchSize\":3,");
    check_contains(got.body, "\"FunctionArn\":\"" ARN "echo\"");
    check_contains(got.body, "\"ScalingConfig\":{\"MaximumConcurrency\":7}");
    ck_assert_int_eq(li_local_queue_send(queue, "x", 1, NULL, 0, NULL), LI_OK);
    advance_s(&w, 1);
    ck_assert_int_eq(w.script.runs, 0);
    ck_assert_uint_eq(li_local_queue_count(queue), 0); /* echo had it */
    ASK("PUT", one, "{\"Enabled\":false}", 202, "\"State\":\"Disabling\"");
    ASK("GET", one, NULL, 200, "\"State\":\"Disabled\"");
    ASK("PUT", one, "{\"Enabled\":true,\"ScalingConfig\":{}}", 202, "\"State\":\"Enabling\"");
    check_lacks(got.body, "ScalingConfig");
    ASK("GET", one, NULL, 200, "\"State\":\"Enabled\"");
    ASK("PUT", MAPPINGS "/00000000-0000-0000-0000-000000000000", "{\"BatchSize\":3}", 404, "does not exist");
    ASK("PUT", one, "{\"BatchSize\":50}", 400, "Maximum batch window");
    ASK("GET", one, NULL, 200, "\"BatchSize\":3,");
}
END_TEST

START_TEST(test_esm_26_gs_31_a_stream_is_updated_while_records_flow_and_none_is_lost_or_read_twice)
{
    int i;

    create("{\"EventSourceArn\":\"" STREAM
           "\",\"FunctionName\":\"scripted\",\"StartingPosition\":\"LATEST\",\"BatchSize\":1}");
    w.script.takes_ms = 100;
    for (i = 0; i < 20; i++) {
        ck_assert_int_eq(li_local_stream_put(stream, "k", 1, "x", 1, NULL), LI_OK);
        if (i == 10)
            ASK("PUT", one, "{\"MaximumRetryAttempts\":5}", 202, "\"MaximumRetryAttempts\":5,");
        ck_assert_int_eq(li_clock_advance(w.clock, 30 * LI_MS_NS, NULL), LI_OK);
    }
    advance_s(&w, 10);
    ck_assert_int_eq(w.script.runs, 20);
}
END_TEST

START_TEST(test_esm_2_esm_17_esm_38_mappings_are_listed_by_source_and_function_in_pages)
{
    char marker[40], target[200];

    create("{\"EventSourceArn\":\"" QUEUE "in\",\"FunctionName\":\"scripted\"}");
    create("{\"EventSourceArn\":\"" QUEUE "in\",\"FunctionName\":\"echo\"}");
    create("{\"EventSourceArn\":\"" STREAM "\",\"FunctionName\":\"echo\",\"StartingPosition\":\"LATEST\"}");
    ASK("GET", MAPPINGS "/?FunctionName=" ARN "echo&EventSourceArn=" QUEUE "in", NULL, 200,
        "{\"EventSourceMappings\":[{\"UUID\":");
    check_lacks(got.body, "scripted");
    check_lacks(got.body, "kinesis");
    ASK("GET", MAPPINGS "?MaxItems=2", NULL, 200, "\"NextMarker\":\"");
    ck_assert_int_eq(sscanf(strstr(got.body, "\"NextMarker\":\""), "\"NextMarker\":\"%39[^\"]", marker), 1);
    snprintf(target, sizeof target, MAPPINGS "?MaxItems=2&Marker=%s", marker);
    ASK("GET", target, NULL, 200, "kinesis");
    check_lacks(got.body, "NextMarker");
    check_lacks(got.body, ":sqs:");
    ASK("GET", MAPPINGS "?Marker=x", NULL, 400, "Marker must be the NextMarker");
}
END_TEST

START_TEST(test_esm_2_a_list_goes_on_where_it_was_although_what_was_seen_is_deleted)
{
    char source[40], body[200], target[200], marker[40];
    int i;

    for (i = 0; i < 120; i++) {
        snprintf(source, sizeof source, "q%d", i);
        add_queue(w.engine, source);
        snprintf(body, sizeof body, "{\"EventSourceArn\":\"" QUEUE "%s\",\"FunctionName\":\"scripted\"}", source);
        create(body);
    }
    ASK("GET", MAPPINGS "?MaxItems=10000", NULL, 200, ":q99\"");
    check_lacks(got.body, ":q100\"");
    ASK("GET", MAPPINGS "?MaxItems=1", NULL, 200, "\"UUID\":\"");
    ck_assert_int_eq(sscanf(strstr(got.body, "\"UUID\":\""), "\"UUID\":\"%39[^\"]", source), 1);
    ck_assert_int_eq(sscanf(strstr(got.body, "\"NextMarker\":\""), "\"NextMarker\":\"%39[^\"]", marker), 1);
    snprintf(target, sizeof target, MAPPINGS "/%s", source);
    ASK("DELETE", target, NULL, 202, "Deleting");
    snprintf(target, sizeof target, MAPPINGS "?MaxItems=1&Marker=%s", marker);
    ASK("GET", target, NULL, 200, ":q1\"");
}
END_TEST

/* Of a cluster and its topic; what only its client reads comes to it as it was written. */
static li_status find_topic(void *user, li_engine *engine, const li_source_wanted *wanted, li_source *source,
                            li_error *err)
{
    (void)engine, (void)source, (void)err;
    snprintf(user, 600, "%s %.*s", wanted->arn, (int)wanted->properties.len, wanted->properties.ptr);
    return LI_E_NOT_FOUND;
}

START_TEST(test_esm_32_esm_143_the_topic_of_a_cluster_is_a_source_of_its_own)
{
    char asked[600];
    li_source_finder finder = { sizeof finder, find_topic, asked, NULL };

    ck_assert_int_eq(li_source_finder_add(w.engine, &finder, NULL), LI_OK);
    ck_assert_int_eq(li_config_set(w.engine, "local_queues.auto", 1, NULL), LI_OK);
    create("{\"EventSourceArn\":\"" CLUSTER "\",\"Topics\":[\"a\"],\"FunctionName\":\"scripted\"}");
    ck_assert_str_eq(asked, CLUSTER " {\"Topics\":[\"a\"]}");
    check_contains(got.body, "\"EventSourceArn\":\"" CLUSTER "\",\"Topics\":[\"a\"]");
    check_contains(got.body, "\"StartingPosition\":\"TRIM_HORIZON\"");
    check_lacks(got.body, "MaximumBatchingWindowInSeconds"); /* ESM-32 */
    ASK("PUT", one, "{\"MetricsConfig\":{\"Metrics\":[\"KafkaMetrics\"]}}", 202,
        "\"MetricsConfig\":{\"Metrics\":[\"KafkaMetrics\"]}");
    check_contains(got.body, "\"Topics\":[\"a\"]");
    create("{\"EventSourceArn\":\"" CLUSTER "\",\"Topics\":[\"b\"],\"FunctionName\":\"scripted\"}");
    ASK("POST", MAPPINGS, "{\"EventSourceArn\":\"" CLUSTER "\",\"Topics\":[\"b\"],\"FunctionName\":\"scripted\"}", 409,
        "already exists");
    ASK("GET", MAPPINGS "?EventSourceArn=" CLUSTER, NULL, 200, "\"Topics\":[\"b\"]");
}
END_TEST

START_TEST(test_esm_33_a_queue_takes_what_all_sources_take_and_keeps_it)
{
    static const char kept[] =
        "\"ProvisionedPollerConfig\":{\"MinimumPollers\":2,\"MaximumPollers\":4},\"MetricsConfig\":{\"Metrics\":[\"EventCount\"]},"
        "\"KMSKeyArn\":\"arn:aws:kms:us-east-1:000000000000:key/k\"";
    char body[600];

    snprintf(body, sizeof body, "{\"EventSourceArn\":\"" QUEUE "in\",\"FunctionName\":\"scripted\",%s}", kept);
    create(body);
    check_contains(got.body, kept);
    ASK("GET", one, NULL, 200, kept);
    ASK("GET", MAPPINGS, NULL, 200, kept);
    ASK("PUT", one, "{\"BatchSize\":3}", 202, kept);
    ASK("PUT", one, "{\"ProvisionedPollerConfig\":{},\"KMSKeyArn\":\"\"}", 202,
        "\"MetricsConfig\":{\"Metrics\":[\"EventCount\"]}");
    check_lacks(got.body, "ProvisionedPollerConfig");
    check_lacks(got.body, "KMSKeyArn");
    ASK("PUT", one, "{\"AmazonManagedKafkaEventSourceConfig\":{\"ConsumerGroupId\":\"g\"}}", 400,
        "Unsupported AmazonManagedKafkaEventSourceConfig parameter");
    ck_assert_int_eq(li_local_queue_send(queue, "x", 1, NULL, 0, NULL), LI_OK);
    advance_s(&w, 1);
    ck_assert_int_eq(w.script.runs, 1);
}
END_TEST

START_TEST(test_esm_14_inv_655_mappings_have_tags_by_the_rules_of_functions)
{
    char tags[200], many[2048];
    size_t n = 0;
    int i;

    create("{\"EventSourceArn\":\"" QUEUE "in\",\"FunctionName\":\"scripted\",\"Tags\":{\"a\":\"1\"}}");
    snprintf(tags, sizeof tags, "/2017-03-31/tags/arn:aws:lambda:us-east-1:000000000000:event-source-mapping:%s", uuid);
    ASK("POST", tags, "{\"Tags\":{\"b\":\"2\"}}", 204, "");
    ASK("GET", tags, NULL, 200, "{\"Tags\":{\"a\":\"1\",\"b\":\"2\"}}");
    for (i = 0; i < 50; i++)
        n += (size_t)snprintf(many + n, sizeof many - n, "%s\"%d\":\"\"", i ? "," : "{\"Tags\":{", i);
    snprintf(many + n, sizeof many - n, "}}");
    ASK("POST", tags, many, 400, "Number of tags exceeds resource tag limit.");
    snprintf(many + n, sizeof many - n, ",\"50\":\"\"},\"EventSourceArn\":\"" QUEUE "in\",\"FunctionName\":\"echo\"}");
    ASK("POST", MAPPINGS, many, 400, "Number of tags exceeds resource tag limit.");
    ASK("POST", tags, "{\"Tags\":{\"aws:x\":\"\"}}", 400,
        "aws: prefixed tag key names are not allowed for external use.");
    ASK("POST", MAPPINGS, "{\"EventSourceArn\":\"" QUEUE "in\",\"FunctionName\":\"echo\",\"Tags\":{\"aws:x\":\"\"}}",
        400, "aws: prefixed tag key names");
    ASK("POST", tags, "{\"Tags\":{}}", 400, "An error occurred");
    ASK("DELETE", tags, NULL, 400, "Value null at 'tagKeys'");
    strcat(tags, "?tagKeys=a");
    ASK("DELETE", tags, NULL, 204, "");
    ASK("GET", tags, NULL, 200, "{\"Tags\":{\"b\":\"2\"}}");
    ASK("GET",
        "/2017-03-31/tags/arn:aws:lambda:us-east-1:000000000000:event-source-mapping:00000000-0000-0000-0000-000000000000",
        NULL, 404, "Event source mapping not found: arn:");
}
END_TEST

Suite *suite_api_mapping(void);
Suite *suite_api_mapping(void)
{
    Suite *s = suite_create("api_mapping");
    TCase *t = tcase_create("operations");

    tcase_add_checked_fixture(t, set_up, tear_down);
    tcase_add_test(t, test_esm_3_esm_31_the_mapping_of_a_queue_is_made_seen_and_deleted);
    tcase_add_test(t, test_esm_30_the_mapping_of_a_stream_says_all_that_it_has);
    tcase_add_loop_test(t, test_esm_4_to_esm_12_wrong_mappings_are_refused_in_the_recorded_words, 0,
                        sizeof wrong / sizeof wrong[0]);
    tcase_add_test(t, test_esm_13_the_function_is_answered_as_it_was_named);
    tcase_add_test(t, test_esm_11_the_same_pair_twice_is_a_conflict);
    tcase_add_test(t, test_esm_9_esm_34_filters_are_answered_as_they_were_given_and_taken_away_by_an_empty_object);
    tcase_add_test(t, test_esm_37_gs_23_an_update_changes_what_it_says_and_keeps_the_rest);
    tcase_add_test(t, test_esm_26_gs_31_a_stream_is_updated_while_records_flow_and_none_is_lost_or_read_twice);
    tcase_add_test(t, test_esm_2_esm_17_esm_38_mappings_are_listed_by_source_and_function_in_pages);
    tcase_add_test(t, test_esm_2_a_list_goes_on_where_it_was_although_what_was_seen_is_deleted);
    tcase_add_test(t, test_esm_32_esm_143_the_topic_of_a_cluster_is_a_source_of_its_own);
    tcase_add_test(t, test_esm_14_inv_655_mappings_have_tags_by_the_rules_of_functions);
    tcase_add_test(t, test_esm_33_a_queue_takes_what_all_sources_take_and_keeps_it);
    suite_add_tcase(s, t);
    return s;
}
