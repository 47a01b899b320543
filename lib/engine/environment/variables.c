/* variables.c - the environment variables of a function, for its handler, the test kit and the bindings. */
#include <lambdainvoke/process.h>

#include "base/format/variables.h"

#include "base/private.h"
#include "engine/environment/environment.h"
#include "json/scan.h"

/* The text is "" if the function has no such attribute. */
static void read_attribute(const lii_code *code, const char *name, char *text, size_t size)
{
    lii_json_value value = { NULL, 0, LII_JSON_NONE };
    size_t len = 0;

    if (code->attributes)
        value = lii_json_get(lii_json_root(code->attributes->json, code->attributes->len), name, LI_Z);
    if (value.type == LII_JSON_STRING)
        len = lii_json_text(value, text, size - 1);
    text[len < size ? len : size - 1] = '\0';
}

void li_invocation_each_variable(li_invocation *inv, li_variable_visitor each, void *user)
{
    char runtime[64], handler[129], log_group[513];
    li_function_info info;
    lii_variable_values values = { .info = &info, .runtime = runtime, .log_group = log_group };

    if (!inv || !each)
        return;
    pthread_mutex_lock(&inv->engine->lock);
    lii_describe_locked(inv->env->version, inv->code, &info);
    pthread_mutex_unlock(&inv->engine->lock);
    read_attribute(inv->code, "Runtime", runtime, sizeof runtime);
    read_attribute(inv->code, "Handler", handler, sizeof handler);
    read_attribute(inv->code, "LogGroup", log_group, sizeof log_group);
    values.region = inv->engine->region;
    values.handler = handler[0] ? handler : NULL;
    values.initialization = li_invocation_get_initialization_type(inv);
    values.log_stream = lii_env_log_stream(inv->env);
    lii_variables_each(&values, each, user);
}

void li_private_init_each_variable(li_init *init, li_variable_visitor each, void *user)
{
    li_invocation_each_variable(init->invocation, each, user);
}

/* ---- together with the function's own variables */

static void add_default(void *list, const char *name, const char *value, int32_t is_default)
{
    if (!is_default)
        return;
    lii_buf_add(list, name, strlen(name) + 1);
    lii_buf_add(list, value, strlen(value) + 1);
}

static void add_reserved(void *list, const char *name, const char *value, int32_t is_default)
{
    add_default(list, name, value, !is_default);
}

/* As in a process, a text ends at its first NUL. Returns its length. */
static size_t add_unescaped(lii_buf *list, lii_json_value string)
{
    size_t len;

    if (lii_buf_reserve(list, string.len) != LI_OK)
        return 0;
    len = strnlen(list->data + list->len, lii_json_text(string, list->data + list->len, string.len));
    list->len += len;
    return len;
}

static void add_own_variables(lii_buf *list, const lii_attributes *attributes)
{
    lii_json_value environment = lii_json_get(lii_json_root(attributes->json, attributes->len), "Environment", LI_Z);
    lii_json_value variables = lii_json_get(environment, "Variables", LI_Z);
    lii_json_value name, value;
    size_t at = 0;

    while (variables.type == LII_JSON_OBJECT && lii_json_next(variables, &at, &name, &value)) {
        if (add_unescaped(list, name) == 0)
            continue;
        lii_buf_add_byte(list, '\0');
        if (value.type == LII_JSON_STRING)
            add_unescaped(list, value);
        else
            lii_buf_add(list, value.ptr, value.len);
        lii_buf_add_byte(list, '\0');
    }
}

const char *lii_invocation_variables(li_invocation *inv)
{
    const lii_attributes *attributes;
    lii_buf list;
    size_t len;

    if (inv->env->variables)
        return inv->env->variables;
    lii_buf_init(&list, &inv->engine->allocator);
    li_invocation_each_variable(inv, add_default, &list);
    pthread_mutex_lock(&inv->engine->lock);
    attributes = inv->env->version->number == 0 ? inv->function->locked.own_attributes : NULL;
    if (attributes || inv->code->attributes)
        add_own_variables(&list, attributes ? attributes : inv->code->attributes);
    pthread_mutex_unlock(&inv->engine->lock);
    li_invocation_each_variable(inv, add_reserved, &list);
    if (lii_buf_add_byte(&list, '\0') == LI_OK)
        inv->env->variables = lii_buf_take(&list, &len);
    lii_buf_fini(&list);
    return inv->env->variables;
}

const char *li_invocation_get_variable(li_invocation *inv, const char *name)
{
    const char *found = NULL;

    if (!inv || !inv->env || !name)
        return NULL;
    if (inv->engine->relay && inv->engine->relay->get_variable(name))
        return inv->engine->relay->get_variable(name);
    for (const char *each = lii_invocation_variables(inv); each && each[0];) {
        const char *value = each + strlen(each) + 1;

        if (strcmp(each, name) == 0)
            found = value;
        each = value + strlen(value) + 1;
    }
    return found;
}

const char *li_init_get_variable(li_init *init, const char *name)
{
    return init ? li_invocation_get_variable(init->invocation, name) : NULL;
}
