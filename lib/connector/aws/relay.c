/* relay.c - passes HTTP requests on to an endpoint, and hands back its responses unchanged (li_aws_relay_send). The
 * server uses it to forward requests to an emulator. */
#include <curl/curl.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "connector/aws/aws.h"

enum { TIMEOUT_MS = 360000, HEADERS_MAX = 90, HEADER_BYTES_MAX = 65536 }; /* StartSyncExecution may take five minutes */

typedef struct relayed {
    lii_aws_request request;
    lii_aws_endpoint *endpoint;
    struct curl_slist *headers;
    lii_buf line; /* the method and the URL, each ending in NUL */
    lii_buf head; /* the names and values of the response's headers, each ending in NUL */
    int32_t status;
    li_api_respond respond;
    void *user;
} relayed;

/* These describe one connection, or one way to transfer the body. */
static int is_of_connection(li_slice name)
{
    static const char *const names[] = { "Connection", "Keep-Alive", "Transfer-Encoding", "Expect", "Upgrade",
                                         "TE",         "Trailer",    "Proxy-Connection",  NULL };
    size_t i;

    for (i = 0; names[i]; i++)
        if (lii_slice_is_nocase(name, names[i]))
            return 1;
    return 0;
}

static size_t take_header(char *line, size_t size, size_t n, void *user)
{
    relayed *r = user;
    size_t len = size * n;
    const char *colon = memchr(line, ':', len);
    const char *space = memchr(line, ' ', len);
    const char *value = colon ? colon + 1 : NULL;
    const char *end = line + len;

    /* an interim response may have come before */
    if (len > 5 && memcmp(line, "HTTP/", 5) == 0 && space && end - space > 4) {
        r->status = (int32_t)strtol(space, NULL, 10);
        lii_buf_clear(&r->head);
    } else if (colon && !memchr(line, '\0', len) && !is_of_connection(lii_slice(line, (size_t)(colon - line)))) {
        while (value < end && *value == ' ')
            value++;
        while (end > value && (end[-1] == '\r' || end[-1] == '\n'))
            end--;
        lii_buf_addf(&r->head, "%.*s%c%.*s%c", (int)(colon - line), line, '\0', (int)(end - value), value, '\0');
    }
    return r->head.status == LI_OK ? len : 0;
}

static int configure(lii_aws_request *request)
{
    relayed *r = request->user;
    CURL *h = request->easy;

    curl_easy_setopt(h, CURLOPT_HTTPHEADER, r->headers);
    curl_easy_setopt(h, CURLOPT_HEADERFUNCTION, take_header);
    curl_easy_setopt(h, CURLOPT_HEADERDATA, r);
    curl_easy_setopt(h, CURLOPT_PATH_AS_IS, 1L); /* an S3 key may contain "/../" */
    if (strcmp(request->method, "HEAD") == 0)
        curl_easy_setopt(h, CURLOPT_NOBODY, 1L);
    return (int)curl_easy_setopt(h, CURLOPT_URL, r->line.data + strlen(r->line.data) + 1);
}

static void relayed_free(relayed *r)
{
    lii_aws_request_end(&r->request);
    lii_aws_endpoints_free(r->endpoint);
    curl_slist_free_all(r->headers);
    lii_buf_fini(&r->line);
    lii_buf_fini(&r->head);
    free(r);
}

static void done(lii_aws_request *request)
{
    relayed *r = request->user;
    li_api_header headers[HEADERS_MAX];
    li_api_response response = { .size = sizeof response, .headers = headers };
    size_t at = 0;

    if (request->status == LI_OK || request->http)
        response.status = r->status;
    else
        response.status = 0;
    if (response.status)
        response.body = lii_slice(request->answer.data, request->answer.len);
    else
        response.body = lii_slice(request->message, LI_Z);
    for (; response.status && at < r->head.len && response.n_headers < HEADERS_MAX; response.n_headers++) {
        li_api_header *header = &headers[response.n_headers];

        header->name = lii_slice(r->head.data + at, LI_Z);
        header->value = lii_slice(header->name.ptr + header->name.len + 1, LI_Z);
        at += header->name.len + header->value.len + 2;
    }
    r->respond(r->user, &response);
    relayed_free(r);
}

/* In libcurl's notation, "Name;" is an empty header, and "Name:" leaves out a header that libcurl would add. */
static int add_header(relayed *r, li_slice name, const char *separator, li_slice value)
{
    struct curl_slist *longer = NULL;
    lii_buf line;

    lii_buf_init(&line, &lii_malloc_allocator);
    if (lii_buf_addf(&line, "%.*s%s%.*s%c", (int)name.len, name.ptr, separator, (int)value.len,
                     value.len ? value.ptr : "", '\0') == LI_OK)
        longer = strpbrk(line.data, "\r\n") ? r->headers : curl_slist_append(r->headers, line.data);
    if (longer)
        r->headers = longer;
    lii_buf_fini(&line);
    return longer != NULL;
}

static int copy_headers(relayed *r, const li_api_request *from)
{
    int is_copied = add_header(r, LII_S("Via"), ": ", LII_S(LI_AWS_RELAY_VIA)) &&
                    add_header(r, LII_S("Expect"), ":", LII_S(""));
    int has_type = 0;
    li_slice name, value;
    size_t i;

    for (i = 0; is_copied && i < from->n_headers; i++) {
        name = lii_measured(from->headers[i].name);
        value = lii_measured(from->headers[i].value);
        if (lii_slice_is_nocase(name, "Content-Type"))
            has_type = 1;
        if (!is_of_connection(name) && !lii_slice_is_nocase(name, "Content-Length"))
            is_copied = add_header(r, name, value.len ? ": " : ";", value);
    }
    return is_copied && (has_type || add_header(r, LII_S("Content-Type"), ":", LII_S("")));
}

li_status li_aws_relay_send(li_aws_relay *relay, const char *uri, const li_api_request *request, li_api_respond respond,
                            void *user, li_error *err)
{
    const li_endpoint endpoint = { .size = sizeof endpoint, .service = li_z("an emulator"), .uri = li_z(uri) };
    li_slice method, target, body;
    relayed *r;
    li_status status;

    if (!relay || !uri || !request || !respond)
        return lii_is_null(err, "relay, uri, request or respond");
    method = lii_measured(request->method);
    target = lii_measured(request->target);
    body = lii_measured(request->body);
    if (target.len == 0 || target.ptr[0] != '/') /* anything else could change the host of the URL */
        return lii_fail(err, LI_E_INVALID, LI_DETAIL_NONE, NULL, 0, "the target of a request must begin with a slash");
    r = calloc(1, sizeof *r);
    if (!r)
        return lii_no_memory(err, "a request");
    lii_buf_init(&r->line, &lii_malloc_allocator);
    lii_buf_init(&r->head, &lii_malloc_allocator);
    status = lii_aws_endpoint_add((lii_aws *)relay, &r->endpoint, &endpoint, err);
    if (status != LI_OK) {
        lii_aws_endpoints_free(r->endpoint);
        free(r);
        return status;
    }
    lii_aws_request_begin(&r->request, r->endpoint, "");
    lii_buf_addf(&r->line, "%.*s%c%s%.*s%c", (int)method.len, method.ptr, '\0', r->endpoint->uri, (int)target.len,
                 target.ptr, '\0');
    if (r->line.status != LI_OK || lii_buf_add(&r->request.body, body.ptr, body.len) != LI_OK ||
        !copy_headers(r, request)) {
        relayed_free(r);
        return lii_no_memory(err, "a request");
    }
    r->head.limit = HEADER_BYTES_MAX;
    r->respond = respond;
    r->user = user;
    r->request.method = r->line.data;
    r->request.answer.limit = LI_AWS_RELAY_BYTES;
    r->request.timeout_ms = TIMEOUT_MS;
    r->request.is_poll = (request->flags & LI_AWS_RELAY_POLL) != 0;
    r->request.signing = LII_AWS_UNSIGNED;
    r->request.configure = configure;
    r->request.done = done;
    r->request.user = r;
    lii_aws_send(&r->request, 0);
    return LI_OK;
}

li_status li_aws_relay_new(li_aws_relay **relay)
{
    if (!relay)
        return LI_E_INVALID;
    *relay = (li_aws_relay *)lii_aws_new(&lii_malloc_allocator);
    if (*relay && lii_aws_configure((lii_aws *)*relay, lii_aws_getenv("AWS_CA_BUNDLE"), 0, NULL) != LI_OK) {
        lii_aws_free((lii_aws *)*relay);
        *relay = NULL;
    }
    if (*relay)
        return LI_OK;
    return LI_E_NOMEM;
}

void li_aws_relay_free(li_aws_relay *relay)
{
    if (!relay)
        return;
    lii_aws_stop((lii_aws *)relay);
    lii_aws_free((lii_aws *)relay);
}
