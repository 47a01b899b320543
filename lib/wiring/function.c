/* function.c - the calls of lambdainvoke/wiring.h that give a function its handler and its environment variables. */
#include <stdlib.h>

#include "base/format/variables.h"
#include "base/utf8.h"
#include "json/scan.h"
#include "json/write.h"
#include "wiring/wiring.h"

/* ---- handlers */

static li_status add_to_template(li_engine *engine, const char *name, const li_function_spec *spec, li_error *err)
{
    li_resource function = LI_RESOURCE_INIT;
    li_status status = li_resource_find(engine, LI_RESOURCE_FUNCTION, name, &function, err);

    if (status == LI_OK)
        return lii_function_set_handler(engine, function.name, spec, err);
    if (spec->release)
        spec->release(spec->user);
    return status;
}

static void keep_attributes(void *attributes, const char *json, size_t len)
{
    lii_buf_add(attributes, json, len);
}

/* li_invoke knows no logical IDs, and programs invoke the name that they have registered. The handler therefore also
 * gets a function of that name, with the timeout, the memory and the variables of the template's. */
static li_status add_with_twin(li_engine *engine, const char *declared, const char *name, li_function_spec *spec,
                               li_error *err)
{
    const uint32_t copied = LI_FUNCTION_SET_TIMEOUT | LI_FUNCTION_SET_MEMORY | LI_FUNCTION_SET_ATTRIBUTES;
    li_function_info info = { .size = sizeof info };
    li_status status = li_function_register(engine, spec, NULL, err);
    lii_buf attributes;

    lii_buf_init(&attributes, lii_engine_allocator(engine));
    if (status == LI_OK)
        status = li_function_describe(engine, declared, LI_Z, NULL, 0, &info, err);
    if (status == LI_OK)
        status = li_function_get_attributes(engine, declared, LI_Z, NULL, 0, keep_attributes, &attributes, err);
    if (attributes.status != LI_OK)
        status = lii_no_memory(err, "a function");
    spec->timeout_ms = info.timeout_ms;
    spec->memory_mb = info.memory_mb;
    spec->attributes = lii_piece(attributes.data, attributes.len);
    if (status == LI_OK)
        status = li_function_update(engine, spec, copied, err);
    lii_buf_fini(&attributes);
    return status == LI_OK ? lii_function_share_handler(engine, declared, name, err) : status;
}

li_status li_function_add_with(li_engine *engine, const li_function_spec *given, li_error *err)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;
    li_resource declared = LI_RESOURCE_INIT;
    char name[LII_RESOURCE_NAME_SIZE];
    const lii_harness *harness;
    li_status status;

    if (!engine || !given)
        return lii_is_null(err, "engine or spec");
    status = lii_options_read(&spec, sizeof spec, given, "li_function_spec", err);
    if (status != LI_OK)
        return status;
    if (!spec.handler)
        return lii_is_null(err, "handler");
    snprintf(name, sizeof name, "%.*s", LII_TEXT(lii_measured(spec.name)));
    harness = lii_engine_harness(engine);
    if (harness && harness->has_template)
        return add_to_template(engine, name, &spec, err);
    if (li_resource_find(engine, LI_RESOURCE_FUNCTION, name, &declared, NULL) != LI_OK || !declared.is_declared)
        return li_function_register(engine, &spec, NULL, err);
    if (strcmp(declared.name, name) == 0)
        return lii_function_set_handler(engine, name, &spec, err);
    return add_with_twin(engine, declared.name, name, &spec, err);
}

li_status li_function_add(li_engine *engine, const char *name, li_handler handler, void *user, li_error *err)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;

    spec.name = li_z(name);
    spec.handler = handler;
    spec.user = user;
    return li_function_add_with(engine, &spec, err);
}

typedef struct record_binding {
    li_record_handler handler;
    void *user;
    const li_allocator *allocator;
} record_binding;

static int32_t run_records(li_invocation *invocation, void *environment, void *user)
{
    const record_binding *binding = user;

    (void)environment;
    return li_batch_each(invocation, binding->handler, binding->user);
}

static void record_binding_free(void *user)
{
    record_binding *binding = user;

    lii_free(binding->allocator, binding);
}

li_status li_function_add_records(li_engine *engine, const char *name, li_record_handler handler, void *user,
                                  li_error *err)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;
    record_binding *binding;

    if (!engine || !handler)
        return lii_is_null(err, "engine or handler");
    binding = lii_alloc(lii_engine_allocator(engine), sizeof *binding);
    if (!binding)
        return lii_no_memory(err, "a function");
    *binding = (record_binding){ handler, user, lii_engine_allocator(engine) };
    spec.name = li_z(name);
    spec.handler = run_records;
    spec.user = binding;
    spec.release = record_binding_free;
    return li_function_add_with(engine, &spec, err);
}

/* ---- environment variables */

typedef struct variable_change {
    const char *name;
    const char *value;
    lii_buf attributes;
} variable_change;

/* Begins a copy of the object whose last member is name, and leaves its value to the caller. Returns the old value. */
static lii_json_value open_replacing(lii_buf *out, lii_json_value object, const char *name)
{
    lii_json_value key, value;
    size_t at = 0;

    lii_buf_add_byte(out, '{');
    while (object.type == LII_JSON_OBJECT && lii_json_next(object, &at, &key, &value))
        if (!lii_json_text_is(key, name, LI_Z))
            lii_buf_addf(out, "%.*s:%.*s,", (int)key.len, key.ptr, (int)value.len, value.ptr);
    lii_buf_add_byte(out, '"');
    lii_json_escape(out, name, strlen(name));
    lii_buf_add_z(out, "\":");
    return lii_json_get(object, name, LI_Z);
}

static void change_attributes(void *user, const char *json, size_t len)
{
    variable_change *change = user;
    lii_buf *out = &change->attributes;
    lii_json_value environment = open_replacing(out, lii_json_root(json, len), "Environment");
    lii_json_value variables = open_replacing(out, environment, "Variables");

    open_replacing(out, variables, change->name);
    lii_buf_add_byte(out, '"');
    lii_json_escape(out, change->value, strlen(change->value));
    lii_buf_add_z(out, "\"}}}");
}

static int is_all_utf8(const char *text)
{
    return text[lii_utf8_end(text, strlen(text))] == '\0';
}

static li_status check_variable(const char *name, const char *value, li_error *err)
{
    if (!name || !value)
        return lii_is_null(err, "name or value");
    if (!name[0] || strchr(name, '='))
        return lii_error(err, LI_E_INVALID, LI_DETAIL_NONE, name,
                         "the name of an environment variable must not be empty or contain =, but is \"%s\"", name);
    if (!is_all_utf8(name) || !is_all_utf8(value))
        return lii_error(err, LI_E_INVALID, LI_DETAIL_NONE, name, "the environment variable %s must be UTF-8", name);
    for (const lii_lambda_variable *row = lii_variables(); row->name; row++)
        if ((row->flags & LII_VARIABLE_REFUSED) && strcmp(row->name, name) == 0)
            return lii_error(err, LI_E_INVALID, LI_DETAIL_NONE, name, "Lambda reserves %s; use another name", name);
    return LI_OK;
}

li_status li_function_set_variable(li_engine *engine, const char *function, const char *name, const char *value,
                                   li_error *err)
{
    variable_change change = { .name = name, .value = value };
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;
    li_resource found = LI_RESOURCE_INIT;
    li_status status = check_variable(name, value, err);

    if (status == LI_OK)
        status = li_resource_find(engine, LI_RESOURCE_FUNCTION, function, &found, err);
    if (status != LI_OK)
        return status;
    lii_buf_init(&change.attributes, lii_engine_allocator(engine));
    status = li_function_get_attributes(engine, found.name, LI_Z, NULL, 0, change_attributes, &change, err);
    if (change.attributes.status != LI_OK)
        status = lii_no_memory(err, "an environment variable");
    spec.name = li_z(found.name);
    spec.attributes = lii_piece(change.attributes.data, change.attributes.len);
    if (status == LI_OK)
        status = li_function_update(engine, &spec, LI_FUNCTION_SET_ATTRIBUTES, err);
    lii_buf_fini(&change.attributes);
    return status;
}
