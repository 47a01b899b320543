/* answer.c - the answer to a request: made of what the API gives, sent at once or when it comes, or streamed. */
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/socket.h>

#include "server/http/http.h"

/* What the client waits for is there. response: NULL when it is sent already, and there is more of its body; status is 0 then.
 * With the lock open again, the request may be gone. */
void answer_tell(request *r, struct MHD_Response *response, unsigned status)
{
    struct MHD_Connection *suspended = NULL;
    http_server *h = r->http;
    int is_left, is_handed_over, wakes;

    pthread_mutex_lock(&h->lock);
    r->response = response;
    if (status != 0)
        r->status = status;
    if (r->is_pooled) {
        r->is_held_back = 1;
        pthread_mutex_unlock(&h->lock);
        return;
    }
    is_left = r->is_left;
    wakes = r->n_looks > 0 || status == 0;
    if (!is_left && r->peer->is_suspended) {
        r->peer->is_suspended = 0;
        suspended = r->connection;
    }
    is_handed_over = r->is_handed_over;
    r->is_handed_over = 0;       /* the last word about r, unless its client has left: the daemon may end it now */
    pthread_mutex_unlock(&h->lock);
    if (suspended)               /* without the lock: the daemon's thread wants it at once */
        MHD_resume_connection(suspended);
    if (wakes)
        http_wake(h);            /* who is resumed while the daemon runs has to wait for its next turn */
    if (is_handed_over)          /* after it is resumed: a host that ends serves once more when nobody waits */
        h->n_waiting--;
    if (is_left)
        request_free(r);
}

void answer_release(request *r, int has_failed)
{
    int is_due;

    pthread_mutex_lock(&r->http->lock);
    r->is_pooled = 0;
    is_due = has_failed || r->is_held_back;
    pthread_mutex_unlock(&r->http->lock);
    if (is_due)
        answer_tell(r, r->response, r->status);
}

void answer_more(void *user)
{
    answer_tell(user, NULL, 0);
}

/* The daemon does not watch a suspended connection, so this asks the socket. */
int32_t answer_is_abandoned(void *user)
{
    struct pollfd fd = { -1, POLLRDHUP, 0 };
    request *r = user;
    int is_left;

    pthread_mutex_lock(&r->http->lock);
    is_left = r->is_left;
    if (!is_left) {
        fd.fd = r->peer->fd;
        is_left = poll(&fd, 1, 0) > 0;
    }
    pthread_mutex_unlock(&r->http->lock);
    return is_left;
}

/* The daemon asks for the next piece of a body. Without one the connection waits for answer_more. */
static ssize_t read_stream(void *user, uint64_t at, char *out, size_t max)
{
    request *r = user;
    http_server *h = r->http;
    li_status status;
    size_t n = 0;

    (void)at;
    pthread_mutex_lock(&h->lock);
    status = li_api_stream_read(r->stream, out, max, &n);
    if (n > 0)
        h->is_busy = 1;
    peer_does(r->peer, status == LI_OK && n == 0 ? PEER_WAITS : PEER_READS);
    if (status == LI_OK && n == 0) {
        r->is_handed_over = 1;
        h->n_waiting++;
        r->peer->is_suspended = 1;
        MHD_suspend_connection(r->connection);
    }
    pthread_mutex_unlock(&h->lock);
    if (status == LI_OK)
        return (ssize_t)n;
    if (status == LI_E_CLOSED)
        return MHD_CONTENT_READER_END_OF_STREAM;
    shutdown(r->peer->fd, SHUT_RDWR);            /* the daemon may leave the connection open, and its client waiting */
    return MHD_CONTENT_READER_END_WITH_ERROR;
}

static void add_headers(request *r, struct MHD_Response *response, const li_api_header *headers, size_t n)
{
    const li_api_header *h, *end = headers + n;

    for (h = headers; h < end; h++) {
        r->n_head += (h->name.len == LI_Z ? strlen(h->name.ptr) : h->name.len) + (h->value.len == LI_Z ? strlen(h->value.ptr) : h->value.len) + 4;
        MHD_add_response_header(response, h->name.ptr, h->value.ptr);
    }
}

/* The response to a HEAD request has no body, but may name the length of one. */
static uint64_t find_length(const li_api_response *given)
{
    uint32_t i;

    for (i = 0; given->body.len == 0 && i < given->n_headers; i++)
        if (strcasecmp(given->headers[i].name.ptr, "Content-Length") == 0)
            return strtoull(given->headers[i].value.ptr, NULL, 10);
    return 0;
}

static ssize_t read_nothing(void *user, uint64_t at, char *out, size_t max)
{
    (void)user, (void)at, (void)out, (void)max;
    return MHD_CONTENT_READER_END_WITH_ERROR;
}

static struct MHD_Response *make_response(request *r, const li_api_response *given)
{
    struct MHD_Response *response;
    void *copy;

    r->stream = given->stream;
    if (r->stream)
        response = MHD_create_response_from_callback(MHD_SIZE_UNKNOWN, 65536, read_stream, r, NULL);
    else if (find_length(given) > 0)
        response = MHD_create_response_from_callback(find_length(given), 1, read_nothing, NULL, NULL);
    else if (given->body.len > 0 && (copy = request_take(r, given->body.len)) != NULL)
        response = MHD_create_response_from_buffer(given->body.len, memcpy(copy, given->body.ptr, given->body.len), MHD_RESPMEM_PERSISTENT);
    else
        response = MHD_create_response_from_buffer(given->body.len, (void *)(uintptr_t)given->body.ptr, MHD_RESPMEM_MUST_COPY);
    if (response)
        add_headers(r, response, given->headers, given->n_headers);
    return response;
}

void answer_give(void *user, const li_api_response *given)
{
    request *r = user;
    int is_logged = given->size == sizeof(li_private_exchange) && request_log_write(r, (const li_private_exchange *)given);

    if (!is_logged)
        refusals_count(r->http, given->status, r->target);
    answer_tell(r, make_response(r, given), (unsigned)given->status);
}

/* The daemon would close the connection without a response if the headers did not fit. */
int answer_has_room(const request *r, size_t n_head)
{
    enum { OWN_HEADERS = 512, RECORD = 64 };     /* bytes that the daemon adds to a response, and needs for a header or a cookie */
    struct MHD_Connection *c = r->connection;
    size_t received = MHD_get_connection_info(c, MHD_CONNECTION_INFO_REQUEST_HEADER_SIZE)->header_size;
    int n_records = MHD_get_connection_values(c, MHD_HEADER_KIND | MHD_GET_ARGUMENT_KIND | MHD_COOKIE_KIND, NULL, NULL);
    const char *cookies = MHD_lookup_connection_value(c, MHD_HEADER_KIND, "Cookie");
    size_t used = received + (cookies ? strlen(cookies) : 0) + (size_t)n_records * RECORD;

    return used + n_head + OWN_HEADERS <= connection_memory(&r->http->context->options);
}

static enum MHD_Result send_too_long(request *r)
{
    static char body[] = "Internal Server Error";
    struct MHD_Response *response = MHD_create_response_from_buffer(sizeof body - 1, body, MHD_RESPMEM_PERSISTENT);
    enum MHD_Result result;

    log_line(LI_LOG_WARN, "cannot send a response with %zu bytes of headers; the client gets status 502", r->n_head);
    MHD_add_response_header(response, "Content-Type", "application/json");
    result = MHD_queue_response(r->connection, 502, response);
    MHD_destroy_response(response);
    return result;
}

enum MHD_Result answer_send(request *r)
{
    enum { ALWAYS_FITS = 1024 };
    enum MHD_Result result;

    peer_does(r->peer, PEER_READS);
    if (!r->response)
        return answer_without_memory(r->http, r->connection);
    if (r->n_head > ALWAYS_FITS && !answer_has_room(r, r->n_head))
        return send_too_long(r);
    if (r->http->context->shutdown_phase && !MHD_get_response_header(r->response, "Connection"))
        MHD_add_response_header(r->response, "Connection", "close");     /* the client's next request goes to another one */
    result = MHD_queue_response(r->connection, r->status, r->response);
    MHD_destroy_response(r->response);           /* the daemon has its own reference */
    r->response = NULL;
    return result;
}

struct MHD_Response *answer_prepare(void)
{
    static char body[] = "{\"Type\":\"Service\",\"message\":\"The server is out of memory for this request. Retry in a moment.\"}";
    struct MHD_Response *response = MHD_create_response_from_buffer(sizeof body - 1, body, MHD_RESPMEM_PERSISTENT);

    if (response) {
        MHD_add_response_header(response, "Content-Type", "application/json");
        MHD_add_response_header(response, "x-amzn-ErrorType", "ServiceUnavailableException");
    }
    return response;
}

enum MHD_Result answer_without_memory(http_server *h, struct MHD_Connection *connection)
{
    refusals_count(h, 503, "");
    return MHD_queue_response(connection, 503, h->no_memory);
}
