/* services.h - what the triggers of AWS services (lib/service) build on, and the list of them that an engine is given.
 *
 * The list is added at run time so that a statically linked program which uses no service trigger does not carry them. */
#ifndef LII_TRIGGER_SERVICES_H
#define LII_TRIGGER_SERVICES_H

#include "schedule/next.h"
#include "trigger/form/by_form.h"
#include "trigger/kinds/kinds.h"
#include "trigger/schedule/schedule.h"

typedef struct lii_trigger_kinds {
    size_t n;
    const lii_trigger_kind *const *rows;
    int (*role_allows)(const li_trigger *t);   /* for services that invoke through a role, when policies are enforced */
    lii_resolver resolve;                      /* for services whose resources can be destinations; may be NULL */
} lii_trigger_kinds;

/* Enables these kinds, and loads the stored triggers that have them. A second call with the same list has no effect. */
li_status lii_trigger_kinds_add(li_engine *engine, const lii_trigger_kinds *kinds, li_error *err);

#endif
