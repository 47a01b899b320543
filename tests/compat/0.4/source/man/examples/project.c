#include <lambdainvoke/lambdainvoke.h>
#include <lambdainvoke/project.h>
#include <lambdainvoke/services.h>
#include <stdio.h>

static void print_resource(void *user, const li_stack_resource *resource)
{
    (void)user;
    printf("%s %s\n", resource->call, resource->logical_id);
}

int main(int argc, char **argv)
{
    const char *path = argc > 1 ? argv[1] : "man/examples/project.yaml";
    const char *parameters[] = { "Stage=test" };
    li_project_options options = LI_PROJECT_OPTIONS_INIT;
    const li_project_problem *problem;
    li_error err = LI_ERROR_INIT;
    li_project *project = NULL;
    li_engine *engine = NULL;
    li_stack *stack = NULL;
    li_api *api = NULL;
    li_status status;
    size_t i;

    options.parameters = parameters;
    options.n_parameters = 1;
    status = li_engine_new(&engine, NULL, &err);
    if (status == LI_OK)
        status = li_services_add(engine, &err);
    if (status == LI_OK)
        status = li_api_new(engine, NULL, &api);
    if (status == LI_OK)
        status = li_stack_new(engine, api, NULL, &stack, &err);
    if (status == LI_OK)
        status = li_project_read(path, &options, &project, &err);
    if (status == LI_OK)
        status = li_project_apply(project, stack, NULL, &err);
    if (status == LI_OK)
        status = li_stack_each(stack, print_resource, NULL);
    for (i = 0; (problem = li_project_get_problem(project, i)) != NULL; i++)
        printf("%s:%u: %s: %s\n", problem->file, problem->line, problem->is_error ? "error" : "warning", problem->text);
    if (status != LI_OK && i == 0)
        puts(err.text);
    li_project_free(project);
    li_api_free(api);
    li_engine_free(engine);
    li_stack_free(stack);
    return status != LI_OK;
}
