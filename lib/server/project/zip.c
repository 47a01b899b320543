/* zip.c - builds an uncompressed zip archive with one file, which code.c uses as the package of inline code or of a folder. */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "server/project/project.h"

static uint32_t crc_of(const unsigned char *text, size_t len)
{
    uint32_t crc = 0xffffffffu;
    int bit;

    while (len-- > 0) {
        crc ^= *text++;
        for (bit = 0; bit < 8; bit++)
            crc = crc >> 1 ^ (crc & 1 ? 0xedb88320u : 0);
    }
    return ~crc;
}

static unsigned char *put(unsigned char *to, uint32_t number, int n_bytes)
{
    for (; n_bytes > 0; n_bytes--, number >>= 8)
        *to++ = (unsigned char)number;
    return to;
}

/* What both heads of a file have: versions, no compression, a date, sum, sizes, and the length of its name. */
static unsigned char *put_head(unsigned char *to, uint32_t crc, size_t len, size_t name_len)
{
    to = put(to, 20, 2);
    to = put(to, 0, 4);
    to = put(to, 0x00210000, 4);
    to = put(to, crc, 4);
    to = put(to, (uint32_t)len, 4);
    to = put(to, (uint32_t)len, 4);
    return put(to, (uint32_t)name_len, 4);
}

static unsigned char *make_zip(const char *name, const char *text, size_t *size)
{
    size_t name_len = strlen(name), len = strlen(text), list;
    unsigned char *zip = malloc(len + 2 * name_len + 200), *to = zip;
    uint32_t crc = crc_of((const unsigned char *)text, len);

    if (!zip)
        return NULL;
    to = put_head(put(to, 0x04034b50, 4), crc, len, name_len);
    memcpy(to, name, name_len);
    memcpy(to + name_len, text, len);
    to += name_len + len;
    list = (size_t)(to - zip);
    to = put_head(put(put(to, 0x02014b50, 4), 0x0314, 2), crc, len, name_len);
    to = put(put(put(to, 0, 4), 0, 2), 0100644u << 16, 4);       /* no comment; a file that all may read */
    to = put(to, 0, 4);
    memcpy(to, name, name_len);
    to += name_len;
    len = (size_t)(to - zip) - list;
    to = put(put(to, 0x06054b50, 4), 0, 4);
    to = put(put(to, 1, 2), 1, 2);
    to = put(put(put(to, (uint32_t)len, 4), (uint32_t)list, 4), 0, 2);
    *size = (size_t)(to - zip);
    return zip;
}

char *template_base64(const unsigned char *data, size_t len)
{
    static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    char *text = malloc((len + 2) / 3 * 4 + 1), *to = text;
    size_t i;

    for (i = 0; text && i < len; i += 3) {
        uint32_t bits = (uint32_t)data[i] << 16 | (i + 1 < len ? (uint32_t)data[i + 1] << 8 : 0) | (i + 2 < len ? data[i + 2] : 0);

        *to++ = digits[bits >> 18];
        *to++ = digits[bits >> 12 & 63];
        *to++ = i + 1 < len ? digits[bits >> 6 & 63] : '=';
        *to++ = i + 2 < len ? digits[bits & 63] : '=';
    }
    if (text)
        *to = '\0';
    return text;
}

char *template_zip(const char *name, const char *text)
{
    size_t size = 0;
    unsigned char *zip = make_zip(name, text, &size);
    char *base64 = zip ? template_base64(zip, size) : NULL;

    free(zip);
    return base64;
}
