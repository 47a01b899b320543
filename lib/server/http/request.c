/* request.c - a request from its first line on: its head checked, its body collected, all of it handed to the API. */
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "server/http/http.h"

enum {
    SMALL_BODY = 4096,           /* bytes: judged when all of it is here */
    LARGE_BODY = 64 << 10,
    MAX_DRAINED = 64 << 20,      /* bytes of a refused body that are read all the same */
    MAX_LOOKS = 64               /* of the loop for an answer, before the connection is suspended */
};

void request_forget_body(request *r)
{
    if (r->body < r->room || r->body >= r->room + r->n_room)
        free(r->body);
    r->body = NULL;
}

static void clean(request *r)
{
    if (r->response)
        MHD_destroy_response(r->response);
    if (r->stream)
        li_api_stream_close(r->stream);
    if (r->socket)
        r->http->upgrade->forget(r->socket);
    if (r->generation)
        r->generation->n_requests--;
    if (r->n_reserved > 0)
        r->http->body_bytes -= r->n_reserved;
    request_forget_body(r);
}

void request_free(request *r)
{
    clean(r);
    free(r);
}

void request_forget_spare(http_server *h)
{
    request *r;

    while ((r = h->spare) != NULL) {
        h->spare = r->next;
        free(r);
    }
}

void *request_take(request *r, size_t size)
{
    size_t at = (r->n_taken + 7) & ~(size_t)7;

    if (at > r->n_room || size > r->n_room - at)
        return NULL;
    r->n_taken = at + size;
    return r->room + at;
}

static request *take_block(http_server *h, size_t least)
{
    size_t n_room = least > REQUEST_ROOM ? least : REQUEST_ROOM;
    request *r = h->spare;

    if (r && r->n_room >= least) {
        h->spare = r->next;
        h->n_spare--;
        n_room = r->n_room;
    } else {
        r = malloc(sizeof *r + n_room);
    }
    if (r) {
        memset(r, 0, sizeof *r);
        r->n_room = n_room;
    }
    return r;
}

/* The daemon is about to make a record of each query parameter, and closes the connection without a response if its memory for them runs
 * out. It has no option against that, and nothing reads those records, so the query is cut off. Although uri is const, it points into the
 * connection's read buffer, which versions 0.9.75 and 1.0 then parse in place up to the NUL. gateway/web_requests.py fails if that changes. */
static void hide_query(const char *uri)
{
    char *mark = strchr(uri, '?');

    if (mark)
        mark[1] = '\0';
}

/* Copies the target as it came on the wire. The daemon calls this before it decodes the target. */
void *request_begin(void *user, const char *uri, struct MHD_Connection *connection)
{
    peer *p = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_SOCKET_CONTEXT)->socket_context;
    const char *prefix = p->api_port ? p->api_port->prefix : "";
    size_t before = strlen(prefix), size = before + strlen(uri) + 1;
    request *r = take_block(user, size + 8 + MAX_HEADERS * sizeof *r->headers);

    if (!r)
        return NULL;
    r->http = user;
    r->connection = connection;
    r->peer = p;
    r->target = request_take(r, size);
    memcpy(r->target, prefix, before);
    memcpy(r->target + before, uri, size - before);
    r->target_len = size - 1;
    hide_query(uri);
    return r;
}

/* 1: its answer is still to come, and ends it. */
static int leave(request *r)
{
    int is_left;

    if (!r->is_handed_over)
        return 0;
    pthread_mutex_lock(&r->http->lock);
    is_left = r->is_handed_over;
    r->is_left = is_left;
    pthread_mutex_unlock(&r->http->lock);
    return is_left;
}

void request_end(void *user, struct MHD_Connection *connection, void **state, enum MHD_RequestTerminationCode code)
{
    request *r = *state;
    http_server *h = user;

    (void)connection, (void)code;
    if (!r)
        return;
    peer_does(r->peer, PEER_IDLE);
    *state = NULL;
    if (leave(r))
        return;
    if (h->n_spare == MAX_SPARE || r->n_room > REQUEST_ROOM) {
        request_free(r);
        return;
    }
    clean(r);
    r->next = h->spare;
    h->spare = r;
    h->n_spare++;
}

/* ---- the head */

/* Take so many bytes more out of what all bodies may have. 0: there are not so many. */
static int reserve(request *r, uint64_t bytes)
{
    uint64_t all = (uint64_t)r->http->context->options.body_memory << 20;

    if (bytes > all)
        return 0;
    if (atomic_fetch_add(&r->http->body_bytes, bytes) > all - bytes) {
        r->http->body_bytes -= bytes;
        return 0;
    }
    r->n_reserved += bytes;
    return 1;
}

/* Whether a long body may come. 0: it may not, and the answer that says so is made. */
static int admit(request *r, const char *method, const char *version)
{
    li_api *api = r->generation->api;
    int status;
    li_api_request of;
    const char *why = headers_check(r, method, version, &of, &status);

    if (!why && li_api_check(api, &of, r->declared, &r->max_body, answer_give, r) != LI_OK)
        return 0;
    if (!why && r->declared != UINT64_MAX && !reserve(r, r->declared)) {
        status = 503;
        why = "The server's memory for request bodies (--body-memory) is used up. Retry in a moment.";
    }
    if (why)
        li_api_refuse(api, status, why, answer_give, r);
    return !why;
}

/* A refused body that is on its way is thrown away first: to close before would reset the connection, and lose the answer. One whose
 * end nobody knows is not waited for. */
static int is_body_coming(const request *r)
{
    struct pollfd fd = { r->peer->fd, POLLIN, 0 };

    return r->status != 400 && r->status != 431 && r->declared <= MAX_DRAINED &&
           !MHD_lookup_connection_value(r->connection, MHD_HEADER_KIND, "Expect") && poll(&fd, 1, 10) > 0;
}

static enum MHD_Result check_head(request *r, const char *method, const char *version)
{
    r->generation = generation_take(r->http->context);
    headers_read(r);
    r->max_body = r->declared;
    if (r->declared <= SMALL_BODY)
        return MHD_YES;
    peer_does(r->peer, PEER_SENDS);
    if (admit(r, method, version))
        return MHD_YES;
    r->is_refused = 1;
    return is_body_coming(r) ? MHD_YES : answer_send(r);
}

/* ---- the body */

/* Room for so many bytes in all. What is declared is taken at once; another long body grows by doubling. */
static int has_room(request *r, size_t len)
{
    size_t size = r->declared != UINT64_MAX ? (size_t)r->declared : len <= SMALL_BODY ? len : 2 * len;
    char *grown;

    if (len <= r->size)
        return 1;
    if (r->declared <= SMALL_BODY && (r->body = request_take(r, size)) != NULL) {
        r->size = size;
        return 1;
    }
    if (size > SMALL_BODY && size > r->n_reserved && !reserve(r, size - r->n_reserved))
        return 0;
    grown = realloc(r->body, size);
    if (!grown)
        return 0;
    r->body = grown;
    r->size = size;
    return 1;
}

static enum MHD_Result collect(request *r, const char *data, size_t *len)
{
    /* one byte over the limit is kept: the API then says so */
    uint64_t room = r->is_refused || r->len > r->max_body ? 0 : r->max_body + 1 - r->len;
    size_t n = *len < room ? *len : (size_t)room;

    if (n > 0 && !has_room(r, r->len + n)) {
        r->is_refused = 1;       /* for want of memory: answer_send says so */
        request_forget_body(r);
        r->len = r->size = n = 0;
    }
    if (n > 0)
        memcpy(r->body + r->len, data, n);
    r->len += n;
    r->n_dropped += *len - n;
    if (r->len > SMALL_BODY)
        r->http->is_busy = 1;
    *len = 0;                    /* the daemon is told that all of it was taken */
    return r->n_dropped <= MAX_DRAINED ? MHD_YES : MHD_NO;
}

/* ---- the answer */

/* The answer, if it is there. Answers that wait for a disk come soon and together: the loop looks for them in its next turns,
 * which costs less than to take the connection out of it and back. So it does for the answer of a runtime while nobody else is connected, who
 * could need a turn before. For others the connection is suspended at once. */
static enum MHD_Result look(request *r)
{
    http_server *h = r->http;
    int max_looks = h->is_joined ? h->n_peers == 1 : h->context->is_one_loop && h->context->options.clock == CLOCK_REAL ? MAX_LOOKS : 0;
    int is_open;

    if (!r->is_handed_over)
        return answer_send(r);
    pthread_mutex_lock(&h->lock);
    is_open = r->is_handed_over;
    if (is_open && r->n_looks++ >= max_looks) {
        r->peer->is_suspended = 1;
        MHD_suspend_connection(r->connection);
    } else if (is_open) {
        h->is_looking = 1;
    }
    pthread_mutex_unlock(&h->lock);
    return is_open ? MHD_YES : answer_send(r);   /* without the lock: libmicrohttpd has one of its own around responses */
}

/* Passes a complete request to the API, or to a pool if it may block. While this thread reads a large body, another one serves the runtimes. */
static enum MHD_Result hand_over(request *r, const char *method, const char *version)
{
    li_api *api = r->generation->api;
    const upgrade_ops *upgrade = r->http->upgrade;
    li_status status;
    int refusal, is_aside;
    li_api_request of;
    const char *why = headers_check(r, method, version, &of, &refusal);

    peer_does(r->peer, PEER_WAITS);
    r->is_handed_over = 1;       /* nobody else knows of it yet */
    r->http->n_waiting++;
    if (!why && pools_take(r, &of) && !(upgrade && upgrade->is_requested(r))) {
        r->is_pooled = 1;
        r->n_looks = MAX_LOOKS;
        look(r);                 /* suspends it */
        pools_run(r, &of);
        return MHD_YES;
    }
    is_aside = r->len > LARGE_BODY && runtimes_step_aside(r->http->runtimes);
    status = why                                   ? li_api_refuse(api, refusal, why, answer_give, r)
             : upgrade && upgrade->is_requested(r) ? upgrade->connect(r, &of)
                                                   : li_api_handle(api, &of, answer_give, r);
    if (is_aside)
        runtimes_come_back(r->http->runtimes);
    request_forget_body(r);              /* who needs it longer has a copy */
    if (status == LI_OK)
        return look(r);
    r->is_handed_over = 0;
    r->http->n_waiting--;
    return answer_send(r);
}

/* Called for the head, for each piece of the body, at its end, and then for each look at the answer. */
enum MHD_Result request_go_on(void *user, struct MHD_Connection *connection, const char *url, const char *method,
                              const char *version, const char *data, size_t *len, void **state)
{
    request *r = *state;

    (void)url;
    if (!r)                      /* there was no memory for it */
        return answer_without_memory(user, connection);
    if (!r->generation)
        return check_head(r, method, version);
    if (*len > 0)
        return collect(r, data, len);
    if (r->n_looks > 0)
        return look(r);
    if (r->is_refused)
        return answer_send(r);
    if (console_is_requested(r, method))
        return console_send(r);
    return hand_over(r, method, version);
}
