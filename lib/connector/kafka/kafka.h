/* kafka.h - a topic of Kafka as event source: what its files share.
 *
 * librdkafka is the member of the group. It has threads of its own; they only say that there is news (group.c: on_news), and everything
 * else happens in the mapping's turn, which never waits for a broker. Each partition has its own queue of fetched records, so that a lane
 * takes what it has room for, and the rest waits there, bounded by librdkafka's settings.
 *
 * The life of a partition: the group gives it (a lane appears), its records are fetched and committed, the group takes it back: the engine
 * is told by LI_SOURCE_REVOKE, ends or gives up the batch, commits, and calls stop; then the group is answered. */
#ifndef LII_CONNECTOR_KAFKA_KAFKA_H
#define LII_CONNECTOR_KAFKA_KAFKA_H

#include <librdkafka/rdkafka.h>
#include <pthread.h>
#include <stdatomic.h>

#include <lambdainvoke/destination.h>
#include <lambdainvoke/kafka.h>

#include "base/buf.h"
#include "base/format/event_log.h"
#include "base/slice.h"

enum { LII_KAFKA_TOPIC_MOST = 249 };

typedef struct lii_kafka_lane {
    struct lii_kafka_lane *next;
    rd_kafka_queue_t *records;
    int64_t finished;                 /* the first offset that is not; -1: nothing is known */
    int64_t committed;
    int64_t first;                    /* the first offset that it ever gave; -1: none */
    uint64_t until_ms;                /* 0: it is ours; to be left by then */
    int32_t partition;
    int32_t is_given;                 /* the engine knows it */
    char id[LII_KAFKA_TOPIC_MOST + 13];
} lii_kafka_lane;

/* Where partitions begin that have no commit: found by a thread that ends with it (start_offset.c). */
typedef struct lii_kafka_start_offset {
    rd_kafka_topic_partition_list_t *partitions;
    pthread_t thread;
    _Atomic int is_done;              /* the thread's last word */
    _Atomic int is_ended;             /* nobody waits for it any more */
    int32_t is_running;
    int32_t n_old;                    /* partitions that were there when the mapping began; 0: it has not */
    rd_kafka_resp_err_t err;
} lii_kafka_start_offset;

typedef struct lii_kafka {
    li_allocator allocator;
    const li_source_host *host;
    rd_kafka_conf_t *conf;            /* all but the group */
    char *topic, *group, *cluster_arn, *servers;
    uint64_t leave_ms;
    rd_kafka_t *client;               /* NULL: nobody reads */
    rd_kafka_queue_t *news, *commits;
    lii_kafka_lane *lanes;
    rd_kafka_topic_partition_list_t *leaving; /* the group wants them back; NULL: none */
    lii_kafka_start_offset start_offset;
    lii_buf text;                     /* a record, while it is written */
    lii_buf head;                     /* how each record of a partition begins */
    _Atomic int is_behind;            /* something was finished while a commit was under way: its answer is news */
    uint64_t next_commit_ms;          /* not before */
    int32_t is_asked;                 /* the engine has been asked to look again then */
    int32_t is_committing;
    int32_t is_troubled;
    int32_t head_partition;           /* -1: none */
} lii_kafka;

/* One record of a fetch: li_item.internal. What an event needs of the message, which has left the processor's caches by then. */
typedef struct lii_kafka_record {
    rd_kafka_message_t *message;
    rd_kafka_headers_t *headers;      /* NULL: it has none */
    int64_t timestamp;
    size_t size;                      /* of its headers in an event, at most */
    int32_t partition;
    int32_t is_append_time;
    char offset[24];
} lii_kafka_record;

/* ---- source.c: librdkafka writes to stderr unless it is given somebody else to tell */
void lii_kafka_silent(const rd_kafka_t *client, int level, const char *facility, const char *text);

/* ---- topics.c: user is freed with the destination, or at once on failure */
li_status lii_kafka_topics_new(const char *servers, const char *const *settings, void (*free_user)(void *user), void *user, li_destination *out,
                               li_error *err);

/* ---- access.c */
li_status lii_kafka_access(rd_kafka_conf_t *conf, const li_kafka_options *options, li_error *err);
li_status lii_kafka_set(rd_kafka_conf_t *conf, const char *name, const char *value, li_error *err);

/* ---- group.c: the member, its partitions and commits */
li_status lii_kafka_join(lii_kafka *k);            /* also when it has */
void lii_kafka_serve(lii_kafka *k);                /* what has happened since */
void lii_kafka_commit(lii_kafka *k, int is_last);  /* what is finished; is_last: also while another commit is under way */
void lii_kafka_left(lii_kafka *k, lii_kafka_lane *lane);
void lii_kafka_leave(lii_kafka *k);                /* the group; also when it has */
void lii_kafka_trouble(lii_kafka *k, rd_kafka_resp_err_t err, const char *text);

/* ---- start_offset.c */
int lii_kafka_start_offset_begin(lii_kafka *k, const rd_kafka_topic_partition_list_t *partitions);
void lii_kafka_start_offset_end(lii_kafka *k);            /* waits for the thread */

/* ---- digits.c */
char *lii_kafka_digits(char *at, const char *data, size_t len);           /* as lii_base64, where there is room; returns their end */

/* ---- event.c: the bytes of events, and what filters and failure records say */
size_t lii_kafka_headers_size(const rd_kafka_headers_t *headers);
size_t lii_kafka_size(void *self, const li_item *item);
li_status lii_kafka_encode(void *self, const li_item *const *items, size_t n, const li_writer *out);
li_status lii_kafka_view(void *self, const li_item *item, const li_writer *out, li_slice data[2]);
li_status lii_kafka_describe(void *self, const li_source_lane *lane, const li_item *const *items, size_t n, const li_writer *out);

#endif
