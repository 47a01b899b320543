/* state_report.h - the state of what the engine reports: losses, outages, the journal, the history and injected faults.
 *
 * These are members of struct li_engine. state.h names the files that own each, and the order of the locks. */
#ifndef LII_ENGINE_BASE_STATE_REPORT_H
#define LII_ENGINE_BASE_STATE_REPORT_H

#include <pthread.h>
#include <stdatomic.h>

#include "base/heap.h"
#include "base/table.h"
#include "engine/base/thread.h"
#include "engine/extend.h"

/* The rate limit of the lines about one kind of loss (base/loss.c). */
typedef struct lii_loss_limit {
    lii_timer timer;             /* first, so that its function finds the limit; it prints n_left_out */
    uint64_t next_line_ns;
    uint64_t n_left_out;
} lii_loss_limit;

/* The member faults. */
typedef struct lii_faults_state {
    pthread_mutex_t lock;    /* a leaf */
    lii_fault_plan *plan;    /* NULL: none */
    li_explorer *explorer;   /* set at most once, before LII_FAULTS_EXPLORE is armed; NULL: none */
    void (*deliver_twice)(li_invocation *invocation);
    uint32_t serial;         /* of the explorer's run that this engine belongs to */
    struct lii_late_delivery *late; /* base/late.c: those of the current step and of the one before, newest first */
    int has_step_run;        /* base/late.c: an invocation has ended in the current step */
    void *explore_state;     /* of lib/explore/ */
    void (*release_explore_state)(void *state);
} lii_faults_state;

/* The member journal. */
typedef struct lii_journal_state {
    pthread_mutex_t lock;
    li_journal_line *ring;
    size_t n_ring;
    size_t at;                   /* of the last line: sequence % n_ring */
    uint64_t sequence;
    li_journal_callback callback;
    void *user;
} lii_journal_state;

/* The member outages. */
typedef struct lii_outages_state {
    lii_outage queue, store, retry;
    pthread_mutex_t lock;
    lii_outage *first;           /* of those that have been called, including destinations and sources */
    atomic_ullong full_ms;       /* steady time from which a full queue is an outage; 0: its last put succeeded */
    uint64_t watch_ns;           /* of the next lii_outages_watch; guarded by engine.lock */
} lii_outages_state;

/* The member history. */
typedef struct lii_history_state {
    pthread_mutex_t lock;
    struct lii_history_block *oldest, *newest;
    lii_table shares;            /* by the name of their function */
    lii_heap by_size;            /* of the shares, largest first */
    struct lii_history_share *recent;   /* the last one that was looked up; may be NULL */
    uint64_t bytes;
    uint64_t sequence, time_ms;  /* of the newest entry */
} lii_history_state;

/* The member locked.losses. */
typedef struct lii_losses_state {
    lii_loss_limit limits[LII_N_LOSS_KINDS];
    uint64_t n_unstored[LII_N_LOSS_KINDS]; /* in the last report of work that is only in memory */
} lii_losses_state;

#endif
