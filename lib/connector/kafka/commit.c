/* commit.c - commits the offsets of finished records (ESM-144, 291, 296). source.c and group.c call it.
 *
 * No commit is sent while the consumer joins its group. It would wait behind the JoinGroup request, and then be refused for
 * its old generation. Before 2.10, librdkafka then gives up all partitions, whose last records run again.
 *
 * librdkafka has no event for the start of a cooperative rebalance. An interceptor sees the JoinGroup, but only once it is sent,
 * which is too late for those versions. Their debug log tells of the decision to join, so it is turned on and read here.
 * A commit must not race with that decision either. It therefore also waits at the two points where librdkafka takes it: after
 * a revocation (group.c), and for a moment after the response to each heartbeat. */
#include <stdio.h>

#include "base/invariant.h"
#include "connector/kafka/kafka.h"

enum { API_JOIN_GROUP = 11, API_HEARTBEAT = 12, API_GROUP_HEARTBEAT = 68 }; /* request keys of Kafka's protocol */
enum { COMMIT_EVERY_MS = 20, RETRY_MS = 250, LATE_MS = 1000 };

static const char interceptor[] = "lambdainvoke";

/* ---- when a commit is safe */

void lii_kafka_set_joining(lii_kafka_client *c, int is_joining)
{
    pthread_mutex_lock(&c->lock);
    c->is_joining = is_joining;
    pthread_mutex_unlock(&c->lock);
}

int lii_kafka_is_joining(lii_kafka_client *c)
{
    int is_joining;

    pthread_mutex_lock(&c->lock);
    is_joining = c->is_joining;
    pthread_mutex_unlock(&c->lock);
    return is_joining;
}

static rd_kafka_resp_err_t on_request(rd_kafka_t *handle, int fd, const char *broker, int32_t broker_id, int16_t key,
                                      int16_t version, int32_t id, size_t size, void *consumer)
{
    (void)handle;
    (void)fd;
    (void)broker;
    (void)broker_id;
    (void)version;
    (void)id;
    (void)size;
    if (key == API_JOIN_GROUP)
        lii_kafka_set_joining(consumer, 1);
    return RD_KAFKA_RESP_ERR_NO_ERROR;
}

static rd_kafka_resp_err_t on_response(rd_kafka_t *handle, int fd, const char *broker, int32_t broker_id, int16_t key,
                                       int16_t version, int32_t id, size_t size, int64_t rtt, rd_kafka_resp_err_t err,
                                       void *consumer)
{
    lii_kafka_client *c = consumer;

    (void)handle;
    (void)fd;
    (void)broker;
    (void)broker_id;
    (void)version;
    (void)id;
    (void)size;
    (void)rtt;
    if (key == API_GROUP_HEARTBEAT && !err) /* with group.protocol=consumer, an empty assignment has no event */
        lii_kafka_set_joining(c, 0);
    if (key == API_HEARTBEAT) {
        pthread_mutex_lock(&c->lock);
        c->heartbeat_ms = lii_kafka_real_ms();
        pthread_mutex_unlock(&c->lock);
    }
    return RD_KAFKA_RESP_ERR_NO_ERROR;
}

/* NOLINTNEXTLINE(readability-non-const-parameter): librdkafka sets the type */
static rd_kafka_resp_err_t on_new(rd_kafka_t *handle, const rd_kafka_conf_t *conf, void *consumer, char *why,
                                  size_t size)
{
    (void)conf;
    (void)why;
    (void)size;
    rd_kafka_interceptor_add_on_request_sent(handle, interceptor, on_request, consumer);
    return rd_kafka_interceptor_add_on_response_received(handle, interceptor, on_response, consumer);
}

void lii_kafka_commit_see_line(lii_kafka_client *c, const char *facility, const char *text)
{
    if (strcmp(facility, "CGRPJOINSTATE") == 0 && strstr(text, "steady -> init") && lii_kafka_is_older_than(2, 10, 0))
        lii_kafka_set_joining(c, 1);
}

void lii_kafka_commit_attach(lii_kafka_client *c, rd_kafka_conf_t *conf)
{
    char wanted[500] = "";
    char debug[sizeof wanted + sizeof "cgrp,"];
    size_t size = sizeof wanted;

    rd_kafka_conf_interceptor_add_on_new(conf, interceptor, on_new, c);
    if (!lii_kafka_is_older_than(2, 10, 0))
        return;
    rd_kafka_conf_get(conf, "debug", wanted, &size);
    snprintf(debug, sizeof debug, "cgrp%s%s", wanted[0] ? "," : "", wanted);
    lii_kafka_set(conf, "debug", debug, NULL);
}

/* ---- results */

/* The list is sorted. */
static int has_several_topics(const rd_kafka_topic_partition_list_t *list)
{
    return list && list->cnt > 1 && strcmp(list->elems[0].topic, list->elems[list->cnt - 1].topic) != 0;
}

/* A lane that its topic refuses is paused alone. Other lanes may have waited for its marks. */
static void note_refusal(const lii_kafka *k, lii_kafka_lane *lane, rd_kafka_resp_err_t err)
{
    if (lane->finished < 0 || (err && !lii_kafka_spares_other_topics(k, err)))
        return;
    if (err != lane->refusal)
        k->host->post_event(k->host->host, LI_SOURCE_READY, NULL, 0);
    lane->refusal = err;
    lane->is_retry_due = 0;
}

void lii_kafka_commit_retry_refused(lii_kafka *k)
{
    for (lii_kafka_lane *lane = k->lanes; lane; lane = lane->next)
        lane->is_retry_due = 1;
}

/* librdkafka copies the error of one partition to all others, so only separate requests show which topic refuses. */
static void take_result(lii_kafka *k, rd_kafka_event_t *event)
{
    const rd_kafka_topic_partition_list_t *list = rd_kafka_event_topic_partition_list(event);
    rd_kafka_resp_err_t err = rd_kafka_event_error(event);
    int is_refusal = lii_kafka_spares_other_topics(k, err);
    int is_ambiguous = is_refusal && has_several_topics(list);
    int is_reported = 0;

    k->n_committing--;
    k->commit_err = err;
    if (is_ambiguous) {
        k->splits_commit = 1;
    } else if (!err || is_refusal) {
        k->unconfirmed_ms = 0;
        lii_owed_clear(&k->commit_owed);
    }
    for (int i = 0; list && i < list->cnt; i++) {
        const rd_kafka_topic_partition_t *one = &list->elems[i];
        lii_kafka_lane *lane = lii_kafka_lane_for(k, one);
        rd_kafka_resp_err_t own = one->err ? one->err : err;

        if (lane)
            lane->n_committing = k->n_committing > 0 ? lane->n_committing - 1 : 0;
        if (is_ambiguous)
            continue;
        if (lane) {
            lii_kafka_progress_committed(k, lane, own);
            note_refusal(k, lane, own);
        }
        if (lane && !own)
            lane->committed = one->offset;
        if (!own || is_reported)
            continue;
        lii_kafka_report(k->host, LI_SOURCE_COMMIT_FAILED, lane, 0, "offset %lld: %s", (long long)one->offset,
                         rd_kafka_err2str(own));
        is_reported = 1;
    }
}

void lii_kafka_take_commits(lii_kafka *k)
{
    rd_kafka_event_t *event;

    while (k->n_committing > 0 && (event = rd_kafka_queue_poll(k->commits, 0)) != NULL) {
        if (rd_kafka_event_type(event) == RD_KAFKA_EVENT_OFFSET_COMMIT)
            take_result(k, event);
        rd_kafka_event_destroy(event);
    }
}

/* ---- committing */

static int is_uncommitted(const lii_kafka *k, const lii_kafka_lane *lane)
{
    if (lane->finished < 0 || lane->progress.inherited)
        return 0;
    if (lane->refusal)
        return lane->is_retry_due;
    return lane->finished != lane->committed || lii_kafka_progress_is_unstored(k, lane);
}

int lii_kafka_has_uncommitted(const lii_kafka *k)
{
    for (const lii_kafka_lane *lane = k->lanes; lane; lane = lane->next)
        if (is_uncommitted(k, lane))
            return 1;
    return 0;
}

static int are_commits_stuck(const lii_kafka *k)
{
    int is_late = k->unconfirmed_ms != 0 && lii_kafka_real_ms() - k->unconfirmed_ms >= LATE_MS;

    return is_late || lii_kafka_is_joining(k->consumer);
}

/* A join or an outage can outlast the session, and all that was handled meanwhile would then run again. */
int lii_kafka_commit_holds(lii_kafka *k, const lii_kafka_lane *lane)
{
    if (lane->refusal)
        return 1;
    if (!is_uncommitted(k, lane) || !are_commits_stuck(k))
        return 0;
    k->has_held_lane = 1;
    return 1;
}

static void wake_held_lanes(lii_kafka *k)
{
    if (!k->has_held_lane || (are_commits_stuck(k) && lii_kafka_has_uncommitted(k)))
        return;
    k->has_held_lane = 0;
    k->host->post_event(k->host->host, LI_SOURCE_READY, NULL, 0);
}

/* Frees the list, which may be NULL. */
static void send_commit(lii_kafka *k, rd_kafka_topic_partition_list_t *list)
{
    if (!list)
        return;
    if (rd_kafka_commit_queue(k->client, list, k->commits, NULL, NULL) == RD_KAFKA_RESP_ERR_NO_ERROR) {
        k->n_committing++;
        for (int i = 0; i < list->cnt; i++)
            lii_kafka_lane_for(k, &list->elems[i])->n_committing++;
    }
    if (k->unconfirmed_ms == 0)
        k->unconfirmed_ms = lii_kafka_real_ms();
    rd_kafka_topic_partition_list_destroy(list);
}

/* All lanes share a request, but a topic that may refuse it gets its own. */
void lii_kafka_commit_now(lii_kafka *k)
{
    rd_kafka_topic_partition_list_t *list = NULL;
    const lii_kafka_lane *previous = NULL;

    for (lii_kafka_lane *lane = k->lanes; lane; lane = lane->next) {
        int begins_topic = previous && previous->topic != lane->topic;
        rd_kafka_topic_partition_t *commit;

        if (!is_uncommitted(k, lane))
            continue;
        if (begins_topic && (k->splits_commit || previous->refusal || lane->refusal)) {
            send_commit(k, list);
            list = NULL;
        }
        if (!list)
            list = rd_kafka_topic_partition_list_new(1);
        commit = rd_kafka_topic_partition_list_add(list, lane->topic->name, lane->partition);
        LII_ASSERT(!lane->first || lane->finished <= lane->first->resume_at); /* no unfinished record is skipped */
        commit->offset = lane->finished;
        lii_kafka_progress_write(k, lane, commit);
        lii_kafka_topic_id_write(k, lane, commit);
        previous = lane;
    }
    send_commit(k, list);
    k->splits_commit = 0;
    k->is_urgent = 0;
    k->last_commit_ms = k->host->now_ms(k->host->host);
}

/* The lock keeps a heartbeat's response from overtaking the commit. */
int lii_kafka_commit_if_safe(lii_kafka *k)
{
    lii_kafka_client *c = k->consumer;
    int is_safe;

    pthread_mutex_lock(&c->lock);
    is_safe = !c->is_joining && lii_kafka_real_ms() >= c->heartbeat_ms + k->quiet_ms;
    if (is_safe)
        lii_kafka_commit_now(k);
    pthread_mutex_unlock(&c->lock);
    return is_safe;
}

/* The group's offset is missing or wrong, the engine has stopped the lane, or its records wait for the commit. */
static int is_lane_urgent(const lii_kafka *k, const lii_kafka_lane *lane)
{
    if (!is_uncommitted(k, lane))
        return 0;
    return lane->committed < 0 || !lane->is_given || lane->refusal || lii_kafka_progress_is_awaited(k, lane);
}

/* How long the next commit waits after the last. A failed commit is repeated early, because it soon pauses reading. */
static uint64_t current_interval_ms(const lii_kafka *k)
{
    if (k->interval_ms <= COMMIT_EVERY_MS || k->is_urgent || k->splits_commit)
        return 0;
    if (k->unconfirmed_ms != 0)
        return k->interval_ms < RETRY_MS ? k->interval_ms : RETRY_MS;
    if (k->is_held || k->leaving)
        return 0;
    if (k->metadata && atomic_load(&k->consumer->metadata) == LII_METADATA_UNTRIED)
        return 0; /* each attempt to read it back needs a commit */
    for (const lii_kafka_lane *lane = k->lanes; lane; lane = lane->next)
        if (is_lane_urgent(k, lane))
            return 0;
    return k->interval_ms;
}

/* Returns when to try again, or 0 if it has committed. A time that is too far ahead means that the clock was set back. */
static uint64_t commit_if_due(lii_kafka *k, uint64_t now_ms)
{
    uint64_t due_ms;

    if (now_ms < k->next_commit_ms && k->next_commit_ms <= now_ms + COMMIT_EVERY_MS)
        return k->next_commit_ms;
    due_ms = k->last_commit_ms + current_interval_ms(k);
    if (due_ms <= now_ms || k->last_commit_ms > now_ms) {
        k->next_commit_ms = now_ms + COMMIT_EVERY_MS;
        return lii_kafka_commit_if_safe(k) ? 0 : k->next_commit_ms;
    }
    for (lii_kafka_lane *lane = k->lanes; lane; lane = lane->next)
        if (lii_kafka_progress_measure(k, lane))
            k->next_commit_ms = now_ms + COMMIT_EVERY_MS;
    return due_ms;
}

/* A commit costs the broker more than a hundred records do, so only one is under way, and at most one begins in
 * COMMIT_EVERY_MS. */
void lii_kafka_commit_soon(lii_kafka *k)
{
    uint64_t again_ms;

    atomic_store(&k->is_behind, 1);
    lii_kafka_take_commits(k);
    wake_held_lanes(k);
    if (k->n_committing > 0)
        return;
    atomic_store(&k->is_behind, !lii_kafka_has_stored_marks(k));
    if (!lii_kafka_has_uncommitted(k) || lii_kafka_is_joining(k->consumer))
        return;
    again_ms = commit_if_due(k, k->host->now_ms(k->host->host));
    if (again_ms != 0 && again_ms != k->asked_ms)
        k->host->post_event(k->host->host, LI_SOURCE_LANES, NULL, again_ms);
    k->asked_ms = again_ms;
}
