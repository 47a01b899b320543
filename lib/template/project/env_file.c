/* env_file.c - reads a file of environment variables. Like the SAM CLI, it accepts JSON, and the .env format of
 * python-dotenv, whose variables go to every function. project.c calls it. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/os.h"
#include "base/utf8.h"
#include "template/project/project.h"
#include "template/reader.h"

/* TOTAL_MAX is the size limit of a file, so only values that references have expanded can exceed it. */
enum { VARIABLES_MAX = 2000, VALUE_MAX = 65536, TOTAL_MAX = 16 << 20, VARIABLE_NAME_SIZE = 200 };

typedef struct dotenv_reader {
    cJSON *variables;
    lii_table index; /* of the variables, by name */
    size_t total;    /* bytes of all values */
    /* The last results of find_ahead, for the end of a reference's name and for the end of the reference. */
    const char *name_end, *reference_end;
} dotenv_reader;

/* Skips white space within a line. */
static const char *skip_blanks(const char *c)
{
    while (*c != '\n' && lii_utf8_space(c) > 0)
        c += lii_utf8_space(c);
    return c;
}

static const char *skip_space(const char *c)
{
    while (lii_utf8_space(c) > 0)
        c += lii_utf8_space(c);
    return c;
}

/* Python reads CRLF and CR as LF, even between quotes. */
static void normalize_line_ends(char *text)
{
    const char *from;

    for (from = text; *from; from++) {
        if (*from != '\r')
            *text++ = *from;
        else if (from[1] != '\n')
            *text++ = '\n';
    }
    *text = '\0';
}

/* Returns the first of these characters at or after from, or the end of the text. *last is the previous result, which
 * is reused so that a line with many "${" is scanned only once. */
static const char *find_ahead(const char *from, const char *characters, const char **last)
{
    if (!*last || *last < from)
        *last = from + strcspn(from, characters);
    return *last;
}

/* Adds the value of an earlier variable of the file, or else of one of the process. Returns 0 if there is neither. */
static int add_variable_value(const dotenv_reader *r, lii_buf *out, const char *name)
{
    const cJSON *variable = lii_table_get(&r->index, name, strlen(name));
    char *inherited;

    if (variable) {
        lii_buf_add_z(out, variable->valuestring);
        return 1;
    }
    inherited = lii_os_variable(name);
    if (!inherited)
        return 0;
    lii_buf_add_z(out, inherited);
    free(inherited);
    return 1;
}

/* Expands the ${NAME} or ${NAME:-DEFAULT} at c, and returns the text after it. If it is malformed, only "$" is read. */
static const char *add_reference(dotenv_reader *r, lii_buf *out, const char *c)
{
    const char *start = c + strlen("${");
    const char *name_end = find_ahead(start, ":}\n", &r->name_end);
    const char *end = find_ahead(start, "}\n", &r->reference_end);
    int has_default = name_end < end;
    char name[VARIABLE_NAME_SIZE];

    if (*end != '}' || (has_default && name_end[1] != '-')) {
        lii_buf_add_byte(out, '$');
        return c + 1;
    }
    snprintf(name, sizeof name, "%.*s", (int)(name_end - start), start);
    if (!add_variable_value(r, out, name) && has_default) {
        const char *fallback = name_end + strlen(":-");

        lii_buf_add(out, fallback, (size_t)(end - fallback));
    }
    return end + 1;
}

/* The character that the escape at c stands for, or NUL if there is none. quote is NUL for an unquoted value. */
static char read_dotenv_escape(const char *c, char quote)
{
    static const char names[] = "\"abfnrtv";
    static const char values[] = "\"\a\b\f\n\r\t\v";
    const char *name;

    if (!quote || c[0] != '\\' || c[1] == '\0')
        return '\0';
    if (c[1] == '\\' || c[1] == '\'')
        return c[1];
    name = strchr(names, c[1]);
    if (!name || quote != '"')
        return '\0';
    return values[name - names];
}

/* An unquoted value ends before the white space that precedes a comment or the end of the line. */
static const char *find_unquoted_end(const char *c)
{
    for (;;) {
        const char *after = skip_blanks(c);

        if (*after == '\0' || *after == '\n' || (after > c && *after == '#'))
            return c;
        c = after + 1;
    }
}

/* Reads from just after the equals sign. Returns the text after the value, or NULL if its closing quote is missing. */
static const char *read_value(dotenv_reader *r, lii_buf *out, const char *c)
{
    const char *end = find_unquoted_end(c);
    char quote = '\0';

    c = skip_blanks(c);
    if (*c == '"' || *c == '\'')
        quote = *c++;
    while (out->status == LI_OK && (quote ? *c && *c != quote : c < end)) {
        char escaped = read_dotenv_escape(c, quote);

        if (escaped) {
            lii_buf_add_byte(out, escaped);
            c += 2;
        } else if (c[0] == '$' && c[1] == '{') {
            c = add_reference(r, out, c);
        } else {
            lii_buf_add_byte(out, *c++);
        }
    }
    if (quote)
        return *c == quote ? c + 1 : NULL;
    return c;
}

/* Returns the text after the name, which may be in single quotes. The name is "" if it is missing or too long. */
static const char *read_name(const char *c, char name[VARIABLE_NAME_SIZE])
{
    size_t n_quotes = *c == '\'' ? 1 : 0;
    const char *start = c + n_quotes;
    size_t len = 0;

    if (n_quotes > 0)
        len = strcspn(start, "'=\n");
    else
        while (!strchr("=#", start[len]) && lii_utf8_space(start + len) == 0)
            len++;
    name[0] = '\0';
    if (len >= VARIABLE_NAME_SIZE || (n_quotes > 0 && start[len] != '\''))
        return c;
    snprintf(name, VARIABLE_NAME_SIZE, "%.*s", (int)len, start);
    return start + len + n_quotes;
}

/* Replaces an earlier variable of this name. Returns NULL, or why it failed. */
static const char *define_variable(dotenv_reader *r, const char *name, lii_buf *value)
{
    cJSON *variable;

    variable = lii_table_get(&r->index, name, strlen(name));
    if (variable)
        r->total -= strlen(variable->valuestring);
    r->total += value->len;
    if (lii_buf_add_byte(value, '\0') == LI_E_NOMEM)
        return "out of memory";
    if (value->status != LI_OK)
        return "the value is longer than 64 KB";
    if (r->total > TOTAL_MAX)
        return "the expanded values are larger than the limit of 16 MB";
    variable = lii_table_remove(&r->index, name, strlen(name));
    cJSON_Delete(cJSON_DetachItemViaPointer(r->variables, variable));
    variable = lii_doc_add_string(r->variables, name, value->data);
    if (!variable || lii_table_put(&r->index, variable->string, strlen(name), variable, NULL) != LI_OK)
        return "out of memory";
    return NULL;
}

/* Read the line at *at. Returns NULL, or what is wrong with it. */
static const char *read_line(dotenv_reader *r, const char **at)
{
    static const char prefix[] = "export";
    const char *c = *at;
    const char *why;
    char name[VARIABLE_NAME_SIZE];
    lii_buf value;

    if (strncmp(c, prefix, strlen(prefix)) == 0 && lii_utf8_space(c + strlen(prefix)) > 0)
        c = skip_blanks(c + strlen(prefix));
    c = skip_blanks(read_name(c, name));
    if (*c != '=' || !name[0])
        return "expected NAME=VALUE";
    lii_buf_init(&value, &lii_malloc_allocator);
    value.limit = VALUE_MAX;
    c = read_value(r, &value, c + 1);
    why = define_variable(r, name, &value);
    lii_buf_fini(&value);
    if (why)
        return why;
    if (!c)
        return "the value has no closing quote";
    if (!strchr("#\n", *skip_blanks(c)))
        return "unexpected text after the closing quote";
    *at = c + strcspn(c, "\n");
    return NULL;
}

/* Returns NULL, or what is wrong at *at. */
static const char *read_dotenv(const char **at, cJSON **all)
{
    dotenv_reader r = { .total = 0 };
    const char *why = NULL;
    int n = 0;

    *all = cJSON_CreateObject();
    r.variables = lii_doc_add_object(*all, "Parameters");
    lii_table_init(&r.index, &lii_malloc_allocator);
    while (!why) {
        *at = skip_space(*at);
        if (**at == '\0')
            break;
        if (**at == '#')
            *at += strcspn(*at, "\n");
        else if (++n > VARIABLES_MAX)
            why = "the file has too many variables";
        else
            why = read_line(&r, at);
    }
    lii_table_fini(&r.index);
    return why;
}

/* Returns NULL, or what is wrong. */
static const char *read_json(const char *text, cJSON **all, lii_data_file_error *error)
{
    const cJSON *each;

    *all = lii_data_file_read(text, 0, error);
    if (!*all)
        return error->why;
    cJSON_ArrayForEach(each, *all) {
        if (!cJSON_IsObject(each))
            return "each top-level value must be an object of environment variables";
    }
    return cJSON_IsObject(*all) ? NULL : "the JSON is not an object";
}

void lii_env_file_read(li_project *p, const char *path)
{
    char *text = lii_project_read_text(p, path);
    lii_data_file_error error = { .line = 0 };
    const char *why, *at, *c;
    unsigned line = 1;

    if (!text)
        return;
    normalize_line_ends(text);
    at = text + lii_utf8_end(text, strlen(text));
    if (*at) {
        why = "the line is not UTF-8 text, so save the file as UTF-8";
    } else {
        at = skip_space(text);
        why = *at == '{' || *at == '[' ? read_json(text, &p->variables, &error) : read_dotenv(&at, &p->variables);
    }
    if (!why && !lii_doc_is_complete(p->variables))
        p->is_out_of_memory = 1;
    for (c = text; c < at; c++)
        if (*c == '\n')
            line++;
    if (why)
        lii_project_add_problem(p, 1, path, error.line ? error.line : line, 0,
                                "%s; %s expects lines of NAME=VALUE, or a JSON object such as "
                                "{\"Parameters\":{\"NAME\":\"VALUE\"},\"FUNCTION\":{\"NAME\":\"VALUE\"}}",
                                why, lii_project_option_name(p, "--env-vars", "env_vars"));
    free(text);
}
