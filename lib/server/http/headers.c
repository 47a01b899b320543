/* headers.c - converts the request line and headers into an li_api_request, for request.c. It refuses requests that are
 * malformed or too long, and during a shutdown those that cannot come from a running handler. */
#include <string.h>
#include <strings.h>

#include "base/ascii.h"
#include "base/private.h"
#include "base/slice.h"
#include "server/http/http.h"

/* The body's length is that of the first Content-Length, unless there is a Transfer-Encoding. */
static void take_length(request *r, li_slice name, const char *value)
{
    if (name.len == 14 && r->declared == 0 && strcasecmp(name.ptr, "Content-Length") == 0)
        for (; *value >= '0' && *value <= '9'; value++) /* the daemon has refused what is too much */
            r->declared = r->declared * 10 + (uint64_t)(*value - '0');
    else if (name.len == 17 && strcasecmp(name.ptr, "Transfer-Encoding") == 0)
        r->declared = UINT64_MAX;
}

static enum MHD_Result add_header(void *user, enum MHD_ValueKind kind, const char *name, size_t name_len,
                                  const char *value, size_t len)
{
    request *r = user;

    (void)kind;
    if (!value) {
        value = "";
        len = 0;
    }
    take_length(r, (li_slice){ name, name_len }, value);
    while (len > 0 && lii_ascii_is_blank(value[len - 1]))
        len--;
    if (r->n_headers++ < MAX_HEADERS) /* one behind the other */
        *(li_api_header *)request_take(r, sizeof(li_api_header)) =
            (li_api_header){ { name, name_len }, { value, len } };
    return MHD_YES;
}

void headers_read(request *r)
{
    r->headers = request_take(r, 0);
    MHD_get_connection_values_n(r->connection, MHD_HEADER_KIND, add_header, r);
}

static int has_host(const request *r)
{
    size_t i = 0;

    while (i < r->n_headers && (r->headers[i].name.len != 4 || strncasecmp(r->headers[i].name.ptr, "Host", 4) != 0))
        i++;
    return i < r->n_headers;
}

/* libmicrohttpd before 0.9.77 takes a bare LF for the end of a line, joins folded lines, ends a value at a NUL and lets
 * a name end in a blank (REL-74). It reads a head in place, though: lines that came as they should stand one behind the
 * other, with the two bytes of CR and LF between them. */
static int is_well_formed(const request *r, const char *method, const char *version)
{
    const char *next = version + strlen(version) + 2;
    size_t i;

    if (!r->http->is_daemon_lenient)
        return 1;
    if (memchr(r->target, ' ', r->target_len))
        return 0;
    for (i = 0; i < r->n_headers; i++) {
        const li_api_header *h = &r->headers[i];

        if (h->name.ptr != next || h->name.len == 0 || (signed char)h->name.ptr[h->name.len - 1] <= ' ' ||
            memchr(h->value.ptr, '\r', h->value.len))
            return 0;
        for (next = h->value.ptr + h->value.len; lii_ascii_is_blank(*next); next++) {
        }
        next += 2;
    }
    return next + 2 ==
           method + MHD_get_connection_info(r->connection, MHD_CONNECTION_INFO_REQUEST_HEADER_SIZE)->header_size;
}

/* A request must also leave the daemon enough memory for ordinary response headers, or its function would run in vain. */
static int is_too_long(const request *r)
{
    size_t size = MHD_get_connection_info(r->connection, MHD_CONNECTION_INFO_REQUEST_HEADER_SIZE)->header_size;

    return size > r->http->context->options.head_bytes || !answer_has_room(r, RESPONSE_HEAD);
}

static li_slice header_of(const li_api_request *given, const char *name)
{
    size_t len = strlen(name);
    size_t i;

    for (i = 0; i < given->n_headers; i++)
        if (given->headers[i].name.len == len && strncasecmp(given->headers[i].name.ptr, name, len) == 0)
            return given->headers[i].value;
    return (li_slice){ "", 0 };
}

/* The SDKs sign with the access key that functions get, and pass on the trace header of the invocation. */
int headers_are_from_function(const li_api_request *given)
{
    return lii_contains(header_of(given, "Authorization"), "Credential=" KEY_OF_FUNCTIONS "/") ||
           lii_contains(header_of(given, "X-Amzn-Trace-Id"), "Lineage=");
}

/* The calls of an attached runtime, or of a function with the user's own credentials, may look like any other. Every
 * SDK call from this machine could then be one of theirs. */
static int is_served_in_shutdown(const http_server *h, const li_api_request *given)
{
    li_slice signature = header_of(given, "Authorization");

    if (h->context->shutdown_phase == SHUTDOWN_CLOSED)
        return 0;
    if (headers_are_from_function(given) || lii_contains(given->target, "/_lambdainvoke/responses/"))
        return 1;
    if (credentials_are_emulators(&h->context->options) && lii_contains(signature, "Credential=" KEY_OF_EMULATOR "/") &&
        is_loopback(given->peer.ptr))
        return 1;
    return (h->context->options.n_attached > 0 || h->context->options.has_aws_credentials) &&
           lii_contains(signature, "Credential=") && is_loopback(given->peer.ptr);
}

const char *headers_check(const request *r, const char *method, const char *version, li_api_request *of, int *status)
{
    memset(of, 0, sizeof *of);
    of->size = sizeof *of;
    of->method = li_z(method);
    of->target = (li_slice){ r->target, r->target_len };
    of->headers = r->headers;
    of->n_headers = r->n_headers;
    of->body = (li_slice){ r->body, r->len };
    of->ready = answer_more;
    of->is_abandoned = answer_is_abandoned;
    of->flags = r->peer->api_port ? LI_API_OWN_ORIGIN | LI_PRIVATE_API_ONLY_STAGE : 0;
    of->flags |= LI_PRIVATE_API_DESCRIBE;
    of->peer = li_z(r->peer->address);
    if (r->http->context->options.tls_cert)
        tls_describe(r->connection, r->peer, of);
    *status = 503;
    if (r->http->context->shutdown_phase && !is_served_in_shutdown(r->http, of))
        return "The server is shutting down. Retry in a moment.";
    *status = 414;
    if (of->target.len > r->http->context->options.line_bytes)
        return "The request line is too long. Shorten the URL, or raise the server's --line-bytes.";
    *status = 431;
    if (r->n_headers > MAX_HEADERS)
        return "The request has more than the maximum of 100 headers.";
    if (is_too_long(r))
        return "The request headers are too large, or have too many cookies. Shorten them, or raise the server's --head-bytes.";
    *status = 400;
    if (!has_host(r) && strcmp(version, "HTTP/1.0") != 0)
        return "An HTTP/1.1 request must have a Host header.";
    if (!is_well_formed(r, method, version))
        return "The request line or a header is malformed.";
    return NULL;
}
