/* toml.c - reads TOML 1.0 into JSON, for samconfig.c. Dates and times become strings. Debian has no TOML library for
 * C. */
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "json/scan.h"
#include "template/project/project.h"

enum { DEPTH_MAX = 32, KEYS_MAX = 20000 };

typedef struct reader {
    const char *at;
    char *text;      /* the last string or key; it has room for the whole document */
    const char *why; /* the first error */
    unsigned n_keys;
    lii_table members; /* of all tables, by member_key; cJSON would search each table linearly */
} reader;

static void *fail(reader *r, const char *why)
{
    if (!r->why)
        r->why = why;
    return NULL;
}

static void skip_spaces(reader *r)
{
    r->at += strspn(r->at, " \t");
}

/* Spaces, comments and line breaks. */
static void skip_blank(reader *r)
{
    for (r->at += strspn(r->at, " \t\r\n"); *r->at == '#'; r->at += strspn(r->at, " \t\r\n"))
        r->at += strcspn(r->at, "\n");
}

static int take(reader *r, const char *token)
{
    size_t len = strlen(token);

    if (strncmp(r->at, token, len) != 0)
        return 0;
    r->at += len;
    return 1;
}

/* ---- strings */

static char *put_code_point(reader *r, char *out, size_t n_digits)
{
    static const unsigned char first[] = { 0, 0xc0, 0xe0, 0xf0 };
    char digits[9] = "";
    unsigned long c;
    int more;

    if (strspn(r->at, "0123456789abcdefABCDEF") >= n_digits)
        memcpy(digits, r->at, n_digits);
    c = strtoul(digits, NULL, 16);
    if (c == 0 || c > 0x10ffff || (c >= 0xd800 && c <= 0xdfff))
        return fail(r, "\\u and \\U must be followed by the 4 or 8 hexadecimal digits of a Unicode character");
    r->at += n_digits;
    if (c < 0x80)
        more = 0;
    else if (c < 0x800)
        more = 1;
    else if (c < 0x10000)
        more = 2;
    else
        more = 3;
    *out++ = (char)(first[more] | c >> 6 * more);
    while (more-- > 0)
        *out++ = (char)(0x80 | (c >> 6 * more & 0x3f));
    return out;
}

static char *put_escape(reader *r, char *out, int is_multiline)
{
    static const char names[] = "btnfre\"\\", values[] = "\b\t\n\f\r\033\"\\";
    const char *name = *r->at ? strchr(names, *r->at) : NULL;

    if (take(r, "u") || take(r, "U"))
        return put_code_point(r, out, r->at[-1] == 'u' ? 4 : 8);
    if (is_multiline && r->at[strspn(r->at, " \t\r")] == '\n') {
        r->at += strspn(r->at, " \t\r\n");
        return out;
    }
    if (!name)
        return fail(r, "unknown escape in a string; write a backslash as \\\\");
    r->at++;
    *out++ = values[name - names];
    return out;
}

/* quotes is the opening quote three times. Of more than three quotes in a row, the last three close the string. */
static int take_closing_quote(reader *r, const char *quotes, int is_multiline)
{
    if (*r->at != quotes[0])
        return 0;
    if (!is_multiline) {
        r->at++;
        return 1;
    }
    if (strncmp(r->at, quotes, 3) != 0 || r->at[3] == quotes[0])
        return 0;
    r->at += 3;
    return 1;
}

static const char *read_string(reader *r)
{
    const char quote[] = { *r->at, *r->at, *r->at, '\0' };
    int is_multiline = take(r, quote);
    char *out = r->text;

    if (!is_multiline)
        r->at++;
    else if (!take(r, "\n"))
        take(r, "\r\n");
    while (!take_closing_quote(r, quote, is_multiline)) {
        if (*r->at == '\0' || (*r->at == '\n' && !is_multiline))
            return fail(r, "a string has no closing quote");
        if (quote[0] == '"' && take(r, "\\"))
            out = put_escape(r, out, is_multiline);
        else
            *out++ = *r->at++;
        if (!out)
            return NULL;
    }
    *out = '\0';
    return r->text;
}

/* ---- keys */

static const char *read_word(reader *r, const char *punctuation)
{
    char *out = r->text;

    while (*r->at && (isalnum((unsigned char)*r->at) || strchr(punctuation, *r->at)))
        *out++ = *r->at++;
    *out = '\0';
    return r->text[0] ? r->text : NULL;
}

/* The key of a member in r->members is the address of its table and its name. The caller frees it. NULL: out of
 * memory. */
static char *member_key(reader *r, const cJSON *table, const char *name, size_t *len)
{
    uintptr_t address = (uintptr_t)table;
    size_t name_size = strlen(name) + 1;
    char *key;

    *len = sizeof address + name_size;
    key = malloc(*len);
    if (!key)
        return fail(r, "out of memory");
    memcpy(key, &address, sizeof address);
    memcpy(key + sizeof address, name, name_size);
    return key;
}

static cJSON *find_in_table(reader *r, const cJSON *table, const char *name)
{
    size_t len;
    char *key = member_key(r, table, name, &len);
    cJSON *member;

    if (!key)
        return NULL;
    member = lii_table_get(&r->members, key, len);
    free(key);
    return member;
}

/* Takes value. Returns it, or NULL after an error. */
static cJSON *add_to_table(reader *r, cJSON *table, const char *name, cJSON *value)
{
    size_t len;
    char *key;

    if (find_in_table(r, table, name))
        fail(r, "a key is defined twice");
    if (r->why) {
        cJSON_Delete(value);
        return NULL;
    }
    if (!lii_doc_add(table, name, value))
        return fail(r, "out of memory");
    key = member_key(r, table, name, &len);
    if (!key || lii_table_put(&r->members, key, len, value, NULL) != LI_OK) {
        free(key);
        return fail(r, "out of memory");
    }
    return value;
}

static void free_member_index(lii_table *members)
{
    const lii_table_slot *slot;
    size_t i;

    for (i = 0; (slot = lii_table_next(members, &i)) != NULL; i++)
        free((void *)(uintptr_t)slot->key);
    lii_table_fini(members);
}

/* The table under the key in r->text, which is created if necessary. Of an array of tables, it is the last one. */
static cJSON *enter(reader *r, cJSON *table)
{
    cJSON *inner = find_in_table(r, table, r->text);

    if (!inner)
        inner = add_to_table(r, table, r->text, cJSON_CreateObject());
    else if (cJSON_IsArray(inner) && inner->child)
        inner = inner->child->prev;
    if (!cJSON_IsObject(inner))
        return fail(r, "a key is used both for a value and for a table");
    return inner;
}

static int is_at_quote(const reader *r)
{
    return *r->at == '"' || *r->at == '\'';
}

static const char *read_key_part(reader *r)
{
    if (is_at_quote(r))
        return read_string(r);
    return read_word(r, "-_");
}

/* Reads a key such as a.b.c. Returns the table a.b, and leaves c in r->text. */
static cJSON *read_key(reader *r, cJSON *table)
{
    int depth;

    for (depth = 0; table; depth++) {
        skip_spaces(r);
        if (!read_key_part(r))
            return fail(r, "expected a key");
        if (depth > DEPTH_MAX || ++r->n_keys > KEYS_MAX)
            return fail(r, "the file has too many keys, or nests them too deeply");
        skip_spaces(r);
        if (!take(r, "."))
            break;
        table = enter(r, table);
    }
    return table;
}

/* ---- values */

/* A decimal number is raw text, because a double would lose digits. */
static cJSON *read_scalar(reader *r)
{
    char *word = r->text;
    const char *digits = word;
    char *from, *to, *end;
    double number;

    read_word(r, "+-_.:");
    if (strcmp(word, "true") == 0)
        return cJSON_CreateTrue();
    if (strcmp(word, "false") == 0)
        return cJSON_CreateFalse();
    if (*digits == '+' || *digits == '-')
        digits++;
    if (!isdigit((unsigned char)*digits))
        return fail(r, "expected a value; put text in quotes");
    for (from = to = word; *from; from++)
        if (*from != '_')
            *to++ = *from;
    *to = '\0';
    if (*word == '+')
        word++;
    if (lii_json_check(word, strlen(word), 1, NULL) == 0)
        return cJSON_CreateRaw(word);
    number = strtod(word, &end);
    if (*end == '\0')
        return cJSON_CreateNumber(number);
    if (!strpbrk(word + 1, "-:"))
        return fail(r, "expected a number; put text in quotes");
    return cJSON_CreateString(word);
}

static void read_value(reader *r, cJSON *to, int depth);

static void read_assignment(reader *r, cJSON *table, int depth)
{
    cJSON *inner = read_key(r, table);

    if (!inner || !take(r, "=")) {
        fail(r, "expected \"=\" after a key");
        return;
    }
    skip_spaces(r);
    read_value(r, inner, depth);
}

/* The items of an array or an inline table, after its opening bracket. */
static void read_items(reader *r, cJSON *container, int depth)
{
    int is_array = cJSON_IsArray(container);
    const char *closing = is_array ? "]" : "}";

    while (!r->why) {
        skip_blank(r);
        if (take(r, closing))
            return;
        if (is_array)
            read_value(r, container, depth);
        else
            read_assignment(r, container, depth);
        if (r->why)
            return;
        skip_blank(r);
        if (take(r, ",") || *r->at == closing[0])
            continue;
        if (is_array)
            fail(r, "expected \",\" or \"]\" in an array");
        else
            fail(r, "expected \",\" or \"}\" in a table");
    }
}

/* Reads a scalar, or only the opening bracket of an array or an inline table. NULL: an error, or out of memory. */
static cJSON *begin_value(reader *r)
{
    if (take(r, "["))
        return cJSON_CreateArray();
    if (take(r, "{"))
        return cJSON_CreateObject();
    if (is_at_quote(r))
        return cJSON_CreateString(read_string(r));
    return read_scalar(r);
}

/* Read a value and add it to a table under the key in r->text, or to an array. */
static void read_value(reader *r, cJSON *to, int depth)
{
    cJSON *value;

    if (depth > DEPTH_MAX) {
        fail(r, "values are nested too deeply");
        return;
    }
    if (cJSON_IsArray(to)) {
        value = lii_doc_append(to, begin_value(r));
    } else {
        char *key = strdup(r->text); /* the value overwrites r->text */

        value = key ? add_to_table(r, to, key, begin_value(r)) : NULL;
        free(key);
    }
    if (!value)
        fail(r, "out of memory");
    else if (cJSON_IsArray(value) || cJSON_IsObject(value))
        read_items(r, value, depth + 1);
}

/* [a.b] or [[a.b]], after its first bracket. */
static cJSON *read_header(reader *r, cJSON *root)
{
    int is_array = take(r, "[");
    cJSON *table = read_key(r, root);

    if (!table || !take(r, is_array ? "]]" : "]"))
        return fail(r, "the name of a table has no closing bracket");
    if (is_array) {
        cJSON *array = find_in_table(r, table, r->text);

        if (!array)
            array = add_to_table(r, table, r->text, cJSON_CreateArray());
        if (cJSON_IsArray(array) && !lii_doc_append(array, cJSON_CreateObject()))
            return fail(r, "out of memory");
    }
    return enter(r, table);
}

static void read_lines(reader *r, cJSON *root)
{
    cJSON *table = root;

    while (!r->why) {
        skip_blank(r);
        if (*r->at == '\0')
            return;
        if (take(r, "["))
            table = read_header(r, root);
        else
            read_assignment(r, table, 0);
        skip_spaces(r);
        if (*r->at && !strchr("#\r\n", *r->at))
            fail(r, "unexpected text at the end of a line");
    }
}

cJSON *lii_toml_read(const char *text, char *why, size_t size)
{
    reader r = { .at = text, .text = malloc(strlen(text) + 1) };
    cJSON *root = cJSON_CreateObject();
    unsigned line = 1;

    lii_table_init(&r.members, &lii_malloc_allocator);
    if (r.text && root)
        read_lines(&r, root);
    else
        fail(&r, "out of memory");
    free_member_index(&r.members);
    free(r.text);
    if (!r.why)
        return root;
    for (; text < r.at; text++)
        if (*text == '\n')
            line++;
    snprintf(why, size, "line %u: %s", line, r.why);
    cJSON_Delete(root);
    return NULL;
}
