/* setting.c - stores the settings and variables of the short calls in function.c.
 *
 * While the function is open, a value is stored as kept, and gets its claim when the function closes. A call that
 * repeats or edits a declaration leaves it one. */
#include "wiring/claim.h"

static li_status write_declared(li_engine *engine, const lii_option *option, const li_event_config *config,
                                li_error *err)
{
    if (config)
        return lii_event_config_merge(engine, option->function, config, err);
    if (option->which == LI_OPTION_CONCURRENCY && lii_store_is_given(engine))
        return lii_reservation_write(engine, option, err);
    return lii_option_write(engine, option, err);
}

/* Writing an unchanged setting would restart the execution environments of other processes. A target is written in any
 * case, because that checks whether it still exists. */
static int is_unchanged_setting(const lii_option *option, int64_t current)
{
    int is_target = option->text.ptr && option->which != LII_OPTION_VARIABLE;

    return !is_target && current == lii_option_checksum(option);
}

/* A call that repeats or edits a declaration is one too, so that a start that fails leaves nothing behind. A second
 * call of the same process may be an operator's. */
static int continues_claim(li_engine *engine, const lii_option *option, const option_claim *claim)
{
    int64_t value = lii_option_checksum(option);
    int is_edit = claim_holds(claim) && !lii_program_declares(engine, lii_option_name(option));

    return claim->is_owned && (is_edit || value == claim->value || value == claim->previous);
}

static li_status note_kept_call(li_engine *engine, const lii_option *option, const option_claim *claim, li_error *err)
{
    li_status status = claim->is_owned || claim->value != 0 ? lii_claim_remove(engine, option, err) : LI_OK;

    lii_program_withdraw(engine, lii_option_name(option));
    return status == LI_OK ? lii_options_apply_own(engine) : status;
}

/* A kept value loses its claim only after it is stored, because it may be refused. */
static li_status set_options(li_engine *engine, const lii_option *options, size_t n, const li_event_config *config,
                             li_error *err)
{
    int is_open = lii_function_is_open(engine, options->function);
    option_claim claims[LII_OPTION_COUNT] = { { .value = 0 } };
    li_status status = LI_OK;

    for (size_t i = 0; i < n && status == LI_OK; i++) {
        status = lii_claim_read(engine, &options[i], &claims[i], err);
        if (status == LI_OK && is_open && continues_claim(engine, &options[i], &claims[i]))
            status = lii_claim_write(engine, &options[i], &claims[i], lii_option_checksum(&options[i]), err);
    }
    if (status == LI_OK && (config || !is_unchanged_setting(options, claims->current)))
        status = write_declared(engine, options, config, err);
    for (size_t i = 0; i < n && status == LI_OK; i++) {
        lii_baseline_unset(engine, options[i].function, options[i].which);
        if (is_open)
            status = lii_option_note_call(engine, &options[i], !continues_claim(engine, &options[i], &claims[i]), err);
        else
            status = note_kept_call(engine, &options[i], &claims[i], err);
    }
    return status;
}

li_status lii_options_declare(li_engine *engine, const lii_option *options, size_t n, const li_event_config *config,
                              li_error *err)
{
    li_status status;

    if (!lii_store_is_given(engine))
        return write_declared(engine, options, config, err);
    status = lii_settings_hold(engine, err);
    if (status != LI_OK)
        return status;
    status = set_options(engine, options, n, config, err);
    li_settings_unlock(engine);
    return status;
}
