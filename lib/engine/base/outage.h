/* outage.h - the rule for health: a backend is unhealthy while it owes a success. The engine has one lii_outage for its
 * queue, its store and its retry policy, and one for each destination and each mapping's source.
 *
 * A method owes a success in two cases. Each outage is logged once.
 *   Silence. A call is in flight, and no call of the method has ended for the limit of base/owed.h. Calls are only
 *     counted. lii_outages_watch compares the counts and reads the clock, so that the calls need not.
 *   Failure. It shows at once, and ends with a success of the method, or when nobody needs one any more. That is assumed
 *     when the next attempt is LII_OUTAGE_MS late: its work may have been deleted, or done by another process.
 *
 * Any thread may call these functions. They take only outages.lock, which is a leaf. */
#ifndef LII_ENGINE_BASE_OUTAGE_H
#define LII_ENGINE_BASE_OUTAGE_H

#include <stdatomic.h>

#include <lambdainvoke/engine.h>

#include "base/owed.h"

/* The methods of all vtables that can fail after open. LII_METHOD_STATE is a source's or a queue's own report. */
typedef enum lii_method {
    LII_METHOD_PUT,
    LII_METHOD_LANE,
    LII_METHOD_TAKE,
    LII_METHOD_TAKE_ID,
    LII_METHOD_ACK,
    LII_METHOD_DELAY,
    LII_METHOD_RESOLVE,
    LII_METHOD_EXTEND,
    LII_METHOD_GET,
    LII_METHOD_WRITE,
    LII_METHOD_EACH,
    LII_METHOD_CHANGES,
    LII_METHOD_LOCK,
    LII_METHOD_NEXT,
    LII_METHOD_LANES,
    LII_METHOD_START,
    LII_METHOD_FETCH,
    LII_METHOD_VIEW,
    LII_METHOD_ENCODE,
    LII_METHOD_DESCRIBE,
    LII_METHOD_SETTLE,
    LII_METHOD_COMMIT,
    LII_METHOD_STATE,
    LII_METHOD_FLUSH,
    LII_METHOD_NEXT_DUE,
    /* These last until the backend calls done. Their failures are noted under the methods above. */
    LII_ASYNC_PUT,
    LII_ASYNC_RESOLVE,
    LII_ASYNC_SUBMIT,
    LII_ASYNC_SETTLE,
    LII_ASYNC_EXTEND,
    LII_ASYNC_COMMIT,
    LII_N_METHODS
} lii_method;

enum { LII_OUTAGE_MS = 30000 };

typedef struct lii_method_state {
    atomic_ullong calls; /* the low 32 bits count the calls in flight, and the high ones those that have ended */
    lii_owed owed;       /* since lii_outages_watch has seen a call in flight, and n_ended unchanged */
    uint32_t n_ended;
    li_status status;  /* of the last failure */
    const char *cause; /* see lii_failure */
    uint64_t until_ms; /* when nobody needs a success any more; 0: the last call has not failed */
} lii_method_state;

/* outages.lock guards the members that change and are not atomic. Times are steady time. */
typedef struct lii_outage {
    atomic_uint failing;  /* a bit for each method whose last call has failed */
    atomic_int is_listed; /* in the engine's list, from its first call until lii_outage_clear */
    int never_blocks;     /* the default queue in memory, whose calls are not counted */
    int is_logged;        /* by this file or by a caller */
    int has_warned;       /* by this file, which then also logs the recovery */
    unsigned silent;      /* a bit for each method whose calls are overdue */
    li_engine *engine;
    const char *kind; /* "queue", "destination", ... */
    const char *name; /* of the destination or the mapping; otherwise "" */
    struct lii_outage *next, *previous;
    uint64_t since_ms;
    uint64_t quiet_until_ms; /* no warning until then, so that a flapping backend does not fill the log */
    lii_method_state methods[LII_N_METHODS];
    char callback_text[160]; /* of the last failure; see lii_failure */
} lii_outage;

typedef struct lii_failure {
    li_status status;
    int is_logged;      /* the caller logs it */
    const char *cause;  /* static, and without names, because a server shows it to anybody; NULL: that of the status */
    const char *detail; /* for the log only; may be NULL */
    int is_of_callback; /* detail comes from the program's own callback, so the program's check shows it too */
    uint64_t
        again_ms; /* the wait before the next attempt, if it is long. UINT64_MAX: only a success ends the failure */
} lii_failure;

/* kind and name must stay valid until lii_outage_clear. */
void lii_outage_init(lii_outage *outage, li_engine *engine, const char *kind, const char *name);
/* Forgets all calls and failures. Call it before the memory is freed. */
void lii_outage_clear(lii_outage *outage);

void lii_outage_list(lii_outage *outage); /* for lii_outage_begin_call */

/* These two enclose a call, whatever its result. Each costs one atomic addition. */
static inline void lii_outage_begin_call(lii_outage *outage, lii_method method)
{
    if (outage->never_blocks)
        return;
    if (!atomic_load_explicit(&outage->is_listed, memory_order_relaxed))
        lii_outage_list(outage);
    atomic_fetch_add_explicit(&outage->methods[method].calls, 1, memory_order_relaxed);
}

static inline void lii_outage_end_call(lii_outage *outage, lii_method method)
{
    if (!outage->never_blocks)
        atomic_fetch_add_explicit(&outage->methods[method].calls, (UINT64_C(1) << 32) - 1, memory_order_relaxed);
}

/* Records a failed call, and logs a warning if it begins an outage. */
void lii_outage_report(lii_outage *outage, lii_method method, const lii_failure *failure);
/* The same for a call that is repeated soon or not at all. detail may be NULL. */
void lii_outage_fail(lii_outage *outage, lii_method method, li_status status, const char *detail);
void lii_outage_recover(lii_outage *outage, lii_method method);

/* Records the result of a call, and returns it. A success costs one load. */
static inline li_status lii_outage_note(lii_outage *outage, lii_method method, li_status status)
{
    if (status != LI_OK)
        lii_outage_fail(outage, method, status, NULL);
    else if (atomic_load_explicit(&outage->failing, memory_order_relaxed) & 1u << method)
        lii_outage_recover(outage, method);
    return status;
}

/* Whether a status means that a backend does not work. LI_E_NOT_FOUND or LI_E_FULL, for example, is a working one's response. */
int lii_is_outage(li_status status);
/* Like lii_outage_note, for the methods that may also refuse a request. */
static inline li_status lii_outage_note_response(lii_outage *outage, lii_method method, li_status status)
{
    lii_outage_note(outage, method, status != LI_OK && lii_is_outage(status) ? status : LI_OK);
    return status;
}

/* How long to wait before a failed call is repeated: least_ms at first, and up to 8 seconds as the outage gets older. */
uint64_t lii_outage_wait_ms(lii_outage *outage, uint64_t least_ms);

/* The engine's own. */
li_status lii_outages_init(li_engine *engine);
void lii_outages_fini(li_engine *engine);
lii_outage *lii_store_outage(li_engine *engine);
/* Records that the queue has refused a put as full. That is an outage once it has accepted none for the limit. */
void lii_outages_note_full(li_engine *engine);
/* Finds and logs silence, and its end. The timekeeper, steps and the checks call it, without engine.lock. */
void lii_outages_watch(li_engine *engine);
/* Returns 1 at most once a second, when the caller is to call lii_outages_watch. It needs engine.lock. */
int lii_outages_claim_watch_locked(li_engine *engine, uint64_t now_ns);
/* Returns LI_E_IO and describes an outage, or LI_OK if there is none. */
li_status lii_outages_check(li_engine *engine, li_error *err);
/* Like lii_outages_check, but only for the queue's put. */
li_status lii_outages_check_put(li_engine *engine, li_error *err);

#endif
