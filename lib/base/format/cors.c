/* cors.c - which headers let the page of another origin go on (INV-542..544). */
#include "base/format/cors.h"

#include <string.h>
#include <strings.h>

#include "base/buf.h"

static lii_json_value member(const lii_cors *cors, const char *name)
{
    return lii_json_get(cors->allowed, name, strlen(name));
}

/* Whether a list has a word, in any case, or a star. is_pattern: a star may also end what the word begins with. */
static int allows(lii_json_value list, li_slice word, int is_pattern)
{
    lii_json_value one;
    char text[260];
    size_t at = 0;
    size_t n;

    while (lii_json_next(list, &at, NULL, &one)) {
        n = lii_json_text(one, text, sizeof text);
        if (n == 0 || n > sizeof text)
            continue;
        if ((n == 1 && text[0] == '*') || (n == word.len && strncasecmp(text, word.ptr, n) == 0))
            return 1;
        if (is_pattern && text[n - 1] == '*' && word.len >= n && strncasecmp(text, word.ptr, n - 1) == 0)
            return 1;
    }
    return 0;
}

static int allows_all(lii_json_value list, li_slice words)
{
    while (words.len > 0) {
        li_slice word = lii_slice_cut(&words, ',');

        while (word.len > 0 && word.ptr[0] == ' ')
            word = lii_piece(word.ptr + 1, word.len - 1);
        while (word.len > 0 && word.ptr[word.len - 1] == ' ')
            word.len--;
        if (word.len > 0 && !allows(list, word, 0))
            return 0;
    }
    return 1;
}

static void add_list(lii_json_value list, const char *name, lii_cors_header add, void *user)
{
    lii_json_value one;
    size_t at = 0;
    lii_buf text;

    lii_buf_init(&text, &lii_malloc_allocator);
    while (lii_json_next(list, &at, NULL, &one)) {
        lii_buf_add_z(&text, text.len ? "," : "");
        if (lii_buf_reserve(&text, one.len) == LI_OK)
            text.len += lii_json_text(one, text.data + text.len, one.len);
    }
    if (text.len > 0 && !memchr(text.data, '\n', text.len) && !memchr(text.data, '\r', text.len))
        add(user, name, text.data, text.len);
    lii_buf_fini(&text);
}

/* The origin that may, and whether with credentials. */
static void add_origin(const lii_cors *cors, lii_cors_header add, void *user)
{
    int is_any = allows(member(cors, "AllowOrigins"), LII_S("*"), 0);

    if (is_any) {
        add(user, "Access-Control-Allow-Origin", "*", 1);
    } else {
        add(user, "Access-Control-Allow-Origin", cors->origin.ptr, cors->origin.len);
        add(user, "Vary", "Origin", 6);
    }
    if (member(cors, "AllowCredentials").type == LII_JSON_TRUE)
        add(user, "Access-Control-Allow-Credentials", "true", 4);
}

static int allows_origin(const lii_cors *cors)
{
    return cors->origin.ptr && allows(member(cors, "AllowOrigins"), cors->origin, cors->is_api);
}

static int is_open(const lii_cors *cors, lii_json_value list)
{
    return cors->is_api && list.type == LII_JSON_NONE;
}

void lii_cors_preflight(const lii_cors *cors, lii_cors_header add, void *user)
{
    lii_json_value methods = member(cors, "AllowMethods");
    lii_json_value headers = member(cors, "AllowHeaders");
    lii_json_value age = member(cors, "MaxAge");

    if (!allows_origin(cors))
        return;
    if (!is_open(cors, methods) && !allows(methods, cors->method, 0))
        return;
    if (!is_open(cors, headers) && !allows_all(headers, cors->headers))
        return;
    add_origin(cors, add, user);
    add_list(methods, "Access-Control-Allow-Methods", add, user);
    add_list(headers, "Access-Control-Allow-Headers", add, user);
    if (age.type == LII_JSON_NUMBER)
        add(user, "Access-Control-Max-Age", age.ptr, age.len);
}

void lii_cors_answer(const lii_cors *cors, lii_cors_header add, void *user)
{
    if (!allows_origin(cors))
        return;
    add_origin(cors, add, user);
    add_list(member(cors, "ExposeHeaders"), "Access-Control-Expose-Headers", add, user);
}
