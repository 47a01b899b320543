/* read_yaml.c - YAML by libyaml's events, as the SAM CLI reads it: !Ref and its like become their long form, yes and
 * off are booleans, dates stay text, anchors and << work. libyaml's own trees take quadratic time on nested
 * brackets. */
#include "base/os.h"
#include "template/tree.h"

#include <string.h>

#ifdef LII_HAVE_YAML
#include <yaml.h>

#include "base/slice.h"

typedef struct level {
    lii_node *node; /* a list or a map */
    const char *tag, *anchor;
    const char *key; /* that waits for its value; NULL: a key comes next */
    unsigned key_line, key_column;
    int is_merge;     /* that key is << */
    lii_node *merged; /* a list of what << brought; NULL: nothing */
} level;

typedef struct reader {
    const char *text, *end;
    lii_tree *tree;
    lii_wrong *wrong;
    lii_node *anchors; /* by name */
    lii_node *root;
    level levels[LII_TREE_DEPTH];
    int depth;
} reader;

static int fail(reader *r, unsigned line, unsigned column, const char *why)
{
    r->wrong->line = line;
    r->wrong->column = column;
    r->wrong->why = why;
    return -1;
}

/* The tags of CloudFormation, as the long forms are called. */
static const char *long_form(const char *tag)
{
    static const char *const known[] = { "Base64",
                                         "Cidr",
                                         "And",
                                         "Equals",
                                         "If",
                                         "Not",
                                         "Or",
                                         "FindInMap",
                                         "GetAtt",
                                         "GetAZs",
                                         "ImportValue",
                                         "Join",
                                         "Select",
                                         "Split",
                                         "Sub",
                                         "Transform",
                                         "Length",
                                         "ToJsonString",
                                         "ForEach",
                                         "Contains",
                                         "EachMemberEquals",
                                         "EachMemberIn",
                                         "RefAll",
                                         "ValueOf",
                                         "ValueOfAll",
                                         "GetStackOutput" };
    size_t i;

    if (strcmp(tag, "!Ref") == 0)
        return "Ref";
    if (strcmp(tag, "!Condition") == 0)
        return "Condition";
    for (i = 0; i < sizeof known / sizeof known[0]; i++)
        if (strcmp(tag + 1, known[i]) == 0)
            return known[i];
    return NULL;
}

/* !GetAtt A.B.C is ["A", "B.C"]. */
static const lii_node *split_attribute(reader *r, const lii_node *value)
{
    const char *dot = value->kind == LII_TEXT ? strchr(value->text, '.') : NULL;
    lii_node *list;

    if (!dot)
        return value;
    list = lii_tree_new(r->tree, LII_LIST, NULL, value);
    lii_tree_add(
        r->tree, list,
        lii_tree_new(r->tree, LII_TEXT, lii_tree_copy(r->tree, value->text, (size_t)(dot - value->text)), value));
    lii_tree_add(r->tree, list, lii_tree_new(r->tree, LII_TEXT, dot + 1, value));
    return list;
}

/* The node that a tag makes of a value; NULL: nobody knows the tag. */
static const lii_node *apply_tag(reader *r, const char *tag, const lii_node *value)
{
    const char *name;
    lii_node *map;

    if (!tag || tag[0] != '!' || tag[1] == '\0')
        return value;
    name = long_form(tag);
    if (!name) {
        fail(r, value->line, value->column,
             lii_tree_format(r->tree, "%.100s is not a CloudFormation intrinsic function", tag));
        return NULL;
    }
    map = lii_tree_new(r->tree, LII_MAP, NULL, value);
    if (strcmp(name, "Ref") != 0 && strcmp(name, "Condition") != 0)
        name = lii_tree_format(r->tree, "Fn::%s", name);
    lii_tree_put(r->tree, map, name, strcmp(tag, "!GetAtt") == 0 ? split_attribute(r, value) : value);
    return map;
}

/* ---- what nobody sees in an editor */

static const char no_break[] = "\xc2\xa0",
                  no_break_why[] = "found a no-break space (U+00A0); replace it with a normal space";

/* Where text stands in a line that begins there, or behind one of these characters; NULL: nowhere. */
static const char *find(const char *line, size_t len, const char *text, const char *behind)
{
    const char *at = lii_memmem(line, len, text, strlen(text));

    if (at && (at == line || strchr(behind, at[-1])))
        return at;
    return NULL;
}

/* What is wrong with a line that is no YAML, and where; NULL: nothing that is known. is_before: the line after it is
 * none. */
static const char *look_at_line(const char *line, size_t len, int is_before, const char **at)
{
    static const char *const quotes[] = { "\xe2\x80\x98", "\xe2\x80\x99", "\xe2\x80\x9c", "\xe2\x80\x9d" };
    size_t i;

    *at = find(line, len, no_break, " \t:-");
    if (*at)
        return no_break_why;
    if (is_before)
        return NULL;
    for (i = 0; i < len && line[i] == ' '; i++)
        ;
    *at = line + i;
    if (i < len && line[i] == '\t')
        return "this line is indented with a tab, but YAML allows only spaces";
    for (i = 0; i < sizeof quotes / sizeof quotes[0]; i++) {
        *at = find(line, len, quotes[i], " \t[{,");
        if (*at)
            return "found a typographic quote; replace it with ' or \"";
    }
    *at = find(line, len, "```", "");
    if (*at)
        return "found a Markdown code fence (```); remove it from the template";
    return NULL;
}

static const char *line_of(const reader *r, size_t number, size_t *len)
{
    const char *line = r->text;
    const char *end;

    while (number-- > 0 && (end = memchr(line, '\n', (size_t)(r->end - line))) != NULL)
        line = end + 1;
    end = memchr(line, '\n', (size_t)(r->end - line));
    *len = (size_t)((end ? end : r->end) - line);
    return line;
}

/* libyaml gives an error of the encoding no line, but an offset. */
static int fail_to_decode(reader *r, const yaml_parser_t *parser)
{
    const char *at = r->text + parser->problem_offset;
    const char *line = r->text;
    unsigned number = 1;

    for (const char *c = r->text; c < at && c < r->end; c++) {
        if (*c != '\n')
            continue;
        line = c + 1;
        number++;
    }
    return fail(r, number, (unsigned)(at - line) + 1,
                lii_tree_format(r->tree, "invalid YAML: %s; save the template as UTF-8 text", parser->problem));
}

static int fail_to_parse(reader *r, const yaml_parser_t *parser)
{
    const char *problem = parser->problem ? parser->problem : "?";
    const char *context = parser->context ? parser->context : "";
    const char *comma = context[0] ? ", " : "";
    const char *advice = "";
    const char *line, *at, *why;
    size_t number = parser->problem_mark.line;
    size_t column = parser->problem_mark.column;
    size_t len, i;

    if (parser->error == YAML_MEMORY_ERROR)
        lii_tree_end(r->tree, LI_E_NOMEM);
    if (parser->error == YAML_READER_ERROR)
        return fail_to_decode(r, parser);
    for (i = 0; i < 2 && i <= number; i++) {
        line = line_of(r, number - i, &len);
        why = look_at_line(line, len, i > 0, &at);
        if (why)
            return fail(r, (unsigned)(number - i) + 1, (unsigned)(at - line) + 1, why);
    }
    if (strstr(problem, "could not find expected ':'")) {
        line = line_of(r, parser->context_mark.line, &len);
        at = memchr(line, ':', len);
        if (at)
            return fail(r, (unsigned)parser->context_mark.line + 1, (unsigned)(at - line) + 1,
                        "a space is missing after this \":\"");
    }
    if (strstr(context, "quoted scalar"))
        return fail(r, (unsigned)parser->context_mark.line + 1, (unsigned)parser->context_mark.column + 1,
                    "the string that begins here has no closing quote");
    if (strstr(problem, "mapping values are not allowed"))
        advice = "; check the indentation, and quote strings that contain \": \"";
    return fail(r, (unsigned)number + 1, (unsigned)column + 1,
                lii_tree_format(r->tree, "invalid YAML: %s%s%s%s", context, comma, problem, advice));
}

/* ---- nodes */

static int take_key(reader *r, level *in, const lii_node *key, int is_plain)
{
    if (!lii_tree_is_scalar(key))
        return fail(r, key->line, key->column, "a key must be a string, not a list or a map");
    if (is_plain && strncmp(key->text, no_break, sizeof no_break - 1) == 0)
        return fail(r, key->line, key->column, no_break_why);
    in->key = key->text;
    in->key_line = key->line;
    in->key_column = key->column;
    in->is_merge = is_plain && strcmp(key->text, "<<") == 0;
    return 0;
}

/* Where a value goes: the root, a list, or a map by the key that waits. */
static int place(reader *r, const lii_node *value, const char *anchor, int is_plain)
{
    level *in = r->depth > 0 ? &r->levels[r->depth - 1] : NULL;
    lii_node *put;
    unsigned n;

    if (anchor)
        lii_tree_put(r->tree, r->anchors, anchor, value);
    if (!in) {
        r->root = lii_tree_new(r->tree, LII_NULL, NULL, NULL);
        *r->root = *value;
        return 0;
    }
    if (in->node->kind == LII_LIST) {
        lii_tree_add(r->tree, in->node, value);
        return 0;
    }
    if (!in->key)
        return take_key(r, in, value, is_plain);
    if (in->is_merge) {
        if (!in->merged)
            in->merged = lii_tree_new(r->tree, LII_LIST, NULL, value);
        lii_tree_add(r->tree, in->merged, value);
        in->key = NULL;
        return 0;
    }
    n = in->node->n;
    put = lii_tree_put(r->tree, in->node, in->key, value);
    if (in->node->n == n) {
        lii_node at = { .line = in->key_line, .column = in->key_column };

        r->wrong->warn(r->wrong->user, &at,
                       lii_tree_format(r->tree, "duplicate key \"%.100s\": the last value is used", in->key));
    }
    put->key_line = in->key_line;
    put->key_column = in->key_column;
    in->key = NULL;
    return 0;
}

/* What << names is there where the map itself says nothing. */
static int merge(reader *r, lii_node *map, const lii_node *from)
{
    const lii_node *child;

    if (from->kind != LII_MAP && from->kind != LII_LIST)
        return fail(r, from->line, from->column, "<< requires a map or a list of maps");
    for (child = from->first; child; child = child->next) {
        if (from->kind == LII_LIST ? merge(r, map, child) != 0 : 0)
            return -1;
        if (from->kind == LII_MAP && !lii_tree_get(map, child->key))
            lii_tree_put(r->tree, map, child->key, child);
    }
    return 0;
}

static int open_level(reader *r, lii_kind kind, const lii_node *at, const yaml_char_t *tag, const yaml_char_t *anchor)
{
    level *in;

    if (r->depth == LII_TREE_DEPTH)
        return fail(r, at->line, at->column,
                    lii_tree_format(r->tree, "lists and maps are nested more than %d levels deep", LII_TREE_DEPTH));
    in = &r->levels[r->depth++];
    memset(in, 0, sizeof *in);
    in->node = lii_tree_new(r->tree, kind, NULL, at);
    in->tag = tag ? lii_tree_copy(r->tree, (const char *)tag, strlen((const char *)tag)) : NULL;
    in->anchor = anchor ? lii_tree_copy(r->tree, (const char *)anchor, strlen((const char *)anchor)) : NULL;
    return 0;
}

static int close_level(reader *r)
{
    level *in = &r->levels[r->depth - 1];
    const lii_node *value;

    if (in->merged && merge(r, in->node, in->merged) != 0)
        return -1;
    r->depth--;
    value = apply_tag(r, in->tag, in->node);
    if (!value)
        return -1;
    return place(r, value, in->anchor, 0);
}

/* Text that JSON would have as a number is one; 0123, 1_000 and 12:30 are text. */
static int is_number(const char *text)
{
    const char *c = *text == '-' ? text + 1 : text;
    size_t n = strspn(c, "0123456789");

    if (n == 0 || (n > 1 && *c == '0'))
        return 0;
    c += n;
    if (*c == '.') {
        n = strspn(c + 1, "0123456789");
        if (n == 0)
            return 0;
        c += 1 + n;
    }
    return *c == '\0';
}

/* The booleans of YAML 1.1, as PyYAML has them. Returns "true", "false" or NULL. */
static const char *boolean_of(const char *text)
{
    li_slice word = lii_slice(text, LI_Z);

    if (strcasecmp(text, "true") == 0 || lii_word_place("yes Yes YES on On ON", ' ', word) >= 0)
        return "true";
    if (strcasecmp(text, "false") == 0 || lii_word_place("no No NO off Off OFF", ' ', word) >= 0)
        return "false";
    return NULL;
}

static lii_kind kind_of(const char *text)
{
    static const char *const nulls[] = { "", "~", "null", "Null", "NULL" };
    size_t i;

    if (text[0] && !strchr("~nNtTfFyYoO-0123456789", text[0]))
        return LII_TEXT;
    for (i = 0; i < sizeof nulls / sizeof nulls[0]; i++)
        if (strcmp(text, nulls[i]) == 0)
            return LII_NULL;
    if (boolean_of(text))
        return LII_BOOL;
    return is_number(text) ? LII_NUMBER : LII_TEXT;
}

static int take_scalar(reader *r, const yaml_event_t *event, lii_node *at)
{
    const char *text = (const char *)event->data.scalar.value;
    const char *tag = (const char *)event->data.scalar.tag;
    const char *anchor = (const char *)event->data.scalar.anchor;
    int is_plain = event->data.scalar.style == YAML_PLAIN_SCALAR_STYLE && !(tag && strcmp(tag, YAML_STR_TAG) == 0);
    lii_kind kind = is_plain ? kind_of(text) : LII_TEXT;
    int is_key = r->depth > 0 && r->levels[r->depth - 1].node->kind == LII_MAP && !r->levels[r->depth - 1].key;
    const lii_node *value;
    lii_node node;

    if (strlen(text) != event->data.scalar.length)
        return fail(r, at->line, at->column, "a template must not contain a NUL character");
    if (is_key || (kind == LII_BOOL && tag && tag[0] == '!')) /* !Ref On names a parameter */
        kind = LII_TEXT;
    if (kind == LII_BOOL) {
        node = lii_tree_node(kind, boolean_of(text), at);
        node.word = lii_tree_copy(r->tree, text, strlen(text));
    } else {
        if (kind == LII_NULL)
            text = "";
        node = lii_tree_node(kind, lii_tree_copy(r->tree, text, strlen(text)), at);
    }
    value = apply_tag(r, tag, &node);
    if (!value)
        return -1;
    if (anchor)
        anchor = lii_tree_copy(r->tree, anchor, strlen(anchor));
    return place(r, value, anchor, is_plain);
}

static int take_alias(reader *r, const char *name, const lii_node *at)
{
    const lii_node *value = lii_tree_get(r->anchors, name);
    int i;

    if (value)
        return place(r, value, NULL, 0);
    for (i = 0; i < r->depth; i++)
        if (r->levels[i].anchor && strcmp(r->levels[i].anchor, name) == 0)
            return fail(r, at->line, at->column,
                        lii_tree_format(r->tree, "the alias *%.100s is used inside its own anchor", name));
    return fail(r, at->line, at->column,
                lii_tree_format(r->tree, "the anchor &%.100s is not defined before this alias", name));
}

static int take(reader *r, const yaml_event_t *event)
{
    lii_node at = { .line = (unsigned)event->start_mark.line + 1, .column = (unsigned)event->start_mark.column + 1 };

    switch (event->type) {
    case YAML_DOCUMENT_START_EVENT:
        if (r->root)
            return fail(r, at.line, at.column, "found a second YAML document, but a template must have only one");
        return 0;
    case YAML_SCALAR_EVENT:
        return take_scalar(r, event, &at);
    case YAML_ALIAS_EVENT:
        return take_alias(r, (const char *)event->data.alias.anchor, &at);
    case YAML_SEQUENCE_START_EVENT:
        return open_level(r, LII_LIST, &at, event->data.sequence_start.tag, event->data.sequence_start.anchor);
    case YAML_MAPPING_START_EVENT:
        return open_level(r, LII_MAP, &at, event->data.mapping_start.tag, event->data.mapping_start.anchor);
    case YAML_SEQUENCE_END_EVENT:
    case YAML_MAPPING_END_EVENT:
        return close_level(r);
    default:
        return 0;
    }
}

static void read_all(reader *r, yaml_parser_t *parser, yaml_event_t *event)
{
    yaml_event_type_t type;

    do {
        if (!yaml_parser_parse(parser, event)) {
            fail_to_parse(r, parser);
            return;
        }
        type = event->type;
        if (take(r, event) != 0)
            return;
        yaml_event_delete(event);
    } while (type != YAML_STREAM_END_EVENT);
}

lii_node *lii_tree_read_yaml(lii_tree *tree, const char *text, size_t len, lii_wrong *wrong)
{
    reader *r = lii_tree_alloc(tree, sizeof *r);
    yaml_parser_t parser;
    yaml_event_t event;
    jmp_buf end;
    int is_ended;

    if (!yaml_parser_initialize(&parser))
        lii_tree_alloc(tree, (size_t)-1);
    memset(&event, 0, sizeof event);
    r->text = text;
    r->end = text + len;
    r->tree = tree;
    r->wrong = wrong;
    r->anchors = lii_tree_new(tree, LII_MAP, NULL, NULL);
    yaml_parser_set_input_string(&parser, (const unsigned char *)text, len);
    memcpy(end, tree->end, sizeof end); /* the parser has memory of its own, which goes first */
    is_ended = setjmp(tree->end);
    if (!is_ended)
        read_all(r, &parser, &event);
    yaml_event_delete(&event);
    yaml_parser_delete(&parser);
    memcpy(tree->end, end, sizeof end);
    if (is_ended)
        longjmp(tree->end, 1);
    return wrong->why ? NULL : r->root;
}
#else
lii_node *lii_tree_read_yaml(lii_tree *tree, const char *text, size_t len, lii_wrong *wrong)
{
    (void)tree;
    (void)text;
    (void)len;
    wrong->line = wrong->column = 1;
    wrong->why = "this library was built without libyaml, so it can only read JSON templates";
    return NULL;
}
#endif
