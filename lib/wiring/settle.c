/* settle.c - ends the declared settings that no program declares any more, and restores those of this process
 * (claim.h). reconcile.c calls it under the settings lock. */
#include "base/log.h"
#include "wiring/claim.h"

/* ---- restoring */

enum { LABEL_SIZE = 320 };

static const char *option_label(const lii_option *option, char label[LABEL_SIZE])
{
    if (option->which == LII_OPTION_VARIABLE)
        return option->variable;
    if (option->which < LII_OPTION_TENANT_CONCURRENCY)
        return lii_option_names[option->which];
    snprintf(label, LABEL_SIZE, "%s of @%s", option->which == LII_OPTION_TENANT_RATE ? "rate" : "concurrency",
             option->variable);
    return label;
}

/* A value that the other settings do not allow stays as it is, and must not keep the engine from running. */
static li_status check_change(lii_review *review, const lii_option *option, li_status status, const li_error *why)
{
    char label[LABEL_SIZE];

    if (status != LI_E_VALIDATION && status != LI_E_INVALID && status != LI_E_NOT_FOUND && status != LI_E_TOO_LARGE) {
        lii_error_copy(review->err, why);
        return status;
    }
    lii_log(lii_engine_logger(review->engine), LI_LOG_WARN, "%s: cannot make the setting %s follow the program: %s",
            option->function, option_label(option, label), why->text);
    return LI_OK;
}

static li_status close_option(void *user, const lii_declaration *d)
{
    lii_review *review = user;
    char key[CLAIM_KEY_SIZE];
    option_claim claim;
    lii_option option;
    li_status status;

    if (d->type != LII_WIRING_OPTION || !d->is_kept)
        return LI_OK;
    option = lii_declared_option(d, key);
    status = lii_claim_read(review->engine, &option, &claim, review->err);
    if (status == LI_OK && claim.current == lii_option_checksum(&option))
        status = lii_claim_write(review->engine, &option, &claim, claim.current, review->err);
    if (status == LI_OK)
        lii_program_note_stored(review->program, d->name);
    return status;
}

li_status lii_options_close(lii_review *review)
{
    return lii_program_each(review->program, close_option, review);
}

static li_status restore_value(lii_review *review, const lii_option *option, option_claim *claim)
{
    int64_t value = lii_option_checksum(option);
    li_error why = LI_ERROR_INIT;
    char label[LABEL_SIZE];
    li_status status = lii_claim_write(review->engine, option, claim, value, review->err);

    if (status != LI_OK || claim->current == value)
        return status;
    status = lii_option_write(review->engine, option, &why);
    if (status != LI_OK)
        return check_change(review, option, status, &why);
    lii_log(lii_engine_logger(review->engine), LI_LOG_WARN, "%s: restored the setting %s", option->function,
            option_label(option, label));
    claim->current = value;
    return lii_claim_write(review->engine, option, claim, value, review->err);
}

/* ---- ending */

li_status lii_option_note_end(li_engine *engine, const lii_option *option, li_error *err)
{
    char label[LABEL_SIZE];
    option_claim claim;
    li_status status = lii_claim_read(engine, option, &claim, err);

    lii_log(lii_engine_logger(engine), LI_LOG_WARN, "%s: removed the %s %s, which the program no longer declares",
            option->function, option->which == LII_OPTION_VARIABLE ? "environment variable" : "setting",
            option_label(option, label));
    return status == LI_OK ? lii_claim_write(engine, option, &claim, 0, err) : status;
}

/* A function that is not registered keeps its settings for its waiting jobs. Only its reserved concurrency can end,
 * because outside a job queue that is taken from the others. On a shared store it may be another service's. */
static int may_reset(li_engine *engine, const lii_option *option)
{
    if (lii_function_stage(engine, option->function) != LII_FUNCTION_UNREGISTERED)
        return 1;
    return option->which == LI_OPTION_CONCURRENCY && !li_settings_is_shared(engine);
}

static int is_set_by_long_call(li_engine *engine, const lii_option *option)
{
    lii_baseline baseline;

    lii_baseline_get(engine, option->function, &baseline, NULL);
    return (baseline.set & LII_OPTION_BIT(option->which)) != 0;
}

int lii_option_is_stale(li_engine *engine, const lii_option *option)
{
    option_claim claim;

    if (lii_program_declares(engine, lii_option_name(option)) || !may_reset(engine, option))
        return 0;
    return lii_claim_read(engine, option, &claim, NULL) == LI_OK && claim_holds(&claim) &&
           !is_set_by_long_call(engine, option);
}

/* The claim of a value that somebody has set again as kept is removed. */
static li_status end_option(lii_review *review, const lii_option *option, const option_claim *claim)
{
    const lii_wiring wiring = { option->function, lii_option_name(option), lii_option_name(option), !claim->is_owned };
    li_engine *engine = review->engine;
    li_error why = LI_ERROR_INIT;
    li_status status;

    if (claim_has_ended(claim) && claim->current == claim->previous)
        return lii_claim_remove(engine, option, review->err);
    if (!claim_holds(claim) || !may_reset(engine, option) || !lii_review_ends(review, &wiring))
        return LI_OK;
    if (is_set_by_long_call(engine, option))
        return lii_claim_remove(engine, option, review->err);
    status = lii_option_reset(engine, option, &why);
    return status == LI_OK ? lii_option_note_end(engine, option, review->err)
                           : check_change(review, option, status, &why);
}

/* ---- reconciling */

/* One claim in a review. */
typedef struct claim_review {
    lii_review *review;
    option_claim *claim;
} claim_review;

static li_status restore_option(void *user, const lii_declaration *d)
{
    const claim_review *v = user;
    int is_kept = !v->claim->is_owned || (!claim_holds(v->claim) && !claim_has_ended(v->claim));
    char key[CLAIM_KEY_SIZE];
    lii_option option = lii_declared_option(d, key);

    if (is_kept || lii_review_yields(v->review, d->slot) || !lii_review_has_function(v->review, option.function))
        return LI_OK;
    return restore_value(v->review, &option, v->claim);
}

static li_status restore_claim(void *review, const lii_option *option, option_claim *claim)
{
    claim_review v = { review, claim };

    return lii_program_visit(v.review->program, lii_option_name(option), restore_option, &v);
}

static li_status end_claim(void *review, const lii_option *option, option_claim *claim)
{
    if (lii_review_is_listed(review, lii_option_name(option)))
        return LI_OK;
    return end_option(review, option, claim);
}

/* Limits end first, so that the restored ones fit. */
li_status lii_options_reconcile(lii_review *review)
{
    li_status status = lii_claims_each(review->engine, end_claim, review, review->err);

    return status == LI_OK ? lii_claims_each(review->engine, restore_claim, review, review->err) : status;
}
