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

#endif
