/* template.c - a template is read: its sections in their order, then each resource; and what is said about it. */
#include "base/format/names.h"
#include "base/utf8.h"
#include "template/existing_bucket.h"
#include "template/external.h"
#include "template/messaging.h"
#include "template/nested.h"
#include "template/permission/permission.h"
#include "template/properties.h"
#include "template/skipped.h"
#include "template/types.h"

#include <stdlib.h>

#include "base/alloc.h"
#include "base/error.h"
#include "base/options.h"
#include "base/slice.h"

enum { TEXT_MAX = 16 << 20, MEMORY_MAX = 256 << 20 };

li_status li_template_options_init(li_template_options *options, size_t size)
{
    static const li_template_options defaults = LI_TEMPLATE_OPTIONS_INIT;

    return lii_options_init(options, size, &defaults, sizeof defaults);
}

static void warn(void *user, const lii_node *at, const char *text)
{
    lii_warn_at((li_template *)user, at, "%s", text);
}

/* ---- what is read */

/* Returns the first character at or after *at that is not white space, and moves *at past it. Returns 0 at the end. */
static char next_visible(const char *text, size_t len, size_t *at)
{
    while (*at < len && text[*at] && strchr(" \t\r\n", text[*at]))
        ++*at;
    return *at < len ? text[(*at)++] : '\0';
}

/* Text that begins like JSON is read as JSON, so that its mistakes, such as comments, are reported in JSON's terms.
 * libyaml reads a byte order mark itself, also that of UTF-16. */
lii_node *lii_tree_read_text(li_template *t, const char *text, size_t len, lii_wrong *wrong)
{
    size_t mark = lii_utf8_mark_length(text, len);
    size_t at = mark;
    char first = next_visible(text, len, &at);
    char second = first == '{' ? next_visible(text, len, &at) : first;
    int is_comment = second == '/' && at < len && (text[at] == '/' || text[at] == '*');
    int is_object = first == '{' && (second == '"' || second == '}' || second == '\0');
    int is_json = is_comment || is_object;
    lii_node *root;

    wrong->warn = warn;
    wrong->user = t;
    if (is_json)
        return lii_tree_read_json(&t->tree, text + mark, len - mark, wrong);
    root = lii_tree_read_yaml(&t->tree, text, len, wrong);
    while (len > 0 && (unsigned char)text[len - 1] <= ' ')
        len--;
    /* A YAML template may begin with a quoted key, too, but it hardly ever ends with a brace in the first column. */
    if (!root && first == '"' && len > 2 && memcmp(text + len - 2, "\n}", 2) == 0) {
        wrong->line = wrong->column = 1;
        wrong->why = "invalid JSON: the opening brace is missing";
    }
    return root;
}

lii_resource *lii_resource_find(const li_template *t, const char *id)
{
    const lii_node *place = lii_tree_get(t->ids, id);

    return place ? t->index[place->line] : NULL;
}

/* A section that is a map; NULL: it is not there. */
static lii_node *section(li_template *t, const char *name)
{
    lii_node *node = lii_tree_get(t->root, name);

    if (!node || node->kind == LII_NULL || lii_tree_is_map(node))
        return lii_tree_is_map(node) ? node : NULL;
    lii_wrong_at(t, node, "%s must be a map with names as its keys", name);
    return NULL;
}

static void check_sections(li_template *t)
{
    static const char known[] =
        "Resources Parameters Outputs Conditions Mappings Globals Transform Description Metadata Rules Hooks "
        "AWSTemplateFormatVersion";
    const lii_node *each;

    for (each = t->root->first; each; each = each->next) {
        if (strncmp(each->key, "x-", 2) == 0 || strncmp(each->key, "Fn::", 4) == 0)
            continue;
        if (!lii_is_listed(known, each->key))
            lii_warn_at(t, each, "unknown template section \"%.100s\"%s", each->key,
                        lii_mean(t, each->key, known, NULL));
    }
}

/* AWS's own transforms add no permissions, and leave other resources as they are. */
static void skip_macro(li_template *t, const lii_node *name)
{
    lii_warn_at(t, name, "macros are not supported, so %.100s is not run", name->text);
    if (strncmp(name->text, "AWS::", 5) != 0)
        t->has_macro = t->is_partial = 1;
}

static void read_transform(li_template *t)
{
    const lii_node *node = lii_tree_get(t->root, "Transform");
    const lii_node *each = lii_tree_is_list(node) ? node->first : node;

    for (; each; each = lii_tree_is_list(node) ? each->next : NULL)
        if (lii_tree_is(each, "AWS::Serverless-2016-10-31"))
            t->is_sam = 1;
        else if (lii_tree_is(each, "AWS::LanguageExtensions"))
            t->has_loops = 1;
        else if (lii_tree_is_scalar(each) && !lii_tree_is(each, "AWS::Include"))
            skip_macro(t, each);
}

/* Of other services there are too many to know: a resource of theirs takes no part, whatever its type is. */
static void check_sam_type(li_template *t, const lii_node *at, const char *type)
{
    static const char types[] =
        " Api Application CapacityProvider Connector Function GraphQLApi HttpApi LayerVersion MicrovmImage "
        "NetworkConnector SimpleTable StateMachine WebFunction WebSocketApi ";
    const char *name = type + strlen("AWS::Serverless::");

    if (!strstr(types, lii_tree_format(&t->tree, " %s ", name)))
        lii_warn_at(t, at, "unknown resource type \"%.100s\"%s", type, lii_mean(t, name, types + 1, NULL));
}

static void read_resource(li_template *t, lii_node *at)
{
    const char *type = lii_tree_text(at, "Type");
    lii_node *properties = lii_tree_get(at, "Properties");
    lii_resource *r;
    lii_node *place;

    t->where = at->key;
    if (at->kind != LII_MAP || !type || !type[0]) {
        if (at->kind == LII_MAP)
            lii_wrong_at(t, at, "Type is required");
        else
            lii_wrong_at(t, at, "a resource must be a map with Type and Properties");
        return;
    }
    if (!t->is_sam && strncmp(type, "AWS::Serverless::", 17) == 0 && lii_first(t, "no transform"))
        lii_warn_at(t, at, "AWS accepts %s only with \"Transform: AWS::Serverless-2016-10-31\"", type);
    if (strncmp(type, "AWS::Serverless::", 17) == 0)
        check_sam_type(t, lii_tree_get(at, "Type"), type);
    if (properties && properties->kind != LII_MAP) {
        if (properties->kind != LII_NULL)
            lii_wrong_at(t, properties, "Properties must be a map");
        properties = NULL;
    }
    r = lii_tree_alloc(&t->tree, sizeof *r);
    r->id = at->key;
    r->type = type;
    r->at = at;
    r->of = lii_type_find(type);
    r->properties = properties ? properties : lii_tree_new(&t->tree, LII_MAP, NULL, at);
    *t->last_resource = r;
    t->last_resource = &r->next;
    place = lii_tree_put(&t->tree, t->ids, r->id, at);
    place->line = t->ids->n - 1;
    t->index[place->line] = r;
}

/* AWS refuses others when it makes the function. */
static void check_function_name(li_template *t, lii_resource *r)
{
    const lii_node *given = lii_value_get(t, r->properties, "FunctionName");
    size_t len;

    if (!lii_tree_is_scalar(given) || given->is_unknown)
        return;
    if (lii_looks_like_arn(given->text, LI_Z) || strstr(given->text, "{{"))
        return;
    len = strlen(given->text);
    if (len > 64 || strspn(given->text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_") != len)
        lii_wrong_at(t, lii_tree_get(r->properties, "FunctionName"),
                     "a function name must have 1 to 64 letters, digits, \"-\" or \"_\", but is \"%.100s\"",
                     given->text);
}

/* An intrinsic function in the place of a resource. */
static void skip_generated(li_template *t, const lii_node *function)
{
    t->is_partial = 1;
    if (strncmp(function->key, "Fn::ForEach", 11) == 0)
        lii_wrong_at(t, function, "Fn::ForEach needs \"Transform: AWS::LanguageExtensions\"");
    else
        lii_warn_at(t, function,
                    "the resources of %.100s are not created; move them into the template or into a nested stack",
                    function->key);
}

static int is_function_resource(const lii_resource *r)
{
    return r->of && r->of->name && strcmp(r->of->name, "FunctionName") == 0;
}

static void read_resources(li_template *t)
{
    lii_node *resources = section(t, "Resources");
    lii_node *each;
    lii_resource *r;
    const lii_node *condition;

    if (!resources || resources->n == 0) {
        lii_wrong_at(t, t->root, "the template has no Resources");
        return;
    }
    lii_nested_merge(t, resources);
    t->index = lii_tree_alloc(&t->tree, resources->n * sizeof(lii_resource *));
    for (each = resources->first; each; each = each->next, t->where = NULL)
        if (strncmp(each->key, "Fn::", 4) != 0)
            read_resource(t, each);
        else
            skip_generated(t, each);
    lii_sam_globals(t);
    for (r = t->resources; r; r = r->next) {
        t->where = r->id;
        condition = lii_tree_get(r->at, "Condition");
        t->need = lii_section_is_known(r->type) ? LII_REQUIRED : LII_OPTIONAL;
        r->is_left_out = lii_tree_is_scalar(condition) && !lii_condition_named(t, condition->text, condition);
    }
    t->need = LII_REQUIRED;
    for (r = t->resources; r; r = r->next)
        if (is_function_resource(r) && !r->is_left_out && !lii_is_existing_bucket_helper(r)) {
            const char *name;

            t->where = r->id;
            name = lii_resource_name(t, r);
            check_function_name(t, r);
            if (lii_tree_get(t->functions, name))
                lii_wrong_at(t, r->at, "%s already has the function name \"%.100s\"",
                             t->index[lii_tree_get(t->functions, name)->line]->id, name);
            lii_tree_put(&t->tree, t->functions, name, lii_tree_get(t->ids, r->id));
        }
    t->where = NULL;
}

/* A dangling reference or a missing parameter is only a warning in a property that is not used. Such a property is
 * replaced by its value, which has a placeholder, so that no later step fails on it. A nested stack evaluates its
 * parameters where it uses them. */
static void settle_optional(li_template *t, const lii_resource *r)
{
    const lii_node *value;
    lii_node *each;

    for (each = r->properties->first; each; each = each->next) {
        unsigned n_missing = t->n_missing;

        if (!each->is_open || strcmp(each->key, "Fn::Transform") == 0 ||
            (lii_property_is_needed(t, r->type, each->key) && !lii_is_stack(r->type)))
            continue;
        value = lii_value(t, each);
        if (t->n_missing != n_missing) {
            lii_node settled = value ? *value : lii_tree_node(LII_NULL, "", each);

            settled.key_line = each->key_line;
            settled.key_column = each->key_column;
            lii_tree_put(&t->tree, r->properties, each->key, &settled);
        }
    }
}

/* All values are evaluated for their errors. Values that only AWS knows cause a warning later, and only where they are
 * used. */
static void check_values(li_template *t)
{
    lii_resource *r;

    t->is_quiet = 1;
    t->need = LII_OPTIONAL;
    for (r = t->resources; r; r = r->next) {
        t->where = r->id;
        t->is_in_skipped_resource = !lii_section_is_known(r->type);
        if (!r->is_left_out)
            settle_optional(t, r);
    }
    t->is_in_skipped_resource = 0;
    t->need = LII_REQUIRED;
    for (r = t->resources; r; r = r->next) {
        t->where = r->id;
        if (!r->is_left_out)
            lii_references_note(t, r);
    }
    lii_circles_check(t);
    t->where = NULL;
    t->is_quiet = 0;
}

/* Outputs stand at the end, as calls that make nothing. */
static void make_outputs(li_template *t)
{
    const lii_node *outputs = section(t, "Outputs");
    const lii_node *each, *condition, *value;
    lii_resource *r;
    lii_node *input;

    t->need = LII_OPTIONAL;
    for (each = lii_tree_first_child(outputs); each; each = each->next) {
        t->where = lii_tree_format(&t->tree, "output %.100s", each->key);
        /* a placeholder does no harm in an output that is only displayed */
        t->is_quiet = !lii_tree_get(each, "Export");
        condition = lii_tree_get(each, "Condition");
        if (lii_tree_is_scalar(condition) && !lii_condition_named(t, condition->text, condition))
            value = NULL;
        else
            value = lii_value_get(t, each, "Value");
        lii_refusals_check_output(t, each, value);
        if (!value)
            continue;
        r = lii_tree_alloc(&t->tree, sizeof *r);
        r->id = each->key;
        input = lii_call_add(t, r, each, "Output");
        lii_tree_put_text(&t->tree, input, "Value", lii_tree_text_or_json(&t->tree, value));
        lii_tree_put_text(&t->tree, input, "Export", lii_tree_text(lii_value_get(t, each, "Export"), "Name"));
        lii_tree_put_text(&t->tree, input, "Reference", lii_parameter_find_reference(t, each->key));
        if (!lii_tree_get(input, "Export") && !lii_tree_get(input, "Reference"))
            continue;
        lii_tree_put_text(&t->tree, input, "ApiGateway", lii_gateway_export(t, lii_tree_text(input, "Value")));
        lii_tree_put_text(&t->tree, input, "Authorizer", lii_authorizer_export(t, value));
    }
    t->is_quiet = 0;
    t->need = LII_REQUIRED;
    t->where = NULL;
}

/* The order of resources that do not refer to each other. It lets a resource name another by its name or ARN alone.
 * lii_messaging_calls has added the queues, topics and event buses, and order.c follows the references. */
enum { TURN_LAYERS, TURN_FUNCTIONS, TURN_VERSIONS, TURN_ALIASES, TURN_OTHERS, N_TURNS };

static int turn_of(const lii_resource *r)
{
    if (strcmp(r->type, "AWS::Lambda::LayerVersion") == 0 || strcmp(r->type, "AWS::Serverless::LayerVersion") == 0)
        return TURN_LAYERS;
    if (strcmp(r->type, "AWS::Kinesis::Stream") == 0 || (r->of && r->of->name && strcmp(r->of->name, "TableName") == 0))
        return TURN_FUNCTIONS;
    if (strcmp(r->type, "AWS::Lambda::Version") == 0)
        return TURN_VERSIONS;
    if (strcmp(r->type, "AWS::Lambda::Alias") == 0)
        return TURN_ALIASES;
    return TURN_OTHERS;
}

static void make_calls_in_turn(li_template *t, lii_resource *r, int turn)
{
    int is_function = is_function_resource(r);
    int is_sam_function = strcmp(r->type, "AWS::Serverless::Function") == 0;

    if (r->is_left_out) {
        if (turn == TURN_FUNCTIONS)
            lii_skip(
                t, r,
                lii_tree_format(&t->tree, "condition %s is false", lii_tree_word(lii_tree_get(r->at, "Condition"))));
    } else if (is_function && turn == TURN_FUNCTIONS) {
        if (is_sam_function)
            lii_sam_function(t, r);
        else if (lii_is_existing_bucket_helper(r))
            lii_skip(t, r, "it only sets up the events of existing buckets, which become triggers without it");
        else
            lii_function(t, r, r->properties);
    } else if (lii_is_stack(r->type)) {
        if (turn == TURN_OTHERS)
            lii_nested_skip(t, r);
    } else if (!is_function && turn == turn_of(r)) {
        lii_resource_calls(t, r);
    } else if (is_sam_function && turn == TURN_OTHERS) {
        lii_sam_events(t, r);
    }
}

static void make_calls(li_template *t)
{
    lii_resource *r;
    int turn;

    for (turn = 0; turn < N_TURNS; turn++)
        for (r = t->resources; r; r = r->next) {
            t->where = r->id;
            make_calls_in_turn(t, r, turn);
        }
    t->where = NULL;
}

static void read_all(li_template *t, const char *text, size_t len)
{
    lii_wrong wrong = { 0, 0, NULL, NULL, NULL };
    lii_node at = { .kind = LII_NULL };

    t->seen = lii_tree_new(&t->tree, LII_MAP, NULL, NULL);
    t->ids = lii_tree_new(&t->tree, LII_MAP, NULL, NULL);
    t->functions = lii_tree_new(&t->tree, LII_MAP, NULL, NULL);
    t->root = lii_tree_read_text(t, text, len, &wrong);
    at.line = wrong.line ? wrong.line : 1;
    at.column = wrong.column ? wrong.column : 1;
    if (!t->root || t->root->kind != LII_MAP) {
        if (wrong.why)
            lii_wrong_at(t, &at, "%s", wrong.why);
        else if (!t->root || t->root->kind == LII_NULL)
            lii_wrong_at(t, &at, "the template is empty");
        else
            lii_wrong_at(t, &at, "a template must be a map with a Resources section");
        return;
    }
    if (lii_tree_get(t->root, "service") && lii_tree_get(t->root, "provider") && !lii_tree_get(t->root, "Resources")) {
        lii_wrong_at(t, &at,
                     "this file is for the Serverless Framework; run `serverless package`, and give the path of the "
                     ".serverless directory");
        return;
    }
    check_sections(t);
    read_transform(t);
    t->parameters = section(t, "Parameters");
    lii_parameters_read(t);
    t->mappings = section(t, "Mappings"); /* for the Location of an include, which may add more of them */
    t->root = lii_includes_expand(t, NULL, t->root);
    t->mappings = section(t, "Mappings");
    t->globals = section(t, "Globals");
    if (t->has_loops)
        lii_loops_write_out(t);
    t->conditions = section(t, "Conditions");
    read_resources(t);
    check_values(t);
    if (t->options.flags & LI_TEMPLATE_OTHER_SERVICES)
        lii_external_calls(t);
    lii_messaging_calls(t);
    make_calls(t);
    lii_cors_give(t);
    lii_calls_order(t);
    lii_apis_make(t);
    lii_apis_warn(t);
    lii_ignored_warn(t);
    lii_permissions_read(t);
    make_outputs(t);
    lii_parameters_finish(t);
    lii_skipped_describe(t);
    if (t->imports)
        t->import_names = lii_tree_json(&t->tree, t->imports);
}

static int by_line(const void *a, const void *b)
{
    const li_template_problem *one = &(*(const lii_problem *const *)a)->out;
    const li_template_problem *two = &(*(const lii_problem *const *)b)->out;

    if (one->line != two->line)
        return one->line < two->line ? -1 : 1;
    if (one->column != two->column) {
        if (one->column < two->column)
            return -1;
        return 1;
    }
    return strcmp(one->text, two->text);
}

/* Linked lists become what li_template_get_… goes by. */
static void list_all(li_template *t)
{
    const lii_call *c;
    const lii_problem *p;
    size_t i = 0;

    t->call_list = lii_tree_alloc(&t->tree, (t->n_calls + 1) * sizeof(const li_template_call *));
    for (c = t->calls; c; c = c->next)
        t->call_list[i++] = &c->out.call;
    t->problem_list = lii_tree_alloc(&t->tree, (t->n_problems + 1) * sizeof(const lii_problem *));
    for (i = 0, p = t->problems; p; p = p->next)
        t->problem_list[i++] = p;
    qsort(t->problem_list, t->n_problems, sizeof(const lii_problem *), by_line);
}

static const li_template_problem *first_error(const li_template *t)
{
    size_t i = 0;

    while (!t->problem_list[i]->out.is_error)
        i++;
    return &t->problem_list[i]->out;
}

static void name_call(li_template *t, lii_full_call *call)
{
    const char *id = call->call.logical_id;

    if (strcmp(call->call.name, "Output") != 0) {
        call->key = lii_nested_key(t, id);
        call->call.logical_id = lii_unique_id(t, id);
    } else if (t->namer) {
        id = t->namer->name_output(t->namer->user, id);
        call->call.logical_id = lii_tree_copy(&t->tree, id, strlen(id));
    }
}

static void write_inputs(li_template *t)
{
    lii_call *c;

    for (c = t->calls; c; c = c->next) {
        const char *marked = c->input ? lii_tree_json(&t->tree, c->input) : NULL;

        name_call(t, &c->out);
        c->out.call.input = lii_unmark(t, marked);
        c->out.call.code = lii_unmark(t, c->out.call.code);
        if (marked != c->out.call.input)
            c->out.marked_input = marked;
    }
}

li_status li_template_read(const char *text, size_t len, const li_template_options *options, li_template **out,
                           li_error *err)
{
    return lii_template_read_stack(text, len, options, NULL, out, err);
}

li_status lii_template_read_stack(const char *text, size_t len, const li_template_options *options,
                                  const lii_namer *namer, li_template **out, li_error *err)
{
    li_template_options o = LI_TEMPLATE_OPTIONS_INIT;
    li_status status = options ? lii_options_read(&o, sizeof o, options, "li_template_options", err) : LI_OK;
    li_template *t;

    if (status != LI_OK)
        return status;
    if (!text || !out)
        return lii_is_null(err, "text or out");
    *out = NULL;
    if (len > TEXT_MAX)
        return lii_fail(err, LI_E_TOO_LARGE, 0, NULL, 0, "the template is larger than the limit of 16 MB");
    t = lii_calloc(&lii_malloc_allocator, 1, sizeof *t);
    if (!t)
        return lii_no_memory(err, "a template");
    t->options = o;
    t->namer = namer;
    t->options.account = o.account ? o.account : "000000000000";
    t->options.region = o.region ? o.region : "us-east-1";
    t->options.endpoint = o.endpoint ? o.endpoint : "localhost";
    t->last_resource = &t->resources;
    t->last_call = &t->calls;
    t->last_problem = &t->problems;
    t->tree.most = MEMORY_MAX;
    if (setjmp(t->tree.end) == 0) {
        read_all(t, text, len);
        write_inputs(t);
        list_all(t);
        t->secrets_json = t->secrets ? lii_tree_json(&t->tree, t->secrets) : NULL;
    }
    if (t->tree.status != LI_OK) {
        status = t->tree.status;
        li_template_free(t);
        if (status == LI_E_NOMEM)
            return lii_no_memory(err, "a template");
        return lii_fail(err, status, 0, NULL, 0, "the expanded template is larger than the limit of 256 MB");
    }
    lii_template_keep(t);
    *out = t;
    if (t->n_errors != 0)
        return lii_fail(err, LI_E_INVALID, 0, NULL, 0, "line %u: %s", first_error(t)->line, first_error(t)->text);
    return LI_OK;
}

void li_template_free(li_template *read)
{
    if (!read)
        return;
    lii_tree_fini(&read->tree);
    lii_skipped_free(read->skipped);
    lii_free(&lii_malloc_allocator, read->kept);
    lii_free(&lii_malloc_allocator, read);
}

const li_template_call *li_template_get_call(const li_template *read, size_t i)
{
    if (read && i < read->n_calls)
        return read->call_list[i];
    return NULL;
}

const li_template_problem *li_template_get_problem(const li_template *read, size_t i)
{
    if (read && i < read->n_problems)
        return &read->problem_list[i]->out;
    return NULL;
}

const lii_diagnostic *lii_template_get_diagnostic(const li_template *t, size_t i)
{
    return t && i < t->n_problems ? &t->problem_list[i]->diagnostic : NULL;
}
