/* tenant.h - a tenant of a job queue's function: its settings, and what it has used. event/tenant.h describes how its
 * jobs are queued and started, and settings/tenant_settings.c changes its settings. engine.lock guards everything here. */
#ifndef LII_ENGINE_FUNCTION_TENANT_H
#define LII_ENGINE_FUNCTION_TENANT_H

#include "engine/function/function.h"

#define LII_EVERY_TENANT "*"

typedef struct lii_tenant_rules {
    int64_t limit;   /* of its concurrency; LI_UNRESERVED: none */
    uint64_t starts; /* in any period; 0: there is no rate */
    uint64_t period_ms;
    int is_paused;
} lii_tenant_rules;

struct lii_tenant {
    lii_heap_node review; /* event/tenants.c: when it may be forgotten. It must be the first member */
    li_function *function;
    lii_tenant *next, *previous; /* of the function */
    lii_tenant_lane *lanes;      /* one for each qualifier that it has used */
    lii_tenant_rules own;        /* these take precedence over those of NAME@* */
    uint64_t last_used_ms;
    uint64_t n_holds; /* threads that use it or the number of one of its lanes, and have opened the lock */

    uint64_t used_ns;    /* event/fairness.c: handler time, on the function's clock_ns */
    uint64_t typical_ns; /* of its last job */

    uint64_t n_claimed;     /* event/tenant_limits.c: jobs that threads are taking from the queue */
    uint64_t n_running;     /* jobs that have a slot, including the abandoned ones */
    uint64_t n_abandoned;   /* handlers that outlast their attempts */
    uint64_t n_stuck;       /* environment/watch.c: handlers that have timed out, and still hold their workers */
    uint64_t n_frees;       /* of slots */
    uint64_t lent;          /* slots that a shared queue has lent to this process */
    uint64_t slot_wait_ms;  /* other processes had all slots, so it asks again at this time */
    uint64_t rate_wait_ms;  /* the same for its rate */
    lii_rate_limit *starts; /* event/tenant_starts.c: its recent starts; NULL: none */
    int has_row;            /* the store may have them */
    int is_writing;         /* a thread is changing that row */

    const char *id; /* the end of name */
    char name[];    /* NAME@TENANT */
};

/* What a function has once it has had a tenant. */
struct lii_tenancy {
    lii_tenant *first;
    lii_tenant *none;    /* stands for the jobs without a tenant. It has no settings */
    lii_tenant *every;   /* has the settings of NAME@*. It has no jobs */
    uint64_t clock_ns;   /* event/fairness.c: the most handler time that a tenant had used when its job was chosen */
    uint64_t longest_ns; /* of the recent jobs */
    uint64_t delay_ms;   /* event/shared_limits.c: from the last take to its start */
};

static inline int lii_tenant_has_rules(const lii_tenant_rules *own)
{
    return own->limit >= 0 || own->starts > 0 || own->is_paused;
}

static inline lii_tenant *lii_tenant_first_locked(const li_function *function)
{
    return function->locked.tenancy ? function->locked.tenancy->first : NULL;
}

/* The settings that apply to the tenant. */
static inline lii_tenant_rules lii_tenant_rules_locked(const lii_tenant *tenant)
{
    const lii_tenancy *tenancy = tenant->function->locked.tenancy;
    lii_tenant_rules rules = tenant->own;

    if (tenant == tenancy->none)
        return rules;
    if (rules.limit < 0)
        rules.limit = tenancy->every->own.limit;
    if (rules.starts == 0) {
        rules.starts = tenancy->every->own.starts;
        rules.period_ms = tenancy->every->own.period_ms;
    }
    return rules;
}

#endif
