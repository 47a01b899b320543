/* rename.c - copies the parts of a nested template with the names that they have in the root template; see nested.h. */
#include "base/os.h"
#include "template/nested.h"

#include "template/sam.h"

enum { ID_MAX = 255 };

/* What SAM generates for a resource has an ID that begins with that resource's. An undefined name stays undefined. */
const char *lii_nested_name(li_template *t, const lii_nested *file, const char *name)
{
    size_t whole = strlen(name);
    size_t len = whole < ID_MAX ? whole : ID_MAX;
    char *begin = lii_tree_copy(&t->tree, name, len);
    const char *found;

    if (strncmp(name, "AWS::", 5) == 0 && strcmp(name, "AWS::StackName") != 0)
        return name;
    for (; len > 0; len--) {
        begin[len] = '\0';
        found = lii_tree_text(file->names, begin);
        if (found && (len == whole || !strchr(found, '/')))
            return lii_tree_format(&t->tree, "%s%s", found, name + len);
    }
    return lii_tree_format(&t->tree, "%s/%s", file->id, name);
}

/* Returns the pieces of the new pattern of an Fn::Sub in a list. */
static void split_pattern(li_template *t, const lii_nested *file, const char *c, const lii_node *variables,
                          lii_node *pieces)
{
    const char *begin, *end;

    for (; (begin = strstr(c, "${")) != NULL && (end = strchr(begin, '}')) != NULL; c = end) {
        const char *name;

        begin += 2 + strspn(begin + 2, " \t\r\n");
        name = lii_tree_copy(&t->tree, begin, strcspn(begin, " \t\r\n}"));
        lii_tree_add(&t->tree, pieces, &(lii_node){ .text = lii_tree_copy(&t->tree, c, (size_t)(begin - c)) });
        if (*name == '!')
            name = lii_tree_copy(&t->tree, begin, (size_t)(end - begin));
        else if (!lii_tree_get(variables, name))
            name = lii_nested_name(t, file, name);
        lii_tree_add(&t->tree, pieces, &(lii_node){ .text = name });
    }
    lii_tree_add(&t->tree, pieces, &(lii_node){ .text = c });
}

static const char *rename_pattern(li_template *t, const lii_nested *file, const char *pattern,
                                  const lii_node *variables)
{
    lii_node pieces = { .kind = LII_LIST };
    const lii_node *each;
    size_t size = 1;
    char *text, *to;

    split_pattern(t, file, pattern, variables, &pieces);
    for (each = pieces.first; each; each = each->next)
        size += strlen(each->text);
    for (text = to = lii_tree_alloc(&t->tree, size), each = pieces.first; each; each = each->next)
        to = lii_stpcpy(to, each->text);
    return text;
}

/* The name of a mapping may be computed, so the prefix is joined to it. */
static void prefix_mapping(li_template *t, const lii_nested *file, lii_node *name)
{
    lii_node *join = lii_tree_new(&t->tree, LII_MAP, NULL, name);
    lii_node arguments = lii_tree_node(LII_LIST, NULL, name);
    lii_node parts = arguments;

    lii_tree_add(&t->tree, &parts, lii_tree_new(&t->tree, LII_TEXT, file->id, name));
    lii_tree_add(&t->tree, &parts, name);
    lii_tree_add(&t->tree, &arguments, lii_tree_new(&t->tree, LII_TEXT, "/", name));
    lii_tree_add(&t->tree, &arguments, &parts);
    lii_tree_put(&t->tree, join, "Fn::Join", &arguments);
    join->next = name->next;
    *name = *join;
}

void lii_nested_rename_condition(li_template *t, const lii_nested *file, lii_node *name)
{
    name->text = lii_tree_format(&t->tree, "%s/%s", file->id, lii_tree_word(name));
    name->kind = LII_TEXT;
    name->word = NULL;
}

static void rename_arguments(li_template *t, const lii_nested *file, lii_node *arguments)
{
    lii_node *first = lii_tree_is_list(arguments) ? arguments->first : arguments;
    const char *function = arguments->key;

    if (!first)
        return;
    if (first != arguments && strcmp(function, "Fn::FindInMap") == 0) {
        prefix_mapping(t, file, first);
        arguments->is_open = 1;
    }
    if (!lii_tree_is_scalar(first) || !first->text[0])
        return;
    if (strcmp(function, "Ref") == 0 || strcmp(function, "Fn::GetAtt") == 0)
        first->text = lii_nested_name(t, file, first->text);
    else if (strcmp(function, "Fn::Sub") == 0)
        first->text = rename_pattern(t, file, first->text, first == arguments ? NULL : first->next);
    else if (strcmp(function, "Fn::If") == 0)
        lii_nested_rename_condition(t, file, first);
}

lii_node *lii_nested_rename(li_template *t, const lii_nested *file, const lii_node *node, unsigned lines)
{
    lii_node *copy = lii_tree_new(&t->tree, node->kind, node->text, node);
    const lii_node *each;

    copy->line += lines;
    copy->key_line += copy->key_line ? lines : 0;
    for (each = node->first; each; each = each->next)
        if (node->kind == LII_LIST)
            lii_tree_add(&t->tree, copy, lii_nested_rename(t, file, each, lines));
        else
            lii_tree_put(&t->tree, copy, each->key, lii_nested_rename(t, file, each, lines));
    if (lii_is_intrinsic(copy))
        rename_arguments(t, file, copy->first);
    return copy;
}
