/* nested.c - reads the templates of nested stacks through the include callback, and merges them into the root template;
 * see nested.h. */
#include "template/nested.h"

#include "base/slice.h"
#include "template/sam.h"

/* the root template has fewer than 2^25 bytes */
enum { DEPTH_MAX = 10, STACKS_MAX = 500, FIRST_LINE = 1 << 25, LINES_MAX = 1 << 27 };
enum { OUTPUT_IDLE, OUTPUT_EVALUATING }; /* lii_node.state of an output */

typedef struct merger {
    lii_node *resources; /* of the root template */
    lii_node *taken;     /* logical IDs in lower case, because the names of APIs and buckets are */
    unsigned next_line, n_stacks;
} merger;

const lii_nested *lii_nested_find(const li_template *t, unsigned line)
{
    const lii_nested *file = line >= FIRST_LINE ? t->nested : NULL;

    while (file && file->first_line >= line)
        file = file->next;
    return file;
}

unsigned lii_nested_root_line(const li_template *t, unsigned line)
{
    const lii_nested *file;

    while ((file = lii_nested_find(t, line)) != NULL)
        line = file->at.line;
    return line;
}

const char *lii_nested_path(li_template *t, const lii_nested *file, const char *path)
{
    const char *slash = file ? strrchr(file->path, '/') : NULL;

    if (!slash || path[0] == '/' || strstr(path, "://"))
        return path;
    if (strncmp(path, "./", 2) == 0)
        path += 2;
    return lii_tree_format(&t->tree, "%.*s/%s", (int)(slash - file->path), file->path, path);
}

int lii_is_stack(const char *type)
{
    return type &&
           (strcmp(type, "AWS::Serverless::Application") == 0 || strcmp(type, "AWS::CloudFormation::Stack") == 0);
}

/* ---- finding and reading the file */

/* The local path of a stack's template, or NULL. CDK names it in the metadata, or else only by the hash in its S3
 * URL. */
static const char *find_location(li_template *t, const lii_node *stack)
{
    const lii_node *properties = lii_tree_get(stack, "Properties");
    const lii_node *value = lii_value_get(t, properties, "Location");
    const char *asset = lii_tree_text(lii_tree_get(stack, "Metadata"), "aws:asset:path");
    const char *name;

    if (!value)
        value = lii_value_get(t, properties, "TemplateURL");
    if (asset || !lii_tree_is_scalar(value) || value->is_unknown || !value->text[0])
        return asset;
    if (!strstr(value->text, "://"))
        return value->text + (strncmp(value->text, "./", 2) == 0 ? 2 : 0);
    name = strrchr(value->text, '/') + 1;
    if (strspn(name, "0123456789abcdef") == 64 && strcmp(name + 64, ".json") == 0)
        return name;
    return NULL;
}

static int is_within_limits(li_template *t, merger *m, const lii_nested *file)
{
    const lii_nested *outer = file;

    while ((outer = lii_nested_find(t, outer->at.line)) != NULL && strcmp(outer->path, file->path) != 0)
        ;
    if (outer)
        lii_wrong_at(t, &file->at, "the nested template %.200s includes itself", file->path);
    else if (file->depth > DEPTH_MAX)
        lii_wrong_at(t, &file->at, "stacks are nested more than %d levels deep", DEPTH_MAX);
    else if (++m->n_stacks == STACKS_MAX + 1)
        lii_wrong_at(t, &file->at, "the template has more than %d nested stacks", STACKS_MAX);
    return !outer && file->depth <= DEPTH_MAX && m->n_stacks <= STACKS_MAX;
}

static lii_node *read_file(li_template *t, merger *m, const lii_nested *file)
{
    lii_included self = { file->path, &file->at, NULL };
    lii_wrong wrong = { 0, 0, NULL, NULL, NULL };
    li_error err = LI_ERROR_INIT;
    li_slice text = { NULL, 0 };
    lii_node *root;

    if (t->options.include(t->options.user, file->path, &text, &err) != LI_OK) {
        lii_wrong_at(t, &file->at, "the nested template %.200s cannot be read: %s", file->path, err.text);
        return NULL;
    }
    text = lii_measured(text);
    if (text.len >= LINES_MAX - m->next_line) {
        lii_wrong_at(t, &file->at, "the nested templates together are larger than %d MB",
                     (LINES_MAX - FIRST_LINE) >> 20);
        return NULL;
    }
    m->next_line += (unsigned)text.len + 1;
    t->included = &self;
    root = lii_tree_read_text(t, text.len ? text.ptr : "", text.len, &wrong);
    if (!lii_tree_first_member(lii_tree_get(root, "Resources"))) {
        if (wrong.why)
            lii_wrong_at(t, (&(lii_node){ .line = wrong.line, .column = wrong.column }), "%s", wrong.why);
        else
            lii_wrong_at(t, (&(lii_node){ .line = 1, .column = 1 }), "the template has no Resources");
        root = NULL;
    }
    t->included = NULL;
    return root;
}

/* ---- names */

static const char *scoped(li_template *t, const lii_nested *file, const char *name)
{
    return lii_tree_format(&t->tree, "%s/%s", file->id, name);
}

/* Returns 0 if the ID was taken already. */
static int take_id(li_template *t, merger *m, const char *id)
{
    const char *lower = lii_resource_arn(t, "%l", id);

    return !lii_tree_get(m->taken, lower) && !lii_tree_get(t->values, id) &&
           lii_tree_put_text(&t->tree, m->taken, lower, "");
}

const char *lii_nested_key(const li_template *t, const char *id)
{
    return lii_tree_text_or(lii_tree_get(t->nested_keys, id), id);
}

static const char *key_within(li_template *t, const lii_nested *file, const char *id)
{
    return lii_tree_format(&t->tree, "%s/%s", lii_nested_key(t, file->id), id);
}

static const char *name_stack(li_template *t, const lii_nested *file, const char *parent)
{
    const char *name = lii_tree_format(&t->tree, "%s-%s", parent, file->id);

    if (t->namer)
        name = t->namer->name_nested_stack(t->namer->user, key_within(t, file, LII_STACK_NAME), name);
    return lii_tree_copy(&t->tree, name, strlen(name));
}

static const char *name_resource(li_template *t, merger *m, lii_nested *file, const char *id)
{
    const char *name = id;
    unsigned n;

    for (n = 1; !take_id(t, m, name); n++) {
        if (n == 1)
            name = lii_tree_format(&t->tree, "%s%s", file->id, id);
        else
            name = lii_tree_format(&t->tree, "%s%s%u", file->id, id, n);
    }
    lii_tree_put_text(&t->tree, t->nested_keys, name, key_within(t, file, id));
    return lii_tree_put_text(&t->tree, file->names, id, name)->text;
}

static const char *written_id(const li_template *t, const lii_node *resource)
{
    const char *key = lii_nested_key(t, resource->key);
    const char *slash = strrchr(key, '/');

    return slash ? slash + 1 : key;
}

/* The SAM CLI knows a resource of CDK by the ID of its construct, which is the last but one part of its path:
 * STACK/ID/Resource, or STACK/ID.NestedStack/ID.NestedStackResource. */
static const char *sam_cli_id(li_template *t, const lii_node *resource)
{
    const lii_node *metadata = lii_tree_get(resource, "Metadata");
    const char *path = lii_tree_text(metadata, "aws:cdk:path");
    const char *end = path ? strrchr(path, '/') : NULL;
    const char *begin = end;

    if (lii_tree_text(metadata, "SamResourceId"))
        return lii_tree_text(metadata, "SamResourceId");
    if (!end)
        return written_id(t, resource);
    if (strstr(end, ".NestedStackResource"))
        return lii_tree_copy(&t->tree, end + 1, (size_t)(strstr(end, ".NestedStackResource") - end) - 1);
    if (strcmp(end, "/Resource") != 0)
        return end + 1;
    while (begin > path && begin[-1] != '/')
        begin--;
    return lii_tree_copy(&t->tree, begin, (size_t)(end - begin));
}

/* The order is that of the SAM CLI's precedence. */
const char *lii_variable_keys(li_template *t, const lii_resource *function, const char *name)
{
    const lii_nested *file = lii_nested_find(t, function->at->line);
    const char *id = sam_cli_id(t, function->at);

    return lii_tree_format(&t->tree, "%s%s\n%s\n%s\n%s\n%s\n", file ? file->prefix : "", id, name, id,
                           written_id(t, function->at), lii_unique_id(t, function->id));
}

static void define_parameters(li_template *t, lii_nested *file, const lii_node *declared, const lii_node *passed)
{
    const lii_node *each;
    lii_node *rules;

    lii_tree_put_text(&t->tree, t->values, scoped(t, file, "AWS::StackName"), file->stack_name);
    for (each = lii_tree_first_member(declared); each; each = each->next) {
        rules = lii_nested_rename(t, file, each, file->first_line);
        rules->key = lii_tree_put_text(&t->tree, file->names, each->key, scoped(t, file, each->key))->text;
        lii_parameter_define(t, rules, lii_tree_get(passed, each->key));
    }
    for (each = lii_is_intrinsic(passed) ? NULL : lii_tree_first_member(passed); each; each = each->next)
        if (!lii_tree_get(declared, each->key))
            lii_wrong_at(t, each, "%.200s has no parameter \"%.100s\"%s", file->path, each->key,
                         lii_mean(t, each->key, NULL, declared));
}

/* Includes and loops are expanded before anything is renamed, so they see the file's parameters and mappings under
 * their own names. Returns the expanded template. */
static lii_node *expand_macros(li_template *t, lii_nested *file, lii_node *root)
{
    lii_node *outer_root = t->root;
    lii_node *outer_values = t->values;
    lii_node *outer_mappings = t->mappings;
    lii_node *values = lii_tree_new(&t->tree, LII_MAP, NULL, NULL);
    const lii_node *transform = lii_tree_get(root, "Transform");
    const lii_node *each;
    lii_included self = { file->path, &file->at, NULL };

    file->has_loops = transform && strstr(lii_tree_json(&t->tree, transform), "\"AWS::LanguageExtensions\"");
    if (!file->has_loops && !strstr(lii_tree_json(&t->tree, root), "\"AWS::Include\""))
        return root;
    for (each = file->names->first; each; each = each->next)
        if (lii_tree_get(t->values, each->text))
            lii_tree_put(&t->tree, values, each->key,
                         lii_parameter_value(t, lii_tree_get(t->values, each->text), &file->at));
    t->values = values;
    t->mappings = lii_tree_get(root, "Mappings");
    t->included = &self;
    t->root = root = lii_includes_expand(t, file, root);
    t->mappings = lii_tree_get(root, "Mappings");
    if (file->has_loops)
        lii_loops_write_out(t);
    t->included = NULL;
    t->root = outer_root;
    t->values = outer_values;
    t->mappings = outer_mappings;
    return root;
}

/* ---- what lii_nested_rename cannot recognize, because it is not an intrinsic function */

static void rename_condition(li_template *t, const lii_nested *file, lii_node *owner, int is_recursive)
{
    lii_node *name = lii_tree_get(owner, "Condition");
    lii_node *each;

    if (lii_tree_is_scalar(name))
        lii_nested_rename_condition(t, file, name);
    for (each = is_recursive ? owner->first : NULL; each; each = each->next)
        rename_condition(t, file, each, 1);
}

/* SAM adds an API to each stack whose events name none. Here it becomes a resource, so that it differs from the root
 * stack's. */
static void attach_event(li_template *t, merger *m, lii_nested *file, lii_node *event)
{
    int is_rest = lii_tree_is(lii_tree_get(event, "Type"), "Api");
    const char *key = is_rest ? "RestApiId" : "ApiId";
    const char *id = lii_tree_text(file->names, is_rest ? "ServerlessRestApi" : "ServerlessHttpApi");
    lii_node *properties = lii_tree_get(event, "Properties");
    lii_node *given = lii_tree_get(properties, key);
    lii_node *api;

    if ((!is_rest && !lii_tree_is(lii_tree_get(event, "Type"), "HttpApi")) ||
        (properties && !lii_tree_is_map(properties)))
        return;
    if (lii_tree_is_scalar(given) && given->kind != LII_NULL)
        given->text = lii_nested_name(t, file, given->text);
    if (given && given->kind != LII_NULL && !lii_tree_is(given, id) && !lii_tree_is(lii_tree_get(given, "Ref"), id))
        return;
    lii_tree_put_text(&t->tree, properties ? properties : lii_tree_put_map(&t->tree, event, "Properties"), key, id);
    if (lii_tree_get(m->resources, id))
        return;
    api = lii_tree_put(&t->tree, m->resources, id, lii_tree_new(&t->tree, LII_MAP, NULL, event));
    lii_tree_put_text(&t->tree, api, "Type", is_rest ? "AWS::Serverless::Api" : "AWS::Serverless::HttpApi");
    lii_tree_put_text(&t->tree, lii_tree_put_map(&t->tree, api, "Properties"), "StageName", is_rest ? "Prod" : NULL);
}

static void add_resource(li_template *t, merger *m, lii_nested *file, lii_node *resource)
{
    lii_node *on = lii_tree_get(resource, "DependsOn");
    lii_node *properties = lii_tree_get(resource, "Properties");
    lii_node *each;

    rename_condition(t, file, resource, 0);
    if (lii_tree_is_scalar(on))
        on->text = lii_nested_name(t, file, on->text);
    for (each = lii_tree_first_item(on); each; each = each->next)
        if (lii_tree_is_scalar(each))
            each->text = lii_nested_name(t, file, each->text);
    if (lii_tree_is(lii_tree_get(resource, "Type"), "AWS::Serverless::Function"))
        for (each = lii_tree_first_member(lii_tree_get(properties, "Events")); each; each = each->next)
            attach_event(t, m, file, each);
    lii_tree_put(&t->tree, m->resources, lii_tree_text(file->names, resource->key), resource);
}

static void merge_sections(li_template *t, merger *m, lii_nested *file, lii_node *root)
{
    lii_node *each;
    lii_node *outputs = lii_tree_get(root, "Outputs");

    file->globals = lii_tree_is_map(lii_tree_get(root, "Globals")) ? lii_tree_get(root, "Globals") : NULL;
    for (each = lii_tree_first_member(lii_tree_get(root, "Mappings")); each; each = each->next)
        lii_tree_put(&t->tree, t->mappings, scoped(t, file, each->key), each);
    for (each = lii_tree_first_member(lii_tree_get(root, "Conditions")); each; each = each->next) {
        rename_condition(t, file, each, 1);
        lii_tree_put(&t->tree, t->conditions, scoped(t, file, each->key), each);
    }
    for (each = lii_tree_first_member(lii_tree_get(root, "Resources")); each; each = each->next)
        add_resource(t, m, file, each);
    lii_tree_put(&t->tree, t->nested_outputs, file->id, outputs ? outputs : &(lii_node){ .kind = LII_MAP });
}

static void merge_stack(li_template *t, merger *m, const lii_node *stack, const char *location)
{
    const lii_nested *outer = lii_nested_find(t, stack->line);
    lii_nested *file = lii_tree_alloc(&t->tree, sizeof *file);
    const char *parent = outer ? outer->stack_name : lii_ref(t, "AWS::StackName", stack)->text;
    const lii_node *each;
    lii_node *root;

    file->id = stack->key;
    file->path = lii_nested_path(t, outer, location);
    file->stack_name = name_stack(t, file, parent);
    file->prefix = lii_tree_format(&t->tree, "%s%s/", outer ? outer->prefix : "", sam_cli_id(t, stack));
    file->at = (lii_node){ .line = stack->key_line ? stack->key_line : stack->line, .column = stack->key_column };
    file->start = lii_tree_alloc(&t->tree, sizeof *file->start);
    *file->start = (lii_resource){ .id = file->id, .type = "", .at = &file->at };
    file->first_line = m->next_line;
    file->depth = outer ? outer->depth + 1 : 1;
    file->names = lii_tree_new(&t->tree, LII_MAP, NULL, NULL);
    if (!is_within_limits(t, m, file))
        return;
    root = read_file(t, m, file);
    if (!root)
        return;
    file->next = t->nested;
    t->nested = file;
    if (lii_tree_get(root, "Transform"))
        t->is_sam = 1;
    define_parameters(t, file, lii_tree_get(root, "Parameters"),
                      lii_tree_get(lii_tree_get(stack, "Properties"), "Parameters"));
    root = expand_macros(t, file, root);
    name_resource(t, m, file, "ServerlessRestApi");
    name_resource(t, m, file, "ServerlessHttpApi");
    for (each = lii_tree_first_member(lii_tree_get(root, "Resources")); each; each = each->next)
        if (strncmp(each->key, "Fn::", 4) == 0)
            lii_tree_put_text(&t->tree, file->names, each->key, each->key);
        else
            name_resource(t, m, file, each->key);
    merge_sections(t, m, file, lii_nested_rename(t, file, root, file->first_line));
}

/* The loop also reaches the stacks that it appends. No resource is known yet, so conditions and locations are evaluated
 * tentatively. */
void lii_nested_merge(li_template *t, lii_node *resources)
{
    merger m = { resources, NULL, FIRST_LINE, 0 };
    const lii_node *each, *condition;
    const char *location;

    for (each = resources->first; each && !lii_is_stack(lii_tree_text(each, "Type"));)
        each = each->next;
    if (!each || !t->options.include)
        return;
    m.taken = lii_tree_new(&t->tree, LII_MAP, NULL, NULL);
    t->nested_keys = lii_tree_new(&t->tree, LII_MAP, NULL, NULL);
    t->nested_outputs = lii_tree_new(&t->tree, LII_MAP, NULL, NULL);
    if (!t->mappings)
        t->mappings = lii_tree_new(&t->tree, LII_MAP, NULL, NULL);
    if (!t->conditions)
        t->conditions = lii_tree_new(&t->tree, LII_MAP, NULL, NULL);
    take_id(t, &m, "ServerlessRestApi");
    take_id(t, &m, "ServerlessHttpApi");
    for (each = resources->first; each; each = each->next)
        take_id(t, &m, each->key);
    t->need = LII_TENTATIVE;
    for (each = resources->first; each; each = each->next) {
        t->where = each->key;
        condition = lii_tree_get(each, "Condition");
        if (lii_is_stack(lii_tree_text(each, "Type")) &&
            (!lii_tree_is_scalar(condition) || lii_condition_named(t, condition->text, condition)) &&
            (location = find_location(t, each)) != NULL)
            merge_stack(t, &m, each, location);
    }
    t->need = LII_REQUIRED;
    t->where = NULL;
}

void lii_nested_skip(li_template *t, lii_resource *stack)
{
    int is_merged = lii_tree_get(t->nested_outputs, stack->id) != NULL;
    const char *location = is_merged ? NULL : find_location(t, stack->at);

    if (!is_merged && !location)
        lii_warn_at(
            t, stack->at,
            "the resources of this nested stack are not created, because its template is not a local file; download it, "
            "and give its path as the Location or TemplateURL");
    else if (!t->options.include)
        lii_warn_at(
            t, stack->at,
            "nested templates are read only through the include callback; set it, or run this one separately with "
            "--template ./%.200s",
            location);
    if (is_merged)
        lii_skip(t, stack, "the resources of this nested stack are created as part of the root stack");
    else
        lii_skip(t, stack, "its template was not read");
}

lii_node *lii_nested_output(li_template *t, const lii_resource *stack, const char *attribute, const lii_node *at)
{
    const lii_node *outputs = lii_tree_get(t->nested_outputs, stack->id);
    lii_node *output, *value;

    if (!outputs || strncmp(attribute, "Outputs.", 8) != 0)
        return NULL;
    output = lii_tree_get(outputs, attribute + 8);
    if (!output) {
        lii_missing_at(t, at, "the stack %s has no output \"%.100s\"%s", stack->id, attribute + 8,
                       lii_mean(t, attribute + 8, NULL, outputs));
        return lii_unknown(t, at, attribute);
    }
    if (output->state == OUTPUT_EVALUATING) {
        lii_wrong_at(t, at, "the output %s.%.100s depends on itself", stack->id, attribute);
        return lii_unknown(t, at, attribute);
    }
    output->state = OUTPUT_EVALUATING;
    value = lii_value_get(t, output, "Value");
    output->state = OUTPUT_IDLE;
    if (value)
        return value;
    return lii_tree_new(&t->tree, LII_TEXT, "", at);
}
