/* listener.c - the control socket of a job queue, which li_sqlite_control_listen opens and `lambdainvoke jobs` uses.
 *
 * A client sends one line of JSON and receives one (request.c). One thread serves all clients without blocking on any,
 * and holds nothing of the engine while it waits for them. */
#include "base/error.h"
#include "base/io.h"
#include "base/os_fork.h"
#include "base/private.h"
#include "engine/extend.h"

enum {
    MAX_CLIENTS = LII_OS_MAX_POLLED - 2,
    CLIENT_MS = 10000, /* to send a request, and again to read the response */
    CROWDED_MS = 250   /* when all places are taken, a client that is silent for this long loses its place */
};

typedef struct control_client {
    int fd; /* -1: the place is free */
    int is_responding;
    lii_buf bytes; /* the request, and then the response */
    size_t n_sent;
    uint64_t active_ns;
    uint64_t deadline_ns;
} control_client;

typedef struct control_listener {
    lii_controller controller; /* its lock also guards is_listening */
    li_engine *engine;
    int is_listening;
    lii_os_listener socket;
    lii_os_fork_hook fork_hook;
    char path[4096 + sizeof LII_CONTROL_SUFFIX];
    pthread_t thread;
    control_client clients[MAX_CLIENTS];
} control_listener;

/* A child of fork may look at fd at any moment, and must not find a number that has been reused. */
static void drop_client(control_client *client)
{
    int fd = client->fd;

    if (fd < 0)
        return;
    client->fd = -1;
    lii_os_close(fd);
    lii_buf_fini(&client->bytes);
}

static li_status respond_to_client(control_listener *l, control_client *client, size_t len)
{
    li_status status = LI_E_CLOSED;
    lii_buf response;

    lii_buf_init(&response, client->bytes.allocator);
    pthread_mutex_lock(&l->controller.lock);
    if (!l->controller.is_closed)
        status = li_private_control_call(l->engine, client->bytes.data, len, &response);
    pthread_mutex_unlock(&l->controller.lock);
    lii_buf_fini(&client->bytes);
    client->bytes = response;
    client->is_responding = 1;
    client->deadline_ns = lii_os_after_ms(CLIENT_MS);
    return status;
}

/* This and send_to_client return 0 when the connection is finished. */
static int receive_from_client(control_listener *l, control_client *client)
{
    char piece[LII_CONTROL_MAX_REQUEST];
    int64_t n = lii_os_receive(client->fd, piece, sizeof piece);
    const char *end;

    if (n <= 0)
        return n == -EAGAIN || n == -EINTR;
    if (lii_buf_add(&client->bytes, piece, (size_t)n) != LI_OK)
        return 0;
    end = memchr(client->bytes.data, '\n', client->bytes.len);
    if (!end)
        return client->bytes.len < LII_CONTROL_MAX_REQUEST;
    return respond_to_client(l, client, (size_t)(end - client->bytes.data)) == LI_OK;
}

static int send_to_client(control_client *client)
{
    int64_t n = lii_os_send(client->fd, client->bytes.data + client->n_sent, client->bytes.len - client->n_sent);

    if (n < 0)
        return n == -EAGAIN || n == -EINTR;
    client->n_sent += (size_t)n;
    return client->n_sent < client->bytes.len;
}

static void serve_client(control_listener *l, control_client *client)
{
    int is_open = client->is_responding ? send_to_client(client) : receive_from_client(l, client);

    client->active_ns = lii_os_now_ns();
    if (!is_open)
        drop_client(client);
}

/* Returns NULL if no client can be accepted now. */
static control_client *find_place(control_listener *l, uint64_t now_ns)
{
    control_client *quietest = &l->clients[0];

    for (size_t i = 0; i < MAX_CLIENTS; i++) {
        if (l->clients[i].fd < 0)
            return &l->clients[i];
        if (l->clients[i].active_ns < quietest->active_ns)
            quietest = &l->clients[i];
    }
    return quietest->active_ns + CROWDED_MS * LI_MS_NS <= now_ns ? quietest : NULL;
}

/* Returns 0 if the next attempt has to wait, because there is no place or no descriptor. */
static int accept_client(control_listener *l, uint64_t now_ns)
{
    control_client *place = find_place(l, now_ns);
    int fd = place ? lii_os_accept(&l->socket) : -EBUSY;

    if (fd < 0)
        return fd == -EACCES || fd == -EAGAIN;
    drop_client(place);
    *place = (control_client){ .fd = fd, .active_ns = lii_os_now_ns(), .deadline_ns = lii_os_after_ms(CLIENT_MS) };
    lii_buf_init(&place->bytes, lii_engine_allocator(l->engine));
    return 1;
}

/* Clients are judged by the time of the poll, so that a slow request does not count against the others. */
static void *serve_clients(void *argument)
{
    enum { INTERRUPT = MAX_CLIENTS, LISTENER };
    control_listener *l = argument;
    int is_accepting = 1;

    for (;;) {
        lii_os_polled polled[LII_OS_MAX_POLLED];
        int is_idle = is_accepting;
        uint64_t now_ns;

        for (size_t i = 0; i < MAX_CLIENTS; i++) {
            polled[i] = (lii_os_polled){ .fd = l->clients[i].fd, .is_sending = l->clients[i].is_responding };
            if (l->clients[i].fd >= 0)
                is_idle = 0;
        }
        polled[INTERRUPT] = (lii_os_polled){ .fd = l->socket.interrupt[0] };
        polled[LISTENER] = (lii_os_polled){ .fd = is_accepting ? l->socket.fd : -1 };
        lii_os_poll(polled, LII_OS_MAX_POLLED, is_idle ? -1 : CROWDED_MS);
        if (polled[INTERRUPT].is_ready)
            return NULL;
        now_ns = lii_os_now_ns();
        for (size_t i = 0; i < MAX_CLIENTS; i++) {
            if (polled[i].is_ready)
                serve_client(l, &l->clients[i]);
            if (l->clients[i].deadline_ns <= now_ns)
                drop_client(&l->clients[i]);
        }
        is_accepting = !polled[LISTENER].is_ready || accept_client(l, now_ns);
    }
}

static void abandon_listener(lii_controller *controller)
{
    control_listener *l = (control_listener *)controller;

    if (!l->is_listening)
        return;
    l->is_listening = 0;
    lii_os_listener_close(&l->socket, NULL);
    for (size_t i = 0; i < MAX_CLIENTS; i++)
        if (l->clients[i].fd >= 0)
            lii_os_close(l->clients[i].fd);
}

static void abandon_listener_at_fork(void *self)
{
    abandon_listener(self);
}

static int open_listener_socket(control_listener *l, const char *file)
{
    int got = lii_os_fork_hook_add(&l->fork_hook, abandon_listener_at_fork, l, NULL);

    if (got < 0)
        return got;
    lii_os_forks_block();
    got = lii_os_listen(&l->socket, l->path, file);
    l->is_listening = got == 0;
    lii_os_forks_unblock();
    return got;
}

static void close_listener_socket(control_listener *l)
{
    lii_os_forks_block();
    l->is_listening = 0;
    lii_os_listener_close(&l->socket, l->path);
    lii_os_forks_unblock();
}

static void free_listener(void *self)
{
    control_listener *l = self;

    if (l->is_listening) {
        lii_os_listener_interrupt(&l->socket);
        pthread_join(l->thread, NULL);
        close_listener_socket(l);
    }
    for (size_t i = 0; i < MAX_CLIENTS; i++)
        drop_client(&l->clients[i]);
    lii_os_fork_hook_remove(&l->fork_hook);
    pthread_mutex_destroy(&l->controller.lock);
    lii_free(lii_engine_allocator(l->engine), l);
}

static void *new_listener(li_engine *engine)
{
    control_listener *l = lii_zalloc(lii_engine_allocator(engine), sizeof *l);

    if (!l)
        return NULL;
    pthread_mutex_init(&l->controller.lock, NULL);
    l->controller.abandon = abandon_listener;
    l->engine = engine;
    for (size_t i = 0; i < MAX_CLIENTS; i++)
        l->clients[i].fd = -1;
    return l;
}

static li_status start_listener_locked(control_listener *l, const char *file, li_error *err)
{
    int got;

    snprintf(l->path, sizeof l->path, "%.4095s" LII_CONTROL_SUFFIX, file);
    got = open_listener_socket(l, file);
    if (got == -ENOTSUP && !LII_OS_HAS_SOCKETS)
        return lii_os_lacks(err, "the control socket", "call the functions of jobs.h instead");
    if (got == -EEXIST)
        return lii_error(err, LI_E_CONFLICT, LI_DETAIL_NONE, l->path, "%s exists and is not a socket; remove it",
                         l->path);
    if (got < 0)
        return lii_error(err, lii_io_status(got), LI_DETAIL_NONE, l->path, "cannot create the control socket (%s): %s",
                         strerror(-got), l->path);
    if (lii_spawn(&l->thread, serve_clients, l) != 0) {
        close_listener_socket(l);
        return lii_error(err, LI_E_NOMEM, LI_DETAIL_NONE, NULL, "cannot create the thread of the control socket");
    }
    return LI_OK;
}

li_status li_private_control_listen(li_engine *engine, const char *file, li_error *err)
{
    control_listener *l = lii_engine_registry(engine, LII_REGISTRY_CONTROL, new_listener, free_listener);
    li_status status = LI_OK;

    if (!l)
        return lii_no_memory(err, "the control socket");
    pthread_mutex_lock(&l->controller.lock);
    if (!l->is_listening)
        status = start_listener_locked(l, file, err);
    pthread_mutex_unlock(&l->controller.lock);
    return status;
}
