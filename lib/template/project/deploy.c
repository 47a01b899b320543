/* deploy.c - li_project_apply: applies the templates of a project to a stack, with the project's code and environment
 * variables, and turns what the apply reports into problems. */
#include "base/error.h"
#include "template/project/project.h"

/* The package is a placeholder that holds the location, so functions with the same code share it. */
static li_status name_code(void *user, const li_template_call *call, const char *input, li_stack_code *code,
                           li_error *err)
{
    li_project *p = user;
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

static void add_report(void *user, int32_t level, size_t index, const li_template_call *call, const char *text)
{
    li_project *p = user;
    int is_error = level == LI_LOG_ERROR;

    if (level == LI_LOG_INFO)
        return;
    if (call)
        lii_project_add_problem(p, is_error, p->paths.items[index], call->line, 0, "%s", text);
    else
        lii_project_add_problem(p, is_error, p->paths.items[0], 0, 0, "%s", text);
}

li_status li_project_apply(li_project *p, li_stack *stack, const li_apply_options *options, li_error *err)
{
    lii_apply_project hooks = { .code = name_code, .report = add_report, .user = p };
    li_status status;

    if (!p)
        return lii_is_null(err, "project");
    if (p->templates.n == 0) {
        const char *reason = p->flags & LI_PROJECT_CONFIG_ONLY ? "LI_PROJECT_CONFIG_ONLY" : "errors";

        return lii_error(err, LI_E_MISUSE, LI_DETAIL_NONE, NULL,
                         "the project cannot be applied, because it was read with %s", reason);
    }
    hooks.variables = p->variables;
    hooks.is_embedded = !(p->flags & LI_PROJECT_COMMAND_LINE);
    lii_project_drop_problems(p, p->n_read_problems);
    p->is_out_of_memory = 0;
    p->source.path[0] = '\0'; /* the files may have changed since the last apply */
    lii_json_map_free(p->assets);
    p->assets = NULL;
    status = lii_apply_templates(stack, (const li_template *const *)p->templates.items, p->templates.n, options, &hooks,
                                 err);
    if (p->is_out_of_memory)
        return lii_no_memory(err, "a project");
    return status;
}
