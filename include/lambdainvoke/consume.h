/* consume.h - consume a Kafka topic, a RabbitMQ or SQS queue, or a local source with one call. The guide consume.md
 * teaches it.
 *
 * A consumer is a function with an event source mapping, whose rules suit production instead of imitating Lambda. Each
 * invocation has one record or one batch. Records of one key or FIFO group run in order, and all others run in parallel.
 *
 * A record leaves its source only when its handler has succeeded, or a copy is confirmed elsewhere. A failed record is
 * retried after a second, and the wait doubles up to a minute. Only its own key waits for it. After
 * li_invocation_no_retry, or its last attempt if you limit them, a record goes to the dead-letter destination. Without
 * one, or while that fails, the record waits, and li_engine_check_backends fails.
 *
 * On RabbitMQ, a message moves unrun at its 15th delivery, before a quorum queue would delete it. It goes to the
 * dead-letter destination, or else to the queue NAME-dead.
 *
 * When 20 different records have failed without a success between them, the circuit breaker opens. The consumer then
 * makes at most ten calls a second, until a record succeeds.
 *
 * An attempt lasts until its handler returns, and li_engine_check_backends fails from its timeout on. A late success
 * counts, unless li_invocation_is_cancelled has returned 1 to that handler. A pending or polled invocation fails at its
 * timeout.
 *
 * The mapping is not stored, so call li_consume at each start. If the engine has no logger, the mapping's warnings go
 * to li_logger_stderr(). */
#ifndef LAMBDAINVOKE_CONSUME_H
#define LAMBDAINVOKE_CONSUME_H

#include <lambdainvoke/batch.h>
#include <lambdainvoke/function.h>
#include <lambdainvoke/mapping.h>
#include <lambdainvoke/part.h>

#ifdef __cplusplus
extern "C" {
#endif

/* Takes a record that has no attempts left, with its last error. Both are valid during the call, which any worker may
 * make. The record is settled after LI_OK, and is offered again after any other status. */
typedef li_status (*li_dead_letter_handler)(void *user, const li_batch_record *record, const char *error);

#define LI_UNLIMITED_ATTEMPTS 4294967295u /* for li_consume_options.attempts */

/* With LI_CONSUME_CIRCUIT_BREAKER, failures use no attempts while the circuit breaker is open.
 *
 * With LI_CONSUME_QUEUE_DEAD_LETTERS, a message that has no attempts left is left to its queue's redrive policy. On
 * RabbitMQ, it goes to the queue NAME-dead, which the consumer declares unless it exists. It replaces dead_letters.
 *
 * With LI_CONSUME_IN_ORDER, all records of a partition or queue run in order, as if they had one key.
 *
 * With LI_CONSUME_DECLARE, a RabbitMQ consumer declares its queue each time that it connects. */
enum {
    LI_CONSUME_CIRCUIT_BREAKER = 1,
    LI_CONSUME_QUEUE_DEAD_LETTERS = 2,
    LI_CONSUME_IN_ORDER = 4,
    LI_CONSUME_DECLARE = 8
};

/* A declared queue or exchange is durable, unless it is TRANSIENT. Only a queue can be EXCLUSIVE. */
enum { LI_DECLARE_TRANSIENT = 1, LI_DECLARE_AUTO_DELETE = 2, LI_DECLARE_EXCLUSIVE = 4 };

/* Binds a RabbitMQ consumer's queue to an exchange each time that it connects. */
typedef struct li_consume_binding {
    const char *exchange;
    const char *routing_key;   /* NULL: an empty one */
    const char *exchange_type; /* such as "topic", to declare the exchange; NULL: it must exist */
    const char *arguments;     /* of the binding, as a JSON object; may be NULL */
    uint64_t exchange_flags;   /* LI_DECLARE_*, with exchange_type */
} li_consume_binding;

typedef struct li_consume_options {
    size_t size;
    const char *group;                     /* the consumer group, which Kafka requires */
    const char *dead_letters;              /* an existing topic or queue beside the source; NULL: none */
    li_dead_letter_handler on_dead_letter; /* instead of dead_letters */
    void *user;                            /* passed to all callbacks */
    void (*release)(void *user); /* called once when user is no longer needed, also after an error; optional */
    const char *function;        /* the function's name (default: GROUP-NAME, or NAME) */
    li_source source;            /* a source of your own, without a part; taken, also after an error */
    uint64_t memory_bytes;       /* the budget for the records that the mapping holds (default: 64 MiB) */
    uint32_t parallel;           /* calls that run at once, up to 1024 (default: one for each worker) */
    uint32_t attempts;           /* of a record (default: LI_UNLIMITED_ATTEMPTS) */
    uint32_t timeout_ms;         /* of one attempt (default: 5 minutes) */
    uint32_t reserved;           /* 0 */
    uint64_t flags;              /* LI_CONSUME_* */

    uint32_t batch_size;      /* the most records in one call, up to 10,000 (default: 1) */
    uint32_t batch_wait_ms;   /* how long a record waits for its batch to fill, up to 5 minutes (default: 0) */
    li_handler batch_handler; /* instead of a record's handler. It uses batch.h, and returns li_batch_respond */
    li_init_handler init;     /* creates the environment of batch_handler, as in li_function_spec; optional */
    li_fini_handler fini;     /* optional */

    /* Other brokers refuse these options of RabbitMQ. A local source ignores them, so that a test can pass them. */
    const li_consume_binding *bindings;
    size_t n_bindings;
    const char *queue_arguments; /* with LI_CONSUME_DECLARE: a JSON object, such as {"x-max-length":100000} */
    uint32_t queue_flags;        /* with LI_CONSUME_DECLARE: LI_DECLARE_* */
    uint32_t prefetch;           /* unacknowledged messages, up to 65,535 (default: it follows the handler's speed) */
} li_consume_options;
#define LI_CONSUME_OPTIONS_INIT { sizeof(li_consume_options), NULL, NULL, NULL, NULL, NULL, NULL, { NULL, NULL }, 0u, 0u, 0u, 0u, 0u, 0u, 0u, 0u, NULL, NULL, NULL, NULL, 0u, NULL, 0u, 0u }
LI_API li_status li_consume_options_init(li_consume_options *options, size_t size);

/* Create a consumer, which runs while the engine is started or driven. This does not wait for a broker. A wrong address
 * or login is logged, and fails li_engine_check_backends.
 *   part     li_part_kafka(), li_part_amqp() or li_part_aws(). NULL: a local queue, topic or stream, or options->source
 *   where    the broker's URI, as the part's header describes it; NULL without a part
 *   name     of the topic, queue or stream; for Kafka, also several topics with commas between them
 *   handler  may also return LI_PENDING, and call li_batch_respond later. NULL: batch_handler, or else poll mode
 *   options  borrowed for the call; NULL: the defaults
 *   mapping  receives the mapping, for the functions of mapping.h; may be NULL
 * Errors: LI_E_INVALID or LI_E_VALIDATION an argument; LI_E_NOTSUP the part has no consumer; LI_E_NOT_FOUND a local
 *         source does not exist; LI_E_CONFLICT the function's name is in use; LI_E_NOMEM; errors of the store.
 * Threads: any. */
LI_API li_status li_consume(li_engine *engine, const li_part *part, const char *where, const char *name,
                            li_record_handler handler, const li_consume_options *options, li_mapping **mapping,
                            li_error *err);

#ifdef __cplusplus
}
#endif
#endif
