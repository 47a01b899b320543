/* stream.h - local streams: what stream.c keeps, and stream_source.c reads of it for mappings.
 *
 * A stream has shards, and a shard its records in order. A record is one block of memory with its bytes and the JSON that a function
 * gets of it; it lives until it is trimmed and nobody holds it. The stream's lock is held for moves of pointers and writes to the store, and taken before the
 * registry's, when sources are told that there is more. */
#ifndef LII_MAPPING_LOCAL_STREAM_H
#define LII_MAPPING_LOCAL_STREAM_H

#include "mapping/poller.h"

enum { LII_SHARDS_MAX = 1000, LII_STREAM_DATA_MAX = 10485760 };

typedef struct lii_stream_record {
    atomic_uint refs;
    uint32_t key_len;
    uint32_t shard;                    /* its number */
    uint32_t reserved;
    uint64_t sequence;                 /* of a log: its offset + 1 */
    uint64_t arrival_ms;
    size_t data_len, json_len;
    size_t data_at, data_end;          /* in the JSON: the members that have the data, with the comma before them */
    size_t kinesis_end;                /* and the brace that closes "kinesis" */
    char sequence_text[24];
    char bytes[];                      /* key, data, JSON */
} lii_stream_record;

typedef struct lii_shard {
    char *id;
    const char *parents[2];            /* NULL: none */
    uint32_t low, high;                /* hashes of keys, both included */
    int32_t is_closed;
    int32_t is_revoked;                   /* of a log: another consumer has it */
    uint64_t sequence;                 /* of a log: its last one */
    uint64_t finished;                 /* the last record that any mapping has finished or skipped */
    lii_stream_record **records;       /* n of them, from first on */
    size_t first, n, cap;
} lii_shard;

typedef struct lii_reader_position {
    uint64_t after;                    /* the last record that was given */
    uint64_t finished;                 /* the mapping does not need this record and earlier ones again */
    int32_t is_start_reported;                   /* where the lane begins */
    int32_t is_started;
} lii_reader_position;

/* Of a log: how far a mapping has finished each partition, though it may be read by another source now. The stream's lock guards it. */
typedef struct lii_consumer_group {
    struct lii_consumer_group *next;
    uint32_t n_readers, reserved;
    char name[40];
    uint64_t committed[];              /* by partition; UINT64_MAX: never */
} lii_consumer_group;

/* One a mapping. The stream's lock guards it. */
typedef struct lii_stream_reader {
    struct lii_stream_reader *next;
    li_local_stream *stream;
    const li_source_host *host;
    lii_consumer_group *group;              /* NULL: of a stream */
    char consumer[200];                /* "/consumer/NAME:TIME" of the mapping's ARN; or "" */
    lii_reader_position *positions;            /* n_positions of them, by the numbers of shards */
    size_t n_positions;
} lii_stream_reader;

/* What differs between streams and logs. */
typedef struct lii_stream_kind {
    const char *arn;                   /* between account and name */
    const char *service;
    void (*write)(const li_local_stream *stream, const lii_shard *shard, lii_stream_record *record, li_slice key, li_slice data, lii_buf *out);
    const li_source_ops *ops;
    int32_t is_topic;
    int32_t reserved;
} lii_stream_kind;
extern const lii_stream_kind lii_kind_stream, lii_kind_topic;

struct li_local_stream {
    li_local_stream *next;
    const lii_stream_kind *kind;
    const li_allocator *allocator;
    li_engine *engine;
    atomic_uint refs;                  /* the registry's, and one a source */
    uint32_t reserved;
    uint64_t retention_ms, max_bytes;
    const atomic_llong *setting;       /* limits.local_stream_bytes, which replaces the default of max_bytes; NULL: it does not */
    char arn[400];
    const char *name;                  /* in arn */
    char table[144];                   /* of its rows in the store; "": it is in memory only */
    char end[900];                     /* of a stream: with what all of its records close */
    pthread_mutex_t lock;              /* for all below */
    uint64_t sequence;                 /* the last one */
    size_t bytes;
    lii_buf trimmed;                   /* keys of the rows that are still to be removed */
    lii_shard *shards;                 /* room for LII_SHARDS_MAX: they stay where they are */
    size_t n_shards;
    lii_stream_reader *readers;
    lii_consumer_group *groups;             /* the newest first */
};

size_t lii_write_digits(uint64_t number, char out[24]);     /* ends in NUL; how many */
void lii_stream_release(li_local_stream *stream);
void lii_stream_record_release(const li_local_stream *stream, lii_stream_record *record);
void lii_stream_trim_locked(li_local_stream *stream);       /* what is too old */
size_t lii_stream_unread_locked(const li_local_stream *stream, const lii_shard *shard);    /* records that a mapping may still need */
li_local_stream *lii_stream_by_arn(li_engine *engine, const char *arn);     /* NULL: there is none */
size_t lii_shard_find(const lii_shard *shard, uint64_t sequence);   /* index of the first record behind it; n: there is none */

li_status lii_stream_create(li_engine *engine, const li_local_stream_options *options, const lii_stream_kind *kind, li_local_stream **stream,
                          li_error *err);
li_status lii_stream_put(li_local_stream *stream, lii_shard *shard, li_slice key, li_slice data, lii_stream_record **put); /* locked */
lii_shard *lii_stream_shard_of(const li_local_stream *stream, li_slice key);

li_status lii_stream_open_shard(li_local_stream *stream, uint32_t low, uint32_t high, const lii_shard *parent, const lii_shard *other);
void lii_stream_drop_shards(li_local_stream *stream);
li_status lii_stream_restore_record(li_local_stream *stream, lii_shard *shard, li_slice key, li_slice data, uint64_t sequence, uint64_t arrival_ms);

/* ---- stream_store.c: with the stream's lock. These do nothing for a stream that is in memory only */
li_status lii_stream_store_open(li_local_stream *stream, li_error *err);    /* of a new stream: read its shards and records */
li_status lii_stream_store_shards(const li_local_stream *stream);
li_status lii_stream_store_record(li_local_stream *stream, const lii_stream_record *record, li_slice key, li_slice data);
void lii_stream_store_forget(li_local_stream *stream, const lii_stream_record *record);
li_status lii_topic_store_commit(const lii_stream_reader *reader, const lii_shard *partition, uint64_t offset);
/* Read the reader's committed offset. If there is none, store where it starts, so that LATEST does not skip records after a restart. */
li_status lii_topic_store_start(const lii_stream_reader *reader, const lii_shard *partition, uint64_t first);

/* ---- registry.c */
void lii_wake_waiting_mappings(li_engine *engine);       /* stored mappings may be waiting for a source that exists now */
uint32_t lii_stream_last_shards(li_engine *engine, li_slice name);  /* how many it was made with last; 1: never */
/* The stream is the registry's from here on, or freed. */
li_status lii_stream_register(li_local_stream *stream, li_local_stream **there, li_error *err);

/* ---- stream_source.c: methods of both kinds */
li_status lii_stream_source_new(li_local_stream *stream, const char *consumer, li_source *source);
void lii_stream_notify_locked(li_local_stream *stream, int32_t event);        /* LI_SOURCE_READY or LI_SOURCE_LANES */
lii_consumer_group *lii_topic_join_group(li_local_stream *topic, const char *name);    /* topic.c: locked; NULL: no memory */
li_status lii_reader_open(void *self, const li_source_host *host, li_error *err);
void lii_reader_finished(lii_stream_reader *reader, const li_source_lane *lane, li_slice position);   /* its checkpoint has advanced */
void lii_reader_close(void *self);
li_status lii_reader_list_shards(void *self, li_source_lane *lanes, size_t max, size_t *n);
void lii_reader_free(void *self);
li_status lii_reader_start(void *self, const li_source_lane *lane, const li_source_position *from);
li_status lii_reader_fetch(void *self, const li_source_lane *lane, uint64_t wait_ms, li_fetch *fetch);
void lii_reader_release(void *self, li_fetch *fetch);
li_status lii_reader_settle(void *self, const li_source_lane *lane, const li_item *const *items, size_t n, int32_t how, uint64_t delay_ms);
lii_shard *lii_reader_shard(const li_local_stream *stream, const li_source_lane *lane);
const char *lii_stream_record_json(const li_item *item);

#endif
