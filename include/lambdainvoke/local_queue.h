/* local_queue.h - use a message queue that behaves like an SQS standard queue, with visibility time-out, receive count and redrive.
 * It can be a destination, a dead-letter queue and an event source; a test reads its records from it.
 *
 * An engine with a store that takes messages (li_store_ops.submit, as the one in SQLite) keeps its local queues there: what was
 * sent, and who took or deleted what, is on the disk when the call returns. A program makes its queues at each start all the same,
 * and gets those that are there, with the options of now. Otherwise they are in memory. */
#ifndef LAMBDAINVOKE_LOCAL_QUEUE_H
#define LAMBDAINVOKE_LOCAL_QUEUE_H

#include <lambdainvoke/destination.h>

#ifdef __cplusplus
extern "C" {
#endif

typedef struct li_local_queue_options {
    size_t size;
    li_slice name;                   /* 1..80 of [a-zA-Z0-9_-]; required */
    uint64_t visibility_timeout_ms;  /* default 30000 */
    uint64_t max_messages;           /* send beyond: LI_E_FULL; default 1000000 */
    uint64_t max_message_bytes;      /* default 1048576 */
    uint64_t max_receive_count;      /* 0: no redrive */
    li_slice dead_letter_queue;      /* name of another local queue of the engine; {NULL, 0}: none */
    uint64_t delay_ms;               /* of each message without a delay of its own; up to 900000. Since 0.2 */
    uint64_t is_change;              /* 1: a queue that is there gets these options; 0: it is a LI_E_CONFLICT. Since 0.2 */
} li_local_queue_options;
#define LI_LOCAL_QUEUE_OPTIONS_INIT \
    { sizeof(li_local_queue_options), { NULL, 0 }, 30000u, 1000000u, 1048576u, 0u, { NULL, 0 }, 0u, 0u }
LI_API li_status li_local_queue_options_init(li_local_queue_options *options, size_t size);

/* Make a local queue of the engine, which owns it: arn:PARTITION:sqs:REGION:ACCOUNT:NAME resolves to it from then on.
 *   queue  out, may be NULL: valid until the engine is freed
 * Errors: LI_E_CONFLICT the name is taken (*queue is set to the one that has it); LI_E_VALIDATION name or range;
 *         LI_E_NOT_FOUND dead-letter queue; LI_E_INVALID its dead letters would come back to it; LI_E_NOMEM; what the store says.
 * Threads: any. Since 0.1. */
LI_API li_status li_local_queue_new(li_engine *engine, const li_local_queue_options *options, li_local_queue **queue,
                                    li_error *err);

/* Look one up. Errors: LI_E_NOT_FOUND. Threads: any. Since 0.1. */
LI_API li_status li_local_queue_get(li_engine *engine, const char *name, size_t name_len, li_local_queue **queue);

/* Call each() with every local queue of the engine, in order of name. Threads: any; each() must not call the engine's
 * local-queue functions. Since 0.1. */
LI_API void li_local_queue_each(li_engine *engine, void (*each)(void *user, li_local_queue *queue, const char *name),
                                void *user);

/* Send a message: it can be received at once, or after the delay of its queue.
 *   body        copied; any bytes
 *   attributes  copied; may be NULL
 *   id          out, may be NULL: the message id
 * Errors: LI_E_FULL the queue has reached max_messages or limits.local_queue_bytes;
 *         LI_E_TOO_LARGE, LI_E_NOMEM, and what the store's write says: not sent. Threads: any. Since 0.1. */
LI_API li_status li_local_queue_send(li_local_queue *queue, const char *body, size_t body_len,
                                     const li_record_attribute *attributes, size_t n_attributes, li_id *id);

/* The same, and nobody can receive it before that time has passed, whatever the delay of its queue. Since 0.2. */
LI_API li_status li_local_queue_send_later(li_local_queue *queue, uint64_t delay_ms, const char *body, size_t body_len,
                                           const li_record_attribute *attributes, size_t n_attributes, li_id *id);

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
    size_t n_system;                  /* behind those n_attributes: the queue's own, "AWSTraceHeader" */
} li_local_message;

/* Receive up to max messages, oldest visible first: each is hidden for the visibility time-out (0: the queue's own).
 * A message received more than max_receive_count times moves to the dead-letter queue instead.
 *   messages  out: an array; one of shorter structs than this header has says so in the size of its first
 * Returns: the number of messages. Threads: any. Since 0.1. */
LI_API size_t li_local_queue_receive(li_local_queue *queue, uint64_t visibility_timeout_ms, size_t max,
                                     li_local_message *messages);

/* Delete a received message, or change how long from now it stays hidden (0: visible at once).
 * Errors: LI_E_NOT_FOUND the receipt is not the newest one of a message that is there, or of an earlier process; what the store's
 *         write says: not deleted. Threads: any. Since 0.1. */
LI_API li_status li_local_queue_delete(li_local_queue *queue, const li_id *receipt);
LI_API li_status li_local_queue_change_visibility(li_local_queue *queue, const li_id *receipt, uint64_t timeout_ms);

/* Look at message number index (0 is the oldest; hidden ones included) without receiving it.
 * Errors: LI_E_NOT_FOUND no so many. Threads: any, but the pointers live only until somebody deletes it. Since 0.1. */
LI_API li_status li_local_queue_peek(li_local_queue *queue, size_t index, li_local_message *message);

/* Messages that can be received now, and all. Threads: any. Since 0.1. */
LI_API uint64_t li_local_queue_visible(li_local_queue *queue);
LI_API uint64_t li_local_queue_count(li_local_queue *queue);

/* Messages that were sent for later, and whose time has not come. Threads: any. Since 0.2. */
LI_API uint64_t li_local_queue_delayed(li_local_queue *queue);

/* When the next hidden message becomes visible (Unix ms of the engine); UINT64_MAX: none is hidden. Since 0.1. */
LI_API uint64_t li_local_queue_next_visible_ms(li_local_queue *queue);

/* Call on_change(user) when a message becomes visible by send or change of visibility; one listener a queue and user;
 * called from the sender's thread, or one of the store; must not call the queue. NULL ends it, but for a sender that is under way.
 * Errors: LI_E_NOMEM. Since 0.1. */
LI_API li_status li_local_queue_listen(li_local_queue *queue, void (*on_change)(void *user), void *user);

/* Delete all messages. Threads: any. Since 0.1. */
LI_API void li_local_queue_purge(li_local_queue *queue);

/* name, visibility time-out and delay (since 0.2) of the queue; text lives as long as the queue. */
LI_API const char *li_local_queue_get_name(const li_local_queue *queue);
LI_API uint64_t li_local_queue_get_visibility_timeout_ms(const li_local_queue *queue);
LI_API uint64_t li_local_queue_get_delay_ms(const li_local_queue *queue);

#ifdef __cplusplus
}
#endif
#endif
