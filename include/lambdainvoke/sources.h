/* sources.h - let mappings poll streams and logs, and keep local streams, which behave like those of Kinesis.
 *
 * li_mapping_create creates a mapping of a stream, with ordering, retries, limits, partial batch responses and an on-failure destination.
 *
 * A local stream appears as arn:PARTITION:kinesis:REGION:ACCOUNT:stream/NAME of the engine. It is in memory and ends with the
 * engine, unless the setting local_sources.store is 1 when it is created. Then its shards and records are written to the engine's store
 * before a call returns, and a stream of the same name has them after a restart. The same applies to Kafka topics (logs). Calls that
 * change them can then fail with the errors of the store. With the setting local_queues.auto, a mapping creates the stream, topic or
 * queue that its ARN names if it does not exist.
 *
 * Sources elsewhere, on servers, are found by li_source_finder_add. */
#ifndef LAMBDAINVOKE_SOURCES_H
#define LAMBDAINVOKE_SOURCES_H

#include <lambdainvoke/destination.h>
#include <lambdainvoke/mapping.h>

#ifdef __cplusplus
extern "C" {
#endif

/* The argument of li_mapping_kinds_add, which programs do not need to call. Static. Threads: any; pure. Since 0.2. */
LI_API const li_mapping_kinds *li_sources_kinds(void);

/* Write something on a mapping, as tags are: JSON of up to 64 KiB, which goes with it. get calls write once, before it returns.
 * Errors: LI_E_NOT_FOUND no such mapping, or nothing is written on it; LI_E_INVALID; what the store says. Threads: any. Since 0.2. */
LI_API li_status li_mapping_annotate(li_engine *engine, const char *uuid, size_t uuid_len, li_slice text, li_error *err);
LI_API li_status li_mapping_get_annotations(li_engine *engine, const char *uuid, size_t uuid_len,
                                            void (*write)(void *user, const char *text, size_t len), void *user);

/* ---- who finds the source of a mapping that names none: one of the API or of a template, or one that the store has from a life before */

typedef struct li_source_wanted {
    size_t size;
    const char *arn;             /* of the source: li_mapping_spec.source_arn, up to a '#'. Behind that the API has the name of a topic or
                                    queue, which properties say, too; kafka://HOST:PORT,... is a cluster without an ARN */
    li_slice properties;         /* li_mapping_spec.properties; empty: none */
} li_source_wanted;

typedef struct li_source_finder {
    size_t size;
    /* Make the source of an ARN; all of wanted is borrowed for the call. LI_OK: *source is the mapping's, its free is called. LI_E_NOT_FOUND:
     * it is none of yours; the next finder is asked, and at last the engine's own streams and queues are looked through. Another error
     * refuses the mapping, with *err; one of the store is tried again when a finder or a local source is added.
     * Threads: any, many at once; it may not wait for a server. Required. */
    li_status (*find)(void *user, li_engine *engine, const li_source_wanted *wanted, li_source *source, li_error *err);
    void *user;                  /* lives as long as the engine */
    void (*free)(void *user);    /* called when the engine ends; NULL: nobody is */
} li_source_finder;

/* Add one, for as long as the engine lives; up to 16, asked in the order in which they came.
 * Errors: LI_E_MISUSE the kinds of this part were added to no engine yet; LI_E_INVALID find is missing; LI_E_FULL. Threads: any.
 * Since 0.2. */
LI_API li_status li_source_finder_add(li_engine *engine, const li_source_finder *finder, li_error *err);

typedef struct li_local_stream li_local_stream;

typedef struct li_local_stream_options {
    size_t size;
    li_slice name;               /* 1..128 of [a-zA-Z0-9_.-]; required */
    uint64_t retention_ms;       /* records that are older are trimmed, read or not; default 86400000: a day */
    uint64_t max_bytes;          /* of all records (default: 268435456, which stands for the setting limits.local_stream_bytes) */
    uint32_t n_shards;           /* 1..1000; default 1; 0: as many as it was made with last, maybe in a life before */
    uint32_t reserved;           /* 0 */
} li_local_stream_options;
#define LI_LOCAL_STREAM_OPTIONS_INIT \
    { sizeof(li_local_stream_options), { NULL, 0 }, 86400000u, 268435456u, 1u, 0u }
LI_API li_status li_local_stream_options_init(li_local_stream_options *options, size_t size);

/* Make a local stream of the engine, which owns it.
 *   stream  out, may be NULL: valid until the engine is freed
 * Errors: LI_E_CONFLICT the name is taken (*stream is set to the one that has it); LI_E_VALIDATION name or range; LI_E_MISUSE the
 *         kinds of this part were added to no engine yet; LI_E_FULL limits.local_streams; LI_E_NOMEM; what the store says.
 * Threads: any. Since 0.2. */
LI_API li_status li_local_stream_new(li_engine *engine, const li_local_stream_options *options, li_local_stream **stream,
                                     li_error *err);

/* Look one up. Errors: LI_E_NOT_FOUND. Threads: any. Since 0.2. */
LI_API li_status li_local_stream_get(li_engine *engine, const char *name, size_t name_len, li_local_stream **stream);

typedef struct li_local_stream_info {
    size_t size;
    const char *name, *arn;      /* as long as the stream */
    uint64_t n_records, n_bytes;
    uint32_t n_shards;           /* those that are open */
    int32_t is_log;              /* 1: it is a log, and has partitions */
    uint64_t n_unread;           /* records that a mapping has not finished, or that no mapping has read. Since 0.3 */
} li_local_stream_info;

/* All streams and logs, the newest first. each() may call the engine. Returns how many. Threads: any. Since 0.2. */
LI_API size_t li_local_stream_each(li_engine *engine, void (*each)(void *user, const li_local_stream_info *info), void *user);

/* Its ARN, for li_mapping_spec; as long as the stream. Threads: any; pure. Since 0.2. */
LI_API const char *li_local_stream_get_arn(const li_local_stream *stream);

/* Put a record at the end of the shard that has its key.
 *   key       partition key, 1..256 bytes: records with the same key keep their order      data  any bytes, up to 10 MiB
 *   sequence  out, may be NULL: its sequence number, ends in NUL
 * At max_bytes, a stream deletes the oldest records that all of its mappings have finished. It never deletes unread records to make room.
 * Errors: LI_E_VALIDATION the key; LI_E_TOO_LARGE over 10 MiB or max_bytes; LI_E_FULL the stream is full of unread records;
 *         LI_E_NOMEM: it was not put. Threads: any, also inside a handler. Since 0.2. */
LI_API li_status li_local_stream_put(li_local_stream *stream, const char *key, size_t key_len, const char *data, size_t data_len,
                                     char sequence[24]);

/* Close a shard, and open two that have half of its keys each; or close two that are neighbours, and open one for both. Shards have
 * numbers, from 0 in the order in which they were opened: 3 is shardId-000000000003. What is in a closed shard is still read, before
 * those that come after it (ESM-106).
 * Errors: LI_E_NOT_FOUND no such open shard; LI_E_INVALID it has one key, or they are no neighbours; LI_E_FULL there were 1000 shards;
 *         LI_E_NOMEM. Nothing has changed then. Threads: any. Since 0.2. */
LI_API li_status li_local_stream_split(li_local_stream *stream, uint32_t shard);
LI_API li_status li_local_stream_merge(li_local_stream *stream, uint32_t shard, uint32_t neighbour);

/* ---- local logs: streams of partitions, as Kafka has them. A mapping of one gets events of Amazon MSK.
 *
 * li_local_log_new makes one as li_local_stream_new does: n_shards is the number of partitions, which stays. Its ARN is that of a topic.
 * The functions of shards are not for logs, and these are not for other streams. */
LI_API li_status li_local_log_new(li_engine *engine, const li_local_stream_options *options, li_local_stream **log, li_error *err);

/* Put a record at the end of a partition.
 *   key, value  any bytes, up to 10 MiB together; NULL is a null
 *   offset      out, may be NULL
 * Errors: LI_E_NOT_FOUND no such partition; LI_E_TOO_LARGE and LI_E_FULL as for li_local_stream_put;
 *         LI_E_NOMEM: it was not put. Threads: any. Since 0.2. */
LI_API li_status li_local_log_put(li_local_stream *log, uint32_t partition, const char *key, size_t key_len, const char *value,
                                  size_t value_len, uint64_t *offset);

/* Take a partition away from the mappings that read it, as when another consumer joins their group; or give it back: they go on where
 * they have committed. What they finish within grace_ms is committed; 0: the partition is lost at once.
 * Errors: LI_E_NOT_FOUND no such partition. Threads: any. Spec: ESM-358. Since 0.2. */
LI_API li_status li_local_log_revoke(li_local_stream *log, uint32_t partition, uint64_t grace_ms);
LI_API li_status li_local_log_assign(li_local_stream *log, uint32_t partition);

/* The first offset of a partition that not all of its mappings have finished. Errors: LI_E_NOT_FOUND nothing was committed yet, or no
 * such partition. Threads: any. Since 0.2. */
LI_API li_status li_local_log_get_committed(li_local_stream *log, uint32_t partition, uint64_t *offset);

/* ---- local FIFO queues. A li_local_fifo is a local queue with the option is_fifo, which local_queue.h describes, and it is stored as
 * other local queues are. li_local_queue_find returns the same queue for the functions of that header, which can also receive, delete
 * and purge. Its ARN is arn:PARTITION:sqs:REGION:ACCOUNT:NAME. */
typedef struct li_local_fifo li_local_fifo;

typedef struct li_local_fifo_options {
    size_t size;
    li_slice name;                   /* up to 80 of [a-zA-Z0-9_-], followed by ".fifo"; required */
    uint64_t visibility_timeout_ms;  /* default 30000; at least the timeout of the functions that read it */
    uint64_t max_messages;           /* send beyond: LI_E_FULL; default 100000 */
    uint64_t max_receive_count;      /* 0: no redrive */
    li_slice dead_letter_queue;      /* name of another local FIFO queue; {NULL, 0}: messages received too often are deleted */
    uint64_t delay_ms;               /* of each message; up to 900000 */
} li_local_fifo_options;
#define LI_LOCAL_FIFO_OPTIONS_INIT { sizeof(li_local_fifo_options), { NULL, 0 }, 30000u, 100000u, 0u, { NULL, 0 }, 0u }
LI_API li_status li_local_fifo_options_init(li_local_fifo_options *options, size_t size);

/* Create a FIFO queue, which the engine owns. A stored queue of that name gets the options.
 *   queue  out, may be NULL
 * Errors: LI_E_CONFLICT the name is taken (*queue is the queue that has it); LI_E_VALIDATION name or range; LI_E_NOT_FOUND dead-letter queue;
 *         LI_E_FULL limits.local_queues; LI_E_NOMEM; the errors of the store. Threads: any. Since 0.2. */
LI_API li_status li_local_fifo_new(li_engine *engine, const li_local_fifo_options *options, li_local_fifo **queue, li_error *err);

/* Look up a FIFO queue. Errors: LI_E_NOT_FOUND. Threads: any. Since 0.2. */
LI_API li_status li_local_fifo_get(li_engine *engine, const char *name, size_t name_len, li_local_fifo **queue);

/* Send a message.
 *   group      1..128 bytes: messages of a group keep their order
 *   duplicate  deduplication ID, up to 128 bytes: another message with the same ID within 5 minutes is accepted but not delivered;
 *              (NULL, 0): none
 * Errors: LI_E_VALIDATION group or duplicate; LI_E_TOO_LARGE over 1 MiB; LI_E_FULL the queue has reached max_messages or
 *         limits.local_queue_bytes; LI_E_NOMEM; the errors of the store. Threads: any. Since 0.2. */
LI_API li_status li_local_fifo_send(li_local_fifo *queue, const char *group, size_t group_len, const char *duplicate,
                                    size_t duplicate_len, const char *body, size_t body_len);

/* Look at message number index, where 0 is the oldest and messages in flight count too. The pointers are valid until it is deleted.
 * Errors: LI_E_NOT_FOUND there are fewer messages. Threads: any, while nobody deletes it. Since 0.2. */
typedef struct li_local_fifo_message {
    size_t size;
    li_id id;
    li_slice group, body;
    uint64_t sent_ms, receive_count;
    int32_t is_out;              /* 1: it is in flight */
    uint32_t reserved;
    li_slice duplicate;
    const li_record_attribute *attributes;   /* its sender's */
    size_t n_attributes;         /* up to 10 */
} li_local_fifo_message;
LI_API li_status li_local_fifo_peek(li_local_fifo *queue, size_t index, li_local_fifo_message *message);

/* Send a message as li_local_fifo_send does, with the members group, body, duplicate and attributes. The others are not read.
 *   id  out, may be NULL: the message ID; a duplicate gets an ID that no message has
 * Errors: as li_local_fifo_send; LI_E_VALIDATION more than 10 attributes, too. Threads: any. Since 0.2. */
LI_API li_status li_local_fifo_put(li_local_fifo *queue, const li_local_fifo_message *message, li_id *id);

/* All FIFO queues, the newest first. each() may call the engine. Returns how many. Threads: any. Since 0.2. */
LI_API size_t li_local_fifo_each(li_engine *engine, void (*each)(void *user, li_local_fifo *queue, const char *name), void *user);

/* The number of messages, including those in flight. Threads: any. Since 0.2. */
LI_API uint64_t li_local_fifo_count(li_local_fifo *queue);

/* The queue's delay. Threads: any. Since 0.2. */
LI_API uint64_t li_local_fifo_get_delay_ms(const li_local_fifo *queue);

/* The queue's visibility timeout. Threads: any. Since 0.2. */
LI_API uint64_t li_local_fifo_get_visibility_timeout_ms(const li_local_fifo *queue);

#ifdef __cplusplus
}
#endif
#endif
