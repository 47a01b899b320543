/* roots.c - keeps the stacks of several --template options apart. Their authors did not write them for one engine, so
 * each gets a stack name of its own, and what cannot be shared is reported. project.c, read.c and code.c call it. */
#include <ctype.h>

#include "base/os.h"
#include "template/project/project.h"

enum { KEY_SIZE = 400 };

/* ---- stack names */

/* The caller names the first stack with a parameter. */
static int is_name_taken(const li_project *p, const li_project_options *o, const char *name)
{
    static const char prefix[] = "AWS::StackName=";
    const lii_project_root *each;
    size_t i;

    for (i = 0; i < o->n_parameters; i++)
        if (strncmp(o->parameters[i], prefix, strlen(prefix)) == 0 &&
            strcmp(o->parameters[i] + strlen(prefix), name) == 0)
            return 1;
    for (each = p->roots; each != p->root; each++)
        if (strcmp(each->stack_name[0] ? each->stack_name : each->config.chosen_name, name) == 0)
            return 1;
    return 0;
}

/* Returns the last part of the folder's path that is not the output folder of a tool, and its length in *len. */
static const char *find_project_name(const char *folder, size_t *len)
{
    static const char *const outputs[] = { "/cdk.out", "/.serverless", "/.aws-sam/build" };
    size_t end = strlen(folder);
    size_t begin, i;

    for (i = 0; i < sizeof outputs / sizeof outputs[0]; i++) {
        size_t n = strlen(outputs[i]);

        if (end > n && strncmp(folder + end - n, outputs[i], n) == 0)
            end -= n;
    }
    for (begin = end; begin > 0 && folder[begin - 1] != '/'; begin--)
        ;
    *len = end - begin;
    return folder + begin;
}

/* The name of the file without its extension, or that of the folder if a tool has chosen the file's name. */
static void derive_name(const li_project *p, char *name, size_t size)
{
    const char *path = p->paths.items[p->root->first];
    const char *slash = lii_os_last_separator(path);
    const char *source = slash ? slash + 1 : path;
    size_t len = strcspn(source, ".");
    size_t n = 0;
    size_t i;

    if (strstr(source, "template"))
        source = find_project_name(p->root->folder, &len);
    for (i = 0; i < len && n + 1 < size; i++)
        if (isalnum((unsigned char)source[i]) || (source[i] == '-' && n > 0))
            name[n++] = source[i];
    name[n] = '\0';
    if (n == 0)
        snprintf(name, size, "stack");
}

/* Returns the earlier root that has the template with this index, or NULL. */
static const lii_project_root *find_earlier_root(const li_project *p, size_t template)
{
    char own[LII_PATH_SIZE], other[LII_PATH_SIZE];
    const lii_project_root *each;
    size_t i;

    if (lii_path_resolve(p->paths.items[template], own))
        return NULL;
    for (each = p->roots; each != p->root; each++) {
        if (strcmp(each->folder, p->root->folder) != 0)
            continue;
        for (i = each->first; i < each->end; i++)
            if (!lii_path_resolve(p->paths.items[i], other) && strcmp(own, other) == 0)
                return each;
    }
    return NULL;
}

int lii_roots_drop_repeated(li_project *p)
{
    lii_project_root *root = p->root;
    const lii_project_root *earlier = NULL;
    size_t i;

    for (i = root->first; i < root->end && !earlier; i++)
        earlier = find_earlier_root(p, i);
    if (!earlier)
        return 0;
    if (earlier->end - earlier->first != root->end - root->first) {
        lii_project_add_problem(p, 1, "", 0, 0, "%s: this template is given twice; give either it or its directory",
                                (const char *)p->paths.items[i - 1]);
        return 0;
    }
    while (p->paths.n > root->first)
        free(p->paths.items[--p->paths.n]);
    memset(root, 0, sizeof *root);
    return 1;
}

void lii_roots_name_stack(li_project *p, const li_project_options *o)
{
    lii_project_root *root = p->root;
    char derived[100];
    unsigned n;

    if (root == p->roots)
        return;
    memcpy(root->stack_name, root->config.chosen_name, sizeof root->stack_name);
    if (root->stack_name[0] && !is_name_taken(p, o, root->stack_name))
        return;
    derive_name(p, derived, sizeof derived);
    snprintf(root->stack_name, sizeof root->stack_name, "%s", derived);
    for (n = 2; is_name_taken(p, o, root->stack_name); n++)
        snprintf(root->stack_name, sizeof root->stack_name, "%s%u", derived, n);
}

/* ---- settings of the whole server */

void lii_roots_check_configs(li_project *p, int has_env_file)
{
    const lii_samconfig *first = &p->roots[0].config;
    size_t i;

    for (i = 1; i < p->n_roots; i++) {
        const lii_samconfig *config = &p->roots[i].config;

        if (config->region[0] && strcmp(config->region, p->region) != 0)
            lii_project_add_problem(p, 0, "", 0, 0,
                                    "warning: %s is configured for the region %s, but all stacks run in %s; choose "
                                    "the region with --region",
                                    p->roots[i].folder, config->region, p->region);
        if (!has_env_file && config->env_vars[0] && strcmp(config->env_vars, first->env_vars) != 0)
            lii_project_add_problem(p, 0, config->path, 0, 0,
                                    "env_vars is read only for the first template; put the variables of all stacks "
                                    "into one file, and pass it with --env-vars");
    }
}

/* ---- calls */

static void write_address(char key[KEY_SIZE], const li_template_call *call)
{
    snprintf(key, KEY_SIZE, "%p", (const void *)call);
}

lii_project_root *lii_roots_find(const li_project *p, const li_template_call *call)
{
    char key[KEY_SIZE];
    const cJSON *index;

    write_address(key, call);
    index = lii_member(lii_json_map_get(p->owners, key), "Index");
    return &p->roots[index ? index->valueint : 0];
}

/* The member that has the name of the call's resource. NULL: several stacks may have this call. */
static const char *find_name_member(const li_template_call *call)
{
    static const char *const members[][2] = { { "CreateFunction", "FunctionName" },
                                              { "CreateQueue", "QueueName" },
                                              { "CreateTopic", "Name" },
                                              { "CreateEventBus", "Name" },
                                              { "CreateStream", "StreamName" },
                                              { "CreateTable", "TableName" },
                                              { "CreateStateMachine", "Name" },
                                              { "PutParameter", "Name" },
                                              { "CreateSecret", "Name" },
                                              { "Output", "Export" } };
    size_t i;

    for (i = 0; i < sizeof members / sizeof members[0]; i++)
        if (strcmp(call->name, members[i][0]) == 0)
            return members[i][1];
    return NULL;
}

/* names has the Index of the first template that creates each resource. */
static void claim_name(li_project *p, lii_json_map *names, size_t template, const li_template_call *call)
{
    const char *member = find_name_member(call);
    cJSON *input = member ? cJSON_Parse(call->input) : NULL;
    const cJSON *owner;
    char key[KEY_SIZE];

    if (!member)
        return;
    if (input && !lii_member_text(input, member)[0]) { /* an output that is not exported */
        cJSON_Delete(input);
        return;
    }
    snprintf(key, sizeof key, "%s %.300s", call->name, lii_member_text(input, member));
    owner = lii_member(lii_json_map_get(names, key), "Index");
    if (!input || (!owner && !lii_doc_add_number(lii_json_map_add(names, key), "Index", (double)template)))
        p->is_out_of_memory = 1;
    else if (owner && (size_t)owner->valueint < p->root->first)
        lii_project_add_problem(p, 1, p->paths.items[template], call->line, 0,
                                "%s: %s already has the name \"%.300s\"; rename one of the two %s", call->logical_id,
                                (const char *)p->paths.items[owner->valueint], lii_member_text(input, member),
                                strcmp(member, "Export") == 0 ? "exports" : "resources");
    cJSON_Delete(input);
}

static void note_owner(li_project *p, const li_template_call *call)
{
    char key[KEY_SIZE];

    write_address(key, call);
    if (!lii_doc_add_number(lii_json_map_add(p->owners, key), "Index", (double)(p->root - p->roots)))
        p->is_out_of_memory = 1;
}

void lii_roots_index_calls(li_project *p)
{
    lii_call_cursor at = { 0, 0 };
    const li_template_call *call;
    lii_json_map *names;

    if (p->n_roots == 1)
        return;
    names = lii_json_map_new(NULL);
    p->root = p->roots;
    while ((call = lii_project_next_call(p, &at)) != NULL) {
        while (at.template >= p->root->end)
            p->root++;
        claim_name(p, names, at.template, call);
        if (call->code && p->root != p->roots)
            note_owner(p, call);
    }
    lii_json_map_free(names);
}
