/* affected.c - tells which of several projects a save affects, so that requests for the others need not wait for the commands
 * of --rebuild. commands.c notes the saves, and awaited.c asks for the result.
 *
 * The launcher's stamp.py decides which folders a project reads, and records them beside the project's templates. A project
 * without such a stamp always waits. */
#include <stdio.h>

#include "server/reload/units.h"

/* A framework writes its templates into a subfolder of its project. Returns 0 after the last project. */
static int find_project_folder(const pipeline *p, size_t index, char folder[PATH_MAX])
{
    static const char *const outputs[] = { "/.serverless", "/cdk.out", "/.aws-sam" };
    const char *root = li_private_project_get_root(p->proj->templates, index, NULL);

    if (!root)
        return 0;
    snprintf(folder, PATH_MAX, "%s", root);
    for (size_t i = 0; i < sizeof outputs / sizeof outputs[0]; i++) {
        char *output = strstr(folder, outputs[i]);

        if (output)
            *output = '\0';
    }
    return 1;
}

void affected_note_save(pipeline *p, const char *path)
{
    char folder[PATH_MAX];
    char innermost[PATH_MAX] = "";

    for (size_t i = 0; find_project_folder(p, i, folder); i++)
        if (file_is_in_folder(path, folder) && strlen(folder) > strlen(innermost))
            strcpy(innermost, folder);
    set_add(&p->awaited.saved_projects, innermost);
}

/* The caller deletes the result. There is no stamp during the project's build. */
static cJSON *read_stamp(const char *folder)
{
    static const char *const outputs[] = { ".serverless", "cdk.out/lambdainvoke" };
    char path[PATH_MAX + 50];
    cJSON *stamp = NULL;

    for (size_t i = 0; !stamp && i < sizeof outputs / sizeof outputs[0]; i++) {
        snprintf(path, sizeof path, "%s/%s/lambdainvoke.json", folder, outputs[i]);
        stamp = read_json_file(path);
    }
    return stamp;
}

/* The answers are the values of ${cf:} and ${ssm:}. Only the builds show whether they change. */
static int may_be_rebuilt(const pipeline *p, const char *folder)
{
    cJSON *stamp = read_stamp(folder);
    const cJSON *digests = cJSON_GetObjectItem(stamp, "digests");
    int has_answers = cJSON_GetArraySize(cJSON_GetObjectItem(stamp, "answers")) > 0;
    int is_due = has_answers || !cJSON_HasObjectItem(digests, folder);
    const char *saved;
    size_t index = 0;

    while (!is_due && (saved = set_next(&p->awaited.saved_projects, &index)) != NULL)
        is_due = !saved[0] || cJSON_HasObjectItem(digests, saved);
    cJSON_Delete(stamp);
    return is_due;
}

static int has_reference(const char *text)
{
    static const char *const marks[] = { "Fn::ImportValue", "Fn::Output:", "AWS::SSM::Parameter::Value",
                                         "{{resolve:",      ":layer:",     "AWS::CloudFormation::Stack" };

    for (size_t i = 0; i < sizeof marks / sizeof marks[0]; i++)
        if (strstr(text, marks[i]))
            return 1;
    return 0;
}

/* Whether a framework's template may get a value or a layer from another stack, which changes it without a build. Only
 * --parameter sets its parameters, because the user's samconfig is not in the framework's output folder. */
static int may_use_other_stacks(const server_options *o, const char *path)
{
    cJSON *template = read_json_file(path);
    cJSON *parameters = cJSON_GetObjectItem(template, "Parameters");
    char *text;
    int may_use;

    cJSON_DeleteItemFromObject(parameters, "BootstrapVersion"); /* each CDK stack has it */
    text = cJSON_PrintUnformatted(template);
    may_use = !text || has_reference(text);
    for (int i = 0; !may_use && i < o->n_parameters; i++)
        may_use = has_reference(o->parameters[i]) && cJSON_GetArraySize(parameters) > 0;
    cJSON_free(text);
    cJSON_Delete(template);
    return may_use;
}

static int overlaps_saved_project(const pipeline *p, const char *folder)
{
    const char *saved;
    size_t index = 0;

    while ((saved = set_next(&p->awaited.saved_projects, &index)) != NULL)
        if (file_is_in_folder(folder, saved) || file_is_in_folder(saved, folder))
            return 1;
    return 0;
}

/* With --code, a function may have its code in the folder of another project. */
static void add_unchanged_functions(const pipeline *p, const li_template *template, text_set *names)
{
    const li_template_call *call;
    char key[DEPLOY_KEY_SIZE];

    for (size_t i = 0; (call = li_template_get_call(template, i)) != NULL; i++) {
        const unit *u = NULL;

        if (strcmp(call->name, "CreateFunction") == 0)
            u = lii_table_get(&p->proj->prepared, key, deploy_make_key(call, key));
        if (u && !(u->source[0] && overlaps_saved_project(p, u->source)))
            set_add(names, u->function);
    }
}

void affected_list_others(pipeline *p, text_set *names)
{
    const li_project *templates = p->proj->templates;
    char folder[PATH_MAX] = "";
    const char *path;
    size_t next_root = 0;
    size_t index = 0;

    while ((path = set_next(&p->changes.code, &index)) != NULL)
        affected_note_save(p, path);
    for (size_t i = 0; (path = li_project_get_path(templates, i)) != NULL; i++) {
        const char *first = NULL;

        li_private_project_get_root(templates, next_root, &first);
        if (path == first)
            find_project_folder(p, next_root++, folder);
        if (!may_be_rebuilt(p, folder) && !may_use_other_stacks(&p->proj->context->options, path))
            add_unchanged_functions(p, li_project_get_template(templates, i), names);
    }
}
