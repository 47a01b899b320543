/* gateway_websocket.c - the authorizer and API keys of a WebSocket API's $connect route, and its non-proxy and mock
 * integrations.
 *
 * The handshake is turned into an HTTP request, so that it passes the same checks as other routes. The engine does not
 * keep connections. The response to $connect therefore has the authorizer's context in a header, and the server passes
 * it back with each later event. */
#include "base/log.h"
#include "base/percent.h"
#include "service/answers.h"
#include "service/gateway.h"
#include "service/vtl/vtl.h"
#include "trigger/delivery/dispatch.h"

static li_status keep_handshake(lii_occurrence *o, lii_buf *texts, lii_buf *target)
{
    li_http_occurrence request = LI_HTTP_OCCURRENCE_INIT;
    li_trigger_header headers[LII_HTTP_HEADERS];
    lii_json_value given_headers = lii_occurrence_get(o, "headers");
    lii_json_value query = lii_occurrence_get(o, "queryStringParameters");
    lii_json_value key, value;
    lii_arena arena;
    size_t at = 0;

    if (lii_buf_reserve(texts, o->json.len) != LI_OK)
        return LI_E_NOMEM;
    arena.at = texts->data;
    while (request.n_headers < LII_HTTP_HEADERS && lii_json_next(given_headers, &at, &key, &value))
        if (key.type == LII_JSON_STRING && value.type == LII_JSON_STRING) {
            headers[request.n_headers].name = lii_arena_text(&arena, key);
            headers[request.n_headers++].value = lii_arena_text(&arena, value);
        }
    lii_buf_add_z(target, "/?");
    for (at = 0; lii_json_next(query, &at, &key, &value);)
        if (key.type == LII_JSON_STRING && value.type == LII_JSON_STRING) {
            lii_percent_encode(target, lii_arena_text(&arena, key), LII_UNRESERVED);
            lii_buf_add_byte(target, '=');
            lii_percent_encode(target, lii_arena_text(&arena, value), LII_UNRESERVED);
            lii_buf_add_byte(target, '&');
        }
    request.method = LII_S("GET");
    request.target = lii_buf_slice(target);
    request.headers = headers;
    request.source_ip = lii_arena_text(&arena, lii_occurrence_get(o, "sourceIp"));
    if (target->status != LI_OK)
        return target->status;
    return lii_http_keep(o, &request, NULL);
}

void lii_gateway_websocket_admit(li_trigger *t, lii_occasion *occasion)
{
    lii_buf texts, target;
    li_status status;

    if (lii_option_text(t, "authorizer").len == 0 && lii_option_json(t, "apiKeys").type == LII_JSON_NONE) {
        lii_occasion_deliver(t, occasion, 1);
        return;
    }
    lii_buf_init(&texts, lii_engine_allocator(t->engine));
    lii_buf_init(&target, texts.allocator);
    status = keep_handshake(&occasion->occurrence, &texts, &target);
    lii_buf_fini(&texts);
    lii_buf_fini(&target);
    if (status == LI_OK) {
        ((lii_http *)occasion->occurrence.state)->is_websocket = 1;
        lii_gateway_admit(t, occasion);
    } else {
        lii_gateway_message(&occasion->answer, 500, "refused", "Internal server error");
        lii_gateway_finish(t, occasion);
    }
}

void lii_gateway_websocket_add_authorizer(lii_occurrence *o, lii_buf *json)
{
    const lii_http *h = o->state;

    if (!h || h->authorizer.len == 0)
        return;
    lii_buf_add(json, o->json.ptr, o->json.len - 1);
    lii_buf_add_z(json, ",\"authorizer\":");
    lii_buf_add(json, h->authorizer.data, h->authorizer.len);
    if (lii_buf_add_byte(json, '}') == LI_OK)
        o->json = lii_json_root(json->data, json->len);
}

static void add_authorizer_header(const lii_occurrence *o, lii_reaction *a)
{
    const lii_http *h = o->state;

    if (h && h->authorizer.len > 0)
        lii_reaction_header(a, LI_WEBSOCKET_AUTHORIZER, h->authorizer.data, h->authorizer.len);
}

/* ---- non-proxy integrations */

li_status lii_gateway_websocket_prepare(li_trigger *t, li_error *err)
{
    (void)err;
    t->is_foreign = lii_option_number(t, "nonProxy") != 0;
    return LI_OK;
}

static void write_map(lii_json_writer *w, const char *name, lii_json_value map)
{
    lii_json_key(w, name);
    if (map.type == LII_JSON_OBJECT)
        lii_json_raw(w, map.ptr, map.len);
    else
        lii_json_raw(w, "{}", 2);
}

/* Appends the body, or what the template in this option makes of it. $context is the requestContext of the proxy
 * event. */
static li_status add_mapped(const li_trigger *t, const lii_occurrence *o, const char *option, li_slice body,
                            lii_buf *out)
{
    lii_json_value variables = lii_option_json(t, "stageVariables");
    lii_json_value context;
    li_error err = LI_ERROR_INIT;
    lii_json_writer w;
    li_status status;
    size_t params_at;
    lii_buf text;

    if (lii_option_text(t, option).len == 0)
        return lii_buf_add(out, body.ptr, body.len);
    lii_buf_init(&text, out->allocator);
    lii_ws_event(t, o, &text);
    params_at = text.len;
    lii_json_begin(&w, &text);
    lii_json_open(&w, '{');
    write_map(&w, "querystring", lii_occurrence_get(o, "queryStringParameters"));
    write_map(&w, "header", lii_occurrence_get(o, "headers"));
    lii_json_close(&w, '}');
    status = text.status;
    if (status == LI_OK) {
        context = lii_json_field(lii_json_root(text.data, params_at), "requestContext");
        status = lii_vtl_render(lii_option_text(t, option),
                                &(lii_vtl_input){ body, lii_piece(text.data + params_at, text.len - params_at),
                                                  lii_piece(context.ptr, context.len),
                                                  lii_piece(variables.ptr, variables.len) },
                                out, NULL, &err);
    }
    if (status != LI_OK)
        lii_log(lii_trigger_failure_logger(t), LI_LOG_ERROR, "%s: route %.*s: %s failed: %s", lii_trigger_label(t),
                LII_TEXT(lii_option_text(t, "routeKey")), option, err.text[0] ? err.text : li_strerror(status));
    lii_buf_fini(&text);
    return status;
}

void lii_gateway_websocket_build(const li_trigger *t, const lii_occurrence *o, lii_buf *event)
{
    lii_buf message;
    li_status status;

    if (!t->is_foreign) {
        lii_ws_event(t, o, event);
        return;
    }
    lii_buf_init(&message, event->allocator);
    lii_gateway_text(lii_occurrence_get(o, "body"), &message);
    if (message.status == LI_OK)
        status = add_mapped(t, o, "requestTemplate", lii_buf_slice(&message), event);
    else
        status = message.status;
    if (status != LI_OK)
        event->status = status;
    else if (event->len == 0)
        lii_buf_add_z(event, "{}");
    lii_buf_fini(&message);
}

/* The backend has succeeded. Its result goes back to the client if the route has a route response. */
static void respond(const li_trigger *t, const lii_occurrence *o, li_slice result, lii_reaction *a)
{
    a->status = 200;
    a->verdict = "ok";
    if (lii_option_number(t, "routeResponse") &&
        lii_json_text_is(lii_occurrence_get(o, "eventType"), "MESSAGE", LI_Z) &&
        add_mapped(t, o, "responseTemplate", result, &a->body) != LI_OK)
        lii_ws_answer(t, o, LI_E_INVALID, NULL, a);
}

void lii_gateway_websocket_answer(const li_trigger *t, const lii_occurrence *o, li_status status,
                                  const li_invoke_result *result, lii_reaction *a)
{
    if (t->is_foreign && status == LI_OK && result->function_error == LI_FUNCTION_ERROR_NONE)
        respond(t, o, lii_slice(result->payload, result->payload_len), a);
    else
        lii_ws_answer(t, o, status, result, a);
    add_authorizer_header(o, a);
}

int lii_gateway_websocket_is_direct(const li_trigger *t)
{
    return lii_http_is_unsupported(t) || lii_option_number(t, "mock");
}

li_status lii_gateway_websocket_direct(li_trigger *t, const lii_occurrence *o, li_slice event, lii_reaction *a,
                                       lii_direct_done done, void *user)
{
    if (lii_http_is_unsupported(t))
        return lii_http_unsupported(t, o, event, a, done, user);
    respond(t, o, LII_S(""), a);
    add_authorizer_header(o, a);
    done(user, LI_OK);
    return LI_OK;
}
