/* problems.c - writes diagnostics as JSON, and remembers which functions the last deployment has left unable to run.
 * `lambdainvoke dev` reads the JSON from a dry run, and the web console from http/console.c. warnings.c prints the same
 * diagnostics for people. */
#include <stdio.h>
#include <string.h>

#include "server/project/problems.h"

/* An image may have a runtime that --attach connects. */
int problems_is_blocking(const project *proj, const lii_diagnostic *problem)
{
    if (problem->kind == LII_DIAGNOSTIC_IMAGE)
        return proj->context->options.n_attached == 0;
    return problem->kind == LII_DIAGNOSTIC_BLOCKING;
}

static void add_text_or_null(cJSON *object, const char *name, const char *text)
{
    lii_doc_add(object, name, text && text[0] ? cJSON_CreateString(text) : cJSON_CreateNull());
}

static cJSON *describe_problem(const project *proj, const lii_diagnostic *problem)
{
    static const char *const codes[] = { [LII_PROBLEM_OTHER] = "other",
                                         [LII_PROBLEM_MISSING_CODE] = "missing-code",
                                         [LII_PROBLEM_NOT_BUILT] = "not-built",
                                         [LII_PROBLEM_MISSING_ESBUILD] = "missing-esbuild",
                                         [LII_PROBLEM_MISSING_PARAMETER] = "missing-parameter",
                                         [LII_PROBLEM_NEEDS_EMULATOR] = "needs-emulator" };
    const char *kind = problems_is_blocking(proj, problem) ? "blocking" : "warning";
    cJSON *object = cJSON_CreateObject();

    lii_doc_add_string(object, "Problem", problem->kind == LII_DIAGNOSTIC_ERROR ? "error" : kind);
    lii_doc_add_string(object, "Code", codes[problem->code]);
    add_text_or_null(object, "Resource", problem->resource);
    add_text_or_null(object, "File", problem->file);
    lii_doc_add_number(object, "Line", problem->line);
    add_text_or_null(object, "Effect", problem->effect);
    add_text_or_null(object, "Remedy", problem->remedy);
    add_text_or_null(object, "Subject", problem->subject);
    if (problem->declaration)
        lii_doc_add(object, "Declaration", cJSON_CreateRaw(problem->declaration));
    return object;
}

/* Deletes the document. Returns NULL after logging an error. */
static char *print_and_delete(cJSON *document)
{
    char *text = lii_doc_is_complete(document) ? cJSON_PrintUnformatted(document) : NULL;

    if (!text)
        log_line(LI_LOG_WARN, "out of memory: the list of the project's problems is incomplete");
    cJSON_Delete(document);
    return text;
}

void problems_print_json(const project *proj, const lii_diagnostic *problem)
{
    const server_options *o = &proj->context->options;
    char *text;

    if (!o->dry_run || !o->keeps_going)
        return;
    text = print_and_delete(describe_problem(proj, problem));
    if (text)
        puts(text);
    cJSON_free(text);
}

/* ---- the problems of a deployment */

static void renew_set(lii_intern *set)
{
    if (set->table.allocator)
        lii_intern_fini(set);
    lii_table_init(&set->table, &lii_malloc_allocator);
}

void problems_begin(project *proj)
{
    project_problems *all = &proj->problems;

    renew_set(&all->texts);
    renew_set(&all->stopped);
    all->document = cJSON_CreateObject();
    lii_doc_add_array(all->document, "Problems");
    lii_doc_add_object(all->document, "Stopped");
    lii_doc_add_string(all->document, "StandInAdvice", LII_STAND_IN_ADVICE);
    if (proj->context->options.no_authorizers) /* it marks the refusals of routes that are served after all */
        lii_doc_add_string(all->document, "OpeningAdvice", LII_OPENING_ADVICE);
}

int problems_add(project *proj, const lii_diagnostic *problem)
{
    project_problems *all = &proj->problems;
    char text[LII_DIAGNOSTIC_SIZE];
    size_t len = strlen(lii_diagnostic_format(problem, text));

    if (lii_table_get(&all->texts.table, text, len))
        return 0;
    lii_intern_text(&all->texts, text, len); /* without memory, it may be listed twice */
    if (problems_is_blocking(proj, problem))
        lii_doc_append(cJSON_GetObjectItemCaseSensitive(all->document, "Problems"), describe_problem(proj, problem));
    return 1;
}

int problems_is_stopped(const project *proj, const char *function)
{
    return lii_table_get(&proj->problems.stopped.table, function, strcspn(function, ":")) != NULL;
}

void problems_stop_function(project *proj, const char *name, const char *logical_id)
{
    project_problems *all = &proj->problems;

    if (problems_is_stopped(proj, name))
        return;
    if (!lii_intern_text(&all->stopped, name, strlen(name)))
        lii_doc_fail(all->document, NULL);
    lii_doc_add_string(cJSON_GetObjectItemCaseSensitive(all->document, "Stopped"), name, logical_id);
}

/* The problems that were found while the templates were read still apply. */
void problems_publish(project *proj)
{
    server_context *context = proj->context;
    const lii_diagnostic *problem;
    char *text;

    for (size_t i = 0; (problem = li_private_project_get_diagnostic(proj->templates, i)) != NULL; i++)
        if (problems_is_blocking(proj, problem))
            problems_add(proj, problem);
    text = print_and_delete(proj->problems.document);
    proj->problems.document = NULL;
    pthread_mutex_lock(&context->lock);
    cJSON_free(context->problems);
    context->problems = text;
    pthread_mutex_unlock(&context->lock);
}
