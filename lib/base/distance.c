/* distance.c - the Levenshtein distance; see distance.h. */
#include "base/ascii.h"
#include "base/distance.h"

enum { WORD_MAX = 64 };

size_t lii_edit_distance(li_slice a, li_slice b)
{
    size_t row[WORD_MAX + 1], i, k;

    if (a.len > WORD_MAX || b.len > WORD_MAX)
        return SIZE_MAX;
    for (k = 0; k <= b.len; k++)
        row[k] = k;
    for (i = 1; i <= a.len; i++) {
        size_t corner = row[0];

        row[0] = i;
        for (k = 1; k <= b.len; k++) {
            size_t changed = corner + (lii_ascii_to_lower(a.ptr[i - 1]) != lii_ascii_to_lower(b.ptr[k - 1]));

            corner = row[k];
            row[k] = row[k] < row[k - 1] ? row[k] + 1 : row[k - 1] + 1;
            row[k] = changed < row[k] ? changed : row[k];
        }
    }
    return row[b.len];
}
