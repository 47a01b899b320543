/* api_ports.c - each API of the template at the root of a port of its own. What comes in there is served by the same daemon, as if it had asked
 * for /_aws/execute-api/API/STAGE. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "server/http/http.h"
#include "server/project/project.h"

enum { TRIES = 200 };            /* ports from the first one on, where others are in use */

static api_port *find(const server *h, const char *api)
{
    api_port *d;

    for (d = h->api_ports; d && strcmp(d->api, api) != 0; d = d->next)
        ;
    return d;
}

/* The door's old port, or the next free one. */
static int open_api_port(server *h, api_port *d)
{
    const server_options *o = &h->options;
    struct epoll_event event = { .events = EPOLLIN, .data = { .ptr = d } };
    unsigned first = d->port ? d->port : o->first_api_port, i;
    uint16_t port = 0;

    d->fd = -1;
    for (i = 0; d->fd < 0 && i < (first ? TRIES : 1) && first + i <= UINT16_MAX; i++) {
        port = (uint16_t)(first + i);
        d->fd = listen_at(o->api_address, &port);
        if (d->fd < 0 && errno != EADDRINUSE)
            break;
    }
    pthread_mutex_lock(&h->lock);        /* the daemon's thread looks for it */
    d->port = port;
    pthread_mutex_unlock(&h->lock);
    if (d->fd < 0 || epoll_ctl(h->api_ports_fd, EPOLL_CTL_ADD, d->fd, &event) != 0) {
        log_line(LI_LOG_ERROR, "cannot listen on %s for the API %s: %s", o->api_address, d->name, strerror(errno));
        return -1;
    }
    listen_name(o, o->api_address, d->port, d->address);
    return 0;
}

static api_port *add(server *h, const char *api, const char *name)
{
    api_port *d = calloc(1, sizeof *d), **last;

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

/* What a target gets before it. It is as long as the process: there may be requests that have it. */
static void set_prefix(api_port *d, const cJSON *input)
{
    const char *stage = template_text(input, "Stage");
    char *prefix = malloc(strlen(d->api) + strlen(stage) + 40);

    if (!prefix)
        return;
    strcat(strcat(strcat(strcpy(prefix, "/_aws/execute-api/"), d->api), "/"), stage[0] ? stage : "$default");
    if (d->prefix && strcmp(d->prefix, prefix) == 0) {
        free(prefix);
        return;
    }
    d->prefix = prefix;
    d->stage = strrchr(prefix, '/') + 1;
}

int api_ports_open(server *h, const project *p)
{
    const li_template_call *call;
    call_cursor at = { 0, 0 };
    int is_right = 1, is_socket;
    api_port *d;

    if (h->api_ports_fd <= 0)
        h->api_ports_fd = epoll_create1(EPOLL_CLOEXEC);
    for (d = h->api_ports; d; d = d->next)
        d->is_wanted = 0;
    while ((call = template_next(p, &at)) != NULL) {
        cJSON *input = strcmp(call->name, "CreateApi") == 0 ? cJSON_Parse(call->input) : NULL;

        if (input) {
            d = find(h, template_text(input, "ApiId"));
            d = d ? d : add(h, template_text(input, "ApiId"), call->logical_id);
            if (d) {
                set_prefix(d, input);
                d->is_wanted = 1;
            }
            is_socket = strcmp(template_text(input, "Kind"), "apigw-ws") == 0;
            is_right &= d && (d->fd >= 0 || (is_socket && websocket_missing()) || open_api_port(h, d) == 0);
            if (is_socket)
                management_open(h);
        }
        cJSON_Delete(input);
    }
    return is_right ? 0 : -1;
}

void api_ports_close_unwanted(server *h)
{
    api_port *d;

    for (d = h->api_ports; d; d = d->next)
        if (!d->is_wanted && d->fd >= 0) {
            close(d->fd);        /* which takes it out of api_ports_fd, too */
            d->fd = -1;
        }
}

void api_ports_accept(server *h)
{
    struct sockaddr_storage address;
    struct epoll_event events[16];
    int n = epoll_wait(h->api_ports_fd, events, 16, 0), i, client;
    socklen_t size;

    for (i = 0; i < n; i++) {
        const api_port *d = events[i].data.ptr;

        for (size = sizeof address; (client = accept4(d->fd, (struct sockaddr *)&address, &size, SOCK_CLOEXEC | SOCK_NONBLOCK)) >= 0; size = sizeof address)
            http_add(h, client, (struct sockaddr *)&address, size);
    }
}

void api_ports_close(server *h)
{
    api_port *d;

    if (h->api_ports_fd > 0)
        api_ports_accept(h);         /* who was let in gets an answer */
    for (d = h->api_ports; d; d = d->next)
        d->is_wanted = 0;
    api_ports_close_unwanted(h);
}

const api_port *api_ports_find_locked(const server *h, int fd)
{
    union { struct sockaddr any; struct sockaddr_in v4; struct sockaddr_in6 v6; } at = { .v6 = { 0 } };
    socklen_t size = sizeof at;
    const api_port *d = h->api_ports;
    uint16_t port;

    if (!d || getsockname(fd, &at.any, &size) != 0)
        return NULL;
    port = ntohs(at.any.sa_family == AF_INET6 ? at.v6.sin6_port : at.v4.sin_port);
    while (d && (d->port != port || port == h->options.port))
        d = d->next;
    return d;
}
