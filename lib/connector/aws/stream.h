/* stream.h - a stream of shards as event source: stream.c is the source, list.c lists its shards, shard.c reads them,
 * kinesis.c and dynamodb.c know how a service calls things.
 *
 * A shard has one request at a time: for an iterator, then for records, as long as its lane asks for more than has
 * arrived. What is read is remembered by sequence number, never by iterator: one that has expired is made again behind
 * the last record (ESM-109, 273). A position without a record is a time, written @MILLISECONDS.
 *
 * The position that the mapping stores is that text, a NUL byte, and the stream's creation time in milliseconds. A
 * position is discarded only when the stream turns out to be newer. A position that release 0.2 has stored has no
 * creation time.
 *
 * A position inside an aggregated record is the position before that record, another NUL byte, and the two numbers of
 * lii_shards_part. */
#ifndef LII_CONNECTOR_AWS_STREAM_H
#define LII_CONNECTOR_AWS_STREAM_H

#include <lambdainvoke/batch.h>

#include "base/empty_methods.h"
#include "connector/access/incident.h"
#include "connector/aws/judge.h"
#include "json/write.h"

enum { LII_CURSOR_TEXT = 160, LII_POSITION_TEXT = LII_CURSOR_TEXT + 48 };

/* How far an aggregated record has been read. */
typedef struct lii_shards_part {
    uint32_t n_read; /* user records; 0: the position is not inside a record */
    uint32_t sum;    /* the CRC of the record's sequence number */
} lii_shards_part;

typedef struct lii_shards_record {
    li_slice sequence, key, data; /* data: in the form that filters match */
    li_slice position;            /* where the shard continues after this record */
    const char *json;
    size_t len, data_at, data_end, inner_end; /* offsets in json: the data's member, and the end of its object */
    uint64_t arrival_ms;
} lii_shards_record;

/* The response to one GetRecords. It lives until all fetches of its records are released. */
typedef struct lii_shards_answer {
    struct lii_shards_answer *next;
    size_t n, n_given, refs;
    lii_buf text;
    lii_shards_record records[];
} lii_shards_answer;

typedef struct lii_shard_source lii_shard_source;

typedef enum lii_shard_presence {
    LII_SHARD_PRESENT,
    LII_SHARD_MISSING,            /* the service says that the shard does not exist */
    LII_SHARD_MISSING_BEFORE_LIST /* and a list of the shards has begun since */
} lii_shard_presence;

typedef struct lii_aws_shard {
    struct lii_aws_shard *next;
    lii_shard_source *source;
    char id[80], parents[2][80];
    /* the source's lock guards all members */
    lii_aws_request request;
    char cursor[LII_CURSOR_TEXT]; /* reading continues after this position; "": at the oldest record */
    lii_shards_part part;         /* of the record after the cursor */
    char told[LII_POSITION_TEXT]; /* the position of a fetch without records: the start at LATEST, or the end */
    size_t told_len;
    uint64_t created_ms; /* the creation time of the stream that the cursor belongs to; 0 if unknown */
    uint64_t skip_ms;    /* records from before this time are skipped */
    lii_buf iterator;    /* the shard iterator; empty if a new one is needed */
    int32_t is_latest;   /* the next iterator is of type LATEST */
    int32_t was_started;
    int32_t is_telling; /* a fetch has yet to report the starting position in `told` */
    int32_t is_busy, is_stopped;
    int32_t is_ended;        /* the service has no more records of this shard */
    int32_t is_listed;       /* it is in the list of shards that is being read */
    int32_t is_gone;         /* it was missing from the last complete list */
    int32_t is_closed;       /* the list gives it an EndingSequenceNumber */
    int32_t has_child;       /* a child of it has been listed */
    int32_t is_finished;     /* a fetch has reported its end to the mapping */
    int32_t is_read_again;   /* the last page of moto's was put aside */
    int32_t is_at_retention; /* its last page began with a record that was about to expire */
    uint64_t lag_until_ms;   /* client's clock: behind_ms is recent until then; 0: the service gave none */
    lii_shard_presence presence;
    uint32_t refusals;       /* throttled requests and lost iterators since the last successful GetRecords */
    lii_aws_failure failure; /* for lii_aws_tell */
    li_status trouble;       /* the error that the next fetch returns */
    uint64_t behind_ms, seen_ms, next_ms; /* next_ms: the earliest time of the next request, by the client's clock */
    lii_shards_answer *first, **last;
} lii_aws_shard;

/* The differences between Kinesis and DynamoDB Streams. */
typedef struct lii_shards_service {
    const li_source_ops *ops;
    const char *type, *list, *iterator, *records; /* the Content-Type, and the names of three actions */
    const char *summary;      /* the action that returns the creation time; NULL if the list has it */
    size_t at_once;           /* the Limit of GetRecords */
    int has_optional_records; /* GetRecords may omit Records */
    /* the summary takes the same body as the first page */
    void (*ask_list)(const lii_shard_source *source, lii_buf *body);
    uint64_t (*created_ms)(lii_json_value answer); /* from the summary or a page of the list; 0 if it is not there */
    /* Reads the next shard from a page of the list; *at must be 0 for the first call. At the end of the page it returns
     * 0, and stores the token for the next page in source->page. */
    int (*next_shard)(lii_shard_source *source, lii_json_value answer, size_t *at, lii_aws_shard *shard);
    void (*ask_iterator)(const lii_aws_shard *shard, lii_buf *body);
    /* in GetRecords; NULL if the iterator is enough */
    void (*name_stream)(const lii_shard_source *source, lii_json_writer *w);
    li_status (*write)(const lii_shard_source *source, const lii_aws_shard *shard, lii_json_value record, lii_buf *out,
                       lii_shards_record *r);
} lii_shards_service;

struct lii_shard_source {
    const li_allocator *allocator;
    const lii_aws_endpoint *endpoint;
    const lii_shards_service *service;
    char arn[520], name[130], region[LII_AWS_REGION], account[20], partition[20];
    int32_t is_consumer;  /* the ARN is of an enhanced fan-out consumer, so aggregated records are unpacked */
    pthread_mutex_t lock; /* guards all following members */
    pthread_cond_t news;
    const li_source_host *host; /* NULL: the source is closed */
    unsigned refs;              /* one for the mapping, and one for each request in flight */
    int32_t is_scheduled;       /* the client has the request `listing` */
    int32_t is_listing;         /* the summary or a page of a list is being requested */
    int32_t is_listed;          /* a complete list has had a shard */
    int32_t was_awaited; /* the mapping asked for its lanes before that, or was created before it opened this source */
    int32_t is_summary_throttled;  /* in the last list */
    int32_t is_list_wanted;        /* the next list is needed soon, not after the usual interval */
    int32_t is_paused;             /* the mapping is disabled or has not started, so the list is not refreshed */
    int32_t has_changed;           /* the mapping must be told to ask for its lanes again */
    uint32_t n_lists, n_retries;   /* lists that have ended; consecutive ones that failed or lagged */
    uint64_t list_ms, earliest_ms; /* client's clock: when the next list is due, and how far it may be moved forward */
    uint64_t created_ms;           /* the stream's creation time; 0 if unknown */
    uint64_t retention_ms;         /* of Kinesis; 0 if unknown */
    uint64_t latest_ms;            /* the Unix time that LATEST stands for */
    li_status trouble;             /* of the last list */
    lii_aws_health health;
    lii_aws_failure failure;  /* of the request `listing` */
    uint32_t summary_failure; /* the key of the last one */
    lii_aws_request listing;
    lii_buf page; /* the token for the next page of the list */
    lii_aws_shard *first, **last;
    lii_aws_shard *found; /* by the last search; the next one starts there */
};

extern const lii_shards_service lii_kinesis, lii_dynamodb;

/* ---- shard.c */
void lii_shard_begin(lii_shard_source *source, lii_aws_shard *shard);
void lii_shard_read_locked(lii_aws_shard *shard); /* sends a request, unless one is in flight or the shard has ended */
void lii_shard_drop_locked(lii_aws_shard *shard); /* discards the unfetched records */
void lii_shard_free_locked(lii_aws_shard *shard); /* it must be unlinked, and have no request in flight */
void lii_shards_answer_release(const lii_shard_source *source, lii_shards_answer *answer);
void lii_shard_source_release_locked(lii_shard_source *source); /* unlocks and drops a reference; the last frees it */
size_t lii_shard_position(const lii_aws_shard *shard, char out[LII_POSITION_TEXT]); /* returns the length */
void lii_shard_log(const lii_shard_source *source, const char *what, const char *text);

/* ---- aggregate.c */
/* Appends the list of records with its aggregates unpacked. Returns 0 if it stopped early, because there are too many
 * user records. */
int lii_shard_unpack(const lii_aws_shard *shard, lii_json_value records, lii_buf *out);
void lii_shard_read_part(lii_json_value record, lii_shards_part *part); /* of an entry of that list */

/* ---- list.c */
void lii_shards_list_begin(lii_shard_source *source);
void lii_shards_list_locked(lii_shard_source *source);   /* as soon as the backoff allows */
void lii_shards_resume_locked(lii_shard_source *source); /* refresh the list from now on */
void lii_shards_forget_locked(lii_shard_source *source);
lii_aws_shard *lii_shards_find_locked(lii_shard_source *source, li_slice id);

/* ---- stream.c: methods of both services */
li_status lii_shards_open(void *self, const li_source_host *host, li_error *err);
li_status lii_shards_lanes(void *self, li_source_lane *lanes, size_t max, size_t *n);
li_status lii_shards_start(void *self, const li_source_lane *lane, const li_source_position *from);
li_status lii_shards_fetch(void *self, const li_source_lane *lane, uint64_t wait_ms, li_fetch *fetch);
size_t lii_shards_encoded_size(void *self, const li_item *item);
li_status lii_shards_encode(void *self, const li_item *const *items, size_t n, const li_writer *out);
li_status lii_shards_read(void *self, const li_item *item, li_batch_record *record, li_record_taker take, void *user);
void lii_shards_release(void *self, li_fetch *fetch);
void lii_shards_stop(void *self, const li_source_lane *lane);
void lii_shards_backlog(void *self, const li_source_lane *lane, li_source_backlog *backlog);
void lii_shards_close(void *self);
void lii_shards_free(void *self);
/* with_fraction: the arrival times are written with milliseconds. */
li_status lii_shards_describe(const lii_shard_source *source, const li_source_lane *lane, const li_item *const *items,
                              size_t n, int with_fraction, const li_writer *out);
uint64_t lii_shards_arrival_ms(lii_json_value seconds); /* now, if the service omits the time */
uint64_t lii_shards_time_ms(lii_json_value seconds);    /* parses 1.7e9 as well as 1700000000.123 */
void lii_shards_keep(lii_buf *to, lii_json_value text); /* unescapes; `to` is empty if text is not a string */

#define LII_SHARDS_METHODS                                                                                                         \
    .size = sizeof(li_source_ops), .version = 1, .caps = LI_SOURCE_SHARDED | LI_SOURCE_GROUPS | LI_SOURCE_DATES, .open = lii_shards_open,             \
    .lanes = lii_shards_lanes, .start = lii_shards_start, .fetch = lii_shards_fetch, .encoded_size = lii_shards_encoded_size,       \
    .encode = lii_shards_encode, .settle = lii_settle_nothing, .release = lii_shards_release, .stop = lii_shards_stop,              \
    .close = lii_shards_close, .free = lii_shards_free, .backlog = lii_shards_backlog, .read = lii_shards_read

#endif
