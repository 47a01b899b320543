/* condition.c - Conditions, and the functions that they are made of. */
#include "base/slice.h"
#include "template/sheet.h"

enum { CONDITION_NEW, CONDITION_EVALUATING, CONDITION_FALSE, CONDITION_TRUE }; /* lii_node.state */

int lii_is_condition(const char *function)
{
    return lii_is_listed("Fn::Equals Fn::And Fn::Or Fn::Not Condition", function);
}

/* Texts, or lists of them. 12 and "12" are one. */
static int are_equal(li_template *t, const lii_node *a, const lii_node *b)
{
    if (!a || !b)
        return a == b;
    if (lii_tree_is_scalar(a) && lii_tree_is_scalar(b))
        return strcmp(a->text, b->text) == 0;
    return strcmp(lii_tree_json(&t->tree, a), lii_tree_json(&t->tree, b)) == 0;
}

static int equals(li_template *t, const lii_node *args, const lii_node *at)
{
    if (!lii_tree_is_list(args) || args->n != 2) {
        lii_wrong_at(t, at, "Fn::Equals requires a list of two values");
        return 0;
    }
    return are_equal(t, lii_value(t, args->first), lii_value(t, args->last));
}

/* All are looked at, so that all that is wrong is said. */
static int all_or_any(li_template *t, const lii_node *args, const lii_node *at, int is_all)
{
    const lii_node *each;
    int n = 0;

    if (!lii_tree_is_list(args) || args->n < 2 || args->n > 10) {
        lii_wrong_at(t, at, "Fn::%s requires a list of 2 to 10 conditions", is_all ? "And" : "Or");
        return 0;
    }
    for (each = args->first; each; each = each->next)
        n += lii_condition(t, each);
    return is_all ? n == (int)args->n : n > 0;
}

int lii_condition(li_template *t, const lii_node *node)
{
    const lii_node *args = node->first;
    const char *name;
    int is_true = 0;

    if (node->kind != LII_MAP) {
        if (node->kind != LII_BOOL)
            lii_wrong_at(t, node, "a condition must be Fn::Equals, Fn::And, Fn::Or, Fn::Not or Condition: NAME");
        return lii_tree_is_true(node);
    }
    name = node->n == 1 ? args->key : "";
    if (t->depth > LII_TREE_DEPTH) {
        lii_wrong_at(t, node, "conditions are nested too deeply");
        return 0;
    }
    t->depth++;
    if (strcmp(name, "Condition") == 0 && lii_tree_is_scalar(args))
        is_true = lii_condition_named(t, args->text, args);
    else if (strcmp(name, "Fn::Equals") == 0)
        is_true = equals(t, args, node);
    else if (strcmp(name, "Fn::And") == 0 || strcmp(name, "Fn::Or") == 0)
        is_true = all_or_any(t, args, node, name[4] == 'A');
    else if (strcmp(name, "Fn::Not") == 0 && lii_tree_is_list(args) && args->n == 1)
        is_true = !lii_condition(t, args->first);
    else if (strcmp(name, "Fn::Not") == 0)
        lii_wrong_at(t, node, "Fn::Not requires a list of one condition");
    else if (node->n == 1 && (strcmp(name, "Ref") == 0 || strncmp(name, "Fn::", 4) == 0))
        is_true = lii_tree_is_true(lii_value(t, node));
    else
        lii_wrong_at(t, node, "the condition \"%.100s\" is not defined%s", name,
                     lii_mean(t, name, "Fn::Equals Fn::And Fn::Or Fn::Not Condition", NULL));
    t->depth--;
    return is_true;
}

int lii_condition_named(li_template *t, const char *name, const lii_node *at)
{
    lii_node *condition = lii_tree_get(t->conditions, at->word ? at->word : name);
    const char *where = t->where;

    if (!condition) {
        lii_wrong_at(t, at, "the condition \"%.100s\" is not defined%s", name, lii_mean(t, name, NULL, t->conditions));
        return 0;
    }
    if (condition->state == CONDITION_EVALUATING) {
        lii_wrong_at(t, condition, "the condition depends on itself");
        return 0;
    }
    /* now the missing value is an error */
    if (condition->state == CONDITION_NEW || (condition->is_unknown && t->need == LII_REQUIRED)) {
        unsigned n_missing = t->n_missing;

        condition->state = CONDITION_EVALUATING;
        t->where = lii_tree_format(&t->tree, "condition %.100s", name);
        condition->state = lii_condition(t, condition) ? CONDITION_TRUE : CONDITION_FALSE;
        condition->is_unknown = t->n_missing != n_missing && t->need != LII_REQUIRED;
        t->where = where;
    }
    if (condition->is_unknown)
        t->n_missing++;
    return condition->state == CONDITION_TRUE;
}
