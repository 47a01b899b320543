/* start_offset.c - finds the offset at which a partition without a committed offset starts, for LATEST and
 * AT_TIMESTAMP.
 *
 * librdkafka has only blocking calls for this, so a short-lived thread makes them and then assigns the partitions. The
 * offsets are committed at once, so that a restart before the first record begins at the same offset (ESM-105, 143,
 * 352). LATEST is searched by the time of the mapping's creation, because joining the group can take long, and the
 * records of that time must not be skipped. */
#include <time.h>

#include "base/os.h"
#include "connector/kafka/kafka.h"

enum { ASK_MS = 3000, AGAIN_NS = 200000000 };

/* Those without a commit, which is what their offset says. */
static rd_kafka_topic_partition_list_t *list_new(const rd_kafka_topic_partition_list_t *all, int64_t ask)
{
    rd_kafka_topic_partition_list_t *list = rd_kafka_topic_partition_list_new(all->cnt);
    int i;

    for (i = 0; i < all->cnt; i++)
        if (all->elems[i].offset < 0)
            rd_kafka_topic_partition_list_add(list, all->elems[i].topic, all->elems[i].partition)->offset = ask;
    return list;
}

/* What is asked of a log is a time, or RD_KAFKA_OFFSET_END. */
static rd_kafka_resp_err_t ask(rd_kafka_t *client, rd_kafka_topic_partition_list_t *all, int64_t time)
{
    rd_kafka_topic_partition_list_t *list = list_new(all, time);
    rd_kafka_resp_err_t err = RD_KAFKA_RESP_ERR_NO_ERROR;
    int i;

    if (list->cnt)
        err = rd_kafka_offsets_for_times(client, list, ASK_MS);
    for (i = 0; err == RD_KAFKA_RESP_ERR_NO_ERROR && i < list->cnt; i++) {
        err = list->elems[i].err;
        rd_kafka_topic_partition_list_set_offset(all, list->elems[i].topic, list->elems[i].partition,
                                                 list->elems[i].offset);
    }
    rd_kafka_topic_partition_list_destroy(list);
    return err;
}

/* How many partitions the topic has. */
static rd_kafka_resp_err_t count(const lii_kafka *k, int32_t *n)
{
    rd_kafka_topic_t *topic = rd_kafka_topic_new(k->client, k->topic, NULL);
    const struct rd_kafka_metadata *about = NULL;
    rd_kafka_resp_err_t err;

    if (!topic)
        return RD_KAFKA_RESP_ERR__FAIL;
    err = rd_kafka_metadata(k->client, 0, topic, &about, ASK_MS);
    rd_kafka_topic_destroy(topic);
    if (err != RD_KAFKA_RESP_ERR_NO_ERROR || !about)
        return err != RD_KAFKA_RESP_ERR_NO_ERROR ? err : RD_KAFKA_RESP_ERR__FAIL;
    *n = about->topic_cnt == 1 ? about->topics[0].partition_cnt : 0;
    rd_kafka_metadata_destroy(about);
    if (*n <= 0)
        return RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART;
    return RD_KAFKA_RESP_ERR_NO_ERROR;
}

/* Behind the last partition of which the group has a commit; 0: it has none. A mapping commits where each partition
 * begins: in a later life those without a commit are new. */
static int32_t count_known(const rd_kafka_topic_partition_list_t *all)
{
    int32_t n = 0;
    int i;

    for (i = 0; i < all->cnt; i++)
        if (all->elems[i].offset >= 0 && all->elems[i].partition >= n)
            n = all->elems[i].partition + 1;
    return n;
}

/* A partition that the topic got later is read from its first record on: those that came before the group heard of it
 * are as new. */
static void start_new_partitions(const lii_kafka *k, rd_kafka_topic_partition_list_t *all)
{
    int i;

    for (i = 0; i < all->cnt; i++)
        if (all->elems[i].offset < 0 && all->elems[i].partition >= k->start_offset.n_old)
            all->elems[i].offset = 0;
}

/* A synchronous rd_kafka_commit has no timeout, and waits for session.timeout.ms if the coordinator is unreachable. */
static rd_kafka_resp_err_t commit(rd_kafka_t *client, const rd_kafka_topic_partition_list_t *offsets)
{
    rd_kafka_queue_t *results = rd_kafka_queue_new(client);
    rd_kafka_resp_err_t err = rd_kafka_commit_queue(client, offsets, results, NULL, NULL);
    rd_kafka_event_t *event = NULL;

    if (err == RD_KAFKA_RESP_ERR_NO_ERROR) {
        event = rd_kafka_queue_poll(results, ASK_MS);
        err = event ? rd_kafka_event_error(event) : RD_KAFKA_RESP_ERR__TIMED_OUT;
    }
    if (event)
        rd_kafka_event_destroy(event);
    rd_kafka_queue_destroy(results);
    return err;
}

static rd_kafka_resp_err_t find(lii_kafka *k)
{
    rd_kafka_topic_partition_list_t *all = k->start_offset.partitions;
    rd_kafka_topic_partition_list_t *fresh;
    const li_source_position *from = k->host->from;
    rd_kafka_resp_err_t err = rd_kafka_committed(k->client, all, ASK_MS);

    if (err != RD_KAFKA_RESP_ERR_NO_ERROR)
        return err;
    if (k->start_offset.n_old == 0)
        k->start_offset.n_old = count_known(all);
    if (k->start_offset.n_old == 0)
        err = count(k, &k->start_offset.n_old);
    if (err != RD_KAFKA_RESP_ERR_NO_ERROR)
        return err;
    fresh = list_new(all, RD_KAFKA_OFFSET_INVALID);
    start_new_partitions(k, all);
    err = ask(k->client, all, (int64_t)(from->kind == LI_POSITION_TIME ? from->time_ms : k->latest_ms));
    if (err == RD_KAFKA_RESP_ERR_NO_ERROR) /* where no record is that late, too */
        err = ask(k->client, all, RD_KAFKA_OFFSET_END);
    if (err == RD_KAFKA_RESP_ERR_NO_ERROR && fresh->cnt > 0) {
        int i;

        for (i = 0; i < fresh->cnt; i++)
            fresh->elems[i].offset =
                rd_kafka_topic_partition_list_find(all, fresh->elems[i].topic, fresh->elems[i].partition)->offset;
        err = commit(k->client, fresh);
    }
    rd_kafka_topic_partition_list_destroy(fresh);
    return err;
}

static void *find_offsets(void *user)
{
    static const struct timespec pause = { 0, AGAIN_NS };
    lii_kafka *k = user;

    while ((k->start_offset.err = find(k)) != RD_KAFKA_RESP_ERR_NO_ERROR &&
           !atomic_load_explicit(&k->start_offset.is_ended, memory_order_relaxed))
        nanosleep(&pause, NULL);
    atomic_store_explicit(&k->start_offset.is_done, 1, memory_order_release); /* pairs with lii_kafka_serve's acquire */
    k->host->post_event(k->host->host, LI_SOURCE_LANES, NULL, 0);
    return NULL;
}

int lii_kafka_start_offset_begin(lii_kafka *k, const rd_kafka_topic_partition_list_t *partitions)
{
    lii_kafka_start_offset *p = &k->start_offset;

    p->partitions = rd_kafka_topic_partition_list_copy(partitions);
    atomic_store_explicit(&p->is_done, 0, memory_order_relaxed);
    atomic_store_explicit(&p->is_ended, 0, memory_order_relaxed);
    p->is_running = lii_spawn(&p->thread, find_offsets, k) == 0;
    return p->is_running;
}

void lii_kafka_start_offset_end(lii_kafka *k)
{
    lii_kafka_start_offset *p = &k->start_offset;

    atomic_store_explicit(&p->is_ended, 1, memory_order_relaxed);
    if (p->is_running)
        pthread_join(p->thread, NULL);
    p->is_running = 0;
    if (p->partitions)
        rd_kafka_topic_partition_list_destroy(p->partitions);
    p->partitions = NULL;
}
