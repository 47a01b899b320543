/* skipped.h - resources of the types that are not implemented here, which an emulator's CloudFormation may create. */
#ifndef LII_TEMPLATE_SKIPPED_H
#define LII_TEMPLATE_SKIPPED_H

#include "template/sheet.h"

/* Whether the resource is such, and the caller has asked for them with LI_PRIVATE_TEMPLATE_SKIPPED. */
int lii_is_skipped(li_template *t, const lii_resource *r);
/* The Ref that the emulator has given to the resource, or NULL. */
const char *lii_skipped_ref(li_template *t, const lii_resource *r);
/* The same for an attribute, which the emulator is asked for from now on. */
const char *lii_skipped_attribute(li_template *t, lii_resource *r, const char *attribute);
/* Adds a trigger that SAM would write into the LambdaConfig of a user pool. */
void lii_skipped_add_trigger(li_template *t, lii_resource *pool, const char *trigger, const lii_target *target);
void lii_skipped_describe(li_template *t); /* sets t->skipped; call it last */

#endif
