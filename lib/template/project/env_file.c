/* env_file.c - reads a file of environment variables. Like the SAM CLI, it accepts JSON, and the .env format of
 * python-dotenv, whose variables go to every function. project.c calls it. */
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/os.h"
#include "template/project/project.h"

enum { VARIABLES_MAX = 2000, VALUE_MAX = 65536 };

/* ${NAME} or ${NAME:-DEFAULT} stands for an earlier variable of the file, or else for one of the process. Returns the
 * text after it. */
static const char *add_reference(lii_buf *out, const char *c, const cJSON *variables)
{
    size_t len = strcspn(c + 2, ":}\n");
    size_t whole = strcspn(c + 2, "}\n");
    const char *value;
    char name[200], *inherited;

    if (c[2 + whole] != '}' || (len < whole && c[3 + len] != '-')) {
        lii_buf_add_byte(out, *c);
        return c + 1;
    }
    snprintf(name, sizeof name, "%.*s", (int)len, c + 2);
    value = cJSON_GetStringValue(cJSON_GetObjectItemCaseSensitive(variables, name));
    inherited = value ? NULL : lii_os_variable(name);
    if (!value)
        value = inherited;
    if (value)
        lii_buf_add_z(out, value);
    else if (len < whole)
        lii_buf_add(out, c + 4 + len, whole - len - 2);
    free(inherited);
    return c + 3 + whole;
}

/* Returns the text after the value, or NULL if its closing quote is missing. */
static const char *read_value(lii_buf *out, const char *c, const cJSON *variables)
{
    static const char names[] = "\\'\"abfnrtv", values[] = "\\'\"\a\b\f\n\r\t\v";
    char quote = *c == '"' || *c == '\'' ? *c++ : '\0';
    const char *escape;

    while (*c && out->status == LI_OK &&
           (quote ? *c != quote : *c != '\n' && !(*c == '#' && isblank((unsigned char)c[-1])))) {
        escape = quote && c[0] == '\\' && c[1] ? memchr(names, c[1], quote == '"' ? sizeof names - 1 : 2) : NULL;
        if (c[0] == '$' && c[1] == '{') {
            c = add_reference(out, c, variables);
        } else {
            lii_buf_add(out, escape ? values + (escape - names) : c, !(c[0] == '\r' && c[1] == '\n'));
            c += escape ? 2 : 1;
        }
    }
    while (!quote && out->len > 0 && isspace((unsigned char)out->data[out->len - 1]))
        out->len--;
    if (!quote)
        return c;
    if (*c == quote)
        return c + 1;
    return NULL;
}

/* Read the line at *at. Returns NULL, or what is wrong with it. */
static const char *read_line(const char **at, cJSON *variables)
{
    const char *c = strncmp(*at, "export ", 7) == 0 ? *at + 6 + strspn(*at + 6, " \t") : *at;
    const char *why = NULL;
    size_t len = strcspn(c, "= \t\r\n#");
    char name[200];
    lii_buf value;

    snprintf(name, sizeof name, "%.*s", (int)len, c);
    c += len + strspn(c + len, " \t");
    if (*c != '=' || len == 0 || len >= sizeof name)
        return "expected NAME=VALUE";
    lii_buf_init(&value, &lii_malloc_allocator);
    value.limit = VALUE_MAX;
    c = read_value(&value, c + 1 + strspn(c + 1, " \t"), variables);
    cJSON_DeleteItemFromObjectCaseSensitive(variables, name);
    if (lii_buf_add_byte(&value, '\0') != LI_OK)
        why = "the value is longer than 64 KB";
    else if (!lii_doc_add_string(variables, name, value.data))
        why = "out of memory";
    else if (!c)
        why = "the value has no closing quote";
    else if (!strchr("#\r\n", c[strspn(c, " \t")]))
        why = "unexpected text after the closing quote";
    else
        *at = c + strcspn(c, "\n");
    lii_buf_fini(&value);
    return why;
}

/* Both return NULL, or what is wrong at *at. */
static const char *read_dotenv(const char **at, cJSON **all)
{
    cJSON *variables = lii_doc_add_object(*all = cJSON_CreateObject(), "Parameters");
    const char *why = NULL;
    int n = 0;

    while (!why && *(*at += strspn(*at, " \t\r\n")))
        if (**at == '#')
            *at += strcspn(*at, "\n");
        else
            why = ++n > VARIABLES_MAX ? "the file has too many variables" : read_line(at, variables);
    return why;
}

static const char *read_json(const char **at, cJSON **all)
{
    const char *start = *at;
    const cJSON *each;

    errno = 0; /* as in lii_doc_parse, which does not say where an error is */
    *all = cJSON_ParseWithOpts(start, at, 1);
    if (!*all)
        return errno == ENOMEM ? "out of memory" : "invalid JSON";
    *at = start;
    cJSON_ArrayForEach(
        each, *all) if (!cJSON_IsObject(each)) return "each top-level value must be an object of environment variables";
    return cJSON_IsObject(*all) ? NULL : "the JSON is not an object";
}

void lii_env_file_read(li_project *p, const char *path)
{
    char *text = lii_project_read_text(p, path);
    const char *why, *at, *c;
    unsigned line = 1;

    if (!text)
        return;
    at = text + strspn(text, " \t\r\n");
    if (*at == '{' || *at == '[')
        why = read_json(&at, &p->variables);
    else
        why = read_dotenv(&at, &p->variables);
    if (!why && !lii_doc_is_complete(p->variables))
        p->is_out_of_memory = 1;
    for (c = text; c < at; c++)
        line += *c == '\n';
    if (why)
        lii_project_add_problem(p, 1, path, line, 0,
                                "%s; %s expects lines of NAME=VALUE, or a JSON object such as "
                                "{\"Parameters\":{\"NAME\":\"VALUE\"},\"FUNCTION\":{\"NAME\":\"VALUE\"}}",
                                why, lii_project_option_name(p, "--env-vars", "env_vars"));
    free(text);
}
