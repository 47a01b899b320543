/* slice.h - text as a pointer and a length. */
#ifndef LII_BASE_SLICE_H
#define LII_BASE_SLICE_H

#include <string.h>

#include <lambdainvoke/types.h>

static inline size_t lii_len(const char *text, size_t len)
{
    return text == NULL ? 0 : len == LI_Z ? strlen(text) : len;
}

static inline li_slice lii_slice(const char *text, size_t len)
{
    li_slice s = { text, len };

    if (text == NULL)
        s.len = 0;
    else if (len == LI_Z)
        s.len = strlen(text);
    return s;
}

/* Text of which the length is known. */
static inline li_slice lii_piece(const char *text, size_t len)
{
    li_slice s = { text, len };

    return s;
}

/* A member of an options struct with its length measured. */
static inline li_slice lii_measured(li_slice s)
{
    return lii_slice(s.ptr, s.len);
}

static inline int lii_slice_is(li_slice s, const char *text)
{
    size_t len = strlen(text);

    return s.len == len && (len == 0 || memcmp(s.ptr, text, len) == 0);
}

static inline int lii_slice_equal(li_slice a, li_slice b)
{
    return a.len == b.len && (a.len == 0 || memcmp(a.ptr, b.ptr, a.len) == 0);
}

/* In these two, either slice may have the length LI_Z, as li_z() gives it. */
static inline int lii_starts_with(li_slice text, li_slice prefix)
{
    text = lii_measured(text);
    prefix = lii_measured(prefix);
    if (prefix.len == 0)
        return 1;
    return text.len >= prefix.len && memcmp(text.ptr, prefix.ptr, prefix.len) == 0;
}

static inline int lii_ends_with(li_slice text, li_slice suffix)
{
    text = lii_measured(text);
    suffix = lii_measured(suffix);
    if (suffix.len == 0)
        return 1;
    return text.len >= suffix.len && memcmp(text.ptr + text.len - suffix.len, suffix.ptr, suffix.len) == 0;
}

/* These two ignore the case of ASCII letters. */
int lii_slice_equal_nocase(li_slice a, li_slice b);
int lii_slice_is_nocase(li_slice s, const char *text);

int lii_contains(li_slice text, const char *part);
int lii_slice_skip(li_slice *text, const char *prefix); /* removes a prefix, and returns whether text had it */
int lii_is_digits(li_slice text);                       /* one or more */
int lii_is_fifo_name(li_slice name);                    /* of a queue or topic, or its ARN or URL */
int lii_is_plain(li_slice text, size_t most);    /* 1 to so many of a-z, A-Z, 0-9, - and _, as most names are */
int lii_is_word(li_slice text, size_t most, const char *others); /* the same with others in place of - and _ */

/* Returns the text before the first mark, or all of it. *rest keeps the text after that mark. */
li_slice lii_slice_cut(li_slice *rest, char mark);

/* Copies text to *at, and advances that. The second adds a NUL, which is not part of the result. */
li_slice lii_slice_append(char **at, li_slice text);
li_slice lii_slice_append_z(char **at, li_slice text);
/* Copies text into a C string, and cuts it to fit. */
void lii_slice_copy(char *out, size_t out_size, li_slice text);
int lii_compare_texts(const void *a, const void *b); /* for qsort, in an array of pointers to C strings */

/* A slice of a literal. */
#define LII_S(literal) lii_piece((literal), sizeof(literal) - 1)

/* The index of a word in a list whose words are separated by `between`, or -1. */
int lii_word_place(const char *list, char between, li_slice word);
int lii_is_listed(const char *list, const char *word); /* in such a list with spaces */

#endif
