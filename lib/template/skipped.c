/* skipped.c - describes the resources whose types are not implemented here, and the environment variables and exports
 * that refer to them. project/skipped.c chooses those that the server hands to an emulator. The emulator's IDs come
 * back as parameters, in which names.c looks first. */
#include "template/skipped.h"

#include "base/private.h"
#include "base/slice.h"
#include "template/nested.h"
#include "template/permission/permission.h"
#include "template/properties.h"

/* The engine implements these services, or knows their resources by the names that the template reader gives them. */
static const char own_services[] = "AmazonMQ ApiGateway ApiGatewayV2 CDK CloudFormation DocDB Events IAM Kinesis "
                                   "Lambda Logs MSK SNS SQS Serverless";

/* Of a user pool, only the triggers are implemented. */
int lii_is_skipped(li_template *t, const lii_resource *r)
{
    const char *service;

    if (!t->namer || !(t->options.flags & LI_PRIVATE_TEMPLATE_SKIPPED) || r->is_left_out)
        return 0;
    if (strncmp(r->type, "AWS::", strlen("AWS::")) != 0)
        return 0;
    service = r->type + strlen("AWS::");
    if (lii_word_place(own_services, ' ', lii_piece(service, strcspn(service, ":"))) >= 0)
        return 0;
    return !lii_section_is_known(r->type) || strcmp(r->type, "AWS::Cognito::UserPool") == 0;
}

static const char *key_of(li_template *t, const lii_resource *r)
{
    return lii_tree_format(&t->tree, "%s/%s", t->namer->stack, lii_nested_key(t, r->id));
}

static const char *find_value(li_template *t, const lii_resource *r, const char *name)
{
    return lii_tree_text(t->given, lii_tree_format(&t->tree, LI_PRIVATE_EMULATOR_VALUE "%s.%s", key_of(t, r), name));
}

const char *lii_skipped_ref(li_template *t, const lii_resource *r)
{
    return lii_is_skipped(t, r) ? find_value(t, r, "Ref") : NULL;
}

static void put_lazily(li_template *t, lii_node **map, const char *key, const char *text)
{
    if (!*map)
        *map = lii_tree_new(&t->tree, LII_MAP, NULL, NULL);
    lii_tree_put_text(&t->tree, *map, key, text);
}

const char *lii_skipped_attribute(li_template *t, lii_resource *r, const char *attribute)
{
    if (!lii_is_skipped(t, r))
        return NULL;
    put_lazily(t, &r->asked_attributes, attribute, "");
    return find_value(t, r, attribute);
}

void lii_skipped_add_trigger(li_template *t, lii_resource *pool, const char *trigger, const lii_target *target)
{
    if (target->name && lii_is_skipped(t, pool))
        put_lazily(t, &pool->added_triggers, trigger, lii_function_arn_of(t, target->name, target->qualifier));
}

/* ---- the description */

static const char *key_of_export(li_template *t, const char *name)
{
    return lii_tree_format(&t->tree, "export %s", name);
}

/* An SSM parameter passes a value on as an export does. */
static const char *key_of_parameter(li_template *t, const char *name)
{
    return key_of_export(t, lii_tree_format(&t->tree, LII_SSM_VALUE "%.*s", (int)strcspn(name, ":}"), name));
}

static void add_referenced_parameters(li_template *t, lii_node *needs, const char *text)
{
    static const char reference[] = "{{resolve:ssm:";

    while ((text = strstr(text, reference)) != NULL) {
        text += strlen(reference);
        lii_tree_put_text(&t->tree, needs, key_of_parameter(t, text), "");
    }
}

static void add_needs(li_template *t, lii_node *needs, const lii_edge *edge)
{
    for (; edge; edge = edge->next)
        if (lii_is_skipped(t, edge->to))
            lii_tree_put_text(&t->tree, needs, key_of(t, edge->to), "");
}

/* Evaluates an expression, and adds the keys of the skipped resources and the exports in it to needs. */
static const lii_node *evaluate(li_template *t, const lii_node *expression, lii_node *needs)
{
    lii_resource asking = { .id = "", .type = "" };
    lii_node *imports = t->imports;
    const lii_node *value, *each;

    t->imports = NULL;
    t->asking = &asking;
    value = lii_value(t, expression);
    t->asking = NULL;
    add_needs(t, needs, asking.edges);
    for (each = lii_tree_first_member(t->imports); each; each = each->next)
        lii_tree_put_text(&t->tree, needs, key_of_export(t, each->key), "");
    t->imports = imports;
    return value;
}

static lii_node *merged(li_template *t, const lii_node *map, const lii_node *more)
{
    lii_node *both = lii_tree_new(&t->tree, LII_MAP, NULL, NULL);
    const lii_node *each;

    for (each = lii_tree_first_member(map); each; each = each->next)
        lii_tree_put(&t->tree, both, each->key, each);
    for (each = lii_tree_first_member(more); each; each = each->next)
        lii_tree_put(&t->tree, both, each->key, each);
    return both;
}

/* The nodes outlive the template's tree, so they have memory of their own. */
static void *allocate_lasting(li_template *t, size_t size)
{
    void *memory = calloc(1, size);

    if (!memory)
        lii_tree_end(&t->tree, LI_E_NOMEM);
    return memory;
}

static char *copy_lasting(li_template *t, const char *text)
{
    text = lii_unmark(t, text);
    return memcpy(allocate_lasting(t, strlen(text) + 1), text, strlen(text));
}

static lii_skipped *add_skipped_node(li_template *t, const char *key, const lii_node *needs)
{
    lii_skipped *node = allocate_lasting(t, sizeof *node + needs->n * sizeof node->needs[0]);

    *t->last_skipped = node;
    t->last_skipped = &node->next;
    node->key = copy_lasting(t, key);
    for (const lii_node *each = needs->first; each; each = each->next)
        node->needs[node->n_needs++].key = copy_lasting(t, each->key);
    return node;
}

static void describe_resource(li_template *t, const lii_resource *r)
{
    lii_node *needs = lii_tree_new(&t->tree, LII_MAP, NULL, NULL);
    lii_node *properties = merged(t, evaluate(t, r->properties, needs), NULL);
    lii_skipped *node;

    if (r->added_triggers)
        lii_tree_put(&t->tree, properties, "LambdaConfig",
                     merged(t, lii_tree_get(properties, "LambdaConfig"), r->added_triggers));
    add_needs(t, needs, r->edges); /* with those of DependsOn */
    node = add_skipped_node(t, key_of(t, r), needs);
    node->kind = LII_SKIPPED_RESOURCE;
    if (t->options.flags & LI_PRIVATE_TEMPLATE_KEEP_GOING) /* as with `lambdainvoke dev` */
        node->is_always_chosen = strstr(r->type, "AWS::Cognito::UserPool") != NULL;
    node->logical_id = copy_lasting(t, r->id);
    node->first_folder = copy_lasting(t, t->namer->first_folder);
    node->first_key =
        copy_lasting(t, lii_tree_format(&t->tree, "%s/%s", t->namer->first_name, lii_nested_key(t, r->id)));
    node->type = copy_lasting(t, r->type);
    node->properties = copy_lasting(t, lii_tree_json(&t->tree, properties));
    if (!r->asked_attributes)
        return;
    node->attributes = (char **)allocate_lasting(t, r->asked_attributes->n * sizeof(char *));
    for (const lii_node *each = r->asked_attributes->first; each; each = each->next)
        node->attributes[node->n_attributes++] = copy_lasting(t, each->key);
}

static void describe_export(li_template *t, const lii_node *output)
{
    const lii_node *condition = lii_tree_get(output, "Condition");
    const char *reference = lii_parameter_find_reference(t, output->key);
    const char *name;
    lii_node *needs;

    if (lii_tree_is_scalar(condition) && !lii_condition_named(t, condition->text, condition))
        return;
    name = lii_tree_text(lii_value_get(t, output, "Export"), "Name");
    if (!name && !reference)
        return;
    needs = lii_tree_new(&t->tree, LII_MAP, NULL, NULL);
    evaluate(t, lii_tree_get(output, "Value"), needs);
    if (reference && needs->n > 0)
        add_skipped_node(t, key_of_export(t, reference), needs)->kind = LII_SKIPPED_EXPORT;
    if (name && needs->n > 0)
        add_skipped_node(t, key_of_export(t, name), needs)->kind = LII_SKIPPED_EXPORT;
}

static void describe_variable(li_template *t, const lii_call *call, const char *name, const lii_node *expression)
{
    lii_skipped *variable;
    lii_node *needs;

    if (!expression || !expression->is_open)
        return;
    needs = lii_tree_new(&t->tree, LII_MAP, NULL, NULL);
    add_referenced_parameters(t, needs, lii_tree_text_or(evaluate(t, expression, needs), ""));
    if (needs->n == 0)
        return;
    variable = add_skipped_node(t, name, needs);
    variable->kind = LII_SKIPPED_VARIABLE;
    variable->function = copy_lasting(t, lii_resource_name(t, call->owner));
    variable->variable_keys = copy_lasting(t, lii_call_variable_keys(&call->out.call));
}

/* If an intrinsic function gives all the variables, they count as one without a name. */
static void describe_function(li_template *t, const lii_call *call)
{
    const lii_node *environment = lii_tree_get(call->owner->properties, "Environment");
    const lii_node *variables = lii_tree_get(environment, "Variables");
    const lii_node *each = lii_tree_first_member(variables);

    if (!each || strncmp(each->key, "Fn::", strlen("Fn::")) == 0) {
        describe_variable(t, call, "", environment);
        return;
    }
    for (; each; each = each->next)
        describe_variable(t, call, each->key, each);
}

static void describe_stored_value(li_template *t, const lii_call *call, const char *property)
{
    lii_node *needs = lii_tree_new(&t->tree, LII_MAP, NULL, NULL);
    lii_skipped *value;

    evaluate(t, lii_tree_get(call->owner->properties, property), needs);
    if (needs->n == 0)
        return;
    value = add_skipped_node(t, call->out.call.logical_id, needs);
    value->kind = LII_SKIPPED_STORED_VALUE;
    value->line = call->out.call.line;
    if (strcmp(call->out.call.name, "PutParameter") == 0)
        add_skipped_node(t, key_of_parameter(t, lii_resource_name(t, call->owner)), needs)->kind = LII_SKIPPED_EXPORT;
}

static int has_literal_value(li_template *t, const lii_node *owner)
{
    lii_node *needs = lii_tree_new(&t->tree, LII_MAP, NULL, NULL);
    size_t n_references = t->n_references;
    const lii_node *value = evaluate(t, lii_tree_get(owner, "Value"), needs);

    if (!lii_tree_is_scalar(value) || value->is_unknown || strstr(value->text, "{{resolve:"))
        return 0;
    return t->n_references == n_references && needs->n == 0;
}

static void note_literal_values(li_template *t)
{
    const lii_node *outputs = lii_tree_get(t->root, "Outputs");

    for (lii_call *call = t->calls; call; call = call->next)
        if (strcmp(call->out.call.name, "Output") == 0)
            call->out.is_literal = has_literal_value(t, lii_tree_get(outputs, call->owner->id));
        else if (strcmp(call->out.call.name, "PutParameter") == 0)
            call->out.is_literal = has_literal_value(t, call->owner->properties);
}

int li_private_call_is_literal(const li_template_call *call)
{
    return ((const lii_full_call *)(const void *)call)->is_literal;
}

/* All these values have been evaluated before, so their problems are known. */
void lii_skipped_describe(li_template *t)
{
    if (!t->namer || !(t->options.flags & LI_PRIVATE_TEMPLATE_SKIPPED) || t->n_errors > 0)
        return;
    t->last_skipped = &t->skipped;
    t->is_quiet = 1;
    t->is_in_skipped_resource = 1;
    t->need = LII_TENTATIVE;
    for (const lii_resource *r = t->resources; r; r = r->next)
        if (lii_is_skipped(t, r))
            describe_resource(t, r);
    for (const lii_node *each = lii_tree_first_member(lii_tree_get(t->root, "Outputs")); each; each = each->next)
        describe_export(t, each);
    for (const lii_call *call = t->calls; call; call = call->next)
        if (strcmp(call->out.call.name, "CreateFunction") == 0)
            describe_function(t, call);
        else if (strcmp(call->out.call.name, "PutParameter") == 0)
            describe_stored_value(t, call, "Value");
        else if (strcmp(call->out.call.name, "CreateSecret") == 0)
            describe_stored_value(t, call, "SecretString");
    note_literal_values(t);
    t->need = LII_REQUIRED;
    t->is_in_skipped_resource = 0;
    t->is_quiet = 0;
}

lii_skipped *lii_template_take_skipped(li_template *t)
{
    lii_skipped *node = t->skipped;

    if (node) {
        t->skipped = node->next;
        node->next = NULL;
    }
    return node;
}

int lii_template_has_skipped(const li_template *t, const char *type)
{
    for (const lii_skipped *node = t->skipped; node; node = node->next)
        if (node->type && strcmp(node->type, type) == 0)
            return 1;
    return 0;
}
