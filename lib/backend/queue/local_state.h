/* local_state.h - a local queue from inside: what local_queue.c makes and shows, local_send.c fills and local_receive.c empties.
 *
 * All messages are in a list, oldest first; each is also in one of two heaps: those that can be received, by place, and
 * those that are hidden, by the time at which they come back. A table finds a message by its newest receipt.
 *
 * With a store, what changes is written without the lock, before the caller hears of it. A message that is being written has its
 * place in the list and is in neither heap: nobody can receive it yet. */
#ifndef LII_BACKEND_QUEUE_LOCAL_STATE_H
#define LII_BACKEND_QUEUE_LOCAL_STATE_H

#include <pthread.h>
#include <stdatomic.h>

#include "backend/queue/local_message.h"
#include "base/table.h"

enum { LII_LOCAL_LISTENERS = 16 };

typedef struct lii_local_listener {
    void (*on_change)(void *user);
    void *user;
} lii_local_listener;

struct li_local_queue {
    pthread_mutex_t lock;
    struct {
        li_local_queue *dead_letter; /* chains of them have an end: locks are taken in that direction */
        uint64_t max_messages;
        uint64_t max_receive_count;
        lii_local_message *first;          /* the oldest */
        lii_local_message *last;
        lii_heap ready;          /* has room for every lii_local_message */
        lii_heap hidden;
        lii_table receipts;
        uint64_t count;
        uint64_t bytes;          /* of their rows */
        uint64_t sequence;
        lii_local_message *looked_at;      /* where peek was last, and its number; NULL: nowhere */
        size_t looked_at_index;
        lii_local_listener listeners[LII_LOCAL_LISTENERS];
    } locked;
    lii_local_host host;
    atomic_ullong visibility_timeout_ms;
    atomic_ullong max_message_bytes;
    atomic_ullong delay_ms;
    atomic_int is_old;           /* of an earlier life, and not yet made in this one */
    int is_change;               /* made to give its options to the one that is there */
    char name[LII_LOCAL_NAME + 1];
};

static inline uint64_t lii_local_now(const li_local_queue *queue)
{
    return queue->host.now_ms(queue->host.owner);
}

/* ---- local_index.c: with the queue's lock */
lii_local_message *lii_local_message_of(lii_heap_node *node);
li_status lii_local_room_locked(li_local_queue *queue);                               /* for one more message */
int lii_local_fits_locked(const li_local_queue *queue, const lii_local_message *message); /* within the queue's limits */
/* As the youngest, where there is room for it. It can be received when it is in its heap. */
void lii_local_add_locked(li_local_queue *queue, lii_local_message *message);
void lii_local_remove_locked(li_local_queue *queue, lii_local_message *message);
void lii_local_forget_receipt_locked(li_local_queue *queue, lii_local_message *message);
void lii_local_show_locked(li_local_queue *queue, lii_local_message *message, uint64_t now_ms);
li_status lii_local_hide_locked(li_local_queue *queue, lii_local_message *message, uint64_t until_ms);   /* LI_E_NOMEM: as before */
void lii_local_show_due_locked(li_local_queue *queue, uint64_t now_ms);               /* whose time has come is ready again, in its old place */

/* ---- local_send.c: messages were written, and those that stay can be received, or are hidden as before; the others are gone. Without a lock */
void lii_local_settled(li_local_queue *queue, lii_local_message *list, int stay);

/* ---- local_queue.c: tell who listens. Without a lock */
void lii_local_tell(li_local_queue *queue);

#endif
