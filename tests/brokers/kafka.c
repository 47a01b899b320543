/* kafka.c - Apache Kafka for `make check-brokers`. With N partitions, record i has offset i / N in partition i % N.
 * Its key is i % KEYS. Dead letters go to a second topic. With USE_TLS=1, the mappings log in with SCRAM over TLS. */
#include <librdkafka/rdkafka.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <lambdainvoke/kafka.h>

#include "brokers/brokers.h"

enum { TIMEOUT_MS = 120000, QUERY_MS = 10000 };

static int n_undelivered;

static int count_partitions(void)
{
    return broker_setting("PARTITIONS", 4);
}

static int has_failed(rd_kafka_resp_err_t error)
{
    if (error)
        fprintf(stderr, "life: %s\n", rd_kafka_err2str(error));
    return error != RD_KAFKA_RESP_ERR_NO_ERROR;
}

static void on_delivery(rd_kafka_t *client, const rd_kafka_message_t *message, void *user)
{
    (void)client;
    (void)user;
    n_undelivered += has_failed(message->err);
}

/* A consumer only asks for the group's offsets, and does not join it. */
static rd_kafka_t *open_client(rd_kafka_type_t type)
{
    rd_kafka_conf_t *conf = rd_kafka_conf_new();
    char why[256];

    rd_kafka_conf_set(conf, "bootstrap.servers", getenv("KAFKA_BROKERS"), why, sizeof why);
    rd_kafka_conf_set(conf, "log_level", "2", why, sizeof why);
    if (type == RD_KAFKA_PRODUCER) {
        rd_kafka_conf_set(conf, "enable.idempotence", "true", why, sizeof why);
        rd_kafka_conf_set(conf, "max.in.flight", "1", why, sizeof why);
        rd_kafka_conf_set(conf, "allow.auto.create.topics", "false", why, sizeof why);
        rd_kafka_conf_set_dr_msg_cb(conf, on_delivery);
    } else {
        rd_kafka_conf_set(conf, "group.id", "orders", why, sizeof why);
    }
    rd_kafka_t *client = rd_kafka_new(type, conf, why, sizeof why);
    if (!client) {
        fprintf(stderr, "life: %s\n", why);
        exit(1);
    }
    return client;
}

static int wait_for_response(rd_kafka_queue_t *responses)
{
    rd_kafka_event_t *event = rd_kafka_queue_poll(responses, TIMEOUT_MS);
    int failed = !event || has_failed(rd_kafka_event_error(event));

    if (event)
        rd_kafka_event_destroy(event);
    rd_kafka_queue_destroy(responses);
    return failed;
}

static int create_topics(rd_kafka_t *client)
{
    rd_kafka_queue_t *responses = rd_kafka_queue_new(client);
    int replicas = broker_setting("REPLICAS", 1);
    rd_kafka_NewTopic_t *topics[] = { rd_kafka_NewTopic_new("orders", count_partitions(), replicas, NULL, 0),
                                      rd_kafka_NewTopic_new("dead", 1, replicas, NULL, 0) };

    printf("librdkafka %s\n", rd_kafka_version_str());
    rd_kafka_CreateTopics(client, topics, 2, NULL, responses);
    rd_kafka_NewTopic_destroy_array(topics, 2);
    return wait_for_response(responses);
}

static int send_records(int first, int end)
{
    rd_kafka_t *client = open_client(RD_KAFKA_PRODUCER);
    char text[16], key[16];
    int failed = first == 0 && create_topics(client);

    for (int i = first; i < end && !failed; i++) {
        snprintf(text, sizeof text, "%06d", i);
        snprintf(key, sizeof key, "%d", i % broker_setting("KEYS", 1));
        failed = has_failed(rd_kafka_producev(
            client, RD_KAFKA_V_TOPIC("orders"), RD_KAFKA_V_PARTITION(i % count_partitions()), RD_KAFKA_V_VALUE(text, 6),
            RD_KAFKA_V_KEY(key, strlen(key)), RD_KAFKA_V_MSGFLAGS(RD_KAFKA_MSG_F_COPY), RD_KAFKA_V_END));
    }
    failed |= has_failed(rd_kafka_flush(client, TIMEOUT_MS));
    rd_kafka_destroy(client);
    return failed || n_undelivered > 0;
}

/* ---- commands */

/* Its consumers hear of it a moment later. */
static int delete_topic(rd_kafka_t *client)
{
    rd_kafka_queue_t *responses = rd_kafka_queue_new(client);
    rd_kafka_DeleteTopic_t *topic = rd_kafka_DeleteTopic_new("orders");

    rd_kafka_DeleteTopics(client, &topic, 1, NULL, responses);
    rd_kafka_DeleteTopic_destroy(topic);
    int failed = wait_for_response(responses);
    sleep(3);
    return failed;
}

/* Prints the first uncommitted record of each partition, or nothing if the coordinator does not respond. */
static void print_committed(rd_kafka_t *client)
{
    int n = count_partitions();
    rd_kafka_topic_partition_list_t *list = rd_kafka_topic_partition_list_new(n);

    rd_kafka_topic_partition_list_add_range(list, "orders", 0, n - 1);
    if (!has_failed(rd_kafka_committed(client, list, QUERY_MS))) {
        for (int i = 0; i < n; i++) {
            long long offset = rd_kafka_topic_partition_list_find(list, "orders", i)->offset;

            printf("%lld\n", offset < 0 ? i : offset * n + i);
        }
    }
    rd_kafka_topic_partition_list_destroy(list);
}

/* Prints the broker that leads the topic of the offsets, and so coordinates the group. In a new cluster, it also leads
 * a third of the other partitions. Prints nothing while a replica is out of sync. */
static void print_leader(rd_kafka_t *client)
{
    const rd_kafka_metadata_t *metadata;
    int is_in_sync = 1;
    int leader = -1;

    if (has_failed(rd_kafka_metadata(client, 1, NULL, &metadata, QUERY_MS)))
        return;
    for (int i = 0; i < metadata->topic_cnt; i++) {
        const rd_kafka_metadata_topic_t *topic = &metadata->topics[i];

        for (int k = 0; k < topic->partition_cnt; k++) {
            is_in_sync &= topic->partitions[k].isr_cnt == topic->partitions[k].replica_cnt;
            if (strcmp(topic->topic, "__consumer_offsets") == 0)
                leader = topic->partitions[k].leader;
        }
    }
    if (is_in_sync && leader >= 0)
        printf("%d\n", leader);
    rd_kafka_metadata_destroy(metadata);
}

static int run_command(const char *name)
{
    rd_kafka_t *client = open_client(RD_KAFKA_CONSUMER);
    int failed = 0;

    if (strcmp(name, "committed") == 0) {
        print_committed(client);
    } else if (strcmp(name, "leader") == 0) {
        print_leader(client);
    } else if (strcmp(name, "delete") == 0) {
        failed = delete_topic(client);
    } else {
        fprintf(stderr, "life: the command must be committed, leader or delete, but is %s\n", name);
        failed = 1;
    }
    rd_kafka_destroy(client);
    return failed;
}

/* ---- sources */

static const char **add_setting(const char **at, const char *name, const char *value)
{
    at[0] = name;
    at[1] = value;
    return at + 2;
}

/* The short times let the group notice a join, a kill and a restart soon. */
static int open_topic(const char *topic, li_mapping_spec *spec, li_error *err)
{
    li_kafka_options options = LI_KAFKA_OPTIONS_INIT;
    const char *settings[32] = { NULL };
    const char **next = settings;

    options.servers = li_z(getenv("KAFKA_BROKERS"));
    next = add_setting(next, "session.timeout.ms", "10000");
    next = add_setting(next, "heartbeat.interval.ms", "500");
    if (getenv("ASSIGNOR"))
        next = add_setting(next, "partition.assignment.strategy", getenv("ASSIGNOR"));
    if (broker_setting("USE_TLS", 0)) {
        options.servers = li_z(getenv("KAFKA_SASL_TLS_BROKERS"));
        next = add_setting(next, "security.protocol", "SASL_SSL");
        next = add_setting(next, "ssl.ca.location", getenv("KAFKA_CA_FILE"));
        next = add_setting(next, "sasl.mechanisms", "SCRAM-SHA-512");
        next = add_setting(next, "sasl.username", getenv("KAFKA_USER"));
        next = add_setting(next, "sasl.password", getenv("KAFKA_PASSWORD"));
    }
    add_setting(next, "reconnect.backoff.max.ms", "1000");
    options.topic = li_z(topic);
    options.group = li_z(topic);
    options.settings = settings;
    spec->position = LI_POSITION_TRIM_HORIZON;
    return li_kafka_source_new(&options, &spec->source, err) != LI_OK;
}

static int source(li_mapping_spec *spec, li_error *err)
{
    spec->source_arn = li_z("kafka://orders");
    return open_topic("orders", spec, err);
}

static int dead_letters(li_mapping_spec *spec, li_error *err)
{
    spec->source_arn = li_z("kafka://dead");
    return open_topic("dead", spec, err);
}

static const li_part *locate(char *where, size_t size)
{
    snprintf(where, size, "kafka://%s?session.timeout.ms=10000&heartbeat.interval.ms=500&reconnect.backoff.max.ms=1000",
             getenv("KAFKA_BROKERS"));
    return li_part_kafka();
}

const broker_kind broker_kafka = { .name = "kafka",
                                   .member = "value",
                                   .is_base64 = 1,
                                   .identifier = "offset",
                                   .on_failure = "kafka://dead",
                                   .send = send_records,
                                   .source = source,
                                   .dead_letters = dead_letters,
                                   .command = run_command,
                                   .locate = locate };
