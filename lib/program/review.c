/* review.c - decides whether a stored trigger, mapping or setting ends (program.h). */
#include "program/program.h"

int lii_review_yields(const lii_review *review, uint64_t slot)
{
    return lii_map_get(&review->others, slot) > review->program->rank;
}

int lii_review_is_listed(const lii_review *review, uint64_t name)
{
    return lii_program_declares(review->engine, name) || lii_map_get(&review->others, name) != 0;
}

int lii_review_has_function(const lii_review *review, const char *function)
{
    li_function_info info = { .size = sizeof info };

    return lii_function_describe(review->engine, function, LI_Z, NULL, 0, &info, NULL) == LI_OK;
}

static int is_of_function(const char *name, const char *function)
{
    size_t len = strlen(function);

    return strcspn(name, ":") == len && memcmp(name, function, len) == 0;
}

/* On a shared store, a function that this process has not registered may be another service's. */
int lii_review_ends(const lii_review *review, const lii_wiring *w)
{
    lii_stage stage = lii_function_stage(review->engine, w->function);

    if (review->removed)
        return !w->is_older && is_of_function(w->function, review->removed);
    if (stage == LII_FUNCTION_FAILED)
        return 0;
    if (lii_program_declares(review->engine, w->name)) /* the call has stored it beside the newer program's version */
        return lii_review_yields(review, w->slot) &&
               lii_map_get(&review->others, w->name) < lii_map_get(&review->others, w->slot);
    if (lii_program_declares(review->engine, w->slot) && !lii_review_yields(review, w->slot))
        return 1;
    if (lii_review_is_listed(review, w->slot) || (w->is_older && !review->is_prune))
        return 0;
    if (stage == LII_FUNCTION_UNREGISTERED)
        return review->is_prune && !li_settings_is_shared(review->engine);
    return stage == LII_FUNCTION_CLOSED;
}
