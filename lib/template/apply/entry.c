/* entry.c - reads and writes the entries of a stack, and reports problems, for the other files of this folder. */
#include <ctype.h>
#include <stdarg.h>
#include <strings.h>

#include "base/error.h"
#include "template/apply/apply.h"

/* Takes value, which is NULL if memory ran out. */
static void set_entry_member(cJSON *entry, const char *name, cJSON *value)
{
    if (value)
        cJSON_DeleteItemFromObjectCaseSensitive(entry, name);
    lii_doc_add_static(entry, name, value);
}

void lii_entry_set(cJSON *entry, const char *name, const char *text)
{
    if (text[0])
        set_entry_member(entry, name, cJSON_CreateString(text));
    else /* lii_member_text reads a missing member as "" */
        cJSON_DeleteItemFromObjectCaseSensitive(entry, name);
}

const cJSON *lii_entry_input(const cJSON *entry, cJSON **own)
{
    const cJSON *input = lii_member(entry, "Input");

    *own = NULL;
    if (!cJSON_IsRaw(input))
        return input;
    *own = cJSON_Parse(input->valuestring);
    return *own;
}

const cJSON *lii_apply_entry_input(lii_apply *a, const cJSON *entry, cJSON **own)
{
    const cJSON *input = lii_entry_input(entry, own);

    if (!input && lii_member(entry, "Input"))
        lii_apply_no_memory(a);
    return input;
}

int lii_apply_has_input(lii_apply *a, const cJSON *entry, const cJSON *input)
{
    cJSON *own;
    int is_same = cJSON_Compare(lii_apply_entry_input(a, entry, &own), input, 1);

    cJSON_Delete(own);
    return is_same;
}

void lii_entry_keep_input(cJSON *entry, cJSON *input)
{
    if (strcmp(lii_member_text(entry, "Call"), "CreateFunction") == 0) {
        char *text = cJSON_PrintUnformatted(input);

        cJSON_Delete(input);
        input = cJSON_CreateRaw(text);
        cJSON_free(text);
    }
    set_entry_member(entry, "Input", input);
}

li_stack_resource lii_entry_describe(const cJSON *entry, const char *input)
{
    li_stack_resource resource = { .size = sizeof resource, .input = input };

    resource.call = lii_member_text(entry, "Call");
    resource.logical_id = lii_member_text(entry, "LogicalId");
    resource.id = lii_member_text(entry, lii_member(entry, "CodeSha256") ? "CodeSha256" : "Id");
    resource.url = lii_member_text(entry, "Url");
    resource.description = lii_member_text(entry, "Description");
    return resource;
}

/* ---- function URLs */

enum { URL_KEY = 300 };

static const char *url_key(const char *id, size_t len, char key[URL_KEY])
{
    size_t i;

    for (i = 0; i < len && i < URL_KEY - 1; i++)
        key[i] = (char)tolower((unsigned char)id[i]);
    key[i] = '\0';
    return key;
}

int lii_entry_note_url(lii_json_map *urls, const cJSON *entry)
{
    const char *id = lii_member_text(entry, "LogicalId");
    const char *url = lii_member_text(entry, "Url");
    char key[URL_KEY];

    if (!url[0])
        return 1;
    return lii_json_map_set(urls, url_key(id, strlen(id), key), "Url", url);
}

void lii_entry_forget_url(lii_json_map *urls, const cJSON *entry)
{
    const char *id = lii_member_text(entry, "LogicalId");
    const char *url = lii_member_text(entry, "Url");
    char key[URL_KEY];

    if (!url[0])
        return;
    url_key(id, strlen(id), key);
    if (strcmp(lii_member_text(lii_json_map_get(urls, key), "Url"), url) == 0)
        lii_json_map_remove(urls, key);
}

/* The ID is that of an AWS::Lambda::Url, or "hellourl" for the URL that SAM generates for a function Hello. */
const char *lii_entry_find_url(const li_stack *stack, const char *id, size_t len)
{
    char key[URL_KEY];
    const cJSON *url = lii_json_map_get(stack->urls, url_key(id, len, key));

    if (!url && len > 3 && strncasecmp(id + len - 3, "url", 3) == 0)
        url = lii_json_map_get(stack->urls, url_key(id, len - 3, key));
    return lii_member_text(url, "Url");
}

/* ---- reports to the caller */

int lii_apply_fail(lii_apply *a, int32_t detail, const char *why)
{
    snprintf(a->why, sizeof a->why, "%s", why);
    a->why_detail = detail;
    return -1;
}

int lii_apply_no_memory(lii_apply *a)
{
    a->is_out_of_memory = 1;
    return lii_apply_fail(a, LI_DETAIL_NONE, "out of memory");
}

void lii_apply_note(lii_apply *a, lii_json_map *map, const char *key)
{
    if (!lii_json_map_add(map, key))
        lii_apply_no_memory(a);
}

void lii_apply_note_changed(lii_apply *a, const cJSON *input)
{
    const char *function = lii_member_text(input, "FunctionName");
    char name[100];

    if (a->is_first)
        return;
    snprintf(name, sizeof name, "%.*s", (int)strcspn(function, ":"), function);
    if (name[0])
        lii_apply_note(a, a->stack->changed, name);
}

void lii_apply_tell_caller(const li_apply_options *options, size_t index, const li_template_call *call,
                           const lii_diagnostic *d)
{
    char text[LII_DIAGNOSTIC_SIZE];
    int32_t level = LI_LOG_WARN;

    if (d->kind == LII_DIAGNOSTIC_NOTICE)
        level = LI_LOG_INFO;
    if (d->kind == LII_DIAGNOSTIC_ERROR)
        level = LI_LOG_ERROR;
    if (options->report)
        options->report(options->user, level, index, call, lii_diagnostic_format(d, text));
}

void lii_apply_diagnose(lii_apply *a, lii_diagnostic_kind kind, const char *effect, const char *remedy)
{
    lii_diagnostic d = { .kind = kind, .effect = effect, .remedy = remedy };
    /* the server lists these anew for each deployment */
    int is_listed = kind == LII_DIAGNOSTIC_BLOCKING && a->options->flags & LI_PRIVATE_APPLY_KEEP_CHANGES;
    char text[LII_DIAGNOSTIC_SIZE];

    if (a->is_waiting) /* the call is repeated */
        return;
    if (a->call) {
        d.resource = a->call->logical_id;
        d.line = a->call->line;
    }
    lii_diagnostic_format(&d, text);
    if (kind == LII_DIAGNOSTIC_ERROR && a->n_errors++ == 0)
        lii_error(a->err, LI_E_INVALID, LI_DETAIL_NONE, NULL, "line %u: %s", d.line, text);
    if (kind != LII_DIAGNOSTIC_ERROR && kind != LII_DIAGNOSTIC_NOTICE && !is_listed) {
        if (lii_json_map_get(a->stack->reported, text))
            return;
        lii_apply_note(a, a->stack->reported, text);
    }
    if (a->project->report)
        a->project->report(a->project->user, a->index, a->call, d);
    lii_apply_tell_caller(a->options, a->index, a->call, &d);
}

void lii_apply_report(lii_apply *a, lii_diagnostic_kind kind, const char *format, ...)
{
    char effect[sizeof a->why + 400];
    va_list args;

    va_start(args, format);
    vsnprintf(effect, sizeof effect, format, args);
    va_end(args);
    lii_apply_diagnose(a, kind, effect, NULL);
}
