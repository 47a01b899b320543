/* utf8.h - one UTF-8 sequence: how long it is, or how far it is right. */
#ifndef LII_BASE_UTF8_H
#define LII_BASE_UTF8_H

#include <stddef.h>
#include <stdint.h>
#include <string.h>

/* The length of the valid sequence that begins at p (n > 0 bytes are there). 0: none does, and *good is how many bytes
 * could begin one; no overlong forms, no surrogates, nothing over U+10FFFF. */
static inline size_t lii_utf8_length(const unsigned char *p, size_t n, size_t *good)
{
    unsigned char first = p[0], low = 0x80, high = 0xBF;
    size_t len, i;

    *good = 0;
    if (first < 0x80)
        return 1;
    if (first < 0xC2 || first > 0xF4)
        return 0;
    len = first < 0xE0 ? 2 : first < 0xF0 ? 3 : 4;
    low = first == 0xE0 ? 0xA0 : first == 0xF0 ? 0x90 : low;
    high = first == 0xED ? 0x9F : first == 0xF4 ? 0x8F : high;
    for (i = 1; i < len; i++) {
        if (i >= n || p[i] < low || p[i] > high) {
            *good = i;
            return 0;
        }
        low = 0x80;
        high = 0xBF;
    }
    return len;
}

/* Decodes the character at text[*at] and moves *at past it. A byte that begins no valid sequence gives U+FFFD. */
static inline uint32_t lii_utf8_next(const char *text, size_t len, size_t *at)
{
    const unsigned char *p = (const unsigned char *)text + *at;
    size_t good, n = lii_utf8_length(p, len - *at, &good), i;
    uint32_t code = n == 0 ? 0xFFFD : n == 1 ? p[0] : p[0] & (0x7Fu >> n);

    for (i = 1; i < n; i++)
        code = code << 6 | (p[i] & 0x3Fu);
    *at += n ? n : 1;
    return code;
}

/* Writes a code point, and returns its length. */
static inline size_t lii_utf8_encode(uint32_t code, char *out)
{
    if (code < 0x80) {
        out[0] = (char)code;
        return 1;
    }
    if (code < 0x800) {
        out[0] = (char)(0xC0 | code >> 6);
        out[1] = (char)(0x80 | (code & 0x3F));
        return 2;
    }
    if (code < 0x10000) {
        out[0] = (char)(0xE0 | code >> 12);
        out[1] = (char)(0x80 | (code >> 6 & 0x3F));
        out[2] = (char)(0x80 | (code & 0x3F));
        return 3;
    }
    out[0] = (char)(0xF0 | code >> 18);
    out[1] = (char)(0x80 | (code >> 12 & 0x3F));
    out[2] = (char)(0x80 | (code >> 6 & 0x3F));
    out[3] = (char)(0x80 | (code & 0x3F));
    return 4;
}

/* The place of the first byte that is no UTF-8; len: there is none. */
static inline size_t lii_utf8_end(const char *text, size_t len)
{
    size_t at = 0, n = 1, good;
    uint64_t word;

    while (n > 0 && at < len) {
        while (len - at >= sizeof word && (memcpy(&word, text + at, sizeof word), (word & UINT64_C(0x8080808080808080)) == 0))
            at += sizeof word;   /* eight of ASCII */
        n = at < len ? lii_utf8_length((const unsigned char *)text + at, len - at, &good) : 0;
        at += n;
    }
    return at;
}

/* The length of the byte order mark that some editors put at the start of a text: 3, or 0 if there is none. */
static inline size_t lii_utf8_mark_length(const char *text, size_t len)
{
    return len >= 3 && memcmp(text, "\xEF\xBB\xBF", 3) == 0 ? 3 : 0;
}

/* The longest prefix of at most max bytes that does not end inside a sequence. */
static inline size_t lii_utf8_cut(const char *text, size_t len, size_t max)
{
    size_t n = max;

    if (len <= max)
        return len;
    while (n > 0 && max - n < 3 && ((unsigned char)text[n] & 0xC0) == 0x80)
        n--;
    return ((unsigned char)text[n] & 0xC0) == 0x80 ? max : n;
}

/* text has len bytes, at least 16: the first len / 2 of a longer text, and then its last ones. This marks the gap without splitting a
 * character, adds a NUL, and returns the new length, which is at most len. */
static inline size_t lii_utf8_join_ends(char *text, size_t len)
{
    static const char gap[] = " [...] ";
    const size_t gap_len = sizeof gap - 1;
    size_t head = lii_utf8_cut(text, len, len / 2 - 1), tail = len / 2 - 1 + gap_len;

    for (int i = 0; i < 3 && tail < len && ((unsigned char)text[tail] & 0xC0) == 0x80; i++)
        tail++;
    memcpy(text + head, gap, gap_len);
    memmove(text + head + gap_len, text + tail, len - tail);
    len = head + gap_len + len - tail;
    text[len] = '\0';
    return len;
}

/* Copies an error message with a NUL, and returns its length. A message that is too long loses its middle, because some languages put
 * the cause first and others last. out_size is more than 16, and out may be text. */
static inline size_t lii_utf8_shorten(const char *text, size_t len, char *out, size_t out_size)
{
    const size_t most = out_size - 1, tail_len = most - most / 2;

    if (len <= most) {
        memmove(out, text, len);
        out[len] = '\0';
        return len;
    }
    memmove(out, text, most / 2);
    memmove(out + most / 2, text + len - tail_len, tail_len);
    return lii_utf8_join_ends(out, most);
}

/* The length of the white space character that begins a C string, or 0. White space is what Python's str.strip removes, because boto3 and the
 * SAM CLI read their files with it. It includes line ends and the no-break space. */
static inline size_t lii_utf8_space(const char *text)
{
    static const uint32_t ranges[][2] = { { 0x09, 0x0D },     { 0x1C, 0x20 },     { 0x85, 0x85 },     { 0xA0, 0xA0 },     { 0x1680, 0x1680 },
                                          { 0x2000, 0x200A }, { 0x2028, 0x2029 }, { 0x202F, 0x202F }, { 0x205F, 0x205F }, { 0x3000, 0x3000 } };
    size_t len = 0, i;
    uint32_t code = lii_utf8_next(text, 4, &len);      /* it stops at the NUL, which continues no sequence */

    for (i = 0; i < sizeof ranges / sizeof ranges[0] && code >= ranges[i][0]; i++)
        if (code <= ranges[i][1])
            return len;
    return 0;
}

#endif
