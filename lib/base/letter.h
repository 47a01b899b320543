/* letter.h - the headers that a consumer adds to a dead letter, for the consumer and for its destinations. They follow the
 * record's own in this order, so a destination with a limit drops the least useful. The last two may be absent. */
#ifndef LII_BASE_LETTER_H
#define LII_BASE_LETTER_H

#include <lambdainvoke/destination.h>

#include "base/slice.h"

#define LII_LETTER_ORIGIN "lambdainvoke-origin"
#define LII_LETTER_ERROR "lambdainvoke-error"
#define LII_LETTER_TIME "lambdainvoke-time"
#define LII_LETTER_GROUP "lambdainvoke-group"

enum { LII_LETTER_ADDED_LEAST = 2, LII_LETTER_ADDED_MOST = 4 };

static inline int lii_letter_is_optional(li_slice name)
{
    return lii_slice_is(name, LII_LETTER_TIME) || lii_slice_is(name, LII_LETTER_GROUP);
}

/* Returns the number of attributes that the record came with. */
static inline size_t lii_letter_count_own(const li_record *letter)
{
    size_t n = letter->n_attributes;

    while (n > 0 && lii_letter_is_optional(lii_measured(letter->attributes[n - 1].name)))
        n--;
    return n > LII_LETTER_ADDED_LEAST ? n - LII_LETTER_ADDED_LEAST : 0;
}

#endif
