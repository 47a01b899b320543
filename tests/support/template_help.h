/* template_help.h - read a template, and look at its problems and its calls. */
#ifndef TESTS_SUPPORT_TEMPLATE_HELP_H
#define TESTS_SUPPORT_TEMPLATE_HELP_H

#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <lambdainvoke/template.h>

static li_template *last;
static char text[40000];

static inline void forget_template(void)
{
    li_template_free(last);
    last = NULL;
}

static inline li_status read_with(const char *template, const char *const *parameters, size_t n)
{
    li_template_options o = LI_TEMPLATE_OPTIONS_INIT;

    li_template_free(last);
    o.parameters = parameters;
    o.n_parameters = n;
    return li_template_read(template, strlen(template), &o, &last, NULL);
}

/* What is wrong, a line each: LINE:COLUMN: TEXT. */
static inline const char *problems(int is_error)
{
    const li_template_problem *p;
    size_t i;

    text[0] = '\0';
    for (i = 0; (p = li_template_get_problem(last, i)) != NULL; i++)
        if (p->is_error == is_error)
            snprintf(text + strlen(text), sizeof text - strlen(text), "%u:%u: %s\n", p->line, p->column, p->text);
    return text;
}

/* The inputs of the calls of this name, a line each; NULL: of all that call functions. */
static inline const char *calls(const char *name)
{
    const li_template_call *c;
    size_t i;

    text[0] = '\0';
    for (i = 0; (c = li_template_get_call(last, i)) != NULL; i++)
        if (name ? strcmp(c->name, name) == 0
                 : strcmp(c->name, "AddTrigger") == 0 || strcmp(c->name, "CreateEventSourceMapping") == 0)
            snprintf(text + strlen(text), sizeof text - strlen(text), "%s\n", c->input ? c->input : c->reason);
    return text;
}

#endif
