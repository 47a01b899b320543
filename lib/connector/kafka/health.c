/* health.c - tells the mapping what is wrong with its consumer, in AWS's words (ESM-20, 148). An error of librdkafka comes first.
 * Without one, the mapping shows a concern: a damaged batch, a topic of a list or a partition that cannot be read, a
 * rebalance that does not end, commits that do not succeed, or an on-failure topic that cannot be used. */
#include <stdio.h>

#include "connector/kafka/kafka.h"

enum {
    CONCERN_NONE,
    CONCERN_DAMAGE,
    CONCERN_TOPIC,
    CONCERN_REBALANCE,
    CONCERN_PARTITION,
    CONCERN_COMMIT,
    CONCERN_DEAD_TOPIC
};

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
    { RD_KAFKA_RESP_ERR__FATAL, LI_E_IO, "the Kafka client has had a fatal error", "The client will be replaced" },
};

static int is_login_failure(int32_t err)
{
    return err == RD_KAFKA_RESP_ERR__AUTHENTICATION || err == RD_KAFKA_RESP_ERR_SASL_AUTHENTICATION_FAILED ||
           err == RD_KAFKA_RESP_ERR__SSL || err == CERTIFICATE_REFUSED;
}

int lii_kafka_is_unreachable(const lii_kafka *k)
{
    int32_t err = k->is_troubled;

    return err == RD_KAFKA_RESP_ERR__TRANSPORT || err == RD_KAFKA_RESP_ERR__ALL_BROKERS_DOWN ||
           err == RD_KAFKA_RESP_ERR__RESOLVE || is_login_failure(err);
}

static const lii_kafka_lane *find_unreadable(const lii_kafka *k)
{
    for (const lii_kafka_lane *lane = k->lanes; lane; lane = lane->next)
        if (!lane->until_ms && lii_owed_is_overdue(&lane->owed))
            return lane;
    return NULL;
}

static const lii_kafka_lane *find_damaged(const lii_kafka *k)
{
    for (const lii_kafka_lane *lane = k->lanes; lane; lane = lane->next)
        if (lane->damage.err)
            return lane;
    return NULL;
}

static void show_concern(const lii_kafka *k)
{
    const lii_kafka_lane *unreadable = k->concern == CONCERN_PARTITION ? find_unreadable(k) : NULL;
    const lii_kafka_lane *damaged = find_damaged(k);
    char text[600];

    if (damaged) {
        snprintf(
            text, sizeof text,
            "PROBLEM: The partition %s stops at offset %lld, where a batch is damaged (%s). Make an intact replica its leader, or move the group's offset past that batch.",
            damaged->id, (long long)damaged->damage.offset, rd_kafka_err2str(damaged->damage.err));
        k->host->state(k->host->host, LI_E_IO, "a Kafka partition has a damaged batch", text);
    } else if (k->concern == CONCERN_TOPIC) {
        lii_kafka_topic_check_show(k);
    } else if (k->concern == CONCERN_REBALANCE) {
        snprintf(
            text, sizeof text,
            "PROBLEM: The consumer has waited for %llu seconds to get its partitions in the group %.200s. Check the group's other members and its coordinator.",
            (unsigned long long)(lii_kafka_real_ms() - k->unsettled_ms) / 1000, k->group ? k->group : k->host->uuid);
        k->host->state(k->host->host, LI_E_TIMEOUT, "the consumer group does not finish its rebalance", text);
    } else if (unreadable) {
        snprintf(text, sizeof text,
                 "PROBLEM: The partition %s has been unavailable for at least %d seconds (%s). Check its leader.",
                 unreadable->id, LII_OWED_LIMIT_S, rd_kafka_err2str(unreadable->lookup_err));
        k->host->state(k->host->host, LI_E_TIMEOUT, "a Kafka partition cannot be read", text);
    } else if (k->concern == CONCERN_COMMIT) {
        snprintf(
            text, sizeof text,
            "PROBLEM: No commit has succeeded for %d seconds (%s), so reading is paused. Check the group's coordinator.",
            LII_OWED_LIMIT_S, k->commit_err ? rd_kafka_err2str(k->commit_err) : "no response");
        k->host->state(k->host->host, LI_E_IO, "the Kafka offsets cannot be committed", text);
    } else if (k->concern == CONCERN_DEAD_TOPIC) {
        snprintf(
            text, sizeof text,
            "PROBLEM: The on-failure topic %.249s cannot be used (%s), so %s. Create it, and allow the mapping to write to it.",
            k->dead_topic, rd_kafka_err2str((rd_kafka_resp_err_t)atomic_load(&k->dead_topic_err)),
            k->own ? "failed records will wait" : "discarded records may be lost");
        k->host->state(k->host->host, LI_E_IO, "ESM_CONFIG_NOT_VALID", text);
    } else {
        k->host->state(k->host->host, LI_OK, NULL, NULL);
    }
}

/* Newer brokers refuse the nonce that an older librdkafka sends, and call that invalid credentials. */
static const char *hint_for(const char *text)
{
    if (text && strstr(text, "SCRAM") && lii_kafka_is_older_than(2, 6, 1))
        return "Check the password. With Kafka 4, SCRAM also needs librdkafka 2.6.1 or later. ";
    return "";
}

/* librdkafka keeps trying to connect to a lost broker whose partitions have moved. That holds up nothing while all of
 * our leaders respond. */
static int is_about_unused_broker(const lii_kafka *k, rd_kafka_resp_err_t err, const char *text)
{
    int is_attempt = text && (strstr(text, "in state CONNECT") || strstr(text, "in state APIVERSION_QUERY"));

    if (err != RD_KAFKA_RESP_ERR__TRANSPORT || !is_attempt || strstr(text, "GroupCoordinator"))
        return 0;
    for (const lii_kafka_lane *lane = k->lanes; lane; lane = lane->next)
        if (!lane->until_ms && lane->end < 0)
            return 0;
    return k->n_owned > 0 && !k->is_troubled;
}

/* A failed login also brings all brokers down, which must not hide the cause. In TLS 1.3, a broker refuses a client
 * certificate only after the handshake, with an alert. */
void lii_kafka_trouble(lii_kafka *k, rd_kafka_resp_err_t err, const char *text)
{
    int is_alert = text && (err == RD_KAFKA_RESP_ERR__TRANSPORT || err == RD_KAFKA_RESP_ERR__SSL) &&
                   strstr(text, " alert ");
    char detailed[800];
    size_t i = 0;

    if (err && lii_kafka_spares_other_topics(k, err)) {
        lii_kafka_report(k->host, LI_SOURCE_WARNING, NULL, 0, "%s", text ? text : rd_kafka_err2str(err));
        lii_kafka_topic_check_doubt(k->consumer->topic_check);
        return;
    }
    if (is_alert)
        err = CERTIFICATE_REFUSED;
    if (is_about_unused_broker(k, err, text)) {
        lii_kafka_report(k->host, LI_SOURCE_WARNING, NULL, 0, "cannot connect to a broker: %s", text);
        return;
    }
    if ((k->is_troubled == (int32_t)err && !k->is_result_stale) ||
        (err == RD_KAFKA_RESP_ERR__ALL_BROKERS_DOWN && is_login_failure(k->is_troubled)))
        return;
    k->is_troubled = (int32_t)err;
    k->is_result_stale = 0;
    if (err == RD_KAFKA_RESP_ERR_NO_ERROR) {
        show_concern(k);
        return;
    }
    while (i < sizeof troubles / sizeof troubles[0] && troubles[i].err != err)
        i++;
    if (i == sizeof troubles / sizeof troubles[0]) {
        k->host->state(k->host->host, LI_E_IO, rd_kafka_err2name(err), text);
        return;
    }
    if (troubles[i].text) {
        snprintf(detailed, sizeof detailed, "PROBLEM: %s. %s%s", troubles[i].text, hint_for(text), text ? text : "");
        text = detailed;
    }
    k->host->state(k->host->host, troubles[i].status, troubles[i].reason, text);
}

static int is_stuck(lii_kafka *k)
{
    uint64_t now_ms = lii_kafka_real_ms();

    if (!k->leaving && !k->start_offset.partitions && !lii_kafka_is_joining(k->consumer)) {
        k->unsettled_ms = 0;
        lii_owed_clear(&k->rejoin_owed);
        return 0;
    }
    if (k->unsettled_ms == 0)
        k->unsettled_ms = now_ms;
    if (lii_owed_is_overdue(&k->rejoin_owed))
        return 1;
    /* a rebalance may have to wait for a member that has died, and then for a batch */
    return now_ms - k->unsettled_ms > lii_kafka_number(k->conf, "session.timeout.ms") + k->leave_ms;
}

/* No commit is sent during a join, which has its own time limit. */
static void track_commits(lii_kafka *k)
{
    if (k->unconfirmed_ms != 0 && lii_kafka_has_uncommitted(k) && !lii_kafka_is_joining(k->consumer))
        lii_owed_begin(&k->commit_owed);
    else
        lii_owed_clear(&k->commit_owed);
}

void lii_kafka_check_health(lii_kafka *k)
{
    int have_topics_changed = lii_kafka_topic_check_update(k);
    int is_rebalance_stuck = is_stuck(k);
    int32_t concern = CONCERN_NONE;

    track_commits(k);
    if (find_damaged(k))
        concern = CONCERN_DAMAGE;
    else if (k->subscription.n_failing > 0)
        concern = CONCERN_TOPIC;
    else if (is_rebalance_stuck)
        concern = CONCERN_REBALANCE;
    else if (find_unreadable(k))
        concern = CONCERN_PARTITION;
    else if (lii_owed_is_overdue(&k->commit_owed))
        concern = CONCERN_COMMIT;
    else if (atomic_load(&k->dead_topic_err))
        concern = CONCERN_DEAD_TOPIC;
    if (concern == k->concern && !have_topics_changed)
        return;
    k->concern = concern;
    if (!k->is_troubled && !k->is_unfetched)
        show_concern(k);
}
