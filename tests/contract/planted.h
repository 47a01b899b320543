/* planted.h - a durable queue, a durable store and a source, each of which can have one planted mistake.
 *
 * test_contract_model.c lists the mistakes, and checks that the rule "model" finds each of them. The disk of these
 * backends is memory that outlives them. They are for one thread, and only one of each kind may exist at a time. */
#ifndef TESTS_CONTRACT_PLANTED_H
#define TESTS_CONTRACT_PLANTED_H

#include <lambdainvoke/contract/queue_world.h>
#include <lambdainvoke/contract/source_world.h>
#include <lambdainvoke/contract/store_model_state.h>

typedef enum planted_kind {
    PLANTED_AT_ONCE,  /* a queue or store that writes each change before its method returns */
    PLANTED_DEFERRED, /* a queue that writes at flush, or a store that writes its submits at the next write */
    PLANTED_STREAM,   /* sources */
    PLANTED_TOPIC,
    PLANTED_QUEUE,
    PLANTED_FIFO
} planted_kind;

typedef struct planted_choice {
    planted_kind kind;
    const char *name; /* of a mistake or a permitted variation; "" for none */
} planted_choice;

extern planted_choice planted;

static inline int is_planted(const char *name)
{
    return planted.name[0] == name[0] && strcmp(planted.name, name) == 0;
}

/* Returns a copy with one spare byte, and aborts if memory runs out. */
char *planted_copy(const char *bytes, size_t len);

extern const li_contract_queue_env planted_queue_env;
extern const li_contract_store_env planted_store_env;
extern const li_contract_source_env planted_source_env;

#endif
