/* stack.c - creates, lists, saves and frees a stack (lambdainvoke/stack.h). apply.c changes it. */
#include "base/error.h"
#include "base/options.h"
#include "base/private.h"
#include "template/apply/apply.h"

li_status li_apply_options_init(li_apply_options *options, size_t size)
{
    static const li_apply_options defaults = LI_APPLY_OPTIONS_INIT;

    return lii_options_init(options, size, &defaults, sizeof defaults);
}

static int is_saved_stack(const cJSON *entries)
{
    const cJSON *entry;

    cJSON_ArrayForEach(entry, entries) {
        if (!lii_member_text(entry, "Call")[0])
            return 0;
    }
    return cJSON_IsObject(entries);
}

/* Returns 0 if memory ran out. */
static int index_urls(const lii_json_map *entries, lii_json_map *urls)
{
    const cJSON *entry;

    cJSON_ArrayForEach(entry, entries->object) {
        if (!lii_entry_note_url(urls, entry))
            return 0;
    }
    return 1;
}

li_status li_stack_load(li_stack *stack, const char *saved, li_error *err)
{
    cJSON *parsed = NULL;
    lii_json_map *entries, *urls;

    if (!stack)
        return lii_is_null(err, "stack");
    if (saved && lii_doc_parse(saved, strlen(saved), &parsed) == LI_E_NOMEM)
        return lii_no_memory(err, "a stack");
    if (saved && !is_saved_stack(parsed)) {
        cJSON_Delete(parsed);
        return lii_error(err, LI_E_JSON, LI_DETAIL_NONE, NULL, "the saved state of the stack is damaged");
    }
    entries = lii_json_map_new(parsed);
    urls = lii_json_map_new(NULL);
    if (!entries || !urls || !index_urls(entries, urls)) {
        lii_json_map_free(entries);
        lii_json_map_free(urls);
        return lii_no_memory(err, "a stack");
    }
    lii_json_map_free(stack->entries);
    lii_json_map_free(stack->urls);
    stack->entries = entries;
    stack->urls = urls;
    return LI_OK;
}

li_status li_stack_new(li_engine *engine, li_api *api, const char *saved, li_stack **out, li_error *err)
{
    li_status status;
    li_stack *stack;

    if (!engine || !api || !out)
        return lii_is_null(err, "engine, api or stack");
    *out = NULL;
    stack = calloc(1, sizeof *stack);
    if (!stack)
        return lii_no_memory(err, "a stack");
    stack->engine = engine;
    stack->api = api;
    stack->reported = lii_json_map_new(NULL);
    if (stack->reported)
        status = li_stack_load(stack, saved, err);
    else
        status = lii_no_memory(err, "a stack");
    if (status == LI_OK)
        *out = stack;
    else
        li_stack_free(stack);
    return status;
}

void li_private_stack_set_original(li_stack *stack, const li_stack *original)
{
    stack->original = original;
}

void li_stack_free(li_stack *stack)
{
    if (!stack)
        return;
    lii_apply_drop_paused(stack);
    lii_feeds_free(stack);
    lii_json_map_free(stack->entries);
    lii_json_map_free(stack->urls);
    lii_json_map_free(stack->changed);
    lii_json_map_free(stack->reported);
    lii_json_map_free(stack->remote);
    lii_json_map_free(stack->destinations);
    lii_json_map_free(stack->resolved);
    cJSON_Delete(stack->outputs);
    free(stack);
}

int32_t li_stack_is_pending(const li_stack *stack)
{
    return stack && stack->is_pending;
}

static int is_changed_function(const li_stack *stack, const cJSON *entry)
{
    static const char prefix[] = "CreateFunction ";

    return entry->string && strncmp(entry->string, prefix, sizeof prefix - 1) == 0 &&
           lii_json_map_get(stack->changed, entry->string + sizeof prefix - 1);
}

static li_status visit(const li_stack *stack, const cJSON *entries,
                       void (*each)(void *user, const li_stack_resource *resource), void *user)
{
    li_stack_resource resource;
    const cJSON *entry;
    char *input;

    cJSON_ArrayForEach(entry, entries) {
        if (!lii_member(entry, "Input")) /* it is only planned */
            continue;
        input = cJSON_PrintUnformatted(lii_member(entry, "Input"));
        if (!input)
            return LI_E_NOMEM;
        resource = lii_entry_describe(entry, input);
        resource.is_changed = is_changed_function(stack, entry);
        each(user, &resource);
        cJSON_free(input);
    }
    return LI_OK;
}

li_status li_stack_each(const li_stack *stack, void (*each)(void *user, const li_stack_resource *resource), void *user)
{
    li_status status;

    if (!stack || !each)
        return LI_E_INVALID;
    status = visit(stack, stack->entries->object, each, user);
    if (status != LI_OK)
        return status;
    return visit(stack, stack->outputs, each, user);
}

li_status li_stack_save(const li_stack *stack, const li_writer *to)
{
    li_status status;
    char *text;

    if (!stack || !to)
        return LI_E_INVALID;
    text = cJSON_PrintUnformatted(stack->entries->object);
    if (!text)
        return LI_E_NOMEM;
    status = to->write(to->self, text, strlen(text));
    cJSON_free(text);
    return status;
}
