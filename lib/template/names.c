/* names.c - references become local: what a resource is called here, and what Ref and GetAtt of it give. */
#include "base/hash.h"
#include "template/types.h"

#include <ctype.h>

enum { FUNCTION_NAME_MAX = 64 };

/* A text of types.c with its letters filled in. */
static const char *fill(li_template *t, const char *format, size_t len, const char *name)
{
    const char *c, *end = format + len, *value;
    size_t need = 1;
    char *out, *to, *from;

    for (c = format; c < end; c++)
        need += *c == '%' ? strlen(name) + strlen(t->options.region) + strlen(t->options.account) + strlen(t->options.endpoint) : 1;
    out = to = lii_tree_alloc(&t->tree, need);
    for (c = format; c < end; c++) {
        if (*c != '%') {
            *to++ = *c;
            continue;
        }
        c++;
        value = *c == 'r' ? t->options.region : *c == 'a' ? t->options.account : *c == 'h' ? t->options.endpoint : name;
        for (from = to; *value; value++)
            *to++ = *value;
        for (; *c == 'l' && from < to; from++)
            *from = (char)tolower((unsigned char)*from);
    }
    return out;
}

const char *lii_resource_arn(li_template *t, const char *format, const char *name)
{
    return fill(t, format, strlen(format), name);
}

/* CDK's ids can be longer than a name may be: the end becomes a sum of the whole. */
static const char *shorten(li_template *t, const char *name)
{
    unsigned long long sum = lii_fnv(LII_FNV_START, lii_slice(name, LI_Z));

    if (strlen(name) <= FUNCTION_NAME_MAX)
        return name;
    return lii_tree_format(&t->tree, "%.*s-%012llx", FUNCTION_NAME_MAX - 13, name, sum & 0xffffffffffffu);
}

/* Aliases and versions are called after their function. */
static const char *name_of_function(li_template *t, lii_resource *r, const char *own)
{
    lii_target target = lii_target_read(t, lii_value_get(t, r->properties, strcmp(r->type, "AWS::Lambda::Url") == 0 ? "TargetFunctionArn"
                                                                                                                       : "FunctionName"));

    return lii_tree_format(&t->tree, "%s:%s", target.name ? target.name : r->id, r->of->name ? own : "1");
}

static const char *find_name(li_template *t, lii_resource *r)
{
    const lii_node *given = r->of && r->of->name ? lii_value_get(t, r->properties, r->of->name) : NULL;
    const char *name = given && lii_tree_is_scalar(given) && given->text[0] ? given->text : r->id;

    if (!r->of)
        return name;
    if (r->of->flags & LII_OF_FUNCTION)
        return name_of_function(t, r, name);
    if (r->of->flags & LII_LOWER && name == r->id)
        return fill(t, "%l", 2, name);
    if (r->of->flags & LII_FIFO && name == r->id &&
        (lii_tree_is_true(lii_value_get(t, r->properties, "FifoQueue")) || lii_tree_is_true(lii_value_get(t, r->properties, "FifoTopic"))))
        return lii_tree_format(&t->tree, "%s.fifo", name);
    return strcmp(r->of->name ? r->of->name : "", "FunctionName") == 0 && name == r->id ? shorten(t, name) : name;
}

const char *lii_resource_name(li_template *t, lii_resource *r)
{
    if (r->name)
        return r->name;
    if (r->is_naming) {
        lii_wrong_at(t, r->at, "the name of %s depends on itself", r->id);
        return r->id;
    }
    r->is_naming = 1;
    r->name = find_name(t, r);
    r->is_naming = 0;
    return r->name;
}

static lii_node *text_at(li_template *t, const char *text, const lii_node *at)
{
    return lii_tree_new(&t->tree, LII_TEXT, text, at);
}

/* AWS::Region and its like; NULL: id is none of them. */
static lii_node *pseudo(li_template *t, const char *id, const lii_node *at)
{
    static const struct {
        const char *name, *value;
    } known[] = {
        { "AWS::AccountId", "%a" }, { "AWS::Region", "%r" }, { "AWS::Partition", "aws" }, { "AWS::StackName", "local" },
        { "AWS::URLSuffix", "amazonaws.com" }, { "AWS::StackId", "arn:aws:cloudformation:%r:%a:stack/local/00000000-0000-0000-0000-000000000000" },
    };
    size_t i;

    if (strncmp(id, "AWS::", 5) == 0 && lii_tree_get(t->given, id))
        return lii_tree_get(t->given, id);
    for (i = 0; i < sizeof known / sizeof known[0]; i++)
        if (strcmp(id, known[i].name) == 0)
            return text_at(t, lii_resource_arn(t, known[i].value, ""), at);
    return strcmp(id, "AWS::NotificationARNs") == 0 ? lii_tree_new(&t->tree, LII_LIST, NULL, at) : NULL;
}

/* Is there a member whose name this begins with? */
static int has_member(const lii_node *map, const char *text)
{
    const lii_node *each;

    for (each = lii_tree_is_map(map) ? map->first : NULL; each; each = each->next)
        if (strncmp(text, each->key, strlen(each->key)) == 0)
            return 1;
    return 0;
}

/* What SAM makes beside a resource has an id that begins with that resource's: HelloRole, HelloUrl, HelloAliaslive, ShopProdStage; and
 * OrdersToTopic, of a queue Orders that has a connector ToTopic. */
static lii_resource *find_maker(li_template *t, const char *id, const char **rest)
{
    size_t len = strlen(id);
    char *begin = lii_tree_copy(&t->tree, id, len);
    lii_resource *r;

    while (len > 1) {
        begin[--len] = '\0';
        r = lii_resource_find(t, begin);
        if (r && (strncmp(r->type, "AWS::Serverless::", 17) == 0 || has_member(lii_tree_get(r->at, "Connectors"), id + len))) {
            *rest = id + len;
            return r;
        }
    }
    return NULL;
}

static int ends_in(const char *text, const char *end)
{
    size_t len = strlen(text), n = strlen(end);

    return len > n && strcmp(text + len - n, end) == 0;
}

/* Is there something beside this resource whose id goes on so? */
static int is_made(const lii_resource *maker, const char *rest)
{
    static const char *const of_function[] = { "Role", "Url", "URL", "Alias", "Version", "EventInvokeConfig", "DeploymentGroup", "Permission",
                                               ".Alias", ".Version", ".DestinationQueue", ".DestinationTopic", NULL };
    static const char *const of_api[] = { "Deployment", "Domain", ".Stage", ".Deployment", ".Domain", "BasePath", "ApiGatewayDefaultStage", "UsagePlan", "ApiKey",
                                          ".UsagePlan", ".ApiKey", ".UsagePlanKey", "Role", NULL };
    const char *const *known = strcmp(maker->type, "AWS::Serverless::Function") == 0 ? of_function : of_api;

    for (; *known; known++)
        if (strncmp(rest, *known, strlen(*known)) == 0)
            return 1;
    return has_member(lii_tree_get(maker->properties, "Events"), rest) || has_member(lii_tree_get(maker->at, "Connectors"), rest) ||
           ends_in(rest, "Stage") || (lii_is_api(maker->type) && ends_in(rest, "Mapping")) ||
           strcmp(maker->type, "AWS::Serverless::Connector") == 0;
}

/* ServerlessRestApiProdStage, ShopProdStage and Shop.Stage are called as their stage is, which Ref gives. */
static void name_stage(li_template *t, lii_resource *api, const char *rest, lii_resource *made)
{
    const lii_node *given = api ? lii_value_get(t, api->properties, "StageName") : NULL;
    size_t len = strlen(rest);

    made->type = "AWS::ApiGateway::Stage";
    made->of = lii_type_find(made->type);
    made->name = given && lii_tree_is_scalar(given) && given->text[0] ? given->text
                 : len == 5 || strncmp(rest, "ApiGatewayDefault", 17) == 0 ? "$default" : lii_tree_copy(&t->tree, rest, len - 5);
}

/* A resource that SAM would make of this id; 0: none. */
static int made_by_sam(li_template *t, const char *id, lii_resource *made)
{
    static const struct {
        const char *begin, *type;
    } kinds[] = { { "Role", "AWS::IAM::Role" }, { "Url", "AWS::Lambda::Url" } };
    const char *rest = "";
    lii_resource *maker = find_maker(t, id, &rest);
    size_t i, len = strlen(id);

    memset(made, 0, sizeof *made);
    made->id = made->name = id;
    made->type = "";
    if (len > 22 && strcmp(id + len - 5, "Stage") == 0 && (strncmp(id, "ServerlessRestApi", 17) == 0 || strncmp(id, "ServerlessHttpApi", 17) == 0)) {
        name_stage(t, NULL, id + 17, made);
        return 1;
    }
    if (strncmp(id, "ServerlessRestApi", 17) == 0 || strncmp(id, "ServerlessHttpApi", 17) == 0) {
        made->type = strcmp(id, "ServerlessRestApi") == 0 ? "AWS::ApiGateway::RestApi" : strcmp(id, "ServerlessHttpApi") == 0 ? "AWS::ApiGatewayV2::Api"
                                                                                                                            : "";
        made->of = lii_type_find(made->type);
        return 1;
    }
    if (strcmp(id, "CodeDeployServiceRole") == 0 || strcmp(id, "ServerlessDeploymentApplication") == 0) {        /* of DeploymentPreference */
        made->type = id[0] == 'C' ? "AWS::IAM::Role" : "";
        made->of = lii_type_find(made->type);
        return 1;
    }
    if (!maker || !*rest || !is_made(maker, rest))
        return 0;
    if (len > 5 && strcmp(id + len - 5, "Stage") == 0 && lii_is_api(maker->type)) {
        name_stage(t, maker, rest[0] == '.' ? rest + 1 : rest, made);
        return 1;
    }
    if (maker->alias && (strcmp(rest, ".Alias") == 0 || strncmp(rest, "Alias", 5) == 0)) {
        made->type = "AWS::Lambda::Alias";
        made->name = lii_tree_format(&t->tree, "%s:%s", lii_resource_name(t, maker), maker->alias);
    } else if (strcmp(rest, ".Version") == 0 || strncmp(rest, "Version", 7) == 0) {
        made->type = "AWS::Lambda::Version";
        made->name = lii_tree_format(&t->tree, "%s:1", lii_resource_name(t, maker));
    } else if (len > 5 && strcmp(id + len - 5, "Queue") == 0)
        made->type = "AWS::SQS::Queue";
    else if (len > 5 && strcmp(id + len - 5, "Topic") == 0)
        made->type = "AWS::SNS::Topic";
    for (i = 0; i < sizeof kinds / sizeof kinds[0]; i++)
        if (strcmp(rest, kinds[i].begin) == 0)
            made->type = kinds[i].type;
    made->of = lii_type_find(made->type);
    return 1;
}

static lii_resource *find_any(li_template *t, const char *id, const lii_node *at, lii_resource *made)
{
    lii_resource *r = lii_resource_find(t, id);

    if (r) {
        lii_note_reference(t, r);
        return r;
    }
    if (made_by_sam(t, id, made))
        return made;
    lii_wrong_at(t, at, "the parameter or resource \"%.100s\" is not defined%s", id, lii_mean(t, id, NULL, t->ids));
    return NULL;
}

void lii_depend(li_template *t, const lii_node *on)
{
    lii_resource made;

    if (lii_tree_is_scalar(on) && on->text[0])
        find_any(t, on->text, on, &made);
}

/* Below its stream's, which a consumer belongs to. */
static const char *consumer_arn(li_template *t, lii_resource *r)
{
    const lii_node *stream = lii_value_get(t, r->properties, "StreamARN");

    return lii_tree_format(&t->tree, "%s/consumer/%s:1", lii_tree_is_scalar(stream) ? stream->text : r->id, lii_resource_name(t, r));
}

static const char *ref_of(li_template *t, lii_resource *r)
{
    return strcmp(r->type, "AWS::Kinesis::StreamConsumer") == 0 ? consumer_arn(t, r) : lii_resource_arn(t, r->of->ref, lii_resource_name(t, r));
}

lii_node *lii_ref(li_template *t, const char *id, const lii_node *at)
{
    const lii_node *parameter = lii_tree_get(t->values, id);
    lii_resource made, *r;
    lii_node *out;

    if (strcmp(id, "AWS::NoValue") == 0)
        return NULL;
    out = pseudo(t, id, at);
    if (out)
        return out;
    if (parameter) {
        if (parameter->is_unknown && lii_first(t, "parameter %s", id))
            lii_warn_at(t, at, "the value of parameter %.100s is only available in AWS; pass --parameter %.100s=VALUE", id, id);
        return (lii_node *)(size_t)parameter;
    }
    r = find_any(t, id, at, &made);
    if (!r)
        return lii_unknown(t, at, id);
    out = text_at(t, r->of ? ref_of(t, r) : r->id, at);
    out->is_unknown = !r->of;
    return out;
}

/* Of NAME=TEXT|NAME=TEXT …; NULL: not there. */
static const char *find_attribute(li_template *t, const lii_type *type, const char *attribute, const char *name)
{
    const char *c = type->attributes, *end;
    size_t len = strlen(attribute);

    for (; *c; c = *end ? end + 1 : end) {
        end = c + strcspn(c, "|");
        if (strncmp(c, attribute, len) == 0 && c[len] == '=')
            return fill(t, c + len + 1, (size_t)(end - c) - len - 1, name);
    }
    return NULL;
}

/* Types of which all attributes are known: another one is a mistake. */
static int is_closed(const char *type)
{
    static const char *const closed[] = { "AWS::SQS::Queue", "AWS::SNS::Topic", "AWS::IAM::Role", "AWS::Lambda::Function", "AWS::Serverless::Function",
                                          "AWS::DynamoDB::Table", "AWS::Serverless::SimpleTable" };
    size_t i;

    for (i = 0; i < sizeof closed / sizeof closed[0]; i++)
        if (strcmp(closed[i], type) == 0)
            return 1;
    return 0;
}

lii_node *lii_attribute(li_template *t, const char *id, const char *attribute, const lii_node *at)
{
    lii_resource made, *r;
    const char *text;

    if (lii_resource_find(t, id) && made_by_sam(t, lii_tree_format(&t->tree, "%s.%s", id, attribute), &made) && made.type[0])
        return text_at(t, lii_resource_arn(t, made.of->ref, made.name), at);      /* FUNCTION.Alias */
    if (lii_resource_find(t, id) && strchr(attribute, '.') && (strncmp(attribute, "Alias.", 6) == 0 || strncmp(attribute, "Version.", 8) == 0)) {
        const char *dot = strchr(attribute, '.');

        return lii_attribute(t, lii_tree_format(&t->tree, "%s%.*s", id, (int)(dot - attribute), attribute), dot + 1, at);
    }
    r = find_any(t, id, at, &made);
    if (!r)
        return lii_unknown(t, at, lii_tree_format(&t->tree, "%s.%s", id, attribute));
    text = r->of ? find_attribute(t, r->of, attribute, lii_resource_name(t, r)) : NULL;
    if (text && strcmp(attribute, "ConsumerARN") == 0)
        text = consumer_arn(t, r);
    if (text && strcmp(attribute, "ApiEndpoint") == 0 && lii_tree_is(lii_value_get(t, r->properties, "ProtocolType"), "WEBSOCKET"))
        text = lii_tree_format(&t->tree, "wss%s", text + 5);
    if (text)
        return text_at(t, text, at);
    if (is_closed(r->type) && strncmp(attribute, "SnapStart", 9) != 0 && strcmp(attribute, "RoleId") != 0)
        lii_wrong_at(t, at, "%s is an %s, and has no attribute \"%.100s\"", id, r->type, attribute);
    else if (lii_first(t, "attribute %s.%s", id, attribute))
        lii_warn_at(t, at, "the value of %s.%.100s is only available in AWS; its name is used as a placeholder", id, attribute);
    return lii_unknown(t, at, lii_tree_format(&t->tree, "%s.%s", id, attribute));
}
