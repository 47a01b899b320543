/* slice.c - see slice.h. */
#include "base/slice.h"

#include "base/ascii.h"

int lii_is_plain(li_slice text, size_t most)
{
    size_t i;

    for (i = 0; i < text.len; i++) {
        char c = text.ptr[i];

        if (!lii_ascii_is_alnum(c) && c != '-' && c != '_')
            return 0;
    }
    return text.len > 0 && text.len <= most;
}

int lii_word_place(const char *list, char between, li_slice word)
{
    const char separators[2] = { between, '\0' };
    size_t n;
    int i;

    for (i = 0; *list; i++) {
        n = strcspn(list, separators);
        if (n == word.len && memcmp(list, word.ptr, n) == 0)
            return i;
        list += n;
        if (*list == between)
            list++;
    }
    return -1;
}
