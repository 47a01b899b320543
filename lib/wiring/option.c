/* option.c - reads, writes and resets one setting of a function through the long calls, so that its callers can treat all
 * settings alike. */
#include "base/crc.h"
#include "json/scan.h"
#include "json/write.h"
#include "wiring/wiring.h"

const char *const lii_option_names[LII_OPTION_COUNT] = {
    [LI_OPTION_TIMEOUT_MS] = "timeout",
    [LI_OPTION_CONCURRENCY] = "concurrency",
    [LI_OPTION_RECURSION] = "recursion",
    [LI_OPTION_DEAD_LETTER] = "dead_letter",
    [LI_OPTION_RETRIES] = "retries",
    [LI_OPTION_MAX_AGE_S] = "max_age",
    [LI_OPTION_ON_SUCCESS] = "on_success",
    [LI_OPTION_ON_FAILURE] = "on_failure",
    [LII_OPTION_BACKOFF] = "backoff",
    [LII_OPTION_JITTER] = "jitter",
    [LII_OPTION_VARIABLE] = "variable",
    [LII_OPTION_RATE] = "rate",
    [LII_OPTION_TENANT_CONCURRENCY] = "tenant_concurrency",
    [LII_OPTION_TENANT_RATE] = "tenant_rate",
};

static int is_of_event_config(int32_t which)
{
    return which >= LI_OPTION_RETRIES && which <= LII_OPTION_JITTER;
}

int64_t lii_option_checksum(const lii_option *option)
{
    li_slice text = option->text;
    char numbers[48];

    snprintf(numbers, sizeof numbers, "%lld %lld", (long long)option->number, (long long)option->cap);
    if (!text.ptr)
        text = lii_slice(numbers, LI_Z);
    return 1 + (int64_t)lii_crc32(text.ptr, text.len);
}

/* ---- environment variables */

typedef struct variable_access {
    const lii_option *option;
    lii_buf out;
    li_slice value; /* in out; ptr is NULL if the variable is not set */
} variable_access;

static void find_variable(void *user, const char *json, size_t len)
{
    variable_access *access = user;
    lii_json_value environment = lii_json_get(lii_json_root(json, len), "Environment", LI_Z);
    lii_json_value value = lii_json_get(lii_json_get(environment, "Variables", LI_Z), access->option->variable, LI_Z);
    char *text = value.type == LII_JSON_STRING ? lii_buf_extend(&access->out, value.len) : NULL;

    if (text)
        access->value = lii_piece(text, lii_json_text(value, text, value.len));
}

/* Begins a copy of the object without the member name, with a comma after each member. Returns that member. */
static lii_json_value open_without(lii_buf *out, lii_json_value object, const char *name)
{
    lii_json_value key, value;
    size_t at = 0;

    lii_buf_add_byte(out, '{');
    while (object.type == LII_JSON_OBJECT && lii_json_next(object, &at, &key, &value))
        if (!lii_json_text_is(key, name, LI_Z))
            lii_buf_addf(out, "%.*s:%.*s,", (int)key.len, key.ptr, (int)value.len, value.ptr);
    return lii_json_get(object, name, LI_Z);
}

/* An option without a text removes its variable. */
static void change_attributes(void *user, const char *json, size_t len)
{
    variable_access *access = user;
    const lii_option *option = access->option;
    lii_buf *out = &access->out;
    lii_json_value inner = open_without(out, lii_json_root(json, len), "Environment");

    lii_buf_add_z(out, "\"Environment\":");
    inner = open_without(out, inner, "Variables");
    lii_buf_add_z(out, "\"Variables\":");
    open_without(out, inner, option->variable);
    if (option->text.ptr) {
        lii_buf_add_byte(out, '"');
        lii_json_escape(out, option->variable, strlen(option->variable));
        lii_buf_add_z(out, "\":\"");
        lii_json_escape(out, option->text.ptr, option->text.len);
        lii_buf_add_byte(out, '"');
    } else if (out->status == LI_OK && out->data[out->len - 1] == ',') {
        out->len--;
    }
    lii_buf_add_z(out, "}}}");
}

static li_status read_variable_option(li_engine *engine, const lii_option *option, int64_t *checksum)
{
    variable_access access = { .option = option };
    li_status status;

    lii_buf_init(&access.out, lii_engine_allocator(engine));
    li_function_get_attributes(engine, option->function, LI_Z, NULL, 0, find_variable, &access, NULL);
    *checksum = access.value.ptr ? lii_option_checksum(&(lii_option){ .text = access.value }) : 0;
    status = access.out.status;
    lii_buf_fini(&access.out);
    return status;
}

li_status lii_option_put_variable(li_engine *engine, lii_option option, lii_buf *attributes)
{
    variable_access registered = { .option = &option };
    variable_access changed = { .option = &option };
    lii_baseline baseline;
    lii_buf registration;
    li_status status;

    lii_buf_init(&registration, lii_engine_allocator(engine));
    lii_buf_init(&registered.out, lii_engine_allocator(engine));
    lii_buf_init(&changed.out, lii_engine_allocator(engine));
    if (!option.text.ptr)
        lii_baseline_get(engine, option.function, &baseline, &registration);
    if (registration.len > 0) {
        find_variable(&registered, registration.data, registration.len);
        option.text = registered.value;
    }
    if (attributes->status == LI_OK)
        change_attributes(&changed, attributes->data, attributes->len);
    status = attributes->status || registration.status || registered.out.status || changed.out.status ? LI_E_NOMEM
                                                                                                      : LI_OK;
    lii_buf_fini(attributes);
    *attributes = changed.out;
    lii_buf_fini(&registered.out);
    lii_buf_fini(&registration);
    return status;
}

static li_status write_variable_option(li_engine *engine, const lii_option *option, li_error *err)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;
    lii_buf attributes;
    li_status status;

    lii_buf_init(&attributes, lii_engine_allocator(engine));
    status = li_function_get_attributes(engine, option->function, LI_Z, NULL, 0, lii_buf_collect, &attributes, err);
    if (status == LI_OK && lii_option_put_variable(engine, *option, &attributes) != LI_OK)
        status = lii_no_memory(err, "an environment variable");
    spec.name = li_z(option->function);
    spec.attributes = lii_piece(attributes.data, attributes.len);
    if (status == LI_OK)
        status = li_function_update(engine, &spec, LI_FUNCTION_SET_ATTRIBUTES, err);
    lii_buf_fini(&attributes);
    return status;
}

/* ---- the event invoke config */

static int64_t read_event_option(li_engine *engine, const lii_option *option)
{
    li_event_config_info info = { .size = sizeof info };
    lii_option values[LII_OPTION_COUNT] = { { 0 } };

    if (li_event_config_get(engine, option->function, LI_Z, NULL, 0, &info, NULL) != LI_OK)
        return 0;
    values[LI_OPTION_RETRIES].number = info.max_retries;
    values[LI_OPTION_MAX_AGE_S].number = info.max_age_s;
    values[LI_OPTION_ON_SUCCESS].text = lii_slice(info.on_success, LI_Z);
    values[LI_OPTION_ON_FAILURE].text = lii_slice(info.on_failure, LI_Z);
    values[LII_OPTION_BACKOFF].number = info.backoff_ms;
    values[LII_OPTION_BACKOFF].cap = info.backoff_max_ms;
    values[LII_OPTION_JITTER].number = info.jitter_percent;
    return lii_option_checksum(&values[option->which]);
}

li_status lii_event_config_merge(li_engine *engine, const char *function, const li_event_config *config, li_error *err)
{
    li_event_config_info info = { .size = sizeof info };

    if (li_event_config_get(engine, function, LI_Z, NULL, 0, &info, NULL) != LI_OK)
        return li_event_config_put(engine, function, LI_Z, NULL, 0, config, NULL, err);
    return li_event_config_update(engine, function, LI_Z, NULL, 0, config, NULL, err);
}

static li_status write_event_option(li_engine *engine, const lii_option *option, li_error *err)
{
    li_event_config config = LI_EVENT_CONFIG_INIT;

    if (option->which == LI_OPTION_RETRIES)
        config.max_retries = option->number;
    else if (option->which == LI_OPTION_MAX_AGE_S)
        config.max_age_s = option->number;
    else if (option->which == LI_OPTION_ON_SUCCESS)
        config.on_success = option->text;
    else if (option->which == LI_OPTION_ON_FAILURE)
        config.on_failure = option->text;
    else if (option->which == LII_OPTION_JITTER)
        config.jitter_percent = option->number;
    if (option->which == LII_OPTION_BACKOFF) {
        config.backoff_ms = option->number;
        config.backoff_max_ms = option->cap;
    }
    return lii_event_config_merge(engine, option->function, &config, err);
}

/* ---- the function itself */

static int64_t read_function_option(li_engine *engine, const lii_option *option)
{
    li_function_info info = { .size = sizeof info };
    lii_option values[LII_OPTION_COUNT] = { { 0 } };

    if (li_function_describe(engine, option->function, LI_Z, NULL, 0, &info, NULL) != LI_OK)
        return 0;
    values[LI_OPTION_TIMEOUT_MS].number = info.timeout_ms;
    values[LI_OPTION_CONCURRENCY].number = info.reserved_concurrency;
    values[LI_OPTION_RECURSION].number = info.recursive_loop;
    values[LI_OPTION_DEAD_LETTER].text = lii_slice(info.dead_letter_target, LI_Z);
    return lii_option_checksum(&values[option->which]);
}

static li_status write_function_option(li_engine *engine, const lii_option *option, li_error *err)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;
    int32_t number = -1; /* the long calls refuse it */

    if (option->number >= 0 && option->number <= INT32_MAX)
        number = (int32_t)option->number;
    if (option->which == LI_OPTION_CONCURRENCY)
        return li_function_set_concurrency(engine, option->function, LI_Z, option->number, err);
    if (option->which == LI_OPTION_RECURSION)
        return li_function_set_recursion(engine, option->function, LI_Z, number, err);
    spec.name = li_z(option->function);
    spec.timeout_ms = (uint32_t)number;
    spec.dead_letter_target = option->text;
    if (option->which == LI_OPTION_TIMEOUT_MS)
        return li_function_update(engine, &spec, LI_FUNCTION_SET_TIMEOUT, err);
    return li_function_update(engine, &spec, LI_FUNCTION_SET_DEAD_LETTER, err);
}

static int64_t read_rate_option(li_engine *engine, const lii_option *option)
{
    lii_option value = { 0 };
    uint64_t period_ms;

    if (option->which == LII_OPTION_TENANT_RATE)
        lii_tenant_rate_get(engine, option->function, option->variable, &value.number, &period_ms);
    else
        lii_rate_get(engine, option->function, &value.number, &period_ms);
    value.cap = (int64_t)period_ms;
    return lii_option_checksum(&value);
}

static int64_t read_tenant_limit_option(li_engine *engine, const lii_option *option)
{
    const lii_option value = { .number = lii_tenant_limit_get(engine, option->function, option->variable) };

    return lii_option_checksum(&value);
}

/* ---- any option */

static int is_rate_option(int32_t which)
{
    return which == LII_OPTION_RATE || which == LII_OPTION_TENANT_RATE;
}

li_status lii_option_read(li_engine *engine, const lii_option *option, int64_t *checksum)
{
    if (option->which == LII_OPTION_VARIABLE)
        return read_variable_option(engine, option, checksum);
    if (is_of_event_config(option->which))
        *checksum = read_event_option(engine, option);
    else if (is_rate_option(option->which))
        *checksum = read_rate_option(engine, option);
    else if (option->which == LII_OPTION_TENANT_CONCURRENCY)
        *checksum = read_tenant_limit_option(engine, option);
    else
        *checksum = read_function_option(engine, option);
    return LI_OK;
}

li_status lii_option_write(li_engine *engine, const lii_option *option, li_error *err)
{
    li_status status;

    if (option->which == LII_OPTION_VARIABLE)
        status = write_variable_option(engine, option, err);
    else if (is_of_event_config(option->which))
        status = write_event_option(engine, option, err);
    else if (option->which == LII_OPTION_RATE)
        status = lii_rate_put(engine, option->function, option->number, (uint64_t)option->cap, err);
    else if (option->which == LII_OPTION_TENANT_RATE)
        status =
            lii_tenant_rate_put(engine, option->function, option->variable, option->number, (uint64_t)option->cap, err);
    else if (option->which == LII_OPTION_TENANT_CONCURRENCY)
        status = lii_tenant_limit_put(engine, option->function, option->variable, option->number, err);
    else
        status = write_function_option(engine, option, err);
    if (status == LI_OK)
        lii_baseline_unset(engine, option->function, option->which);
    return status;
}

li_status lii_option_reset(li_engine *engine, const lii_option *option, li_error *err)
{
    lii_option initial = { .function = option->function, .which = option->which, .variable = option->variable };
    lii_baseline baseline;

    if (option->which == LII_OPTION_VARIABLE)
        return lii_option_write(engine, &initial, err);
    if (is_of_event_config(option->which))
        return lii_event_config_reset(engine, option->function, option->which, err);
    lii_baseline_get(engine, option->function, &baseline, NULL);
    if (option->which == LI_OPTION_TIMEOUT_MS)
        initial.number = baseline.timeout_ms;
    else if (option->which == LI_OPTION_CONCURRENCY || option->which == LII_OPTION_TENANT_CONCURRENCY)
        initial.number = LI_UNRESERVED;
    else if (is_rate_option(option->which))
        initial.number = LI_UNLIMITED;
    else if (option->which == LI_OPTION_RECURSION)
        initial.number = LI_RECURSION_TERMINATE;
    else
        initial.text = lii_slice(baseline.dead_letter, LI_Z);
    return lii_option_write(engine, &initial, err);
}
