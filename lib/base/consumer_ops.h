/* consumer_ops.h - what a consumer and this project's own sources tell each other besides source.h. A part puts its table
 * into li_part_consumer.internal. The mapping's turn calls it, and self is that of the source. */
#ifndef LII_BASE_CONSUMER_OPS_H
#define LII_BASE_CONSUMER_OPS_H

#include <lambdainvoke/source.h>

/* Each member is optional. */
typedef struct lii_consumer_ops {
    uint64_t hold_most_ms;                     /* after this, the broker may take an unsettled message back */
    void (*set_held)(void *self, int is_held); /* the consumer is paused or stopping, or goes on again */
} lii_consumer_ops;

#endif
