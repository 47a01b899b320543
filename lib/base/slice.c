/* slice.c - see slice.h. */
#include "base/slice.h"

int lii_is_plain(li_slice text, size_t most)
{
    size_t i;

    for (i = 0; i < text.len; i++) {
        char c = text.ptr[i];

        if (!((c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' || c == '_'))
            return 0;
    }
    return text.len > 0 && text.len <= most;
}

int lii_word_place(const char *list, char between, li_slice word)
{
    const char separators[2] = { between, '\0' };
    size_t n;
    int i;

    for (i = 0; *list; i++, list += n + (list[n] == between)) {
        n = strcspn(list, separators);
        if (n == word.len && memcmp(list, word.ptr, n) == 0)
            return i;
    }
    return -1;
}
