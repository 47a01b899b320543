/* properties.h - the table that says what becomes of each property of a template, and the checks that use it.
 *
 * A section is a set of properties: those of a resource type ("AWS::SQS::Queue"), of a SAM event ("Event::SQS"), or of
 * the map or list of maps in another property ("AWS::Events::Rule.Targets"). SAM's Globals are merged into the
 * resources before they are checked. */
#ifndef LII_TEMPLATE_PROPERTIES_H
#define LII_TEMPLATE_PROPERTIES_H

#include "template/sheet.h"

typedef enum lii_property_class {
    LII_APPLIED,
    LII_EMULATED,   /* applied if LI_TEMPLATE_OTHER_SERVICES is set, and irrelevant otherwise */
    LII_IRRELEVANT, /* it does not affect what a function receives here, like tags and IAM policies */
    LII_UNSUPPORTED /* it causes a warning, unless its value turns the feature off */
} lii_property_class;

typedef struct lii_property_row {
    const char *sections; /* separated by spaces, like the names */
    lii_property_class class;
    /* NAME/K also requires a kind of value: s a string, m a map, l a list, b a boolean, t one or more strings */
    const char *names;
    const char *advice; /* for unsupported properties: what happens here, and what to do instead */
} lii_property_row;

extern const lii_property_row lii_property_rows[]; /* the last row has no sections */

/* Whether a section is in the table, and so whether a resource type is supported. */
int lii_section_is_known(const char *section);
/* Whether the value of a property is used. An unknown property of a known section may be a misspelling of one that
 * is. */
int lii_property_is_needed(li_template *t, const char *section, const char *name);

/* Both take the properties as written. `what` names their owner, as in "a function", and makes an unknown property an
 * error, as it is on AWS. Without it an unknown property is a warning, because AWS may have added it. Returns 0 if
 * there was an error. */
int lii_properties_check_names(li_template *t, const char *section, const lii_node *properties, const char *what);
void lii_properties_warn(li_template *t, const char *section, const lii_node *properties);

/* ignored.c: warns about the properties of all resources, and about skipped resources that could invoke a function. */
void lii_ignored_warn(li_template *t);
/* The cause that this warning gives for a skipped resource, or NULL if the resource gets no warning. */
const char *lii_ignored_reason(li_template *t, const lii_resource *r);

#endif
