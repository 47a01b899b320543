/* external.c - the calls for resources that live in other services: buckets, SSM parameters and secrets. Their inputs
 * have the members of those services' APIs. template.c calls this first, because other resources may hold dynamic
 * references to them. */
#include "template/external.h"

#include "template/existing_bucket.h"

static void make_bucket(li_template *t, lii_resource *r, const char *name)
{
    lii_node *input;

    if (!name || !lii_first(t, "bucket %s", name))
        return;
    input = lii_call_add(t, r, r->at, "CreateBucket");
    lii_tree_put_text(&t->tree, input, "Bucket", name);
    lii_copy(t, input, NULL, r->properties, "VersioningConfiguration");
    lii_copy(t, input, NULL, r->properties, "CorsConfiguration");
}

/* A number or a boolean in YAML is a string in these APIs. */
static void copy_text(li_template *t, lii_node *input, const lii_resource *r, const char *key)
{
    const lii_node *value = lii_value_get(t, r->properties, key);

    if (value && value->kind != LII_NULL)
        lii_tree_put_text(&t->tree, input, key, lii_tree_text_or_json(&t->tree, value));
}

static lii_node *add_named(li_template *t, lii_resource *r, const char *call)
{
    lii_node *input = lii_call_add(t, r, r->at, call);

    lii_tree_put_text(&t->tree, input, "Name", lii_resource_name(t, r));
    copy_text(t, input, r, "Description");
    return input;
}

void lii_external_calls(li_template *t)
{
    lii_resource *r;
    lii_node *input;

    for (r = t->resources; r; r = r->next) {
        t->where = r->id;
        if (r->is_left_out)
            continue;
        if (strcmp(r->type, "AWS::S3::Bucket") == 0) {
            make_bucket(t, r, lii_resource_name(t, r));
        } else if (strcmp(r->type, "AWS::SSM::Parameter") == 0) {
            input = add_named(t, r, "PutParameter");
            copy_text(t, input, r, "Type");
            copy_text(t, input, r, "Value");
        } else if (strcmp(r->type, "AWS::SecretsManager::Secret") == 0) {
            input = add_named(t, r, "CreateSecret");
            copy_text(t, input, r, "SecretString");
            lii_copy(t, input, NULL, r->properties, "GenerateSecretString");
        }
    }
    for (r = t->resources; r; r = r->next) { /* the frameworks' notifications of a bucket outside the template */
        int is_notification = strcmp(r->type, "Custom::S3BucketNotifications") == 0 || lii_is_existing_bucket(r);

        t->where = r->id;
        if (!r->is_left_out && is_notification)
            make_bucket(t, r, lii_tree_text(lii_value(t, r->properties), "BucketName"));
    }
    t->where = NULL;
}
