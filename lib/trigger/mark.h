/* mark.h - marks, which tell all processes which version of an edited li_function_on call is the current one.
 *
 * A mark is a row beside that of its trigger, so that it can change without a write of the trigger's row.
 * A trigger without a mark is not superseded, and its ID tells its call.
 * Marks change only in a swap (swap.h), so that a new trigger is stored together with its mark. */
#ifndef LII_TRIGGER_MARK_H
#define LII_TRIGGER_MARK_H

#include "trigger/trigger.h"

#define LII_MARK_TABLE "shared-trigger-mark" /* a shared store reports the changes of tables with this prefix */

/* The versions of a program's Nth call get the IDs with the numbers N, N + LII_VERSION_STEP, and so on. */
enum { LII_VERSION_STEP = 1000000 };

typedef struct lii_trigger_mark {
    char id[sizeof((li_trigger *)NULL)->id];
    /* A store may have a mark whose ID belongs to another trigger by now. These two members reveal that. */
    uint64_t created_ms;
    uint32_t declared;
    int32_t is_superseded;
    uint64_t marked_ms; /* only written: a store need not report a row that is written again with the same value */
    uint64_t call;      /* the position of the last call that has declared the trigger, from 1 */
} lii_trigger_mark;

/* A list of marks is a lii_buf of lii_trigger_mark. Its status reports a failed allocation. */
void lii_marks_add(lii_buf *marks, const li_trigger *t, uint64_t call, int is_superseded);
/* Leaves a damaged row out, so its trigger fires. */
void lii_marks_add_row(lii_buf *marks, li_slice key, li_slice value);

static inline size_t lii_marks_count(const lii_buf *marks)
{
    return marks->len / sizeof(lii_trigger_mark);
}

static inline const lii_trigger_mark *lii_marks_at(const lii_buf *marks, size_t i)
{
    return (const lii_trigger_mark *)(const void *)marks->data + i;
}

/* Adds the stored marks to an empty list, and sorts it for lii_marks_restore. Errors: LI_E_NOMEM; the store's. */
li_status lii_marks_load(li_engine *engine, lii_buf *marks);
/* Gives a trigger that is not linked yet its mark, if the list has one. */
void lii_marks_restore(const lii_buf *marks, li_trigger *t);

/* Gives the listed triggers their marks. The caller has reserved a place in by_call and in the heap for each mark. */
void lii_marks_apply_locked(lii_triggers *r, const lii_buf *marks);

/* Appends the row's value to rows. The result has its length, and no pointer to it. */
li_store_change lii_mark_write(const lii_trigger_mark *mark, lii_buf *rows);
li_store_change lii_mark_removal(const li_trigger *t);

#endif
