/* refusals.c - warns of mistakes for which CloudFormation or IAM refuses a template, although it would run here: unknown
 * keys, values of the wrong type, and the grammar of the policies of roles. The properties of skipped resources are left
 * to cfn-lint, which has their schemas. grants.c calls it. */
#include <stdarg.h>
#include <stdio.h>

#include "base/format/names.h"
#include "base/slice.h"
#include "template/nested.h"
#include "template/permission/permission.h"

/* A macro may change anything before CloudFormation sees it. */
void lii_refuse_on_aws(li_template *t, const lii_node *at, const char *format, ...)
{
    const lii_resource *r = t->where ? lii_resource_find(t, t->where) : NULL;
    const char *construct = r ? lii_construct_path(t, r->at) : NULL;
    int is_quiet = t->is_quiet;
    char text[600];
    va_list args;

    if (t->has_macro)
        return;
    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    t->is_quiet = 0;
    if (construct)
        lii_warn_at(t, at, LII_FINDING "%s (construct %.300s)", text, construct);
    else
        lii_warn_at(t, at, LII_FINDING "%s", text);
    t->is_quiet = is_quiet;
}

static void check_keys(li_template *t, const lii_node *map, const char *what, const char *known, const char *advice)
{
    const lii_node *each;

    if (lii_tree_get(map, "Fn::Transform")) /* its macro may take the other keys */
        return;
    for (each = lii_tree_first_member(map); each; each = each->next) {
        lii_node at = { .line = each->key_line ? each->key_line : each->line, .column = each->key_column };
        const char *suggestion;

        if (strncmp(each->key, "Fn::", 4) == 0 || lii_is_listed(known, each->key))
            continue;
        suggestion = lii_mean(t, each->key, known, NULL);
        if (!suggestion[0])
            suggestion = advice ? advice : lii_tree_format(&t->tree, "; its keys are: %s", known);
        lii_refuse_on_aws(t, &at, "%s cannot have the key \"%.100s\"%s", what, each->key, suggestion);
    }
}

/* ---- the policies of roles */

static void check_action(li_template *t, const lii_node *action)
{
    const char *colon = strchr(action->text, ':');

    if (lii_tree_is(action, "*") || (colon && colon != action->text && !strpbrk(action->text, " ,")))
        return;
    lii_refuse_on_aws(t, action,
                      "an Action must have the form SERVICE:ACTION, such as sqs:SendMessage, but is \"%.100s\"",
                      action->text);
}

static void check_policy_resource(li_template *t, const lii_node *resource)
{
    if (strstr(resource->text, "${AWS::"))
        lii_refuse_on_aws(t, resource,
                          "the Resource \"%.200s\" has a variable that is not replaced; put !Sub before it",
                          resource->text);
    else if (!lii_tree_is(resource, "*") && !lii_looks_like_arn(resource->text, LI_Z))
        lii_refuse_on_aws(
            t, resource,
            "a Resource must be an ARN or \"*\", but is \"%.200s\"; where !Ref gives a name or a URL, use "
            "!GetAtt NAME.Arn",
            resource->text);
}

/* The value of a parameter is not checked, because its default is often only an example. */
static void check_element(li_template *t, const lii_node *statement, const char *name,
                          void (*check)(li_template *t, const lii_node *value))
{
    const lii_node *values = lii_tree_get_either(statement, name, lii_tree_format(&t->tree, "Not%s", name));
    const lii_node *each;

    if (!values)
        lii_refuse_on_aws(t, statement, "a statement must have the key %s", name);
    if (!values || values->is_unknown || values->is_given)
        return;
    for (each = lii_tree_first_of(values); each; each = lii_tree_next_of(values, each))
        if (lii_is_known_text(each) && !each->is_given && each->text[0])
            check(t, each);
}

static void check_policy_statement(li_template *t, const lii_node *statement)
{
    static const char alphanumeric[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789";
    const lii_node *effect = lii_tree_get(statement, "Effect");
    const lii_node *id = lii_tree_get(statement, "Sid");
    int is_valid_effect = lii_tree_is(effect, "Allow") || lii_tree_is(effect, "Deny");

    check_keys(t, statement, "a statement of a role", "Sid Effect Action NotAction Resource NotResource Condition",
               NULL);
    if (!effect || (lii_is_known_text(effect) && !is_valid_effect))
        lii_refuse_on_aws(t, effect ? effect : statement, "the Effect of a statement must be Allow or Deny");
    if (lii_is_known_text(id) && id->text[strspn(id->text, alphanumeric)] != '\0')
        lii_refuse_on_aws(t, id, "a Sid must have only letters and digits, but is \"%.100s\"", id->text);
    check_element(t, statement, "Action", check_action);
    check_element(t, statement, "Resource", check_policy_resource);
}

/* An empty map is what remains of a file that could not be included. */
void lii_refusals_check_policy(li_template *t, const lii_node *document)
{
    const lii_node *statements = lii_tree_get(document, "Statement");
    const lii_node *version = lii_tree_get(document, "Version");
    const lii_node *each;

    check_keys(t, document, "a policy", "Version Id Statement", NULL);
    if (lii_is_known_text(version) && !lii_tree_is(version, "2012-10-17") && !lii_tree_is(version, "2008-10-17"))
        lii_refuse_on_aws(t, version, "the Version of a policy must be 2012-10-17, but is \"%.100s\"", version->text);
    for (each = lii_tree_first_of(statements); each; each = lii_tree_next_of(statements, each))
        if (lii_tree_first_member(each))
            check_policy_statement(t, each);
}

/* ---- the sections */

static void check_is_text(li_template *t, const lii_node *value, const char *what)
{
    if (lii_tree_is_list(value))
        lii_refuse_on_aws(t, value, "%s must be a string, but is a list; join it with !Join [\",\", LIST]", what);
    else if (lii_tree_is_map(value))
        lii_refuse_on_aws(t, value, "%s must be a string, but is a map", what);
}

static void check_are_texts(li_template *t, const lii_node *map, const char *what)
{
    const lii_node *each;

    for (each = lii_tree_first_member(map); each; each = each->next)
        if (!lii_tree_is_scalar(each))
            check_is_text(t, each, lii_tree_format(&t->tree, "the %s %.100s", what, each->key));
}

/* SAM's translator drops the keys that it does not know, so only other resources are refused for them. */
static void check_resource_keys(li_template *t, const lii_resource *r)
{
    static const char attributes[] = "Type Properties Condition DependsOn Metadata DeletionPolicy UpdateReplacePolicy "
                                     "UpdatePolicy CreationPolicy Description Version Connectors IgnoreGlobals";

    if (strncmp(r->type, "AWS::Serverless::", 17) != 0)
        check_keys(t, r->at, "a resource", attributes, "; a property belongs below Properties");
    if (r->is_left_out)
        return;
    if (lii_is_stack(r->type))
        check_are_texts(t, lii_value_get(t, r->properties, "Parameters"), "parameter");
    else if (strcmp(r->type, "AWS::Lambda::Function") == 0 || strcmp(r->type, "AWS::Serverless::Function") == 0)
        check_are_texts(t, lii_tree_get(lii_value_get(t, r->properties, "Environment"), "Variables"),
                        "environment variable");
}

void lii_refusals_check_parameter(li_template *t, const lii_node *rules)
{
    check_keys(t, rules, "a parameter",
               "Type Default Description AllowedValues AllowedPattern ConstraintDescription MinLength MaxLength "
               "MinValue MaxValue NoEcho",
               NULL);
}

void lii_refusals_check_output(li_template *t, const lii_node *output, const lii_node *value)
{
    check_keys(t, output, "an output", "Value Description Export Condition", NULL);
    check_is_text(t, value, "the Value of an output");
}

void lii_refusals_check(li_template *t)
{
    const lii_resource *r;

    for (r = t->resources; r; r = r->next) {
        t->where = r->id;
        check_resource_keys(t, r);
    }
}
