/* sam_check.c - what AWS refuses of a SAM function. */
#include "template/sam.h"

#include <ctype.h>
#include <strings.h>

#include "template/properties.h"

static void check_url(li_template *t, const lii_node *url)
{
    const lii_node *cors = lii_tree_get(url, "Cors");
    const lii_node *age = lii_tree_get(cors, "MaxAge");
    const lii_node *type = lii_tree_get(url, "AuthType");

    if (!lii_tree_is(type, "NONE") && !lii_tree_is(type, "AWS_IAM") && !lii_is_intrinsic(type))
        lii_wrong_at(t, type ? type : url, "FunctionUrlConfig needs AuthType: NONE or AWS_IAM");
    if (!cors || lii_is_intrinsic(cors))
        return;
    if (cors->kind != LII_MAP)
        lii_wrong_at(t, cors, "Cors must be a map");
    lii_properties_check_names(t, "AWS::Lambda::Url.Cors", cors, "Cors");
    if (age && age->kind != LII_NUMBER && !lii_is_intrinsic(age))
        lii_wrong_at(t, age, "MaxAge must be a number");
}

static void check_id(li_template *t, const lii_resource *r)
{
    const char *c;

    for (c = r->id; isalnum((unsigned char)*c); c++)
        ;
    if (*c != '\0')
        lii_wrong_at(t, r->at, "the logical ID of a resource must contain only letters and digits");
}

static void check_code(li_template *t, const lii_resource *r, const lii_node *p)
{
    const lii_node *code = lii_tree_get(p, "CodeUri");

    if (lii_tree_is(lii_tree_get(p, "PackageType"), "Image")) {
        if (!lii_tree_get(p, "ImageUri") && !lii_tree_get(lii_tree_get(r->at, "Metadata"), "Dockerfile"))
            lii_wrong_at(t, r->at, "ImageUri is required");
        return;
    }
    if (code && code->kind == LII_LIST)
        lii_wrong_at(t, code, "CodeUri must be a string, or a map of Bucket and Key");
    if (lii_tree_is_scalar(code) && (strncmp(code->text, "http://", 7) == 0 || strncmp(code->text, "https://", 8) == 0))
        lii_wrong_at(t, code, "CodeUri must be a local folder, a local zip file or s3://BUCKET/KEY");
}

static int is_off(const lii_node *enabled)
{
    return lii_tree_is_scalar(enabled) && strcasecmp(enabled->text, "false") == 0;
}

/* These are of no use without an alias. */
static void check_alias(li_template *t, const lii_resource *r, const lii_node *p)
{
    static const char *const with[] = { "ProvisionedConcurrencyConfig", "DeploymentPreference",
                                        "VersionDeletionPolicy" };
    const lii_node *node;
    size_t i;

    for (i = 0; i < sizeof with / sizeof with[0] && !r->alias; i++) {
        node = lii_tree_get(p, with[i]);
        if (!node || node->kind == LII_NULL || (node->kind == LII_MAP && node->n == 0))
            continue;
        if (!is_off(lii_tree_get(node, "Enabled")))
            lii_wrong_at(t, node, "%s needs AutoPublishAlias", with[i]);
    }
    node = lii_tree_get(p, "VersionDeletionPolicy");
    if (node && !node->is_unknown && !lii_tree_is(node, "Delete") && !lii_tree_is(node, "Retain"))
        lii_wrong_at(t, node, "VersionDeletionPolicy must be Delete or Retain");
    node = lii_tree_get(lii_tree_get(r->properties, "DeploymentPreference"), "PassthroughCondition");
    if (node && !lii_tree_is_scalar(node) && !lii_tree_get(node, "Ref") && !lii_tree_get(node, "Fn::FindInMap"))
        lii_wrong_at(t, node, "PassthroughCondition must be true or false, or a Ref or Fn::FindInMap of them");
    node = lii_tree_get(p, "DeploymentPreference");
    if (lii_tree_get(node, "Alarms") && lii_tree_get(node, "Alarms")->kind != LII_LIST &&
        lii_tree_get(node, "Alarms")->kind != LII_NULL)
        lii_wrong_at(t, lii_tree_get(node, "Alarms"), "Alarms must be a list");
    if (lii_tree_get(node, "Hooks") && lii_tree_get(node, "Hooks")->kind != LII_MAP &&
        lii_tree_get(node, "Hooks")->kind != LII_NULL)
        lii_wrong_at(t, lii_tree_get(node, "Hooks"), "Hooks must be a map");
}

static void check_destinations(li_template *t, const lii_node *config)
{
    const lii_node *all = lii_tree_get(config, "DestinationConfig");
    const lii_node *each;
    const char *type;

    if (all && all->kind != LII_MAP && all->kind != LII_NULL)
        lii_wrong_at(t, all, "DestinationConfig must be a map of OnSuccess and OnFailure");
    for (each = lii_tree_first_member(all); each; each = each->next) {
        type = lii_tree_text(each, "Type");
        if (each->kind != LII_MAP) {
            if (each->kind != LII_NULL)
                lii_wrong_at(t, each, "%.100s must be a map of Type and Destination", each->key);
        } else if (!type || !strstr(" SQS SNS EventBridge Lambda S3Bucket ", lii_tree_format(&t->tree, " %s ", type)))
            lii_wrong_at(t, each, "the Type of %.100s must be SQS, SNS, EventBridge, Lambda or S3Bucket", each->key);
        else if (type[0] != 'S' || type[1] == '3') {
            if (!lii_tree_get(each, "Destination"))
                lii_wrong_at(t, each, "%.100s needs a Destination", each->key);
        }
    }
}

static void check_tenancy(li_template *t, const lii_node *p)
{
    static const char *const without[] = { "ProvisionedConcurrencyConfig", "SnapStart", "FunctionUrlConfig" };
    const lii_node *events = lii_tree_get(p, "Events");
    const lii_node *each;
    size_t i;

    if (!lii_tree_get(p, "TenancyConfig"))
        return;
    for (i = 0; i < sizeof without / sizeof without[0]; i++)
        if (lii_tree_get(p, without[i]))
            lii_wrong_at(t, lii_tree_get(p, without[i]), "a function with TenancyConfig cannot have %s", without[i]);
    for (each = lii_tree_first_member(events); each; each = each->next)
        if (lii_tree_text(each, "Type") && !lii_tree_is(lii_tree_get(each, "Type"), "Api") &&
            !lii_tree_is(lii_tree_get(each, "Type"), "HttpApi"))
            lii_wrong_at(t, each, "a function with TenancyConfig supports only Api and HttpApi events");
}

static void check_handler_and_runtime(li_template *t, const lii_resource *r, const lii_node *p)
{
    int has_handler = lii_tree_get(p, "Handler") != NULL;
    int has_runtime = lii_tree_get(p, "Runtime") != NULL;

    if (!has_handler && !has_runtime)
        lii_wrong_at(t, r->at, "it requires Handler and Runtime");
    else if (!has_handler)
        lii_wrong_at(t, r->at, "it requires Handler");
    else if (!has_runtime)
        lii_wrong_at(t, r->at, "it requires Runtime");
}

void lii_sam_check_function(li_template *t, const lii_resource *r, const lii_node *p)
{
    const lii_resource *role = NULL;

    if (!lii_tree_get(p, "Role"))
        role = lii_resource_find(t, lii_tree_format(&t->tree, "%sRole", r->id));
    if (role && !role->is_left_out)
        lii_wrong_at(
            t, r->at,
            "SAM generates a role %sRole for this function, but a resource with that ID exists; set Role: !GetAtt %sRole.Arn",
            r->id, r->id);
    lii_properties_check_names(t, r->type, r->properties, "a function");
    check_id(t, r);
    check_code(t, r, p);
    check_alias(t, r, p);
    check_destinations(t, lii_tree_get(p, "EventInvokeConfig"));
    check_tenancy(t, p);
    lii_sam_check_policies(t, lii_tree_get(r->properties, "Policies"));
    if (lii_tree_is_map(lii_tree_get(r->properties, "FunctionUrlConfig")))
        check_url(t, lii_tree_get(r->properties, "FunctionUrlConfig"));
    if (!lii_tree_is(lii_tree_get(p, "PackageType"), "Image"))
        check_handler_and_runtime(t, r, p);
}
