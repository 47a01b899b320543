/* consume.h - consume a Kafka topic, a RabbitMQ or SQS queue, or a local source with one call. The guide consume.md
 * teaches it.
 *
 * A consumer is a function with an event source mapping, whose rules suit production instead of imitating Lambda. Each
 * invocation has one record. Records of one key or FIFO group run in order, and all others run in parallel.
 *
 * A failed record is retried after a second, and the wait doubles up to a minute. Only its own key waits for it. The
 * handler may call li_invocation_retry_after or li_invocation_no_retry. After its last attempt, a record goes to the
 * dead-letter destination. Without one, or while that fails, the record waits, and li_engine_check_backends fails.
 *
 * The mapping is not stored, so call li_consume at each start. If the engine has no logger, the mapping's warnings go
 * to li_logger_stderr(). */
#ifndef LAMBDAINVOKE_CONSUME_H
#define LAMBDAINVOKE_CONSUME_H

#include <lambdainvoke/batch.h>
#include <lambdainvoke/mapping.h>
#include <lambdainvoke/part.h>

#ifdef __cplusplus
extern "C" {
#endif

/* Takes a record that has no attempts left, with its last error. Both are valid during the call, which any worker may
 * make. The record is settled after LI_OK, and is offered again after any other status. */
typedef li_status (*li_dead_letter_handler)(void *user, const li_batch_record *record, const char *error);

/* With LI_CONSUME_CIRCUIT_BREAKER, the consumer assumes an outage when 20 different records have failed without a success
 * between them. It then makes at most ten calls a second and counts no attempts, until a record succeeds.
 *
 * With LI_CONSUME_QUEUE_DEAD_LETTERS, a message that has no attempts left goes to its queue's own dead-letter exchange or
 * redrive policy. It replaces dead_letters. RabbitMQ drops the message if the queue has no such exchange. Since 0.8. */
enum { LI_CONSUME_CIRCUIT_BREAKER = 1, LI_CONSUME_QUEUE_DEAD_LETTERS = 2 };

typedef struct li_consume_options {
    size_t size;
    const char *group;                     /* the consumer group, which Kafka requires */
    const char *dead_letters;              /* an existing topic or queue beside the source; NULL: none */
    li_dead_letter_handler on_dead_letter; /* instead of dead_letters */
    void *user;                            /* passed to the handler and to on_dead_letter */
    void (*release)(void *user); /* called once when user is no longer needed, also after an error; optional */
    const char *function;        /* the function's name (default: GROUP-NAME, or NAME) */
    li_source source;            /* a source of your own, without a part; taken, also after an error */
    uint64_t memory_bytes;       /* the budget for the records that the mapping holds (default: 64 MiB) */
    uint32_t parallel;           /* records that run at once, up to 1024 (default: one for each worker) */
    uint32_t attempts;           /* of a record (default: 10 with a dead-letter destination, or no limit) */
    uint32_t timeout_ms;         /* of one attempt (default: 5 minutes) */
    uint32_t reserved;           /* 0 */
    uint64_t flags;              /* LI_CONSUME_*. Since 0.8 */
} li_consume_options;
#define LI_CONSUME_OPTIONS_INIT { sizeof(li_consume_options), NULL, NULL, NULL, NULL, NULL, NULL, { NULL, NULL }, 0u, 0u, 0u, 0u, 0u, 0u }
LI_API li_status li_consume_options_init(li_consume_options *options, size_t size);

/* Create a consumer, which runs while the engine is started or driven. This does not wait for a broker. A wrong address
 * or login is logged, and fails li_engine_check_backends.
 *   part     li_part_kafka(), li_part_amqp() or li_part_aws(). NULL: a local queue, topic or stream, or options->source
 *   where    the broker's URI, as the part's header describes it; NULL without a part
 *   name     of the topic, queue or stream
 *   handler  may also return LI_PENDING, and call li_batch_respond later. NULL: the function is in poll mode
 *   options  borrowed for the call; NULL: the defaults
 *   mapping  receives the mapping, for the functions of mapping.h; may be NULL
 * Errors: LI_E_INVALID or LI_E_VALIDATION an argument; LI_E_NOTSUP the part has no consumer; LI_E_NOT_FOUND a local
 *         source does not exist; LI_E_CONFLICT the function's name is in use; LI_E_NOMEM; errors of the store.
 * Threads: any. Since 0.7. */
LI_API li_status li_consume(li_engine *engine, const li_part *part, const char *where, const char *name,
                            li_record_handler handler, const li_consume_options *options, li_mapping **mapping,
                            li_error *err);

#ifdef __cplusplus
}
#endif
#endif
