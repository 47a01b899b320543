/* local_queue.h - local queues as the engine makes them: the object behind <lambdainvoke/local_queue.h>, without an engine. */
#ifndef LII_BACKEND_QUEUE_LOCAL_QUEUE_H
#define LII_BACKEND_QUEUE_LOCAL_QUEUE_H

#include <stdatomic.h>

#include <lambdainvoke/local_queue.h>
#include <lambdainvoke/store.h>

enum { LII_LOCAL_NAME = 80 };                 /* bytes of a name, at most */

/* What a local queue needs of its owner; copied. */
typedef struct lii_local_host {
    const li_allocator *allocator;
    uint64_t (*now_ms)(void *owner);
    void (*new_id)(void *owner, li_id *id);   /* any thread */
    void *owner;
    const volatile unsigned char *mark;       /* 0 in a forked child, base/fork.h */
    const li_store_ops *store;                /* with submit: it keeps the messages; NULL: they end with the process */
    void *store_self;
    void (*submitted)(void *owner);           /* something waits for the store */
    int32_t is_restored;                      /* 1: queues that are made now are of an earlier life */
    const atomic_llong *max_bytes;            /* of all messages of one queue; NULL: no limit */
} lii_local_host;

/* name and ranges are checked here (LI_E_VALIDATION); dead_letter (may be NULL) is where redriven messages go. */
li_status lii_local_queue_create(const lii_local_host *host, const li_local_queue_options *options,
                                 li_local_queue *dead_letter, li_local_queue **queue, li_error *err);
void lii_local_queue_destroy(li_local_queue *queue);

/* A queue of an earlier life is made in this one: it gets the options of made, which ends. LI_E_CONFLICT: it is made already;
 * LI_E_INVALID: its dead letters would come back to it. A trial only says so. Callers lock each other out. */
li_status lii_local_queue_renew(li_local_queue *queue, li_local_queue *made, int is_trial);
/* A row of an earlier life, in order; the key is what stands behind the queue's name and its colon. LI_E_CORRUPT, LI_E_NOMEM */
li_status lii_local_queue_restore(li_local_queue *queue, li_slice key, li_slice value);

/* Send a message without waiting for the disk; as li_destination_ops.put. */
li_status lii_local_queue_put(li_local_queue *queue, li_slice body, const li_record_attribute *attributes, size_t n,
                              li_destination_done done, void *user);

/* Delete received messages, or hide them for so long from now on (0: they are visible), all with one write. LI_E_NOT_FOUND: not all
 * are there, which the others do not mind; n_there, if not NULL, is how many are. After another error of a deletion none is deleted. */
li_status lii_local_queue_settle(li_local_queue *queue, const li_id *receipts, size_t n, int is_deletion, uint64_t hide_ms, size_t *n_there);
/* A shutdown has kept these messages from being processed: take their last receive off their receive count, once. They stay hidden
 * in this process, where their handler may still finish, and are visible at once after a restart. */
void lii_local_queue_uncount(li_local_queue *queue, const li_id *receipts, size_t n);

#endif
