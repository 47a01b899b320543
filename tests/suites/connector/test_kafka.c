/* test_kafka.c - mappings of topics, on librdkafka's own mock cluster: events, commits, positions, and partitions that
 * move. */
#define WAIT_SECONDS 60 /* a rebalance of the mock cluster waits for its timeouts */

#include <lambdainvoke/kafka.h>
#include <lambdainvoke/sources.h>

#include "base/base64.h"
#include "connector/kafka/kafka.h"
#include "support/fixture.h"
#include "support/kafka_help.h"
#include "support/wait.h"

#include <pthread.h>
#include <unistd.h>

#ifdef __SANITIZE_THREAD__ /* the tests that start librdkafka's threads are left out */
#pragma GCC diagnostic ignored "-Wunused-variable"
#pragma GCC diagnostic ignored "-Wunused-function"
#endif

#define CLUSTER_ARN "arn:aws:kafka:us-east-1:000000000000:cluster/shop/1-2"

enum { PARTITIONS = 4, MOST = 400 };

static cluster there;
static li_error err;

static struct {
    pthread_mutex_t lock;
    pthread_cond_t changed;
    int runs, fail_times;
    int n_warnings, n_silences;
    int held;                    /* the run that waits until this is 0 */
    int n_seen;                  /* records, each once */
    int next[PARTITIONS];        /* the offset that comes next of each */
    int times[PARTITIONS][MOST]; /* how often each came */
    char first[4000];            /* event */
} f = { .lock = PTHREAD_MUTEX_INITIALIZER, .changed = PTHREAD_COND_INITIALIZER };

static void see_record(int partition, int offset)
{
    ck_assert_msg(offset <= f.next[partition], "offset %d of %d comes, and %d is next", offset, partition,
                  f.next[partition]);
    f.next[partition] = offset + 1 > f.next[partition] ? offset + 1 : f.next[partition];
    f.n_seen += f.times[partition][offset]++ == 0;
}

static int32_t see(li_invocation *invocation, void *environment, void *user)
{
    size_t len;
    const char *payload = li_invocation_get_payload(invocation, &len);
    char *event = strndup(payload, len), *p;
    int fails;

    (void)environment, (void)user;
    pthread_mutex_lock(&f.lock);
    if (f.runs++ == 0)
        snprintf(f.first, sizeof f.first, "%s", event);
    fails = f.fail_times > 0;
    f.fail_times -= fails;
    for (p = event; !fails && (p = strstr(p, "\"partition\":")) != NULL; p++)
        see_record(atoi(p + 12), atoi(strstr(p, "\"offset\":") + 9));
    pthread_cond_broadcast(&f.changed);
    while (f.runs == f.held)
        pthread_cond_wait(&f.changed, &f.lock);
    pthread_mutex_unlock(&f.lock);
    free(event);
    if (fails)
        li_invocation_fail(invocation, "Boom", "as told");
    return fails ? LI_FAILED : LI_DONE;
}

static void wait_for(const int *number, int least)
{
    pthread_mutex_lock(&f.lock);
    while (*number < least)
        pthread_cond_wait(&f.changed, &f.lock);
    pthread_mutex_unlock(&f.lock);
}

static li_engine *engine_new(void)
{
    li_engine *engine = NULL;

    ck_assert_int_eq(li_engine_new(&engine, NULL, NULL), LI_OK);
    add_function(engine, "see", see, NULL);
    ck_assert_int_eq(li_engine_start(engine, 4, NULL), LI_OK);
    return engine;
}

static void engine_end(li_engine *engine)
{
    ck_assert_int_eq(li_engine_stop(engine, 10000, NULL, NULL), LI_OK);
    ck_assert_int_eq(li_engine_free(engine), LI_OK);
}

static const char *properties;         /* of mappings that are made; NULL: they have none */
static const char *silent_ms = "4000"; /* for so long a member may ask for nothing */
static uint64_t leave_ms;              /* 0: the default of li_kafka_options */

/* window_ms: so long a batch may wait until it is full. The first member of a group waits for 3 s, and has to be heard
 * of again by the end of its session, or this cluster never answers it. */
static li_mapping *map_slowly(li_engine *engine, const char *group, int32_t position, uint32_t batch_size,
                              uint32_t window_ms)
{
    const char *const settings[] = { "session.timeout.ms",
                                     "4000",
                                     "heartbeat.interval.ms",
                                     "200",
                                     "max.poll.interval.ms",
                                     silent_ms,
                                     "statistics.interval.ms",
                                     "500",
                                     NULL };
    li_kafka_options options = LI_KAFKA_OPTIONS_INIT;
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;
    li_mapping *mapping = NULL;

    options.servers = li_z(there.servers);
    options.shown_servers = li_z("broker:9092");
    options.topic = li_z("orders");
    options.group = li_z(group);
    if (leave_ms)
        options.leave_ms = leave_ms;
    options.settings = settings;
    ck_assert_msg(li_kafka_source_new(&options, &spec.source, &err) == LI_OK, "%s", err.text);
    spec.source_arn = li_z("kafka://orders");
    spec.function = li_z("see");
    spec.position = position;
    spec.position_ms = position == LI_POSITION_TIME ? 1767225600000 : 0;
    spec.batch_size = batch_size;
    spec.window_ms = window_ms;
    spec.properties = li_z(properties);
    ck_assert_msg(li_mapping_create(engine, &spec, &mapping, &err) == LI_OK, "%s", err.text);
    return mapping;
}

static li_mapping *map(li_engine *engine, const char *group, int32_t position, uint32_t batch_size)
{
    return map_slowly(engine, group, position, batch_size, 0);
}

static void set_up_error(void)
{
    li_error_init(&err, sizeof err);
}

static void set_up(void)
{
    set_up_error();
    cluster_new(&there, "orders", PARTITIONS);
}

static void tear_down(void)
{
    cluster_free(&there);
}

/* A record to each partition: the value is its number. */
static void put(int from, int to)
{
    char text[16];
    int i, partition;

    for (i = from; i < to; i++)
        for (partition = 0; partition < PARTITIONS; partition++) {
            snprintf(text, sizeof text, "%d", i);
            produce_text(&there, "orders", partition, "k", text);
        }
}

START_TEST(test_esm_140_esm_141_esm_144_esm_150_esm_291_gs_19_the_event_is_a_self_managed_cluster_s_and_offsets_are_committed_after_success)
{
    li_engine *engine = engine_new();
    rd_kafka_headers_t *headers = rd_kafka_headers_new(1);

    rd_kafka_header_add(headers, "h", 1, "\x01\xff", 2);
    ck_assert_int_eq(rd_kafka_producev(there.producer, RD_KAFKA_V_TOPIC("orders"), RD_KAFKA_V_PARTITION(2),
                                       RD_KAFKA_V_VALUE("v", 1), RD_KAFKA_V_TIMESTAMP(1767225600000),
                                       RD_KAFKA_V_HEADERS(headers), RD_KAFKA_V_END),
                     0);
    produce_text(&there, "orders", 2, "", NULL);
    f.fail_times = 1;
    map_slowly(engine, "shape", LI_POSITION_TRIM_HORIZON, 2, 60000); /* a fetch may have one of them */
    wait_for(&f.runs, 1);
    ck_assert_int_eq(committed_of(there.servers, "shape", "orders", 2), -1);
    wait_for(&f.n_seen, 2);
    engine_end(engine);
    ck_assert_int_eq(committed_of(there.servers, "shape", "orders", 2), 2);
    ck_assert_str_eq(
        f.first,
        "{\"eventSource\":\"SelfManagedKafka\",\"bootstrapServers\":\"broker:9092\",\"records\":{\"orders-2\":["
        "{\"topic\":\"orders\",\"partition\":2,\"offset\":0,\"timestamp\":1767225600000,\"timestampType\":"
        "\"CREATE_TIME\",\"value\":\"dg==\",\"headers\":[{\"h\":[1,-1]}]},"
        "{\"topic\":\"orders\",\"partition\":2,\"offset\":1,\"timestamp\":1767225600000,\"timestampType\":"
        "\"CREATE_TIME\",\"key\":\"\",\"headers\":[]}]}}");
}
END_TEST

/* Commits do not follow each other at once: one that has to wait does not wait for the batch that runs meanwhile. */
START_TEST(test_esm_144_what_is_finished_is_committed_while_the_next_batch_runs)
{
    li_engine *engine = engine_new();
    int i;

    for (i = 0; i < 20; i++)
        produce_text(&there, "orders", 0, "k", "v");
    f.held = 20;
    map(engine, "held", LI_POSITION_TRIM_HORIZON, 1);
    wait_for(&f.runs, 20);
    WAIT_WHILE(committed_of(there.servers, "held", "orders", 0) < 19)
        continue;
    pthread_mutex_lock(&f.lock);
    ck_assert_int_eq(f.runs, 20);
    f.held = 0;
    pthread_cond_broadcast(&f.changed);
    pthread_mutex_unlock(&f.lock);
    engine_end(engine);
    ck_assert_int_eq(committed_of(there.servers, "held", "orders", 0), 20);
}
END_TEST

static char disabled[40];

/* Somebody disables the mapping while its last batch runs. */
static int32_t disable_last(li_invocation *invocation, void *environment, void *user)
{
    if (f.runs + 1 == f.held)
        ck_assert_int_eq(li_mapping_set_enabled(li_invocation_get_engine(invocation), disabled, LI_Z, 0, NULL), LI_OK);
    return see(invocation, environment, user);
}

START_TEST(test_esm_144_what_is_finished_is_committed_while_a_mapping_that_was_disabled_ends)
{
    li_engine *engine = engine_new();
    int i;

    add_function(engine, "see", disable_last, NULL);
    for (i = 0; i < 20; i++)
        produce_text(&there, "orders", 0, "k", "v");
    f.held = 20;
    snprintf(disabled, sizeof disabled, "%s", li_mapping_get_uuid(map(engine, "held", LI_POSITION_TRIM_HORIZON, 1)));
    wait_for(&f.runs, 20);
    WAIT_WHILE(committed_of(there.servers, "held", "orders", 0) < 19)
        continue;
    pthread_mutex_lock(&f.lock);
    ck_assert_int_eq(f.runs, 20);
    f.held = 0;
    pthread_cond_broadcast(&f.changed);
    pthread_mutex_unlock(&f.lock);
    engine_end(engine);
}
END_TEST

/* The last batch of a mapping may run for a quarter of an hour: nobody waits for partitions that it has nothing of. */
START_TEST(test_esm_24_esm_293_a_mapping_that_was_disabled_gives_partitions_away_while_its_batch_ends)
{
    li_engine *one = engine_new(), *two = engine_new();
    int partition;

    produce_text(&there, "orders", 0, "k", "v");
    f.held = 1;
    silent_ms = "900000";
    leave_ms = 1000; /* the group waits this long if it takes the partition of the held batch as well */
    snprintf(disabled, sizeof disabled, "%s", li_mapping_get_uuid(map(one, "parted", LI_POSITION_TRIM_HORIZON, 1)));
    wait_for(&f.n_seen, 1);
    ck_assert_int_eq(li_mapping_set_enabled(one, disabled, LI_Z, 0, NULL), LI_OK);
    map(two, "parted", LI_POSITION_TRIM_HORIZON, 1);
    for (partition = 1; partition < PARTITIONS; partition++)
        produce_text(&there, "orders", partition, "k", "v");
    wait_for(&f.n_seen, 2);
    pthread_mutex_lock(&f.lock);
    f.held = 0;
    pthread_cond_broadcast(&f.changed);
    pthread_mutex_unlock(&f.lock);
    wait_for(&f.n_seen, PARTITIONS);
    engine_end(two);
    engine_end(one);
}
END_TEST

/* One that could choose would choose where the password goes. */
START_TEST(test_a_self_managed_cluster_is_read_at_its_endpoint_and_not_where_its_mapping_says)
{
    static char uri[300];
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;
    li_engine *engine = engine_new();
    li_endpoint place = { .size = sizeof place, .service = li_z("kafka"), .target = li_z("arn:aws:kafka:") };

    snprintf(uri, sizeof uri, "kafka://%s?session.timeout.ms=30000", there.servers);
    place.uri = li_z(uri);
    ck_assert_msg(li_engine_connect(engine, li_part_kafka(), &place, 1, &err) == LI_OK, "%s", err.text);
    put(0, 1);
    spec.source_arn = li_z("arn:aws:kafka:us-east-1:000000000000:cluster/own");
    spec.function = li_z("see");
    spec.position = LI_POSITION_TRIM_HORIZON;
    spec.properties = li_z(
        "{\"Topics\":[\"orders\"],\"SelfManagedEventSource\":{\"Endpoints\":{\"KAFKA_BOOTSTRAP_SERVERS\":[\"127.0.0.1:1\"]}}}");
    ck_assert_msg(li_mapping_create(engine, &spec, NULL, &err) == LI_OK, "%s", err.text);
    wait_for(&f.n_seen, PARTITIONS);
    engine_end(engine);
    check_contains(f.first, "\"eventSource\":\"SelfManagedKafka\",\"bootstrapServers\":\"127.0.0.1:1\"");
}
END_TEST

START_TEST(test_gs_20_esm_293_partitions_move_to_a_new_member_and_nothing_is_lost)
{
    li_engine *one = engine_new(), *two;

    put(0, 50);
    map(one, "moving", LI_POSITION_TRIM_HORIZON, 10);
    wait_for(&f.n_seen, 50 * PARTITIONS);
    two = engine_new();
    map(two, "moving", LI_POSITION_TRIM_HORIZON, 10);
    put(50, 100);
    wait_for(&f.n_seen, 100 * PARTITIONS);
    WAIT_WHILE(committed_of(there.servers, "moving", "orders", 0) < 100 ||
               committed_of(there.servers, "moving", "orders", 3) < 100)
        continue;
    engine_end(two);
    engine_end(one);
}
END_TEST

START_TEST(test_esm_143_a_mapping_begins_at_the_end_or_at_a_time_and_then_where_it_was)
{
    li_engine *engine = engine_new();

    put(0, 5);
    map(engine, "late", LI_POSITION_LATEST, 10);
    WAIT_WHILE(committed_of(there.servers, "late", "orders", 3) < 5) /* its place is kept before there is a record */
        continue;
    ck_assert_int_eq(f.runs, 0);
    engine_end(engine);
    put(5, 10);
    f.next[0] = f.next[1] = f.next[2] = f.next[3] = 5;
    engine = engine_new();
    map(engine, "late", LI_POSITION_LATEST, 10);
    wait_for(&f.n_seen, 5 * PARTITIONS);
    engine_end(engine);
    ck_assert_int_eq(f.times[0][4], 0);
    ck_assert_int_eq(committed_of(there.servers, "late", "orders", 0), 10);
}
END_TEST

/* The mock cannot add partitions. To a mapping that begins again the last one looks as one that came meanwhile: only it
 * has no commit. */
START_TEST(test_esm_143_a_partition_that_came_while_nobody_read_is_read_from_its_first_record)
{
    rd_kafka_topic_partition_list_t *old = rd_kafka_topic_partition_list_new(PARTITIONS);
    rd_kafka_t *before = consumer_new(there.servers, "grown");
    li_engine *engine = engine_new();
    int partition;

    put(0, 5);
    for (partition = 0; partition < PARTITIONS - 1; partition++) {
        rd_kafka_topic_partition_list_add(old, "orders", partition)->offset = 5;
        f.next[partition] = 5;
    }
    ck_assert_int_eq(rd_kafka_commit(before, old, 0), RD_KAFKA_RESP_ERR_NO_ERROR);
    rd_kafka_topic_partition_list_destroy(old);
    rd_kafka_destroy(before);
    map(engine, "grown", LI_POSITION_LATEST, 10);
    wait_for(&f.n_seen, 5);
    engine_end(engine);
    ck_assert_int_eq(f.next[PARTITIONS - 1], 5);
}
END_TEST

/* ---- while a function runs, and when it has failed */

/* A member that reads nothing for as long as one may hears that it is none any more: whoever waits for that has been
 * silent for too long. It joins its group while the mapping joins another. */
static struct {
    rd_kafka_t *member;
    rd_kafka_queue_t *queue;
    int news[2];
} quiet;

static void quiet_begin(void)
{
    static const char *const conf_of[] = { "group.id", "silent", "session.timeout.ms", "4000", "max.poll.interval.ms",
                                           "4000",     NULL };
    rd_kafka_topic_partition_list_t *topics = rd_kafka_topic_partition_list_new(1);
    rd_kafka_conf_t *conf = rd_kafka_conf_new();
    const char *const *s;
    char why[200];

    rd_kafka_conf_set_log_cb(conf, silent);
    rd_kafka_conf_set(conf, "bootstrap.servers", there.servers, why, sizeof why);
    for (s = conf_of; *s; s += 2)
        ck_assert_int_eq(rd_kafka_conf_set(conf, s[0], s[1], why, sizeof why), RD_KAFKA_CONF_OK);
    quiet.member = rd_kafka_new(RD_KAFKA_CONSUMER, conf, why, sizeof why);
    rd_kafka_topic_partition_list_add(topics, "orders", RD_KAFKA_PARTITION_UA);
    ck_assert_int_eq(rd_kafka_subscribe(quiet.member, topics), RD_KAFKA_RESP_ERR_NO_ERROR);
    rd_kafka_topic_partition_list_destroy(topics);
    ck_assert_int_eq(pipe(quiet.news), 0);
    quiet.queue = rd_kafka_queue_get_consumer(quiet.member);
    rd_kafka_queue_io_event_enable(quiet.queue, quiet.news[1], "!", 1);
}

/* It reads once more. Returns whether it heard that it is out. */
static int quiet_read(void)
{
    rd_kafka_message_t *message;
    int is_out = 0;

    while (!is_out && (message = rd_kafka_consumer_poll(quiet.member, 0)) != NULL) {
        is_out = message->err == RD_KAFKA_RESP_ERR__MAX_POLL_EXCEEDED;
        rd_kafka_message_destroy(message);
    }
    return is_out;
}

static void quiet_end(void)
{
    rd_kafka_queue_destroy(quiet.queue);
    rd_kafka_destroy(quiet.member);
    close(quiet.news[0]);
    close(quiet.news[1]);
}

static int32_t run_long(li_invocation *invocation, void *environment, void *user)
{
    char news;

    while (quiet_read()) /* what was before does not count */
        ;
    while (read(quiet.news[0], &news, 1) == 1 && !quiet_read())
        ;
    return see(invocation, environment, user);
}

START_TEST(test_esm_292_a_function_may_run_for_longer_than_a_member_may_be_silent)
{
    li_engine *engine = engine_new();

    quiet_begin();
    add_function(engine, "see", run_long, NULL);
    produce_text(&there, "orders", 0, "k", "v");
    map(engine, "long", LI_POSITION_TRIM_HORIZON, 10);
    wait_for(&f.n_seen, 1);
    engine_end(engine);
    quiet_end();
    ck_assert_int_eq(committed_of(there.servers, "long", "orders", 0), 1);
    ck_assert_int_eq(f.runs, 1);
}
END_TEST

/* From the first batch on there is nobody to ask again. */
static int32_t fail_alone(li_invocation *invocation, void *environment, void *user)
{
    if (f.runs == 0)
        rd_kafka_mock_broker_set_down(there.mock, 1);
    return see(invocation, environment, user);
}

static void add_warning(void *self, int32_t level, const char *text, size_t len)
{
    (void)self, (void)level;
    pthread_mutex_lock(&f.lock);
    f.n_warnings++;
    f.n_silences += memmem(text, len, "the Kafka cluster does not respond", 34) != NULL;
    pthread_cond_broadcast(&f.changed);
    pthread_mutex_unlock(&f.lock);
}

static void wait_for_reason(li_engine *engine, const char *uuid, const char *reason)
{
    li_mapping_info info = { .size = sizeof info };

    do
        ck_assert_int_eq(li_mapping_describe(engine, uuid, LI_Z, &info), LI_OK);
    while (strcmp(info.reason, reason) != 0);
}

/* librdkafka would wait for session.timeout.ms to send the last commit, which is far longer than this test may take. */
START_TEST(test_an_engine_is_freed_without_waiting_for_an_unreachable_broker)
{
    static const char *const settings[] = { "session.timeout.ms", "300000", NULL };
    li_kafka_options options = LI_KAFKA_OPTIONS_INIT;
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;
    li_engine *engine = engine_new();
    li_mapping *mapping = NULL;

    options.servers = li_z(there.servers);
    options.topic = li_z("orders");
    options.settings = settings;
    ck_assert_msg(li_kafka_source_new(&options, &spec.source, &err) == LI_OK, "%s", err.text);
    spec.source_arn = li_z("kafka://orders");
    spec.function = li_z("see");
    spec.position = LI_POSITION_TRIM_HORIZON;
    f.held = 1;
    put(0, 1);
    ck_assert_msg(li_mapping_create(engine, &spec, &mapping, &err) == LI_OK, "%s", err.text);
    wait_for(&f.runs, 1);
    rd_kafka_mock_broker_set_down(there.mock, 1);
    wait_for_reason(engine, li_mapping_get_uuid(mapping), "the Kafka cluster does not respond");
    pthread_mutex_lock(&f.lock);
    f.held = 0;
    pthread_cond_broadcast(&f.changed);
    pthread_mutex_unlock(&f.lock);
    engine_end(engine);
}
END_TEST

/* librdkafka tells each line that breaks, and again and again that none is left. */
START_TEST(test_esm_20_a_cluster_that_does_not_answer_is_one_line_in_the_log)
{
    static const li_logger_ops logger = { sizeof logger, 1, LI_LOGGER_NO_HANDLERS, "lines", add_warning };
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    li_logger lines = { &logger, NULL };
    li_engine *engine = NULL;
    char uuid[40];

    options.logger = &lines;
    ck_assert_int_eq(li_engine_new(&engine, &options, NULL), LI_OK);
    add_function(engine, "see", see, NULL);
    ck_assert_int_eq(li_engine_start(engine, 4, NULL), LI_OK);
    rd_kafka_mock_broker_set_down(there.mock, 1);
    snprintf(uuid, sizeof uuid, "%s", li_mapping_get_uuid(map(engine, "down", LI_POSITION_TRIM_HORIZON, 10)));
    wait_for(&f.n_silences, 1);
    rd_kafka_mock_broker_set_up(there.mock, 1);
    wait_for_reason(engine, uuid, "USER_INITIATED"); /* nobody sends a record */
    engine_end(engine);
    ck_assert_int_eq(f.n_silences, 1);
    ck_assert_int_eq(f.n_warnings, 2); /* with the recovery */
}
END_TEST

START_TEST(test_esm_20_esm_246_a_mapping_without_a_decoder_says_so_again_when_its_cluster_is_back)
{
    li_engine *engine = engine_new();
    char uuid[40];

    properties =
        "{\"SelfManagedKafkaEventSourceConfig\":{\"SchemaRegistryConfig\":{\"SchemaRegistryURI\":\"https://r\"}}}";
    snprintf(uuid, sizeof uuid, "%s", li_mapping_get_uuid(map(engine, "bare", LI_POSITION_TRIM_HORIZON, 10)));
    wait_for_reason(engine, uuid, "ESM_CONFIG_NOT_VALID");
    rd_kafka_mock_broker_set_down(there.mock, 1);
    wait_for_reason(engine, uuid, "the Kafka cluster does not respond");
    rd_kafka_mock_broker_set_up(there.mock, 1);
    wait_for_reason(engine, uuid, "ESM_CONFIG_NOT_VALID");
    engine_end(engine);
    properties = NULL;
}
END_TEST

START_TEST(test_esm_294_a_batch_that_failed_is_tried_again_from_memory)
{
    li_engine *engine = engine_new();

    add_function(engine, "see", fail_alone, NULL);
    produce_text(&there, "orders", 0, "k", "v");
    f.fail_times = 1;
    map(engine, "again", LI_POSITION_TRIM_HORIZON, 10);
    wait_for(&f.n_seen, 1);
    rd_kafka_mock_broker_set_up(there.mock, 1);
    engine_end(engine);
    ck_assert_int_eq(f.runs, 2);
}
END_TEST

/* ---- the same script on a local log and on a cluster */

static struct {
    int n;
    char *events[4];
} trace;

/* The first batch fails. */
static int32_t keep_trace(li_invocation *invocation, void *environment, void *user)
{
    size_t len;
    const char *event = li_invocation_get_payload(invocation, &len);
    int is_first;

    (void)environment, (void)user;
    pthread_mutex_lock(&f.lock);
    is_first = trace.n == 0;
    ck_assert_int_lt(trace.n, 4);
    trace.events[trace.n++] = strndup(event, len);
    pthread_cond_broadcast(&f.changed);
    pthread_mutex_unlock(&f.lock);
    if (is_first)
        li_invocation_fail(invocation, "Boom", "as told");
    return is_first ? LI_FAILED : LI_DONE;
}

/* The time is another one. */
static const char *timeless(char *event)
{
    static const char name[] = "\"timestamp\":";
    char *p = event;

    while ((p = strstr(p, name)) != NULL)
        for (p += sizeof name - 1; *p >= '0' && *p <= '9'; p++)
            *p = '0';
    return event;
}

static void map_trace(li_engine *engine, li_source source, const char *arn)
{
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;

    spec.source = source;
    spec.source_arn = li_z(arn);
    spec.function = li_z("trace");
    spec.position = LI_POSITION_TRIM_HORIZON;
    spec.batch_size = 2 * PARTITIONS;
    spec.window_ms = 300000;
    ck_assert_msg(li_mapping_create(engine, &spec, NULL, &err) == LI_OK, "%s", err.text);
}

START_TEST(test_esm_361_a_cluster_gives_the_same_trace_as_a_local_log)
{
    static const char *const values[] = { "one", "" };
    li_local_stream_options log = LI_LOCAL_STREAM_OPTIONS_INIT;
    li_kafka_options options = LI_KAFKA_OPTIONS_INIT;
    char *local[3], cluster_arn[200];
    li_source source = { NULL, NULL };
    li_local_stream *topic;
    uint32_t partition;
    li_engine *engine;
    int i, round;
    world w;

    world_new(&w);
    add_function(w.engine, "trace", keep_trace, NULL);
    log.name = li_z("orders");
    log.n_shards = PARTITIONS;
    ck_assert_int_eq(li_local_log_new(w.engine, &log, &topic, &err), LI_OK);
    map_trace(w.engine, source, li_local_stream_get_arn(topic));
    for (round = 0; round < 2; round++) {
        for (partition = 0; partition < PARTITIONS; partition++)
            for (i = 0; i < 2; i++)
                li_local_log_put(topic, partition, "key", 3, values[i], strlen(values[i]), NULL);
        advance_s(&w, 0);
        while (trace.n < 2 + round)
            ck_assert_int_eq(li_clock_advance(w.clock, LI_SECOND_NS, NULL), LI_OK);
    }
    world_free(&w);
    memcpy(local, trace.events, sizeof local);
    trace.n = 0;
    snprintf(cluster_arn, sizeof cluster_arn, "%.*s", (int)strcspn(strstr(local[0], "arn:"), "\""),
             strstr(local[0], "arn:"));
    engine = engine_new();
    add_function(engine, "trace", keep_trace, NULL);
    options.servers = li_z(there.servers);
    options.shown_servers = li_z("localhost:9092");
    options.cluster_arn = li_z(cluster_arn);
    options.topic = li_z("orders");
    ck_assert_int_eq(li_kafka_source_new(&options, &source, &err), LI_OK);
    map_trace(engine, source, "kafka://trace");
    for (round = 0; round < 2; round++) {
        for (partition = 0; partition < PARTITIONS; partition++)
            for (i = 0; i < 2; i++)
                produce_text(&there, "orders", (int)partition, "key", values[i]);
        wait_for(&trace.n, 2 + round);
    }
    engine_end(engine);
    for (i = 0; i < 3; i++) {
        ck_assert_str_eq(timeless(local[i]), timeless(trace.events[i]));
        free(local[i]);
        free(trace.events[i]);
    }
}
END_TEST

START_TEST(test_esm_140_digits_of_records_are_those_of_base64_whatever_their_length)
{
    static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    char text[64], data[48], ours[64];
    lii_buf plain;
    size_t at, len;

    lii_buf_init(&plain, &lii_malloc_allocator);
    for (at = 0; at < sizeof text; at++) { /* each digit at each place */
        for (len = 0; len < sizeof text; len++)
            text[len] = digits[(at + len) % sizeof text];
        ck_assert_uint_eq(lii_base64_read(text, sizeof text, data), sizeof data);
        for (len = 0; len <= sizeof data; len++) {
            lii_buf_clear(&plain);
            lii_base64(&plain, data, len);
            ck_assert_uint_eq((size_t)(lii_kafka_digits(ours, data, len) - ours), plain.len);
            ck_assert(len == 0 || memcmp(ours, plain.data, plain.len) == 0);
        }
    }
    lii_buf_fini(&plain);
}
END_TEST

START_TEST(test_esm_147_esm_151_what_cannot_be_right_is_refused_at_once)
{
    static const struct {
        const char *servers, *topic, *type, *secret, *text;
        li_status status;
    } rows[] = {
        { "", "t", NULL, NULL, "servers must have the form", LI_E_VALIDATION },
        { "h:1", "a b", NULL, NULL, "but is \"a b\"", LI_E_VALIDATION },
        { "h:1", "t", "KERBEROS", "{}", "but is KERBEROS", LI_E_NOTSUP },
        { "h:1", "t", "BASIC_AUTH", "user", "not valid JSON", LI_E_INVALID },
        { "h:1", "t", "BASIC_AUTH", "{\"username\":\"u\"}", "\"password\"", LI_E_INVALID },
        { "h:1", "t", "SASL_SCRAM_512_AUTH", "{\"username\":\"u\",\"password\":\"p\"}", NULL, LI_OK },
        { "h:1", "t", "VPC_SUBNET", "", NULL, LI_OK },
    };
    li_kafka_options options = LI_KAFKA_OPTIONS_INIT;
    static const char *const unknown[] = { "no.such.thing", "1", NULL };
    li_kafka_access access;
    li_source source;
    size_t i;

    for (i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        options.servers = li_z(rows[i].servers);
        options.topic = li_z(rows[i].topic);
        access.type = li_z(rows[i].type);
        access.secret = li_z(rows[i].secret);
        options.access = &access;
        options.n_access = rows[i].type != NULL;
        ck_assert_int_eq(li_kafka_source_new(&options, &source, &err), rows[i].status);
        if (rows[i].text)
            check_contains(err.text, rows[i].text);
        else
            source.ops->free(source.self);
    }
    options.settings = unknown;
    ck_assert_int_eq(li_kafka_source_new(&options, &source, &err), LI_E_INVALID);
    check_contains(err.text, "no.such.thing");
}
END_TEST

START_TEST(test_esm_290_a_member_commits_what_is_finished_and_gives_up_no_partition_that_it_keeps)
{
    static const char *const wanted[] = { "enable.auto.commit",
                                          "false",
                                          "enable.auto.offset.store",
                                          "false",
                                          "partition.assignment.strategy",
                                          "cooperative-sticky",
                                          "max.poll.interval.ms",
                                          "900000",
                                          "queued.max.messages.kbytes",
                                          "8192",
                                          NULL };
    li_kafka_options options = LI_KAFKA_OPTIONS_INIT;
    const char *const *s;
    li_source source;
    char value[64];
    size_t len;

    options.servers = li_z("h:1");
    options.topic = li_z("t");
    ck_assert_int_eq(li_kafka_source_new(&options, &source, &err), LI_OK);
    for (s = wanted; *s; s += 2) {
        len = sizeof value;
        ck_assert_int_eq(rd_kafka_conf_get(((const lii_kafka *)source.self)->conf, s[0], value, &len),
                         RD_KAFKA_CONF_OK);
        ck_assert_str_eq(value, s[1]);
    }
    source.ops->free(source.self);
}
END_TEST

static const struct {
    const char *uri, *said;
} places[] = {
    { "kafka://h:1\0?its length is measured", NULL },
    { "kafka://h:1,i:1?sasl.username=me&sasl.password=hush", NULL },
    { "kafka://h:1/?sasl.password=hush", "kafka://HOST:PORT" },
    { "kafka://me:hush@h:1", "kafka://HOST:PORT" },
    { "kafka://h:1?sasl.password=h&hush", "setting 2 for arn:aws:kafka: is invalid" },
    { "h:1", "kafka://HOST:PORT" },
    { "kafka://h:1?security.protocol=%73sl&encoding=percent", NULL },
    { "kafka://h:1?security.protocol=%73sl", "Invalid value" },
    { "kafka://h:1?sasl.password=hush%&encoding=percent", "invalid escape" },
    { "kafka://h:1?encoding=hush", "percent or none" },
};

START_TEST(test_the_place_of_a_cluster_is_read_whole_or_refused_without_its_password)
{
    li_endpoint place = {
        .size = sizeof place, .service = li_z("kafka"), .target = li_z("arn:aws:kafka:"), .uri = li_z(places[_i].uri)
    };
    li_engine *engine;

    ck_assert_int_eq(li_engine_new(&engine, NULL, NULL), LI_OK);
    ck_assert_msg(li_engine_connect(engine, li_part_kafka(), &place, 1, &err) ==
                      (places[_i].said ? LI_E_INVALID : LI_OK),
                  "%s: %s", places[_i].uri, err.text);
    if (places[_i].said)
        check_contains(err.text, places[_i].said);
    ck_assert(!strstr(err.text, "hush") && !strstr(err.subject, "hush"));
    ck_assert_int_eq(li_engine_free(engine), LI_OK);
}
END_TEST

Suite *suite_kafka(void);
Suite *suite_kafka(void)
{
    Suite *s = suite_create("kafka");
    TCase *t;

#ifdef __SANITIZE_THREAD__
    printf("skipped: kafka: ThreadSanitizer ends at threads as librdkafka starts them\n");
#else
    t = tcase_create("topic");

    tcase_add_checked_fixture(t, set_up, tear_down);
    tcase_add_test(
        t,
        test_esm_140_esm_141_esm_144_esm_150_esm_291_gs_19_the_event_is_a_self_managed_cluster_s_and_offsets_are_committed_after_success);
    tcase_add_test(t, test_esm_144_what_is_finished_is_committed_while_the_next_batch_runs);
    tcase_add_test(t, test_esm_144_what_is_finished_is_committed_while_a_mapping_that_was_disabled_ends);
    tcase_add_test(t, test_esm_24_esm_293_a_mapping_that_was_disabled_gives_partitions_away_while_its_batch_ends);
    tcase_add_test(t, test_a_self_managed_cluster_is_read_at_its_endpoint_and_not_where_its_mapping_says);
    tcase_add_test(t, test_esm_361_a_cluster_gives_the_same_trace_as_a_local_log);
    tcase_add_test(t, test_gs_20_esm_293_partitions_move_to_a_new_member_and_nothing_is_lost);
    tcase_add_test(t, test_esm_143_a_mapping_begins_at_the_end_or_at_a_time_and_then_where_it_was);
    tcase_add_test(t, test_esm_143_a_partition_that_came_while_nobody_read_is_read_from_its_first_record);
    tcase_add_test(t, test_esm_292_a_function_may_run_for_longer_than_a_member_may_be_silent);
    tcase_add_test(t, test_esm_20_a_cluster_that_does_not_answer_is_one_line_in_the_log);
    tcase_add_test(t, test_esm_20_esm_246_a_mapping_without_a_decoder_says_so_again_when_its_cluster_is_back);
    tcase_add_test(t, test_an_engine_is_freed_without_waiting_for_an_unreachable_broker);
    tcase_add_test(t, test_esm_294_a_batch_that_failed_is_tried_again_from_memory);
    suite_add_tcase(s, t);
#endif
    t = tcase_create("options");
    tcase_add_checked_fixture(t, set_up_error, NULL);
    tcase_add_test(t, test_esm_140_digits_of_records_are_those_of_base64_whatever_their_length);
    tcase_add_test(t, test_esm_290_a_member_commits_what_is_finished_and_gives_up_no_partition_that_it_keeps);
    tcase_add_loop_test(t, test_the_place_of_a_cluster_is_read_whole_or_refused_without_its_password, 0,
                        sizeof places / sizeof places[0]);
    tcase_add_test(t, test_esm_147_esm_151_what_cannot_be_right_is_refused_at_once);
    suite_add_tcase(s, t);
    return s;
}
