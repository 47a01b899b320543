/* slice.c - see slice.h. */
#include "base/slice.h"

#include "base/ascii.h"
#include "base/os.h"

int lii_slice_equal_nocase(li_slice a, li_slice b)
{
    size_t i = 0;

    if (a.len != b.len)
        return 0;
    while (i < a.len && lii_ascii_to_lower(a.ptr[i]) == lii_ascii_to_lower(b.ptr[i]))
        i++;
    return i == a.len;
}

int lii_slice_is_nocase(li_slice s, const char *text)
{
    return lii_slice_equal_nocase(s, lii_slice(text, LI_Z));
}

int lii_contains(li_slice text, const char *part)
{
    return text.len > 0 && lii_memmem(text.ptr, text.len, part, strlen(part)) != NULL;
}

int lii_slice_skip(li_slice *text, const char *prefix)
{
    size_t n = strlen(prefix);

    if (text->len < n || memcmp(text->ptr, prefix, n) != 0)
        return 0;
    *text = lii_piece(text->ptr + n, text->len - n);
    return 1;
}

li_slice lii_slice_cut(li_slice *rest, char mark)
{
    const char *at = rest->len > 0 ? memchr(rest->ptr, mark, rest->len) : NULL;
    li_slice part = lii_piece(rest->ptr, at ? (size_t)(at - rest->ptr) : rest->len);

    if (at)
        *rest = lii_piece(at + 1, rest->len - part.len - 1);
    else
        *rest = lii_piece(rest->ptr + rest->len, 0);
    return part;
}

int lii_is_digits(li_slice text)
{
    size_t i = 0;

    while (i < text.len && lii_ascii_is_digit(text.ptr[i]))
        i++;
    return i > 0 && i == text.len;
}

int lii_is_fifo_name(li_slice name)
{
    return name.len > strlen(".fifo") && lii_ends_with(name, LII_S(".fifo"));
}

int lii_is_word(li_slice text, size_t most, const char *others)
{
    size_t i;

    for (i = 0; i < text.len; i++) {
        char c = text.ptr[i];

        if (!lii_ascii_is_alnum(c) && (c == '\0' || !strchr(others, c)))
            return 0;
    }
    return text.len > 0 && text.len <= most;
}

int lii_is_plain(li_slice text, size_t most)
{
    return lii_is_word(text, most, "-_");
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

int lii_is_listed(const char *list, const char *word)
{
    return lii_word_place(list, ' ', lii_slice(word, LI_Z)) >= 0;
}

li_slice lii_slice_append(char **at, li_slice text)
{
    li_slice copy = { *at, text.len };

    if (text.len > 0)
        memcpy(*at, text.ptr, text.len);
    *at += text.len;
    return copy;
}

li_slice lii_slice_append_z(char **at, li_slice text)
{
    li_slice copy = lii_slice_append(at, text);

    *(*at)++ = '\0';
    return copy;
}

void lii_slice_copy(char *out, size_t out_size, li_slice text)
{
    lii_slice_append_z(&out, lii_piece(text.ptr, text.len < out_size ? text.len : out_size - 1));
}

int lii_compare_texts(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}
