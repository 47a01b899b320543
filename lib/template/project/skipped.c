/* skipped.c - chooses the skipped resources that the server hands to an emulator, from the descriptions of all stacks
 * (template/skipped.c).
 *
 * The search begins at the functions' environment variables and at the nodes that are always chosen, and follows references and imports. From a resource it
 * also goes to those of the same service that refer to it, such as the client of a user pool. */
#include "template/project/project.h"
#include "template/reader.h"

enum { EXPORT_CHAIN_MAX = 20 };

typedef struct skipped_search {
    lii_pointers nodes; /* of all stacks */
    lii_table by_key;   /* their resources and exports */
    lii_skipped **end;  /* of the list of chosen nodes */
} skipped_search;

static li_status collect_nodes(li_project *p, skipped_search *s)
{
    lii_skipped *node;

    for (size_t i = 0; i < p->templates.n; i++) {
        while ((node = lii_template_take_skipped(p->templates.items[i])) != NULL) {
            if (!lii_project_append(p, &s->nodes, node)) {
                lii_skipped_free(node);
                return LI_E_NOMEM;
            }
            node->template_index = i;
            if (node->kind == LII_SKIPPED_VARIABLE || node->kind == LII_SKIPPED_STORED_VALUE)
                continue;
            if (lii_table_put(&s->by_key, node->key, strlen(node->key), node, NULL) != LI_OK)
                return LI_E_NOMEM;
        }
    }
    return LI_OK;
}

/* Types are AWS::SERVICE::NAME. Only a resource has one. */
static int is_same_service(const char *type, const char *other)
{
    return type && other && strncmp(type, other, (size_t)(strrchr(type, ':') - type) + 1) == 0;
}

static void link_needs(const skipped_search *s, lii_skipped *node)
{
    for (lii_skipped_need *need = node->needs; need < node->needs + node->n_needs; need++) {
        need->from = node;
        need->to = lii_table_get(&s->by_key, need->key, strlen(need->key));
        if (need->to && is_same_service(node->type, need->to->type)) {
            need->next_dependent = need->to->dependents;
            need->to->dependents = need;
        }
    }
}

static void choose_node(skipped_search *s, lii_skipped *node)
{
    if (!node || node->is_chosen)
        return;
    node->is_chosen = 1;
    *s->end = node;
    s->end = &node->next;
}

/* Returns 0 if the node has this function already, or enough others. */
static int note_function(lii_skipped *node, const char *function)
{
    if (node->n_functions == LII_SKIPPED_FUNCTIONS)
        return 0;
    for (size_t i = 0; i < node->n_functions; i++)
        if (strcmp(node->functions[i], function) == 0)
            return 0;
    snprintf(node->functions[node->n_functions++], sizeof node->functions[0], "%s", function);
    return 1;
}

/* The function gets the IDs that `from` needs. An export passes on the IDs that it needs, and a resource does not. */
static void add_function(skipped_search *s, const lii_skipped *from, const char *function, int depth)
{
    for (size_t i = 0; i < from->n_needs; i++) {
        lii_skipped *node = from->needs[i].to;

        choose_node(s, node);
        if (!node || !note_function(node, function))
            continue;
        if (node->kind == LII_SKIPPED_EXPORT && depth < EXPORT_CHAIN_MAX)
            add_function(s, node, function, depth + 1);
    }
}

/* Whether the file of environment variables replaces the template's value. */
static int is_overridden(const li_project *p, const lii_skipped *variable)
{
    const char *name = variable->key;
    const char *keys = variable->variable_keys;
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

static void search_nodes(const li_project *p, skipped_search *s, lii_skipped *const *chosen)
{
    for (size_t i = s->nodes.n; i > 0; i--) /* backwards, so that dependents are in the order of the templates */
        link_needs(s, s->nodes.items[i - 1]);
    for (size_t i = 0; i < s->nodes.n; i++) {
        const lii_skipped *node = s->nodes.items[i];

        if (node->kind == LII_SKIPPED_VARIABLE && !is_overridden(p, node))
            add_function(s, node, node->function, 0);
    }
    for (size_t i = 0; i < s->nodes.n; i++) {
        lii_skipped *node = s->nodes.items[i];

        if (node->is_always_chosen)
            choose_node(s, node);
    }
    for (const lii_skipped *node = *chosen; node; node = node->next) { /* the list grows meanwhile */
        for (size_t i = 0; i < node->n_needs; i++)
            choose_node(s, node->needs[i].to);
        for (const lii_skipped_need *need = node->dependents; need; need = need->next_dependent)
            choose_node(s, need->from);
    }
}

/* Returns a resource that `from` needs and that was not chosen, or NULL. It follows at most one import. */
static const lii_skipped *find_unchosen(const lii_skipped *from)
{
    for (size_t i = 0; i < from->n_needs; i++) {
        const lii_skipped *node = from->needs[i].to;

        if (node && node->kind == LII_SKIPPED_EXPORT && from->kind != LII_SKIPPED_EXPORT)
            node = find_unchosen(node);
        if (node && node->kind == LII_SKIPPED_RESOURCE && !node->is_chosen)
            return node;
    }
    return NULL;
}

/* A stored value causes a resource to be created only if an environment variable reads it from SSM. Many are meant for
 * other deployments, and name networks or databases, which are slow to create. */
static void warn_of_invented_id(li_project *p, const lii_skipped *node)
{
    const lii_skipped *missing = node->kind == LII_SKIPPED_STORED_VALUE ? find_unchosen(node) : NULL;
    char effect[400];
    const lii_diagnostic problem = {
        .kind = LII_DIAGNOSTIC_ADVICE,
        .file = p->paths.items[node->template_index],
        .line = node->line,
        .resource = node->key,
        .effect = effect,
        .remedy = "To have the emulator create that resource, give a function an environment variable with its Ref"
    };

    if (!missing)
        return;
    snprintf(effect, sizeof effect, "its value refers to %.255s, which is not created, so it has an invented ID",
             missing->logical_id);
    lii_project_add_diagnostic(p, &problem);
    p->n_read_problems = p->problems.n; /* otherwise the next apply would drop it */
}

li_status li_private_project_take_skipped(li_project *p, lii_skipped **chosen)
{
    skipped_search s = { .by_key = { .allocator = &lii_malloc_allocator }, .end = chosen };
    li_status status = collect_nodes(p, &s);

    *chosen = NULL;
    if (status == LI_OK)
        search_nodes(p, &s, chosen);
    for (size_t i = 0; i < s.nodes.n; i++)
        warn_of_invented_id(p, s.nodes.items[i]);
    for (size_t i = 0; i < s.nodes.n; i++) {
        lii_skipped *node = s.nodes.items[i];

        if (!node->is_chosen)
            lii_skipped_free(node);
    }
    lii_table_fini(&s.by_key);
    free((void *)s.nodes.items);
    return status;
}

int32_t li_private_project_has_user_pool(const li_project *p)
{
    for (size_t i = 0; i < p->templates.n; i++)
        if (lii_template_has_skipped(p->templates.items[i], "AWS::Cognito::UserPool"))
            return 1;
    return 0;
}
