/* kafka.h - a topic of Kafka as event source: what its files share.
 *
 * librdkafka is the member of the group. It has threads of its own; they only say that there is news (group.c:
 * on_news), and everything else happens in the mapping's turn, which never waits for a broker. Each partition has its
 * own queue of fetched records, so that a lane takes what it has room for, and the rest waits there, bounded by
 * librdkafka's settings.
 *
 * The life of a partition: the group gives it (a lane appears), its records are fetched and committed, the group takes
 * it back: the engine is told by LI_SOURCE_REVOKE, ends or gives up the batch, commits, and calls stop; then the group
 * is answered. */
#ifndef LII_CONNECTOR_KAFKA_KAFKA_H
#define LII_CONNECTOR_KAFKA_KAFKA_H

#include <librdkafka/rdkafka.h>
#include <pthread.h>
#include <stdatomic.h>

#include <lambdainvoke/destination.h>
#include <lambdainvoke/kafka.h>
#include <lambdainvoke/sources.h>

#include "base/buf.h"
#include "base/format/event_log.h"
#include "base/slice.h"

enum { LII_KAFKA_TOPIC_MOST = 249, LII_KAFKA_REGION = 32 };

typedef struct lii_kafka_login lii_kafka_login;
typedef struct lii_kafka_token lii_kafka_token;
typedef struct lii_kafka_producer lii_kafka_producer;

/* Who signs the tokens of MSK's IAM authentication. */
typedef struct lii_kafka_iam {
    /* a copy, because the engine frees its own before it closes its mappings. get NULL: no IAM */
    li_access_provider provider;
    char region[LII_KAFKA_REGION];
} lii_kafka_iam;

/* A consumer or a producer. It is the opaque pointer of librdkafka's callbacks. */
typedef struct lii_kafka_client {
    rd_kafka_t *handle;
    lii_kafka_token *token; /* NULL: none */
    void *user;
} lii_kafka_client;

/* The producers of the destination kafka://TOPIC. It lives longer than all sources. */
typedef struct lii_kafka_topics {
    pthread_mutex_t lock;      /* guards the list, and the producers in it */
    struct lii_kafka *first;   /* the sources that have a producer */
    lii_kafka_producer *usual; /* of the first endpoint, for records of other mappings; may be NULL */
} lii_kafka_topics;

typedef struct lii_kafka_lane {
    struct lii_kafka_lane *next;
    rd_kafka_queue_t *records;
    int64_t finished; /* the first offset that is not; -1: nothing is known */
    int64_t committed;
    int64_t first;     /* the first offset that it ever gave; -1: none */
    uint64_t until_ms; /* 0: it is ours; to be left by then */
    int32_t partition;
    int32_t is_given; /* the engine knows it */
    char id[LII_KAFKA_TOPIC_MOST + 13];
} lii_kafka_lane;

/* Where partitions begin that have no commit: found by a thread that ends with it (start_offset.c). */
typedef struct lii_kafka_start_offset {
    rd_kafka_topic_partition_list_t *partitions;
    pthread_t thread;
    _Atomic int is_done;  /* the thread's last word */
    _Atomic int is_ended; /* nobody waits for it any more */
    int32_t is_running;
    int32_t n_old; /* partitions that were there when the mapping began; 0: it has not */
    rd_kafka_resp_err_t err;
} lii_kafka_start_offset;

typedef struct lii_kafka {
    li_allocator allocator;
    const li_source_host *host;
    rd_kafka_conf_t *conf;  /* all but the group and the login */
    lii_kafka_login *login; /* NULL: conf has it */
    uint32_t version;       /* of the fetched values that the client was created with */
    uint32_t n_refetches;
    uint64_t refetch_ms;               /* when they are fetched again; 0: nothing fails */
    int32_t is_fetching, is_unfetched; /* a lookup is in progress; the last one has failed */
    int32_t is_renewing;               /* the client is to be replaced */
    size_t n_fetches;                  /* not released */
    lii_kafka_topics *topics;          /* NULL: the source was not created for an endpoint */
    lii_kafka_producer *producer;      /* with this mapping's login; guarded by the lock of topics, as next is */
    struct lii_kafka *next;
    _Atomic int is_producer_refused;
    uint64_t latest_ms; /* the Unix time that LATEST stands for: when the mapping was created */
    lii_kafka_client *consumer;
    char *topic, *group, *cluster_arn, *servers;
    uint64_t leave_ms;
    rd_kafka_t *client; /* the consumer's handle; NULL: nobody reads */
    rd_kafka_queue_t *news, *commits;
    lii_kafka_lane *lanes;
    rd_kafka_topic_partition_list_t *leaving; /* the group wants them back; NULL: none */
    lii_kafka_start_offset start_offset;
    lii_buf text;            /* a record, while it is written */
    lii_buf head;            /* how each record of a partition begins */
    _Atomic int is_behind;   /* something was finished while a commit was under way: its answer is news */
    uint64_t next_commit_ms; /* not before */
    int32_t is_asked;        /* the engine has been asked to look again then */
    int32_t is_committing;
    int32_t is_troubled;
    /* the mapping shows an older failure, so the next one is reported even if it has the same code */
    int32_t is_result_stale;
    int32_t head_partition; /* -1: none */
} lii_kafka;

/* One record of a fetch: li_item.internal. What an event needs of the message, which has left the processor's caches by
 * then. */
typedef struct lii_kafka_record {
    rd_kafka_message_t *message;
    rd_kafka_headers_t *headers; /* NULL: it has none */
    int64_t timestamp;
    size_t size; /* of its headers in an event, at most */
    int32_t partition;
    int32_t is_append_time;
    char offset[24];
} lii_kafka_record;

/* ---- source.c: librdkafka writes to stderr unless it is given somebody else to tell */
void lii_kafka_silent(const rd_kafka_t *client, int level, const char *facility, const char *text);

/* ---- topics.c */
/* Takes conf. The client is created with the first record. source may be NULL. Returns NULL when out of memory. */
lii_kafka_producer *lii_kafka_producer_new(rd_kafka_conf_t *conf, const lii_kafka_iam *iam, lii_kafka *source);
void lii_kafka_producer_free(lii_kafka_producer *producer, int wait_ms); /* NULL is fine */
void lii_kafka_producer_set(lii_kafka *k, lii_kafka_producer *producer); /* frees the one before; NULL removes it */
li_status lii_kafka_topics_put(lii_kafka_topics *topics, const li_record *record, li_destination_done done, void *user,
                               li_error *err);

/* ---- client.c */
/* Takes conf, also when it fails. Returns NULL with the reason in why. */
lii_kafka_client *lii_kafka_client_new(rd_kafka_type_t type, rd_kafka_conf_t *conf, const lii_kafka_iam *iam,
                                       void *user, char *why, size_t size);
void lii_kafka_client_free(lii_kafka_client *client);
/* Takes over k's consumer, queues and lanes, whose callbacks must be disabled. They are freed in the background if
 * wait_ms is not enough. */
void lii_kafka_consumer_close(const lii_kafka *k, unsigned wait_ms);
/* Records that are left in the queue of a deleted partition would keep librdkafka before 2.6.1 from ever destroying the
 * client. */
void lii_kafka_queue_free(rd_kafka_queue_t *records);

/* ---- renew.c: fetches the login, joins the group when it is there, and handles the group's events */
li_status lii_kafka_keep_up(lii_kafka *k);

/* ---- access.c */
li_status lii_kafka_access(rd_kafka_conf_t *conf, const li_kafka_options *options, li_error *err);
/* Applies one method. Without a secret, it only selects the protocol and the mechanism. Without a type, it only sets
 * the user and the password. */
li_status lii_kafka_set_login(rd_kafka_conf_t *conf, const li_kafka_access *access, li_error *err);
li_status lii_kafka_set(rd_kafka_conf_t *conf, const char *name, const char *value, li_error *err);

/* ---- group.c: the member, its partitions and commits */
li_status lii_kafka_join(lii_kafka *k); /* also when it has */
void lii_kafka_serve(lii_kafka *k);     /* what has happened since */
/* what is finished; is_last: also while another commit is under way */
void lii_kafka_commit(lii_kafka *k, int is_last);
void lii_kafka_left(lii_kafka *k, lii_kafka_lane *lane);
void lii_kafka_revoke_all(lii_kafka *k); /* tells the mapping that its partitions are lost */
void lii_kafka_leave(lii_kafka *k);      /* the group; also when it has */
void lii_kafka_trouble(lii_kafka *k, rd_kafka_resp_err_t err, const char *text);

/* ---- start_offset.c */
int lii_kafka_start_offset_begin(lii_kafka *k, const rd_kafka_topic_partition_list_t *partitions);
void lii_kafka_start_offset_end(lii_kafka *k); /* waits for the thread */

/* ---- digits.c */
/* as lii_base64, where there is room; returns their end */
char *lii_kafka_digits(char *at, const char *data, size_t len);

/* ---- event.c: the bytes of events, and what filters and failure records say */
size_t lii_kafka_headers_size(const rd_kafka_headers_t *headers);
size_t lii_kafka_size(void *self, const li_item *item);
li_status lii_kafka_encode(void *self, const li_item *const *items, size_t n, const li_writer *out);
li_status lii_kafka_view(void *self, const li_item *item, const li_writer *out, li_slice data[2]);
li_status lii_kafka_describe(void *self, const li_source_lane *lane, const li_item *const *items, size_t n,
                             const li_writer *out);

#endif
