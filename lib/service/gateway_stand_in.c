/* gateway_stand_in.c - closes the routes whose protection the engine cannot check, unless it has stand-ins: a JWT without
 * a valid signature, or an API key that anybody can guess. Servers that share their routes may differ in that, so
 * gateway_request.c asks at each request. The server lists the routes when it starts. */
#include <stdio.h>

#include "base/private.h"
#include "service/gateway.h"

/* A dynamic reference that nothing has resolved is as easy to guess as the fixed key. */
int lii_gateway_is_stand_in_key(li_slice key)
{
    return lii_starts_with(key, LII_S(LII_STAND_IN_KEY)) || lii_contains(key, "{{resolve:");
}

static int is_stand_in_value(lii_json_value key)
{
    return lii_gateway_is_stand_in_key(lii_piece(key.ptr + 1, key.len - 2)); /* without its quotes */
}

static int has_own_key(lii_json_value keys)
{
    lii_json_value key;
    size_t at = 0;

    if (keys.type == LII_JSON_STRING)
        return !is_stand_in_value(keys);
    while (lii_json_next(keys, &at, NULL, &key))
        if (!is_stand_in_value(key))
            return 1;
    return 0;
}

int lii_gateway_has_web_acl(const li_trigger *t)
{
    return lii_slice_is(lii_option_text(t, "unsupported"), LII_WEB_ACL_REFUSAL);
}

const char *lii_gateway_find_unchecked(const li_trigger *t)
{
    lii_json_value keys;
    li_slice security;

    if (li_private_engine_has_stand_ins(t->engine))
        return NULL;
    keys = lii_option_json(t, "apiKeys");
    security = lii_option_text(t, "security");
    if (lii_option_json(t, "jwt").type != LII_JSON_NONE || lii_slice_is(security, "JWT"))
        return "the signature of a JWT cannot be verified";
    if ((keys.type != LII_JSON_NONE || lii_slice_is(security, "API key")) && !has_own_key(keys))
        return "no API key of its API has a known Value";
    if (lii_slice_is(security, "IAM"))
        return "IAM authorization is not supported";
    return lii_gateway_has_web_acl(t) ? "AWS WAF is not supported" : NULL;
}

int lii_gateway_is_checkable(const li_trigger *t, lii_reaction *a)
{
    const char *unchecked = lii_gateway_find_unchecked(t);
    char text[200];

    if (!unchecked)
        return 1;
    snprintf(text, sizeof text, "This route is not served: %s. " LII_STAND_IN_ADVICE, unchecked);
    lii_gateway_message(a, 501, "unsupported", text);
    return 0;
}

/* ---- the list */

typedef struct route_listing {
    li_engine *engine;
    void (*each)(void *user, const li_private_route *route);
    void *user;
} route_listing;

static void describe_route(const route_listing *listing, const li_trigger *t)
{
    int is_balancer = strcmp(t->kind->name, "alb") == 0;
    li_slice id = lii_option_text(t, is_balancer ? "loadBalancer" : "apiId");
    li_slice stage = lii_option_text(t, "stage");
    li_slice key = lii_option_text(t, is_balancer ? "targetGroup" : "routeKey");
    li_slice method = lii_option_text(t, "method");
    li_slice path = lii_option_text(t, "path");
    char api[300], name[1200];
    char prefix[500];
    li_private_route route = { api, prefix, name, lii_gateway_find_unchecked(t),
                               strcmp(t->kind->name, "apigw-ws") == 0 };

    snprintf(api, sizeof api, "%.*s", LII_TEXT(id));
    if (!is_balancer)
        snprintf(prefix, sizeof prefix, "/_aws/execute-api/%s/%.*s", api, LII_TEXT(stage));
    else /* a target group without a load balancer is served under any name */
        snprintf(prefix, sizeof prefix, "/_aws/elb/%s", api[0] ? api : "NAME");
    if (!api[0])
        route.api = "a load balancer";
    if (key.len > 0)
        snprintf(name, sizeof name, "%.*s", (int)key.len, key.ptr);
    else
        snprintf(name, sizeof name, "%.*s %.*s", LII_TEXT(method), (int)path.len, path.ptr);
    listing->each(listing->user, &route);
}

static void list_route(void *user, const li_trigger_info *info)
{
    const route_listing *listing = user;
    li_trigger *t;

    if (!info->is_enabled || !lii_is_listed("apigw-rest apigw-http apigw-ws alb", info->kind))
        return;
    t = lii_trigger_retain_named(lii_triggers_bare(listing->engine), lii_slice(info->id, LI_Z));
    if (!t)
        return;
    describe_route(listing, t);
    lii_trigger_release(t);
}

void li_private_routes_each(li_engine *engine, void (*each)(void *user, const li_private_route *route), void *user)
{
    route_listing listing = { engine, each, user };

    li_trigger_each(engine, NULL, 0, list_route, &listing);
}
