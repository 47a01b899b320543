/* reconcile.c - ends the declared triggers that no program declares any more, and restores those of this process
 * (program/program.h). wiring/reconcile.c calls it under the settings lock. */
#include "base/log.h"
#include "trigger/change/declare.h"
#include "trigger/change/swap.h"
#include "trigger/schedule/schedule.h"

/* The state of one call. Its caller holds `changing`. */
typedef struct trigger_review {
    lii_review *review;
    lii_triggers *registry;
    lii_rows rows;
    lii_swap swap;
} trigger_review;

/* ---- functions that have closed */

/* Returns the trigger of a put that is still stored as kept, unless somebody has replaced it. */
static li_trigger *find_pending(lii_triggers *r, const lii_declaration *d)
{
    li_trigger *t = d->type == LII_WIRING_TRIGGER && d->is_kept ? lii_trigger_find(r, d->key) : NULL;

    return t && t->origin == LII_ORIGIN_PENDING && lii_trigger_content(t) == d->checksum ? t : NULL;
}

static li_status add_pending_row(void *user, const lii_declaration *d)
{
    trigger_review *v = user;
    const li_trigger *t = find_pending(v->registry, d);

    if (t)
        lii_trigger_write_row(t, t->is_enabled, LII_ORIGIN_DECLARED, lii_rows_add(&v->rows, LII_TRIGGER_TABLE, d->key));
    return LI_OK;
}

static li_status note_pending_stored(void *registry, const lii_declaration *d)
{
    lii_triggers *r = registry;
    li_trigger *t = find_pending(r, d);

    pthread_mutex_lock(&r->locked.lock);
    if (t)
        t->origin = LII_ORIGIN_DECLARED;
    pthread_mutex_unlock(&r->locked.lock);
    if (d->type == LII_WIRING_TRIGGER)
        lii_program_note_stored(r->program, d->name);
    return LI_OK;
}

li_status lii_triggers_close(lii_review *review)
{
    trigger_review v = { .review = review };
    li_status status = lii_triggers_open(review->engine, &v.registry, review->err);

    if (status != LI_OK)
        return status;
    lii_rows_init(&v.rows, review->engine);
    pthread_mutex_lock(&v.registry->changing);
    status = lii_program_each(review->program, add_pending_row, &v);
    if (status == LI_OK)
        status = lii_rows_write(&v.rows, review->err);
    if (status == LI_OK)
        status = lii_program_each(review->program, note_pending_stored, v.registry);
    pthread_mutex_unlock(&v.registry->changing);
    lii_rows_fini(&v.rows);
    return status;
}

/* ---- ending */

static void choose_ended(trigger_review *v)
{
    for (size_t i = 0; i < v->registry->locked.count; i++) {
        li_trigger *t = v->registry->locked.list[i];
        lii_wiring wiring;

        if (t->origin <= LII_ORIGIN_PENDING)
            continue;
        wiring = lii_trigger_wiring(t);
        if (!lii_review_ends(v->review, &wiring))
            continue;
        if (t->origin != LII_ORIGIN_GUESSED)
            lii_swap_end(&v->swap, t);
        else
            lii_log(lii_engine_logger(t->engine), LI_LOG_WARN,
                    "%s: the undeclared trigger %s stays, because its origin is unknown; li_trigger_remove removes it",
                    lii_trigger_label(t), t->id);
    }
}

/* A program that has lost its last `on` call no longer adds most kinds, so it cannot load their triggers. */
static li_status end_unread_row(trigger_review *v, const li_store_change *stored)
{
    lii_json_value row = lii_row_object(stored->value);
    lii_origin origin = lii_trigger_row_origin(row);
    char function[LII_FUNCTION_MAX + 1] = "";
    uint64_t name = lii_trigger_row_name(stored->key.ptr, row);
    uint64_t slot = lii_row_u64(row, "slot");
    const lii_wiring wiring = { function, name, slot ? slot : name, origin == LII_ORIGIN_NAMED };
    li_status status;
    lii_rows rows;

    lii_json_text(lii_json_get(row, "function", LI_Z), function, sizeof function - 1);
    if (origin <= LII_ORIGIN_PENDING || !lii_review_ends(v->review, &wiring))
        return LI_OK;
    lii_rows_init(&rows, v->review->engine);
    lii_trigger_end_row(&rows, stored->key, stored->value);
    status = lii_rows_write(&rows, v->review->err);
    lii_rows_fini(&rows);
    if (status == LI_OK)
        lii_log(lii_engine_logger(v->review->engine), LI_LOG_WARN,
                "%s: removed the trigger %s, which the program no longer declares", function, stored->key.ptr);
    return status;
}

static li_status end_unread(trigger_review *v)
{
    li_status status = LI_OK;
    lii_rows stored;

    lii_rows_init(&stored, v->review->engine);
    if (atomic_load(&v->registry->has_unread))
        status = lii_rows_read(&stored, LII_TRIGGER_TABLE, v->review->err);
    for (size_t i = 0; status == LI_OK && i < stored.n; i++)
        if (!lii_trigger_find(v->registry, stored.all[i].key))
            status = end_unread_row(v, &stored.all[i]);
    lii_rows_fini(&stored);
    return status;
}

/* ---- restoring */

static int gives_way_in_review(const void *review, const li_trigger *other)
{
    if (!lii_trigger_is_declaration(other) || lii_trigger_is_own(other))
        return 0;
    return !lii_review_yields(review, lii_trigger_wiring(other).slot);
}

/* Takes t. If a kept trigger or a newer program's conflicts with it, nothing changes. */
static void add_unless_refused(trigger_review *v, li_trigger *t, li_trigger *old, int is_enabled)
{
    lii_triggers *r = v->registry;
    li_trigger *last_removed = v->swap.removed;
    li_status status;

    pthread_mutex_lock(&r->locked.lock);
    lii_swap_displace_locked(&v->swap, t, gives_way_in_review, v->review);
    status = lii_trigger_check_others_locked(r, t, old, INT64_MAX, NULL);
    if (old)
        lii_trigger_copy_life(t, old);
    pthread_mutex_unlock(&r->locked.lock);
    if (status == LI_OK && (t->is_direct || lii_review_has_function(v->review, t->function.ptr))) {
        lii_swap_add(&v->swap, t, old, is_enabled);
        return;
    }
    for (; v->swap.removed != last_removed; v->swap.n_removed--) {
        v->swap.removed->is_leaving = 0;
        v->swap.removed = v->swap.removed->next_leaving;
    }
    lii_trigger_release(t);
}

/* A trigger that has neither a row nor an ended one was removed, and stays so until the next start. Only a put can have
 * been replaced under its ID. Its schedule then counts from now, as after an edit. */
static li_status restore_trigger(void *user, const lii_declaration *d)
{
    trigger_review *v = user;
    li_trigger *old = d->type == LII_WIRING_TRIGGER ? lii_trigger_find(v->registry, d->key) : NULL;
    li_trigger *t = NULL;
    li_status status = LI_OK;
    int is_enabled;

    if (d->type != LII_WIRING_TRIGGER || lii_review_yields(v->review, d->slot))
        return LI_OK;
    if (old && (d->name != d->slot || old->origin != LII_ORIGIN_DECLARED || lii_trigger_content(old) == d->checksum))
        return LI_OK;
    if (!old)
        status = lii_trigger_read_ended(v->review->engine, d->key, &t, v->review->err);
    if (!old && !t)
        return status;
    is_enabled = old ? old->is_enabled : t->is_enabled;
    if (t && lii_trigger_content(t) != d->checksum) {
        lii_trigger_release(t);
        t = NULL;
    }
    if (!t) {
        status = lii_trigger_read(v->review->engine, d->key, d->value, &t);
        if (status != LI_OK)
            return status;
        t->is_restored = 0;
        t->stored_ms = li_engine_now_ms(v->review->engine);
    }
    add_unless_refused(v, t, old, is_enabled);
    return LI_OK;
}

/* ---- all of it */

/* From now on the store decides which subscriptions of its slot fire, unless the old ones could not end. */
static void unskip_slot_of(const li_trigger *t)
{
    if (t->origin == LII_ORIGIN_NUMBERED && lii_function_stage(t->engine, t->function.ptr) != LII_FUNCTION_FAILED)
        lii_program_unskip(t->program, lii_trigger_wiring(t).slot);
}

static li_status resume_triggers(trigger_review *v)
{
    lii_triggers *r = v->registry;
    li_status status = LI_OK;

    for (size_t i = 0; i < v->swap.n_added; i++)
        lii_log(lii_engine_logger(r->engine), LI_LOG_WARN, "%s: restored the trigger %s",
                lii_trigger_label(v->swap.added[i].trigger), v->swap.added[i].trigger->id);
    for (size_t i = 0; i < r->locked.count && atomic_load(&r->program->has_outdated); i++)
        unskip_slot_of(r->locked.list[i]);
    pthread_mutex_lock(&r->locked.lock);
    for (size_t i = 0; status == LI_OK && i < r->locked.count; i++)
        status = lii_firing_unpark_locked(r, r->locked.list[i]);
    pthread_mutex_unlock(&r->locked.lock);
    return status;
}

static li_status review_triggers(trigger_review *v)
{
    lii_review *review = v->review;
    li_status status = end_unread(v);

    choose_ended(v);
    if (status == LI_OK && !review->removed)
        status = lii_program_each(review->program, restore_trigger, v);
    if (status == LI_OK)
        status = lii_swap_apply(&v->swap, "which the program no longer declares", review->err);
    if (status != LI_OK || review->removed)
        return status;
    status = resume_triggers(v);
    return status == LI_OK ? lii_triggers_delete_ended(v->registry, review) : status;
}

li_status lii_triggers_reconcile(lii_review *review)
{
    trigger_review v = { .review = review };
    li_status status = lii_triggers_open(review->engine, &v.registry, review->err);

    if (status != LI_OK)
        return status;
    pthread_mutex_lock(&v.registry->changing);
    status = lii_swap_init(&v.swap, v.registry, lii_program_count(review->program));
    if (status == LI_OK)
        status = review_triggers(&v);
    lii_swap_fini(&v.swap);
    pthread_mutex_unlock(&v.registry->changing);
    return status;
}
