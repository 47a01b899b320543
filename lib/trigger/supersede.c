/* supersede.c - marks the other versions of this run's li_function_on calls as superseded (mark.h).
 *
 * A call cannot do that itself, because the program's next line may declare one of them, and a kill in between would
 * leave it off. So the call only marks its own trigger as current, and sets a timer. That runs once the engine does. Until
 * then, other processes fire both versions.
 *
 * A program may also declare an edit and exit without running, so li_engine_free finishes that. It does nothing for an
 * unchanged program, whose start may have failed between two lines. */
#include "base/log.h"
#include "trigger/swap.h"

enum { NEXT_LINE_MS = 100 }; /* an engine that runs already waits so long for the next declaration */

static int is_rival_version(const li_trigger *other, const li_trigger *t)
{
    if (other == t || other->is_declared || !lii_trigger_is_numbered(other))
        return 0;
    return !other->is_superseded && !other->is_leaving;
}

static li_trigger *first_of_call_locked(const lii_triggers *r, const lii_trigger_call *call)
{
    return lii_table_get(&r->locked.by_call, (const char *)call, sizeof *call);
}

static li_status supersede_later_locked(lii_triggers *r)
{
    uint64_t wait_ms = lii_engine_stage(r->engine) == LII_STAGE_DECLARING ? 0 : NEXT_LINE_MS;

    return lii_timer_set(r->engine, &r->superseding, lii_engine_now_ns(r->engine) + wait_ms * LI_MS_NS);
}

/* A new trigger always gets a mark, because its ID may have that of an earlier trigger. So does a trigger with a rival,
 * which tells the rival's process that this one has started later. */
li_status lii_supersede_locked(lii_swap *swap, const li_trigger *t, const lii_trigger_group *group)
{
    const lii_trigger_call call = { (uintptr_t)group, group->n_calls + 1 };
    int is_edit = !t->is_listed || t->is_superseded;
    int has_rival = 0;

    for (li_trigger *other = first_of_call_locked(swap->registry, &call); other; other = other->versions.next) {
        if (!is_rival_version(other, t))
            continue;
        other->is_successor = 0; /* this call is the newer one */
        has_rival = 1;
    }
    if (is_edit || has_rival || t->call.position != call.position)
        lii_marks_add(&swap->marks, t, call.position, 0);
    if (is_edit && has_rival)
        atomic_store(&swap->registry->has_open_edit, 1);
    return has_rival ? supersede_later_locked(swap->registry) : LI_OK;
}

/* The triggers of a program that has started since are left alone, so that versions cannot fight. The own mark
 * is written again, so that one version stays current even if this engine has missed a change. */
static void mark_remaining_locked(lii_swap *swap)
{
    const lii_triggers *r = swap->registry;

    for (size_t i = 0; i < r->locked.count; i++) {
        const li_trigger *t = r->locked.list[i];
        size_t before = swap->marks.len;

        if (!t->group || !t->is_declared || t->is_superseded)
            continue;
        for (const li_trigger *other = first_of_call_locked(r, &t->call); other; other = other->versions.next)
            if (is_rival_version(other, t) && !other->is_successor)
                lii_marks_add(&swap->marks, other, t->call.position, 1);
        if (swap->marks.len > before)
            lii_marks_add(&swap->marks, t, t->call.position, 0);
    }
}

static li_status supersede_remaining(lii_triggers *r, li_error *err)
{
    li_status status;
    lii_swap swap;

    pthread_mutex_lock(&r->changing);
    status = lii_swap_init(&swap, r, 0);
    pthread_mutex_lock(&r->locked.lock);
    mark_remaining_locked(&swap);
    pthread_mutex_unlock(&r->locked.lock);
    if (status == LI_OK)
        status = lii_swap_prepare(&swap);
    status = status == LI_OK ? lii_swap_store(&swap, err) : lii_no_memory(err, "triggers");
    if (status == LI_OK) {
        lii_swap_commit(&swap);
        atomic_store(&r->has_open_edit, 0);
    }
    lii_swap_fini(&swap);
    pthread_mutex_unlock(&r->changing);
    return status;
}

static li_status supersede_or_warn(lii_triggers *r, const char *retry)
{
    li_error err = LI_ERROR_INIT;
    li_status status = lii_settings_hold(r->engine, &err);

    if (status == LI_OK) {
        status = supersede_remaining(r, &err);
        li_settings_unlock(r->engine);
    }
    if (status != LI_OK)
        lii_log(lii_engine_logger(r->engine), LI_LOG_WARN,
                "cannot turn off the old versions of edited triggers in other processes, and tries again %s: %s", retry,
                err.text[0] ? err.text : li_strerror(status));
    return status;
}

void lii_supersede_run(lii_timer *timer)
{
    lii_triggers *r = timer->user;

    if (supersede_or_warn(r, "in a minute") != LI_OK)
        lii_timer_set(r->engine, timer, lii_engine_now_ns(r->engine) + LI_MINUTE_NS);
}

void lii_supersede_before_free(li_engine *engine)
{
    lii_triggers *r = lii_engine_registry(engine, LII_REGISTRY_TRIGGERS, NULL, NULL);

    if (r && atomic_load(&r->has_open_edit))
        supersede_or_warn(r, "at the next start");
}
