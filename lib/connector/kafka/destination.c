/* destination.c - registers a mapping's on-failure topic for a source of li_kafka_source_new, which has no endpoint that would
 * do so. source.c calls it when the source is opened.
 *
 * Several mappings can name the same topic, each on its own cluster, but an engine has one destination for that name. A source
 * does not know its engine, so these sources are in one list for the process, where a record finds its mapping by the UUID. */
#include "base/error.h"
#include "connector/kafka/kafka.h"

enum { FLUSH_MS = 5000 };

static lii_kafka_topics sources = { .lock = PTHREAD_MUTEX_INITIALIZER };
static atomic_int n_destinations;

/* The destination's own producer takes the queued records of a mapping that has ended. */
static li_status put(void *producer, const li_record *record, li_destination_done done, void *user, li_error *err)
{
    return lii_kafka_topics_put(&sources, producer, record, done, user, err);
}

static void destination_free(void *producer)
{
    lii_kafka_producer_free(producer, FLUSH_MS);
    atomic_fetch_sub(&n_destinations, 1);
}

static li_status add_destination(const lii_kafka *k)
{
    static const li_destination_ops ops = { sizeof ops, 1, LI_DESTINATION_DURABLE, "kafka", put, destination_free };
    static const lii_kafka_iam none = { .region = "" };
    li_destination destination = { &ops, lii_kafka_producer_new(rd_kafka_conf_dup(k->producer_conf), &none, NULL) };

    if (!destination.self)
        return LI_E_NOMEM;
    atomic_fetch_add(&n_destinations, 1);
    return k->host->add_destination(k->host->host, k->host->on_failure, &destination);
}

li_status lii_kafka_destination_open(lii_kafka *k, li_error *err)
{
    static const char scheme[] = "kafka://";
    const char *target = k->host->on_failure;
    li_status status;

    if (!target || k->own || strncmp(target, scheme, sizeof scheme - 1) != 0)
        return LI_OK;
    k->dead_topic = target + sizeof scheme - 1;
    if (k->topics || !k->host->add_destination)
        return LI_OK;
    if (lii_kafka_topic_named(&k->subscription, k->dead_topic)) {
        lii_kafka_report(
            k->host, LI_SOURCE_WARNING, NULL, 0,
            "its on-failure topic is its source, where each dead letter would fail again; name another topic");
        return LI_OK; /* the program may serve that name on another cluster */
    }
    status = add_destination(k);
    if (status != LI_OK && status != LI_E_CONFLICT)
        return lii_error(err, status, LI_DETAIL_NONE, target, "cannot add the on-failure destination %s: %s", target,
                         li_strerror(status));
    if (atomic_load(&n_destinations) > 0) /* otherwise the program or an endpoint serves the topic */
        k->topics = &sources;
    return LI_OK;
}
