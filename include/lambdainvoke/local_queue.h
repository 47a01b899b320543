/* local_queue.h - use a message queue that behaves like an SQS standard or FIFO queue, with visibility timeouts, receive counts and redrive.
 * A standard queue can be a destination, a dead-letter queue and an event source, and a test can read its records from it.
 *
 * A FIFO queue (li_local_queue_options.is_fifo) delivers the messages of each message group in the order in which they were sent. While
 * a message is in flight, its group is blocked. A message whose deduplication ID was already sent in the last five minutes is accepted
 * but not delivered, even if the first message has been deleted. A FIFO queue can be an event source, and the dead-letter queue of
 * another FIFO queue.
 *
 * If the engine's store has li_store_ops.submit, as those of SQLite and PostgreSQL do, it stores the queues with their messages,
 * receive counts and deduplication IDs. Each change is committed before its call returns. A program still creates its queues at each
 * start: it gets the stored queues, with the new options. With any other store, queues are in memory only.
 *
 * Engines whose queue and store are the same PostgreSQL database share the messages (lambdainvoke-cluster(7)). Calls then wait for the database.
 * If it cannot be reached, li_local_queue_receive returns 0, and li_local_queue_count returns 1. A receive returns at most 1000 messages. Another
 * engine may delete them, so the engine keeps only the last 10000 messages of a queue that it has returned and not deleted. */
#ifndef LAMBDAINVOKE_LOCAL_QUEUE_H
#define LAMBDAINVOKE_LOCAL_QUEUE_H

#include <lambdainvoke/destination.h>

#ifdef __cplusplus
extern "C" {
#endif

typedef struct li_local_queue_options {
    size_t size;
    li_slice name;                   /* 1..80 of [a-zA-Z0-9_-], followed by ".fifo" for a FIFO queue; required */
    uint64_t visibility_timeout_ms;  /* up to 43200000, which is 12 hours (default: 30000) */
    uint64_t max_messages;           /* send beyond: LI_E_FULL; default 1000000 */
    uint64_t max_message_bytes;      /* default 1048576 */
    uint64_t max_receive_count;      /* 0: no redrive. Beyond it, a FIFO queue without a dead-letter queue deletes a message,
                                        except in a stored engine or a job queue */
    li_slice dead_letter_queue;      /* name of another local queue of the same kind; {NULL, 0}: none */
    uint64_t delay_ms;               /* DelaySeconds in milliseconds, up to 900000 */
    uint64_t is_change;              /* 1: update an existing queue; 0: fail with LI_E_CONFLICT */
    uint32_t is_fifo;                /* 1: a FIFO queue */
    uint32_t is_content_based;       /* 1: in a FIFO queue, the default deduplication ID is the SHA-256 of the body */
    uint32_t is_group_scoped;        /* 1: in a FIFO queue, deduplication IDs are separate for each message group */
    uint32_t is_strict;              /* 1: as in SQS, a FIFO queue refuses a message from the SQS API, a topic or a rule that has no
                                        deduplication ID, unless it is content-based */
    uint64_t retention_ms;           /* MessageRetentionPeriod; older messages are deleted (default: 0, for no limit) */
    uint64_t wait_ms;                /* ReceiveMessageWaitTimeSeconds in milliseconds, up to 20000 */
    li_slice annotations;            /* up to 64 KiB that are only stored; the SQS API keeps tags and policies here */
} li_local_queue_options;
#define LI_LOCAL_QUEUE_OPTIONS_INIT \
    { sizeof(li_local_queue_options), { NULL, 0 }, 30000u, 1000000u, 1048576u, 0u, { NULL, 0 }, 0u, 0u, 0u, 0u, 0u, 0u, 0u, 0u, { NULL, 0 } }
LI_API li_status li_local_queue_options_init(li_local_queue_options *options, size_t size);

/* Make a local queue of the engine, which owns it: arn:PARTITION:sqs:REGION:ACCOUNT:NAME resolves to it from then on.
 *   queue  out, may be NULL: valid until the engine is freed
 * Errors: LI_E_CONFLICT the name is taken (*queue is set to the one that has it); LI_E_VALIDATION name or range;
 *         LI_E_NOT_FOUND dead-letter queue; LI_E_INVALID its dead letters would come back to it; LI_E_NOMEM; what the store says.
 * Threads: any. */
LI_API li_status li_local_queue_new(li_engine *engine, const li_local_queue_options *options, li_local_queue **queue,
                                    li_error *err);

/* Delete a queue with its messages (DeleteQueue). Its handle stays valid, but sends fail with LI_E_NOT_FOUND. If a queue of the same name is
 * created, it has the same handle, and event source mappings resume.
 * Errors: those of the store's write. Threads: any. */
LI_API li_status li_local_queue_remove(li_engine *engine, li_local_queue *queue);

/* Call each() with the current options of a queue. The queue is locked meanwhile, so each() must not call the queue or its engine.
 * Errors: LI_E_FORKED. Threads: any. */
LI_API li_status li_local_queue_describe(li_local_queue *queue, void (*each)(void *user, const li_local_queue_options *options), void *user);

/* Look up a standard or FIFO queue. Errors: LI_E_NOT_FOUND. Threads: any. */
LI_API li_status li_local_queue_find(li_engine *engine, const char *name, size_t name_len, li_local_queue **queue);

/* Call each() with every standard and FIFO queue, in order of name. each() may call the engine. Threads: any. */
LI_API void li_local_queue_list(li_engine *engine, void (*each)(void *user, li_local_queue *queue, const char *name),
                                void *user);

/* Send a message to a standard queue: it can be received at once, or after the delay of its queue.
 *   body        copied; any bytes
 *   attributes  copied; may be NULL
 *   id          out, may be NULL: the message id
 * Errors: LI_E_FULL the queue has reached max_messages or limits.local_queue_bytes;
 *         LI_E_TOO_LARGE, LI_E_NOMEM, and what the store's write says: not sent. Threads: any. */
LI_API li_status li_local_queue_send(li_local_queue *queue, const char *body, size_t body_len,
                                     const li_record_attribute *attributes, size_t n_attributes, li_id *id);

/* Send a message that becomes visible after delay_ms. This takes precedence over the delay of the queue. */
LI_API li_status li_local_queue_send_later(li_local_queue *queue, uint64_t delay_ms, const char *body, size_t body_len,
                                           const li_record_attribute *attributes, size_t n_attributes, li_id *id);

#define LI_LOCAL_QUEUE_DELAY UINT64_MAX /* as a message's delay: the delay of its queue */

/* The parameters and results of SendMessage. A standard queue does not use deduplication_id and is_content_based. */
typedef struct li_local_send {
    size_t size;
    li_slice body;                           /* copied; any bytes */
    const li_record_attribute *attributes;   /* copied; at most 10 for a FIFO queue, and with group or trace */
    size_t n_attributes;
    uint64_t delay_ms;           /* default: LI_LOCAL_QUEUE_DELAY. A FIFO queue accepts only that and 0, and always applies its own delay */
    li_slice group;              /* MessageGroupId, 1..128 bytes; required by a FIFO queue, and only passed on by a standard queue */
    li_slice deduplication_id;   /* MessageDeduplicationId, up to 128 bytes. Without one, and without is_content_based, nothing is a duplicate */
    uint32_t is_content_based;   /* 1: as if the queue had the option is_content_based */
    uint32_t is_duplicate;       /* out: 1: the message is not delivered, and id and sequence are those of the first message */
    li_id id;                    /* out: MessageId */
    uint64_t sequence;           /* out: SequenceNumber, which increases with each message of a queue */
    li_slice trace;              /* the system attribute AWSTraceHeader; optional */
} li_local_send;
#define LI_LOCAL_SEND_INIT \
    { sizeof(li_local_send), { NULL, 0 }, NULL, 0u, LI_LOCAL_QUEUE_DELAY, { NULL, 0 }, { NULL, 0 }, 0u, 0u, { { 0 } }, 0u, { NULL, 0 } }
LI_API li_status li_local_send_init(li_local_send *send, size_t size);

/* Send a message to a standard or FIFO queue.
 * Errors: those of li_local_queue_send, and LI_E_FULL also when the deduplication IDs reach limits.local_queue_bytes;
 *         LI_E_VALIDATION a FIFO queue refuses the group, the deduplication ID, the delay or the number of attributes.
 * Threads: any. */
LI_API li_status li_local_queue_send_message(li_local_queue *queue, li_local_send *send);

/* One message as the queue has it. Pointers belong to the queue and live until the message is deleted. */
typedef struct li_local_message {
    size_t size;
    li_id id;
    li_id receipt;                    /* of this receive; all zero when only looked at */
    const char *body;
    size_t body_len;
    const li_record_attribute *attributes;
    size_t n_attributes;
    uint64_t sent_ms;
    uint64_t first_received_ms;       /* 0: never */
    uint64_t receive_count;
    size_t n_system;                  /* system attributes, which follow those n_attributes: "AWSTraceHeader",
                                         "DeadLetterQueueSourceArn", "MessageGroupId" and, in a FIFO queue, "SequenceNumber" and
                                         "MessageDeduplicationId" */
} li_local_message;

/* Receive up to max messages, oldest visible first: each is hidden for the visibility time-out (0: the queue's own).
 * A FIFO queue skips blocked groups, and returns as many messages of one group as it can before it turns to the next group.
 * A message received more than max_receive_count times moves to the dead-letter queue instead. It keeps its ID and its receive count.
 *   messages  out: an array; one of shorter structs than this header has says so in the size of its first
 * Returns: the number of messages. Threads: any. */
LI_API size_t li_local_queue_receive(li_local_queue *queue, uint64_t visibility_timeout_ms, size_t max,
                                     li_local_message *messages);

/* The result of li_local_queue_poll. The messages are valid only during the call, and their receipts also afterwards. */
typedef void (*li_local_queue_received)(void *user, const li_local_message *messages, size_t n);

/* Receive with long polling, without blocking a thread (ReceiveMessage). done is called once: as soon as there are messages, or with none when
 * wait_ms has passed on the engine's clock. It is called before this function returns, or by a step or a worker of the engine.
 *   visibility_timeout_ms  UINT64_MAX: that of the queue; 0: the messages stay visible
 *   max                    1..10
 *   is_abandoned           called like done, before a waiting poll takes messages. If it returns 1, the poll ends without any. May be NULL
 * Errors: LI_E_INVALID max; LI_E_FULL 10000 polls are already waiting on this queue; LI_E_NOMEM; LI_E_IO a shared queue cannot be read.
 *         done is not called then.
 * Threads: any. */
LI_API li_status li_local_queue_poll(li_engine *engine, li_local_queue *queue, uint64_t visibility_timeout_ms, size_t max, uint64_t wait_ms,
                                     li_local_queue_received done, int32_t (*is_abandoned)(void *user), void *user);

/* End all waiting polls of an engine now, without messages. li_api_free and li_engine_free do this too. Threads: any. */
LI_API void li_local_queue_end_polls(li_engine *engine);

/* Move the visible messages of a dead-letter queue to another queue of the same type (StartMessageMoveTask). They arrive as new messages.
 *   is_selective  1: move only those that came from the queue `to`
 *   n_moved       receives their number, also after an error
 * Errors: LI_E_INVALID the queues are the same, or of different types; those of li_local_queue_send. Threads: any. */
LI_API li_status li_local_queue_move(li_local_queue *from, li_local_queue *to, int32_t is_selective, uint64_t *n_moved);

/* Delete a received message, or change how long from now it stays hidden (0: visible at once).
 * Errors: LI_E_NOT_FOUND the receipt is not the newest one of a message that is there, or of an earlier process; what the store's
 *         write says: not deleted. Threads: any. */
LI_API li_status li_local_queue_delete(li_local_queue *queue, const li_id *receipt);
LI_API li_status li_local_queue_change_visibility(li_local_queue *queue, const li_id *receipt, uint64_t timeout_ms);

/* Call each() with up to max messages, oldest first and hidden ones included, without receiving them.
 * The queue is locked meanwhile, so each() must not call the queue or its engine.
 * A message is valid only during its call. Errors: LI_E_FORKED. Threads: any. */
LI_API li_status li_local_queue_peek_each(li_local_queue *queue, size_t max, void (*each)(void *user, const li_local_message *message),
                                          void *user);

/* The number of visible messages, including those of blocked groups, and the number of all messages. Threads: any. */
LI_API uint64_t li_local_queue_visible(li_local_queue *queue);
LI_API uint64_t li_local_queue_count(li_local_queue *queue);

/* Count the messages whose delay has not passed (ApproximateNumberOfMessagesDelayed). Threads: any. */
LI_API uint64_t li_local_queue_delayed(li_local_queue *queue);

/* When the next hidden message becomes visible (Unix ms of the engine); UINT64_MAX: none is hidden. */
LI_API uint64_t li_local_queue_next_visible_ms(li_local_queue *queue);

/* Call on_change(user) after a send, a change that shortens a visibility timeout, or a deletion that unblocks a group; one listener a queue and user;
 * called from the sender's thread, or one of the store; must not call the queue. NULL ends it, but for a sender that is under way.
 * Errors: LI_E_NOMEM. */
LI_API li_status li_local_queue_listen(li_local_queue *queue, void (*on_change)(void *user), void *user);

/* Delete all messages, and forget the deduplication IDs. Threads: any. */
LI_API void li_local_queue_purge(li_local_queue *queue);

/* Delete all messages, but keep the deduplication IDs (PurgeQueue). Errors: those of the store's write. Threads: any. */
LI_API li_status li_local_queue_clear(li_local_queue *queue);

/* Get the name, the visibility timeout and the delay of a queue. The name lives as long as the queue. */
LI_API const char *li_local_queue_get_name(const li_local_queue *queue);
LI_API uint64_t li_local_queue_get_visibility_timeout_ms(const li_local_queue *queue);
LI_API uint64_t li_local_queue_get_delay_ms(const li_local_queue *queue);

/* The options is_fifo and is_content_based of the queue. Threads: any. */
LI_API int32_t li_local_queue_is_fifo(const li_local_queue *queue);
LI_API int32_t li_local_queue_is_content_based(const li_local_queue *queue);

#ifdef __cplusplus
}
#endif
#endif
