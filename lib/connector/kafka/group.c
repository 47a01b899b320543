/* group.c - the mapping as a member of its consumer group: it joins, answers rebalances and leaves (ESM-290..293). renew.c and
 * source.c call it. librdkafka waits for the answer to each rebalance event, and the whole group waits with it, so every path
 * here must give one. */
#include <stdio.h>
#include <time.h>

#include "base/error.h"
#include "connector/kafka/login.h"

enum { CLOSE_MS = 5000, CLOSE_UNREACHABLE_MS = 500, STOP_GRACE_MS = 5000, LAST_COMMITS = 3, INSTANCE_ID_SIZE = 256 };

/* ---- partitions */

/* librdkafka calls this on one of its threads and with one of its locks held, so it must not call librdkafka. */
static void on_news(rd_kafka_t *client, void *user)
{
    const lii_kafka *k = user;

    (void)client;
    k->host->post_event(k->host->host, LI_SOURCE_LANES, NULL, 0);
}

static void on_committed(rd_kafka_t *client, void *user)
{
    const lii_kafka *k = user;

    if (atomic_load(&k->is_behind))
        on_news(client, user);
}

static void on_records(rd_kafka_t *client, void *user)
{
    const lii_kafka *k = user;

    (void)client;
    k->host->post_event(k->host->host, LI_SOURCE_READY, NULL, 0);
}

/* Returns 0 when out of memory. */
static int grow_index(lii_kafka *k, lii_kafka_topic *topic, size_t n)
{
    lii_kafka_lane **index = lii_calloc(&k->allocator, n, sizeof(lii_kafka_lane *));

    if (!index)
        return 0;
    for (size_t i = 0; i < topic->n_partitions; i++)
        index[i] = topic->by_partition[i];
    lii_free(&k->allocator, topic->by_partition);
    topic->by_partition = index;
    topic->n_partitions = n;
    return 1;
}

/* Adds a lane that is not assigned yet, unless the partition has one. Returns 0 when out of memory. */
static int add_lane(lii_kafka *k, lii_kafka_topic *topic, int32_t partition)
{
    lii_kafka_lane *lane;

    if (lii_kafka_lane_at(topic, partition))
        return 1;
    if ((size_t)partition >= topic->n_partitions && !grow_index(k, topic, 2 * (size_t)partition + 1))
        return 0;
    lane = lii_calloc(&k->allocator, 1, sizeof *lane);
    if (!lane)
        return 0;
    lane->topic = topic;
    lane->partition = partition;
    lane->finished = -1;
    lane->until_ms = UINT64_MAX;
    snprintf(lane->id, sizeof lane->id, "%s-%d", topic->name, partition);
    lane->next = k->lanes;
    k->lanes = lane;
    topic->by_partition[partition] = lane;
    return 1;
}

static void sort_lanes(lii_kafka *k)
{
    lii_kafka_lane **link = &k->lanes;

    for (size_t t = 0; t < k->subscription.n; t++) {
        const lii_kafka_topic *topic = &k->subscription.topics[t];

        for (size_t i = 0; i < topic->n_partitions; i++) {
            *link = topic->by_partition[i];
            if (*link)
                link = &(*link)->next;
        }
    }
    *link = NULL;
}

/* It may change the offset of found, at which librdkafka begins. */
static void open_lane(lii_kafka *k, rd_kafka_topic_partition_t *found, const rd_kafka_topic_partition_t *committed)
{
    lii_kafka_lane *lane = lii_kafka_lane_for(k, found);
    int is_recreated = lii_kafka_topic_id_inherit(k, lane, committed);
    rd_kafka_queue_t *own = rd_kafka_queue_get_partition(k->client, lane->topic->name, lane->partition);

    lii_kafka_buffer_clear(k, lane);
    if (is_recreated)
        found->offset = 0;
    lane->expected = found->offset < 0 ? -1 : found->offset;
    lane->finished = lane->expected;
    lane->committed = committed->offset < 0 ? -1 : committed->offset;
    lii_kafka_resume_begin(k, lane, committed);
    if (is_recreated)
        lii_kafka_resume_end(k, lane);
    lane->end = -1;
    lii_owed_clear(&lane->owed);
    lane->last_timestamp = INT64_MIN;
    lane->until_ms = 0;
    lane->is_given = 0;
    if (!own)
        return;
    rd_kafka_queue_forward(own, k->buffer.queue);
    if (!lane->is_queue_kept && lii_buf_add(&k->consumer->partition_queues, &own, sizeof(rd_kafka_queue_t *)) == LI_OK)
        lane->is_queue_kept = 1;
    else
        rd_kafka_queue_destroy(own);
}

static void free_lanes(lii_kafka *k)
{
    while (k->lanes) {
        lii_kafka_lane *lane = k->lanes;

        k->lanes = lane->next;
        lii_kafka_buffer_clear(k, lane);
        lii_free(&k->allocator, lane);
    }
    for (size_t i = 0; i < k->subscription.n; i++) {
        lii_kafka_topic *topic = &k->subscription.topics[i];

        lii_free(&k->allocator, topic->by_partition);
        topic->by_partition = NULL;
        topic->n_partitions = 0;
    }
    lii_kafka_lag_follow(k);
}

/* Whether the group uses eager rebalancing, which revokes all partitions at once. It does if other members do not
 * support the cooperative protocol. */
static int is_eager(const lii_kafka *k)
{
    const char *protocol = rd_kafka_rebalance_protocol(k->client);

    return protocol && strcmp(protocol, "EAGER") == 0;
}

static void refused(lii_kafka *k, rd_kafka_error_t *error)
{
    if (!error)
        return;
    lii_kafka_trouble(k, rd_kafka_error_code(error), rd_kafka_error_string(error));
    rd_kafka_error_destroy(error);
}

/* This is the last chance to commit before the second round of a cooperative rebalance. */
static void assign(lii_kafka *k, const rd_kafka_topic_partition_list_t *partitions)
{
    lii_kafka_commit_now(k);
    lii_kafka_set_joining(k->consumer, k->will_rejoin);
    k->will_rejoin = 0;
    if (is_eager(k))
        rd_kafka_assign(k->client, partitions);
    else
        refused(k, rd_kafka_incremental_assign(k->client, partitions));
}

/* When memory runs out, the next tick tries again. */
static void assign_found(lii_kafka *k)
{
    const rd_kafka_topic_partition_list_t *found = k->start_offset.partitions;

    for (int i = 0; i < found->cnt; i++) {
        lii_kafka_topic *topic = lii_kafka_topic_named(&k->subscription, found->elems[i].topic);

        if (!add_lane(k, topic, found->elems[i].partition))
            return;
    }
    sort_lanes(k);
    lii_kafka_take_commits(k);
    for (int i = 0; i < found->cnt; i++)
        open_lane(k, &found->elems[i], &k->start_offset.committed->elems[i]);
    assign(k, found);
    lii_kafka_start_offset_end(k);
    lii_kafka_lag_follow(k);
}

/* librdkafka hands the partitions over only after the commit has its response. It then joins again, but need not if it
 * has lost only those of a deleted topic. */
static void unassign(lii_kafka *k)
{
    int has_lost_a_topic = rd_kafka_assignment_lost(k->client) && (size_t)k->leaving->cnt < k->n_owned &&
                           k->subscription.n > 1;

    lii_kafka_commit_retry_refused(k);
    lii_kafka_commit_now(k);
    for (lii_kafka_lane *lane = k->lanes; lane; lane = lane->next) {
        if (!lane->until_ms)
            continue;
        lii_kafka_buffer_clear(k, lane);
        lane->is_given = 0;
    }
    lii_kafka_set_joining(k->consumer, k->is_classic && !has_lost_a_topic);
    if (is_eager(k))
        rd_kafka_assign(k->client, NULL);
    else
        refused(k, rd_kafka_incremental_unassign(k->client, k->leaving));
    rd_kafka_topic_partition_list_destroy(k->leaving);
    k->leaving = NULL;
    lii_kafka_lag_follow(k);
}

static int awaits_stop(const lii_kafka_lane *lane, uint64_t now_ms)
{
    int is_overdue = now_ms > lane->until_ms && now_ms - lane->until_ms > STOP_GRACE_MS;

    return lane->until_ms && lane->is_given && !is_overdue;
}

/* A revocation is answered when the engine has stopped all of its lanes, or has missed the deadline for that. */
static void answer_group(lii_kafka *k)
{
    uint64_t now_ms = k->host->now_ms(k->host->host);

    if (!k->leaving)
        return;
    for (const lii_kafka_lane *lane = k->lanes; lane && !k->is_closing; lane = lane->next)
        if (awaits_stop(lane, now_ms))
            return;
    unassign(k);
}

static void post_revocation(const lii_kafka *k, const lii_kafka_lane *lane, uint64_t deadline_ms)
{
    li_source_lane of = { .size = sizeof of, .id = lii_slice(lane->id, LI_Z) };

    if (lane->is_given)
        k->host->post_event(k->host->host, LI_SOURCE_REVOKE, &of, deadline_ms);
}

/* A silent cluster lets the session expire before the lane is overdue, which must not postpone the health check.
 * The earliest deadline of the lost lanes therefore applies to the rebalance. */
static void lose_lane(lii_kafka *k, lii_kafka_lane *lane)
{
    uint64_t deadline_ns = lane->owed.deadline_ns;
    int is_earlier = deadline_ns != 0 && deadline_ns < k->rejoin_owed.deadline_ns;

    if (k->rejoin_owed.deadline_ns == 0 || is_earlier)
        k->rejoin_owed = lane->owed;
    lii_kafka_buffer_clear(k, lane);
}

static void revoke(lii_kafka *k, const rd_kafka_topic_partition_list_t *partitions)
{
    int is_lost = rd_kafka_assignment_lost(k->client);
    uint64_t until_ms = k->host->now_ms(k->host->host) + k->leave_ms;

    if (k->leaving)
        rd_kafka_topic_partition_list_destroy(k->leaving);
    k->leaving = rd_kafka_topic_partition_list_copy(partitions);
    k->will_rejoin = k->is_classic && !is_lost && !is_eager(k);
    for (int i = 0; i < partitions->cnt; i++) {
        lii_kafka_lane *lane = lii_kafka_lane_for(k, &partitions->elems[i]);

        if (!lane)
            continue;
        if (is_lost)
            lose_lane(k, lane);
        lane->until_ms = until_ms;
        post_revocation(k, lane, is_lost ? 0 : until_ms);
    }
    answer_group(k);
}

void lii_kafka_revoke_all(lii_kafka *k)
{
    for (lii_kafka_lane *lane = k->lanes; lane; lane = lane->next) {
        lane->until_ms = UINT64_MAX;
        post_revocation(k, lane, 0);
    }
}

void lii_kafka_left(lii_kafka *k, lii_kafka_lane *lane)
{
    lane->is_given = 0;
    answer_group(k);
}

/* ---- librdkafka's events */

/* A static member gets its old partitions back without a rebalance, even if its one topic has changed. */
static rd_kafka_topic_partition_list_t *list_subscribed(const lii_kafka *k, const rd_kafka_topic_partition_list_t *all)
{
    rd_kafka_topic_partition_list_t *list = all ? rd_kafka_topic_partition_list_copy(all)
                                                : rd_kafka_topic_partition_list_new(0);

    for (int i = list->cnt - 1; i >= 0; i--) {
        const rd_kafka_topic_partition_t *one = &list->elems[i];

        if (lii_kafka_topic_named(&k->subscription, one->topic))
            continue;
        lii_kafka_report(
            k->host, LI_SOURCE_WARNING, NULL, 0,
            "the group has assigned %s-%d, whose topic this consumer does not read; change group.instance.id together with the topic",
            one->topic, one->partition);
        rd_kafka_topic_partition_list_del_by_idx(list, i);
    }
    return list;
}

static void begin_assignment(lii_kafka *k, const rd_kafka_topic_partition_list_t *partitions)
{
    lii_kafka_topic_ids_refresh(k);
    lii_kafka_start_offset_begin(k, partitions);
}

static void rebalance(lii_kafka *k, rd_kafka_event_t *event)
{
    rd_kafka_topic_partition_list_t *partitions = list_subscribed(k, rd_kafka_event_topic_partition_list(event));
    rd_kafka_resp_err_t err = rd_kafka_event_error(event);
    int was_outside = k->is_troubled == RD_KAFKA_RESP_ERR__MAX_POLL_EXCEEDED ||
                      k->is_troubled == RD_KAFKA_RESP_ERR__FATAL || lii_kafka_is_unreachable(k);

    lii_kafka_start_offset_end(k);
    lii_kafka_set_joining(k->consumer, 0);
    if (err == RD_KAFKA_RESP_ERR__ASSIGN_PARTITIONS && (partitions->cnt > 0 || was_outside))
        lii_kafka_trouble(k, RD_KAFKA_RESP_ERR_NO_ERROR, NULL);
    if (err == RD_KAFKA_RESP_ERR__REVOKE_PARTITIONS)
        revoke(k, partitions);
    else if (err != RD_KAFKA_RESP_ERR__ASSIGN_PARTITIONS)
        rd_kafka_assign(k->client, NULL);
    else if (partitions->cnt == 0 || k->is_closing)
        assign(k, partitions);
    else
        begin_assignment(k, partitions);
    rd_kafka_topic_partition_list_destroy(partitions);
}

static void take_news(lii_kafka *k, rd_kafka_event_t *event)
{
    const rd_kafka_message_t *message;

    switch (rd_kafka_event_type(event)) {
    case RD_KAFKA_EVENT_REBALANCE:
        rebalance(k, event);
        break;
    case RD_KAFKA_EVENT_ERROR:
        if (rd_kafka_event_error(event) != RD_KAFKA_RESP_ERR__PARTITION_EOF)
            lii_kafka_trouble(k, rd_kafka_event_error(event), rd_kafka_event_error_string(event));
        break;
    case RD_KAFKA_EVENT_FETCH: /* on this queue, a message is an error of a topic, not a record */
        while ((message = rd_kafka_event_message_next(event)) != NULL)
            lii_kafka_trouble(k, message->err, rd_kafka_message_errstr(message));
        break;
    case RD_KAFKA_EVENT_STATS:
        if (lii_kafka_is_unreachable(k) && strstr(rd_kafka_event_stats(event), "\"state\":\"UP\""))
            lii_kafka_trouble(k, RD_KAFKA_RESP_ERR_NO_ERROR, NULL); /* a broker is up, even if no record arrives */
        break;
    default:
        break;
    }
}

static void take_all_news(lii_kafka *k)
{
    rd_kafka_event_t *event;

    while ((event = rd_kafka_queue_poll(k->news, 0)) != NULL) {
        take_news(k, event);
        rd_kafka_event_destroy(event);
    }
}

void lii_kafka_serve(lii_kafka *k)
{
    if (lii_kafka_lag_update(k)) {
        lii_kafka_buffer_review(k);
        lii_kafka_commit_retry_refused(k);
    }
    lii_kafka_topic_ids_check(k);
    take_all_news(k);
    if (lii_kafka_start_offset_poll(k) && !lii_kafka_topic_ids_are_awaited(k))
        assign_found(k);
    answer_group(k);
    lii_kafka_buffer_fill(k, NULL);
    lii_kafka_commit_soon(k);
    lii_kafka_check_health(k);
}

/* ---- joining and leaving */

/* Events name the brokers that were looked up. */
static void show_brokers(lii_kafka *k)
{
    const rd_kafka_conf_t *conf = rd_kafka_conf(k->consumer->handle);
    size_t size = 0;
    char *servers;

    if (strcmp(k->servers, "*") != 0 || rd_kafka_conf_get(conf, "bootstrap.servers", NULL, &size) != RD_KAFKA_CONF_OK)
        return;
    servers = lii_calloc(&k->allocator, 1, size + 1);
    if (!servers)
        return;
    rd_kafka_conf_get(conf, "bootstrap.servers", servers, &size);
    lii_free(&k->allocator, k->servers);
    k->servers = servers;
}

/* The destination kafka://TOPIC gets the same brokers and login as the consumer. */
static void create_producer(lii_kafka *k)
{
    rd_kafka_conf_t *conf = rd_kafka_conf_dup(k->producer_conf);
    lii_kafka_iam iam = { .region = "" };

    if (k->login && lii_kafka_login_apply(k->login, conf, &iam, NULL) != LI_OK)
        rd_kafka_conf_destroy(conf);
    else
        lii_kafka_producer_set(k, lii_kafka_producer_new(conf, &iam, k));
}

/* Kafka would give a static member its old partitions back, so that an added topic stayed unread. Each list is therefore a
 * member of its own. */
static void add_list_to_instance_id(const lii_kafka_subscription *s, rd_kafka_conf_t *conf)
{
    char given[INSTANCE_ID_SIZE] = "";
    char id[INSTANCE_ID_SIZE + sizeof "-01234567"];
    size_t size = sizeof given;
    uint32_t hash = 0;

    rd_kafka_conf_get(conf, "group.instance.id", given, &size);
    if (s->n == 1 || !given[0])
        return;
    for (size_t i = 0; i < s->n; i++)
        hash = lii_metadata_hash(hash, lii_piece(s->topics[i].name, strlen(s->topics[i].name) + 1));
    snprintf(id, sizeof id, "%s-%08x", given, (unsigned)hash);
    lii_kafka_set(conf, "group.instance.id", id, NULL);
}

static li_status create_consumer(lii_kafka *k)
{
    rd_kafka_conf_t *conf = rd_kafka_conf_dup(k->conf);
    lii_kafka_iam iam = { .region = "" };
    li_error err = LI_ERROR_INIT;
    char why[512], text[600];

    if (k->login && lii_kafka_login_apply(k->login, conf, &iam, &err) != LI_OK) {
        snprintf(why, sizeof why, "%s", err.text);
        rd_kafka_conf_destroy(conf);
    } else {
        lii_kafka_set(conf, "group.id", k->group ? k->group : k->host->uuid, NULL);
        add_list_to_instance_id(&k->subscription, conf);
        k->consumer = lii_kafka_client_new(RD_KAFKA_CONSUMER, conf, &iam, k, why, sizeof why);
    }
    if (k->consumer) {
        k->is_result_stale = k->is_troubled != 0;
        if (k->topics)
            create_producer(k);
        show_brokers(k);
        k->client = k->consumer->handle;
        return LI_OK;
    }
    k->is_troubled = RD_KAFKA_RESP_ERR__INVALID_ARG;
    snprintf(text, sizeof text, "PROBLEM: Cannot create the Kafka client: %s", why);
    k->host->state(k->host->host, LI_E_INVALID, "ESM_CONFIG_NOT_VALID", text);
    return LI_E_IO;
}

static rd_kafka_resp_err_t subscribe(const lii_kafka *k)
{
    const lii_kafka_subscription *s = &k->subscription;
    rd_kafka_topic_partition_list_t *topics;
    rd_kafka_resp_err_t err;

    if (s->n > 1) {
        k->consumer->topic_check = lii_kafka_topic_check_new(s);
        if (!k->consumer->topic_check)
            return RD_KAFKA_RESP_ERR__CRIT_SYS_RESOURCE;
    }
    topics = rd_kafka_topic_partition_list_new((int)s->n);
    for (size_t i = 0; i < s->n; i++)
        rd_kafka_topic_partition_list_add(topics, s->topics[i].name, RD_KAFKA_PARTITION_UA);
    err = rd_kafka_subscribe(k->client, topics);
    rd_kafka_topic_partition_list_destroy(topics);
    return err;
}

li_status lii_kafka_join(lii_kafka *k)
{
    rd_kafka_resp_err_t err;

    if (k->client)
        return LI_OK;
    if (create_consumer(k) != LI_OK)
        return LI_E_IO;
    rd_kafka_poll_set_consumer(k->client);
    k->news = rd_kafka_queue_get_consumer(k->client);
    k->commits = rd_kafka_queue_new(k->client);
    k->buffer.queue = rd_kafka_queue_new(k->client);
    k->n_committing = 0;
    k->unconfirmed_ms = 0;
    k->will_rejoin = 0;
    k->unsettled_ms = 0;
    lii_owed_clear(&k->rejoin_owed);
    lii_kafka_set_joining(k->consumer, 1);
    rd_kafka_queue_cb_event_enable(k->buffer.queue, on_records, k);
    rd_kafka_queue_cb_event_enable(k->news, on_news, k);
    rd_kafka_queue_cb_event_enable(k->commits, on_committed, k);
    err = subscribe(k);
    if (!lii_kafka_ticker_start(&k->consumer->ticker, lii_kafka_lag_tick, k->consumer))
        err = RD_KAFKA_RESP_ERR__CRIT_SYS_RESOURCE;
    if (err == RD_KAFKA_RESP_ERR_NO_ERROR)
        return LI_OK;
    lii_kafka_trouble(k, err, rd_kafka_err2str(err));
    lii_kafka_leave(k);
    return LI_E_IO;
}

/* A commit has to wait for the end of a rebalance, for which the other members may need leave_ms. */
static void commit_last(lii_kafka *k)
{
    static const struct timespec pause = { 0, 2000000 };
    uint64_t begin_ms = lii_kafka_real_ms();
    uint64_t wait_ms = CLOSE_MS;
    int n_attempts = 0;

    lii_kafka_commit_retry_refused(k);
    while (lii_kafka_has_uncommitted(k) && lii_kafka_real_ms() - begin_ms < wait_ms) {
        if (k->n_committing == 0 && n_attempts == LAST_COMMITS)
            return;
        if (k->n_committing == 0)
            n_attempts += lii_kafka_commit_if_safe(k);
        if (lii_kafka_is_unreachable(k))
            wait_ms = CLOSE_UNREACHABLE_MS;
        else if (lii_kafka_is_joining(k->consumer))
            wait_ms = CLOSE_MS + k->leave_ms;
        nanosleep(&pause, NULL);
        take_all_news(k);
        lii_kafka_take_commits(k);
    }
}

/* An open rebalance event is answered first, or librdkafka would never leave the group. */
void lii_kafka_leave(lii_kafka *k)
{
    unsigned wait_ms = CLOSE_MS;

    k->is_renewing = 0;
    if (!k->client)
        return;
    k->is_closing = 1;
    rd_kafka_queue_cb_event_enable(k->news, NULL, NULL);
    rd_kafka_queue_cb_event_enable(k->commits, NULL, NULL);
    rd_kafka_queue_cb_event_enable(k->buffer.queue, NULL, NULL);
    lii_kafka_start_offset_stop(k);
    lii_kafka_topic_ids_end(k);
    if (lii_kafka_start_offset_poll(k))
        assign_found(k);
    if (k->start_offset.partitions)
        assign(k, k->start_offset.partitions);
    lii_kafka_start_offset_end(k);
    answer_group(k);
    if (!rd_kafka_fatal_error(k->client, NULL, 0))
        commit_last(k);
    if (lii_kafka_has_uncommitted(k)) {
        lii_kafka_commit_if_safe(k);
        lii_kafka_report(k->host, LI_SOURCE_COMMIT_FAILED, NULL, 0,
                         "the consumer was closed before its last commit was confirmed, so records may run again");
    }
    if (lii_kafka_has_uncommitted(k) || lii_kafka_is_unreachable(k))
        wait_ms = CLOSE_UNREACHABLE_MS;
    free_lanes(k);
    lii_kafka_consumer_close(k, wait_ms);
    k->consumer = NULL;
    k->client = NULL;
    k->is_closing = 0;
}
