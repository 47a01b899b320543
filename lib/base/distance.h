/* distance.h - the edit distance of two words, for "did you mean" in error messages. */
#ifndef LII_BASE_DISTANCE_H
#define LII_BASE_DISTANCE_H

#include "base/slice.h"

/* How many bytes must be added, removed or changed to turn a into b, ignoring ASCII case. SIZE_MAX if one has more than
 * 64 bytes. */
size_t lii_edit_distance(li_slice a, li_slice b);

#endif
