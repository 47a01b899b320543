/* number.h - the smaller and the larger of two numbers, and numbers as bytes in either order. */
#ifndef LII_BASE_NUMBER_H
#define LII_BASE_NUMBER_H

#include "base/buf.h"

static inline uint64_t lii_min(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static inline uint64_t lii_max(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

/* These take at most 8 bytes. le is little-endian, and be is big-endian. */
static inline uint64_t lii_read_le(const void *bytes, size_t n)
{
    uint64_t number = 0;

    while (n-- > 0)
        number = number << 8 | ((const unsigned char *)bytes)[n];
    return number;
}

static inline uint64_t lii_read_be(const void *bytes, size_t n)
{
    uint64_t number = 0;

    for (size_t i = 0; i < n; i++)
        number = number << 8 | ((const unsigned char *)bytes)[i];
    return number;
}

static inline void lii_buf_add_le(lii_buf *out, uint64_t number, size_t n)
{
    char *at = lii_buf_extend(out, n);

    for (size_t i = 0; at && i < n; i++)
        at[i] = (char)(number >> 8 * i);
}

static inline void lii_buf_add_be(lii_buf *out, uint64_t number, size_t n)
{
    char *at = lii_buf_extend(out, n);

    for (size_t i = 0; at && i < n; i++)
        at[n - 1 - i] = (char)(number >> 8 * i);
}

#endif
