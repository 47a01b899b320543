/* ticks.h - measures durations for the API, so that a step of the wall clock does not change them. */
#ifndef LII_API_TICKS_H
#define LII_API_TICKS_H

#include <lambdainvoke/clock.h>
#include <lambdainvoke/engine.h>

/* The monotonic reading of the engine's clock, in milliseconds. */
static inline uint64_t lii_api_ticks_ms(const li_engine *engine)
{
    return li_clock_now_ns(li_engine_get_clock(engine)) / LI_MS_NS;
}

/* Whether a date is less than within_ms from now. It is in the future if the wall clock has gone back. */
static inline int lii_api_is_recent(const li_engine *engine, uint64_t date_ms, uint64_t within_ms)
{
    uint64_t now_ms = li_engine_now_ms(engine);

    return now_ms < date_ms + within_ms && date_ms < now_ms + within_ms;
}

#endif
