/* trigger.c - triggers added, changed, removed, enabled (TRG-1, 9, 10). */
#include "trigger/change/change.h"

#include "base/crc.h"
#include "base/format/names.h"
#include "trigger/change/swap.h"
#include "trigger/form/by_form.h"
#include "trigger/policy/policy.h"
#include "trigger/schedule/schedule.h"

/* ---- adding */

li_status lii_trigger_check_others_locked(lii_triggers *r, const li_trigger *t, const li_trigger *old, int64_t limit, li_error *err)
{
    const lii_kind_code *code = t->kind->code;
    const li_trigger *other = lii_table_get(&r->locked.by_source, t->source_arn, strlen(t->source_arn));
    uint32_t rivals = 0;

    if (!old && lii_table_get(&r->locked.by_id, t->id, strlen(t->id)))
        return lii_error(err, LI_E_CONFLICT, LI_DETAIL_NONE, t->id, "a trigger with the ID %s already exists", t->id);
    for (; other && (t->kind->same || (code && code->check)); other = other->same.next) {
        li_status status = LI_OK;

        if (other->kind != t->kind || other == old || other->is_leaving)
            continue;
        if (code && code->check)
            status = code->check(t, other, err);
        if (status != LI_OK)
            return status;
        if (t->kind->same && lii_are_rivals(t, other) && ++rivals == t->kind->same_max)
            return lii_error(err, t->kind->same_max == 1 ? LI_E_CONFLICT : LI_E_FULL, LI_DETAIL_TRIGGER_RIVALS, other->id,
                             "%s: at most %u triggers are allowed per %s, and trigger %s already exists",
                             t->kind->label, (unsigned)t->kind->same_max,
                             t->kind->same, other->id);
    }
    if (!old && (int64_t)r->locked.count >= limit)
        return lii_error(err, LI_E_FULL, LI_DETAIL_NONE, "limits.triggers", "too many triggers: limits.triggers is %lld",
                         (long long)limit);
    return LI_OK;
}

static li_status enable_locked(lii_triggers *r, li_trigger *t, int is_enabled)
{
    if (is_enabled && !t->is_enabled && lii_firing_start_locked(r, t, NULL) != LI_OK)
        return LI_E_NOMEM;
    if (!is_enabled)
        lii_heap_remove(&r->locked.due, &t->due);
    t->is_enabled = is_enabled != 0;
    return LI_OK;
}

/* Stores t together with more, which may be NULL, and lists it in place of old, which may be NULL too. The registry gets a reference. */
static li_status install(lii_triggers *r, li_trigger *t, li_trigger *old, int is_enabled, const li_store_change *more, li_error *err)
{
    int64_t limit = 0;
    lii_swap swap;
    li_status status = lii_swap_init(&swap, r, 1) == LI_OK ? LI_OK : lii_no_memory(err, "a trigger");

    li_config_get(r->engine, "limits.triggers", &limit);
    pthread_mutex_lock(&r->locked.lock);
    if (status == LI_OK)
        status = lii_trigger_check_others_locked(r, t, old, limit, err);
    t->sequence = r->locked.sequence + 1;
    if (old)
        lii_trigger_copy_life(t, old);
    pthread_mutex_unlock(&r->locked.lock);
    if (status == LI_OK) {
        atomic_fetch_add_explicit(&t->refs, 1, memory_order_relaxed);
        lii_swap_add(&swap, t, old, is_enabled);
        swap.more = more;
        status = lii_swap_apply(&swap, "", err);
    }
    lii_swap_fini(&swap);
    return status;
}

/* With the statement that lets the service in, or if it is let in already: all or nothing (TRG-194, TRG-212). */
static li_status admit(lii_triggers *r, li_trigger *t, const li_trigger_spec *s, li_error *err)
{
    int has_grant = (s->flags & LI_TRIGGER_BY_FORM) != 0;
    const lii_field *unanswered = has_grant ? lii_form_unanswered(t) : NULL;
    li_permission permission;
    li_store_change change;
    li_status status;
    lii_grant grant;

    if (unanswered)
        return lii_option_wrong(unanswered->name, err, "set it to true to confirm: %s", unanswered->label);
    memset(&grant, 0, sizeof grant);
    grant.is_again = 1;
    has_grant = has_grant && lii_trigger_permission(t, &permission);
    status = has_grant ? lii_grant_begin(&grant, r->engine, t->function, lii_piece(NULL, 0), &permission, err)
                       : lii_trigger_check_permission(t, err);
    if (status != LI_OK)
        return status;
    status = install(r, t, NULL, !s->is_disabled, has_grant && lii_grant_change(&grant, &change) ? &change : NULL, err);
    if (has_grant)
        lii_grant_end(&grant, status == LI_OK, NULL, NULL);
    return status;
}

void lii_trigger_lint(li_trigger *t)
{
    const char *warning = t->kind->code && t->kind->code->lint ? t->kind->code->lint(t) : NULL;

    if (warning)
        lii_trigger_warn(t, warning);
}

/* ---- changing */

void lii_trigger_copy_life(li_trigger *t, const li_trigger *old)
{
    t->sequence = old->sequence;
    t->created_ms = old->created_ms;
    atomic_store(&t->deliveries, atomic_load(&old->deliveries));
    atomic_store(&t->failures, atomic_load(&old->failures));
    atomic_store(&t->last_ms, atomic_load(&old->last_ms));
    atomic_store(&t->last_result, atomic_load(&old->last_result));
}

/* One as s says, in the place of old or, if that is NULL, a new one. *out has a reference of the caller's. */
static li_status have(lii_triggers *r, li_trigger *old, const lii_trigger_kind *kind, const li_trigger_spec *s, uint32_t declared,
                      li_trigger **out, li_error *err)
{
    li_trigger *t;
    li_status status = lii_trigger_make_as(r->engine, kind, s, &t, err);

    if (status != LI_OK)
        return status;
    t->declared = declared;
    t->origin = old ? old->origin : LII_ORIGIN_OTHER;
    status = lii_trigger_check_target(t, err);
    if (status == LI_OK && !old)
        status = admit(r, t, s, err);
    else if (status == LI_OK && (status = lii_trigger_check_permission(t, err)) == LI_OK)
        status = install(r, t, old, !s->is_disabled, NULL, err);
    *out = t;
    if (status != LI_OK)
        lii_trigger_release(t);
    return status;
}

/* Rows store this checksum, so its formula must not change. It leaves out the unique key, which declare.c compares itself. */
uint32_t lii_trigger_declared(const lii_trigger_kind *kind, const li_trigger_spec *s)
{
    return lii_crc32(s->options.ptr, s->options.len) + 3 * lii_crc32(s->function.ptr, s->function.len) +
           5 * lii_crc32(kind->name, strlen(kind->name)) + (s->is_disabled != 0);
}

int lii_trigger_is_as(const li_trigger *t, const lii_trigger_kind *kind, const li_trigger_spec *s)
{
    if (t->kind != kind || t->is_enabled != !s->is_disabled || !lii_slice_equal(t->unique_key, s->unique_key))
        return 0;
    return lii_slice_equal(t->target, s->function) && lii_slice_equal(t->options, s->options);
}

/* Returns a trigger with a reference for the caller. */
static li_status add_unless_stored(lii_triggers *r, const lii_trigger_kind *kind, const li_trigger_spec *s, int is_at_start, li_trigger **t,
                                   li_error *err)
{
    li_status status = LI_OK;

    pthread_mutex_lock(&r->changing);
    *t = is_at_start ? lii_trigger_find_added(r, kind, s) : NULL;
    if (*t) {
        (*t)->is_restored = 0;
        atomic_fetch_add_explicit(&(*t)->refs, 1, memory_order_relaxed);
    } else {
        status = have(r, NULL, kind, s, lii_trigger_declared(kind, s), t, err);
    }
    pthread_mutex_unlock(&r->changing);
    return status;
}

/* A call without an ID, while the program starts, finds the trigger that the same call of an earlier start has added. The settings lock
 * makes processes that start together add one. */
static li_status add_trigger(li_engine *engine, const lii_trigger_kind *kind, const li_trigger_spec *s, li_trigger **t, li_error *err)
{
    char function[LII_FUNCTION_MAX + 1];
    lii_triggers *r = lii_triggers_get(engine);
    li_status status = r ? LI_OK : lii_no_memory(err, "a trigger");
    int is_at_start;

    snprintf(function, sizeof function, "%.*s", (int)s->function.len, s->function.len > 0 ? s->function.ptr : "");
    function[strcspn(function, "@")] = '\0';
    is_at_start = !s->id.ptr && (lii_engine_closings(engine) == 0 || lii_function_is_open(engine, function));
    if (status == LI_OK && is_at_start)
        status = lii_settings_hold(engine, err);
    if (status != LI_OK)
        return status;
    status = add_unless_stored(r, kind, s, is_at_start, t, err);
    if (is_at_start)
        li_settings_unlock(engine);
    return status;
}

li_status li_trigger_add(li_engine *engine, const li_trigger_spec *spec, li_trigger **trigger, li_error *err)
{
    const lii_trigger_kind *kind = NULL;
    li_trigger *t = NULL;
    li_trigger_spec s;
    lii_buf room;
    li_status status;

    lii_settings_catch_up(engine, 1);
    status = lii_trigger_spec_read_new(engine, spec, LI_TRIGGER_BY_FORM, &s, &kind, &room, err);
    if (status != LI_OK)
        return status;
    status = add_trigger(engine, kind, &s, &t, err);
    lii_buf_fini(&room);
    if (status != LI_OK)
        return status;
    if (trigger)
        *trigger = t;
    lii_trigger_lint(t);
    lii_trigger_release(t);
    return LI_OK;
}

li_status li_trigger_update(li_engine *engine, const li_trigger_spec *spec, li_error *err)
{
    li_trigger *t = NULL, *old;
    lii_triggers *r;
    li_trigger_spec s;
    li_status status = lii_trigger_spec_read(engine, spec, &s, 0, err);

    if (status != LI_OK)
        return status;
    r = lii_triggers_get(engine);
    if (!r)
        return lii_no_memory(err, "a trigger");
    lii_settings_catch_up(engine, 1);
    pthread_mutex_lock(&r->changing);
    old = lii_trigger_retain_named(r, s.id);
    if (!old)
        status = lii_trigger_missing(s.id.ptr, s.id.len, err);
    else if (s.kind.ptr && !lii_slice_is(s.kind, old->kind->name))
        status = lii_fail(err, LI_E_INVALID, LI_DETAIL_TRIGGER_KIND, s.kind.ptr, s.kind.len,
                          "trigger %s is of kind %s, and its kind cannot be changed", old->id, old->kind->name);
    else if (s.function.ptr)
        status = lii_trigger_check_named(engine, old->kind, s.function, err);
    if (status == LI_OK) {
        s.id = lii_slice(old->id, LI_Z);
        s.function = s.function.ptr ? s.function : old->target;
        s.options = s.options.ptr ? s.options : old->options;
        s.unique_key = s.unique_key.ptr ? s.unique_key : old->unique_key;
        s.is_disabled = !old->is_enabled;    /* nobody else changes it now */
        status = have(r, old, old->kind, &s, old->declared, &t, err);
    }
    pthread_mutex_unlock(&r->changing);
    if (status == LI_OK) {
        lii_trigger_lint(t);
        lii_trigger_release(t);
    }
    if (old)
        lii_trigger_release(old);
    return status;
}

/* ---- removing, enabling */

li_status li_trigger_remove(li_engine *engine, const char *id, size_t id_len, li_error *err)
{
    size_t len = lii_len(id, id_len);
    lii_triggers *r;
    li_trigger *t;
    li_status status = lii_triggers_open(engine, &r, err);

    if (status != LI_OK)
        return status;
    lii_settings_catch_up(engine, 1);
    pthread_mutex_lock(&r->changing);
    t = lii_trigger_retain_named(r, lii_slice(id, len));
    status = t ? lii_trigger_unstore(t, err) : lii_trigger_missing(id, len, err);
    if (status == LI_OK) {
        pthread_mutex_lock(&r->locked.lock);
        lii_trigger_unlink_locked(r, t->id, strlen(t->id));
        pthread_mutex_unlock(&r->locked.lock);
        lii_program_withdraw(engine, lii_trigger_wiring(t).name);
        lii_trigger_release(t);          /* the registry's */
    }
    pthread_mutex_unlock(&r->changing);
    if (t)
        lii_trigger_release(t);
    return status;
}

li_status li_trigger_set_enabled(li_engine *engine, const char *id, size_t id_len, int32_t is_enabled, li_error *err)
{
    size_t len = lii_len(id, id_len);
    lii_triggers *r;
    li_trigger *t;
    li_status status = lii_triggers_open(engine, &r, err);

    if (status != LI_OK)
        return status;
    lii_settings_catch_up(engine, 1);
    pthread_mutex_lock(&r->changing);
    t = lii_trigger_retain_named(r, lii_slice(id, len));
    status = t ? lii_trigger_store(t, is_enabled, err) : lii_trigger_missing(id, len, err);
    if (status == LI_OK) {
        pthread_mutex_lock(&r->locked.lock);
        if (enable_locked(r, t, is_enabled) != LI_OK)
            status = lii_no_memory(err, "a trigger");
        pthread_mutex_unlock(&r->locked.lock);
        if (status != LI_OK)
            lii_trigger_store(t, !is_enabled, NULL);
    }
    pthread_mutex_unlock(&r->changing);
    if (t)
        lii_trigger_release(t);
    return status;
}
