/* nested.h - nested stacks with local templates.
 *
 * Their resources are merged into the root template before it is read, so a resource of one stack can use a function or
 * an API of another. A resource keeps its logical ID unless that is taken; then the ID of its stack is put before it.
 * That ID holds only within the template: the engine gets the result of lii_unique_id, which may be a stored one.
 * Parameters, conditions and mappings are renamed to STACK/NAME. Each nested file gets its own range of line numbers,
 * so the line of a node also identifies its file. */
#ifndef LII_TEMPLATE_NESTED_H
#define LII_TEMPLATE_NESTED_H

#include "template/sheet.h"

typedef struct lii_nested {
    const char *id;   /* the logical ID of its stack */
    const char *path; /* relative to the root template */
    const char *stack_name;
    const char *prefix;  /* the SAM CLI's path of its stack, such as "Outer/Inner/" */
    lii_node at;         /* where the parent names the file */
    unsigned first_line; /* this is added to its line numbers */
    unsigned depth;
    int has_loops;   /* it has the transform AWS::LanguageExtensions */
    lii_node *names; /* of its resources and parameters, to their new names */
    lii_node *globals;
    lii_resource *start;     /* its resources depend on this, and this on the DependsOn of its stack */
    struct lii_nested *next; /* the one that was read before it */
} lii_nested;

/* The file that has this line, or NULL for the root template. */
const lii_nested *lii_nested_find(const li_template *t, unsigned line);
/* The line of the root template that leads to this line. */
unsigned lii_nested_root_line(const li_template *t, unsigned line);
/* Makes a path that is written in `file`, which may be NULL, relative to the root template. */
const char *lii_nested_path(li_template *t, const lii_nested *file, const char *path);

/* The keys of a function for lii_full_call.variable_keys. name is its FunctionName. */
const char *lii_variable_keys(li_template *t, const lii_resource *function, const char *name);

/* The key (reader.h) of the resource that has this logical ID after the merge. */
const char *lii_nested_key(const li_template *t, const char *id);

int lii_is_stack(const char *type);
void lii_nested_merge(li_template *t, lii_node *resources);
void lii_nested_skip(li_template *t, lii_resource *stack);
/* STACK.Outputs.NAME, or NULL if the stack's template was not read. */
lii_node *lii_nested_output(li_template *t, const lii_resource *stack, const char *attribute, const lii_node *at);

/* rename.c. Copies a part of a nested file with the new names in its references, and adds `lines` to its line
 * numbers. */
lii_node *lii_nested_rename(li_template *t, const lii_nested *file, const lii_node *node, unsigned lines);
void lii_nested_rename_condition(li_template *t, const lii_nested *file, lii_node *name);
const char *lii_nested_name(li_template *t, const lii_nested *file, const char *name);

#endif
