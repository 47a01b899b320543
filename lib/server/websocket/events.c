/* events.c - turns connects, messages and disconnects into events for the routes of a WebSocket API, and sends the
 * function's response back to the client. handshake.c and frames.c call it. */
#include <nettle/base64.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <wslay/wslay.h>

#include "json/document.h"
#include "server/websocket/websocket.h"

enum { COMMON = 7, ROUTE_MAX = 128 };

/* As API Gateway has them: 11 bytes in base64, which stand in paths. The last four are the place, by the first four. */
void socket_name(char id[20], uint32_t slot)
{
    uint8_t bytes[11];
    char *c;
    int i;

    while (getrandom(bytes, 7, 0) != 7) {
    }
    memcpy(bytes + 7, &slot, sizeof slot);
    for (i = 0; i < 4; i++)
        bytes[7 + i] ^= bytes[i];
    base64_encode_raw(id, sizeof bytes, bytes);
    id[BASE64_ENCODE_RAW_LENGTH(sizeof bytes)] = '\0';
    for (c = id; *c; c++) {
        if (*c == '+')
            *c = '-';
        else if (*c == '/')
            *c = '_';
    }
}

/* What all events have. */
static void describe(const websocket *w, const char *route, const char *type, li_member m[COMMON + 1])
{
    m[0] = li_member_text("apiId", w->api);
    m[1] = li_member_text("eventType", type);
    m[2] = li_member_text("connectionId", w->id);
    m[3] = li_member_integer("connectedAt", (int64_t)w->about.connected_ms);
    m[4] = li_member_text("sourceIp", w->about.source_ip[0] ? w->about.source_ip : "127.0.0.1");
    m[5] = li_member_text("userAgent", w->about.user_agent);
    m[6] = li_member_text("domainName", w->domain);
    m[COMMON] = li_member_text("routeKey", route);
}

/* ---- $connect */

/* A name with its last value, and with all of them. */
static void add(cJSON *single, cJSON *multi, const char *name, const char *value)
{
    cJSON *all = cJSON_GetObjectItemCaseSensitive(multi, name);

    lii_doc_set(single, name, cJSON_CreateString(value));
    if (!all)
        all = lii_doc_add_array(multi, name);
    lii_doc_append(all, cJSON_CreateString(value));
}

static void add_headers(const li_api_request *given, cJSON *single, cJSON *multi)
{
    size_t i;

    for (i = 0; i < given->n_headers; i++)
        add(single, multi, given->headers[i].name.ptr, given->headers[i].value.ptr);
}

static void decode(char *text)
{
    char *c;

    for (c = text; *c; c++)
        *c = *c == '+' ? ' ' : *c;
    MHD_http_unescape(text);
}

static void add_query(const li_api_request *given, cJSON *single, cJSON *multi)
{
    const char *mark = memchr(given->target.ptr, '?', given->target.len);
    char *query = mark ? strdup(mark + 1) : NULL;
    char *rest = query;
    char *name, *value;

    if (mark && !query)
        lii_doc_fail(single, NULL);
    while ((name = strsep(&rest, "&")) != NULL) {
        value = name + strcspn(name, "=");
        if (*value)
            *value++ = '\0';
        decode(name);
        decode(value);
        if (name[0])
            add(single, multi, name, value);
    }
    free(query);
}

li_status event_connect(websocket *w, const li_api_request *given, li_trigger_answered done, li_error *err)
{
    static const char *const names[4] = { "headers", "multiValueHeaders", "queryStringParameters",
                                          "multiValueQueryStringParameters" };
    li_member m[COMMON + 5];
    cJSON *maps[4];
    char *texts[4];
    li_status status = LI_OK;
    int i;

    describe(w, "$connect", "CONNECT", m);
    for (i = 0; i < 4; i++)
        maps[i] = cJSON_CreateObject();
    add_headers(given, maps[0], maps[1]);
    add_query(given, maps[2], maps[3]);
    for (i = 0; i < 4; i++) {
        texts[i] = cJSON_PrintUnformatted(maps[i]);
        if (!texts[i])
            status = LI_E_NOMEM;
        m[COMMON + 1 + i] = li_member_json(names[i], cJSON_GetArraySize(maps[i]) > 0 ? texts[i] : NULL);
        cJSON_Delete(maps[i]);
    }
    if (status == LI_OK)
        status =
            li_trigger_occur_with(w->asked->generation->engine, "apigw-ws", LI_Z, m, COMMON + 5, done, w, NULL, err);
    else
        snprintf(err->text, sizeof err->text, "out of memory");
    for (i = 0; i < 4; i++)
        cJSON_free(texts[i]);
    return status;
}

/* ---- messages, and the end */

/* Evaluates the route selection expression, such as $request.body.a.b or ${request.body.a.b}. The route is $default if
 * the message is not JSON or has no string there. Fails only if memory runs out. */
static li_status choose_route(const websocket *w, const char *text, size_t len, char out[ROUTE_MAX + 1])
{
    http_server *h = w->all->http;
    const api_port *port;
    char expression[sizeof port->route_selection];
    char *rest = expression;
    char *name;
    cJSON *body;
    const cJSON *at;
    const char *found;

    if (lii_doc_parse(text, len, &body) == LI_E_NOMEM)
        return LI_E_NOMEM;
    at = body;
    pthread_mutex_lock(&h->lock);
    port = api_ports_find(h, w->api);
    snprintf(expression, sizeof expression, "%s",
             port && port->route_selection[0] ? port->route_selection : "$request.body.action");
    pthread_mutex_unlock(&h->lock);
    rest += strspn(rest, "${");
    rest[strcspn(rest, "}")] = '\0';
    if (strncmp(rest, "request.body.", 13) == 0)
        rest += 13;
    else
        at = NULL;
    while (at && (name = strsep(&rest, ".")) != NULL)
        at = cJSON_GetObjectItemCaseSensitive(at, name);
    found = cJSON_GetStringValue(at);
    if (!found || !found[0] || found[0] == '$' || strlen(found) > ROUTE_MAX)
        found = "$default";
    snprintf(out, ROUTE_MAX + 1, "%s", found);
    cJSON_Delete(body);
    return LI_OK;
}

typedef struct asked {
    websocket *socket;
    generation *generation;
    int is_end;
    char id[20]; /* of the message */
} asked;

static void tell(websocket *w, const char *text, size_t len)
{
    if (len > MESSAGE_MAX)
        log_line(LI_LOG_WARN, "discarded a response of %zu bytes, because a WebSocket message is limited to %d bytes",
                 len, MESSAGE_MAX);
    else if (len > 0 && link_send(w, text, len) == LI_E_FULL)
        link_close(w, WSLAY_CODE_POLICY_VIOLATION, "The client is not reading its messages");
}

static void answered(void *user, const li_trigger_answer *a)
{
    asked *one = user;
    websocket *w = one->socket;
    generation *g = one->generation;
    char text[200];

    pthread_mutex_lock(&w->all->lock);
    w->n_running--; /* from here on the loop may take it away */
    if (!one->is_end && a->n_matched == 0)
        tell(w, text,
             (size_t)snprintf(text, sizeof text,
                              "{\"message\": \"Forbidden\", \"connectionId\":\"%s\", \"requestId\":\"%s\"}", w->id,
                              one->id));
    else if (!one->is_end)
        tell(w, a->body, a->body ? a->body_len : 0);
    link_watch(w); /* it may be read again */
    pthread_mutex_unlock(&w->all->lock);
    free(one);
    g->n_requests--;
}

static li_status begin(const client_event *d, asked *one)
{
    static const char headers[] = "{\"Host\":\"%s\",\"x-api-key\":\"\",\"X-Forwarded-For\":\"\",\"x-restapi\":\"\"}";
    li_member m[COMMON + 5];
    const websocket *w = d->socket;
    char route[ROUTE_MAX + 1], text[300];

    if (d->is_end) {
        snprintf(text, sizeof text, headers, w->domain);
        describe(w, "$disconnect", "DISCONNECT", m);
        m[COMMON + 1] = li_member_integer("disconnectStatusCode", w->code);
        m[COMMON + 2] = li_member_text("disconnectReason", w->reason);
        m[COMMON + 3] = li_member_json("headers", text);
    } else {
        if (choose_route(w, d->text, d->len, route) != LI_OK)
            return LI_E_NOMEM;
        describe(w, route, "MESSAGE", m);
        m[COMMON + 1] = li_member_text("messageId", one->id);
        m[COMMON + 2] = li_member_text("body", "");
        m[COMMON + 2].value = (li_slice){ d->text, d->len };
        m[COMMON + 3] = li_member_bool("isBase64Encoded", 0);
    }
    m[COMMON + 4] = li_member_json("authorizer", w->authorizer);
    return li_trigger_occur_with(one->generation->engine, "apigw-ws", LI_Z, m, COMMON + 5, answered, one, NULL, NULL);
}

void event_deliver(client_event *d)
{
    static const li_trigger_answer failed = { .size = sizeof failed, .n_matched = 1 };
    asked *one = calloc(1, sizeof *one);

    if (one) {
        one->socket = d->socket;
        one->is_end = d->is_end;
        one->generation = generation_take(d->socket->all->http->context);
        socket_name(one->id, (uint32_t)d->len);
        if (begin(d, one) != LI_OK)
            answered(one, &failed);
    }
    free(d);
}
