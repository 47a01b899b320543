/* batch.h - read the records of a mapping's batch without JSON, and report those that have failed.
 *
 * These calls work in the handler of any event source mapping, and in poll mode. They also work on an event that
 * arrived as JSON, such as a sample event in a test. While a mapping's handler uses them, its next JSON events are built
 * only if li_invocation_get_payload asks for them. After a timeout it is too late to ask, and the event is {}.
 *
 * Only one thread at a time may use an invocation's batch. The guide consume-reference.md lists what each source puts
 * into a record. */
#ifndef LAMBDAINVOKE_BATCH_H
#define LAMBDAINVOKE_BATCH_H

#include <lambdainvoke/destination.h>
#include <lambdainvoke/invocation.h>

#ifdef __cplusplus
extern "C" {
#endif

/* One record or message. It is valid until its invocation is complete. A slice whose ptr is NULL is absent, which
 * differs from an empty one. A NUL follows each other slice, but bytes may contain NULs too. */
typedef struct li_batch_record {
    size_t size;
    li_slice value;                     /* the bytes that were sent */
    li_slice key;                       /* Kafka's key, a stream's partition key, or a FIFO queue's message group */
    li_slice id;                        /* the ID of the message or event */
    li_slice partition;                 /* such as "orders-3", the ID of a shard, or the name of a queue */
    li_slice position;                  /* the offset or sequence number, as text */
    li_slice routing_key;               /* of RabbitMQ */
    li_slice exchange;                  /* of RabbitMQ */
    const li_record_attribute *headers; /* its headers or message attributes, in their order */
    size_t n_headers;
    uint64_t time_ms;  /* when it was sent, in Unix milliseconds; 0: unknown */
    uint32_t attempt;  /* from 1 */
    uint32_t index;    /* in its batch, from 0 */
    li_slice reply_to; /* these three are RabbitMQ's properties */
    li_slice correlation_id;
    li_slice content_type;
} li_batch_record;

/* Handles one record, and returns LI_DONE or LI_FAILED. In a batch of one record, it may return LI_PENDING. */
typedef int32_t (*li_record_handler)(li_invocation *invocation, const li_batch_record *record, void *user);

/* Call a handler for each record that li_batch_next returns, and then respond as li_batch_respond does. If the event
 * has no records that li_batch_read can read, the invocation fails with the reason.
 *
 * In a stored engine or a job queue, each record has the function's whole timeout. A record of a mapping for which the
 * handler returns LI_DONE is finished, whatever becomes of the invocation. In a stream, that holds for the records
 * before the first failure. To commit several records together, write a loop of li_batch_next instead.
 * Returns: LI_DONE or LI_FAILED, for the function's handler to return. Threads: those of the handler. */
LI_API int32_t li_batch_each(li_invocation *invocation, li_record_handler handler, void *user);

/* Read the batch, and count its records. The other functions do this too, but cannot tell why it has failed.
 *   n  receives the number; may be NULL
 * Errors: LI_E_INVALID the event is not the batch of a known source; LI_E_TIMEOUT the invocation has timed out before
 *         its first read; LI_E_NOMEM. Threads: those of the handler. */
LI_API li_status li_batch_read(li_invocation *invocation, size_t *n, li_error *err);

/* Get a record by its index, or NULL if the batch has no such record. The record then counts as read, which
 * li_batch_respond takes for handled. Getting the first record again begins a new pass, in which all others are unread.
 * Threads: those of the handler; several at once after li_batch_read. */
LI_API const li_batch_record *li_batch_get(li_invocation *invocation, size_t index);

/* Get a record as li_batch_get does, but leave it unread. Use it to look at records before you handle them,
 * and to get a record for li_batch_fail after you have handled them all.
 * Threads: as for li_batch_get. */
LI_API const li_batch_record *li_batch_peek(li_invocation *invocation, size_t index);

/* Get the next record to handle, or NULL at the end. A failure holds back the later records of its partition, shard or
 * FIFO group, which are skipped and count as failed. If the mapping takes no partial batch responses, a failure holds
 * back all later records. In a consumer, it holds back those of its key, which use no attempt.
 *
 * In a stored engine or a job queue, a mapping's loop also ends early at the timeout, and when the engine or the mapping
 * stops. The records that it has withheld run again, whatever the handler returns, and use no receive or retry of a local
 * source. The records that it has returned share the timeout and the result of the invocation.
 * Threads: those of the handler. */
LI_API const li_batch_record *li_batch_next(li_invocation *invocation);

/* Mark a record of this batch as failed. In poll mode, li_invocation_fail would fail the whole batch. In a consumer,
 * a preceding li_invocation_no_retry, li_invocation_retry_after or li_invocation_snooze then applies to this record alone.
 *   message  says why; it is copied, and may be NULL
 * Returns: LI_FAILED, for a record's handler to return. Threads: those of the handler. */
LI_API int32_t li_batch_fail(li_invocation *invocation, const li_batch_record *record, const char *message);

/* Respond with a partial batch response. It names the failed records, and those that a loop of li_batch_next has not got.
 * Without such a loop, it names the unread records if any record has failed. If the mapping takes no such response, they
 * fail the invocation. In a consumer, unread records run again and use no attempt. In poll mode, this takes the place of
 * li_respond.
 * Returns: LI_DONE or LI_FAILED, for the function's handler to return. Threads: those of the handler. */
LI_API int32_t li_batch_respond(li_invocation *invocation);

/* Find the last header or attribute of this name, or return NULL. Threads: any. */
LI_API const li_record_attribute *li_batch_header(const li_batch_record *record, const char *name);

#ifdef __cplusplus
}
#endif
#endif
