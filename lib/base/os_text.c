/* os_text.c - the string functions of os.h, for C libraries that lack them. */
#include "base/os.h"

#include <stdlib.h>
#include <strings.h>

#ifndef LII_OS_LINUX

/* Rabin and Karp's rolling hash, so that a text such as "aaaa..." does not take quadratic time. */
void *lii_memmem(const void *text, size_t text_len, const void *wanted, size_t len)
{
    const uint64_t factor = UINT64_C(1099511628211);
    const unsigned char *t = text;
    const unsigned char *w = wanted;
    uint64_t hash = 0;
    uint64_t wanted_hash = 0;
    uint64_t power = 1;
    size_t i;

    if (len > text_len)
        return NULL;
    for (i = 0; i < len; i++) {
        hash = hash * factor + t[i];
        wanted_hash = wanted_hash * factor + w[i];
        power *= factor;
    }
    for (i = 0; len > 0 && (hash != wanted_hash || memcmp(t + i, w, len) != 0); i++) {
        if (i + len == text_len)
            return NULL;
        hash = hash * factor + t[i + len] - power * t[i];
    }
    return (void *)((uintptr_t)t + i);
}

void *lii_memrchr(const void *text, int c, size_t len)
{
    const unsigned char *t = text;

    while (len-- > 0)
        if (t[len] == (unsigned char)c)
            return (void *)(uintptr_t)(t + len);
    return NULL;
}

char *lii_stpcpy(char *to, const char *from)
{
    size_t len = strlen(from);

    memcpy(to, from, len + 1);
    return to + len;
}

char *lii_strndup(const char *text, size_t len)
{
    size_t n = strnlen(text, len);
    char *copy = calloc(1, n + 1);

    if (!copy)
        return NULL;
    return memcpy(copy, text, n);
}

char *lii_strcasestr(const char *text, const char *wanted)
{
    size_t len = strlen(wanted);

    while (strncasecmp(text, wanted, len) != 0)
        if (*text++ == '\0')
            return NULL;
    return (char *)(uintptr_t)text;
}

void lii_explicit_bzero(void *data, size_t len)
{
    volatile unsigned char *byte = data;

    while (len-- > 0)
        *byte++ = 0;
}

#endif
