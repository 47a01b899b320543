/* thread.h - what a thread is inside of, and what a worker has in hand.
 *
 * Each thread records the engines whose handlers or callbacks it is in. A nested call finds its caller there, and a listener of the
 * journal is refused a call that would wait for itself. Nothing is allocated, and no lock is needed.
 *
 * A test framework leaves a callback by longjmp, and then the record is never removed. A record therefore does not point to the
 * stack, and names its engine by a serial number that is never reused. A stale record matches no other engine.
 *
 * A worker has an lii_thread besides. Only the worker writes its lii_watch, except that the timekeeper may end a run that is
 * overdue (environment/watch.c). */
#ifndef LII_ENGINE_BASE_THREAD_H
#define LII_ENGINE_BASE_THREAD_H

#include <pthread.h>
#include <stdatomic.h>

#include <lambdainvoke/lambdainvoke.h>

#include "base/os.h"

/* Types of the rooms above that are passed on here by pointer. */
typedef struct lii_batch lii_batch;              /* event/event.h */
typedef struct lii_env lii_env;                  /* environment/environment.h */
typedef struct lii_fault_plan lii_fault_plan;    /* base/faults.h */
typedef struct lii_key lii_key;                  /* event/idempotency.c */
typedef struct lii_lane lii_lane;                /* event/event.h */
typedef struct lii_order_key lii_order_key;      /* event/order.c */
typedef struct lii_ordered_job lii_ordered_job;  /* event/order.c */
typedef struct lii_outcome_entry lii_outcome_entry; /* event/outcome.c */
typedef struct lii_tenancy lii_tenancy;          /* function/tenant.h */
typedef struct lii_tenant lii_tenant;            /* function/tenant.h */
typedef struct lii_tenant_lane lii_tenant_lane;  /* event/tenant.h */

/* A thread is inside a handler or callback of this engine. */
typedef struct lii_visit {
    uint64_t serial;             /* of the engine; 0: the engine was discarded */
    li_invocation *invocation;   /* the innermost, whose `outer` is the next one; NULL: only callbacks */
} lii_visit;

/* The visits are a ring, so stale ones cannot fill it: a thread sees the last 8 different engines that it has entered. The ring is
 * small because glibc has little static thread-local storage for a library that dlopen loads. */
enum { LII_VISITS = 8 };

typedef struct lii_visits {
    uint32_t n;                  /* the newest is ring[(n - 1) % LII_VISITS]; 0: the thread is in no engine */
    uint32_t n_accepting;        /* on_accepted callbacks that are running on this thread */
    uint64_t telling;            /* the serial of the engine whose journal listener runs, under the journal's lock; or 0 */
    uint64_t polled;             /* the serial of the engine that this thread has last polled; or 0 */
    li_id taken;                 /* the invocation that this thread has last got in poll mode; or all zero */
    lii_visit ring[LII_VISITS];
} lii_visits;

extern _Thread_local lii_visits lii_entered LII_FAST_TLS __attribute__((visibility("hidden")));

/* What lii_frame_pop restores. It is on the stack of the function that calls out, and only that function reads it. */
typedef struct lii_frame {
    lii_visit *visit;
    lii_visit before;
    uint32_t n_before;
} lii_frame;

/* Call these around a callback. A handler has lii_frame_push_handler (invocation/invocation.h). */
void lii_frame_push(lii_frame *frame, const li_engine *engine);

static inline void lii_frame_pop(const lii_frame *frame)
{
    *frame->visit = frame->before;
    lii_entered.n = frame->n_before;
}

/* 0: this thread is in no engine, so the fast paths need not look further. */
static inline int lii_inside_any(void)
{
    return lii_entered.n != 0;
}

/* The visit of an engine, or NULL if this thread is not inside it. */
static inline lii_visit *lii_visit_find(uint64_t serial)
{
    uint32_t i = lii_entered.n, first = i > LII_VISITS ? i - LII_VISITS : 0;

    while (i-- > first)
        if (lii_entered.ring[i % LII_VISITS].serial == serial)
            return &lii_entered.ring[i % LII_VISITS];
    return NULL;
}

/* Remove the visit that a longjmp has left. */
void lii_visit_forget(const li_engine *engine);
/* A number for a new engine, never 0. */
uint64_t lii_serial_next(void);

/* Whether this thread is inside a handler or callback of the engine. */
int lii_inside(const li_engine *engine);

/* ---- workers */

enum { LII_THREAD_FREE = 0, LII_THREAD_ALIVE = 1, LII_THREAD_ENDED = 2 };
/* Why a worker does not come for more work, and another has its place: its handler has timed out, or waits for an answer. */
enum { LII_AWAY_STUCK = 1, LII_AWAY_WAITS = 2 };

/* What a worker runs, and until when (environment/watch.c). */
typedef struct lii_watch {
    char apart[64];              /* from what others write */
    atomic_ullong state;
    atomic_ullong due_ns;
    _Atomic(li_invocation *) invocation;
    atomic_ullong share_ns;      /* when the rest of its latest batch goes back to the queue; 0: that needs no look */
    atomic_int has_batch;        /* it is still running that batch */
    char apart_too[28];
} lii_watch;

typedef struct lii_thread {
    pthread_t thread;
    lii_batch *batch;            /* NULL: none */
    lii_lane *held;              /* engine.lock: it looks there again before it does anything else; NULL: none */
    _Atomic(struct lii_delivery *) deliveries; /* changes under engine.lock: the unfinished ones of its batch (event/delivery.c) */
    struct lii_spare *spare;     /* of a spare thread */
    li_engine *engine;
    uint32_t state;              /* LII_THREAD_* */
    uint32_t away;               /* engine.lock: LII_AWAY_* */
    lii_watch watch;
} lii_thread;

/* The worker that this thread is; NULL: it is none. */
extern _Thread_local lii_thread *lii_self LII_FAST_TLS __attribute__((visibility("hidden")));

#endif
