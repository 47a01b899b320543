/* replace.c - replaces all triggers of one source with others in one step, for a bucket's notification configuration (TRG-32). */
#include "trigger/change/swap.h"

/* The caller holds `changing`, so the chain cannot change. */
static void remove_old(lii_swap *swap, const lii_trigger_kind *kind, const char *source_arn)
{
    li_trigger *t = lii_table_get(&swap->registry->locked.by_source, source_arn, strlen(source_arn));

    for (; t; t = t->same.next)
        if (t->kind == kind)
            lii_swap_remove(swap, t);
}

/* The new trigger is checked against the new ones before it. */
static li_status add_one(lii_swap *swap, const lii_trigger_kind *kind, const li_trigger_spec *spec, li_error *err)
{
    lii_triggers *r = swap->registry;
    li_status status = lii_trigger_check_named(r->engine, kind, spec->function, err);
    li_trigger *t;
    size_t i;

    if (status == LI_OK)
        status = lii_trigger_make(r->engine, kind, spec->function, spec->options, spec->id, &t, err);
    if (status != LI_OK)
        return status;
    t->sequence = r->locked.sequence + swap->n_added + 1;
    lii_swap_add(swap, t, NULL, 1);
    status = lii_trigger_check_target(t, err);
    if (status == LI_OK)
        status = lii_trigger_check_permission(t, err);
    for (i = 0; status == LI_OK && i + 1 < swap->n_added; i++)
        status = kind->code->check(t, swap->added[i].trigger, err);
    return status;
}

static li_status replace_all(lii_swap *swap, const lii_trigger_kind *kind, const li_trigger_spec *specs, size_t n, li_error *err)
{
    lii_triggers *r = swap->registry;
    li_status status = LI_OK;
    int64_t limit = 0;
    size_t i;

    for (i = 0; status == LI_OK && i < n; i++)
        status = add_one(swap, kind, &specs[i], err);
    if (status != LI_OK)
        return status;
    li_config_get(r->engine, "limits.triggers", &limit);
    if (r->locked.count - swap->n_removed + n > (uint64_t)limit)
        return lii_error(err, LI_E_FULL, LI_DETAIL_NONE, "limits.triggers", "too many triggers: limits.triggers is %lld",
                         (long long)limit);
    return lii_swap_apply(swap, "", err);
}

li_status lii_triggers_put(li_engine *engine, const lii_trigger_kind *kind, const char *source_arn, const li_trigger_spec *specs,
                           size_t n, li_error *err)
{
    lii_triggers *r = lii_triggers_get(engine);
    li_status status;
    lii_swap swap;

    if (!r)
        return lii_no_memory(err, "triggers");
    pthread_mutex_lock(&r->changing);
    if (lii_swap_init(&swap, r, n) == LI_OK) {
        remove_old(&swap, kind, source_arn);
        status = replace_all(&swap, kind, specs, n, err);
    } else {
        status = lii_no_memory(err, "triggers");
    }
    lii_swap_fini(&swap);
    pthread_mutex_unlock(&r->changing);
    return status;
}
