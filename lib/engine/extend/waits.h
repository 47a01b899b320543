/* waits.h - lets the health check of a mapping accept the same explanations for a wait as that of jobs does
 * (engine/event/stalls.c). */
#ifndef LII_ENGINE_EXTEND_WAITS_H
#define LII_ENGINE_EXTEND_WAITS_H

#include "engine/extend/timer.h"

/* What the records of a mapping may be waiting for. */
typedef struct lii_wait {
    const char *function;
    const lii_timer *turn; /* it waits for a thread if this timer is overdue */
    int has_invocations;   /* it has some that run, or wait for a thread */
    int lacks_slot;        /* its last invocation has failed, or was refused */
    int lacks_caller;      /* in poll mode */
    uint64_t since_ms;     /* in steady time */
} lii_wait;

/* Returns the latest steady time at which the program's settings or handlers inside their timeouts explained the wait,
 * or 0. No lock of the engine may be held. */
uint64_t lii_wait_explained_ms(li_engine *engine, const lii_wait *wait);

#endif
