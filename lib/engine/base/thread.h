/* thread.h - what a thread is inside of, and what a worker has in hand.
 *
 * Each thread has a chain of frames, the innermost first: one for each handler or callback that it is in, of whichever engine.
 * The frames stand on the stack of whoever calls out, so nothing is allocated and no lock is needed. By them a nested call knows
 * its caller, and a listener of the journal is refused what would wait for itself.
 *
 * A worker has an lii_thread besides. Only the worker writes its lii_watch, except that the timekeeper may end a run that is
 * overdue (environment/watch.c). */
#ifndef LII_ENGINE_BASE_THREAD_H
#define LII_ENGINE_BASE_THREAD_H

#include <pthread.h>
#include <stdatomic.h>

#include <lambdainvoke/lambdainvoke.h>

/* The fastest model of thread-local storage. glibc reserves space for it, but musl refuses to dlopen a library that uses it. */
#ifdef __GLIBC__
#define LII_FAST_TLS __attribute__((tls_model("initial-exec")))
#else
#define LII_FAST_TLS
#endif

/* Types of the rooms above that are passed on here by pointer. */
typedef struct lii_batch lii_batch;              /* event/event.h */
typedef struct lii_env lii_env;                  /* environment/environment.h */
typedef struct lii_fault_plan lii_fault_plan;    /* base/faults.h */
typedef struct lii_key lii_key;                  /* event/idempotency.c */
typedef struct lii_lane lii_lane;                /* event/event.h */
typedef struct lii_outcome_entry lii_outcome_entry; /* event/outcome.c */

typedef struct lii_frame {
    struct lii_frame *outer;
    li_engine *engine;
    li_invocation *invocation;   /* NULL: a callback, not a handler */
    uint32_t depth;              /* 1 for the outermost; LII_TELLING: a listener of the journal, under the journal's lock */
    uint32_t reserved;
} lii_frame;

#define LII_TELLING UINT32_MAX

extern _Thread_local lii_frame *lii_frames LII_FAST_TLS __attribute__((visibility("hidden")));

static inline lii_frame *lii_frame_top(void)
{
    return lii_frames;
}

static inline void lii_frame_push(lii_frame *frame, li_engine *engine, li_invocation *invocation)
{
    frame->outer = lii_frames;
    frame->engine = engine;
    frame->invocation = invocation;
    frame->depth = frame->outer ? frame->outer->depth + 1 : 1;
    lii_frames = frame;
}

static inline void lii_frame_pop(lii_frame *frame)
{
    lii_frames = frame->outer;
}

/* Whether this thread is inside a handler or callback of the engine. */
int lii_inside(const li_engine *engine);
/* The engine's innermost invocation on this thread, or NULL; *depth says how many there are. */
li_invocation *lii_current(const li_engine *engine, uint32_t *depth);

/* ---- workers */

enum { LII_THREADS = 260 };
enum { LII_THREAD_FREE = 0, LII_THREAD_ALIVE = 1, LII_THREAD_ENDED = 2 };
/* Why a worker does not come for more work, and another has its place: its handler is abandoned, or waits for an answer. */
enum { LII_AWAY_STUCK = 1, LII_AWAY_WAITS = 2 };

/* What a worker runs, and until when (environment/watch.c). */
typedef struct lii_watch {
    char apart[64];              /* from what others write */
    atomic_ullong state;
    atomic_ullong due_ns;
    _Atomic(li_invocation *) invocation;
    char apart_too[40];
} lii_watch;

typedef struct lii_thread {
    pthread_t thread;
    lii_batch *batch;            /* NULL: none */
    lii_lane *held;              /* engine.lock: it looks there again before it does anything else; NULL: none */
    li_engine *engine;
    uint32_t state;              /* LII_THREAD_* */
    uint32_t away;               /* engine.lock: LII_AWAY_* */
    lii_watch watch;
} lii_thread;

/* The worker that this thread is; NULL: it is none. */
extern _Thread_local lii_thread *lii_self LII_FAST_TLS __attribute__((visibility("hidden")));

#endif
