/* connection.c - connections of runtimes, on the thread: requests are handed to the library as they come. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "server/runtime/runtime.h"

enum { LONGEST_HEAD = 1 << 20, PIECE = 65536, SMALL = 4096 };

enum { IN_HEAD, IN_BODY, IN_CHUNK_LINE, IN_CHUNK, IN_TRAILERS, ASKED }; /* v->state */

/* ---- they come and go */

static void watch(visitor *v, uint32_t events)
{
    struct epoll_event event = { .events = events, .data.ptr = v };

    if (events != v->events)
        epoll_ctl(v->all->epoll_fd, events == 0 ? EPOLL_CTL_DEL : v->events == 0 ? EPOLL_CTL_ADD : EPOLL_CTL_MOD, v->fd, &event);
    v->events = events;
}

void visitor_new(struct runtimes *all, li_runtime *runtime, int fd)
{
    visitor *v = all->n_visitors < all->max_visitors ? calloc(1, sizeof *v) : NULL;

    if (!v) {
        li_runtime_release(runtime);
        close(fd);
        return;
    }
    v->all = all;
    v->runtime = runtime;
    v->fd = fd;
    v->next = all->visitors;
    v->link = &all->visitors;
    if (v->next)
        v->next->link = &v->next;
    all->visitors = v;
    all->n_visitors++;
    watch(v, EPOLLIN);
}

/* Another block for what came; 0: there is none, and all is as it was. */
static int move(visitor *v, size_t size)
{
    int is_scratch = v->in == v->all->scratch;
    char *moved = is_scratch ? malloc(size) : realloc(v->in, size);

    if (!moved)
        return 0;
    if (is_scratch)
        memcpy(moved, v->all->scratch, v->n_in);
    v->in = moved;
    v->size_in = size;
    return 1;
}

/* Who waits for work takes no memory for it. */
static void forget_input(visitor *v)
{
    if (v->in != v->all->scratch)
        free(v->in);
    v->in = NULL;
    v->n_in = v->size_in = 0;
}

static void visitor_free(visitor *v)
{
    visitor **link = &v->all->again;

    pthread_mutex_lock(&v->all->lock);
    while (*link && *link != v)
        link = &(*link)->next_again;
    if (*link)
        *link = v->next_again;
    pthread_mutex_unlock(&v->all->lock);
    *v->link = v->next;
    if (v->next)
        v->next->link = v->link;
    v->all->n_visitors--;
    close(v->fd);
    li_runtime_release(v->runtime);
    forget_input(v);
    free(v->out);
    free(v);
}

void visitors_free(struct runtimes *all)
{
    while (all->visitors)
        visitor_free(all->visitors);
}

/* ---- requests, on the thread. A step returns 1: go on, 0: there has to be more first, -1: the connection ends */

static void take(visitor *v, size_t n)
{
    v->n_in -= n;
    if (v->n_in > 0)
        memmove(v->in, v->in + n, v->n_in);
}

static int refuse(visitor *v)
{
    static const char answer[] = "HTTP/1.1 400 Bad Request\r\nContent-Length: 0\r\nConnection: close\r\n\r\n";

    send(v->fd, answer, sizeof answer - 1, MSG_DONTWAIT | MSG_NOSIGNAL);
    return -1;
}

static int begin(visitor *v)
{
    static const char go_on[] = "HTTP/1.1 100 Continue\r\n\r\n";
    size_t size = runtime_head_size(v->in, v->n_in);
    runtime_head head;

    if (size == 0)
        return v->n_in > LONGEST_HEAD ? refuse(v) : 0;
    if (runtime_head_read(v->in, size, &head) != 0)
        return refuse(v);
    head.request.ready = visitor_take_room;
    v->is_last = head.is_last;
    v->left = head.length;
    if (li_runtime_begin(v->runtime, &head.request, visitor_take_answer, v, &v->request) != LI_OK)
        return -1;
    v->state = head.is_chunked ? IN_CHUNK_LINE : IN_BODY;
    take(v, size);
    if (head.wants_continue && (head.is_chunked || head.length > 0))
        send(v->fd, go_on, sizeof go_on - 1, MSG_DONTWAIT | MSG_NOSIGNAL);
    return 1;
}

/* All of it is here, or (is_whole 0) its client has gone. */
static void end(visitor *v, const li_api_header *trailers, size_t n, int is_whole)
{
    li_runtime_request *request = v->request;

    pthread_mutex_lock(&v->all->lock);
    v->is_asked = 1;
    v->has_more = 0;
    pthread_mutex_unlock(&v->all->lock);
    v->request = NULL;
    v->state = ASKED;
    li_runtime_end(request, trailers, n, is_whole);
}

/* A piece of the body goes to the library, as long as it takes any. */
static int give(visitor *v)
{
    size_t n = v->left < v->n_in ? (size_t)v->left : v->n_in;
    int is_full;

    if (n == 0)
        return 0;
    v->is_full = 1;              /* nobody else knows of it, until the library says that it is */
    if (li_runtime_add(v->request, v->in, n) == LI_OK) {
        v->is_full = 0;
        v->left -= n;
        take(v, n);
        return 1;
    }
    pthread_mutex_lock(&v->all->lock);
    is_full = v->is_full;        /* there may be room by now */
    pthread_mutex_unlock(&v->all->lock);
    return !is_full;
}

static int take_chunk_line(visitor *v)
{
    size_t n = runtime_chunk_read(v->in, v->n_in, &v->left);

    if (n == 0 || n == SIZE_MAX)
        return n == 0 ? 0 : -1;
    take(v, n);
    v->state = v->left > 0 ? IN_CHUNK : IN_TRAILERS;
    return 1;
}

static int take_trailers(visitor *v)
{
    li_api_header trailers[MAX_HEADERS_OF_RUNTIME];
    int is_none = v->n_in >= 2 && memcmp(v->in, "\r\n", 2) == 0;
    size_t size = is_none ? 2 : runtime_head_size(v->in, v->n_in), n = 0;

    if (size == 0)
        return v->n_in > LONGEST_HEAD ? -1 : 0;
    if (!is_none)
        n = runtime_trailers_read(v->in, size, trailers);
    if (n == SIZE_MAX)
        return -1;
    end(v, trailers, n, 1);
    take(v, size);
    return 1;
}

/* The request is over; the next one begins when its answer is written. */
static int rest(visitor *v)
{
    int waits;

    pthread_mutex_lock(&v->all->lock);
    waits = v->is_asked;
    v->has_more = waits && v->n_in > 0;
    pthread_mutex_unlock(&v->all->lock);
    if (waits || v->n_out > 0)
        return 0;
    v->state = IN_HEAD;
    return v->is_last ? -1 : v->n_in > 0;
}

static int step(visitor *v)
{
    switch (v->state) {
    case IN_HEAD:
        return v->n_in > 0 ? begin(v) : 0;
    case IN_BODY:
        if (v->left > 0)
            return give(v);
        end(v, NULL, 0, 1);
        return 1;
    case IN_CHUNK_LINE:
        return take_chunk_line(v);
    case IN_CHUNK:
        if (v->left > 0)
            return give(v);
        if (v->n_in < 2)
            return 0;
        if (memcmp(v->in, "\r\n", 2) != 0)
            return -1;
        take(v, 2);
        v->state = IN_CHUNK_LINE;
        return 1;
    case IN_TRAILERS:
        return take_trailers(v);
    default:
        return rest(v);
    }
}

/* ---- bytes */

/* More of what its client sends. 0: it has gone. */
static int fill(visitor *v)
{
    size_t more = v->state == IN_HEAD || v->state == ASKED ? SMALL : PIECE;
    size_t size = v->n_in + (more > v->n_in ? more : v->n_in);
    ssize_t n;

    if (!v->in && more == SMALL) {
        v->in = v->all->scratch;
        v->size_in = sizeof v->all->scratch;
    } else if (size > v->size_in && !move(v, size)) {
        return 0;
    }
    n = recv(v->fd, v->in + v->n_in, v->size_in - v->n_in, MSG_DONTWAIT);
    if (n > 0)
        v->n_in += (size_t)n;
    return n > 0 || (n < 0 && (errno == EAGAIN || errno == EINTR));
}

/* The rest of an answer. 0: its client has gone. */
static int drain(visitor *v)
{
    ssize_t n = send(v->fd, v->out + v->at_out, v->n_out, MSG_DONTWAIT | MSG_NOSIGNAL);

    if (n < 0)
        return errno == EAGAIN || errno == EINTR;
    v->at_out += (size_t)n;
    v->n_out -= (size_t)n;
    if (v->n_out == 0) {
        free(v->out);
        v->out = NULL;
        v->at_out = 0;
    }
    return 1;
}

/* Its client has gone. What it was in the middle of is cut off; one that waits for an answer is freed with that. */
static void leave(visitor *v)
{
    int waits, is_full;

    pthread_mutex_lock(&v->all->lock);
    waits = v->is_asked;
    is_full = v->is_full;
    v->is_gone = 1;
    pthread_mutex_unlock(&v->all->lock);
    watch(v, 0);
    if (waits || is_full)        /* somebody else still has it, and says when not */
        return;
    if (v->request)
        end(v, NULL, 0, 0);      /* which is answered at once, to nobody */
    visitor_free(v);
}

void visitor_come(visitor *v)
{
    int verdict, is_asked, is_full, is_gone;

    pthread_mutex_lock(&v->all->lock);
    is_asked = v->is_asked;
    is_full = v->is_full;
    is_gone = v->is_gone;
    pthread_mutex_unlock(&v->all->lock);
    if (is_gone || (!is_asked && v->n_out > 0 && !drain(v)) || (!is_full && v->n_in < LONGEST_HEAD + PIECE && !fill(v))) {
        leave(v);
        return;
    }
    do
        verdict = step(v);
    while (verdict > 0);
    if (verdict < 0) {
        leave(v);
        return;
    }
    if (v->n_in == 0) {
        forget_input(v);
    } else if (v->in == v->all->scratch && !move(v, SMALL)) {
        leave(v);
        return;
    }
    pthread_mutex_lock(&v->all->lock);
    is_full = v->is_full || (v->is_asked && v->n_in >= PIECE);
    is_asked = v->is_asked;
    pthread_mutex_unlock(&v->all->lock);
    watch(v, is_full ? 0 : !is_asked && v->n_out > 0 ? EPOLLOUT : EPOLLIN);
}

void visitors_again(struct runtimes *all)
{
    visitor *v;

    for (;;) {
        pthread_mutex_lock(&all->lock);
        v = all->again;
        if (v) {
            all->again = v->next_again;
            v->is_due = 0;
        }
        pthread_mutex_unlock(&all->lock);
        if (!v)
            return;
        visitor_come(v);
    }
}
