/* find.c - finds the templates of a project: one file, or the stacks in the output folder of CDK or the Serverless
 * Framework. project.c calls it. */
#include "base/os.h"
#include "base/slice.h"
#include "json/scan.h"
#include "template/project/project.h"

enum { STACKS_MAX = 500 };

typedef struct folder_search {
    li_project *project;
    const char *folder;
    lii_json_map *listed; /* the files of the stacks in CDK's manifest */
} folder_search;

static void add_path(li_project *p, const char *path)
{
    char *copy = strdup(path);

    if (!lii_project_append(p, &p->paths, copy))
        free(copy);
}

static const char *join_path(char out[2 * LII_PATH_SIZE], const char *folder, const char *name)
{
    size_t len = strlen(folder);

    snprintf(out, 2 * LII_PATH_SIZE, "%s%s%s", folder, len > 0 && folder[len - 1] == '/' ? "" : "/", name);
    return out;
}

/* Returns 1 if the file exists. */
static int add_file(li_project *p, const char *folder, const char *name)
{
    char path[2 * LII_PATH_SIZE];

    if (!lii_file_exists(join_path(path, folder, name), NULL))
        return 0;
    add_path(p, path);
    return 1;
}

/* `cdk synth` does not delete the template of a stack that was renamed or removed. */
static void add_cdk_stack(void *user, const char *name)
{
    const folder_search *search = user;
    li_project *p = search->project;
    char path[2 * LII_PATH_SIZE];

    if (strstr(name, ".nested.template.json") || p->paths.n > STACKS_MAX)
        return;
    if (!search->listed->object->child || lii_json_map_get(search->listed, name))
        add_file(p, search->folder, name);
    else
        lii_project_add_problem(
            p, 0, "", 0, 0, "warning: %s is not run, because manifest.json no longer has this stack; delete the file",
            join_path(path, search->folder, name));
}

/* Returns NULL if the folder has no valid manifest. */
static cJSON *read_manifest(li_project *p, const char *folder)
{
    char path[2 * LII_PATH_SIZE];
    const char *why;
    size_t len = 0;
    char *text = lii_file_read(join_path(path, folder, "manifest.json"), &len, &why);
    cJSON *manifest = NULL;

    if (text && lii_doc_parse(text, len, &manifest) == LI_E_NOMEM)
        p->is_out_of_memory = 1;
    free(text);
    return manifest;
}

static void add_cdk_stacks(li_project *p, const char *folder, const cJSON *manifest)
{
    folder_search search = { p, folder, lii_json_map_new(NULL) };
    char path[2 * LII_PATH_SIZE];
    const cJSON *artifact;

    if (!search.listed) {
        p->is_out_of_memory = 1;
        return;
    }
    cJSON_ArrayForEach(artifact, lii_member(manifest, "artifacts")) {
        const char *file = lii_member_text(lii_member(artifact, "properties"), "templateFile");

        if (file[0] && !lii_json_map_add(search.listed, file))
            p->is_out_of_memory = 1;
    }
    lii_folder_each(folder, ".template.json", add_cdk_stack, &search);
    if (p->paths.n > p->root->first) /* a new stack changes no other file that is read */
        lii_project_note_file(p, join_path(path, folder, "manifest.json"));
    lii_json_map_free(search.listed);
}

/* The stacks of each Stage of a CDK app are in a folder of their own. Stages are usually copies of one application, so
 * the user has to choose. Returns whether there are any. */
static int report_stages(li_project *p, const char *folder, const cJSON *manifest, int is_error)
{
    char path[2 * LII_PATH_SIZE];
    const char *stage = "";
    const cJSON *artifact;
    int has_stages;

    cJSON_ArrayForEach(artifact, lii_member(manifest, "artifacts")) {
        if (!stage[0] && strcmp(lii_member_text(artifact, "type"), "cdk:cloud-assembly") == 0)
            stage = lii_member_text(lii_member(artifact, "properties"), "directoryName");
    }
    has_stages = stage[0] != '\0';
    if (has_stages)
        lii_project_add_problem(p, is_error, "", 0, 0,
                                "%s%s: the stacks of a CDK Stage run only if you give its directory, such as %s",
                                is_error ? "" : "warning: ", folder, join_path(path, folder, stage));
    return has_stages;
}

/* cdk.out has a template for each stack. .serverless has one for the deployment bucket, and one for everything. Returns
 * 0 if the folder is neither. */
static int add_output(li_project *p, const char *folder)
{
    size_t first = p->root->first;
    cJSON *manifest;
    int has_stages;

    if (add_file(p, folder, "cloudformation-template-update-stack.json"))
        return 1;
    manifest = read_manifest(p, folder);
    add_cdk_stacks(p, folder, manifest);
    if (p->paths.n > first + 1)
        qsort((void *)(p->paths.items + first), p->paths.n - first, sizeof *p->paths.items, lii_compare_texts);
    p->root->is_assembly = p->paths.n > first;
    has_stages = report_stages(p, folder, manifest, !p->root->is_assembly);
    cJSON_Delete(manifest);
    return has_stages || p->root->is_assembly;
}

static void report_invalid_json(li_project *p, int is_error, const char *path, const char *text, size_t len)
{
    lii_json_error wrong = { 0, 0, 0, "it cannot be parsed" };

    lii_json_check(text, len, LII_JSON_DEPTH, &wrong);
    lii_project_add_problem(p, is_error, "", 0, 0, "%s%s:%u:%u: invalid JSON: %s", is_error ? "" : "warning: ", path,
                            wrong.line, wrong.column, wrong.reason);
}

/* cdk.json may name another output folder than cdk.out. Returns 1 if stacks were found, or an error was reported. */
static int add_cdk_output(li_project *p, const char *folder)
{
    char path[2 * LII_PATH_SIZE];
    const char *why, *output;
    size_t len = 0;
    char *text = lii_file_read(join_path(path, folder, "cdk.json"), &len, &why);
    cJSON *settings = NULL;
    li_status status = text ? lii_doc_parse(text, len, &settings) : LI_OK;
    int is_found;

    if (status == LI_E_NOMEM)
        p->is_out_of_memory = 1;
    output = lii_member_text(settings, "output");
    if (!output[0])
        output = "cdk.out";
    is_found = add_output(p, lii_path_is_absolute(output) ? output : join_path(path, folder, output));
    if (status == LI_E_JSON)
        report_invalid_json(p, !is_found, join_path(path, folder, "cdk.json"), text, len);
    cJSON_Delete(settings);
    free(text);
    return is_found || status == LI_E_JSON;
}

static void search_folder(li_project *p, const char *folder)
{
    char path[2 * LII_PATH_SIZE];
    const char *advice;

    if (add_output(p, folder))
        return;
    if (add_file(p, folder, "template.yaml") || add_file(p, folder, "template.yml") ||
        add_file(p, folder, "template.json"))
        return;
    if (add_cdk_output(p, folder) || add_output(p, join_path(path, folder, ".serverless")))
        return;
    if (lii_file_exists(join_path(path, folder, "cdk.json"), NULL))
        advice = "run `cdk synth` first";
    else if (lii_file_exists(join_path(path, folder, "serverless.yml"), NULL))
        advice = "run `serverless package` first";
    else
        advice = lii_project_option_name(p, "give --template the path of the file", "give the path of the file");
    lii_project_add_problem(p, 1, "", 0, 0, "%s: no template found in this directory; %s", folder, advice);
}

void lii_project_find(li_project *p, const char *path)
{
    lii_file_info info;
    char *slash;

    p->root->first = p->paths.n;
    if (lii_file_exists(path, &info) && info.is_folder)
        search_folder(p, path);
    else
        add_path(p, path);
    if (p->paths.n > STACKS_MAX)
        lii_project_add_problem(p, 1, "", 0, 0, "%s has more than %d stacks; give the path of one template", path,
                                STACKS_MAX);
    p->root->end = p->paths.n;
    if (p->root->end == p->root->first || lii_path_resolve(p->paths.items[p->root->first], p->root->folder))
        return;
    slash = strrchr(p->root->folder, '/');
    if (slash == p->root->folder) /* the root folder keeps its slash */
        slash++;
    if (slash)
        *slash = '\0';
}

/* ---- the environments of CDK's stacks */

static void note_cdk_value(lii_cdk_value *value, const char *text)
{
    if (!value->is_named)
        snprintf(value->text, sizeof value->text, "%s", text);
    else if (strcmp(value->text, text) != 0)
        value->text[0] = '\0';
    value->is_named = 1;
}

/* It is aws://ACCOUNT/REGION, with unknown-account or unknown-region for what a stack leaves open. CDK also accepts
 * placeholders such as YOUR_ACCOUNT, with which no engine could be created. */
static void note_cdk_environment(li_project *p, const char *environment)
{
    enum { ACCOUNT_DIGITS = 12 };
    char account[32], region[32];

    if (sscanf(environment, "aws://%31[^/]/%31s", account, region) != 2)
        return;
    if (strspn(account, "0123456789") == ACCOUNT_DIGITS && !account[ACCOUNT_DIGITS])
        note_cdk_value(&p->cdk_account, account);
    if (strcmp(region, "unknown-region") != 0 && !region[strspn(region, "abcdefghijklmnopqrstuvwxyz0123456789-")])
        note_cdk_value(&p->cdk_region, region);
}

void lii_project_read_cdk_environment(li_project *p)
{
    cJSON *manifest = read_manifest(p, p->root->folder);
    const char *first = p->paths.items[p->root->first];
    const char *separator = lii_os_last_separator(first);
    const cJSON *artifact;

    cJSON_ArrayForEach(artifact, lii_member(manifest, "artifacts")) {
        const char *file = lii_member_text(lii_member(artifact, "properties"), "templateFile");

        if (p->root->is_assembly || strcmp(file, separator ? separator + 1 : first) == 0)
            note_cdk_environment(p, lii_member_text(artifact, "environment"));
    }
    cJSON_Delete(manifest);
}
