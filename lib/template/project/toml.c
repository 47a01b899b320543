/* toml.c - reads TOML 1.0 into JSON, for samconfig.c. Dates and times become strings. Debian has no TOML library for
 * C. */
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "template/project/project.h"

enum { DEPTH_MAX = 32, KEYS_MAX = 20000 };

typedef struct reader {
    const char *at;
    char *text;      /* the last string or key; it has room for the whole document */
    const char *why; /* the first error */
    unsigned n_keys;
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
    more = (c >= 0x80) + (c >= 0x800) + (c >= 0x10000);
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

static const char *read_string(reader *r)
{
    const char quote[] = { *r->at, *r->at, *r->at, '\0' };
    int is_multiline = take(r, quote);
    char *out = r->text;

    if (!is_multiline)
        r->at++;
    else if (!take(r, "\n"))
        take(r, "\r\n");
    while (is_multiline ? strncmp(r->at, quote, 3) != 0 || r->at[3] == quote[0] : *r->at != quote[0]) {
        if (*r->at == '\0' || (*r->at == '\n' && !is_multiline))
            return fail(r, "a string has no closing quote");
        if (quote[0] != '"' || !take(r, "\\"))
            *out++ = *r->at++;
        else if ((out = put_escape(r, out, is_multiline)) == NULL)
            return NULL;
    }
    r->at += is_multiline ? 3 : 1;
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

/* The table under the key in r->text, which is created if necessary. Of an array of tables, it is the last one. */
static cJSON *enter(reader *r, cJSON *table)
{
    cJSON *inner = cJSON_GetObjectItemCaseSensitive(table, r->text);

    if (!inner)
        inner = lii_doc_add_object(table, r->text);
    else if (cJSON_IsArray(inner) && inner->child)
        inner = inner->child->prev;
    if (!inner || cJSON_IsInvalid(inner))
        return fail(r, "out of memory");
    if (!cJSON_IsObject(inner))
        return fail(r, "a key is used both for a value and for a table");
    return inner;
}

/* Reads a key such as a.b.c. Returns the table a.b, and leaves c in r->text. */
static cJSON *read_key(reader *r, cJSON *table)
{
    int depth;

    for (depth = 0; table; depth++) {
        skip_spaces(r);
        if (!(*r->at == '"' || *r->at == '\'' ? read_string(r) : read_word(r, "-_")))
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

static cJSON *read_scalar(reader *r)
{
    char *word = read_word(r, "+-_.:") ? r->text : NULL;
    char *from, *to, *end;
    double number;

    if (word && (strcmp(word, "true") == 0 || strcmp(word, "false") == 0))
        return cJSON_CreateBool(word[0] == 't');
    if (!word || !isdigit((unsigned char)word[word[0] == '+' || word[0] == '-']))
        return fail(r, "expected a value; put text in quotes");
    for (from = to = word; *from; from++)
        if (*from != '_')
            *to++ = *from;
    *to = '\0';
    number = strtod(word, &end);
    if (*end == '\0')
        return cJSON_CreateNumber(number);
    if (!strpbrk(word + 1, "-:"))
        return fail(r, "expected a number; put text in quotes");
    return cJSON_CreateString(word);
}

/* Read a value and add it to a table under the key in r->text, or to an array. */
static void read_value(reader *r, cJSON *to, int depth)
{
    int is_array = take(r, "[");
    int is_table = !is_array && take(r, "{");
    char *key = cJSON_IsObject(to) ? strdup(r->text) : NULL;
    cJSON *value = depth > DEPTH_MAX                 ? fail(r, "values are nested too deeply")
                   : is_array                        ? cJSON_CreateArray()
                   : is_table                        ? cJSON_CreateObject()
                   : *r->at != '"' && *r->at != '\'' ? read_scalar(r)
                                                     : cJSON_CreateString(read_string(r) ? r->text : "");

    if (key && cJSON_GetObjectItemCaseSensitive(to, key))
        fail(r, "a key is defined twice");
    value = cJSON_IsArray(to) ? lii_doc_append(to, value) : lii_doc_add(to, key, value);
    if (!value)
        fail(r, "out of memory");
    free(key);
    while ((is_array || is_table) && !r->why) {
        cJSON *inner = value;

        skip_blank(r);
        if (take(r, is_array ? "]" : "}"))
            return;
        if (is_table && (inner = read_key(r, value)) != NULL && !take(r, "="))
            fail(r, "expected \"=\" after a key");
        skip_spaces(r);
        if (!r->why)
            read_value(r, inner, depth + 1);
        if (r->why)
            return;
        skip_blank(r);
        if (!take(r, ",") && *r->at != (is_array ? ']' : '}'))
            fail(r, is_array ? "expected \",\" or \"]\" in an array" : "expected \",\" or \"}\" in a table");
    }
}

/* [a.b] or [[a.b]], after its first bracket. */
static cJSON *read_header(reader *r, cJSON *root)
{
    int is_array = take(r, "[");
    cJSON *table = read_key(r, root);
    cJSON *array = table && is_array ? cJSON_GetObjectItemCaseSensitive(table, r->text) : NULL;

    if (!table || !take(r, is_array ? "]]" : "]"))
        return fail(r, "the name of a table has no closing bracket");
    if (is_array && !array)
        array = lii_doc_add_array(table, r->text);
    if (cJSON_IsArray(array))
        lii_doc_append(array, cJSON_CreateObject());
    return enter(r, table);
}

cJSON *lii_toml_read(const char *text, char *why, size_t size)
{
    reader r = { .at = text, .text = malloc(strlen(text) + 1) };
    cJSON *root = cJSON_CreateObject();
    cJSON *table = root;
    cJSON *inner;
    unsigned line = 1;

    if (!r.text || !root)
        fail(&r, "out of memory");
    for (skip_blank(&r); *r.at && !r.why; r.why ? (void)0 : skip_blank(&r)) {
        if (take(&r, "[")) {
            table = read_header(&r, root);
        } else if ((inner = read_key(&r, table)) != NULL && take(&r, "=")) {
            skip_spaces(&r);
            read_value(&r, inner, 0);
        } else {
            fail(&r, "expected \"=\" after a key");
        }
        skip_spaces(&r);
        if (*r.at && !strchr("#\r\n", *r.at))
            fail(&r, "unexpected text at the end of a line");
    }
    free(r.text);
    if (!lii_doc_is_complete(root))
        fail(&r, "out of memory");
    if (!r.why)
        return root;
    for (; text < r.at; text++)
        line += *text == '\n';
    snprintf(why, size, "line %u: %s", line, r.why);
    cJSON_Delete(root);
    return NULL;
}
