/* registry.c - the triggers of an engine, by ID, by source and in order of creation. */
#include <stdio.h>
#include <stdlib.h>

#include "base/format/names.h"
#include "trigger/registry/registry.h"

/* NAME or NAME:QUALIFIER, kept for journal lines. */
li_status lii_trigger_name_locked(lii_triggers *r, li_trigger *t)
{
    li_slice none = { NULL, 0 };
    char text[LII_FUNCTION_MAX + 2];
    lii_name name;
    int n;

    memset(&name, 0, sizeof name);
    if (lii_name_parse(t->function.ptr, t->function.len, none, &name, NULL) != LI_OK)
        name.function = t->function;
    n = snprintf(text, sizeof text, "%.*s%s%.*s", (int)name.function.len, name.function.ptr,
                 name.qualifier.len > 0 ? ":" : "", (int)name.qualifier.len,
                 name.qualifier.len > 0 ? name.qualifier.ptr : "");
    t->journal_name = lii_intern_text(&r->locked.names, text, (size_t)n);
    return t->journal_name ? LI_OK : LI_E_NOMEM;
}

static int by_creation(const void *a, const void *b)
{
    const li_trigger *x = *(li_trigger *const *)a, *y = *(li_trigger *const *)b;

    return (x->sequence > y->sequence) - (x->sequence < y->sequence);
}

void lii_triggers_sort(li_trigger **list, size_t n)
{
    if (n > 1)
        qsort(list, n, sizeof(li_trigger *), by_creation);
}

li_status lii_list_reserve_locked(lii_triggers *r, size_t more)
{
    li_trigger **list = lii_grow(r->allocator, r->locked.list, &r->locked.cap, r->locked.count + more, sizeof(li_trigger *));

    if (!list)
        return LI_E_NOMEM;
    r->locked.list = list;
    return LI_OK;
}

/* The place in the list, which is in order of sequence. */
size_t lii_trigger_place_locked(const lii_triggers *r, const li_trigger *t)
{
    size_t low = 0, high = r->locked.count;

    while (low < high) {
        size_t middle = (low + high) / 2;

        if (r->locked.list[middle]->sequence < t->sequence)
            low = middle + 1;
        else
            high = middle;
    }
    while (low + 1 < r->locked.count && r->locked.list[low] != t && r->locked.list[low + 1]->sequence == t->sequence)
        low++;                   /* engines that share a store may have given out a sequence number twice */
    return low;
}

/* A chain is in no order: its first is in the table. */
static lii_trigger_chain *chain_of(li_trigger *t, int which)
{
    if (which == LII_AT_CONTENT)
        return &t->alike;
    return which == LII_AT_SOURCE ? &t->same : &t->at;
}

static li_slice key_of(const li_trigger *t, int which)
{
    if (which == LII_AT_CONTENT)
        return lii_piece((const char *)&t->declared, sizeof t->declared);
    return which == LII_AT_SOURCE ? lii_piece(t->source_arn, strlen(t->source_arn)) : lii_option_text(t, t->kind->place);
}

static li_status link_locked(lii_table *firsts, li_trigger *t, int which)
{
    li_slice key = key_of(t, which);
    li_trigger *first = lii_table_get(firsts, key.ptr, key.len);
    lii_trigger_chain *mine = chain_of(t, which), *of_first;

    if (!first)
        return lii_table_put(firsts, key.ptr, key.len, t, NULL);
    of_first = chain_of(first, which);
    mine->prev = first;
    mine->next = of_first->next;
    if (mine->next)
        chain_of(mine->next, which)->prev = t;
    of_first->next = t;
    return LI_OK;
}

static void unlink_locked(lii_table *firsts, li_trigger *t, int which)
{
    lii_trigger_chain *mine = chain_of(t, which);
    li_slice key = key_of(t, which);

    if (mine->next)
        chain_of(mine->next, which)->prev = mine->prev;
    if (mine->prev) {
        chain_of(mine->prev, which)->next = mine->next;
    } else {
        lii_table_remove(firsts, key.ptr, key.len);
        if (mine->next) {        /* there is room: one has just gone */
            key = key_of(mine->next, which);
            lii_table_put(firsts, key.ptr, key.len, mine->next, NULL);
        }
    }
    mine->next = mine->prev = NULL;
}

static int has_place(const li_trigger *t)
{
    return t->kind->place && lii_option_text(t, t->kind->place).len > 0;
}

void lii_triggers_changed_locked(lii_triggers *r, const li_trigger *t)
{
    li_slice place;

    atomic_fetch_add(&r->n_changes, 1);
    if (!has_place(t))
        return;
    place = key_of(t, LII_AT_PLACE);
    lii_free(r->allocator, lii_table_remove(&r->locked.place_records, place.ptr, place.len));
}

/* LI_E_NOMEM: it is not among them. */
li_status lii_source_link_locked(lii_triggers *r, li_trigger *t)
{
    li_status status = lii_table_reserve(&r->locked.by_content, 1);

    t->program = r->program;
    if (status == LI_OK)
        status = link_locked(&r->locked.by_source, t, LII_AT_SOURCE);
    if (status == LI_OK && has_place(t) && (status = link_locked(&r->locked.by_place, t, LII_AT_PLACE)) != LI_OK)
        unlink_locked(&r->locked.by_source, t, LII_AT_SOURCE);
    if (status == LI_OK)
        link_locked(&r->locked.by_content, t, LII_AT_CONTENT);
    lii_triggers_changed_locked(r, t);
    return status;
}

void lii_source_unlink_locked(lii_triggers *r, li_trigger *t)
{
    unlink_locked(&r->locked.by_source, t, LII_AT_SOURCE);
    unlink_locked(&r->locked.by_content, t, LII_AT_CONTENT);
    if (has_place(t))
        unlink_locked(&r->locked.by_place, t, LII_AT_PLACE);
    lii_triggers_changed_locked(r, t);
}

/* ---- finding and unlinking one trigger */

li_status lii_trigger_missing(const char *id, size_t len, li_error *err)
{
    return lii_blame(err, LI_E_NOT_FOUND, LI_DETAIL_TRIGGER_NOT_FOUND, lii_slice(id, len), "no trigger has the ID \"%.*s\"");
}

li_trigger *lii_trigger_retain(lii_triggers *r, li_slice id)
{
    li_trigger *t;

    pthread_mutex_lock(&r->locked.lock);
    t = id.ptr ? lii_table_get(&r->locked.by_id, id.ptr, id.len) : NULL;
    if (t)
        atomic_fetch_add_explicit(&t->refs, 1, memory_order_relaxed);
    pthread_mutex_unlock(&r->locked.lock);
    return t;
}

li_trigger *lii_trigger_find(lii_triggers *r, li_slice id)
{
    return lii_table_get(&r->locked.by_id, id.ptr, id.len);
}

li_trigger *lii_trigger_unlink_locked(lii_triggers *r, const char *id, size_t len)
{
    li_trigger *t = lii_table_remove(&r->locked.by_id, id, len);
    size_t i;

    if (!t)
        return NULL;
    lii_source_unlink_locked(r, t);
    i = lii_trigger_place_locked(r, t);
    r->locked.count--;
    memmove(r->locked.list + i, r->locked.list + i + 1, (r->locked.count - i) * sizeof(*r->locked.list));
    lii_heap_remove(&r->locked.due, &t->due);
    t->is_enabled = 0;
    t->is_listed = 0;
    return t;
}
