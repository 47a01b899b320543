/* backoff.h - exponential backoff. */
#ifndef LII_BASE_BACKOFF_H
#define LII_BASE_BACKOFF_H

#include <stdint.h>

/* The delay after `earlier` earlier failures in a row: first, doubled that many times, and at most cap. */
static inline uint64_t lii_backoff(uint64_t first, uint64_t cap, uint64_t earlier)
{
    if (first > 0 && (earlier >= 64 || first > cap >> earlier))
        return cap;
    return first << (earlier & 63);
}

/* The delay, shortened by a random part of at most `percent` percent. */
static inline uint64_t lii_jitter(uint64_t delay, uint32_t percent, uint64_t random)
{
    uint64_t part = delay / 100 * percent + delay % 100 * percent / 100;

    return part == UINT64_MAX ? delay - random : delay - random % (part + 1);
}

#endif
