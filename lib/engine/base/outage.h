/* outage.h - tracks the failed calls of one backend, for the log and for li_engine_check_backends. The engine has one
 * lii_outage for its queue, its store and its retry policy, and one for each destination and each mapping's source.
 *
 * An outage begins with a failed call, and ends when each method that has failed has succeeded again. It is logged once.
 * The health check forgets a failure after LII_OUTAGE_MS, because a method whose error went to its caller may never be
 * called again. The engine repeats its own calls sooner than that, or says with lii_outage_prolong when it will.
 *
 * Any thread may call these functions. They take only outages.lock, which is a leaf. */
#ifndef LII_ENGINE_BASE_OUTAGE_H
#define LII_ENGINE_BASE_OUTAGE_H

#include <stdatomic.h>

#include <lambdainvoke/engine.h>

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
    LII_N_METHODS
} lii_method;

enum { LII_OUTAGE_MS = 30000 };

/* outages.lock guards the members that change. Times are steady time. */
typedef struct lii_outage {
    atomic_uint failing; /* a bit for each method whose last call has failed; read without the lock */
    int is_logged;       /* by this file or by a caller */
    int has_warned;      /* by this file, which then also logs the recovery */
    li_engine *engine;
    const char *kind;                   /* "queue", "destination", ... */
    const char *name;                   /* of the destination or the mapping; otherwise "" */
    struct lii_outage *next, *previous; /* in the engine's list while failing is not 0 */
    uint64_t since_ms;
    uint64_t quiet_until_ms;          /* no warning until then, so that a flapping backend does not fill the log */
    uint64_t until_ms[LII_N_METHODS]; /* how long the health check shows each failure */
    li_status status[LII_N_METHODS];
} lii_outage;

/* kind and name must stay valid until lii_outage_clear. */
void lii_outage_init(lii_outage *outage, li_engine *engine, const char *kind, const char *name);
/* Forgets all failures. Call it before the memory is freed. */
void lii_outage_clear(lii_outage *outage);

/* Records a failed call, and logs a warning if it begins an outage. why may be NULL. */
void lii_outage_fail(lii_outage *outage, lii_method method, li_status status, const char *why);
/* Records a failure that the caller logs itself. */
void lii_outage_show(lii_outage *outage, lii_method method, li_status status);
/* If the method is failing, the health check shows that for wait_ms longer. With UINT64_MAX it never expires. */
void lii_outage_prolong(lii_outage *outage, lii_method method, uint64_t wait_ms);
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
/* Returns LI_E_IO and describes an outage, or LI_OK if there is none. */
li_status lii_outages_check(li_engine *engine, li_error *err);
/* Like lii_outages_check, but only for the queue's put. */
li_status lii_outages_check_put(li_engine *engine, li_error *err);

#endif
