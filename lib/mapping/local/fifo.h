/* fifo.h - local FIFO queues: fifo.c keeps their messages, fifo_source.c lets mappings read them.
 *
 * The queue's lock is held for moves of pointers and writes to the store, and taken before the registry's, when mappings are told that there is more. */
#ifndef LII_MAPPING_LOCAL_FIFO_H
#define LII_MAPPING_LOCAL_FIFO_H

#include "base/table.h"
#include "mapping/poller.h"

enum { LII_FIFO_TEXT_MOST = 128, LII_FIFO_ATTRIBUTES_MOST = 10 };

typedef struct lii_fifo_message {
    struct lii_fifo_message *next;     /* in order of sending */
    struct lii_fifo_message *next_out;
    atomic_uint refs;                  /* the queue's, and one each time that it is out */
    uint32_t is_out;                   /* until hidden_until_ms; in the list of those that are */
    uint32_t group;                    /* a hash of it */
    uint32_t reserved;
    li_id id, receipt;
    uint64_t sequence, sent_ms, first_ms, received, hidden_until_ms;
    uint32_t group_len, duplicate_len;
    size_t body_len;
    size_t size;                       /* of bytes[]; it counts towards limits.local_queue_bytes */
    size_t n_attributes;
    li_record_attribute *attributes;   /* behind the body, and their texts behind them */
    char bytes[];                      /* group, duplicate, body */
} lii_fifo_message;

/* A deduplication id outlives its message, if that is deleted within 5 minutes. */
typedef struct lii_fifo_seen {
    struct lii_fifo_seen *next;        /* in order of sending */
    uint64_t until_ms;
    size_t len;
    char id[];
} lii_fifo_seen;

typedef struct lii_fifo_reader {
    struct lii_fifo_reader *next;
    li_local_fifo *queue;
    const li_source_host *host;
    uint64_t looked_ms;                /* its last fetch */
} lii_fifo_reader;

struct li_local_fifo {
    li_local_fifo *next;
    const li_allocator *allocator;
    li_engine *engine;
    li_local_fifo *dead;               /* NULL: none */
    uint64_t visibility_ms, delay_ms, max_messages, max_receive_count;
    const atomic_llong *max_bytes;
    char name[88];
    char table[96];                    /* of its messages in the store; "": they are in memory only */
    atomic_uint refs;
    uint32_t reserved;
    pthread_mutex_t lock;              /* for all below */
    lii_fifo_message *first, **last;
    lii_fifo_message *out;
    lii_fifo_seen *seen, **last_seen;
    lii_table seen_by_id;
    uint64_t sequence, n, bytes;
    lii_fifo_reader *readers;
};

/* Up to max messages in order, none of a group of which one is out. Each is the caller's until lii_fifo_message_release. */
size_t lii_fifo_receive(li_local_fifo *queue, size_t max, lii_fifo_message **messages);
/* Delete one, or make it visible after a while; nothing when it came back and was received again meanwhile. */
void lii_fifo_settle(li_local_fifo *queue, lii_fifo_message *message, const li_id *receipt, int is_done, uint64_t delay_ms);
void lii_fifo_message_release(const li_local_fifo *queue, lii_fifo_message *message);
uint64_t lii_fifo_next_visible_ms(li_local_fifo *queue, uint64_t since_ms);  /* the first that was not yet then; UINT64_MAX: there is none */
void lii_fifo_release(li_local_fifo *queue);

lii_fifo_message *lii_fifo_message_new(const li_local_fifo *queue, const li_local_fifo_message *given);
void lii_fifo_append_locked(li_local_fifo *queue, lii_fifo_message *message);
li_status lii_fifo_remember_locked(li_local_fifo *queue, const lii_fifo_message *message);   /* its deduplication id; LI_E_NOMEM */

/* ---- fifo_store.c: these do nothing for a queue that is in memory only */
li_status lii_fifo_store_open(li_local_fifo *queue, li_error *err);     /* of a new queue: read its messages, write its options */
/* Remove a message from one queue and append it to another, atomically. Either may be NULL; the others are locked. */
li_status lii_fifo_store_move(const li_local_fifo *from, const li_local_fifo *to, const lii_fifo_message *message);
li_local_fifo *lii_fifo_restore(li_engine *engine, li_slice name);      /* create a queue of a previous run; NULL: there was none */
void lii_fifo_restore_all(li_engine *engine);

/* ---- locals.c: the queue is the registry's from here on, or freed */
li_status lii_locals_add_queue(li_local_fifo *queue, li_local_fifo **there, li_error *err);

/* ---- fifo_source.c */
li_status lii_fifo_source_new(li_local_fifo *queue, li_source *source);

#endif
