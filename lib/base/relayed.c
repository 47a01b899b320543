/* relayed.c - holds the flag that relayed.h describes. */
#include "base/relayed.h"

#include <stdatomic.h>

static atomic_int is_relayed;

void lii_relayed_begin(void)
{
    is_relayed = 1;
}

int lii_is_relayed(void)
{
    return is_relayed;
}
