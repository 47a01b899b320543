/* consumer_ops.h - what a consumer and this project's own sources tell each other besides source.h. A part puts its table
 * into li_part_consumer.internal. The mapping's turn calls it, and self is that of the source. */
#ifndef LII_BASE_CONSUMER_OPS_H
#define LII_BASE_CONSUMER_OPS_H

#include <lambdainvoke/source.h>

/* What has happened to an unfinished record, as far as its source knows. */
typedef struct lii_record_past {
    uint32_t attempts;     /* that have failed */
    uint8_t interruptions; /* how often a process may have died while it ran; in a queue, its earlier deliveries */
    uint8_t crashes;       /* how often a process has died while it ran alone */
    uint8_t is_overdue;    /* its broker would soon delete it, so it becomes a dead letter without running */
} lii_record_past;

/* A mark is stored before a record runs. If the process dies, it becomes an interruption, and ALONE also a crash. */
typedef enum lii_record_mark { LII_MARK_NONE, LII_MARK_RUNS, LII_MARK_ALONE } lii_record_mark;

enum { LII_RECORD_NAME_SIZE = 64 };

typedef struct lii_consumer_ops {
    /* Each of these is optional. */
    uint64_t hold_most_ms;                     /* after this, the broker may take an unsettled message back */
    void (*set_held)(void *self, int is_held); /* the consumer is paused or stopping, or goes on again */
    lii_record_past (*recall)(const li_item *item);
    void (*name)(const li_item *item, char text[LII_RECORD_NAME_SIZE]); /* for the log; any thread may call it */
    void (*set_paused)(void *self, int is_paused);                      /* before the consumer returns its messages */
    void (*limit)(void *self, size_t n_messages, size_t n_bytes); /* in each turn: how much the process should hold */
    int (*has_settled)(void *self); /* its acknowledgements would survive a crash; if not, it is asked again */
    int (*is_full)(void *self); /* the broker delivers no more until something is settled, so a batch need not wait */

    /* The overdue records that wait in the source, which each fetch takes first. The part of such a source always opens a
     * destination for them, unless the consumer has a dead-letter callback. That destination chooses between two queues,
     * so after a success it writes the queue's name into li_record.error. */
    size_t (*count_overdue)(void *self);

    /* LI_CONSUME_QUEUE_DEAD_LETTERS uses that destination, or else needs these two. */
    uint64_t (*max_receives)(void *self); /* of its redrive policy; 0: it has none */
    uint64_t (*count_receives)(const li_item *item);

    /* A stream that stores the progress of single records has all of these, and its commit is not called. */
    void (*finish)(void *self, const li_item *item);
    void (*remember)(void *self, const li_item *item, lii_record_past past, lii_record_mark mark);
    void (*store)(void *self);           /* begins to store those changes; each turn ends with it */
    int (*has_stored_marks)(void *self); /* if not, it posts an event when it has */
    int (*stores_gaps)(void *self, const li_source_lane *lane);     /* the next owner would repeat no finished record */
    int (*was_interrupted)(void *self, const li_source_lane *lane); /* its last owner did not stop cleanly */
} lii_consumer_ops;

static inline int lii_has_own_dead_letters(const lii_consumer_ops *ops)
{
    return ops && (ops->count_overdue || ops->max_receives);
}

#endif
