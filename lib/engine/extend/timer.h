/* timer.h - the engine's timers, and the offers of poll mode. */
#ifndef LII_ENGINE_EXTEND_TIMER_H
#define LII_ENGINE_EXTEND_TIMER_H

#include <pthread.h>
#include <stdatomic.h>

#include <lambdainvoke/lambdainvoke.h>

#include "base/heap.h"

/* Which thread runs a timer that no worker has taken in time. Each kind has its own spare thread, because each can block on
 * something else. An urgent timer must call no handler. */
typedef enum lii_urgency {
    LII_NOT_URGENT,         /* it waits for a worker */
    LII_URGENT_SOURCE,      /* it calls a mapping's source */
    LII_URGENT_STORAGE,     /* it calls the queue or the store */
    LII_URGENT_DESTINATION  /* it may call a destination */
} lii_urgency;
enum { LII_N_SPARES = LII_URGENT_DESTINATION };

/* A timer of the engine's one heap: run(timer) is called without any lock, by a step or a thread of the engine, once for each set, in
 * order of (due, sequence of the set). Zero it, fill run and user, then set. It may be set again from inside run. */
typedef struct lii_timer {
    lii_heap_node node;
    void (*run)(struct lii_timer *timer);
    void *user;
    uint32_t state;     /* the engine's */
    int8_t keeps_lock;  /* 1: run is called under engine.lock and unlocks it, so no thread can act between the expiry and run */
    int8_t is_once;     /* 1: run may free the timer; such a one cannot be cancelled while it runs */
    atomic_short is_passive;   /* 1: it repeats for ever, or waits for someone outside, so li_engine_pending does not count it */
    const char *function;      /* the function of a mapping, for li_engine_pending; NULL for other timers */
    pthread_t runner;   /* the engine's */
    lii_urgency urgency;       /* change it only while the timer is not set */
    lii_heap_node spare_node;  /* the engine's */
} lii_timer;

/* Set or move. LI_E_NOMEM: not set; cannot happen for a timer that is set, runs, or has been reserved. */
li_status lii_timer_set(li_engine *engine, lii_timer *timer, uint64_t due_ns);
/* Not set any more, and (unless called from inside run itself) not running: its memory may go. */
void lii_timer_cancel(li_engine *engine, lii_timer *timer);
/* Unsets a timer that has not begun to run, and then returns 1. */
int lii_timer_withdraw(li_engine *engine, lii_timer *timer);
int lii_engine_is_threaded(li_engine *engine);
uint32_t lii_engine_workers(li_engine *engine); /* how many timers can run at once; 1 in a driven engine */

/* In poll mode, work that could start lists an offer, and waits for a caller (invocation/offer.c). The caller then runs the function
 * of the offer's timer on its own thread, so that function must allow concurrent runs, and its timer must live as long as the engine.
 * Each run must set the offer anew. Zero an offer at first. engine.lock guards its members. */
typedef struct lii_offer {
    struct lii_offer *next, *previous;
    li_function *function;     /* NULL: it is not listed */
    lii_timer *timer;
    uint64_t n_reviews;        /* when it was last pulled; after another review, the engine runs it even without a caller */
} lii_offer;

/* The function of this name if its batches start only for a caller, or else NULL. */
li_function *lii_function_pulled(li_engine *engine, const char *name);
/* Lists the offer, or withdraws it if function is NULL. */
void lii_offer_set(li_engine *engine, lii_offer *offer, li_function *function, lii_timer *timer);
/* Whether this thread runs an offer for a caller who still needs an invocation of this function. */
int lii_poll_has_caller(const li_function *function);

#endif
