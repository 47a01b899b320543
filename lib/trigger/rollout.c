/* rollout.c - decides what fires in this process when another one adds to or removes the triggers that this run has
 * declared. follow.c and declare.c call it under `changing`.
 *
 * The store has the wiring of the version that started last, and that version may be about to end. So a trigger that a
 * conflicting declaration has displaced goes on firing here, in place of its rivals. Nothing is written back, and so
 * versions cannot fight. Any other removal takes effect, and the source's newer triggers are then no longer dormant. */
#include "base/log.h"
#include "trigger/firing.h"
#include "trigger/swap.h"

static li_trigger *first_of_source(const lii_triggers *r, const li_trigger *t)
{
    return lii_table_get(&r->locked.by_source, t->source_arn, strlen(t->source_arn));
}

static int is_contested(const lii_triggers *r, const li_trigger *t)
{
    return lii_table_get(&r->locked.contested.table, t->source_arn, strlen(t->source_arn)) != NULL;
}

static int is_own_trigger(const li_trigger *t)
{
    return t->is_declared && lii_trigger_is_numbered(t);
}

static int is_new_declaration(const li_trigger *t)
{
    return !t->is_listed && t->origin == LII_ORIGIN_NUMBERED;
}

/* A schedule fires once for all processes, so only the stored one may. A rival with a declared ID fires here anyway. */
static int stays_displaced(const lii_triggers *r, const li_trigger *old)
{
    int has_rival = 0;

    for (const li_trigger *t = first_of_source(r, old); t; t = t->same.next) {
        if (!is_new_declaration(t) || !lii_triggers_conflict(t, old))
            continue;
        if (t->is_declared)
            return 0;
        has_rival = 1;
    }
    return has_rival && !lii_firing_of(old);
}

/* Whether a declaration is the reason why old leaves, as opposed to an operator's change or a prune. */
static int leaves_for_declaration(const lii_triggers *r, const li_trigger *old)
{
    for (const li_trigger *t = first_of_source(r, old); t; t = t->same.next)
        if (is_new_declaration(t) && t->declared != old->declared && lii_triggers_conflict(t, old))
            return 1;
    return 0;
}

static int is_stored_again(const lii_triggers *r, const li_trigger *old)
{
    for (const li_trigger *t = first_of_source(r, old); t; t = t->same.next)
        if (!t->is_listed && t->declared == old->declared && strcmp(t->id, old->id) == 0)
            return 1;
    return 0;
}

static void log_lost_trigger(const li_trigger *t, const char *consequence)
{
    lii_log(lii_engine_logger(t->engine), LI_LOG_WARN,
            "%s: another process has replaced or removed the declared trigger %s of %s; %s", lii_trigger_label(t),
            t->id, t->source_arn, consequence);
}

static void give_way(const lii_triggers *r, const li_trigger *old)
{
    log_lost_trigger(old, "this process follows that change");
    for (li_trigger *t = first_of_source(r, old); t; t = t->same.next)
        if (t->sequence > old->sequence)
            t->is_successor = 1;
}

static li_status note_contested(const lii_swap *swap)
{
    lii_triggers *r = swap->registry;

    for (const li_trigger *t = swap->removed; t; t = t->next_leaving) {
        if (!is_own_trigger(t) || is_stored_again(r, t))
            continue;
        if (!lii_intern_text(&r->locked.contested, t->source_arn, strlen(t->source_arn)))
            return LI_E_NOMEM;
    }
    return LI_OK;
}

static void keep_displaced(lii_swap *swap, const lii_table *rows)
{
    for (li_trigger **link = &swap->removed; *link;) {
        li_trigger *t = *link;
        const li_store_change *row = lii_table_get(rows, t->id, strlen(t->id));

        if (!is_own_trigger(t) || !row->is_removal || !stays_displaced(swap->registry, t)) {
            link = &t->next_leaving;
            continue;
        }
        *link = t->next_leaving;
        swap->n_removed--;
        t->is_leaving = 0;
        t->is_displaced = 1;
        log_lost_trigger(t, "it still fires in this process; prune after the rollout");
    }
}

/* An operator sees only the stored rival, so a change of that one ends the displaced triggers behind it. */
static void end_displaced(lii_swap *swap)
{
    for (const li_trigger *old = swap->removed; old; old = old->next_leaving) {
        if (!old->is_shadowed || leaves_for_declaration(swap->registry, old))
            continue;
        for (li_trigger *t = first_of_source(swap->registry, old); t; t = t->same.next)
            if (t->is_displaced && lii_triggers_conflict(t, old))
                lii_swap_remove(swap, t);
    }
}

static int has_displaced_rival(const lii_triggers *r, const li_trigger *stored)
{
    for (const li_trigger *t = first_of_source(r, stored); t; t = t->same.next)
        if (t->is_displaced && !t->is_leaving && lii_triggers_conflict(t, stored))
            return 1;
    return 0;
}

static void choose_firing(const lii_swap *swap)
{
    const lii_triggers *r = swap->registry;

    for (const li_trigger *old = swap->removed; old; old = old->next_leaving) {
        if (is_own_trigger(old) && !is_stored_again(r, old))
            give_way(r, old);
        for (li_trigger *t = first_of_source(r, old); t && old->is_displaced; t = t->same.next)
            if (t->is_shadowed && !t->is_leaving)
                t->is_shadowed = has_displaced_rival(r, t);
    }
    for (size_t i = 0; i < swap->n_added; i++) {
        li_trigger *t = swap->added[i].trigger;
        const li_trigger *old = swap->added[i].old;

        if (!old || old->declared != t->declared)
            t->is_successor = 1;
        if (!is_contested(r, t))
            continue;
        t->is_successor = 1;
        t->is_shadowed = has_displaced_rival(r, t);
    }
}

li_status lii_rollout_follow(lii_swap *swap, const lii_table *rows)
{
    li_status status;

    pthread_mutex_lock(&swap->registry->locked.lock);
    status = note_contested(swap);
    if (status == LI_OK) {
        keep_displaced(swap, rows);
        end_displaced(swap);
        choose_firing(swap);
    }
    pthread_mutex_unlock(&swap->registry->locked.lock);
    return status;
}

static int repeats_own_trigger(const li_trigger *t, li_trigger *const *list, size_t n)
{
    if (t->is_declared || !lii_trigger_is_numbered(t) || !t->group->is_declared)
        return 0;
    for (size_t i = 0; i < n; i++)
        if (list[i] && list[i]->group == t->group && is_own_trigger(list[i]))
            return 1;
    return 0;
}

size_t lii_rollout_prefer_own_locked(li_trigger **list, size_t n)
{
    size_t n_left = 0;

    for (size_t i = 0; i < n; i++) {
        li_trigger *t = list[i];
        int is_repeat = repeats_own_trigger(t, list, n);

        list[i] = NULL;
        if (is_repeat)
            lii_trigger_release(t); /* the registry has another reference */
        else
            list[n_left++] = t;
    }
    return n_left;
}

static li_status restore_displaced(lii_triggers *r, li_trigger *displaced, li_error *err)
{
    li_status status;

    for (const li_trigger *t = first_of_source(r, displaced); t; t = t->same.next)
        if (t->is_shadowed && lii_triggers_conflict(t, displaced))
            return LI_OK;
    status = lii_trigger_store_with(displaced, displaced->is_enabled, NULL, err);
    pthread_mutex_lock(&r->locked.lock);
    displaced->is_displaced = status != LI_OK;
    pthread_mutex_unlock(&r->locked.lock);
    return status;
}

li_status lii_rollout_restore(const lii_swap *swap, li_error *err)
{
    li_status status = LI_OK;

    for (const li_trigger *old = swap->removed; old; old = old->next_leaving) {
        if (!old->is_shadowed)
            continue;
        for (li_trigger *t = first_of_source(swap->registry, old); t && status == LI_OK; t = t->same.next)
            if (t->is_displaced)
                status = restore_displaced(swap->registry, t, err);
    }
    return status;
}
