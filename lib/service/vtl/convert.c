/* convert.c - converts the values of mapping templates from JSON, and to JSON or to the text that Java's toString()
 * gives. */
#include "service/vtl/state.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "json/scan.h"
#include "json/write.h"

static void write_z(lii_vtl *v, const char *text)
{
    lii_vtl_write(v, lii_slice(text, LI_Z));
}

/* Stores the fewest digits that identify a finite number, and returns the decimal exponent of the first. */
static int shortest_digits(lii_vtl *v, double x, char digits[24])
{
    char text[40];
    const char *c;
    int n = 0;

    do {
        lii_vtl_spend(v, 100);
        snprintf(text, sizeof text, "%.*e", n, x);
    } while (strtod(text, NULL) != x && ++n < 17);
    for (n = 0, c = text; *c != 'e'; c++) /* the decimal point depends on the locale */
        if (*c >= '0' && *c <= '9')
            digits[n++] = *c;
    digits[n] = '\0';
    return (int)strtol(c + 1, NULL, 10);
}

static void print_double(lii_vtl *v, double x)
{
    char digits[24] = "";
    char text[64];
    int exponent, n;

    write_z(v, signbit(x) && !isnan(x) ? "-" : "");
    if (!isfinite(x)) {
        write_z(v, isnan(x) ? "NaN" : "Infinity");
        return;
    }
    exponent = shortest_digits(v, x, digits);
    n = (int)strlen(digits);
    if (exponent < -3 || exponent >= 7)
        snprintf(text, sizeof text, "%c.%sE%d", digits[0], n > 1 ? digits + 1 : "0", exponent);
    else if (exponent < 0)
        snprintf(text, sizeof text, "0.%.*s%s", -exponent - 1, "00", digits);
    else if (n > exponent + 1)
        snprintf(text, sizeof text, "%.*s.%s", exponent + 1, digits, digits + exponent + 1);
    else
        snprintf(text, sizeof text, "%s%.*s.0", digits, exponent + 1 - n, "000000");
    write_z(v, text);
}

static void print_items(lii_vtl *v, lii_vtl_value x, unsigned depth)
{
    const char *opening = "";
    const char *closing = "";
    uint32_t i;

    if (x.type == LII_VTL_MAP) {
        opening = "{";
        closing = "}";
    } else if (x.type == LII_VTL_LIST) {
        opening = "[";
        closing = "]";
    }
    write_z(v, opening);
    for (i = 0; i < x.items->n; i++) {
        const char *separator = ", ";

        if (i == 0)
            separator = "";
        else if (x.type != LII_VTL_LIST && i % 2 == 1)
            separator = "=";
        write_z(v, separator);
        lii_vtl_print(v, x.items->at[i], depth + 1);
    }
    write_z(v, closing);
}

void lii_vtl_print(lii_vtl *v, lii_vtl_value x, unsigned depth)
{
    lii_vtl_check_depth(v, depth);
    switch (x.type) {
    case LII_VTL_NULL:
        write_z(v, "null");
        break;
    case LII_VTL_BOOL:
        write_z(v, x.integer ? "true" : "false");
        break;
    case LII_VTL_INTEGER:
        lii_buf_add_i64(&v->text, x.integer);
        write_z(v, "");
        break;
    case LII_VTL_DOUBLE:
        print_double(v, x.real);
        break;
    case LII_VTL_DECIMAL:
    case LII_VTL_STRING:
        lii_vtl_write(v, lii_vtl_slice(x));
        break;
    case LII_VTL_LIST:
    case LII_VTL_MAP:
    case LII_VTL_ENTRY:
        if (x.items->is_json)
            lii_vtl_print_json(v, x, depth);
        else
            print_items(v, x, depth);
        break;
    default:
        write_z(v, "{}");
    }
}

lii_vtl_value lii_vtl_to_string(lii_vtl *v, lii_vtl_value x)
{
    size_t mark = v->text.len;

    if (x.type == LII_VTL_STRING)
        return x;
    lii_vtl_print(v, x, 0);
    return lii_vtl_take(v, mark);
}

static void print_json_string(lii_vtl *v, lii_vtl_value x)
{
    x = lii_vtl_to_string(v, x);
    lii_vtl_spend(v, x.len);
    write_z(v, "\"");
    lii_json_escape(&v->text, x.text, x.len);
    write_z(v, "\"");
}

void lii_vtl_print_json(lii_vtl *v, lii_vtl_value x, unsigned depth)
{
    int is_map = x.type == LII_VTL_MAP || x.type == LII_VTL_ENTRY;
    uint32_t i;

    if (x.type == LII_VTL_STRING || (x.type == LII_VTL_DOUBLE && !isfinite(x.real))) {
        print_json_string(v, x);
        return;
    }
    if (!is_map && x.type != LII_VTL_LIST) {
        lii_vtl_print(v, x, depth);
        return;
    }
    lii_vtl_check_depth(v, depth);
    write_z(v, is_map ? "{" : "[");
    for (i = 0; i < x.items->n; i++) {
        const char *separator = ",";

        if (i == 0)
            separator = "";
        else if (is_map && i % 2 == 1)
            separator = ":";
        write_z(v, separator);
        if (is_map && i % 2 == 0)
            print_json_string(v, x.items->at[i]);
        else
            lii_vtl_print_json(v, x.items->at[i], depth + 1);
    }
    write_z(v, is_map ? "}" : "]");
}

static lii_vtl_value from_json(lii_vtl *v, lii_json_value json)
{
    lii_json_value key, each;
    lii_vtl_value x;
    size_t at = 0;
    char *text;

    lii_vtl_spend(v, LII_VTL_NODE_STEPS + json.len / 4);
    switch (json.type) {
    case LII_JSON_OBJECT:
        for (x = lii_vtl_new(v, LII_VTL_MAP); lii_json_next(json, &at, &key, &each);)
            lii_vtl_put(v, x, from_json(v, key), from_json(v, each));
        return x;
    case LII_JSON_ARRAY:
        for (x = lii_vtl_new(v, LII_VTL_LIST); lii_json_next(json, &at, &key, &each);)
            lii_vtl_append(v, x, from_json(v, each));
        x.items->is_json = 1;
        return x;
    case LII_JSON_STRING:
        if (!memchr(json.ptr, '\\', json.len))
            return lii_vtl_string(lii_piece(json.ptr + 1, json.len - 2));
        text = lii_vtl_alloc(v, json.len);
        return lii_vtl_string(lii_piece(text, lii_json_text(json, text, json.len)));
    case LII_JSON_NUMBER:
        return lii_vtl_number(lii_piece(json.ptr, json.len));
    case LII_JSON_NULL:
        return LII_VTL_NONE;
    default:
        return LII_VTL_BOOL_OF(json.type == LII_JSON_TRUE);
    }
}

lii_vtl_value lii_vtl_read_json(lii_vtl *v, li_slice text, const char *what)
{
    lii_json_error error;

    lii_vtl_spend(v, text.len / 4);
    if (lii_json_check(text.ptr, text.len, LII_VTL_DEPTH, &error) != 0)
        lii_vtl_fail(v, LI_E_JSON, "%s is not valid JSON at byte %zu: %s", what, error.offset, error.reason);
    return from_json(v, lii_json_root(text.ptr, text.len));
}
