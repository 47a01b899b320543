/* declare.h - what lib/wiring and lib/open.c need of triggers. */
#ifndef LII_TRIGGER_CHANGE_DECLARE_H
#define LII_TRIGGER_CHANGE_DECLARE_H

#include "program/program.h"

/* Finds the stored or ended trigger with this content, or creates it as FUNCTION-KIND-N. The spec has no ID, and its
 * function is NAME or NAME:QUALIFIER. */
li_status lii_trigger_declare(li_engine *engine, const li_trigger_spec *spec, li_error *err);
/* Stores the puts of functions that have closed as declarations. */
li_status lii_triggers_close(lii_review *review);
/* Ends the triggers that the review says, and restores those of this process, in one step. */
li_status lii_triggers_reconcile(lii_review *review);
/* Ends the triggers that release 0.9 has marked as superseded. It logs an error, and the next open tries again. */
void lii_triggers_migrate(li_engine *engine);

#endif
