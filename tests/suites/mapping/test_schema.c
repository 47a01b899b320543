/* test_schema.c - keys and values that a program decodes by the schemas of a registry, of local logs and of a
 * cluster. */
#define TIMEOUT_MS 30000
#include <lambdainvoke/kafka.h>
#include <lambdainvoke/pattern.h>
#include <lambdainvoke/schema.h>

#include "support/fixture.h"
#include "support/kafka_help.h"

#include <pthread.h>

#ifdef __SANITIZE_THREAD__ /* the tests that start librdkafka's threads are left out */
#pragma GCC diagnostic ignored "-Wunused-variable"
#pragma GCC diagnostic ignored "-Wunused-function"
#endif

#define REGISTRY(attributes) "{\"SelfManagedKafkaEventSourceConfig\":{\"SchemaRegistryConfig\":{\"SchemaRegistryURI\":\"https://r\",\"EventRecordFormat\":\"JSON\"," \
                             "\"SchemaValidationConfigs\":[" attributes "]}}}"
#define KEY "{\"Attribute\":\"KEY\"}"
#define VALUE "{\"Attribute\":\"VALUE\"}"

static world w;
static li_local_stream *topic;
static li_error err;

static struct {
    pthread_mutex_t lock;
    pthread_cond_t changed;
    int runs, n_decoded, n_freed, busy_times;
    char events[8000], registry[400], letters[8000];
} f = { .lock = PTHREAD_MUTEX_INITIALIZER, .changed = PTHREAD_COND_INITIALIZER };

static int32_t see(li_invocation *invocation, void *environment, void *user)
{
    size_t len;
    const char *event = li_invocation_get_payload(invocation, &len);

    (void)environment, (void)user;
    pthread_mutex_lock(&f.lock);
    snprintf(f.events + strlen(f.events), sizeof f.events - strlen(f.events), "%.*s\n", (int)len, event);
    f.runs++;
    pthread_cond_broadcast(&f.changed);
    pthread_mutex_unlock(&f.lock);
    return LI_DONE;
}

/* A zero, the number of the schema, and JSON; number 8 is on its way for ever, and 9 in no registry. */
static li_status decode(void *user, li_schema_data *data, const li_writer *out)
{
    (void)user;
    f.n_decoded++;
    snprintf(f.registry, sizeof f.registry, "%.*s", (int)data->registry.len, data->registry.ptr);
    if (f.busy_times > 0) {
        f.busy_times--;
        return LI_E_BUSY;
    }
    if (data->data.len < 2 || data->data.ptr[0] != '\0')
        return LI_E_NOT_FOUND;
    if (data->data.ptr[1] == '8' || data->data.ptr[1] == '9')
        return data->data.ptr[1] == '8' ? LI_E_BUSY : LI_E_NOT_FOUND;
    if (data->data.ptr[data->data.len - 1] != '}')
        return LI_E_JSON;
    snprintf(data->data_format, sizeof data->data_format, "JSON");
    snprintf(data->schema_id, sizeof data->schema_id, "%c", data->data.ptr[1]);
    return out->write(out->self, data->data.ptr + 2, data->data.len - 2);
}

static void freed(void *user)
{
    (void)user;
    f.n_freed++;
}

static void set_decoder(li_engine *engine)
{
    li_schema_decoder decoder = { sizeof decoder, decode, NULL, freed };

    ck_assert_msg(li_schema_decoder_set(engine, &decoder, &err) == LI_OK, "%s", err.text);
}

static li_status keep_letter(void *self, const li_record *record, li_destination_done done, void *user, li_error *e)
{
    (void)self, (void)e;
    snprintf(f.letters + strlen(f.letters), sizeof f.letters - strlen(f.letters), "%.*s\n", (int)record->body.len,
             record->body.ptr);
    done(user, LI_OK);
    return LI_OK;
}

static void set_up(void)
{
    static const li_destination_ops ops = { .size = sizeof ops, .version = 1, .name = "letters", .put = keep_letter };
    li_local_stream_options log = LI_LOCAL_STREAM_OPTIONS_INIT;
    li_destination letters = { &ops, NULL };

    li_error_init(&err, sizeof err);
    world_new(&w);
    add_function(w.engine, "see", see, NULL);
    ck_assert_msg(li_destination_add(w.engine, "letters:", LI_Z, &letters, &err) == LI_OK, "%s", err.text);
    log.name = li_z("orders");
    ck_assert_int_eq(li_local_log_new(w.engine, &log, &topic, &err), LI_OK);
}

static void tear_down(void)
{
    world_free(&w);
}

static void put(const char *key, const char *value, size_t len)
{
    ck_assert_int_eq(li_local_log_put(topic, 0, key, key ? 5 : 0, value, len, NULL), LI_OK);
}

static void map(const char *properties, const char *on_failure, const char *filters)
{
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;

    spec.source_arn = li_z(li_local_stream_get_arn(topic));
    spec.function = li_z("see");
    spec.position = LI_POSITION_TRIM_HORIZON;
    spec.batch_size = 10;
    spec.properties = li_z(properties);
    spec.on_failure = li_z(on_failure);
    spec.filters = li_z(filters);
    spec.filtering = filters ? li_pattern_filter_ops() : NULL;
    ck_assert_msg(li_mapping_create(w.engine, &spec, NULL, &err) == LI_OK, "%s", err.text);
}

START_TEST(test_esm_246_filters_and_the_function_see_what_was_decoded)
{
    set_decoder(w.engine);
    put("\0"
        "1{}?",
        "\0"
        "2{\"a\":1}",
        9); /* its key stays as it was sent */
    put(NULL,
        "\0"
        "2{\"a\":2}",
        9);
    put(NULL, NULL, 0); /* there is nothing to decode */
    map(REGISTRY(VALUE), NULL, "[{\"value\":{\"a\":[1]}}]");
    advance_s(&w, 1);
    ck_assert_int_eq(f.runs, 1);
    check_contains(f.registry, "\"SchemaRegistryURI\":\"https://r\"");
    check_contains(
        f.events,
        "\"key\":\"ADF7fT8=\",\"value\":\"eyJhIjoxfQ==\",\"headers\":[],\"valueSchemaMetadata\":{\"dataFormat\":\"JSON\",\"schemaId\":\"2\"}}");
    check_lacks(f.events, "keySchemaMetadata");
    check_lacks(f.events, "eyJhIjoyfQ==");
}
END_TEST

START_TEST(test_esm_246_a_record_that_cannot_be_decoded_goes_to_the_destination_by_itself)
{
    set_decoder(w.engine);
    put("\0"
        "1{ }",
        "\0"
        "2{\"n\":1}",
        9);
    put("\0"
        "1{ }",
        "\0"
        "9{\"n\":2}",
        9);
    put("\0"
        "1{ }",
        "\0"
        "2{\"n\":3",
        8);
    put("\0"
        "1{ }",
        "plain", 5);
    put("\0"
        "1{ }",
        "\0"
        "2{\"n\":5}",
        9);
    map(REGISTRY(KEY "," VALUE), "letters:all", NULL);
    advance_s(&w, 1);
    ck_assert_int_eq(f.runs, 2); /* before them, and behind */
    check_contains(f.events, "\"offset\":0,");
    check_contains(f.events, "\"offset\":4,");
    check_contains(
        f.events,
        "\"key\":\"eyB9\",\"value\":\"eyJuIjoxfQ==\",\"headers\":[],\"keySchemaMetadata\":{\"dataFormat\":\"JSON\",\"schemaId\":\"1\"},"
        "\"valueSchemaMetadata\":{\"dataFormat\":\"JSON\",\"schemaId\":\"2\"}}");
    check_lacks(f.events, "\"offset\":1,");
    check_contains(f.letters, "\"condition\":\"SCHEMA_NOT_FOUND\",\"approximateInvokeCount\":1},\"version\"");
    check_contains(f.letters, "\"condition\":\"DESERIALIZATION_ERROR\"");
    check_contains(f.letters, "\"firstRecordOffset\":\"1\",\"lastRecordOffset\":\"1\"");
    check_contains(f.letters, "\"firstRecordOffset\":\"2\",\"lastRecordOffset\":\"2\"");
    check_contains(f.letters, "\"firstRecordOffset\":\"3\",\"lastRecordOffset\":\"3\"");
}
END_TEST

START_TEST(test_esm_246_without_a_destination_it_is_dropped_and_counted)
{
    uint64_t committed = 0;

    set_decoder(w.engine);
    put(NULL, "plain", 5);
    map(REGISTRY(VALUE), NULL, NULL);
    advance_s(&w, 1);
    ck_assert_int_eq(f.runs, 0);
    ck_assert_int_eq(li_local_log_get_committed(topic, 0, &committed), LI_OK);
    ck_assert_uint_eq(committed, 1);
}
END_TEST

START_TEST(test_esm_246_a_schema_that_is_on_its_way_is_waited_for)
{
    set_decoder(w.engine);
    f.busy_times = 2;
    put(NULL,
        "\0"
        "2{\"a\":1}",
        9);
    put(NULL,
        "\0"
        "2{\"a\":2}",
        9);
    map(REGISTRY(VALUE), NULL, NULL);
    advance_s(&w, 10);
    ck_assert_int_eq(f.runs, 1);
    check_contains(f.events, "\"offset\":0,");
    check_contains(f.events, "\"offset\":1,");
}
END_TEST

START_TEST(test_esm_246_what_comes_before_a_schema_that_never_arrives_does_not_wait_for_it)
{
    set_decoder(w.engine);
    put(NULL,
        "\0"
        "2{\"a\":1}",
        9);
    put(NULL,
        "\0"
        "8{\"a\":2}",
        9);
    map(REGISTRY(VALUE), NULL, NULL);
    advance_s(&w, 20);
    ck_assert_int_eq(f.runs, 1);
    check_contains(f.events, "\"offset\":0,");
    check_lacks(f.events, "\"offset\":1,");
}
END_TEST

START_TEST(test_esm_172_esm_246_a_record_whose_schema_never_arrives_is_given_up_when_it_is_too_old)
{
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;

    set_decoder(w.engine);
    put(NULL,
        "\0"
        "8{\"a\":1}",
        9);
    spec.source_arn = li_z(li_local_stream_get_arn(topic));
    spec.function = li_z("see");
    spec.position = LI_POSITION_TRIM_HORIZON;
    spec.max_age_ms = 60000;
    spec.properties = li_z(REGISTRY(VALUE));
    spec.on_failure = li_z("letters:all");
    ck_assert_msg(li_mapping_create(w.engine, &spec, NULL, &err) == LI_OK, "%s", err.text);
    advance_s(&w, 59);
    ck_assert_str_eq(f.letters, "");
    advance_s(&w, 11);
    check_contains(f.letters, "\"condition\":\"RecordAgeExceeded\"");
    put(NULL,
        "\0"
        "2{\"a\":2}",
        9);
    advance_s(&w, 1);
    ck_assert_int_eq(f.runs, 1);
    check_contains(f.events, "\"offset\":1,");
}
END_TEST

static void see_step(void *user, const li_journal_line *line)
{
    *(int *)user += strcmp(line->why, "ESM_CONFIG_NOT_VALID") == 0;
}

START_TEST(test_esm_246_a_mapping_waits_until_somebody_decodes_and_says_so)
{
    li_schema_decoder none = { .size = sizeof none };
    static int n_said; /* the engine has more to say when it ends */

    ck_assert_int_eq(li_journal_listen(w.engine, see_step, &n_said), LI_OK);
    put(NULL,
        "\0"
        "2{\"a\":1}",
        9);
    map(REGISTRY(VALUE), NULL, NULL);
    advance_s(&w, 5);
    ck_assert_int_eq(f.runs, 0);
    ck_assert_int_eq(n_said, 1);
    ck_assert_int_eq(li_schema_decoder_set(w.engine, &none, &err), LI_E_INVALID);
    ck_assert_ptr_null(li_schema_decoder_get(w.engine));
    set_decoder(w.engine);
    none.decode = decode;
    ck_assert_int_eq(li_schema_decoder_set(w.engine, &none, &err), LI_E_CONFLICT);
    advance_s(&w, 5);
    ck_assert_int_eq(f.runs, 1);
    ck_assert_int_eq(f.n_freed, 0);
}
END_TEST

/* ---- a cluster */

START_TEST(test_esm_246_records_of_a_cluster_are_decoded_and_none_is_lost_while_its_schema_is_on_its_way)
{
    li_kafka_options options = LI_KAFKA_OPTIONS_INIT;
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;
    li_engine *engine = NULL;
    cluster there;

    cluster_new(&there, "orders", 1);
    ck_assert_int_eq(rd_kafka_producev(there.producer, RD_KAFKA_V_TOPIC("orders"), RD_KAFKA_V_PARTITION(0),
                                       RD_KAFKA_V_VALUE((void *)(uintptr_t)"\0"
                                                                           "2{\"a\":1}",
                                                        9),
                                       RD_KAFKA_V_END),
                     0);
    ck_assert_int_eq(rd_kafka_flush(there.producer, 10000), 0);
    ck_assert_int_eq(li_engine_new(&engine, NULL, NULL), LI_OK);
    add_function(engine, "see", see, NULL);
    set_decoder(engine);
    f.busy_times = 1;
    ck_assert_int_eq(li_engine_start(engine, 2, NULL), LI_OK);
    options.servers = li_z(there.servers);
    options.topic = li_z("orders");
    ck_assert_int_eq(li_kafka_source_new(&options, &spec.source, &err), LI_OK);
    spec.source_arn = li_z("kafka://orders");
    spec.function = li_z("see");
    spec.position = LI_POSITION_TRIM_HORIZON;
    spec.properties = li_z(REGISTRY(VALUE));
    ck_assert_msg(li_mapping_create(engine, &spec, NULL, &err) == LI_OK, "%s", err.text);
    pthread_mutex_lock(&f.lock);
    while (f.runs == 0)
        pthread_cond_wait(&f.changed, &f.lock);
    pthread_mutex_unlock(&f.lock);
    ck_assert_int_eq(li_engine_stop(engine, 10000, NULL, NULL), LI_OK);
    ck_assert_int_eq(li_engine_free(engine), LI_OK);
    cluster_free(&there);
    ck_assert_int_eq(f.n_freed, 1);
    check_contains(
        f.events,
        "\"value\":\"eyJhIjoxfQ==\",\"headers\":[],\"valueSchemaMetadata\":{\"dataFormat\":\"JSON\",\"schemaId\":\"2\"}}");
}
END_TEST

Suite *suite_schema(void);
Suite *suite_schema(void)
{
    Suite *s = suite_create("schema");
    TCase *t = tcase_create("log");

    tcase_add_checked_fixture(t, set_up, tear_down);
    tcase_add_test(t, test_esm_246_filters_and_the_function_see_what_was_decoded);
    tcase_add_test(t, test_esm_246_a_record_that_cannot_be_decoded_goes_to_the_destination_by_itself);
    tcase_add_test(t, test_esm_246_without_a_destination_it_is_dropped_and_counted);
    tcase_add_test(t, test_esm_246_a_schema_that_is_on_its_way_is_waited_for);
    tcase_add_test(t, test_esm_246_what_comes_before_a_schema_that_never_arrives_does_not_wait_for_it);
    tcase_add_test(t, test_esm_172_esm_246_a_record_whose_schema_never_arrives_is_given_up_when_it_is_too_old);
    tcase_add_test(t, test_esm_246_a_mapping_waits_until_somebody_decodes_and_says_so);
    suite_add_tcase(s, t);
#ifdef __SANITIZE_THREAD__
    printf("skipped: schema: ThreadSanitizer ends at threads as librdkafka starts them\n");
#else
    t = tcase_create("cluster");
    tcase_add_test(t, test_esm_246_records_of_a_cluster_are_decoded_and_none_is_lost_while_its_schema_is_on_its_way);
    suite_add_tcase(s, t);
#endif
    return s;
}
