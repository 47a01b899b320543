/* bench_kafka.c - records of 1 KB out of a topic into a function, in batches of 1,000, beside librdkafka's own consumer
 * loop that does nothing with them. Both read the same topic of the broker that KAFKA_BROKERS names, each time from its
 * beginning as a new group; what is measured begins with the first record. */
#include <lambdainvoke/kafka.h>
#include <lambdainvoke/lambdainvoke.h>
#include <lambdainvoke/sources.h>
#include <librdkafka/rdkafka.h>
#include <pthread.h>
#include <string.h>
#include <unistd.h>

#include "bench.h"

enum { RECORDS = 200000, RECORD = 1024, BATCH = 1000, ROUNDS = 5, LOOP = 1000 };

static const char *servers;
static char topic[64];

static struct {
    pthread_mutex_t lock;
    pthread_cond_t done;
    size_t n;
    uint64_t begin, end;
} seen = { PTHREAD_MUTEX_INITIALIZER, PTHREAD_COND_INITIALIZER, 0, 0, 0 };

static int fill_topic(void)
{
    static const char record[RECORD];
    rd_kafka_conf_t *conf = rd_kafka_conf_new();
    char why[200];
    rd_kafka_t *client;
    int i;

    rd_kafka_conf_set(conf, "bootstrap.servers", servers, why, sizeof why);
    rd_kafka_conf_set(conf, "queue.buffering.max.messages", "1000000", why, sizeof why);
    client = rd_kafka_new(RD_KAFKA_PRODUCER, conf, why, sizeof why);
    for (i = 0; client && i < RECORDS; i++)
        while (rd_kafka_producev(client, RD_KAFKA_V_TOPIC(topic), RD_KAFKA_V_KEY(&i, sizeof i),
                                 RD_KAFKA_V_VALUE((void *)(uintptr_t)record, RECORD),
                                 RD_KAFKA_V_MSGFLAGS(RD_KAFKA_MSG_F_COPY),
                                 RD_KAFKA_V_END) == RD_KAFKA_RESP_ERR__QUEUE_FULL)
            rd_kafka_poll(client, 100);
    i = client && rd_kafka_flush(client, 60000) == RD_KAFKA_RESP_ERR_NO_ERROR;
    if (client)
        rd_kafka_destroy(client);
    return i;
}

/* ns a record */
static double bare_loop(int round)
{
    rd_kafka_topic_partition_list_t *topics = rd_kafka_topic_partition_list_new(1);
    rd_kafka_conf_t *conf = rd_kafka_conf_new();
    rd_kafka_message_t *messages[LOOP];
    char group[100], why[200];
    uint64_t begin = 0;
    rd_kafka_queue_t *queue;
    rd_kafka_t *client;
    size_t n = 0;

    snprintf(group, sizeof group, "%s-bare-%d", topic, round);
    rd_kafka_conf_set(conf, "bootstrap.servers", servers, why, sizeof why);
    rd_kafka_conf_set(conf, "group.id", group, why, sizeof why);
    rd_kafka_conf_set(conf, "auto.offset.reset", "earliest", why, sizeof why);
    client = rd_kafka_new(RD_KAFKA_CONSUMER, conf, why, sizeof why);
    rd_kafka_poll_set_consumer(client);
    rd_kafka_topic_partition_list_add(topics, topic, RD_KAFKA_PARTITION_UA);
    rd_kafka_subscribe(client, topics);
    queue = rd_kafka_queue_get_consumer(client);
    while (n < RECORDS) {
        ssize_t got = rd_kafka_consume_batch_queue(queue, 100, messages, LOOP), i;

        if (got > 0 && begin == 0)
            begin = bench_now_ns();
        for (i = 0; i < got; i++) {
            n += messages[i]->err == RD_KAFKA_RESP_ERR_NO_ERROR;
            rd_kafka_message_destroy(messages[i]);
        }
    }
    begin = bench_now_ns() - begin;
    rd_kafka_queue_destroy(queue);
    rd_kafka_topic_partition_list_destroy(topics);
    rd_kafka_consumer_close(client);
    rd_kafka_destroy(client);
    return (double)begin / RECORDS;
}

static int32_t handle(li_invocation *invocation, void *environment, void *user)
{
    static const char begin[] = "{\"topic\"";
    size_t len, n = 0;
    const char *p = li_invocation_get_payload(invocation, &len), *end = p + len;

    (void)environment, (void)user;
    while ((p = memchr(p, '{', (size_t)(end - p))) != NULL) { /* data has none */
        int is_record = memcmp(p, begin, sizeof begin - 1) == 0;

        n += (size_t)is_record;
        p += is_record ? RECORD / 3 * 4 : 1;
    }
    pthread_mutex_lock(&seen.lock);
    if (seen.n == 0)
        seen.begin = bench_now_ns();
    seen.n += n;
    if (seen.n >= RECORDS) {
        seen.end = bench_now_ns();
        pthread_cond_signal(&seen.done);
    }
    pthread_mutex_unlock(&seen.lock);
    return LI_DONE;
}

static double mapping(int round)
{
    li_kafka_options options = LI_KAFKA_OPTIONS_INIT;
    li_function_spec function = LI_FUNCTION_SPEC_INIT;
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;
    char group[100];
    li_engine *engine;

    snprintf(group, sizeof group, "%s-ours-%d", topic, round);
    seen.n = 0;
    options.servers = li_z(servers);
    options.topic = li_z(topic);
    options.group = li_z(group);
    function.name = spec.function = li_z("bench");
    function.handler = handle;
    spec.source_arn = li_z("kafka://bench");
    spec.position = LI_POSITION_TRIM_HORIZON;
    spec.batch_size = BATCH;
    spec.window_ms = 500;
    if (li_engine_new(&engine, NULL, NULL) != LI_OK || li_function_register(engine, &function, NULL, NULL) != LI_OK ||
        li_kafka_source_new(&options, &spec.source, NULL) != LI_OK ||
        li_mapping_create(engine, &spec, NULL, NULL) != LI_OK || li_engine_start(engine, 2, NULL) != LI_OK)
        exit(1);
    pthread_mutex_lock(&seen.lock);
    while (seen.n < RECORDS)
        pthread_cond_wait(&seen.done, &seen.lock);
    pthread_mutex_unlock(&seen.lock);
    li_engine_stop(engine, 10000, NULL, NULL);
    li_engine_free(engine);
    return (double)(seen.end - seen.begin) / RECORDS;
}

int main(void)
{
    bench_case cases[2] = { { .name = "consumer loop" }, { .name = "mapping" } };
    int rounds = bench_rounds_or(ROUNDS), i;

    servers = getenv("KAFKA_BROKERS");
    snprintf(topic, sizeof topic, "bench-%d", (int)getpid());
    if (!servers || !fill_topic()) {
        bench_absent("", "Kafka, records of 1 KB, batches of 1,000",
                     "no broker: see tests/brokers/kafka.sh, KAFKA_BROKERS");
        return 0;
    }
    for (i = 0; i < rounds; i++) {
        cases[0].ns[i] = bare_loop(i);
        cases[1].ns[i] = mapping(i);
    }
    bench_compare_row("", "Kafka, records of 1 KB, batches of 1,000", &cases[1], &cases[0], rounds, -0.7);
    return 0;
}
