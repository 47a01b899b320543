/* registry.h - finds the triggers of an engine, and says which of them fire in this process. */
#ifndef LII_TRIGGER_REGISTRY_REGISTRY_H
#define LII_TRIGGER_REGISTRY_REGISTRY_H

#include "trigger/form/form.h"

/* ---- registry.c */
enum { LII_FUNCTION_MAX = 256 };
void lii_triggers_sort(li_trigger **list, size_t n);                 /* in the order of creation */
li_status lii_trigger_name_locked(lii_triggers *r, li_trigger *t);   /* fills journal_name */
li_status lii_list_reserve_locked(lii_triggers *r, size_t more);
void lii_triggers_changed_locked(lii_triggers *r, const li_trigger *t);  /* t has come or gone */
size_t lii_trigger_place_locked(const lii_triggers *r, const li_trigger *t); /* in the list, which is in order of sequence */
/* Triggers of one source ARN are linked, and those at one place, in no order. LI_E_NOMEM: it is not among them. */
li_status lii_source_link_locked(lii_triggers *r, li_trigger *t);
void lii_source_unlink_locked(lii_triggers *r, li_trigger *t);

li_trigger *lii_trigger_retain(lii_triggers *r, li_slice id);                      /* NULL: there is none */
li_trigger *lii_trigger_find(lii_triggers *r, li_slice id);                        /* the same without a reference; the caller holds `changing` */
li_status lii_trigger_missing(const char *id, size_t len, li_error *err);          /* LI_E_NOT_FOUND */
li_trigger *lii_trigger_unlink_locked(lii_triggers *r, const char *id, size_t len); /* with the registry's reference; NULL: none */

/* ---- wiring.c */
uint64_t lii_trigger_name_of(const char *id, lii_origin origin, uint32_t declared); /* see program.h */
lii_wiring lii_trigger_wiring(const li_trigger *t);
uint32_t lii_trigger_content(const li_trigger *t);                   /* the checksum of its declaration */
int lii_trigger_is_own(const li_trigger *t);                         /* this process has declared it */
int lii_schedule_runs_here(const li_trigger *t);
int lii_trigger_is_outdated(const li_trigger *t); /* see lii_program_skips */

/* Whether it gets source events. The caller holds the registry lock. */
static inline int lii_trigger_fires(const li_trigger *t)
{
    return t->is_enabled && !(atomic_load(&t->program->has_outdated) && lii_trigger_is_outdated(t));
}

#endif
