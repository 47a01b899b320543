/* destination.h - send the records of finished events to a place of your own; also what a dead-letter queue gets.
 *
 * A destination is known to the engine by its target: an ARN (or any URI of yours). Two kinds of target need no
 * registration: arn:…:lambda:…:function:NAME[:QUALIFIER] (the record becomes an event of that function) and
 * arn:…:sqs:REGION:ACCOUNT:NAME of the engine's own region and account (a local queue, local_queue.h). After li_services_add, local topics
 * and event buses (services.h) need none either.
 *
 * A stored engine (li_engine_new) or a job queue never discards a record, whatever the error, except for a callback's LI_E_INVALID. The record
 * waits in the queue until its destination exists and takes it, or until an operator discards it with `lambdainvoke jobs`. With delivery.queued
 * at 0, its first delivery.attempts attempts come before that, from memory.
 *
 * In other engines, a record has delivery.attempts attempts, and a warning reports it when it is discarded. By default, its event stays leased
 * while it waits for a retry, and a shutdown waits for it too.
 *
 * With the setting delivery.queued, as in a stored engine, a record whose first attempt fails is stored in the engine's queue. Its event
 * then ends as succeeded or delivered, and frees its unique key. The same holds for dead letters and for the failure records of event source
 * mappings. A stored record is as durable as an event, and may arrive twice after a crash. It counts toward limits.queued_events,
 * limits.queued_bytes and li_metrics.queued_records, but not as an event. If the queue refuses the record, it waits in memory, and its event
 * stays leased. A shutdown then returns that event to the queue, and its handler may run again.
 * At limits.deliveries, a function with such a refused record starts no more events until one of its refused records is sent, stored or discarded.
 * Events that it has already leased still run, so their records can exceed the limit. Other functions keep running.
 * A trigger's dead letter has no event, so it is discarded with a warning if the queue refuses it. A shutdown waits for its first attempt.
 * In a shared queue, any process that has the destination sends the record. */
#ifndef LAMBDAINVOKE_DESTINATION_H
#define LAMBDAINVOKE_DESTINATION_H

#include <lambdainvoke/allocator.h>
#include <lambdainvoke/io.h>

#ifdef __cplusplus
extern "C" {
#endif

/* li_record.kind. LI_RECORD_MESSAGE is what a topic, rule, schedule or bucket sends to a target that is not a function.
 * LI_RECORD_CONSUMED is the dead letter of a consumer (consume.h). Its body is the record's value, and its group is the key; the
 * ptr of either may be NULL. Its attributes are the record's own, and then "lambdainvoke-origin" and "lambdainvoke-error".
 * "lambdainvoke-time" and "lambdainvoke-group" follow if they are known. */
enum { LI_RECORD_DESTINATION = 1, LI_RECORD_DEAD_LETTER = 2, LI_RECORD_MESSAGE = 3, LI_RECORD_CONSUMED = 4 };

#define LI_ATTRIBUTE_SYSTEM "System" /* type of attributes that a queue's own ("AWSTraceHeader"), not its users', are */

typedef struct li_record_attribute {
    li_slice name;
    li_slice type;  /* "String", "Number", "Binary" (any bytes) or LI_ATTRIBUTE_SYSTEM */
    li_slice value;
} li_record_attribute;

/* What is sent. Everything is borrowed until done is called (INV-220, INV-237). */
typedef struct li_record {
    size_t size;
    int32_t kind;               /* LI_RECORD_* */
    int32_t is_success;         /* 1: on success; 0: on failure, or a dead letter */
    li_id id;                   /* of the event */
    uint64_t time_ms;           /* when the record was made, Unix milliseconds */
    li_slice target;            /* the configured ARN or URI */
    li_slice function_name;
    li_slice function_arn;      /* with the requested qualifier */
    li_slice body;              /* the record JSON; for a dead letter the event's own bytes */
    const li_record_attribute *attributes; /* dead letter: RequestID, ErrorCode, ErrorMessage; else none */
    size_t n_attributes;
    li_slice trace;             /* X-Amzn-Trace-Id to carry on, with its lineage; empty: none */
    li_slice folder;            /* the key prefix in an S3 bucket (default: aws/lambda/async/FUNCTION; INV-235, ESM-203) */
    char *error;                /* may be NULL; before it reports a failure, a destination may describe it here as a C string */
    size_t error_size;          /* of that buffer */
    li_slice group;             /* of a message: its MessageGroupId, or its partition key in a stream; empty: none */
    li_slice deduplication_id;  /* of a message: its MessageDeduplicationId; empty: none */
    li_slice mapping;           /* the UUID of the event source mapping that sends this failure record; empty: none */
    li_slice properties;        /* of LI_RECORD_CONSUMED: what its source has passed to li_record_taker; or empty */
} li_record;

/* Called once for each put that returned LI_OK, from any thread, perhaps before put returns. LI_OK: it took the record.
 * A stored engine or a job queue sends the record again after any other status. Other engines do so after a retryable status
 * (li_status_is_retryable), and with delivery.queued also after LI_E_IO, LI_E_TIMEOUT, LI_E_UNKNOWN and LI_E_CLOSED, and if the destination
 * is not registered. They discard the record otherwise.
 * The engine logs one warning for each outage, besides those for discarded records, and shows it in li_engine_check_backends (REL-110). */
typedef void (*li_destination_done)(void *user, li_status status);

/* LI_DESTINATION_REAL_ACCOUNTS: the destination does not get the ARNs of account 000000000000, which therefore stay local.
 * LI_DESTINATION_CALLBACK: it uses the application's variables, as li_destination_callback_new and C++ callables do. During the
 * destructor of a C++ engine without workers, its records go into the queue instead, without using up an attempt.
 * li_engine_check_backends shows its li_record.error, but the API's health route does not. */
enum { LI_DESTINATION_DURABLE = 1, LI_DESTINATION_REAL_ACCOUNTS = 2, LI_DESTINATION_CALLBACK = 4 };

/* Any thread, many puts at once unless max_in_flight says less. A destination must not call the engine from put; it
 * may block only as long as its users can bear the worker to be gone. */
typedef struct li_destination_ops {
    size_t size;
    uint32_t version; /* 1 */
    uint32_t caps;    /* LI_DESTINATION_* */
    const char *name;
    li_status (*put)(void *self, const li_record *record, li_destination_done done, void *user, li_error *err);
                                        /* required; an error: done will not be called, same meaning as done's status */
    void (*free)(void *self);           /* NULL: the caller keeps self */
} li_destination_ops;

typedef struct li_destination {
    const li_destination_ops *ops; /* static */
    void *self;
} li_destination;

/* Make the engine know a destination by its target; replaces one of the same target.
 *   target       copied; 1..1024 bytes. One that ends in a colon has all targets that begin so and have no closer one:
 *                "arn:aws:sqs:" is all queues. Each record says its own.
 *   destination  ops are copied; self is the engine's from now on if ops->free is given (also on failure)
 * Errors: LI_E_INVALID, LI_E_NOMEM. Threads: any. Spec: INV-231. */
LI_API li_status li_destination_add(li_engine *engine, const char *target, size_t target_len,
                                    const li_destination *destination, li_error *err);

enum {
    LI_DESTINATION_GOOD = 1,     /* it took the last record, or has had none */
    LI_DESTINATION_FAILING = 2,  /* it refused the last one */
    LI_DESTINATION_FULL = 3      /* limits.destination_backlog records have no answer: more are refused for it, until there is room */
};

/* How a destination does. A hanging one holds its own backlog and nothing else. */
typedef struct li_destination_info {
    size_t size;
    const char *target;         /* as it was added, or as a config named it; borrowed for the call */
    const char *name;           /* of its table */
    uint64_t in_flight;         /* records without an answer */
    uint64_t taken;
    uint64_t refused;
    uint32_t failures;          /* in a row */
    int32_t state;              /* LI_DESTINATION_* */
} li_destination_info;

/* All destinations in order of target, those too that a config named and that made themselves when first used. each() may call
 * the engine. Errors: LI_E_NOMEM. Threads: any. Spec: REL-64. */
LI_API li_status li_destination_each(li_engine *engine, void (*each)(void *user, const li_destination_info *info), void *user);

/* Make the engine forget a destination. Records on their way still arrive. Errors: LI_E_NOT_FOUND. Threads: any. */
LI_API li_status li_destination_remove(li_engine *engine, const char *target, size_t target_len);

/* A destination that calls you with each record; what you return is its answer. Called from any worker, or from
 * within a step of a driven engine. Errors: LI_E_NOMEM, LI_E_INVALID callback NULL. */
typedef li_status (*li_record_callback)(void *user, const li_record *record);
LI_API li_status li_destination_callback_new(li_record_callback callback, void *user, li_destination *destination);

/* A directory as a bucket: a file for each record, with a key as INV-235:
 * aws/lambda/async/FUNCTION/YYYY/MM/DD/YYYY-MM-DDTHH.MM.SS-UUID.
 * The file is written beside its place, flushed, moved there, and its directory flushed: a record that was taken is whole and
 * stays (LI_DESTINATION_DURABLE). A try that failed leaves no file at the key, or a whole one; the next try writes it again.
 * New files have mode 0600, and new directories 0700.
 *   path  copied; the directory exists
 *   io    ops are copied; self is the destination's from now on if ops->free is given (also on failure); NULL: the system's
 * Errors: LI_E_NOT_FOUND no such directory; LI_E_NOMEM; LI_E_INVALID, LI_E_NOTSUP io. A put: LI_E_NOSPC the disk is full, LI_E_FULL
 *         no descriptor is left (both are tried again), LI_E_DENIED, LI_E_IO. Threads: any. Spec: REL-7, REL-27, REL-102. */
LI_API li_status li_destination_directory_new(const char *path, li_destination *destination, li_error *err);
LI_API li_status li_destination_directory_on(const li_io *io, const char *path, li_destination *destination, li_error *err);

#ifdef __cplusplus
}
#endif
#endif
