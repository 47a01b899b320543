/* part_size.h - validates the size of a caller's li_part. li_jobs_open, li_engine_connect and li_consume do that first,
 * and then read any member. */
#ifndef LII_PART_SIZE_H
#define LII_PART_SIZE_H

#include <lambdainvoke/part.h>
#include <stddef.h>

#include "base/error.h"

static inline li_status lii_part_check_size(const li_part *part, li_error *err)
{
    if (part->size >= offsetof(li_part, open_consumer) + sizeof part->open_consumer)
        return LI_OK;
    return lii_error(err, LI_E_INVALID, LI_DETAIL_OPTIONS_SIZE, "part",
                     "the size of the part must be sizeof(li_part), but is %zu", part->size);
}

#endif
