/* mapping.h - what the registry of mappings and their poller share.
 *
 * This room polls queues for functions: it owns the event source mappings of an engine, the records that wait for their
 * batch, and the batches that are under way. A source knows one service's queue (local_queue.c) and its events
 * (event_sqs.c); all else is here.
 *
 * A mapping is enabled or disabled. One that is removed ends its batches first, is nobody's then, and is used again for
 * the next: it is freed with the registry only, so that a wake-up that comes too late finds a mapping, if another one.
 *
 * What the store has is read when somebody asks for mappings, at the latest at the engine's first step (store.c). Such a
 * mapping opens its source when it polls; if only the program has what it needs, it waits until that makes it again.
 *
 * A mapping is an actor: its timer's run is the only one that calls its source, one run at a time. Whoever has
 * something for it (a batch that ended, a queue that got a message, a change of settings) puts it down under the
 * registry's lock and wakes the timer. The lock is taken before any of the engine's and never held while source or
 * function are called; only timers are set under it. Before it comes `changing`, for one change of the list or of a row,
 * with its write to the store; sources are not called under it.
 *
 * Callers are the public functions of mappings, from any thread, the engine's timers, and sources that have something
 * new. */
#ifndef LII_MAPPING_MAPPING_H
#define LII_MAPPING_MAPPING_H

#include <pthread.h>
#include <stdatomic.h>

#include <lambdainvoke/sources.h>

#include "base/buf.h"
#include "base/error.h"
#include "base/intern.h"
#include "base/slice.h"
#include "engine/extend.h"
#include "mapping/batch.h"

enum { LII_FETCH_MAX = 10, LII_LANE_MOST = 512, LII_POSITION_MOST = 4096 };

typedef struct lii_mappings lii_mappings;

/* One fetch of the source, until all its items are settled or let go. */
typedef struct lii_fetched {
    li_fetch fetch;
    size_t refs;
    li_item items[];
} lii_fetched;

enum { LII_BATCH_DONE = 1, LII_BATCH_FAILED = 2, LII_BATCH_EXPIRED = 3, LII_BATCH_GIVEN_BACK = 4, LII_BATCH_WAITS = 5 };

/* Records of one invocation, from its start until the poller has settled them. */
typedef struct lii_source_batch {
    struct lii_source_batch *next, *prev; /* registry lock: all of the mapping */
    struct lii_source_batch *next_finished; /* registry lock; of one that waits it is the poller's own */
    li_mapping *mapping;
    lii_timer timer;                   /* it starts */
    uint64_t due_ms;                   /* one that waits is tried again; one that runs has begun */
    const li_item **items;
    lii_fetched **fetches;
    size_t n;
    uint64_t lease_until_ms;           /* the earliest */
    li_slice trace;                    /* the batch goes on with that of its first record that has one (INV-261) */
    lii_buf event;
    uint32_t attempts;
    int32_t outcome;
    unsigned char failed[];
} lii_source_batch;

enum { LII_PROBLEM = 800 };

struct li_mapping {
    li_mapping *next;                  /* registry lock: live ones in order of creation, or free ones */
    li_mapping *next_made;             /* registry lock */
    lii_mappings *registry;
    li_engine *engine;
    struct {                           /* registry lock */
        int32_t is_live;               /* 0: not in use */
        int32_t is_enabled;
        int32_t is_removed;
        int32_t is_busy;               /* the poller runs */
        int32_t is_again;              /* and shall run again */
        uint32_t in_flight;            /* batches, waiting ones included */
        uint32_t limit;                /* of them, at present; throttles lower it (ESM-210) */
        uint32_t least, most;          /* it begins at the one, and grows to the other while more messages wait (ESM-75, 241) */
        int32_t has_before;            /* batches of the mapping that it replaces may run: they count (ESM-76) */
        uint32_t n_waiting;            /* of them those that were refused */
        uint32_t refusals;             /* in a row */
        uint64_t blocked_until_ms;
        uint64_t busy_since_ms;        /* since then as many run as may, less the time for each that was added; 0: they do not */
        uint64_t full_ms;              /* and then they did last */
        lii_source_batch *batches;
        lii_source_batch *finished, **last_finished;
        li_status trouble;             /* the last error of the source, until it gives records again */
        const char *why;               /* and in its own words; static; NULL: it has none */
        const char *result;            /* how the last batch ended, as LastProcessingResult says it; static, or undelivered; NULL: there was none */
        char problem[LII_PROBLEM];     /* shown instead of result while the source fails; otherwise empty */
        char undelivered[LII_PROBLEM]; /* why the on-failure destination rejected the last failure record */
        int32_t is_ended;              /* by its source; 2: and the journal has it */
        int32_t is_restored;           /* of the store, and not made again since */
        int32_t is_open;               /* its source */
        int32_t reserved;
        uint64_t hidden_ms;            /* so long its queue hides messages; UINT64_MAX: it has none, or has not said it */
    } locked;
    lii_timer timer;
    li_source_host host;
    li_source_ops ops;
    li_source source;                  /* the poller's own once it is live; ops NULL: not open */
    li_source_lane lane;
    li_filter_ops filtering;
    void *filter;                      /* NULL: all records are wanted */
    lii_buf filters;                   /* their text; empty: none */
    const char *more;                  /* JSON, interned: what the part that polls it keeps in its row; NULL: it is polled here */
    const char *properties;            /* JSON, interned: of one that is polled here, what AWS alone reads; NULL: none */
    void *poller;                      /* the part's */
    lii_buf view;                      /* the poller's own: of the record that is looked at */
    const char *name;                  /* NAME or NAME:QUALIFIER, interned */
    uint64_t sequence;                 /* of creation */
    int32_t is_local;
    int32_t is_volatile;               /* its source is a local stream or FIFO queue that is in memory only */
    int32_t is_stopped;                /* the poller's own: the engine shuts down, so this turn starts no batch */
    int32_t is_replacing;              /* it was made in the place of another */
    li_mapping_info info;              /* what li_mapping_describe gives, but for state and reason; registry lock: its counters */
    lii_source_batch *waiting;         /* the poller's own: batches that were refused */
    struct {                           /* the poller's own: records that wait for their batch to close */
        const li_item **items;
        lii_fetched **fetches;
        size_t n;
        size_t cap;
        lii_cut cut;
        uint64_t start_ms;             /* the window's */
        uint64_t hold_ms;              /* li_fetch.hold_ms */
        uint64_t lease_until_ms;       /* the earliest of the batch */
        li_slice trace;                /* the first that one of them came with */
        lii_buf event;                 /* of a local queue: all of them as an event has them, without its end */
    } gather;
};

struct lii_mappings {
    pthread_mutex_t lock;
    li_engine *engine;
    const li_allocator *allocator;
    pthread_mutex_t changing;
    atomic_int is_loaded;              /* what the store has is in the list */
    int32_t reserved;
    lii_intern names;
    li_mapping *first;                 /* in order of creation; changed under both locks */
    uint64_t sequence;                 /* the last one */
    li_mapping *unused;
    li_mapping *made;
    size_t count;
};

/* ---- lanes/find.c */
/* Finds the source of an ARN that is not a local queue's. spec is NULL for a stored mapping. LI_E_NOTSUP: only its program has the source. */
li_status lii_local_find(li_mapping *mapping, const li_mapping_spec *spec, li_error *err);
li_status lii_filter_again(li_mapping *mapping);        /* compiles the filters of a stored mapping whose source was found */

/* ---- lanes/poller.c: the poller of sources that have traits */
li_status lii_poller_open(li_mapping *mapping, const li_mapping_spec *spec, li_error *err);
uint64_t lii_poller_turn(li_mapping *mapping, int is_wanted);   /* returns when to poll again */
void lii_poller_close(li_mapping *mapping);             /* also closes the source */

/* ---- host.c */
void lii_mapping_host(li_mapping *mapping);             /* its host, for all its lives */

/* ---- poller.c */
void lii_mapping_poll(lii_timer *timer);
li_status lii_mapping_wake_locked(li_mapping *mapping); /* LI_E_NOMEM: it does not know */
void lii_mapping_wake(li_mapping *mapping);             /* without memory it polls here; with no lock */
void lii_mappings_stopped(void *registry);     /* for lii_registry_stopped */
void lii_mapping_drop(li_mapping *mapping);             /* what it holds is let go, at the engine's end */

/* ---- wanted.c */
li_status lii_mapping_wants(li_mapping *mapping, const li_item *item, int32_t *is_wanted);    /* LI_E_NOMEM: unknown */

/* ---- gather.c: the poller's own */
void lii_mapping_let_go(li_mapping *mapping, lii_fetched *fetched);  /* one item less of it */
void lii_gather_end(li_mapping *mapping, int give_back);
void lii_gather_cut(li_mapping *mapping);
void lii_gather_expire(li_mapping *mapping, uint64_t now_ms);
li_status lii_gather_take_event(li_mapping *mapping, lii_buf *event);      /* of the batch; an error: it can be taken again */
li_status lii_gather_fetch(li_mapping *mapping, uint64_t now_ms, size_t room, size_t *n_last);   /* room: batches that may start */

/* ---- sending.c */
uint64_t lii_backoff_ms(uint32_t times);                /* 1 s that doubles up to 60 s */
li_status lii_source_batch_start(li_mapping *mapping, uint64_t now_ms);
void lii_source_batch_end(li_mapping *mapping, lii_source_batch *batch); /* settles it, or lets it wait */
uint64_t lii_source_batches_again(li_mapping *mapping, int is_wanted);  /* those that wait; when to look again */
size_t lii_settle_done(li_mapping *mapping, const li_item *const *items, size_t n); /* how many were */
void lii_source_batch_free(lii_source_batch *batch);

/* ---- scale.c */
void lii_scale_begin_locked(li_mapping *mapping);
uint32_t lii_scale_room_locked(li_mapping *mapping, uint64_t now_ms);      /* so many batches may start */
/* took_ms: from the call to its answer; ran_ms: of it the function itself */
void lii_scale_answered_locked(li_mapping *mapping, int is_error, uint64_t took_ms, uint64_t ran_ms);

/* ---- mapping.c */
void lii_source_free(const li_source *source);
void lii_mapping_end_source(li_mapping *mapping);       /* it is closed, by whoever polls it */
void lii_mapping_close(li_mapping *mapping);            /* the same, and all of it is freed */
void lii_mapping_put_back(li_mapping *mapping);         /* one that was not made */
void lii_mapping_unused_locked(li_mapping *mapping);
li_status lii_mapping_hold_locked(const li_mapping *mapping, li_error *err);
const char *lii_mapping_reason_locked(const li_mapping *mapping); /* of its state */
/* With what the store has; an error if that cannot be read. */
li_status lii_mappings_get(li_engine *engine, lii_mappings **mappings, li_error *err);
li_status lii_mappings_live(li_engine *engine);         /* what the store has polls from now on */
li_mapping *lii_mapping_take(lii_mappings *mappings);   /* one that is nobody's; NULL: no memory */
li_mapping *lii_mapping_find(const lii_mappings *mappings, li_slice uuid);  /* under either lock */
void lii_mapping_link_locked(li_mapping *mapping);      /* live from now on; in its place by sequence */
void lii_mapping_end_locked(li_mapping *mapping);       /* out of the list; to be woken */
void lii_mapping_hand_on_locked(li_mapping *mapping, li_mapping *next);
const char *lii_mapping_intern(lii_mappings *mappings, li_slice text);      /* NULL: no memory */
li_status lii_mapping_none(li_slice uuid, li_error *err);                   /* LI_E_NOT_FOUND */

/* ---- create.c */
li_status lii_mapping_name(li_mapping *mapping);        /* by its function */
li_status lii_mapping_open(li_mapping *mapping);        /* of the store. LI_E_NOTSUP: only its program can */

/* ---- store.c */
/* The row, or its removal with all positions. Under `changing` alone. Nothing is written to a store that nobody gave. */
li_status lii_mapping_store(const li_mapping *mapping, int is_enabled, uint64_t changed_ms, li_error *err);
li_status lii_mapping_unstore(const li_mapping *mapping, li_error *err);
li_status lii_mappings_load(lii_mappings *mappings);    /* LI_E_NOMEM: not all; again later */
li_status lii_position_get(void *host, const char *lane, size_t lane_len, char *out, size_t out_size, size_t *len);
li_status lii_position_put(void *host, const char *lane, size_t lane_len, const char *data, size_t len);

#endif
