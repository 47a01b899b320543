/* topic_id.c - notices that a topic was deleted and created again, and has its partitions read from their start. group.c
 * calls it in the mapping's turn.
 *
 * librdkafka goes on at the old offset if the new topic already has that one. Only the topic's ID shows the difference,
 * so the cluster is asked for it about once a second. That needs librdkafka 2.3 and Kafka 2.8. */
#include "connector/kafka/kafka.h"

#if RD_KAFKA_VERSION < 0x020300ff
/* The library that is loaded may be newer than its header. */
#define IF_NEWER __attribute__((weak))
typedef struct rd_kafka_TopicCollection_s rd_kafka_TopicCollection_t;
typedef struct rd_kafka_TopicDescription_s rd_kafka_TopicDescription_t;
typedef struct rd_kafka_Uuid_s rd_kafka_Uuid_t;
IF_NEWER rd_kafka_TopicCollection_t *rd_kafka_TopicCollection_of_topic_names(const char **topics, size_t n);
IF_NEWER void rd_kafka_TopicCollection_destroy(rd_kafka_TopicCollection_t *topics);
IF_NEWER void rd_kafka_DescribeTopics(rd_kafka_t *client, const rd_kafka_TopicCollection_t *topics,
                                      const rd_kafka_AdminOptions_t *options, rd_kafka_queue_t *results);
IF_NEWER const rd_kafka_event_t *rd_kafka_event_DescribeTopics_result(rd_kafka_event_t *event);
IF_NEWER const rd_kafka_TopicDescription_t **rd_kafka_DescribeTopics_result_topics(const rd_kafka_event_t *result,
                                                                                   size_t *n);
IF_NEWER const char *rd_kafka_TopicDescription_name(const rd_kafka_TopicDescription_t *topic);
IF_NEWER const rd_kafka_Uuid_t *rd_kafka_TopicDescription_topic_id(const rd_kafka_TopicDescription_t *topic);
IF_NEWER int64_t rd_kafka_Uuid_least_significant_bits(const rd_kafka_Uuid_t *id);
#endif

enum {
    ASK_EVERY_MS = 1000,
    LAST_ASK_MS = 1500,
    DISTRUST_MS = 60000 /* how long a member of the group may still commit an offset of the old topic */
};

/* A partition that has gone back to offset 0 since the old ID was last seen is already in the new topic. */
static void restart_lanes(lii_kafka *k, const lii_kafka_topic *topic, int64_t id)
{
    for (size_t i = 0; i < topic->n_partitions; i++) {
        lii_kafka_lane *lane = topic->by_partition[i];
        int is_ours = lane && (!lane->until_ms || lane->finished >= 0);

        if (!is_ours)
            continue;
        if (lane->rewound_ms <= topic->id.seen_ms)
            lii_kafka_buffer_restart(k, lane);
        lane->rewound_ms = 0;
        lane->topic_id = id;
    }
}

/* A missing topic has the ID 0. A broker whose metadata lags can still name the previous one. */
static void take_id(lii_kafka *k, lii_kafka_topic *topic, int64_t id)
{
    if (!topic || id == 0 || id == topic->id.previous)
        return;
    if (topic->id.current != 0 && id != topic->id.current) {
        lii_kafka_report(k->host, LI_SOURCE_WARNING, NULL, 0, "the topic %s was recreated, and is read from its start",
                         topic->name);
        restart_lanes(k, topic, id);
        topic->id.previous = topic->id.current;
        topic->id.distrusted_ms = lii_kafka_real_ms() + DISTRUST_MS;
    }
    topic->id.current = id;
    topic->id.seen_ms = k->ids.asked_ms;
}

/* A failed request needs no report, because the lookups of lag.c fail too. */
static void take_response(lii_kafka *k, int wait_ms)
{
    rd_kafka_event_t *event = k->ids.is_asking ? rd_kafka_queue_poll(k->ids.results, wait_ms) : NULL;
    const rd_kafka_TopicDescription_t **topics = NULL;
    size_t n = 0;

    if (!event)
        return;
    k->ids.is_asking = 0;
    if (!rd_kafka_event_error(event))
        topics = rd_kafka_DescribeTopics_result_topics(rd_kafka_event_DescribeTopics_result(event), &n);
    for (size_t i = 0; i < n; i++)
        take_id(k, lii_kafka_topic_named(&k->subscription, rd_kafka_TopicDescription_name(topics[i])),
                rd_kafka_Uuid_least_significant_bits(rd_kafka_TopicDescription_topic_id(topics[i])));
    rd_kafka_event_destroy(event);
}

/* If memory runs out, the next call tries again. */
static void ask(lii_kafka *k)
{
    const char **names = lii_calloc(&k->allocator, k->subscription.n, sizeof *names);
    rd_kafka_TopicCollection_t *topics;

    if (!names)
        return;
    for (size_t i = 0; i < k->subscription.n; i++)
        names[i] = k->subscription.topics[i].name;
    topics = rd_kafka_TopicCollection_of_topic_names(names, k->subscription.n);
    if (!k->ids.results)
        k->ids.results = rd_kafka_queue_new(k->client);
    k->ids.is_asking = 1;
    k->ids.asked_ms = lii_kafka_real_ms();
    rd_kafka_DescribeTopics(k->client, topics, NULL, k->ids.results);
    rd_kafka_TopicCollection_destroy(topics);
    lii_free(&k->allocator, (void *)names);
}

void lii_kafka_topic_ids_check(lii_kafka *k)
{
    if (lii_kafka_is_older_than(2, 3, 0))
        return;
    take_response(k, 0);
    if (!k->ids.is_asking && lii_kafka_real_ms() >= k->ids.asked_ms + ASK_EVERY_MS)
        ask(k);
}

/* The next process cannot tell which topic an offset belongs to, so this one asks again before its last commit. */
void lii_kafka_topic_ids_end(lii_kafka *k)
{
    if (!k->ids.results)
        return;
    if (k->n_owned > 0 && !lii_kafka_is_unreachable(k)) {
        take_response(k, LAST_ASK_MS);
        if (!k->ids.is_asking) {
            ask(k);
            take_response(k, LAST_ASK_MS);
        }
    }
    rd_kafka_queue_destroy(k->ids.results);
    k->ids.results = NULL;
    k->ids.is_asking = 0;
}

/* Kafka deletes a topic's offsets with it, but a member that has not noticed yet commits its own again. */
int lii_kafka_topic_ids_distrust(const lii_kafka_lane *lane)
{
    const lii_kafka_topic *topic = lane->topic;

    return lii_kafka_real_ms() < topic->id.distrusted_ms && lane->topic_id != topic->id.current;
}
