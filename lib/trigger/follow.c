/* follow.c - applies a row of the table "trigger" that another engine has changed. The engine's follower calls it
 * (lib/open.c). Deliveries that are under way finish with the old trigger. */
#include "trigger/trigger.h"

static li_status read_changed(lii_triggers *r, const li_store_change *change, li_trigger **out)
{
    li_status status;

    pthread_mutex_lock(&r->loading);
    r->restorer = pthread_self();
    atomic_store_explicit(&r->is_restoring, 1, memory_order_release);
    status = lii_trigger_read(r->engine, change->key, change->value, out);
    atomic_store_explicit(&r->is_restoring, 0, memory_order_release);
    pthread_mutex_unlock(&r->loading);
    return status;
}

static int is_same_trigger(const li_trigger *a, const li_trigger *b)
{
    if (a->kind != b->kind || a->is_enabled != b->is_enabled || a->declared != b->declared)
        return 0;
    return lii_slice_equal(a->function, b->function) && lii_slice_equal(a->options, b->options);
}

/* t is NULL for a removal. The caller releases t unless it is listed afterwards, and *gone. */
static li_status put_changed_locked(lii_triggers *r, li_slice id, li_trigger *t, li_trigger **gone)
{
    li_trigger *old = lii_table_get(&r->locked.by_id, id.ptr, id.len);
    li_status status;

    if (t && old && old->created_ms == t->created_ms && old->sequence == t->sequence) {
        if (is_same_trigger(old, t))
            return LI_OK;
        status = lii_trigger_replace_locked(r, t, old, t->is_enabled, NULL);
        *gone = status == LI_OK ? old : NULL;
        return status;
    }
    *gone = lii_trigger_unlink_locked(r, id.ptr, id.len);
    if (!t)
        return LI_OK;
    return lii_trigger_link_stored_locked(r, t);
}

li_status lii_trigger_follow(void *engine, const li_store_change *change)
{
    lii_triggers *r = lii_triggers_get(engine);
    li_trigger *t = NULL;
    li_trigger *gone = NULL;
    li_status status = LI_OK;

    if (!r)
        return LI_E_NOMEM;
    pthread_mutex_lock(&r->changing);
    if (!change->is_removal)
        status = read_changed(r, change, &t);
    if (status == LI_OK) {
        pthread_mutex_lock(&r->locked.lock);
        status = put_changed_locked(r, change->key, t, &gone);
        t = t && !t->is_listed ? t : NULL;
        pthread_mutex_unlock(&r->locked.lock);
    }
    pthread_mutex_unlock(&r->changing);
    if (t)
        lii_trigger_release(t);
    if (gone)
        lii_trigger_release(gone);
    return status;
}
