/* glob.c - matches a text against a pattern with wildcards, without recursion. */
#include "base/ascii.h"
#include "base/glob.h"

static int is_same_byte(char a, char b, int ignores_case)
{
    return ignores_case ? lii_ascii_to_lower(a) == lii_ascii_to_lower(b) : a == b;
}

/* After a mismatch, the last * takes one more byte. Earlier ones never have to. */
static int match_glob(li_slice pattern, li_slice text, int ignores_case)
{
    size_t p = 0;
    size_t t = 0;
    size_t after_star = 0; /* 0: there was no * yet */
    size_t star_end = 0;

    while (t < text.len) {
        int has_more = p < pattern.len;

        if (has_more && pattern.ptr[p] == '*') {
            after_star = ++p;
            star_end = t;
        } else if (has_more && (pattern.ptr[p] == '?' || is_same_byte(pattern.ptr[p], text.ptr[t], ignores_case))) {
            p++;
            t++;
        } else if (after_star > 0) {
            p = after_star;
            t = ++star_end;
        } else {
            return 0;
        }
    }
    while (p < pattern.len && pattern.ptr[p] == '*')
        p++;
    return p == pattern.len;
}

int lii_glob_is(li_slice pattern, li_slice text)
{
    return match_glob(pattern, text, 0);
}

int lii_glob_is_any_case(li_slice pattern, li_slice text)
{
    return match_glob(pattern, text, 1);
}
