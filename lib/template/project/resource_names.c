/* resource_names.c - chooses the IDs of a stack's resources while its template is read; see stack_names.h. read.c calls
 * it, and the template reader does so through a lii_namer. */
#include "base/slice.h"
#include "template/project/stack_names.h"

/* The types of names in lii_stack_names.taken. */
#define TAKEN_ID "id"
#define TAKEN_STACK "stack"
#define TAKEN_OUTPUT "output"
#define TAKEN_LAYER "layer"

/* ---- names that are taken */

/* Returns the index of the root that has the name, or NULL if the name is free. */
static const cJSON *find_taker(const li_project *p, const char *type, const char *name)
{
    char key[LII_KEY_SIZE + 10];

    snprintf(key, sizeof key, "%s %s", type, name);
    return lii_member(lii_json_map_get(p->names->taken, key), "Root");
}

/* root is NULL for a stack that is gone. */
static void take_name(li_project *p, const char *type, const char *name, const lii_project_root *root)
{
    char key[LII_KEY_SIZE + 10];
    cJSON *taker;

    snprintf(key, sizeof key, "%s %s", type, name);
    taker = lii_json_map_add(p->names->taken, key);
    if (!lii_doc_set(taker, "Root", cJSON_CreateNumber(root ? (double)(root - p->roots) : -1)))
        p->is_out_of_memory = 1;
}

static int is_of_current_root(const li_project *p, const cJSON *taker)
{
    return taker && taker->valueint == p->names->current->root - p->roots;
}

static void take_stored_names(li_project *p, const lii_stored_stack *stored, const lii_project_root *root)
{
    const cJSON *each;

    cJSON_ArrayForEach(each, stored->resources->object) {
        take_name(p, strstr(each->string, LII_STACK_NAME) ? TAKEN_STACK : TAKEN_ID, lii_member_text(each, "Id"), root);
    }
}

static void reset_taken(li_project *p)
{
    lii_stack_names *names = p->names;
    size_t i;

    lii_json_map_free(names->taken);
    names->taken = lii_json_map_new(NULL);
    for (i = 0; i < names->n_stored; i++)
        if (!names->stored[i].is_matched)
            take_stored_names(p, &names->stored[i], NULL);
    for (i = 0; i < names->n_stacks; i++)
        if (names->stacks[i].stored)
            take_stored_names(p, names->stacks[i].stored, names->stacks[i].root);
}

/* ---- the namer */

/* Puts the name of the current stack before a name that is taken. If another root has it, that is the AWS::StackName,
 * which differs from the other only in a CDK app. */
static const char *find_free_name(li_project *p, const char *type, const char *name)
{
    const lii_named_stack *stack = p->names->current;
    const cJSON *taker = find_taker(p, type, name);
    char *result = p->names->result;
    unsigned n;

    if (!taker)
        return name;
    snprintf(result, LII_KEY_SIZE, "%s-%s", stack->stack_name, name);
    if (!stack->stack_name[0] || is_of_current_root(p, taker) || find_taker(p, type, result))
        snprintf(result, LII_KEY_SIZE, "%s-%s", stack->name, name);
    for (n = 2; find_taker(p, type, result); n++)
        snprintf(result, LII_KEY_SIZE, "%s%u-%s", stack->name, n, name);
    return result;
}

static const cJSON *find_stored_resource(const lii_named_stack *stack, const char *key)
{
    return stack->stored ? lii_json_map_get(stack->stored->resources, key) : NULL;
}

/* Returns "" for a new resource. The copy that `sam build` has written is read after its template, with the same IDs. */
static const char *find_known_id(const lii_named_stack *stack, const char *key)
{
    const cJSON *known = lii_json_map_get(stack->resources, key);

    return lii_member_text(known ? known : find_stored_resource(stack, key), "Id");
}

static const char *choose_resource_id(void *user, const char *key, const char *id)
{
    li_project *p = user;
    const char *known = find_known_id(p->names->current, key);

    return known[0] ? known : find_free_name(p, TAKEN_ID, id);
}

/* No call has this name, so it is noted here. */
static const char *choose_nested_stack_name(void *user, const char *key, const char *name)
{
    li_project *p = user;
    const lii_named_stack *stack = p->names->current;
    const char *known = find_known_id(stack, key);

    name = known[0] ? known : find_free_name(p, TAKEN_STACK, name);
    if (stack->is_read || lii_json_map_get(stack->resources, key))
        return name;
    if (!lii_json_map_set(stack->resources, key, "Id", name))
        p->is_out_of_memory = 1;
    return name;
}

/* A package finds the outputs of a CDK app by their names. The server only prints those of several roots. */
static const char *choose_output_name(void *user, const char *name)
{
    li_project *p = user;

    if (!is_of_current_root(p, find_taker(p, TAKEN_OUTPUT, name)))
        return name;
    return find_free_name(p, TAKEN_OUTPUT, name);
}

static int is_layer_taken(void *user, const char *name)
{
    return find_taker(user, TAKEN_LAYER, name) != NULL;
}

static const char *find_export(void *user, const char *key)
{
    const li_project *p = user;
    const cJSON *exported = lii_json_map_get(p->exports, key);

    return exported ? lii_member_text(exported, "Value") : NULL;
}

lii_namer lii_names_namer(li_project *p)
{
    return (lii_namer){ .name_resource = choose_resource_id,
                        .name_nested_stack = choose_nested_stack_name,
                        .name_output = choose_output_name,
                        .has_layer = is_layer_taken,
                        .find_export = find_export,
                        .path = p->paths.items[p->names->current - p->names->stacks],
                        .user = p,
                        .stack = p->names->current->name,
                        .first_folder = p->names->current->first_folder,
                        .first_name = p->names->current->first_name };
}

/* ---- before and after a template is read */

void lii_names_enter(li_project *p, size_t index)
{
    lii_named_stack *stack = &p->names->stacks[index];

    if (index == 0)
        reset_taken(p);
    p->names->current = stack;
    stack->is_read = 0;
    lii_json_map_free(stack->resources);
    stack->resources = lii_json_map_new(NULL);
    if (!stack->resources)
        p->is_out_of_memory = 1;
}

/* Work may still be waiting for a resource whose condition has become false. */
static void note_resource(li_project *p, const li_template_call *call)
{
    static const char work_calls[] = "CreateFunction CreateQueue CreateStream CreateTable CreateBucket";
    const lii_named_stack *stack = p->names->current;
    const char *key = lii_call_key(call);
    cJSON *resource = lii_json_map_add(stack->resources, key);
    int has_work = lii_is_listed(work_calls, call->name);

    if (!lii_member(resource, "Id")) {
        lii_entry_set(resource, "Id", call->logical_id);
        take_name(p, TAKEN_ID, call->logical_id, stack->root);
    }
    if (has_work || lii_has_work(find_stored_resource(stack, key)))
        lii_entry_set(resource, "HasWork", "1");
    if (!lii_doc_is_complete(resource))
        p->is_out_of_memory = 1;
}

static void note_layer_name(li_project *p, const li_template_call *call)
{
    cJSON *input = cJSON_Parse(call->input);

    if (!input)
        p->is_out_of_memory = 1;
    take_name(p, TAKEN_LAYER, lii_member_text(input, "LayerName"), p->names->current->root);
    cJSON_Delete(input);
}

void lii_names_take(li_project *p, const li_template *read)
{
    const li_template_call *call;
    size_t i;

    for (i = 0; (call = li_template_get_call(read, i)) != NULL; i++) {
        if (lii_call_key(call))
            note_resource(p, call);
        else
            take_name(p, TAKEN_OUTPUT, call->logical_id, p->names->current->root);
        if (strcmp(call->name, "PublishLayerVersion") == 0)
            note_layer_name(p, call);
    }
    p->names->current->is_read = read != NULL;
}
