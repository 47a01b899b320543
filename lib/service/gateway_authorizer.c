/* gateway_authorizer.c - protects a route with a Lambda authorizer (TRG-106). It reads the identity sources from the
 * request, builds the authorizer's event unless a result is cached, and passes the result's context on to the
 * integration. authorizer.c has the cache. */
#include "service/authorizer.h"
#include "service/gateway.h"
#include "service/http_write.h"
#include "service/iam.h"
#include "trigger/delivery/dispatch.h"

static void refuse(li_trigger *t, lii_occasion *occasion, lii_gateway_error error)
{
    lii_gateway_fail(t, &occasion->occurrence, &occasion->answer, error, NULL);
    lii_gateway_finish(t, occasion);
}

static void write_method_arn(const li_trigger *t, const lii_http *h, lii_buf *out)
{
    const char *parts[] = { "arn:",
                            li_engine_get_partition(t->engine),
                            ":execute-api:",
                            li_engine_get_region(t->engine),
                            ":",
                            li_engine_get_account(t->engine),
                            ":" };
    li_slice api = lii_option_text(t, "apiId");
    li_slice stage = lii_option_text(t, "stage");
    li_slice path = lii_resource_path(h->path);
    size_t i;

    lii_buf_reserve(out, 128 + path.len);
    for (i = 0; i < sizeof parts / sizeof *parts; i++)
        lii_buf_add_z(out, parts[i]);
    lii_buf_add(out, api.ptr, api.len);
    lii_buf_add_byte(out, '/');
    lii_buf_add(out, stage.ptr, stage.len);
    lii_buf_add_byte(out, '/');
    if (h->is_websocket) {
        lii_buf_add_z(out, "$connect");
        return;
    }
    lii_buf_add(out, h->method.ptr, h->method.len);
    lii_buf_add(out, path.ptr, path.len);
}

/* ---- the result */

typedef struct result {
    lii_json_value principal, policy, context, is_authorized, usage_key;
} result;

static void read_result(li_slice text, result *r)
{
    lii_json_value document = { text.ptr, (uint32_t)text.len, LII_JSON_OBJECT };
    lii_json_value key, value;
    size_t at = 0;

    if (text.len == 0 || text.ptr[0] != '{') /* otherwise one pass over the text is saved */
        document = lii_json_root(text.ptr, text.len);
    memset(r, 0, sizeof *r);
    while (lii_json_next(document, &at, &key, &value))
        if (lii_json_text_is(key, "principalId", 11))
            r->principal = value;
        else if (lii_json_text_is(key, "policyDocument", 14))
            r->policy = value;
        else if (lii_json_text_is(key, "context", 7))
            r->context = value;
        else if (lii_json_text_is(key, "isAuthorized", 12))
            r->is_authorized = value;
        else if (lii_json_text_is(key, "usageIdentifierKey", 18))
            r->usage_key = value;
}

static void add_quoted(lii_buf *out, lii_json_value value)
{
    lii_buf_add_byte(out, '"');
    lii_buf_add(out, value.ptr, value.len);
    lii_buf_add_byte(out, '"');
}

/* Writes requestContext.authorizer. Outside HTTP APIs every value becomes a string, and the result is 0 if one is an
 * object or an array. */
static int write_context(const li_trigger *t, const result *r, uint64_t latency_ms, lii_buf *out)
{
    lii_json_value key, value;
    size_t at = 0;

    if (lii_gateway_is_http(t)) {
        if (r->context.ptr)
            lii_buf_add(out, r->context.ptr, r->context.len);
        else
            lii_buf_add_z(out, "null");
        return 1;
    }
    lii_buf_reserve(out, r->context.len + r->principal.len + 64);
    lii_buf_add_byte(out, '{');
    while (lii_json_next(r->context, &at, &key, &value)) {
        if (value.type == LII_JSON_OBJECT || value.type == LII_JSON_ARRAY)
            return 0;
        if (value.type == LII_JSON_NULL || lii_json_text_is(key, "principalId", 11))
            continue;
        lii_buf_add(out, key.ptr, key.len);
        lii_buf_add_byte(out, ':');
        if (value.type == LII_JSON_STRING)
            lii_buf_add(out, value.ptr, value.len);
        else
            add_quoted(out, value);
        lii_buf_add_byte(out, ',');
    }
    lii_buf_add_z(out, "\"principalId\":");
    if (r->principal.type == LII_JSON_NUMBER)
        add_quoted(out, r->principal);
    else if (r->principal.ptr)
        lii_buf_add(out, r->principal.ptr, r->principal.len);
    else
        lii_buf_add_z(out, "null");
    lii_buf_add_z(out, ",\"integrationLatency\":");
    lii_buf_add_u64(out, latency_ms);
    lii_buf_add_byte(out, '}');
    return 1;
}

/* Applies a well-formed result to this request. A cached policy may have been returned for another route. */
static void apply(li_trigger *t, lii_occasion *occasion, li_slice text, uint64_t latency_ms)
{
    lii_http *h = occasion->occurrence.state;
    int decision;
    lii_buf arn;
    result r;

    read_result(text, &r);
    lii_buf_init(&arn, lii_engine_allocator(t->engine));
    if (h->is_simple_response) {
        decision = r.is_authorized.type == LII_JSON_TRUE ? LII_IAM_ALLOWED : LII_IAM_DENIED;
    } else {
        write_method_arn(t, h, &arn);
        decision = lii_iam_evaluate(r.policy, LII_S("execute-api:Invoke"), lii_buf_slice(&arn));
    }
    lii_gateway_text(r.usage_key, &h->api_key);
    h->authorizer_type = "lambda";
    if (arn.status == LI_OK && decision != LII_IAM_ALLOWED) {
        /* a gateway response can use it */
        if (!write_context(t, &r, latency_ms, &h->authorizer) || h->authorizer.status != LI_OK)
            lii_buf_clear(&h->authorizer);
        refuse(t, occasion, decision == LII_IAM_DENIED ? LII_GATEWAY_DENIED : LII_GATEWAY_NOT_ALLOWED);
    } else if (!write_context(t, &r, latency_ms, &h->authorizer)) {
        lii_buf_clear(&h->authorizer);
        lii_gateway_log(t, &occasion->occurrence, "the authorizer's response is malformed",
                        "each value in context must be a string, a number or a boolean");
        refuse(t, occasion, LII_GATEWAY_AUTHORIZER_INVALID);
    } else if (arn.status != LI_OK || h->authorizer.status != LI_OK) {
        lii_buf_clear(&h->authorizer);
        refuse(t, occasion, LII_GATEWAY_AUTHORIZER_FAILED);
    } else {
        lii_gateway_authorized(t, occasion);
    }
    lii_buf_fini(&arn);
}

static void answered(void *user, const li_trigger_answer *answer)
{
    lii_occasion *occasion = user;
    li_trigger *t = ((lii_http *)occasion->occurrence.state)->route;
    uint64_t now_ms = li_engine_now_ms(t->engine);
    uint64_t start_ms = occasion->occurrence.time_ms;
    uint64_t latency_ms = now_ms > start_ms ? now_ms - start_ms : 0;

    if (answer->status == 200 || answer->status == 403) {
        apply(t, occasion, lii_slice(answer->body, answer->body_len), latency_ms);
    } else if (answer->status == 501) {
        lii_gateway_message(
            &occasion->answer, 501, "unsupported",
            "The authorizer's policy cannot be evaluated: each statement must have Action and Resource, and no Condition.");
        lii_gateway_finish(t, occasion);
    } else if (answer->status == 401) {
        refuse(t, occasion, LII_GATEWAY_UNAUTHORIZED);
    } else if (strcmp(answer->verdict, "malformed") == 0) {
        refuse(t, occasion, LII_GATEWAY_AUTHORIZER_INVALID);
    } else {
        refuse(t, occasion, LII_GATEWAY_AUTHORIZER_FAILED);
    }
}

/* ---- the authorizer's event */

/* The values as a JSON array, or as one string with commas between them. */
static void write_identity(lii_json_writer *w, const char *name, li_slice identity, int is_list)
{
    const char *p = identity.ptr;
    const char *end = p + identity.len;

    lii_json_key(w, name);
    if (is_list && identity.len == 0) {
        lii_json_null(w);
        return;
    }
    if (is_list)
        lii_buf_add_byte(w->out, '[');
    lii_buf_add_byte(w->out, '"');
    for (; p < end; p += strlen(p) + 1) {
        if (p > identity.ptr)
            lii_buf_add_z(w->out, is_list ? "\",\"" : ",");
        lii_json_escape(w->out, p, strlen(p));
    }
    lii_buf_add_byte(w->out, '"');
    if (is_list)
        lii_buf_add_byte(w->out, ']');
    w->needs_comma = 1;
}

/* Copies the members of the event that the integration would get, except the body. An absent map is {} here. */
static void write_request(lii_json_writer *w, const li_trigger *t, const lii_occurrence *o, int is_v2)
{
    lii_http *h = o->state;
    li_slice body = h->body;
    lii_json_value key, value;
    lii_json_value request = { NULL, 0, LII_JSON_NONE };
    size_t at = 0;
    lii_buf event;

    lii_buf_init(&event, w->out->allocator);
    h->body.len = 0;
    if (h->is_websocket)
        lii_ws_event(t, o, &event);
    else if (is_v2)
        lii_http_v2(t, o, &event);
    else
        lii_http_v1(t, o, &event);
    h->body = body;
    if (event.status == LI_OK)
        request = lii_json_root(event.data, event.len);
    else
        w->out->status = event.status;
    while (lii_json_next(request, &at, &key, &value)) {
        if (lii_json_text_is(key, "body", 4) || lii_json_text_is(key, "isBase64Encoded", 15))
            continue;
        lii_json_key_text(w, key.ptr + 1, key.len - 2);
        if (value.type == LII_JSON_NULL)
            lii_json_raw(w, "{}", 2);
        else
            lii_json_raw(w, value.ptr, value.len);
    }
    if (h->is_websocket && h->n_parameters == 0)
        lii_buf_add_z(w->out, ",\"queryStringParameters\":{},\"multiValueQueryStringParameters\":{}");
    if (h->is_websocket && lii_json_field(request, "stageVariables").type == LII_JSON_NONE)
        lii_buf_add_z(w->out, ",\"stageVariables\":{}");
    lii_buf_fini(&event);
}

static li_status invoke(li_trigger *authorizer, const li_trigger *t, lii_occasion *occasion, li_slice identity)
{
    li_slice format = lii_option_text(authorizer, "format");
    int is_token = lii_slice_is(format, "TOKEN");
    int is_v1 = lii_slice_is(format, "1.0");
    int is_v2 = lii_slice_is(format, "2.0");
    lii_json_writer w;
    lii_buf text, arn;
    li_status status;

    lii_buf_init(&text, lii_engine_allocator(t->engine));
    lii_buf_init(&arn, text.allocator);
    write_method_arn(t, occasion->occurrence.state, &arn);
    lii_json_begin(&w, &text);
    lii_json_open(&w, '{');
    lii_http_write_text(&w, "authorizer", lii_option_text(t, "authorizer"));
    lii_http_write_text(&w, "apiId", lii_option_text(t, "apiId"));
    lii_http_write_text(&w, "methodArn", lii_buf_slice(&arn));
    lii_json_key(&w, "event");
    lii_json_open(&w, '{');
    lii_json_member_string(&w, "type", is_token ? "TOKEN" : "REQUEST", LI_Z);
    lii_http_write_text(&w, is_v2 ? "routeArn" : "methodArn", lii_buf_slice(&arn));
    if (is_v1 || is_v2)
        write_identity(&w, "identitySource", identity, is_v2);
    if (is_token || is_v1)
        write_identity(&w, "authorizationToken", identity, 0);
    if (!is_token)
        write_request(&w, t, &occasion->occurrence, is_v2);
    lii_buf_add_z(&text, "}}");
    status = arn.status;
    if (status == LI_OK)
        status = text.status;
    if (status == LI_OK)
        status = lii_authorizer_invoke(authorizer, identity, lii_buf_slice(&text), &occasion->occurrence, answered,
                                       occasion);
    lii_buf_fini(&arn);
    lii_buf_fini(&text);
    return status;
}

/* ---- the identity */

/* Returns 0 if a source is missing, or the token does not match the validation expression. A REQUEST authorizer of a
 * REST API needs its sources only as a cache key. */
static int read_identity(const li_trigger *authorizer, const li_trigger *t, const lii_occurrence *o, lii_buf *identity)
{
    lii_gateway_scope scope = { t, o, NULL, { NULL, 0 } };
    lii_json_value sources = lii_option_json(authorizer, "identitySources");
    lii_json_value source;
    li_slice format = lii_option_text(authorizer, "format");
    li_slice validation = lii_option_text(authorizer, "identityValidation");
    size_t at = 0;
    size_t start;

    if (lii_slice_is(format, "REQUEST") && lii_gateway_is_rest(t) && lii_option_number(authorizer, "ttl") == 0)
        return 1;
    while (lii_json_next(sources, &at, NULL, &source)) {
        start = identity->len;
        if (!lii_gateway_value_of(&scope, source, identity) || identity->len == start ||
            memchr(identity->data + start, 0, identity->len - start))
            return 0;
        lii_buf_add_byte(identity, '\0');
    }
    if (identity->len == 0 && lii_slice_is(format, "TOKEN")) {
        if (!lii_gateway_value(&scope, LII_S("header.Authorization"), identity) || identity->len == 0 ||
            memchr(identity->data, 0, identity->len))
            return 0;
        lii_buf_add_byte(identity, '\0');
    }
    return validation.len == 0 ||
           (identity->len > 0 &&
            lii_gateway_matches(identity->allocator, validation, lii_piece(identity->data, identity->len - 1)));
}

li_trigger *lii_gateway_guard_locked(const li_trigger *t)
{
    li_slice id = lii_option_text(t, "authorizer");

    if (id.len == 0)
        return NULL;
    return lii_authorizer_find_locked(t->engine, lii_option_text(t, "apiId"), id);
}

int lii_gateway_lacks_identity(const li_trigger *t, const lii_occurrence *o)
{
    lii_triggers *triggers = lii_triggers_bare(t->engine);
    li_trigger *authorizer;
    lii_buf identity;
    int is_lacking;

    pthread_mutex_lock(&triggers->locked.lock);
    authorizer = lii_gateway_guard_locked(t);
    pthread_mutex_unlock(&triggers->locked.lock);
    if (!authorizer)
        return 0;
    lii_buf_init(&identity, lii_engine_allocator(t->engine));
    is_lacking = !read_identity(authorizer, t, o, &identity) && identity.status == LI_OK;
    lii_buf_fini(&identity);
    lii_trigger_release(authorizer);
    return is_lacking;
}

void lii_gateway_authorize(li_trigger *t, lii_occasion *occasion)
{
    int has_identity;
    li_trigger *authorizer = occasion->guard;
    lii_http *h = occasion->occurrence.state;
    lii_buf identity, cached;

    if (!authorizer) {
        lii_gateway_log(t, &occasion->occurrence, "the request was refused",
                        "the route's authorizer does not exist, or is disabled");
        refuse(t, occasion, LII_GATEWAY_AUTHORIZER_INVALID);
        return;
    }
    atomic_fetch_add_explicit(&authorizer->refs, 1, memory_order_relaxed); /* the occasion may end first */
    h->is_simple_response = lii_option_number(authorizer, "simpleResponses") != 0;
    lii_buf_init(&identity, lii_engine_allocator(t->engine));
    lii_buf_init(&cached, identity.allocator);
    has_identity = read_identity(authorizer, t, &occasion->occurrence, &identity);
    if (identity.status != LI_OK) { /* NOLINT(bugprone-branch-clone) */
        refuse(t, occasion, LII_GATEWAY_AUTHORIZER_FAILED);
    } else if (!has_identity) {
        lii_harness_note(t->engine,
                         "the authorizer's identity source, such as the header Authorization, is missing or invalid");
        refuse(t, occasion, LII_GATEWAY_UNAUTHORIZED);
    } else if (identity.len > 0 && lii_authorizer_cached(authorizer, lii_buf_slice(&identity), &cached)) {
        lii_harness_note(t->engine, "the authorizer's last response for this identity is cached, and is used again");
        apply(t, occasion, lii_buf_slice(&cached), 0);
    } else if (invoke(authorizer, t, occasion, lii_buf_slice(&identity)) != LI_OK) {
        refuse(t, occasion, LII_GATEWAY_AUTHORIZER_FAILED);
    }
    lii_buf_fini(&identity);
    lii_buf_fini(&cached);
    lii_trigger_release(authorizer);
}
