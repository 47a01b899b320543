/* value.h - what the files of intrinsic functions share. */
#ifndef LII_API_TEMPLATE_VALUE_H
#define LII_API_TEMPLATE_VALUE_H

#include "template/sheet.h"

/* An error, and what is used in its place. */
#define REFUSE(t, at, ...) lii_refuse_value(t, at, lii_tree_format(&(t)->tree, __VA_ARGS__))

static inline lii_node *lii_refuse_value(li_template *t, const lii_node *at, const char *why)
{
    if (t->is_in_skipped_resource)
        lii_missing_at(t, at, "%s", why);
    else
        lii_wrong_at(t, at, "%s", why);
    return lii_unknown(t, at, "");
}

/* Arguments as a plain list of least to most; NULL: it was said what would be right. */
lii_node *lii_arguments(li_template *t, const lii_node *args, const lii_node *at, unsigned least, unsigned most,
                        const char *form);

lii_node *lii_take_base64(li_template *t, const lii_node *args, const lii_node *at);
lii_node *lii_take_zones(li_template *t, const lii_node *args, const lii_node *at);
lii_node *lii_take_import(li_template *t, const lii_node *args, const lii_node *at);
lii_node *lii_take_stack_output(li_template *t, const lii_node *args, const lii_node *at);
lii_node *lii_take_cidr(li_template *t, const lii_node *args, const lii_node *at);
lii_node *lii_take_transform(li_template *t, const lii_node *args, const lii_node *at); /* include.c */

#endif
