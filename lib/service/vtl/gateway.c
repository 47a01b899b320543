/* gateway.c - the methods of API Gateway's variables $input and $util. */
#include "service/vtl/state.h"

#include <strings.h>

#include "base/base64.h"
#include "base/percent.h"
#include "base/utf8.h"
#include "json/scan.h"

/* API Gateway treats a missing body as an empty object. */
static lii_vtl_value body(lii_vtl *v, const lii_vtl_value *x, int unused)
{
    (void)x;
    (void)unused;
    if (v->input->body.len == 0)
        return lii_vtl_string(LII_S("{}"));
    return lii_vtl_string(v->input->body);
}

/* Text that does not even begin like JSON, such as a form, is read as one string. */
static lii_vtl_value read_leniently(lii_vtl *v, lii_vtl_value text, const char *what)
{
    size_t i = 0;

    while (i < text.len && (unsigned char)text.text[i] <= ' ')
        i++;
    lii_vtl_spend(v, text.len / 4 + i);
    if ((i == text.len || (text.text[i] != '{' && text.text[i] != '[')) &&
        lii_json_check(text.text, text.len, 1, NULL) != 0)
        return text;
    return lii_vtl_read_json(v, lii_vtl_slice(text), what);
}

/* The body is parsed once, so $input.json() shows what the template has changed in the result of $input.path(). */
static lii_vtl_value path(lii_vtl *v, const lii_vtl_value *x, int as_json)
{
    lii_vtl_value found;
    size_t mark = v->text.len;

    if (!v->is_body_read)
        v->body = read_leniently(v, body(v, x, 0), "the body");
    v->is_body_read = 1;
    if (!lii_vtl_select(v, v->body, lii_vtl_slice(x[1]), &found))
        found = as_json ? lii_vtl_string(LII_S("")) : LII_VTL_NONE;
    if (!as_json)
        return found;
    lii_vtl_print_json(v, found, 0);
    return lii_vtl_take(v, mark);
}

static lii_vtl_value params(lii_vtl *v, const lii_vtl_value *x, int has_name)
{
    static const char *const locations[] = { "path", "querystring", "header" };
    lii_vtl_value map, found;
    uint32_t i;

    if (!has_name)
        return v->params;
    for (i = 0; i < 3; i++) {
        map = lii_vtl_get(v, v->params, lii_vtl_string(lii_slice(locations[i], LI_Z)));
        found = lii_vtl_get(v, map, x[1]);
        if (found.type != LII_VTL_NULL)
            return found;
    }
    for (i = 0; map.type == LII_VTL_MAP && i < map.items->n; i += 2) { /* header names are case-insensitive */
        lii_vtl_value name = map.items->at[i];

        lii_vtl_spend(v, 1 + name.len);
        if (name.type == LII_VTL_STRING && name.len == x[1].len && strncasecmp(name.text, x[1].text, name.len) == 0)
            return map.items->at[i + 1];
    }
    return lii_vtl_string(LII_S(""));
}

/* The methods of $util take any value as its text, and null as an empty string. */
static lii_vtl_value text_of(lii_vtl *v, lii_vtl_value x)
{
    if (x.type == LII_VTL_NULL)
        x = lii_vtl_string(LII_S(""));
    else
        x = lii_vtl_to_string(v, x);
    lii_vtl_spend(v, x.len);
    return x;
}

/* This is StringEscapeUtils.escapeJavaScript of Apache Commons Lang 2, which also escapes ' and /. */
static lii_vtl_value escape_javascript(lii_vtl *v, const lii_vtl_value *x, int unused)
{
    static const char special[] = "\b\t\n\f\r'\"\\/", letters[] = "btnfr'\"\\/";
    lii_vtl_value text = text_of(v, x[1]);
    size_t mark = v->text.len;
    size_t at = 0;

    (void)unused;
    while (at < text.len) {
        uint32_t c = lii_utf8_next(text.text, text.len, &at);
        const char *found = c < 0x80 ? memchr(special, (int)c, sizeof special - 1) : NULL;

        if (found)
            lii_buf_add(&v->text, (char[]){ '\\', letters[found - special] }, 2);
        else if (c > 0xFFFF)
            lii_buf_addf(&v->text, "\\u%04X\\u%04X", 0xD7C0 + (c >> 10), 0xDC00 + (c & 0x3FF));
        else if (c < ' ' || c > 0x7F)
            lii_buf_addf(&v->text, "\\u%04X", c);
        else
            lii_buf_add_byte(&v->text, (char)c);
    }
    return lii_vtl_take(v, mark);
}

static lii_vtl_value parse_json(lii_vtl *v, const lii_vtl_value *x, int unused)
{
    (void)unused;
    return read_leniently(v, text_of(v, x[1]), "the argument of $util.parseJson()");
}

static lii_vtl_value encode(lii_vtl *v, const lii_vtl_value *x, int is_base64)
{
    lii_vtl_value text = text_of(v, x[1]);
    size_t mark = v->text.len;

    if (is_base64)
        lii_base64(&v->text, text.text, text.len);
    else
        lii_percent_encode(&v->text, lii_vtl_slice(text), "-._* ");
    return lii_vtl_take(v, mark);
}

static lii_vtl_value decode(lii_vtl *v, const lii_vtl_value *x, int is_base64)
{
    lii_vtl_value text = text_of(v, x[1]);
    char *out = memcpy(lii_vtl_alloc(v, text.len + 1), text.text, text.len);
    size_t len;

    if (is_base64)
        len = lii_base64_read_lenient(out, text.len);
    else
        len = lii_percent_decode_in(lii_vtl_slice(text), LII_PERCENT_PLUS | LII_PERCENT_STRICT, out);
    if (len == SIZE_MAX)
        lii_vtl_fail(v, LI_E_INVALID,
                     "the argument of $util.urlDecode() has a %% that is not followed by two hexadecimal digits");
    return lii_vtl_string(lii_piece(out, len));
}

const lii_vtl_method lii_vtl_gateway_methods[] = {
    { "getBody", "I", body, 0 },
    { "path", "Is", path, 0 },
    { "json", "Is", path, 1 },
    { "params", "I", params, 0 },
    { "params", "Is", params, 1 },
    { "escapeJavaScript", "U*", escape_javascript, 0 },
    { "parseJson", "U*", parse_json, 0 },
    { "urlEncode", "U*", encode, 0 },
    { "urlDecode", "U*", decode, 0 },
    { "base64Encode", "U*", encode, 1 },
    { "base64Decode", "U*", decode, 1 },
    { NULL, NULL, NULL, 0 },
};
