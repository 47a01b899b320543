/* frames.c - reads and writes the frames of open WebSocket connections with wslay, and closes connections that time
 * out. The I/O loop calls it, and responses of functions use it to send messages. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>
#include <wslay/wslay.h>

#include "server/websocket/websocket.h"

enum {
    MOST_RUNNING = 16,      /* functions that have not answered a client: meanwhile no more is read from it */
    MOST_WAITING = 1 << 20, /* bytes that a client has not read, */
    MOST_FRAMES = 1000,     /* and frames: each ping wants an answer. Meanwhile no more is read, either */
    ENDS_WITHIN_S = 5       /* a client that does not close when it is told to */
};

uint64_t websockets_now(const websockets *all)
{
    const server_context *context = all->http->context;

    if (context->clock)
        return li_clock_wall_ms(context->clock);
    return clock_ms(CLOCK_REALTIME);
}

/* ---- what wslay asks for */

static int may_read(const websocket *w)
{
    return !w->all->http->context->shutdown_phase && w->n_running < MOST_RUNNING &&
           wslay_event_get_queued_msg_count(w->link) < MOST_FRAMES;
}

static ssize_t take_bytes(wslay_event_context_ptr link, uint8_t *out, size_t len, int flags, void *user)
{
    websocket *w = user;
    size_t early = w->n_early - w->n_taken;
    ssize_t n = -1;

    (void)flags;
    if (early > 0) {
        if (early > len)
            early = len;
        memcpy(out, w->early + w->n_taken, early);
        w->n_taken += early;
        return (ssize_t)early;
    }
    errno = EAGAIN;
    if (may_read(w))
        n = recv(w->fd, out, len, 0);
    if (n > 0)
        return n;
    if (n < 0 && (errno == EAGAIN || errno == EINTR))
        wslay_event_set_error(link, WSLAY_ERR_WOULDBLOCK);
    else
        wslay_event_set_error(link, WSLAY_ERR_CALLBACK_FAILURE);
    return -1;
}

static ssize_t give_bytes(wslay_event_context_ptr link, const uint8_t *data, size_t len, int flags, void *user)
{
    const websocket *w = user;
    ssize_t n = send(w->fd, data, len, MSG_NOSIGNAL | (flags & WSLAY_MSG_MORE ? MSG_MORE : 0));

    if (n < 0 && (errno == EAGAIN || errno == EINTR))
        wslay_event_set_error(link, WSLAY_ERR_WOULDBLOCK);
    else if (n < 0)
        wslay_event_set_error(link, WSLAY_ERR_CALLBACK_FAILURE);
    return n;
}

static void close_link(websocket *w, unsigned code, const char *reason)
{
    if (w->state != SOCKET_OPEN || w->code != 0)
        return;
    w->code = code;
    snprintf(w->reason, sizeof w->reason, "%s", reason);
    w->ends_since = time(NULL);
    wslay_event_queue_close(w->link, (uint16_t)code, (const uint8_t *)reason, strlen(reason));
    if (code != WSLAY_CODE_NORMAL_CLOSURE && code != WSLAY_CODE_GOING_AWAY)
        wslay_event_shutdown_read(w->link); /* what follows makes no sense */
}

static void begin_frame(wslay_event_context_ptr link, const struct wslay_event_on_frame_recv_start_arg *frame,
                        void *user)
{
    (void)link;
    if (frame->payload_length > FRAME_MAX)
        close_link(user, WSLAY_CODE_MESSAGE_TOO_BIG, "The frame exceeds the limit of 32 KB");
}

static void add_event(websocket *w, int is_end, const uint8_t *text, size_t len)
{
    client_event *d = malloc(sizeof *d + len);

    if (!d)
        return;
    *d = (client_event){ .socket = w, .is_end = is_end, .len = len };
    if (len > 0)
        memcpy(d->text, text, len);
    *w->all->last = d;
    w->all->last = &d->next;
    w->n_running++;
}

static void take_message(wslay_event_context_ptr link, const struct wslay_event_on_msg_recv_arg *message, void *user)
{
    websocket *w = user;

    (void)link;
    w->about.active_ms = websockets_now(w->all);
    if (message->opcode == WSLAY_TEXT_FRAME && w->code == 0)
        add_event(w, 0, message->msg, message->msg_length);
    else if (message->opcode == WSLAY_BINARY_FRAME) /* as API Gateway does: it takes texts only */
        close_link(w, WSLAY_CODE_UNSUPPORTED_DATA, "Binary messages are not supported");
    else if (message->opcode == WSLAY_CONNECTION_CLOSE && w->code == 0) {
        w->ends_since = time(NULL);
        if (message->status_code)
            w->code = message->status_code;
        else
            w->code = WSLAY_CODE_NO_STATUS_RCVD;
        w->reason[0] = '\0';
        if (message->msg_length > 2) /* the status code comes first */
            snprintf(w->reason, sizeof w->reason, "%.*s", (int)message->msg_length - 2, (const char *)message->msg + 2);
    }
}

/* ---- one connection, with the lock */

int link_open(websocket *w)
{
    static const struct wslay_event_callbacks callbacks = { .recv_callback = take_bytes,
                                                            .send_callback = give_bytes,
                                                            .on_frame_recv_start_callback = begin_frame,
                                                            .on_msg_recv_callback = take_message };

    if (wslay_event_context_server_init(&w->link, &callbacks, w) != 0)
        return -1;
    wslay_event_config_set_max_recv_msg_length(w->link, MESSAGE_MAX);
    return 0;
}

void link_close(websocket *w, unsigned code, const char *reason)
{
    close_link(w, code, reason);
    link_watch(w);
}

li_status link_send(websocket *w, const char *text, size_t len)
{
    struct wslay_event_msg message = { WSLAY_TEXT_FRAME, (const uint8_t *)text, len };

    if (w->state != SOCKET_OPEN || w->code != 0)
        return LI_E_NOT_FOUND;
    if (wslay_event_get_queued_msg_length(w->link) + len > MOST_WAITING)
        return LI_E_FULL;
    if (wslay_event_queue_msg(w->link, &message) != 0)
        return LI_E_NOMEM;
    w->about.active_ms = websockets_now(w->all);
    link_watch(w);
    return LI_OK;
}

/* The close frame is out. To close the connection before the client has read it could take it away from it. */
static void end_politely(websocket *w)
{
    if (wslay_event_get_close_received(w->link) || !wslay_event_get_close_sent(w->link))
        w->state = SOCKET_OVER;
    else
        w->state = SOCKET_ENDS;
    w->ends_since = time(NULL);
    if (w->state == SOCKET_ENDS)
        shutdown(w->fd, SHUT_WR);
}

void link_watch(websocket *w)
{
    struct epoll_event event = { .data.ptr = w };

    if (w->state == SOCKET_OPEN && wslay_event_want_write(w->link) && wslay_event_send(w->link) != 0)
        w->state = SOCKET_OVER;
    if (w->state == SOCKET_OPEN && !wslay_event_want_read(w->link) && !wslay_event_want_write(w->link))
        end_politely(w);
    if (w->state == SOCKET_OPEN) {
        if (may_read(w))
            event.events |= EPOLLIN;
        if (wslay_event_want_write(w->link) || w->n_early > w->n_taken)
            event.events |= EPOLLOUT;
    } else if (w->state == SOCKET_ENDS) {
        event.events = EPOLLIN;
    } else {
        event.events = EPOLLOUT; /* which tells the loop at once that it is over */
    }
    if (w->fd >= 0 && event.events != w->events && epoll_ctl(w->all->epoll_fd, EPOLL_CTL_MOD, w->fd, &event) != 0)
        epoll_ctl(w->all->epoll_fd, EPOLL_CTL_ADD, w->fd, &event); /* it is new */
    w->events = event.events;
}

static void exchange(websocket *w, uint32_t events)
{
    char waste[4096];

    if (w->state == SOCKET_ENDS && recv(w->fd, waste, sizeof waste, 0) == 0)
        w->state = SOCKET_OVER;
    if (w->state == SOCKET_OPEN && wslay_event_recv(w->link) != 0)
        w->state = SOCKET_OVER;
    if (events & (EPOLLHUP | EPOLLERR))
        w->state = SOCKET_OVER;
    link_watch(w);
}

/* ---- all of them, in the loop */

static void look_at_time(websocket *w, uint64_t now_ms, time_t now)
{
    if (w->state == SOCKET_OPEN && w->code == 0 && w->about.active_ms + IDLE_MS <= now_ms)
        link_close(w, WSLAY_CODE_GOING_AWAY, "Idle connection timeout");
    else if (w->state == SOCKET_OPEN && w->code == 0 && w->about.connected_ms + LIFE_MS <= now_ms)
        link_close(w, WSLAY_CODE_GOING_AWAY, "Connection duration exceeded");
    if (w->ends_since && now - w->ends_since >= ENDS_WITHIN_S && w->state != SOCKET_ASKS)
        w->state = SOCKET_OVER;
}

/* With TLS, MHD_upgrade_action first wakes the daemon's thread, and then marks the connection as closed. If that thread
 * runs in between, only an event on the client's socket makes it look again. A shutdown is such an event. It needs a
 * copy of the descriptor, because the daemon may close its own at any moment. */
static void give_back(const websocket *w)
{
    int client = w->client_fd != w->fd ? fcntl(w->client_fd, F_DUPFD_CLOEXEC, 0) : -1;

    MHD_upgrade_action(w->handle, MHD_UPGRADE_ACTION_CLOSE);
    if (client >= 0) {
        shutdown(client, SHUT_RD);
        close(client);
    }
    http_wake(w->all->http);
}

/* Its descriptor goes back to the daemon. The place stays until $disconnect, and whatever else runs, has answered. */
static void finish(websocket *w)
{
    if (w->handle) {
        epoll_ctl(w->all->epoll_fd, EPOLL_CTL_DEL, w->fd, NULL);
        give_back(w);
        w->handle = NULL;
        w->fd = -1;
    }
    if (w->is_connected) {
        w->is_connected = 0;
        if (w->code == 0)
            w->code = w->link ? wslay_event_get_status_code_sent(w->link) : WSLAY_CODE_ABNORMAL_CLOSURE;
        add_event(w, 1, NULL, 0);
    }
    if (w->n_running > 0)
        return;
    w->all->slots[w->slot] = NULL;
    w->all->n_taken--;
    if (w->link)
        wslay_event_context_free(w->link);
    free(w->early);
    free(w->authorizer);
    free(w);
}

static void look_at_all(websockets *all)
{
    uint64_t now_ms = websockets_now(all);
    time_t now = time(NULL);
    unsigned i;

    all->looked_at = all->http->looked_at;
    for (i = 0; i < all->n_slots; i++)
        if (all->slots[i]) {
            look_at_time(all->slots[i], now_ms, now);
            if (all->http->context->shutdown_phase >= SHUTDOWN_WEBSOCKETS && all->slots[i]->state == SOCKET_OPEN) {
                link_close(all->slots[i], WSLAY_CODE_GOING_AWAY, "The server is shutting down");
                all->slots[i]->state = SOCKET_OVER;
            }
            if (all->slots[i]->state == SOCKET_OVER)
                finish(all->slots[i]);
        }
}

void websockets_work(websockets *all, int is_readable)
{
    struct epoll_event events[64];
    const http_server *h = all->http;
    client_event *d, *next;
    int n, i;

    if (all->n_taken == 0 || (!is_readable && !h->context->shutdown_phase && all->looked_at == h->looked_at))
        return;
    n = epoll_wait(all->epoll_fd, events, 64, 0);
    pthread_mutex_lock(&all->lock);
    for (i = 0; i < n; i++) {
        websocket *w = events[i].data.ptr;

        exchange(w, events[i].events);
        if (w->state == SOCKET_OVER)
            finish(w);
    }
    if (h->context->shutdown_phase || all->looked_at != h->looked_at)
        look_at_all(all);
    d = all->events;
    all->events = NULL;
    all->last = &all->events;
    pthread_mutex_unlock(&all->lock);
    for (; d; d = next) {
        next = d->next;
        event_deliver(d);
    }
}
