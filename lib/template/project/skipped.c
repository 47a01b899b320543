/* skipped.c - chooses the skipped resources that the server hands to an emulator, from the descriptions of all stacks
 * (template/skipped.c).
 *
 * The search begins at the functions' environment variables, and follows references and imports. From a resource it
 * also goes to those of the same service that refer to it, such as the client of a user pool. */
#include "template/project/project.h"
#include "template/reader.h"

enum { NAMED_FUNCTIONS_MAX = 4 }; /* a warning names three, and says whether there are more */
enum { EXPORT_CHAIN_MAX = 20 };

typedef struct skipped_search {
    lii_json_map *nodes; /* the resources and exports of all stacks, by their keys */
    cJSON *variables;
    cJSON *reached; /* the keys of the nodes that were found, in that order */
} skipped_search;

/* Moves the members of one object or array to the end of another. */
static void move_members(cJSON *to, cJSON *from)
{
    while (from && from->child)
        lii_doc_append(to, cJSON_DetachItemViaPointer(from, from->child));
}

static void collect_stacks(const li_project *p, skipped_search *s)
{
    cJSON *nodes = cJSON_CreateObject();

    for (size_t i = 0; i < p->templates.n; i++) {
        cJSON *stack = cJSON_Parse(lii_template_get_skipped(p->templates.items[i]));

        if (!stack)
            lii_doc_fail(s->reached, NULL);
        move_members(nodes, lii_member(stack, "Nodes"));
        move_members(s->variables, lii_member(stack, "Variables"));
        cJSON_Delete(stack);
    }
    s->nodes = nodes ? lii_json_map_new(nodes) : NULL;
}

static cJSON *list_in(cJSON *node, const char *name)
{
    cJSON *list = lii_member(node, name);

    return list ? list : lii_doc_add_object(node, name);
}

/* Types are AWS::SERVICE::NAME. An export has none. */
static int is_same_service(const cJSON *one, const cJSON *other)
{
    const char *type = lii_member_text(one, "Type");
    const char *last_colon = strrchr(type, ':');

    return last_colon && strncmp(type, lii_member_text(other, "Type"), (size_t)(last_colon - type) + 1) == 0;
}

static void add_dependents(skipped_search *s)
{
    const cJSON *node, *need;

    cJSON_ArrayForEach(node, s->nodes->object) {
        cJSON_ArrayForEach(need, lii_member(node, "Needs")) {
            cJSON *needed = lii_json_map_get(s->nodes, need->string);

            if (needed && is_same_service(node, needed))
                lii_doc_add_string(list_in(needed, "Dependents"), node->string, "");
        }
    }
}

/* keys is an object whose members' names are those of nodes. */
static void reach_nodes(skipped_search *s, const cJSON *keys)
{
    const cJSON *key;

    cJSON_ArrayForEach(key, keys) {
        cJSON *node = lii_json_map_get(s->nodes, key->string);

        if (node && !lii_member(node, "Functions") && lii_doc_add_object(node, "Functions"))
            lii_doc_append(s->reached, cJSON_CreateString(key->string));
    }
}

/* The function has the IDs of these nodes. An export passes on the IDs that it needs, and a resource does not. */
static void add_function(skipped_search *s, const cJSON *keys, const char *function, int depth)
{
    const cJSON *key;

    reach_nodes(s, keys);
    cJSON_ArrayForEach(key, keys) {
        const cJSON *node = lii_json_map_get(s->nodes, key->string);
        cJSON *functions = lii_member(node, "Functions");

        if (!functions || lii_member(functions, function) || cJSON_GetArraySize(functions) >= NAMED_FUNCTIONS_MAX)
            continue;
        lii_doc_add_string(functions, function, "");
        if (!lii_member(node, "Type") && depth < EXPORT_CHAIN_MAX)
            add_function(s, lii_member(node, "Needs"), function, depth + 1);
    }
}

/* Whether the file of environment variables replaces the template's value. */
static int is_overridden(const li_project *p, const cJSON *variable)
{
    const char *name = lii_member_text(variable, "Name");
    const char *keys = lii_member_text(variable, "Keys");
    char key[1000];

    if (lii_member(lii_member(p->variables, "Parameters"), name))
        return 1;
    for (size_t len; p->variables && *keys; keys += len + 1) {
        len = strcspn(keys, "\n");
        snprintf(key, sizeof key, "%.*s", (int)len, keys);
        if (lii_member(lii_member(p->variables, key), name))
            return 1;
    }
    return 0;
}

static void search_nodes(const li_project *p, skipped_search *s)
{
    const cJSON *each;

    cJSON_ArrayForEach(each, s->variables) {
        if (!is_overridden(p, each))
            add_function(s, lii_member(each, "Needs"), lii_member_text(each, "Function"), 0);
    }
    cJSON_ArrayForEach(each, s->reached) { /* it grows meanwhile */
        const cJSON *node = lii_json_map_get(s->nodes, each->valuestring);

        reach_nodes(s, lii_member(node, "Needs"));
        reach_nodes(s, lii_member(node, "Dependents"));
    }
}

cJSON *li_private_project_list_skipped(const li_project *p)
{
    skipped_search s = { NULL, cJSON_CreateArray(), cJSON_CreateArray() };
    cJSON *chosen = cJSON_CreateObject();
    const cJSON *key;

    collect_stacks(p, &s);
    if (s.nodes) {
        add_dependents(&s);
        search_nodes(p, &s);
    }
    cJSON_ArrayForEach(key, s.reached) {
        lii_doc_add_copy(chosen, key->valuestring, lii_json_map_get(s.nodes, key->valuestring));
    }
    if (!s.nodes || !lii_doc_is_complete(s.nodes->object))
        lii_doc_fail(chosen, NULL);
    if (!lii_doc_is_complete(s.variables) || !lii_doc_is_complete(s.reached))
        lii_doc_fail(chosen, NULL);
    lii_json_map_free(s.nodes);
    cJSON_Delete(s.variables);
    cJSON_Delete(s.reached);
    if (lii_doc_is_complete(chosen))
        return chosen;
    cJSON_Delete(chosen);
    return NULL;
}
