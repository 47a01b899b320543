/* swap.c - replaces a set of triggers with another while it holds the registry's lock once (swap.h). */
#include "trigger/change/swap.h"

#include <stdlib.h>

#include "base/log.h"
#include "trigger/schedule/schedule.h"

li_status lii_swap_init(lii_swap *swap, lii_triggers *r, size_t n_added)
{
    *swap = (lii_swap){ .registry = r };
    swap->added = lii_calloc(r->allocator, n_added + 1, sizeof *swap->added);
    if (!swap->added)
        return LI_E_NOMEM;
    return LI_OK;
}

static void abandon(lii_swap *swap)
{
    lii_triggers *r = swap->registry;
    li_trigger *t;
    size_t i;

    pthread_mutex_lock(&r->locked.lock);
    for (i = 0; i < swap->n_linked; i++)
        lii_source_unlink_locked(r, swap->added[i].trigger);
    pthread_mutex_unlock(&r->locked.lock);
    for (i = 0; i < swap->n_added; i++)
        lii_trigger_release(swap->added[i].trigger);
    for (t = swap->removed; t; t = t->next_leaving)
        t->is_leaving = 0;
}

void lii_swap_fini(lii_swap *swap)
{
    if (!swap->is_committed)
        abandon(swap);
    while (swap->is_committed && swap->removed) {
        li_trigger *t = swap->removed;

        swap->removed = t->next_leaving;
        lii_trigger_release(t); /* the registry's reference */
    }
    lii_free(swap->registry->allocator, swap->added);
}

void lii_swap_remove(lii_swap *swap, li_trigger *t)
{
    if (t->is_leaving)
        return;
    t->is_leaving = LII_REMOVED;
    t->next_leaving = swap->removed;
    swap->removed = t;
    swap->n_removed++;
}

void lii_swap_end(lii_swap *swap, li_trigger *t)
{
    lii_swap_remove(swap, t);
    t->is_leaving = LII_ENDED;
}

void lii_swap_add(lii_swap *swap, li_trigger *t, li_trigger *old, int is_enabled)
{
    t->is_enabled = 0;
    swap->added[swap->n_added++] = (lii_swap_item){ t, old, is_enabled };
    if (!old)
        return;
    lii_swap_remove(swap, old);
    old->is_leaving = LII_REPLACED;
    swap->n_replaced++;
}

li_status lii_swap_link_locked(lii_swap *swap)
{
    for (; swap->n_linked < swap->n_added; swap->n_linked++) {
        li_trigger *t = swap->added[swap->n_linked].trigger;

        if (lii_trigger_name_locked(swap->registry, t) != LI_OK)
            return LI_E_NOMEM;
        if (lii_source_link_locked(swap->registry, t) != LI_OK)
            return LI_E_NOMEM;
    }
    return LI_OK;
}

static li_status reserve_locked(const lii_swap *swap)
{
    lii_triggers *r = swap->registry;
    size_t n_scheduled = 0;
    size_t i;

    if (lii_list_reserve_locked(r, swap->n_added) != LI_OK)
        return LI_E_NOMEM;
    if (lii_table_reserve(&r->locked.by_id, swap->n_added) != LI_OK)
        return LI_E_NOMEM;
    for (i = 0; i < swap->n_added; i++) {
        if (!lii_firing_of(swap->added[i].trigger))
            continue;
        n_scheduled++;
        if (lii_firing_reserve_locked(r, swap->added[i].trigger) != LI_OK)
            return LI_E_NOMEM;
    }
    return lii_heap_reserve(&r->locked.due, n_scheduled);
}

static int by_sequence(const void *a, const void *b)
{
    uint64_t first = ((const lii_swap_item *)a)->trigger->sequence;
    uint64_t second = ((const lii_swap_item *)b)->trigger->sequence;

    if (first == second)
        return 0;
    return first < second ? -1 : 1;
}

li_status lii_swap_prepare(lii_swap *swap)
{
    lii_triggers *r = swap->registry;
    li_status status;

    pthread_mutex_lock(&r->locked.lock);
    status = lii_swap_link_locked(swap);
    if (status == LI_OK)
        status = reserve_locked(swap);
    pthread_mutex_unlock(&r->locked.lock);
    if (status == LI_OK)
        qsort(swap->added, swap->n_added, sizeof *swap->added, by_sequence);
    return status;
}

/* ---- the commit */

static void start_schedule_locked(lii_triggers *r, const lii_swap_item *item)
{
    li_trigger *t = item->trigger;
    lii_firing *firing = lii_firing_of(t);

    if (!firing || !item->is_enabled)
        return;
    if (item->old) {
        lii_firing_start_locked(r, t, item->old->is_enabled ? item->old : NULL);
    } else if (t->is_restored) {
        lii_firing_resume_locked(r, t);
    } else {
        firing->is_created = 1;
        lii_firing_start_locked(r, t, NULL);
    }
}

static void show_locked(lii_triggers *r, const lii_swap_item *item)
{
    li_trigger *t = item->trigger;
    const lii_kind_code *code = t->kind->code;

    if (item->old) {
        lii_trigger_copy_life(t, item->old);
        r->locked.list[lii_trigger_place_locked(r, item->old)] = t;
    }
    if (item->old && item->old->kind == t->kind && code && code->inherit)
        code->inherit(t, item->old);
    start_schedule_locked(r, item);
    lii_table_put(&r->locked.by_id, t->id, strlen(t->id), t, NULL);
    t->is_enabled = item->is_enabled;
    t->is_listed = 1;
    if (t->sequence > r->locked.sequence)
        r->locked.sequence = t->sequence;
    lii_triggers_changed_locked(r, t);
}

static void hide_locked(lii_triggers *r, li_trigger *t)
{
    lii_source_unlink_locked(r, t);
    lii_heap_remove(&r->locked.due, &t->due);
    t->is_enabled = 0;
    t->is_listed = 0;
}

static void drop_unlisted_locked(lii_triggers *r)
{
    size_t n = 0;
    size_t i;

    for (i = 0; i < r->locked.count; i++)
        if (r->locked.list[i]->is_listed)
            r->locked.list[n++] = r->locked.list[i];
    r->locked.count = n;
}

/* A trigger that replaces another has its place already. The others are merged into the list from its end, as both are
 * sorted by sequence number. */
static void update_list_locked(const lii_swap *swap)
{
    lii_triggers *r = swap->registry;
    li_trigger **list = r->locked.list;
    size_t i = swap->n_added;
    size_t from, to;

    if (swap->n_removed > swap->n_replaced)
        drop_unlisted_locked(r);
    from = r->locked.count;
    r->locked.count += swap->n_added - swap->n_replaced;
    to = r->locked.count;
    while (i-- > 0) {
        li_trigger *t = swap->added[i].trigger;

        if (swap->added[i].old)
            continue;
        while (from > 0 && list[from - 1]->sequence > t->sequence)
            list[--to] = list[--from];
        list[--to] = t;
    }
}

void lii_swap_commit(lii_swap *swap)
{
    lii_triggers *r = swap->registry;
    li_trigger *t;
    size_t i;

    pthread_mutex_lock(&r->locked.lock);
    for (t = swap->removed; t; t = t->next_leaving)
        lii_table_remove(&r->locked.by_id, t->id, strlen(t->id));
    for (i = 0; i < swap->n_added; i++)
        show_locked(r, &swap->added[i]);
    for (t = swap->removed; t; t = t->next_leaving)
        hide_locked(r, t);
    update_list_locked(swap);
    pthread_mutex_unlock(&r->locked.lock);
    swap->is_committed = 1;
}

li_status lii_swap_apply(lii_swap *swap, const char *why, li_error *err)
{
    li_status status = lii_swap_prepare(swap) == LI_OK ? lii_swap_store(swap, err) : lii_no_memory(err, "a trigger");

    if (status != LI_OK)
        return status;
    lii_swap_commit(swap);
    for (const li_trigger *t = swap->removed; t; t = t->next_leaving)
        if (t->is_leaving == LII_ENDED)
            lii_log(lii_engine_logger(t->engine), LI_LOG_WARN, "%s: removed the trigger %s of %s, %s",
                    lii_trigger_label(t), t->id, t->source_arn, why);
    return LI_OK;
}

/* ---- conflicts */

static int triggers_overlap(const li_trigger *t, const li_trigger *other)
{
    const lii_kind_code *code = t->kind->code;

    return code && code->check && code->check(t, other, NULL) != LI_OK;
}

static int triggers_compete(const li_trigger *t, const li_trigger *other)
{
    if (t->kind != other->kind || other->is_leaving)
        return 0;
    return triggers_overlap(t, other) || (t->kind->same && lii_are_rivals(t, other));
}

void lii_swap_displace_locked(lii_swap *swap, const li_trigger *t,
                              int (*may_end)(const void *user, const li_trigger *other), const void *user)
{
    li_trigger *first = lii_table_get(&swap->registry->locked.by_source, t->source_arn, strlen(t->source_arn));
    uint32_t n_rivals = 0;

    if (!t->kind->same && !(t->kind->code && t->kind->code->check))
        return;
    for (li_trigger *other = first; other; other = other->same.next) {
        if (!triggers_compete(t, other))
            continue;
        if (triggers_overlap(t, other) && may_end(user, other))
            lii_swap_end(swap, other);
        else
            n_rivals++;
    }
    for (li_trigger *other = first; other && t->kind->same && n_rivals >= t->kind->same_max; other = other->same.next) {
        if (!triggers_compete(t, other) || !may_end(user, other))
            continue;
        lii_swap_end(swap, other);
        n_rivals--;
    }
}
