/* topics.c - kafka://TOPIC as a destination: what was given up becomes messages of that topic, with the keys that they had (ESM-200, 208).
 *
 * The client is made with the first record. Its answers come on a thread of librdkafka's. */
#include <stdlib.h>

#include "base/error.h"
#include "connector/kafka/kafka.h"

enum { LAST_WORD_MS = 5000 };

typedef struct topics {
    rd_kafka_conf_t *conf;
    pthread_mutex_t lock;             /* of client, until it is there */
    rd_kafka_t *client;
    void (*free)(void *user);
    void *user;
} topics;

typedef struct delivery {
    li_destination_done done;
    void *user;
} delivery;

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

static void on_event(rd_kafka_t *client, rd_kafka_event_t *event, void *user)
{
    const rd_kafka_message_t *message;

    (void)client, (void)user;
    while (rd_kafka_event_type(event) == RD_KAFKA_EVENT_DR && (message = rd_kafka_event_message_next(event)) != NULL) {
        delivery *d = message->_private;

        d->done(d->user, status_of(message->err));
        lii_free(&lii_malloc_allocator, d);
    }
    rd_kafka_event_destroy(event);
}

static rd_kafka_t *client_of(topics *t)
{
    rd_kafka_queue_t *answers, *thread;
    rd_kafka_conf_t *conf;
    char why[256];

    pthread_mutex_lock(&t->lock);
    if (!t->client) {
        conf = rd_kafka_conf_dup(t->conf);
        t->client = rd_kafka_new(RD_KAFKA_PRODUCER, conf, why, sizeof why);
        if (!t->client) {
            rd_kafka_conf_destroy(conf);
        } else {
            answers = rd_kafka_queue_get_main(t->client);
            thread = rd_kafka_queue_get_background(t->client);
            rd_kafka_queue_forward(answers, thread);
            rd_kafka_queue_destroy(answers);
            rd_kafka_queue_destroy(thread);
        }
    }
    pthread_mutex_unlock(&t->lock);
    return t->client;
}

static li_status topics_put(void *self, const li_record *record, li_destination_done done, void *user, li_error *err)
{
    static const char scheme[] = "kafka://";
    char topic[LII_KAFKA_TOPIC_MOST + 1];
    size_t len = record->target.len, i;
    const li_slice *key = NULL;
    rd_kafka_resp_err_t sent;
    rd_kafka_t *client;
    delivery *d;

    if (len < sizeof scheme || len - (sizeof scheme - 1) >= sizeof topic || memcmp(record->target.ptr, scheme, sizeof scheme - 1) != 0)
        return lii_fail(err, LI_E_INVALID, LI_DETAIL_NONE, record->target.ptr, len,
                        "a Kafka destination must have the form kafka://TOPIC, but is %.*s", LII_TEXT(record->target));
    for (i = 0; i < record->n_attributes && !key; i++)
        key = lii_slice_is(record->attributes[i].name, "key") ? &record->attributes[i].value : NULL;
    len -= sizeof scheme - 1;
    memcpy(topic, record->target.ptr + sizeof scheme - 1, len);
    topic[len] = '\0';
    client = client_of(self);
    d = client ? lii_alloc(&lii_malloc_allocator, sizeof *d) : NULL;
    if (!d)
        return lii_no_memory(err, "a message");
    d->done = done;
    d->user = user;
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wpedantic"   /* the macros of librdkafka use statement expressions */
    sent = rd_kafka_producev(client, RD_KAFKA_V_TOPIC(topic), RD_KAFKA_V_VALUE((void *)(uintptr_t)record->body.ptr, record->body.len),
                             RD_KAFKA_V_KEY((void *)(uintptr_t)(key ? key->ptr : NULL), key ? key->len : 0), RD_KAFKA_V_MSGFLAGS(RD_KAFKA_MSG_F_COPY), RD_KAFKA_V_OPAQUE(d), RD_KAFKA_V_END);
#pragma GCC diagnostic pop
    if (sent == RD_KAFKA_RESP_ERR_NO_ERROR)
        return LI_OK;
    lii_free(&lii_malloc_allocator, d);
    return lii_fail(err, status_of(sent), LI_DETAIL_NONE, topic, LI_Z, "%s", rd_kafka_err2str(sent));
}

static void topics_free(void *self)
{
    topics *t = self;

    if (t->client) {
        rd_kafka_flush(t->client, LAST_WORD_MS);
        rd_kafka_purge(t->client, RD_KAFKA_PURGE_F_QUEUE | RD_KAFKA_PURGE_F_INFLIGHT);
        rd_kafka_flush(t->client, LAST_WORD_MS);
        rd_kafka_destroy(t->client);
    }
    rd_kafka_conf_destroy(t->conf);
    pthread_mutex_destroy(&t->lock);
    t->free(t->user);
    free(t);
}

static const li_destination_ops ops = { sizeof ops, 1, LI_DESTINATION_DURABLE, "kafka", topics_put, topics_free };

li_status lii_kafka_topics_new(const char *servers, const char *const *settings, void (*free_user)(void *user), void *user, li_destination *out,
                               li_error *err)
{
    topics *t = calloc(1, sizeof *t);
    li_status status = LI_OK;

    if (!t || pthread_mutex_init(&t->lock, NULL) != 0) {
        free(t);
        free_user(user);
        return lii_no_memory(err, "a destination");
    }
    t->free = free_user;
    t->user = user;
    t->conf = rd_kafka_conf_new();
    rd_kafka_conf_set_log_cb(t->conf, lii_kafka_silent);
    rd_kafka_conf_set_events(t->conf, RD_KAFKA_EVENT_DR);
    rd_kafka_conf_set_background_event_cb(t->conf, on_event);
    status = lii_kafka_set(t->conf, "bootstrap.servers", servers, err);
    for (; status == LI_OK && settings && settings[0]; settings += 2)
        status = lii_kafka_set(t->conf, settings[0], settings[1], err);
    out->ops = &ops;
    out->self = t;
    if (status != LI_OK)
        topics_free(t);
    return status;
}
