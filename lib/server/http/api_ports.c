/* api_ports.c - serves each API of the template at the root of a port of its own. The same daemon handles these
 * requests, as if they were for /_aws/execute-api/API/STAGE. project/ opens and closes the ports, and the I/O loop
 * accepts their connections. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "server/http/http.h"

enum { TRIES = 200 }; /* ports from the first one on, where others are in use */

api_port *api_ports_find(const http_server *h, const char *api)
{
    api_port *d;

    for (d = h->api_ports; d && strcmp(d->api, api) != 0; d = d->next)
        ;
    return d;
}

/* An API gets its previous port again, or the next free one. */
int api_port_listen(http_server *h, api_port *d)
{
    const server_options *o = &h->context->options;
    struct epoll_event event = { .events = EPOLLIN, .data = { .ptr = d } };
    unsigned first = d->port ? d->port : o->first_api_port;
    unsigned i;
    uint16_t port = 0;
    api_port *other;

    d->fd = -1;
    for (i = 0; d->fd < 0 && i < (first ? TRIES : 1) && first + i <= UINT16_MAX; i++) {
        port = (uint16_t)(first + i);
        d->fd = listen_at(listen_address(o, o->api_address), &port);
        if (d->fd < 0 && errno != EADDRINUSE)
            break;
    }
    pthread_mutex_lock(&h->lock); /* the daemon's thread looks for it */
    for (other = h->api_ports; other; other = other->next)
        if (other != d && other->port == port && d->fd >= 0)
            other->port = 0; /* it is closed, and must not get this API's connections */
    d->port = port;
    pthread_mutex_unlock(&h->lock);
    if (d->fd < 0 || epoll_ctl(h->api_ports_fd, EPOLL_CTL_ADD, d->fd, &event) != 0) {
        log_line(LI_LOG_ERROR, "cannot listen on %s for the API %s: %s", o->api_address, d->name, strerror(errno));
        return -1;
    }
    listen_name(o, o->api_address, d->port, d->address);
    return 0;
}

static api_port *add(http_server *h, const char *api, const char *name)
{
    api_port *d = calloc(1, sizeof *d);
    api_port **last;

    if (!d)
        return NULL;
    d->fd = -1;
    d->api = strdup(api);
    d->name = strdup(name);
    pthread_mutex_lock(&h->lock);
    for (last = &h->api_ports; *last; last = &(*last)->next)
        ;
    *last = d;
    pthread_mutex_unlock(&h->lock);
    return d;
}

/* The old prefix is never freed, because a request may still use it. */
void api_port_set_stage(api_port *d, const char *stage)
{
    char *prefix = malloc(strlen(d->api) + strlen(stage) + 40);

    if (!prefix)
        return;
    strcpy(prefix, "/_aws/execute-api/");
    strcat(prefix, d->api);
    strcat(prefix, "/");
    strcat(prefix, stage[0] ? stage : "$default");
    if (d->prefix && strcmp(d->prefix, prefix) == 0) {
        free(prefix);
        return;
    }
    d->prefix = prefix;
}

api_port *api_ports_want(http_server *h, const char *api, const char *name, const char *stage)
{
    api_port *d = api_ports_find(h, api);

    if (!d)
        d = add(h, api, name);
    if (!d)
        return NULL;
    if (!d->prefix)
        api_port_set_stage(d, stage);
    d->is_wanted = 1;
    return d;
}

void api_ports_want_none(http_server *h)
{
    api_port *d;

    for (d = h->api_ports; d; d = d->next)
        d->is_wanted = 0;
}

void api_ports_close_unwanted(http_server *h)
{
    api_port *d;

    pthread_mutex_lock(&h->accept_lock);
    for (d = h->api_ports; d; d = d->next)
        if (!d->is_wanted && d->fd >= 0) {
            close(d->fd); /* which takes it out of api_ports_fd, too */
            d->fd = -1;
        }
    pthread_mutex_unlock(&h->accept_lock);
}

void api_ports_accept(http_server *h)
{
    struct epoll_event events[16];
    int n, i;

    pthread_mutex_lock(&h->accept_lock);
    n = epoll_wait(h->api_ports_fd, events, 16, 0);
    for (i = 0; i < n; i++)
        http_accept(h, ((const api_port *)events[i].data.ptr)->fd);
    pthread_mutex_unlock(&h->accept_lock);
}

void api_ports_close(http_server *h)
{
    api_ports_accept(h); /* clients in the backlog still get a response */
    api_ports_want_none(h);
    api_ports_close_unwanted(h);
}
