/* integration.c - takes the request of a direct integration of API Gateway to the service that it is for. It goes
 * through the same code as a request of an SDK (aws/service.c), and cannot reach any other route of this API. front.c
 * gives lii_integration_send to the gateway. */
#include "api/integration.h"
#include "base/os.h"

#include <stdio.h>
#include <strings.h>

enum { HEADERS_MAX = 40, XML_DEPTH_MAX = 8 };

typedef struct waiting {
    li_trigger_answered done;
    void *state;
    int wants_json; /* SQS and SNS respond to a form with JSON if Accept asks for it */
} waiting;

/* ---- XML of the query protocol as JSON */

/* Writes the character for the entity at p, or the ampersand itself if the entity is unknown. Returns the position
 * after it. */
static const char *write_xml_entity(lii_buf *out, const char *p, const char *end)
{
    static const struct {
        const char *name, *character;
    } entities[] = { { "&lt;", "<" }, { "&gt;", ">" }, { "&amp;", "&" }, { "&quot;", "\"" }, { "&apos;", "'" } };
    size_t i;

    for (i = 0; i < sizeof entities / sizeof entities[0]; i++) {
        size_t len = strlen(entities[i].name);

        if ((size_t)(end - p) >= len && memcmp(p, entities[i].name, len) == 0) {
            lii_json_escape(out, entities[i].character, 1);
            return p + len;
        }
    }
    lii_json_escape(out, "&", 1);
    return p + 1;
}

static void write_xml_text(lii_buf *out, const char *p, const char *end)
{
    const char *mark;

    lii_buf_add_byte(out, '"');
    while ((mark = memchr(p, '&', (size_t)(end - p))) != NULL) {
        lii_json_escape(out, p, (size_t)(mark - p));
        p = write_xml_entity(out, mark, end);
    }
    lii_json_escape(out, p, (size_t)(end - p));
    lii_buf_add_byte(out, '"');
}

/* The entries of a list are elements with the same name. Returns the member that holds the list, or NULL for another
 * element. */
static const char *list_of(li_slice name)
{
    static const char *const lists[][2] = { { "SendMessageBatchResultEntry", "Successful" },
                                            { "BatchResultErrorEntry", "Failed" },
                                            { "Message", "messages" },
                                            { "Attribute", "Attributes" },
                                            { "member", "member" } };
    size_t i;

    for (i = 0; i < sizeof lists / sizeof *lists; i++)
        if (lii_slice_is(name, lists[i][0]))
            return lists[i][1];
    return NULL;
}

static const char *skip_to(const char *p, const char *end, char c)
{
    const char *found = NULL;

    if (p < end)
        found = memchr(p, c, (size_t)(end - p));
    return found ? found : end;
}

static int has_children(const char *p, const char *end)
{
    p = skip_to(p, end, '<');
    return end - p > 1 && p[1] != '/';
}

/* Writes the elements from p up to the end tag of their parent as an object, and returns the position after that
 * tag. */
static const char *write_elements(lii_buf *out, const char *p, const char *end, int depth)
{
    const char *open_list = NULL;
    const char *list, *close, *name_end;
    int is_first = 1;

    lii_buf_add_byte(out, '{');
    while (depth < XML_DEPTH_MAX && has_children(p, end)) {
        p = skip_to(p, end, '<');
        close = skip_to(p, end, '>');
        if (close >= end)
            break;
        p++;
        name_end = p;
        while (name_end < close && *name_end != ' ' && *name_end != '/')
            name_end++;
        list = NULL;
        if (close[-1] != '/' && has_children(close, end))
            list = list_of(lii_piece(p, (size_t)(name_end - p)));
        if (open_list && list != open_list)
            lii_buf_add_byte(out, ']');
        if (!is_first)
            lii_buf_add_byte(out, ',');
        is_first = 0;
        if (list && list != open_list) {
            lii_buf_addf(out, "\"%s\":[", list);
        } else if (!list) {
            write_xml_text(out, p, name_end);
            lii_buf_add_byte(out, ':');
        }
        open_list = list;
        p = close + 1;
        if (close[-1] == '/') {
            lii_buf_add_z(out, "null");
        } else if (has_children(p, end)) {
            p = write_elements(out, p, end, depth + 1);
        } else {
            write_xml_text(out, p, skip_to(p, end, '<'));
            p = skip_to(skip_to(p, end, '<'), end, '>');
        }
    }
    lii_buf_add_z(out, open_list ? "]}" : "}");
    return skip_to(skip_to(p, end, '<'), end, '>');
}

/* The JSON of an error has no ErrorResponse around it. */
void lii_integration_xml_to_json(lii_buf *out, li_slice xml)
{
    const char *p = xml.ptr;
    const char *end = p + xml.len;

    if (xml.len > 2 && p[1] == '?')
        p = skip_to(p, end, '>');
    p = skip_to(p, end, '<');
    if (end - p > 14 && memcmp(p, "<ErrorResponse", 14) == 0)
        p = skip_to(p, end, '>');
    write_elements(out, p, end, 0);
}

/* ---- the response */

static void responded(void *user, const li_api_response *response)
{
    waiting w = *(waiting *)user;
    li_trigger_answer answer = { .size = sizeof answer,
                                 .verdict = "ok",
                                 .status = response->status,
                                 .body = response->body.ptr,
                                 .body_len = response->body.len };
    int converts = w.wants_json && response->body.len > 0 && response->body.ptr[0] == '<';
    li_trigger_header headers[HEADERS_MAX];
    lii_buf json;
    size_t i;

    lii_free(&lii_malloc_allocator, user);
    for (i = 0; i < response->n_headers && i < HEADERS_MAX; i++) {
        headers[i].name = lii_measured(response->headers[i].name);
        if (converts && strcasecmp(headers[i].name.ptr, "content-type") == 0)
            headers[i].value = LII_S("application/json");
        else
            headers[i].value = lii_measured(response->headers[i].value);
    }
    answer.headers = headers;
    answer.n_headers = i;
    lii_buf_init(&json, &lii_malloc_allocator);
    if (converts)
        lii_integration_xml_to_json(&json, response->body);
    if (converts && json.status == LI_OK) {
        answer.body = json.data;
        answer.body_len = json.len;
    }
    w.done(w.state, &answer);
    lii_buf_fini(&json);
}

/* ---- the request */

static li_slice find_header(const li_http_occurrence *request, const char *name)
{
    size_t i;

    for (i = 0; i < request->n_headers; i++)
        if (strcasecmp(request->headers[i].name.ptr, name) == 0)
            return request->headers[i].value;
    return lii_slice(NULL, 0);
}

/* The query protocol takes parameters from the query string and from a body that is a form. SQS takes the queue from
 * the path, too. */
static void write_form(const lii_request *client, const li_http_occurrence *request, lii_buf *form)
{
    li_slice type = find_header(request, "Content-Type");
    li_slice body = request->body;
    const char *end = request->target.ptr + request->target.len;
    const char *mark = skip_to(request->target.ptr, end, '?');

    if (mark < end)
        lii_buf_add(form, mark + 1, (size_t)(end - mark - 1));
    while (body.len > 0 && (unsigned char)body.ptr[0] <= ' ')
        body = lii_piece(body.ptr + 1, body.len - 1);
    if (body.len > 0 && type.len >= 33 && strncasecmp(type.ptr, "application/x-www-form-urlencoded", 33) == 0) {
        if (form->len > 0)
            lii_buf_add_byte(form, '&');
        lii_buf_add(form, body.ptr, body.len);
    }
    if (mark - request->target.ptr > 1 && form->len > 0 && !lii_memmem(form->data, form->len, "&QueueUrl=", 10)) {
        li_slice path = lii_piece(request->target.ptr, (size_t)(mark - request->target.ptr));

        if (path.ptr[path.len - 1] == '/')
            path.len--;
        lii_buf_addf(form, "&QueueUrl=https%%3A%%2F%%2Fsqs.%s.amazonaws.com", li_engine_get_region(client->engine));
        lii_percent_encode(form, path, LII_UNRESERVED);
    }
}

/* Whether the integration sets this header itself. */
static int is_replaced_header(const char *name, int is_form)
{
    if (strcasecmp(name, "Content-Type") == 0)
        return is_form;
    return strcasecmp(name, "Authorization") == 0 || strcasecmp(name, "Host") == 0 ||
           strcasecmp(name, "Content-Length") == 0;
}

static size_t list_headers(const li_http_occurrence *request, int is_form, const char *authorization,
                           li_api_header *headers)
{
    size_t i;
    size_t n = 0;

    headers[n++] = (li_api_header){ LII_S("Authorization"), lii_slice(authorization, LI_Z) };
    headers[n++] = (li_api_header){ LII_S("Host"), LII_S("localhost") };
    if (is_form)
        headers[n++] = (li_api_header){ LII_S("Content-Type"), LII_S("application/x-www-form-urlencoded") };
    for (i = 0; i < request->n_headers && n < HEADERS_MAX; i++) {
        const char *name = request->headers[i].name.ptr;

        if (lii_is_token(name) && !is_replaced_header(name, is_form))
            headers[n++] = (li_api_header){ request->headers[i].name, request->headers[i].value };
    }
    return n;
}

li_status lii_integration_send(void *user, const char *service, const li_http_occurrence *request,
                               li_trigger_answered done, void *state)
{
    const lii_request *client = user;
    int is_form = (strcmp(service, "sqs") == 0 || strcmp(service, "sns") == 0) &&
                  !find_header(request, "X-Amz-Target").ptr;
    li_api_request given = { .size = sizeof given,
                             .method = request->method,
                             .target = request->target,
                             .body = request->body,
                             .flags = LI_API_OF_HOST };
    waiting *w = lii_alloc(&lii_malloc_allocator, sizeof *w);
    li_api_header headers[HEADERS_MAX];
    lii_request *sent = NULL;
    const lii_route *route;
    char authorization[300];
    lii_buf form;

    /* Only the scope is read, which names the service. */
    snprintf(authorization, sizeof authorization,
             "AWS4-HMAC-SHA256 Credential=apigateway/20150101/%s/%.40s/aws4_request, SignedHeaders=host, Signature=0",
             li_engine_get_region(client->engine), service);
    given.headers = headers;
    given.n_headers = list_headers(request, is_form, authorization, headers);
    lii_buf_init(&form, &lii_malloc_allocator);
    if (is_form) {
        write_form(client, request, &form);
        given.method = LII_S("POST");
        given.target = LII_S("/");
        given.body = lii_slice(form.data, form.len);
    }
    if (w && form.status == LI_OK) {
        *w = (waiting){ done, state, is_form && lii_slice_is(find_header(request, "Accept"), "application/json") };
        sent = lii_request_new(client->api, &given, responded, w);
    }
    route = sent ? lii_aws_route(sent) : NULL;
    if (route && strcmp(service, "execute-api") != 0)
        route->run(sent);
    else if (sent)
        lii_reply_error(sent, 501, "NotImplemented", NULL, "An integration with the service %.40s is not supported.",
                        service);
    else
        lii_free(&lii_malloc_allocator, w);
    lii_buf_fini(&form);
    if (!sent)
        return LI_E_NOMEM;
    return LI_OK;
}
