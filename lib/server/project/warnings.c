/* warnings.c - prints the warnings and errors of a project. stacks.c calls it after reading the templates, deploy.c
 * during a deployment, and main.c at the end of the start.
 *
 * A property in Globals, or a habit of a team, causes the same warning for each function. Warnings are therefore held
 * until their step is over, and those of one file that differ only in their resource are printed as one line:
 *
 *     FILE:LINE: warning: FIRST, SECOND: text
 *
 * A blocking warning is one that stops a function from running, or a route from reaching it. At the start it waits until
 * the summary is printed, which would otherwise push it off the screen. */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/slice.h"
#include "server/project/problems.h"
#include "server/project/warnings.h"

enum { NAMES_SHOWN = 5 };

typedef struct warning_group {
    struct warning_group *next;
    uint32_t line, column; /* of the first resource */
    lii_buf names;         /* separated by commas */
    size_t last_name;      /* where the last one begins */
    size_t n_names;
    size_t shown_len; /* of the first NAMES_SHOWN */
    const char *text; /* within key */
    char key[];       /* the file and the text, each with a NUL */
} warning_group;

/* ---- groups */

static void print_place(const char *file, uint32_t line, uint32_t column, const char *kind)
{
    if (!file[0]) {
        fputs("lambdainvoked: ", stderr);
        return;
    }
    fprintf(stderr, "%s:", file);
    if (line > 0)
        fprintf(stderr, "%u:", line);
    if (column > 0)
        fprintf(stderr, "%u:", column);
    fprintf(stderr, " %s: ", kind);
}

static void print_alone(const lii_diagnostic *problem)
{
    char text[LII_DIAGNOSTIC_SIZE];

    print_place(problem->file, problem->line, problem->column,
                problem->kind == LII_DIAGNOSTIC_ERROR ? "error" : "warning");
    fprintf(stderr, "%s\n", lii_diagnostic_format(problem, text));
}

/* Finds or creates the group of a text. NULL: out of memory. */
static warning_group *find_group(warning_list *list, const lii_diagnostic *problem, const char *text)
{
    size_t file_size = strlen(problem->file) + 1;
    size_t key_size = file_size + strlen(text) + 1;
    warning_group *group = calloc(1, sizeof *group + key_size);
    warning_group *known;

    if (!group)
        return NULL;
    memcpy(group->key, problem->file, file_size);
    memcpy(group->key + file_size, text, key_size - file_size);
    if (!list->first)
        lii_table_init(&list->by_key, &lii_malloc_allocator);
    known = lii_table_get(&list->by_key, group->key, key_size);
    if (known || lii_table_put(&list->by_key, group->key, key_size, group, NULL) != LI_OK) {
        free(group);
        return known;
    }
    group->line = problem->line;
    group->column = problem->column;
    group->text = group->key + file_size;
    lii_buf_init(&group->names, &lii_malloc_allocator);
    if (list->first)
        list->last->next = group;
    else
        list->first = group;
    list->last = group;
    return group;
}

/* The warnings of one resource follow each other, so only the last name can be the same. */
static li_status add_name(warning_group *group, li_slice name)
{
    lii_buf *names = &group->names;

    if (names->len - group->last_name == name.len && memcmp(names->data + group->last_name, name.ptr, name.len) == 0)
        return LI_OK;
    if (names->len > 0)
        lii_buf_add_z(names, ", ");
    group->last_name = names->len;
    lii_buf_add(names, name.ptr, name.len);
    if (++group->n_names <= NAMES_SHOWN)
        group->shown_len = names->len;
    return names->status;
}

static void hold_warning(warning_list *list, const lii_diagnostic *problem)
{
    const lii_diagnostic nameless = { .effect = problem->effect, .remedy = problem->remedy };
    char text[LII_DIAGNOSTIC_SIZE];
    warning_group *group = find_group(list, problem, lii_diagnostic_format(&nameless, text));

    if (!group || (problem->resource && add_name(group, lii_slice(problem->resource, LI_Z)) != LI_OK))
        print_alone(problem);
}

static void clear_warnings(warning_list *list)
{
    if (list->first)
        lii_table_fini(&list->by_key);
    while (list->first) {
        warning_group *group = list->first;

        list->first = group->next;
        lii_buf_fini(&group->names);
        free(group);
    }
}

static void print_names(const warning_group *group, int is_short)
{
    if (group->n_names > NAMES_SHOWN + 1 && is_short)
        fprintf(stderr, "%.*s and %zu more: ", (int)group->shown_len, group->names.data, group->n_names - NAMES_SHOWN);
    else if (group->n_names > 0)
        fprintf(stderr, "%.*s: ", (int)group->names.len, group->names.data);
}

/* A long list of names would hide the text. It is cut short only if the summary or a dry run has all of them, which is
 * not so for every warning of a deployment. */
static void print_warnings(warning_list *list, int is_short)
{
    const warning_group *group;

    for (group = list->first; group; group = group->next) {
        print_place(group->key, group->line, group->column, "warning");
        print_names(group, is_short);
        fprintf(stderr, "%s\n", group->text);
    }
    clear_warnings(list);
}

static void print_blocking(project *proj)
{
    if (proj->warnings.blocking.first)
        fputs("These problems stop functions from running:\n", stderr);
    print_warnings(&proj->warnings.blocking, !proj->context->options.dry_run);
}

/* ---- one problem */

/* An error is never grouped, because each one must be fixed at its own line. */
void warnings_report(project *proj, const lii_diagnostic *problem)
{
    problems_print_json(proj, problem);
    if (problem->kind == LII_DIAGNOSTIC_ERROR) {
        print_warnings(&proj->warnings.held, 0);
        print_alone(problem);
    } else if (problems_is_blocking(proj, problem)) {
        hold_warning(&proj->warnings.blocking, problem);
    } else {
        hold_warning(&proj->warnings.held, problem);
    }
}

/* ---- reading the templates */

static int is_template(const li_project *p, const char *file)
{
    const char *path;
    size_t i = 0;

    while ((path = li_project_get_path(p, i)) != NULL && strcmp(path, file) != 0)
        i++;
    return path != NULL;
}

static int has_endpoint_for(const project *proj, const lii_diagnostic *problem)
{
    int names_service = problem->code == LII_PROBLEM_NEEDS_EMULATOR && problem->subject;

    return names_service && endpoints_find(&proj->context->options, problem->subject);
}

/* With --strict, the warnings about templates are errors. A reload prints only the warnings that are new. The line of a
 * warning does not count for that, because an edit above it moves it. */
size_t warnings_print_problems(project *proj, const li_project *p)
{
    project_warnings *w = &proj->warnings;
    const lii_diagnostic *found;
    char text[LII_DIAGNOSTIC_SIZE];
    size_t i;
    size_t n_errors = 0;

    clear_warnings(&w->blocking); /* a start may read the templates again, after a build */
    for (i = 0; (found = li_private_project_get_diagnostic(p, i)) != NULL; i++) {
        lii_diagnostic problem = *found;
        int is_new = printed_is_new(&w->of_reading, problem.file, lii_diagnostic_format(found, text));
        int is_waiting = !w->is_started && problems_is_blocking(proj, found);

        if (has_endpoint_for(proj, found))
            continue;
        if (proj->context->options.is_strict && found->kind != LII_DIAGNOSTIC_ADVICE && is_template(p, problem.file))
            problem.kind = LII_DIAGNOSTIC_ERROR;
        if (problem.kind == LII_DIAGNOSTIC_ERROR)
            n_errors++;
        if (problem.kind == LII_DIAGNOSTIC_ERROR || is_new || is_waiting)
            warnings_report(proj, &problem);
    }
    print_warnings(&w->held, !proj->context->options.dry_run);
    if (w->is_started || n_errors > 0)
        print_warnings(&w->blocking, 1);
    if (n_errors == 0)
        printed_end_pass(&w->of_reading);
    else
        printed_discard_pass(&w->of_reading); /* a template with errors may not have been read to its end */
    printed_end_pass(&w->added);
    return n_errors;
}

void warnings_add(project *proj, const char *format, ...)
{
    char text[2048];
    lii_diagnostic problem = { .kind = LII_DIAGNOSTIC_WARNING,
                               .file = template_label(&proj->context->options),
                               .effect = text };
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    problems_print_json(proj, &problem);
    if (printed_is_new(&proj->warnings.added, problem.file, text))
        print_alone(&problem);
}

void warnings_add_error(project *proj, const char *text)
{
    const char *file = template_label(&proj->context->options);

    warnings_report(proj, &(lii_diagnostic){ .kind = LII_DIAGNOSTIC_ERROR, .file = file, .effect = text });
}

/* ---- deploying them */

void warnings_report_lasting(project *proj, const lii_diagnostic *problem)
{
    if (problems_add(proj, problem) && printed_is_new(&proj->warnings.of_code, problem->resource, problem->effect))
        warnings_report(proj, problem);
}

/* A start that fails prints no summary, so nothing waits for it. */
void warnings_end_deployment(project *proj, deploy_mode mode, li_status status)
{
    project_warnings *w = &proj->warnings;

    print_warnings(&w->held, 0);
    if (status != LI_OK)
        print_warnings(&w->blocking, 1);
    else if (w->is_started)
        print_blocking(proj);
    if (mode < DEPLOY_TRIAL)
        printed_end_pass(&w->of_code);
}

void warnings_end_start(project *proj)
{
    proj->warnings.is_started = 1;
    print_blocking(proj);
}
