/* value.c - intrinsics: a node of the template as the plain value that it stands for. */
#include "template/value.h"

#include <ctype.h>
#include <stdlib.h>

#include "base/format/names.h"
#include "template/nested.h"

typedef lii_node *take(li_template *t, const lii_node *args, const lii_node *at);

lii_node *lii_unknown(li_template *t, const lii_node *at, const char *text)
{
    lii_node *node = lii_tree_new(&t->tree, LII_TEXT, text, at);

    node->is_unknown = 1;
    return node;
}

static lii_node *text_node(li_template *t, const lii_node *at, const char *text)
{
    return lii_tree_new(&t->tree, LII_TEXT, text, at);
}

lii_node *lii_arguments(li_template *t, const lii_node *args, const lii_node *at, unsigned least, unsigned most,
                        const char *form)
{
    lii_node *list = lii_value(t, args);

    if (list && list->is_unknown)
        return NULL;
    if (!lii_tree_is_list(list) || list->n < least || list->n > most) {
        lii_refuse_value(t, at, form);
        return NULL;
    }
    return list;
}

static const lii_node *child(const lii_node *list, unsigned i)
{
    const lii_node *node = lii_tree_first_item(list);

    while (node && i-- > 0)
        node = node->next;
    return node;
}

/* The name in a Ref or an Fn::GetAtt, or NULL. With AWS::LanguageExtensions, another intrinsic function may give it. */
static const char *referred_name(li_template *t, const lii_node *given)
{
    const lii_nested *file;
    const lii_node *value;

    if (!lii_tree_is_map(given))
        return lii_tree_text_or(given, NULL);
    file = lii_nested_find(t, given->line);
    if (!(file ? file->has_loops : t->has_loops))
        return NULL;
    value = lii_value(t, given);
    if (!lii_tree_is_scalar(value))
        return NULL;
    return file ? lii_nested_name(t, file, value->text) : value->text;
}

static lii_node *take_ref(li_template *t, const lii_node *args, const lii_node *at)
{
    const char *name = referred_name(t, args);

    if (!name || !name[0])
        return REFUSE(t, at, "Ref requires the name of a parameter or resource");
    return lii_ref(t, name, at);
}

static lii_node *take_get_att(li_template *t, const lii_node *args, const lii_node *at)
{
    const char *name = referred_name(t, lii_tree_is_list(args) ? args->first : args);
    const lii_node *attribute = lii_value(t, child(args, 1));
    const char *dot = name && !lii_tree_is_list(args) ? strchr(name, '.') : NULL;

    if (dot)
        return lii_attribute(t, lii_tree_copy(&t->tree, name, (size_t)(dot - name)), dot + 1, at);
    if (!name || !lii_tree_is_scalar(attribute) || args->n != 2)
        return REFUSE(t, at, "Fn::GetAtt requires RESOURCE.ATTRIBUTE");
    return lii_attribute(t, name, attribute->text, at);
}

/* A growing text in the arena. */
typedef struct growing {
    char *data;
    size_t len, room;
} growing;

static void add(li_template *t, growing *to, const char *bytes, size_t len)
{
    if (to->len + len + 1 > to->room) {
        char *more = lii_tree_alloc(&t->tree, to->room = (to->len + len + 1) * 2);

        if (to->len)
            memcpy(more, to->data, to->len);
        to->data = more;
    }
    memcpy(to->data + to->len, bytes, len);
    to->len += len;
    to->data[to->len] = '\0';
}

static const char *as_text(li_template *t, const lii_node *node)
{
    if (lii_tree_is_scalar(node))
        return node->text;
    return lii_tree_json(&t->tree, node);
}

/* What ${NAME} is: of the map that came with it, or as Ref and GetAtt have it. */
static const lii_node *variable(li_template *t, const char *name, const lii_node *map, const lii_node *at)
{
    const lii_node *given = lii_tree_get(map, name);
    const char *dot = strchr(name, '.');

    if (given)
        return lii_value(t, given);
    if (dot)
        return lii_attribute(t, lii_tree_copy(&t->tree, name, (size_t)(dot - name)), dot + 1, at);
    return lii_ref(t, name, at);
}

static lii_node *take_sub(li_template *t, const lii_node *args, const lii_node *at)
{
    const lii_node *pattern = args->kind == LII_LIST ? child(args, 0) : args;
    const lii_node *map = child(args, 1);
    int is_wrong_list = args->kind == LII_LIST && (args->n > 2 || (map && map->kind != LII_MAP));
    const lii_node *value;
    growing out = { NULL, 0, 0 };
    const char *c, *begin, *end, *name;
    lii_node *result;
    int is_unknown = 0;
    int is_given = 0;

    if (pattern && pattern->kind == LII_MAP)
        pattern = lii_value(t, pattern);
    if (!lii_tree_is_scalar(pattern) || is_wrong_list)
        return REFUSE(t, at, "Fn::Sub requires a string, or a list of a string and a map of variables");
    add(t, &out, "", 0);
    for (c = pattern->text; (begin = strstr(c, "${")) != NULL; c = end + 1) {
        add(t, &out, c, (size_t)(begin - c));
        end = strchr(begin, '}');
        if (!end)
            return REFUSE(t, at, "\"${\" has no closing \"}\"");
        if (begin[2] == '!') { /* ${!X} is ${X} */
            add(t, &out, "${", 2);
            add(t, &out, begin + 3, (size_t)(end - begin - 2));
            continue;
        }
        for (begin += 2; isspace((unsigned char)*begin); begin++)
            ;
        name = lii_tree_copy(&t->tree, begin, (size_t)(end - begin));
        ((char *)(size_t)name)[strcspn(name, " \t\r\n")] = '\0';
        value = variable(t, name, map, at);
        if (!value)
            continue;
        if (value->is_unknown)
            is_unknown = 1;
        if (value->is_given)
            is_given = 1;
        add(t, &out, as_text(t, value), strlen(as_text(t, value)));
    }
    add(t, &out, c, strlen(c));
    result = text_node(t, at, out.data);
    result->is_unknown = is_unknown;
    result->is_given = is_given;
    result->spells_secret = c[0] && strstr(pattern->text, ":secret:");
    return result;
}

static lii_node *take_join(li_template *t, const lii_node *args, const lii_node *at)
{
    const lii_node *list = lii_arguments(t, args, at, 2, 2, "Fn::Join requires a delimiter and a list");
    const lii_node *item;
    const char *between;
    growing out = { NULL, 0, 0 };
    lii_node *result;
    int is_unknown = 0;
    int is_given = 0;
    int spells_secret = 0;

    if (!list)
        return lii_unknown(t, at, "");
    item = child(list, 1);
    if (item->is_unknown && !lii_tree_is_list(item))
        return lii_unknown(t, at, item->text);
    if (!lii_tree_is_scalar(list->first) || !lii_tree_is_list(item))
        return REFUSE(t, at, "Fn::Join requires a delimiter and a list");
    between = list->first->text;
    add(t, &out, "", 0);
    for (item = item->first; item; item = item->next) {
        const char *piece = as_text(t, item);

        add(t, &out, piece, strlen(piece));
        spells_secret = strncmp(piece, ":secret:", strlen(":secret:")) == 0;
        if (item->next)
            add(t, &out, between, strlen(between));
        if (item->is_unknown)
            is_unknown = 1;
        if (item->is_given)
            is_given = 1;
    }
    result = text_node(t, at, out.data);
    result->spells_secret = spells_secret;
    result->is_unknown = is_unknown;
    result->is_given = is_given;
    return result;
}

/* A generated name may have its stack's as a prefix, whose hyphens CDK's secretName does not expect (see take_select). */
static int is_generated_secret_name(const li_template *t, const lii_node *text)
{
    if (!text->is_of_secret_arn)
        return 0;
    for (const lii_resource *r = t->resources; r; r = r->next)
        if (r->name && strcmp(r->name, text->text) == 0 && strcmp(r->type, "AWS::SecretsManager::Secret") == 0)
            return !lii_tree_get(r->properties, "Name");
    return 0;
}

static lii_node *take_split(li_template *t, const lii_node *args, const lii_node *at)
{
    const lii_node *list = lii_arguments(t, args, at, 2, 2, "Fn::Split requires a delimiter and a string");
    const char *c, *end;
    lii_node *out = lii_tree_new(&t->tree, LII_LIST, NULL, at);
    size_t len;

    if (!list)
        return lii_unknown(t, at, "");
    if (!lii_tree_is_scalar(list->first) || !lii_tree_is_scalar(list->first->next) || !list->first->text[0])
        return REFUSE(t, at, "Fn::Split requires a delimiter and a string");
    out->is_unknown = list->first->next->is_unknown;
    out->is_of_secret_arn = list->first->next->is_of_secret_arn ||
                            lii_arn_is_of(list->first->next->text, LI_Z, "secretsmanager");
    if (is_generated_secret_name(t, list->first->next)) {
        lii_tree_add(&t->tree, out, text_node(t, at, list->first->next->text));
        return out;
    }
    len = strlen(list->first->text);
    for (c = list->first->next->text; (end = strstr(c, list->first->text)) != NULL; c = end + len)
        lii_tree_add(&t->tree, out, text_node(t, at, lii_tree_copy(&t->tree, c, (size_t)(end - c))));
    lii_tree_add(&t->tree, out, text_node(t, at, c));
    lii_secrets_note_parts(t, list->first->next->text, out);
    return out;
}

static lii_node *take_select(li_template *t, const lii_node *args, const lii_node *at)
{
    static const char form[] = "Fn::Select requires an index (0 or greater) and a list";
    const lii_node *list = lii_arguments(t, args, at, 2, 2, form);
    const lii_node *from, *found;
    lii_node *copy;
    unsigned long i;
    char *end;

    if (!list)
        return lii_unknown(t, at, "");
    from = list->first->next;
    if (from->is_unknown && from->kind != LII_LIST)
        return lii_unknown(t, at, from->text);
    if (!lii_tree_is_scalar(list->first) || !isdigit((unsigned char)list->first->text[0]) || from->kind != LII_LIST)
        return REFUSE(t, at, "%s", form);
    i = strtoul(list->first->text, &end, 10);
    found = *end == '\0' && i < from->n ? child(from, (unsigned)i) : NULL;
    if (!found && from->is_unknown) { /* of a text that only AWS knows */
        const char *text = from->first ? as_text(t, from->first) : "unknown";

        return lii_unknown(t, at, lii_tree_format(&t->tree, "%s-%lu", text, i));
    }
    /* AWS names a secret ID-RANDOM, and CDK's secretName joins those two parts of its ARN. Here the name is only ID. */
    if (!found && from->is_of_secret_arn && i == 1)
        return NULL;
    if (!found)
        return REFUSE(t, at, "Fn::Select: index %s is out of range for a list of %u", list->first->text, from->n);
    copy = lii_tree_new(&t->tree, found->kind, found->text, at);
    *copy = *found;
    copy->is_of_secret_arn = from->is_of_secret_arn;
    if (from->is_unknown)
        copy->is_unknown = 1;
    return copy;
}

enum { MAPPING_NAME, TOP_LEVEL_KEY, SECOND_LEVEL_KEY, MAPPING_OPTIONS }; /* the arguments of Fn::FindInMap */

/* The argument with this index is not in map. */
static lii_node *refuse_mapping_key(li_template *t, const lii_node *list, unsigned index, const lii_node *map,
                                    const lii_node *at)
{
    const char *name = child(list, MAPPING_NAME)->text;
    const char *key = child(list, index)->text;
    const char *suggested = lii_mean(t, key, NULL, map);

    if (index == MAPPING_NAME)
        return REFUSE(t, at, "the mapping \"%.100s\" is not defined%s", name, suggested);
    if (index == TOP_LEVEL_KEY)
        return REFUSE(t, at, "mapping %.100s has no key \"%.100s\"%s", name, key, suggested);
    return REFUSE(t, at, "mapping %.100s has no key \"%.100s\" below %s%s", name, key, child(list, TOP_LEVEL_KEY)->text,
                  suggested);
}

static lii_node *take_find_in_map(li_template *t, const lii_node *args, const lii_node *at)
{
    const lii_node *list = lii_arguments(t, args, at, 3, 4, "Fn::FindInMap requires a mapping name and two keys");
    const lii_node *map, *standard;
    unsigned i;

    if (!list)
        return lii_unknown(t, at, "");
    map = t->mappings;
    standard = lii_tree_get(child(list, MAPPING_OPTIONS), "DefaultValue");
    for (i = MAPPING_NAME; i <= SECOND_LEVEL_KEY; i++) {
        const lii_node *key = child(list, i);
        const lii_node *found;

        if (!lii_tree_is_scalar(key))
            return REFUSE(t, at, "Fn::FindInMap requires a mapping name and two keys");
        found = lii_tree_get(map, key->text);
        if (!found && standard)
            return lii_value(t, standard);
        if (!found && key->is_unknown)
            return lii_unknown(t, at, "");
        if (!found)
            return refuse_mapping_key(t, list, i, map, at);
        map = found;
    }
    return lii_value(t, map);
}

static lii_node *take_if(li_template *t, const lii_node *args, const lii_node *at)
{
    static const char form[] = "Fn::If requires a condition name, a value if true and a value if false";
    const lii_node *condition, *if_true, *if_false;

    if (!lii_tree_is_list(args) || args->n != 3 || !lii_tree_is_scalar(args->first))
        return REFUSE(t, at, "%s", form);
    condition = args->first;
    if_true = condition->next;
    if_false = if_true->next;
    if (condition->kind == LII_BOOL && !lii_tree_get(t->conditions, lii_tree_word(condition)))
        return REFUSE(t, at, "%s", form);
    if (lii_condition_named(t, condition->text, condition))
        return lii_value(t, if_true);
    return lii_value(t, if_false);
}

static lii_node *take_length(li_template *t, const lii_node *args, const lii_node *at)
{
    const lii_node *value = lii_value(t, args);

    if (!value || value->kind != LII_LIST)
        return REFUSE(t, at, "Fn::Length requires a list");
    return lii_tree_new(&t->tree, LII_NUMBER, lii_tree_format(&t->tree, "%u", value->n), at);
}

static lii_node *take_json(li_template *t, const lii_node *args, const lii_node *at)
{
    const lii_node *value = lii_value(t, args);

    return text_node(t, at, value ? lii_tree_json(&t->tree, value) : "");
}

static const struct function {
    const char *name;
    take *take;
} functions[] = {
    { "Ref", take_ref },
    { "Fn::GetAtt", take_get_att },
    { "Fn::Sub", take_sub },
    { "Fn::Join", take_join },
    { "Fn::If", take_if },
    { "Fn::Select", take_select },
    { "Fn::Split", take_split },
    { "Fn::FindInMap", take_find_in_map },
    { "Fn::Base64", lii_take_base64 },
    { "Fn::GetAZs", lii_take_zones },
    { "Fn::ImportValue", lii_take_import },
    { "Fn::Cidr", lii_take_cidr },
    { "Fn::Length", take_length },
    { "Fn::ToJsonString", take_json },
    { "Fn::Transform", lii_take_transform },
    { "Fn::GetStackOutput", lii_take_stack_output },
};

static lii_node *call_function(li_template *t, const lii_node *node)
{
    const lii_node *args = node->first;
    size_t i;

    for (i = 0; i < sizeof functions / sizeof functions[0]; i++)
        if (strcmp(args->key, functions[i].name) == 0)
            return functions[i].take(t, args, args);
    if (lii_is_condition(args->key))
        return lii_tree_new(&t->tree, LII_BOOL, lii_condition(t, node) ? "true" : "false", node);
    return REFUSE(
        t, args, "unknown intrinsic function %.100s%s", args->key,
        lii_mean(t, args->key,
                 "Ref Fn::GetAtt Fn::Sub Fn::Join Fn::If Fn::Select Fn::Split Fn::FindInMap Fn::Base64 Fn::GetAZs "
                 "Fn::ImportValue Fn::Cidr Fn::Length Fn::ToJsonString Fn::Transform Fn::Equals Fn::And Fn::Or Fn::Not",
                 NULL));
}

static int is_function(const lii_node *map)
{
    return map->n == 1 && (strcmp(map->first->key, "Ref") == 0 || (strncmp(map->first->key, "Fn::", 4) == 0 &&
                                                                   strncmp(map->first->key, "Fn::ForEach::", 13) != 0));
}

static void warn_of_dynamic_reference(li_template *t, const lii_node *node)
{
    lii_diagnostic d = { .kind = LII_DIAGNOSTIC_WARNING, .code = LII_PROBLEM_NEEDS_EMULATOR };

    d.effect = lii_tree_format(&t->tree, "the dynamic reference %.200s is left unchanged", node->text);
    d.remedy = "use --emulator to resolve it";
    lii_report(t, node, d);
}

/* Secrets and parameters that are looked up while AWS deploys. */
static lii_node *take_scalar(li_template *t, const lii_node *node)
{
    if (!node->is_unknown) {
        if (!(t->options.flags & LI_TEMPLATE_OTHER_SERVICES) && lii_first(t, "resolve %s", node->text))
            warn_of_dynamic_reference(t, node);
        return lii_unknown(t, node, node->text);
    }
    return (lii_node *)(size_t)node;
}

/* Adds the members of an included file to the map that has the Fn::Transform beside other keys. */
static void merge_included(li_template *t, lii_node *map, const lii_node *args)
{
    const lii_node *included = lii_take_transform(t, args, args);
    const lii_node *each;

    if (!included || included->is_unknown)
        return;
    if (!lii_tree_is_map(included))
        lii_wrong_at(t, args, "a file that is included beside other keys must contain a map");
    for (each = lii_tree_first_member(included); each; each = each->next)
        lii_tree_put(&t->tree, map, each->key, each);
}

lii_node *lii_value(li_template *t, const lii_node *node)
{
    const lii_node *each;
    lii_node *out, *value;

    if (!node || !node->is_open)
        return (lii_node *)(size_t)node;
    if (lii_tree_is_scalar(node))
        return take_scalar(t, node);
    if (t->depth > 2 * LII_TREE_DEPTH)
        return REFUSE(t, node, "values refer to each other in a cycle, or are nested too deeply");
    t->depth++;
    if (node->kind == LII_MAP && is_function(node)) {
        value = call_function(t, node);
        t->depth--;
        if (!value || value->line == node->line)
            return value;
        out = lii_tree_new(&t->tree, value->kind, NULL, node); /* what is wrong with it is wrong here */
        *out = *value;
        out->line = node->line;
        out->column = node->column;
        return out;
    }
    out = lii_tree_new(&t->tree, node->kind, NULL, node);
    for (each = node->first; each; each = each->next) {
        if (node->kind == LII_MAP && strcmp(each->key, "Fn::Transform") == 0) {
            merge_included(t, out, each);
            continue;
        }
        value = lii_value(t, each);
        if (!value)
            continue;
        if (node->kind == LII_LIST)
            value = lii_tree_add(&t->tree, out, value);
        else
            value = lii_tree_put(&t->tree, out, each->key, value);
        value->key_line = each->key_line;
        value->key_column = each->key_column;
    }
    t->depth--;
    return out;
}

lii_node *lii_value_get(li_template *t, const lii_node *map, const char *key)
{
    return lii_value(t, lii_tree_get(map, key));
}
