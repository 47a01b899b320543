/* group.c - the mapping as a member of its consumer group: partitions come and go, offsets are committed, troubles are
 * told (ESM-144, 148, 290..293). */
#include <stdio.h>
#include <stdlib.h>

#include "base/error.h"
#include "connector/kafka/login.h"

enum { COMMIT_EVERY_MS = 20, CLOSE_MS = 5000, CLOSE_UNREACHABLE_MS = 500 };

/* ---- troubles: what AWS says of them (ESM-20, 148) */

/* librdkafka has no code of its own for a client certificate that the broker refuses. */
#define CERTIFICATE_REFUSED RD_KAFKA_RESP_ERR__BEGIN

static const struct trouble {
    rd_kafka_resp_err_t err;
    li_status status;
    const char *reason, *text;
} troubles[] = {
    { RD_KAFKA_RESP_ERR__TRANSPORT, LI_E_IO, "the Kafka cluster does not respond", NULL },
    { RD_KAFKA_RESP_ERR__ALL_BROKERS_DOWN, LI_E_IO, "the Kafka cluster does not respond", NULL },
    { RD_KAFKA_RESP_ERR__AUTHENTICATION, LI_E_DENIED, "EVENT_SOURCE_AUTHN_ERROR", "SASL authentication failed" },
    { RD_KAFKA_RESP_ERR_SASL_AUTHENTICATION_FAILED, LI_E_DENIED, "EVENT_SOURCE_AUTHN_ERROR",
      "SASL authentication failed" },
    { RD_KAFKA_RESP_ERR__SSL, LI_E_DENIED, "EVENT_SOURCE_AUTHN_ERROR", "Lambda failed to authenticate server" },
    { CERTIFICATE_REFUSED, LI_E_DENIED, "EVENT_SOURCE_AUTHN_ERROR", "Server failed to authenticate Lambda" },
    { RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED, LI_E_DENIED, "EVENT_SOURCE_AUTHZ_ERROR",
      "Cluster failed to authorize Lambda" },
    { RD_KAFKA_RESP_ERR_GROUP_AUTHORIZATION_FAILED, LI_E_DENIED, "EVENT_SOURCE_AUTHZ_ERROR",
      "Cluster failed to authorize Lambda" },
    { RD_KAFKA_RESP_ERR_CLUSTER_AUTHORIZATION_FAILED, LI_E_DENIED, "EVENT_SOURCE_AUTHZ_ERROR",
      "Cluster failed to authorize Lambda" },
    { RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART, LI_E_NOT_FOUND, "ESM_CONFIG_NOT_VALID", NULL },
    { RD_KAFKA_RESP_ERR_INCONSISTENT_GROUP_PROTOCOL, LI_E_CONFLICT, "ESM_CONFIG_NOT_VALID", NULL },
};

static int is_login_failure(int32_t err)
{
    return err == RD_KAFKA_RESP_ERR__AUTHENTICATION || err == RD_KAFKA_RESP_ERR_SASL_AUTHENTICATION_FAILED ||
           err == RD_KAFKA_RESP_ERR__SSL || err == CERTIFICATE_REFUSED;
}

static int is_unreachable(int32_t err)
{
    return err == RD_KAFKA_RESP_ERR__TRANSPORT || err == RD_KAFKA_RESP_ERR__ALL_BROKERS_DOWN ||
           err == RD_KAFKA_RESP_ERR__RESOLVE || is_login_failure(err);
}

/* A failed login also brings all brokers down, which must not hide the cause. In TLS 1.3, a broker refuses a client
 * certificate only after the handshake, with an alert. */
void lii_kafka_trouble(lii_kafka *k, rd_kafka_resp_err_t err, const char *text)
{
    int is_alert = text && (err == RD_KAFKA_RESP_ERR__TRANSPORT || err == RD_KAFKA_RESP_ERR__SSL) &&
                   strstr(text, " alert ");
    char detailed[800];
    size_t i = 0;

    if (is_alert)
        err = CERTIFICATE_REFUSED;
    if ((k->is_troubled == (int32_t)err && !k->is_result_stale) ||
        (err == RD_KAFKA_RESP_ERR__ALL_BROKERS_DOWN && is_login_failure(k->is_troubled)))
        return;
    k->is_troubled = (int32_t)err;
    k->is_result_stale = 0;
    if (err == RD_KAFKA_RESP_ERR_NO_ERROR) {
        k->host->state(k->host->host, LI_OK, NULL, NULL);
        return;
    }
    while (i < sizeof troubles / sizeof troubles[0] && troubles[i].err != err)
        i++;
    if (i == sizeof troubles / sizeof troubles[0]) {
        k->host->state(k->host->host, LI_E_IO, rd_kafka_err2name(err), text);
        return;
    }
    if (troubles[i].text) {
        snprintf(detailed, sizeof detailed, "PROBLEM: %s. %s", troubles[i].text, text ? text : "");
        text = detailed;
    }
    k->host->state(k->host->host, troubles[i].status, troubles[i].reason, text);
}

/* ---- partitions */

/* On a thread of librdkafka's, with a lock of its: nothing of it may be called. */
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

static lii_kafka_lane *lane_new(lii_kafka *k, int32_t partition)
{
    lii_kafka_lane *lane = calloc(1, sizeof *lane); /* it can outlive the allocator (client.c) */

    if (!lane)
        return NULL;
    lane->partition = partition;
    lane->finished = lane->committed = lane->first = -1;
    snprintf(lane->id, sizeof lane->id, "%s-%d", k->topic, partition);
    lane->records = rd_kafka_queue_get_partition(k->client, k->topic, partition);
    if (!lane->records) {
        free(lane);
        return NULL;
    }
    rd_kafka_queue_forward(lane->records, NULL); /* and not to the member's own queue */
    rd_kafka_queue_cb_event_enable(lane->records, on_records, k);
    return lane;
}

static void lane_free(lii_kafka_lane *lane)
{
    rd_kafka_queue_cb_event_enable(lane->records, NULL, NULL);
    lii_kafka_queue_free(lane->records);
    free(lane);
}

static lii_kafka_lane **find(lii_kafka *k, int32_t partition)
{
    lii_kafka_lane **lane = &k->lanes;

    while (*lane && (*lane)->partition != partition)
        lane = &(*lane)->next;
    return lane;
}

static void drop(lii_kafka_lane **link)
{
    lii_kafka_lane *lane = *link;

    if (!lane)
        return;
    *link = lane->next;
    lane_free(lane);
}

/* A group whose other members know no cooperation wants all or nothing. */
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

/* Without memory for all lanes there are none of the rest: their partitions are not read until the group deals
 * again. */
static void assign(lii_kafka *k, const rd_kafka_topic_partition_list_t *partitions)
{
    lii_kafka_lane **last = &k->lanes;
    int i;

    for (i = 0; i < partitions->cnt; i++)
        drop(find(k, partitions->elems[i].partition));
    while (*last)
        last = &(*last)->next;
    for (i = 0; i < partitions->cnt && (*last = lane_new(k, partitions->elems[i].partition)) != NULL; i++)
        last = &(*last)->next;
    if (is_eager(k))
        rd_kafka_assign(k->client, partitions);
    else
        refused(k, rd_kafka_incremental_assign(k->client, partitions));
}

/* Their lanes stay until the partitions come back, or the member leaves: librdkafka still puts something into their
 * queues. */
static void unassign(lii_kafka *k)
{
    rd_kafka_topic_partition_list_t *leaving = k->leaving;
    lii_kafka_lane *lane;

    k->leaving = NULL;
    for (lane = k->lanes; lane; lane = lane->next)
        if (lane->until_ms)
            lane->finished = lane->committed;
    if (is_eager(k))
        rd_kafka_assign(k->client, NULL);
    else
        refused(k, rd_kafka_incremental_unassign(k->client, leaving));
    rd_kafka_topic_partition_list_destroy(leaving);
}

/* The group is answered when the engine has stopped the last of these lanes. */
static void answer_group(lii_kafka *k)
{
    const lii_kafka_lane *lane = k->lanes;

    while (lane && !(lane->until_ms && lane->is_given))
        lane = lane->next;
    if (!lane && k->leaving)
        unassign(k);
}

static void revoke(lii_kafka *k, const rd_kafka_topic_partition_list_t *partitions)
{
    int is_lost = rd_kafka_assignment_lost(k->client);
    int i;
    uint64_t until_ms = k->host->now_ms(k->host->host) + k->leave_ms;

    k->leaving = rd_kafka_topic_partition_list_copy(partitions);
    if (!is_lost)
        lii_kafka_commit(k, 1);
    for (i = 0; i < partitions->cnt; i++) {
        lii_kafka_lane *lane = *find(k, partitions->elems[i].partition);
        li_source_lane of;

        if (!lane)
            continue;
        if (is_lost)
            lane->finished = lane->committed;
        lane->until_ms = until_ms;
        memset(&of, 0, sizeof of);
        of.size = sizeof of;
        of.id = lii_slice(lane->id, LI_Z);
        if (lane->is_given)
            k->host->post_event(k->host->host, LI_SOURCE_REVOKE, &of, is_lost ? 0 : until_ms);
    }
    answer_group(k);
}

void lii_kafka_revoke_all(lii_kafka *k)
{
    lii_kafka_lane *lane;

    for (lane = k->lanes; lane; lane = lane->next) {
        li_source_lane of = { .size = sizeof of, .id = lii_slice(lane->id, LI_Z) };

        lane->until_ms = UINT64_MAX;
        if (lane->is_given)
            k->host->post_event(k->host->host, LI_SOURCE_REVOKE, &of, 0);
    }
}

void lii_kafka_left(lii_kafka *k, lii_kafka_lane *lane)
{
    lane->is_given = 0;
    lii_kafka_commit(k, 1);
    answer_group(k);
}

/* ---- commits */

static void committed(lii_kafka *k, rd_kafka_event_t *event)
{
    const rd_kafka_topic_partition_list_t *list = rd_kafka_event_topic_partition_list(event);
    rd_kafka_resp_err_t err = rd_kafka_event_error(event);
    int i;

    k->is_committing = 0;
    for (i = 0; list && err == RD_KAFKA_RESP_ERR_NO_ERROR && i < list->cnt; i++) {
        lii_kafka_lane *lane = *find(k, list->elems[i].partition);

        if (lane && list->elems[i].err == RD_KAFKA_RESP_ERR_NO_ERROR && list->elems[i].offset > lane->committed)
            lane->committed = list->elems[i].offset;
    }
}

static void take_commits(lii_kafka *k)
{
    rd_kafka_event_t *event;

    while ((event = rd_kafka_queue_poll(k->commits, 0)) != NULL) {
        if (rd_kafka_event_type(event) == RD_KAFKA_EVENT_OFFSET_COMMIT)
            committed(k, event);
        rd_kafka_event_destroy(event);
    }
}

/* A commit costs the broker more than a hundred records do. So there is one in COMMIT_EVERY_MS, and the engine asks
 * again when the next may go. */
static int may_commit(lii_kafka *k)
{
    uint64_t now_ms = k->host->now_ms(k->host->host);

    if (k->next_commit_ms <= now_ms || k->next_commit_ms > now_ms + COMMIT_EVERY_MS) { /* or the clock was set back */
        k->next_commit_ms = now_ms + COMMIT_EVERY_MS;
        k->is_asked = 0;
        return 1;
    }
    if (!k->is_asked)
        k->host->post_event(k->host->host, LI_SOURCE_LANES, NULL, k->next_commit_ms);
    k->is_asked = 1;
    return 0;
}

/* There is one under way at a time, and its answer asks for the next. One that failed is made good by the next one, at
 * the latest when librdkafka has its minute's news. */
void lii_kafka_commit(lii_kafka *k, int is_last)
{
    rd_kafka_topic_partition_list_t *list;
    const lii_kafka_lane *lane = k->lanes;

    atomic_store(&k->is_behind, 1);
    take_commits(k);
    if (k->is_committing && !is_last)
        return;
    atomic_store(&k->is_behind, 0);
    while (lane && lane->finished <= lane->committed)
        lane = lane->next;
    if (!lane || (!is_last && !may_commit(k)))
        return;
    list = rd_kafka_topic_partition_list_new(1);
    for (; lane; lane = lane->next)
        if (lane->finished > lane->committed)
            rd_kafka_topic_partition_list_add(list, k->topic, lane->partition)->offset = lane->finished;
    k->is_committing = rd_kafka_commit_queue(k->client, list, k->commits, NULL, NULL) == RD_KAFKA_RESP_ERR_NO_ERROR;
    rd_kafka_topic_partition_list_destroy(list);
}

/* ---- news */

static void rebalance(lii_kafka *k, rd_kafka_event_t *event)
{
    const rd_kafka_topic_partition_list_t *partitions = rd_kafka_event_topic_partition_list(event);
    rd_kafka_resp_err_t err = rd_kafka_event_error(event);

    if (err == RD_KAFKA_RESP_ERR__ASSIGN_PARTITIONS && partitions->cnt > 0)
        lii_kafka_trouble(k, RD_KAFKA_RESP_ERR_NO_ERROR, NULL);
    if (err == RD_KAFKA_RESP_ERR__REVOKE_PARTITIONS)
        revoke(k, partitions);
    else if (err != RD_KAFKA_RESP_ERR__ASSIGN_PARTITIONS)
        rd_kafka_assign(k->client, NULL);
    else if (partitions->cnt == 0 || k->host->from->kind == LI_POSITION_TRIM_HORIZON ||
             !lii_kafka_start_offset_begin(k, partitions))
        assign(k, partitions);
}

static void take_news(lii_kafka *k, rd_kafka_event_t *event)
{
    const rd_kafka_message_t *message;

    switch (rd_kafka_event_type(event)) {
    case RD_KAFKA_EVENT_REBALANCE:
        rebalance(k, event);
        break;
    case RD_KAFKA_EVENT_ERROR:
        lii_kafka_trouble(k, rd_kafka_event_error(event), rd_kafka_event_error_string(event));
        break;
    case RD_KAFKA_EVENT_FETCH: /* no record, but what is wrong with a topic */
        while ((message = rd_kafka_event_message_next(event)) != NULL)
            lii_kafka_trouble(k, message->err, rd_kafka_message_errstr(message));
        break;
    case RD_KAFKA_EVENT_STATS:
        if (is_unreachable(k->is_troubled) && strstr(rd_kafka_event_stats(event), "\"state\":\"UP\""))
            lii_kafka_trouble(k, RD_KAFKA_RESP_ERR_NO_ERROR, NULL); /* though there is no record to show it */
        lii_kafka_commit(k, 0);
        break;
    default:
        break;
    }
}

void lii_kafka_serve(lii_kafka *k)
{
    rd_kafka_event_t *event;

    if (atomic_load_explicit(&k->start_offset.is_done, memory_order_acquire) && k->start_offset.partitions) {
        rd_kafka_topic_partition_list_t *found = k->start_offset.partitions;

        k->start_offset.partitions = NULL;
        lii_kafka_start_offset_end(k);
        assign(k, found);
        rd_kafka_topic_partition_list_destroy(found);
    }
    while ((event = rd_kafka_queue_poll(k->news, 0)) != NULL) {
        take_news(k, event);
        rd_kafka_event_destroy(event);
    }
    lii_kafka_commit(k, 0); /* one may have been refused while the group dealt */
}

/* ---- in and out */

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
        if (k->topics)
            lii_kafka_producer_set(k, lii_kafka_producer_new(rd_kafka_conf_dup(conf), &iam, k));
        lii_kafka_set(conf, "group.id", k->group ? k->group : k->host->uuid, NULL);
        k->consumer = lii_kafka_client_new(RD_KAFKA_CONSUMER, conf, &iam, k, why, sizeof why);
    }
    if (k->consumer) {
        k->is_result_stale = k->is_troubled != 0;
        show_brokers(k);
        k->client = k->consumer->handle;
        return LI_OK;
    }
    k->is_troubled = RD_KAFKA_RESP_ERR__INVALID_ARG;
    snprintf(text, sizeof text, "PROBLEM: Cannot create the Kafka client: %s", why);
    k->host->state(k->host->host, LI_E_INVALID, "ESM_CONFIG_NOT_VALID", text);
    return LI_E_IO;
}

li_status lii_kafka_join(lii_kafka *k)
{
    rd_kafka_topic_partition_list_t *topics;
    rd_kafka_resp_err_t err;

    if (k->client)
        return LI_OK;
    if (create_consumer(k) != LI_OK)
        return LI_E_IO;
    rd_kafka_poll_set_consumer(k->client);
    k->news = rd_kafka_queue_get_consumer(k->client);
    k->commits = rd_kafka_queue_new(k->client);
    k->is_committing = 0;
    rd_kafka_queue_cb_event_enable(k->news, on_news, k);
    rd_kafka_queue_cb_event_enable(k->commits, on_committed, k);
    topics = rd_kafka_topic_partition_list_new(1);
    rd_kafka_topic_partition_list_add(topics, k->topic, RD_KAFKA_PARTITION_UA);
    err = rd_kafka_subscribe(k->client, topics);
    rd_kafka_topic_partition_list_destroy(topics);
    if (err == RD_KAFKA_RESP_ERR_NO_ERROR)
        return LI_OK;
    lii_kafka_trouble(k, err, rd_kafka_err2str(err));
    lii_kafka_leave(k);
    return LI_E_IO;
}

/* The last commits are sent before the consumer leaves its group. */
void lii_kafka_leave(lii_kafka *k)
{
    const lii_kafka_lane *lane;

    k->is_renewing = 0;
    if (!k->client)
        return;
    lii_kafka_start_offset_end(k);
    lii_kafka_commit(k, 1);
    rd_kafka_queue_cb_event_enable(k->news, NULL, NULL);
    rd_kafka_queue_cb_event_enable(k->commits, NULL, NULL);
    for (lane = k->lanes; lane; lane = lane->next)
        rd_kafka_queue_cb_event_enable(lane->records, NULL, NULL);
    if (k->leaving)
        rd_kafka_topic_partition_list_destroy(k->leaving);
    k->leaving = NULL;
    lii_kafka_consumer_close(k, is_unreachable(k->is_troubled) ? CLOSE_UNREACHABLE_MS : CLOSE_MS);
    k->lanes = NULL;
    k->consumer = NULL;
    k->client = NULL;
}
