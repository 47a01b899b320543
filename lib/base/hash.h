/* hash.h - the FNV-1a hash of 64 bits. IDs and names that users store are derived from it, so it must never change. */
#ifndef LII_BASE_HASH_H
#define LII_BASE_HASH_H

#include "base/slice.h"

#define LII_FNV_START UINT64_C(14695981039346656037)

/* hash is LII_FNV_START, or the result for the text before this one. */
static inline uint64_t lii_fnv(uint64_t hash, li_slice text)
{
    size_t i;

    for (i = 0; i < text.len; i++)
        hash = (hash ^ (unsigned char)text.ptr[i]) * UINT64_C(1099511628211);
    return hash;
}

#endif
