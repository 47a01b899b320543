/* local_message.h - a message of a local queue, and the rows in which messages are stored. A message is one block of
 * memory, whose bytes are also its row. The rows that an operation changes are collected in a lii_local_rows and
 * written together. */
#ifndef LII_BACKEND_QUEUE_LOCAL_MESSAGE_H
#define LII_BACKEND_QUEUE_LOCAL_MESSAGE_H

#include "backend/queue/local_queue.h"
#include "base/buf.h"
#include "base/heap.h"

enum { LII_LOCAL_VISIBLE, LII_LOCAL_DELAYED, LII_LOCAL_IN_FLIGHT, LII_LOCAL_STATES };

typedef struct lii_local_message {
    struct lii_local_message *next, *prev;             /* in the queue; next is younger */
    struct lii_local_message *group_next, *group_prev; /* likewise in its group */
    struct lii_local_group *group;                     /* NULL in a standard queue */
    struct lii_local_message *written;                 /* the next message of the same write */
    /* of a dead letter: its block in the source queue, which receivers may point to */
    struct lii_local_message *earlier;
    lii_heap_node node;
    uint64_t sequence;
    uint64_t visible_ms; /* when it becomes visible, or became so; 0: it was never hidden */
    /* the part of its receive count that is from other queues, and does not count toward max_receive_count */
    uint32_t earlier_receives;
    uint8_t state;        /* LII_LOCAL_* */
    uint8_t is_attached;  /* 0 while it is written to the store or removed from it */
    uint8_t has_receipt;  /* it is in the table of receipts */
    uint8_t is_uncounted; /* its last receive was taken off its receive count */
    li_slice row;
    li_local_message shown; /* what receive and peek return; it points into the row */
} lii_local_message;

static inline int lii_local_is_visible(const lii_local_message *message)
{
    return message->is_attached && message->state == LII_LOCAL_VISIBLE;
}

lii_local_message *lii_local_message_new(const lii_local_host *host, li_slice body,
                                         const li_record_attribute *attributes, size_t n);
/* A copy with other system attributes: each of the n changes replaces the one of its name, or removes it if its value
 * is empty. */
lii_local_message *lii_local_message_copy(const lii_local_host *host, const lii_local_message *message,
                                          const li_record_attribute *changes, size_t n);
void lii_local_message_stamp(lii_local_message *message, const li_id *id, uint64_t sent_ms);
void lii_local_message_free(const li_allocator *allocator, lii_local_message *message);
/* Errors: LI_E_CORRUPT, LI_E_NOMEM. */
li_status lii_local_message_read(const li_allocator *allocator, li_slice row, int is_fifo, lii_local_message **message);

/* A FIFO message is created with this SequenceNumber attribute. lii_local_message_number overwrites it with the
 * message's sequence. */
#define LII_SEQUENCE_ZERO "00000000000000000000"
void lii_local_message_number(lii_local_message *message);

/* ---- rows */

enum { LII_ROW_MESSAGE = '\0', LII_ROW_DEDUP = '#', LII_ROW_STATE = '.' }; /* the last character of a key */
enum { LII_ROW_HEAD = sizeof(li_id) + 8 }; /* a message's row begins with its ID and the time when it was sent */
enum { LII_LOCAL_ROWS_AT_ONCE = 4096 };    /* bulk removals are split into writes of this many items */

/* Without a store nothing is collected, and the write succeeds. */
typedef struct lii_local_rows {
    const lii_local_host *host;
    lii_buf changes;
    lii_buf texts; /* the keys, and the values of state rows */
} lii_local_rows;

void lii_local_rows_begin(lii_local_rows *rows, const lii_local_host *host);
/* queue is the queue's name. An empty value removes the row. A value or a message that is added must live until the
 * write has ended. */
void lii_local_rows_set(lii_local_rows *rows, const char *queue, uint64_t sequence, char kind, li_slice value);
void lii_local_rows_add(lii_local_rows *rows, const char *queue, const lii_local_message *message);
void lii_local_rows_state(lii_local_rows *rows, const char *queue, const lii_local_message *message, uint64_t now_ms);
void lii_local_rows_remove(lii_local_rows *rows, const char *queue, const lii_local_message *message);
/* Move the rows of `from` to the end of rows. */
void lii_local_rows_take(lii_local_rows *rows, lii_local_rows *from);
/* Write the rows atomically, and end them. With done, only submit them: after LI_OK, done is called once, and the
 * caller ends them. */
li_status lii_local_rows_write(lii_local_rows *rows, li_destination_done done, void *user);
void lii_local_rows_end(lii_local_rows *rows);

/* Return the sequence number in the part of a key that follows the colon. *kind is one of LII_ROW_*. */
uint64_t lii_local_key_read(li_slice key, char *kind);
uint64_t lii_local_row_sent_ms(const char *head);
void lii_local_state_read(li_slice value, uint64_t now_ms, lii_local_message *message);

#endif
