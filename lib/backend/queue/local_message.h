/* local_message.h - a message of a local queue: one block, whose bytes are also its row in a store. What is written of a queue's
 * messages is gathered in lii_local_rows, and goes by one write. */
#ifndef LII_BACKEND_QUEUE_LOCAL_MESSAGE_H
#define LII_BACKEND_QUEUE_LOCAL_MESSAGE_H

#include "backend/queue/local_queue.h"
#include "base/buf.h"
#include "base/heap.h"

typedef struct lii_local_message {
    struct lii_local_message *next;      /* younger */
    struct lii_local_message *prev;
    struct lii_local_message *written;   /* the next of those that a write brings */
    lii_heap_node node;          /* in neither heap: the store does not have it yet */
    uint64_t sequence;           /* its place */
    uint64_t visible_ms;         /* not before */
    int32_t is_hidden;           /* in the heap of hidden ones */
    int16_t has_receipt;         /* in the table */
    int16_t is_uncounted;        /* its last receive was taken off its receive count */
    li_slice row;                /* behind its attributes: id, time, texts */
    li_local_message shown;      /* what receive shows; it points into the row */
} lii_local_message;

lii_local_message *lii_local_message_new(const lii_local_host *host, li_slice body, const li_record_attribute *attributes, size_t n);
li_status lii_local_message_read(const li_allocator *allocator, li_slice row, lii_local_message **message); /* LI_E_CORRUPT, LI_E_NOMEM */

/* Without a store nothing is gathered, and writing it succeeds. */
typedef struct lii_local_rows {
    const lii_local_host *host;
    lii_buf changes;
    lii_buf texts;               /* keys, and what has no bytes elsewhere */
} lii_local_rows;

void lii_local_rows_begin(lii_local_rows *rows, const lii_local_host *host);
/* queue is the name of the one that has the message, or had it. What is added stays until it is written. */
void lii_local_rows_add(lii_local_rows *rows, const char *queue, const lii_local_message *message);
void lii_local_rows_change(lii_local_rows *rows, const char *queue, const lii_local_message *message, uint64_t now_ms);
void lii_local_rows_remove(lii_local_rows *rows, const char *queue, const lii_local_message *message);
/* All of it or nothing, and end them. With done nobody waits, and nothing is ended: after LI_OK done is called once. */
li_status lii_local_rows_write(lii_local_rows *rows, li_destination_done done, void *user);
void lii_local_rows_end(lii_local_rows *rows);

/* The place that a row's key names behind the queue's name; and whether the row is of what changes, for the function below. */
uint64_t lii_local_place_read(li_slice key, int *is_change);
void lii_local_change_read(li_slice value, uint64_t now_ms, lii_local_message *message);

#endif
