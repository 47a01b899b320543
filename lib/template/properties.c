/* properties.c - looks up properties in the table of property_table.c, and reports those that are unknown, malformed or
 * unsupported. */
#include "template/properties.h"

#include <strings.h>

#include "template/sam.h"

/* Copies the next word of a list. Returns NULL at its end. */
static char *next_word(li_template *t, const char **words)
{
    size_t len = strcspn(*words, " ");
    char *word = len ? lii_tree_copy(&t->tree, *words, len) : NULL;

    *words += len;
    if (**words == ' ')
        (*words)++;
    return word;
}

/* In an index, the text of a property is its kind, and its `state` is the number of its row. */
static void index_names(li_template *t, lii_node *index, const char *names, int row)
{
    char *name, *kind;

    while ((name = next_word(t, &names)) != NULL) {
        kind = strchr(name, '/');
        if (kind)
            *kind++ = '\0';
        lii_tree_put_text(&t->tree, index, name, kind ? kind : "")->state = row;
    }
}

/* Lists for each section the numbers of the rows of the property table that it has. */
static void list_section_rows(li_template *t)
{
    lii_node row = { .kind = LII_NULL };

    t->sections = lii_tree_new(&t->tree, LII_MAP, NULL, NULL);
    for (; lii_property_rows[row.state].sections; row.state++) {
        const char *sections = lii_property_rows[row.state].sections;
        const char *name;

        while ((name = next_word(t, &sections)) != NULL) {
            lii_node *rows = lii_tree_get(t->sections, name);

            if (!rows)
                rows = lii_tree_put(&t->tree, t->sections, name, &(lii_node){ .kind = LII_LIST });
            lii_tree_add(&t->tree, rows, &row);
        }
    }
}

/* t->sections maps a section to the list of its rows, and after its first use to its index. */
static const lii_node *find_section(li_template *t, const char *section)
{
    lii_node *rows, *index, *each;

    if (!t->sections)
        list_section_rows(t);
    rows = lii_tree_get(t->sections, section);
    if (!lii_tree_is_list(rows))
        return rows;
    each = rows->first;
    for (index = lii_tree_put_map(&t->tree, t->sections, rows->key); each; each = each->next)
        index_names(t, index, lii_property_rows[each->state].names, each->state);
    return index;
}

int lii_section_is_known(li_template *t, const char *section)
{
    return find_section(t, section) != NULL;
}

int lii_property_is_needed(li_template *t, const char *section, const char *name)
{
    const lii_node *index = find_section(t, section);
    const lii_node *property = lii_tree_get(index, name);
    lii_property_class class;

    if (lii_is_state_machine(section)) /* the template runs without them */
        return 0;
    if (!property) /* an unknown property of a known section */
        return index != NULL;
    class = lii_property_rows[property->state].class;
    return class == LII_APPLIED || (class == LII_EMULATED && t->options.flags & LI_TEMPLATE_OTHER_SERVICES);
}

static lii_node key_of(const lii_node *member)
{
    if (member->key_line)
        return (lii_node){ .line = member->key_line, .column = member->key_column };
    return (lii_node){ .line = member->line, .column = member->column };
}

static int are_texts(const lii_node *node)
{
    const lii_node *each = node->kind == LII_LIST ? node->first : node;

    for (; each; each = node->kind == LII_LIST ? each->next : NULL)
        if (each->kind != LII_TEXT)
            return 0;
    return 1;
}

static void check_kind(li_template *t, const lii_node *node, char kind)
{
    static const char form[] = "%.100s must be %s";

    if (node->kind == LII_NULL || node->is_unknown || (lii_is_intrinsic(node) && kind != 't'))
        return;
    if (kind == 's' && node->kind != LII_TEXT && node->kind != LII_BOOL)
        lii_wrong_at(t, node, form, node->key, "a string");
    else if (kind == 'm' && node->kind != LII_MAP)
        lii_wrong_at(t, node, form, node->key, "a map");
    else if (kind == 'l' && node->kind != LII_LIST)
        lii_wrong_at(t, node, form, node->key, "a list");
    else if (kind == 'b' && !lii_tree_is_true(node) &&
             !(lii_tree_is_scalar(node) && strcasecmp(node->text, "false") == 0))
        lii_wrong_at(t, node, form, node->key, "true or false");
    else if (kind == 't' && !are_texts(node))
        lii_wrong_at(t, node, form, node->key, "a string or a list of strings");
}

int lii_properties_check_names(li_template *t, const char *section, const lii_node *properties, const char *what)
{
    const lii_node *index = find_section(t, section);
    const lii_node *each, *property;
    size_t n_errors = t->n_errors;

    if (!lii_tree_is_map(properties) || lii_is_intrinsic(properties))
        return 1;
    for (each = properties->first; each; each = each->next) {
        lii_node at = key_of(each);

        property = lii_tree_get(index, each->key);
        if (property) {
            check_kind(t, each, property->text[0]);
        } else if (strncmp(each->key, "Fn::", 4) != 0) {
            /* an error is not repeated as a warning */
            int is_first = lii_first(t, "property %u:%u %s", at.line, at.column, each->key);

            if (what)
                lii_wrong_at(t, &at, "%s has no property \"%.100s\"%s", what, each->key,
                             lii_mean(t, each->key, NULL, index));
            else if (is_first)
                lii_warn_at(t, &at, "the unknown property \"%.100s\" is ignored%s", each->key,
                            lii_mean(t, each->key, NULL, index));
        }
    }
    return n_errors == t->n_errors;
}

/* False, nothing, or a map whose Enabled is false. */
static int is_off(const lii_node *value)
{
    if (!value || lii_tree_is_scalar(value))
        return !value || value->kind == LII_NULL || !value->text[0] || strcasecmp(value->text, "false") == 0;
    return value->n == 0 || (lii_tree_get(value, "Enabled") && is_off(lii_tree_get(value, "Enabled")));
}

/* Values that only AWS knows cause no warning of their own here. */
static const lii_node *quiet_value(li_template *t, const lii_node *node)
{
    t->is_quiet++;
    node = lii_value(t, node);
    t->is_quiet--;
    return node;
}

static void warn_inside(li_template *t, const char *section, const lii_node *value)
{
    const lii_node *each;

    for (each = lii_tree_first_of(value); each; each = lii_tree_next_of(value, each)) {
        lii_properties_check_names(t, section, each, NULL);
        lii_properties_warn(t, section, each);
    }
}

void lii_properties_warn(li_template *t, const char *section, const lii_node *properties)
{
    const lii_node *index = find_section(t, section);
    const lii_node *each, *property;

    for (each = lii_tree_first_member(properties); each; each = each->next) {
        const lii_property_row *row;
        lii_node at = key_of(each);
        const char *inner;

        property = lii_tree_get(index, each->key);
        if (!property)
            continue;
        row = &lii_property_rows[property->state];
        if (row->class == LII_UNSUPPORTED && !is_off(quiet_value(t, each)))
            lii_warn_at(t, &at, "%s is not supported: %s", each->key, row->advice);
        if (row->class != LII_APPLIED || lii_tree_is_scalar(each))
            continue;
        inner = lii_tree_format(&t->tree, "%s.%s", section, each->key);
        if (find_section(t, inner))
            warn_inside(t, inner, quiet_value(t, each));
    }
}
