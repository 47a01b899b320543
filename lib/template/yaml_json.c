/* yaml_json.c - converts a YAML document that is not a template, such as samconfig.yaml, to JSON. project/samconfig.c
 * calls it. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "template/reader.h"
#include "template/tree.h"

enum { MEMORY_MAX = 64 << 20 };

static void ignore_warning(void *user, const lii_node *at, const char *text)
{
    (void)user;
    (void)at;
    (void)text;
}

static char *convert(lii_tree *tree, const char *text, char *why, size_t size)
{
    lii_wrong wrong = { .warn = ignore_warning };
    const lii_node *root;

    if (setjmp(tree->end) != 0) {
        if (tree->status == LI_E_NOMEM)
            snprintf(why, size, "out of memory");
        else
            snprintf(why, size, "the expanded document is larger than the limit of 64 MB");
        return NULL;
    }
    root = lii_tree_read_yaml(tree, text, strlen(text), &wrong);
    if (!wrong.why)
        return strdup(root ? lii_tree_json(tree, root) : "null");
    snprintf(why, size, "line %u: %s", wrong.line, wrong.why);
    return NULL;
}

char *lii_yaml_to_json(const char *text, char *why, size_t size)
{
    lii_tree tree = { .most = MEMORY_MAX };
    char *json;

    snprintf(why, size, "out of memory");
    json = convert(&tree, text, why, size);
    lii_tree_fini(&tree);
    return json;
}
