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
    const char *path = argc > 1 ? argv[1] : "man/examples/project.yaml", *parameters[] = { "Stage=test" };
    li_project_options options = LI_PROJECT_OPTIONS_INIT;
    const li_project_problem *problem;
    li_error err = LI_ERROR_INIT;
    li_project *project = NULL;
    li_engine *engine = NULL;
    li_stack *stack = NULL;
    li_api *api = NULL;
    int is_done;
    size_t i;

    options.parameters = parameters;
    options.n_parameters = 1;
    is_done = li_engine_new(&engine, NULL, &err) == LI_OK && li_services_add(engine, &err) == LI_OK &&
              li_api_new(engine, NULL, &api) == LI_OK && li_stack_new(engine, api, NULL, &stack, &err) == LI_OK &&
              li_project_read(path, &options, &project, &err) == LI_OK && li_project_apply(project, stack, NULL, &err) == LI_OK &&
              li_stack_each(stack, print_resource, NULL) == LI_OK;
    for (i = 0; (problem = li_project_get_problem(project, i)) != NULL; i++)
        printf("%s:%u: %s: %s\n", problem->file, problem->line, problem->is_error ? "error" : "warning", problem->text);
    if (!is_done && i == 0)
        puts(err.text);
    li_project_free(project);
    li_api_free(api);
    li_engine_free(engine);
    li_stack_free(stack);
    return !is_done;
}
