/* declare.h - what the short calls of lib/wiring need of event source mappings. */
#ifndef LII_MAPPING_DECLARE_H
#define LII_MAPPING_DECLARE_H

#include "program/program.h"

/* li_mapping_create for a declaration. */
li_status lii_mapping_declare(li_engine *engine, const li_mapping_spec *spec, li_error *err);
/* Ends the mappings that the review says, and restores those of this process. */
li_status lii_mappings_reconcile(lii_review *review);
/* Removed mappings count until they have ended, and stored ones once they are loaded. */
int lii_function_has_mappings(li_engine *engine, const char *name);

#endif
