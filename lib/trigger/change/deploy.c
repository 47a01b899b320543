/* deploy.c - li_private_triggers_deploy: makes the triggers of a template those of the engine, with one write to the
 * store and one swap. */
#include "base/private.h"
#include "trigger/change/swap.h"

typedef struct trigger_deployment {
    const li_private_routing *routing;
    lii_swap swap;
    lii_table kept;    /* the triggers that stay as they are, by ID */
    li_trigger **made; /* for each spec, its new trigger or NULL */
    int is_refused;
} trigger_deployment;

/* Returns LI_E_NOMEM, or else LI_OK, so that the other specs are checked as well. */
static li_status refuse_spec(trigger_deployment *d, size_t index, li_status status, const li_error *err)
{
    if (status == LI_E_NOMEM)
        return status;
    if (d->routing->refuse(d->routing->user, index, err))
        d->is_refused = 1;
    return LI_OK;
}

static li_status make_checked(li_engine *engine, const lii_trigger_kind *kind, const li_trigger_spec *spec,
                              li_trigger **out, li_error *err)
{
    li_trigger *t;
    li_status status = lii_trigger_make_as(engine, kind, spec, &t, err);

    if (status != LI_OK)
        return status;
    t->declared = lii_trigger_declared(kind, spec);
    status = lii_trigger_check_target(t, err);
    if (status == LI_OK)
        status = lii_trigger_check_permission(t, err);
    if (status == LI_OK)
        *out = t;
    else
        lii_trigger_release(t);
    return status;
}

static li_status make_or_keep(trigger_deployment *d, size_t index)
{
    lii_triggers *r = d->swap.registry;
    const lii_trigger_kind *kind;
    li_error err = LI_ERROR_INIT;
    li_trigger_spec spec;
    li_trigger *old;
    lii_buf room;
    li_status status = lii_trigger_spec_read_new(r->engine, &d->routing->specs[index], 0, &spec, &kind, &room, &err);

    if (status != LI_OK)
        return refuse_spec(d, index, status, &err);
    old = lii_trigger_find(r, spec.id);
    if (old && lii_trigger_is_as(old, kind, &spec))
        status = lii_table_put(&d->kept, old->id, strlen(old->id), old, NULL);
    else
        status = make_checked(r->engine, kind, &spec, &d->made[index], &err);
    if (old && d->made[index])
        lii_swap_remove(&d->swap, old);
    lii_buf_fini(&room);
    if (status != LI_OK)
        return refuse_spec(d, index, status, &err);
    return LI_OK;
}

/* The list cannot change, because the caller holds `changing`. */
static void remove_others(trigger_deployment *d)
{
    const lii_triggers *r = d->swap.registry;
    size_t i;

    for (i = 0; i < r->locked.count; i++) {
        li_trigger *t = r->locked.list[i];

        if (!lii_table_get(&d->kept, t->id, strlen(t->id)) && d->routing->is_owned(d->routing->user, t->id))
            lii_swap_remove(&d->swap, t);
    }
}

/* A new trigger must get along with those that stay, and with the new ones before it. */
static li_status add_made(trigger_deployment *d, size_t index, int64_t limit)
{
    lii_swap *swap = &d->swap;
    lii_triggers *r = swap->registry;
    li_trigger *t = d->made[index];
    li_trigger *old = lii_trigger_find(r, lii_slice(t->id, LI_Z));
    int64_t n_pending = (int64_t)swap->n_added - (int64_t)swap->n_removed;
    li_error err = LI_ERROR_INIT;
    li_status status;

    pthread_mutex_lock(&r->locked.lock);
    status = lii_trigger_check_others_locked(r, t, old, limit - n_pending, &err);
    if (status == LI_OK) {
        t->sequence = r->locked.sequence + swap->n_added + 1;
        if (old)
            lii_trigger_copy_life(t, old);
        d->made[index] = NULL;
        lii_swap_add(swap, t, old, !d->routing->specs[index].is_disabled);
        status = lii_swap_link_locked(swap);
    }
    pthread_mutex_unlock(&r->locked.lock);
    if (status != LI_OK)
        return refuse_spec(d, index, status, &err);
    return LI_OK;
}

static li_status plan_swap(trigger_deployment *d)
{
    size_t n = d->routing->n_specs;
    li_status status = LI_OK;
    int64_t limit = 0;
    size_t i;

    li_config_get(d->swap.registry->engine, "limits.triggers", &limit);
    for (i = 0; i < n && status == LI_OK; i++)
        status = make_or_keep(d, i);
    if (status == LI_OK)
        remove_others(d);
    for (i = 0; i < n && status == LI_OK; i++)
        if (d->made[i])
            status = add_made(d, i, limit);
    if (status == LI_OK)
        status = lii_swap_prepare(&d->swap);
    return status;
}

static li_status run_swap(trigger_deployment *d, li_error *err)
{
    li_status status;
    size_t i;

    if (plan_swap(d) != LI_OK)
        return lii_no_memory(err, "triggers");
    if (d->is_refused)
        return lii_error(err, LI_E_VALIDATION, LI_DETAIL_NONE, NULL, "a trigger was refused, so none was changed");
    if (d->routing->is_check_only)
        return LI_OK;
    status = lii_swap_store(&d->swap, err);
    if (status != LI_OK)
        return status;
    lii_swap_commit(&d->swap);
    for (i = 0; i < d->swap.n_added; i++)
        lii_trigger_lint(d->swap.added[i].trigger);
    return LI_OK;
}

li_status li_private_triggers_deploy(li_engine *engine, const li_private_routing *routing, li_error *err)
{
    trigger_deployment d = { .routing = routing };
    lii_triggers *r;
    li_status status = lii_triggers_open(engine, &r, err);
    size_t i;

    if (status != LI_OK)
        return status;
    lii_table_init(&d.kept, r->allocator);
    d.made = lii_calloc(r->allocator, routing->n_specs + 1, sizeof(li_trigger *));
    pthread_mutex_lock(&r->changing);
    if (lii_swap_init(&d.swap, r, routing->n_specs) == LI_OK && d.made)
        status = run_swap(&d, err);
    else
        status = lii_no_memory(err, "triggers");
    lii_swap_fini(&d.swap);
    pthread_mutex_unlock(&r->changing);
    for (i = 0; d.made && i < routing->n_specs; i++)
        if (d.made[i])
            lii_trigger_release(d.made[i]);
    lii_free(r->allocator, d.made);
    lii_table_fini(&d.kept);
    return status;
}
