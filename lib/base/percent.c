/* percent.c - percent-encoding; see percent.h. */
#include "base/ascii.h"
#include "base/percent.h"

void lii_percent_encode(lii_buf *out, li_slice text, const char *plain)
{
    static const char digits[] = "0123456789ABCDEF";
    size_t i;

    for (i = 0; i < text.len; i++) {
        unsigned char c = (unsigned char)text.ptr[i];

        if (lii_ascii_is_alnum(c) || (c != 0 && strchr(plain, c))) {
            lii_buf_add_byte(out, (char)(c == ' ' ? '+' : c));
        } else {
            const char escaped[3] = { '%', digits[c >> 4], digits[c & 15] };

            lii_buf_add(out, escaped, sizeof escaped);
        }
    }
}

/* The byte at *at, which is moved behind it. -1: a % that two hexadecimal digits do not follow. */
static int next_byte(li_slice text, size_t *at, int plus_is_space)
{
    unsigned char c = (unsigned char)text.ptr[(*at)++];
    int high, low;

    if (c != '%')
        return c == '+' && plus_is_space ? ' ' : c;
    if (text.len - *at < 2 || (high = lii_hex_digit(text.ptr[*at])) < 0 || (low = lii_hex_digit(text.ptr[*at + 1])) < 0)
        return -1;
    *at += 2;
    return high * 16 + low;
}

long lii_percent_decode(li_slice text, int plus_is_space, char *out, size_t out_size)
{
    size_t at = 0, n = 0;

    while (at < text.len) {
        int c = next_byte(text, &at, plus_is_space);

        if (c <= 0 || n + 1 >= out_size)
            return -1;
        out[n++] = (char)c;
    }
    out[n] = '\0';
    return (long)n;
}

size_t lii_percent_decode_in(li_slice text, int flags, char *out)
{
    size_t at = 0, n = 0;

    while (at < text.len) {
        int c = next_byte(text, &at, flags & LII_PERCENT_PLUS);

        if (c < 0 && flags & LII_PERCENT_STRICT)
            return SIZE_MAX;
        out[n++] = (char)(c < 0 ? '%' : c);
    }
    return n;
}

li_slice lii_form_find(li_slice form, const char *name)
{
    while (form.len > 0) {
        li_slice pair = lii_slice_cut(&form, '&');

        if (lii_slice_skip(&pair, name) && lii_slice_skip(&pair, "="))
            return pair;
    }
    return lii_piece(NULL, 0);
}
