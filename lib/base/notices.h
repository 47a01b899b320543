/* notices.h - remembers which notices the server or its API has logged, so that each is logged only once. Functions can
 * cause any number of different notices, so only the hashes of the newest ones are stored. */
#ifndef LII_BASE_NOTICES_H
#define LII_BASE_NOTICES_H

#include <string.h>

#include "base/table.h"

enum { MAX_NOTICES = 4096 };

/* All zero bytes are an empty set. */
typedef struct notice_set {
    uint64_t hashes[MAX_NOTICES]; /* a ring */
    size_t n_added;
} notice_set;

/* Adds a notice and returns 1, or returns 0 if the set has it already. In a full set, it replaces the oldest. */
static inline int notices_add(notice_set *set, const char *text)
{
    uint64_t hash = lii_hash(text, strlen(text));
    size_t i;

    for (i = 0; i < set->n_added && i < MAX_NOTICES; i++)
        if (set->hashes[i] == hash)
            return 0;
    set->hashes[set->n_added % MAX_NOTICES] = hash;
    set->n_added++;
    return 1;
}

#endif
