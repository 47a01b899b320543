/* sam_grants.c - the permissions that SAM's translator generates: the role of a function, with its Policies and what its
 * events and destinations need, and connectors. grants.c calls it. It follows samtranslator/model/sam_resources.py. */
#include "base/format/names.h"
#include "base/slice.h"
#include "template/nested.h"
#include "template/permission/permission.h"

const lii_sam_template *lii_sam_template_find(const char *name)
{
    const lii_sam_template *each;

    for (each = lii_sam_templates; each->name; each++)
        if (strcmp(each->name, name) == 0)
            return each;
    return NULL;
}

static void grant_named(li_template *t, const char *role, const char *name)
{
    lii_node policy = lii_tree_node(LII_TEXT, name, NULL);

    lii_grant_managed(t, role, &policy);
}

static const char *known_text_of(const lii_node *value)
{
    return lii_is_known_text(value) ? value->text : NULL;
}

/* ---- the role of a function */

static void grant_policy(li_template *t, const char *role, const lii_node *policy)
{
    const lii_node *template = lii_tree_first_member(policy);

    if (lii_is_known_text(policy) && lii_sam_template_find(policy->text))
        lii_refuse_on_aws(t, policy, "%s is a policy template, but a string names a managed policy; write \"%s: {}\"",
                          policy->text, policy->text);
    if (lii_tree_is_scalar(policy))
        lii_grant_managed(t, role, policy);
    else if (template && policy->n == 1 && lii_sam_template_find(template->key))
        lii_grant_rows(t, role, lii_sam_policies, template->key, template);
    else
        lii_grant_document(t, role, policy, 1);
}

/* A destination without an ARN is one that SAM generates. It is in no policy of the user's, and no need is noted for
 * it. */
static void grant_destination(li_template *t, const char *role, const lii_node *given, const char *key)
{
    static const char types[] = "SQS SNS Lambda EventBridge S3 S3Bucket";
    static const char *const actions[] = { "sqs:SendMessage",  "sns:Publish",  "lambda:InvokeFunction",
                                           "events:PutEvents", "s3:PutObject", "s3:PutObject" };
    int type = lii_word_place(types, ' ', lii_slice(lii_tree_text(given, "Type"), LI_Z));
    const char *arn = known_text_of(lii_tree_get(given, key));

    if (type < 0 || !lii_tree_get(given, key))
        return;
    if (strncmp(actions[type], "s3:", 3) == 0) {
        lii_grant_actions(t, role, "s3:ListBucket", arn);
        arn = arn ? lii_tree_format(&t->tree, "%s/*", arn) : NULL;
    }
    lii_grant_actions(t, role, actions[type], arn);
}

static const char *policy_of_event(const char *type, const lii_node *properties)
{
    const lii_node *by_queue = lii_tree_get(properties, "SqsSubscription");

    if (strcmp(type, "SQS") == 0 || (by_queue && !lii_tree_is(by_queue, "false")))
        return "AWSLambdaSQSQueueExecutionRole";
    if (strcmp(type, "Kinesis") == 0)
        return "AWSLambdaKinesisExecutionRole";
    if (strcmp(type, "DynamoDB") == 0)
        return "AWSLambdaDynamoDBExecutionRole";
    return NULL;
}

static void grant_event(li_template *t, const char *role, const lii_node *event)
{
    const lii_node *properties = lii_tree_get(event, "Properties");
    const char *policy = policy_of_event(lii_tree_text_or(lii_tree_get(event, "Type"), ""), properties);
    const lii_node *registry = lii_tree_get(properties, "SchemaRegistryConfig");
    const lii_node *logins[] = { lii_tree_get(properties, "SourceAccessConfigurations"),
                                 lii_tree_get(registry, "AccessConfigs") };
    const lii_node *each;
    size_t i;

    if (policy)
        grant_named(t, role, policy);
    grant_destination(t, role, lii_tree_get(lii_tree_get(properties, "DestinationConfig"), "OnFailure"), "Destination");
    for (i = 0; i < sizeof logins / sizeof logins[0]; i++)
        for (each = lii_tree_first_item(logins[i]); each; each = each->next)
            lii_grant_actions(t, role, "secretsmanager:GetSecretValue", known_text_of(lii_tree_get(each, "URI")));
}

static void generate_role(li_template *t, const lii_resource *function, const char *role, const lii_node *properties)
{
    const lii_node *written = lii_tree_get(function->properties, "Policies");
    const lii_node *policies = lii_tree_get(properties, "Policies");
    const lii_node *config = lii_tree_get(lii_tree_get(properties, "EventInvokeConfig"), "DestinationConfig");
    int is_durable = lii_tree_get(properties, "DurableConfig") != NULL;
    const lii_node *each;

    lii_tree_put_text(&t->tree, lii_fact_add(t, "Role", role, written ? written : function->at), "IsGenerated", "1");
    grant_named(t, role, is_durable ? "AWSLambdaBasicDurableExecutionRolePolicy" : "AWSLambdaBasicExecutionRole");
    for (each = lii_tree_first_of(policies); each; each = lii_tree_next_of(policies, each))
        if (each->kind != LII_NULL)
            grant_policy(t, role, each);
    if (policies && policies->is_unknown)
        lii_grant_unknown(t, role);
    grant_destination(t, role, lii_tree_get(properties, "DeadLetterQueue"), "TargetArn");
    for (each = lii_tree_first_member(config); each; each = each->next)
        grant_destination(t, role, each, "Destination");
    for (each = lii_tree_first_member(lii_tree_get(properties, "Events")); each; each = each->next)
        grant_event(t, role, each);
}

/* The permission of an event is noted with its trigger. Only the route of an API's own definition is apart from the
 * event that permits it. */
void lii_sam_grants(li_template *t, lii_resource *function)
{
    const lii_node *properties = lii_value(t, function->properties);
    const lii_node *role = lii_tree_get(properties, "Role");
    const lii_node *each = lii_tree_first_member(lii_tree_get(properties, "Events"));

    if (!role || role->kind == LII_NULL)
        generate_role(t, function, lii_role_of(t, function), properties);
    while (each && !lii_tree_is(lii_tree_get(each, "Type"), "Api") &&
           !lii_tree_is(lii_tree_get(each, "Type"), "HttpApi"))
        each = each->next;
    if (each)
        lii_grant_service(t, lii_function_arn_of(t, lii_resource_name(t, function), function->alias),
                          "apigateway.amazonaws.com");
}

/* ---- connectors */

typedef struct connector_end {
    const char *type; /* of CloudFormation; "": not known */
    const char *arn;  /* NULL: not known, like the next two */
    const char *name;
    const char *role;
} connector_end;

static const char *plain_type(const char *type)
{
    if (strcmp(type, "AWS::Serverless::Function") == 0)
        return "AWS::Lambda::Function";
    if (strcmp(type, "AWS::Serverless::SimpleTable") == 0)
        return "AWS::DynamoDB::Table";
    if (strcmp(type, "AWS::Serverless::StateMachine") == 0)
        return "AWS::StepFunctions::StateMachine";
    return type;
}

/* r is the resource of the template that the end names, or NULL. The end's own members take precedence. */
static connector_end read_end(li_template *t, lii_resource *r, const lii_node *given)
{
    connector_end end = { .type = plain_type(lii_tree_text_or(lii_tree_get(given, "Type"), "")) };

    if (r) {
        end.type = plain_type(r->type);
        end.arn = lii_own_arn(t, r);
        end.name = lii_resource_name(t, r);
        if (strcmp(end.type, "AWS::Lambda::Function") == 0)
            end.role = lii_role_of(t, r);
    }
    if (lii_tree_get(given, "Arn"))
        end.arn = known_text_of(lii_tree_get(given, "Arn"));
    if (lii_tree_get(given, "Name"))
        end.name = known_text_of(lii_tree_get(given, "Name"));
    if (lii_tree_text(given, "RoleName"))
        end.role = lii_role_arn(t, lii_tree_text(given, "RoleName"));
    return end;
}

/* In a nested stack, a logical ID may have been given a prefix. */
static lii_resource *find_end(li_template *t, const lii_resource *connector, const lii_node *given)
{
    const lii_nested *file = lii_nested_find(t, connector->at->line);
    const char *id = lii_tree_text(given, "Id");

    if (!id)
        return NULL;
    return lii_resource_find(t, file ? lii_nested_name(t, file, id) : id);
}

/* A queue or a table as the source adds to the role of the function that reads it. Other sources get a permission. */
static void grant_connection(li_template *t, const connector_end *source, const connector_end *destination,
                             const lii_node *accesses)
{
    int is_polled = strcmp(source->type, "AWS::SQS::Queue") == 0 || strcmp(source->type, "AWS::DynamoDB::Table") == 0;
    const connector_end *other = is_polled ? source : destination;
    const char *role = is_polled ? destination->role : source->role;
    lii_node *values = lii_tree_new(&t->tree, LII_MAP, NULL, NULL);
    const lii_node *each;

    if (!role) {
        if (destination->arn && lii_arn_is_of(destination->arn, LI_Z, "events"))
            lii_grant_unknown(t, destination->arn);
        else if (destination->arn)
            lii_grant_service(t, destination->arn, NULL);
        return;
    }
    lii_tree_put_text(&t->tree, values, "Arn", other->arn);
    lii_tree_put_text(&t->tree, values, "Name", other->name);
    for (each = lii_tree_first_of(accesses); each; each = lii_tree_next_of(accesses, each)) {
        const char *name =
            lii_tree_format(&t->tree, "%s %s %s", source->type, destination->type, lii_tree_text_or(each, ""));

        if (lii_grant_rows(t, role, lii_sam_connectors, name, values) == 0)
            lii_grant_unknown(t, role);
    }
}

static void grant_connector(li_template *t, lii_resource *r, const connector_end *source, const lii_node *properties)
{
    const lii_node *destinations = lii_tree_get(properties, "Destination");
    const lii_node *each;

    for (each = lii_tree_first_of(destinations); each; each = lii_tree_next_of(destinations, each)) {
        connector_end destination = read_end(t, find_end(t, r, each), each);

        grant_connection(t, source, &destination, lii_tree_get(properties, "Permissions"));
    }
}

void lii_connector_grants(li_template *t, lii_resource *r)
{
    const lii_node *each, *properties;
    connector_end source;

    for (each = lii_tree_first_member(lii_value_get(t, r->at, "Connectors")); each; each = each->next) {
        properties = lii_tree_get(each, "Properties");
        source = read_end(t, r, lii_tree_get(properties, "SourceReference"));
        grant_connector(t, r, &source, properties);
    }
    if (strcmp(r->type, "AWS::Serverless::Connector") != 0)
        return;
    properties = lii_value(t, r->properties);
    each = lii_tree_get(properties, "Source");
    source = read_end(t, find_end(t, r, each), each);
    grant_connector(t, r, &source, properties);
}
