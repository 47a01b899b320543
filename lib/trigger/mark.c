/* mark.c - reads, writes and applies the marks of triggers (mark.h). supersede.c decides what they say. */
#include "trigger/mark.h"

#include <stdlib.h>

#include "trigger/firing.h"

void lii_marks_add(lii_buf *marks, const li_trigger *t, uint64_t call, int is_superseded)
{
    lii_trigger_mark mark = {
        .created_ms = t->created_ms, .declared = t->declared, .is_superseded = is_superseded, .call = call
    };

    memcpy(mark.id, t->id, sizeof mark.id);
    mark.marked_ms = li_engine_now_ms(t->engine);
    lii_buf_add(marks, &mark, sizeof mark);
}

static int is_mark_of(const lii_trigger_mark *mark, const li_trigger *t)
{
    return mark->created_ms == t->created_ms && mark->declared == t->declared;
}

/* ---- rows */

li_store_change lii_mark_write(const lii_trigger_mark *mark, lii_buf *rows)
{
    li_store_change change = { .table = LII_S(LII_MARK_TABLE), .key = lii_slice(mark->id, LI_Z) };
    size_t before = rows->len;
    lii_json_writer w;

    lii_json_begin(&w, rows);
    lii_json_open(&w, '{');
    lii_json_member_u64(&w, "created_ms", mark->created_ms);
    lii_json_member_u64(&w, "declared", mark->declared);
    lii_json_member_u64(&w, "call", mark->call);
    lii_json_member_u64(&w, "marked_ms", mark->marked_ms);
    lii_json_key(&w, "superseded");
    lii_json_bool(&w, mark->is_superseded);
    lii_json_close(&w, '}');
    change.value.len = rows->len - before;
    return change;
}

li_store_change lii_mark_removal(const li_trigger *t)
{
    return (li_store_change){ .table = LII_S(LII_MARK_TABLE), .key = lii_slice(t->id, LI_Z), .is_removal = 1 };
}

static uint64_t mark_number(lii_json_value row, const char *name)
{
    int64_t number = 0;

    lii_json_i64(lii_json_get(row, name, LI_Z), &number);
    return (uint64_t)number;
}

void lii_marks_add_row(lii_buf *marks, li_slice key, li_slice value)
{
    lii_trigger_mark mark = { .call = 0 };
    lii_json_value row;

    if (key.len >= sizeof mark.id || lii_json_check(value.ptr, value.len, LII_JSON_DEPTH, NULL) != 0)
        return;
    row = lii_json_root(value.ptr, value.len);
    memcpy(mark.id, key.ptr, key.len);
    mark.created_ms = mark_number(row, "created_ms");
    mark.declared = (uint32_t)mark_number(row, "declared");
    mark.call = mark_number(row, "call");
    mark.is_superseded = lii_json_get(row, "superseded", LI_Z).type == LII_JSON_TRUE;
    lii_buf_add(marks, &mark, sizeof mark);
}

/* ---- triggers that are read from the store */

static int32_t load_mark(void *marks, li_slice key, li_slice value)
{
    lii_marks_add_row(marks, key, value);
    return 0;
}

/* A mark begins with its ID, so this also compares an ID with a mark. */
static int compare_mark_ids(const void *a, const void *b)
{
    return strcmp(a, b);
}

li_status lii_marks_load(li_engine *engine, lii_buf *marks)
{
    li_status status = lii_store_each(engine, LII_S(LII_MARK_TABLE), load_mark, marks);

    if (status != LI_OK)
        return status;
    if (marks->len > 0)
        qsort(marks->data, lii_marks_count(marks), sizeof(lii_trigger_mark), compare_mark_ids);
    return marks->status;
}

void lii_marks_restore(const lii_buf *marks, li_trigger *t)
{
    const lii_trigger_mark *mark;

    if (marks->len == 0)
        return;
    mark = bsearch(t->id, marks->data, lii_marks_count(marks), sizeof *mark, compare_mark_ids);
    if (!mark || !is_mark_of(mark, t))
        return;
    t->call.position = mark->call;
    t->is_superseded = mark->is_superseded;
}

/* ---- listed triggers */

void lii_marks_apply_locked(lii_triggers *r, const lii_buf *marks)
{
    for (size_t i = 0; i < lii_marks_count(marks); i++) {
        const lii_trigger_mark *mark = lii_marks_at(marks, i);
        li_trigger *t = lii_trigger_find(r, lii_slice(mark->id, LI_Z));

        if (!t || !t->group || !is_mark_of(mark, t))
            continue;
        lii_trigger_move_call_locked(r, t, mark->call);
        if (!mark->is_superseded) /* a program has just declared it */
            t->is_successor = 1;
        t->is_superseded = mark->is_superseded;
        lii_firing_unpark_locked(r, t);
    }
}
