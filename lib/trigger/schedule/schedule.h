/* schedule.h - triggers that fire by the clock: what they keep of their schedule. */
#ifndef LII_TRIGGER_SCHEDULE_SCHEDULE_H
#define LII_TRIGGER_SCHEDULE_SCHEDULE_H

#include "trigger/delivery/delivery.h"

/* The schedule of the options expression (or `name`), timezone, start, end, window and so on, as far as the kind has them.
 * A text that is not there leaves schedule NULL. kind: LI_SCHEDULE_*. Errors: LI_E_INVALID, LI_E_NOT_FOUND zone, … */
li_status lii_firing_prepare(const li_trigger *t, const char *name, int32_t kind, lii_firing *firing, li_error *err);
void lii_firing_finish(lii_firing *firing);

/* Of kinds whose state begins with their firing: the hooks firing and finish. */
lii_firing *lii_firing_in_state(const li_trigger *t);
void lii_firing_end_state(li_trigger *t);

/* So that the next start needs no memory. */
li_status lii_firing_reserve_locked(struct lii_triggers *triggers, const li_trigger *trigger);
/* Into the heap, with the next time from now on. old: the one that t takes the place of, whose grid it keeps if the
 * schedule is the same (TRG-163); NULL: none. LI_E_NOMEM: it is not in the heap. */
li_status lii_firing_start_locked(struct lii_triggers *triggers, li_trigger *trigger, const li_trigger *old);
/* The same for a trigger from the store. It keeps the grid of its creation (TRG-152), and on a real clock it goes on after its last run. */
li_status lii_firing_resume_locked(struct lii_triggers *triggers, li_trigger *trigger);
void lii_firing_run(struct lii_timer *timer);
void lii_firing_follow_step(li_engine *engine); /* the wall clock has stepped */

/* ---- last_run.c: the time of a schedule's last run, in the store. Reading and storing may block */
#define LII_LAST_RUN_TABLE "last-run"
li_status lii_last_run_read(const li_trigger *t, uint64_t *last_ms); /* leaves last_ms unchanged if it has never run */
void lii_last_run_store(li_trigger *t, uint64_t last_ms);

/* ---- firings on their way through a flexible window */
typedef struct lii_delayed lii_delayed;
void lii_delayed_free(struct lii_triggers *triggers);
/* Lets a parked schedule that now runs in this process go on where it stopped. Other triggers are left alone. Errors: LI_E_NOMEM. */
li_status lii_firing_unpark_locked(struct lii_triggers *r, li_trigger *t);

#endif
