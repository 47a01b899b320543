/* query.h - the limit on a request's query parameters. The HTTP triggers and the server's own check share it. */
#ifndef LII_QUERY_H
#define LII_QUERY_H

#include <string.h>

#include "base/slice.h"

/* An event groups the parameters by name, and for that each is compared with the others. */
enum { LII_QUERY_MAX = 1000 };

/* Returns the number of query parameters in a request target. Empty ones, as in "?a&&b&", do not count. */
static inline size_t lii_query_count(li_slice target)
{
    const char *mark = target.len > 0 ? memchr(target.ptr, '?', target.len) : NULL;
    size_t n = 0;
    const char *c;

    if (!mark)
        return 0;
    for (c = mark + 1; c < target.ptr + target.len; c++)
        if (*c != '&' && (c == mark + 1 || c[-1] == '&'))
            n++;
    return n;
}

#endif
