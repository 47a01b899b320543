/* id.c - request ids as UUID text. */
#include <string.h>

#include <lambdainvoke/types.h>

#include "base/cold.h"
#include "base/percent.h"
#include "base/random.h"
#include "base/slice.h"

/* Eight digits at once: each half byte in a byte of its own, to which '0' is added, or what makes 10 an 'a'. */
static void hex_of_four(const uint8_t *bytes, char *out)
{
    const uint64_t ones = UINT64_C(0x0101010101010101), halves = UINT64_C(0x000f000f000f000f);
    uint64_t x = bytes[0] | (uint64_t)bytes[1] << 16 | (uint64_t)bytes[2] << 32 | (uint64_t)bytes[3] << 48;

    x = ((x >> 4) & halves) | (x & halves) << 8;
    x += '0' * ones + ((x + 6 * ones) >> 4 & ones) * ('a' - '0' - 10);
    out[0] = (char)x;            /* one store, where the compiler knows the order of bytes */
    out[1] = (char)(x >> 8);
    out[2] = (char)(x >> 16);
    out[3] = (char)(x >> 24);
    out[4] = (char)(x >> 32);
    out[5] = (char)(x >> 40);
    out[6] = (char)(x >> 48);
    out[7] = (char)(x >> 56);
}

void lii_id_hex(const uint8_t *bytes, size_t n, char *out)
{
    static const char digits[] = "0123456789abcdef";

    for (; n >= 4; n -= 4, bytes += 4, out += 8)
        hex_of_four(bytes, out);
    for (; n > 0; n--, bytes++) {
        *out++ = digits[*bytes >> 4];
        *out++ = digits[*bytes & 15];
    }
}

void li_id_format(const li_id *id, char text[LI_ID_TEXT_SIZE])
{
    char digits[32];

    lii_id_hex(id->bytes, sizeof id->bytes, digits);
    memcpy(text, digits, 8);
    memcpy(text + 9, digits + 8, 4);
    memcpy(text + 14, digits + 12, 4);
    memcpy(text + 19, digits + 16, 4);
    memcpy(text + 24, digits + 20, 12);
    text[8] = text[13] = text[18] = text[23] = '-';
    text[36] = '\0';
}

LII_COLD int32_t li_id_parse(const char *text, size_t text_len, li_id *id)
{
    li_slice s = lii_slice(text, text_len);
    li_id read;
    size_t at = 0, n = 0;

    if (s.len != LI_ID_TEXT_SIZE - 1)
        return LI_E_INVALID;
    while (at < s.len) {
        int high, low;

        if (at == 8 || at == 13 || at == 18 || at == 23) {
            if (s.ptr[at++] != '-')
                return LI_E_INVALID;
            continue;
        }
        high = lii_hex_digit(s.ptr[at]);
        low = lii_hex_digit(s.ptr[at + 1]);
        if (high < 0 || low < 0)
            return LI_E_INVALID;
        read.bytes[n++] = (uint8_t)(high << 4 | low);
        at += 2;
    }
    *id = read;
    return LI_OK;
}
