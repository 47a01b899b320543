/* http.c - the daemon around the API: started, driven by the I/O loop or by a thread of its own, made quiet, stopped. */
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>

#include "server/http/http.h"

/* What the daemon has to say is about single connections. */
static void log_of_daemon(void *user, const char *format, va_list arguments)
{
    char text[256];

    (void)user;
    vsnprintf(text, sizeof text, format, arguments);
    text[strcspn(text, "\n")] = '\0';
    log_line(LI_LOG_DEBUG, "%s", text);
}

/* The API decodes paths and queries itself, from the target as it came. */
static size_t leave_escaped(void *user, struct MHD_Connection *connection, char *text)
{
    (void)user, (void)connection;
    return strlen(text);
}

static struct MHD_Daemon *start_daemon(http_server *h, int fd, const tls_files *tls)
{
    unsigned flags = MHD_USE_EPOLL | MHD_ALLOW_SUSPEND_RESUME | MHD_USE_TURBO | MHD_USE_ERROR_LOG | MHD_USE_ITC;
    const struct MHD_OptionItem of_tls[] = { { MHD_OPTION_HTTPS_MEM_CERT, 0, tls->cert },
                                             { MHD_OPTION_HTTPS_MEM_KEY, 0, tls->key },
                                             { MHD_OPTION_HTTPS_PRIORITIES, 0, (void *)(uintptr_t)"NORMAL:-VERS-TLS1.0:-VERS-TLS1.1" },
                                             { MHD_OPTION_END, 0, NULL } };

    if (tls->cert)
        flags |= MHD_USE_TLS;
    if (h->upgrade)
        flags |= MHD_ALLOW_UPGRADE;
    if (!h->context->is_one_loop && !h->is_joined)
        flags |= MHD_USE_INTERNAL_POLLING_THREAD;
    return MHD_start_daemon(flags, 0, peers_admit, h, request_go_on, h,
                            MHD_OPTION_EXTERNAL_LOGGER, log_of_daemon, NULL,
                            MHD_OPTION_LISTEN_SOCKET, fd,
                            MHD_OPTION_UNESCAPE_CALLBACK, leave_escaped, NULL,
                            MHD_OPTION_URI_LOG_CALLBACK, request_begin, h,
                            MHD_OPTION_NOTIFY_COMPLETED, request_end, h,
                            MHD_OPTION_NOTIFY_CONNECTION, peers_changed, h,
                            MHD_OPTION_CONNECTION_LIMIT, (unsigned)h->max_peers,
                            MHD_OPTION_CONNECTION_MEMORY_LIMIT, connection_memory(&h->context->options),
                            MHD_OPTION_STRICT_FOR_CLIENT, h->is_daemon_lenient ? 0 : 1,  /* headers.c is strict then, and says why */
                            MHD_OPTION_ARRAY, tls->cert ? of_tls : of_tls + 3,
                            MHD_OPTION_END);
}

int http_listen(http_server *h)
{
    server_options *o = &h->context->options;

    h->listen_fd = listen_at(listen_address(o, o->address), &o->port);
    if (h->listen_fd < 0) {
        log_line(LI_LOG_ERROR, "cannot listen on %s port %u: %s", o->address, o->port,
                 errno == EADDRINUSE ? "the port is in use; choose another with --listen" : strerror(errno));
        return -1;
    }
    h->wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    h->api_ports_fd = epoll_create1(EPOLL_CLOEXEC);
    if (h->wake_fd < 0 || h->api_ports_fd < 0) {
        log_line(LI_LOG_ERROR, "cannot start the HTTP server: %s", strerror(errno));
        return -1;
    }
    listen_name(o, o->address, o->port, h->context->url);
    return peers_open(h);
}

/* For the thread of the runtimes: do what can be done without waiting. 1: there is more. */
static int run_once(void *user)
{
    http_server *h = user;
    /* With TLS, libmicrohttpd ends a closed WebSocket two runs after it has forwarded the last byte, and does not say that those runs
     * are due. That byte may leave in any of the three runs, so work that remains after any of them asks for three more. */
    int n_turns = h->context->options.tls_cert ? 3 : 1, has_more = 0;
    MHD_UNSIGNED_LONG_LONG ms;

    pthread_mutex_lock(&h->run_lock);
    h->is_looking = 0;
    while (h->daemon && n_turns-- > 0) {
        MHD_run(h->daemon);
        has_more |= MHD_get_timeout(h->daemon, &ms) == MHD_YES && ms == 0;
    }
    has_more = has_more && !h->is_looking;
    pthread_mutex_unlock(&h->run_lock);
    return has_more;
}

int http_start(http_server *h)
{
    server_options *o = &h->context->options;
    tls_files tls = { NULL, NULL };

    h->is_joined = !h->context->is_one_loop && o->n_modules == 0 && !h->context->is_shared;
    h->is_daemon_lenient = strverscmp(MHD_get_version(), "0.9.77") < 0;
    h->no_memory = answer_prepare();
    if (pools_open(h) != 0)
        return -1;
    if (tls_read(o, &tls) == 0) {
        pthread_mutex_lock(&h->run_lock);
        h->daemon = h->no_memory ? start_daemon(h, h->listen_fd, &tls) : NULL;
        pthread_mutex_unlock(&h->run_lock);
        if (!h->daemon)
            log_line(LI_LOG_ERROR, "cannot start the HTTP server (libmicrohttpd); --log-level debug shows the reason");
        else if (h->is_joined)
            runtimes_join(h->runtimes, MHD_get_daemon_info(h->daemon, MHD_DAEMON_INFO_EPOLL_FD)->epoll_fd, run_once, h);
    }
    tls_forget(&tls);
    return h->daemon ? 0 : -1;
}

int http_wait(const http_server *h, struct pollfd *fd)
{
    enum { LOOK_AT_PEERS_MS = 1000 };
    MHD_UNSIGNED_LONG_LONG ms;

    if (!h->context->is_one_loop)
        return LOOK_AT_PEERS_MS;
    fd->fd = MHD_get_daemon_info(h->daemon, MHD_DAEMON_INFO_EPOLL_FD)->epoll_fd;
    if (MHD_get_timeout(h->daemon, &ms) != MHD_YES)
        return LOOK_AT_PEERS_MS;
    if (ms == 0 && h->n_waiting > 0 && !h->is_busy)
        return 1;                /* only requests whose answers we look for are ready, and those wake us */
    return (int)ms;
}

void http_run(http_server *h)
{
    time_t now = time(NULL);

    if (now != h->looked_at) {
        h->looked_at = now;
        peers_look(h, now);
        refusals_tell(h, now);
        if (h->context->options.tls_cert && h->is_joined)    /* under load, a closed WebSocket can still miss its runs; see run_once */
            http_wake(h);
    }
    h->is_busy = 0;
    if (h->context->is_one_loop)
        MHD_run(h->daemon);
}

void http_wake(http_server *h)
{
    if (h->is_joined)
        runtimes_serve_daemon(h->runtimes);
    else if (h->context->is_one_loop && !atomic_exchange(&h->is_woken, 1))
        eventfd_write(h->wake_fd, 1);
}

void http_accept(http_server *h, int listen_fd)
{
    struct sockaddr_storage address;
    socklen_t size = sizeof address;
    int client;

    while ((client = accept4(listen_fd, (struct sockaddr *)&address, &size, SOCK_CLOEXEC | SOCK_NONBLOCK)) >= 0) {
        pthread_mutex_lock(&h->run_lock);
        MHD_add_connection(h->daemon, client, (struct sockaddr *)&address, size);
        pthread_mutex_unlock(&h->run_lock);
        http_wake(h);
        size = sizeof address;
    }
}

void http_close_listener(http_server *h)
{
    int fd;

    pthread_mutex_lock(&h->run_lock);
    fd = MHD_quiesce_daemon(h->daemon);
    pthread_mutex_unlock(&h->run_lock);
    http_accept(h, fd);          /* clients in the backlog still get a response */
    shutdown(fd, SHUT_RDWR);     /* the next is refused; a thread of the daemon may still have an eye on fd, so it stays open */
}

void http_stop(http_server *h)
{
    pthread_mutex_lock(&h->run_lock);
    MHD_stop_daemon(h->daemon);
    h->daemon = NULL;
    pthread_mutex_unlock(&h->run_lock);
    pools_close(h);
    request_forget_spare(h);
    MHD_destroy_response(h->no_memory);
}
