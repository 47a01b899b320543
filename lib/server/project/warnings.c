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

#include "server/project/warnings.h"

#define ID_CHARACTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789"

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

static void print_alone(const li_project_problem *problem)
{
    print_place(problem->file, problem->line, problem->column, problem->is_error ? "error" : "warning");
    fprintf(stderr, "%s\n", problem->text);
}

/* The length of the logical ID or the "parameter NAME" that a text begins with, or 0. */
static size_t measure_id(const char *text)
{
    static const char parameter[] = "parameter ";
    size_t len = strncmp(text, parameter, strlen(parameter)) == 0 ? strlen(parameter) : 0;

    len += strspn(text + len, ID_CHARACTERS);
    return strncmp(text + len, ": ", 2) == 0 ? len : 0;
}

/* Finds or creates the group of a text. NULL: out of memory. */
static warning_group *find_group(warning_list *list, const li_project_problem *problem, const char *text)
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

    if (name.len == 0)
        return LI_OK;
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

static void hold_warning(warning_list *list, const li_project_problem *problem)
{
    li_slice name = { problem->text, measure_id(problem->text) };
    warning_group *group = find_group(list, problem, name.len > 0 ? problem->text + name.len + 2 : problem->text);

    if (!group || add_name(group, name) != LI_OK)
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
    print_warnings(&proj->warnings.blocking, 1);
}

/* ---- one problem */

/* An image may have a runtime that --attach connects. */
static int is_blocking(const project *proj, lii_warning_kind kind)
{
    const server_options *o = &proj->context->options;

    if (o->dry_run)
        return 0;
    if (kind == LII_WARNING_IMAGE)
        return o->n_attached == 0;
    return kind == LII_WARNING_BLOCKING;
}

/* An error is never grouped, because each one must be fixed at its own line. */
void warnings_report(project *proj, const li_project_problem *problem, lii_warning_kind kind)
{
    if (problem->is_error) {
        print_warnings(&proj->warnings.held, 0);
        print_alone(problem);
    } else if (is_blocking(proj, kind)) {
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

/* With --strict, the warnings about templates are errors. A reload prints only the warnings that are new. The line of a
 * warning does not count for that, because an edit above it moves it. */
size_t warnings_print_problems(project *proj, const li_project *p)
{
    project_warnings *w = &proj->warnings;
    const li_project_problem *found;
    size_t i;
    size_t n_errors = 0;

    clear_warnings(&w->blocking); /* a start may read the templates again, after a build */
    for (i = 0; (found = li_project_get_problem(p, i)) != NULL; i++) {
        li_project_problem problem = *found;
        lii_warning_kind kind = lii_project_problem_get_kind(found);
        int is_new = printed_is_new(&w->of_reading, problem.file, problem.text);
        int is_waiting = !w->is_started && is_blocking(proj, kind);

        if (proj->context->options.is_strict && is_template(p, problem.file))
            problem.is_error = 1;
        if (problem.is_error)
            n_errors++;
        if (problem.is_error || is_new || is_waiting)
            warnings_report(proj, &problem, kind);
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
    li_project_problem problem = { .file = template_label(&proj->context->options), .text = text };
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    if (printed_is_new(&proj->warnings.added, problem.file, text))
        print_alone(&problem);
}

/* ---- deploying them */

static const char *find_file(const project *proj, const li_template_call *call)
{
    const li_template *t;
    size_t i, k;

    if (!li_project_get_template(proj->templates, 1))
        return li_project_get_path(proj->templates, 0);
    for (i = 0; (t = li_project_get_template(proj->templates, i)) != NULL; i++)
        for (k = 0; li_template_get_call(t, k); k++)
            if (li_template_get_call(t, k) == call)
                return li_project_get_path(proj->templates, i);
    return template_label(&proj->context->options);
}

/* The first place at which a text has the word, or NULL. A part of a path is not a word. */
static const char *find_word(const char *text, const char *word)
{
    const char *at = strstr(text, word);

    while (at && !((at == text || at[-1] == ' ') && at[strlen(word)] == ' '))
        at = strstr(at + 1, word);
    return at;
}

/* The logical ID moves to the front, so that the texts of several functions are equal. */
void warnings_report_blocked(project *proj, const li_template_call *call, const char *why)
{
    const char *id = find_word(why, call->logical_id);
    char text[2 * PATH_MAX];
    li_project_problem problem = { .text = text, .line = call->line };

    if (id)
        snprintf(text, sizeof text, "%s: %.*sthe function%s", call->logical_id, (int)(id - why), why,
                 id + strlen(call->logical_id));
    else
        snprintf(text, sizeof text, "%s: %s", call->logical_id, why);
    if (!printed_is_new(&proj->warnings.of_code, "", text))
        return;
    problem.file = find_file(proj, call);
    hold_warning(&proj->warnings.blocking, &problem);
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
