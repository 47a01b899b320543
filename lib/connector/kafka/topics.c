/* topics.c - kafka://TOPIC as a destination: what was given up becomes messages of that topic, with the keys that they
 * had (ESM-200, 208).
 *
 * Each mapping has a producer with its own login. Its client is created with the first record, or at once if it has an
 * on-failure topic to check. Its results come on a thread of librdkafka's. */
#include <stdio.h>
#include <stdlib.h>

#include "base/error.h"
#include "base/letter.h"
#include "connector/kafka/kafka.h"

enum { PURGE_MS = 5000, CHECK_MS = 1000, REFUSALS_MOST = 3 };

struct lii_kafka_producer {
    rd_kafka_conf_t *conf;
    lii_kafka_iam iam;
    lii_kafka *source;        /* NULL: none */
    lii_kafka_client *client; /* NULL until the first record */
    int n_refusals;           /* of the on-failure topic; used only by the ticker */
    char last_error[300];     /* of a connection; used only on librdkafka's thread */
};

typedef struct delivery {
    li_destination_done done;
    void *user;
    char *error; /* li_record.error */
    size_t error_size;
    const li_record *letter; /* of a consumer, while it can be sent again without the added headers; otherwise NULL */
} delivery;

static li_status produce(rd_kafka_t *client, const char *topic, const li_record *record, delivery *d, li_error *err);

static li_status status_of(rd_kafka_resp_err_t err)
{
    switch (err) {
    case RD_KAFKA_RESP_ERR_NO_ERROR:
        return LI_OK;
    case RD_KAFKA_RESP_ERR_MSG_SIZE_TOO_LARGE:
        return LI_E_TOO_LARGE;
    case RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED:
        return LI_E_DENIED;
    case RD_KAFKA_RESP_ERR__QUEUE_FULL:
        return LI_E_FULL;
    case RD_KAFKA_RESP_ERR__UNKNOWN_TOPIC:
    case RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART:
        return LI_E_NOT_FOUND;
    default:
        return LI_E_IO;
    }
}

/* A record that has just fitted its own topic has no room for more headers. Returns 1 if it is on its way again. */
static int send_without_added_headers(rd_kafka_t *client, const rd_kafka_message_t *message)
{
    delivery *d = message->_private;
    li_record plain;

    if (message->err != RD_KAFKA_RESP_ERR_MSG_SIZE_TOO_LARGE || !d->letter)
        return 0;
    plain = *d->letter;
    plain.n_attributes = lii_letter_count_own(d->letter);
    d->letter = NULL;
    return produce(client, rd_kafka_topic_name(message->rkt), &plain, d, NULL) == LI_OK;
}

static void deliver(const lii_kafka_producer *p, const rd_kafka_message_t *message)
{
    delivery *d = message->_private;

    if (message->err && d->error)
        snprintf(d->error, d->error_size, "destination kafka://%s: %s%s%s", rd_kafka_topic_name(message->rkt),
                 rd_kafka_err2str(message->err), p->last_error[0] ? "; the last connection error was: " : "",
                 p->last_error);
    if (message->err && p->source)
        lii_kafka_report(p->source->host, LI_SOURCE_WARNING, NULL, 0, "cannot write a dead letter to %s: %s",
                         rd_kafka_topic_name(message->rkt), rd_kafka_err2str(message->err));
    d->done(d->user, status_of(message->err));
    lii_free(&lii_malloc_allocator, d);
}

/* The consumer may still be connected with a password that has been rotated, so the producer reports a failed login,
 * too. */
static void on_event(rd_kafka_t *client, rd_kafka_event_t *event, void *user)
{
    lii_kafka_producer *p = ((lii_kafka_client *)user)->user;
    const rd_kafka_message_t *message;

    while (rd_kafka_event_type(event) == RD_KAFKA_EVENT_DR && (message = rd_kafka_event_message_next(event)) != NULL)
        if (!send_without_added_headers(client, message))
            deliver(p, message);
    if (rd_kafka_event_type(event) == RD_KAFKA_EVENT_ERROR &&
        rd_kafka_event_error(event) != RD_KAFKA_RESP_ERR__ALL_BROKERS_DOWN) {
        snprintf(p->last_error, sizeof p->last_error, "%s", rd_kafka_event_error_string(event));
        if (p->source && !atomic_exchange(&p->source->is_producer_refused, 1))
            p->source->host->post_event(p->source->host->host, LI_SOURCE_LANES, NULL, 0);
    }
    rd_kafka_event_destroy(event);
}

static li_status start_client(lii_kafka_producer *p, li_error *err)
{
    rd_kafka_queue_t *results, *thread;
    char why[200];

    p->client = lii_kafka_client_new(RD_KAFKA_PRODUCER, rd_kafka_conf_dup(p->conf), &p->iam, p, why, sizeof why);
    if (!p->client)
        return lii_error(err, LI_E_INVALID, LI_DETAIL_NONE, NULL, "cannot create a Kafka producer: %s", why);
    pthread_mutex_lock(&p->client->host_lock);
    p->client->host = p->source ? p->source->host : NULL;
    pthread_mutex_unlock(&p->client->host_lock);
    results = rd_kafka_queue_get_main(p->client->handle);
    thread = rd_kafka_queue_get_background(p->client->handle);
    rd_kafka_queue_forward(results, thread);
    rd_kafka_queue_destroy(results);
    rd_kafka_queue_destroy(thread);
    return LI_OK;
}

/* Asks until the topic is there. A broker that creates topics on demand refuses the first requests too. */
static int check_topic(void *producer)
{
    lii_kafka_producer *p = producer;
    rd_kafka_topic_t *topic = rd_kafka_topic_new(p->client->handle, p->source->dead_topic, NULL);
    const struct rd_kafka_metadata *about = NULL;
    rd_kafka_resp_err_t err;

    if (!topic) {
        atomic_store(&p->source->dead_topic_err, rd_kafka_last_error());
        return 0;
    }
    err = rd_kafka_metadata(p->client->handle, 0, topic, &about, CHECK_MS);
    rd_kafka_topic_destroy(topic);
    if (err || !about)
        return 1; /* the consumer reports an unreachable cluster */
    err = about->topic_cnt == 1 ? about->topics[0].err : RD_KAFKA_RESP_ERR__UNKNOWN_TOPIC;
    rd_kafka_metadata_destroy(about);
    if (err && p->n_refusals < REFUSALS_MOST)
        p->n_refusals++;
    else
        atomic_store(&p->source->dead_topic_err, err);
    return err != RD_KAFKA_RESP_ERR_NO_ERROR;
}

static void begin_check(lii_kafka_producer *p)
{
    li_error err = LI_ERROR_INIT;

    if (start_client(p, &err) != LI_OK || !p->client) {
        lii_kafka_report(p->source->host, LI_SOURCE_WARNING, NULL, 0, "%s", err.text);
        atomic_store(&p->source->dead_topic_err, RD_KAFKA_RESP_ERR__INVALID_ARG);
    } else if (!lii_kafka_ticker_start(&p->client->ticker, check_topic, p)) {
        lii_kafka_report(p->source->host, LI_SOURCE_WARNING, NULL, 0,
                         "cannot start a thread to check the on-failure topic");
    }
}

/* librdkafka never recovers from a fatal error, and fails all records that it holds. The client stays until their
 * callbacks have returned, because these may send again. */
static void discard_failed_client_locked(lii_kafka_producer *p)
{
    char why[512];

    if (!p->client || !rd_kafka_fatal_error(p->client->handle, why, sizeof why))
        return;
    if (rd_kafka_outq_len(p->client->handle) > 0)
        return;
    lii_kafka_client_free(p->client);
    p->client = NULL;
    p->last_error[0] = '\0';
    if (!p->source)
        return;
    lii_kafka_report(p->source->host, LI_SOURCE_WARNING, NULL, 0,
                     "the producer of dead letters is replaced after a fatal error: %s", why);
    if (p->source->dead_topic)
        begin_check(p);
}

lii_kafka_producer *lii_kafka_producer_new(rd_kafka_conf_t *conf, const lii_kafka_iam *iam, lii_kafka *source)
{
    lii_kafka_producer *p = calloc(1, sizeof *p);

    if (!p) {
        rd_kafka_conf_destroy(conf);
        return NULL;
    }
    p->conf = conf;
    p->iam = *iam;
    p->source = source;
    rd_kafka_conf_set_events(conf, RD_KAFKA_EVENT_DR | RD_KAFKA_EVENT_ERROR);
    rd_kafka_conf_set_background_event_cb(conf, on_event);
    lii_kafka_set(conf, "statistics.interval.ms", "0", NULL);
    if (source && source->dead_topic)
        begin_check(p);
    return p;
}

void lii_kafka_producer_free(lii_kafka_producer *p, int wait_ms)
{
    if (!p)
        return;
    if (p->client) {
        rd_kafka_flush(p->client->handle, wait_ms);
        rd_kafka_purge(p->client->handle, RD_KAFKA_PURGE_F_QUEUE | RD_KAFKA_PURGE_F_INFLIGHT);
        rd_kafka_flush(p->client->handle, PURGE_MS);
        lii_kafka_client_free(p->client);
    }
    rd_kafka_conf_destroy(p->conf);
    free(p);
}

/* Records that the old producer still holds fail at once, and the mapping sends them again. */
void lii_kafka_producer_set(lii_kafka *k, lii_kafka_producer *producer)
{
    lii_kafka_producer *old;
    lii_kafka **link;

    if (!k->topics)
        return;
    pthread_mutex_lock(&k->topics->lock);
    old = k->producer;
    for (link = &k->topics->first; old && !producer && *link != k; link = &(*link)->next)
        ;
    if (old && !producer)
        *link = k->next;
    if (!old && producer) {
        k->next = k->topics->first;
        k->topics->first = k;
    }
    k->producer = producer;
    pthread_mutex_unlock(&k->topics->lock);
    lii_kafka_producer_free(old, producer ? 0 : PURGE_MS);
}

static li_slice key_of(const li_record *record)
{
    if (record->kind == LI_RECORD_CONSUMED)
        return record->group;
    for (size_t i = 0; i < record->n_attributes; i++)
        if (lii_slice_is(record->attributes[i].name, "key"))
            return record->attributes[i].value;
    return (li_slice){ NULL, 0 };
}

/* Only the dead letter of a consumer has headers. */
static rd_kafka_headers_t *headers_of(const li_record *record)
{
    rd_kafka_headers_t *headers;

    if (record->kind != LI_RECORD_CONSUMED)
        return NULL;
    headers = rd_kafka_headers_new(record->n_attributes);
    for (size_t i = 0; i < record->n_attributes; i++) {
        const li_record_attribute *h = &record->attributes[i];

        rd_kafka_header_add(headers, h->name.ptr, (ssize_t)h->name.len, h->value.ptr, (ssize_t)h->value.len);
    }
    return headers;
}

static li_status produce(rd_kafka_t *client, const char *topic, const li_record *record, delivery *d, li_error *err)
{
    rd_kafka_headers_t *headers = headers_of(record);
    li_slice key = key_of(record);
    rd_kafka_resp_err_t sent;

#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wpedantic" /* the macros of librdkafka use statement expressions */
    sent = rd_kafka_producev(client, RD_KAFKA_V_TOPIC(topic),
                             RD_KAFKA_V_VALUE((void *)(uintptr_t)record->body.ptr, record->body.len),
                             RD_KAFKA_V_KEY((void *)(uintptr_t)key.ptr, key.len), RD_KAFKA_V_HEADERS(headers),
                             RD_KAFKA_V_MSGFLAGS(RD_KAFKA_MSG_F_COPY), RD_KAFKA_V_OPAQUE(d), RD_KAFKA_V_END);
#pragma GCC diagnostic pop
    if (sent == RD_KAFKA_RESP_ERR_NO_ERROR)
        return LI_OK;
    if (headers)
        rd_kafka_headers_destroy(headers);
    return lii_fail(err, status_of(sent), LI_DETAIL_NONE, topic, LI_Z, "%s", rd_kafka_err2str(sent));
}

static lii_kafka_producer *producer_of_locked(const lii_kafka_topics *t, const li_record *record)
{
    const lii_kafka *k = t->first;

    while (k && !lii_slice_is(lii_measured(record->mapping), k->host->uuid))
        k = k->next;
    return k ? k->producer : NULL;
}

li_status lii_kafka_topics_put(lii_kafka_topics *t, lii_kafka_producer *usual, const li_record *record,
                               li_destination_done done, void *user, li_error *err)
{
    static const char scheme[] = "kafka://";
    char topic[LII_KAFKA_TOPIC_MOST + 1];
    size_t len = record->target.len;
    lii_kafka_producer *p;
    li_status status;
    delivery *d;

    if (len < sizeof scheme || len - (sizeof scheme - 1) >= sizeof topic ||
        memcmp(record->target.ptr, scheme, sizeof scheme - 1) != 0)
        return lii_fail(err, LI_E_INVALID, LI_DETAIL_NONE, record->target.ptr, len,
                        "a Kafka destination must have the form kafka://TOPIC, but is %.*s", LII_TEXT(record->target));
    snprintf(topic, sizeof topic, "%.*s", (int)(len - (sizeof scheme - 1)), record->target.ptr + sizeof scheme - 1);
    d = lii_alloc(&lii_malloc_allocator, sizeof *d);
    if (!d)
        return lii_no_memory(err, "a message");
    *d =
        (delivery){ done, user, record->error, record->error_size, record->kind == LI_RECORD_CONSUMED ? record : NULL };
    pthread_mutex_lock(&t->lock);
    p = producer_of_locked(t, record);
    if (!p)
        p = usual;
    if (p)
        discard_failed_client_locked(p);
    if (!p)
        status = lii_error(err, LI_E_NOT_FOUND, LI_DETAIL_NONE, topic,
                           "no Kafka cluster is configured for the destination kafka://%.200s", topic);
    else if (p->client || (status = start_client(p, err)) == LI_OK)
        status = produce(p->client->handle, topic, record, d, err);
    pthread_mutex_unlock(&t->lock);
    if (status != LI_OK)
        lii_free(&lii_malloc_allocator, d);
    return status;
}
