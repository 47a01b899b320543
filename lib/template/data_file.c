/* data_file.c - reads a JSON or YAML file that is not a template, such as samconfig.yaml, with the template's reader. The
 * files of project/ call it. */
#include <stdio.h>
#include <string.h>

#include "json/document.h"
#include "template/reader.h"
#include "template/tree.h"

enum { MEMORY_MAX = 256 << 20 };

static void ignore_warning(void *user, const lii_node *at, const char *text)
{
    (void)user;
    (void)at;
    (void)text;
}

/* A number is raw text, because a double would lose digits. */
static cJSON *convert(const lii_node *node)
{
    cJSON *made;

    if (!node || node->kind == LII_NULL)
        return cJSON_CreateNull();
    if (node->kind == LII_BOOL)
        return cJSON_CreateBool(lii_tree_is(node, "true"));
    if (node->kind == LII_NUMBER)
        return cJSON_CreateRaw(node->text);
    if (node->kind == LII_TEXT)
        return cJSON_CreateString(node->text);
    made = node->kind == LII_MAP ? cJSON_CreateObject() : cJSON_CreateArray();
    for (const lii_node *each = node->first; each; each = each->next) {
        if (node->kind == LII_MAP)
            lii_doc_add(made, each->key, convert(each));
        else
            lii_doc_append(made, convert(each));
    }
    return made;
}

static cJSON *read_into(lii_tree *tree, const char *text, int is_yaml, lii_data_file_error *error)
{
    lii_wrong wrong = { .warn = ignore_warning };
    const lii_node *root;

    if (setjmp(tree->end) != 0) {
        error->is_out_of_memory = tree->status == LI_E_NOMEM;
        if (!error->is_out_of_memory)
            snprintf(error->why, sizeof error->why, "the expanded document is larger than the limit of 256 MB");
        return NULL;
    }
    if (is_yaml)
        root = lii_tree_read_yaml(tree, text, strlen(text), &wrong);
    else
        root = lii_tree_read_json(tree, text, strlen(text), &wrong);
    if (wrong.why) {
        error->is_out_of_memory = 0;
        error->line = wrong.line;
        snprintf(error->why, sizeof error->why, "%s", wrong.why);
        return NULL;
    }
    if (root)
        lii_tree_json(tree, root); /* it ends the reading if YAML's aliases expand beyond the limit */
    return convert(root);
}

cJSON *lii_data_file_read(const char *text, int is_yaml, lii_data_file_error *error)
{
    lii_tree tree = { .most = MEMORY_MAX };
    cJSON *document;

    *error = (lii_data_file_error){ .is_out_of_memory = 1, .why = "out of memory" };
    document = read_into(&tree, text, is_yaml, error);
    lii_tree_fini(&tree);
    if (lii_doc_is_complete(document))
        return document;
    cJSON_Delete(document);
    return NULL;
}
