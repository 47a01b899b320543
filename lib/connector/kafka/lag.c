/* lag.c - works out how far each partition is behind (ESM-146). librdkafka learns a partition's end only by fetching, which
 * stops while the partition is blocked. The consumer's ticker therefore asks the brokers. Each tick also wakes the mapping,
 * which keeps an idle consumer within max.poll.interval.ms and repeats failed commits. */
#include <stdio.h>

#include "connector/access/latest.h"
#include "connector/kafka/kafka.h"

enum { ASK_MS = 3000 };

static void replace_list(lii_kafka_client *c, rd_kafka_topic_partition_list_t **member,
                         rd_kafka_topic_partition_list_t *list)
{
    rd_kafka_topic_partition_list_t *old;

    pthread_mutex_lock(&c->lock);
    old = *member;
    *member = list;
    pthread_mutex_unlock(&c->lock);
    if (old)
        rd_kafka_topic_partition_list_destroy(old);
}

/* Takes the list, and returns one in which each partition has its end or an error. A late response may be about an earlier
 * list. librdkafka can skip a partition without a leader, and still report success. */
static rd_kafka_topic_partition_list_t *look_up_ends(lii_kafka_client *c, rd_kafka_topic_partition_list_t *list,
                                                     int wait_ms)
{
    rd_kafka_topic_partition_list_t *result = lii_kafka_look_up(c, &c->end_lookups, list, wait_ms);

    if (result) {
        rd_kafka_topic_partition_list_destroy(list);
        list = result;
    }
    for (int i = 0; i < list->cnt; i++)
        if (list->elems[i].offset < 0 && !list->elems[i].err)
            list->elems[i].err = result ? RD_KAFKA_RESP_ERR_LEADER_NOT_AVAILABLE : RD_KAFKA_RESP_ERR__TIMED_OUT;
    return list;
}

/* A request may have to wait behind an empty fetch. One that takes even longer gives its result to a later tick. */
int lii_kafka_lag_tick(void *consumer)
{
    lii_kafka_client *c = consumer;
    int wait_ms = ASK_MS + (int)lii_kafka_number(rd_kafka_conf(c->handle), "fetch.wait.max.ms");
    rd_kafka_topic_partition_list_t *list;

    lii_kafka_topic_check_run(c->topic_check, c->handle, wait_ms);
    pthread_mutex_lock(&c->lock);
    list = c->owned ? rd_kafka_topic_partition_list_copy(c->owned) : rd_kafka_topic_partition_list_new(0);
    pthread_mutex_unlock(&c->lock);
    lii_kafka_progress_read_back(c, list);
    if (list->cnt > 0)
        list = look_up_ends(c, list, wait_ms);
    else
        lii_kafka_lookups_forget(&c->end_lookups);
    replace_list(c, &c->ends, list);
    pthread_mutex_lock(&c->host_lock);
    if (c->host)
        c->host->post_event(c->host->host, LI_SOURCE_LANES, NULL, 0);
    pthread_mutex_unlock(&c->host_lock);
    return 1;
}

rd_kafka_topic_partition_list_t *lii_kafka_list_owned(const lii_kafka *k)
{
    rd_kafka_topic_partition_list_t *list = rd_kafka_topic_partition_list_new((int)k->n_owned);

    for (const lii_kafka_lane *lane = k->lanes; lane; lane = lane->next)
        if (!lane->until_ms)
            rd_kafka_topic_partition_list_add(list, lane->topic->name, lane->partition)->offset = RD_KAFKA_OFFSET_END;
    return list;
}

void lii_kafka_lag_follow(lii_kafka *k)
{
    rd_kafka_topic_partition_list_t *list = lii_kafka_list_owned(k);

    k->n_owned = (size_t)list->cnt;
    replace_list(k->consumer, &k->consumer->owned, list);
}

/* The number of offsets from this record on, or after all that have arrived if it is NULL. Returns -1 if that is unknown. */
static int64_t count_from(const lii_kafka_lane *lane, const lii_kafka_record *record)
{
    int64_t from = record ? record->offset : lane->expected;
    int64_t end = lane->end > lane->expected ? lane->end : lane->expected;

    if (lane->end < 0 || from < 0 || from > end)
        return -1;
    return end - from;
}

/* On a slow link, neither a record nor a response arrives until a whole fetch has. A lookup without a response therefore
 * counts as a failure only when librdkafka would have discarded that fetch. */
static void begin_owing(const lii_kafka *k, lii_kafka_lane *lane)
{
    uint64_t fetch_end_ns = lii_os_now_ns() + lii_kafka_fetch_timeout_ms(k->conf) * 1000000;

    lii_owed_begin(&lane->owed);
    if (lane->lookup_err == RD_KAFKA_RESP_ERR__TIMED_OUT && lane->owed.deadline_ns < fetch_end_ns)
        lane->owed.deadline_ns = fetch_end_ns;
}

/* A deleted topic fails the lookup, and its successor answers again. */
static void take_end(lii_kafka *k, lii_kafka_lane *lane, const rd_kafka_topic_partition_t *result)
{
    if (result->err != lane->lookup_err)
        k->ids.is_doubted = 1;
    lane->lookup_err = result->err;
    lane->end = result->err ? -1 : result->offset;
    if (!result->err)
        lii_owed_clear(&lane->owed);
    else if (lane->owed.deadline_ns == 0)
        begin_owing(k, lane);
}

int lii_kafka_lag_update(lii_kafka *k)
{
    rd_kafka_topic_partition_list_t *ends;
    int is_disconnected = k->is_troubled == RD_KAFKA_RESP_ERR__TRANSPORT ||
                          k->is_troubled == RD_KAFKA_RESP_ERR__TIMED_OUT ||
                          k->is_troubled == RD_KAFKA_RESP_ERR__ALL_BROKERS_DOWN;
    int n_known = 0;
    uint64_t sum = 0;

    pthread_mutex_lock(&k->consumer->lock);
    ends = k->consumer->ends;
    k->consumer->ends = NULL;
    pthread_mutex_unlock(&k->consumer->lock);
    if (!ends)
        return 0;
    for (int i = 0; i < ends->cnt; i++) {
        lii_kafka_lane *lane = lii_kafka_lane_for(k, &ends->elems[i]);

        if (!lane || lane->until_ms)
            continue;
        take_end(k, lane, &ends->elems[i]);
        if (lane->end >= 0)
            n_known++;
        if (count_from(lane, lane->first) > 0)
            sum += (uint64_t)count_from(lane, lane->first);
    }
    if (is_disconnected && n_known > 0 && n_known == ends->cnt)
        lii_kafka_trouble(k, RD_KAFKA_RESP_ERR_NO_ERROR, NULL);
    rd_kafka_topic_partition_list_destroy(ends);
    if (n_known > 0 && k->host->measure)
        k->host->measure(k->host->host, "OffsetLag", sum);
    return 1;
}

void lii_kafka_lag_describe(lii_kafka *k, const lii_kafka_lane *lane, li_source_backlog *backlog)
{
    const lii_kafka_record *oldest = lane->unfetched;
    int64_t date_ms = (int64_t)lii_source_date_ms(k->host);

    if (lane->committed >= 0) {
        snprintf(k->position, sizeof k->position, "%lld", (long long)lane->committed);
        backlog->position = k->position;
    }
    backlog->n_records = count_from(lane, oldest);
    if (oldest && oldest->timestamp > 0)
        backlog->age_ms = date_ms > oldest->timestamp ? date_ms - oldest->timestamp : 0;
}
