/* retry.h - decide whether and when a failed event is tried again. */
#ifndef LAMBDAINVOKE_RETRY_H
#define LAMBDAINVOKE_RETRY_H

#include <lambdainvoke/status.h>

#ifdef __cplusplus
extern "C" {
#endif

enum {
    LI_FAULT_FUNCTION = 1, /* the handler ran and failed, or there is no such function any more */
    LI_FAULT_SYSTEM = 2    /* it never ran: throttled, no environment */
};
enum { LI_VERDICT_RETRY = 1, LI_VERDICT_EXHAUSTED = 2, LI_VERDICT_EXPIRED = 3 };

/* The retry settings of a function, from its event invoke config (event.h). Lambda allows at most 2 retries and 6 hours; the C API has no
 * such limits. */
typedef struct li_retry_limits {
    size_t size;
    uint64_t max_age_ms;     /* counted from when the event was first due; at least 1 */
    uint32_t max_retries;    /* only function faults use up retries */
    uint32_t reserved;       /* 0 */
    uint64_t backoff_ms;     /* the wait after the first function fault, which doubles with each further one; 0: Lambda's waits */
    uint64_t backoff_max_ms; /* the longest such wait; 0: no cap */
} li_retry_limits;
#define LI_RETRY_LIMITS_INIT { sizeof(li_retry_limits), 21600000u, 2u, 0u, 0u, 0u }
LI_API li_status li_retry_limits_init(li_retry_limits *limits, size_t size);

/* Apply the default retry policy, which is Lambda's. After a function fault, the event waits 60 s, then 120 s, then 180 s and so on, or as
 * backoff_ms says. After a throttle or a system error, it waits 1 s, 2 s, 4 s and so on, up to 300 s. A retry that would start after the
 * maximum age is not made.
 *   limits   borrowed for the call; NULL means LI_RETRY_LIMITS_INIT
 *   fault    LI_FAULT_*
 *   failures the number of attempts that ended in this fault, including this one; at least 1
 *   age_ms   the time since the event was first due
 *   verdict  out: LI_VERDICT_*
 *   wait_ms  out: the wait before the next attempt; 0 unless the verdict is LI_VERDICT_RETRY
 * Errors:  LI_E_INVALID failures or max_age_ms is 0, or the fault is unknown;
 *          LI_E_NOTSUP limits has a member that this library does not know.
 * Threads: any; it takes no lock, allocates nothing and calls no callback.
 * Spec:    INV-203, INV-204, INV-206, INV-217. */
LI_API li_status li_retry_next(const li_retry_limits *limits, int32_t fault, uint32_t failures, uint64_t age_ms,
                               int32_t *verdict, uint64_t *wait_ms);

/* A retry policy of your own. next has the contract of li_retry_next, and may be called from several threads at once. random is 64 bits from
 * the engine's seeded generator, for jitter.
 *
 * The engine then applies the function's jitter_percent to the wait. A handler's li_invocation_retry_after replaces the wait, and after
 * li_invocation_no_retry the policy is not asked.
 *
 * If next returns an error, li_retry_next decides instead, with the same limits. The engine logs one warning for each outage, and shows it in
 * li_engine_check_backends (REL-110). */
typedef struct li_retry_policy_ops {
    size_t size;
    uint32_t version; /* 1 */
    uint32_t caps;    /* 0 */
    const char *name;
    li_status (*next)(void *self, const li_retry_limits *limits, int32_t fault, uint32_t failures, uint64_t age_ms,
                      uint64_t random, int32_t *verdict, uint64_t *wait_ms); /* required */
    void (*free)(void *self);                                                /* NULL: the caller keeps self */
} li_retry_policy_ops;

typedef struct li_retry_policy {
    const li_retry_policy_ops *ops; /* static; NULL: AWS's policy */
    void *self;
} li_retry_policy;

/* AWS's policy as a table, with waits of your own.
 * jitter_percent spreads each wait evenly over wait * (1 - j/100) … wait; 0 keeps INV-219's time lines exact. */
typedef struct li_retry_aws_options {
    size_t size;
    uint64_t function_wait_ms;  /* times the number of function failures; default 60000 */
    uint64_t system_wait_ms;    /* first wait; doubles; default 1000 */
    uint64_t system_cap_ms;     /* default 300000 */
    uint32_t jitter_percent;    /* 0..100, default 0 */
    uint32_t reserved;          /* 0 */
} li_retry_aws_options;
#define LI_RETRY_AWS_OPTIONS_INIT { sizeof(li_retry_aws_options), 60000u, 1000u, 300000u, 0u, 0u }
LI_API li_status li_retry_aws_options_init(li_retry_aws_options *options, size_t size);

/* Make AWS's policy for li_engine_options.retry; the engine that it is given to frees it. Errors: LI_E_NOMEM; LI_E_INVALID options
 * out of range.
 * Threads: any. */
LI_API li_status li_retry_aws_new(const li_retry_aws_options *options, li_retry_policy *policy);

#ifdef __cplusplus
}
#endif
#endif
