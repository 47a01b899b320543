/* change.h - changes triggers. Each change is written to the store before it is visible; swap.h does that for many at once. */
#ifndef LII_TRIGGER_CHANGE_CHANGE_H
#define LII_TRIGGER_CHANGE_CHANGE_H

#include "trigger/schedule/schedule.h"

/* ---- trigger.c */
/* Check that t gets along with the other triggers of its source, except those that are leaving and old, which t replaces. Without
 * old, there must also be fewer triggers than limit. */
li_status lii_trigger_check_others_locked(lii_triggers *r, const li_trigger *t, const li_trigger *old, int64_t limit, li_error *err);
void lii_trigger_copy_life(li_trigger *t, const li_trigger *old);    /* its sequence number, creation time and counters */
uint32_t lii_trigger_declared(const lii_trigger_kind *kind, const li_trigger_spec *spec);    /* a checksum of the spec */
int lii_trigger_is_as(const li_trigger *t, const lii_trigger_kind *kind, const li_trigger_spec *spec);
void lii_trigger_lint(li_trigger *t);                                /* warns about what may go wrong with it */

/* ---- declare.c */
li_trigger *lii_trigger_retain_named(lii_triggers *r, li_slice id);  /* lii_trigger_retain for an ID from the program */
/* The trigger of an earlier start that equals this call of li_trigger_add, or NULL. The caller holds `changing`. */
li_trigger *lii_trigger_find_added(lii_triggers *r, const lii_trigger_kind *kind, const li_trigger_spec *spec);

/* ---- follow.c */
li_status lii_triggers_follow(void *engine, const li_store_change *changes, size_t n);   /* for lib/open.c */
li_status lii_triggers_store_lost(li_engine *engine, li_error *err);                     /* likewise */

/* ---- spec.c */
/* The function that a spec names must exist. A kind with direct triggers may name none; lii_trigger_check_target decides about that. */
li_status lii_trigger_check_named(li_engine *engine, const lii_trigger_kind *kind, li_slice function, li_error *err);
li_status lii_trigger_check_target(const li_trigger *t, li_error *err);
li_status lii_trigger_check_permission(const li_trigger *t, li_error *err);
li_status lii_trigger_spec_read(li_engine *engine, const li_trigger_spec *given, li_trigger_spec *spec, uint32_t flags, li_error *err);
li_status lii_trigger_spec_read_new(li_engine *engine, const li_trigger_spec *given, uint32_t flags, li_trigger_spec *spec,
                                    const lii_trigger_kind **kind, lii_buf *room, li_error *err);

/* ---- replace.c */
/* These take the place of all triggers of the kind and source, in one step; all or nothing. Kinds that fire by no clock and
 * have a check, and specs of that source only. (TRG-32) */
li_status lii_triggers_put(li_engine *engine, const lii_trigger_kind *kind, const char *source_arn, const li_trigger_spec *specs,
                           size_t n, li_error *err);

/* ---- store.c */
/* The trigger's row, or its removal. Nothing happens without a store that somebody gave. Not under the registry's lock. */
#define LII_TRIGGER_TABLE "trigger"
li_status lii_trigger_store(li_trigger *t, int is_enabled, li_error *err);
li_status lii_trigger_store_as(const li_trigger *t, int is_enabled, lii_origin origin, li_error *err); /* it keeps its time */
void lii_trigger_write_row(const li_trigger *t, int is_enabled, lii_origin origin, lii_buf *row);
uint64_t lii_trigger_row_name(const char *id, lii_json_value row);
lii_origin lii_trigger_row_origin(lii_json_value row);               /* never a guess */
li_status lii_trigger_unstore(const li_trigger *t, li_error *err);
/* Lists the stored triggers that are not listed yet, or none of them. The caller holds `loading`, and after the first load `changing`. */
li_status lii_triggers_load(lii_triggers *r);
/* The trigger of one row. The caller holds `changing`. */
li_status lii_trigger_read(li_engine *engine, li_slice key, li_slice value, li_trigger **out);

/* ---- ended.c: the rows of triggers whose declarations have ended */
void lii_trigger_end_row(lii_rows *rows, li_slice id, li_slice row);
void lii_trigger_remove_ended(lii_rows *rows, li_slice id);
/* The caller holds `changing`. *out stays NULL if there is no such row, or if it is damaged. */
li_status lii_trigger_read_ended(li_engine *engine, li_slice id, li_trigger **out, li_error *err);
/* Gets the ID of the last `on` call that has ended with this checksum, if there is one. It may have returned since. */
li_status lii_trigger_find_ended(li_engine *engine, uint32_t declared, char id[104], li_error *err);
li_status lii_triggers_delete_ended(lii_triggers *r, const lii_review *review); /* those that are 30 days old */

#endif
