/* kafka.h - the declarations that the files of the Kafka connector share.
 *
 * librdkafka is the member of the consumer group. Its threads and ours only wake the mapping. Everything else happens in
 * the mapping's turn, which waits for a broker only when the consumer is closed.
 *
 * When the group assigns a partition (group.c), start_offset.c finds where it begins, and its lane is listed. buffer.c
 * holds its records until they are finished, and commit.c commits them. When the group revokes it, the engine gets
 * LI_SOURCE_REVOKE, ends the running batch and calls stop. Only then does the group get its answer.
 *
 * The records of li_consume finish in any order. progress.c commits that as metadata, from which resume.c goes on. */
#ifndef LII_CONNECTOR_KAFKA_KAFKA_H
#define LII_CONNECTOR_KAFKA_KAFKA_H

#include <librdkafka/rdkafka.h>
#include <pthread.h>
#include <stdatomic.h>

#include <lambdainvoke/batch.h>
#include <lambdainvoke/destination.h>
#include <lambdainvoke/kafka.h>
#include <lambdainvoke/sources.h>

#include "base/buf.h"
#include "base/format/event_log.h"
#include "base/owed.h"
#include "base/slice.h"
#include "connector/kafka/metadata.h"

enum { LII_KAFKA_TOPIC_MOST = 249, LII_KAFKA_REGION = 32 };

typedef struct lii_kafka_login lii_kafka_login;
typedef struct lii_kafka_token lii_kafka_token;
typedef struct lii_kafka_block lii_kafka_block;
typedef struct lii_kafka_lookup lii_kafka_lookup;
typedef struct lii_kafka_producer lii_kafka_producer;
typedef struct lii_kafka_topic_check lii_kafka_topic_check;

/* A topic that a source reads. It lives as long as the source, unlike its lanes. */
typedef struct lii_kafka_topic {
    struct lii_kafka_lane **by_partition;
    size_t n_partitions; /* the length of by_partition */
    int32_t n_old;       /* its number of partitions when the mapping began; 0: unknown. Only start_offset.c uses it */
    rd_kafka_resp_err_t err; /* why this topic of a list cannot be read */
    struct {
        int64_t current, previous; /* half of the UUID; 0: unknown */
        uint64_t seen_ms;          /* when the request was sent that has last returned current, by lii_kafka_real_ms */
    } id;                          /* topic_id.c */
    char name[LII_KAFKA_TOPIC_MOST + 1];
} lii_kafka_topic;

typedef struct lii_kafka_subscription {
    lii_kafka_topic *topics; /* sorted by name */
    size_t n, n_failing;
    size_t longest;                        /* the length of the longest name */
    char label[LII_KAFKA_TOPIC_MOST + 24]; /* for messages and the source's ARN */
} lii_kafka_subscription;

/* Who signs the tokens of MSK's IAM authentication. */
typedef struct lii_kafka_iam {
    /* a copy, because the engine frees its own before it closes its mappings. get NULL: no IAM */
    li_access_provider provider;
    char region[LII_KAFKA_REGION];
} lii_kafka_iam;

/* A thread that calls tick about once a second, until that returns 0. */
typedef struct lii_kafka_ticker {
    int (*tick)(void *user); /* NULL: there is no thread */
    void *user;
    pthread_t thread;
    pthread_mutex_t lock;
    pthread_cond_t changed;
    int is_ended;
} lii_kafka_ticker;

/* What a client knows about its broker and the metadata of commits. WORKS: it has read its own back. */
enum { LII_METADATA_UNTRIED, LII_METADATA_ACCEPTED, LII_METADATA_WORKS, LII_METADATA_FAILS };

/* A consumer or a producer. It is the opaque pointer of librdkafka's callbacks, and can outlive its source. */
typedef struct lii_kafka_client {
    rd_kafka_t *handle;
    lii_kafka_token *token; /* for MSK's IAM authentication; may be NULL */
    void *user;
    lii_kafka_ticker ticker;
    lii_kafka_lookup *end_lookups;      /* the ticker's */
    lii_kafka_lookup *start_lookups;    /* those of start_offset.c's thread */
    lii_kafka_topic_check *topic_check; /* NULL: it reads no list of topics */
    lii_buf partition_queues;           /* a pointer for each partition that the consumer has had */
    lii_buf secrets;                    /* as the query of a URI, for li_uri_redact */
    int log_level, is_debugging;        /* as the user has set them */

    _Atomic int metadata; /* LII_METADATA_* */
    int n_misses;         /* of the ticker, which looks for the stored metadata */

    pthread_mutex_t host_lock;
    const li_source_host *host; /* NULL: it has no open source */

    pthread_mutex_t lock;                   /* guards the following members of a consumer */
    pthread_cond_t looked_up;               /* a lookup has finished */
    int is_joining;                         /* it has asked to join its group, or is about to, and has no result yet */
    uint64_t heartbeat_ms;                  /* when the last heartbeat was answered, by lii_kafka_real_ms */
    rd_kafka_topic_partition_list_t *owned; /* the partitions whose ends the ticker looks up; may be NULL */
    rd_kafka_topic_partition_list_t *ends;  /* its result, until the turn takes it */
} lii_kafka_client;

/* The producers of the destination kafka://TOPIC. It lives longer than all sources. */
typedef struct lii_kafka_topics {
    pthread_mutex_t lock;    /* guards the list, and the producers in it */
    struct lii_kafka *first; /* the sources that have a producer */
} lii_kafka_topics;

/* A copy of a message: li_item.internal. It holds its block until it is finished and its fetches are released. */
typedef struct lii_kafka_record {
    struct lii_kafka_record *next, *previous;
    lii_kafka_block *block;
    const lii_kafka_topic *topic;
    li_slice key, value; /* ptr NULL: it has none */
    int64_t offset;
    int64_t resume_at; /* the offset to commit while it is the first unfinished one */
    int64_t timestamp;
    size_t size; /* an upper bound for the size of its headers in an event */
    int32_t partition;
    int32_t is_append_time;
    uint32_t n_headers;
    uint32_t key_hash; /* 0 until a commit needs it */
    lii_record_past past;
    uint8_t mark;                  /* lii_record_mark */
    uint8_t is_listed;             /* in its lane */
    uint8_t is_stale;              /* it is from before the log went back */
    char digits[20];               /* of the offset */
    li_record_attribute headers[]; /* all bytes follow them */
} lii_kafka_record;

/* What progress.c and resume.c keep for a partition. */
typedef struct lii_kafka_progress {
    lii_metadata *inherited;   /* until its last record has arrived. Nothing is fetched or committed meanwhile */
    lii_kafka_record *newest;  /* the last record that the next metadata must cover; it holds its block. May be NULL */
    uint64_t n_changes;        /* since the assignment */
    uint64_t n_sent, n_stored; /* of these changes */
    uint64_t n_measured;       /* of them, by lii_kafka_progress_measure */
    uint64_t n_awaited;        /* no record may start until so many are stored */
    int64_t doubted;           /* after a seek back, the first offset that had not arrived */
    int32_t n_seeks;           /* 0: no seek is under way */
    int32_t is_open;           /* as in the last commit */
    int32_t was_interrupted;
    int32_t overflows;  /* the last metadata could not cover newest */
    int32_t is_blocked; /* that has happened because of failing records */
    int32_t has_warned; /* of that */
} lii_kafka_progress;

/* A partition that is or was assigned. An offset of -1 is unknown. */
typedef struct lii_kafka_lane {
    struct lii_kafka_lane *next;
    const lii_kafka_topic *topic;
    lii_kafka_record *first, *last; /* the unfinished records */
    lii_kafka_record *unfetched;    /* the first of them that the engine does not have */
    lii_kafka_block *block;         /* it holds the one that is being filled; may be NULL */
    size_t bytes;                   /* of the unfetched ones */
    int64_t committed;
    int64_t finished;       /* the offset to commit */
    int64_t expected;       /* the offset that librdkafka should deliver next */
    int64_t end;            /* of the partition on its broker */
    int64_t last_timestamp; /* of the record before expected */
    uint64_t fed_ms;        /* when it last had all the records that it needed, by lii_kafka_real_ms */
    uint64_t until_ms;      /* the deadline of its revocation; 0: it is ours */
    lii_owed owed;          /* its end or a record, since a lookup of the end has failed */
    uint64_t rewound_ms;    /* when it last went back to offset 0, by lii_kafka_real_ms; 0: never */
    int64_t topic_id;       /* of the topic that its offsets belong to; 0: unknown */
    struct {
        rd_kafka_resp_err_t err; /* 0: the next batch is not known to be damaged */
        int64_t offset;
        uint64_t retry_ms; /* it is paused until then, by lii_kafka_real_ms; 0: it is being read again */
    } damage;
    lii_kafka_progress progress;
    rd_kafka_resp_err_t lookup_err;
    int32_t n_committing;        /* the commits under way that include it */
    rd_kafka_resp_err_t refusal; /* of its last commit, if that spares the other topics */
    int32_t is_retry_due;        /* of that commit */
    int32_t partition;
    int32_t is_given;      /* the engine has been told of this lane, and has not stopped it */
    int32_t is_queue_kept; /* in partition_queues */
    int32_t is_denied;     /* its last fetch was not authorized */
    int32_t is_paused, is_starved;
    char id[LII_KAFKA_TOPIC_MOST + 13];
} lii_kafka_lane;

/* The state of buffer.c. */
typedef struct lii_kafka_buffer {
    rd_kafka_queue_t *queue;  /* librdkafka's, for all partitions */
    rd_kafka_message_t *head; /* taken from it, but not yet accepted by its lane */
    size_t queue_size, budget;
    size_t bytes;            /* of all unfetched records */
    size_t moved, consumed;  /* bytes since the fetchers were last woken, and since brisk_until_ms was set */
    uint64_t brisk_until_ms; /* until then, the handlers count as fast */
    size_t n_starved;
    lii_kafka_block *spares; /* record.c */
    size_t n_spares;
} lii_kafka_buffer;

/* The search for the offsets at which newly assigned partitions begin (start_offset.c). */
typedef struct lii_kafka_start_offset {
    rd_kafka_topic_partition_list_t *partitions; /* with those offsets; NULL: there is no search */
    rd_kafka_topic_partition_list_t *committed;  /* the same partitions, with the group's offsets */
    pthread_t thread;
    _Atomic int is_done;  /* the thread has finished */
    _Atomic int is_ended; /* tells the thread to stop, because its result is no longer needed */
    int32_t is_running;
    rd_kafka_resp_err_t reported; /* the thread's last warning */
} lii_kafka_start_offset;

typedef struct lii_kafka {
    li_allocator allocator;
    const li_source_host *host;
    rd_kafka_conf_t *conf, *producer_conf; /* all but the group and the login */
    lii_kafka_login *login;                /* NULL: conf has it */
    uint32_t version;                      /* of the fetched values that the client was created with */
    uint32_t n_refetches;
    uint64_t refetch_ms;               /* when they are fetched again; 0: nothing fails */
    uint64_t rejoin_ms;                /* after a fatal error, no client is created before this time */
    uint32_t n_fatal;                  /* recent fatal errors of librdkafka */
    int32_t is_fetching, is_unfetched; /* a lookup is in progress; the last one has failed */
    int32_t is_renewing;               /* the client is to be replaced */
    lii_kafka_topics *topics;          /* NULL: the source needs no producer */
    struct lii_kafka_clusters *own;    /* of li_consume: a reference to its endpoint; otherwise NULL */
    lii_kafka_producer *producer;      /* with this mapping's login; guarded by the lock of topics, as next is */
    struct lii_kafka *next;
    _Atomic int is_producer_refused;
    const char *dead_topic;     /* the on-failure topic that the producer checks; NULL: none */
    _Atomic int dead_topic_err; /* the result of that check */
    uint64_t latest_ms;         /* the Unix time that LATEST stands for: when the mapping was created */
    lii_kafka_client *consumer;
    lii_kafka_subscription subscription;
    char *group, *cluster_arn, *servers;
    uint64_t leave_ms;
    rd_kafka_t *client; /* the consumer's handle; NULL: nobody reads */
    rd_kafka_queue_t *news, *commits;
    lii_kafka_lane *lanes;
    size_t n_owned;
    lii_kafka_buffer buffer;
    int32_t is_classic;  /* the group uses Kafka's classic protocol */
    int32_t will_rejoin; /* librdkafka joins again after the next assignment */
    int32_t is_closing;
    int32_t is_from_latest; /* a new group starts at latest_ms */
    int32_t has_held_lane;  /* lii_kafka_commit_holds has refused a fetch */
    uint64_t quiet_ms;      /* how long commits wait after a heartbeat */
    uint64_t unsettled_ms;  /* since when it has been outside its group or in a rebalance; 0: it is not */
    int32_t concern;        /* what the mapping shows while librdkafka reports no error (health.c) */
    char position[24];      /* for li_source_backlog */
    rd_kafka_topic_partition_list_t *leaving; /* the partitions that are being revoked; NULL: none */
    lii_kafka_start_offset start_offset;
    struct {
        rd_kafka_queue_t *results; /* NULL until the client's first request */
        uint64_t asked_ms;         /* by lii_kafka_real_ms */
        uint64_t await_until_ms;   /* when an assignment stops waiting for them */
        uint32_t cluster;          /* a hash of its ID */
        int32_t is_asking;
        int32_t is_doubted;  /* there has been a sign of a change since the last request */
    } ids;                   /* topic_id.c */
    lii_metadata *metadata;  /* of li_consume: the one that is being written; otherwise NULL */
    int32_t is_held;         /* that consumer is paused or stopping */
    int32_t has_changes;     /* for its next commit, in this turn */
    lii_buf text;            /* scratch buffer for encoding */
    lii_buf head;            /* the cached start of a record's JSON, for head_topic and head_partition */
    _Atomic int is_behind;   /* more is waiting for the commit in flight, so its result must wake the mapping */
    uint64_t next_commit_ms; /* the earliest time of the next commit */
    uint64_t interval_ms;    /* auto.commit.interval.ms; 0: it is not given */
    uint64_t last_commit_ms;
    uint64_t asked_ms; /* when the engine has been asked to look again */
    int32_t is_urgent; /* the next commit does not wait for the interval */
    int32_t n_committing;
    int32_t splits_commit;          /* the next one has a request for each topic */
    uint64_t unconfirmed_ms;        /* when the first commit since the last successful one was sent; 0: none was */
    lii_owed rejoin_owed;           /* the end of a rebalance, after the loss of a partition that owed a response */
    lii_owed commit_owed;           /* a successful commit, outside a rebalance */
    rd_kafka_resp_err_t commit_err; /* of the last commit that has a result */
    int32_t is_troubled;
    /* the mapping shows an older failure, so the next one is reported even if it has the same code */
    int32_t is_result_stale;
    int32_t head_partition;
    const lii_kafka_topic *head_topic; /* NULL: there is no head */
} lii_kafka;

/* topic may be NULL. */
static inline lii_kafka_lane *lii_kafka_lane_at(const lii_kafka_topic *topic, int32_t partition)
{
    return topic && (size_t)partition < topic->n_partitions ? topic->by_partition[partition] : NULL;
}

/* ---- source.c */
lii_kafka_lane *lii_kafka_lane_of(const lii_kafka *k, const li_source_lane *like); /* NULL: it was never assigned */
li_status lii_kafka_check_topic(li_slice topic, li_error *err);

/* ---- subscription.c */
/* Parses "NAME,NAME,…" into a zeroed s. The caller frees s->topics, also after a failure. */
li_status lii_kafka_subscription_read(lii_kafka_subscription *s, const li_allocator *allocator, li_slice list,
                                      li_error *err);
lii_kafka_topic *lii_kafka_topic_named(const lii_kafka_subscription *s, const char *name);           /* or NULL */
lii_kafka_lane *lii_kafka_lane_for(const lii_kafka *k, const rd_kafka_topic_partition_t *partition); /* or NULL */

/* ---- topic_check.c. A check may be NULL, and is freed with free. */
int lii_kafka_spares_other_topics(const lii_kafka *k, rd_kafka_resp_err_t err); /* it is about one topic of a list */
lii_kafka_topic_check *lii_kafka_topic_check_new(const lii_kafka_subscription *s);
void lii_kafka_topic_check_doubt(lii_kafka_topic_check *check); /* librdkafka has found a topic unavailable */
void lii_kafka_topic_check_run(lii_kafka_topic_check *check, rd_kafka_t *client, int wait_ms);
int lii_kafka_topic_check_update(lii_kafka *k); /* returns 1 if the error of a topic has changed */
void lii_kafka_topic_check_show(const lii_kafka *k);

/* ---- topic_id.c */
void lii_kafka_topic_ids_refresh(lii_kafka *k); /* at each assignment; it also begins the checks */
int lii_kafka_topic_ids_are_awaited(const lii_kafka *k);
void lii_kafka_topic_ids_check(lii_kafka *k); /* does not wait */
void lii_kafka_topic_ids_end(lii_kafka *k);
/* Sets the topic_id of a newly assigned lane. Returns 1 if the commit is of a deleted topic. */
int lii_kafka_topic_id_inherit(lii_kafka *k, lii_kafka_lane *lane, const rd_kafka_topic_partition_t *committed);
void lii_kafka_topic_id_write(const lii_kafka *k, const lii_kafka_lane *lane, rd_kafka_topic_partition_t *commit);

/* ---- settings.c */
void lii_kafka_configure_consumer(lii_kafka *k, const li_kafka_options *options); /* the defaults of li_consume */
li_status lii_kafka_configure(lii_kafka *k, const li_kafka_options *options, li_error *err);
li_status lii_kafka_set_all(rd_kafka_conf_t *conf, const char *const *settings, li_error *err); /* NULL sets none */
rd_kafka_conf_t *lii_kafka_producer_conf_new(void);
uint64_t lii_kafka_number(const rd_kafka_conf_t *conf, const char *name);
int lii_kafka_is_older_than(int major, int minor, int patch); /* about the librdkafka that is loaded */

/* ---- part.c */
void lii_kafka_clusters_release(void *clusters); /* clusters may be NULL */

/* ---- ticker.c */
uint64_t lii_kafka_real_ms(void); /* monotonic, also if the engine's clock is virtual */
int lii_kafka_ticker_start(lii_kafka_ticker *ticker, int (*tick)(void *user), void *user); /* 0: it has failed */
void lii_kafka_ticker_stop(lii_kafka_ticker *ticker); /* waits for the thread, if there is one */

/* ---- log.c */
/* lane may be NULL. */
__attribute__((format(printf, 5, 6))) void lii_kafka_report(const li_source_host *host, int32_t incident,
                                                            const lii_kafka_lane *lane, uint64_t n, const char *format,
                                                            ...);
void lii_kafka_log_attach(lii_kafka_client *client, rd_kafka_conf_t *conf);

/* ---- health.c */
void lii_kafka_trouble(lii_kafka *k, rd_kafka_resp_err_t err, const char *text); /* or the recovery, with no error */
int lii_kafka_is_unreachable(const lii_kafka *k);
void lii_kafka_check_health(lii_kafka *k);

/* ---- destination.c: serves the mapping's on-failure topic, if nothing else does */
li_status lii_kafka_destination_open(lii_kafka *k, li_error *err);

/* ---- topics.c */
/* Takes conf. source may be NULL. Returns NULL when out of memory. */
lii_kafka_producer *lii_kafka_producer_new(rd_kafka_conf_t *conf, const lii_kafka_iam *iam, lii_kafka *source);
void lii_kafka_producer_free(lii_kafka_producer *producer, int wait_ms); /* producer may be NULL */
void lii_kafka_producer_set(lii_kafka *k, lii_kafka_producer *producer); /* frees the one before; NULL removes it */
/* usual takes the records that come from none of the sources, and may be NULL. */
li_status lii_kafka_topics_put(lii_kafka_topics *topics, lii_kafka_producer *usual, const li_record *record,
                               li_destination_done done, void *user, li_error *err);

/* ---- client.c */
/* Takes conf, also when it fails. A consumer's user is its source. Returns NULL with the reason in why. */
lii_kafka_client *lii_kafka_client_new(rd_kafka_type_t type, rd_kafka_conf_t *conf, const lii_kafka_iam *iam,
                                       void *user, char *why, size_t size);
void lii_kafka_client_free(lii_kafka_client *client);
/* Takes over k's consumer and queues, whose callbacks must be disabled. They are freed in the background if
 * wait_ms is not enough, or if a lookup is slow. */
void lii_kafka_consumer_close(const lii_kafka *k, unsigned wait_ms);

/* ---- renew.c: fetches the login, joins the group when it is there, and handles the group's events */
li_status lii_kafka_keep_up(lii_kafka *k);

/* ---- access.c */
li_status lii_kafka_access(rd_kafka_conf_t *conf, const li_kafka_options *options, li_error *err);
/* Applies one method. Without a secret, it only selects the protocol and the mechanism. Without a type, it only sets
 * the user and the password. */
li_status lii_kafka_set_login(rd_kafka_conf_t *conf, const li_kafka_access *access, li_error *err);
li_status lii_kafka_set(rd_kafka_conf_t *conf, const char *name, const char *value, li_error *err);

/* ---- group.c */
li_status lii_kafka_join(lii_kafka *k); /* does nothing if there is a consumer */
void lii_kafka_serve(lii_kafka *k);     /* handles what has happened since the last call */
void lii_kafka_left(lii_kafka *k, lii_kafka_lane *lane);
void lii_kafka_revoke_all(lii_kafka *k); /* tells the mapping that its partitions are lost */
void lii_kafka_leave(lii_kafka *k);      /* does nothing if there is no consumer */

/* ---- commit.c */
void lii_kafka_commit_attach(lii_kafka_client *consumer, rd_kafka_conf_t *conf);
void lii_kafka_commit_see_line(lii_kafka_client *consumer, const char *facility, const char *text);
void lii_kafka_set_joining(lii_kafka_client *consumer, int is_joining);
int lii_kafka_is_joining(lii_kafka_client *consumer);
int lii_kafka_has_uncommitted(const lii_kafka *k);
int lii_kafka_commit_holds(lii_kafka *k, const lii_kafka_lane *lane); /* 1: fetch nothing until LI_SOURCE_READY */
void lii_kafka_take_commits(lii_kafka *k);                            /* reads their results */
void lii_kafka_commit_retry_refused(lii_kafka *k); /* the next commit includes the lanes that have a refusal */
void lii_kafka_commit_soon(lii_kafka *k);
int lii_kafka_commit_if_safe(lii_kafka *k); /* returns 0 if the commit has to wait */
void lii_kafka_commit_now(lii_kafka *k);    /* only while librdkafka waits for the answer to a rebalance event */

/* ---- progress.c */
extern const lii_consumer_ops lii_kafka_consumer_ops;
uint32_t lii_kafka_place(const lii_kafka *k, const lii_kafka_lane *lane); /* for lii_metadata_begin */
uint32_t lii_kafka_fingerprint(const lii_kafka_record *record);
void lii_kafka_progress_cover(lii_kafka *k, lii_kafka_lane *lane, lii_kafka_record *newest); /* NULL: no record */
int lii_kafka_progress_is_unstored(const lii_kafka *k, const lii_kafka_lane *lane);
int lii_kafka_progress_is_awaited(const lii_kafka *k, const lii_kafka_lane *lane);
int lii_kafka_has_stored_marks(void *self);                         /* no lane is awaited */
int lii_kafka_progress_measure(lii_kafka *k, lii_kafka_lane *lane); /* returns 0 if nothing has changed */
void lii_kafka_progress_write(lii_kafka *k, lii_kafka_lane *lane, rd_kafka_topic_partition_t *commit);
void lii_kafka_progress_committed(lii_kafka *k, lii_kafka_lane *lane, rd_kafka_resp_err_t err);
/* On the ticker's thread. */
void lii_kafka_progress_read_back(lii_kafka_client *consumer, const rd_kafka_topic_partition_list_t *owned);

/* ---- resume.c */
void lii_kafka_resume_begin(lii_kafka *k, lii_kafka_lane *lane, const rd_kafka_topic_partition_t *committed);
/* The fate of a record or of the partition's end. SKIP: it is finished. IGNORE: it will come again. */
typedef enum lii_resume_fate { LII_RESUME_TAKE, LII_RESUME_SKIP, LII_RESUME_IGNORE } lii_resume_fate;
lii_resume_fate lii_kafka_resume_judge(lii_kafka *k, lii_kafka_lane *lane, const rd_kafka_message_t *message);
void lii_kafka_resume_taken(lii_kafka *k, lii_kafka_lane *lane, const rd_kafka_message_t *message); /* as lane->last */
void lii_kafka_resume_end(lii_kafka *k, lii_kafka_lane *lane);

/* ---- buffer.c */
/* Moves records from librdkafka to their lanes. The engine is woken for all lanes but fetching, which may be NULL. */
void lii_kafka_buffer_fill(lii_kafka *k, const lii_kafka_lane *fetching);
size_t lii_kafka_buffer_fetch(lii_kafka *k, lii_kafka_lane *lane, li_item *items, size_t max);
void lii_kafka_buffer_rewind(lii_kafka *k, lii_kafka_lane *lane,
                             int64_t last); /* to the record after last, or to the first one */
void lii_kafka_buffer_finish(lii_kafka *k, lii_kafka_lane *lane, int64_t last);
void lii_kafka_buffer_remove(lii_kafka *k, lii_kafka_lane *lane, lii_kafka_record *fetched);
void lii_kafka_buffer_remove_last(lii_kafka *k, lii_kafka_lane *lane); /* which is not fetched */
void lii_kafka_buffer_restart(lii_kafka *k, lii_kafka_lane *lane);     /* at offset 0 of a recreated topic */
void lii_kafka_buffer_clear(lii_kafka *k, lii_kafka_lane *lane);
void lii_kafka_buffer_review(lii_kafka *k); /* about once a second */

/* ---- record.c */
lii_kafka_record *lii_kafka_record_new(lii_kafka *k, lii_kafka_lane *lane,
                                       rd_kafka_message_t *message); /* NULL: out of memory */
/* Returns a copy with a block of its own, or NULL if the record has one, or memory runs out. */
lii_kafka_record *lii_kafka_record_separate(lii_kafka *k, const lii_kafka_record *record);
void lii_kafka_block_retain(lii_kafka_block *block);
void lii_kafka_record_lend(lii_kafka_record *record, li_item *item);
li_status lii_kafka_read(void *self, const li_item *item, li_batch_record *record, li_record_taker take, void *user);
void lii_kafka_block_release(lii_kafka *k, lii_kafka_block *block); /* block may be NULL */
void lii_kafka_spares_free(lii_kafka *k);

/* ---- lookup.c. *newest begins a chain of requests, which only one thread uses at a time. */
uint64_t lii_kafka_fetch_timeout_ms(const rd_kafka_conf_t *conf); /* librdkafka discards a fetch that takes longer */
/* Returns a copy of the list, with the offset for each of its times or an error. Returns NULL after wait_ms, and the next
 * call then goes on waiting for the same request. */
rd_kafka_topic_partition_list_t *lii_kafka_look_up(lii_kafka_client *consumer, lii_kafka_lookup **newest,
                                                   const rd_kafka_topic_partition_list_t *list, int wait_ms);
void lii_kafka_lookups_forget(lii_kafka_lookup **newest); /* the next call makes a new request */
void lii_kafka_lookups_end(lii_kafka_lookup **newest);    /* waits for their threads */

/* ---- lag.c */
int lii_kafka_lag_tick(void *consumer);
rd_kafka_topic_partition_list_t *lii_kafka_list_owned(const lii_kafka *k); /* each with RD_KAFKA_OFFSET_END */
void lii_kafka_lag_follow(lii_kafka *k);                                   /* after the assignment has changed */
int lii_kafka_lag_update(lii_kafka *k); /* returns 0 if there was no tick since the last call */
void lii_kafka_lag_describe(lii_kafka *k, const lii_kafka_lane *lane, li_source_backlog *backlog);

/* ---- start_offset.c */
void lii_kafka_start_offset_begin(lii_kafka *k, const rd_kafka_topic_partition_list_t *partitions);
int lii_kafka_start_offset_poll(lii_kafka *k);  /* returns 1 if a search has its result */
void lii_kafka_start_offset_stop(lii_kafka *k); /* waits for the thread */
void lii_kafka_start_offset_end(lii_kafka *k);  /* also frees the result */

/* ---- digits.c */
/* Writes base64 like lii_base64, into a buffer that must be large enough. Returns the end of the output. */
char *lii_kafka_digits(char *at, const char *data, size_t len);

/* ---- event.c: encodes records for events, filters and failure records */
size_t lii_kafka_headers_size(const lii_kafka_record *record);
size_t lii_kafka_size(void *self, const li_item *item);
li_status lii_kafka_encode(void *self, const li_item *const *items, size_t n, const li_writer *out);
li_status lii_kafka_view(void *self, const li_item *item, const li_writer *out, li_slice data[2]);
li_status lii_kafka_describe(void *self, const li_source_lane *lane, const li_item *const *items, size_t n,
                             const li_writer *out);

#endif
