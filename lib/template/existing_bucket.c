/* existing_bucket.c - turns the Serverless Framework's events for an existing bucket into triggers, for resource.c.
 *
 * The framework writes a Custom::S3 for each function. On AWS, its helper function then adds the notifications to the
 * bucket, and the permission to the function. The type is not in the property table, because other templates use its
 * name for custom resources of their own. */
#include "template/existing_bucket.h"

int lii_is_existing_bucket(const lii_resource *r)
{
    return strcmp(r->type, "Custom::S3") == 0 && lii_tree_get(r->properties, "BucketName") &&
           lii_tree_get(r->properties, "BucketConfigs");
}

int lii_is_existing_bucket_helper(const lii_resource *r)
{
    const char *key = lii_tree_text(lii_tree_get(r->properties, "Code"), "S3Key");

    return key && strstr(key, "/custom-resources.zip") &&
           lii_tree_is(lii_tree_get(r->properties, "Handler"), "s3/handler.handler");
}

/* The framework writes {Prefix: VALUE}, where CloudFormation has {Name: prefix, Value: VALUE}. */
static const lii_node *convert_filter_rules(li_template *t, const lii_node *rules)
{
    lii_node *converted = lii_tree_new(&t->tree, LII_LIST, NULL, rules);

    for (const lii_node *each = lii_tree_first_item(rules); each; each = each->next) {
        const lii_node *value = lii_tree_first_member(each);
        lii_node rule = lii_tree_node(LII_MAP, NULL, each);

        if (!value)
            continue;
        lii_tree_put_text(&t->tree, &rule, "Name", value->key);
        lii_tree_put(&t->tree, &rule, "Value", value);
        lii_tree_add(&t->tree, converted, &rule);
    }
    return converted;
}

void lii_make_existing_bucket(li_template *t, lii_resource *r)
{
    const lii_node *bucket = lii_value_get(t, r->properties, "BucketName");
    const lii_node *events = lii_value_get(t, r->properties, "BucketConfigs");
    lii_target target = lii_target_read(t, lii_value_get(t, r->properties, "FunctionName"));

    if (!target.is_function || !lii_tree_is_scalar(bucket)) {
        lii_warn_at(
            t, r->at,
            "no S3 trigger is created: FunctionName must name a function of the project, and BucketName must be a string");
        return;
    }
    for (const lii_node *each = lii_tree_first_item(events); each; each = each->next) {
        const lii_node *rules = convert_filter_rules(t, lii_tree_get(each, "Rules"));

        lii_bucket(t, r, each, bucket->text, lii_tree_get(each, "Event"), rules, &target);
        lii_call_note_permission(t, 1);
        if (bucket->is_unknown)
            lii_call_note_placeholder(t, bucket->text);
    }
}
