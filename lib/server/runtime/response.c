/* response.c - answers to runtimes: whoever has one writes it at once. A runtime that waits for work gets its event from the thread
 * that has it; what the socket does not take is left to the thread of runtimes.c. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <sys/uio.h>

#include "server/runtime/runtime.h"

enum { SMALL = 4096 };           /* bytes of a head that needs no block of its own */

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
    size_t all = n_head + body.len, done = sent > 0 ? (size_t)sent : 0;

    if (done == all || (sent < 0 && errno != EAGAIN))
        return;                  /* or its client has gone, which the thread finds out */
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

/* The lines of an answer before its body; out has room for them. By hand: with snprintf they are a tenth of what an event costs. */
static size_t write_head(const runtime_connection *c, const li_api_response *given, char *out)
{
    const li_api_header *h, *end = given->headers + given->n_headers;
    const char *begin = out;

    out = put_number(stpcpy(out, "HTTP/1.1 "), (size_t)given->status);
    out = put_number(stpcpy(out, given->status < 300 ? " OK\r\nContent-Length: " : " Error\r\nContent-Length: "), given->body.len);
    out = stpcpy(out, c->is_last ? "\r\nConnection: close\r\n" : "\r\n");
    for (h = given->headers; h < end; h++) {
        out = mempcpy(mempcpy(out, h->name.ptr, h->name.len), ": ", 2);
        out = mempcpy(mempcpy(out, h->value.ptr, h->value.len), "\r\n", 2);
    }
    return (size_t)((char *)mempcpy(out, "\r\n", 2) - begin);
}

void connection_respond(void *user, const li_api_response *given)
{
    runtime_connection *c = user;
    size_t size = 128;
    char small[SMALL], *head = small;
    uint32_t i;

    for (i = 0; i < given->n_headers; i++)
        size += given->headers[i].name.len + given->headers[i].value.len + 4;
    if (size > sizeof small)
        head = malloc(size);
    if (head)
        write_answer(c, head, write_head(c, given, head), given->body);
    else
        c->is_last = 1;          /* without memory its client learns it by the end */
    if (head != small)
        free(head);
    pthread_mutex_lock(&c->all->lock);
    c->is_asked = 0;
    if (c->is_gone || c->is_last || c->n_out > 0 || c->has_more)
        look_again_locked(c);
    pthread_mutex_unlock(&c->all->lock);
}

void connection_resume(void *user)
{
    runtime_connection *c = user;

    pthread_mutex_lock(&c->all->lock);
    c->is_full = 0;
    look_again_locked(c);
    pthread_mutex_unlock(&c->all->lock);
}
