/* state_time.h - the state of the engine's timers and dates.
 *
 * These are members of struct li_engine. state.h names the files that own each, and the order of the locks. */
#ifndef LII_ENGINE_BASE_STATE_TIME_H
#define LII_ENGINE_BASE_STATE_TIME_H

#include <pthread.h>
#include <stdatomic.h>

#include "base/heap.h"
#include "engine/extend.h"

/* The member dates. */
typedef struct lii_dates_state {
    atomic_llong offset_ms;  /* from the steady time to the date */
    atomic_uint n_changes;   /* reasons to move what waits for a date */
    atomic_uint n_followed;  /* n_changes when that was last done */
    uint64_t next_look_ns;   /* engine.lock */
    uint64_t wake_ns;        /* engine.lock */
    uint64_t next_save_ns;   /* engine.lock; 0: never */
    lii_timer timer;
    pthread_mutex_t lock;    /* before engine.lock: held while events are moved */
    void (*_Atomic changed)(li_engine *engine); /* of the schedules; may be NULL */
} lii_dates_state;

/* The member locked.timers. */
typedef struct lii_timers_state {
    lii_heap heap;
    lii_heap deadlines;
    uint64_t sequence;
    uint32_t n_running;
    uint32_t n_owed;     /* promised timers that are not in the heap */
    uint32_t n_idle;     /* workers that sleep until the next timer */
    uint32_t stepping;   /* steps under way */
    uint64_t watched_ns; /* n_watching of the idle workers wake at this time by themselves */
    uint32_t n_watching;
    uint32_t watch;      /* counts the changes of watched_ns */
} lii_timers_state;

/* A spare thread, which runs the urgent timers of one kind. It is created when the first is set. */
typedef struct lii_spare {
    lii_heap timers;     /* by their spare_node; each is also in timers.heap */
    uint64_t wakes_ns;   /* when the thread looks again */
    pthread_cond_t work;
    int has_thread;
} lii_spare;

/* The member locked.spares. */
typedef struct lii_spares_state {
    lii_spare all[LII_N_SPARES];
    int (*spawn_locked)(li_engine *engine, lii_spare *spare); /* NULL: the engine has no threads */
} lii_spares_state;

#endif
