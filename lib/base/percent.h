/* percent.h - percent-encoding (RFC 3986) and hexadecimal digits. */
#ifndef LII_BASE_PERCENT_H
#define LII_BASE_PERCENT_H

#include "base/buf.h"
#include "base/slice.h"

/* The value of a hexadecimal digit of either case, or -1. */
static inline int lii_hex_digit(char c)
{
    if (c >= '0' && c <= '9')
        return c - '0';
    if (c >= 'a' && c <= 'f')
        return c - 'a' + 10;
    return c >= 'A' && c <= 'F' ? c - 'A' + 10 : -1;
}

/* Appends text with everything escaped except letters, digits and the characters of `plain`. If plain has a space, a space becomes +. */
void lii_percent_encode(lii_buf *out, li_slice text, const char *plain);
#define LII_UNRESERVED "-._~"

/* Decodes into a C string and returns its length, or -1 for a bad escape, a NUL, or more than out_size - 1 bytes. */
long lii_percent_decode(li_slice text, int plus_is_space, char *out, size_t out_size);

/* Decodes any bytes into out, which has room for text.len bytes and may be text itself, and returns their number. A bad escape is copied
 * as it is; with LII_PERCENT_STRICT the result is SIZE_MAX instead. */
enum { LII_PERCENT_PLUS = 1, LII_PERCENT_STRICT = 2 };
size_t lii_percent_decode_in(li_slice text, int flags, char *out);

/* The undecoded value of the first NAME=VALUE in a query or a form. Its ptr is NULL if there is none. */
li_slice lii_form_find(li_slice form, const char *name);

#endif
