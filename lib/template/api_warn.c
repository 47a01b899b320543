/* api_warn.c - features in front of a function that are not supported, and that do not belong to one route of an API:
 * the limits of usage plans, API events of state machines, web ACLs, and a load balancer's authentication. template.c
 * calls lii_apis_warn after all resources are read. api_route.c warns about the routes themselves. */
#include "base/private.h"
#include "base/slice.h"
#include "template/api.h"

/* Without warnings about values that only AWS knows: they take no part in invoking. */
static const lii_node *resolved(li_template *t, const lii_node *node)
{
    const lii_node *value;

    t->is_quiet = 1;
    value = lii_value(t, node);
    t->is_quiet = 0;
    return value;
}

static void check_usage_plan(li_template *t, const lii_node *plan)
{
    const lii_node *limit = lii_api_get_either(plan, "Quota", "Throttle");

    if (limit)
        lii_api_warn(
            t, NULL, limit,
            "the quota and the throttle of a usage plan are not supported: requests with a valid key are never limited");
}

static void check_state_machine(li_template *t, const lii_node *events)
{
    const lii_node *each;

    for (each = lii_tree_first_member(events); each; each = each->next)
        if (lii_tree_is(lii_tree_get(each, "Type"), "Api"))
            lii_api_warn(t, NULL, each,
                         "an integration with a state machine is not supported: this route is not served");
}

/* Notes the target groups that a listener or a rule forwards to after it has authenticated the client. */
static void check_actions(li_template *t, const lii_node *actions, lii_node *closed)
{
    const lii_node *each, *group;
    const char *type;
    const char *reason = NULL;

    for (each = lii_tree_first_child(actions); each; each = each->next) {
        type = lii_tree_text(each, "Type");
        if (!type || (strncmp(type, "authenticate-", 13) != 0 && strcmp(type, "jwt-validation") != 0))
            continue;
        reason = lii_tree_format(&t->tree, "the load balancer action \"%.100s\" is not supported", type);
        if (lii_api_warns_of_protection(t))
            lii_api_warn_of_501(t, NULL, lii_tree_get(each, "Type"),
                                lii_tree_format(&t->tree, "%s, so its target groups respond with 501", reason),
                                "To serve them without protection, use --no-authorizers");
    }
    if (!reason)
        return;
    for (each = lii_tree_first_child(actions); each; each = each->next) {
        if (lii_tree_text(each, "TargetGroupArn"))
            lii_tree_put_text(&t->tree, closed, lii_tree_text(each, "TargetGroupArn"), reason);
        for (group = lii_tree_first_child(lii_tree_get(lii_tree_get(each, "ForwardConfig"), "TargetGroups")); group;
             group = group->next)
            if (lii_tree_text(group, "TargetGroupArn"))
                lii_tree_put_text(&t->tree, closed, lii_tree_text(group, "TargetGroupArn"), reason);
    }
}

static void close_target_groups(li_template *t, const lii_node *closed)
{
    const char *group, *reason;
    const lii_call *c;

    if (closed->n == 0)
        return;
    for (c = t->calls; c; c = c->next) {
        lii_node *options = lii_tree_get(c->input, "Options");

        group = lii_tree_text(options, "targetGroup");
        reason = group ? lii_tree_text(closed, group) : NULL;
        if (reason)
            lii_tree_put_text(&t->tree, options, "unsupported",
                              lii_tree_format(&t->tree, "This route is not served: %s.%s", reason,
                                              lii_server_advice(t, " " LII_OPENING_ADVICE)));
    }
}

/* What a web ACL protects: the routes of these kinds of trigger, in one REST API or, if that is NULL, in all. */
typedef struct acl_target {
    const char *api;
    const char *kinds;
} acl_target;

/* The resource of the template that a Ref or a Fn::GetAtt names, or NULL. */
static const lii_resource *find_referred(li_template *t, const lii_node *given)
{
    const lii_node *attribute = lii_tree_get(given, "Fn::GetAtt");
    const char *id = lii_tree_text_or(attribute ? lii_tree_first_of(attribute) : lii_tree_get(given, "Ref"), "");

    return lii_resource_find(t, lii_tree_copy(&t->tree, id, strcspn(id, ".")));
}

/* An ARN that only AWS knows may be that of any REST API or load balancer. */
static acl_target find_acl_target(li_template *t, const lii_node *given)
{
    static const char mark[] = "/restapis/";
    const lii_resource *referred = find_referred(t, given);
    const char *arn = lii_tree_text_or(resolved(t, given), "");
    const char *api = strstr(arn, mark);

    if (api) {
        api += strlen(mark);
        return (acl_target){ lii_tree_copy(&t->tree, api, strcspn(api, "/")), "apigw-rest" };
    }
    if (referred ? strstr(referred->type, "::LoadBalancer") != NULL : strstr(arn, ":loadbalancer/") != NULL)
        return (acl_target){ NULL, "alb" };
    if (referred || strncmp(arn, "arn:", 4) == 0)
        return (acl_target){ NULL, "" };
    return (acl_target){ NULL, "apigw-rest alb" };
}

/* Returns whether the template has a route behind the web ACL. */
static int close_routes(li_template *t, acl_target target)
{
    int has_route = 0;

    for (const lii_call *c = t->calls; c; c = c->next) {
        lii_node *options = lii_tree_get(c->input, "Options");
        const char *kind = lii_tree_text(c->input, "Kind");

        if (!kind || !options || !lii_is_listed(target.kinds, kind))
            continue;
        if (target.api && !lii_tree_is(lii_tree_get(options, "apiId"), target.api))
            continue;
        has_route = 1;
        if (!lii_tree_get(options, "unsupported"))
            lii_tree_put_text(&t->tree, options, "unsupported", LII_WEB_ACL_REFUSAL);
    }
    return has_route;
}

static void check_web_acl(li_template *t, const lii_resource *r)
{
    int has_route = close_routes(t, find_acl_target(t, lii_tree_get(r->properties, "ResourceArn")));

    if (!lii_api_warns_of_protection(t))
        return;
    lii_api_warn(t, NULL, lii_tree_get(r->at, "Type"),
                 has_route ? "AWS WAF is not supported, so the routes behind it respond with 501. In tests and with "
                             "--admin, requests that the web ACL would block are served"
                           : "AWS WAF is not supported: requests that the web ACL would block are served");
}

void lii_apis_warn(li_template *t)
{
    lii_node *closed = lii_tree_new(&t->tree, LII_MAP, NULL, NULL);
    const lii_resource *r;

    t->where = "Globals"; /* SAM's implicit API has no resource */
    check_usage_plan(t, lii_api_get(resolved(t, lii_tree_get(lii_tree_get(t->globals, "Api"), "Auth")), "UsagePlan"));
    for (r = t->resources; r; r = r->next) {
        t->where = r->id;
        if (r->is_left_out)
            continue;
        if (strcmp(r->type, "AWS::Serverless::Api") == 0) {
            check_usage_plan(t, lii_api_get(resolved(t, lii_tree_get(r->properties, "Auth")), "UsagePlan"));
        } else if (strcmp(r->type, "AWS::Serverless::StateMachine") == 0) {
            check_state_machine(t, lii_tree_get(r->properties, "Events"));
        } else if (strncmp(r->type, "AWS::WAF", 8) == 0 && strstr(r->type, "::WebACLAssociation") &&
                   !lii_api_is_opened(t)) {
            check_web_acl(t, r);
        } else if (strncmp(r->type, "AWS::ElasticLoadBalancingV2::Listener", 37) == 0 && !lii_api_is_opened(t)) {
            check_actions(t, resolved(t, lii_tree_get(r->properties, "DefaultActions")), closed);
            check_actions(t, resolved(t, lii_tree_get(r->properties, "Actions")), closed);
        }
    }
    t->where = NULL;
    close_target_groups(t, closed);
}
