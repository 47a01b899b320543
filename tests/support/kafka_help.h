/* kafka_help.h - a cluster in this process: librdkafka's mock, on a free port of loopback, and a producer. */
#ifndef TESTS_SUPPORT_KAFKA_HELP_H
#define TESTS_SUPPORT_KAFKA_HELP_H

#include <check.h>
#include <librdkafka/rdkafka.h>
#include <librdkafka/rdkafka_mock.h>

typedef struct cluster {
    rd_kafka_t *producer;
    rd_kafka_mock_cluster_t *mock;
    char servers[200];
} cluster;

static inline void silent(const rd_kafka_t *client, int level, const char *facility, const char *text)
{
    (void)client, (void)level, (void)facility, (void)text;
}

static inline rd_kafka_t *producer_new(const char *servers)
{
    rd_kafka_conf_t *conf = rd_kafka_conf_new();
    rd_kafka_t *producer;
    char why[200];

    rd_kafka_conf_set_log_cb(conf, silent);
    if (servers)
        ck_assert_int_eq(rd_kafka_conf_set(conf, "bootstrap.servers", servers, why, sizeof why), RD_KAFKA_CONF_OK);
    ck_assert_int_eq(rd_kafka_conf_set(conf, "linger.ms", "0", why, sizeof why), RD_KAFKA_CONF_OK);
    producer = rd_kafka_new(RD_KAFKA_PRODUCER, conf, why, sizeof why);
    ck_assert_msg(producer != NULL, "%s", why);
    return producer;
}

static inline void cluster_new(cluster *c, const char *topic, int partitions)
{
    rd_kafka_t *owner = producer_new(NULL);

    c->mock = rd_kafka_mock_cluster_new(owner, 1);
    ck_assert(c->mock != NULL);
    ck_assert_int_eq(rd_kafka_mock_topic_create(c->mock, topic, partitions, 1), RD_KAFKA_RESP_ERR_NO_ERROR);
    snprintf(c->servers, sizeof c->servers, "%s", rd_kafka_mock_cluster_bootstraps(c->mock));
    c->producer = producer_new(c->servers);
}

static inline void cluster_free(cluster *c)
{
    rd_kafka_t *owner = rd_kafka_mock_cluster_handle(c->mock);

    rd_kafka_destroy(c->producer);
    rd_kafka_mock_cluster_destroy(c->mock);
    rd_kafka_destroy(owner);
}

/* key, value NULL: a null. */
static inline void produce_text(const cluster *c, const char *topic, int partition, const char *key, const char *value)
{
    ck_assert_int_eq(rd_kafka_producev(c->producer, RD_KAFKA_V_TOPIC(topic), RD_KAFKA_V_PARTITION(partition),
                                       RD_KAFKA_V_KEY(key, key ? strlen(key) : 0),
                                       RD_KAFKA_V_VALUE((void *)(uintptr_t)value, value ? strlen(value) : 0),
                                       RD_KAFKA_V_TIMESTAMP(1767225600000), RD_KAFKA_V_MSGFLAGS(RD_KAFKA_MSG_F_COPY),
                                       RD_KAFKA_V_END),
                     RD_KAFKA_RESP_ERR_NO_ERROR);
    ck_assert_int_eq(rd_kafka_flush(c->producer, 10000), RD_KAFKA_RESP_ERR_NO_ERROR);
}

static inline rd_kafka_t *consumer_new(const char *servers, const char *group)
{
    rd_kafka_conf_t *conf = rd_kafka_conf_new();
    rd_kafka_t *consumer;
    char why[200];

    rd_kafka_conf_set_log_cb(conf, silent);
    rd_kafka_conf_set(conf, "bootstrap.servers", servers, why, sizeof why);
    rd_kafka_conf_set(conf, "group.id", group, why, sizeof why);
    consumer = rd_kafka_new(RD_KAFKA_CONSUMER, conf, why, sizeof why);
    ck_assert_msg(consumer != NULL, "%s", why);
    return consumer;
}

/* What a group has committed of a partition; -1: nothing. */
static inline int committed_of(const char *servers, const char *group, const char *topic, int partition)
{
    rd_kafka_topic_partition_list_t *list = rd_kafka_topic_partition_list_new(1);
    rd_kafka_t *consumer = consumer_new(servers, group);
    int offset;

    rd_kafka_topic_partition_list_add(list, topic, partition);
    ck_assert_int_eq(rd_kafka_committed(consumer, list, 10000), RD_KAFKA_RESP_ERR_NO_ERROR);
    offset = (int)list->elems[0].offset;
    rd_kafka_topic_partition_list_destroy(list);
    rd_kafka_destroy(consumer);
    return offset < 0 ? -1 : offset;
}

#endif
