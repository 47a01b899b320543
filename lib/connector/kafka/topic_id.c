/* topic_id.c - notices that a topic was deleted and created again, and has its partitions read from their start. group.c
 * calls it in the mapping's turn.
 *
 * librdkafka goes on at the old offset if the new topic already has that one. Only the topic's ID shows the difference,
 * which needs librdkafka 2.3 and Kafka 2.8. Kafka deletes a topic's offsets with it, but a member that has not noticed yet
 * commits its own again. Each commit therefore has the ID as a tag (metadata.h), so a late check delays records, but loses
 * none. */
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

enum { ASK_EVERY_MS = 30000, ASK_IN_DOUBT_MS = 1000 };
enum { AWAIT_MS = 12000 }; /* after an outage, librdkafka takes up to 10 seconds to connect to each broker again */

static int gives_ids(void)
{
    return !lii_kafka_is_older_than(2, 3, 0);
}

static void report_recreated(const lii_kafka *k, const lii_kafka_lane *lane)
{
    lii_kafka_report(k->host, LI_SOURCE_WARNING, lane, 0, "the topic %s was recreated, and is read from its start",
                     lane->topic->name);
}

/* ---- asking the cluster */

/* A partition that has gone back to offset 0 since the last check is already in the new topic. */
static void check_lane(lii_kafka *k, lii_kafka_lane *lane, int64_t id)
{
    int is_ours = !lane->until_ms || lane->finished >= 0;
    int is_recreated = lane->topic_id != 0 && lane->topic_id != id;

    lane->topic_id = id;
    if (!is_ours || !is_recreated)
        return;
    report_recreated(k, lane);
    if (lane->rewound_ms <= lane->topic->id.seen_ms)
        lii_kafka_buffer_restart(k, lane);
    lane->rewound_ms = 0;
}

/* A missing topic has the ID 0. A broker whose metadata lags can still name the previous one. */
static void take_id(lii_kafka *k, lii_kafka_topic *topic, int64_t id)
{
    if (!topic || id == 0 || id == topic->id.previous)
        return;
    for (size_t i = 0; i < topic->n_partitions; i++)
        if (topic->by_partition[i])
            check_lane(k, topic->by_partition[i], id);
    if (id != topic->id.current)
        topic->id.previous = topic->id.current;
    topic->id.current = id;
    topic->id.seen_ms = k->ids.asked_ms;
}

/* A failed request needs no report, because the lookups of lag.c fail too. */
static void take_response(lii_kafka *k)
{
    rd_kafka_event_t *event = k->ids.is_asking ? rd_kafka_queue_poll(k->ids.results, 0) : NULL;
    const rd_kafka_TopicDescription_t **topics = NULL;
    size_t n = 0;

    if (!event)
        return;
    k->ids.is_asking = 0;
    if (rd_kafka_event_error(event))
        k->ids.is_doubted = 1;
    else
        topics = rd_kafka_DescribeTopics_result_topics(rd_kafka_event_DescribeTopics_result(event), &n);
    for (size_t i = 0; i < n; i++)
        take_id(k, lii_kafka_topic_named(&k->subscription, rd_kafka_TopicDescription_name(topics[i])),
                rd_kafka_Uuid_least_significant_bits(rd_kafka_TopicDescription_topic_id(topics[i])));
    rd_kafka_event_destroy(event);
}

/* librdkafka calls this on one of its threads. */
static void on_response(rd_kafka_t *client, void *user)
{
    const lii_kafka *k = user;

    (void)client;
    k->host->post_event(k->host->host, LI_SOURCE_LANES, NULL, 0);
}

/* If memory runs out, the next call tries again. */
static void ask(lii_kafka *k)
{
    const char **names = lii_calloc(&k->allocator, k->subscription.n, sizeof *names);
    rd_kafka_TopicCollection_t *topics;

    if (!k->ids.results) {
        k->ids.results = rd_kafka_queue_new(k->client);
        rd_kafka_queue_cb_event_enable(k->ids.results, on_response, k);
    }
    k->ids.is_doubted = !names;
    if (!names)
        return;
    for (size_t i = 0; i < k->subscription.n; i++)
        names[i] = k->subscription.topics[i].name;
    topics = rd_kafka_TopicCollection_of_topic_names(names, k->subscription.n);
    k->ids.is_asking = 1;
    k->ids.asked_ms = lii_kafka_real_ms();
    rd_kafka_DescribeTopics(k->client, topics, NULL, k->ids.results);
    rd_kafka_TopicCollection_destroy(topics);
    lii_free(&k->allocator, (void *)names);
}

static int stores_tags(const lii_kafka *k)
{
    return atomic_load(&k->consumer->metadata) != LII_METADATA_FAILS;
}

/* A quick recreation can show no sign at all, so the cluster is also asked without one. */
void lii_kafka_topic_ids_check(lii_kafka *k)
{
    int is_urgent;

    if (!k->ids.results)
        return;
    take_response(k);
    is_urgent = k->ids.is_doubted || !stores_tags(k);
    if (!k->ids.is_asking && lii_kafka_real_ms() >= k->ids.asked_ms + (is_urgent ? ASK_IN_DOUBT_MS : ASK_EVERY_MS))
        ask(k);
}

void lii_kafka_topic_ids_end(lii_kafka *k)
{
    if (!k->ids.results)
        return;
    rd_kafka_queue_cb_event_enable(k->ids.results, NULL, NULL);
    rd_kafka_queue_destroy(k->ids.results);
    k->ids.results = NULL;
    k->ids.is_asking = 0;
}

/* The response to an earlier request is discarded, because it may be older than the assignment. The wait is counted from
 * here, so that requests which keep failing cannot extend it. */
void lii_kafka_topic_ids_refresh(lii_kafka *k)
{
    if (!gives_ids())
        return;
    lii_kafka_topic_ids_end(k);
    k->ids.await_until_ms = lii_kafka_real_ms() + AWAIT_MS;
    ask(k);
}

/* A lane that begins with a deleted topic's ID is read from its start, even if the group has an offset in the new topic. That
 * is better than holding up the group for good. Without an ID, the lane could skip records. */
int lii_kafka_topic_ids_are_awaited(const lii_kafka *k)
{
    return k->ids.is_asking && lii_kafka_real_ms() < k->ids.await_until_ms;
}

/* ---- commits */

/* librdkafka knows the ID from the metadata that it has needed to join the group. */
static uint32_t hash_cluster_id(const lii_kafka *k)
{
    char *id = rd_kafka_clusterid(k->client, 0);
    uint32_t hash;

    if (!id)
        return 0;
    hash = lii_metadata_hash(0, lii_slice(id, LI_Z));
    rd_kafka_mem_free(k->client, id);
    return hash;
}

/* If the topic's ID is not known yet, the lane keeps the commit's ID until check_lane compares the two. */
int lii_kafka_topic_id_inherit(lii_kafka *k, lii_kafka_lane *lane, const rd_kafka_topic_partition_t *committed)
{
    int64_t current = lane->topic->id.current;
    int64_t stored;

    if (!gives_ids())
        return 0;
    k->ids.cluster = hash_cluster_id(k);
    stored = lii_topic_tag_read(lii_piece(committed->metadata, committed->metadata_size), k->ids.cluster);
    lane->topic_id = current != 0 ? current : stored;
    lane->rewound_ms = 0;
    if (stored == 0 || stored == lane->topic_id)
        return 0;
    report_recreated(k, lane);
    return 1;
}

/* Appends the tag to the metadata that progress.c has written, if any. */
void lii_kafka_topic_id_write(const lii_kafka *k, const lii_kafka_lane *lane, rd_kafka_topic_partition_t *commit)
{
    size_t len = commit->metadata_size;
    char *text;

    if (lane->topic_id == 0 || !stores_tags(k))
        return;
    text = rd_kafka_mem_malloc(NULL, len + LII_TOPIC_TAG_LEN + 1);
    if (commit->metadata) {
        memcpy(text, commit->metadata, len);
        rd_kafka_mem_free(NULL, commit->metadata);
    }
    lii_topic_tag_write(text + len, k->ids.cluster, lane->topic_id);
    commit->metadata = text;
    commit->metadata_size = len + LII_TOPIC_TAG_LEN;
}
