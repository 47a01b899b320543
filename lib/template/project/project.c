/* project.c - creates and frees a project, and keeps its lists of problems and files. */
#include <stdarg.h>

#include "base/error.h"
#include "base/options.h"
#include "base/os.h"
#include "template/project/stack_names.h"
#include "template/reader.h"

enum { PROBLEMS_MAX = 10000, PROBLEM_SIZE = 2 * LII_PATH_SIZE };

/* ---- for the other files of this folder */

int lii_project_append(li_project *p, lii_pointers *list, void *item)
{
    size_t capacity = list->capacity;
    void **items = list->items;

    if (item && list->n == capacity) {
        capacity = 2 * capacity + 8;
        items = (void **)realloc((void *)items, capacity * sizeof *items);
    }
    if (!item || !items) {
        p->is_out_of_memory = 1;
        return 0;
    }
    items[list->n++] = item;
    list->items = items;
    list->capacity = capacity;
    return 1;
}

typedef struct project_problem {
    li_project_problem out;
    lii_diagnostic diagnostic;
    char texts[];
} project_problem;

/* Replaces each text that is not NULL by a copy in a new problem. Returns NULL if memory ran out. */
static project_problem *copy_texts(const char **texts[], size_t n)
{
    size_t size = 0;
    project_problem *problem;

    for (size_t i = 0; i < n; i++)
        size += *texts[i] ? strlen(*texts[i]) + 1 : 0;
    problem = malloc(sizeof *problem + size);
    for (size_t i = 0, at = 0; problem && i < n; i++) {
        size = *texts[i] ? strlen(*texts[i]) + 1 : 0;
        if (size > 0)
            *texts[i] = memcpy(problem->texts + at, *texts[i], size);
        at += size;
    }
    return problem;
}

void lii_project_add_diagnostic(li_project *p, const lii_diagnostic *given)
{
    char whole[LII_DIAGNOSTIC_SIZE], effect[LII_DIAGNOSTIC_SIZE];
    lii_diagnostic d = *given;
    const char *text = NULL;
    const char **texts[] = { &text, &d.file, &d.resource, &d.effect, &d.remedy, &d.subject, &d.declaration };
    int is_error = d.kind == LII_DIAGNOSTIC_ERROR;
    project_problem *problem;

    if (is_error)
        p->n_errors++;
    if ((is_error ? p->n_errors : p->problems.n) > PROBLEMS_MAX)
        return;
    lii_mask_diagnostic(p, &d, effect);
    text = lii_diagnostic_format(&d, whole);
    problem = copy_texts(texts, sizeof texts / sizeof texts[0]);
    if (!lii_project_append(p, &p->problems, problem) || !problem) {
        free(problem);
        return;
    }
    problem->diagnostic = d;
    problem->out = (li_project_problem){ sizeof problem->out, d.file, text, d.line, d.column, is_error, 0 };
}

void lii_project_add_problem(li_project *p, int is_error, const char *file, uint32_t line, uint32_t column,
                             const char *format, ...)
{
    lii_diagnostic_kind kind = is_error ? LII_DIAGNOSTIC_ERROR : LII_DIAGNOSTIC_WARNING;
    char text[PROBLEM_SIZE];
    va_list args;

    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    lii_project_add_diagnostic(
        p, &(lii_diagnostic){ .kind = kind, .line = line, .column = column, .file = file, .effect = text });
}

void lii_project_drop_problems(li_project *p, size_t n_kept)
{
    while (p->problems.n > n_kept)
        free(p->problems.items[--p->problems.n]);
    p->n_errors = 0;
}

void lii_project_note_file(li_project *p, const char *path)
{
    char real[LII_PATH_SIZE];
    const cJSON *added;

    if (lii_path_resolve(path, real) || lii_json_map_get(p->file_set, real))
        return;
    added = lii_json_map_add(p->file_set, real);
    lii_project_append(p, &p->files, added ? added->string : NULL);
}

char *lii_project_read_text(li_project *p, const char *path)
{
    const char *why;
    size_t len = 0;
    char *text = lii_file_read_text(path, &len, &why);

    lii_project_note_file(p, path);
    if (!text)
        lii_project_add_problem(p, 1, path, 0, 0, "%s", why);
    return text;
}

const char *lii_project_option_name(const li_project *p, const char *flag, const char *name)
{
    return p->flags & LI_PROJECT_COMMAND_LINE ? flag : name;
}

const li_template_call *lii_project_next_call(const li_project *p, lii_call_cursor *at)
{
    for (; at->template < p->templates.n; at->template++, at->next = 0) {
        const li_template_call *call = li_template_get_call(p->templates.items[at->template], at->next++);

        if (call)
            return call;
    }
    return NULL;
}

/* ---- reading and freeing */

li_status li_project_options_init(li_project_options *options, size_t size)
{
    static const li_project_options defaults = LI_PROJECT_OPTIONS_INIT;

    return lii_options_init(options, size, &defaults, sizeof defaults);
}

static li_project *new_project(const li_project_options *o, size_t n_roots)
{
    li_project *p = calloc(1, sizeof *p);

    if (!p)
        return NULL;
    p->flags = o->flags;
    p->account = strdup(o->account ? o->account : "000000000000");
    p->region = strdup(o->region ? o->region : "us-east-1");
    p->endpoint = strdup(o->endpoint ? o->endpoint : "localhost");
    p->file_set = lii_json_map_new(NULL);
    p->parameters = lii_json_map_new(NULL);
    p->owners = lii_json_map_new(NULL);
    p->stored = lii_json_map_new(NULL);
    p->roots = calloc(n_roots, sizeof *p->roots);
    if (p->roots)
        p->n_roots = n_roots;
    if (!p->account || !p->region || !p->endpoint)
        p->is_out_of_memory = 1;
    if (!p->file_set || !p->parameters)
        p->is_out_of_memory = 1;
    if (!p->owners || !p->stored || !p->roots)
        p->is_out_of_memory = 1;
    return p;
}

/* Adds the keys that may name the function of a call. A function that a condition leaves out has its logical ID. */
static void note_variable_keys(li_project *p, lii_json_map *known, const li_template_call *call)
{
    const char *keys = lii_call_variable_keys(call);
    char key[1000];
    size_t len;

    if (call->type && strstr(call->type, "::Function") && !lii_json_map_add(known, call->logical_id))
        p->is_out_of_memory = 1;
    for (; *keys; keys += len + 1) {
        len = strcspn(keys, "\n");
        snprintf(key, sizeof key, "%.*s", (int)len, keys);
        if (!lii_json_map_add(known, key))
            p->is_out_of_memory = 1;
    }
}

static void check_variable_keys(li_project *p, const char *path)
{
    lii_json_map *known = lii_json_map_new(NULL);
    lii_call_cursor at = { 0, 0 };
    const li_template_call *call;
    const cJSON *each;

    while ((call = lii_project_next_call(p, &at)) != NULL)
        note_variable_keys(p, known, call);
    cJSON_ArrayForEach(each, p->variables) {
        if (strcmp(each->string, "Parameters") != 0 && !lii_json_map_get(known, each->string))
            lii_project_add_problem(p, 0, path, 0, 0,
                                    "the key \"%.200s\" matches no function, so its variables are not set; use a "
                                    "logical ID, a function name, Stack/Function or Parameters",
                                    each->string);
    }
    lii_json_map_free(known);
}

/* `serverless package` leaves the service's region beside its template. */
static void read_serverless_region(li_project *p)
{
    char path[LII_PATH_SIZE + 30];
    cJSON *state = NULL;
    const char *region;
    char *text;

    snprintf(path, sizeof path, "%s/serverless-state.json", p->root->folder);
    if (p->root->config.region[0] || !lii_file_exists(path, NULL))
        return;
    text = lii_project_read_text(p, path);
    if (text && lii_doc_parse(text, strlen(text), &state) != LI_OK)
        lii_project_add_problem(p, 0, path, 0, 0, "the file cannot be read as JSON, so its region is not used");
    region = lii_member_text(lii_member(lii_member(state, "service"), "provider"), "region");
    snprintf(p->root->config.region, sizeof p->root->config.region, "%s", region);
    cJSON_Delete(state);
    free(text);
}

static void read_root(li_project *p, const li_private_project_input *input, const li_project_options *o)
{
    p->root->builds = lii_json_map_new(NULL);
    if (!p->root->builds)
        p->is_out_of_memory = 1;
    if (!p->root->folder[0]) /* the template is missing, which reading it reports */
        return;
    lii_samconfig_read(p, o->config_env ? o->config_env : "default", input->skips_deploy, &p->root->config);
    read_serverless_region(p);
    lii_project_read_cdk_environment(p);
}

static void read_project(li_project *p, const li_private_project_input *input, const li_project_options *o)
{
    const char *env_file = o->env_file ? o->env_file : p->roots[0].config.env_vars;
    size_t i;

    p->n_roots = 0;
    for (i = 0; i < input->n_paths; i++) {
        p->root = &p->roots[p->n_roots];
        p->root->given = input->paths[i];
        lii_project_find(p, input->paths[i]);
        if (!lii_roots_drop_repeated(p))
            p->n_roots++;
    }
    for (i = 0; i < p->n_roots; i++) {
        p->root = &p->roots[i];
        read_root(p, input, o);
    }
    lii_roots_check_configs(p, o->env_file != NULL);
    if (!(p->flags & LI_PROJECT_CONFIG_ONLY) && !p->is_out_of_memory) {
        if (p->n_errors == 0 && env_file[0])
            lii_env_file_read(p, env_file);
        if (p->n_errors == 0)
            lii_project_read_templates(p, o, input);
        if (p->n_errors == 0 && p->variables)
            check_variable_keys(p, env_file);
    }
    p->n_read_problems = p->problems.n;
}

static li_status fail_with_first_error(const li_project *p, li_error *err)
{
    const project_problem *found = p->problems.items[0];
    const li_project_problem *problem;
    const char *name;

    for (size_t i = 1; !found->out.is_error; i++)
        found = p->problems.items[i];
    problem = &found->out;
    /* err has little space */
    name = lii_os_last_separator(problem->file);
    name = name ? name + 1 : problem->file;
    if (problem->line > 0)
        return lii_error(err, LI_E_INVALID, LI_DETAIL_NONE, NULL, "%s:%u: %s", name, problem->line, problem->text);
    if (name[0])
        return lii_error(err, LI_E_INVALID, LI_DETAIL_NONE, NULL, "%s: %s", name, problem->text);
    return lii_error(err, LI_E_INVALID, LI_DETAIL_NONE, NULL, "%s", problem->text);
}

li_status li_project_read(const char *path, const li_project_options *options, li_project **out, li_error *err)
{
    const li_private_project_input input = { .paths = &path, .n_paths = 1 };

    return li_private_project_read(&input, options, out, err);
}

li_status li_private_project_read(const li_private_project_input *input, const li_project_options *options,
                                  li_project **out, li_error *err)
{
    li_project_options o = LI_PROJECT_OPTIONS_INIT;
    li_status status = options ? lii_options_read(&o, sizeof o, options, "li_project_options", err) : LI_OK;
    li_project *p;

    if (out)
        *out = NULL;
    if (status != LI_OK)
        return status;
    if (!input->paths[0] || !out || (!o.parameters && o.n_parameters > 0))
        return lii_is_null(err, "path, parameters or project");
    p = new_project(&o, input->n_paths);
    if (p && !p->is_out_of_memory)
        read_project(p, input, &o);
    if (!p || p->is_out_of_memory) {
        li_project_free(p);
        return lii_no_memory(err, "a project");
    }
    *out = p;
    if (p->n_errors != 0)
        return fail_with_first_error(p, err);
    return LI_OK;
}

void li_project_free(li_project *p)
{
    if (!p)
        return;
    lii_project_drop_problems(p, 0);
    lii_names_free(p->names);
    while (p->paths.n > 0)
        free(p->paths.items[--p->paths.n]);
    while (p->templates.n > 0)
        li_template_free(p->templates.items[--p->templates.n]);
    free((void *)p->problems.items);
    free((void *)p->paths.items);
    free((void *)p->templates.items);
    free((void *)p->files.items);
    lii_json_map_free(p->file_set);
    lii_json_map_free(p->parameters);
    lii_json_map_free(p->secrets);
    lii_json_map_free(p->owners);
    lii_json_map_free(p->stored);
    while (p->n_roots > 0) {
        lii_project_root *root = &p->roots[--p->n_roots];

        cJSON_Delete(root->config.parameters);
        lii_json_map_free(root->builds);
        lii_json_map_free(root->origins);
        lii_json_map_free(root->assets);
    }
    free(p->roots);
    cJSON_Delete(p->variables);
    free(p->account);
    free(p->region);
    free(p->endpoint);
    free(p);
}

/* ---- getters */

const li_project_problem *li_project_get_problem(const li_project *p, size_t i)
{
    const project_problem *problem = p && i < p->problems.n ? p->problems.items[i] : NULL;

    return problem ? &problem->out : NULL;
}

const lii_diagnostic *li_private_project_get_diagnostic(const li_project *p, size_t i)
{
    const project_problem *problem = p && i < p->problems.n ? p->problems.items[i] : NULL;

    return problem ? &problem->diagnostic : NULL;
}

void li_private_project_listen(li_project *p, void (*listener)(void *user, const lii_diagnostic *d), void *user)
{
    p->listener = listener;
    p->listener_user = user;
}

const li_template *li_project_get_template(const li_project *p, size_t i)
{
    if (p && i < p->templates.n)
        return p->templates.items[i];
    return NULL;
}

const char *li_project_get_path(const li_project *p, size_t i)
{
    if (p && i < p->paths.n)
        return p->paths.items[i];
    return NULL;
}

const char *li_project_get_file(const li_project *p, size_t i)
{
    if (p && i < p->files.n)
        return p->files.items[i];
    return NULL;
}

const char *li_project_get_folder(const li_project *p)
{
    return p ? p->roots[0].folder : "";
}

const char *li_private_project_get_root(const li_project *p, size_t i, const char **first_template)
{
    if (!p || i >= p->n_roots)
        return NULL;
    if (first_template)
        *first_template = li_project_get_path(p, p->roots[i].first);
    return p->roots[i].folder;
}

const char *li_project_get_region(const li_project *p)
{
    return p ? p->roots[0].config.region : "";
}

const char *li_project_get_cdk_region(const li_project *p)
{
    return p ? p->cdk_region.text : "";
}

const char *li_project_get_cdk_account(const li_project *p)
{
    return p ? p->cdk_account.text : "";
}
