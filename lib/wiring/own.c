/* own.c - gives the handlers of this process the timeouts and variables that it declares, whatever other programs on a
 * shared store declare (claim.h). A kept value reaches all processes.
 *
 * The handlers get a copy of the stored values, which is renewed after each change of a function. Another program's
 * value therefore cannot reach them before its claim has been read. */
#include "wiring/claim.h"

/* What the handlers of one function are to get. */
typedef struct own_settings {
    li_engine *engine;
    const char *function;
    uint32_t timeout_ms; /* 0: the stored one */
    lii_buf attributes;  /* empty: the stored ones */
} own_settings;

static li_status copy_stored_value(own_settings *own, const lii_option *option)
{
    li_function_info info = { .size = sizeof info };

    if (option->which == LI_OPTION_TIMEOUT_MS) {
        lii_function_describe(own->engine, own->function, LI_Z, NULL, 0, &info, NULL);
        own->timeout_ms = info.timeout_ms;
    } else if (own->attributes.len == 0) {
        li_function_get_attributes(own->engine, own->function, LI_Z, NULL, 0, lii_buf_collect, &own->attributes, NULL);
    }
    return own->attributes.status;
}

/* An option without a value gets that of the registration. */
static li_status put_own_value(own_settings *own, const lii_option *option)
{
    lii_baseline baseline;

    if (option->which == LII_OPTION_VARIABLE)
        return own->attributes.len > 0 ? lii_option_put_variable(own->engine, *option, &own->attributes) : LI_OK;
    lii_baseline_get(own->engine, own->function, &baseline, NULL);
    own->timeout_ms = option->number > 0 ? (uint32_t)option->number : baseline.timeout_ms;
    return LI_OK;
}

static li_status put_declared_value(void *own, const lii_declaration *d)
{
    char key[CLAIM_KEY_SIZE];
    lii_option option = lii_declared_option(d, key);

    return put_own_value(own, &option);
}

/* A missing variable is no kept value, because another program's registration replaces all variables. This engine may
 * not have seen yet that an ended value is gone. */
static li_status apply_claim(void *functions, const lii_option *option, option_claim *claim)
{
    own_settings *own = lii_table_get(functions, option->function, strlen(option->function));
    int belongs_to_process = option->which == LI_OPTION_TIMEOUT_MS || option->which == LII_OPTION_VARIABLE;
    li_status status = own && belongs_to_process ? copy_stored_value(own, option) : LI_OK;
    int is_declared_here, is_declared_value;

    if (!own || !belongs_to_process || !claim->is_owned || status != LI_OK)
        return status;
    is_declared_here = lii_program_declares(own->engine, lii_option_name(option));
    is_declared_value = claim_holds(claim) || (claim_has_ended(claim) && claim->current == claim->previous);
    if (is_declared_here && (is_declared_value || claim_has_ended(claim) || claim->current == 0))
        return lii_program_visit(lii_program_find(own->engine), lii_option_name(option), put_declared_value, own);
    if (is_declared_value && lii_function_stage(own->engine, own->function) == LII_FUNCTION_CLOSED)
        return put_own_value(own, option);
    return LI_OK;
}

/* names has those of the functions, each with its NUL. */
static li_status apply_to_functions(li_engine *engine, const lii_buf *names, lii_table *functions)
{
    const lii_table_slot *slot;
    li_status status = LI_OK;

    for (const char *name = names->data; name < names->data + names->len; name += strlen(name) + 1) {
        own_settings *own = lii_table_reserve(functions, 1) == LI_OK ? lii_alloc(functions->allocator, sizeof *own)
                                                                     : NULL;

        if (!own)
            return LI_E_NOMEM;
        *own = (own_settings){ .engine = engine, .function = name };
        lii_buf_init(&own->attributes, functions->allocator);
        lii_table_put(functions, name, strlen(name), own, NULL);
    }
    status = lii_claims_each(engine, apply_claim, functions, NULL);
    for (size_t i = 0; (slot = lii_table_next(functions, &i)) != NULL; i++) {
        own_settings *own = slot->value;

        if (status == LI_OK)
            status = lii_function_set_own(engine, own->function, own->timeout_ms,
                                          lii_piece(own->attributes.data, own->attributes.len));
        lii_buf_fini(&own->attributes);
    }
    return status;
}

li_status lii_options_apply_own(li_engine *engine)
{
    lii_table functions;
    li_status status;
    lii_buf names;

    if (!li_settings_is_shared(engine))
        return LI_OK;
    lii_buf_init(&names, lii_engine_allocator(engine));
    lii_table_init(&functions, lii_engine_allocator(engine));
    lii_functions_list_closed(engine, &names);
    status = names.status;
    if (status == LI_OK && names.len > 0)
        status = apply_to_functions(engine, &names, &functions);
    lii_table_free_values(&functions);
    lii_buf_fini(&names);
    return status;
}
