/* base64.c - see base64.h. */
#include "base/base64.h"

static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

void lii_base64(lii_buf *out, const char *data, size_t len)
{
    const unsigned char *p = (const unsigned char *)data;
    char *to;

    if (len == 0 || len > SIZE_MAX / 2 || lii_buf_reserve(out, (len + 2) / 3 * 4) != LI_OK)
        return;                  /* an error stays in the buffer */
    to = out->data + out->len;
    out->len += (len + 2) / 3 * 4;
    for (; len > 0; p += 3, to += 4) {
        uint32_t three = (uint32_t)p[0] << 16 | (len > 1 ? (uint32_t)p[1] << 8 : 0) | (len > 2 ? p[2] : 0u);

        to[0] = digits[three >> 18];
        to[1] = digits[three >> 12 & 63];
        to[2] = digits[three >> 6 & 63];
        to[3] = digits[three & 63];
        if (len < 3)
            break;
        len -= 3;
    }
    if (len > 0)
        to[3] = '=';
    if (len == 1)
        to[2] = '=';
}

void lii_base64_url(lii_buf *out, const char *data, size_t len)
{
    size_t i = out->len;

    lii_base64(out, data, len);
    for (; i < out->len && out->data[i] != '='; i++) {
        if (out->data[i] == '+')
            out->data[i] = '-';
        else if (out->data[i] == '/')
            out->data[i] = '_';
    }
    out->len = i;
}

static int value(char c)
{
    if (c >= 'A' && c <= 'Z')
        return c - 'A';
    if (c >= 'a' && c <= 'z')
        return c - 'a' + 26;
    if (c >= '0' && c <= '9')
        return c - '0' + 52;
    return c == '+' ? 62 : c == '/' ? 63 : -1;
}

size_t lii_base64_read(const char *text, size_t len, char *out)
{
    uint32_t bits = 0;
    size_t i, n = 0, padded = len;

    while (len > 0 && padded - len < 2 && text[len - 1] == '=')
        len--;
    if (len % 4 == 1 || (padded > len && padded % 4 != 0))
        return SIZE_MAX;
    for (i = 0; i < len; i++) {
        int digit = value(text[i]);

        if (digit < 0)
            return SIZE_MAX;
        bits = bits << 6 | (uint32_t)digit;
        if (i % 4 > 0)           /* six bits each: a byte is whole with all but the first of four */
            out[n++] = (char)(bits >> (6 - 2 * (i % 4)) & 0xFF);
    }
    return n;
}

size_t lii_base64_read_lenient(char *text, size_t len)
{
    size_t i, n = 0;

    for (i = 0; i < len && text[i] != '='; i++) {
        char c = (char)(text[i] == '-' ? '+' : text[i] == '_' ? '/' : text[i]);

        if (value(c) >= 0)
            text[n++] = c;
    }
    return lii_base64_read(text, n - (n % 4 == 1), text);
}
