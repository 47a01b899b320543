/* sam_function.c - AWS::Serverless::Function beside its events, and Globals. */
#include "template/sam.h"

#include <ctype.h>

/* Behind a slash is what a property is where no function stands: s text, m map, l list, b flag, t one or more texts. */
const char lii_sam_function_properties[] =
    "FunctionName/s Handler/s Runtime/s CodeUri ImageUri PackageType InlineCode DeadLetterQueue/m Description MemorySize Timeout VpcConfig Role/s "
    "AssumeRolePolicyDocument/m Policies RolePath PermissionsBoundary/s Environment/m Events/m Tags/m PropagateTags/b Tracing KmsKeyArn "
    "DeploymentPreference/m ReservedConcurrentExecutions Layers/l EventInvokeConfig/m EphemeralStorage AutoPublishAlias/s AutoPublishCodeSha256/s "
    "AutoPublishAliasAllProperties/b VersionDescription ProvisionedConcurrencyConfig FileSystemConfigs ImageConfig CodeSigningConfigArn "
    "Architectures SnapStart/m FunctionUrlConfig/m RuntimeManagementConfig LoggingConfig RecursiveLoop SourceKMSKeyArn CapacityProviderConfig/m "
    "FunctionScalingConfig/m VersionDeletionPolicy/s PublishToLatestPublished TenancyConfig DurableConfig/m";

int lii_is_intrinsic(const lii_node *node)
{
    return lii_tree_is_map(node) && node->n == 1 && (strcmp(node->first->key, "Ref") == 0 || strncmp(node->first->key, "Fn::", 4) == 0);
}

/* What stands behind the slash of a word, or ' '; 0: it is none of them. */
static char find_word(const char *words, const char *word)
{
    size_t len = strlen(word);
    const char *c;

    for (c = words; len > 0 && (c = strstr(c, word)) != NULL; c += len)
        if ((c == words || c[-1] == ' ') && strchr(" /", c[len]))
            return c[len] == '/' ? c[len + 1] : ' ';
    return 0;
}

static int are_texts(const lii_node *node)
{
    const lii_node *each = node->kind == LII_LIST ? node->first : node;

    for (; each; each = node->kind == LII_LIST ? each->next : NULL)
        if (each->kind != LII_TEXT)
            return 0;
    return 1;
}

static void check_kind(li_template *t, const lii_node *node, char kind)
{
    static const char form[] = "%.100s must be %s";

    if (node->kind == LII_NULL || (lii_is_intrinsic(node) && kind != 't'))
        return;
    if (kind == 's' && node->kind != LII_TEXT && node->kind != LII_BOOL)
        lii_wrong_at(t, node, form, node->key, "a string");
    else if (kind == 'm' && node->kind != LII_MAP)
        lii_wrong_at(t, node, form, node->key, "a map");
    else if (kind == 'l' && node->kind != LII_LIST)
        lii_wrong_at(t, node, form, node->key, "a list");
    else if (kind == 'b' && !lii_tree_is_true(node) && !(lii_tree_is_scalar(node) && strcasecmp(node->text, "false") == 0))
        lii_wrong_at(t, node, form, node->key, "true or false");
    else if (kind == 't' && !are_texts(node))
        lii_wrong_at(t, node, form, node->key, "a string or a list of strings");
}

int lii_only(li_template *t, const lii_node *map, const char *what, const char *words, const char *more)
{
    const lii_node *each;
    lii_node at;
    size_t n = t->n_errors;
    char kind;

    for (each = lii_tree_is_map(map) ? map->first : NULL; each; each = each->next) {
        kind = find_word(words, each->key);
        kind = kind ? kind : find_word(more, each->key);
        if (kind)
            check_kind(t, each, kind);
        if (kind || strncmp(each->key, "Fn::", 4) == 0)
            continue;
        at = *each;
        at.line = each->key_line ? each->key_line : each->line;
        at.column = each->key_line ? each->key_column : each->column;
        lii_wrong_at(t, &at, "%s has no property \"%.100s\"%s", what, each->key,
                     lii_mean(t, each->key, lii_tree_format(&t->tree, "%s %s", words, more), NULL));
    }
    return n == t->n_errors;
}

int lii_needs(li_template *t, const lii_node *map, const lii_node *at, const char *words)
{
    const char *word;
    size_t len;
    int is_right = 1;

    for (word = words; *word; word += strcspn(word, " ") + (word[strcspn(word, " ")] != '\0')) {
        len = strcspn(word, " /");
        const lii_node *found = lii_tree_get(map, lii_tree_copy(&t->tree, word, len));

        if (!found || found->kind == LII_NULL) {
            lii_wrong_at(t, at, "%.*s is required", (int)len, word);
            is_right = 0;
        }
    }
    return is_right;
}

/* ---- Globals: maps are joined key by key, lists one after the other; of anything else the function's own counts. */

static lii_node *join(li_template *t, const lii_node *global, const lii_node *own)
{
    lii_node *out;
    const lii_node *each, *both;

    if (global->kind != own->kind || lii_tree_is_scalar(own) || lii_is_intrinsic(global) || lii_is_intrinsic(own))
        return (lii_node *)(size_t)own;
    out = lii_tree_new(&t->tree, own->kind, NULL, own);
    for (each = global->first; each; each = each->next) {
        both = own->kind == LII_MAP ? lii_tree_get(own, each->key) : NULL;
        if (own->kind == LII_LIST)
            lii_tree_add(&t->tree, out, each);
        else
            lii_tree_put(&t->tree, out, each->key, both ? join(t, each, both) : each);
    }
    for (each = own->first; each; each = each->next)
        if (own->kind == LII_LIST)
            lii_tree_add(&t->tree, out, each);
        else if (!lii_tree_get(global, each->key))
            lii_tree_put(&t->tree, out, each->key, each);
    return out;
}

/* What a resource does not want of them: IgnoreGlobals, "*" or a list of names. */
static const lii_node *without_ignored(li_template *t, const lii_node *global, const lii_node *ignored)
{
    lii_node *out;
    const lii_node *each, *name;

    if (!ignored)
        return global;
    out = lii_tree_new(&t->tree, LII_MAP, NULL, global);
    for (each = lii_tree_is(ignored, "*") ? NULL : global->first; each; each = each->next) {
        for (name = ignored->first; name && !lii_tree_is(name, each->key); name = name->next)
            ;
        if (!name)
            lii_tree_put(&t->tree, out, each->key, each);
    }
    return out;
}

static void check_ignored(li_template *t, const lii_node *ignored, const lii_node *global)
{
    const lii_node *each;

    for (each = lii_tree_is_list(ignored) ? ignored->first : NULL; each; each = each->next)
        if (!lii_tree_is_scalar(each) || !lii_tree_get(global, each->text))
            lii_wrong_at(t, each, "IgnoreGlobals names a property that is not in Globals");
}

static void check_globals(li_template *t)
{
    const lii_node *each;

    t->where = "Globals";
    lii_only(t, t->globals, "Globals", "Function Api HttpApi WebSocketApi SimpleTable StateMachine LayerVersion CapacityProvider", "");
    for (each = t->globals->first; each; each = each->next)
        if (each->kind != LII_MAP && each->kind != LII_NULL)
            lii_wrong_at(t, each, "%.100s must be a map of properties", each->key);
    t->where = "Globals: Function";
    each = lii_tree_get(t->globals, "Function");
    lii_only(t, each, "Function", lii_sam_function_properties, "");
    t->where = NULL;
}

static void read_alias(li_template *t, lii_resource *r)
{
    const lii_node *alias = lii_value_get(t, r->properties, "AutoPublishAlias");
    const char *c;

    if (!lii_tree_is_scalar(alias) || alias->kind == LII_NULL)
        return;
    if (!alias->text[0] && lii_is_intrinsic(lii_tree_get(r->properties, "AutoPublishAlias")))
        lii_wrong_at(t, lii_tree_get(r->properties, "AutoPublishAlias"), "AutoPublishAlias must not be empty");
    if (!alias->text[0])
        return;
    r->alias = alias->text;
    for (c = alias->text; isalnum((unsigned char)*c) || *c == '-' || *c == '_'; c++)
        ;
    if (!alias->is_unknown && (*c != '\0' || strspn(alias->text, "0123456789") == strlen(alias->text)))
        lii_wrong_at(t, alias, "AutoPublishAlias must consist of letters, digits, \"-\" and \"_\", and not only digits, but is \"%.100s\"",
                     alias->text);
}

void lii_sam_globals(li_template *t)
{
    lii_resource *r;
    const lii_node *global;

    if (t->globals)
        check_globals(t);
    for (r = t->resources; r; r = r->next) {
        if (strncmp(r->type, "AWS::Serverless::", 17) != 0)
            continue;
        t->where = r->id;
        global = lii_tree_get(t->globals, r->type + 17);
        check_ignored(t, lii_tree_get(r->at, "IgnoreGlobals"), global);
        if (lii_tree_is_map(global))
            r->properties = join(t, without_ignored(t, global, lii_tree_get(r->at, "IgnoreGlobals")), r->properties);
    }
    for (r = t->resources; r; r = r->next)
        if (strcmp(r->type, "AWS::Serverless::Function") == 0) {
            t->where = r->id;
            read_alias(t, r);
        }
    t->where = NULL;
}

/* ---- the function */

void lii_sam_event_config(li_template *t, lii_resource *r, const lii_node *config)
{
    lii_node *input = lii_call_add(t, r, config, "PutFunctionEventInvokeConfig"), *to, *put;
    const lii_node *each;
    const char *place;

    lii_tree_put_text(&t->tree, input, "FunctionName", lii_resource_name(t, r));
    lii_tree_put_text(&t->tree, input, "Qualifier", r->alias);
    lii_copy(t, input, NULL, config, "MaximumEventAgeInSeconds");
    lii_copy(t, input, NULL, config, "MaximumRetryAttempts");
    each = lii_value_get(t, config, "DestinationConfig");
    if (!lii_tree_is_map(each))
        return;
    to = lii_tree_put_map(&t->tree, input, "DestinationConfig");
    for (each = each->first; each; each = each->next) {
        const char *type = lii_tree_text(each, "Type");

        place = lii_tree_text(each, "Destination");
        if (!place && type && (strcmp(type, "SQS") == 0 || strcmp(type, "SNS") == 0))    /* SAM makes one */
            place = lii_resource_arn(t, type[1] == 'Q' ? "arn:aws:sqs:%r:%a:%n" : "arn:aws:sns:%r:%a:%n",
                            lii_tree_format(&t->tree, "%sEventInvokeConfig%s%s", r->id, each->key, type[1] == 'Q' ? "Queue" : "Topic"));
        put = lii_tree_put_map(&t->tree, to, each->key);
        lii_tree_put_text(&t->tree, put, "Destination", place);
    }
}

void lii_sam_function(li_template *t, lii_resource *r)
{
    const lii_node *p = lii_value(t, r->properties);
    lii_node *input;
    lii_target target = lii_target_of(t, r);

    lii_sam_check_function(t, r, p);
    lii_function(t, r, p);
    if (r->alias) {
        lii_tree_put_text(&t->tree, lii_call_add(t, r, lii_tree_get(r->properties, "AutoPublishAlias"), "PublishVersion"), "FunctionName", lii_resource_name(t, r));
        lii_alias(t, r, lii_tree_get(r->properties, "AutoPublishAlias"), lii_resource_name(t, r), r->alias, "1");
    }
    if (r->alias && lii_tree_is_map(lii_tree_get(p, "ProvisionedConcurrencyConfig"))) {
        input = lii_call_add(t, r, lii_tree_get(p, "ProvisionedConcurrencyConfig"), "PutProvisionedConcurrencyConfig");
        lii_tree_put_text(&t->tree, input, "FunctionName", lii_resource_name(t, r));
        lii_tree_put_text(&t->tree, input, "Qualifier", r->alias);
        lii_copy(t, input, NULL, lii_tree_get(p, "ProvisionedConcurrencyConfig"), "ProvisionedConcurrentExecutions");
    }
    if (lii_tree_is_map(lii_tree_get(p, "FunctionUrlConfig"))) {
        lii_call_url(t, r, lii_tree_get(p, "FunctionUrlConfig"), &target, lii_tree_get(p, "FunctionUrlConfig"));
    }
}
