/* settings.c - the settings that a source gives to librdkafka, for its consumer and for the producer of its dead letters.
 * The user's settings are applied last. source.c and part.c call it. */
#include <stdlib.h>
#include <strings.h>

#include "base/error.h"
#include "connector/kafka/kafka.h"

enum { BUDGET = 16777216, QUIET_MS = 50 };

static const char queue_setting[] = "queued.max.messages.kbytes";

int lii_kafka_is_older_than(int major, int minor, int patch)
{
    return rd_kafka_version() < (major << 24 | minor << 16 | patch << 8);
}

uint64_t lii_kafka_number(const rd_kafka_conf_t *conf, const char *name)
{
    char text[24] = "";
    size_t size = sizeof text;

    rd_kafka_conf_get(conf, name, text, &size);
    return strtoull(text, NULL, 10);
}

li_status lii_kafka_set_all(rd_kafka_conf_t *conf, const char *const *settings, li_error *err)
{
    li_status status = LI_OK;

    for (const char *const *s = settings; status == LI_OK && s && s[0] && s[1]; s += 2)
        status = lii_kafka_set(conf, s[0], s[1], err);
    return status;
}

/* Returns NULL if the user has not given this setting. */
static const char *given(const li_kafka_options *o, const char *name)
{
    const char *value = NULL;

    for (const char *const *s = o->settings; s && s[0] && s[1]; s += 2)
        if (strcmp(s[0], name) == 0)
            value = s[1];
    return value;
}

/* Before 2.0, librdkafka does not compare a broker's certificate with its host name by default. */
static rd_kafka_conf_t *conf_new(void)
{
    rd_kafka_conf_t *conf = rd_kafka_conf_new();

    lii_kafka_set(conf, "ssl.endpoint.identification.algorithm", "https", NULL);
    return conf;
}

/* Base64 makes a dead letter a third larger than its record, and gzip undoes that. A broker checks the compressed size.
 * It accepts or refuses a batch as a whole, so each letter has its own. Their requests do not wait for each other. */
rd_kafka_conf_t *lii_kafka_producer_conf_new(void)
{
    rd_kafka_conf_t *conf = conf_new();

    lii_kafka_set(conf, "message.max.bytes", "1000000000", NULL);
    lii_kafka_set(conf, "compression.codec", "gzip", NULL);
    lii_kafka_set(conf, "batch.num.messages", "1", NULL);
    lii_kafka_set(conf, "socket.nagle.disable", "true", NULL);
    return conf;
}

static rd_kafka_conf_t *consumer_conf_new(int is_classic)
{
    static const char *const defaults[][2] = {
        { "enable.auto.commit", "false" },     { "enable.auto.offset.store", "false" },
        { "enable.partition.eof", "true" },    { "check.crcs", "true" },
        { "auto.offset.reset", "earliest" },   { "max.poll.interval.ms", "900000" },
        { "statistics.interval.ms", "60000" }, { queue_setting, "8192" },
        { "fetch.queue.backoff.ms", "10" }, /* unknown before librdkafka 2.2 */
    };
    rd_kafka_conf_t *conf = conf_new();

    rd_kafka_conf_set_events(conf, RD_KAFKA_EVENT_REBALANCE | RD_KAFKA_EVENT_ERROR | RD_KAFKA_EVENT_FETCH |
                                       RD_KAFKA_EVENT_STATS | RD_KAFKA_EVENT_OFFSET_COMMIT);
    for (size_t i = 0; i < sizeof defaults / sizeof defaults[0]; i++)
        lii_kafka_set(conf, defaults[i][0], defaults[i][1], NULL);
    if (is_classic)
        lii_kafka_set(conf, "partition.assignment.strategy", "cooperative-sticky", NULL);
    return conf;
}

static li_status apply_options(rd_kafka_conf_t *conf, const li_kafka_options *o, li_error *err)
{
    li_slice list = lii_measured(o->servers);
    char *servers = lii_copy_text(o->allocator, list.ptr, list.len);
    const char *const common[] = { "bootstrap.servers", servers, "client.id", "lambdainvoke", NULL };
    li_status status;

    if (!servers)
        return lii_no_memory(err, "a source");
    status = lii_kafka_set_all(conf, common, err);
    lii_free(o->allocator, servers);
    if (status == LI_OK)
        status = lii_kafka_access(conf, o, err);
    if (status != LI_OK)
        return status;
    return lii_kafka_set_all(conf, o->settings, err);
}

/* commit.c explains the pause. Frequent heartbeats must leave time for commits. */
static uint64_t quiet_ms_of(const rd_kafka_conf_t *conf)
{
    uint64_t most_ms = lii_kafka_number(conf, "heartbeat.interval.ms") / 4;

    if (!lii_kafka_is_older_than(2, 10, 0))
        return 0;
    return most_ms < QUIET_MS ? most_ms : QUIET_MS;
}

li_status lii_kafka_configure(lii_kafka *k, const li_kafka_options *o, li_error *err)
{
    const char *protocol = given(o, "group.protocol");
    li_status status;

    k->is_classic = !protocol || strcasecmp(protocol, "classic") == 0;
    k->conf = consumer_conf_new(k->is_classic);
    k->producer_conf = lii_kafka_producer_conf_new();
    status = apply_options(k->conf, o, err);
    if (status != LI_OK)
        return status;
    if (given(o, "auto.commit.interval.ms"))
        k->interval_ms = lii_kafka_number(k->conf, "auto.commit.interval.ms");
    k->quiet_ms = quiet_ms_of(k->conf);
    k->buffer.queue_size = (size_t)lii_kafka_number(k->conf, queue_setting) * 1024;
    k->buffer.budget = given(o, queue_setting) ? k->buffer.queue_size : BUDGET;
    return apply_options(k->producer_conf, o, err);
}

/* The assignors are librdkafka's own default, so a consumer can join the group of the loop that it replaces. They also
 * repeat nothing in any version of librdkafka (commit.c). The mapping sends a dead letter again after its timeout. */
void lii_kafka_configure_consumer(lii_kafka *k, const li_kafka_options *o)
{
    const char *reset = given(o, "auto.offset.reset");

    /* librdkafka would not commit the start, and would skip a failing first record at the next one. */
    k->is_from_latest = reset && (strcasecmp(reset, "latest") == 0 || strcasecmp(reset, "largest") == 0 ||
                                  strcasecmp(reset, "end") == 0);
    if (k->is_from_latest)
        lii_kafka_set(k->conf, "auto.offset.reset", "earliest", NULL);
    if (k->is_classic && !given(o, "partition.assignment.strategy"))
        lii_kafka_set(k->conf, "partition.assignment.strategy", "range,roundrobin", NULL);
    if (!given(o, "message.timeout.ms") && !given(o, "delivery.timeout.ms"))
        lii_kafka_set(k->producer_conf, "message.timeout.ms", "30000", NULL);
}
