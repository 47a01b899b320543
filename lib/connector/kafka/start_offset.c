/* start_offset.c - finds the offsets at which newly assigned partitions start: the group's committed offset, or else the
 * mapping's starting position.
 *
 * librdkafka has only blocking calls for this, so a short-lived thread makes them. group.c commits the result at once, so that a
 * restart before the first record begins at the same offset (ESM-105, 143, 352). LATEST is searched by the time of the
 * mapping's creation, because joining the group can take long, and the records of that time must not be skipped. */
#include <time.h>

#include "base/os.h"
#include "connector/kafka/kafka.h"

enum { ASK_MS = 3000, AGAIN_NS = 200000000, CLOCK_SKEW_MS = 60000 };

/* Lists the partitions that have no committed offset (theirs is negative), each with `ask` as its offset. */
static rd_kafka_topic_partition_list_t *list_new(const rd_kafka_topic_partition_list_t *all, int64_t ask)
{
    rd_kafka_topic_partition_list_t *list = rd_kafka_topic_partition_list_new(all->cnt);
    int i;

    for (i = 0; i < all->cnt; i++)
        if (all->elems[i].offset < 0)
            rd_kafka_topic_partition_list_add(list, all->elems[i].topic, all->elems[i].partition)->offset = ask;
    return list;
}

static rd_kafka_resp_err_t first_error(rd_kafka_resp_err_t err, const rd_kafka_topic_partition_list_t *list)
{
    for (int i = 0; !err && i < list->cnt; i++)
        err = list->elems[i].err;
    return err;
}

static void warn_once(lii_kafka *k, rd_kafka_resp_err_t err)
{
    if (err != k->start_offset.reported)
        lii_kafka_report(k->host, LI_SOURCE_WARNING, NULL, 0,
                         "cannot look up the starting offsets of %s, and keeps trying: %s", k->subscription.label,
                         rd_kafka_err2str(err));
    k->start_offset.reported = err;
}

/* Replaces each time in the list with the offset of the first record that is at least as late, or with a negative one.
 * The request may wait behind a slow fetch of other partitions, so only the end of the search ends the wait. */
static rd_kafka_resp_err_t ask(lii_kafka *k, rd_kafka_topic_partition_list_t *list)
{
    lii_kafka_lookup **lookups = &k->consumer->start_lookups;
    rd_kafka_topic_partition_list_t *result;
    rd_kafka_resp_err_t err;

    if (list->cnt == 0)
        return RD_KAFKA_RESP_ERR_NO_ERROR;
    lii_kafka_lookups_forget(lookups);
    while ((result = lii_kafka_look_up(k->consumer, lookups, list, ASK_MS)) == NULL) {
        if (atomic_load(&k->start_offset.is_ended))
            return RD_KAFKA_RESP_ERR__TIMED_OUT;
        warn_once(k, RD_KAFKA_RESP_ERR__TIMED_OUT);
    }
    for (int i = 0; i < list->cnt; i++)
        list->elems[i].offset = result->elems[i].offset;
    err = first_error(RD_KAFKA_RESP_ERR_NO_ERROR, result);
    rd_kafka_topic_partition_list_destroy(result);
    return err;
}

/* Asks a broker for the number of partitions of a topic. */
static rd_kafka_resp_err_t count(const lii_kafka *k, const char *name, int32_t *n)
{
    rd_kafka_topic_t *topic = rd_kafka_topic_new(k->client, name, NULL);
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

/* A mapping commits the start of every partition, and Kafka adds partitions at the end. If exactly the first partitions have
 * commits, the others were therefore added since. Returns the number of old ones in that case, and otherwise 0. */
static int32_t count_known(const rd_kafka_topic_partition_list_t *all)
{
    int32_t n = 0;

    for (int i = 0; i < all->cnt; i++)
        if (all->elems[i].offset >= 0 && all->elems[i].partition >= n)
            n = all->elems[i].partition + 1;
    for (int i = 0; i < all->cnt; i++)
        if (all->elems[i].offset < 0 && all->elems[i].partition < n)
            return 0;
    return n;
}

/* A partition that was added after the mapping began is read from its first record. Otherwise the records that arrived
 * before the group noticed the partition would be skipped. */
static void start_new_partitions(const lii_kafka_topic *topic, rd_kafka_topic_partition_list_t *all)
{
    int i;

    for (i = 0; i < all->cnt; i++)
        if (all->elems[i].offset < 0 && all->elems[i].partition >= topic->n_old)
            all->elems[i].offset = 0;
}

/* A record that is dated in the future says nothing about when it arrived, and hides all later ones from the search. */
static int64_t choose(const lii_kafka *k, const rd_kafka_topic_partition_t *found, int64_t future, int64_t end)
{
    if (found->offset < 0 || found->offset >= end)
        return end;
    if (!k->is_from_latest || found->offset != future)
        return found->offset;
    lii_kafka_report(
        k->host, LI_SOURCE_WARNING, NULL, 0,
        "%s-%d starts at its current end, offset %lld, because the record at offset %lld is dated in the future; check the producer's clock",
        found->topic, found->partition, (long long)end, (long long)future);
    return end;
}

/* The ends are asked for first, so that a record which arrives between the requests is not skipped. */
static rd_kafka_resp_err_t search_by_time(lii_kafka *k, rd_kafka_topic_partition_list_t *all)
{
    const li_source_position *from = k->host->from;
    uint64_t time_ms = from->kind == LI_POSITION_TIME ? from->time_ms : k->latest_ms;
    rd_kafka_topic_partition_list_t *ends = list_new(all, RD_KAFKA_OFFSET_END);
    rd_kafka_topic_partition_list_t *found = list_new(all, (int64_t)time_ms);
    rd_kafka_topic_partition_list_t *future = list_new(all, (int64_t)time(NULL) * 1000 + CLOCK_SKEW_MS);
    rd_kafka_resp_err_t err = ask(k, ends);
    int at = 0;

    if (!err)
        err = ask(k, found);
    if (!err)
        err = ask(k, future);
    for (int i = 0; !err && i < all->cnt; i++) {
        if (all->elems[i].offset >= 0)
            continue;
        all->elems[i].offset = choose(k, &found->elems[at], future->elems[at].offset, ends->elems[at].offset);
        at++;
    }
    rd_kafka_topic_partition_list_destroy(ends);
    rd_kafka_topic_partition_list_destroy(found);
    rd_kafka_topic_partition_list_destroy(future);
    return err;
}

/* The partitions are of one topic, and have the group's offsets. TRIM_HORIZON is left to librdkafka's auto.offset.reset. */
static rd_kafka_resp_err_t find_in_topic(lii_kafka *k, rd_kafka_topic_partition_list_t *partitions)
{
    lii_kafka_topic *topic = lii_kafka_topic_named(&k->subscription, partitions->elems[0].topic);
    rd_kafka_resp_err_t err = RD_KAFKA_RESP_ERR_NO_ERROR;

    if (k->host->from->kind == LI_POSITION_TRIM_HORIZON && !k->is_from_latest)
        return RD_KAFKA_RESP_ERR_NO_ERROR;
    if (topic->n_old == 0)
        topic->n_old = count_known(partitions);
    if (topic->n_old == 0)
        err = count(k, topic->name, &topic->n_old);
    if (err)
        return err;
    start_new_partitions(topic, partitions);
    return search_by_time(k, partitions);
}

/* Returns a view of one topic's partitions in a sorted list. */
static rd_kafka_topic_partition_list_t topic_at(const rd_kafka_topic_partition_list_t *all, int first)
{
    rd_kafka_topic_partition_list_t view = { .cnt = 1, .elems = all->elems + first };

    while (first + view.cnt < all->cnt && strcmp(view.elems[view.cnt].topic, view.elems[0].topic) == 0)
        view.cnt++;
    return view;
}

/* A topic of a list that has been deleted or forbidden since its assignment is left to librdkafka, which skips nothing. */
static rd_kafka_resp_err_t find(lii_kafka *k)
{
    lii_kafka_start_offset *p = &k->start_offset;
    rd_kafka_resp_err_t err = rd_kafka_committed(k->client, p->committed, ASK_MS);
    int first = 0;

    if (err)
        return err;
    for (int i = 0; i < p->committed->cnt; i++)
        p->partitions->elems[i].offset = p->committed->elems[i].offset;
    while (first < p->partitions->cnt) {
        rd_kafka_topic_partition_list_t committed = topic_at(p->committed, first);
        rd_kafka_topic_partition_list_t partitions = topic_at(p->partitions, first);

        err = first_error(RD_KAFKA_RESP_ERR_NO_ERROR, &committed);
        if (!err)
            err = find_in_topic(k, &partitions);
        if (err && !lii_kafka_spares_other_topics(k, err))
            return err;
        first += partitions.cnt;
    }
    return RD_KAFKA_RESP_ERR_NO_ERROR;
}

static void *find_offsets(void *user)
{
    static const struct timespec pause = { 0, AGAIN_NS };
    rd_kafka_resp_err_t err;
    lii_kafka *k = user;

    while ((err = find(k)) != RD_KAFKA_RESP_ERR_NO_ERROR) {
        if (atomic_load(&k->start_offset.is_ended))
            return NULL;
        warn_once(k, err);
        nanosleep(&pause, NULL);
    }
    atomic_store(&k->start_offset.is_done, 1);
    k->host->post_event(k->host->host, LI_SOURCE_LANES, NULL, 0);
    return NULL;
}

void lii_kafka_start_offset_begin(lii_kafka *k, const rd_kafka_topic_partition_list_t *partitions)
{
    lii_kafka_start_offset *p = &k->start_offset;

    p->partitions = rd_kafka_topic_partition_list_copy(partitions);
    rd_kafka_topic_partition_list_sort(p->partitions, NULL, NULL);
    p->committed = rd_kafka_topic_partition_list_copy(p->partitions);
    p->reported = RD_KAFKA_RESP_ERR_NO_ERROR;
    atomic_store(&p->is_done, 0);
    atomic_store(&p->is_ended, 0);
}

/* If the thread cannot be started, the next call tries again. */
int lii_kafka_start_offset_poll(lii_kafka *k)
{
    lii_kafka_start_offset *p = &k->start_offset;

    if (!p->partitions)
        return 0;
    if (!p->is_running && !atomic_load(&p->is_ended))
        p->is_running = lii_spawn(&p->thread, find_offsets, k) == 0;
    return atomic_load(&p->is_done);
}

void lii_kafka_start_offset_stop(lii_kafka *k)
{
    lii_kafka_start_offset *p = &k->start_offset;

    atomic_store(&p->is_ended, 1);
    if (p->is_running)
        pthread_join(p->thread, NULL);
    p->is_running = 0;
}

void lii_kafka_start_offset_end(lii_kafka *k)
{
    lii_kafka_start_offset *p = &k->start_offset;

    if (!p->partitions)
        return;
    lii_kafka_start_offset_stop(k);
    rd_kafka_topic_partition_list_destroy(p->partitions);
    rd_kafka_topic_partition_list_destroy(p->committed);
    p->partitions = NULL;
    p->committed = NULL;
}
