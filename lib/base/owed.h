/* owed.h - the rule by which the engine (outage.h) and the connectors notice silence: a backend is unhealthy when it
 * has owed a success for too long. It uses the real clock, because a server does not follow a virtual one. */
#ifndef LII_BASE_OWED_H
#define LII_BASE_OWED_H

#include <stdint.h>

#include "base/os.h"

enum { LII_OWED_LIMIT_S = 45 };

typedef struct lii_owed {
    uint64_t deadline_ns; /* 0: nothing is owed */
} lii_owed;

/* An earlier deadline stays. */
static inline void lii_owed_begin(lii_owed *owed)
{
    if (owed->deadline_ns == 0)
        owed->deadline_ns = lii_os_now_ns() + LII_OWED_LIMIT_S * UINT64_C(1000000000);
}

static inline void lii_owed_clear(lii_owed *owed)
{
    owed->deadline_ns = 0;
}

/* Read the responses that have arrived first, because the engine may not have been stepped for a while. */
static inline int lii_owed_is_overdue(const lii_owed *owed)
{
    return owed->deadline_ns != 0 && lii_os_now_ns() > owed->deadline_ns;
}

#endif
