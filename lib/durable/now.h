/* now.h - the time of durable executions. It is the engine's steady time, so that a step of the wall clock shortens no wait
 * and times out no execution. Engines that share executions have no common steady time, so they use dates. */
#ifndef LII_DURABLE_NOW_H
#define LII_DURABLE_NOW_H

#include "engine/extend.h"

static inline uint64_t lii_durable_now_ms(const li_engine *engine)
{
    return lii_engine_is_shared(engine) ? li_engine_now_ms(engine) : lii_engine_steady_ms(engine);
}

/* A time of an execution as a date, for callers. */
static inline uint64_t lii_durable_date(const li_engine *engine, uint64_t ms)
{
    return lii_engine_is_shared(engine) ? ms : lii_engine_date_of(engine, ms);
}

/* A time of an execution in steady time, for the queue. */
static inline uint64_t lii_durable_steady(const li_engine *engine, uint64_t ms)
{
    return lii_engine_is_shared(engine) ? lii_engine_steady_of(engine, ms) : ms;
}

#endif
