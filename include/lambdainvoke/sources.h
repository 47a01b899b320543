/* sources.h - use in-process Kinesis streams, DynamoDB streams and Kafka topics as event sources, and find the sources
 * of mappings.
 *
 * li_mapping_create creates a mapping of a stream, with ordering, retries, limits, partial batch responses and an
 * on-failure destination.
 *
 * A local stream has the ARN arn:PARTITION:kinesis:REGION:ACCOUNT:stream/NAME. An engine with a durable queue and a
 * store, as on SQLite, stores its shards and records, and a stream of the same name has them after a restart. A call
 * that changes them waits for the commit, which concurrent puts share, and can fail with the errors of the store. The
 * same applies to Kafka topics, which this API calls logs. An engine on PostgreSQL refuses both, because processes
 * cannot share them. With the setting local_queues.auto, a mapping creates the stream, topic or queue that its ARN
 * names if it does not exist.
 *
 * To read from sources on other servers, add a finder with li_source_finder_add. */
#ifndef LAMBDAINVOKE_SOURCES_H
#define LAMBDAINVOKE_SOURCES_H

#include <lambdainvoke/destination.h>
#include <lambdainvoke/mapping.h>

#ifdef __cplusplus
extern "C" {
#endif

/* Set or get the annotations of a mapping, in which the API stores its tags. They are JSON of up to 64 KiB, and are
 * deleted with the mapping. write is called once, before the function returns.
 * Errors: LI_E_NOT_FOUND the mapping does not exist or has no annotations; LI_E_INVALID; errors of the store. Threads:
 *         any. */
LI_API li_status li_mapping_annotate(li_engine *engine, const char *uuid, size_t uuid_len, li_slice text,
                                     li_error *err);
LI_API li_status li_mapping_get_annotations(li_engine *engine, const char *uuid, size_t uuid_len,
                                            void (*write)(void *user, const char *text, size_t len), void *user);

/* ---- finders, which provide the source of a mapping that has only an ARN: a mapping from the API, a template or the
 * store */

typedef struct li_source_wanted {
    size_t size;
    /* li_mapping_spec.source_arn up to a '#'. The API puts the topic or queue after the '#', and also in properties. A
     * self-managed Kafka cluster is kafka://HOST:PORT,... */
    const char *arn;
    li_slice properties; /* li_mapping_spec.properties; empty: none */
} li_source_wanted;

typedef struct li_source_finder {
    size_t size;
    /* Creates the source for an ARN. wanted is borrowed for the call. After LI_OK, the mapping owns *source and calls
     * its free. Return LI_E_NOT_FOUND to pass the ARN on to the next finder, and finally to the local streams and
     * queues. Any other error refuses the mapping with *err. A stored mapping is tried again when a finder or a local
     * source is added.
     * Threads: any, many at once. It must not wait for a server. Required. */
    li_status (*find)(void *user, li_engine *engine, const li_source_wanted *wanted, li_source *source, li_error *err);
    void *user;               /* lives as long as the engine */
    void (*free)(void *user); /* called when the engine is freed; may be NULL */
} li_source_finder;

/* Add a finder, which stays until the engine is freed. An engine has up to 16, and asks them in the order in which they
 * were added.
 * Errors: LI_E_INVALID find is missing; LI_E_FULL; LI_E_NOMEM. Threads: any. */
LI_API li_status li_source_finder_add(li_engine *engine, const li_source_finder *finder, li_error *err);

/* What a connector may look up before it logs in to a broker, and the Lambda API when it gets code from
 * S3. */
enum {
    LI_ACCESS_SECRET = 1, /* the name is a URI of SourceAccessConfigurations, and the result is the secret's value */
    /* the name is the ARN of an MSK cluster, and the result is the JSON response of GetBootstrapBrokers */
    LI_ACCESS_MSK_BROKERS = 2,
    /* the name is a region, and the result is {"token":TEXT,"expires_ms":UNIX_MS}, for IAM authentication */
    LI_ACCESS_MSK_TOKEN = 3,
    /* the name is arn:PARTITION:s3:::BUCKET/KEY[?versionId=ID], percent-encoded, and the result is the object */
    LI_ACCESS_S3_OBJECT = 4
};

/* Receives the result of a lookup or, after an error, a description without secrets. text is borrowed for the call. It
 * does not block. */
typedef void (*li_access_done)(void *done_user, li_status status, const char *text, size_t len);

/* The source of secrets for the Kafka, RabbitMQ, ActiveMQ and DocumentDB connectors. li_aws_connect sets a provider
 * that calls AWS. Set your own to use another secret store. Its methods may be called from any thread, as long as the
 * engine has mappings, and must not block. */
typedef struct li_access_provider {
    size_t size;
    int32_t (*has)(void *user, int32_t kind, const char *name); /* returns 1 if get supports this lookup. Required */
    /* Starts a lookup, and calls done exactly once, from any thread and possibly before it returns. name is borrowed
     * for the call. Connectors repeat a lookup after a failed login, so do not cache results. Required. */
    void (*get)(void *user, int32_t kind, const char *name, li_access_done done, void *done_user);
    void *user; /* must stay valid until the engine's mappings have been freed */
} li_access_provider;

/* Set the access provider of an engine. Call it before you connect the engine to brokers.
 * Errors: LI_E_INVALID a method is missing; LI_E_CONFLICT the engine already has a provider; LI_E_NOMEM. Threads: any. */
LI_API li_status li_access_provider_set(li_engine *engine, const li_access_provider *provider, li_error *err);
/* Get the access provider of an engine, or NULL if it has none. It lives as long as the engine. Threads:
 * any. */
LI_API const li_access_provider *li_access_provider_get(li_engine *engine);

typedef struct li_local_stream li_local_stream;

typedef struct li_local_stream_options {
    size_t size;
    li_slice name; /* 1..128 of [a-zA-Z0-9_.-]; required */
    /* RetentionPeriodHours in milliseconds; older records are deleted, even unread ones. The default, 0, is one day.
     * In a stored engine or a job queue, the default spares the records that a mapping has not finished, even a
     * disabled one, and deletes nothing before the engine's first run */
    uint64_t retention_ms;
    /* of all records (default: 268435456, which stands for the setting limits.local_stream_bytes) */
    uint64_t max_bytes;
    /* ShardCount, 1..1000 (default: 1); 0: the count with which it was last created, even in a previous run */
    uint32_t n_shards;
    uint32_t reserved; /* 0 */
} li_local_stream_options;
#define LI_LOCAL_STREAM_OPTIONS_INIT \
    { sizeof(li_local_stream_options), { NULL, 0 }, 0u, 268435456u, 1u, 0u }
LI_API li_status li_local_stream_options_init(li_local_stream_options *options, size_t size);

/* Create a local stream. The engine owns it.
 *   stream  receives a handle that is valid until the engine is freed; may be NULL
 * Errors: LI_E_CONFLICT the stream exists, and *stream receives it; LI_E_VALIDATION the name or a value is invalid;
 *         LI_E_FULL limits.local_streams is reached; LI_E_NOMEM; errors of the store.
 * Threads: any. */
LI_API li_status li_local_stream_new(li_engine *engine, const li_local_stream_options *options,
                                     li_local_stream **stream, li_error *err);

/* Find a stream or topic by its name. Errors: LI_E_NOT_FOUND. Threads: any. */
LI_API li_status li_local_stream_get(li_engine *engine, const char *name, size_t name_len, li_local_stream **stream);

typedef struct li_local_stream_info {
    size_t size;
    const char *name, *arn; /* valid as long as the stream */
    uint64_t n_records, n_bytes;
    uint32_t n_shards; /* the number of open shards */
    int32_t is_log;    /* 1: it is a Kafka topic */
    uint64_t n_unread; /* records that a mapping has not finished, or that no mapping has read */
    uint64_t retention_ms;
    uint64_t created_ms; /* when it was created in this run, in Unix milliseconds */
} li_local_stream_info;

/* List all streams and topics, newest first, and return their number. each may call the engine. Threads:
 * any. */
LI_API size_t li_local_stream_each(li_engine *engine, void (*each)(void *user, const li_local_stream_info *info),
                                   void *user);

/* Describe one stream. info->size must be set. Errors: LI_E_INVALID. Threads: any. */
LI_API li_status li_local_stream_describe(li_local_stream *stream, li_local_stream_info *info);

typedef struct li_local_shard {
    size_t size;
    uint32_t low, high; /* its range of hash keys, inclusive; these are the highest 32 bits of Kinesis's 128 */
    int32_t parents[2]; /* the numbers of the shards that it was split or merged from; -1: none */
    int32_t is_closed;
    uint32_t reserved;
    uint64_t last_sequence; /* none of its records has a higher sequence number */
} li_local_shard;

/* Describe a shard by its number. shard->size must be set. Errors: LI_E_NOT_FOUND. Threads: any. */
LI_API li_status li_local_stream_get_shard(li_local_stream *stream, uint32_t number, li_local_shard *shard);

/* Get the ARN of a stream, for li_mapping_spec. It is valid as long as the stream. Threads: any; pure. */
LI_API const char *li_local_stream_get_arn(const li_local_stream *stream);

/* Append a record to the shard of its partition key (PutRecord).
 *   key       the partition key, 1..256 bytes. Records with the same key keep their order
 *   data      any bytes, up to 10 MiB
 *   sequence  receives the sequence number as a C string; may be NULL
 * At max_bytes, a stream deletes the oldest records that all of its mappings have finished. It never deletes unread
 * records to make room.
 * Errors: LI_E_VALIDATION the key is invalid; LI_E_TOO_LARGE the record exceeds 10 MiB or max_bytes; LI_E_FULL the
 *         stream is full of unread records; LI_E_NOMEM; errors of the store.
 * Threads: any, also inside a handler. */
LI_API li_status li_local_stream_put(li_local_stream *stream, const char *key, size_t key_len, const char *data,
                                     size_t data_len, char sequence[24]);

/* The parameters and results of PutRecord. */
typedef struct li_local_record {
    size_t size;
    li_slice key, data; /* as for li_local_stream_put */
    int64_t hash_key;   /* the highest 32 bits of ExplicitHashKey; -1: the key selects the shard */
    char sequence[24];  /* out: SequenceNumber */
    uint32_t shard;     /* out: the number of its shard */
    uint32_t reserved;
} li_local_record;
#define LI_LOCAL_RECORD_INIT { sizeof(li_local_record), { NULL, 0 }, { NULL, 0 }, -1, "", 0u, 0u }
LI_API li_status li_local_record_init(li_local_record *record, size_t size);

/* Like li_local_stream_put, but it can also select the shard, and reports it. */
LI_API li_status li_local_stream_put_record(li_local_stream *stream, li_local_record *record);

/* Split a shard into two halves (SplitShard), or merge two adjacent shards (MergeShards). Shards are numbered from 0 in
 * the order of their creation, so 3 is shardId-000000000003. The records of a closed shard are read before those of its
 * children (ESM-106).
 * Errors: LI_E_NOT_FOUND the shard does not exist or is closed; LI_E_INVALID the shard has only one hash key, or the
 *         shards are not adjacent; LI_E_FULL the stream has had 1000 shards; LI_E_NOMEM. After an error, nothing has
 *         changed. Threads: any. */
LI_API li_status li_local_stream_split(li_local_stream *stream, uint32_t shard);
LI_API li_status li_local_stream_merge(li_local_stream *stream, uint32_t shard, uint32_t neighbour);

/* ---- local DynamoDB streams. A mapping of one receives events in DynamoDB's format. There is no table behind it: the
 * caller reports each change of an item. Its ARN is
 * arn:PARTITION:dynamodb:REGION:ACCOUNT:table/TABLE/stream/2026-01-01T00:00:00.000, and its name is the part after
 * "table/". It has one shard at first, has the default retention, and is stored as other local streams are. */
enum { LI_VIEW_NEW_AND_OLD_IMAGES = 0, LI_VIEW_NEW_IMAGE = 1, LI_VIEW_OLD_IMAGE = 2, LI_VIEW_KEYS_ONLY = 3 };

typedef struct li_local_table_options {
    size_t size;
    li_slice name; /* of the table: 1..255 of [a-zA-Z0-9_.-]; required */
    /* the name of that attribute, up to 255 bytes. Without it, each change must have its keys */
    li_slice partition_key;
    li_slice sort_key;  /* optional */
    int32_t view_type;  /* StreamViewType: LI_VIEW_* */
    uint32_t is_change; /* 1: give an existing stream these keys and this view type; 0: fail with LI_E_CONFLICT */
} li_local_table_options;
#define LI_LOCAL_TABLE_OPTIONS_INIT { sizeof(li_local_table_options), { NULL, 0 }, { NULL, 0 }, { NULL, 0 }, 0, 0u }
LI_API li_status li_local_table_options_init(li_local_table_options *options, size_t size);

/* Create the stream of a table. Errors and threads: as for li_local_stream_new. */
LI_API li_status li_local_table_new(li_engine *engine, const li_local_table_options *options, li_local_stream **stream,
                                    li_error *err);

/* Find the stream of a table by the table's name. Errors: LI_E_NOT_FOUND. Threads: any. */
LI_API li_status li_local_table_get(li_engine *engine, const char *name, size_t name_len, li_local_stream **stream);

/* A change of an item. Items are in DynamoDB's JSON, such as {"id":{"S":"a"}}. A new image alone is an INSERT, an old
 * image alone is a REMOVE, and both are a MODIFY. The record has those of them that the view type
 * selects. */
typedef struct li_local_change {
    size_t size;
    li_slice new_image, old_image;
    li_slice keys;       /* default: the key attributes of the image */
    uint32_t is_expired; /* 1: Time to Live has removed the item, which the record's userIdentity says */
    uint32_t reserved;
    char sequence[24]; /* out: SequenceNumber */
} li_local_change;
#define LI_LOCAL_CHANGE_INIT { sizeof(li_local_change), { NULL, 0 }, { NULL, 0 }, { NULL, 0 }, 0u, 0u, "" }
LI_API li_status li_local_change_init(li_local_change *change, size_t size);

/* Append the record of a change.
 * Errors: LI_E_INVALID it is not the stream of a table; LI_E_VALIDATION an item or a key is missing or malformed;
 *         LI_E_TOO_LARGE an item has more than 1 MiB of JSON; those of li_local_stream_put. Threads: any, also inside a
 *         handler. */
LI_API li_status li_local_table_put(li_local_stream *stream, li_local_change *change, li_error *err);

/* ---- local Kafka topics (logs). A mapping of one receives events in the format of Amazon MSK.
 *
 * li_local_log_new creates a topic in the same way as li_local_stream_new creates a stream. n_shards is the number of
 * partitions, which is fixed. A topic cannot be split or merged, and the following functions do not accept a stream. */
LI_API li_status li_local_log_new(li_engine *engine, const li_local_stream_options *options, li_local_stream **log,
                                  li_error *err);

/* Append a record to a partition.
 *   key, value  any bytes, up to 10 MiB together; NULL is Kafka's null
 *   offset      receives the record's offset; may be NULL
 * Errors: LI_E_NOT_FOUND the partition does not exist; LI_E_TOO_LARGE and LI_E_FULL as for li_local_stream_put;
 *         LI_E_NOMEM. Threads: any. */
LI_API li_status li_local_log_put(li_local_stream *log, uint32_t partition, const char *key, size_t key_len,
                                  const char *value, size_t value_len, uint64_t *offset);

/* Append a record that has headers, as li_local_log_put does. The headers count toward its size, and their types are
 * not stored.
 *   record  its key, value and headers are used
 * Errors: those of li_local_log_put; LI_E_INVALID record is NULL. Threads: any. */
LI_API li_status li_local_log_put_record(li_local_stream *log, uint32_t partition, const struct li_batch_record *record,
                                         uint64_t *offset);

/* Revoke a partition from the mappings that read it, as in a rebalance of their consumer group, or assign it to them
 * again. They then resume at their committed offset. Records that they finish within grace_ms are committed; with 0,
 * the partition is lost at once.
 * Errors: LI_E_NOT_FOUND the partition does not exist. Threads: any. Spec: ESM-358. */
LI_API li_status li_local_log_revoke(li_local_stream *log, uint32_t partition, uint64_t grace_ms);
LI_API li_status li_local_log_assign(li_local_stream *log, uint32_t partition);

/* Get the lowest committed offset of a partition among its mappings, which is that of the first unfinished record.
 * Errors: LI_E_NOT_FOUND nothing has been committed, or the partition does not exist. Threads: any. */
LI_API li_status li_local_log_get_committed(li_local_stream *log, uint32_t partition, uint64_t *offset);

#ifdef __cplusplus
}
#endif
#endif
