/* connection.c - serves the HTTP connections of the Runtime API. The thread of ports.c reads the requests and passes
 * them to the library as they arrive. Responses are written by the thread that produces them. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <unistd.h>

#include "base/private.h"
#include "server/runtime/debug.h"

enum { LONGEST_HEAD = 1 << 20, PIECE = 65536, SMALL = 4096 };

enum { IN_HEAD, IN_BODY, IN_CHUNK_LINE, IN_CHUNK, IN_TRAILERS, ASKED }; /* v->state */

struct runtime_connection {
    runtimes *all;
    runtime_connection *next, **link;
    runtime_connection *next_again;
    li_runtime *runtime; /* with a session, that of the latest request, or NULL */
    debug_session *session;
    unsigned process;            /* of the session */
    int is_held;                 /* the session has no runtime for its request yet */
    li_runtime_request *request; /* until it has ended */
    char *in;                    /* unconsumed input; it may be all->scratch while the thread serves this connection */
    size_t n_in, size_in;
    uint64_t left; /* bytes of the body or of the current chunk */
    int fd;
    int state;
    int is_last;     /* the connection closes after this response */
    uint32_t events; /* that epoll waits for */

    /* Responses come from any thread, so runtimes.lock guards the rest. */
    int is_asked; /* the response has not been written yet */
    int is_full;  /* backpressure: the library cannot take more of the body yet */
    int is_due;   /* it is in runtimes.again */
    int has_more; /* the client has sent more before it got its response */
    int is_gone;  /* the client has disconnected; the connection is freed after its response */
    char *out;    /* the part of a response that the socket did not take at once */
    size_t n_out, at_out;
};

/* ---- they come and go */

static void watch(runtime_connection *c, uint32_t events)
{
    struct epoll_event event = { .events = events, .data.ptr = c };
    int operation = EPOLL_CTL_MOD;

    if (events == c->events)
        return;
    if (events == 0)
        operation = EPOLL_CTL_DEL;
    else if (c->events == 0)
        operation = EPOLL_CTL_ADD;
    epoll_ctl(c->all->epoll_fd, operation, c->fd, &event);
    c->events = events;
}

void connection_new(runtimes *all, li_runtime *runtime, debug_session *session, int fd)
{
    runtime_connection *c = NULL;

    if (all->n_connections < all->max_connections)
        c = calloc(1, sizeof *c);
    if (!c) {
        li_runtime_release(runtime);
        close(fd);
        return;
    }
    c->all = all;
    c->runtime = runtime;
    c->session = session;
    if (session)
        c->process = debug_connect(session);
    c->fd = fd;
    c->next = all->connections;
    c->link = &all->connections;
    if (c->next)
        c->next->link = &c->next;
    all->connections = c;
    all->n_connections++;
    watch(c, EPOLLIN);
}

/* Grows the receive buffer. Returns 0, and changes nothing, if memory runs out. */
static int move(runtime_connection *c, size_t size)
{
    int is_scratch = c->in == c->all->scratch;
    char *moved = is_scratch ? malloc(size) : realloc(c->in, size);

    if (!moved)
        return 0;
    if (is_scratch)
        memcpy(moved, c->all->scratch, c->n_in);
    c->in = moved;
    c->size_in = size;
    return 1;
}

/* A runtime that waits for an invocation holds no buffer. */
static void forget_input(runtime_connection *c)
{
    if (c->in != c->all->scratch)
        free(c->in);
    c->in = NULL;
    c->n_in = c->size_in = 0;
}

static void connection_free(runtime_connection *c)
{
    runtime_connection **link = &c->all->again;

    pthread_mutex_lock(&c->all->lock);
    while (*link && *link != c)
        link = &(*link)->next_again;
    if (*link)
        *link = c->next_again;
    pthread_mutex_unlock(&c->all->lock);
    *c->link = c->next;
    if (c->next)
        c->next->link = c->link;
    c->all->n_connections--;
    close(c->fd);
    if (c->session)
        debug_disconnect(c->session, c->process);
    li_runtime_release(c->runtime);
    forget_input(c);
    free(c->out);
    free(c);
}

/* The loop saves `next`, because clang's analyzer cannot tell that connection_free changes the head of the list. */
void connections_free(runtimes *all)
{
    runtime_connection *next;

    for (runtime_connection *c = all->connections; c; c = next) {
        next = c->next;
        connection_free(c);
    }
}

/* ---- responses, on any thread. They are written at once, and whatever the socket does not take is left to the thread
 * of ports.c. */

/* With the lock: the thread looks at it soon. */
static void look_again_locked(runtime_connection *c)
{
    if (c->is_due)
        return;
    c->is_due = 1;
    c->next_again = c->all->again;
    c->all->again = c;
    eventfd_write(c->all->wake_fd, 1);
}

int32_t connection_is_open(void *user, void *request)
{
    char byte;

    (void)user;
    return recv(((runtime_connection *)request)->fd, &byte, 1, MSG_PEEK | MSG_DONTWAIT) != 0;
}

/* Write what the socket takes, and keep the rest for the thread. */
static void write_answer(runtime_connection *c, const char *head, size_t n_head, li_slice body)
{
    struct iovec parts[2] = { { (void *)(uintptr_t)head, n_head }, { (void *)(uintptr_t)body.ptr, body.len } };
    struct msghdr message = { .msg_iov = parts, .msg_iovlen = 2 };
    ssize_t sent = sendmsg(c->fd, &message, MSG_DONTWAIT | MSG_NOSIGNAL);
    size_t all = n_head + body.len;
    size_t done = sent > 0 ? (size_t)sent : 0;

    if (done == all || (sent < 0 && errno != EAGAIN))
        return; /* or its client has gone, which the thread finds out */
    c->out = malloc(all - done);
    if (!c->out) {
        c->is_last = 1;
        return;
    }
    if (done < n_head) {
        memcpy(c->out, head + done, n_head - done);
        c->n_out = n_head - done;
        done = n_head;
    }
    memcpy(c->out + c->n_out, body.ptr + (done - n_head), all - done);
    c->n_out += all - done;
}

static char *put_number(char *out, size_t number)
{
    char digits[20];
    size_t n = 0;

    do
        digits[sizeof digits - ++n] = (char)('0' + number % 10);
    while ((number /= 10) > 0);
    return mempcpy(out, digits + sizeof digits - n, n);
}

/* The lines of an answer before its body; out has room for them. By hand: with snprintf they are a tenth of what an
 * event costs. */
static size_t write_head(const runtime_connection *c, const li_api_response *given, char *out)
{
    const li_api_header *h;
    const li_api_header *end = given->headers + given->n_headers;
    const char *begin = out;

    out = put_number(stpcpy(out, "HTTP/1.1 "), (size_t)given->status);
    out = stpcpy(out, given->status < 300 ? " OK" : " Error");
    out = put_number(stpcpy(out, "\r\nContent-Length: "), given->body.len);
    out = stpcpy(out, c->is_last ? "\r\nConnection: close\r\n" : "\r\n");
    for (h = given->headers; h < end; h++) {
        out = mempcpy(mempcpy(out, h->name.ptr, h->name.len), ": ", 2);
        out = mempcpy(mempcpy(out, h->value.ptr, h->value.len), "\r\n", 2);
    }
    return (size_t)((char *)mempcpy(out, "\r\n", 2) - begin);
}

static void write_response(runtime_connection *c, const li_api_response *given)
{
    size_t size = 128;
    char small[SMALL];
    char *head = small;
    uint32_t i;

    for (i = 0; i < given->n_headers; i++)
        size += given->headers[i].name.len + given->headers[i].value.len + 4;
    if (size > sizeof small)
        head = malloc(size);
    if (head)
        write_answer(c, head, write_head(c, given, head), given->body);
    else
        c->is_last = 1; /* without memory its client learns it by the end */
    if (head != small)
        free(head);
}

/* Under --debug, the engine's clock may be behind that of the process. A debugged function also gets another hour,
 * because Go cancels its context at the deadline. */
static void write_with_later_deadline(runtime_connection *c, const li_api_response *given)
{
    enum { HOUR_MS = 3600000, HEADERS_MAX = 16 };
    static const char name[] = "Lambda-Runtime-Deadline-Ms";
    uint64_t later_ms = debug_clock_get_lag_ms() + (c->session ? HOUR_MS : 0);
    li_api_response response = *given;
    li_api_header headers[HEADERS_MAX];
    char deadline[24];
    uint32_t i;

    for (i = 0; i < given->n_headers && given->n_headers <= HEADERS_MAX; i++) {
        headers[i] = given->headers[i];
        if (headers[i].name.len != sizeof name - 1 || memcmp(headers[i].name.ptr, name, sizeof name - 1) != 0)
            continue;
        snprintf(deadline, sizeof deadline, "%.*s", (int)headers[i].value.len, headers[i].value.ptr);
        snprintf(deadline, sizeof deadline, "%llu", strtoull(deadline, NULL, 10) + later_ms);
        headers[i].value = (li_slice){ deadline, strlen(deadline) };
        response.headers = headers;
    }
    write_response(c, &response);
}

/* As on AWS, a process that is being stopped gets no response to its `next`. An error would make its runtime client exit
 * while a SIGTERM handler still runs. */
static void connection_respond(void *user, const li_api_response *given)
{
    runtime_connection *c = user;

    if (given->status == 500 && li_private_runtime_is_stopping(c->runtime))
        c->is_last = 0;
    else if (c->all->debug)
        write_with_later_deadline(c, given);
    else
        write_response(c, given);
    pthread_mutex_lock(&c->all->lock);
    c->is_asked = 0;
    if (c->is_gone || c->is_last || c->n_out > 0 || c->has_more)
        look_again_locked(c);
    pthread_mutex_unlock(&c->all->lock);
}

static void connection_resume(void *user)
{
    runtime_connection *c = user;

    pthread_mutex_lock(&c->all->lock);
    c->is_full = 0;
    look_again_locked(c);
    pthread_mutex_unlock(&c->all->lock);
}

/* ---- requests, on the thread. A step returns 1: go on, 0: there has to be more first, -1: the connection ends */

static void take(runtime_connection *c, size_t n)
{
    c->n_in -= n;
    if (c->n_in > 0)
        memmove(c->in, c->in + n, c->n_in);
}

static int refuse(runtime_connection *c)
{
    static const char answer[] = "HTTP/1.1 400 Bad Request\r\nContent-Length: 0\r\nConnection: close\r\n\r\n";

    send(c->fd, answer, sizeof answer - 1, MSG_DONTWAIT | MSG_NOSIGNAL);
    return -1;
}

static int begin(runtime_connection *c)
{
    static const char go_on[] = "HTTP/1.1 100 Continue\r\n\r\n";
    size_t size = runtime_headers_size(c->in, c->n_in);
    runtime_headers head;

    if (size == 0)
        return c->n_in > LONGEST_HEAD ? refuse(c) : 0;
    if (runtime_headers_read(c->in, size, &head) != 0)
        return refuse(c);
    if (c->session) {
        li_runtime_release(c->runtime);
        c->runtime = debug_route(c->session, c->process, head.request.target);
        c->is_held = !c->runtime;
        if (c->is_held)
            return 0;
    }
    head.request.ready = connection_resume;
    c->is_last = head.is_last;
    c->left = head.length;
    if (li_runtime_begin(c->runtime, &head.request, connection_respond, c, &c->request) != LI_OK)
        return -1;
    c->state = head.is_chunked ? IN_CHUNK_LINE : IN_BODY;
    take(c, size);
    if (head.wants_continue && (head.is_chunked || head.length > 0))
        send(c->fd, go_on, sizeof go_on - 1, MSG_DONTWAIT | MSG_NOSIGNAL);
    return 1;
}

/* All of it is here, or (is_whole 0) its client has gone. */
static void end(runtime_connection *c, const li_api_header *trailers, size_t n, int is_whole)
{
    li_runtime_request *request = c->request;

    pthread_mutex_lock(&c->all->lock);
    c->is_asked = 1;
    c->has_more = 0;
    pthread_mutex_unlock(&c->all->lock);
    c->request = NULL;
    c->state = ASKED;
    li_runtime_end(request, trailers, n, is_whole);
}

/* A piece of the body goes to the library, as long as it takes any. */
static int give(runtime_connection *c)
{
    size_t n = c->left < c->n_in ? (size_t)c->left : c->n_in;
    int is_full;

    if (n == 0)
        return 0;
    c->is_full = 1; /* nobody else knows of it, until the library says that it is */
    if (li_runtime_add(c->request, c->in, n) == LI_OK) {
        c->is_full = 0;
        c->left -= n;
        take(c, n);
        return 1;
    }
    pthread_mutex_lock(&c->all->lock);
    is_full = c->is_full; /* there may be room by now */
    pthread_mutex_unlock(&c->all->lock);
    return !is_full;
}

static int take_chunk_line(runtime_connection *c)
{
    size_t n = runtime_chunk_read(c->in, c->n_in, &c->left);

    if (n == 0 || n == SIZE_MAX)
        return n == 0 ? 0 : -1;
    take(c, n);
    c->state = c->left > 0 ? IN_CHUNK : IN_TRAILERS;
    return 1;
}

static int take_trailers(runtime_connection *c)
{
    li_api_header trailers[MAX_HEADERS_OF_RUNTIME];
    int is_none = c->n_in >= 2 && memcmp(c->in, "\r\n", 2) == 0;
    size_t size;
    size_t n = 0;

    if (is_none)
        size = 2;
    else
        size = runtime_headers_size(c->in, c->n_in);
    if (size == 0)
        return c->n_in > LONGEST_HEAD ? -1 : 0;
    if (!is_none)
        n = runtime_trailers_read(c->in, size, trailers);
    if (n == SIZE_MAX)
        return -1;
    end(c, trailers, n, 1);
    take(c, size);
    return 1;
}

/* The request is over; the next one begins when its answer is written. */
static int rest(runtime_connection *c)
{
    int waits;

    pthread_mutex_lock(&c->all->lock);
    waits = c->is_asked;
    c->has_more = waits && c->n_in > 0;
    pthread_mutex_unlock(&c->all->lock);
    if (waits || c->n_out > 0)
        return 0;
    c->state = IN_HEAD;
    if (c->is_last)
        return -1;
    return c->n_in > 0;
}

static int step(runtime_connection *c)
{
    switch (c->state) {
    case IN_HEAD:
        if (c->n_in > 0)
            return begin(c);
        return 0;
    case IN_BODY:
        if (c->left > 0)
            return give(c);
        end(c, NULL, 0, 1);
        return 1;
    case IN_CHUNK_LINE:
        return take_chunk_line(c);
    case IN_CHUNK:
        if (c->left > 0)
            return give(c);
        if (c->n_in < 2)
            return 0;
        if (memcmp(c->in, "\r\n", 2) != 0)
            return -1;
        take(c, 2);
        c->state = IN_CHUNK_LINE;
        return 1;
    case IN_TRAILERS:
        return take_trailers(c);
    default:
        return rest(c);
    }
}

/* ---- bytes */

/* More of what its client sends. 0: it has gone. */
static int fill(runtime_connection *c)
{
    size_t more = c->state == IN_HEAD || c->state == ASKED ? SMALL : PIECE;
    size_t size = c->n_in + (more > c->n_in ? more : c->n_in);
    ssize_t n;

    if (!c->in && more == SMALL) {
        c->in = c->all->scratch;
        c->size_in = sizeof c->all->scratch;
    } else if (size > c->size_in && !move(c, size)) {
        return 0;
    }
    n = recv(c->fd, c->in + c->n_in, c->size_in - c->n_in, MSG_DONTWAIT);
    if (n > 0)
        c->n_in += (size_t)n;
    return n > 0 || (n < 0 && (errno == EAGAIN || errno == EINTR));
}

/* The rest of an answer. 0: its client has gone. */
static int drain(runtime_connection *c)
{
    ssize_t n = send(c->fd, c->out + c->at_out, c->n_out, MSG_DONTWAIT | MSG_NOSIGNAL);

    if (n < 0)
        return errno == EAGAIN || errno == EINTR;
    c->at_out += (size_t)n;
    c->n_out -= (size_t)n;
    if (c->n_out == 0) {
        free(c->out);
        c->out = NULL;
        c->at_out = 0;
    }
    return 1;
}

/* Its client has gone. What it was in the middle of is cut off; one that waits for an answer is freed with that. */
static void leave(runtime_connection *c)
{
    int waits, is_full;

    pthread_mutex_lock(&c->all->lock);
    waits = c->is_asked;
    is_full = c->is_full;
    c->is_gone = 1;
    pthread_mutex_unlock(&c->all->lock);
    watch(c, 0);
    if (waits || is_full) /* somebody else still has it, and says when not */
        return;
    if (c->request)
        end(c, NULL, 0, 0); /* which is answered at once, to nobody */
    connection_free(c);
}

void connection_serve(runtime_connection *c)
{
    int verdict, is_asked, is_full, is_gone;

    pthread_mutex_lock(&c->all->lock);
    is_asked = c->is_asked;
    is_full = c->is_full;
    is_gone = c->is_gone;
    pthread_mutex_unlock(&c->all->lock);
    if (!is_gone && !is_asked && c->n_out > 0)
        is_gone = !drain(c);
    if (!is_gone && !is_full && c->n_in < LONGEST_HEAD + PIECE)
        is_gone = !fill(c);
    if (is_gone) {
        leave(c);
        return;
    }
    do
        verdict = step(c);
    while (verdict > 0);
    if (verdict < 0) {
        leave(c);
        return;
    }
    if (c->n_in == 0) {
        forget_input(c);
    } else if (c->in == c->all->scratch && !move(c, SMALL)) {
        leave(c);
        return;
    }
    pthread_mutex_lock(&c->all->lock);
    is_full = c->is_full || (c->is_asked && c->n_in >= PIECE);
    is_asked = c->is_asked;
    pthread_mutex_unlock(&c->all->lock);
    if (is_full)
        watch(c, 0);
    else if (!is_asked && c->n_out > 0)
        watch(c, EPOLLOUT);
    else
        watch(c, EPOLLIN);
}

void connections_retry_held(runtimes *all)
{
    all->is_retry_due = 1;
    eventfd_write(all->wake_fd, 1);
}

static void look_again_if_held(runtimes *all)
{
    runtime_connection *c;

    pthread_mutex_lock(&all->lock);
    for (c = all->connections; c; c = c->next)
        if (c->is_held)
            look_again_locked(c);
    pthread_mutex_unlock(&all->lock);
}

void connections_serve_due(runtimes *all)
{
    runtime_connection *c;

    if (all->is_retry_due && atomic_exchange(&all->is_retry_due, 0))
        look_again_if_held(all);
    for (;;) {
        pthread_mutex_lock(&all->lock);
        c = all->again;
        if (c) {
            all->again = c->next_again;
            c->is_due = 0;
        }
        pthread_mutex_unlock(&all->lock);
        if (!c)
            return;
        connection_serve(c);
    }
}
