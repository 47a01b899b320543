/* declare.h - what the short calls of lib/wiring need of triggers. */
#ifndef LII_TRIGGER_DECLARE_H
#define LII_TRIGGER_DECLARE_H

#include <lambdainvoke/trigger.h>

/* Finds the stored trigger with this content, or creates it as FUNCTION-KIND-N. The spec has no ID, and its function
 * is NAME or NAME:QUALIFIER. */
li_status lii_trigger_declare(li_engine *engine, const li_trigger_spec *spec, li_error *err);
/* Removes the triggers of short calls that this run has not declared, all or none. It then makes declarations
 * of the puts with LI_TRIGGER_DECLARED that came in LII_STAGE_RUNNING. */
li_status lii_triggers_prune(li_engine *engine, li_error *err);

#endif
