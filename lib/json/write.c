/* write.c - a JSON writer that keeps commas right and escapes text. */
#include "json/write.h"

#include <stdio.h>
#include <string.h>

#include "base/base64.h"
#include "base/random.h"
#include "base/slice.h"
#include "base/utf8.h"
#include "json/plain.h"

static void separate(lii_json_writer *w)
{
    if (w->needs_comma)
        lii_buf_add_byte(w->out, ',');
    w->needs_comma = 1;
}

void lii_json_begin(lii_json_writer *w, lii_buf *out)
{
    w->out = out;
    w->needs_comma = 0;
    w->reserved = 0;
}

void lii_json_open(lii_json_writer *w, char bracket)
{
    separate(w);
    lii_buf_add_byte(w->out, bracket);
    w->needs_comma = 0;
}

void lii_json_close(lii_json_writer *w, char bracket)
{
    lii_buf_add_byte(w->out, bracket);
    w->needs_comma = 1;
}

void lii_json_key(lii_json_writer *w, const char *name)
{
    size_t n = strlen(name), comma = w->needs_comma != 0;
    char *at = lii_buf_extend(w->out, comma + n + 3);    /* at once: a document is mostly keys */

    if (at) {
        at[0] = ',';
        at[comma] = '"';
        at = (char *)memcpy(at + comma + 1, name, n) + n;
        at[0] = '"';
        at[1] = ':';
    }
    w->needs_comma = 0;
}

void lii_json_key_text(lii_json_writer *w, const char *name, size_t len)
{
    lii_json_string(w, name, len);
    lii_buf_add_byte(w->out, ':');
    w->needs_comma = 0;
}

void lii_json_string(lii_json_writer *w, const char *text, size_t len)
{
    const unsigned char *from = (const unsigned char *)(text ? text : "");
    size_t n = lii_len(text, len), comma = w->needs_comma != 0;
    int is_plain = lii_json_skip_plain(from, from + n) == from + n;
    char *at = lii_buf_extend(w->out, comma + 2 + (is_plain ? n : 0));

    w->needs_comma = 1;
    if (!at)
        return;
    at[0] = ',';
    at[comma] = '"';
    if (!is_plain) {
        w->out->len--;           /* the last quote comes behind the text */
        lii_json_escape(w->out, text, n);
        lii_buf_add_byte(w->out, '"');
        return;
    }
    memcpy(at + comma + 1, from, n);
    at[comma + 1 + n] = '"';
}

void lii_json_u64(lii_json_writer *w, uint64_t number)
{
    separate(w);
    lii_buf_add_u64(w->out, number);
}

void lii_json_int(lii_json_writer *w, int64_t number)
{
    separate(w);
    lii_buf_add_i64(w->out, number);
}

void lii_json_bool(lii_json_writer *w, int is_true)
{
    separate(w);
    lii_buf_add_z(w->out, is_true ? "true" : "false");
}

void lii_json_null(lii_json_writer *w)
{
    separate(w);
    lii_buf_add(w->out, "null", 4);
}

void lii_json_base64(lii_json_writer *w, const char *data, size_t len)
{
    lii_json_raw(w, "\"", 1);
    lii_base64(w->out, data, len);
    lii_buf_add_byte(w->out, '"');
}

void lii_json_raw(lii_json_writer *w, const char *text, size_t len)
{
    separate(w);
    lii_buf_add(w->out, text, lii_len(text, len));
}

void lii_json_member_string(lii_json_writer *w, const char *name, const char *text, size_t len)
{
    lii_json_key(w, name);
    lii_json_string(w, text, len);
}

void lii_json_member_u64(lii_json_writer *w, const char *name, uint64_t number)
{
    lii_json_key(w, name);
    lii_json_u64(w, number);
}

void lii_json_member_int(lii_json_writer *w, const char *name, int64_t number)
{
    lii_json_key(w, name);
    lii_json_int(w, number);
}

void lii_json_member_bool(lii_json_writer *w, const char *name, int is_true)
{
    lii_json_key(w, name);
    lii_json_bool(w, is_true);
}

void lii_json_member_raw(lii_json_writer *w, const char *name, const char *text, size_t len)
{
    lii_json_key(w, name);
    lii_json_raw(w, text, len);
}

/* It avoids %f, whose decimal point depends on the locale. */
void lii_json_member_ms(lii_json_writer *w, const char *name, uint64_t ns)
{
    unsigned long long us = (ns + 500) / 1000;
    char text[32];

    lii_json_member_raw(w, name, text, (size_t)snprintf(text, sizeof text, "%llu.%03llu", us / 1000, us % 1000));
}

void lii_json_member_slice(lii_json_writer *w, const char *name, li_slice text)
{
    if (text.ptr)
        lii_json_member_string(w, name, text.ptr, text.len);
}

void lii_json_member_value(lii_json_writer *w, const char *name, lii_json_value value)
{
    if (value.type != LII_JSON_NONE)
        lii_json_member_raw(w, name, value.ptr, value.len);
}

/* One byte that JSON cannot hold as it is. */
static void escape_byte(lii_buf *out, unsigned char c)
{
    static const char plain[] = "\"\\\b\f\n\r\t", letter[] = "\"\\bfnrt";
    const char *found = c ? strchr(plain, c) : NULL;
    char text[6] = "\\u00";

    if (found) {
        text[1] = letter[found - plain];
        lii_buf_add(out, text, 2);
        return;
    }
    lii_id_hex(&c, 1, text + 4);
    lii_buf_add(out, text, 6);
}

void lii_json_escape(lii_buf *out, const char *text, size_t text_len)
{
    const unsigned char *p = (const unsigned char *)(text ? text : ""), *end, *from;
    size_t len, good;

    end = p + lii_len(text, text_len);
    for (from = p; (p = lii_json_skip_plain(p, end)) < end;) {
        len = lii_utf8_length(p, (size_t)(end - p), &good);
        if (len > 1) {
            p += len;
            continue;
        }
        lii_buf_add(out, from, (size_t)(p - from));
        if (len == 1)
            escape_byte(out, *p);
        else
            lii_buf_add(out, "\xEF\xBF\xBD", 3); /* U+FFFD for each broken sequence */
        p += len == 1 || good == 0 ? 1 : good;
        from = p;
    }
    lii_buf_add(out, from, (size_t)(end - from));
}
