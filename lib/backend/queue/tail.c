/* tail.c - li_tail_find, with which a user's queue reads the tail of an event. Our own code uses base/tail.h. */
#include <lambdainvoke/queue.h>

#include "base/tail.h"

const char *li_tail_find(const char *tail, uint32_t tail_len, uint32_t tag, size_t *len)
{
    li_slice found = { NULL, 0 };

    if (tail && tag <= UINT16_MAX)
        found = lii_tail_seek(tail, tail_len, (uint16_t)tag);
    if (len)
        *len = found.len;
    return found.ptr;
}
