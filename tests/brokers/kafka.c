/* kafka.c - Apache Kafka for `make check-brokers`: record i is number i / 4 of partition i % 4. */
#include <librdkafka/rdkafka.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <lambdainvoke/kafka.h>

#include "brokers/brokers.h"

enum { PARTITIONS = 4 };

static int wait_for_answer(rd_kafka_queue_t *answers)
{
    rd_kafka_event_t *event = rd_kafka_queue_poll(answers, 30000);
    int failed = !event || rd_kafka_event_error(event) != RD_KAFKA_RESP_ERR_NO_ERROR;

    if (event)
        rd_kafka_event_destroy(event);
    rd_kafka_queue_destroy(answers);
    return failed;
}

static int make_topic(rd_kafka_t *client)
{
    rd_kafka_queue_t *answers = rd_kafka_queue_new(client);
    rd_kafka_NewTopic_t *topic = rd_kafka_NewTopic_new("orders", PARTITIONS, 1, NULL, 0);

    rd_kafka_CreateTopics(client, &topic, 1, NULL, answers);
    rd_kafka_NewTopic_destroy(topic);
    return wait_for_answer(answers);
}

/* Its consumers hear of it a moment later. */
static int remove_topic(rd_kafka_t *client)
{
    rd_kafka_queue_t *answers = rd_kafka_queue_new(client);
    rd_kafka_DeleteTopic_t *topic = rd_kafka_DeleteTopic_new("orders");
    int failed;

    rd_kafka_DeleteTopics(client, &topic, 1, NULL, answers);
    rd_kafka_DeleteTopic_destroy(topic);
    failed = wait_for_answer(answers);
    sleep(3);
    return failed;
}

static int send_records(int first, int end)
{
    rd_kafka_conf_t *conf = rd_kafka_conf_new();
    char why[256], text[16];
    rd_kafka_t *client;
    int i, failed = 0;

    rd_kafka_conf_set(conf, "bootstrap.servers", getenv("KAFKA_BROKERS"), why, sizeof why);
    rd_kafka_conf_set(conf, "enable.idempotence", "true", why, sizeof why);
    client = rd_kafka_new(RD_KAFKA_PRODUCER, conf, why, sizeof why);
    if (!client)
        return 1;
    if (first == 0)
        failed = end == 0 ? remove_topic(client) : make_topic(client);
    for (i = first; i < end && !failed; i++) {
        snprintf(text, sizeof text, "%06d", i);
        failed = rd_kafka_producev(client, RD_KAFKA_V_TOPIC("orders"), RD_KAFKA_V_PARTITION(i % PARTITIONS),
                                   RD_KAFKA_V_VALUE(text, 6), RD_KAFKA_V_MSGFLAGS(RD_KAFKA_MSG_F_COPY),
                                   RD_KAFKA_V_END) != RD_KAFKA_RESP_ERR_NO_ERROR;
    }
    failed |= rd_kafka_flush(client, 60000) != RD_KAFKA_RESP_ERR_NO_ERROR;
    rd_kafka_destroy(client);
    return failed;
}

static int source(li_mapping_spec *spec, li_error *err)
{
    /* until the group misses who was killed */
    static const char *const settings[] = { "session.timeout.ms", "6000", NULL };
    li_kafka_options options = LI_KAFKA_OPTIONS_INIT;

    options.servers = li_z(getenv("KAFKA_BROKERS"));
    options.topic = li_z("orders");
    options.group = li_z("check");
    options.settings = settings;
    spec->source_arn = li_z("kafka://orders");
    spec->position = LI_POSITION_TRIM_HORIZON;
    return li_kafka_source_new(&options, &spec->source, err) != LI_OK;
}

const broker_kind broker_kafka = { "kafka", "value", 1, 1, 1, send_records, source, NULL, 0 };
