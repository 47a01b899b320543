/* gateway_request.c - leads a request from its route to the integration. The steps are in API Gateway's order: the
 * authorizer, the API key, the request validator, and the mapping of a non-proxy integration. Each of them may end the
 * request with an error response. */
#include "base/private.h"
#include "service/gateway.h"
#include "service/http_write.h"
#include "service/json_schema.h"
#include "trigger/delivery/dispatch.h"

void lii_gateway_finish(li_trigger *t, lii_occasion *occasion)
{
    lii_trigger_ended(t, occasion->answer.verdict);
    lii_trigger_release(t);
    lii_occasion_settle(occasion);
}

li_status li_private_routes_open(li_engine *engine)
{
    lii_triggers *r = lii_triggers_bare(engine);

    if (!r)
        return LI_E_NOMEM;
    r->are_routes_open = 1;
    return LI_OK;
}

int lii_gateway_is_opened(const li_trigger *t)
{
    return lii_triggers_bare(t->engine)->are_routes_open && lii_is_template_trigger(t->id);
}

/* ---- API keys */

static int has_valid_key(const li_trigger *t, const lii_occurrence *o, lii_reaction *a)
{
    lii_json_value keys = lii_option_json(t, "apiKeys");
    lii_json_value key = keys;
    lii_http *h = o->state;
    size_t at = 0;
    int may_pass;

    if (keys.type == LII_JSON_NONE || lii_gateway_is_opened(t))
        return 1;
    if (!lii_slice_is(lii_option_text(t, "apiKeySource"), "AUTHORIZER")) {
        li_slice header = lii_http_header(h, "x-api-key");

        lii_buf_clear(&h->api_key);
        lii_buf_add(&h->api_key, header.ptr, header.len);
    }
    may_pass = li_private_engine_has_stand_ins(t->engine) || !lii_gateway_is_stand_in_key(lii_buf_slice(&h->api_key));
    do
        if (may_pass && h->api_key.len > 0 && lii_json_text_is(key, h->api_key.data, h->api_key.len))
            return 1;
    while (lii_json_next(keys, &at, NULL, &key));
    lii_gateway_fail(t, o, a, LII_GATEWAY_INVALID_KEY, NULL);
    return 0;
}

/* ---- request validators */

static int has_parameters(const li_trigger *t, const lii_occurrence *o, lii_reaction *a)
{
    lii_gateway_scope scope = { t, o, NULL, { NULL, 0 } };
    lii_json_value required = lii_option_json(t, "requiredParameters");
    lii_json_value location, names, name;
    lii_buf expression, value, missing;
    size_t at = 0;
    size_t inner, start;
    int is_complete;

    if (required.type == LII_JSON_NONE)
        return 1;
    lii_buf_init(&expression, a->body.allocator);
    lii_buf_init(&value, a->body.allocator);
    lii_buf_init(&missing, a->body.allocator);
    while (lii_json_next(required, &at, &location, &names))
        for (inner = 0; lii_json_next(names, &inner, NULL, &name);) {
            expression.len = value.len = 0;
            lii_gateway_text(location, &expression);
            lii_buf_add_byte(&expression, '.');
            start = expression.len;
            lii_gateway_text(name, &expression);
            if (expression.status != LI_OK ||
                (lii_gateway_value(&scope, lii_buf_slice(&expression), &value) && value.len > 0))
                continue;
            lii_buf_add_z(&missing, missing.len ? ", " : "[");
            lii_buf_add(&missing, expression.data + start, expression.len - start);
        }
    is_complete = missing.len == 0 && missing.status == LI_OK && expression.status == LI_OK;
    if (!is_complete && lii_buf_add(&missing, "]", 2) == LI_OK && expression.status == LI_OK && value.status == LI_OK)
        lii_gateway_fail(t, o, a, LII_GATEWAY_BAD_PARAMETERS, missing.data);
    else if (!is_complete)
        a->body.status = LI_E_NOMEM;
    lii_buf_fini(&expression);
    lii_buf_fini(&value);
    lii_buf_fini(&missing);
    return is_complete;
}

/* As on AWS, a body whose content type has no model is not validated. */
static int has_valid_body(const li_trigger *t, const lii_occurrence *o, lii_reaction *a)
{
    lii_json_value by_type = lii_option_json(t, "requestModels");
    lii_json_value schema, models;
    const lii_http *h = o->state;
    li_error err = LI_ERROR_INIT;
    li_status status;
    li_slice type;

    if (by_type.type == LII_JSON_NONE)
        return 1;
    type = lii_http_media_type(h);
    if (type.len == 0)
        type = LII_S("application/json");
    schema = lii_gateway_by_media_type(by_type, type);
    if (schema.type == LII_JSON_NONE)
        return 1;
    models = lii_option_json(t, "models");
    li_slice body = h->body.len > 0 ? h->body : LII_S("{}");
    status = lii_json_schema_validate(a->body.allocator, lii_piece(schema.ptr, schema.len),
                                      lii_piece(models.ptr, models.len), body, &err);
    if (status == LI_E_INVALID || status == LI_E_JSON) {
        lii_gateway_fail(t, o, a, LII_GATEWAY_BAD_BODY, err.text);
    } else if (status != LI_OK) {
        lii_gateway_log(t, o, "the request body cannot be validated", err.text);
        lii_gateway_fail(t, o, a, LII_GATEWAY_REFUSED, NULL);
    }
    return status == LI_OK;
}

/* ---- the integration */

/* Lambda responds to an asynchronous invocation with 202 and no body. */
static void queued(void *user, li_status status, const li_id *id)
{
    li_trigger_answer accepted = { .size = sizeof accepted, .status = 202 };
    lii_occasion *occasion = user;
    li_trigger *t = ((lii_http *)occasion->occurrence.state)->route;

    if (status == LI_OK) {
        occasion->request_id = *id;
        lii_custom_respond(t, &occasion->occurrence, &accepted, &occasion->answer);
    } else {
        lii_gateway_log(t, &occasion->occurrence, "the event could not be queued", li_strerror(status));
        lii_custom_answer(t, &occasion->occurrence, status, NULL, &occasion->answer);
    }
    lii_gateway_finish(t, occasion);
}

static int is_asynchronous(const li_trigger *t, const lii_http *h)
{
    lii_buf type;
    int is_event;

    lii_buf_init(&type, lii_engine_allocator(t->engine));
    is_event = lii_custom_parameter(h, "header", LII_S("X-Amz-Invocation-Type"), &type) &&
               lii_slice_is(lii_buf_slice(&type), "Event");
    lii_buf_fini(&type);
    return is_event;
}

/* Returns 1 if the caller has taken over the response. */
static int stream(const li_trigger *t, const lii_occurrence *o)
{
    const lii_http *h = o->state;
    lii_buf event;
    int is_started;

    if (!h->stream || !lii_slice_is(lii_option_text(t, "responseTransferMode"), "STREAM") ||
        lii_trigger_allowed(t) != LI_OK)
        return 0;
    lii_buf_init(&event, lii_engine_allocator(t->engine));
    lii_http_v1(t, o, &event);
    is_started = event.status == LI_OK && h->stream(h->user, t->function, lii_buf_slice(&event)) == LI_OK;
    lii_buf_fini(&event);
    return is_started;
}

static void integrate(li_trigger *t, lii_occasion *occasion)
{
    const lii_occurrence *o = &occasion->occurrence;
    const lii_http *h = o->state;
    li_status status;

    if (t->is_foreign && !lii_custom_map_request(t, o, &occasion->answer)) {
        lii_gateway_finish(t, occasion);
    } else if (t->is_foreign && !t->is_direct && is_asynchronous(t, h)) {
        li_slice event = h->mapped_body.len > 0 ? lii_buf_slice(&h->mapped_body) : LII_S("{}");

        status = lii_trigger_allowed(t);
        if (status == LI_OK)
            status = li_event_submit(t->engine, t->function.ptr, t->function.len, event.ptr, event.len, NULL, queued,
                                     occasion, NULL);
        if (status != LI_OK)
            queued(occasion, status, NULL);
    } else if (!t->is_foreign && !t->is_direct && stream(t, o)) {
        occasion->done = NULL;
        occasion->answer.verdict = "streamed";
        lii_gateway_finish(t, occasion);
    } else {
        lii_occasion_deliver(t, occasion, 1);
    }
}

void lii_gateway_authorized(li_trigger *t, lii_occasion *occasion)
{
    const lii_occurrence *o = &occasion->occurrence;
    lii_reaction *a = &occasion->answer;

    if (!has_valid_key(t, o, a)) {
        lii_gateway_finish(t, occasion);
        return;
    }
    if (t->is_direct && lii_http_is_unsupported(t))
        lii_occasion_deliver(t, occasion, 1);
    else if (has_parameters(t, o, a) && has_valid_body(t, o, a))
        integrate(t, occasion);
    else
        lii_gateway_finish(t, occasion);
}

void lii_gateway_admit(li_trigger *t, lii_occasion *occasion)
{
    const lii_occurrence *o = &occasion->occurrence;
    lii_http *h = o->state;
    int has_jwt = lii_option_json(t, "jwt").type != LII_JSON_NONE && !lii_gateway_is_opened(t);

    h->route = t;
    /* A preflight gets this far only if a deployment has just added the route. */
    if (lii_gateway_preflight_of(t, h, &occasion->answer) || !lii_gateway_is_checkable(t, &occasion->answer) ||
        !lii_gateway_caller_passes(t, o, &occasion->answer)) {
        lii_gateway_finish(t, occasion);
        return;
    }
    if (has_jwt && !lii_gateway_jwt_accepts(t, o, &occasion->answer))
        lii_gateway_finish(t, occasion);
    else if (lii_option_text(t, "authorizer").len > 0 && !lii_gateway_is_opened(t))
        lii_gateway_authorize(t, occasion);
    else
        lii_gateway_authorized(t, occasion);
}
