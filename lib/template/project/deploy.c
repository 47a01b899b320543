/* deploy.c - li_project_apply: applies the templates of a project to a stack, with the project's code and environment
 * variables, and turns what the apply reports into problems. */
#include "base/error.h"
#include "base/options.h"
#include "template/project/project.h"

/* The state of one li_project_apply. */
typedef struct project_apply {
    li_project *project;
    li_apply_options given; /* the caller's options */
    size_t *order;          /* the project's index of each template that is applied */
} project_apply;

/* The package is a placeholder that holds the location, so functions with the same code share it. */
static li_status name_code(void *user, const li_template_call *call, const char *input, li_stack_code *code,
                           li_error *err)
{
    li_project *p = ((project_apply *)user)->project;
    const li_project_code *found = lii_project_find_code(p, call, input);

    if (p->is_out_of_memory)
        return lii_no_memory(err, "the location of code");
    code->description = found->name;
    if (found->is_inline)
        return LI_OK;
    if (found->folder[0])
        code->version = found->folder;
    else if (found->zip[0])
        code->version = found->zip;
    else
        code->version = found->missing;
    return LI_OK;
}

static void add_report(void *user, size_t index, const li_template_call *call, lii_diagnostic d)
{
    const project_apply *state = user;
    li_project *p = state->project;
    char effect[LII_DIAGNOSTIC_SIZE];

    lii_mask_diagnostic(p, &d, effect);
    index = call ? state->order[index] : 0;
    d.file = p->paths.items[index];
    lii_apply_tell_caller(&state->given, index, call, &d);
    if (p->listener)
        p->listener(p->listener_user, &d);
    if (d.kind != LII_DIAGNOSTIC_NOTICE)
        lii_project_add_diagnostic(p, &d);
}

static const char *path_of_template(void *user, size_t index)
{
    const project_apply *state = user;

    return state->project->paths.items[state->order[index]];
}

/* add_report takes the place of the caller's callback, because the templates have other indexes here. */
static li_status apply_sorted(project_apply *state, li_stack *stack, const lii_apply_project *hooks, li_error *err)
{
    li_project *p = state->project;
    const li_template **sorted = (const li_template **)calloc(p->templates.n, sizeof(const li_template *));
    li_apply_options options = state->given;
    li_status status = LI_E_NOMEM;
    size_t i;

    options.report = NULL;
    state->order = lii_project_sort_stacks(p);
    if (sorted && state->order) {
        for (i = 0; i < p->templates.n; i++)
            sorted[i] = p->templates.items[state->order[i]];
        status = lii_apply_templates(stack, sorted, p->templates.n, &options, hooks, err);
    } else {
        p->is_out_of_memory = 1;
    }
    free((void *)sorted);
    free(state->order);
    return status;
}

li_status li_project_apply(li_project *p, li_stack *stack, const li_apply_options *options, li_error *err)
{
    project_apply state = { p, LI_APPLY_OPTIONS_INIT, NULL };
    lii_apply_project hooks = { .code = name_code, .report = add_report, .path = path_of_template, .user = &state };
    li_status status = LI_OK;
    size_t i;

    if (options)
        status = lii_options_read(&state.given, sizeof state.given, options, "li_apply_options", err);
    if (status != LI_OK)
        return status;
    if (!p)
        return lii_is_null(err, "project");
    if (p->templates.n == 0) {
        const char *reason = p->flags & LI_PROJECT_CONFIG_ONLY ? "LI_PROJECT_CONFIG_ONLY" : "errors";

        return lii_error(err, LI_E_MISUSE, LI_DETAIL_NONE, NULL,
                         "the project cannot be applied, because it was read with %s", reason);
    }
    hooks.variables = p->variables;
    hooks.test_calls = p->test_calls;
    hooks.is_embedded = !(p->flags & LI_PROJECT_COMMAND_LINE);
    if (!stack || !stack->paused)
        lii_project_drop_problems(p, p->n_read_problems);
    p->is_out_of_memory = 0;
    p->source.path[0] = '\0'; /* the files may have changed since the last apply */
    for (i = 0; i < p->n_roots; i++) {
        lii_json_map_free(p->roots[i].assets);
        p->roots[i].assets = NULL;
    }
    status = apply_sorted(&state, stack, &hooks, err);
    if (p->is_out_of_memory)
        return lii_no_memory(err, "a project");
    return status;
}
