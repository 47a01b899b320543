/* gateway_service.c - direct integrations, which send a request to an AWS service without a function. This file builds
 * the HTTP request that API Gateway would send. The caller's send callback (li_http_occurrence) takes it to the
 * service. */
#include <stdio.h>

#include "base/base64.h"
#include "base/log_payloads.h"
#include "base/os.h"
#include "base/percent.h"
#include "base/utf8.h"
#include "service/gateway.h"
#include "service/http_write.h"
#include "trigger/delivery/dispatch.h"

enum { HEADERS_MAX = 32, EXCERPT_SIZE = 400 };

/* A request that is being built, and then waits for its response. */
typedef struct call {
    li_trigger *route;
    const lii_occurrence *request;
    lii_reaction *response;
    lii_direct_done done;
    void *user;
    char service[40], sent[EXCERPT_SIZE + 150]; /* for the log */
} call;

typedef struct outgoing {
    char service[40];
    li_slice method;
    lii_buf target, body;
    lii_reaction headers; /* only its headers are used */
} outgoing;

/* The prefix of X-Amz-Target, and the content type, of the services that use the JSON protocol. */
static const struct json_service {
    const char *name, *prefix, *type;
} json_services[] = {
    { "events", "AWSEvents", "application/x-amz-json-1.1" },
    { "kinesis", "Kinesis_20131202", "application/x-amz-json-1.1" },
    { "dynamodb", "DynamoDB_20120810", "application/x-amz-json-1.0" },
    { "states", "AWSStepFunctions", "application/x-amz-json-1.0" },
    { "firehose", "Firehose_20150804", "application/x-amz-json-1.1" },
    { "secretsmanager", "secretsmanager", "application/x-amz-json-1.1" },
};

/* Returns 0 if the service does not use the JSON protocol. */
static int set_operation(outgoing *out, li_slice operation)
{
    char target[200];
    size_t i;

    for (i = 0; i < sizeof json_services / sizeof *json_services; i++) {
        if (strcmp(json_services[i].name, out->service) != 0)
            continue;
        snprintf(target, sizeof target, "%s.%.*s", json_services[i].prefix,
                 (int)(operation.len < 100 ? operation.len : 100), operation.ptr);
        lii_http_set_header(&out->headers, LII_S("X-Amz-Target"), lii_slice(target, LI_Z));
        lii_http_set_header(&out->headers, LII_S("Content-Type"), lii_slice(json_services[i].type, LI_Z));
        return 1;
    }
    return 0;
}

static void add_form_field(lii_buf *form, li_slice name, li_slice value)
{
    if (form->len > 0 && form->data[form->len - 1] != '?')
        lii_buf_add_byte(form, '&');
    lii_percent_encode(form, name, LII_UNRESERVED);
    lii_buf_add_byte(form, '=');
    lii_percent_encode(form, value, LII_UNRESERVED);
}

/* ---- REST APIs: arn:aws:apigateway:REGION:SERVICE:action/NAME or …:path/PATH */

/* Returns 0 if the URI has another form. */
static int read_uri(li_slice uri, li_slice *service, int *is_action, li_slice *rest)
{
    const char *p = uri.ptr;
    const char *end = p + uri.len;
    const char *colon = NULL;
    int n;

    for (n = 0; n < 5; n++, p = colon + 1) {
        colon = memchr(p, ':', (size_t)(end - p));
        if (!colon)
            return 0;
        *service = lii_piece(p, (size_t)(colon - p));
    }
    *is_action = end - p > 7 && memcmp(p, "action/", 7) == 0;
    if (!*is_action && (end - p < 5 || memcmp(p, "path/", 5) != 0))
        return 0;
    if (*is_action)
        p += strlen("action/");
    else
        p += strlen("path/");
    *rest = lii_piece(p, (size_t)(end - p));
    return lii_is_plain(*service, 39);
}

li_status lii_gateway_service_prepare(const li_trigger *t, li_error *err)
{
    li_slice uri = lii_option_text(t, "uri");
    li_slice service, rest;
    int is_action;

    if (uri.len == 0 || read_uri(uri, &service, &is_action, &rest))
        return LI_OK;
    return lii_option_wrong(
        "uri", err,
        "it must be arn:aws:apigateway:REGION:SERVICE:action/NAME or arn:aws:apigateway:REGION:SERVICE:path/PATH");
}

/* Replaces each {name} with the integration's path parameter. Dot segments are escaped, so that a value cannot leave
 * its place. */
static void add_path(const lii_http *h, li_slice path, lii_buf *target, lii_buf *value)
{
    const char *p = path.ptr;
    const char *end = p + path.len;
    const char *open, *close;

    for (;;) {
        const char *kept = LII_UNRESERVED "/%";

        open = memchr(p, '{', (size_t)(end - p));
        if (!open)
            break;
        close = memchr(open, '}', (size_t)(end - open));
        if (!close)
            break;
        lii_buf_add(target, p, (size_t)(open - p));
        value->len = 0;
        lii_custom_parameter(h, "path", lii_piece(open + 1, (size_t)(close - open - 1)), value);
        if (lii_memmem(lii_buf_slice(value).ptr, value->len, "..", 2))
            kept = "-_~";
        lii_percent_encode(target, lii_buf_slice(value), kept);
        p = close + 1;
    }
    lii_buf_add(target, p, (size_t)(end - p));
}

/* Calls add with each mapped parameter of one location. */
static void each_parameter(const lii_http *h, const char *location, outgoing *out, lii_buf *text,
                           void (*add)(outgoing *, li_slice, li_slice))
{
    lii_json_value map = lii_json_field(lii_json_root(h->mapped_parameters.data, h->mapped_parameters.len), location);
    lii_json_value key, value;
    size_t at = 0;
    size_t n;

    while (lii_json_next(map, &at, &key, &value)) {
        text->len = 0;
        lii_gateway_text(key, text);
        n = text->len;
        if (lii_gateway_text(value, text) && text->status == LI_OK && n > 0)
            add(out, lii_piece(text->data, n), lii_piece(text->data + n, text->len - n));
    }
}

static void add_query_parameter(outgoing *out, li_slice name, li_slice value)
{
    if (!memchr(out->target.data, '?', out->target.len))
        lii_buf_add_byte(&out->target, '?');
    add_form_field(&out->target, name, value);
}

static void add_header(outgoing *out, li_slice name, li_slice value)
{
    lii_http_set_header(&out->headers, name, value);
}

static void build_of_rest(const li_trigger *t, const lii_http *h, outgoing *out, lii_buf *scratch)
{
    li_slice service = { "", 0 };
    li_slice rest = { "", 0 };
    li_slice type = lii_http_header(h, "content-type");
    li_slice method = lii_option_text(t, "integrationMethod");
    int is_action = 0;

    read_uri(lii_option_text(t, "uri"), &service, &is_action, &rest);
    snprintf(out->service, sizeof out->service, "%.*s", (int)service.len, service.ptr);
    out->method = lii_slice_is(method, "ANY") ? h->method : method;
    add_header(out, LII_S("Accept"), LII_S("application/json"));
    if (type.len == 0)
        type = LII_S("application/json");
    add_header(out, LII_S("Content-Type"), type);
    if (lii_buf_add_byte(&out->target, '/') != LI_OK)
        return;
    if (!is_action) {
        if (!lii_slice_is(rest, "/"))
            add_path(h, rest, &out->target, scratch);
    } else if (!set_operation(out, rest)) {
        lii_buf_add_z(&out->target, "?Action=");
        add_path(h, rest, &out->target, scratch);
    }
    each_parameter(h, "querystring", out, scratch, add_query_parameter);
    each_parameter(h, "header", out, scratch, add_header);
    if (!lii_slice_is(out->method, "GET") && !lii_slice_is(out->method, "HEAD"))
        lii_buf_add(&out->body, h->mapped_body.data, h->mapped_body.len);
}

/* ---- HTTP APIs: an integration subtype, such as SQS-SendMessage */

/* The parameters of these operations that are not strings. */
static int is_json_parameter(li_slice name)
{
    return lii_word_place("Resources MessageAttributes MessageSystemAttributes AttributeNames MessageAttributeNames",
                          ' ', name) >= 0;
}

/* The query protocol numbers the entries of lists and maps: MessageAttribute.1.Name,
 * MessageAttribute.1.Value.DataType. */
static void add_form_entries(lii_buf *form, li_slice plural, lii_json_value entries, lii_buf *text)
{
    lii_json_value key, entry, member, value;
    size_t at = 0;
    size_t inner;
    char name[200];
    int n, len;

    for (n = 1; lii_json_next(entries, &at, &key, &entry); n++) {
        len = snprintf(name, sizeof name, "%.*s.%d", (int)plural.len - 1, plural.ptr, n);
        text->len = 0;
        if (entries.type == LII_JSON_OBJECT) {
            snprintf(name + len, sizeof name - (size_t)len, ".Name");
            lii_gateway_text(key, text);
        } else {
            lii_gateway_text(entry, text);
        }
        add_form_field(form, lii_slice(name, LI_Z), lii_buf_slice(text));
        for (inner = 0; entry.type == LII_JSON_OBJECT && lii_json_next(entry, &inner, &member, &value);) {
            int member_len = member.len < 50 ? (int)member.len - 2 : 0;

            snprintf(name + len, sizeof name - (size_t)len, ".Value.%.*s", member_len, member.ptr + 1);
            text->len = 0;
            lii_gateway_text(value, text);
            add_form_field(form, lii_slice(name, LI_Z), lii_buf_slice(text));
        }
    }
}

/* Returns 0 if the parameter must be JSON and is not. */
static int add_parameter(outgoing *out, lii_json_writer *w, li_slice name, li_slice value, lii_buf *scratch)
{
    int is_json = is_json_parameter(name);

    if (is_json && lii_json_check(value.ptr, value.len, 32, NULL) != 0)
        return 0;
    if (strcmp(out->service, "sqs") == 0) {
        if (is_json)
            add_form_entries(&out->body, name, lii_json_root(value.ptr, value.len), scratch);
        else
            add_form_field(&out->body, name, value);
        return 1;
    }
    lii_json_key_text(w, name.ptr, name.len);
    if (is_json) {
        lii_json_raw(w, value.ptr, value.len);
    } else if (lii_slice_is(name, "Data")) {
        scratch->len = 0;
        lii_base64(scratch, value.ptr, value.len);
        lii_json_string(w, lii_buf_slice(scratch).ptr, scratch->len);
    } else {
        lii_json_string(w, value.ptr, value.len);
    }
    return 1;
}

/* Returns 0 if a parameter is invalid. */
static int add_parameters(const li_trigger *t, const lii_occurrence *o, outgoing *out, lii_json_writer *w,
                          lii_buf *scratch)
{
    lii_gateway_scope scope = { t, o, NULL, { NULL, 0 } };
    lii_json_value key, expression;
    int is_valid = 1;
    size_t at = 0;
    lii_buf value;

    lii_buf_init(&value, scratch->allocator);
    while (is_valid && lii_json_next(lii_option_json(t, "requestParameters"), &at, &key, &expression)) {
        value.len = 0;
        lii_gateway_parameter_value(&scope, expression, &value);
        if (value.len > 0 && !lii_json_text_is(key, "Region", 6))
            is_valid = add_parameter(out, w, lii_piece(key.ptr + 1, key.len - 2), lii_buf_slice(&value), scratch);
    }
    if (value.status != LI_OK)
        scratch->status = value.status;
    lii_buf_fini(&value);
    return is_valid;
}

static int build_of_subtype(const li_trigger *t, const lii_occurrence *o, outgoing *out, lii_buf *scratch)
{
    li_slice subtype = lii_option_text(t, "integrationSubtype");
    const char *dash = memchr(subtype.ptr, '-', subtype.len);
    li_slice operation = lii_piece(dash + 1, subtype.len - (size_t)(dash + 1 - subtype.ptr));
    int is_events = subtype.ptr[0] == 'E';
    int is_valid;
    lii_json_writer w;

    if (is_events)
        strcpy(out->service, "events");
    else if (subtype.ptr[0] == 'K')
        strcpy(out->service, "kinesis");
    else
        strcpy(out->service, "sqs");
    out->method = LII_S("POST");
    lii_buf_add_byte(&out->target, '/');
    lii_json_begin(&w, &out->body);
    if (!set_operation(out, operation)) {
        add_header(out, LII_S("Content-Type"), LII_S("application/x-www-form-urlencoded"));
        add_form_field(&out->body, LII_S("Action"), operation);
        return add_parameters(t, o, out, &w, scratch);
    }
    lii_buf_add_z(&out->body, is_events ? "{\"Entries\":[{" : "{");
    is_valid = add_parameters(t, o, out, &w, scratch);
    lii_buf_add_z(&out->body, is_events ? "}]}" : "}");
    return is_valid;
}

/* ---- sending */

/* Puts both ends of a body on one line, without the indentation of a mapping template. */
static void write_excerpt(li_slice body, char out[EXCERPT_SIZE])
{
    char line[3 * EXCERPT_SIZE] = "";
    size_t len = 0;

    for (size_t i = 0; i < body.len; i++) {
        if (len == sizeof line) { /* drop the middle third */
            len -= EXCERPT_SIZE;
            memcpy(line + EXCERPT_SIZE, line + len, EXCERPT_SIZE);
        }
        if ((unsigned char)body.ptr[i] > ' ')
            line[len++] = body.ptr[i];
        else if (len > 0 && line[len - 1] != ' ')
            line[len++] = ' ';
    }
    lii_utf8_shorten(line, len, out, EXCERPT_SIZE);
}

static int calls_one_of(const call *c, const char *services)
{
    return lii_is_listed(services, c->service);
}

/* Any request may contain a secret, so only tests and development servers log it. */
static int may_log_request(const call *c)
{
    const li_logger *logger = lii_trigger_failure_logger(c->route);

    return lii_engine_harness(c->route->engine) || (logger && (logger->ops->caps & LII_LOGGER_PAYLOADS));
}

static void note_sent(call *c, const outgoing *out)
{
    char target[120], body[EXCERPT_SIZE];

    memcpy(c->service, out->service, sizeof c->service);
    if (!may_log_request(c)) {
        snprintf(c->sent, sizeof c->sent, "not shown, because it may contain a secret");
        return;
    }
    lii_utf8_shorten(out->target.data, out->target.len, target, sizeof target);
    write_excerpt(lii_buf_slice(&out->body), body);
    snprintf(c->sent, sizeof c->sent, "%.*s %s %s", LII_TEXT(out->method), target, body);
}

/* A batch has the status 200 even if its entries are refused. Returns the first such entry of the response, or NULL. */
static const char *find_failed_entry(const call *c, const li_trigger_answer *backend)
{
    const char *mark = calls_one_of(c, "sqs sns") ? "\"SenderFault\"" : "\"ErrorCode\"";
    const char *body = backend->body;
    const char *entry;

    if (backend->body_len == 0 || !calls_one_of(c, "sqs sns events kinesis firehose"))
        return NULL;
    entry = lii_memmem(body, backend->body_len, mark, strlen(mark));
    while (entry && entry > body && *entry != '{')
        entry--;
    return entry;
}

/* The reason ends before the stored item that DynamoDB may return for a failed condition, which may contain a secret. */
static li_slice find_refusal_reason(const call *c, const li_trigger_answer *backend)
{
    static const char item_key[] = "\"Item\"";
    const char *body = backend->body;
    size_t len = backend->body_len;
    const char *entry = find_failed_entry(c, backend);
    const char *item = len > 0 ? lii_memmem(body, len, item_key, strlen(item_key)) : NULL;

    if (!entry)
        return lii_piece(body, item ? (size_t)(item - body) : len);
    len -= (size_t)(entry - body);
    return lii_piece(entry, len < EXCERPT_SIZE ? len : EXCERPT_SIZE - 1);
}

/* An integration response may turn a refusal into a 200, so the client may never see it. */
static void log_service_refusal(const call *c, const li_trigger_answer *backend)
{
    char what[100], reason[EXCERPT_SIZE], why[sizeof reason + sizeof c->sent + 20];

    write_excerpt(find_refusal_reason(c, backend), reason);
    snprintf(what, sizeof what, "%s has refused the call (status %d)", c->service, (int)backend->status);
    snprintf(why, sizeof why, "%s Request: %s", reason, c->sent);
    lii_gateway_log(c->route, c->request, what, why);
}

/* A 501 says that the service is not available here. No integration response may hide that. */
static void responded(void *user, const li_trigger_answer *backend)
{
    call c = *(call *)user;
    size_t i;

    lii_free(lii_engine_allocator(c.route->engine), user);
    if (backend->status >= 400 || find_failed_entry(&c, backend))
        log_service_refusal(&c, backend);
    if (lii_gateway_is_rest(c.route) && backend->status != 501) {
        lii_custom_respond(c.route, c.request, backend, c.response);
    } else {
        c.response->status = backend->status;
        c.response->verdict = backend->status == 501 ? "unsupported" : "ok";
        for (i = 0; i < backend->n_headers; i++)
            if (lii_slice_is_nocase(backend->headers[i].name, "content-type"))
                lii_http_set_header(c.response, LII_S("content-type"), backend->headers[i].value);
        lii_reaction_body(c.response, backend->body, backend->body_len);
        lii_gateway_parameters_response(c.route, c.request, c.response);
        lii_gateway_cors(c.route, c.request, c.response);
    }
    c.done(c.user, LI_OK);
}

static li_status send_request(const call *c, const outgoing *out)
{
    li_http_occurrence request = LI_HTTP_OCCURRENCE_INIT;
    li_trigger_header headers[HEADERS_MAX];
    const lii_http *h = c->request->state;
    call *waiting = lii_alloc(out->body.allocator, sizeof *waiting);
    li_status status;

    if (!waiting)
        return LI_E_NOMEM;
    *waiting = *c;
    note_sent(waiting, out);
    request.method = out->method;
    request.target = lii_buf_slice(&out->target);
    request.headers = headers;
    request.n_headers = lii_reaction_list_headers(&out->headers, headers, HEADERS_MAX);
    request.body = lii_buf_slice(&out->body);
    status = h->send(h->user, out->service, &request, responded, waiting);
    if (status != LI_OK)
        lii_free(out->body.allocator, waiting);
    return status;
}

li_status lii_gateway_service_call(li_trigger *t, const lii_occurrence *o, lii_reaction *a, lii_direct_done done,
                                   void *user)
{
    const call c = { .route = t, .request = o, .response = a, .done = done, .user = user };
    const lii_http *h = o->state;
    outgoing out = { .service = "" };
    li_status status = LI_OK;
    int is_valid = 1;
    lii_buf scratch;

    lii_buf_init(&out.target, a->body.allocator);
    lii_buf_init(&out.body, a->body.allocator);
    lii_buf_init(&out.headers.headers, a->body.allocator);
    lii_buf_init(&scratch, a->body.allocator);
    if (lii_gateway_is_rest(t))
        build_of_rest(t, h, &out, &scratch);
    else
        is_valid = build_of_subtype(t, o, &out, &scratch);
    if (out.target.status != LI_OK || out.body.status != LI_OK || out.headers.headers.status != LI_OK ||
        scratch.status != LI_OK) {
        status = LI_E_NOMEM;
    } else if (is_valid && h->send) {
        status = send_request(&c, &out);
    } else {
        if (is_valid)
            lii_gateway_message(
                a, 501, "unsupported",
                "This route calls an AWS service, which works only for requests to /_aws/execute-api/.");
        else
            lii_gateway_message(a, 400, "invalid", "Bad Request");
        lii_gateway_cors(t, o, a);
        done(user, LI_OK);
    }
    lii_buf_fini(&out.target);
    lii_buf_fini(&out.body);
    lii_buf_fini(&out.headers.headers);
    lii_buf_fini(&scratch);
    return status;
}
