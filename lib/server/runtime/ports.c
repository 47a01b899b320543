/* ports.c - opens one loopback port for each runtime, and runs the thread that serves them all. The library calls it
 * through li_runtimes_options to start and stop runtimes. It also opens the ports of --attach. */
#include <arpa/inet.h>
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/private.h"
#include "server/runtime/debug.h"

enum { N_PORTS = 65536 };
enum { DAEMON = N_PORTS + 1, FREEZE_TIMER, NO_ADDRESS }; /* for epoll, beside ports */

enum {
    CONNECTIONS = 4, /* of a runtime: most have one, Node has another for a stream */
    /* for extensions, processes that are exiting, and Managed Instances, which matter when --programs is small */
    SPARE_CONNECTIONS = 2048,
    BACKLOG = 64, /* beyond it a client waits a second for its connection */
};

/* ---- ports */

typedef struct runtime_port {
    runtimes *all;
    li_runtime *runtime;    /* retained until the port is closed */
    debug_session *session; /* in place of a runtime */
    void *process;          /* of process_start */
    debug_guest *guest;     /* in place of a process; the port is not open then */
    int fd;
    uint16_t number;
} runtime_port;

/* A socket on a port of loopback; number 0: any. -1 with errno. Only --attach gives a number, and its runtime may be
 * outside the server's container. */
static int open_port(const server_options *o, uint16_t *number)
{
    int is_published = o->is_container && *number != 0;
    struct sockaddr_in address = { .sin_family = AF_INET,
                                   .sin_port = htons(*number),
                                   .sin_addr.s_addr = htonl(is_published ? INADDR_ANY : INADDR_LOOPBACK) };
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    int on = *number != 0;
    int failed;
    socklen_t size = sizeof address;

    if (fd < 0)
        return -1;
    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    if (bind(fd, (struct sockaddr *)&address, size) == 0 && listen(fd, BACKLOG) == 0 &&
        getsockname(fd, (struct sockaddr *)&address, &size) == 0) {
        *number = ntohs(address.sin_port);
        return fd;
    }
    failed = errno;
    close(fd);
    errno = failed;
    return -1;
}

/* A runtime gets a port. NULL: there is none, and errno says why. */
static runtime_port *port_new(runtimes *all, li_runtime *runtime, uint16_t number)
{
    runtime_port *port = calloc(1, sizeof *port);
    /* once: without descriptors nobody can come in, and we rest */
    struct epoll_event event = { .events = EPOLLIN | EPOLLET };

    if (!port)
        return NULL;
    port->all = all;
    port->fd = open_port(&all->context->options, &number);
    if (port->fd < 0) {
        free(port);
        return NULL;
    }
    if (runtime)
        li_runtime_retain(runtime);
    port->runtime = runtime;
    port->number = number;
    event.data.u64 = number;
    pthread_mutex_lock(&all->lock);
    all->ports[number] = port;
    all->n_ports++;
    epoll_ctl(all->epoll_fd, EPOLL_CTL_ADD, port->fd, &event);
    pthread_mutex_unlock(&all->lock);
    return port;
}

/* No process knows the port yet. */
uint16_t ports_open_for_session(runtimes *all, debug_session *s)
{
    runtime_port *port = port_new(all, NULL, 0);

    if (!port)
        return 0;
    port->session = s;
    return port->number;
}

static void port_free(runtime_port *port)
{
    runtimes *all = port->all;

    pthread_mutex_lock(&all->lock);
    all->ports[port->number] = NULL;
    all->n_ports--;
    /* a child that has not come to its process yet keeps it open */
    epoll_ctl(all->epoll_fd, EPOLL_CTL_DEL, port->fd, NULL);
    close(port->fd);
    pthread_mutex_unlock(&all->lock);
    li_runtime_release(port->runtime);
    free(port);
}

/* ---- the thread */

/* Take in one that has come to a port. 0: there is none. With the lock the port stays open, and no other file has its
 * descriptor. */
static int take_in(runtimes *all, uint32_t number)
{
    li_runtime *runtime = NULL;
    debug_session *session = NULL;
    int fd = -1;
    int on = 1;

    pthread_mutex_lock(&all->lock);
    if (all->ports[number])
        fd = accept4(all->ports[number]->fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
    if (fd >= 0) {
        runtime = all->ports[number]->runtime;
        session = all->ports[number]->session;
    }
    if (runtime)
        li_runtime_retain(runtime);
    pthread_mutex_unlock(&all->lock);
    if (fd < 0)
        return 0;
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    connection_new(all, runtime, session, fd);
    return 1;
}

static void watch_daemon(runtimes *all)
{
    struct epoll_event event = { .events = EPOLLIN, .data.u64 = DAEMON };

    epoll_ctl(all->epoll_fd, EPOLL_CTL_ADD, all->daemon_fd, &event);
}

/* Some turns together: the next request has often come with the answer to the last. */
static void serve_daemon(runtimes *all)
{
    enum { TURNS = 8 };
    int i;

    all->is_with_daemon = 1;
    for (i = 0; i < TURNS && atomic_exchange(&all->is_daemon_due, 0); i++)
        if (all->run_daemon(all->daemon))
            all->is_daemon_due = 1;
    all->is_with_daemon = 0;
}

/* What epoll tells of: a port by its number, N_PORTS for wake_fd, DAEMON, FREEZE_TIMER, or the address of a
 * connection. */
static void serve_runtimes(runtimes *all, int timeout)
{
    enum { N_EVENTS = 64 };
    struct epoll_event events[N_EVENTS];
    int i;
    int n = epoll_wait(all->epoll_fd, events, N_EVENTS, timeout);

    for (i = 0; i < n; i++)
        if (events[i].data.u64 >= NO_ADDRESS)
            connection_serve(events[i].data.ptr);
    for (i = 0; i < n; i++) {
        eventfd_t count;

        while (events[i].data.u64 < N_PORTS && take_in(all, events[i].data.u32)) {
        }
        if (events[i].data.u64 == N_PORTS)
            eventfd_read(all->wake_fd, &count);
        if (events[i].data.u64 == DAEMON)
            all->is_daemon_due = 1;
        if (events[i].data.u64 == FREEZE_TIMER)
            freeze_queue_serve(&all->to_freeze);
    }
    connections_serve_due(all);
}

static int is_set(runtimes *all, const int *flag)
{
    int is;

    pthread_mutex_lock(&all->lock);
    is = *flag;
    pthread_mutex_unlock(&all->lock);
    return is;
}

static void *serve(void *user)
{
    runtimes *all = user;

    while (!is_set(all, &all->is_over)) {
        serve_runtimes(all, all->is_daemon_due ? 0 : -1);
        serve_daemon(all);
    }
    return NULL;
}

/* ---- its deputy */

static void *stand_in(void *user)
{
    runtimes *all = user;

    while (is_set(all, &all->has_deputy))
        serve_runtimes(all, -1);
    return NULL;
}

int runtimes_step_aside(runtimes *all)
{
    if (!pthread_equal(pthread_self(), all->thread) || !all->is_with_daemon || all->has_deputy)
        return 0;
    all->has_deputy = 1;
    epoll_ctl(all->epoll_fd, EPOLL_CTL_DEL, all->daemon_fd, NULL); /* it waits for us */
    if (pthread_create(&all->deputy, NULL, stand_in, all) == 0)
        return 1;
    all->has_deputy = 0;
    watch_daemon(all);
    return 0;
}

void runtimes_come_back(runtimes *all)
{
    pthread_mutex_lock(&all->lock);
    all->has_deputy = 0;
    pthread_mutex_unlock(&all->lock);
    eventfd_write(all->wake_fd, 1);
    pthread_join(all->deputy, NULL);
    watch_daemon(all);
}

/* ---- its life */

int runtimes_start(runtimes *all)
{
    struct epoll_event wake = { .events = EPOLLIN, .data.u64 = N_PORTS };
    struct epoll_event freeze = { .events = EPOLLIN, .data.u64 = FREEZE_TIMER };

    pthread_mutex_init(&all->lock, NULL);
    all->max_connections = all->context->options.max_processes * CONNECTIONS + SPARE_CONNECTIONS;
    /* Pages that nobody touches take no memory; calloc may clear what was in use before, and so touch all. */
    all->ports =
        mmap(NULL, N_PORTS * sizeof(runtime_port *), PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    all->epoll_fd = epoll_create1(EPOLL_CLOEXEC);
    all->wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (all->ports != MAP_FAILED && epoll_ctl(all->epoll_fd, EPOLL_CTL_ADD, all->wake_fd, &wake) == 0 &&
        epoll_ctl(all->epoll_fd, EPOLL_CTL_ADD, freeze_queue_open(&all->to_freeze), &freeze) == 0 &&
        pthread_create(&all->thread, NULL, serve, all) == 0)
        return debug_start(all);
    log_line(LI_LOG_ERROR, "cannot start the Runtime API listener: %s", strerror(errno));
    return -1;
}

void runtimes_join(runtimes *all, int fd, int (*run)(void *daemon), void *daemon)
{
    pthread_mutex_lock(&all->lock); /* the thread takes it in each iteration, and so sees these */
    all->daemon_fd = fd;
    all->run_daemon = run;
    all->daemon = daemon;
    pthread_mutex_unlock(&all->lock);
    watch_daemon(all);
}

/* The thread itself finds out before it sleeps. */
void runtimes_serve_daemon(runtimes *all)
{
    if (!atomic_exchange(&all->is_daemon_due, 1) && !pthread_equal(pthread_self(), all->thread))
        eventfd_write(all->wake_fd, 1);
}

void runtimes_stop(runtimes *all)
{
    uint32_t i;

    debug_stop(all);
    pthread_mutex_lock(&all->lock);
    all->is_over = 1;
    pthread_mutex_unlock(&all->lock);
    eventfd_write(all->wake_fd, 1);
    pthread_join(all->thread, NULL);
    connections_free(all);
    for (i = 0; i < N_PORTS && all->n_ports > 0; i++)
        if (all->ports[i])
            port_free(all->ports[i]);
    close(all->epoll_fd);
    close(all->wake_fd);
    close(all->to_freeze.timer_fd);
    pthread_mutex_destroy(&all->lock);
    munmap(all->ports, N_PORTS * sizeof(runtime_port *));
}

/* ---- what the library asks for */

static int32_t start_process(runtimes *all, li_runtime *runtime, li_init *init, void **process)
{
    runtime_port *port = port_new(all, runtime, 0);
    char address[32], why[128];
    int is_aside;
    int32_t verdict;

    if (!port) {
        snprintf(why, sizeof why, "Cannot open a Runtime API port for another process: %s (--programs is %u)",
                 strerror(errno), all->context->options.max_processes);
        li_init_fail(init, "Runtime.StartError", why);
        return LI_FAILED;
    }
    snprintf(address, sizeof address, "127.0.0.1:%u", port->number);
    *process = port;
    is_aside = runtimes_step_aside(all); /* its code may have to be unpacked first */
    verdict = process_start(all, runtime, init, address, &port->process);
    if (is_aside)
        runtimes_come_back(all);
    if (verdict != LI_DONE)
        port_free(port);
    return verdict;
}

static int32_t start(void *user, li_runtime *runtime, li_init *init, void **process)
{
    runtimes *all = user;
    runtime_port *port = all->debug ? calloc(1, sizeof *port) : NULL;

    if (port)
        port->guest = debug_guest_new(all, runtime, init);
    if (port && port->guest) {
        *process = port;
        return LI_DONE;
    }
    free(port);
    return start_process(all, runtime, init, process);
}

static void close_port(void *port)
{
    port_free(port);
}

static void stop(void *user, void *process, int32_t reason)
{
    runtime_port *port = process;

    (void)user;
    if (!port->guest) {
        process_stop(port->process, reason, close_port, port);
        return;
    }
    debug_guest_free(port->guest, reason);
    free(port);
}

static void drain(void *user, void *process)
{
    runtimes *all = user;
    const runtime_port *port = process;

    if (all->read_saves)
        all->read_saves(all->read_saves_user);
    if (port->guest)
        debug_guest_drain(port->guest);
    else
        process_drain(port->process);
}

/* ---- attached ones */

/* NAME=PORT: the function is there for who attaches to it, whether it has code or not. */
static li_status attach(runtimes *all, generation *g, const char *text, li_error *err)
{
    size_t len = strcspn(text, "=");
    uint16_t number = (uint16_t)strtoul(text + len + 1, NULL, 10);
    runtime_port *port = all->ports[number];
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;
    li_function_info info = { .size = sizeof info };
    li_runtime *runtime;
    li_status status;

    spec.name = (li_slice){ text, len };
    spec.binding = li_z("proc:");
    status = li_function_create(g->engine, &spec, NULL, err);
    if (status == LI_E_CONFLICT)
        status = li_function_describe(g->engine, text, len, NULL, 0, &info, err);
    if (status == LI_OK && info.binding[0] && strcmp(info.binding, "proc:") != 0) {
        snprintf(err->text, sizeof err->text, "--attach %s: cannot attach a runtime to a function with a C handler",
                 text);
        return LI_E_INVALID;
    }
    if (status == LI_OK)
        status = li_runtimes_attach(g->runtimes, text, len, &runtime, err);
    if (status != LI_OK)
        return status;
    if (port) { /* after a reset: its next connections are the new engine's */
        pthread_mutex_lock(&all->lock);
        li_runtime_release(port->runtime);
        port->runtime = runtime;
        pthread_mutex_unlock(&all->lock);
        return LI_OK;
    }
    port = port_new(all, runtime, number);
    li_runtime_release(runtime);
    if (port)
        return LI_OK;
    snprintf(err->text, sizeof err->text, "--attach %s: %s", text, strerror(errno));
    return LI_E_IO;
}

li_status runtimes_open(runtimes *all, generation *g, li_error *err)
{
    li_runtimes_options options = LI_RUNTIMES_OPTIONS_INIT;
    li_status status;

    all->n_generations++;
    options.start = start;
    options.stop = stop;
    options.drain = drain;
    options.is_there = connection_is_open;
    options.can_run = process_can_run;
    options.user = all;
    options.max_processes = all->context->options.max_processes;
    options.is_lenient = all->context->options.is_lenient != 0;
    status = li_runtimes_new(g->engine, &options, &g->runtimes, err);
    if (status == LI_OK)
        li_private_runtimes_log_shutdown(g->runtimes, log_of_engine(), g->engine);
    return status;
}

li_status runtimes_attach(runtimes *all, generation *g, li_error *err)
{
    li_status status = LI_OK;
    int i;

    for (i = 0; status == LI_OK && i < all->context->options.n_attached; i++)
        status = attach(all, g, all->context->options.attached[i], err);
    return status;
}
